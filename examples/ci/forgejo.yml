# Goes to .forgejo/workflows/tune.yml. docs/guides/ci.md says what to set up, and why it is as it is.
name: tune

on:
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "23 4 * * *"
  workflow_dispatch:

env:
  TUNE_SOURCE: "" # the address that you cloned tune from
  TUNE_REVISION: "" # a commit of it, in full

jobs:
  # Every pull request, those from forks too: reaches no host, and has no secret.
  validate:
    if: github.event_name == 'pull_request'
    runs-on: docker
    steps:
      - uses: actions/checkout@v4
      - uses: ./.forgejo/actions/tune
        with:
          source: ${{ env.TUNE_SOURCE }}
          revision: ${{ env.TUNE_REVISION }}
      - run: tune fmt -check -diff
      - run: tune validate

  # Forks get no secrets, so there is nothing that could be planned for them.
  plan:
    if: github.event_name == 'pull_request' && github.event.pull_request.head.repo.full_name == github.repository
    runs-on: docker
    concurrency:
      group: tune-plan-${{ github.event.number }}
      cancel-in-progress: true # a plan changes nothing, and only the newest one matters
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # a configuration without a `name` is known by the first commit
      - uses: ./.forgejo/actions/tune
        with:
          source: ${{ env.TUNE_SOURCE }}
          revision: ${{ env.TUNE_REVISION }}
          ssh-key: ${{ secrets.TUNE_SSH_KEY }}
          known-hosts: ${{ vars.TUNE_KNOWN_HOSTS }}
      # Whoever sees the owner reads its packages, also those of a private repository. So the plan is sealed.
      - run: |
          test -n "$TUNE_KEY" || { echo "Set the secret TUNE_KEY: without it, strangers could read the plan."; exit 1; }
          tune plan -comment -out=/tmp/reviewed
        env:
          FORGEJO_TOKEN: ${{ secrets.TUNE_TOKEN }}
          TUNE_KEY: ${{ secrets.TUNE_KEY }}
      # The merge has the same files, and finds the plan by them. A package of the same name is not overwritten.
      - env:
          TOKEN: ${{ secrets.TUNE_TOKEN }}
        run: |
          package=$GITHUB_SERVER_URL/api/packages/$GITHUB_REPOSITORY_OWNER/generic/tune-plan/$(git rev-parse 'HEAD^{tree}')
          umask 077
          printf 'header = "Authorization: token %s"\n' "$TOKEN" >/tmp/forge
          curl -sS --config /tmp/forge --output /dev/null --request DELETE "$package"
          curl -fsS --config /tmp/forge --upload-file /tmp/reviewed "$package/reviewed"

  # After a merge what was reviewed is applied, or nothing. Run by hand, it applies what there is to do.
  apply:
    if: (github.event_name == 'push' || github.event_name == 'workflow_dispatch') && github.ref_name == 'main'
    runs-on: docker
    concurrency:
      group: tune-apply
      cancel-in-progress: false # a run that has begun is left to end
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: ./.forgejo/actions/tune
        with:
          source: ${{ env.TUNE_SOURCE }}
          revision: ${{ env.TUNE_REVISION }}
          ssh-key: ${{ secrets.TUNE_SSH_KEY }}
          known-hosts: ${{ vars.TUNE_KNOWN_HOSTS }}
      - name: Apply what was reviewed
        if: github.event_name == 'push'
        env:
          FORGEJO_TOKEN: ${{ secrets.TUNE_TOKEN }}
          TUNE_KEY: ${{ secrets.TUNE_KEY }}
        run: |
          package=$GITHUB_SERVER_URL/api/packages/$GITHUB_REPOSITORY_OWNER/generic/tune-plan/$(git rev-parse 'HEAD^{tree}')
          umask 077
          printf 'header = "Authorization: token %s"\n' "$FORGEJO_TOKEN" >/tmp/forge
          if ! curl -fsS --config /tmp/forge --output /tmp/reviewed "$package/reviewed"; then
              echo "Nobody has reviewed a plan for these files. Look at what there is to do, then run this by hand."
              exit 1
          fi
          apt-get -q update && apt-get -q install -y jq
          ci/apply-reviewed /tmp/reviewed
      - name: Apply what there is to do
        if: github.event_name == 'workflow_dispatch'
        env:
          FORGEJO_TOKEN: ${{ secrets.TUNE_TOKEN }}
          TUNE_KEY: ${{ secrets.TUNE_KEY }}
        run: tune apply -auto-approve -comment

  # One issue, open for as long as the systems differ from the configuration.
  drift:
    if: github.event_name == 'schedule'
    runs-on: docker
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: ./.forgejo/actions/tune
        with:
          source: ${{ env.TUNE_SOURCE }}
          revision: ${{ env.TUNE_REVISION }}
          ssh-key: ${{ secrets.TUNE_SSH_KEY }}
          known-hosts: ${{ vars.TUNE_KNOWN_HOSTS }}
      - run: |
          tune plan -out=/tmp/drift
          tune comment -issue /tmp/drift
        env:
          FORGEJO_TOKEN: ${{ secrets.TUNE_TOKEN }}
          TUNE_KEY: ${{ secrets.TUNE_KEY }}

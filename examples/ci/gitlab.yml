# Goes to .gitlab-ci.yml. docs/guides/ci.md says what to set up, and why it is as it is.
default:
  image: rust:1
  interruptible: true
  timeout: 30 minutes
  # Built once for each revision.
  cache:
    key: tune-$TUNE_REVISION
    paths: [.tune-program]
  before_script:
    - test -n "$TUNE_SOURCE" -a -n "$TUNE_REVISION" || { echo "Say in .gitlab-ci.yml where tune comes from."; exit 1; }
    - test -x .tune-program/bin/tune || cargo install --locked --git "$TUNE_SOURCE" --rev "$TUNE_REVISION" --root .tune-program tune
    - export PATH="$PWD/.tune-program/bin:$PATH"
    # Both are variables of the type "file", which everybody may read; ssh wants a key that nobody else can.
    - |
      if [ -n "$TUNE_SSH_KEY" ]; then
          install -D -m 600 "$TUNE_SSH_KEY" ~/.ssh/id_ed25519
          install -D -m 600 "$TUNE_KNOWN_HOSTS" ~/.ssh/known_hosts
      fi

variables:
  TUNE_SOURCE: "" # the address that you cloned tune from
  TUNE_REVISION: "" # a commit of it, in full
  GIT_DEPTH: 0 # a configuration without a `name` is known by the first commit
  PLANS: $CI_API_V4_URL/projects/$CI_PROJECT_ID/packages/generic/tune-plan

# Every merge request, those from forks too: reaches no host, and needs no secret.
validate:
  stage: test
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  script:
    - tune fmt -check -diff
    - tune validate

# The pipeline of a fork has none of these variables, so there is nothing that could be planned for it.
plan:
  stage: test
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event" && $CI_MERGE_REQUEST_SOURCE_PROJECT_ID == $CI_PROJECT_ID
  script:
    - tune plan -comment -out=/tmp/reviewed
    # The merge has the same files, and finds the plan by them.
    - 'curl -fsS --header "JOB-TOKEN: $CI_JOB_TOKEN" --upload-file /tmp/reviewed "$PLANS/$(git rev-parse "HEAD^{tree}")/reviewed"'

# After a merge what was reviewed is applied, or nothing. Run by hand, it applies what there is to do.
apply:
  stage: deploy
  interruptible: false # a run that has begun is left to end
  timeout: 6 hours
  resource_group: tune-apply # one at a time
  environment: production
  rules:
    - if: $CI_PIPELINE_SOURCE == "push" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
    - if: $CI_PIPELINE_SOURCE == "web" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  script:
    - |
      if [ "$CI_PIPELINE_SOURCE" = web ]; then
          tune apply -auto-approve -comment
          exit
      fi
      plan=$PLANS/$(git rev-parse 'HEAD^{tree}')/reviewed
      # GitLab may send us on to its object storage. With `-L`, curl would give that host the token too.
      if ! next=$(curl -fsS --header "JOB-TOKEN: $CI_JOB_TOKEN" --output /tmp/reviewed --write-out '%{redirect_url}' "$plan"); then
          echo "Nobody has reviewed a plan for these files. Look at what there is to do, then run a pipeline by hand."
          exit 1
      fi
      [ -z "$next" ] || curl -fsSL --output /tmp/reviewed "$next"
      apt-get -q update && apt-get -q install -y jq
      ci/apply-reviewed /tmp/reviewed

# One issue, open for as long as the systems differ from the configuration.
drift:
  stage: test
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
  script:
    - tune plan -out=/tmp/drift
    - tune comment -issue /tmp/drift

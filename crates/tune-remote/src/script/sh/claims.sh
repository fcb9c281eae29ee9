# Whose a setting is, looked at under the lock: whoever planned at the same moment has not seen the other one's claims.

# follow RUN: refuses where another run than this has written our ledger since the plan was made.
follow() {
  wrote=0
  # The first one beside a damaged ledger follows that one.
  [ -e "$home/ledger.json" ] || [ ! -e "${home%-rest}/ledger.json" ] || return 0
  if [ -f "$home/ledger.json" ]; then
    while IFS= read -r line; do
      case $line in '  "epoch": '*)
        wrote=${line#*: }
        wrote=${wrote%,}
        break
        ;;
      esac
    done <"$home/ledger.json"
  fi
  [ "$wrote" = "$1" ] || fail overtaken "$wrote"
}

# claim SHA256: refuses where the ledger of another state names one of these keys, and ours does not yet. A key stands on a
# line of its own there, and no text can imitate that line.
claim() {
  set +f
  for ledger in "${home%/*}"/*/ledger.json; do
    [ "$ledger" != "$home/ledger.json" ] && [ "$ledger" != "${home%-rest}/ledger.json" ] && [ -f "$ledger" ] || continue
    need grep
    content "$1" | base64 -d >"$run/.claims" || fail record "$ledger"
    claims=$(grep -F -f "$run/.claims" "$ledger")
    [ -n "$claims" ] || continue
    ours=$newline$(grep -F -f "$run/.claims" "$home/ledger.json" 2>/dev/null)$newline
    other=${ledger%/*}
    while IFS= read -r line; do
      case $ours in *"$newline$line$newline"*) ;; *) fail "claimed ${other##*/}" "$line" ;; esac
    done <<EOF
$claims
EOF
  done
  rm -f -- "$run/.claims"
  set -f
}

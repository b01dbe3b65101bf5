# shellcheck shell=bash disable=SC2154
# Runs hactl beside a client on w1. Needs the files of `admin`.

# Prints the times at which a holder has renewed the lease. It asks the API servers in turn, because each of them may restart.
follow_lease() {
  local n addresses=()
  for n in $(masters); do addresses+=("$(address "$n")"); done
  for ((n = 0; ; n++)); do
    op curl -fsk -m 1 --cert "$W/client.pem" \
      "https://${addresses[n % ${#addresses[@]}]}:6443/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager"
    sleep 0.5
  done
}
longest_pause() {
  sed -En 's/.*"renewTime": "(.*)".*/\1/p' "$W/lease" | sort -u | date -f - +%s%3N |
    awk 'NR > 1 && $1 - last > most { most = $1 - last } { last = $1 } END { print most }'
}
none_failed() { cat "$W/inside" && [ "$(grep -cE '^(dns|api): 0 of [1-9]' "$W/inside")" = 2 ] && ! grep -q '^service: [1-9]' "$W/inside"; }
# beside_client CMD...: CLIENT is another node for the client, and SERVICE one more address. With MAY_FAIL, it only prints the failures.
beside_client() {
  local client follower title=${*#hactl}
  ip netns exec "hl${LAB_ID:-}-${CLIENT:-w1}" setpriv --pdeathsig TERM "$TOP/tests/lab/inside.py" 10.96.0.10 10.96.0.1 ${SERVICE:+"$SERVICE"} >"$W/inside" 3>&- &
  client=$!
  follow_lease >"$W/lease" 3>&- &
  follower=$!
  within 60 grep -x client /proc/$client/comm   # it would end without its report
  holds "${title% --config*}" "$@"
  kill $client $follower
  wait $client $follower
  title=$(grep ' failed, over' "$W/inside" | xargs)
  if [ "${MAY_FAIL:-}" ]; then echo "      $title"; else holds "    $title" none_failed; fi
  ! grep -q renewTime "$W/lease" || echo "      the controller manager's lease was not renewed for up to $(longest_pause) ms"
}
unnoticed() { beside_client hactl "$@" "${C[@]}"; }

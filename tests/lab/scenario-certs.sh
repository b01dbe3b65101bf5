#!/bin/bash
# Certificates are renewed while clients use the API, and after all of them have expired.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=expire.sh
. "$(dirname "${BASH_SOURCE[0]}")/expire.sh"

C=(--config "$W/hactl.yaml")

# serves_new NODE PORT FILE: a new client sees the certificate in the file, which is valid and newer than the cluster.
serves_new() {
  local served
  served=$({ op openssl s_client -connect "$(address "$1"):$2" </dev/null 2>"$W/tls" || :; } | openssl x509 2>>"$W/tls") &&
    [ "$served" = "$(lab ssh "$1" openssl x509 -in "/etc/kubernetes/pki/$3")" ] &&
    lab ssh "$1" "cd /etc/kubernetes/pki && [ $3 -nt made ] && openssl x509 -noout -checkend 0 -in $3" && return
  echo "$1 port $2: not $3: $served"
  cat "$W/tls"
  return 1
}
all_serve_new() {
  local n
  for n in m1 m2 m3; do
    serves_new $n 6443 apiserver.crt && serves_new $n 2379 etcd/server.crt && serves_new $n 2380 etcd/peer.crt || return
  done
}
# unchanged CMD...: it succeeds and says that there was nothing to do.
unchanged() { "$@" 2>&1 | tee "$W/renewed" && grep -q 'nothing to change' "$W/renewed"; }

fresh 3 1
must "apply makes a cluster" hactl apply "${C[@]}"
must "kubeconfig gives access to it" hactl kubeconfig "${C[@]}"
cp "$W/home/.kube/config" "$W/old.conf"
for n in m1 m2 m3; do lab ssh $n touch /etc/kubernetes/pki/made; done

# ---- while clients use the API
holds "certs check is content" hactl certs check "${C[@]}"
refuses 7 "unless it asks about the next 400 days" 'm3 +etcd/peer.crt' 'w1 +kubelet-client-current.pem' -- hactl certs check --within 400d "${C[@]}"
holds "certs renew does nothing" unchanged hactl certs renew "${C[@]}"
watch
from=$(now)
holds "all certificates are renewed" hactl certs renew --all "${C[@]}"
holds "hactl sees each API server load its new one" bash -c '! grep "earlier certificate" "$0"' "$W/said"
gone_since "$from"
watch_end
holds "the API was always reachable" no_more "$total" 0
holds "every served certificate is the new one" all_serve_new
holds "no process uses an earlier one" hactl certs check "${C[@]}"
holds "another certs renew right after does nothing" unchanged hactl certs renew "${C[@]}"
holds "the operator's kubeconfig has a new one, too" eval '! cmp -s "$W/old.conf" "$W/home/.kube/config" && op kubectl get nodes'
holds "status finds the cluster healthy" hactl status "${C[@]}"

# ---- after all have expired

expire_all
refuses 7 "status says that all certificates have expired" 'm1: expired certificates: .*apiserver.crt.*etcd/peer.crt' \
  'w1: expired certificates: kubelet-client-current.pem' "run 'hactl certs renew'" -- hactl status "${C[@]}"
begun=$SECONDS
holds "certs renew repairs the cluster" hactl certs renew "${C[@]}"
holds "its nodes are Ready" within 60 eval 'op kubectl get nodes --no-headers >"$W/nodes" && [ "$(grep -c " Ready" "$W/nodes")" = 4 ]'
holds "after 2 minutes at most ($((SECONDS - begun)) s)" no_more $((SECONDS - begun)) 120
holds "every served certificate is a new one" all_serve_new
holds "certs check is content" hactl certs check "${C[@]}"
holds "status finds the cluster healthy" hactl status "${C[@]}"
holds "another certs renew right after does nothing" unchanged hactl certs renew "${C[@]}"

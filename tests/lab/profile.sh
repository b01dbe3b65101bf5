# shellcheck shell=bash disable=SC2154
# What holds in a cluster with the CIS profile. Needs the Secret of `add_secret`, and the cluster's CA in $W/ca.crt.

add_secret() { kubectl create secret generic mine --from-literal a=in-plain-words -o name; }
has_secret() { [ "$(kubectl get secret mine -o 'jsonpath={.data.a}' | base64 -d)" = in-plain-words ]; }
hides_secrets() {
  hactl etcd snapshot "$W/now.db" "${C[@]}" && tar -tf "$W/now.db.pki.tar" | grep hactl-secrets.yaml && grep -q /secrets/default/mine "$W/now.db" && ! grep in-plain-words "$W/now.db"
}
served() { { op openssl s_client -connect "$(address "$1"):10250" </dev/null || :; } 2>/dev/null | openssl x509 -noout "${@:2}"; }
kubelets_verify() {
  local n
  for n; do
    op curl -sS -m 20 --cacert "$W/ca.crt" -o /dev/null "https://$(address "$n"):10250/healthz" || return
    [ "$(served "$n" -ext subjectAltName | tail -n 1 | xargs)" = "DNS:$n, IP Address:$(address "$n")" ] || return
  done
}
logs_requests() {
  local log=/var/log/kubernetes/audit/audit.log
  lab ssh "$1" "grep -q secrets/mine $log && ! grep -m 1 -E 'in-plain-words|aW4tcGxhaW4td29yZHM|requestURI.:./readyz|services/kubernetes.*system:node' $log"
}
has_profile() {   # has_profile SERVER NODE...: kubectl reaches the API server of SERVER
  holds "    verify --security passes" hactl verify --security "${C[@]}"
  holds "    a client with only the CA verifies each kubelet, which has only its own name" kubelets_verify "${@:2}"
  holds "    the Secret can be read" has_secret
  holds "    a snapshot does not have its text, and warns" hides_secrets
  holds "    the audit log has the request, and neither its content nor the VIP's check" logs_requests "$1"
}

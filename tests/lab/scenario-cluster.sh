#!/bin/bash
# hactl init, join --control-plane and join make a cluster of 3+1 that answers through the VIP. apply then changes nothing,
# repairs what an unfinished run left, and follows a hactl.yaml that has changed. Clients do not notice new certificates.
#   scenario-cluster.sh [STAGE...]
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=expire.sh
. "$TOP/tests/lab/expire.sh"
choose_stages 'made logs again renew reconnect repair unlisted roles power by_hand kubeconfig' "$@"

# ---- what there is
proxies_run() {
  kubectl -n kube-system get pods -l k8s-app=kube-proxy --no-headers >"$W/proxies" && cat "$W/proxies" &&
    [ "$(awk '$2 == "1/1" && $3 == "Running"' "$W/proxies" | wc -l)" = 4 ]
}
untainted() { kubectl get nodes -o jsonpath='{.items[*].spec.taints[*].key}' >"$W/taints" && cat "$W/taints" && ! grep -q node-role "$W/taints"; }
tainted() {
  hactl taint m2 --config "$W/hactl.yaml" && ! untainted &&
    [ "$(grep -o 'node-role[^ ]*' "$W/taints" | cut -d/ -f2 | sort | xargs)" = "$taints" ]
}
keys_are_private() {
  local n key
  for n in m1 m2 m3; do
    for key in ca.key sa.key front-proxy-ca.key etcd/ca.key; do
      [ "$(lab ssh "$n" stat -c %a:%U:%G "/etc/kubernetes/pki/$key")" = 600:root:root ] || { echo "$n $key"; return 1; }
    done
  done
}
keepalived_is_tracked() {
  local n
  for n in m1 m2 m3; do
    lab ssh "$n" 'keepalived --config-test && grep -q track_file /etc/keepalived/keepalived.conf' || { echo "$n"; return 1; }
    lacks 'SECURITY VIOLATION|not used|Truncating' lab ssh "$n" journalctl -q -u keepalived || { echo "$n"; return 1; }
  done
}
etcd_keeps_its_data() {
  kubectl -n kube-system get configmap kubeadm-config -o jsonpath='{.data.ClusterConfiguration}' | tr -d '\n' |
    grep -E 'initial-cluster-state(:| +value:) existing'
}
no_tokens_left() {
  lab ssh m1 kubeadm --kubeconfig /etc/kubernetes/admin.conf token list >"$W/tokens" && cat "$W/tokens" &&
  [ "$(grep -c '^[a-z0-9]\{6\}\.' "$W/tokens")" -le 1 ]   # kubeadm init makes one
}
stage_made() {
  holds "exactly one node holds the VIP" one_holder
  holds "kube-proxy runs on all 4: its document survived" within 60 proxies_run
  holds "no control-plane node is tainted" untainted
  case $K8S in
    1.2[0-3].*) taints=master;;
    1.24.*) taints="control-plane master";;
    *) taints=control-plane;;
  esac
  holds "taint adds what kubeadm $K8S adds: $taints" tainted
  holds "and removes it" eval 'hactl taint --remove --config "$W/hactl.yaml" && untainted'
  holds "the CA keys are 0600 and root's on all three" keys_are_private
  holds "keepalived accepts its file and complains of nothing, and tracks the claim" keepalived_is_tracked
  holds "after an upgrade no etcd founds a second cluster" etcd_keeps_its_data
  holds "no token of a join is left" no_tokens_left
}

# ---- what healthy nodes log is no cause
has_no_cause() { tar xOf "$W/b.tar" "$1/report.txt" >"$W/report" && "$W/cause" "$W/report"; }
stage_logs() {
  local n
  # shellcheck disable=SC2046 # a list of options
  "${CC:-cc}" -std=gnu23 -D_GNU_SOURCE $(printf -- '-I%s ' "$TOP"/pkg/*/) -o "$W/cause" "$TOP/tests/lab/cause.c" "${HACTL%/*}/libhactl.a" -lcrypto
  holds "no run has named a cause" finds_nothing grep -r "likely cause" "$W/home/.local/state/hactl"
  must "bundle has the reports of the nodes" hactl bundle --out "$W/b.tar" "${C[@]}"
  for n in $(everyone); do holds "no rule matches on $n" has_no_cause "$n"; done
  echo 'no space left on device' >>"$W/report"
  refuses 1 "but one does with a line more" disk-full -- "$W/cause" "$W/report"
}

# ---- again
stage_again() {
  fingerprint >"$W/before"
  holds "apply again exits 0" hactl apply --config "$W/hactl.yaml"
  holds "and says that nothing changed" grep -Eiq 'nothing.*(change|to do)|unchanged|no change' "$W/said"
  refuses 6 "restart has a dry run" 'in this order' 'would reboot' -- hactl restart --all --reboot --dry-run "${C[@]}"
  refuses 6 "so has remove" 'm2: would remove its etcd member' 'm2: would reset' 'would configure keepalived' -- hactl remove m2 --dry-run "${C[@]}"
  holds "they leave every file on every node as it was" diff "$W/before" <(fingerprint)
  holds "without arguments, hactl finds the API" eval '(cd "$W" && hactl) | grep ": the API answers$"'
}

# ---- certificates, while clients use the API
stage_renew() {
  must "kubeconfig gives access" hactl kubeconfig "${C[@]}"
  cp "$W/home/.kube/config" "$W/old.conf"
  mark_certificates
  holds "certs check is content" hactl certs check "${C[@]}"
  refuses 7 "unless it asks about the next 400 days" 'm3 +etcd/peer.crt' 'w1 +kubelet-client-current.pem' -- hactl certs check --within 400d "${C[@]}"
  refuses 0 "certs renew does nothing" 'nothing to change' -- hactl certs renew "${C[@]}"
  watch
  from=$(now)
  holds "all certificates are renewed" hactl certs renew --all "${C[@]}"
  holds "hactl sees each API server load its new one" bash -c '! grep "earlier certificate" "$0"' "$W/said"
  gone_since "$from"
  watch_end
  holds "the API was always reachable" no_more "$total" 0
  holds "every served certificate is the new one" all_serve_new
  holds "no process uses an earlier one" hactl certs check "${C[@]}"
  refuses 0 "another certs renew right after does nothing" 'nothing to change' -- hactl certs renew "${C[@]}"
  holds "the operator's kubeconfig has a new one, too" eval '! cmp -s "$W/old.conf" "$W/home/.kube/config" && op kubectl get nodes'
  holds "status finds the cluster healthy" hactl status "${C[@]}"
}

# ---- a restart that loses its connection
# The kubelet numbers the logs of a container by its starts.
starts() { lab ssh m2 'ls /var/log/pods/kube-system_kube-apiserver-*/kube-apiserver' | sort -n | tail -n 1 | cut -d . -f 1; }
stage_reconnect() {
  started=$(starts)
  lab ssh m2 systemd-run -q sh -c "'while pgrep -x kube-apiserver; do sleep 0.05; done; pkill -f ^sshd:.root'"
  holds "restart loses its connection, and finishes" hactl restart m2 "${C[@]}"
  cp "$W/said" "$W/lost"
  holds "it has reconnected" grep 'm2: reconnecting' "$W/lost"
  holds "and has restarted the pods only once" [ "$(starts)" = $((started + 1)) ]
}

# ---- marks of an unfinished run, and a VIP without a holder
mark() { lab ssh "$1" "echo $2 >/etc/kubernetes/pki/.hactl-begun"; }
stage_repair() {
  mark m1 init; mark m2 join
  holds "a mark left on healthy members is taken for what it is" hactl apply --config "$W/hactl.yaml"
  holds "none was reset" grep -Eq 'm2: an earlier kubeadm join had finished; continuing from there' "$W/said"
  holds "4 nodes are Ready still" nodes_ready 4

  for n in m1 m2 m3; do lab ssh "$n" systemctl stop keepalived; done
  holds "nobody holds the VIP" no_holder
  holds "apply brings the VIP back" hactl apply --config "$W/hactl.yaml"
  holds "exactly one node holds it" one_holder

  sed "s/$VIP:6443/10.230.255.169:6443/" "$W/hactl.yaml" >"$W/other.yaml"
  refuses 3 "another endpoint than the cluster's is refused" "belongs to the cluster at '$VIP:6443'" -- hactl apply --config "$W/other.yaml"
}

# ---- the holder is taken out of hactl.yaml, and is a part of the cluster still
stage_unlisted() {
  gone=$(holder)
  grep -v "name: $gone," "$W/whole.yaml" >"$W/hactl.yaml"
  holds "apply without $gone, which holds the virtual IP, ends well" hactl apply --config "$W/hactl.yaml"
  holds "it says that $gone is still in the cluster" grep -q "$gone is a control-plane node of the cluster, but not in" "$W/said"
  sleep 3   # longer than an election
  holds "one node holds the virtual IP" one_holder
  holds "the API answers there" answers "$VIP"
  lab ssh "$gone" systemctl stop keepalived
  holds "another takes it over" within 5 one_holder
  lab ssh "$gone" systemctl start keepalived
  sleep 3
  holds "one node holds it when $gone is back" one_holder
  holds "apply again changes nothing" eval 'hactl apply --config "$W/hactl.yaml" >"$W/again" 2>&1; cat "$W/again"; grep -q "nothing to change" "$W/again"'
  cp "$W/whole.yaml" "$W/hactl.yaml"
  holds "named again, it is one of them" hactl apply --config "$W/hactl.yaml"
  holds "one node holds the virtual IP" one_holder
}

# ---- roles and addresses
stage_roles() {
  sed -e '/name: w1,/d' -e 's/^workers:.*/workers: []/' -e "s/^controlPlane:/&\n  - {name: w1, address: $(address w1)}/" "$W/whole.yaml" >"$W/role.yaml"
  fingerprint >"$W/before"
  refuses 3 "a worker is made no control-plane node" "w1: is a worker in the cluster, but is listed under 'controlPlane'" -- hactl apply --config "$W/role.yaml"
  refuses 3 "nor does it get the CA's keys" "w1: is a worker" -- hactl certs push w1 --config "$W/role.yaml"
  sed -e "s/name: m2, address: .*}/name: m2, address: $(address m3)}/" -e "s/name: m3, address: .*}/name: m3, address: $(address m2)}/" "$W/whole.yaml" >"$W/exchanged.yaml"
  refuses 3 "exchanged addresses are told" "m2: its address in .* belongs to m3" -- hactl apply --config "$W/exchanged.yaml"
  fingerprint >"$W/after"
  holds "nothing was changed on any node" cmp "$W/before" "$W/after"
}

# ---- power cut on the node that holds it
stage_power() {
  watch
  dead=$(holder)
  at=$(now)
  lab kill "$dead"
  holds "the VIP is taken over" within 30 one_holder
  sleep 5
  gone_since "$at"
  holds "power cut on the holder: the API is gone for 4 s at most ($gone ms)" no_more "$gone" 4000
  holds "and answers through the VIP" answers "$VIP"
  at=$(now)
  lab boot "$dead"
  holds "$dead boots and its API server answers" within 180 answers "$(address "$dead")"
  sleep 20
  gone_since "$at"
  holds "the holder boots again: the API is never gone ($total ms)" no_more "$total" 0
  holds "exactly one node holds the VIP" one_holder
  holds "4 nodes are Ready" within 60 nodes_ready 4
  watch_end
}

# ---- a control-plane node leaves without hactl
leave() {
  kubectl drain "$gone" --ignore-daemonsets --delete-emptydir-data --force --timeout 180s && lab ssh "$gone" kubeadm reset --force &&
    within 5 kubectl delete node "$gone"   # the VIP has to move first
}
stage_by_hand() {
  gone=$(holder)
  grep -v "name: $gone," "$W/whole.yaml" >"$W/hactl.yaml"
  holds "$gone, which holds the virtual IP, is drained, reset and deleted" leave
  holds "its keepalived ends" within 10 lab ssh "$gone" '! systemctl -q is-active keepalived && ! systemctl -q is-enabled keepalived'
  holds "another holds the virtual IP" within 5 one_holder
  holds "apply without it ends well" hactl apply --config "$W/hactl.yaml"
  sleep 3
  holds "one node holds it still" one_holder
  holds "and that is not $gone" test "$(holder)" != "$gone"
  holds "status finds the cluster healthy" hactl status --config "$W/hactl.yaml"
  holds "apply has it join again when it is named" hactl apply --config "$W/whole.yaml"
  holds "keepalived runs there" lab ssh "$gone" systemctl -q is-active keepalived
  holds "4 nodes are Ready" within 60 nodes_ready 4
  cp "$W/whole.yaml" "$W/hactl.yaml"
}

# ---- kubectl's file
both_there() {
  [ -L "$W/home/.kube/config" ] && [ "$(grep -c 'name: lab-2' "$W/dotfiles/config")" = 3 ] && grep -q 203.0.113.5 "$W/dotfiles/config" &&
    [ "$(stat -c %a "$W/dotfiles/config")" = 600 ] && op kubectl get nodes
}
stage_kubeconfig() {
  mkdir -p "$W/home/.kube" "$W/dotfiles"
  cat >"$W/dotfiles/config" <<'C'
apiVersion: v1
kind: Config
clusters:
- {name: lab, cluster: {server: "https://203.0.113.5:6443", insecure-skip-tls-verify: true}}
contexts:
- {name: lab, context: {cluster: lab, user: admin, namespace: shop}}
users:
- {name: admin, user: {token: abc}}
current-context: lab
C
  ln -sf "$W/dotfiles/config" "$W/home/.kube/config"
  holds "kubeconfig finds another cluster called lab" hactl kubeconfig --config "$W/hactl.yaml"
  holds "it says what this one is called" grep -q "'lab' is the name of another cluster; this one is named 'lab-2'" "$W/said"
  holds "a second time it is the same" hactl kubeconfig --config "$W/hactl.yaml"
  holds "both are there, behind the symbolic link, and kubectl speaks to this one" both_there
  refuses 1 "its name is not taken when that is asked for" "is the name of another cluster" -- hactl kubeconfig --context lab --config "$W/hactl.yaml"
}

fresh 3 1
must "init makes the first control-plane node" hactl init --config "$W/hactl.yaml"
fingerprint >"$W/before"
refuses 6 "join --dry-run shows what it would do" 'm3: would join the control plane' -- hactl join --control-plane --dry-run --config "$W/hactl.yaml"
holds "and changes nothing" diff "$W/before" <(fingerprint)
must "join --control-plane joins the two others" hactl join --control-plane --config "$W/hactl.yaml"
must "join joins the worker" hactl join --config "$W/hactl.yaml"
kubeconfig_is_private() {
  hactl kubeconfig --out "$W/admin.conf" --config "$W/hactl.yaml" && [ "$(stat -c %a "$W/admin.conf")" = 600 ] &&
    grep -q "server: https://$VIP:6443" "$W/admin.conf"
}
must "kubeconfig writes a 0600 file that points at the VIP" kubeconfig_is_private
must "4 nodes are Ready through the VIP" nodes_ready 4
cp "$W/hactl.yaml" "$W/whole.yaml"
run_stages

#!/bin/bash
# Three clusters that hactl did not make are adopted, get three control-plane nodes behind hactl's VIP, and lose their first
# node. Name some to run only those: single (edited and restored by hand), manual, external (with Kubespray's traits).
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=service.sh
. "$TOP/tests/lab/service.sh"
# shellcheck source-path=SCRIPTDIR source=external-etcd.sh
. "$TOP/tests/lab/external-etcd.sh"
# shellcheck source-path=SCRIPTDIR source=kubespray.sh
. "$TOP/tests/lab/kubespray.sh"

M1=10.230.255.11

hactl() { hactl_at_home "$@"; }

begin() {
  watch_end && watch_holders_end
  fresh "$@"
  rm -rf "$W/adopted" "$W/client.pem" "$W/probes"
  mkdir -p "$W/adopted" "$W/home/.ssh" && cp "$LAB_RUN"/{id_ed25519,known_hosts} "$W/home/.ssh" && cd "$W/adopted" || exit
}

# init_by_hand [WORKER]: the standard input has fields of the ClusterConfiguration.
init_by_hand() {
  { printf 'apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\nkubernetesVersion: v%s\n' "$K8S"; cat; echo ---; cat "$LAB_RUN/kubeadm.yaml"; } |
    lab ssh m1 'cat >/root/kubeadm.yaml && kubeadm init --config /root/kubeadm.yaml' || return
  [ $# = 0 ] || lab ssh "$1" "$(lab ssh m1 kubeadm token create --print-join-command)"
}

edit_by_hand() {
  lab ssh m1 'sh -e' <<'S'
mkdir /etc/kubernetes/audit
printf 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: None}]\n' >/etc/kubernetes/audit/policy.yaml
cd /etc/kubernetes/manifests
sed -i -e 's#^    - --allow-privileged=true#&\n    - --audit-policy-file=/audit/policy.yaml\n    - --audit-log-path=-\n    - --api-audiences=https://kubernetes.default.svc.cluster.local,mine#' \
  -e 's#^    volumeMounts:#&\n    - {name: audit, mountPath: /audit, readOnly: true}#' \
  -e 's#^  volumes:#&\n  - {name: audit, hostPath: {path: /etc/kubernetes/audit}}#' kube-apiserver.yaml
sed -i 's/--bind-address=127.0.0.1/--bind-address=0.0.0.0/' kube-scheduler.yaml
mv etcd.yaml ..
while pgrep -x etcd >/dev/null; do sleep 1; done
cp -aT /var/lib/etcd /var/lib/etcd-restored
sed -i 's#/var/lib/etcd$#&-restored#' ../etcd.yaml
mv ../etcd.yaml .
S
  within 120 has_audiences m1 && within 120 answers $M1
}
has_audiences() { local n; for n; do lab ssh "$n" pgrep -f '[a]pi-audiences=.*mine' || return; done; }

pods() { kubectl get pods -l app=hello -o json | jq -ec '[.items[] | [.metadata.uid, .status.containerStatuses[0].containerID, .status.containerStatuses[0].restartCount]] | sort | select(length == 2 and all(.[1]))'; }
start_application() { admin && create_service && kubectl rollout status deployment hello --timeout=180s && pods >"$W/pods"; }
kept_pods() { pods | diff "$W/pods" -; }
adopts() { fingerprint >"$W/before" && hactl adopt "$@" root@$M1 && fingerprint | diff "$W/before" -; }
# only_maintenance_differs [REGEX]: and the paths that match.
only_maintenance_differs() {
  hactl diff -o json >"$W/diff.json"
  [ $? = 6 ] && jq -e --arg more "${1:+|$1}" '[.differences[].path] | debug | all(test("^(maintenance$|choices$\($more))"))' "$W/diff.json"
}
only_vip_differs() { only_maintenance_differs 'vip$|endpoint:|apiServer.certSANs'; }
add_masters() { sed -i "s/^  - {name: m1, .*/&\n  - {name: m2, address: $(address m2)}\n  - {name: m3, address: $(address m3)}/" hactl.yaml; }
none_failed() { gone_since "$1" && [ "${lost%%/*}" = 0 ] && [ "${unwritten%%/*}" = 0 ]; }
is_whole() { hactl status -o json | tee /dev/stderr | jq -e '(.vip.holders | length) == 1 and (.problems | length) == 0' && nodes_ready "$1"; }

# take_over ADDRESS NODES: clients use the address meanwhile.
take_over() {
  local since
  VIP=$1 watch && since=$(now)
  must "apply --reconfigure" hactl apply --reconfigure
  cat "$W/said"
  holds "no request to $1 has failed" none_failed "$since" && cat "$W/said"
  watch_end
  holds "diff is empty" hactl diff
  must "the VIP has one holder, and $2 nodes are Ready" is_whole "$2"
  holds "no pod of the application has restarted" kept_pods
}

lose_first() {
  rm -f "$W/admin.conf"
  must "kubeconfig --admin" hactl kubeconfig --admin --out "$W/admin.conf"
  lab kill m1
  holds "m1 loses power; a write through the VIP succeeds" within 60 kubectl --server "https://$VIP:6443" --request-timeout 3s label --overwrite namespace default after=cut
  [ $# = 0 ] || holds "and $1 still reports" within 60 reports "$1" "$(date -u -d '+3 seconds' +%FT%T)"
}
reports() { [[ $(kubectl -n kube-node-lease get lease "$1" -o 'jsonpath={.spec.renewTime}') > $2 ]]; }

single() {
  begin 3 1
  must "kubeadm init makes a cluster of m1 and w1" init_by_hand w1 <<<'networking: {podSubnet: 172.20.0.0/16, serviceSubnet: 172.21.0.0/20}'
  must "its manifests are edited, and etcd is restored into another directory" edit_by_hand
  must "an application runs" start_application
  holds "adopt changes no node" adopts
  cat "$W/said" hactl.yaml kubeadm.yaml
  holds "only the maintenance differs" only_maintenance_differs
  refuses 1 "adopt overwrites no file" "'hactl.yaml' exists" -- hactl adopt root@$M1
  rm -r ./*
  refuses 3 "a worker is refused" "name a control-plane node" -- hactl adopt "root@$(address w1)"
  lab ssh m3 mkdir -p /var/lib/rancher/k3s/agent
  refuses 3 "and a node of k3s" "is a node of k3s" -- hactl adopt "root@$(address m3)"
  must "adopt --vip" adopts --vip "$VIP"
  holds "only the VIP and the maintenance differ" only_vip_differs
  holds "status works before the cluster has it" hactl status
  holds "and so does etcd snapshot" hactl etcd snapshot "$W/snapshot.db"
  add_masters
  take_over $M1 4
  holds "the new API servers have the edits" has_audiences m2 m3
  for n in m2 m3; do holds "etcd's data is on the disk of $n" lab ssh $n test -d /var/lib/etcd-restored/member; done
  lose_first w1
}

by_procedure() {
  local f
  for f in id_ed25519 known_hosts; do lab ssh m1 "umask 077; cat >/root/.ssh/$f" <"$LAB_RUN/$f"; done
  for f in "$TOP/tests/lab/manual.sh" "$TOP/tests/bench/baseline.sh" "$LAB_RUN/kubeadm.yaml"; do lab ssh m1 "cat >/root/${f##*/}" <"$f"; done
  lab ssh m1 MORE=/root/kubeadm.yaml sh /root/manual.sh "$VIP" m1=$M1 m2="$(address m2)" m3="$(address m3)"
}
manual() {
  local since
  begin 3
  must "the manual procedure makes a cluster" by_procedure
  must "an application runs" start_application
  must "adopt --vip" adopts --vip "$VIP"
  cat "$W/said" hactl.yaml kubeadm.yaml
  holds "it has found keepalived" grep 'carried by a keepalived that hactl did not configure' "$W/said"
  holds "only the VIP and the maintenance differ" only_vip_differs
  holds "status works before hactl has configured it" hactl status
  watch_holders && since=$(now)
  take_over "$VIP" 3
  holders_since "$since"
  holds "the VIP never had two holders" test "$several" = 0
  watch_holders_end
  holds "the earlier keepalived.conf is kept" lab ssh m2 grep -q baseline /etc/keepalived/keepalived.conf.before-hactl
  lose_first m2
}

names_only_m1() { hactl status | tee /dev/stderr >"$W/status" && grep "^endpoint  *$M1:6443 answers" "$W/status" && ! grep -E "$VIP:|load balancer|127.0.0.1" "$W/status"; }
set_kubelets() { sed -i "s/^kind: KubeletConfiguration/&\n$1/" kubeadm.yaml; }
external() {
  begin 3 2
  must "etcd is a service on m1, m2 and m3" external_etcd m1 m2 m3
  must "m1 and w1 are a cluster with Kubespray's settings" kubespray_cluster
  must "an application runs" start_application
  must "the kubelets have their own files, and clients use localhost" kubespray_clients
  holds "adopt changes no node" adopts
  cat "$W/said" hactl.yaml kubeadm.yaml
  holds "it names the worker's proxy" grep 'w1: the proxy' "$W/said"
  holds "the files are valid" hactl config validate
  holds "only the maintenance differs" only_maintenance_differs
  holds "kubeconfig" hactl kubeconfig --out "$W/user.conf"
  holds "names the endpoint" grep "server: https://$M1:6443" "$W/user.conf"
  set_kubelets 'eventBurst: 88'
  refuses 6 "diff names an option that overrides a setting" 'option --event-burst overrides' -- hactl diff
  rm -r ./*
  must "adopt --vip" adopts --vip "$VIP"
  holds "only the VIP and the maintenance differ" only_vip_differs
  holds "status names the endpoint that the cluster has" names_only_m1
  cat "$W/said"
  add_masters
  sed -i "s/^  - {name: w1, .*/&\n  - {name: w2, address: $(address w2)}/" hactl.yaml
  set_kubelets 'maxPods: 200'
  take_over $M1 5
  holds "all kubelets have the new setting" within 30 takes_pods 200 m1 m2 w1 w2
  holds "and keep their own" lab ssh w1 grep kubeReserved /etc/kubernetes/kubelet-config.yaml
  holds "kube-proxy uses the VIP, because w2 has no proxy" grep "https://$VIP:" <(kubectl -n kube-system get configmap kube-proxy -o yaml)
  lose_first w2
}

[ $# != 0 ] || set -- single manual external
for cluster; do
  case $cluster in single) single ;; manual) manual ;; external) external ;; *) fail "'$cluster' is a cluster of this scenario" ;; esac
done

#!/bin/bash
# One cluster through its life, from bare hosts and the shortest file: init and join, killed once and continued; status; a hosted cluster; a failover; a reboot; a repair; settings and hardening; an upgrade; new certificates; maintenance;
# a dead node is replaced; snapshot and restore; reset; new clusters with etcd machines, and with proxies and no VIP; a cluster of the last release gets new keys.
# Nothing here depends on how fast the machine is.
#   scenario-life.sh [STAGE...]            create, and only these others
#   scenario-life.sh --build [STAGE...]    only builds the images that they need; --names only checks their names
ALL='create host fail_over reboot shutdown drill repair bad_setting good_setting upgrade renew maintain replace restore reset machines proxies earlier'
only=
[[ ${1:-} != --build && ${1:-} != --names ]] || { only=$1 && shift; }
for name; do
  [[ " $ALL " = *" $name "* ]] || { echo "'$name' is not a stage; use some of: $ALL" >&2; exit 2; }
done
[ "$only" != --names ] || exit 0
[[ $# != 0 && " $* " != *' upgrade '* ]] || upgrades=yes
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=whole.sh
. "$TOP/tests/lab/whole.sh"
# shellcheck source-path=SCRIPTDIR source=service.sh
. "$TOP/tests/lab/service.sh"
# shellcheck source-path=SCRIPTDIR source=shutdown.sh
. "$TOP/tests/lab/shutdown.sh"

release=$K8S written=(1) hardened='' turned_off=''
PATIENCE=300   # seconds for what Kubernetes does by itself; only a failure takes that long

# status_is EXIT CONDITION: of jq, on the JSON.
status_is() {
  local status=0
  hactl status -o json "${C[@]}" >"$W/status.json" || status=$?
  jq -c '{exitStatus, problems, vip, etcd}' "$W/status.json"
  [ $status = "$1" ] && jq -e "$2" "$W/status.json"
}
healthy() {
  status_is 0 '.healthy and .unfinished == [] and .etcd.voting == 3 and .etcd.survives == 1 and (.vip.holders | length) == 1 and [.nodes[].ready] == [true, true, true, true]'
}
no_alarm() {
  hactl status -o json "${C[@]}" | jq -e '[.findings[] | select(.code | test("^(pods?|plugin|services|dns|addon|checks|webhook|system-pods)-")) | debug] == []' >&2
  [ "${PIPESTATUS[1]}" = 0 ]
}
is_fit() { must "status finds 4 Ready nodes, 3 etcd members, 1 holder and no unfinished work" within $PATIENCE healthy; }
# Each stage leaves the cluster fit for the next one.
stage_ends() {
  holds "status finds at once that pods work" no_alarm
  is_fit
}

write() { printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s}\n' "$1" | kubectl apply -f -; }
objects_are() { [ "$(kubectl get configmaps -o name | sed -n 's#.*/life-##p' | xargs | tee /dev/stderr)" = "$*" ]; }
hello_answers() { [ "$(ask_service "$1" "http://$(service_address hello)/health")" = OK ]; }
changes_nothing() {
  fingerprint >"$W/before"
  hactl "$@" "${C[@]}" && fingerprint | diff "$W/before" -
}

killed_while_joining() {
  VERB='join' begin --control-plane --install
  reaches 'm[23]: joining the control plane' || return
  { kill -KILL "$runner"; wait "$runner"; } 2>/dev/null
  [ $? = 137 ]
}
created() {
  give_etcdctl m1 m2 m3 && hactl kubeconfig --out "$W/admin.conf" "${C[@]}" && nodes_ready 4 && members_started 3 && pki_whole && no_leftovers
}
has_group() {
  [ "$K8S" = 1.20.2 ] || { [ "$(kubectl get nodes -l disk=ssd -o 'jsonpath={.items[*].status.capacity.pods}')" = 60 ] &&
    lab ssh w1 'command -v arping && sysctl -n net.core.somaxconn | grep -x 4321'; }
}
migrate() {
  printf 'apiVersion: kubeadm.k8s.io/v1beta1\nkind: ClusterConfiguration\ncontrolPlaneEndpoint: %s:6443\n---\n' $VIP | cat - "$W/kubeadm.good" >"$W/old.yaml"
  rm "$LAB_RUN/kubeadm.yaml" && hactl config migrate --old-config "$W/old.yaml" --new-config "$LAB_RUN/kubeadm.yaml" --kubernetes-version "$K8S"
}
is_encrypted() { etcdctl m1 get "/registry/secrets/default/$1" | grep -ac k8s:enc:secretbox; }
stage_create() {
  must "config migrate converts an old kubeadm file" migrate
  must "init creates the control plane" hactl init --install "${C[@]}"
  must "join is killed while control-plane nodes join" killed_while_joining
  must "the same command joins them" hactl join --control-plane --install --wait "${C[@]}"
  cp "$W/kubeadm.good" "$LAB_RUN/kubeadm.yaml"   # later stages add their own ClusterConfiguration
  [ "$K8S" = 1.20.2 ] ||
    echo 'groups: {workers: {labels: {disk: ssd}, kubelet: {maxPods: 60}, packages: [iputils-arping], sysctls: {net.core.somaxconn: 4321}}}' >>"$W/hactl.yaml"
  must "apply joins the worker" hactl apply --install "${C[@]}"
  must "4 nodes, 3 etcd members and one PKI, and nothing is left of the first run" created
  stage_ends
  holds "another apply changes no file" changes_nothing apply --install
  holds "verify passes" hactl verify "${C[@]}"
  holds "the worker has its group's label, setting, package and sysctl" has_group
  must "a Secret is written" kubectl create secret generic life --from-literal a=in-plain-words
  holds "etcd has it encrypted" is_encrypted life
  holds "a node reaches the API through the Service kubernetes" ask_service w1 "https://$(service_address kubernetes)/livez"
  must "a Service with two pods is created" create_service
  holds "it answers" hello_answers m1
  must "an object is written" within $PATIENCE write life-1
}

recalls() {   # recalls NODE: its power cut
  hactl history -o json "${C[@]}" | jq -e --arg dead "$1" '.events | map(.kind + " " + (.node // .command) | debug) |
    any(startswith("run init")) and (.[index("power-cut " + $dead):] | .[0] == "power-cut " + $dead and any(startswith("vip") and . != "vip " + $dead))'
}
stage_fail_over() {
  local dead
  dead=$(holder)
  lab kill "$dead"
  must "$dead holds the VIP and loses power; a write through the VIP succeeds" within $PATIENCE write life-2
  written+=(2)
  holds "status ends with 7: one other node holds the VIP, and etcd survives no more failure" within $PATIENCE \
    status_is 7 ".etcd.answering == 2 and .etcd.survives == 0 and (.vip.holders | length == 1 and . != [\"$dead\"])"
  lab boot "$dead"
  is_fit
  holds "history has the runs, the power cut and the move of the VIP" recalls "$dead"
}

stage_reboot() {
  must "a command runs on the worker, and it reboots" hactl restart --reboot w1 --exec 'touch /root/ran' "${C[@]}"
  holds "it has left in order" left_in_order w1 'stopped the pods'
  holds "the command has run, and the worker has its group's settings" eval 'lab ssh w1 test -e /root/ran && has_group'
  stage_ends
}

stage_shutdown() {
  local leader servers=('stopped kube-apiserver' 'stopped etcd')
  leader=$(controller_leader)
  must "a Job and a pod run on $leader, whose controller manager leads" create_tenants "$leader"
  lab ssh "$leader" grep -q shutdown-delay-duration /etc/kubernetes/manifests/kube-apiserver.yaml || [ "$K8S" != 1.20.2 ] || servers=()
  must "it reboots without hactl" reboot_plainly "$leader"
  holds "it has left its Services, and stopped its pods, its API server and etcd" left_in_order "$leader" 'stopped the pods' "${servers[@]}"
  holds "it has released the lease before its API server ended" left_in_order "$leader" 'released the lease of kube-controller-manager' "${servers[@]}"
  check_tenants "$leader"
  stage_ends
}

stage_drill() {
  holds "a drill reboots the worker under a client" hactl drill --scenario reboot --node w1 --workloads --yes --settle 1s --budget 3600s -o json "${C[@]}"
  cp "$W/said" "$W/drill"
  holds "DNS, the API and a Service answer it in the end" jq -Rne \
    '[inputs | fromjson? | select(.event == "scenario").workloads | .dns, .api, .service | debug | .open] == [false, false, false]' "$W/drill"
  stage_ends
}

stage_repair() {
  lab ssh m3 'truncate -s 8K /var/lib/etcd/member/snap/db; pkill -KILL -x "etcd|kube-apiserver"; systemctl restart kubelet'
  holds "status finds the damaged etcd member of m3" within $PATIENCE \
    status_is 7 'any(.findings[]; .code == "etcd-member-damaged" and .command == ["hactl", "repair", "m3"])'
  must "repair replaces it" hactl repair --yes m3 "${C[@]}"
  holds "and keeps its data" lab ssh m3 'ls /var/lib/hactl/etcd-*/member/wal'
  refuses 6 "a node has a snapshot from before, which can be restored" would -- hactl etcd restore --dry-run "$(saved_before repair "${C[@]}")" "${C[@]}"
  holds "and this machine has none" prints_nothing find "$W/home" -name '*.db*'
  stage_ends
}

with_setting() {   # with_setting API KIND LINE: rolls it out
  { sed "/^kind: $2$/a $3" "$W/kubeadm.good"
    grep -qx "kind: $2" "$W/kubeadm.good" || printf -- '---\napiVersion: %s\nkind: %s\n%s\n' "$@"; } >"$LAB_RUN/kubeadm.yaml"
  hactl apply --reconfigure "${C[@]}"
}
stage_bad_setting() {
  refuses 7 "a setting that shuts the kubelets out is taken back" "the proof 'kubelet-login' fails" "has restored the node" -- \
    with_setting "kubeadm.k8s.io/v1beta$([ "$K8S" = 1.20.2 ] && echo 2 || echo 3)" ClusterConfiguration 'apiServer: {extraArgs: {authorization-mode: RBAC}}'
  cp "$W/kubeadm.good" "$LAB_RUN/kubeadm.yaml"
  holds "the cluster has the earlier settings" hactl diff "${C[@]}"
  stage_ends
}
stage_good_setting() {
  echo 'security: {profile: cis-1.12}' >>"$W/hactl.yaml"
  must "a setting of the kubelets and the CIS profile are rolled out" with_setting kubelet.config.k8s.io/v1beta1 KubeletConfiguration 'maxPods: 77'
  sed -i /^security:/d "$W/hactl.yaml" && hardened=yes
  holds "diff is empty, also without the profile's line" hactl diff "${C[@]}"
  stage_ends
}

all_run() {   # all_run VERSION: the 4 kubelets, and 3 programs on each of 3 nodes
  kubectl get nodes -o json | jq -e "[.items[].status.nodeInfo.kubeletVersion | select(. == \"$1\")] | length == 4" &&
    kubectl -n kube-system get pods -l tier=control-plane -o json | jq -e "[.items[].spec.containers[].image | select(endswith(\":$1\"))] | length == 9"
}
stage_upgrade() {
  local to=("v$LAB_NEXT" --install)
  must "upgrade goes from $K8S to $LAB_NEXT" hactl upgrade "${to[@]}" "${C[@]}"
  release=$LAB_NEXT
  holds "all kubelets and control planes run $LAB_NEXT" within $PATIENCE all_run "v$LAB_NEXT"
  stage_ends
  holds "another upgrade changes no file" changes_nothing upgrade "${to[@]}"
  holds "the worker still has its group's settings" has_group
  holds "the Service answers" hello_answers w1
}

served() {   # the serial numbers that API servers and etcd members show
  local n port
  for n in $(masters); do
    for port in 6443 2379; do
      { op openssl s_client -connect "$(address "$n"):$port" </dev/null || :; } 2>/dev/null | openssl x509 -noout -serial
    done
  done
}
six_new() { [ "$(served | grep -cvxFf "$W/serials")" = 6 ]; }
stage_renew() {
  served >"$W/serials"
  holds "3 API servers and 3 etcd members show a certificate" test "$(sort -u "$W/serials" | wc -l)" = 6
  must "certs renew --all" hactl certs renew --all "${C[@]}"
  holds "each of them shows a new one" six_new
  holds "certs check finds none due" hactl certs check "${C[@]}"
  stage_ends
}

one_new() { [ "$(served | grep -cvxFf "$W/serials")" = 1 ]; }
stage_maintain() {
  holds "each node has saved a snapshot by itself" within $PATIENCE \
    status_is 0 '[.nodes[].maintenance.snapshots.lastSuccess | select(.)] | length == 3'
  holds "etcd verify takes one from the list" with_etcd hactl etcd verify "$(hactl etcd snapshots -o json "${C[@]}" | jq -r '.snapshots[-1].name')" "${C[@]}"
  served >"$W/serials"
  must "m2's timer stops, or it might be quicker" lab ssh m2 'systemctl stop hactl-maintenance.timer && flock /run/hactl-maintenance.lock true'
  must "an API server's certificate has 30 days left" lab ssh m2 \
    'cd /etc/kubernetes/pki && openssl x509 -in apiserver.crt -x509toreq -key apiserver.key -copy_extensions copy |
      openssl x509 -req -copy_extensions copy -CA ca.crt -CAkey ca.key -set_serial 4242 -days 30 -out apiserver.new && cat apiserver.new >apiserver.crt && rm apiserver.new'
  refuses 6 "a dry run names it" 'm2: would renew apiserver$' -- hactl maintenance --dry-run "${C[@]}"
  must "maintenance renews it" hactl maintenance "${C[@]}"
  holds "only that server shows a new one" one_new
  lab ssh m2 systemctl start hactl-maintenance.timer
  holds "certs check finds none due" hactl certs check "${C[@]}"
  echo 'maintenance: {snapshots: none}' | sed /^kubernetesVersion:/d "$W/hactl.yaml" - >"$W/off.yaml"
  must "another file turns the snapshots off" hactl apply --config "$W/off.yaml"
  turned_off=yes
  stage_ends
}
saves_nothing() { local n; for n in $(masters); do lab ssh "$n" grep -Fx "\"tasks='certificates etcd'\"" /etc/hactl/maintenance.conf || return; done; }
stays_off() { [ -z "$turned_off" ] || holds "the snapshots are still off on all nodes" saves_nothing; }

nodes_are() { [ "$(kubectl get nodes -o name | cut -d / -f 2 | xargs | tee /dev/stderr)" = "$*" ]; }
stage_replace() {
  lab kill m2
  lab replace m4
  sed -i "s/^  - {name: m3, .*/&\n  - {name: m4, address: $(address m4)}/; /^kubernetesVersion:/d" "$W/hactl.yaml"
  must "m2 is dead; m4 replaces it, and gets the release of the cluster" hactl replace --install --dead m2 m4 --yes --accept-new-host-keys "${C[@]}"
  sed -i '/name: m2,/d' "$W/hactl.yaml"
  give_etcdctl m4
  holds "all run $release" within $PATIENCE all_run "v$release"
  holds "the API lists m4 in the place of m2" nodes_are m1 m3 m4 w1
  holds "etcd has 3 members" within $PATIENCE members_started 3
  stays_off
  stage_ends
}

stage_restore() {
  must "m3 gets a label and a taint by hand" eval 'kubectl label node m3 example.com/rack=r7 && kubectl taint node m3 example.com/old=yes:PreferNoSchedule'
  must "etcd snapshot saves the data and the keys" hactl etcd snapshot "$W/life.db" "${C[@]}"
  holds "the data has the Secret only encrypted" test "$(grep -c in-plain-words "$W/life.db")" = 0
  holds "etcd export decrypts it" hactl etcd export "$W/life.db" --namespace default --kind secret --name life --out "$W/life.yaml" "${C[@]}"
  holds "and kubectl finds no difference" kubectl diff -f "$W/life.yaml"
  must "one more object is written" within $PATIENCE write life-3
  must "and one is deleted" kubectl delete configmap life-1
  must "etcd restore joins all nodes again" hactl etcd restore --yes-destroy lab "$W/life.db" "${C[@]}"
  cp "$W/said" "$W/restore"
  holds "it has counted both objects" grep -E '^ +default +1 +1 +[0-9]+$' "$W/restore"
  stage_ends
  holds "an apply afterwards changes no file" changes_nothing apply
  holds "the cluster has exactly the snapshot's objects" objects_are "${written[@]}"
  holds "and its Secret" kubectl get secret life
  holds "m3 has joined again with its label and taint" eval 'kubectl get nodes -l example.com/rack=r7 -o json | grep example.com/old'
  [ -z "$hardened" ] || holds "all nodes still have the profile" hactl verify --security "${C[@]}"
  stays_off
  holds "the Service answers" hello_answers w1
}

# In a subshell, because hosted.sh has functions of the same names.
with_hosted() (
  # shellcheck source=/dev/null
  . "$TOP/tests/lab/hosted.sh" && "$@"
)
guest() (
  # shellcheck source=/dev/null
  . "$TOP/tests/lab/hosted.sh"
  sed -E '/^(kubernetesVersion|networkPlugin|groups):/d' "$W/hactl.yaml" >"$W/all.yaml"
  describe_guest a 7443 && guest_file a "$1" && hactl "${@:2}" --config "$W/a.yaml"
)
stage_host() {
  local n setting='apiServer: {extraArgs: [{name: event-ttl, value: 2h}]}'
  [ "$K8S" != 1.20.2 ] || { echo "NOT TESTED: a hosted cluster, whose hosts need Kubernetes 1.31"; return 0; }
  must "a hosted cluster without workers is made" guest '' apply
  must "it gets a setting" guest "$setting" apply --reconfigure
  for n in $(masters); do holds "its API server on $n has it" lab ssh "$n" pgrep -f "'[k]ube-apiserver .*--event-ttl=2h'"; done
  holds "its certificates end with its CA" with_hosted ends_with_ca a
  must "a host's timer runs" lab ssh m1 'systemctl start hactl-maintenance && systemctl start hactl-maintenance'
  holds "it has saved a snapshot, which etcd verify takes" with_etcd guest "$setting" etcd verify "$(with_hosted saved_since a 0)"
  must "it is reset" guest "$setting" reset --yes-destroy a
  holds "its data and its snapshots are gone" lab ssh m1 test ! -e /var/lib/hactl/hosted/a -a ! -e /var/lib/hactl/snapshots/hosted/a
  stage_ends
}

is_empty() {   # is_empty NODE
  lacks "^/|:(6443|2379|10250) | $VIP/" lab ssh "$1" 'find /etc/kubernetes /etc/hactl /var/lib/etcd /var/lib/hactl -type f 2>/dev/null; ss -Hltn && ip -o addr'
}
stage_reset() {
  local n
  must "reset" hactl reset --yes-destroy lab "${C[@]}"
  for n in $(everyone); do holds "$n has no keys, no data, no server and no VIP" within $PATIENCE is_empty "$n"; done
}

has_machines() { hactl status -o json "$@" | jq -e '.healthy and .etcd.survives == 1 and (.etcd.machines | length) == 3'; }
# All hosts but m1 run only etcd.
stage_machines() {
  local file=(--config "$W/machines.yaml") n
  [ "$K8S" != 1.20.2 ] || { echo "NOT TESTED: etcd machines, which need Kubernetes 1.31"; return 0; }
  [[ " ${stages[*]} " = *' reset '* ]] || must "the hosts are empty" hactl reset --yes-destroy lab "${C[@]}"
  sed -E '/^(workers|groups):/d; /name: m1,/a etcd:' "$W/hactl.yaml" >"$W/machines.yaml"
  must "apply makes and verifies a cluster with three etcd machines" hactl apply --install "${file[@]}"
  holds "status finds their members" has_machines "${file[@]}"
  must "reset" hactl reset --yes-destroy lab "${file[@]}"
  for n in m1 w1; do holds "$n is empty again" within $PATIENCE is_empty "$n"; done
}

# The worker stays empty, which saves time.
stage_proxies() {
  local n
  must "the hosts are empty" hactl reset --yes-destroy lab "${C[@]}"
  sed -i -E '/^(endpoint|vip|workers):|name: w1,/d' "$W/hactl.yaml"
  printf '%s\n' 'loadBalancer: local' "failover: {localAPI: $([ "$K8S" = 1.20.2 ] && echo false || echo true), nodeTimeout: 16s, evictAfter: 30s}" >>"$W/hactl.yaml"
  must "apply makes and verifies a cluster with proxies and fast failover" hactl apply --install "${C[@]}"
  holds "diff is empty" hactl diff "${C[@]}"
  for n in $(masters); do holds "the kubelet of $n uses its proxy" lab ssh "$n" grep -F 198.18.0.1:6445 /etc/kubernetes/kubelet.conf; done
  lab kill m1
  holds "m1 loses power, and is the only node that becomes NotReady" within $PATIENCE status_is 7 '[.nodes[].ready] == [false, true, true]'
  holds "the Service kubernetes answers 9 of 9 requests" lab ssh m3 'for i in 1 2 3 4 5 6 7 8 9; do curl -fsk -m 20 https://10.96.0.1/version || exit; done'
}

# One node is enough. It comes last, because tests/suite gives the spare processor other work.
stage_earlier() {
  local command
  fresh --bare 1
  must "the last release makes a cluster" last_release apply --install "${C[@]}"
  must "and a kubeconfig" last_release kubeconfig --out "$W/old.conf" "${C[@]}"
  must "this release applies the same file" hactl apply --install "${C[@]}"
  holds "the node now renews and saves snapshots" lab ssh m1 grep -Fx "\"tasks='certificates snapshots'\"" /etc/hactl/maintenance.conf
  holds "the kubeconfig works" op kubectl --kubeconfig "$W/old.conf" get nodes
  must "keys rotate ca" hactl keys rotate ca --allow-outage --yes-destroy lab "${C[@]}"
  refuses 1 "the kubeconfig no longer does" 'logged in|credentials' -- op kubectl --kubeconfig "$W/old.conf" --insecure-skip-tls-verify get nodes
  for command in status diff verify; do holds "$command passes" hactl $command "${C[@]}"; done
}

choose_stages "$ALL" ${1:+create} "$@"
[ -z "$only" ] || {
  must "the images are built" lab build --bare
  [[ " ${stages[*]} " != *' earlier '* ]] || must "and so is the last release" build_last
  exit
}
fresh --bare 3 1
cp "$LAB_RUN/kubeadm.yaml" "$W/kubeadm.good"
run_stages

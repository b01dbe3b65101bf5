#!/bin/bash
# preflight finds what the network would do to a cluster before there is one. Afterwards, status and apply tell the truth
# about parts that broke, settings that were not applied, a second holder of the VIP, a second etcd, and nodes that are gone.
#   scenario-status.sh [STAGE...]
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
choose_stages 'preflight healthy watch settings notify repair certificate holders quorum etcd gone' "$@"

preflight() { hactl preflight --config "$W/hactl.yaml" "$@"; }
status() { hactl status --config "$W/hactl.yaml" "$@"; }
both() { "$@" 2>&1; }
on() { lab ssh "$@"; }
healthy() { local rc=0; status >"$W/healthy" || rc=$?; cat "$W/healthy"; return $rc; }
says() { hactl status --config "$1" >"$W/status" 2>&1; cat "$W/status"; grep -q "$2" "$W/status"; }

# ---- preflight on fresh hosts
open_pairs() {
  preflight -o json >"$W/json" && op python3 - "$W/json" <<'P'
import json, sys
d = json.load(open(sys.argv[1]))
r = {(n["from"], n["to"], n["port"]): n["result"] for n in d["network"]}
want = [(a, b, p) for a in ("m1", "m2", "m3") for b in ("m1", "m2", "m3") if a != b for p in (6443, 2379, 2380, 10250, None)]
bad = [k for k in want if r.get(k) != "open"]
assert d["ok"] and not bad, bad
assert [x["node"] for x in d["disks"]] == ["m1", "m2", "m3"], d["disks"]
P
}
nothing_left() {
  for n in m1 m2 m3 w1; do
    lacks 'hactl|:(6443|2379|2380|10250) ' on "$n" 'ls -A /var/lib && ss -Hltn' &&
      prints_nothing on "$n" 'ls -I "*systemd*" /tmp' || { echo "$n"; return 1; }
  done
}
stranger='vrrp_instance other {
  state MASTER
  interface eth0
  virtual_router_id 51
  priority 10
  advert_int 1
  virtual_ipaddress { 10.230.255.99/24 }
}'
unmade() { local rc=0; preflight >"$W/unmade" || rc=$?; cat "$W/unmade"; [ $rc = 0 ] && grep -q 'm1: cannot test the network to and from this node: neither perl nor python3' "$W/unmade"; }
stage_preflight() {
  must "preflight finds nothing on fresh hosts" preflight
  holds "and tried each pair of nodes" grep -Eq '^  m2 +ok +- +ok +ok' "$W/said"
  holds "as data: 6443, 2379, 2380, 10250 and protocol 112 are open between all three, the disks were tried" open_pairs
  holds "and it left no file and no listener behind" nothing_left

  on w2 "cat >/etc/keepalived/keepalived.conf && systemctl start keepalived" <<<"$stranger"
  within 10 on w2 'ip -o addr show to 10.230.255.99 | grep -q .'
  refuses 1 "another cluster with the same virtual router ID is found" 'virtual router ID 51: received a VRRP advert from 10\.230\.255\.52' 'virtualRouterID: 52 is unused' -- preflight
  on w2 'sed -i "s/router_id 51/router_id 52/" /etc/keepalived/keepalived.conf; systemctl reload keepalived'
  sleep 2
  holds "with another one it is no problem" preflight
  on w2 'systemctl stop keepalived; ip addr add 10.230.255.168/24 dev eth0'
  refuses 1 "a VIP that somebody has is found" 'VIP 10\.230\.255\.168 is already in use' -- preflight
  on w2 'ip addr del 10.230.255.168/24 dev eth0'
  holds "and is free again as soon as it is" preflight
  on w2 'rm /etc/keepalived/keepalived.conf'

  on m2 'iptables -I INPUT -p tcp --dport 2380 -s 10.230.255.11 -j DROP; iptables -I INPUT -p tcp --dport 10250 -j REJECT'
  on m3 'iptables -I INPUT -p 112 -s 10.230.255.11 -j DROP'
  refuses 1 "a dropped port, a rejected one and protocol 112 are found, each with the nodes that it is between" \
    'm2: TCP port 2380 cannot be reached from m1: no answer' 'm2: TCP port 10250 cannot be reached from m1, m3: rejected' \
    'm3: VRRP .IP protocol 112. from m1 does not reach this node' '^  m1 .*2380,10250' -- preflight
  refuses 1 "apply refuses to begin with that" 'protocol 112' 'nothing was changed' -- hactl apply --config "$W/hactl.yaml"
  holds "and wrote nothing" on m1 'test ! -e /etc/kubernetes/admin.conf && ! grep -qs hactl /etc/keepalived/keepalived.conf'
  on m2 'iptables -F INPUT'
  on m3 'iptables -F INPUT'

  on m1 'chmod a-x /usr/bin/perl'
  holds "a check that could not be made is named, and is no problem" unmade
  on m1 'chmod a+x /usr/bin/perl'
  refuses 7 "status: there is no cluster yet" 'there is no cluster yet' -- status
}

# ---- a healthy cluster
as_data() {
  status -o json >"$W/json" && op python3 - "$W/json" "$(holder)" <<'P'
import json, sys
d = json.load(open(sys.argv[1]))
assert d["healthy"] and d["exitStatus"] == 0 and d["vip"]["holders"] == [sys.argv[2]], d
assert d["etcd"]["survives"] == 1 and len(d["etcd"]["members"]) == 3
for n in d["nodes"]:
    assert n["ready"] and n["reached"] and n["certificates"], n
    if n["role"] == "control-plane":
        assert n["apiServer"]["ok"] and n["etcd"]["ok"] and n["keepalived"]["configuration"] == "as-rendered", n
assert any("run on the same machine; if it fails, so does the cluster" in r for r in d["risks"]), d["risks"]
assert any(f["code"] == "same-machine" and f["risk"] for f in d["findings"]), d["findings"]
P
}
has_nothing_to_say() {
  hactl apply --config "$W/hactl.yaml" >"$W/again" 2>&1
  cat "$W/again"
  grep -q "nothing to change" "$W/again" && ! grep -q "not applied\|cannot compare" "$W/again"
}
stage_healthy() {
  holds "with a leader, one holder and one failure to survive" grep -Eq '3 of 3 voting members answer, leader m[123]; survives 1 more failure' "$W/healthy"
  refuses 1 "and keepalived as hactl would write it" -- grep '(config differs)' "$W/healthy"
  holds "as data: the same, and that all nodes run on one machine" as_data

  on m2 'cp /etc/kubernetes/admin.conf . && head -c 3000 /dev/zero >/etc/kubernetes/admin.conf'
  refuses 7 "an admin.conf full of zeros hides nothing else" "m2: .*admin.conf' is not a kubeconfig" '3 of 3 voting' -- status
  on m2 cp admin.conf /etc/kubernetes
  for n in m1 m2 m3; do on $n install /dev/stdin /usr/local/bin/journalctl <<<$'#!/bin/sh\nsleep 70'; done
  holds "a journal that hangs does not stop apply" hactl apply --dry-run --config "$W/hactl.yaml"
  for n in m1 m2 m3; do on $n rm /usr/local/bin/journalctl; done
  holds "apply again changes nothing, and has nothing to say" has_nothing_to_say
}

# ---- status --watch
# shows REGEX: the picture has it, and is one picture
shows() { cat "$W/screen"; grep -Eq -- "$1" "$W/screen" && [ "$(grep -c '^NODE' "$W/screen")" = 1 ] && [ "$(grep -c '^endpoint ' "$W/screen")" = 1 ]; }
calm() { shows ': healthy$' && ! grep -q 'is not running' "$W/screen"; }
ended() { wait "$watcher"; [ $? = 130 ]; }
stage_watch() {
  other=$(another "$(holder)")
  exec_op setsid "$HACTL" status --watch --interval 1 --config "$W/hactl.yaml" >"$W/watched" 2>&1 </dev/null &
  watcher=$!
  within 20 grep -q healthy "$W/watched"
  on "$other" systemctl stop keepalived
  refuses 7 "keepalived that does not run is seen" "$other: keepalived is not running" -- status
  holds "--watch without a terminal prints what changed" within 20 grep -Eq "Z problem: $other: keepalived is not running" "$W/watched"
  on "$other" systemctl start keepalived
  holds "and what ended" within 30 grep -Eq "Z ended: $other: keepalived is not running" "$W/watched"
  kill "$watcher"
  wait "$watcher" 2>/dev/null

  # the same on a terminal: one picture, drawn over the one before
  exec_op python3 "$TOP/tests/lab/screen.py" 30 100 "$W/screen" -- "$HACTL" status --watch --interval 1 --config "$W/hactl.yaml" 2>"$W/screen-said" &
  watcher=$!
  holds "--watch on a terminal draws the table" within 20 shows '^lab at .*: healthy$'
  on "$other" systemctl stop keepalived
  holds "a problem appears in it" within 20 shows "^  $other: keepalived is not running"
  on "$other" systemctl start keepalived
  holds "and is gone without a trace when it ended" within 30 calm
  kill "$watcher"
  holds "Ctrl-C ends it" ended
  watcher=''
}

# ---- settings
stage_settings() {
  {
    cat "$LAB_RUN/kubeadm.yaml"
    printf -- '---\napiVersion: kubeadm.k8s.io/v1beta2\nkind: ClusterConfiguration\nnetworking: {podSubnet: 10.99.0.0/16}\n'
  } >"$W/kubeadm.yaml"
  sed "s#$LAB_RUN/kubeadm.yaml#$W/kubeadm.yaml#" "$W/hactl.yaml" >"$W/subnet.yaml"
  refuses 6 "another podSubnet is not applied, and apply says so" "not applied: the cluster's networking.podSubnet is .*10.99.0.0/16" \
    "some settings in hactl.yaml were not applied" -- hactl apply --config "$W/subnet.yaml"
  { cat "$W/hactl.yaml"; echo "kubernetesVersion: v${K8S%.*}.1"; } >"$W/version.yaml"
  refuses 6 "another version of Kubernetes neither" "not applied: the cluster's kubernetesVersion is 'v$K8S', not 'v${K8S%.*}.1'; " -- \
    hactl apply --config "$W/version.yaml"
}

# ---- a program that follows the virtual IP
follows() { lab ssh "$(holder)" cat /run/follow | grep -x MASTER; }
stage_notify() {
  sed 's#^vip: {#vip: {notify: /usr/local/sbin/follow, #' "$W/hactl.yaml" >"$W/notify.yaml"
  refuses 5 "a vip.notify that no node has is named" "/usr/local/sbin/follow" -- hactl apply --config "$W/notify.yaml"
  # shellcheck disable=SC2016 # the node's shell expands it
  for n in m1 m2 m3; do
    printf '#!/bin/sh\necho "$3" >/run/follow\n' | lab ssh "$n" 'cat >/usr/local/sbin/follow; chmod 755 /usr/local/sbin/follow'
  done
  holds "with the program on them it is taken" hactl apply --config "$W/notify.yaml"
  lab ssh "$(holder)" systemctl restart keepalived
  holds "and follows the address" within 20 follows
  holds "without it all is as before" hactl apply --config "$W/hactl.yaml"
}

# ---- what only needs starting or writing
stays_ready() {
  local i
  for i in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15; do
    kubectl get node w1 --no-headers | grep -w Ready || return 1
    sleep 1
  done
}
stage_repair() {
  drop_in=/etc/systemd/system/keepalived.service.d/hactl.conf
  lab ssh m2 "rm $drop_in; systemctl daemon-reload"
  holds "status sees that keepalived's drop-in is gone" says "$W/hactl.yaml" "m2: keepalived is not configured as in hactl.yaml"
  holds "apply writes it again" hactl apply --config "$W/hactl.yaml"
  holds "and systemd has read it" lab ssh m2 'systemctl show -p ExecStop keepalived | grep check_apiserver'
  lab ssh w1 systemctl stop kubelet
  holds "apply starts the kubelet of w1" hactl apply --config "$W/hactl.yaml"
  holds "it runs" lab ssh w1 systemctl -q is-active kubelet
  holds "and the node is Ready, as exit status 0 promises, and not only by what the API knew before" stays_ready
}

# ---- a certificate
renews() { { cat "$W/hactl.yaml"; echo "maintenance: {renewCertificates: $1}"; } >"$W/renews.yaml" && hactl apply --config "$W/renews.yaml"; }
stage_certificate() {
  must "maintenance leaves the certificates alone" renews false
  lab ssh m3 'cd /etc/kubernetes/pki && cp -p apiserver.crt /root/ && mkdir /root/ca && : >/root/ca/index && echo 02 >/root/ca/serial
    printf "[ca]\ndefault_ca=d\n[d]\nnew_certs_dir=/root/ca\ndatabase=/root/ca/index\nserial=/root/ca/serial\ndefault_md=sha256\npolicy=p\n[p]\ncommonName=supplied\n" >/root/ca/cnf
    openssl req -new -key apiserver.key -subj /CN=kube-apiserver -out /root/ca/csr
    openssl ca -batch -notext -config /root/ca/cnf -cert ca.crt -keyfile ca.key -in /root/ca/csr -out apiserver.crt -startdate 200101000000Z -enddate 210101000000Z 2>/dev/null'
  refuses 7 "an expired certificate of m3 is named" "m3: expired certificates: apiserver.crt" "the cluster is not healthy" -- hactl apply --config "$W/hactl.yaml"
  lab ssh m3 mv /root/apiserver.crt /etc/kubernetes/pki/
  holds "with the valid one all is well" within 120 hactl status --config "$W/hactl.yaml"
  holds "maintenance renews them again" renews true
}

# ---- machines that have the virtual IP by mistake
# shellcheck disable=SC2016 # the node's shell expands it
other_instance_fails() {
  lab ssh "$(holder)" 'printf "MESSAGE=(web) Entering FAULT STATE\nOBJECT_PID=%s\n" "$(pgrep -o keepalived)" | logger --journald
    journalctl --sync && journalctl -u keepalived | grep -F "(web)"' && hactl status --config "$W/hactl.yaml"
}
stage_holders() {
  holds "the fault of another VRRP instance is not held against the holder" other_instance_fails
  backup=m2
  [ "$(holder)" != m2 ] || backup=m3
  for n in m1 m2 m3; do lab ssh "$n" systemctl stop hactl-vip; done   # or the holder gives way within a second
  lab ssh $backup "ip addr add $VIP/24 dev eth0"
  holds "a backup that has the virtual IP by hand is named" says "$W/hactl.yaml" "$backup: has the VIP $VIP, but not from keepalived"
  lab ssh $backup "ip addr del $VIP/24 dev eth0"
  for n in m1 m2 m3; do lab ssh "$n" systemctl start hactl-vip; done
  must "without it one node holds the virtual IP" within 10 one_holder
  lab ssh w1 "ip addr add $VIP/24 dev eth0"
  refuses 7 "a worker with the virtual IP is named as one of two holders" "is on 2 nodes at once: $(holder), w1" -- status
  grep -v 'name: w1,' "$W/hactl.yaml" | sed 's/^workers:.*/workers: []/' >"$W/fewer.yaml"
  for n in m1 m2 m3; do lab ssh "$n" systemctl stop keepalived; done
  holds "a machine that hactl.yaml does not have, and that answers for the address, too" says "$W/fewer.yaml" "a machine that is not in"
  for n in m1 m2 m3; do lab ssh "$n" systemctl start keepalived; done
  lab ssh w1 "ip addr del $VIP/24 dev eth0"
  holds "the cluster is healthy again" within 60 hactl status --config "$W/hactl.yaml"
}

# ---- join keeps etcd's quorum
etcd_gone() { lacks :2379 on "$last" ss -Hltn; }
no_etcd() { both status >"$W/etcd"; [ $? = 7 ] && cat "$W/etcd" && grep -q '2 of 3 voting members answer' "$W/etcd" && grep -q 'members answer; another failure stops the cluster' "$W/etcd"; }
stage_quorum() {
  last=$(masters | grep -vx "$(holder)" | tail -1)
  on "$last" 'mv /etc/kubernetes/manifests/etcd.yaml /root/'
  within 90 etcd_gone
  holds "a member of etcd that stands still is seen, and that none more may fail" within 30 no_etcd

  # w2 as a fourth control-plane node, while etcd has only two of three
  sed -e '/name: w2/d' -e '/name: m3/p;/name: m3/s/.*/  - {name: w2, address: 10.230.255.52}/' "$W/all.yaml" >"$W/four.yaml"
  refuses 9 "a fourth member is not added while that would cost the quorum" 'etcd would lose its quorum until the new member has started' -- hactl join --control-plane w2 --config "$W/four.yaml"
  holds "and was not begun" on w2 'test ! -e /etc/kubernetes/admin.conf'
  etcd_back "$last"
  holds "healthy again" within 300 healthy
}

# ---- etcd without its data; the cluster stays broken
rewritten() { lab ssh m1 "pgrep -f '^etcd .*--initial-cluster-state=existing'" && hactl status --config "$W/hactl.yaml"; }
founds_nothing() {
  sleep 20
  says "$W/hactl.yaml" "2 of 3 voting members answer" && ! grep "are in different etcd clusters" "$W/status"
}
waits_without_advice() { grep 'progress: m2: ' "$(sed -n 's/^log: //p' "$W/said")" >"$W/progress" && ! grep "run .hactl" "$W/progress"; }
stage_etcd() {
  # What an upgrade does to the first node's: from then on it needs its data.
  lab ssh m1 'kubectl --kubeconfig /etc/kubernetes/admin.conf -n kube-system get configmap kubeadm-config -o jsonpath="{.data.ClusterConfiguration}" >/root/cluster.yaml
    cp /etc/kubernetes/manifests/etcd.yaml /root/etcd.yaml; kubeadm init phase etcd local --config /root/cluster.yaml'
  holds "a manifest that kubeadm writes anew has etcd keep to its data" within 180 rewritten
  lab ssh m1 'mv /var/lib/etcd/member /var/lib/etcd/away; pkill -x etcd'
  holds "so that without them it does not start" within 60 says "$W/hactl.yaml" "m1: etcd: "
  holds "nor after a while" founds_nothing
  lab ssh m1 'rm -rf /var/lib/etcd/member; mv /var/lib/etcd/away /var/lib/etcd/member; pkill -KILL -x kube-apiserver; systemctl restart kubelet'
  holds "with them it does" within 300 hactl status --config "$W/hactl.yaml"
  lab ssh m2 mv /etc/kubernetes/manifests/etcd.yaml /root/
  refuses 7 "without the etcd of m2 apply ends with 7" "m2: etcd is not running" "the cluster is not healthy" -- hactl apply --config "$W/hactl.yaml"
  holds "    and gives no advice while it still waits" waits_without_advice
  # shellcheck disable=SC2016 # the node's shell expands it
  lab ssh m2 'rm -rf /var/lib/etcd/member
    sed "/--initial-cluster-state/d; s#--initial-cluster=.*#--initial-cluster=m2=https://$(hostname -I | cut -d" " -f1):2380#" /root/etcd.yaml >/etc/kubernetes/manifests/etcd.yaml'
  holds "an emptied etcd that is a cluster of its own is named" within 180 says "$W/hactl.yaml" "m1 and m2 are in different etcd clusters"
}

# ---- nodes that are gone
stage_gone() {
  first=$(holder)
  lab kill "$first"
  begun=$(date +%s%N)
  status >"$W/dead" 2>&1
  took=$((($(date +%s%N) - begun) / 1000000))
  holds "a node without power is named" grep -q "$first: unreachable" "$W/dead"
  holds "in less than 10 s ($took ms)" no_more "$took" 10000
  for n in $(everyone); do lab kill "$n"; done
  refuses 4 "nobody answers: status says so" 'cannot reach any node' -- status
}

fresh 3 2
# w2 is a stranger on the same network, except in the stage 'quorum'
cp "$W/hactl.yaml" "$W/all.yaml"
sed -i '/name: w2/d' "$W/hactl.yaml"
if [ "${stages[0]}" = preflight ]; then
  stage_preflight
  unset 'stages[0]'
  [ ${#stages[@]} != 0 ] || exit 0
fi
for n in m1 m2 m3; do lab ssh "$n" mkdir -p /var/lib/etcd/lost+found; done   # as on a disk of its own
must "apply makes a cluster, and it is healthy" hactl apply --config "$W/hactl.yaml"
hactl kubeconfig --out "$W/admin.conf" --config "$W/hactl.yaml" >/dev/null 2>&1
must "status: healthy" within 120 healthy
run_stages

# shellcheck shell=bash
# Sourced by every scenario. A scenario brings hosts up with `fresh`, states what must hold, one sentence
# per `holds`, and at its end the laboratory is down and the last line says 'N passed, N failed'.
# HACTL is the program under test. It runs as the operator, with a home of its own and without a terminal.
set -uo pipefail

TOP=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
LAB=$TOP/tests/lab/lab
# A scenario that sets 'upgrades' first gets two releases: it begins with K8S, and nodes have the images of LAB_NEXT.
if [ -n "${upgrades:-}" ] && [ -z "${LAB_NEXT:-}" ]; then
  case ${LAB_K8S:-}${LAB_KUBERNETES:+given}:$("$LAB" version) in
    *:1.20.2) export LAB_NEXT=1.20.9;;
    :* | 1.33.4:*) export LAB_K8S=1.33.4 LAB_NEXT=1.34.3;;
    *) echo "${0##*/}: set LAB_NEXT to a release to upgrade to" >&2; exit 2;;
  esac
fi
K8S=$("$LAB" version)
cache=${LAB_CACHE:-/var/cache/hactl-lab}${LAB_SUITE:+/$LAB_SUITE}
HACTL=$(realpath -m "${HACTL:-$TOP/build/hactl}")
VIP=10.230.255.168
export OPENSSL_CONF=$TOP/tests/openssl.cnf   # probes cost twice as much where slow curves are preferred
LAB_RUN=${LAB_RUN:-/run/hactl-lab${LAB_ID:-}}
W=$(mktemp -d)
C=(--config "$W/hactl.yaml")
passed=0 failed=0 kept=0 ours='' prober='' gone='' total='' back='' silent='' alone='' lost='' unwritten='' watcher='' several='' cpu_times=''
exec 3>&1     # the last line goes here also when a command with redirected output was interrupted
trap finish EXIT
trap 'failed=$((failed + 1)); exit 130' INT TERM HUP

finish() {   # finish [STATUS]: of the scenario, if another trap ran first
  local status=${1:-$?}
  [ "$status" = 0 ] || [ "$failed" != 0 ] || fail "the scenario runs to its end (exit $status)" >&3
  watch_end
  watch_holders_end
  away
  rm -rf "$W"
  echo "$passed passed, $failed failed" >&3
  # with a number: a bare exit in a trap has the status from before the trap
  if [ "$failed" = 0 ] && [ "$passed" != 0 ]; then exit 0; fi
  exit 1
}

keep() {
  local n
  mkdir -p "$1" && kept=$failed
  cp -a "$W/home/.local/state/hactl" "$W"/probes* "$W/holders" "$W"/{,home/}killed*.log "$1"
  for n in ${ours:+$(everyone)}; do
    lab ssh "$n" 'journalctl --merge -o short-precise; tail -n +1 /var/log/pods/*/*/*' >"$1/$n.log"
  done
}

pass() { passed=$((passed + 1)); echo "ok    $*"; }
fail() { failed=$((failed + 1)); echo "FAIL  $*"; }
# The end first: it says what is wrong, and who keeps only a part of a log keeps its beginning.
shown() {
  tail -40 >"$W/shown"
  tail -8 "$W/shown" | sed 's/^/      | /'
  [ "$(wc -l <"$W/shown")" -le 8 ] || { echo '      (before that)'; head -n -8 "$W/shown" | sed 's/^/      | /'; }
}
show() { sed 's/^/      | /' "$W/said"; }

# holds SENTENCE CMD...: CMD exits 0. What it said is in $W/said when it has ended.
holds() {
  local sentence=$1 status=0 begun=$SECONDS
  shift
  "$@" >"$W/says" 2>&1 || status=$?
  mv "$W/says" "$W/said"
  [ $((SECONDS - begun)) -lt 2 ] || sentence+=" [$((SECONDS - begun)) s]"
  if [ $status = 0 ]; then pass "$sentence"; else fail "$sentence (exit $status)"; shown <"$W/said"; fi
  return $status
}

# must SENTENCE CMD...: as holds; without it the rest has no meaning.
must() { holds "$@" || exit; }

# refuses STATUS SENTENCE REGEX... -- CMD...: CMD exits with STATUS and what it says matches every REGEX.
refuses() {
  local want=$1 sentence=$2 patterns=() status=0 p
  shift 2
  while [ "$1" != -- ]; do patterns+=("$1"); shift; done
  shift
  "$@" >"$W/said" 2>&1 || status=$?
  for p in "${patterns[@]}"; do grep -Eiq -- "$p" "$W/said" || status="$status, does not say '$p'"; done
  if [ "$status" = "$want" ]; then pass "$sentence"; else fail "$sentence (exit $status, wanted $want)"; shown <"$W/said"; fi
}

# within SECONDS CMD...: CMD comes to exit 0 in that time.
within() {
  local until=$((SECONDS + $1))
  shift
  until "$@" >"$W/last" 2>&1; do
    [ $SECONDS -lt $until ] || { cat "$W/last"; return 1; }
    sleep 0.3
  done
}

# lacks REGEX CMD...: CMD exits 0 and prints something, but no line that matches. A negated search would also pass
# if CMD failed.
lacks() {
  local answer
  answer=$("${@:2}") || { printf '%s\n' "$answer" "exit $? from: ${*:2}"; return 1; }
  [ -n "$answer" ] || { echo "no output from: ${*:2}"; return 1; }
  grep -E -- "$1" <<<"$answer"
  [ $? = 1 ]
}

# prints_nothing CMD...: and exits 0.
prints_nothing() {
  local answer
  answer=$("$@") || answer+=" (exit $? from: $*)"
  [ -z "$answer" ] || { echo "$answer"; return 1; }
}

# finds_nothing CMD...: CMD exits with 1, as grep, pgrep and test do for "no". A missing file or a dead node gives more.
finds_nothing() { "$@"; [ $? = 1 ]; }

# same_as FILE CMD...: CMD exits 0 and prints what FILE has, and that is not nothing.
same_as() {
  [ -s "$1" ] || { echo "$1 is empty"; return 1; }
  { "${@:2}" || echo "exit $? from: ${*:2}"; } | diff "$1" -
}

# no_more MS LIMIT: both are numbers and MS is not over LIMIT.
no_more() { [[ $1 =~ ^[0-9]+$ ]] && [ "$1" -le "$2" ]; }

# figure NAME MS: prints a time, and adds it to the file FIGURES, for tests/bench/limits.
figure() { echo "      $1: $2 ms"; echo "$1 $2" >>"${FIGURES:-/dev/null}"; }

# choose_stages ALL [STAGE...]: sets stages to those that are named, or to all, in the order of ALL.
choose_stages() {
  local name
  for name in "${@:2}"; do
    [[ " $1 " = *" $name "* ]] || { fail "'$name' is one of the stages: $1"; exit 2; }
  done
  stages=()
  for name in $1; do [[ $# != 1 && " ${*:2} " != *" $name "* ]] || stages+=("$name"); done
}
run_stages() { local stage; for stage in "${stages[@]}"; do echo "      -- $stage"; "stage_$stage"; done; }

# ---- hosts ----

lab() { "$LAB" "$@" 3>&-; }
op() { HOME=$W/home "$LAB" op "$@" 3>&-; }
exec_op() { HOME=$W/home exec "$LAB" op "$@" 3>&-; }   # in the background: the process is CMD itself
hactl() { op setsid -w "$HACTL" "$@" </dev/null; }
# ssh looks for its files in the home directory that /etc/passwd has, whatever HOME is.
hactl_at_home() {
  install -d -m 700 ~root/.ssh
  op setsid -w unshare -m sh -c "mount --bind '$W/home/.ssh' ~root/.ssh && exec \"\$@\"" - "$HACTL" "$@" </dev/null
}
# killed_when TEST ARGUMENT...: hactl is killed as soon as the shell's TEST holds, or LATER seconds after that. Fails if it has
# ended before. Its output is in $W/killed, its log in $W/killed.log, and the output of TEST in $W/last.
killed_when() {
  local runner until=$((SECONDS + 900)) met=yes
  [ ! -s "$W/killed.log" ] || cat "$W/killed.log" >>"$W/home/killed-earlier.log"
  : >"$W/killed" && : >"$W/killed.log"
  exec_op "$HACTL" "${@:2}" --log-file "$W/killed.log" </dev/null >"$W/killed" 2>&1 &
  runner=$!
  until eval "$1" >"$W/last" 2>&1; do
    kill -0 $runner 2>/dev/null && [ $SECONDS -lt $until ] || { met='' && break; }
    sleep 0.05
  done
  sleep "${LATER:-0}"
  { kill -KILL $runner; wait $runner; } 2>/dev/null
  [[ $? = 137 && $met ]] || ! cat "$W/killed"
}
kubectl() { op kubectl --kubeconfig "$W/admin.conf" "$@"; }
masters() { lab status | awk '$1 ~ /^m/ && $3 == "running" {print $1}'; }
everyone() { lab status | awk '$3 == "running" {print $1}'; }
some_run() { [ -n "$(everyone)" ] || { echo "no node runs at $(now)"; return 1; }; }   # a loop over none would pass
address() { lab status | awk -v n="$1" '$1 == n {print $2}'; }
booted() { lab ssh "$1" cut -d "' '" -f 22 /proc/1/stat; }
has_booted() { local now; now=$(booted "$1") && [ "$now" != "$2" ]; }   # has_booted NODE BOOTED: again

# fresh [OPTION...] [MASTERS [WORKERS]]: new hosts, and the configuration for them in $W/hactl.yaml.
fresh() {
  away
  LAB_WAIT=1 lab up "$@" || { fail "the laboratory comes up"; exit 1; }
  ours=1
  install -d -m 700 "$W/home"
  lab config >"$W/hactl.yaml"
  [ -x "$HACTL" ] || { fail "$HACTL is built"; exit 1; }
}
away() {
  [ -z "${KEEP:-}" ] || [ "$failed" = "$kept" ] || keep "$KEEP/${0##*/}.$$.$failed" 2>/dev/null
  [ -z "$ours" ] || lab down
  ours=''
}

# For bare hosts.
install_on() { lab ssh "$1" "apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends ${*:2}"; }
with_firewalld() { install_on "$1" firewalld iptables procps && within 30 lab ssh "$1" 'systemctl start firewalld && firewall-cmd --state'; }
with_ufw() { install_on "$1" ufw && lab ssh "$1" 'sed -i s/^IPV6=yes/IPV6=no/ /etc/default/ufw; ufw logging off; ufw allow 22/tcp && ufw --force enable'; }

# The commits whose clusters and snapshots must keep working. scenario-released.sh has a stage for each.
declare -A RELEASES=([first]=a9894d8d [0.1.0]=51592e53 [0.2.0]=79505d09 [0.3.0]=753534c4 [0.4.0]=e5e27d97)
EARLIER=${RELEASES[first]} LAST=${RELEASES[0.4.0]}
build_earlier() {
  local dir=$cache/hactl-$EARLIER
  [ ! -x "$dir/build/hactl" ] || return 0
  mkdir -p "$dir" && git -C "$TOP" archive "$EARLIER" | tar -xC "$dir" && make -sC "$dir" -j"$(nproc)" CFLAGS=-O0 build/hactl
}
earlier() { HACTL=$cache/hactl-$EARLIER/build/hactl hactl "$@"; }
build_last() { EARLIER=$LAST build_earlier; }
last_release() { build_last && EARLIER=$LAST earlier "$@"; }

# power_command: lets `hactl drill` cut a node's power. The command enters the namespaces of this shell, because
# hactl runs in the operator's.
power_command() {
  cat >"$W/power.sh" <<C
#!/bin/sh
case \$1 in off) what=kill ;; on) what=boot ;; esac
exec nsenter -t $$ -m -n -- env ${LAB_ID:+LAB_ID='$LAB_ID'} ${LAB_CACHE:+LAB_CACHE='$LAB_CACHE'} '$LAB' "\$what" "\$2"
C
  chmod 755 "$W/power.sh"
  echo "drill: {powerCommand: $W/power.sh}" >>"$W/hactl.yaml"
}

holders() { local n; for n in $(masters); do lab ssh "$n" ip -o addr show </dev/null | grep " $VIP/" >/dev/null && echo "$n"; done; }
one_holder() { [ "$(holders | wc -w)" = 1 ]; }
no_holder() { local n; some_run && for n in $(masters); do lacks " $VIP/" lab ssh "$n" ip -o addr show || return; done; }
holder() { holders | head -1; }
answers() { op curl -skf -m 2 -o /dev/null "https://$1:6443/healthz"; }

# give_etcdctl NODE...: bare hosts have none.
give_etcdctl() { local n; for n; do lab ssh "$n" install /dev/stdin /usr/local/bin/etcdctl <"$(lab image)/usr/bin/etcdctl" || return; done; }
# saved_before WORK OPTION...: prints the name of the nodes' newest snapshot from before such work, if they have one.
saved_before() { hactl etcd snapshots -o json "${@:2}" | jq -r --arg dir "-$1/" '[.snapshots[] | select(.file | contains($dir))][-1].name // empty'; }
# with_etcd CMD...: the operator has etcd's programs, as 'hactl etcd verify' needs them.
with_etcd() { mkdir -p "$W/etcd" && ln -sf "$(lab etcd)"/etcd* "$W/etcd" && PATH=$W/etcd:$PATH "$@"; }
etcdctl() {
  lab ssh "$1" "ETCDCTL_API=3 etcdctl --endpoints=https://127.0.0.1:2379 --cacert=/etc/kubernetes/pki/etcd/ca.crt \
    --cert=/etc/kubernetes/pki/etcd/server.crt --key=/etc/kubernetes/pki/etcd/server.key ${*:2}"
}
member() { etcdctl "$1" endpoint status -w json | python3 -c 'import json,sys; s = json.load(sys.stdin)[0]["Status"]; print("%x %x" % (s["header"]["member_id"], s["leader"]))'; }
lead() {   # lead NODE: it becomes etcd's leader
  local n id leader
  read -r id leader < <(member "$1")
  [ "$id" != "$leader" ] || return 0
  for n in $(masters); do [ "$(member "$n" | cut -d' ' -f1)" != "$leader" ] || etcdctl "$n" move-leader "$id"; done
}
# etcd_back NODE: its manifest returns from /root. The kubelet would wait minutes for its API server, which waits for etcd.
etcd_back() { lab ssh "$1" 'mv /root/etcd.yaml /etc/kubernetes/manifests; pkill -KILL -x kube-apiserver; systemctl restart kubelet'; }
another() { local n; for n in m1 m2 m3; do [ "$n" = "$1" ] || { echo "$n"; return; }; done; }

# Content, owner, mode and time of all that hactl and kubeadm write on the nodes. Two failures never look the same.
fingerprint() {
  local n
  some_run || return
  for n in $(everyone); do
    echo "# $n"
    lab ssh "$n" 'find /etc/kubernetes /etc/keepalived /var/lib/kubelet/config.yaml /etc/default/kubelet ! -path "*/pki/.*" -printf "%p %m %U %s %T@\n" 2>/dev/null | sort
      find /etc/kubernetes /etc/keepalived -type f 2>/dev/null | sort | xargs -r sha256sum' || echo "# no answer at $(now)"
  done
}

nodes_ready() {
  kubectl get nodes --no-headers >"$W/nodes" && cat "$W/nodes" && [ "$(awk '$2 == "Ready"' "$W/nodes" | wc -l)" = "$1" ]
}

controller_leader() { kubectl -n kube-system get lease kube-controller-manager -o 'jsonpath={.spec.holderIdentity}' | cut -d _ -f 1; }
dns_pods() { kubectl -n kube-system get pods -l 'k8s-app=kube-dns,!hactl-coredns' -o name "$@"; }
move_dns_to() {
  [ -z "$(dns_pods --field-selector "spec.nodeName=$1")" ] || return 0
  kubectl cordon -l "kubernetes.io/hostname!=$1"
  kubectl -n kube-system delete "$(dns_pods | sed -n 1p)"
  kubectl -n kube-system rollout status deployment coredns --timeout 60s
  kubectl uncordon -l "kubernetes.io/hostname!=$1"
  dns_pods --field-selector "spec.nodeName=$1" | grep .
}

# ---- the API server, watched ----

# admin: the operator gets admin.conf. `watch` then reads and writes an object instead of asking /healthz.
admin() {
  local field
  lab ssh m1 cat /etc/kubernetes/admin.conf | sed "s|server: https://198.18.*|server: https://$VIP:6443|" >"$W/admin.conf"
  for field in client-certificate client-key; do sed -n "s/^ *$field-data: //p" "$W/admin.conf" | base64 -d; done >"$W/client.pem"
  for field in {0..19}; do printf -- '---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: probe-%d}\n' "$field"; done | kubectl create -f -
}
watch() {
  [ ! -e "$W/client.pem" ] || local -x PROBE_CLIENT=$W/client.pem
  cpu_times=$(head -n 1 /proc/stat)
  # shellcheck disable=SC2046 # one word per address
  exec_op python3 "$TOP/tests/lab/probe.py" watch "$W/probes" "$VIP${VIP_PORT:+/$VIP_PORT}" $(for n in $(masters); do echo "$(address "$n")${NODE_PORT:+/$NODE_PORT}"; done) &
  prober=$!
  within 10 test -s "$W/probes"
}
watch_end() { [ -z "$prober" ] || { kill "$prober"; wait "$prober"; } 2>/dev/null; prober=''; }
now() { date +%s.%N; }

# ---- who holds the VIP, watched

watch_holders() {
  # shellcheck disable=SC2046 # one word per node
  setpriv --pdeathsig TERM "$TOP/tests/lab/holders.py" watch "$W/holders" $VIP $(for n in $(masters); do echo "hl${LAB_ID:-}-$n"; done) 3>&- &
  watcher=$!
  within 10 test -s "$W/holders"
}
watch_holders_end() { [ -z "$watcher" ] || { kill "$watcher"; wait "$watcher"; } 2>/dev/null; watcher=''; }

# holders_since FROM: sets several as holders.py says it.
holders_since() { several=$("$TOP/tests/lab/holders.py" report "$W/holders" "$1"); }

# moves_since FROM: how often a node has got or lost the VIP.
moves_since() { awk -v from="$1" '$1 >= from && has[$2] != $3 { n++ } { has[$2] = $3 } END { print n + 0 }' "$W/holders"; }

# takeovers FROM: how often a node has got the VIP.
takeovers() { awk -v from="$1" '$1 >= from && $3 && !has[$2] { n++ } { has[$2] = $3 } END { print n + 0 }' "$W/holders"; }

# moved_once FROM: one node has taken the VIP for a second or longer. After a late advert, a node has it only until the next
# one; that may happen twice.
moved_once() {
  awk -v from="$1" '$1 >= from && $3 && !has[$2] { all++; since[$2] = $1 }
    !$3 && since[$2] { brief += $1 - since[$2] < 1; since[$2] = 0 }
    { has[$2] = $3 }
    END { print all + 0 " takeovers, " brief + 0 " of them brief"; exit all - brief != 1 || brief > 2 }' "$W/holders"
}

# stolen: percent of the processors' time that other virtual machines took since `watch`. With more than a few, times say little.
stolen() {
  { echo "$cpu_times"; head -n 1 /proc/stat; } |
    awk '{ for (i = 2; i <= 9; i++) { d[i] = $i - last[i]; last[i] = $i } } END { for (i in d) all += d[i]; printf "%d", all ? 100 * d[9] / all : 0 }'
}

# gone_since FROM: sets gone, total and back as probe.py says them.
gone_since() {
  sleep 2.5   # the last probes that count have ended
  read -r gone total back silent alone lost unwritten < <("$TOP/tests/lab/probe.py" report "$W/probes" "$1")
  : "${gone:=?}" "${total:=?}" "${back:=?}" "${silent:=?}" "${alone:=?}" "${lost:=?}" "${unwritten:=?}"   # no report: no_more refuses it
  echo "      gone $gone ms at the longest, $total ms in all, $alone ms while another node answered; back after $back ms; no API server answered for $silent ms; $lost reads and $unwritten writes failed; $(stolen) % of the processors' time was stolen"
}

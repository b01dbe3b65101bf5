#!/bin/bash
# A cluster with 'maintenance' and the CIS profile, while hactl does not run. The stage 'years' takes three times YEAR (15) minutes.
#   scenario-alone.sh [snapshots|second_try|full|slow|years|lost...]
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
YEAR=${YEAR:-15}

# shellcheck disable=SC2120 # eval passes it
log_in() { lab ssh "${1:-m1}" cat /etc/kubernetes/admin.conf >"$W/admin.conf"; }
write() { log_in && kubectl create configmap "w$RANDOM$RANDOM" --request-timeout 10s; }
is_healthy() { hactl status -o json "${C[@]}" | jq -e '.healthy and ([.findings[].code | select(test("^maintenance|^unit|renewed")) | debug] == [])'; }
did() { local n; for n in $(masters); do lab ssh "$n" journalctl -qo cat -t hactl-maintenance; done | grep -c "^did: $1"; }
leader() { hactl etcd status "${C[@]}" | awk '$2 == "leader" { print $1 }'; }
newest() { hactl etcd snapshots -o json "${C[@]}" | jq -er --arg n "$1" "[.snapshots[] | select(.node == \$n and .copied and (.time | fromdate) > ${2:-0})][-1] | .${3:-name}"; }

stage_snapshots() {
  local name since
  must "a namespace with a Secret is created" eval 'log_in && kubectl create namespace shop && kubectl -n shop create secret generic key --from-literal a=b'
  since=$(date +%s)
  must "m2 saves and copies a snapshot by itself" within 300 newest m2 "$since"
  name=$(newest m2 "$since")
  must "the namespace is deleted" kubectl delete namespace shop
  holds "etcd verify takes $name" with_etcd hactl etcd verify "$name" "${C[@]}"
  must "etcd restore takes it" hactl etcd restore "$name" --yes-destroy lab "${C[@]}"
  must "apply joins the other nodes again" hactl apply "${C[@]}"
  holds "the Secret is back" eval 'log_in && kubectl -n shop get secret key'
  holds "m2 still has that snapshot" eval "hactl etcd snapshots --config $W/hactl.yaml | grep $name"
  holds "all tasks work" within 200 is_healthy
}

run_timers() { local n; for n in $(masters); do lab ssh "$n" systemctl start hactl-maintenance || return; done; }
# save_on NODE: its snapshots become 13 hours older, so one is due.
save_on() {
  # shellcheck disable=SC2016 # the node expands it
  lab ssh "$1" 'flock /run/hactl-maintenance.lock sh -ec "for f in /var/lib/hactl/snapshots/0*/about; do read -r t rest <\$f; echo \$((t - 46800)) \$rest >\$f; done"
    systemctl start hactl-maintenance'
}
last_of() { hactl etcd snapshots -o json "${C[@]}" | jq -er --arg n "$1" "[.snapshots[] | select(.node == \$n)][-1].${2:-name}"; }
stage_second_try() {
  local wrong right
  cp "$W/hactl.yaml" "$W/usual.yaml" && sed -i 's/every: 2m, keep: 4/every: 12h, keep: 1/' "$W/hactl.yaml"
  must "the nodes keep one snapshot" hactl apply "${C[@]}"
  must "m1 saves one" save_on m1
  must "a Secret is written" eval 'log_in && kubectl create secret generic second --from-literal a=b'
  must "m2 saves one" save_on m2
  wrong=$(last_of m1) right=$(last_of m2 file)
  must "etcd restore takes that of m1" hactl etcd restore "$wrong" --yes-destroy lab "${C[@]}"
  holds "the timers run before apply" run_timers
  must "apply joins the other nodes again" hactl apply "${C[@]}"
  refuses 1 "the Secret is missing" 'not found' -- eval 'log_in && kubectl get secret second'
  holds "the timers run twice, and save nothing on m2" eval "run_timers && run_timers && [ \"\$(last_of m2 file)\" = '$right' ]"
  must "m2's next snapshot is due, and saved" eval "save_on m2 && [ \"\$(last_of m2 file)\" != '$right' ]"
  right=$(hactl etcd snapshots -o json "${C[@]}" | jq -er --arg file "$right" '.snapshots[] | select(.file == $file).name')
  must "etcd restore takes m2's earlier one" hactl etcd restore "$right" --yes-destroy lab "${C[@]}"
  mv "$W/usual.yaml" "$W/hactl.yaml"
  must "apply joins the other nodes again" hactl apply "${C[@]}"
  holds "the Secret is back" eval 'log_in && kubectl get secret second'
}

fill() {
  log_in
  for _ in {1..300}; do
    head -c 700000 /dev/urandom | base64 -w 0 >"$W/data"
    kubectl create configmap big --from-file "$W/data" --dry-run=client -o json | kubectl apply --server-side -f - >"$W/filled" 2>&1 || break
  done
  grep 'space exceeded' "$W/filled"
}
stage_full() {
  local begun
  # The timers step back for the lock, or they would defragment in time.
  exec_op "$HACTL" lock "${C[@]}" -- sh -c "until [ -e $W/full ]; do sleep 1; done" &
  must "one object is rewritten until etcd is full" fill
  touch "$W/full" && wait $! && begun=$SECONDS
  holds "writes work again" within 600 write
  figure writes-after-full-etcd $(((SECONDS - begun) * 1000))
  holds "the cluster is healthy" within 300 is_healthy
}

slow_down() {
  local pid
  for pid in $(ip netns pids "hl${LAB_ID:-}-$1"); do
    [ "$(cat "/proc/$pid/comm" 2>/dev/null)" != etcd ] || setsid -f strace -qf -o /dev/null -p "$pid" -e trace=fdatasync -e inject=fdatasync:delay_enter=$(($2 * 1000)) 3>&-
  done
}
speed_up() { pkill -f '^strace -qf -o /dev/null -p'; sleep 2; }
has_left() { [[ $(leader) = m? && $(leader) != "$1" ]]; }
stage_slow() {
  local n first begun
  first=$(leader)
  for n in $(masters); do slow_down "$n" 80; done
  sleep 180
  holds "with three slow disks, $first stays the leader" test "$(leader) $(did handed)" = "$first 0"
  speed_up
  slow_down "$first" 300 && begun=$SECONDS
  holds "with only its own disk slow, it hands over" within 300 has_left "$first"
  figure leaves-slow-leader $(((SECONDS - begun) * 1000))
  holds "and the timer has done that" test "$(did handed)" = 1
  speed_up
}

service_at() { kubectl -n "$1" get service "$2" -o 'jsonpath={.spec.clusterIP}'; }
# year: a client on w1 asks DNS and the API meanwhile.
year() {
  timeout $((YEAR * 60)) ip netns exec "hl${LAB_ID:-}-w1" "$TOP/tests/lab/inside.py" "${services[@]}" | tee "$W/year"
  [ "$(grep -c ': 0 of ' "$W/year")" = 2 ]
}
has_logs() { log_in && kubectl -n kube-system logs --tail 1 -l k8s-app=kube-proxy >/dev/null; }
has_controllers() { kubectl -n kube-public delete serviceaccount default && within 60 kubectl -n kube-public get serviceaccount default; }
kubelets_end() {
  local n
  for n in $(everyone); do
    lab ssh "$n" "cd /var/lib/kubelet/pki && ! openssl x509 -in kubelet-client-current.pem -checkend $((YEAR * 60)) &&
      [ \"\$(openssl x509 -in kubelet.crt -noout -enddate)\" = \"\$(openssl x509 -in /etc/kubernetes/pki/ca.crt -noout -enddate)\" ]" || return
  done
}
stage_years() {
  local services
  log_in && services=("$(service_at kube-system kube-dns)" "$(service_at default kubernetes)")
  holds "no request fails in the first year" year
  lab kill m3 && sleep 75
  holds "nor in the second, while m3 is off" year
  lab boot m3
  holds "m3 returns by itself" within 300 eval 'log_in m3 && nodes_ready 4'
  holds "no request fails in the third year" year
  holds "the API has logs of all nodes" has_logs
  holds "the controllers work" has_controllers
  holds "the kubelets' client certificates have that life, and their serving certificates that of the CA" kubelets_end
  holds "m3 has renewed its kubelet's certificate, and no other node had to" test "$(did 'renewed the kubelet')" = 1
  holds "the cluster is healthy" is_healthy
}

stage_lost() {
  local file n
  must "an object is written" eval 'log_in && kubectl create secret generic last --from-literal a=b'
  n=$(date +%s)
  must "m2 copies a snapshot" within 300 newest m2 "$n"
  file=/copies/$(basename "$(newest m2 "$n" file)")
  lab ssh m2 cat "$file" >"$W/copy.db" && lab ssh m2 cat "$file.pki.tar" >"$W/copy.db.pki.tar"
  for n in $(everyone); do lab replace "$n"; done
  : >"$LAB_RUN/known_hosts"
  must "all machines are new, and m1 gets the keys" lab ssh m1 tar -C / --exclude SHA256SUMS -xf - <"$W/copy.db.pki.tar"
  must "apply creates a cluster" hactl apply --accept-new-host-keys "${C[@]}"
  must "etcd restore takes the copy" hactl etcd restore "$W/copy.db" --yes-destroy lab "${C[@]}"
  must "apply joins the other nodes again" hactl apply "${C[@]}"
  holds "the Secret is back" eval 'log_in && kubectl get secret last'
}

choose_stages 'snapshots second_try full slow years lost' "$@"
fresh 3 1
cat >>"$W/hactl.yaml" <<'C'
security: {profile: cis-1.12}
maintenance:
  renewCertificates: true
  etcd: true
  snapshots: {every: 2m, keep: 4, copyCommand: 'mkdir -p /copies && cp "$1" "$2" /copies'}
C
cat >>"$LAB_RUN/kubeadm.yaml" <<C
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
certificateValidityPeriod: ${YEAR}m
controllerManager: {extraArgs: [{name: cluster-signing-duration, value: ${YEAR}m}]}
etcd: {local: {dataDir: /var/lib/etcd, extraArgs: [{name: quota-backend-bytes, value: "67108864"}]}}
C
must "apply makes a cluster" hactl apply "${C[@]}"
holds "diff is empty" hactl diff "${C[@]}"
run_stages

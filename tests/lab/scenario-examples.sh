#!/bin/bash
# The files of docs/examples, used as their comments explain: a CI job creates a cluster, a systemd timer saves it, and
# Prometheus's alert rules judge its metrics.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

EXAMPLES=$TOP/docs/examples

# ---- the CI job

fresh 3
install -d -m 700 "$W/home/.ssh"
install -m 600 "$LAB_RUN/id_ed25519" "$LAB_RUN/known_hosts" "$W/home/.ssh/"
# ssh looks for its files in the home directory that /etc/passwd has, whatever HOME is.
mkdir -p ~root/.ssh
# job HOST...: the example from docs/, with hactl in the PATH. These hosts have a pod network already, and their kube-proxy
# needs the lab's kubeadm file.
job() {
  op setsid -w unshare -m env VIP="$VIP" PATH="$(dirname "$HACTL"):$PATH" \
    sh -c "mount --bind '$W/home/.ssh' ~root/.ssh && cd '$W' && exec '$EXAMPLES/ci-cluster.sh' \"\$@\"" - \
    --network-plugin none --kubeadm-config "$LAB_RUN/kubeadm.yaml" "$@" </dev/null
}
must "a CI job makes the cluster" job root@m1 root@m2 root@m3
readable() {
  python3 - "$W/events.json" <<'P'
import json, sys
events = [json.loads(line) for line in open(sys.argv[1])]
assert len(events) > 4, f"{len(events)} events"
assert all(isinstance(e, dict) for e in events), "not an object"
named = set.intersection(*(set(e) for e in events))
assert named, "no key that every event has"
assert any(node in json.dumps(events) for node in ("m1",)), "no node named"
print(json.dumps(events[-1]))
P
}
holds "its output is one JSON object per line" readable
holds "3 nodes are Ready through the VIP" nodes_ready 3
holds "exactly one node holds the VIP" one_holder
sed '/^kubeadm:/d; /^  config:/d' "$W/hactl.yaml" >"$W/prod.yaml"

refuses 4 "a login that is refused has its own exit status, and its node in the output" "^m1: .*nobody-here" -- job nobody-here@m1 root@m2 root@m3

# ---- the timer, on m1

put() { lab ssh m1 "install -D -m ${3:-600} /dev/stdin $2" <"$1"; }
put "$HACTL" /usr/local/bin/hactl 755
for file in id_ed25519 known_hosts; do put "$LAB_RUN/$file" "/root/.ssh/$file"; done
for file in hactl-backup.service hactl-backup.timer; do put "$EXAMPLES/$file" "/root/$file"; done
put "$W/prod.yaml" /root/hactl.yaml

# follow FILE: runs the commands in its comments.
follow() { sed -n 's/^#   //p' "$EXAMPLES/$1" | while read -r command; do lab ssh m1 "$command" </dev/null || exit; done; }
has_backups() { [ "$(lab ssh m1 'ls /var/backups/prod/*.db /var/backups/prod/*.db.pki.tar' | wc -l)" = $((2 * $1)) ]; }
verified() { [ "$(lab ssh m1 journalctl -u hactl-backup -o cat | tee /dev/stderr | grep -c 'can be restored')" = "$1" ] && has_backups "$1"; }

holds "the commands in hactl-backup.service work" follow hactl-backup.service
holds "    and save and verify a snapshot with its keys" verified 1
lab ssh m1 "systemctl stop hactl-backup.timer; sed -i /^RandomizedDelaySec/d /etc/systemd/system/hactl-backup.timer
  touch -d '7 hours ago' /var/lib/systemd/timers/stamp-hactl-backup.timer; systemctl daemon-reload; systemctl start hactl-backup.timer"
holds "the timer makes up for a backup that it has missed" within 90 verified 2

# ---- the alert rules

collect() { follow hactl-alerts.yaml && lab ssh m1 cat /var/lib/node_exporter/hactl.prom >"$W/metrics" && promtool check metrics <"$W/metrics"; }

# fires DAYS EDIT ALERT...: exactly these fire, if Prometheus reads the same metrics for two days and more. They are DAYS old
# in the end, and the sed script EDIT has changed them. promtool's clock starts in 1970.
fires() {
  local minutes=3000 age=$(($1 * 86400)) edit=$2 alert
  shift 2
  {
    printf '%s\n' "rule_files: [$EXAMPLES/hactl-alerts.yaml]" tests: '- interval: 1m' '  input_series:'
    echo "node_textfile_mtime_seconds{file=\"hactl.prom\"} $EPOCHSECONDS" | sed "/^#/d; $edit" - "$W/metrics" |
      while read -r series value; do
        [[ $series != *_seconds* ]] || value=$((value - EPOCHSECONDS + 60 * minutes - age))
        echo "  - {series: '$series', values: '$value+0x$minutes'}"
      done
    printf '  %s\n' promql_expr_test: '- expr: group by (alertname) (ALERTS{alertstate="firing"})' "  eval_time: ${minutes}m" '  exp_samples:'
    for alert; do echo "    - {labels: '{alertname=\"$alert\"}', value: 1}"; done
  } >"$W/alerts-test.yaml"
  promtool test rules "$W/alerts-test.yaml"
}

lab ssh m1 mkdir /var/lib/node_exporter
must "the command in hactl-alerts.yaml writes metrics that promtool accepts" collect
holds "no alert fires for a healthy cluster" fires 0 ''
holds "alerts after 3 days" fires 3 '' StatusIsOld
holds "    and without maintenance" fires 3 /maintenance/d StatusIsOld SnapshotIsOld
holds "alerts for a task that fails" fires 0 '/maintenance_failing.*snapshots/s/ .*/ 1/' MaintenanceFails
holds "alerts after 355 days" fires 355 '' StatusIsOld CertificateExpires
holds "alerts without metrics" fires 0 '/^hactl/d' StatusIsMissing
holds "alerts for a database of 2 GB" fires 0 '/etcd_size_bytes/s/ .*/ 2000000000/' EtcdAlmostFull
lab kill m3
within 30 kubectl get nodes
holds "metrics without m3" collect
holds "    and their alerts" fires 0 '' ClusterProblem EtcdSurvivesNoFailure
holds "    but none for a quorum that is unknown" fires 0 '/survives_known/s/ .*/ 0/' ClusterProblem
lab kill m2
holds "metrics without a quorum" collect
holds "    and their alerts" fires 0 '' ClusterProblem EtcdSurvivesNoFailure KubernetesEndpointDown

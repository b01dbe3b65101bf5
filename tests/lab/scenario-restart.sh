#!/bin/bash
# All machines are rebooted, one after the other, and clients of the API do not notice.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source-path=SCRIPTDIR source=whole.sh
. "$(dirname "${BASH_SOURCE[0]}")/whole.sh"

fresh 3 1
C=(--config "$W/hactl.yaml")
must "apply makes a cluster" hactl apply "${C[@]}"
hactl kubeconfig --out "$W/admin.conf" "${C[@]}"
boots() { for n in m1 m2 m3 w1; do lab ssh "$n" cat /proc/1/stat | cut -d' ' -f22; done | xargs; }
before=$(boots)
fingerprint >"$W/before"
refuses 6 "restart --dry-run" 'in this order' 'would reboot' -- hactl restart --all --reboot --dry-run "${C[@]}"
cat "$W/said"
refuses 6 "remove --dry-run" 'm2: would remove its etcd member' 'm2: would reset' 'would configure keepalived' -- hactl remove m2 --dry-run "${C[@]}"
cat "$W/said"
holds "they change nothing" eval 'fingerprint | diff "$W/before" - && [ "$(boots)" = "$before" ] && members_started 3 && nodes_ready 4'
holds "without arguments, hactl finds the API" eval '(cd "$W" && hactl) | grep ": the API answers$"'

# The kubelet numbers the logs of a container by its starts.
starts() { lab ssh m2 'ls /var/log/pods/kube-system_kube-apiserver-*/kube-apiserver' | sort -n | tail -n 1 | cut -d . -f 1; }
started=$(starts)
lab ssh m2 systemd-run -q sh -c "'while pgrep -x kube-apiserver; do sleep 0.05; done; pkill -f ^sshd:.root'"
holds "restart loses its connection, and finishes" hactl restart m2 "${C[@]}"
cp "$W/said" "$W/lost"
holds "it has reconnected" grep 'm2: reconnecting' "$W/lost"
holds "and has restarted the pods only once" [ "$(starts)" = $((started + 1)) ]

watch
from=$(now)
holds "restart --all --reboot" hactl restart --all --reboot "${C[@]}"
cat "$W/said"
holds "no machine waits for systemd's 90 s" awk -F '[(.]' '/: rebooted/ && $2 >= 60 { exit 1 }' "$W/said"
gone_since "$from"
holds "the API was unreachable for at most 200 ms" no_more "$total" 200
watch_end
other_boots() { now=$(boots); echo "$before, then $now"; for i in 1 2 3 4; do [ "$(echo "$before" | cut -d' ' -f$i)" != "$(echo "$now" | cut -d' ' -f$i)" ] || return; done; }
holds "each machine has booted" other_boots
holds "3 members, 4 Ready nodes that take pods" within 60 eval 'members_started 3 && nodes_ready 4 && ! kubectl get nodes | grep SchedulingDisabled'

#!/bin/bash
# 'hactl history' after a power cut, a restart and a replace of the first node, and with a node that is off or has a volatile journal.
# shellcheck disable=SC2016 # eval expands these
export LAB_SSH_TIMEOUT=20
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# colleague ARGUMENT...: hactl in a home directory that has seen no run.
colleague() { HOME=$(mktemp -dp "$W") "$LAB" op setsid -w "$HACTL" "$@" "${C[@]}" </dev/null 3>&-; }
# tells REGEX...: lines of the history match, in this order.
tells() {
  colleague history --since 1d | tee /dev/stderr | awk 'BEGIN { n = ARGC; ARGC = i = 1 } i < n && $0 ~ ARGV[i] { i++ }
    END { if (i < n) print "no line has " ARGV[i]; exit i < n }' "$@"
}
records() { lab ssh "$1" journalctl -q -o cat -t hactl | sort -u; }
only_looks() {
  records m2 >"$W/before" && hactl apply "${C[@]}" && hactl verify "${C[@]}" && { hactl restart m2 --dry-run "${C[@]}"; [ $? = 6 ]; } &&
    same_as "$W/before" records m2
}
recalls() { hactl status "${C[@]}" | tee /dev/stderr | grep "^last day .*m[23] took the VIP.* last m1 at"; }
is_bundled() { hactl bundle --out "$W/b.tar" "${C[@]}" && tar xOf "$W/b.tar" history.txt | grep 'hactl replace m1'; }

story=('run .*: hactl apply --install .*succeeded' 'm1: took the VIP' "signed for 'jane' .groups: developers" 'm1: lost power' 'm[23]: took the VIP'
  'm1: booted after a power cut' 'm1: started kube-apiserver' 'hactl restart m1 --check COMMAND .*succeeded' 'm1: started etcd'
  'm1: booted$' 'hactl replace m1 .*succeeded' 'm1: started etcd')

fresh --bare 3 0
must "apply makes the cluster" hactl apply --install "${C[@]}"
must "jane gets a kubeconfig" hactl kubeconfig --user jane --group developers --valid 8h --out "$W/jane.conf" "${C[@]}"
holds "a second apply, verify and a dry run leave no record" only_looks
give_etcdctl m1 m2 m3
must "m1 leads etcd" lead m1
must "and holds the VIP" test "$(holder)" = m1
lab kill m1
must "it loses power, and the VIP moves" within 120 answers $VIP
refuses 0 "history has the runs without it" 'hactl apply' 'm1: does not answer' -- colleague history
lab boot m1
must "it is back" within 300 hactl status "${C[@]}"
holds "status mentions the failover and the boot" recalls
must "restart" hactl restart m1 --check ': s3cret' "${C[@]}"
lab replace m1
must "replace" hactl replace m1 --install --yes --accept-new-host-keys "${C[@]}"
holds "history tells the story in order" tells "${story[@]}"
show
holds "with the election after the power cut" tells 'm1: lost power' 'm[23]: became the leader of etcd' 'm1: booted after'
holds "no journal has the command of --check" lacks s3cret hactl exec "${C[@]}" -- journalctl -q
holds "a bundle has the history" is_bundled
lab ssh m1 "echo '{\"ms\":$(date +%s000),\"kind\":\"run\",\"user\":\"nobody\"}' | setpriv --reuid 65534 systemd-cat -t hactl"
holds "only root's lines are records" lacks nobody@ colleague history

lab ssh m2 'echo Storage=volatile >>/etc/systemd/journald.conf && systemctl restart systemd-journald'
refuses 0 "a volatile journal is named" 'm2: its journal is volatile' -- colleague history
holds "and a restart of journald is no boot" test "$(colleague history | grep -c 'm2: booted')" = 1
holds "a drill runs" hactl drill --scenario stop --yes --settle 1s --budget 3600s "${C[@]}"
holds "a restart is killed" killed_when "records m3 | grep 'restart m3'" restart m3 "${C[@]}"
holds "history has both" tells 'hactl drill .*succeeded' 'took the VIP' 'hactl restart m3 .*or killed'
lab kill m2
lab kill m3
holds "the new m1 tells the story alone" tells "${story[@]}"

fresh --bare 1 0
must "a cluster signs for jane" eval 'hactl apply --install "${C[@]}" && hactl kubeconfig --user jane --out "$W/other.conf" "${C[@]}" && tells "signed for .jane"'
must "its machine makes another one" eval 'hactl reset --yes-destroy lab "${C[@]}" && hactl apply "${C[@]}" && tells "hactl apply --config .*succeeded"'
holds "whose history lacks that" lacks jane colleague history

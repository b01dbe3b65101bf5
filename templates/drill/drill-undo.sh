# Restores what drill-break.sh broke. Can be run again. drill-break.sh puts lines before this that
# set what, interfaces and pod, and templates/lib/pods.sh.
# shellcheck disable=SC2154 # see above
dir=/run/hactl-drill
PATH=${PATH:-/usr/bin:/bin}:/usr/local/sbin:/usr/sbin:/sbin
[ -d "$dir" ] || exit 0
exec 9>>"$dir/lock"
flock 9
[ -f "$dir/undo" ] || exit 0 # already restored

# $dir/made lists what was created. An entry counts as removed only if a successful check does not
# find it.
was_made() { grep -qs "^$1\$" "$dir/made"; }

join_nft() {   # join_nft FAMILY
	tables=$(nft list tables) || return 1
	case $tables in
	*"table $1 hactl_drill"*) nft delete table "$1" hactl_drill ;;
	esac
}

drop_chains() {
	for i in $interfaces; do
		"$1" -w -D INPUT -i "$i" -j HACTL-DRILL-IN
		"$1" -w -D FORWARD -i "$i" -j HACTL-DRILL-IN
		"$1" -w -D FORWARD -o "$i" -j HACTL-DRILL-OUT
		"$1" -w -D OUTPUT -o "$i" -j HACTL-DRILL-OUT
	done
	for c in HACTL-DRILL-IN HACTL-DRILL-OUT; do
		"$1" -w -F $c
		"$1" -w -X $c
	done
} 2>/dev/null

join_iptables() {   # join_iptables TOOL
	rules=$("$1" -w -S) || return 1
	case $rules in *HACTL-DRILL*) drop_chains "$1" ;; *) return ;; esac
	rules=$("$1" -w -S) || return 1
	case $rules in *HACTL-DRILL*) return 1 ;; esac
}

# Other programs may use clsact, too.
join_tc() {   # join_tc INTERFACE PREF PROTOCOL MADE
	qdiscs=$(tc qdisc show dev "$1") || { ! ip link show dev "$1" >/dev/null 2>&1; return; }
	case $qdiscs in *clsact*) ;; *) return ;; esac
	filters=$(tc filter show dev "$1" egress pref "$2" protocol "$3") || return 1
	[ -z "$filters" ] || tc filter del dev "$1" egress pref "$2" protocol "$3" || return 1
	[ "$4" = yes ] || return 0
	filters=$(tc filter show dev "$1" ingress && tc filter show dev "$1" egress) || return 1
	[ -n "$filters" ] || tc qdisc del dev "$1" clsact
}

# Restores the most important parts first, and continues after failures.
join_network() {
	rc=0
	! was_made 'nft inet' || join_nft inet || rc=1
	for t in iptables ip6tables; do
		! was_made $t || join_iptables $t || rc=1
	done
	! was_made 'nft netdev' || join_nft netdev || rc=1
	# In reverse order, because clsact can be removed only after the last filter.
	[ ! -f "$dir/tc" ] || sed '1!G;h;$!d' "$dir/tc" >"$dir/tc-backwards" || rc=1
	[ ! -f "$dir/tc-backwards" ] || while read -r i made pref protocol; do
		join_tc "$i" "$pref" "$protocol" "$made" || rc=1
	done <"$dir/tc-backwards"
	return $rc
}

# The kubelet waits up to 5 minutes before it starts a container that has ended several times, as in repeated drills.
# Restarting the kubelet skips that wait. A new kubelet waits for a hanging API server, but not for a dead one.
skip_backoff() {
	[ -s "$dir/signaled" ] && systemctl -q is-active kubelet || return 0
	end=$(($(date +%s) + 10))
	while [ "$(date +%s)" -lt $end ]; do
		! pod_pids "$pod" | grep -qvxFf "$dir/signaled" || return 0
		sleep 0.5
	done
	[ -z "$(pod_pids "$pod")" ] || return 0 # it still shuts down
	rm "$dir/signaled"
	[ "$what" != etcd ] || pod_signal KILL kube-apiserver
	restart_kubelet
}

thaw_kubelet() { systemctl kill -s CONT kubelet || [ "$(systemctl show -p MainPID --value kubelet)" = 0 ]; }

join_manifest() {
	cd /etc/kubernetes/manifests || return 1
	[ ! -e .hactl-drill-kube-apiserver.yaml ] || mv .hactl-drill-kube-apiserver.yaml kube-apiserver.yaml || return 1
	[ ! -e "$dir/stamp" ] || touch -r "$dir/stamp" .
	units=/etc/systemd/system
	[ -e "$units/hactl-drill-boot.service" ] || return 0
	systemctl -q disable hactl-drill-boot.service
	rm -f "$units/hactl-drill-boot.service"
	systemctl daemon-reload
	[ ! -e "$dir/stamp-units" ] || touch -r "$dir/stamp-units" "$units"
	[ ! -e "$dir/stamp-wants" ] || touch -r "$dir/stamp-wants" "$units/multi-user.target.wants"
}

case $what in
stop) systemctl start keepalived ;;
api) join_manifest ;;
restart) skip_backoff ;;
api-crash | etcd) thaw_kubelet && skip_backoff ;;
api-hang | etcd-hang) pod_signal CONT "$pod" || : ;;
network | isolate | vrrp) join_network && rm -f /run/hactl-vip.rival ;;
esac || exit 1
rm -rf "$dir"
systemctl stop hactl-drill.timer 2>/dev/null
exit 0

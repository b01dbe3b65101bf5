# shellcheck shell=sh disable=SC2154
# How much of the disk of $snapshots must stay unused, or the kubelet of $kubelet_file evicts pods.

# The kubelet's main file replaces the default thresholds, but a drop-in only adds to them.
has_default_thresholds() {
	! grep -qs evictionHard "$kubelet_file" ||
		grep -qsE 'mergeDefaultEvictionSettings"?: *true' "$kubelet_file"
}
# thresholds FILE_SYSTEM DEFAULT: prints those at which the kubelet evicts pods.
thresholds() {
	grep -hsoE "$1"'.available"?: *"?[0-9.]+(%|[kKMGT]i?)?' \
		"$kubelet_file" /etc/hactl/kubelet.d/*.conf | grep -o '[^:" ]*$'
	! has_default_thresholds || echo "$2"
}
# Prints the largest one, in percent of the disk. A threshold may be a size, too.
eviction_percent() (
	# shellcheck disable=SC2046 # numbers
	set -- $(stat -fc '%b %a %S' "$snapshots")
	most=0
	for limit in $(thresholds nodefs 10%; thresholds imagefs 15%); do
		case $limit in
		*%) limit=$(numfmt "0${limit%%[.%]*}") ;;
		*) limit=$(($(echo "$limit" | tr k K | numfmt --from=auto) * 100 / ($1 * $3))) ;;
		esac
		[ "$limit" -lt 100 ] || continue # that turns the eviction off
		most=$((limit > most ? limit : most))
	done
	echo $most
)

# Defines install_packages VERSION NAME..., which leaves packages on hold that were, and finish_packages, which completes
# it after a power cut. Meanwhile, a file has these arguments in its first line, and then the packages on hold.
installing=/var/lib/hactl/installing
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 ZYPP_LOCK_TIMEOUT=600
has() { command -v "$1" >/dev/null; }
# list FORMAT: prints each package's name and version.
list() { awk -v format="$1 " 'NR == 1 { for (i = 2; i <= NF; i++) printf format, $i, $1 }' $installing; }
with_apt() {
	list '%s=%s-*' | xargs apt-get install -y -o DPkg::Lock::Timeout=600 -o DPkg::Options::=--force-confold \
		--allow-change-held-packages "$@"
}
with_dnf() {
	locked= # by a plugin, as apt-mark does with 'hold'
	! grep -qsv '^ *#' /etc/dnf/plugins/versionlock.list || locked=--disableplugin=versionlock
	set -- $locked install -y --setopt='disable_excludes=all,*' $(list '%s-%s')
	for try in $(seq 120); do # dnf 5 does not wait for another one
		said=$(dnf "$@" 2>&1) && return
		case $said in *'transaction lock'*) sleep 5 ;; *) break ;; esac
	done
	dnf --refresh "$@" # its lists may be two days old
}
# complete [OPTION of apt]
complete() {
	status=0
	if has apt-get; then
		with_apt "$@"
	elif has dnf; then
		with_dnf
	else
		zypper --non-interactive install --force $(list '%s=%s')
	fi || status=$?
	tail -n +2 $installing | xargs -r apt-mark hold && rm $installing || return
	return $status
}
install_packages() {
	{ echo "$*" && shift && { ! has apt-get || apt-mark showhold "$@"; }; } >$installing
	sync $installing
	complete --allow-downgrades
}
# rpm registers the new package before it removes the earlier one.
remove_duplicates() {
	for name in $(list '%s%.0s'); do rpm -q "$name" | sort -V | head -n -1; done | xargs -r rpm -e --nodeps
}
finish_packages() {
	[ -e $installing ] || return 0
	if has apt-get; then dpkg --force-confold --configure -a; else remove_duplicates; fi || : # the rest is repaired next
	complete || [ ! -e $installing ] # the user may have installed newer ones since
}

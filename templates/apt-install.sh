# Defines apt_install NAME=VERSION..., which leaves packages on hold that were, and apt_finish, which completes it after
# a power cut. Meanwhile, a file has the packages in its first line, and then those on hold.
installing=/var/lib/hactl/installing
mkdir -p -m 700 "${installing%/*}"
exec 8>"$installing.lock"
flock 8 # the script of a run that was killed is still running
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
apt_complete() {
	status=0
	head -n 1 $installing | xargs apt-get install -y -o DPkg::Lock::Timeout=600 -o DPkg::Options::=--force-confold \
		--allow-change-held-packages "$@" 8>&- || status=$?
	tail -n +2 $installing | xargs -r apt-mark hold && rm $installing || return
	return $status
}
apt_install() {
	{ echo "$*" && for package; do apt-mark showhold "${package%%=*}"; done; } >$installing
	sync $installing
	apt_complete --allow-downgrades
}
apt_finish() {
	[ -e $installing ] || return 0
	dpkg --force-confold --configure -a 8>&- || : # apt repairs the rest
	apt_complete || [ ! -e $installing ] # the user may have installed newer ones since
}

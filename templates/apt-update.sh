# Defines apt_update, which reads the package lists. A machine that has just booted does so itself and locks them, and
# DPkg::Lock::Timeout is not for that lock. After a power cut, apt wants dpkg to finish its work first.
apt_update() {
	DEBIAN_FRONTEND=noninteractive
	NEEDRESTART_SUSPEND=1 # it would restart services on several nodes at once
	export DEBIAN_FRONTEND NEEDRESTART_SUSPEND
	[ -z "$(ls /var/lib/dpkg/updates 2>/dev/null)" ] || dpkg --configure -a || : # or another apt runs
	tries=0
	until said=$(apt-get update -q 2>&1); do
		case $said in *'Could not get lock'*) tries=$((tries + 1)) ;; *) tries=120 ;; esac
		[ $tries -lt 120 ] || { echo "$said" >&2; return 1; }
		sleep 5
	done
}

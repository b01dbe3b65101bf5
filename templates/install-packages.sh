# Installs packages with the system's package manager.
# In: command (from preflight_install_command), packages. Comes after apt-update.sh.
case $command in
apt-get*) apt_update && command="$command -o DPkg::Lock::Timeout=600" || exit ;;
esac
eval "$command" || exit
for p in $packages; do
	command -v "$p" >/dev/null || { echo "'$command' succeeded, but $p is still missing" >&2; exit 1; }
done
# 'apt upgrade' could install a kubelet that is newer than the API servers.
case $command in apt-get*) ;; *) exit 0 ;; esac
for p in $packages; do
	case $p in kube*) apt-mark hold "$p" || : ;; esac
done

# shellcheck shell=sh
# A kubelet that must start etcd does not wait for an API that needs this etcd: templates/lib/etcd-alone.sh and its callers.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

mkdir -p kubernetes/manifests run state bin
touch kubernetes/manifests/etcd.yaml
echo '    server: https://127.0.0.9:6443' | tee before >kubernetes/kubelet.conf
ln -s /bin/true bin/systemd-run
stand_in kubeadm 'rm runs' "echo 'Moved new manifest to \"/manifests/etcd.yaml\"'" "await 'the restart' grep -q 6443 starts"
no_limits
# This kubelet starts etcd only if its API answers or refuses.
cat >stand-ins <<'END'
is_down() { [ "$api" = broken ] || [ "$(wc -l <starts)" -le "${panics:--1}" ]; }
systemctl() {
	case $* in
	*ExecStart*) echo '{ path=/kubelet ; argv[]=/kubelet $ARGS ; ignore_errors=no ; pid=1 }' ;;
	daemon-reload) cat run/systemd/system/kubelet.service.d/* >loaded 2>/dev/null || : ;;
	'restart kubelet')
		uses=$(sed -n 's#^ExecStart=/kubelet $ARGS --kubeconfig=##p' loaded)
		sed 's/.*://' "${uses:-kubernetes/kubelet.conf}" >>starts
		is_down || { [ "$api" = hangs ] && [ -z "$uses" ]; } || echo 1 >runs ;;
	*is-active*) ! is_down ;;
	esac
}
curl() { case $* in */nodes/m1) [ "$api" = serves ] ;; *) echo 200 ;; esac; }
pod_pids() { cat runs 2>/dev/null || :; }
pod_end() { [ "$2" != etcd ] || rm -f runs; }
place_files() { :; }
sleep() { clock=$((${clock:-0} + 1)); }
date() { echo $((${clock:-0} / 2)); }
sync() { :; }
END
export PATH="$work/bin:$PATH" pki="$work/pki" state="$work/state" manifests="$work/kubernetes/manifests"

# starts SCRIPT VARIABLE=VALUE...: prints the ports of the APIs with which the kubelet has started.
starts() {
	{
		pods_library && cat stand-ins
		[ "$1" != settings-change ] || cat "$tests/../templates/lib/swap.sh"
		sed "s#/etc/kubernetes#$work/kubernetes#g; s#/var/lib/hactl#$state#" "$tests/../templates"/*/"$1.sh"
	} >script
	shift
	: >starts && : >loaded && echo 1 >runs
	env log=said "$@" sh script 2>&1 >said | cat >errors
	if [ -s loaded ] || [ "$(find run -type f)" ] || ! cmp before kubernetes/kubelet.conf; then die "the kubelet keeps other settings"; fi
	xargs <starts
}
for case in 'hangs:1 6443' serves:6443; do
	export api="${case%:*}"
	prints "${case#*:}" starts pods-restart names=etcd kubelet=yes
	prints "${case#*:}" starts pods-restart names=etcd
	prints "${case#*:}" starts settings-change how=change restarts=etcd limit=60
	prints "${case#*:}" starts settings-change how=undo limit=60
done
api=hangs
prints 6443 starts pods-restart names=kube-scheduler kubelet=yes
prints '1 6443 1 6443 6443' starts pods-restart names=etcd kubelet=yes api=broken
grep -q 'does not run' errors || die "a kubelet that keeps ending is not reported"
prints '6443 6443' starts pods-restart names=etcd api=serves panics=1
[ ! -s errors ] || die "one panic of the kubelet fails the restart"
rm kubernetes/manifests/etcd.yaml
prints 6443 starts pods-restart names=etcd kubelet=yes

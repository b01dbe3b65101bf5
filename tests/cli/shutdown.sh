# Each guard of the graceful shutdown, and its order. gracefulShutdown is 20s.
# shellcheck disable=SC2015,SC2086,SC2016 # die follows any failure; paths without spaces; another shell expands it
. "$(dirname "$0")/lib.sh"

export WORK="$work"
sed -E "s%([ =\"^-])/(etc|var|proc)/%\1$work/node/\2/%g; s/[$]?\bSECONDS\b/\$(now)/g" "$tests/../templates/shutdown.sh" >script

etc=node/etc/kubernetes
mkdir -p $etc/manifests node/etc/hactl node/proc node/pods
cp "$tests/unattended/shutdown.conf" node/etc/hactl
: >node/kubelet.yaml
for user in controller-manager scheduler; do
	name=$(printf %.4s $user)
	printf '  %s: %s\n' server "https://$name" certificate-authority-data "$(echo ca | base64)" \
		client-certificate-data "$(echo "${name}cert" | base64)" client-key-data "$(echo "${name}key" | base64)" >$etc/$user.conf
done
echo kubecert >cert && echo kubekey >key
printf '  %s: %s\n' server https://kube certificate-authority-data Y2EK client-certificate "$work/cert" client-key "$work/key" >$etc/kubelet.conf
mv node first
begin() { rm -rf node && cp -a first node && pid=100; }

# process NAME CGROUP [PARENT]
process() {
	pid=$((pid + 1)) && mkdir node/proc/$pid
	echo "$1" >node/proc/$pid/comm && echo "0::$2" >node/proc/$pid/cgroup
	printf 'State: S (sleeping)\nPPid:\t%s\n' "${3:-1}" >node/proc/$pid/status
}
container() { id=$(printf %064d $((pid + 1))) && process "$1" "/kubepods.slice/kubepods-pod${uid%-*}_a.slice/cri-containerd-$id.scope"; }
# pod NAME [SPEC [METADATA]]: it has one container of that name.
pod() {
	uid=$pid-a && mkdir -p "${logs:-node/var/log/pods}/${space:-shop}_$1_$uid" && container "$1"
	printf '{"metadata":{"name":"%s","namespace":"%s","uid":"%s"%s},"spec":{"containers":[{"name":"%s","livenessProbe":{%s}}],%s},"status":{"containerStatuses":[{"name":"%s","containerID":"containerd://%s"}]}}\n' \
		"$1" "${space:-shop}" "$uid" "${3:+,$3}" "$1" '"terminationGracePeriodSeconds":1' \
		"${2:-\"priority\":0},\"restartPolicy\":\"Always\",\"terminationGracePeriodSeconds\":${grace:-30}" "$1" "$id" >"node/pods/$1"
}

shut_down() {
	: >calls && : >clock
	env "$@" bash script >said 2>errors && [ ! -s errors ] || die "$*: $(tail -n +1 said errors calls)"
}
# in_order PATTERN...: each is the beginning of one call.
in_order() {
	last=0
	for call; do
		at=$(grep -n "^$call" calls) && [ "${at%%:*}" -gt $last ] && [ "$(grep -c "^$call" calls)" = 1 ] ||
			die "not in the order '$*': $(cat calls)"
		last=${at%%:*}
	done
}
never() { ! grep -E "$1" calls said || die "$(cat calls said)"; }
ALL='STATIC=kube-*|etcd'

# ---- only at a shutdown of a node

begin && pod web
shut_down "$ALL" SYSTEM=running && never .
: >$etc/kubelet.conf && shut_down "$ALL" && never .
rm node/etc/hactl/shutdown.conf && ! bash script 2>errors && [ "$(wc -l <errors)" = 1 ] || die "it runs without its settings"

# ---- the order

begin && pod web && pod agent '' '"ownerReferences":[{"kind":"DaemonSet"}]' && pod dns '"priority":2000000000' && pod big '"priority":999999999'
shut_down "$ALL"
in_order 'mark m1' 'mark shop/pods/web at 0' 'TERM web at 3' 'web ends' 'TERM agent' 'agent ends' 'end kube-apiserver' 'end etcd'
in_order 'big ends' 'TERM dns' 'dns ends' 'end kube-apiserver'
for name in controller-manager scheduler; do
	in_order "end kube-$name at 3" "put kube-$name {\"holderIdentity\":\"\",\"x\":1}" 'end kube-apiserver'
done
never KILL
[ "$(grep -c 'released the lease\|^stopped' said)" = 5 ] || die "$(cat said)"

begin && logs=node/elsewhere pod web && echo "podLogsDir: $work/node/elsewhere" >node/kubelet.yaml
shut_down && in_order 'mark shop/pods/web' 'TERM web' && never 'end |put |stopped (kube|etcd)'

# Without the API, it knows only the namespaces.
begin && pod web && space=kube-system pod dns && space=calico-system pod plugin
shut_down "$ALL" 'FAILS=mark m1'
in_order 'TERM web at 0' 'web ends' 'TERM dns' 'end kube-apiserver' && in_order 'web ends' 'TERM plugin'
never 'mark .*pods|put |marked' && grep -q 'API does not answer' said || die "$(cat said)"
begin && space=kube-system pod web && pod dns '"priority":2000000000' && shut_down && in_order 'web ends' 'TERM dns'

# ---- which processes

begin && pod web && process child "$(cut -c 4- node/proc/$pid/cgroup)" $pid && container pause && container conmon
process first "/kubepods/burstable/pod$uid/$(printf %064d 5)" 101
process shim "/kubepods/burstable/pod$uid/abc"
process etcd "/kubepods/burstable/pod$(printf %032d 7)/$(printf %064d 8)"
process sshd "/system.slice/docker-$(printf %064d 9).scope"
shut_down && in_order 'TERM web' && in_order 'TERM first' && never 'child|pause|conmon|shim|etcd|sshd'
begin && pod web && shut_down CRICTL=yes && in_order 'crictl stops web within 17' && never TERM

# ---- the limits

begin && grace=5 pod stubborn && shut_down && in_order 'TERM stubborn at 3' 'KILL stubborn at 8'
begin && pod stubborn1 && pod stubborn2 '"priority":2000000000' && shut_down && in_order 'KILL stubborn1 at 20' 'KILL stubborn2 at 23'
begin && pod stubborn '"priority":2000000000' && shut_down && in_order 'KILL stubborn at 23'

# ---- the control plane

begin
shut_down "$ALL" HOLDER=m10 && never 'put |released'
shut_down "$ALL" 'FAILS=end*' && never 'put |released|stopped (kube|etcd)'
shut_down "$ALL" 'FAILS=put*' && never released
shut_down "$ALL" KEEPALIVED=yes && never 'apiserver|etcd'
echo '- --shutdown-delay-duration=5s' >$etc/manifests/kube-apiserver.yaml
shut_down "$ALL" KEEPALIVED=yes && in_order 'end kube-apiserver' 'end etcd'

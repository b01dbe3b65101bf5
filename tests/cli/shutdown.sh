# Each guard of the graceful shutdown, and its order. gracefulShutdown is 20s.
# shellcheck disable=SC2015,SC2086,SC2016 # die follows any failure; paths without spaces; another shell expands it
. "$(dirname "$0")/lib.sh"

export WORK="$work"
sed -E "s%([ =\"^-])/(etc|var|proc)/%\1$work/node/\2/%g; s/[$]?\bSECONDS\b/\$(now)/g" "$tests/../templates/units/shutdown.sh" >script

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
# members KIND NAME[:FIELDS]...: starts these containers, and adds them to spec and status.
members() {
	kind=$1 specs='' statuses='' && shift
	for member; do
		container "${member%%:*}"
		case $member in *:*) fields=,${member#*:} ;; *) fields='' ;; esac
		specs=$specs${specs:+,}'{"name":"'${member%%:*}'","livenessProbe":{"terminationGracePeriodSeconds":1}'$fields'}'
		statuses='{"name":"'${member%%:*}'","containerID":"containerd://'$id'"}'${statuses:+,}$statuses
	done
	spec=$spec,\"${kind}s\":[$specs] status=$status,\"${kind}Statuses\":[$statuses]
}
# pod NAME[:FIELDS] [SPEC [METADATA [INIT_CONTAINER...]]]: it has one container of that name.
pod() {
	name=${1%%:*} uid=$pid-a && mkdir -p "${logs:-node/var/log/pods}/${space:-shop}_${name}_$uid"
	metadata='"annotations":{"a\"}]":"\\","$(touch hurt)":"x"},"name":"'$name'","namespace":"'${space:-shop}'","uid":"'$uid\"${3:+,$3}
	spec='"tolerations":[{},{"a":[]}],"restartPolicy":"'${policy:-Always}'","terminationGracePeriodSeconds":'${grace:-30}${2:+,$2}
	status='"podIP":"'${address:-192.0.2.7}\"
	members container "$1"
	[ $# -le 3 ] || { shift 3 && members initContainer "$@"; }
	printf '{"metadata":{%s},"spec":{%s},"status":{%s}}\n' "$metadata" "$spec" "$status" >"node/pods/$name"
}
hook() { printf '"lifecycle":{"preStop":{%s}}' "$1"; }
SIDECAR='"restartPolicy":"Always"'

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

begin && pod web && pod agent '' '"ownerReferences":[{"kind":"DaemonSet","name":"a"}]' && pod dns '"priority":2000000000' && pod big '"priority":999999999'
shut_down "$ALL"
in_order 'mark m1' 'mark shop/pods/web at 0' 'TERM web at 3' 'web ends' 'TERM agent' 'agent ends' 'end kube-apiserver' 'end etcd'
in_order 'big ends' 'TERM dns' 'dns ends' 'end kube-apiserver'
for name in controller-manager scheduler; do
	in_order "end kube-$name at 3" "put kube-$name {\"holderIdentity\":\"\",\"x\":1}" 'end kube-apiserver'
done
never KILL
[ "$(grep -c 'released the lease\|^stopped' said)" = 5 ] || die "$(cat said)"

# It stops the kubelet itself, which would start the pods again.
begin && pod web && process kubelet / && shut_down KUBELET=$pid && in_order 'kubelet ends' 'mark m1' && never KILL
begin && process stubborn / && shut_down KUBELET=$pid && in_order 'KILL kubelet at 5' 'mark m1'

begin && pod web && rm -r node/var/log
shut_down && in_order 'mark shop/pods/web' 'TERM web' && never 'end |put |stopped (kube|etcd)'

# Without the API, it knows only the namespaces.
begin && pod web && space=kube-system pod dns && space=calico-system pod plugin
shut_down "$ALL" 'FAILS=mark m1'
in_order 'TERM web at 0' 'web ends' 'TERM dns' 'end kube-apiserver' && in_order 'web ends' 'TERM plugin'
never 'mark .*pods|put |marked' && grep -q 'API does not answer' said || die "$(cat said)"
begin && logs=node/elsewhere space=kube-system pod dns && pod web && echo "podLogsDir: $work/node/elsewhere" >node/kubelet.yaml
shut_down FAILS=list && in_order 'mark kube-system/pods/dns' 'web ends' 'TERM dns' && grep -q 'does not list the pods' said || die "$(cat said)"
begin && space=kube-system pod web && pod dns '"priority":2000000000' && shut_down && in_order 'web ends' 'TERM dns'

# ---- which processes

begin && pod web && process child "$(cut -c 4- node/proc/$pid/cgroup)" $pid && container pause && container conmon
process first "/kubepods/burstable/pod$uid/$(printf %064d 5)" 101
process shim "/kubepods/burstable/pod$uid/abc"
process etcd "/kubepods/burstable/pod$(printf %032d 7)/$(printf %064d 8)"
process sshd "/system.slice/docker-$(printf %064d 9).scope"
shut_down && in_order 'TERM web' && in_order 'TERM first' && never 'child|pause|conmon|shim|etcd|sshd'
begin && pod web && shut_down CRICTL=yes && in_order 'crictl stops web within 17' && never TERM

# ---- preStop hooks

begin && pod "web:$(hook '"exec":{"command":["sh","-c","echo \"$(touch hurt)\" 100%s \\n \u003e\u0026\n",""]}')"
process second "$(cut -c 4- node/proc/$pid/cgroup)"
cp -a node hooked && shut_down && in_order 'mark shop/pods/web' 'ctr runs' 'TERM web'
grep -qxF 'ctr runs <sh><-c><echo "$(touch hurt)" 100%s \n >&N><> in web for 17 s at 3' calls && [ ! -e hurt ] || die "$(cat calls)"
never 'has failed'
cp -a hooked/. node && shut_down CRIO=yes CRICTL=yes && in_order 'crictl runs <sh>' 'crictl stops web'
cp -a hooked/. node && shut_down 'FAILS=ctr runs*' && in_order 'TERM web at 3' && grep -q '^shop/web: .*preStop.* web has failed' said || die "$(cat said)"
begin && pod "web:$(hook '"exec":{"command":["quit"]}')" && shut_down && in_order 'ctr runs' 'web ends' && never TERM
begin && grace=0 pod "web:$(hook '"exec":{"command":["a"]}')" && shut_down && never runs
begin && pod "web:$(hook '"sleep":{"seconds":5}')" && shut_down && in_order 'TERM web at 8'
begin && grace=4 pod "web:$(hook '"sleep":{"seconds":99}')" && shut_down && in_order 'TERM web at 7'

# gets REQUEST HTTP_GET
gets() {
	begin && pod 'web:"ports":[{"containerPort":1},{"name":"admin","containerPort":99}],'"$(hook "\"httpGet\":{$2}")"
	shut_down && grep -qxF "GET $1 for 17 s at 3" calls && in_order GET 'TERM web' || die "$(cat calls)"
}
gets 'http://192.0.2.7:80/quit?a&b ()' '"path":"/quit?a\u0026b","port":80,"scheme":"HTTP"'
address=2001:db8::7 gets 'https://[2001:db8::7]:99/quit (A: b C: d)' \
	'"path":"quit","port":"admin","scheme":"HTTPS","httpHeaders":[{"name":"A","value":"b"},{"name":"C","value":"d"}]'
gets 'http://other:80/ ()' '"host":"other","port":80,"scheme":"HTTP"'

# ---- sidecars end last, in the reverse of their order. Their hooks run at once.

begin && pod "web:$(hook '"sleep":{"seconds":5}')" '' '' "mesh:$SIDECAR" "logs:$SIDECAR,$(hook '"exec":{"command":["a"]}')" setup
shut_down && in_order 'ctr runs <a> in logs' 'TERM logs at 8' && in_order 'web ends' 'TERM logs' 'logs ends' 'TERM mesh'
in_order 'TERM setup' 'setup ends' 'TERM logs'
begin && grace=5 pod stubborn '' '' "mesh:$SIDECAR" && shut_down && in_order 'TERM mesh at 8' && never 'KILL mesh'

# ---- work that was cut short runs again: the runtime must not keep its exit status

begin && policy=Never pod job && policy=OnFailure pod retried && pod web && pod 'once:"restartPolicy":"Never"'
policy=Never pod finished '' '' "mesh:$SIDECAR" && echo 'State: Z' >node/proc/$((pid - 1))/status
pod starting '' '' setup
rm -r hooked && cp -a node hooked && shut_down
for name in job retried once setup; do in_order "$name ends" "ctr removes $name"; done
in_order 'disrupted job' && never 'removes (web|mesh|finished|starting)|disrupted (web|retried)|TERM finished'
cp -a hooked/. node && shut_down CRIO=yes CRICTL=yes && in_order 'job ends' 'crictl removes job'
cp -a hooked/. node && shut_down 'FAILS=mark m1' && in_order 'job ends' 'ctr removes job'
begin && policy=Never pod job && shut_down 'FAILS=ctr removes job at [34]' && in_order 'ctr removes job at 5' && never cannot
begin && policy=Never pod job && shut_down 'FAILS=ctr removes*' && grep -q '^shop/job: cannot remove' said || die "$(cat said)"

# ---- the limits

begin && grace=5 pod "stubborn:$(hook '"exec":{"command":["hang"]}')" && shut_down && in_order 'TERM stubborn at 8' 'KILL stubborn at 10'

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

# ---- an etcd machine has no Node and no API, and only ends its member

etcd_machine() { begin && rm $etc/*.conf && echo 'kind: Pod' >$etc/manifests/etcd.yaml; }
etcd_machine && process kubelet / && shut_down STATIC=etcd KUBELET=$pid KEEPALIVED=yes && in_order 'kubelet ends' 'end etcd'
prints 'stopped etcd' cat said && never 'mark |put |KILL'
etcd_machine && shut_down STATIC=etcd SYSTEM=running && never .
shut_down && never .
! STATIC=etcd FAILS='end etcd' bash script >said && never stopped || die "it hides that etcd has not ended"
# A node with a member is no such machine.
begin && pod web && echo 'kind: Pod' >$etc/manifests/etcd.yaml && shut_down "$ALL" && in_order 'mark m1' 'web ends' 'end kube-apiserver' 'end etcd'

# ---- the unit: no other one waits for it at boot, so it can close no cycle

unit=$tests/../templates/units/shutdown.service
grep -qx DefaultDependencies=no "$unit" && [ "$(grep ^Before= "$unit")" = Before=shutdown.target ] && grep -qx Conflicts=shutdown.target "$unit" ||
	die "the unit changes the order at boot, or does not stop at a shutdown"

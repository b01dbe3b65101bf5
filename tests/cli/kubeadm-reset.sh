# A kubeadm reset that a power cut ends half way takes the mark of the unfinished join with it, yet is known as
# unfinished, and is done again: the data of a member that etcd has forgotten does not keep the node from joining.
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

mkdir -p bin kubernetes/manifests kubernetes/pki etcd/member etcd/lost+found
echo join >kubernetes/pki/.hactl-begun
touch kubernetes/pki/ca.crt
echo x >kubernetes/kubelet.conf
printf '    - etcd\n    - --data-dir=%s/etcd\n' "$work" >kubernetes/manifests/etcd.yaml
cat >bin/kubeadm <<'K'
#!/bin/sh
[ "$1" = reset ] || exit 0
echo "$*" >>reset
rm -rf kubernetes/manifests/* kubernetes/pki
[ -z "$cut" ] || { kill -KILL $PPID; exit; }
rm -f kubernetes/kubelet.conf
K
printf '#!/bin/sh\n' >bin/clean_network # reset-cni.sh has the real one
chmod +x bin/*
for t in kubeadm-clean facts; do
	sed "s#/var/lib/hactl#$work/state#g;s#/etc/kubernetes#$work/kubernetes#g" "$templates"/*/"$t.sh" >$t
done
facts() {
	PATH=$work/bin:$PATH vip='' second_vip='' endpoint_host='' pki_dir=$work/kubernetes/pki pki_files='' keepalived_dir=$work/keepalived \
		etcd_dir=$work/etcd timeout "$PATIENCE" sh facts 2>/dev/null
}
begun() { facts | sed -n 's/^begun=//p'; }
clean() {
	PATH=$work/bin:$PATH how=reset wait=0 etcd_dir=$work/etcd config=$work/init.yaml pki=$work/kubernetes/pki cri_socket='' member=gone timeout "$PATIENCE" sh kubeadm-clean >told 2>&1
}

[ "$(begun)" = join ] || die "before: begun is '$(begun)'"
export cut=1
clean && die "it was not cut off"
if [ ! -d etcd/member ] || [ -e kubernetes/pki ]; then die "it was cut off elsewhere"; fi
[ "$(begun)" = reset ] || die "cut off: begun is '$(begun)'"
export cut=
clean || die "the second one failed: $(cat told)"
[ ! -e etcd/member ] || die "the data is there still"
[ -d etcd/lost+found ] || die "what is not etcd's is gone"
facts | grep -qx etcd_disk_empty=yes || die "only lost+found is left, and that is not seen"
[ ! -e state/resetting ] || die "a mark is left"
[ -z "$(begun)" ] || die "afterwards: begun is '$(begun)'"
[ "$(grep -c remove-etcd-member reset)" = 2 ] || die "kubeadm was to leave etcd alone: $(cat reset)"

# Somebody has joined the node by hand meanwhile.
echo "$work/etcd" >state/resetting
[ "$(begun)" = reset ] || die "nothing was done by hand yet: begun is '$(begun)'"
mkdir kubernetes/pki
touch kubernetes/pki/ca.crt kubernetes/kubelet.conf
[ -z "$(begun)" ] || die "a node that was joined by hand: begun is '$(begun)'"

# A node that leaves keeps the data that a restore of etcd has moved aside. A cluster that is deleted does not.
sed "s#/var/lib/hactl#$work/state#g;s#/run/#$work/run/#g;s#/etc/#$work/etc/#g" \
	"$templates/lib/earlier-member.sh" "$tests/golden/units/removal/out" "$templates/lib/units.sh" "$templates/lib/outfit.sh" "$templates/lib/state.sh" "$templates/steps/node-reset.sh" >node-reset
(echo before && echo after) >>node-reset
for tool in systemctl systemd-cat ip iptables-save iptables-restore ip6tables-save ip6tables-restore; do
	printf '#!/bin/sh\ncat >/dev/null\n' >bin/$tool
	chmod +x bin/$tool
done
printf '#!/bin/sh\necho "$*" >>units\n' >bin/systemctl
mkdir -p state/etcd-20261223T100000Z/member
PATH=$work/bin:$PATH keep=yes timeout "$PATIENCE" sh node-reset </dev/null || die "node-reset.sh failed"
[ "$(ls state)" = etcd-20261223T100000Z ] || die "after remove: $(ls state)"
mkdir -p usual/member # from before etcd's volume was moved by hand
mkdir -p etc/kubernetes/manifests && touch etc/kubernetes/manifests/etcd.yaml
PATH=$work/bin:$PATH keep=yes etcd_dir=$work/etcd join_etcd_dir=$work/usual timeout "$PATIENCE" sh node-reset </dev/null || die "node-reset.sh failed"
[ ! -e usual/member ] && [ -d state/etcd-*/earlier-member ] || die "older data stays, or is lost: $(find usual state)"
PATH=$work/bin:$PATH keep='' timeout "$PATIENCE" sh node-reset </dev/null || die "node-reset.sh failed"
[ ! -e state ] || die "after reset: $(ls state)"
grep -qx 'stop hactl-keepalived.timer hactl-maintenance-vip.timer' units || die "keepalived starts again: $(cat units)"
grep -q 'disable --now keepalived' units || die "keepalived goes on: $(cat units)"

# The user's own keepalived.conf includes hactl's file: its other instances stay.
mkdir -p etc/keepalived/conf.d
echo '# Written by hactl. x' >etc/keepalived/conf.d/hactl.conf
echo 'include conf.d/*.conf' >etc/keepalived/keepalived.conf
: >units
PATH=$work/bin:$PATH keep=yes keepalived_conf=$work/etc/keepalived/conf.d/hactl.conf timeout "$PATIENCE" sh node-reset </dev/null || die "node-reset.sh failed"
[ "$(find etc/keepalived -type f)" = etc/keepalived/keepalived.conf ] || die "what is left of keepalived: $(find etc/keepalived)"
grep -qx 'reload-or-restart keepalived' units && ! grep -q 'disable --now keepalived' units || die "the user's keepalived: $(cat units)"

# kubeadm leaves the keys in another certificatesDir. A node that leaves loses them, but not the user's other files.
mkdir -p ssl/etcd && (cd ssl && touch ca.key sa.key front-proxy-ca.key etcd/ca.key apiserver.key hactl-secrets.yaml hactl-choices.yaml hactl-signer.pem mine.key)
mkdir -p state && echo "$work/etcd" >state/resetting
PATH=$work/bin:$PATH how=reset wait=0 member=gone leaves=yes pki=$work/ssl timeout "$PATIENCE" sh kubeadm-clean || die "the node cannot leave"
prints ssl/mine.key find ssl -type f

# Data without etcd's manifest is an external etcd's. kubeadm's phase remove-etcd-member would delete it.
mkdir -p etcd/member kubernetes/pki
rm etc/kubernetes/manifests/etcd.yaml reset
echo x >kubernetes/kubelet.conf
sed "s#/var/lib/hactl#$work/state#g;s#/run/#$work/run/#g;s#/etc/#$work/etc/#g" \
	"$templates/lib/earlier-member.sh" "$tests/golden/units/removal/out" "$templates/lib/units.sh" "$templates/lib/outfit.sh" "$templates/lib/state.sh" "$templates/steps/node-reset.sh" >leave
{ echo before && echo '(' && cat kubeadm-clean && echo ') && after'; } >>leave
PATH=$work/bin:$PATH how=reset wait=0 member=gone keep=yes etcd_dir=$work/etcd join_etcd_dir=$work/etcd timeout "$PATIENCE" sh leave </dev/null || die "the node cannot leave"
grep -q -- '--skip-phases remove-etcd-member' reset && [ -d etcd/member ] || die "the data of an external etcd is lost: $(cat reset)"

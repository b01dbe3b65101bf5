# shellcheck shell=sh
# history reads a journal, and runs leave records in it. The node's journalctl prints files of this directory.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

cluster_of_one
can_sign
left=$(date +%s)
cat >"$tools/journalctl" <<END
#!/bin/sh
cd $work
case "\$*" in
*=hactl-left\ _UID=0) cat left ;;
*@$left\ *=hactl\ _UID=0) ;;
*SYSLOG_IDENTIFIER=hactl\ _UID=0) cat journal.hactl ;;
*SYSLOG_IDENTIFIER=hactl-seen\ _UID=0) cat journal.hactl-seen ;;
*keepalived.service*hactl-copy.service*) cat services ;;
*containerd.service*) cat runtime ;;
*_BOOT_ID=b1*) cat ending ;;
*_BOOT_ID=b2 | *--cursor\ c) cat edge ;;
*export*) cat boots ;;
*short-unix) cat first ;;
esac
END
at=$(($(date +%s) - 7200)) own=$(printf %064d 1) other=$(printf %064d 2)
mkdir -p "$run./logs/kube-system_etcd-m1_1/etcd"
echo "$(date -ud @$((at + 40)) +%FT%T.5Z) stderr F {\"msg\":\"8e9e became leader at term 7\"}" >"$run./logs/kube-system_etcd-m1_1/etcd/0.log"
entries() { printf '__CURSOR=c\n__REALTIME_TIMESTAMP=%s000000\n_BOOT_ID=%s\n\n' "$@"; }
entries $((at + 10)) b2 "$at" b1 >edge
echo "$((at + 10)).0 m1 kernel: Linux" >first
echo MESSAGE_ID=f77379a8490b408bbe5f6940505a777b >ending
entries $((at + 11)) b2 $((at + 900)) b2 >boots
cat >services <<END
$((at + 50)).0 m1 Keepalived_vrrp[5]: (control_plane) Entering MASTER STATE
$((at + 51)).0 m1 Keepalived_vrrp[5]: (database) Entering MASTER STATE
$((at + 60)).0 m1 hactl-maintenance[6]: did: saved the snapshot \$(false) $(printf '\033')[2J
$((at + 61)).0 m1 bash[7]: failed: copy: exit status 1
$((at + 7000)).0 m1 hactl-maintenance[6]: failed: snapshots: https://me:s3cret@store/ refuses
END
sandbox() { printf '%s.0 m1 containerd[3]: msg="RunPodSandbox for name:\\"%s\\" namespace:\\"%s\\" returns sandbox id \\"%s\\""\n' $((at + 20)) "$@"; }
container() { printf '%s.0 m1 containerd[3]: msg="CreateContainer within sandbox \\"%s\\" for %s returns container id \\"c\\""\n' "$@"; }
{
	sandbox etcd-m1 kube-system "$own" && sandbox etcd-0 shop "$other"
	container $((at + 30)) "$own" 'name:\"etcd\"' && container $((at + 31)) "$other" 'name:\"etcd\"'
	container $((at + 32)) "$(printf %064d 3)" '&ContainerMetadata{Name:kube-scheduler,Attempt:1,}'
} >runtime
printf '%s\n' '{broken' '{"ms":1e99,"kind":"run"}' "{\"ms\":${at}000,\"kind\":\"other\"}" >journal.hactl

story() { hactl history 2>gaps | cut -c 23- | tr -s ' '; }
prints "power-cut m1: lost power or crashed; this is its last message
boot m1: booted after a power cut or a crash
start m1: started etcd
start m1: started kube-scheduler
election m1: became the leader of etcd (term 7)
vip m1: took the VIP
maintenance m1: saved the snapshot \$(false) ?[2J
maintenance m1: failed: copy: exit status 1
maintenance m1: failed: snapshots: https://me:******@store/ refuses" story
grep -q '^m1: its journal begins at ' gaps || die "$(cat gaps)"
echo MESSAGE_ID=d93fb3c9c24d451a97cea615ce59c00b >ending
[ "$(story | head -n 2 | xargs)" = 'shutdown m1: shut down boot m1: booted' ] || die "$(story)"
entries $((at + 900)) b2 >boots
! story | grep booted || die "a restart of journald is a boot"
entries $((at + 11)) b2 >boots
hactl history --since 1h -o json 2>gaps | jq -e '[.events[].kind] == ["maintenance"] and .journals[0].node == "m1"' >/dev/null || die "--since"
fails 2 'hactl: --since: use at least 1s' hactl history --since 0s

: >journal.hactl
hactl kubeconfig --user jane --group developers --out jane.conf 2>said || die "$(cat said)"
story | grep -q "^kubeconfig .*@.*: signed for 'jane' (groups: developers), valid until 2" || die "$(story)"
echo "$left.5 m1 hactl-left[8]: the node has left its cluster" >left
story >told
grep -q 'took the VIP' told || die "$(cat told gaps)"
! grep jane told || die "it shows the records of the node's earlier cluster"
rm left

echo 'maintenance: {renewCertificates: true}' >>hactl.yaml
cp "$etc/admin.conf" "$etc/kubelet.conf"
sed -i "s|s#/run/hactl#|s#/etc/hactl#$run.etc#g; &|" node
stand_in sha256sum "/usr/bin/sha256sum \"\$@\" | sed s#$run.etc#/etc/hactl#" && mv bin/sha256sum "$tools"
mkdir "$run.etc" && echo "cat $work/task" >"$run.etc/maintenance"
# records: those of runs since the last call, one on a line
records() { jq -r 'select(.kind == "run") | [.command, .result, .exitStatus] | join(" ")' journal.hactl && : >journal.hactl; }
: >task
hactl maintenance 2>said || die "$(cat said)"
echo 'due: renew apiserver' >task
! hactl maintenance --dry-run 2>said || die "nothing is due"
prints '' records
echo 'did: renewed apiserver' >task
mkdir https:
hactl maintenance --log-file ./https://me:s3cret@host 2>said || die "$(cat said)"
story | grep -q "^run .*: hactl maintenance --log-file URL (files $(sha256sum <hactl.yaml | cut -c 1-8)): succeeded after" || die "$(story)"
grep -q '"power-cut"\|"shutdown"' journal.hactl-seen || die "the node's events are not copied"
prints 'maintenance --log-file URL succeeded 0' records
echo 'failed: etcd: no room' >>task
! hactl maintenance 2>said || die "no failure"
prints 'maintenance failed 1' records
echo 'did: renewed apiserver' >task
echo 'exit 1' >"$tools/systemd-cat"
hactl maintenance 2>said || die "$(cat said)"
grep -q 'no node could record this run' said || die "$(cat said)"

: >first
story >/dev/null
grep -q '^m1: has no journal' gaps || die "$(cat gaps)"

hactl status -o json 2>gaps | jq -e '.nodes[0].booted | fromdate <= now' >/dev/null || die "no time of the boot"

# shellcheck shell=sh source-path=SCRIPTDIR disable=SC2015 # die follows any failure
# What a control-plane node does while etcd moves to machines, or back: templates/members/etcd-move.sh, and 'join' of member.sh.
. "$(dirname "$0")/lib.sh"
# shellcheck source=member-node
. "$tests/cli/member-node"

export mark="$lib/etcd-move" state="$lib/etcd-move.d" left="$lib/etcd-move.d/etcd.yaml" proxy=https://127.0.0.1:2389
export peers='e1=https://[2001:db8::1]:2380,m1=https://192.0.2.1:2380'
OWN='https://[::1]:2379' api=$manifests/kube-apiserver.yaml
assemble move lib/swap.sh lib/etcd-release.sh members/etcd-move.sh
assemble member members/member.sh

api_pod() { printf '    - %s\n' kube-apiserver "--etcd-servers=$1" --etcd-servers-overrides=/events#https://other:2379; }
etcd_pod() { printf '    - %s\n' etcd "$@" --name=m1 && echo '    name: etcd'; }
FIRST=--initial-cluster=m1=https://192.0.2.1:2380
# fresh [OPTION...]: of etcd. The first node has no --initial-cluster-state.
fresh() {
	new_node && printf %s "$OWN" >"$mark" && echo '  server: https://api' >"$top/etc/kubelet.conf"
	(umask 077 && api_pod "$OWN" >"$api" && etcd_pod "$FIRST" "$@" >"$manifests/etcd.yaml")
	files >before
}
uses() { api_pod "$1" | diff - "$api" || die "the API server does not use $1"; }
runs() { etcd_pod "$@" | diff - "$manifests/etcd.yaml" || die "etcd has another manifest"; }
is_as_before() { files | diff before - && [ ! -e "$state/trying" ] || die "something is left: $(cat said)"; }
has_ended() { prints '' ls -A "$lib"; }
ONE_STOP='stop,end kube-apiserver,restart'

for script in move member; do fresh && ends 2 $script how=other && prints "unknown word 'other'" cat said && is_as_before; done

# ---- the API server restarts, and etcd keeps running
fresh && ends 0 move how=to_proxy && uses "$proxy" && prints "$ONE_STOP" events
ends 0 move how=to_own && prints "$ONE_STOP" events && is_as_before
fresh && ends 3 move how=to_proxy broken=:2389 && prints "$ONE_STOP,$ONE_STOP" events && is_as_before
prints 'kube-apiserver does not come back: it was not healthy after 4 s' cat said
fresh && ends 0 move how=to_proxy && ends 3 move how=to_own broken=::1 && uses "$proxy"

for edit in /--etcd-servers=/d /--etcd-servers=/p; do
	fresh && sed -i $edit "$api" && files >before
	ends 2 move how=to_proxy && prints "$api must have one line '- --etcd-servers=URL'" cat said && prints '' events && is_as_before
done
fresh && ends 0 move how=to_proxy && : >"$mark" && ends 2 move how=to_own && prints '' events && uses "$proxy"

# After a power cut, the way back still leads to the node's own member.
fresh && ends 137 move how=to_proxy cut=restart && ends 3 move how=to_proxy broken=:2389 && is_as_before
fresh && ends 137 move how=to_proxy cut='end kube-apiserver' && ends 0 move how=to_proxy && uses "$proxy" && [ ! -e "$state/trying" ] || die "it is unfinished"

# ---- the member leaves. Its data goes only once it has ended.
fresh && echo mine >"$etcd_dir/mine" && ends 0 move how=leave && prints 'end etcd' events
prints kube-apiserver.yaml ls -A "$manifests" && prints mine ls "$etcd_dir" && etcd_pod "$FIRST" | diff - "$left" || die "the manifest is lost"
fresh && ends 1 move how=leave fails='end etcd' && prints keys cat "$etcd_dir/member/db"
ends 0 move how=leave && prints '' ls "$etcd_dir" && [ -s "$left" ] || die "the second attempt has lost the manifest"

# ---- the end
fresh && ends 137 move how=leave cut='end etcd' && ends 0 move how=end && has_ended && prints '' ls "$etcd_dir"
prints "$(printf 'ca.crt\nca.key')" ls "$etcd_pki"
ends 0 move how=end
# A move that was undone leaves the member all that it has.
fresh && ends 0 move how=to_proxy && ends 0 move how=to_own && ends 0 move how=end && has_ended && is_as_before

# ---- a restore abandons the move, and restarts nothing
fresh && ends 0 move how=to_proxy && ends 0 move how=abandon && prints '' events && has_ended && is_as_before
for option in '' --initial-cluster-state=new --initial-cluster-state=existing; do
	fresh ${option:+"$option"} && ends 0 move how=to_proxy && ends 0 move how=leave && ends 0 move how=abandon
	prints '' events && has_ended && uses "$OWN" && runs --initial-cluster-state=existing "$FIRST" && prints old cat "$etcd_pki/peer.key"
done

# ---- a member comes back: with its own manifest, the present peers, and no data
is_back() { runs --initial-cluster-state=existing "--initial-cluster=$peers" && prints '' ls "$etcd_dir"; }
for option in '' --initial-cluster-state=new --initial-cluster-state=existing; do
	fresh ${option:+"$option"} && ends 0 move how=leave && ends 0 member how=join && is_back && prints 'stop,end etcd,restart,start' events
done
prints 600 stat -c %a "$manifests/etcd.yaml"
ends 0 member how=join && is_back

# etcd has removed it, but it has not left. Its data is set aside.
is_kept() { prints keys cat "$lib/etcd-20270101T000000Z/member/db"; }
fresh && ends 0 member how=join && is_back && is_kept
fresh && ends 137 member how=join cut='end etcd' && ends 0 member how=join && is_back && is_kept
# The node's other pods need the kubelet, also after a failure.
fresh && ends 1 member how=join fails='end etcd' && prints 'stop,end etcd,start' events && prints keys cat "$etcd_dir/member/db"
fresh && rm "$manifests/etcd.yaml" && files >before && ends 1 member how=join && grep -q "^$left is missing" said && is_as_before || die "$(cat said)"

# shellcheck shell=sh disable=SC2154
# The parts of a move of etcd on a control-plane node. Comes after lib/swap.sh, and has its exit statuses.
# In: how, proxy (its URL), and mark, which has the API server's earlier URL.
#   to_proxy, to_own  restart the API server with that way to etcd
#   leave             ends a member that etcd has removed
#   end               deletes what the way back needed
#   abandon           before a restore: to_own and end, without waiting for anything
# shellcheck disable=SC2317,SC2329 # called by name
api=$manifests/kube-apiserver.yaml

# write_server URL
write_server() {
	mkdir -p "$new/manifests" && [ "$1" ] &&
		url=$1 awk '/^ *- --etcd-servers=/ { sub(/=.*/, "="); $0 = $0 ENVIRON["url"]; found++ } 1; END { exit found != 1 }' \
			"$api" >"$new/manifests/kube-apiserver.yaml" && return
	echo "$api must have one line '- --etcd-servers=URL'"
	exit 2
}
use_server() {
	write_server "$1"
	[ -e "$state/trying" ] || files_forget
	echo kube-apiserver >"$state/restarts" && : >"$state/trying" || exit 2
	swap place_manifests kube-apiserver
}
to_proxy() { use_server "$proxy"; }
to_own() { use_server "$(cat "$mark")"; }

leave() {
	mkdir -p "$state" && { [ ! -f "$manifests/etcd.yaml" ] || mv "$manifests/etcd.yaml" "$state"; } && sync -f "$state" &&
		pod_end TERM etcd && rm -rf "${etcd_dir:?}/member"
}
end() {
	[ -f "$manifests/etcd.yaml" ] ||
		rm -rf "${etcd_dir:?}/member" "$etcd_pki"/server.* "$etcd_pki"/peer.* "$etcd_pki"/healthcheck-client.* || return
	rm -rf "$state" "$mark" && sync -f "${mark%/*}"
}
# By its manifest, the restore finds a node that must join again. That member must not start a cluster meanwhile.
abandon() {
	if [ ! -f "$manifests/etcd.yaml" ]; then
		sed -i '/- --initial-cluster-state=/d; s/^\( *- \)etcd$/&\n\1--initial-cluster-state=existing/' "$state/etcd.yaml" &&
			mv "$state/etcd.yaml" "$manifests" || return
	fi
	write_server "$(cat "$mark")" && file_replace "$new/manifests/kube-apiserver.yaml" "$api" && end
}

case $how in to_proxy | to_own | leave | end | abandon) "$how" ;; *) echo "unknown word '$how'" && exit 2 ;; esac

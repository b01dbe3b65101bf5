# shellcheck shell=sh disable=SC2154
# Asks an API server what the node's kubelet must be allowed, with its certificate. Changes nothing, and prints a refusal.
# In: server (HOST:PORT), node.
conf=/etc/kubernetes/kubelet.conf
field() { sed -n "s/^ *$1: *\"\{0,1\}\([^\"]*\).*/\1/p" $conf | head -n 1; }
pem() { if [ "$(field "$1")" ]; then cat "$(field "$1")"; else field "$1-data" | base64 -d; fi; }

umask 077
dir=$(mktemp -d /run/hactl-proof.XXXXXX) || exit
trap 'rm -rf "$dir"' EXIT
trap exit HUP TERM
pem certificate-authority >"$dir/ca" && { pem client-certificate && echo && pem client-key; } >"$dir/client" || exit
url=$(field server)

# ask PATH [OPTION...]
ask() {
	path=$1
	shift
	status=$(curl -q -gsS --noproxy '*' --max-time 10 --cacert "$dir/ca" --cert "$dir/client" --connect-to "::$server" \
		-o "$dir/answer" -w '%{http_code}' "$@" "$url$path") || exit
	[ "$status" != 200 ] || return 0
	echo "HTTP $status: $(sed -n 's/^ *"message": "\(.*\)",$/\1/p' "$dir/answer" | head -n 1 | sed 's/\\"/"/g')"
	exit
}
ask "/api/v1/pods?resourceVersion=0&labelSelector=hactl-proof&fieldSelector=spec.nodeName=$node"
ask "/api/v1/nodes/$node/status?dryRun=All" -X PATCH -H 'Content-Type: application/merge-patch+json' -d '{}'

# Makes a kubelet use another API server than the one beside it from its next start on, or its own again. With its own, it
# starts etcd only after requests to that server have timed out (50 s), and its Node becomes NotReady.
# In: server (URL; empty: its own), for_good (yes: it does not return).
conf=/etc/kubernetes/kubelet.conf own=/var/lib/hactl/kubelet-server
if [ "${for_good:-}" ]; then
	own=
elif [ -z "$server" ]; then
	server=$(cat "$own") || exit
elif [ ! -s "$own" ]; then
	mkdir -p -m 700 "${own%/*}" && sed -n 's/^ *server: *//p' "$conf" >"$own" || exit
fi
umask 077
text=$(sed "s#^\( *server: \).*#\1$server#" "$conf") && printf '%s\n' "$text" | file_stage "$conf" || exit
{ [ -z "$own" ] || sync -d "$own"; } && file_commit "$conf" || exit
[ -z "$own" ] || [ "$(cat "$own")" != "$server" ] || rm -f "$own"

# shellcheck shell=sh disable=SC2154
# Gives the kubelet another API server, once that answers. In: server (URL), restarts (yes: restart the kubelet).
conf=/etc/kubernetes/kubelet.conf
answers() { ! command -v curl >/dev/null || curl -q -gsk --noproxy '*' --max-time 5 -o /dev/null "$server/livez"; }
answers || { sleep 3 && answers; } || { echo "the node does not reach $server; check 'hactl status'" >&2 && exit 1; }
umask 077
text=$(sed "s#^\( *server: \).*#\1$server#" $conf) && printf '%s\n' "$text" | file_stage $conf && file_commit $conf || exit
rm -f /var/lib/hactl/kubelet-server # see kubelet-server.sh
[ -z "$restarts" ] || restart_kubelet

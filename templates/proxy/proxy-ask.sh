# shellcheck shell=sh disable=SC2154
# Asks the API through the node's proxy, as its kubelet does. Changes nothing. Prints nothing if any answer comes, and
# otherwise curl's error, and then the rule that redirects the proxy's port, if there is one.
# In: endpoint (HOST:PORT).
command -v curl >/dev/null || exit 0
said=$(curl -q -gsSk --noproxy '*' --max-time 2 -o /dev/null "https://$endpoint/livez" 2>&1) && exit 0
printf '%s\n' "${said#curl: * }" | head -n 1
port=${endpoint##*:}
case $endpoint in \[*) tool=ip6tables ;; *) tool=iptables ;; esac
{ $tool -t nat -S || :; nft list ruleset; } 2>/dev/null | grep -v KUBE- |
	grep -Ei -m 1 "dport $port .*(dnat|redirect)" | sed 's/^[[:space:]]*//' | cut -c 1-300

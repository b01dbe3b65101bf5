# shellcheck shell=sh disable=SC2154
# Gives the kubelet another serving certificate for the key that it has. Puts the earlier one back if it then does not run.
# In: cert, restarts (yes, or empty), address (of the node), kubelet_file. Prints the time of the restart.
set -eu
file=${kubelet_pki:-/var/lib/kubelet/pki}/kubelet.crt
kept=$(mktemp -d /run/hactl-serving.XXXXXX)
trap 'rm -rf "$kept"' EXIT

pid() { systemctl show -p MainPID --value kubelet; }
answers() { curl -q -gsk --noproxy '*' --max-time 3 -o /dev/null "https://$address:${port:-10250}/healthz" 2>/dev/null; }
# Without curl, or at another address, it is enough that the same process stays.
starts() {
	restart_kubelet || :
	started=$(pid)
	for _ in $(seq 30); do
		if [ "$started" = 0 ] || [ "$(pid)" != "$started" ]; then return 1; fi
		if answers; then return 0; fi
		sleep 0.3
	done
}

port=$(sed -n 's/^port: *\([0-9]*\).*/\1/p' "$kubelet_file")
case $address in *:*) address="[$address]" ;; esac
cp -p "$file" "$kept/new"
printf '%s\n' "$cert" >"$kept/new"
file_swap "$kept/new" "$file"
[ "$restarts" ] || exit 0
date -u +%Y-%m-%dT%H:%M:%SZ
# A kubelet can panic by chance while cAdvisor starts, so only a second failure speaks against the certificate.
if starts || starts; then exit 0; fi
[ -z "$(files_restore)" ] || { echo "the kubelet does not start, and hactl cannot restore $file; check 'journalctl -u kubelet' on the node" >&2 && exit 1; }
restart_kubelet || :
echo "the kubelet does not start, and has its earlier certificate again; check 'journalctl -u kubelet' on the node" >&2
exit 1

# Adds the cluster to the exceptions of the container runtime's proxy, and restarts the runtime.
# In: unit (containerd or crio), known (its exceptions so far, between commas), direct (those to add).
set -eu
dir=/etc/systemd/system/$unit.service.d
list=$(printf '%s\n' "$known,$direct" | tr , '\n' | awk 'NF && !seen[$0]++' | paste -sd ,)
umask 022
mkdir -p "$dir"
# The last EnvironmentFile wins over all other settings.
printf '# Written by hactl.\nno_proxy=%s\nNO_PROXY=%s\n' "$list" "$list" >"$dir/hactl-no-proxy.env"
printf '# Written by hactl.\n[Service]\nEnvironmentFile=-%s\n' "$dir/hactl-no-proxy.env" >"$dir/zz-hactl-no-proxy.conf"
systemctl daemon-reload
systemctl restart "$unit"

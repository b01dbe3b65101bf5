# Keeps an OpenSSH connection open until stdin ends, and always cleans up.
# In: hactl_dir, with ssh's configuration.
trap : HUP INT TERM # these end ssh and cat, and this shell cleans up
trap '' PIPE
command -v ssh >/dev/null || echo "ssh is not installed on this machine; install openssh-client" >"$hactl_dir/log"
if ssh -E "$hactl_dir/log" -F "$hactl_dir/conf" -f -N -M -S "$hactl_dir/ctl" node; then
	echo up.
else
	echo no.
fi
cat >/dev/null
[ ! -S "$hactl_dir/ctl" ] || ssh -F none -S "$hactl_dir/ctl" -O exit node 2>/dev/null
rm -rf "$hactl_dir"

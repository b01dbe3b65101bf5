# Runs an ssh-agent until stdin ends. In: hactl_dir.
trap : HUP INT TERM
trap '' PIPE
ssh-agent -D -a "$hactl_dir/agent" >/dev/null &
until SSH_AUTH_SOCK="$hactl_dir/agent" ssh-add -l >/dev/null 2>&1; [ $? != 2 ] || ! kill -0 $!; do sleep 0.01; done
echo up.
cat >/dev/null
kill $!
rm -rf "$hactl_dir"

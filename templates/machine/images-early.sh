# Starts to pull images in the background, for at most 15 minutes, unless the same ones are under way. The locked file
# begins with the ID of the process, which probe.sh ends before it tests the disk.
# In: puller (images-pull.sh), and its version, repository, socket and names.
export version repository socket names
wanted="$version,$repository,$socket,$names"
exec 9>>/run/hactl-pull
if ! flock -n 9; then
	read -r pid pulled </run/hactl-pull
	[ "$pulled" != "$wanted" ] || exit 0
	kill "$pid"
	flock -w 5 9 || exit 0
fi
how=early timeout 900 sh -c "$puller" </dev/null >/dev/null 2>&1 &
printf '%s %s\n' $! "$wanted" >/run/hactl-pull

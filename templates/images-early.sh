# Starts to pull images in the background, for at most 15 minutes, unless that is under way. The locked file has the ID
# of the process, which probe.sh ends before it tests the disk.
# In: puller (images-pull.sh), and its version, repository, socket and names.
export version repository socket names
exec 9>>/run/hactl-pull
flock -n 9 || exit 0
how=early timeout 900 sh -c "$puller" </dev/null >/dev/null 2>&1 &
echo $! >/run/hactl-pull

# Starts a service that synchronizes the clock, if none runs.
[ "$(timedatectl show -p NTPSynchronized --value 2>/dev/null)" != yes ] || exit 0
units='chrony chronyd ntp ntpd ntpsec ntpd-rs openntpd ptp4l systemd-timesyncd'
# shellcheck disable=SC2086 # a list
! systemctl is-active $units | grep -qx active || exit 0
change "start time synchronization" || exit 0
for unit in $units; do
	! systemctl -q enable --now "$unit" 2>/dev/null || break
done
for _ in $(seq 20); do
	[ "$(timedatectl show -p NTPSynchronized --value 2>/dev/null)" != yes ] || exit 0
	sleep 0.5
done
echo "hactl: the clock is not synchronized yet; check that the node reaches its time servers"

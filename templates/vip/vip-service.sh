# ---- The watcher as a service of systemd, which starts and stops with keepalived.

# SELinux confines a script by its label, which a relabel changes. It does not confine the shell of a service.
unit() {
	cat <<END
# Written by hactl.
[Unit]
Description=hactl's check for the VIP of the Kubernetes API
PartOf=keepalived.service
Before=keepalived.service
StartLimitIntervalSec=0

[Service]
ExecStart=/bin/bash $script watch
SyslogIdentifier=hactl-vip
Restart=always
RestartSec=1
WatchdogSec=15
NotifyAccess=all
TimeoutStopSec=2
LimitCORE=0
# A busy machine must not look like a failed API server.
Nice=-19
OOMScoreAdjust=-900
END
}

# Starts it, or replaces the one that runs. Returns when it has written its claim.
install_service() {
	local file=/etc/systemd/system/hactl-vip.service
	[[ $(unit) == "$(cat $file 2>/dev/null)" ]] || { (umask 022 && unit >$file) && systemctl daemon-reload; } || return
	systemctl stop hactl-vip && rm -f "$run".{state,restarted} && systemctl start hactl-vip || return
	for _ in {1..300}; do
		[[ ! -s $run.state ]] || return 0
		sleep 0.1
	done
	echo "the VIP's check does not start; check 'journalctl -u hactl-vip'" >&2
	return 1
}

# For keepalived, where this file and keepalived.conf were copied to the node without hactl.
start_service() { systemctl -q is-active hactl-vip || (flock 9 && { systemctl -q is-active hactl-vip || install_service; }) 9>"$run.lock"; }

# shellcheck shell=bash
# A clock for the real watcher, which check-script.sh puts after its functions. Time passes only while no question is
# open, except those to a server that hangs. After each half second, the watcher waits until the test opens the FIFO 'go'.
# shellcheck disable=SC2034,SC2154 # shared with the check
for name in hear heard act relay run_curl; do eval "real_$(declare -f $name)"; done
declare -A asked server=([own]=12 [again]=12 [entry]=9 [0]=13 [1]=11)
now=1000000 pause_at=$now
clock() { :; }

run_curl() { real_run_curl "$1" "$2" 0; } # no time limit
# Waits until the helper takes the question. Only a rival answers arping.
ask() {
	[[ ! ${asked[$1]} && ($1 != rival || -e taken) ]] || return 0
	asked[$1]=$now
	: >"$run.ask.$1"
}
# If curl starts again with other options, it has dropped a question.
relay() {
	local files=$has_files
	real_relay "$@"
	[[ ! $skip && $files == "$has_files" ]] || { kill "$pid" && wait "$pid"; echo "$1 dropped"; }
}
heard() {
	local name=${1%% *} line=$1
	[[ ${server[$name]} && $1 != *dropped ]] && line="${1% *} $((now - asked[$name]))"
	unset 'asked[$name]'
	if [[ $1 == *dropped ]]; then ask "$name"; else real_heard "$line"; fi
}

expects_report() {
	local name
	for name in "${!asked[@]}"; do
		[[ ${server[$name]} && $(<"does.${server[$name]}") == hangs ]] || return 0
	done
	return 1
}
await_background() {
	local job
	jobs -pr >running
	for job in $(<running); do [[ " ${helpers[*]} " == *" $job "* ]] || wait "$job"; done
}
pause() {
	await_background
	: >paused
	: <go
	pause_at=$((now + 500))
	[[ ! -e moved ]] || { rm moved && asked[address]=$now; }
}
hear() {
	if expects_report; then
		pause_ms=3600000 real_hear
	elif ((now < pause_at)); then
		((now += pause_ms))
	else
		pause
	fi
}
act() {
	real_act
	await_background
}

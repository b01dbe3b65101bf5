# shellcheck shell=bash
# A client in a pod's network. Runs until SIGTERM, or the end of the pod. Prints "pid PID", and then a line for each
# attempt: "dns|api|service|watch ok|failed MS", where MS is the time since it began.
# Arguments: the pod's root directory, the addresses of the Service kubernetes and of the drill's Service, the name of
# that Service, and the UIDs of its pods.
root=$1 api=$2 service=$3 name=$4
shift 4
DNS_PORT=53 API_PORT=443 SERVICE_PORT=8080
EVERY=0.3 LIMIT=2
IDLE=30 PING=15 # client-go sends a ping after this much silence, and waits this long for the answer
WATCHES=12      # kube-proxy chooses at random: of three servers, one is left out in less than 1 % of the drills
SERVICES=/api/v1/namespaces/kube-system/services
LC_ALL=C

command -v openssl >/dev/null || { echo "openssl is not installed; install it" >&2; exit 1; }
account=$root/var/run/secrets/kubernetes.io/serviceaccount
token=$(cat "$account/token") || exit
resolver=$(awk '$1 == "nameserver" { print $2; exit }' "$root/etc/resolv.conf")
domain=$(awk '$1 == "search" { print $3 }' "$root/etc/resolv.conf")
[[ $api != *:* ]] || api=[$api]
tls=(openssl s_client -quiet -connect "$api:$API_PORT" -CAfile "$account/ca.crt" -verify_return_error)

clock() {
	read -r now _ </proc/uptime
	now=$((10#${now/./} * 10))
}

report() { clock; echo "$1 $2 $((now - $3))"; }

# These append to $bytes, as escapes for printf.
add() { local more; printf -v more '\\x%02x' "$@"; bytes+=$more; }
add_text() { # after its length, as in DNS and HPACK
	local n=${#1}
	if ((n >= 127)); then
		add 127
		for ((n -= 127; n >= 128; n /= 128)); do add $((n % 128 + 128)); done
	fi
	add "$n"
	bytes+=$1
}

# ---- new connections ----

ask_dns() {
	local bytes='' label
	add 0 1 1 0 0 1 0 0 0 0 0 0
	for label in kubernetes default ${domain//./ }; do add_text "$label"; done
	add 0 0 1 0 1
	{
		printf %b "$bytes" | sed '' >&5 # bash, and the dd of uutils, would send a packet for each line
		[[ $(timeout $LIMIT od -An -N4 -tx1 <&5) = *0 ]] # the response code
	} 5<>"/dev/udp/$resolver/$DNS_PORT"
}

ask_api() {
	[[ $(printf 'GET %s HTTP/1.0\r\nAuthorization: Bearer %s\r\n\r\n' "$SERVICES/$name" "$token" |
		timeout $LIMIT "${tls[@]}") = HTTP/1.?' 200 '* ]]
}

# Prints the UID of the pod that answers.
ask_service() {
	# shellcheck disable=SC2016 # the inner shell expands it
	timeout $LIMIT bash -c 'read -r uid <"/dev/tcp/$0/$1" && echo "$uid"' "$service" $SERVICE_PORT
}

attempt() {
	clock
	if "ask_$1" >/dev/null; then report "$1" ok "$now"; else report "$1" failed "$now"; fi
}

# ---- an idle watch, in HTTP/2 (RFC 9113), because no common program sends its pings ----

DATA=0 HEADERS=1 RESET=3 SETTINGS=4 PING_FRAME=6

send() { # send TYPE FLAGS STREAM [PAYLOAD]
	local bytes='' plain=${4//\\x??/.}
	add 0 $((${#plain} / 256)) $((${#plain} % 256)) "$1" "$2" 0 0 0 "$3"
	printf %b "$bytes$4" >&5
}

# receive SECONDS: sets frame to the bytes of the next one. The status is over 128 if none came.
receive() {
	local c i size=9
	frame=()
	for ((i = 0; i < size; i++)); do
		IFS='' read -r -d '' -n 1 -t "$1" -u 6 c || return
		printf -v 'frame[i]' %d "'$c"
		((i != 2)) || size=$((9 + frame[1] * 256 + frame[2]))
	done
}

request_watch() {
	local bytes=''
	printf 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n' >&5
	send $SETTINGS 0 0
	add 130 135 1 && add_text kubernetes # GET, https, :authority
	add 4 && add_text "$SERVICES?watch=1&fieldSelector=metadata.name%3D$name"
	add 15 8 && add_text "Bearer $token"
	send $HEADERS 5 1 "$bytes"
}

# Returns when the watch has ended. $heard is when it last worked.
follow_watch() {
	local works=''
	while receive $IDLE || { (($? > 128)) && [ "$works" ] && send $PING_FRAME 0 0 12345678 && receive $PING; }; do
		clock
		if ((frame[3] == HEADERS && frame[9] == 136)); then # status 200
			works=yes
			[ -z "$heard" ] || report watch failed "$heard"
			report watch ok "$now"
		fi
		[ -z "$works" ] || heard=$now
		case ${frame[3]}:$((frame[4] & 1)) in
		"$SETTINGS:0") send $SETTINGS 1 0 ;;
		"$DATA:1" | "$HEADERS:1" | "$RESET":*) return ;;
		esac
	done
}

keep_watching() {
	local heard='' began
	trap 'kill $!; exit' TERM
	trap '' PIPE
	while [ -e "$root" ]; do
		clock
		began=$now
		coproc { exec "${tls[@]}" -alpn h2; }
		{ request_watch && follow_watch; } 5>&"${COPROC[1]}" 6<&"${COPROC[0]}"
		kill $!
		wait
		[ -z "$heard" ] || report watch failed "$heard"
		clock
		((now - began > 1000)) || sleep 1 # client-go pauses only after a very short watch
	done
}

exec 2>/dev/null
trap 'kill $(jobs -p); wait' EXIT
trap 'exit 0' TERM
echo "pid $$"
for uid; do # a Service that lacks a pod would hide its loss
	until [ "$(ask_service)" = "$uid" ] || [ ! -e "$root" ]; do
		echo "service failed 0"
		sleep $EVERY
	done
done
# No request comes between the watches, so that a proxy's round robin gives one to each server.
while ((WATCHES-- > 0)); do
	keep_watching &
	sleep $EVERY
done
while [ -e "$root" ]; do
	for what in dns api service; do attempt $what & done
	sleep $EVERY
done

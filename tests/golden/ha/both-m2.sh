#!/bin/bash
# Written by hactl. 'hactl apply' overwrites your changes.
#
# Watches this node's API server, and tells keepalived how strong this node's claim to the VIP is.
# 'journalctl -t hactl-vip' has each change, with its reason.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export LC_ALL=C
node='m2' self='10.230.255.12:6443' own='10.230.255.12:6443' others=('10.230.255.13:6443' '10.230.255.11:6443') earlier=1
vip='10.230.255.168' entry='10.230.255.168:6443' arp='10.230.255.168' interface='eth0' api_port=6443 etcd_port=2379
priority=225 preempt=0 advert_ms=200
pki=/etc/kubernetes/pki etcd_pki=/etc/kubernetes/pki/etcd
script=/etc/keepalived/check_apiserver.sh run=/run/hactl-vip

has_vip() { [[ $(ip -o addr show to "$vip") ]]; }

# keepalived runs vip.notify through this script. Calls wait for each other, and one for a state that the node
# has left meanwhile does nothing, so that it cannot undo a later one.
notify=/usr/local/sbin/move
if [ "${1:-}" = INSTANCE ]; then
	exec 9>/run/hactl-vip.notify-lock
	flock 9
	if has_vip; then holds=MASTER; else holds=; fi
	case $3 in
	MASTER) [ "$holds" ] || exit 0 ;;
	*) [ ! "$holds" ] || exit 0 ;;
	esac
	timeout -k 5 60 $notify "$@" 9>&-
	exit
fi

# ---- The decision. It reads no clock and no file: all times are milliseconds, and $now is the present.
# A holder gives way only to a node that is clearly better, and has been for a while. If all are alike, or it cannot
# tell, it stays. The one exception is a holder that is cut off from all others.
#
# In: the heard_ functions, preempt, advert_ms, and earlier (how many of the other nodes come before this one).
# Out: decide sets verdict, which is one of
#   ready     this node can hold the VIP
#   worse     node $better is clearly better; this one holds the VIP only if no other takes it
#   cut-off   this node does not serve, and reaches no other
#   unheard   another node has taken the VIP, too, because VRRP packets are lost

DOUBT_MS=150      # after so long without an answer, the others are asked, too
QUICK_MS=250      # no node is clearly better than this
WHILE_MS=350      # the shortest while; keepalived adds two to three adverts, in which this node can still recover
SLOW_MS=1000      # from here on, a while is long because machines are slow
LONG_WHILE_MS=4000
NEVER=-1000000000

verdict=ready holds=0 took=$NEVER
grade=serves served=$NEVER steady=0 waits=0 # waits: since when no quick answer has come; 0 if one has
slowest=0 slowest_at=$NEVER restless=$NEVER
since=() count=() sum=() answered=() better='' unreached=0
rival='' rival_since=0 rival_at=$NEVER was_alone=0 aside=0 entry_served=0

has_doubt() { [[ $grade != serves ]] || ((waits && now - waits >= DOUBT_MS)); }
has_rival() { ((now - rival_at < 1500)); }
is_restless() { ((holds && now - restless < 60000)); }

heard_vip() { # 1 or 0: this node holds it
	((holds || !$1)) || took=$now
	holds=$1 restless=$NEVER
	[[ $verdict == cut-off ]] || rival_at=$NEVER
}
heard_nothing() { ((waits)) || waits=$now; } # this node's server has been asked
heard_knock() { ((unreached)) || unreached=$now; } # the others' ports have been tried
heard_port() { unreached=0; }
heard_entry() { [[ $1 != serves ]] || entry_served=$now; } # GRADE, of the VIP itself

# An answer ends the lead of each node that needs at least half as long.
heard_own() { # GRADE MS
	local i
	grade=$1
	[[ $1 == serves ]] && (($2 <= QUICK_MS)) || steady=0
	[[ $1 == serves ]] || { heard_nothing && return; }
	served=$now
	((steady)) || steady=$now
	(($2 < slowest && now - slowest_at < 10000)) || slowest=$2 slowest_at=$now
	(($2 > QUICK_MS)) || waits=0 unreached=0
	for i in "${!since[@]}"; do
		(($2 > QUICK_MS && $2 * count[i] >= 2 * sum[i])) || unset "since[$i]"
	done
	[[ ! $better || ${since[better]:-} ]] || ((preempt && !holds && now - steady < 3000)) || better=''
}

# Sets while_ms for a node that has answered each question since ${since[$1]}. The slower all answers are, the longer it is.
measure_while() {
	while_ms=$((20 * sum[$1] / count[$1]))
	((now - slowest_at >= 10000 || while_ms >= 3 * slowest)) || while_ms=$((3 * slowest))
	is_slow=$((while_ms >= SLOW_MS))
	# After a lost quorum, each server needs its own time to recover.
	((while_ms < LONG_WHILE_MS && since[$1] - waits < 4000)) || while_ms=$LONG_WHILE_MS
	[[ $grade != refuses && $grade != unready ]] || while_ms=0 is_slow=0
	((while_ms >= WHILE_MS)) || while_ms=$WHILE_MS
}

# If a node becomes slow as soon as it has the VIP, the load has come with the VIP, and would move on with it.
load_follows() {
	((holds && is_slow && now - served < 10000)) || return
	((now - took < 20000)) || is_restless || return
	restless=$now
}

# The first answer only begins a lead: it may have waited for an election, or for a new connection.
heard_other() { # NUMBER GRADE MS
	local while_ms is_slow
	[[ $2 == fails ]] || unreached=0
	[[ $2 == serves ]] || { unset "since[$1]" && return; }
	answered[$1]=$now
	has_doubt || return 0
	[[ ${since[$1]:-} ]] || { since[$1]=$now count[$1]=0 sum[$1]=0 && return; }
	((count[$1]++, sum[$1] += $3))
	measure_while "$1"
	((now - since[$1] < while_ms)) || [[ $better ]] || load_follows || better=$1
}

heard_rival() { # NUMBER: that node has the VIP
	((holds)) || [[ $verdict == cut-off ]] || return 0
	has_rival || rival_since=$now was_alone=$((now - took > 2500))
	rival=$1 rival_at=$now
}
# Within two adverts, VRRP itself ends the contest of two holders.
is_contested() { ((holds && rival_at - rival_since >= 2 * advert_ms && now - rival_at < 500)); }
# The earlier holder gives way, since clients already follow the new one. Of two new ones, the later node does.
must_yield() { ((was_alone || rival >= ${#others[@]} - earlier)) && ((now - ${answered[rival]:-$NEVER} < 1000)); }
must_announce() { is_contested && ! has_doubt && ! must_yield; }

is_unheard() {
	((!aside)) || { ((now - entry_served < 2000 && now - aside < 3600000)) && return; }
	aside=0
	is_contested && must_yield && ((was_alone || now - rival_since >= 6000)) && aside=$now entry_served=$now
}

# To a node whose packets a firewall rejects, the others seem to have stopped. But then one of them takes the VIP.
is_cut_off() {
	has_doubt && ((now - served >= 1000 && ${#since[@]} == 0)) || return
	((unreached && now - unreached >= 1200 && now - unreached >= 3 * slowest)) && return
	has_rival && { is_contested || [[ $verdict == cut-off ]]; } && ((now - ${answered[rival]:-$NEVER} >= 1000))
}

decide() {
	if is_unheard; then
		verdict=unheard
	elif is_cut_off; then
		verdict=cut-off better=${better:-0} # afterwards, it must serve first
	elif [[ $better ]]; then
		verdict=worse
	else
		verdict=ready
	fi
}

# ---- Questions: one curl for each server, which keeps its connection.
# Between two questions, curl waits until a FIFO is opened. It reports "NAME GRADE MS", where GRADE is
#   serves    the server reads from etcd
#   unready   it still does, but /readyz fails: it starts, or shuts down
#   refuses   nothing listens
#   fails     anything else, such as a timeout or an expired certificate
# It also reports "blind REASON" if it cannot ask, or cannot see all, and "admitted" when the own server accepts its login.

QUESTIONS=60 # for each connection; only a new one shows that a certificate has expired
readyz='readyz?exclude=etcd&exclude=etcd-readiness'
object=api/v1/namespaces/default/services/kubernetes # the kubelet's certificate may read it
kubelet_cert=/var/lib/kubelet/pki/kubelet-client-current.pem

# ask NAME: does nothing while the last question is open.
ask() { : <>"$run.ask.$1"; }

# run_curl NAME SERVER SECONDS: prints errors, and "STATUS SECONDS TLS_ERROR" for the FIFO and for both parts of a question.
run_curl() {
	local options=() urls=("https://$2/$readyz" "https://$2/$object") i
	[[ $2 != /* ]] || options=(--unix-socket "$2") urls=(http://localhost/alive{,}) # HAProxy's own verdict
	[[ ! $cert ]] || options+=(--cert "$cert")
	if [[ $ca ]]; then options+=(--cacert "$ca"); else options+=(--insecure); fi
	for ((i = 0; i < QUESTIONS; i++)); do
		options+=(-o /dev/null "file://$run.ask.$1" -o /dev/null "${urls[0]}" -o /dev/null "${urls[1]}")
	done
	exec "${curl[@]}" -q -gsS --http1.1 --noproxy '*' --max-time "$3" \
		-w "$to%{http_code} %{time_total} %{ssl_verify_result}\n" "${options[@]}"
} 2>&1

# Reads one transfer. Sets status, tls, error (curl's exit status), and adds to ms.
read_transfer() {
	local seconds
	error=0
	while read -r status seconds tls; do
		case $status$seconds in
		curl:\(*) error=${seconds//[()]/} ;;
		[0-9][0-9][0-9][0-9]*.*) ms=$((ms + 10#${seconds%.*} * 1000 + 10#${seconds: -6:3})) && return ;;
		esac
	done
	return 1
}

# grade READYZ OBJECT: by their HTTP status. A server that refuses a request with 401, 403 or 429 still works.
grade() {
	case $1,$2,$error in
	[1-4]??,[1-4]??,*) grade=serves ;;
	5??,200,*) grade=unready ;;
	*,7) grade=refuses ;;
	*) grade=fails ;;
	esac
}

# Reports curl's answers until it ends, or must start again with other options. Clients may use another name or CA than
# this check, so of all faults of a server's certificate only its expiry (10) counts.
relay() {
	local status tls error ms ready grade files=$has_files last=''
	while read_transfer; do
		((error != 37)) || { echo "blind curl-denied" && sleep 5 && return; }
		ms=0
		read_transfer && ready=$status && read_transfer || return
		case $error,$tls in
		60,10) ;;
		35,* | 51,* | 60,* | 77,*) [[ ! $ca ]] || { skip=ca && return; } ;;
		58,*) [[ ! $cert ]] || { skip=cert && return; } ;;
		esac
		find_files && [[ $files == "$has_files" ]] || return
		grade "$ready" "$status"
		echo "$1 $grade $ms"
		[[ $1 != own || $status != 40[13] ]] || echo "blind certificate"
		[[ $1 != own || $status != 200 || $last == 200 ]] || echo admitted
		last=$status
	done
}

find_files() {
	has_files=
	[[ ! -r $kubelet_cert ]] || has_files+=' cert'
	[[ ! -r $pki/ca.crt ]] || has_files+=' ca'
}

# keep_asking NAME SERVER SECONDS: SERVER is HOST:PORT, or the path of a socket.
keep_asking() {
	local has_files cert ca skip='' skipped='' pid curl=(curl) to='%{stderr}'
	until type -P curl >/dev/null; do echo "blind no-curl" && sleep 5; done
	[[ ! $(curl -V) =~ ^curl\ 7\.([0-5].|6[0-2])\. ]] || curl=(stdbuf -oL curl) to= # which has no %{stderr}
	while :; do
		find_files
		skipped=${skip:+$skipped $skip} skip='' cert='' ca=''
		[[ $has_files != *cert* || $skipped == *cert* ]] || cert=$kubelet_cert
		[[ $has_files != *ca || $skipped == *ca* ]] || ca=$pki/ca.crt
		exec 4< <(run_curl "$@")
		pid=$!
		relay "$1" <&4
		kill "$pid" 2>/dev/null
		sleep 0.05 # in case curl cannot start
		type -P curl >/dev/null || return # the watcher starts again
	done
}

# ---- The network: whether the other nodes can be reached, and whether one of them has the VIP, too.

host_of() { host=${1%:*} host=${host#[} host=${host%]}; }

# A node's kernel takes or refuses a connection, however slow its API server is. Reports "port", or bash's "... refused".
knocks=()
knock() {
	local other host pid
	for pid in $(jobs -pr); do [[ " ${knocks[*]} " != *" $pid "* ]] || kill "$pid"; done
	knocks=()
	for other in "${others[@]}"; do
		host_of "$other"
		{ : <>"/dev/tcp/$host/${other##*:}" && echo port; } >&3 2>&3 &
		knocks+=($!)
	done
}

# who_else SECONDS: prints the MAC address of another machine that answers for the VIP, or announces it.
who_else() { timeout "$1" arping -D -w 60 -I "$interface" "$arp" 2>/dev/null | grep -oE '(..:){5}..'; }
announce() { arping -U -c 1 -I "$interface" "$arp" >/dev/null 2>&1 & }
can_arp() { [[ $arp != *:* && ${#others[@]} != 0 ]] && type -P arping >/dev/null; }

# Reports "rival NUMBER", and never returns. A MAC address must belong to one node: a router may answer for every address.
keep_listening() {
	local mac i host owners
	while : <"$run.ask.rival"; do
		owners=()
		mac=$(who_else 60) || { sleep 1 && continue; }
		for i in "${!others[@]}"; do
			host_of "${others[i]}"
			! ip neigh show to "$host" | grep -iq "$mac" || owners+=("$i")
		done
		if [[ ${#owners[@]} == 1 ]]; then echo "rival ${owners[0]}"; else sleep 2; fi
	done
}

# ---- The watcher: asks, hands each report to the decision, and writes the result for keepalived and 'hactl status'.
# All reports arrive as lines on descriptor 3. While all is well, it starts almost no process.

LOOK_MS=400 BACKUP_LOOK_MS=1000 HURRY_MS=100

clock() { read -r now _ </proc/uptime && now=$((10#${now/./} * 10)); }
declare -A due
# every MS NAME: succeeds if so much time has passed since it last did.
every() { ((now - ${due[$2]:-$NEVER} >= $1 - 20)) && due[$2]=$now; }

# keepalived adds the number in $run.claim to this node's priority; -254 takes the node out of VRRP. A holder has the
# highest priority, so that no node takes the VIP from it. With a lower one, the VIP moves only if another node takes it.
claim=''
write_claim() { echo "$claim" >"$run.claim"; }
# restorecon gives it a type that keepalived cannot read.
label_claim() { [[ ! -e /sys/fs/selinux/enforce ]] || chcon -t keepalived_var_run_t "$run.claim" 2>/dev/null; }
set_claim() {
	local before=$claim
	case $verdict in
	ready) claim=$((holds && !preempt ? 254 - priority : 0)) ;;
	worse) claim=$((1 + holds - priority)) ;;
	*) claim=-254 ;;
	esac
	[[ $claim == "$before" ]] || write_claim
}
# keepalived 2.2.8 to 2.3.2 overwrites the file with its init_file when it starts.
restore_claim() {
	local found=''
	[[ -e $run.claim ]] || return 0 # keepalived has stopped
	read -r found 2>/dev/null <"$run.claim"
	[[ $found == "$claim" ]] || write_claim
}

blind='' blind_at=$NEVER
write_state() {
	local note=-
	((now - blind_at < 8000)) || blind=''
	! is_restless || note=restless
	[[ $verdict != worse ]] || ((!holds || now - changed < 3 * advert_ms + 2000)) || note=unwanted
	printf '%-60s\n' "$((now / 1000)) $verdict $note ${blind:--}" 1<>"$run.state" # never empty
	((served < 0)) || echo $((served / 1000)) 1<>"$run.served"
}
heard_blind() {
	[[ $1 == "$blind" ]] || echo "the check cannot see all: $1; run 'hactl status'"
	blind=$1 blind_at=$now
}

tell_change() {
	case $verdict,$grade in
	ready,*) echo "this node can hold the VIP" ;;
	worse,serves) echo "giving way: ${others[better]} serves, and this node is slow or hangs" ;;
	worse,unready) echo "giving way: ${others[better]} serves, and this node is not ready" ;;
	worse,*) echo "giving way: ${others[better]} serves, and this node does not" ;;
	cut-off,*) echo "giving the VIP up: this node does not serve, and is cut off from the other control-plane nodes" ;;
	unheard,*) echo "giving the VIP up: ${others[rival]} has it, too, so VRRP packets are lost" ;;
	esac
}

changed=0
act() {
	local before=$verdict
	[[ $verdict != unheard || -e $run.rival ]] || aside=0
	decide
	if [[ $verdict != "$before" ]]; then
		changed=$now
		[[ $before,$verdict == cut-off,worse ]] || tell_change
		[[ $before != unheard ]] || rm -f "$run.rival"
		[[ $verdict != unheard ]] || : >"$run.rival"
		[[ $before,$verdict,$grade,$holds != ready,worse,unready,1 ]] || say_goodbye
	fi
	set_claim
}

# A node that is in doubt compares itself often, but only while that can still move the VIP. "again" asks this node over a
# second connection, so that one curl that hangs moves nothing.
ask_all() {
	local i pace=$((holds && now - waits < 10000 ? HURRY_MS : 500))
	[[ ! $better ]] || pace=1000
	! has_rival || pace=$HURRY_MS
	every $pace others || return 0
	ask own && ask again
	((holds || now - served < 10000)) || [[ $verdict != worse ]] || return 0 # no answer of others could help it
	for i in "${!others[@]}"; do ask "$i"; done
	has_doubt && ((${#others[@]} && ${#since[@]} == 0 && now - waits >= DOUBT_MS + HURRY_MS)) &&
		has_joined && every 1000 knock && heard_knock && knock
}

# Sets pause_ms: until the next step, if no report comes.
look() {
	local name look_ms=$((holds ? LOOK_MS : BACKUP_LOOK_MS))
	! every $look_ms own || { ask own && heard_nothing; }
	pause_ms=$((waits ? HURRY_MS / 2 : due[own] + look_ms - now))
	! { has_doubt || has_rival; } || { ask_all; pause_ms=$((holds ? HURRY_MS / 2 : 250)); }
	((!holds)) || ! every 20000 warm || for name in again "${!others[@]}"; do ask "$name"; done # a starved node needs seconds to connect
	((!aside)) || { ! every 500 entry || ask entry; pause_ms=250; }
	((!holds)) && [[ $verdict != cut-off ]] || ! every $HURRY_MS rival || ask rival
	! must_announce || ! every $HURRY_MS announce || announce
}

look_for_vip() {
	local has=0
	! has_vip || has=1
	((has || !holds)) || : >>"$run.lingers" # tend_node resets the connections
	((!has || holds)) || { reset_own_clients & }
	((has == holds)) || heard_vip $has
}

heard() { # LINE
	local name=${1%% *} what=${1#* } ms=${1##* }
	what=${what%% *}
	case $1 in
	address) look_for_vip ;;
	port | *' refused') heard_port ;;
	'blind '*) heard_blind "$what" ;;
	admitted) [[ $blind != certificate ]] || blind='' ;;
	'rival '[0-9]) heard_rival "$what" ;;
	*' '*' '*[!0-9]* | *' ') ;;
	'own '*' '* | 'again serves '*) heard_own "$what" "$ms" ;;
	'entry '*' '*) heard_entry "$what" ;;
	[0-9]' '*' '*) heard_other "$name" "$what" "$ms" ;;
	esac
}
# A read that times out can end within a line, and can lose a character.
part=''
hear() {
	local line seconds
	printf -v seconds %d.%03d $((pause_ms / 1000)) $((pause_ms % 1000))
	IFS= read -r -t "$seconds" -u 3 line || { part+=$line && clock && return; }
	clock
	heard "$part$line"
	part=''
}

helpers=()
helper() { "$@" >&3 & helpers+=($!); }
keep_addresses() { ip -o monitor address | while read -r _; do echo address; done; }
start_helpers() {
	local i
	rm -f "$run".ask.* "$run.reports"
	for i in own again entry rival "${!others[@]}"; do mkfifo "$run.ask.$i" || return; done
	mkfifo "$run.reports" && exec 3<>"$run.reports" || return
	helper keep_addresses
	helper keep_asking own "$own" 5
	helper keep_asking again "$self" 1
	helper keep_asking entry "$entry" 1
	for i in "${!others[@]}"; do helper keep_asking "$i" "${others[i]}" 5; done
	! can_arp || helper keep_listening
}
has_helpers() { for pid in "${helpers[@]}"; do kill -0 "$pid" || return; done; }

has_given_way() { grep -Eqs '^[0-9]+ (worse|cut-off|unheard)' "$run.state"; }
# Continues where an earlier watcher has ended. With preempt, a node takes the VIP back only after it has served.
resume() {
	clock
	! has_vip || { holds=1; reset_own_clients & }
	if ((${#others[@]})) && { ((preempt && !holds)) || has_given_way; }; then better=0 verdict=worse; fi
	[[ ! -e $run.rival ]] || aside=$now entry_served=$now verdict=unheard
	set_claim
	label_claim
	[[ $(systemctl show -p NRestarts --value hactl-vip) != [1-9]* ]] || echo $((now / 1000)) >"$run.restarted"
	rm -f "$run.run" # the check of an earlier hactl restarts keepalived if this file stays the same
}

watch() {
	local pause_ms pid
	umask 077
	start_helpers || exit
	resume
	while :; do
		look
		hear
		act
		! every 300 guard || { restore_claim; guard_keepalived; }
		! every 10000 label || label_claim
		! every 1000 state || { write_state && tend_node; }
		! every 5000 watchdog || { has_helpers || exit; systemd-notify WATCHDOG=1 & look_for_vip; }
	done
}

# ---- The watch over keepalived, and over the node.

# If keepalived hangs, another node takes the VIP, and this one still has it. A keepalived that works wakes for each
# advert, and when the claim is written. Looks count, not only time: the whole machine may have been paused.
vrrp='' vrrp_ran='' vrrp_at=0 vrrp_looks=0 vrrp_started=0
guard_keepalived() {
	local pid ran
	{ read -r pid </run/vrrp.pid && read -r ran <"/proc/$pid/schedstat"; } 2>/dev/null || return 0
	[[ $pid == "$vrrp" ]] || vrrp=$pid vrrp_started=$now
	if [[ $ran != "$vrrp_ran" || $ran == '0 '* ]]; then
		vrrp_ran=$ran vrrp_at=$now vrrp_looks=0
	elif ((++vrrp_looks < 3 || now - vrrp_at < 2 * advert_ms + 700)); then
		write_claim
	elif grep -qs keepalived "/proc/$pid/comm"; then
		echo "keepalived hangs; restarting it"
		vrrp_at=$now vrrp_looks=0
		systemctl kill -s KILL keepalived
		systemctl --no-block restart keepalived
	fi
}

# SELinux policies from before August 2023 do not let keepalived watch a file in /run.
reads_claim=''
check_keepalived_reads() {
	[[ $vrrp && $reads_claim != "$vrrp" && -e /proc/$vrrp ]] && ((now - vrrp_started > 5000)) && every 5000 inotify || return 0
	if grep -qs '^inotify wd' "/proc/$vrrp/fdinfo/"*; then reads_claim=$vrrp; else heard_blind claim-unread; fi
}

# A node that was reset has left the cluster. The others no longer send it adverts, so it would take the
# VIP. To prevent this, stop its keepalived. 'hactl apply' starts it again if the node comes back.
member=/var/lib/hactl/member
has_joined() { [[ -e /etc/kubernetes/kubelet.conf ]]; }
leave_if_reset() {
	if has_joined || [[ -e /etc/kubernetes/manifests/kube-apiserver.yaml ]]; then
		[[ -e $member ]] || { mkdir -p "${member%/*}" && : >$member; }
	elif [[ -e $member && ! -e /var/lib/hactl/resetting ]]; then # hactl itself resets nodes to join them again
		rm -f $member
		systemctl --no-block disable --now keepalived
	fi
}

# Without etcd, the kubelet ends the API server again and again, and then waits up to 5 minutes before it starts it.
# Restarting the kubelet skips that wait.
start_api() {
	if [[ $(ss -Hltn "sport = :$api_port") ]]; then
		has_doubt || rm -f "$run.no-etcd"
	elif [[ $(curl -q -s --noproxy '*' --max-time 0.5 http://127.0.0.1:2381/health 'http://[::1]:2381/health') != *true* ]]; then
		[[ -e $run.no-etcd ]] || : >"$run.no-etcd"
	elif [[ $(find "$run.no-etcd" -mmin +1 2>/dev/null) ]]; then
		rm -f "$run.no-etcd"
		systemctl --no-block try-restart kubelet
	fi
}

# After a reload, the earlier HAProxy no longer checks its servers, and keep-alive packets end only idle connections. Four
# retransmissions take 3 s. HAProxy's tcp-ut would also end an upload whose reader pauses.
end_unanswered() {
	local from to timer
	ss -Htno state established "dport = :$api_port" | while read -r _ _ from to timer _; do
		[[ $timer != 'timer:(on,'* || $timer == *,[0-3]')' ]] || ss -Ktn src "$from" dst "$to"
	done
} >/dev/null 2>&1

tend_node() {
	[[ $own != /* ]] || ((!holds)) || ! every 2000 unanswered || { end_unanswered & }
	leave_if_reset
	check_keepalived_reads
	[[ ! -e $run.lingers ]] || ! every 3000 lingers || [[ ! $(find "$run.lingers" ! -newermt '-2 seconds') ]] || let_go
	if [[ -e $member && ($grade != serves || -e $run.no-etcd) ]] && every 4000 start_api; then start_api & fi
}

# ---- The handover at a planned stop, of keepalived or of the API server.

# A move breaks connections that are being opened. So for its last moment, a holder forwards new ones to the next holder:
# they wait in the kernel's ARP queue until that node announces the VIP. The rule expires by itself.
forward() {
	((${#others[@]})) && ! who_else 0.05 || return # a router that answers for every address would send them back
	ip neigh flush to "$arp" nud reachable nud stale nud delay nud probe # an earlier holder
	timeout 0.5 nft "table netdev hactl {
		set ports { type inet_service; flags timeout; elements = { ${entry##*:} timeout 2s }; }
		chain drain {
			type filter hook ingress device \"$interface\" priority 0
			ip daddr $arp tcp dport @ports tcp flags & (syn | ack) == syn fwd ip to $arp device \"$interface\"
		}
	}"
}
# Without the VIP, a node cannot send the answers to requests that are under way. With this route it can. It also answers
# ARP requests, so the route must go again within a second.
linger() { : >"$run.lingers" && ip route add local "$arp" dev lo metric 1 2>/dev/null; }
# An idle client, such as kube-proxy with its watch, would notice the move only after 30 s. A reset needs such a route, too.
reset_connections() {
	local source=$vip
	[[ $vip != *:* ]] || source="[$vip]"
	((${#others[@]})) && ! has_vip && [[ $(ss -Htn state established src "$source") ]] || return 0
	: >"$run.lingers" && ip route add local "$vip" dev lo metric 1
	ss -Ktn state connected src "$source"
	ip route del local "$vip" dev lo metric 1
	ss -Ktn state connected src "$source" # clients on this node have connected again meanwhile
} >/dev/null 2>&1
# The next holder drops those resets, because they come from an address of its own. So it ends the connections to the
# VIP's API port that have no other end on this node.
reset_own_clients() {
	local from to
	ss -Htn state established dst "$entry" | while read -r _ _ from to _; do
		[[ $(ss -Htn state connected src "$to" dst "$from") ]] || ss -Ktn src "$from" dst "$to"
	done
} >/dev/null 2>&1
let_go() {
	reset_connections
	ip route del local "$arp" dev lo metric 1 2>/dev/null
	[[ $arp == "$vip" ]] || ip route del local "$vip" dev lo metric 1 2>/dev/null
	rm -f "$run.lingers"
	timeout 0.5 nft delete table netdev hactl 2>/dev/null
}
drain() {
	forward >/dev/null 2>&1
	sleep 0.25 # for open connections; on a busy node, the rule alone can take that long
	linger
}

# While the API server shuts down. With a moment out of VRRP, keepalived tells the others to take over at once.
say_goodbye() {
	drain
	claim=-254 && write_claim
	sleep 0.2
	{ sleep 0.3 && let_go; } &
	clock && look_for_vip
}

etcd() {
	curl -q -sf --noproxy '*' --max-time 2 --cacert "$etcd_pki/ca.crt" --cert "$etcd_pki/healthcheck-client.crt" \
		--key "$etcd_pki/healthcheck-client.key" -d "$2" "https://${self%:*}:$etcd_port/v3/$1"
}
# At a shutdown, systemd kills etcd only after the network has gone, and the other members would need an election.
# Only a leader obeys, so the first other member that can take over does.
hand_over_etcd() {
	etcd cluster/member/list {} | grep -oE '"ID": ?"[0-9]+"' | while IFS=: read -r _ id; do
		etcd maintenance/transfer-leadership "{\"targetID\":$id}"
	done
}

keepalived_stops() { ! has_vip || drain || :; }
# An API server whose etcd stops at the same time can hang until systemd kills it after 90 s. So it goes first.
keepalived_stopped() {
	let_go
	rm -f "$run.rival"
	[[ ${SERVICE_RESULT:-} != success ]] || rm -f "$run.claim" # otherwise, the watcher may continue
	[[ $(systemctl is-system-running) == stopping ]] || return 0
	hand_over_etcd >/dev/null
	pod_end TERM kube-apiserver
}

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

# Finds and ends the processes of this node's control plane, and restarts its kubelet.
# In: node (its name in the cluster), kubelet_file, kubelet_root.

# pod_pids NAME: prints the processes of the static pod kube-system/NAME. A program's name proves nothing: other pods run
# etcd, too. A process's cgroup has the UID of its pod, which has no dashes if the pod is static. The directory of the
# pod's logs has both its UID and its name, which ends with the host name if that has changed. If that directory was deleted,
# it is enough that this kubelet runs the pod.
pod_pids() (
	set +ef
	dir=$(sed -n 's/^podLogsDir: *//p' "${kubelet_file:-/var/lib/kubelet/config.yaml}" 2>/dev/null)
	host=$(sed y/ABCDEFGHIJKLMNOPQRSTUVWXYZ/abcdefghijklmnopqrstuvwxyz/ /proc/sys/kernel/hostname 2>/dev/null)
	grep -lsx "$(printf %.15s "$1")" /proc/[0-9]*/comm | while read -r file; do
		process=${file%/comm}
		uid=$(sed -n 's#.*[-/]pod\([0-9a-f]\{32\}\)[./].*#\1#p' "$process/cgroup" 2>/dev/null | head -n 1)
		[ "$uid" ] || continue
		for logs in "${dir:-/var/log/pods}"/*_"$uid"; do
			case ${logs##*/} in
			"kube-system_$1-${node}_$uid" | "kube-system_$1-${host}_$uid") echo "${process##*/}" ;;
			"*_$uid") [ ! -d "${kubelet_root:-/var/lib/kubelet}/pods/$uid" ] || echo "${process##*/}" ;;
			esac
		done
	done
)

# pod_signal SIGNAL NAME: fails if the pod does not run.
pod_signal() {
	# shellcheck disable=SC2046 # a list
	set -- "$1" $(pod_pids "$2")
	[ $# -gt 1 ] && kill -s "$@" 2>/dev/null
}

# pod_end SIGNAL NAME: returns when its present processes have ended. After 10 s they get a SIGKILL, which does not harm
# etcd's data. Fails after a minute.
pod_end() (
	for pid in $(pod_pids "$2"); do
		for try in $(seq 300); do
			case $try in 1) kill -s "$1" "$pid" ;; 50) kill -s KILL "$pid" ;; *) kill -0 "$pid" ;; esac 2>/dev/null || continue 2
			sleep 0.2
		done
		echo "cannot stop $2" >&2
		return 1
	done
)

# A kubelet waits up to 5 minutes before it starts a container that has ended several times. A restart skips that wait.
restart_kubelet() { systemctl restart kubelet 9>&-; }

case ${1:-} in
watch) watch ;;
install) install_service ;;
start) start_service ;;
stopping) keepalived_stops ;;
stopped) keepalived_stopped ;;
*) start_service && ! has_given_way ;; # for a vrrp_script
esac

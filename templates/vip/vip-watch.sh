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

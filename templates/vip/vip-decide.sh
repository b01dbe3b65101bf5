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

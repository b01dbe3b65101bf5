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

# Adds rules with the name hactl to a firewalld or ufw that runs, and removes those that are outdated.
# In: ports (TCP ports for everyone), sources (the nodes' addresses and the cluster's subnets, which may reach all ports),
# subnets (those of pods, whose packets are forwarded), address (the node's own), whole (yes: sources lacks none), joined.
# shellcheck disable=SC2086 # lists
# shellcheck disable=SC2046 # lists
set -e
# only_in LIST OTHER
only_in() { for word in $1; do printf '%s\n' $2 | grep -qxF "$word" || echo "$word"; done; }

# A reload drops the rules that are not permanent, so it happens only to create the zone, before the node joins.
with_firewalld() {
	loaded=yes
	had=$(firewall-cmd --zone=hactl --list-sources 2>/dev/null) || loaded=''
	[ "$loaded" ] || [ -z "$joined" ] || return 0
	[ "$whole" ] || sources="$sources $had"
	ours=$(for source in $sources; do # an address can be in one zone only
		case $(firewall-cmd --permanent --get-zone-of-source="$source" 2>/dev/null) in '' | hactl) echo "$source" ;; esac
	done | sort -u)
	updates /etc/firewalld/zones/hactl.xml "<zone target=\"ACCEPT\"><short>Kubernetes' nodes and pods, by hactl</short>
$(for source in $ours; do printf '<source address="%s"/>\n' "$source"; done)
</zone>" || :
	[ -z "$ports" ] || ! updates /etc/firewalld/services/hactl.xml "<service><short>Kubernetes' API, by hactl</short>
$(printf '<port protocol="tcp" port="%s"/>\n' $ports)
</service>" || loaded=$joined
	if [ "$loaded" ]; then
		only_in "$ours" "$had" | while read -r source; do
			! change "let $source through firewalld" || firewall-cmd -q --zone=hactl --change-source="$source"
		done
		only_in "$had" "$ours" | while read -r source; do
			! change "remove $source from firewalld's zone hactl" || firewall-cmd -q --zone=hactl --remove-source="$source"
		done
	elif change "reload firewalld"; then
		firewall-cmd -q --check-config
		firewall-cmd -q --reload
	fi
	[ "$ports" ] || return 0
	interface=$(ip -o addr show to "$address" 2>/dev/null | awk '{ print $2; exit }')
	zone=$(firewall-cmd --get-zone-of-interface="$interface" 2>/dev/null) || zone=$(firewall-cmd --get-default-zone)
	for permanent in --permanent ''; do
		firewall-cmd -q $permanent --zone="$zone" --query-service=hactl 2>/dev/null ||
			! change "add the service hactl to firewalld's zone $zone${permanent:+, also for the next boot}" ||
			firewall-cmd -q $permanent --zone="$zone" --add-service=hactl
	done
}

# As 'ufw show added' prints them.
ufw_rules() {
	for port in $ports; do echo "allow $port/tcp"; done
	for source in $sources; do echo "allow from $source"; done
	if [ "$is_open" ]; then
		for subnet in $subnets; do printf 'route allow %s %s\n' from "$subnet" to "$subnet"; done
	else
		for source in $sources; do echo "route allow from $source"; done
	fi
}
# guard_pods [6]: ufw's own rules cannot match DNAT. Its default policy would come too late, after a plugin's rule that
# accepts all packets for pods. A reload could flush the rules of others.
guard_pods() {
	file=$(readlink -m "/etc/ufw/after$1.rules") MARK='hactl: only nodes, pods and Services reach pods'
	[ -f "$file" ] || return 0
	rules=$(for subnet in $subnets; do
		case $1$subnet in 6*:*) ;; *:*) continue ;; *) [ -z "$1" ] || continue ;; esac
		echo "-I ufw$1-after-forward -d $subnet -m conntrack --ctstate DNAT -j ACCEPT"
		echo "-A ufw$1-after-forward -d $subnet -j DROP"
	done)
	[ "$rules" ] || return 0
	updates "$file" "$(sed "/^# BEGIN $MARK\$/,/^# END $MARK\$/d" "$file" &&
		printf '%s\n' "# BEGIN $MARK" '*filter' "$rules" COMMIT "# END $MARK")" "$(stat -c %a "$file")" || :
	echo "$rules" | while read -r verb rule; do
		"ip$1tables" -w -C $rule 2>/dev/null || ! change "add the rule '$rule'" || "ip$1tables" -w "$verb" $rule
	done
}
with_ufw() {
	added=$(ufw show added | sed 's/^ufw //')
	# Earlier releases let everyone route to pods, and clients may depend on that.
	is_open=$(echo "$added" | grep "^route allow to .* comment 'hactl'\$") || :
	echo "$added" | sed -n "s/ comment 'hactl'\$//p" | while read -r rule; do
		[ -z "$whole" ] || ufw_rules | grep -qxF "$rule" || ! change "delete ufw's rule '$rule'" ||
			ufw $(echo "$rule" | sed 's/allow/delete &/') >/dev/null
	done
	ufw_rules | while read -r rule; do
		echo "$added" | sed "s/ comment .*//" | grep -qxF "$rule" || ! change "add ufw's rule '$rule'" ||
			ufw $rule comment hactl >/dev/null
	done
	[ "$is_open" ] || for family in '' 6; do guard_pods "$family"; done
}

if has firewall-cmd && systemctl -q is-active firewalld; then
	with_firewalld
elif has ufw && LC_ALL=C ufw status | grep -qx 'Status: active'; then
	with_ufw
fi

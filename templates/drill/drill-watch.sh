# Watches for a few seconds whether this node has the virtual IP. Prints yes or no at the start and
# after each change.
# In: vip, turns (of 0.1 s).
was=
while [ "$turns" -gt 0 ]; do
	is=no
	[ -z "$(ip -o addr show to "$vip" 2>/dev/null)" ] || is=yes
	[ "$is" = "$was" ] || echo "$is"
	was=$is turns=$((turns - 1))
	sleep 0.1
done

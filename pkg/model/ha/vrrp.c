#include "ha/ha.h"

#include <assert.h>

/*
 * The check script decides who may hold the VIP: a node gives way if only another one serves, or if
 * it was cut off. VRRP decides among those that are left. The holder keeps the VIP, because each
 * move breaks open connections. If there is none, the highest priority wins.
 *
 * A backup waits for three adverts and (256 - priority) / 256 of an advert interval. High
 * priorities keep this short. A wide step gives the first backup time to be heard before the next
 * one takes over. If two take over at the same moment, they hear each other with the first advert.
 */
enum { TOP = HA_PRIORITY_HOLDER, LOWEST = HA_PRIORITY_WORSE_HOLDER + 1, WIDEST_STEP = 29 };

int ha_priority(size_t npeers, size_t self)
{
	int step = npeers > 1 ? (TOP - LOWEST) / ((int)npeers - 1) : 0;

	assert(self < npeers && npeers <= HA_PEERS_MAX);
	return TOP - (int)self * (step < WIDEST_STEP ? step : WIDEST_STEP);
}

/* The verdict of the check script on a node. */
static bool gives_way(const enum ha_state *states, size_t npeers, size_t self)
{
	bool alone = npeers > 1;

	for (size_t i = 0; i < npeers; i++) {
		if (states[i] == HA_HEALTHY && states[self] != HA_HEALTHY)
			return true;
		alone = alone && (i == self || states[i] == HA_NODE_DOWN);
	}
	return alone && states[self] != HA_HEALTHY;
}

int ha_holder(const enum ha_state *states, size_t npeers, int current)
{
	int holder = -1;

	for (size_t i = 0; i < npeers; i++) {
		if (states[i] == HA_NODE_DOWN || gives_way(states, npeers, i))
			continue;
		if ((int)i == current)
			return current;
		if (holder < 0 || ha_priority(npeers, i) > ha_priority(npeers, (size_t)holder))
			holder = (int)i;
	}
	return holder;
}

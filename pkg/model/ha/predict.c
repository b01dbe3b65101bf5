#include "ha/predict.h"

#include <assert.h>
#include <string.h>

/* After three missed adverts, the highest priority takes over first (RFC 5798). */
enum { MISSED_ADVERTS = 3 };

static const struct {
	const char *name, *text;
	enum ha_state becomes; /* state of the holder; HA_HEALTHY if it does not change */
} events[HA_EVENTS] = {
	[HA_KEEPALIVED_STOPS] = { "keepalivedStops", "keepalived stops", HA_NODE_DOWN },
	[HA_API_STOPS] = { "apiStops", "the API server stops", HA_API_DOWN },
	[HA_API_HANGS] = { "apiHangs", "the API server hangs", HA_API_DOWN },
	[HA_ETCD_STOPS] = { "etcdStops", "etcd stops", HA_ETCD_DOWN },
	[HA_ETCD_HANGS] = { "etcdHangs", "etcd hangs", HA_ETCD_DOWN },
	[HA_POWER_CUT] = { "powerCut", "power cut", HA_NODE_DOWN },
	[HA_NETWORK_CUT] = { "networkCut", "network cut", HA_NODE_DOWN },
	[HA_NETWORK_MENDED] = { "networkMended", "network restored", HA_HEALTHY },
	[HA_NODE_RETURNS] = { "nodeReturns", "another node returns", HA_HEALTHY },
};

const char *ha_event_name(enum ha_event e)
{
	return events[e].name;
}

static bool is_cut(enum ha_event e)
{
	return e == HA_POWER_CUT || e == HA_NETWORK_CUT;
}

bool ha_stops_etcd(enum ha_event e)
{
	return is_cut(e) || e == HA_ETCD_STOPS || e == HA_ETCD_HANGS;
}

const char *ha_event_text(enum ha_event e)
{
	return events[e].text;
}

/* Returns how long a backup waits after the missed adverts, rounded up. */
static int skew_ms(const struct ha_timing *t, size_t npeers, int self)
{
	return ((256 - ha_priority(npeers, (size_t)self)) * t->advert_ms + 255) / 256;
}

/* A node that returns takes nothing, or takes the VIP from a holder that works until then. A node
 * that was cut off has given the VIP up. */
static struct ha_outage predict_return(const struct ha_timing *t, enum ha_event e,
				       const enum ha_state *states, size_t npeers, int holder)
{
	enum ha_state others[HA_PEERS_MAX];

	memcpy(others, states, npeers * sizeof(*others));
	if (e == HA_NETWORK_MENDED) {
		others[holder] = HA_NODE_DOWN;
		holder = ha_holder(others, npeers, -1);
	}
	return (struct ha_outage){ .holder = ha_holder(states, npeers, t->preempt ? -1 : holder),
				   .max_ms = t->preempt ? HA_SLACK_MS : 0 };
}

/* Adds the time until the check lowers the holder's priority. A server that stops refuses
 * connections, or hands the VIP over before that. */
static void add_check(enum ha_event e, struct ha_outage *o)
{
	bool hangs = e == HA_API_HANGS || e == HA_ETCD_HANGS;

	o->min_ms = hangs ? o->min_ms + HA_DOUBT_MS : 0;
	o->max_ms += HA_LOOK_MS + (e == HA_API_STOPS ? HA_REFUSED_MS : HA_DOUBT_MS);
}

struct ha_outage ha_predict(const struct ha_timing *t, enum ha_event e, const enum ha_state *states,
			    size_t npeers, int holder)
{
	enum ha_state after[HA_PEERS_MAX];
	struct ha_outage o = { 0 };
	int skew;

	assert(npeers <= HA_PEERS_MAX && holder >= 0 && (size_t)holder < npeers);
	if (events[e].becomes == HA_HEALTHY)
		return predict_return(t, e, states, npeers, holder);
	memcpy(after, states, npeers * sizeof(*after));
	after[holder] = events[e].becomes;
	o.holder = ha_holder(after, npeers, t->preempt ? -1 : holder);
	if (o.holder < 0 || after[o.holder] != HA_HEALTHY) {
		o.min_ms = o.max_ms = HA_UNTIL_MENDED;
		return o;
	}
	skew = skew_ms(t, npeers, o.holder);
	o.max_ms = skew + HA_SLACK_MS;
	if (e == HA_KEEPALIVED_STOPS) /* its last advert tells the others to take over */
		return o;
	/* an advert of a lower priority counts as missed */
	o.min_ms = (MISSED_ADVERTS - 1) * t->advert_ms + skew;
	o.max_ms += MISSED_ADVERTS * t->advert_ms;
	if (!is_cut(e))
		add_check(e, &o);
	return o;
}

static enum ha_state best_state(const enum ha_state *states, size_t npeers)
{
	enum ha_state best = HA_NODE_DOWN;

	for (size_t i = 0; i < npeers; i++)
		if (states[i] < best)
			best = states[i];
	return best;
}

/* Returns true if no node gets the VIP: all are down, or only one is left, without etcd's
 * quorum. */
static bool may_be_nowhere(const enum ha_state *states, size_t npeers)
{
	size_t down = 0;

	for (size_t i = 0; i < npeers; i++)
		down += states[i] == HA_NODE_DOWN;
	return down == npeers ||
	       (down == npeers - 1 && npeers > 1 && best_state(states, npeers) != HA_HEALTHY);
}

/* Sets the next combination, like a counter. Returns false after the last one. */
static bool next_states(enum ha_state *states, size_t npeers)
{
	for (size_t i = 0; i < npeers; i++) {
		if (states[i] != HA_NODE_DOWN) {
			states[i]++;
			return true;
		}
		states[i] = HA_HEALTHY;
	}
	return false;
}

static bool is_proved(const enum ha_state *states, size_t npeers, int before, bool preempt)
{
	enum ha_state best = best_state(states, npeers);
	int holder = ha_holder(states, npeers, preempt ? -1 : before);

	if (holder < 0)
		return may_be_nowhere(states, npeers);
	if (best == HA_HEALTHY && states[holder] != HA_HEALTHY)
		return false;
	return preempt || before < 0 || holder == before || states[before] == HA_NODE_DOWN ||
	       (best == HA_HEALTHY && states[before] != HA_HEALTHY);
}

long ha_prove(size_t npeers, bool preempt)
{
	enum ha_state states[HA_PROOF_MAX] = { HA_HEALTHY };
	long n = 0;

	assert(npeers && npeers <= HA_PROOF_MAX);
	do {
		n++;
		for (int before = -1; before < (int)npeers; before++)
			if (!is_proved(states, npeers, before, preempt))
				return 0;
	} while (next_states(states, npeers));
	return n;
}

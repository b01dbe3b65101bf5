/* Predicts which node gets the VIP after a failure, and how long that takes. */
#ifndef HA_PREDICT_H
#define HA_PREDICT_H

#include "ha/ha.h"

/* Checks every combination of states of up to HA_PROOF_MAX nodes, with every possible holder: one
 * of the best nodes gets the VIP and, without preempt, the holder keeps it if no other node is
 * better. Returns the number of combinations, or 0 if one of them fails. */
long ha_prove(size_t npeers, bool preempt);
enum { HA_PROOF_MAX = 7 };

/* What can happen to the holder or, for HA_NETWORK_MENDED and HA_NODE_RETURNS, to a former
 * holder. */
enum ha_event {
	HA_KEEPALIVED_STOPS,
	HA_API_STOPS,
	HA_API_HANGS,
	HA_ETCD_STOPS,
	HA_ETCD_HANGS,
	HA_POWER_CUT,
	HA_NETWORK_CUT,
	HA_NETWORK_MENDED,
	HA_NODE_RETURNS,
	HA_EVENTS
};
const char *ha_event_text(enum ha_event e); /* "the API server stops" */
const char *ha_event_name(enum ha_event e); /* "apiStops": stable, for scripts */

struct ha_outage {
	int holder;         /* afterwards; -1 if there is none */
	int min_ms, max_ms; /* time without an API server behind the VIP, or HA_UNTIL_MENDED */
};
enum { HA_UNTIL_MENDED = -1 }; /* no healthy node is left */
/* Allowance in max_ms for starting processes and announcing the VIP to neighbors. */
enum { HA_SLACK_MS = 100 };
/* Without a leader, etcd members start an election after one to two election timeouts. The timeout
 * is 1 s unless the kubeadm document changes it. Until then, no API server works. */
enum { HA_ELECTION_MIN_MS = 1000, HA_ELECTION_MAX_MS = 2000 };
/* Returns true if the node's etcd member is lost, too. */
bool ha_stops_etcd(enum ha_event e);

/* Predicts the outage after an event on the holder: the time to notice it, and to elect a new one.
 * An election takes three missed adverts, less the time since the last one, and the skew of the new
 * holder. states are those before the event, and include the holder. */
struct ha_outage ha_predict(const struct ha_timing *t, enum ha_event e, const enum ha_state *states,
			    size_t npeers, int holder);

#endif

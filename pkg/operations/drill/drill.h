/*
 * Rehearses a failover: breaks one thing on the node that holds the VIP, restores it, and watches
 * the endpoint, every API server and the holder meanwhile. Without a VIP, it breaks the node that
 * leads the controller manager.
 *
 * A safeguard that restores the node is in place before anything breaks: a systemd timer on the
 * node or, for power, a process on this machine that outlives hactl.
 */
#ifndef DRILL_DRILL_H
#define DRILL_DRILL_H

#include "vip/vip.h"
#include "probe/probe.h"
#include "run/lock.h"
#include "run/node.h"

enum drill_kind {
	DRILL_STOP,
	DRILL_API,
	DRILL_API_CRASH,
	DRILL_API_HANG,
	DRILL_RESTART,
	DRILL_ETCD,
	DRILL_ETCD_HANG,
	DRILL_VRRP,
	DRILL_ISOLATE,
	DRILL_NETWORK,
	DRILL_POWER,
	DRILL_REBOOT, /* only on request */
	DRILL_KINDS
};
#define DRILL_LIMIT_MS 900 /* slower answers count as failed */
struct drill_trait {
	const char *name, *doing;
	bool takes_member; /* etcd loses a member */
	bool cuts_off;     /* the node cannot be reached meanwhile */
	bool takes_api;    /* its own API server stops answering, after a while */
	bool needs_vip;
	bool boots; /* the machine starts again */
};
extern const struct drill_trait drill_traits[DRILL_KINDS];
static inline const char *drill_kind_name(enum drill_kind kind)
{
	return drill_traits[kind].name;
}

static inline bool drill_is_of_etcd(enum drill_kind kind)
{
	return kind == DRILL_ETCD || kind == DRILL_ETCD_HANG;
}

/* Special values where the index of a node is expected. */
enum { DRILL_NOBODY = -1, DRILL_SEVERAL = -2, DRILL_UNKNOWN = -3 };

/* Whether node holds the VIP from ms on: 1, 0, or -1 if it cannot be asked. */
struct drill_holding {
	int64_t ms;
	int node, holds;
};
struct drill_holdings {
	struct drill_holding *v; /* sorted by ms */
	size_t n;
};

/* The result of one scenario. Times are clock_ms(). */
struct drill_result {
	enum drill_kind kind;
	int node;       /* the broken one, as an index of the drill's nodes */
	int leads_etcd; /* whether it led etcd: 1, 0, or -1 if unknown */
	int64_t begin_ms, break_ms;
	int64_t struck_ms;            /* when the broken part stopped answering */
	int64_t restore_ms, whole_ms; /* restoring began; all nodes answered again; 0 if never */
	int64_t end_ms;
	struct probe_gaps broken, restored; /* outages that began before and after restore_ms */
	int64_t silent_ms; /* longest time without an answer, even if no node answered */
	int64_t unwritten_ms, unseen_ms; /* see drill_client_read() */
	struct probe_counts counts;      /* requests to the endpoint from break_ms to end_ms */
	int before, during, after;       /* holder at break_ms, restore_ms and end_ms */
	int switches;                    /* how often the VIP moved to another node */
	const char *seen_from;           /* the node on which pods were measured, or NULL */
	struct probe_log samples;        /* from there, see drill/effect.h */
};
void drill_result_release(struct drill_result *r);

struct drill_options {
	int every_ms;     /* between requests to the endpoint */
	int hold_ms;      /* longest time to keep a part broken after it stopped answering */
	int settle_ms;    /* how long to keep watching after recovery */
	bool sysrq;       /* power: reset through the kernel, not with drill.powerCommand */
	bool workloads;   /* also measure what pods see */
	const char *node; /* the one to break; NULL for the holder, or the leader */
	/* Reports progress in words. node may be NULL. Called on the calling thread. */
	void (*say)(void *ctx, const char *scenario, const char *node, const char *text);
	void *ctx;
};

struct drill;

/* Call it before drill_open. A drill writes no settings, so it also accepts a keepalived that hactl
 * has not configured. With workloads, it also accepts a cluster without a VIP. */
int drill_find_vip(struct run *run, bool workloads, struct err *err) MUST_CHECK;

/* Starts to watch. run must have a cluster. */
struct drill *drill_open(struct run *run, const struct drill_options *o, struct err *err)
	MUST_CHECK;
void drill_close(struct drill *d); /* d may be NULL */

/* Checks whether a scenario is safe now. Sets ERR_QUORUM if the cluster would lose its quorum,
 * ERR_UNHEALTHY if something is already broken, and ERR_CONFIG or ERR_USAGE if the scenario cannot
 * run here. */
int drill_check(struct drill *d, enum drill_kind kind, struct err *err) MUST_CHECK;

/* The rule for control-plane nodes in drill_check(). Returns NULL if one of them may fail, or else
 * the reason to refuse, with its error kind in *as. */
const char *drill_refusal(enum drill_kind kind, int members, int healthy, bool external_etcd,
			  enum err_kind *as);

/* Checks, breaks and restores. After a failure, r is still valid if break_ms is not 0. If
 * interrupted, restores the node and sets ERR_INTERRUPTED. A dry run only checks. */
int drill_run(struct drill *d, enum drill_kind kind, struct drill_result *r, struct err *err)
	MUST_CHECK;

size_t drill_nodes(const struct drill *d);
const char *drill_node_name(const struct drill *d, int node);
/* Fills the empty log out with the results since from_ms. Target i + 1 is node i. Target 0 is the
 * endpoint, and has results only if inventory_has_outside(). */
void drill_read(struct drill *d, int64_t from_ms, struct probe_log *out);
/* Returns a copy of all records. The caller frees v. */
struct drill_holdings drill_holdings(struct drill *d);

#endif

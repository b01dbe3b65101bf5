/* One machine of the cluster: its session, what it says about itself, and what runs on it. */
#ifndef RUN_NODE_H
#define RUN_NODE_H

#include <pthread.h>

#include "inventory/inventory.h"
#include "remote/remote.h"
#include "run/diagnose.h"
#include "run/facts.h"

struct node {
	const char *name; /* NULL: it stands for the whole cluster, and has only run (run.all) */
	const struct inv_node *inv;
	struct run *run;
	pthread_rwlock_t tunnels; /* keeps the session while the shared API client uses it */
	struct remote *remote;    /* its session, or NULL */
	char *address;            /* numeric */
	_Atomic enum remote_contact contact; /* how far node_connect() has come */
	struct facts facts;                  /* see node_facts() */
	struct plane plane;                  /* see node_plane() */
	char *asked_paths;                   /* node_paths() when the facts were read */
	bool stale;                          /* a step has changed the node since then */
	bool target;                         /* this run is about the node; others only help */
	bool bystander;                      /* see enum run_part */
	bool may_be_away; /* node_connect() succeeds without a session if it does not answer */
	bool failed;      /* run_each() skips it from now on */
	bool dead;        /* the machine is gone for good, and is not contacted */
	bool rests;       /* HAProxy sends it no new connections */
	bool leaving;     /* being removed: no longer a peer, a member or a backend */
	bool would_join, would_leave; /* a dry run has planned that */
	bool changed;
	bool skipped;    /* it is broken, and the run continues without it */
	bool is_excused; /* it was not Ready when the run began, so the run does not wait for it */
	void *ctx;       /* see run_step_with() */
	struct buf report;                         /* diagnostics with secrets masked; or empty */
	char *log_path;                            /* the output of its kubeadm */
	bool lock_broken, again, lost, rehearsing; /* private to run/, as is todo */
	int todo;
	struct net_test *net;       /* results of the network test (cluster/net.h), or NULL */
	struct machine *machine;    /* while --install works (pkg/parts/machine), or NULL */
	struct status_node *status; /* results of the health check (status/status.h), or NULL */

	/* What the steps of this run know about the node. */
	_Atomic bool listed; /* the API lists it */
	char started[24];  /* when this run started its kubelet, as in kube_node.heartbeat; or "" */
	int64_t steady_ms; /* since when it and the control plane have answered after that; or 0 */
	bool is_new;       /* this run has made it a node of the cluster */
	bool is_checked;   /* it has passed the preflight checks */
	bool spared;       /* it needs no reset, so the user was not asked to allow one */
	bool left_etcd;    /* checked before a reset: no member of etcd is known to be its own */
	uint64_t etcd_id;  /* of its member, as that last reported it; or 0 */
	bool settings_upgraded;   /* of its kubelet, by this run */
	const struct kit *images; /* that it imports now */
	bool images_left;         /* for kubeadm to pull */
	struct strs replaced; /* certificates that this run has asked kubeadm to renew, as PEM */
	struct strs ended;    /* static pods that have led, and may not run again yet */
	bool kubelet_renewed; /* its certificate, by this run */
	const struct round *shown; /* the last round that a dry run has shown for it */
	bool vip_staged;           /* new keepalived files are on it, tested but not active */
};

/* Sets skipped, and names the node. */
void node_skip(struct node *n, const char *why);
/* Connected, and the facts are up to date. */
bool node_is_seen(const struct node *n);
/* Brings the facts up to date. Takes one round trip, or none if no step has changed the node, or
 * two if its control plane has other paths than expected. */
int node_facts(struct node *n, struct err *err) MUST_CHECK;
/* Reads them in any case. For health and timeout_ms, see struct facts_ask. */
int node_read_facts(struct node *n, bool health, int timeout_ms, struct err *err) MUST_CHECK;

#endif

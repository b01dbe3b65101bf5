/*
 * One invocation of hactl: its nodes, what is done to them, and what the user is told.
 *
 * A command is a recipe: plain C that calls steps (run/step.h).
 */
#ifndef RUN_RUN_H
#define RUN_RUN_H

#include <pthread.h>

#include "base/clock.h"
#include "kubeadm/kubeadm.h"
#include "run/node.h"
#include "run/options.h"
#include "run/step.h"
#include "run/tell.h"

struct run_event;

struct run_observer {
	void (*event)(void *ctx, const struct run_event *e); /* see run/event.h */
	void (*tick)(void *ctx); /* after every 100 ms without an event; may be NULL */
	void *ctx;
};

struct run {
	const struct inventory *inv; /* the cluster as it should be */
	struct cluster *now;         /* the cluster as it is: cluster/cluster.h */
	struct run_options opt;
	struct run_observer observer;
	void *data;         /* the command's own */
	struct node *nodes; /* those that take part, in the order of hactl.yaml */
	size_t n;
	struct node all;
	int parallel; /* nodes at a time; 0 means run_parallel() */
	bool dry_run;
	bool reads_certs;     /* node_facts() also reads certificates */
	bool reads_health;    /* the first node_facts() also reads what status_look() needs */
	const int *stop;      /* set by a signal handler to start no more steps; may be NULL */
	pthread_mutex_t lock; /* for the API and the seed's session, while nodes run in parallel */

	struct kubeadm_config *documents; /* kubeadm.config, or NULL */
	struct kubeadm_facts kubeadm;
	struct strs pki_names; /* shared by control-plane nodes, relative to certificates_dir */

	_Atomic bool changed, would_change; /* results */
	bool attempted;                     /* a change, even if it failed halfway */
	int api_gone_ms;                    /* during planned work; -1 if it was not measured */
	int unapplied;                      /* settings that the cluster did not get */
	bool release_warned;                /* that a node's kubeadm is newer than hactl supports */
	bool untrusted;                     /* a host key was refused: do nothing on any node */
	size_t nfailed;        /* nodes; steps of the whole cluster count as one each */
	struct run_lock *held; /* see run/lock.h; NULL if there is none */
	const char *lock_lost; /* a node that lost its lock; read it after run_unlock() */

	const char *phase; /* private, as are the fields below */
	struct run_queue *queue;
	int64_t start_ms;
	pthread_mutex_t counting; /* for the results and the places */
	struct run_place {
		const struct step *step;
		int taken;
	} places[4];
	pthread_cond_t left; /* a place */
};

/* How a node takes part. ABSENT: not at all. HELPER: used if it can be reached. TARGET: the run
 * fails without it. DEAD: the run is about a machine that is gone, and does not contact it. */
enum run_part { RUN_ABSENT, RUN_HELPER, RUN_TARGET, RUN_DEAD };

/* Selects the nodes of inv by their part, and reads kubeadm.config. */
int run_init(struct run *r, const struct inventory *inv, const struct run_options *opt,
	     enum run_part (*part)(const void *ctx, const struct inv_node *n), const void *ctx,
	     struct err *err) MUST_CHECK;
void run_release(struct run *r);
/* Refuses kubeadm settings that cannot work on these machines (site_check). */
int run_check_site(const struct run *r, bool has_cluster, struct err *err) MUST_CHECK;

static inline bool run_has_vip(const struct run *r)
{
	return r->inv->vip.provider == INV_VIP_KEEPALIVED;
}
static inline bool run_has_haproxy(const struct run *r)
{
	return r->inv->load_balancer == INV_LB_HAPROXY;
}

/* Returns the path of a PKI file on a node. The caller frees it. */
char *run_pki_path(const struct run *r, const char *name);

typedef int run_recipe(struct run *r, struct err *err);

/* Runs a command's recipe on its own thread, and passes events to the observer on this one. */
int run_start(struct run *r, run_recipe *recipe, struct err *err) MUST_CHECK;
/* Runs a part of a recipe that needs the changes before it, as a live step does. A dry run skips
 * it. */
int run_live(struct run *r, run_recipe *part, struct err *err) MUST_CHECK;
/* Waits until the observer has heard everything. Call it before printing to stdout. */
void run_flush(struct run *r);

bool run_stopped(const struct run *r);
/* Starts a wait for usual_ms, or for opt.patience_ms if that is set. run_pause() returns false when
 * the time is up or the run must stop. After a stop, the caller's error becomes an interruption. */
struct clock_poll run_poll(const struct run *r, int usual_ms, int max_ms);
/* The same for a wait that can take minutes. A dry run looks once. */
struct clock_poll run_long_poll(const struct run *r, int usual_ms, int max_ms);
bool run_pause(const struct run *r, struct clock_poll *poll);

#endif

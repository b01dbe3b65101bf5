/*
 * Proves a change with the cluster's own work: what worked before a node changed must work
 * afterwards. The questions know no option by name, need no image, and leave nothing behind.
 *
 * Workers can be proven in parallel, once the first node has its baseline.
 */
#ifndef PROOF_PROOF_H
#define PROOF_PROOF_H

#include "cluster/cluster.h"
#include "yaml/json.h"

struct proof;

/* Has the run's control-plane nodes as servers, and skips the questions in opt.skipped_proofs. */
struct proof *proof_new(struct run *r);
void proof_free(struct proof **p); /* *p may be NULL */
#define auto_proof AUTO(proof_free)
/* Adds an API server on a node of another run. Call it before the first baseline. */
void proof_add_server(struct proof *p, struct node *host, int port);

/* Notes what works on the node and, the first time, on all servers. Names what does not. Returns
 * false if its API server is down, or if it is a worker that is not Ready. Not for a dry run. */
bool proof_baseline(struct proof *p, struct node *n);
/* The same for the controllers. Only the leader runs them, so proof_cluster() asks. */
void proof_baseline_controllers(struct proof *p);

struct proof_change {
	const json_t *kubelet; /* new settings as in plane/settings.h; may be NULL */
	/* Called after a failure. Returns the step's result, and sets err for -1. May be NULL. */
	int (*take_back)(struct node *n, const struct err *why, struct err *err);
};
/* A step that asks again, if the node has a baseline. ERR_UNHEALTHY names the question that
 * failed. change may be NULL. */
int proof_node(struct proof *p, struct node *n, const struct proof_change *change, struct err *err);
/* The same after the last node, for all servers and the controllers. */
int proof_cluster(struct proof *p, struct err *err);
/* Asks again for an added server, inside the caller's own step. Remembers no failure. */
int proof_server(struct proof *p, const struct node *host, struct err *err) MUST_CHECK;

/* Fails unless the controller of DaemonSets acts on a new one. Not for a dry run. */
int proof_daemon_sets(struct run *r, struct err *err) MUST_CHECK;

/* Asks the question again that has stopped an earlier run without a take_back. */
int proof_recheck(struct run *r, struct err *err);

/* Returns the questions that each server has passed. The caller frees it. */
json_t *proof_save(const struct proof *p);
/* Demands these, too: a run that continues an interrupted one finds some nodes changed. */
void proof_resume(struct proof *p, const json_t *saved);

#define PROOF_OLD_KEYS "old-keys" /* a question that pkg/operations/rotate asks */
void proof_list_names(struct strs *names);
/* Refuses a name that no question has. */
int proof_check_names(const struct strs *names, struct err *err) MUST_CHECK;

#endif

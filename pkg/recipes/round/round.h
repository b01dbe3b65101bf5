/*
 * Planned work on a running cluster, one node after the other, so that clients do not notice.
 */
#ifndef ROUND_ROUND_H
#define ROUND_ROUND_H

#include "cluster/cluster.h"
#include "proof/proof.h"
#include "steps/pods.h"

struct round {
	int (*begin)(struct run *r, struct err *err); /* checks the targets before the first one; or
							 NULL */
	run_work *work;   /* everything that is done to one node, as steps */
	run_pick *drains; /* nodes whose pods are evicted before, and that are schedulable again
			     after; or NULL */
	run_pick *serves; /* nodes whose control plane keeps running, so that they hand nothing
			     over; or NULL */
	run_pick *stops_managers; /* those of them that restart ROUND_MANAGERS; or NULL */
	/* Each node that has changed must pass the proof, also in the next rounds; or NULL. */
	const struct proof_change *proves;
	struct proof *proof;   /* that the work asks, too; NULL: the round has its own */
	enum steps_pods pods;  /* that do not become ready again */
	run_work *finished;    /* once the node is back and has passed opt.check; or NULL */
	bool takes_etcd;       /* the etcd machines among the targets, before all nodes */
	bool skips_nodes;      /* and only those */
	bool restarts_nothing; /* so leases and pods stay where they are */
	bool repairs; /* a node whose API server is down does not wait for others that are, too */
	const struct round *next; /* follows once this one is complete, and has the window; or NULL
				   */
	bool overlaps; /* next also works on each node of this one, while its control plane starts
			*/
};

/*
 * Works on all targets: broken control-plane nodes first, then the others, etcd's leader and the
 * holder of the VIP last, then workers in a window of opt.max_unavailable, each on a thread. Before
 * each, all others must serve, etcd's quorum must allow it, and the node hands over etcd's
 * leadership and the VIP. Afterwards, its pods that were ready must be ready again. Before the
 * first and after each, runs opt.check. Skips nodes that need nothing, stops at the first failure,
 * and reports for how long the API was unreachable. Returns 1 if it paused
 * (opt.upgrade.pause_after). A dry run has the same guards.
 */
int round_each(struct run *r, const struct round *round, struct err *err);
/* The same window for work that restarts only kubelets, so that nothing is handed over. */
int round_kubelets(struct run *r, run_pick *pick, run_work *work, enum steps_pods pods,
		   struct err *err) MUST_CHECK;
/* Makes the targets available that an interrupted round has left without keepalived, at rest or
 * cordoned. With proves, it also repeats a proof that has failed; a repair must not demand that. */
int round_resume(struct run *r, bool proves, struct err *err) MUST_CHECK;
/* Names the size of that window or, for many workers, the option for it. */
void round_tell_window(const struct run *r);
/* For the work of a worker that may fail: no other begins until it has ended. */
void round_doubt(void);
/* Like cluster_can_spare(), and its error names the option that overrides it. */
int round_can_spare(const struct node *n, struct err *err) MUST_CHECK;
/* Runs opt.check, if there is one. n is a node or &r->all. */
int round_run_check(struct node *n, struct err *err);

/* Hands over etcd's leadership and, without HAProxy, the VIP. round_yield_vip() does that with
 * HAProxy, too, for a node that will be gone altogether. round_claim() lets the node take the VIP
 * again; a timer on the node does so after half an hour. */
int round_yield(struct node *n, struct err *err);
int round_yield_etcd(struct node *n, struct err *err); /* only the leadership */
int round_yield_vip(struct node *n, struct err *err);
int round_claim(struct node *n, struct err *err);
/* Ends the controller manager and the scheduler if they lead. Where the node yields, do that
 * first: their restart can slow its API server down. */
int round_yield_leases(struct node *n, struct err *err);
/* After the work: waits until those run again. */
int round_await_ended(struct node *n, struct err *err) MUST_CHECK;
/* Makes kubelets use the endpoint if they name a target's API server. */
int round_redirect_kubelets(struct run *r, struct err *err);

/* With proxies, gives control-plane kubelets the proxy where that is safe, or else their own API
 * server. */
int round_aim_kubelet(struct node *n, struct err *err);
int round_aim_kubelets(struct run *r, struct err *err);

/* Reports all pods that will block a drain of these nodes, and then fails. */
int round_check_drain(struct run *r, run_pick *drains, struct err *err);
int round_drain(struct node *n, struct err *err);
int round_uncordon(struct node *n, struct err *err);

/* The API server goes first: etcd waits up to 7 s for its clients when it stops. */
#define ROUND_MANAGERS "kube-controller-manager kube-scheduler"
#define ROUND_ALL_PODS "kube-apiserver etcd " ROUND_MANAGERS
/* Restarts these containers of the control plane, and the kubelet with them if that was upgraded.
 */
int round_restart_pods(struct node *n, const char *names, bool kubelet, struct err *err) MUST_CHECK;
/* Names what would keep the targets from coming back after that, or after a reboot, and fails. */
int round_check_restart(struct run *r, bool reboots, struct err *err) MUST_CHECK;
/* Fails if the kubelet would start under another name. */
int round_keeps_name(const struct node *n, struct err *err) MUST_CHECK;

/* Waits until the controller manager and the scheduler do their work again after the API was
 * gone. */
int round_wait_managers(struct run *r, struct err *err);

/* Ends the process that holds the lease of this program, and frees the lease. check can refuse
 * its node. */
int round_end_leader(struct run *r, const char *name, run_work *check, struct err *err) MUST_CHECK;

/* Returns the one of them that does not keep renewing its lease, or NULL. */
const char *round_find_idle_manager(struct run *r);

/* Renewals for a kubelet: its client certificate, and the one that it has signed itself. */
bool round_kubelet_is_due(const struct node *n, int days);
int round_renew_kubelet(struct node *n, struct err *err);
int round_renew_serving(struct node *n, struct err *err);

#endif

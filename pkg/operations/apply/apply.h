/* Creates a cluster and joins its nodes: apply, init and join. */
#ifndef APPLY_APPLY_H
#define APPLY_APPLY_H

#include "steps/steps.h"

/* Creates or completes the whole cluster. */
int apply_cluster(struct run *r, struct err *err);
/* All of it after apply_prepare(). */
int apply_prepared(struct run *r, struct err *err);
/* Its first parts: all that the endpoint needs, and then the nodes and addons. */
int apply_endpoint(struct run *r, struct err *err);
int apply_nodes(struct run *r, struct err *err);
/* Its last part: installs hactl's units, waits for a new cluster's DNS, and tests new nodes with
 * pods. */
int apply_finish(struct run *r, struct err *err);

/* Connects, locks the cluster, and finds every problem of every node. Before it checks them, it
 * installs missing packages (opt.install), and starts kubelets and etcd members that the cluster
 * needs to answer. Once there is a cluster, nodes that are off do not stop the others: they count
 * in r->nfailed, and apply_check_absent() fails at the end. */
int apply_prepare(struct run *r, struct err *err);
int apply_check_absent(struct run *r, struct err *err);

/* Removes etcd members that block a join, and checks that etcd can accept new ones. */
int apply_make_room(struct run *r, struct err *err);
int apply_start_kubelets(struct run *r, struct err *err);
/* Brings back nodes whose Node object was deleted. */
int apply_register(struct run *r, struct err *err);

/* Only notes the problems that apply_check_hosts() would stop for. */
int apply_look_at_hosts(struct run *r, struct err *err);
/* Refuses a hosted control plane that cannot work. Creates it, and gives each host a replica. */
int apply_check_hosts(struct run *r, struct err *err);
/* With --reconfigure, replaces the settings that keep all its API servers from starting. */
int apply_revive_hosted(struct run *r, struct err *err);
void apply_read_hosted_marks(const struct run *r, struct begun_list *out);
int apply_host(struct run *r, struct err *err);

/* Runs kubeadm init on the seed. */
int apply_seed(struct run *r, struct err *err);
/* Protects etcd's data during upgrades. */
int apply_keep_etcd(struct run *r, struct err *err);
/* Joins all targets that are not in the cluster. Needs steps_copy_pki(). */
int apply_join(struct run *r, struct err *err);
/* Marks the seed, before a second etcd member joins that is no learner. */
int apply_doubt_watches(struct run *r, struct err *err) MUST_CHECK;
/* Restarts the marked node's API server once another one answers. is_doubted: this run has set the
 * mark, so the facts lack it. */
int apply_renew_watches(struct run *r, bool is_doubted, struct err *err) MUST_CHECK;
/* If token is NULL, the output has a placeholder instead, and can be shown. */
int apply_render_join(const struct node *n, const char *token, struct buf *out, struct err *err)
	MUST_CHECK;
/* Appends a kubeadm join command with a new token, which expires after ttl_s seconds.
 * Adds the preflight checks that it ignores. */
int apply_join_command(struct run *r, bool control_plane, int ttl_s, struct strs *ignored,
		       struct buf *out, struct err *err) MUST_CHECK;

/* For pkg/front/kinds. */
int apply_need_seed(struct run *r, struct err *err);
bool apply_has_seeds_ca(const struct node *n);
bool apply_has_endpoint(const struct node *n);

#endif

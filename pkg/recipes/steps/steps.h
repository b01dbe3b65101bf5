/*
 * What hactl can do to the nodes. Each function is a part of a recipe: it does nothing if there is
 * nothing to do, only reports in a dry run, and survives a lost connection (run/run.h).
 */
#ifndef STEPS_STEPS_H
#define STEPS_STEPS_H

#include "cluster/cluster.h"

/* Creates or completes the whole cluster. */
int steps_apply(struct run *r, struct err *err);
/* Its parts after steps_prepare(): all that the endpoint needs, and then the nodes and addons. */
int steps_endpoint(struct run *r, struct err *err);
int steps_nodes(struct run *r, struct err *err);
/* Its last part: installs hactl's units, waits for a new cluster's DNS, and tests new nodes with
 * pods. */
int steps_finish(struct run *r, struct err *err);

/* Connects, locks the cluster, and finds every problem of every node. Before it checks them, it
 * installs missing packages (opt.install), and starts kubelets and etcd members that the cluster
 * needs to answer. Once there is a cluster, nodes that are off do not stop the others: they count
 * in r->nfailed, and steps_check_absent() fails at the end. */
int steps_prepare(struct run *r, struct err *err);
int steps_check_absent(struct run *r, struct err *err);

/* Waits for kubeadm of an earlier run, then finishes what that run began, or undoes it. */
int steps_settle(struct run *r, struct err *err);
/* Removes etcd members that block a join, and checks that etcd can accept new ones. */
int steps_make_room(struct run *r, struct err *err);

int steps_haproxy(struct run *r, struct err *err);
/* Tells every HAProxy which nodes rest. Does nothing without HAProxy. */
int steps_balance(struct run *r, struct err *err);
/* Configures keepalived on all control-plane nodes at the same time, and waits until one holds the
 * VIP. */
int steps_vip(struct run *r, struct err *err);

/* Copies kubeadm.files and hactl's own to the control-plane nodes among the targets. */
int steps_files(struct run *r, struct err *err);

/* Only notes the problems that steps_check_hosts() would stop for. */
int steps_look_at_hosts(struct run *r, struct err *err);
/* Refuses a hosted control plane that cannot work. Creates it, and gives each host a replica. */
int steps_check_hosts(struct run *r, struct err *err);
/* With --reconfigure, replaces the settings that keep all its API servers from starting. */
int steps_revive_hosted(struct run *r, struct err *err);
void steps_read_hosted_marks(const struct run *r, struct begun_list *out);
int steps_host(struct run *r, struct err *err);
/* Runs kubeadm init on the seed. */
int steps_init(struct run *r, struct err *err);
/* Protects etcd's data during upgrades. */
int steps_keep_etcd(struct run *r, struct err *err);
/* Reads the PKI from the seed, checks it, and computes the discovery hash. */
int steps_read_pki(struct run *r, struct err *err);
/* Copies the PKI to joining control-plane nodes and, with members, to those in the cluster. */
int steps_copy_pki(struct run *r, bool members, struct err *err);
/* Lets API servers whose certificate has no group call kubelets. */
int steps_allow_kubelet_calls(struct run *r, struct err *err);
/* Does that, and sets the running release in kubeadm's ConfigMap: for control-plane nodes that
 * join. */
int steps_welcome(struct run *r, struct err *err);
/* Joins all targets that are not in the cluster. Needs steps_copy_pki(). */
int steps_join(struct run *r, struct err *err);
/* Marks the seed, before a second etcd member joins that is no learner. */
int steps_doubt_watches(struct run *r, struct err *err) MUST_CHECK;
/* Restarts the marked node's API server once another one answers. is_doubted: this run has set the
 * mark, so the facts lack it. */
int steps_renew_watches(struct run *r, bool is_doubted, struct err *err) MUST_CHECK;
/* Signs kubelets' certificates, sets labels and taints, and waits until the nodes are Ready. */
int steps_ready(struct run *r, struct err *err);
/* Warns of settings that the cluster does not have, and counts them in r->unapplied. */
int steps_settings(struct run *r, struct err *err);

/* Lists the labels and taints that the node lacks: "label zone=a". */
void steps_list_lacks(const struct node *n, const struct kube_node *k, struct strs *lacks);
/* Returns 1 if the node's keepalived has the files that hactl.yaml asks for, and runs. */
int steps_has_keepalived(const struct node *n, struct err *err) MUST_CHECK;

/* Waits until the node is Ready, and has reported it since this run started its kubelet. */
int steps_wait_ready(struct node *n, struct err *err);
/* Returns true if all pods of CoreDNS were on one node, and one now starts again. */
bool steps_spread_dns(struct run *r);
/* Adds the control-plane taint to a node, under the names that kubeadm of its release uses, or
 * removes it. Removes all other names. The node must be in now->members. */
int steps_set_taints(struct run *r, const char *node, bool present, bool *changed, struct err *err)
	MUST_CHECK;
/* Lists the keys of the NoSchedule taints that steps_set_taints() sets, and those that it removes.
 */
void steps_plan_taints(struct run *r, const char *node, bool present, struct strs *set,
		       struct strs *removed);

/* For pkg/front/kinds. */
int steps_need_seed(struct run *r, struct err *err);
int steps_read_seeds_pki(struct run *r, struct err *err);
int steps_read_api_ca(struct run *r, struct err *err);
bool steps_has_seeds_ca(const struct node *n);
bool steps_has_endpoint(const struct node *n);

#endif

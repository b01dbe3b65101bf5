/*
 * What hactl can do to the nodes. Each function is a part of a recipe: it does nothing if there is
 * nothing to do, only reports in a dry run, and survives a lost connection (run/run.h).
 */
#ifndef STEPS_STEPS_H
#define STEPS_STEPS_H

#include "cluster/cluster.h"

/* Waits for kubeadm of an earlier run, then finishes what that run began, or undoes it. */
int steps_settle(struct run *r, struct err *err);

/* Copies kubeadm.files and hactl's own to the control-plane nodes among the targets. */
int steps_files(struct run *r, struct err *err);

/* Reads the PKI from the seed, checks it, and computes the discovery hash. */
int steps_read_pki(struct run *r, struct err *err);
/* Copies the PKI to joining control-plane nodes and, with members, to those in the cluster. */
int steps_copy_pki(struct run *r, bool members, struct err *err);
/* Lets API servers whose certificate has no group call kubelets. */
int steps_allow_kubelet_calls(struct run *r, struct err *err);
/* Does that, and sets the running release in kubeadm's ConfigMap: for control-plane nodes that
 * join. */
int steps_welcome(struct run *r, struct err *err);
/* Signs kubelets' certificates, sets labels and taints, and waits until the nodes are Ready. */
int steps_ready(struct run *r, struct err *err);
/* Sets and settles the labels and taints of groups, on the members that have any. */
int steps_mark_groups(struct run *r, struct err *err);
/* Warns of settings that the cluster does not have, and counts them in r->unapplied. */
int steps_settings(struct run *r, struct err *err);

/* Lists the labels and taints that the node lacks: "label zone=a". */
void steps_list_lacks(const struct node *n, const struct kube_node *k, struct strs *lacks);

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
int steps_read_seeds_pki(struct run *r, struct err *err);
int steps_read_api_ca(struct run *r, struct err *err);

#endif

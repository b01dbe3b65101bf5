/*
 * etcd on machines of its own. Each runs kubeadm's etcd pod under a kubelet that has not joined the
 * cluster. To kubeadm, that etcd is external. API servers reach it through a proxy on their node.
 */
#ifndef MEMBERS_MEMBERS_H
#define MEMBERS_MEMBERS_H

#include "cluster/unit.h"

extern const struct unit members_kubelet_unit, members_proxy_unit;

/* Returns true if hactl has begun to set the machine up for etcd. */
bool members_is_ours(const struct node *n);
/* Adds what keeps the run from using or creating these machines. */
void members_check(struct run *r);
/* Refuses a cluster whose machines are all empty. */
int members_check_data(struct run *r, struct err *err) MUST_CHECK;
/* Refuses machines that belong to another cluster or etcd. */
int members_check_same(struct run *r, struct err *err) MUST_CHECK;

/* Starts a member on each such target, and connects the control-plane targets to them. */
int members_apply(struct run *r, struct err *err);

/* Two of its parts: the first member, which is empty, and the way from each API server. */
int members_found(struct node *n, struct err *err);
int members_connect(struct run *r, struct err *err);

/* ---- for this module ---- */

/* Runs a part of member.sh. peers is NULL except for a join. */
int members_run(struct node *n, const char *how, const char *peers, struct err *err) MUST_CHECK;
/* Gives the node the keys for etcd that it lacks, if another node has them. */
int members_copy_keys(struct node *n, struct err *err);

#endif

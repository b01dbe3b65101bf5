/*
 * etcd on machines of its own. Each runs kubeadm's etcd pod under a kubelet that has not joined the
 * cluster. To kubeadm, that etcd is external. API servers reach it through a proxy on their node.
 */
#ifndef MEMBERS_MEMBERS_H
#define MEMBERS_MEMBERS_H

#include "cluster/unit.h"
#include "plane/settings.h"

extern const struct unit members_kubelet_unit, members_proxy_unit, members_move_unit;

/* Returns true if hactl has begun to set the machine up for etcd. */
bool members_is_ours(const struct node *n);
/* Returns true for an etcd machine that was reached, and has etcd's pod. */
bool members_has_pod(const struct node *n);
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
/* Takes a machine out of etcd and out of the proxies. */
int members_leave(struct node *n, struct err *err) MUST_CHECK;

/* ---- change.c: a machine has its own settings, as a cluster has kubeadm-config ---- */

/* All are flat, as in plane/settings.h. */
struct members_settings {
	json_t *stored, *wanted; /* ClusterConfigurations; the second is from the kubeadm file */
	json_t *runs, *written;  /* its manifest, and what kubeadm had written */
	struct strs lags;        /* keys in which the first two differ */
	struct strs edits;       /* and the others */
	bool is_unfinished;      /* a change was cut short */
};
void members_release(struct members_settings *s);
#define auto_members AUTO(members_release)

int members_read(struct node *n, struct members_settings *out, struct err *err) MUST_CHECK;
/* Returns why a running member cannot get another value, or NULL if it can. */
const char *members_why_fixed(const char *key);
/* Returns true if the member lacks a setting that it can get. */
bool members_lags(const struct members_settings *s);
/* These restart the member, and take it back if it fails. The caller has checked the quorum. */
int members_reconfigure(struct node *n, struct err *err);
int members_upgrade(struct node *n, const char *version, struct err *err) MUST_CHECK;
/* Returns the etcd images of all other machines and nodes, as lines. The caller frees them. */
char *members_list_other_images(const struct node *n);

/* ---- move.c: steps of a control-plane node while etcd moves ---- */

int members_mark_move(struct node *n, struct err *err);
int members_use_proxy(struct node *n, struct err *err);
int members_use_own(struct node *n, struct err *err);
int members_end_own(struct node *n, struct err *err); /* once etcd has removed the member */
int members_join(struct node *n, struct err *err);
int members_end_move(struct node *n, struct err *err);
/* Returns true if a move is under way, and a control-plane node still has its member. */
bool members_can_undo(const struct run *r);
/* Before a restore, makes a cluster whose move has not finished a stacked one again. */
int members_abandon_move(struct run *r, struct err *err) MUST_CHECK;

/* ---- for this module ---- */

#define MEMBERS_CONFIG "/var/lib/hactl/kubeadm-etcd.yaml"
#define MEMBERS_WRITTEN "/var/lib/hactl/kubeadm-etcd-pod.yaml"
#define MEMBERS_MOVE_STATE PLANE_ETCD_MOVE ".d"
#define MEMBERS_MAX_FILE (1 << 20)

/* Writes the machine's kubeadm file, with the ClusterConfiguration of c. All but n may be NULL. */
int members_render(const struct node *n, const struct kubeadm_config *c, const char *version,
		   const char *peers, struct buf *out, struct err *err) MUST_CHECK;
/* Runs a part of member.sh. peers is NULL except for a join. */
int members_run(struct node *n, const char *how, const char *peers, struct err *err) MUST_CHECK;
/* Runs a job that begins with lib/swap.sh. what is for messages. */
int members_swap(struct node *n, const char *what, const char *state, const char *name,
		 const struct remote_var *vars, struct err *err) MUST_CHECK;
/* Gives the node the keys for etcd that it lacks, if another node has them. */
int members_copy_keys(struct node *n, struct err *err);
/* Replaces them. */
int members_put_keys(struct node *n, struct err *err);
/* Updates the lists of all proxies. */
int members_update_proxies(struct run *r, struct err *err) MUST_CHECK;

#endif

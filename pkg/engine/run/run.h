/* One invocation of hactl: its nodes, what is done to them, and what the user is told. A command is
 * a recipe: plain C that calls steps (run/step.h). */
#ifndef RUN_RUN_H
#define RUN_RUN_H

#include "kubeadm/kubeadm.h"
#include "run/engine.h"
#include "run/node.h"
#include "run/options.h"
#include "run/planes.h"
#include "run/seen.h"
#include "run/step.h"
#include "run/tell.h"
#include "run/wait.h"

struct run {
	const struct inventory *inv; /* the cluster as it should be */
	struct cluster *now;         /* the cluster as it is: cluster/cluster.h */
	struct run_options opt;
	struct run_observer observer;
	run_recipe *resolve; /* completes inv from what is known by now; may be NULL */
	void *data;          /* the command's own */
	struct node *nodes;  /* those that take part, in the order of hactl.yaml */
	size_t n, netcd;     /* the etcd machines follow, and do not count in n */
	struct node all;
	int parallel; /* nodes at a time; 0 means run_parallel() */
	bool dry_run;
	bool reads_certs;        /* node_facts() also reads certificates */
	bool reads_sshd;         /* and the address of sshd, as on nodes that have not joined */
	bool reads_health;       /* the first node_facts() also reads what status_look() needs */
	bool installs_addons;    /* and the network plugin */
	const _Atomic int *stop; /* set by a signal handler to start no more steps; may be NULL */
	pthread_mutex_t lock;    /* for *now and the seed's session, while nodes run in parallel */

	struct kubeadm_config *documents; /* kubeadm.config, or NULL */
	struct kubeadm_facts kubeadm;     /* what they set for new nodes */
	struct plane want, running;       /* read them with run_plane() and node_plane() */
	char *file_ignored;               /* why kubeadm.config was not read; or NULL */

	_Atomic bool changed, would_change; /* results; the latter only in a dry run */
	_Atomic bool attempted;             /* a change, even if it failed halfway */
	const char *continues_with; /* the command after a failure, if not the same; or NULL */
	int api_gone_ms;            /* during planned work; -1 if it was not measured */
	int api_slow_ms;            /* outside of that time */
	bool told_outage;
	int unapplied;               /* settings that the cluster did not get */
	_Atomic int without_network; /* nodes that are not Ready for lack of a plugin */
	_Atomic bool untrusted;      /* a host key was refused: do nothing on any node */
	size_t nfailed;              /* nodes; steps of the whole cluster count as one each */
	struct kit *kit;             /* of --from, see kit/kit.h; or NULL */
	struct addons *addons;       /* see addons/addons.h; NULL if there are none */
	struct run *hosts, *guest;   /* see hosted/hosted.h; each is NULL in any other run */
	struct hosted *hosted;       /* of a guest's run; otherwise NULL */
	struct settings *settings;   /* while pkg/operations/settings works; otherwise NULL */
	struct verify *verify;       /* while verify_cluster() works; otherwise NULL */
	struct run_lock *held;       /* see run/lock.h; NULL if there is none */
	const char *lock_lost;       /* a node that lost its lock; read it after run_unlock() */

	struct run_engine engine;
};

/* Returns the end of the nodes and the etcd machines. */
static inline struct node *run_end(const struct run *r)
{
	return r->nodes + r->n + r->netcd;
}

/* Returns the run of the command: for the hosts of a hosted cluster, that cluster's. */
struct run *run_owner(struct run *r);
/* Returns the run whose nodes have the control plane. */
const struct run *run_machines(const struct run *r);
/* Returns kubernetesVersion of hactl.yaml, or else of the kubeadm file, or NULL. It can be a label
 * such as "stable-1.34". */
const char *run_given_version(const struct run *r);
/* Returns that if it is a version, and the fallback for a label or none. */
const char *run_wanted_version(const struct run *r, const char *fallback);
bool run_has_stacked_etcd(const struct run *r); /* on its own control-plane nodes */
/* Returns true if etcd's members are hactl's own, and hactl.yaml lists their machines. */
bool run_has_members(const struct run *r);
/* Returns true if the node is meant to have one of them. */
bool run_holds_member(const struct node *n);
size_t run_count_members(const struct run *r); /* by hactl.yaml */
/* Returns true for a control-plane node or an etcd machine. */
bool run_is_core(const struct node *n);
/* Returns NULL if no node of this name takes part. The second also finds an etcd machine. */
const struct node *run_node(const struct run *r, const char *name);
struct node *run_machine(const struct run *r, const char *name);
/* Compares the facts of all nodes, and sets missed_rotation in each. */
void run_find_missed(struct run *r);
#define RUN_PATCHES "/etc/hactl/patches" /* for those of a reserve, if the user has no directory */
/* Returns the directory of kubeadm's patches for a node as it is or, with is_wanted, as it should
 * be. NULL if there is none. */
const char *run_patches(const struct node *n, bool is_wanted);
bool run_has_vip(const struct run *r);
bool run_has_haproxy(const struct run *r);    /* behind the VIP */
bool run_has_proxies(const struct run *r);    /* on every node */
bool run_needs_haproxy(const struct node *n); /* for either */
/* Returns "2 of 3 nodes", the name of the only target, or NULL if no node has failed. Beside
 * targets, helpers count only if they have failed. The caller frees it. */
char *run_name_failed(const struct run *r);
/* Refuses kubeadm settings that cannot work on these machines (site_check), unless the run can do
 * without the kubeadm file. */
int run_check_site(const struct run *r, bool has_cluster, struct err *err) MUST_CHECK;
/* Lists the control plane's options in c that cannot work on these machines. c may be NULL. */
void run_list_unfit(const struct run *r, const struct kubeadm_config *c, struct strs *errors);

#endif

/* What depends on where a control plane runs. pkg/front/kinds has a table for each kind of cluster.
 */
#ifndef CLUSTER_OPS_H
#define CLUSTER_OPS_H

#include "run/run.h"

struct begun_list;
struct cure;
struct etcd_state;
struct keys_store;
struct kube;
struct kube_config;
struct pki_client;

/* For run_list(). NULL if the kind has nothing to do. */
typedef run_recipe *const *cluster_part;

struct cluster_ops {
	cluster_part find;   /* the work of cluster_find() */
	run_recipe *resolve; /* the missing lines of hactl.yaml: defaults/defaults.h */
	const char *(*version)(const struct run *r);
	bool (*is_created)(const struct run *r);
	/* Returns true if the node's kubelet was set up for this cluster. */
	bool (*owns)(const struct node *n);
	/* Adds the marks of unfinished work that are on no node. May be NULL. */
	void (*read_begun)(const struct run *r, struct begun_list *out);
	const struct cure *const *cures; /* up to a NULL; see status/cures.h */

	/* preflight and apply */
	cluster_part look_new;  /* notes problems of a new control plane that are on no node */
	cluster_part check_new; /* stops for them */
	cluster_part endpoint;  /* all that the endpoint needs */
	cluster_part nodes;     /* then the nodes and addons */
	cluster_part read_pki;  /* as much as joining nodes need */

	/* apply --reconfigure */
	cluster_part revive;         /* corrects settings with which no API server answers */
	cluster_part add_names;      /* to certificates, before the endpoint moves or nodes join */
	cluster_part move_seed;      /* to a new endpoint, after all others */
	cluster_part check_settings; /* of what is on no node */
	cluster_part change_settings, undo_settings;

	/* certificates */
	cluster_part renew;  /* before the API is needed */
	cluster_part reopen; /* the API, after the nodes' turn */
	int (*sign_client)(const struct node *signer, const struct pki_client *who, int minutes,
			   struct kube_config *out, struct err *err);

	/* keys for Secrets */
	const struct keys_store *keys;
	cluster_part scrub; /* removes earlier values from the databases of etcd */

	/* upgrade, before the nodes' turn */
	run_recipe *is_upgraded;    /* returns 1 if only nodes can be left */
	cluster_part check_upgrade; /* otherwise */
	cluster_part upgrade;

	/* snapshots; n is the chosen node */
	struct node *(*choose_member)(struct run *r, struct err *err);
	struct kube *(*open_etcd)(struct node *n, struct etcd_state *state, struct err *err);
	int (*pack_pki)(struct node *n, struct buf *tar, struct buf *sums, struct err *err);
	cluster_part restore;

	cluster_part reset;
};

#endif

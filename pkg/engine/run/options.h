/* What a command asks of its run. */
#ifndef RUN_OPTIONS_H
#define RUN_OPTIONS_H

#include "inventory/inventory.h"
#include "remote/remote.h"

struct node;

/* How to drain a node; the names are kubectl's. */
struct run_drain {
	bool force;             /* also evict pods that nothing will create again */
	bool delete_local_data; /* also evict pods with emptyDir volumes */
	bool wait_for_budgets;  /* also cordon if a budget allows no eviction yet */
};

/* To another release of Kubernetes. */
struct run_upgrade {
	const char *version;             /* "v1.34.3"; NULL for no upgrade */
	const char *last;                /* where it ends; version may be on the way there */
	const char *binaries, *images;   /* local directories to copy to the nodes; or NULL */
	struct kit *programs, *archives; /* their files, during the upgrade */
	bool discard_edits;              /* of manifests on the nodes */
	bool allows_removed_apis;        /* that clients still use */
	bool skips_etcd_patch;           /* the release that etcd needs before a minor one */
	const struct upgrade_etcd *etcd; /* while its members get that */
	bool runtime;    /* containerd gets its newest patch release, also if it fits */
	int pause_after; /* stop after so many nodes; 0 means never, -1 now */
	bool has_paused;
	struct proof *proof;  /* during the round of the control planes */
	const char *etcd_tag; /* during a round that changes only that */
};

struct run_options {
	const char *who;       /* describes this run to others, in one line; NULL to take no lock */
	bool wait;             /* wait for another run's lock */
	bool replaces_files;   /* also those that hactl did not write */
	bool allows_outage;    /* a round also runs if the API cannot stay reachable */
	bool loses_volumes;    /* a running node can leave with the only copy of a volume */
	bool strands;          /* a server can leave although a proxy lists no other */
	bool ignores_policies; /* that a change of the Service kubernetes may break */
	bool reconfigures;     /* the cluster may differ from the files: pkg/operations/settings */
	bool orders_timers;    /* it changes heartbeats and the grace period one after the other */
	bool discards_edits;   /* that were made by hand, when it reconfigures */
	bool file_is_optional; /* no node joins, so the cluster's settings are enough */
	bool skips_verify;     /* new nodes lose their mark without the test with pods */
	bool install;          /* install missing packages */
	bool has_only_nodes;   /* etcd machines count as nodes: for work that ignores roles */
	bool reconnects;       /* reconnect after a lost session, and repeat its step */
	const struct strs *skipped_proofs; /* names of questions, see proof/proof.h; may be NULL */
	const char *max_unavailable; /* workers of a round: "3" or "10%"; NULL: as in hactl.yaml */
	struct run_drain drain;
	struct run_upgrade upgrade;
	int renew_days;        /* renew certificates that expire within this time */
	bool renew_all;        /* renew all of the control plane */
	const char *exec;      /* runs on each node before its reboot; or NULL */
	const char *check;     /* runs on this machine after each node of a round, which stops if it
				  fails; or NULL */
	int patience_ms;       /* for an API that does not answer; 0 means 30 s */
	const char *own_files; /* patterns of the shell; the facts have these files' checksums */
	const struct buf *saved_keys; /* a snapshot's .pki.tar, while new machines get it; or NULL
				       */
	const char *log_dir;          /* kubeadm's output goes to DIR/NODE.log */
	/* Asks whether to reset a node that is already in the cluster. Called on any thread. NULL
	 * means no. */
	bool (*confirm_reset)(void *yes_ctx, const char *node, const char *why);
	void *yes_ctx;
	/* Called on a step's thread before it changes n, or run.all. May be NULL. */
	void (*before_change)(void *record, struct node *n);
	void *record;
	/* Connects to a node at its numeric address. The run owns the session. Writes
	 * *contact meanwhile, which other threads may read. */
	struct remote *(*connect)(void *ctx, const struct inv_node *node, const char *address,
				  _Atomic enum remote_contact *contact, struct err *err);
	/* Returns the node's host name from ssh_config, borrowed. The callback may be NULL. */
	const char *(*hostname)(void *ctx, const struct inv_node *node);
	void *ctx;
};

#endif

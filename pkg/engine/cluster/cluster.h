/*
 * The cluster as it is: what its nodes and its API say right now. run.inv is the cluster as it
 * should be, and steps get from one to the other. The module mostly reads, but cluster/etcd.h
 * also removes etcd members, closes their sockets, and moves etcd's leadership.
 */
#ifndef CLUSTER_CLUSTER_H
#define CLUSTER_CLUSTER_H

#include "cluster/api.h"
#include "cluster/ops.h"
#include "cluster/problem.h"

/* A PKI file, as read from the seed. name is relative to the PKI directory, or absolute. */
struct cluster_file {
	char *name;
	struct buf data;
	bool found;
};
#define CLUSTER_MAX_PKI 16

struct cluster {
	const struct cluster_ops *ops; /* NULL in a run that only judges the files */
	struct node *seed; /* control-plane node that has the cluster, or will create it */
	bool certain;      /* it is certain whether there is a cluster */
	char version[32];  /* of a hosted cluster, whose seed is a host */
	struct kube *api;  /* NULL until there is a cluster */
	bool direct; /* api uses the seed's own address, because the endpoint does not answer */
	struct kube_nodes members; /* as last listed */
	int64_t members_ms;        /* when that was; 0 to list them again */
	struct live_memory *live;  /* see cluster/live.h; may be NULL */
	struct strs strangers;     /* addresses of control-plane nodes that are not in hactl.yaml */
	char *former; /* the endpoint that it has instead of the wanted one, or formerEndpoint */
	char *former_vip;  /* which keepalived moves along: "10.0.0.9/24"; both may be NULL */
	char *dropped_vip; /* as an endpoint: one that it has, and hactl.yaml does not; or NULL */
	bool vip_is_new;   /* hactl has configured it on no node yet */
	const struct inventory *as_written; /* NULL unless run.inv is followed: cluster/endpoint.h
					     */
	struct inventory followed;
	struct strs followed_texts;
	struct buf admin_conf;
	char *stored_endpoint;            /* see cluster_find_endpoint(); or NULL */
	struct kubeadm_config *documents; /* as kubeadm keeps them in the cluster; or NULL */
	/* A hosted cluster's ClusterConfiguration. It counts instead of the tenant's
	 * kubeadm-config. */
	struct buf recorded;
	struct cluster_file pki[CLUSTER_MAX_PKI];
	struct buf ca_hash;
	struct {
		struct buf ca, key, api; /* ca.crt, ca.key and apiserver.crt */
		struct buf bridge;       /* PLANE_BRIDGE_FILE */
	} signer;                        /* see keys_read_signer() */
	char token[24];                  /* this run's bootstrap token; empty if there is none */
	_Atomic bool token_used;         /* a running kubeadm still needs it */
	struct snapshot_work *restore;   /* while etcd is being restored; otherwise NULL */
	struct rotation *rotation;       /* while pkg/operations/rotate works; otherwise NULL */
	bool managers_work; /* the controller manager and the scheduler, when last checked */
	struct problem *problems;
	size_t nproblems;
};

/* Sets r->now. */
void cluster_new(struct run *r);
void cluster_free(struct run *r);

/* Finds out whether there is a cluster and, if so, lists its nodes. Waits for its API. */
int cluster_find(struct run *r, struct err *err);
/* Gives the missing lines of hactl.yaml their values. cluster_find() and node_facts_all() do. */
int cluster_resolve(struct run *r, struct err *err);
/* Fails if there is no cluster. */
int cluster_need(struct run *r, struct err *err);
/* Connects to the nodes, locks the cluster if the run takes locks, and finds it. Fails if there is
 * none. */
int cluster_open(struct run *r, struct err *err);
/* Opens the API if the seed has a cluster that did not exist when this run began. */
int cluster_adopt(struct run *r, struct err *err) MUST_CHECK;

/* Returns the release of the control plane, as in facts.control_plane; "" if there is none. */
const char *cluster_version(const struct run *r);

/* Checks that the address in hactl.yaml leads to the node that the API lists under this name, and
 * that its role is the same. If not, adds a problem and returns false. */
bool cluster_check_member(const struct node *n, const struct kube_node *k,
			  const struct kube_nodes *all) MUST_CHECK;
/* Refuses if a target is in another cluster than the other nodes: a wrong address in hactl.yaml
 * must not cost that cluster a node. */
int cluster_check_same(const struct run *r, struct err *err);

/* Fills now->strangers. These nodes can hold the VIP, too, until they have left the cluster. */
void cluster_find_strangers(struct run *r, const struct kube_nodes *members);

/* For pkg/front/kinds. */
int cluster_find_on_nodes(struct run *r, struct err *err);
int cluster_check_found(struct run *r, struct err *err);
const char *cluster_seed_version(const struct run *r);
bool cluster_has_api(const struct run *r);
bool cluster_has_finished_init(const struct run *r);

#endif

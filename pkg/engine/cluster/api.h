/* The way to the cluster's API, and what it lists. A request needs no lock. While nodes run in
 * parallel, callers hold r->lock for the members and the documents, unless a comment says
 * otherwise. */
#ifndef CLUSTER_API_H
#define CLUSTER_API_H

#include "kube/kube.h"
#include "run/run.h"

#define ADMIN_CONF "/etc/kubernetes/admin.conf"

/* The node has a kubelet.conf, and the API lists it. */
bool cluster_has(const struct node *n);

/* Returns how to connect through the node's session; empty if it cannot do that. */
struct kube_dial cluster_dial(struct node *n);
/* The same for the seed, and a client that other nodes' threads use. */
struct kube_dial cluster_share_seed(const struct run *r);
/* Returns true for the address that the node's proxy has, or should have. */
bool cluster_is_proxy(const struct node *n, const char *host);
/* Opens the node's own API server. */
struct kube *cluster_open_server(const struct node *n) MUST_CHECK;
/* Returns 1 if something listens there, as seen from the node, and -1 if that cannot be asked. */
int cluster_knock(const struct node *from, const char *address, int port, struct err *err)
	MUST_CHECK;
/* The same for a caller that needs a yes. */
bool cluster_reaches(const struct node *from, const char *address, int port);
int cluster_open_api(struct run *r, struct err *err) MUST_CHECK;
/* Returns from the seed's own address to the endpoint. */
void cluster_end_direct(struct run *r);

/* Sets now->documents to kubeadm's configuration in the cluster, or to NULL if it has none. */
int cluster_read_documents(struct run *r, struct err *err) MUST_CHECK;
/* Appends the KubeletConfiguration that kubeadm writes to all nodes. Returns 1, or 0 if there is
 * none. version is the cluster's: the ConfigMap's name may contain it; may be NULL. */
int cluster_read_kubelets(struct run *r, const char *version, struct buf *out, struct err *err)
	MUST_CHECK;

/* Lists the cluster's nodes, unless that has just been done. */
int cluster_read_members(struct run *r, struct err *err) MUST_CHECK;
/* Does the same, but retries for some seconds, because etcd holds elections while nodes join. Takes
 * the lock itself. */
int cluster_read_members_patiently(struct run *r, struct err *err) MUST_CHECK;
/* The same for a step that needs only its own node: the cost does not grow with the cluster. */
int cluster_read_member(const struct node *n, struct err *err) MUST_CHECK;
/* Takes the lock itself. */
bool cluster_has_just_listed(struct run *r);
/* Call it after a change of a Node. Takes the lock itself. */
void cluster_forget_members(struct run *r);
/* Lists them in any case. */
int cluster_read_members_again(struct run *r, struct err *err) MUST_CHECK;
const struct kube_node *cluster_member(const struct run *r, const char *name);
/* Takes the lock itself. */
bool cluster_lists(const struct node *n);

#endif

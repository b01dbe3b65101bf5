/* Nodes as the API has them: their state, taints and labels. */
#ifndef KUBE_NODE_H
#define KUBE_NODE_H

#include <jansson.h>
#include <stddef.h>

#include "base/err.h"
#include "base/strs.h"

struct kube;

/* The addresses to which the node's proxy leads, between spaces. */
#define KUBE_SERVERS "hactl-servers"
/* The taint that frees the pods and volumes of a machine that is off. */
#define KUBE_OUT_OF_SERVICE "node.kubernetes.io/out-of-service"

struct kube_taint {
	char *key, *value, *effect;
};

struct kube_node {
	char *name, *version, *internal_ip;
	char *runtime;   /* "containerd://1.6.20", or "" */
	char *servers;   /* the annotation KUBE_SERVERS, or "" */
	char *heartbeat; /* last report, by the node's clock: "2026-12-18T22:00:00Z"; or "" */
	bool cordoned, cordoned_by_hactl;
	bool volumes;                 /* some are attached to it */
	bool control_plane;           /* has the node-role label control-plane or master */
	struct strs plugin_addresses; /* that Flannel or Calico takes for the node's */
	struct strs pod_subnets;      /* one of each family, if the cluster hands them out */
	struct strs labels;           /* "key=value" */
	struct kube_taint *taints;
	size_t ntaints;
};

struct kube_nodes {
	struct kube_node *v;
	size_t n;
};
void kube_nodes_release(struct kube_nodes *l);
#define auto_kube_nodes AUTO(kube_nodes_release)
/* Adds those that are not Ready to the object unready, which may be NULL. That changes by itself,
 * so it is not part of a list that may be kept: see cluster/live.h. */
int kube_list_nodes(struct kube *k, struct kube_nodes *out, json_t *unready, struct err *err)
	MUST_CHECK;
/* The same for one node. */
int kube_read_readiness(struct kube *k, const char *name, json_t *unready, struct err *err)
	MUST_CHECK;
/* Returns "KubeletNotReady: message", "" before its first report, or NULL if it is Ready. */
const char *kube_why_unready(const json_t *unready, const char *name);
/* Returns "2026-12-18T22:00:00Z", or "". */
const char *kube_unready_since(const json_t *unready, const char *name);

/* Replaces one node of such a list by its present state. Keeps it after a failure. */
int kube_update_node(struct kube *k, struct kube_node *node, struct err *err) MUST_CHECK;

/* Adds or removes a taint with this key and effect. Sets *changed to false if nothing had to
 * change. Retries after a write conflict. */
int kube_set_taint(struct kube *k, const char *node, const char *key, const char *effect,
		   bool present, bool *changed, struct err *err) MUST_CHECK;

/* Same for a taint with a value. NULL accepts any value. */
int kube_set_taint_value(struct kube *k, const char *node, const char *key, const char *value,
			 const char *effect, bool present, bool *changed, struct err *err)
	MUST_CHECK;

/* Sets labels from pairs of key and value; the list ends in NULL. Sends only what differs. */
int kube_set_labels(struct kube *k, const char *node, const char *const *pairs, bool *changed,
		    struct err *err) MUST_CHECK;

/* cordoned false: makes the node schedulable again, but only if hactl had cordoned it. */
int kube_cordon(struct kube *k, const char *node, bool cordoned, bool *changed, struct err *err)
	MUST_CHECK;

/* Makes the API server open a new connection to this node's kubelet, whatever comes of it. */
void kube_dial_kubelet(struct kube *k, const char *name);

/* Succeeds if there is none. */
int kube_delete_node(struct kube *k, const char *name, struct err *err) MUST_CHECK;

#endif

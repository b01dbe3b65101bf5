/* Pods of a node, and how to remove them from it. */
#ifndef KUBE_POD_H
#define KUBE_POD_H

#include <stddef.h>

#include "base/buf.h"
#include "base/strs.h"

struct kube;

struct kube_pod {
	char *space, *name, *uid; /* space: its namespace */
	char *node;               /* "" until it is scheduled */
	char *controller_uid;     /* or "" */
	bool is_static;           /* from a manifest on the node; the API server only shows it */
	bool of_daemon_set;
	bool ends;       /* it was deleted, or its namespace */
	bool runs;       /* at least one of its containers */
	bool controlled; /* something will create it again elsewhere */
	bool local_data; /* has an emptyDir volume, which is deleted with it */
	bool finished, ready;
	bool has_probe; /* on which its readiness depends */
	bool is_dns, is_unschedulable;
	bool has_lost_node; /* its containers were ready when its node became silent */
	bool is_released;   /* by kube_release_pod() */
	struct strs claims; /* of volumes: "namespace/name" */
};

struct kube_pods {
	struct kube_pod *v;
	size_t n;
};
void kube_pods_release(struct kube_pods *l);
#define auto_kube_pods AUTO(kube_pods_release)
int kube_list_pods(struct kube *k, const char *node, struct kube_pods *out, struct err *err)
	MUST_CHECK;
/* Lists the pods behind the Service kube-dns. */
int kube_list_dns_pods(struct kube *k, struct kube_pods *out, struct err *err) MUST_CHECK;

/* Takes the pod out of its ReplicaSet, which starts a successor. It stays in its Services. */
int kube_release_pod(struct kube *k, const struct kube_pod *p, struct err *err) MUST_CHECK;

/* Returns 1 if the pod is going or gone. Returns 0 if a disruption budget forbids it now or
 * the answer was lost, and appends that to why. With only_ask, the pod stays. */
int kube_evict(struct kube *k, const struct kube_pod *p, bool only_ask, struct buf *why,
	       struct err *err) MUST_CHECK;

enum kube_budget {
	KUBE_BUDGET_SHORT,   /* it waits for pods that are not healthy, or its state is unknown */
	KUBE_BUDGET_TIGHT,   /* it allows no pod to be missing, although all are healthy */
	KUBE_BUDGET_OWNED,   /* it belongs to an operator, which may change it */
	KUBE_BUDGET_SEVERAL, /* the pod has more than one, so the API never evicts it */
};
/* why is what kube_evict() has appended. */
enum kube_budget kube_judge_budget(struct kube *k, const struct kube_pod *p, const char *why);

/* Deletes the pod, so that its controller makes another one. */
int kube_replace_pod(struct kube *k, const struct kube_pod *p, struct err *err) MUST_CHECK;
/* Deletes the pod without waiting for its kubelet: for nodes that are gone for good. */
int kube_delete_pod(struct kube *k, const struct kube_pod *p, struct err *err) MUST_CHECK;

#endif

/* DaemonSets, and those among them that make the pod network. */
#ifndef KUBE_DAEMON_H
#define KUBE_DAEMON_H

#include "kube/object.h"

/* Returns those of all namespaces as an array. The caller frees it. */
json_t *kube_list_daemons(struct kube *k, struct err *err) MUST_CHECK;
/* Returns true if its pods run in the node's network, and can write the CNI configuration. */
bool kube_is_plugin(const json_t *set);
bool kube_is_proxy(const json_t *set); /* kube-proxy */
/* Returns true if the array has one that passes the test. */
bool kube_has_daemon(const json_t *sets, bool (*test)(const json_t *set));
/* Returns true if all of its pods have its present template, or it replaces none by itself. */
bool kube_is_rolled_out(const json_t *set);
/* Returns true if it starts a node's new pod before the old one has ended. */
bool kube_surges(const json_t *set);

/* Calls visit for the pods that a DaemonSet or Deployment selects. node may be NULL for all. */
int kube_each_pod(struct kube *k, const json_t *workload, const char *node,
		  int (*visit)(void *ctx, const json_t *pod, struct err *err), void *ctx,
		  struct err *err) MUST_CHECK;
/* Returns them as an array. The caller frees it. */
json_t *kube_list_own_pods(struct kube *k, const json_t *workload, const char *node,
			   struct err *err) MUST_CHECK;
int kube_delete_own_pod(struct kube *k, const json_t *pod, struct err *err) MUST_CHECK;

#endif

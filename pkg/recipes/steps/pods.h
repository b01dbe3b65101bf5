/* A kubelet that starts reports pods as not ready until it has probed them again. That takes them
 * out of their Services, so the next node must wait for them. */
#ifndef STEPS_PODS_H
#define STEPS_PODS_H

#include "cluster/cluster.h"

enum steps_pods {
	STEPS_PODS_STOP,  /* fail after timeouts.ready */
	STEPS_PODS_WARN,  /* only warn then: the work may be the repair, or a rollback */
	STEPS_PODS_HURRY, /* warn after 20 s: an application must not hold this work up */
};

/* Lists the UIDs of the node's ready pods that have a probe. Empty if the API does not answer. */
void steps_list_ready_pods(const struct node *n, struct strs *out);
/* Waits until each of them is ready again, or gone. */
int steps_await_pods(struct node *n, const struct strs *uids, enum steps_pods how, struct err *err)
	MUST_CHECK;
/* Both, around work that may restart the kubelet. */
int steps_keep_pods(struct node *n, run_work *work, struct err *err) MUST_CHECK;

#endif

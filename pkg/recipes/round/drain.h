/* What the parts of a drain share. */
#ifndef ROUND_DRAIN_H
#define ROUND_DRAIN_H

#include "round/round.h"

#define DRAIN_ASK_AGAIN_MS 2000

/* ---- blockers.c ---- */

/* Static pods stay, and a daemon set would create its pod again at once. */
bool drain_leaves_alone(const struct kube_pod *p);
bool drain_waits_for(const struct node *n, const struct kube_pod *p);
/* Like round_check_drain(), for nodes that are reset afterwards. */
int drain_check_before_reset(struct run *r, run_pick *drains, struct err *err) MUST_CHECK;
/* Pods may have come since the first look, which can be hours ago if many nodes are drained. */
int drain_check_again(struct node *n, const struct kube_pods *pods, struct err *err) MUST_CHECK;

/* ---- successors.c ---- */

struct drain_asked {
	struct strs controllers;
	bool is_over; /* each further question could wait for a timeout */
};
void drain_asked_release(struct drain_asked *asked);
/* Adds a problem for each controller whose next pod the API would refuse. */
void drain_check_successors(struct node *n, const struct kube_pods *pods,
			    struct drain_asked *asked);
/* Fails instead, and can run on several nodes at once. */
int drain_need_successors(struct node *n, const struct kube_pods *pods, struct err *err) MUST_CHECK;

/* ---- stuck.c ---- */

/* Answers as live_works() does. */
int drain_can_end_pods(const struct node *n, struct err *why) MUST_CHECK;
bool drain_is_stuck(const struct node *n); /* it is certain that it cannot */
/* Fails if a drain would wait in vain for one of the pods. */
int drain_need_kubelet(struct node *n, const struct kube_pods *pods, struct err *err) MUST_CHECK;
/* Ends the processes of the node's pods, without its kubelet and its container runtime. */
int drain_end_containers(struct node *n, struct err *err) MUST_CHECK;

#endif

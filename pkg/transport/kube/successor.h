/* Asks the API, by a dry run, whether it would create a pod again after an eviction. */
#ifndef KUBE_SUCCESSOR_H
#define KUBE_SUCCESSOR_H

#include "kube/pod.h"

enum kube_admission {
	KUBE_NO_OBJECTION, /* also after a refusal that only the dry run gets */
	KUBE_DENIED,
	KUBE_WEBHOOK_FAILS,
	KUBE_NO_ANSWER,
};
/* Replaces why with the API's message. */
enum kube_admission kube_try_successor(struct kube *k, const struct kube_pod *p, struct buf *why);

#endif

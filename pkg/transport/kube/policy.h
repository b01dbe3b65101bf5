/* Network policies: those of Kubernetes, and those of plugins. */
#ifndef KUBE_POLICY_H
#define KUBE_POLICY_H

#include "kube/object.h"

#define KUBE_POLICY "NetworkPolicy" /* Kubernetes' own kind */

typedef int kube_policy_visit(void *ctx, const char *kind, const json_t *policy, struct err *err);
/* Calls visit for those of the whole cluster, and those of a namespace or, with NULL, of all. */
int kube_each_policy(struct kube *k, const char *space, kube_policy_visit *visit, void *ctx,
		     struct err *err) MUST_CHECK;
/* Returns "KIND NAMESPACE/NAME". The caller frees it. */
char *kube_name_policy(const char *kind, const json_t *policy);

/* The names of policies that may apply to some pods. Each is NULL if there is none. */
struct kube_policies {
	char *any, *egress; /* the second limits what the pods send */
	char *global;       /* one without a namespace, which may also apply to nodes */
};

/* Finds those for the pods of the DNS, and for other pods of kube-system. These have only the label
 * with this key, or any labels if it is NULL. */
int kube_find_system_policies(struct kube *k, const char *key, struct kube_policies *found,
			      struct err *err) MUST_CHECK;
void kube_policies_release(struct kube_policies *p);

#endif

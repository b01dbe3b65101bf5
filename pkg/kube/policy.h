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

/* Sets *name to a policy that may apply to the pods of the DNS, or to other pods of kube-system;
 * or to NULL. These have only the label with this key, or any labels if it is NULL. The caller
 * frees it. */
int kube_find_system_policy(struct kube *k, const char *key, char **name, struct err *err)
	MUST_CHECK;

#endif

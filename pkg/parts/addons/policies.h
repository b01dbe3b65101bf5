/* networkPlugin.policies: a DaemonSet that enforces NetworkPolicies where the plugin does not. */
#ifndef ADDONS_POLICIES_H
#define ADDONS_POLICIES_H

#include "cluster/cluster.h"
#include "kube/enforcer.h"

#define ADDONS_POLICIES "networkPlugin.policies"
#define ADDONS_POLICIES_IMAGE "registry.k8s.io/networking/kube-network-policies:v1.2.0"
#define ADDONS_QUEUE_FIX \
	"install the kernel's modules or, for a container, run 'modprobe nft_queue' on its host; " \
	"or set networkPlugin.policies to false"

/* Returns false also for a plugin that enforces them itself. */
bool addons_wants_policies(const struct run *r);
/* Returns 1 if the cluster has the controller, or has lost it without hactl. */
int addons_has_policies(const struct run *r, struct err *err) MUST_CHECK;
/* Returns why the cluster must not get it unasked, or NULL. The caller frees it. */
char *addons_rule_out_policies(struct run *r);

/* Gives the nodes its image, and checks those that join. Needs addons_load() and their runtimes.
 * Sets *why if the nodes cannot run it. The caller frees it. */
int addons_prepare_policies(struct run *r, char **why, struct err *err) MUST_CHECK;
/* Sets lag to what 'hactl apply' would correct, or to NULL. */
int addons_compare_policies(const struct run *r, const char **lag, struct err *err) MUST_CHECK;

#endif

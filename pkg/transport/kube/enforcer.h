/* The NetworkPolicies that a cluster has, and the DaemonSets that enforce them or do not. */
#ifndef KUBE_ENFORCER_H
#define KUBE_ENFORCER_H

#include "kube/daemon.h"

#define KUBE_CONTROLLER "hactl-policies" /* hactl's own DaemonSet, in kube-system */
#define KUBE_TEST_LABEL "hactl-verify" /* of a policy that is not the user's */

/* Each is a test for kube_has_daemon(). */
bool kube_is_controller(const json_t *set);
/* Returns true if any other has an image that is known to enforce them. */
bool kube_is_enforcer(const json_t *set);
/* Returns true for a network plugin that is known not to enforce them. */
bool kube_ignores_policies(const json_t *set);

/* Appends "shop/a, shop/b and 3 more", or nothing if the cluster has none. */
int kube_name_policies(struct kube *k, struct buf *out, struct err *err) MUST_CHECK;

#endif

/* The rights of API servers, which call kubelets for logs and exec, and those of addons. */
#ifndef KUBE_ACCESS_H
#define KUBE_ACCESS_H

#include "kube/kube.h"

/* kubeadm's name for them. From 1.33.12, 1.34.8, 1.35.5 and 1.36.1 on, their certificate has no
 * group, and needs a binding that only init and upgrade create (pull request 138957). */
#define KUBE_KUBELET_CLIENT "kube-apiserver-kubelet-client"

/* Returns 1 if this user may, without any group, or else 0. */
int kube_may_call_kubelets(struct kube *k, const char *user, struct err *err) MUST_CHECK;
/* Creates that binding, as kubeadm does. Succeeds if it exists. */
int kube_allow_kubelet_client(struct kube *k, struct err *err) MUST_CHECK;

/* Returns 1 if the ServiceAccount may do that with these objects in all namespaces, or else 0. */
int kube_account_may(struct kube *k, const char *space, const char *account, const char *verb,
		     const char *resource, struct err *err) MUST_CHECK;
/* Creates a ServiceAccount of kube-system, and binds it to a ClusterRole. Keeps what exists. */
int kube_allow_account(struct kube *k, const char *account, const char *binding, const char *role,
		       struct err *err) MUST_CHECK;

#endif

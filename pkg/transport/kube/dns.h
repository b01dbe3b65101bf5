/* The workloads that kubeadm installs in kube-system. */
#ifndef KUBE_DNS_H
#define KUBE_DNS_H

#include "kube/kube.h"

/* kind is "deployments" or "daemonsets". Returns 0 if there is no such workload. Otherwise returns
 * 1, and appends the image of its first container. */
int kube_addon_image(struct kube *k, const char *kind, const char *name, struct buf *image,
		     struct err *err) MUST_CHECK;
/* Returns 1 if the API has recorded that another program than kubeadm gave CoreDNS its image. */
int kube_dns_image_was_set(struct kube *k, struct err *err) MUST_CHECK;

#endif

/* The pods' and services' subnets, before a cluster exists. */
#ifndef RENDER_SUBNETS_H
#define RENDER_SUBNETS_H

#include "kubeadm/config.h"
#include "render/site.h"

/* Refuses subnets that overlap, have a node's address or the VIP, or are too small. c may be NULL:
 * kubeadm's defaults. */
int subnets_check(const struct kubeadm_config *c, const struct site *site, struct err *err)
	MUST_CHECK;

#endif

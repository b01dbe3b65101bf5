/* What the certificates in a node's facts are for. */
#ifndef CLUSTER_CERTS_H
#define CLUSTER_CERTS_H

#include "pki/pki.h"
#include "run/run.h"

#define CERTS_EARLY_S 60 /* one that begins sooner is valid before any cure has ended */

#define CERTS_KUBELET "kubelet-client-current.pem"
#define CERTS_KUBELET_CONF "kubelet.conf" /* if that has another one */
/* The kubelet requests a new one itself, and someone approves it. */
#define CERTS_SERVING "kubelet-server-current.pem"
/* Without that, it signs this one itself, once. The cluster does not check it. */
#define CERTS_SELF_SIGNED "kubelet.crt"

bool certs_is_ca(const struct facts_cert *c);
bool certs_is_harmless(const struct facts_cert *c);
/* Returns true if the one in kubelet.conf is missing or damaged. That counts like an expired one.
 */
bool certs_lacks_kubelet(const struct node *n);
/* Returns true if it is not valid yet by the clock of the node, nor by that of this machine. c may
 * be NULL. */
bool certs_is_early(const struct node *n, const struct facts_cert *c);
bool certs_has_early(const struct node *n);
/* Returns true if it is early, or it ends within so many days by the clock of the node. */
bool certs_ends_within(const struct node *n, const struct facts_cert *c, int days);

/* Returns true if the node's API server calls kubelets as a user without a group, and sets *who. */
bool certs_needs_binding(const struct node *n, struct pki_client *who);

#endif

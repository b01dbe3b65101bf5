/* Renews certificates. */
#ifndef RENEW_RENEW_H
#define RENEW_RENEW_H

#include "round/round.h"

/* Connects, and renews the certificates that end within opt.renew_days, on one node after the
 * other. If they have expired, on all nodes at once: then there is no API to wait for. */
int renew_cluster(struct run *r, struct err *err);
/* The two halves of that. */
int renew_read_certs(struct run *r, struct err *err);
int renew_due(struct run *r, struct err *err);
bool renew_has_expired(const struct run *r); /* a certificate of a control-plane node */
/* Afterwards: names certificates that are still due, because hactl cannot renew them, and fails. */
int renew_check_done(struct run *r, struct err *err) MUST_CHECK;
/* The part for a hosted control plane, which needs no API of that cluster. */
int renew_hosted(struct run *r, struct err *err);
/* Adds a problem for each CA of a hosted cluster that ends within opt.renew_days. */
void renew_check_hosted_cas(struct run *r);

/* For pkg/front/kinds. */
int renew_use_admin_conf(struct run *r, struct err *err);

#endif

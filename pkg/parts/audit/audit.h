/* Judges running nodes by the checks of a security profile. Needs no API, and changes nothing. */
#ifndef AUDIT_AUDIT_H
#define AUDIT_AUDIT_H

#include "run/run.h"

#define AUDIT_PROFILE "cis-1.12"

/* Connects to the nodes, and prints each check's result. If one has failed or could not be made,
 * returns 0 with ERR_UNHEALTHY in err->kind, because the report is the message. */
int audit_cluster(struct run *r, bool as_json, struct err *err) MUST_CHECK;

#endif

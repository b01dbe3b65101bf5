/* Proves that a cluster works for pods, link by link. */
#ifndef VERIFY_VERIFY_H
#define VERIFY_VERIFY_H

#include "cluster/cluster.h"

/*
 * Starts pods on each node that the run has reached, and tests the network between them, a
 * Service, DNS, a NetworkPolicy, and logs through each API server. Each link gets patience_ms to
 * begin to work.
 * Reports those that do not as problems, and then fails with ERR_UNHEALTHY. Deletes its objects in
 * any case, also those of an earlier run, so the run must have the lock.
 */
int verify_cluster(struct run *r, int patience_ms, struct err *err);
/* The same, only for the link from pods to the API at an endpoint or, if that is NULL, at the
 * Service kubernetes. */
int verify_api(struct run *r, const char *endpoint, int patience_ms, struct err *err) MUST_CHECK;

/* These two are parts of other work. They only warn of a test that a policy, an admission rule or
 * a missing addon rules out. */

/* Tests the targets that are up, and adds problems without reporting them. */
int verify_targets(struct run *r, int patience_ms, struct err *err) MUST_CHECK;
/* With this word in the mark, the test first waits for the new kube-proxy and CoreDNS. */
#define VERIFY_UPGRADED "upgrade"
/* Tests the targets that have the mark BEGUN_UNTESTED, and removes it if they pass. */
int verify_new_nodes(struct run *r, struct err *err);
/* The same, and runs work while the pods start. Also runs it if there are none, or they fail. */
int verify_new_nodes_beside(struct run *r, run_recipe *work, struct err *err) MUST_CHECK;
/* Removes it after another test that the targets have passed. */
int verify_note_passed(struct run *r, struct err *err) MUST_CHECK;

#endif

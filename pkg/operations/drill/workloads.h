/* Takes samples of what pods need, on a node that survives the fault. Private to the drill. */
#ifndef DRILL_WORKLOADS_H
#define DRILL_WORKLOADS_H

#include "drill/drill.h"

struct drill_workloads;

/* Returns once everything has worked for a few seconds. server is as in drill_client_api(). */
struct drill_workloads *drill_workloads_open(struct node *victim, const struct node *server,
					     struct err *err) MUST_CHECK;
void drill_workloads_close(struct drill_workloads *w); /* w may be NULL */

/* Returns true if waiting would show nothing more. Events count only while the node is away. */
bool drill_workloads_done(struct drill_workloads *w, const struct drill_result *r);
/* Sets seen_from and samples of r. Fails if the client has ended early. */
int drill_workloads_read(struct drill_workloads *w, struct drill_result *r, struct err *err)
	MUST_CHECK;

#endif

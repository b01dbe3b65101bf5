/*
 * A kube-proxy that has seen the last API server leave refuses connections to the Service
 * kubernetes. After the outage, it pauses for up to a minute before it asks the API again.
 */
#ifndef ROUND_SERVICE_H
#define ROUND_SERVICE_H

#include "cluster/cluster.h"

struct round_service {
	char *address; /* NULL if the round causes no outage */
	bool *reached; /* for each node of the run */
};

/* Before a round: notes which nodes can connect to the Service. */
void round_note_service(struct run *r, struct round_service *s);
/* Waits until these can again. If one cannot, that is a warning. */
int round_await_service(struct run *r, const struct round_service *s, struct err *err) MUST_CHECK;
void round_service_release(struct round_service *s);

#endif

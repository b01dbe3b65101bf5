/*
 * The application that a drill measures: a Service with two pods, and a pod for the client. A Job
 * without pods owns all of it. hactl keeps extending the Job's deadline, so the cluster deletes
 * everything if hactl is killed. Private to the drill.
 */
#ifndef DRILL_APP_H
#define DRILL_APP_H

#include "verify/pod.h"

enum { DRILL_POD_CLIENT, DRILL_POD_KEPT, DRILL_POD_LOST, DRILL_PODS };

struct drill_app {
	struct run *run;
	char *name; /* of each object but the pods */
	int64_t begin_ms;
	json_t *job;
	struct verify_pod pods[DRILL_PODS];
	char *arguments; /* of drill-client.sh */
};

/* Returns when the pods run. Call drill_app_delete() after a failure, too. */
int drill_app_create(struct drill_app *a, struct node *survivor, struct node *victim,
		     struct err *err) MUST_CHECK;
void drill_app_delete(struct drill_app *a);

/* Each of these makes one short attempt. */
void drill_app_extend(const struct drill_app *a, struct kube *k);
/* Changes the ReplicaSet. Returns the last generation that its controller has seen, or 0. */
int64_t drill_app_touch(const struct drill_app *a, struct kube *k);
/* Returns 1 if the lost pod's node is Ready, 0 if it is not, and -1 without an answer. */
int drill_app_node_ready(const struct drill_app *a, struct kube *k);
bool drill_app_is_replaced(const struct drill_app *a, struct kube *k);

#endif

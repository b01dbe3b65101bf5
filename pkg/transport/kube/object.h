/* Lists, writes and deletes any object of the API, and finds why a pod fails. */
#ifndef KUBE_OBJECT_H
#define KUBE_OBJECT_H

#include "kube/client.h"

/* Sends an object with POST or PUT, and returns what the API has made of it. The caller frees
 * that. */
json_t *kube_store(struct kube *k, const char *method, const char *path, const json_t *object,
		   struct err *err) MUST_CHECK;
/* Creates or changes the object at path with a server-side apply, which wins all conflicts. */
int kube_apply(struct kube *k, const char *path, const json_t *object, struct err *err) MUST_CHECK;
/* Reads "250m" or "2Gi", in thousandths. */
double kube_quantity(const char *text);
/* Calls visit for each object of a list, up to its first failure. path has a query with a limit. */
int kube_each(struct kube *k, const char *path,
	      int (*visit)(void *ctx, const json_t *object, struct err *err), void *ctx,
	      struct err *err) MUST_CHECK;
/* Succeeds if there is none. */
int kube_delete(struct kube *k, const char *path, struct err *err) MUST_CHECK;

/* Returns true if a container keeps ending, although it runs at this moment. */
bool kube_pod_flaps(const json_t *pod);
/* Returns why a container of the pod has ended more than so many times, or cannot start: "etcd
 * does not come back: ...". NULL if there is none. The caller frees it. */
char *kube_pod_fault(struct kube *k, const json_t *pod, int restarts);
/* Returns the last event of an object's progress or failure: its reason and message ("" if there is
 * none), whether it fails, and the count of all with that reason. The caller frees it. */
json_t *kube_last_event(struct kube *k, const json_t *object, struct err *err) MUST_CHECK;

/* Returns an entry of status.conditions, or NULL. Borrowed. */
const json_t *kube_condition(const json_t *object, const char *type);
bool kube_is_true(const json_t *object, const char *type); /* that condition */
/* Returns when the object was last written, as far as it records that. */
int64_t kube_last_change(const json_t *object);
int64_t kube_time(const char *text); /* seconds since 1970; 0 if it is no time */

#endif

/* A pod that runs only the pause image. The node's own programs use its network. */
#ifndef VERIFY_POD_H
#define VERIFY_POD_H

#include "cluster/crash.h"
#include "kube/client.h"

#define VERIFY_PORT 8080 /* of the pods and their Service */
#define VERIFY_PODS "/api/v1/namespaces/kube-system/pods"

struct verify_pod {
	struct node *node;
	char *image, *name, *uid;
	char *address;              /* NULL until it runs */
	char *why;                  /* it does not run; may be NULL */
	bool has_ended, lacks_room; /* it will never run; because its node is full */
	bool is_witness; /* on a node that is not tested; the others only need one that works */
	struct cluster_crash crash; /* of another pod on the node */
	struct buf said;            /* by the last test in it */
};
void verify_pod_release(struct verify_pod *p);

int verify_find_image(struct verify_pod *p, struct err *err) MUST_CHECK;
/* Returns the spec of a pod on its node that tolerates every taint. The caller frees it. */
json_t *verify_pod_spec(const struct verify_pod *p);
/* Sets address and uid, or why, from the API's object. */
void verify_read_pod(struct verify_pod *p, const json_t *pod);
/* Runs verify-pod.sh, and replaces p->said. */
int verify_run(struct verify_pod *p, const char *how, const char *addresses, struct err *err)
	MUST_CHECK;

/* Creates an object in the collection at path, and frees it. Returns what the API has made of it.
 * The caller frees that. */
json_t *verify_post(struct kube *k, const char *path, json_t *object, struct err *err) MUST_CHECK;
/* Deletes the objects with this label, without waiting for a kubelet. */
int verify_delete_each(struct kube *k, const char *path, const char *label, struct err *err)
	MUST_CHECK;

#endif

/* The parts of pkg/parts/proof. Private to this module. */
#ifndef PROOF_PARTS_H
#define PROOF_PARTS_H

#include "kube/object.h"
#include "proof/proof.h"

#define PROOF_SYSTEM "/api/v1/namespaces/kube-system"

/* What is asked about: a node's API server and kubelet, or the cluster. */
struct proof_subject {
	struct node *node;
	int port;        /* of its API server; 0 if it has none */
	unsigned had;    /* a bit for each question that it has passed */
	unsigned failed; /* and for each that has failed, before or after the change */
	bool has_baseline;
	json_t *notes; /* what the questions keep from the baseline */
};

struct proof {
	struct run *run;
	struct proof_subject *subjects, cluster;
	size_t n;
	struct buf token; /* of a pod, from before the first change; may be empty */
	json_t *unproven; /* nodes that have failed, and were not taken back */
	_Atomic unsigned lasted, lasted_twice; /* questions that have kept failing in a baseline */
	bool has_begun;
};

/* One pass over the questions. */
struct proof_ask {
	struct proof *proof;
	struct proof_subject *subject;
	struct kube *api; /* the subject's own API server, or else the cluster's */
	bool is_baseline;
	const json_t *kubelet; /* see struct proof_change */
	json_t *pods;          /* of the node, once a question has read them */
};

/* Returns 0 for yes. ERR_UNHEALTHY is a clear no; other errors may pass. */
typedef int proof_question(struct proof_ask *a, struct err *err);

/* ---- ask.c ---- */

/* Send one request. They return the answer, which is empty unless it is a JSON object, or NULL. The
 * caller frees it. proof_post() frees body. */
json_t *proof_get(struct proof_ask *a, const char *path, struct err *err) MUST_CHECK;
json_t *proof_post(struct proof_ask *a, const char *path, json_t *body, struct err *err) MUST_CHECK;
int proof_try(struct proof_ask *a, const char *path, struct err *err) MUST_CHECK;
/* Returns the baseline's value under this key, which is now in the baseline. Borrowed; may be NULL.
 */
const json_t *proof_note(struct proof_ask *a, const char *key, json_t *now);
/* Returns a name that the baseline's object has and now lacks, or NULL. Borrowed. */
const char *proof_find_lost(struct proof_ask *a, const char *key, json_t *now);

/* ---- logins.c ---- */

void proof_choose_token(struct proof_ask *a);
proof_question proof_administrator, proof_kubelet_login, proof_pod_token, proof_new_token,
	proof_roles;

/* ---- server.c ---- */

proof_question proof_same_data, proof_secrets, proof_apis, proof_aggregation, proof_new_pod,
	proof_nodes;

/* ---- kubelet.c ---- */

proof_question proof_ready, proof_logs, proof_kubelet_settings, proof_pods, proof_room;

/* ---- controllers.c ---- */

proof_question proof_controllers;

#endif

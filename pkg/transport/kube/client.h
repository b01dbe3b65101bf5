/* Sends requests to the API and reads the answers. */
#ifndef KUBE_CLIENT_H
#define KUBE_CLIENT_H

#include "base/clock.h"
#include "kube/kube.h"
#include "yaml/json.h"

struct kube_config;

/* Same as kube_open, from a parsed kubeconfig. Takes ownership of config's contents. */
struct kube *kube_open_config(struct kube_config *config, const struct kube_dial *dial);

/* Makes all later connections through the dial function, if there is one. */
void kube_tunnel_only(struct kube *k);

/* A type of body: the request is for gRPC, over HTTP/2. */
#define KUBE_GRPC "application/grpc"

struct kube_request {
	const char *method, *path; /* path starts with a slash and may have a query */
	const char *type;          /* of body; NULL means JSON */
	const char *body;          /* NULL if there is none */
	size_t len;
	bool metadata_only; /* leaves out the object's content: for secrets */
	bool lists;         /* with metadata_only: the answer is a list */
	bool upgrades;      /* asks for another protocol, which no server has */
	int timeout_ms;     /* 0 means 15 s */
	/* Receives the body of an answer with status 200 as it arrives, whatever its size. Returns
	 * -1 to end the request. timeout_ms is then the limit without any data. May be NULL. */
	int (*take)(void *ctx, const char *data, size_t len, struct err *err);
	void *ctx;
};

struct kube_answer {
	int status; /* HTTP status */
	struct buf body;
	/* There is no answer, but the server has answered before and only the connection was lost:
	 * the VIP may have moved, or the API server may be restarting. */
	bool may_return;
};
static inline void kube_answer_release(struct kube_answer *a)
{
	buf_wipe(&a->body);
}
#define auto_answer AUTO(kube_answer_release)

/* Returns 0 if the server answered, whatever the status. */
int kube_request(struct kube *k, const struct kube_request *q, struct kube_answer *a,
		 struct err *err) MUST_CHECK;

/* Returns a header or trailer of the last answer, or "" if it has none. Valid until the next
 * request. */
const char *kube_header(const struct kube *k, const char *name);

/* Sets err from an unsuccessful answer. Returns -1. */
int kube_refused(struct kube *k, const struct kube_request *q, const struct kube_answer *a,
		 struct err *err);

/* Returns the answer's JSON object, or NULL on failure. The caller frees it. */
json_t *kube_parse(struct kube *k, const struct kube_request *q, const struct kube_answer *a,
		   struct err *err) MUST_CHECK;

/* Returns a text of a JSON object, or "" if there is none. Borrowed. */
static inline const char *kube_text(const json_t *object, const char *key)
{
	const char *s = json_string_value(json_object_get(object, key));

	return s ? s : "";
}

/* Returns true if the request may succeed when repeated: after a write conflict, during an etcd
 * election, or while the server is busy or starting. */
bool kube_passing(int status);

/* Same for a refused GET: an API server that has just started does not know any roles yet. */
bool kube_is_young(const struct kube_request *q, const struct kube_answer *a);

/* Starts the time limit for such retries. kube_pause waits before the next one, and returns false
 * when the time is up or the run must stop. */
struct clock_poll kube_patience(const struct kube *k);
bool kube_pause(const struct kube *k, struct clock_poll *poll);

/* Returns prefix and the percent-encoded name: "/api/v1/nodes/m1". The caller frees it. */
char *kube_path(const char *prefix, const char *name);

/* Sends q until the server can answer it, or the time for retries is up. If *tries is more than 1,
 * an earlier attempt may already have made the change. */
int kube_send_patiently(struct kube *k, const struct kube_request *q, struct kube_answer *a,
			int *tries, struct err *err) MUST_CHECK;

/* Returns an object of the API, or an empty one if it does not exist. The caller frees it. */
json_t *kube_get(struct kube *k, const char *path, struct err *err) MUST_CHECK;

/* Changes an object with a JSON merge patch, which it frees. */
int kube_patch(struct kube *k, const char *path, json_t *patch, struct err *err) MUST_CHECK;

#endif

/* Requests that are repeated while the API is busy, starting or moving to another node. */
#include <curl/curl.h>
#include <string.h>
#include <sys/param.h>

#include "kube/parts.h"

#define RETRY_MS 30000 /* time for an API server to start, or the VIP to move */

void kube_set_patience(struct kube *k, int patience_ms, const _Atomic int *stop)
{
	k->stop = stop;
	k->patience_ms = patience_ms;
}

void kube_set_deadline(struct kube *k, int64_t deadline_ms)
{
	k->deadline_ms = deadline_ms;
}

int kube_limit(const struct kube *k, int ms)
{
	return k->deadline_ms ? MIN(ms, clock_timeout(k->deadline_ms, ms)) : ms;
}

struct clock_poll kube_patience(const struct kube *k)
{
	return clock_poll_start(kube_limit(k, k->patience_ms ? k->patience_ms : RETRY_MS), 1000);
}

bool kube_pause(const struct kube *k, struct clock_poll *poll)
{
	return !(k->stop && *k->stop) && clock_poll_pause(poll);
}

bool kube_passing(int status)
{
	return status == 409 || status == 429 || status == 500 || (status >= 502 && status <= 504);
}

bool kube_is_young(const struct kube_request *q, const struct kube_answer *a)
{
	return a->status == 403 && !strcmp(q->method, "GET");
}

char *kube_path(const char *prefix, const char *name)
{
	char *encoded = MUST(curl_easy_escape(NULL, name, 0)),
	     *path = buf_text("%s%s", prefix, encoded);

	curl_free(encoded);
	return path;
}

int kube_send_patiently(struct kube *k, const struct kube_request *q, struct kube_answer *a,
			int *tries, struct err *err)
{
	struct clock_poll poll = kube_patience(k);

	for (*tries = 1;; ++*tries) {
		int rc = kube_request(k, q, a, err);
		bool again = rc < 0 ? a->may_return :
				      a->status != 409 &&
					      (kube_passing(a->status) || kube_is_young(q, a));

		if (!again || !kube_pause(k, &poll))
			return rc;
		err_clear(err);
	}
}

json_t *kube_get(struct kube *k, const char *path, struct err *err)
{
	const struct kube_request q = { .method = "GET", .path = path };
	auto_answer struct kube_answer a = { 0 };
	int tries;

	if (kube_send_patiently(k, &q, &a, &tries, err) < 0)
		return NULL;
	if (a.status == 404)
		return json_object();
	if (a.status == 200)
		return kube_parse(k, &q, &a, err);
	kube_refused(k, &q, &a, err);
	return NULL;
}

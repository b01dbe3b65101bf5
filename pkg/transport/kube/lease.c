#include <string.h>

#include "kube/client.h"

#define LEASES "/apis/coordination.k8s.io/v1/namespaces/%s/leases"

static char *path_of(const char *space, const char *name)
{
	auto_free char *leases = buf_text(LEASES "/", space);

	return kube_path(leases, name);
}

int kube_lease(struct kube *k, const char *space, const char *name, struct buf *when,
	       struct err *err)
{
	auto_free char *path = path_of(space, name);
	auto_json json_t *lease = kube_get(k, path, err);

	if (lease)
		buf_puts(when, kube_text(json_object_get(lease, "spec"), "renewTime"));
	return lease ? 0 : -1;
}

/* Server-side apply, which creates what does not exist. */
int kube_write_lease(struct kube *k, const char *space, const char *name, const char *holder,
		     int timeout_ms, struct err *err)
{
	auto_free char *path = path_of(space, name),
		       *whole = buf_text("%s?fieldManager=hactl&force=true", path);
	auto_free char *body =
		buf_text("{\"apiVersion\":\"coordination.k8s.io/v1\",\"kind\":\"Lease\","
			 "\"metadata\":{\"name\":\"%s\"},\"spec\":{\"holderIdentity\":\"%s\"}}",
			 name, holder);
	const struct kube_request q = {
		.method = "PATCH",
		.path = whole,
		.type = "application/apply-patch+yaml",
		.body = body,
		.len = strlen(body),
		.timeout_ms = timeout_ms,
	};
	auto_answer struct kube_answer a = { 0 };

	if (kube_request(k, &q, &a, err) < 0)
		return -1;
	return a.status == 200 || a.status == 201 ? 0 : kube_refused(k, &q, &a, err);
}

int kube_delete_lease(struct kube *k, const char *space, const char *name, struct err *err)
{
	auto_free char *path = path_of(space, name);
	const struct kube_request q = { .method = "DELETE", .path = path };
	auto_answer struct kube_answer a = { 0 };
	int tries = 0;

	if (kube_send_patiently(k, &q, &a, &tries, err) < 0)
		return -1;
	return a.status == 200 || a.status == 404 ? 0 : kube_refused(k, &q, &a, err);
}

struct watch {
	void (*changed)(void *ctx);
	void *ctx;
	bool begun;
};

/* Each event is a line. The first one has the state before the watch, maybe from a cache. */
static int take(void *ctx, const char *data, size_t len, struct err *)
{
	struct watch *w = ctx;

	if (!memchr(data, '\n', len))
		return 0;
	if (w->begun)
		w->changed(w->ctx);
	w->begun = true;
	return 0;
}

int kube_watch_lease(struct kube *k, const char *space, const char *name, int silence_ms,
		     void (*changed)(void *ctx), void *ctx, struct err *err)
{
	struct watch w = { changed, ctx, false };
	auto_free char *path = buf_text(LEASES "?watch=true&fieldSelector=metadata.name%%3D%s",
					space, name);
	const struct kube_request q = {
		.method = "GET", .path = path, .timeout_ms = silence_ms, .take = take, .ctx = &w
	};
	auto_answer struct kube_answer a = { 0 };

	if (kube_request(k, &q, &a, err) < 0)
		return -1;
	return a.status == 200 ? 0 : kube_refused(k, &q, &a, err);
}

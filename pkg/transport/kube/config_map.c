#include <string.h>

#include "kube/client.h"

int kube_config_map(struct kube *k, const char *name, const char *key, struct buf *out,
		    struct err *err)
{
	auto_free char *path = kube_path("/api/v1/namespaces/kube-system/configmaps/", name);
	auto_json json_t *map = kube_get(k, path, err);
	const char *text;

	if (!map)
		return -1;
	text = json_string_value(json_object_get(json_object_get(map, "data"), key));
	buf_puts(out, text ? text : "");
	return text ? 1 : 0;
}

int kube_replace_config_map(struct kube *k, const char *name, const char *key,
			    const struct buf *old, const struct buf *text, struct err *err)
{
	auto_free char *path = kube_path("/api/v1/namespaces/kube-system/configmaps/", name),
		       *member = kube_path("/data/", key);
	auto_json json_t *patch = json_pack("[{s:s, s:s, s:s}, {s:s, s:s, s:s}]", "op", "test",
					    "path", member, "value", buf_str(old), "op", "replace",
					    "path", member, "value", buf_str(text));
	auto_free char *body = patch ? json_dumps(patch, JSON_COMPACT) : NULL;
	auto_answer struct kube_answer a = { 0 };
	int tries;

	if (!body)
		return err_set(err, ERR_REMOTE, "%s is not UTF-8", name);
	const struct kube_request q = {
		.method = "PATCH",
		.path = path,
		.type = "application/json-patch+json",
		.body = body,
		.len = strlen(body),
	};

	if (kube_send_patiently(k, &q, &a, &tries, err) < 0)
		return -1;
	if (a.status == 422 && tries > 1) /* an attempt without an answer did it */
		return 0;
	return a.status == 200 ? 0 : kube_refused(k, &q, &a, err);
}

int kube_patch(struct kube *k, const char *path, json_t *patch, struct err *err)
{
	auto_free char *body = patch ? json_dumps(patch, JSON_COMPACT) : NULL;
	auto_answer struct kube_answer a = { 0 };
	int tries;

	json_decref(patch);
	if (!body)
		return err_set(err, ERR_REMOTE, "the change of %s is not UTF-8", path);
	const struct kube_request q = {
		.method = "PATCH",
		.path = path,
		.type = "application/merge-patch+json",
		.body = body,
		.len = strlen(body),
	};

	if (kube_send_patiently(k, &q, &a, &tries, err) < 0)
		return -1;
	return a.status == 200 ? 0 : kube_refused(k, &q, &a, err);
}

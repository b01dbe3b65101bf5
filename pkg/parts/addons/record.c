/* The ConfigMap in which hactl notes what it has installed. */
#include <string.h>

#include "addons/parts.h"
#include "base/number.h"

#define RECORD_PATH "/api/v1/namespaces/kube-system/configmaps/" ADDON_RECORD "?fieldManager=hactl-"
#define PLUGIN_KEY "network.plugin" /* no addon has a dot in its name */
#define REVISION_KEY "%s.revision"

const char *addon_key(const struct addon *a)
{
	return a->is_plugin ? PLUGIN_KEY : a->inv->name;
}

int addon_read_record(const struct run *r, const struct addon *a, struct buf *digest,
		      struct err *err)
{
	return r->now->api ? kube_config_map(r->now->api, ADDON_RECORD, addon_key(a), digest, err) :
			     0;
}

int addon_read_revision(const struct run *r, const struct addon *a, int *revision, struct err *err)
{
	auto_free char *key = buf_text(REVISION_KEY, addon_key(a));
	auto_buf struct buf text = BUF_INIT;
	int rc = kube_config_map(r->now->api, ADDON_RECORD, key, &text, err);

	*revision = rc > 0 ? number_at(buf_str(&text)) : -1;
	return rc < 0 ? -1 : 0;
}

static char *path_of(const json_t *workload)
{
	auto_free char *space = kube_path("/apis/apps/v1/namespaces/",
					  json_find_text(workload, "metadata.namespace")),
		       *list = buf_text("%s/%s/", space,
					addon_is(workload, "DaemonSet") ? "daemonsets" :
									  "deployments");

	return kube_path(list, json_find_text(workload, "metadata.name"));
}

char *addon_workload(const struct addon *a)
{
	json_t *object, *found = NULL;

	JSON_EACH(object, a->objects)
		if ((addon_is(object, "DaemonSet") && !addon_is(found, "DaemonSet")) ||
		    (addon_is(object, "Deployment") && !found))
			found = object;
	return found ? path_of(found) : strs_copy("");
}

bool addon_has_workload(const struct addon *a, const char *path)
{
	json_t *object;

	JSON_EACH(object, a->objects) {
		auto_free char *own = path_of(object);

		if ((addon_is(object, "DaemonSet") || addon_is(object, "Deployment")) &&
		    !strcmp(own, path))
			return true;
	}
	return false;
}

int addon_write_record(const struct run *r, const struct addon *a, const char *digest, int revision,
		       struct err *err)
{
	struct kube *k = r->now->api;
	auto_free char *path = buf_text(RECORD_PATH "%s&force=true", addon_key(a)),
		       *workload = addon_workload(a), *key = buf_text(REVISION_KEY, addon_key(a));
	auto_json json_t *map = json_pack("{s:s, s:s, s:{s:s}, s:{s:s*, s:s*, s:o*}}", "apiVersion",
					  "v1", "kind", "ConfigMap", "metadata", "name",
					  ADDON_RECORD, "data", addon_key(a), digest,
					  ADDON_WORKLOAD, a->is_plugin ? workload : NULL, key,
					  revision < 0 ? NULL : json_sprintf("%d", revision));
	auto_free char *body = MUST(json_dumps(map, JSON_COMPACT));
	const struct kube_request q = { .method = "PATCH",
					.path = path,
					.type = "application/apply-patch+yaml",
					.body = body,
					.len = strlen(body) };
	auto_answer struct kube_answer answer = { 0 };
	int tries;

	if (kube_send_patiently(k, &q, &answer, &tries, err) < 0)
		return -1;
	return answer.status / 100 == 2 ? 0 : kube_refused(k, &q, &answer, err);
}

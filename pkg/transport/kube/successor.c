#include "kube/successor.h"

#include <string.h>

#include "kube/client.h"
#include "kube/transfer.h"

#define ADMISSION_MS 35000 /* the API server waits up to 30 s for a webhook */

static const struct controller {
	const char *version, *kind, *spaces, *objects;
} controllers[] = {
	{ "apps/v1", "ReplicaSet", "/apis/apps/v1/namespaces/", "/replicasets/" },
	{ "apps/v1", "StatefulSet", "/apis/apps/v1/namespaces/", "/statefulsets/" },
	{ "batch/v1", "Job", "/apis/batch/v1/namespaces/", "/jobs/" },
	{ "v1", "ReplicationController", "/api/v1/namespaces/", "/replicationcontrollers/" },
	{ NULL, NULL, NULL, NULL },
};

static json_t *get(struct kube *k, const char *spaces, const char *space, const char *objects,
		   const char *name, struct err *err)
{
	auto_free char *head = kube_path(spaces, space), *tail = kube_path(objects, name);
	auto_free char *path = buf_text("%s%s", head, tail);

	return kube_get(k, path, err);
}

/* Returns an empty object if its kind has no known template. */
static json_t *get_controller(struct kube *k, const char *space, const json_t *pod, struct err *err)
{
	const json_t *owner;

	JSON_EACH(owner, json_find(pod, "metadata.ownerReferences"))
		for (const struct controller *c = controllers; c->kind; c++)
			if (json_is_true(json_object_get(owner, "controller")) &&
			    !strcmp(kube_text(owner, "apiVersion"), c->version) &&
			    !strcmp(kube_text(owner, "kind"), c->kind))
				return get(k, c->spaces, space, c->objects,
					   kube_text(owner, "name"), err);
	return json_object();
}

static void copy_key(json_t *to, const json_t *from, const char *key)
{
	if (json_object_get(from, key))
		json_object_set(to, key, json_object_get(from, key));
}

/* As a StatefulSet does it: the claim replaces a volume of the same name. */
static void add_claim(json_t *spec, const char *name, const char *pod_name)
{
	json_t *volume,
		*volumes = json_pack("[{s:s, s:{s:s++}}]", "name", name, "persistentVolumeClaim",
				     "claimName", name, "-", pod_name);

	JSON_EACH(volume, json_object_get(spec, "volumes"))
		if (strcmp(kube_text(volume, "name"), name))
			json_array_append(volumes, volume);
	json_object_set_new(spec, "volumes", volumes);
}

static json_t *spec_from_template(const json_t *controller, const json_t *pod)
{
	json_t *spec = json_deep_copy(json_find(controller, "spec.template.spec"));
	const json_t *claim;

	JSON_EACH(claim, json_find(controller, "spec.volumeClaimTemplates"))
		add_claim(spec, json_find_text(claim, "metadata.name"),
			  json_find_text(pod, "metadata.name"));
	copy_key(spec, json_find(pod, "spec"), "hostname");
	copy_key(spec, json_find(pod, "spec"), "subdomain");
	return spec;
}

static json_t *spec_from_pod(const json_t *pod)
{
	static const char *const added_later[] = { "nodeName", "ephemeralContainers",
						   "priority", "preemptionPolicy",
						   "overhead", NULL };
	json_t *spec = json_deep_copy(json_find(pod, "spec"));

	for (const char *const *key = added_later; *key; key++)
		json_object_del(spec, *key);
	return spec;
}

/* A template is better than the pod, which has passed the webhooks that inject sidecars. The name
 * can stay, because the API looks for a conflict only after admission. */
static char *describe_successor(const json_t *controller, const json_t *pod)
{
	const json_t *template = json_find(controller, "spec.template");
	auto_json json_t *successor = json_pack("{s:s, s:s, s:{}}", "apiVersion", "v1", "kind",
						"Pod", "metadata");
	json_t *metadata = json_find(successor, "metadata");

	copy_key(metadata, json_find(pod, "metadata"), "name");
	copy_key(metadata, json_find(pod, "metadata"), "generateName");
	copy_key(metadata, json_find(pod, "metadata"), "ownerReferences");
	copy_key(metadata, json_find(template ?: pod, "metadata"), "labels");
	copy_key(metadata, json_find(template ?: pod, "metadata"), "annotations");
	copy_key(json_object_get(metadata, "labels"), json_find(pod, "metadata.labels"),
		 "statefulset.kubernetes.io/pod-name");
	json_object_set_new(successor, "spec",
			    template ? spec_from_template(controller, pod) : spec_from_pod(pod));
	return MUST(json_dumps(successor, JSON_COMPACT));
}

/* The old pod frees its quota, and the controller is another user. */
static bool spares_successor(const char *message)
{
	static const char *const signs[] = {
		"exceeded quota",
		"status unknown for quota",
		"because it is being terminated",
		"cannot create resource",
		"cannot set blockOwnerDeletion",
		"kubernetes-admin",
		"The POST operation against Pod", /* Kubernetes 1.20's words for the conflict */
		NULL,
	};

	for (const char *const *sign = signs; *sign; sign++)
		if (strstr(message, *sign))
			return true;
	return false;
}

/* A policy chooses the status of its denial. */
static enum kube_admission judge(int status, const char *message)
{
	if (strstr(message, "failed calling webhook"))
		return KUBE_WEBHOOK_FAILS;
	if (spares_successor(message))
		return KUBE_NO_OBJECTION;
	if (status == 403 || strstr(message, "denied the request") ||
	    strstr(message, "denied request"))
		return KUBE_DENIED;
	return status != 409 && kube_passing(status) ? KUBE_NO_ANSWER : KUBE_NO_OBJECTION;
}

static int post(struct kube *k, const char *space, const char *body, struct kube_answer *a,
		struct err *err)
{
	auto_free char *head = kube_path("/api/v1/namespaces/", space);
	auto_free char *path = buf_text("%s/pods?dryRun=All", head);
	const struct kube_request q = {
		.method = "POST",
		.path = path,
		.body = body,
		.len = strlen(body),
		.timeout_ms = ADMISSION_MS,
	};

	return kube_request(k, &q, a, err);
}

/* Leaves a empty if the pod is gone. */
static int ask(struct kube *k, const struct kube_pod *p, struct kube_answer *a, struct err *err)
{
	auto_json json_t *pod = get(k, "/api/v1/namespaces/", p->space, "/pods/", p->name, err);
	auto_json json_t *controller = pod ? get_controller(k, p->space, pod, err) : NULL;
	auto_free char *body = NULL;

	if (!controller)
		return -1;
	if (!json_find(pod, "spec"))
		return 0;
	body = describe_successor(controller, pod);
	return post(k, p->space, body, a, err);
}

enum kube_admission kube_try_successor(struct kube *k, const struct kube_pod *p, struct buf *why)
{
	auto_answer struct kube_answer a = { 0 };
	auto_err struct err err = ERR_INIT;

	buf_clear(why);
	if (ask(k, p, &a, &err) < 0) {
		buf_puts(why, err.msg);
		return KUBE_NO_ANSWER;
	}
	transfer_quote_status(why, &a.body);
	return judge(a.status, buf_str(why));
}

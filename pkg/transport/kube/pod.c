/* Pods of a node: what would block draining it, and evictions. */
#include <stdio.h>
#include <string.h>

#include "kube/client.h"
#include "kube/object.h"

#define RELEASED "hactl-released" /* a label */
#define PAGE 500
#define MAX_PODS 20000 /* of one node; a cluster keeps up to 12,500 that have finished */
#define MAX_PAGES 400  /* they can be empty: 200,000 pods in the cluster */

static const json_t *controller_of(const json_t *metadata)
{
	const json_t *owner;

	JSON_EACH(owner, json_object_get(metadata, "ownerReferences"))
		if (json_is_true(json_object_get(owner, "controller")))
			return owner;
	return NULL;
}

static bool has_empty_dir(const json_t *spec)
{
	json_t *volume;
	size_t i;

	json_array_foreach(json_object_get(spec, "volumes"), i,
			   volume) if (json_object_get(volume, "emptyDir")) return true;
	return false;
}

static bool has_running(const json_t *status, const char *list)
{
	json_t *container;
	size_t i;

	json_array_foreach(json_object_get(status, list), i,
			   container) if (json_object_get(json_object_get(container, "state"),
							  "running")) return true;
	return false;
}

static bool has_condition(const json_t *status, const char *type, const char *value)
{
	const json_t *condition;

	JSON_EACH(condition, json_object_get(status, "conditions"))
		if (!strcmp(kube_text(condition, "type"), type))
			return !strcmp(kube_text(condition, "status"), value);
	return false;
}

static bool has_probe(const json_t *pod, const char *list)
{
	const json_t *container;

	JSON_EACH(container, json_find(pod, list))
		if (json_object_get(container, "readinessProbe") ||
		    json_object_get(container, "startupProbe"))
			return true;
	return false;
}

static void read_claims(const json_t *spec, struct kube_pod *out)
{
	const json_t *volumes = json_object_get(spec, "volumes");

	for (size_t i = 0; i < json_array_size(volumes); i++) {
		const json_t *claim = json_object_get(json_array_get(volumes, i),
						      "persistentVolumeClaim");

		if (claim)
			strs_printf(&out->claims, "%s/%s", out->space,
				    kube_text(claim, "claimName"));
	}
}

static void read_pod(const json_t *pod, struct kube_pod *out)
{
	const json_t *metadata = json_object_get(pod, "metadata"),
		     *status = json_object_get(pod, "status");
	const char *phase = kube_text(status, "phase"),
		   *controller = kube_text(controller_of(metadata), "kind");

	*out = (struct kube_pod){
		.space = strs_copy(kube_text(metadata, "namespace")),
		.name = strs_copy(kube_text(metadata, "name")),
		.uid = strs_copy(kube_text(metadata, "uid")),
		.node = strs_copy(json_find_text(pod, "spec.nodeName")),
		.controller_uid = strs_copy(kube_text(controller_of(metadata), "uid")),
		.is_static = json_object_get(json_object_get(metadata, "annotations"),
					     "kubernetes.io/config.mirror"),
		.of_daemon_set = !strcmp(controller, "DaemonSet"),
		.controlled = *controller || json_find(metadata, "labels." RELEASED),
		.local_data = has_empty_dir(json_object_get(pod, "spec")),
		.ends = json_object_get(metadata, "deletionTimestamp"),
		.runs = has_running(status, "containerStatuses") ||
			has_running(status, "initContainerStatuses"),
		.finished = !strcmp(phase, "Succeeded") || !strcmp(phase, "Failed"),
		.ready = has_condition(status, "Ready", "True"),
		.is_unschedulable = has_condition(status, "PodScheduled", "False"),
		.has_lost_node = has_condition(status, "ContainersReady", "True") &&
				 !has_condition(status, "Ready", "True"),
		.is_dns = !strcmp(kube_text(metadata, "namespace"), "kube-system") &&
			  !strcmp(json_find_text(metadata, "labels.k8s-app"), "kube-dns"),
		.is_released = json_find(metadata, "labels." RELEASED),
		.has_probe = has_probe(pod, "spec.containers") ||
			     has_probe(pod, "spec.initContainers"),
	};
	read_claims(json_object_get(pod, "spec"), out);
}

void kube_pods_release(struct kube_pods *l)
{
	for (size_t i = 0; i < l->n; i++) {
		free(l->v[i].space);
		free(l->v[i].name);
		free(l->v[i].uid);
		free(l->v[i].node);
		free(l->v[i].controller_uid);
		strs_release(&l->v[i].claims);
	}
	free(l->v);
	*l = (struct kube_pods){ NULL, 0 };
}

/* Adds one page. *more is the token of the next one, or NULL. The caller frees it. */
static int list_page(struct kube *k, const char *first, const char *token, struct kube_pods *out,
		     char **more, struct err *err)
{
	auto_free char *path = NULL;
	auto_free char *next = kube_path("&continue=", token ? token : "");
	auto_answer struct kube_answer a = { 0 };
	auto_json json_t *root = NULL;
	json_t *items, *item;
	size_t i;
	int tries;

	path = buf_text("%s&limit=%d%s", first, PAGE, token ? next : "");
	const struct kube_request q = { .method = "GET", .path = path };

	if (kube_send_patiently(k, &q, &a, &tries, err) < 0)
		return -1;
	if (a.status != 200)
		return kube_refused(k, &q, &a, err);
	root = kube_parse(k, &q, &a, err);
	if (!root)
		return -1;
	items = json_object_get(root, "items");
	out->v = MUST(reallocarray(out->v, out->n + json_array_size(items) + 1, sizeof(*out->v)));
	json_array_foreach(items, i, item) read_pod(item, &out->v[out->n++]);
	token = kube_text(json_object_get(root, "metadata"), "continue");
	*more = *token ? strs_copy(token) : NULL;
	return 0;
}

static int list_all(struct kube *k, const char *path, struct kube_pods *out, struct err *err)
{
	struct kube_pods all = { NULL, 0 };
	char *token = NULL;
	int pages = 0;

	do {
		char *more = NULL;
		int rc = all.n < MAX_PODS && pages++ < MAX_PAGES ?
				 list_page(k, path, token, &all, &more, err) :
				 err_set(err, ERR_REMOTE, "the API's list of pods does not end");

		free(token);
		token = more;
		if (rc < 0) {
			kube_pods_release(&all);
			return -1;
		}
	} while (token);
	*out = all;
	return 0;
}

int kube_list_pods(struct kube *k, const char *node, struct kube_pods *out, struct err *err)
{
	auto_free char *path = kube_path("/api/v1/pods?fieldSelector=spec.nodeName%3D", node);

	return list_all(k, path, out, err);
}

int kube_list_dns_pods(struct kube *k, struct kube_pods *out, struct err *err)
{
	return list_all(k, "/api/v1/namespaces/kube-system/pods?labelSelector=k8s-app%3Dkube-dns",
			out, err);
}

static char *pod_path(const struct kube_pod *p, const char *sub)
{
	auto_free char *space = kube_path("/api/v1/namespaces/", p->space),
		       *name = kube_path("/pods/", p->name);

	return buf_text("%s%s%s", space, name, sub);
}

int kube_replace_pod(struct kube *k, const struct kube_pod *p, struct err *err)
{
	auto_free char *path = pod_path(p, "");

	return kube_delete(k, path, err) < 0 ? -1 : 0;
}

int kube_delete_pod(struct kube *k, const struct kube_pod *p, struct err *err)
{
	auto_free char *path = pod_path(p, ""), *body = NULL;
	auto_answer struct kube_answer a = { 0 };
	int tries;

	body = buf_text("{\"gracePeriodSeconds\":0,\"preconditions\":{\"uid\":\"%s\"}}", p->uid);
	const struct kube_request q = {
		.method = "DELETE", .path = path, .body = body, .len = strlen(body)
	};

	if (kube_send_patiently(k, &q, &a, &tries, err) < 0)
		return -1;
	/* 404, 409: the pod is gone, or another one has its name */
	if (a.status == 200 || a.status == 404 || a.status == 409)
		return 0;
	return kube_refused(k, &q, &a, err);
}

/* Returns the API's words for why a budget forbids the eviction: "The disruption budget web needs 2
 * healthy pods and has 2 currently". */
static void add_budget(const struct kube_answer *a, struct buf *why)
{
	auto_json json_t *o = json_loadb(buf_str(&a->body), a->body.len, 0, NULL);
	const json_t *cause = json_array_get(json_object_get(json_object_get(o, "details"),
							     "causes"),
					     0);
	const char *text = *kube_text(cause, "message") ? kube_text(cause, "message") :
							  kube_text(o, "message");

	buf_printf(why, "%.200s", text);
}

/* The API server accepts both names of this object, whatever its release (policy/v1 since 1.22). */
int kube_evict(struct kube *k, const struct kube_pod *p, bool only_ask, struct buf *why,
	       struct err *err)
{
	auto_free char *path = pod_path(p, "/eviction"), *body = NULL;
	auto_json json_t *o = json_pack("{s:s, s:s, s:{s:s, s:s}, s:{s:{s:s}}}", "apiVersion",
					"policy/v1beta1", "kind", "Eviction", "metadata", "name",
					p->name, "namespace", p->space, "deleteOptions",
					"preconditions", "uid", p->uid);
	auto_answer struct kube_answer a = { 0 };

	if (only_ask)
		json_object_set_new(json_object_get(o, "deleteOptions"), "dryRun",
				    json_pack("[s]", "All"));
	body = json_dumps(o, JSON_COMPACT);
	if (!body)
		return err_set(err, ERR_REMOTE, "%s is not UTF-8", path);
	const struct kube_request q = {
		.method = "POST", .path = path, .body = body, .len = strlen(body)
	};

	if (kube_request(k, &q, &a, err) < 0) {
		if (!a.may_return)
			return -1;
		buf_puts(why, err->msg);
		err_clear(err);
		return 0;
	}
	/* 500: the pod has two budgets, or it is a failure that passes; 403: its namespace is being
	 * deleted, and it as well */
	if ((a.status != 409 && kube_passing(a.status)) ||
	    (a.status == 403 && strstr(buf_str(&a.body), "NamespaceTerminating"))) {
		add_budget(&a, why);
		return 0;
	}
	/* 404, 409: the pod is gone, or another one has its name */
	if (a.status == 201 || a.status == 200 || a.status == 404 || a.status == 409)
		return 1;
	return kube_refused(k, &q, &a, err);
}

/* Returns NULL if there is none. The caller frees it. */
static json_t *get_budget(struct kube *k, const char *api, const struct kube_pod *p,
			  const char *budget)
{
	auto_free char *space = kube_path("/namespaces/", p->space),
		       *name = kube_path("/poddisruptionbudgets/", budget);
	auto_free char *path = buf_text("/apis/policy/%s%s%s", api, space, name);
	auto_err struct err ignored = ERR_INIT;
	auto_json json_t *o = kube_get(k, path, &ignored);

	return json_object_size(o) ? TAKE(o) : NULL;
}

enum kube_budget kube_judge_budget(struct kube *k, const struct kube_pod *p, const char *why)
{
	auto_json json_t *o = NULL;
	char budget[254];

	if (sscanf(why, "The disruption budget %253s needs", budget) != 1)
		return strstr(why, "more than one PodDisruptionBudget") ? KUBE_BUDGET_SEVERAL :
									  KUBE_BUDGET_SHORT;
	o = get_budget(k, "v1", p, budget);
	if (!o)
		o = get_budget(k, "v1beta1", p, budget); /* up to 1.20 */
	const json_t *status = json_object_get(o, "status");

	if (json_array_size(json_object_get(json_object_get(o, "metadata"), "ownerReferences")))
		return KUBE_BUDGET_OWNED;
	if (status && json_integer_value(json_object_get(status, "currentHealthy")) >=
			      json_integer_value(json_object_get(status, "expectedPods")))
		return KUBE_BUDGET_TIGHT;
	return KUBE_BUDGET_SHORT;
}

int kube_release_pod(struct kube *k, const struct kube_pod *p, struct err *err)
{
	auto_free char *path = pod_path(p, "");

	return kube_patch(k, path,
			  json_pack("{s:{s:{s:n, s:s}}}", "metadata", "labels", "pod-template-hash",
				    RELEASED, ""),
			  err);
}

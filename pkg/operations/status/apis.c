/* Finds webhooks and aggregated APIs that do not serve. */
#include <string.h>

#include "base/pattern.h"
#include "status/work.h"

#define ADMISSION "/apis/admissionregistration.k8s.io/v1/"
#define ADMIT_MS 4000

/* ---- webhooks ---- */

static bool has_text(const json_t *list, const char *pattern)
{
	const json_t *item;

	JSON_EACH(item, list)
		if (pattern_matches(pattern, json_string_value(item) ?: "", 0))
			return true;
	return false;
}

static bool needs_label(const json_t *selector)
{
	const json_t *term;

	JSON_EACH(term, json_find(selector, "matchExpressions"))
		if (pattern_matches("@(In|Exists)", kube_text(term, "operator"), 0))
			return true;
	return json_object_size(json_find(selector, "matchLabels"));
}

/* Returns false for one that pods must opt in to, because there may be none. */
static bool checks_pods(const json_t *hook)
{
	const json_t *rule;

	if (needs_label(json_find(hook, "namespaceSelector")) ||
	    needs_label(json_find(hook, "objectSelector")) || json_find(hook, "matchConditions"))
		return false;

	JSON_EACH(rule, json_find(hook, "rules"))
		if (has_text(json_find(rule, "apiGroups"), "?([*])") &&
		    has_text(json_find(rule, "resources"), "@(pods|[*]|[*]/[*])") &&
		    has_text(json_find(rule, "operations"), "@(CREATE|[*])"))
			return true;
	return false;
}

static void report_webhook(struct run *r, const char *object, size_t index, const json_t *hook)
{
	auto_free char *patch = buf_text("[{\"op\":\"replace\",\"path\":\"/webhooks/%zu/"
					 "failurePolicy\",\"value\":\"Ignore\"}]",
					 index);
	const char *const words[] = {
		"kubectl", "patch", object, "--type=json", "-p", patch, NULL
	};
	struct problem *p;

	PROBLEM(&r->all, "webhook-down",
		"the API refuses %s: the webhook %.253s has no ready pod behind its Service "
		"%.63s/%.63s",
		checks_pods(hook) ? "new pods" : "some changes", kube_text(hook, "name"),
		json_find_text(hook, "clientConfig.service.namespace"),
		json_find_text(hook, "clientConfig.service.name"));
	p = problem_last(r);
	p->risk = !checks_pods(hook);
	for (const char *const *word = words; *word; word++)
		strs_add(&p->command, *word);
	p->fix = buf_text(
		"start its pods or, to skip its checks, run: kubectl patch %s --type=json -p '%s'",
		object, patch);
}

struct search {
	struct status_work *work;
	const char *kind;
	bool guards_pods, is_down; /* one that all new pods need */
};

static int check_webhooks(void *ctx, const json_t *item, struct err *err)
{
	struct search *s = ctx;
	auto_free char *prefix = buf_text("%s/", s->kind),
		       *object = kube_path(prefix, json_find_text(item, "metadata.name"));
	const json_t *hook;

	JSON_EACH(hook, json_find(item, "webhooks")) {
		const json_t *service = json_find(hook, "clientConfig.service");

		if (!strcmp(kube_text(hook, "failurePolicy"), "Ignore"))
			continue;
		int is_down = !service ? 0 :
					 status_has_no_pods(s->work->api,
							    kube_text(service, "namespace"),
							    kube_text(service, "name"), err);

		if (is_down < 0)
			return -1;
		if (is_down)
			report_webhook(s->work->st->run, object, hook_at, hook);
		s->guards_pods |= checks_pods(hook);
		s->is_down |= is_down && checks_pods(hook);
	}
	return 0;
}

/* A webhook can also have a wrong certificate, or be out of the API server's reach. */
static int try_pod(const struct status_work *w, struct err *err)
{
	auto_buf struct buf why = BUF_INIT;
	bool has_time = clock_ms() + ADMIT_MS <= w->st->deadline_ms;

	int rc = kube_try_webhooks(w->api, "default", ADMIT_MS, &why, err);

	if (rc == 0 ? !why.len : !has_time)
		return rc;
	err_clear(err);
	PROBLEM(&w->st->run->all, "webhook-fails",
		"the API does not admit new pods: %.400s\n"
		"check the webhooks that 'kubectl get validatingwebhookconfigurations,"
		"mutatingwebhookconfigurations' lists, their certificates, and that the API "
		"servers "
		"reach them",
		why.len ? why.data : "a dry run gets no answer in time");
	return 0;
}

int status_check_webhooks(struct status_work *w, struct err *err)
{
	static const char *const kinds[] = { "validatingwebhookconfiguration",
					     "mutatingwebhookconfiguration" };
	struct search s = { .work = w };

	for (size_t i = 0; i < 2; i++) {
		auto_free char *path = buf_text(ADMISSION "%ss?limit=100", kinds[i]);

		s.kind = kinds[i];
		if (kube_each(w->api, path, check_webhooks, &s, err) < 0)
			return -1;
	}
	return s.guards_pods && !s.is_down ? try_pod(w, err) : 0;
}

/* ---- aggregated APIs ---- */

static int keep_stuck(void *name, const json_t *space, struct err *)
{
	if (!*(char **)name && kube_is_true(space, "NamespaceDeletionDiscoveryFailure"))
		*(char **)name = strs_copy(json_find_text(space, "metadata.name"));
	return 0;
}

static int check_api(void *ctx, const json_t *api, struct err *err)
{
	const struct status_work *w = ctx;
	const json_t *available = kube_condition(api, "Available");
	auto_free char *name = kube_path("", json_find_text(api, "metadata.name")), *stuck = NULL;

	if (!json_is_object(json_find(api, "spec.service")) ||
	    strcmp(kube_text(available, "status"), "False") != 0)
		return 0;
	if (kube_each(w->api,
		      "/api/v1/namespaces?limit=100&fieldSelector=status.phase%3DTerminating",
		      keep_stuck, &stuck, err) < 0)
		return -1;
	PROBLEM(&w->st->run->all, "apiservice-down",
		"the aggregated API %.253s is not available, so %s%.63s cannot be deleted: %.300s\n"
		"start the pods of its Service %.63s/%.63s or, if you no longer use it, run: "
		"kubectl "
		"delete apiservice %.253s",
		name, stuck ? "the namespace " : "namespaces", stuck ?: "",
		kube_text(available, "message"), json_find_text(api, "spec.service.namespace"),
		json_find_text(api, "spec.service.name"), name);
	problem_last(w->st->run)->risk = !stuck;
	return 0;
}

int status_check_apis(struct status_work *w, struct err *err)
{
	return kube_each(
		w->api,
		"/apis/apiregistration.k8s.io/v1/apiservices?limit=100&labelSelector=%21kube-"
		"aggregator.kubernetes.io%2Fautomanaged",
		check_api, w, err);
}

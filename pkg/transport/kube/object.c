#include "kube/object.h"

#include <ctype.h>
#include <string.h>
#include <time.h>

#include "base/mask.h"
#include "base/pattern.h"
#include "cause/cause.h"

#define MAX_CAUSE 400
#define MAX_PAGES 10000
#define BACK_OFF_S 35 /* the kubelet pauses for 40 s only after several ends in a row */
#define SHORT_S 120
#define MARGIN_S 10
#define LOST_STATUS 255 /* of a container whose machine has stopped */

json_t *kube_store(struct kube *k, const char *method, const char *path, const json_t *object,
		   struct err *err)
{
	auto_free char *body = MUST(json_dumps(object, JSON_COMPACT));
	const struct kube_request q = {
		.method = method, .path = path, .body = body, .len = strlen(body)
	};
	auto_answer struct kube_answer a = { 0 };
	int tries;

	if (kube_send_patiently(k, &q, &a, &tries, err) < 0)
		return NULL;
	if (a.status == 200 || a.status == 201)
		return kube_parse(k, &q, &a, err);
	kube_refused(k, &q, &a, err);
	return NULL;
}

int kube_apply(struct kube *k, const char *path, const json_t *object, struct err *err)
{
	auto_free char *body = MUST(json_dumps(object, JSON_COMPACT)),
		       *forced = buf_text("%s?fieldManager=hactl&force=true", path);
	const struct kube_request q = { .method = "PATCH",
					.path = forced,
					.type = "application/apply-patch+yaml",
					.body = body,
					.len = strlen(body) };
	auto_answer struct kube_answer a = { 0 };
	int tries;

	if (kube_send_patiently(k, &q, &a, &tries, err) < 0)
		return -1;
	return a.status < 300 ? 0 : kube_refused(k, &q, &a, err);
}

int kube_delete(struct kube *k, const char *path, struct err *err)
{
	const struct kube_request q = { .method = "DELETE", .path = path };
	auto_answer struct kube_answer a = { 0 };
	int tries;

	if (kube_send_patiently(k, &q, &a, &tries, err) < 0)
		return -1;
	return a.status < 300 || a.status == 404 ? 0 : kube_refused(k, &q, &a, err);
}

/* Returns the error that has ended a program, or else klog's last one, or else the last line. */
static const char *find_error(char *log)
{
	const char *error = NULL, *logged = NULL, *last = "";

	for (char *rest = log, *line; (line = strsep(&rest, "\n"));) {
		last = *line ? line : last;
		if (strstr(line, "\"command failed\" err="))
			error = strstr(line, "err=") + 4;
		else if (pattern_matches("[EF][0-9][0-9][0-9][0-9] *] *", line, 0))
			logged = strstr(line, "] ") + 2;
		else if (pattern_matches("@(Error: |flag provided |invalid value |*\"fatal\")*",
					 line, 0))
			error = line + (strncmp(line, "Error: ", 7) ? 0 : 7);
	}
	return error ?: logged ?: last;
}

/* Its last run was short and followed others like it, and this one is not longer yet. */
static bool flaps(const json_t *c)
{
	const json_t *last = json_find(c, "lastState.terminated");
	int64_t began = kube_time(json_find_text(c, "state.running.startedAt")),
		ended = kube_time(kube_text(last, "finishedAt")),
		ran = ended - kube_time(kube_text(last, "startedAt"));

	return json_integer_value(json_find(last, "exitCode")) % LOST_STATUS &&
	       json_integer_value(json_find(c, "restartCount")) > 2 &&
	       began - ended >= BACK_OFF_S && ran <= SHORT_S &&
	       time(nullptr) - began <= ran + MARGIN_S;
}

bool kube_pod_flaps(const json_t *pod)
{
	const json_t *c;

	JSON_EACH(c, json_find(pod, "status.containerStatuses"))
		if (flaps(c))
			return true;
	return false;
}

static char *read_cause(struct kube *k, const json_t *pod, const json_t *c)
{
	auto_free char *path = buf_text(
		"/api/v1/namespaces/%s/pods/%s/log?container=%s&tailLines=400%s",
		json_find_text(pod, "metadata.namespace"), json_find_text(pod, "metadata.name"),
		kube_text(c, "name"), flaps(c) ? "&previous=true" : "");
	const struct kube_request q = { .method = "GET", .path = path };
	auto_answer struct kube_answer a = { 0 };
	auto_err struct err ignored = ERR_INIT;

	if (kube_request(k, &q, &a, &ignored) < 0 || a.status != 200 || !a.body.len)
		return strs_copy("it ends at once");
	mask_secrets(a.body.data);
	return buf_text("%.*s", MAX_CAUSE, find_error(a.body.data));
}

static char *container_fault(struct kube *k, const json_t *pod, const json_t *c, int restarts)
{
	const char *name = kube_text(c, "name"), *waits = json_find_text(c, "state.waiting.reason");
	bool has_ended = json_find(c, "state.terminated") || !strcmp(waits, "CrashLoopBackOff") ||
			 (!restarts && json_find(c, "lastState.terminated")) || flaps(c);
	auto_free char *cause = NULL;

	if (!strcmp(waits, "ImagePullBackOff") || !strcmp(waits, "InvalidImageName")) {
		cause = cause_explain_pull(json_find_text(c, "state.waiting.message"));
		return buf_text("%s does not start: %s", name, cause);
	}
	if (!has_ended || json_integer_value(json_object_get(c, "restartCount")) < restarts)
		return NULL;
	cause = read_cause(k, pod, c);
	return buf_text("%s does not come back: %s", name, cause);
}

char *kube_pod_fault(struct kube *k, const json_t *pod, int restarts)
{
	char *fault = NULL;
	const json_t *c;

	JSON_EACH(c, json_find(pod, "status.initContainerStatuses"))
		if (!fault && !json_is_true(json_object_get(c, "ready")) &&
		    strcmp(json_find_text(c, "state.terminated.reason"), "Completed") != 0)
			fault = container_fault(k, pod, c, restarts);
	JSON_EACH(c, json_find(pod, "status.containerStatuses"))
		if (!fault)
			fault = container_fault(k, pod, c, restarts);
	return fault;
}

int kube_each(struct kube *k, const char *path,
	      int (*visit)(void *ctx, const json_t *object, struct err *err), void *ctx,
	      struct err *err)
{
	auto_free char *prefix = buf_text("%s&continue=", path), *next = strs_copy(path);

	for (int pages = 0; pages < MAX_PAGES; pages++) {
		auto_json json_t *page = kube_get(k, next, err);
		const char *token = json_find_text(page, "metadata.continue");
		const json_t *object;

		if (!page)
			return -1;
		JSON_EACH(object, json_object_get(page, "items"))
			if (visit(ctx, object, err) < 0)
				return -1;
		if (!*token)
			return 0;
		free(next);
		next = kube_path(prefix, token);
	}
	return err_set(err, ERR_REMOTE, "the API's list %s has over %d pages", path, MAX_PAGES);
}

int64_t kube_time(const char *text)
{
	struct tm tm = { .tm_year = 0 };

	return strptime(text, "%Y-%m-%dT%H:%M:%S", &tm) ? timegm(&tm) : 0;
}

int64_t kube_last_change(const json_t *object)
{
	int64_t last = kube_time(json_find_text(object, "metadata.creationTimestamp"));
	const json_t *entry;

	JSON_EACH(entry, json_find(object, "metadata.managedFields"))
		if (kube_time(kube_text(entry, "time")) > last)
			last = kube_time(kube_text(entry, "time"));
	return last;
}

const json_t *kube_condition(const json_t *object, const char *type)
{
	const json_t *condition;

	JSON_EACH(condition, json_find(object, "status.conditions"))
		if (!strcmp(kube_text(condition, "type"), type))
			return condition;
	return NULL;
}

bool kube_is_true(const json_t *object, const char *type)
{
	return !strcmp(kube_text(kube_condition(object, type), "status"), "True");
}

/* Of one second's events, the list has the latest last. */
static int keep_later(void *seen, const json_t *event, struct err *)
{
	const char *reason = kube_text(event, "reason");
	json_t *totals = json_object_get(seen, "totals");

	if (pattern_matches("@(Scheduled|SandboxChanged|DNSConfigForming|TaintManagerEviction)",
			    reason, 0))
		return 0;
	json_object_set_new(totals, reason,
			    json_integer(json_integer_value(json_object_get(totals, reason)) +
					 (json_integer_value(json_find(event, "count")) ?: 1)));
	if (strcmp(kube_text(event, "lastTimestamp"), json_find_text(seen, "last.lastTimestamp")) >=
	    0)
		json_object_set(seen, "last", (json_t *)event);
	return 0;
}

/* Drops what the kubelet and the runtime put before the cause. The caller frees it. */
static char *shorten(const char *message)
{
	static const char *const leads[] = { "(combined from similar events): ", " desc = " };
	const char *cause;

	for (size_t i = 0; i < countof(leads); i++)
		if ((cause = strstr(message, leads[i])))
			message = cause + strlen(leads[i]);
	if (pattern_matches("failed to setup network for sandbox \"*\": *", message, 0))
		message = strstr(message, "\": ") + 3;
	return strs_copy(message);
}

json_t *kube_last_event(struct kube *k, const json_t *object, struct err *err)
{
	auto_free char *space = kube_path("/api/v1/namespaces/",
					  json_find_text(object, "metadata.namespace")),
		       *list = buf_text("%s/events?limit=100&fieldSelector=involvedObject.uid%%3D",
					space),
		       *path = kube_path(list, json_find_text(object, "metadata.uid"));
	auto_json json_t *seen = json_pack("{s:{}, s:{}}", "last", "totals");

	if (kube_each(k, path, keep_later, seen, err) < 0)
		return NULL;
	const json_t *last = json_find(seen, "last"),
		     *total = json_object_get(json_find(seen, "totals"), kube_text(last, "reason"));
	auto_free char *message = shorten(kube_text(last, "message"));

	mask_secrets(message);
	return json_pack("{s:s, s:o, s:b, s:I}", "reason", kube_text(last, "reason"), "message",
			 json_string_nocheck(message), "fails",
			 !strcmp(kube_text(last, "type"), "Warning"), "count",
			 json_integer_value(total));
}

double kube_quantity(const char *text)
{
	static const char units[] = "KMGTP";
	char *unit;
	double value = strtod(text, &unit);
	const char *last = *unit ? strchr(units, toupper((unsigned char)*unit)) : NULL;

	if (*unit == 'm')
		return value;
	for (const char *u = units; last && u <= last; u++)
		value *= unit[1] == 'i' ? 1024 : 1000;
	return value * 1000;
}

/* What the questions share: requests without retries, and notes from the baseline. */
#include "plane/settings.h"
#include "proof/parts.h"

#define ANSWER_MS 10000

static json_t *send_once(struct proof_ask *a, const char *path, const char *body, struct err *err)
{
	const struct kube_request q = { .method = body ? "POST" : "GET",
					.path = path,
					.body = body,
					.len = body ? strlen(body) : 0,
					.timeout_ms = ANSWER_MS };
	auto_answer struct kube_answer answer = { 0 };
	auto_json json_t *object = NULL;

	if (kube_request(a->api, &q, &answer, err) < 0)
		return NULL;
	if (answer.status / 100 != 2) {
		kube_refused(a->api, &q, &answer, err);
		err->kind = kube_passing(answer.status) ? ERR_FAILED : ERR_UNHEALTHY;
		return NULL;
	}
	object = json_loadb(buf_str(&answer.body), answer.body.len, JSON_ALLOW_NUL, NULL);
	return json_is_object(object) ? TAKE(object) : json_object();
}

json_t *proof_get(struct proof_ask *a, const char *path, struct err *err)
{
	return send_once(a, path, NULL, err);
}

json_t *proof_post(struct proof_ask *a, const char *path, json_t *body, struct err *err)
{
	auto_free char *text = MUST(json_dumps(body, JSON_COMPACT));

	json_decref(body);
	return send_once(a, path, text, err);
}

int proof_try(struct proof_ask *a, const char *path, struct err *err)
{
	auto_json json_t *answer = proof_get(a, path, err);

	return answer ? 0 : -1;
}

const json_t *proof_note(struct proof_ask *a, const char *key, json_t *now)
{
	if (a->is_baseline && now)
		json_object_set(a->subject->notes, key, now);
	return json_object_get(a->subject->notes, key);
}

const char *proof_find_lost(struct proof_ask *a, const char *key, json_t *now)
{
	const json_t *before = proof_note(a, key, now);
	const char *name;

	PLANE_EACH(name, before)
		if (!json_object_get(now, name))
			return name;
	return NULL;
}

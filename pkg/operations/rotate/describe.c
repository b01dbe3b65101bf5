/* A rotation's part of 'hactl keys status'. */
#include "rotate/parts.h"

#define MOUNT "/var/run/secrets/kubernetes.io/serviceaccount"

struct early {
	char before[CLOCK_TEXT];
	json_t *pods;
};

static bool has_ca(const json_t *pod)
{
	const json_t *container, *mount;

	JSON_EACH(container, json_find(pod, "spec.containers"))
		JSON_EACH(mount, json_object_get(container, "volumeMounts"))
			if (!strcmp(kube_text(mount, "mountPath"), MOUNT))
				return true;
	return false;
}

static int add_if_early(void *ctx, const json_t *pod, struct err *)
{
	const struct early *e = ctx;
	const json_t *container;
	bool is_early = false;

	JSON_EACH(container, json_find(pod, "status.containerStatuses")) {
		const char *started = json_find_text(container, "state.running.startedAt");

		is_early |= *started && strncmp(started, e->before, 19) < 0;
	}
	if (is_early && has_ca(pod))
		json_array_append_new(e->pods,
				      json_sprintf("%s/%s",
						   json_find_text(pod, "metadata.namespace"),
						   json_find_text(pod, "metadata.name")));
	return 0;
}

/* Returns the pods that started before the bridge was made; null if the API does not answer. */
static json_t *list_early_pods(struct run *r, const struct buf *bridge)
{
	struct pki_block made = { .begins = rotate_now(r) };
	auto_json json_t *pods = json_array();
	auto_err struct err why = ERR_INIT;
	struct early e = { .pods = pods };

	pki_describe(bridge, &made, 1);
	clock_date((time_t)(made.begins + ROTATE_EARLY), e.before);
	if ((r->now->api || rotate_open_api(r, &why) == 0) &&
	    kube_each(r->now->api, ROTATE_PODS, add_if_early, &e, &why) == 0)
		return TAKE(pods);
	run_warn(&r->all, "cannot list the pods that depend on an old CA: %s", why.msg);
	return json_null();
}

static json_t *describe_stage(const struct rotation *x)
{
	static const char *const changes[] = {
		[ROTATE_CA] = "ca",
		[ROTATE_TOKENS] = "tokens",
		[ROTATE_ALL] = "all",
		[ROTATE_EXTEND] = "extend",
	};
	auto_free char *command = rotate_command(x);

	return json_pack("{s:s, s:s, s:i, s:o, s:o, s:b}", "change", changes[x->kind], "stage",
			 rotate_stages[x->stage], "number", x->stage, "text",
			 json_sprintf("%s, so old logins may still work", rotate_stages[x->stage]),
			 "next", json_sprintf("hactl %s", command), "undo", x->undoes);
}

static void set_states(const json_t *keys, const struct rotate_side *side, const char *state)
{
	json_t *key;

	for (int p = 0; p < ROTATE_PAIRS; p++) {
		struct pki_block block = { .begins = 0 };

		pki_describe(&side->pairs[p].pub, &block, 1);
		JSON_EACH(key, keys)
			if (!strcmp(kube_text(key, "fingerprint"), block.sha256))
				json_object_set_new(key, "state", json_string(state));
	}
}

static json_t *describe_all(const struct strs *l)
{
	json_t *list = json_array();

	for (size_t i = 0; i < l->n; i++)
		json_array_append_new(list, json_string(l->v[i]));
	return list;
}

static void ask_api(struct run *r, struct strs *tokens)
{
	auto_err struct err why = ERR_INIT;

	if (rotate_open_api(r, &why) < 0 || rotate_read_pods(r, &why) < 0 ||
	    keys_list_stored_tokens(r, &r->now->rotation->retired, tokens, &why) < 0)
		run_warn(&r->all, "cannot list the Secrets and pods that use the old keys: %s",
			 why.msg);
}

static int describe(struct run *r, json_t *list, struct err *err)
{
	struct rotation *x = r->now->rotation;
	auto_strs struct strs users = STRS_INIT;

	if (rotate_read(r, err) < 0)
		return -1;
	set_states(json_object_get(list, "keys"), &x->old, x->undoes ? "new" : "old");
	set_states(json_object_get(list, "keys"), &x->new, x->undoes ? "old" : "new");
	if (x->stage)
		json_object_set_new(list, "rotation", describe_stage(x));
	else if (keys_store(r)->read_file(r, PLANE_BRIDGE_FILE, &x->new.bridge, NULL, err) < 0 ||
		 keys_store(r)->read_file(r, PLANE_RETIRED_FILE, &x->retired, NULL, err) < 0)
		return -1;
	buf_puts(&x->retired, buf_str(&x->old.pairs[ROTATE_ACCOUNTS].pub));
	if (x->retired.len && rotate_list_tokens(r, &x->retired, &users, err) < 0)
		return -1;
	if (x->stage)
		ask_api(r, &users);
	json_object_set_new(list, "oldTokens", describe_all(&users));
	json_object_set_new(list, "mounts", describe_all(&x->pods.others));
	if (x->new.bridge.len || (x->stage == ROTATE_TRUST && rotate_changes(x, ROTATE_CLUSTER)))
		json_object_set_new(list, "podsWithOldCA", list_early_pods(r, &x->new.bridge));
	else
		json_object_set_new(list, "podsWithOldCA", json_array());
	return 0;
}

int rotate_describe(struct run *r, json_t *list, struct err *err)
{
	AUTO(rotate_release) struct rotation x = { 0 };
	int rc;

	r->now->rotation = &x;
	rc = describe(r, list, err);
	r->now->rotation = NULL;
	return rc;
}

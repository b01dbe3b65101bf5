/* Reads and applies the objects of the current addon, with kubectl on a node. */
#include <ctype.h>
#include <string.h>
#include <sys/param.h>

#include "addons/parts.h"
#include "kit/fetch.h"
#include "remote/files.h"
#include "tmpl/tmpl.h"

#define STAGE "/run/hactl-addon."
#define APPLY_MS (10 * 60 * 1000)
#define TRIES_MS 60000 /* for the API to answer, or a webhook of an earlier addon to start */

struct node *addon_find_node(const struct run *r)
{
	r = run_machines(r);
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->remote && n->inv->control_plane && n->facts.kubectl && !n->leaving &&
		    (cluster_has(n) || n == r->now->seed))
			return n;
	return NULL;
}

static bool comes_first(const json_t *object)
{
	return addon_is(object, "Namespace") || addon_is(object, "CustomResourceDefinition");
}

static json_t *first_only(json_t *object)
{
	return comes_first(object) ? json_incref(object) : NULL;
}

static json_t *rest_only(json_t *object)
{
	return comes_first(object) ? NULL : json_incref(object);
}

static json_t *name_only(json_t *object)
{
	return json_pack("{s:O, s:O, s:{s:O, s:O*}}", "apiVersion", json_find(object, "apiVersion"),
			 "kind", json_find(object, "kind"), "metadata", "name",
			 json_find(object, "metadata.name"), "namespace",
			 json_find(object, "metadata.namespace"));
}

/* Appends what pick makes of each object, one on each line. */
static void write_objects(const json_t *objects, json_t *(*pick)(json_t *object), struct buf *out)
{
	json_t *object;

	JSON_EACH(object, objects) {
		auto_json json_t *picked = pick(object);
		auto_free char *text = picked ? MUST(json_dumps(picked, JSON_COMPACT)) : NULL;

		if (text)
			buf_printf(out, "%s\n", text);
	}
}

static int run_kubectl(struct node *n, const char *how, const char *names,
		       struct remote_result *res, struct err *err)
{
	const struct run *r = run_owner(n->run);
	const struct addon *a = r->addons->current;
	/* with one manager for all, an addon would remove another one's labels from a namespace */
	auto_free char *manager = buf_text(ADDON_MANAGER "%s", addon_key(a));
	const struct remote_var vars[] = { { "how", how },
					   { "manager", manager },
					   { "names", names },
					   { "first", STAGE "first" },
					   { "rest", STAGE "rest" },
					   { "kubeconfig",
					     r->hosts ? buf_str(&r->now->admin_conf) : "" },
					   { NULL, NULL } };
	const struct remote_cmd cmd = {
		.script = tmpl_text("addon-apply.sh"),
		.vars = vars,
		.timeout_ms = APPLY_MS,
		.max_output = 4UL * KIT_FILE_MAX,
		.name = "addon-apply.sh",
		.private = true, /* an error may quote a Secret */
	};

	return remote_run(n->remote, &cmd, res, err) < 0 ? err_wrap(err, "%s", n->name) : 0;
}

static char *to_lower(char *text)
{
	for (char *c = text; *c; c++)
		*c = (char)tolower((unsigned char)*c);
	return text;
}

/* Returns those objects that kubectl has not printed, as "deployment.apps/coredns". */
static json_t *unnamed(const json_t *objects, const struct buf *out)
{
	auto_free char *lines = to_lower(strs_copy(buf_str(out)));
	auto_json json_t *printed = MUST(json_object());
	json_t *left = MUST(json_array()), *object;

	for (char *rest = lines, *line; (line = strsep(&rest, "\n"));)
		json_object_set_new_nocheck(printed, line, json_true());
	JSON_EACH(object, objects) {
		auto_free char *group = addon_group(object),
			       *name = to_lower(buf_text("%s%s%s/%s",
							 json_find_text(object, "kind"),
							 *group ? "." : "", group,
							 json_find_text(object, "metadata.name")));

		if (!json_object_get(printed, name))
			json_array_append(left, object);
	}
	return left;
}

/* Prints nothing for no objects. */
static int run_on_names(struct run *r, const char *how, const json_t *objects,
			struct remote_result *res, struct err *err)
{
	auto_json json_t *placed = MUST(json_array());
	auto_buf struct buf names = BUF_INIT;
	const struct addon *a = r->addons->current;
	json_t *object;

	JSON_EACH(object, objects)
		if (*json_find_text(object, "metadata.name"))
			json_array_append_new(placed, name_only(object));
	addon_fill_namespaces(placed, a->inv->space ?: "default");
	write_objects(placed, name_only, &names);
	if (names.len && run_kubectl(addon_find_node(r), how, names.data, res, err) < 0)
		return -1;
	if (res->status <= 0)
		return 0;
	return err_set(err, ERR_REMOTE, "cannot %s the objects of %s: %.*s",
		       strcmp(how, "check") ? how : "read", a->name,
		       (int)strcspn(buf_str(&res->err), "\n"), buf_str(&res->err));
}

int addon_kubectl(struct run *r, const char *how, const json_t *objects, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	return run_on_names(r, how, objects, &res, err);
}

json_t *addon_read_objects(struct run *r, const json_t *objects, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (run_on_names(r, "read", objects, &res, err) < 0)
		return NULL;
	auto_json json_t *found = json_loads(res.out.len ? res.out.data : "{\"items\": []}",
					     JSON_ALLOW_NUL, NULL);

	if (*json_find_text(found, "metadata.name"))
		return json_pack("[O]", found);
	if (json_is_array(json_find(found, "items")))
		return json_incref(json_find(found, "items"));
	err_set(err, ERR_REMOTE, "cannot read the objects of %s: kubectl has printed no list",
		r->addons->current->name);
	return NULL;
}

/* A Job may delete itself when it is done. */
json_t *addon_find_missing(struct run *r, const json_t *objects, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_json json_t *lasting = MUST(json_array());
	json_t *object;

	JSON_EACH(object, objects)
		if (!addon_is(object, "Job") && *json_find_text(object, "metadata.name"))
			json_array_append(lasting, object);
	return run_on_names(r, "check", lasting, &res, err) < 0 ? NULL : unnamed(lasting, &res.out);
}

/* kubectl lists the reasons on lines of their own if there are several. The caller frees it. */
static char *first_error(const struct buf *said)
{
	const char *line = buf_str(said), *end;
	char *text;

	while (!strncmp(line, "Warning: ", 9) && strchr(line, '\n'))
		line = strchr(line, '\n') + 1;
	end = line + strcspn(line, "\n");
	if (!strncmp(end, "\n* ", 3))
		text = buf_text("%.*s%.*s", (int)(end - line), line, (int)strcspn(end + 3, "\n"),
				end + 3);
	else
		text = buf_text("%.*s", (int)(end - line), line);
	return text;
}

bool addon_lacks_definition(const char *said)
{
	return strstr(said, "no matches for kind") ||
	       strstr(said, "could not find the requested resource");
}

static int explain(const struct addon *a, const json_t *due, const struct remote_result *res,
		   struct err *err)
{
	auto_json json_t *refused = unnamed(due, &res->out);
	auto_strs struct strs left = STRS_INIT;
	size_t count = MAX(json_array_size(a->objects), json_array_size(due));
	json_t *object;

	JSON_EACH(object, refused)
		strs_printf(&left, ADDON_OBJECT, ADDON_OBJECT_OF(object));
	auto_free char *why = first_error(&res->err), *names = strs_join(&left, ", ");

	return err_set(
		err, ERR_REMOTE,
		"cannot install %s: %.500s; applied %zu of its %zu objects, but not: %.300s%s%s",
		a->name, why, count - left.n, count, names, strlen(names) > 300 ? "..." : "",
		addon_lacks_definition(buf_str(&res->err)) ?
			"; check the order of the files, and the operator's pod "
			"with 'kubectl get pods -A'" :
			"");
}

static bool may_pass(const char *said)
{
	static const char *const passing[] = {
		"failed calling webhook", "etcdserver:", "connection re",       "nable to connect",
		"unexpected EOF",         "was refused", "cluster unreachable", "connection lost"
	};

	for (size_t i = 0; i < countof(passing); i++)
		if (strstr(said, passing[i]))
			return true;
	return false;
}

bool addon_may_retry(struct run *r, struct addon_tries *tries, const char *said)
{
	bool is_early = tries->awaits_operator && addon_lacks_definition(said);

	if (!tries->failures++) {
		tries->api = run_poll(r, TRIES_MS, 3000);
		tries->start = run_poll(r, r->inv->timeouts.ready_ms, 3000);
	}
	if (is_early && !tries->waits++)
		run_note(&r->all, "waiting for an operator to define the custom resources of %s",
			 r->addons->current->name);
	return (is_early || may_pass(said)) &&
	       run_pause(r, tries->waits ? &tries->start : &tries->api);
}

static int send_objects(struct node *n, const json_t *objects, struct remote_result *res,
			struct err *err)
{
	auto_wipe struct buf first = BUF_INIT, rest = BUF_INIT;

	write_objects(objects, first_only, &first);
	write_objects(objects, rest_only, &rest);
	const struct remote_file files[] = { { STAGE "first", buf_str(&first), first.len, 0600 },
					     { STAGE "rest", buf_str(&rest), rest.len, 0600 } };

	remote_result_release(res);
	if (remote_put(n->remote, files, 2, NULL, err) < 0)
		return -1;
	return run_kubectl(n, "apply", "", res, err);
}

int addon_apply_objects(struct run *r, const json_t *objects, const json_t *due,
			bool awaits_operator, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	struct addon_tries tries = { .awaits_operator = awaits_operator };

	while (send_objects(addon_find_node(r), objects, &res, err) == 0) {
		if (!res.status)
			return 0;
		if (!addon_may_retry(r, &tries, buf_str(&res.err)))
			return explain(r->addons->current, due, &res, err);
	}
	return -1;
}

/* The step that applies an addon, and notes in the cluster that it has. */
#define _GNU_SOURCE
#include <string.h>

#include "addons/parts.h"
#include "remote/files.h"
#include "tmpl/tmpl.h"

#define RECORD_PATH "/api/v1/namespaces/kube-system/configmaps/" ADDON_RECORD "?fieldManager=hactl-"
#define PLUGIN_KEY "network.plugin" /* no addon has a dot in its name */
#define STAGE "/run/hactl-addon."
#define APPLY_MS (10 * 60 * 1000)
#define TRIES_MS 60000 /* for the API to answer, or a webhook of an earlier addon to start */

struct node *addon_find_node(const struct run *r)
{
	r = r->hosts ? r->hosts : r;
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->remote && n->inv->control_plane && n->facts.kubectl && !n->leaving &&
		    (cluster_has(n) || n == r->now->seed))
			return n;
	return NULL;
}

static const char *key_of(const struct addon *a)
{
	return a->is_plugin ? PLUGIN_KEY : a->inv->name;
}

/* ---- kubectl ---- */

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
	const struct run *r = n->run->guest ? n->run->guest : n->run;
	const struct addon *a = r->addons->current;
	/* with one manager for all, an addon would remove another one's labels from a namespace */
	auto_free char *manager = buf_text(ADDON_MANAGER "%s", key_of(a));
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
		.name = "addon-apply.sh",
		.private = true, /* an error may quote a Secret */
	};

	return remote_run(n->remote, &cmd, res, err) < 0 ? err_wrap(err, "%s", n->name) : 0;
}

/* Returns whether kubectl has printed the object, as "deployment.apps/coredns". */
static bool is_named(const struct buf *out, const json_t *object)
{
	const char *version = json_find_text(object, "apiVersion"), *slash = strchr(version, '/');
	auto_free char *all = buf_text("\n%s", buf_str(out)),
		       *line = buf_text("\n%s%s%.*s/%s\n", json_find_text(object, "kind"),
					slash ? "." : "", slash ? (int)(slash - version) : 0,
					version, json_find_text(object, "metadata.name"));

	return strcasestr(all, line);
}

/* Returns those objects that kubectl has not printed. */
static json_t *unnamed(const json_t *objects, const struct buf *out)
{
	json_t *left = MUST(json_array()), *object;

	JSON_EACH(object, objects)
		if (!is_named(out, object))
			json_array_append(left, object);
	return left;
}

static void list_names(const json_t *objects, struct strs *names)
{
	json_t *object;

	JSON_EACH(object, objects)
		strs_printf(names, "%s %s", json_find_text(object, "kind"),
			    json_find_text(object, "metadata.name"));
}

/* A Job may delete itself when it is done. */
static json_t *find_missing(struct run *r, const struct addon *a, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_json json_t *lasting = MUST(json_array());
	auto_buf struct buf names = BUF_INIT;
	json_t *object;

	JSON_EACH(object, a->objects)
		if (!addon_is(object, "Job"))
			json_array_append(lasting, object);
	write_objects(lasting, name_only, &names);
	if (names.len && run_kubectl(addon_find_node(r), "check", names.data, &res, err) < 0)
		return NULL;
	if (res.status <= 0)
		return unnamed(lasting, &res.out);
	err_set(err, ERR_REMOTE, "cannot read the objects of %s: %.*s", a->name,
		(int)strcspn(buf_str(&res.err), "\n"), buf_str(&res.err));
	return NULL;
}

/* ---- the step ---- */

int addon_read_record(const struct run *r, const struct addon *a, struct buf *digest,
		      struct err *err)
{
	return r->now->api ? kube_config_map(r->now->api, ADDON_RECORD, key_of(a), digest, err) : 0;
}

/* Of an addon that has not changed, only what is missing is applied. That keeps the user's edits,
 * and the passwords that a chart has generated. */
static int check_addon(struct node *all, struct err *err)
{
	struct run *r = all->run;
	const struct addon *a = r->addons->current;
	auto_strs struct strs missing = STRS_INIT;
	auto_buf struct buf digest = BUF_INIT;

	json_decref(TAKE(r->addons->due));
	if (addon_read_record(r, a, &digest, err) < 0)
		return -1;
	if (strcmp(buf_str(&digest), a->digest)) {
		r->addons->due = json_incref(a->objects);
		run_todo(all, "would apply %zu objects", json_array_size(a->objects));
		return 0;
	}
	if (!(r->addons->due = find_missing(r, a, err)))
		return -1;
	list_names(r->addons->due, &missing);
	for (size_t i = 0; i < missing.n; i++)
		run_todo(all, "would create %s again", missing.v[i]);
	return !missing.n;
}

char *addon_workload(const struct addon *a)
{
	json_t *object, *found = NULL;

	JSON_EACH(object, a->objects)
		if ((addon_is(object, "DaemonSet") && !addon_is(found, "DaemonSet")) ||
		    (addon_is(object, "Deployment") && !found))
			found = object;
	auto_free char *space = kube_path("/apis/apps/v1/namespaces/",
					  json_find_text(found, "metadata.namespace")),
		       *list = buf_text("%s/%s/", space,
					addon_is(found, "DaemonSet") ? "daemonsets" :
								       "deployments");

	return found ? kube_path(list, json_find_text(found, "metadata.name")) : strs_copy("");
}

static int record(struct kube *k, const struct addon *a, struct err *err)
{
	auto_free char *path = buf_text(RECORD_PATH "%s&force=true", key_of(a)),
		       *workload = addon_workload(a);
	auto_json json_t *map = json_pack("{s:s, s:s, s:{s:s}, s:{s:s, s:s*}}", "apiVersion", "v1",
					  "kind", "ConfigMap", "metadata", "name", ADDON_RECORD,
					  "data", key_of(a), a->digest, ADDON_WORKLOAD,
					  a->is_plugin ? workload : NULL);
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

static int explain(const struct addons *all, const struct remote_result *res, struct err *err)
{
	auto_json json_t *refused = unnamed(all->due, &res->out);
	auto_strs struct strs left = STRS_INIT;
	size_t count = json_array_size(all->current->objects);

	list_names(refused, &left);
	auto_free char *why = first_error(&res->err), *names = strs_join(&left, ", ");

	return err_set(
		err, ERR_REMOTE,
		"cannot install %s: %.500s; applied %zu of its %zu objects, but not: %.300s%s",
		all->current->name, why, count - left.n, count, names,
		strlen(names) > 300 ? "..." : "");
}

static bool may_pass(const struct remote_result *res)
{
	static const char *const passing[] = { "failed calling webhook", "etcdserver:",
					       "connection re",          "nable to connect",
					       "unexpected EOF",         "was refused" };

	for (size_t i = 0; i < sizeof(passing) / sizeof(*passing); i++)
		if (strstr(buf_str(&res->err), passing[i]))
			return true;
	return false;
}

static int apply_addon(struct node *all, struct err *err)
{
	struct run *r = all->run;
	const struct addon *a = r->addons->current;
	struct clock_poll poll = run_poll(r, TRIES_MS, 3000);
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_wipe struct buf first = BUF_INIT, rest = BUF_INIT;
	struct node *n = addon_find_node(r);

	r->changed_plugin |= a->is_plugin;
	write_objects(r->addons->due, first_only, &first);
	write_objects(r->addons->due, rest_only, &rest);
	const struct remote_file files[] = { { STAGE "first", buf_str(&first), first.len, 0600 },
					     { STAGE "rest", buf_str(&rest), rest.len, 0600 } };

	do {
		remote_result_release(&res);
		if (remote_put(n->remote, files, 2, NULL, err) < 0 ||
		    run_kubectl(n, "apply", "", &res, err) < 0)
			return -1;
	} while (res.status && may_pass(&res) && run_pause(r, &poll));
	return res.status ? explain(r->addons, &res, err) : record(r->now->api, a, err);
}

static int install(struct run *r, const struct addon *a, struct err *err)
{
	auto_free char *doing = buf_text("installing %s", a->name),
		       *action = buf_text("install %s", a->name),
		       *done = buf_text("installed %s", a->name);
	const struct step step = { .name = a->is_plugin ? "network-plugin" : "addon",
				   .doing = doing,
				   .action = action,
				   .done = done,
				   .check = check_addon,
				   .apply = apply_addon };
	int rc;

	r->addons->current = a;
	rc = run_step(&r->all, &step, err);
	run_flush(r); /* events borrow the step's texts */
	return rc;
}

int addons_install_plugin(struct run *r, struct err *err)
{
	if (!r->addons || !r->addons->v->is_plugin)
		return 0;
	run_phase(r, "network-plugin");
	return install(r, r->addons->v, err);
}

int addons_install_others(struct run *r, struct err *err)
{
	if (!r->addons || !r->inv->naddons)
		return 0;
	run_phase(r, "addons");
	for (const struct addon *a = r->addons->v; a < r->addons->v + r->addons->n; a++)
		if (!a->is_plugin && install(r, a, err) < 0)
			return -1;
	return 0;
}

/* The step that applies an addon, and notes in the cluster that it has. */
#define _GNU_SOURCE
#include <string.h>

#include "addons/parts.h"
#include "cluster/begun.h"
#include "remote/files.h"
#include "tmpl/tmpl.h"

#define RECORD_PATH "/api/v1/namespaces/kube-system/configmaps/" ADDON_RECORD "?fieldManager=hactl-"
#define PLUGIN_KEY "network.plugin" /* no addon has a dot in its name */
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
	const struct run *r = run_owner(n->run);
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

int addon_write_record(const struct run *r, const struct addon *a, const char *digest,
		       struct err *err)
{
	struct kube *k = r->now->api;
	auto_free char *path = buf_text(RECORD_PATH "%s&force=true", key_of(a)),
		       *workload = addon_workload(a);
	auto_json json_t *map = json_pack("{s:s, s:s, s:{s:s}, s:{s:s*, s:s*}}", "apiVersion", "v1",
					  "kind", "ConfigMap", "metadata", "name", ADDON_RECORD,
					  "data", key_of(a), digest, ADDON_WORKLOAD,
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

static bool lacks_definition(const struct remote_result *res)
{
	return strstr(buf_str(&res->err), "no matches for kind") ||
	       strstr(buf_str(&res->err), "could not find the requested resource");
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
		"cannot install %s: %.500s; applied %zu of its %zu objects, but not: %.300s%s%s",
		all->current->name, why, count - left.n, count, names,
		strlen(names) > 300 ? "..." : "",
		lacks_definition(res) ? "; check the order of the files, and the operator's pod "
					"with 'kubectl get pods -A'" :
					"");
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

/* Returns whether a Deployment comes before this place in the current addon, or in an earlier one.
 * An operator may define its resources only when it starts. */
static bool follows_operator(const struct addons *all, size_t end)
{
	for (const struct addon *a = all->v; a < all->current; a++)
		if (addon_has(a->objects, "Deployment"))
			return true;
	for (size_t i = 0; i < end; i++)
		if (addon_is(json_array_get(all->current->objects, i), "Deployment"))
			return true;
	return false;
}

static int apply_objects(struct run *r, const json_t *objects, bool awaits_operator,
			 struct err *err)
{
	struct clock_poll api = run_poll(r, TRIES_MS, 3000),
			  start = run_poll(r, r->inv->timeouts.ready_ms, 3000);
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	int waits = 0;

	while (send_objects(addon_find_node(r), objects, &res, err) == 0) {
		bool is_early = awaits_operator && lacks_definition(&res);

		if (!res.status)
			return 0;
		if (is_early && !waits++)
			run_note(&r->all,
				 "waiting for an operator to define the custom resources of %s",
				 r->addons->current->name);
		if (!(is_early || may_pass(&res)) || !run_pause(r, waits ? &start : &api))
			return explain(r->addons, &res, err);
	}
	return -1;
}

static int mark_nodes(struct run *r, struct err *err)
{
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->target && n->remote && !n->failed && cluster_has(n) &&
		    strcmp(n->facts.untested ?: "", "plugin") != 0 &&
		    begun_set_untested(n, "plugin", err) < 0)
			return err_wrap(err, "%s", n->name);
	return 0;
}

/* Applies what is due of the objects from start to before end, and takes it off that list. */
static int apply_file(struct run *r, size_t start, size_t end, struct err *err)
{
	struct addons *all = r->addons;
	auto_json json_t *now = MUST(json_array()), *later = MUST(json_array());
	bool is_for_plugin = all->current == &all->policies ||
			     all->current < all->v + addons_count_early(all);
	size_t n = 0;

	for (size_t i = start; i < json_array_size(all->current->objects); i++)
		if (json_array_get(all->current->objects, i) == json_array_get(all->due, n))
			json_array_append(i < end ? now : later, json_array_get(all->due, n++));
	if (!json_array_size(now))
		return 0;
	if (is_for_plugin && mark_nodes(r, err) < 0)
		return -1;
	if (apply_objects(r, now,
			  is_for_plugin && addon_has_custom(now) && follows_operator(all, end),
			  err) < 0)
		return -1;
	json_decref(all->due);
	all->due = TAKE(later);
	return 0;
}

static int apply_addon(struct node *all, struct err *err)
{
	struct run *r = all->run;
	const struct addon *a = r->addons->current;
	size_t start = 0;

	for (size_t i = 0; i < a->inv->nmanifests; i++) {
		if (apply_file(r, start, a->starts[i], err) < 0)
			return -1;
		start = a->starts[i];
	}
	if (apply_file(r, start, json_array_size(a->objects), err) < 0)
		return -1;
	return addon_write_record(r, a, a->digest, err);
}

int addon_install(struct run *r, const struct addon *a, struct err *err)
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

static int install_range(struct run *r, const char *phase, size_t start, size_t end,
			 struct err *err)
{
	if (start < end)
		run_phase(r, phase);
	for (size_t i = start; i < end; i++)
		if (addon_install(r, &r->addons->v[i], err) < 0)
			return -1;
	return 0;
}

/* A hosted cluster has no node for an operator until its workers have joined. */
static size_t count_before_join(const struct run *r)
{
	const struct addon *first = r->addons->v;

	return first->is_plugin && !(r->hosts && addon_has_custom(first->objects));
}

int addons_install_plugin(struct run *r, struct err *err)
{
	if (r->addons && install_range(r, "network-plugin", 0, count_before_join(r), err) < 0)
		return -1;
	return addon_apply_policies(r, err);
}

int addons_start_plugin(struct run *r, struct err *err)
{
	if (!r->addons)
		return 0;
	return install_range(r, "network-plugin", count_before_join(r),
			     addons_count_early(r->addons), err);
}

int addons_install_others(struct run *r, struct err *err)
{
	if (!r->addons)
		return 0;
	return install_range(r, "addons", addons_count_early(r->addons), r->addons->n, err);
}

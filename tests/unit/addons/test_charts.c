/* The life of a release, on simulated nodes. The linker replaces helm and kubectl's calls. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "addons/chart.h"
#include "base/file.h"
#include "apply/apply.h"

#define OBJECT(kind, name, more) "---\n{apiVersion: v1, kind: " kind ", metadata: {name: " name "}" more "}\n"
#define HOOK(kind, event, more) \
	"---\n{apiVersion: v1, kind: " kind ", metadata: {name: hook, annotations: {helm.sh/hook: '" event \
	"', helm.sh/hook-delete-policy: hook-succeeded}}" more "}\n"

static struct sim sim;
static char chart[64], values[64];
static struct world {
	json_t *record, *revisions, *live;
	struct buf calls, notes, manifests[16];
	const char *more;  /* objects, or NULL */
	const char *hook;  /* a '?' in it is generated */
	const char *fails; /* the next helm, with this status of its revision */
	const char *names; /* of a generated certificate, or NULL */
	const char *event; /* makes its Secret a hook; or NULL */
	const char *twin;  /* the namespace of a plugin whose release has the addon's name; or NULL */
	int helm, renderings, age_days;
	bool is_plugin, drops_extra, has_second, only_compares, only_addons;
	struct told told;
	struct err err;
} w;

static void add_revision(const char *status, const char *manifest)
{
	size_t n = json_array_size(w.revisions) + 1;

	json_array_append_new(w.revisions, json_pack("{s:{s:{s:s, s:o}}}", "metadata", "labels", "status", status, "version",
						     json_sprintf("%zu", n)));
	buf_clear(&w.manifests[n]);
	buf_puts(&w.manifests[n], manifest);
}

static void store(const json_t *objects, const char *manager)
{
	json_t *object;

	JSON_EACH(object, objects) {
		auto_json json_t *copy = json_deep_copy(object),
				 *owner = json_pack("{s:{s:[{s:s}]}}", "metadata", "managedFields", "manager", manager);
		json_t *old = addon_find(w.live, object, "default");

		json_object_update_recursive(copy, owner);
		if (old)
			json_object_update_recursive(old, copy);
		else
			json_array_append(w.live, copy);
	}
}

static void store_text(const char *text, const char *manager)
{
	auto_json json_t *objects = json_array();

	assert_int_equal(addon_parse_rendered(text, objects, &w.err), 0);
	store(objects, manager);
}

/* Leaves out the hooks of other events. The caller frees it. */
static char *filter_hooks(const char *text, const char *event)
{
	auto_json json_t *all = json_array();
	struct buf due = BUF_INIT;
	json_t *object;

	assert_int_equal(addon_parse_rendered(text, all, &w.err), 0);
	JSON_EACH(object, all)
		if (!chart_is_hook(object, "-") || chart_is_hook(object, event)) {
			buf_puts(&due, "---\n");
			yaml_from_json(object, &due);
		}
	return buf_detach(&due);
}

static void note_call(const char *what, const json_t *objects)
{
	json_t *object;

	JSON_EACH(object, objects)
		buf_printf(&w.calls, "%s:%s ", what, json_find_text(object, "metadata.name"));
}

static void add_certificate(struct buf *out, const struct cert *c, const char *kind, const char *name, const char *event)
{
	auto_json json_t *object = json_pack("{s:s, s:s, s:{s:s, s:{s:s*}}, s:{s:s, s:s}}", "apiVersion", "v1", "kind", kind, "metadata", "name", name,
					     "annotations", "helm.sh/hook", event, "stringData", "crt", c->cert_pem, "key", c->key_pem);

	buf_puts(out, "---\n");
	yaml_from_json(object, out);
}

/* The certificates last 90 days. */
static void add_webhook(struct buf *objects, struct buf *hooks)
{
	struct cert_spec spec = { "ca", .ca = 1, .from_s = -w.age_days * 86400L, .to_s = (90 - w.age_days) * 86400L };
	struct cert ca = cert_make(&spec);

	spec = (struct cert_spec){ "web", .san = w.names, .by = &ca, .from_s = spec.from_s, .to_s = spec.to_s };
	struct cert web = cert_make(&spec);

	add_certificate(w.event ? hooks : objects, &web, "Secret", "tls", w.event);
	add_certificate(objects, &ca, "Webhook", "trust", nullptr);
	buf_puts(objects, OBJECT("Deployment", "web", ", spec: {template: {spec: {volumes: [{secret: {secretName: tls}}]}}}")
				  OBJECT("Deployment", "other", ", spec: {template: {spec: {}}}"));
	cert_release(&ca);
	cert_release(&web);
}

/* Appends the hooks to that buffer. The caller frees the objects. */
static char *render(struct buf *hooks)
{
	struct buf objects = BUF_INIT;
	auto_free char *second = buf_text(w.has_second ? ", second: s%d" : "", ++w.renderings);

	buf_printf(&objects, OBJECT("Secret", "db", ", stringData: {password: p%d%s}") "%s%s", w.renderings, second,
		   w.drops_extra ? "" : OBJECT("ConfigMap", "extra", ""), w.more ?: "");
	buf_puts(hooks, w.hook);
	if (w.names)
		add_webhook(&objects, hooks);
	return buf_detach(&objects);
}

// NOLINTBEGIN(bugprone-reserved-identifier)
typeof(helm_check) __wrap_helm_check;
typeof(helm_template) __wrap_helm_template;
typeof(helm_run) __wrap_helm_run;
typeof(addon_read_objects) __wrap_addon_read_objects, __wrap_addon_find_missing;
typeof(addon_kubectl) __wrap_addon_kubectl;
typeof(addon_apply_objects) __wrap_addon_apply_objects;

int __wrap_helm_check(const struct run *r, struct err *)
{
	r->addons->helm = w.helm;
	return 0;
}

int __wrap_helm_template(const struct addon *, const char *, struct buf *out, struct err *)
{
	auto_buf struct buf hooks = BUF_INIT;
	auto_free char *objects = render(&hooks);

	buf_printf(out, "# Source: db/templates/all.yaml\n%s%s", objects, buf_str(&hooks));
	return 0;
}

int __wrap_helm_run(const struct run *, const struct helm_order *o, struct err *err)
{
	auto_buf struct buf hooks = BUF_INIT;
	auto_free char *fresh = render(&hooks), *hook = strs_copy(buf_str(&hooks));
	const char *manifest = o->revision ? buf_str(&w.manifests[o->revision]) : o->prepared ?: fresh, *fails = w.fails;

	if (strchr(hook, '?'))
		*strchr(hook, '?') = (char)('a' + w.renderings % 26);
	assert_true(json_array_size(w.revisions) || strcmp(o->how, "upgrade"));
	if (!strcmp(o->how, "template")) {
		buf_printf(o->out, "%s%s", fresh, hook);
		return 0;
	}
	if (o->out) {
		auto_json json_t *release = json_pack("{s:s, s:[{s:s}]}", "manifest", manifest, "hooks", "manifest", hook);
		auto_free char *text = json_dumps(release, 0), *objects = filter_hooks(manifest, "none");

		buf_puts(o->out, o->revision ? objects : text);
		return 0;
	}
	buf_printf(&w.calls, "%s%s ", o->how, o->option ?: "");
	w.fails = nullptr;
	add_revision(fails ?: "deployed", manifest);
	auto_free char *all = buf_text("%s%s", manifest, w.event && (!o->prepared || w.helm == 3) ? hook : ""), *due = filter_hooks(all, o->how);

	store_text(due, "hactl-helm");
	if (!fails)
		return 0;
	return err_set(err, strcmp(fails, "failed") ? ERR_INTERRUPTED : ERR_REMOTE, "the hook has failed");
}

json_t *__wrap_addon_read_objects(struct run *, const json_t *objects, struct err *)
{
	json_t *found = json_array(), *object;

	JSON_EACH(object, objects)
		json_array_append_new(found, json_deep_copy(addon_find(w.live, object, "default")));
	return found;
}

json_t *__wrap_addon_find_missing(struct run *, const json_t *objects, struct err *)
{
	json_t *missing = json_array(), *object;

	JSON_EACH(object, objects)
		if (!addon_find(w.live, object, "default"))
			json_array_append(missing, object);
	return missing;
}

int __wrap_addon_kubectl(struct run *, const char *how, const json_t *objects, struct err *)
{
	note_call(how, objects);
	return 0;
}

int __wrap_addon_apply_objects(struct run *, const json_t *objects, const json_t *, bool, struct err *)
{
	note_call("kubectl", objects);
	store(objects, "another"); /* the API notes none for an object that has only a name */
	return 0;
}
// NOLINTEND(bugprone-reserved-identifier)

static bool answer(struct sim *, const char *request, struct buf *body)
{
	bool is_record = strstr(request, "/configmaps/hactl-addons");

	if (!is_record && !strstr(request, "owner%3Dhelm") && !strstr(request, "sh.helm.release"))
		return false;
	if (!strncmp(request, "PATCH", 5)) {
		json_decref(w.record);
		w.record = json_loads(strchr(request, '{'), 0, nullptr);
	} else if (!strncmp(request, "DELETE", 6)) {
		buf_puts(&w.calls, "drop ");
		json_array_remove(w.revisions, json_array_size(w.revisions) - 1);
	}
	auto_json json_t *list = json_pack("{s:O}", "items", w.revisions);
	auto_free char *text = json_dumps(is_record ? w.record : list, 0);

	buf_puts(body, text);
	return true;
}

static int compare(struct run *r, struct err *err)
{
	auto_strs struct strs all = STRS_INIT;

	if (cluster_open(r, err) < 0 || addons_compare_charts(r, &(struct addons_lags){ &all, &all, &all }, err) < 0)
		return -1;
	for (size_t i = 0; i < all.n; i++)
		buf_printf(&w.calls, "%s ", all.v[i]);
	return 0;
}

static void hear_notes(void *ctx, const struct run_event *e)
{
	hear(ctx, e);
	if (e->type == RUN_NOTE || e->type == RUN_WARNING)
		buf_printf(&w.notes, "%s\n", e->text);
	if (e->type == RUN_STEP && e->state == RUN_CHANGED && !strcmp(e->step, "addon"))
		buf_printf(&w.notes, "%s\n", e->title);
}

static int apply_chart(struct run *r, struct err *err)
{
	struct inventory *inv = (struct inventory *)r->inv, plain = *inv;
	struct inv_addon addon = { .name = w.is_plugin ? nullptr : "db", .chart = chart, .values = values, .space = "default" };

	if (w.is_plugin)
		inv->plugin = addon;
	if (w.twin) {
		inv->plugin = (struct inv_addon){ .chart = chart, .space = w.twin };
		addon.name = "network-plugin";
	}
	inv->addons = &addon;
	inv->naddons = !w.is_plugin;
	r->installs_addons = true;
	r->observer.event = hear_notes;
	run_recipe *const addons[] = { cluster_open, addons_load, addons_install_others, nullptr };
	int rc = w.only_compares ? compare(r, err) : w.only_addons ? run_list(r, addons, err) : apply_cluster(r, err);

	addons_free(r);
	*inv = plain;
	return rc;
}

/* error is a part of the message, or NULL for a success. */
static void assert_run(const char *calls, const char *error)
{
	buf_clear(&w.calls);
	buf_clear(&w.notes);
	(void)run_recipe_on(&sim, apply_chart, &w.told, &w.err);
	if (error ? !strstr(w.err.msg ?: "", error) : w.err.msg != nullptr)
		fail_msg("%s", w.err.msg ?: "no error");
	err_clear(&w.err);
	assert_string_equal(buf_str(&w.calls), calls);
}

static void assert_noted(const char *part)
{
	if (!strstr(buf_str(&w.notes), part))
		fail_msg("no '%s' in: %s", part, buf_str(&w.notes));
}

static void assert_dry_run(const char *part)
{
	sim.dry_run = true;
	assert_run("", nullptr);
	sim.dry_run = false;
	assert_noted(part);
}

/* Leaves the objects as an earlier hactl has applied them. */
static void forget_release(void)
{
	json_array_clear(w.revisions);
	json_object_del(json_find(w.record, "data"), "db.revision");
}

static void assert_diff(const char *text)
{
	w.only_compares = true;
	assert_run(text, nullptr);
	w.only_compares = false;
}

static void set_values(const char *text)
{
	assert_int_equal(file_write(values, text, strlen(text), 0600, &w.err), 0);
}

static char *password(void)
{
	json_t *object;

	JSON_EACH(object, w.live)
		if (!strcmp(json_find_text(object, "metadata.name"), "db"))
			return strs_copy(json_find_text(object, "stringData.password"));
	return strs_copy("");
}

static void assert_password(const char *wanted)
{
	auto_free char *has = password();

	assert_true(*has);
	assert_string_equal(has, wanted);
}

static int begin(void **)
{
	w = (struct world){ .record = json_object(), .revisions = json_array(), .live = json_array(), .helm = 4, .hook = "" };
	(void)snprintf(chart, sizeof(chart), "%s/db.tgz", dir);
	(void)snprintf(values, sizeof(values), "%s/values.yaml", dir);
	assert_int_equal(file_write(chart, "\x1f\x8b", 2, 0600, &w.err), 0);
	set_values("a: 1");
	sim_start(&sim);
	sim.asked = answer;
	for (int i = 0; i < SIM_NODES; i++)
		sim.nodes[i].facts = "kubectl=yes\ncni=\n";
	return 0;
}

static int end(void **)
{
	unlink(chart);
	unlink(values);
	json_decref(json_pack("[ooo]", w.record, w.revisions, w.live));
	buf_release(&w.calls);
	buf_release(&w.notes);
	for (size_t i = 0; i < sizeof(w.manifests) / sizeof(*w.manifests); i++)
		buf_release(&w.manifests[i]);
	sim_stop(&sim);
	return 0;
}

static void a_change_keeps_the_password_and_dropped_objects(void **)
{
	assert_run("install ", nullptr);
	assert_noted("installed db\n");
	auto_free char *first = password();

	assert_run("", nullptr);
	assert_diff("");
	set_values("a: 2");
	w.drops_extra = sim.dry_run = true;
	assert_run("", nullptr);
	assert_true(w.told.would_change);
	sim.dry_run = false;
	assert_diff("addons.db its chart or its values have changed ");
	assert_run("keep:extra upgrade ", nullptr);
	assert_noted("upgraded db\n");
	assert_password(first);
	json_array_clear(w.live);
	assert_run("kubectl:db ", nullptr);
	assert_noted("updated db\n");
	assert_password(first);
	add_revision("deployed", buf_str(&w.manifests[2]));
	assert_diff("addons.db its release was changed with helm ");
	add_revision("pending-upgrade", "");
	assert_run("", "another helm has not finished revision 4");
}

static void a_failure_is_rolled_back_and_a_kill_continued(void **)
{
	w.hook = HOOK("Job", "pre-install,pre-upgrade", "");
	w.helm = 3;
	w.fails = "failed";
	assert_run("install ", "cannot install db: the hook has failed");
	auto_free char *first = password();

	store_text(w.hook, "helm");
	assert_run("delete:hook install ", nullptr);
	w.hook = "";
	set_values("a: 2");
	w.fails = "failed";
	assert_run("upgrade rollback ", "rolled back to revision 2");
	set_values("a: 1");
	assert_diff("");
	set_values("a: 2");
	w.fails = "pending-upgrade";
	assert_run("upgrade ", "interrupted");
	assert_run("drop upgrade ", nullptr);
	set_values("a: 3");
	w.fails = "pending-upgrade";
	assert_run("upgrade ", "interrupted");
	set_values("a: 2");
	assert_run("rollback upgrade ", nullptr);
	assert_password(first);
}

static void an_earlier_addon_is_taken_over_without_hooks(void **)
{
	w.hook = HOOK("Job", "post-install", "");
	w.helm = 3;
	assert_run("install ", nullptr);
	auto_free char *first = password();

	w.only_addons = true;
	for (int is_changed = 0; is_changed < 2; is_changed++) {
		forget_release();
		assert_diff("addons.db it is not a Helm release yet ");
		set_values(is_changed ? "a: 2" : "a: 1");
		assert_run(is_changed ? "install--no-hooks upgrade " : "install--no-hooks ", nullptr);
		assert_non_null(strstr(w.told.warned, "these install hooks have never run: Job hook"));
		assert_password(first);
	}
}

static void a_dry_run_of_a_takeover_lists_the_changes(void **)
{
	w.more = OBJECT("ConfigMap", "color", ", data: {a: red}");
	w.hook = HOOK("Job", "pre-upgrade", "");
	assert_run("install ", nullptr);
	forget_release();
	w.only_addons = true;
	json_array_remove(w.live, 1);
	assert_dry_run("would create ConfigMap extra");
	assert_string_equal(w.notes.data, "would make it a Helm release, without a restart or a hook\nwould create ConfigMap extra\n");
	set_values("a: 2");
	w.more = OBJECT("ConfigMap", "color", ", data: {a: blue}");
	assert_dry_run("have changed\nwould create ConfigMap extra\nwould change ConfigMap color\nwould run the hook Job hook\n"
		       "would keep the generated value of Secret db (password)\n");
	json_array_clear(w.live);
	w.hook = HOOK("Job", "post-install", "");
	assert_dry_run("would create ConfigMap color\nwould run the hook Job hook\n");
}

static void a_foreign_object_and_a_new_password_in_a_hook_are_refused(void **)
{
	store_text(OBJECT("ConfigMap", "extra", ""), "kubectl");
	assert_run("", "ConfigMap extra exists, and is not part of its release");
	w.drops_extra = true;
	assert_run("install ", nullptr);
	w.hook = HOOK("Secret", "pre-upgrade", ", stringData: {key: 'k?'}");
	store_text(w.hook, "helm");
	set_values("a: 2");
	w.helm = 3;
	assert_run("", "with Helm 3, its hook Secret hook would get a new generated value");
	w.helm = 4;
	assert_run("delete:hook upgrade ", nullptr);
	assert_non_null(strstr(buf_str(&w.manifests[2]), "k?"));
}

static void a_rollback_leaves_new_data_and_the_record(void **)
{
	assert_run("install ", nullptr);
	add_revision("deployed", buf_str(&w.manifests[1]));
	w.only_addons = true;
	w.more = OBJECT("Namespace", "store", "") OBJECT("PersistentVolumeClaim", "disk, namespace: store", "");
	w.fails = "failed";
	assert_run("upgrade keep:store keep:disk rollback ", "rolled back to revision 2");
	/* without a digest, a plugin counts as one that hactl has not installed */
	assert_string_not_equal(json_find_text(w.record, "data.db"), "");
	assert_run("keep:store keep:disk upgrade ", nullptr);
}

static void a_password_that_a_rollback_has_removed_comes_back(void **)
{
	assert_run("install ", nullptr);
	set_values("a: 2");
	w.only_addons = w.has_second = true;
	w.fails = "failed";
	assert_run("upgrade rollback ", "rolled back to revision 1");
	json_t *keys = json_find(json_array_get(w.live, 0), "stringData");
	auto_free char *first = strs_copy(json_find_text(keys, "second"));

	assert_int_equal(json_object_del(keys, "second"), 0); /* as Helm does */
	assert_run("upgrade ", nullptr);
	assert_string_equal(json_find_text(keys, "second"), first);
}

static void a_takeover_adopts_no_foreign_object_for_a_change(void **)
{
	assert_run("install ", nullptr);
	forget_release();
	w.only_addons = true;
	w.more = OBJECT("Secret", "login", "");
	store_text(w.more, "kubectl");
	set_values("a: 2");
	assert_run("", "Secret login exists, and is not part of its release");
	sim.dry_run = true;
	assert_run("", "Secret login exists, and is not part of its release");
}

static char *read_live(const char *name, const char *path)
{
	json_t *object;

	JSON_EACH(object, w.live)
		if (!strcmp(json_find_text(object, "metadata.name"), name))
			return json_dumps(json_find(object, path), JSON_ENCODE_ANY);
	return nullptr;
}

/* Also checks that only the pods that use them restart, and that the password stays. */
static void assert_certificates(const char *calls, bool are_new)
{
	static const char *const places[][2] = { { "tls", "stringData.crt" }, { "tls", "stringData.key" }, { "trust", "stringData.crt" },
						 { "web", "spec" }, { "other", "spec" }, { "db", "stringData" } };
	char *before[6];

	for (int i = 0; i < 6; i++)
		before[i] = read_live(places[i][0], places[i][1]);
	assert_run(calls, nullptr);
	for (int i = 0; i < 6; i++) {
		auto_free char *old = before[i], *now = read_live(places[i][0], places[i][1]);

		if ((strcmp(old, now) != 0) != (are_new && i < 4))
			fail_msg("%s of %s: %s", places[i][1], places[i][0], now);
	}
}

static void install_webhook(int age_days)
{
	w.names = "DNS:web";
	w.age_days = age_days;
	assert_run("install ", nullptr);
	w.age_days = 0;
	w.only_addons = true;
}

static void certificates_stay_until_they_lack_a_name(void **)
{
	install_webhook(59);
	assert_certificates("", false);
	set_values("a: 2");
	assert_certificates("upgrade ", false);
	set_values("a: 3");
	w.names = "DNS:web,DNS:shop";
	assert_dry_run("would replace the generated certificates, because the one in Secret tls (crt) lacks the name shop\n"
		       "would restart Deployment web\n");
	assert_certificates("upgrade ", true);
	assert_noted("restarted Deployment web\n");
	set_values("a: 4");
	assert_certificates("upgrade ", false);
	assert_non_null(strstr(buf_str(&w.manifests[4]), "hactl/certificates"));
}

static void an_unchanged_chart_gets_due_certificates_renewed(void **)
{
	install_webhook(61);
	assert_dry_run("because the one in Secret tls (crt) expires at 2");
	assert_true(w.told.would_change);
	json_array_remove(w.live, 1);
	assert_certificates("kubectl:extra upgrade ", true);
	assert_certificates("", false);
}

static void a_takeover_renews_expired_certificates(void **)
{
	install_webhook(91);
	forget_release();
	assert_dry_run("because the one in Secret tls (crt) has expired");
	assert_certificates("install--no-hooks upgrade ", true);
}

static void a_hook_that_does_not_run_holds_all_certificates_back(void **)
{
	w.event = "pre-install";
	install_webhook(61);
	assert_certificates("", false);
	assert_noted("the hook Secret tls");
	set_values("a: 2");
	assert_certificates("upgrade ", false);
	assert_noted("the hook Secret tls");
	w.event = "pre-install,pre-upgrade";
	w.helm = 3;
	assert_certificates("", false);
	assert_noted("install Helm 4");
	w.helm = 4;
	assert_certificates("upgrade ", true);
}

static void a_due_certificate_from_the_values_is_no_work(void **)
{
	struct cert own = cert_make(&(struct cert_spec){ "own", .from_s = -86400 });
	auto_buf struct buf secret = BUF_INIT;

	add_certificate(&secret, &own, "Secret", "own", nullptr);
	cert_release(&own);
	w.more = secret.data;
	install_webhook(0);
	assert_certificates("", false);
}

static void pods_restart_after_a_killed_renewal(void **)
{
	install_webhook(61);
	w.fails = "pending-upgrade";
	assert_run("upgrade ", "interrupted");
	assert_run("drop upgrade ", nullptr);
	assert_noted("restarted Deployment web\n");
}

static void a_plugins_hook_waits_for_the_network(void **)
{
	w.is_plugin = true;
	w.hook = HOOK("Pod", "pre-install", ", spec: {}");
	assert_run("kubectl:db kubectl:extra install ", nullptr);
	assert_password("p1");
	assert_run("", nullptr);
}

static void an_addon_cannot_have_the_plugins_release(void **)
{
	assert_run("install ", nullptr);
	json_t *record = json_find(w.record, "data");

	json_object_set(record, "network-plugin", json_object_get(record, "db"));
	forget_release();
	w.only_addons = true;
	w.twin = "default";
	assert_run("", nullptr);
	assert_noted("network-plugin has not changed, and is left alone: the network plugin's Helm release has that name");
	assert_diff("networkPlugin it has no release yet addons.network-plugin: the network plugin's Helm release has that name in default; "
		    "give the addon another name or namespace ");
	set_values("a: 2");
	assert_run("", "give the addon another name or namespace");
	w.twin = "kube-system";
	assert_dry_run("would make it a Helm release");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_change_keeps_the_password_and_dropped_objects, begin, end),
		cmocka_unit_test_setup_teardown(a_failure_is_rolled_back_and_a_kill_continued, begin, end),
		cmocka_unit_test_setup_teardown(an_earlier_addon_is_taken_over_without_hooks, begin, end),
		cmocka_unit_test_setup_teardown(a_dry_run_of_a_takeover_lists_the_changes, begin, end),
		cmocka_unit_test_setup_teardown(a_foreign_object_and_a_new_password_in_a_hook_are_refused, begin, end),
		cmocka_unit_test_setup_teardown(a_password_that_a_rollback_has_removed_comes_back, begin, end),
		cmocka_unit_test_setup_teardown(a_rollback_leaves_new_data_and_the_record, begin, end),
		cmocka_unit_test_setup_teardown(a_takeover_adopts_no_foreign_object_for_a_change, begin, end),
		cmocka_unit_test_setup_teardown(certificates_stay_until_they_lack_a_name, begin, end),
		cmocka_unit_test_setup_teardown(an_unchanged_chart_gets_due_certificates_renewed, begin, end),
		cmocka_unit_test_setup_teardown(a_takeover_renews_expired_certificates, begin, end),
		cmocka_unit_test_setup_teardown(a_hook_that_does_not_run_holds_all_certificates_back, begin, end),
		cmocka_unit_test_setup_teardown(a_due_certificate_from_the_values_is_no_work, begin, end),
		cmocka_unit_test_setup_teardown(pods_restart_after_a_killed_renewal, begin, end),
		cmocka_unit_test_setup_teardown(a_plugins_hook_waits_for_the_network, begin, end),
		cmocka_unit_test_setup_teardown(an_addon_cannot_have_the_plugins_release, begin, end),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}

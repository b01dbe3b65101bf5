/* networkPlugin.policies, on simulated nodes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "addons/addons.h"
#include "addons/policies.h"
#include "kit/kit.h"
#include "apply/apply.h"

#define APPLY "how='apply'\nmanager="
#define PULL "images='" ADDONS_POLICIES_IMAGE "'"
#define FACTS "kubectl=yes\ncni=\n"
#define OWN "{\"metadata\":{\"namespace\":\"kube-system\",\"name\":\"hactl-policies\"}}"
#define OTHER "{\"spec\":{\"template\":{\"spec\":{\"hostNetwork\":true,\"containers\":[{\"image\":\"kube-router:2\"}]}}}}"
#define FLANNEL \
	"{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {net-conf.json: '{}'}}\n---\n" \
	"{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: flannel}, spec: {template: {spec: {containers: [{name: kube-flannel}]}}}}\n"
#define NAMES \
	"configmap/settings\ndaemonset.apps/flannel\nserviceaccount/hactl-policies\nclusterrole.rbac.authorization.k8s.io/hactl-policies\n" \
	"clusterrolebinding.rbac.authorization.k8s.io/hactl-policies\n"

static struct sim sim;
static struct sim_node *const m3 = &sim.nodes[2];
static char manifest[64], plugin[200];
static struct world {
	bool has_set, has_other, has_policy, is_unnamed;
	_Atomic int pulls;
	int installs, deleted;
	struct kit *kit;
	char notes[2000];
	const char *lag;
	struct told told;
	struct err err;
} w;

static bool run_script(struct sim_node *n, const char *script)
{
	mode_t mode;

	w.pulls += strstr(script, PULL) != nullptr;
	if (strstr(script, APPLY) && strstr(sim_text(n, "/run/hactl-addon.rest", &mode), ADDONS_POLICIES_IMAGE))
		w.has_set = ++w.installs;
	if (strstr(script, APPLY))
		remote_fake_answer(n->fake, "how='check'\nmanager=", 0, w.has_set ? NAMES "daemonset.apps/hactl-policies\n" : NAMES, "");
	return false;
}

static void keep_record(json_t *data, const char *request, struct buf *body)
{
	if (!strncmp(request, "PATCH", 5)) {
		auto_json json_t *map = json_loads(strchr(request, '{'), 0, nullptr);

		if (strstr(request, "fieldManager=hactl-network.policies"))
			json_object_del(json_find(data, "data"), "network.policies");
		json_object_update_recursive(data, map);
	}
	auto_free char *text = json_dumps(data, 0);

	buf_puts(body, text);
}

static bool answer(struct sim *s, const char *request, struct buf *body)
{
	if (strstr(request, "/configmaps/hactl-addons")) {
		keep_record(s->data, request, body);
	} else if (!strncmp(request, "DELETE ", 7) && strstr(request, "/hactl-policies ")) {
		w.has_set &= !strstr(request, "/daemonsets/");
		w.deleted++;
		buf_puts(body, "{}");
	} else if (strstr(request, "/daemonsets/hactl-policies ")) {
		buf_puts(body, w.has_set ? OWN : "{}");
	} else if (strstr(request, "/apis/apps/v1/daemonsets?")) {
		buf_printf(body, "{\"items\":[%s]}", w.has_set ? OWN : w.has_other ? OTHER : "");
	} else if (w.has_policy && strstr(request, "networking.k8s.io/v1/networkpolicies")) {
		buf_puts(body, "{\"items\":[{\"metadata\":{\"namespace\":\"shop\",\"name\":\"db\"}}]}");
	} else {
		return false;
	}
	return true;
}

static void hear_all(void *ctx, const struct run_event *e)
{
	if ((e->type == RUN_NOTE || e->type == RUN_WARNING) && strcasestr(e->text, "policies"))
		snprintf(w.notes + strlen(w.notes), sizeof(w.notes) - strlen(w.notes), "%s\n", e->text);
	hear(ctx, e);
}

static int apply_all(struct run *r, struct err *err)
{
	int rc;

	r->observer.event = hear_all;
	r->installs_addons = r->opt.skips_verify = true;
	r->kit = w.kit;
	rc = apply_cluster(r, err);
	r->kit = nullptr;
	addons_free(r);
	return rc;
}

static int compare(struct run *r, struct err *err)
{
	return cluster_open(r, err) < 0 ? -1 : addons_compare_policies(r, &w.lag, err);
}

/* value is that of the field; "" leaves the line out. */
static int run_with(run_recipe *recipe, const char *value)
{
	snprintf(plugin, sizeof(plugin), "networkPlugin: {%smanifest: %s%s%s}\n", w.is_unnamed ? "" : "name: flannel, ", manifest,
		 *value ? ", policies: " : "", value);
	*w.notes = '\0';
	w.pulls = w.installs = 0;
	err_clear(&w.err);
	return run_recipe_on(&sim, recipe, &w.told, &w.err);
}

static void assert_has(const char *text, const char *part)
{
	if (!strstr(text ?: "", part))
		fail_msg("not '%s': %s", part, text);
}

/* note is in the only one about policies, or "" for none. */
static void assert_apply(const char *value, bool has_set, const char *note)
{
	if (run_with(apply_all, value) < 0)
		fail_msg("%s", w.err.msg);
	assert_has(w.notes, note);
	if (strchr(w.notes, '\n') != (*note ? w.notes + strlen(w.notes) - 1 : nullptr))
		fail_msg("notes: %s", w.notes);
	assert_int_equal(w.has_set, has_set);
}

static void assert_refuses(const char *value, const char *why)
{
	assert_int_equal(run_with(apply_all, value), -1);
	assert_has(w.err.msg, why);
	assert_false(w.told.changed);
}

/* diff and a dry run agree. */
static void assert_pending(const char *value, bool is_pending)
{
	assert_int_equal(run_with(compare, value), 0);
	assert_int_equal(w.lag != nullptr, is_pending);
	sim.dry_run = true;
	assert_int_equal(run_with(apply_all, value), 0);
	sim.dry_run = false;
	assert_int_equal(w.told.would_change, is_pending);
}

static void lacks_image(struct sim_node *n, bool lacks)
{
	remote_fake_answer(n->fake, PULL, lacks, "", lacks ? "cannot get the image: not found\n" : "");
}

static void true_installs_it_once_and_false_removes_it(void **)
{
	assert_apply("true", true, "");
	assert_int_equal(w.pulls, SIM_NODES);
	assert_apply("true", true, "");
	assert_int_equal(w.pulls + w.installs, 0);
	assert_pending("true", false);
	assert_pending("false", true);
	assert_apply("false", false, "");
	assert_int_equal(w.deleted, 4);
	assert_pending("false", false);
	w.has_policy = true;
	assert_pending("true", true);
	assert_apply("true", true, "");
}

static void true_is_an_error_where_it_cannot_run(void **)
{
	m3->facts = FACTS "lacks_queue=yes\n";
	assert_refuses("true", "networkPlugin.policies: the kernel of m3 has no module nft_queue");
	m3->facts = FACTS;
	lacks_image(m3, true);
	assert_refuses("true", "networkPlugin.policies: m3: cannot get the image");
}

static void another_controller_is_enough(void **)
{
	m3->facts = FACTS "lacks_queue=yes\n";
	assert_apply("", false, "left out");
	m3->facts = FACTS;
	w.has_other = w.has_policy = true;
	assert_apply("", false, "");
	assert_apply("true", false, "");
}

static void a_controller_that_runs_is_not_replaced_without_the_image(void **)
{
	assert_apply("true", true, "");
	json_object_set_new(json_find(sim.data, "data"), "network.policies", json_string("earlier"));
	lacks_image(m3, true);
	assert_apply("true", true, "keeps its earlier release");
	assert_int_equal(w.installs, 0);
	lacks_image(m3, false);
	assert_apply("true", true, "");
	assert_int_equal(w.installs, 1);
}

static void a_node_that_cannot_run_it_joins_only_a_cluster_without_policies(void **)
{
	sim.without_m3 = true;
	assert_apply("true", true, "");
	sim.without_m3 = false;
	w.has_policy = true;
	lacks_image(m3, true);
	assert_refuses("true", "would not enforce the cluster's NetworkPolicies: m3: cannot get the image");
	m3->facts = FACTS "lacks_queue=yes\n";
	assert_refuses("true", "would not enforce the cluster's NetworkPolicies: the kernel of m3");
	w.has_policy = false;
	assert_apply("true", true, "will not enforce");
	assert_true(m3->listed);
}

static void a_new_cluster_gets_it_and_false_lasts(void **)
{
	assert_apply("", true, "");
	w.has_policy = true;
	assert_pending("", false);
	assert_apply("", true, "");
	w.has_policy = false;
	assert_apply("false", false, "");
	assert_pending("", false);
	assert_apply("", false, "");
	w.has_set = true; /* as after the restore of an earlier snapshot */
	assert_apply("", false, "");
}

static void only_flannel_gets_it_unasked(void **)
{
	w.is_unnamed = true;
	assert_apply("", false, "");
	assert_apply("true", true, "");
	assert_apply("", true, "");
}

static void a_running_cluster_gets_it_only_without_policies(void **)
{
	m3->facts = FACTS "lacks_queue=yes\n";
	assert_apply("", false, "left out networkPlugin.policies: the kernel of m3");
	assert_int_equal(w.pulls, 0);
	assert_pending("", false);
	m3->facts = FACTS;
	assert_pending("", true);
	w.has_policy = true;
	assert_pending("", false);
	assert_apply("", false, "left out networkPlugin.policies: these NetworkPolicies would begin to block traffic: shop/db");
	w.has_policy = false;
	assert_apply("", true, "");
}

static void a_missing_image_leaves_no_work_pending(void **)
{
	lacks_image(m3, true);
	assert_apply("", false, "left out networkPlugin.policies: m3: cannot get the image");
	assert_pending("", false);
	assert_apply("", false, "m3: cannot get the image");
	assert_false(w.told.changed);
	lacks_image(m3, false);
	assert_apply("", true, "");
}

static void an_earlier_download_keeps_working(void **)
{
	w.kit = kit_new("/kit");
	assert_apply("", false, "/kit lacks the image");
	assert_int_equal(w.pulls, 0);
	assert_refuses("true", "run 'hactl download' on it again");
}

static int begin(void **)
{
	snprintf(manifest, sizeof(manifest), "%s/flannel.yaml", dir);
	FILE *f = fopen(manifest, "w");

	fputs(FLANNEL, f);
	fclose(f);
	w = (struct world){};
	sim_start(&sim);
	sim.ran = run_script;
	sim.asked = answer;
	sim.data = json_object();
	sim.fields = plugin;
	sim.pod_subnet = "10.244.0.0/16";
	for (int i = 0; i < SIM_NODES; i++) {
		sim.nodes[i].facts = FACTS;
		remote_fake_answer(sim.nodes[i].fake, APPLY, 0, NAMES, "");
	}
	return 0;
}

static int end(void **)
{
	json_decref(sim.data);
	sim_stop(&sim);
	kit_free(w.kit);
	err_clear(&w.err);
	return unlink(manifest);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
	const struct CMUnitTest tests[] = {
		TEST(true_installs_it_once_and_false_removes_it),
		TEST(true_is_an_error_where_it_cannot_run),
		TEST(a_new_cluster_gets_it_and_false_lasts),
		TEST(only_flannel_gets_it_unasked),
		TEST(a_running_cluster_gets_it_only_without_policies),
		TEST(a_missing_image_leaves_no_work_pending),
		TEST(an_earlier_download_keeps_working),
		TEST(another_controller_is_enough),
		TEST(a_controller_that_runs_is_not_replaced_without_the_image),
		TEST(a_node_that_cannot_run_it_joins_only_a_cluster_without_policies),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}

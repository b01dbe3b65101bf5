/* A network plugin of several files, on simulated nodes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "addons/addons.h"
#include "kit/kit.h"
#include "apply/apply.h"

#define APPLY "how='apply'\nmanager="
#define NAMES "deployment.apps/operator\ninstallation.operator.tigera.io/default\n"

static const char *const texts[] = {
	"{apiVersion: apps/v1, kind: Deployment, metadata: {name: operator}}",
	"{apiVersion: operator.tigera.io/v1, kind: Installation, metadata: {name: default}}",
	"{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {hostNetwork: true}}}}",
};
static char paths[3][64];
static struct sim sim;
static struct world {
	struct inv_addon plugin, files[2], addon;
	char kinds[200];
	int refusals; /* of the Installation, until the operator has started */
	struct told told;
	struct err err;
} w;

static bool kubectl(struct sim_node *n, const char *script)
{
	mode_t mode;

	if (!strstr(script, APPLY))
		return false;
	const char *kind = strstr(sim_text(n, "/run/hactl-addon.rest", &mode), "\"kind\":\"") + 8;

	if (strlen(w.kinds) < 150)
		sprintf(w.kinds + strlen(w.kinds), "%.*s ", (int)strcspn(kind, "\""), kind);
	if (w.refusals-- > 0)
		remote_fake_answer(n->fake, APPLY, 1, "", "error: no matches for kind \"Installation\"\n");
	else
		remote_fake_answer(n->fake, APPLY, 0, NAMES, "");
	for (int i = 0; i < SIM_NODES; i++)
		sim.nodes[i].unready = !strncmp(kind, "Deployment", 10);
	remote_fake_answer(n->fake, "how='check'\nmanager=", 0, NAMES "daemonset.apps/agent\n", "");
	return true;
}

static bool keep_record(struct sim *s, const char *request, struct buf *body)
{
	if (!strstr(request, "/configmaps/hactl-addons"))
		return false;
	if (!strncmp(request, "PATCH", 5)) {
		auto_json json_t *map = json_loads(strchr(request, '{'), 0, NULL);

		json_object_update_recursive(s->data, map);
	}
	auto_free char *text = json_dumps(s->data, 0);

	buf_puts(body, text);
	return true;
}

static int apply_plugin(struct run *r, struct err *err)
{
	struct inventory *inv = (struct inventory *)r->inv, plain = *inv;
	int rc;

	inv->plugin = w.plugin;
	inv->addons = &w.addon;
	inv->naddons = w.addon.name != NULL;
	inv->timeouts.ready_ms = 1000;
	r->installs_addons = true;
	rc = apply_cluster(r, err);
	addons_free(r);
	*inv = plain;
	return rc;
}

static void assert_sends(const char *kinds)
{
	*w.kinds = '\0';
	if (run_recipe_on(&sim, apply_plugin, &w.told, &w.err) < 0)
		fail_msg("%s", w.err.msg);
	assert_string_equal(w.kinds, kinds);
}

static int begin(void **state)
{
	(void)state;
	for (int i = 0; i < 3; i++) {
		snprintf(paths[i], sizeof(paths[i]), "%s/%d.yaml", dir, i);
		FILE *f = fopen(paths[i], "w");

		fputs(texts[i], f);
		fclose(f);
	}
	w = (struct world){ .plugin = { .manifests = w.files, .nmanifests = 2, .space = "kube-system" },
			    .files = { { .manifest = paths[0] }, { .manifest = paths[1] } } };
	sim_start(&sim);
	sim.ran = kubectl;
	sim.asked = keep_record;
	sim.data = json_object();
	for (int i = 0; i < SIM_NODES; i++)
		sim.nodes[i].facts = "kubectl=yes\ncni=\n";
	remote_fake_answer(sim.nodes[0].fake, APPLY, 0, NAMES, "");
	return 0;
}

static int end(void **state)
{
	(void)state;
	for (int i = 0; i < 3; i++)
		unlink(paths[i]);
	json_decref(sim.data);
	sim_stop(&sim);
	err_clear(&w.err);
	return 0;
}

static void files_are_applied_in_order_and_once(void **state)
{
	(void)state;
	sim.dry_run = true;
	assert_sends("");
	assert_true(w.told.would_change);
	sim.dry_run = false;
	w.refusals = 2;
	assert_sends("Deployment Installation Installation Installation ");
	assert_sends("");
	remote_fake_answer(sim.nodes[0].fake, "how='check'\nmanager=", 0, "deployment.apps/operator\n", "");
	assert_sends("Installation ");
}

static void a_resource_before_its_operator_fails_at_once(void **state)
{
	(void)state;
	w.files[0].manifest = paths[1];
	w.files[1].manifest = paths[0];
	remote_fake_answer(sim.nodes[0].fake, APPLY, 1, "", "error: no matches for kind \"Installation\"\n");
	assert_int_equal(run_recipe_on(&sim, apply_plugin, &w.told, &w.err), -1);
	assert_string_equal(w.kinds, "Installation ");
	assert_non_null(strstr(w.err.msg, "applied 0 of its 2 objects"));
	assert_non_null(strstr(w.err.msg, "check the order of the files"));
}

static void an_addon_starts_the_plugin_before_the_nodes_are_ready(void **state)
{
	(void)state;
	w.plugin.nmanifests = 1;
	w.addon = (struct inv_addon){ .name = "start", .manifest = paths[1], .space = "default" };
	w.refusals = 1;
	assert_sends("Deployment Installation Installation ");
	w.addon.manifest = paths[2];
	sim.nodes[0].unready = true;
	assert_sends("DaemonSet ");
}

static void a_download_has_each_file_and_the_operators_images(void **state)
{
	AUTO(addons_release_needs) struct addons_needs needs = { 0 };
	auto_kit struct kit *kit = kit_new("/tmp");
	struct inventory inv = { .plugin = w.plugin };
	struct cluster now = { 0 };
	struct run r = { .inv = &inv, .now = &now, .kit = kit };

	(void)state;
	w.files[0].manifest = "http://127.0.0.1:1/0.yaml";
	w.files[1].manifest = "http://127.0.0.1:1/1.yaml";
	strs_add(&inv.plugin.images, "example.org/node:1");
	assert_int_equal(kit_add(kit, KIT_ADDON, w.files[0].manifest, paths[0] + strlen("/tmp/"), NULL, &w.err), 0);
	assert_int_equal(addons_list_needs(&r, "v1.34.0", &needs, &w.err), -1);
	assert_non_null(strstr(w.err.msg, w.files[1].manifest));
	err_clear(&w.err);
	assert_int_equal(kit_add(kit, KIT_ADDON, w.files[1].manifest, paths[1] + strlen("/tmp/"), NULL, &w.err), 0);
	assert_int_equal(addons_list_needs(&r, "v1.34.0", &needs, &w.err), -1);
	assert_non_null(strstr(w.err.msg, "example.org/node:1"));
	err_clear(&w.err);
	assert_int_equal(kit_add(kit, KIT_IMAGE, "example.org/node:1", paths[2] + strlen("/tmp/"), NULL, &w.err), 0);
	assert_int_equal(addons_list_needs(&r, "v1.34.0", &needs, &w.err), 0);
	assert_int_equal(needs.places.n, 2);
	assert_true(strs_has(&needs.images, "example.org/node:1"));
	strs_release(&inv.plugin.images);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(files_are_applied_in_order_and_once, begin, end),
		cmocka_unit_test_setup_teardown(a_resource_before_its_operator_fails_at_once, begin, end),
		cmocka_unit_test_setup_teardown(an_addon_starts_the_plugin_before_the_nodes_are_ready, begin, end),
		cmocka_unit_test_setup_teardown(a_download_has_each_file_and_the_operators_images, begin, end),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}

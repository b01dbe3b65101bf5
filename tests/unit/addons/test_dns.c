/* failover.localDNS in apply, upgrade, restore, diff and status. */
#include "../steps/heard.h"

#include "../snapshot/stream.h"
#include "../steps/apply.h"
#include "addons/dns.h"
#include "settings/settings.h"
#include "status/look.h"
#include "upgrade/upgrade.h"
#include "apply/apply.h"

#define POD(node, ready) "{'spec':{'nodeName':'" node "'},'status':{'conditions':[{'type':'Ready','status':'" ready "'}]}}"

#define OFF "failover: {localDNS: false}\n"

static struct sim s;
static struct told told;
static run_recipe *recipe;
static struct api {
	json_t *set;
	bool prefers, lacks_service, is_scaled_down, lacks_proxy;
	const char *version, *image, *affinity, *pods, *cilium;
	int overwritten;
} api;

static bool asks(const char *request, const char *method, const char *path)
{
	return !strncmp(request, method, strlen(method)) && memmem(request, strcspn(request, "\r"), path, strlen(path));
}

static void write_objects(const char *request)
{
	if (asks(request, "PATCH", "/daemonsets/hactl-coredns?")) {
		json_decref(api.set);
		api.set = json_loads(strstr(request, "\r\n\r\n"), 0, NULL);
		json_object_set_new(api.set, "status", json_pack("{s:i}", "numberReady", 3));
	} else if (asks(request, "DELETE", "/daemonsets/hactl-coredns ")) {
		json_decref(TAKE(api.set));
	} else if (asks(request, "PATCH", "/services/kube-dns ") && api.set) { /* never without the record */
		api.prefers = strstr(request, "\"trafficDistribution\":\"PreferSameNode\"");
	}
}

static bool answer(struct sim *sim, const char *request, struct buf *body)
{
	auto_free char *text = NULL;

	if (sim->nodes[0].upgraded && sim->nodes[1].upgraded && sim->nodes[2].upgraded && !api.overwritten++) {
		api.prefers = false;
		api.image = "coredns:2";
	}
	write_objects(request);
	if (asks(request, "GET", "/daemonsets/hactl-coredns ") && api.set)
		text = json_dumps(api.set, 0);
	else if (asks(request, "GET", "/daemonsets/kube-proxy ") && !api.lacks_proxy)
		text = strs_copy("{'spec':{}}");
	else if (asks(request, "GET", "/cilium-config ") && api.cilium)
		text = buf_text("{'data':{'enable-service-topology':'%s'}}", api.cilium);
	else if (asks(request, "GET", "/services/kube-dns ") && !api.lacks_service)
		text = buf_text("{'spec':{%s}}", api.prefers ? "'trafficDistribution':'PreferSameNode'" : "");
	else if (asks(request, "GET", " /version "))
		text = buf_text("{'gitVersion':'%s'}", api.version ?: SIM_PREVIOUS);
	else if (asks(request, "GET", "/pods?labelSelector=k8s-app%3Dkube-dns"))
		text = buf_text("{'items':[%s]}", api.pods ?: POD("m1", "True") "," POD("m2", "True") "," POD("m3", "True"));
	else if (asks(request, "GET", "/deployments/coredns "))
		text = buf_text("{'status':{'readyReplicas':%d},'spec':{'template':{'metadata':{'labels':{'k8s-app':'kube-dns'}},'spec':{"
				"'affinity':{'podAntiAffinity':{'%sDuringSchedulingIgnoredDuringExecution':[]}},'nodeSelector':{'a':'b'},"
				"'containers':[{'image':'%s'}]}}}}", api.is_scaled_down ? 0 : 2, api.affinity ?: "preferred", api.image ?: "coredns:1");
	return text && put_json(body, text);
}

static int with_wish(struct run *r, struct err *err)
{
	r->opt.upgrade.version = recipe == upgrade_cluster ? SIM_RELEASE : NULL;
	if (recipe != apply_cluster && recipe != upgrade_cluster && cluster_open(r, err) < 0)
		return -1;
	buf_clear(&heard);
	return heard_end(r, recipe(r, err));
}

/* Returns whether it has written to the API. */
static bool run(run_recipe *what, enum inv_switch value)
{
	auto_err struct err why = ERR_INIT;
	size_t before = s.writes;

	recipe = what;
	s.fields = value == INV_KEEP ? NULL : value == INV_ON ? "failover: {localDNS: true}\n" : OFF;
	if (run_recipe_on(&s, with_wish, &told, &why) < 0)
		fail_msg("%s", why.msg);
	return s.writes != before;
}

static int judge(struct run *r, struct err *err)
{
	auto_status struct status st = { 0 };

	(void)err;
	status_init(&st, r);
	status_ask_dns(&st, r->now->api);
	status_judge_dns(&st);
	return 0;
}

static void assert_on(const char *image)
{
	assert_true(api.prefers);
	assert_string_equal(json_find_text(json_array_get(json_find(api.set, "spec.template.spec.containers"), 0), "image"), image);
}

static void apply_follows_the_field(void **state)
{
	(void)state;
	assert_false(run(addons_apply_dns, INV_KEEP));
	s.dry_run = true;
	run(addons_apply_dns, INV_ON);
	assert_true(told.would_change);
	s.dry_run = false;
	run(apply_cluster, INV_ON);
	assert_on("coredns:1");
	assert_string_equal(json_find_text(api.set, "spec.template.metadata.labels.k8s-app"), "kube-dns");
	assert_null(json_find(api.set, "spec.selector.matchLabels.k8s-app"));
	assert_null(json_find(api.set, "spec.template.spec.nodeSelector.a"));
	assert_null(json_find(api.set, "spec.template.spec.affinity"));
	assert_false(run(addons_apply_dns, INV_ON));
	assert_string_equal(told.warned, "");

	api.image = "coredns:3";
	run(addons_apply_dns, INV_KEEP);
	assert_on("coredns:3");
	run(addons_apply_dns, INV_OFF);
	assert_false(api.set || api.prefers);
	api.prefers = true; /* the user's own */
	assert_false(run(addons_apply_dns, INV_OFF));
}

static void the_last_dns_stays(void **state)
{
	(void)state;
	run(addons_apply_dns, INV_ON);
	api.is_scaled_down = true;
	s.fields = OFF;
	for (int dry = 1; dry >= 0; dry--) {
		auto_err struct err why = ERR_INIT;

		s.dry_run = dry;
		assert_int_equal(run_recipe_on(&s, with_wish, &told, &why), -1);
		assert_non_null(strstr(why.msg, "no other pod of CoreDNS"));
	}
	assert_on("coredns:1");
}

static void obstacles_are_named(void **state)
{
	const struct {
		struct api api;
		bool installs;
		const char *warning;
	} cases[] = {
		{ { .version = "v1.33.4" }, false, "before Kubernetes 1.34" },
		{ { .lacks_service = true }, false, "Service kube-dns" },
		{ { .affinity = "required" }, false, "anti-affinity" },
		{ { .lacks_proxy = true }, true, "without kube-proxy" },
		{ { .cilium = "false" }, true, "serviceTopology" },
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		api = cases[i].api;
		assert_int_equal(run(addons_apply_dns, INV_ON), cases[i].installs);
		assert_non_null(strstr(told.warned, cases[i].warning));
		json_decref(TAKE(api.set));
	}
}

static void an_earlier_snapshot_gets_it(void **state)
{
	(void)state;
	assert_false(run(addons_restore_dns, INV_KEEP));
	run(addons_restore_dns, INV_ON);
	assert_on("coredns:1");
}

static void a_restore_does_not_undo_an_off(void **state)
{
	(void)state;
	run(apply_cluster, INV_OFF);
	run(addons_apply_dns, INV_ON); /* as the snapshot has it */
	run(addons_restore_dns, INV_KEEP);
	assert_false(api.set || api.prefers);
}

static void status_names_the_risks(void **state)
{
	(void)state;
	run(judge, INV_KEEP);
	assert_int_equal(heard.len, 0);
	run(addons_apply_dns, INV_ON);
	api.pods = POD("m2", "True") "," POD("m2", "True") "," POD("m3", "False");
	run(judge, INV_KEEP);
	assert_heard("dns-on-one-node: DNS: CoreDNS is ready only on m2,");
	assert_heard("local-dns-not-ready: failover.localDNS: CoreDNS is not ready on m1, m3;");
	api.prefers = false;
	run(judge, INV_KEEP);
	assert_heard("local-dns-differs: failover.localDNS: the Service kube-dns");
}

static int diff(struct run *r, struct err *err)
{
	auto_settings_report struct settings_report report = { .n = 0 };
	int rc = settings_compare(r, &report, err);

	run_flush(r);
	for (size_t i = 0; i < report.n; i++)
		if (!strcmp(report.v[i].path, "failover.localDNS"))
			buf_printf(&heard, "%s, not %s", report.v[i].has, report.v[i].wants);
	return rc;
}

static void diff_lists_it(void **state)
{
	(void)state;
	s.installed = SIM_PREVIOUS;
	run(diff, INV_ON);
	assert_heard("false, not true");
	run(addons_apply_dns, INV_ON);
	run(diff, INV_KEEP);
	assert_int_equal(heard.len, 0);
	run(diff, INV_OFF);
	assert_heard("true, not false");
}

static void an_upgrade_keeps_it(void **state)
{
	auto_buf struct buf snapshot = BUF_INIT;

	(void)state;
	run(addons_apply_dns, INV_ON);
	snapshot_stream(&snapshot);
	s.snapshot = &snapshot;
	s.installed = SIM_RELEASE;
	run(upgrade_cluster, INV_KEEP);
	assert_on("coredns:2");
	api.prefers = false; /* as if hactl had been killed after kubeadm */
	run(upgrade_cluster, INV_KEEP);
	assert_on("coredns:2");
	s.snapshot = NULL;
}

static int apply_dns_as_creator(struct run *r, struct err *err)
{
	r->now->seed->is_new = true;
	if (addons_apply_dns(r, err) < 0)
		return -1;
	buf_puts(&heard, told.warned);
	return apply_finish(r, err);
}

static void a_new_cluster_waits_for_its_pods_at_the_end(void **state)
{
	(void)state;
	api.pods = POD("m1", "True") "," POD("m2", "True") "," POD("m3", "False");
	run(apply_dns_as_creator, INV_ON);
	assert_int_equal(heard.len, 0);
	assert_non_null(strstr(told.warned, "CoreDNS is not ready on m3"));
	json_decref(TAKE(api.set));
	run(addons_apply_dns, INV_ON);
	assert_non_null(strstr(told.warned, "CoreDNS is not ready on m3"));
}

static int forget(void **state)
{
	(void)state;
	json_decref(api.set);
	api = (struct api){ 0 };
	for (int i = 0; i < SIM_NODES; i++)
		sim_file(s.nodes + i, PLANE_CHOICES_FILE, "", 0600);
	return 0;
}

static int begin(void **state)
{
	if (setup(state) < 0)
		return -1;
	sim_start_with(&s, SIM_PREVIOUS);
	s.asked = answer;
	s.fields = OFF;
	assert_applies(&s, true);
	return forget(state);
}

static int end(void **state)
{
	sim_stop(&s);
	buf_release(&heard);
	return cleanup(state);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(apply_follows_the_field, forget),
		cmocka_unit_test_teardown(a_new_cluster_waits_for_its_pods_at_the_end, forget),
		cmocka_unit_test_teardown(the_last_dns_stays, forget),
		cmocka_unit_test_teardown(a_restore_does_not_undo_an_off, forget),
		cmocka_unit_test_teardown(obstacles_are_named, forget),
		cmocka_unit_test_teardown(an_earlier_snapshot_gets_it, forget),
		cmocka_unit_test_teardown(status_names_the_risks, forget),
		cmocka_unit_test_teardown(diff_lists_it, forget),
		cmocka_unit_test_teardown(an_upgrade_keeps_it, forget),
	};

	return cmocka_run_group_tests(tests, begin, end);
}

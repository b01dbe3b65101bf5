#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "../slow.h"
#include "../fake.h"
#include "../kube/server.h"
#include "cluster/cluster.h"
#include "drill/app.h"
#include "drill/effect.h"
#include "drill/report.h"
#include "drill/state.h"

#define BREAK 100000

/* Every second lookup fails for 70 s, a watch is dead for 40 s, and the node is NotReady after 65 s. */
static struct probe_log power_cut(void)
{
	struct probe_log log = { 0 };

	for (int s = -10; s < 130; s++) {
		int64_t ms = BREAK + s * 1000;

		probe_log_add(&log, (struct probe_sample){ ms, 5, DRILL_ROW_DNS, (s >= 0 && s <= 70 && s % 2 == 0) || s == 99 });
		probe_log_add(&log, (struct probe_sample){ ms, 5, DRILL_ROW_API, s == -9 || s == 125 });
		probe_log_add(&log, (struct probe_sample){ ms, 0, DRILL_ROW_NOT_READY, s >= 65 });
	}
	probe_log_add(&log, (struct probe_sample){ BREAK - 5000, 45000, DRILL_ROW_WATCH, PROBE_LOST });
	probe_log_add(&log, (struct probe_sample){ BREAK + 90000, 1000, DRILL_ROW_WATCH, PROBE_LOST });
	probe_log_sort(&log);
	return log;
}

static void assert_effect(enum drill_row row, int hold_ms, int ms, bool open)
{
	auto_probe_log struct probe_log log = power_cut();
	struct drill_effect e = drill_effect(&log, row, BREAK, BREAK + hold_ms);

	assert_int_equal(e.ms, ms);
	assert_int_equal(e.open, open);
}

static void only_the_time_of_the_fault_counts(void **state)
{
	(void)state;
	assert_effect(DRILL_ROW_DNS, 120000, 70300, false);
	assert_effect(DRILL_ROW_API, 120000, 0, false);
	assert_effect(DRILL_ROW_WATCH, 120000, 40000, false);
	assert_effect(DRILL_ROW_NOT_READY, 120000, 65000, false);
}

static void a_short_fault_gives_lower_bounds(void **state)
{
	(void)state;
	assert_effect(DRILL_ROW_DNS, 20000, 18300, true);
	assert_effect(DRILL_ROW_WATCH, 20000, 20000, true);
	assert_effect(DRILL_ROW_NOT_READY, 20000, 20000, true);
	assert_true(drill_effect(&(struct probe_log){ 0 }, DRILL_ROW_WATCH, 0, 20000).open);
}

static void reports_have_each_row_with_its_setting(void **state)
{
	struct node m1 = { .name = "m1" }, w2 = { .name = "w2" };
	struct drill drill = { .nodes = { &m1, &w2 }, .n = 1 };
	struct drill_result one = { .kind = DRILL_POWER, .node = 1, .break_ms = BREAK, .restore_ms = BREAK + 120000,
				    .seen_from = "w1", .samples = power_cut() };
	const struct drill_report report = { .inv = &(struct inventory){ 0 }, .drill = &drill, .v = &one, .n = 1 };
	auto_free char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	(void)state;
	drill_report_text(&report, out);
	drill_report_medians(&report, out);
	drill_report_json(&report, &one, out);
	assert_int_equal(fclose(out), 0);
	assert_non_null(strstr(text, "power on w2, seen from a pod on w1:"));
	assert_non_null(strstr(text, "70.3 s    36 of 71  failover.localDNS\n"));
	assert_non_null(strstr(text, "replaced after  not in 120 s"));
	assert_non_null(strstr(text, "40.0 s           -  failover.localAPI\n"));
	assert_non_null(strstr(text, "NotReady after       65.0 s       65.0 s\n"));
	assert_non_null(strstr(text, "2 more requests failed at other times"));
	assert_non_null(strstr(text, "use a longer --hold"));
	assert_non_null(strstr(text, "\"dns\":{\"atMs\":0,\"ms\":70300,\"open\":false,\"shortenedBy\":\"failover.localDNS\""));
	assert_non_null(strstr(text, "\"withinBudget\":true"));
	drill_result_release(&one);
}

/* Requests fail in the 6th second, and the machine has booted after 12. */
static void a_quick_reboot_is_measured_beyond_the_boot(void **state)
{
	struct node m1 = { .name = "m1" }, w2 = { .name = "w2" };
	struct drill drill = { .nodes = { &m1, &w2 }, .n = 1 };
	struct drill_result one = { .kind = DRILL_REBOOT, .node = 1, .break_ms = BREAK, .restore_ms = BREAK + 12000,
				    .end_ms = BREAK + 50000, .seen_from = "m1" };
	const struct drill_report report = { .inv = &(struct inventory){ 0 }, .drill = &drill, .v = &one, .n = 1 };
	auto_free char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	(void)state;
	for (int s = 0; s < 50; s++)
		probe_log_add(&one.samples, (struct probe_sample){ BREAK + s * 1000, 5, DRILL_ROW_SERVICE, s == 5 || s == 6 });
	drill_report_text(&report, out);
	drill_report_json(&report, &one, out);
	assert_int_equal(fclose(out), 0);
	assert_non_null(strstr(text, "\"service\":{\"atMs\":5000,\"ms\":1300,\"open\":false"));
	assert_null(strstr(text, "--hold")); /* although no pod was replaced */
	drill_result_release(&one);
}

/* ---- the application, in an API that keeps objects by their paths ---- */

static json_t *stored;
static int posts_left;

static json_t *store(const char *collection, const char *body)
{
	json_t *o = json_loads(body, 0, NULL);
	auto_free char *path = buf_text("%s/%s", collection, json_find_text(o, "metadata.name"));

	json_object_set_new(json_object_get(o, "metadata"), "uid", json_string(path));
	json_object_set_new(o, "status", json_pack("{s:s, s:[{s:{s:{}}}]}", "podIP", "192.0.2.1", "containerStatuses", "state", "running"));
	json_object_set(stored, path, o);
	return o;
}

static json_t *list(const char *prefix)
{
	json_t *items = json_array(), *o;
	const char *path;

	json_object_foreach(stored, path, o)
		if (!strncmp(path, prefix, strlen(prefix)) && json_find(o, "metadata.labels.hactl-drill"))
			json_array_append(items, o);
	return json_pack("{s:o}", "items", items);
}

static void respond(void *ctx, const char *request, struct buf *answer)
{
	const char *url = strchr(request, '/');
	auto_free char *path = strndup(url, strcspn(url, "? ")), *text = NULL;
	auto_json json_t *o = json_incref(json_object_get(stored, path));

	(void)ctx;
	if (!strncmp(request, "POST", 4))
		o = posts_left-- ? store(path, strstr(request, "\r\n\r\n")) : NULL;
	else if (!strncmp(request, "DELETE", 6))
		json_object_del(stored, path);
	else if (!o)
		o = list(path);
	text = json_dumps(o, 0);
	buf_puts(answer, o ? server_json("200 OK", text) : server_json("400 Bad Request", "{}"));
}

static void assert_ends_by_itself(const struct drill_app *app)
{
	auto_free char *lost = buf_text(VERIFY_PODS "/%s", app->pods[DRILL_POD_LOST].name);
	const char *job = json_find_text(app->job, "metadata.uid"), *path;
	json_t *o;

	json_object_foreach(stored, path, o)
		if (!strcmp(path, job))
			assert_true(json_find(o, "spec.activeDeadlineSeconds") && json_find(o, "spec.ttlSecondsAfterFinished"));
		else
			assert_string_equal(kube_text(json_array_get(json_find(o, "metadata.ownerReferences"), 0), "uid"), job);
	/* or it would never be replaced */
	assert_int_equal(json_array_size(json_find(json_object_get(stored, lost), "spec.tolerations")), 0);
}

static void the_application_leaves_nothing_wherever_it_stops(void **state)
{
	static struct server server;
	struct cluster now = { 0 };
	struct run run = { .now = &now };
	struct node node = { .name = "w1", .run = &run, .remote = remote_fake() };

	(void)state;
	stored = json_object();
	server_start(&server);
	server.respond = respond;
	now.api = open_at("127.0.0.1", server.port, &test_ca, NULL, "");
	remote_fake_answer(node.remote, "pause", 0, "registry.test/pause:3\n", NULL);
	for (int posts = 9; posts >= 0; posts -= sample(3, 1)) {
		auto_err struct err err = ERR_INIT;
		struct drill_app app;

		posts_left = posts;
		assert_int_equal(drill_app_create(&app, &node, &node, &err), posts == 9 ? 0 : -1);
		assert_int_equal(json_object_size(stored), posts);
		assert_ends_by_itself(&app);
		drill_app_delete(&app);
		assert_int_equal(json_object_size(stored), 0);
	}
	kube_close(now.api);
	remote_close(node.remote);
	server_stop(&server);
	json_decref(stored);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_time_of_the_fault_counts),
		cmocka_unit_test(a_short_fault_gives_lower_bounds),
		cmocka_unit_test(reports_have_each_row_with_its_setting),
		cmocka_unit_test(a_quick_reboot_is_measured_beyond_the_boot),
		cmocka_unit_test(the_application_leaves_nothing_wherever_it_stops),
	};

	slow_on_pause = slow_pass;
	return cmocka_run_group_tests(tests, make_test_certs, release_test_certs);
}

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../slow.h"
#include "../../../pkg/operations/drill/scenario.c" // NOLINT(bugprone-suspicious-include): tests its static functions
#include "../kube/server.h"
#include "base/file.h"
#include "drill/report.h"

static struct server endpoint, servers[2];
static _Atomic int leader, writes[2];
static struct inventory inv;
static struct inv_node member = { .control_plane = true };
static struct node nodes[2];
static struct cluster now;
static struct run run = { .inv = &inv, .now = &now, .nodes = nodes, .n = 2 };

static void respond(void *ctx, const char *request, struct buf *answer)
{
	auto_free char *body = buf_text("{\"spec\":{\"holderIdentity\":\"%s_5e1f\"}}", nodes[leader].name);
	bool is_watch = strstr(request, "watch=");

	if (ctx && !strncmp(request, "PATCH", 5))
		++*(_Atomic int *)ctx;
	buf_printf(answer, "HTTP/1.1 %d X\r\nContent-Length: %zu\r\n\r\n%s", is_watch ? 500 : 200, strlen(body), body);
}

static struct drill *open_drill(enum inv_load_balancer kind)
{
	auto_err struct err err = ERR_INIT;

	server_start(&endpoint);
	endpoint.respond = respond;
	inv = (struct inventory){ .name = "test", .path = (char *)"hactl.yaml", .load_balancer = kind, .vip.provider = INV_VIP_NONE,
				  .endpoint = "the-address", .local.text = "the-address",
				  .endpoint_host = "127.0.0.1", .endpoint_port = endpoint.port };
	for (int i = 0; i < 2; i++) {
		server_start(&servers[i]);
		servers[i].respond = respond;
		servers[i].ctx = &writes[i];
		nodes[i] = (struct node){ .name = i ? "m10" : "m1", .facts.hostname = (char *)(i ? "m10" : "m1"), .inv = &member, .run = &run,
					  .address = (char *)"127.0.0.1", .plane.api_port = servers[i].port, .plane.runs = true };
	}
	run.want.api_port = servers[0].port;
	now.api = open_at("127.0.0.1", servers[0].port, &test_ca, NULL, "");
	assert_int_equal(drill_find_vip(&run, true, &err), 0);
	assert_int_equal(drill_find_vip(&run, false, &err), -1);
	assert_int_equal(err.kind, ERR_CONFIG);
	assert_non_null(strstr(err.msg, "--workloads"));
	return drill_open(&run, &(struct drill_options){ .every_ms = 100, .workloads = true }, &err);
}

static bool has_answered(struct drill *d, unsigned target)
{
	auto_probe_log struct probe_log log = { 0 };

	drill_read(d, 0, &log);
	struct probe_counts c = probe_count(&log, target, 0, INT64_MAX);

	return c.requests > c.failed;
}

/* Closes the drill. Returns its text, JSON and HTML. */
static char *finish(struct drill *d)
{
	struct drill_result one = { .kind = DRILL_POWER, .break_ms = d->open_ms, .restore_ms = clock_ms() };
	const struct drill_report report = { .drill = d, .inv = &inv, .budget_ms = 60000, .v = &one, .n = 1 };
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf page = BUF_INIT;
	char *text, path[] = "/tmp/hactl-drill-XXXXXX";
	size_t size;
	FILE *out = open_memstream(&text, &size);

	evaluate(d, &one);
	assert_null(drill_holder_problem(&one));
	drill_report_text(&report, out);
	drill_report_medians(&report, out);
	drill_report_passed(&report, out);
	drill_report_json(&report, &one, out);
	close(mkstemp(path));
	assert_int_equal(drill_report_html(&report, path, &err), 0);
	assert_int_equal(file_read(path, 1 << 20, &page, &err), 0);
	unlink(path);
	fputs(buf_str(&page), out);
	assert_int_equal(fclose(out), 0);
	drill_result_release(&one);
	drill_close(d);
	kube_close(now.api);
	server_stop(&endpoint);
	for (int i = 0; i < 2; i++)
		server_stop(&servers[i]);
	assert_null(strstr(text, "VIP"));
	assert_non_null(strstr(text, "\"holder\":null"));
	return text;
}

static void clients_avoid_the_leader_and_the_proxies_address(void **state)
{
	struct drill *d = open_drill(INV_LB_LOCAL);
	auto_err struct err err = ERR_INIT;

	(void)state;
	for (int i = 0; i < 2; i++) {
		leader = i;
		assert_int_equal(has_moved(d), i);
		assert_int_equal(d->victim = drill_find_leader(d, &err), i);
		assert_int_equal(writes[!i], 0);
		assert_int_equal(move_client(d, &err), 0);
		AWAIT(writes[!i]);
	}
	slow_pass(1000); /* the targets begin one after the other */
	AWAIT(has_answered(d, 2));
	assert_true(is_steady(d, 0, 0));
	assert_int_equal(endpoint.connections, 0);
	auto_free char *text = finish(d);

	assert_non_null(strstr(text, "\"withinBudget\":null,\"broken\":null,\"restored\":null"));
	assert_null(strstr(text, "unreachable"));
	assert_null(strstr(text, "median"));
	assert_null(strstr(text, "the-address"));
}

static void an_external_load_balancer_is_measured(void **state)
{
	struct drill *d = open_drill(INV_LB_NONE);

	(void)state;
	AWAIT(has_answered(d, 0));
	auto_free char *text = finish(d);

	assert_non_null(strstr(text, "\"withinBudget\":true"));
	assert_non_null(strstr(text, ">endpoint</text>"));
	assert_non_null(strstr(text, "within the budget of 60000 ms"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(clients_avoid_the_leader_and_the_proxies_address),
		cmocka_unit_test(an_external_load_balancer_is_measured),
	};

	return cmocka_run_group_tests(tests, make_test_certs, release_test_certs);
}

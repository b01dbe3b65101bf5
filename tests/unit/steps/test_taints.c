/* The names of the control-plane taint that a node gets and loses. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../slow.h"
#include "../kube/server.h"
#include "steps/steps.h"

#define MASTER "{\"key\":\"node-role.kubernetes.io/master\",\"effect\":\"NoSchedule\"}"
#define CONTROL_PLANE "{\"key\":\"node-role.kubernetes.io/control-plane\",\"effect\":\"NoSchedule\"}"

static struct server server;
static char taints[256]; /* of the only node, in JSON */

/* As the API: a PATCH replaces the list. */
static void respond(void *ctx, const char *request, struct buf *answer)
{
	const char *list = strstr(request, "\"taints\":[");
	auto_buf struct buf body = BUF_INIT;

	(void)ctx;
	if (!strncmp(request, "PATCH", 5) && list)
		snprintf(taints, sizeof(taints), "%.*s", (int)strcspn(list + 10, "]"), list + 10);
	buf_printf(&body, "{\"metadata\":{\"resourceVersion\":\"1\"},\"spec\":{\"taints\":[%s]}}", taints);
	buf_printf(answer, "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s", body.len, buf_str(&body));
}

static struct kube *open_api(void)
{
	auto_wipe struct buf config = BUF_INIT;
	auto_err struct err err = ERR_INIT;
	char url[64];

	snprintf(url, sizeof(url), "https://127.0.0.1:%d", server.port);
	kubeconfig_for(&config, url, &test_ca, &test_client, "");
	return kube_open("admin.conf", buf_str(&config), config.len, NULL, &err);
}

static void assert_taints(const char *release, bool present, const char *before, const char *after)
{
	struct kube_node node = { .name = (char *)"m1", .version = (char *)release };
	struct cluster now = { .api = open_api(), .members = { &node, 1 } };
	struct run run = { .now = &now };
	auto_err struct err err = ERR_INIT;
	bool changed;

	assert_non_null(now.api);
	snprintf(taints, sizeof(taints), "%s", before);
	assert_int_equal(steps_set_taints(&run, "m1", present, &changed, &err), 0);
	assert_string_equal(taints, after);
	assert_int_equal(changed, strcmp(before, after) != 0);
	kube_close(now.api);
}

static void a_node_gets_the_names_of_its_release(void **state)
{
	(void)state;
	assert_taints("v1.23.4", true, "", MASTER);
	assert_taints("v1.24.0", true, "", CONTROL_PLANE "," MASTER);
	assert_taints("v1.36.2", true, "", CONTROL_PLANE);
	assert_taints("v1.36.2", true, MASTER "," CONTROL_PLANE, CONTROL_PLANE);
	assert_taints("v1.36.2", true, CONTROL_PLANE, CONTROL_PLANE);
}

static void a_node_loses_every_name(void **state)
{
	(void)state;
	assert_taints("v1.20.2", false, MASTER "," CONTROL_PLANE, "");
	assert_taints("v1.36.2", false, MASTER "," CONTROL_PLANE, "");
}

static int start(void **state)
{
	(void)state;
	server_start(&server);
	server.respond = respond;
	return 0;
}

static int stop(void **state)
{
	(void)state;
	server_stop(&server);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_node_gets_the_names_of_its_release, start, stop),
		cmocka_unit_test_setup_teardown(a_node_loses_every_name, start, stop),
	};

	slow_on_pause = slow_pass;
	return cmocka_run_group_tests(tests, make_test_certs, release_test_certs);
}

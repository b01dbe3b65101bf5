/* The files that keepalived and HAProxy get, from hactl.yaml and what the nodes report. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "../slow.h"
#include "../fake.h"
#include "vip/vip.h"
#include "kinds/kinds.h"
#include "run/connect.h"
#include "run/node.h"
#include "run/start.h"

#define YAML(vip) \
	"apiVersion: hactl/v1\nkind: Cluster\nendpoint: 10.0.0.9:8443\nloadBalancer: haproxy\ncontrolPlane:\n" \
	"  - {name: m1, address: 10.0.0.11}\n  - {name: m2, address: 10.0.0.12}\n" \
	"  - {name: m3, address: 10.0.0.13}\n" vip

/* m3 cannot be reached. */
static struct remote *connect_fake(void *ctx, const struct inv_node *n, const char *address, _Atomic enum remote_contact *contact,
				   struct err *err)
{
	auto_buf struct buf facts = BUF_INIT;
	struct remote *r;

	(void)ctx;
	*contact = REMOTE_ANSWERS;
	if (!strcmp(n->name, "m3")) {
		err_set(err, ERR_CONNECT, "no route");
		return NULL;
	}
	buf_puts(&facts, !strcmp(n->name, "m1") ? "haproxy=2.10.1\n" : "haproxy=2.0.33\n");
	buf_printf(&facts, "addr=ens%c %s/22\naddr=ens%c fd00::1%c/80\nclock_begin=1.0\nclock=1.0\nend=1\n", n->name[1],
		   address, n->name[1], n->name[1]);
	r = remote_fake();
	remote_fake_answer(r, "put end 1", 0, buf_str(&facts), NULL);
	return r;
}

static enum run_part helper(const void *ctx, const struct inv_node *n)
{
	(void)ctx, (void)n;
	return RUN_HELPER;
}

static int look(struct run *r, struct err *err)
{
	return node_connect_all(r, err) < 0 ? -1 : node_facts_all(r, err);
}

/* Renders a node's keepalived.conf and haproxy.cfg. */
static void render(const char *yaml, size_t node, struct buf *conf, struct buf *cfg)
{
	const struct run_options opt = { .connect = connect_fake, .log_dir = "/nonexistent" };
	auto_inventory struct inventory inv = { 0 };
	auto_buf struct buf check = BUF_INIT;
	auto_err struct err err = ERR_INIT;
	struct run run;

	assert_int_equal(inventory_parse("f", yaml, strlen(yaml), &inv, &err), 0);
	assert_int_equal(run_init(&run, &inv, &opt, helper, NULL, &err), 0);
	cluster_new(&run);
	run.now->ops = &kinds_machines;
	run.parallel = 1;
	assert_int_equal(run_start(&run, look, &err), 0);
	assert_int_equal(vip_render_keepalived(&run, &run.nodes[node], conf, &check, &err), 0);
	assert_int_equal(vip_render_haproxy(&run.nodes[node], cfg, &err), 0);
	cluster_free(&run);
	run_release(&run);
}

static void assert_has(const struct buf *text, const char *part)
{
	if (!strstr(buf_str(text), part))
		fail_msg("'%s' is not in\n%s", part, buf_str(text));
}

static void a_node_gets_its_own_interface_and_all_nodes_as_peers(void **state)
{
	auto_buf struct buf conf = BUF_INIT, cfg = BUF_INIT;

	(void)state;
	render(YAML("vip: {address: [10.0.0.9, 'fd00::9'], advertInterval: 500ms}\n"), 1, &conf, &cfg);
	assert_has(&conf, "\tversion 3\n\tinterface ens2\n");
	assert_has(&conf, "\tadvert_int 0.5\n");
	assert_has(&conf, "\tunicast_src_ip 10.0.0.12\n\tunicast_peer {\n\t\t10.0.0.11\n\t\t10.0.0.13\n\t}\n");
	assert_has(&conf, "\t\t10.0.0.9/22 dev ens2\n");
	assert_has(&conf, "\t\tfd00::9/80 dev ens2 preferred_lft 0\n");
	assert_has(&cfg, "\tserver m1 10.0.0.11:6443\n\tserver m2 10.0.0.12:6443\n\tserver m3 10.0.0.13:6443\n");
}

static void what_hactl_yaml_sets_wins_over_what_a_node_has(void **state)
{
	auto_buf struct buf conf = BUF_INIT, cfg = BUF_INIT;

	(void)state;
	render(YAML("vip: {address: 10.0.0.9/28, interface: bond0}\n"), 0, &conf, &cfg);
	assert_has(&conf, "\t\t10.0.0.9/28 dev bond0\n");
}

static void a_node_that_is_not_known_gets_a_placeholder(void **state)
{
	auto_buf struct buf conf = BUF_INIT, cfg = BUF_INIT;

	(void)state;
	render(YAML(""), 2, &conf, &cfg);
	assert_has(&conf, "\t\t10.0.0.9/24 dev " VIP_NO_INTERFACE "\n");
}

static void an_old_haproxy_gets_no_rule_that_it_rejects(void **state)
{
	auto_buf struct buf conf = BUF_INIT, current = BUF_INIT, old = BUF_INIT, unknown = BUF_INIT;

	(void)state;
	render(YAML(""), 0, &conf, &current);
	render(YAML(""), 1, &conf, &old);
	render(YAML(""), 2, &conf, &unknown);
	assert_has(&current, "error-status L7OKC");
	assert_has(&unknown, "error-status L7OKC");
	assert_null(strstr(buf_str(&old), "error-status"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_node_gets_its_own_interface_and_all_nodes_as_peers),
		cmocka_unit_test(what_hactl_yaml_sets_wins_over_what_a_node_has),
		cmocka_unit_test(a_node_that_is_not_known_gets_a_placeholder),
		cmocka_unit_test(an_old_haproxy_gets_no_rule_that_it_rejects),
	};

	slow_on_pause = slow_pass;
	return cmocka_run_group_tests(tests, NULL, NULL);
}

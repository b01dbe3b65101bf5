/* What is checked before a node gets a proxy, while it has one, and before a server leaves. */
#include "../slow.h"
#include "proxied.h"

#include "preflight/newcomer.h"
#include "preflight/preflight.h"

static int check(struct run *r, struct err *err)
{
	(void)err;
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		proxy_check_node(n);
		preflight_check_confinement(n);
	}
	return 0;
}

static bool is_active = true;

static int judge(struct run *r, struct err *err)
{
	(void)err;
	proxy_judge(run_node(r, "w1"), is_active);
	return 0;
}

static void collisions_are_refused(void **state)
{
	(void)state;
	assert_quiet(check);
	set(&w1->facts.proxy.route, "198.18.0.0/15 dev tun0 proto static ");
	assert_says(check, "proxy-address-collides: w1: the proxy's address 198.18.0.1 is within the route 198.18.0.0/15 dev tun0;");
	set(&w1->facts.proxy.route, "198.18.0.0/15 dev tun1 ");
	assert_says(check, "dev tun1;");
}

static void only_the_proxy_may_have_its_port(void **state)
{
	(void)state;
	strs_add(&w1->facts.listening, "6445 haproxy");
	assert_quiet(check);
	buf_clear(&w1->facts.proxy.conf);
	assert_says(check, "proxy-port-in-use: w1");
}

static void unfit_nodes_are_refused(void **state)
{
	(void)state;
	set(&w1->facts.haproxy, "2.4.0");
	set(&w1->facts.kubeadm_text, "v1.20.2");
	assert_quiet(check);
	set(&w1->facts.haproxy, "2.2.9");
	set(&m2->address, "2001:db8::2");
	inv.failover.local_api = true;
	assert_says(check, "haproxy-old: w1");
	assert_heard("local-api-too-old: w1");
	assert_heard("proxy-family-differs: m2");
}

static void confinement_matters_on_workers_with_a_proxy(void **state)
{
	(void)state;
	set(&w1->facts.selinux_denies, "haproxy_connect_any");
	set(&w1->facts.apparmor_denies, "curl haproxy");
	inv.vip.provider = INV_VIP_KEEPALIVED;
	assert_says(check, "selinux-denies: w1");
	assert_heard("apparmor-denies: w1");
	inv.load_balancer = INV_LB_HAPROXY;
	inv.shutdown_ms = 0;
	assert_quiet(check);
}

static void a_running_node_is_judged_by_its_facts(void **state)
{
	(void)state;
	set(&member(w1)->servers, " 127.0.1.9 ");
	assert_quiet(judge);
	buf_puts(&w1->facts.proxy.conf, "# edited\n");
	assert_says(judge, "proxy-outdated: w1");
	is_active = false;
	assert_says(judge, "proxy-stopped: w1");
	is_active = true;
}

static void a_node_that_is_off_is_judged_by_its_record(void **state)
{
	(void)state;
	power_off(w1);
	assert_quiet(judge);
	set(&member(w1)->servers, " 127.0.1.1 127.0.1.2 ");
	assert_says(judge, "proxy-outdated: w1");
	assert_int_equal(problem_count(&world), 0);
	set(&member(w1)->servers, " 127.0.1.11 ");
	assert_says(judge, "proxy-without-server: w1");
	set(&member(w1)->servers, "");
	assert_quiet(judge);
}

static void the_last_known_server_leaves_only_with_consent(void **state)
{
	(void)state;
	m1->target = true;
	set(&member(w1)->servers, " 127.0.1.1 ");
	assert_quiet(proxy_check_removal);
	power_off(w1);
	assert_says(proxy_check_removal, "error: w1 cannot be reached");
	world.opt.strands = true;
	assert_says(proxy_check_removal, "warning: the proxy of w1 keeps its list");
	w1->target = true;
	assert_quiet(proxy_check_removal);
}

static void only_running_servers_count_in_a_removal(void **state)
{
	(void)state;
	m1->target = true;
	power_off(w1);
	set(&member(w1)->servers, " 127.0.1.1 127.0.1.2 ");
	assert_int_equal(run(proxy_check_removal), 0);
	power_off(m2);
	assert_says(proxy_check_removal, "error: w1 cannot be reached");
	power_off(m1);
	assert_int_equal(run(proxy_check_removal), 0);
}

static void a_node_outside_the_file_counts_in_a_removal(void **state)
{
	(void)state;
	m1->target = true;
	set(&member(w1)->name, "w9");
	assert_says(proxy_check_removal, "add the node to hactl.yaml");
	set(&member(w1)->servers, " 127.0.1.1 ");
	assert_says(proxy_check_removal, "error: w9 cannot be reached");
}

static void the_interval_doubles_with_the_cluster(void **state)
{
	static const size_t cases[][2] = { { 1, 1 }, { 25, 1 }, { 26, 2 }, { 50, 2 }, { 51, 4 }, { 200, 8 }, { 201, 16 } };

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
		assert_int_equal(proxy_interval_s(&(struct inventory){ .nnodes = cases[i][0] }), cases[i][1]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WORLD_TEST(collisions_are_refused),
		WORLD_TEST(only_the_proxy_may_have_its_port),
		WORLD_TEST(unfit_nodes_are_refused),
		WORLD_TEST(confinement_matters_on_workers_with_a_proxy),
		WORLD_TEST(a_running_node_is_judged_by_its_facts),
		WORLD_TEST(a_node_that_is_off_is_judged_by_its_record),
		WORLD_TEST(the_last_known_server_leaves_only_with_consent),
		WORLD_TEST(only_running_servers_count_in_a_removal),
		WORLD_TEST(a_node_outside_the_file_counts_in_a_removal),
		WORLD_TEST(the_interval_doubles_with_the_cluster),
	};

	slow_on_pause = slow_pass;
	return cmocka_run_group_tests(tests, make_test_certs, release_test_certs);
}

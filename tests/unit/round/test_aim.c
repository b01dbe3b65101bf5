/* Which API server a control-plane kubelet gets in a cluster with proxies. */
#include "../slow.h"
#include "../proxy/proxied.h"

#include "round/round.h"

#define PROXY "https://198.18.0.1:6445"
#define OWN "https://127.0.1.1:6443"

static int aim(struct run *r, struct err *err)
{
	return round_aim_kubelet(r->nodes, err);
}

static bool would_leave(const char *server)
{
	set(&m1->facts.kubelet_server, server);
	world.dry_run = true;
	world.would_change = false;
	assert_quiet(aim);
	return world.would_change;
}

#define assert_gets(server) assert_true(!would_leave(server) && would_leave("https://127.0.1.9:6443"))

static void the_proxy_needs_three_members(void **state)
{
	(void)state;
	assert_gets(PROXY);
	m3->facts.interrupted = FACTS_JOIN;
	assert_gets(OWN);
	power_off(m3);
	assert_gets(PROXY);
	m3->leaving = true;
	assert_gets(OWN);
	strs_add(&world.now->strangers, "127.0.1.8");
	assert_gets(PROXY);
	m2->listed = false;
	assert_gets(OWN);
}

static void no_server_may_have_an_earlier_minor_release(void **state)
{
	(void)state;
	set(&m2->facts.control_plane, "v1.35.0");
	set(&m3->facts.control_plane, "v1.34.0");
	assert_gets(PROXY);
	set(&m3->facts.control_plane, "v1.33.4");
	assert_gets(OWN);
	set(&m3->facts.control_plane, "v1.34.3 v1.33.4");
	assert_gets(OWN);
	power_off(m3);
	assert_gets(PROXY);
	set(&member(m3)->version, "v1.33.4");
	assert_gets(OWN);
}

static void it_leaves_a_proxy_that_is_about_to_go(void **state)
{
	(void)state;
	inv.load_balancer = INV_LB_NONE;
	assert_gets(OWN);
	buf_clear(&m1->facts.proxy.conf);
	assert_false(would_leave("https://127.0.1.9:6443"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WORLD_TEST(the_proxy_needs_three_members),
		WORLD_TEST(no_server_may_have_an_earlier_minor_release),
		WORLD_TEST(it_leaves_a_proxy_that_is_about_to_go),
	};

	slow_on_pause = slow_pass;
	return cmocka_run_group_tests(tests, make_test_certs, release_test_certs);
}

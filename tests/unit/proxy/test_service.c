/* The objects of failover.localAPI. */
#include "../slow.h"
#include "proxied.h"

#include "proxy/service.h"

#define SLICE "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes"
#define ENDPOINTS "/api/v1/namespaces/default/endpoints/kubernetes"
#define OWN "PATCH endpointslices/hactl-kubernetes\nPATCH services/hactl-apiservers\n"
#define ALL OWN "PATCH endpointslices/kubernetes\nPATCH endpoints/kubernetes\n"
#define REMOVAL "DELETE services/hactl-apiservers\nDELETE endpointslices/hactl-kubernetes\n"
#define assert_writes(recipe, text) (assert_quiet(recipe), assert_string_equal(buf_str(&writes), text))

/* The first count API servers leave the endpoints alone. */
static void switch_servers(int count)
{
	for (int i = 0; i < 3; i++)
		strs_printf(&world.nodes[i].plane.pods[PLANE_API].options, "endpoint-reconciler-type=%s", i < count ? "none" : "lease");
}

static void reconcile(void)
{
	store(SLICE, "{'addressType':'IPv4','endpoints':[{'addresses':['127.0.1.1']}],'ports':[{'port':6443}]}");
}

static void turn_on(void)
{
	inv.failover.local_api = true;
	switch_servers(3);
	assert_writes(proxy_apply_service, ALL);
}

static struct proxy_service compare(void)
{
	auto_err struct err err = ERR_INIT;
	struct proxy_service s;

	assert_int_equal(proxy_compare_service(&world, world.now->api, &s, &err), 0);
	return s;
}

static json_t *first(const json_t *object, const char *key)
{
	return json_array_get(json_object_get(object, key), 0);
}

static void it_leads_to_the_proxies(void **state)
{
	(void)state;
	turn_on();
	const json_t *slice = json_object_get(objects, SLICE), *subset = first(json_object_get(objects, ENDPOINTS), "subsets");

	assert_string_equal(json_string_value(first(first(slice, "endpoints"), "addresses")), "198.18.0.1");
	assert_string_equal(json_find_text(first(subset, "addresses"), "ip"), "198.18.0.1");
	assert_int_equal(json_integer_value(json_find(first(slice, "ports"), "port")), 6445);
	assert_true(json_equal(first(slice, "ports"), first(subset, "ports")));
	assert_int_equal(json_array_size(json_find(json_object_get(objects, ENDPOINTS), "subsets")), 2); /* or the port stays for good */
	assert_true(compare().is_on);
	assert_writes(proxy_apply_service, "");
}

static void a_slice_has_the_family_of_the_proxies(void **state)
{
	(void)state;
	set(&m1->facts.proxy.endpoint, "[fd00::1]:6445");
	turn_on();
	assert_string_equal(json_find_text(json_object_get(objects, SLICE), "addressType"), "IPv6");
}

static void mixed_servers_keep_their_endpoints(void **state)
{
	(void)state;
	inv.failover.local_api = true;
	reconcile();
	assert_writes(proxy_apply_service, "");
	assert_writes(proxy_begin_service, OWN);
	switch_servers(2);
	assert_writes(proxy_apply_service, "");
	power_off(m3);
	assert_writes(proxy_apply_service, ALL);
}

static void changes_are_repaired(void **state)
{
	(void)state;
	turn_on();
	json_object_del(objects, "/api/v1/namespaces/kube-system/services/hactl-apiservers");
	assert_non_null(compare().lag);
	assert_false(compare().is_harmful);
	json_array_append_new(json_object_get(json_object_get(objects, SLICE), "endpoints"), json_object());
	assert_true(compare().is_harmful);
	world.dry_run = true;
	assert_writes(proxy_apply_service, "");
	world.dry_run = false;
	assert_writes(proxy_apply_service, ALL);
	assert_null(compare().lag);
}

static void it_goes_only_after_the_servers_are_back(void **state)
{
	(void)state;
	turn_on();
	inv.failover.local_api = false;
	assert_writes(proxy_apply_service, "");
	switch_servers(0);
	assert_says(proxy_apply_service, "no API server has entered itself");
	assert_int_equal(writes.len, 0);
	reconcile();
	assert_writes(proxy_apply_service, REMOVAL);
	assert_false(compare().is_on);
}

static void a_users_own_endpoints_are_untouched(void **state)
{
	(void)state;
	switch_servers(3);
	reconcile();
	assert_writes(proxy_apply_service, "");
	assert_writes(proxy_restore_service, "");
	assert_null(compare().lag);
}

static void restored_data_follows_the_present_cluster(void **state)
{
	(void)state;
	turn_on();
	json_object_clear(objects);
	forbidden = "/endpoints/";
	assert_int_equal(run(proxy_restore_service), 0);
	assert_heard("warning: cannot set the endpoints");
	forbidden = NULL;
	assert_writes(proxy_restore_service, ALL);

	inv.load_balancer = INV_LB_NONE;
	inv.failover.local_api = false;
	for (struct node *n = m1; n <= w1; n++)
		buf_clear(&n->facts.proxy.conf);
	reconcile();
	assert_writes(proxy_restore_service, REMOVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WORLD_TEST(it_leads_to_the_proxies),
		WORLD_TEST(a_slice_has_the_family_of_the_proxies),
		WORLD_TEST(mixed_servers_keep_their_endpoints),
		WORLD_TEST(changes_are_repaired),
		WORLD_TEST(it_goes_only_after_the_servers_are_back),
		WORLD_TEST(a_users_own_endpoints_are_untouched),
		WORLD_TEST(restored_data_follows_the_present_cluster),
	};

	slow_on_pause = slow_pass;
	return cmocka_run_group_tests(tests, make_test_certs, release_test_certs);
}

/* Which network policies may break when the Service kubernetes gets other endpoints. */
#include "../slow.h"
#include "proxied.h"

#include "proxy/service.h"

#define TO(cidr) "'to':[{'ipBlock':{'cidr':'" cidr "'}}]"

static void assert_lists(bool is_back, const char *want, const char *about)
{
	auto_err struct err err = ERR_INIT;
	auto_strs struct strs found = STRS_INIT;

	assert_int_equal(proxy_list_policies(&world, is_back, &found, &err), 0);
	if (found.n != (want != NULL))
		fail_msg("found %zu on the way %s: %s", found.n, is_back ? "back" : "there", about);
	if (want)
		assert_string_equal(found.v[0], want);
}

static void rules_are_evaluated(void **state)
{
	static const struct {
		const char *egress;
		bool breaks, breaks_back;
	} cases[] = {
		{ "", false, false },
		{ "{}", false, false },
		{ "{" TO("0.0.0.0/0") "}", false, false },
		{ "{" TO("::/0") ",'ports':[{'port':6443}]}", false, false },
		{ "{" TO("127.0.1.0/24") "}", true, false },
		{ "{" TO("127.0.1.2/32") "}", true, false },
		{ "{" TO("198.18.0.1/32") "}", false, true },
		{ "{" TO("198.18.0.1/32") "},{" TO("127.0.1.0/24") "}", false, false },
		{ "{" TO("198.18.0.1/32") "},{" TO("127.0.1.2/32") "}", false, true },
		{ "{" TO("198.18.0.1/32") ",'ports':[{'port':6443}]},{" TO("127.0.1.0/24") "}", true, false },
		{ "{'to':[{'ipBlock':{'cidr':'0.0.0.0/0','except':['198.18.0.0/15']}}]}", true, false },
		{ "{'to':[{'podSelector':{}}],'ports':[{'port':6443}]}", false, false },
		{ "{'ports':[{'port':443},{'port':6443,'protocol':'TCP'}]}", true, false },
		{ "{'ports':[{'port':6443,'protocol':'UDP'}]}", false, false },
		{ "{'ports':[{'port':6443},{'protocol':'TCP'}]}", false, false },
		{ "{'ports':[{'port':6000,'endPort':6444}]}", true, false },
		{ "{'ports':[{'port':6443,'endPort':6445}]}", false, false },
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		auto_free char *list = buf_text("{'items':[{'metadata':{'namespace':'shop','name':'p'},'spec':{'egress':[%s]}}]}", cases[i].egress);

		store("/apis/networking.k8s.io/v1/networkpolicies", list);
		assert_lists(false, cases[i].breaks ? "NetworkPolicy shop/p" : NULL, list);
		assert_lists(true, cases[i].breaks_back ? "NetworkPolicy shop/p" : NULL, list);
	}
}

static void those_of_plugins_count_if_they_may_concern_the_api(void **state)
{
	static const char *const cases[][3] = {
		{ "crd.projectcalico.org/v1/networkpolicies", "'spec':{'egress':[]}", "Calico's NetworkPolicy p" },
		{ "crd.projectcalico.org/v1/globalnetworkpolicies", "'spec':{'egress':[]}", "GlobalNetworkPolicy p" },
		{ "policy.networking.k8s.io/v1alpha1/adminnetworkpolicies", "'spec':{'egress':[]}", "AdminNetworkPolicy p" },
		{ "cilium.io/v2/ciliumclusterwidenetworkpolicies", "'specs':[{'egressDeny':[]}]", "CiliumClusterwideNetworkPolicy p" },
		{ "cilium.io/v2/ciliumnetworkpolicies", "'spec':{'ingress':[{'fromEntities':['kube-apiserver']}]}", "CiliumNetworkPolicy p" },
		{ "cilium.io/v2/ciliumnetworkpolicies", "'spec':{'ingress':[]}", NULL },
		{ "cilium.io/v2/ciliumnetworkpolicies", "'status':{}", NULL },
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		auto_free char *path = buf_text("/apis/%s", cases[i][0]), *list = buf_text("{'items':[{'metadata':{'name':'p'},%s}]}", cases[i][1]);

		json_object_clear(objects);
		store(path, list);
		assert_lists(false, cases[i][2], list);
	}
}

static void an_unreadable_list_is_an_error(void **state)
{
	auto_err struct err err = ERR_INIT;
	auto_strs struct strs found = STRS_INIT;

	(void)state;
	forbidden = "cilium";
	assert_int_equal(proxy_list_policies(&world, false, &found, &err), -1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WORLD_TEST(rules_are_evaluated),
		WORLD_TEST(those_of_plugins_count_if_they_may_concern_the_api),
		WORLD_TEST(an_unreadable_list_is_an_error),
	};

	slow_on_pause = slow_pass;
	return cmocka_run_group_tests(tests, make_test_certs, release_test_certs);
}

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "kubeadm/kubeadm.h"

#define V1BETA2 "apiVersion: kubeadm.k8s.io/v1beta2\nkind: ClusterConfiguration\n"

static void an_option_of_etcd_counts_with_its_value(void **state)
{
	static const char *const texts[] = {
		V1BETA2 "etcd: {local: {extraArgs: {quota: '4'}}}\n",
		"apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\netcd: {local: {extraArgs: [{name: quota, value: '4'}]}}\n",
	};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		auto_err struct err err = ERR_INIT;
		auto_kubeadm struct kubeadm_config *c = kubeadm_load("in", texts[i], strlen(texts[i]), &err);

		assert_true(kubeadm_sets_etcd(c, "quota", "4"));
		assert_false(kubeadm_sets_etcd(c, "quota", "8"));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(an_option_of_etcd_counts_with_its_value) };

	return cmocka_run_group_tests(tests, NULL, NULL);
}

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "kubeadm/kubeadm.h"
#include "render/render.h"

#define V1BETA2 "apiVersion: kubeadm.k8s.io/v1beta2\nkind: ClusterConfiguration\n"

/* NULL: nothing is to be changed. */
static void assert_kept(const char *text, const char *expected)
{
	auto_buf struct buf has = BUF_INIT, out = BUF_INIT;
	auto_err struct err err = ERR_INIT;

	buf_puts(&has, text);
	assert_int_equal(render_keep_etcd(&has, &out, &err), expected != NULL);
	assert_string_equal(buf_str(&out), expected ? expected : text);
}

static void etcd_is_told_to_start_with_its_own_data_only(void **state)
{
	(void)state;
	assert_kept(V1BETA2 "etcd:\n  local:\n    dataDir: /d\nscheduler: {}\n",
		    V1BETA2 "etcd:\n  local:\n    dataDir: /d\n    extraArgs:\n      initial-cluster-state: existing\nscheduler: {}\n");
	assert_kept("apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\netcd:\n  local:\n    extraArgs:\n    - name: a\n      value: b\n",
		    "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\netcd:\n  local:\n    extraArgs:\n    - name: a\n      value: b\n"
		    "    - name: initial-cluster-state\n      value: existing\n");
	assert_kept(V1BETA2 "etcd: {local: {extraArgs: {initial-cluster-state: existing}}}\n", NULL);
	assert_kept(V1BETA2 "etcd: {local: {extraArgs: {initial-cluster-state: new}}}\n",
		    V1BETA2 "etcd: {local: {extraArgs: {initial-cluster-state: existing}}}\n");
	assert_kept(V1BETA2 "etcd: {external: {endpoints: ['https://10.0.0.5:2379']}}\n", NULL);
}

static void another_release_gets_one_document(void **)
{
	static const char stored[] = "apiVersion: kubeadm.k8s.io/v1beta3\nkind: ClusterConfiguration\napiServer: {timeoutForControlPlane: 4m0s}\n";
	auto_err struct err err = ERR_INIT;
	auto_kubeadm struct kubeadm_config *c = kubeadm_load("kubeadm-config", stored, sizeof(stored) - 1, &err);
	auto_buf struct buf out = BUF_INIT;

	assert_int_equal(render_version(c, "v1.31.2", &out, &err), 0);
	assert_non_null(strstr(buf_str(&out), "kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration"));
	assert_null(strstr(buf_str(&out), "InitConfiguration"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(another_release_gets_one_document),
		cmocka_unit_test(etcd_is_told_to_start_with_its_own_data_only),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

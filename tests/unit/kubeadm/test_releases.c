#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "kubeadm/releases.h"

static void a_version_is_what_kubeadm_prints(void **state)
{
	static const char *const good[] = { "v1.31.4-rc.1+a1b2", "1.20.2", "v1.31" };
	static const char *const bad[] = { "", "v", "1", "1.", "v1.20.x", "1.2.3 ", "v1.20.2\x1b", "1.999999.1", "2.0.0", "stable" };

	(void)state;
	for (size_t i = 0; i < sizeof(good) / sizeof(*good); i++) {
		auto_err struct err err = ERR_INIT;

		assert_int_equal(releases_check(good[i], &err), 0);
	}
	for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
		auto_err struct err err = ERR_INIT;

		assert_int_equal(releases_check(bad[i], &err), -1);
		assert_non_null(strstr(err.msg, "is not a Kubernetes version such as v1.31.0"));
	}
}

static void each_release_is_as_its_change_log_says(void **state)
{
	const struct release *r = releases_get("v1.23.17");

	(void)state;
	assert_int_equal(r->api, KUBEADM_V1BETA3);
	assert_string_equal(r->kubelet_config, "kubelet-config-1.23");
	assert_true(r->master_taint && !r->control_plane_taint && !r->socket_url);
	r = releases_get("1.24.0");
	assert_string_equal(r->kubelet_config, "kubelet-config");
	assert_true(r->master_taint && r->control_plane_taint && r->socket_url);
	r = releases_get("1.28.0");
	assert_true(!r->master_taint && r->control_plane_taint && !r->learners);
	r = releases_get("1.29.0");
	assert_true(r->learners && !r->needs_cgroup_v2);
	r = releases_get("1.35.0");
	assert_int_equal(r->api, KUBEADM_V1BETA4);
	assert_string_equal(r->etcd, "3.6");
	assert_true(r->needs_cgroup_v2);
}

static void kubeadm_upgrades_with_kubelets_of_some_older_releases(void **state)
{
	(void)state;
	assert_true(releases_allows_kubelet("v1.34.1", "v1.31.9"));
	assert_false(releases_allows_kubelet("v1.34.1", "v1.30.9"));
	assert_true(releases_allows_kubelet("v1.29.0", "v1.26.0"));
	assert_true(releases_allows_kubelet("v1.28.0", "v1.27.0"));
	assert_false(releases_allows_kubelet("v1.28.0", "v1.26.0"));
}

static void etcd_has_conditions_for_its_next_minor_release(void **state)
{
	(void)state;
	assert_true(releases_etcd_loses_voters("3.5.23"));
	assert_false(releases_etcd_loses_voters("3.5.24"));
	assert_false(releases_etcd_loses_voters("3.4.23"));
	assert_false(releases_etcd_loses_voters("3.6.4"));
	assert_string_equal(releases_etcd_patch("3.5.31"), "3.5.32-0");
	assert_string_equal(releases_etcd_patch("v3.6.8-0"), "3.6.11-0");
	assert_null(releases_etcd_patch("3.5.32-0"));
	assert_null(releases_etcd_patch("3.6.11"));
	assert_null(releases_etcd_patch("3.4.23"));
	assert_null(releases_etcd_patch("latest"));
	assert_true(releases_etcd_needs_new_log("3.7"));
	assert_true(releases_etcd_needs_new_log("3.7.3-0"));
	assert_false(releases_etcd_needs_new_log("v3.7.4"));
	assert_false(releases_etcd_needs_new_log("3.6"));
	assert_string_equal(releases_etcd_on_the_way("v1.34.3", "3.6.5-0"), "3.5.32-0");
	assert_string_equal(releases_etcd_on_the_way("v1.37.0", "3.7.0-0"), "3.6.11-0");
	assert_null(releases_etcd_on_the_way("v1.36.4", "3.6.8-0"));
	assert_null(releases_etcd_on_the_way("v1.37.0", "3.6.8-0")); /* pinned */
	assert_null(releases_etcd_on_the_way("v1.13.0", "3.2.24"));
}

static void versions_outside_the_table_count_as_its_ends(void **state)
{
	const struct release *newest = releases_get("1.37.0");
	auto_free char *warning = releases_warning("v1.38.1");

	(void)state;
	assert_ptr_equal(releases_get("v1.38.1"), newest);
	assert_ptr_equal(releases_get(NULL), newest);
	assert_ptr_equal(releases_get(""), newest);
	assert_ptr_equal(releases_get("1.2.0"), releases_get("1.13.0"));
	assert_string_equal(warning, "Kubernetes 1.38 is newer than this version of hactl supports; treating it as 1.37");
	assert_null(releases_warning("v1.37.9"));
	assert_null(releases_warning(NULL));
}

static void a_kubeadm_before_1_13_is_refused(void **state)
{
	auto_err struct err err = ERR_INIT;

	(void)state;
	assert_ptr_equal(releases_find("v1.13.0", &err), releases_get("v1.13.0"));
	assert_null(releases_find("v1.12.3", &err));
	assert_int_equal(err.kind, ERR_CONFIG);
	assert_string_equal(err.msg, "kubeadm v1.12.3 is too old; hactl needs v1.13 or newer");
}

static int install(const char *kubeadm, const char *version)
{
	auto_err struct err err = ERR_INIT;

	return releases_check_install(kubeadm, version, &err);
}

static void kubeadm_installs_its_own_release_and_the_one_before(void **state)
{
	auto_err struct err err = ERR_INIT;

	(void)state;
	assert_int_equal(install("v1.31.2", "v1.31.9"), 0);
	assert_int_equal(install("v1.31.2", "1.30.0"), 0);
	assert_int_equal(install("v1.31.2", "v1.32.0"), -1);
	assert_int_equal(install("", "v1.32.0"), -1);
	assert_int_equal(releases_check_install("v1.31.2", "v1.29.0", &err), -1);
	assert_string_equal(err.msg, "kubernetesVersion is 'v1.29.0', but kubeadm v1.31.2 installs only v1.30 and v1.31");
}

static void an_upgrade_goes_through_every_minor_release(void **state)
{
	static const char *const way[] = { "v1.33.2", "v1.34", "v1.35", "v1.36.1-rc.1" };
	auto_err struct err err = ERR_INIT;
	char next[32];

	(void)state;
	for (int i = 0; i < 3; i++) {
		assert_int_equal(releases_next(way[i], way[3], next, &err), 1);
		assert_string_equal(next, way[i + 1]);
	}
	assert_int_equal(releases_next(next, way[3], next, &err), 0);
	assert_int_equal(releases_next("1.36.0", "v1.36.1", next, &err), 1);
	assert_string_equal(next, "v1.36.1");
}

static void a_downgrade_is_refused(void **state)
{
	static const char *const older[] = { "v1.36.0", "v1.35.9", "stable", "v1.36.2-aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa" };
	char next[32];

	(void)state;
	for (size_t i = 0; i < sizeof(older) / sizeof(*older); i++) {
		auto_err struct err err = ERR_INIT;

		assert_int_equal(releases_next("v1.36.1", older[i], next, &err), -1);
		assert_non_null(strstr(err.msg, older[i]));
	}
}

static void an_exact_version_has_a_patch_release(void **state)
{
	auto_err struct err err = ERR_INIT;
	auto_free char *plain = releases_text("1.34.3", &err), *prefixed = releases_text("v1.34.3-rc.1", &err);

	(void)state;
	assert_string_equal(plain, "v1.34.3");
	assert_string_equal(prefixed, "v1.34.3-rc.1");
	assert_true(releases_is_exact(plain) && !releases_is_exact("v1.34"));
	assert_null(releases_text("1,34", &err));
	assert_non_null(strstr(err.msg, "such as v1.31.0"));
	assert_true(releases_same_minor("v1.34.3", "1.34.0"));
	assert_false(releases_same_minor("v1.34.3", "v1.33.3") || releases_same_minor("", ""));
}

static void options_are_gone_from_a_release_on(void **state)
{
	const struct release *before = releases_get("v1.34.0"), *after = releases_get("v1.35.0");
	const struct releases_option *o = releases_gone(after, "kubelet", "pod-infra-container-image", NULL);

	(void)state;
	assert_null(releases_gone(before, "kubelet", "pod-infra-container-image", NULL));
	assert_int_equal(o->gone, 35);
	assert_null(releases_gone(after, "kube-apiserver", "pod-infra-container-image", NULL));
	assert_null(releases_gone(after, "kubelet", "node-ip", "10.0.0.1"));
	assert_int_equal(releases_gone(after, "kube-scheduler", "logtostderr", "true")->gone, 26);
	assert_null(releases_gone(after, "etcd", "log-file", "x"));
	assert_non_null(releases_gone(after, "kube-apiserver", "enable-admission-plugins", "A,PodSecurityPolicy"));
	assert_null(releases_gone(after, "kube-apiserver", "enable-admission-plugins", "A,PodSecurity"));
	assert_int_equal(releases_gone(after, "kube-apiserver", "enable-admission-plugins", "SecurityContextDeny")->gone, 30);
	assert_int_equal(releases_gone(after, "kube-controller-manager", "volume-host-cidr-denylist", "10.0.0.0/8")->gone, 31);
	assert_null(releases_gone(after, "kube-apiserver", "enable-admission-plugins", NULL));
}

static void old_runtimes_are_known(void **state)
{
	(void)state;
	assert_true(releases_allows_runtime("v1.25.9", "containerd://1.5.9"));
	assert_false(releases_allows_runtime("v1.26.0", "containerd://1.5.9"));
	assert_true(releases_allows_runtime("v1.34.0", "containerd://1.6.20~ds1"));
	assert_true(releases_allows_runtime("v1.34.0", "containerd://2.1.4"));
	assert_true(releases_allows_runtime("v1.37.0", "containerd://1.7.28"));
	assert_false(releases_allows_runtime("v1.38.0", "containerd://1.7.28"));
	assert_true(releases_allows_runtime("v1.38.0", "containerd://2.0.0"));
	assert_true(releases_allows_runtime("v1.34.0", "cri-o://1.34.1"));
}

static void a_label_counts_as_its_release(void **state)
{
	(void)state;
	assert_true(releases_predates_rules("stable-1.30"));
	assert_false(releases_predates_rules("stable-1.34"));
	assert_false(releases_predates_rules(NULL));
}

static void a_plugin_has_a_range_of_releases(void **state)
{
	auto_free char *late = releases_doubt_plugin("stable-1.37", "calico", NULL), *early = releases_doubt_plugin("v1.32.6", "cilium", "v1.20.1");

	(void)state;
	assert_non_null(strstr(late, "after 1.36"));
	assert_non_null(strstr(early, "before 1.33"));
	assert_null(releases_doubt_plugin("v1.36.2", "calico", NULL));
	assert_null(releases_doubt_plugin("v1.33.0", "cilium", NULL));
	assert_null(releases_doubt_plugin("v1.30.0", "cilium", "1.18.2"));
	assert_null(releases_doubt_plugin("v1.37.0", "calico", "3.33.0"));
	assert_null(releases_doubt_plugin("v1.38.0", "flannel", NULL));
	assert_null(releases_doubt_plugin(NULL, "calico", NULL));
}

static void a_release_ends_after_its_last_day(void **state)
{
	const time_t october_28 = 1793145600; /* of 2026 */

	(void)state;
	assert_null(releases_ended_on("v1.34.3", october_28 - 1));
	assert_string_equal(releases_ended_on("v1.34.3", october_28), "2026-10-27");
	assert_int_equal(releases_oldest_maintained(october_28), 35);
	assert_null(releases_ended_on("v1.99.0", INT32_MAX));
	assert_null(releases_ended_on("none", INT32_MAX));
	assert_int_equal(releases_oldest_maintained(INT32_MAX), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_release_ends_after_its_last_day),
		cmocka_unit_test(a_plugin_has_a_range_of_releases),
		cmocka_unit_test(a_label_counts_as_its_release),
		cmocka_unit_test(old_runtimes_are_known),
		cmocka_unit_test(a_version_is_what_kubeadm_prints),
		cmocka_unit_test(each_release_is_as_its_change_log_says),
		cmocka_unit_test(kubeadm_upgrades_with_kubelets_of_some_older_releases),
		cmocka_unit_test(etcd_has_conditions_for_its_next_minor_release),
		cmocka_unit_test(versions_outside_the_table_count_as_its_ends),
		cmocka_unit_test(a_kubeadm_before_1_13_is_refused),
		cmocka_unit_test(kubeadm_installs_its_own_release_and_the_one_before),
		cmocka_unit_test(an_upgrade_goes_through_every_minor_release),
		cmocka_unit_test(a_downgrade_is_refused),
		cmocka_unit_test(an_exact_version_has_a_patch_release),
		cmocka_unit_test(options_are_gone_from_a_release_on),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

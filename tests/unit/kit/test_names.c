#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "kit/kit.h"

static void an_image_gets_the_name_that_a_runtime_uses(void **state)
{
	static const char *const names[][2] = {
		{ "busybox", "docker.io/library/busybox:latest" },
		{ "busybox:1.36", "docker.io/library/busybox:1.36" },
		{ "docker.io/busybox:1", "docker.io/library/busybox:1" },
		{ "rancher/pause:3", "docker.io/rancher/pause:3" },
		{ "localhost/a", "localhost/a:latest" },
		{ "mirror:5000/a/b", "mirror:5000/a/b:latest" },
		{ "registry.k8s.io/etcd:3.6.5-0", "registry.k8s.io/etcd:3.6.5-0" },
		{ "quay.io/a/b:v1@sha256:12", "quay.io/a/b@sha256:12" },
		{ "busybox@sha256:12", "docker.io/library/busybox@sha256:12" },
	};
	static const char *const wrong[] = { "", "-a", "a b", "a;b", "$IMAGE", "{{ .Image }}", "quay.io/", "a@b/c", "/a" };

	(void)state;
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
		auto_free char *name = kit_image_name(names[i][0]), *again = kit_image_name(names[i][1]);

		assert_string_equal(name, names[i][1]);
		assert_string_equal(again, names[i][1]);
	}
	for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++) {
		auto_free char *name = kit_image_name(wrong[i]);

		assert_null(name);
	}
}

static void no_path_leads_out_of_the_directory(void **state)
{
	static const char *const wrong[] = { "", "a", "a/", "/a", "../a", "a/..", "a/.", "a/b/c", "a//b", "a/-b", "a/b c", "a/b\n" };

	(void)state;
	assert_true(kit_is_path("packages/libstdc++6_1+3a12~rc^1_amd64.deb"));
	for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++)
		assert_false(kit_is_path(wrong[i]));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_image_gets_the_name_that_a_runtime_uses),
		cmocka_unit_test(no_path_leads_out_of_the_directory),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

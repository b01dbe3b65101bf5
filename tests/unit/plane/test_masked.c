/* What a dry run may show of a file. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "plane/masked.h"

static void secrets_are_masked_and_unknown_files_are_not_shown(void **state)
{
	static const char *const cases[][2] = { /* a file, and a part of it that is shown */
		{ "{kind: Pod, env: [{name: REGION, value: hush}]}", "REGION" },
		{ "{kind: Pod, command: [etcd, --v=2, --a-secret=hush, --api-key, hush, 'sh -c hush']}", "--v=2" },
		{ "{kind: Pod, args: ['--url=https://me:hush@host']} # hush", "@host" },
		{ "kind: EncryptionConfiguration\nkeys:\n- name: first\n  secret: >\n    /hush\n", "first" },
		{ "{kind: KubeletConfiguration, maxPods: 9, staticPodURLHeader: {X: [hush]}}", "maxPods: 9" },
		{ "{kind: Policy, rules: [{resources: [secrets]}]}", "secrets" },
		{ "hush,admin,1\n", NULL },
		{ "-----BEGIN PRIVATE KEY-----\nhush\n", NULL },
		{ "{kind: Config, users: [hush]}", NULL },
		{ "kind: Policy\n---\nhush\n", NULL },
		{ "{kind: Policy, hush", NULL },
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		const struct buf text = { (char *)cases[i][0], strlen(cases[i][0]), 0 };
		auto_buf struct buf out = BUF_INIT;

		assert_int_equal(plane_mask(&text, &out), cases[i][1] != NULL);
		if (strstr(buf_str(&out), "hush") || !strstr(buf_str(&out), cases[i][1] ?: ""))
			fail_msg("case %zu: %s", i, buf_str(&out));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(secrets_are_masked_and_unknown_files_are_not_shown) };

	return cmocka_run_group_tests(tests, NULL, NULL);
}

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/pattern.h"

static const struct {
	const char *pattern, *match, *other;
	int flags;
} cases[] = {
	{ "", "", "a", 0 },
	{ "?(0|0s)", "", "00s", 0 },
	{ "@(*.@(ini|y?(a)ml)|?(*/)hosts)", "a/b.yml", "ghosts", 0 },
	{ "?(v)+([0-9]).+([0-9])", "v1.345", "v.34", 0 },
	{ "[a-z]?(*([a-z-])[a-z])", "a--b", "ab-", 0 },
	{ "+(ab|a|)c", "abaabc", "abbc", 0 },
	{ "urls=!(*,*,*)", "urls=a,b", "urls=a,b,c", 0 },
	{ "@(--!(*[[:space:]]*)|etcd)", "--name", "--a b", 0 },
	{ "*@(token|://*@)*", "https://a:b@c", "https://c", 0 },
	{ "@([]|)]|[!a-z]x)", "|", "ax", 0 },
	{ "a\\*|b)", "a*|b)", "ab|b)", 0 },
	{ "*@(passw*|?key|key?(-)data)", "client-KEY-data", "key", FNM_CASEFOLD },
	{ "?(etcd/)*.crt", "etcd/ca.crt", "own/ca.crt", FNM_PATHNAME },
};
#define CASES (sizeof(cases) / sizeof(*cases))

static void groups_match(void **state)
{
	(void)state;
	for (size_t i = 0; i < CASES; i++)
		if (!pattern_matches(cases[i].pattern, cases[i].match, cases[i].flags) ||
		    pattern_matches(cases[i].pattern, cases[i].other, cases[i].flags))
			fail_msg("%s", cases[i].pattern);
}

static void compare(const char *text)
{
	for (size_t i = 0; i < CASES; i++)
		if (pattern_matches(cases[i].pattern, text, cases[i].flags) !=
		    pattern_matches_portably(cases[i].pattern, text, cases[i].flags))
			fail_msg("%s on '%s'", cases[i].pattern, text);
}

static void both_matchers_agree(void **state)
{
	(void)state;
	for (size_t i = 0; i < CASES; i++) {
		for (const char *rest = cases[i].match; *rest; rest++)
			compare(rest);
		compare(cases[i].other);
	}
	compare("");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(groups_match),
		cmocka_unit_test(both_matchers_agree),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

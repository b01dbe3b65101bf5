/* Every folder of tests/golden/cause: the likely cause for the report in the file in. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../golden.h"
#include "cause/cause.h"
#include "cause/table.h"

static void find(struct buf *got)
{
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf report = BUF_INIT;
	auto_cause struct cause c = CAUSE_INIT;

	assert_int_equal(file_read("in", 1 << 16, &report, &err), 0);
	if (cause_find(buf_str(&report), report.len, &c))
		buf_printf(got, "%s: %s\n%s\nseen in %s: %s\n", c.id, c.text, c.remedy, c.section, c.evidence);
	else
		buf_puts(got, "nothing known\n");
}

static void every_report_has_the_cause_that_is_written_down(void **state)
{
	(void)state;
	golden_run_all("tests/golden/cause", find);
}

static void every_rule_has_words_and_a_pattern_that_compiles(void **state)
{
	auto_cause struct cause c = CAUSE_INIT;

	(void)state;
	for (size_t i = 0; i < cause_nrules; i++) {
		const struct cause_rule *r = &cause_rules[i];

		assert_true(*r->id && *r->pattern && *r->text && *r->remedy);
		assert_null(strchr(r->text, '\n'));
	}
	assert_false(cause_find("== nothing\nnothing\n", 19, &c)); /* tries every rule */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_report_has_the_cause_that_is_written_down),
		cmocka_unit_test(every_rule_has_words_and_a_pattern_that_compiles),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

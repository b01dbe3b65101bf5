#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/duration.h"

static int64_t parsed(const char *text, int64_t bare_unit)
{
	int64_t ms;

	return duration_parse(text, bare_unit, &ms) < 0 ? -1 : ms;
}

static void units_add_up(void **state)
{
	(void)state;
	assert_int_equal(parsed("1m30s", DURATION_NEEDS_UNIT), 90000);
	assert_int_equal(parsed("1d2h3m4s5ms", DURATION_NEEDS_UNIT), 93784005);
	assert_int_equal(parsed("010s", DURATION_DAY), 10000);
	assert_int_equal(parsed("0.5m", DURATION_NEEDS_UNIT), 30000);
	assert_int_equal(parsed("0.29 S", DURATION_NEEDS_UNIT), 290);
}

static void the_caller_gives_a_bare_number_its_unit(void **state)
{
	(void)state;
	assert_int_equal(parsed("2", DURATION_SECOND), 2000);
	assert_int_equal(parsed("3650", DURATION_DAY), 315360000000);
	assert_int_equal(parsed("2", DURATION_NEEDS_UNIT), -1);
	assert_int_equal(parsed("0", DURATION_NEEDS_UNIT), 0);
}

static void other_texts_and_overflows_are_refused(void **state)
{
	static const char *const bad[] = { "", "s", "-1s", "1  s", "1.s", ".5s", "1.5", "1m30", "1s1m", "1s1s", "0x", "1M", "9223372036854775808ms", "9223372036854776", "106751991167d24h" };

	(void)state;
	for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++)
		assert_int_equal(parsed(bad[i], DURATION_SECOND), -1);
}

static void a_written_duration_reads_back(void **state)
{
	static const char *const all[] = { "0s", "1500ms", "90s", "10m", "36h", "1d", "9223372036854775807ms" };
	char text[DURATION_TEXT];

	(void)state;
	for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
		assert_string_equal(duration_text(parsed(all[i], DURATION_NEEDS_UNIT), text), all[i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(units_add_up),
		cmocka_unit_test(the_caller_gives_a_bare_number_its_unit),
		cmocka_unit_test(other_texts_and_overflows_are_refused),
		cmocka_unit_test(a_written_duration_reads_back),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

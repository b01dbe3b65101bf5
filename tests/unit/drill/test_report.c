#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../../../pkg/operations/drill/html.c"
#include "drill/state.h"

static const struct inventory with_vip;

static void a_report_has_neither_tags_nor_marks_of_others(void **state)
{
	auto_buf struct buf out = BUF_INIT;

	(void)state;
	escape(&out, "<b>\"m1\" & Zürich\033[2J\342\200\256\302\233\377");
	assert_string_equal(buf_str(&out), "&#60;b&#62;&#34;m1&#34; &#38; Zürich?[2J???");
}

static void the_median_of_two_runs_lies_between_them(void **state)
{
	struct drill_result runs[] = { { .broken.sum_ms = 3000 }, { .broken.sum_ms = 800 } };
	auto_free char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	(void)state;
	drill_report_medians(&(struct drill_report){ .inv = &with_vip, .v = runs, .n = 2 }, out);
	fclose(out);
	assert_non_null(strstr(text, " 2    1900 ms    3000 ms\n"));
}

static void json_has_the_earlier_names_beside_the_new_ones(void **state)
{
	struct node m1 = { .name = "m1" };
	struct drill drill = { .nodes = { &m1 }, .n = 1 };
	struct drill_result one = { .restored.sum_ms = 70, .break_ms = 1000, .restore_ms = 6000 };
	auto_free char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	(void)state;
	drill_report_json(&(struct drill_report){ .inv = &with_vip, .drill = &drill, .v = &one, .n = 1 }, &one, out);
	fclose(out);
	assert_non_null(strstr(text, "\"restored\":{\"longestMs\":0,\"sumMs\":70,"));
	assert_non_null(strstr(text, "\"restoreMs\":5000,\"wholeMs\":-1}"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_report_has_neither_tags_nor_marks_of_others),
		cmocka_unit_test(the_median_of_two_runs_lies_between_them),
		cmocka_unit_test(json_has_the_earlier_names_beside_the_new_ones),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

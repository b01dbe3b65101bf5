#include "../command.h"

#include "../fake.h"
#include "cli/survey.h"
#include "history/history.h"

#define READS "all_copies="
#define RUN(ms, more) "{\"ms\":" #ms ",\"kind\":\"run\",\"command\":\"restart\"" more "}"
#define FAILED ",\"result\":\"failed\""

static const struct inv_node planes[] = { { .name = "m1", .control_plane = true }, { .name = "m2", .control_plane = true }, { .name = "m3", .control_plane = true } };
static struct node nodes[countof(planes)];
static struct run run = { .nodes = nodes, .n = countof(nodes) };

static int start(void **)
{
	for (size_t i = 0; i < run.n; i++) {
		nodes[i] = (struct node){ .name = planes[i].name, .inv = &planes[i], .run = &run, .remote = remote_fake() };
		remote_fake_answer(nodes[i].remote, "", 0, "", "");
	}
	return 0;
}

static int stop(void **)
{
	for (size_t i = 0; i < run.n; i++)
		remote_close(nodes[i].remote);
	return 0;
}

static bool has_got(int node, const char *text)
{
	const struct strs *ran = remote_fake_scripts(nodes[node].remote);

	return ran->n && strstr(ran->v[ran->n - 1], text);
}

static bool spread(void)
{
	json_auto_t *event = json_loads(RUN(9000, ""), 0, nullptr);

	return history_spread(&run, event, true);
}

static void test_each_node_gets_what_it_lacks(void **)
{
	remote_fake_answer(nodes[0].remote, READS, 0, "copy " RUN(1000, FAILED) "\nevent 2 boot booted\n", "");
	remote_fake_answer(nodes[1].remote, READS, 0, "copy " RUN(1000, "") "\n", "");
	nodes[2].failed = true;
	assert_true(spread());
	for (int i = 0; i < 3; i++) {
		assert_true(has_got(i, RUN(9000, "")));
		assert_true(has_got(i, "\"node\":\"m1\",\"text\":\"booted\""));
		assert_int_equal(has_got(i, RUN(1000, FAILED)), i != 0);
		assert_false(has_got(i, RUN(1000, "")));
	}
}

static void test_an_unreadable_journal_gets_only_the_new_record(void **)
{
	remote_fake_answer(nodes[0].remote, READS, 0, "copy " RUN(1000, "") "\n", "");
	remote_fake_answer(nodes[1].remote, READS, 1, "", "");
	remote_close(TAKE(nodes[2].remote));
	assert_true(spread());
	assert_true(has_got(1, RUN(9000, "")));
	assert_false(has_got(1, RUN(1000, "")));
}

static void test_a_node_that_leaves_gets_no_copies(void **)
{
	remote_fake_answer(nodes[0].remote, READS, 0, "copy " RUN(1000, "") "\n", "");
	nodes[1].leaving = true;
	assert_true(spread());
	assert_false(has_got(1, RUN(1000, "")));
	assert_true(has_got(2, RUN(1000, "")));
}

static void test_journals_are_merged_by_time(void **)
{
	auto_buf struct buf events = BUF_INIT, gaps = BUF_INIT;
	auto_history struct history h = {};

	remote_fake_answer(nodes[0].remote, READS, 0, "now 20\ncopy " RUN(12000, FAILED) "\nevent 9 boot booted\ncopy " RUN(13000, "") "\n", "");
	remote_fake_answer(nodes[1].remote, READS, 0, "journal volatile\nevent 11 vip took the VIP\ncopy " RUN(12000, "") "\nevent nan boot x\nevent\n", "");
	remote_close(TAKE(nodes[2].remote));
	history_read(&run, 10000, &h);
	history_describe(&h, &events, &gaps);
	assert_string_equal(buf_str(&events), "1970-01-01T00:00:11Z  vip          m2: took the VIP\n"
					      "1970-01-01T00:00:12Z  run          @: hactl restart (files ): failed after 0 s\n"
					      "1970-01-01T00:00:13Z  run          @: hactl restart (files ): still running, or killed\n");
	assert_non_null(strstr(buf_str(&gaps), "m2: its journal is volatile"));
	assert_non_null(strstr(buf_str(&gaps), "m3: does not answer"));
}

static void test_no_spelling_shows_a_command(void **)
{
	char line[] = "-c a.yaml restart --exe s3cret m1 --check=s3cret --exec=--s3cret --reboot", *words[16] = {}, *rest = line;
	auto_survey struct cli_survey s;

	for (char **word = words; (*word = strsep(&rest, " "));)
		word++;
	cli_survey(&cmd_hactl, words, &s);
	auto_free char *shown = strs_join(&s.harmless, " "), *operands = strs_join(&s.operands, " ");

	assert_string_equal(shown, "-c a.yaml --exec COMMAND --check COMMAND --exec COMMAND --reboot");
	assert_string_equal(operands, "m1");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_each_node_gets_what_it_lacks, start, stop),
		cmocka_unit_test_setup_teardown(test_an_unreadable_journal_gets_only_the_new_record, start, stop),
		cmocka_unit_test_setup_teardown(test_a_node_that_leaves_gets_no_copies, start, stop),
		cmocka_unit_test_setup_teardown(test_journals_are_merged_by_time, start, stop),
		cmocka_unit_test(test_no_spelling_shows_a_command),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

/* A unit without a service, and the parts of scripts that follow from tables. The scripts' tests run these golden files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../fake.h"
#include "../golden.h"
#include "cluster/begun.h"
#include "pki/pki.h"
#include "steps/units.h"

static void render_part(struct buf *got)
{
	auto_free char *folder = getcwd(nullptr, 0), *marks = begun_render_marks();

	if (!strcmp(basename(folder), "marks"))
		buf_printf(got, "%s\n", marks);
	else
		units_add_removals(got);
}

static void scripts_follow_the_tables(void **)
{
	golden_run_all("tests/golden/units", render_part);
}

static bool wanted;

static bool is_wanted(const struct node *)
{
	return wanted;
}

static int render(const struct node *, struct tree *out, struct err *)
{
	buf_puts(tree_add(out, "/etc/hactl/note", 0644), "text");
	return 0;
}

static const struct unit note = { .paths = "/etc/hactl/note*", .field = "note", .is_wanted = is_wanted, .render = render };

static void has_file(struct node *n, const char *path, const char *text)
{
	char sum[65];

	pki_sha256(text, strlen(text), sum);
	strs_printf(&n->facts.own, "file %s %s", path, sum);
}

static void assert_lag(const struct node *n, const char *words)
{
	auto_free char *lag = unit_describe_lag(n, &note);

	if (words ? !lag || !strstr(lag, words) : lag != nullptr)
		fail_msg("%s", lag ?: "no lag");
}

static void a_node_is_compared_by_its_files(void **)
{
	struct node n = {};

	wanted = false;
	has_file(&n, "/etc/hactl/other", "text");
	assert_lag(&n, nullptr);
	wanted = true;
	assert_lag(&n, "/etc/hactl/note* is not installed");
	has_file(&n, "/etc/hactl/note", "edited");
	assert_lag(&n, "other settings");
	strs_release(&n.facts.own);
	n.facts.own = (struct strs)STRS_INIT;
	has_file(&n, "/etc/hactl/note", "text");
	assert_lag(&n, nullptr);
	has_file(&n, "/etc/hactl/note.old", "text");
	assert_lag(&n, "other settings");
	wanted = false;
	assert_lag(&n, "turned off");
	strs_release(&n.facts.own);
}

static void writing_deletes_only_its_other_files(void **)
{
	struct node n = { .remote = remote_fake() };
	auto_err struct err err = ERR_INIT;
	auto_tree struct tree t = {};

	remote_fake_answer(n.remote, "\nrm -f '/etc/hactl/note $(old)' || exit\n", 0, "", "");
	has_file(&n, "/etc/hactl/note", "edited");
	has_file(&n, "/etc/hactl/note $(old)", "text");
	has_file(&n, "/etc/hactl/other", "text");
	render(&n, &t, &err);
	assert_int_equal(unit_write(&n, &note, &t, &err), 0);
	assert_string_equal(remote_fake_text(n.remote, "/etc/hactl/note", nullptr), "text");
	assert_int_equal(remote_fake_scripts(n.remote)->n, 1);
	assert_string_equal(strstr(remote_fake_scripts(n.remote)->v[0], "\nrm -f '"), "\nrm -f '/etc/hactl/note $(old)' || exit\n");
	strs_release(&n.facts.own);
	remote_close(n.remote);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(scripts_follow_the_tables),
		cmocka_unit_test(a_node_is_compared_by_its_files),
		cmocka_unit_test(writing_deletes_only_its_other_files),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

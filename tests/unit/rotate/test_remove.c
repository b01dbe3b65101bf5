/* What a node that leaves may have the only copy of is on another one before it is deleted. */
#include "site.h"

/* The archive has the text "data". */
#define ARCHIVE "m3-20270101T000000Z-3a6eb0790f39ac87.tar.gz"

static struct {
	const char *name, *base64;
	const char *facts[NODES]; /* more lines; may be NULL */
	bool is_gone, packs_snapshots;
	struct buf calls;
} w;

static void note(const struct machine *n, const char *what)
{
	buf_printf(&w.calls, "%s:%s ", node_names[INDEX(n)], what);
}

static bool answer(struct machine *n, const struct remote_cmd *cmd, struct buf *out)
{
	const char *name = cmd->name ?: "", *how = var(cmd, "how");

	if (!strcmp(name, "node-copies.sh")) {
		if (strcmp(how, "check") != 0)
			note(n, how);
		if (!strcmp(how, "check"))
			w.packs_snapshots = *var(cmd, "snapshots");
		w.is_gone |= !strcmp(how, "delete");
		if (!w.is_gone)
			buf_printf(out, "archive 4 %s\n", w.name);
	} else if (!strcmp(name, "read a large file")) {
		buf_puts(out, w.base64);
	} else if (has_template(cmd->script, "remote-room.sh")) {
		note(n, "send");
		buf_puts(out, "whole\n");
	} else if (!strcmp(name, "machine-leave.sh")) {
		buf_printf(out, "delete a login\n%s", var(cmd, "files"));
	} else {
		if (strstr(cmd->script, "put end 1"))
			buf_puts(out, w.facts[INDEX(n)] ?: "");
		return false;
	}
	return true;
}

static int start(void **state)
{
	site_start(state);
	site.ran = answer;
	w = (typeof(w)){ .name = ARCHIVE, .base64 = "ZGF0YQ==", .calls = BUF_INIT };
	write_local("hactl.yaml", HACTL_YAML "vip: {provider: none}\n");
	return 0;
}

static int stop(void **state)
{
	buf_release(&w.calls);
	return site_stop(state);
}

static void an_archive_moves_to_a_node_that_stays(void **state)
{
	(void)state;
	hactl(6, "remove w1 --dry-run");
	assert_said("would move /var/lib/hactl/removed/" ARCHIVE);
	assert_int_equal(w.calls.len, 0);
	site.off = "m1";
	hactl(COMMAND_ANY, "remove w1 --yes"); /* the model cannot drain a node */
	assert_said(ARCHIVE " on m2");
	assert_string_equal(buf_str(&w.calls), "w1:pack m2:room m2:send m2:flush w1:delete ");
}

static void a_damaged_archive_stays_and_so_does_the_node(void **state)
{
	(void)state;
	w.base64 = "ZGF0ZQ==";
	hactl(1, "remove w1 --yes");
	assert_said("its checksum differs");
	assert_string_equal(buf_str(&w.calls), "w1:pack m1:room ");
}

static void a_node_cannot_choose_the_path(void **state)
{
	(void)state;
	w.name = "a/../../" ARCHIVE;
	hactl(COMMAND_ANY, "remove w1 --yes");
	assert_said("drain");
	assert_int_equal(w.calls.len, 0);
}

static void assert_packs_snapshots(bool packs, const char *m1, const char *m3)
{
	w.facts[0] = m1;
	w.facts[2] = m3;
	hactl(COMMAND_ANY, "remove m3 --dry-run");
	assert_said("would move");
	assert_int_equal(w.packs_snapshots, packs);
}

/* An upgrade's snapshot can be months old. */
static void only_scheduled_snapshots_make_others_spare(void **state)
{
	(void)state;
	assert_packs_snapshots(true, "own=count snapshots 1\n", "own=scheduled . \n");
	assert_packs_snapshots(false, "own=scheduled . \n", "own=scheduled . \n");
	assert_packs_snapshots(true, "own=scheduled . \nown=saved a 1\n", "own=scheduled a \n");
	assert_packs_snapshots(false, "own=scheduled . \nown=scheduled a \n", "own=scheduled a \n");
}

static void each_way_out_deletes_the_credentials(void **state)
{
	(void)state;
	hactl(6, "remove w1 --dry-run");
	assert_said("would delete a login");
	hactl(6, "reset --dry-run");
	assert_said("would delete a login");
}

static void of_the_users_files_only_copies_are_named(void **state)
{
	auto_err struct err err = ERR_INIT;

	(void)state;
	assert_int_equal(file_mkdirs("files/etc", 0700, &err), 0);
	write_local("files/etc/keys", "data");
	assert_int_equal(symlink("/etc/passwd", "files/etc/passwd"), 0);
	write_local("hactl.yaml", HACTL_YAML "vip: {provider: none}\nkubeadm: {files: files}\n");
	hactl(6, "reset --dry-run");
	assert_said(" /etc/keys");
	assert_null(strstr(site.said.data, "/etc/passwd"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(an_archive_moves_to_a_node_that_stays, start, stop),
		cmocka_unit_test_setup_teardown(a_damaged_archive_stays_and_so_does_the_node, start, stop),
		cmocka_unit_test_setup_teardown(a_node_cannot_choose_the_path, start, stop),
		cmocka_unit_test_setup_teardown(only_scheduled_snapshots_make_others_spare, start, stop),
		cmocka_unit_test_setup_teardown(each_way_out_deletes_the_credentials, start, stop),
		cmocka_unit_test_setup_teardown(of_the_users_files_only_copies_are_named, start, stop),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

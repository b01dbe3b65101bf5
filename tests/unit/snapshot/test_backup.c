/* Where snapshots and their keys go, and what stays of earlier ones. */
#include <fcntl.h>
#include <glob.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "database.h"
#include "run/connect.h"
#include "run/stamp.h"
#include "snapshot/backup.h"
#include "stream.h"

#define OURS "1a2b3c4d"
#define THEIRS "99999999"
#define NEW "t-????????T??????Z-"
#define OLD "t-20200101T000000Z"

static struct sim s;
static struct buf stream = BUF_INIT;
static struct snapshot_wish wish;
static struct told told;
static struct err why;
static char room[32];
static void (*watch)(void);

/* A kill can follow each of these. */
int rename(const char *old, const char *new)
{
	int rc = renameat(AT_FDCWD, old, AT_FDCWD, new);

	if (watch)
		watch();
	return rc;
}

int unlink(const char *name)
{
	if (watch)
		watch();
	return unlinkat(AT_FDCWD, name, 0);
}

static void become(const char *id)
{
	auto_free char *object = buf_text("k8s\n\x0bkube-system*$%s-0000-4000-8000-0123456789ab2", id);
	unsigned char file[DB_SIZE + SHA256_DIGEST_LENGTH];

	db_write((struct db_change[]){ { .key = "/registry/namespaces/kube-system", .value = object },
				       { .key = "/registry/namespaces/kube-system2", .value = "*$ffffffff-0000-4000-8000-0123456789ab" },
				       { 0 } }, file);
	buf_clear(&stream);
	snapshot_add(&stream, file, sizeof(file));
}

static int begin(void **)
{
	sim_start(&s);
	assert_applies(&s, true);
	become(OURS);
	s.snapshot = &stream;
	snprintf(room, sizeof(room), "/tmp/backup-XXXXXX");
	return mkdtemp(room) ? chdir(room) : -1;
}

static int end(void **)
{
	watch = NULL;
	sim_stop(&s);
	buf_release(&stream);
	err_clear(&why);
	file_keep_newest("keys", "*", 0);
	rmdir("keys");
	file_keep_newest(".", "*", 0);
	return chdir("/") | rmdir(room);
}

static void put(const char *path, const char *text)
{
	assert_int_equal(file_write(path, text, strlen(text), 0600, &why), 0);
}

static bool holds(const char *path, const char *text)
{
	auto_buf struct buf b = BUF_INIT;
	auto_err struct err err = ERR_INIT;

	return file_read(path, 1 << 20, &b, &err) == 0 && memmem(buf_str(&b), b.len, text, strlen(text));
}

static size_t count(const char *pattern)
{
	glob_t found;
	size_t n = glob(pattern, GLOB_BRACE, NULL, &found) == 0 ? found.gl_pathc : 0;

	globfree(&found);
	return n;
}

static int back_up(struct run *r, struct err *err)
{
	AUTO(snapshot_backup_release) struct snapshot_backup b = { .size = 0 };

	return node_connect_all(r, err) < 0 || node_facts_all(r, err) < 0 ? -1 : snapshot_back_up(r->nodes, &wish, &b, err);
}

static int try_wish(struct snapshot_wish w)
{
	wish = w;
	err_clear(&why);
	return run_recipe_on(&s, back_up, &told, &why);
}

#define SAVE(...) assert_int_equal(try_wish((struct snapshot_wish){ .path = __VA_ARGS__ }), 0)

/* ---- on this machine ---- */

static int moments;

static void check_pairs(void)
{
	const char *old = holds("a.db", "old data") ? "a.db" : "a.db.bak";
	auto_free char *keys = buf_text("%s.pki.tar", old);

	moments++;
	assert_true(holds(old, "old data"));
	assert_true(holds(keys, "old keys"));
	assert_true(!holds("a.db", OURS) || holds("a.db.pki.tar", "ca.key"));
}

static void the_earlier_pair_is_whole_at_every_moment(void **)
{
	put("a.db", "old data");
	put("a.db.pki.tar", "old keys");
	watch = check_pairs;
	SAVE("a.db");
	assert_true(moments >= 4 && holds("a.db", OURS));
	become(THEIRS);
	SAVE("a.db");
	assert_true(holds("a.db.bak.1", OURS) && holds("a.db.bak.1.pki.tar", "ca.key") && holds("a.db", THEIRS));
	assert_int_equal(count("*"), 6);
}

static void a_damaged_snapshot_moves_nothing(void **)
{
	put("a.db", "old data");
	stream.data[100] ^= 1;
	assert_int_equal(try_wish((struct snapshot_wish){ .path = "a.db" }), -1);
	assert_true(holds("a.db", "old data"));
	assert_int_equal(count("*"), 1);
}

static void only_what_is_worth_it_is_kept(void **)
{
	put("a.db", "");
	SAVE("a.db");
	assert_int_equal(unlink("a.db"), 0);
	SAVE("a.db");
	assert_int_equal(count("*"), 2);
	put("b.db.pki.tar", "keys of b.db.gz");
	SAVE("b.db");
	assert_true(holds("b.db.bak.pki.tar", "keys of b.db.gz"));
}

static void keys_go_elsewhere_or_nowhere(void **)
{
	assert_int_equal(mkdir("keys", 0700), 0);
	SAVE("a.db");
	SAVE("./a.db", .keys_dir = "keys");
	SAVE("a.db", .keys_dir = "keys");
	assert_int_equal(count("{a.db.bak.pki.tar,keys/a.db.pki.tar,keys/a.db.bak.1.pki.tar}"), 3);
	assert_int_equal(count("{,keys/}*.tar"), 3);
	SAVE("b.db");
	SAVE("b.db", .omits_keys = true);
	assert_int_equal(count("b.db.pki.tar"), 0);
	assert_int_equal(count("b.db.bak{,.pki.tar}"), 2);
}

static void only_the_clusters_own_files_are_pruned(void **)
{
	static const char *const others[] = { OLD ".db", OLD ".db.pki.tar", OLD "-" THEIRS ".db", OLD "-" THEIRS ".db.pki.tar", "x" OLD "-" OURS ".db" };

	assert_int_equal(mkdir("keys", 0700), 0);
	for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++)
		put(others[i], "other");
	SAVE(".");
	SAVE(".", .keys_dir = "keys");
	SAVE(".", .keep = 2);
	assert_int_equal(count(NEW OURS ".db"), 2);
	assert_int_equal(count("{,keys/}" NEW OURS ".db.pki.tar"), 2);
	put("t-29990101T000000Z-" OURS ".db", "from a wrong clock");
	SAVE(".", .keys_dir = "keys", .keep = 1);
	assert_int_equal(count("{,keys/}" NEW OURS ".db*"), 2);
	assert_int_equal(count("t-2999*"), 0);
	for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++)
		assert_true(holds(others[i], "other"));
}

static void spoil_a_key(void)
{
	sim_file(s.nodes, "/etc/kubernetes/pki/sa.key", "no key", 0600);
}

static void without_all_keys_it_saves_the_data_and_fails(void **)
{
	SAVE(".");
	spoil_a_key();
	assert_int_equal(try_wish((struct snapshot_wish){ .path = ".", .keep = 1 }), -1);
	assert_non_null(strstr(why.msg, "but not all keys: m1: "));
	assert_int_equal(count("*.db{,.pki.tar}"), 4);
	SAVE("a.db", .omits_keys = true);
}

static void clusters_with_one_name_do_not_share_their_last_snapshot(void **)
{
	const struct inventory ours = { .endpoint_host = "a" }, theirs = { .endpoint_host = "b" };
	const struct run a = { .inv = &ours, .opt.log_dir = "." }, b = { .inv = &theirs, .opt.log_dir = "." };

	put("a.db", "data");
	run_write_stamp(&a, "a.db");
	auto_free char *own = run_find_stamp(&a), *other = run_find_stamp(&b);

	assert_true(holds(own, "/a.db"));
	assert_int_equal(count(other), 0);
}

/* ---- on a node ---- */

#define KEYS "/var/lib/hactl/snapshots/arriving/keys"

static int save_for_repair(struct run *r, struct err *err)
{
	return node_connect_all(r, err) < 0 || node_facts_all(r, err) < 0 ? -1 : snapshot_save(r->nodes, r->nodes + 1, "repair", err);
}

static bool has_run(int node, const char *text)
{
	const struct strs *ran = remote_fake_scripts(s.nodes[node].fake);

	for (size_t i = 0; i < ran->n; i++)
		if (strstr(ran->v[i], text))
			return true;
	return false;
}

static void a_repair_stores_both_on_a_node_and_prunes_the_others(void **)
{
	auto_free char *here = buf_text("%s/*.db*", dir);

	assert_int_equal(run_recipe_on(&s, save_for_repair, &told, &why), 0);
	assert_non_null(strstr(told.noted, "saved a snapshot of etcd as m1:"));
	assert_true(sim_text(s.nodes, "/var/lib/hactl/snapshots/arriving/data", &(mode_t){ 0 }) && has_run(0, "Z-" OURS ".db"));
	assert_string_equal(sim_text(s.nodes, KEYS, &(mode_t){ 0 }), "etc/kubernetes/pki/ca.crt");
	assert_true(has_run(2, "how='prune'") && !has_run(2, "how='keep'") && !has_run(1, "how='prune'"));
	assert_int_equal(count(here), 0);
}

static void a_missing_key_stops_no_repair(void **)
{
	spoil_a_key();
	assert_int_equal(run_recipe_on(&s, save_for_repair, &told, &why), 0);
	assert_non_null(strstr(told.warned, "the snapshot lacks some keys"));
}

static void another_node_takes_what_a_full_one_cannot(void **)
{
	remote_fake_answer(s.nodes[0].fake, "how='prepare'", 1, "", "free some space");
	assert_int_equal(run_recipe_on(&s, save_for_repair, &told, &why), 0);
	assert_non_null(strstr(told.noted, " as m3:"));
	remote_fake_answer(s.nodes[2].fake, "how='prepare'", 1, "", "free some space");
	assert_int_equal(run_recipe_on(&s, save_for_repair, &told, &why), -1);
	assert_non_null(strstr(why.msg, "cannot save a snapshot of etcd: m1: "));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_earlier_pair_is_whole_at_every_moment),
		TEST(a_damaged_snapshot_moves_nothing),
		TEST(only_what_is_worth_it_is_kept),
		TEST(keys_go_elsewhere_or_nowhere),
		TEST(only_the_clusters_own_files_are_pruned),
		TEST(without_all_keys_it_saves_the_data_and_fails),
		TEST(clusters_with_one_name_do_not_share_their_last_snapshot),
		TEST(a_repair_stores_both_on_a_node_and_prunes_the_others),
		TEST(a_missing_key_stops_no_repair),
		TEST(another_node_takes_what_a_full_one_cannot),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}

/* Snapshots of etcd. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>
#include <openssl/sha.h>

#include "../steps/apply.h"
#include "../untar.h"
#include "base/file.h"
#include "cluster/etcd.h"
#include "run/connect.h"
#include "snapshot/backup.h"
#include "stream.h"

static char *path_of(const char *name)
{
	char *path;

	assert_true(asprintf(&path, "%s/%s", dir, name) > 0);
	return path;
}

static bool with_pki;

static int save(struct run *r, struct err *err)
{
	auto_free char *path = path_of("snapshot");
	const struct snapshot_wish wish = { .path = path, .omits_keys = !with_pki };
	AUTO(snapshot_backup_release) struct snapshot_backup b = { .size = 0 };
	struct node *n;

	if (node_connect_all(r, err) < 0 || node_facts_all(r, err) < 0)
		return -1;
	n = cluster_choose_member(r, err);
	if (!n || snapshot_back_up(n, &wish, &b, err) < 0)
		return -1;
	assert_int_equal(b.size, sizeof(database));
	return 0;
}

/* Reads a file and removes it. */
static void take(const char *name, struct buf *b)
{
	auto_free char *path = path_of(name);
	auto_err struct err err = ERR_INIT;
	struct stat st;

	assert_int_equal(stat(path, &st), 0);
	assert_int_equal(st.st_mode & 07777, 0600);
	assert_int_equal(file_read(path, 1 << 20, b, &err), 0);
	assert_int_equal(unlink(path), 0);
}

static void take_database(void)
{
	auto_buf struct buf file = BUF_INIT;

	take("snapshot", &file);
	assert_int_equal(file.len, sizeof(database));
	assert_memory_equal(file.data, database, sizeof(database));
}

static void a_snapshot_comes_from_a_member_that_does_not_lead(void **state)
{
	auto_buf struct buf answer = BUF_INIT;
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	snapshot_stream(&answer);
	s.snapshot = &answer;
	if (run_recipe_on(&s, save, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_int_equal(s.copied, 2);
	take_database();
	sim_stop(&s);
}

static void with_pki_a_tar_beside_it_has_all_keys(void **state)
{
	static const char *const names[] = {
		"etc/kubernetes/pki/ca.key",      "etc/kubernetes/pki/sa.key",
		"etc/kubernetes/pki/etcd/ca.key", "etc/kubernetes/pki/front-proxy-ca.key",
		"etc/kubernetes/enc.yaml",        "SHA256SUMS",
	};
	auto_buf struct buf answer = BUF_INIT, file = BUF_INIT;
	auto_err struct err err = ERR_INIT;
	struct tar_member m;
	struct told told;
	size_t found = 0;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	for (int i = 0; i < SIM_NODES; i++)
		sim_file(&s.nodes[i], "/etc/kubernetes/enc.yaml", "kind: EncryptionConfiguration\n",
			 0600);
	s.encrypts = true;
	snapshot_stream(&answer);
	s.snapshot = &answer;
	with_pki = true;
	if (run_recipe_on(&s, save, &told, &err) < 0)
		fail_msg("%s", err.msg);
	with_pki = false;
	take_database();
	take("snapshot" SNAPSHOT_PKI_SUFFIX, &file);
	const char *at = file.data;
	size_t left = file.len;

	while (untar_next(&at, &left, &m))
		for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
			found += !strcmp(m.name, names[i]);
	assert_int_equal(found, sizeof(names) / sizeof(*names));
	sim_stop(&s);
}

/* The end of the tests also checks that no file is left. */
static void nothing_is_saved_that_is_damaged_or_cut_off(void **state)
{
	static const struct buf none, text = { (char *)"no message", 10, 11 };
	auto_buf struct buf whole = BUF_INIT, bad = BUF_INIT, cut = BUF_INIT, odd = BUF_INIT;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	snapshot_stream(&whole);
	buf_add(&bad, whole.data, whole.len);
	bad.data[100] ^= 1;
	buf_add(&cut, whole.data, whole.len - 100);
	buf_add(&odd, "\0\0\0\0\2\x1a\7", 7); /* a blob that is longer than its message */
	const struct {
		const struct buf *answer;
		const char *grpc, *says;
	} cases[] = {
		{ &bad, NULL, "damaged" }, { &cut, NULL, "not a complete snapshot" },
		{ &cut, "13\r\nGrpc-Message: disk\t error", "ended the snapshot: disk  error" },
		{ &cut, "", "unexpected answer" }, { &none, NULL, "not a complete snapshot" },
		{ &text, NULL, "not a snapshot" }, { &odd, NULL, "not a snapshot" },
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		auto_err struct err err = ERR_INIT;
		struct told told;

		s.snapshot = cases[i].answer;
		s.grpc = cases[i].grpc;
		assert_int_equal(run_recipe_on(&s, save, &told, &err), -1);
		if (!strstr(err.msg, cases[i].says))
			fail_msg("'%s' instead of '%s'", err.msg, cases[i].says);
		assert_non_null(strstr(err.msg, "from m2: "));
	}
	sim_stop(&s);
}

static void no_snapshot_is_taken_of_two_clusters(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.nodes[2].foreign = true;
	assert_int_equal(run_recipe_on(&s, save, &told, &err), -1);
	assert_int_equal(err.kind, ERR_UNHEALTHY);
	sim_stop(&s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_snapshot_comes_from_a_member_that_does_not_lead),
		cmocka_unit_test(with_pki_a_tar_beside_it_has_all_keys),
		cmocka_unit_test(nothing_is_saved_that_is_damaged_or_cut_off),
		cmocka_unit_test(no_snapshot_is_taken_of_two_clusters),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}

/* What a restore learns from a snapshot, before and after it replaces the data. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <openssl/evp.h>

#include "../steps/apply.h"
#include "base/file.h"
#include "database.h"
#include "keys/ring.h"
#include "snapshot/bolt.h"
#include "snapshot/content.h"
#include "snapshot/snapshot.h"

#define SECRET "/registry/secrets/default/payroll"
#define MAP "/registry/configmaps/kube-system/kubeadm-config"
#define KEY "0123456789abcdef"
#define KEY_BASE64 "MDEyMzQ1Njc4OWFiY2RlZg=="
#define OTHER_BASE64 "ZmVkY2JhOTg3NjU0MzIxMA=="
#define CONFIG(providers) "resources: [{resources: [secrets], providers: [" providers "]}]"
#define WITH(provider, name, secret) "{" provider ": {keys: [{name: " name ", secret: " secret "}]}}"

static unsigned char file[DB_SIZE + SHA256_DIGEST_LENGTH];
static struct snapshot_source source;
static char path[64];
static struct sim s;
static struct err why;

static void save(size_t len)
{
	auto_err struct err err = ERR_INIT;

	assert_int_equal(file_write(path, file, len, 0600, &err), 0);
}

static void make(const struct db_change *changes)
{
	db_write(changes, file);
	save(sizeof(file));
}

static bool read_content(struct snapshot_content *c)
{
	auto_close int fd = open(path, O_RDONLY);

	return snapshot_read(fd, c);
}

static void only_the_last_version_of_a_key_counts(void **state)
{
	struct snapshot_content c;

	(void)state;
	make((struct db_change[]){ { .key = SECRET, .value = "k8s:enc:aescbc:v1:old:x" },
				   { .key = SECRET "2", .value = "plain" },
				   { .key = MAP, .value = "kind: x\nkubernetesVersion: v1.33.4\nnetworking:" },
				   { .key = SECRET, .value = "k8s:enc:kms:v2:vault:x" },
				   { .key = "/registry/masterleases/a", .value = "x", .expires = true },
				   { .key = SECRET "2" },
				   { 0 } });
	assert_true(read_content(&c));
	assert_int_equal(c.revision, 6);
	assert_string_equal(c.witness, SECRET);
	assert_int_equal(c.witness_revision, 4);
	assert_string_equal(c.version, "v1.33.4");
	assert_false(c.plain_secrets);
	assert_int_equal(c.nsamples, 1);
	assert_string_equal(c.samples[0].name, "vault");
	snapshot_content_release(&c);
}

/* The sanitizers judge the reads. */
static void a_damaged_file_is_read_within_its_bounds(void **state)
{
	int refused = 0;

	(void)state;
	make((struct db_change[]){ { .key = SECRET, .value = "k8s:enc:aescbc:v1:key1:x" }, { 0 } });
	auto_close int fd = open(path, O_RDWR);

	for (int at = 2 * DB_PAGE; at < 3 * DB_PAGE + 640; at++) {
		struct snapshot_content c;

		assert_int_equal(pwrite(fd, (unsigned char[]){ ~file[at] }, 1, at), 1);
		refused += !snapshot_read(fd, &c);
		snapshot_content_release(&c);
		assert_int_equal(pwrite(fd, file + at, 1, at), 1);
	}
	assert_in_range(refused, 20, 100);
}

static void count_value(void *ctx, struct bolt_bytes key, struct bolt_bytes value)
{
	(void)key;
	*(size_t *)ctx += value.len;
}

static void values_that_overlap_are_read_no_longer_than_the_file(void **state)
{
	static char zeros[2000];
	size_t read = 0;

	(void)state;
	make((struct db_change[]){ { 0 } });
	for (size_t i = 0; i < 100; i++)
		db_element(file + 3 * DB_PAGE, i, &(size_t){ 2000 }, "k", 1, &(struct buf){ zeros, sizeof(zeros), 0 });
	assert_false(bolt_each((struct bolt_bytes){ file, DB_SIZE }, "key", count_value, &read));
	assert_in_range(read, 1, DB_SIZE);
}

static void a_copy_without_a_checksum_needs_an_option_and_all_its_pages(void **state)
{
	auto_err struct err copy = ERR_INIT, cut = ERR_INIT;
	int64_t size;

	(void)state;
	make((struct db_change[]){ { .key = MAP, .value = "x" }, { 0 } });
	save(DB_SIZE);
	assert_int_equal(snapshot_open(path, false, &size, &copy), -1);
	assert_non_null(strstr(copy.msg, "--skip-hash-check"));
	assert_int_equal(close(snapshot_open(path, true, &size, &cut)), 0);
	save(DB_SIZE - DB_PAGE);
	assert_int_equal(snapshot_open(path, true, &size, &cut), -1);
	assert_non_null(strstr(cut.msg, "not a complete snapshot"));
}

/* ---- on a cluster ---- */

static int recipe(struct run *r, struct err *err)
{
	return snapshot_restore(r, &source, err);
}

static int restore(void)
{
	struct told told;

	err_clear(&why);
	return run_recipe_on(&s, recipe, &told, &why);
}

static void assert_refused(const char *text)
{
	assert_int_equal(restore(), -1);
	if (!strstr(why.msg, text))
		fail_msg("%s", why.msg);
	assert_int_equal(s.unpacked, 0);
	assert_true(s.nodes[0].etcd && s.nodes[1].etcd);
}

static void configure(const char *text)
{
	s.encrypts = true;
	for (int i = 0; i < SIM_NODES; i++)
		sim_file(&s.nodes[i], "/etc/kubernetes/enc.yaml", text, 0600);
}

static void make_encrypted(bool gcm)
{
	EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
	unsigned char value[128] = { 0 };
	int len = sprintf((char *)value, "k8s:enc:%s:v1:key1:", gcm ? "aesgcm" : "aescbc"), n;

	EVP_EncryptInit(c, gcm ? EVP_aes_128_gcm() : EVP_aes_128_cbc(), (const unsigned char *)KEY, value + len);
	len += gcm ? 12 : 16;
	if (gcm)
		EVP_EncryptUpdate(c, NULL, &n, (const unsigned char *)SECRET, strlen(SECRET));
	EVP_EncryptUpdate(c, value + len, &n, (const unsigned char *)"k8s\0object", 10);
	len += n;
	EVP_EncryptFinal(c, value + len, &n);
	len += gcm ? 16 * EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_GET_TAG, 16, value + len) : n;
	EVP_CIPHER_CTX_free(c);
	make((struct db_change[]){ { .key = SECRET, .value = (char *)value, .len = len }, { 0 } });
}

static void the_api_servers_must_have_the_keys_of_the_snapshot(void **state)
{
	(void)state;
	s.dry_run = true;
	for (int gcm = 0; gcm < 2; gcm++) {
		make_encrypted(gcm);
		s.encrypts = false;
		assert_refused("--encryption-provider-config does not have that key");
		configure(CONFIG(WITH("aescbc", "key2", KEY_BASE64) "," WITH("aesgcm", "key2", KEY_BASE64)));
		assert_refused("encrypted with the key 'key1'");
		configure(CONFIG(WITH("aescbc", "key1", OTHER_BASE64) "," WITH("aesgcm", "key1", OTHER_BASE64)));
		assert_refused("encrypted with the key 'key1'");
		configure(CONFIG(WITH("aescbc", "key1", KEY_BASE64) "," WITH("aesgcm", "key1", KEY_BASE64)));
		assert_int_equal(restore(), 0);
	}
	make((struct db_change[]){ { .key = SECRET, .value = "k8s" }, { 0 } });
	assert_refused("add 'identity: {}'");
}

static void an_api_server_without_encryption_gets_the_retired_key(void **state)
{
	static const char manifest[] = "/etc/kubernetes/manifests/kube-apiserver.yaml";
	static struct keys_ring ring = { .serial = 6, .n = 1, .v = { { "hactl-20270101T000000Z-aB12", "Yg==" } } };
	auto_buf struct buf text = BUF_INIT;

	(void)state;
	make((struct db_change[]){ { .key = SECRET, .value = "k8s:enc:secretbox:v1:hactl-20270101T000000Z-aB12:data" }, { 0 } });
	assert_refused("which the cluster does not have");
	keys_write(&ring, &text);
	sim_file(s.nodes, PLANE_SECRETS_FILE, text.data, 0600);
	sim_file(s.nodes, manifest, "  - command: [wrapper]\n", 0600);
	assert_refused("write its command as kubeadm does");
	sim_file(s.nodes, manifest, "  - command:\n    - kube-apiserver\n    - --v=1\n", 0600);
	s.range = "{\"kvs\":[{\"mod_revision\":\"1\"}]}";
	if (restore() < 0)
		fail_msg("%s", why.msg);
	assert_string_equal(sim_text(s.nodes, "/var/lib/hactl/restore/manifests/kube-apiserver.yaml", NULL),
			    "  - command:\n    - kube-apiserver\n"
			    "    - \"--encryption-provider-config=/etc/kubernetes/pki/" PLANE_SECRETS_FILE "\"\n    - --v=1\n");
	assert_non_null(strstr(sim_text(s.nodes, PLANE_SECRETS_FILE, NULL), "- {name: hactl-20270101T000000Z-aB12"));
}

static void releases_must_let_the_nodes_join_again(void **state)
{
	(void)state;
	make((struct db_change[]){ { .key = MAP, .value = "\nkubernetesVersion: " SIM_RELEASE "\n" }, { 0 } });
	assert_refused("found 1 problem");
	make((struct db_change[]){ { .key = MAP, .value = "\nkubernetesVersion: v" SIM_PREVIOUS_MINOR ".0\n" }, { 0 } });
	s.nodes[1].new_kubelet = 1;
	assert_refused("found 1 problem");
}

static void assert_warns(const char *config_map, const char *text)
{
	struct told told;

	make((struct db_change[]){ { .key = MAP, .value = config_map }, { 0 } });
	assert_int_equal(run_recipe_on(&s, recipe, &told, &why), 0);
	if (!strstr(told.warned, text))
		fail_msg("warned: %s", told.warned);
}

static void an_earlier_or_unknown_release_is_named(void **state)
{
	(void)state;
	err_clear(&why);
	s.dry_run = true;
	assert_warns("other", "cannot read the snapshot's release");
	assert_null(snapshot_version(path));
	assert_warns("\nkubernetesVersion: " SIM_EARLIER "\n", SIM_EARLIER ", and the control plane stays");
	make((struct db_change[]){ { .key = MAP, .value = "\nkubernetesVersion: v1.34.3\n" }, { 0 } });
	assert_refused("found 1 problem");
	err_clear(&why);
	source.skips_release = true;
	assert_warns("\nkubernetesVersion: v1.17.3\n", "skips a minor release");
	auto_free char *version = snapshot_version(path);

	assert_string_equal(version, "v1.17.3");
}

static void a_restore_succeeds_only_if_etcd_serves_the_snapshot(void **state)
{
	(void)state;
	make((struct db_change[]){ { .key = MAP, .value = "x" }, { 0 } });
	s.range = "{\"kvs\":[{\"mod_revision\":\"9\"}]}";
	assert_int_equal(restore(), -1);
	assert_non_null(strstr(why.msg, "etcd does not serve the snapshot's data"));
	assert_true(s.nodes[1].etcd_data);
	s.range = "{\"kvs\":[{\"mod_revision\":\"1\"}]}";
	s.api.off = "127.0.1.11";
	assert_int_equal(restore(), -1);
	assert_non_null(strstr(why.msg, "the API server is not ready"));
	s.api.off = NULL;
	assert_int_equal(restore(), 0);
}

static void a_silent_survivor_may_be_the_newest(void **state)
{
	(void)state;
	source = (struct snapshot_source){ .member = "m1" };
	s.nodes[0].off = s.nodes[2].off = s.nodes[2].gone = true;
	assert_refused("cannot tell which of 2 members has the newest data: etcd on m1 does not answer");
	source.member = "m2";
	assert_refused("etcd on m1 does not answer");
	source.unchecked = true;
	assert_int_equal(restore(), 0);
}

static void etcd_must_be_in_reach_afterwards(void **state)
{
	(void)state;
	make((struct db_change[]){ { .key = MAP, .value = "x" }, { 0 } });
	s.nodes[0].certs = SIM_ENDED;
	assert_refused("certificate apiserver.crt has expired");
}

static int start_cluster(void **state)
{
	(void)state;
	sim_start_with(&s, SIM_PREVIOUS);
	assert_applies(&s, true);
	s.helpers = true;
	source = (struct snapshot_source){ .file = path };
	return 0;
}

static int stop(void **state)
{
	(void)state;
	err_clear(&why);
	sim_stop(&s);
	return 0;
}

static int begin(void **state)
{
	return setup(state) < 0 || snprintf(path, sizeof(path), "%s/snapshot.db", dir) < 0 ? -1 : 0;
}

static int end(void **state)
{
	return unlink(path) < 0 ? -1 : cleanup(state);
}

#define RUNNING(name) cmocka_unit_test_setup_teardown(name, start_cluster, stop)

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_last_version_of_a_key_counts),
		cmocka_unit_test(a_damaged_file_is_read_within_its_bounds),
		cmocka_unit_test(values_that_overlap_are_read_no_longer_than_the_file),
		cmocka_unit_test(a_copy_without_a_checksum_needs_an_option_and_all_its_pages),
		RUNNING(the_api_servers_must_have_the_keys_of_the_snapshot),
		RUNNING(an_api_server_without_encryption_gets_the_retired_key),
		RUNNING(releases_must_let_the_nodes_join_again),
		RUNNING(an_earlier_or_unknown_release_is_named),
		RUNNING(a_restore_succeeds_only_if_etcd_serves_the_snapshot),
		RUNNING(a_silent_survivor_may_be_the_newest),
		RUNNING(etcd_must_be_in_reach_afterwards),
	};

	return cmocka_run_group_tests(tests, begin, end);
}

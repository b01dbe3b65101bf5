/* Whole commands on a guest whose API servers read their keys when they start. At every moment, each must be able to read all Secrets. */
#include "../hosted/world.h"

#include <sys/stat.h>

#include "keys/keys.h"
#include "snapshot/restore.h"

#define SECRETS 30
#define RING ETC "pki/" PLANE_SECRETS_FILE
#define ON GUEST_YAML "security: {encryptSecrets: true}\n"
#define OFF GUEST_YAML "security: {encryptSecrets: false}\n"
#define ROTATE "keys rotate secrets"

static struct model {
	struct keys_ring loaded[SIM_NODES];
	char stored[SECRETS][40], saved[SECRETS][40]; /* the name of each one's key, or "" */
	int unreadable, rewrites, defrags;
	int refused, ignored; /* the number of such a Secret, or 0 */
	int status;           /* and this answer, for each tenth Secret; or 0 */
	const char *answer;
	bool passes_trial;
	int dies_at;          /* all requests fail after so many writes; 0: never */
} m;

static void read_record(struct keys_ring *ring)
{
	auto_json json_t *files = hosted_unpack(json_object_get(world.hosts, SPACE "/secrets/files"));
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf text = BUF_INIT;

	assert_int_equal(pki_base64_decode(kube_text(files, RING), strlen(kube_text(files, RING)), &text, &err), 0);
	assert_true(keys_parse(&text, ring));
}

static const char *writer(int host)
{
	return keys_writer(&m.loaded[host]) ? m.loaded[host].v->name : "";
}

static bool reads(const struct keys_ring *ring, const char *name)
{
	const struct keys_key *key = keys_find(ring, name);

	return *name ? key && key < ring->v + ring->active : ring->plain != KEYS_NO_PLAIN;
}

static void start_server(int host)
{
	keys_wipe(&m.loaded[host]);
	if (world_mentions(world_pod("control-plane", host), "config=" RING))
		read_record(&m.loaded[host]);
	if (world_mentions(json_object_get(world.hosts, SPACE "/configmaps/cluster"), "restoring\": \"yes"))
		memcpy(m.stored, m.saved, sizeof(m.stored));
	for (int i = 0; i < SECRETS && !json_object_size(world.guest); i++)
		snprintf(m.stored[i], sizeof(*m.stored), "%s", writer(host));
	for (int i = 0; i < SECRETS; i++)
		m.unreadable += !reads(&m.loaded[host], m.stored[i]);
	for (int other = 0; other < SIM_NODES; other++)
		if (world_pod("control-plane", other))
			m.unreadable += !reads(&m.loaded[host], writer(other)) + !reads(&m.loaded[other], writer(host));
}

static json_t *encode(const char *text)
{
	auto_buf struct buf base64 = BUF_INIT;

	pki_base64_encode(text, strlen(text), &base64);
	return json_string(base64.data);
}

static int range(const struct kube_request *q, struct buf *out)
{
	auto_json json_t *asked = json_loadb(q->body, q->len, 0, NULL), *pairs = json_array(), *answer = json_pack("{s:O}", "kvs", pairs);
	size_t limit = (size_t)json_integer_value(json_object_get(asked, "limit"));
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf after = BUF_INIT;

	assert_int_equal(pki_base64_decode(kube_text(asked, "key"), strlen(kube_text(asked, "key")), &after, &err), 0);
	if (!strcmp(buf_str(&after), "/registry/namespaces/kube-system"))
		json_array_append_new(pairs, json_pack("{s:s}", "mod_revision", "3"));
	for (int i = 0; i < SECRETS && json_array_size(pairs) < limit; i++) {
		auto_free char *key = buf_text("/registry/secrets/team/s%02d", i),
			       *value = buf_text("k8s%s%s:%200s", *m.stored[i] ? ":enc:secretbox:v1:" : "", m.stored[i], "");

		if (strcmp(key, buf_str(&after)) > 0)
			json_array_append_new(pairs, json_pack("{s:o, s:o}", "key", encode(key), "value", encode(value)));
	}
	return store_reply(out, 200, answer);
}

static int hear(int port, const struct kube_request *q, struct buf *out)
{
	const char *secret = strstr(q->path, "/team/secrets/s");
	int number = secret ? (int)strtol(secret + 15, NULL, 10) : 0;

	(void)port;
	if ((m.dies_at && world.writes >= m.dies_at) || (number && number == m.refused))
		return store_reply(out, 400, NULL);
	m.defrags += strstr(q->path, "/defragment") != NULL;
	if (!secret)
		return strstr(q->path, "/kv/range") ? range(q, out) : 0;
	if (m.status && number % 10 == 1 && !(m.passes_trial && strstr(q->path, "dryRun"))) {
		buf_puts(out, m.answer);
		return m.status;
	}
	if (!strstr(q->path, "dryRun") && !(number && number == m.ignored)) {
		snprintf(m.stored[number], sizeof(*m.stored), "%s", writer(number % SIM_NODES));
		world.writes += ++m.rewrites % 10 == 0;
	}
	return store_reply(out, 200, NULL);
}

typeof(snapshot_read) __wrap_snapshot_read;

bool __wrap_snapshot_read(int fd, struct snapshot_content *out)
{
	(void)fd;
	*out = (struct snapshot_content){ .revision = 5, .plain_secrets = !**m.saved };
	if (**m.saved)
		out->samples[out->nsamples++] = (struct snapshot_sample){ .provider = strs_copy("secretbox"), .name = strs_copy(*m.saved) };
	return true;
}

static void create(const char *file)
{
	memset(&m, 0, sizeof(m));
	world.heard = hear;
	world.started = start_server;
	world_write("hactl.yaml", file);
	hactl(0, "apply");
}

static void save(const char *command)
{
	hactl(0, command);
	memcpy(m.saved, m.stored, sizeof(m.saved));
}

static void assert_settled(size_t active, size_t keys)
{
	static struct keys_ring ring;

	read_record(&ring);
	assert_int_equal(ring.n, keys);
	for (size_t i = 0; i < ring.n; i++)
		assert_null(strstr(buf_str(&world.said), ring.v[i].secret));
	for (int i = 0; i < SIM_NODES; i++)
		assert_true(m.loaded[i].active == active && reads(&m.loaded[i], "") == !active);
	for (int i = 0; i < SECRETS; i++)
		assert_string_equal(m.stored[i], active ? ring.v->name : "");
	assert_int_equal(m.unreadable, 0);
	hactl(0, "diff");
}

static void assert_refused(int status, const char *command, const char *text)
{
	hactl(status, command);
	assert_said(text);
	assert_int_equal(world.writes, 0);
}

static void encryption_goes_on_and_off(void **state)
{
	(void)state;
	create(OFF);
	save("etcd snapshot plain.db");
	assert_refused(ERR_CONFIG, ROTATE, "encryptSecrets");
	world_write("hactl.yaml", ON);
	assert_refused(ERR_CHANGE, "diff", "Secrets are not encrypted");
	assert_refused(ERR_CHANGE, "apply --reconfigure --dry-run", "stage 3 of 3");
	m.refused = 25;
	assert_refused(ERR_FAILED, "apply --reconfigure", "the Secret team/s25");
	m.refused = 0;
	hactl(0, "apply --reconfigure");
	assert_settled(1, 1);
	assert_true(m.rewrites == SECRETS && m.defrags == SIM_NODES);
	hactl(0, "etcd restore plain.db --yes-destroy a");
	world_write("hactl.yaml", OFF);
	hactl(0, "apply --reconfigure");
	assert_settled(0, 1);
	assert_false(world_mentions(world_pod("control-plane", 0), "encryption-provider-config"));
}

/* With the last stage in the record and all servers alike, the next rotation is another one. */
static bool has_ended_with_key(size_t number)
{
	static struct keys_ring ring;

	read_record(&ring);
	for (int i = 0; i < SIM_NODES; i++)
		if (!json_equal(json_find(world_pod("control-plane", i), "metadata.labels"),
				json_find(json_object_get(world.hosts, SETS "control-plane"), "spec.template.metadata.labels")))
			return false;
	return ring.n == number && !ring.stage;
}

static void a_rotation_continues_wherever_it_ends(void **state)
{
	(void)state;
	create(ON);
	assert_refused(ERR_CHANGE, ROTATE " --dry-run", "stage 3 of 3");
	hactl(0, ROTATE);
	int writes = world.writes;
	size_t keys = 2;

	assert_settled(1, keys);
	for (int at = 3 + sample_first(writes - 7); at < writes - 4; at += kill_stride(writes, writes / 4)) {
		m.dies_at = at;
		hactl(-1, ROTATE);
		m.dies_at = 0;
		keys += has_ended_with_key(keys + 1);
		hactl(0, ROTATE);
		assert_settled(1, ++keys);
	}
}

static void no_key_retires_while_etcd_has_a_secret_of_it(void **state)
{
	(void)state;
	create(ON);
	m.ignored = 29;
	hactl(-1, ROTATE);
	assert_said("the Secret team/s29 in its earlier form");
	assert_refused(0, "keys status", "stage 2 of 3 is under way");
	world_write("hactl.yaml", OFF);
	assert_refused(ERR_FAILED, "apply --reconfigure", "finish it with 'hactl keys rotate secrets'");
	assert_int_equal(m.unreadable, 0);
}

static void snapshots_find_their_keys(void **state)
{
	(void)state;
	create(ON);
	hactl(0, "etcd snapshot --no-pki b.db");
	save("etcd snapshot a.db");
	hactl(0, ROTATE);
	hactl(0, "etcd restore b.db --yes-destroy a");
	assert_refused(ERR_CHANGE, "diff", "restored Secrets");
	hactl(0, "apply --reconfigure");
	assert_settled(1, 2);
	hactl(0, "reset --yes-destroy a");
	hactl(0, "apply");
	assert_refused(ERR_FAILED, "etcd restore b.db --yes-destroy a", "b.db.pki.tar");
	hactl(0, "etcd restore a.db --yes-destroy a");
	hactl(0, "reset --yes-destroy a");
	assert_int_equal(system("tar -xf a.db.pki.tar -C files etc"), 0);
	hactl(0, "apply");
	assert_string_equal(writer(0), *m.saved);
	json_object_del(json_object_get(world.hosts, SPACE "/secrets/files"), "data");
	hactl(0, "apply --reconfigure");
	hactl(0, ROTATE);
	assert_settled(1, 2);
}

static void a_missing_line_decrypts_nothing(void **state)
{
	(void)state;
	create(GUEST_YAML);
	assert_settled(1, 1);
	save("etcd snapshot a.db");
	world_write("hactl.yaml", GUEST_YAML "security:\n  encryptSecrets:\n  protect: false\n");
	assert_refused(0, "apply --reconfigure", "nothing to change");
	world_write("hactl.yaml", GUEST_YAML);
	hactl(0, ROTATE);
	hactl(0, "etcd restore a.db --yes-destroy a");
	hactl(0, "apply --reconfigure");
	assert_settled(1, 2);
	world_write("hactl.yaml", OFF);
	assert_refused(ERR_CHANGE, "apply --reconfigure --dry-run", "no longer encrypt");
}

static void an_off_outlasts_files_and_restores(void **state)
{
	(void)state;
	create(GUEST_YAML);
	save("etcd snapshot a.db");
	world_write("hactl.yaml", OFF);
	hactl(0, "apply --reconfigure");
	world_write("hactl.yaml", GUEST_YAML);
	hactl(0, "etcd restore a.db --yes-destroy a");
	hactl(0, "apply --reconfigure");
	assert_settled(0, 1);
}

static void a_decrypted_cluster_takes_an_encrypted_snapshot(void **state)
{
	(void)state;
	create(ON);
	save("etcd snapshot a.db");
	world_write("hactl.yaml", OFF);
	hactl(0, "apply --reconfigure");
	assert_refused(ERR_CHANGE, "etcd restore a.db --dry-run", "the snapshot's keys");
	hactl(0, "etcd restore a.db --yes-destroy a");
	hactl(0, "apply --reconfigure");
	assert_settled(0, 1);
	world_write("hactl.yaml", ON);
	hactl(0, "etcd restore a.db --yes-destroy a");
	assert_true(*writer(0) && strcmp(writer(0), *m.saved) != 0);
	hactl(0, "apply --reconfigure");
	assert_settled(1, 2);
}

static void each_secret_that_cannot_be_rewritten_is_named(void **state)
{
	static const struct {
		int status;
		const char *answer, *fix;
	} cases[] = {
		{ 409, "{\"message\": \"admission webhook denied the request\"}", "let webhooks" },
		{ 422, "{\"details\": {\"kind\": \"Secret\"}}", "correct the Secret" },
		{ 413, "{}", "smaller" },
		{ 404, "{\"details\": {\"kind\": \"namespaces\"}}", "'kubectl create namespace team'" },
	};

	(void)state;
	create(OFF);
	world_write("hactl.yaml", ON);
	m.status = 404;
	m.answer = "{\"details\": {\"kind\": \"secrets\"}}";
	hactl(ERR_CHANGE, "apply --reconfigure --dry-run");
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		m.status = cases[i].status;
		m.answer = cases[i].answer;
		assert_refused(ERR_FAILED, "apply --reconfigure", cases[i].fix);
		assert_said("team/s01");
		assert_said("team/s11");
		assert_said("team/s21");
	}
	m.passes_trial = true;
	hactl(ERR_FAILED, "apply --reconfigure");
	assert_said("'kubectl create namespace team'");
	assert_int_equal(m.rewrites, SECRETS - 3);
	m.status = 0;
	hactl(0, "apply --reconfigure");
	assert_settled(1, 1);
}

/* The Secret that has stopped the change needs no rewrite on the way back. */
static void assert_turns_back(const char *from, const char *to, size_t active)
{
	world_write("hactl.yaml", to);
	m.ignored = 29;
	hactl(-1, "apply --reconfigure");
	world_write("hactl.yaml", from);
	hactl(0, "apply --reconfigure");
	assert_settled(active, 1);
}

static void an_unfinished_encryption_turns_back(void **state)
{
	(void)state;
	create(OFF);
	assert_turns_back(OFF, ON, 0);
}

static void an_unfinished_decryption_turns_back(void **state)
{
	(void)state;
	create(ON);
	assert_turns_back(ON, OFF, 1);
}

static void a_users_file_is_left_alone(void **state)
{
	(void)state;
	assert_int_equal(mkdir("files" ETC "pki", 0700), 0);
	world_write("files" ETC "pki/own.yaml", "kind: EncryptionConfiguration\n");
	world_write("kubeadm.yaml", KUBEADM_YAML "apiServer: {extraArgs: [{name: encryption-provider-config, value: " ETC "pki/own.yaml}]}\n");
	create(ON);
	assert_false(world_mentions(world.hosts, PLANE_SECRETS_FILE));
	assert_refused(ERR_CONFIG, ROTATE, "your own encryption file");
	assert_refused(0, "keys status -o json", "\"encryption\":\"user\"");
	assert_refused(0, "apply --reconfigure", "nothing to change");
}

/* Nodes and .pki.tar files keep this format. */
static void a_stored_file_opens_and_an_edited_one_does_not(void **state)
{
	static struct keys_ring ring;
	auto_buf struct buf text = BUF_INIT;

	(void)state;
	buf_puts(&text, "#\n# state: 7 restore write\napiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\n"
			"resources:\n  - resources: [secrets]\n    providers:\n      - secretbox:\n          keys:\n"
			"            - {name: hactl-19700102T000000Z-aB12, secret: \"a+/=\"}\n      - identity: {}\n# retired: {name: b, secret: \"Yg==\"}\n");
	assert_true(keys_parse(&text, &ring));
	assert_true(ring.serial == 7 && ring.stage == KEYS_WRITE && ring.plain == KEYS_READS_PLAIN && ring.n == 2 && ring.active == 1);
	assert_int_equal(keys_made(ring.v), 86400);
	buf_puts(&text, "  - resources: [configmaps]\n");
	assert_false(keys_parse(&text, &ring));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WORLD_TEST(encryption_goes_on_and_off),
		WORLD_TEST(a_rotation_continues_wherever_it_ends),
		WORLD_TEST(no_key_retires_while_etcd_has_a_secret_of_it),
		WORLD_TEST(snapshots_find_their_keys),
		WORLD_TEST(a_missing_line_decrypts_nothing),
		WORLD_TEST(an_off_outlasts_files_and_restores),
		WORLD_TEST(a_decrypted_cluster_takes_an_encrypted_snapshot),
		WORLD_TEST(each_secret_that_cannot_be_rewritten_is_named),
		WORLD_TEST(an_unfinished_encryption_turns_back),
		WORLD_TEST(an_unfinished_decryption_turns_back),
		WORLD_TEST(a_users_file_is_left_alone),
		cmocka_unit_test(a_stored_file_opens_and_an_edited_one_does_not),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

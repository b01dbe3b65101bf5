/* Logging in with keys, from files and agents; also over OpenSSH. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <libssh2.h>
#include <pthread.h>

#include "../fake.h"
#include "sshd.h"

static struct sshd sshd;
static pid_t agent; /* 0: none runs */

#ifdef OVER_OPENSSH /* one of each kind, as ssh reads them itself */
#define PLAIN { "id", "p384-pkcs8", "rsa-pem" }
#define LOCKED { "l-ed25519", "l-pem" }
#define NODES 4
#else
#define PLAIN { "id", "p256", "p384", "p521", "p256-pem", "p384-pkcs8", "rsa", "rsa-long", "rsa-pem" }
#define LOCKED { "l-ed25519", "l-p256", "l-rsa", "l-pem", "l-pkcs8", "l-gcm", "l-chacha" }
#define NODES 16
#endif

/* sshd accepts all keys but those that begin with s. An RSA key takes long to make, so a sample writes one in all formats. */
static int setup(void **state)
{
	auto_err struct err err = ERR_INIT;

	(void)state;
	unsetenv("SSH_AUTH_SOCK");
	sshd_prepare(&sshd);
	SYSTEM("cd %s && exec >/dev/null && gen() { ssh-keygen -q -C '' -f \"$@\"; } && "
	       "gen p256 -N '' -t ecdsa && gen p384 -N '' -t ecdsa -b 384 && gen p521 -N '' -t ecdsa -b 521 && "
	       "gen p256-pem -N '' -t ecdsa -m PEM && gen p384-pkcs8 -N '' -t ecdsa -b 384 -m PKCS8 && "
	       "gen rsa -N '' -t rsa -b 2048 && rsa() { bits=$1 && shift && if [ \"$FULL\" ]; then gen \"$@\" -t rsa -b $bits; "
	       "else cp rsa $1 && cp rsa.pub $1.pub && ssh-keygen -q -p -f \"$@\"; fi; } && "
	       "rsa 3072 rsa-long -N '' && rsa 2048 rsa-pem -N '' -m PEM && "
	       "gen l-ed25519 -N secret -a 1 -t ed25519 && gen l-p256 -N secret -a 1 -t ecdsa && rsa 2048 l-rsa -N secret -a 1 && "
	       "rsa 2048 l-pem -N secret -m PEM && gen l-pkcs8 -N secret -t ecdsa -m PKCS8 && "
	       "gen l-gcm -N secret -a 1 -t ecdsa -Z aes256-gcm@openssh.com && "
	       "gen l-chacha -N secret -a 1 -t ed25519 -Z chacha20-poly1305@openssh.com && "
	       "cat *.pub >authorized_keys && gen slocked -N secret -a 1 -t ed25519 && "
	       "rm l-pem.pub l-chacha.pub p521.pub && for i in 1 2 3 4 5 6; do gen s$i -N '' -t ed25519; done",
	       sshd.dir);
	return ssh_init(&err);
}

static int teardown(void **state)
{
	(void)state;
	sshd_remove(&sshd);
	return 0;
}

static int stop(void **state)
{
	(void)state;
	sshd_stop(&sshd);
	if (agent > 0) {
		kill(agent, SIGTERM);
		waitpid(agent, NULL, 0);
	}
	agent = 0;
	unsetenv("SSH_AUTH_SOCK");
	return 0;
}

static void start(const char *extra)
{
	sshd_start(&sshd, extra);
	sshd_know(&sshd, "ed25519");
}

static void start_agent(const char *keys)
{
	auto_free char *path = sshd_path(&sshd, "agent");

	unlink(path);
	agent = fork();
	if (!agent) {
		(void)!freopen("/dev/null", "w", stdout);
		execlp("ssh-agent", "ssh-agent", "-D", "-a", path, NULL);
		_exit(127);
	}
	setenv("SSH_AUTH_SOCK", path, 1);
	/* The socket exists before the agent listens. ssh-add ends with 2 if it reaches none. */
	AWAIT(!system("ssh-add -l >/dev/null 2>&1; [ $? != 2 ]"));
	if (*keys)
		SYSTEM("cd %s && ssh-add -q %s 2>/dev/null", sshd.dir, keys);
}

/* A person who always gives the same answer. */
struct person {
	const char *answer;
	int asked;
};

static int reply(void *ctx, const char *prompt, bool echo, struct buf *answer, struct err *err)
{
	struct person *p = ctx;

	(void)err;
	assert_false(echo);
	assert_non_null(strstr(prompt, "assphrase"));
	p->asked++;
	buf_puts(answer, p->answer);
	return 0;
}

struct user {
	struct sshd_client client;
	char *files[8];
	struct err err;
	struct login_secrets *secrets;
};

/* keys: names apart by spaces. */
static void user_init(struct user *u, const char *keys, struct person *p)
{
	auto_free char *list = strdup(keys);
	char *place;
	size_t n = 0;

	memset(u, 0, sizeof(*u));
	sshd_client_init(&u->client, &sshd, "id");
	for (char *k = strtok_r(list, " ", &place); k; k = strtok_r(NULL, " ", &place))
		u->files[n++] = sshd_path(&sshd, k);
	u->secrets = login_secrets_new(p ? &(struct login_asker){ reply, p } : NULL);
	u->client.login.identity_files = (const char *const *)u->files;
	u->client.login.secrets = u->secrets;
}

static void user_release(struct user *u)
{
	for (size_t i = 0; u->files[i]; i++)
		free(u->files[i]);
	login_secrets_free(u->secrets);
	sshd_client_release(&u->client);
	err_clear(&u->err);
}
#define auto_user AUTO(user_release)

static void assert_in(struct user *u)
{
	struct remote *r = log_in(&u->client.login, &u->err);

	if (!r)
		fail_msg("%s: %s", u->files[0] ? u->files[0] : "no file", u->err.msg);
	remote_close(r);
}

static void assert_out(struct user *u, const char *said)
{
	err_clear(&u->err);
	assert_null(log_in(&u->client.login, &u->err));
	assert_int_equal(u->err.kind, ERR_CONNECT);
	if (!strstr(u->err.msg, said))
		fail_msg("%s", u->err.msg);
}

static void keys_of_every_type_and_format_log_in(void **state)
{
	static const char *const keys[] = PLAIN;

	(void)state;
	start(NULL);
	for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i += (size_t)sample(2, 1)) {
		auto_user struct user u;

		user_init(&u, keys[i], NULL);
		assert_in(&u);
	}
}

static void encrypted_keys_are_asked_for_once_and_log_in(void **state)
{
	static const char *const keys[] = LOCKED;

	(void)state;
	start(NULL);
	for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i += (size_t)sample(2, 1)) {
		struct person person = { "secret", 0 };
		auto_user struct user u;

		user_init(&u, keys[i], &person);
		assert_in(&u);
		assert_in(&u);
		assert_int_equal(person.asked, 1);
	}
}

static void a_wrong_passphrase_is_asked_three_times_and_then_never(void **state)
{
	struct person person = { "wrong", 0 };
	auto_user struct user u;

	(void)state;
	start(NULL);
	user_init(&u, "l-p256", &person);
	assert_out(&u, "127.0.0.1");
	assert_int_equal(person.asked, 3);
	assert_out(&u, "127.0.0.1");
	assert_int_equal(person.asked, 3);
}

static void *connect_once(void *login)
{
	auto_err struct err err = ERR_INIT;
	struct remote *r = log_in(login, &err);

	if (!r)
		print_error("%s\n", err.msg);
	return r;
}

static void many_nodes_share_one_question(void **state)
{
	const int n = sample(4, NODES);
	struct person person = { "secret", 0 };
	auto_user struct user u;
	pthread_t threads[NODES];
	void *r[NODES];

	(void)state;
	start(NULL);
	user_init(&u, "l-ed25519", &person);
	for (int i = 0; i < n; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, connect_once, &u.client.login), 0);
	for (int i = 0; i < n; i++)
		pthread_join(threads[i], &r[i]);
	for (int i = 0; i < n; i++) {
		assert_non_null(r[i]);
		remote_close(r[i]);
	}
	assert_int_equal(person.asked, 1);
}

static void the_agent_logs_in_with_every_type(void **state)
{
	static const char *const keys[] = { "id", "p256", "p384", "rsa" };

	(void)state;
	start(NULL);
	start_agent("");
	for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
		auto_user struct user u;

		SYSTEM("ssh-add -qD 2>/dev/null; ssh-add -q %s/%s", sshd.dir, keys[i]);
		user_init(&u, "", NULL);
		u.client.login.identity_files = NULL;
		assert_in(&u);
	}
}

static void the_agent_is_the_one_that_was_named(void **state)
{
	auto_free char *socket = sshd_path(&sshd, "agent");
	auto_user struct user u;

	(void)state;
	start(NULL);
	start_agent("id");
	user_init(&u, "s1", NULL);
	assert_in(&u);
	u.client.login.identities_only = true;
	assert_out(&u, "login refused");
	u.client.login.identities_only = false;
	u.client.login.identity_agent = "none";
	assert_out(&u, "login refused");
	unsetenv("SSH_AUTH_SOCK");
	u.client.login.identity_agent = socket;
	assert_in(&u);
	setenv("ANOTHER_SOCK", socket, 1);
	u.client.login.identity_agent = "$ANOTHER_SOCK";
	assert_in(&u);
}

static void a_login_that_is_not_root_uses_sudo(void **state)
{
	auto_user struct user u;
	struct remote *r;

	(void)state;
	start(NULL);
	user_init(&u, "id", NULL);
	r = log_in(&u.client.login, &u.err);
	assert_non_null(r);
	assert_int_equal(r->root, strcmp(sshd.user, "root") ? REMOTE_ROOT_AUTO : REMOTE_ROOT_NONE);
	remote_close(r);
}

/* As hardening guides set them up, and what each version of libssh2 has in common with them; OpenSSH has all. */
static const struct server {
	const char *config;
	bool with_1_10, with_1_11;
} servers[] = {
	{ "MACs hmac-sha2-256-etm@openssh.com,hmac-sha2-512-etm@openssh.com\nCiphers aes256-ctr", false, true },
	{ "Ciphers aes256-gcm@openssh.com", false, true },
	{ "Ciphers chacha20-poly1305@openssh.com", false, true },
	{ "HostKeyAlgorithms rsa-sha2-512", false, true },
	{ "KexAlgorithms sntrup761x25519-sha512@openssh.com", false, false },
	{ "KexAlgorithms diffie-hellman-group14-sha256", true, true },
	{ "KexAlgorithms ecdh-sha2-nistp521\nMACs hmac-sha2-512\nCiphers aes128-ctr", true, true },
	{ "HostKeyAlgorithms ecdsa-sha2-nistp256", true, true },
	{ "RekeyLimit 1M", true, true },
};

static bool is_reached(const struct server *s)
{
#ifdef OVER_OPENSSH
	return s->config;
#else
	return libssh2_version(0x010b00) ? s->with_1_11 : s->with_1_10;
#endif
}

static void servers_of_hardening_guides_are_reached(void **state)
{
	const size_t size = (size_t)sample(1500000, 5000000); /* more than RekeyLimit */
	auto_free char *script = buf_text("head -c %zu /dev/zero", size);
	const struct remote_cmd cmd = { .script = script, .max_output = 6 << 20, .timeout_ms = HANG_MS };

	(void)state;
	SYSTEM("cd %s && cp rsa host_rsa && cp rsa.pub host_rsa.pub && cp host_ed25519 kept", sshd.dir);
	for (size_t i = 0; i < sizeof(servers) / sizeof(*servers); i += (size_t)sample(2, 1)) {
		const struct server *s = &servers[i];
		bool rsa = strstr(s->config, "rsa-sha2");
		auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
		auto_user struct user u;
		struct remote *r;

		SYSTEM("cd %s && cp %s host_ed25519", sshd.dir, rsa ? "host_rsa" : "kept");
		sshd_start(&sshd, s->config);
		sshd_know(&sshd, rsa ? "rsa" : strstr(s->config, "Algorithms ecdsa") ? "ecdsa" : "ed25519");
		user_init(&u, "id", NULL);
		r = log_in(&u.client.login, &u.err);
		if (!r != !is_reached(s))
			fail_msg("%s: %s", s->config, u.err.msg);
		if (r) {
			r->root = REMOTE_ROOT_NONE;
			if (remote_run(r, &cmd, &res, &u.err) < 0 || res.out.len != size)
				fail_msg("%s: %s", s->config, u.err.msg);
		}
		remote_close(r);
		sshd_stop(&sshd);
	}
	SYSTEM("cd %s && cp kept host_ed25519", sshd.dir);
}

#ifndef OVER_OPENSSH

/* A run that means to test a version must not test another. */
static void the_version_is_the_one_that_is_meant(void **state)
{
	const char *meant = getenv("HACTL_TEST_LIBSSH2");

	(void)state;
	print_message("libssh2 %s\n", libssh2_version(0));
	assert_true(!meant || strstr(libssh2_version(0), meant));
}

static void nobody_is_asked_about_a_key_that_sshd_does_not_take(void **state)
{
	struct person person = { "secret", 0 };
	auto_user struct user u;

	(void)state;
	start(NULL);
	user_init(&u, "slocked", &person);
	assert_out(&u, "/slocked (ssh-ed25519)");
	assert_int_equal(person.asked, 0);
}

static void a_refusal_names_keys_and_reasons_and_the_next_step(void **state)
{
	static const struct { const char *key, *said; } refused[] = {
		{ "s1", "sshd accepts none of the keys " }, { "s1", "hactl ssh setup" }, { "s1", "is the right user" },
		{ "nonexistent", "/nonexistent: No such file" }, { "sshd_config", "is not a private key" },
		{ "l-pkcs8", "is encrypted, and there is no terminal" }, { "l-ed25519", "run 'ssh-add " },
	};

	(void)state;
	start(NULL);
	for (size_t i = 0; i < sizeof(refused) / sizeof(*refused); i++) {
		auto_user struct user u;

		user_init(&u, refused[i].key, NULL);
		assert_out(&u, refused[i].said);
	}
}

static void an_impatient_sshd_is_connected_to_again(void **state)
{
	(void)state;
	for (int tries = 1; tries <= 4; tries += sample(3, 1)) {
		auto_free char *config = NULL;
		auto_user struct user u;

		assert_true(asprintf(&config, "MaxAuthTries %d", tries) > 0);
		start(config);
		user_init(&u, "s1 s2 s3 id", NULL);
		assert_in(&u);
		sshd_stop(&sshd);
	}
}

static void the_sixth_key_is_not_offered(void **state)
{
	auto_user struct user u;

	(void)state;
	start("MaxAuthTries 20");
	user_init(&u, "s1 s2 s3 s4 s5 id", NULL);
	assert_out(&u, "/id was not tried");
}

/* libssh2 does what it can; what it cannot is told, so that OpenSSH takes over. */
static void openssh_is_the_remedy_where_it_can_do_more(void **state)
{
	static const struct { const char *sshd, *keys; enum ssh_remedy remedy; } logins[] = {
		{ "PasswordAuthentication no\nKbdInteractiveAuthentication no", "s1", SSH_NONE },
		{ "PasswordAuthentication yes", "s1", SSH_OPENSSH_PASSWORD },
		{ "PasswordAuthentication yes", "nonexistent", SSH_OPENSSH_PASSWORD },
		{ "AuthenticationMethods publickey,publickey", "id p256", SSH_OPENSSH },
		{ "KexAlgorithms sntrup761x25519-sha512@openssh.com", "id", SSH_OPENSSH },
		{ "KexAlgorithms diffie-hellman-group14-sha1", "id", SSH_OPENSSH },
		{ NULL, "certified", SSH_OPENSSH },
	};

	(void)state;
	SYSTEM("cd %s && cp id certified && ssh-keygen -q -t ed25519 -N '' -f userca && cp id.pub certified.pub && "
	       "ssh-keygen -q -s userca -I x -n %s certified.pub", sshd.dir, sshd.user);
	for (size_t i = 0; i < sizeof(logins) / sizeof(*logins); i++) {
		enum ssh_remedy remedy = SSH_NONE;
		auto_user struct user u;

		start(logins[i].sshd);
		user_init(&u, logins[i].keys, NULL);
		u.client.login.password = "any";
		assert_null(ssh_connect(&u.client.login, &remedy, &u.err));
		if (remedy != logins[i].remedy)
			fail_msg("%s: %d: %s", logins[i].sshd, remedy, u.err.msg);
		sshd_stop(&sshd);
	}
}

/* libssh2 1.10 would get another one of its keys. */
static void a_host_known_by_its_rsa_key_is_left_to_openssh(void **state)
{
	enum ssh_remedy remedy = SSH_NONE;
	auto_user struct user u;

	(void)state;
	start(NULL);
	SYSTEM("cd %s && cp rsa.pub host_known.pub", sshd.dir);
	sshd_know(&sshd, "known");
	user_init(&u, "id", NULL);
	assert_null(ssh_connect(&u.client.login, &remedy, &u.err));
	assert_int_equal(remedy, libssh2_version(0x010b00) ? SSH_NONE : SSH_OPENSSH);
	sshd_stop(&sshd);
}

static void a_host_that_is_refused_or_dead_has_no_remedy(void **state)
{
	enum ssh_remedy remedy = SSH_OPENSSH;
	auto_user struct user u;

	(void)state;
	start(NULL);
	sshd_write(&sshd, "known_hosts", "");
	user_init(&u, "id", NULL);
	assert_null(ssh_connect(&u.client.login, &remedy, &u.err));
	assert_int_equal(remedy, SSH_NONE);
	err_clear(&u.err);
	sshd_stop(&sshd);
	remedy = SSH_OPENSSH;
	assert_null(ssh_connect(&u.client.login, &remedy, &u.err));
	assert_int_equal(remedy, SSH_NONE);
}
#endif

#define TEST(t) cmocka_unit_test_teardown(t, stop)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(keys_of_every_type_and_format_log_in),
		TEST(encrypted_keys_are_asked_for_once_and_log_in),
		TEST(a_wrong_passphrase_is_asked_three_times_and_then_never),
		TEST(many_nodes_share_one_question),
		TEST(the_agent_logs_in_with_every_type),
		TEST(the_agent_is_the_one_that_was_named),
		TEST(a_login_that_is_not_root_uses_sudo),
		TEST(servers_of_hardening_guides_are_reached),
#ifndef OVER_OPENSSH
		TEST(the_version_is_the_one_that_is_meant),
		TEST(nobody_is_asked_about_a_key_that_sshd_does_not_take),
		TEST(a_refusal_names_keys_and_reasons_and_the_next_step),
		TEST(an_impatient_sshd_is_connected_to_again),
		TEST(the_sixth_key_is_not_offered),
		TEST(openssh_is_the_remedy_where_it_can_do_more),
		TEST(a_host_known_by_its_rsa_key_is_left_to_openssh),
		TEST(a_host_that_is_refused_or_dead_has_no_remedy),
#endif
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}

/* libssh2 1.10 loses 51 bytes with each key exchange that fails, and numbers of OpenSSL; nothing of ours can free
 * them.  Only the slow way of walking the stack sees libssh2 behind OpenSSL. */
const char *__asan_default_options(void);
const char *__asan_default_options(void)
{
	return "fast_unwind_on_malloc=0";
}

const char *__lsan_default_suppressions(void);
const char *__lsan_default_suppressions(void)
{
	return "leak:libssh2.so\n";
}

/* Logs in with keys. */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "login/keyring.h"
#include "login/wire.h"
#include "ssh/wait.h"

/* sshd disconnects after the sixth refusal (MaxAuthTries), and some firewalls block clients with
 * too many attempts. */
#define MAX_OFFERED 5
#define MAX_RECONNECTS (2 * MAX_OFFERED)
/* LoginGraceTime is 120 s by default, but may be shorter. */
#define SLOW_ANSWER_MS 5000
#define AGENT_MS 60000

struct attempt {
	struct ssh_session *s;
	const struct login *login;
	struct login_keys keys;
	struct strs refused; /* names of keys */
	struct err why;      /* from a callback of libssh2 */
	int reconnects;
	int refusals;        /* on this connection */
	int64_t unlocked_ms; /* how long the user took to answer, on this connection */
	bool wants_password; /* sshd accepts one */
};

enum verdict {
	TAKEN,
	REFUSED,
	HALF /* needs more than a key */,
	GONE /* disconnected */,
	FAILED /* err is set */
};

/* Returns the size of the hash to sign with. The data begins with the session and the request, in
 * which libssh2 names the algorithm (RFC 4252, section 7). */
static int rsa_bits(const unsigned char *data, size_t len)
{
	struct wire w = wire_from(data, len);
	struct wire_string algorithm;

	wire_string(&w); /* session */
	wire_byte(&w);
	wire_string(&w); /* user, service, method */
	wire_string(&w);
	wire_string(&w);
	wire_byte(&w);
	algorithm = wire_string(&w);
	return wire_is(algorithm, "rsa-sha2-256") ? 256 : 512;
}

/* The time that the user takes to answer does not count. */
static void forgive(struct attempt *a, int64_t since)
{
	int64_t took = clock_ms() - since;

	a->unlocked_ms += took;
	a->s->deadline_ms += took;
	a->s->heard_ms += took;
	a->s->listened_ms += took;
}

/* Adds the key to the run's agent. */
static int unlock(struct attempt *a, struct login_key *k, const char **agent, struct err *err)
{
	int64_t since = clock_ms();
	int rc = login_keyring_unlock(a->login, k->path, k, agent, err);

	forgive(a, since);
	return rc;
}

/* An agent may ask the user for a PIN, a touch or an OK. */
static int sign_with(struct attempt *a, struct login_agent *agent, const struct buf *blob,
		     const unsigned char *data, size_t len, struct buf *out)
{
	int64_t since = clock_ms();
	int rc = login_agent_sign(agent, blob, rsa_bits(data, len), data, len, since + AGENT_MS,
				  out, &a->why);

	forgive(a, since);
	return rc;
}

struct signer {
	struct attempt *attempt;
	struct login_key *key;
};

/* Called after sshd has accepted the key. Only then is the user asked for its passphrase. */
static int sign(LIBSSH2_SESSION *, unsigned char **sig, size_t *sig_len, const unsigned char *data,
		size_t len, void **abstract)
{
	struct signer *g = *abstract;
	struct attempt *a = g->attempt;
	struct login_agent own = LOGIN_AGENT_INIT, *agent = g->key->held ? &a->keys.agent : &own;
	const char *path = NULL;
	struct buf out = BUF_INIT;
	int rc = g->key->held ? 0 : unlock(a, g->key, &path, &a->why);

	if (!rc && path)
		rc = login_agent_open(agent, path, a->s->deadline_ms, &a->why);
	if (!rc)
		rc = sign_with(a, agent, &g->key->blob, data, len, &out);
	login_agent_close(&own);
	*sig_len = out.len;
	*sig = rc ? NULL : (unsigned char *)buf_detach(&out); /* libssh2 frees it */
	buf_release(&out);
	return rc;
}

/* libssh2 uses the type in the blob as the algorithm, and 1.10 knows only ssh-rsa, which means
 * SHA-1. sshd compares only e and n. */
static void name_algorithm(const struct buf *blob, struct buf *out)
{
	struct wire w = wire_from(buf_str(blob), blob->len);

	if (wire_is(wire_string(&w), "ssh-rsa")) {
		wire_add_text(out, "rsa-sha2-512");
		buf_add(out, w.at, w.left);
	} else {
		buf_add(out, buf_str(blob), blob->len);
	}
}

/* libssh2 returns the same error for a lost connection and for an accepted key if sshd needs more
 * than that. The methods that sshd accepts now show which it is. */
static enum verdict judge(struct attempt *a, long rc, struct err *err)
{
	struct ssh_session *s = a->s;
	const char *user = a->login->user;
	char *methods;

	if (!rc)
		return TAKEN;
	if (a->why.kind == ERR_INTERRUPTED)
		return err_set(err, ERR_INTERRUPTED, "interrupted"), FAILED;
	if (s->end != SSH_ALIVE)
		return ssh_fail(s, rc, "login", err), FAILED;
	if (rc == LIBSSH2_ERROR_AUTHENTICATION_FAILED || a->why.msg)
		return REFUSED;
	do
		methods = libssh2_userauth_list(s->lib, user, (unsigned int)strlen(user));
	while (!methods && ssh_again(libssh2_session_last_errno(s->lib)) && !ssh_wait(s));
	return methods ? HALF : libssh2_userauth_authenticated(s->lib) ? TAKEN : GONE;
}

static enum verdict offer(struct attempt *a, struct login_key *k, struct err *err)
{
	struct ssh_session *s = a->s;
	const char *user = a->login->user, *agent;
	struct signer g = { a, k };
	auto_buf struct buf blob = BUF_INIT;
	void *abstract = &g;
	long rc;

	if (!k->blob.len && unlock(a, k, &agent, &a->why) < 0) /* a PEM file */
		return a->why.kind == ERR_INTERRUPTED ? judge(a, -1, err) : REFUSED;
	name_algorithm(&k->blob, &blob);
	if (k->plain && !k->held)
		rc = SSH_RETRY(s, libssh2_userauth_publickey_fromfile_ex(s->lib, user,
									 (unsigned int)strlen(user),
									 NULL, k->path, NULL));
	else
		rc = SSH_RETRY(s,
			       libssh2_userauth_publickey(s->lib, user, (unsigned char *)blob.data,
							  blob.len, sign, &abstract));
	return judge(a, rc, err);
}

/* Records a refused key for explain(). */
static void note_refusal(struct attempt *a, const struct login_key *k)
{
	const char *type = login_key_type(&k->blob);

	if (a->why.msg)
		strs_add(&a->keys.unusable, a->why.msg);
	else
		strs_printf(&a->refused, "%s (%s)", k->name, type ? type : "key");
	a->refusals += !a->why.msg;
	err_clear(&a->why);
}

/* Reconnects after sshd has closed the connection because of too many refusals or too much time. If
 * that happened at the first key, the key counts as refused. last: there is no other key. */
static enum verdict connect_again(struct attempt *a, bool last, enum ssh_remedy *remedy,
				  struct err *err)
{
	bool first = !a->refusals && a->unlocked_ms < SLOW_ANSWER_MS;

	if (a->reconnects++ == MAX_RECONNECTS || (first && last))
		return err_set(err, ERR_CONNECT,
			       "%s: sshd closed the connection during the login; check that the "
			       "account has not expired (chage -l %s), and sshd's log on the node",
			       a->s->name, a->login->user),
		       FAILED;
	a->refusals = 0;
	a->unlocked_ms = 0;
	return ssh_open(a->s, a->login, remedy, err) < 0 ? FAILED : first ? REFUSED : GONE;
}

static enum verdict try_keys(struct attempt *a, enum ssh_remedy *remedy, struct err *err)
{
	enum verdict v = REFUSED;

	for (size_t i = 0; i < a->keys.n && v == REFUSED; i++) {
		struct login_key *k = &a->keys.v[i];

		if (a->refused.n == MAX_OFFERED) {
			strs_printf(&a->keys.unusable,
				    "%s was not tried, because %d keys were refused", k->name,
				    MAX_OFFERED);
			continue;
		}
		do
			v = offer(a, k, err);
		while (v == GONE &&
		       (v = connect_again(a, i + 1 == a->keys.n, remedy, err)) == GONE);
		if (v == REFUSED)
			note_refusal(a, k);
	}
	return v;
}

/* Returns what OpenSSH could do about the failure. If sshd does not accept keys now, it may need
 * one after the password, so OpenSSH must try them, too. */
static enum ssh_remedy find_remedy(struct attempt *a, enum verdict v)
{
	const struct login *l = a->login;
	const char *methods;

	if (v == HALF || a->keys.openssh)
		return SSH_OPENSSH;
	do
		methods = libssh2_userauth_list(a->s->lib, l->user, (unsigned int)strlen(l->user));
	while (!methods && ssh_again(libssh2_session_last_errno(a->s->lib)) && !ssh_wait(a->s));
	if (libssh2_userauth_authenticated(a->s->lib)) /* sshd accepts every login */
		return SSH_IN;
	if (!methods) /* sshd has disconnected after too many attempts */
		methods = "publickey,password";
	if (strstr(methods, "gssapi") && login_setting(l, "gssapiauthentication"))
		return SSH_OPENSSH;
	a->wants_password = !l->keys_only &&
			    (strstr(methods, "password") || strstr(methods, "keyboard"));
	if (a->wants_password &&
	    (l->password || l->password_file || login_secrets_can_ask(l->secrets)))
		return strstr(methods, "publickey") ? SSH_OPENSSH_PASSWORD : SSH_OPENSSH;
	return SSH_NONE;
}

static int explain(const struct attempt *a, enum verdict v, struct err *err)
{
	auto_free char *refused = strs_join(&a->refused, ", "),
		       *unusable = strs_join(&a->keys.unusable, "; ");
	const struct login *l = a->login;
	auto_buf struct buf b = BUF_INIT;

	if (l->refusal)
		l->refusal->login = true;
	buf_printf(&b, "%s: ", a->s->name);
	if (v == HALF)
		buf_puts(&b, "login refused: sshd requires more than a key");
	else if (a->refused.n)
		buf_printf(&b, "login refused: sshd accepts none of the keys %s", refused);
	else
		buf_puts(&b, "no SSH key to log in with");
	buf_printf(&b, "%s%s", a->keys.unusable.n ? "; " : "", unusable);
	if (v != HALF && a->refused.n)
		buf_printf(&b,
			   "; check that '%s' is the right user (ssh.user or --ssh-user) and not "
			   "locked; 'hactl "
			   "ssh setup' installs your key",
			   l->user);
	else if (v != HALF)
		buf_printf(&b, "; %s ssh.identityFile or --ssh-key, or add a key with ssh-add",
			   a->keys.unusable.n ? "correct" : "set");
	buf_puts(&b, a->wants_password ? ", or set ssh.passwordFile or ssh.passwordEnv" : "");
	return err_set(err, ERR_CONNECT, "%s", buf_str(&b));
}

int ssh_log_in(struct ssh_session *s, const struct login *l, enum ssh_remedy *remedy,
	       struct err *err)
{
	struct attempt a = { .s = s, .login = l, .keys = LOGIN_KEYS_INIT };
	enum verdict v = REFUSED;

	login_keys_find(&a.keys, l, clock_ms() + login_timeout_ms(l));
	if (a.keys.certificate) {
		*remedy = SSH_OPENSSH;
		v = FAILED;
		err_set(err, ERR_CONNECT,
			"%s: libssh2 does not log in with certificates; use ssh.transport: auto",
			s->name);
	} else {
		v = ssh_open(s, l, remedy, err) < 0 ? FAILED : try_keys(&a, remedy, err);
	}
	if (v == REFUSED || v == HALF) {
		*remedy = find_remedy(&a, v);
		v = *remedy == SSH_IN ? TAKEN : v;
	}
	if (v == REFUSED || v == HALF)
		(void)!explain(&a, v, err);
	login_keys_release(&a.keys);
	strs_release(&a.refused);
	err_clear(&a.why);
	return v == TAKEN ? 0 : -1;
}

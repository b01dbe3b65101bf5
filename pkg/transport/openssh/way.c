/* One ssh that keeps a connection: its configuration, its login and its host key. */
#include "openssh/way.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/safe.h"
#include "login/keyring.h"
#include "login/trust.h"
#include "openssh/conf.h"
#include "pki/pki.h"
#include "remote/frame.h"
#include "remote/hold.h"
#include "remote/transport.h"
#include "tmpl/tmpl.h"

#define MAX_TEXT 65536
#define LOGIN_MS 120000 /* sshd's LoginGraceTime; excludes the time the user takes to answer */
#define SLOW_ANSWER_MS 5000 /* LoginGraceTime may be shorter */
#define KEYS_MS 5000
#define MAX_LOGGING_IN 32
#define MAX_QUESTIONS 5
#define MAX_QUESTION 200
#define SHOWN_PATH 100 /* of a key, in ssh's question */

/* One login. It takes several connections if a password is refused. */
struct attempt {
	struct way *way;
	const struct login *login;
	struct login_trust trust;
	const char *agent; /* the run's agent, if it has keys that ssh needs */
	struct login_password password;
	struct buf value;  /* the password to try next */
	bool answered;     /* the password was sent */
	bool silent;       /* the host used all of its time, but did not ask for a password */
	int asked_ms;      /* how long the user took to answer */
	int asked;         /* number of questions to the user */
	struct buf locked; /* ssh's question for the passphrase of a key */
	int unlocked;      /* number of tries to unlock a key */
	bool put_off;      /* the user was not asked for a password, because a key comes first */
	struct err why;    /* why there is no (other) password */
};

/* ---- files ---- */

static int write_file(const struct way *w, const char *name, const struct buf *text,
		      struct err *err)
{
	auto_free char *path = buf_text("%s/%s", w->dir, name);

	return file_write(path, buf_str(text), text->len, 0600, err);
}

/* Removes the files if the connection's shell may not have done so, because it never ran or was
 * killed too early. */
static void remove_files(const struct way *w)
{
	static const char *const names[] = { "conf", "known", "mux", "log" };

	for (size_t i = 0; i < countof(names); i++) {
		auto_free char *path = buf_text("%s/%s", w->dir, names[i]);

		unlink(path);
	}
	rmdir(w->dir);
}

static void read_file(const struct way *w, const char *name, struct buf *text)
{
	auto_err struct err ignored = ERR_INIT;
	auto_free char *path = buf_text("%s/%s", w->dir, name);

	(void)!file_read(path, MAX_TEXT, text, &ignored);
}

/* Returns the name by which ssh knows the host, and which its certificate must have. If a name
 * would need quoting or is a pattern, returns one that no authority signs. */
static const char *alias(const struct login *l)
{
	const char *name = l->host_key_alias ? l->host_key_alias : l->host;

	return strpbrk(name, "%*?!,|#@\\ \t\"") ? "hactl.invalid" : name;
}

/* ssh prefers the algorithms of known host keys, but not if it gets a list, so this sorts it. */
static void add_line(struct buf *conf, const struct login_trust *t, const char *line)
{
	static const char host_keys[] = "hostkeyalgorithms ";
	auto_free char *order = strncmp(line, host_keys, strlen(host_keys)) ?
					NULL :
					login_trust_order(t, line + strlen(host_keys));

	buf_printf(conf, "%s%s\n", order ? host_keys : line, order ? order : "");
}

static int write_conf(struct attempt *a, struct err *err)
{
	const struct login *l = a->login;
	const char *agent = a->agent ? a->agent : l->identity_agent;
	auto_buf struct buf conf = BUF_INIT, known = BUF_INIT, path = BUF_INIT;
	int alive_s = l->alive_interval_ms ? (l->alive_interval_ms + 999) / 1000 : 3;

	buf_printf(&path, "%s/known", a->way->dir);
	buf_printf(&conf,
		   "Port %d\nConnectTimeout %d\nServerAliveInterval %d\nServerAliveCountMax %d\n"
		   "StrictHostKeyChecking yes\nGlobalKnownHostsFile none\nUpdateHostKeys "
		   "no\nNumberOfPasswordPrompts 1\n%s%s%s",
		   l->port ? l->port : 22, (login_timeout_ms(l) + 999) / 1000, alive_s,
		   l->alive_count > 2 ? l->alive_count - 1 : 2,
		   l->identities_only ? "IdentitiesOnly yes\n" : "",
		   l->keys_only ? "PreferredAuthentications publickey\n" : "",
		   l->no_keys ? "PubkeyAuthentication no\n" : "");
	if (l->stream)
		openssh_conf_put_proxy(&conf, l->stream);
	for (const char *const *line = l->openssh; line && *line; line++)
		add_line(&conf, &a->trust, *line);
	if (openssh_conf_put(&conf, "UserKnownHostsFile", buf_str(&path), err) < 0 ||
	    openssh_conf_put(&conf, "HostName", l->host, err) < 0 ||
	    openssh_conf_put(&conf, "HostKeyAlias", alias(l), err) < 0 ||
	    openssh_conf_put(&conf, "User", l->user, err) < 0 ||
	    openssh_conf_put_all(&conf, "IdentityFile", l->identity_files, err) < 0 ||
	    openssh_conf_put_all(&conf, "CertificateFile", l->certificate_files, err) < 0 ||
	    (agent && openssh_conf_put(&conf, "IdentityAgent", agent, err) < 0))
		return -1;
	login_trust_lines(&a->trust, alias(l), &known);
	if (write_file(a->way, "known", &known, err) < 0)
		return -1;
	return write_file(a->way, "conf", &conf, err);
}

/* Writes the configuration for commands that use the connection. If the connection is lost,
 * ProxyCommand keeps ssh from connecting to a host named "node". */
static int write_mux(const struct way *w, struct err *err)
{
	auto_buf struct buf mux = BUF_INIT;

	buf_printf(&mux, "ControlPath \"%s/ctl\"\nProxyCommand false\n", w->dir);
	return write_file(w, "mux", &mux, err);
}

/* ---- questions ---- */

/* Skips ssh's "(user@host) " or "user@host's ", because names may contain any word. */
static const char *without_name(const char *question)
{
	const char *end = *question == '(' ? strstr(question, ") ") : strstr(question, "'s ");

	return end ? end + (*question == '(' ? 2 : 3) : question;
}

static bool has_any(const char *text, const char *const *words)
{
	while (*words && !strcasestr(text, *words))
		words++;
	return *words;
}

/* Asks the user for a second factor or anything else the server needs. Shows the question on one
 * line, between two mentions of the login that it is for. */
static int ask_person(struct attempt *a, const char *question, struct buf *out)
{
	auto_buf struct buf prompt = BUF_INIT;

	if (a->asked++ >= MAX_QUESTIONS)
		return err_set(&a->why, ERR_CONNECT, "it asks more than %d questions",
			       MAX_QUESTIONS);
	buf_printf(&prompt, "%s asks: ", a->way->name);
	safe_add(&prompt, question, strnlen(question, MAX_QUESTION), "");
	buf_printf(&prompt, " (answer for %s): ", a->way->name);
	return login_secrets_ask(a->login->secrets, buf_str(&prompt), false, out, &a->why);
}

static int give_password(struct attempt *a, struct buf *out)
{
	int64_t since = clock_ms();
	int rc = a->value.len ? 0 :
				login_secrets_password(a->login->secrets, &a->password, &a->value,
						       &a->why);

	buf_add(out, buf_str(&a->value), a->value.len);
	a->answered = !rc;
	a->asked_ms = (int)(clock_ms() - since);
	return rc;
}

/* A server gets the password that is set or was typed for it, once, whatever it asks. Passphrases
 * of keys go only to ssh-add, because a server can ask for them in ssh's own words. */
static int answer(void *ctx, const char *asked, struct buf *out)
{
	static const char *const keys[] = { "passphrase", "PIN for", NULL }, *const codes[] = {
		"one-time", "otp", "code", "token", NULL
	};
	static const char *const expired[] = { "new password", "current password",
					       "change your password", NULL };
	struct attempt *a = ctx;
	const char *question = without_name(asked);
	bool password = strcasestr(question, "password");

	err_clear(&a->why);
	if (has_any(question, keys)) {
		buf_clear(&a->locked);
		buf_puts(&a->locked, question);
		return err_set(&a->why, ERR_CONNECT,
			       "a key needs its passphrase; add the key with ssh-add");
	}
	a->put_off = password && a->locked.len && !a->unlocked && !a->login->password &&
		     !a->login->password_file;
	if (a->put_off)
		return -1;
	if (a->answered && has_any(question, expired))
		return err_set(&a->why, ERR_CONNECT,
			       "the password has expired; log in with ssh and change it");
	if (a->answered && password)
		return -1;
	return a->answered || (has_any(question, codes) &&
			       (!password || strcasestr(question, "one-time"))) ?
		       ask_person(a, question, out) :
		       give_password(a, out);
}

/* Adds the key that ssh needs a passphrase for to the run's agent, if it is one of this login's
 * keys. Returns 1 if that worked, or if the user can still be asked for a password. */
static int unlock_key(struct attempt *a)
{
	struct login_keys keys = LOGIN_KEYS_INIT;
	int rc = 0;

	login_keys_find(&keys, a->login, clock_ms() + KEYS_MS);
	for (size_t i = 0; i < keys.files.n && !rc; i++) {
		const char *path = keys.files.v[i];
		auto_free char *shown = strndup(path, SHOWN_PATH);
		struct login_key k = { 0 };

		if (!shown || !strstr(buf_str(&a->locked), shown))
			continue;
		err_clear(&a->why);
		rc = login_keyring_unlock(a->login, path, &k, &a->agent, &a->why) < 0 ? -1 : 1;
		buf_release(&k.blob);
	}
	login_keys_release(&keys);
	buf_clear(&a->locked);
	return (rc > 0 || (a->put_off && a->why.kind != ERR_INTERRUPTED)) &&
	       a->unlocked++ < MAX_QUESTIONS;
}

/* ---- the login ---- */

/* A login takes ssh up to 0.2 s of CPU. Without a limit, hundreds at once would all time out. */
static pthread_mutex_t turn_lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t turn_over = PTHREAD_COND_INITIALIZER;
static int logging_in;

static void take_turn(void)
{
	pthread_mutex_lock(&turn_lock);
	while (logging_in >= MAX_LOGGING_IN)
		pthread_cond_wait(&turn_over, &turn_lock);
	logging_in++;
	pthread_mutex_unlock(&turn_lock);
}

static void end_turn(void)
{
	pthread_mutex_lock(&turn_lock);
	logging_in--;
	pthread_cond_signal(&turn_over);
	pthread_mutex_unlock(&turn_lock);
}

/* Returns 0 if logged in, or 1 if not. */
static int log_in(struct attempt *a, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_buf struct buf command = BUF_INIT;
	struct way *w = a->way;
	int64_t since;
	int rc;
	struct remote_exec e = {
		.hold_input = true,
		.timeout_ms = login_timeout_ms(a->login) + LOGIN_MS,
		.max_output = MAX_TEXT,
		.until = ".\n",
		.answer = answer,
		.ctx = a,
	};

	free(TAKE(w->dir));
	if (remote_temporary(&w->dir, err) < 0)
		return -1;
	if (write_conf(a, err) < 0 || write_mux(w, err) < 0) {
		remove_files(w);
		return -1;
	}
	a->asked = 0;
	buf_printf(&command, "hactl_dir='%s'\n%s", w->dir, tmpl_text("openssh.sh"));
	e.command = buf_str(&command);
	take_turn();
	since = clock_ms();
	rc = w->life->ops->hold(w->life, &e, &res, err);
	end_turn();
	if (rc < 0) {
		remove_files(w);
		err->kind = err->kind == ERR_INTERRUPTED ? err->kind : ERR_CONNECT;
		return err_wrap(err, "%s", w->name);
	}
	a->silent = clock_ms() - since >= login_timeout_ms(a->login) && !a->answered;
	return !strstr(buf_str(&res.out), "up.\n");
}

/* Makes ssh write the host's key to a file that lists only authorities. Returns 1 if there is a
 * key, or 0 if the host did not get that far or an authority has signed its key. No command runs
 * even if the host accepts every login: ssh ends first, because it cannot listen in a directory
 * that does not exist. */
static int see_key(struct attempt *a, struct buf *key)
{
	static const char plain[] = "ssh-ed25519,ecdsa-sha2-nistp256,ecdsa-sha2-nistp384,"
				    "ecdsa-sha2-nistp521,rsa-sha2-512,rsa-sha2-256";
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_free char *order = a->trust.types.n && !a->trust.authority ?
					login_trust_order(&a->trust, plain) :
					NULL;
	auto_err struct err ignored = ERR_INIT;
	auto_buf struct buf command = BUF_INIT, seen = BUF_INIT;
	const char *dir = a->way->dir, *line;
	struct remote_exec e = {
		.timeout_ms = 2 * login_timeout_ms(a->login),
		.max_output = MAX_TEXT,
	};

	buf_printf(&command,
		   "grep '^@cert' '%s/known' >'%s/seen'; exec ssh -F '%s/conf' -o "
		   "UserKnownHostsFile='%s/seen' %s%s -o StrictHostKeyChecking=accept-new -o "
		   "HashKnownHosts=no -o PreferredAuthentications=none -o BatchMode=yes -N -L "
		   "'%s/none/socket:node:1' -o ExitOnForwardFailure=yes node >/dev/null 2>&1",
		   dir, dir, dir, dir, order ? "-o HostKeyAlgorithms=" : "", order ? order : "",
		   dir);
	e.command = buf_str(&command);
	(void)!a->way->life->ops->exec(a->way->life, &e, &res, &ignored);
	read_file(a->way, "seen", &seen);
	line = buf_str(&seen);
	while (*line == '@')
		line += strcspn(line, "\n") + 1;
	for (int word = 0; word < 2 && line; word++)
		line = strchr(line, ' ') ? strchr(line, ' ') + 1 : NULL;
	return line && pki_base64_decode(line, strcspn(line, " \n"), key, &ignored) == 0;
}

/* Adds ssh's own message, for the user. */
static int explain(const struct attempt *a, bool reached, struct err *err)
{
	static const char *const refusals[] = { "Host key verification failed",
						"incorrect signature", "revoked", NULL };
	auto_buf struct buf log = BUF_INIT, said = BUF_INIT, text = BUF_INIT;
	const struct login *l = a->login;

	read_file(a->way, "log", &log);
	/* a server can say so, too, but only against itself */
	if (has_any(buf_str(&log), refusals))
		login_set_contact(l, l->contact && *l->contact == REMOTE_STRANGER ?
					     REMOTE_STRANGER :
					     REMOTE_UNTRUSTED);
	else if (!l->stream && strstr(buf_str(&log), "during banner exchange"))
		login_set_contact(l, REMOTE_ANSWERS);
	frame_last_lines(&log, &said);
	buf_printf(&text, "%s: %s: ", a->way->name, reached ? "login refused" : "cannot connect");
	if (a->why.msg)
		buf_printf(&text, "%s%s", l->no_keys ? "no key is accepted; " : "", a->why.msg);
	else
		buf_puts(&text, said.len ? buf_str(&said) : "ssh gives no reason");
	if (!reached)
		login_advise(l, &text);
	else if (a->password.tries || !a->why.msg)
		buf_printf(&text,
			   "; check that '%s' is the right user (%s), that the account is "
			   "neither locked (passwd -S %s) nor expired (chage -l %s), and that sshd "
			   "allows this login%s",
			   l->user,
			   l->is_bastion ? "ssh.bastion or ssh_config" : "ssh.user or --ssh-user",
			   l->user, l->user, strcmp(l->user, "root") ? "" : " (PermitRootLogin)");
	if (reached && l->refusal)
		l->refusal->login = true;
	return err_set(err, ERR_CONNECT, "%s", buf_str(&text));
}

static int interrupted(struct err *err)
{
	return err_set(err, ERR_INTERRUPTED, "interrupted");
}

/* Called if the password was refused, or if the user took too long for sshd. Returns 1 if there is
 * another one to try. */
static int next_password(struct attempt *a, struct err *err)
{
	bool slow = a->asked_ms >= SLOW_ANSWER_MS;

	login_secrets_settle(a->login->secrets, &a->password,
			     slow ? LOGIN_PASSWORD_UNTRIED : LOGIN_PASSWORD_REFUSED);
	a->answered = false;
	a->asked_ms = 0;
	buf_wipe(&a->value);
	err_clear(&a->why);
	if (login_secrets_password(a->login->secrets, &a->password, &a->value, &a->why) == 0)
		return 1;
	return a->why.kind == ERR_INTERRUPTED ? interrupted(err) : explain(a, true, err);
}

/* Finds out why the login failed. Returns 1 if another attempt can help: the host's key is known
 * now, a key was unlocked, or there is another password. */
static int judge(struct attempt *a, struct err *err)
{
	auto_buf struct buf key = BUF_INIT, before = BUF_INIT, after = BUF_INIT;
	bool seen;

	if (a->why.kind == ERR_INTERRUPTED)
		return interrupted(err);
	if (a->locked.len && unlock_key(a))
		return 1;
	if (a->why.kind == ERR_INTERRUPTED)
		return interrupted(err);
	login_trust_lines(&a->trust, alias(a->login), &before);
	seen = !a->silent && see_key(a, &key);
	if (seen && login_trust_judge(&a->trust, key.data, key.len, err) < 0)
		return -1;
	login_trust_lines(&a->trust, alias(a->login), &after);
	if (strcmp(buf_str(&before), buf_str(&after)))
		return 1;
	if (!a->answered || a->why.msg) /* the password is not the reason */
		return explain(a, seen || a->trust.authority, err);
	return next_password(a, err);
}

static int connect_way(struct attempt *a, struct err *err)
{
	int rc = login_trust_init(&a->trust, a->login, err) < 0 ? -1 : 1;

	a->trust.unproven = true; /* ssh writes down a key before it checks the signature */
	login_set_contact(a->login, REMOTE_INDIRECT);
	while (rc > 0) {
		rc = log_in(a, err);
		if (rc > 0) {
			rc = judge(a, err);
			remote_release_hold(a->way->life);
		}
	}
	return rc;
}

struct remote *openssh_connect(const struct login *l, struct err *err)
{
	struct attempt a = { .way = way_new(l), .login = l, .value = BUF_INIT };
	int rc;
	auto_free char *what = buf_text("password for %s", l->is_bastion ? a.way->name : l->user);

	a.password = (struct login_password){
		.what = what,
		.place = a.way->name,
		.value = l->password,
		.file = l->password ? NULL : l->password_file,
		.hint = l->is_bastion ? "use a key" :
					"set ssh.passwordFile or ssh.passwordEnv, or use a key"
	};
	rc = connect_way(&a, err);
	if (!rc)
		rc = login_trust_save(&a.trust, err);
	if (a.value.len)
		login_secrets_settle(l->secrets, &a.password,
				     !rc && a.answered ? LOGIN_PASSWORD_TAKEN :
							 LOGIN_PASSWORD_UNTRIED);
	login_trust_release(&a.trust);
	buf_wipe(&a.value);
	buf_release(&a.locked);
	err_clear(&a.why);
	if (!rc)
		return &a.way->remote;
	remote_close(&a.way->remote);
	return NULL;
}

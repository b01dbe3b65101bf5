#include "login/keyring.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "remote/frame.h"
#include "remote/transport.h"
#include "login/agent.h"
#include "tmpl/tmpl.h"

#define MAX_ANSWERS 3
#define MAX_ASKING_MS 600000
#define AGENT_MS 5000

struct added {
	struct added *next;
	char *path;
	struct err err; /* why it could not be added */
};

struct login_keyring {
	struct login_secrets *secrets;
	pthread_mutex_t lock; /* held during questions, because there is one terminal */
	struct remote *life;  /* this machine, which runs the agent; NULL until it is needed */
	char *dir, *agent;
	struct added *added;
};

struct login_keyring *login_keyring_new(struct login_secrets *s)
{
	struct login_keyring *r = MUST(calloc(1, sizeof(*r)));

	r->secrets = s;
	pthread_mutex_init(&r->lock, NULL);
	return r;
}

void login_keyring_free(struct login_keyring *r)
{
	while (r->added) {
		struct added *a = r->added;

		r->added = a->next;
		err_clear(&a->err);
		free(a->path);
		free(a);
	}
	remote_close(r->life);
	pthread_mutex_destroy(&r->lock);
	free(r->dir);
	free(r->agent);
	free(r);
}

static int start_agent(struct login_keyring *r, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_buf struct buf command = BUF_INIT;
	struct remote_exec e = {
		.hold_input = true, .timeout_ms = AGENT_MS, .max_output = 4096, .until = "up.\n"
	};

	if (r->life)
		return 0;
	if (remote_temporary(&r->dir, err) < 0)
		return -1;
	r->agent = buf_text("%s/agent", r->dir);
	buf_printf(&command, "hactl_dir='%s'\n%s", r->dir, tmpl_text("ssh-agent.sh"));
	e.command = buf_str(&command);
	r->life = remote_local();
	if (r->life->ops->hold(r->life, &e, &res, err) == 0)
		return 0;
	remote_close(TAKE(r->life));
	free(TAKE(r->dir));
	free(TAKE(r->agent));
	return -1;
}

struct question {
	struct login_keyring *r;
	int asked;
};

static int answer(void *ctx, const char *prompt, struct buf *out)
{
	auto_err struct err ignored = ERR_INIT;
	struct question *q = ctx;

	if (q->asked++ == MAX_ANSWERS)
		return -1;
	return login_secrets_ask(q->r->secrets, prompt, false, out, &ignored);
}

static int add(struct login_keyring *r, const char *path, const char *provider, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_buf struct buf command = BUF_INIT, said = BUF_INIT;
	struct question q = { r, 0 };
	struct remote_exec e = {
		.hold_input = true,
		.timeout_ms = MAX_ASKING_MS,
		.max_output = 65536,
		.answer = answer,
		.ctx = &q,
	};

	if (start_agent(r, err) < 0)
		return -1;
	buf_printf(&command, "SSH_AUTH_SOCK='%s' exec ssh-add -q ", r->agent);
	if (provider && *provider != '$') { /* ssh -G shows its default as $SSH_SK_PROVIDER */
		buf_puts(&command, "-S ");
		remote_quote(&command, provider);
		buf_puts(&command, " ");
	}
	remote_quote(&command, path);
	e.command = buf_str(&command);
	if (r->life->ops->exec(r->life, &e, &res, err) < 0)
		return -1;
	frame_last_lines(&res.err, &said);
	if (!res.status)
		return 0;
	if (q.asked && !login_secrets_can_ask(r->secrets))
		return err_set(err, ERR_CONNECT,
			       "'%s' is encrypted, and there is no terminal to ask for the "
			       "passphrase; run 'ssh-add %s'",
			       path, path);
	if (q.asked)
		return err_set(err, ERR_CONNECT, "wrong passphrase for '%s'", path);
	return err_set(err, ERR_CONNECT, "ssh-add refuses '%s': %s", path, buf_str(&said));
}

/* Gets the public half of a PEM key from the agent. ssh-add uses the file's path as the comment. */
static void find_public(const struct login_keyring *r, const char *path, struct login_key *k)
{
	auto_err struct err ignored = ERR_INIT;
	struct login_agent a = LOGIN_AGENT_INIT;

	if (login_agent_open(&a, r->agent, clock_ms() + AGENT_MS, &ignored) == 0)
		for (size_t i = 0; i < a.n; i++)
			if (!strcmp(a.keys[i].comment, path))
				buf_add(&k->blob, a.keys[i].blob.data, a.keys[i].blob.len);
	login_agent_close(&a);
}

int login_keyring_unlock(const struct login *l, const char *path, struct login_key *k,
			 const char **agent, struct err *err)
{
	struct login_keyring *r = login_secrets_keyring(l->secrets);
	struct added *a;
	int rc;

	pthread_mutex_lock(&r->lock);
	for (a = r->added; a && strcmp(a->path, path); a = a->next)
		;
	if (!a) {
		a = MUST(calloc(1, sizeof(*a)));
		a->path = MUST(strdup(path));
		a->next = r->added;
		r->added = a;
		(void)!add(r, path, login_setting(l, "securitykeyprovider"), &a->err);
	}
	rc = a->err.msg ? err_set(err, a->err.kind, "%s", a->err.msg) : 0;
	if (!rc && !k->blob.len)
		find_public(r, path, k);
	*agent = r->agent;
	pthread_mutex_unlock(&r->lock);
	return rc;
}

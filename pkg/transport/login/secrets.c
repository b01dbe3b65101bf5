#include "login/secrets.h"

#include <pthread.h>
#include <string.h>
#include <time.h>

#include "base/secret_file.h"
#include "base/strs.h"
#include "base/safe.h"
#include "remote/remote.h"
#include "login/keyring.h"

#define MAX_ANSWERS 3
#define SLICE_NS 100000000L

/* A password that several places share. round counts its versions. */
struct shared {
	struct shared *next;
	char *what;
	struct buf value;
	unsigned int round;   /* 0: not asked for yet */
	unsigned int pending; /* places that are trying this version */
	bool taken;           /* accepted by a place; no other version will be asked for */
	bool asking;
	char *refuser;   /* the first place that refused this version */
	struct err none; /* why there is no password */
	struct secret_file file;
};

/* A password for one place only. */
struct own {
	struct own *next;
	char *what, *place;
	struct buf value;
};

struct login_secrets {
	struct login_asker asker;
	pthread_mutex_t lock, terminal; /* terminal: one question at a time; not held with lock */
	pthread_cond_t changed;
	struct shared *shared;
	struct own *own;
	struct login_keyring *keys;
};

struct login_secrets *login_secrets_new(const struct login_asker *asker)
{
	struct login_secrets *s = MUST(calloc(1, sizeof(*s)));
	pthread_condattr_t attr;

	if (asker)
		s->asker = *asker;
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&s->changed, &attr);
	pthread_condattr_destroy(&attr);
	pthread_mutex_init(&s->lock, NULL);
	pthread_mutex_init(&s->terminal, NULL);
	s->keys = login_keyring_new(s);
	return s;
}

static void drop_own(struct login_secrets *s, const struct own *dropped)
{
	for (struct own **at = &s->own; *at; at = &(*at)->next) {
		struct own *o = *at;

		if (o != dropped)
			continue;
		*at = o->next;
		buf_wipe(&o->value);
		free(o->what);
		free(o->place);
		free(o);
		return;
	}
}

void login_secrets_free(struct login_secrets *s)
{
	if (!s)
		return;
	while (s->shared) {
		struct shared *e = s->shared;

		s->shared = e->next;
		buf_wipe(&e->value);
		secret_file_release(&e->file);
		err_clear(&e->none);
		free(e->what);
		free(e->refuser);
		free(e);
	}
	while (s->own)
		drop_own(s, s->own);
	login_keyring_free(s->keys);
	pthread_cond_destroy(&s->changed);
	pthread_mutex_destroy(&s->lock);
	pthread_mutex_destroy(&s->terminal);
	free(s);
}

struct login_keyring *login_secrets_keyring(struct login_secrets *s)
{
	return s->keys;
}

bool login_secrets_can_ask(const struct login_secrets *s)
{
	return s->asker.ask;
}

int login_secrets_ask(struct login_secrets *s, const char *prompt, bool echo, struct buf *answer,
		      struct err *err)
{
	int rc;

	if (!s->asker.ask)
		return err_set(err, ERR_CONNECT, "there is no terminal to ask for it");
	pthread_mutex_lock(&s->terminal);
	if (remote_interrupted())
		rc = err_set(err, ERR_INTERRUPTED, "interrupted");
	else
		rc = s->asker.ask(s->asker.ctx, prompt, echo, answer, err);
	pthread_mutex_unlock(&s->terminal);
	return rc;
}

static void set_value(struct buf *to, const struct buf *from)
{
	buf_wipe(to);
	buf_reserve(to, from->len);
	buf_add(to, buf_str(from), from->len);
}

static struct shared *find_shared(struct login_secrets *s, const char *what)
{
	struct shared *e = s->shared;

	while (e && strcmp(e->what, what))
		e = e->next;
	if (e)
		return e;
	e = MUST(calloc(1, sizeof(*e)));
	e->what = strs_copy(what);
	e->next = s->shared;
	s->shared = e;
	return e;
}

static struct own *find_own(struct login_secrets *s, const struct login_password *p)
{
	struct own *o = s->own;

	while (o && (strcmp(o->what, p->what) || strcmp(o->place, p->place)))
		o = o->next;
	return o;
}

static void keep_own(struct login_secrets *s, const struct login_password *p,
		     const struct buf *value)
{
	struct own *o = find_own(s, p);

	if (!o) {
		o = MUST(calloc(1, sizeof(*o)));
		o->what = strs_copy(p->what);
		o->place = strs_copy(p->place);
		o->next = s->own;
		s->own = o;
	}
	set_value(&o->value, value);
}

/* Releases the lock while asking. An empty answer means that the user has no password. */
static int ask(struct login_secrets *s, const struct buf *prompt, struct buf *answer,
	       struct err *err)
{
	int rc;

	pthread_mutex_unlock(&s->lock);
	buf_reserve(answer, SECRET_PASSWORD_MAX);
	rc = login_secrets_ask(s, buf_str(prompt), false, answer, err);
	pthread_mutex_lock(&s->lock);
	if (!rc && !answer->len)
		rc = err_set(err, ERR_CONNECT, "no password was entered");
	return rc;
}

static void ask_shared(struct login_secrets *s, struct shared *e, const struct login_password *p)
{
	auto_wipe struct buf answer = BUF_INIT;
	auto_buf struct buf prompt = BUF_INIT;
	struct err why = ERR_INIT; /* other threads read e meanwhile */

	if (!s->asker.ask) {
		err_set(&e->none, ERR_CONNECT, "%s needed, but there is no terminal to ask on; %s",
			p->what, p->hint);
		return;
	}
	if (e->refuser)
		buf_printf(&prompt, "%s refused it; ", e->refuser);
	buf_printf(&prompt, "%s (used for all nodes): ", p->what);
	e->asking = true;
	if (!ask(s, &prompt, &answer, &why)) {
		set_value(&e->value, &answer);
		e->round++;
		free(TAKE(e->refuser));
	}
	e->none = why;
	e->asking = false;
	pthread_cond_broadcast(&s->changed);
}

static int ask_own(struct login_secrets *s, struct login_password *p, struct buf *out,
		   struct err *err)
{
	auto_buf struct buf prompt = BUF_INIT;

	if (p->tries >= MAX_ANSWERS)
		return err_set(err, ERR_CONNECT, "all %d passwords were wrong", MAX_ANSWERS);
	buf_printf(&prompt, "%s refused it; %s for this node (empty to skip the node): ", p->place,
		   p->what);
	if (ask(s, &prompt, out, err) < 0)
		return -1;
	p->own = true;
	keep_own(s, p, out);
	return 0;
}

static int wait_for_others(struct login_secrets *s, struct err *err)
{
	struct timespec until;

	if (remote_interrupted())
		return err_set(err, ERR_INTERRUPTED, "interrupted");
	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_nsec += SLICE_NS;
	if (until.tv_nsec >= 1000000000L) {
		until.tv_sec++;
		until.tv_nsec -= 1000000000L;
	}
	pthread_cond_timedwait(&s->changed, &s->lock, &until);
	return 0;
}

/* Waits until all places have tried the current version. Only then is it clear whether the password
 * was mistyped or only differs for this place. */
static int next_password(struct login_secrets *s, struct login_password *p, struct buf *out,
			 struct err *err)
{
	struct shared *e = find_shared(s, p->what);

	for (;;) {
		if (p->round < e->round) {
			p->round = e->round;
			p->pending = true;
			e->pending++;
			buf_add(out, buf_str(&e->value), e->value.len);
			return 0;
		}
		if (e->taken)
			return ask_own(s, p, out, err);
		if (e->none.msg)
			return err_set(err, e->none.kind, "%s", e->none.msg);
		if (e->asking || e->pending) {
			if (wait_for_others(s, err) < 0)
				return -1;
		} else if (e->round == MAX_ANSWERS) {
			return err_set(err, ERR_CONNECT, "all %d passwords were wrong",
				       MAX_ANSWERS);
		} else {
			ask_shared(s, e, p);
		}
	}
}

static int refuse_file(const char *path, const struct buf *line, struct err *err)
{
	const char *stray = secret_file_find_stray(line->data, line->len);

	return err_set(err, ERR_CONNECT, "the password in '%s' was refused%s%s", path,
		       stray ? ", and has " : "", stray ?: "");
}

/* Reads the file once for all places, because it may be a pipe. */
static int password_of_file(struct login_secrets *s, const struct login_password *p,
			    struct buf *out, struct err *err)
{
	struct shared *e = find_shared(s, p->file);

	if (!e->file.line.len && !e->none.msg)
		(void)!secret_file_read_password(p->file, &e->file, &e->none);
	if (e->none.msg)
		return err_set(err, ERR_CONNECT, "%s", e->none.msg);
	/* A password that a script has set from the same file includes the byte order mark. */
	if (p->tries == 1 && e->file.has_bom)
		buf_puts(out, SAFE_BOM);
	else if (p->tries)
		return refuse_file(p->file, &e->file.line, err);
	buf_add(out, e->file.line.data, e->file.line.len);
	return 0;
}

static int given_password(struct login_secrets *s, const struct login_password *p, struct buf *out,
			  struct err *err)
{
	if (p->tries && p->value)
		return err_set(err, ERR_CONNECT, "the password was refused");
	if (!p->value)
		return password_of_file(s, p, out, err);
	buf_puts(out, p->value);
	return 0;
}

int login_secrets_password(struct login_secrets *s, struct login_password *p, struct buf *out,
			   struct err *err)
{
	const struct own *o;
	int rc = 0;

	buf_reserve(out, SECRET_PASSWORD_MAX);
	pthread_mutex_lock(&s->lock);
	o = find_own(s, p);
	if (p->value || p->file) {
		rc = given_password(s, p, out, err);
	} else if (o && !p->own) {
		p->own = true;
		buf_add(out, buf_str(&o->value), o->value.len);
	} else {
		rc = next_password(s, p, out, err);
	}
	pthread_mutex_unlock(&s->lock);
	return rc;
}

static void settle_shared(struct login_secrets *s, struct login_password *p,
			  enum login_verdict verdict)
{
	struct shared *e = find_shared(s, p->what);

	p->pending = false;
	e->pending--;
	if (verdict == LOGIN_PASSWORD_TAKEN)
		e->taken = true;
	else if (verdict == LOGIN_PASSWORD_UNTRIED)
		p->round--;
	else if (!e->refuser)
		e->refuser = strs_copy(p->place);
	pthread_cond_broadcast(&s->changed);
}

void login_secrets_settle(struct login_secrets *s, struct login_password *p,
			  enum login_verdict verdict)
{
	pthread_mutex_lock(&s->lock);
	if (verdict == LOGIN_PASSWORD_REFUSED)
		p->tries++;
	if (p->pending)
		settle_shared(s, p, verdict);
	if (p->own && verdict == LOGIN_PASSWORD_REFUSED)
		drop_own(s, find_own(s, p));
	if (verdict != LOGIN_PASSWORD_TAKEN)
		p->own = false;
	pthread_mutex_unlock(&s->lock);
}

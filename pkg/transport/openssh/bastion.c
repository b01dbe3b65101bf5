#include <pthread.h>
#include <string.h>

#include "base/clock.h"
#include "base/strs.h"
#include "openssh/openssh.h"

/* How long the result of a check or login is valid, also for threads that wait for the login. */
#define FRESH_MS 1000

struct bastion {
	struct bastion *next;
	char *key;            /* user@host:port of each hop */
	pthread_mutex_t lock; /* held during the login */
	struct remote *way;   /* NULL: not connected */
	struct remote **lost; /* kept to the end: commands may still use their directories */
	size_t nlost;
	int64_t checked_ms;
	struct err why; /* of the last failure */
	struct login_refusal refusal;
	_Atomic enum remote_contact contact;
};

struct openssh_bastions {
	pthread_mutex_t lock;
	struct bastion *list;
};

struct openssh_bastions *openssh_bastions_new(void)
{
	struct openssh_bastions *b = MUST(calloc(1, sizeof(*b)));

	pthread_mutex_init(&b->lock, NULL);
	return b;
}

void openssh_bastions_free(struct openssh_bastions *b)
{
	if (!b)
		return;
	for (struct bastion *one; (one = b->list);) { /* last hops first */
		b->list = one->next;
		remote_close(one->way);
		for (size_t i = 0; i < one->nlost; i++)
			remote_close(one->lost[i]);
		free(one->lost);
		err_clear(&one->why);
		login_refusal_release(&one->refusal);
		free(one->key);
		pthread_mutex_destroy(&one->lock);
		free(one);
	}
	pthread_mutex_destroy(&b->lock);
	free(b);
}

static void add_hops(const struct login *l, struct buf *key)
{
	auto_free char *name = login_name(l);

	buf_printf(key, "%s ", name);
	if (l->via)
		add_hops(l->via, key);
}

static struct bastion *find(struct openssh_bastions *b, const struct login *l)
{
	auto_buf struct buf key = BUF_INIT;
	struct bastion *one;

	add_hops(l, &key);
	pthread_mutex_lock(&b->lock);
	for (one = b->list; one && strcmp(one->key, buf_str(&key)); one = one->next)
		;
	if (!one) {
		one = MUST(calloc(1, sizeof(*one)));
		one->key = MUST(strdup(buf_str(&key)));
		pthread_mutex_init(&one->lock, NULL);
		one->next = b->list;
		b->list = one;
	}
	pthread_mutex_unlock(&b->lock);
	return one;
}

static void log_in(struct openssh_bastions *b, struct bastion *one, const struct login *l)
{
	auto_free char *stream = NULL;
	struct login own = *l;

	err_clear(&one->why);
	one->contact = REMOTE_SILENT;
	own.contact = &one->contact;
	login_refusal_release(&one->refusal);
	if (l->refusal)
		own.refusal = &one->refusal;
	if (l->via && !(stream = openssh_through(b, &own, &one->why)))
		return;
	if (stream)
		own.stream = stream;
	one->way = openssh_connect(&own, &one->why);
}

/* Connects to the bastion if needed. The caller holds its lock. */
static void ensure(struct openssh_bastions *b, struct bastion *one, const struct login *l)
{
	if (clock_ms() - one->checked_ms < FRESH_MS)
		return;
	if (one->way && !openssh_is_alive(one->way)) {
		one->lost = MUST(realloc(one->lost, (one->nlost + 1) * sizeof(*one->lost)));
		one->lost[one->nlost++] = TAKE(one->way);
	}
	if (!one->way)
		log_in(b, one, l);
	one->checked_ms = clock_ms();
}

static void copy_unknown_key(const struct login_refusal *from, struct login_refusal *to)
{
	buf_puts(&to->fingerprint, buf_str(&from->fingerprint));
	buf_puts(&to->line, buf_str(&from->line));
	to->file = from->file ? strs_copy(from->file) : NULL;
	to->bastion = strs_copy(from->bastion);
}

char *openssh_through(struct openssh_bastions *b, const struct login *l, struct err *err)
{
	struct bastion *one = find(b, l->via);
	char *stream = NULL;

	pthread_mutex_lock(&one->lock);
	ensure(b, one, l->via);
	if (one->way)
		stream = openssh_stream(one->way, l->host, l->port ? l->port : 22);
	else if (l->is_bastion)
		err_set(err, one->why.kind, "%s", one->why.msg);
	else
		err_set(err, one->why.kind, "cannot reach the node through its bastion: %s",
			one->why.msg);
	if (l->refusal && one->refusal.bastion)
		copy_unknown_key(&one->refusal, l->refusal);
	if (one->contact >= REMOTE_STRANGER)
		login_set_contact(l, REMOTE_UNTRUSTED);
	pthread_mutex_unlock(&one->lock);
	return stream;
}

#include "ssh/wait.h"

#define LOGIN_TIMEOUTS 3 /* a login waits so many times as long as connecting: PAM may need 25 s */

#include <errno.h>
#include <malloc.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <time.h>

#include "base/clock.h"

#define MAX_RETRIES 6
#define MAX_BEFORE_LOGIN (1 << 20) /* bytes; a login needs a few thousand */
#define MAX_UNUSED (64 << 20)
#define MAX_PACKAGING 64 /* bytes that the protocol adds to one byte of output */

int ssh_init(struct err *err)
{
	int rc = libssh2_init(0);

	return rc ? err_set(err, ERR_FAILED, "cannot start libssh2: error %d", rc) : 0;
}

static void close_connection(struct ssh_session *s)
{
	if (s->lib) {
		if (s->ready && !s->broken)
			(void)!libssh2_session_disconnect(s->lib, "done");
		/* Shut down first: freeing would wait for answers of a peer that may be silent. */
		shutdown(s->fd, SHUT_RDWR);
		s->closing = true;
		for (int i = 0; i < 100 && libssh2_session_free(s->lib) == LIBSSH2_ERROR_EAGAIN;
		     i++)
			;
		s->closing = false;
		s->lib = NULL;
	}
	if (s->fd >= 0)
		close(s->fd);
	s->fd = -1;
	s->received = s->used = 0;
	remote_stream_end(s->stream);
	s->stream = 0;
}

static void session_close(struct remote *r)
{
	struct ssh_session *s = (struct ssh_session *)r;

	ssh_tunnel_end(s);
	ssh_unhold(r);
	close_connection(s);
	pthread_mutex_destroy(&s->lock);
	pthread_mutex_destroy(&s->use);
	pthread_cond_destroy(&s->idle);
	remote_release(&s->remote);
	free(s->name);
	free(s);
}

static struct ssh_session *session_new(const struct login *l)
{
	static const struct remote_ops ops = { ssh_exec, ssh_tunnel, ssh_hold,
					       ssh_beat, ssh_unhold, session_close };
	struct ssh_session *s = MUST(calloc(1, sizeof(*s)));
	int64_t patience;

	s->remote.ops = &ops;
	s->remote.root = strcmp(l->user, "root") ? REMOTE_ROOT_AUTO : REMOTE_ROOT_NONE;
	s->fd = -1;
	/* ssh_config can only shorten the time. At least 2 intervals leave time for an answer. */
	patience = (int64_t)l->alive_interval_ms * (l->alive_count > 2 ? l->alive_count : 2);
	s->ask_ms = patience && patience < SSH_SILENCE_MS ? l->alive_interval_ms : SSH_ASK_MS;
	s->silence_ms = patience && patience < SSH_SILENCE_MS ? (int)patience : SSH_SILENCE_MS;
	s->name = login_name(l);
	pthread_mutex_init(&s->lock, NULL);
	pthread_mutex_init(&s->use, NULL);
	pthread_cond_init(&s->idle, NULL);
	return s;
}

static bool floods(const struct ssh_session *s)
{
	return s->received > (s->ready ? MAX_UNUSED + MAX_PACKAGING * s->used : MAX_BEFORE_LOGIN);
}

/* Limits libssh2's time and memory. It reads as long as data arrives, and keeps what it cannot use,
 * so a server could make it read forever. */
static ssize_t receive(libssh2_socket_t fd, void *data, size_t len, int flags, void **abstract)
{
	struct ssh_session *s = *abstract;
	ssize_t n;

	if (s->closing || floods(s))
		return -ECONNRESET;
	if (clock_ms() >= s->deadline_ms || remote_interrupted())
		return -EAGAIN;
	n = recv(fd, data, len, flags);
	s->dropped |= n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR);
	if (n < 0)
		return -errno;
	if (n > 0) /* libssh2 also reads when it writes, before poll has seen the data */
		s->heard_ms = clock_ms();
	s->received += (size_t)n;
	return n;
}

/* libssh2 does not wipe packets with passwords and answers before it frees them. */
static LIBSSH2_ALLOC_FUNC(allocate)
{
	(void)abstract;
	return malloc(count);
}

static LIBSSH2_FREE_FUNC(wipe)
{
	(void)abstract;
	if (ptr)
		explicit_bzero(ptr, malloc_usable_size(ptr));
	free(ptr);
}

static LIBSSH2_REALLOC_FUNC(reallocate)
{
	size_t had = ptr ? malloc_usable_size(ptr) : 0;
	void *grown = malloc(count);

	if (grown && ptr)
		memcpy(grown, ptr, had < count ? had : count);
	if (grown)
		wipe(ptr, abstract);
	return grown;
}

static void open_library(struct ssh_session *s)
{
	s->lib = libssh2_session_init_ex(allocate, wipe, reallocate, s);
	if (!s->lib)
		abort();
	libssh2_session_set_blocking(s->lib, 0);
#if LIBSSH2_VERSION_NUM >= 0x010b01
	libssh2_session_callback_set2(s->lib, LIBSSH2_CALLBACK_RECV, (libssh2_cb_generic *)receive);
#else
	libssh2_session_callback_set(s->lib, LIBSSH2_CALLBACK_RECV, (void *)receive);
#endif
	libssh2_keepalive_config(s->lib, 1, 2);
}

/* sshd drops connections above its MaxStartups without sending anything. */
static bool was_dropped(long rc)
{
	return rc == LIBSSH2_ERROR_SOCKET_DISCONNECT || rc == LIBSSH2_ERROR_BANNER_RECV ||
	       rc == LIBSSH2_ERROR_SOCKET_SEND || rc == LIBSSH2_ERROR_SOCKET_RECV;
}

/* Waits 100 ms, doubled with each attempt, plus a random time of up to the same length. Returns
 * false if there is no time left for another attempt. */
static bool pause_before_retry(const struct ssh_session *s, int attempt)
{
	unsigned int pause = 100U << attempt, chance = 0;

	(void)!getrandom(&chance, sizeof(chance), 0);
	pause += chance % pause;
	if (attempt == MAX_RETRIES || clock_ms() + pause + 200 > s->deadline_ms)
		return false;
	nanosleep(&(struct timespec){ pause / 1000, pause % 1000 * 1000000L }, NULL);
	/* A busy machine oversleeps, and a try without time would call the node silent. */
	return !remote_interrupted() && clock_ms() + 100 <= s->deadline_ms;
}

static int explain_handshake(struct ssh_session *s, const struct login *l, long rc, struct err *err)
{
	auto_buf struct buf advice = BUF_INIT;

	login_advise(l, &advice);
	/* it may have shown another machine's key */
	if (!s->dropped && s->end == SSH_ALIVE &&
	    (rc == LIBSSH2_ERROR_HOSTKEY_SIGN || rc == LIBSSH2_ERROR_KEY_EXCHANGE_FAILURE))
		login_set_contact(l, REMOTE_UNTRUSTED);
	if (remote_interrupted())
		s->end = SSH_INTERRUPTED;
	if (rc == LIBSSH2_ERROR_KEX_FAILURE || rc == LIBSSH2_ERROR_METHOD_NONE)
		return err_set(err, ERR_CONNECT,
			       "%s: libssh2 %s and sshd have no algorithm in common", s->name,
			       libssh2_version(0));
	if (l->stream && !s->received && s->end != SSH_INTERRUPTED)
		return err_set(err, ERR_CONNECT, "%s: no answer%s", s->name, buf_str(&advice));
	if (s->end == SSH_ALIVE && was_dropped(rc))
		return err_set(err, ERR_CONNECT,
			       "%s: the connection was dropped before the login; check that sshd "
			       "listens there, and that its MaxStartups is large enough",
			       s->name);
	return ssh_fail(s, rc, "key exchange", err);
}

static int reach(struct ssh_session *s, const struct login *l, struct err *err)
{
	auto_err struct err why = ERR_INIT;

	s->dropped = false;
	login_set_contact(l, l->stream ? REMOTE_INDIRECT : REMOTE_SILENT);
	s->fd = l->stream ? remote_stream(l->stream, &s->stream, &why) :
			    ssh_tcp_connect(l->host, l->port ? l->port : 22, s->deadline_ms,
					    s->silence_ms, &why);
	if (s->fd < 0)
		return err_set(err, why.kind, "%s: %s", s->name, why.msg);
	if (!l->stream)
		login_set_contact(l, REMOTE_ANSWERS);
	return 0;
}

static int handshake(struct ssh_session *s, const struct login *l, const struct login_trust *t,
		     enum ssh_remedy *remedy, struct err *err)
{
	for (int attempt = 0;; attempt++) {
		long rc;

		if (reach(s, l, err) < 0)
			return -1;
		open_library(s);
		*remedy = SSH_OPENSSH;
		if (ssh_prefer(s, l, t, err) < 0)
			return -1;
		rc = SSH_RETRY(s, libssh2_session_handshake(s->lib, s->fd));
		if (!rc)
			return 0;
		*remedy = rc == LIBSSH2_ERROR_KEX_FAILURE || rc == LIBSSH2_ERROR_METHOD_NONE ?
				  SSH_OPENSSH :
				  SSH_NONE;
		if (!was_dropped(rc) || (l->stream && !s->received) ||
		    !pause_before_retry(s, attempt))
			return explain_handshake(s, l, rc, err);
		close_connection(s);
	}
}

static int check_host_key(struct ssh_session *s, struct login_trust *t, struct err *err)
{
	const char *key;
	size_t len;
	int type;

	key = libssh2_session_hostkey(s->lib, &len, &type);
	if (key)
		return login_trust_judge(t, key, len, err);
	return ssh_fail(s, 0, "the node's host key", err);
}

int ssh_open(struct ssh_session *s, const struct login *l, enum ssh_remedy *remedy, struct err *err)
{
	struct login_trust t;
	int rc = login_trust_init(&t, l, err);

	close_connection(s);
	ssh_start(s, login_timeout_ms(l));
	if (!rc && t.authority) {
		*remedy = SSH_OPENSSH;
		rc = err_set(err, ERR_CONNECT,
			     "%s: cannot check the certificate of a @cert-authority with libssh2; "
			     "use ssh.transport: auto",
			     s->name);
	}
	if (!rc)
		rc = handshake(s, l, &t, remedy, err);
	if (!rc) {
		*remedy = SSH_NONE;
		rc = check_host_key(s, &t, err);
		ssh_start(s, LOGIN_TIMEOUTS * login_timeout_ms(l));
	}
	login_trust_release(&t);
	return rc;
}

/* After it has accepted a key, sshd is silent until PAM has begun the session. Commands report
 * other failures. */
static int await_session(struct ssh_session *s, struct err *err)
{
	int rc = ssh_open_channel(s, &s->first);

	return rc && s->end != SSH_ALIVE ? ssh_fail(s, rc, "starting the session", err) : 0;
}

struct remote *ssh_connect(const struct login *l, enum ssh_remedy *remedy, struct err *err)
{
	struct ssh_session *s = session_new(l);
	int rc;

	*remedy = SSH_NONE;
	rc = ssh_log_in(s, l, remedy, err) < 0 ? -1 : await_session(s, err);
	s->ready = !rc;
	s->broken = rc < 0;
	if (!rc)
		return &s->remote;
	session_close(&s->remote);
	return NULL;
}

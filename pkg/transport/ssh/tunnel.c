/* Forwards a stream through the session, on a separate thread. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "ssh/wait.h"

#define OPEN_TIMEOUT_MS 15000

/* One direction: data read from one side, but not yet written to the other. */
struct pipe {
	char data[16384];
	size_t from, to;
};

struct tunnel {
	struct ssh_session *s;
	LIBSSH2_CHANNEL *channel;
	int fd;
	bool local_ended, told, remote_ended; /* told: the peer knows that local_ended */
	struct pipe up, down;
};

static bool holds(const struct pipe *p)
{
	return p->from < p->to;
}

static void fill(struct pipe *p, ssize_t n)
{
	p->from = 0;
	p->to = n > 0 ? (size_t)n : 0;
}

/* After a partial write, libssh2 must get the same bytes again, and as many. */
static int move_up(struct tunnel *t)
{
	struct pipe *p = &t->up;
	ssize_t n;

	if (!holds(p) && !t->local_ended) {
		n = recv(t->fd, p->data, sizeof(p->data), MSG_DONTWAIT);
		t->local_ended = n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR);
		fill(p, n);
	}
	if (holds(p)) {
		n = libssh2_channel_write(t->channel, p->data + p->from, p->to - p->from);
		if (n < 0 && !ssh_again(n))
			return -1;
		p->from += n > 0 ? (size_t)n : 0;
		return n > 0;
	}
	if (t->local_ended && !t->told) {
		t->told = !ssh_again(libssh2_channel_send_eof(t->channel));
		return t->told;
	}
	return 0;
}

static int move_down(struct tunnel *t)
{
	struct pipe *p = &t->down;
	ssize_t n;
	int moved = 0;

	if (!holds(p) && !t->remote_ended) {
		n = libssh2_channel_read(t->channel, p->data, sizeof(p->data));
		if (n < 0 && !ssh_read_again(t->s, n))
			return -1;
		t->s->used += n > 0 ? (unsigned long)n : 0;
		t->remote_ended = n <= 0 && libssh2_channel_eof(t->channel);
		fill(p, n);
		moved = n > 0 || t->remote_ended;
	}
	if (holds(p)) {
		n = send(t->fd, p->data + p->from, p->to - p->from, MSG_NOSIGNAL | MSG_DONTWAIT);
		if (n < 0 && errno != EAGAIN && errno != EINTR)
			return -1;
		p->from += n > 0 ? (size_t)n : 0;
		moved |= n > 0;
	}
	return moved;
}

/* Returns 1 if data was moved, 0 if both sides must be waited for, and -1 if one is gone. */
static int move(struct tunnel *t)
{
	int up = move_up(t), down = up < 0 ? -1 : move_down(t);

	return down < 0 ? -1 : up || down;
}

static bool must_stop(struct tunnel *t)
{
	bool stop;

	pthread_mutex_lock(&t->s->lock);
	stop = t->s->tunnel_stop;
	pthread_mutex_unlock(&t->s->lock);
	return stop;
}

/* Returns what to wait for on the local socket. The channel's data arrives on the session's. */
static short events_of(const struct tunnel *t)
{
	return (short)((holds(&t->up) || t->local_ended ? 0 : POLLIN) |
		       (holds(&t->down) ? POLLOUT : 0));
}

/* Ends when either side has closed, and at once if the caller closes its end. */
static void pump(struct tunnel *t)
{
	struct pollfd p[2] = { [1] = { .fd = t->fd } };

	while (!must_stop(t) && !(p[1].revents & POLLHUP)) {
		int moved = move(t);

		if (moved < 0 || (t->remote_ended && !holds(&t->down)))
			return;
		if (moved)
			continue;
		p[1].events = events_of(t);
		if (ssh_wait_many(t->s, p, 2,
				  holds(&t->up) || (!holds(&t->down) && !t->remote_ended)) < 0)
			return;
	}
}

static void *run_pump(void *arg)
{
	struct tunnel *t = arg;
	struct ssh_session *s = t->s;

	pump(t);
	close(t->fd);
	ssh_leave(s, t->channel);
	explicit_bzero(t, sizeof(*t));
	free(t);
	pthread_mutex_lock(&s->lock);
	s->tunnel_open = false;
	pthread_cond_broadcast(&s->idle);
	pthread_mutex_unlock(&s->lock);
	return NULL;
}

static void join_pump(struct ssh_session *s)
{
	if (s->pump_started)
		pthread_join(s->pump, NULL);
	s->pump_started = false;
}

int ssh_acquire(struct ssh_session *s, int timeout_ms, struct err *err)
{
	int64_t deadline = timeout_ms ? clock_ms() + timeout_ms : INT64_MAX;
	bool open;

	pthread_mutex_lock(&s->lock);
	while ((open = s->tunnel_open) && clock_ms() < deadline && !remote_interrupted()) {
		int64_t wake = clock_wall_ms() + SSH_SLICE_MS;

		pthread_cond_timedwait(&s->idle, &s->lock,
				       &(struct timespec){ wake / 1000, wake % 1000 * 1000000 });
	}
	pthread_mutex_unlock(&s->lock);
	if (remote_interrupted())
		return err_set(err, ERR_INTERRUPTED, "interrupted");
	if (open)
		return err_set(err, ERR_CONNECT, "%s: the connection is in use by a tunnel",
			       s->name);
	join_pump(s);
	if (ssh_usable(s, err) < 0)
		return -1;
	ssh_start(s, timeout_ms);
	return 0;
}

static bool is_prohibited(struct ssh_session *s)
{
	char *text = NULL;

	libssh2_session_last_error(s->lib, &text, NULL, 0);
	return text && strstr(text, "prohibited");
}

static LIBSSH2_CHANNEL *open_relay(struct ssh_session *s, const char *host, int port,
				   struct err *err)
{
	auto_free char *command = remote_relay(host, port);
	LIBSSH2_CHANNEL *channel = NULL;

	if (ssh_begin(s, command, &channel, err) < 0)
		ssh_leave(s, TAKE(channel));
	else /* unread, it would hide the end of the stream */
		SSH_RETRY(s, libssh2_channel_handle_extended_data2(
				     channel, LIBSSH2_CHANNEL_EXTENDED_DATA_IGNORE));
	return channel;
}

static LIBSSH2_CHANNEL *open_direct(struct ssh_session *s, const char *host, int port,
				    struct err *err)
{
	LIBSSH2_CHANNEL *channel;
	int rc;

	do {
		channel = libssh2_channel_direct_tcpip_ex(s->lib, host, port, "127.0.0.1", 0);
		rc = channel ? 0 : libssh2_session_last_errno(s->lib);
	} while (ssh_again(rc) && !ssh_wait(s));
	if (rc == LIBSSH2_ERROR_CHANNEL_FAILURE && is_prohibited(s))
		return open_relay(s, host, port, err);
	if (rc == LIBSSH2_ERROR_CHANNEL_FAILURE && s->end == SSH_ALIVE)
		err_set(err, ERR_CONNECT,
			"%s: cannot open a tunnel to '%s' port %d: nothing listens there", s->name,
			host, port);
	else if (rc)
		ssh_fail(s, rc, "opening a tunnel", err);
	return channel;
}

static int start_pump(struct tunnel *t, struct err *err)
{
	struct ssh_session *s = t->s;
	int rc;

	ssh_start(s, 0);
	s->tunnel_open = true;
	s->tunnel_stop = false;
	rc = pthread_create(&s->pump, NULL, run_pump, t);
	s->pump_started = !rc;
	if (rc)
		s->tunnel_open = false;
	errno = rc;
	return rc ? err_errno(err, "%s: a thread", s->name) : 0;
}

static int open_tunnel(struct remote *r, const char *host, int port, int *fd, struct err *err)
{
	struct ssh_session *s = (struct ssh_session *)r;
	struct tunnel *t;
	int ends[2];

	if (ssh_acquire(s, OPEN_TIMEOUT_MS, err) < 0)
		return -1;
	t = MUST(calloc(1, sizeof(*t)));
	t->s = s;
	t->channel = open_direct(s, host, port, err);
	if (!t->channel) {
		free(t);
		return -1;
	}
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0) {
		err_errno(err, "%s: a socket", s->name);
	} else {
		t->fd = ends[0];
		if (!start_pump(t, err)) {
			*fd = ends[1];
			return 0;
		}
		close(ends[0]);
		close(ends[1]);
	}
	ssh_leave(s, t->channel);
	free(t);
	return -1;
}

int ssh_tunnel(struct remote *r, const char *host, int port, int *fd, struct err *err)
{
	struct ssh_session *s = (struct ssh_session *)r;
	int rc;

	pthread_mutex_lock(&s->use);
	rc = open_tunnel(r, host, port, fd, err);
	pthread_mutex_unlock(&s->use);
	return rc;
}

void ssh_tunnel_end(struct ssh_session *s)
{
	pthread_mutex_lock(&s->lock);
	s->tunnel_stop = true;
	pthread_mutex_unlock(&s->lock);
	join_pump(s);
}

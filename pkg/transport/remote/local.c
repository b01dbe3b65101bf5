#include "remote/local.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "base/clock.h"
#include "remote/askpass.h"
#include "remote/transport.h"

/* Longest wait before checking for an interrupt. */
#define SLICE_MS 100
#define GRACE_MS 1000
/* Time for a shell that keeps an SSH connection to close it. */
#define LONG_GRACE_MS 10000

extern char **environ;

enum { IN, OUT, ERR };

struct child {
	pid_t pid;
	struct pollfd fds[3]; /* this side's ends; fd -1 if closed */
	struct remote_input in;
	bool hold_input;
	int64_t deadline_ms; /* INT64_MAX: none */
};

/* Starts the command in a new process group, so that all of it can be killed and Ctrl-C does not
 * reach it, or in a new session, which has no terminal to ask on. Resets all signals to their
 * defaults. */
static int spawn(const char *command, const int fds[3], bool own_session, pid_t *pid)
{
	char *argv[] = { (char *)"sh", (char *)"-c", (char *)command, NULL };
	posix_spawn_file_actions_t files;
	posix_spawnattr_t attr;
	sigset_t none, all;
	int rc;

	sigemptyset(&none);
	sigfillset(&all);
	posix_spawn_file_actions_init(&files);
	for (int i = 0; i < 3; i++)
		posix_spawn_file_actions_adddup2(&files, fds[i], i);
	posix_spawnattr_init(&attr);
	posix_spawnattr_setpgroup(&attr, 0);
	posix_spawnattr_setsigmask(&attr, &none);
	posix_spawnattr_setsigdefault(&attr, &all);
	posix_spawnattr_setflags(&attr, (short)((own_session ? POSIX_SPAWN_SETSID :
							       POSIX_SPAWN_SETPGROUP) |
						POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF));
	rc = posix_spawn(pid, "/bin/sh", &files, &attr, argv, environ);
	posix_spawnattr_destroy(&attr);
	posix_spawn_file_actions_destroy(&files);
	return rc;
}

static void close_end(struct child *c, int i)
{
	if (c->fds[i].fd >= 0)
		close(c->fds[i].fd);
	c->fds[i].fd = -1;
}

/* stdin is a socket, because writing to a socket can avoid SIGPIPE. The others are pipes, because a
 * socket cannot be opened as /dev/stderr. */
static int make_end(int i, int *ours, int *theirs)
{
	int pair[2];
	int rc = i == IN ? socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) :
			   pipe2(pair, O_CLOEXEC);

	if (rc < 0)
		return errno;
	*ours = pair[0];
	*theirs = pair[1];
	fcntl(pair[0], F_SETFL, O_NONBLOCK);
	return 0;
}

static int start(struct child *c, const struct remote_exec *e, struct err *err)
{
	int theirs[3] = { -1, -1, -1 }, rc = 0;
	auto_buf struct buf command = BUF_INIT;

	if (remote_interrupted())
		return err_set(err, ERR_INTERRUPTED, "interrupted");
	if (e->answer)
		askpass_prepare(&command);
	buf_puts(&command, e->command);
	for (int i = 0; i < 3 && !rc; i++) {
		rc = make_end(i, &c->fds[i].fd, &theirs[i]);
		c->fds[i].events = i == IN && !e->answer ? POLLOUT : POLLIN;
	}
	if (!rc)
		rc = spawn(command.data, theirs, e->answer, &c->pid);
	for (int i = 0; i < 3; i++)
		if (theirs[i] >= 0)
			close(theirs[i]);
	errno = rc;
	return rc ? err_errno(err, "cannot start 'sh' on this machine") : 0;
}

/* Does not count the time that the user takes to answer. */
static void reply(struct child *c, const struct remote_exec *e)
{
	int64_t since = clock_ms();

	askpass_reply(c->fds[IN].fd, e);
	if (c->deadline_ms != INT64_MAX)
		c->deadline_ms += clock_ms() - since;
}

/* A command that ends without reading all of its input is not an error here. Its status counts. */
static void feed(struct child *c, const struct remote_exec *e, struct remote_result *res)
{
	bool hung_up = c->fds[IN].revents & (POLLERR | POLLHUP);
	ssize_t n = 0;

	if (c->in.left)
		n = send(c->fds[IN].fd, c->in.data, c->in.left, MSG_NOSIGNAL);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n > 0)
		remote_advance(e, res, &c->in, (size_t)n);
	if (n < 0 || hung_up || (!c->in.left && !c->hold_input))
		close_end(c, IN);
	c->fds[IN].events = c->in.left ? POLLOUT : 0;
}

static int drain(struct child *c, int i, const struct remote_exec *e, struct remote_result *res,
		 struct err *err)
{
	char chunk[16384];
	ssize_t n = read(c->fds[i].fd, chunk, sizeof(chunk));
	int rc = 0;

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return 0;
	if (n > 0)
		rc = remote_collect(e, res, i, chunk, (size_t)n, err);
	else
		close_end(c, i);
	explicit_bzero(chunk, n > 0 ? (size_t)n : 0);
	return rc;
}

static int check_time(const struct child *c, const struct remote_exec *e, struct remote_result *res,
		      struct err *err)
{
	if (remote_interrupted())
		return err_set(err, ERR_INTERRUPTED, "interrupted");
	if (clock_ms() >= remote_deadline(e, res, c->deadline_ms))
		return remote_timed_out(e, res, "",
					e->survives ? "is still running" : "was stopped", err);
	return 0;
}

/* Returns 1 once e->until was printed. */
static int talk(struct child *c, const struct remote_exec *e, struct remote_result *res,
		struct err *err)
{
	while (c->fds[OUT].fd >= 0 || c->fds[ERR].fd >= 0) {
		if (check_time(c, e, res, err) < 0)
			return -1;
		for (int i = 0; i < 3; i++)
			c->fds[i].revents = 0;
		poll(c->fds, 3, SLICE_MS);
		if (e->answer && c->fds[IN].revents & POLLIN)
			reply(c, e);
		else if (c->fds[IN].revents)
			feed(c, e, res);
		for (int i = OUT; i <= ERR; i++)
			if (c->fds[i].revents && drain(c, i, e, res, err) < 0)
				return -1;
		if (e->until && strstr(buf_str(&res->out), e->until))
			return 1;
	}
	return 0;
}

static bool has_ended(pid_t pid, int *status)
{
	pid_t got = waitpid(pid, status, WNOHANG);

	return got == pid || (got < 0 && errno != EINTR);
}

static int reap(const struct child *c, const struct remote_exec *e, struct remote_result *res,
		int *status, struct err *err)
{
	struct clock_poll p = clock_poll_start(INT32_MAX, SLICE_MS);

	while (!has_ended(c->pid, status)) {
		if (check_time(c, e, res, err) < 0)
			return -1;
		clock_poll_pause(&p);
	}
	return 0;
}

static void end_group(pid_t pid, int grace_ms)
{
	struct clock_poll p = clock_poll_start(grace_ms, 50);
	bool gone;
	int status;

	kill(-pid, SIGTERM);
	do
		gone = has_ended(pid, &status);
	while (!gone && clock_poll_pause(&p));
	kill(-pid, SIGKILL);
	while (!gone && waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
}

struct local {
	struct remote remote; /* must be first, for casts from struct remote */
	struct child held;    /* pid -1: none */
};

static struct child child_of(const struct remote_exec *e)
{
	return (struct child){
		.pid = -1,
		.fds = { { .fd = -1 }, { .fd = -1 }, { .fd = -1 } },
		.in = remote_input_of(e),
		.hold_input = e->hold_input,
		.deadline_ms = e->timeout_ms ? clock_ms() + e->timeout_ms : INT64_MAX,
	};
}

/* Returns 0 if the command has ended, or 1 if it keeps running, to be held as *c. */
static int run(struct child *c, const struct remote_exec *e, struct remote_result *res,
	       struct err *err)
{
	int rc, status = 0;

	*c = child_of(e);
	rc = start(c, e, err);
	if (!rc)
		rc = talk(c, e, res, err);
	if (rc == 1)
		return 1;
	if (c->pid > 0 && (rc < 0 || reap(c, e, res, &status, err) < 0)) {
		close_end(c, IN);
		if (!e->survives)
			end_group(c->pid, e->answer ? LONG_GRACE_MS : GRACE_MS);
		rc = -1;
	}
	for (int i = 0; i < 3; i++)
		close_end(c, i);
	if (!rc)
		res->status = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
	return rc;
}

static int local_exec(struct remote *, const struct remote_exec *e, struct remote_result *res,
		      struct err *err)
{
	struct child c;

	return run(&c, e, res, err);
}

static int local_hold(struct remote *r, const struct remote_exec *e, struct remote_result *res,
		      struct err *err)
{
	struct local *l = (struct local *)r;
	struct child c;
	int rc = run(&c, e, res, err);

	if (rc == 1)
		l->held = c;
	return rc < 0 ? -1 : 0;
}

static int local_beat(struct remote *r)
{
	const struct local *l = (struct local *)r;

	if (l->held.pid > 0 && send(l->held.fds[IN].fd, "x\n", 2, MSG_NOSIGNAL | MSG_DONTWAIT) == 2)
		return 0;
	return -1;
}

static void local_unhold(struct remote *r)
{
	struct local *l = (struct local *)r;
	struct clock_poll p = clock_poll_start(LONG_GRACE_MS, 50);
	int status;

	if (l->held.pid < 0)
		return;
	close_end(&l->held, IN);
	while (!has_ended(l->held.pid, &status))
		if (!clock_poll_pause(&p)) {
			end_group(l->held.pid, GRACE_MS);
			break;
		}
	for (int i = 0; i < 3; i++)
		close_end(&l->held, i);
	l->held.pid = -1;
}

static void local_close(struct remote *r)
{
	local_unhold(r);
	remote_release(r);
	free(r);
}

int remote_temporary(char **dir, struct err *err)
{
	auto_free char *memory = buf_text("/run/user/%u", (unsigned int)geteuid());

	*dir = buf_text("%s/hactl.XXXXXX", access(memory, W_OK) ? "/tmp" : memory);
	if (mkdtemp(*dir))
		return 0;
	err_errno(err, "%s", *dir);
	free(TAKE(*dir));
	return -1;
}

int remote_stream(const char *command, pid_t *pid, struct err *err)
{
	auto_buf struct buf whole = BUF_INIT;
	int pair[2], rc;
	pid_t own;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
		return err_errno(err, "a socket");
	/* Without pid, the command is not a child of hactl, which would have to wait for it. */
	buf_printf(&whole,
		   pid ? "exec 2>/dev/null\n%s\n" : "exec 3<&0\n(%s\n) <&3 3<&- 2>/dev/null &",
		   command);
	rc = spawn(buf_str(&whole), (const int[]){ pair[1], pair[1], 2 }, false, pid ? pid : &own);
	close(pair[1]);
	if (rc) {
		close(pair[0]);
		errno = rc;
		return err_errno(err, "cannot start 'sh' on this machine");
	}
	while (!pid && waitpid(own, NULL, 0) < 0 && errno == EINTR)
		;
	return pair[0];
}

void remote_stream_end(pid_t pid)
{
	if (pid > 0)
		end_group(pid, GRACE_MS);
}

static const struct remote_ops ops = {
	.exec = local_exec,
	.hold = local_hold,
	.beat = local_beat,
	.unhold = local_unhold,
	.close = local_close,
};

bool remote_is_local(const struct remote *r)
{
	return r->ops == &ops;
}

struct remote *remote_local(void)
{
	struct local *l = MUST(calloc(1, sizeof(*l)));

	l->held.pid = -1;
	l->remote.ops = &ops;
	l->remote.root = geteuid() == 0 ? REMOTE_ROOT_NONE : REMOTE_ROOT_AUTO;
	return &l->remote;
}

/* Peers that are silent, full or dead. Each lets the time pass only after the event that must come first. */
#ifndef TESTS_SSH_PEER_H
#define TESTS_SSH_PEER_H

#include "../remote/endless.h"
#include "ssh/session.h"
#include "sshd.h"

/* A thread for a listening socket: hears the first bytes, and is then silent for HANG_MS. */
static inline void *peer_be_silent(void *listener)
{
	auto_close int fd = accept4(*(int *)listener, NULL, NULL, SOCK_CLOEXEC);
	char text[256];

	assert_true(read(fd, text, sizeof(text)) > 0);
	slow_pass(HANG_MS);
	while (read(fd, text, sizeof(text)) > 0)
		;
	return NULL;
}

/* A crowd at an sshd with "MaxStartups 1:100:1", which drops all others while one has not logged in. */
static struct {
	const struct sshd *sshd;
	pthread_barrier_t dropped;
	pthread_mutex_t turn;
	_Atomic int pauses, first_ms[8];
	int hog;
} crowd = { .turn = PTHREAD_MUTEX_INITIALIZER };
static thread_local bool crowd_has_turn;

/* Once all were dropped, the place becomes free, and they try again in turns. */
static inline void crowd_pause(int ms)
{
	char text[256];

	if (crowd_has_turn) { /* sshd has not yet noticed that the place is free */
		usleep(ms * 1000);
		return;
	}
	crowd.first_ms[crowd.pauses++] = ms;
	pthread_barrier_wait(&crowd.dropped);
	shutdown(crowd.hog, SHUT_WR);
	while (read(crowd.hog, text, sizeof(text)) > 0)
		;
	pthread_mutex_lock(&crowd.turn);
	crowd_has_turn = true;
}

static inline void *crowd_log_in(void *)
{
	auto_err struct err err = ERR_INIT;
	struct remote *r = sshd_connect(crowd.sshd, "id", &err);

	if (crowd_has_turn)
		pthread_mutex_unlock(&crowd.turn);
	return r;
}

/* Each of n is dropped, pauses, and logs in. */
static inline void crowd_comes_through(struct sshd *d, int n, struct remote *in[])
{
	struct sockaddr_in addr = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
	auto_close int hog = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	pthread_t threads[8];
	char byte;

	sshd_start(d, "MaxStartups 1:100:1");
	sshd_know(d, "ed25519");
	addr.sin_port = htons((uint16_t)d->port);
	assert_int_equal(connect(hog, (struct sockaddr *)&addr, sizeof(addr)), 0);
	assert_int_equal(recv(hog, &byte, 1, 0), 1);
	crowd.sshd = d, crowd.hog = hog, crowd.pauses = 0;
	pthread_barrier_init(&crowd.dropped, NULL, (unsigned)n);
	slow_on_pause = crowd_pause;
	for (int i = 0; i < n; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, crowd_log_in, NULL), 0);
	for (int i = 0; i < n; i++)
		pthread_join(threads[i], (void **)&in[i]);
	slow_on_pause = NULL;
	pthread_barrier_destroy(&crowd.dropped);
	for (int i = 0; i < n; i++)
		assert_non_null(in[i]);
	assert_int_equal(crowd.pauses, n);
	assert_true(sshd_count_in_log(d, "MaxStartups"));
}

struct peer_fault {
	void (*strike)(const struct sshd *d);
	const struct sshd *sshd;
};

static inline void peer_stop(const struct sshd *d)
{
	sshd_signal(d, "STOP");
}

static inline void peer_strike(void *ctx, int, const char *line, size_t)
{
	const struct peer_fault *f = ctx;

	endless_pid = atoi(line);
	f->strike(f->sshd);
	slow_skip_waits(true);
}

/* The fault strikes while a command runs. hactl gives up after limit_ms, and within one more second. Closes r. */
static inline void peer_assert_lost(struct remote *r, struct peer_fault fault, int limit_ms, const char *said)
{
	const struct remote_cmd cmd = { .script = ENDLESS, .timeout_ms = HANG_MS, .on_line = peer_strike, .ctx = &fault };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err err = ERR_INIT;
	int64_t begun = clock_ms(), passed = slow_passed_ms;
	bool is_direct = !((struct ssh_session *)r)->stream; /* else ssh may pass on earlier data at any time */
	int rc = remote_run(r, &cmd, &res, &err);
	int64_t took = clock_ms() - begun, skipped = slow_passed_ms - passed;

	remote_close(r);
	slow_skip_waits(false);
	assert_true(endless_pid > 1);
	kill(endless_pid, SIGKILL);
	assert_int_equal(rc, -1);
	if (err.kind != ERR_CONNECT || !strstr(err.msg, "lost the connection") || !strstr(err.msg, said) ||
	    took < limit_ms || (is_direct && skipped > limit_ms + 1000))
		fail_msg("after %d ms: %s", (int)took, err.msg);
	assert_true(slow_passed_ms - passed - skipped <= 2000); /* closing waits for no answer */
}

#endif

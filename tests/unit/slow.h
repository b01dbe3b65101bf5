/*
 * A slow clock, for tests with real servers and processes. A time limit of 100 ms in hactl or libcurl lasts a
 * minute, so a busy machine does not reach it. A test that needs a limit to expire lets the time pass, after
 * the event that must come first. Other processes keep the real time.
 *
 * The functions at the end replace those of the C library. Simulated clusters use clock.h instead.
 */
#ifndef TESTS_SLOW_H
#define TESTS_SLOW_H

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "await.h"

#ifndef SLOW_FACTOR
#define SLOW_FACTOR 600
#endif
#define SLOW_NS 1000000000LL

typedef void slow_hook(int ms);

static _Atomic int64_t slow_passed_ms; /* the sum of slow_pass() */
static slow_hook *_Atomic slow_on_pause; /* replaces each pause; NULL: pauses are real */
static slow_hook *_Atomic slow_on_idle;  /* replaces each poll() that finds nothing; NULL: it waits */
static int64_t slow_start_ns, slow_wall_start_ns;

/* The thread that waits for seconds on a condition: the lock's keeper. */
static struct {
	pthread_cond_t *_Atomic cond;
	pthread_mutex_t *_Atomic mutex;
	_Atomic int waits;
} slow_keeper;

static inline void slow_pass(int ms)
{
	slow_passed_ms += ms;
}

/* Lets all waits take no real time. Only for a peer that never answers again. */
static inline void slow_skip_waits(bool on)
{
	slow_on_pause = slow_on_idle = on ? slow_pass : NULL;
}

/* Lets the lock's keeper beat once. Set slow_keeper.cond to NULL when a lock has ended. */
static inline void slow_wake_keeper(void)
{
	AWAIT(slow_keeper.cond);
	pthread_mutex_lock(slow_keeper.mutex);
	int waits = slow_keeper.waits;

	pthread_cond_broadcast(slow_keeper.cond);
	pthread_mutex_unlock(slow_keeper.mutex);
	AWAIT(slow_keeper.waits > waits);
}

static inline struct timespec slow_timespec(int64_t ns)
{
	return (struct timespec){ ns / SLOW_NS, ns % SLOW_NS };
}

static inline int64_t slow_ns(const struct timespec *t)
{
	return t->tv_sec * SLOW_NS + t->tv_nsec;
}

static inline int64_t slow_real_ns(clockid_t id)
{
	struct timespec t = { 0 };

	syscall(SYS_clock_gettime, id, &t);
	return slow_ns(&t);
}

[[gnu::constructor(101)]] static void slow_start(void)
{
	slow_start_ns = slow_real_ns(CLOCK_MONOTONIC);
	slow_wall_start_ns = slow_real_ns(CLOCK_REALTIME);
}

static inline int64_t slow_now_ns(bool wall)
{
	int64_t since_ns = (slow_real_ns(CLOCK_MONOTONIC) - slow_start_ns) / SLOW_FACTOR;

	return (wall ? slow_wall_start_ns : slow_start_ns) + since_ns + slow_passed_ms * 1000000;
}

int clock_gettime(clockid_t id, struct timespec *t)
{
	if (!slow_start_ns || (id != CLOCK_REALTIME && id != CLOCK_MONOTONIC && id != CLOCK_MONOTONIC_RAW))
		return (int)syscall(SYS_clock_gettime, id, t);
	*t = slow_timespec(slow_now_ns(id == CLOCK_REALTIME));
	return 0;
}

time_t time(time_t *copy)
{
	struct timespec t = { 0 };

	clock_gettime(CLOCK_REALTIME, &t);
	if (copy)
		*copy = t.tv_sec;
	return t.tv_sec;
}

int nanosleep(const struct timespec *length, struct timespec *left)
{
	slow_hook *hook = slow_on_pause;

	if (!hook)
		return clock_nanosleep(CLOCK_MONOTONIC, 0, length, left) ? -1 : 0;
	hook((int)(slow_ns(length) / 1000000));
	return 0;
}

int poll(struct pollfd *fds, nfds_t n, int ms)
{
	slow_hook *hook = ms > 0 ? slow_on_idle : NULL;
	const struct timespec length = slow_timespec(hook ? 0 : ms * 1000000LL);
	int rc = ppoll(fds, n, ms < 0 ? NULL : &length, NULL);

	if (hook && !rc)
		hook(ms);
	return rc;
}

/* The name of poll() under _FORTIFY_SOURCE. */
int __poll_chk(struct pollfd *fds, nfds_t n, int ms, size_t size);
int __poll_chk(struct pollfd *fds, nfds_t n, int ms, size_t)
{
	return poll(fds, n, ms);
}

/* The kernel would end a connection whose peer reads nothing for seconds. */
int setsockopt(int fd, int level, int name, const void *value, socklen_t size)
{
	bool is_limit = level == IPPROTO_TCP && name == TCP_USER_TIMEOUT;
	int ms = is_limit ? *(const int *)value * SLOW_FACTOR : 0;

	return (int)syscall(SYS_setsockopt, fd, level, name, is_limit ? &ms : value, size);
}

/* Short waits only look for an interrupt, so they keep their length. */
int pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex, const struct timespec *until)
{
	int64_t left_ns = slow_ns(until) - slow_now_ns(slow_ns(until) > slow_wall_start_ns / 2);

	if (left_ns > 2 * SLOW_NS) {
		left_ns *= SLOW_FACTOR;
		slow_keeper.mutex = mutex;
		slow_keeper.cond = cond;
		slow_keeper.waits++;
	}
	const struct timespec real = slow_timespec(slow_real_ns(CLOCK_MONOTONIC) + (left_ns > 0 ? left_ns : 0));

	return pthread_cond_clockwait(cond, mutex, CLOCK_MONOTONIC, &real);
}

#endif

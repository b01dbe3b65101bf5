#include "clock.h"

#include <dirent.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

struct clock_sleeper {
	int64_t until_ms;
	struct clock_sleeper *next;
	int looks;
};

_Atomic bool clock_is_real;
static _Atomic int64_t clock_now_ms = 1000000;
_Atomic int64_t clock_slept_ms;
static struct clock_sleeper *clock_sleepers; /* sorted by until_ms */
static pthread_mutex_t clock_lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t clock_changed = PTHREAD_COND_INITIALIZER;

typeof(clock_gettime) __real_clock_gettime, __wrap_clock_gettime;
typeof(nanosleep) __real_nanosleep, __wrap_nanosleep;

void clock_spend(int ms)
{
	clock_now_ms += ms;
}

void clock_sleep(int64_t ms)
{
	__wrap_nanosleep(&(struct timespec){ ms / 1000, ms % 1000 * 1000000 }, NULL);
}

static bool clock_thread_works(int tasks, const char *id)
{
	char path[300], stat[100] = "";

	snprintf(path, sizeof(path), "%s/stat", id);
	int fd = openat(tasks, path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return false;
	const char *name_end = read(fd, stat, sizeof(stat) - 1) > 0 ? strrchr(stat, ')') : NULL;

	close(fd);
	return name_end && (name_end[2] == 'R' || name_end[2] == 'D');
}

/* The kernel also knows of threads that wait for a lock, a socket or another thread. */
static bool clock_is_alone(void)
{
	DIR *tasks = opendir("/proc/self/task");
	int working = 0;

	for (const struct dirent *t; tasks && working < 2 && (t = readdir(tasks));)
		working += *t->d_name != '.' && clock_thread_works(dirfd(tasks), t->d_name);
	if (tasks)
		closedir(tasks);
	return working < 2;
}

/* The caller holds the lock, and sleeps first. */
static void clock_advance(struct clock_sleeper *own)
{
	pthread_mutex_unlock(&clock_lock);
	bool is_alone = clock_is_alone();
	int looks = own->looks++;

	if (!is_alone) /* longer each time, or a busy machine would get busier */
		__real_nanosleep(&(struct timespec){ 0, 200000L << MIN(looks, 4) }, NULL);
	pthread_mutex_lock(&clock_lock);
	if (is_alone && clock_sleepers == own && clock_now_ms < own->until_ms) {
		clock_slept_ms += own->until_ms - clock_now_ms;
		clock_now_ms = own->until_ms;
	}
}

int __wrap_nanosleep(const struct timespec *length, struct timespec *left)
{
	struct clock_sleeper own = { clock_now_ms + length->tv_sec * 1000 + length->tv_nsec / 1000000, NULL, 0 }, **at;

	if (clock_is_real)
		return __real_nanosleep(length, left);
	pthread_mutex_lock(&clock_lock);
	for (at = &clock_sleepers; *at && (*at)->until_ms <= own.until_ms;)
		at = &(*at)->next;
	own.next = *at;
	*at = &own;
	while (clock_sleepers != &own || clock_now_ms < own.until_ms)
		if (clock_sleepers == &own)
			clock_advance(&own);
		else
			pthread_cond_wait(&clock_changed, &clock_lock);
	clock_sleepers = own.next;
	pthread_cond_broadcast(&clock_changed);
	pthread_mutex_unlock(&clock_lock);
	return 0;
}

int __wrap_clock_gettime(clockid_t id, struct timespec *t)
{
	int64_t ms = clock_now_ms;

	if (clock_is_real || id != CLOCK_MONOTONIC)
		return __real_clock_gettime(id, t);
	*t = (struct timespec){ ms / 1000, ms % 1000 * 1000000 };
	return 0;
}

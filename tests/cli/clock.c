/* A stand-in for hactl's clock, for LD_PRELOAD. It runs at a hundredth of the speed, and is ahead
 * by a second for each byte of the file in SKIPPED. */
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

constexpr long long NS_PER_S = 1'000'000'000;

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
int clock_gettime(clockid_t id, struct timespec *t)
{
	const char *skipped = getenv("SKIPPED");
	int rc = (int)syscall(SYS_clock_gettime, id, t);
	struct stat st;

	if (rc < 0 || (id != CLOCK_MONOTONIC && id != CLOCK_MONOTONIC_RAW))
		return rc;
	long long ns = (t->tv_sec * NS_PER_S + t->tv_nsec) / 100;

	t->tv_sec = ns / NS_PER_S + 3600 + (skipped && stat(skipped, &st) == 0 ? st.st_size : 0);
	t->tv_nsec = ns % NS_PER_S;
	return 0;
}

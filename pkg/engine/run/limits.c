#include "run/limits.h"

#include <sys/resource.h>

/* Working on a node is mostly waiting. Each connection costs 1 or 2 ms of encryption here. */
#define PER_CORE 16
#define AT_LEAST 32
#define AT_MOST 256
/* A node's connection, and what a step may open: both ends of a tunnel, and a log. */
#define FILES_PER_NODE 4
#define OWN_FILES 64

static long open_files(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) < 0 || limit.rlim_cur == RLIM_INFINITY ||
	    limit.rlim_cur > 1 << 20)
		return 1 << 20;
	return (long)limit.rlim_cur;
}

static long clamp(long n, long least, long most)
{
	return n < least ? least : n > most ? most : n;
}

int run_parallel(void)
{
	long by_cores = clamp(sysconf(_SC_NPROCESSORS_ONLN) * PER_CORE, AT_LEAST, AT_MOST);

	return (int)clamp((open_files() - OWN_FILES) / FILES_PER_NODE, 1, by_cores);
}

int run_raise_limits(size_t nodes, struct err *err)
{
	long needed = (long)nodes + (long)run_parallel() * (FILES_PER_NODE - 1) + OWN_FILES;
	struct rlimit limit;

	if (open_files() < needed && getrlimit(RLIMIT_NOFILE, &limit) == 0) {
		limit.rlim_cur = limit.rlim_max;
		(void)!setrlimit(RLIMIT_NOFILE, &limit);
	}
	if (open_files() < (long)nodes + OWN_FILES)
		return err_set(err, ERR_FAILED,
			       "%zu nodes need %zu open files, but the limit is %ld; raise it "
			       "('ulimit -Hn'), or use fewer nodes",
			       nodes, nodes + OWN_FILES, open_files());
	return 0;
}

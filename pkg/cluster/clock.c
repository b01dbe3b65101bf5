/* Checks the nodes' clocks, and this machine's clock, because certificates are checked with it. */
#include "cluster/clock.h"
#include "cluster/cluster.h"

#define MAX_SKEW_MS 2000
#define MAX_OWN_MS (60 * 60 * 1000)
/* kubeadm makes certificates valid from 5 minutes ago. Before that, they are not valid yet. */
#define MAX_BEHIND_MS (5 * 60 * 1000)

static int64_t clock_middle(const struct node *n)
{
	return (n->facts.clock_early_ms + n->facts.clock_late_ms) / 2;
}

/* Returns the node with the median clock. */
static struct node *median_clock(struct run *run)
{
	size_t seen = 0;

	for (size_t i = 0; i < run->n; i++)
		seen += node_is_seen(&run->nodes[i]);
	for (size_t i = 0; i < run->n; i++) {
		int64_t mine = clock_middle(&run->nodes[i]);
		size_t before = 0, same = 0;

		for (size_t j = 0; j < run->n && node_is_seen(&run->nodes[i]); j++) {
			before += node_is_seen(&run->nodes[j]) &&
				  clock_middle(&run->nodes[j]) < mine;
			same += node_is_seen(&run->nodes[j]) &&
				clock_middle(&run->nodes[j]) == mine;
		}
		if (node_is_seen(&run->nodes[i]) && before <= (seen - 1) / 2 &&
		    before + same > (seen - 1) / 2)
			return &run->nodes[i];
	}
	return NULL;
}

/* Offsets are known only as intervals. A difference counts if it holds for every value in them. */
static void compare_clocks(struct run *run, bool (*counts)(const struct node *), int64_t max_ms)
{
	const struct node *m = median_clock(run);

	for (size_t i = 0; m && i < run->n; i++) {
		struct node *n = &run->nodes[i];
		int64_t ahead = n->facts.clock_early_ms - m->facts.clock_late_ms;
		int64_t behind = m->facts.clock_early_ms - n->facts.clock_late_ms;

		if (counts(n) && (ahead > max_ms || behind > max_ms))
			PROBLEM(n, "clock-differs",
				"the clock is %.1f s %s the clock of %s\n"
				"synchronize it with chrony or systemd-timesyncd",
				(double)(ahead > behind ? ahead : behind) / 1000,
				ahead > behind ? "ahead of" : "behind", m->name);
	}
}

void cluster_check_clocks(struct run *run)
{
	compare_clocks(run, node_is_seen, MAX_SKEW_MS);
}

static bool signs(const struct node *n)
{
	return node_is_seen(n) && n->inv->control_plane;
}

int cluster_check_signing_clocks(struct run *run, struct err *err)
{
	size_t known = problem_count(run);

	compare_clocks(run, signs, MAX_BEHIND_MS / 2); /* on either side of the median */
	if (problem_count(run) == known)
		return 0;
	problem_tell(run);
	return err_set(err, ERR_FAILED, "the nodes would refuse each other's new certificates");
}

int64_t cluster_own_clock_ms(const struct run *run)
{
	int64_t ahead = INT64_MAX, behind = INT64_MAX, max_behind = MAX_BEHIND_MS;

	for (size_t i = 0; i < run->n; i++) {
		const struct facts *f = &run->nodes[i].facts;

		if (!node_is_seen(&run->nodes[i]))
			continue;
		if (f->has_kubelet_conf)
			max_behind = MAX_OWN_MS; /* the cluster is older */
		ahead = -f->clock_late_ms < ahead ? -f->clock_late_ms : ahead;
		behind = f->clock_early_ms < behind ? f->clock_early_ms : behind;
	}
	if (ahead == INT64_MAX)
		return 0;
	return ahead > MAX_OWN_MS ? ahead : behind > max_behind ? -behind : 0;
}

/* Returns the node that was reached, or NULL if there are several. */
static const struct node *only_clock(const struct run *run)
{
	const struct node *one = NULL;

	for (size_t i = 0; i < run->n; i++)
		if (node_is_seen(&run->nodes[i])) {
			if (one)
				return NULL;
			one = &run->nodes[i];
		}
	return one;
}

bool cluster_check_own_clock(const struct run *run)
{
	int64_t off_ms = cluster_own_clock_ms(run),
		minutes = ((off_ms < 0 ? -off_ms : off_ms) + 30000) / 60000, hours = minutes / 60;
	long long count = !hours ? minutes : hours < 48 ? hours : hours / 24;
	const char *unit = !hours ? "min" : hours < 48 ? "h" : "days";
	const struct node *one = only_clock(run);

	if (off_ms && one)
		PROBLEM(&run->all, "one-clock-wrong",
			"this machine's clock and that of %s differ by %lld %s\n"
			"set the one that is wrong",
			one->name, count, unit);
	else if (off_ms)
		PROBLEM(&run->all, "own-clock-wrong",
			"this machine's clock is %lld %s %s the nodes' clocks\n"
			"set it",
			count, unit, off_ms > 0 ? "ahead of" : "behind");
	return !off_ms;
}

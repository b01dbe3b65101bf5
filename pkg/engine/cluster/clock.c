/* Checks the nodes' clocks, and this machine's clock, because certificates are checked with it. */
#include "cluster/clock.h"
#include "cluster/cluster.h"

#define MAX_SKEW_MS 2000
#define MAX_OWN_MS (60 * 60 * 1000)
/* kubeadm makes certificates valid from 5 minutes ago. Before that, they are not valid yet. */
#define MAX_BEHIND_MS (5 * 60 * 1000)
#define MAX_APART_MS (MAX_BEHIND_MS / 2) /* on either side of one clock */

static int64_t clock_middle(const struct node *n)
{
	return (n->facts.clock_early_ms + n->facts.clock_late_ms) / 2;
}

/* Returns the node with the median clock: of two, the one that is closer to this machine's. */
static const struct node *median_clock(const struct run *run)
{
	const struct node *best = NULL;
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
		if (node_is_seen(&run->nodes[i]) && before <= seen / 2 &&
		    before + same > (seen - 1) / 2 &&
		    (!best || llabs(mine) < llabs(clock_middle(best))))
			best = &run->nodes[i];
	}
	return best;
}

/* Offsets are known only as intervals. A difference counts if it holds for every value in them. */
static void compare_clocks(struct run *run, bool (*counts)(const struct node *), int64_t max_ms)
{
	const struct node *m = median_clock(run);

	for (size_t i = 0; m && i < run->n + run->netcd; i++) {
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

	compare_clocks(run, signs, MAX_APART_MS);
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

/* The caller frees it. */
static char *describe_gap(int64_t off_ms)
{
	long long minutes = (llabs(off_ms) + 30000) / 60000, hours = minutes / 60;

	if (!hours)
		return buf_text("%lld min", minutes);
	return hours < 48 ? buf_text("%lld h", hours) : buf_text("%lld days", hours / 24);
}

bool cluster_check_lag(const struct node *n, const char *certificate)
{
	const struct node *m = only_clock(n->run) ? &n->run->all : median_clock(n->run);
	int64_t lag_ms = m ? m->facts.clock_early_ms - n->facts.clock_late_ms : 0;
	auto_free char *gap = describe_gap(lag_ms);

	if (lag_ms <= MAX_APART_MS)
		return true;
	PROBLEM(n, "clock-behind",
		"the clock is %s behind that of %s, so certificate %s is not valid yet\n"
		"synchronize the clock with chrony or systemd-timesyncd",
		gap, m->name ?: "this machine", certificate);
	return false;
}

char *cluster_find_other_clock(const struct run *run)
{
	for (const struct node *n = run->nodes; n < run->nodes + run->n; n++) {
		if (!node_is_seen(n) || (n->facts.clock_early_ms <= MAX_APART_MS &&
					 n->facts.clock_late_ms >= -MAX_APART_MS))
			continue;
		auto_free char *gap = describe_gap(clock_middle(n));

		return buf_text("the clocks of %s and this machine, which differ by %s", n->name,
				gap);
	}
	return run->hosts ? cluster_find_other_clock(run->hosts) : NULL;
}

int cluster_need_same_clocks(const struct run *run, struct err *err)
{
	auto_free char *clocks = cluster_find_other_clock(run);

	return clocks ? err_set(err, ERR_FAILED,
				"certificates are not valid yet; first synchronize %s", clocks) :
			0;
}

bool cluster_check_own_clock(const struct run *run)
{
	int64_t off_ms = cluster_own_clock_ms(run);
	auto_free char *gap = describe_gap(off_ms);
	const struct node *one = only_clock(run);

	if (off_ms && one)
		PROBLEM(&run->all, "one-clock-wrong",
			"this machine's clock and that of %s differ by %s\n"
			"set the one that is wrong",
			one->name, gap);
	else if (off_ms)
		PROBLEM(&run->all, "own-clock-wrong",
			"this machine's clock is %s %s the nodes' clocks\n"
			"set it",
			gap, off_ms > 0 ? "ahead of" : "behind");
	return !off_ms;
}

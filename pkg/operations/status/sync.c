/* Finds etcd members whose disk is slow now. */
#include <string.h>

#include "kube/client.h"
#include "status/look.h"

#define SLOW_MS 50 /* etcd's advice is 10 ms, and its heartbeat 100 ms */
#define ASK_MS 2000
#define SYNCS 3
#define METRIC "\netcd_disk_wal_fsync_duration_seconds_"

struct syncs {
	double seconds, count; /* since the member started */
};

static bool read_syncs(struct kube *etcd, struct syncs *out)
{
	const struct kube_request q = { .method = "GET", .path = "/metrics", .timeout_ms = ASK_MS };
	auto_answer struct kube_answer a = { 0 };
	auto_err struct err ignored = ERR_INIT;

	if (kube_request(etcd, &q, &a, &ignored) < 0)
		return false;
	const char *sum = strstr(buf_str(&a.body), METRIC "sum "),
		   *count = strstr(buf_str(&a.body), METRIC "count ");

	if (sum && count)
		*out = (struct syncs){ strtod(strchr(sum, ' '), NULL),
				       strtod(strchr(count, ' '), NULL) };
	return sum && count;
}

/* The list of alarms changes nothing, but each member writes that request to its log. Returns its
 * time in ms. */
static int write_log(struct kube *etcd)
{
	auto_strs struct strs alarms = STRS_INIT;
	auto_err struct err ignored = ERR_INIT;
	int64_t since = clock_ms();

	(void)!etcd_list_alarms(etcd, ASK_MS, &alarms, &ignored);
	return (int)(clock_ms() - since);
}

/* A write also waits for the network and the leader, so only etcd's own figures name the disk. */
void status_ask_sync(struct status_node *n, struct kube *etcd, int usual_ms)
{
	int64_t end_ms = clock_ms() + ASK_MS;
	struct syncs before, after;

	if (end_ms + ASK_MS > n->deadline_ms || write_log(etcd) < usual_ms + SLOW_MS ||
	    !read_syncs(etcd, &before))
		return;
	for (int i = 0; i < SYNCS && (!i || clock_ms() < end_ms); i++)
		write_log(etcd);
	if (!read_syncs(etcd, &after) || after.count <= before.count)
		return;
	double ms = 1000 * (after.seconds - before.seconds) / (after.count - before.count);

	n->sync_ms = ms >= SLOW_MS && ms < 1e6 ? (int)ms : 0;
}

void status_judge_sync(const struct status_node *n)
{
	if (n->sync_ms)
		RISK(n->node, "etcd-sync-slow",
		     "etcd's disk is slow: a sync takes %d ms\n"
		     "check what else writes to the disk of %s, or move that to an SSD",
		     n->sync_ms, node_plane(n->node)->etcd_dir);
}

/* Stores a snapshot on a node before risky work. It passes through this machine in a file without
 * a name, so the node needs no etcdctl, and an external or a hosted etcd is no special case. */
#include <inttypes.h>
#include <time.h>

#include "base/clock.h"
#include "run/send.h"
#include "snapshot/snapshot.h"
#include "tmpl/tmpl.h"
#include "units/maintenance.h"

#define SCRIPT_MS (10 * 60 * 1000)

/* A snapshot on its way to one node. */
struct delivery {
	const struct snapshot *snapshot;
	const char *dir; /* of all the cluster's snapshots on a node */
	const char *target, *name;
	int64_t time; /* by the node's clock */
};

static int64_t time_on(const struct node *n)
{
	return time(NULL) + n->facts.clock_early_ms / 1000;
}

/* Calls a function of snapshot-store.sh. */
static int call(struct node *n, const char *how, const struct delivery *d, struct err *err)
{
	auto_free char *now = buf_text("%" PRId64, d->time),
		       *size = buf_text("%" PRId64, d->snapshot->size),
		       *revision = buf_text("%" PRIu64, d->snapshot->state.revision),
		       *script = buf_text("%s%s%s", tmpl_text("eviction.sh"), tmpl_text("state.sh"),
					  tmpl_text("snapshot-store.sh"));
	const struct remote_var vars[] = {
		{ "how", how },
		{ "snapshots", d->dir },
		{ "now", now },
		{ "size", size },
		{ "revision", revision },
		{ "target", d->target ?: "" },
		{ "name", d->name ?: "" },
		{ "kubelet_file", facts_kubelet_file(&n->facts) },
		{ NULL, NULL },
	};
	const struct remote_cmd cmd = {
		.script = script, .name = "snapshot-store.sh", .vars = vars, .timeout_ms = SCRIPT_MS
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	return remote_check(n->remote, &cmd, &res, err);
}

static int send_files(struct node *n, const struct delivery *d, struct err *err)
{
	const struct snapshot *s = d->snapshot;
	auto_free char *data = buf_text("%s/arriving/data", d->dir),
		       *keys = buf_text("%s/arriving/keys", d->dir);
	const struct node_source source = { "the snapshot", s->data.fd, s->size, NULL };
	const struct remote_file tar = { keys, s->keys.data, s->keys.len, 0600 };

	if (node_send(n, "snapshot", &source, data, err) < 0)
		return -1;
	return remote_put(n->remote, &tar, 1, NULL, err);
}

static int deliver(struct node *n, const struct snapshot *s, const char *dir, const char *work,
		   struct err *err)
{
	struct run *owner = run_owner(n->run);
	int64_t now = time_on(n);
	char stamp[CLOCK_TEXT];
	auto_free char *target = buf_text("%s-%s", clock_stamp(now, stamp), work),
		       *name = buf_text("%s-%s-%s-%08" PRIx32 ".db", owner->inv->name, n->name,
					stamp, snapshot_cluster_id(s));
	const struct delivery d = { s, dir, target, name, now };

	if (call(n, "prepare", &d, err) < 0 || send_files(n, &d, err) < 0 ||
	    call(n, "keep", &d, err) < 0)
		return err_wrap(err, "%s", n->name);
	run_note(&owner->all, "saved a snapshot of etcd as %s:%s, in %s/%s", n->name, stamp, dir,
		 target);
	return 0;
}

static bool can_store(const struct node *n, const struct node *broken)
{
	return n != broken && n->remote && n->inv->control_plane && n->facts.has_kubelet_conf;
}

/* Reports the failure of the first node. */
static int deliver_anywhere(struct node *from, const struct node *broken, const struct snapshot *s,
			    const char *dir, const char *work, struct err *err)
{
	struct run *r = from->run;
	int rc = deliver(from, s, dir, work, err);

	for (struct node *n = r->nodes; rc < 0 && n < r->nodes + r->n && !run_stopped(r); n++) {
		auto_err struct err ignored = ERR_INIT;

		if (n != from && can_store(n, broken))
			rc = deliver(n, s, dir, work, &ignored);
	}
	if (rc == 0)
		err_clear(err);
	return rc;
}

/* A node may not get the next one, and may have no timer. */
static void prune_all(struct run *r, const struct node *broken, const struct snapshot *s,
		      const char *dir)
{
	for (struct node *n = r->nodes; n < r->nodes + r->n && !run_stopped(r); n++) {
		const struct delivery d = { .snapshot = s, .dir = dir, .time = time_on(n) };
		auto_err struct err why = ERR_INIT;

		if (can_store(n, broken) && call(n, "prune", &d, &why) < 0)
			run_warn(n, "cannot delete old snapshots: %s", why.msg);
	}
}

int snapshot_save(struct node *from, const struct node *broken, const char *work, struct err *err)
{
	struct run *owner = run_owner(from->run);
	auto_free char *here = buf_text("%s/new.db", owner->opt.log_dir),
		       *dir = maintenance_snapshots_of(from);
	auto_snapshot struct snapshot s = { .size = 0 };

	if (file_make_room(here, err) < 0 || snapshot_take(from, here, true, &s, err) < 0 ||
	    deliver_anywhere(from, broken, &s, dir, work, err) < 0)
		return err_wrap(err, "cannot save a snapshot of etcd");
	if (s.lack.msg)
		run_warn(&owner->all, "the snapshot lacks some keys: %s", s.lack.msg);
	prune_all(from->run, broken, &s, dir);
	return 0;
}

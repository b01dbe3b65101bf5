/* hactl etcd restore: a cluster whose etcd is lost. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "cmd.h"
#include "connect/ask.h"
#include "run/lock.h"
#include "session/session.h"
#include "snapshot/snapshot.h"
#include "snapshot/stored.h"
#include "status/status.h"

#define SERVICE_MS 90000 /* kube-proxy waits up to 60 s before it connects again */
#define PAUSE_MS 3000

struct restore_opts {
	struct session_opts run;
	const char *from, *yes_destroy;
	bool skips_hash, skips_newest, skips_release, with_hosted;
	const char *file; /* the argument */
};

static const struct cli_opt opts[] = {
	OPT_STR(struct restore_opts, from, 0, "from-member", "NODE",
		"use the data of the etcd member on NODE, the last one that is left"),
	OPT_FLAG(struct restore_opts, skips_newest, 0, "skip-newest-check",
		 "use that member although another one, which does not answer, may be newer"),
	OPT_FLAG(struct restore_opts, skips_release, 0, "skip-release-check",
		 "also accept a snapshot that is more than one minor release older than the "
		 "cluster"),
	OPT_FLAG(struct restore_opts, skips_hash, 0, "skip-hash-check",
		 "also accept a copy of etcd's member/snap/db, which has no checksum"),
	OPT_STR(struct restore_opts, run.from, 0, "from", "DIR",
		"take etcdutl from the directory of 'hactl download'"),
	OPT_STR(struct restore_opts, yes_destroy, 0, "yes-destroy", "NAME",
		"the cluster's name, as confirmation"),
	OPT_FLAG(struct restore_opts, with_hosted, 0, "with-hosted",
		 "also restore a cluster that hosts others, whose control planes stop meanwhile"),
	SESSION_OPT_SKIP_PROOF,
	SESSION_OPT_DRY_RUN,
	SESSION_OPTS_LOCK,
	OPT_END,
};

/* Describes what the data comes from. The caller frees it. */
static char *source_of(const struct restore_opts *o)
{
	char saved[64] = "?";
	struct stat st;
	struct tm tm;

	if (o->file && stat(o->file, &st) == 0)
		strftime(saved, sizeof(saved), "%Y-%m-%d %H:%M", localtime_r(&st.st_mtime, &tm));
	if (o->from)
		return MUST(strdup(o->from));
	if (snapshot_is_stored(o->file))
		return buf_text("%s. Later changes are lost", o->file);
	return buf_text("%s, saved on %s. Later changes are lost", o->file, saved);
}

static int check_member(const char *name, const struct inventory *inv, struct err *err)
{
	const struct inv_node *n;

	if (inv->hosted.config)
		return err_set(err, ERR_USAGE,
			       "a hosted cluster is restored from a snapshot; if 'hactl etcd "
			       "snapshots' lists none, copy "
			       "/var/lib/hactl/hosted/%s/etcd/member/snap/db from a host, and use "
			       "it with --skip-hash-check",
			       inv->name);
	n = inventory_named(inv, name, err);
	if (n && !n->control_plane)
		return err_set(err, ERR_USAGE, "'%s' is not a control-plane node in %s", name,
			       inv->path);
	return n ? 0 : -1;
}

static int accept(const void *data, const struct inventory *inv, struct err *err)
{
	const struct restore_opts *o = data;
	auto_free char *source = source_of(o), *what = NULL;

	if (o->from && check_member(o->from, inv, err) < 0)
		return err_wrap(err, "--from-member");
	if (o->run.dry_run)
		return 0;
	what = buf_text("This stops the API of cluster '%s', and replaces all its objects with "
			"those of %s.",
			inv->name, source);
	return ask_destroy(o->yes_destroy, inv, what, err);
}

static bool is_service_down(const struct problem *p)
{
	return !strcmp(p->code, "services-down");
}

static bool misses_service(struct status *st)
{
	status_look(st);
	problem_filter(st->run, is_service_down);
	return problem_count(st->run);
}

/* Only warns: the data is restored, and a repetition would not help. */
static int look_service(struct node *all, struct err *)
{
	struct run *r = all->run;
	struct clock_poll poll = run_poll(r, SERVICE_MS, PAUSE_MS);
	auto_status struct status st = { 0 };

	status_init(&st, r);
	st.without_network = st.with_workloads = true;
	RUN_AWAIT(r, &poll, !misses_service(&st));
	for (size_t i = 0; i < r->now->nproblems; i++)
		run_warn(r->now->problems[i].node, "%s; %s", r->now->problems[i].text,
			 r->now->problems[i].fix);
	problem_forget(r);
	return 0;
}

static int await_service(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "api-service",
		.doing = "waiting until pods reach the API",
		.check = look_service,
	};

	if (r->would_change)
		return 0;
	run_unlock(r); /* status_look closes slow sessions */
	return run_step(&r->all, &step, err);
}

static int restore(struct run *r, struct err *err)
{
	const struct restore_opts *o = r->data;
	AUTO(snapshot_delete_copy) struct snapshot_copy copy = { 0 };

	if (o->file && snapshot_is_stored(o->file) && snapshot_fetch(r, o->file, &copy, err) < 0)
		return -1;
	const struct snapshot_source source = { copy.path ?: o->file, o->from,
						o->file ? o->skips_hash : o->skips_newest,
						o->with_hosted, o->skips_release };

	return snapshot_restore(r, &source, err) < 0 ? -1 : await_service(r, err);
}

static int run(const void *data, char **operands, struct err *err)
{
	struct restore_opts o = *(const struct restore_opts *)data;
	const struct session s = {
		.command = "etcd restore",
		.part = session_ask_all,
		.accept = accept,
		.destroys = true,
		.typed_name = o.yes_destroy,
		.data = &o,
		.recipe = restore,
		.changes = true,
	};
	int64_t size;

	o.file = *operands;
	if (!o.file == !o.from)
		return err_set(err, ERR_USAGE, "etcd restore: use either FILE or --from-member%s",
			       o.file ? "" : "; 'hactl etcd snapshots' lists those on the nodes");
	if (o.file && !snapshot_is_stored(o.file)) {
		auto_close int fd = snapshot_open(o.file, o.skips_hash, &size, err);

		if (fd < 0)
			return -1;
	}
	return session(&o.run, &s, err);
}

const struct cli_cmd cmd_etcd_restore = {
	.name = "restore",
	.summary = "restore etcd from a snapshot or from its last member",
	.description =
		"With FILE, replaces etcd's data with a snapshot: a file on this machine, or a "
		"name from 'hactl etcd snapshots'. With --from-member, continues "
		"with the data of one member after the others are lost for good; refuses while "
		"etcd has a quorum. Afterwards one control-plane node serves the cluster, and "
		"'hactl apply' joins the others again. A hosted cluster needs FILE, and gets all "
		"its replicas back at once. hactl does not restore an external etcd.\n\n"
		"Everything is checked and prepared before the control plane stops, also whether "
		"the API servers have the keys for the snapshot's Secrets. The command succeeds "
		"when etcd serves the snapshot's data and the API server is ready. It then waits "
		"up to 90 s until pods reach the API, and warns if they do not. If it "
		"is interrupted, run it again. The old data stays in /var/lib/hactl/etcd-TIME on "
		"each node; delete it when you no longer need it.\n\n"
		"FILE needs etcdutl of etcd's minor release on the node, in its PATH or in the "
		"image of etcd; until etcd 3.5, etcdctl is enough. --from-member needs nothing.",
	.examples = "hactl etcd restore prod.db\n"
		    "hactl etcd restore m2:20270104T120031Z\n"
		    "# after all machines but m1 have died\n"
		    "hactl etcd restore --from-member m1",
	.operands = "[FILE]",
	.max_operands = 1,
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct restore_opts),
	.run = run,
};

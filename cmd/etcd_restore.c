/* hactl etcd restore: a cluster whose etcd is lost. */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cmd.h"
#include "connect/ask.h"
#include "kube/client.h"
#include "session/session.h"
#include "snapshot/snapshot.h"
#include "snapshot/stored.h"
#include "term/term.h"

#define MAX_ROWS 20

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
	OPT_FLAG(struct restore_opts, run.install, 0, "install",
		 "install what the nodes lack; new machines get the snapshot's release"),
	SESSION_OPT_FROM,
	OPT_STR(struct restore_opts, yes_destroy, 0, "yes-destroy", "NAME",
		"the cluster's name, as confirmation"),
	OPT_FLAG(struct restore_opts, with_hosted, 0, "with-hosted",
		 "also restore a cluster that hosts others, whose control planes stop meanwhile"),
	SESSION_OPT_REJOIN,
	SESSION_OPT_SKIP_PROOF,
	SESSION_OPT_SKIP_VERIFY,
	SESSION_OPT_DRY_RUN,
	SESSION_OPTS_LOCK,
	OPT_END,
};

/* ---- the cost ---- */

struct row {
	const char *name;
	long long vanish, returns, change;
};

/* The largest loss comes first. */
static int by_weight(const void *a, const void *b)
{
	const struct row *x = a, *y = b;
	long long first = x->vanish + x->returns + x->change,
		  second = y->vanish + y->returns + y->change;

	if (x->vanish != y->vanish)
		return x->vanish < y->vanish ? 1 : -1;
	return (first < second) - (first > second) ?: strcmp(x->name, y->name);
}

static void add_row(struct buf *out, int width, const struct row *r)
{
	buf_printf(out, "\n    %-*s %7lld %7lld %7lld", width, r->name, r->vanish, r->returns,
		   r->change);
}

static void add_to(struct row *sum, const struct row *r)
{
	sum->vanish += r->vanish;
	sum->returns += r->returns;
	sum->change += r->change;
}

/* Returns the sum of all rows. */
static struct row add_table(json_t *spaces, struct buf *out)
{
	auto_free struct row *rows = MUST(calloc(json_object_size(spaces) + 1, sizeof(*rows)));
	struct row all = { .name = "(all)" }, rest = { .name = "(others)" };
	int width = strlen("NAMESPACE");
	const char *name;
	json_t *counts;
	size_t n = 0;

	json_object_foreach(spaces, name, counts)
	{
		struct row *r = &rows[n++];

		r->name = *name ? name : "(cluster)";
		json_unpack(counts, "{s:I, s:I, s:I}", "vanish", &r->vanish, "return", &r->returns,
			    "change", &r->change);
		add_to(&all, r);
	}
	qsort(rows, n, sizeof(*rows), by_weight);
	for (size_t i = 0; i < n && i < MAX_ROWS; i++)
		width = MAX(width, (int)strnlen(rows[i].name, 63));
	buf_printf(out, "\n    %-*s %7s %7s %7s", width, "NAMESPACE", "VANISH", "RETURN", "CHANGE");
	for (size_t i = 0; i < n; i++)
		if (i < MAX_ROWS)
			add_row(out, width, &rows[i]);
		else
			add_to(&rest, &rows[i]);
	if (n > MAX_ROWS)
		add_row(out, width, &rest);
	if (n != 1)
		add_row(out, width, &all);
	return all;
}

/* The caller frees it. */
static char *describe_age(const json_t *cost)
{
	long long minutes = MAX(json_integer_value(json_object_get(cost, "ageSeconds")), 0) / 60;

	if (minutes >= 48 * 60L)
		return buf_text("%lld days", minutes / 60 / 24);
	if (minutes >= 60)
		return buf_text("%lld h %lld min", minutes / 60, minutes % 60);
	return minutes ? buf_text("%lld min", minutes) : strs_copy("less than 1 min");
}

/* Returns its summary for the question. The caller frees it. */
static char *tell_cost(struct run *r, const json_t *cost)
{
	const struct restore_opts *o = r->data;
	json_t *spaces = json_object_get(cost, "namespaces");
	auto_free char *age = describe_age(cost);
	auto_buf struct buf text = BUF_INIT;

	buf_printf(&text, "the snapshot%s is %s old (%s)",
		   json_is_true(json_object_get(cost, "isFileTime")) ? "'s file" : "", age,
		   kube_text(cost, "savedAt"));
	if (json_is_null(spaces)) {
		run_note(&r->all, "%s", buf_str(&text));
		return buf_text("%s, which is %s old. Later changes are lost", o->file, age);
	}
	buf_puts(&text, "; with it, these objects vanish, return or change:");
	struct row all = add_table(spaces, &text);

	run_note(&r->all, "%s", buf_str(&text));
	buf_clear(&text);
	remote_quote(&text, o->file);
	run_note(&r->all,
		 "to bring back only some objects, run: hactl etcd export %s --namespace NAME "
		 "--out FILE && kubectl apply -f FILE",
		 buf_str(&text));
	return buf_text("%s, which is %s old: %lld vanish, %lld return and %lld change", o->file,
			age, all.vanish, all.returns, all.change);
}

/* ---- the command ---- */

static int ask(const struct restore_opts *o, const struct inventory *inv, const char *source,
	       bool is_bare, struct err *err)
{
	auto_free char *what = buf_text(
		is_bare ?
			"This builds cluster '%s' again on its machines, with the objects of %s." :
			"This stops the API of cluster '%s', and replaces all its "
			"objects with those of %s.",
		inv->name, source);

	return o->run.dry_run ? 0 : ask_destroy(o->yes_destroy, inv, what, err);
}

static int confirm(struct run *r, const json_t *cost, struct err *err)
{
	const struct restore_opts *o = r->data;
	auto_free char *source = cost ? tell_cost(r, cost) : strs_copy(o->from);

	run_flush(r);
	if (cost && session_is_json(&o->run))
		term_print_event(stdout, "cost", json_deep_copy(cost));
	return ask(o, r->inv, source, cost && snapshot_is_bare(r), err);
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
	if (inv->netcd)
		return inventory_etcd(inv, name) ?
			       0 :
			       err_set(err, ERR_USAGE, "'%s' is not an etcd machine in %s", name,
				       inv->path);
	n = inventory_named(inv, name, err);
	if (n && !n->control_plane)
		return err_set(err, ERR_USAGE, "'%s' is not a control-plane node in %s", name,
			       inv->path);
	return n ? 0 : -1;
}

/* Only the question waits for the cost. */
static int accept(const void *data, const struct inventory *inv, struct err *err)
{
	const struct restore_opts *o = data;

	if (o->from && check_member(o->from, inv, err) < 0)
		return err_wrap(err, "--from-member");
	return o->yes_destroy || !ask_is_possible() ? ask(o, inv, "", false, err) : 0;
}

static int complete(struct run *r, struct err *err)
{
	const struct restore_opts *o = r->data;
	auto_free char *next = session_carry_options(&o->run, "apply");

	if (snapshot_complete(r, err) == 0)
		return 0;
	run_note(&r->all, "the data is restored; run 'hactl %s' to complete the cluster", next);
	return -1;
}

static int restore(struct run *r, struct err *err)
{
	const struct restore_opts *o = r->data;
	AUTO(snapshot_delete_copy) struct snapshot_copy copy = { 0 };

	if (o->file && snapshot_is_stored(o->file) && snapshot_fetch(r, o->file, &copy, err) < 0)
		return -1;
	const struct snapshot_source source = {
		copy.path ?: o->file, o->from,          o->file ? o->skips_hash : o->skips_newest,
		o->with_hosted,       o->skips_release, confirm
	};

	return snapshot_restore(r, &source, err) < 0 ? -1 : complete(r, err);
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
		"name from 'hactl etcd snapshots'. It first prints the snapshot's age, and counts "
		"the objects that vanish, return or change. To bring back only some objects, use "
		"'hactl etcd export'.\n\n"
		"If no node has a control plane, hactl builds one with the snapshot's release and "
		"the keys in FILE.pki.tar. Bare machines need --install or --from.\n\n"
		"With --from-member, continues with the data of one member after the others are "
		"lost for good; never replaces the data of a quorum. A hosted cluster needs FILE. "
		"hactl does not restore an external etcd.\n\n"
		"Everything is checked and prepared before the control plane stops, also whether "
		"the API servers have the keys for the snapshot's Secrets. Once etcd serves the "
		"data, hactl joins every node that answers, as 'hactl apply' does, and tests the "
		"nodes with pods. A node that does not answer gets only a warning. If the command "
		"is interrupted, run it again. The old data stays in /var/lib/hactl/etcd-TIME on "
		"each node; delete it when you no longer need it.\n\n"
		"FILE needs etcdutl of etcd's minor release on the node, in its PATH or in the "
		"image of etcd; until etcd 3.5, etcdctl is enough. --from-member needs it only if "
		"the member cannot start, and its database must take the place of a snapshot.",
	.examples = "hactl etcd restore prod.db\n"
		    "hactl etcd restore m2:20270104T120031Z\n"
		    "# after all machines were replaced by bare ones\n"
		    "hactl etcd restore --install prod.db\n"
		    "# after all machines but m1 have died\n"
		    "hactl etcd restore --from-member m1",
	.operands = "[FILE]",
	.max_operands = 1,
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct restore_opts),
	.run = run,
};

/* hactl etcd: copies of etcd's data, and its size. */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "cluster/etcd.h"
#include "cmd.h"
#include "defrag/defrag.h"
#include "kube/client.h"
#include "round/round.h"
#include "run/stamp.h"
#include "session/session.h"
#include "snapshot/backup.h"
#include "snapshot/content.h"
#include "snapshot/sandbox.h"
#include "snapshot/stored.h"
#include "term/term.h"

/* ---- snapshot ---- */

struct snapshot_opts {
	struct session_opts run;
	struct snapshot_wish wish;
	bool with_pki;
};

static const struct cli_opt snapshot_options[] = {
	OPT_INT(struct snapshot_opts, wish.keep, 0, "keep", "N",
		"keep only the newest N snapshots of this cluster in the directory FILE (default: "
		"all)"),
	OPT_STR(struct snapshot_opts, wish.keys_dir, 0, "pki-dir", "DIR",
		"save the keys in DIR (default: beside the snapshot)"),
	OPT_FLAG(struct snapshot_opts, wish.omits_keys, 0, "no-pki", "do not save the keys"),
	OPT_FLAG(struct snapshot_opts, with_pki, 0, "with-pki",
		 "save the keys, which is the default"),
	SESSION_OPT_TIMEOUT,
	OPT_END,
};

static json_t *json_path(const char *path)
{
	return path ? term_json_string(path) : json_null();
}

static void print_saved(const struct snapshot_opts *o, const struct snapshot_backup *b,
			const struct node *n)
{
	if (session_is_json(&o->run)) {
		term_print_json(stdout,
				json_pack("{s:o, s:s, s:I, s:o, s:o}", "file", json_path(b->path),
					  "node", n->name, "bytes", (json_int_t)b->size, "pkiFile",
					  json_path(b->keys), "earlierFile",
					  json_path(b->earlier)));
		return;
	}
	term_printf(stdout, "%s: %.1f MB from %s%s\n", b->path, (double)b->size / 1e6,
		    run_plane(run_owner(n->run))->has_etcd_machines ?
			    "the etcd machines, through " :
		    run_plane(run_owner(n->run))->external_etcd ? "the external etcd, through " :
								  "",
		    n->name);
	if (b->keys)
		term_printf(stdout, "%s: the cluster's keys\n", b->keys);
	if (b->earlier)
		term_printf(stdout, "%s: the earlier file\n", b->earlier);
}

static int save(struct run *run, struct err *err)
{
	const struct snapshot_opts *o = run->data;
	AUTO(snapshot_backup_release) struct snapshot_backup b = { .size = 0 };
	struct node *n;

	if (node_connect_all(run, err) < 0 || node_facts_all(run, err) < 0)
		return -1;
	n = snapshot_choose(run, err);
	if (!n || snapshot_back_up(n, &o->wish, &b, err) < 0)
		return -1;
	run_write_stamp(run, b.path);
	run_flush(run);
	print_saved(o, &b, n);
	return 0;
}

static int run_snapshot(const void *data, char **operands, struct err *err)
{
	struct snapshot_opts o = *(const struct snapshot_opts *)data;
	const struct session s = {
		.command = "etcd snapshot",
		.part = session_ask_control_plane,
		.recipe = save,
		.data = &o,
		.quiet = true,
	};

	o.wish.path = *operands;
	if (o.with_pki && o.wish.omits_keys)
		return err_set(err, ERR_USAGE, "etcd snapshot: use either --with-pki or --no-pki");
	if (snapshot_check_wish(&o.wish, err) < 0)
		return err_wrap(err, "etcd snapshot");
	return session(&o.run, &s, err);
}

static const struct cli_cmd etcd_snapshot_cmd = {
	.name = "snapshot",
	.synonym = "backup",
	.summary = "save etcd's data and the cluster's keys on this machine",
	.description =
		"Copies the database from a healthy member that does not lead, checks its "
		"SHA-256, and only then gives the file its name. etcdutl and etcdctl can "
		"restore it. hactl reaches an external etcd with the endpoints and the certificate "
		"of the API servers.\n\n"
		"FILE.pki.tar gets the CAs and the keys for tokens and Secrets. A restore on new "
		"machines needs both files. Both have mode 0600, because they reveal all Secrets "
		"and give full access to the cluster.\n\n"
		"If FILE exists, it is kept with its keys as FILE.bak, or else as FILE.bak.1, and "
		"so on. For regular backups, name a directory and use --keep. The name is then "
		"CLUSTER-TIME-ID.db, where ID is the start of the UID of the namespace "
		"kube-system. --keep deletes only files with the same CLUSTER and ID.",
	.examples = "hactl etcd snapshot prod.db\n"
		    "hactl etcd snapshot /var/backups/prod --keep 14 --pki-dir /mnt/vault/prod",
	.operands = "FILE",
	.min_operands = 1,
	.max_operands = 1,
	.opts = snapshot_options,
	.common = session_common_opts,
	.opts_size = sizeof(struct snapshot_opts),
	.run = run_snapshot,
};

/* ---- verify ---- */

struct verify_opts {
	struct session_opts run;
	const char *name; /* the argument */
};

static void print_counts(const char *path, const struct buf *counts, bool json)
{
	json_t *objects = json_object();
	char kind[256];
	long long n, sum = 0;
	int len;

	for (const char *at = buf_str(counts); sscanf(at, "%255s %lld%n", kind, &n, &len) == 2;
	     at += len) {
		json_object_set_new(objects, kind, json_integer(n));
		sum += n;
		if (!json)
			term_printf(stdout, "%8lld  %s\n", n, kind);
	}
	if (json)
		term_print_json(stdout, json_pack("{s:o, s:I, s:O}", "file", term_json_string(path),
						  "objects", (json_int_t)sum, "kinds", objects));
	else
		printf("%8lld  objects in all; the snapshot can be restored\n", sum);
	json_decref(objects);
}

static void print_failure(const char *reason, const struct err *err)
{
	struct term *t = term_new(TERM_JSON, "etcd verify", (const char *const[]){ NULL }, false);

	term_result(t, &(struct term_result){
			       .err = err, .reason = reason, .exit_status = (int)err->kind });
	term_free(t);
}

struct trial {
	const char *name;
	struct buf *counts;
	bool is_named; /* the cluster, with --config */
};

/* The hactl.yaml in this directory may be for nodes that must not get these Secrets. */
static int check_cluster(struct run *r, const char *name, struct err *err)
{
	AUTO(snapshot_content_release) struct snapshot_content content = {};
	auto_close int fd = open(name, O_RDONLY | O_CLOEXEC);

	if (fd < 0 || !snapshot_read(fd, &content) || !content.id)
		return 0;
	auto_json json_t *space = cluster_open(r, err) < 0 ?
					  nullptr :
					  kube_get(r->now->api, "/api/v1/namespaces/kube-system",
						   err);

	if (!space)
		return err_wrap(err,
				"cannot tell whether it is of this cluster; to try it there "
				"anyway, add -c %s",
				r->inv->path);
	if (strtoul(json_find_text(space, "metadata.uid"), nullptr, 16) != content.id)
		return err_set(
			err, ERR_FAILED,
			"it is of another cluster; to try it on this one's node anyway, add -c %s",
			r->inv->path);
	return 0;
}

static int count_there(struct run *r, struct err *err)
{
	const struct trial *t = r->data;

	if (!t->is_named && check_cluster(r, t->name, err) < 0)
		return -1;
	return sandbox_count(r, t->name, t->counts, err);
}

/* If this machine lacks etcd. That stays the reason, unless a node refuses the snapshot. */
static int count_on_node(const struct verify_opts *o, struct buf *counts, const char **reason,
			 struct err *err)
{
	const struct session s = { .command = "etcd verify",
				   .part = session_ask_control_plane,
				   .recipe = count_there,
				   .data = &(struct trial){ o->name, counts, o->run.config },
				   .quiet = true,
				   .hasty = true,
				   .is_part = true };

	if (strcmp(*reason, "etcd-missing") != 0 ||
	    (!o->run.config && access("hactl.yaml", F_OK) < 0))
		return -1;
	err_clear(err);
	if (session(&o->run, &s, err) == 0)
		return 0;
	if (strstr(err->msg, "cannot restore the snapshot"))
		*reason = "restore-failed";
	if (err->kind != ERR_INTERRUPTED)
		err->kind = ERR_FAILED;
	return err_wrap(err,
			"%s: its checksum is right, but this machine has no etcd, and the "
			"trial on a node fails",
			o->name);
}

static int verify_file(const struct verify_opts *o, const char *path, struct err *err)
{
	auto_buf struct buf counts = BUF_INIT;
	auto_free char *version = snapshot_version(path);
	const char *reason;

	if (version && !session_is_json(&o->run))
		fprintf(stderr, "hactl: note: the snapshot is of Kubernetes %s\n", version);
	if (snapshot_verify(path, &counts, &reason, err) < 0 &&
	    count_on_node(o, &counts, &reason, err) < 0) {
		if (session_is_json(&o->run))
			print_failure(reason, err);
		return -1;
	}
	print_counts(o->name, &counts, session_is_json(&o->run));
	return 0;
}

struct fetch {
	const char *name;
	struct snapshot_copy copy;
};

static enum run_part fetch_part(const void *data, const struct inv_node *n)
{
	const char *name = ((const struct fetch *)data)->name;

	return strstr(name, n->name) == name && name[strlen(n->name)] == ':' ? RUN_TARGET :
									       RUN_ABSENT;
}

static int fetch(struct run *r, struct err *err)
{
	struct fetch *f = r->data;

	return snapshot_fetch(r, f->name, &f->copy, err);
}

static int run_verify(const void *data, char **operands, struct err *err)
{
	struct verify_opts o = *(const struct verify_opts *)data;
	struct fetch f = { .name = *operands };
	const struct session s = { .command = "etcd verify",
				   .part = fetch_part,
				   .recipe = fetch,
				   .data = &f,
				   .quiet = true,
				   .sums_up = true };
	int rc;

	o.name = *operands;
	if (!snapshot_is_stored(o.name))
		return verify_file(&o, o.name, err);
	rc = session(&o.run, &s, err) < 0 ? -1 : verify_file(&o, f.copy.path, err);
	snapshot_delete_copy(&f.copy);
	return rc;
}

static const struct cli_cmd etcd_verify_cmd = {
	.name = "verify",
	.summary = "restore a snapshot into a temporary etcd and count its objects",
	.description =
		"Checks the SHA-256, then restores the file on this machine into an etcd "
		"that no other program can reach, and prints how many objects of each kind "
		"it has. Also checks FILE.pki.tar, if it exists. FILE can be a name from "
		"'hactl etcd snapshots'.\n\n"
		"Needs etcd and etcdctl of the cluster's minor release, etcdutl for etcd "
		"3.6 and newer, and twice the size of the file in $TMPDIR (default: /tmp). Without "
		"etcd, a control-plane node of hactl.yaml restores it, as for "
		"'hactl etcd export'; a snapshot of another cluster then needs --config.\n\n"
		"Every failure of the file has exit status 1. With -o json, error.reason is "
		"bad-file, restore-failed, or etcd-missing if the checksum is right but neither "
		"this machine nor a node can try it.",
	.examples = "hactl etcd verify prod.db",
	.operands = "FILE",
	.min_operands = 1,
	.max_operands = 1,
	.opts = session_timeout_opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct verify_opts),
	.run = run_verify,
};

/* ---- defrag ---- */

struct defrag_opts {
	struct session_opts run;
	bool disarm, allow_outage;
};

static const struct cli_opt defrag_options[] = {
	OPT_FLAG(struct defrag_opts, disarm, 0, "disarm",
		 "if the database is full, also delete its history, and clear the NOSPACE alarm"),
	SESSION_OPT_NEEDLESS_YES,
	SESSION_OPT_DRY_RUN,
	OPT_FLAG(struct defrag_opts, allow_outage, 0, "allow-outage",
		 "also defragment a cluster that survives no failure"),
	SESSION_OPTS_LOCK,
	OPT_END,
};

static int defragment(struct run *run, struct err *err)
{
	const struct defrag_opts *o = run->data;

	run->opt.allows_outage = o->allow_outage;
	if (cluster_open(run, err) < 0)
		return -1;
	if (!run_has_members(run))
		return err_set(err, ERR_CONFIG,
			       "hactl does not defragment an external etcd; run 'etcdctl defrag' "
			       "for one member at a time");
	return defrag_members(run, o->disarm, err);
}

static int run_defrag(const void *data, char **, struct err *err)
{
	char members[] = "control-plane", *names[] = { members, NULL };
	const struct defrag_opts *o = data;
	const struct session s = {
		.command = "etcd defrag",
		.not_hosted = true,
		.names = names,
		.recipe = defragment,
		.data = (void *)data,
		.changes = true,
	};

	return session(&o->run, &s, err);
}

static const struct cli_cmd etcd_defrag_cmd = {
	.name = "defrag",
	.summary = "return unused space of etcd's database to the disks",
	.description =
		"A member does not answer while it is defragmented, for some seconds per GB. So "
		"hactl works on one at a time, the leader and the holder of the VIP last, after "
		"they have handed over. 'hactl etcd status' shows how much space is in use. "
		"hactl does not defragment an external etcd.",
	.examples = "hactl etcd defrag\n"
		    "# when etcd refuses writes: \"database space exceeded\"\n"
		    "hactl etcd defrag --disarm",
	.opts = defrag_options,
	.common = session_common_opts,
	.opts_size = sizeof(struct defrag_opts),
	.run = run_defrag,
};

static const struct cli_cmd *const subs[] = { &cmd_etcd_status,    &etcd_snapshot_cmd,
					      &cmd_etcd_snapshots, &etcd_verify_cmd,
					      &cmd_etcd_export,    &cmd_etcd_restore,
					      &etcd_defrag_cmd,    NULL };

const struct cli_cmd cmd_etcd = {
	.name = "etcd",
	.summary = "back up and maintain etcd",
	.subs = subs,
};

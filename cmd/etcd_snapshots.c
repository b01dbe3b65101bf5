/* hactl etcd snapshots: those that maintenance has saved on the nodes. */
#include <inttypes.h>
#include <string.h>

#include "cmd.h"
#include "session/session.h"
#include "snapshot/stored.h"
#include "term/term.h"

static void print_json(const struct run *r, const struct snapshot_store *all)
{
	json_t *list = json_array(), *unreached = json_array();
	char date[CLOCK_TEXT];

	for (const struct snapshot_stored *s = all->v; s && s < all->v + all->n; s++)
		json_array_append_new(list,
				      json_pack("{s:s++, s:s, s:s, s:I, s:I, s:o, s:b}", "name",
						s->node->name, ":", s->stamp, "node", s->node->name,
						"time", clock_date(s->time, date), "revision",
						(json_int_t)s->revision, "bytes",
						(json_int_t)s->size, "file",
						term_json_string(s->path), "copied", s->is_copied));
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (!n->remote)
			json_array_append_new(unreached, json_string(n->name));
	term_print_json(stdout, json_pack("{s:o, s:o}", "snapshots", list, "unreached", unreached));
}

static void print_table(const struct run *r, const struct snapshot_store *all)
{
	char date[CLOCK_TEXT];
	int width = 0;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		width = (int)strlen(n->name) > width ? (int)strlen(n->name) : width;
	if (!all->n) {
		printf("no snapshots on the nodes; %s\n",
		       r->guest || r->inv->maintenance.every_ms ?
			       "a new cluster saves its first ones within minutes, and "
			       "'hactl status' reports failures. To save one now, run "
			       "'hactl etcd snapshot FILE'" :
			       "set maintenance.snapshots in hactl.yaml to get some");
		return;
	}
	printf("%-*s  %-20s  %12s  %9s  COPIED\n", width + 17, "SNAPSHOT", "TIME", "REVISION",
	       "SIZE");
	for (const struct snapshot_stored *s = all->v; s < all->v + all->n; s++)
		printf("%s:%-*s  %s  %12" PRId64 "  %6.1f MB  %s\n", s->node->name,
		       width + 16 - (int)strlen(s->node->name), s->stamp, clock_date(s->time, date),
		       s->revision, (double)s->size / 1e6, s->is_copied ? "yes" : "no");
}

static int list(struct run *own, struct err *err)
{
	const struct run *r = run_machines(own);
	struct snapshot_store all = { 0 };
	int rc = node_connect_all(own, err), reached = 0;

	for (const struct node *n = r->nodes; n < r->nodes + r->n && rc == 0; n++)
		if (n->remote && ++reached && snapshot_list_stored(n, &all, err) < 0)
			rc = err_wrap(err, "%s", n->name);
	if (rc == 0 && !reached)
		rc = err_set(err, ERR_CONNECT,
			     "cannot reach any control-plane node; use a copy from copyCommand");
	run_flush(own);
	if (rc == 0)
		(session_is_json(own->data) ? print_json : print_table)(r, &all);
	free(all.v);
	return rc;
}

static int run(const void *data, char **, struct err *err)
{
	const struct session s = {
		.command = "etcd snapshots",
		.part = session_ask_control_plane,
		.recipe = list,
		.data = (void *)data,
		.quiet = true,
	};

	return session(data, &s, err);
}

const struct cli_cmd cmd_etcd_snapshots = {
	.name = "snapshots",
	.summary = "list the snapshots that the nodes have saved",
	.description = "Lists what maintenance.snapshots, upgrades, repairs and rotations have "
		       "saved on the control-plane nodes that hactl reaches, "
		       "the oldest first; for a hosted cluster, what its hosts have saved of it. "
		       "Needs no API. 'hactl etcd verify', 'export' and "
		       "'restore' take a name from the first column. "
		       "Choose by the time: the newest snapshot may be from after the accident.",
	.examples = "hactl etcd snapshots\nhactl etcd restore m2:20270104T120031Z",
	.opts = session_timeout_opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct session_opts),
	.run = run,
};

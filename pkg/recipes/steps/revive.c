/*
 * Restores an etcd quorum that was lost in an interrupted join.
 *
 * The join added a member, which counts for the quorum, but never started it. Without a quorum,
 * etcd cannot remove members, and the API does not answer. Starting the new member is safe for the
 * data: it starts empty, as after kubeadm join, and copies everything from the others. Then the
 * join can be cleaned up and repeated.
 */
#include <string.h>

#include "base/address.h"
#include "cluster/member.h"
#include "cluster/live.h"
#include "ha/ha.h"
#include "run/job.h"
#include "run/script.h"
#include "steps/repair.h"
#include "tmpl/tmpl.h"

#define MANIFEST PLANE_MANIFESTS "etcd.yaml"
#define MAX_MANIFEST (64 << 10)
#define START_MS 30000
#define PATIENCE_MS (3 * 60 * 1000) /* for a kubelet after a boot, with the image already pulled */

static bool was_joining(const struct node *n)
{
	return n->facts.interrupted == FACTS_JOIN || n->facts.interrupted == FACTS_REJOIN;
}

/* Returns the node whose etcd member only needs to be started: added by an interrupted join,
 * without data. NULL if there is none. */
static struct node *find_announced(struct run *run, const struct cluster_etcd *e)
{
	for (size_t i = 0; i < run->n; i++) {
		struct node *n = &run->nodes[i];
		const struct etcd_member *m = n->inv->control_plane && node_is_seen(n) ?
						      cluster_etcd_member_at(e, n) :
						      NULL;

		if (m && !*m->name && !m->learner && !m->answers && n->target && was_joining(n))
			return n;
	}
	return NULL;
}

static struct node *find_answering(struct run *run, const struct cluster_etcd *e)
{
	for (size_t i = 0; i < run->n; i++) {
		const struct etcd_member *m = node_is_seen(&run->nodes[i]) ?
						      cluster_etcd_member(e, &run->nodes[i]) :
						      NULL;

		if (m && m->answers && !m->learner)
			return &run->nodes[i];
	}
	return NULL;
}

static bool join_was_interrupted(const struct run *run)
{
	for (size_t i = 0; i < run->n && run->held && !run_plane(run)->external_etcd; i++) {
		const struct node *n = &run->nodes[i];

		if (node_is_seen(n) && n->target && n->inv->control_plane && was_joining(n))
			return true;
	}
	return false;
}

/* Returns 0 if starting one member is enough to restore the quorum. */
static int check_quorum(struct node *all, struct err *)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	struct run *run = all->run;
	auto_err struct err ignored = ERR_INIT;

	return run_done_if(live_etcd(run, &e, &ignored) < 0 || e.running ||
				   ha_survives_now(e.voting, e.answering) >= 0 ||
				   ha_survives_now(e.voting, e.answering + 1) < 0 ||
				   !find_answering(run, &e) || !find_announced(run, &e),
			   "the etcd member that the quorum needs does not answer");
}

/* Names must be unique. Other members without a name get their ID, as with kubeadm. */
static void put_cluster(struct buf *out, const struct cluster_etcd *e, const struct node *n,
			int indent)
{
	auto_free char *peers = member_list_peers(e, cluster_etcd_member_at(e, n), n->name);

	buf_printf(out, "%*s- --initial-cluster=%s\n", indent, "", peers);
	buf_printf(out, "%*s- --initial-cluster-state=existing\n", indent, "");
}

int steps_render_member(const struct cluster_etcd *e, const struct node *from, const struct node *n,
			const char *text, struct buf *out, struct err *err)
{
	auto_free char *moved = address_replace(text, from->address, n->address);
	bool named = false, listed = false;

	for (const char *line = moved, *end; *line; line = *end ? end + 1 : end) {
		size_t indent = strspn(line, " ");
		const char *word = line + indent;

		end = strchrnul(line, '\n');
		if (!strncmp(word, "- --initial-cluster-state=", 26))
			continue;
		if (!strncmp(word, "- --initial-cluster=", 20)) {
			put_cluster(out, e, n, (int)indent);
			listed = true;
		} else if (!strncmp(word, "- --name=", 9)) {
			buf_printf(out, "%*s- --name=%s\n", (int)indent, "", n->name);
			named = true;
		} else {
			buf_printf(out, "%.*s\n", (int)(end - line), line);
		}
	}
	if (named && listed)
		return 0;
	return err_set(err, ERR_FAILED, "%s: '%s' was not written by kubeadm", from->inv->name,
		       MANIFEST);
}

/* Leaves out empty if the node already has a manifest. */
static int read_manifest(const struct cluster_etcd *e, struct node *from, const struct node *n,
			 struct buf *out, struct err *err)
{
	const char *const path = MANIFEST;
	auto_buf struct buf text = BUF_INIT;
	bool found = false;

	if (n->facts.has_etcd_manifest)
		return 0;
	if (remote_get(from->remote, &path, 1, &text, &found, MAX_MANIFEST, err) < 0)
		return -1;
	if (!found)
		return err_set(err, ERR_FAILED, "%s: '%s' does not exist", from->inv->name, path);
	return steps_render_member(e, from, n, buf_str(&text), out, err);
}

static int start_member(struct node *n, const struct buf *manifest, struct err *err)
{
	auto_free char *script = node_script(n, tmpl_text("etcd-start.sh"));
	const struct remote_var vars[] = { { "manifest", buf_str(manifest) }, { NULL, NULL } };
	const struct remote_cmd cmd = {
		.script = script,
		.name = "etcd-start.sh",
		.vars = vars,
		.timeout_ms = START_MS,
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	n->stale = true;
	if (remote_run(n->remote, &cmd, &res, err) < 0)
		return -1;
	if (res.status && res.status != NODE_LOCKED) /* a kubeadm there waits for the same */
		return err_set(err, ERR_QUORUM,
			       "%s: cannot start the etcd member that was added for it: %s",
			       n->name, buf_str(&res.err));
	return node_facts(n, err);
}

static bool has_quorum(struct run *run)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	auto_err struct err ignored = ERR_INIT;

	return cluster_ask_etcd(run, &e, &ignored) == 0 &&
	       ha_survives_now(e.voting, e.running) >= 0;
}

static int wait_for_leader(struct run *run, struct err *err)
{
	struct clock_poll poll = clock_poll_start(PATIENCE_MS, 1000);

	if (RUN_AWAIT(run, &poll, has_quorum(run)))
		return 0;
	if (run_stopped(run))
		return err_set(err, ERR_INTERRUPTED, "interrupted while waiting for etcd");
	return cluster_need_quorum(run, err);
}

static int revive(struct node *all, struct err *err)
{
	struct run *run = all->run;
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	auto_buf struct buf manifest = BUF_INIT;
	struct node *n, *from;

	if (live_etcd(run, &e, err) < 0)
		return -1;
	n = find_announced(run, &e);
	from = find_answering(run, &e);
	if (!n || !from)
		return 0;
	run_note(n, "an earlier join was interrupted after it had added this node to etcd, so etcd "
		    "has no quorum; starting the member");
	if (read_manifest(&e, from, n, &manifest, err) < 0 || start_member(n, &manifest, err) < 0)
		return -1;
	return wait_for_leader(run, err);
}

int steps_revive_etcd(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "etcd-start",
		.doing = "starting the etcd member",
		.action = "start the etcd member",
		.done = "started the etcd member",
		.check = check_quorum,
		.apply = revive,
	};

	return join_was_interrupted(r) ? run_step(&r->all, &step, err) : 0;
}

/* What would make a restore fail or do harm, found before anything stops. */
#include <string.h>
#include <time.h>

#include "base/pattern.h"
#include "cluster/etcd.h"
#include "cluster/live.h"
#include "ha/ha.h"
#include "kubeadm/releases.h"
#include "preflight/preflight.h"
#include "snapshot/restore.h"
#include "steps/repair.h"

#define ANSWER_MS 3000

/* ---- the members ---- */

/* Returns NULL if the node's member does not answer. */
static const struct etcd_state *answer_of(const struct cluster_etcd *e, const struct node *n)
{
	const struct etcd_member *m = cluster_etcd_member(e, n);

	for (size_t i = 0; m && i < e->nanswers; i++)
		if (e->answers[i].id == m->id)
			return &e->answers[i];
	return NULL;
}

/* A member that has started without a quorum answers nothing, however new its data is. */
static int check_silent(struct run *r, const struct cluster_etcd *e, struct err *err)
{
	auto_strs struct strs silent = STRS_INIT;
	size_t survivors = 0;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		if (!snapshot_has_etcd(n) || !n->facts.has_etcd_data)
			continue;
		survivors++;
		if (!answer_of(e, n))
			strs_add(&silent, n->name);
	}
	if (survivors < 2 || !silent.n)
		return 0;
	auto_free char *list = strs_join(&silent, ", ");

	if (r->now->restore->source->unchecked) {
		run_warn(r->now->seed, "may not have the newest data: etcd on %s does not answer",
			 list);
		return 0;
	}
	return err_set(err, ERR_FAILED,
		       "cannot tell which of %zu members has the newest data: etcd on %s does not "
		       "answer; compare 'etcdutl snapshot status %s/member/snap/db' on them, or "
		       "choose the one that stopped last, and add --skip-newest-check",
		       survivors, list, node_plane(r->now->seed)->etcd_dir);
}

/* If several members are left, only the newest data has all changes. */
static int check_newest(struct run *r, const struct cluster_etcd *e, struct err *err)
{
	const struct node *newest = r->now->seed;
	const struct etcd_state *best = answer_of(e, newest);

	for (const struct node *n = r->nodes; best && n < r->nodes + r->n; n++) {
		const struct etcd_state *state = answer_of(e, n);

		if (state && state->raft_index > best->raft_index) {
			best = state;
			newest = n;
		}
	}
	if (newest == r->now->seed)
		return check_silent(r, e, err);
	return err_set(err, ERR_FAILED, "%s has newer data than %s; use --from-member %s",
		       newest->name, r->now->seed->name, newest->name);
}

struct absent {
	struct run *run;
	struct strs running;
	struct err *err;
};

static bool is_absent(const struct node *n)
{
	return n->inv->control_plane && !n->remote && n->address;
}

static bool lack_quorum(void *ctx)
{
	struct absent *a = ctx;
	const struct run *r = a->run;

	strs_release(&a->running);
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		int runs = is_absent(n) ? cluster_knock(r->now->seed, n->address,
							run_plane(r)->peer_port, a->err) :
					  0;

		if (runs < 0)
			return false;
		if (runs)
			strs_add(&a->running, n->name);
	}
	return ha_survives_now((int)r->inv->ncontrol_plane, (int)a->running.n) < 0;
}

/* Members that hactl cannot stop would continue as a second cluster if they are a quorum. */
int snapshot_check_absent(struct run *r, struct err *err)
{
	struct absent a = { r, STRS_INIT, err };
	int count = 0;

	for (size_t i = 0; i < r->n && !run_plane(r)->has_etcd_machines; i++)
		count += is_absent(&r->nodes[i]);
	bool is_safe = ha_survives_now((int)r->inv->ncontrol_plane, count) < 0 ||
		       live_lasts(r, lack_quorum, &a);
	auto_free char *list = strs_join(&a.running, ", ");

	strs_release(&a.running);
	if (is_safe || err->msg)
		return is_safe ? 0 : -1;
	if (run_stopped(r))
		return err_set(err, ERR_INTERRUPTED, "interrupted");
	return err_set(err, ERR_CONNECT,
		       "etcd still runs on %s, which hactl cannot reach by SSH; turn these "
		       "machines off, or make them reachable",
		       list);
}

static bool has_begun(const struct run *r)
{
	for (size_t i = 0; i < r->n; i++)
		if (r->nodes[i].remote && steps_is_restoring(&r->nodes[i]))
			return true;
	return false;
}

static bool awaits_completion(const struct node *n)
{
	return node_is_seen(n) && n->inv->control_plane &&
	       (n->facts.interrupted || !n->facts.has_kubelet_conf ||
		pattern_matches("@(" STEPS_RESTORED "|join)", n->facts.untested, 0));
}

bool snapshot_is_restored(struct run *r)
{
	auto_cluster_etcd struct cluster_etcd e = {};
	auto_err struct err unknown = ERR_INIT;

	return !has_begun(r) && run_any(r, awaits_completion) && live_etcd(r, &e, &unknown) == 0 &&
	       e.running;
}

/* A snapshot can replace data that etcd still serves. The data of one member cannot, because the
 * others may have more. */
static int check_state(struct run *r, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	struct snapshot_work *w = r->now->restore;
	auto_err struct err why = ERR_INIT;

	if (live_etcd(r, &e, &why) < 0 && (why.kind == ERR_CONFIG || e.nanswers || run_stopped(r)))
		return err_set(err, why.kind, "%s", why.msg);
	for (size_t i = 0; i < e.nanswers; i++)
		w->seen = e.answers[i].revision > w->seen ? e.answers[i].revision : w->seen;
	if (w->source->file || steps_is_restoring(r->now->seed))
		return 0;
	if (!e.running)
		return has_begun(r) ? 0 : check_newest(r, &e, err);
	return err_set(err, ERR_FAILED,
		       "etcd has a quorum, so there is nothing to restore; run 'hactl apply' to "
		       "complete the cluster");
}

/* ---- the way to etcd, once it runs again ---- */

static bool is_refused_here(const struct node *n)
{
	auto_kube struct kube *k = kube_open_anonymous(n->address,
						       node_plane(n)->etcd_gateway.port);
	auto_err struct err why = ERR_INIT;

	return kube_healthy(k, ANSWER_MS, &why) < 0 && strcasestr(why.msg, "refused");
}

static const char *find_expired(const struct node *n)
{
	const char *const needed[] = { node_plane(n)->etcd_cert, node_plane(n)->api_cert,
				       "etcd/healthcheck-client.crt", "apiserver-etcd-client.crt",
				       "admin.conf" };

	for (size_t i = 0; i < countof(needed); i++) {
		const struct facts_cert *c = facts_cert(&n->facts, needed[i]);

		if (c && c->expires <= time(NULL))
			return c->name;
	}
	return NULL;
}

static int look_way(struct node *n, struct err *err)
{
	auto_err struct err why = ERR_INIT, tunnel = ERR_INIT;
	struct etcd_state state;

	if (find_expired(n))
		return err_set(err, ERR_FAILED,
			       "certificate %s has expired; run 'hactl certs renew'",
			       find_expired(n));
	auto_kube struct kube *k = cluster_open_member(n, &state, &why);

	if (!k && why.kind == ERR_FAILED)
		return err_set(err, ERR_FAILED, "cannot check etcd after a restore: %s", why.msg);
	if (k || preflight_try_tunnel(n, &tunnel) == 0 || is_refused_here(n))
		return 0;
	return err_set(
		err, ERR_CONNECT,
		"cannot check etcd after a restore: this machine does not reach port %d, and "
		"an SSH tunnel does not work (%s); allow TCP forwarding in sshd_config",
		node_plane(n)->etcd_gateway.port, tunnel.msg);
}

int snapshot_check_way(struct node *n, struct err *err)
{
	static const struct step step = { .name = "etcd-way",
					  .doing = "checking the way to etcd",
					  .check = look_way };

	return run_step(n, &step, err);
}

/* ---- releases ---- */

/* Returns how many minor releases b is newer than a: -1 for older, and 2 for more than one. */
static int minors_between(const char *a, const char *b)
{
	auto_err struct err ignored = ERR_INIT;
	char next[32];

	if (releases_same_minor(a, b))
		return 0;
	if (releases_next(a, b, next, &ignored) < 0)
		return -1;
	return releases_same_minor(next, b) ? 1 : 2;
}

static bool is_version(const char *text)
{
	auto_err struct err ignored = ERR_INIT;

	return text && !strchr(text, ' ') && releases_check(text, &ignored) == 0;
}

/* kubeadm joins a cluster of its own minor release, or of the one before. */
static void check_joiner(const struct node *n, const char *version)
{
	const char *kubeadm = n->facts.kubeadm_text, *kubelet = n->facts.kubelet;

	if (!is_version(kubeadm) || !is_version(kubelet))
		return;
	int ahead = minors_between(version, kubeadm);

	if (ahead < 0 || ahead > 1 || minors_between(version, kubelet) > 0)
		PROBLEM(n, "cannot-join-again",
			"with kubeadm %s and kubelet %s, the node cannot join a control plane of "
			"%s "
			"again\n"
			"install that release on the node, or turn it off",
			kubeadm, kubelet, version);
}

static void tell_skipped(struct run *r, const char *saved, const char *version)
{
	if (r->now->restore->source->skips_release || has_begun(r))
		run_warn(&r->all,
			 "the snapshot is of Kubernetes %s, and the control plane stays at %s, "
			 "which skips a minor release and may not read all objects",
			 saved, version);
	else
		PROBLEM(&r->all, "snapshot-too-old",
			"the snapshot is of Kubernetes %s, and the control plane stays at %s, "
			"which skips a minor release and may not read all objects\n"
			"restore a newer snapshot; or restore this one on bare machines with "
			"--install, "
			"and upgrade them; or accept the risk with --skip-release-check",
			saved, version);
}

void snapshot_judge_release(struct run *r, const char *version)
{
	const char *saved = r->now->restore->content.version;

	if (!r->now->restore->source->file)
		return;
	if (!is_version(saved))
		run_warn(&r->all,
			 "cannot read the snapshot's release of Kubernetes; check that it is that "
			 "of the control plane%s%s",
			 *version ? ", " : "", version);
	else if (!is_version(version))
		run_warn(&r->all,
			 "the snapshot is of Kubernetes %s; check that the control plane has that "
			 "release",
			 saved);
	else if (minors_between(saved, version) > 1)
		tell_skipped(r, saved, version);
	else if (minors_between(saved, version) >= 0 && strcmp(saved, version))
		run_warn(&r->all,
			 "the snapshot is of Kubernetes %s, and the control plane stays at %s; "
			 "kube-proxy and CoreDNS return to their earlier releases",
			 saved, version);
}

void snapshot_check_releases(struct run *r)
{
	const char *version = r->now->seed->facts.control_plane,
		   *saved = r->now->restore->content.version;

	snapshot_judge_release(r, version);
	if (!is_version(version))
		return;
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (snapshot_has_etcd(n) && n != r->now->seed)
			check_joiner(n, version);
	if (is_version(saved) && minors_between(saved, version) < 0)
		PROBLEM(r->now->seed, "snapshot-newer",
			"the snapshot is of Kubernetes %s, and the node has %s\n"
			"upgrade the cluster first, or restore it on machines with that release",
			saved, version);
}

/* ---- each node ---- */

static int look_node(struct node *n, struct err *err)
{
	const struct snapshot_work *w = n->run->now->restore;
	int64_t size = 0;

	if (!*node_plane(n)->etcd_dir)
		return err_set(err, ERR_FAILED,
			       "etcd's --data-dir is not on a hostPath volume; correct %s",
			       node_plane(n)->pods[PLANE_ETCD].file);
	if (n == (w->holder ?: n->run->now->seed) && w->source->file) {
		auto_close int fd = snapshot_open(w->source->file, w->source->unchecked, &size,
						  err);

		if (fd < 0)
			return -1;
		/* with two copies of the restored data and its log */
		size = 3 * size + (128 << 20);
	}
	if (w->content.revision && !n->inv->is_etcd && snapshot_check_keys(n, err) < 0)
		return -1;
	return steps_check_room(n, size, err);
}

int snapshot_check_room(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "room",
		.doing = "checking the room for etcd's data, and the keys",
		.check = look_node
	};

	return run_step(n, &step, err);
}

static int look_problems(struct node *all, struct err *err)
{
	struct run *r = all->run;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (snapshot_has_etcd(n)) {
			preflight_check_copies(n);
			preflight_check_name(n);
		}
	snapshot_check_releases(r);
	return problem_stop(r, err);
}

STEP(check_problems, .name = "restore-check", .doing = "checking the nodes",
     .check = look_problems);

int snapshot_check(struct run *r, struct err *err)
{
	if (snapshot_check_absent(r, err) < 0 || check_state(r, err) < 0 ||
	    check_problems(&r->all, err) < 0 ||
	    run_each(r, snapshot_has_etcd, 0, snapshot_check_room, err) < 0)
		return -1;
	return snapshot_check_way(r->now->seed, err);
}

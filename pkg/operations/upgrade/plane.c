#include "upgrade/plane.h"

#include <string.h>

#include "addons/dns.h"
#include "kubeadm/releases.h"
#include "members/members.h"
#include "render/render.h"
#include "round/round.h"
#include "run/job.h"
#include "run/script.h"
#include "steps/kubeadm.h"
#include "steps/repair.h"
#include "tmpl/tmpl.h"
#include "upgrade/upgrade.h"

#define STATE "/var/lib/hactl/upgrade/plane"
#define BASELINE STATE "/baseline.json"

/* Exit statuses of templates/lib/swap.sh. */
enum { REFUSED = 2, RESTORED = 3 };

static bool has_mark(const struct node *n, const char *word)
{
	return !strncmp(n->facts.upgrading, word, strlen(word));
}

static bool can_go_back(const struct node *n)
{
	return has_mark(n, "plane ");
}

static bool is_first(const struct node *n)
{
	const char *version = facts_upgrading_to(&n->facts) ?: n->run->opt.upgrade.version;

	for (const struct node *o = n->run->nodes; o < n->run->nodes + n->run->n && version; o++)
		if (o != n && o->inv->control_plane && !strcmp(o->facts.control_plane, version))
			return false;
	return true;
}

/* ---- the job ---- */

static int run_job(struct node *n, const char *how, struct remote_result *res, struct err *err)
{
	const struct run_upgrade *u = &n->run->opt.upgrade;
	int limit_ms = n->run->kubeadm.patience_ms;
	auto_free char *text = buf_text("%sstate=" STATE "\n%s%s%s", tmpl_text("render.sh"),
					tmpl_text("swap.sh"), tmpl_text("etcd-release.sh"),
					tmpl_text("upgrade-plane.sh")),
		       *script = node_script(n, text), *ignored = steps_upgrade_ignores(n),
		       *others = members_list_other_images(n),
		       *limit = buf_text("%d", limit_ms / 1000);
	const struct remote_var vars[] = {
		{ "how", how },
		{ "version", u->version ?: "" },
		{ "tag", u->etcd_tag ?: "" },
		{ "is_first", is_first(n) ? "yes" : "" },
		{ "other_etcds", others },
		{ "ignored", ignored },
		{ "patches", steps_patches(n) },
		{ "socket", n->facts.cri_socket ?: "" },
		{ "limit", limit },
		{ "puller", tmpl_text("images-pull.sh") },
		{},
	};
	const struct node_job job = {
		.name = "upgrade",
		.what = "restarting the control plane",
		.cmd = { .script = script,
			 .name = "upgrade-plane.sh",
			 .vars = vars,
			 .timeout_ms = 3 * limit_ms + n->run->inv->timeouts.install_ms },
	};

	n->stale = true;
	return node_run_job(n, &job, res, err);
}

static int tell_failure(const struct node *n, const char *cause, int status, struct err *err)
{
	if (status == REFUSED)
		return err_set(err, ERR_FAILED, "%s; the control plane was not changed", cause);
	if (status != RESTORED)
		return err_set(err, ERR_UNHEALTHY,
			       "%s; the node does not work with its earlier files either, so check "
			       "'hactl status'",
			       cause);
	return err_set(err, ERR_UNHEALTHY, "%s; hactl has restored the node%s", cause,
		       is_first(n) ? ", so no node has the new release" : "");
}

static int change(struct node *n, const char *how, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (node_note_start(n, "date -u +%Y-%m-%dT%H:%M:%SZ", err) < 0 ||
	    run_job(n, how, &res, err) < 0)
		return -1;
	n->steady_ms = clock_ms();
	return res.status ? tell_failure(n, buf_str(&res.out), res.status, err) : 0;
}

static int take_back(struct node *n, const struct err *why, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (run_stopped(n->run))
		return err_set(err, ERR_INTERRUPTED, "interrupted while waiting for the node");
	if (run_job(n, "undo", &res, err) < 0)
		return err_wrap(err, "%s; cannot restore the node", why->msg);
	if (res.status == REFUSED)
		return err_set(err, ERR_UNHEALTHY, "%s; cannot restore the node: %s", why->msg,
			       buf_str(&res.out));
	return tell_failure(n, why->msg, res.status ? 0 : RESTORED, err);
}

/* ---- the stop ---- */

/* kubeadm's upgrade must come to the same manifests, so this is only what it reads itself. */
static int write_config(struct node *n, struct buf *out, struct err *err)
{
	const char *version = n->run->opt.upgrade.version, *patches = steps_patches(n);
	auto_wipe struct buf cluster = BUF_INIT;
	auto_free char *api = buf_text("kubeadm.k8s.io/%s",
				       kubeadm_api_name(releases_get(version)->api));

	if (render_version(n->run->now->documents, version, &cluster, err) < 0)
		return -1;
	steps_render_running(n, api, *patches ? patches : NULL, out);
	buf_puts(out, buf_str(&cluster));
	return 0;
}

/* The node keeps what has worked before its first attempt, for upgrade_prove_plane(). */
static int stage(struct node *n, struct err *err)
{
	auto_wipe struct buf config = BUF_INIT;
	auto_json json_t *saved = proof_save(n->run->opt.upgrade.proof);
	auto_free char *baseline = MUST(json_dumps(saved, JSON_COMPACT));

	if (write_config(n, &config, err) < 0)
		return -1;
	const struct remote_file files[] = {
		{ STATE "/new/kubeadm.yaml", config.data, config.len, 0600 },
		{ BASELINE, baseline, strlen(baseline), 0600 },
	};

	return remote_put(n->remote, files, can_go_back(n) ? 1 : 2, NULL, err);
}

static int check_pods(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(upgrade_is_at(n->facts.control_plane, n->run), "its pods are %s",
			   n->facts.control_plane);
}

static int replace_pods(struct node *n, struct err *err)
{
	/* a drain may have ended one since the plan */
	if (upgrade_check_webhooks(n->run, err) < 0 || stage(n, err) < 0)
		return -1;
	return change(n, "plane", err);
}

STEP(swap_pods, .name = "upgrade", .doing = "upgrading the control plane",
     .action = "upgrade the control plane", .done = "upgraded the control plane",
     .check = check_pods, .apply = replace_pods);

/* ---- kubeadm's part ---- */

/* Returns 1 if kubeadm upgrade apply has finished on some node: then the cluster has the new
 * settings. */
static int is_applied(struct node *n, struct err *err)
{
	struct run *r = n->run;
	struct kubeadm_facts f;
	int rc;

	pthread_mutex_lock(&r->lock);
	rc = cluster_read_documents(r, err);
	kubeadm_facts(r->now->documents, &f);
	rc = rc < 0 ? -1 : upgrade_is_at(f.kubernetes_version, r);
	pthread_mutex_unlock(&r->lock);
	return rc;
}

static int check_kubeadm(struct node *n, struct err *err)
{
	int applied = node_facts(n, err) < 0 ? -1 : is_applied(n, err);

	if (applied < 0)
		return -1;
	return run_done_if(applied && upgrade_has_control_plane(n), "%s",
			   applied ? "kubeadm has not finished its upgrade on the node" :
				     "kubeadm-config has the earlier version");
}

static int run_kubeadm(struct node *n, struct err *err)
{
	int applied = is_applied(n, err);
	bool applies = !applied || has_mark(n, "apply ");

	if (applied < 0)
		return -1;
	if (!applied && can_go_back(n))
		run_note(n, "the new control plane works; from here on, there is no way back");
	if (steps_run_kubeadm(n, "upgrade-kubeadm", "upgrade", applies ? "apply" : "node", NULL,
			      err) < 0)
		return -1;
	addons_mend_dns(n->run);
	return 0;
}

STEP(finish, .name = "upgrade-kubeadm", .doing = "finishing the upgrade with kubeadm",
     .action = "finish the upgrade with kubeadm", .check = check_kubeadm, .apply = run_kubeadm);

/* ---- rounds ---- */

static const struct proof_change reversible = { .take_back = take_back };

int upgrade_plane(struct node *n, struct err *err)
{
	struct proof *proof = n->run->opt.upgrade.proof;

	if (!n->inv->control_plane)
		return upgrade_member(n, err);
	if (swap_pods(n, err) < 0 ||
	    (proof && can_go_back(n) && proof_node(proof, n, &reversible, err) < 0))
		return -1;
	return finish(n, err);
}

int upgrade_planes(struct run *r, bool with_kubelets, struct err *err)
{
	auto_proof struct proof *proof = proof_new(r);
	const struct round round = {
		.work = upgrade_plane,
		.finished = round_aim_kubelet,
		.proves = &(struct proof_change){},
		.proof = proof,
		.takes_etcd = true,
		.next = with_kubelets ? &upgrade_kubelets : NULL,
		.overlaps = with_kubelets && upgrade_can_overlap(r),
	};
	int rc;

	r->opt.upgrade.proof = proof;
	rc = round_each(r, &round, err);
	r->opt.upgrade.proof = NULL;
	return rc;
}

static int check_tag(struct node *n, struct err *err)
{
	const char *tag = n->run->opt.upgrade.etcd_tag;

	if (node_facts(n, err) < 0)
		return -1;
	const char *image = node_plane(n)->pods[PLANE_ETCD].image ?: "",
		   *colon = strrchr(image, ':');

	return run_done_if(colon && !strcmp(colon + 1, tag), "etcd is %s, not %s", image, tag);
}

static int replace_tag(struct node *n, struct err *err)
{
	return change(n, "etcd", err);
}

STEP(patch_etcd, .name = "upgrade-etcd", .doing = "giving etcd a patch release",
     .action = "give etcd a patch release", .done = "gave etcd a patch release", .check = check_tag,
     .apply = replace_tag);

int upgrade_replace_etcd(struct run *r, run_pick *lags, const char *tag, struct err *err)
{
	static const struct round round = { .work = patch_etcd,
					    .proves = &reversible,
					    .takes_etcd = true };
	size_t count = r->n + r->netcd;
	auto_free bool *targets = MUST(calloc(count + 1, sizeof(bool)));
	int pause_after = r->opt.upgrade.pause_after, rc;

	for (size_t i = 0; i < count; i++) {
		targets[i] = r->nodes[i].target;
		r->nodes[i].target = run_is_core(&r->nodes[i]) && lags(&r->nodes[i]);
		r->nodes[i].shown = NULL;
	}
	r->opt.upgrade.pause_after = 0;
	r->opt.upgrade.etcd_tag = tag;
	rc = round_each(r, &round, err);
	r->opt.upgrade.etcd_tag = NULL;
	r->opt.upgrade.pause_after = pause_after;
	for (size_t i = 0; i < count; i++)
		r->nodes[i].target = targets[i];
	return rc;
}

/* ---- what an interrupted upgrade has left ---- */

bool upgrade_was_interrupted(const struct node *n)
{
	return n->remote && *n->facts.upgrading;
}

static int check_manifests(struct node *n, struct err *err)
{
	const struct facts *f = &n->facts;

	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(!strstr(f->control_plane, "none") &&
				   (f->has_etcd_manifest || run_plane(n->run)->external_etcd),
			   "the node has only these manifests: %s", f->manifests);
}

/* Between two renames, kubeadm upgrade leaves a pod without its manifest. */
static int restore_manifests(struct node *n, struct err *err)
{
	const struct remote_cmd cmd = { .script = tmpl_text("manifests-restore.sh") };

	return remote_check(n->remote, &cmd, NULL, err);
}

STEP(complete_manifests, .name = "manifests", .doing = "restoring manifests",
     .action = "restore manifests", .done = "restored manifests of an interrupted upgrade",
     .check = check_manifests, .apply = restore_manifests);

static int look_pods(struct node *n, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (run_job(n, "resume", &res, err) < 0)
		return -1;
	return res.status ? tell_failure(n, buf_str(&res.out), res.status, err) :
			    node_facts(n, err);
}

STEP(await_pods, .name = "upgrade-resume",
     .doing = "waiting for the control plane of an earlier run", .check = look_pods, .live = true);

int upgrade_settle_plane(struct node *n, struct err *err)
{
	if (steps_wait_for_kubeadm(n, err) < 0)
		return -1;
	if (!run_is_core(n) || !*n->facts.upgrading)
		return 0;
	return n->inv->control_plane && complete_manifests(n, err) < 0 ? -1 : await_pods(n, err);
}

/* No round has checked the quorum. */
static int take_back_if_spare(struct node *n, const struct err *why, struct err *err)
{
	if (!n->run->opt.allows_outage && round_can_spare(n, err) < 0)
		return err_wrap(err, "%s; cannot restore the node", why->msg);
	return take_back(n, why, err);
}

int upgrade_prove_plane(struct node *n, struct err *err)
{
	auto_proof struct proof *proof = proof_new(n->run);
	auto_buf struct buf text = BUF_INIT;

	if (!can_go_back(n))
		return 0;
	if (remote_get(n->remote, &(const char *){ BASELINE }, 1, &text, &(bool){}, 1 << 20, err) <
	    0)
		return -1;
	auto_json json_t *saved = json_loads(buf_str(&text), 0, NULL);

	proof_resume(proof, saved);
	return proof_node(proof, n, &(struct proof_change){ .take_back = take_back_if_spare }, err);
}

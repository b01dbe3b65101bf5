#include "base/pattern.h"
#include "proxy/proxy.h"
#include "apply/judge.h"

#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "addons/judge.h"
#include "cluster/cluster.h"
#include "defaults/defaults.h"
#include "hosted/hosted.h"
#include "kubeadm/releases.h"
#include "kubeadm/report.h"
#include "machine/judge.h"
#include "plane/options.h"
#include "render/agree.h"
#include "run/start.h"
#include "kit/tree.h"
#include "groups/groups.h"
#include "steps/timers.h"

#define FAST "remove it, and use the fields that 'hactl config init --fast-failover' writes"

#define KUBEADM_FILE_MAX (4 << 20)

/* A run reports these files when a login needs them. */
static void judge_ssh(const struct inv_ssh *ssh, struct verdict *v)
{
	verdict_can_read(v, false, "ssh.identityFile", ssh->identity_file);
	verdict_check_password(v, "ssh.passwordFile", ssh->password_file);
	verdict_check_password(v, "ssh.sudoPasswordFile", ssh->sudo_password_file);
	if (ssh->known_hosts_file && access(ssh->known_hosts_file, F_OK) == 0) /* or hactl creates
										  it */
		verdict_can_read(v, false, "ssh.knownHostsFile", ssh->known_hosts_file);
}

/* Stands in for the kubeadm that a bare node does not have yet. */
static void judge_values(const struct run *r, struct verdict *v)
{
	const char *path = r->inv->kubeadm.config;
	const char *version = run_given_version(r);
	auto_kubeadm_report struct kubeadm_report report = { .is_completed = true,
							     .version = version };
	auto_wipe struct buf text = BUF_INIT;

	if (v->creates && releases_predates_rules(version))
		return;
	if (verdict_read(v, true, "kubeadm.config", path, KUBEADM_FILE_MAX, &text))
		kubeadm_validate(path, buf_str(&text), text.len, &report);
	for (size_t i = 0; i < report.n; i++)
		if (!v->creates || report.v[i].weight == KUBEADM_REFUSED)
			verdict_add(v, v->creates, "%s", report.v[i].text);
}

/* Returns what follows "file:line:column: " in the first line. The caller frees it. */
static char *without_place(const char *finding)
{
	const char *colon = strstr(finding, ": "), *text = colon ? colon + 2 : finding;

	return buf_text("%.*s", (int)strcspn(text, "\n"), text);
}

/* A fault that the cluster has already must not stand in the way of another change. */
static void judge_change(const struct run *r, struct verdict *v)
{
	auto_strs struct strs wanted = STRS_INIT, running = STRS_INIT, known = STRS_INIT;

	run_list_unfit(r, r->documents, &wanted);
	run_list_unfit(r, r->now->documents, &running);
	for (size_t i = 0; i < running.n; i++) {
		auto_free char *text = without_place(running.v[i]);

		strs_add(&known, text);
	}
	for (size_t i = 0; i < wanted.n; i++) {
		auto_free char *text = without_place(wanted.v[i]);

		verdict_add(v, r->opt.reconfigures && !strs_has(&known, text), "%s", wanted.v[i]);
	}
}

/* Names the rest of what 'config validate' refuses, such as another cluster's clusterDNS. */
static void warn_as_if_new(const struct run *r, struct verdict *v)
{
	auto_err struct err why = ERR_INIT;

	if (run_check_site(r, false, &why) == 0)
		return;
	for (char *rest = why.msg, *line; (line = strsep(&rest, "\n"));)
		if (*line && *line != ' ') /* quoted lines are indented */
			verdict_add(v, false, "%s", line);
}

/* No kubeadm has rendered etcd's manifest yet, so this goes by the words in its patches. */
static void judge_etcd_patches(const struct run *r, const struct tree *t, struct verdict *v)
{
	auto_free char *dir = plane_clean_path(r->kubeadm.patches_dir),
		       *why = site_judge_etcd(r->documents, false);
	bool has_patches = false, has_volume = false;

	for (size_t i = 0; i < t->paths.n; i++) {
		const char *path = t->paths.v[i], *text = buf_str(&t->data[i]);

		if (strncmp(path, dir, strlen(dir)) != 0)
			continue;
		has_patches = true;
		if (!plane_matches(path + strlen(dir), "/etcd*.@(yaml|json)"))
			continue;
		has_volume |= strstr(text, "mountPath") != NULL;
		if (strstr(text, "--force-new-cluster") &&
		    !strstr(text, "--force-new-cluster=false"))
			verdict_add(v, true,
				    "%s in kubeadm.files has --force-new-cluster, which splits the "
				    "cluster at etcd's next start; remove it",
				    path);
	}
	if (why && has_patches && !has_volume)
		verdict_add(v, v->creates, "%s: %s", r->inv->kubeadm.config, why);
}

static void judge_kubeadm(const struct run *r, struct verdict *v)
{
	const char *files = r->inv->kubeadm.files, *log = kubeadm_lost_audit_log(r->documents);
	bool needs_stand_in = v->creates ? v->is_bare && !v->is_imagined : r->opt.reconfigures;
	auto_tree struct tree tree = { .paths = STRS_INIT };
	auto_err struct err why = ERR_INIT;

	if ((v->creates && run_check_site(r, false, &why) < 0) ||
	    (files && tree_read(files, &tree, &why) < 0))
		verdict_take(v, v->creates, &why);
	if (r->kubeadm.patches_dir)
		judge_etcd_patches(r, &tree, v);
	if (r->now->api)
		judge_change(r, v);
	if (r->now->api && r->opt.reconfigures && !v->errors.n)
		warn_as_if_new(r, v);
	if (needs_stand_in)
		judge_values(r, v);
	if (log)
		verdict_add(v, false,
			    "%s: the audit log '%.200s' is on no volume, so it is lost whenever "
			    "the API server restarts; add its directory to apiServer.extraVolumes",
			    r->inv->kubeadm.config, log);
}

/* The rules for failover.nodeTimeout. They only warn here, because such clusters exist. */
static void judge_grace(const struct run *r, const struct render_failover *f, struct verdict *v)
{
	double grace_s = render_own_grace_s(r->documents),
	       heartbeat_s = render_heartbeat_s(r->documents, f);
	bool is_short = grace_s * 1000 < INV_LEAST_TIMEOUT_MS;
	const char *path = r->inv->kubeadm.config;

	if (!grace_s)
		return;
	if (!f->node_timeout_s && grace_s < 3 * heartbeat_s)
		verdict_add(v, false,
			    "%s: node-monitor-grace-period of %g s is too short for a heartbeat "
			    "every %g s, "
			    "so healthy nodes can become NotReady; " FAST,
			    path, grace_s, heartbeat_s);
	if (is_short && !run_has_proxies(r))
		verdict_add(v, false,
			    "%s: with node-monitor-grace-period under 40 s and without "
			    "loadBalancer: local, healthy nodes can become NotReady when an API "
			    "server fails; " FAST,
			    path);
	else if (is_short && r->inv->ncontrol_plane == 2 && !r->inv->netcd && !f->node_timeout_s)
		verdict_add(v, false,
			    "%s: with this node-monitor-grace-period, each of 2 control-plane "
			    "nodes can become "
			    "NotReady while its API server restarts; add a third one",
			    path);
}

static void judge_failover(const struct run *r, struct verdict *v)
{
	const struct render_failover f = steps_failover(r->inv);
	auto_err struct err why = ERR_INIT;

	if (render_check_failover(r->documents, &f, &why) < 0 || proxy_check_file(r, &why) < 0)
		verdict_take(v, v->creates || r->opt.reconfigures, &why);
	judge_grace(r, &f, v);
	if (f.local_api && v->is_imagined && !releases_has_slices(run_given_version(r)))
		verdict_add(v, true, "failover.localAPI needs Kubernetes 1.21; remove the field");
	if (f.local_api && (v->creates || r->opt.reconfigures) &&
	    !strcmp(r->inv->plugin.name ?: "", "cilium"))
		verdict_add(v, false,
			    "failover.localAPI: Cilium's entity kube-apiserver then means the "
			    "pod's own node, so policies that name it allow all of its ports");
}

static void judge_hosts(const struct run *r, struct verdict *v)
{
	auto_inventory struct inventory hosts = { 0 };
	auto_err struct err why = ERR_INIT;

	if ((!r->hosts && inventory_load_hosts(r->inv, &hosts, &why) < 0) ||
	    hosted_check_endpoint(r->inv, r->hosts ? r->hosts->inv : &hosts, &why) < 0)
		verdict_take(v, true, &why);
}

#define CONFIRM_S 10 /* three checks of templates/proxy that time out */

/* The longer the interval, the longer the heartbeats that fit the grace period. */
static void judge_checks(const struct run *r, struct verdict *v)
{
	int interval_s = proxy_interval_s(r->inv),
	    needed_s = interval_s + MAX(CONFIRM_S, interval_s);
	double own_s = render_own_grace_s(r->documents),
	       grace_s = own_s ?: r->inv->failover.node_timeout_ms / 1000.0;

	if (run_has_proxies(r) && grace_s && grace_s < needed_s)
		verdict_add(
			v, false,
			"with %zu nodes, the proxies check an API server only every %d s, so "
			"one that hangs can make healthy nodes NotReady; set %s to at least %ds",
			r->inv->nnodes, interval_s,
			own_s ? "node-monitor-grace-period" : "failover.nodeTimeout", needed_s);
}

static void judge_copy(const struct run *r, struct verdict *v)
{
	const char *command = r->inv->maintenance.copy_command;
	const struct remote_var vars[] = { { "text", command }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = "printf '%s\\n' \"$text\" | sh -n",
					.vars = vars };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err why = ERR_INIT;

	if (!command)
		return;
	struct remote *here = remote_local();

	here->root = REMOTE_ROOT_NONE;
	if (remote_check(here, &cmd, &res, &why) < 0 && res.status == 2) /* an image may have no sh
									  */
		verdict_add(v, true,
			    "copyCommand is not valid for sh; check its quotes, and its end");
	else if (!pattern_matches("@(*$?({)[@*]*|*$?({)1*$?({)2*|*$?({)2*$?({)1*)", command, 0) ||
		 pattern_matches("* @('|“)$[12]@('|”)*", command, 0))
		verdict_add(v, false,
			    "copyCommand does not get both files; write \"$1\" for the snapshot, "
			    "and \"$2\" for its keys");
	remote_close(here);
}

static void judge_version(const struct run *r, struct verdict *v)
{
	const char *ours = r->inv->kubernetes_version, *theirs = r->kubeadm.kubernetes_version;
	const char *release = releases_without_label(ours);
	auto_err struct err old = ERR_INIT;
	auto_free char *doubt = ours ? releases_doubt(ours) :
				       releases_warning(releases_without_label(theirs));
	auto_free char *unfit = releases_doubt_plugin(ours ?: theirs, r->inv->plugin.name,
						      r->inv->plugin.version);

	if (doubt && ours && plane_matches(release, "1.[23]"))
		verdict_add(
			v, true,
			"kubernetesVersion: %s, and write v%s0 if a YAML tool has dropped the zero",
			doubt, release);
	else if (doubt)
		verdict_add(v, ours && !releases_find(release, &old), "kubernetesVersion: %s",
			    doubt);
	if (unfit && !doubt)
		verdict_add(v, false, "networkPlugin: %s", unfit);
}

/* A version of the kubeadm file is lost unless that of hactl.yaml is the same, or more exact. */
static void judge_both_versions(const struct run *r, struct verdict *v)
{
	const char *ours = r->inv->kubernetes_version, *theirs = r->kubeadm.kubernetes_version;
	const char *own = releases_without_label(ours), *other = releases_without_label(theirs);

	if (!ours || !releases_same_minor(other, other))
		return;
	if (releases_is_exact(other) ? strcmp(own + (*own == 'v'), other + (*other == 'v')) != 0 :
				       !releases_same_minor(own, other))
		verdict_add(v, false,
			    "kubernetesVersion is %s, which wins, but %s has %s; remove it there",
			    ours, r->inv->kubeadm.config, theirs);
}

/* These are warnings, because the nodes may have another kubeadm than that of the release. */
static void judge_release(const struct run *r, struct verdict *v)
{
	const char *release = releases_without_label(run_given_version(r));
	auto_strs struct strs removed = STRS_INIT;
	auto_err struct err error = ERR_INIT;
	enum kubeadm_api oldest, newest;

	if (!r->documents)
		return;
	const char *own = kubeadm_needs(r->documents, &oldest, &newest);
	bool is_reported = releases_is_exact(own ?: "") &&
			   releases_check_api(newest, own, &error) < 0;

	if (release && newest > releases_get(release)->api && !is_reported)
		verdict_add(
			v, false,
			"%s is %s, which the kubeadm of Kubernetes %s does not read; use a newer "
			"release, or convert the original file with 'hactl config migrate "
			"--kubernetes-version %s'",
			r->inv->kubeadm.config, kubeadm_api_name(newest), release, release);
	kubeadm_list_removed(r->documents, release, &removed);
	for (size_t i = 0; i < removed.n; i++)
		verdict_add(v, false, "%s", removed.v[i]);
}

/* kubeadm 1.38 can create such keys, but pkg/basics/pki reads only RSA and ECDSA. */
static void judge_keys(const struct run *r, struct verdict *v)
{
	if (!strncmp(r->kubeadm.key_algorithm ?: "", "ML-DSA", strlen("ML-DSA")))
		verdict_add(
			v, false,
			"hactl cannot use ML-DSA keys; set encryptionAlgorithm in %s to an RSA or "
			"ECDSA algorithm",
			r->inv->kubeadm.config);
}

/* Opens every file, and needs no node and no network. */
static void judge_all(const struct run *r, struct verdict *v)
{
	if (v->is_imagined) { /* a run judges the nodes' own release */
		judge_version(r, v);
		judge_release(r, v);
	}
	if (v->is_imagined || v->creates)
		judge_both_versions(r, v);
	judge_checks(r, v);
	judge_kubeadm(r, v);
	judge_keys(r, v);
	judge_failover(r, v);
	groups_judge(r, v);
	judge_copy(r, v);
	if (r->inv->hosted.config && v->creates)
		judge_hosts(r, v);
	machine_judge(r, v);
	if (r->installs_addons)
		addons_judge(r, v);
	for (size_t i = 0; v->is_imagined && i < r->inv->nnodes; i++)
		judge_ssh(&r->inv->nodes[i].ssh, v);
}

/* ---- its callers ---- */

static enum run_part no_node(const void *, const struct inv_node *)
{
	return RUN_ABSENT;
}

void apply_judge_alone(const struct inventory *inv, struct verdict *v)
{
	const struct run_options opt = { .install = true };
	auto_err struct err why = ERR_INIT;
	struct run run;
	int rc = run_init(&run, inv, &opt, no_node, NULL, &why);

	*v = (struct verdict){ .is_imagined = true, .creates = true, .is_bare = true };
	cluster_new(&run);
	run.installs_addons = true;
	if (rc < 0 || defaults_resolve(&run, &why) < 0)
		verdict_take(v, true, &why);
	else
		judge_all(&run, v);
	cluster_free(&run);
	run_release(&run);
}

void apply_judge_places(const struct kubeadm_config *c, struct strs *found)
{
	agree_check(c, NULL, found);
}

static int refuse(const struct verdict *v, struct err *err)
{
	auto_free char *all = strs_join(&v->errors, "\n");

	return v->errors.n ? err_set(err, ERR_CONFIG, "%s", all) : 0;
}

int apply_judge_early(const struct run *r, struct err *err)
{
	auto_verdict struct verdict v = { .creates = false };

	judge_all(r, &v);
	return refuse(&v, err);
}

static bool has_bare_target(const struct run *r)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->target && node_is_seen(n) && !*n->facts.kubeadm_text && !n->facts.cri_socket)
			return true;
	return false;
}

int apply_judge(struct run *r, struct err *err)
{
	auto_verdict struct verdict v = {
		.creates = !r->now->api && r->now->certain,
		.is_bare = r->opt.install && !r->kit && has_bare_target(r),
	};
	auto_strs struct strs unfit = STRS_INIT;
	auto_err struct err unread = ERR_INIT; /* then every fault counts as new */

	run_list_unfit(r, r->documents, &unfit);
	if (unfit.n && r->opt.reconfigures && r->now->api)
		(void)!cluster_read_documents(r, &unread);
	judge_all(r, &v);
	for (size_t i = 0; i < v.warnings.n; i++)
		run_warn(&r->all, "%s", v.warnings.v[i]);
	return refuse(&v, err);
}

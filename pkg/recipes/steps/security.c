#include "steps/security.h"

#include <string.h>

#include "cluster/live.h"
#include "preflight/preflight.h"
#include "run/script.h"
#include "steps/kubeadm.h"
#include "steps/pods.h"
#include "steps/steps.h"
#include "tmpl/tmpl.h"

#define MAX_FILE (1 << 20)
#define FOREVER 36500 /* days */

/* ---- the API server's files ---- */

static int read_present(struct node *n, struct buf *out, struct err *err)
{
	const struct remote_file *wanted = n->ctx;
	bool found;

	return remote_get(n->remote, &wanted->path, 1, out, &found, MAX_FILE, err);
}

static int check_file(struct node *n, struct err *err)
{
	const struct remote_file *wanted = n->ctx;
	auto_wipe struct buf present = BUF_INIT;

	if (read_present(n, &present, err) < 0)
		return -1;
	return run_done_if(!strcmp(buf_str(&present), wanted->data), "%s differs", wanted->path);
}

/* The machine may have the only copy of another cluster's keys. */
static int put_file(struct node *n, struct err *err)
{
	const struct remote_file *wanted = n->ctx;
	auto_free char *aside = buf_text("%s.before-hactl", wanted->path);
	auto_wipe struct buf present = BUF_INIT;

	if (read_present(n, &present, err) < 0)
		return -1;
	const struct remote_file files[] = { *wanted,
					     { aside, buf_str(&present), present.len, 0600 } };

	return remote_put(n->remote, files, present.len ? 2 : 1, NULL, err);
}

static bool is_new_server(const struct node *n)
{
	return n->inv->control_plane && n->target && n->remote && !n->failed && !cluster_has(n);
}

static int give(struct run *r, const struct step *step, const char *name, const char *text,
		struct err *err)
{
	auto_free char *path = plane_pki_path(run_plane(r), name);
	struct remote_file file = { path, text, strlen(text), 0600 };

	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (is_new_server(n) && run_step_with(n, step, &file, err) < 0)
			return -1;
	return 0;
}

static int give_policy(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "audit-policy",
		.doing = "writing the audit policy",
		.action = "write the audit policy",
		.check = check_file,
		.apply = put_file,
	};
	auto_free char *used = keys_store(r)->option(r, PLANE_API_OPTION "audit-policy-file");

	if (!r->inv->security.profile && !plane_matches(used, "*/" PLANE_AUDIT_FILE))
		return 0;
	return give(r, &step, PLANE_AUDIT_FILE, tmpl_text("audit-policy.yaml"), err);
}

int steps_first_ring(struct run *r, struct keys_ring *out, struct err *err)
{
	if (keys_store(r)->read_ring(r, out, err) < 0 ||
	    (!out->n && keys_read_copy(r, out, err) < 0))
		return -1;
	return keys_start(out, err);
}

static int look_ring(struct node *all, struct err *err)
{
	struct run *r = all->run;

	if (!r->now->api)
		return steps_first_ring(r, all->ctx, err);
	if (keys_store(r)->read_ring(r, all->ctx, err) < 0)
		return -1;
	return 0;
}

/* The user's file can name a file of their own, or hactl's. */
static bool will_encrypt(const struct run *r)
{
	auto_json json_t *settings = json_object();
	auto_err struct err later = ERR_INIT; /* apply_seed() reports it */
	auto_wipe struct buf text = BUF_INIT;

	return steps_render_init(r, r->now->seed, NULL, &text, &later) == 0 &&
	       plane_read_doc(settings, PLANE_CLUSTER, "", &text, &later) >= 0 &&
	       keys_use_in(r, settings) == KEYS_OURS;
}

static int give_ring(struct run *r, struct err *err)
{
	static const struct step read = { .name = "read-keys",
					  .doing = "reading the keys for Secrets",
					  .check = look_ring };
	static const struct step write = {
		.name = "secrets-keys",
		.doing = "writing the keys for Secrets",
		.action = "write the keys for Secrets",
		.done = "wrote the keys for Secrets",
		.check = check_file,
		.apply = put_file,
	};
	auto_ring struct keys_ring ring = { 0 };
	auto_wipe struct buf text = BUF_INIT;

	if (r->now->api ? keys_use(r) == KEYS_USERS : !will_encrypt(r))
		return 0;
	if (run_step_with(&r->all, &read, &ring, err) < 0)
		return -1;
	keys_write(&ring, &text);
	return ring.n ? give(r, &write, PLANE_SECRETS_FILE, buf_str(&text), err) : 0;
}

int steps_own_files(struct run *r, struct err *err)
{
	static run_recipe *const all[] = { give_ring, give_policy, NULL };

	for (size_t i = 0; i < r->n; i++)
		if (is_new_server(&r->nodes[i]))
			return run_list(r, all, err);
	return 0;
}

/* ---- the kubelets' certificates ---- */

static int days_wanted(const struct run *r)
{
	return r->opt.renew_all ? FOREVER : r->opt.renew_days;
}

static int check_serving(struct node *n, struct err *err)
{
	const int *days = n->ctx;
	const char *why;

	if (node_facts(n, err) < 0)
		return -1;
	why = keys_why_unsigned(n, *days);
	return run_done_if(!why, "%s", why ?: "");
}

static int sign_serving(struct node *n, struct err *err)
{
	if (keys_sign_kubelet(n, true, err) < 0)
		return -1;
	*(int *)n->ctx = 0; /* the new one is not due, however short its life is */
	return 0;
}

static int sign(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "sign-kubelet",
		.doing = "signing the kubelet's serving certificate",
		.action = "sign the kubelet's serving certificate",
		.done = "signed the kubelet's serving certificate",
		.check = check_serving,
		.apply = sign_serving,
	};
	int days = days_wanted(n->run);

	return run_step_with(n, &step, &days, err);
}

static bool is_member(const struct node *n)
{
	return n->target && n->remote && !n->failed && !n->skipped && n->facts.has_kubelet_conf &&
	       !n->facts.interrupted;
}

static bool is_due(const struct node *n)
{
	return is_member(n) && keys_why_unsigned(n, days_wanted(n->run));
}

static bool is_new(const struct node *n)
{
	return is_member(n) && n->is_new;
}

static bool skip_node(const struct problem *p)
{
	problem_skip_node(p);
	return false;
}

/* A kubelet that restarts may take its pods out of their Services for a moment. */
static int sign_in_turn(struct run *r, struct err *err)
{
	problem_forget(r);
	if (preflight_check_restarts(r, is_due, false, err) < 0)
		return -1;
	problem_filter(r, skip_node);
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		if (!is_due(n))
			continue;
		bool was_down = live_is_down(n, LIVE_READY);

		if (steps_keep_pods(n, sign, err) < 0 ||
		    (!was_down && steps_wait_ready(n, err) < 0))
			return -1;
	}
	return 0;
}

static int look_signer(struct node *all, struct err *err)
{
	if (keys_read_signer(all->run, err) < 0)
		return -1;
	return 0;
}

STEP(read_signer, .name = "read-ca", .doing = "reading the cluster's CA", .check = look_signer);

static void warn_of_unverified(const struct run *r)
{
	auto_free char *demanded = keys_store(r)->option(r, PLANE_KUBELET_CA),
		       *ca = plane_pki_path(run_plane(r), "ca.crt");

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (is_new(n) && !strcmp(demanded, ca) &&
		    !(keys_has_signed(n) || keys_will_verify(n)))
			run_warn(n,
				 "API servers verify kubelets, and hactl has not signed this one; "
				 "logs and exec need a serving certificate from the cluster's CA");
}

static bool needs_signer(const struct node *n)
{
	return is_member(n) && keys_should_sign(n);
}

static bool was_signed(const struct node *n)
{
	return is_member(n) && keys_has_signed(n);
}

static int sign_kubelets(struct run *r, struct err *err)
{
	if (read_signer(&r->all, err) < 0 || run_each(r, is_new, 0, sign, err) < 0)
		return -1;
	warn_of_unverified(r);
	return sign_in_turn(r, err);
}

int steps_sign_kubelets(struct run *r, struct err *err)
{
	return run_any(r, needs_signer) ? sign_kubelets(r, err) : 0;
}

int steps_renew_kubelets(struct run *r, struct err *err)
{
	return run_any(r, was_signed) ? sign_kubelets(r, err) : steps_sign_kubelets(r, err);
}

/* ---- modes and owners ---- */

static bool restricts_files(const struct node *n)
{
	return n->run->inv->security.profile;
}

static int visit_files(struct node *n, const char *how, struct remote_result *res, struct err *err)
{
	auto_free char *script = node_script(n, tmpl_text("security-files.sh"));
	const struct remote_var vars[] = { { "how", how }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = script,
					.name = "security-files.sh",
					.vars = vars };

	return remote_check(n->remote, &cmd, res, err);
}

int steps_list_open_files(struct node *n, struct strs *out, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (restricts_files(n) && visit_files(n, "look", &res, err) < 0)
		return -1;
	for (char *rest = res.out.data, *line; (line = strsep(&rest, "\n"));)
		if (*line)
			strs_add(out, line);
	return 0;
}

static int check_modes(struct node *n, struct err *err)
{
	auto_strs struct strs open = STRS_INIT;

	if (steps_list_open_files(n, &open, err) < 0)
		return -1;
	for (size_t i = 0; i < open.n; i++)
		run_todo(n, "%s", open.v[i]);
	return !open.n;
}

static int set_modes(struct node *n, struct err *err)
{
	return visit_files(n, "change", NULL, err);
}

STEP(close_files, .name = "file-modes", .doing = "restricting access to files",
     .action = "restrict access to files", .done = "restricted access to files",
     .check = check_modes, .apply = set_modes);

int steps_close_files(struct node *n, struct err *err)
{
	return restricts_files(n) && n->remote ? close_files(n, err) : 0;
}

#include "units/maintenance.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/number.h"
#include "cluster/begun.h"
#include "cluster/etcd.h"
#include "keys/keys.h"
#include "kubeadm/releases.h"
#include "run/job.h"
#include "tmpl/tmpl.h"

#define SCRIPT "/etc/hactl/maintenance"
#define CONF SCRIPT ".conf"
#define COPY SCRIPT ".copy"
#define RUN_MS (30 * 60 * 1000)
#define RENEWAL_S 3600 /* between two checks of the certificates */
#define SLACK_S 900   /* for a slow task before it */
#define EXCUSE_S 3600 /* for a run of hactl, or for whatever else it waits for */

static const char *const names[] = {
	[MAINTENANCE_CERTIFICATES] = "certificates",
	[MAINTENANCE_ETCD] = "etcd",
	[MAINTENANCE_SAVE] = "snapshots",
	[MAINTENANCE_COPY] = "copy",
};
static_assert(countof(names) == MAINTENANCE_TASKS);

static bool has_task(const struct node *n, enum maintenance_task task)
{
	const struct inv_maintenance *m = &n->run->inv->maintenance;
	const bool wanted[] = {
		[MAINTENANCE_CERTIFICATES] = m->renews,
		[MAINTENANCE_ETCD] = m->etcd,
		[MAINTENANCE_SAVE] = m->every_ms,
		[MAINTENANCE_COPY] = m->every_ms && m->copy_command,
	};

	const struct plane *p = run_plane(n->run);

	if (task == MAINTENANCE_ETCD)
		return wanted[task] && run_holds_member(n);
	/* a snapshot needs the cluster's keys beside it, which an etcd machine does not have */
	return n->inv->control_plane && wanted[task] &&
	       (task == MAINTENANCE_CERTIFICATES || !p->external_etcd || p->has_etcd_machines);
}

static bool is_wanted(const struct node *n)
{
	return has_task(n, MAINTENANCE_CERTIFICATES) || has_task(n, MAINTENANCE_ETCD) ||
	       has_task(n, MAINTENANCE_SAVE);
}

/* ---- its files ---- */

static void put_server(struct buf *out, const char *name, const char *host, int port)
{
	auto_free char *text = buf_text(strchr(host ?: "", ':') ? "[%s]:%d" : "%s:%d", host ?: "",
					port);

	unit_put(out, name, host && port ? text : "");
}

static void put_number(struct buf *out, const char *name, int64_t value)
{
	buf_printf(out, "%s='%" PRId64 "'\n", name, value);
}

static void put_pki_file(struct buf *out, const char *name, const struct plane *p, const char *file)
{
	auto_free char *path = plane_pki_path(p, file);

	unit_put(out, name, path);
}

static void put_keys(const struct plane *p, struct buf *out)
{
	auto_free char *ring = plane_pki_path(p, PLANE_SECRETS_FILE);
	auto_strs struct strs paths = STRS_INIT;

	for (size_t i = 0; i < p->shared.n; i++) {
		auto_free char *path = plane_pki_path(p, p->shared.v[i]);

		strs_add(&paths, path);
	}
	if (!strs_has(&paths, ring))
		strs_add(&paths, ring);
	if (*p->encryption_config && !strs_has(&paths, p->encryption_config))
		strs_add(&paths, p->encryption_config);
	buf_puts(out, "keys=(");
	for (size_t i = 0; i < paths.n; i++) {
		buf_puts(out, "\n\t");
		remote_quote(out, paths.v[i]);
	}
	buf_puts(out, "\n)\n");
}

static void put_plane(const struct node *n, struct buf *out)
{
	const struct plane *p = node_plane(n);

	unit_put(out, "pki", p->pki_dir);
	unit_put(out, "etcd_pki", p->etcd_pki_dir);
	unit_put(out, "etcd_dir", *p->etcd_dir ? p->etcd_dir : "/var/lib");
	unit_put(out, "etcd_prefix",
		 plane_option(&p->pods[PLANE_API], "etcd-prefix") ?: "/registry");
	put_number(out, "quota", cluster_etcd_quota(n));
	put_server(out, "api", n->inv->is_etcd ? NULL : n->address, p->api_port);
	put_server(out, "etcd", p->external_etcd ? NULL : p->etcd.host, p->etcd.port);
	if (p->external_etcd)
		unit_put(out, "gateway", p->has_etcd_machines ? PLANE_ETCD_PROXY : "");
	else
		put_server(out, "gateway", p->etcd_gateway.host, p->etcd_gateway.port);
	put_pki_file(out, "api_cert", p, p->api_cert);
	put_pki_file(out, "etcd_cert", p, p->etcd_cert);
	put_keys(p, out);
}

static void write_conf(const struct node *n, struct buf *out)
{
	const struct inventory *inv = n->run->inv;
	/* behind HAProxy, the VIP does not depend on this node's API server */
	const char *vip = n->inv->control_plane && run_has_vip(n->run) && !run_has_haproxy(n->run) ?
				  inv->vip.address :
				  NULL;
	auto_buf struct buf tasks = BUF_INIT;

	for (enum maintenance_task t = 0; t < MAINTENANCE_COPY; t++)
		if (has_task(n, t))
			buf_printf(&tasks, "%s%s", tasks.len ? " " : "", names[t]);
	buf_puts(out, "# Written by hactl, from hactl.yaml and the node's manifests. Times are in "
		      "seconds.\n");
	unit_put(out, "tasks", buf_str(&tasks));
	put_number(out, "every", inv->maintenance.every_ms / 1000);
	put_number(out, "keep", inv->maintenance.keep);
	put_number(out, "copy_timeout", inv->maintenance.copy_timeout_ms / 1000);
	unit_put(out, "hosted", "/var/lib/hactl/hosted");
	unit_put(out, "cluster", inv->name);
	unit_put(out, "node", n->name);
	unit_put(out, "vip", vip ?: "");
	put_server(out, "entry", vip, inv->endpoint_port);
	unit_put(out, "kubelet_file", facts_kubelet_file(&n->facts));
	unit_put(out, "kubelet_root", facts_kubelet_root(&n->facts));
	unit_put(out, "kubelet_pki", facts_kubelet_pki(&n->facts));
	put_plane(n, out);
}

static int render(const struct node *n, struct tree *f, struct err *err)
{
	auto_free char *marks = begun_render_marks();
	const struct tmpl_var parts[] = {
		{ "marks", marks },
		{ "certificates", tmpl_text("maintenance-certificates.sh") },
		{ "etcd", tmpl_text("maintenance-etcd.sh") },
		{ "snapshots", tmpl_text("maintenance-snapshots.sh") },
		{ "eviction", tmpl_text("eviction.sh") },
		{ "hosted", tmpl_text("maintenance-hosted.sh") },
		{ "pods", tmpl_text("pods.sh") },
		{ NULL, NULL },
	};

	write_conf(n, tree_add(f, CONF, 0600));
	if (has_task(n, MAINTENANCE_COPY))
		buf_printf(tree_add(f, COPY, 0600), "%s\n", n->run->inv->maintenance.copy_command);
	buf_puts(tree_add(f, "/etc/systemd/system/hactl-maintenance.service", 0644),
		 tmpl_text("maintenance.service"));
	buf_puts(tree_add(f, "/etc/systemd/system/hactl-maintenance.timer", 0644),
		 tmpl_text("maintenance.timer"));
	return tmpl_render("maintenance.sh", parts, tree_add(f, SCRIPT, 0600), err);
}

const struct unit maintenance_unit = {
	.paths = SCRIPT "* /etc/systemd/system/hactl-maintenance.*",
	.name = "maintenance",
	.field = "maintenance",
	.started = "hactl-maintenance.timer",
	.is_wanted = is_wanted,
	.render = render,
	.install = { .name = "maintenance",
		     .doing = "configuring maintenance",
		     .action = "configure maintenance",
		     .done = "configured maintenance" },
	.remove = { .name = "maintenance-remove",
		    .doing = "turning maintenance off",
		    .action = "turn maintenance off, and keep the snapshots",
		    .done = "turned maintenance off, and kept the snapshots" },
};

/* ---- its results ---- */

/* name is that of the task, or TASK.GUEST. */
static void read_result(const struct node *n, enum maintenance_task task, const char *name,
			struct maintenance_result *out)
{
	char *rest = (char *)(facts_own(&n->facts, "result", name) ?: "");

	out->task = names[task];
	out->success = strtoll(rest, &rest, 10);
	out->failure = strtoll(rest, &rest, 10);
	rest += strspn(rest, " ");
	out->error = *rest ? rest : NULL;
	out->waits_for =
		facts_own(&n->facts, "waits", name) ?:
			facts_own(&n->facts, "waits",
				  names[task == MAINTENANCE_COPY ? MAINTENANCE_SAVE : task]);
}

bool maintenance_read_result(const struct node *n, enum maintenance_task task,
			     struct maintenance_result *out)
{
	read_result(n, task, names[task], out);
	return has_task(n, task) && unit_is_on(n, &maintenance_unit);
}

static int64_t read_number(const struct node *n, const char *kind, const char *name)
{
	return strtoll(facts_own(&n->facts, kind, name) ?: "", NULL, 10);
}

/* The task has existed since that time, or since the timer was installed. */
static bool is_late(const struct node *n, const struct maintenance_result *r, int64_t interval_s,
		    int64_t since)
{
	int64_t now = time(NULL) + n->facts.clock_early_ms / 1000,
		installed = read_number(n, "result", "installed");

	if (n->facts.booted_ms && clock_ms() < n->facts.booted_ms + SLACK_S * 1000L)
		return false;
	since = installed > since ? installed : since;
	return now - (r->success > since ? r->success : since) >
	       interval_s + SLACK_S + (r->waits_for ? EXCUSE_S : 0);
}

bool maintenance_is_overdue(const struct node *n, enum maintenance_task task)
{
	const struct inv_maintenance *m = &n->run->inv->maintenance;
	const int64_t interval_s[] = { RENEWAL_S, 0, m->every_ms / 1000,
				       m->every_ms / 1000 + m->copy_timeout_ms / 1000 };
	struct maintenance_result r;

	return maintenance_read_result(n, task, &r) && is_late(n, &r, interval_s[task], 0);
}

/* By the node's own settings, whatever hactl.yaml asks for. */
static bool runs_task(const struct node *n, enum maintenance_task task)
{
	const char *state = facts_own(&n->facts, "unit", maintenance_unit.started) ?: "";

	return !strcmp(state, "active enabled") &&
	       strstr(facts_own(&n->facts, "setting", "tasks") ?: "", names[task]);
}

/* A timer that has just been installed again has not had its try. */
bool maintenance_renews(const struct node *n)
{
	struct maintenance_result r;

	read_result(n, MAINTENANCE_CERTIFICATES, names[MAINTENANCE_CERTIFICATES], &r);
	return runs_task(n, MAINTENANCE_CERTIFICATES) && !is_late(n, &r, RENEWAL_S, 0) &&
	       (!r.error || r.failure < read_number(n, "result", "installed"));
}

bool maintenance_read_hosted(const struct node *n, enum maintenance_task task, const char *guest,
			     struct maintenance_result *out, bool *is_overdue)
{
	auto_free char *name = buf_text("%s.%s", names[task], guest);
	int64_t since = read_number(n, "replica", guest);

	read_result(n, task, name, out);
	*is_overdue = is_late(n, out,
			      task == MAINTENANCE_SAVE ? read_number(n, "setting", "every") :
							 RENEWAL_S,
			      since);
	return (task == MAINTENANCE_SAVE || task == MAINTENANCE_CERTIFICATES) && since &&
	       runs_task(n, task) && facts_own(&n->facts, "setting", "hosted");
}

char *maintenance_snapshots_of(const struct node *n)
{
	return n->run->guest ? buf_text(MAINTENANCE_HOSTED "%s", n->run->guest->inv->name) :
			       strs_copy(MAINTENANCE_SNAPSHOTS);
}

static void note_count(const struct node *to, const struct node *n, int count, const char *guest,
		       const char *fate)
{
	if (count && n->remote)
		run_note(to, "%s%shas %d snapshot%s in %s%s; %s", to == n ? "" : n->name,
			 to == n ? "" : " ", count, count == 1 ? "" : "s",
			 guest ? MAINTENANCE_HOSTED : MAINTENANCE_SNAPSHOTS, guest ?: "", fate);
}

void maintenance_note_snapshots(const struct run *r, run_pick *pick, const char *fate)
{
	const char *guest = r->hosts ? r->inv->name : NULL;
	const struct run *machines = run_machines(r);

	for (const struct node *n = machines->nodes; n < machines->nodes + machines->n; n++)
		if (!pick || pick(n))
			note_count(guest ? &r->all : n, n,
				   number_at(guest ? facts_own(&n->facts, "saved", guest) :
						     facts_own(&n->facts, "count", "snapshots")),
				   guest, fate);
}

void maintenance_note_guests(const struct run *r, run_pick *pick, const char *fate)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		auto_strs struct strs guests = STRS_INIT;

		if (!pick || pick(n))
			facts_list_saved_guests(&n->facts, &guests);
		for (size_t i = 0; i < guests.n; i++)
			note_count(n, n, number_at(facts_own(&n->facts, "saved", guests.v[i])),
				   guests.v[i], fate);
	}
}

/* ---- running it ---- */

struct hearing {
	struct node *node;
	struct strs failures;
	struct err *err; /* of list_due() */
};

static void hear(void *ctx, const char *line)
{
	struct hearing *h = ctx;

	if (!strncmp(line, "due: ", 5)) {
		run_would(h->node, line + 5);
	} else if (!strncmp(line, "did: ", 5)) {
		run_note(h->node, "%s", line + 5);
		h->node->run->changed = h->node->changed = true;
	} else if (!strncmp(line, "failed: ", 8)) {
		strs_add(&h->failures, line + 8);
	}
}

static void list_due(struct node *n)
{
	const struct remote_cmd cmd = { .script = "bash " SCRIPT " dry", .timeout_ms = RUN_MS };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	struct hearing *h = n->ctx;

	if (remote_check(n->remote, &cmd, &res, h->err) < 0)
		return;
	for (char *rest = res.out.data, *line; (line = strsep(&rest, "\n"));)
		hear(h, line);
}

/* In a real run, the tasks find that out themselves. */
static int look_due(struct node *n, struct err *err)
{
	struct hearing *h = n->ctx;

	h->err = err;
	run_show(n, list_due);
	return err->msg ? -1 : 0;
}

static int look_tasks(struct node *n, struct err *err)
{
	struct hearing *h = n->ctx;
	const struct node_job job = { .name = "maintenance",
				      .cmd = { .script = "bash " SCRIPT " now",
					       .timeout_ms = RUN_MS },
				      .on_line = hear,
				      .ctx = h };

	return node_job(n, &job, err);
}

static int report_failures(struct node *n, struct err *err)
{
	const struct hearing *h = n->ctx;
	auto_free char *failures = strs_join(&h->failures, "\n    ");

	return *failures ? err_set(err, ERR_FAILED, "%s", failures) : 0;
}

static int run_due(struct node *n, struct err *err)
{
	static const struct step steps[] = {
		{ .name = "maintenance-due", .doing = "listing the due tasks", .check = look_due },
		{ .name = "maintenance-run",
		  .doing = "running the due tasks",
		  .check = look_tasks,
		  .live = true },
		{ .name = "maintenance-result",
		  .doing = "checking the tasks",
		  .check = report_failures },
	};
	struct hearing h = { .node = n };
	int rc = 0;

	for (size_t i = 0; rc >= 0 && i < countof(steps); i++)
		rc = run_step_with(n, &steps[i], &h, err);
	strs_release(&h.failures);
	return rc < 0 ? -1 : 0;
}

int maintenance_run(struct node *n, struct err *err)
{
	if (!unit_is_on(n, &maintenance_unit))
		return err_set(
			err, ERR_CONFIG,
			"%s: maintenance is not installed; run 'hactl apply', which installs "
			"it unless it is turned off",
			n->name);
	return run_due(n, err);
}

/* ---- the kubelets' serving certificates ---- */

static bool can_extend(const struct node *n)
{
	return n->target && n->remote && !n->skipped && keys_ends_early(n) &&
	       releases_reloads_serving_cert(n->facts.kubelet);
}

static int check_serving(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(!keys_ends_early(n),
			   "the kubelet's serving certificate ends before the CA");
}

static int extend_serving(struct node *n, struct err *err)
{
	n->stale = true;
	return keys_sign_kubelet(n, false, err);
}

STEP(extend, .name = "extend-kubelet", .doing = "extending the kubelet's serving certificate",
     .action = "extend the kubelet's serving certificate",
     .done = "extended the kubelet's serving certificate", .check = check_serving,
     .apply = extend_serving);

int maintenance_finish(struct run *r, struct err *err)
{
	const struct inv_maintenance *m = &r->inv->maintenance;

	if (run_plane(r)->external_etcd && !run_plane(r)->has_etcd_machines &&
	    (m->etcd || m->every_ms))
		run_warn(&r->all, "maintenance does not reach an external etcd; remove its fields "
				  "etcd and snapshots, and run 'hactl etcd snapshot' from a timer");
	int can_sign = run_any(r, can_extend) ? keys_read_signer(r, err) : 0;

	return can_sign > 0 ? run_each(r, can_extend, 0, extend, err) : can_sign;
}

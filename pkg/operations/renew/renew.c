/*
 * Renews certificates with kubeadm, while the cluster works or after it has stopped for lack of
 * them. API servers and etcd load new certificates by themselves. Only the controller manager and
 * the scheduler must start again.
 */
#include <string.h>

#include "cluster/begun.h"
#include "cluster/certs.h"
#include "cluster/clock.h"
#include "cluster/live.h"
#include "cluster/serve.h"
#include "hosted/hosted.h"
#include "pki/sign.h"
#include "renew/renew.h"
#include "round/round.h"
#include "run/connect.h"
#include "run/job.h"
#include "run/lock.h"
#include "run/script.h"
#include "steps/kubeadm.h"
#include "steps/security.h"
#include "tmpl/tmpl.h"

#define RENEW_MS (5 * 60 * 1000)
#define START_MS (4 * 60 * 1000) /* for a whole control plane on a slow machine */
#define LOAD_MS 90000            /* Kubernetes 1.20 looks for new certificates once a minute */
#define FOREVER 36500            /* days */

/* What kubeadm renews: neither CAs nor certificates of others. */
static const char *const names[] = {
	/* without these, the node takes no part in the cluster */
	"apiserver.crt",
	"apiserver-etcd-client.crt",
	"etcd/server.crt",
	"etcd/peer.crt",
	"etcd/healthcheck-client.crt",
	"apiserver-kubelet-client.crt",
	"front-proxy-client.crt",
	"admin.conf",
	"super-admin.conf",
	"controller-manager.conf",
	"scheduler.conf",
};
#define VITAL 4
#define ALL countof(names)

/* Lists those of the first names that expire within this time. */
static void list_due(const struct node *n, size_t first, int days, struct strs *out)
{
	for (size_t i = 0; i < first; i++)
		if (!(run_plane(n->run)->external_etcd && strstr(names[i], "etcd")) &&
		    certs_ends_within(n, facts_cert(&n->facts, names[i]), days))
			strs_add(out, names[i]);
}

static bool has_expired(const struct node *n, size_t first)
{
	auto_strs struct strs due = STRS_INIT;

	list_due(n, first, 0, &due);
	return due.n;
}

/* ---- the control plane ---- */

/* kubeadm skips some without an error, such as those of an external CA. A new one is not due,
 * however short its life is. */
static void list_left(const struct node *n, struct strs *out)
{
	auto_strs struct strs due = STRS_INIT;

	list_due(n, ALL, n->run->opt.renew_days, &due);
	for (size_t i = 0; i < due.n; i++)
		if (strs_has(&n->replaced, buf_str(&facts_cert(&n->facts, due.v[i])->pem)))
			strs_add(out, due.v[i]);
}

static int check_certs(struct node *n, struct err *err)
{
	const struct run_options *o = &n->run->opt;
	int days = n->replaced.n ? 0 : o->renew_all ? FOREVER : o->renew_days;
	auto_strs struct strs due = STRS_INIT;

	if (node_facts(n, err) < 0)
		return -1;
	list_due(n, ALL, days, &due);
	auto_free char *list = strs_join(&due, ", ");

	if (due.n)
		run_todo(n, "would renew %s", list);
	return !due.n;
}

/* If the pods must restart, the same script does it: a later run could not tell that they did
 * not. */
static int renew_certs(struct node *n, struct err *err)
{
	auto_wipe struct buf config = BUF_INIT;

	if (steps_render_signer(n, &config, err) < 0)
		return -1;
	auto_free char *body = buf_text("%s\n%s", tmpl_text("certs-renew.sh"),
					has_expired(n, VITAL) ? tmpl_text("pods-restart.sh") : ""),
		       *script = node_script(n, body);
	const struct remote_var vars[] = {
		{ "config", buf_str(&config) },
		{ "names", ROUND_ALL_PODS },
		{ NULL, NULL },
	};
	const struct node_job job = {
		.name = "certs-renew",
		.what = "renewing the certificates",
		.cmd = { .script = script, .vars = vars, .timeout_ms = RENEW_MS, .private = true },
	};

	if (node_job(n, &job, err) < 0)
		return -1;
	for (size_t i = 0; i < n->facts.ncerts; i++)
		strs_add(&n->replaced, buf_str(&n->facts.certs[i].pem));
	return 0;
}

/* One that has restarted by itself has loaded the new certificate. */
static int check_managers(struct node *n, struct err *err)
{
	n->stale |= n->facts.outdated.n && clock_ms() - n->facts.asked_ms > LIVE_LAST_MS;
	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(!n->facts.outdated.n, "%s runs with an earlier certificate",
			   n->facts.outdated.n ? n->facts.outdated.v[0] : "");
}

static int restart_managers(struct node *n, struct err *err)
{
	return round_restart_pods(n, ROUND_MANAGERS, false, err);
}

/* Before the next node gets new certificates, these must have proven good. */
static int wait_until_served(struct node *n, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, LOAD_MS, 1000);
	const struct facts_cert *c;
	int64_t served = 0;

	if (node_facts(n, err) < 0)
		return -1;
	c = facts_cert(&n->facts, node_plane(n)->api_cert);
	do {
		err_clear(err);
		if (cluster_check_api(n, err) == 0 && cluster_served(n, &served, err) == 0 && c &&
		    served == c->expires)
			return 0;
	} while (run_pause(n->run, &poll));
	if (err->msg)
		return err_wrap(err, "the API server does not work with its new certificate");
	run_warn(n, "the API server still uses an earlier certificate; run 'hactl restart %s'",
		 n->name);
	return 0;
}

/* ---- all of it ---- */

STEP(do_certs, .name = "renew-certs", .doing = "renewing certificates",
     .action = "renew certificates", .done = "renewed certificates", .check = check_certs,
     .apply = renew_certs);

STEP(wait_served, .name = "certs-served",
     .doing = "waiting until the API server uses its new certificate", .check = wait_until_served,
     .live = true);

/* An API server that finds its new certificate in a handshake with a kubelet closes that
 * connection, too (client-go's cert_rotation.go). It should not be a user's. */
static void use_client_cert(const struct node *n)
{
	auto_kube struct kube *k = cluster_open_server(n);

	kube_dial_kubelet(k, n->name);
}

/* One node of the round. */
static int renew_node(struct node *n, struct err *err)
{
	static const struct step managers = {
		.name = "restart-managers",
		.doing = "restarting the controller manager and the scheduler",
		.action = "restart the controller manager and the scheduler",
		.check = check_managers,
		.apply = restart_managers,
	};

	if (!n->inv->control_plane)
		return 0;
	if (do_certs(n, err) < 0 || run_step(n, &managers, err) < 0 || wait_served(n, err) < 0)
		return -1;
	if (n->replaced.n)
		use_client_cert(n);
	return 0;
}

/* Certificates that are not valid now would make it worse. */
static bool can_restore(const struct node *n)
{
	for (size_t i = 0; i < n->replaced.n; i++) {
		const struct buf pem = { .data = n->replaced.v[i],
					 .len = strlen(n->replaced.v[i]) };
		struct pki_block b;

		if (pki_describe(&pem, &b, 1) &&
		    (b.expires < time(NULL) || b.begins > time(NULL) + CERTS_EARLY_S))
			return false;
	}
	return n->replaced.n;
}

static int restore_certs(struct node *n, const struct err *why, struct err *err)
{
	auto_free char *script = node_script(n, tmpl_text("certs-restore.sh"));
	const struct remote_cmd cmd = { .script = script,
					.name = "certs-restore.sh",
					.survives = true };

	if (!can_restore(n))
		return err_set(err, why->kind, "%s", why->msg);
	if (remote_check(n->remote, &cmd, NULL, err) < 0 || restart_managers(n, err) < 0)
		return err_wrap(err, "%s; cannot restore the earlier certificates", why->msg);
	return err_set(err, why->kind, "%s; hactl has restored the earlier certificates", why->msg);
}

static bool is_expired(const struct node *n)
{
	return n->target && n->inv->control_plane &&
	       (has_expired(n, ALL) || round_kubelet_is_due(n, 0));
}

static int renew_expired(struct node *n, struct err *err)
{
	return round_renew_kubelet(n, err) < 0 ? -1 : do_certs(n, err);
}

bool renew_has_expired(const struct run *r)
{
	for (size_t i = 0; i < r->n; i++)
		if (is_expired(&r->nodes[i]))
			return true;
	return false;
}

/* First renews expired certificates, which needs no API. Works on all these nodes at once, because
 * they may need each other to start. */
static int open_cluster(struct run *r, struct err *err)
{
	if (renew_has_expired(r) && !r->opt.patience_ms)
		r->opt.patience_ms = START_MS;
	if (run_each(r, is_expired, 0, renew_expired, err) < 0 || cluster_find(r, err) < 0 ||
	    cluster_need(r, err) < 0)
		return -1;
	return cluster_read_documents(r, err);
}

static int reopen(struct run *r, struct err *err)
{
	return run_list(r, r->now->ops->reopen, err);
}

int renew_use_admin_conf(struct run *r, struct err *err)
{
	cluster_end_direct(r);
	kube_close(TAKE(r->now->api));
	return cluster_open_api(r, err);
}

static bool is_server(const struct node *n)
{
	return n->target && n->inv->control_plane;
}

/* It has lost its pods' traffic already, so it need not wait for its turn. */
static bool is_locked_out(const struct node *n)
{
	return n->target && !n->inv->control_plane && round_kubelet_is_due(n, 0);
}

static bool has_login(const struct node *n)
{
	return n->target && !is_locked_out(n);
}

int renew_read_certs(struct run *r, struct err *err)
{
	static run_recipe *const all[] = { node_connect_all, run_lock, node_facts_all,
					   cluster_check_signing_clocks, NULL };

	r->reads_certs = true;
	if (run_list(r, all, err) < 0)
		return -1;
	return run_any(r, certs_has_early) ? cluster_need_same_clocks(r, err) : 0;
}

/* With expired ones, no other work could finish. */
int renew_cluster(struct run *r, struct err *err)
{
	if (renew_read_certs(r, err) < 0)
		return -1;
	if (!renew_has_expired(r) && begun_admit(r, WORK_CERTS, err) < 0)
		return -1;
	return renew_due(r, err);
}

int renew_due(struct run *r, struct err *err)
{
	const struct round round = { .work = renew_node,
				     .serves = run_target,
				     .stops_managers = run_target,
				     .pods = STEPS_PODS_WARN,
				     .proves = &(struct proof_change){
					     .take_back = restore_certs } };
	int patience_ms = r->opt.patience_ms;
	bool expired;

	if (run_list(r, r->now->ops->renew, err) < 0)
		return -1;
	expired = renew_has_expired(r);
	if (run_live(r, open_cluster, err) < 0 || round_each(r, &round, err) < 0 ||
	    run_each(r, is_locked_out, 0, round_renew_kubelet, err) < 0 ||
	    round_kubelets(r, has_login, round_renew_kubelet, STEPS_PODS_WARN, err) < 0 ||
	    steps_renew_kubelets(r, err) < 0 ||
	    round_kubelets(r, run_target, round_renew_serving, STEPS_PODS_WARN, err) < 0 ||
	    run_live(r, reopen, err) < 0)
		return -1;
	if (!expired)
		return 0;
	/* what starts before etcd has a quorum ends, and starts again later */
	if (run_each(r, is_server, 0, wait_served, err) < 0)
		return -1;
	r->opt.patience_ms = patience_ms;
	return run_live(r, round_wait_managers, err);
}

/* ---- what is left ---- */

static bool is_renewable(const struct node *n, const struct facts_cert *c)
{
	for (size_t i = 0; i < ALL; i++)
		if (!strcmp(c->name, names[i]))
			return !run_plane(n->run)->external_etcd || !strstr(c->name, "etcd");
	return !strcmp(c->name, CERTS_KUBELET) || !strcmp(c->name, CERTS_KUBELET_CONF) ||
	       certs_is_harmless(c) ||
	       (!strcmp(c->name, CERTS_SELF_SIGNED) && keys_has_signed(n) &&
		n->run->now->signer.key.len && !n->skipped);
}

/* A kubelet requests its next serving certificate when 10 to 30 % of the time is left. */
static void check_left(const struct node *n, const struct facts_cert *c, const struct strs *left)
{
	int days = strcmp(c->name, CERTS_SERVING) ? n->run->opt.renew_days : 0;
	char date[CLOCK_TEXT];

	if (!certs_ends_within(n, c, days) || (is_renewable(n, c) && !strs_has(left, c->name)))
		return;
	clock_date((time_t)c->expires, date);
	if (certs_is_early(n, c))
		PROBLEM(n, "certificate-begins-later",
			"certificate %s is not valid until %s, and hactl cannot sign it\n"
			"wait until then, or get a new one from where it came",
			c->name, clock_date(c->begins, date));
	else if (certs_is_ca(c) && n->run->hosted)
		return;
	else if (certs_is_ca(c))
		PROBLEM(n, "ca-not-renewed",
			"the CA %s expires on %.10s\n"
			"run 'hactl certs renew --ca' or, without its key, get a new one from "
			"where it came",
			c->name, date);
	else
		PROBLEM(n, "certificate-not-renewed",
			"certificate %s expires on %.10s, and kubeadm does not renew it\n"
			"get a new one from where it came",
			c->name, date);
}

int renew_check_done(struct run *r, struct err *err)
{
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		auto_strs struct strs left = STRS_INIT;

		if (!n->target)
			continue;
		if (node_facts_again(n, err) < 0)
			return -1;
		list_left(n, &left);
		for (size_t i = 0; i < n->facts.ncerts; i++)
			check_left(n, &n->facts.certs[i], &left);
	}
	if (r->hosted)
		renew_check_hosted_cas(r);
	problem_tell(r);
	if (!problem_count(r))
		return 0;
	return err_set(err, ERR_UNHEALTHY,
		       "not all certificates that expire within %d days were renewed",
		       r->opt.renew_days);
}

/*
 * Renews certificates with kubeadm, while the cluster works or after it has stopped for lack of
 * them. API servers and etcd load new certificates by themselves. Only the controller manager and
 * the scheduler must start again.
 */
#define _GNU_SOURCE
#include <string.h>
#include <time.h>

#include "cluster/clock.h"
#include "cluster/serve.h"
#include "round/round.h"
#include "run/connect.h"
#include "run/lock.h"
#include "run/job.h"
#include "run/script.h"
#include "steps/kubeadm.h"
#include "tmpl/tmpl.h"

#define RENEW_MS (5 * 60 * 1000)
#define START_MS (4 * 60 * 1000) /* for a whole control plane on a slow machine */
#define LOAD_MS 90000            /* Kubernetes 1.20 looks for new certificates once a minute */
#define FOREVER 36500            /* days */
#define KUBELET_DIR "/var/lib/kubelet/pki/"
#define KUBELET_CERT "kubelet-client-current.pem"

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
#define ALL (sizeof(names) / sizeof(*names))

/* By the clock of the node, which uses it. */
static bool expires_within(const struct node *n, const char *name, int days)
{
	const struct facts_cert *c = facts_cert(&n->facts, name);

	return c && c->expires <= time(NULL) + n->facts.clock_early_ms / 1000 + days * 86400LL;
}

/* Lists those of the first names that expire within this time. */
static void list_due(const struct node *n, size_t first, int days, struct strs *out)
{
	for (size_t i = 0; i < first; i++)
		if (!(run_plane(n->run)->external_etcd && strstr(names[i], "etcd")) &&
		    expires_within(n, names[i], days))
			strs_add(out, names[i]);
}

static bool has_expired(const struct node *n, size_t first)
{
	auto_strs struct strs due = STRS_INIT;

	list_due(n, first, 0, &due);
	return due.n;
}

/* ---- the control plane ---- */

static int check_certs(struct node *n, struct err *err)
{
	const struct run_options *o = &n->run->opt;
	int days = n->certs_renewed ? 0 : o->renew_all ? FOREVER : o->renew_days;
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
	n->certs_renewed = true;
	return 0;
}

static int check_managers(struct node *n, struct err *err)
{
	return node_facts(n, err) < 0 ? -1 : !n->facts.outdated.n;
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
	c = facts_cert(&n->facts, "apiserver.crt");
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

/* ---- kubelets ---- */

static int check_kubelet(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	return !expires_within(n, KUBELET_CERT, n->kubelet_renewed ? 0 : n->run->opt.renew_days);
}

/* Only control-plane nodes can sign it. */
static int sign_kubelet(const struct node *n, struct kube_config *out, struct err *err)
{
	const struct node *signer = n->inv->control_plane ? n : n->run->now->seed;
	struct pki_client kubelet = { .groups = "system:nodes" };
	int rc;

	snprintf(kubelet.user, sizeof(kubelet.user), "system:node:%s", n->name);
	pthread_mutex_lock(&n->run->lock);
	rc = steps_sign_client(signer, &kubelet, 0, out, err);
	pthread_mutex_unlock(&n->run->lock);
	return rc;
}

/* A kubelet renews its certificate itself, but not without an API or after it has expired. */
static int renew_kubelet(struct node *n, struct err *err)
{
	static const struct remote_cmd use = {
		.script = "ln -sf kubelet-client-hactl.pem " KUBELET_DIR KUBELET_CERT,
	};
	AUTO(kube_config_release) struct kube_config new = { 0 };
	auto_wipe struct buf pem = BUF_INIT;

	if (sign_kubelet(n, &new, err) < 0)
		return -1;
	buf_reserve(&pem, new.cert.len + new.key.len + 1);
	buf_add(&pem, buf_str(&new.cert), new.cert.len);
	buf_add(&pem, buf_str(&new.key), new.key.len);
	const struct remote_file file = {
		KUBELET_DIR "kubelet-client-hactl.pem",
		buf_str(&pem),
		pem.len,
		0600,
	};

	if (remote_put(n->remote, &file, 1, NULL, err) < 0 ||
	    remote_check(n->remote, &use, NULL, err) < 0 || node_restart_kubelet(n, err) < 0)
		return -1;
	n->kubelet_renewed = true;
	return 0;
}

/* ---- all of it ---- */

STEP(do_kubelet, .name = "renew-kubelet", .doing = "renewing the kubelet's certificate",
     .action = "renew the kubelet's certificate", .done = "renewed the kubelet's certificate",
     .check = check_kubelet, .apply = renew_kubelet);

STEP(do_certs, .name = "renew-certs", .doing = "renewing certificates",
     .action = "renew certificates", .done = "renewed certificates", .check = check_certs,
     .apply = renew_certs);

STEP(wait_served, .name = "certs-served",
     .doing = "waiting until the API server uses its new certificate", .check = wait_until_served,
     .live = true);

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
	if (do_certs(n, err) < 0 || run_step(n, &managers, err) < 0)
		return -1;
	return wait_served(n, err);
}

static bool is_expired(const struct node *n)
{
	return n->target && n->inv->control_plane &&
	       (has_expired(n, ALL) || expires_within(n, KUBELET_CERT, 0));
}

static int renew_expired(struct node *n, struct err *err)
{
	return do_kubelet(n, err) < 0 ? -1 : do_certs(n, err);
}

static bool any_is_expired(const struct run *r)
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
	if (any_is_expired(r) && !r->opt.patience_ms)
		r->opt.patience_ms = START_MS;
	if (run_each(r, is_expired, 0, renew_expired, err) < 0 || cluster_find(r, err) < 0 ||
	    cluster_need(r, err) < 0)
		return -1;
	return cluster_read_documents(r, err);
}

static int use_new_admin_conf(struct run *r, struct err *err)
{
	kube_close(TAKE(r->now->api));
	return cluster_open_api(r, err);
}

static bool is_server(const struct node *n)
{
	return n->target && n->inv->control_plane;
}

int round_renew_certs(struct run *r, struct err *err)
{
	const struct round round = { .work = renew_node, .serves = run_target };
	int patience_ms = r->opt.patience_ms;
	bool expired;

	r->reads_certs = true;
	if (node_connect_all(r, err) < 0 || run_lock(r, err) < 0 || node_facts_all(r, err) < 0 ||
	    cluster_check_signing_clocks(r, err) < 0)
		return -1;
	expired = any_is_expired(r);
	if (run_live(r, open_cluster, err) < 0 || round_each(r, &round, err) < 0 ||
	    run_each(r, run_target, 0, do_kubelet, err) < 0 ||
	    run_live(r, use_new_admin_conf, err) < 0)
		return -1;
	if (!expired)
		return 0;
	/* what starts before etcd has a quorum ends, and starts again later */
	if (run_each(r, is_server, 0, wait_served, err) < 0)
		return -1;
	r->opt.patience_ms = patience_ms;
	return run_live(r, round_wait_managers, err);
}

/* Renews the certificates of a kubelet. */
#include <stdio.h>
#include <string.h>

#include "cluster/certs.h"
#include "preflight/preflight.h"
#include "round/round.h"
#include "run/script.h"
#include "steps/kubeadm.h"
#include "tmpl/tmpl.h"

#define SIGN_MS 60000 /* for a kubelet to start */

bool round_kubelet_is_due(const struct node *n, int days)
{
	return certs_lacks_kubelet(n) ||
	       certs_ends_within(n, facts_cert(&n->facts, CERTS_KUBELET), days) ||
	       certs_ends_within(n, facts_cert(&n->facts, CERTS_KUBELET_CONF), days);
}

int round_keeps_name(const struct node *n, struct err *err)
{
	if (!preflight_has_new_name(n))
		return 0;
	return err_set(err, ERR_FAILED,
		       "cannot restart the kubelet: the API would refuse it under the host name "
		       "'%s'; run 'hostnamectl set-hostname %s' on the node",
		       n->facts.kubelet_name, n->name);
}

static int check_client(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	run_saw("the kubelet uses its earlier client certificate");
	if (n->kubelet_renewed)
		return !round_kubelet_is_due(n, 0) && !facts_cert(&n->facts, CERTS_KUBELET_CONF);
	return round_kubelet_is_due(n, n->run->opt.renew_days) ? round_keeps_name(n, err) : 1;
}

/* Only control-plane nodes can sign it. */
static int sign_client(const struct node *n, struct kube_config *out, struct err *err)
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

/* A kubelet renews its certificate itself, but not without an API or after it has expired, and not
 * one within its kubeconfig. */
static int renew_client(struct node *n, struct err *err)
{
	auto_free char *script = node_script(n, tmpl_text("kubelet-cert.sh")),
		       *path = buf_text("%s/kubelet-client-hactl.pem",
					facts_kubelet_pki(&n->facts));
	const struct remote_cmd use = { .script = script, .name = "kubelet-cert.sh" };
	AUTO(kube_config_release) struct kube_config new = { 0 };
	auto_wipe struct buf pem = BUF_INIT;

	if (sign_client(n, &new, err) < 0)
		return -1;
	buf_reserve(&pem, new.cert.len + new.key.len + 1);
	buf_add(&pem, buf_str(&new.cert), new.cert.len);
	buf_add(&pem, buf_str(&new.key), new.key.len);
	const struct remote_file file = {
		path,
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

/* A file from elsewhere stays. */
static bool serving_is_due(const struct node *n)
{
	const struct facts_cert *c = facts_cert(&n->facts, CERTS_SELF_SIGNED);
	int days = n->run->opt.renew_days;

	return c && certs_is_harmless(c) && certs_ends_within(n, c, days < 360 ? days : 360);
}

static int check_serving(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	run_saw("the kubelet uses its earlier serving certificate");
	return serving_is_due(n) ? round_keeps_name(n, err) : 1;
}

static int renew_serving(struct node *n, struct err *err)
{
	auto_free char *script =
		node_script(n, "cd \"$kubelet_pki\" && rm -f kubelet.crt kubelet.key");
	const struct remote_cmd forget = { .script = script, .name = "delete kubelet.crt" };
	struct clock_poll poll = run_poll(n->run, SIGN_MS, 1000);

	if (remote_check(n->remote, &forget, NULL, err) < 0 || node_restart_kubelet(n, err) < 0)
		return -1;
	do {
		if (node_read_facts(n, false, 0, err) < 0)
			return -1;
		if (facts_cert(&n->facts, CERTS_SELF_SIGNED))
			return 0;
	} while (run_pause(n->run, &poll));
	err_set(err, ERR_UNHEALTHY, "the kubelet has not made a new " CERTS_SELF_SIGNED);
	return node_explain(n, err);
}

int round_renew_kubelet(struct node *n, struct err *err)
{
	static const struct step client = {
		.name = "renew-kubelet",
		.doing = "renewing the kubelet's certificate",
		.action = "renew the kubelet's certificate",
		.done = "renewed the kubelet's certificate",
		.check = check_client,
		.apply = renew_client,
	};

	return run_step(n, &client, err);
}

int round_renew_serving(struct node *n, struct err *err)
{
	static const struct step serving = {
		.name = "renew-kubelet-serving",
		.doing = "renewing the kubelet's serving certificate",
		.action = "renew the kubelet's serving certificate",
		.done = "renewed the kubelet's serving certificate",
		.check = check_serving,
		.apply = renew_serving,
	};

	return run_step(n, &serving, err);
}

/* Signs certificates with kubeadm and the cluster's CA. */
#define _GNU_SOURCE
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "steps/kubeadm.h"
#include "tmpl/tmpl.h"

static int need_ca_key(const struct node *n, struct err *err)
{
	if (facts_pki(&n->facts, "ca.key"))
		return 0;
	return err_set(err, ERR_FAILED,
		       "%s/ca.key is missing; sign new certificates where you keep it",
		       node_plane(n)->pki_dir);
}

int steps_render_signer(const struct node *n, struct buf *out, struct err *err)
{
	const struct run *r = n->run;
	struct kubeadm_facts f;
	const char *version;

	if (need_ca_key(n, err) < 0)
		return -1;
	kubeadm_facts(r->now->documents ? r->now->documents : r->documents, &f);
	version = f.kubernetes_version;
	if (!version || !isdigit((unsigned char)version[*version == 'v']))
		version = n->facts.kubeadm_text;
	buf_reserve(out, 64 << 10); /* so that no copy of a secret stays behind */
	return steps_render_init(r, n, version, out, err);
}

int steps_sign_client(const struct node *signer, const struct pki_client *who, int days,
		      struct kube_config *out, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_wipe struct buf config = BUF_INIT;
	char hours[16] = "";

	if (days)
		snprintf(hours, sizeof(hours), "%dh", 24 * days);
	if (steps_render_signer(signer, &config, err) < 0)
		return -1;
	const struct remote_var vars[] = {
		{ "config", buf_str(&config) },
		{ "user", who->user },
		{ "groups", who->groups },
		{ "hours", hours },
		{ NULL, NULL },
	};
	const struct remote_cmd cmd = {
		.script = tmpl_text("client-cert.sh"),
		.vars = vars,
		.private = true,
	};

	if (remote_check(signer->remote, &cmd, &res, err) < 0)
		return -1;
	return kube_config_read("the new certificate", buf_str(&res.out), res.out.len, out, err);
}

/* Keeps the certificates in the user's kubeconfig valid. */
#include <time.h>

#include "cluster/certs.h"
#include "cluster/cluster.h"
#include "kubeconfig.h"
#include "pki/sign.h"
#include "yaml/edit.h"

struct renewal {
	struct run *run;
	const char *path;
	const struct buf *cas; /* of a rotation, or NULL */
	struct yaml_edit *edit;
};

static void replace(const struct renewal *x, const struct yaml_node *field, const struct buf *pem)
{
	auto_wipe struct buf coded = BUF_INIT;

	pki_base64_encode(buf_str(pem), pem->len, &coded);
	if (strcmp(field->value, buf_str(&coded)) != 0)
		yaml_edit_splice(x->edit, field->start, field->end, buf_str(&coded));
}

/* Another cluster may have the same address. */
static bool is_due(const struct renewal *x, const struct buf *cert)
{
	const struct buf *trusted = kube_ca(x->run->now->api);
	struct pki_block has = { .expires = 0 };
	auto_buf struct buf signer = BUF_INIT;

	if (!pki_signed_by(cert, x->cas ?: trusted))
		return false;
	pki_add_blocks(&signer, trusted, 1);
	if (x->cas)
		return !pki_signed_by(cert, &signer);
	pki_describe(cert, &has, 1);
	return x->run->opt.renew_all || has.begins > time(NULL) + CERTS_EARLY_S ||
	       has.expires <= time(NULL) + x->run->opt.renew_days * 86400LL;
}

/* Signs a new certificate for the same user and groups. */
static int renew_user(const struct renewal *x, const struct yaml_node *user, const char *name,
		      struct err *err)
{
	auto_wipe struct buf pem = BUF_INIT, unused = BUF_INIT;
	const struct yaml_node *cert = kubeconfig_read_field(user, "user.client-certificate-data",
							     &pem),
			       *key = kubeconfig_read_field(user, "user.client-key-data", &unused);
	AUTO(kube_config_release) struct kube_config new = { 0 };
	struct pki_client who;

	if (!cert || !key || !is_due(x, &pem))
		return 0;
	if (pki_client(x->path, buf_str(&pem), pem.len, &who, err) < 0 ||
	    kubeconfig_sign(x->run, &who, 0, &new, err) < 0)
		return -1;
	replace(x, cert, &new.cert);
	replace(x, key, &new.key);
	run_note(&x->run->all, "%s: renewed the certificate of '%s'", x->path, name);
	return 0;
}

static void renew_cas(const struct renewal *x, const struct yaml_node *clusters)
{
	for (const struct yaml_node *n = clusters ? clusters->child : NULL; n; n = n->next) {
		auto_buf struct buf pem = BUF_INIT;
		const struct yaml_node *ca =
			kubeconfig_read_field(n, "cluster.certificate-authority-data", &pem);

		if (ca && (x->cas || pki_beginning(&pem) > time(NULL) + CERTS_EARLY_S) &&
		    pki_signed_by(&pem, x->cas ?: kube_ca(x->run->now->api)))
			replace(x, ca, kube_ca(x->run->now->api));
	}
}

static void warn_of_files(const struct renewal *x, const struct yaml_node *cluster,
			  const struct yaml_node *user)
{
	if (yaml_find(cluster, "cluster.certificate-authority") ||
	    yaml_find(user, "user.client-certificate"))
		run_warn(&x->run->all,
			 "%s names certificates in other files, which hactl does not renew; run "
			 "'hactl kubeconfig' at the end",
			 x->path);
}

/* Renews all users with a context for this cluster or, in a rotation, for any. */
static int renew_file(struct run *run, const char *path, const struct buf *cas, struct err *err)
{
	auto_yaml struct yaml_stream *old = kubeconfig_read(path, err);
	const struct yaml_node *root = old && yaml_count(old) ? yaml_root(old, 0) : NULL,
			       *contexts = yaml_find(root, "contexts");
	auto_kubeconfig_servers struct kubeconfig_servers servers = { 0 };
	auto_yaml_edit struct yaml_edit edit = YAML_EDIT_INIT;
	const struct renewal x = { run, path, cas, &edit };
	auto_strs struct strs done = STRS_INIT;
	auto_wipe struct buf result = BUF_INIT;

	kubeconfig_list_servers(run, &servers);
	for (const struct yaml_node *n = contexts ? contexts->child : NULL; n; n = n->next) {
		const struct yaml_node *cluster = yaml_find(n, "context.cluster"),
				       *user = yaml_find(n, "context.user");

		if (!cluster || !cluster->value || !user || !user->value ||
		    strs_has(&done, user->value))
			continue;
		const struct yaml_node *entry = kubeconfig_find(root, "clusters", cluster->value);
		bool is_ours = kubeconfig_is_ours(entry, &servers);

		if (!cas && !is_ours)
			continue;
		if (cas && is_ours)
			warn_of_files(&x, entry, kubeconfig_find(root, "users", user->value));
		strs_add(&done, user->value);
		if (renew_user(&x, kubeconfig_find(root, "users", user->value), user->value, err) <
		    0)
			return -1;
	}
	renew_cas(&x, yaml_find(root, "clusters"));
	if (!old || !edit.n)
		return old ? 0 : -1;
	yaml_edit_apply(old, &edit, &result);
	return kubeconfig_write(path, &result, err);
}

int kubeconfig_follow(struct run *run, const struct buf *cas, struct err *err)
{
	auto_free char *usual = kubeconfig_usual(),
		       *beside = kubeconfig_beside(usual, run->inv->name);

	if (renew_file(run, usual, cas, err) < 0)
		return -1;
	return renew_file(run, beside, cas, err);
}

int kubeconfig_renew(struct run *run, struct err *err)
{
	return kubeconfig_follow(run, NULL, err);
}

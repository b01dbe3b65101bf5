/* Checks a CA that the user has put on the first node, before kubeadm init uses it. */
#include <string.h>

#include "cluster/cluster.h"
#include "pki/pki.h"
#include "preflight/newcomer.h"

#define MAX_PEM (256 << 10)
#define BEGIN "-----BEGIN CERTIFICATE-----"

static bool has_signing_cert(const struct run *r)
{
	static const char option[] = "kube-controller-manager --cluster-signing-cert-file=";
	auto_strs struct strs options = STRS_INIT;

	kubeadm_list_options(r->documents, &options);
	for (size_t i = 0; i < options.n; i++)
		if (!strncmp(options.v[i], option, strlen(option)))
			return true;
	return r->kubeadm.patches_dir;
}

static void judge(const struct node *n, const char *name, const char *const paths[2],
		  const struct buf texts[2])
{
	const char *first = strstr(buf_str(&texts[0]), BEGIN);
	auto_err struct err why = ERR_INIT;

	if (pki_check_pair(paths[0], buf_str(&texts[0]), texts[0].len, paths[1], buf_str(&texts[1]),
			   texts[1].len, &why) < 0)
		PROBLEM(n, "ca-key-does-not-fit",
			"%s\n"
			"put the certificate of this key first, before those that have signed it",
			why.msg);
	else if (!strcmp(name, "ca") && first && strstr(first + 1, BEGIN) &&
		 !has_signing_cert(n->run))
		PROBLEM(n, "ca-is-a-chain",
			"%s has several certificates, and the controller manager signs only with a "
			"file that has one\n"
			"keep only the first; or copy that one to all control-plane nodes, and "
			"name "
			"it as cluster-signing-cert-file in controllerManager.extraArgs",
			paths[0]);
}

static int check_one(struct node *n, const char *name, struct err *err)
{
	auto_free char *cert = buf_text("%s.crt", name), *key = buf_text("%s.key", name);
	auto_free char *cert_path = node_pki_path(n, cert), *key_path = node_pki_path(n, key);
	const char *const paths[] = { cert_path, key_path };
	struct buf texts[2] = { BUF_INIT, BUF_INIT };
	bool found[2];
	int rc;

	if (!facts_pki(&n->facts, cert) || !facts_pki(&n->facts, key))
		return 0;
	buf_reserve(&texts[1], 32 << 10);
	rc = remote_get(n->remote, paths, 2, texts, found, MAX_PEM, err);
	if (rc == 0 && found[0] && found[1])
		judge(n, name, paths, texts);
	buf_release(&texts[0]);
	buf_wipe(&texts[1]);
	return rc;
}

int newcomer_check_authorities(struct node *n, struct err *err)
{
	if (check_one(n, "ca", err) < 0 || check_one(n, "front-proxy-ca", err) < 0)
		return -1;
	return check_one(n, "etcd/ca", err);
}

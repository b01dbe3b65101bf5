#include "cluster/certs.h"

#include <string.h>
#include <time.h>

bool certs_is_ca(const struct facts_cert *c)
{
	size_t len = strlen(c->name);

	return len >= 6 && !strcmp(c->name + len - 6, "ca.crt");
}

/* A kubelet signs it with a CA of its own: "m1-ca@1767225600". */
bool certs_is_harmless(const struct facts_cert *c)
{
	char issuer[64] = "";

	if (!strcmp(c->name, CERTS_SELF_SIGNED))
		pki_issuer(buf_str(&c->pem), c->pem.len, issuer);
	return strstr(issuer, "-ca@");
}

bool certs_is_early(const struct node *n, const struct facts_cert *c)
{
	int64_t ahead_s = n->facts.clock_late_ms > 0 ? n->facts.clock_late_ms / 1000 : 0;

	return c && c->begins > time(NULL) + ahead_s + CERTS_EARLY_S;
}

bool certs_has_early(const struct node *n)
{
	for (const struct facts_cert *c = n->facts.certs; c < n->facts.certs + n->facts.ncerts; c++)
		if (certs_is_early(n, c) && !certs_is_harmless(c))
			return true;
	return false;
}

bool certs_ends_within(const struct node *n, const struct facts_cert *c, int days)
{
	return certs_is_early(n, c) ||
	       (c && c->expires <= time(NULL) + n->facts.clock_early_ms / 1000 + days * 86400LL);
}

bool certs_needs_binding(const struct node *n, struct pki_client *who)
{
	const struct facts_cert *c = facts_cert(&n->facts, "apiserver-kubelet-client.crt");
	auto_err struct err ignored = ERR_INIT;

	return c && pki_client(c->name, buf_str(&c->pem), c->pem.len, who, &ignored) == 0 &&
	       !*who->groups;
}

bool certs_lacks_kubelet(const struct node *n)
{
	const struct facts *f = &n->facts;

	return f->kubelet_needs_cert && !f->interrupted && !facts_cert(f, CERTS_KUBELET) &&
	       !facts_cert(f, CERTS_KUBELET_CONF);
}

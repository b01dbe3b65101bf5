/*
 * Signs a kubelet's serving certificate. The one that it has signed itself stands for a request,
 * so its key stays on the node. With a name of the API, a node could pose as the API server.
 */
#include <string.h>

#include "cluster/certs.h"
#include "keys/keys.h"
#include "pki/sign.h"
#include "preflight/preflight.h"
#include "run/script.h"
#include "tmpl/tmpl.h"

#define ORGANIZATION "hactl:kubelets"
#define DAY 86400LL
#define RESTART_MS (4 * 60 * 1000)

int keys_read_signer(struct run *r, struct err *err)
{
	const struct keys_store *store = keys_store(r);
	typeof(r->now->signer) *s = &r->now->signer;

	if (s->ca.len)
		return s->key.len > 0;
	buf_wipe(&s->key);
	buf_clear(&s->api);
	buf_clear(&s->bridge);
	if (store->read_file(r, "ca.key", &s->key, NULL, err) < 0 ||
	    store->read_file(r, run_plane(r)->api_cert, &s->api, NULL, err) < 0 ||
	    store->read_file(r, PLANE_BRIDGE_FILE, &s->bridge, NULL, err) < 0 ||
	    store->read_file(r, "ca.crt", &s->ca, NULL, err) < 0)
		return -1;
	if (s->ca.len && !s->key.len)
		run_warn(&r->all, "cannot sign the kubelets' certificates without ca.key; sign "
				  "/var/lib/kubelet/pki/kubelet.crt where you keep that key");
	return s->key.len > 0;
}

/* ---- names ---- */

static bool is_same(const char *host, const char *other)
{
	return other && (!strcasecmp(host, other) || address_same(host, other));
}

static bool is_of(const struct node *n, const char *host)
{
	return is_same(host, n->name) || is_same(host, n->inv->address) ||
	       is_same(host, n->address);
}

static bool is_vip(const struct run *r, const char *host)
{
	return is_same(host, r->inv->vip.address) || is_same(host, r->inv->vip.second);
}

static bool is_of_another(const struct run *r, const struct node *n, const char *host)
{
	for (const struct inv_node *o = r->inv->nodes; o < r->inv->nodes + r->inv->nnodes; o++)
		if (o != n->inv && is_same(host, o->address))
			return true;
	for (const struct node *o = r->nodes; o < r->nodes + r->n; o++)
		if (o != n && o->inv->control_plane && r == n->run && is_same(host, o->name))
			return true;
	for (const struct node *o = r->nodes; o < r->nodes + r->n; o++)
		if (o != n && is_same(host, o->address))
			return true;
	return false;
}

/* A control-plane node shares its own name and address with its API server. */
static bool can_have(const struct node *n, const char *host)
{
	const struct run *r = n->run;
	const struct buf *api = &r->now->signer.api;

	if (is_vip(run_machines(r), host) || is_of_another(r, n, host) ||
	    is_of_another(run_machines(r), n, host))
		return false;
	if (n->inv->control_plane && is_of(n, host))
		return true;
	return !is_same(host, r->inv->endpoint_host) && !pki_is_for(buf_str(api), api->len, host) &&
	       !plane_matches(host, "@(localhost|kubernetes?(.default*))") &&
	       !is_same(host, "127.0.0.1") && !is_same(host, "::1");
}

static void add_host(const struct node *n, const char *host, struct strs *out)
{
	if (host && !strs_has(out, host) && can_have(n, host))
		strs_add(out, host);
}

/* Returns the address at which API servers call it, or NULL. The caller frees it. */
static char *called_at(const struct node *n)
{
	const struct kube_nodes *all = &n->run->now->members;
	const struct kube_node *own;
	char *address;

	pthread_mutex_lock(&n->run->lock);
	own = cluster_member(n->run, n->name);
	address = own && *own->internal_ip ? strs_copy(own->internal_ip) : NULL;
	for (size_t i = 0; i < all->n; i++)
		if (&all->v[i] != own && is_same(all->v[i].internal_ip, address))
			free(TAKE(address));
	pthread_mutex_unlock(&n->run->lock);
	return address;
}

/* Names come only from hactl.yaml. An address from the API must be on one of its interfaces. */
void keys_list_hosts(const struct node *n, struct strs *out)
{
	auto_free char *listed = called_at(n);

	add_host(n, n->name, out);
	add_host(n, n->inv->address, out);
	add_host(n, n->address, out);
	if (listed && facts_addr(&n->facts, listed))
		add_host(n, listed, out);
	if (strchr(run_plane(n->run)->service_subnet, ','))
		add_host(n, preflight_second_address(n, n->address), out);
}

/* ---- the certificate ---- */

static const struct facts_cert *cert_of(const struct node *n)
{
	const char *options = n->facts.kubelet_options ?: "";

	if (plane_matches(options, "*@(tls-cert-file|cert-dir|rotate-server-certificates) *"))
		return NULL;
	return facts_cert(&n->facts, CERTS_SELF_SIGNED);
}

bool keys_has_signed(const struct node *n)
{
	const struct facts_cert *c = cert_of(n);
	auto_err struct err ignored = ERR_INIT;
	struct pki_client who;

	return c && pki_client(c->name, buf_str(&c->pem), c->pem.len, &who, &ignored) == 0 &&
	       !strcmp(who.groups, ORGANIZATION);
}

bool keys_signs_itself(const struct node *n)
{
	return cert_of(n) && !keys_has_signed(n) && certs_is_harmless(cert_of(n));
}

bool keys_should_sign(const struct node *n)
{
	const struct inv_security *s = &n->run->inv->security;

	return s->signs_kubelets || (s->verifies_kubelets && n->is_new);
}

static bool can_sign(const struct node *n)
{
	if (!n->remote || !cert_of(n))
		return false;
	return keys_has_signed(n) || (keys_should_sign(n) && certs_is_harmless(cert_of(n)));
}

bool keys_will_verify(const struct node *n)
{
	const struct facts_cert *c = facts_cert(&n->facts, CERTS_SERVING) ?: cert_of(n);
	auto_free char *address = called_at(n);
	auto_strs struct strs hosts = STRS_INIT;

	if (!c || !address)
		return false;
	if (!can_sign(n) || !n->run->now->signer.key.len)
		return pki_signed_by(&c->pem, &n->run->now->signer.ca) &&
		       pki_is_for(buf_str(&c->pem), c->pem.len, address);
	keys_list_hosts(n, &hosts);
	return strs_has(&hosts, address);
}

bool keys_sign_for_good(const struct run *r)
{
	return r->inv->maintenance.renews || r->hosts;
}

static int64_t next_expiry(const struct node *n)
{
	int64_t in_a_year = time(NULL) + n->facts.clock_early_ms / 1000 + 365 * DAY;
	struct pki_block ca = { .expires = in_a_year };

	pki_describe(&n->run->now->signer.ca, &ca, 1);
	return ca.expires < in_a_year || keys_sign_for_good(n->run) ? ca.expires : in_a_year;
}

bool keys_ends_early(const struct node *n)
{
	const struct facts_cert *ca = facts_cert(&n->facts, "ca.crt");

	return keys_sign_for_good(n->run) && ca && keys_has_signed(n) &&
	       cert_of(n)->expires + DAY < ca->expires;
}

const char *keys_why_unsigned(const struct node *n, int days)
{
	const struct facts_cert *c = cert_of(n);
	auto_strs struct strs hosts = STRS_INIT;

	if (!c || !can_sign(n) || !n->run->now->signer.key.len)
		return NULL;
	if (!pki_signed_by(&c->pem, &n->run->now->signer.ca))
		return "the kubelet's serving certificate is not from the cluster's CA";
	keys_list_hosts(n, &hosts);
	for (size_t i = 0; i < hosts.n; i++)
		if (!pki_is_for(buf_str(&c->pem), c->pem.len, hosts.v[i]))
			return "the kubelet's serving certificate lacks an address of the node";
	if (certs_is_early(n, c) || (certs_ends_within(n, c, days) && c->expires < next_expiry(n)))
		return "the kubelet's serving certificate is due for renewal";
	return NULL;
}

static int place(struct node *n, const struct buf *cert, bool restarts, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_free char *script = node_script(n, tmpl_text("kubelet-serving.sh"));
	const struct remote_var vars[] = { { "cert", buf_str(cert) },
					   { "restarts", restarts ? "yes" : "" },
					   { "address", n->address },
					   { NULL, NULL } };
	const struct remote_cmd cmd = { .script = script,
					.name = "kubelet-serving.sh",
					.vars = vars,
					.timeout_ms = RESTART_MS,
					.survives = true };

	if (remote_check(n->remote, &cmd, &res, err) < 0)
		return -1;
	if (restarts)
		snprintf(n->started, sizeof(n->started), "%.20s", buf_str(&res.out));
	return 0;
}

int keys_sign_kubelet(struct node *n, bool restarts, struct err *err)
{
	const struct pki_pair ca = { n->run->now->signer.ca, n->run->now->signer.key };
	auto_strs struct strs hosts = STRS_INIT;
	auto_pair struct pki_pair made = { 0 };
	struct pki_block times = { .begins = 0 };

	if (!can_sign(n) || !ca.key.len)
		return 0;
	keys_list_hosts(n, &hosts);
	pki_describe(&ca.pub, &times, 1);
	auto_free char *name = buf_text("kubelet of %.53s", n->name); /* not a host name */
	const struct pki_order order = { .earlier = &cert_of(n)->pem,
					 .keeps_key = true,
					 .name = name,
					 .organization = ORGANIZATION,
					 .usage = "serverAuth",
					 .hosts = &hosts,
					 .begins = times.begins,
					 .expires = next_expiry(n) };

	if (pki_check_pair("ca.crt", buf_str(&ca.pub), ca.pub.len, "ca.key", buf_str(&ca.key),
			   ca.key.len, err) < 0 ||
	    pki_reissue(&ca, &order, &made, err) < 0)
		return -1;
	buf_puts(&made.pub, buf_str(&n->run->now->signer.bridge));
	return place(n, &made.pub, restarts, err);
}

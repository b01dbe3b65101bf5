#include "run/direct.h"

static void add_once(struct strs *l, const char *text)
{
	if (text && *text && !strs_has(l, text))
		strs_add(l, text);
}

static void add_host(struct strs *l, const char *url)
{
	auto_free char *host = url && *url ? address_of_url(url) : NULL;

	add_once(l, host);
}

/* kubeadm checks an external etcd before it creates a control plane. */
static void add_etcd(struct strs *l, const struct run *r)
{
	auto_strs struct strs urls = STRS_INIT;

	kubeadm_list_etcd(r->documents, &urls);
	for (size_t i = 0; i < urls.n; i++)
		add_host(l, urls.v[i]);
}

char *run_no_proxy(const struct run *r)
{
	auto_strs struct strs l = STRS_INIT;

	add_once(&l, r->inv->endpoint_host);
	add_once(&l, inventory_inside(r->inv).host);
	add_once(&l, r->inv->vip.address);
	add_once(&l, r->inv->vip.second);
	for (size_t i = 0; i < inventory_machines(r->inv); i++)
		add_once(&l, r->inv->nodes[i].address);
	for (size_t i = 0; i < r->n + r->netcd; i++)
		add_once(&l, r->nodes[i].address);
	add_once(&l, run_plane(r)->service_subnet);
	add_once(&l, run_plane(r)->pod_subnet);
	add_once(&l, r->inv->pod_subnet);
	strs_add(&l, ".svc");
	strs_printf(&l, ".%s", r->kubeadm.dns_domain);
	return strs_join(&l, ",");
}

/* Scripts also use what the nodes' kubeconfigs name, which differs while the endpoint changes. */
void run_update_direct(struct run *r)
{
	auto_free char *lasting = run_no_proxy(r), *padded = buf_text(",%s,", lasting);
	auto_strs struct strs more = STRS_INIT;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		add_host(&more, n->facts.admin_server);
		add_host(&more, n->facts.kubelet_server);
	}
	add_once(&more, run_owner(r)->inv->endpoint_host);
	add_etcd(&more, r);
	buf_clear(&r->engine.direct);
	buf_puts(&r->engine.direct, lasting);
	for (size_t i = 0; i < more.n; i++) {
		auto_free char *entry = buf_text(",%s,", more.v[i]);

		if (!strstr(padded, entry))
			buf_printf(&r->engine.direct, ",%s", more.v[i]);
	}
}

#include "preflight/proxy.h"

#include <string.h>

#include "preflight/preflight.h"

/* A static pod or a service may be one. */
static bool joins_without_proxy(const struct node *n)
{
	const struct facts *f = &n->facts;

	if (n->inv->control_plane || !n->target || !node_is_seen(n) || cluster_has(n))
		return false;
	for (size_t i = 0; i < f->listening.n; i++)
		if (strstr(f->listening.v[i], "nginx") || strstr(f->listening.v[i], "haproxy"))
			return false;
	return !*f->manifests;
}

static bool has_such_worker(const struct run *r)
{
	for (size_t i = 0; i < r->n; i++)
		if (joins_without_proxy(&r->nodes[i]))
			return true;
	return false;
}

bool preflight_moves_proxy(const struct run *r)
{
	return r->opt.reconfigures &&
	       (run_has_proxies(r) || (run_has_vip(r) && has_such_worker(r)));
}

int preflight_has_local_proxy(struct run *r, struct err *err)
{
	auto_buf struct buf text = BUF_INIT;

	if (kube_config_map(r->now->api, "kube-proxy", "kubeconfig.conf", &text, err) < 0)
		return -1;
	const char *url = strstr(buf_str(&text), "https://");

	return url && address_is_localhost(url) &&
	       !address_is_localhost(inventory_inside(r->inv).text);
}

int preflight_check_proxy(struct run *r, struct err *err)
{
	if (!r->now->api || !has_such_worker(r) || preflight_moves_proxy(r))
		return 0;
	int is_local = preflight_has_local_proxy(r, err);

	if (is_local <= 0)
		return is_local;
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (joins_without_proxy(n))
			PROBLEM(n, "worker-needs-proxy",
				"kube-proxy connects to the API at localhost, and this worker has "
				"no proxy there\n%s",
				run_has_vip(r) ? "run 'hactl apply --reconfigure' to move "
						 "kube-proxy to the VIP" :
						 "copy the proxy's static pod and its files from "
						 "another worker, or give the cluster a VIP");
	return 0;
}

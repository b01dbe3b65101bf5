#include "run/planes.h"

#include <string.h>

#include "run/run.h"

const struct plane *run_plane(const struct run *r)
{
	return r->running.runs ? &r->running : &r->want;
}

void run_set_pod_subnet(struct run *r, const char *subnet)
{
	if (!strcmp(r->want.pod_subnet, subnet))
		return;
	free(r->want.pod_subnet);
	r->want.pod_subnet = strs_copy(subnet);
}

const struct plane *node_plane(const struct node *n)
{
	return n->plane.runs ? &n->plane : run_plane(n->run);
}

char *node_pki_path(const struct node *n, const char *name)
{
	return plane_pki_path(node_plane(n), name);
}

char *node_paths(const struct node *n)
{
	const struct plane *p = node_plane(n);
	auto_strs struct strs more = STRS_INIT;

	facts_list_unusual_certs(p, &more);
	auto_free char *shared = strs_join(&p->shared, " "), *certs = strs_join(&more, " ");

	return buf_text("%s %s %s %s %s", p->pki_dir, p->etcd_pki_dir, p->etcd_dir, shared, certs);
}

bool node_find_plane(struct node *n)
{
	plane_release(&n->plane);
	plane_from_pods(n->facts.static_pods.pods, run_plane(n->run), &n->plane);
	auto_free char *paths = node_paths(n);

	return n->asked_paths && !strcmp(paths, n->asked_paths);
}

/* What an interrupted init or join has left may be reset, and made again from another file. */
static bool speaks_for_cluster(const struct node *n)
{
	const struct facts *f = &n->facts;

	return node_is_seen(n) && n->inv->control_plane && n->plane.runs &&
	       (!f->interrupted || f->interrupted == FACTS_RESTORE);
}

/* One etcd member among the nodes is enough to need the guards of its quorum. */
static int rank_of(const struct node *n)
{
	if (!speaks_for_cluster(n))
		return 0;
	return 1 + 2 * (n->plane.pods[PLANE_ETCD].file != NULL) +
	       (n->plane.pods[PLANE_API].file != NULL);
}

static bool has_mark_of_move(const struct node *n)
{
	return speaks_for_cluster(n) && facts_own(&n->facts, "file", PLANE_ETCD_MOVE);
}

/* Nothing may take a missing member for a fault of its node. */
static void note_move(struct plane *p)
{
	if (!p->has_etcd_machines) {
		strs_add(&p->shared, "apiserver-etcd-client.crt");
		strs_add(&p->shared, "apiserver-etcd-client.key");
	}
	p->moves_etcd = p->has_etcd_machines = p->external_etcd = true;
}

bool run_find_plane(struct run *r)
{
	const struct node *best = NULL;
	bool any = false;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (rank_of(n) > (best ? rank_of(best) : 0))
			best = n;
	if (!best)
		return false;
	plane_release(&r->running);
	plane_for_newcomers(&best->plane, &r->want, &r->running);
	if (run_any(r, has_mark_of_move))
		note_move(&r->running);
	for (struct node *n = r->nodes; n < run_end(r); n++)
		if (node_is_seen(n) && !node_find_plane(n))
			any = n->stale = true;
	return any;
}

void run_list_contradictions(const struct run *r, struct strs *out)
{
	const char *services = r->inv->service_subnet;
	auto_strs struct strs lines = STRS_INIT;
	struct plane of_file = r->want;

	if (!r->running.runs)
		return;
	auto_free char *data = plane_clean_path(r->kubeadm.etcd_data ?: r->want.etcd_dir);

	if (!r->kubeadm.patches_dir) /* which can mount it elsewhere */
		of_file.etcd_dir = data;
	if (services && strcmp(services, r->running.service_subnet) != 0) {
		strs_printf(out, "%s: serviceSubnet is %s, but the cluster uses %s", r->inv->path,
			    services, r->running.service_subnet);
		of_file.service_subnet = r->running.service_subnet;
	}
	plane_contradictions(&of_file, &r->running, &lines);
	for (size_t i = 0; i < lines.n; i++)
		strs_printf(out, "%s: %s", r->inv->kubeadm.config, lines.v[i]);
}

/* keepalived moves an address, not a port. Clients of the VIP reach the API server itself, or
 * the HAProxy on the same node. */
int run_check_port(const struct run *r, struct err *err)
{
	const char *file = r->inv->kubeadm.config;
	const char *whose = r->running.runs ? "the cluster" : file ? file : "kubeadm's default";
	int port = run_plane(r)->api_port;
	bool equal = r->inv->endpoint_port == port;

	if (!run_has_vip(r) || equal != run_has_haproxy(r))
		return 0;
	if (equal)
		return err_set(err, ERR_CONFIG,
			       "HAProxy and the API server cannot both use port %d on a node "
			       "(endpoint in %s, localAPIEndpoint.bindPort in %s); use endpoint "
			       "'%s:8443', or another bindPort",
			       port, r->inv->path, whose, r->inv->endpoint_host);
	auto_free char *fix =
		run_has_proxies(r) ?
			buf_text("with loadBalancer: local, give the endpoint port %d", port) :
			strs_copy("use the same port, or loadBalancer: haproxy");

	return err_set(err, ERR_CONFIG,
		       "the endpoint '%s' has port %d, but the API servers use port %d "
		       "(localAPIEndpoint.bindPort or the flag secure-port in %s); %s",
		       r->inv->endpoint, r->inv->endpoint_port, port, whose, fix);
}

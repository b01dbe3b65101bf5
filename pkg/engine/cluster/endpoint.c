#include "cluster/endpoint.h"

#include <string.h>

#include "cluster/live.h"
#include "ha/found.h"
#include "ha/ha.h"
#include "kube/client.h"
#include "kube/config.h"
#include "plane/settings.h"

static bool has_conf(const struct node *n)
{
	return n->inv->control_plane && node_is_seen(n) && n->facts.has_keepalived_conf &&
	       !n->facts.keepalived_conf_packaged;
}

static bool has_own_conf(const struct node *n)
{
	return has_conf(n) && ha_is_ours(buf_str(&n->facts.keepalived_conf));
}

/* Returns the entry for the former endpoint's address or, if that is a name, the first one that
 * hactl.yaml does not have. NULL if there is none. */
static const char *find_former(const struct inventory *inv, const struct ha_found *f,
			       const char *host)
{
	const char *vip = ha_found_address(f, inv->vip.address),
		   *second = ha_found_address(f, inv->vip.second);

	for (size_t i = 0; i < f->addresses.n; i++) {
		const char *entry = f->addresses.v[i];

		if (entry != vip && entry != second &&
		    (entry == ha_found_address(f, host) || !address_same(host, host)))
			return entry;
	}
	return NULL;
}

/* The caller frees it. */
static char *as_endpoint(const struct run *r, const char *entry)
{
	return buf_text(strchr(entry, ':') ? "[%.*s]:%d" : "%.*s:%d", (int)strcspn(entry, "/"),
			entry, r->inv->endpoint_port);
}

static void read_confs(struct run *r)
{
	struct cluster *c = r->now;
	auto_free char *host = c->former ? address_of_url(c->former) : NULL;

	c->vip_is_new = run_has_vip(r);
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		auto_ha_found struct ha_found f = { .instances = 0 };

		if (!has_conf(n))
			continue;
		ha_read_conf(buf_str(&n->facts.keepalived_conf), &f);
		c->vip_is_new &= !has_own_conf(n) || !ha_found_address(&f, r->inv->vip.address);
		if (host && !c->former_vip && find_former(r->inv, &f, host))
			c->former_vip = strs_copy(find_former(r->inv, &f, host));
		if (!host && !c->dropped_vip && has_own_conf(n) && find_former(r->inv, &f, ""))
			c->dropped_vip = as_endpoint(r, find_former(r->inv, &f, ""));
	}
}

/* has is the cluster's endpoint, and not the wanted one. */
static int check_proxies(const struct run *r, const char *has, struct err *err)
{
	bool has_proxies = address_same_server(has, r->now->seed->facts.proxy.endpoint ?: "");

	if (has_proxies && run_has_proxies(r))
		return err_set(err, ERR_CONFIG,
			       "the cluster's proxies cannot move from %s while it uses them; set "
			       "localEndpoint in %s to that, or first reconfigure it without "
			       "loadBalancer: local",
			       has, r->inv->path);
	if (has_proxies == run_has_proxies(r) || r->opt.reconfigures)
		return 0;
	return err_set(err, ERR_CONFIG,
		       "%s has loadBalancer: local, but %s does not; correct the file, or run "
		       "'hactl apply --reconfigure' to change the cluster",
		       has_proxies ? "the cluster" : r->inv->path,
		       has_proxies ? r->inv->path : "the cluster");
}

int cluster_check_endpoint(struct run *r, struct err *err)
{
	const char *host;
	int port;

	kube_server(r->now->api, &host, &port);
	auto_free char *has = buf_text(strchr(host, ':') ? "[%s]:%d" : "%s:%d", host, port);
	bool is_same = address_same_server(has, inventory_inside(r->inv).text);
	const char *former = is_same ? r->inv->former_endpoint : has;

	if (!is_same && check_proxies(r, has, err) < 0)
		return -1;
	if (!is_same && !r->opt.reconfigures)
		return err_set(err, ERR_CONFIG,
			       "%s belongs to the cluster at '%s', but the endpoint in %s is '%s'; "
			       "correct the file or, to move the cluster there, run 'hactl apply "
			       "--reconfigure'",
			       r->now->seed->name, has, r->inv->path,
			       inventory_inside(r->inv).text);
	free(r->now->former);
	free(TAKE(r->now->former_vip));
	free(TAKE(r->now->dropped_vip));
	r->now->former = former ? strs_copy(former) : NULL;
	read_confs(r);
	if (run_has_proxies(r) && r->now->vip_is_new && !r->opt.reconfigures)
		return err_set(err, ERR_CONFIG,
			       "the cluster does not have the VIP %s; correct %s or, to move the "
			       "cluster there, run 'hactl apply --reconfigure'",
			       r->inv->vip.address, r->inv->path);
	return 0;
}

bool cluster_can_take_over(const struct node *n)
{
	const struct run *r = n->run;
	auto_ha_found struct ha_found f = { .instances = 0 };
	size_t known;

	ha_read_conf(buf_str(&n->facts.keepalived_conf), &f);
	known = !!ha_found_address(&f, r->inv->vip.address) +
		!!ha_found_address(&f, r->inv->vip.second) +
		(r->now->former_vip && strs_has(&f.addresses, r->now->former_vip));
	return r->opt.reconfigures &&
	       (ha_is_ours(buf_str(&n->facts.keepalived_conf)) ||
		(f.instances <= 1 && !f.does_more && known == f.addresses.n));
}

/* ---- runs that follow the cluster ---- */

static const struct node *find_node(const struct run *r, run_pick *pick)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (pick(n))
			return n;
	return NULL;
}

static bool uses_former(const struct node *n)
{
	const char *former = n->run->inv->former_endpoint, *server = n->facts.admin_server;

	if (!former || !n->inv->control_plane || !node_is_seen(n) || !*server)
		return false;
	if (address_is_localhost(server) && n->run->now->stored_endpoint)
		server = n->run->now->stored_endpoint;
	return address_same_server(server, former) &&
	       !address_same_server(server, n->facts.proxy.endpoint) &&
	       !address_same_server(former, inventory_inside(n->run->inv).text);
}

/* status calls this, too, and cannot wait. */
static bool is_member_with_conf(const struct node *n)
{
	auto_err struct err ignored = ERR_INIT;

	return has_conf(n) && n->facts.has_kubelet_conf &&
	       (n->facts.keepalived_enabled || live_ask(n, LIVE_KEEPALIVED, &ignored) != 0);
}

/* Returns a copy that lasts as long as the cluster's state. Takes the text. */
static const char *keep(struct cluster *c, char *text)
{
	strs_add(&c->followed_texts, text);
	free(text);
	return c->followed_texts.v[c->followed_texts.n - 1];
}

static void follow_vip(struct run *r, struct inventory *inv)
{
	const struct node *n = find_node(r, has_own_conf);
	auto_ha_found struct ha_found f = { .instances = 0 };

	ha_read_conf(n ? buf_str(&n->facts.keepalived_conf) : "", &f);
	if (f.addresses.n) {
		inv->vip.address = keep(r->now, MUST(strndup(f.addresses.v[0],
							     strcspn(f.addresses.v[0], "/"))));
		return;
	}
	inv->vip.provider = INV_VIP_NONE;
	inv->vip.address = inv->vip.second = NULL;
	if (inv->load_balancer == INV_LB_HAPROXY)
		inv->load_balancer = INV_LB_NONE;
}

static bool has_admin_server(const struct node *n)
{
	return n->inv->control_plane && node_is_seen(n) && !n->facts.interrupted &&
	       n->facts.has_apiserver_manifest && *n->facts.admin_server;
}

/* Returns true if the cluster differs from hactl.yaml only in whether it uses proxies. */
static bool follow_proxies(struct run *r)
{
	const struct node *n = find_node(r, has_admin_server);
	struct cluster *c = r->now;
	struct inventory *inv = &c->followed;

	if (!n || (run_has_proxies(r) && !inventory_has_outside(r->inv)) ||
	    !address_same_server(n->facts.admin_server,
				 run_has_proxies(r) ? r->inv->endpoint : n->facts.proxy.endpoint))
		return false;
	run_warn(&r->all,
		 "the cluster does not have the loadBalancer of %s yet; run 'hactl apply "
		 "--reconfigure'",
		 r->inv->path);
	*inv = *r->inv;
	inv->load_balancer = run_has_proxies(r) ? INV_LB_NONE : INV_LB_LOCAL;
	inv->failover.local_api = false;
	inv->local.text = keep(c, strs_copy(n->facts.proxy.endpoint));
	inv->local.host = keep(c, address_of_url(inv->local.text));
	inv->local.port = address_port(inv->local.text);
	c->as_written = r->inv;
	r->inv = inv;
	return true;
}

void cluster_follow_endpoint(struct run *r)
{
	struct cluster *c = r->now;
	bool is_former = find_node(r, uses_former), is_foreign = run_has_vip(r) &&
								 !find_node(r, has_own_conf) &&
								 find_node(r, is_member_with_conf);

	if (!r->opt.file_is_optional || c->as_written || follow_proxies(r) ||
	    (!is_former && !is_foreign))
		return;
	run_warn(&r->all,
		 "the cluster does not have the %s of %s yet; run 'hactl apply --reconfigure'",
		 is_former ? "endpoint" : "keepalived", r->inv->path);
	c->as_written = r->inv;
	c->followed = *r->inv;
	if (is_former) {
		if (run_has_proxies(r))
			c->followed.load_balancer = INV_LB_NONE;
		c->followed.endpoint = r->inv->former_endpoint;
		c->followed.endpoint_host = keep(c, address_of_url(c->followed.endpoint));
		c->followed.endpoint_port = address_port(c->followed.endpoint);
	}
	follow_vip(r, &c->followed);
	r->inv = &c->followed;
}

/* ---- an admin.conf that names localhost ---- */

struct kube *cluster_open_at(const struct buf *admin_conf, const char *server,
			     const struct kube_dial *dial, struct err *err)
{
	AUTO(kube_config_release) struct kube_config has = { 0 };
	struct kube_config config;

	if (kube_config_read(ADMIN_CONF, buf_str(admin_conf), admin_conf->len, &has, err) < 0)
		return NULL;
	auto_free char *host = server ? address_of_url(server) : NULL;

	if (!server || (!strcasecmp(host, has.host) && address_port(server) == has.port))
		return kube_open(ADMIN_CONF, buf_str(admin_conf), admin_conf->len, dial, err);
	if (kube_config_make(ADMIN_CONF, host, address_port(server), &has.ca, &has.cert, &has.key,
			     &config, err) < 0)
		return NULL;
	return kube_open_config(&config, dial);
}

char *cluster_own_server(const struct node *n)
{
	const char *host = plane_option(&node_plane(n)->pods[PLANE_API], "advertise-address");

	if (!host)
		host = n->address ? n->address : n->inv->address;
	return buf_text(strchr(host, ':') ? "[%s]:%d" : "%s:%d", host, node_plane(n)->api_port);
}

/* Returns controlPlaneEndpoint, or NULL if the node's API server has none that leads to it from
 * elsewhere. */
static char *ask_endpoint(struct node *n, const struct buf *admin_conf)
{
	const struct kube_dial dial = cluster_dial(n);
	auto_err struct err ignored = ERR_INIT;
	auto_free char *own = cluster_own_server(n);
	auto_kube struct kube *api = cluster_open_at(admin_conf, own, &dial, &ignored);
	auto_json json_t *settings = json_object();
	auto_buf struct buf text = BUF_INIT;

	if (!api ||
	    kube_config_map(api, "kubeadm-config", "ClusterConfiguration", &text, &ignored) < 0 ||
	    plane_read_doc(settings, PLANE_CLUSTER, "kubeadm-config", &text, &ignored) < 0)
		return NULL;
	const char *endpoint = kube_text(settings, "controlPlaneEndpoint");

	if (*endpoint && (!address_is_localhost(endpoint) ||
			  address_same_server(endpoint, inventory_inside(n->run->inv).text)))
		return strs_copy(endpoint);
	return n->run->inv->ncontrol_plane == 1 ? TAKE(own) : NULL;
}

static const char *guess_endpoint(const struct run *r)
{
	if (r->inv->former_endpoint && run_has_vip(r) && !find_node(r, has_own_conf))
		return r->inv->former_endpoint;
	return inventory_inside(r->inv).text;
}

const char *cluster_find_endpoint(struct node *n, const struct buf *admin_conf)
{
	struct cluster *c = n->run->now;

	if (!n->facts.admin_server || !address_is_localhost(n->facts.admin_server))
		return NULL;
	free(c->stored_endpoint);
	c->stored_endpoint = ask_endpoint(n, admin_conf);
	if (!c->stored_endpoint)
		c->stored_endpoint = strs_copy(guess_endpoint(n->run));
	return c->stored_endpoint;
}

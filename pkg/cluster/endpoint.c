#define _GNU_SOURCE
#include "cluster/endpoint.h"

#include <string.h>

#include "ha/found.h"
#include "ha/ha.h"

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

int cluster_check_endpoint(struct run *r, struct err *err)
{
	const char *host;
	int port;

	kube_server(r->now->api, &host, &port);
	auto_free char *has = buf_text(strchr(host, ':') ? "[%s]:%d" : "%s:%d", host, port);
	bool is_same = address_same_server(has, r->inv->endpoint);
	const char *former = is_same ? r->inv->former_endpoint : has;

	if (!is_same && !r->opt.reconfigures)
		return err_set(err, ERR_CONFIG,
			       "%s belongs to the cluster at '%s', but the endpoint in %s is '%s'; "
			       "correct the file or, to move the cluster there, run 'hactl apply "
			       "--reconfigure'",
			       r->now->seed->name, has, r->inv->path, r->inv->endpoint);
	free(r->now->former);
	free(TAKE(r->now->former_vip));
	free(TAKE(r->now->dropped_vip));
	r->now->former = former ? strs_copy(former) : NULL;
	read_confs(r);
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
	const char *former = n->run->inv->former_endpoint;

	return former && n->inv->control_plane && node_is_seen(n) && *n->facts.admin_server &&
	       address_same_server(n->facts.admin_server, former) &&
	       !address_same_server(former, n->run->inv->endpoint);
}

static bool is_member_with_conf(const struct node *n)
{
	return has_conf(n) && n->facts.has_kubelet_conf && n->facts.keepalived_active;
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
	inv->load_balancer = INV_LB_NONE;
}

void cluster_follow_endpoint(struct run *r)
{
	struct cluster *c = r->now;
	bool is_former = find_node(r, uses_former),
	     is_foreign = run_has_vip(r) && find_node(r, is_member_with_conf) &&
			  !find_node(r, has_own_conf);

	if (!r->opt.file_is_optional || c->as_written || (!is_former && !is_foreign))
		return;
	run_warn(&r->all,
		 "the cluster does not have the %s of %s yet; run 'hactl apply --reconfigure'",
		 is_former ? "endpoint" : "keepalived", r->inv->path);
	c->as_written = r->inv;
	c->followed = *r->inv;
	if (is_former) {
		c->followed.endpoint = r->inv->former_endpoint;
		c->followed.endpoint_host = keep(c, address_of_url(c->followed.endpoint));
		c->followed.endpoint_port = address_port(c->followed.endpoint);
	}
	follow_vip(r, &c->followed);
	r->inv = &c->followed;
}

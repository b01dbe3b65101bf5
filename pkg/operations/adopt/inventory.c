/* Finds who carries a cluster's endpoint, and writes the cluster's hactl.yaml. */
#include <string.h>

#include "adopt/parts.h"
#include "cluster/live.h"
#include "defaults/defaults.h"
#include "ha/found.h"
#include "ha/ha.h"
#include "kube/client.h"
#include "yaml/edit.h"

/* What the endpoint leads to. */
struct target {
	char *address;             /* numeric; "" if its name does not resolve */
	const struct node *holder; /* may be NULL */
	struct ha_found conf;      /* of the holder's keepalived */
};

static void release_target(struct target *t)
{
	free(t->address);
	ha_found_release(&t->conf);
}

static void find_target(const struct run *r, struct target *t)
{
	const char *resolved = r->now->seed->facts.endpoint_addresses;
	const char *address = resolved ? resolved : r->inv->endpoint_host;

	t->address = MUST(strndup(address, strcspn(address, " ")));
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->remote && facts_addr(&n->facts, t->address))
			t->holder = n;
	if (t->holder && live_is_up(t->holder, LIVE_KEEPALIVED))
		ha_read_conf(buf_str(&t->holder->facts.keepalived_conf), &t->conf);
}

/* With proxies, only the configuration of hactl's keepalived has the VIP. */
static void find_own_vip(const struct run *r, struct target *t)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n && !t->holder; n++)
		if (n->remote && ha_is_ours(buf_str(&n->facts.keepalived_conf)) &&
		    live_is_up(n, LIVE_KEEPALIVED))
			t->holder = n;
	if (t->holder)
		ha_read_conf(buf_str(&t->holder->facts.keepalived_conf), &t->conf);
	const char *vip = t->conf.addresses.n ? t->conf.addresses.v[0] : "";

	t->address = MUST(strndup(vip, strcspn(vip, "/")));
}

static bool has_kube_vip(struct run *r)
{
	auto_err struct err ignored = ERR_INIT;
	auto_json json_t *sets = kube_get(r->now->api, "/apis/apps/v1/daemonsets", &ignored);
	const json_t *set;

	JSON_EACH(set, json_object_get(sets, "items"))
		if (strstr(json_find_text(set, "metadata.name"), "kube-vip"))
			return true;
	return false;
}

static enum adopt_carrier find_carrier(struct run *r, const struct target *t)
{
	const struct node *n = t->holder;

	if (address_is_localhost(t->address) || address_same(t->address, "::1"))
		return ADOPT_PROGRAM;
	if (!n)
		return strstr(r->now->seed->facts.manifests, "kube-vip") ? ADOPT_KUBE_VIP :
									   ADOPT_BALANCER;
	if (address_same(t->address, n->address))
		return ADOPT_NOTHING;
	if (ha_found_address(&t->conf, t->address))
		return ha_is_ours(buf_str(&n->facts.keepalived_conf)) ? ADOPT_HACTL :
									ADOPT_KEEPALIVED;
	return strstr(n->facts.manifests, "kube-vip") || has_kube_vip(r) ? ADOPT_KUBE_VIP :
									   ADOPT_PROGRAM;
}

static char *describe_carrier(enum adopt_carrier carrier, const struct node *holder)
{
	const char *name = holder ? holder->name : "each node";

	switch (carrier) {
	case ADOPT_NOTHING: return buf_text("nothing: it is the address of %s", name);
	case ADOPT_HACTL: return strs_copy("hactl's keepalived");
	case ADOPT_KEEPALIVED: return strs_copy("a keepalived that hactl did not configure");
	case ADOPT_KUBE_VIP: return strs_copy("kube-vip");
	case ADOPT_PROGRAM: return buf_text("an unknown program on %s", name);
	case ADOPT_PROXIES: return strs_copy("hactl's proxy on every node");
	default: return strs_copy("a load balancer outside the nodes");
	}
}

/* ---- hactl.yaml ---- */

static void add_field(struct buf *out, const char *name, const char *value)
{
	buf_printf(out, "%s: ", name);
	yaml_quote(out, value, false);
	buf_puts(out, "\n");
}

/* The rest of hactl's own settings is in its check. */
static void add_own_vrrp(const struct target *t, struct buf *out)
{
	const char *script = buf_str(&t->holder->facts.check_script),
		   *notify = strstr(script, "\nnotify=");

	if (!t->conf.unicast && t->holder->run->inv->ncontrol_plane > 1)
		buf_puts(out, "  unicast: false\n");
	if (t->conf.advert_ms != 200)
		buf_printf(out, "  advertInterval: %dms\n", t->conf.advert_ms);
	if (strstr(script, " preempt=1 "))
		buf_puts(out, "  preempt: true\n");
	if (notify) {
		auto_free char *program = MUST(strndup(notify + 8, strcspn(notify + 8, "\n")));

		add_field(out, "  notify", program);
	}
}

static bool has_own_vip(const struct adopt *a, const struct target *t)
{
	return t->holder && (a->carrier == ADOPT_HACTL || a->carrier == ADOPT_PROXIES);
}

static void add_vip(const struct adopt *a, const struct target *t, const char *vip, struct buf *out)
{
	bool has_vrrp = has_own_vip(a, t) || a->carrier == ADOPT_KEEPALIVED;

	buf_puts(out, "vip:\n");
	if (!vip) {
		add_field(out, "  provider", a->carrier == ADOPT_KUBE_VIP ? "kube-vip" : "none");
		return;
	}
	add_field(out, "  address", vip);
	if (has_vrrp && t->conf.router_id > 0 && t->conf.router_id < 256)
		buf_printf(out, "  virtualRouterID: %d\n", t->conf.router_id);
	else if (!has_vrrp && a->vip)
		buf_printf(out, "  virtualRouterID: %d\n", inventory_router_id(vip));
	if (has_own_vip(a, t))
		add_own_vrrp(t, out);
}

/* Returns true if these nodes get their proxies' address without localEndpoint. */
static bool has_usual_proxies(const struct adopt *a)
{
	auto_inventory struct inventory inv = { 0 };
	auto_err struct err ignored = ERR_INIT;
	auto_buf struct buf text = BUF_INIT;

	adopt_begin(a, NULL, &text);
	buf_printf(&text, "loadBalancer: local\n%s", buf_str(&a->nodes));
	return inventory_parse(ADOPT_INVENTORY, buf_str(&text), text.len, &inv, &ignored) == 0 &&
	       address_same_server(inventory_inside(&inv).text, a->endpoint);
}

static void add_proxies(const struct adopt *a, struct buf *out)
{
	buf_puts(out, "loadBalancer: local\n");
	if (!has_usual_proxies(a))
		add_field(out, "localEndpoint", a->endpoint);
}

/* A name that leads to the VIP stays. Returns NULL for proxies without a VIP. The caller frees it.
 */
static char *choose_endpoint(const struct run *r, const struct target *t, const char *vip,
			     bool has_haproxy)
{
	const struct adopt *a = r->data;
	auto_free char *address = vip ? MUST(strndup(vip, strcspn(vip, "/"))) : NULL;
	const char *host = !vip || (!a->has_proxies && address_same(address, t->address)) ?
				   r->inv->endpoint_host :
				   address;
	int port = vip && !has_haproxy ? run_plane(r)->api_port : r->inv->endpoint_port;

	if (!vip && a->has_proxies)
		return NULL;
	return buf_text(strchr(host, ':') ? "[%s]:%d" : "%s:%d", host, port);
}

static void advise(struct adopt *a, const struct run *r, const char *endpoint)
{
	if (!endpoint)
		strs_add(&a->differently,
			 "give kubectl a context for each API server; if you have a load balancer "
			 "or a DNS name for them, add it as endpoint, with vip.provider: none");
	else if (!a->has_proxies && !address_same_server(endpoint, a->endpoint))
		strs_printf(&a->differently,
			    "move the cluster to the endpoint %s; %s keeps answering as long as "
			    "hactl.yaml has formerEndpoint",
			    endpoint, a->endpoint);
	if (a->carrier == ADOPT_KEEPALIVED)
		strs_add(&a->differently,
			 a->vip ? "replace keepalived's configuration, and keep a copy" :
				  "configure keepalived and watch the API servers for it, if you "
				  "adopt with --vip");
	if (a->carrier == ADOPT_NOTHING && !a->vip)
		strs_add(&a->differently, "give the cluster a VIP, if you adopt with --vip; more "
					  "control-plane nodes need one");
	if (r->inv->ncontrol_plane < 3)
		strs_add(&a->differently,
			 "run three control-plane nodes, once you have added them to hactl.yaml");
}

static int check_vip(const struct adopt *a, const struct target *t, struct err *err)
{
	auto_free char *address = MUST(strndup(a->vip, strcspn(a->vip, "/")));

	if (!address_same(address, t->address) || has_own_vip(a, t) ||
	    a->carrier == ADOPT_KEEPALIVED)
		return 0;
	return err_set(err, ERR_CONFIG,
		       "--vip %s is the endpoint, which is carried by %s; choose an unused address "
		       "in the nodes' subnet",
		       address, a->carried_by);
}

int adopt_write_inventory(struct run *r, struct err *err)
{
	struct adopt *a = r->data;
	AUTO(release_target) struct target t = { .holder = NULL };
	struct buf *out = &a->inventory;

	(a->has_proxies ? find_own_vip : find_target)(r, &t);
	a->carrier = a->has_proxies ? ADOPT_PROXIES : find_carrier(r, &t);
	a->carried_by = describe_carrier(a->carrier, t.holder);
	if (a->vip && check_vip(a, &t, err) < 0)
		return -1;
	bool is_own = has_own_vip(a, &t),
	     has_haproxy = a->carrier == ADOPT_HACTL &&
			   r->inv->endpoint_port != run_plane(r)->api_port;
	const char *vip = a->vip ? a->vip : is_own ? ha_found_address(&t.conf, t.address) : NULL;
	auto_free char *endpoint = choose_endpoint(r, &t, vip, has_haproxy);

	buf_puts(out, "# A Kubernetes cluster that 'hactl adopt' has read. See hactl.yaml(5).\n");
	adopt_begin(a, endpoint, out);
	if (a->has_proxies)
		add_proxies(a, out);
	else if (!address_same_server(endpoint, a->endpoint))
		add_field(out, "formerEndpoint", a->endpoint);
	buf_printf(out, "%s%s%s", a->is_schedulable ? "schedulable: true\n" : "",
		   has_haproxy ? "loadBalancer: haproxy\n" : "", buf_str(&a->nodes));
	if (endpoint)
		add_vip(a, &t, vip, out);
	buf_printf(out, "kubeadm:\n  config: " ADOPT_KUBEADM "\n%s",
		   a->files.paths.n ? "  files: " ADOPT_FILES "\n" : "");
	if (a->failover.len)
		buf_printf(out, "failover:\n%s", buf_str(&a->failover));
	defaults_export(r->inv, out);
	advise(a, r, endpoint);
	return 0;
}

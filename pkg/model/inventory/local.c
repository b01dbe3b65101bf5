/* The endpoint that nodes use, and the fields that depend on a proxy on every node. */
#include <string.h>
#include <sys/socket.h>

#include "base/address.h"
#include "inventory/read.h"

#define LOCAL_FOUR "198.18.0.1" /* RFC 2544: for test networks, and never routed */
#define LOCAL_SIX "[fd68:6163:746c::1]"
#define LOCAL_PORT 6445

struct inv_endpoint inventory_inside(const struct inventory *inv)
{
	if (inv->load_balancer == INV_LB_LOCAL)
		return inv->local;
	return (struct inv_endpoint){ inv->endpoint, inv->endpoint_host, inv->endpoint_port };
}

bool inventory_has_outside(const struct inventory *inv)
{
	return inv->load_balancer != INV_LB_LOCAL || strcmp(inv->endpoint, inv->local.text) != 0;
}

struct inv_endpoint inv_split_endpoint(struct inv_reader *r, const char *text, int port)
{
	char host[INV_HOST_MAX] = "";

	(void)inv_split_host(text, host, &port); /* the key's rule has checked it */
	strs_add(&r->strings, host);
	strs_printf(&r->strings, strchr(host, ':') ? "[%s]:%d" : "%s:%d", host, port);
	return (struct inv_endpoint){ r->strings.v[r->strings.n - 1],
				      r->strings.v[r->strings.n - 2], port };
}

bool inv_is_of_proxies(const struct yaml_node *root, const char *endpoint)
{
	const struct yaml_node *balancer = yaml_get(root, "loadBalancer"),
			       *given = yaml_get(root, "localEndpoint");
	const char *const all[] = { LOCAL_FOUR, LOCAL_SIX, given ? given->value : NULL };
	char host[INV_HOST_MAX], own[INV_HOST_MAX];
	int port;

	if (!balancer || strcmp(balancer->value ?: "", "local") != 0 ||
	    inv_split_host(endpoint, host, &port) < 0)
		return false;
	for (size_t i = 0; i < countof(all); i++)
		if (all[i] && inv_split_host(all[i], own, &port) == 0 && inv_same_host(host, own))
			return true;
	return false;
}

/* Nodes that have names have the family of their first pods. */
static bool is_six(const struct inventory *inv)
{
	const char *first = inv->nodes->address, *pods = inv->pod_subnet ?: "";

	if (address_same(first, first))
		return strchr(first, ':');
	return pods[strcspn(pods, ".:")] == ':';
}

/* Kubernetes refuses these as the endpoint of a Service. */
static bool is_special(const char *host)
{
	static const struct {
		const char *address;
		int prefix;
	} ranges[] = { { "0.0.0.0", 8 },   { "127.0.0.0", 8 }, { "169.254.0.0", 16 },
		       { "224.0.0.0", 3 }, { "::", 8 },        { "fe80::", 10 },
		       { "ff00::", 8 } };

	for (size_t i = 0; i < countof(ranges); i++)
		if (address_same_subnet(host, ranges[i].address, ranges[i].prefix))
			return true;
	return !address_same(host, host);
}

static bool is_taken(const struct inventory *inv, const char *host)
{
	auto_free char *outside = address_of_url(inv->endpoint ?: "");

	for (size_t i = 0; i < inv->nnodes; i++)
		if (address_same(host, inv->nodes[i].address))
			return true;
	return address_same(host, outside);
}

static int read_address(struct inv_reader *r, const struct yaml_node *root, struct inventory *inv,
			struct err *err)
{
	const struct yaml_node *at = yaml_find(root,
					       inv->local.text ? "localEndpoint" : "loadBalancer");
	const char *usual = is_six(inv) ? LOCAL_SIX : LOCAL_FOUR;

	inv->local = inv_split_endpoint(r, inv->local.text ?: usual, LOCAL_PORT);
	if (is_special(inv->local.host))
		return yaml_error(r->stream, at, err,
				  "pods cannot use a proxy at '%s'; use a private address that is "
				  "neither loopback nor link-local, such as '%s'",
				  inv->local.host, usual);
	if (is_taken(inv, inv->local.host))
		return yaml_error(r->stream, at, err,
				  "the proxies' address %s is also that of a node or of the "
				  "endpoint; set localEndpoint to an unused one",
				  inv->local.host);
	return 0;
}

static int do_without_endpoint(const struct inv_reader *r, const struct yaml_node *root,
			       struct inventory *inv, struct err *err)
{
	const struct yaml_node *vip = yaml_find(root, "vip"), *empty = yaml_find(root, "endpoint");

	if (empty)
		return yaml_error(r->stream, empty->key, err,
				  "field 'endpoint' is empty; give it a value, or remove it");
	if (vip && vip->child && inv->vip.provider == INV_VIP_KEEPALIVED)
		return yaml_error(r->stream, vip->key, err,
				  "a VIP needs the field 'endpoint'; add it, or remove vip");
	inv->endpoint = inv->local.text;
	inv->vip.provider = INV_VIP_NONE;
	return 0;
}

static int refuse_field(const struct inv_reader *r, const struct yaml_node *root,
			const struct inventory *inv, const char *field, const char *or_else,
			struct err *err)
{
	if (inv->hosted.config)
		return yaml_error(r->stream, yaml_find(root, field), err,
				  "%s needs a proxy on every node, which a hosted cluster cannot "
				  "have; %s",
				  field, or_else);
	return yaml_error(r->stream, yaml_find(root, field), err,
			  "%s needs a proxy on every node; set loadBalancer: local, or %s", field,
			  or_else);
}

static int check_without_proxy(const struct inv_reader *r, const struct yaml_node *root,
			       struct inventory *inv, struct err *err)
{
	int timeout_ms = inv->failover.node_timeout_ms;

	if (!inv->endpoint)
		return yaml_error(
			r->stream, root, err,
			"field 'endpoint' is missing, for example endpoint: 192.0.2.9:6443");
	if (inv->failover.local_api)
		return refuse_field(r, root, inv, "failover.localAPI", "remove it", err);
	if (timeout_ms && inv->hosted.config)
		return refuse_field(r, root, inv, "failover.nodeTimeout", "remove it", err);
	if (timeout_ms && timeout_ms < INV_LEAST_TIMEOUT_MS)
		return refuse_field(r, root, inv, "failover.nodeTimeout", "use at least 40s", err);
	if (inv->local.text)
		inv_warn(r, yaml_find(root, "localEndpoint"), inv,
			 "localEndpoint has no effect without loadBalancer: local");
	return 0;
}

int inv_read_local(struct inv_reader *r, const struct yaml_node *root, struct inventory *inv,
		   struct err *err)
{
	int timeout_ms = inv->failover.node_timeout_ms;
	const char *field = timeout_ms % 1000 ? "failover.nodeTimeout" : "failover.evictAfter";

	if (timeout_ms % 1000 || inv->failover.evict_after_ms % 1000)
		return yaml_error(r->stream, yaml_find(root, field), err,
				  "%s must be whole seconds", field);
	if (inv->load_balancer != INV_LB_LOCAL)
		return check_without_proxy(r, root, inv, err);
	if (timeout_ms && timeout_ms < INV_LEAST_TIMEOUT_MS && inv->ncontrol_plane == 2 &&
	    !inv->netcd)
		inv_warn(r, yaml_find(root, "failover.nodeTimeout"), inv,
			 "with 2 control-plane nodes, each can become NotReady while its API "
			 "server restarts; add a third one");
	if (read_address(r, root, inv, err) < 0)
		return -1;
	return inv->endpoint ? 0 : do_without_endpoint(r, root, inv, err);
}

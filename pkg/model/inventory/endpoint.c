/* The endpoint and its VIPs: their parts, and what cannot work with the nodes' addresses. */
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>

#include "inventory/read.h"
#include "inventory/write.h"

#define DEFAULT_API_PORT 6443

static void split_endpoint(struct inv_reader *r, struct inventory *inv)
{
	const struct inv_endpoint e = inv_split_endpoint(r, inv->endpoint, DEFAULT_API_PORT);

	inv->endpoint = e.text;
	inv->endpoint_host = e.host;
	inv->endpoint_port = e.port;
}

/* Splits the first len characters of text, ADDRESS[/PREFIX]. *prefix is 0 if there is none. */
static const char *split_prefix(struct inv_reader *r, const char *text, size_t len, int *prefix)
{
	const char *slash = memchr(text, '/', len);

	*prefix = slash ? atoi(slash + 1) : 0;
	strs_printf(&r->strings, "%.*s", (int)(slash ? slash - text : (long)len), text);
	return r->strings.v[r->strings.n - 1];
}

int inventory_router_id(const char *vip)
{
	auto_free char *address = MUST(strndup(vip, strcspn(vip, "/")));
	unsigned char bytes[16] = {};
	int last = inv_address(address, bytes) == AF_INET ? 3 : 15;

	return bytes[last] ?: UINT8_MAX;
}

static int refuse_more_vips(const struct inv_reader *r, const struct yaml_node *root,
			    const struct yaml_node *at, struct err *err)
{
	const struct yaml_node *provider = yaml_find(root, "vip.provider");
	bool moves = yaml_is_null(provider) || !provider->value ||
		     !strcmp(provider->value, "keepalived");

	return yaml_error(
		r->stream, at, err,
		"hactl supports one VIP, or a list of one IPv4 and one IPv6 address, on one "
		"interface; add other addresses to apiServer.certSANs in kubeadm.config%s",
		moves ? ", and move them with vip.notify, as MORE ADDRESSES in 'man hactl.yaml' "
			"shows" :
			"");
}

int inv_check_one_vip(const struct inv_reader *r, const struct yaml_node *root, struct err *err)
{
	const struct yaml_node *const single[] = { yaml_find(root, "vip"),
						   yaml_find(root, "vip.interface") };

	for (size_t i = 0; i < countof(single); i++)
		if (single[i] && single[i]->type == YAML_SEQ && single[i]->child &&
		    single[i]->child->next)
			return refuse_more_vips(r, root, single[i], err);
	return 0;
}

/* Splits one or two VIPs. The first of two has the first node's address family, which VRRP uses. */
static int split_vip(struct inv_reader *r, const struct yaml_node *root, struct inventory *inv,
		     struct err *err)
{
	const char *text = inv->vip.address, *comma = text ? strchr(text, ',') : NULL;
	const char *first = text;
	unsigned char bytes[16];
	int prefix, own = inv->nnodes ? inv_address(inv->nodes[0].address, bytes) : 0;

	if (!text)
		return 0;
	inv->vip.address = split_prefix(r, first, comma ? (size_t)(comma - first) : strlen(first),
					&inv->vip.prefix);
	if (!comma)
		return 0;
	inv->vip.second = split_prefix(r, comma + 1, strlen(comma + 1), &inv->vip.second_prefix);
	if (inv_same_host(inv->vip.address, inv->vip.second))
		return yaml_error(r->stream, yaml_find(root, "vip.address"), err,
				  "'%s' is listed twice; remove one", inv->vip.address);
	if (strchr(comma + 1, ',') ||
	    inv_address(inv->vip.address, bytes) == inv_address(inv->vip.second, bytes))
		return refuse_more_vips(r, root, yaml_find(root, "vip.address"), err);
	if (own && own == inv_address(inv->vip.second, bytes)) {
		prefix = inv->vip.prefix;
		first = inv->vip.address;
		inv->vip.address = inv->vip.second;
		inv->vip.prefix = inv->vip.second_prefix;
		inv->vip.second = first;
		inv->vip.second_prefix = prefix;
	}
	return 0;
}

/* Returns true if the first prefix bits are the same. */
static bool same_subnet(const unsigned char *a, const unsigned char *b, int prefix)
{
	int whole = prefix / 8;

	return !memcmp(a, b, (size_t)whole) &&
	       (!(prefix % 8) || (a[whole] ^ b[whole]) >> (8 - prefix % 8) == 0);
}

/* Returns true for the first and last address of an IPv4 network, which no host can have. */
static bool is_edge(const unsigned char *bytes, int prefix)
{
	uint32_t host = ((uint32_t)bytes[0] << 24 | (uint32_t)bytes[1] << 16 |
			 (uint32_t)bytes[2] << 8 | bytes[3])
				<< prefix >>
			prefix;

	return host == 0 || host == UINT32_MAX >> prefix;
}

/* Refuses a VIP that no host can have. */
static int check_usable(const struct inv_reader *r, const struct yaml_node *root,
			const char *address, int prefix, struct err *err)
{
	static const unsigned char loopback[] = { 127, 0, 0, 1 }, loopback6[16] = { [15] = 1 };
	unsigned char bytes[16] = { 0 };
	int family = inv_address(address, bytes);
	const struct yaml_node *at = yaml_find(root, "vip.address");

	if (!at)
		at = yaml_find(root, "endpoint");
	if ((family == AF_INET && !memcmp(bytes, loopback, sizeof(loopback))) ||
	    (family == AF_INET6 && !memcmp(bytes, loopback6, sizeof(bytes))))
		return yaml_error(
			r->stream, at, err,
			"'%s' is a loopback address; choose an unused address in the nodes' subnet",
			address);
	if (family == AF_INET && prefix > 0 && prefix < 31 && is_edge(bytes, prefix))
		return yaml_error(r->stream, at, err,
				  "'%s' is the first or last address of its /%d network, which no "
				  "host can have",
				  address, prefix);
	return 0;
}

static int check_endpoint(const struct inv_reader *r, const struct yaml_node *root,
			  struct inventory *inv, struct err *err)
{
	const struct yaml_node *endpoint = yaml_find(root, "endpoint");
	unsigned char bytes[16];
	bool numeric = inv_address(inv->endpoint_host, bytes) != 0;

	if (inv->vip.kube_vip && !inv->vip.address && numeric)
		inv->vip.address = inv->endpoint_host;
	if (inv->vip.provider == INV_VIP_NONE)
		return 0;
	if (!inv->vip.address && !numeric)
		return yaml_error(r->stream, endpoint, err,
				  "endpoint '%s' is a DNS name; set vip.address to the VIP that it "
				  "stands for, or vip.provider to none",
				  inv->endpoint_host);
	if (!inv->vip.address)
		inv->vip.address = inv->endpoint_host;
	if (check_usable(r, root, inv->vip.address, inv->vip.prefix, err) < 0 ||
	    (inv->vip.second &&
	     check_usable(r, root, inv->vip.second, inv->vip.second_prefix, err) < 0))
		return -1;
	if (numeric && !inv_same_host(inv->endpoint_host, inv->vip.address) &&
	    !(inv->vip.second && inv_same_host(inv->endpoint_host, inv->vip.second)))
		return yaml_error(r->stream, endpoint, err,
				  "endpoint '%s' is not the VIP '%s' in vip.address; use that "
				  "address, or a DNS name for it",
				  inv->endpoint_host, inv->vip.address);
	return 0;
}

/* Refuses settings that exclude each other. */
static int check_vrrp(const struct inv_reader *r, const struct yaml_node *root,
		      const struct inventory *inv, struct err *err)
{
	if (inv->load_balancer == INV_LB_HAPROXY && inv->vip.provider != INV_VIP_KEEPALIVED)
		return yaml_error(r->stream, yaml_find(root, "loadBalancer"), err,
				  "haproxy needs vip.provider: keepalived");
	if (inv->load_balancer == INV_LB_HAPROXY && !inv->kubeadm.config &&
	    inv->endpoint_port == 6443)
		return yaml_error(r->stream, yaml_find(root, "endpoint"), err,
				  "HAProxy and the API server cannot both use port 6443 on a node; "
				  "use endpoint '%s:8443', or another bindPort in kubeadm.config",
				  inv->endpoint_host);
	if (inv->vip.provider == INV_VIP_KEEPALIVED && inv->vip.advert_ms % 10)
		return yaml_error(r->stream, yaml_find(root, "vip.advertInterval"), err,
				  "advertInterval must be a multiple of 10ms");
	return 0;
}

static bool is_vip(const struct inventory *inv, const char *host)
{
	return inv_same_host(host, inv->vip.address) ||
	       (inv->vip.second && inv_same_host(host, inv->vip.second));
}

/* Checks that no node has the VIP, and that control-plane addresses are of the VIP's family. */
static int check_vip(const struct inv_reader *r, const struct yaml_node *root,
		     const struct inventory *inv, struct err *err)
{
	unsigned char bytes[16];
	int family = inv->vip.address ? inv_address(inv->vip.address, bytes) : 0;

	if (inv->vip.provider == INV_VIP_NONE)
		return 0;
	for (size_t i = 0; i < inventory_machines(inv); i++) {
		const struct inv_node *node = &inv->nodes[i];
		const struct yaml_node *at = inv_node_at(root, inv, i, "address");
		int own = inv_address(node->address, bytes);

		if (is_vip(inv, node->address) || inv_same_host(node->address, inv->endpoint_host))
			return yaml_error(r->stream, at, err,
					  "node %s has the endpoint's address; the VIP must be an "
					  "address that no node has",
					  node->name);
		if (node->ssh_address && is_vip(inv, node->ssh_address))
			return yaml_error(r->stream, inv_node_at(root, inv, i, "sshAddress"), err,
					  "'%s' leads to the node that holds the VIP, not always "
					  "to %s; use an address of that node",
					  node->ssh_address, node->name);
		if (node->control_plane && own && own != family)
			return yaml_error(r->stream, at, err,
					  "node %s has an %s address, but the VIP '%s' is %s; "
					  "keepalived needs the same kind for both",
					  node->name, own == AF_INET6 ? "IPv6" : "IPv4",
					  inv->vip.address, family == AF_INET6 ? "IPv6" : "IPv4");
	}
	return 0;
}

/* Warns about keepalived's fields if the VIP is an external load balancer's. */
static void warn_unused_fields(const struct inv_reader *r, const struct yaml_node *root,
			       struct inventory *inv)
{
	static const char *const keys[] = {
		"virtualRouterID", "unicast", "advertInterval", "preempt", "notify", NULL,
	};

	for (const char *const *k = keys; *k && inv->vip.provider != INV_VIP_KEEPALIVED; k++) {
		char path[32], text[96];
		const struct yaml_node *at;

		snprintf(path, sizeof(path), "vip.%s", *k);
		snprintf(text, sizeof(text),
			 "%s has no effect; it works only with vip.provider: keepalived", path);
		if ((at = yaml_find(root, path)))
			inv_warn(r, at, inv, text);
	}
}

/* Warns if no control-plane node is in the VIP's network. Without a prefix length, that is only
 * certain if it is far away. */
static void warn_of_other_network(const struct inv_reader *r, const struct yaml_node *root,
				  struct inventory *inv)
{
	const struct yaml_node *at = yaml_find(root, "vip.address");
	unsigned char vip[16] = { 0 }, node[16] = { 0 };
	int family = inv->vip.address ? inv_address(inv->vip.address, vip) : 0;
	int prefix = inv->vip.prefix ? inv->vip.prefix : family == AF_INET ? 16 : 64;

	if (!family || prefix == (family == AF_INET ? 32 : 128) || inv->vip.interface)
		return;
	for (size_t i = 0; i < inv->ncontrol_plane; i++)
		if (inv_address(inv->nodes[i].address, node) != family ||
		    same_subnet(vip, node, prefix))
			return;
	inv_warn(r, at ? at : yaml_find(root, "endpoint"), inv,
		 inv->vip.prefix ? "no control-plane node has an address in that network; if that "
				   "is intended, set vip.interface" :
				   "the VIP is not in the subnet of the control-plane nodes; "
				   "choose an unused address there");
}

int inv_read_endpoint(struct inv_reader *r, const struct yaml_node *root, struct inventory *inv,
		      struct err *err)
{
	if (inv_read_local(r, root, inv, err) < 0)
		return -1;
	split_endpoint(r, inv);
	if (split_vip(r, root, inv, err) < 0 || check_endpoint(r, root, inv, err) < 0 ||
	    check_vip(r, root, inv, err) < 0 || check_vrrp(r, root, inv, err) < 0)
		return -1;
	warn_unused_fields(r, root, inv);
	warn_of_other_network(r, root, inv);
	for (size_t i = 0; i < inv->ncontrol_plane && inv->ncontrol_plane > 1; i++)
		if (inv_same_host(inv->nodes[i].address, inv->endpoint_host))
			inv_warn(r, yaml_find(root, "endpoint"), inv,
				 "the endpoint is the address of a control-plane node; if that "
				 "node fails, the API is unreachable; use a load balancer's "
				 "address, or vip.provider: keepalived");
	return 0;
}

int inventory_check_new_cluster(const struct inventory *inv, struct err *err)
{
	if (!inv->vip.kube_vip)
		return 0;
	return err_set(err, ERR_CONFIG,
		       "cannot create a cluster with vip.provider: kube-vip in %s: hactl does not "
		       "install kube-vip; use keepalived, or none with an external load balancer",
		       inv->path);
}

/* Describes the VIP of a run, and renders the files of keepalived and HAProxy from that. */
#include <string.h>

#include "cluster/live.h"
#include "vip/vip.h"

bool vip_is_on(const struct node *n)
{
	return run_has_vip(n->run) && facts_addr(&n->facts, n->run->inv->vip.address);
}

int vip_ask_holds(struct node *n, struct err *err)
{
	const struct remote_var vars[] = { { "vip", n->run->inv->vip.address }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = "ip -o addr show to \"$vip\"", .vars = vars };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	return remote_check(n->remote, &cmd, &res, err) < 0 ? -1 : res.out.len != 0;
}

const struct facts_addr *vip_neighbour(const struct node *n)
{
	const struct inventory *inv = n->run->inv;

	if (!inv->vip.interface)
		return facts_addr(&n->facts, n->address);
	for (size_t i = 0; i < n->facts.naddrs; i++) {
		const struct facts_addr *a = &n->facts.addrs[i];

		if (!strcmp(a->interface, inv->vip.interface) &&
		    !address_same(a->address, inv->vip.address) &&
		    (inv->vip.prefix ||
		     address_same_subnet(a->address, inv->vip.address, a->prefix)))
			return a;
	}
	return NULL;
}

const struct facts_addr *vip_second_neighbour(const struct node *n, const char *interface)
{
	const char *second = n->run->inv->vip.second;

	for (size_t i = 0; i < n->facts.naddrs; i++) {
		const struct facts_addr *a = &n->facts.addrs[i];

		if (!strcmp(a->interface, interface) && !address_same(a->address, second) &&
		    address_same_subnet(a->address, second, a->prefix))
			return a;
	}
	return NULL;
}

struct ha_timing vip_timing(const struct inventory *inv)
{
	return (struct ha_timing){ .advert_ms = inv->vip.advert_ms, .preempt = inv->vip.preempt };
}

static const struct node *node_of(const struct run *run, const struct inv_node *inv)
{
	for (size_t i = 0; i < run->n; i++)
		if (run->nodes[i].inv == inv)
			return &run->nodes[i];
	return NULL;
}

/* Leaves out what differs between nodes, and those that leave the cluster. The result refers to
 * peers. */
static struct ha_vip describe_vip(const struct run *run, struct ha_peer peers[HA_PEERS_MAX])
{
	const struct inventory *inv = run->inv;
	size_t count = 0;

	for (size_t i = 0; i < inv->ncontrol_plane; i++) {
		const struct node *n = node_of(run, &inv->nodes[i]);

		if (!n || !n->leaving)
			peers[count++] = (struct ha_peer){ inv->nodes[i].name,
							   n && n->address ?
								   n->address :
								   inv->nodes[i].address };
	}
	return (struct ha_vip){
		.address = inv->vip.address,
		.second = inv->vip.second,
		.former = run->now->former_vip,
		.virtual_router_id = inv->vip.virtual_router_id,
		.unicast = inv->vip.unicast,
		.notify = inv->vip.notify,
		.timing = vip_timing(inv),
		.api_port = run_plane(run)->api_port,
		.peers = peers,
		.npeers = count,
		.strangers = &run->now->strangers,
		.balancer_port = run_has_haproxy(run) ? inv->endpoint_port : 0,
	};
}

int vip_render_haproxy(const struct node *n, struct buf *out, struct err *err)
{
	struct ha_peer peers[HA_PEERS_MAX];
	struct ha_vip vip = describe_vip(n->run, peers);

	vip.balancer = n->facts.haproxy;
	return ha_haproxy_cfg(&vip, out, err);
}

/* Returns the prefix length from hactl.yaml, or else that of own, a node's address in the VIP's
 * network. own may be NULL. */
static int prefix_of(const char *vip, int prefix, const struct facts_addr *own)
{
	return prefix ? prefix : own ? own->prefix : strchr(vip, ':') ? 64 : 24;
}

static void add_interface(const struct node *n, struct ha_vip *vip)
{
	const struct inventory *inv = n->run->inv;
	const struct facts_addr *own = vip_neighbour(n),
				*address = facts_addr(&n->facts, n->address);

	/* keepalived receives nothing through another one */
	vip->adverts = address ? address->interface : NULL;
	vip->interface = inv->vip.interface ? inv->vip.interface :
			 own                ? own->interface :
					      VIP_NO_INTERFACE;
	vip->prefix = prefix_of(vip->address, inv->vip.prefix, own);
	if (vip->second)
		vip->second_prefix = prefix_of(vip->second, inv->vip.second_prefix,
					       vip_second_neighbour(n, vip->interface));
}

/* Returns true if hactl's file is included by a configuration that hactl did not write. */
static bool is_included(const struct facts *f)
{
	const char *path = f->keepalived_conf_path;

	return path && *path && strcmp(path, "/etc/keepalived/keepalived.conf");
}

/* The caller frees it. */
static char *paths_of(const struct node *n)
{
	struct buf text = BUF_INIT;

	buf_puts(&text, "pki=");
	remote_quote(&text, node_plane(n)->pki_dir);
	buf_puts(&text, " etcd_pki=");
	remote_quote(&text, node_plane(n)->etcd_pki_dir);
	buf_puts(&text, "\n");
	return buf_detach(&text);
}

int vip_render_keepalived(const struct run *run, const struct node *n, struct buf *conf,
			  struct buf *check, struct err *err)
{
	struct ha_peer peers[HA_PEERS_MAX];
	struct ha_vip vip = describe_vip(run, peers);
	auto_free char *paths = paths_of(n);
	size_t self = 0;

	while (self < vip.npeers && strcmp(peers[self].name, n->inv->name))
		self++;
	add_interface(n, &vip);
	vip.paths = paths;
	vip.etcd_port = node_plane(n)->etcd_gateway.port;
	vip.keepalived = n->facts.keepalived;
	vip.included = is_included(&n->facts);
	if (ha_keepalived_conf(&vip, self, conf, err) < 0)
		return -1;
	return ha_check_script(&vip, self, check, err);
}

/* ---- files that are there ---- */

size_t vip_missing_tools(const struct node *n, struct vip_tool missing[VIP_TOOLS])
{
	const struct inventory *inv = n->run->inv;
	bool is_debian = strstr(n->facts.os_id, "debian") || strstr(n->facts.os_id, "ubuntu");
	size_t count = 0;

	if (!n->inv->control_plane || !run_has_vip(n->run))
		return 0;
	if (!n->facts.curl)
		missing[count++] = (struct vip_tool){
			"curl", "curl", "the VIP stays on this node if it stops serving"
		};
	if (inv->ncontrol_plane == 1 || strchr(inv->vip.address, ':'))
		return count; /* the others rely on ARP */
	if (!n->facts.arping)
		missing[count++] = (struct vip_tool){
			"arping", is_debian ? "iputils-arping" : "iputils",
			"two nodes keep the VIP if VRRP packets between them are lost"
		};
	if (!n->facts.nft)
		missing[count++] = (struct vip_tool){
			"nft", "nftables", "a planned move of the VIP can cost a request"
		};
	return count;
}

bool vip_is_stale(const struct node *n)
{
	auto_err struct err ignored = ERR_INIT;
	const struct facts *f = &n->facts;

	return !run_has_vip(n->run) && f->has_keepalived_conf &&
	       ha_is_ours(buf_str(&f->keepalived_conf)) &&
	       live_ask(n, LIVE_KEEPALIVED, &ignored) > 0;
}

char *vip_foreign_files(const struct node *n)
{
	const struct facts *f = &n->facts;
	auto_strs struct strs l = STRS_INIT;

	if (f->has_keepalived_conf && !f->keepalived_conf_packaged &&
	    !ha_is_ours(buf_str(&f->keepalived_conf)))
		strs_add(&l, "keepalived.conf");
	if (f->has_check_script && !strstr(buf_str(&f->check_script), "\n# Written by hactl"))
		strs_add(&l, "check_apiserver.sh");
	return strs_join(&l, " ");
}

bool vip_foreign_haproxy(const struct node *n)
{
	const struct facts *f = &n->facts;

	return f->has_haproxy_cfg && !f->haproxy_cfg_packaged &&
	       !ha_is_ours(buf_str(&f->haproxy_cfg));
}

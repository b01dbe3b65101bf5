#include "inventory/write.h"

#include <ctype.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>

#include "base/address.h"
#include "inventory/read.h"
#include "yaml/edit.h"

enum { WIDTH = 88, USER_MAX = 65 };

struct draft {
	const char *cluster, *hosted_by, *endpoint, *plugin, *version, *kubeadm_config, *first_name;
	struct inventory_subnets subnets;
	const char *vip;                       /* "" if there is none */
	struct inventory_host *hosts;          /* control plane first */
	size_t nhosts, ncontrol_plane, nnodes; /* the etcd machines come last */
	char user[USER_MAX];                   /* the same for all hosts, or "" */
	int router_id;                         /* 0 for the default */
	int port;                              /* the same for all hosts, or 0 */
	bool full, local_api, fast_failover, haproxy, schedulable;
};

int inventory_parse_host(const char *text, struct inventory_host *h, struct err *err)
{
	const char *at = strrchr(text, '@');
	size_t len = at ? (size_t)(at - text) : 0;

	if (len >= sizeof(h->user))
		return err_set(err, ERR_USAGE, "'%s': the user name is too long", text);
	if (at)
		memcpy(h->user, text, len);
	if (at && !inv_user_rule.ok(h->user))
		return err_set(err, ERR_USAGE, "'%s': '%s' is not a user name; use %s", text,
			       h->user, inv_user_rule.allowed);
	if (inv_split_host(at ? at + 1 : text, h->address, &h->port) < 0 ||
	    !inv_host_rule.ok(h->address))
		return err_set(
			err, ERR_USAGE,
			"'%s' is not [USER@]HOST[:PORT]; HOST must be %s, with IPv6 in brackets",
			text, inv_host_rule.allowed);
	return 0;
}

static bool is_taken(const struct inventory_host *hosts, size_t n, const char *name)
{
	for (size_t i = 0; i < n; i++)
		if (!strcmp(hosts[i].name, name))
			return true;
	return false;
}

/* Names a node after the first label of its DNS name, like kubeadm, or after the whole name if that
 * is taken. Nodes with addresses become m1, m2, w1 and so on. */
static void name_host(struct draft *d, size_t i)
{
	struct inventory_host *h = &d->hosts[i];
	char letter = i >= d->nnodes ? 'e' : i >= d->ncontrol_plane ? 'w' : 'm';
	size_t number = i + 1 - (letter == 'e' ? d->nnodes : letter == 'w' ? d->ncontrol_plane : 0);
	unsigned char bytes[16];

	if (!i && d->first_name) {
		for (size_t c = 0; d->first_name[c] && c < sizeof(h->name) - 1; c++)
			h->name[c] = (char)tolower((unsigned char)d->first_name[c]);
		return;
	}
	if (!inv_address(h->address, bytes)) {
		for (size_t c = 0; h->address[c]; c++)
			h->name[c] = (char)tolower((unsigned char)h->address[c]);
		size_t label = strcspn(h->name, ".");
		char dot = h->name[label];

		h->name[label] = '\0';
		if (!is_taken(d->hosts, i, h->name))
			return;
		h->name[label] = dot;
		if (!is_taken(d->hosts, i, h->name))
			return;
	}
	do
		snprintf(h->name, sizeof(h->name), "%c%zu", letter, number++);
	while (is_taken(d->hosts, i, h->name));
}

/* Refuses duplicates, the VIP itself and, for the control plane, addresses of another family than
 * the VIP's, which keepalived does not support. */
static int check_host(const struct draft *d, const struct inventory_host *h, struct err *err)
{
	auto_free char *vip = MUST(strndup(d->vip, strcspn(d->vip, "/")));
	unsigned char bytes[16];
	int own = inv_address(h->address, bytes);

	for (size_t i = 0; i < d->nhosts; i++)
		if (inv_same_host(d->hosts[i].address, h->address))
			return err_set(err, ERR_USAGE,
				       d->hosts[i].port == h->port ?
					       "'%s' is listed twice" :
					       "'%s' is listed twice; name the nodes' own "
					       "addresses, and use sshAddress in the file if SSH "
					       "reaches them through NAT",
				       h->address);
	if (inv_same_host(vip, h->address))
		return err_set(err, ERR_USAGE,
			       "'%s' is the VIP; it must be an address that no node has",
			       h->address);
	if (*vip && d->nhosts < d->ncontrol_plane && own && own != inv_address(vip, bytes))
		return err_set(err, ERR_USAGE,
			       "'%s' and the VIP '%s' must both be IPv4, or both IPv6", h->address,
			       vip);
	return 0;
}

static int add_hosts(struct draft *d, const char *const *hosts, struct err *err)
{
	auto_strs struct strs all = STRS_INIT;

	for (; hosts && *hosts; hosts++) {
		if (inventory_expand_range(*hosts, &all, err) < 0)
			return -1;
		if (all.n > INV_ITEMS_MAX)
			return err_set(
				err, ERR_USAGE,
				"a list in hactl.yaml cannot have more than %d nodes; name fewer",
				INV_ITEMS_MAX);
	}
	for (size_t i = 0; i < all.n; i++) {
		struct inventory_host *h;

		d->hosts = MUST(realloc(d->hosts, (d->nhosts + 1) * sizeof(*d->hosts)));
		h = &d->hosts[d->nhosts];
		*h = (struct inventory_host){ .port = 0 };
		if (inventory_parse_host(all.v[i], h, err) < 0 || check_host(d, h, err) < 0)
			return -1;
		name_host(d, d->nhosts++);
	}
	return 0;
}

/* Finds the user and port that all hosts share, so that they are written once. */
static void share(struct draft *d)
{
	bool users = true, ports = true;

	for (size_t i = 1; i < d->nhosts; i++) {
		users &= !strcmp(d->hosts[i].user, d->hosts[0].user);
		ports &= d->hosts[i].port == d->hosts[0].port;
	}
	if (d->nhosts && users)
		memcpy(d->user, d->hosts[0].user, sizeof(d->user));
	if (d->nhosts && ports)
		d->port = d->hosts[0].port;
}

/* Appends s without quotes if every YAML reader sees a string, also inside braces. */
static void add_scalar(struct buf *out, const char *s)
{
	static const char *const other[] = { "null", "true", "false", "yes", "no",
					     "on",   "off",  "y",     "n" };
	bool quote = !isalnum((unsigned char)*s) || strchr(s, ':') != strrchr(s, ':');
	char *end;

	strtod(s, &end);
	quote |= !*end;
	for (const char *c = s; *c; c++)
		quote |= !isalnum((unsigned char)*c) && !strchr("._/-:", *c);
	for (size_t i = 0; i < countof(other); i++)
		quote |= !strcasecmp(s, other[i]);
	if (quote)
		yaml_quote(out, s, true);
	else
		buf_puts(out, s);
}

static void indent(struct buf *out, int depth)
{
	buf_printf(out, "%*s", depth * 2, "");
}

/* Writes text as comment lines. */
static void add_comment(struct buf *out, int depth, const char *text)
{
	size_t column = 0;

	while (*text) {
		size_t len = strcspn(text, " ");

		if (!column || column + 1 + len > WIDTH) {
			buf_puts(out, column ? "\n" : "");
			indent(out, depth);
			buf_puts(out, "#");
			column = (size_t)depth * 2 + 1;
		}
		buf_printf(out, " %.*s", (int)len, text);
		column += 1 + len;
		text += len + strspn(text + len, " ");
	}
	buf_puts(out, "\n");
}

static void add_help(struct buf *out, int depth, const struct inv_key *k)
{
	const char *fallback = k->safe ?: k->fallback ?: k->otherwise;
	auto_free char *text = buf_text("%s%s%s%s", k->help, fallback ? " Default: " : "",
					fallback ? fallback : "", fallback ? "." : "");

	add_comment(out, depth, text);
}

static void add_host(struct buf *out, const struct draft *d, const struct inventory_host *h)
{
	bool user = strcmp(h->user, d->user) != 0, port = h->port != d->port;

	buf_puts(out, "  - {name: ");
	add_scalar(out, h->name);
	buf_puts(out, ", address: ");
	add_scalar(out, h->address);
	buf_puts(out, user || port ? ", ssh: {" : "");
	if (user) {
		buf_puts(out, "user: ");
		add_scalar(out, h->user);
	}
	if (port)
		buf_printf(out, "%sport: %d", user ? ", " : "", h->port);
	buf_puts(out, user || port ? "}}\n" : "}\n");
}

static void add_fields(struct buf *out, int depth, const char *title, const struct inv_key *keys)
{
	add_comment(out, depth, title);
	for (const struct inv_key *k = keys; k->type; k++) {
		auto_free char *text = buf_text("%s: %s", k->name, k->help);

		add_comment(out, depth, text);
	}
}

static void add_nodes(struct buf *out, const struct draft *d, const struct inv_key *k, bool workers)
{
	bool is_etcd = !strcmp(k->name, "etcd");
	size_t from = is_etcd ? d->nnodes :
		      workers ? d->ncontrol_plane :
				0,
	       to = is_etcd ? d->nhosts :
		    workers ? d->nnodes :
			      d->ncontrol_plane;

	if (from == to && (!d->full || !workers))
		return;
	buf_printf(out, "%s:%s\n", k->name, from == to ? " []" : "");
	for (size_t i = from; i < to; i++)
		add_host(out, d, &d->hosts[i]);
	if (!workers && d->full)
		add_fields(out, 1, "Each node:", k->keys);
}

static bool takes_example(const struct draft *d, const char *name)
{
	if (!strcmp(name, "localAPI"))
		return d->local_api;
	return d->fast_failover && (!strcmp(name, "nodeTimeout") || !strcmp(name, "evictAfter"));
}

static bool endpoint_is_vip(const struct draft *d)
{
	auto_free char *host = address_of_url(d->endpoint ?: "");

	return address_same(host, d->vip);
}

/* Returns the draft's value for a key outside the node lists, or NULL. */
static const char *value_of(const struct draft *d, const struct inv_key *k, char digits[16])
{
	if ((k->required && k->choices) || takes_example(d, k->name))
		return k->example;
	if (!strcmp(k->name, "loadBalancer") && (d->fast_failover || !d->endpoint))
		return "local";
	if (!strcmp(k->name, "loadBalancer") && d->haproxy)
		return "haproxy";
	if (!strcmp(k->name, "schedulable") && d->schedulable)
		return "true";
	if (!strcmp(k->name, "config") && k->offset == offsetof(struct inventory, kubeadm.config))
		return d->kubeadm_config;
	if (!strcmp(k->name, "name"))
		return d->cluster;
	if (!strcmp(k->name, "endpoint"))
		return d->endpoint;
	if (!strcmp(k->name, "hostedBy"))
		return d->hosted_by;
	if (!strcmp(k->name, "kubernetesVersion"))
		return d->version;
	if (!strcmp(k->name, "provider") && !*d->vip && d->endpoint)
		return "none";
	if (!strcmp(k->name, "podSubnet"))
		return d->subnets.pods;
	if (!strcmp(k->name, "serviceSubnet"))
		return d->subnets.services;
	if (!strcmp(k->name, "networkPlugin"))
		return d->plugin;
	if (!strcmp(k->name, "address"))
		return *d->vip && !d->hosted_by && !endpoint_is_vip(d) ? d->vip : NULL;
	if (!strcmp(k->name, "user") && *d->user)
		return d->user;
	int number = !strcmp(k->name, "port")            ? d->port :
		     !strcmp(k->name, "virtualRouterID") ? d->router_id :
							   0;

	snprintf(digits, 16, "%d", number);
	return number ? digits : NULL;
}

static void add_keys(struct buf *out, const struct draft *d, const struct inv_key *keys, int depth);

static void add_map(struct buf *out, const struct draft *d, const struct inv_key *k, int depth)
{
	auto_buf struct buf map = BUF_INIT;

	add_keys(&map, d, k->keys, depth + 1);
	if (!map.len)
		return;
	indent(out, depth);
	buf_printf(out, "%s:\n%s", k->name, buf_str(&map));
}

static void add_value(struct buf *out, const struct draft *d, const struct inv_key *k, int depth)
{
	char digits[16];
	const char *value = value_of(d, k, digits);

	if (!value && !d->full)
		return;
	indent(out, depth);
	buf_printf(out, "%s%s: ", value ? "" : "# ", k->name);
	if (!value)
		buf_puts(out, k->fallback ?: k->example ?: k->safe);
	else if (k->type == INV_INT || k->type == INV_BOOL || k->choices)
		buf_puts(out, value);
	else
		add_scalar(out, value);
	buf_puts(out, "\n");
	if (d->full && k->keys)
		add_fields(out, depth + 1, k->type == INV_MAP ? "As a map:" : "Each one:", k->keys);
}

static void add_keys(struct buf *out, const struct draft *d, const struct inv_key *keys, int depth)
{
	for (const struct inv_key *k = keys; k->type; k++) {
		if (!depth && d->full)
			buf_puts(out, "\n");
		if (d->full)
			add_help(out, depth, k);
		else if (!d->endpoint && !strcmp(k->name, "loadBalancer"))
			add_comment(out, depth,
				    "No VIP: each node reaches the API servers through its own "
				    "HAProxy, and 'hactl kubeconfig' writes a context for each "
				    "server.");
		if (k->type == INV_NODES)
			add_nodes(out, d, k, !k->required);
		else if (k->type == INV_MAP && !k->has_short_form)
			add_map(out, d, k, depth);
		else
			add_value(out, d, k, depth);
	}
}

static int check_option(const char *name, const char *value, const struct inv_rule *rule,
			struct err *err)
{
	if (value && !rule->ok(value))
		return err_set(err, ERR_USAGE, "--%s '%s' is not valid; use %s", name, value,
			       rule->allowed);
	return 0;
}

int inventory_check_vip(const char *vip, struct err *err)
{
	return check_option("vip", vip, &inv_vip_rule, err);
}

static int check_init(const struct inventory_init *o, struct err *err)
{
	bool hosts = o->control_plane && o->control_plane[0];

	if (inventory_check_vip(o->vip, err) < 0 ||
	    check_option("name", o->name, &inv_name_rule, err) < 0 ||
	    check_option("pod-subnet", o->pod_subnet, &inv_subnets_rule, err) < 0 ||
	    check_option("service-subnet", o->service_subnet, &inv_subnets_rule, err) < 0 ||
	    check_option("kubernetes-version", o->version, &inv_version_rule, err) < 0 ||
	    check_option("load-balancer", o->load_balancer, &inv_endpoint_rule, err) < 0)
		return -1;
	if (o->vip && o->load_balancer)
		return err_set(err, ERR_USAGE, "use either --vip or --load-balancer, not both");
	if (!hosts && !o->hosted_by && o->workers && o->workers[0])
		return err_set(err, ERR_USAGE,
			       "there are workers but no control-plane nodes; name at least one, "
			       "preferably three");
	return 0;
}

/* Returns "192.0.2.9:6443" for "192.0.2.9/24". Keeps a port. The caller frees it. */
static char *endpoint_of(const char *address)
{
	auto_free char *bare = MUST(strndup(address, strcspn(address, "/")));
	char host[INV_HOST_MAX];
	int port = 6443;

	if (inv_split_host(bare, host, &port) < 0)
		return TAKE(bare);
	return buf_text(strchr(host, ':') ? "[%s]:%d" : "%s:%d", host, port);
}

static void choose_subnets(struct draft *d)
{
	auto_free char *host = address_of_url(d->endpoint ?: "");
	auto_strs struct strs addresses = STRS_INIT;

	for (size_t i = 0; i < d->ncontrol_plane; i++)
		strs_add(&addresses, d->hosts[i].address);
	strs_add(&addresses, host);
	if (!d->hosted_by)
		strs_printf(&addresses, "%.*s", (int)strcspn(d->vip, "/"), d->vip);
	for (size_t i = d->ncontrol_plane; i < d->nhosts; i++)
		strs_add(&addresses, d->hosts[i].address);
	inventory_choose_subnets(&addresses,
				 !strcmp(d->plugin, "none") ? 0 :
				 d->nhosts                  ?:
							      1,
				 &d->subnets);
}

static const char *const example[] = { "192.0.2.11", "192.0.2.12", "192.0.2.13", NULL };

int inventory_write_new(const struct inventory_init *o, struct buf *out, struct err *err)
{
	const char *const *hosts = o->hosted_by                            ? NULL :
				   o->control_plane && o->control_plane[0] ? o->control_plane :
									     example;
	bool has_endpoint = o->vip || o->load_balancer || o->hosted_by || hosts == example;
	const char *vip = o->vip ? o->vip : "192.0.2.9";
	const char *plugin = o->plugin ? o->plugin : "flannel";
	auto_free char *endpoint = endpoint_of(o->load_balancer ? o->load_balancer : vip);
	struct draft d = {
		.cluster = o->name,
		.hosted_by = o->hosted_by,
		.endpoint = has_endpoint ? o->endpoint ?: endpoint : NULL,
		.vip = o->load_balancer || !has_endpoint ? "" : vip,
		.version = o->has_version_elsewhere ? NULL : o->version,
		.plugin = plugin,
		.subnets = { o->pod_subnet, o->service_subnet },
		.kubeadm_config = o->kubeadm_config,
		.first_name = o->first_name,
		.router_id = o->vip ? inventory_router_id(o->vip) : 0,
		.haproxy = o->haproxy,
		.schedulable = o->schedulable || (!o->hosted_by && !(o->workers && *o->workers)),
		.ncontrol_plane = SIZE_MAX,
		.nnodes = SIZE_MAX,
		.full = o->full,
		.local_api = o->local_api,
		.fast_failover = o->fast_failover,
	};
	int rc = check_init(o, err);

	if (!rc)
		rc = add_hosts(&d, hosts, err);
	d.ncontrol_plane = d.nhosts;
	if (!rc)
		rc = add_hosts(&d, o->workers, err);
	d.nnodes = d.nhosts;
	if (!rc)
		rc = add_hosts(&d, o->etcd, err);
	if (!rc) {
		choose_subnets(&d);
		share(&d);
		buf_puts(out, d.full ? "# Commented-out fields show the default or an example.\n" :
				       "# 'hactl config explain defaults' shows what else this "
				       "cluster gets. See hactl.yaml(5).\n");
		buf_puts(
			out,
			"# 'hactl help config schema' shows how to get completion in an editor.\n");
		add_keys(out, &d, inv_root_keys, 0);
	}
	free(d.hosts);
	return rc;
}

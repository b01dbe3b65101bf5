/* A guest's endpoint cannot change, so the hosts must keep its address. */
#include <netdb.h>
#include <string.h>

#include "cluster/live.h"
#include "vip/vip.h"
#include "ha/found.h"
#include "ha/ha.h"
#include "hosted/parts.h"

static bool stays(const struct run *r, const struct ha_found *f, const char *entry)
{
	const struct inventory *inv = r->inv;

	if (!run_has_vip(r))
		return false;
	if (entry == ha_found_address(f, inv->vip.address) ||
	    entry == ha_found_address(f, inv->vip.second))
		return true;
	return inv->former_endpoint && r->now->former_vip && !strcmp(entry, r->now->former_vip) &&
	       address_same_server(inv->former_endpoint, r->now->former);
}

static void list_dropped(const struct node *n, struct strs *out)
{
	auto_ha_found struct ha_found f = { .instances = 0 };
	const char *conf = buf_str(&n->facts.keepalived_conf);

	if (n->leaving && !run_has_vip(n->run))
		strs_add(out, hosted_address(n));
	if (!ha_is_ours(conf) || (!run_has_vip(n->run) && live_is_down(n, LIVE_KEEPALIVED)))
		return;
	ha_read_conf(conf, &f);
	for (size_t i = 0; i < f.addresses.n; i++)
		if (!stays(n->run, &f, f.addresses.v[i]))
			strs_printf(out, "%.*s", (int)strcspn(f.addresses.v[i], "/"),
				    f.addresses.v[i]);
}

/* Returns the one that the host is, or resolves to, or NULL. unknown stands for a name that does
 * not resolve. */
static const char *find_used(const char *host, const struct strs *addresses, const char *unknown)
{
	const char *used = NULL;
	struct addrinfo *all;
	char text[NI_MAXHOST];

	if (getaddrinfo(host, NULL, NULL, &all) != 0)
		return unknown;
	for (const struct addrinfo *a = all; a; a = a->ai_next) {
		if (getnameinfo(a->ai_addr, a->ai_addrlen, text, sizeof(text), NULL, 0,
				NI_NUMERICHOST) != 0)
			continue;
		for (size_t i = 0; i < addresses->n; i++)
			if (address_same(text, addresses->v[i]))
				used = addresses->v[i];
	}
	freeaddrinfo(all);
	return used;
}

int hosted_check_address(struct hosted *g, struct node *all, struct err *err)
{
	auto_free char *host = address_of_url(hosted_text(g, "endpoint"));
	auto_strs struct strs dropped = STRS_INIT;

	for (size_t i = 0; i < all->run->n; i++)
		list_dropped(&all->run->nodes[i], &dropped);
	const char *used = dropped.n ? find_used(host, &dropped,
						 run_has_vip(all->run) ? dropped.v[0] : NULL) :
				       NULL;

	if (!used)
		return 1;
	return err_set(err, ERR_CONFIG,
		       "the hosted cluster %s at %s needs the address %s, which the hosts would "
		       "lose; keep it as a VIP or as formerEndpoint in %s%s",
		       g->name, hosted_text(g, "endpoint"), used, all->run->inv->path,
		       address_same(host, host) ?
			       "" :
			       ", until the name resolves to another on this machine");
}

/* The address may be a load balancer's. Its firewall can hide it from all but ARP and NDP. */
static int is_unused(const struct node *host, const char *address, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	const struct remote_var vars[] = { { "address", address },
					   { "server", host->run->inv->former_endpoint },
					   { NULL, NULL } };
	const struct remote_cmd cmd = {
		.script = "command -v curl >/dev/null && ip neigh flush to \"$address\" || exit\n"
			  "curl -gs -m 4 --noproxy '*' -o /dev/null \"https://$server\"\n"
			  "ip neigh show to \"$address\"",
		.vars = vars,
	};

	if (remote_check(host->remote, &cmd, &res, err) < 0)
		return err_wrap(err, "%s: cannot check whether %s is unused", host->name, address);
	return !strstr(buf_str(&res.out), "lladdr");
}

static int bring_back(struct hosted *g, struct node *host, struct err *err)
{
	struct run *r = host->run;
	auto_free char *address = address_of_url(r->inv->former_endpoint),
		       *name = address_of_url(hosted_text(g, "endpoint"));
	const struct facts_addr *own = vip_neighbour(host);
	auto_strs struct strs wanted = STRS_INIT;

	strs_add(&wanted, address);
	if (!own || !address_same_subnet(own->address, address, own->prefix) ||
	    facts_addr(&host->facts, address) || address_same(address, r->inv->vip.address) ||
	    !find_used(name, &wanted, NULL))
		return 1;
	int unused = is_unused(host, address, err);

	if (unused <= 0)
		return unused;
	run_note(&r->all,
		 "no machine has the address %s of the hosted cluster %s, so it counts as a VIP",
		 address, g->name);
	r->now->former_vip = buf_text("%s/%d", address, own->prefix);
	return 0;
}

int hosted_keep_addresses(struct run *r, struct err *err)
{
	bool lacks_former = r->opt.reconfigures && run_has_vip(r) && r->inv->former_endpoint &&
			    !r->now->former_vip;

	if (lacks_former && hosted_has_guests(r) && hosted_each(r->now->seed, bring_back, err) < 0)
		return -1;
	return hosted_check_loss(r, &(struct hosted_loss){ .addresses = true }, err);
}

#include "ha/ha.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "ha/check.h"
#include "tmpl/tmpl.h"

static const char marker[] = "# Written by hactl";

/* Returns true if s is printable and has no character that is special in keepalived.conf. */
static bool plain_word(const char *s)
{
	for (; *s; s++)
		if (*s <= ' ' || *s > '~' || strchr("\"'#!$@~\\{}", *s))
			return false;
	return true;
}

bool ha_interface_valid(const char *interface)
{
	size_t len = strlen(interface);

	return len >= 1 && len < IFNAMSIZ && plain_word(interface) && interface[0] != '-' &&
	       !strpbrk(interface, "/:") && strcmp(interface, ".") && strcmp(interface, "..");
}

/* Returns AF_INET, AF_INET6, or 0 if address is not a numeric address. */
static int family(const char *address)
{
	unsigned char bytes[16];

	if (inet_pton(AF_INET, address, bytes) == 1)
		return AF_INET;
	return inet_pton(AF_INET6, address, bytes) == 1 ? AF_INET6 : 0;
}

static int check_peer(const struct ha_vip *v, const struct ha_peer *p, struct err *err)
{
	int af = family(v->address);

	if (!*p->name || !plain_word(p->name))
		return err_set(err, ERR_CONFIG, "'%s' cannot be a node name in keepalived.conf",
			       p->name);
	if (family(p->address) != af)
		return err_set(err, ERR_CONFIG,
			       "node %s: address '%s' is not an %s address, but the VIP '%s' is; "
			       "keepalived needs the same kind for both",
			       p->name, p->address, af == AF_INET ? "IPv4" : "IPv6", v->address);
	if (!strcmp(p->address, v->address))
		return err_set(err, ERR_CONFIG,
			       "node %s: '%s' is the VIP and cannot be a node's address", p->name,
			       p->address);
	return 0;
}

/* keepalived counts in hundredths of a second. */
static int check_timing(const struct ha_vip *v, struct err *err)
{
	const struct ha_timing *t = &v->timing;

	if (t->advert_ms < HA_ADVERT_MIN_MS || t->advert_ms > HA_ADVERT_MAX_MS || t->advert_ms % 10)
		return err_set(err, ERR_CONFIG,
			       "advert interval %d ms is not valid; use %d to %d ms in steps of 10",
			       t->advert_ms, HA_ADVERT_MIN_MS, HA_ADVERT_MAX_MS);
	return 0;
}

static int check_prefix(const char *address, int prefix, struct err *err)
{
	if (prefix < 1 || prefix > (family(address) == AF_INET ? 32 : 128))
		return err_set(err, ERR_CONFIG, "/%d is not a prefix length for '%s'", prefix,
			       address);
	return 0;
}

static int check_second(const struct ha_vip *v, struct err *err)
{
	int af = v->second ? family(v->second) : 0;

	if (!v->second)
		return 0;
	if (!af || af == family(v->address))
		return err_set(err, ERR_CONFIG,
			       "the VIPs '%s' and '%s' must be one IPv4 and one IPv6 address",
			       v->address, v->second);
	return check_prefix(v->second, v->second_prefix, err);
}

static int check_vip(const struct ha_vip *v, struct err *err)
{
	int af = family(v->address);

	if (!af)
		return err_set(err, ERR_CONFIG, "the VIP '%s' is not an IPv4 or IPv6 address",
			       v->address);
	if (v->virtual_router_id < 1 || v->virtual_router_id > 255)
		return err_set(err, ERR_CONFIG, "virtualRouterID %d must be from 1 to 255",
			       v->virtual_router_id);
	if (v->former && !plain_word(v->former))
		return err_set(err, ERR_CONFIG, "the former VIP '%s' is not an address", v->former);
	if (!ha_interface_valid(v->interface))
		return err_set(err, ERR_CONFIG, "'%s' is not a network interface name",
			       v->interface);
	if (check_timing(v, err) < 0 || check_prefix(v->address, v->prefix, err) < 0)
		return -1;
	for (size_t i = 0; i < v->npeers; i++)
		if (check_peer(v, &v->peers[i], err) < 0)
			return -1;
	return check_second(v, err);
}

static void add_unicast(const struct ha_vip *v, size_t self, struct buf *out)
{
	size_t strangers = v->strangers ? v->strangers->n : 0;

	/* Before keepalived 2.2.4, an empty list of peers means multicast. For a single node, that
	 * makes no difference. */
	if (!v->unicast || v->npeers + strangers < 2)
		return;
	buf_printf(out, "\tunicast_src_ip %s\n\tunicast_peer {\n", v->peers[self].address);
	for (size_t i = 0; i < v->npeers; i++)
		if (i != self)
			buf_printf(out, "\t\t%s\n", v->peers[i].address);
	for (size_t i = 0; i < strangers; i++)
		if (family(v->strangers->v[i]) == family(v->address))
			buf_printf(out, "\t\t%s\n", v->strangers->v[i]);
	buf_puts(out, "\t}\n");
}

/* Keeps the kernel from using an IPv6 VIP as the source address of the node's own connections. */
static const char *lifetime(const char *address)
{
	return strchr(address, ':') ? " preferred_lft 0" : "";
}

/* A VRRP instance sends adverts for one address family. An address of the other moves along. */
static void add_second(const struct ha_vip *v, struct buf *out)
{
	if (!v->second && !v->former)
		return;
	buf_puts(out, "\tvirtual_ipaddress_excluded {\n");
	if (v->second)
		buf_printf(out, "\t\t%s/%d dev %s%s\n", v->second, v->second_prefix, v->interface,
			   lifetime(v->second));
	if (v->former)
		buf_printf(out, "\t\t%s dev %s%s\n", v->former, v->interface, lifetime(v->former));
	buf_puts(out, "\t}\n");
}

static int add_global(const struct ha_vip *v, size_t self, struct buf *out, struct err *err)
{
	const struct tmpl_var vars[] = { { "name", v->peers[self].name }, { NULL, NULL } };

	return v->included ? 0 : tmpl_render("keepalived-global.conf", vars, out, err);
}

static const char *track_file_keyword(const char *version)
{
	return version && !strncmp(version, "2.0.", 4) ? "vrrp_track_file" : "track_file";
}

int ha_keepalived_conf(const struct ha_vip *v, size_t self, struct buf *out, struct err *err)
{
	const struct ha_timing *t = &v->timing;
	auto_buf struct buf unicast = BUF_INIT, global = BUF_INIT, second = BUF_INIT;
	int priority = ha_priority(v->npeers, self);
	char advert[16];

	if (check_vip(v, err) < 0 || add_global(v, self, &global, err) < 0)
		return -1;
	snprintf(advert, sizeof(advert), "%g", t->advert_ms / 1000.0);
	add_unicast(v, self, &unicast);
	add_second(v, &second);
	const struct tmpl_var vars[] = {
		{ "global", buf_str(&global) },
		{ "script", HA_CHECK_SCRIPT },
		{ "interface", v->interface },
		{ "adverts", v->unicast && v->adverts ? v->adverts : v->interface },
		{ "virtual_router_id", NUMBER(v->virtual_router_id) },
		{ "priority", NUMBER(priority) },
		{ "prefix", NUMBER(v->prefix) },
		{ "advert", advert },
		{ "unicast", buf_str(&unicast) },
		{ "track_file", track_file_keyword(v->keepalived) },
		/* a node that returns must serve before it takes the VIP back */
		{ "first_claim", NUMBER(t->preempt ? HA_PRIORITY_WORSE - priority : 0) },
		{ "vip", v->address },
		{ "lifetime", lifetime(v->address) },
		{ "second", buf_str(&second) },
		/* runs v->notify */
		{ "notify", v->notify ? "\tnotify " HA_CHECK_SCRIPT " root\n" : "" },
		{ NULL, NULL },
	};

	return tmpl_render("keepalived.conf", vars, out, err);
}

bool ha_is_ours(const char *conf)
{
	return !strncmp(conf, marker, sizeof(marker) - 1);
}

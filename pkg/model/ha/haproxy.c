#include "ha/ha.h"

#include <string.h>

#include "ha/check.h"
#include "tmpl/tmpl.h"

static bool is_port(int port)
{
	return port >= 1 && port <= 65535;
}

static int check_ports(const struct ha_vip *v, struct err *err)
{
	if (!is_port(v->balancer_port) || !is_port(v->api_port))
		return err_set(err, ERR_CONFIG, "%d is not a port",
			       is_port(v->api_port) ? v->balancer_port : v->api_port);
	if (v->balancer_port == v->api_port)
		return err_set(err, ERR_CONFIG,
			       "HAProxy and the API server cannot both use port %d on a node",
			       v->api_port);
	return 0;
}

/* Adds one server per node, in the order of hactl.yaml. */
static int add_servers(const struct ha_vip *v, struct buf *out, struct err *err)
{
	for (size_t i = 0; i < v->npeers; i++) {
		const struct ha_peer *p = &v->peers[i];

		if (!ha_is_host(p->name) || !ha_is_host(p->address))
			return err_set(err, ERR_CONFIG,
				       "'%s' at '%s' cannot be a server in haproxy.cfg", p->name,
				       p->address);
		buf_printf(out, "\tserver %s %s:%d\n", p->name, p->address, v->api_port);
	}
	return 0;
}

/* An unknown version counts as recent. */
static bool is_before(const char *version, const char *release)
{
	return version && *version && strverscmp(version, release) < 0;
}

/* Without this rule, HAProxy takes a server that shuts down for broken, and cuts its connections
 * while it still answers. HAProxy accepts L7OKC as an error-status since 2.4. */
static const char *drain_rule(const char *version)
{
	if (is_before(version, "2.4"))
		return "";
	return "\t# A server that shuts down is drained: it gets no new connections.\n"
	       "\thttp-check expect error-status L7OKC ! string \"[-]shutdown failed\"\n";
}

/* The caller frees it. */
static char *roles_rule(void)
{
	return buf_text("\t# A server that starts answers 403 to all until it has read its roles. "
			"So 403 counts only if\n"
			"\t# no server has answered 200 in the last 30 checks.\n%s",
			tmpl_text("roles-check.cfg"));
}

static const char *keepalive_rule(const char *version)
{
	if (is_before(version, "2.3"))
		return "";
	return "\t# After a reload, no check ends earlier connections to a dead server.\n"
	       "\tsrvtcpka-idle 2s\n\tsrvtcpka-intvl 1s\n\tsrvtcpka-cnt 3\n";
}

int ha_haproxy_cfg(const struct ha_vip *v, struct buf *out, struct err *err)
{
	bool ipv6 = strchr(v->address, ':') || (v->second && strchr(v->second, ':'));
	bool ipv4 = !strchr(v->address, ':') || (v->second && !strchr(v->second, ':'));
	auto_buf struct buf binds = BUF_INIT, servers = BUF_INIT;
	auto_free char *roles = is_before(v->balancer, "2.4") ? NULL : roles_rule();

	if (check_ports(v, err) < 0 || add_servers(v, &servers, err) < 0)
		return -1;
	/* Bind only what the VIPs need: binding to IPv6 fails where it is disabled. */
	if (ipv4)
		buf_printf(&binds, "\tbind *:%d\n", v->balancer_port);
	if (ipv6)
		buf_printf(&binds, "\tbind [::]:%d v6only\n", v->balancer_port);
	const struct tmpl_var vars[] = {
		{ "binds", buf_str(&binds) },
		{ "servers", buf_str(&servers) },
		{ "drain", drain_rule(v->balancer) },
		{ "refusals", roles ? "\tset-var proc.refusals int(30)\n" : "" },
		{ "roles", roles ?: "" },
		{ "socket", HA_HAPROXY_SOCKET },
		{ "admin", HA_HAPROXY_ADMIN },
		{ "keepalive", keepalive_rule(v->balancer) },
		{ NULL, NULL },
	};

	return tmpl_render("haproxy.cfg", vars, out, err);
}

/* The proxy through which an API server reaches the etcd machines. */
#include <string.h>

#include "members/members.h"
#include "run/connect.h"
#include "tmpl/tmpl.h"

#define CONF "/etc/haproxy/hactl-etcd.conf"
#define SOCKET "/run/hactl-haproxy-etcd.sock"
#define SERVICE "hactl-etcd-proxy.service"

static bool is_wanted(const struct node *n)
{
	return n->inv->control_plane;
}

static int list_machines(const struct run *r, struct strs *names, struct strs *addresses,
			 struct err *err)
{
	for (size_t i = r->inv->nnodes; i < inventory_machines(r->inv); i++) {
		struct node n = { .inv = &r->inv->nodes[i], .run = (struct run *)r };
		const struct node *present = run_machine(r, n.inv->name);

		if (present && present->leaving)
			continue;
		if (node_resolve(&n, err) < 0)
			return -1;
		strs_add(names, n.inv->name);
		strs_add(addresses, n.address);
		free(n.address);
	}
	return 0;
}

static int list_servers(const struct run *r, struct buf *out, struct err *err)
{
	auto_strs struct strs names = STRS_INIT, addresses = STRS_INIT;
	int port = run_plane(r)->etcd.port;

	if (list_machines(r, &names, &addresses, err) < 0)
		return -1;
	for (size_t i = 0; i < names.n; i++)
		buf_printf(out,
			   strchr(addresses.v[i], ':') ? "\tserver %s [%s]:%d\n" :
							 "\tserver %s %s:%d\n",
			   names.v[i], addresses.v[i], port);
	buf_printf(out, "\tserver-template unused_ %d 192.0.2.1:%d disabled\n", INVENTORY_ETCD_MAX,
		   port);
	return 0;
}

static int render(const struct node *n, struct tree *t, struct err *err)
{
	auto_free char *health = buf_text("%d", PLANE_ETCD_HEALTH_PORT);
	auto_buf struct buf servers = BUF_INIT;

	if (list_servers(n->run, &servers, err) < 0)
		return -1;
	const struct tmpl_var vars[] = { { "bind", PLANE_ETCD_PROXY },
					 { "socket", SOCKET },
					 { "health", health },
					 { "servers", buf_str(&servers) },
					 {} };

	buf_puts(tree_add(t, "/etc/systemd/system/" SERVICE, 0644),
		 tmpl_text("etcd-proxy.service"));
	return tmpl_render("etcd-proxy.conf", vars, tree_add(t, CONF, 0644), err);
}

const struct unit members_proxy_unit = {
	.paths = CONF " /etc/systemd/system/hactl-etcd-proxy.*",
	.name = "etcd-proxy",
	.started = SERVICE,
	.goes_last = true,
	.is_wanted = is_wanted,
	.render = render,
};

static int check_proxy(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	auto_free char *lag = unit_describe_lag(n, &members_proxy_unit);

	return run_done_if(!lag, "%s", lag ?: "");
}

/* The running proxy comes first, because the check sees only the files. */
static int write_proxy(struct node *n, struct err *err)
{
	auto_strs struct strs names = STRS_INIT, addresses = STRS_INIT;
	auto_tree struct tree t = {};

	if (list_machines(n->run, &names, &addresses, err) < 0 || render(n, &t, err) < 0)
		return -1;
	auto_free char *list = strs_join(&addresses, " ");
	const struct remote_var vars[] = { { "addresses", list }, { "socket", SOCKET }, {} };
	const struct remote_cmd update = { .script = tmpl_text("etcd-proxy.sh"),
					   .name = "etcd-proxy.sh",
					   .vars = vars };

	if (remote_check(n->remote, &update, nullptr, err) < 0)
		return -1;
	return unit_write(n, &members_proxy_unit, &t, err);
}

STEP(set_up, .name = "etcd-proxy", .doing = "configuring the proxy to etcd",
     .action = "configure the proxy to etcd", .done = "configured the proxy to etcd",
     .check = check_proxy, .apply = write_proxy);

/* Also those that only help, because their lists must follow the machines. */
static bool has_proxy(const struct node *n)
{
	return n->inv->control_plane && n->remote && (n->target || n->facts.has_apiserver_manifest);
}

int members_update_proxies(struct run *r, struct err *err)
{
	return run_each(r, has_proxy, 0, set_up, err);
}

/* The others get the keys from the seed when they join. */
int members_connect(struct run *r, struct err *err)
{
	if (members_update_proxies(r, err) < 0)
		return -1;
	return r->now->seed->facts.has_etcd_manifest ? 0 : members_copy_keys(r->now->seed, err);
}

/* The proxy through which an API server reaches the etcd machines. */
#include <string.h>

#include "members/members.h"
#include "run/connect.h"
#include "tmpl/tmpl.h"

#define CONF "/etc/haproxy/hactl-etcd.conf"
#define SERVICE "hactl-etcd-proxy.service"

static bool is_wanted(const struct node *n)
{
	return n->inv->control_plane;
}

static int list_servers(const struct run *r, struct buf *out, struct err *err)
{
	for (size_t i = r->inv->nnodes; i < inventory_machines(r->inv); i++) {
		struct node n = { .inv = &r->inv->nodes[i], .run = (struct run *)r };

		if (node_resolve(&n, err) < 0)
			return -1;
		buf_printf(out,
			   strchr(n.address, ':') ? "\tserver %s [%s]:%d\n" : "\tserver %s %s:%d\n",
			   n.inv->name, n.address, run_plane(r)->etcd.port);
		free(n.address);
	}
	return 0;
}

static int render(const struct node *n, struct tree *t, struct err *err)
{
	auto_free char *health = buf_text("%d", PLANE_ETCD_HEALTH_PORT);
	auto_buf struct buf servers = BUF_INIT;

	if (list_servers(n->run, &servers, err) < 0)
		return -1;
	const struct tmpl_var vars[] = { { "bind", PLANE_ETCD_PROXY },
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

static int write_proxy(struct node *n, struct err *err)
{
	const struct remote_cmd reload = { .script = "systemctl reload " SERVICE };
	bool was_on = unit_is_on(n, &members_proxy_unit);
	auto_tree struct tree t = {};

	if (render(n, &t, err) < 0 || unit_write(n, &members_proxy_unit, &t, err) < 0)
		return -1;
	return was_on ? remote_check(n->remote, &reload, nullptr, err) : 0;
}

STEP(set_up, .name = "etcd-proxy", .doing = "configuring the proxy to etcd",
     .action = "configure the proxy to etcd", .done = "configured the proxy to etcd",
     .check = check_proxy, .apply = write_proxy);

/* Also those that only help, because their lists must follow the machines. */
static bool has_proxy(const struct node *n)
{
	return n->inv->control_plane && n->remote && (n->target || n->facts.has_apiserver_manifest);
}

/* The others get the keys from the seed when they join. */
int members_connect(struct run *r, struct err *err)
{
	if (run_each(r, has_proxy, 0, set_up, err) < 0)
		return -1;
	return members_copy_keys(r->now->seed, err);
}

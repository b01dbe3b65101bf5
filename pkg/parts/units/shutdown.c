/* The unit of gracefulShutdown: templates/units/shutdown.sh. */
#include "units/shutdown.h"

#include "tmpl/tmpl.h"

#define REST_S 90 /* for all steps but that of the pods */
#define SCOPES \
	"# Written by hactl. A container stops after that unit.\n" \
	"[Unit]\nBefore=hactl-shutdown.service\n"

static bool is_wanted(const struct node *n)
{
	return n->run->inv->shutdown_ms;
}

static int render(const struct node *n, struct tree *f, struct err *err)
{
	int seconds = n->run->inv->shutdown_ms / 1000;
	auto_free char *limit = buf_text("%d", seconds), *all = buf_text("%d", seconds + REST_S);
	const struct tmpl_var vars[] = { { "pods", tmpl_text("pods.sh") },
					 { "seconds", all },
					 { NULL, NULL } };
	struct buf *conf = tree_add(f, "/etc/hactl/shutdown.conf", 0600);

	buf_puts(conf, "# Written by hactl.\n");
	unit_put(conf, "limit", limit);
	unit_put(conf, "node", n->name);
	unit_put(conf, "kubelet_file", facts_kubelet_file(&n->facts));
	unit_put(conf, "kubelet_root", facts_kubelet_root(&n->facts));
	buf_puts(tree_add(f, "/etc/systemd/system/cri-containerd-.scope.d/hactl-shutdown.conf",
			  0644),
		 SCOPES);
	buf_puts(tree_add(f, "/etc/systemd/system/crio-.scope.d/hactl-shutdown.conf", 0644),
		 SCOPES);
	if (tmpl_render("shutdown.sh", vars, tree_add(f, "/etc/hactl/shutdown", 0600), err) < 0)
		return -1;
	return tmpl_render("shutdown.service", vars,
			   tree_add(f, "/etc/systemd/system/hactl-shutdown.service", 0644), err);
}

const struct unit shutdown_unit = {
	.paths = "/etc/hactl/shutdown* /etc/systemd/system/hactl-shutdown.* "
		 "/etc/systemd/system/*.scope.d/hactl-shutdown.*",
	.name = "shutdown",
	.field = "gracefulShutdown",
	.started = "hactl-shutdown.service",
	.is_wanted = is_wanted,
	.render = render,
	.install = { .name = "graceful-shutdown",
		     .doing = "configuring the graceful shutdown",
		     .action = "configure the graceful shutdown",
		     .done = "configured the graceful shutdown" },
	.remove = { .name = "graceful-shutdown-remove",
		    .doing = "turning the graceful shutdown off",
		    .action = "turn the graceful shutdown off",
		    .done = "turned the graceful shutdown off" },
};

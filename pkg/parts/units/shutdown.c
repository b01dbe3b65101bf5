/* The unit of gracefulShutdown: templates/units/shutdown.sh. */
#include "tmpl/tmpl.h"
#include "units/units.h"

#define REST_S 90 /* for all steps but that of the pods */
#define SCOPES \
	"# Written by hactl. A container stops after that unit.\n" \
	"[Unit]\nBefore=hactl-shutdown.service\n"

static bool is_wanted(const struct node *n)
{
	return n->run->inv->shutdown_ms;
}

static int render(const struct node *n, struct units_files *f, struct err *err)
{
	int seconds = n->run->inv->shutdown_ms / 1000;
	auto_free char *limit = buf_text("%d", seconds), *all = buf_text("%d", seconds + REST_S);
	const struct tmpl_var vars[] = { { "pods", tmpl_text("pods.sh") },
					 { "seconds", all },
					 { NULL, NULL } };
	struct buf *conf = units_add_file(f, "/etc/hactl/shutdown.conf");

	buf_puts(conf, "# Written by hactl.\n");
	units_put(conf, "limit", limit);
	units_put(conf, "node", n->name);
	units_put(conf, "kubelet_file", facts_kubelet_file(&n->facts));
	units_put(conf, "kubelet_root", facts_kubelet_root(&n->facts));
	buf_puts(units_add_file(f,
				"/etc/systemd/system/cri-containerd-.scope.d/hactl-shutdown.conf"),
		 SCOPES);
	buf_puts(units_add_file(f, "/etc/systemd/system/crio-.scope.d/hactl-shutdown.conf"),
		 SCOPES);
	if (tmpl_render("shutdown.sh", vars, units_add_file(f, "/etc/hactl/shutdown"), err) < 0)
		return -1;
	return tmpl_render("shutdown.service", vars,
			   units_add_file(f, "/etc/systemd/system/hactl-shutdown.service"), err);
}

const struct unit units_shutdown = {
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

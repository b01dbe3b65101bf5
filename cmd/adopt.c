#include "adopt/adopt.h"

#include <sys/param.h>

#include "base/clock.h"
#include "cmd.h"
#include "session/session.h"
#include "term/term.h"

struct adopt_opts {
	struct session_opts run;
	const char *vip;
};

static const struct cli_opt opts[] = {
	OPT_STR(struct adopt_opts, vip, 0, "vip", "ADDRESS",
		"the VIP that the cluster should get: an unused address, or that of your "
		"keepalived"),
	SESSION_OPT_TIMEOUT,
	OPT_END,
};

static void print_list(const char *heading, const struct strs *list)
{
	if (list->n)
		printf("\n%s\n", heading);
	for (size_t i = 0; i < list->n; i++)
		term_printf(stdout, "  %s\n", list->v[i]);
}

static void print_text(const struct adopt *a, const struct strs *paths)
{
	term_printf(stdout, "The endpoint %s is carried by %s.\n", a->endpoint, a->carried_by);
	print_list("Wrote these files, and changed no node:", paths);
	print_list("A kubeadm file cannot express these edits by hand:", &a->edits);
	print_list("hactl does not manage:", &a->unmanaged);
	print_list("hactl would:", &a->differently);
	puts("\n  hactl diff                  list what would change\n"
	     "  hactl apply --reconfigure   make these changes");
}

static void print_json(const struct adopt *a, const struct strs *paths)
{
	static const char *const carriers[] = {
		[ADOPT_NOTHING] = "nothing",       [ADOPT_HACTL] = "hactl",
		[ADOPT_KEEPALIVED] = "keepalived", [ADOPT_KUBE_VIP] = "kube-vip",
		[ADOPT_PROGRAM] = "other",         [ADOPT_BALANCER] = "load-balancer",
		[ADOPT_PROXIES] = "local",
	};

	term_print_json(stdout, json_pack("{s:o, s:s, s:o, s:o, s:o, s:o}", "endpoint",
					  term_json_string(a->endpoint), "carrier",
					  carriers[a->carrier], "files", term_json_list(paths),
					  "edits", term_json_list(&a->edits), "differently",
					  term_json_list(&a->differently), "unmanaged",
					  term_json_list(&a->unmanaged)));
}

static int visit(const struct adopt_opts *o, struct adopt *a, bool all, struct err *err)
{
	auto_buf struct buf inventory = BUF_INIT;

	(all ? adopt_describe_nodes : adopt_describe_host)(a, &inventory);
	const struct session s = {
		.command = "adopt",
		.inventory = buf_str(&inventory),
		.part = all ? session_ask_all : NULL,
		.recipe = all ? adopt_read_cluster : adopt_find_nodes,
		.data = a,
		.quiet = true,
		.sums_up = true,
	};

	return session(&o->run, &s, err);
}

/* --timeout covers both visits together. */
static int visit_all(struct adopt_opts o, struct adopt *a, struct err *err)
{
	int64_t until_ms = clock_ms() + o.run.timeout_ms;

	if (visit(&o, a, false, err) < 0)
		return -1;
	int64_t left_ms = until_ms - clock_ms();

	if (o.run.timeout_ms)
		o.run.timeout_ms = MAX(left_ms, 1);
	return visit(&o, a, true, err);
}

static int run(const void *data, char **operands, struct err *err)
{
	const struct adopt_opts *o = data;
	AUTO(adopt_release) struct adopt a = { .vip = o->vip };
	auto_strs struct strs paths = STRS_INIT;

	if (o->run.config)
		return err_set(err, ERR_USAGE,
			       "adopt: writes hactl.yaml into the current directory; leave out "
			       "--config");
	if (inventory_parse_host(*operands, &a.host, err) < 0 ||
	    inventory_check_vip(o->vip, err) < 0 || adopt_check_room(err) < 0)
		return -1;
	if (visit_all(*o, &a, err) < 0 || adopt_save(&a, &paths, err) < 0)
		return -1;
	(session_is_json(&o->run) ? print_json : print_text)(&a, &paths);
	return 0;
}

const struct cli_cmd cmd_adopt = {
	.name = "adopt",
	.summary = "write hactl.yaml for a cluster that kubeadm has made",
	.description =
		"Reads the cluster from one of its control-plane nodes, and then logs in to all "
		"others with the same user and port. Writes hactl.yaml and kubeadm.yaml into the "
		"current directory, and files that the control plane's options name into "
		"kubeadm-files. It changes no node, and overwrites no file.\n\n"
		"Options, volumes and variables that were added to the manifests by hand go into "
		"kubeadm.yaml. hactl prints who carries the endpoint, the edits that a kubeadm "
		"file cannot express, and what it would do differently.\n\n"
		"With --vip, 'hactl apply --reconfigure' then gives the cluster that VIP.\n\n"
		"Exit status 3 means that kubeadm has not made the cluster: k3s, RKE2 or Talos, "
		"for example.",
	.examples = "hactl adopt root@m1\nhactl adopt --vip 10.0.0.9 ops@m1",
	.operands = "[USER@]HOST",
	.min_operands = 1,
	.max_operands = 1,
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct adopt_opts),
	.run = run,
};

#include "machine/pull.h"

#include "cluster/net.h"
#include "tmpl/tmpl.h"

/* A cluster that runs may have other images than the files name. */
static bool pulls(const struct node *n)
{
	const struct run *r = n->run;

	return r->opt.install && !r->kit && !r->now->api && r->now->certain && n->target &&
	       n->remote;
}

static int look_disks(struct node *all, struct err *)
{
	net_try_disks(all->run);
	return 0;
}

STEP(test_disks, .name = "disks", .doing = "testing the disks", .check = look_disks, .live = true);

int machine_test_disks(struct run *r, struct err *err)
{
	for (const struct node *n = r->nodes; n < run_end(r); n++)
		if (pulls(n))
			return test_disks(&r->all, err);
	return 0;
}

static const char *images_of(const struct node *n)
{
	if (n->inv->is_etcd)
		return "etcd|pause";
	if (!n->inv->control_plane)
		return "kube-proxy|pause";
	/* an export needs etcd's image beside that of the API server */
	return !n->run->hosts && run_has_members(n->run) ? "kube-.*|coredns|pause|etcd" :
							   "kube-.*|coredns|pause";
}

static int begin_pull(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	const struct remote_var vars[] = {
		{ "puller", tmpl_text("images-pull.sh") },
		{ "version", run_wanted_version(n->run, n->facts.kubeadm_text) },
		{ "repository", n->run->kubeadm.image_repository },
		{ "socket", n->facts.cri_socket ? n->facts.cri_socket : "" },
		{ "names", images_of(n) },
		{ NULL, NULL },
	};
	const struct remote_cmd cmd = {
		.script = tmpl_text("images-early.sh"),
		.vars = vars,
		.survives = true,
	};
	auto_remote_result struct remote_result ignored = REMOTE_RESULT_INIT;

	return remote_run(n->remote, &cmd, &ignored, err);
}

STEP(pull_early, .name = "pull-early", .doing = "pulling images", .check = begin_pull,
     .live = true);

int machine_begin_pull(struct node *n, struct err *err)
{
	return pulls(n) ? pull_early(n, err) : 0;
}

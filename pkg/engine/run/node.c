#include "run/node.h"

#include "run/run.h"

/* The JoinConfiguration is for new nodes, and for others only if they need a choice. */
static const char *chosen_socket(const struct node *n)
{
	const struct kubeadm_facts *k = &n->run->kubeadm;
	bool joins = n->inv != run_machines(n->run)->inv->nodes && !n->facts.has_kubelet_conf;

	return joins || (!k->cri_socket && *n->facts.cri_others) ? k->join_socket : k->cri_socket;
}

static int gather(struct node *n, bool health, int timeout_ms, struct err *err)
{
	const struct run *r = n->run;
	const char *init = r->kubeadm.cri_socket, *join = r->kubeadm.join_socket;
	auto_free char *sockets = buf_text("%s %s", init ? init : "", join ? join : "");
	auto_free char *packages = strs_join(&n->inv->packages, " "),
		       *patches = plane_clean_path(r->kubeadm.patches_dir ?: RUN_PATCHES);
	/* An unused VIP takes 1 s, so machine_prepare() asks a new node once, at its end. After the
	 * preflight checks, only the health check needs the answer. */
	bool asks_vip = run_has_vip(r) && (health || !n->is_checked) &&
			(!n->machine || n->facts.has_kubelet_conf || r->dry_run);
	const struct facts_ask ask = {
		.sockets = sockets,
		.packages = packages,
		.patches = n->inv->control_plane ? patches : nullptr,
		.own_files = r->opt.own_files,
		.endpoint_host = r->inv->endpoint_host,
		.vip = asks_vip ? r->inv->vip.address : NULL,
		.second_vip = asks_vip ? r->inv->vip.second : NULL,
		.node = n->name,
		.plane = node_plane(n),
		.certs = r->reads_certs,
		.sshd = r->reads_sshd,
		.health = health,
		.haproxy = run_needs_haproxy(n),
		.proxy = run_has_proxies(r) ? inventory_inside(r->inv).host : NULL,
		.timeout_ms = timeout_ms,
	};

	free(n->asked_paths);
	n->asked_paths = node_paths(n);
	return facts_gather(n->remote, &ask, &n->facts, err);
}

int node_read_facts(struct node *n, bool health, int timeout_ms, struct err *err)
{
	/* only the manifests show where to look for the rest */
	for (int tries = 0; tries < 2; tries++) {
		if (gather(n, health, timeout_ms, err) < 0)
			return -1;
		if (node_find_plane(n))
			break;
	}
	facts_drop_unused_certs(&n->facts, node_plane(n));
	if (chosen_socket(n))
		facts_choose_socket(&n->facts, chosen_socket(n));
	n->stale = false;
	return 0;
}

void node_skip(struct node *n, const char *why)
{
	if (!n->skipped)
		run_warn(n, "skipped, so it keeps its earlier settings: %s", why);
	n->skipped = true;
}

bool node_is_seen(const struct node *n)
{
	return n->remote && !n->stale;
}

int node_facts(struct node *n, struct err *err)
{
	bool first = !n->facts.asked_ms;

	return n->stale ? node_read_facts(n, first && n->run->reads_health, 0, err) : 0;
}

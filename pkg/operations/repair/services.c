/* Cures that start a node's services, or correct how they start. */
#include <string.h>

#include "base/pattern.h"
#include "repair/parts.h"
#include "tmpl/tmpl.h"

static int call(struct node *n, const char *how, const char *with, struct err *err)
{
	return repair_call(n, (struct repair_call){ .how = how, with }, err);
}

/* ---- the runtime ---- */

static int fit_containerd(struct node *n, struct err *err)
{
	auto_free char *script =
		buf_text("grep -Eqs '^cgroupDriver: .?systemd|cgroup-driver=systemd|^ "
			 "*SystemdCgroup *= *true' \"$file\" /var/lib/kubelet/kubeadm-flags.env "
			 "/etc/containerd/config.toml && systemd=true || systemd=false\n%s",
			 tmpl_text("containerd-repair.sh"));
	const struct remote_var vars[] = { { "file", facts_kubelet_file(&n->facts) },
					   { NULL, NULL } };
	const struct remote_cmd cmd = {
		.script = script, .name = "containerd-repair.sh", .vars = vars, .survives = true
	};

	return remote_check(n->remote, &cmd, NULL, err) < 0 ? -1 : repair_wake(n, err);
}

STEP(cure_containerd, .name = "containerd", .doing = "configuring containerd",
     .action = "configure containerd for Kubernetes",
     .done = "configured containerd for Kubernetes", .apply = fit_containerd);

const struct cure repair_containerd = {
	.text = "correct and restart containerd",
	.problems = "runtime-config-unfit",
	.guard = repair_spare_kubelet,
	.each = cure_containerd,
	.stops = true,
};

static int start_runtime(struct node *n, struct err *err)
{
	const char *line = status_own_find(&n->status->own, "runtime");
	auto_free char *unit = buf_text("%.*s", (int)strcspn(line, " "), line);

	return call(n, "start", unit, err);
}

STEP(cure_runtime, .name = "runtime-start", .doing = "starting the container runtime",
     .action = "start the container runtime", .done = "started the container runtime",
     .apply = start_runtime);

const struct cure repair_runtime = {
	.text = "start the container runtime",
	.problems = "runtime-down",
	.each = cure_runtime,
};

/* ---- the way to the API ---- */

/* Without its configuration, the next cure sets a service up. */
static int start_balancers(struct node *n, struct err *err)
{
	const struct facts *f = &n->facts;
	bool has_vip = n->inv->control_plane && run_has_vip(n->run);
	auto_free char *units = buf_text(
		"%s\n%s\n%s", f->proxy.conf.len && f->proxy.unit.len ? "hactl-proxy" : "",
		n->inv->control_plane && run_has_haproxy(n->run) && f->has_haproxy_cfg ? "haproxy" :
											 "",
		has_vip && f->has_keepalived_conf ? "keepalived" : "");

	return call(n, "start", units, err);
}

STEP(cure_balancers, .name = "balancers-start", .doing = "starting the endpoint's services",
     .action = "start the endpoint's services", .done = "started the endpoint's services",
     .apply = start_balancers);

static bool has_balancers(const struct status *st, const struct status_node *n)
{
	const struct facts *f = &n->node->facts;

	if (!st->listed_known)
		return true; /* the next cure cannot set them up */
	if (run_has_proxies(st->run) && !(f->proxy.conf.len && f->proxy.unit.len))
		return false;
	return !n->inv->control_plane || ((!run_has_vip(st->run) || f->has_keepalived_conf) &&
					  (!run_has_haproxy(st->run) || f->has_haproxy_cfg));
}

const struct cure repair_balancers = {
	.text = "enable and start it",
	.problems = "@(proxy-stopped|haproxy-stopped|keepalived-stopped|keepalived-disabled|"
		    "haproxy-disabled)",
	.can = has_balancers,
	.is_of_boot = true,
	.each = cure_balancers,
};

static int restart_keepalived(struct node *n, struct err *err)
{
	return call(n, "restart_keepalived", NULL, err);
}

STEP(cure_keepalived, .name = "keepalived-restart", .doing = "restarting keepalived",
     .action = "restart keepalived", .done = "restarted keepalived", .apply = restart_keepalived);

static int look_keepalived(struct node *n, struct err *err)
{
	const struct remote_cmd cmd = { .script = "keepalived --config-test >&2" };

	return remote_check(n->remote, &cmd, nullptr, err) < 0 ?
		       err_wrap(err, "keepalived would not start again") :
		       0;
}

STEP(check_keepalived, .name = "keepalived-check", .doing = "checking keepalived's configuration",
     .check = look_keepalived);

const struct cure repair_keepalived = {
	.text = "restart keepalived",
	.problems = "@(vip-incomplete|vip-no-holder)",
	.can = repair_has_server,
	.guard = check_keepalived,
	.each = cure_keepalived,
	.stops = true,
};

/* ---- the kubelet ---- */

static int set_name(struct node *n, struct err *err)
{
	auto_free char *flag = buf_text("hostname-override\n%s", n->name);

	return call(n, "set_flag", flag, err);
}

STEP(cure_name, .name = "kubelet-name", .doing = "setting the kubelet's --hostname-override",
     .action = "set the kubelet's --hostname-override",
     .done = "set the kubelet's --hostname-override", .apply = set_name);

/* Otherwise, the name in hactl.yaml may be the wrong one. */
static bool is_listed(const struct status *, const struct status_node *n)
{
	return n->listed;
}

const struct cure repair_name = {
	.text = "give the kubelet the node's name",
	.problems = "host-name-changed",
	.needs = NEEDS_API,
	.can = is_listed,
	.guard = repair_check_swap,
	.each = cure_name,
	.stops = true,
};

static int set_resolver(struct node *n, struct err *err)
{
	auto_free char *flag = buf_text("resolv-conf\n%s", facts_resolv_conf(&n->facts));

	return call(n, "set_flag", flag, err);
}

STEP(cure_resolver, .name = "kubelet-resolver", .doing = "setting the kubelet's --resolv-conf",
     .action = "set the kubelet's --resolv-conf", .done = "set the kubelet's --resolv-conf",
     .apply = set_resolver);

const struct cure repair_resolver = {
	.text = "use /etc/resolv.conf",
	.problems = "resolv-conf-missing",
	.guard = repair_spare_kubelet,
	.each = cure_resolver,
};

static int remove_option(struct node *n, struct err *err)
{
	return call(n, "remove_flag", n->status->own.option, err);
}

STEP(cure_option, .name = "kubelet-flag", .doing = "removing the kubelet's flag",
     .action = "remove the kubelet's flag", .done = "removed the kubelet's flag",
     .apply = remove_option);

/* A kubelet names only one of its unknown flags at a time. */
static const char *option_of(const struct status_node *n)
{
	return n->own.option;
}

const struct cure repair_option = {
	.text = "remove the flag",
	.problems = "kubelet-option-unknown",
	.variant = option_of,
	.each = cure_option,
};

static int drop_checkpoint(struct node *n, struct err *err)
{
	return call(n, "drop_checkpoint", n->status->own.checkpoint, err);
}

STEP(cure_checkpoint, .name = "kubelet-checkpoints",
     .doing = "moving the kubelet's checkpoint aside",
     .action = "move the kubelet's checkpoint aside",
     .done = "moved the kubelet's checkpoint aside", .apply = drop_checkpoint);

/* A kubelet names only one damaged file at a time. */
static const char *checkpoint_of(const struct status_node *n)
{
	return n->own.checkpoint ?: "";
}

const struct cure repair_checkpoint = {
	.text = "move it aside",
	.variant = checkpoint_of,
	.problems = "kubelet-checkpoint-damaged",
	.each = cure_checkpoint,
};

static int write_unit(struct node *n, struct err *err)
{
	return call(n, "write_unit", NULL, err);
}

STEP(cure_unit, .name = "kubelet-unit", .doing = "writing the kubelet's drop-in",
     .action = "write the kubelet's drop-in", .done = "wrote the kubelet's drop-in",
     .apply = write_unit);

const struct cure repair_unit = {
	.text = "write its systemd drop-in again",
	.problems = "kubelet-standalone",
	.each = cure_unit,
};

static int start_kubelet(struct node *n, struct err *err)
{
	return call(n, "start", "kubelet", err);
}

STEP(cure_kubelet, .name = "kubelet", .doing = "starting the kubelet",
     .action = "enable and start the kubelet", .done = "enabled and started the kubelet",
     .apply = start_kubelet);

const struct cure repair_kubelet = {
	.text = "enable and start it",
	.problems = "@(kubelet-stopped|etcd-machine-kubelet-stopped|kubelet-disabled)",
	.each = cure_kubelet,
};

/* ---- pods ---- */

static int free_addresses(struct node *n, struct err *err)
{
	return call(n, "free_addresses", NULL, err);
}

STEP(cure_leases, .name = "addresses-release", .doing = "releasing unused pod addresses",
     .action = "release unused pod addresses", .done = "released unused pod addresses",
     .apply = free_addresses);

const struct cure repair_leases = {
	.text = "release them",
	.problems = "pod-addresses-leaked",
	.each = cure_leases,
};

static int move_copies(struct node *n, struct err *err)
{
	const struct strs *pairs = &n->facts.static_pods.copies;
	auto_buf struct buf files = BUF_INIT;

	for (size_t i = 0; i < pairs->n; i += 2)
		buf_printf(&files, "%s\n", pairs->v[i]);
	return call(n, "discard", files.data, err) < 0 ? -1 : repair_wake(n, err);
}

STEP(cure_copies, .name = "manifest-copies", .doing = "moving copies of manifests aside",
     .action = "move copies of manifests aside", .done = "moved copies of manifests aside",
     .apply = move_copies);

/* Only kubeadm's names show which of two files is the copy. */
static bool knows_originals(const struct status *, const struct status_node *n)
{
	const struct strs *pairs = &n->node->facts.static_pods.copies;

	for (size_t i = 1; i < pairs->n; i += 2)
		if (!pattern_matches(
			    "?(*/"
			    ")@(etcd|kube-apiserver|kube-controller-manager|kube-scheduler).yaml",
			    pairs->v[i], 0))
			return false;
	return true;
}

const struct cure repair_copies = {
	.text = "move the copy aside",
	.problems = "manifest-copied",
	.can = knows_originals,
	.is_alone = true,
	.guard = repair_spare_kubelet,
	.each = cure_copies,
};

STEP(wake, .name = "pods-start", .doing = "restarting the static pods that fail",
     .action = "restart the static pods that fail", .done = "restarted the static pods that failed",
     .apply = repair_wake);

/* If its API server works, only hactl's way to etcd is broken. */
static bool has_failing_pod(const struct status *, const struct status_node *n)
{
	return n->api.answer != STATUS_OK || status_pod_is_down(n, PLANE_MANAGER) ||
	       status_pod_is_down(n, PLANE_SCHEDULER);
}

const struct cure repair_pods = {
	.text = "start it again now",
	.problems = "@(manifest-differs|etcd-crashes|etcd-down|api-server-crashes|api-server-down|"
		    "manager-crashes|etcd-machine-down)",
	.needs = NEEDS_SETTLED,
	.can = has_failing_pod,
	.is_alone = true,
	.guard = repair_check_kubelet,
	.each = wake,
};

static int restart_all(struct node *n, struct err *err)
{
	return call(n, "restart_node", NULL, err);
}

STEP(restart_node, .name = "node-restart", .doing = "restarting the runtime and the kubelet",
     .action = "restart the runtime and the kubelet",
     .done = "restarted the runtime and the kubelet", .apply = restart_all);

/* A restart does not bring a network plugin that no node has. */
static bool can_restart_node(const struct status *st, const struct status_node *n)
{
	for (size_t i = 0; i < st->n; i++)
		if (st->nodes[i].ssh.answer == STATUS_OK && *st->nodes[i].node->facts.cni)
			return st->endpoint.answer == STATUS_OK && !status_knows_cause(n);
	return false;
}

const struct cure repair_node = {
	.text = "restart its runtime and kubelet",
	.problems = "not-ready",
	.fallback = "@(cni-config-missing|pods-do-not-start|pod-does-not-start)",
	.not_for = REPAIR_OF_MACHINE,
	.needs = NEEDS_SETTLED | NEEDS_API,
	.can = can_restart_node,
	.guard = repair_check_kubelet,
	.each = restart_node,
	.stops = true,
};

#include <string.h>
#include <unistd.h>

#include "base/pattern.h"
#include "base/strs.h"
#include "cmd.h"
#include "config_init_kubeadm.h"
#include "config_render.h"
#include "hosted/hosted.h"
#include "inventory/inventory.h"
#include "inventory/write.h"
#include "kubeadm/addons.h"
#include "kubeadm/releases.h"
#include "session/session.h"
#include "apply/judge.h"
#include "term/term.h"

struct init_opts {
	const char *vip, *load_balancer, *version, *name, *pod_subnet, *service_subnet;
	const char *hosted_by, *kubeadm_config;
	struct strs workers, etcd;
	int plugin;
	bool full, fast_failover;
};

static const char *const plugins[] = { "flannel", "calico", "cilium", "none", NULL };

static const struct cli_opt opts[] = {
	OPT_STR(struct init_opts, vip, 0, "vip", "ADDRESS",
		"the virtual IP (VIP): an unused address in the nodes' subnet"),
	OPT_STR(struct init_opts, load_balancer, 0, "load-balancer", "HOST[:PORT]",
		"use this external load balancer, and no VIP (default port: 6443)"),
	OPT_STRS(struct init_opts, workers, 0, "workers", "USER@HOST...",
		 "the workers, separated by spaces or commas"),
	OPT_STRS(struct init_opts, etcd, 0, "etcd", "USER@HOST...",
		 "machines that run only etcd (default: the control-plane nodes run it)"),
	OPT_STR(struct init_opts, name, 0, "name", "NAME",
		"name of the cluster (default: kubernetes)"),
	OPT_STR(struct init_opts, version, 0, "kubernetes-version", "VERSION",
		"the release of Kubernetes, such as v1.36 or v1.36.2"),
	OPT_STR(struct init_opts, pod_subnet, 0, "pod-subnet", "SUBNET",
		"address range for pods (default: 10.244.0.0/16, with a network plugin)"),
	OPT_STR(struct init_opts, service_subnet, 0, "service-subnet", "SUBNET",
		"address range for Services (default: 10.96.0.0/12, if it fits the nodes)"),
	OPT_STR(struct init_opts, kubeadm_config, 0, "kubeadm-config", "FILE",
		"use this kubeadm file, with its endpoint, subnets, name and release"),
	OPT_CHOICE(struct init_opts, plugin, 0, "network-plugin", plugins,
		   "the network plugin that apply installs (default: flannel)"),
	OPT_STR(struct init_opts, hosted_by, 0, "hosted-by", "FILE",
		"host its control plane in the cluster of this hactl.yaml, at a free port"),
	OPT_FLAG(struct init_opts, fast_failover, 0, "fast-failover",
		 "run a proxy on every node, and move traffic and pods off a dead node sooner"),
	OPT_FLAG(struct init_opts, full, 0, "full", "describe every field"),
	OPT_END,
};

static void split(const char *list, struct strs *out)
{
	auto_free char *copy = MUST(strdup(list));
	char *save = NULL;

	for (char *word = strtok_r(copy, ", ", &save); word; word = strtok_r(NULL, ", ", &save))
		strs_add(out, word);
}

/* Refuses what 'config validate' or 'config render' would. */
static int check_result(const struct buf *text, struct strs *warnings, struct err *err)
{
	auto_inventory struct inventory inv = { 0 };
	auto_verdict struct verdict verdict = { 0 };

	if (inventory_parse("hactl.yaml", buf_str(text), text->len, &inv, err) < 0)
		return -1;
	apply_judge_alone(&inv, &verdict);
	auto_free char *errors = strs_join(&verdict.errors, "\n");

	if (verdict.errors.n)
		return err_set(err, ERR_CONFIG, "%s", errors);
	for (size_t i = 0; i < inv.warnings.n; i++) /* without "hactl.yaml:line:column: " */
		strs_add(warnings, strchr(inv.warnings.v[i], ' ') + 1);
	strs_add_all(warnings, &verdict.warnings);
	return inv.hosted.config ? 0 : config_rehearse(&inv, err);
}

static int choose_endpoint(struct run *r, struct err *err)
{
	const char *host = r->inv->endpoint_host;
	int port;

	if (!inventory_has_outside(r->inv))
		return err_set(err, ERR_CONFIG,
			       "--hosted-by: %s has no endpoint, and a hosted cluster needs one; "
			       "give that cluster a VIP or a load balancer",
			       r->inv->path);
	port = cluster_open(r, err) < 0 ? -1 : hosted_find_port(r, err);
	if (port > 0)
		*(char **)r->data = buf_text(strchr(host, ':') ? "[%s]:%d" : "%s:%d", host, port);
	return port < 0 ? -1 : 0;
}

/* Asks the management cluster. The caller frees *endpoint. */
static int find_endpoint(const struct inventory_init *o, char **operands, char **endpoint,
			 struct err *err)
{
	const struct session s = {
		.command = "config init",
		.part = session_ask_control_plane,
		.recipe = choose_endpoint,
		.data = endpoint,
		.not_hosted = true,
		.quiet = true,
	};

	if (*operands || o->vip)
		return err_set(err, ERR_USAGE,
			       "a hosted cluster has no VIP and no control-plane nodes; name its "
			       "workers with --workers");
	if (o->load_balancer)
		return err_set(err, ERR_USAGE,
			       "a hosted cluster is behind its management cluster's endpoint; "
			       "remove --load-balancer");
	if (o->fast_failover)
		return err_set(err, ERR_USAGE,
			       "a hosted cluster cannot have a proxy on every node; remove "
			       "--fast-failover");
	if (!o->name)
		return err_set(err, ERR_USAGE, "missing --name; each hosted cluster needs its own");
	return session(&(struct session_opts){ .config = o->hosted_by }, &s, err);
}

static int check_hosts(char *const *hosts, struct err *err)
{
	for (; hosts && *hosts; hosts++)
		if (pattern_matches("@(*.@(ini|y?(a)ml|json|txt)|?(*/)@(hosts|inventory))", *hosts,
				    0) &&
		    access(*hosts, F_OK) == 0)
			return err_set(err, ERR_USAGE, "'%s' is a file; name the hosts themselves",
				       *hosts);
	return 0;
}

/* Returns NULL if the cluster can have it. */
static const char *why_no_local_api(const struct inventory_init *o)
{
	if (!releases_has_slices(o->version))
		return "it needs Kubernetes 1.21";
	if (!strcmp(o->plugin, "cilium"))
		return "it may break Cilium's policies for the entity kube-apiserver";
	return NULL;
}

static void print_notes(const struct inventory_init *o, bool has_nodes)
{
	if (!has_nodes && !o->hosted_by)
		fputs("hactl: warning: the nodes 192.0.2.11 to 192.0.2.13 are examples; name your "
		      "hosts in the command, or edit the file\n",
		      stderr);
	if (has_nodes && !o->vip && !o->load_balancer)
		fputs("hactl: note: the cluster gets a proxy on every node (loadBalancer: local), "
		      "and kubectl a context for each API server; for one address that fails over, "
		      "use --vip or --load-balancer\n",
		      stderr);
	if (o->fast_failover)
		fputs("hactl: note: with these timers, a node that only stalls loses its traffic, "
		      "and then its pods\n",
		      stderr);
	if (o->fast_failover && why_no_local_api(o))
		fprintf(stderr, "hactl: note: skipped failover.localAPI: %s\n",
			why_no_local_api(o));
}

static void print_warning(const char *text)
{
	term_printf(stderr, "hactl: warning: %.*s\n", (int)strcspn(text, "\n"), text);
}

static int print_file(const struct inventory_init *in, const struct init_kubeadm *k,
		      struct err *err)
{
	auto_strs struct strs warnings = STRS_INIT;
	auto_buf struct buf out = BUF_INIT;

	if (inventory_write_new(in, &out, err) < 0)
		return -1;
	if (k->note)
		term_printf(stderr, "hactl: note: %s\n", k->note);
	if (check_result(&out, &warnings, err) < 0) {
		auto_free char *why = TAKE(err->msg);

		err_clear(err);
		return err_set(err, ERR_CONFIG,
			       "cannot write a valid hactl.yaml; change the options%s\n%s",
			       in->kubeadm_config ? " or the kubeadm file" : "", why);
	}
	fputs(buf_str(&out), stdout);
	print_notes(in, in->control_plane);
	for (size_t i = 0; i < k->report.n; i++)
		print_warning(k->report.v[i].text);
	for (size_t i = 0; i < warnings.n; i++)
		print_warning(warnings.v[i]);
	return 0;
}

static int run(const void *data, char **operands, struct err *err)
{
	const struct init_opts *o = data;
	auto_strs struct strs control_plane = STRS_INIT, workers = STRS_INIT, ranges = STRS_INIT,
			      etcd = STRS_INIT;
	auto_init_kubeadm struct init_kubeadm kubeadm = { .note = NULL };
	auto_free char *endpoint = NULL;

	if (check_hosts(operands, err) < 0 || check_hosts(o->workers.v, err) < 0 ||
	    check_hosts(o->etcd.v, err) < 0)
		return -1;
	if (o->workers.n && !*operands && !o->hosted_by)
		return err_set(err, ERR_USAGE,
			       "all hosts after --workers are workers; name the control-plane "
			       "nodes first");
	if (o->etcd.n && !*operands)
		return err_set(err, ERR_USAGE,
			       "all hosts after --etcd are etcd machines; name the control-plane "
			       "nodes first");
	for (size_t i = 0; i < o->etcd.n; i++)
		split(o->etcd.v[i], &etcd);
	for (size_t i = 0; i < o->workers.n; i++)
		split(o->workers.v[i], &workers);
	for (char **host = operands; *host; host++)
		if (**host)
			split(*host, &ranges);
		else
			strs_add(&ranges, ""); /* an empty variable is an error */
	for (size_t i = 0; i < ranges.n; i++)
		if (inventory_expand_range(ranges.v[i], &control_plane, err) < 0)
			return -1;
	struct inventory_init in = {
		.vip = o->vip,
		.load_balancer = o->load_balancer,
		.version = o->version,
		.name = o->name,
		.pod_subnet = o->pod_subnet,
		.service_subnet = o->service_subnet,
		.kubeadm_config = o->kubeadm_config,
		.plugin = plugins[o->plugin],
		.control_plane = (const char *const *)control_plane.v,
		.workers = (const char *const *)workers.v,
		.etcd = (const char *const *)etcd.v,
		.hosted_by = o->hosted_by,
		.full = o->full,
		.fast_failover = o->fast_failover,
	};

	if ((o->kubeadm_config && init_kubeadm_take(&kubeadm, &control_plane, &in, err) < 0) ||
	    (o->hosted_by && find_endpoint(&in, operands, &endpoint, err) < 0))
		return -1;
	in.endpoint = endpoint ?: in.endpoint;
	in.local_api = o->fast_failover && !why_no_local_api(&in);
	return print_file(&in, &kubeadm, err);
}

const struct cli_cmd config_init = {
	.name = "init",
	.summary = "print a hactl.yaml for the hosts you name",
	.description = "Name the nodes' own addresses, which the cluster uses. If SSH reaches a "
		       "node at another one, for example through NAT, add it to the node in the "
		       "file: sshAddress: ADDRESS.\n\n"
		       "A range such as root@10.0.0.11-13 names three nodes. It can have up to 256 "
		       "addresses, and counts in hexadecimal for IPv6.\n\n"
		       "--kubeadm-config reads v1beta1 to v1beta4. An IP address in "
		       "controlPlaneEndpoint becomes the VIP, and a DNS name an external load "
		       "balancer, unless you use --vip or --load-balancer. With a relative path, "
		       "save hactl.yaml in the current directory.\n\n"
		       "If the file would not pass 'config validate' and 'config render', hactl "
		       "prints only the errors, with exit status 3.\n\n"
		       "The file has only what differs from the defaults. Without workers, it has "
		       "schedulable: true.\n\n"
		       "With nodes but no --vip or --load-balancer, the file has loadBalancer: "
		       "local and no endpoint. The nodes can then be in different subnets.\n\n"
		       "--fast-failover sets loadBalancer: local, nodeTimeout: 16s, evictAfter: "
		       "30s and, except with cilium or before 1.21, localAPI. A node that only "
		       "stalls then also loses its traffic, and later its pods.",
	.examples =
		"hactl config init --vip 10.0.0.9 --pod-subnet 10.244.0.0/16 m1 m2 m3 >hactl.yaml\n"
		"hactl config init --vip 10.0.0.9 ops@m1 ops@m2 ops@m3 --workers ops@w1 ops@w2\n"
		"hactl config init --load-balancer 10.0.1.5 --kubernetes-version 1.36 "
		"10.0.0.11-13\n"
		"hactl config init --kubeadm-config kubeadm.yaml root@10.0.0.11-13 >hactl.yaml\n"
		"hactl config init --fast-failover 10.0.1.11 10.0.2.11 10.0.3.11\n"
		"hactl config init --hosted-by ../prod/hactl.yaml --name team-a --workers ops@a1",
	.operands = "[USER@HOST...]",
	.max_operands = -1,
	.opts = opts,
	.opts_size = sizeof(struct init_opts),
	.run = run,
};

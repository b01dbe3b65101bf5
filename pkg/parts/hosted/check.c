/* Refuses a guest that cannot work, before anything changes. */
#include <string.h>

#include "cause/cause.h"
#include "hosted/parts.h"
#include "kit/kit.h"
#include "tmpl/tmpl.h"

#define NEEDS_MIB 700 /* a replica, and some room */
#define PULL_MS (20 * 60 * 1000)

int hosted_check_workers(const struct run *r, struct err *err)
{
	const struct kube_nodes *all = &r->hosts->now->members;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		for (const struct kube_node *k = all->v; k < all->v + all->n; k++)
			if (n->remote && *k->internal_ip &&
			    address_same(n->address, k->internal_ip))
				return err_set(err, ERR_CONFIG,
					       "%s is the node %s of the management cluster; a "
					       "machine can be in only one cluster, so remove it "
					       "from %s",
					       n->name, k->name, r->inv->path);
	return 0;
}

static int check_memory(const struct hosted *g, struct node *host, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	long mib;

	if (hosted_run(g, host,
		       "awk '$1 == \"MemAvailable:\" { print int($2 / 1024) }' /proc/meminfo", &res,
		       err) < 0)
		return -1;
	mib = strtol(buf_str(&res.out), NULL, 10);
	if (mib < NEEDS_MIB)
		PROBLEM(&g->run->all, "host-memory-low",
			"the host %s has %ld MiB of free memory, and a replica needs %d\n"
			"give the hosts more memory, or reset another hosted cluster",
			host->name, mib, NEEDS_MIB);
	return 0;
}

static int check_host(const struct hosted *g, struct node *host, struct err *err)
{
	auto_free char *has = buf_text(" %s", host->facts.guests ? host->facts.guests : ""),
		       *name = buf_text(" %s ", g->name);

	if (!host->remote) {
		PROBLEM(&g->run->all, "host-unreachable",
			"the host %s is unreachable\n"
			"start it, or remove it from the management cluster",
			host->name);
		return 0;
	}
	if (strstr(has, name))
		PROBLEM(&g->run->all, "hosted-data-left",
			"the host %s has %s of an earlier cluster with this name\n"
			"choose another name, or delete that with 'hactl reset'",
			host->name, g->dir);
	return check_memory(g, host, err) < 0 ? -1 : hosted_check_firewall(g, host, err);
}

static bool misses_vip(const struct inventory *own, const struct inventory *hosts)
{
	auto_free char *former = address_of_url(hosts->former_endpoint ?: "");

	if (*former && address_same(own->endpoint_host, former))
		return false;
	return hosts->vip.provider == INV_VIP_KEEPALIVED &&
	       address_same(own->endpoint_host, own->endpoint_host) &&
	       !address_same(own->endpoint_host, hosts->vip.address) &&
	       !(hosts->vip.second && address_same(own->endpoint_host, hosts->vip.second));
}

/* Like hosted_who_has_port(), for the ports that are usual on a control-plane node. */
static char *who_will_have_port(const struct inventory *hosts, int first)
{
	const int taken[] = { 2379,
			      2380,
			      2381,
			      10248,
			      10250,
			      10257,
			      10259,
			      hosts->endpoint_port,
			      inventory_inside(hosts).port,
			      hosts->load_balancer == INV_LB_HAPROXY ? 6443 : 0 };

	for (size_t i = 0; i < countof(taken); i++)
		if (taken[i] >= first && taken[i] < first + HOSTED_PORTS)
			return buf_text("the management cluster, at port %d", taken[i]);
	return hosted_who_reserves_port(first);
}

int hosted_check_endpoint(const struct inventory *own, const struct inventory *hosts,
			  struct err *err)
{
	auto_free char *who = who_will_have_port(hosts, own->endpoint_port);

	if (who)
		return err_set(err, ERR_CONFIG,
			       "the endpoint in %s needs the ports %d to %d, which are in use by "
			       "%s; choose another, such as 7443",
			       own->path, own->endpoint_port, own->endpoint_port + HOSTED_PORTS - 1,
			       who);
	if (misses_vip(own, hosts))
		return err_set(err, ERR_CONFIG,
			       "the endpoint %s is not at the management cluster's VIP; use %s, or "
			       "a name for it",
			       own->endpoint, hosts->vip.address);
	return 0;
}

static void check_settings(const struct hosted *g, const json_t *settings)
{
	static const char *const fields[] = { "etcd/external/endpoints", "certificatesDir",
					      "etcd/local/dataDir" };
	const struct inventory *own = g->run->inv, *hosts = g->hosts->inv;

	for (size_t i = 0; i < countof(fields); i++) {
		auto_free char *path = plane_show_key(fields[i]);

		if (!plane_is_default(settings, fields[i]))
			PROBLEM(&g->run->all, "hosted-field-unusable",
				"a hosted cluster has its own etcd and its keys in a Secret, so it "
				"cannot use %s\n"
				"remove it from the kubeadm file",
				path);
	}
	if (misses_vip(own, hosts))
		PROBLEM(&g->run->all, "hosted-endpoint-wrong",
			"the endpoint %s is not at the management cluster's VIP\n"
			"use %s, or a name for it",
			own->endpoint, hosts->vip.address);
}

static int look(struct node *all, struct err *err)
{
	struct hosted *g = all->run->hosted;
	auto_json json_t *guests = hosted_summarize(g->hosts->now->api, err);
	auto_free char *who = guests ? hosted_who_has_port(g->hosts, guests, g->port) : NULL;

	if (!guests ||
	    hosted_check_release(g, kube_text(g->wish->settings, "kubernetesVersion"), err) < 0)
		return -1;
	problem_forget(all->run);
	if (who)
		PROBLEM(all, "hosted-port-in-use",
			"the ports %d to %d are in use by %s\n"
			"choose another port for the endpoint; 'hactl config init --hosted-by "
			"FILE' finds a free one",
			g->port, g->port + HOSTED_PORTS - 1, who);
	check_settings(g, g->wish->settings);
	for (struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (hosted_is_host(n) && check_host(g, n, err) < 0)
			return -1;
	return 0;
}

STEP(check_hosts, .name = "hosts-check", .doing = "checking the hosts", .check = look);

/* ---- images ---- */

static int pull_on(struct node *host, struct err *err)
{
	const char *socket = host->facts.cri_socket;
	auto_free char *url = buf_text("%s%s", socket && *socket == '/' ? "unix://" : "",
				       socket ? socket : "");
	const struct remote_var vars[] = { { "images", host->run->guest->hosted->images },
					   { "socket", url },
					   { NULL, NULL } };
	const struct remote_cmd cmd = { .script = tmpl_text("hosted-images.sh"),
					.vars = vars,
					.timeout_ms = PULL_MS };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_run(host->remote, &cmd, &res, err) < 0)
		return err_wrap(err, "%s", host->name);
	if (!res.status)
		return 0;
	auto_free char *said = buf_text("%.*s", (int)strcspn(buf_str(&res.err), "\n"),
					buf_str(&res.err)),
		       *why = cause_explain_pull(said);

	return err_set(err, ERR_FAILED, "%s: %s%s", host->name, why,
		       cause_of_pull(said) ?
			       "" :
			       "; check the version, imageRepository and hostedBy.balancerImage");
}

static bool has_arch(const struct node *host, const char *arch)
{
	auto_free char *label = buf_text("kubernetes.io/arch=%s", arch);

	return strs_has(&cluster_member(host->run, host->name)->labels, label);
}

int hosted_import(struct hosted *g, struct kit *k, const char *version, struct err *err)
{
	if (!k || (!k->is_loose && strcmp(k->kubernetes, version) != 0))
		return 0;
	if (!k->is_loose && kit_check(k, err) < 0)
		return -1;
	for (struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (hosted_is_reached(n) && (k->is_loose || has_arch(n, k->arch)) &&
		    kit_import_images(n, k, err) < 0)
			return -1;
	return 0;
}

int hosted_pull(struct hosted *g, const struct hosted_wish *wish, struct err *err)
{
	auto_json json_t *pods = hosted_make_pods(g, wish, err);
	auto_buf struct buf images = BUF_INIT;
	const char *name;
	int rc;

	if (!pods)
		return -1;
	buf_puts(&images, g->run->inv->hosted.balancer_image);
	PLANE_EACH(name, pods)
		buf_printf(&images, " %s",
			   kube_text(json_array_get(json_find(json_object_get(pods, name),
							      "spec.containers"),
						    0),
				     "image"));
	g->images = buf_str(&images);
	rc = run_each(g->hosts, hosted_is_reached, 0, pull_on, err);
	g->images = NULL;
	return rc;
}

static int look_images(struct node *all, struct err *err)
{
	return hosted_pull(all->run->hosted, all->run->hosted->wish, err);
}

STEP(pull_images, .name = "hosts-images", .doing = "pulling images on the hosts",
     .check = look_images, .live = true);

static int run_with(struct run *r, const struct hosted_wish *wish, run_work *step, struct err *err)
{
	int rc = 0;

	r->hosted->wish = wish;
	if (!json_object_size(r->hosted->objects[HOSTED_RECORD]))
		rc = step(&r->all, err);
	r->hosted->wish = NULL;
	return rc;
}

int hosted_find_problems(struct run *r, const struct hosted_wish *wish, struct err *err)
{
	return run_with(r, wish, check_hosts, err);
}

int hosted_check(struct run *r, const struct hosted_wish *wish, struct err *err)
{
	if (hosted_find_problems(r, wish, err) < 0 || problem_stop(r, err) < 0)
		return -1;
	return r->kit ? 0 : run_with(r, wish, pull_images, err);
}

int hosted_supply(struct run *r, const struct hosted_wish *wish, struct err *err)
{
	if (hosted_import(r->hosted, r->kit, kube_text(wish->settings, "kubernetesVersion"), err) <
	    0)
		return -1;
	return run_with(r, wish, pull_images, err);
}

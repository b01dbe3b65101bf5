/* The order of the tests: a link is tested only if those that it needs work. */
#include <ctype.h>
#include <string.h>

#include "cluster/live.h"
#include "kube/daemon.h"
#include "kube/policy.h"
#include "kubeadm/addons.h"
#include "pki/pki.h"
#include "verify/parts.h"
#include "yaml/json.h"

#define START_MS 60000 /* at least, for a pod */
#define DNS_SERVICE "/api/v1/namespaces/kube-system/services/kube-dns"

static bool has_pod(const struct node *n)
{
	return verify_pod_of(n)->node;
}

/* Pods would wait in vain for a node that is down. why is its reason, or NULL. */
static bool can_run_pods(const struct node *n, const char *why)
{
	if (!why)
		return true;
	if (strstr(why, "NetworkReady=false") && !*n->facts.cni)
		PROBLEM(n, "no-network-plugin",
			"cannot start pods: no network plugin is installed\n"
			"set networkPlugin in %s, and run 'hactl apply'; if the cluster has one, "
			"check its pod on this node",
			n->run->inv->path);
	else
		PROBLEM(n, "pods-need-ready-node",
			"cannot start pods, because it is not Ready: %s\n"
			"run 'hactl status'",
			why);
	return false;
}

static int choose_nodes(struct verify *v, struct err *err)
{
	struct run *r = v->run;

	cluster_forget_members(r);
	auto_json json_t *down = live_list_down(r, err);

	if (!down)
		return -1;
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		const struct kube_node *k = cluster_member(r, n->name);

		if (v->only_api && (!k || (!v->api && (n->is_excused || !n->remote))))
			continue; /* it joins later, or was broken before the change */
		if (n->target && (!k || !n->remote))
			PROBLEM(n, "not-verified",
				"was not tested, because %s\n"
				"run 'hactl status'",
				k ? "hactl cannot reach it" : "it is not in the cluster");
		else if (k && n->remote && can_run_pods(n, kube_why_unready(down, n->name)))
			verify_pod_of(n)->node = n;
	}
	return 0;
}

/* Does not wait to see whether other nodes are down. */
static int choose_some(struct verify *v, struct err *err)
{
	struct run *r = v->run;
	int witnesses = v->witnesses;

	if (cluster_read_members_again(r, err) < 0)
		return -1;
	auto_err struct err ignored = ERR_INIT;
	auto_json json_t *unready = live_list_unready(r, &ignored);

	for (struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		bool is_ready = unready && !kube_why_unready(unready, n->name);

		if (!n->remote || n->failed || n->leaving || !cluster_lists(n))
			continue;
		if (v->tests(n) && (is_ready || !live_is_down(n, LIVE_READY)))
			verify_pod_of(n)->node = n;
		else if (!v->tests(n) && is_ready && witnesses-- > 0)
			*verify_pod_of(n) = (struct verify_pod){ .node = n, .is_witness = true };
	}
	return 0;
}

int verify_find_image(struct verify_pod *p, struct err *err)
{
	if (verify_run(p, "image", "", err) < 0)
		return -1;
	free(p->image);
	p->image = MUST(strndup(p->said.data + 1, strcspn(p->said.data + 1, "\n")));
	if (*p->image)
		return 0;
	return err_set(err, ERR_FAILED,
		       "cannot test pods; install bash, nsenter, and ctr or crictl");
}

static int look_image(struct node *n, struct err *err)
{
	const struct verify *v = n->run->verify;
	struct verify_pod *p = verify_pod_of(n);

	if (node_facts(n, err) == 0 && verify_find_image(p, err) == 0) {
		if (!p->is_witness && !v->only_api)
			*verify_neighbor_of(
				n) = (struct verify_pod){ .node = n, .image = strs_copy(p->image) };
		return 0;
	}
	if (!v->tests || !p->image)
		return -1;
	if (!p->is_witness)
		run_warn(n, "%s", err->msg);
	err_clear(err);
	verify_pod_release(p);
	return 0;
}

STEP(find_image, .name = "verify-image", .doing = "looking for the pause image",
     .check = look_image);

static void show_wait(struct verify *v)
{
	verify_each(v, p)
		if (!p->address && p->why) {
			run_saw("%s: %s", p->node->name, p->why);
			cluster_watch_pods(p->node, &p->crash);
		}
}

/* Witnesses get only a short time once the others run. */
static bool must_wait(const struct verify *v, int64_t *end_ms)
{
	bool has_witness = false;

	verify_each_and_neighbor(v,
				 p) if (!p->address && !p->has_ended && !p->is_witness) return true;
	else has_witness |= !p->address && !p->has_ended;
	*end_ms = *end_ms ?: clock_ms() + VERIFY_GLANCE_MS;
	return has_witness && clock_ms() < *end_ms;
}

static void judge_pod(const struct verify *v, const struct verify_pod *p)
{
	const char *why = p->why ?: "it was deleted";

	if (p->is_witness)
		run_warn(p->node, "a pod does not start: %.400s; run 'hactl repair %s'", why,
			 p->node->name);
	else if (p->lacks_room && (v->tests || p != verify_pod_of(p->node)))
		run_warn(p->node, "some pods are not checked, because the node is full");
	else if (!problem_find(p->node, "pod-does-not-start"))
		PROBLEM(p->node, "pod-does-not-start",
			"a pod does not start: %.600s\n"
			"check the network plugin's pod, and 'journalctl -u kubelet' on "
			"the node",
			why);
}

static int look_pods(struct node *all, struct err *err)
{
	struct verify *v = all->run->verify;
	struct clock_poll poll = clock_poll_start(v->patience_ms > START_MS ? v->patience_ms :
									      START_MS,
						  300);
	int64_t end_ms = 0;
	int rc;

	while ((rc = verify_read_pods(v, err)) == 0 && must_wait(v, &end_ms) &&
	       run_pause(v->run, &poll))
		show_wait(v);
	verify_each_and_neighbor(v, p) if (rc == 0 && !p->address) judge_pod(v, p);
	return rc;
}

STEP(await_pods, .name = "verify-pods", .doing = "starting a pod on each node", .check = look_pods);

static int look_create(struct node *all, struct err *err)
{
	return verify_delete(all->run->verify, err) < 0 ? -1 : verify_create(all->run->verify, err);
}

STEP(create_pods, .name = "verify-create", .doing = "creating the test's pods",
     .check = look_create);

static int start_pods(struct verify *v, struct err *err)
{
	if (create_pods(&v->run->all, err) < 0)
		return -1;
	if (v->meanwhile && TAKE(v->meanwhile)(v->run, err) < 0)
		return -1;
	return await_pods(&v->run->all, err);
}

static int look_serve(struct node *n, struct err *err)
{
	return verify_pod_of(n)->address ? verify_run(verify_pod_of(n), "serve", "", err) : 0;
}

STEP(serve, .name = "verify-serve", .doing = "starting a server in its pod", .check = look_serve);

static int look_end(struct node *all, struct err *err)
{
	remote_interrupt(false);
	return verify_delete(all->run->verify, err);
}

STEP(end, .name = "verify-end", .doing = "deleting the test's pods", .check = look_end,
     .cleanup = true);

/* Returns 1 if the link works, or if a policy may forbid it and the test excuses that. */
static int try_link(struct verify *v, int (*link)(struct verify *v, struct err *err),
		    const char *works, struct err *err)
{
	struct run *r = v->run;
	size_t before = r->now->nproblems;

	if (link(v, err) < 0)
		return -1;
	if (r->now->nproblems == before) {
		if (!v->tests)
			run_note(&r->all, "%s", works);
		return 1;
	}
	if (!v->policy || link == verify_logs)
		return 0;
	if (!v->tests) {
		run_note(&r->all, "%s may forbid the test's connections", v->policy);
		return 0;
	}
	problem_forget_from(r, before);
	run_warn(&r->all, "not checked whether %s, because %s may forbid that", works, v->policy);
	return 1;
}

static int try_api(struct verify *v, struct err *err)
{
	return try_link(v, verify_api_link,
			v->api ? "pods reach the proxy on each node" :
				 "pods reach the Service kubernetes on each node",
			err);
}

/* Users may install their own kube-proxy or DNS later. */
static int find_addons(const struct verify *v, bool *has_services, bool *has_dns, struct err *err)
{
	struct kube *k = v->run->now->api;

	*has_services = *has_dns = true;
	if (!v->tests)
		return 0;
	auto_json json_t *sets = kube_list_daemons(k, err),
			 *dns = sets ? kube_get(k, DNS_SERVICE, err) : NULL;

	*has_services = kube_has_daemon(sets, kube_is_proxy) ||
			kube_has_daemon(sets, kube_is_plugin);
	*has_dns = json_object_size(dns) || !kubeadm_omits(v->run->documents, "dns");
	if (dns && !(*has_services && *has_dns))
		run_note(&v->run->all, "%s not checked, because the cluster has no %s",
			 *has_services ? "DNS is" : "Services and DNS are",
			 *has_services ? "Service kube-dns" : "kube-proxy");
	return dns ? 0 : -1;
}

static int try_services(struct verify *v, struct err *err)
{
	bool has_services, has_dns;
	int works = 1;

	if (find_addons(v, &has_services, &has_dns, err) < 0)
		return -1;
	if (!has_services)
		return 1;
	if (v->service)
		works = try_link(v, verify_service, "a Service answers on each node", err);
	if (works > 0 && v->local_service)
		works = try_link(v, verify_local_service, "a Service answers within each node",
				 err);
	if (works > 0 && v->run->inv->failover.local_api)
		works = try_api(v, err);
	return works > 0 && has_dns ? try_link(v, verify_dns, "DNS answers on each node", err) :
				      works;
}

static int find_policy(struct verify *v, struct err *err)
{
	struct kube_policies found = { 0 };
	int rc = kube_find_system_policies(v->run->now->api, VERIFY_LABEL, &found, err);

	v->policy = TAKE(found.any);
	kube_policies_release(&found);
	if (v->policy && v->tests && v->patience_ms > VERIFY_GLANCE_MS)
		v->patience_ms = VERIFY_GLANCE_MS;
	return rc;
}

/* Other work does not fail for a node that enforces no policy while the cluster has none. */
static int try_policy(struct verify *v, struct err *err)
{
	struct cluster *now = v->run->now;
	size_t before = now->nproblems;
	int rc = verify_begin_policy(v, err);

	if (rc > 0)
		rc = try_link(v, verify_policy, "a NetworkPolicy is enforced on each node", err);
	if (!v->tests || v->has_policies)
		return rc;
	for (const struct problem *p = now->problems + before; p < now->problems + now->nproblems;
	     p++)
		run_warn(p->node, "%s; %s", p->text, p->fix);
	problem_forget_from(v->run, before);
	return rc;
}

static bool is_tested(const struct node *n)
{
	return has_pod(n) && !verify_pod_of(n)->is_witness;
}

static int try_links(struct verify *v, struct err *err)
{
	struct run *r = v->run;
	int running = 0, tested = 0, works = 1;

	if (run_each(r, has_pod, 0, find_image, err) < 0)
		return -1;
	if (!run_any(r, is_tested))
		return 0;
	if (start_pods(v, err) < 0 || run_each(r, has_pod, 0, serve, err) < 0)
		return -1;
	verify_each(v, p) {
		running += p->address != NULL;
		tested += p->address && !p->is_witness;
	}
	if (!tested)
		return 0;
	if (v->only_api)
		return try_api(v, err) < 0 ? -1 : 0;
	if (find_policy(v, err) < 0)
		return -1;
	if (!v->tests)
		run_note(&r->all, "started a pod on %d node%s", running, running == 1 ? "" : "s");
	if (running > 1)
		works = try_link(v, verify_network, "pods reach each other across nodes", err);
	if (works > 0)
		works = try_services(v, err);
	if (works > 0)
		works = try_policy(v, err);
	return works < 0 || try_link(v, verify_logs, "logs work through each API server", err) < 0 ?
		       -1 :
		       0;
}

int verify_judge(struct run *r, const char *next, struct err *err)
{
	size_t n = problem_count_faults(r);

	problem_tell(r);
	return n ? err_set(err, ERR_UNHEALTHY,
			   "the cluster does not work for pods: found %zu problem%s%s%s", n,
			   n == 1 ? "" : "s", *next ? "; " : "", next) :
		   0;
}

static int test(struct verify *v, struct err *err)
{
	int rc;

	if (pki_random_text(v->id, sizeof(v->id) - 1, err) < 0 ||
	    (v->tests ? choose_some(v, err) : choose_nodes(v, err)) < 0)
		return -1;
	for (char *c = v->id; *c; c++)
		*c = (char)tolower((unsigned char)*c);
	rc = try_links(v, err);
	if (end(&v->run->all, err) < 0 || rc < 0)
		return -1;
	return run_stopped(v->run) ?
		       err_set(err, ERR_INTERRUPTED, "interrupted while verifying the cluster") :
		       0;
}

void verify_pod_release(struct verify_pod *p)
{
	free(p->image), free(p->name), free(p->uid), free(p->address), free(p->why);
	buf_release(&p->said);
	cluster_crash_release(&p->crash);
	*p = (struct verify_pod){ .node = NULL };
}

int verify_test(struct verify *v, struct err *err)
{
	struct run *r = v->run;
	int rc;

	v->pods = MUST(calloc(2 * r->n + 1, sizeof(*v->pods)));
	run_phase(r, "verify");
	r->verify = v;
	rc = test(v, err);
	r->verify = NULL;
	verify_each_and_neighbor(v, p) verify_pod_release(p);
	free(v->pods);
	free(v->service);
	free(v->local_service);
	free(v->api);
	free(v->policy);
	return rc;
}

static int run_test(struct verify *v, struct err *err)
{
	problem_forget(v->run);
	return verify_test(v, err) < 0 ? -1 : verify_judge(v->run, "", err);
}

int verify_cluster(struct run *r, int patience_ms, struct err *err)
{
	return run_test(&(struct verify){ .run = r, .patience_ms = patience_ms }, err);
}

int verify_api(struct run *r, const char *endpoint, int patience_ms, struct err *err)
{
	struct verify v = { .run = r, .patience_ms = patience_ms, .only_api = true };

	v.api = endpoint ? strs_copy(endpoint) : NULL;
	return run_test(&v, err);
}

int verify_targets(struct run *r, int patience_ms, struct err *err)
{
	return verify_test(
		&(struct verify){ .run = r, .patience_ms = patience_ms, .tests = run_target }, err);
}

/* The order of the tests: a link is tested only if those that it needs work. */
#define _GNU_SOURCE
#include <ctype.h>
#include <string.h>

#include "cluster/live.h"
#include "pki/pki.h"
#include "verify/parts.h"
#include "yaml/json.h"

#define START_MS 60000 /* at least, for a pod */

static struct verify_pod *pod_of(const struct node *n)
{
	return &n->run->verify->pods[n - n->run->nodes];
}

static bool has_pod(const struct node *n)
{
	return pod_of(n)->node;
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
			pod_of(n)->node = n;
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
		       "cannot find the pause image with ctr or crictl; install one of them");
}

static int look_image(struct node *n, struct err *err)
{
	return node_facts(n, err) < 0 ? -1 : verify_find_image(pod_of(n), err);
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

static int look_pods(struct node *all, struct err *err)
{
	struct verify *v = all->run->verify;
	struct clock_poll poll = clock_poll_start(v->patience_ms > START_MS ? v->patience_ms :
									      START_MS,
						  300);
	int waiting;

	if (verify_delete(v, err) < 0 || verify_create(v, err) < 0)
		return -1;
	while ((waiting = verify_read_pods(v, err)) > 0 && run_pause(v->run, &poll))
		show_wait(v);
	verify_each(v, p)
		if (waiting > 0 && !p->address)
			PROBLEM(p->node, "pod-does-not-start",
				"a pod does not start: %.400s\n"
				"check the network plugin's pod, and 'journalctl -u kubelet' on "
				"the node",
				p->why ? p->why : "it was deleted");
	return waiting < 0 ? -1 : 0;
}

STEP(start_pods, .name = "verify-pods", .doing = "starting a pod on each node", .check = look_pods);

static int look_serve(struct node *n, struct err *err)
{
	return pod_of(n)->address ? verify_run(pod_of(n), "serve", "", err) : 0;
}

STEP(serve, .name = "verify-serve", .doing = "starting a server in its pod", .check = look_serve);

static int look_end(struct node *all, struct err *err)
{
	remote_interrupt(false);
	return verify_delete(all->run->verify, err);
}

STEP(end, .name = "verify-end", .doing = "deleting the test's pods", .check = look_end,
     .cleanup = true);

/* Returns 1 if the link works. */
static int try_link(struct verify *v, int (*link)(struct verify *v, struct err *err),
		    const char *works, struct err *err)
{
	size_t before = problem_count(v->run);

	if (link(v, err) < 0)
		return -1;
	if (problem_count(v->run) > before)
		return 0;
	run_note(&v->run->all, "%s", works);
	return 1;
}

static int try_api(struct verify *v, struct err *err)
{
	return try_link(v, verify_api_link,
			v->api ? "pods reach the proxy on each node" :
				 "pods reach the Service kubernetes on each node",
			err);
}

static int try_links(struct verify *v, struct err *err)
{
	struct run *r = v->run;
	int running = 0, works = 1;

	if (run_each(r, has_pod, 0, find_image, err) < 0 || start_pods(&r->all, err) < 0 ||
	    run_each(r, has_pod, 0, serve, err) < 0)
		return -1;
	verify_each(v, p)
		running += p->address != NULL;
	if (!running)
		return 0;
	if (v->only_api)
		return try_api(v, err) < 0 ? -1 : 0;
	run_note(&r->all, "started a pod on %d node%s", running, running == 1 ? "" : "s");
	if (running > 1)
		works = try_link(v, verify_network, "pods reach each other across nodes", err);
	if (works > 0)
		works = try_link(v, verify_service, "a Service answers on each node", err);
	if (works > 0 && r->inv->failover.local_api)
		works = try_api(v, err);
	if (works > 0)
		works = try_link(v, verify_dns, "DNS answers on each node", err);
	return works < 0 || try_link(v, verify_logs, "logs work through each API server", err) < 0 ?
		       -1 :
		       0;
}

static int judge(struct run *r, struct err *err)
{
	size_t n = problem_count_faults(r);

	if (run_stopped(r))
		return err_set(err, ERR_INTERRUPTED, "interrupted while verifying the cluster");
	problem_tell(r);
	return n ? err_set(err, ERR_UNHEALTHY,
			   "the cluster does not work for pods: found %zu problem%s", n,
			   n == 1 ? "" : "s") :
		   0;
}

static int test(struct verify *v, struct err *err)
{
	bool has_any = false;
	int rc;

	if (pki_random_text(v->id, sizeof(v->id) - 1, err) < 0 || choose_nodes(v, err) < 0)
		return -1;
	for (char *c = v->id; *c; c++)
		*c = (char)tolower((unsigned char)*c);
	verify_each(v, p)
		has_any = true;
	rc = has_any ? try_links(v, err) : 0;
	return end(&v->run->all, err) < 0 || rc < 0 ? -1 : judge(v->run, err);
}

void verify_pod_release(struct verify_pod *p)
{
	free(p->image), free(p->name), free(p->uid), free(p->address), free(p->why);
	buf_release(&p->said);
	cluster_crash_release(&p->crash);
}

static int run_test(struct verify *v, struct err *err)
{
	struct run *r = v->run;
	int rc;

	v->pods = MUST(calloc(r->n + 1, sizeof(*v->pods)));
	run_phase(r, "verify");
	problem_forget(r);
	r->verify = v;
	rc = test(v, err);
	r->verify = NULL;
	verify_each(v, p)
		verify_pod_release(p);
	free(v->pods);
	free(v->service);
	free(v->api);
	return rc;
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

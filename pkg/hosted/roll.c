/* Gives a guest's pods other settings, keys or images, one host at a time. */
#define _GNU_SOURCE
#include <string.h>

#include "hosted/parts.h"

#define END_MS 60000
#define CHECKS_MS 1500 /* until HAProxy has seen that an API server is back */

static const json_t *revision_of(const json_t *set)
{
	return json_find(set, "spec.template.metadata.labels." HOSTED_REVISION);
}

/* Takes the body. */
static int put_set(struct hosted *g, enum hosted_object set, json_t *body, bool always,
		   struct err *err)
{
	if (always || !json_equal(revision_of(body), revision_of(g->objects[set])))
		return hosted_put(g, set, body, err);
	json_decref(body);
	return 0;
}

int hosted_balance(struct hosted *g, struct err *err)
{
	return put_set(g, HOSTED_BALANCER, hosted_describe_balancer(g), false, err);
}

bool hosted_is_balanced(const struct hosted *g)
{
	auto_json json_t *body = hosted_describe_balancer(g);

	return json_equal(revision_of(body), revision_of(g->objects[HOSTED_BALANCER]));
}

static json_t *first_container(const json_t *pod)
{
	return json_array_get(json_find(pod, "spec.containers"), 0);
}

/* A newer kubeadm on the hosts would choose another etcd. */
static void keep_etcd(const struct hosted *g, const json_t *settings, json_t *pods)
{
	json_t *image = json_object_get(first_container(json_find(g->objects[HOSTED_ETCD],
								  "spec.template")),
					"image");

	if (image && !strcmp(hosted_text(g, "version"), kube_text(settings, "kubernetesVersion")))
		json_object_set(first_container(json_object_get(pods, "etcd")), "image", image);
}

int hosted_store(struct hosted *g, const struct hosted_wish *wish, struct err *err)
{
	auto_json json_t *present = hosted_files(g), *pods = hosted_make_pods(g, wish, err);
	auto_free char *settings = MUST(json_dumps(wish->settings, JSON_COMPACT));

	if (!pods)
		return -1;
	keep_etcd(g, wish->settings, pods);
	if ((wish->files && !json_equal(present, wish->files) &&
	     hosted_put(g, HOSTED_FILES, hosted_pack(wish->files), err) < 0) ||
	    hosted_make_keys(g, wish, err) < 0)
		return -1;
	for (enum hosted_object set = HOSTED_ETCD; set <= HOSTED_PLANE; set++)
		if (put_set(g, set, hosted_describe(g, set, pods), wish->restarts, err) < 0)
			return -1;
	if (wish->restarts && hosted_put(g, HOSTED_BALANCER, hosted_describe_balancer(g), err) < 0)
		return -1;
	return hosted_note(g,
			   json_pack("{s:s, s:s, s:s}", "patches", hosted_patches(g), "settings",
				     settings, "version",
				     kube_text(wish->settings, "kubernetesVersion")),
			   err);
}

/* ---- the round ---- */

/* Returns when the pod is gone. Its DaemonSet starts the next one. */
static int end_pod(const struct hosted *g, enum hosted_object set, const struct node *host,
		   const json_t *pod, struct err *err)
{
	auto_free char *path = buf_text("/api/v1/namespaces/%s/pods/%s", g->space,
					json_find_text(pod, "metadata.name"));
	struct clock_poll poll = run_poll(g->run, END_MS, 250);

	if (pod && kube_delete(g->hosts->now->api, path, err) < 0)
		return -1;
	do {
		auto_json json_t *now = pod ? kube_get(g->hosts->now->api, path, err) :
					      json_object();

		if (!json_object_size(now))
			return now ? 0 : -1;
	} while (run_pause(g->run, &poll));
	return err_set(err, ERR_FAILED, "%s: the pod of %s does not end; check the host's kubelet",
		       host->name, hosted_object_name(set));
}

/* The API server goes before its etcd, so that clients have left by then. */
static int roll_host(struct hosted *g, struct node *host, bool always, bool *is_broken,
		     struct err *err)
{
	auto_json json_t *pods = hosted_list_pods(g, err);
	const json_t *etcd = hosted_pod_on(pods, HOSTED_ETCD, host),
		     *plane = hosted_pod_on(pods, HOSTED_PLANE, host);
	bool ends_etcd = always || (etcd && !hosted_is_current(g, HOSTED_ETCD, etcd));
	bool ends_plane = ends_etcd || (plane && !hosted_is_current(g, HOSTED_PLANE, plane));
	struct clock_poll checks = run_poll(g->run, CHECKS_MS, CHECKS_MS);

	if (!pods)
		return -1;
	if (ends_plane &&
	    (hosted_spare(g, host, err) < 0 || end_pod(g, HOSTED_PLANE, host, plane, err) < 0))
		return -1;
	if (ends_etcd && end_pod(g, HOSTED_ETCD, host, etcd, err) < 0)
		return -1;
	if (hosted_await(g, HOSTED_ETCD, host, err) < 0 ||
	    hosted_await(g, HOSTED_PLANE, host, err) < 0) {
		*is_broken = err->kind == ERR_UNHEALTHY;
		return -1;
	}
	checks.deadline_ms = ends_plane ? clock_ms() + CHECKS_MS : 0;
	while (run_pause(g->run, &checks))
		;
	if (ends_plane)
		run_note(&g->run->all, "replaced the replica on %s", host->name);
	return 0;
}

/* Broken replicas go first, and etcd's leader last. */
static int roll(struct hosted *g, bool always, bool *is_broken, struct err *err)
{
	auto_hosted_view struct hosted_view view;

	hosted_look(g, &view);
	for (int turn = 0; turn < 3; turn++)
		for (const struct hosted_replica *r = view.v; r < view.v + view.n; r++) {
			int rank = r->api_fault ? 0 : r->etcd.id == view.etcd.leader ? 2 : 1;

			if (rank == turn && roll_host(g, r->host, always, is_broken, err) < 0)
				return -1;
		}
	return 0;
}

static int check_hosts(const struct hosted *g, struct err *err)
{
	for (const struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (hosted_is_on(g, n) && !n->remote)
			return err_set(
				err, ERR_UNHEALTHY,
				"the host %s is unreachable; start it, or remove it from the "
				"management cluster",
				n->name);
	for (const struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (hosted_is_on(g, n) && hosted_count(g) < 3)
			return hosted_check_spare(g, n, err);
	return 0;
}

int hosted_change(struct hosted *g, const struct hosted_wish *wish, bool *is_broken,
		  struct err *err)
{
	if (hosted_check_whole(g, err) < 0 || check_hosts(g, err) < 0 ||
	    hosted_check_release(g, kube_text(wish->settings, "kubernetesVersion"), err) < 0)
		return -1;
	for (int i = 0; i < HOSTED_OBJECTS; i++) {
		json_decref(g->earlier[i]);
		g->earlier[i] = json_incref(g->objects[i]);
	}
	return hosted_store(g, wish, err) < 0 ? -1 : roll(g, wish->restarts, is_broken, err);
}

int hosted_revert(struct hosted *g, struct err *err)
{
	bool is_broken = false;

	if (!g->earlier[HOSTED_RECORD])
		return 0;
	for (enum hosted_object i = HOSTED_RECORD; i <= HOSTED_PLANE; i++) {
		const char *field = i < HOSTED_ETCD ? "data" : "spec";

		if (g->earlier[i] != g->objects[i] &&
		    hosted_put(g, i,
			       json_pack("{s:O*}", field, json_object_get(g->earlier[i], field)),
			       err) < 0)
			return -1;
	}
	json_decref(TAKE(g->earlier[HOSTED_RECORD]));
	return roll(g, false, &is_broken, err);
}

int hosted_mark(struct hosted *g, const char *field, bool is_on, struct err *err)
{
	return hosted_note(g, json_pack("{s:s}", field, is_on ? "yes" : ""), err);
}

bool hosted_is_down(const struct hosted *g)
{
	auto_hosted_view struct hosted_view view;

	hosted_look(g, &view);
	for (size_t i = 0; i < view.n; i++)
		if (!view.v[i].api_fault)
			return false;
	return view.n;
}

static int revive(struct node *all, struct err *err)
{
	struct hosted *g = all->run->hosted;
	bool is_broken = false;

	all->run->opt.allows_outage = true;
	return hosted_change(g, g->wish, &is_broken, err);
}

STEP(revive_all, .name = "hosted-revive",
     .doing = "starting the control plane with the settings of the files",
     .action = "start the control plane with the settings of the files",
     .done = "started the control plane with the settings of the files", .apply = revive);

int hosted_revive(struct run *r, const struct hosted_wish *wish, struct err *err)
{
	int rc;

	r->hosted->wish = wish;
	rc = revive_all(&r->all, err);
	r->hosted->wish = NULL;
	return rc;
}

int hosted_is_outdated(const struct hosted *g, struct err *err)
{
	auto_json json_t *pods = hosted_list_pods(g, err);

	for (const struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		for (enum hosted_object set = HOSTED_ETCD; set <= HOSTED_PLANE; set++) {
			const json_t *pod = hosted_pod_on(pods, set, n);

			if (pod && !hosted_is_current(g, set, pod))
				return 1;
		}
	return pods ? 0 : -1;
}

/* Gives a guest's pods other settings, keys or images, one host at a time. */
#include <string.h>

#include "hosted/parts.h"

#define END_MS 60000
#define HOOK_MS 3000 /* the shutdown delay that etcd's preStop hook covers */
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
	auto_json json_t *runs = hosted_settings(g);
	auto_strs struct strs keys = STRS_INIT;

	hosted_list_changes(runs, settings, &keys);
	for (size_t i = 0; i < keys.n; i++)
		if (plane_matches(keys.v[i], "@(kubernetesVersion|?(etcd/local/)image*)"))
			return;
	if (image)
		json_object_set(first_container(json_object_get(pods, "etcd")), "image", image);
}

static int store(struct hosted *g, const struct hosted_wish *wish, struct err *err)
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
	if (hosted_note(g,
			json_pack("{s:s, s:s, s:s, s:s}", "patches", hosted_patches(g), "settings",
				  settings, "version",
				  kube_text(wish->settings, "kubernetesVersion"), HOSTED_OWN_PERIOD,
				  hosted_has_own_period(g) ? "yes" : ""),
			err) < 0)
		return -1;
	return hosted_note_kubeadm_file(g, err);
}

/* The operator's checkout may lack a secret file of which the record has the only copy. */
int hosted_store(struct hosted *g, const struct hosted_wish *wish, struct err *err)
{
	auto_json json_t *settings = hosted_complete(wish->settings);
	auto_json json_t *files = hosted_merge_files(g, wish->files);
	struct hosted_wish whole = *wish;

	whole.settings = settings;
	if (hosted_exists(g))
		whole.files = files;
	return store(g, &whole, err);
}

/* ---- the round ---- */

static char *path_of(const struct hosted *g, const json_t *pod)
{
	return buf_text("/api/v1/namespaces/%s/pods/%s", g->space,
			json_find_text(pod, "metadata.name"));
}

/* Its DaemonSet starts the next one when it is gone. pod may be NULL, here and below. */
static int delete_pod(const struct hosted *g, const json_t *pod, struct err *err)
{
	auto_free char *path = path_of(g, pod);

	return pod ? kube_delete(g->hosts->now->api, path, err) : 0;
}

static int is_gone(const struct hosted *g, const json_t *pod, struct err *err)
{
	auto_free char *path = path_of(g, pod);
	auto_json json_t *now = kube_get(g->hosts->now->api, path, err);

	return now ? !json_object_size(now) : -1;
}

/* Returns 1 if the pod goes in that time. */
static int goes(const struct hosted *g, const json_t *pod, struct clock_poll poll, struct err *err)
{
	return pod ? RUN_AWAIT(g->run, &poll, is_gone(g, pod, err)) : 1;
}

static int await_end(const struct hosted *g, enum hosted_object set, const struct node *host,
		     const json_t *pod, struct err *err)
{
	int gone = goes(g, pod, run_poll(g->run, END_MS, 250), err);

	if (gone)
		return gone < 0 ? -1 : 0;
	return err_set(err, ERR_FAILED, "%s: the pod of %s does not end; check the host's kubelet",
		       host->name, hosted_object_name(set));
}

static int shutdown_delay_ms(const json_t *plane)
{
	static const char option[] = "--shutdown-delay-duration=";
	const json_t *word;
	long long ns = 0;

	JSON_EACH(word, json_object_get(first_container(plane), "command"))
		if (json_is_string(word) &&
		    !strncmp(json_string_value(word), option, strlen(option)) &&
		    kubeadm_duration(json_string_value(word) + strlen(option), &ns) < 0)
			ns = 0;
	return ns / 1000000 < END_MS ? ns / 1000000 : END_MS;
}

/*
 * etcd must end after the API server's clients have left, and before the next API server could get
 * ready with it. So its preStop hook runs during the last seconds of the API server's shutdown.
 */
static int end_replica(const struct hosted *g, const struct node *host, const json_t *plane,
		       const json_t *etcd, struct err *err)
{
	int lead_ms = shutdown_delay_ms(plane) - HOOK_MS;

	if (delete_pod(g, plane, err) < 0 ||
	    (lead_ms > 0 && goes(g, plane, clock_poll_start(lead_ms, 250), err) < 0) ||
	    delete_pod(g, etcd, err) < 0 || await_end(g, HOSTED_PLANE, host, plane, err) < 0)
		return -1;
	return await_end(g, HOSTED_ETCD, host, etcd, err);
}

static bool is_due(const struct hosted *g, const struct hosted_round *round, enum hosted_object set,
		   const json_t *pod)
{
	bool always = set == HOSTED_ETCD ? round->restarts_etcd : round->restarts_plane;

	return always || (pod && !hosted_is_current(g, set, pod));
}

/* An API server that is down can always go. So can its etcd, if there are too few to take turns. */
static int make_way(const struct hosted *g, const struct node *host, bool ends_etcd,
		    struct err *err)
{
	auto_hosted_view struct hosted_view view;

	hosted_look(g, &view);
	for (size_t i = 0; i < view.n && view.is_settled; i++)
		if (view.v[i].host == host && view.v[i].api_fault && (!ends_etcd || view.n < 3))
			return 0;
	return hosted_spare(g, host, err);
}

static int prove(const struct hosted *g, struct node *host, struct proof *proof, struct err *err)
{
	if (hosted_await(g, HOSTED_ETCD, host, err) < 0 ||
	    hosted_await(g, HOSTED_PLANE, host, err) < 0)
		return -1;
	return proof ? proof_server(proof, host, err) : 0;
}

static int roll_host(struct hosted *g, struct node *host, struct hosted_round *round,
		     struct err *err)
{
	auto_json json_t *pods = hosted_list_pods(g, err);
	const json_t *etcd = hosted_pod_on(pods, HOSTED_ETCD, host),
		     *plane = hosted_pod_on(pods, HOSTED_PLANE, host);
	bool ends_etcd = is_due(g, round, HOSTED_ETCD, etcd);
	bool ends_plane = ends_etcd || is_due(g, round, HOSTED_PLANE, plane);
	struct clock_poll checks = run_poll(g->run, CHECKS_MS, CHECKS_MS);

	if (!pods)
		return -1;
	if (ends_plane && (make_way(g, host, ends_etcd, err) < 0 ||
			   end_replica(g, host, plane, ends_etcd ? etcd : NULL, err) < 0))
		return -1;
	if (prove(g, host, round->proof, err) < 0) {
		round->is_broken = err->kind == ERR_UNHEALTHY;
		return -1;
	}
	checks.deadline_ms = ends_plane ? clock_ms() + CHECKS_MS : 0;
	RUN_AWAIT(g->run, &checks, false);
	if (ends_plane)
		run_note(&g->run->all, "replaced the replica on %s", host->name);
	return 0;
}

/* Without a quorum, no member gets ready before the next one has started. */
static int restart_leaderless(const struct hosted *g, const struct hosted_view *view,
			      struct hosted_round *round, struct err *err)
{
	for (size_t i = 0; i < view->n; i++)
		if (!view->is_settled || !view->v[i].etcd_fault || !view->v[i].api_fault)
			return 0;
	auto_json json_t *pods = hosted_list_pods(g, err);

	if (!pods)
		return -1;
	for (const struct hosted_replica *r = view->v; r < view->v + view->n; r++) {
		const json_t *pod = hosted_pod_on(pods, HOSTED_ETCD, r->host);

		if (is_due(g, round, HOSTED_ETCD, pod) &&
		    (delete_pod(g, pod, err) < 0 ||
		     await_end(g, HOSTED_ETCD, r->host, pod, err) < 0))
			return -1;
	}
	round->restarts_etcd = false;
	return 0;
}

/* Broken replicas go first, and etcd's leader last. */
int hosted_roll(struct hosted *g, struct hosted_round *round, struct err *err)
{
	auto_hosted_view struct hosted_view view;

	hosted_look(g, &view);
	if (restart_leaderless(g, &view, round, err) < 0)
		return -1;
	for (int turn = 0; turn < 3; turn++)
		for (const struct hosted_replica *r = view.v; r < view.v + view.n; r++) {
			int rank = r->api_fault ? 0 : r->etcd.id == view.etcd.leader ? 2 : 1;

			if (rank == turn && roll_host(g, r->host, round, err) < 0)
				return -1;
		}
	return 0;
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
	return view.n && view.is_settled;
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

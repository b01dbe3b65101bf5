/* Creates a guest's control plane, starts it with other data, and removes it. */
#include <string.h>

#include "hosted/parts.h"
#include "tmpl/tmpl.h"

#define SCRUB_MS (15 * 60 * 1000)
#define GONE_MS (3 * 60 * 1000)
#define SNAPSHOTS "/var/lib/hactl/snapshots/hosted/"

static int wait_for_endpoint(struct hosted *g, struct err *err)
{
	struct clock_poll poll = run_poll(g->run, HOSTED_START_MS, 250);
	auto_kube struct kube *api = hosted_open_api(g, err);

	if (!api)
		return -1;
	if (RUN_RETRY(g->run, &poll, kube_healthy(api, 2000, err), err) < 0)
		return err_wrap(err, "the API servers run, but the endpoint does not answer");
	return 0;
}

static int await_all(struct hosted *g, enum hosted_object set, struct err *err)
{
	for (struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (hosted_is_on(g, n) && hosted_await(g, set, n, err) < 0)
			return -1;
	return 0;
}

/* ---- the beginning ---- */

/* The first members stay the same if this is repeated. */
static int begin(struct hosted *g, struct err *err)
{
	const struct inventory *inv = g->run->inv;
	auto_strs struct strs members = STRS_INIT;

	if (json_find(g->objects[HOSTED_NAMESPACE], "metadata.deletionTimestamp"))
		return err_set(
			err, ERR_FAILED,
			"the namespace %s is being deleted; run 'hactl reset' to finish that",
			g->space);
	if (!json_object_size(g->objects[HOSTED_NAMESPACE]) &&
	    hosted_put(g, HOSTED_NAMESPACE, json_object(), err) < 0)
		return -1;
	if (hosted_note(g,
			json_pack("{s:s, s:s, s:s*}", "endpoint", inv->endpoint, "balancerImage",
				  inv->hosted.balancer_image, HOSTED_CHOICES, g->wish->choices),
			err) < 0)
		return -1;
	for (const struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++) {
		auto_free char *url = hosted_peer_url(g, n);

		if (hosted_is_host(n))
			strs_printf(&members, "%s=%s", n->name, url);
	}
	return *hosted_text(g, "ETCD_INITIAL_CLUSTER") ?
		       0 :
		       hosted_note_members(g, &members, true, err);
}

/* Pods of an interrupted run may have settings that do not work. */
static int drop_outdated(struct hosted *g, struct err *err)
{
	int is_outdated = hosted_is_outdated(g, err);

	return is_outdated <= 0 ? is_outdated : hosted_stop(g, err);
}

static int start(struct hosted *g, struct err *err)
{
	bool is_broken = false;

	if (hosted_change(g, g->wish, &is_broken, err) < 0 || drop_outdated(g, err) < 0)
		return -1;
	for (struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++) {
		auto_free char *url = hosted_peer_url(g, n);

		if (strstr(hosted_text(g, "ETCD_INITIAL_CLUSTER"), url) &&
		    hosted_label(g, n, true, err) < 0)
			return -1;
	}
	if (hosted_balance(g, err) < 0 || await_all(g, HOSTED_ETCD, err) < 0)
		return -1;
	/* or a member with an emptied directory would start a second cluster */
	return hosted_note(g, json_pack("{s:s}", "ETCD_INITIAL_CLUSTER_STATE", "existing"), err);
}

static int check_create(struct node *all, struct err *)
{
	return run_done_if(hosted_exists(all->run->hosted),
			   "the management cluster has no record of it");
}

static int create(struct node *all, struct err *err)
{
	struct hosted *g = all->run->hosted;

	if (begin(g, err) < 0 || hosted_open_ports(g, err) < 0 || start(g, err) < 0)
		return -1;
	run_progress(all, "hosted-create", "waiting for the API servers");
	if (await_all(g, HOSTED_PLANE, err) < 0 || await_all(g, HOSTED_BALANCER, err) < 0 ||
	    wait_for_endpoint(g, err) < 0 || hosted_fill(g, g->wish->settings, err) < 0 ||
	    hosted_note(g, json_pack("{s:s}", "complete", "yes"), err) < 0)
		return -1;
	return hosted_connect(all->run, err);
}

int hosted_create(struct run *r, const struct hosted_wish *wish, struct err *err)
{
	static const struct step step = {
		.name = "hosted-create",
		.doing = "creating the hosted control plane",
		.action = "create the hosted control plane",
		.done = "created the hosted control plane",
		.check = check_create,
		.apply = create,
	};
	int rc;

	r->hosted->wish = wish;
	rc = run_step(&r->all, &step, err);
	r->hosted->wish = NULL;
	return rc;
}

/* ---- other data ---- */

int hosted_stop(struct hosted *g, struct err *err)
{
	struct node *const end = g->hosts->nodes + g->hosts->n;

	for (struct node *n = g->hosts->nodes; n < end; n++)
		if (hosted_label(g, n, false, err) < 0)
			return -1;
	for (struct node *n = g->hosts->nodes; n < end; n++)
		if (hosted_clear(g, n, err) < 0)
			return -1;
	return 0;
}

int hosted_start_alone(struct hosted *g, struct node *host, struct err *err)
{
	if (hosted_label(g, host, true, err) < 0 || hosted_await(g, HOSTED_ETCD, host, err) < 0 ||
	    hosted_await(g, HOSTED_PLANE, host, err) < 0)
		return -1;
	return wait_for_endpoint(g, err);
}

static int scrub(struct node *all, struct err *err)
{
	const struct hosted *g = all->run->hosted;
	auto_hosted_view struct hosted_view view;

	hosted_look_at_etcd(g, &view);
	for (const struct hosted_replica *r = view.v; r < view.v + view.n; r++) {
		auto_kube struct kube *k = hosted_open_etcd(g, r->host, err);

		if (!k || hosted_spare(g, r->host, err) < 0 ||
		    etcd_compact(k, SCRUB_MS, r->etcd.revision, err) < 0 ||
		    etcd_defragment(k, SCRUB_MS, err) < 0)
			return err_wrap(err, "%s", r->host->name);
	}
	return 0;
}

STEP(scrub_all, .name = "defragment", .doing = "defragmenting etcd", .action = "defragment etcd",
     .done = "defragmented etcd", .apply = scrub);

int hosted_scrub(struct run *r, struct err *err)
{
	return scrub_all(&r->all, err);
}

/* ---- the end ---- */

static int check_removed(struct node *all, struct err *err)
{
	struct hosted *g = all->run->hosted;
	auto_strs struct strs names = STRS_INIT;

	for (struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (n->remote && node_facts(n, err) < 0)
			return -1;
	hosted_list_names(g->hosts, &names);
	if (hosted_read(g, err) < 0)
		return -1;
	return run_done_if(!json_object_size(g->objects[HOSTED_NAMESPACE]) &&
				   !strs_has(&names, g->name) && !hosted_count(g),
			   "its namespace, or its data on a host, still exists");
}

/* No kubelet would confirm that they have ended. */
static int abandon_pods(const struct hosted *g, struct err *err)
{
	for (const struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++) {
		auto_free char *path =
			buf_text("/api/v1/namespaces/%s/"
				 "pods?gracePeriodSeconds=0&fieldSelector=spec.nodeName%%3D%s",
				 g->space, n->name);

		if (n->remote || !hosted_is_host(n))
			continue;
		run_warn(&g->run->all,
			 "the host %s is unreachable, and keeps %s and " SNAPSHOTS
			 "%s; delete them if it comes back",
			 n->name, g->dir, g->name);
		if (kube_delete(g->hosts->now->api, path, err) < 0)
			return -1;
	}
	return 0;
}

static int delete_namespace(struct hosted *g, struct err *err)
{
	auto_free char *path = kube_path("/api/v1/namespaces/", g->space);
	struct clock_poll poll = run_poll(g->run, GONE_MS, 500);

	if (!json_find(g->objects[HOSTED_NAMESPACE], "metadata.deletionTimestamp") &&
	    kube_delete(g->hosts->now->api, path, err) < 0)
		return -1;
	if (abandon_pods(g, err) < 0)
		return -1;
	do {
		auto_json json_t *space = kube_get(g->hosts->now->api, path, err);

		if (!json_object_size(space))
			return space ? 0 : -1;
	} while (run_pause(g->run, &poll));
	return err_set(err, ERR_FAILED,
		       "the namespace %s does not go; check 'kubectl describe namespace %s' in the "
		       "management cluster",
		       g->space, g->space);
}

/* Only the record shows that the ports of the file's endpoint are this guest's. */
static int close_ports(const struct hosted *g, struct err *err)
{
	for (const struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (*hosted_text(g, "endpoint") && hosted_close_ports(g, n, err) < 0)
			return -1;
	return 0;
}

/* Comes before the record goes, which shows that they are not the remains of a lost cluster. */
static int delete_snapshots(const struct hosted *g, struct err *err)
{
	auto_free char *script = buf_text("%sdelete_snapshots " SNAPSHOTS "\"${dir##*/}\"",
					  tmpl_text("state.sh"));

	for (struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (n->remote && hosted_exists(g) && hosted_run(g, n, script, NULL, err) < 0)
			return -1;
	return 0;
}

static int remove_all(struct node *all, struct err *err)
{
	struct hosted *g = all->run->hosted;
	auto_free char *script =
		buf_text("%sdelete_guest \"$dir\" || exit\n"
			 "rm -rf /var/log/pods/\"$space\"_* /var/log/containers/*_\"$space\"_*\n"
			 "rm -f /var/lib/hactl/maintenance/*.\"${dir##*/}\".result "
			 "/run/hactl-maintenance/*.\"${dir##*/}\".*\n"
			 "rmdir \"${dir%%/*}\" 2>/dev/null || :",
			 tmpl_text("state.sh"));

	if (hosted_stop(g, err) < 0 || close_ports(g, err) < 0 || delete_snapshots(g, err) < 0 ||
	    delete_namespace(g, err) < 0)
		return -1;
	for (struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++) {
		n->stale = true;
		if (n->remote && hosted_run(g, n, script, NULL, err) < 0)
			return -1;
	}
	return 0;
}

STEP(remove_plane, .name = "hosted-remove", .doing = "removing the hosted control plane",
     .action = "remove the hosted control plane", .done = "removed the hosted control plane",
     .check = check_removed, .apply = remove_all);

int hosted_remove(struct run *r, struct err *err)
{
	return remove_plane(&r->all, err);
}

/* Gives kube-proxy its settings. A node's rules stay in the kernel while its pod is replaced. */
#include <string.h>

#include "cluster/live.h"
#include "kube/object.h"
#include "settings/parts.h"

#define PODS "/api/v1/namespaces/kube-system/pods"
#define START_MS 120000
#define FIRST_CALM_MS 6000 /* it has no probes, and a bad setting ends it within seconds */

static json_t *list_pods(struct run *r, struct err *err)
{
	return kube_get(r->now->api, PODS "?labelSelector=k8s-app%3Dkube-proxy", err);
}

/* Returns the pod that has replaced one, or NULL. Borrowed. */
static const json_t *find_next(const json_t *pods, const json_t *old)
{
	const json_t *pod;

	JSON_EACH(pod, json_object_get(pods, "items"))
		if (json_equal(json_find(pod, "spec.nodeName"), json_find(old, "spec.nodeName")) &&
		    !json_equal(json_find(pod, "metadata.uid"), json_find(old, "metadata.uid")))
			return pod;
	return NULL;
}

static int await(struct run *r, const json_t *old, int calm_ms, struct err *err)
{
	struct clock_poll poll = run_poll(r, START_MS, 500);
	int64_t since_ms = 0;

	do {
		auto_json json_t *pods = list_pods(r, err);
		const json_t *pod = find_next(pods, old),
			     *status = json_array_get(json_find(pod, "status.containerStatuses"),
						      0);
		auto_free char *fault = kube_pod_fault(r->now->api, pod, 0);

		if (!pods)
			return -1;
		if (fault) {
			r->settings->has_broken = true;
			return err_set(err, ERR_UNHEALTHY, "%s", fault);
		}
		run_saw("the new pod is %s", pod ? json_find_text(pod, "status.phase") : "missing");
		since_ms = !json_is_true(json_find(status, "ready")) ? 0 :
			   since_ms                                  ? since_ms :
								       clock_ms();
		if (since_ms && clock_ms() - since_ms >= calm_ms)
			return 0;
	} while (run_pause(r, &poll));
	return err_set(err, ERR_UNHEALTHY,
		       "no new pod of kube-proxy starts; check 'kubectl -n kube-system get pods'");
}

static int replace(struct run *r, const json_t *pod, int calm_ms, struct err *err)
{
	auto_free char *path = kube_path(PODS "/", json_find_text(pod, "metadata.name"));

	return kube_delete(r->now->api, path, err) < 0 ? -1 : await(r, pod, calm_ms, err);
}

struct kubelet {
	const struct node *from;
	const char *address;
};

static bool is_silent(void *ctx)
{
	const struct kubelet *k = ctx;
	auto_err struct err ignored = ERR_INIT;

	return cluster_knock(k->from, k->address, run_plane(k->from->run)->kubelet_port,
			     &ignored) == 0;
}

/* The API lists a node as Ready for a while after it has failed. */
static bool is_absent(const struct run *r, const char *name)
{
	const struct node *n = run_node(r, name);

	if (!n || n->remote)
		return n && n->skipped;
	return live_lasts(r, is_silent, &(struct kubelet){ r->now->seed, n->address ?: name });
}

int settings_restart_proxy(struct run *r, struct err *err)
{
	auto_json json_t *pods = list_pods(r, err), *down = pods ? live_list_down(r, err) : NULL;
	int calm_ms = r->opt.patience_ms ? 0 : FIRST_CALM_MS;
	const json_t *pod;

	if (!down)
		return -1;
	JSON_EACH(pod, json_object_get(pods, "items")) {
		const char *node = json_find_text(pod, "spec.nodeName");
		const char *why = kube_why_unready(down, node);

		if (!cluster_member(r, node) || (why && !strstr(why, "NetworkReady=false")) ||
		    is_absent(r, node))
			continue; /* it reads the ConfigMap when it starts again */
		if (replace(r, pod, calm_ms, err) < 0)
			return err_wrap(err, "%s", node);
		calm_ms = 0;
	}
	return 0;
}

bool settings_is_proxy_pending(const struct settings *s)
{
	for (size_t i = 0; i < s->pending.n; i++)
		if (plane_doc_of(s->pending.v[i]) == PLANE_PROXY)
			return true;
	return false;
}

static void show_proxy(struct node *all)
{
	const struct settings *s = all->run->settings;

	settings_show_doc(all, "ConfigMap kube-proxy", PLANE_PROXY, s->stored, s->target);
}

static int check_proxy(struct node *all, struct err *)
{
	const struct settings *s = all->run->settings;

	for (size_t i = 0; i < s->keys.n; i++) {
		auto_free char *text = plane_describe(s->stored, s->target, s->keys.v[i]);

		if (plane_doc_of(s->keys.v[i]) == PLANE_PROXY &&
		    !plane_agree(s->stored, s->target, s->keys.v[i]))
			run_todo(all, "%s", text);
	}
	run_show(all, show_proxy);
	return settings_docs_agree(s->stored, s->target, PLANE_PROXY) &&
	       !settings_is_proxy_pending(s);
}

static int apply_proxy(struct node *all, struct err *err)
{
	struct run *r = all->run;

	if (settings_mark(r, err) < 0 ||
	    settings_store_doc(r, PLANE_PROXY, r->settings->target, err) < 0)
		return -1;
	r->settings->has_new_proxy = true;
	return settings_restart_proxy(r, err) < 0 ? -1 : settings_unmark_proxy(r, err);
}

STEP(change_proxy, .name = "proxy-settings", .doing = "restarting kube-proxy with its new settings",
     .action = "restart kube-proxy with its new settings",
     .done = "restarted kube-proxy with its new settings", .check = check_proxy,
     .apply = apply_proxy);

int settings_change_proxy(struct run *r, struct err *err)
{
	return change_proxy(&r->all, err);
}

/* A guest's replicas: where they are, whether they serve, and whether one can be spared. */
#include <string.h>

#include "cluster/live.h"
#include "ha/ha.h"
#include "hosted/parts.h"

#define ANSWER_MS 2000
#define MOVE_MS 8000

bool hosted_is_host(const struct node *n)
{
	const struct kube_node *k = cluster_member(n->run, n->name);

	return n->inv->control_plane && k && k->control_plane && !n->leaving;
}

bool hosted_is_reached(const struct node *n)
{
	return n->remote && hosted_is_host(n);
}

const char *hosted_address(const struct node *host)
{
	const struct kube_node *k = cluster_member(host->run, host->name);

	return k && *k->internal_ip ? k->internal_ip : host->inv->address;
}

bool hosted_is_on(const struct hosted *g, const struct node *host)
{
	const struct kube_node *k = cluster_member(g->hosts, host->name);
	auto_free char *label = buf_text("%s=", g->label);

	return k && strs_has(&k->labels, label);
}

int hosted_label(struct hosted *g, const struct node *host, bool is_on, struct err *err)
{
	auto_free char *path = kube_path("/api/v1/nodes/", host->name);

	if (hosted_is_on(g, host) == is_on)
		return 0;
	if (kube_patch(g->hosts->now->api, path,
		       json_pack("{s:{s:{s:s?}}}", "metadata", "labels", g->label,
				 is_on ? "" : NULL),
		       err) < 0)
		return -1;
	return cluster_read_members_again(g->hosts, err);
}

int hosted_run(const struct hosted *g, struct node *host, const char *script,
	       struct remote_result *res, struct err *err)
{
	const struct remote_var vars[] = { { "dir", g->dir },
					   { "space", g->space },
					   { NULL, NULL } };
	const struct remote_cmd cmd = { .script = script, .vars = vars };

	return remote_check(host->remote, &cmd, res, err) < 0 ? err_wrap(err, "%s", host->name) : 0;
}

int hosted_set_data_aside(const struct hosted *g, struct node *host, struct err *err)
{
	return hosted_run(g, host,
			  "[ ! -d \"$dir/etcd/member\" ] || "
			  "mv \"$dir/etcd\" \"$dir/etcd-$(date -u +%Y%m%dT%H%M%SZ)\" || exit\n"
			  "rm -rf \"$dir/etcd\"",
			  NULL, err);
}

/* ---- questions ---- */

struct kube *hosted_open_etcd(const struct hosted *g, struct node *host, struct err *err)
{
	auto_etcd_keys struct etcd_keys keys = { BUF_INIT, BUF_INIT, BUF_INIT };
	const struct kube_dial dial = cluster_dial(host);
	struct kube_config config;

	hosted_read_key(g, "pki/etcd/ca.crt", &keys.ca);
	hosted_read_key(g, "pki/etcd/healthcheck-client.crt", &keys.cert);
	hosted_read_key(g, "pki/etcd/healthcheck-client.key", &keys.key);
	if (kube_config_make("etcd's client certificate", hosted_address(host),
			     g->port + HOSTED_PORT_ETCD, &keys.ca, &keys.cert, &keys.key, &config,
			     err) < 0)
		return NULL;
	return kube_open_config(&config, &dial);
}

/* Each returns NULL if the server answers. The caller frees the reason. */
static char *ask_api(const struct hosted *g, const struct node *host)
{
	auto_err struct err why = ERR_INIT;
	auto_kube struct kube *k = hosted_open_api(g, &why);

	if (k)
		kube_connect_to(k, hosted_address(host), g->port + HOSTED_PORT_API);
	return k && kube_healthy(k, ANSWER_MS, &why) == 0 ? NULL : TAKE(why.msg);
}

static char *ask_etcd(const struct hosted *g, struct hosted_replica *r, struct cluster_etcd *e)
{
	auto_etcd_members struct etcd_members members = { NULL, 0 };
	auto_err struct err why = ERR_INIT;
	auto_kube struct kube *k = hosted_open_etcd(g, r->host, &why);

	if (!k || etcd_state(k, ANSWER_MS, &r->etcd, &why) < 0)
		return TAKE(why.msg);
	if (r->etcd.learner) /* which lists no members */
		return strs_copy("it is a learner");
	if (etcd_list_members(k, ANSWER_MS, &members, &why) < 0)
		return TAKE(why.msg);
	cluster_etcd_add(e, &r->etcd, &members);
	return r->etcd.leader ? NULL : strs_copy("it has no leader");
}

void hosted_glance(const struct hosted *g, struct hosted_view *out)
{
	*out = (struct hosted_view){ .v = MUST(calloc(g->hosts->n + 1, sizeof(*out->v))) };
	for (struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++) {
		struct hosted_replica *r = &out->v[out->n];

		if (!hosted_is_on(g, n))
			continue;
		out->n++;
		r->host = n;
		r->api_fault = n->remote ? ask_api(g, n) : strs_copy("the host was not reached");
		r->etcd_fault = n->remote ? ask_etcd(g, r, &out->etcd) : strs_copy(r->api_fault);
	}
}

/* Time does not bring a host that was not reached, or a vote to a learner. */
static bool are_settled(const struct hosted *g, struct live_wait *w, const struct hosted_view *view,
			bool needs_api)
{
	auto_free char *api = buf_text("%s api", g->name), *etcd = buf_text("%s etcd", g->name);
	bool is_settled = true;

	for (const struct hosted_replica *r = view->v; r < view->v + view->n; r++) {
		if (!r->host->remote || r->etcd.learner)
			continue;
		is_settled &= !needs_api || live_is_settled(w, r->host, api, !r->api_fault);
		is_settled &= live_is_settled(w, r->host, etcd, !r->etcd_fault);
		if (r->etcd_fault || r->api_fault)
			run_saw("%s: %s", r->host->name, r->etcd_fault ?: r->api_fault);
	}
	return is_settled;
}

static void look(const struct hosted *g, bool needs_api, struct hosted_view *out)
{
	struct live_wait w = live_begin(g->hosts);

	for (hosted_glance(g, out); !are_settled(g, &w, out, needs_api); hosted_glance(g, out)) {
		if (!run_pause(g->run, &w.poll))
			return;
		hosted_release_view(out);
	}
	out->is_settled = true;
}

void hosted_look(const struct hosted *g, struct hosted_view *out)
{
	look(g, true, out);
}

void hosted_look_at_etcd(const struct hosted *g, struct hosted_view *out)
{
	look(g, false, out);
}

void hosted_release_view(struct hosted_view *view)
{
	for (size_t i = 0; i < view->n; i++) {
		free(view->v[i].api_fault);
		free(view->v[i].etcd_fault);
	}
	free(view->v);
	cluster_etcd_release(&view->etcd);
	*view = (struct hosted_view){ .n = 0 };
}

static const struct hosted_replica *replica_on(const struct hosted_view *view,
					       const struct node *host)
{
	for (size_t i = 0; i < view->n; i++)
		if (view->v[i].host == host)
			return &view->v[i];
	return NULL;
}

const struct etcd_member *hosted_member_of(const struct hosted_view *view, const struct node *host)
{
	for (size_t i = 0; i < view->etcd.members.n; i++) {
		const struct etcd_member *m = &view->etcd.members.v[i];
		auto_free char *address = address_of_url(m->peer_url);

		if (address_same(address, hosted_address(host)))
			return m;
	}
	return NULL;
}

struct kube *hosted_open_voter(const struct hosted *g, const struct hosted_view *view,
			       const struct node *but, struct err *err)
{
	for (size_t i = 0; i < view->n; i++)
		if (!view->v[i].etcd_fault && view->v[i].host != but)
			return hosted_open_etcd(g, view->v[i].host, err);
	err_set(err, ERR_QUORUM,
		"the etcd of the hosted cluster %s has no quorum; start its hosts, or restore a "
		"snapshot of it",
		g->name);
	return NULL;
}

/* ---- doing without a replica ---- */

static int check_others(const struct hosted *g, const struct hosted_view *view,
			const struct node *host, struct err *err)
{
	const struct hosted_replica *own = replica_on(view, host);

	if (!own || (own->api_fault && own->etcd_fault))
		return 0;
	/* a guest's own run waits for all replicas; the hosts' run only for what this one gives */
	bool is_own_run = g->run != g->hosts;
	bool needs_api = is_own_run || !own->api_fault;
	bool needs_etcd = needs_api || view->etcd.running - 1 <= view->etcd.voting / 2;

	for (const struct hosted_replica *r = view->v; r < view->v + view->n; r++)
		if (r != own && (r->etcd_fault ? needs_etcd : r->api_fault && needs_api))
			return err_set(err, r->etcd_fault ? ERR_QUORUM : ERR_UNHEALTHY,
				       "the hosted cluster %s needs %s: its %s on %s: %s", g->name,
				       host->name, r->etcd_fault ? "etcd" : "API server",
				       r->host->name, r->etcd_fault ? r->etcd_fault : r->api_fault);
	return 0;
}

static int move_leader(const struct hosted *g, const struct hosted_view *view,
		       const struct node *host, struct err *err)
{
	const struct hosted_replica *own = replica_on(view, host);

	for (size_t i = 0; own && own->etcd.id == view->etcd.leader && i < view->n; i++)
		if (&view->v[i] != own && !view->v[i].etcd_fault && !own->etcd_fault) {
			auto_kube struct kube *k = hosted_open_etcd(g, own->host, err);

			return k ? etcd_move_leader(k, MOVE_MS, view->v[i].etcd.id, err) : -1;
		}
	return 0;
}

int hosted_check_spare(const struct hosted *g, const struct node *host, struct err *err)
{
	struct clock_poll poll = run_long_poll(g->run, HOSTED_START_MS, 1000);

	for (;; err_clear(err)) {
		auto_hosted_view struct hosted_view view;

		hosted_look(g, &view);
		const struct hosted_replica *own = replica_on(&view, host);

		if (g->run->opt.allows_outage || !own)
			return 0;
		if (!view.is_settled)
			return err_set(err, ERR_UNHEALTHY,
				       "cannot tell whether the hosted cluster %s needs %s: its "
				       "replicas keep changing; run 'hactl status' for it",
				       g->name, host->name);
		if (view.n < 3 && !own->api_fault && !host->leaving)
			return err_set(err, ERR_QUORUM,
				       "the hosted cluster %s has %zu replica%s, and cannot spare "
				       "one; use --allow-outage to accept that",
				       g->name, view.n, view.n == 1 ? "" : "s");
		if (check_others(g, &view, host, err) == 0)
			return 0;
		if (!run_pause(g->run, &poll))
			return -1;
	}
}

int hosted_spare(const struct hosted *g, const struct node *host, struct err *err)
{
	struct clock_poll poll;

	if (hosted_check_spare(g, host, err) < 0)
		return -1;
	poll = run_poll(g->run, LIVE_LAST_MS, 1000);
	do {
		auto_hosted_view struct hosted_view view;

		err_clear(err);
		hosted_look_at_etcd(g, &view);
		if (move_leader(g, &view, host, err) == 0)
			return 0;
	} while (run_pause(g->run, &poll));
	return -1;
}

/* ---- pods ---- */

json_t *hosted_list_pods(const struct hosted *g, struct err *err)
{
	auto_free char *path = buf_text("/api/v1/namespaces/%s/pods", g->space);

	return kube_get(g->hosts->now->api, path, err);
}

/* A kubelet rejects pods until it has seen its node's label, and they can stay for minutes. */
static bool has_ended(const json_t *pod)
{
	return plane_matches(json_find_text(pod, "status.phase"), "@(Failed|Succeeded)");
}

const json_t *hosted_pod_on(const json_t *pods, enum hosted_object set, const struct node *host)
{
	const json_t *pod;

	JSON_EACH(pod, json_object_get(pods, "items"))
		if (!has_ended(pod) && !strcmp(json_find_text(pod, "spec.nodeName"), host->name) &&
		    !strcmp(json_find_text(pod, "metadata.labels.app"), hosted_object_name(set)))
			return pod;
	return NULL;
}

bool hosted_is_current(const struct hosted *g, enum hosted_object set, const json_t *pod)
{
	return json_equal(json_find(pod, "metadata.labels." HOSTED_REVISION),
			  json_find(g->objects[set],
				    "spec.template.metadata.labels." HOSTED_REVISION));
}

static bool is_ready(const json_t *pod)
{
	const json_t *c;

	JSON_EACH(c, json_find(pod, "status.containerStatuses"))
		if (!json_is_true(json_object_get(c, "ready")))
			return false;
	return json_array_size(json_find(pod, "status.containerStatuses"));
}

int hosted_await(const struct hosted *g, enum hosted_object set, struct node *host, struct err *err)
{
	struct clock_poll poll = run_poll(g->run, HOSTED_START_MS, 500);

	do {
		auto_json json_t *pods = hosted_list_pods(g, err);
		const json_t *pod = hosted_pod_on(pods, set, host);

		if (!pods)
			return -1;
		run_saw("the pod of %s on %s is %s", hosted_object_name(set), host->name,
			pod ? json_find_text(pod, "status.phase") : "missing");
		if (!hosted_is_current(g, set, pod) || json_find(pod, "metadata.deletionTimestamp"))
			continue;
		auto_free char *fault = kube_pod_fault(g->hosts->now->api, pod, 2);

		if (fault)
			return err_set(err, ERR_UNHEALTHY, "%s: %s", host->name, fault);
		if (is_ready(pod))
			return 0;
	} while (run_pause(g->run, &poll));
	return err_set(err, ERR_UNHEALTHY,
		       "%s: the pod of %s is not ready; check 'kubectl -n %s describe pods' in the "
		       "management cluster",
		       host->name, hosted_object_name(set), g->space);
}

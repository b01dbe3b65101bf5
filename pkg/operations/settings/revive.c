/*
 * Repairs a control plane whose API does not answer. The ConfigMaps are out of reach then, so the
 * files alone decide. Only what the API needs changes, and the usual round does the rest.
 */
#include "cluster/etcd.h"
#include "cluster/live.h"
#include "cluster/serve.h"
#include "pki/pki.h"
#include "run/connect.h"
#include "settings/parts.h"
#include "steps/kubeadm.h"

#define API_MS 30000 /* the machines may be starting */
#define MAX_KUBELET (1 << 20)

static bool has_plane(const struct node *n)
{
	const struct facts *f = &n->facts;

	return n->remote && n->target && n->inv->control_plane && f->has_apiserver_manifest &&
	       f->has_admin_conf && !f->interrupted;
}

/* Returns NULL if there is no cluster, or if an interrupted join or restore explains its silence.
 */
static struct node *find_seed(struct run *r)
{
	struct node *seed = NULL;

	for (struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		if (n->inv->control_plane && n->facts.interrupted)
			return NULL;
		if (!seed && has_plane(n))
			seed = n;
	}
	return seed;
}

/* Returns the status of the answer, or 0. n is NULL for the endpoint. */
static int ask(struct run *r, const struct node *n)
{
	const struct kube_request q = { .method = "GET",
					.path = "/api/v1/nodes?limit=1",
					.timeout_ms = 5000 };
	auto_answer struct kube_answer a = { 0 };
	auto_err struct err why = ERR_INIT;
	auto_kube struct kube *own = n ? cluster_open_server(n) : NULL;

	if (kube_request(own ?: r->now->api, &q, &a, &why) < 0)
		run_saw("%s", why.msg);
	else
		run_saw("the API answers with status %d", a.status);
	return a.status;
}

static bool has_api(struct run *r)
{
	struct clock_poll poll = run_poll(r, API_MS, 1000);

	do {
		for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
			if (has_plane(n) && ask(r, n) == 200)
				return true;
	} while (ask(r, NULL) != 200 && run_pause(r, &poll));
	return ask(r, NULL) == 200;
}

static bool is_ready_on_node(const struct node *n)
{
	auto_free char *url = buf_text(strchr(n->address, ':') ? "https://[%s]:%d/readyz" :
								 "https://%s:%d/readyz",
				       n->address, node_plane(n)->api_port);
	const struct remote_var vars[] = { { "url", url }, { NULL, NULL } };
	const struct remote_cmd cmd = {
		.script = "curl -q -gksf --noproxy '*' --max-time 20 \"$url\"", .vars = vars
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err ignored = ERR_INIT;

	return remote_check(n->remote, &cmd, &res, &ignored) == 0 && res.out.len;
}

static bool has_expired(const struct kube *api)
{
	auto_err struct err ignored = ERR_INIT;
	const struct buf *cert, *key;
	int64_t end;

	kube_identity(api, &cert, &key);
	return pki_expiry(ADMIN_CONF, buf_str(cert), cert->len, &end, &ignored) < 0 ||
	       end < time(NULL);
}

/* Returns how many nodes to repair at a time, or 0 if settings are not the cause. Servers that
 * refuse only hactl take turns. Otherwise all go at once, because etcd's members need each other.
 */
static int choose_pace(struct run *r)
{
	if (has_expired(r->now->api) || has_api(r) || run_stopped(r))
		return 0;
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		int status = has_plane(n) ? ask(r, n) : 0;

		if (status == 401 || status == 403)
			return 1;
		if (has_plane(n) && is_ready_on_node(n))
			return 0;
	}
	return (int)r->n;
}

/* ---- the plan ---- */

/* kubeadm's file on the seed stands for kubelet-config, even if the kubelet reads another one. */
static int read_settings(struct run *r, struct steps_settings *s, struct err *err)
{
	static const char *const path = FACTS_KUBELET_FILE;
	auto_wipe struct buf file = BUF_INIT, kubelet = BUF_INIT;
	struct node *seed = r->now->seed;
	bool found;

	s->wanted = json_object();
	s->has = json_object();
	if (steps_render_init(r, seed, seed->facts.control_plane, &file, err) < 0 ||
	    remote_get(seed->remote, &path, 1, &kubelet, &found, MAX_KUBELET, err) < 0 ||
	    plane_read_doc(s->wanted, PLANE_CLUSTER, "kubeadm's configuration", &file, err) < 0)
		return -1;
	keys_set_use(r, s->wanted, keys_use(r) == KEYS_OURS);
	json_object_update(s->has, s->wanted);
	if (plane_read_doc(s->wanted, PLANE_KUBELET, "kubeadm's configuration", &file, err) < 0)
		return -1;
	return plane_read_doc(s->has, PLANE_KUBELET, path, &kubelet, err);
}

static bool may_be_cause(const struct node *n, const char *key, const struct cluster_etcd *e)
{
	const struct etcd_member *m = cluster_etcd_member(e, n);

	if (plane_doc_of(key) == PLANE_KUBELET)
		return live_is_down(n, LIVE_KUBELET);
	if (settings_part_of(key) == PLANE_ETCD)
		return !m || !m->runs;
	return settings_part_of(key) == PLANE_API || plane_matches(key, SETTINGS_FILE "*");
}

/* An edit by hand looks like an earlier setting here. Those that must stay remain edits, for the
 * guard. */
static void choose_keys(const struct node *n, const struct cluster_etcd *e)
{
	struct settings_node *own = settings_of(n);
	auto_strs struct strs all = own->lags;

	own->lags = (struct strs)STRS_INIT;
	strs_add_all(&all, &own->edits);
	strs_release(&own->edits);
	for (size_t i = 0; i < all.n; i++) {
		bool is_fixed = !plane_matches(all.v[i], SETTINGS_FILE "*") &&
				plane_why_fixed(all.v[i]);

		if (!may_be_cause(n, all.v[i], e))
			continue;
		strs_add(is_fixed ? &own->edits : &own->lags, all.v[i]);
	}
}

static int look_plan(struct node *all, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	auto_err struct err ignored = ERR_INIT;
	struct run *r = all->run;

	if (settings_begin(r, err) < 0 || read_settings(r, &r->settings->read, err) < 0)
		return -1;
	r->settings->is_offline = true;
	settings_find_target(r, r->settings);
	if (run_each(r, has_plane, 0, settings_look, err) < 0)
		return -1;
	(void)!live_etcd(r, &e, &ignored);
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		choose_keys(n, &e);
	return 0;
}

STEP(plan, .name = "settings-offline", .doing = "comparing the control plane with the files",
     .check = look_plan);

static int tell_lags(struct run *r, struct err *)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		for (size_t i = 0; i < settings_of(n)->lags.n; i++) {
			auto_free char *text = settings_describe(n, settings_of(n)->lags.v[i]);

			run_note(n, "%s", text);
		}
	return 0;
}

/* The usual round follows in any case, and may cure what fails here. */
static void wake_clients(struct run *r)
{
	auto_err struct err why = ERR_INIT;

	if (settings_wake_clients(r, &why) < 0)
		run_warn(&r->all, "new Services may not work for another minute: %s", why.msg);
}

static int repair(struct run *r, struct err *err)
{
	int at_once = choose_pace(r);

	if (!at_once)
		return 0;
	run_warn(&r->all,
		 "no API server answers; comparing the control plane with the files over SSH");
	if (plan(&r->all, err) < 0 || settings_check(r, err) < 0 ||
	    run_live(r, tell_lags, err) < 0 ||
	    run_each(r, has_plane, at_once, settings_change, err) < 0)
		return -1;
	if (r->would_change)
		return err_set(err, ERR_CHANGE,
			       "dry run: nothing was changed; the other steps depend on the API");
	if (!r->changed)
		return 0;
	run_note(&r->all, "the nodes keep their earlier manifests in /var/lib/hactl/settings");
	if (at_once > 1 || r->inv->ncontrol_plane == 1)
		wake_clients(r);
	return 0;
}

int settings_revive(struct run *r, struct err *err)
{
	auto_err struct err ignored = ERR_INIT;
	struct node *seed = find_seed(r);
	int rc = 0;

	if (!seed)
		return 0;
	r->now->seed = seed;
	if (cluster_open_api(r, &ignored) == 0)
		rc = repair(r, err);
	kube_close(TAKE(r->now->api));
	settings_free(r);
	if (rc < 0)
		return -1;
	return run_each(r, has_plane, 0, node_facts_again, err);
}

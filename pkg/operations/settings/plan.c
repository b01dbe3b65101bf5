/* Finds what the ConfigMaps and each node must get. */
#include <limits.h>
#include <string.h>

#include "settings/parts.h"
#include "tmpl/tmpl.h"

#define MAX_PENDING 4096 /* keys */

struct settings_node *settings_of(const struct node *n)
{
	return &n->run->settings->nodes[n - n->run->nodes];
}

bool settings_is_known(const struct node *n)
{
	return settings_of(n)->runs;
}

bool settings_is_trial(const struct run *r)
{
	size_t targets = 0;

	for (size_t i = 0; i < r->n; i++)
		targets += r->nodes[i].target;
	return !r->settings->only_ring && targets && targets < r->inv->nnodes;
}

void settings_free(struct run *r)
{
	struct settings *s = TAKE(r->settings);

	if (!s)
		return;
	for (struct settings_node *n = s->nodes; n < s->nodes + r->n; n++)
		settings_forget(n);
	free(s->nodes);
	steps_release_settings(&s->read);
	tree_release(&s->files);
	strs_release(&s->keys);
	strs_release(&s->pending);
	strs_release(&s->begun);
	strs_release(&s->servers);
	strs_release(&s->plugins);
	proof_free(&s->proof);
	keys_wipe(&s->ring);
	json_decref(s->before);
	json_decref(s->target);
	json_decref(s->stored);
	json_decref(s->cluster_info);
	free(s);
}

/* hactl's own options come along. They restart nothing by themselves. */
static void add_own_options(const struct run *r, struct settings *s)
{
	const char *key;

	PLANE_EACH(key, s->read.wanted)
		if (plane_is_added(s->read.wanted, key) && !plane_value(s->target, key) &&
		    !plane_matches(key, "etcd/*"))
			plane_copy(s->target, s->read.wanted, key);
	if (run_has_stacked_etcd(r)) /* see pkg/operations/apply/keep.c */
		json_object_set_new(s->target, "etcd/local/extraArgs/initial-cluster-state",
				    json_string("existing"));
}

/* The earlier file may not name a setting that an interrupted run has changed, or lack its whole
 * document. That setting gets its earlier value. */
static void revert_unnamed(struct settings *s)
{
	json_t *values = json_object_get(s->before, "values");
	const char *key;

	PLANE_EACH(key, values) {
		if (json_object_get(s->read.wanted, key) || strs_has(&s->keys, key) ||
		    plane_why_fixed(key) || !plane_value(s->read.has, key) ||
		    plane_agree(values, s->read.has, key))
			continue;
		if (!json_is_null(json_object_get(values, key)))
			plane_copy(s->read.wanted, values, key);
		strs_add(&s->keys, key);
	}
}

void settings_find_target(const struct run *r, struct settings *s)
{
	plane_differ(s->read.wanted, s->read.has, true, &s->keys);
	revert_unnamed(s);
	s->stored = json_deep_copy(s->read.has);
	s->target = json_deep_copy(s->read.has);
	for (size_t i = 0; i < s->keys.n; i++) {
		auto_free char *advice = NULL;

		if (steps_judge_setting(&s->read, s->keys.v[i], &advice) == PLANE_ROLLING)
			plane_copy(s->target, s->read.wanted, s->keys.v[i]);
	}
	add_own_options(r, s);
	if (!plane_value(s->target, "controlPlaneEndpoint") && !s->servers.n)
		plane_copy(s->target, s->read.wanted, "controlPlaneEndpoint");
}

/* A tenant can write the annotations, so they count only for what the workers run. */
static void confine_to_workers(json_t *before)
{
	json_t *values = json_object_get(before, "values");
	auto_json json_t *all = json_copy(values);
	const char *key;

	json_object_del(before, "proof");
	PLANE_EACH(key, all)
		if (plane_doc_of(key) == PLANE_CLUSTER)
			json_object_del(values, key);
}

static void read_pending(struct settings *s)
{
	auto_free char *text = strs_copy(json_find_text(s->read.maps[PLANE_CLUSTER],
							"metadata.annotations." SETTINGS_PENDING));

	for (char *rest = text, *key; (key = strsep(&rest, "\n"));)
		if (*key && strlen(key) <= PATH_MAX && s->pending.n < MAX_PENDING)
			strs_add(&s->pending, key);
	s->was_pending = s->pending.n;
	if (s->was_pending)
		s->before = json_loads(json_find_text(s->read.maps[PLANE_CLUSTER],
						      "metadata.annotations." SETTINGS_BEFORE),
				       0, NULL);
	if (s->read.is_recorded)
		confine_to_workers(s->before);
	proof_resume(s->proof, json_object_get(s->before, "proof"));
}

int settings_begin(struct run *r, struct err *err)
{
	auto_free char *policy = plane_pki_path(run_plane(r), PLANE_AUDIT_FILE);
	struct settings *s;

	settings_free(r);
	s = r->settings = MUST(calloc(1, sizeof(*s)));
	s->nodes = MUST(calloc(r->n + 1, sizeof(*s->nodes)));
	s->pass = SETTINGS_REST;
	s->proof = proof_new(r);
	if (r->inv->kubeadm.files && tree_read(r->inv->kubeadm.files, &s->files, err) < 0)
		return -1;
	if (r->inv->security.profile)
		tree_add_file(&s->files, policy, tmpl_text("audit-policy.yaml"));
	return 0;
}

static int read_cluster(struct node *all, struct err *err)
{
	struct run *r = all->run;
	struct settings *s;

	if (settings_begin(r, err) < 0)
		return -1;
	s = r->settings;
	if (steps_read_settings(r, &s->read, err) < 0 || settings_find_servers(r, err) < 0)
		return -1;
	if (settings_plan_security(r, all->ctx, err) < 0)
		return -1;
	if (!s->only_ring)
		read_pending(s);
	settings_find_target(r, s);
	if (r->opt.orders_timers)
		settings_order_timers(s);
	return 0;
}

static int look_node(struct node *n, struct err *err)
{
	if (settings_look(n, err) == 0)
		return 0;
	if (n->inv->control_plane || !n->run->opt.reconfigures || err->kind == ERR_INTERRUPTED ||
	    err->kind == ERR_CONNECT)
		return -1;
	node_skip(n, err->msg);
	err_clear(err);
	return 0;
}

/* stage may be NULL. */
static int read_maps(struct run *r, const struct keys_ring *stage, struct err *err)
{
	static const struct step step = { .name = "settings-read",
					  .doing = "reading the cluster's settings",
					  .check = read_cluster };

	return run_step_with(&r->all, &step, (void *)stage, err);
}

STEP(read_node, .name = "settings-look", .doing = "reading the node's settings",
     .check = look_node);

static bool is_listed(const struct node *n)
{
	return n->remote && n->listed && (n->inv->control_plane || !n->run->settings->only_ring);
}

int settings_read(struct run *r, struct err *err)
{
	if (read_maps(r, NULL, err) < 0)
		return -1;
	json_decref(r->settings->target);
	r->settings->target = json_deep_copy(r->settings->read.has);
	return run_each(r, is_listed, 0, read_node, err);
}

static bool runs_everywhere(const struct run *r, const char *key)
{
	bool has_any = false;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		const struct settings_node *own = settings_of(n);

		if (!own->runs || (!n->inv->control_plane && plane_doc_of(key) != PLANE_KUBELET))
			continue;
		if (!strs_has(&own->edits, key) ||
		    !plane_agree(own->runs, r->settings->read.wanted, key))
			return false;
		has_any = true;
	}
	return has_any;
}

bool settings_fits_data(const struct run *r, const char *dir)
{
	auto_free char *clean = plane_clean_path(dir);

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		const struct plane_pod *etcd = &n->plane.pods[PLANE_ETCD];

		if (!n->inv->control_plane || !n->listed || plane_find_lost_data(etcd))
			continue;
		if (!etcd->file || strcmp(n->plane.etcd_dir, clean) != 0)
			return false;
	}
	return run_has_stacked_etcd(r);
}

/* Returns true if no member that is worth keeping has this option of etcd. */
static bool is_unused(const struct run *r, const char *key)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (plane_option(&n->plane.pods[PLANE_ETCD], strrchr(key, '/') + 1) &&
		    !plane_find_lost_data(&n->plane.pods[PLANE_ETCD]))
			return false;
	return !r->hosts;
}

static bool can_store(const struct run *r, const char *key)
{
	const struct steps_settings *s = &r->settings->read;
	const json_t *dir = plane_value(s->wanted, PLANE_DATA_DIR) ?:
				    plane_value(s->has, PLANE_DATA_DIR);

	if (plane_is(key, PLANE_OF_DATA_DIR) &&
	    !plane_value(s->wanted, PLANE_ETCD_OPTION "data-dir"))
		return settings_fits_data(r, json_string_value(dir) ?: "/var/lib/etcd");
	if (plane_is(key, PLANE_HOLDS_DATA) && !plane_value(s->wanted, key))
		return is_unused(r, key);
	return runs_everywhere(r, key);
}

/* A setting that cannot change can still be stored if all nodes got it by hand. Returns true if
 * there is one. */
static bool take_fixed(struct run *r)
{
	struct settings *s = r->settings;
	bool has_any = false;

	for (size_t i = 0; i < s->keys.n; i++)
		if (!plane_agree(s->target, s->read.wanted, s->keys.v[i]) &&
		    can_store(r, s->keys.v[i])) {
			plane_copy(s->target, s->read.wanted, s->keys.v[i]);
			has_any = true;
		}
	return has_any;
}

int settings_plan(struct run *r, struct err *err)
{
	return settings_plan_stage(r, NULL, err);
}

int settings_plan_stage(struct run *r, const struct keys_ring *ring, struct err *err)
{
	run_phase(r, "settings");
	if (read_maps(r, ring, err) < 0 || run_each(r, is_listed, 0, read_node, err) < 0)
		return -1;
	return take_fixed(r) ? run_each(r, is_listed, 0, read_node, err) : 0;
}

bool settings_is_in_effect(const struct run *r, const char *key)
{
	bool has_any = false;

	if (plane_is(key, PLANE_OF_DATA_DIR | PLANE_HOLDS_DATA))
		return can_store(r, key);
	for (const struct settings_node *n = r->settings->nodes; n < r->settings->nodes + r->n;
	     n++) {
		if (!plane_value(n->old, key) && !plane_value(n->new, key))
			continue;
		if (!plane_agree(n->runs, n->new, key))
			return false;
		has_any = true;
	}
	return has_any;
}

static enum settings_pass pass_of(const struct settings_node *n, const char *key)
{
	if (plane_matches(key, SETTINGS_SERVER "*"))
		return SETTINGS_ENDPOINT;
	return plane_matches(key, PLANE_NAMES) && plane_value(n->new, key) ? SETTINGS_NEW_NAMES :
									     SETTINGS_REST;
}

bool settings_discards(const struct node *n, const char *edit)
{
	return n->run->opt.discards_edits && !plane_why_fixed(edit);
}

void settings_select(const struct node *n, struct strs *keys)
{
	const struct settings *s = n->run->settings;
	const struct settings_node *own = settings_of(n);

	for (size_t i = 0; i < own->lags.n; i++) {
		enum settings_pass pass = pass_of(own, own->lags.v[i]);

		if (pass == s->pass ||
		    (pass == SETTINGS_NEW_NAMES && s->pass == SETTINGS_REST && !s->has_new_names))
			strs_add(keys, own->lags.v[i]);
	}
	for (size_t i = 0; i < own->edits.n && s->pass == SETTINGS_REST; i++)
		if (settings_discards(n, own->edits.v[i]))
			strs_add(keys, own->edits.v[i]);
}

const char *settings_describe_file(const char *path, bool exists)
{
	if (plane_matches(path, "*/@(" PLANE_AUDIT_FILE "|" PLANE_SECRETS_FILE ")"))
		return exists ? "is outdated" : "is missing";
	return exists ? "differs from the one in kubeadm.files" : "of kubeadm.files is missing";
}

char *settings_describe(const struct node *n, const char *key)
{
	const struct settings_node *own = settings_of(n);
	const char *rest = strchr(key, ':');

	if (!strcmp(key, SETTINGS_TIMERS))
		return buf_text("the kubelet %s the client timers of " SETTINGS_TIMERS,
				plane_value(own->new, key) ? "lacks" : "still has");

	if (plane_matches(key, SETTINGS_OWN "*"))
		return settings_describe_own(n, key);
	if (plane_matches(key, SETTINGS_FILE "*#hactl.yaml"))
		return buf_text("reserve: %s %s the requests for its size",
				strstr(key, "/etcd#") ? "etcd" : "the API server",
				plane_value(own->new, key) ? "lacks" : "still has");
	if (plane_matches(key, SETTINGS_FILE "*"))
		return buf_text("%s %s", rest + 1,
				settings_describe_file(key, plane_value(own->runs, key)));
	if (plane_matches(key, SETTINGS_SERVER "*"))
		return buf_text("%s uses %s, not %s", rest + 1, kube_text(own->runs, key),
				kube_text(own->new, key));
	return plane_describe(own->runs, own->new, key);
}

/* Changes the settings of one node, and restores it if it does not come back. */
#include <string.h>

#include "cluster/live.h"
#include "cluster/serve.h"
#include "round/round.h"
#include "run/job.h"
#include "run/script.h"
#include "settings/parts.h"
#include "groups/groups.h"
#include "tmpl/tmpl.h"

#define STAGED "/var/lib/hactl/settings/new/"
#define BROKEN_MS 20000 /* for a kubelet that did not work before */
#define PROOF_MS 90000 /* an API server of 1.20 looks for a new certificate once a minute */

/* Exit statuses of templates/lib/swap.sh. */
enum { REFUSED = 2, RESTORED = 3 };

enum plane_part settings_part_of(const char *key)
{
	enum plane_part part = 0;

	while (part < PLANE_PARTS && strncmp(key, plane_prefix(part), strlen(plane_prefix(part))))
		part++;
	return settings_cert_of(key) ? PLANE_PARTS : part;
}

static bool is_within(const char *path, const char *dir)
{
	size_t len = strlen(dir);

	while (len && dir[len - 1] == '/')
		len--;
	return *dir && !strncmp(path, dir, len) && (!path[len] || path[len] == '/');
}

/* A file that is new matters only to a pod that gets a new option for it. */
static void add_file(const struct node *n, const char *key, struct settings_work *w)
{
	const char *path = key + strlen(SETTINGS_FILE), *patches = run_patches(n, true);

	for (enum plane_part part = 0; part < PLANE_PARTS; part++) {
		const struct plane_pod *pod = &node_plane(n)->pods[part];

		bool is_for_other = plane_matches(path, "*#hactl.yaml") &&
				    !strstr(strrchr(path, '/'), plane_part_name(part));

		w->writes[part] |= pod->file && patches && is_within(path, patches) &&
				   !is_for_other;
		for (size_t i = 1; i < pod->mounts.n && plane_value(settings_of(n)->runs, key);
		     i += 2)
			w->restarts[part] |= is_within(path, pod->mounts.v[i]);
	}
}

static void add_key(const struct node *n, const char *key, struct settings_work *w)
{
	const char *cert = settings_cert_of(key);
	enum plane_part part = settings_part_of(key);

	if (cert && !strs_has(&w->certs, cert))
		strs_add(&w->certs, cert);
	if (part < PLANE_PARTS)
		w->writes[part] = true;
	if (settings_is_ring(key))
		w->restarts[PLANE_API] = true;
	else if (plane_matches(key, SETTINGS_FILE "*"))
		add_file(n, key, w);
	if (plane_matches(key, SETTINGS_SERVER "*"))
		strs_add(&w->kubeconfigs, key + strlen(SETTINGS_SERVER));
	w->writes_kubelet |= plane_doc_of(key) == PLANE_KUBELET;
	w->writes_own |= plane_matches(key, SETTINGS_OWN "*");
}

void settings_find_work(const struct node *n, struct settings_work *w)
{
	*w = (struct settings_work){ .keys = STRS_INIT };
	settings_select(n, &w->keys);
	for (size_t i = 0; i < w->keys.n; i++)
		add_key(n, w->keys.v[i], w);
	for (enum plane_part part = 0; part < PLANE_PARTS; part++)
		w->restarts[part] |= w->writes[part];
	w->restarts[PLANE_API] |= w->restarts[PLANE_ETCD];
	w->restarts[PLANE_MANAGER] |= strs_has(&w->kubeconfigs, "controller-manager.conf");
	w->restarts[PLANE_SCHEDULER] |= strs_has(&w->kubeconfigs, "scheduler.conf");
	w->restarts_kubelet = w->writes_kubelet || w->writes_own ||
			      strs_has(&w->keys, SETTINGS_TIMERS) ||
			      strs_has(&w->kubeconfigs, "kubelet.conf");
}

void settings_release_work(struct settings_work *w)
{
	strs_release(&w->keys);
	strs_release(&w->certs);
	strs_release(&w->kubeconfigs);
}

/* ---- the job ---- */

/* Names in certificates and settings of the kubelet that were added by hand stay. */
static void write_configs(const struct node *n, const struct settings_work *w, struct buf *kubeadm,
			  struct buf *kubelet)
{
	const struct settings_node *own = settings_of(n);
	auto_json json_t *goal = json_deep_copy(own->runs),
			 *cluster = json_deep_copy(n->run->settings->target);
	const char *key;

	for (size_t i = 0; i < w->keys.n; i++)
		plane_copy(goal, own->new, w->keys.v[i]);
	PLANE_EACH(key, goal)
		if (settings_cert_of(key))
			plane_copy(cluster, goal, key);
	if (n->inv->control_plane)
		settings_write_config(n, cluster, true, kubeadm);
	plane_write_doc(goal, PLANE_KUBELET, kubelet);
}

/* Adds the node's own files to the tree if they change. Lists the paths to place or, if the tree
 * lacks them, to delete. */
static void list_files(const struct node *n, const struct settings_work *w, struct tree *t,
		       struct strs *paths)
{
	settings_read_tree(n, t);
	for (size_t i = 0; i < w->keys.n; i++)
		if (plane_matches(w->keys.v[i], SETTINGS_FILE "*"))
			strs_add(paths, w->keys.v[i] + strlen(SETTINGS_FILE));
	if (!w->writes_own)
		return;
	groups_add_kubelet_files(n, t);
	strs_add(paths, GROUPS_KUBELET_FILE);
	strs_add(paths, GROUPS_KUBELET_UNIT);
}

/* Copies the new files to the node. Appends the function place_files. */
static int stage(struct node *n, const struct settings_work *w, struct buf *function,
		 struct err *err)
{
	auto_tree struct tree tree = { .paths = STRS_INIT };
	const struct tree *t = &tree;
	auto_wipe struct buf kubeadm = BUF_INIT, kubelet = BUF_INIT;
	auto_strs struct strs paths = STRS_INIT, changed = STRS_INIT;
	const char *timers = kube_text(settings_of(n)->new, SETTINGS_TIMERS);
	struct remote_file files[TREE_FILES + 3];
	size_t count = 0;

	write_configs(n, w, &kubeadm, &kubelet);
	files[count++] = (struct remote_file){ STAGED "kubeadm.yaml", buf_str(&kubeadm),
					       kubeadm.len, 0600 };
	files[count++] = (struct remote_file){ STAGED "kubelet.yaml", buf_str(&kubelet),
					       kubelet.len, 0600 };
	buf_puts(function, "place_files() { :");
	if (w->writes_kubelet)
		buf_puts(function, " && place kubelet.yaml 0666 \"$kubelet_file\"");
	if (strs_has(&w->keys, SETTINGS_TIMERS)) {
		files[count++] = (struct remote_file){ STAGED "timers", timers, strlen(timers),
						       0600 };
		buf_puts(function, " && place timers 0600 \"$timers\"");
	}
	list_files(n, w, &tree, &changed);
	for (size_t i = 0; i < changed.n; i++) {
		if (strs_has(&t->paths, changed.v[i]))
			continue;
		buf_puts(function, " && file_drop ");
		remote_quote(function, changed.v[i]);
	}
	for (size_t i = 0; i < t->paths.n; i++) {
		if (!strs_has(&changed, t->paths.v[i]))
			continue;
		strs_printf(&paths, STAGED "%zu", i);
		files[count++] = (struct remote_file){ paths.v[paths.n - 1], buf_str(&t->data[i]),
						       t->data[i].len, t->modes[i] };
		buf_printf(function, " && place %zu %#o ", i, (unsigned)t->masks[i]);
		remote_quote(function, t->paths.v[i]);
	}
	buf_puts(function, "; }\n");
	return remote_put(n->remote, files, count, NULL, err);
}

/* The caller frees it. */
static char *name_parts(const bool parts[PLANE_PARTS], bool kubelet)
{
	auto_strs struct strs names = STRS_INIT;

	for (enum plane_part part = 0; part < PLANE_PARTS; part++)
		if (parts[part])
			strs_add(&names, plane_part_name(part));
	if (kubelet)
		strs_add(&names, "kubelet");
	return strs_join(&names, " ");
}

/* w is NULL to undo the last change. */
static int run_job(struct node *n, const struct settings_work *w, struct remote_result *res,
		   struct err *err)
{
	static const struct settings_work none;
	const struct settings_work *work = w ? w : &none;
	int limit_ms = settings_of(n)->was_broken && !n->inv->control_plane ?
			       BROKEN_MS :
			       n->run->kubeadm.patience_ms;
	auto_buf struct buf function = BUF_INIT;

	settings_of(n)->is_outdated = n->stale = true;
	if (w && stage(n, w, &function, err) < 0)
		return -1;
	buf_puts(&function, tmpl_text("swap.sh"));
	auto_free char *script = settings_script(n, buf_str(&function), "settings-change.sh"),
		       *written = name_parts(work->writes, false),
		       *restarts = name_parts(work->restarts, work->restarts_kubelet),
		       *certs = strs_join(&work->certs, " "),
		       *kubeconfigs = strs_join(&work->kubeconfigs, " "),
		       *server = buf_text("https://%s", inventory_inside(n->run->inv).text),
		       *limit = buf_text("%d", limit_ms / 1000);
	const struct remote_var vars[] = {
		{ "how", w ? "change" : "undo" },
		{ "written", written },
		{ "restarts", restarts },
		{ "certs", certs },
		{ "kubeconfigs", kubeconfigs },
		{ "server", server },
		{ "limit", limit },
		{ "keeps", n->run->settings->is_offline ? "yes" : "" },
		{ NULL, NULL },
	};
	const struct node_job job = {
		.name = "settings",
		.what = "changing the settings",
		.cmd = { .script = script,
			 .name = "settings-change.sh",
			 .vars = vars,
			 .timeout_ms = 3 * limit_ms + 300000 },
	};

	return node_run_job(n, &job, res, err);
}

/* ---- the effect ---- */

static int check_effect(struct node *n, const struct settings_work *w, struct err *err)
{
	int64_t served;

	if (n->run->settings->is_offline)
		return 0;
	if (w->restarts[PLANE_API] && live_works(n, LIVE_API, err) < 1)
		return err_wrap(err, "kube-apiserver does not serve the administrator");
	if (!strs_has(&w->certs, "apiserver"))
		return 0;
	if (cluster_served(n, &served, err) < 0)
		return -1;
	if (served != settings_of(n)->expires)
		return err_set(err, ERR_UNHEALTHY,
			       "kube-apiserver does not use its new certificate");
	return 0;
}

/* The node has seen its processes answer. This is what the cluster sees of them. */
static int await_effect(struct node *n, const struct settings_work *w, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, PROOF_MS, 500);

	while (check_effect(n, w, err) < 0) {
		if (!run_pause(n->run, &poll))
			return -1;
		err_clear(err);
	}
	return 0;
}

static int tell_failure(struct node *n, const char *cause, int status, struct err *err)
{
	n->run->settings->has_broken = true;
	return err_set(err, ERR_UNHEALTHY, "%s; %s", cause,
		       status == REFUSED  ? "the node was not changed" :
		       status == RESTORED ? "hactl has restored the node" :
					    "the node does not work with its earlier files either, "
					    "so check 'hactl status'");
}

static int refuse_undo(struct node *n, const struct remote_result *res, struct err *err)
{
	n->run->settings->has_broken = true;
	return err_set(err, ERR_UNHEALTHY,
		       "cannot restore the earlier settings: %s; put them into your files, and run "
		       "'hactl apply --reconfigure'",
		       buf_str(&res->out));
}

static int take_back(struct node *n, const struct err *why, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	round_doubt();
	if (run_stopped(n->run))
		return err_set(err, ERR_INTERRUPTED, "interrupted while waiting for the node");
	if (run_job(n, NULL, &res, err) < 0)
		return err_wrap(err, "%s; cannot restore the node", why->msg);
	settings_of(n)->was_changed = false;
	if (res.status == REFUSED) {
		refuse_undo(n, &res, err);
		return err_wrap(err, "%s", why->msg);
	}
	return tell_failure(n, why->msg, res.status ? 0 : RESTORED, err);
}

/* ---- the steps ---- */

static int check_change(struct node *n, struct err *err)
{
	const struct settings_node *own = settings_of(n);
	auto_strs struct strs keys = STRS_INIT;

	if (n->skipped)
		return 1;
	if (n->run->settings->is_offline && own->was_changed)
		return 1; /* the usual round compares it again */
	if (own->is_outdated && settings_look(n, err) < 0)
		return -1;
	settings_select(n, &keys);
	for (size_t i = 0; i < keys.n; i++) {
		auto_free char *text = settings_describe(n, keys.v[i]);

		run_todo(n, "%s", text);
	}
	if (keys.n)
		run_show(n, settings_show);
	return !keys.n && !own->is_unfinished;
}

/* New names restart nothing, so all nodes get them at once. */
static bool is_proven(const struct settings *s)
{
	return !s->is_offline && s->pass != SETTINGS_NEW_NAMES;
}

/* Sets *kubelet to its new settings, for the proof. */
static void take_baseline(struct node *n, const struct settings_work *w, json_t **kubelet)
{
	struct settings *s = n->run->settings;

	settings_of(n)->was_broken = !proof_baseline(s->proof, n) && s->pass == SETTINGS_REST;
	if (w->restarts[PLANE_MANAGER] || w->restarts[PLANE_SCHEDULER])
		s->has_new_manager = true;
	if (w->restarts[PLANE_MANAGER] && s->pass == SETTINGS_REST)
		proof_baseline_controllers(s->proof);
	*kubelet = *kubelet ? *kubelet : json_object();
	for (size_t i = 0; i < w->keys.n; i++)
		if (plane_doc_of(w->keys.v[i]) == PLANE_KUBELET)
			plane_copy(*kubelet, settings_of(n)->new, w->keys.v[i]);
	settings_expect_in_proof(n, &w->keys, *kubelet);
}

static int apply_change(struct node *n, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	struct settings_node *own = settings_of(n);
	auto_settings_work struct settings_work w;
	auto_err struct err why = ERR_INIT;

	settings_find_work(n, &w);
	if (is_proven(n->run->settings))
		take_baseline(n, &w, n->ctx);
	if (settings_mark(n->run, err) < 0 ||
	    (w.restarts_kubelet && node_note_start(n, "date -u +%Y-%m-%dT%H:%M:%SZ", err) < 0) ||
	    run_job(n, &w, &res, err) < 0)
		return -1;
	if (res.status && own->was_broken) {
		node_skip(n, buf_str(&res.out));
		return 0;
	}
	if (res.status)
		return tell_failure(n, buf_str(&res.out), res.status, err);
	own->was_changed = n->run->settings->pass == SETTINGS_REST;
	own->stopped_api = w.restarts[PLANE_API] || own->is_unfinished;
	if (settings_look(n, err) < 0)
		return -1;
	if (await_effect(n, &w, &why) < 0)
		return take_back(n, &why, err);
	return 0;
}

int settings_change(struct node *n, struct err *err)
{
	static const struct step steps[] = {
		[SETTINGS_NEW_NAMES] = { "certificate-names", "adding names to the certificates",
					 "add names to the certificates",
					 "added names to the certificates", check_change,
					 apply_change, 0, false, false },
		[SETTINGS_ENDPOINT] = { "node-endpoint", "moving to the endpoint",
					"move to the endpoint", "moved to the endpoint",
					check_change, apply_change, 0, false, false },
		[SETTINGS_REST] = { "node-settings", "changing the settings", "change the settings",
				    "changed the settings", check_change, apply_change, 0, false,
				    false },
	};
	const struct settings *s = n->run->settings;
	auto_json json_t *kubelet = NULL; /* until the node has changed */

	if (run_step_with(n, &steps[s->pass], &kubelet, err) < 0)
		return -1;
	if (!kubelet || n->skipped)
		return 0;
	return proof_node(s->proof, n, &(struct proof_change){ kubelet, take_back }, err);
}

static int check_undo(struct node *n, struct err *)
{
	return run_done_if(!settings_of(n)->was_changed, "the node has the new settings");
}

static int apply_undo(struct node *n, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (run_job(n, NULL, &res, err) < 0)
		return -1;
	if (res.status == REFUSED)
		return refuse_undo(n, &res, err);
	if (res.status)
		return tell_failure(n, buf_str(&res.out), 0, err);
	settings_of(n)->was_changed = false;
	return 0;
}

int settings_undo(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "settings-undo",
		.doing = "restoring the earlier settings",
		.action = "restore the earlier settings",
		.done = "restored the earlier settings",
		.check = check_undo,
		.apply = apply_undo,
	};

	return run_step(n, &step, err);
}

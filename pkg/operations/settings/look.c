/* Reads what a node runs, and what kubeadm would give it. */
#include <string.h>

#include "kubeadm/releases.h"
#include "pki/pki.h"
#include "plane/edits.h"
#include "run/script.h"
#include "settings/parts.h"
#include "steps/kubeadm.h"
#include "groups/groups.h"
#include "tmpl/tmpl.h"

#define LOOK_MS (12 * 60 * 1000) /* it may wait for the change of an earlier run */
#define MAX_OUTPUT (8 << 20)

static const struct cert {
	const char *name, *list;
} certs[] = {
	{ "apiserver", "apiServer/certSANs" },
	{ "etcd-server", "etcd/local/serverCertSANs" },
	{ "etcd-peer", "etcd/local/peerCertSANs" },
	{ NULL, NULL },
};

static bool is_of(const char *key, const struct cert *c)
{
	return !strncmp(key, c->list, strlen(c->list)) && key[strlen(c->list)] == '/';
}

const char *settings_cert_of(const char *key)
{
	const struct cert *c = certs;

	while (c->name && !is_of(key, c))
		c++;
	return c->name;
}

void settings_write_config(const struct node *n, const json_t *settings, bool is_wanted,
			   struct buf *out)
{
	auto_json json_t *cluster = json_deep_copy(settings);

	json_object_set_new(cluster, "kubernetesVersion", json_string(n->facts.control_plane));
	json_object_del(cluster, "controlPlaneEndpoint"); /* which would go into the certificate */
	steps_render_running(n, kube_text(settings, "apiVersion"), run_patches(n, is_wanted), out);
	plane_write_doc(cluster, PLANE_CLUSTER, out);
}

char *settings_script(const struct node *n, const char *functions, const char *name)
{
	auto_buf struct buf text = BUF_INIT, variables = BUF_INIT;
	const char *key;

	PLANE_EACH(key, n->run->settings->read.has)
		if (plane_matches(key, "scheduler/extraEnvs/*"))
			buf_printf(&variables, "%s ", strrchr(key, '/') + 1);
	buf_puts(&text, "own_variables=");
	remote_quote(&text, buf_str(&variables));
	buf_printf(&text, "\n%s%s%s%s", tmpl_text("render.sh"), tmpl_text("settings-render.sh"),
		   functions, tmpl_text(name));
	return node_script(n, buf_str(&text));
}

/* ---- the answer ---- */

static void copy_matching(json_t *to, const json_t *from, const char *pattern)
{
	const char *key;

	PLANE_EACH(key, from)
		if (plane_matches(key, pattern))
			plane_copy(to, from, key);
}

static int take_kubelet(struct node *n, const struct buf *text, struct err *err)
{
	const struct settings *s = n->run->settings;
	struct settings_node *own = settings_of(n);

	if (!plane_has_doc(s->read.has, PLANE_KUBELET))
		return 0;
	copy_matching(own->old, s->read.has, "kubelet/*");
	copy_matching(own->new, s->target, "kubelet/*");
	return plane_read_doc(own->runs, PLANE_KUBELET, facts_kubelet_file(&n->facts), text, err);
}

/* kubeadm puts these into the certificates of each node. */
static bool is_own_name(const struct node *n, const struct cert *c, const char *name)
{
	const char *subnet = node_plane(n)->service_subnet, *slash = strchr(subnet, '/');
	auto_free char *network = MUST(strndup(subnet, strcspn(subnet, "/")));

	if (!strcasecmp(name, n->name) || address_same(name, steps_advertised(n)))
		return true;
	if (c != certs)
		return plane_matches(name, "@(localhost|127.0.0.1|::1)");
	return plane_matches(name, "kubernetes?(.default?(.svc?(.*)))") ||
	       (slash && address_same_subnet(name, network, (int)strtol(slash + 1, NULL, 10)));
}

static void add_endpoint(json_t *settings, const char *endpoint)
{
	auto_free char *host = address_of_url(endpoint);

	plane_add_name(settings, certs->list, host);
}

static void take_cert(struct node *n, const struct cert *c, const struct buf *pem)
{
	const struct settings *s = n->run->settings;
	struct settings_node *own = settings_of(n);
	auto_free char *pattern = buf_text("%s/*", c->list);
	auto_strs struct strs names = STRS_INIT;
	auto_err struct err ignored = ERR_INIT;

	pki_list_names(pem, &names);
	for (size_t i = 0; i < names.n; i++) {
		plane_add_name(own->runs, c->list, names.v[i]);
		if (is_own_name(n, c, names.v[i]))
			plane_add_name(own->new, c->list, names.v[i]);
	}
	copy_matching(own->old, s->read.has, pattern);
	copy_matching(own->new, s->target, pattern);
	if (c != certs)
		return;
	add_endpoint(own->old, kube_text(s->read.has, "controlPlaneEndpoint"));
	add_endpoint(own->new, inventory_inside(n->run->inv).text);
	(void)!pki_expiry(c->name, buf_str(pem), pem->len, &own->expires, &ignored);
}

/* Users may give a server a certificate of another CA, and keep kubeadm's beside it. */
static bool is_served(const struct node *n, const struct cert *c)
{
	const struct plane *p = node_plane(n);

	if (c == certs)
		return p->pods[PLANE_API].file && !strcmp(p->api_cert, "apiserver.crt");
	return p->pods[PLANE_ETCD].file && !strcmp(p->etcd_cert, "etcd/server.crt");
}

static void take_server(struct node *n, const char *kubeconfig, const char *url)
{
	struct settings_node *own = settings_of(n);
	auto_free char *key = buf_text(SETTINGS_SERVER "%s", kubeconfig),
		       *wanted = buf_text("https://%s", inventory_inside(n->run->inv).text);

	if (settings_accepts_server(n, kubeconfig, url))
		return;
	json_object_set_new(own->runs, key, json_string(url));
	json_object_set_new(own->new, key, json_string(wanted));
}

static int take_pod(struct node *n, const char *label, const struct buf *text, struct err *err)
{
	struct settings_node *own = settings_of(n);
	json_t *to = *label == 'r' ? own->runs : *label == 'o' ? own->old : own->new;

	for (enum plane_part part = 0; part < PLANE_PARTS; part++) {
		if (strcmp(strchr(label, ':') + 1, plane_part_name(part)) != 0)
			continue;
		if (to != own->old)
			buf_puts(to == own->runs ? &own->manifests[part] : &own->rendered[part],
				 buf_str(text));
		if (!plane_read_pod(to, part, text))
			return err_set(err, ERR_FAILED,
				       "%s%s.yaml is not the manifest of that pod; correct it",
				       PLANE_MANIFESTS, plane_part_name(part));
	}
	return 0;
}

static int take(struct node *n, const char *label, const struct buf *text, struct err *err)
{
	struct settings_node *own = settings_of(n);

	own->is_unfinished |= !strcmp(label, "unfinished");
	own->is_patched |= !strcmp(label, "patched");
	if (!strcmp(label, "timers"))
		settings_take_timers(n, buf_str(text));
	if (!strcmp(label, "missing"))
		strs_add(&own->missing, buf_str(text));
	if (plane_matches(label, "server:*"))
		take_server(n, label + 7, buf_str(text));
	if (plane_matches(label, "file:*")) {
		auto_free char *key = buf_text(SETTINGS_FILE "%s", label + 5);

		json_object_set_new_nocheck(own->runs, key, json_string(buf_str(text)));
	}
	for (const struct cert *c = certs; c->name && plane_matches(label, "cert:*"); c++)
		if (!strcmp(label + 5, c->name) && is_served(n, c))
			take_cert(n, c, text);
	if (!strcmp(label, "new:etcd") && !own->etcd.file)
		plane_pod_read("etcd.yaml", text, &own->etcd);
	if (plane_matches(label, "@(runs|old|new):*"))
		return take_pod(n, label, text, err);
	if (!strcmp(label, "own"))
		return settings_take_own(own->runs, text, err);
	return strcmp(label, "kubelet") ? 0 : take_kubelet(n, text, err);
}

static int take_all(struct node *n, char *output, struct err *err)
{
	for (char *rest = output, *line; (line = strsep(&rest, "\n"));) {
		const char *label = strsep(&line, "\t");

		for (char *c = line; c && (c = strchr(c, '\001'));)
			*c = '\n';
		if (line && take(n, label, &(struct buf){ line, strlen(line), 0 }, err) < 0)
			return -1;
	}
	return 0;
}

/* ---- the verdict ---- */

/* hactl does not apply patches to the kubelet's settings. */
static bool is_edit(const struct settings_node *own, const char *key)
{
	if (own->is_patched && plane_doc_of(key) == PLANE_KUBELET)
		return false;
	if (plane_matches(kube_text(own->runs, key), "*/" KEYS_SIGNER_FILE))
		return false;
	return plane_is_edit(own->runs, own->new, key);
}

/* An edit that hactl.yaml has taken over moves to the node's own file. */
static bool is_now_own(const struct settings_node *own, const char *key)
{
	return plane_doc_of(key) == PLANE_KUBELET && !own->is_patched &&
	       json_equal(settings_own_value(own->new, key), json_object_get(own->runs, key)) &&
	       is_edit(own, key);
}

static void judge(const struct node *n, const char *key)
{
	struct settings_node *own = settings_of(n);
	bool changes = !plane_agree(own->old, own->new, key),
	     is_old = plane_agree(own->runs, own->old, key);

	if (n->run->settings->only_ring && !settings_is_ring(key))
		return;
	if (plane_agree(own->runs, own->new, key) ||
	    plane_matches(key, "*/initial-cluster-state") ||
	    (plane_is_added(own->new, key) && !plane_value(own->runs, key)))
		return;
	if (plane_is(key, PLANE_OF_DATA_DIR | PLANE_HOLDS_DATA) &&
	    plane_find_lost_data(&n->plane.pods[PLANE_ETCD]))
		return; /* no manifest repairs that member */
	if (*n->facts.kubelet_file && plane_doc_of(key) == PLANE_KUBELET)
		settings_judge_own_file(n, key);
	else if ((changes && is_old) ||
		 (plane_is(key, PLANE_ONE_TIME) && !plane_value(own->new, key)) ||
		 plane_matches(key, "@(" SETTINGS_FILE "|" SETTINGS_SERVER "|" SETTINGS_OWN
				    "|" SETTINGS_TIMERS ")*") ||
		 is_now_own(own, key) || strs_has(&n->run->settings->pending, key) ||
		 (plane_matches(key, PLANE_NAMES) && plane_value(own->new, key)))
		strs_add(&own->lags, key);
	else if (is_edit(own, key))
		strs_add(&own->edits, key);
}

static void judge_all(const struct node *n)
{
	const struct settings_node *own = settings_of(n);
	const char *key;

	PLANE_EACH(key, own->new)
		judge(n, key);
	PLANE_EACH(key, own->runs)
		if (!json_object_get(own->new, key))
			judge(n, key);
}

/* ---- the question ---- */

void settings_forget(struct settings_node *n)
{
	json_decref(n->runs);
	json_decref(n->old);
	json_decref(n->new);
	strs_release(&n->lags);
	strs_release(&n->edits);
	strs_release(&n->missing);
	for (enum plane_part part = 0; part < PLANE_PARTS; part++) {
		buf_wipe(&n->manifests[part]);
		buf_wipe(&n->rendered[part]);
	}
	plane_pod_release(&n->etcd);
	free(n->unrendered);
	*n = (struct settings_node){ .was_changed = n->was_changed,
				     .stopped_api = n->stopped_api,
				     .was_broken = n->was_broken };
}

/* Returns NULL if its kubeadm writes the manifests of the release that it runs. */
static char *why_unrendered(const struct node *n)
{
	const struct facts *f = &n->facts;

	if (strchr(f->control_plane, ' ') || *f->upgrading)
		return strs_copy("a manifest is missing, or an upgrade has not finished");
	if (!*f->kubeadm_text || !releases_is_exact(f->control_plane) ||
	    !releases_same_minor(f->kubeadm_text, f->control_plane))
		return buf_text("it runs '%s', and has kubeadm '%s'", f->control_plane,
				f->kubeadm_text);
	return NULL;
}

/* Returns their paths as lines. The caller frees them. */
static char *expect_files(const struct node *n)
{
	auto_tree struct tree t = { .paths = STRS_INIT };
	auto_strs struct strs paths = STRS_INIT;

	settings_read_tree(n, &t);
	for (size_t i = 0; i < t.paths.n; i++) {
		auto_free char *key = buf_text(SETTINGS_FILE "%s", t.paths.v[i]);
		char sum[65];

		pki_sha256(buf_str(&t.data[i]), t.data[i].len, sum);
		json_object_set_new_nocheck(settings_of(n)->new, key, json_string(sum));
	}
	strs_add_all(&paths, &t.paths);
	groups_list_patches(n, &paths);
	return strs_join(&paths, "\n");
}

static int ask(struct node *n, struct remote_result *res, struct err *err)
{
	const struct run *r = n->run;
	auto_wipe struct buf old = BUF_INIT, new = BUF_INIT;
	auto_strs struct strs files = STRS_INIT, read = STRS_INIT;

	if (n->inv->control_plane && !settings_of(n)->unrendered) {
		settings_write_config(n, r->settings->read.has, false, &old);
		settings_write_config(n, r->settings->target, false, &new);
		kubeadm_list_files(r->settings->only_ring ? NULL : r->documents, &files, &read);
	}
	auto_free char *script = settings_script(n, "", "settings-look.sh"),
		       *paths = expect_files(n), *needed = strs_join(&files, "\n");
	const struct remote_var vars[] = {
		{ "old", buf_str(&old) },
		{ "new", buf_str(&new) },
		{ "patches", run_patches(n, false) ?: "" },
		{ "paths", paths },
		{ "needed", needed },
		{ "waits", r->held ? "yes" : "" },
		{ NULL, NULL },
	};
	const struct remote_cmd cmd = {
		.script = script,
		.name = "settings-look.sh",
		.vars = vars,
		.timeout_ms = r->held ? LOOK_MS : 0,
		.max_output = MAX_OUTPUT,
		.private = true,
	};

	if (remote_run(n->remote, &cmd, res, err) < 0)
		return -1;
	if (res->status)
		return err_set(err, ERR_REMOTE, "cannot write manifests with these settings: %.*s",
			       (int)strcspn(buf_str(&res->err), "\n"), buf_str(&res->err));
	return 0;
}

int settings_look(struct node *n, struct err *err)
{
	struct settings_node *own = settings_of(n);
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	settings_forget(own);
	if (node_facts(n, err) < 0)
		return -1;
	if (!n->facts.has_kubelet_conf || n->facts.interrupted)
		return 0;
	own->runs = json_object();
	own->old = json_object();
	own->new = json_object();
	own->unrendered = n->inv->control_plane ? why_unrendered(n) : NULL;
	settings_take_timers(n, "");
	if (settings_expect_own(n, err) < 0 || ask(n, &res, err) < 0 ||
	    take_all(n, res.out.data, err) < 0) {
		settings_forget(own);
		own->is_outdated = true;
		return -1;
	}
	judge_all(n);
	return 0;
}

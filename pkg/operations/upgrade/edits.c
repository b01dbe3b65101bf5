#include "upgrade/edits.h"

#include <string.h>

#include "kube/object.h"
#include "kubeadm/releases.h"
#include "plane/edits.h"
#include "plane/masked.h"

/* ---- the node's answer ---- */

/* The diff has all lines of both manifests. */
static void take_diff(struct upgrade_files *f, const char *line)
{
	if (!strncmp(line, "--- /", 5)) {
		f->part = PLANE_SCHEDULER;
		while (f->part != PLANE_ETCD && !strstr(line, plane_part_name(f->part)))
			f->part--;
		return;
	}
	if (f->part == PLANE_ETCD || !strncmp(line, "+++ ", 4))
		return;
	if (*line == ' ' || *line == '-')
		buf_printf(&f->runs[f->part], "%s\n", line + 1);
	if (*line == ' ' || *line == '+')
		buf_printf(&f->expected[f->part], "%s\n", line + 1);
}

static bool take_labeled(struct buf *text, const char *label, const char *line)
{
	if (strncmp(line, label, strlen(label)) != 0)
		return false;
	buf_printf(text, "%s\n", line + strlen(label));
	return true;
}

static void take_patch(struct upgrade_files *f, const char *name)
{
	f->patches_kubelet |= strstr(name, "kubeletconfiguration") == name;
	f->patched = nullptr;
	for (enum plane_part part = 0; part < PLANE_PARTS; part++)
		if (strstr(name, plane_part_name(part)) == name)
			f->patched = &f->patches[part];
}

bool upgrade_take_line(struct upgrade_files *f, const char *line)
{
	if (!strncmp(line, "diff ", 5))
		take_diff(f, line + 5);
	else if (!strncmp(line, "patch ", 6))
		take_patch(f, line + 6);
	else if (!strncmp(line, "patched ", 8))
		return !f->patched || take_labeled(f->patched, "patched ", line);
	else if (!strcmp(line, "newer"))
		f->is_newer = true;
	else
		return take_labeled(&f->kubelet, "kubelet ", line) ||
		       take_labeled(&f->runs[PLANE_ETCD], "etcd ", line);
	return true;
}

void upgrade_release_files(struct upgrade_files *f)
{
	buf_wipe(&f->kubelet);
	for (enum plane_part part = 0; part < PLANE_PARTS; part++) {
		buf_wipe(&f->patches[part]);
		buf_wipe(&f->runs[part]);
		buf_wipe(&f->expected[part]);
	}
}

/* ---- words ---- */

static void tell_edit(const struct node *n, const char *component, const char *edit)
{
	if (n->run->opt.upgrade.discard_edits)
		run_warn(n, "the %s loses '%s' (--discard-edits)", component, edit);
	else if (!strcmp(component, "kubelet"))
		PROBLEM(n, "kubelet-edited",
			"/var/lib/kubelet/config.yaml differs from the ConfigMap kubelet-config in "
			"kube-system, and kubeadm would remove '%s'\n"
			"to keep it, add it to the ConfigMap, or as a patch; otherwise use "
			"--discard-edits",
			edit);
	else
		PROBLEM(n, "manifest-edited",
			"the manifest of %s was edited, and kubeadm would remove '%s'\n"
			"to keep it, add it to the kubeadm file, or as a patch "
			"(patches.directory), "
			"and run 'hactl apply --reconfigure'; otherwise use --discard-edits",
			component, edit);
}

/* Returns "--v=3" or "maxPods: 200", with secrets masked. The caller frees it. */
static char *describe(const json_t *runs, const char *key)
{
	const char *etcd = plane_prefix(PLANE_ETCD);
	auto_free char *name = plane_show_key(strncmp(key, etcd, strlen(etcd)) ?
						      strchr(key, '/') + 1 :
						      key + strlen(etcd)),
		       *value = plane_show_value(runs, key);

	if (strstr(key, "/extraArgs/"))
		return buf_text("--%s=%s", strrchr(key, '/') + 1, value ?: "");
	return buf_text("%s: %s", name, value ?: "(not set)");
}

/* ---- values that only grow ---- */

/* Returns true for a list or a map that keeps all of its items. */
static bool is_extended(const json_t *runs, const json_t *expected, const char *key)
{
	const json_t *old = json_object_get(runs, key), *new = json_object_get(expected, key),
		     *item;
	bool keeps = json_is_array(old) || json_is_object(old);
	const char *name;

	JSON_EACH(item, old)
		keeps &= json_has_item(new, item);
	PLANE_EACH(name, old)
		keeps &= json_equal(json_object_get(old, name), json_object_get(new, name));
	return keeps && new;
}

/* ---- the kubelet ---- */

/* kubeadm writes "" or "0s" for a text or a time that is not set. */
static bool is_set(const json_t *runs, const char *key)
{
	const json_t *value = json_object_get(runs, key);

	return json_is_string(value) ? plane_value(runs, key) : value;
}

/* A newer kubeadm adds defaults to the ConfigMap before the node gets them. */
static bool awaits_default(const struct node *n, const json_t *expected, const char *key)
{
	struct kubeadm_facts cluster;

	kubeadm_facts(n->run->now->documents, &cluster);
	return plane_is_default(expected, key) ||
	       (cluster.kubernetes_version &&
		!releases_same_minor(n->facts.kubelet, cluster.kubernetes_version));
}

/* The node loses nothing by it. Users add a setting for the new release, or for another node. */
static void tell_gain(const struct node *n, const json_t *expected, const char *key)
{
	auto_free char *text = describe(expected, key);

	run_warn(n, "the kubelet gets '%s' from the ConfigMap kubelet-config", text);
}

static void judge_kubelet(const struct node *n, const struct buf *file, const char *settings)
{
	const struct buf stored = { (char *)settings, strlen(settings), 0 };
	auto_json json_t *runs = json_object(), *expected = json_object();
	auto_strs struct strs keys = STRS_INIT, edits = STRS_INIT;
	auto_err struct err why = ERR_INIT;

	if (plane_read_doc(expected, PLANE_KUBELET, "kubelet-config", &stored, &why) < 0 ||
	    plane_read_doc(runs, PLANE_KUBELET, "config.yaml", file, &why) < 0) {
		tell_edit(n, "kubelet", why.msg);
		return;
	}
	plane_list_edits(runs, expected, &keys);
	for (size_t i = 0; i < keys.n; i++) {
		auto_free char *text = describe(runs, keys.v[i]);

		if (is_set(runs, keys.v[i]) && !is_extended(runs, expected, keys.v[i]))
			strs_add(&edits, text);
		else if (!awaits_default(n, expected, keys.v[i]))
			tell_gain(n, expected, keys.v[i]);
	}
	auto_free char *all = strs_join(&edits, ", ");

	if (edits.n)
		tell_edit(n, "kubelet", all);
}

/* ---- manifests ---- */

struct manifest {
	const struct node *node;
	const struct upgrade_files *files;
	const char *etcd_dir;
	enum plane_part part;
	struct plane_pod runs, expected;
};

static bool etcd_gets(const struct manifest *m, const char *name, const char *value)
{
	auto_free char *has = plane_clean_path(value), *gets = plane_clean_path(m->etcd_dir);

	if (!strcmp(name, "data-dir") && (!*gets || !strcmp(has, gets)))
		return true;
	return kubeadm_sets_etcd(m->node->run->now->documents, name, value);
}

/* Returns false if the node gets the option again, or the new release does not have it. */
static bool loses_option(const struct manifest *m, const char *name, const char *option)
{
	const struct release *to = releases_get(m->node->run->opt.upgrade.last);
	const char *value = option + strlen(name) + 1;
	auto_free char *word = buf_text("--%s", strcmp(value, "true") ? option : name);

	if (strs_has(&m->expected.options, option) ||
	    strstr(buf_str(&m->files->patches[m->part]), word))
		return false;
	if (m->part == PLANE_ETCD)
		return !plane_is_kubeadms(PLANE_ETCD, option) && !etcd_gets(m, name, value);
	if (m->files->is_newer && plane_matches(option, "?(insecure-)port=0"))
		return false; /* kubeadm 1.22 and 1.23 dropped them */
	return !releases_gone(to, plane_part_name(m->part), name, value);
}

/* kubeadm writes 1024Mi as 1Gi. */
static bool has_quantity(const char *patches, const json_t *runs, const char *key)
{
	auto_free char *value = plane_show_value(runs, key), *words = strs_copy(patches);

	for (char *rest = words, *word; (word = strsep(&rest, " \n:,{}\"'"));)
		if (kube_quantity(word) == kube_quantity(value ?: ""))
			return true;
	return false;
}

/* Returns true if the patches have each word of the key, and the name of each item of a list. */
static bool is_patched(const struct manifest *m, const json_t *runs, const char *key)
{
	auto_free char *words = strs_copy(key + strlen(plane_prefix(m->part)));
	const char *patches = buf_str(&m->files->patches[m->part]);
	bool has_all = !strstr(key, "/resources/") || has_quantity(patches, runs, key);
	const json_t *item;

	for (char *rest = words, *word; (word = strsep(&rest, "/"));)
		has_all &= plane_matches(word, "@(container|pod|extra*)") || strstr(patches, word);
	JSON_EACH(item, json_object_get(runs, key))
		has_all &= !!strstr(patches, json_find_text(item, "name"));
	return has_all;
}

/* kubeadm's diff applies no patches, lacks etcd, and works out proxies and time limits each time.
 */
static bool loses_field(const struct manifest *m, const json_t *runs, const char *key)
{
	if (plane_matches(key, "*/@(extraEnvs/*_@(proxy|PROXY)|failureThreshold)") ||
	    is_patched(m, runs, key))
		return false;
	if (m->part == PLANE_ETCD && strstr(key, "/extraEnvs/"))
		return !kubeadm_gives_etcd(m->node->run->now->documents, strrchr(key, '/') + 1);
	return (m->part != PLANE_ETCD && !m->files->is_newer) ||
	       !plane_is_kubeadms_field(m->part, runs, key);
}

static bool loses(const struct manifest *m, const json_t *runs, const char *key)
{
	const char *name = strrchr(key, '/') + 1;
	size_t len = strlen(name);

	if (!strstr(key, "/extraArgs/"))
		return loses_field(m, runs, key);
	for (size_t i = 0; i < m->runs.options.n; i++) {
		const char *option = m->runs.options.v[i];

		if (!strncmp(option, name, len) && option[len] == '=' &&
		    loses_option(m, name, option))
			return true;
	}
	return false;
}

static void show_diff(const struct manifest *m)
{
	auto_free char *path = buf_text(PLANE_MANIFESTS "%s.yaml", plane_part_name(m->part));
	auto_buf struct buf old = BUF_INIT, new = BUF_INIT;

	if (m->expected.file && !m->files->patches[m->part].len &&
	    plane_mask(&m->files->runs[m->part], &old) &&
	    plane_mask(&m->files->expected[m->part], &new))
		run_todo_file(m->node, path, &old, &new);
}

static void judge_manifest(const struct manifest *m)
{
	auto_json json_t *runs = json_object(), *expected = json_object();
	auto_strs struct strs keys = STRS_INIT;
	bool is_edited = false;

	if (!plane_read_pod(runs, m->part, &m->files->runs[m->part]))
		tell_edit(m->node, plane_part_name(m->part), "a text that is not that pod");
	plane_read_pod(expected, m->part, &m->files->expected[m->part]);
	plane_list_edits(runs, expected, &keys);
	for (size_t i = 0; i < keys.n; i++) {
		auto_free char *text = describe(runs, keys.v[i]);

		if (!plane_value(runs, keys.v[i]) || is_extended(runs, expected, keys.v[i]) ||
		    !loses(m, runs, keys.v[i]))
			continue;
		tell_edit(m->node, plane_part_name(m->part), text);
		is_edited = true;
	}
	if (is_edited)
		show_diff(m);
}

void upgrade_judge_edits(const struct node *n, const struct upgrade_files *f, const char *settings,
			 const char *etcd_dir)
{
	if (f->kubelet.len && *settings && !f->patches_kubelet)
		judge_kubelet(n, &f->kubelet, settings);
	for (enum plane_part part = 0; part < PLANE_PARTS; part++) {
		struct manifest m = { .node = n, .files = f, .etcd_dir = etcd_dir, .part = part };

		if (!f->runs[part].len)
			continue;
		plane_pod_read("", &f->runs[part], &m.runs);
		plane_pod_read("", &f->expected[part], &m.expected);
		judge_manifest(&m);
		plane_pod_release(&m.runs);
		plane_pod_release(&m.expected);
	}
}

#include "groups/groups.h"

#include <string.h>
#include <sys/stat.h>

#include "base/pattern.h"
#include "cluster/problem.h"
#include "kubeadm/given.h"
#include "kubeadm/releases.h"
#include "kubeadm/report.h"
#include "tmpl/tmpl.h"

#define MODULES "/etc/modules-load.d/hactl-groups.conf"
#define SYSCTLS "/etc/sysctl.d/zz-hactl-groups.conf"
#define LEFTOVERS "@(*~|*/.*.sw[op]|*/.DS_Store)" /* of editors */
#define OTHERS_FILES \
	"@(/@(proc|sys|dev|run)/*|/var/lib/@(hactl|etcd)/*|" \
	"/var/lib/kubelet/@(config.yaml|kubeadm-flags.env|pki/*)|" \
	"/etc/kubernetes/@(pki/*|@(*admin|*kubelet|controller-manager|scheduler).conf|" \
	"manifests/@(etcd|kube-apiserver|kube-controller-manager|kube-scheduler).yaml)|" \
	"/etc/hactl/@(maintenance*|shutdown*|files|marks|sysctls|@(kubelet.d|patches|before)/*)|" \
	"/etc/containerd/config.toml|*/kubelet.service.d/10-kubeadm.conf|" \
	"/etc/keepalived/@(keepalived.conf|check_apiserver.sh)|" \
	"/etc/@(systemd/system|haproxy|sysctl.d|modules-load.d)/*hactl*)"

/* The node has the list of the user's files, and those that they have replaced. */
const struct unit groups_unit = {
	.paths = "/etc/hactl/files /etc/hactl/sysctls /etc/hactl/marks /etc/hactl/before "
		 "/etc/hactl/kubelet.d " RUN_PATCHES,
	.removal = "remove_outfit",
};

/* ---- what it should have ---- */

static int merge_file(struct tree *to, struct tree *from, size_t i, const char *dir,
		      struct err *err)
{
	const char *path = from->paths.v[i];
	size_t at = 0;

	if (pattern_matches("*[\\\\[:cntrl:]]*", path, 0))
		return err_set(
			err, ERR_CONFIG,
			"files: a name in '%s' has a backslash or a control character; rename it",
			dir);
	if (pattern_matches(OTHERS_FILES, path, 0))
		return err_set(err, ERR_CONFIG,
			       "files: '%s%s' would replace a file of kubeadm, hactl or the "
			       "kernel; remove it, or use a drop-in file",
			       dir, path);
	while (at < to->paths.n && strcmp(to->paths.v[at], path) != 0)
		at++;
	if (at < to->paths.n &&
	    (to->data[at].len != from->data[i].len ||
	     memcmp(buf_str(&to->data[at]), buf_str(&from->data[i]), to->data[at].len) != 0))
		return err_set(err, ERR_CONFIG,
			       "files: '%s%s' and '%s%s' differ, and are for the same node; keep "
			       "one of them",
			       to->tops[at], path, dir, path);
	if (at < to->paths.n)
		return 0;
	if (at == TREE_USERS_FILES)
		return err_set(err, ERR_CONFIG,
			       "files: with '%s', a node would get more than %d files", dir,
			       TREE_USERS_FILES);
	strs_add(&to->paths, path);
	buf_add(&to->data[at], buf_str(&from->data[i]), from->data[i].len);
	to->modes[at] = from->masks[i] & (from->modes[i] & S_IXUSR ? 0755 : 0644);
	to->masks[at] = from->masks[i];
	to->tops[at] = dir;
	return 0;
}

static void add_lines(struct tree *t, const char *path, const struct strs *lines)
{
	auto_free char *all = strs_join(lines, "\n"),
		       *text = buf_text("# Written by hactl, from groups in hactl.yaml.\n%s\n",
					all);

	if (lines->n)
		tree_add_file(t, path, text);
}

int groups_read_files(const struct inv_node *n, struct tree *t, struct err *err)
{
	for (size_t d = 0; d < n->files.n; d++) {
		auto_tree struct tree one = { .field = "files" };
		struct stat st;

		if (stat(n->files.v[d], &st) < 0 || !S_ISDIR(st.st_mode))
			return err_set(err, ERR_CONFIG,
				       "files: '%s', in a group of %s, is not a directory; name "
				       "one that stands for /",
				       n->files.v[d], n->name);
		if (tree_read(n->files.v[d], &one, err) < 0)
			return -1;
		for (size_t i = 0; i < one.paths.n; i++)
			if (!pattern_matches(LEFTOVERS, one.paths.v[i], 0) &&
			    merge_file(t, &one, i, n->files.v[d], err) < 0)
				return -1;
	}
	add_lines(t, MODULES, &n->modules);
	add_lines(t, SYSCTLS, &n->sysctls);
	return 0;
}

static void judge_kubelet(void *ctx, const struct yaml_stream *stream, const struct yaml_node *map)
{
	auto_kubeadm_report struct kubeadm_report report = { 0 };

	kubeadm_validate_kubelet(stream, map, &report);
	for (size_t i = 0; i < report.n; i++)
		verdict_add(ctx, report.v[i].weight != KUBEADM_ADVICE, "%s", report.v[i].text);
}

static void judge_node(const struct run *r, const struct inv_node *n, struct verdict *v)
{
	auto_tree struct tree t = { .paths = STRS_INIT }, planes = { .paths = STRS_INIT };
	auto_err struct err why = ERR_INIT;

	if (groups_read_files(n, &t, &why) < 0)
		verdict_take(v, true, &why);
	else if (n->control_plane && run_has_haproxy(r) &&
		 strs_has(&t.paths, "/etc/haproxy/haproxy.cfg"))
		verdict_add(v, true,
			    "files: hactl writes /etc/haproxy/haproxy.cfg on %s; remove it from "
			    "that node's groups",
			    n->name);
	else if (n->control_plane && r->inv->kubeadm.files &&
		 tree_read(r->inv->kubeadm.files, &planes, &why) == 0)
		for (size_t i = 0; i < t.paths.n; i++)
			if (strs_has(&planes.paths, t.paths.v[i]))
				verdict_add(
					v, true,
					"files: '%s%s' is in kubeadm.files, too; keep one of them",
					t.tops[i], t.paths.v[i]);
}

/* Adds a worker's directories to judged. Returns false if an earlier worker has the same. */
static bool has_new_files(const struct inv_node *n, struct strs *judged)
{
	auto_free char *dirs = strs_join(&n->files, "\n");

	if (n->control_plane)
		return true;
	if (strs_has(judged, dirs))
		return false;
	strs_add(judged, dirs);
	return true;
}

/* The kubelet then refuses to start, instead of setting them. */
static void judge_kernel(const struct inv_node *n, const json_t *file, struct verdict *v)
{
	const json_t *protects = json_object_get(n->kubelet, "protectKernelDefaults") ?:
					 json_object_get(file, "protectKernelDefaults");

	for (size_t i = 0; i < n->sysctls.n && json_is_true(protects); i++)
		if (pattern_matches("@(@(vm.overcommit_memory|kernel.panic_on_oops)=!(1)|"
				    "kernel.panic=!(10)|vm.panic_on_oom=!(0))",
				    n->sysctls.v[i], 0))
			verdict_add(v, true,
				    "with %s and protectKernelDefaults, the kubelet of %s would "
				    "not start; remove one of them",
				    n->sysctls.v[i], n->name);
}

static void judge_patches(const struct run *r, struct verdict *v)
{
	auto_tree struct tree t = { .paths = STRS_INIT };
	auto_err struct err reported = ERR_INIT;

	if (!r->inv->reserves || !r->kubeadm.patches_dir || !r->inv->kubeadm.files ||
	    tree_read(r->inv->kubeadm.files, &t, &reported) < 0)
		return;
	for (size_t i = 0; i < t.paths.n; i++) {
		const char *path = t.paths.v[i], *text = buf_str(&t.data[i]);

		if (pattern_matches("*/kubeletconfiguration*", path, 0) &&
		    (strstr(text, "Reserved") || strstr(text, "evictionHard") ||
		     strstr(text, "podPidsLimit")))
			verdict_add(v, false,
				    "reserve wins over the patch %s; move its reserves and "
				    "thresholds to a group, or to the kubeadm file",
				    path);
		if (pattern_matches("*/@(etcd|kube-apiserver)*.@(yaml|json)", path, 0) &&
		    strstr(text, "limits") && !strstr(text, "requests"))
			verdict_add(v, false,
				    "the limits in the patch %s may be below the requests of "
				    "reserve; set requests there, too",
				    path);
	}
}

void groups_judge(const struct run *r, struct verdict *v)
{
	auto_json json_t *file = kubeadm_read_kubelet(r->documents);
	bool needs_dir = r->inv->reserves, ends_pods = kubeadm_has_graceful_shutdown(file);
	size_t errors = v->errors.n;
	auto_strs struct strs judged = STRS_INIT;

	for (const struct inv_node *n = r->inv->nodes; n < r->inv->nodes + r->inv->nnodes; n++) {
		needs_dir |= n->kubelet != NULL;
		ends_pods |= kubeadm_has_graceful_shutdown(n->kubelet);
		if (n->files.n && v->errors.n == errors && has_new_files(n, &judged))
			judge_node(r, n, v);
		if (v->errors.n == errors)
			judge_kernel(n, file, v);
	}
	judge_patches(r, v);
	inventory_each_kubelet(r->inv, judge_kubelet, v);
	if (needs_dir && v->is_imagined && !releases_has_config_dir(run_given_version(r)))
		verdict_add(v, true,
			    "reserve, and kubelet in a group, need Kubernetes 1.30; remove them, "
			    "or choose a newer release");
	if (r->inv->shutdown_ms && ends_pods)
		verdict_add(v, false,
			    "the kubelet's shutdownGracePeriod ends pods before gracefulShutdown "
			    "takes them out of their Services; remove it from the kubeadm file or "
			    "the group");
}

/* ---- what it has ---- */

static const char *field_of(const char *path)
{
	return !strcmp(path, MODULES) ? "groups.modules" :
	       !strcmp(path, SYSCTLS) ? "groups.sysctls" :
					"groups.files";
}

static void add_pair(struct strs *out, const char *field, const char *name, const char *text)
{
	strs_add(out, field);
	strs_printf(out, "%s %s", name, text);
}

/* A line that is in only one of both files is news. */
static void list_lines(const struct node *n, const char *kind, const struct strs *wanted,
		       struct strs *out)
{
	auto_free char *field = buf_text("groups.%ss", kind);
	auto_strs struct strs has = STRS_INIT;

	facts_list_own(&n->facts, kind, &has);
	for (size_t i = 0; i < wanted->n; i++)
		if (!strs_has(&has, wanted->v[i]) || facts_own(&n->facts, "inactive", wanted->v[i]))
			add_pair(out, field, wanted->v[i],
				 *kind == 'm' ? "is not loaded, now or at boot" :
						"is not set, now or at boot");
	for (size_t i = 0; i < has.n; i++)
		if (!strs_has(wanted, has.v[i]))
			add_pair(out, field, has.v[i], "has left hactl.yaml");
}

static void list_files(const struct node *n, const struct tree *t, struct strs *out)
{
	auto_strs struct strs written = STRS_INIT;

	facts_list_own(&n->facts, "wrote", &written);
	for (size_t i = 0; i < t->paths.n; i++)
		if ((!unit_has_file(n, t, i) || !strs_has(&written, t->paths.v[i])) &&
		    (t->tops[i] || !strs_has(out, field_of(t->paths.v[i]))))
			add_pair(out, field_of(t->paths.v[i]), t->paths.v[i],
				 "is missing, or has another content");
	for (size_t i = 0; i < written.n; i++)
		if (!strs_has(&t->paths, written.v[i]) &&
		    (!strcmp(field_of(written.v[i]), "groups.files") ||
		     !strs_has(out, field_of(written.v[i]))))
			add_pair(out, field_of(written.v[i]), written.v[i], "has left hactl.yaml");
}

int groups_list_differences(const struct node *n, struct strs *out, struct err *err)
{
	auto_tree struct tree t = { .paths = STRS_INIT };

	if (groups_read_files(n->inv, &t, err) < 0)
		return -1;
	for (size_t i = 0; i < n->inv->packages.n; i++)
		if (!facts_own(&n->facts, "package", n->inv->packages.v[i]))
			add_pair(out, "groups.packages", n->inv->packages.v[i], "is not installed");
	list_lines(n, "module", &n->inv->modules, out);
	list_lines(n, "sysctl", &n->inv->sysctls, out);
	list_files(n, &t, out);
	return 0;
}

/* ---- changing that ---- */

static int call(struct node *n, const struct buf *lines, struct err *err)
{
	auto_free char *script = buf_text("%sset -e\n%s", tmpl_text("outfit.sh"), buf_str(lines));

	n->stale = true;
	return remote_check(n->remote,
			    &(struct remote_cmd){ .script = script, .name = "outfit.sh" }, NULL,
			    err);
}

static void add_call(struct buf *out, const char *function, const char *path, mode_t mask)
{
	buf_printf(out, "%s ", function);
	remote_quote(out, path);
	buf_printf(out, " %#o\n", (unsigned)mask);
}

static int put_tree(struct node *n, const struct tree *t, struct err *err)
{
	struct remote_file files[TREE_FILES];
	size_t count = 0;

	for (size_t i = 0; i < t->paths.n; i++)
		if (!unit_has_file(n, t, i))
			files[count++] = (struct remote_file){ t->paths.v[i], buf_str(&t->data[i]),
							       t->data[i].len, t->modes[i] };
	return count ? remote_put(n->remote, files, count, NULL, err) : 0;
}

static int check_outfit(struct node *n, struct err *err)
{
	auto_strs struct strs lags = STRS_INIT;
	int is_done = 1;

	if (node_facts(n, err) < 0 || groups_list_differences(n, &lags, err) < 0)
		return -1;
	for (size_t i = 0; i < lags.n; i += 2)
		if (strcmp(lags.v[i], "groups.packages") != 0) {
			run_todo(n, "%s: %s", lags.v[i], lags.v[i + 1]);
			is_done = 0;
		}
	return is_done;
}

static int apply_outfit(struct node *n, struct err *err)
{
	auto_tree struct tree t = { .paths = STRS_INIT };
	auto_buf struct buf first = BUF_INIT, then = BUF_INIT;
	auto_strs struct strs written = STRS_INIT;

	if (groups_read_files(n->inv, &t, err) < 0)
		return -1;
	facts_list_own(&n->facts, "wrote", &written);
	for (size_t i = 0; i < written.n; i++)
		if (!strs_has(&t.paths, written.v[i]))
			add_call(&first, "give_back", written.v[i], 0);
	for (size_t i = 0; i < t.paths.n; i++) {
		add_call(&first, "take_over", t.paths.v[i], 0);
		add_call(&then, "keep_access", t.paths.v[i], t.masks[i]);
	}
	buf_puts(&then, "activate\n");
	return call(n, &first, err) < 0 || put_tree(n, &t, err) < 0 ? -1 : call(n, &then, err);
}

STEP(outfit, .name = "node-files",
     .doing = "setting up the files, modules and sysctls of its groups",
     .action = "set up the files, modules and sysctls of its groups",
     .done = "set up the files, modules and sysctls of its groups", .check = check_outfit,
     .apply = apply_outfit);

/* ---- what only a restart changes later ---- */

const struct unit groups_kubelet_unit = {
	.paths = GROUPS_KUBELET_UNIT " " GROUPS_KUBELET_FILE,
	.elsewhere = "*/@(etcd|kube-apiserver)#hactl.yaml",
};

static bool has_start(const struct node *n)
{
	auto_tree struct tree t = {};

	groups_add_kubelet_files(n, &t);
	groups_add_patches(n, &t);
	return unit_has_only(n, &groups_kubelet_unit, &t);
}

static int check_start(struct node *n, struct err *err)
{
	return node_facts(n, err) < 0 ?
		       -1 :
		       run_done_if(has_start(n), GROUPS_KUBELET_FILE " or the patches differ");
}

/* kubeadm reloads systemd. */
static int apply_start(struct node *n, struct err *err)
{
	auto_tree struct tree t = { .paths = STRS_INIT };

	groups_add_kubelet_files(n, &t);
	groups_add_patches(n, &t);
	return unit_write(n, &groups_kubelet_unit, &t, err);
}

STEP(prepare_start, .name = "kubelet-settings", .doing = "writing the kubelet's own settings",
     .action = "write the kubelet's own settings", .check = check_start, .apply = apply_start);

static bool joins(const struct node *n)
{
	return !n->facts.has_kubelet_conf || n->facts.external_ca || n->facts.interrupted;
}

static bool has_outfit(const struct node *n)
{
	const struct inv_node *i = n->inv;

	return i->files.n || i->modules.n || i->sysctls.n || facts_own(&n->facts, "wrote", NULL);
}

static bool is_present(const struct node *n)
{
	return n->target && n->remote && !n->skipped;
}

static int outfit_node(struct node *n, struct err *err)
{
	if (has_outfit(n) && outfit(n, err) < 0)
		return -1;
	return joins(n) && !has_start(n) ? prepare_start(n, err) : 0;
}

int groups_apply(struct run *r, struct err *err)
{
	if (run_each(r, is_present, 0, outfit_node, err) < 0)
		return -1;
	for (const struct node *n = r->nodes; n < r->nodes + r->n && !r->opt.reconfigures; n++)
		if (is_present(n) && !joins(n) && !has_start(n)) {
			run_warn(n, "not applied: the reserve, or the kubelet's settings of its "
				    "groups; run 'hactl apply --reconfigure'");
			r->unapplied++;
		}
	return 0;
}

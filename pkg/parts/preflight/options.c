/* Tries the kubeadm file on a node before the node changes: its options, and the files that it
 * names. */
#include <string.h>
#include <unistd.h>

#include "base/pattern.h"
#include "cluster/cluster.h"
#include "preflight/newcomer.h"
#include "preflight/preflight.h"
#include "tmpl/tmpl.h"

#define TRY_MS 90000

static int read_lines(struct node *n, const struct remote_cmd *cmd, struct strs *lines,
		      struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_check(n->remote, cmd, &res, err) < 0)
		return -1;
	for (char *rest = res.out.len ? res.out.data : NULL, *line; (line = strsep(&rest, "\n"));)
		if (*line)
			strs_add(lines, line);
	return 0;
}

int preflight_try_options(struct node *n, const char *version, const char *repository,
			  const struct strs *options, struct strs *errors, struct err *err)
{
	auto_free char *lines = strs_join(options, "\n");
	const struct remote_var vars[] = { { "version", version },
					   { "repository", repository },
					   { "options", lines },
					   { NULL, NULL } };
	const struct remote_cmd cmd = {
		.script = tmpl_text("components-try.sh"),
		.vars = vars,
		.timeout_ms = TRY_MS,
	};

	return options->n ? read_lines(n, &cmd, errors, err) : 0;
}

static const char *version_for(const struct node *n)
{
	return run_wanted_version(n->run, n->facts.kubeadm_text);
}

/* Nodes that join take only the kubelet's options from the file, and the rest from the cluster. */
static int find_refused(struct node *n, struct strs *refused, struct err *err)
{
	const struct run *r = n->run;
	auto_strs struct strs options = STRS_INIT;

	if (!*n->facts.kubeadm_text)
		return 0;
	if (n == r->now->seed && !r->now->api) {
		kubeadm_list_removed(r->documents, version_for(n), refused);
		kubeadm_list_options(r->documents, &options);
		kubeadm_list_kubelet_gates(r->documents, &options);
	}
	kubeadm_list_kubelet_options(r->documents, &options);
	if (refused->n)
		return 0;
	return preflight_try_options(n, version_for(n), r->kubeadm.image_repository, &options,
				     refused, err);
}

/* Returns true if kubeadm.files has it, or if hactl or kubeadm creates it. */
static bool will_exist(const struct run *r, const char *path)
{
	auto_free char *local = r->inv->kubeadm.files ?
					buf_text("%s%s", r->inv->kubeadm.files, path) :
					NULL;
	const char *const dirs[] = { "/etc/kubernetes", run_plane(r)->pki_dir };
	const char *const created[] = {
		"?(/|/etcd|/etcd/*)",
		"/@(admin|super-admin|kubelet|controller-manager|scheduler).conf",
		("/@(" PLANE_SECRETS_FILE "|" PLANE_AUDIT_FILE ")"),
		"/@(ca|sa|front-proxy-ca|front-proxy-client|apiserver|apiserver-*-client).*",
		NULL,
	};

	for (size_t i = 0; i < 2; i++)
		for (const char *const *pattern = created; *pattern; pattern++)
			if (!strncmp(path, dirs[i], strlen(dirs[i])) &&
			    pattern_matches(*pattern, path + strlen(dirs[i]), 0))
				return true;
	return local && access(local, F_OK) == 0;
}

/* Adds those paths for which a command of the shell succeeds, unless they will exist anyway. */
static int find_paths(struct node *n, const struct strs *among, const char *test,
		      struct strs *found, struct err *err)
{
	auto_buf struct buf paths = BUF_INIT;
	auto_free char *script = buf_text("printf %%s \"$paths\" | while read -r path; do if %s; "
					  "then echo \"$path\"; fi; done",
					  test);

	for (size_t i = 0; i < among->n; i++)
		if (!will_exist(n->run, among->v[i]))
			buf_printf(&paths, "%s\n", among->v[i]);
	const struct remote_var vars[] = { { "paths", buf_str(&paths) }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = script, .vars = vars };

	return paths.len ? read_lines(n, &cmd, found, err) : 0;
}

/* A node that joins gets its control plane from the cluster's configuration. */
static const struct kubeadm_config *documents_of(const struct run *r)
{
	return r->now->documents ? r->now->documents : r->documents;
}

static int find_missing(struct node *n, struct strs *missing, struct err *err)
{
	auto_strs struct strs needed = STRS_INIT, read = STRS_INIT;

	if (n->inv->control_plane)
		kubeadm_list_files(documents_of(n->run), &needed, &read);
	if (n->inv->control_plane && n->run->opt.reconfigures)
		kubeadm_list_files(n->run->documents, &needed, &read);
	return find_paths(n, &needed, "[ ! -e \"$path\" ]", missing, err);
}

static int look_documents(struct node *n, struct err *err)
{
	auto_strs struct strs refused = STRS_INIT, missing = STRS_INIT;

	if (find_refused(n, &refused, err) < 0 || find_missing(n, &missing, err) < 0 ||
	    (n == n->run->now->seed && !n->run->now->api && !refused.n &&
	     preflight_judge_on(n, err) < 0))
		return -1;
	pthread_mutex_lock(&n->run->lock);
	for (size_t i = 0; i < refused.n; i++)
		PROBLEM(n, "option-refused",
			"%s\n"
			"correct or remove it in %s",
			refused.v[i], n->run->inv->kubeadm.config);
	for (size_t i = 0; i < missing.n; i++)
		PROBLEM(n, "file-missing",
			"the control plane needs %s, which does not exist\n"
			"copy it to the node, or add it to the directory kubeadm.files",
			missing.v[i]);
	pthread_mutex_unlock(&n->run->lock);
	return 0;
}

int newcomer_try_documents(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "documents",
		.doing = "trying the kubeadm file",
		.check = look_documents,
	};

	return run_step(n, &step, err);
}

static bool is_control_plane(const struct node *n)
{
	return node_is_seen(n) && n->inv->control_plane;
}

/* filled has the volumes with content, for each node of the run. */
static void compare_volume(const struct run *r, const struct strs *filled, const char *path)
{
	const struct node *owner = NULL;

	for (size_t i = 0; i < r->n && !owner; i++)
		owner = strs_has(&filled[i], path) ? &r->nodes[i] : NULL;
	for (const struct node *n = r->nodes; owner && n < r->nodes + r->n; n++)
		if (is_control_plane(n) && n->target && !cluster_has(n) &&
		    !strs_has(&filled[n - r->nodes], path))
			PROBLEM(n, "volume-missing",
				"the volume %s is missing or empty, but not on %s\n"
				"copy it to the node, add it to the directory kubeadm.files, or "
				"add Volumes to kubeadm.ignorePreflightErrors",
				path, owner->name);
}

int newcomer_compare_volumes(struct node *all, struct err *err)
{
	struct run *r = all->run;
	auto_strs struct strs needed = STRS_INIT, read = STRS_INIT;
	auto_free struct strs *filled = MUST(calloc(r->n, sizeof(*filled)));
	int rc = 0;

	if (!preflight_ignores(r, "Volumes"))
		kubeadm_list_files(documents_of(r), &needed, &read);
	for (size_t i = 0; i < r->n && rc == 0; i++)
		if (is_control_plane(&r->nodes[i]))
			rc = find_paths(&r->nodes[i], &read,
					"[ \"$(ls -A \"$path\" 2>/dev/null)\" ]", &filled[i], err);
	for (size_t i = 0; i < read.n && rc == 0; i++)
		compare_volume(r, filled, read.v[i]);
	for (size_t i = 0; i < r->n; i++)
		strs_release(&filled[i]);
	return rc;
}

/* Prepares a new machine for a restore, after the loss of the whole control plane. */
#include <string.h>
#include <unistd.h>

#include "apply/apply.h"
#include "base/file.h"
#include "base/pattern.h"
#include "kit/kit.h"
#include "kit/tree.h"
#include "kubeadm/releases.h"
#include "pki/pki.h"
#include "remote/tar.h"
#include "run/connect.h"
#include "snapshot/restore.h"
#include "steps/kubeadm.h"
#include "steps/repair.h"

#define SUM 64 /* characters of a SHA-256 */

static bool is_candidate(const struct node *n)
{
	return n->remote && n->inv->control_plane;
}

static bool has_plane(const struct node *n)
{
	const struct facts *f = &n->facts;

	return is_candidate(n) && f->interrupted != FACTS_INIT && f->interrupted != FACTS_RESET &&
	       (f->has_etcd_manifest || f->has_apiserver_manifest || steps_is_restoring(n));
}

bool snapshot_is_bare(const struct run *r)
{
	return !r->hosted && run_any(r, is_candidate) && !run_any(r, has_plane);
}

/* ---- the release ---- */

/* Another patch release will do, because the snapshot's may no longer be at hand. */
static int choose_release(struct run *r, struct err *err)
{
	const struct snapshot_work *w = r->now->restore;
	const char *given = run_given_version(r), *offered = r->kit ? r->kit->kubernetes : nullptr;
	auto_err struct err unread = ERR_INIT;
	auto_free char *saved = w->content.version ? releases_text(w->content.version, &unread) :
						     nullptr;

	if (!saved && !run_wanted_version(r, offered))
		return err_set(err, ERR_CONFIG,
			       "cannot read the snapshot's release of Kubernetes; set "
			       "kubernetesVersion in %s to it",
			       r->inv->path);
	if (!saved || (w->source->skips_release && run_wanted_version(r, offered)))
		return 0;
	const char *chosen = offered && releases_same_minor(offered, saved) ? offered : saved;

	if (!offered && given && releases_is_exact(given) && releases_same_minor(given, saved))
		return 0;
	if (given && releases_is_exact(given) && strcmp(given + (*given == 'v'), chosen + 1) != 0)
		run_note(&r->all,
			 "the snapshot needs Kubernetes %s, so kubernetesVersion is ignored",
			 chosen);
	struct inventory *inv = (struct inventory *)r->inv;

	inv->kubernetes_version = inventory_keep(inv, chosen);
	return 0;
}

/* ---- the keys ---- */

static const struct buf *find_key(const struct run *r, const struct tree *keys, const char *name)
{
	auto_free char *path = plane_pki_path(run_plane(r), name);

	for (size_t i = 0; i < keys->paths.n; i++)
		if (!strcmp(keys->paths.v[i], path))
			return &keys->data[i];
	return nullptr;
}

/* The tar of a hosted cluster also has its kubeadm file. A path can have a double slash. */
static int unpack(const struct buf *tar, struct tree *keys, struct err *err)
{
	auto_buf struct buf sums = BUF_INIT;
	char sum[SUM + 1];

	tar_read(tar, "/SHA256SUMS", &sums);
	for (char *rest = sums.data, *line; (line = strsep(&rest, "\n")) && *line;) {
		auto_free char *path = buf_text("/%s", line + strnlen(line, SUM + 2));

		if (keys->paths.n == TREE_FILES ||
		    pattern_matches("@(//*|*/|*/.?(.)?(/*))", path, 0))
			return err_set(err, ERR_FAILED, "is not a file of keys from hactl");
		if (!strcmp(path, "/kubeadm.yaml"))
			continue;
		auto_free char *clean = plane_clean_path(path);
		struct buf *data = tree_add(keys, clean, 0600);

		tar_read(tar, path, data);
		pki_sha256(buf_str(data), data->len, sum);
		if (strncmp(line, sum, SUM) != 0)
			return err_set(err, ERR_FAILED,
				       "is damaged: the SHA-256 of %s does not match", path);
	}
	return keys->paths.n ? 0 : err_set(err, ERR_FAILED, "is damaged: it has no SHA256SUMS");
}

bool snapshot_has_authority(const struct snapshot_content *c, const struct buf *pem)
{
	static const char end[] = "\n-----END CERTIFICATE";
	const size_t signature = 65; /* its last characters */

	for (const char *at = pem ? buf_str(pem) : nullptr; at && (at = strstr(at, end)); at++)
		if ((size_t)(at - pem->data) > signature &&
		    memmem(c->authorities.data, c->authorities.len, at - signature, signature))
			return true;
	return false;
}

static int check_pair(const struct run *r, const struct tree *keys, struct err *err)
{
	const struct snapshot_content *c = &r->now->restore->content;

	if (!find_key(r, keys, "ca.crt") || !find_key(r, keys, "sa.key"))
		return err_set(err, ERR_FAILED,
			       "has no ca.crt and sa.key in %s; set certificatesDir in the kubeadm "
			       "file as the cluster had it",
			       run_plane(r)->pki_dir);
	if (!c->authorities.len || snapshot_has_authority(c, find_key(r, keys, "ca.crt")) ||
	    snapshot_has_authority(c, find_key(r, keys, PLANE_RETIRED_FILE)))
		return 0;
	return err_set(err, ERR_FAILED,
		       "does not have the snapshot's CA; use the keys that were saved with it");
}

static int read_keys(const struct run *r, struct buf *tar, struct tree *keys, struct err *err)
{
	auto_free char *path = buf_text("%s" SNAPSHOT_PKI_SUFFIX, r->now->restore->source->file);
	auto_err struct err why = ERR_INIT;

	if (file_read(path, SNAPSHOT_MAX_KEYS, tar, &why) < 0)
		return err_set(err, ERR_FAILED,
			       "no node has a control plane, so the restore needs the cluster's "
			       "keys: %s; copy the snapshot's " SNAPSHOT_PKI_SUFFIX " there",
			       why.msg);
	return unpack(tar, keys, err) < 0 || check_pair(r, keys, err) < 0 ?
		       err_wrap(err, "%s", path) :
		       0;
}

/* Those of kubeadm.files may be newer. */
static bool is_users(const struct node *n, const char *path)
{
	auto_free char *copy = buf_text("%s%s", n->run->inv->kubeadm.files ?: "", path);

	return n->run->inv->kubeadm.files && access(copy, F_OK) == 0;
}

/* Returns the number of files that the node lacks. */
static int list_missing(struct node *n, struct remote_file missing[TREE_FILES], struct err *err)
{
	const struct tree *keys = n->ctx;
	auto_tree struct tree has = {};
	bool found[TREE_FILES];
	int count = 0;

	for (size_t i = 0; i < keys->paths.n; i++)
		tree_add(&has, keys->paths.v[i], 0);
	if (remote_get(n->remote, (const char *const *)has.paths.v, has.paths.n, has.data, found,
		       TREE_FILE_MAX, err) < 0)
		return -1;
	for (size_t i = 0; i < keys->paths.n; i++) {
		const char *path = keys->paths.v[i];
		const struct buf *data = &keys->data[i];

		if (is_users(n, path))
			continue;
		if (!found[i])
			missing[count++] = (struct remote_file){ path, buf_str(data), data->len,
								 0600 };
		else if (has.data[i].len != data->len ||
			 memcmp(buf_str(&has.data[i]), buf_str(data), data->len) != 0)
			return err_set(err, ERR_FAILED,
				       "'%s' differs from that of the snapshot; move it away",
				       path);
	}
	return count;
}

static int check_keys(struct node *n, struct err *err)
{
	struct remote_file missing[TREE_FILES];
	int count = list_missing(n, missing, err);

	return count < 0 ? -1 : run_done_if(!count, "the node lacks %d of the files", count);
}

static int put_keys(struct node *n, struct err *err)
{
	struct remote_file missing[TREE_FILES];
	int count = list_missing(n, missing, err);

	return count < 0 ? -1 : remote_put(n->remote, missing, (size_t)count, nullptr, err);
}

/* ---- the control plane ---- */

static int check_files(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(has_plane(n), "the node has no control plane");
}

static int write_files(struct node *n, struct err *err)
{
	auto_wipe struct buf config = BUF_INIT;

	buf_reserve(&config, 64 << 10);
	if (steps_render_init(n->run, n, nullptr, &config, err) < 0)
		return -1;
	return steps_run_kubeadm(n, "kubeadm-init", "init", "files", &config, err);
}

STEP(prepare_plane, .name = "kubeadm-init", .doing = "preparing the control plane",
     .action = "prepare the control plane", .done = "prepared the control plane",
     .check = check_files, .apply = write_files);

/* The other nodes wait, so that none of them can keep the API down. */
static int build(struct run *r, struct tree *keys, struct err *err)
{
	static const struct step copy = {
		.name = "snapshot-pki",
		.doing = "copying the snapshot's keys",
		.action = "copy the snapshot's keys",
		.done = "copied the snapshot's keys",
		.check = check_keys,
		.apply = put_keys,
	};
	struct node *seed = r->nodes;

	while (!is_candidate(seed))
		seed++;
	if (!r->opt.install && !*seed->facts.kubeadm_text)
		return err_set(err, ERR_FAILED,
			       "%s lacks Kubernetes' packages; add --install, or --from DIR",
			       seed->name);
	seed->target = true;
	for (struct node *n = r->nodes + r->n; n < run_end(r); n++)
		n->target = n->remote; /* kubeadm demands an etcd that answers */
	if (apply_prepare(r, err) < 0 || run_live(r, snapshot_check_absent, err) < 0 ||
	    steps_settle(r, err) < 0 || run_step_with(seed, &copy, keys, err) < 0 ||
	    apply_endpoint(r, err) < 0 || steps_files(r, err) < 0 || prepare_plane(seed, err) < 0)
		return -1;
	return run_live(r, node_facts_all, err);
}

int snapshot_build_seed(struct run *r, struct err *err)
{
	auto_wipe struct buf tar = BUF_INIT;
	auto_tree struct tree keys = {};

	if (r->file_ignored)
		return err_set(err, ERR_CONFIG, "new machines need the kubeadm file: %s",
			       r->file_ignored);
	if (read_keys(r, &tar, &keys, err) < 0 || choose_release(r, err) < 0)
		return -1;
	snapshot_expect_joins(r);
	r->opt.saved_keys = &tar;
	int rc = build(r, &keys, err);

	r->opt.saved_keys = nullptr;
	return rc;
}

/*
 * Gives the etcd of a hosted cluster the data of a snapshot. One host starts with it as the only
 * member, and the others join again. Each keeps its earlier data beside the new.
 */
#include <inttypes.h>
#include <string.h>

#include "base/path.h"
#include "cluster/order.h"
#include "hosted/hosted.h"
#include "kit/kit.h"
#include "kube/client.h"
#include "kubeadm/releases.h"
#include "pki/pki.h"
#include "run/job.h"
#include "run/send.h"
#include "snapshot/restore.h"
#include "steps/steps.h"
#include "tmpl/tmpl.h"

#define PART_MS (30 * 60 * 1000)
#define READ_MS 60000

struct node *snapshot_choose_host(struct run *r, struct err *err)
{
	auto_hosted_view struct hosted_view view = { .n = 0 };
	struct node *chosen = NULL;

	if (hosted_open(r, err) < 0)
		return NULL;
	hosted_look_at_etcd(r->hosted, &view);
	for (size_t i = 0; i < view.n; i++)
		if (!view.v[i].etcd_fault && (!chosen || view.v[i].etcd.id != view.etcd.leader))
			chosen = view.v[i].host;
	if (!chosen)
		err_set(err, ERR_UNHEALTHY,
			"no etcd member with a leader answers; run 'hactl status'");
	return chosen;
}

/* Runs a part of etcd-restore.sh, for a manifest that only it reads. */
static int run_part(const struct hosted *g, const char *work, const char *how, const char *with,
		    struct err *err)
{
	const struct remote_var vars[] = {
		{ "how", how },       { "with", with },      { "work", work }, { "pki", work },
		{ "etcd_dir", work }, { "space", g->space }, { NULL, NULL },
	};
	const struct node_job job = {
		.name = "restore",
		.what = "unpacking the snapshot",
		.cmd = { .script = tmpl_text("etcd-restore.sh"),
			 .vars = vars,
			 .timeout_ms = PART_MS },
	};

	return node_job(g->hosts->now->seed, &job, err);
}

static int describe_member(const struct hosted *g, const char *work, struct err *err)
{
	const struct node *host = g->hosts->now->seed;
	const json_t *etcd = json_array_get(json_find(g->objects[HOSTED_ETCD],
						      "spec.template.spec.containers"),
					    0);
	auto_buf struct buf ca = BUF_INIT;
	auto_free char *url = hosted_peer_url(g, host), *ca_path = buf_text("%s/ca.crt", work),
		       *path = buf_text("%s/manifests/etcd.yaml", work),
		       *text = buf_text(
			       "- --name=%s\n- --initial-advertise-peer-urls=%s\nimage: %s\n",
			       host->name, url, kube_text(etcd, "image"));

	hosted_read_key(g, "pki/ca.crt", &ca);
	const struct remote_file files[] = { { path, text, strlen(text), 0600 },
					     { ca_path, buf_str(&ca), ca.len, 0600 } };

	return remote_put(host->remote, files, 2, NULL, err);
}

static int send_tool(const struct hosted *g, const char *work, struct err *err)
{
	const struct kit *k = g->run->kit;
	struct kit_file *release = k ? kit_find(k, KIT_ETCD, NULL) : NULL;
	auto_free char *path = buf_text("%s/etcd.tar.gz", work);

	if (!k)
		return 0;
	return release ? kit_send(g->hosts->now->seed, "unpack", k, release, path, err) :
			 kit_lacks(k, "etcdutl", err);
}

/* It needs room for the snapshot, and two copies of the restored data with its log. */
static int check_room(const struct hosted *g, int64_t size, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	struct node *host = g->hosts->now->seed;
	long long needed = 3 * size / (1 << 20) + 128, has;

	if (hosted_run(g, host, "mkdir -p \"$dir\" && df -Pk \"$dir\" | awk 'END { print $4 }'",
		       &res, err) < 0)
		return -1;
	has = strtoll(buf_str(&res.out), NULL, 10) / 1024;
	if (has >= needed)
		return 0;
	return err_set(err, ERR_FAILED,
		       "%s has %lld MiB free in %s, and the restore needs %lld; make room",
		       host->name, has, g->dir, needed);
}

static int unpack(struct node *all, struct err *err)
{
	const struct hosted *g = all->run->hosted;
	struct snapshot_work *w = all->run->now->restore;
	struct node_source snapshot = { .name = "the snapshot" };
	auto_free char *work = buf_text("%s/restore", g->dir),
		       *db = buf_text("%s/snapshot/db", work);
	auto_close int fd = snapshot_open(w->source->file, w->source->unchecked, &snapshot.size,
					  err);

	snapshot.fd = fd;
	if (fd < 0 || check_room(g, snapshot.size, err) < 0 || describe_member(g, work, err) < 0 ||
	    send_tool(g, work, err) < 0 || run_part(g, work, "tool", "", err) < 0 ||
	    node_send(g->hosts->now->seed, "unpack", &snapshot, db, err) < 0)
		return -1;
	w->revision = snapshot_choose_revision(w);
	auto_free char *bump = buf_text("%" PRIu64, w->revision - w->content.revision);

	return run_part(g, work, "unpack", bump, err);
}

static int stop(struct node *all, struct err *err)
{
	struct hosted *g = all->run->hosted;

	return hosted_mark(g, "restoring", true, err) < 0 ? -1 : hosted_stop(g, err);
}

static int start(struct node *all, struct err *err)
{
	static const char place[] =
		"mv \"$dir/restore/snapshot/data\" \"$dir/etcd\" && sync -f \"$dir/etcd\" && "
		"rm -rf \"$dir/restore\"";
	struct hosted *g = all->run->hosted;
	const struct snapshot_content *c = &all->run->now->restore->content;
	struct node *first = g->hosts->now->seed;
	uint64_t witness = 0;

	for (struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (n->remote && hosted_set_data_aside(g, n, err) < 0)
			return -1;
	if (hosted_run(g, first, place, NULL, err) < 0 || hosted_start_alone(g, first, err) < 0)
		return -1;
	auto_kube struct kube *k = hosted_open_etcd(g, first, err);

	if (!k || (c->witness && etcd_key_revision(k, READ_MS, c->witness, &witness, err) < 0))
		return -1;
	if (c->witness && witness < c->witness_revision)
		return err_set(err, ERR_UNHEALTHY, "etcd does not serve the snapshot's data");
	return hosted_mark(g, "restoring", false, err) < 0 ? -1 : hosted_connect(all->run, err);
}

STEP(unpack_snapshot, .name = "unpack", .doing = "unpacking the snapshot",
     .action = "unpack the snapshot", .done = "unpacked the snapshot", .apply = unpack);
STEP(stop_plane, .name = "control-plane-stop", .doing = "stopping the control plane",
     .action = "stop the control plane", .done = "stopped the control plane", .apply = stop);
STEP(start_plane, .name = "etcd-restore", .doing = "starting etcd with the restored data",
     .action = "start etcd with the restored data", .done = "started etcd with the restored data",
     .apply = start);

/* A volume from a patch can give the file another directory. */
static int check_keys(const struct run *r, struct err *err)
{
	auto_json json_t *settings = hosted_settings(r->hosted), *files = hosted_files(r->hosted);
	const char *path = kube_text(settings, "apiServer/extraArgs/encryption-provider-config"),
		   *name;
	auto_wipe struct buf text = BUF_INIT;

	buf_reserve(&text, 1 << 20);
	if (order_read_option(&(struct order_side){ settings, files, NULL }, PLANE_ENCRYPTION,
			      &text, err) < 0)
		return -1;
	PLANE_EACH(name, files) {
		const char *data = kube_text(files, name);

		if (!text.len && !strcmp(path_name(name), path_name(path)) &&
		    pki_base64_decode(data, strlen(data), &text, err) < 0)
			return -1;
	}
	return r->now->restore->content.revision ? snapshot_compare_keys(r, path, &text, err) : 0;
}

/* A tenant can write any release into kubeadm-config. One that the hosts cannot make must not keep
 * the cluster from its data. */
static int check_release(struct run *r, const char *saved, struct err *err)
{
	const char *runs = hosted_text(r->hosted, "version");
	auto_err struct err older = ERR_INIT, unknown = ERR_INIT;
	char next[32];

	if (!saved || releases_same_minor(runs, saved) ||
	    releases_next(runs, saved, next, &older) <= 0)
		snapshot_judge_release(r, runs);
	else if (hosted_check_release(r->hosted, saved, &unknown) == 0)
		return err_set(
			err, ERR_FAILED,
			"the snapshot is of %s, and the control plane runs %s; upgrade it first",
			saved, runs);
	else
		run_warn(&r->all,
			 "the snapshot's kubeadm-config names %.32s, and the control plane stays "
			 "at %s; unless a tenant has written that, upgrade the hosts and this "
			 "cluster, and restore it again",
			 saved, runs);
	return problem_count(r) ? problem_stop(r, err) : 0;
}

static int check(struct run *r, struct err *err)
{
	const struct snapshot_work *w = r->now->restore;

	if (!hosted_exists(r->hosted))
		return err_set(
			err, ERR_FAILED,
			"the hosted cluster does not exist; unpack the snapshot's .pki.tar into "
			"the directory kubeadm.files, and run 'hactl apply' first");
	if (check_release(r, w->content.version, err) < 0 || snapshot_find_keys(r, err) < 0)
		return -1;
	return check_keys(r, err);
}

int snapshot_restore_hosted(struct run *r, struct err *err)
{
	if (hosted_open(r, err) < 0 || check(r, err) < 0 || unpack_snapshot(&r->all, err) < 0 ||
	    stop_plane(&r->all, err) < 0 || snapshot_restart_workers(r, err) < 0 ||
	    snapshot_admit_keys(r, err) < 0 || start_plane(&r->all, err) < 0)
		return -1;
	if (run_live(r, hosted_place, err) < 0 || hosted_publish(r, err) < 0)
		return -1;
	return run_live(r, hosted_prove_data, err);
}

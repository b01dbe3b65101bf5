/* Compares a machine's member with the kubeadm file, and gives it other settings or releases. */
#include <string.h>

#include "members/members.h"
#include "plane/edits.h"
#include "run/job.h"
#include "run/script.h"
#include "tmpl/tmpl.h"

#define STATE "/var/lib/hactl/member"
#define IMAGE "etcd/local/image@(Repository|Tag)"

/* Exit statuses of templates/lib/swap.sh. */
enum { REFUSED = 2, RESTORED = 3 };

void members_release(struct members_settings *s)
{
	json_decref(s->stored);
	json_decref(s->wanted);
	json_decref(s->runs);
	json_decref(s->written);
	strs_release(&s->lags);
	strs_release(&s->edits);
}

static int read_files(struct node *n, struct members_settings *s, struct err *err)
{
	enum { CONFIG, WRITTEN, RUNS, TRYING, FILES };
	static const char *const paths[FILES] = { MEMBERS_CONFIG, MEMBERS_WRITTEN,
						  PLANE_MANIFESTS "etcd.yaml", STATE "/trying" };
	auto_tree struct tree t = {};
	bool found[FILES];

	for (size_t i = 0; i < FILES; i++)
		tree_add(&t, paths[i], 0);
	if (remote_get(n->remote, paths, FILES, t.data, found, MEMBERS_MAX_FILE, err) < 0)
		return -1;
	s->is_unfinished = found[TRYING];
	if (!found[CONFIG])
		return err_set(err, ERR_FAILED,
			       MEMBERS_CONFIG " is missing; copy it from another etcd machine");
	if (!plane_read_pod(s->runs, PLANE_ETCD, &t.data[RUNS]))
		return err_set(err, ERR_FAILED, "%s is not the manifest of etcd; correct it",
			       paths[RUNS]);
	if (plane_read_pod(s->written, PLANE_ETCD, &t.data[WRITTEN])) {
		plane_copy(s->written, s->runs, "etcd/local/container/image"); /* a patch release */
		plane_list_edits(s->runs, s->written, &s->edits);
	}
	return plane_read_cluster(s->stored, &t.data[CONFIG], s->wanted, err);
}

int members_read(struct node *n, struct members_settings *s, struct err *err)
{
	auto_strs struct strs keys = STRS_INIT;
	auto_wipe struct buf text = BUF_INIT;

	*s = (struct members_settings){ json_object(), json_object(), json_object(),
					.written = json_object() };
	if (node_facts(n, err) < 0 ||
	    members_render(n, n->run->documents, nullptr, nullptr, &text, err) < 0 ||
	    plane_read_doc(s->wanted, PLANE_CLUSTER, "the kubeadm file", &text, err) < 0 ||
	    read_files(n, s, err) < 0)
		return -1;
	plane_differ(s->wanted, s->stored, true, &keys);
	for (size_t i = 0; i < keys.n; i++)
		if (plane_matches(keys.v[i], "etcd/local/*") && !plane_is(keys.v[i], PLANE_VARIES))
			strs_add(&s->lags, keys.v[i]);
	return 0;
}

const char *members_why_fixed(const char *key)
{
	return plane_matches(key, IMAGE) ? "the next upgrade takes it from the kubeadm file" :
					   plane_why_fixed(key);
}

bool members_lags(const struct members_settings *s)
{
	for (size_t i = 0; i < s->lags.n; i++)
		if (!members_why_fixed(s->lags.v[i]))
			return true;
	return s->is_unfinished;
}

char *members_list_other_images(const struct node *n)
{
	auto_strs struct strs images = STRS_INIT;

	for (const struct node *o = n->run->nodes; o < run_end(n->run); o++)
		if (o != n && o->facts.has_etcd_manifest)
			strs_add(&images, node_plane(o)->pods[PLANE_ETCD].image ?: "");
	return strs_join(&images, "\n");
}

/* ---- the job ---- */

int members_swap(struct node *n, const char *what, const char *state, const char *name,
		 const struct remote_var *vars, struct err *err)
{
	int limit_ms = n->run->kubeadm.patience_ms;
	auto_free char *text = buf_text("%sstate=%s limit=%d\n%s%s%s", tmpl_text("render.sh"),
					state, limit_ms / 1000, tmpl_text("swap.sh"),
					tmpl_text("etcd-release.sh"), tmpl_text(name)),
		       *script = node_script(n, text);
	const struct node_job job = {
		.name = "member",
		.what = what,
		.cmd = { .script = script,
			 .name = name,
			 .vars = vars,
			 .timeout_ms = 3 * limit_ms + n->run->inv->timeouts.install_ms },
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	n->stale = true;
	if (node_run_job(n, &job, &res, err) < 0)
		return -1;
	if (!res.status)
		return 0;
	return err_set(err, res.status == REFUSED ? ERR_FAILED : ERR_UNHEALTHY, "%s; %s",
		       buf_str(&res.out),
		       res.status == REFUSED  ? "the machine was not changed" :
		       res.status == RESTORED ? "hactl has restored the machine" :
						"check 'hactl status'");
}

static int stage(struct node *n, const json_t *settings, struct err *err)
{
	const char *peers = plane_option(&n->plane.pods[PLANE_ETCD], "initial-cluster");
	auto_wipe struct buf cluster = BUF_INIT, text = BUF_INIT;

	plane_write_doc(settings, PLANE_CLUSTER, &cluster);
	auto_kubeadm struct kubeadm_config *c = kubeadm_load(MEMBERS_CONFIG, cluster.data,
							     cluster.len, err);

	if (!c || members_render(n, c, json_find_text(settings, "kubernetesVersion"), peers ?: "",
				 &text, err) < 0)
		return -1;
	return remote_put(n->remote,
			  &(struct remote_file){ STATE "/new/kubeadm.yaml", text.data, text.len,
						 0600 },
			  1, nullptr, err);
}

static int change(struct node *n, const json_t *settings, bool upgrades, const char *certs,
		  struct err *err)
{
	auto_free char *others = members_list_other_images(n);
	const struct remote_var vars[] = {
		{ "config", MEMBERS_CONFIG },
		{ "written", MEMBERS_WRITTEN },
		{ "upgrades", upgrades ? "yes" : "" },
		{ "certs", certs },
		{ "other_etcds", others },
		{ "puller", tmpl_text("images-pull.sh") },
		{ "socket", n->facts.cri_socket ?: "" },
		{},
	};

	if (stage(n, settings, err) < 0)
		return -1;
	return members_swap(n, "restarting etcd", STATE, "member-change.sh", vars, err);
}

int members_reconfigure(struct node *n, struct err *err)
{
	auto_members struct members_settings s = {};
	bool has_names = false;

	if (members_read(n, &s, err) < 0)
		return -1;
	for (size_t i = 0; i < s.lags.n; i++) {
		if (!members_why_fixed(s.lags.v[i]))
			plane_copy(s.stored, s.wanted, s.lags.v[i]);
		has_names |= plane_matches(s.lags.v[i], PLANE_NAMES);
	}
	return change(n, s.stored, false,
		      has_names || s.is_unfinished ? "etcd-server etcd-peer" : "", err);
}

int members_upgrade(struct node *n, const char *version, struct err *err)
{
	auto_members struct members_settings s = {};
	struct kubeadm_facts cluster;

	if (members_read(n, &s, err) < 0)
		return -1;
	kubeadm_facts(n->run->now->documents, &cluster);
	plane_copy(s.stored, s.wanted, "etcd/local/imageTag");
	if (n->run->documents)
		plane_copy(s.stored, s.wanted, "etcd/local/imageRepository");
	if (*cluster.image_repository)
		json_object_set_new(s.stored, "imageRepository",
				    json_string(cluster.image_repository));
	json_object_set_new(s.stored, "kubernetesVersion", json_string(version));
	return change(n, s.stored, true, "", err);
}

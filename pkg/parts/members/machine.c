/* The files of an etcd machine, and the keys that it shares with others. */
#include <string.h>

#include "cluster/etcd.h"
#include "members/members.h"
#include "render/render.h"
#include "run/job.h"
#include "run/script.h"
#include "tmpl/tmpl.h"

#define DROP_IN "/etc/systemd/system/kubelet.service.d/30-hactl-etcd.conf"
#define MAX_KEY (64 << 10)

const struct unit members_kubelet_unit = {
	.paths = DROP_IN " " MEMBERS_CONFIG " " MEMBERS_WRITTEN,
	.goes_last = true,
};

bool members_is_ours(const struct node *n)
{
	return facts_own(&n->facts, "file", DROP_IN);
}

bool members_has_pod(const struct node *n)
{
	return n->inv->is_etcd && n->remote && n->facts.has_etcd_manifest;
}

/* It comes before any other file, because it shows that these are hactl's. */
static int claim(struct node *n, struct err *err)
{
	auto_free char *text =
		buf_text("# Written by hactl. This kubelet runs only etcd.\n[Service]\n"
			 "Environment=KUBELET_KUBECONFIG_ARGS=--hostname-override=%s\n",
			 n->name);

	return remote_put(n->remote, &(struct remote_file){ DROP_IN, text, strlen(text), 0644 }, 1,
			  nullptr, err);
}

int members_render(const struct node *n, const struct kubeadm_config *c, const char *version,
		   const char *peers, struct buf *out, struct err *err)
{
	const struct render_member in = { .kubeadm = n->facts.kubeadm_text,
					  .version = version,
					  .kubelet = n->run->documents,
					  .name = n->name,
					  .address = n->address,
					  .cri_socket = n->facts.cri_socket,
					  .pki_dir = run_plane(n->run)->pki_dir,
					  .peers = peers };

	return render_member(c, &in, out, err);
}

/* Leaves text empty if no member has started yet. Machines that join ask at the same time. */
static int read_peers_config(const struct node *n, struct buf *text, struct err *err)
{
	int rc = 0;

	pthread_mutex_lock(&n->run->lock);
	for (const struct node *o = n->run->nodes; o < run_end(n->run) && !text->len && !rc; o++)
		if (o != n && members_has_pod(o) && o->facts.has_etcd_data)
			rc = remote_get(o->remote, &(const char *){ MEMBERS_CONFIG }, 1, text,
					&(bool){}, MEMBERS_MAX_FILE, err);
	pthread_mutex_unlock(&n->run->lock);
	return rc;
}

/* A new member gets the settings of those that run. A lower quota, for one, would stop all. */
static int render_new(const struct node *n, const char *peers, struct buf *out, struct err *err)
{
	const struct run *r = n->run;
	auto_wipe struct buf text = BUF_INIT;

	if (run_any(r, cluster_has_member) && r->now->documents)
		return members_render(n, r->now->documents, nullptr, peers, out, err);
	if (read_peers_config(n, &text, err) < 0)
		return -1;
	if (!text.len)
		return members_render(n, r->documents, nullptr, peers, out, err);
	auto_kubeadm struct kubeadm_config *c = kubeadm_load(MEMBERS_CONFIG, text.data, text.len,
							     err);

	return c ? members_render(n, c, nullptr, peers, out, err) : -1;
}

static int put_config(struct node *n, const char *peers, struct err *err)
{
	auto_wipe struct buf text = BUF_INIT;

	if (render_new(n, peers, &text, err) < 0 || claim(n, err) < 0)
		return -1;
	return remote_put(n->remote,
			  &(struct remote_file){ MEMBERS_CONFIG, text.data, text.len, 0600 }, 1,
			  nullptr, err);
}

int members_run(struct node *n, const char *how, const char *peers, struct err *err)
{
	auto_free char *text = buf_text("%s%s", tmpl_text("render.sh"), tmpl_text("member.sh")),
		       *script = node_script(n, text),
		       *health = buf_text("http://127.0.0.1:%d/health", PLANE_ETCD_HEALTH_PORT);
	const struct remote_var vars[] = {
		{ "how", how },
		{ "config", MEMBERS_CONFIG },
		{ "written", MEMBERS_WRITTEN },
		{ "left", MEMBERS_MOVE_STATE "/etcd.yaml" },
		{ "peers", peers ?: "" },
		{ "health", health },
		{},
	};
	const struct node_job job = {
		.name = "member",
		.what = "setting up etcd",
		.cmd = { .script = script,
			 .name = "member.sh",
			 .vars = vars,
			 .timeout_ms = n->run->inv->timeouts.kubeadm_ms },
	};

	n->stale = true;
	return n->inv->is_etcd && put_config(n, peers, err) < 0 ? -1 : node_job(n, &job, err);
}

/* ---- keys ---- */

/* Members need only the first two, and sign their own certificates. */
static const char *const keys[] = { "etcd/ca.key", "etcd/ca.crt", "apiserver-etcd-client.key",
				    "apiserver-etcd-client.crt" };

/* The etcd machines come first. Facts that a step has outdated are good enough. */
static const struct node *find_source(const struct node *n)
{
	for (const struct node *o = run_end(n->run); o-- > n->run->nodes;)
		if (o != n && o->remote && facts_pki(&o->facts, "etcd/ca.key") &&
		    facts_pki(&o->facts, "etcd/ca.crt") &&
		    (o->inv->is_etcd ? members_is_ours(o) : o == n->run->now->seed))
			return o;
	return nullptr;
}

/* Only the first machine of a new cluster creates the CA. */
static bool needs_copy(const struct node *n)
{
	return !n->inv->is_etcd || find_source(n) || n->run->running.runs;
}

static size_t count_keys(const struct node *n)
{
	return n->inv->is_etcd ? 2 : countof(keys);
}

static int check_keys(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	for (size_t i = 0; i < count_keys(n); i++)
		if (!facts_pki(&n->facts, keys[i]) && needs_copy(n))
			return run_done_if(false, "the node lacks %s", keys[i]);
	return 1;
}

int members_put_keys(struct node *n, struct err *err)
{
	const struct node *from = find_source(n);
	struct remote_file files[countof(keys)];
	bool found[countof(keys)];
	auto_tree struct tree t = {};

	if (!from)
		return err_set(err, ERR_CONNECT, "no machine with the key of etcd's CA answers");
	if (n->inv->is_etcd && claim(n, err) < 0)
		return -1;
	for (size_t i = 0; i < count_keys(n); i++) {
		auto_free char *path = node_pki_path(n, keys[i]);

		buf_reserve(tree_add(&t, path, strstr(path, ".key") ? 0600 : 0644), MAX_KEY);
	}
	if (remote_get(from->remote, (const char *const *)t.paths.v, t.paths.n, t.data, found,
		       MAX_KEY, err) < 0)
		return err_wrap(err, "%s", from->name);
	for (size_t i = 0; i < t.paths.n; i++) {
		if (!found[i])
			return err_set(err, ERR_FAILED, "%s lacks %s", from->name, t.paths.v[i]);
		files[i] = (struct remote_file){ t.paths.v[i], t.data[i].data, t.data[i].len,
						 t.modes[i] };
	}
	return remote_put(n->remote, files, t.paths.n, nullptr, err);
}

int members_copy_keys(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "etcd-keys",
		.doing = "copying etcd's keys",
		.action = "copy etcd's keys",
		.check = check_keys,
		.apply = members_put_keys,
	};

	return run_step(n, &step, err);
}

/* Prepares a run: which nodes take part, and what kubeadm's documents say. */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "render/site.h"
#include "run/direct.h"
#include "run/lock.h"
#include "run/run.h"
#include "run/start.h"

#define MAX_KUBEADM_CONFIG (4 << 20)

const char *run_given_version(const struct run *r)
{
	return r->inv->kubernetes_version ?: r->kubeadm.kubernetes_version;
}

const char *run_wanted_version(const struct run *r, const char *fallback)
{
	const char *given = run_given_version(r);

	return given && isdigit((unsigned char)given[*given == 'v']) ? given : fallback;
}

bool run_has_stacked_etcd(const struct run *r)
{
	return !r->hosts && !run_plane(r)->external_etcd;
}

bool run_has_members(const struct run *r)
{
	const struct plane *p = run_plane(r);

	return !p->external_etcd || p->moves_etcd || (p->has_etcd_machines && r->inv->netcd);
}

bool run_holds_member(const struct node *n)
{
	const struct plane *p = run_plane(n->run);

	return n->inv->is_etcd ? p->has_etcd_machines :
				 n->inv->control_plane && (!p->external_etcd || p->moves_etcd);
}

size_t run_count_members(const struct run *r)
{
	return run_plane(r)->has_etcd_machines ? r->inv->netcd : r->inv->ncontrol_plane;
}

bool run_is_core(const struct node *n)
{
	return n->inv->control_plane || n->inv->is_etcd;
}

bool run_has_vip(const struct run *r)
{
	return r->inv->vip.provider == INV_VIP_KEEPALIVED;
}

bool run_has_haproxy(const struct run *r)
{
	return r->inv->load_balancer == INV_LB_HAPROXY;
}

bool run_has_proxies(const struct run *r)
{
	return r->inv->load_balancer == INV_LB_LOCAL;
}

bool run_needs_haproxy(const struct node *n)
{
	return (run_has_proxies(n->run) && !n->inv->is_etcd) ||
	       (n->inv->control_plane && (run_has_haproxy(n->run) || n->run->inv->netcd));
}

const char *run_patches(const struct node *n, bool is_wanted)
{
	bool has_own = facts_own(&n->facts, "file", RUN_PATCHES "/kube-apiserver#hactl.yaml");

	return n->run->kubeadm.patches_dir ?:
		       has_own || (is_wanted && n->run->inv->reserves && n->inv->control_plane) ?
		       RUN_PATCHES :
		       NULL;
}

static int load_documents(struct run *r, struct err *err)
{
	const char *path = r->inv->kubeadm.config;
	auto_buf struct buf text = BUF_INIT;

	if (!path)
		return 0;
	if (file_read(path, MAX_KUBEADM_CONFIG, &text, err) < 0) {
		err->kind = ERR_CONFIG;
		return err_wrap(err, "kubeadm.config in %s", r->inv->path);
	}
	r->documents = kubeadm_load(path, buf_str(&text), text.len, err);
	return r->documents ? 0 : -1;
}

/* A file that a command can do without must not keep it from repairing a cluster. */
static int load_wanted(struct run *r, struct err *err)
{
	int rc = load_documents(r, err);

	kubeadm_facts(r->documents, &r->kubeadm);
	r->kubeadm.service_subnet = r->inv->service_subnet ?: r->kubeadm.service_subnet;
	r->kubeadm.has_etcd_machines = r->inv->netcd;
	plane_from_kubeadm(&r->kubeadm, &r->want);
	if (r->inv->netcd && r->kubeadm.external_etcd)
		return err_set(
			err, ERR_CONFIG,
			"%s has etcd machines, and %s has etcd.external; remove one of the two",
			r->inv->path, r->inv->kubeadm.config);
	if (rc == 0 || !r->opt.file_is_optional)
		return rc;
	r->file_ignored = MUST(strndup(err->msg, strcspn(err->msg, "\n")));
	err_clear(err);
	return 0;
}

static int check_ssh_config(const struct inventory *inv, const char *path, struct err *err)
{
	if (!path || !strcmp(path, "none") || access(path, R_OK) == 0)
		return 0;
	return err_set(err, ERR_CONFIG, "ssh.config in %s: cannot read '%s': %s", inv->path, path,
		       strerror(errno));
}

int run_init(struct run *r, const struct inventory *inv, const struct run_options *opt,
	     enum run_part (*part)(const void *ctx, const struct inv_node *n), const void *ctx,
	     struct err *err)
{
	*r = (struct run){ .inv = inv, .opt = *opt, .all.run = r, .api_gone_ms = -1 };
	r->reads_certs = inv->security.signs_kubelets;
	pthread_mutex_init(&r->lock, NULL);
	pthread_mutex_init(&r->engine.counting, NULL);
	pthread_cond_init(&r->engine.left, NULL);
	if (load_wanted(r, err) < 0)
		return -1;
	r->nodes = MUST(calloc(inventory_machines(inv) + 1, sizeof(*r->nodes)));
	for (size_t i = 0; i < inventory_machines(inv); i++) {
		enum run_part takes = part(ctx, &inv->nodes[i]);

		if (check_ssh_config(inv, inv->nodes[i].ssh.config_file, err) < 0)
			return -1;
		if (takes == RUN_ABSENT)
			continue;
		*run_end(r) = (struct node){ .name = inv->nodes[i].name,
					     .inv = &inv->nodes[i],
					     .run = r,
					     .tunnels = PTHREAD_RWLOCK_INITIALIZER,
					     .stale = true,
					     .target = takes >= RUN_TARGET,
					     .bystander = takes == RUN_BYSTANDER,
					     .dead = takes == RUN_DEAD };
		++*(inv->nodes[i].is_etcd && !opt->has_only_nodes ? &r->netcd : &r->n);
	}
	run_update_direct(r);
	return 0;
}

static int check_files(const struct inventory *inv, struct err *err)
{
	struct stat st;

	if (!inv->kubeadm.files || (stat(inv->kubeadm.files, &st) == 0 && S_ISDIR(st.st_mode)))
		return 0;
	return err_set(err, ERR_CONFIG, "kubeadm.files in %s: there is no directory '%s'",
		       inv->path, inv->kubeadm.files);
}

/* nodes has room for all of hactl.yaml. */
static struct site describe_site(const struct run *r, bool has_cluster, struct site_machine *nodes)
{
	const struct inventory *inv = r->inv;
	struct site site = {
		.nodes = nodes,
		.n = inv->nnodes,
		.ncontrol_plane = inv->ncontrol_plane,
		.has_cluster = has_cluster,
		.endpoint = inventory_inside(inv).text,
		.outside = inv->endpoint,
		.pod_subnet = inv->pod_subnet,
		.service_subnet = inv->service_subnet,
		.plugin = strcmp(inv->plugin.name ?: "", "flannel") ? NULL : inv->plugin.name,
	};

	for (size_t i = 0; i < inv->nnodes; i++)
		nodes[i] = (struct site_machine){ inv->nodes[i].name, inv->nodes[i].address,
						  (i || !inv->ncontrol_plane) && !has_cluster };
	for (size_t i = 0; i < r->n; i++) {
		struct site_machine *m = &nodes[r->nodes[i].inv - inv->nodes];

		m->address = r->nodes[i].address ? r->nodes[i].address : m->address;
		m->joins = has_cluster ? r->nodes[i].target && !r->nodes[i].listed : m->joins;
	}
	if (run_has_vip(r)) {
		site.vips[0] = inv->vip.address;
		site.vips[1] = inv->vip.second;
	}
	return site;
}

static int check_site(const struct run *r, bool has_cluster, struct err *err)
{
	auto_free struct site_machine *nodes = MUST(
		calloc(inventory_machines(r->inv) + 1, sizeof(*nodes)));
	const struct site site = describe_site(r, has_cluster, nodes);

	if (site_check(r->documents, &site, err) < 0)
		return -1;
	return has_cluster ? 0 : check_files(r->inv, err);
}

void run_list_unfit(const struct run *r, const struct kubeadm_config *c, struct strs *errors)
{
	auto_free struct site_machine *nodes = MUST(
		calloc(inventory_machines(r->inv) + 1, sizeof(*nodes)));
	const struct site site = describe_site(r, true, nodes);

	site_list_unfit(c, &site, errors);
}

int run_check_site(const struct run *r, bool has_cluster, struct err *err)
{
	if (r->opt.file_is_optional)
		return 0;
	return run_check_port(r, err) < 0 ? -1 : check_site(r, has_cluster, err);
}

static void release_node(struct node *n)
{
	facts_release(&n->facts);
	plane_release(&n->plane);
	free(n->asked_paths);
	strs_release(&n->replaced);
	strs_release(&n->ended);
	remote_close(n->remote);
	free(n->address);
	free(n->log_path);
	buf_wipe(&n->report);
}

void run_release(struct run *r)
{
	run_unlock(r);
	for (struct node *n = r->nodes; n < run_end(r); n++)
		release_node(n);
	kubeadm_free(r->documents);
	plane_release(&r->want);
	plane_release(&r->running);
	free(r->file_ignored);
	buf_release(&r->engine.direct);
	free(r->nodes);
	*r = (struct run){ 0 };
}

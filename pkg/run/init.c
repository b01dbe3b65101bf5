/* Prepares a run: which nodes take part, and what kubeadm's documents say. */
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "render/site.h"
#include "run/lock.h"
#include "run/run.h"
#include "run/start.h"

#define MAX_KUBEADM_CONFIG (4 << 20)

bool run_has_vip(const struct run *r)
{
	return r->inv->vip.provider == INV_VIP_KEEPALIVED;
}

bool run_has_haproxy(const struct run *r)
{
	return r->inv->load_balancer == INV_LB_HAPROXY;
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

/* Lists the files that control-plane nodes share, as in kubeadm's documentation of certificates. */
static void list_pki(struct run *r)
{
	static const char *const shared[] = {
		"ca.crt", "ca.key", "sa.key", "sa.pub", "front-proxy-ca.crt", "front-proxy-ca.key",
		NULL
	};
	const struct kubeadm_facts *k = &r->kubeadm;
	const char *const etcd[] = { k->etcd_ca_file, k->etcd_cert_file, k->etcd_key_file };

	for (const char *const *name = shared; *name; name++)
		strs_add(&r->pki_names, *name);
	if (!k->external_etcd) {
		strs_add(&r->pki_names, "etcd/ca.crt");
		strs_add(&r->pki_names, "etcd/ca.key");
	}
	for (int i = 0; k->external_etcd && i < 3; i++)
		if (etcd[i])
			strs_add(&r->pki_names, etcd[i]);
}

/* keepalived moves an address, not a port. Clients of the VIP reach the API server itself, or
 * the HAProxy on the same node. */
static int check_port(const struct run *r, struct err *err)
{
	const char *whose = r->inv->kubeadm.config ? r->inv->kubeadm.config : "kubeadm's default";
	bool equal = r->inv->endpoint_port == r->kubeadm.bind_port;

	if (!run_has_vip(r) || equal != run_has_haproxy(r))
		return 0;
	if (equal)
		return err_set(err, ERR_CONFIG,
			       "HAProxy and the API server cannot both use port %d on a node "
			       "(endpoint in %s, localAPIEndpoint.bindPort in %s); use endpoint "
			       "'%s:8443', or another bindPort",
			       r->kubeadm.bind_port, r->inv->path, whose, r->inv->endpoint_host);
	return err_set(
		err, ERR_CONFIG,
		"the endpoint '%s' in %s has port %d, but the API servers use port %d "
		"(localAPIEndpoint.bindPort in %s); use the same port, or loadBalancer: haproxy",
		r->inv->endpoint, r->inv->path, r->inv->endpoint_port, r->kubeadm.bind_port, whose);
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
	pthread_mutex_init(&r->lock, NULL);
	pthread_mutex_init(&r->engine.counting, NULL);
	pthread_cond_init(&r->engine.left, NULL);
	if (load_documents(r, err) < 0)
		return -1;
	kubeadm_facts(r->documents, &r->kubeadm);
	if (check_port(r, err) < 0)
		return -1;
	list_pki(r);
	r->nodes = MUST(calloc(inv->nnodes + 1, sizeof(*r->nodes)));
	for (size_t i = 0; i < inv->nnodes; i++) {
		enum run_part takes = part(ctx, &inv->nodes[i]);

		if (check_ssh_config(inv, inv->nodes[i].ssh.config_file, err) < 0)
			return -1;
		if (takes != RUN_ABSENT)
			r->nodes[r->n++] = (struct node){ .name = inv->nodes[i].name,
							  .inv = &inv->nodes[i],
							  .run = r,
							  .stale = true,
							  .target = takes >= RUN_TARGET,
							  .dead = takes == RUN_DEAD };
	}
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

int run_check_site(const struct run *r, bool has_cluster, struct err *err)
{
	const struct inventory *inv = r->inv;
	struct site_machine *nodes = MUST(calloc(inv->nnodes + 1, sizeof(*nodes)));
	struct site site = {
		.nodes = nodes,
		.n = inv->nnodes,
		.ncontrol_plane = inv->ncontrol_plane,
		.has_cluster = has_cluster,
		.endpoint = inv->endpoint,
		.pod_subnet = inv->pod_subnet,
	};
	int rc;

	for (size_t i = 0; i < inv->nnodes; i++)
		nodes[i] = (struct site_machine){ inv->nodes[i].name, inv->nodes[i].address,
						  i && !has_cluster };
	for (size_t i = 0; i < r->n; i++) {
		struct site_machine *m = &nodes[r->nodes[i].inv - inv->nodes];

		m->address = r->nodes[i].address ? r->nodes[i].address : m->address;
		m->joins = has_cluster ? r->nodes[i].target && !r->nodes[i].listed : m->joins;
	}
	if (run_has_vip(r)) {
		site.vips[0] = inv->vip.address;
		site.vips[1] = inv->vip.second;
	}
	rc = site_check(r->documents, &site, err);
	free(nodes);
	return rc == 0 && !has_cluster ? check_files(inv, err) : rc;
}

char *run_pki_path(const struct run *r, const char *name)
{
	return buf_text("%s%s%s", *name == '/' ? "" : r->kubeadm.certificates_dir,
			*name == '/' ? "" : "/", name);
}

static void release_node(struct node *n)
{
	facts_release(&n->facts);
	remote_close(n->remote);
	free(n->address);
	free(n->log_path);
	buf_wipe(&n->report);
}

void run_release(struct run *r)
{
	run_unlock(r);
	for (size_t i = 0; i < r->n; i++)
		release_node(&r->nodes[i]);
	kubeadm_free(r->documents);
	strs_release(&r->pki_names);
	free(r->nodes);
	*r = (struct run){ 0 };
}

/* Copies the shared PKI from the seed to the other control-plane nodes, after checking it. */
#include <stdio.h>
#include <string.h>

#include "pki/pki.h"
#include "steps/steps.h"

#define MAX_PKI_FILE (64 << 10)

static const struct cluster_file *find(const struct run *run, const char *name)
{
	for (size_t i = 0; i < CLUSTER_MAX_PKI && run->now->pki[i].name; i++)
		if (!strcmp(run->now->pki[i].name, name))
			return &run->now->pki[i];
	return NULL;
}

/* A CA's key may be missing: an external CA signs then. So may the files of a rotation. */
static int check_found(const struct run *run, struct err *err)
{
	for (size_t i = 0; i < CLUSTER_MAX_PKI && run->now->pki[i].name; i++) {
		const char *name = run->now->pki[i].name;
		bool ca_key = !strcmp(name, "ca.key") || !strcmp(name, "front-proxy-ca.key") ||
			      !strcmp(name, "etcd/ca.key");

		if (!run->now->pki[i].found && !ca_key && strncmp(name, "hactl-", 6) != 0)
			return err_set(err, ERR_FAILED, "%s is missing from %s", name,
				       node_plane(run->now->seed)->pki_dir);
	}
	return 0;
}

static int check_pairs(const struct run *run, struct err *err)
{
	struct pki_file files[CLUSTER_MAX_PKI];
	size_t n = 0;

	/* not an external etcd's */
	for (size_t i = 0; i < CLUSTER_MAX_PKI && run->now->pki[i].name; i++)
		if (run->now->pki[i].found && *run->now->pki[i].name != '/')
			files[n++] = (struct pki_file){ run->now->pki[i].name,
							buf_str(&run->now->pki[i].data),
							run->now->pki[i].data.len };
	return pki_check_set(files, n, err);
}

static int read_pki(struct run *run, struct err *err)
{
	struct buf contents[CLUSTER_MAX_PKI] = { 0 };
	bool found[CLUSTER_MAX_PKI] = { false };
	auto_strs struct strs paths = STRS_INIT;
	const struct strs *names = &run_plane(run)->shared;
	size_t n = names->n;
	int rc;

	for (size_t i = 0; i < n; i++) {
		auto_free char *path = node_pki_path(run->now->seed, names->v[i]);

		strs_add(&paths, path);
		buf_reserve(&contents[i], MAX_PKI_FILE);
	}
	rc = remote_get(run->now->seed->remote, (const char *const *)paths.v, n, contents, found,
			MAX_PKI_FILE, err);
	for (size_t i = 0; i < n; i++) {
		buf_wipe(&run->now->pki[i].data);
		free(run->now->pki[i].name);
		run->now->pki[i] = (struct cluster_file){ strs_copy(names->v[i]), contents[i],
							  found[i] };
	}
	return rc;
}

static int hash_ca(struct run *r, const struct buf *ca, struct err *err)
{
	buf_release(&r->now->ca_hash);
	return pki_discovery_hash(buf_str(ca), ca->len, &r->now->ca_hash, err);
}

/* Workers need only this. */
int steps_read_api_ca(struct run *r, struct err *err)
{
	return hash_ca(r, kube_ca(r->now->api), err);
}

int steps_read_seeds_pki(struct run *run, struct err *err)
{
	if (read_pki(run, err) < 0 || check_found(run, err) < 0 || check_pairs(run, err) < 0)
		return err_wrap(err, "%s", run->now->seed->inv->name);
	return hash_ca(run, &find(run, "ca.crt")->data, err);
}

static int look_pki(struct node *all, struct err *err)
{
	return run_list(all->run, all->run->now->ops->read_pki, err);
}

/* Treats every file that is not known to be public as a key: those of an external etcd can have
 * any name. */
static unsigned mode_of(const char *name)
{
	size_t len = strlen(name);
	bool public = len > 4 &&
		      (!strcmp(name + len - 4, ".crt") || !strcmp(name + len - 4, ".pub"));

	return public && *name != '/' ? 0644 : 0600;
}

static bool has_file(const struct node *n, const struct cluster_file *file)
{
	const struct facts_file *there = facts_pki(&n->facts, file->name);
	char sha[65];

	pki_sha256(buf_str(&file->data), file->data.len, sha);
	return there && !strcmp(there->sha256, sha) && there->mode == mode_of(file->name);
}

/* Never replaces another cluster's CA: its key may be the only copy. */
static int refuse_other_ca(const struct node *n, struct err *err)
{
	const struct cluster_file *ca = find(n->run, "ca.crt");
	const struct facts_file *there = facts_pki(&n->facts, "ca.crt");
	char sha[65];

	if (!ca || !there || (n->facts.missed_rotation && n->run->would_change)) /* by a reset */
		return 0;
	pki_sha256(buf_str(&ca->data), ca->data.len, sha);
	if (!strcmp(sha, there->sha256))
		return 0;
	return err_set(err, ERR_FAILED,
		       "%s/ca.crt belongs to another cluster; %sif you no longer need it, run "
		       "'kubeadm reset' on the node",
		       node_plane(n)->pki_dir, problem_before_reset(n));
}

static bool has_admin_conf(const struct node *n)
{
	const struct cluster_file file = { .name = (char *)ADMIN_CONF,
					   .data = n->run->now->admin_conf };

	return has_file(n, &file);
}

static int check_pki(struct node *n, struct err *err)
{
	const struct run *run = n->run;
	auto_strs struct strs missing = STRS_INIT;
	auto_free char *names = NULL;

	if (node_facts(n, err) < 0 || refuse_other_ca(n, err) < 0)
		return -1;
	for (size_t i = 0; i < run_plane(run)->shared.n; i++)
		if (run->now->pki[i].found && !has_file(n, &run->now->pki[i]))
			strs_add(&missing, run_plane(run)->shared.v[i]);
	names = strs_join(&missing, ", ");
	if (missing.n)
		run_todo(n, "would write %s to %s", names, node_plane(n)->pki_dir);
	return !missing.n && has_admin_conf(n);
}

static int apply_pki(struct node *n, struct err *err)
{
	struct run *run = n->run;
	struct remote_file files[CLUSTER_MAX_PKI + 1];
	auto_strs struct strs paths = STRS_INIT;
	size_t count = 0;

	for (size_t i = 0; i < run_plane(run)->shared.n; i++) {
		auto_free char *path = node_pki_path(n, run->now->pki[i].name);

		strs_add(&paths, path);
	}
	for (size_t i = 0; i < run_plane(run)->shared.n; i++)
		if (run->now->pki[i].found)
			files[count++] = (struct remote_file){ paths.v[i],
							       buf_str(&run->now->pki[i].data),
							       run->now->pki[i].data.len,
							       mode_of(run->now->pki[i].name) };
	files[count++] = (struct remote_file){ ADMIN_CONF, buf_str(&run->now->admin_conf),
					       run->now->admin_conf.len, 0600 };
	n->stale = true;
	return remote_put(n->remote, files, count, NULL, err);
}

STEP(copy, .name = "pki", .doing = "copying the cluster's certificates",
     .action = "copy the cluster's certificates", .done = "copied the cluster's certificates",
     .check = check_pki, .apply = apply_pki);

int steps_read_pki(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "read-pki",
		.doing = "reading the cluster's certificates",
		.check = look_pki,
	};

	run_phase(r, "pki");
	return run_step(&r->all, &step, err);
}

static bool is_other_control_plane(const struct node *n)
{
	return n->inv->control_plane && n->remote && n->target && n != n->run->now->seed;
}

static bool gets_pki(const struct node *n)
{
	return is_other_control_plane(n) && !cluster_has(n);
}

int steps_copy_pki(struct run *r, bool members, struct err *err)
{
	if (steps_read_pki(r, err) < 0)
		return -1;
	return run_each(r, members ? is_other_control_plane : gets_pki, 0, copy, err);
}

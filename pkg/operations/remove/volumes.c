#include <string.h>

#include "remove/volumes.h"
#include "cluster/cluster.h"
#include "cluster/problem.h"
#include "kube/volume.h"

struct search {
	struct run *run;
	struct strs *claims; /* that the pods of each target use, by the node's index */
	struct strs *lines;  /* what would be lost, in the same way */
	bool asks_nodes;     /* no other thread uses their sessions */
};

static bool is_target(const struct run *r, const char *name)
{
	for (size_t i = 0; i < r->n; i++)
		if (r->nodes[i].target && !strcmp(r->nodes[i].name, name))
			return true;
	return false;
}

static bool fits_another_node(const struct run *r, const struct kube_volume *v)
{
	for (size_t i = 0; i < r->now->members.n; i++) {
		const struct kube_node *k = &r->now->members.v[i];

		if (!is_target(r, k->name) && kube_volume_fits(v, k->name, &k->labels))
			return true;
	}
	return false;
}

/* A node that the API no longer lists had at least the label with its name. */
static bool fits(const struct node *n, const struct kube_volume *v)
{
	const struct kube_node *k = cluster_member(n->run, n->name);
	auto_strs struct strs labels = STRS_INIT;

	strs_printf(&labels, "kubernetes.io/hostname=%s", n->name);
	return kube_volume_fits(v, n->name, k ? &k->labels : &labels);
}

/* A node that does not answer may have some. */
static bool has_files(const struct node *n, const char *path)
{
	const struct remote_var vars[] = { { "volume", path }, { nullptr, nullptr } };
	const struct remote_cmd cmd = { .script = "ls -A -- \"$volume\" 2>/dev/null | head -n 1",
					.vars = vars };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err unknown = ERR_INIT;

	return n->remote && (remote_check(n->remote, &cmd, &res, &unknown) < 0 || res.out.len);
}

/* Without an affinity, the data of a hostPath is where its pod runs, or has run. */
static bool has_data(const struct search *s, size_t i, const struct kube_volume *v)
{
	const struct node *n = &s->run->nodes[i];

	if (!n->target || v->tied)
		return n->target && fits(n, v);
	return v->host_path &&
	       (strs_has(&s->claims[i], v->claim) || (s->asks_nodes && has_files(n, v->host_path)));
}

/* The data of a dead node, or of one that has left, is out of the cluster's reach already. */
static bool can_be_saved(const struct node *n)
{
	return !n->dead && cluster_member(n->run, n->name);
}

static void judge(void *ctx, const struct kube_volume *v)
{
	const struct search *s = ctx;
	auto_strs struct strs names = STRS_INIT;
	auto_free char *list = NULL;
	size_t last = 0;

	for (size_t i = 0; i < s->run->n; i++)
		if (has_data(s, i, v)) {
			strs_add(&names, s->run->nodes[i].name);
			if (names.n == 1 || can_be_saved(&s->run->nodes[i]))
				last = i;
		}
	if (!names.n || (v->tied && fits_another_node(s->run, v)))
		return;
	list = strs_join(&names, ", ");
	strs_printf(&s->lines[last], "the volume %s of the claim %s is only on %s, so its pods %s",
		    v->name, v->claim, list,
		    v->tied ? "cannot start elsewhere" : "start elsewhere without the data");
}

static int list_claims(const struct node *n, struct strs *out, struct err *err)
{
	auto_kube_pods struct kube_pods pods = { NULL, 0 };

	if (kube_list_pods(n->run->now->api, n->name, &pods, err) < 0)
		return -1;
	for (size_t i = 0; i < pods.n; i++)
		strs_add_all(out, &pods.v[i].claims);
	return 0;
}

static int search(struct search *s, struct err *err)
{
	const struct run *r = s->run;

	for (size_t i = 0; i < r->n; i++)
		if (r->nodes[i].target && list_claims(&r->nodes[i], &s->claims[i], err) < 0)
			return -1;
	return kube_each_volume(r->now->api, judge, s, err);
}

static void tell(struct node *n, const char *loss, bool warns)
{
	bool stops;

	pthread_mutex_lock(&n->run->lock);
	stops = can_be_saved(n) && !n->run->opt.loses_volumes;
	pthread_mutex_unlock(&n->run->lock);
	if (stops)
		PROBLEM(n, "volume-only-copy",
			"%s\n"
			"stop its pods, copy its data to a claim on another node and delete this "
			"claim; or use --allow-volume-loss",
			loss);
	else if (warns)
		run_warn(n, "%s; restore its data to a new claim on another node", loss);
}

static int find(struct run *r, bool warns, struct err *err)
{
	auto_free struct strs *lists = MUST(calloc(2 * r->n, sizeof(*lists)));
	struct search s = { .run = r, .claims = lists, .lines = lists + r->n, .asks_nodes = warns };
	int rc;

	if (cluster_read_members_patiently(r, err) < 0)
		return -1;
	pthread_mutex_lock(&r->lock);
	rc = search(&s, err);
	pthread_mutex_unlock(&r->lock);
	for (size_t i = 0; i < r->n; i++) {
		for (size_t k = 0; k < s.lines[i].n; k++)
			tell(&r->nodes[i], s.lines[i].v[k], warns);
		strs_release(&s.lines[i]);
		strs_release(&s.claims[i]);
	}
	return rc < 0 ? err_wrap(err, "cannot check for local volumes") : 0;
}

int remove_find_volumes(struct run *r, struct err *err)
{
	return find(r, true, err);
}

int remove_check_volumes_again(struct run *r, struct err *err)
{
	size_t before = problem_count(r);

	if (r->opt.loses_volumes)
		return 0;
	if (find(r, false, err) < 0)
		return -1;
	return problem_count(r) > before ? problem_fail(r, ERR_FAILED, err) : 0;
}

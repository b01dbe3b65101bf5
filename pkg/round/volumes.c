#include <string.h>

#include "round/volumes.h"
#include "cluster/cluster.h"
#include "kube/volume.h"

struct search {
	struct run *run;
	struct strs *claims; /* that the pods of each target use, by the node's index */
	struct strs *lines;  /* the warnings, in the same way */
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

/* Without an affinity, the data of a hostPath is where its pod runs. */
static bool has_data(const struct search *s, size_t i, const struct kube_volume *v)
{
	if (!s->run->nodes[i].target)
		return false;
	return v->tied ? fits(&s->run->nodes[i], v) :
			 v->host_path && strs_has(&s->claims[i], v->claim);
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
			last = i;
		}
	if (!names.n || (v->tied && fits_another_node(s->run, v)))
		return;
	list = strs_join(&names, ", ");
	strs_printf(&s->lines[last],
		    "the volume %s of the claim %s is only on %s, so its pods %s; restore its data "
		    "to a new claim on another node",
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

int round_check_volumes(struct run *r, struct err *err)
{
	auto_free struct strs *lists = MUST(calloc(2 * r->n, sizeof(*lists)));
	struct search s = { .run = r, .claims = lists, .lines = lists + r->n };
	int rc;

	if (cluster_read_members_patiently(r, err) < 0)
		return -1;
	pthread_mutex_lock(&r->lock);
	rc = search(&s, err);
	pthread_mutex_unlock(&r->lock);
	for (size_t i = 0; i < r->n; i++) {
		for (size_t k = 0; k < s.lines[i].n; k++)
			run_warn(&r->nodes[i], "%s", s.lines[i].v[k]);
		strs_release(&s.lines[i]);
		strs_release(&s.claims[i]);
	}
	return rc < 0 ? err_wrap(err, "cannot check for local volumes") : 0;
}

/* Finds the member of a node, and the node whose member is best to ask. */
#include <string.h>

#include "cluster/etcd.h"
#include "cluster/live.h"

static bool is_at(const char *url, const char *address)
{
	auto_free char *host = address_of_url(url);

	return address_same(host, address);
}

const struct etcd_member *cluster_etcd_member_at(const struct cluster_etcd *e, const struct node *n)
{
	/* a dead node's name is not resolved */
	const char *address = n->address ? n->address : n->inv->address;

	for (size_t i = 0; i < e->members.n; i++)
		if (is_at(e->members.v[i].peer_url, address))
			return &e->members.v[i];
	return NULL;
}

const struct etcd_member *cluster_etcd_member(const struct cluster_etcd *e, const struct node *n)
{
	const struct etcd_member *m = cluster_etcd_member_at(e, n);

	for (size_t i = 0; i < e->members.n && n->etcd_id; i++)
		if (e->members.v[i].id == n->etcd_id)
			return &e->members.v[i];
	for (size_t i = 0; i < e->members.n && !m; i++)
		if (!strcmp(e->members.v[i].name, n->name))
			m = &e->members.v[i];
	return m;
}

bool cluster_has_node(const struct run *r, const struct cluster_etcd *e,
		      const struct etcd_member *m)
{
	for (const struct node *n = r->nodes; n < run_end(r); n++)
		if (run_is_core(n) && cluster_etcd_member(e, n) == m)
			return true;
	return false;
}

const struct etcd_member *cluster_unknown_member(const struct run *r, const struct cluster_etcd *e)
{
	for (size_t i = 0; i < e->members.n; i++)
		if (!cluster_has_node(r, e, &e->members.v[i]))
			return &e->members.v[i];
	return NULL;
}

/* Any member has all data. The leader has more to do; without a leader, a member may be behind. */
static int rank_of(const struct node *n, const struct cluster_etcd *e)
{
	const struct etcd_member *m = n->remote ? cluster_etcd_member(e, n) : NULL;

	if (!m || !m->answers)
		return 0;
	return !m->runs ? 1 : m->id == e->leader ? 2 : 3;
}

struct node *cluster_choose_own_member(struct run *r, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	struct node *best = NULL;
	int rank = 0;

	if (live_etcd(r, &e, err) < 0)
		return NULL;
	for (size_t i = 0; i < r->n + r->netcd; i++)
		if (rank_of(&r->nodes[i], &e) > rank) {
			best = &r->nodes[i];
			rank = rank_of(best, &e);
		}
	if (e.split || !best) {
		err_set(err, ERR_UNHEALTHY, "%s; run 'hactl etcd status'",
			e.split ? "the members are in different etcd clusters" :
				  "no node is a member of its etcd cluster");
		return NULL;
	}
	if (rank == 1)
		run_warn(best, "etcd has no leader; the newest changes may be missing");
	return best;
}

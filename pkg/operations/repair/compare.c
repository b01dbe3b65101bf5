/* A new etcd member and a snapshot copy the data of one member, so all that remain must agree. */
#include <inttypes.h>
#include <string.h>

#include "ha/ha.h"
#include "repair/parts.h"

#define HASH_MS (3 * 60 * 1000)   /* a member reads its whole database, of up to 8 GB */
#define SETTLE_MS (2 * 60 * 1000) /* for a member that lags, and for a compaction */

struct vote {
	struct node *node;
	struct etcd_hash hash;
	struct err why; /* it has no hash */
};

/* The remaining members, and after them the one to replace. */
struct votes {
	struct vote *v, *own;
	uint64_t revision;
};

#define EACH_REMAINING(m, all) for (struct vote *(m) = (all)->v; (m) < (all)->own; (m)++)

static void release_votes(struct votes *all)
{
	for (struct vote *m = all->v; m <= all->own; m++)
		err_clear(&m->why);
	free(all->v);
}

static struct votes list_votes(struct node *n)
{
	struct run *r = n->run;
	struct votes all = { .v = MUST(calloc(r->n + r->netcd + 1, sizeof(*all.v))) };

	all.own = all.v;
	for (struct node *o = r->nodes; o < run_end(r); o++)
		if (o != n && o->remote && status_member_runs(o->status->all, o->status))
			all.own++->node = o;
	all.own->node = n;
	return all;
}

/* ---- the hashes ---- */

/* Returns the newest revision that all remaining members have. */
static uint64_t choose_revision(const struct votes *all)
{
	uint64_t revision = 0;

	EACH_REMAINING(m, all) {
		auto_err struct err ignored = ERR_INIT;
		struct etcd_state state;
		auto_kube struct kube *k = cluster_open_member(m->node, &state, &ignored);

		if (k && (!revision || state.revision < revision))
			revision = state.revision;
	}
	return revision;
}

static int ask_hash(struct vote *m, uint64_t revision)
{
	struct etcd_state state;

	err_clear(&m->why);
	auto_kube struct kube *k = cluster_open_grpc(m->node, &state, &m->why);

	return k ? etcd_hash(k, HASH_MS, revision, &m->hash, &m->why) : -1;
}

/* Returns true if the hashes can be compared. */
static bool ask_hashes(struct votes *all)
{
	bool are_comparable = true;

	all->revision = choose_revision(all);
	EACH_REMAINING(m, all)
		are_comparable &= ask_hash(m, all->revision) == 0 &&
				  m->hash.compacted == all->v->hash.compacted;
	return are_comparable && all->revision; /* for 0, each member hashes its own newest one */
}

static size_t count_same(const struct votes *all, const struct vote *as)
{
	size_t same = 0;

	EACH_REMAINING(m, all)
		same += m->hash.sum == as->hash.sum;
	return same;
}

/* ---- the refusal ---- */

static void tell_hash(const struct votes *all, const struct vote *m)
{
	if (m->why.msg)
		run_note(m->node, "etcd has no hash: %s", m->why.msg);
	else
		run_note(m->node,
			 "etcd has the hash %" PRIu32 " at revision %" PRIu64
			 ", compacted up to %" PRId64,
			 m->hash.sum, all->revision, m->hash.compacted);
}

/* The member to replace still runs if it has only an alarm. */
static void tell_hashes(struct votes *all)
{
	const struct status_node *own = all->own->node->status;
	auto_free char *peers = status_named_peers(own);

	EACH_REMAINING(m, all)
		tell_hash(all, m);
	if (peers)
		run_note(own->node, "etcd's log names %s as having other data", peers);
	if (own->etcd_reply.answer == STATUS_OK && ask_hash(all->own, all->revision) == 0)
		tell_hash(all, all->own);
}

/* A stopped member agrees with those that its log does not name, if it names all others. */
static bool own_agrees(const struct votes *all, const struct vote *as)
{
	const struct vote *own = all->own;

	if (own->node->status->etcd_reply.answer == STATUS_OK)
		return !own->why.msg && own->hash.compacted == as->hash.compacted &&
		       own->hash.sum == as->hash.sum;
	EACH_REMAINING(m, all)
		if (status_log_names(own->node->status, m->node->status) ==
		    (m->hash.sum == as->hash.sum))
			return false;
	return true;
}

static void tell_way(const struct votes *all, const struct vote *good)
{
	auto_strs struct strs kept = STRS_INIT;
	auto_buf struct buf commands = BUF_INIT;

	EACH_REMAINING(m, all) {
		auto_free char *command = status_discard_command(m->node);

		if (m->hash.sum == good->hash.sum)
			strs_add(&kept, m->node->name);
		else
			buf_printf(&commands, "%s; ", command);
	}
	if (own_agrees(all, good))
		strs_add(&kept, all->own->node->name);
	auto_free char *names = strs_join(&kept, ", ");

	run_note(&good->node->run->all, "to keep the data of %s, run: %shactl repair", names,
		 buf_str(&commands));
}

static const struct vote *find_majority(const struct votes *all)
{
	int needed = ha_majority((int)(all->own - all->v) + 1);

	EACH_REMAINING(m, all)
		if ((int)count_same(all, m) + own_agrees(all, m) >= needed)
			return m;
	return NULL;
}

#define DIFFER "cannot replace its etcd member: the other members have different data"

static int refuse(const struct votes *all, struct err *err)
{
	const struct vote *good = find_majority(all);

	if (good) {
		tell_way(all, good);
		return err_set(err, ERR_UNHEALTHY,
			       DIFFER "; run the commands above, which keep the majority's data, "
				      "and may stop the API for a minute");
	}
	EACH_REMAINING(m, all)
		if (count_same(&(struct votes){ .v = all->v, .own = m }, m) == 0)
			tell_way(all, m);
	return err_set(err, ERR_UNHEALTHY,
		       DIFFER ", and none has a majority; restore an earlier snapshot with 'hactl "
			      "etcd restore FILE' ('hactl etcd snapshots' lists those on the "
			      "nodes), or choose one of the lines above");
}

static int compare(struct node *n, struct err *err)
{
	AUTO(release_votes) struct votes all = list_votes(n);
	struct clock_poll poll = run_poll(n->run, SETTLE_MS, 2000);
	size_t remaining = (size_t)(all.own - all.v);
	bool are_comparable;

	if (remaining < 2)
		return 0;
	are_comparable = RUN_AWAIT(n->run, &poll, ask_hashes(&all));
	if (are_comparable && count_same(&all, all.v) == remaining)
		return 0;
	tell_hashes(&all);
	if (are_comparable)
		return refuse(&all, err);
	return err_set(
		err, ERR_UNHEALTHY,
		"cannot replace its etcd member: cannot compare the data of the other "
		"members; run 'hactl repair' again after etcd's next compaction, in 5 minutes");
}

int repair_compare_members(struct node *n, struct err *err)
{
	static const struct step step = { .name = "member-compare",
					  .doing = "comparing the data of the other etcd members",
					  .check = compare };

	return run_step(n, &step, err);
}

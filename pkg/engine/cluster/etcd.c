#include "cluster/etcd.h"

#include <string.h>

#include "base/clock.h"
#include "cluster/external.h"
#include "cluster/live.h"
#include "ha/ha.h"

#define ASK_MS 2000      /* for one answer */
#define PATIENCE_MS 8000 /* for two answers, through the session and directly */
#define REMOVE_MS 8000   /* etcd itself gives up after 7 s (3.4: ReqTimeout) */
#define MAX_PEM (256 << 10)
#define DEFAULT_QUOTA (2LL << 30)

void etcd_keys_release(struct etcd_keys *k)
{
	buf_wipe(&k->ca);
	buf_wipe(&k->cert);
	buf_wipe(&k->key);
}

/* Reads the client certificate of kubeadm's etcd health check. */
static int read_keys(struct node *n, struct etcd_keys *out, struct err *err)
{
	auto_free char *ca = node_pki_path(n, "etcd/ca.crt");
	auto_free char *cert = node_pki_path(n, "etcd/healthcheck-client.crt");
	auto_free char *key = node_pki_path(n, "etcd/healthcheck-client.key");
	const char *const paths[] = { ca, cert, key };
	struct buf texts[3] = { BUF_INIT, BUF_INIT, BUF_INIT };
	bool found[3];
	int rc;

	for (int i = 0; i < 3; i++)
		buf_reserve(&texts[i], 32 << 10);
	rc = remote_get(n->remote, paths, 3, texts, found, MAX_PEM, err);
	*out = (struct etcd_keys){ texts[0], texts[1], texts[2] };
	if (rc == 0 && (!found[0] || !found[1] || !found[2]))
		rc = err_set(err, ERR_FAILED, "'%s' does not exist",
			     found[0] ? found[1] ? key : cert : ca);
	return rc;
}

/* etcd's certificate has the node's address, and those of loopback. */
static struct kube *open_port(const struct node *n, const struct plane_port *at,
			      struct kube_dial dial, const struct etcd_keys *keys, struct err *err)
{
	if (at->port)
		return etcd_open(dial.dial ? at->host : n->address, at->port, &keys->ca,
				 &keys->cert, &keys->key, &dial, err);
	err_set(err, ERR_FAILED,
		"etcd does not serve clients with TLS; use https in its options "
		"listen-client-urls and listen-client-http-urls");
	return NULL;
}

static struct kube *ask_over(const struct node *n, struct kube_dial dial,
			     const struct etcd_keys *keys, int64_t deadline_ms,
			     struct etcd_state *state, struct etcd_members *members,
			     struct err *err)
{
	auto_kube struct kube *k = open_port(n, &node_plane(n)->etcd_gateway, dial, keys, err);

	if (!k || etcd_state(k, clock_timeout(deadline_ms, ASK_MS), state, err) < 0 ||
	    etcd_list_members(k, clock_timeout(deadline_ms, ASK_MS), members, err) < 0)
		return NULL;
	return TAKE(k);
}

struct kube *etcd_ask(struct node *n, const struct etcd_keys *keys, int64_t deadline_ms,
		      struct etcd_state *state, struct etcd_members *members, struct err *err)
{
	const struct kube_dial session = cluster_dial(n), direct = { .dial = NULL };
	struct kube *k = ask_over(n, session, keys, deadline_ms, state, members, err);
	auto_err struct err ignored = ERR_INIT;

	if (k || !session.dial || err->kind != ERR_CONNECT)
		return k;
	k = ask_over(n, direct, keys, deadline_ms, state, members, &ignored);
	if (k)
		err_clear(err);
	return k;
}

bool cluster_has_member(const struct node *n)
{
	return n->remote && run_is_core(n) && n->facts.has_etcd_manifest && n->address;
}

static struct kube *ask(struct node *n, struct etcd_state *state, struct etcd_members *members,
			struct err *err)
{
	auto_etcd_keys struct etcd_keys keys = { BUF_INIT, BUF_INIT, BUF_INIT };

	if (read_keys(n, &keys, err) < 0)
		return NULL;
	return etcd_ask(n, &keys, clock_ms() + PATIENCE_MS, state, members, err);
}

struct kube *cluster_open_member(struct node *n, struct etcd_state *state, struct err *err)
{
	auto_etcd_members struct etcd_members members = { NULL, 0 };
	struct kube *k = ask(n, state, &members, err);

	if (k)
		kube_set_patience(k, n->run->opt.patience_ms, n->run->stop);
	return k;
}

struct kube *cluster_open_grpc(struct node *n, struct etcd_state *state, struct err *err)
{
	const struct plane *p = node_plane(n);
	auto_etcd_keys struct etcd_keys keys = { BUF_INIT, BUF_INIT, BUF_INIT };
	auto_kube struct kube *gateway = cluster_open_member(n, state, err);
	struct kube_dial dial = { .dial = NULL };
	struct kube *k;

	if (!gateway || p->etcd.port == p->etcd_gateway.port)
		return TAKE(gateway);
	if (kube_is_tunnelled(gateway))
		dial = cluster_dial(n);
	k = read_keys(n, &keys, err) < 0 ? NULL : open_port(n, &p->etcd, dial, &keys, err);
	if (k)
		kube_set_patience(k, n->run->opt.patience_ms, n->run->stop);
	return k;
}

static int listens(const struct node *n, struct err *err)
{
	auto_free char *port = buf_text("%d", node_plane(n)->etcd.port);
	const struct remote_var vars[] = { { "port", port }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = "ss -Hltn sport = \":$port\"", .vars = vars };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	return remote_check(n->remote, &cmd, &res, err) < 0 ? -1 : res.out.len != 0;
}

int cluster_ask_member(struct node *n, struct err *why)
{
	auto_err struct err ignored = ERR_INIT;
	struct etcd_state state;

	if (!n->remote)
		return err_set(why, ERR_CONNECT, "the node is unreachable");
	auto_kube struct kube *k = cluster_open_member(n, &state, why);

	if (!k)
		return node_plane(n)->etcd.port && listens(n, &ignored) == 0 ? 0 : -1;
	if (!state.leader)
		err_set(why, ERR_UNHEALTHY, "its etcd member has no leader");
	return state.leader != 0;
}

/* Marks the members that answer, and counts them. One that was removed may answer for a moment. */
static void count(struct cluster_etcd *e)
{
	e->voting = e->running = e->answering = 0;
	for (size_t i = 0; i < e->members.n; i++) {
		struct etcd_member *m = &e->members.v[i];

		for (size_t a = 0; a < e->nanswers; a++)
			if (e->answers[a].id == m->id) {
				m->answers = true;
				m->runs = e->answers[a].leader && !m->learner;
			}
		e->voting += !m->learner;
		e->running += m->runs;
		e->answering += m->answers && !m->learner;
	}
}

void cluster_etcd_add(struct cluster_etcd *e, const struct etcd_state *state,
		      struct etcd_members *members)
{
	struct etcd_members old = e->members;
	bool other = old.n && state->cluster != e->answers->cluster;

	e->split |= other;
	if (!members->n || (other && (e->leader || !state->leader)))
		return;
	if (other)
		e->nanswers = 0;
	if (!old.n || (state->leader && !e->leader)) {
		e->members = *members;
		e->leader = state->leader;
		*members = old;
	}
	e->answers = MUST(realloc(e->answers, (e->nanswers + 1) * sizeof(*e->answers)));
	e->answers[e->nanswers++] = *state;
	count(e);
}

static void ask_node(struct node *n, struct cluster_etcd *out, struct err *why)
{
	auto_etcd_members struct etcd_members members = { NULL, 0 };
	struct etcd_state state;

	err_clear(why);
	auto_kube struct kube *k = ask(n, &state, &members, why);

	if (!k)
		return;
	n->etcd_id = state.id;
	cluster_etcd_add(out, &state, &members);
}

/* Opens the member at a peer URL through the session of a node that has one, too. */
static struct kube *open_peer(struct node *n, const char *url, struct etcd_state *state,
			      struct etcd_members *members, struct err *err)
{
	auto_etcd_keys struct etcd_keys keys = { BUF_INIT, BUF_INIT, BUF_INIT };
	auto_free char *host = address_of_url(url);
	const struct kube_dial dial = cluster_dial(n);
	auto_kube struct kube *k = read_keys(n, &keys, err) < 0 ?
					   NULL :
					   etcd_open(host, node_plane(n)->etcd_gateway.port,
						     &keys.ca, &keys.cert, &keys.key, &dial, err);

	if (!k || etcd_state(k, ASK_MS, state, err) < 0 ||
	    etcd_list_members(k, ASK_MS, members, err) < 0)
		return NULL;
	return TAKE(k);
}

static struct node *find_node_with_member(struct run *r)
{
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (cluster_has_member(n))
			return n;
	return NULL;
}

/* To undo a move, hactl.yaml lacks the machines, whose members still count. */
static void ask_unlisted(struct run *r, struct cluster_etcd *e)
{
	struct node *through = find_node_with_member(r);
	auto_strs struct strs urls = STRS_INIT;

	for (size_t i = 0; through && i < e->members.n; i++)
		if (!cluster_has_node(r, e, &e->members.v[i]))
			strs_add(&urls, e->members.v[i].peer_url);
	for (size_t i = 0; i < urls.n; i++) {
		auto_etcd_members struct etcd_members members = { NULL, 0 };
		auto_err struct err silent = ERR_INIT;
		struct etcd_state state;
		auto_kube struct kube *k = open_peer(through, urls.v[i], &state, &members, &silent);

		if (k)
			cluster_etcd_add(e, &state, &members);
	}
}

int cluster_ask_etcd(struct run *run, struct cluster_etcd *out, struct err *err)
{
	struct err why = ERR_INIT;

	*out = (struct cluster_etcd){ .voting = 0 };
	if (!run_has_members(run))
		return err_set(err, ERR_CONFIG, "hactl does not manage an external etcd");
	if (run->now->seed && cluster_has_member(run->now->seed))
		ask_node(run->now->seed, out, &why);
	for (size_t i = 0; i < run->n + run->netcd && !run_stopped(run); i++)
		if (&run->nodes[i] != run->now->seed && cluster_has_member(&run->nodes[i]))
			ask_node(&run->nodes[i], out, &why);
	if (run_plane(run)->moves_etcd)
		ask_unlisted(run, out);
	if (out->members.n) {
		err_clear(&why);
		return 0;
	}
	if (!why.msg)
		return err_set(err, ERR_CONNECT,
			       "no etcd member found on the nodes that could be reached");
	*err = why;
	return -1;
}

void cluster_etcd_release(struct cluster_etcd *e)
{
	etcd_members_release(&e->members);
	free(e->answers);
	*e = (struct cluster_etcd){ .voting = 0 };
}

int64_t cluster_etcd_quota(const struct node *n)
{
	const char *text = plane_option(&n->plane.pods[PLANE_ETCD], "quota-backend-bytes");
	int64_t quota = text ? strtoll(text, NULL, 10) : 0;

	return quota > 0 ? quota : DEFAULT_QUOTA;
}

int cluster_move_leader(struct node *from, uint64_t to, struct err *err)
{
	struct etcd_state state;
	auto_kube struct kube *k = cluster_open_member(from, &state, err);

	return k ? etcd_move_leader(k, REMOVE_MS, to, err) : -1;
}

int cluster_take_leadership(struct node *n, const struct etcd_member *leader, uint64_t to,
			    struct err *err)
{
	auto_etcd_members struct etcd_members members = { NULL, 0 };
	struct etcd_state state;
	auto_kube struct kube *k = open_peer(n, leader->peer_url, &state, &members, err);

	return k ? etcd_move_leader(k, REMOVE_MS, to, err) : -1;
}

static int remove_by(struct node *n, uint64_t id, struct err *err)
{
	struct etcd_state state;
	auto_kube struct kube *k = cluster_open_member(n, &state, err);

	if (!k)
		return -1;
	if (!state.leader || state.id == id)
		return err_set(err, ERR_UNHEALTHY, "%s: etcd has no leader", n->name);
	return etcd_remove_member(k, REMOVE_MS, id, err);
}

/* The streams to a dead machine fill up, and etcd then needs up to 10 s to close one. If the member
 * is removed meanwhile, the leader sends no heartbeats (seen with 3.4: no API for 6.5 s). So the
 * kernel closes them first, if it supports that. */
static void hang_up(struct node *n, const struct etcd_member *m)
{
	auto_free char *peer = address_of_url(m->peer_url),
		       *port = buf_text("%d", node_plane(n)->peer_port);
	const struct remote_var vars[] = { { "peer", peer }, { "port", port }, { NULL, NULL } };
	const struct remote_cmd cmd = {
		.script = "ss -tK dst \"[$peer]\" sport = \":$port\"",
		.vars = vars,
		.timeout_ms = PATIENCE_MS,
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err ignored = ERR_INIT;

	if (address_same(peer, peer)) /* numeric; ss would take other text for a filter */
		(void)!remote_run(n->remote, &cmd, &res, &ignored);
}

int cluster_remove_member(struct run *run, const struct etcd_member *m, struct err *err)
{
	struct err why = ERR_INIT;
	int rc = -1;

	for (size_t i = 0; i < run->n + run->netcd && !m->answers; i++)
		if (cluster_has_member(&run->nodes[i]))
			hang_up(&run->nodes[i], m);
	for (size_t i = 0; i < run->n + run->netcd && rc < 0; i++) {
		if (!cluster_has_member(&run->nodes[i]))
			continue;
		err_clear(&why);
		rc = remove_by(&run->nodes[i], m->id, &why);
	}
	if (rc == 0) {
		err_clear(&why);
		return 0;
	}
	if (!why.msg)
		return err_set(err, ERR_CONNECT,
			       "no etcd member found on the nodes that could be reached");
	*err = why;
	return -1;
}

static bool settle_learner(struct node *n, typeof(etcd_promote) *order)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	auto_err struct err ignored = ERR_INIT;
	const struct etcd_member *m;
	struct etcd_state state;
	bool is_done;

	pthread_mutex_lock(&n->run->lock);
	struct kube *k = ask(n->run->now->seed, &state, &e.members, &ignored);

	m = k ? cluster_etcd_member_at(&e, n) : NULL;
	is_done = m && m->learner && order(k, REMOVE_MS, m->id, &ignored) == 0;
	kube_close(k);
	pthread_mutex_unlock(&n->run->lock);
	return is_done;
}

bool cluster_remove_learner(struct node *n)
{
	return settle_learner(n, etcd_remove_member);
}

bool cluster_promote_learner(struct node *n)
{
	return settle_learner(n, etcd_promote);
}

/* Lists the missing members, by the names of their nodes if possible. */
static void list_missing(struct run *run, const struct cluster_etcd *e, struct buf *out)
{
	for (size_t i = 0; i < e->members.n; i++) {
		const struct etcd_member *m = &e->members.v[i];
		const char *name = *m->name ? m->name : m->peer_url;

		if (m->learner || m->answers)
			continue;
		for (size_t j = 0; j < run->n + run->netcd; j++)
			if (cluster_etcd_member(e, &run->nodes[j]) == m)
				name = run->nodes[j].name;
		buf_printf(out, "%s%s%s", out->len ? ", " : "", name,
			   *m->name ? "" : " (added, but never started)");
	}
}

int cluster_need_quorum(struct run *run, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	auto_err struct err ignored = ERR_INIT;
	auto_buf struct buf missing = BUF_INIT;

	if (!run_has_members(run) || cluster_ask_etcd(run, &e, &ignored) < 0 || e.running ||
	    ha_survives_now(e.voting, e.answering) >= 0)
		return 0;
	list_missing(run, &e, &missing);
	return err_set(
		err, ERR_QUORUM,
		"etcd has no quorum: %d of %d members are running, %d are needed; stopped: %s; "
		"start these nodes, or run 'hactl etcd restore' if they are lost for good; 'hactl "
		"etcd snapshots' lists the snapshots on the nodes",
		e.answering, e.voting, ha_majority(e.voting), buf_str(&missing));
}

/* A member without a name has not started yet, also for etcd (3.4: isReadyToAddVotingMember). */
static int look_for_room(struct run *run, struct err *err)
{
	auto_etcd_members struct etcd_members l = { NULL, 0 };
	auto_err struct err ignored = ERR_INIT;
	int voting = 0, started = 0;
	struct etcd_state state;
	auto_kube struct kube *k = ask(run->now->seed, &state, &l, &ignored);

	if (!k)
		return 0;
	for (size_t i = 0; i < l.n; i++) {
		voting += !l.v[i].learner;
		started += !l.v[i].learner && *l.v[i].name;
	}
	if (state.leader)
		return ha_can_add_member(voting, started, err);
	return err_set(err, ERR_QUORUM,
		       "etcd has no leader: a new member was added but is not running, and no "
		       "other can join until it does; start its node, then run hactl again");
}

static int find_room(struct run *run, struct err *err)
{
	int rc;

	pthread_mutex_lock(&run->lock);
	rc = look_for_room(run, err);
	pthread_mutex_unlock(&run->lock);
	return rc;
}

int cluster_need_leader(struct run *run, struct err *err)
{
	struct clock_poll poll = run_poll(run, LIVE_LAST_MS, 500);

	return RUN_RETRY(run, &poll, find_room(run, err), err);
}

struct node *cluster_choose_member(struct run *r, struct err *err)
{
	if (run_plane(r)->moves_etcd && find_node_with_member(r) &&
	    !find_node_with_member(r)->plane.has_etcd_machines)
		return find_node_with_member(r);
	return run_plane(r)->external_etcd ? external_choose_node(r, err) :
					     cluster_choose_own_member(r, err);
}

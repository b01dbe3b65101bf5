#include "cluster/live.h"

#include <string.h>

#include "cluster/live_ask.h"
#include "yaml/json.h"

#define LIMIT_MS (4 * LIVE_LAST_MS)   /* for answers that keep changing */
#define GAP_MS 5000                   /* between two waits that continue the same spell */
#define REMEMBER_MS (2 * LIVE_LAST_MS) /* the same once it is down, so that it costs one wait */

/* The answers that were not good, since the last one that was. */
struct spell {
	char *key;
	bool is_bad; /* otherwise, there were no answers */
	bool has_lasted;
	int64_t since_ms, last_ms;
	struct spell *next;
};

struct live_memory {
	struct spell *spells;
	json_t *unready; /* of the last list; under the run's lock */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* for each memory and its spells */
/* The wait that this thread asks for. A list of Nodes continues its spells, however slow it is. */
static thread_local const struct live_wait *asking;
static const char *const names[] = {
	[LIVE_READY] = "ready",
	[LIVE_API] = "api",
	[LIVE_MEMBER] = "member",
	[LIVE_KUBELET] = "kubelet",
	[LIVE_KUBELET_STARTED] = "started",
	[LIVE_KEEPALIVED] = "keepalived",
	[LIVE_HAPROXY] = "haproxy",
	[LIVE_PROXY] = "proxy",
};

/* ---- spells ---- */

static struct live_memory *memory_of(const struct run *r)
{
	pthread_mutex_lock(&lock);
	if (!r->now->live)
		r->now->live = MUST(calloc(1, sizeof(*r->now->live)));
	pthread_mutex_unlock(&lock);
	return r->now->live; /* it never changes again */
}

static bool has_memory(const struct run *r)
{
	bool has;

	pthread_mutex_lock(&lock);
	has = r->now->live;
	pthread_mutex_unlock(&lock);
	return has;
}

static void end_spell(struct spell **at)
{
	struct spell *s = *at;

	*at = s->next;
	free(s->key);
	free(s);
}

void live_free(struct run *r)
{
	auto_free struct live_memory *m = TAKE(r->now->live);

	while (m && m->spells)
		end_spell(&m->spells);
	json_decref(m ? m->unready : NULL);
}

static bool continues(const struct spell *s, const struct live_wait *w, enum live_answer a)
{
	return a != LIVE_GOOD && s->is_bad == (a >= LIVE_BAD) &&
	       s->last_ms >= w->began_ms - (s->has_lasted ? REMEMBER_MS : GAP_MS);
}

/* Returns true if the answer is good, or has lasted. The caller holds the lock. */
static bool extend_spell(struct spell **at, const struct live_wait *w, const char *key,
			 enum live_answer a)
{
	while (*at && strcmp((*at)->key, key) != 0)
		at = &(*at)->next;
	if (*at && !continues(*at, w, a))
		end_spell(at);
	if (a == LIVE_GOOD)
		return true;
	if (!*at || strcmp((*at)->key, key) != 0) {
		struct spell *s = MUST(malloc(sizeof(*s)));

		*s = (struct spell){ strs_copy(key), a >= LIVE_BAD, false, clock_ms(), 0, *at };
		*at = s;
	}
	(*at)->last_ms = clock_ms();
	(*at)->has_lasted |= a > LIVE_BAD || clock_ms() - (*at)->since_ms >= LIVE_LAST_MS;
	return (*at)->has_lasted;
}

static bool note(struct live_wait *w, const char *node, const char *what, enum live_answer a)
{
	struct live_memory *m = memory_of(w->run);
	auto_free char *key = buf_text("%s %s", what, node);
	bool is_settled;

	pthread_mutex_lock(&lock);
	is_settled = extend_spell(&m->spells, w, key, a);
	pthread_mutex_unlock(&lock);
	return is_settled;
}

bool live_is_starting(const struct node *n)
{
	return n->facts.booted_ms && clock_ms() < n->facts.booted_ms + LIVE_BOOT_MS;
}

/* n may be NULL. */
static bool gets_time(struct live_wait *w, const struct node *n, enum live_answer a)
{
	if (a >= LIVE_FINAL || !n || !live_is_starting(n))
		return false;
	w->poll.deadline_ms = clock_ms() + LIMIT_MS;
	return true;
}

struct live_wait live_begin(const struct run *r)
{
	return (struct live_wait){ r, clock_ms(), clock_poll_start(LIMIT_MS, 1000) };
}

bool live_is_settled(struct live_wait *w, const struct node *n, const char *what, bool works)
{
	enum live_answer a = works ? LIVE_GOOD : LIVE_BAD;
	bool has_lasted = note(w, n->name, what, a);

	return !gets_time(w, n, a) && has_lasted;
}

void live_note_stopped(const struct node *n)
{
	struct live_wait w = live_begin(n->run);

	note(&w, n->name, "quorum", LIVE_FINAL);
	note(&w, n->name, names[LIVE_MEMBER], LIVE_FINAL);
}

static int cannot_tell(const struct run *r, struct err *err)
{
	if (run_stopped(r)) {
		err_clear(err);
		return err_set(err, ERR_INTERRUPTED, "interrupted");
	}
	return err->msg ? -1 : err_set(err, ERR_UNHEALTHY, "the answers keep changing");
}

/* ---- one thing ---- */

static int result_of(enum live_answer a)
{
	return a == LIVE_GOOD ? 1 : a >= LIVE_BAD ? 0 : -1;
}

int live_ask(const struct node *n, enum live what, struct err *why)
{
	struct live_wait w = live_begin(n->run);
	enum live_answer a = live_ask_once(n, what, true, why);

	if (a == LIVE_GOOD && has_memory(n->run))
		(void)note(&w, n->name, names[what], a);
	return result_of(a);
}

int live_works(const struct node *n, enum live what, struct err *why)
{
	struct live_wait w = live_begin(n->run);
	bool is_first = true;

	do {
		asking = &w;
		enum live_answer a = live_ask_once(n, what, is_first, why);

		asking = NULL;
		if (a == LIVE_HOPELESS)
			return -1;
		if (note(&w, n->name, names[what], a) && !gets_time(&w, n, a))
			return result_of(a);
		run_saw("%s: %s", n->name, why->msg);
		is_first = false;
	} while (run_pause(n->run, &w.poll));
	return cannot_tell(n->run, why);
}

bool live_is_up(const struct node *n, enum live what)
{
	auto_err struct err ignored = ERR_INIT;

	return live_works(n, what, &ignored) == 1;
}

bool live_is_down(const struct node *n, enum live what)
{
	auto_err struct err ignored = ERR_INIT;

	return live_works(n, what, &ignored) == 0;
}

bool live_lasts(const struct run *r, bool (*is_bad)(void *ctx), void *ctx)
{
	if (!is_bad(ctx))
		return false;
	struct clock_poll poll = clock_poll_start(LIVE_LAST_MS, 1000);

	while (run_pause(r, &poll))
		if (!is_bad(ctx))
			return false;
	return !run_stopped(r);
}

/* ---- all Nodes ---- */

void live_keep_list(struct run *r, json_t *unready)
{
	struct live_memory *m = memory_of(r);
	struct live_wait w = asking && asking->run == r ? *asking : live_begin(r);

	json_decref(m->unready);
	m->unready = unready;
	/* nodes that are down together cost one wait */
	for (size_t i = 0; i < r->now->members.n; i++)
		(void)note(&w, r->now->members.v[i].name, names[LIVE_READY],
			   kube_why_unready(unready, r->now->members.v[i].name) ? LIVE_BAD :
										  LIVE_GOOD);
}

json_t *live_list_unready(struct run *r, struct err *err)
{
	json_t *unready = NULL;

	if (!r->now->api) {
		err_set(err, ERR_CONNECT, "the cluster has no API");
		return NULL;
	}
	pthread_mutex_lock(&r->lock);
	if (cluster_read_members(r, err) == 0)
		unready = json_copy(memory_of(r)->unready);
	pthread_mutex_unlock(&r->lock);
	return unready;
}

static bool are_down(struct live_wait *w, json_t *unready)
{
	bool is_settled = true;

	for (void *at = json_object_iter(unready); at; at = json_object_iter_next(unready, at)) {
		const char *name = json_object_iter_key(at);
		enum live_answer a = live_judge_node(w->run, unready, name);

		if (note(w, name, names[LIVE_READY], a) && !gets_time(w, run_node(w->run, name), a))
			continue;
		run_saw("%s is not Ready: %s", name, kube_why_unready(unready, name));
		is_settled = false;
	}
	return is_settled;
}

json_t *live_list_down(struct run *r, struct err *err)
{
	struct live_wait w = live_begin(r);

	do {
		err_clear(err);
		asking = &w;
		auto_json json_t *unready = live_list_unready(r, err);

		asking = NULL;
		if (unready && are_down(&w, unready))
			return TAKE(unready);
	} while (r->now->api && run_pause(r, &w.poll));
	cannot_tell(r, err);
	return NULL;
}

/* ---- all of the control plane ---- */

static bool do_servers_last(struct live_wait *w)
{
	bool is_settled = true;

	for (const struct node *n = w->run->nodes; n < w->run->nodes + w->run->n; n++) {
		auto_err struct err why = ERR_INIT;

		if (!n->target || !n->remote || !n->inv->control_plane ||
		    live_is_settled(w, n, names[LIVE_API], live_ask(n, LIVE_API, &why) > 0))
			continue;
		run_saw("%s: %s", n->name, why.msg);
		is_settled = false;
	}
	return is_settled;
}

void live_settle_servers(const struct run *r)
{
	struct live_wait w = live_begin(r);

	RUN_AWAIT(r, &w.poll, do_servers_last(&w));
}

/* Time would give a vote neither to a learner nor to a member that was removed. */
static bool is_as_it_stays(const struct cluster_etcd *e, const struct node *n)
{
	const struct etcd_member *m = cluster_etcd_member(e, n);

	return m ? m->runs || m->learner : e->leader && !cluster_unknown_member(n->run, e);
}

static bool are_settled(struct live_wait *w, const struct cluster_etcd *e)
{
	bool is_settled = true;

	for (const struct node *n = w->run->nodes; n < run_end(w->run); n++) {
		if (!cluster_has_member(n) || live_is_settled(w, n, "quorum", is_as_it_stays(e, n)))
			continue;
		run_saw("the etcd member of %s does not answer, or has no leader", n->name);
		is_settled = false;
	}
	return is_settled;
}

int live_etcd(struct run *r, struct cluster_etcd *out, struct err *err)
{
	struct live_wait w = live_begin(r);

	*out = (struct cluster_etcd){ .voting = 0 };
	do {
		err_clear(err);
		cluster_etcd_release(out);
		int rc = cluster_ask_etcd(r, out, err);

		if (err->kind == ERR_CONFIG || are_settled(&w, out))
			return rc;
	} while (run_pause(r, &w.poll));
	return cannot_tell(r, err);
}

/*
 * Locks the cluster, so that only one run changes it.
 *
 * The lock is on every control-plane node that was reached: an flock in the node's session, held by
 * a script that exits after 15 s without input. So the lock ends with its holder, however the
 * holder ends. Nodes are locked in the order of hactl.yaml: if two runs start together, one of them
 * gets the first node, and then all.
 */
#include <pthread.h>
#include <signal.h>
#include <string.h>

#include "base/clock.h"
#include "remote/hold.h"
#include "run/lock.h"
#include "tmpl/tmpl.h"

#define BEAT_MS 3000
#define LOOK_AGAIN_MS 2000
#define LOCK_TIMEOUT_MS 20000
#define MOVE_MS 3000
#define MAINTENANCE "maintenance" /* as a holder: it ends by itself, so each run waits */

struct run_lock {
	struct run *run;
	pthread_t keeper;
	bool keeping;
	pthread_mutex_t mutex;
	pthread_cond_t end;
	bool ending;
	struct node **nodes; /* the locked ones; may contain NULL */
	size_t n;
	pid_t guarded; /* gets SIGTERM when all locks are lost; 0 if there is none */
};

static bool any_locked(const struct run_lock *l)
{
	for (size_t i = 0; i < l->n; i++)
		if (l->nodes[i])
			return true;
	return false;
}

/* Keeps the locks of idle sessions alive. Busy sessions do this themselves. */
static void beat_all(struct run_lock *l)
{
	for (size_t i = 0; i < l->n; i++) {
		struct node *n = l->nodes[i];

		if (!n || remote_keep_alive(n->remote) == 0)
			continue;
		l->run->lock_lost = n->name; /* only the run's threads may report this */
		n->lock_broken = true;
		l->nodes[i] = NULL;
	}
	if (l->guarded && !any_locked(l))
		kill(l->guarded, SIGTERM);
}

static void *keep(void *arg)
{
	struct run_lock *l = arg;

	pthread_mutex_lock(&l->mutex);
	while (!l->ending) {
		int64_t wake = clock_wall_ms() + BEAT_MS;

		pthread_cond_timedwait(&l->end, &l->mutex,
				       &(struct timespec){ wake / 1000, wake % 1000 * 1000000 });
		if (!l->ending)
			beat_all(l);
	}
	pthread_mutex_unlock(&l->mutex);
	return NULL;
}

static struct run_lock *lock_new(struct run *run)
{
	struct run_lock *l = MUST(calloc(1, sizeof(*l)));

	l->nodes = MUST(calloc(run->n + run->netcd + 1, sizeof(struct node *)));
	l->run = run;
	pthread_mutex_init(&l->mutex, NULL);
	pthread_cond_init(&l->end, NULL);
	return l;
}

/* Reuses the slot of a node that was dropped. */
static void add_node(struct run_lock *l, struct node *n)
{
	size_t i = 0;

	while (i < l->n && l->nodes[i])
		i++;
	l->nodes[i] = n;
	l->n += i == l->n;
}

static void let_go(struct run_lock *l)
{
	for (size_t i = 0; i < l->n; i++)
		if (l->nodes[i])
			remote_release_hold(l->nodes[i]->remote);
	l->n = 0;
}

/* If one node was locked all the time, no other run can have changed the cluster. */
static bool one_was_held(const struct run_lock *l)
{
	for (size_t i = 0; i < l->n; i++)
		if (l->nodes[i] && !l->nodes[i]->lock_broken)
			return true;
	return false;
}

static void excuse_loss(const struct run_lock *l, const struct node *n)
{
	if (l->run->lock_lost == n->name && n->lock_broken && one_was_held(l))
		l->run->lock_lost = NULL;
}

void run_unlock(struct run *run)
{
	struct run_lock *l = run->held;

	if (run->hosts) {
		run_unlock(run->hosts);
		run->lock_lost = run->hosts->lock_lost;
	}
	if (!l)
		return;
	pthread_mutex_lock(&l->mutex);
	l->ending = true;
	pthread_cond_signal(&l->end);
	pthread_mutex_unlock(&l->mutex);
	if (l->keeping)
		pthread_join(l->keeper, NULL);
	for (size_t i = 0; i < run->n + run->netcd; i++)
		excuse_loss(l, &run->nodes[i]);
	let_go(l);
	pthread_mutex_destroy(&l->mutex);
	pthread_cond_destroy(&l->end);
	free(l->nodes);
	free(l);
	run->held = NULL;
}

bool run_lock_guards(struct run *run, pid_t pid)
{
	struct run_lock *l = run->held;
	bool locked;

	if (!l)
		return false;
	pthread_mutex_lock(&l->mutex);
	l->guarded = pid;
	locked = any_locked(l);
	pthread_mutex_unlock(&l->mutex);
	return locked;
}

/* Stops keeping the node's lock alive. unhold also releases it on the node. */
static void drop(struct node *n, bool unhold)
{
	struct run_lock *l = n->run->held;

	if (!l)
		return;
	pthread_mutex_lock(&l->mutex);
	for (size_t i = 0; i < l->n; i++) {
		if (l->nodes[i] != n)
			continue;
		if (unhold)
			remote_release_hold(n->remote);
		l->nodes[i] = NULL;
	}
	pthread_mutex_unlock(&l->mutex);
}

void run_lock_leave(struct node *n)
{
	drop(n, true);
}

void run_lock_forget(struct node *n)
{
	drop(n, false);
}

/* Reads the holder from the line after "NONCE busy". */
static void add_holder(const struct buf *out, struct buf *who)
{
	const char *at = strstr(buf_str(out), " busy\n");

	at = at ? at + strlen(" busy\n") : "";
	buf_add(who, at, strcspn(at, "\n"));
	if (!who->len)
		buf_puts(who, "a run that is starting");
	for (size_t i = 0; i < who->len; i++)
		if ((unsigned char)who->data[i] < ' ')
			who->data[i] = '?';
}

/* Returns 1 if the node is locked now, or 0 if another run (who) holds the lock. */
static int hold_node(struct node *n, struct remote *remote, struct buf *who, struct err *err)
{
	const struct remote_var vars[] = { { "who", n->run->opt.who }, { NULL, NULL } };
	const struct remote_cmd cmd = {
		.script = tmpl_text("lock.sh"),
		.vars = vars,
		.timeout_ms = LOCK_TIMEOUT_MS,
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	int rc = remote_hold(remote, &cmd, &res, err);

	if (rc == 0 && !strstr(buf_str(&res.out), " busy\n"))
		return err_set(err, ERR_REMOTE, "cannot take the lock /run/hactl.lock: %s",
			       res.err.len ? buf_str(&res.err) : "no reason given");
	if (rc == 0)
		add_holder(&res.out, who);
	return rc;
}

/* The same while other nodes stay locked. */
static int hold_after_timer(struct node *n, struct remote *remote, struct buf *who, struct err *err)
{
	int rc;

	while ((rc = hold_node(n, remote, who, err)) == 0 && !strcmp(buf_str(who), MAINTENANCE) &&
	       !run_stopped(n->run))
		buf_clear(who);
	return rc;
}

static int lock_node(struct node *n, struct buf *who, struct err *err)
{
	int rc = hold_node(n, n->remote, who, err);

	if (rc == 1)
		add_node(n->run->held, n);
	return rc;
}

/* Locks all nodes or none. Returns 0 if another run (who) holds the lock of *busy. */
static int lock_all(struct run *run, const struct node **busy, struct buf *who, struct err *err)
{
	for (size_t i = 0; i < run->n + run->netcd; i++) {
		struct node *n = &run->nodes[i];
		int rc = run_is_core(n) && n->remote ? lock_node(n, who, err) : 1;

		if (rc == 1)
			continue;
		let_go(run->held);
		*busy = n;
		return rc < 0 ? err_wrap(err, "%s", n->name) : 0;
	}
	return 1;
}

static int start_keeper(struct run_lock *l, struct err *err)
{
	int rc = pthread_create(&l->keeper, NULL, keep, l);

	l->keeping = rc == 0;
	if (rc)
		return err_set(err, ERR_FAILED, "cannot start a thread for the lock: %s",
			       strerror(rc));
	return 0;
}

static int take(struct run *run, struct err *err)
{
	struct clock_poll poll = clock_poll_start(INT32_MAX, LOOK_AGAIN_MS);
	bool said = false;

	for (;;) {
		auto_buf struct buf who = BUF_INIT;
		const struct node *busy = NULL;
		int rc = lock_all(run, &busy, &who, err);

		if (rc)
			return rc < 0 ? -1 : start_keeper(run->held, err);
		bool is_timer = !strcmp(buf_str(&who), MAINTENANCE);

		if (!run->opt.wait && !is_timer)
			return err_set(err, ERR_LOCKED,
				       "%s: another run is changing this cluster: %s; use --wait "
				       "to wait for it",
				       busy->name, buf_str(&who));
		if (!said)
			run_note(busy, "waiting for %s%s",
				 is_timer ? "" : "another run: ", buf_str(&who));
		said = true;
		if (!run_pause(run, &poll))
			return err_set(err, ERR_INTERRUPTED,
				       "interrupted while waiting for the lock");
	}
}

void run_lock_again(struct node *n)
{
	struct run_lock *l = n->run->held;
	auto_err struct err ignored = ERR_INIT;
	auto_buf struct buf who = BUF_INIT;
	bool locked = false;
	int rc;

	if (!l || !n->remote || !run_is_core(n))
		return;
	pthread_mutex_lock(&l->mutex);
	for (size_t i = 0; i < l->n; i++)
		locked |= l->nodes[i] == n;
	pthread_mutex_unlock(&l->mutex);
	if (locked)
		return;
	/* without the mutex, so that the other locks are kept alive */
	rc = hold_after_timer(n, n->remote, &who, &ignored);
	pthread_mutex_lock(&l->mutex);
	if (rc == 1)
		add_node(l, n);
	else
		n->run->lock_lost = n->name;
	pthread_mutex_unlock(&l->mutex);
}

int run_lock_move(struct node *n, struct remote *fresh, struct err *err)
{
	struct clock_poll poll = clock_poll_start(MOVE_MS, 500);

	if (!n->run->held || !run_is_core(n))
		return 0;
	for (;;) { /* a run that waits for the lock holds each node for a moment when it tries */
		auto_buf struct buf who = BUF_INIT;
		int rc = hold_after_timer(n, fresh, &who, err);

		if (rc)
			return rc < 0 ? -1 : 0;
		if (!run_pause(n->run, &poll))
			return err_set(
				err, ERR_LOCKED,
				"another run has taken over this cluster since the connection was "
				"lost: %s; wait until it has finished, then run hactl again",
				buf_str(&who));
	}
}

void run_lock_moved(struct node *n)
{
	struct run_lock *l = n->run->held;

	if (!l || !run_is_core(n))
		return;
	pthread_mutex_lock(&l->mutex);
	excuse_loss(l, n);
	n->lock_broken = !one_was_held(l); /* another lock may have covered the gap */
	add_node(l, n);
	pthread_mutex_unlock(&l->mutex);
}

int run_lock_confirm(struct node *n, struct err *err)
{
	struct run_lock *l = n->run->held;
	bool locked;

	for (size_t i = 0; n->run->hosts && !n->inv && i < n->run->hosts->n; i++)
		if (run_lock_confirm(&n->run->hosts->nodes[i], err) < 0)
			return -1;
	if (!l || !n->inv || !run_is_core(n) || !n->remote)
		return 0;
	pthread_mutex_lock(&l->mutex);
	locked = any_locked(l);
	pthread_mutex_unlock(&l->mutex);
	if (locked)
		return 0;
	remote_release_hold(n->remote);
	if (run_lock_move(n, n->remote, err) < 0)
		return -1;
	run_lock_moved(n);
	return 0;
}

static int look_lock(struct node *all, struct err *err)
{
	struct run *run = all->run;

	run->held = lock_new(run);
	if (take(run, err) == 0)
		return 0;
	run_unlock(run);
	return -1;
}

int run_lock(struct run *run, struct err *err)
{
	static const struct step step = {
		.name = "lock",
		.doing = "locking the cluster",
		.check = look_lock,
	};

	if (run->hosts)
		return run_lock(run->hosts, err);
	if (!run->opt.who || run->dry_run)
		return 0;
	for (size_t i = 0; run->held && i < run->n + run->netcd; i++)
		run_lock_again(&run->nodes[i]);
	if (run->held)
		return 0;
	run_phase(run, "lock");
	return run_step(&run->all, &step, err);
}

int run_lock_holder(struct node *n, struct buf *who, struct err *err)
{
	const struct remote_cmd cmd = {
		.script = tmpl_text("lock-holder.sh"),
		.timeout_ms = LOCK_TIMEOUT_MS,
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_check(n->remote, &cmd, &res, err) < 0)
		return -1;
	buf_add(who, buf_str(&res.out), strcspn(buf_str(&res.out), "\n"));
	return 0;
}

#include "run/connect.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdatomic.h>
#include <string.h>

#include "base/resolve.h"
#include "kubeadm/releases.h"
#include "run/direct.h"
#include "run/lock.h"

#define RESOLVE_MS 10000
#define RECONNECT_MS 30000
#define FIRST_PAUSE_MS 1000 /* a refused login must not be repeated thirty times */
#define MAX_PAUSE_MS 5000
#define ALIVE_MS 10000

/* keepalived's peers must have the VIP's address family. Other nodes cannot reach a loopback
 * address, and Debian gives a machine's own name 127.0.1.1. */
static bool is_usable(const struct addrinfo *a, const struct run *r, const char *text)
{
	const char *vip = r->inv->vip.address;

	if (!strncmp(text, "127.", 4) || !strcmp(text, "::1"))
		return false;
	return !vip || (a->ai_family == AF_INET6) == (strchr(vip, ':') != NULL);
}

int node_resolve(struct node *n, struct err *err)
{
	const struct run_options *opt = &n->run->opt;
	const char *name = opt->hostname ? opt->hostname(opt->ctx, n->inv) : n->inv->address;
	struct addrinfo *list = NULL;
	char text[INET6_ADDRSTRLEN] = "";
	int rc = resolve(name, NULL, clock_ms() + RESOLVE_MS, remote_interrupted, &list);

	if (rc && remote_interrupted())
		return err_set(err, ERR_INTERRUPTED, "interrupted");
	if (rc && !n->inv->ssh_address)
		return err_set(err, ERR_CONNECT,
			       "cannot resolve '%s': %s; check the name or, if only SSH can use "
			       "it, set 'sshAddress: %s' and use the node's IP address as address",
			       name, gai_strerror(rc), n->inv->address);
	if (rc)
		return err_set(err, ERR_CONNECT,
			       "cannot resolve '%s': %s; check the name, or use an IP address",
			       name, gai_strerror(rc));
	for (struct addrinfo *a = list; a && !n->address; a = a->ai_next) {
		bool numeric = getnameinfo(a->ai_addr, a->ai_addrlen, text, sizeof(text), NULL, 0,
					   NI_NUMERICHOST) == 0;

		if (numeric && (!strcmp(text, name) || is_usable(a, n->run, text)))
			n->address = strdup(text);
	}
	freeaddrinfo(list);
	if (!n->address)
		return err_set(err, ERR_CONFIG,
			       "'%s' resolves to %s, which only works on this machine; use the "
			       "node's real address in %s, and sshAddress if SSH needs another one",
			       n->inv->address, text, n->run->inv->path);
	return 0;
}

/* Skips a node that cannot be reached, unless it is a target of the run. */
static int leave_out(struct node *n, struct err *err)
{
	if (n->target || n->run->untrusted)
		return -1;
	run_warn(n, "skipped: %s", err->msg);
	err_clear(err);
	run_lock_leave(n);
	remote_close(TAKE(n->remote));
	return 0;
}

static struct remote *open_session(const struct node *n, _Atomic enum remote_contact *contact,
				   struct err *err)
{
	const struct run_options *opt = &n->run->opt;
	struct remote *remote = opt->connect(opt->ctx, n->inv, n->address, contact, err);

	if (remote)
		remote->direct = &n->run->engine.direct;
	return remote;
}

static int look_session(struct node *n, struct err *err)
{
	if (!n->address && node_resolve(n, err) < 0)
		return leave_out(n, err);
	n->remote = open_session(n, &n->contact, err);
	if (n->contact == REMOTE_UNTRUSTED || (n->contact == REMOTE_STRANGER && !n->bystander))
		n->run->untrusted = true;
	if (!n->remote && n->may_be_away && n->contact < REMOTE_ANSWERS) {
		err_clear(err);
		return 0;
	}
	return n->remote ? 0 : leave_out(n, err);
}

/* Warns once, and not for each node. */
static void warn_of_release(struct node *n)
{
	auto_free char *text = releases_warning(n->facts.kubeadm_text);

	if (text && !atomic_exchange(&n->run->engine.release_warned, true))
		run_warn(&n->run->all, "%s", text);
}

static int look_facts(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return leave_out(n, err);
	warn_of_release(n);
	return 0;
}

int node_connect(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "connect",
		.doing = "connecting",
		.check = look_session,
	};

	return run_step(n, &step, err);
}

STEP(gather_facts, .name = "facts", .doing = "reading the node's state", .check = look_facts);

int node_facts_again(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "facts",
		.doing = "reading the node's state",
		.check = node_facts,
	};

	return n->stale ? run_step(n, &step, err) : 0;
}

static bool is_connected(const struct node *n)
{
	return n->remote;
}

static bool needs_session(const struct node *n)
{
	return !n->dead && !n->remote;
}

int node_connect_all(struct run *r, struct err *err)
{
	run_phase(r, "connect");
	if (r->hosts && node_connect_all(r->hosts, err) < 0) {
		r->untrusted = r->hosts->untrusted;
		return -1;
	}
	return run_each_machine(r, needs_session, (int)(r->n + r->netcd), node_connect, err);
}

/* Once for each run. */
static void warn_of_file(struct run *r)
{
	auto_strs struct strs lines = STRS_INIT;

	if (r->file_ignored)
		run_warn(&r->all, "%s; continuing with the cluster's own settings",
			 r->file_ignored);
	run_list_contradictions(r, &lines);
	for (size_t i = 0; i < lines.n; i++)
		run_warn(&r->all, "%s; hactl follows the cluster, so correct the file", lines.v[i]);
}

int node_facts_all(struct run *r, struct err *err)
{
	bool known = r->running.runs;
	int rc;

	run_phase(r, "facts");
	if (r->hosts && node_facts_all(r->hosts, err) < 0)
		return -1;
	rc = run_each_machine(r, is_connected, 0, gather_facts, err);
	if (run_find_plane(r))
		rc |= run_each_machine(r, is_connected, 0, gather_facts, err);
	if (!known && r->running.runs)
		warn_of_file(r);
	run_find_missed(r);
	run_update_direct(r);
	return r->resolve && r->resolve(r, err) < 0 ? -1 : rc;
}

/* ---- lost sessions ---- */

/* Leaves out the next step after the semicolon, because hactl does it here. */
static void say(const struct node *n, const char *why_again, const struct err *told)
{
	run_warn(n, "reconnecting%s: %.*s", why_again, (int)strcspn(told->msg, ";"), told->msg);
}

/* Other nodes run scripts and reach the API through the seed's session. */
static void replace(struct node *n, struct remote *fresh)
{
	pthread_mutex_lock(&n->run->lock);
	pthread_rwlock_wrlock(&n->tunnels);
	remote_close(n->remote);
	n->remote = fresh;
	pthread_rwlock_unlock(&n->tunnels);
	pthread_mutex_unlock(&n->run->lock);
}

static struct remote *try_for_a_while(struct node *n, _Atomic enum remote_contact *contact,
				      struct err *why)
{
	const struct run_options *opt = &n->run->opt;
	struct clock_poll poll = run_poll(n->run, RECONNECT_MS, MAX_PAUSE_MS);
	struct remote *fresh;

	poll.pause_ms = opt->patience_ms ? poll.pause_ms : FIRST_PAUSE_MS;
	do {
		err_clear(why);
		fresh = open_session(n, contact, why);
	} while (!fresh && *contact < REMOTE_STRANGER && !remote_interrupted() &&
		 run_pause(n->run, &poll));
	return fresh;
}

/* Adds to err, the reason for the lost connection, why reconnecting failed. Returns -1. */
static int give_up(struct node *n, bool untrusted, struct err *why, struct err *err)
{
	bool stopped = run_stopped(n->run) || remote_interrupted();

	n->lost = true;
	if (untrusted)
		n->run->untrusted = true;
	if (stopped) {
		err->kind = ERR_INTERRUPTED;
	} else if (untrusted || why->kind == ERR_LOCKED) {
		err_clear(err);
		err_set(err, why->kind, "%s", why->msg);
	} else {
		auto_free char *first = strdup(err->msg);

		err_clear(err);
		err_set(err, ERR_CONNECT, "%s; reconnecting failed: %s", first ? first : "",
			why->msg);
	}
	err_clear(why);
	return -1;
}

/* Keeps the old session until there is a new one: the run also continues without the node. */
static int connect_again(struct node *n, struct err *err)
{
	struct err why = ERR_INIT;
	_Atomic enum remote_contact contact = REMOTE_SILENT;
	struct remote *fresh;

	run_lock_forget(n);
	fresh = try_for_a_while(n, &contact, &why);
	if (!fresh)
		return give_up(n, contact >= REMOTE_STRANGER, &why, err);
	if (run_lock_move(n, fresh, &why) < 0) {
		remote_close(fresh);
		return give_up(n, false, &why, err);
	}
	replace(n, fresh);
	run_lock_moved(n);
	return 0;
}

int node_connect_again(struct node *n, const char *detail, struct err *err)
{
	say(n, detail, err);
	return connect_again(n, err);
}

int node_renew(struct node *n, struct err *err)
{
	_Atomic enum remote_contact contact = REMOTE_SILENT;
	struct remote *fresh = open_session(n, &contact, err);

	if (!n->remote)
		n->contact = contact;
	if (!fresh)
		return -1;
	run_lock_forget(n);
	replace(n, fresh);
	return 0;
}

static bool is_lost(struct node *n, struct err *why)
{
	const struct remote_cmd nothing = { .script = ":", .timeout_ms = ALIVE_MS };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	int rc;

	pthread_mutex_lock(&n->run->lock);
	pthread_rwlock_wrlock(&n->tunnels);
	rc = remote_run(n->remote, &nothing, &res, why);
	pthread_rwlock_unlock(&n->tunnels);
	pthread_mutex_unlock(&n->run->lock);
	return rc < 0 && why->kind == ERR_CONNECT;
}

/* Returns 1 if the node has a new session, 0 if it needs none, or -1 if it cannot be reached. */
static int restore_node(struct node *n, struct err *err)
{
	auto_err struct err why = ERR_INIT;

	if (n->again) {
		n->again = false;
		return 1;
	}
	if (!n->remote || n->run->untrusted || run_stopped(n->run) || remote_interrupted())
		return 0;
	if (n->lost)
		return -1;
	if (!is_lost(n, &why))
		return 0;
	say(n, "", &why);
	return connect_again(n, err) == 0 ? 1 : -1;
}

bool node_reconnect(struct node *n, struct err *err)
{
	struct run *r = n->run;
	bool restored = false;

	if (n != &r->all)
		return restore_node(n, err) > 0;
	for (size_t i = 0; i < r->n + r->netcd; i++) {
		int rc = restore_node(&r->nodes[i], err);

		if (rc < 0)
			return false;
		restored |= rc;
	}
	return restored;
}

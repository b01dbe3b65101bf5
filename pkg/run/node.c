#define _GNU_SOURCE
#include "run/node.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <string.h>

#include "base/resolve.h"
#include "kubeadm/releases.h"
#include "run/lock.h"

#define RESOLVE_MS 10000

/* The JoinConfiguration is for new nodes, and for others only if they need a choice. */
static const char *chosen_socket(const struct node *n)
{
	const struct kubeadm_facts *k = &n->run->kubeadm;
	bool joins = n->inv != n->run->inv->nodes && !n->facts.has_kubelet_conf;

	return joins || (!k->cri_socket && *n->facts.cri_others) ? k->join_socket : k->cri_socket;
}

int node_read_facts(struct node *n, bool health, int timeout_ms, struct err *err)
{
	const struct run *r = n->run;
	const char *init = r->kubeadm.cri_socket, *join = r->kubeadm.join_socket;
	auto_free char *sockets = buf_text("%s %s", init ? init : "", join ? join : "");
	const struct facts_ask ask = {
		.sockets = sockets,
		.endpoint_host = r->inv->endpoint_host,
		.vip = run_has_vip(r) ? r->inv->vip.address : NULL,
		.second_vip = run_has_vip(r) ? r->inv->vip.second : NULL,
		.pki_dir = r->kubeadm.certificates_dir,
		.etcd_dir = r->kubeadm.etcd_dir,
		.pki_files = &r->pki_names,
		.certs = r->reads_certs,
		.health = health,
		.haproxy = n->inv->control_plane && run_has_haproxy(r),
		.timeout_ms = timeout_ms,
	};

	if (facts_gather(n->remote, &ask, &n->facts, err) < 0)
		return -1;
	if (chosen_socket(n))
		facts_choose_socket(&n->facts, chosen_socket(n));
	n->stale = false;
	return 0;
}

int node_facts(struct node *n, struct err *err)
{
	bool first = !n->facts.asked_ms;

	return n->stale ? node_read_facts(n, first && n->run->reads_health, 0, err) : 0;
}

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
			       "node's real address in %s",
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

static int look_session(struct node *n, struct err *err)
{
	const struct run_options *opt = &n->run->opt;

	if (!n->address && node_resolve(n, err) < 0)
		return leave_out(n, err);
	n->remote = opt->connect(opt->ctx, n->inv, n->address, &n->contact, err);
	if (n->contact == REMOTE_UNTRUSTED)
		__atomic_store_n(&n->run->untrusted, true, __ATOMIC_RELAXED);
	return n->remote ? 0 : leave_out(n, err);
}

/* Warns once, and not for each node. */
static void warn_of_release(struct node *n)
{
	auto_free char *text = releases_warning(n->facts.kubeadm_text);

	if (text && !__atomic_exchange_n(&n->run->release_warned, true, __ATOMIC_RELAXED))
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

static bool is_connected(const struct node *n)
{
	return n->remote;
}

static bool is_alive(const struct node *n)
{
	return !n->dead;
}

int node_connect_all(struct run *r, struct err *err)
{
	run_phase(r, "connect");
	return run_each(r, is_alive, (int)r->n, node_connect, err);
}

int node_facts_all(struct run *r, struct err *err)
{
	run_phase(r, "facts");
	return run_each(r, is_connected, 0, gather_facts, err);
}

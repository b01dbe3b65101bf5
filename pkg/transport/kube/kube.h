/*
 * The parts of the Kubernetes API that hactl needs, over libcurl, with the client certificate of a
 * kubeconfig. Keys stay in memory. Threads can share a client: their requests take turns.
 * kube_connect_to(), kube_served() and kube_header() need one that no other thread uses.
 */
#ifndef KUBE_KUBE_H
#define KUBE_KUBE_H

#include <pthread.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/strs.h"
#include "kube/node.h"
#include "kube/pod.h"

struct kube;

/* Connects to an endpoint that this machine cannot reach, and sets *fd to the socket, which the
 * caller closes. Used if a direct connection fails. */
struct kube_dial {
	int (*dial)(void *ctx, const char *host, int port, int *fd, struct err *err);
	void *ctx;
	pthread_rwlock_t *in_use; /* held for reading while such a socket is open; may be NULL */
	/* If a host exists only on that machine, lists the servers behind it as HOST:PORT. The
	 * client then connects to these, and takes the next after a failure. May be NULL. */
	void (*behind)(void *ctx, const char *host, struct strs *servers);
};

/* Call once, before starting threads. Makes the process ignore SIGPIPE. */
int kube_init(struct err *err) MUST_CHECK;

/* Opens a kubeconfig with inline data (admin.conf). name is for messages. dial may be NULL. */
struct kube *kube_open(const char *name, const char *text, size_t len, const struct kube_dial *dial,
		       struct err *err) MUST_CHECK;
/* Opens a client with the login of k, as after kube_connect_to(). */
struct kube *kube_open_at(const struct kube *k, const char *host, int port) MUST_CHECK;
/* Opens a server for kube_healthy() without a login. Any server can answer: its certificate is not
 * checked. */
struct kube *kube_open_anonymous(const char *host, int port) MUST_CHECK;
/* The same with a login that has no rights, to see whether a server accepts it. */
struct kube *kube_open_unchecked(const char *host, int port, const struct buf *cert,
				 const struct buf *key, const struct kube_dial *dial) MUST_CHECK;
void kube_close(struct kube *k); /* wipes keys */
static inline void auto_kube_(struct kube **k)
{
	kube_close(*k);
}
#define auto_kube AUTO(auto_kube_)

/* Returns the address of the kubeconfig's server. *host is borrowed. */
void kube_server(const struct kube *k, const char **host, int *port);

/* Writes a kubeconfig like kubeadm's, with only the server, the CA, and the client's certificate
 * and key. Anything else that a node's file has (commands, paths, proxies, other contexts) is left
 * out. name is for the cluster, the user and the context; NULL for kubeadm's names. Replaces out,
 * which then holds a key. */
void kube_write_config(const struct kube *k, const char *name, struct buf *out);

/* Returns the CA certificates for the server, as PEM. Borrowed. */
const struct buf *kube_ca(const struct kube *k);
/* The same for the client's certificate and key. */
void kube_identity(const struct kube *k, const struct buf **cert, const struct buf **key);

/* Connects to host:port instead of the kubeconfig's server, but still checks the certificate for
 * the server's name. NULL and 0 undo this. */
void kube_connect_to(struct kube *k, const char *host, int port);
/* Returns true if the server could only be reached through the dial function. */
bool kube_is_tunnelled(const struct kube *k);

/* Sets how long changes are retried if the server has answered before: the VIP may be moving, etcd
 * may be electing a leader, or the API server may be restarting. patience_ms 0 means 30 s. Retries
 * stop early if *stop is set. */
void kube_set_patience(struct kube *k, int patience_ms, const _Atomic int *stop);
/* Ends all requests and retries at this time of clock_ms(). 0 means never. */
void kube_set_deadline(struct kube *k, int64_t deadline_ms);

/* Returns 0 if GET /readyz (or /healthz on old servers) answers "ok" within timeout_ms. */
int kube_healthy(struct kube *k, int timeout_ms, struct err *err) MUST_CHECK;

/* Sets *expires to the end of the certificate that the server presents, in seconds since 1970, even
 * if that is not valid. Connects only if no request has seen it since kube_connect_to(), and then
 * sends neither the client certificate nor anything else of value. */
int kube_served(struct kube *k, int timeout_ms, int64_t *expires, struct err *err) MUST_CHECK;

/* Appends when a lease was last renewed, in RFC 3339. Kubelets renew theirs, in the namespace
 * kube-node-lease, every 10 s. */
int kube_lease(struct kube *k, const char *space, const char *name, struct buf *when,
	       struct err *err) MUST_CHECK;
/* Creates the lease, or changes its holder. */
int kube_write_lease(struct kube *k, const char *space, const char *name, const char *holder,
		     int timeout_ms, struct err *err) MUST_CHECK;
int kube_delete_lease(struct kube *k, const char *space, const char *name, struct err *err)
	MUST_CHECK;
/* Reports each change until the server ends the watch, nothing has come for silence_ms, or the flag
 * of kube_set_patience() is set. */
int kube_watch_lease(struct kube *k, const char *space, const char *name, int silence_ms,
		     void (*changed)(void *ctx), void *ctx, struct err *err) MUST_CHECK;

/* Lists the admission webhooks that the API cannot do without (failurePolicy Fail), and whose pods
 * all run on this node. */
int kube_list_webhooks(struct kube *k, const char *node, struct strs *out, struct err *err)
	MUST_CHECK;

/* Asks the API whether it would create a pod in the namespace. If a webhook fails to answer,
 * appends the error to why. timeout_ms 0 waits as long as the API server does. */
int kube_try_webhooks(struct kube *k, const char *space, int timeout_ms, struct buf *why,
		      struct err *err) MUST_CHECK;

/* Lists what CoreDNS's Deployment has and kubeadm's does not: "resources.limits.memory: 512Mi". */
int kube_dns_edits(struct kube *k, struct strs *out, struct err *err) MUST_CHECK;
/* If all pods of the DNS are on one node, deletes one, so that it is scheduled again, and
 * returns 1. */
int kube_spread_dns(struct kube *k, struct err *err) MUST_CHECK;

/* Appends the value of a key in a ConfigMap of kube-system. Returns 1, or 0 if there is none. */
int kube_config_map(struct kube *k, const char *name, const char *key, struct buf *out,
		    struct err *err) MUST_CHECK;

/* Replaces the value old. Fails if it has changed in the meantime. */
int kube_replace_config_map(struct kube *k, const char *name, const char *key,
			    const struct buf *old, const struct buf *text, struct err *err)
	MUST_CHECK;

/* Creates a bootstrap token for joining nodes (Secret bootstrap-token-ID in kube-system). It
 * expires after ttl_s seconds. */
int kube_create_token(struct kube *k, const char *token, int ttl_s, struct err *err) MUST_CHECK;
int kube_delete_token(struct kube *k, const char *token_id, struct err *err) MUST_CHECK;

#endif

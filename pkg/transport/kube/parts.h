/* Private to pkg/transport/kube. */
#ifndef KUBE_PARTS_H
#define KUBE_PARTS_H

#include "kube/client.h"
#include "kube/config.h"
#include "kube/transfer.h"

struct kube {
	pthread_mutex_t lock; /* held during a request */
	CURL *curl;
	struct kube_config config;
	struct kube_dial dial;
	bool tunnel; /* a direct connection failed, and the tunnel worked */
	bool tunnel_only;
	int dialled, placeholder; /* sockets of the request through the tunnel */
	bool anonymous;           /* sends no client certificate, and does not check the server's */
	bool answered;            /* to some request, so this is the right server */
	bool peeks;               /* at the server's certificate, and nothing else */
	struct buf served;        /* that certificate, from the last handshake */
	const _Atomic int *stop;  /* from kube_set_patience, or NULL */
	int patience_ms;          /* 0 means RETRY_MS */
	int64_t deadline_ms;      /* from kube_set_deadline, or 0 */
	char *to_host;            /* from kube_connect_to, or NULL */
	int to_port;
	struct strs behind;  /* see struct kube_dial */
	size_t turn;         /* of these */
	struct strs headers; /* of the last answer */
	int ca_fd;           /* see http_trust_only() */
	char *trust, *where; /* for messages */
};

/* Shortens a time limit to the deadline. */
int kube_limit(const struct kube *k, int ms);

/* Returns HOST:PORT of the next direct connection. The caller frees it. */
char *kube_name_server(const struct kube *k);
/* Returns a socket that leads to the server through the tunnel, or -1. */
int kube_dial_server(struct kube *k, struct err *err);

#endif

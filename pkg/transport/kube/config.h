/* How to reach the API, from the current context of a kubeconfig. */
#ifndef KUBE_CONFIG_H
#define KUBE_CONFIG_H

#include <stdint.h>

#include "base/buf.h"

#define KUBE_CONFIG_MAX (4 * 1024 * 1024)

struct kube_config {
	char *name;        /* file name, for messages */
	char *base;        /* "https://host:port/prefix", without a final slash; the
			    * certificate is checked for this host */
	char *verify_name; /* that host, without brackets */
	char *host;        /* host to connect to; differs with tls-server-name */
	int port;
	struct buf ca, cert, key; /* PEM */
	int64_t cert_expires;     /* seconds since 1970 */
};

int kube_config_read(const char *name, const char *text, size_t len, struct kube_config *out,
		     struct err *err) MUST_CHECK;

/* Same from PEM texts instead of a kubeconfig. name is for messages. */
int kube_config_make(const char *name, const char *host, int port, const struct buf *ca,
		     const struct buf *cert, const struct buf *key, struct kube_config *out,
		     struct err *err) MUST_CHECK;
/* Same without any certificate or key. */
void kube_config_at(const char *name, const char *host, int port, struct kube_config *out);
void kube_config_write(const struct kube_config *c, const char *name, struct buf *out);

/* A context to write, and its cluster. */
struct kube_context {
	const char *name, *cluster, *server;
	const char *namespace; /* may be NULL */
	const char *node;      /* of that server, for the cluster's extension; may be NULL */
};
#define KUBE_CONFIG_EXTENSION "hactl"
/* Writes n contexts that share the CA and the login of c. Replaces out. */
void kube_config_write_all(const struct kube_config *c, const char *user,
			   const struct kube_context *contexts, size_t n, size_t current,
			   struct buf *out);

void kube_config_copy(const struct kube_config *c, struct kube_config *out);
void kube_config_release(struct kube_config *c); /* wipes */

#endif

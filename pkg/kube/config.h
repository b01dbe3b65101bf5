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
	const char *namespace;    /* of the context to write; borrowed; may be NULL */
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
void kube_config_copy(const struct kube_config *c, struct kube_config *out);
void kube_config_release(struct kube_config *c); /* wipes */

#endif

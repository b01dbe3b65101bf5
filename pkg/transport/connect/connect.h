/* Connects to nodes over SSH, or runs commands directly if the node is this machine. */
#ifndef CONNECT_CONNECT_H
#define CONNECT_CONNECT_H

#include <ifaddrs.h>

#include "inventory/inventory.h"
#include "remote/remote.h"

struct login_known;
struct login_refusal;
struct login_secrets;
struct openssh_bastions;
struct openssh_confs;

struct connect {
	bool accept_new_host_keys;
	struct ifaddrs *own; /* this machine's addresses */
	char *known_hosts;   /* the user's file */
	struct login_known *known;
	struct openssh_confs *confs; /* the operator's ssh_config */
	struct login_secrets *secrets;
	const struct remote_log *log; /* for all remotes; set by the caller, may be NULL */
	struct openssh_bastions *bastions;
	struct sudo_source *sudo; /* one for each node that may need a password */
};

/* Call it once per process, before starting threads. */
int connect_start(struct err *err) MUST_CHECK;
void connect_init(struct connect *c, bool accept_new_host_keys, bool asks);
void connect_release(struct connect *c);
#define auto_connect AUTO(connect_release)

/* Changes to the login in hactl.yaml. All zero means none. */
struct connect_how {
	const char *user;
	bool keys_only;                /* never use a password */
	struct login_refusal *refusal; /* see login/login.h; if set, adds no host key; may be NULL
					*/
};

struct remote *connect_node_as(struct connect *c, const struct inv_node *n, const char *address,
			       const struct connect_how *how, _Atomic enum remote_contact *contact,
			       struct err *err);

/* For run_options.connect. ctx is a struct connect; address is numeric. */
struct remote *connect_node(void *ctx, const struct inv_node *n, const char *address,
			    _Atomic enum remote_contact *contact, struct err *err);

/* Returns true if a bastion or a ProxyCommand leads to the node, so that this machine need not
 * resolve its name. */
bool connect_is_proxied(struct connect *c, const struct inv_node *n);

/* Removes the node's host keys from the user's known_hosts file, and from what c has read. */
int connect_forget_key(struct connect *c, const struct inv_node *n, struct err *err) MUST_CHECK;

/* Adds a sentence for each known_hosts file that has changed. */
void connect_list_changes(const struct connect *c, struct strs *out);

/* For run_options.hostname. ctx is a struct connect. Borrowed. */
const char *connect_hostname(void *ctx, const struct inv_node *n);

#endif

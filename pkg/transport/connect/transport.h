/* Chooses between libssh2 and OpenSSH to connect to a node. */
#ifndef CONNECT_TRANSPORT_H
#define CONNECT_TRANSPORT_H

#include "inventory/inventory.h"
#include "login/login.h"

struct openssh_bastions;
struct remote;

/* Connects through the node's bastion, if it has one. Uses libssh2, or OpenSSH if hactl.yaml asks
 * for it or libssh2 cannot connect. With a bastion, l->stream is ignored. */
struct remote *transport_connect(struct openssh_bastions *bastions, const struct inv_node *n,
				 const struct login *l, struct err *err) MUST_CHECK;

#endif

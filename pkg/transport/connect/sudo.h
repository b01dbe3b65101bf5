/* How users on the nodes become root: ssh.sudo, and the source of sudo's password. */
#ifndef CONNECT_SUDO_H
#define CONNECT_SUDO_H

#include "inventory/inventory.h"
#include "login/secrets.h"
#include "remote/remote.h"

/* Prepares r for ssh.sudo and ssh.sudoPasswordFile of its node. user is who has logged in. r
 * borrows a password source, which this adds to *list (initially NULL). Free the list with
 * sudo_free after the last command on a node. */
struct sudo_source;
void sudo_prepare(struct remote *r, const struct inv_node *n, const char *user,
		  struct login_secrets *secrets, struct sudo_source **list);
void sudo_free(struct sudo_source **list);

#endif

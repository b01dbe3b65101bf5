/* For commands that only run scripts on nodes, and never use the addresses that the cluster uses.
 */
#ifndef SESSION_SSH_ONLY_H
#define SESSION_SSH_ONLY_H

#include "run/run.h"

/* Like node_connect(), but also reaches a node whose name this machine cannot resolve. n->address
 * is then that name. */
int session_connect_ssh_only(struct node *n, struct err *err);

#endif

#include "session/ssh_only.h"

#include <string.h>

#include "connect/connect.h"
#include "run/connect.h"

/* With sshAddress, the address only shows whether the node is this machine. */
static bool can_skip_resolving(struct node *n)
{
	auto_err struct err ignored = ERR_INIT;

	return connect_is_proxied(n->run->opt.ctx, n->inv) ||
	       (n->inv->ssh_address && node_resolve(n, &ignored) < 0);
}

int session_connect_ssh_only(struct node *n, struct err *err)
{
	if (!n->address && can_skip_resolving(n))
		n->address = MUST(strdup(n->inv->address));
	return node_connect(n, err);
}

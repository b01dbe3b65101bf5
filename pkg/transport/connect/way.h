/*
 * How to log in on a node: hactl.yaml comes before ssh_config, and ssh_config before the defaults.
 * Each bastion on the way has its own ssh_config settings.
 */
#ifndef CONNECT_WAY_H
#define CONNECT_WAY_H

#include "inventory/inventory.h"
#include "login/login.h"
#include "openssh/conf.h"

struct way {
	struct login login;    /* its strings belong to the inventory, to confs or to this struct */
	struct strs names;     /* from a list of hops */
	const char **lists[2]; /* key files, known_hosts files */
	struct way *via;
};

/* confs is NULL if there is no ssh_config. base has secrets and other settings that are the same
 * for every way, and the default known_hosts. Call way_release even after a failure. */
int way_init(struct way *w, const struct inv_node *n, struct openssh_confs *confs,
	     const struct login *base, struct err *err) MUST_CHECK;
void way_release(struct way *w);

/* Returns the HostName in ssh_config, or the node's address if that is numeric or there is no
 * HostName. Borrowed. */
const char *way_hostname(const struct inv_node *n, struct openssh_confs *confs);
#define auto_way AUTO(way_release)

#endif

/*
 * loadBalancer: local. Each node runs HAProxy at the same private address, which is kubeadm's
 * controlPlaneEndpoint. The recipes do nothing in a cluster that neither has nor gets proxies.
 */
#ifndef PROXY_PROXY_H
#define PROXY_PROXY_H

#include "cluster/unit.h"

#define PROXY_CONF "/etc/haproxy/hactl-proxy.conf"
#define PROXY_UNIT "/etc/systemd/system/hactl-proxy.service"
extern const struct unit proxy_unit;

/* ---- files.c ---- */

/* The API servers that a proxy leads to. */
struct proxy_servers {
	struct strs names, addresses;
};
enum proxy_choice {
	PROXY_MEMBERS,
	PROXY_JOINING, /* and the targets that are about to join */
};
void proxy_list_servers(const struct run *r, enum proxy_choice choice, struct proxy_servers *out);
void proxy_release_servers(struct proxy_servers *s);
#define auto_proxy_servers AUTO(proxy_release_servers)
/* Returns how many of them a list has, which is in the form of facts_proxy.servers. */
size_t proxy_count_known(const struct proxy_servers *s, const char *list);

struct proxy_files {
	struct buf conf, unit;
	struct buf script; /* puts both in place, and starts the proxy */
};
/* n may be &r->all, for a worker that is not in hactl.yaml. */
int proxy_render(const struct node *n, const struct proxy_servers *s, struct proxy_files *out,
		 struct err *err) MUST_CHECK;
void proxy_release_files(struct proxy_files *f);
#define auto_proxy_files AUTO(proxy_release_files)
/* Returns the time between two checks of a server. */
int proxy_interval_s(const struct inventory *inv);

/* ---- node.c ---- */

bool proxy_is_on(const struct node *n);
bool proxy_has_address(const struct node *n);
/* Returns what the node's proxy lacks, as "is not running"; or NULL. */
const char *proxy_describe_lag(const struct node *n, const struct proxy_servers *s);
/* The same for a caller that has the state of its unit. */
const char *proxy_describe(const struct node *n, const struct proxy_servers *s, bool is_active);
/* Sets up or updates the proxy of each node. */
int proxy_apply(struct run *r, struct err *err);
/* Only updates, and lists no node that has yet to join. Only warns of a proxy that fails. */
int proxy_update(struct run *r, struct err *err);
/* The same, only for proxies that lead to no member, or do not run. */
int proxy_revive(struct run *r, struct err *err);
/* Copies each list to its Node, where it can be read while the machine is off. */
int proxy_record(struct run *r, struct err *err);
/* Removes the proxies once neither hactl.yaml nor the cluster uses them. */
int proxy_remove(struct run *r, struct err *err);

/* ---- check.c ---- */

/* Refuses a localEndpoint that collides with the cluster's own subnets or ports. */
int proxy_check_file(const struct run *r, struct err *err) MUST_CHECK;
/* Adds the problems that keep a node from getting its proxy. */
void proxy_check_node(const struct node *n);
/* Adds the problems and risks of a member's proxy. */
void proxy_judge(const struct node *n, bool is_active);
/* Refuses if a node that cannot be reached would lose its last server with the targets. */
int proxy_check_removal(struct run *r, struct err *err) MUST_CHECK;

/* ---- ask.c ---- */

/* Returns 1 if an API server answers the node through its proxy, and 0 if none does; why then has
 * the reason, a newline and the fix. Returns -1 if it cannot tell. Thread-safe. */
int proxy_ask(const struct node *n, int64_t deadline_ms, struct err *why) MUST_CHECK;

#endif

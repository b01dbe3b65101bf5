/* Writes a new hactl.yaml. */
#ifndef INVENTORY_WRITE_H
#define INVENTORY_WRITE_H

#include "base/buf.h"
#include "base/strs.h"

/* Input for `hactl config init`, which prints a hactl.yaml. The nodes are
 * [USER@]HOST[:PORT]. Without nodes, the file is an example with addresses from RFC 5737. */
struct inventory_init {
	const char *vip, *name, *version;
	const char *load_balancer; /* HOST[:PORT], in place of vip; nodes without either get
				      loadBalancer: local */
	const char *pod_subnet, *service_subnet, *plugin; /* NULL for the defaults */
	const char *const *control_plane;                 /* ends in NULL */
	const char *const *workers, *const *etcd;         /* ends in NULL; may be NULL */
	const char *hosted_by;                   /* needs endpoint; then it has only workers */
	const char *endpoint;                    /* NULL for that of vip or load_balancer */
	const char *kubeadm_config, *first_name; /* may be NULL */
	bool haproxy, schedulable, local_api;
	bool has_version_elsewhere; /* in the kubeadm file, so it is not written */
	bool fast_failover;         /* loadBalancer: local, nodeTimeout and evictAfter */
	bool full;                  /* describe every field, also those that have their default */
};
int inventory_write_new(const struct inventory_init *o, struct buf *out, struct err *err)
	MUST_CHECK;

struct inventory_subnets {
	const char *pods, *services;
};
/* Fills those that are NULL with subnets that have none of the addresses, in the family of the
 * first numeric one. pods stays NULL if nodes is 0, and services if kubeadm's default fits. */
void inventory_choose_subnets(const struct strs *addresses, size_t nodes,
			      struct inventory_subnets *s);

/* One [USER@]HOST[:PORT]. user is "" and port is 0 if not given. */
struct inventory_host {
	char user[65], name[256], address[256];
	int port;
};
/* out must be zeroed. Leaves its name empty. */
int inventory_parse_host(const char *text, struct inventory_host *out, struct err *err) MUST_CHECK;
/* Adds a [USER@]HOST[:PORT] for each address of a range, or else the text itself. */
int inventory_expand_range(const char *text, struct strs *hosts, struct err *err) MUST_CHECK;
/* Returns a VRRP router ID for ADDRESS[/PREFIX] that no other host of its /24 gets. */
int inventory_router_id(const char *vip);
/* Checks the value of --vip, which may be NULL. */
int inventory_check_vip(const char *vip, struct err *err) MUST_CHECK;

#endif

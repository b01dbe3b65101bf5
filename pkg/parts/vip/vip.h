/* The virtual IP: what keepalived and HAProxy need on each node, and what is there. */
#ifndef VIP_VIP_H
#define VIP_VIP_H

#include "cluster/unit.h"
#include "ha/ha.h"

#define VIP_NO_INTERFACE "FOUND-ON-NODE" /* if it is known only on the node */

/* Returns true if the node had the VIP when its facts were read. */
bool vip_is_on(const struct node *n);
/* Returns 1 if it has the VIP now. */
int vip_ask_holds(struct node *n, struct err *err) MUST_CHECK;

/* Returns the timing from hactl.yaml. */
struct ha_timing vip_timing(const struct inventory *inv);

/* Renders a node's keepalived.conf and check script. Interface and prefix lengths are from
 * hactl.yaml, or else from the node's facts. */
int vip_render_keepalived(const struct run *r, const struct node *n, struct buf *conf,
			  struct buf *check, struct err *err) MUST_CHECK;
int vip_render_haproxy(const struct node *n, struct buf *out, struct err *err) MUST_CHECK;

/* Returns the node's address on the VIP's interface, or NULL if there is none. */
const struct facts_addr *vip_neighbour(const struct node *n);
/* Returns the address in the subnet of the second VIP, or NULL. There must be a second VIP. */
const struct facts_addr *vip_second_neighbour(const struct node *n, const char *interface);

/* A program that keepalived's check uses. harm is what happens without it. */
struct vip_tool {
	const char *name, *package, *harm;
};
#define VIP_TOOLS 3
/* Lists those that the node needs and lacks. Returns how many there are. */
size_t vip_missing_tools(const struct node *n, struct vip_tool missing[VIP_TOOLS]);

/* Returns true if keepalived still runs as hactl configured it, although vip.provider is none. */
bool vip_is_stale(const struct node *n);
/* Returns the names of files in /etc/keepalived that hactl would replace but did not write, or
 * "". The caller frees it. */
char *vip_foreign_files(const struct node *n);
bool vip_foreign_haproxy(const struct node *n);

/* ---- check.c: these add problems ---- */

/* For a control-plane node of a cluster with a VIP. */
void vip_check_node(struct node *n);
void vip_check_balancer(struct node *n);
/* Adds a problem if keepalived still runs as hactl configured it, although vip.provider is none. */
void vip_check_stale(const struct node *n);
/* What depends on several nodes. */
void vip_check_all(struct run *r);

/* ---- haproxy.c and keepalived.c ---- */

extern const struct unit vip_haproxy_unit, vip_keepalived_unit;

int vip_apply_haproxy(struct run *r, struct err *err);
/* Tells every HAProxy which nodes rest. Does nothing without HAProxy. */
int vip_balance(struct run *r, struct err *err);
/* Configures keepalived on all control-plane nodes at the same time, and waits until one holds the
 * VIP. */
int vip_apply_keepalived(struct run *r, struct err *err);
/* Returns 1 if the node's keepalived has the files that hactl.yaml asks for, and runs. */
int vip_has_keepalived(const struct node *n, struct err *err) MUST_CHECK;

/* ---- move.c ---- */

/* Stops keepalived if the node holds the VIP. is_repeat: a dry run has already shown that. */
int vip_yield(struct node *n, bool is_repeat, struct err *err) MUST_CHECK;
int vip_claim(struct node *n, struct err *err) MUST_CHECK;

#endif

/*
 * Generates the files of keepalived and HAProxy, and calculates VRRP priorities and etcd quorums.
 * Checks all input from files and nodes before using it. Contacts no node.
 *
 * Sources: keepalived(8), keepalived.conf(5), the source code of keepalived 2.2.7, and RFC 5798.
 */
#ifndef HA_HA_H
#define HA_HA_H

#include "base/buf.h"
#include "base/strs.h"

struct ha_peer {
	const char *name;    /* used as router_id */
	const char *address; /* numeric, of the VIP's family */
};

struct ha_timing {
	int advert_ms;
	bool preempt; /* the first healthy node takes the VIP back; otherwise the holder keeps it */
};
enum {
	HA_ADVERT_MIN_MS = 50,
	HA_ADVERT_MAX_MS = 40000,
	/* Of the holder's check: the time between two questions, and from a question that is
	 * refused or not answered until it gives way. See templates/vip. */
	HA_LOOK_MS = 400,
	HA_REFUSED_MS = 400,
	HA_DOUBT_MS = 550,
	HA_CUT_OFF_MS = 2000, /* until a node that reaches no other one has given the VIP up */
};
/* Returns the time within which a running holder has sent an advert. */
int ha_holder_timeout_ms(const struct ha_timing *t);

struct ha_vip {
	const char *address;   /* numeric */
	const char *second;    /* of the other family, moves along with address; may be NULL */
	const char *former;    /* "ADDRESS[/PREFIX]" that moves along, too; may be NULL */
	const char *interface; /* of this node, for the VIP */
	const char *adverts;   /* interface with the node's own address, for unicast; NULL: the same
				*/
	int prefix, second_prefix; /* prefix lengths of the two addresses */
	int virtual_router_id;
	bool unicast;
	const char *notify; /* program that keepalived runs on each change; may be NULL */
	struct ha_timing timing;
	int api_port, etcd_port;
	const char *paths; /* lines of shell that set pki and etcd_pki, for the check script */
	int balancer_port; /* port of HAProxy on each node, checked instead; 0 if there is none */
	const char *balancer;        /* HAProxy's version; NULL or "" means a current one */
	const char *keepalived;      /* its version, likewise */
	bool included;               /* the file is included by the user's own keepalived.conf */
	const struct ha_peer *peers; /* all control-plane nodes, in the order of hactl.yaml */
	size_t npeers;
	const struct strs *strangers; /* more nodes that may hold the VIP; may be NULL */
};

/* Appends the keepalived.conf of peers[self]. Fails if the priorities do not work out. */
int ha_keepalived_conf(const struct ha_vip *v, size_t self, struct buf *out, struct err *err)
	MUST_CHECK;

/* Appends the check script. Install it as HA_CHECK_SCRIPT, owned by root, with mode 0755. */
int ha_check_script(const struct ha_vip *v, size_t self, struct buf *out, struct err *err)
	MUST_CHECK;
#define HA_CHECK_SCRIPT "/etc/keepalived/check_apiserver.sh"
/* When it last found its node healthy, in seconds since boot. */
#define HA_CHECK_SERVED "/run/hactl-vip.served"
/* What lets a confined curl work for the check. */
#define HA_APPARMOR_CURL \
	"add '/run/hactl-* rw, /{etc/kubernetes,var/lib/kubelet}/pki/** r,' to " \
	"/etc/apparmor.d/local/curl, and run 'systemctl reload apparmor' on the node"

/* Appends haproxy.cfg: all API servers, behind v->balancer_port of every node. */
int ha_haproxy_cfg(const struct ha_vip *v, struct buf *out, struct err *err) MUST_CHECK;
#define HA_HAPROXY_SOCKET "/run/hactl-haproxy.sock" /* reports whether an API server is reachable */
/* Takes orders; see HAProxy's management guide. */
#define HA_HAPROXY_ADMIN "/run/hactl-haproxy-admin.sock"

/* Returns true if hactl wrote this configuration of keepalived or HAProxy. */
bool ha_is_ours(const char *conf);

/* Returns true for names such as "eth0" and "bond0.12": 1 to 15 characters that Linux and
 * keepalived.conf accept. */
bool ha_interface_valid(const char *interface);

/* Of VRRP. The first node has the highest. */
int ha_priority(size_t npeers, size_t self);
/* What the check makes of it: for a holder without preempt, and while another node is better. */
enum { HA_PRIORITY_HOLDER = 254, HA_PRIORITY_WORSE = 1, HA_PRIORITY_WORSE_HOLDER = 2 };

/* What a node can do, best first: serve objects from etcd, answer without etcd, or neither. */
enum ha_state { HA_HEALTHY, HA_ETCD_DOWN, HA_API_DOWN, HA_NODE_DOWN };
/* Returns the node that will hold the VIP in these states, or -1 if none will. current is the
 * holder now, or -1. */
int ha_holder(const enum ha_state *states, size_t npeers, int current);

enum { HA_PEERS_MAX = 60 }; /* control-plane nodes */

int ha_majority(int members);
int ha_survives(int members); /* number of failures */
/* Returns one sentence if this number of control-plane nodes is a bad choice, otherwise NULL. */
const char *ha_advice(int members);

/* Returns how many more failures the members survive if only some are running, or -1 if they have
 * no quorum. */
int ha_survives_now(int members, int running);
/* Checks whether etcd keeps its quorum if a voting member is added or removed. runs: the member to
 * remove is running. Sets ERR_QUORUM and what to do first. */
int ha_can_add_member(int members, int running, struct err *err) MUST_CHECK;
int ha_can_remove_member(int members, int running, bool runs, struct err *err) MUST_CHECK;

#endif

/*
 * Checks the health of the cluster. All nodes, with their API servers and etcd members, are asked
 * in parallel, then the endpoint, each with its own timeout. Checks that could not run are part of
 * the result. A check never fails and changes nothing.
 */
#ifndef STATUS_STATUS_H
#define STATUS_STATUS_H

#include "addons/dns.h"
#include "cause/cause.h"
#include "cluster/begun.h"
#include "cluster/certs.h"
#include "cluster/external.h"
#include "vip/vip.h"
#include "hosted/hosted.h"
#include "proxy/service.h"
#include "run/node.h"
#include "status/own.h"

/* Time limits of a check: for the nodes, and then for the endpoint. status.nodes_ms raises both. */
#define STATUS_NODES_MS 7000
#define STATUS_ENDPOINT_MS 2000
#define STATUS_REST_MS 2500 /* for all that follows the nodes, with the time that they leave */

#define STATUS_MAX_ETCD 64 /* endpoints of an external etcd */

enum status_answer { STATUS_UNASKED, STATUS_OK, STATUS_BAD };

/* The result of a request, and how long it took. */
struct status_reply {
	enum status_answer answer;
	int ms;
	char *why; /* reason for BAD or UNASKED; may be NULL */
};

enum status_conf {
	STATUS_CONF_UNKNOWN,
	STATUS_CONF_SAME,
	STATUS_CONF_DIFFERS,
	STATUS_CONF_FOREIGN,
	STATUS_CONF_MISSING
};

struct status_node {
	struct node *node;   /* session and facts, kept between checks */
	int64_t deadline_ms; /* for its answers; a time of clock_ms() */
	const struct inv_node *inv;
	const struct status *all;
	struct status_reply ssh;
	char *load;      /* "60.12 on 2 CPUs"; NULL if unknown */
	bool slow;       /* connected, but did not report its state in time */
	bool slow_login; /* accepted the connection, but the login did not end in time */
	bool kubelet_active, keepalived_active, haproxy_active, proxy_active;
	char *last_words;         /* of a kubelet that crashes again and again; otherwise NULL */
	char *kubelet_server;     /* "https://10.0.0.9:6443"; NULL without a kubelet.conf */
	char *hosts[4];           /* IDs of the underlying machine; may be NULL or "" */
	bool is_backup, is_fault; /* keepalived's own state; only set if the node has the VIP */
	bool api_tunnelled;       /* its API server answers only through SSH */
	bool lacks_services;      /* its pods do not reach the Service kubernetes */
	bool kubelets_refuse;     /* calls of its API server */
	bool api_no_delay;        /* its API server shuts down without a delay */
	bool check_fails;         /* keepalived's check has not found it healthy lately */
	bool vip_rival;     /* took the VIP from it while it served, because it did not hear VRRP */
	bool vip_contested; /* the same, by keepalived's own election */
	bool vip_stays;     /* although another node is faster, because the load would follow it */
	bool vip_unwanted;  /* it gives way, but no other node takes the VIP */
	bool check_restarted; /* by systemd, within the last hour */
	char *check_blind;    /* a word of templates/vip for what the check lacks; may be NULL */
	bool holds_vip, holds_second; /* the VIP, and that of the other address family */
	int64_t booted, vip_since;    /* seconds since 1970; 0 if unknown */
	enum status_conf keepalived_conf;
	struct status_reply api; /* its own API server; without SSH, only an answer counts */
	struct status_reply etcd_reply;
	struct etcd_state etcd;      /* only if etcd_reply is STATUS_OK */
	struct etcd_members members; /* as this member lists them */
	struct strs alarms;
	int sync_ms;                   /* of its member's disk, if that is slow; otherwise 0 */
	struct external_etcd external; /* the endpoints of its API server */
	struct status_own own;
	struct cause cause; /* likely cause of its problems; text is NULL if there is none */
	bool has_read_logs; /* for that, because one of its programs fails */
	const struct kube_node *listed; /* as the API lists it; NULL if not listed or not asked */
	const char *not_ready; /* why, if it is listed and not Ready; otherwise NULL. Borrowed. */
	struct buf admin_conf; /* wiped after each check, as are etcd_keys */
	struct etcd_keys etcd_keys;
	const char *kubelet_settings; /* borrowed from struct status */
};

/* The endpoints of an external etcd, each one once. */
struct status_external {
	const struct external_endpoint *v[STATUS_MAX_ETCD]; /* borrowed from the nodes */
	size_t n;
	int checked, running; /* the latter answer and have a leader */
};

struct status {
	struct run *run;
	const struct inventory *inv;
	struct status_node *nodes; /* as in the run, with the etcd machines last */
	size_t n, machines;        /* without them, and with them */
	struct status_reply endpoint;
	bool endpoint_tunnelled; /* it answers, but this machine cannot connect to it directly */
	bool has_cluster;        /* a node is in a cluster, or could not be asked */
	bool has_daemons;        /* of kube-proxy or a network plugin; only with_workloads */
	bool listed_known;       /* run->now->members is what the API lists now */
	json_t *unready;         /* of these, for kube_why_unready(); may be NULL */
	int64_t scheduler_s, manager_s; /* when the active one last renewed its lease, since 1970;
					   0: unknown */
	int holders;                    /* nodes that have the VIP; -1 if none was asked */
	struct cluster_etcd etcd; /* of an external etcd, only if each member has an endpoint */
	struct status_external external;
	struct hosted_view replicas; /* of a hosted cluster; their etcd is above */
	json_t *guests;              /* from hosted_summarize(); NULL if it hosts none */
	struct begun_list unfinished;
	struct strs dns_nodes; /* with a ready pod of CoreDNS */
	json_t *dns_pods;      /* see addons_list_dns_pods(); may be NULL */
	struct addons_dns local_dns;
	struct proxy_service local_api;
	struct kube *api;      /* during a check; NULL if no server has listed the nodes */
	int64_t deadline_ms;   /* of the whole check; a time of clock_ms() */
	struct strs unchecked; /* what could not be checked, */
	char *blindness;       /* and the first reason; or NULL */
	const char *leader;    /* name of etcd's leader; NULL if unknown */
	int64_t now;           /* seconds since 1970 */
	int took_ms;
	int reached;           /* number of nodes */
	int nodes_ms;          /* time limit for the nodes; 0 means STATUS_NODES_MS */
	bool with_workloads;   /* also checks that pods work */
	bool with_causes;      /* also reads the logs of nodes whose symptoms have no known cause */
	struct strs forbidden; /* "NAMESPACE/NAME" of addons' ServiceAccounts that lack rights */
	struct strs tried;     /* see status_note_tried(); kept between checks */
	struct strs refused; /* the same for cures whose guard has failed, until another has run */
	bool with_guards;    /* also finds what would stop a restart, a join or an upgrade */
	struct buf next_release, kubelet_settings; /* for the latter; may be empty */
	bool without_network; /* nodes without a CNI configuration need not be Ready */
};

/* run must be initialized by run_init and outlive st. */
void status_init(struct status *st, struct run *run);
void status_release(struct status *st);
#define auto_status AUTO(status_release)

/* Runs a check and replaces the results of the last one, and the problems of the run. Sessions stay
 * open for the next one. */
void status_look(struct status *st);

/* Returns the certificate that expires first, CAs included, harmless ones not. NULL if none is
 * known. */
const struct facts_cert *status_first_cert(const struct status_node *n);
const struct facts_cert *status_first_of_all(const struct status *st,
					     const struct status_node **whose);

/* The same for a hosted control plane. */
const struct facts_cert *status_first_hosted(const struct status *st);

/* Returns true if the table of causes explains the node's fault. */
bool status_knows_cause(const struct status_node *n);
/* Returns true if neither a node nor the endpoint has answered. */
bool status_is_silent(const struct status *st);
/* Returns how many changes the node's etcd member has not received yet. */
int64_t status_lag(const struct status *st, const struct status_node *n);
/* Returns how many more failures etcd survives now; -1 without a quorum, or if unknown. */
int status_survives(const struct status *st);

#endif

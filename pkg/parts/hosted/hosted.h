/*
 * A control plane as pods of another cluster, the management cluster. Its control-plane nodes are
 * the hosts, and the hosted cluster is their guest.
 *
 * A guest's run has only workers as nodes. It has a second run for the hosts, which holds the
 * sessions, the lock and the management cluster's API. No function here is thread-safe.
 */
#ifndef HOSTED_HOSTED_H
#define HOSTED_HOSTED_H

#include "cluster/etcd.h"
#include "kube/config.h"
#include "plane/settings.h"

/* A guest has these ports on each host, counted from that of its endpoint. */
enum hosted_port {
	HOSTED_PORT_BALANCER,
	HOSTED_PORT_API,
	HOSTED_PORT_ETCD,
	HOSTED_PORT_PEER,
	HOSTED_PORT_METRICS,
	HOSTED_PORT_MANAGER,
	HOSTED_PORT_SCHEDULER,
	HOSTED_PORT_HEALTH,
	HOSTED_PORTS
};

/* What the management cluster has of a guest: a namespace, and these in it. */
enum hosted_object {
	HOSTED_NAMESPACE,
	HOSTED_RECORD,   /* a ConfigMap: endpoint, version, settings, and etcd's first members */
	HOSTED_KEYS,     /* a Secret: kubeadm's certificates, keys and kubeconfigs */
	HOSTED_FILES,    /* a Secret: kubeadm.files */
	HOSTED_ETCD,     /* a DaemonSet on the hosts that have the guest's label */
	HOSTED_PLANE,    /* the same, with API server, controller manager and scheduler */
	HOSTED_BALANCER, /* a DaemonSet on all hosts: any of them can hold the VIP */
	HOSTED_OBJECTS
};

struct hosted {
	struct run *hosts;
	struct run *run;                  /* that does the work: the guest's, or the hosts' own */
	char *name, *space, *label, *dir; /* "a", "hosted-a", its label of hosts, their directory */
	int port;
	json_t *objects[HOSTED_OBJECTS]; /* each is empty if it does not exist */
	json_t *earlier[HOSTED_OBJECTS]; /* before the last hosted_change(); or NULL */
	struct facts certs;              /* only certs is set */
	const struct hosted_wish *wish;  /* while a step works on it */
	const char *images;              /* while the hosts pull them; with spaces between them */
};

/* Settings that only an upgrade takes from the operator's kubeadm file. */
#define HOSTED_UPGRADED \
	"@(?(dns/|etcd/local/)image@(Repository|Tag)|featureGates/*|@(dns|proxy)/disabled)"

/* What a control plane is made from: the record and the operator's files, never the guest's API. */
struct hosted_wish {
	const json_t *settings; /* see plane/settings.h */
	const json_t *files;    /* the operator's: base64 by absolute paths; may be NULL */
	const char *choices;    /* of a new cluster: its HOSTED_CHOICES; may be NULL */
	bool upgrades;          /* the version and HOSTED_UPGRADED can change */
	bool renews;            /* all certificates */
	bool restarts;          /* also pods that would not change */
};

/* ---- state.c ---- */

/* Makes r the run of a guest. hosts must outlive it. */
void hosted_attach(struct run *r, struct run *hosts);
void hosted_detach(struct run *r);
/* Finds the management cluster, and reads r->hosted. Needs the facts of the hosts. */
int hosted_open(struct run *r, struct err *err) MUST_CHECK;
/* Opens its API as r->now->api, and waits until that answers. */
int hosted_connect(struct run *r, struct err *err) MUST_CHECK;
bool hosted_exists(const struct hosted *g);
#define HOSTED_CHOICES "choices" /* see defaults/record.c */
/* Returns a field of the record, or "". */
const char *hosted_text(const struct hosted *g, const char *key);
/* Appends one of kubeadm's files: "pki/ca.crt", "admin.conf". */
void hosted_read_key(const struct hosted *g, const char *name, struct buf *out);
/* Returns kubeadm.files as in struct hosted_wish. The caller frees it. */
json_t *hosted_files(const struct hosted *g);
/* Returns true if the host has a replica. */
bool hosted_is_on(const struct hosted *g, const struct node *host);
/* Opens the guest's API at its endpoint. */
struct kube *hosted_open_api(const struct hosted *g, struct err *err) MUST_CHECK;
/* Lists the DaemonSets that were edited by hand. */
void hosted_list_edits(const struct hosted *g, struct strs *out);

/* ---- record.c ---- */

/* Returns the ClusterConfiguration that the pods were last made from. The caller frees it. */
json_t *hosted_settings(const struct hosted *g);
/* Returns that part of settings, with kubeadm's defaults. The caller frees it. */
json_t *hosted_complete(const json_t *settings);
/* Lists the keys in which two such results differ. */
void hosted_list_changes(const json_t *a, const json_t *b, struct strs *keys);
/* Appends a kubeadm file that makes the same control plane. */
void hosted_write_kubeadm_file(const struct hosted *g, struct buf *out);
/* Replaces a file while no pod runs. */
int hosted_put_file(struct hosted *g, const char *path, const struct buf *text, struct err *err)
	MUST_CHECK;
/* Refuses the text of a tenant's ConfigMap if comparing it could take long. */
int hosted_check_document(const char *name, const struct buf *text, struct err *err) MUST_CHECK;
/* Describes where the guest's kubeadm-config differs from the record, in a few single lines. */
int hosted_list_drift(const struct hosted *g, struct strs *out, struct err *err) MUST_CHECK;
/* A step that writes kubeadm-config from the record, if the guest's API is open. */
int hosted_publish(struct run *r, struct err *err);

/* ---- period.c ---- */

bool hosted_ends_before_ca(const struct hosted *g, const struct facts_cert *c);
/* Returns true if a renewal would replace one that is not valid yet. */
bool hosted_has_early(const struct hosted *g);
/* Returns the first certificate that a renewal would extend to the end of the CA, or NULL. */
const struct facts_cert *hosted_find_short_lived(const struct hosted *g);

/* ---- look.c ---- */

struct hosted_replica {
	struct node *host;
	char *api_fault, *etcd_fault; /* NULL if it answers */
	struct etcd_state etcd;
};
struct hosted_view {
	struct hosted_replica *v; /* one for each host with the label */
	size_t n;
	struct cluster_etcd etcd;
	bool is_settled; /* each fault has lasted */
};
/* Asks until each replica works or is down, as in cluster/live.h. hosted_glance() asks once. */
void hosted_look(const struct hosted *g, struct hosted_view *out);
void hosted_look_at_etcd(const struct hosted *g, struct hosted_view *out); /* waits only for that */
void hosted_glance(const struct hosted *g, struct hosted_view *out);
void hosted_release_view(struct hosted_view *view);
#define auto_hosted_view AUTO(hosted_release_view)
/* Runs a script with the variables dir and space. res may be NULL. */
int hosted_run(const struct hosted *g, struct node *host, const char *script,
	       struct remote_result *res, struct err *err) MUST_CHECK;
/* Moves the data of a member that has stopped to etcd-TIME. */
int hosted_set_data_aside(const struct hosted *g, struct node *host, struct err *err) MUST_CHECK;
struct kube *hosted_open_etcd(const struct hosted *g, struct node *host, struct err *err)
	MUST_CHECK;

/* ---- check.c, life.c, kubeadm.c, change.c, roll.c: for a guest's run ---- */

/* Adds what would keep a new guest from working to the run's problems. Changes nothing. */
int hosted_find_problems(struct run *r, const struct hosted_wish *wish, struct err *err);
/* Refuses those and, without a kit, images that the hosts cannot get. */
int hosted_check(struct run *r, const struct hosted_wish *wish, struct err *err);
/* Checks the endpoint of a new guest, as far as that needs no host. */
int hosted_check_endpoint(const struct inventory *own, const struct inventory *hosts,
			  struct err *err) MUST_CHECK;
/* Imports the images of the run's kit. For a new guest, pulls those that the hosts still lack. */
int hosted_supply(struct run *r, const struct hosted_wish *wish, struct err *err);
/* Gives the hosts the control plane's images of a kit, if it has their version and architecture. k
 * may be NULL. */
int hosted_import(struct hosted *g, struct kit *k, const char *version, struct err *err) MUST_CHECK;
/* Gets the images of a wish onto all hosts. */
int hosted_pull(struct hosted *g, const struct hosted_wish *wish, struct err *err) MUST_CHECK;
/* Creates the control plane, or continues that. Opens its API. */
int hosted_create(struct run *r, const struct hosted_wish *wish, struct err *err);
/* Lets kubeadm write the settings and its addons into the cluster. */
int hosted_fill(struct hosted *g, const json_t *settings, struct err *err) MUST_CHECK;
int hosted_check_release(const struct hosted *g, const char *version, struct err *err) MUST_CHECK;
int hosted_sign_client(struct run *r, const char *user, const char *groups, int minutes,
		       struct kube_config *out, struct err *err) MUST_CHECK;

/* Returns the key of a setting that must change in several steps, or NULL. */
const char *hosted_find_unordered(const struct hosted *g, const struct hosted_wish *wish);
/* The guards of hosted_change() alone, for a dry run. */
int hosted_guard(const struct hosted *g, const struct hosted_wish *wish, struct err *err)
	MUST_CHECK;
/* Refuses if the replicas cannot be replaced one at a time. */
int hosted_check_hosts(const struct hosted *g, struct err *err) MUST_CHECK;
/* Checks a wish, and stores it in the record. Once the guest exists, also replaces and proves its
 * pods, one host at a time. ERR_UNHEALTHY with *is_broken: a new one does not work. */
int hosted_change(struct hosted *g, const struct hosted_wish *wish, bool *is_broken,
		  struct err *err) MUST_CHECK;
/* Proves that each replica serves restored data. A restore makes no pods, and has no baseline. */
int hosted_prove_data(struct run *r, struct err *err);
/* Takes back the last change of this run, if there was one. */
int hosted_revert(struct hosted *g, struct err *err) MUST_CHECK;
/* The same after a failure, which stays the run's error. Prints the result. */
void hosted_take_back(struct hosted *g);
/* Returns true if a change has begun, and has not passed the proof. */
bool hosted_is_unproven(const struct hosted *g);
/* Sets or empties a field of the record: "upgrading" or "restoring". */
int hosted_mark(struct hosted *g, const char *field, bool is_on, struct err *err) MUST_CHECK;
int hosted_put_text(struct hosted *g, const char *field, const char *text, struct err *err)
	MUST_CHECK;
/* Changes a setting of a control plane that is stopped. */
int hosted_put_setting(struct hosted *g, const char *key, const char *value, struct err *err)
	MUST_CHECK;
/* Gives a guest whose API servers are all down those settings of the wish that can change. */
int hosted_revive(struct run *r, const struct hosted_wish *wish, struct err *err);
bool hosted_is_down(const struct hosted *g);
/* Returns 1 if a pod is older than its DaemonSet. */
int hosted_is_outdated(const struct hosted *g, struct err *err) MUST_CHECK;

/* Deletes etcd's history, and defragments one member at a time. */
int hosted_scrub(struct run *r, struct err *err);
/* Stops all pods but the balancer's. */
int hosted_stop(struct hosted *g, struct err *err) MUST_CHECK;
/* Starts etcd with the data on one host as the only member, and an API server beside it. */
int hosted_start_alone(struct hosted *g, struct node *host, struct err *err) MUST_CHECK;
/* Deletes the snapshots only of a guest that exists. Those of a lost one may be all that is left.
 */
int hosted_remove(struct run *r, struct err *err);

/* ---- place.c ---- */

/* Returns the URL at which other etcd members reach the one on a host. The caller frees it. */
char *hosted_peer_url(const struct hosted *g, const struct node *host);
/* Gives each host a replica, and removes the members of hosts that have left. r is a guest's run,
 * or a management cluster's, for all its guests. */
int hosted_place(struct run *r, struct err *err);

/* ---- guests.c: for the run of a management cluster ---- */

/* Lists the guests of which its control-plane nodes have a directory. Needs no API. */
void hosted_list_names(const struct run *r, struct strs *out);
/* What a change of a management cluster takes from its guests. Each pointer may be NULL. */
struct hosted_loss {
	bool addresses;      /* the VIPs that hactl.yaml lacks, and those of hosts that leave */
	struct node *pause;  /* this host, for a while */
	const char *release; /* the hosts' kubeadm, in exchange for this one */
	const char *all;     /* their control planes; a verb: "deletes" */
	bool agrees;         /* the user accepts the latter */
};
/* Refuses a loss that a guest cannot bear. Comes before every change of a management cluster. */
int hosted_check_loss(struct run *r, const struct hosted_loss *loss, struct err *err) MUST_CHECK;
/* Does that for the VIPs. With --reconfigure, also lets keepalived carry the address of
 * formerEndpoint again if a guest has lost it. */
int hosted_keep_addresses(struct run *r, struct err *err);
/* Waits until each guest can do without the node for a while, and moves etcd's leadership away. */
int hosted_make_way(struct node *host, struct err *err);
/* Takes the node out of each guest. */
int hosted_leave(struct node *host, struct err *err);
/* Returns the lowest port from 7443 on that a new guest can have. */
int hosted_find_port(struct run *hosts, struct err *err) MUST_CHECK;

/* For all guests: objects with name, endpoint, version, replicas and ready. The caller frees it. */
json_t *hosted_summarize(struct kube *api, struct err *err) MUST_CHECK;
/* Returns when a guest's first certificate expires, in seconds since 1970; 0 if it is unknown.
 * Raises *begins to the start of its last one. */
int64_t hosted_first_expiry(struct kube *api, const char *name, int64_t *begins);

/* ---- logs.c ---- */

/* Puts the logs of a guest's replicas into the reports of the hosts. Needs no API. */
void hosted_collect_logs(const struct hosted *g);

/* For pkg/front/kinds. */
int hosted_find(struct run *r, struct err *err);
const char *hosted_version(const struct run *r);

#endif

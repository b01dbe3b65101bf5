/*
 * A cluster that is not there: three nodes that answer hactl's own scripts as real ones would, and
 * an API server that lists whoever has joined.  Each call that reaches a node is counted, and one
 * of them can be made to fail, before it had any effect or after it had all of it.
 */
#ifndef TESTS_STEPS_SIM_H
#define TESTS_STEPS_SIM_H

#include "../kube/server.h"
#include "../fake.h"
#include "../memo.h"
#include "../release.h"
#include "../trouble.h"
#include "run/event.h"
#include "run/node.h"
#include "tmpl/tmpl.h"

#define SIM_FORBIDDEN "{\"code\":403}" /* as the body from sim.asked, it refuses the request */
#define SIM_NODES 3
#define SIM_UNIT "echo \"${unit}_active=$state\"" /* in unit-state.sh */
#define SIM_REQUEST_MS 10 /* on the virtual clock */
#define SIM_SCRIPT_MS 30
#define SIM_LEARNER_MS 3000 /* until it has caught up */
#define SIM_VIP "127.0.1.9"
#define SIM_MACHINES /* for sim.fields */ \
	"etcd: [{name: e1, address: 127.0.1.21}, {name: e2, address: 127.0.1.22}, {name: e3, address: 127.0.1.23}]\n"
#define SIM_DROP_IN "own=file /etc/systemd/system/kubelet.service.d/30-hactl-etcd.conf 0\n" /* in the facts of hactl's machines */

/* Where the control plane is. A test may set another one before it starts a cluster. */
struct sim_layout {
	const char *pki, *etcd_dir;
	int etcd_port, peer_port;
};
extern struct sim_layout sim_layout;

#define SIM_BREAKS 3 /* how a kubeadm ends that is meant to fail */

struct sim;

enum sim_member { SIM_NONE, SIM_ANNOUNCED, SIM_LEARNER, SIM_STARTED };
enum sim_certs { SIM_FRESH, SIM_ENDS_SOON, SIM_ENDED };

struct sim_node {
	struct remote *fake; /* its disk and its answers outlive hactl's connections */
	struct sim *sim;
	int number;
	bool is_machine; /* for etcd */
	bool uses_proxy; /* a move has connected its API server to those machines */
	bool keepalived, kubelet_conf, apiserver, etcd, etcd_data, listed;
	enum sim_member member; /* what etcd's list says of it, whether it runs or not */
	struct server gateway;  /* of its etcd */
	bool tainted;  /* as a control-plane node */
	bool unmarked; /* without the label that a join sets last of all */
	bool gone;    /* nobody connects to it */
	int64_t back_ms; /* when it is no longer gone; 0: never */
	bool api_listens; /* other nodes reach the port of its API server */
	bool boots;   /* comes back after a reboot */
	bool unready; /* its kubelet does not start again */
	int ahead;    /* changes that its etcd has and others do not */
	char hash, compacted; /* of its etcd's data, and up to which revision; below 128 */
	bool has_alarm; /* its etcd reports an error; the test lists the alarm */
	bool off;     /* its etcd does not run */
	bool off_in_drain; /* it stops when a pod is evicted */
	bool foreign; /* its etcd is another cluster's */
	bool waits;   /* its etcd listens, but finds no leader */
	bool damaged; /* its etcd does not start again */
	bool kubelet_stopped;
	bool forwarding_off;
	int ahead_ms; /* of its clock */
	enum sim_certs certs;   /* of its control plane */
	bool kubelet_ended;     /* the certificate of its kubelet */
	bool managers_outdated; /* they have not started since the certificates were renewed */
	int upgraded, kubelet_upgraded;   /* index in sim.releases */
	int new_kubeadm, new_kubelet;     /* the same for what hactl has installed; or 0 */
	const char *kubelet; /* the version that the API lists until it is upgraded; NULL: the first */
	const char *runtime; /* as the API lists it; may be NULL */
	bool cordoned;
	bool cgroup_v1, lacks_curl;
	bool bare;        /* it has no packages, and the run has no --install */
	bool external_ca; /* it has no ca.key */
	char upgrading[32]; /* what a kubeadm upgrade that failed was to do */
	char interrupted[24];
	char id[48];         /* of the kubeadm that ran last */
	int kubeadms, followed;
	int quiet;           /* scripts that the next kubeadm needs; all but the last find it waiting */
	int busy;            /* tries that the next job needs; all but the last find an earlier one running */
	const char *labels, *taints; /* more of its Node, as JSON that begins with a comma; may be NULL */
	const char *facts;   /* more lines of facts.sh; may be NULL */
	const char *survey;     /* for --install, instead of the usual one */
	const char *api_options; /* more of its API server: '"--v=2", '; may be NULL */
	bool job_dies;       /* with its connection */
	size_t judged, effects; /* of its scripts, by sim_count_effects() */
	const char *last_effect;
};

struct sim {
	struct sim_node nodes[SIM_NODES];
	struct sim_node machines[SIM_NODES]; /* e1 to e3, after sim_start_machines() */
	bool uses_machines;                  /* they have etcd's members */
	const char *const *releases; /* the one that the cluster starts with, and the later ones; then NULL */
	struct server api;
	struct cert ca, api_cert, client, front, sa;
	struct cert etcd_ca, etcd_server, etcd_client;
	struct cert ends_soon, ended, super_admin;
	pthread_mutex_t lock;
	bool m2_waits_as_learner; /* in its join, while the others answer */
	int calls;      /* that reached any node in this run */
	int fail_at;    /* 0: none */
	bool fail_for_good; /* and the node cannot be reached afterwards */
	bool fail_everywhere, killed; /* and nothing else can, as if hactl had been killed; it was */
	bool fail_late; /* the call has its effect, and the connection is lost before its answer */
	const struct remote_log *log; /* of every connection; NULL: none */
	const char *fields;   /* more lines of hactl.yaml, or NULL */
	int64_t service_ms;   /* from when on nodes can connect to the Service kubernetes; 0: never */
	bool without_m3;      /* in hactl.yaml */
	bool m3_is_worker;    /* in hactl.yaml */
	const char *files;    /* kubeadm.files in it, or NULL */
	int late_m3;          /* how many lists of nodes lack it after it has joined */
	bool exchanged;       /* m2 has the address that hactl.yaml gives m3, and m3 that of m2 */
	bool yes_m2;          /* m2 may be taken apart */
	const char *late;     /* a script with this in it takes too long, once; NULL: none does */
	const char *cuts;     /* a script with this in it loses its connection, once, and does its work; NULL: none does */
	bool cut_for_good;    /* the node cannot be reached afterwards */
	char failed[8]; /* the node whose call failed, or "" */
	int patience_ms; /* for all waits; 0: their real limits */
	bool uses_tls, has_probe; /* see shortcut.c */
	int probes;      /* whose first request was served */
	_Atomic int taken_out; /* members of etcd, by hactl itself */
	bool keeps_members;    /* etcd refuses to take one out */
	bool breaks_etcd_join; /* the next one adds a member or learner, and starts none */
	int etcd_joins;
	int learners;          /* that kubeadm has added and promoted */
	const char *m3_peer;   /* the address that its member was announced with; NULL: its own */
	bool other_names;      /* members are not named after their nodes */
	int tokens_ended;
	const char *pods;      /* of m3, in JSON, until one is evicted; NULL: none */
	int leader;            /* of etcd; 0 is m1 */
	const char *etcd;      /* its version; NULL: that of the cluster's release */
	int revision;          /* of its data */
	bool dry_run;
	size_t writes;         /* requests that ask the API or etcd for a change */
	const char *admission; /* the API's error for a new pod */
	bool two_budgets;      /* for the same pod: the API does not evict it */
	int evicted;
	char restarted[64];    /* numbers of the nodes whose pods were restarted, in their order; "e1" for a machine */
	char renewed[64];      /* the same for certificates */
	const char *configured; /* must be in the configuration that renews them; NULL: anything */
	const struct buf *snapshot; /* what etcd answers to a request for one; NULL: that it has none */
	const char *grpc;      /* the gRPC status after that, and what follows; NULL: 0 */
	bool no_leader;        /* etcd has lost too many members, also if these run */
	bool helpers;          /* the run can do without any of the nodes */
	int unpacked;          /* snapshots, for a restore */
	int copied;            /* the node whose member was asked for it last */
	char defragmented[16]; /* numbers of nodes, in their order */
	int restarting;        /* etcd refuses so many requests once its alarm is cleared */
	bool drops_compaction; /* etcd stops before it answers */
	bool full, compacted;  /* etcd has an alarm; its history was deleted */
	const char *settings; /* of the cluster, as its ConfigMap has them in JSON; NULL: it has no such map */
	bool kept;             /* they tell etcd to start with its own data only */
	const char *pod_subnet; /* in the kubeadm file */
	int max_pods;           /* in the kubeadm file, with the next release; the cluster has 200 */
	bool resolved_m1;       /* the first node has systemd-resolved, the others have not */
	const char *resolv_conf; /* what the cluster tells kubelets; NULL: as the first node has it */
	bool kubelet_port;      /* a dead node's kubelet takes connections */
	bool on_m1;             /* hactl runs there */
	const char *etcd_options; /* the last ones of each member, after a comma; or NULL */
	bool etcd_disks;        /* new ones, with lost+found, on /data/etcd */
	bool bare;              /* the nodes have no packages yet; --install */
	const char *installed;  /* release of kubeadm and kubelet on the nodes' disks; NULL: the first */
	const char *upgrade_settings; /* with installed: more lines of the ClusterConfiguration */
	bool old_kubelets;      /* only kubeadm is of that release, the kubelets of the first */
	int applied;            /* index in sim.releases: the cluster's settings */
	char upgrades[64];      /* "apply2 node3 ", in their order */
	char swaps[128];        /* "etcd2 2 undo2 ": stops of control planes, for an upgrade */
	int bad_release;        /* the number of a node on which the new one does not start */
	bool breaks_upgrade;    /* the next one fails when its work is done */
	int renewals;           /* of leases by the controller manager and the scheduler */
	bool managers_wait;     /* until a kubelet restarts */
	const char *kubeadm_file; /* its text, instead of the usual one; "": hactl.yaml names none */
	/* Answer a request to the API, or act on a script, before the cluster does. true: done. May be NULL. */
	bool (*asked)(struct sim *s, const char *request, struct buf *body);
	bool (*ran)(struct sim_node *n, const char *script);
	void (*tells)(const struct sim_node *n, struct buf *facts); /* adds lines; may be NULL */
	bool names_learners;    /* etcd does, once they run */
	bool lacks_binding;     /* for API servers whose client certificate has no group */
	const char *range;      /* what etcd answers to a request for keys; NULL: that it has none */
	void *data;             /* for these */
	bool encrypts;          /* Secrets, with the keys in /etc/kubernetes/enc.yaml */
};
extern struct sim *sim_running; /* the one that was started last */

/* A connection to a node. */
struct sim_remote {
	struct remote remote;
	struct sim_node *node;
	bool lost;
};

/* Returns "v1beta4": what the cluster's kubeadm reads. */
const char *sim_api_version(const struct sim *s);

bool sim_has_quorum(const struct sim *s);
void sim_etcd_respond(void *ctx, const char *request, struct buf *answer);

/* As the API does. */
void sim_describe(const struct sim *s, int i, struct buf *out);

void sim_respond(void *ctx, const char *request, struct buf *answer);

/* Asks such a function without a connection. Returns the HTTP status, or 0 if it hangs up. */
int sim_ask(typeof(sim_respond) *respond, void *ctx, const struct kube_request *q, struct buf *out);

const char *sim_text(const struct sim_node *n, const char *name, mode_t *mode);
void sim_file(struct sim_node *n, const char *name, const char *text, mode_t mode);
void sim_put_admin_conf(struct sim_node *n);
void sim_init(struct sim_node *n);

/* The execution of a job that a script is for: id='1-2', quoted once more on its way. */
void sim_take_id(struct sim_node *n, const char *script, size_t len);

void sim_tell_pod(const char *name, const char *options, struct buf *out);
void sim_tell_cert(const char *name, const struct cert *c, struct buf *out);
bool sim_etcd_listens(const struct sim_remote *r);

/* For run_options: connecting counts as a call. */
struct remote *sim_connect(void *ctx, const struct inv_node *inv, const char *address, _Atomic enum remote_contact *contact,
			   struct err *err);

/* Counts the scripts that may have changed a node, the files put there, and the writes to the API
 * and etcd. Sets scripts to each node's last such script. */
size_t sim_count_effects(struct sim *s, const char *scripts[SIM_NODES]);

/* Counts the snapshots that hactl has stored on the nodes. */
int sim_count_snapshots(const struct sim *s);

void sim_start_node(struct sim *s, int number);
/* Starts three etcd machines that have only the programs. */
void sim_start_machines(struct sim *s);
/* Makes a complete cluster one that was created with them. hactl itself cannot set them up here. */
void sim_move_etcd(struct sim *s);
/* Puts a new machine in the place of a node. The API and etcd still list the old one. */
void sim_replace_node(struct sim_node *n);

/* Starts machines that have the programs of a release of release.h. sim_start() takes the default one. */
void sim_start_with(struct sim *s, const char *release);
void sim_start(struct sim *s);
void sim_stop(struct sim *s);

#endif

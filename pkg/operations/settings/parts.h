/*
 * For this module and pkg/front/kinds. A setting exists in three places: the files, the ConfigMaps,
 * and each node. A node that has the ConfigMap's value instead of the wanted one lags. One that has
 * neither was edited by hand.
 */
#ifndef SETTINGS_PARTS_H
#define SETTINGS_PARTS_H

#include "cluster/begun.h"
#include "plane/options.h"
#include "proof/proof.h"
#include "settings/settings.h"
#include "kit/tree.h"
#include "steps/security.h"
#include "steps/settings.h"

/* Keys that only nodes have. A path or the name of a kubeconfig follows. */
#define SETTINGS_FILE "kubeadm.files:"
#define SETTINGS_SERVER "endpoint:"
#define SETTINGS_OWN "groups.kubelet:" /* in GROUPS_KUBELET_FILE; the rest is as after "kubelet/" */
#define SETTINGS_TIMERS "failover.nodeTimeout" /* the text of STEPS_TIMERS */

/* On kubeadm-config: the keys that a run has begun to change. The ConfigMap changes after the
 * first node, and the others must not look edited to the next run. */
#define SETTINGS_PENDING BEGUN_PENDING
/* Beside it, as JSON: their earlier "values", and the baseline of the "proof". */
#define SETTINGS_BEFORE "hactl-before"
#define SETTINGS_PROXY_SERVER "kubeProxy/kubeconfig" /* a key that only it has */

struct settings_node {
	json_t *runs;        /* NULL unless the node is in the cluster, and was reached */
	json_t *old, *new;   /* what it would have by the ConfigMaps, and by the target */
	struct strs lags;    /* keys */
	struct strs edits;   /* keys */
	struct strs missing; /* paths that the wanted control plane needs */
	struct buf manifests[PLANE_PARTS], rendered[PLANE_PARTS]; /* the texts of runs and new */
	struct plane_pod etcd;                                    /* its manifest by the target */
	char *unrendered;              /* why its manifests are not compared; or NULL */
	int64_t expires;               /* of the API server's certificate */
	bool is_unfinished;            /* a change was cut short before the node worked again */
	bool is_patched;               /* kubeadm's patches change its kubelet */
	bool was_broken;               /* before its change, as proof_baseline() has found */
	bool is_outdated;              /* it has changed since it was read */
	bool was_changed, stopped_api; /* in the last pass of this run */
};

/* A cluster that gets nodes or another endpoint needs all three. The first two stop no API. */
enum settings_pass { SETTINGS_NEW_NAMES, SETTINGS_ENDPOINT, SETTINGS_REST };

struct settings {
	struct steps_settings read;
	struct strs keys; /* in which the ConfigMaps differ from the files */
	json_t *target;   /* the ConfigMaps, with the wanted values that can be rolled out */
	json_t *stored;   /* the ConfigMaps, with the changes of this run */
	struct strs pending, begun; /* keys in SETTINGS_PENDING, and with those of this run */
	struct tree files;
	struct settings_node *nodes; /* as in the run */
	json_t *cluster_info;        /* that ConfigMap */
	struct strs servers;         /* pairs: a ConfigMap, and another endpoint that it has */
	struct strs plugins;         /* objects that have the former endpoint */
	struct proof *proof;
	json_t *before;        /* SETTINGS_BEFORE of an interrupted run, or NULL */
	struct keys_ring ring; /* that the API servers get; empty unless hactl encrypts */
	bool encrypts;         /* the files ask for that */
	bool begins_ring;      /* no API server has it yet */
	bool only_ring;        /* nothing else changes */
	const char *held;      /* a key that must wait for another pass, or NULL */
	enum settings_pass pass;
	bool is_offline;         /* no API answers: see revive.c */
	bool was_pending;        /* an interrupted run has left SETTINGS_PENDING */
	bool is_marked;          /* SETTINGS_PENDING has all that this run changes */
	bool has_new_names;      /* that pass is over, and the nodes were not read again */
	_Atomic bool has_broken; /* something did not come back with its new settings */
	bool has_new_manager;    /* this run has restarted a controller manager or a scheduler */
	bool has_new_plane;      /* this run has changed a hosted one */
	bool has_new_proxy;      /* this run has changed kube-proxy's settings */
};

/* ---- kubelet.c ---- */

/* Judges a key in which a kubelet's file that is not kubeadm's differs from the target. */
void settings_judge_own_file(const struct node *n, const char *key);
/* Returns a sentence that names the kubelet's option that overrides a key, or NULL if there is
 * none. The caller frees it. */
char *settings_find_override(const struct node *n, const char *key);

/* ---- plan.c ---- */

/* Sets r->settings, with only the files. */
int settings_begin(struct run *r, struct err *err) MUST_CHECK;
/* Finds the target, once read has its values. */
void settings_find_target(const struct run *r, struct settings *s);
/* Sets r->settings, or reads all of it again. */
int settings_plan(struct run *r, struct err *err);
/* The same for a stage of the keys. It changes nothing else, unless the option comes or goes. */
int settings_plan_stage(struct run *r, const struct keys_ring *ring, struct err *err) MUST_CHECK;
/* The same as if the files agreed with the ConfigMaps. */
int settings_read(struct run *r, struct err *err);
void settings_free(struct run *r);
struct settings_node *settings_of(const struct node *n);
bool settings_is_known(const struct node *n);
/* Returns true if the run is about some workers only. The ConfigMaps then stay as they are. */
bool settings_is_trial(const struct run *r);
/* Returns true if the nodes that have this setting all run the wanted value already. */
bool settings_is_in_effect(const struct run *r, const char *key);
/* Returns true if each etcd member has its data where kubeadm would put it with this dataDir, or
 * must be replaced anyway. */
bool settings_fits_data(const struct run *r, const char *dir);
/* Returns true if the user lets an edit go, and a running node can do without it. */
bool settings_discards(const struct node *n, const char *edit);
/* Lists the keys that the present pass changes on a node. */
void settings_select(const struct node *n, struct strs *keys);
/* Returns how a file differs: "is missing". */
const char *settings_describe_file(const char *path, bool exists);
/* Describes a key of a node: "apiServer.extraArgs.v is '2', not '4'". The caller frees it. */
char *settings_describe(const struct node *n, const char *key);

/* ---- look.c ---- */

/* Reads the node, and fills settings_of(n). */
int settings_look(struct node *n, struct err *err) MUST_CHECK;
void settings_forget(struct settings_node *n);
/* Writes the node's configuration for kubeadm's phases. For is_wanted, see run_patches(). */
void settings_write_config(const struct node *n, const json_t *settings, bool is_wanted,
			   struct buf *out);
/* Returns a script of templates/settings with its library. The caller frees it. */
char *settings_script(const struct node *n, const char *functions, const char *name);
/* Returns kubeadm's name of the certificate that a key is about, or NULL. */
const char *settings_cert_of(const char *key);

/* ---- change.c ---- */

/* What a pass does on a node. */
struct settings_work {
	struct strs keys;
	bool writes[PLANE_PARTS], restarts[PLANE_PARTS]; /* its manifest, and its pod */
	bool writes_kubelet, writes_own, restarts_kubelet;
	struct strs certs, kubeconfigs;
};
void settings_find_work(const struct node *n, struct settings_work *out);
void settings_release_work(struct settings_work *w);
#define auto_settings_work AUTO(settings_release_work)
/* Returns the component whose manifest has a key, or PLANE_PARTS. */
enum plane_part settings_part_of(const char *key);

int settings_change(struct node *n, struct err *err);
int settings_undo(struct node *n, struct err *err);

/* ---- own.c ---- */

/* Adds the keys of a GROUPS_KUBELET_FILE. */
int settings_take_own(json_t *settings, const struct buf *text, struct err *err) MUST_CHECK;
/* Adds those that the node should have. */
int settings_expect_own(const struct node *n, struct err *err) MUST_CHECK;
/* Returns the value of that file for a key of either kind, or NULL. Borrowed. */
json_t *settings_own_value(const json_t *settings, const char *key);
/* Return a key's name in hactl.yaml, its value or NULL, and a sentence. The caller frees them. */
char *settings_name_own(const struct node *n, const char *key);
char *settings_show_own(const json_t *settings, const char *key);
char *settings_describe_own(const struct node *n, const char *key);
/* Sets the values that the kubelet must show after a change of these keys. */
void settings_expect_in_proof(const struct node *n, const struct strs *keys, json_t *kubelet);
/* Adds a problem if the node's pods would not fit. */
int settings_check_own(const struct node *n, const struct settings_work *w, struct err *err)
	MUST_CHECK;
/* Reads the files that the node's control plane should have. */
void settings_read_tree(const struct node *n, struct tree *t);

/* ---- show.c ---- */

/* For checks: a dry run shows the diffs of the files that the present pass writes on a node. */
void settings_show(struct node *n);
void settings_show_doc(const struct node *n, const char *path, enum plane_doc doc,
		       const json_t *old, const json_t *new);

/* ---- maps.c ---- */

void settings_list_begun(struct run *r);
/* Sets SETTINGS_PENDING, once. Thread-safe. */
int settings_mark(struct run *r, struct err *err) MUST_CHECK;
/* Takes kube-proxy's keys out of it, once its pods have restarted. */
int settings_unmark_proxy(struct run *r, struct err *err) MUST_CHECK;
int settings_unmark(struct run *r, struct err *err);
/* Brings kubeadm-config and kubelet-config up to the present pass. A dry run skips that for a node,
 * and shows it for &r->all. */
int settings_store(struct node *n, struct err *err);
int settings_store_doc(struct run *r, enum plane_doc doc, const json_t *settings, struct err *err)
	MUST_CHECK;
/* Gives the ConfigMaps their texts from the last settings_plan(). */
int settings_restore_maps(struct run *r, struct err *err);
bool settings_docs_agree(const json_t *a, const json_t *b, enum plane_doc doc);

/* ---- proxy.c ---- */

int settings_change_proxy(struct run *r, struct err *err);
/* Replaces its pods, one at a time. Fails with the cause if one does not keep running. */
int settings_restart_proxy(struct run *r, struct err *err) MUST_CHECK;
bool settings_is_proxy_pending(const struct settings *s);

/* ---- endpoint.c ---- */

/* Returns the endpoint that the cluster leaves, or a VIP that keepalived lets go of. NULL if there
 * is none. */
const char *settings_former(const struct run *r);
/* Fills servers and plugins. */
int settings_find_servers(struct run *r, struct err *err) MUST_CHECK;
/* Returns true if a node can keep this URL in a kubeconfig. */
bool settings_accepts_server(const struct node *n, const char *kubeconfig, const char *url);
bool settings_moves_endpoint(const struct run *r);
int settings_move_endpoint(struct run *r, struct err *err);

/* ---- apply.c ---- */

/* Gives all API servers this ring, one at a time. */
int settings_roll_stage(struct run *r, const struct keys_ring *ring, struct err *err) MUST_CHECK;
/* Clients that have lost the API pause for up to a minute before they watch it again. */
int settings_wake_clients(struct run *r, struct err *err) MUST_CHECK;

/* ---- security.c ---- */

/* Completes the wanted settings and the files. stage may be NULL for the cluster's present one. */
int settings_plan_security(struct run *r, const struct keys_ring *stage, struct err *err)
	MUST_CHECK;
bool settings_is_ring(const char *key);
/* Signs the kubelets' certificates, if API servers are about to demand them. */
int settings_sign_first(struct run *r, struct err *err);

/* ---- failover.c ---- */

/* Heartbeats become faster before the grace period shrinks, and slower after it has grown. Takes
 * the later change out of the target, and sets held. */
void settings_order_timers(struct settings *s);
/* Compares the text of a node's STEPS_TIMERS. */
void settings_take_timers(const struct node *n, const char *text);
int settings_check_policies(struct run *r, struct err *err);
/* Before and after the API servers get failover.localAPI. */
int settings_begin_service(struct run *r, struct err *err);
int settings_end_service(struct run *r, struct err *err);
/* Once they have lost it, and no rollback can follow. */
int settings_drop_service(struct run *r, struct err *err);

/* ---- stages.c ---- */

/* Returns what the Secrets lack, as a sentence; or NULL. */
const char *settings_describe_secrets(const struct settings *s);
int settings_check_stages(struct run *r, struct err *err);
/* Once all API servers have the plan's ring, goes through the remaining stages. */
int settings_finish_stages(struct run *r, struct err *err);

/* ---- move.c, members.c: these do nothing without etcd machines ---- */

int settings_move_etcd(struct run *r, struct err *err);
int settings_revive_move(struct run *r, struct err *err);
int settings_change_members(struct run *r, struct err *err);

/* ---- revive.c ---- */

/* If no API server answers, gives the control-plane nodes the files' settings over SSH. */
int settings_revive(struct run *r, struct err *err);

/* ---- hosted.c ---- */

/* Adds what stands in the way to the run's problems. */
int settings_check_hosted(struct run *r, struct err *err);
/* Describes where a hosted control plane lags behind the files, apart from its settings. */
int settings_list_hosted(const struct run *r, struct strs *lags, struct strs *edits,
			 struct err *err) MUST_CHECK;
/* These do nothing for another cluster. */
int settings_change_hosted(struct run *r, struct err *err);
int settings_undo_hosted(struct run *r, struct err *err);

/* ---- guard.c, order.c ---- */

/* Reports all that stands in the way, and then fails. */
int settings_check(struct run *r, struct err *err);
/* Returns true if the node's certificates can be signed there. */
bool settings_can_sign(const struct node *n, const char *key);
void settings_refuse_order(const struct node *n, const char *key);
/* Sets *order to how a change must be split, or to NULL if nodes can make it one at a time. */
int settings_check_order(struct node *n, const char **key, const char **order, struct err *err)
	MUST_CHECK;

/* For pkg/front/kinds. */
int settings_move_seed(struct run *r, struct err *err);
int settings_add_names(struct run *r, struct err *err);
int settings_change_nodes(struct run *r, struct err *err);
int settings_undo_nodes(struct run *r, struct err *err);

/* ---- report*.c ---- */

#define SETTINGS_APPLY "run 'hactl apply'"
#define SETTINGS_DISCARD \
	"add that to the kubeadm file, or run 'hactl apply --reconfigure --discard-edits'"

/* node may be NULL. */
void settings_list_text(struct settings_report *out, enum plane_kind kind, const char *path,
			const char *text, const char *advice, const char *node);
void settings_list_values(struct settings_report *out, const struct node *n, const json_t *has,
			  const json_t *wants, const char *key, enum plane_kind kind,
			  const char *advice);
/* Adds a difference in a boolean field that 'hactl apply' corrects. */
void settings_list_switch(struct settings_report *out, const char *field, const char *lag, bool has,
			  bool wants);
/* The same for a field of another type. */
void settings_list_lag(struct settings_report *out, const char *field, const char *lag);
int settings_list_addons(struct settings_report *out, struct run *r, struct err *err) MUST_CHECK;
int settings_list_security(struct settings_report *out, struct run *r, struct err *err) MUST_CHECK;
int settings_list_machines(struct settings_report *out, struct run *r, struct err *err) MUST_CHECK;

#endif

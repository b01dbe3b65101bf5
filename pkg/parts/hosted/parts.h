/* Private to this module. */
#ifndef HOSTED_PARTS_H
#define HOSTED_PARTS_H

#include "hosted/hosted.h"
#include "kube/object.h"
#include "proof/proof.h"

#define HOSTED_LABEL "hactl/hosted"      /* of its objects; the value is the guest's name */
#define HOSTED_REVISION "hactl/revision" /* of pods: a checksum of all that they are made from */
#define HOSTED_ROOT "/var/lib/hactl/hosted/"
#define HOSTED_PERIOD "certificateValidityPeriod" /* a setting */
#define HOSTED_OWN_PERIOD "ownPeriod"             /* in the record, if the operator has set that */
#define HOSTED_START_MS (4 * 60 * 1000)

/* ---- state.c ---- */

struct hosted *hosted_new(struct run *run, struct run *hosts, const char *name);
void hosted_free(struct hosted *g);
int hosted_read(struct hosted *g, struct err *err) MUST_CHECK;
/* Fails while a restore has not finished. */
int hosted_check_whole(const struct hosted *g, struct err *err) MUST_CHECK;
const char *hosted_object_name(enum hosted_object which);
/* Creates or replaces an object. Takes the body, which needs no kind and no name. */
int hosted_put(struct hosted *g, enum hosted_object which, json_t *body, struct err *err)
	MUST_CHECK;
/* Changes fields of the record, and takes them. */
int hosted_note(struct hosted *g, json_t *fields, struct err *err) MUST_CHECK;
/* Returns a Secret's files as in struct hosted_wish, and the other way round. The caller frees
 * them. */
json_t *hosted_unpack(const json_t *secret);
json_t *hosted_pack(const json_t *files);
/* Returns who has edited a DaemonSet by hand, or NULL. Borrowed. */
const char *hosted_find_editor(const struct hosted *g, enum hosted_object set);

/* ---- record.c ---- */

/* Sets now->recorded of a guest's run, and the pod subnet of its run_plane(). */
void hosted_share_settings(const struct hosted *g);
/* Keeps the result of hosted_write_kubeadm_file() in the record, for the hosts' snapshots. */
int hosted_note_kubeadm_file(struct hosted *g, struct err *err) MUST_CHECK;
/* A step that does so for all guests of a management cluster. */
int hosted_note_kubeadm_files(struct run *r, struct err *err) MUST_CHECK;
/* Returns the record's files, with the given ones over them. The caller frees them. */
json_t *hosted_merge_files(const struct hosted *g, const json_t *given);
/* Refuses a damaged file in the place of encryption keys. */
int hosted_check_files(const struct hosted *g, const json_t *given, struct err *err) MUST_CHECK;
/* Deletes the files that are not given, and that nothing uses. All pods must be current. */
int hosted_drop_unused(struct hosted *g, const json_t *given, struct err *err) MUST_CHECK;

/* ---- look.c ---- */

/* Returns true for a control-plane node that is in the management cluster, and stays. */
bool hosted_is_host(const struct node *n);
bool hosted_is_reached(const struct node *n); /* such a host, with a session */
/* Returns the address that its pods use. */
const char *hosted_address(const struct node *host);
int hosted_label(struct hosted *g, const struct node *host, bool is_on, struct err *err) MUST_CHECK;
const struct etcd_member *hosted_member_of(const struct hosted_view *view, const struct node *host);
/* Opens a member that has a leader, and is not on this host, which may be NULL. */
struct kube *hosted_open_voter(const struct hosted *g, const struct hosted_view *view,
			       const struct node *but, struct err *err) MUST_CHECK;
/* Waits until the other replicas serve, and can do without this one. */
int hosted_check_spare(const struct hosted *g, const struct node *host, struct err *err) MUST_CHECK;
/* Does that, and moves etcd's leadership away. */
int hosted_spare(const struct hosted *g, const struct node *host, struct err *err) MUST_CHECK;
/* Returns the guest's pods. The caller frees them. */
json_t *hosted_list_pods(const struct hosted *g, struct err *err) MUST_CHECK;
/* Returns one of them that has not ended, or NULL. Borrowed. */
const json_t *hosted_pod_on(const json_t *pods, enum hosted_object set, const struct node *host);
/* Waits until the pod on a host is of its DaemonSet's revision, and works. */
int hosted_await(const struct hosted *g, enum hosted_object set, struct node *host, struct err *err)
	MUST_CHECK;
bool hosted_is_current(const struct hosted *g, enum hosted_object set, const json_t *pod);

/* ---- address.c ---- */

/* A hosted_visit that refuses to drop the address of the guest's endpoint. */
int hosted_check_address(struct hosted *g, struct node *all, struct err *err);

/* ---- check.c ---- */

/* Refuses workers that are nodes of the management cluster. */
int hosted_check_workers(const struct run *r, struct err *err) MUST_CHECK;

/* ---- firewall.c ---- */

/* Warns of a firewall that runs without hactl's rules. The others leave such a one alone. */
int hosted_check_firewall(const struct hosted *g, const struct node *host, struct err *err)
	MUST_CHECK;
int hosted_has_open_ports(const struct hosted *g, struct err *err) MUST_CHECK;
int hosted_open_ports(const struct hosted *g, struct err *err) MUST_CHECK;
int hosted_close_ports(const struct hosted *g, const struct node *host, struct err *err) MUST_CHECK;

/* ---- kubeadm.c ---- */

/* Returns the directory of the user's patches, or "". */
const char *hosted_patches(const struct hosted *g);
/* Makes the keys that are missing, or lack a name, and stores them. */
int hosted_make_keys(struct hosted *g, const struct hosted_wish *wish, struct err *err) MUST_CHECK;
/* Returns kubeadm's static pods, by their names. The caller frees them. */
json_t *hosted_make_pods(struct hosted *g, const struct hosted_wish *wish, struct err *err)
	MUST_CHECK;

/* ---- period.c ---- */

/* Returns true if the operator's kubeadm file sets a period or, without that file, has set one. */
bool hosted_has_own_period(const struct hosted *g);
/* Lets new certificates end with the CA, unless the operator has chosen a period. */
void hosted_set_period(const struct hosted *g, json_t *settings);
/* Replaces the CAs in keys that are not valid yet. They keep their keys and their end. */
int hosted_sign_early_cas(const struct hosted *g, json_t *keys, struct err *err) MUST_CHECK;

/* ---- pods.c ---- */

/* Return the body of a DaemonSet. pods are from hosted_make_pods(). The caller frees it. */
json_t *hosted_describe(const struct hosted *g, enum hosted_object set, const json_t *pods);
json_t *hosted_describe_balancer(const struct hosted *g);

/* ---- roll.c ---- */

/* Stores the files, the keys, the DaemonSets of etcd and the API servers, and the settings. */
int hosted_store(struct hosted *g, const struct hosted_wish *wish, struct err *err) MUST_CHECK;
struct hosted_round {
	struct proof *proof;                /* may be NULL */
	bool restarts_plane, restarts_etcd; /* also if they are current */
	bool is_broken;                     /* a result: a replica does not work */
};
/* Replaces the pods that are older than their DaemonSets, one host at a time. */
int hosted_roll(struct hosted *g, struct hosted_round *round, struct err *err) MUST_CHECK;
bool hosted_is_balanced(const struct hosted *g);
int hosted_balance(struct hosted *g, struct err *err) MUST_CHECK;

/* ---- place.c ---- */

/* Tells members without data where to begin: at these, "m1=https://10.0.0.11:7446". */
int hosted_note_members(struct hosted *g, const struct strs *members, bool is_new, struct err *err)
	MUST_CHECK;
size_t hosted_count(const struct hosted *g); /* of its replicas */
/* Takes the label off a host, and waits until its pods have ended. */
int hosted_clear(struct hosted *g, const struct node *host, struct err *err) MUST_CHECK;
/* Asks a member on another host than this one, which may be NULL. */
int hosted_remove_member(const struct hosted *g, const struct hosted_view *view,
			 const struct etcd_member *m, const struct node *host, struct err *err)
	MUST_CHECK;

/* ---- guests.c ---- */

bool hosted_has_guests(const struct run *r);
/* Returns who has one of the ports of a guest, or NULL. guests is from hosted_summarize(). The
 * caller frees it. */
char *hosted_who_has_port(const struct run *hosts, const json_t *guests, int first);
/* The same for ports that no guest can have on any host. */
char *hosted_who_reserves_port(int first);

typedef int hosted_visit(struct hosted *g, struct node *n, struct err *err);
/* Calls visit for each complete guest of n's run, until one does not return 1. Returns that result,
 * or 1. n may be &r->all. */
int hosted_each(struct node *n, hosted_visit *visit, struct err *err) MUST_CHECK;

#endif

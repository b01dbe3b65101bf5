/* A node, compared with its own files and logs. That needs no API. */
#ifndef STATUS_OWN_H
#define STATUS_OWN_H

#include "run/run.h"

#define STATUS_KUBELET_CONF "/etc/kubernetes/kubelet.conf"

struct status;
struct status_node;

/* From templates/status/status-own.sh, and what follows from it. */
struct status_own {
	struct strs lines;      /* "KEY VALUE" */
	struct strs lost;       /* paths of files that it needs, and that are missing or damaged */
	char *old_address;      /* that its files have, and the machine does not; or NULL */
	char *left_cni;         /* the path of an earlier plugin's configuration; or NULL */
	char option[80];        /* that its kubelet refuses, without dashes; or "" */
	const char *checkpoint; /* the name of a file that its kubelet refuses; or NULL */
	bool is_empty;   /* its etcd has started a new cluster, without Kubernetes' objects */
	bool is_damaged; /* the data of its etcd member */
	bool differs;    /* that data, from a peer's; either may be the intact one */
	const char *other_data; /* ": URL URL" of the peers that etcd's log names, in lines; or NULL
				 */
	bool has_odd_manifest[PLANE_PARTS];
};

/* ---- own.c: the machine, its runtime and its kubelet ---- */

void status_own_take(struct status_own *o, const char *key, const char *value);
void status_own_release(struct status_own *o);
/* Returns the rest of the first line that begins with these words, or NULL. Borrowed. */
const char *status_own_find(const struct status_own *o, const char *words);
/* Returns true if the node has joined, and no unfinished work explains its state. */
bool status_is_settled(const struct status_node *n);
/* Returns another control-plane node of the same cluster whose API server works, or NULL. */
const struct status_node *status_find_peer(const struct status *st, const struct status_node *n);
void status_judge_own(const struct status *st, struct status_node *n);

/* ---- files.c ---- */

void status_judge_files(const struct status *st, struct status_node *n);
/* Returns the phase of kubeadm init that creates the file, such as "certs apiserver"; or NULL. */
const char *status_phase_of(const struct node *n, const char *path);
bool status_is_kubelets(const struct node *n, const char *path);
/* Returns true if all control-plane nodes have the same file there. */
bool status_is_shared(const struct node *n, const char *path);

/* ---- pods.c ---- */

void status_judge_pods(const struct status *st, struct status_node *n);
bool status_pod_is_down(const struct status_node *n, enum plane_part part);
/* The same, or it runs and does not serve. */
bool status_pod_fails(const struct status_node *n, enum plane_part part);
/* The same, unless it only waits for etcd, or only hactl cannot reach it. */
bool status_pod_fails_alone(const struct status_node *n, enum plane_part part);

#endif

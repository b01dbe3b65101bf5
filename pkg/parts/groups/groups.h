/* What a node has beside Kubernetes' own files: those of hactl.yaml for this node, modules,
 * sysctls, settings of its kubelet, and its reserve. */
#ifndef STEPS_OUTFIT_H
#define STEPS_OUTFIT_H

#include "cluster/cluster.h"
#include "steps/files.h"
#include "steps/judge.h"

#define STEPS_KUBELET_FILE "/etc/hactl/kubelet.d/50-hactl.conf"
#define STEPS_KUBELET_UNIT "/etc/systemd/system/kubelet.service.d/20-hactl-config-dir.conf"

/* ---- outfit.c ---- */

/* Gives the targets all of it. Nodes that have joined get only what restarts nothing. */
int steps_outfit(struct run *r, struct err *err);
/* Reads the node's files, with those for its modules and sysctls. */
int steps_read_outfit(const struct inv_node *n, struct steps_tree *t, struct err *err) MUST_CHECK;
/* Lists pairs: the field of a group in which the node differs, and how. Leaves out the kubelet's
 * settings. */
int steps_list_outfit(const struct node *n, struct strs *out, struct err *err) MUST_CHECK;
void steps_judge_outfits(const struct run *r, struct verdict *v);

/* ---- reserve.c ---- */

struct steps_reserve {
	int cpu_m, memory_mib, disk_mib, pids; /* for the system */
	int evict_mib, pod_pids;
	int etcd_cpu_m, etcd_mib, api_cpu_m, api_mib; /* requests */
};
struct steps_reserve steps_size_reserve(const struct facts_size *size);
/* Adds the fields of KubeletConfiguration that neither own nor the kubeadm file has. */
void steps_add_reserve(const struct node *n, json_t *own);
/* Adds STEPS_KUBELET_FILE and STEPS_KUBELET_UNIT, unless the node needs none. */
void steps_add_kubelet_files(const struct node *n, struct steps_tree *t);
/* The same for the patches that give etcd and the API server their requests. */
void steps_add_patches(const struct node *n, struct steps_tree *t);
/* Returns their directory if the node has them or, with is_wanted, should have them. Or NULL. */
const char *steps_find_patches(const struct node *n, bool is_wanted);
/* Lists the paths of these patches, whether the node needs them or not. */
void steps_list_patches(const struct node *n, struct strs *paths);

/* ---- marks.c ---- */

/* Set the kubelet's options with which it registers its Node. Each stays empty if there is nothing
 * to set. */
void steps_list_first_marks(const struct inv_node *n, struct buf *labels, struct buf *taints);
/* Lists the labels and taints that hactl has set, and that have left hactl.yaml: "label KEY". */
void steps_list_stale_marks(const struct node *n, struct strs *out);
/* Removes these, and records the present ones on the node. */
int steps_settle_marks(struct node *n, struct err *err);
/* Both sets and settles them, on the members that have any. */
int steps_mark_groups(struct run *r, struct err *err);

#endif

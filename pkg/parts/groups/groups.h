/* What a node has beside Kubernetes' own files: those of hactl.yaml for this node, modules,
 * sysctls, settings of its kubelet, and its reserve. */
#ifndef GROUPS_GROUPS_H
#define GROUPS_GROUPS_H

#include "cluster/unit.h"
#include "run/verdict.h"

#define GROUPS_KUBELET_FILE "/etc/hactl/kubelet.d/50-hactl.conf"
#define GROUPS_KUBELET_UNIT "/etc/systemd/system/kubelet.service.d/20-hactl-config-dir.conf"

/* ---- files.c ---- */

extern const struct unit groups_unit, groups_kubelet_unit;

/* Gives the targets all of it. Nodes that have joined get only what restarts nothing. */
int groups_apply(struct run *r, struct err *err);
/* Reads the node's files, with those for its modules and sysctls. */
int groups_read_files(const struct inv_node *n, struct tree *t, struct err *err) MUST_CHECK;
/* Lists pairs: the field of a group in which the node differs, and how. Leaves out the kubelet's
 * settings. */
int groups_list_differences(const struct node *n, struct strs *out, struct err *err) MUST_CHECK;
void groups_judge(const struct run *r, struct verdict *v);

/* ---- reserve.c ---- */

struct groups_reserve {
	int cpu_m, memory_mib, disk_mib, pids; /* for the system */
	int evict_mib, pod_pids;
	int etcd_cpu_m, etcd_mib, api_cpu_m, api_mib; /* requests */
};
struct groups_reserve groups_size_reserve(const struct facts_size *size);
/* Adds the fields of KubeletConfiguration that neither own nor the kubeadm file has. */
void groups_add_reserve(const struct node *n, json_t *own);
/* Adds GROUPS_KUBELET_FILE and GROUPS_KUBELET_UNIT, unless the node needs none. */
void groups_add_kubelet_files(const struct node *n, struct tree *t);
/* The same for the patches that give etcd and the API server their requests. */
void groups_add_patches(const struct node *n, struct tree *t);
/* Returns their directory if the node has them or, with is_wanted, should have them. Or NULL. */
const char *groups_find_patches(const struct node *n, bool is_wanted);
/* Lists the paths of these patches, whether the node needs them or not. */
void groups_list_patches(const struct node *n, struct strs *paths);

/* ---- labels.c ---- */

/* Set the kubelet's options with which it registers its Node. Each stays empty if there is nothing
 * to set. */
void groups_list_first_labels(const struct inv_node *n, struct buf *labels, struct buf *taints);
/* Lists the labels and taints that hactl has set, and that have left hactl.yaml: "label KEY". */
void groups_list_stale_labels(const struct node *n, struct strs *out);
/* Removes these, puts back those that were kept, and records the present ones on the node. */
int groups_settle_labels(struct node *n, struct err *err);
/* Keeps those that were set by hand. Call it before deleting the Node of one that joins again. */
int groups_keep_labels(struct node *n, struct err *err) MUST_CHECK;

#endif

/* Finds the edits by hand that kubeadm would remove from a node. Private to this module. */
#ifndef UPGRADE_EDITS_H
#define UPGRADE_EDITS_H

#include "cluster/cluster.h"

/* What templates/upgrade/upgrade-check.sh has printed. */
struct upgrade_files {
	struct buf kubelet, patches[PLANE_PARTS];
	bool patches_kubelet;
	struct buf *patched;                                 /* that of the last patch; or NULL */
	struct buf runs[PLANE_PARTS], expected[PLANE_PARTS]; /* manifests */
	enum plane_part part; /* of kubeadm's diff; PLANE_ETCD, which that lacks, for none */
	bool is_newer;        /* that diff also shows what changes between the releases */
};

/* Returns false if the line is about something else. */
bool upgrade_take_line(struct upgrade_files *f, const char *line);
void upgrade_release_files(struct upgrade_files *f);

/* Adds problems, or warns if the user discards edits. settings is the KubeletConfiguration that
 * kubeadm will write, and etcd_dir the directory that it gives to etcd; each may be "". */
void upgrade_judge_edits(const struct node *n, const struct upgrade_files *f, const char *settings,
			 const char *etcd_dir);

#endif

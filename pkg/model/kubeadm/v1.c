/* An experimental copy of v1beta4 in kubeadm 1.37. Source: apis/kubeadm/v1/types.go. */
#include "kubeadm/table.h"

static const struct kubeadm_change changes[] = {
	ADD(INIT, "nodeRegistration.kubeletExtraArgs[].mergeMethod", STRING),

	ADD(CLUSTER, "etcd.local.extraArgs[].mergeMethod", STRING),
	ADD(CLUSTER, "apiServer.extraArgs[].mergeMethod", STRING),
	ADD(CLUSTER, "controllerManager.extraArgs[].mergeMethod", STRING),
	ADD(CLUSTER, "scheduler.extraArgs[].mergeMethod", STRING),

	ADD(JOIN, "nodeRegistration.kubeletExtraArgs[].mergeMethod", STRING),
};

const struct kubeadm_table kubeadm_v1 = {
	.api = KUBEADM_V1,
	.name = "v1",
	.changes = changes,
	.nchanges = countof(changes),
	.notice = "v1 is experimental; no kubeadm writes it yet, and it may change",
};

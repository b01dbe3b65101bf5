/* Since kubeadm 1.15. Source: apis/kubeadm/v1beta2/types.go of 1.20.2, compared with v1beta1. */
#include "kubeadm/table.h"

static const struct kubeadm_change changes[] = {
	ADD(INIT, "nodeRegistration.ignorePreflightErrors", STRINGS),
	CHECKED(INIT, "certificateKey", STRING, KEY),

	ADD(JOIN, "nodeRegistration.ignorePreflightErrors", STRINGS),
	CHECKED(JOIN, "controlPlane.certificateKey", STRING, KEY),
};

const struct kubeadm_table kubeadm_v1beta2 = {
	.api = KUBEADM_V1BETA2,
	.name = "v1beta2",
	.changes = changes,
	.nchanges = countof(changes),
};

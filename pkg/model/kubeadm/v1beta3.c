/* Since kubeadm 1.22. Sources: apis/kubeadm/v1beta3/{doc,types}.go and v1beta2/conversion.go. */
#include "kubeadm/table.h"

static const struct kubeadm_change changes[] = {
	CHECKED(INIT, "nodeRegistration.imagePullPolicy", STRING, PULL_POLICY),
	ADD(INIT, "skipPhases", STRINGS),
	ADD(INIT, "patches.directory", STRING),

	CHECKED(JOIN, "nodeRegistration.imagePullPolicy", STRING, PULL_POLICY),
	ADD(JOIN, "skipPhases", STRINGS),
	ADD(JOIN, "patches.directory", STRING),

	DROP(CLUSTER, "useHyperKubeImage", "false", "hyperkube images no longer exist"),
	DROP(CLUSTER, "dns.type", "CoreDNS", "CoreDNS is the only DNS server"),
	DROP_KIND(STATUS, "kubeadm keeps it in the cluster, not in files"),
};

const struct kubeadm_table kubeadm_v1beta3 = {
	.api = KUBEADM_V1BETA3,
	.name = "v1beta3",
	.changes = changes,
	.nchanges = countof(changes),
};

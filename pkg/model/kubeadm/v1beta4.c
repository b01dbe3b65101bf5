/* Since kubeadm 1.31. Source: apis/kubeadm/v1beta4/{doc,types,conversion}.go. */
#include "kubeadm/table.h"

#define TIMEOUTS(kind) \
	ADD(kind, "timeouts.controlPlaneComponentHealthCheck", DURATION), \
	ADD(kind, "timeouts.kubeletHealthCheck", DURATION), \
	ADD(kind, "timeouts.kubernetesAPICall", DURATION), \
	ADD(kind, "timeouts.etcdAPICall", DURATION), \
	ADD(kind, "timeouts.tlsBootstrap", DURATION), \
	ADD(kind, "timeouts.discovery", DURATION), \
	ADD(kind, "timeouts.upgradeManifests", DURATION)
#define ENVS(component) \
	ADD(CLUSTER, component ".extraEnvs[].name", STRING), \
	ADD(CLUSTER, component ".extraEnvs[].value", STRING), \
	ADD(CLUSTER, component ".extraEnvs[].valueFrom", ANY)

static const struct kubeadm_change changes[] = {
	ADD(INIT, "dryRun", BOOL),
	ADD(INIT, "nodeRegistration.imagePullSerial", BOOL),
	TIMEOUTS(INIT),

	ENVS("etcd.local"),
	CHECKED(CLUSTER, "etcd.external.httpEndpoints", STRINGS, URL),
	ENVS("apiServer"),
	ENVS("controllerManager"),
	ENVS("scheduler"),
	ADD(CLUSTER, "dns.disabled", BOOL),
	ADD(CLUSTER, "proxy.disabled", BOOL),
	CHECKED(CLUSTER, "encryptionAlgorithm", STRING, ALGORITHM),
	ADD(CLUSTER, "certificateValidityPeriod", DURATION),
	ADD(CLUSTER, "caCertificateValidityPeriod", DURATION),

	ADD(JOIN, "dryRun", BOOL),
	ADD(JOIN, "nodeRegistration.imagePullSerial", BOOL),
	TIMEOUTS(JOIN),

	ADD(RESET, "cleanupTmpDir", BOOL),
	CHECKED(RESET, "certificatesDir", STRING, PATH),
	CHECKED(RESET, "criSocket", STRING, SOCKET),
	ADD(RESET, "dryRun", BOOL),
	ADD(RESET, "force", BOOL),
	ADD(RESET, "ignorePreflightErrors", STRINGS),
	ADD(RESET, "skipPhases", STRINGS),
	CHECKED(RESET, "unmountFlags", STRINGS, UNMOUNT_FLAG),
	TIMEOUTS(RESET),

	ADD(UPGRADE, "apply.kubernetesVersion", STRING),
	ADD(UPGRADE, "apply.allowExperimentalUpgrades", BOOL),
	ADD(UPGRADE, "apply.allowRCUpgrades", BOOL),
	ADD(UPGRADE, "apply.certificateRenewal", BOOL),
	ADD(UPGRADE, "apply.dryRun", BOOL),
	ADD(UPGRADE, "apply.etcdUpgrade", BOOL),
	ADD(UPGRADE, "apply.forceUpgrade", BOOL),
	ADD(UPGRADE, "apply.ignorePreflightErrors", STRINGS),
	ADD(UPGRADE, "apply.patches.directory", STRING),
	ADD(UPGRADE, "apply.printConfig", BOOL),
	ADD(UPGRADE, "apply.skipPhases", STRINGS),
	CHECKED(UPGRADE, "apply.imagePullPolicy", STRING, PULL_POLICY),
	ADD(UPGRADE, "apply.imagePullSerial", BOOL),
	ADD(UPGRADE, "diff.kubernetesVersion", STRING),
	ADD(UPGRADE, "diff.contextLines", INT),
	ADD(UPGRADE, "node.certificateRenewal", BOOL),
	ADD(UPGRADE, "node.dryRun", BOOL),
	ADD(UPGRADE, "node.etcdUpgrade", BOOL),
	ADD(UPGRADE, "node.ignorePreflightErrors", STRINGS),
	ADD(UPGRADE, "node.skipPhases", STRINGS),
	ADD(UPGRADE, "node.patches.directory", STRING),
	CHECKED(UPGRADE, "node.imagePullPolicy", STRING, PULL_POLICY),
	ADD(UPGRADE, "node.imagePullSerial", BOOL),
	ADD(UPGRADE, "plan.kubernetesVersion", STRING),
	ADD(UPGRADE, "plan.allowExperimentalUpgrades", BOOL),
	ADD(UPGRADE, "plan.allowRCUpgrades", BOOL),
	ADD(UPGRADE, "plan.dryRun", BOOL),
	ADD(UPGRADE, "plan.ignorePreflightErrors", STRINGS),
	ADD(UPGRADE, "plan.printConfig", BOOL),
	ADD(UPGRADE, "plan.etcdUpgrade", BOOL),
	TIMEOUTS(UPGRADE),

	LIST(INIT, "nodeRegistration.kubeletExtraArgs"),
	LIST(JOIN, "nodeRegistration.kubeletExtraArgs"),
	LIST(CLUSTER, "apiServer.extraArgs"),
	LIST(CLUSTER, "controllerManager.extraArgs"),
	LIST(CLUSTER, "scheduler.extraArgs"),
	LIST(CLUSTER, "etcd.local.extraArgs"),
	/* From v1beta3/conversion.go. Since 1.35, kubeadm also copies it to a JoinConfiguration in
	 * the same file (PR 133513). It ignores 0. */
	COPY(CLUSTER, "apiServer.timeoutForControlPlane", JOIN,
	     "timeouts.controlPlaneComponentHealthCheck", "0s"),
	MOVE(CLUSTER, "apiServer.timeoutForControlPlane", INIT,
	     "timeouts.controlPlaneComponentHealthCheck", "0s"),
	/* From PR 125480. cluster-api uses timeouts.tlsBootstrap instead. */
	MOVE(JOIN, "discovery.timeout", JOIN, "timeouts.discovery", NULL),
};

const struct kubeadm_table kubeadm_v1beta4 = {
	.api = KUBEADM_V1BETA4,
	.name = "v1beta4",
	.changes = changes,
	.nchanges = countof(changes),
};

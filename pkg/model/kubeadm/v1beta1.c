/* Since kubeadm 1.13. Source: apis/kubeadm/v1beta1/types.go of 1.20.2. */
#include "kubeadm/table.h"

#define REGISTRATION(kind) \
	CHECKED(kind, "nodeRegistration.name", STRING, NODE_NAME), \
	CHECKED(kind, "nodeRegistration.criSocket", STRING, SOCKET), \
	ADD(kind, "nodeRegistration.taints[].key", STRING), \
	ADD(kind, "nodeRegistration.taints[].value", STRING), \
	CHECKED(kind, "nodeRegistration.taints[].effect", STRING, EFFECT), \
	ADD(kind, "nodeRegistration.taints[].timeAdded", TIME), \
	ADD(kind, "nodeRegistration.kubeletExtraArgs", STRING_MAP)
#define COMPONENT(name) \
	ADD(CLUSTER, name ".extraArgs", STRING_MAP), \
	ADD(CLUSTER, name ".extraVolumes[].name", STRING), \
	CHECKED(CLUSTER, name ".extraVolumes[].hostPath", STRING, MOUNT), \
	CHECKED(CLUSTER, name ".extraVolumes[].mountPath", STRING, MOUNT), \
	ADD(CLUSTER, name ".extraVolumes[].readOnly", BOOL), \
	CHECKED(CLUSTER, name ".extraVolumes[].pathType", STRING, PATH_TYPE)

static const struct kubeadm_change changes[] = {
	CHECKED(INIT, "bootstrapTokens[].token", STRING, TOKEN),
	ADD(INIT, "bootstrapTokens[].description", STRING),
	ADD(INIT, "bootstrapTokens[].ttl", DURATION),
	ADD(INIT, "bootstrapTokens[].expires", TIME),
	CHECKED(INIT, "bootstrapTokens[].usages", STRINGS, USAGE),
	CHECKED(INIT, "bootstrapTokens[].groups", STRINGS, GROUP),
	REGISTRATION(INIT),
	CHECKED(INIT, "localAPIEndpoint.advertiseAddress", STRING, OWN_ADDRESS),
	CHECKED(INIT, "localAPIEndpoint.bindPort", INT, PORT),

	CHECKED(CLUSTER, "etcd.local.imageRepository", STRING, REPOSITORY),
	ADD(CLUSTER, "etcd.local.imageTag", STRING),
	CHECKED(CLUSTER, "etcd.local.dataDir", STRING, PATH),
	ADD(CLUSTER, "etcd.local.extraArgs", STRING_MAP),
	CHECKED(CLUSTER, "etcd.local.serverCertSANs", STRINGS, CERT_NAME),
	CHECKED(CLUSTER, "etcd.local.peerCertSANs", STRINGS, CERT_NAME),
	CHECKED(CLUSTER, "etcd.external.endpoints", STRINGS, URL),
	CHECKED(CLUSTER, "etcd.external.caFile", STRING, PATH),
	CHECKED(CLUSTER, "etcd.external.certFile", STRING, PATH),
	CHECKED(CLUSTER, "etcd.external.keyFile", STRING, PATH),
	CHECKED(CLUSTER, "networking.serviceSubnet", STRING, SUBNETS),
	CHECKED(CLUSTER, "networking.podSubnet", STRING, SUBNETS),
	CHECKED(CLUSTER, "networking.dnsDomain", STRING, DOMAIN),
	CHECKED(CLUSTER, "kubernetesVersion", STRING, VERSION),
	CHECKED(CLUSTER, "controlPlaneEndpoint", STRING, ENDPOINT),
	COMPONENT("apiServer"),
	CHECKED(CLUSTER, "apiServer.certSANs", STRINGS, API_NAME),
	ADD(CLUSTER, "apiServer.timeoutForControlPlane", DURATION),
	COMPONENT("controllerManager"),
	COMPONENT("scheduler"),
	ADD(CLUSTER, "dns.type", STRING),
	CHECKED(CLUSTER, "dns.imageRepository", STRING, REPOSITORY),
	ADD(CLUSTER, "dns.imageTag", STRING),
	CHECKED(CLUSTER, "certificatesDir", STRING, PATH),
	CHECKED(CLUSTER, "imageRepository", STRING, REPOSITORY),
	ADD(CLUSTER, "useHyperKubeImage", BOOL),
	ADD(CLUSTER, "featureGates", BOOL_MAP),
	ADD(CLUSTER, "clusterName", STRING),

	ADD(STATUS, "apiEndpoints.*.advertiseAddress", STRING),
	ADD(STATUS, "apiEndpoints.*.bindPort", INT),

	REGISTRATION(JOIN),
	CHECKED(JOIN, "caCertPath", STRING, CA_PATH),
	CHECKED(JOIN, "discovery.bootstrapToken.token", STRING, TOKEN),
	CHECKED(JOIN, "discovery.bootstrapToken.apiServerEndpoint", STRING, SERVER),
	CHECKED(JOIN, "discovery.bootstrapToken.caCertHashes", STRINGS, HASH),
	ADD(JOIN, "discovery.bootstrapToken.unsafeSkipCAVerification", BOOL),
	CHECKED(JOIN, "discovery.file.kubeConfigPath", STRING, FILE_OR_HTTPS),
	CHECKED(JOIN, "discovery.tlsBootstrapToken", STRING, TOKEN),
	ADD(JOIN, "discovery.timeout", DURATION),
	CHECKED(JOIN, "controlPlane.localAPIEndpoint.advertiseAddress", STRING, OWN_ADDRESS),
	CHECKED(JOIN, "controlPlane.localAPIEndpoint.bindPort", INT, PORT),
};

const struct kubeadm_table kubeadm_v1beta1 = {
	.api = KUBEADM_V1BETA1,
	.name = "v1beta1",
	.changes = changes,
	.nchanges = countof(changes),
};

/* The options that releases have removed. Source: the change logs of kubernetes/kubernetes. */
#include <string.h>

#include "kubeadm/releases.h"

#define APISERVER "kube-apiserver"
#define MANAGER "kube-controller-manager"
#define SCHEDULER "kube-scheduler"
#define RUNTIME "set it in the container runtime's configuration"
#define NETWORK "remove it; the container runtime handles this"
#define KLOG(flag) { NULL, flag, NULL, 26, "remove it; components log to standard error" }
#define CADVISOR(flag) { "kubelet", flag, NULL, 37, "remove it" }

static const struct releases_option options[] = {
	KLOG("add-dir-header"),
	KLOG("alsologtostderr"),
	KLOG("log-backtrace-at"),
	KLOG("log-dir"),
	KLOG("log-file"),
	KLOG("log-file-max-size"),
	KLOG("logtostderr"),
	KLOG("one-output"),
	KLOG("skip-headers"),
	KLOG("skip-log-headers"),
	KLOG("stderrthreshold"),
	{ APISERVER, "enable-swagger-ui", NULL, 24, "remove it" },
	{ APISERVER, "service-account-api-audiences", NULL, 25, "use api-audiences" },
	{ APISERVER, "address", NULL, 24, "use bind-address" },
	{ APISERVER, "insecure-bind-address", NULL, 24, "remove it" },
	{ APISERVER, "insecure-port", NULL, 24, "remove it" },
	{ APISERVER, "port", NULL, 24, "use secure-port" },
	{ APISERVER, "enable-admission-plugins", "PodSecurityPolicy", 25, "use PodSecurity" },
	{ APISERVER, "enable-admission-plugins", "SecurityContextDeny", 30, "use PodSecurity" },
	{ APISERVER, "cloud-provider", NULL, 33, "remove it" },
	{ APISERVER, "cloud-config", NULL, 33, "remove it" },
	{ MANAGER, "address", NULL, 24, "use bind-address" },
	{ MANAGER, "port", NULL, 24, "use secure-port" },
	{ MANAGER, "experimental-cluster-signing-duration", NULL, 25,
	  "use cluster-signing-duration" },
	{ MANAGER, "enable-taint-manager", NULL, 27, "remove it" },
	{ MANAGER, "pod-eviction-timeout", NULL, 27, "remove it" },
	{ MANAGER, "horizontal-pod-autoscaler-downscale-delay", NULL, 31, "remove it" },
	{ MANAGER, "horizontal-pod-autoscaler-upscale-delay", NULL, 31, "remove it" },
	{ MANAGER, "volume-host-allow-local-loopback", NULL, 31, "remove it" },
	{ MANAGER, "volume-host-cidr-denylist", NULL, 31, "remove it" },
	{ MANAGER, "concurrent-service-syncs", NULL, 37, "remove it" },
	{ "etcd", "experimental-*", NULL, 37,
	  "use the option or feature gate that replaces it in etcd 3.6" },
	{ SCHEDULER, "policy-config-file", NULL, 23, "use config" },
	{ SCHEDULER, "policy-configmap", NULL, 23, "use config" },
	{ SCHEDULER, "address", NULL, 24, "use bind-address" },
	{ SCHEDULER, "port", NULL, 24, "use secure-port" },
	{ "kubelet", "cni-bin-dir", NULL, 24, RUNTIME },
	{ "kubelet", "cni-cache-dir", NULL, 24, RUNTIME },
	{ "kubelet", "cni-conf-dir", NULL, 24, RUNTIME },
	{ "kubelet", "docker-endpoint", NULL, 24, "remove it" },
	{ "kubelet", "image-pull-progress-deadline", NULL, 24, RUNTIME },
	{ "kubelet", "network-plugin", NULL, 24, NETWORK },
	{ "kubelet", "network-plugin-mtu", NULL, 24, NETWORK },
	{ "kubelet", "container-runtime", NULL, 27, "remove it" },
	{ "kubelet", "master-service-namespace", NULL, 27, "remove it" },
	{ "kubelet", "iptables-drop-bit", NULL, 31, "remove it" },
	{ "kubelet", "iptables-masquerade-bit", NULL, 31, "remove it" },
	{ "kubelet", "keep-terminated-pod-volumes", NULL, 31, "remove it" },
	{ "kubelet", "cloud-config", NULL, 34, "remove it" },
	{ "kubelet", "register-schedulable", NULL, 34, "use registerWithTaints" },
	{ "kubelet", "pod-infra-container-image", NULL, 35, RUNTIME },
	CADVISOR("application-metrics-count-limit"),
	CADVISOR("boot-id-file"),
	CADVISOR("container-hints"),
	CADVISOR("containerd"),
	CADVISOR("containerd-namespace"),
	CADVISOR("enable-load-reader"),
	CADVISOR("event-storage-age-limit"),
	CADVISOR("event-storage-event-limit"),
	CADVISOR("global-housekeeping-interval"),
	CADVISOR("log-cadvisor-usage"),
	CADVISOR("machine-id-file"),
	CADVISOR("storage-driver-buffer-duration"),
	CADVISOR("storage-driver-db"),
	CADVISOR("storage-driver-host"),
	CADVISOR("storage-driver-password"),
	CADVISOR("storage-driver-secure"),
	CADVISOR("storage-driver-table"),
	CADVISOR("storage-driver-user"),
	{ "kubeadm", "CoreDNS", NULL, 13, "remove it" },
	{ "kubeadm", "IPv6DualStack", NULL, 24, "remove it; dual stack is always available" },
	{ "kubeadm", "UnversionedKubeletConfigMap", NULL, 26, "remove it" },
	{ "kubeadm", "UpgradeAddonsBeforeControlPlane", NULL, 31, "remove it" },
	{ "kubeadm", "EtcdLearnerMode", NULL, 33, "remove it" },
	{ "kubeadm", "WaitForAllControlPlaneComponents", NULL, 35, "remove it" },
	{ "kubeadm", "ControlPlaneKubeletLocalMode", NULL, 36, "remove it" },
	{ "kubeadm", "NodeLocalCRISocket", NULL, 37, "remove it" },
	{ "kubeadm", "PublicKeysECDSA", NULL, 37, "use encryptionAlgorithm: ECDSA-P256" },
};

static bool has_word(const char *list, const char *word)
{
	size_t len = strlen(word);

	for (const char *at = list; (at = strstr(at, word)); at += len)
		if ((at == list || at[-1] == ',') && (!at[len] || at[len] == ','))
			return true;
	return false;
}

static bool is_named(const struct releases_option *o, const char *name)
{
	size_t len = strcspn(o->name, "*");

	return !strncmp(o->name, name, len) && (o->name[len] || !name[len]);
}

const struct releases_option *releases_gone(const struct release *r, const char *component,
					    const char *name, const char *value)
{
	for (size_t i = 0; i < countof(options); i++) {
		const struct releases_option *o = &options[i];
		bool its = o->component ? !strcmp(o->component, component) :
					  strcmp(component, "etcd");

		if (releases_has_lost(r, o) && its && is_named(o, name) &&
		    (!o->value || (value && has_word(value, o->value))))
			return o;
	}
	return NULL;
}

#define _GNU_SOURCE
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "kubeadm/kubeadm.h"

/* As kubeadm 1.20 writes it into the cluster. */
static const char cluster[] =
	"apiServer:\n  certSANs:\n  - 10.0.0.9\n  extraArgs:\n    authorization-mode: Node,RBAC\n    profiling: \"false\"\n"
	"  timeoutForControlPlane: 4m0s\napiVersion: kubeadm.k8s.io/v1beta2\ncertificatesDir: /etc/kubernetes/pki\n"
	"clusterName: lab\ncontrolPlaneEndpoint: 10.0.0.9:6443\ncontrollerManager: {}\ndns:\n  type: CoreDNS\n"
	"etcd:\n  local:\n    dataDir: /var/lib/etcd\nimageRepository: k8s.gcr.io\nkind: ClusterConfiguration\n"
	"kubernetesVersion: v1.20.2\nnetworking:\n  dnsDomain: cluster.local\n  podSubnet: 10.244.0.0/16\n"
	"  serviceSubnet: 10.96.0.0/12\nscheduler: {}\n";

#define V1BETA2 "apiVersion: kubeadm.k8s.io/v1beta2\nkind: ClusterConfiguration\n"
#define KEPT "apiServer: {certSANs: [10.0.0.9], extraArgs: {profiling: 'false'}}\n"

static void assert_differs(const char *wanted, const char *has, const char *kind, const char *lines)
{
	struct buf want = BUF_INIT, have = BUF_INIT;
	auto_strs struct strs out = STRS_INIT;
	auto_err struct err err = ERR_INIT;

	buf_puts(&want, wanted);
	buf_puts(&have, has);
	if (kubeadm_differ(&want, &have, kind, &out, &err) < 0)
		fail_msg("%s", err.msg);
	auto_free char *all = strs_join(&out, "\n");

	assert_string_equal(all, lines);
	buf_release(&want);
	buf_release(&have);
}

static void assert_cluster_differs(const char *wanted, const char *lines)
{
	assert_differs(wanted, cluster, "ClusterConfiguration", lines);
}

static void the_file_that_made_the_cluster_does_not_differ(void **state)
{
	(void)state;
	assert_cluster_differs(V1BETA2 KEPT "kubernetesVersion: v1.20.2\nnetworking: {podSubnet: 10.244.0.0/16}\nscheduler: {}\n", "");
	assert_cluster_differs(V1BETA2 "apiServer: {certSANs: ['10.0.0.9'], extraArgs: {profiling: 'false'}, timeoutForControlPlane: 240s}\n"
				       "clusterName: ''\n", "");
}

static void other_api_versions_are_understood(void **state)
{
	(void)state;
	assert_cluster_differs("apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"
			       "apiServer: {certSANs: [10.0.0.9], extraArgs: [{name: profiling, value: 'true'}]}\n",
			       "apiServer.extraArgs.profiling.value is 'false', not 'true'");
}

static void each_difference_is_named(void **state)
{
	(void)state;
	assert_cluster_differs(V1BETA2 KEPT "kubernetesVersion: v1.20.9\nnetworking: {podSubnet: 10.245.0.0/16}\nscheduler: {extraArgs: {v: '4'}}\n",
			       "kubernetesVersion is 'v1.20.2', not 'v1.20.9'\n"
			       "networking.podSubnet is '10.244.0.0/16', not '10.245.0.0/16'\n"
			       "scheduler.extraArgs.v is not set, and should be '4'");
	assert_cluster_differs(V1BETA2 "apiServer: {certSANs: [10.0.0.9, api.example], extraArgs: {}}\n",
			       "apiServer.certSANs lacks 'api.example'\napiServer.extraArgs still has 'profiling'");
	assert_cluster_differs(V1BETA2 "apiServer: {certSANs: [10.0.0.9], extraArgs: {profiling: 'false', authorization-mode: 'Node,RBAC,Webhook'}}\n",
			       "apiServer.extraArgs.authorization-mode is 'Node,RBAC', not 'Node,RBAC,Webhook'");
	assert_cluster_differs(V1BETA2 "scheduler: {}\n", "apiServer.certSANs still has '10.0.0.9'\napiServer.extraArgs still has 'profiling'");
}

/* kubeadm stores them in its own way. */
static void other_spellings_are_no_differences(void **state)
{
	(void)state;
	assert_differs("apiVersion: kubeadm.k8s.io/v1beta3\nkind: ClusterConfiguration\nkubernetesVersion: 1.34.1\n"
		       "controlPlaneEndpoint: K8s.example.com:6443\napiServer:\n  certSANs: [Node.example.com, K8s.example.com]\n"
		       "  extraVolumes: [{name: a, hostPath: /a, mountPath: /a, readOnly: false}]\n"
		       "controllerManager: {extraArgs: &x {v: '2'}}\nscheduler: {extraArgs: {<<: *x}}\n",
		       "apiVersion: kubeadm.k8s.io/v1beta3\nkind: ClusterConfiguration\nkubernetesVersion: v1.34.1\n"
		       "controlPlaneEndpoint: K8s.example.com:6443\napiServer:\n  certSANs: [node.example.com]\n"
		       "  extraVolumes: [{name: a, hostPath: /a, mountPath: /a}]\n"
		       "controllerManager: {extraArgs: {v: '2'}}\nscheduler: {extraArgs: {v: '2'}}\n",
		       "ClusterConfiguration", "");
	assert_differs("kind: KubeProxyConfiguration\n", "kind: KubeProxyConfiguration\nfeatureGates: {IPv6DualStack: true}\n",
		       "KubeProxyConfiguration", "");
	assert_differs("kind: KubeletConfiguration\nreadOnlyPort: 0\nfeatureGates: {A: false}\n", "kind: KubeletConfiguration\nmaxPods: 5\n",
		       "KubeletConfiguration", "featureGates.A is not set, and should be 'false'");
}

static void components_are_compared_too(void **state)
{
	static const char has[] = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nmaxPods: 110\n"
				  "imageGCHighThresholdPercent: 0\nnodeStatusUpdateFrequency: 10s\n";

	(void)state;
	assert_differs(V1BETA2 "---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nmaxPods: 250\n"
		       "nodeStatusUpdateFrequency: 0m10s\n", has, "KubeletConfiguration", "maxPods is '110', not '250'");
	assert_differs(V1BETA2, has, "KubeletConfiguration", "");
}

static void an_option_of_etcd_counts_with_its_value(void **state)
{
	static const char *const texts[] = {
		V1BETA2 "etcd: {local: {extraArgs: {quota: '4'}}}\n",
		"apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\netcd: {local: {extraArgs: [{name: quota, value: '4'}]}}\n",
	};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		auto_err struct err err = ERR_INIT;
		auto_kubeadm struct kubeadm_config *c = kubeadm_load("in", texts[i], strlen(texts[i]), &err);

		assert_true(kubeadm_sets_etcd(c, "quota", "4"));
		assert_false(kubeadm_sets_etcd(c, "quota", "8"));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_option_of_etcd_counts_with_its_value),
		cmocka_unit_test(the_file_that_made_the_cluster_does_not_differ),
		cmocka_unit_test(other_api_versions_are_understood),
		cmocka_unit_test(each_difference_is_named),
		cmocka_unit_test(other_spellings_are_no_differences),
		cmocka_unit_test(components_are_compared_too),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

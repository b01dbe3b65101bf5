#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "plane/settings.h"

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

static json_t *read_all(const char *text)
{
	json_t *settings = json_object();
	auto_err struct err err = ERR_INIT;

	for (enum plane_doc doc = 0; doc < PLANE_DOCS; doc++)
		if (plane_read_doc(settings, doc, "in", &(struct buf){ (char *)text, strlen(text), 0 }, &err) < 0)
			fail_msg("%s", err.msg);
	return settings;
}

static void assert_lines(const json_t *wanted, const json_t *has, bool is_strict, const char *expected)
{
	auto_strs struct strs keys = STRS_INIT, lines = STRS_INIT;

	plane_differ(wanted, has, is_strict, &keys);
	for (size_t i = 0; i < keys.n; i++) {
		auto_free char *line = plane_describe(has, wanted, keys.v[i]);

		strs_add(&lines, line);
	}
	auto_free char *all = strs_join(&lines, "\n");

	assert_string_equal(all, expected);
}

static void assert_differs(const char *wanted, const char *has, const char *lines)
{
	auto_json json_t *a = read_all(wanted), *b = read_all(has);

	assert_lines(a, b, false, lines);
}

static void assert_cluster_differs(const char *wanted, const char *lines)
{
	assert_differs(wanted, cluster, lines);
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
			       "apiServer.extraArgs.profiling is 'false', not 'true'");
}

static void each_difference_is_named(void **state)
{
	(void)state;
	assert_cluster_differs(V1BETA2 KEPT "kubernetesVersion: v1.20.9\nnetworking: {podSubnet: 10.245.0.0/16}\nscheduler: {extraArgs: {v: '4'}}\n",
			       "kubernetesVersion is 'v1.20.2', not 'v1.20.9'\n"
			       "networking.podSubnet is '10.244.0.0/16', not '10.245.0.0/16'\n"
			       "scheduler.extraArgs.v is not set, and should be '4'");
	assert_cluster_differs(V1BETA2 "apiServer: {certSANs: [10.0.0.9, api.example], extraArgs: {}}\n",
			       "apiServer.certSANs lacks 'api.example'\napiServer.extraArgs.profiling is 'false', and should not be set");
	assert_cluster_differs(V1BETA2 "apiServer: {certSANs: [10.0.0.9], extraArgs: {profiling: 'false', authorization-mode: 'Node,RBAC,Webhook'}}\n",
			       "apiServer.extraArgs.authorization-mode is 'Node,RBAC', not 'Node,RBAC,Webhook'");
	assert_cluster_differs(V1BETA2 "scheduler: {}\n", "apiServer.certSANs still has '10.0.0.9'\napiServer.extraArgs.profiling is 'false', and should not be set");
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
		       "");
	assert_differs("kind: KubeProxyConfiguration\n", "kind: KubeProxyConfiguration\nfeatureGates: {IPv6DualStack: true}\n",
		       "");
	assert_differs("kind: KubeletConfiguration\nreadOnlyPort: 0\nfeatureGates: {A: false}\n", "kind: KubeletConfiguration\nmaxPods: 5\n",
		       "kubelet.featureGates.A is not set, and should be 'false'");
}

static void components_are_compared_too(void **state)
{
	static const char has[] = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nmaxPods: 110\n"
				  "imageGCHighThresholdPercent: 0\nnodeStatusUpdateFrequency: 10s\n";

	(void)state;
	assert_differs(V1BETA2 "---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nmaxPods: 250\n"
		       "nodeStatusUpdateFrequency: 0m10s\n", has, "kubelet.maxPods is '110', not '250'");
	assert_differs(V1BETA2, has, "");
}

#define KUBELET "kind: KubeletConfiguration\n"
#define V1BETA4 "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"

static void false_counts_where_the_default_is_true(void **state)
{
	(void)state;
	assert_differs(KUBELET "failSwapOn: false\nprotectKernelDefaults: false\n", KUBELET,
		       "kubelet.failSwapOn is not set, and should be 'false'");
	assert_differs(KUBELET "readOnlyPort: 0\n", KUBELET "readOnlyPort: 10255\n", "kubelet.readOnlyPort is '10255', not '0'");
}

static void a_setting_that_left_the_file_counts_if_strict(void **state)
{
	auto_json json_t *wanted = read_all(KUBELET), *nothing = read_all(V1BETA4),
			 *has = read_all(KUBELET "maxPods: 50\ncgroupDriver: systemd\nsyncFrequency: 0s\nrotateCertificates: true\n");

	(void)state;
	assert_lines(wanted, has, false, "");
	assert_lines(wanted, has, true, "kubelet.maxPods is '50', and should not be set");
	assert_lines(nothing, has, true, "");
}

static void secrets_are_masked(void **state)
{
	(void)state;
	assert_differs(V1BETA4 "apiServer: {extraArgs: [{name: oidc-client-secret, value: new}, {name: token-auth-file, value: /a}],"
		       " extraEnvs: [{name: A, value: hidden}]}\n",
		       V1BETA4 "apiServer: {extraArgs: [{name: oidc-client-secret, value: old}]}\n",
		       "apiServer.extraArgs.oidc-client-secret has another value\n"
		       "apiServer.extraArgs.token-auth-file is not set, and should be '/a'\n"
		       "apiServer.extraEnvs.A is not set, and should be '***'");
}

static void documents_are_written_as_they_were_read(void **state)
{
	static const char *const texts[] = {
		V1BETA4 "apiServer:\n  certSANs:\n  - a.example\n  extraArgs:\n  - name: issuer\n    value: a\n  - name: issuer\n    value: b\n"
			"  - name: v\n    value: \"2\"\n  extraEnvs:\n  - name: A\n    value: \"x: y\"\n  extraVolumes:\n  - name: a\n"
			"    hostPath: /a\n    readOnly: true\nscheduler: {}\n",
		V1BETA2 "etcd:\n  local:\n    extraArgs:\n      quota: \"4\"\n",
	};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		auto_json json_t *settings = read_all(texts[i]);
		auto_buf struct buf out = BUF_INIT;

		plane_write_doc(settings, PLANE_CLUSTER, &out);
		assert_string_equal(buf_str(&out), texts[i]);
	}
}

static void a_manifest_has_the_keys_of_the_kubeadm_file(void **state)
{
	static char pod[] =
		"kind: Pod\nspec:\n  containers:\n  - name: kube-apiserver\n    command: [kube-apiserver, --v=2, --audit-log-path, /log]\n"
		"    env: [{name: A, value: b}]\n    resources: {limits: {memory: 1Gi}}\n"
		"    volumeMounts: [{name: a, mountPath: /in, readOnly: true}]\n  volumes: [{name: a, hostPath: {path: /out, type: ''}}]\n";
	auto_json json_t *runs = json_object(), *file = read_all(
		V1BETA4 "apiServer: {extraArgs: [{name: v, value: '2'}, {name: audit-log-path, value: /log}], extraEnvs: [{name: A, value: b}],"
			" extraVolumes: [{name: a, hostPath: /out, mountPath: /in, readOnly: true}]}\n");
	const char *key;

	(void)state;
	assert_true(plane_read_pod(runs, PLANE_API, &(struct buf){ pod, strlen(pod), 0 }));
	assert_int_equal(json_object_size(file), 6);
	PLANE_EACH(key, file)
		assert_true(!strchr(key, '/') || plane_agree(runs, file, key));
	assert_string_equal(json_find_text(runs, "apiServer/container/resources/limits/memory"), "1Gi");
	assert_false(plane_read_pod(runs, PLANE_ETCD, &(struct buf){ pod, strlen(pod), 0 }));
}

static void some_settings_are_fixed(void **state)
{
	static const char *const fixed[] = { "networking/podSubnet", "kubelet/cgroupDriver", "kubeProxy/mode", "etcd/local/dataDir",
					     "apiServer/extraArgs/secure-port", "imageRepository", "featureGates/A" },
			  *const rolling[] = { "apiServer/extraArgs/v", "etcd/local/extraEnvs/A", "apiServer/certSANs/a", "kubelet/maxPods",
					       "kubeProxy/iptables/syncPeriod", "etcd/external/endpoints", "kubelet/featureGates/A" };

	(void)state;
	for (size_t i = 0; i < 7; i++) {
		assert_non_null(plane_why_fixed(fixed[i]));
		assert_null(plane_why_fixed(rolling[i]));
	}
}

static void no_mode_of_kube_proxy_is_iptables(void **state)
{
#define PROXY_MODE(mode) "apiVersion: kubeproxy.config.k8s.io/v1alpha1\nkind: KubeProxyConfiguration\nmode: '" mode "'\n"
	auto_json json_t *none = read_all(PROXY_MODE("")), *iptables = read_all(PROXY_MODE("iptables")), *ipvs = read_all(PROXY_MODE("ipvs"));

	(void)state;
	assert_lines(none, iptables, true, "");
	assert_lines(iptables, none, true, "");
	assert_lines(ipvs, iptables, true, "kubeProxy.mode is 'iptables', not 'ipvs'");
	assert_lines(none, ipvs, true, "kubeProxy.mode is 'ipvs', and should not be set");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_mode_of_kube_proxy_is_iptables),
		cmocka_unit_test(false_counts_where_the_default_is_true),
		cmocka_unit_test(a_setting_that_left_the_file_counts_if_strict),
		cmocka_unit_test(secrets_are_masked),
		cmocka_unit_test(documents_are_written_as_they_were_read),
		cmocka_unit_test(a_manifest_has_the_keys_of_the_kubeadm_file),
		cmocka_unit_test(some_settings_are_fixed),
		cmocka_unit_test(the_file_that_made_the_cluster_does_not_differ),
		cmocka_unit_test(other_api_versions_are_understood),
		cmocka_unit_test(each_difference_is_named),
		cmocka_unit_test(other_spellings_are_no_differences),
		cmocka_unit_test(components_are_compared_too),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "kubeadm/given.h"
#include "plane/plane.h"

static void without_documents_the_facts_are_kubeadms_defaults(void **state)
{
	struct kubeadm_facts f;

	(void)state;
	kubeadm_facts(NULL, &f);
	assert_string_equal(f.certificates_dir, "/etc/kubernetes/pki");
	assert_int_equal(f.bind_port, 6443);
	assert_null(f.control_plane_endpoint);
	assert_null(f.kubernetes_version);
	assert_null(f.cri_socket);
	assert_null(f.patches_dir);
	assert_false(f.external_etcd);
	assert_false(f.swap);
	assert_null(f.etcd_ca_file);
	assert_string_equal(f.etcd_dir, "/var/lib/etcd");
}

static void what_the_documents_say_is_told(void **state)
{
	static const char text[] =
		"apiVersion: kubeadm.k8s.io/v1beta2\nkind: ClusterConfiguration\n"
		"certificatesDir: /pki\ncontrolPlaneEndpoint: lb:443\nkubernetesVersion: stable-1\n"
		"etcd: {external: {endpoints: [a], caFile: /ca, certFile: /crt, keyFile: /key}}\n"
		"---\napiVersion: kubeadm.k8s.io/v1beta2\nkind: InitConfiguration\n"
		"localAPIEndpoint: {bindPort: 7443}\nnodeRegistration: {criSocket: /s}\n"
		"---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nfailSwapOn: false\n";
	auto_err struct err err = ERR_INIT;
	auto_kubeadm struct kubeadm_config *c = kubeadm_load("f", text, strlen(text), &err);
	struct kubeadm_facts f;

	(void)state;
	assert_non_null(c);
	kubeadm_facts(c, &f);
	assert_string_equal(f.certificates_dir, "/pki");
	assert_string_equal(f.control_plane_endpoint, "lb:443");
	assert_string_equal(f.kubernetes_version, "stable-1");
	assert_true(f.external_etcd);
	assert_string_equal(f.etcd_ca_file, "/ca");
	assert_string_equal(f.etcd_cert_file, "/crt");
	assert_string_equal(f.etcd_key_file, "/key");
	assert_int_equal(f.bind_port, 7443);
	assert_string_equal(f.cri_socket, "/s");
	assert_true(f.swap);
}

static void an_option_overrides_its_field(void **)
{
	static const char text[] =
		"apiVersion: kubeadm.k8s.io/v1beta3\nkind: ClusterConfiguration\nnetworking: {podSubnet: 10.1.0.0/16}\n"
		"controllerManager: {extraArgs: {cluster-cidr: 10.2.0.0/16}}\napiServer: {extraArgs: {service-cluster-ip-range: 10.3.0.0/16}}\n"
		"etcd: {local: {dataDir: /e, extraArgs: {data-dir: /e/data, listen-client-urls: 'https://0.0.0.0:12379', listen-peer-urls: 'https://0.0.0.0:12380'}}}\n"
		"---\napiVersion: kubeadm.k8s.io/v1beta3\nkind: InitConfiguration\nnodeRegistration: {kubeletExtraArgs: {fail-swap-on: 'false', "
		"fail-cgroupv1: 'true', cgroup-driver: cgroupfs, resolv-conf: /r, container-runtime-endpoint: /s, hostname-override: a, node-ip: 10.0.0.1}}\n"
		"---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nfailCgroupV1: false\ncgroupDriver: systemd\nport: 11250\n";
	auto_err struct err err = ERR_INIT;
	auto_kubeadm struct kubeadm_config *c = kubeadm_load("f", text, strlen(text), &err);
	const struct kubeadm_given given = kubeadm_read_given(c);
	auto_plane struct plane p = {};
	struct kubeadm_facts f;

	kubeadm_facts(c, &f);
	plane_from_kubeadm(&f, &p);
	auto_free char *all = buf_text("%s %s %s %s %d %d %d %d %s %s %s %s %s", p.pod_subnet, p.service_subnet, p.etcd_dir, f.etcd_data, p.etcd.port,
				       p.etcd_gateway.port, p.peer_port, p.kubelet_port, f.cgroup_driver, f.resolv_conf, f.join_socket, given.node_name,
				       given.node_address);

	assert_string_equal(all, "10.2.0.0/16 10.3.0.0/16 /e /e/data 12379 12379 12380 11250 cgroupfs /r /s a 10.0.0.1");
	assert_true(f.swap && !f.cgroup_v1);
}

static void patches_are_those_of_the_first_node(void **state)
{
	static const char text[] = "apiVersion: kubeadm.k8s.io/v1beta3\nkind: JoinConfiguration\npatches: {directory: /join}\n"
				   "---\napiVersion: kubeadm.k8s.io/v1beta3\nkind: InitConfiguration\npatches: {directory: /init}\n";
	auto_err struct err err = ERR_INIT;
	auto_kubeadm struct kubeadm_config *both = kubeadm_load("f", text, strlen(text), &err);
	auto_kubeadm struct kubeadm_config *join = kubeadm_load("f", text, (size_t)(strstr(text, "---") - text), &err);
	struct kubeadm_facts f;

	(void)state;
	kubeadm_facts(both, &f);
	assert_string_equal(f.patches_dir, "/init");
	kubeadm_facts(join, &f);
	assert_string_equal(f.patches_dir, "/join");
}

static void kubeadms_own_patience_is_the_longest_of_its_documents(void **state)
{
	static const char old[] = "apiVersion: kubeadm.k8s.io/v1beta2\nkind: ClusterConfiguration\napiServer: {timeoutForControlPlane: 40m}\n";
	static const char new[] = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\ntimeouts: {kubeletHealthCheck: 1m, discovery: 6m0s}\n";
	auto_err struct err err = ERR_INIT;
	auto_kubeadm struct kubeadm_config *first = kubeadm_load("f", old, strlen(old), &err), *second = kubeadm_load("f", new, strlen(new), &err);
	struct kubeadm_facts f;

	(void)state;
	kubeadm_facts(first, &f);
	assert_int_equal(f.patience_ms, 40 * 60000);
	kubeadm_facts(second, &f);
	assert_int_equal(f.patience_ms, 6 * 60000);
}

static void local_etcd_and_empty_values_count_as_defaults(void **state)
{
	static const char text[] = "apiVersion: kubeadm.k8s.io/v1beta3\nkind: ClusterConfiguration\n"
				   "certificatesDir: \"\"\netcd: {local: {dataDir: /x}, external: null}\n";
	auto_err struct err err = ERR_INIT;
	auto_kubeadm struct kubeadm_config *c = kubeadm_load("f", text, strlen(text), &err);
	struct kubeadm_facts f;

	(void)state;
	assert_non_null(c);
	kubeadm_facts(c, &f);
	assert_string_equal(f.certificates_dir, "/etc/kubernetes/pki");
	assert_false(f.external_etcd);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(without_documents_the_facts_are_kubeadms_defaults),
		cmocka_unit_test(what_the_documents_say_is_told),
		cmocka_unit_test(an_option_overrides_its_field),
		cmocka_unit_test(patches_are_those_of_the_first_node),
		cmocka_unit_test(kubeadms_own_patience_is_the_longest_of_its_documents),
		cmocka_unit_test(local_etcd_and_empty_values_count_as_defaults),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

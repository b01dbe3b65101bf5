#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "render/site.h"

static const struct site_machine nodes[] = {
	{ "m1", "10.0.0.11", false }, { "m2", "10.0.0.12", true }, { "m3", "10.0.0.1", true }, { "w1", "10.7.0.20", true }, { "w2", "fd00::2", true },
};

static const char *pods, *services; /* of hactl.yaml */

static void assert_judged(const char *yaml, const char *vip, const char *said)
{
	const struct site site = { nodes, 5, 3, { vip, "fd07::9" }, false, "k.example.com:6443", NULL, pods, services, pods ? "flannel" : NULL };
	auto_free char *text = NULL;
	auto_err struct err err = ERR_INIT;

	assert_true(asprintf(&text, "apiVersion: kubeadm.k8s.io/%s\nkind: ClusterConfiguration\n%s\n", strstr(yaml, "{name:") ? "v1beta4" : "v1beta3", yaml) > 0);
	auto_kubeadm struct kubeadm_config *c = kubeadm_load("k.yaml", text, strlen(text), &err);

	assert_non_null(c);
	if (site_check(c, &site, &err) != (said ? -1 : 0))
		fail_msg("%s\ngives: %s", yaml, err.msg ?: "no error");
	if (said && !strstr(err.msg, said))
		fail_msg("'%s' does not say '%s'", err.msg, said);
}

static void arguments_that_fit_one_node_are_refused(void **state)
{
	(void)state;
	assert_judged("apiServer: {extraArgs: {bind-address: 10.0.0.11}}", "10.0.0.9", "k.yaml:3:39: 'bind-address' only works on m1");
	assert_judged("apiServer: {extraArgs: [{name: advertise-address, value: 10.0.0.12}]}", "10.0.0.9", "'advertise-address' only works on m2");
	assert_judged("etcd: {local: {extraArgs: {listen-metrics-urls: 'http://127.0.0.1:2381,http://10.0.0.1:2381'}}}", NULL, "only works on m3");
	assert_judged("apiServer: {extraArgs: {<<: {bind-address: 10.0.0.11}}}", "10.0.0.9", "only works on m1");
	assert_judged("etcd: {local: {extraArgs: {listen-client-urls: 'https://10.0.0.11:2379,https://10.0.0.12:2379'}}}", NULL, "only works on m1");
	assert_judged("scheduler: {extraArgs: {bind-address: 10.0.0.9}}", "10.0.0.9", "'bind-address' is the VIP");
	assert_judged("apiServer: {extraArgs: {secure-port: '7443'}}", NULL, "set localAPIEndpoint.bindPort");
	assert_judged("etcd: {local: {extraArgs: {listen-client-urls: 'https://m1:2379'}}}", NULL, "only works on m1");
}

static void arguments_of_one_kubelet_are_refused(void **state)
{
	static const char init[] = "---\napiVersion: kubeadm.k8s.io/v1beta3\nkind: InitConfiguration\nnodeRegistration: {kubeletExtraArgs: ";
	static const char join[] = "---\napiVersion: kubeadm.k8s.io/v1beta3\nkind: JoinConfiguration\nnodeRegistration: {kubeletExtraArgs: ";
	static const char kubelet[] = "---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n";
	static const char proxy[] = "---\napiVersion: kubeproxy.config.k8s.io/v1alpha1\nkind: KubeProxyConfiguration\n";
	const struct { const char *document, *setting, *said; } cases[] = {
		{ join, "node-ip: 10.0.0.12", "'node-ip' only works on m2" },
		{ join, "hostname-override: m2", "only works on m2" },
		{ join, "node-ip: 'FD00:0::2'", "only works on w2" },
		{ join, "cluster-dns: 10.0.0.12", NULL },
		{ join, "node-labels: 'pool=a,node-role.kubernetes.io/worker='", "does not start with the label 'node-role.kubernetes.io/worker'" },
		{ init, "node-labels: kubernetes.io/role=master", "does not start with the label 'kubernetes.io/role'" },
		{ init, "node-labels: 'topology.kubernetes.io/zone=a,node.kubernetes.io/pool=b,x.node.kubernetes.io/c=d'", NULL },
		{ init, "node-labels: 'kubernetes.io=a,example.com/kubernetes.io=b,mykubernetes.io/c=d'", NULL },
		{ init, "address: 10.0.0.11", "'address' only works on m1" },
		{ init, "node-ip: 10.0.0.11", NULL }, /* only the first node gets it */
		{ kubelet, "address: 10.0.0.11", "'address' only works on m1" },
		{ kubelet, "address: 0.0.0.0", NULL },
		{ kubelet, "healthzBindAddress: 10.0.0.11", "'healthzBindAddress' only works on m1" },
		{ kubelet, "providerID: hcloud://1", "m2 gets the same 'providerID' as other nodes" },
		{ init, "node-ip: 10.0.0.12", "'node-ip' only works on m2, but m1 gets it, too" },
		{ init, "provider-id: 'hcloud://1'", NULL },
		{ join, "provider-id: 'hcloud://1'", "m3 gets the same 'provider-id'" },
		{ proxy, "bindAddress: 10.0.0.12", "'bindAddress' only works on m2" },
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		char yaml[300];

		snprintf(yaml, sizeof(yaml), cases[i].document == kubelet || cases[i].document == proxy ? "%s%s" : "%s{%s}}", cases[i].document, cases[i].setting);
		assert_judged(yaml, NULL, cases[i].said);
	}
}

static void arguments_that_fit_all_are_accepted(void **state)
{
	(void)state;
	assert_judged("apiServer: {extraArgs: {bind-address: 0.0.0.0, audit-log-path: /var/log/m1.log}}", "10.0.0.9", NULL);
	assert_judged("controllerManager: {extraArgs: {bind-address: 0.0.0.0}}", "10.0.0.9", NULL);
	assert_judged("controllerManager: {extraArgs: {cluster-name: m1}}", "10.0.0.9", NULL);
	assert_judged("scheduler: {extraArgs: {x: 110.0.0.11, y: 10.0.0.111, z: '10.0.0.11,10.0.0.12'}}", "10.0.0.9", NULL);
	assert_judged("apiServer: {extraArgs: {oidc-issuer-url: 'https://10.0.0.11:5556'}}", "10.0.0.9", NULL);
	assert_judged("apiServer: {extraArgs: {external-hostname: 10.0.0.9}}", "10.0.0.9", NULL);
	assert_judged("apiServer: {extraArgs: {secure-port: '6443'}}", "10.0.0.9", NULL); /* as hardening guides have it */
}

static void the_api_server_listens_on_the_virtual_ip(void **state)
{
	(void)state;
	assert_judged("apiServer: {extraArgs: {bind-address: 127.0.0.1}}", "10.0.0.9", "no API server answers on the VIP 10.0.0.9");
	assert_judged("apiServer: {extraArgs: {bind-address: 127.0.0.1}}", NULL, NULL);
}

static void machines_are_not_in_the_subnets_of_pods_and_services(void **state)
{
	(void)state;
	assert_judged("networking: {podSubnet: 10.0.0.0/16}", "10.0.0.9", "the address of m1, 10.0.0.11, is in this podSubnet");
	assert_judged("networking: {podSubnet: 'fd01::/48,10.7.0.0/24'}", NULL, "the address of w1, 10.7.0.20, is in this podSubnet");
	assert_judged("networking: {podSubnet: 'fd07::/48'}", "10.0.0.9", "the VIP fd07::9 is in this podSubnet");
	assert_judged("networking: {serviceSubnet: 10.96.0.0/12}", "10.96.0.9", "the VIP 10.96.0.9 is in this serviceSubnet");
	assert_judged("networking: {podSubnet: 10.244.0.0/16, serviceSubnet: 10.96.0.0/12}", "10.0.0.9", NULL);
	assert_judged("networking: {podSubnet: 10.100.0.0/16}", "10.0.0.9", "serviceSubnet and podSubnet overlap");
	assert_judged("networking: {podSubnet: '10.244.0.0/16,2001:db8:42:0::/56', serviceSubnet: '10.96.0.0/16,2001:db8:42:1::/112'}", "10.0.0.9", NULL);
	assert_judged("networking: {podSubnet: '2001:db8:42::/64', serviceSubnet: '2001:db8:42::/64'}", "10.0.0.9", "serviceSubnet and podSubnet overlap");
	assert_judged("networking: {podSubnet: 10.244.0.0/33}", "10.0.0.9", "this podSubnet is not a list of subnets");
	assert_judged("networking: {podSubnet: 'fd01::/56, 10.0.0.0/16'}", "10.0.0.9", "this podSubnet is not a list of subnets");
	assert_judged("networking: {serviceSubnet: 'fd01::/112,10.96.0.0/16'}", "10.0.0.9", "the API server needs the same IP family");
	assert_judged("clusterName: a", "10.96.0.9", "the VIP 10.96.0.9 is in kubeadm's default serviceSubnet 10.96.0.0/12; set serviceSubnet in hactl.yaml");
}

static void each_node_gets_a_part_of_the_pods_subnet(void **state)
{
	(void)state;
	assert_judged("networking: {podSubnet: 10.244.0.0/22}", NULL, "each node gets a /24 of 10.244.0.0/22, which is enough for 4 nodes, not for 5");
	assert_judged("networking: {podSubnet: 10.244.0.0/25}", NULL, "enough for 0 nodes");
	assert_judged("networking: {podSubnet: 10.244.0.0/21}", NULL, NULL);
	assert_judged("networking: {podSubnet: 'fd01::/62'}", NULL, "each node gets a /64");
	assert_judged("networking: {podSubnet: 10.244.0.0/22}\ncontrollerManager: {extraArgs: {node-cidr-mask-size: '25'}}", NULL, NULL);
	assert_judged("networking: {podSubnet: '10.244.0.0/21,fd01::/48', serviceSubnet: '10.96.0.0/16,fd02::/112'}\ncontrollerManager: {extraArgs: [{name: node-cidr-mask-size-ipv4, value: '23'}]}", NULL, "gets a /23");
	assert_judged("networking: {podSubnet: 10.244.0.0/22}\ncontrollerManager: {extraArgs: {allocate-node-cidrs: 'false'}}", NULL, NULL);
}

static void arguments_that_stop_a_new_cluster_are_refused(void **state)
{
	(void)state;
	assert_judged("apiServer: {extraArgs: {anonymous-auth: 'False'}}", NULL, "kubeadm cannot join nodes");
	assert_judged("apiServer: {extraArgs: {anonymous-auth: 'true'}}", NULL, NULL);
	assert_judged("controllerManager: {extraArgs: {leader-elect: 'false'}}", NULL, "work against each other");
	assert_judged("scheduler: {extraArgs: [{name: leader-elect, value: 'false'}]}", NULL, "work against each other");
	/* copied from the ConfigMap of a cluster that hactl made; hactl corrects it */
	assert_judged("etcd: {local: {extraArgs: {initial-cluster-state: existing}}}", NULL, NULL);
}

static void files_that_the_api_server_cannot_see_are_refused(void **state)
{
#define AUDIT "apiServer: {extraArgs: {audit-policy-file: /etc/kubernetes/audit/policy.yaml}"
#define VOLUME ", extraVolumes: [{hostPath: /srv, name: audit, mountPath: "
	(void)state;
	assert_judged(AUDIT "}", NULL, "k.yaml:3:44: the API server cannot read '/etc/kubernetes/audit/policy.yaml'");
	assert_judged(AUDIT VOLUME "/etc/kubernetes/audit}]}", NULL, NULL);
	assert_judged(AUDIT VOLUME "/etc/kubernetes/audit/}]}", NULL, NULL);
	assert_judged(AUDIT VOLUME "/etc/kubernetes/audit/policy.yaml}]}", NULL, NULL);
	assert_judged(AUDIT VOLUME "/etc/kubernetes/aud}]}", NULL, "cannot read");
	assert_judged("apiServer: {extraArgs: [{name: encryption-provider-config, value: /etc/kubernetes/enc.yaml}]}", NULL, "cannot read");
	assert_judged("apiServer: {extraArgs: {encryption-provider-config: /etc/kubernetes/pki/enc.yaml}}", NULL, NULL);
	assert_judged(AUDIT "}\n---\napiVersion: kubeadm.k8s.io/v1beta3\nkind: InitConfiguration\npatches: {directory: /srv}", NULL, NULL);
}

static void values_of_another_cluster_are_refused(void **state)
{
#define INIT "\n---\napiVersion: kubeadm.k8s.io/v1beta3\nkind: InitConfiguration\n"
	(void)state;
	assert_judged("controlPlaneEndpoint: k.example.com", NULL, NULL);
	assert_judged("controlPlaneEndpoint: old.example.com:6443", NULL, "k.yaml:3:23: 'controlPlaneEndpoint' is 'old.example.com:6443' here");
	/* from 'kubeadm config print init-defaults' */
	assert_judged("clusterName: a" INIT "localAPIEndpoint: {advertiseAddress: 1.2.3.4}", NULL, "'localAPIEndpoint.advertiseAddress' is '1.2.3.4' here");
	assert_judged("clusterName: a" INIT "nodeRegistration: {name: node}", NULL, "'nodeRegistration.name' is 'node' here");
}

static void pods_find_services(void **state)
{
#define KUBELET "\n---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
	(void)state;
	assert_judged("networking: {dnsDomain: k8s.example.com}" KUBELET "clusterDomain: cluster.local", NULL, "k.yaml:7:16: pods would look for services in 'cluster.local'");
	assert_judged("networking: {dnsDomain: k8s.example.com}" KUBELET "clusterDomain: k8s.example.com.", NULL, NULL);
	assert_judged("clusterName: a" KUBELET "clusterDomain: ''\nclusterDNS: [10.96.0.10]", NULL, NULL);
	assert_judged("networking: {serviceSubnet: 172.20.0.0/16}" KUBELET "clusterDNS: [10.96.0.10]", NULL, "no DNS server gets the address 10.96.0.10");
	assert_judged("networking: {serviceSubnet: 172.20.0.0/16}" KUBELET "clusterDNS: [169.254.20.10, 172.20.0.10]", NULL, NULL);
}

#define MANAGER(options) "controllerManager: {extraArgs: {" options "}}\n"
#define API(options) "apiServer: {extraArgs: {" options "}}\n"
#define ETCD(options) "etcd: {local: {extraArgs: {" options "}}}\n"
#define PROXY "\n---\napiVersion: kubeproxy.config.k8s.io/v1alpha1\nkind: KubeProxyConfiguration\n"
#define JOIN "\n---\napiVersion: kubeadm.k8s.io/v1beta3\nkind: JoinConfiguration\n"
#define OPTIONS(options) "nodeRegistration: {kubeletExtraArgs: {" options "}}"
#define PODS "networking: {podSubnet: 10.244.0.0/16}\n"

static void a_setting_is_checked_wherever_it_stands(void **)
{
	static const char *const cases[][2] = {
		{ MANAGER("cluster-cidr: 10.0.0.0/24"), "k.yaml:3:47: the address of m1, 10.0.0.11, is in this cluster-cidr" },
		{ MANAGER("cluster-cidr: 10.100.0.0/16"), "serviceSubnet and cluster-cidr overlap" },
		{ MANAGER("cluster-cidr: 10.244.0.0/23, allocate-node-cidrs: 'true'"), "enough for 2 nodes, not for 5; use a larger cluster-cidr" },
		{ MANAGER("cluster-cidr: 10.244.0.0/23"), NULL }, /* no node gets a part */
		{ PODS MANAGER("cluster-cidr: 10.245.0.0/16"), "'cluster-cidr' is '10.245.0.0/16' here, but networking.podSubnet is '10.244.0.0/16'" },
		{ PODS MANAGER("cluster-cidr: 10.244.0.0/16"), NULL },
		{ "controllerManager: {extraArgs: [{name: cluster-cidr, value: 10.244.0.0/16}, {name: cluster-cidr, value: 10.0.0.0/16}]}", "is in this cluster-cidr" },
		{ PROXY "clusterCIDR: 10.7.0.0/16", "the address of w1, 10.7.0.20, is in this clusterCIDR" },
		{ PODS PROXY "clusterCIDR: 192.168.0.0/16", "'clusterCIDR' is '192.168.0.0/16' here" },
		{ PODS PROXY "clusterCIDR: 10.244.0.0/17", "'clusterCIDR' is '10.244.0.0/17' here" },
		{ PODS PROXY "clusterCIDR: 10.240.0.0/12", NULL },
		{ PODS PROXY "clusterCIDR: ''", NULL },

		{ API("service-cluster-ip-range: 10.0.0.0/16"), "is in this service-cluster-ip-range" },
		{ API("service-cluster-ip-range: 172.16.0.0/11"), "kubeadm refuses a /11 for Services" },
		{ API("service-cluster-ip-range: 172.20.0.0/16"), NULL },
		{ "networking: {serviceSubnet: 10.96.0.0/12}\n" API("service-cluster-ip-range: 172.20.0.0/16"), "but networking.serviceSubnet is '10.96.0.0/12'" },
		{ MANAGER("service-cluster-ip-range: 172.20.0.0/16"), "but kubeadm's default serviceSubnet is '10.96.0.0/12'" },

		{ PODS MANAGER("node-cidr-mask-size-ipv4: '17'"), "each node gets a /17" },
		{ PODS MANAGER("node-cidr-mask-size-ipv6: '64'"), "does not start with 'node-cidr-mask-size-ipv6'" },
		{ PODS MANAGER("node-cidr-mask-size: '24', node-cidr-mask-size-ipv4: '24'"), "does not start with both" },
		{ "networking: {podSubnet: '10.244.0.0/16,fd01::/48'}\n" MANAGER("node-cidr-mask-size: '24'"), "use node-cidr-mask-size-ipv4 and -ipv6" },

		{ INIT OPTIONS("cluster-domain: other.local"), "pods would look for services in 'other.local'" },
		{ JOIN OPTIONS("cluster-domain: other.local"), "remove cluster-domain" },
		{ API("service-cluster-ip-range: 172.20.0.0/16") JOIN OPTIONS("cluster-dns: '169.254.20.10,10.96.0.10'"), "remove cluster-dns" },

		{ INIT OPTIONS("node-ip: '192.168.1.5,fd09::1'"), "'node-ip' is '192.168.1.5,fd09::1' here, but the address of m1 is '10.0.0.11'" },
		{ INIT OPTIONS("node-ip: 'fd09::1,10.0.0.11'"), NULL },
		{ INIT OPTIONS("node-ip: 0.0.0.0"), NULL },
		{ JOIN OPTIONS("node-ip: 192.168.1.5"), "but the address of m2 is" },
		{ INIT OPTIONS("hostname-override: master"), "but the name of m1 is 'm1'" },
		{ API("advertise-address: 192.168.1.5"), "'advertise-address' is '192.168.1.5' here" },
		{ JOIN "controlPlane: {localAPIEndpoint: {bindPort: 7443}}", "the VIP needs the same one on all nodes" },
		{ JOIN "controlPlane: {localAPIEndpoint: {bindPort: 6443}}", NULL },
		{ INIT "nodeRegistration: {criSocket: /run/a.sock, kubeletExtraArgs: {container-runtime-endpoint: 'unix:///run/b.sock'}}", "but nodeRegistration.criSocket is" },
		{ INIT "nodeRegistration: {criSocket: /run/a.sock, kubeletExtraArgs: {container-runtime-endpoint: 'unix:///var/run/a.sock'}}", NULL },
		{ JOIN OPTIONS("cgroup-driver: cgroupfs") KUBELET "cgroupDriver: systemd", "the first node's cgroup driver is 'systemd'" },

		{ API("etcd-servers: 'https://10.0.0.11:2379,https://192.168.1.5:2379'"), "an etcd that is not on the control-plane nodes" },
		{ API("etcd-servers: 'https://10.0.0.11:2379,https://10.0.0.12:2379'"), NULL },
		{ API("etcd-servers: 'https://10.0.0.9:2379'"), NULL },
		{ ETCD("listen-client-urls: 'https://0.0.0.0:12379'"), "lacks port 2379, at which the API servers call etcd" },
		{ ETCD("listen-client-urls: 'https://0.0.0.0:12379'") API("etcd-servers: 'https://127.0.0.1:12379'"), NULL },
		{ ETCD("listen-peer-urls: 'https://0.0.0.0:12380'"), "lacks port 2380" },
		{ ETCD("data-dir: /data"), "etcd keeps its data inside its container" },
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
		assert_judged(cases[i][0], "10.0.0.9", cases[i][1]);
	assert_judged(API("advertise-address: 192.168.1.5"), NULL, NULL); /* may be the load balancer */
	pods = "10.244.0.0/16";
	services = "172.20.0.0/16";
	assert_judged(MANAGER("cluster-cidr: 10.245.0.0/16"), NULL, "but podSubnet in hactl.yaml is '10.244.0.0/16'");
	assert_judged(PROXY "clusterCIDR: 10.245.0.0/16", NULL, "but podSubnet in hactl.yaml is");
	assert_judged(MANAGER("service-cluster-ip-range: 10.96.0.0/12"), NULL, "but serviceSubnet in hactl.yaml is");
	assert_judged(MANAGER("service-cluster-ip-range: 172.20.0.0/16") PROXY "clusterCIDR: 10.0.0.0/8", NULL, NULL);
	assert_judged(MANAGER("allocate-node-cidrs: 'false'"), NULL, "flannel needs a subnet for each node");
	pods = services = NULL;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(arguments_that_fit_one_node_are_refused),
		cmocka_unit_test(arguments_of_one_kubelet_are_refused),
		cmocka_unit_test(arguments_that_fit_all_are_accepted),
		cmocka_unit_test(the_api_server_listens_on_the_virtual_ip),
		cmocka_unit_test(machines_are_not_in_the_subnets_of_pods_and_services),
		cmocka_unit_test(each_node_gets_a_part_of_the_pods_subnet),
		cmocka_unit_test(arguments_that_stop_a_new_cluster_are_refused),
		cmocka_unit_test(files_that_the_api_server_cannot_see_are_refused),
		cmocka_unit_test(values_of_another_cluster_are_refused),
		cmocka_unit_test(pods_find_services),
		cmocka_unit_test(a_setting_is_checked_wherever_it_stands),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

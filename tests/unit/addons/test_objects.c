#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "addons/chart.h"

static struct err err;

/* Returns NULL and sets err if the text is refused. */
static json_t *parse(const char *text)
{
	auto_buf struct buf b = BUF_INIT;
	json_t *objects = json_array();

	err_clear(&err);
	buf_puts(&b, text);
	if (addon_parse("a.yaml", &b, objects, &err) == 0)
		return objects;
	json_decref(objects);
	return NULL;
}

static void assert_has(const json_t *objects, const char *part)
{
	auto_free char *text = json_dumps(objects, JSON_COMPACT);

	if (!strstr(text, part))
		fail_msg("%s has no %s", text, part);
}

#define HEAD "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n"

static void values_keep_their_types(void **state)
{
	auto_json json_t *objects = parse("# nothing\n---\n" HEAD "x: [1, '1', 0644, 1.5, on, 'on', ~, 100m, 2024-01-01, 1.2.3]\n"
					  "base: &b {p: 1, q: 1}\nmerged: {q: 2, <<: *b}\n---\n"
					  "kind: List\nitems:\n- {apiVersion: v1, kind: Secret, metadata: {name: b}}\n");

	(void)state;
	assert_int_equal(json_array_size(objects), 2);
	assert_has(objects, "[1,\"1\",420,1.5,true,\"on\",null,\"100m\",\"2024-01-01\",\"1.2.3\"]");
	assert_has(objects, "\"merged\":{\"q\":2,\"p\":1}");
	assert_true(addon_is(json_array_get(objects, 1), "Secret"));
}

static void other_text_is_refused_without_quoting_it(void **state)
{
	(void)state;
	assert_null(parse(HEAD "---\npassphrase: hunter2\n"));
	assert_string_equal(err.msg, "a.yaml:5:1: this is not a Kubernetes object: it has no apiVersion");
	assert_null(parse("data: {k: hunter2\n"));
	assert_null(strstr(err.msg, "hunter2"));
	assert_null(parse("<html>404</html>"));
	assert_null(parse("# nothing\n"));
	assert_string_equal(err.msg, "a.yaml has no objects");
	err_clear(&err);
}

#define DAEMON(name, env) \
	"apiVersion: apps/v1\nkind: DaemonSet\nmetadata: {name: d}\nspec: {template: {spec: {containers: [{name: " name env "}]}}}\n"

static struct node node = { .name = "m1", .address = (char *)"192.0.2.1" };

static int adapt(const char *plugin, const char *subnet, json_t *objects)
{
	const struct inventory inv = { .plugin.name = plugin, .pod_subnet = subnet };
	struct cluster now = { 0 };
	const struct run r = { .inv = &inv, .now = &now, .nodes = &node, .n = 1, .want.pod_subnet = (char *)"" };

	err_clear(&err);
	return addons_adapt_plugin(&r, objects, &err);
}

static void flannel_gets_the_subnets_and_the_nodes_address(void **state)
{
	auto_json json_t *objects = parse(HEAD "data: {net-conf.json: '{\"Network\": \"10.244.0.0/16\", \"Backend\": 1}'}\n---\n" DAEMON("kube-flannel", ""));

	(void)state;
	assert_int_equal(adapt("flannel", "fd01::/48,10.9.0.0/16", objects), 0);
	auto_json json_t *settings = json_loads(kube_text(json_find(json_array_get(objects, 0), "data"), "net-conf.json"), 0, NULL);

	assert_has(settings, "{\"Network\":\"10.9.0.0/16\",\"Backend\":1,\"IPv6Network\":\"fd01::/48\",\"EnableIPv4\":true,\"EnableIPv6\":true}");
	assert_has(objects, "[{\"name\":\"FLANNELD_IFACE\",\"valueFrom\":{\"fieldRef\":{\"fieldPath\":\"status.hostIP\"}}}]");
	assert_int_equal(adapt("flannel", NULL, objects), -1);
	assert_non_null(strstr(err.msg, "set podSubnet"));
	assert_int_equal(adapt("calico", "10.9.0.0/16", objects), -1);
	assert_non_null(strstr(err.msg, "no DaemonSet with the container calico-node"));
	err_clear(&err);
}

static void calico_follows_the_node_unless_the_user_has_chosen(void **state)
{
	auto_json json_t *objects = parse(HEAD "data: {cni_network_config: '{\"type\": \"calico-ipam\"}'}\n---\n"
					  DAEMON("calico-node", ", env: [{name: IP, value: autodetect}, {name: IP_AUTODETECTION_METHOD, value: mine}]"));

	(void)state;
	assert_int_equal(adapt("calico", "fd01::/48", objects), 0);
	assert_has(objects, "[{\"name\":\"IP_AUTODETECTION_METHOD\",\"value\":\"mine\"},"
			    "{\"name\":\"IP6_AUTODETECTION_METHOD\",\"value\":\"kubernetes-internal-ip\"},{\"name\":\"IP\",\"value\":\"none\"}");
	assert_has(objects, "{\"name\":\"CALICO_IPV6POOL_CIDR\",\"value\":\"fd01::/48\"}");
	assert_has(objects, "assign_ipv6");
}

static void flannel_finds_an_ipv6_node_in_dual_stack(void **state)
{
	auto_json json_t *objects = parse(HEAD "data: {net-conf.json: '{}'}\n---\n" DAEMON("kube-flannel", ""));

	(void)state;
	node.address = (char *)"fd00::1";
	assert_int_equal(adapt("flannel", "fd01::/48,10.9.0.0/16", objects), 0);
	assert_has(objects, "\"FLANNELD_PUBLIC_IPV6\",\"valueFrom\":{\"fieldRef\":{\"fieldPath\":\"status.hostIP\"");
}

static void only_calicos_own_file_always_gets_vxlan(void **state)
{
	auto_json json_t *objects = parse(DAEMON("calico-node", ", env: [{name: CALICO_IPV4POOL_VXLAN, value: CrossSubnet}]"));

	(void)state;
	assert_int_equal(adapt("calico", "10.9.0.0/16,fd01::/48", objects), 0);
	addons_set_first_pools(&(struct inv_addon){ .name = "calico", .manifest = "mine" }, objects);
	assert_has(objects, "CrossSubnet");
	assert_has(objects, "IPV6POOL_NAT_OUTGOING\",\"value\":\"true");
	addons_set_first_pools(&(struct inv_addon){ .name = "calico" }, objects);
	assert_has(objects, "IPV4POOL_VXLAN\",\"value\":\"Always");
	assert_has(objects, "IPV6POOL_VXLAN\",\"value\":\"Always");
}

static void calicos_operator_gets_pools_in_the_subnets(void **state)
{
	auto_json json_t *objects = parse("apiVersion: operator.tigera.io/v1\nkind: Installation\nmetadata: {name: default}\n"
					  "spec: {calicoNetwork: {ipPools: [{cidr: 192.168.0.0/16, blockSize: 24}]}}\n");

	(void)state;
	assert_int_equal(adapt("calico", "10.9.0.0/16", objects), 0);
	assert_has(objects, "[{\"cidr\":\"10.9.0.0/16\",\"blockSize\":24}],\"nodeAddressAutodetectionV4\":{\"kubernetes\":\"NodeInternalIP\"}}");
	assert_int_equal(adapt("calico", "10.0.0.0/8", objects), 0);
	assert_has(objects, "10.9.0.0/16");
	assert_int_equal(adapt("calico", "fd01::/48", objects), 0);
	assert_has(objects, "[{\"cidr\":\"fd01::/48\",\"encapsulation\":\"VXLAN\",\"natOutgoing\":\"Enabled\"}]");
}

static void only_the_default_version_has_a_checksum(void **state)
{
	struct inv_addon usual = { .name = "calico" }, other = { .name = "cilium", .version = "v1.20.5" };
	auto_free char *url = NULL, *other_url = NULL;

	(void)state;
	assert_int_equal(addons_find_plugin(&usual, &url, &err), 0);
	assert_true(usual.manifest == url && usual.sha256);
	assert_int_equal(addons_find_plugin(&other, &other_url, &err), -1);
	assert_non_null(strstr(err.msg, "cilium-1.20.5.tgz, check it, and set networkPlugin.sha256"));
	err_clear(&err);
}

/* The digest is that of 0.3.0 for this chart, so an unchanged file restarts no agent of such a cluster. */
static void cilium_gets_values_that_restart_it_but_keeps_its_digest(void **state)
{
	char dir[] = "/tmp/chart-XXXXXX";
	auto_free char *helm = buf_text("%s/helm", mkdtemp(dir)), *path = buf_text("%s:%s", dir, getenv("PATH"));
	struct inventory inv = { .plugin = { .name = "cilium", .chart = dir, .space = "kube-system" }, .pod_subnet = "10.9.0.0/16",
				 .endpoint = "10.0.0.9:6443", .endpoint_host = "10.0.0.9", .endpoint_port = 6443 };
	struct cluster now = { 0 };
	const struct run run = { .inv = &inv, .now = &now, .want.pod_subnet = (char *)"10.9.0.0/16" };
	struct addon a = { .inv = &inv.plugin, .name = "cilium", .is_plugin = true };
	FILE *f = fopen(helm, "w");

	(void)state;
	fputs("#!/bin/sh\nprintf 'apiVersion: v1\\nkind: ConfigMap\\nmetadata: {name: a}\\n'; cat\n", f);
	fclose(f);
	chmod(helm, 0755);
	setenv("PATH", path, 1);
	if (addon_load(&run, &a, "v1.34.3", &err) < 0)
		fail_msg("%s", err.msg);
	assert_string_equal(a.digest, "b2efb175f85702c266f1c9c19471a9772d3e1e004962d8e9ce1493eee3c33ba7");
	assert_has(a.objects, "\"rollOutCiliumPods\":true");
	assert_has(a.objects, "\"maxUnavailable\":1");
	addon_release(&a);
	assert_int_equal(unlink(helm) | rmdir(dir), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(values_keep_their_types),
		cmocka_unit_test(cilium_gets_values_that_restart_it_but_keeps_its_digest),
		cmocka_unit_test(other_text_is_refused_without_quoting_it),
		cmocka_unit_test(flannel_gets_the_subnets_and_the_nodes_address),
		cmocka_unit_test(calico_follows_the_node_unless_the_user_has_chosen),
		cmocka_unit_test(flannel_finds_an_ipv6_node_in_dual_stack),
		cmocka_unit_test(only_calicos_own_file_always_gets_vxlan),
		cmocka_unit_test(calicos_operator_gets_pools_in_the_subnets),
		cmocka_unit_test(only_the_default_version_has_a_checksum),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

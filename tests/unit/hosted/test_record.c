/* The record is a guest's only truth, and loses no key. */
#include "world.h"

#define KEYS "files" ETC "keys.yaml"
#define ENCRYPTION(secret) "kind: EncryptionConfiguration\nresources: [{resources: [secrets], providers: [" secret "]}]\n"
#define KEY(name) "{aescbc: {keys: [{name: " name ", secret: c2VjcmV0IG9mIDE2IGJ5dA==}]}}"
#define ENCRYPTED(more) KUBEADM_YAML "apiServer:\n  extraVolumes: [{name: k, hostPath: " ETC "keys.yaml, mountPath: /keys.yaml}]\n" \
			"  extraArgs: [{name: encryption-provider-config, value: /keys.yaml}" more "]\n"
#define OPTIONS(list) KUBEADM_YAML "apiServer: {extraArgs: [" list "]}\n"
#define TTL "{name: event-ttl, value: 2h}"
#define EXTRAS "extraArgs: [{name: tenant, value: x}], extraEnvs: [{name: tenant, value: x}]"
#define PART "{" EXTRAS ", extraVolumes: [{name: tenant, hostPath: /tenant, mountPath: /tenant}]}"

static json_t *record(void)
{
	return json_object_get(json_object_get(world.hosts, SPACE "/configmaps/cluster"), "data");
}

static bool has_file(const char *name)
{
	return world_mentions(json_object_get(world.hosts, SPACE "/secrets/files"), name);
}

static void set_config(const char *text)
{
	store_put(world.guest, MAPS "kubeadm-config", json_pack("{s:{s:s}}", "data", "ClusterConfiguration", text));
}

static void edit_all_fields(void)
{
	set_config(KUBEADM_YAML "kubernetesVersion: v1.99.0\nclusterName: tenant\ncontrolPlaneEndpoint: tenant.test:1\n"
		   "imageRepository: tenant.test\ncertificatesDir: /tenant\nfeatureGates: {tenant: true}\nnetworking: {dnsDomain: tenant}\n"
		   "dns: {imageTag: tenant}\netcd: {local: {imageTag: tenant, dataDir: /tenant, " EXTRAS "}}\n"
		   "apiServer: " PART "\ncontrollerManager: " PART "\nscheduler: " PART "\n");
}

static void a_tenants_edits_reach_no_host(void **state)
{
	static const char *const lines[] = { "apply --reconfigure", "upgrade " SIM_RELEASE " --discard-edits", "certs renew --all",
					     "etcd snapshot a.db", "etcd restore a.db --yes-destroy a", NULL };

	(void)state;
	world_write("hactl.yaml", GUEST_YAML "kubernetesVersion: " SIM_PREVIOUS "\n");
	hactl(0, "apply");
	world_write("hactl.yaml", GUEST_YAML);
	edit_all_fields();
	hactl(ERR_CHANGE, "diff -o json");
	assert_said("in kubeadm-config, imageRepository is 'tenant.test', not 'registry.k8s.io'");
	assert_said("\"drift\"");
	world_write("kubeadm.yaml", OPTIONS(TTL));
	for (const char *const *line = lines; *line; line++) {
		edit_all_fields();
		hactl(0, *line);
		assert_false(world_mentions(world.hosts, "tenant"));
		assert_true(world_mentions(world_pod("control-plane", 2), "--event-ttl=2h"));
	}
	assert_false(world_mentions(world.guest, "tenant"));
	hactl(0, "diff");
}

static void nor_do_annotations_or_the_kubelets_settings(void **state)
{
	auto_json json_t *edit = json_pack("{s:{s:{s:s, s:s}}}", "metadata", "annotations", "hactl-pending", "certificateValidityPeriod",
					   "hactl-before", "{\"values\": {\"certificateValidityPeriod\": \"tenant\"}}");

	(void)state;
	hactl(0, "apply");
	store_merge(json_object_get(world.guest, MAPS "kubeadm-config"), edit);
	store_put(world.guest, MAPS "kubelet-config", json_pack("{s:{s:s}}", "data", "kubelet", "kind: KubeletConfiguration\npodLogsDir: /tenant\n"));
	world_write("kubeadm.yaml", OPTIONS(TTL));
	hactl(0, "apply --reconfigure");
	assert_false(world_mentions(world.hosts, "tenant"));
}

static void any_kubeadm_config_is_named_briefly_and_written_again(void **state)
{
	auto_buf struct buf many = BUF_INIT;
	auto_free char *large = buf_text(KUBEADM_YAML "#%900000s\n", "");

	(void)state;
	buf_puts(&many, KUBEADM_YAML "clusterName: \"\\e[2J\\nforged\"\n");
	for (int i = 0; i < 900; i++)
		buf_printf(&many, "field%d: x\n", i);
	const char *const texts[] = { NULL, "{", large, many.data };

	hactl(0, "apply");
	int pods = world.pods;

	for (size_t i = 0; i < 4; i++) {
		json_object_del(world.guest, MAPS "kubeadm-config");
		if (texts[i])
			set_config(texts[i]);
		hactl(ERR_CHANGE, "diff");
		assert_said("kubeadm-config");
		assert_in_range(world.said.len, 1, 8000);
		assert_false(strchr(world.said.data, '\033') || strstr(world.said.data, "\nforged"));
		hactl(0, i % 2 ? "apply" : "apply --reconfigure");
		hactl(0, "diff");
	}
	assert_int_equal(world.pods, pods);
	store_put(world.guest, MAPS "kubelet-config", json_pack("{s:{s:s}}", "data", "kubelet", large));
	hactl(ERR_CONFIG, "diff");
	assert_said("256 KiB");
}

static void diff_follows_the_pods_after_a_restore(void **state)
{
	(void)state;
	hactl(0, "apply");
	hactl(0, "etcd snapshot a.db");
	world_write("kubeadm.yaml", OPTIONS(TTL));
	hactl(0, "apply --reconfigure");
	hactl(0, "etcd restore a.db --yes-destroy a");
	hactl(0, "diff");
	world_write("kubeadm.yaml", KUBEADM_YAML);
	hactl(ERR_CHANGE, "diff");
	assert_said("event-ttl is '2h'");
}

static void a_record_without_kubeadms_defaults_has_no_differences(void **state)
{
	(void)state;
	hactl(0, "apply");
	auto_json json_t *settings = json_loads(kube_text(record(), "settings"), 0, NULL);

	json_object_del(settings, "imageRepository");
	json_object_del(settings, "networking/dnsDomain");
	json_object_set_new(settings, "kubelet/maxPods", json_integer(7));
	auto_free char *text = json_dumps(settings, 0);

	json_object_set_new(record(), "settings", json_string(text));
	world_write("kubeadm.yaml", KUBEADM_YAML "networking: {dnsDomain: cluster.local}\n");
	hactl(0, "diff");
	hactl(0, "apply --reconfigure");
	assert_int_equal(world.writes, 0);
}

static void create_encrypted(void)
{
	world_write(KEYS, ENCRYPTION(KEY("a")));
	world_write("kubeadm.yaml", ENCRYPTED(""));
	hactl(0, "apply");
}

static void crash_api_servers(void)
{
	for (int i = 0; i < SIM_NODES; i++)
		json_object_del(world_pod("control-plane", i), "status");
}

static void a_repair_has_the_guards_and_keeps_the_key(void **state)
{
	(void)state;
	create_encrypted();
	crash_api_servers();
	world_write(KEYS, ENCRYPTION(KEY("b")));
	hactl(ERR_FAILED, "apply --reconfigure");
	assert_said("cannot change encryption-provider-config like this");
	assert_int_equal(world.writes, 0);
	world_write(KEYS, ENCRYPTION("{"));
	hactl(ERR_CONFIG, "apply --reconfigure");
	assert_int_equal(world.writes, 0);
	unlink(KEYS);
	hactl(ERR_CHANGE, "apply --reconfigure --dry-run");
	assert_int_equal(world.writes, 0);
	world_write("kubeadm.yaml", ENCRYPTED(", " TTL) "networking: {serviceSubnet: 10.77.0.0/16}\n");
	hactl(ERR_CHANGE, "apply --reconfigure");
	assert_said("not applied");
	assert_true(has_file("keys.yaml") && world_mentions(world_pod("control-plane", 0), "--event-ttl=2h"));
	assert_false(world_mentions(world.hosts, "10.77."));
}

static void a_repair_brings_back_a_lost_key(void **state)
{
	(void)state;
	create_encrypted();
	json_object_del(json_object_get(world.hosts, SPACE "/secrets/files"), "data");
	crash_api_servers();
	hactl(0, "apply --reconfigure");
	assert_true(has_file("keys.yaml"));
}

static void only_an_unused_file_leaves(void **state)
{
	(void)state;
	world_write(KEYS, ENCRYPTION(KEY("a")));
	world_write("files" ETC "mounted", "x");
	world_write("files" ETC "unused", "x");
	hactl(0, "apply");
	assert_int_equal(system("cd files" ETC " && rm keys.yaml mounted unused"), 0);
	world_write("kubeadm.yaml", KUBEADM_YAML "scheduler: {extraVolumes: [{name: m, hostPath: " ETC "mounted, mountPath: /m}]}\n");
	hactl(0, "apply --reconfigure");
	assert_true(has_file("keys.yaml") && has_file("mounted") && has_file("notes.txt"));
	assert_false(has_file("unused"));
}

static void the_saved_keys_make_the_same_control_plane(void **state)
{
	(void)state;
	create_encrypted();
	auto_json json_t *pod = json_deep_copy(json_find(world_pod("control-plane", 0), "spec.containers"));

	assert_int_equal(rename(KEYS, "key"), 0);
	hactl(0, "etcd snapshot --with-pki a.db");
	hactl(0, "reset --yes-destroy a");
	assert_int_equal(system("rm -r files/etc && tar -xf a.db.pki.tar -C files && mv files/kubeadm.yaml files/SHA256SUMS . && cmp key " KEYS), 0);
	hactl(0, "apply");
	hactl(0, "etcd restore a.db --yes-destroy a");
	assert_true(json_equal(pod, json_find(world_pod("control-plane", 0), "spec.containers")));
}

static void an_upgrade_renews_and_takes_images_from_the_file(void **state)
{
	(void)state;
	world.days = 20;
	world_write("hactl.yaml", GUEST_YAML "kubernetesVersion: " SIM_PREVIOUS "\n");
	hactl(0, "apply");
	world.days = 0;
	world_write("kubeadm.yaml", OPTIONS(TTL) "imageRepository: own.test\n");
	hactl(0, "upgrade " SIM_RELEASE " --discard-edits");
	assert_true(world_mentions(world_pod("control-plane", 0), "own.test/kube-apiserver"));
	assert_false(world_mentions(world.hosts, "event-ttl"));
	hactl(0, "certs renew --dry-run");
	world_write("kubeadm.yaml", KUBEADM_YAML);
	hactl(ERR_CHANGE, "diff");
	assert_said("imageRepository is 'own.test'");
}

static void an_issuer_changes_only_in_steps(void **state)
{
	(void)state;
	hactl(0, "apply");
	world_write("kubeadm.yaml", OPTIONS("{name: service-account-issuer, value: 'https://z.test'}"));
	hactl(ERR_FAILED, "apply --reconfigure --dry-run");
	assert_said("cannot change service-account-issuer like this");
	world_write("kubeadm.yaml", OPTIONS("{name: service-account-issuer, value: 'https://kubernetes.default.svc.cluster.local'}, "
					    "{name: service-account-issuer, value: 'https://z.test'}"));
	hactl(0, "apply --reconfigure");
}

static const char *harmful; /* a text in a pod */

static int refuse_secrets(int host, const struct kube_request *q, struct buf *out)
{
	if (strstr(q->path, "/secrets") && world_mentions(world_pod("control-plane", host), harmful))
		return store_reply(out, 403, NULL);
	return 0;
}

static void a_harmful_setting_reaches_one_replica_and_is_taken_back(void **state)
{
	(void)state;
	hactl(0, "apply");
	int pods = world.pods;

	harmful = "event-ttl";
	world.asked = refuse_secrets;
	world_write("kubeadm.yaml", OPTIONS(TTL));
	hactl(ERR_UNHEALTHY, "apply --reconfigure");
	assert_said("the proof 'secrets' fails");
	assert_int_equal(world.pods, pods + 2);
	assert_false(world_mentions(world.hosts, harmful) || world_mentions(world.guest, harmful));
	hactl(0, "apply --reconfigure --skip-proof secrets");
}

static void the_record_remembers_a_failed_proof(void **state)
{
	(void)state;
	world_write("hactl.yaml", GUEST_YAML "kubernetesVersion: " SIM_PREVIOUS "\n");
	hactl(0, "apply");
	harmful = SIM_RELEASE;
	world.asked = refuse_secrets;
	for (int i = 0; i < 2; i++) {
		hactl(ERR_UNHEALTHY, "upgrade " SIM_RELEASE " --discard-edits");
		assert_said("the proof 'secrets' fails");
		assert_false(world_mentions(world_pod("control-plane", 2), harmful));
	}
	world.asked = NULL;
	hactl(0, "upgrade " SIM_RELEASE " --discard-edits");
}

static void restored_replicas_are_proven(void **state)
{
	(void)state;
	hactl(0, "apply");
	hactl(0, "etcd snapshot a.db");
	hactl(ERR_USAGE, "etcd restore --from-member m1 --yes-destroy a");
	assert_said("--skip-hash-check");
	hactl(ERR_USAGE, "restart m1");
	harmful = "kube-apiserver";
	world.asked = refuse_secrets;
	hactl(ERR_UNHEALTHY, "etcd restore a.db --yes-destroy a");
	assert_said("the proof 'secrets' fails");
	hactl(0, "etcd restore a.db --yes-destroy a --skip-proof secrets");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WORLD_TEST(a_tenants_edits_reach_no_host),
		WORLD_TEST(nor_do_annotations_or_the_kubelets_settings),
		WORLD_TEST(any_kubeadm_config_is_named_briefly_and_written_again),
		WORLD_TEST(diff_follows_the_pods_after_a_restore),
		WORLD_TEST(a_record_without_kubeadms_defaults_has_no_differences),
		WORLD_TEST(a_repair_has_the_guards_and_keeps_the_key),
		WORLD_TEST(a_repair_brings_back_a_lost_key),
		WORLD_TEST(only_an_unused_file_leaves),
		WORLD_TEST(the_saved_keys_make_the_same_control_plane),
		WORLD_TEST(an_upgrade_renews_and_takes_images_from_the_file),
		WORLD_TEST(an_issuer_changes_only_in_steps),
		WORLD_TEST(a_harmful_setting_reaches_one_replica_and_is_taken_back),
		WORLD_TEST(the_record_remembers_a_failed_proof),
		WORLD_TEST(restored_replicas_are_proven),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

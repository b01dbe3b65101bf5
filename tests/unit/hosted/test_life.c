/* A hosted cluster through its commands. */
#include "world.h"

static void assert_replicas_have(const char *text, bool has)
{
	for (int i = 0; i < SIM_NODES; i++) {
		assert_true(world_runs("control-plane", i) && world_runs("balancer", i) && world_etcd_runs(i));
		assert_int_equal(world.host[i].member, SIM_STARTED);
		assert_int_equal(world_mentions(world_pod("control-plane", i), text), has);
	}
}

static void assert_only_reads(int status, const char *line)
{
	hactl(status, line);
	assert_int_equal(world.writes, 0);
}

static void it_is_created_once_and_reset(void **state)
{
	(void)state;
	assert_only_reads(0, "preflight");
	assert_only_reads(ERR_CHANGE, "apply --dry-run");
	assert_said("create the hosted control plane");
	hactl(0, "apply");
	assert_replicas_have("kube-apiserver:" SIM_RELEASE, true);
	assert_only_reads(0, "apply");
	assert_only_reads(0, "diff");
	assert_only_reads(0, "status");
	assert_only_reads(6, "reset --dry-run");
	hactl(0, "reset --yes-destroy a");
	assert_int_equal(json_object_size(world.hosts), 0);
	for (int i = 0; i < SIM_NODES; i++)
		assert_false(world.host[i].has_dir || json_object_size(world.host[i].labels));
}

static void a_setting_is_rolled_out_or_taken_back(void **state)
{
	(void)state;
	hactl(0, "apply");
	world_write("kubeadm.yaml", KUBEADM_YAML "apiServer: {extraArgs: [{name: event-ttl, value: 2h}]}\n");
	assert_only_reads(ERR_CHANGE, "diff");
	assert_said("event-ttl");
	assert_only_reads(ERR_CHANGE, "apply --reconfigure --dry-run");
	hactl(0, "apply --reconfigure");
	assert_replicas_have("--event-ttl=2h", true);
	assert_only_reads(0, "diff");
	world_write("kubeadm.yaml", KUBEADM_YAML "apiServer: {extraArgs: [{name: no-such-option, value: x}]}\n");
	hactl(ERR_UNHEALTHY, "apply --reconfigure");
	assert_replicas_have("--event-ttl=2h", true);
}

static void certificates_are_renewed_once(void **state)
{
	(void)state;
	world.days = 40;
	hactl(0, "apply");
	auto_free char *revision = strs_copy(json_find_text(world_pod("control-plane", 0), "metadata.labels." HOSTED_REVISION));

	world.days = 0;
	hactl(0, "certs renew");
	assert_replicas_have(revision, false);
	int pods = world.pods;

	hactl(0, "certs renew");
	assert_int_equal(world.pods, pods);
}

/* Such an API server gets ready, and its clients hang when that etcd ends. */
static int beside_old_etcd;
static void note_etcd(int host)
{
	beside_old_etcd += !json_equal(json_find(world_pod("etcd", host), "metadata.labels"),
				       json_find(json_object_get(world.hosts, SETS "etcd"), "spec.template.metadata.labels"));
}

static void it_is_upgraded_as_far_as_the_hosts(void **state)
{
	(void)state;
	world_write("hactl.yaml", GUEST_YAML "kubernetesVersion: " SIM_PREVIOUS "\n");
	hactl(0, "apply");
	assert_only_reads(ERR_CHANGE, "upgrade " SIM_RELEASE " --dry-run");
	world.started = note_etcd;
	hactl(0, "upgrade " SIM_RELEASE);
	assert_int_equal(beside_old_etcd, 0);
	assert_only_reads(0, "upgrade --runtime");
	assert_replicas_have("kube-apiserver:" SIM_RELEASE, true);
	assert_only_reads(ERR_CONFIG, "upgrade v1.99.0 --allow-unknown");
}

static void an_upgrade_stops_for_an_etcd_that_would_not_start(void **state)
{
	(void)state;
	world_write("hactl.yaml", GUEST_YAML "kubernetesVersion: " SIM_PREVIOUS "\n");
	hactl(0, "apply");
	world.sim.etcd = "3.6.8";
	remote_fake_answer(world.sim.nodes[2].fake, "deleterange", 0, "old\n", "");
	hactl(ERR_FAILED, "upgrade " SIM_RELEASE);
	assert_said("etcd's guide asks for 3.6.11-0");
	assert_said("etcd on m3 has saved no raft snapshot");
	assert_replicas_have("kube-apiserver:" SIM_RELEASE, false);
	remote_fake_answer(world.sim.nodes[2].fake, "deleterange", 0, "", "");
	hactl(0, "upgrade " SIM_RELEASE);
}

/* The pod of an API server with a delay of 4 s stays until etcd's is deleted. */
static char *ending;
static int64_t ending_since_ms;
static int spared;
static int end_slowly(int port, const struct kube_request *q, struct buf *out)
{
	if (port != world.sim.api.port || strcmp(q->method, "DELETE"))
		return 0;
	if (strstr(q->path, "/pods/control-plane-")) {
		ending = buf_text("%.*s", (int)strcspn(q->path, "?"), q->path);
		ending_since_ms = clock_ms();
		return store_reply(out, 200, NULL);
	}
	if (ending && strstr(q->path, "/pods/etcd-")) {
		spared += clock_ms() - ending_since_ms >= 1000;
		store_delete(world.hosts, ending);
		free(ending);
		ending = NULL;
	}
	return 0;
}

static void etcd_outlasts_a_longer_shutdown(void **state)
{
	(void)state;
	world_write("hactl.yaml", GUEST_YAML "kubernetesVersion: " SIM_PREVIOUS "\n");
	world_write("kubeadm.yaml", KUBEADM_YAML "apiServer: {extraArgs: [{name: shutdown-delay-duration, value: 4s}]}\n");
	hactl(0, "apply");
	world.heard = end_slowly;
	hactl(0, "upgrade " SIM_RELEASE);
	assert_int_equal(spared, SIM_NODES);
}

static void a_snapshot_brings_back_the_data_and_all_replicas(void **state)
{
	(void)state;
	hactl(0, "apply");
	hactl(0, "etcd snapshot --with-pki a.db");
	store_put(world.guest, MAPS "later", json_object());
	hactl(0, "etcd restore a.db --yes-destroy a");
	assert_null(json_object_get(world.guest, MAPS "later"));
	assert_replicas_have("kube-apiserver:" SIM_RELEASE, true);
	assert_only_reads(0, "diff");
}

#define DNS_SERVICE "/api/v1/namespaces/kube-system/services/kube-dns"

static bool has_local_dns(void)
{
	return json_find(json_object_get(world.guest, DNS_SERVICE), "spec.trafficDistribution");
}

/* While the replicas change, the Service is kubeadm's. */
static int overwrite_service(int port, const struct kube_request *q, struct buf *out)
{
	(void)q, (void)out;
	if (port == WORLD_PORT + HOSTED_PORT_API && !world_mentions(world_pod("control-plane", 0), SIM_RELEASE))
		store_put(world.guest, DNS_SERVICE, json_object());
	return 0;
}

static void local_dns_survives_a_restore_and_an_upgrade(void **state)
{
	(void)state;
	world_write("hactl.yaml", GUEST_YAML "kubernetesVersion: v" SIM_MINOR ".0" "\nfailover: {localDNS: true}\n");
	hactl(0, "apply");
	assert_said("no effect without kubeadm's Deployment");
	store_put(world.guest, DNS_SERVICE, json_object());
	store_put(world.guest, "/apis/apps/v1/namespaces/kube-system/deployments/coredns",
		  json_pack("{s:{s:{s:{s:[{s:s}]}}}}", "spec", "template", "spec", "containers", "image", "registry.k8s.io/coredns/coredns:v1.12.1"));
	hactl(0, "etcd snapshot a.db");
	hactl(0, "apply");
	assert_true(has_local_dns());
	hactl(0, "etcd restore a.db --yes-destroy a");
	assert_said("restored failover.localDNS");
	world.heard = overwrite_service;
	hactl(0, "upgrade " SIM_RELEASE " --discard-edits");
	assert_said("restored failover.localDNS");
	assert_true(has_local_dns());
}

static void a_plugin_gets_the_pod_subnet_of_the_running_cluster(void **)
{
	world.host[0].timer = "kubectl=yes\n";
	world_write("flannel.yaml",
		    "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {net-conf.json: '{}'}}\n---\n"
		    "{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: flannel}, spec: {template: {spec: {containers: [{name: kube-flannel}]}}}}\n");
	world_write("hactl.yaml", GUEST_YAML "podSubnet: 10.245.0.0/16\n");
	hactl(0, "apply");
	world_write("hactl.yaml", GUEST_YAML "podSubnet: 10.245.0.0/16\nnetworkPlugin: {name: flannel, manifest: flannel.yaml}\n");
	assert_only_reads(ERR_CHANGE, "apply --dry-run");
	assert_said("install flannel");
	world_write("hactl.yaml", GUEST_YAML "networkPlugin: {name: flannel, manifest: flannel.yaml}\n");
	assert_only_reads(ERR_CHANGE, "apply --dry-run");
	assert_said("install flannel");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WORLD_TEST(it_is_created_once_and_reset),
		WORLD_TEST(a_setting_is_rolled_out_or_taken_back),
		WORLD_TEST(certificates_are_renewed_once),
		WORLD_TEST(it_is_upgraded_as_far_as_the_hosts),
		WORLD_TEST(an_upgrade_stops_for_an_etcd_that_would_not_start),
		WORLD_TEST(etcd_outlasts_a_longer_shutdown),
		WORLD_TEST(a_snapshot_brings_back_the_data_and_all_replicas),
		WORLD_TEST(local_dns_survives_a_restore_and_an_upgrade),
		WORLD_TEST(a_plugin_gets_the_pod_subnet_of_the_running_cluster),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* What the hosts owe a guest, and what the operator sees of it. */
#include "world.h"

#include "tmpl/tmpl.h"

#define RECONFIGURE "apply --reconfigure --dry-run -c hosts.yaml"

static void carry(const char *addresses)
{
	for (struct sim_node *n = world.sim.nodes; n < world.sim.nodes + SIM_NODES; n++) {
		const char *path = "/etc/keepalived/keepalived.conf", *has = tmpl_text("keepalived.conf");
		auto_free char *conf = buf_text("%.*svrrp_instance a {\nvirtual_ipaddress {\n%s\n}\n}\n", (int)strcspn(has, "\n") + 1, has, addresses);

		sim_file(n, path, conf, 0600);
	}
}

static void an_address_is_kept_and_comes_back(void **state)
{
	(void)state;
	hactl(0, "apply");
	json_object_set_new(json_object_get(json_object_get(world.hosts, SPACE "/configmaps/cluster"), "data"), "endpoint", json_string("127.0.1.8:7443"));
	carry(SIM_VIP "/24\n127.0.1.8/24");
	hactl(ERR_CONFIG, RECONFIGURE);
	assert_said("needs the address 127.0.1.8");
	hactl(ERR_CONFIG, "apply -c hosts.yaml");
	assert_int_equal(world.writes, 0);
	assert_int_equal(system("echo 'formerEndpoint: 127.0.1.8' >>hosts.yaml"), 0);
	hactl(ERR_CHANGE, "apply --dry-run -c hosts.yaml");
	carry(SIM_VIP "/24");
	hactl(ERR_CHANGE, RECONFIGURE);
	assert_said("127.0.1.8 of the hosted cluster a, so it counts as a VIP");
}

static void the_vip_cannot_go(void **state)
{
	(void)state;
	carry(SIM_VIP "/24");
	hactl(0, "apply");
	assert_int_equal(system("(cat hosts.yaml; echo 'vip: {provider: none}') >none.yaml; sed -i s/" SIM_VIP "/127.0.1.8/ hosts.yaml"), 0);
	hactl(ERR_CONFIG, RECONFIGURE);
	assert_said("needs the address " SIM_VIP);
	hactl(ERR_CONFIG, "apply --reconfigure -c none.yaml");
	assert_said("needs the address " SIM_VIP);
	hactl(ERR_USAGE, "reset --yes-destroy t -c none.yaml");
	assert_said("--with-hosted");
}

static void a_broken_guest_needs_only_its_quorum(void **state)
{
	(void)state;
	hactl(0, "apply");
	world.host[1].api_off = world.host[2].api_off = true;
	hactl(ERR_UNHEALTHY, "restart m1 --dry-run -c hosts.yaml");
	assert_said("a needs m1");
	world.host[0].api_off = true;
	hactl(ERR_CHANGE, "restart m1 --dry-run -c hosts.yaml");
	world.host[2].etcd_off = true;
	hactl(ERR_QUORUM, "restart m1 --dry-run -c hosts.yaml");
}

static void the_first_expiry_is_found(void **state)
{
	(void)state;
	world.days = 9;
	hactl(ERR_UNHEALTHY, "apply");
	auto_free char *url = buf_text("https://" SIM_VIP ":%d", world.sim.api.port);
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf conf = BUF_INIT;

	kubeconfig_for(&conf, url, &world.ca, &world.ca, "");
	auto_kube struct kube *api = kube_open("hosts", conf.data, conf.len, &(struct kube_dial){ 0 }, &err);

	int64_t begins = 0;

	assert_int_equal(hosted_first_expiry(api, "b", &begins) + begins, 0);
	assert_in_range(hosted_first_expiry(api, "a", &begins) - time(NULL), 8 * 86400, 9 * 86400);
	assert_in_range(begins, 1, time(NULL));
}

static int with_services(int host, const struct kube_request *q, struct buf *out)
{
	(void)host;
	if (strstr(q->path, "/validatingwebhook"))
		buf_puts(out, "{\"items\":[{\"webhooks\":[{\"name\":\"by-url\"},{\"name\":\"in.pod\",\"clientConfig\":{\"service\":{}}}]}]}");
	if (strstr(q->path, "/apiservices"))
		buf_puts(out, "{\"items\":[{\"metadata\":{\"name\":\"v1.metrics\"},\"spec\":{\"service\":{}}}]}");
	if (strstr(q->path, "/endpointslices"))
		buf_puts(out, "{\"items\":[{\"endpoints\":[{\"addresses\":[\"10.245.0.2\"],\"targetRef\":{\"kind\":\"Pod\"}}]}]}");
	return out->len ? 200 : 0;
}

static void status_and_bundle_of_a_guest_without_addons(void **state)
{
	(void)state;
	world_write("kubeadm.yaml", KUBEADM_YAML "proxy: {disabled: true}\ndns: {disabled: true}\n");
	hactl(0, "apply");
	hactl(0, "diff");
	world.asked = with_services;
	hactl(0, "status");
	assert_said("the webhook in.pod");
	assert_said("the aggregated API v1.metrics");
	assert_null(strstr(world.said.data, "by-url"));
	hactl(0, "bundle --out b.tar");
	assert_int_equal(system("tar -xOf b.tar m3/report.txt | grep -q hosted-a"), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WORLD_TEST(an_address_is_kept_and_comes_back),
		WORLD_TEST(the_vip_cannot_go),
		WORLD_TEST(a_broken_guest_needs_only_its_quorum),
		WORLD_TEST(the_first_expiry_is_found),
		WORLD_TEST(status_and_bundle_of_a_guest_without_addons),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

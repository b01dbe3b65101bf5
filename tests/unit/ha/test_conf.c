#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/file.h"
#include "ha/ha.h"
#include "tmpl/tmpl.h"

static const struct ha_peer peers4[] = {
	{ "m1", "10.230.255.11" }, { "m2", "10.230.255.12" }, { "m3", "10.230.255.13" },
};

static const struct ha_peer peers6[] = {
	{ "m1", "fd00:10:230:255::11" }, { "m2", "fd00:10:230:255::12" }, { "m3", "fd00:10:230:255::13" },
};

static const struct ha_vip vip4 = {
	.paths = "pki=/etc/kubernetes/pki etcd_pki=/etc/kubernetes/pki/etcd\n", .etcd_port = 2379,
	.address = "10.230.255.168", .interface = "eth0", .prefix = 24, .virtual_router_id = 51, .unicast = true,
	.timing = { .advert_ms = 200 },
	.api_port = 6443, .peers = peers4, .npeers = 3,
};
static const struct ha_vip vip6 = {
	.paths = "pki=/etc/kubernetes/pki etcd_pki=/etc/kubernetes/pki/etcd\n", .etcd_port = 2379,
	.address = "fd00:10:230:255::168", .interface = "eth0", .prefix = 64, .virtual_router_id = 51, .unicast = true,
	.timing = { .advert_ms = 200 },
	.api_port = 6443, .peers = peers6, .npeers = 3,
};

static void equals_golden(int (*write)(const struct ha_vip *, size_t, struct buf *, struct err *),
			  const struct ha_vip *v, size_t self, const char *name)
{
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf got = BUF_INIT, want = BUF_INIT;
	auto_free char *path = NULL;

	assert_int_equal(write(v, self, &got, &err), 0);
	assert_true(asprintf(&path, "tests/golden/ha/%s", name) > 0);
	if (getenv("GOLDEN_WRITE"))
		assert_int_equal(file_write(path, buf_str(&got), got.len, 0644, &err), 0);
	assert_int_equal(file_read(path, 1 << 16, &want, &err), 0);
	assert_string_equal(buf_str(&got), buf_str(&want));
}

/* Only the head of the script differs between nodes. both-m2.sh has the rest, which must be the same. */
static int write_head(const struct ha_vip *v, size_t self, struct buf *out, struct err *err)
{
	static const char rest[] = "\n# ---- The decision.";
	auto_buf struct buf got = BUF_INIT, whole = BUF_INIT;
	const char *end;

	assert_int_equal(ha_check_script(v, self, &got, err), 0);
	assert_int_equal(file_read("tests/golden/ha/both-m2.sh", 1 << 16, &whole, err), 0);
	end = strstr(buf_str(&got), rest);
	assert_non_null(end);
	assert_string_equal(end, strstr(buf_str(&whole), rest));
	buf_printf(out, "%.*s", (int)(end - buf_str(&got)), buf_str(&got));
	return 0;
}

static void refused(const struct ha_vip *v, const char *message)
{
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf conf = BUF_INIT;

	assert_int_equal(ha_keepalived_conf(v, 0, &conf, &err), -1);
	assert_int_equal(err.kind, ERR_CONFIG);
	if (!strstr(err.msg, message))
		fail_msg("%s", err.msg);
	assert_int_equal(conf.len, 0);
}

static void three_nodes_are_each_others_unicast_peers(void **state)
{
	struct ha_vip v = vip4;

	(void)state;
	equals_golden(ha_keepalived_conf, &v, 0, "ipv4-m1.conf");
	equals_golden(ha_keepalived_conf, &v, 1, "ipv4-m2.conf");
	v.interface = "bond0.12";
	v.adverts = "eth0"; /* where the nodes' own addresses are */
	equals_golden(ha_keepalived_conf, &v, 2, "ipv4-m3.conf");
}

static void ipv6_keeps_the_vip_from_being_a_source_address(void **state)
{
	(void)state;
	equals_golden(ha_keepalived_conf, &vip6, 2, "ipv6-m3.conf");
}

static void the_first_node_may_take_the_vip_back(void **state)
{
	struct ha_vip v = vip4;

	(void)state;
	v.timing.preempt = true;
	equals_golden(ha_keepalived_conf, &v, 0, "preempt-m1.conf");
}

static void a_second_vip_and_what_a_program_does_move_along(void **state)
{
	struct ha_vip v = vip4;

	(void)state;
	v.second_prefix = 64;
	v.second = "fd00:10:230:255::168";
	v.notify = "/usr/local/sbin/move";
	equals_golden(ha_keepalived_conf, &v, 1, "both-m2.conf");
	equals_golden(ha_check_script, &v, 1, "both-m2.sh");
	v.second = "10.230.255.169";
	refused(&v, "must be one IPv4 and one IPv6 address");
}

static void an_included_file_leaves_the_global_settings_to_others(void **state)
{
	struct ha_vip v = vip4;

	(void)state;
	v.included = true;
	equals_golden(ha_keepalived_conf, &v, 0, "included-m1.conf");
}

static int write_haproxy(const struct ha_vip *v, size_t self, struct buf *out, struct err *err)
{
	(void)self;
	return ha_haproxy_cfg(v, out, err);
}

static void haproxy_has_all_api_servers_and_is_what_the_check_asks(void **state)
{
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf out = BUF_INIT;
	struct ha_vip v = vip4;

	(void)state;
	v.balancer_port = 8443;
	equals_golden(write_haproxy, &v, 0, "haproxy.cfg");
	equals_golden(write_head, &v, 0, "haproxy-m1.sh");
	v = vip6;
	v.balancer_port = 8443;
	equals_golden(write_haproxy, &v, 0, "haproxy-ipv6.cfg");
	v.balancer_port = 6443;
	assert_int_equal(ha_haproxy_cfg(&v, &out, &err), -1);
	assert_non_null(strstr(err.msg, "cannot both use port 6443"));
}

static void the_script_asks_the_node_itself(void **state)
{
	(void)state;
	equals_golden(write_head, &vip4, 0, "ipv4-m1.sh");
	equals_golden(write_head, &vip6, 1, "ipv6-m2.sh");
}

static void multicast_and_a_single_node_have_no_list_of_peers(void **state)
{
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf multicast = BUF_INIT, single = BUF_INIT;
	struct ha_vip v = vip4;

	(void)state;
	v.unicast = false;
	assert_int_equal(ha_keepalived_conf(&v, 1, &multicast, &err), 0);
	assert_null(strstr(buf_str(&multicast), "unicast"));
	v = vip4;
	v.npeers = 1;
	assert_int_equal(ha_keepalived_conf(&v, 0, &single, &err), 0);
	assert_null(strstr(buf_str(&single), "unicast"));
}

static void nodes_that_still_carry_the_vip_hear_of_it(void **state)
{
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf conf = BUF_INIT;
	auto_strs struct strs strangers = STRS_INIT;
	struct ha_vip v = vip4;

	(void)state;
	strs_add(&strangers, "192.0.2.77");
	strs_add(&strangers, "2001:db8::77"); /* of no use to an IPv4 VIP */
	strs_add(&strangers, "x\n}");
	v.npeers = 1;
	v.strangers = &strangers;
	assert_int_equal(ha_keepalived_conf(&v, 0, &conf, &err), 0);
	assert_non_null(strstr(buf_str(&conf), "unicast_peer {\n\t\t192.0.2.77\n\t}"));
}

static void files_of_others_are_not_ours(void **state)
{
	(void)state;
	assert_true(ha_is_ours(tmpl_text("haproxy.cfg")));
	assert_false(ha_is_ours(""));
	assert_false(ha_is_ours("! Configuration File for keepalived\n"));
	assert_false(ha_is_ours("\n# Written by hactl\n"));
}

static void what_would_break_the_file_is_refused(void **state)
{
	struct ha_peer hostile[2] = { peers4[0], peers4[1] };
	struct ha_vip v = vip4;

	(void)state;
	v.virtual_router_id = 256;
	refused(&v, "virtualRouterID 256");
	v = vip4;
	v.address = "10.0.0.300";
	refused(&v, "'10.0.0.300' is not an IPv4 or IPv6 address");
	v = vip4;
	v.address = peers4[1].address;
	refused(&v, "node m2: '10.230.255.12' is the VIP");
	v = vip4;
	v.interface = "eth0\n}";
	refused(&v, "is not a network interface name");
	v = vip4;
	v.prefix = 33;
	refused(&v, "/33 is not a prefix length");
	v = vip4;
	v.peers = hostile;
	v.npeers = 2;
	hostile[1] = peers6[1];
	refused(&v, "is not an IPv4 address");
	hostile[1] = peers4[1];
	hostile[1].name = "m2 {";
	refused(&v, "cannot be a node name in keepalived.conf");
}

static void timing_that_vrrp_cannot_have_is_refused(void **state)
{
	struct ha_vip v = vip4;

	(void)state;
	v.timing.advert_ms = 205;
	refused(&v, "use 50 to 40000 ms in steps of 10");
}

static void hosts_that_would_run_as_shell_are_refused(void **state)
{
	static const char *const hosts[] = { "", "-x", "a'b", "$(id)", "a;b", "a b", "a/b" };

	(void)state;
	for (size_t i = 0; i < sizeof(hosts) / sizeof(*hosts); i++) {
		auto_err struct err err = ERR_INIT;
		auto_buf struct buf script = BUF_INIT;
		const struct ha_peer peers[] = { peers4[0], { "m2", hosts[i] } };
		struct ha_vip v = vip4;

		v.peers = peers;
		v.npeers = 2;
		assert_int_equal(ha_check_script(&v, 0, &script, &err), -1);
		assert_int_equal(err.kind, ERR_CONFIG);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(three_nodes_are_each_others_unicast_peers),
		cmocka_unit_test(ipv6_keeps_the_vip_from_being_a_source_address),
		cmocka_unit_test(the_first_node_may_take_the_vip_back),
		cmocka_unit_test(a_second_vip_and_what_a_program_does_move_along),
		cmocka_unit_test(an_included_file_leaves_the_global_settings_to_others),
		cmocka_unit_test(haproxy_has_all_api_servers_and_is_what_the_check_asks),
		cmocka_unit_test(the_script_asks_the_node_itself),
		cmocka_unit_test(multicast_and_a_single_node_have_no_list_of_peers),
		cmocka_unit_test(nodes_that_still_carry_the_vip_hear_of_it),
		cmocka_unit_test(files_of_others_are_not_ours),
		cmocka_unit_test(what_would_break_the_file_is_refused),
		cmocka_unit_test(timing_that_vrrp_cannot_have_is_refused),
		cmocka_unit_test(hosts_that_would_run_as_shell_are_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

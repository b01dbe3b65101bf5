#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "ha/found.h"

static void a_configuration_by_hand_is_read(void **state)
{
	auto_ha_found struct ha_found f;

	(void)state;
	ha_read_conf("! vrrp_instance old {\r\nvrrp_instance VI_1 {\r\n  virtual_router_id 77 # ours\r\n  advert_int 0.5\r\n"
		     "  unicast_peer {\n 10.0.0.2\n }\n  virtual_ipaddress {\r\n    10.0.0.9/24 dev eth0 label eth0:1\r\n    # 10.0.0.7\n  }\r\n"
		     "  virtual_ipaddress_excluded { fd00::9 }\n  priority 101\n}\n", &f);
	assert_int_equal(f.instances, 1);
	assert_int_equal(f.addresses.n, 2);
	assert_string_equal(ha_found_address(&f, "10.0.0.9"), "10.0.0.9/24");
	assert_string_equal(ha_found_address(&f, "fd00:0::9"), "fd00::9");
	assert_null(ha_found_address(&f, "10.0.0.2"));
	assert_int_equal(f.router_id, 77);
	assert_int_equal(f.advert_ms, 500);
	assert_true(f.unicast && !f.does_more);
}

static void other_jobs_are_noticed(void **state)
{
	auto_ha_found struct ha_found balances, includes, notifies;

	(void)state;
	ha_read_conf("virtual_server 10.0.0.9 80 {\n}\n", &balances);
	ha_read_conf("include /etc/keepalived/more.conf\n", &includes);
	ha_read_conf("vrrp_instance a {\n notify_master /bin/move\n}\n", &notifies);
	assert_true(balances.does_more && includes.does_more && notifies.does_more);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_configuration_by_hand_is_read),
		cmocka_unit_test(other_jobs_are_noticed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

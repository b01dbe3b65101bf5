#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "apply/apply.h"

/* Sets what the file's vip.provider: kube-vip would. */
static int apply_with_kube_vip(struct run *r, struct err *err)
{
	struct inventory *inv = (struct inventory *)r->inv;

	inv->vip.provider = INV_VIP_NONE;
	inv->vip.kube_vip = true;
	return apply_cluster(r, err);
}

static void a_new_cluster_with_kube_vip_is_refused(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_int_equal(run_recipe_on(&s, apply_with_kube_vip, &told, &err), -1);
	if (!err.msg || !strstr(err.msg, "cannot create a cluster with vip.provider: kube-vip"))
		fail_msg("%s", err.msg ? err.msg : "no message");
	assert_int_equal(err.kind, ERR_CONFIG);
	assert_false(told.changed);
	sim_stop(&s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_new_cluster_with_kube_vip_is_refused),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}

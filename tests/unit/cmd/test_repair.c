/* hactl repair cures only what lasts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../repair/faults.h"
#include "../steps/apply.h"
#include "../sweep.h"
#include "repair/repair.h"

static int questions;

static int confirm(struct run *r, const char *question, struct err *err)
{
	(void)r, (void)question, (void)err;
	questions++;
	return 0;
}

static int repair(struct run *r, struct err *err)
{
	return repair_cluster(r, &(struct repair_wish){ .confirm = confirm }, err);
}

static bool changes_nothing(void)
{
	struct err err = ERR_INIT;
	struct told told;
	int rc;

	sim.uses_tls = false;
	rc = run_recipe_on(&sim, repair, &told, &err);
	return sweep_ends(rc == 0 && !questions && !told.changed, err.msg);
}

static bool wake(struct sim_node *n, const char *script)
{
	if (n == m2 && strstr(script, "how='wake'")) {
		m2->off = false;
		sim.api.off = NULL;
	}
	return false;
}

static bool stops_no_other(void)
{
	end_etcd(m2, "");
	sim.api.off = "127.0.1.12";
	sim.ran = wake;
	return !changes_nothing() && !m2->off && sweep_changed_only("m2") && !sim.taken_out;
}

static void a_short_fault_gets_no_cure(void **state)
{
	(void)state;
	sweep_healthy("repair", changes_nothing);
	sweep_degraded("repair, while m2 is down", stops_no_other);
}

static int64_t booted_ms;
static int starts_ms;

static void tell_start(const struct sim_node *n, struct buf *out)
{
	tell_health(n, out);
	if (n != m2)
		return;
	m2->kubelet_stopped = m2->unready = clock_ms() < booted_ms + starts_ms;
	buf_printf(out, "booted_s=%d\n", (int)(clock_ms() - booted_ms) / 1000);
}

static void a_node_that_has_just_booted_gets_time_to_start(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	(void)state;
	sim.tells = tell_start;
	booted_ms = clock_ms();
	starts_ms = 80000;
	assert_int_equal(run_recipe_on(&sim, repair, &told, &err), 0);
	assert_int_equal(questions, 0);
	booted_ms = clock_ms();
	starts_ms = 3600000;
	assert_int_equal(run_recipe_on(&sim, repair, &told, &err), -1);
	assert_int_not_equal(questions, 0);
}

static void an_old_release_gets_none_either(void **state)
{
	(void)state;
	sim_stop(&sim);
	start_release(SIM_OLD);
	questions = 0;
	sweep_healthy("repair with " SIM_OLD, changes_nothing);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_short_fault_gets_no_cure),
		cmocka_unit_test(a_node_that_has_just_booted_gets_time_to_start),
		cmocka_unit_test(an_old_release_gets_none_either),
	};

	return cmocka_run_group_tests(tests, start_cluster, stop_cluster);
}

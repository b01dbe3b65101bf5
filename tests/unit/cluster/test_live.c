/* When something counts as down, and what asking costs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "cluster/live.h"

#define AT_ONCE 0, 500
#define ONE_WAIT LIVE_LAST_MS, LIVE_LAST_MS + 3000

static struct sim s;
static struct sim_node *const m2 = &s.nodes[1], *const m3 = &s.nodes[2];
static void (*body)(struct run *r);
static _Atomic int stop;

static int recipe(struct run *r, struct err *err)
{
	r->stop = &stop;
	if (cluster_open(r, err) < 0)
		return -1;
	clock_spend(10000); /* neither the facts nor the list is an answer any more */
	body(r);
	return 0;
}

static void assert_answer(const struct node *n, enum live what, int wanted, int least_ms, int most_ms)
{
	auto_err struct err why = ERR_INIT;
	int64_t since_ms = clock_ms();

	assert_int_equal(live_works(n, what, &why), wanted);
	assert_int_equal(!why.msg, wanted == 1);
	assert_in_range(clock_ms() - since_ms, least_ms, most_ms);
}

static void what_works_costs_no_wait(struct run *r)
{
	for (enum live what = LIVE_READY; what <= LIVE_KEEPALIVED; what++)
		assert_answer(&r->nodes[1], what, 1, AT_ONCE);
}

static void down_lasts_and_costs_one_wait(struct run *r)
{
	m2->off = m2->unready = m2->kubelet_stopped = m3->unready = true;
	s.api.off = "127.0.1.12";
	for (enum live what = LIVE_READY; what <= LIVE_KUBELET; what++) {
		assert_answer(&r->nodes[1], what, 0, ONE_WAIT);
		assert_answer(&r->nodes[1], what, 0, AT_ONCE);
		if (what == LIVE_READY)
			assert_answer(&r->nodes[2], what, 0, AT_ONCE);
	}
}

static void a_good_answer_or_a_long_silence_ends_that(struct run *r)
{
	s.api.off = "127.0.1.12";
	assert_answer(&r->nodes[1], LIVE_API, 0, ONE_WAIT);
	s.api.off = NULL;
	assert_answer(&r->nodes[1], LIVE_API, 1, AT_ONCE);
	s.api.off = "127.0.1.12";
	assert_answer(&r->nodes[1], LIVE_API, 0, ONE_WAIT);
	clock_spend(60000);
	assert_answer(&r->nodes[1], LIVE_API, 0, ONE_WAIT);
}

static bool list_slowly(struct sim *sim, const char *request, struct buf *answer)
{
	(void)sim, (void)answer;
	clock_spend(strstr(request, "GET /api/v1/nodes?") ? 6000 : 0);
	return false;
}

static void down_lasts_behind_a_slow_api(struct run *r)
{
	m2->unready = true;
	s.asked = list_slowly;
	assert_answer(&r->nodes[1], LIVE_READY, 0, LIVE_LAST_MS, 2 * LIVE_LAST_MS);
	s.asked = NULL;
}

static void a_stopped_service_is_down_at_once_but_not_one_that_starts(struct run *r)
{
	m2->keepalived = false;
	assert_answer(&r->nodes[1], LIVE_KEEPALIVED, 0, AT_ONCE);
	m3->facts = "keepalived_active=activating\nkubelet_active=activating\n";
	assert_answer(&r->nodes[2], LIVE_KEEPALIVED, 0, ONE_WAIT);
	assert_answer(&r->nodes[2], LIVE_KUBELET_STARTED, 1, AT_ONCE);
}

static void a_node_that_has_booted_gets_two_minutes(struct run *r)
{
	r->nodes[1].facts.booted_ms = clock_ms() - 20000;
	s.api.off = "127.0.1.12";
	assert_answer(&r->nodes[1], LIVE_API, 0, 100000, 103000);
}

static void no_answer_is_not_down(struct run *r)
{
	s.no_leader = true;
	assert_answer(&r->nodes[1], LIVE_READY, -1, ONE_WAIT);
	m2->off = m2->waits = true; /* it listens, but hactl cannot ask it */
	assert_answer(&r->nodes[1], LIVE_MEMBER, -1, ONE_WAIT);
	s.cuts = SIM_UNIT;
	assert_answer(&r->nodes[2], LIVE_KUBELET, -1, AT_ONCE);
}

static bool is_bad(void *ctx)
{
	return !ctx;
}

static void an_interruption_is_not_down(struct run *r)
{
	s.api.off = "127.0.1.12";
	assert_true(live_lasts(r, is_bad, NULL));
	stop = 1;
	assert_answer(&r->nodes[1], LIVE_API, -1, AT_ONCE);
	assert_false(live_lasts(r, is_bad, NULL));
}

static bool tell_old_state(struct sim *sim, const char *request, struct buf *out)
{
	(void)sim;
	if (strstr(request, "/nodes/m2 "))
		buf_puts(out, "{\"metadata\":{\"name\":\"m2\"},\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"False\","
			      "\"lastTransitionTime\":\"2020-01-01T00:00:00Z\"}]}}");
	return out->len;
}

static void a_node_that_has_long_been_unready_costs_no_wait(struct run *r)
{
	s.asked = tell_old_state;
	assert_answer(&r->nodes[1], LIVE_READY, 0, AT_ONCE);
}

static void play(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	body = (void (*)(struct run *))*state;
	stop = 0;
	sim_start(&s);
	assert_applies(&s, true);
	assert_int_equal(run_recipe_on(&s, recipe, &told, &err), 0);
	sim_stop(&s);
}
#define CASE(function) { #function, play, NULL, NULL, (void *)(function) }

int main(void)
{
	const struct CMUnitTest tests[] = {
		CASE(what_works_costs_no_wait),
		CASE(down_lasts_and_costs_one_wait),
		CASE(a_good_answer_or_a_long_silence_ends_that),
		CASE(down_lasts_behind_a_slow_api),
		CASE(a_stopped_service_is_down_at_once_but_not_one_that_starts),
		CASE(a_node_that_has_booted_gets_two_minutes),
		CASE(no_answer_is_not_down),
		CASE(an_interruption_is_not_down),
		CASE(a_node_that_has_long_been_unready_costs_no_wait),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}

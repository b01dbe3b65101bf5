/* A drain succeeds wherever that of kubectl does. */
#include "../steps/heard.h"

#include "../steps/apply.h"
#include "round/round.h"

#define POD(name, uid, more) \
	"{'metadata':{'namespace':'default','name':'" name "','uid':'" uid "'," \
	"'ownerReferences':[{'kind':'StatefulSet','controller':true}]}" more "}"
#define READY ",'status':{'conditions':[{'type':'Ready','status':'True'}]}"
#define BUDGET(metadata, expected) \
	"{'metadata':{" metadata "},'status':{'currentHealthy':1,'expectedPods':" expected "}}"
#define NEEDS "The disruption budget db needs 1 healthy pods and has 1 currently"

static struct sim s;
static struct scene {
	const char *before, *after; /* the pods of m3, until and after db-0 is evicted */
	const char *budget;
	const char *refusal; /* of the eviction of db-0, with status 429 */
	bool opens;          /* the refusals end when m3 is cordoned */
	bool waits;          /* --wait-for-budgets */
	int evictions;       /* of db-0 */
} scene;

static bool asked(struct sim *sim, const char *request, struct buf *body)
{
	(void)sim;
	if (strstr(request, "/poddisruptionbudgets/db "))
		return put_json(body, scene.budget);
	if (strstr(request, "/db-0/eviction ") && !strstr(request, "dryRun"))
		scene.evictions++;
	if (!strstr(request, "spec.nodeName%3Dm3&"))
		return false;
	put_json(body, "{'items':[");
	put_json(body, scene.evictions ? scene.after : scene.before);
	return put_json(body, "]}");
}

static void respond(void *ctx, const char *request, struct buf *answer)
{
	if (scene.refusal && strstr(request, "/db-0/eviction ") &&
	    !(scene.opens && s.nodes[2].cordoned))
		buf_printf(answer, "HTTP/1.1 429 X\r\nContent-Length: %zu\r\n\r\n{\"message\":\"%s\"}",
			   strlen(scene.refusal) + 14, scene.refusal);
	else
		sim_respond(ctx, request, answer);
}

static int drain_m3(struct run *r, struct err *err)
{
	((struct inventory *)r->inv)->timeouts.drain_ms = scene.refusal && !scene.opens ? 1 : 5000;
	r->opt.drain.wait_for_budgets = scene.waits;
	heard_begin(r);
	if (cluster_open(r, err) < 0 || round_check_drain(r, run_target, err) < 0)
		return heard_end(r, -1);
	return round_drain(&r->nodes[2], err);
}

/* Returns the kind of the error, or -1 if the node was drained. */
static int play(struct scene what)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	scene = what;
	scene.before = scene.before ? scene.before : POD("db-0", "1", READY);
	scene.after = scene.after ? scene.after : "";
	s.nodes[2].cordoned = false;
	s.writes = 0;
	if (run_recipe_on(&s, drain_m3, &told, &err) == 0)
		return -1;
	buf_puts(&heard, err.msg);
	return (int)err.kind;
}

static void a_pod_that_comes_back_is_named_and_stays(void **state)
{
	(void)state;
	assert_int_equal(play((struct scene){ .after = POD("db-0", "2", "") }), -1);
	assert_int_equal(scene.evictions, 1);
	assert_heard("m3 warning: pod default/db-0 has started on the cordoned node");
	assert_true(s.nodes[2].cordoned);
}

static void a_later_pod_needs_no_option(void **state)
{
	const char *later = POD("job", "2", ",'spec':{'volumes':[{'emptyDir':{}}]}");

	(void)state;
	assert_int_equal(play((struct scene){ .after = later }), -1);
	assert_heard("pod default/job has started");
}

static void a_budget_with_an_owner_may_open_after_the_cordon(void **state)
{
	struct scene owned = { .budget = BUDGET("'ownerReferences':[{'kind':'Cluster'}]", "1"),
			       .refusal = NEEDS,
			       .opens = true };

	(void)state;
	assert_int_equal(play(owned), -1);
	assert_heard("cannot be evicted yet");
	assert_int_equal(scene.evictions, 1);
	owned.opens = false;
	assert_int_equal(play(owned), ERR_UNHEALTHY);
	assert_heard("kubectl -n default delete pod db-0");
	assert_false(s.nodes[2].cordoned);
}

static void a_budget_without_an_owner_needs_the_option(void **state)
{
	struct scene plain = { .budget = BUDGET("", "1"), .refusal = NEEDS, .opens = true };

	(void)state;
	assert_int_equal(play(plain), ERR_FAILED);
	assert_heard("budget-exhausted: ");
	assert_heard("--wait-for-budgets");
	assert_int_equal(s.writes, 0);
	plain.waits = true;
	assert_int_equal(play(plain), -1);
	assert_int_equal(scene.evictions, 1);
}

static void a_budget_may_open_when_an_unready_pod_has_moved(void **state)
{
	struct scene sick = { .before = POD("db-0", "1", READY) "," POD("db-1", "2", ""),
			      .budget = BUDGET("", "2"),
			      .refusal = NEEDS,
			      .opens = true };

	(void)state;
	assert_int_equal(play(sick), -1);
	sick.before = NULL; /* the unready one is on another node */
	sick.opens = false;
	assert_int_equal(play(sick), ERR_FAILED);
	assert_int_equal(s.writes, 0);
}

static void a_webhook_may_ask_to_try_again(void **state)
{
	const char *refusal = "admission webhook \\\"vm.example.com\\\" denied the request: moving";

	(void)state;
	assert_int_equal(play((struct scene){ .refusal = refusal, .opens = true }), -1);
	assert_int_equal(scene.evictions, 1);
}

static int start(void **state)
{
	if (setup(state) < 0)
		return -1;
	sim_start(&s);
	s.api.respond = respond;
	assert_applies(&s, true);
	s.asked = asked;
	return 0;
}

static int stop(void **state)
{
	sim_stop(&s);
	buf_release(&heard);
	return cleanup(state);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_pod_that_comes_back_is_named_and_stays),
		cmocka_unit_test(a_later_pod_needs_no_option),
		cmocka_unit_test(a_budget_with_an_owner_may_open_after_the_cordon),
		cmocka_unit_test(a_budget_without_an_owner_needs_the_option),
		cmocka_unit_test(a_budget_may_open_when_an_unready_pod_has_moved),
		cmocka_unit_test(a_webhook_may_ask_to_try_again),
	};

	return cmocka_run_group_tests(tests, start, stop);
}

/* A drain evicts only what can come back, and does not wait for a dead kubelet. */
#include "../steps/heard.h"

#include "../steps/apply.h"
#include "round/round.h"
#include "yaml/json.h"
#include "remove/remove.h"

#define DEAD_HOOK "Internal error occurred: failed calling webhook \"policy\": no endpoints available"
#define SILENT "'status':'Unknown','reason':'NodeStatusUnknown'"
#define NO_RUNTIME "'status':'False','reason':'KubeletNotReady','message':'[container runtime is down]'"
#define DONE (-1)

static struct sim s;
static struct buf sent = BUF_INIT; /* the last successor */
static struct scene {
	const char *kind; /* of the controller of both pods of m3 */
	int status;
	const char *refusal;
	int from, until; /* the questions that get it; until 0: all later ones */
	bool two_owners, force, dry_run, removes, budget;
	bool stopped, dies; /* the kubelet of m3; at the first eviction */
	bool restarts;      /* it does not run while the facts are read */
	bool late;          /* that happens after the checks */
	bool cuts;          /* the next reading of facts loses its connection */
	const char *ready;  /* the condition of m3 */
	int questions, evictions;
	bool killed, deleted, too_early;
} scene;

static bool put_pod(struct buf *body, int i)
{
	auto_free char *pod = buf_text(
		"{'metadata':{'namespace':'default','name':'db-%d','uid':'u-%d',%s'ownerReferences':["
		"{'apiVersion':'apps/v1','kind':'%s','name':'db','uid':'o%d','controller':true}]},"
		"'spec':{'nodeName':'m3','priority':5,'ephemeralContainers':[],"
		"'containers':[{'name':'db'},{'name':'sidecar'}]}}",
		i, i, scene.evictions ? "'deletionTimestamp':'x'," : "", scene.kind ?: "StatefulSet",
		scene.two_owners ? i : 0);

	return put_json(body, pod);
}

static bool put_pods(struct buf *body)
{
	if (scene.deleted || (scene.evictions && !scene.stopped && !scene.ready))
		return put_json(body, "{'items':[]}");
	return put_json(body, "{'items':[") && put_pod(body, 0) && put_json(body, ",") &&
	       put_pod(body, 1) && put_json(body, "]}");
}

static bool put_node(struct buf *body)
{
	auto_buf struct buf usual = BUF_INIT;

	sim_describe(&s, 2, &usual);
	buf_add(body, usual.data, (size_t)(strstr(usual.data, "\"status\":\"True") - usual.data));
	return put_json(body, scene.ready) && put_json(body, "}]}}");
}

static bool put_nodes(struct buf *body)
{
	put_json(body, "{'items':[");
	for (int i = 0; i < 2; i++) {
		sim_describe(&s, i, body);
		put_json(body, ",");
	}
	return put_node(body) && put_json(body, "]}");
}

static bool asked(struct sim *sim, const char *request, struct buf *body)
{
	(void)sim;
	scene.evictions += strstr(request, "/eviction ") && !strstr(request, "dryRun");
	if (strstr(request, "DELETE /api/v1/namespaces/default/pods/")) {
		scene.deleted = true;
		scene.too_early |= !scene.killed || s.nodes[2].kubelet_conf;
	}
	if (strstr(request, "GET /api/v1/nodes/m3 ") && scene.ready && (!scene.dies || scene.evictions))
		return put_node(body);
	if (strstr(request, "GET /api/v1/nodes?") && scene.ready && (!scene.dies || scene.evictions) && s.nodes[2].listed)
		return put_nodes(body);
	if (strstr(request, "GET /api/v1/namespaces/default/pods/db-"))
		return put_pod(body, 0);
	if (strstr(request, "GET /apis/apps/v1/namespaces/default/statefulsets/db "))
		return put_json(body, "{'spec':{'volumeClaimTemplates':[{'metadata':{'name':'data'}}],"
				      "'template':{'spec':{'containers':[{'name':'db'}]}}}}");
	return strstr(request, "spec.nodeName%3Dm3&") && put_pods(body);
}

static bool ran(struct sim_node *n, const char *script)
{
	scene.killed |= n->number == 3 && strstr(script, "uids='u-0 u-1'");
	return false;
}

static void refuse(struct buf *answer, int status, const char *message)
{
	auto_json json_t *o = json_pack("{s:s}", "message", message);
	auto_free char *body = json_dumps(o, 0);

	buf_printf(answer, "HTTP/1.1 %d X\r\nContent-Length: %zu\r\n\r\n%s", status, strlen(body), body);
}

static void respond(void *ctx, const char *request, struct buf *answer)
{
	bool is_question = strstr(request, "POST /api/v1/namespaces/default/pods?dryRun=All ");

	if (is_question) {
		scene.questions++;
		buf_clear(&sent);
		buf_puts(&sent, request);
	}
	if (is_question && scene.refusal && scene.questions >= scene.from &&
	    (!scene.until || scene.questions <= scene.until))
		refuse(answer, scene.status, scene.refusal);
	else if (scene.budget && strstr(request, "/eviction ") && !strstr(request, "dryRun"))
		refuse(answer, 429, "The disruption budget db needs 2 healthy pods");
	else
		sim_respond(ctx, request, answer);
}

static void see_restart(struct run *r, struct err *err)
{
	s.nodes[2].kubelet_stopped = r->nodes[2].stale = true;
	assert_int_equal(node_facts(&r->nodes[2], err), 0);
	s.nodes[2].kubelet_stopped = false;
}

static int work(struct run *r, struct err *err)
{
	s.cuts = scene.cuts ? SIM_UNIT : NULL;
	clock_spend(5000); /* the facts are no longer fresh */
	if (scene.restarts && !scene.late)
		see_restart(r, err);
	if ((scene.removes ? remove_check(r, err) : round_check_drain(r, run_target, err)) < 0)
		return -1;
	if (scene.restarts && scene.late)
		see_restart(r, err);
	return scene.removes ? remove_targets(r, err) : round_drain(&r->nodes[2], err);
}

static int recipe(struct run *r, struct err *err)
{
	((struct inventory *)r->inv)->timeouts.drain_ms = scene.budget ? 1 : 5000;
	r->opt.drain.force = scene.force;
	r->nodes[0].target = r->nodes[1].target = false;
	heard_begin(r);
	if (cluster_open(r, err) < 0)
		return -1;
	return heard_end(r, work(r, err));
}

/* Returns DONE, or the kind of the error. */
static int play(struct scene what)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	s.asked = NULL;
	s.nodes[2].cordoned = s.nodes[2].kubelet_stopped = s.dry_run = false;
	if (!s.nodes[2].listed)
		assert_applies(&s, true);
	scene = what;
	s.asked = asked;
	s.nodes[2].kubelet_stopped = scene.stopped;
	s.dry_run = scene.dry_run;
	s.writes = 0;
	if (run_recipe_on(&s, recipe, &told, &err) == 0)
		return DONE;
	buf_puts(&heard, err.msg);
	return (int)err.kind;
}
#define PLAY(...) play((struct scene){ __VA_ARGS__ })

struct answer {
	int status;
	const char *message;
};

static void a_refused_successor_stops_the_drain(void **state)
{
	static const struct answer answers[] = {
		{ 500, DEAD_HOOK },
		{ 403, "pods \"db-0\" is forbidden: error looking up service account default/db" },
		{ 403, "pods \"db-0\" is forbidden: no PriorityClass with name high was found" },
		{ 403, "pods \"db-0\" is forbidden: violates PodSecurity \"restricted:latest\"" },
		{ 400, "admission webhook \"policy\" denied the request: no tag" },
		{ 422, "pods \"db-0\" is forbidden: ValidatingAdmissionPolicy 'a' denied request" },
		{ 0, NULL },
	};

	(void)state;
	for (const struct answer *a = answers; a->status; a++) {
		assert_int_equal(PLAY(.status = a->status, .refusal = a->message), ERR_FAILED);
		assert_heard("pod-cannot-return: m3: ");
		assert_heard(a->message);
		assert_int_equal(s.writes, 0);
	}
	assert_int_equal(PLAY(.status = 500, .refusal = DEAD_HOOK, .force = true), DONE);
	assert_heard("m3 warning: pod default/db-0 would not be created again");
}

static void a_refusal_of_only_the_question_does_not(void **state)
{
	static const struct answer answers[] = {
		{ 403, "pods \"db-0\" is forbidden: exceeded quota: all" },
		{ 500, "The POST operation against Pod could not be completed at this time, please try again." },
		{ 403, "pods is forbidden: User \"ops\" cannot create resource \"pods\"" },
		{ 400, "admission webhook \"a\" does not support dry run" },
		{ 400, "admission webhook \"a\" denied the request: kubernetes-admin is no controller" },
		{ 422, "Pod \"db-0\" is invalid: spec.containers[2].name: Duplicate value" },
		{ 409, "pods \"db-0\" already exists" },
		{ 0, NULL },
	};

	(void)state;
	for (const struct answer *a = answers; a->status; a++) {
		assert_int_equal(PLAY(.status = a->status, .refusal = a->message), DONE);
		assert_int_equal(scene.questions, 2);
	}
}

static void a_dead_webhook_is_asked_once(void **state)
{
	(void)state;
	assert_int_equal(PLAY(.two_owners = true, .dry_run = true), DONE);
	assert_int_equal(scene.questions, 2);
	assert_int_equal(PLAY(.two_owners = true, .dry_run = true, .status = 500, .refusal = DEAD_HOOK), ERR_FAILED);
	assert_int_equal(scene.questions, 1);
}

static void a_webhook_may_fail_after_the_first_look(void **state)
{
	(void)state;
	assert_int_equal(PLAY(.status = 500, .refusal = DEAD_HOOK, .from = 2), ERR_FAILED);
	assert_int_equal(scene.evictions, 0);
	assert_false(s.nodes[2].cordoned);
	assert_int_equal(PLAY(.status = 500, .refusal = DEAD_HOOK, .from = 2, .until = 3), DONE);
}

static void the_successor_comes_from_the_template_or_the_pod(void **state)
{
	(void)state;
	assert_int_equal(PLAY(.kind = "StatefulSet"), DONE);
	assert_non_null(strstr(buf_str(&sent), "\"claimName\":\"data-db-0\""));
	assert_non_null(strstr(sent.data, "ownerReferences"));
	assert_null(strstr(sent.data, "sidecar"));
	assert_int_equal(PLAY(.kind = "Cluster"), DONE);
	assert_non_null(strstr(sent.data, "sidecar"));
	assert_false(strstr(sent.data, "nodeName") || strstr(sent.data, "ephemeral") ||
		     strstr(sent.data, "priority") || strstr(sent.data, "u-0"));
}

static const struct scene deaths[] = {
	{ .stopped = true }, { .ready = SILENT }, { .ready = NO_RUNTIME }, { .ready = SILENT, .dies = true },
};

static void a_dead_kubelet_stops_other_drains(void **state)
{
	(void)state;
	for (size_t i = 0; i < 4; i++) {
		assert_int_not_equal(play(deaths[i]), DONE);
		assert_heard("hactl repair m3");
		assert_true(scene.dies || !s.writes);
		assert_false(s.nodes[2].cordoned);
	}
}

static void a_kubelet_that_runs_again_ends_its_pods(void **state)
{
	(void)state;
	for (int i = 0; i < 4; i++) {
		assert_int_equal(PLAY(.restarts = true, .late = i & 1, .removes = i & 2), DONE);
		assert_int_equal(scene.evictions, 2);
		assert_false(scene.killed || scene.deleted);
		assert_null(strstr(buf_str(&heard), "is not running"));
	}
}

static void a_lost_connection_hides_no_dead_kubelet(void **state)
{
	(void)state;
	assert_int_equal(PLAY(.stopped = true, .cuts = true), ERR_UNHEALTHY);
	assert_null(s.cuts);
	assert_heard("its kubelet is not running");
	assert_int_equal(s.writes, 0);
}

static void a_removal_deletes_pods_once_their_containers_have_ended(void **state)
{
	(void)state;
	for (size_t i = 0; i < 4; i++) {
		struct scene removal = deaths[i];

		removal.removes = true;
		assert_int_equal(play(removal), DONE);
		assert_int_equal(scene.evictions, 2);
		assert_true(scene.deleted && !scene.too_early && !s.nodes[2].listed);
	}
}

static void that_removal_respects_budgets_but_needs_no_webhook(void **state)
{
	(void)state;
	assert_int_equal(PLAY(.removes = true, .stopped = true, .dry_run = true), DONE);
	assert_false(s.writes || scene.killed);
	assert_int_equal(PLAY(.removes = true, .stopped = true, .budget = true), ERR_UNHEALTHY);
	assert_true(s.nodes[2].kubelet_conf && !scene.deleted);
	assert_int_equal(PLAY(.removes = true, .stopped = true, .status = 500, .refusal = DEAD_HOOK), DONE);
	assert_heard(DEAD_HOOK);
}

static int start(void **state)
{
	if (setup(state) < 0)
		return -1;
	sim_start(&s);
	s.api.respond = respond;
	s.ran = ran;
	return 0;
}

static int stop(void **state)
{
	sim_stop(&s);
	buf_release(&heard);
	buf_release(&sent);
	return cleanup(state);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_refused_successor_stops_the_drain),
		cmocka_unit_test(a_refusal_of_only_the_question_does_not),
		cmocka_unit_test(a_dead_webhook_is_asked_once),
		cmocka_unit_test(a_webhook_may_fail_after_the_first_look),
		cmocka_unit_test(the_successor_comes_from_the_template_or_the_pod),
		cmocka_unit_test(a_dead_kubelet_stops_other_drains),
		cmocka_unit_test(a_kubelet_that_runs_again_ends_its_pods),
		cmocka_unit_test(a_lost_connection_hides_no_dead_kubelet),
		cmocka_unit_test(a_removal_deletes_pods_once_their_containers_have_ended),
		cmocka_unit_test(that_removal_respects_budgets_but_needs_no_webhook),
	};

	return cmocka_run_group_tests(tests, start, stop);
}

/* Volumes that leave the cluster together with their nodes. */
#include "../steps/heard.h"

#include "../steps/apply.h"
#include "round/round.h"
#include "remove/volumes.h"
#include "remove/remove.h"

#define NODE(name, labels) \
	"{'metadata':{'name':'" name "','labels':{'kubernetes.io/hostname':'" name "'" labels "}}}"
#define TERMS(terms) "'nodeAffinity':{'required':{'nodeSelectorTerms':[" terms "]}}"
#define RULE(key, op, values) "{'key':'" key "','operator':'" op "','values':[" values "]}"
#define TERM(rules) "{'matchExpressions':[" rules "]}"
#define HOSTS(names) TERM(RULE("kubernetes.io/hostname", "In", names))
#define WARNING "m3 warning: the volume data of the claim shop/ledger "

static struct sim s;
static const char *spec, *phase;
static bool m3_has_left, has_no_pod;

/* The volume is on the second page, after an empty one. */
static bool asked(struct sim *sim, const char *request, struct buf *body)
{
	auto_free char *text = NULL;

	(void)sim;
	if (strstr(request, "/api/v1/nodes?"))
		text = buf_text("{'items':[%s,%s%s]}", NODE("m1", ",'zone':'a'"),
				NODE("m2", ",'zone':'b','disks':'1'"),
				m3_has_left ? "" : "," NODE("m3", ",'zone':'b','disks':'4','ssd':''"));
	else if (strstr(request, "/persistentvolumes?") && strstr(request, "continue=next"))
		text = buf_text("{'items':[{'metadata':{'name':'data'},'status':{'phase':'%s'},"
				"'spec':{'claimRef':{'namespace':'shop','name':'ledger'},%s}}]}",
				phase, spec);
	else if (strstr(request, "/persistentvolumes?"))
		text = strs_copy("{'metadata':{'continue':'next'},'items':[]}");
	else if (strstr(request, "spec.nodeName%3Dm3&") && !has_no_pod)
		text = strs_copy("{'items':[{'metadata':{'namespace':'shop'},'status':{'phase':'Succeeded'},'spec':{'volumes':"
				 "[{'persistentVolumeClaim':{'claimName':'ledger'}}]}}]}");
	return text && put_json(body, text);
}

static bool with_m2;

static int check(struct run *r, struct err *err)
{
	if (cluster_open(r, err) < 0)
		return -1;
	r->nodes[0].target = false;
	r->nodes[1].target = with_m2;
	r->nodes[2].dead = true;
	heard_begin(r);
	return heard_end(r, remove_find_volumes(r, err));
}

static bool is_named(const char *its_phase, const char *its_spec)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	phase = its_phase;
	spec = its_spec;
	if (run_recipe_on(&s, check, &told, &err) < 0)
		fail_msg("%s", err.msg);
	return heard.len;
}

static void a_volume_that_only_the_target_has_is_named(void **state)
{
	static const char *const specs[] = {
		TERMS(HOSTS("'m3'")),
		TERMS(HOSTS("'gone'") "," HOSTS("'m3'")),
		TERMS("{'matchFields':[" RULE("metadata.name", "In", "'m3'") "]}"),
		TERMS(TERM(RULE("ssd", "Exists", ""))),
		TERMS(TERM(RULE("zone", "NotIn", "'a'") "," RULE("disks", "Gt", "'2'"))),
		"'hostPath':{'path':'/srv'}",
	};

	(void)state;
	for (size_t i = 0; i < sizeof(specs) / sizeof(*specs); i++) {
		assert_true(is_named("Bound", specs[i]));
		assert_heard(WARNING);
	}
	m3_has_left = true;
	assert_true(is_named("Bound", specs[0]));
	m3_has_left = false;
}

static void other_volumes_are_not(void **state)
{
	(void)state;
	assert_false(is_named("Released", TERMS(HOSTS("'m3'"))));
	assert_false(is_named("Bound", TERMS(HOSTS("'m1'"))));
	assert_false(is_named("Bound", TERMS(HOSTS("'gone'"))));
	assert_false(is_named("Bound", TERMS(HOSTS("'m3'") "," HOSTS("'m1'"))));
	assert_false(is_named("Bound", TERMS(TERM(RULE("ssd", "DoesNotExist", "")))));
	assert_false(is_named("Bound", "'nfs':{'path':'/srv'}"));
}

static void a_volume_of_two_nodes_is_named_if_both_leave(void **state)
{
	const char *zone = TERMS(TERM(RULE("zone", "In", "'b'")));

	(void)state;
	assert_false(is_named("Bound", zone));
	with_m2 = true;
	assert_true(is_named("Bound", zone));
	with_m2 = false;
	assert_heard("only on m2, m3");
}

static bool allows_loss;

static int check_removal(struct run *r, struct err *err)
{
	if (cluster_open(r, err) < 0)
		return -1;
	r->nodes[0].target = r->nodes[1].target = false;
	r->opt.loses_volumes = allows_loss;
	heard_begin(r);
	return heard_end(r, remove_check(r, err));
}

static int bind_meanwhile(struct run *r, struct err *err)
{
	phase = "Available";
	assert_int_equal(check_removal(r, err), 0);
	phase = "Bound";
	return remove_targets(r, err);
}

static void the_only_copy_stops_the_removal_of_a_running_node(void **state)
{
	auto_err struct err err = ERR_INIT, later = ERR_INIT;
	struct told told;

	(void)state;
	phase = "Bound";
	spec = TERMS(HOSTS("'m3'"));
	assert_int_equal(run_recipe_on(&s, check_removal, &told, &err), -1);
	assert_heard("volume-only-copy");
	assert_heard("--allow-volume-loss");
	assert_int_equal(run_recipe_on(&s, bind_meanwhile, &told, &later), -1);
	assert_non_null(strstr(later.msg, "--allow-volume-loss"));
}

/* Users stop the pods before they copy the data. */
static void a_host_path_counts_while_it_has_files(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	(void)state;
	phase = "Bound";
	spec = "'hostPath':{'path':'/srv/a b'}";
	has_no_pod = true;
	assert_int_equal(run_recipe_on(&s, check_removal, &told, &err), 0);
	remote_fake_answer(s.nodes[2].fake, "volume='/srv/a b'", 0, "ledger.db\n", "");
	assert_int_equal(run_recipe_on(&s, check_removal, &told, &err), -1);
	assert_heard("volume-only-copy");
	has_no_pod = false;
}

static void a_flag_overrides_that_and_a_node_that_has_left_needs_none(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	(void)state;
	phase = "Bound";
	spec = TERMS(HOSTS("'m3'"));
	for (int i = 0; i < 2; i++) {
		allows_loss = !i;
		m3_has_left = i;
		assert_int_equal(run_recipe_on(&s, check_removal, &told, &err), 0);
		assert_heard(WARNING);
	}
	m3_has_left = false;
}

static int start(void **state)
{
	if (setup(state) < 0)
		return -1;
	sim_start(&s);
	assert_applies(&s, true);
	s.asked = asked;
	s.dry_run = true; /* which fails after any change */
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
		cmocka_unit_test(a_volume_that_only_the_target_has_is_named),
		cmocka_unit_test(other_volumes_are_not),
		cmocka_unit_test(a_volume_of_two_nodes_is_named_if_both_leave),
		cmocka_unit_test(the_only_copy_stops_the_removal_of_a_running_node),
		cmocka_unit_test(a_host_path_counts_while_it_has_files),
		cmocka_unit_test(a_flag_overrides_that_and_a_node_that_has_left_needs_none),
	};

	return cmocka_run_group_tests(tests, start, stop);
}

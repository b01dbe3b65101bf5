/* What planned work does for pods: it keeps DNS, and hands over the leases. */
#include "../steps/heard.h"

#include "../steps/apply.h"
#include "round/round.h"
#include "remove/remove.h"
#include "restart/restart.h"

static struct sim s;
static struct scene {
	struct pod {
		const char *node; /* NULL once it is gone, "" while it is unschedulable */
		int starts;       /* lists until it is ready */
		bool is_released;
	} pods[8];
	int n, least_ready;
	bool restarts_nothing;
	const char *next_node; /* of new pods */

	char holder[8];   /* of the controller manager's lease */
	int wins_back;    /* so many new processes on m3 */
	bool is_overtaken; /* m1 takes the lease while the process ends */
	char events[16];  /* 'e' for an end, 'r' for a release, 'v' for the handover of the VIP */
	int awaited;      /* how often hactl has waited for the ended process */
} w;

static void list_pods(const char *node, struct buf *body)
{
	int count = 0;

	put_json(body, "{'items':[");
	for (struct pod *p = w.pods; p < w.pods + w.n; p++) {
		if (!p->node || (node && strcmp(node, p->node) != 0))
			continue;
		p->starts -= p->starts && *p->node;
		auto_free char *text = buf_text("%s{'metadata':{'namespace':'kube-system','name':'dns%d','uid':'%d','labels':{'k8s-app':'kube-dns'%s},"
			"'spec':{'nodeName':'%s'},'status':{'conditions':[{'type':'%s','status':'%s'}]}}", count++ ? "," : "", (int)(p - w.pods), (int)(p - w.pods),
			p->is_released ? ",'hactl-released':''}" : "},'ownerReferences':[{'kind':'ReplicaSet','controller':true}]",
			p->node, *p->node ? "Ready" : "PodScheduled", p->starts ? "False" : "True");

		put_json(body, text);
	}
	put_json(body, "]}");
}

static void change_pod(struct pod *p, bool releases)
{
	int ready = 0;

	if (!p->is_released)
		w.pods[w.n++] = (struct pod){ w.next_node, 3, false };
	p->is_released = releases;
	p->node = releases ? p->node : NULL;
	for (int i = 0; i < w.n; i++)
		ready += w.pods[i].node && !w.pods[i].starts;
	w.least_ready = ready < w.least_ready ? ready : w.least_ready;
}

static void answer_lease(const char *request, struct buf *body)
{
	if (strstr(request, "{\"resourceVersion\":\"7\"},\"spec\":{\"holderIdentity\":\"\"}")) {
		w.events[strlen(w.events)] = 'r';
		snprintf(w.holder, sizeof(w.holder), "%s", w.wins_back-- > 0 ? "m3_b" : "m1_a");
	}
	buf_printf(body, "{\"metadata\":{\"resourceVersion\":\"7\"},\"spec\":{\"holderIdentity\":\"%s\"}}", w.holder);
}

static bool asked(struct sim *sim, const char *request, struct buf *body)
{
	const char *pod = strstr(request, "/pods/dns");

	(void)sim;
	if (pod && !strstr(request, "dryRun"))
		change_pod(&w.pods[pod[9] - '0'], *request == 'P' && request[1] == 'A');
	else if (strstr(request, "/leases/kube-controller-manager"))
		answer_lease(request, body);
	else if (strstr(request, "%3Dkube-dns") || strstr(request, "spec.nodeName%3Dm3&"))
		list_pods(strstr(request, "%3Dm3&") ? "m3" : NULL, body);
	return body->len;
}

static bool ran(struct sim_node *n, const char *script)
{
	w.awaited += n->number == 3 && strstr(script, "ended='kube-controller-manager'");
	if (strstr(script, "systemctl stop keepalived")) {
		w.events[strlen(w.events)] = 'v';
		remote_fake_answer(n->fake, "ip -o addr show to", 0, "", "");
	}
	if (!strstr(script, "leader='kube-controller-manager'"))
		return false;
	w.events[strlen(w.events)] = n->number == 3 ? 'e' : '?';
	if (w.is_overtaken)
		snprintf(w.holder, sizeof(w.holder), "m1_a");
	return true;
}

static int drain_m3(struct run *r, struct err *err)
{
	heard_begin(r);
	return heard_end(r, cluster_open(r, err) < 0 ? -1 : round_drain(&r->nodes[2], err));
}

static int restart_m3(struct run *r, struct err *err)
{
	heard_begin(r);
	r->nodes[0].target = r->nodes[1].target = false;
	return heard_end(r, cluster_open(r, err) < 0 ? -1 : round_each(r, &(struct round){ .work = restart_programs, .restarts_nothing = w.restarts_nothing }, err));
}

static int remove_m3(struct run *r, struct err *err)
{
	heard_begin(r);
	r->nodes[0].target = r->nodes[1].target = false;
	return heard_end(r, cluster_open(r, err) < 0 ? -1 : remove_targets(r, err));
}

static void play(run_recipe *recipe, struct scene scene)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	w = scene;
	w.least_ready = w.n;
	for (int i = 0; i < w.n; i++)
		w.pods[i].node = w.pods[i].node ?: "m3";
	s.nodes[2].cordoned = false;
	if (run_recipe_on(&s, recipe, &told, &err) < 0)
		fail_msg("%s", err.msg);
}

/* The kubelet pauses before it starts a container that has ended twice. */
static void a_leader_that_was_ended_runs_again_afterwards(void **state)
{
	(void)state;
	play(restart_m3, (struct scene){ .holder = "m3_a" });
	assert_int_equal(w.awaited, 1);
	play(restart_m3, (struct scene){ .holder = "m1_a" });
	assert_int_equal(w.awaited, 0);
}

static void a_drain_keeps_a_ready_pod_of_dns(void **state)
{
	(void)state;
	for (int replicas = 1; replicas <= 2; replicas++) {
		play(drain_m3, (struct scene){ .n = replicas, .next_node = "m1" });
		assert_int_equal(w.least_ready, 1);
		assert_int_equal(w.n, 2 * replicas);
		assert_null(w.pods[replicas - 1].node);
	}
	play(drain_m3, (struct scene){ .n = 2, .pods[1] = { "m2", 1 << 30, false }, .next_node = "m1" });
	assert_int_equal(w.least_ready, 1);
	play(drain_m3, (struct scene){ .n = 2, .next_node = "" });
	assert_int_equal(w.least_ready, 0);
	assert_heard("no other node can run CoreDNS");
}

static void a_round_leaves_dns_on_two_nodes(void **state)
{
	(void)state;
	play(restart_m3, (struct scene){ .n = 2, .next_node = "m1" });
	assert_int_equal(w.n, 3);
	assert_int_equal(w.least_ready, 1);
	assert_int_equal(w.pods[2].starts, 0);
	play(restart_m3, (struct scene){ .n = 2, .pods[1] = { "m2", 0, true } });
	assert_true(w.n == 2 && w.pods[0].node && !w.pods[1].node);
	play(restart_m3, (struct scene){ .n = 2, .holder = "m3_a", .restarts_nothing = true });
	assert_true(w.n == 2 && !*w.events);
}

/* Processes that start can slow the API server down until the VIP's check gives way, which drops requests. */
static void the_vip_leaves_before_the_leaders_restart(void **state)
{
	(void)state;
	remote_fake_answer(s.nodes[2].fake, "ip -o addr show to", 0, "1: lo0 inet " SIM_VIP "/24\n", "");
	play(restart_m3, (struct scene){ .holder = "m3_a" });
	assert_string_equal(w.events, "ver");
}

/* The last test, because m3 is gone afterwards. */
static void and_before_those_of_a_node_that_leaves(void **state)
{
	(void)state;
	remote_fake_answer(s.nodes[2].fake, "ip -o addr show to", 0, "1: lo0 inet " SIM_VIP "/24\n", "");
	remote_fake_answer(s.nodes[2].fake, "leader='kube-controller-manager'", 0, "", "");
	play(remove_m3, (struct scene){ .holder = "m3_a" });
	assert_string_equal(w.events, "ver");
}

static int yield_m3(struct run *r, struct err *err)
{
	if (cluster_open(r, err) < 0)
		return -1;
	r->nodes[1].facts.has_apiserver_manifest = false;
	return round_yield_leases(&r->nodes[2], err);
}

static void one_successor_is_enough(void **)
{
	play(yield_m3, (struct scene){ .holder = "m3_a" });
	assert_string_equal(w.events, "er");
}

static void a_lease_is_released_only_after_its_process_has_ended(void **state)
{
	(void)state;
	play(restart_m3, (struct scene){ .holder = "m3_a", .wins_back = 1 });
	assert_string_equal(w.events, "erer");
	play(restart_m3, (struct scene){ .holder = "m3_a", .is_overtaken = true });
	assert_string_equal(w.events, "e");
	play(restart_m3, (struct scene){ .holder = "m33_a" });
	assert_string_equal(w.events, "");
	s.nodes[0].facts = "hostname=m3\n";
	play(restart_m3, (struct scene){ .holder = "m3_a" });
	assert_string_equal(w.events, "");
	s.nodes[0].facts = NULL;
	remote_fake_answer(s.nodes[2].fake, "leader='kube-controller-manager'", 1, "", "cannot stop it");
	play(restart_m3, (struct scene){ .holder = "m3_a" });
	assert_string_equal(w.events, "e");
	assert_heard("cannot hand over the lease");
}

static int start(void **state)
{
	if (setup(state) < 0)
		return -1;
	sim_start(&s);
	assert_applies(&s, true);
	s.asked = asked;
	s.ran = ran;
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
		cmocka_unit_test(a_drain_keeps_a_ready_pod_of_dns),
		cmocka_unit_test(a_leader_that_was_ended_runs_again_afterwards),
		cmocka_unit_test(a_round_leaves_dns_on_two_nodes),
		cmocka_unit_test(the_vip_leaves_before_the_leaders_restart),
		cmocka_unit_test(one_successor_is_enough),
		cmocka_unit_test(a_lease_is_released_only_after_its_process_has_ended),
		cmocka_unit_test(and_before_those_of_a_node_that_leaves),
	};

	return cmocka_run_group_tests(tests, start, stop);
}

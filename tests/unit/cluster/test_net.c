#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "../slow.h"
#include "../fake.h"
#include "cluster/net.h"
#include "run/event.h"
#include "run/start.h"

/* Three control-plane nodes and a worker that were seen, and what each has tried. */
struct lab {
	struct inventory inv;
	struct inv_node inv_nodes[4];
	struct run run;
	struct cluster now;
	struct node nodes[4];
	struct strs told;
};

static char *addresses[] = { (char *)"10.0.0.11", (char *)"10.0.0.12", (char *)"10.0.0.13", (char *)"10.0.0.51" };
static const char *const names[] = { "m1", "m2", "m3", "w1" };

static struct lab *make(void)
{
	struct lab *l = calloc(1, sizeof(*l));

	for (int i = 0; i < 4; i++) {
		l->inv_nodes[i] = (struct inv_node){ .name = names[i], .address = addresses[i], .control_plane = i < 3 };
		l->nodes[i] = (struct node){ .name = names[i], .inv = &l->inv_nodes[i], .run = &l->run, .address = addresses[i],
						   .remote = remote_fake() };
	}
	l->inv = (struct inventory){ .nodes = l->inv_nodes, .nnodes = 4, .ncontrol_plane = 3, .endpoint = "10.0.0.9:6443",
				     .endpoint_host = "10.0.0.9", .endpoint_port = 6443 };
	l->inv.vip.address = "10.0.0.9";
	l->inv.vip.virtual_router_id = 51;
	l->run = (struct run){ .inv = &l->inv, .now = &l->now, .nodes = l->nodes, .n = 4, .all.run = &l->run };
	l->run.want = (struct plane){ .api_port = 6443, .etcd.port = 2379, .peer_port = 2380, .etcd_dir = (char *)"/data/etcd" };
	return l;
}

static void end(struct lab *l)
{
	for (int i = 0; i < 4; i++) {
		net_free(l->nodes[i].net);
		remote_close(l->nodes[i].remote);
	}
	strs_release(&l->told);
	problem_forget(&l->run);
	free(l);
}

/* What node i would print where all is well; extra comes after, and the last word on a pair holds. */
static void tried(struct lab *l, int i, const char *without, const char *extra)
{
	auto_buf struct buf b = BUF_INIT;

	for (int j = 0; j < 4; j++) {
		int ports[NET_PORTS];
		size_t n = net_ports(&l->nodes[i], &l->nodes[j], ports);

		for (size_t p = 0; p < n; p++) {
			auto_buf struct buf line = BUF_INIT;

			buf_printf(&line, "net_open=%s %d ", addresses[j], ports[p]);
			if (!strstr(without, buf_str(&line)))
				buf_printf(&b, "%sok\n", buf_str(&line));
		}
		if (j < 3 && j != i && !strstr(without, names[j]))
			buf_printf(&b, "net_heard=%s\n", addresses[j]);
	}
	buf_printf(&b, "%snet_end=1\ndisk=200 1.000 4.000\nprobe_end=1\n", extra);
	net_free(l->nodes[i].net);
	l->nodes[i].net = net_parse(buf_str(&b));
}

static void all_tried(struct lab *l)
{
	for (int i = 0; i < 4; i++)
		tried(l, i, "", "");
}

static void collect(void *ctx, const struct run_event *e)
{
	if (e->type == RUN_PROBLEM || e->type == RUN_WARNING)
		strs_printf(ctx, "%s%s: %s", e->type == RUN_WARNING ? "warning " : "", e->node ? e->node : "all", e->text);
}

static int judge(struct run *r, struct err *err)
{
	(void)err;
	net_judge(r);
	problem_tell(r);
	return 0;
}

static void assert_told(struct lab *l, ...)
{
	auto_err struct err err = ERR_INIT;
	const char *want;
	size_t i = 0;
	va_list ap;

	l->run.observer = (struct run_observer){ .event = collect, .ctx = &l->told };
	assert_int_equal(run_start(&l->run, judge, &err), 0);
	va_start(ap, l);
	for (; (want = va_arg(ap, const char *)); i++)
		if (i >= l->told.n || !strstr(l->told.v[i], want))
			fail_msg("wanted '%s', got '%s'", want, i < l->told.n ? l->told.v[i] : "nothing");
	va_end(ap);
	if (i != l->told.n)
		fail_msg("not wanted: '%s'", l->told.v[i]);
}

static void large_packets_and_a_nodes_own_rules_are_named(void **state)
{
	struct lab *l = make();

	(void)state;
	all_tried(l);
	l->inv.plugin.name = "flannel";
	l->nodes[3].target = true;
	tried(l, 0, "", "net_large=10.0.0.51 9000\n");
	tried(l, 3, "", "net_large=10.0.0.11 9000\nnet_forward=-A FORWARD -j REJECT\n");
	assert_told(l, "w1: packets of 9000 bytes do not reach m1", "w1: its own iptables rules refuse the packets of pods: -A FORWARD", NULL);
	end(l);
}

static void what_gets_through_is_no_problem(void **state)
{
	struct lab *l = make();

	(void)state;
	all_tried(l);
	assert_told(l, NULL);
	assert_int_equal(net_port(&l->nodes[0], &l->nodes[1], 2380), NET_OPEN);
	assert_int_equal(net_port(&l->nodes[3], &l->nodes[1], 2380), NET_NOT_MADE);
	assert_int_equal(net_vrrp(&l->nodes[0], &l->nodes[1]), NET_OPEN);
	end(l);
}

static void a_blocked_port_names_who_cannot_reach_whom_and_how(void **state)
{
	struct lab *l = make();

	(void)state;
	all_tried(l);
	tried(l, 0, "net_open=10.0.0.12 2380 ", "net_open=10.0.0.12 2380 timeout\n");
	tried(l, 2, "net_open=10.0.0.12 2380 ", "net_open=10.0.0.12 2380 timeout\n");
	tried(l, 3, "net_open=10.0.0.11 6443 ", "net_open=10.0.0.11 6443 refused\n");
	assert_told(l, "m1: TCP port 6443 cannot be reached from w1: rejected",
		    "m2: TCP port 2380 cannot be reached from m1, m3: no answer", NULL);
	end(l);
}

static void haproxys_port_is_tried_from_everywhere_when_it_is_not_the_api_servers(void **state)
{
	struct lab *l = make();

	(void)state;
	l->inv.load_balancer = INV_LB_HAPROXY;
	l->inv.endpoint_port = 8443;
	all_tried(l);
	tried(l, 3, "net_open=10.0.0.12 8443 ", "net_open=10.0.0.12 8443 timeout\n");
	assert_told(l, "m2: TCP port 8443 cannot be reached from w1: no answer", NULL);
	end(l);
}

static void a_refusal_where_nobody_could_listen_says_nothing(void **state)
{
	struct lab *l = make();

	(void)state;
	all_tried(l);
	tried(l, 0, "net_open=10.0.0.12 2380 ", "net_open=10.0.0.12 2380 refused\n");
	tried(l, 1, "", "net_listen=2380 Address already in use\n");
	assert_told(l, NULL);
	assert_int_equal(net_port(&l->nodes[0], &l->nodes[1], 2380), NET_NOT_MADE);
	strs_add(&l->nodes[1].facts.listening, "2380 etcd");
	assert_int_equal(net_port(&l->nodes[0], &l->nodes[1], 2380), NET_REFUSED);
	strs_release(&l->nodes[1].facts.listening);
	end(l);
}

static void vrrp_that_does_not_get_through_is_a_problem_of_who_does_not_hear_it(void **state)
{
	struct lab *l = make();

	(void)state;
	all_tried(l);
	tried(l, 1, "m3", "");
	assert_told(l, "m2: VRRP (IP protocol 112) from m3 does not reach this node", NULL);
	end(l);
}

static void a_stranger_with_our_router_id_is_told_once_and_a_free_one_offered(void **state)
{
	struct lab *l = make();

	(void)state;
	for (int i = 0; i < 4; i++)
		tried(l, i, "", "net_vrrp=10.0.0.77 51 2\nnet_vrrp=10.0.0.78 52 3\nnet_vrrp=10.0.0.12 51 3\n");
	assert_told(l, "m1: another cluster uses virtual router ID 51: received a VRRP advert "
		"from 10.0.0.77", NULL);
	end(l);
}

static void checks_that_could_not_be_made_are_named_and_are_no_problem(void **state)
{
	struct lab *l = make();

	(void)state;
	all_tried(l);
	net_free(l->nodes[1].net);
	l->nodes[1].net = net_parse("net_none=neither perl nor python3 is installed\nprobe_end=1\n");
	tried(l, 0, "net_open=10.0.0.12 2380 ", "net_open=10.0.0.12 2380 refused\n");
	assert_told(l, "warning m2: cannot test the network to and from this node: neither perl "
		"nor python3 is installed",
		    "warning m2: cannot measure the speed of etcd's disk", NULL);
	end(l);
}

static void a_slow_disk_is_a_warning_an_awful_one_a_problem(void **state)
{
	struct lab *l = make();

	(void)state;
	all_tried(l);
	l->nodes[0].net->write_p99_ms = 11;
	l->nodes[1].net->write_p99_ms = 1500;
	l->nodes[2].net->write_p99_ms = 1500;
	l->nodes[2].net->writes = 3;
	assert_told(l, "warning m1: etcd's disk is slow: 1% of writes take 11 ms or more",
		    "warning m3: etcd's disk is slow", "m2: etcd's disk is too slow", NULL);
	end(l);
}

static void the_endpoint_must_be_reached_from_every_node_once_there_is_a_cluster(void **state)
{
	struct lab *l = make();

	(void)state;
	all_tried(l);
	tried(l, 3, "", "net_open=10.0.0.9 6443 timeout\n");
	assert_told(l, NULL); /* there is no API yet */
	l->now.api = (struct kube *)l;
	assert_told(l, NULL); /* it has not answered here either */
	l->now.members_ms = 1;
	assert_told(l, "w1: the endpoint 10.0.0.9:6443 answers on this machine, but cannot be "
		"reached from the node", NULL);
	end(l);
}

/* Every node is asked once, and those whose pair failed in the first round once more. */
static void pairs_that_fail_are_tried_once_more(void **state)
{
	struct lab *l = make();

	(void)state;
	for (int i = 0; i < 4; i++)
		remote_fake_answer(l->nodes[i].remote, "probe_end", 0, "net_end=1\nprobe_end=1\ndisk=9 1.0 2.0\n", NULL);
	net_try(&l->run); /* nobody heard anybody */
	for (int i = 0; i < 4; i++)
		assert_int_equal(remote_fake_scripts(l->nodes[i].remote)->n, 2);
	assert_non_null(strstr(remote_fake_scripts(l->nodes[0].remote)->v[0], "etcd='/data/etcd'"));
	assert_non_null(strstr(remote_fake_scripts(l->nodes[0].remote)->v[1], "etcd=''"));
	assert_non_null(strstr(remote_fake_scripts(l->nodes[3].remote)->v[0], "targets='10.0.0.11/6443,10.0.0.12/6443,10.0.0.13/6443'"));
	assert_int_equal(l->nodes[0].net->writes, 9);
	end(l);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_gets_through_is_no_problem),
		cmocka_unit_test(large_packets_and_a_nodes_own_rules_are_named),
		cmocka_unit_test(a_blocked_port_names_who_cannot_reach_whom_and_how),
		cmocka_unit_test(haproxys_port_is_tried_from_everywhere_when_it_is_not_the_api_servers),
		cmocka_unit_test(a_refusal_where_nobody_could_listen_says_nothing),
		cmocka_unit_test(vrrp_that_does_not_get_through_is_a_problem_of_who_does_not_hear_it),
		cmocka_unit_test(a_stranger_with_our_router_id_is_told_once_and_a_free_one_offered),
		cmocka_unit_test(checks_that_could_not_be_made_are_named_and_are_no_problem),
		cmocka_unit_test(a_slow_disk_is_a_warning_an_awful_one_a_problem),
		cmocka_unit_test(the_endpoint_must_be_reached_from_every_node_once_there_is_a_cluster),
		cmocka_unit_test(pairs_that_fail_are_tried_once_more),
	};

	slow_on_pause = slow_pass;
	return cmocka_run_group_tests(tests, NULL, NULL);
}

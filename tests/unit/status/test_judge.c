#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "../slow.h"
#include "../fake.h"
#include "../certs.h"
#include "kinds/kinds.h"
#include "status/cures.h"
#include "status/look.h"
#include "status/status.h"
#include "status/view.h"
#include "units/maintenance.h"

#define NOW 1760000000 /* in October 2025 */
#define YEAR (365 * 86400)

/* A healthy cluster of n control-plane nodes and a worker, as a look would have found it. */
struct fixture {
	struct inventory inv;
	struct inv_node inv_nodes[8];
	struct run run;
	struct cluster now;
	struct node steps[8];
	struct status st;
	struct kube_node listed[8];
	struct etcd_member members[8];
};

static char *names[] = { (char *)"m1", (char *)"m2", (char *)"m3", (char *)"m4", (char *)"m5" };

static char macs[][20] = { "02:00:00:00:00:01", "02:00:00:00:00:02", "02:00:00:00:00:03", "02:00:00:00:00:04", "02:00:00:00:00:05", "02:00:00:00:00:06" };

static struct facts_file ca_keys[] = { { .name = (char *)"ca.key" }, { .name = (char *)"etcd/ca.key" } };

static void make_node(struct fixture *c, size_t i, size_t n)
{
	bool master = i < n;
	struct status_node *s = &c->st.nodes[i];

	c->inv_nodes[i] = (struct inv_node){ .name = master ? names[i] : "w1", .address = "10.0.0.1", .control_plane = master };
	c->steps[i] = (struct node){ .name = c->inv_nodes[i].name, .inv = &c->inv_nodes[i], .run = &c->run };
	c->steps[i].facts = (struct facts){ .has_admin_conf = master, .has_kubelet_conf = true, .has_etcd_manifest = master,
					    .keepalived_enabled = master,
					    .curl = master, .arping = master, .nft = master, .os_id = (char *)"ubuntu debian",
					    .macs = macs[i], .vip_mac = (char *)"", .resolv_missing = (char *)"", .upgrading = (char *)"",
					    .control_plane = (char *)"v1.33.4" };
	c->listed[i] = (struct kube_node){ .name = (char *)c->inv_nodes[i].name, .internal_ip = (char *)"", .heartbeat = (char *)"", .control_plane = master, .version = (char *)"v1.33.4" };
	s->inv = &c->inv_nodes[i];
	s->node = &c->steps[i];
	s->ssh.answer = STATUS_OK;
	s->kubelet_active = true;
	s->keepalived_active = master;
	s->kubelet_server = strdup("https://10.0.0.9:6443");
	s->listed = &c->listed[i];
	c->steps[i].facts.certs = calloc(2, sizeof(struct facts_cert));
	c->steps[i].facts.certs[0] = (struct facts_cert){ strdup("apiserver.crt"), NOW + YEAR, BUF_INIT, 0 };
	c->steps[i].facts.certs[1] = (struct facts_cert){ strdup("etcd/ca.crt"), NOW + YEAR, BUF_INIT, 0 };
	c->steps[i].facts.ncerts = 2;
	strs_add(&c->steps[i].facts.own, "file /etc/hactl/kubelet.d/50-hactl.conf 0");
	if (!master)
		return;
	c->steps[i].facts.pki = ca_keys;
	c->steps[i].facts.npki = 2;
	s->api.answer = s->etcd_reply.answer = STATUS_OK;
	s->etcd = (struct etcd_state){ .id = i + 1, .leader = 1, .db_size = 1000000 };
	s->keepalived_conf = STATUS_CONF_SAME;
	c->members[i] = (struct etcd_member){ .id = i + 1, .name = names[i], .peer_url = (char *)"https://10.0.0.1:2380" };
}

static struct fixture *healthy(size_t n)
{
	struct fixture *c = calloc(1, sizeof(*c));

	c->inv = (struct inventory){ .path = (char *)"hactl.yaml", .name = "t", .endpoint = "10.0.0.9:6443", .endpoint_host = "10.0.0.9",
				     .schedulable = true, .nodes = c->inv_nodes, .nnodes = n + 1, .ncontrol_plane = n };
	c->inv.vip.address = "10.0.0.9";
	c->inv.reserves = true;
	c->run = (struct run){ .inv = &c->inv,
			       .now = &c->now,
			       .nodes = c->steps,
			       .n = n + 1,
			       .all = { .run = &c->run } };
	status_init(&c->st, &c->run);
	for (size_t i = 0; i <= n; i++)
		make_node(c, i, n);
	c->st.etcd = (struct cluster_etcd){
		.members = { c->members, n }, .leader = 1, .voting = (int)n, .running = (int)n
	};
	c->st.leader = "m1";
	c->st.nodes[0].holds_vip = true;
	c->st.holders = 1;
	c->st.listed_known = c->st.has_cluster = true;
	c->st.reached = (int)n + 1;
	c->st.endpoint.answer = STATUS_OK;
	c->st.now = NOW;
	c->now.ops = &kinds_machines;
	return c;
}

static void end(struct fixture *c)
{
	for (size_t i = 0; i < c->run.n; i++) {
		for (size_t k = 0; k < c->steps[i].facts.ncerts; k++)
			free((void *)c->steps[i].facts.certs[k].name);
		free(c->steps[i].facts.certs);
		strs_release(&c->steps[i].facts.outdated);
		strs_release(&c->steps[i].facts.own);
	}
	c->st.etcd = (struct cluster_etcd){ .voting = 0 }; /* its members are not on the heap */
	status_release(&c->st);
	problem_forget(&c->run);
	free(c);
}

/* The problems, or else the risks, are exactly these: NULL ends. */
static void assert_said(const struct fixture *c, int risks, ...)
{
	const char *want;
	size_t i = 0;
	va_list ap;

	va_start(ap, risks);
	do {
		auto_free char *line = NULL;

		while (i < c->now.nproblems && c->now.problems[i].risk != risks)
			i++;
		line = i < c->now.nproblems ? problem_line(&c->now.problems[i++]) : NULL;
		want = va_arg(ap, const char *);
		if (want ? !line || !strstr(line, want) : line != NULL)
			fail_msg("wanted '%s', got '%s'", want ? want : "nothing",
				 line ? line : "nothing");
	} while (want);
	va_end(ap);
}

static void a_healthy_cluster_of_three_has_neither_problems_nor_risks(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	status_judge(&c->st);
	assert_said(c, false, NULL);
	assert_said(c, true, NULL);
	assert_int_equal(status_survives(&c->st), 1);
	end(c);
}

static void boots_and_failovers_are_mentioned_for_a_day(void **)
{
	struct fixture *c = healthy(3);
	auto_free char *text = NULL;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	c->st.nodes[0].booted = c->st.nodes[1].vip_since = NOW - 86400;
	status_print_text(&c->st, false, out);
	fflush(out);
	assert_null(strstr(text, "last day"));
	c->st.nodes[0].booted = NOW - 60;
	c->st.nodes[1].vip_since = c->st.nodes[2].booted = NOW - 120;
	status_judge(&c->st);
	status_print_text(&c->st, false, out);
	fclose(out);
	assert_non_null(strstr(text, "m2 took the VIP at 2025-10-09T08:51:20Z; 2 nodes booted, last m1 at 2025-10-09T08:52:20Z;"));
	assert_said(c, false, NULL);
	assert_said(c, true, NULL);
	end(c);
}

static void what_a_restore_has_left_is_named_with_its_command(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->steps[1].facts.interrupted = FACTS_REJOIN;
	c->steps[2].facts.interrupted = FACTS_RESTORE;
	status_judge(&c->st);
	assert_said(c, false, "m2: is no longer a member of etcd, as after a restore; run 'hactl apply'",
		    "m3: a restore of etcd has not finished", NULL);
	end(c);
}

static void who_answers_for_the_vip_is_asked_on_the_network(void **state)
{
	struct fixture *well = healthy(3), *foreign = healthy(3), *two = healthy(3);

	(void)state;
	well->steps[1].facts.vip_mac = well->steps[3].facts.vip_mac = macs[0];
	status_judge(&well->st);
	assert_said(well, false, NULL);
	foreign->steps[1].facts.vip_mac = foreign->steps[3].facts.vip_mac = (char *)"02:00:00:00:00:99";
	status_judge(&foreign->st);
	assert_said(foreign, false, "a machine that is not in hactl.yaml answers for the "
		"VIP 10.0.0.9, as seen from m2; its MAC address is 02:00:00:00:00:99", NULL);
	two->steps[1].facts.vip_mac = macs[0];
	two->steps[3].facts.vip_mac = macs[2];
	status_judge(&two->st);
	assert_said(two, false, "two machines answer for the VIP 10.0.0.9: one to w1, "
		"another to m2", NULL);
	end(well);
	end(foreign);
	end(two);
}

static void a_member_that_is_far_behind_is_a_problem(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->st.nodes[0].etcd.raft_index = 10000;
	c->st.nodes[1].etcd.raft_index = 4000;
	c->st.nodes[2].etcd.raft_index = 9000;
	status_judge(&c->st);
	assert_said(c, false, "m2: etcd is 6000 changes behind", NULL);
	end(c);
}

static void a_database_near_its_quota_or_mostly_unused_is_a_risk(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->steps[0].plane.pods[PLANE_ETCD].options = (struct strs){ (char *[]){ (char *)"quota-backend-bytes=1048576000" }, 1 };
	for (int i = 0; i < 3; i++)
		c->st.nodes[i].etcd.db_size = 1200 << 20;
	c->st.nodes[2].etcd.db_used = 100 << 20;
	status_judge(&c->st);
	assert_said(c, false, NULL);
	assert_said(c, true, "m1: etcd's database has 1200 of 1000 MiB",
		    "m3: more than half of etcd's database", NULL);
	end(c);
}

static void a_scheduler_and_a_controller_manager_must_work_somewhere(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->st.scheduler_s = c->st.now - 20;
	c->st.manager_s = c->st.now - 20;
	status_judge(&c->st);
	assert_said(c, false, NULL);
	c->st.scheduler_s = c->st.manager_s = c->st.now - 300;
	status_judge(&c->st);
	assert_said(c, false, "kube-scheduler works on no node", "kube-controller-manager works on no node", NULL);
	end(c);
}

static void a_second_etcd_cluster_is_a_problem(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->st.nodes[2].etcd.cluster = 7;
	status_judge(&c->st);
	assert_said(c, false, "etcd: m1 and m3 are in different etcd clusters; run 'kubeadm reset'", NULL);
	problem_forget(&c->run);
	c->steps[2].facts.external_ca = true;
	status_judge(&c->st);
	assert_said(c, false, "first copy your external CA's files", NULL);
	end(c);
}

static void a_node_under_the_wrong_heading_is_a_problem_and_all_that_is_said_of_it(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->inv_nodes[3].control_plane = true;
	status_judge(&c->st);
	assert_said(c, false, "w1: is a worker in the cluster, but is listed under "
		"'controlPlane' in hactl.yaml", NULL);
	end(c);
}

static void make_seen(struct node *n, const char *machine_id, const char *product_uuid)
{
	n->remote = remote_fake();
	n->facts.hostname = (char *)n->name;
	n->facts.machine_id = (char *)machine_id;
	n->facts.product_uuid = (char *)product_uuid;
}

static void members_with_one_machine_id_are_a_problem_and_with_one_uuid_a_risk(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	make_seen(&c->steps[0], "a", "1");
	make_seen(&c->steps[1], "a", "2");
	make_seen(&c->steps[2], "b", "1");
	make_seen(&c->steps[3], "c", "");
	status_judge(&c->st);
	assert_said(c, false, "m2: has the same machine ID as m1", NULL);
	assert_said(c, true, "m3: has the same product_uuid as m1", NULL);
	for (size_t i = 0; i < c->run.n; i++)
		remote_close(c->steps[i].remote);
	end(c);
}

static void a_node_behind_the_address_of_another_is_a_problem(void **state)
{
	char address[] = "10.0.0.13", other[] = "10.0.0.12";
	struct fixture *c = healthy(3);

	(void)state;
	c->listed[1].internal_ip = other;
	c->listed[2].internal_ip = address;
	c->now.members = (struct kube_nodes){ c->listed, 4 };
	c->steps[1].facts.addrs = &(struct facts_addr){ .address = address };
	c->steps[1].facts.naddrs = 1;
	status_judge(&c->st);
	assert_said(c, false, "m2: its address in hactl.yaml belongs to m3 (10.0.0.13); "
		"use its address in the cluster, 10.0.0.12", NULL);
	end(c);
}

static void two_holders_and_none_are_problems_of_their_own(void **state)
{
	struct fixture *two = healthy(3), *none = healthy(3);

	(void)state;
	two->st.nodes[2].holds_vip = true;
	two->st.holders = 2;
	status_judge(&two->st);
	assert_said(two, false, "the VIP 10.0.0.9 is on 2 nodes at once: m1, m3", NULL);
	none->st.nodes[0].holds_vip = false;
	none->st.holders = 0;
	status_judge(&none->st);
	assert_said(none, false, "the VIP 10.0.0.9 is on no reachable node", NULL);
	end(two);
	end(none);
}

/* The others give way to it, as they do to a node that does not hear them. */
static void a_vip_that_was_added_by_hand_is_named_after_the_others_gave_way(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->st.nodes[0].is_fault = true;
	status_judge(&c->st);
	assert_said(c, false, "m1: has the VIP 10.0.0.9, but not from keepalived;", NULL);
	end(c);
}

static void a_holder_that_is_giving_way_is_not_blamed(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->st.nodes[0].is_fault = c->st.nodes[0].vip_rival = true;
	c->st.nodes[2].holds_vip = c->st.nodes[2].is_backup = true;
	c->st.holders = 2;
	status_judge(&c->st);
	assert_said(c, false, "m3: has the VIP 10.0.0.9, but not from keepalived;", "is on 2 nodes", NULL);
	end(c);
}

static void a_node_with_one_of_two_vips_is_a_problem(void **state)
{
	struct fixture *both = healthy(3), *one = healthy(3), *stray = healthy(3);

	(void)state;
	both->inv.vip.second = one->inv.vip.second = "fd00::9";
	both->st.nodes[0].holds_second = true;
	status_judge(&both->st);
	assert_said(both, false, NULL);
	one->st.nodes[1].holds_second = true;
	status_judge(&one->st);
	assert_said(one, false, "m1: holds the VIP 10.0.0.9, but not fd00::9;", "m2: holds "
		"the VIP fd00::9, but not 10.0.0.9;", NULL);
	stray->inv.vip.second = "fd00::9";
	stray->st.nodes[0].holds_second = stray->st.nodes[1].holds_second = stray->st.nodes[1].is_backup = true;
	status_judge(&stray->st);
	assert_said(stray, false, "m2: has the VIP fd00::9, but not from keepalived;", NULL);
	end(stray);
	end(both);
	end(one);
}

static void a_kubelet_without_resolv_conf_is_a_problem(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->steps[3].facts.resolv_missing = (char *)"/run/systemd/resolve/resolv.conf";
	status_judge(&c->st);
	assert_said(c, false, "w1: no pod can start: the kubelet's resolvConf /run/systemd/resolve/resolv.conf does not exist;", NULL);
	end(c);
}

static void a_cause_that_has_ended_is_not_named(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->st.nodes[1].cause = (struct cause){ .id = "peer-unreachable", .text = strdup("m1 is gone"), .remedy = strdup("start it") };
	status_judge(&c->st);
	assert_said(c, false, NULL);
	end(c);
}

static void a_check_that_misjudges_its_node_is_a_problem(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	for (int i = 0; i < 3; i++)
		c->st.nodes[i].check_fails = true;
	c->st.nodes[0].api.ms = 900; /* its check is right */
	c->st.nodes[2].check_blind = strdup("curl-denied");
	status_judge(&c->st);
	assert_said(c, false, "m2: keepalived's check does not reach the API server, which is healthy; check 'journalctl",
		    "m3: the VIP's check is blind: AppArmor or SELinux confines curl; add '/run/hactl-* rw,", NULL);
	end(c);
}

static void a_check_without_effect_is_a_problem(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->steps[0].facts.check_stopped = true;
	c->st.nodes[1].check_blind = strdup("claim-unread");
	status_judge(&c->st);
	assert_said(c, false, "m1: the VIP's check is not running, or hangs", "m2: keepalived does not watch /run/hactl-vip.claim", NULL);
	end(c);
}

static void a_check_with_a_weakness_is_a_risk(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->st.nodes[0].check_blind = strdup("certificate");
	c->st.nodes[1].check_restarted = c->st.nodes[2].vip_unwanted = true;
	status_judge(&c->st);
	assert_said(c, true, "m1: the VIP's check cannot log in", "m2: the VIP's check ended or hung",
		    "m3: another node serves better, but does not take the VIP", NULL);
	end(c);
}

static void a_vip_that_the_load_follows_is_a_risk(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->st.nodes[1].vip_stays = true;
	c->st.nodes[2].vip_rival = true;
	status_judge(&c->st);
	assert_said(c, true, "m2: the VIP stays here although another node serves better",
		    "m3: another node did not get this node's VRRP packets", NULL);
	end(c);
}

static void each_program_that_the_check_lacks_is_a_risk(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->steps[0].facts.curl = c->steps[2].facts.arping = c->steps[2].facts.nft = false;
	status_judge(&c->st);
	assert_said(c, true, "m1: curl is not installed, so the VIP stays", "are lost; install iputils-arping",
		    "m3: nft is not installed, so a planned move of the VIP can cost a request; install nftables", NULL);
	problem_forget(&c->run);
	c->inv.vip.address = "fd00::9";
	status_judge(&c->st);
	assert_said(c, true, "m1: curl is not installed", NULL);
	end(c);
}

static void a_holder_behind_a_closed_port_is_named(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->steps[0].facts.addrs = &(struct facts_addr){ .address = (char *)"10.0.0.9" };
	c->steps[0].facts.naddrs = 1;
	for (int i = 0; i < 3; i++)
		c->st.nodes[i].api_tunnelled = true;
	assert_null(status_blocked_holder(&c->st)); /* this machine is behind a bastion */
	c->st.nodes[0].api_tunnelled = false;
	assert_null(status_blocked_holder(&c->st));
	c->st.nodes[0].api_tunnelled = true;
	c->st.nodes[2].api_tunnelled = false;
	c->st.endpoint = (struct status_reply){ STATUS_BAD, 0, strdup("no answer") };
	status_judge(&c->st);
	assert_said(c, false, "m1: holds the VIP, but this machine cannot connect", "endpoint 10.0.0.9:6443: no answer", NULL);
	end(c);
}

static void api_servers_that_shut_down_without_a_delay_are_one_risk(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->st.nodes[0].api_no_delay = c->st.nodes[2].api_no_delay = true;
	status_judge(&c->st);
	assert_said(c, true, "m1, m3: the API server shuts down without a delay", NULL);
	end(c);
}

static void an_haproxy_that_stopped_is_a_problem_and_one_that_does_not_start_a_risk(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->inv.load_balancer = INV_LB_HAPROXY;
	for (int i = 0; i < 3; i++)
		c->st.nodes[i].haproxy_active = c->steps[i].facts.haproxy_enabled = true;
	c->st.nodes[1].haproxy_active = false;
	c->steps[2].facts.haproxy_enabled = false;
	status_judge(&c->st);
	assert_said(c, false, "m2: HAProxy is not running", NULL);
	assert_said(c, true, "m3: HAProxy does not start at boot", NULL);
	end(c);
}

static void an_unreachable_node_gets_its_advice_once(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	status_reply_set(&c->st.nodes[1].ssh, STATUS_BAD, 0, "no route");
	status_reply_set(&c->st.nodes[2].ssh, STATUS_BAD, 0, "no answer; check that the node is up");
	status_reply_set(&c->st.nodes[3].ssh, STATUS_BAD, 0, "login refused; run 'hactl ssh setup'");
	status_judge(&c->st);
	assert_said(c, false, "no route; start the machine or correct the SSH login; if the machine stays off",
		    "no answer; check that the node is up; if the machine stays off",
		    "login refused; run 'hactl ssh setup'; if the machine stays off", NULL);
	assert_string_equal(c->now.problems[1].text, "unreachable: no answer");
	end(c);
}

static void a_holder_that_was_not_reached_may_be_the_one(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	status_reply_set(&c->st.nodes[0].ssh, STATUS_BAD, 0, "no route");
	c->st.nodes[0].holds_vip = false;
	c->st.holders = 0;
	status_judge(&c->st);
	assert_said(c, false, "m1: unreachable: no route", NULL);
	end(c);
}

static void a_cluster_without_a_plugin_is_told_the_field(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->st.nodes[2].not_ready = "KubeletNotReady: NetworkReady=false";
	for (size_t i = 0; i < c->run.n; i++)
		c->steps[i].facts.cni = (char *)"";
	status_judge(&c->st);
	assert_said(c, false, "set networkPlugin in hactl.yaml", NULL);
	end(c);
}

static void a_node_that_is_down_is_named_and_so_is_what_is_left(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	status_reply_set(&c->st.nodes[2].ssh, STATUS_BAD, 0, "no route");
	c->st.nodes[2].not_ready = "NodeStatusUnknown: Kubelet stopped posting";
	c->st.etcd.running = 2;
	status_judge(&c->st);
	assert_said(c, false, "m3: unreachable: no route", "m3: not Ready: "
		"NodeStatusUnknown", NULL);
	assert_said(c, true, "etcd: 2 of 3 members answer; another failure stops the cluster",
		    NULL);
	assert_int_equal(status_survives(&c->st), 0);
	end(c);
}

static void a_member_that_is_cut_off_is_no_lost_quorum(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->st.nodes[2].etcd.leader = 0;
	c->st.etcd.running = 2;
	status_judge(&c->st);
	assert_said(c, false, "m3: etcd is cut off from the other members, which have a leader; run 'hactl preflight'", NULL);
	end(c);
}

static void lost_quorum_is_said_once_with_the_numbers(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	status_reply_set(&c->st.nodes[1].etcd_reply, STATUS_BAD, 0, "refused");
	status_reply_set(&c->st.nodes[2].etcd_reply, STATUS_BAD, 0, "refused");
	c->st.nodes[0].etcd.leader = 0;
	c->st.etcd.running = 0;
	c->st.endpoint.answer = STATUS_BAD;
	status_judge(&c->st);
	assert_said(c, false, "m1: etcd has no leader", "m2: etcd: refused", "m3: "
		"etcd: refused",
		    "endpoint", "etcd may have no quorum: 0 of 3 members answer, 2 are needed", NULL);
	assert_int_equal(status_survives(&c->st), -1);
	end(c);
}

static void members_that_never_started_learners_and_strangers_are_problems(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->members[0].name = (char *)"";
	c->members[1].learner = true;
	c->members[2].name = (char *)"old";
	status_judge(&c->st);
	assert_said(c, false, "member https://10.0.0.1:2380 has never started", "m2 "
		"is still a learner",
		    "member 'old' is not in hactl.yaml", NULL);
	end(c);
}

static void an_alarm_is_told_once_although_each_member_knows_it(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	for (int i = 0; i < 3; i++)
		strs_add(&c->st.nodes[i].alarms, "NOSPACE 1");
	status_judge(&c->st);
	assert_said(c, false, "alarm NOSPACE 1: the database is full", NULL);
	end(c);
}

static void services_that_stand_still_are_problems(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->st.nodes[3].kubelet_active = false;
	c->st.nodes[2].last_words = strdup("unknown flag: --no");
	c->st.nodes[1].keepalived_active = false;
	status_reply_set(&c->st.nodes[2].api, STATUS_BAD, 0, "connection refused");
	status_judge(&c->st);
	assert_said(c, false, "m2: keepalived is not running",
		    "m3: the kubelet crashes again and again: unknown flag: --no", "m3: API server: connection "
		"refused", "w1: "
		"the kubelet is not running", NULL);
	end(c);
}

static void a_keepalived_that_still_runs_behind_a_load_balancer_is_a_problem(void **state)
{
	struct fixture *c = healthy(3);
	auto_buf struct buf conf = BUF_INIT;

	(void)state;
	buf_puts(&conf, "# Written by hactl");
	c->inv.vip.provider = INV_VIP_NONE;
	c->steps[1].facts.keepalived_conf = conf;
	c->steps[1].facts.has_keepalived_conf = true;
	c->steps[1].facts.units = (struct buf){ .data = (char *)"keepalived_active=active\n" };
	c->steps[1].facts.asked_ms = clock_ms() + 3600000;
	status_judge(&c->st);
	assert_said(c, false, "m2: keepalived is still running with hactl's configuration, "
		"but vip.provider is none; run 'systemctl disable --now keepalived' on the node", NULL);
	end(c);
}

static void certificates_that_expired_are_problems_and_those_that_will_are_risks(void **state)
{
	struct fixture *c = healthy(3);
	struct facts_cert *m1 = c->steps[0].facts.certs, *m2 = c->steps[1].facts.certs;

	(void)state;
	m1[0].expires = m1[1].expires = NOW - 1;
	status_judge(&c->st);
	assert_said(c, false, "m1: certificate etcd/ca.crt has expired",
		    "m1: expired certificates: apiserver.crt; run 'hactl certs renew'", NULL);
	assert_said(c, true, NULL);
	problem_forget(&c->run);
	m1[0].expires = m1[1].expires = NOW + YEAR;
	m2[0].expires = NOW + 29 * 86400 + 5;
	status_judge(&c->st);
	assert_said(c, false, NULL);
	assert_said(c, true, "m2: certificate apiserver.crt expires in 29 days; run 'hactl certs renew'", NULL);
	problem_forget(&c->run);
	m2[0].expires = NOW + YEAR;
	m2[1].expires = NOW + 14 * 86400;
	strs_add(&c->steps[2].facts.outdated, "etcd");
	status_judge(&c->st);
	assert_said(c, true, "m3: etcd: still using an earlier certificate; run 'hactl restart m3'",
		    "m2: certificate etcd/ca.crt expires in 14 days; run 'hactl certs renew --ca'", NULL);
	end(c);
}

#define TIMER "setting tasks certificates snapshots"
#define RUNS "unit hactl-maintenance.timer active enabled"

/* m2 has a certificate that ends in 13 days, and a timer with these lines of facts-own.sh. problem may be NULL. */
static void assert_ending(const char *name, const char *timer, const char *runs, const char *result, bool has_keys, const char *problem)
{
	struct fixture *c = healthy(3);
	struct facts *m2 = &c->steps[1].facts;

	c->inv.maintenance.renews = true;
	for (int i = 0; i < 3 && !has_keys; i++)
		c->steps[i].facts.npki = 0;
	free((void *)m2->certs[0].name);
	m2->certs[0] = (struct facts_cert){ strdup(name), NOW + 13 * 86400, BUF_INIT, 0 };
	strs_add(&m2->own, timer);
	strs_add(&m2->own, runs);
	strs_add(&m2->own, result);
	strs_printf(&m2->own, "result installed %lld", (long long)time(NULL) - (*result ? 86400 : 0));
	status_judge_expiry(&c->st);
	assert_said(c, false, problem, NULL);
	assert_said(c, true, NULL);
	end(c);
}

static void a_certificate_that_nothing_renews_is_a_problem_14_days_ahead(void **state)
{
	static const char renew[] = "and nothing renews it; run 'hactl certs renew'", elsewhere[] = "get a new one from where it came";
	long long now = time(NULL);
	auto_free char *works = buf_text("result certificates %lld 0", now), *fails = buf_text("result certificates %lld %lld no room", now - 1, now),
		       *stalls = buf_text("result certificates %lld 0", now - 7200), *failed = buf_text("result certificates %lld 1 no room", now);

	(void)state;
	assert_ending("apiserver.crt", TIMER, RUNS, works, true, NULL);
	assert_ending("apiserver.crt", TIMER, RUNS, "", true, NULL);     /* as after apply */
	assert_ending("apiserver.crt", TIMER, RUNS, failed, true, NULL); /* before the last apply */
	assert_ending(CERTS_KUBELET, TIMER, RUNS, works, true, NULL);
	assert_ending("apiserver.crt", "", "", "", true, renew);
	assert_ending("apiserver.crt", "setting tasks snapshots", RUNS, "", true, renew);
	assert_ending("apiserver.crt", TIMER, "unit hactl-maintenance.timer inactive enabled", works, true, renew);
	assert_ending("apiserver.crt", TIMER, RUNS, fails, true, renew);
	assert_ending("apiserver.crt", TIMER, RUNS, stalls, true, renew);
	assert_ending("apiserver.crt", TIMER, RUNS, "", false, elsewhere);
	assert_ending("front-proxy-client.crt", TIMER, RUNS, works, true, elsewhere);
	assert_ending("/etc/own/serving.crt", TIMER, RUNS, works, true, elsewhere);
	assert_ending(CERTS_KUBELET_CONF, TIMER, RUNS, works, true, renew);
	assert_ending(CERTS_SERVING, TIMER, RUNS, works, true, "approve the kubelet's request");
	assert_ending("ca.crt", TIMER, RUNS, works, true, "run 'hactl certs renew --ca'");
	assert_ending("ca.crt", TIMER, RUNS, works, false, elsewhere);
}

static void snapshots_that_stay_on_the_nodes_are_a_risk(void **)
{
	for (int is_copied = 0; is_copied < 2; is_copied++) {
		struct fixture *c = healthy(3);

		c->inv.maintenance = (struct inv_maintenance){ .every_ms = 1000, .copy_command = is_copied ? "cp" : nullptr };
		c->steps[3].facts.installing = (char *)"";
		c->st.nodes[3].all = &c->st;
		strs_add(&c->st.nodes[3].own.lines, "joined ");
		status_judge_unattended(&c->st);
		assert_said(c, true, is_copied ? NULL : "never leave the nodes", NULL);
		end(c);
	}
}

/* w1 has a certificate that begins at this time. Its clock and those of the others are so far ahead. */
static void assert_early(size_t servers, int begins_s, int own_s, int others_s, bool has_keys, const char *problem)
{
	struct fixture *c = healthy(servers);
	struct remote session = { .name = NULL };

	for (size_t i = 0; i <= servers; i++) {
		c->steps[i].remote = &session;
		c->steps[i].facts.npki *= has_keys;
		c->steps[i].facts.clock_early_ms = c->steps[i].facts.clock_late_ms = 1000LL * (i < servers ? others_s : own_s);
	}
	c->steps[servers].facts.certs->begins = NOW + begins_s;
	status_judge_early(&c->st, &c->steps[servers]);
	assert_said(c, false, problem, NULL);
	if (problem)
		assert_int_equal(status_can_sign_early(&c->st, &c->st.nodes[servers]), !!strstr(problem, "certs renew"));
	end(c);
}

static void a_clock_is_blamed_only_if_it_differs_from_the_others(void **)
{
	assert_early(3, 30, 0, 0, true, NULL);
	assert_early(3, 86400, 0, 0, true, "w1: certificate apiserver.crt is not valid until 2025-10-10T08:53:20Z; run 'hactl certs renew'");
	assert_early(3, 86400, 0, 0, false, "wait until then, or get a new one from where it came");
	assert_early(3, 0, -7200, 0, true, "w1: the clock is 2 h behind that of m1, so certificate apiserver.crt is not valid yet");
	assert_early(1, 0, -7200, 0, true, "w1: the clock is 2 h behind that of m1");
	assert_early(1, 86400, 0, 86400, true, "first synchronize the clocks of m1 and this machine, which differ by 24 h");
	assert_early(3, 0, -600, -600, true, "first synchronize the clocks of m1 and this machine, which differ by 10 min");
}

static void a_kubelet_renews_its_own_until_the_last_part_of_its_life(void **state)
{
	struct fixture *c = healthy(3);
	struct facts_cert *own = c->steps[3].facts.certs;
	struct cert made = cert_make(&(struct cert_spec){ .cn = "w1", .to_s = 10 * 86400 });

	(void)state;
	free((void *)own->name);
	*own = (struct facts_cert){ strdup(CERTS_KUBELET), NOW + 86400, BUF_INIT, 0 };
	buf_puts(&own->pem, made.cert_pem);
	status_judge_expiry(&c->st);
	assert_said(c, false, NULL);
	own->expires = NOW + 3600;
	status_judge_expiry(&c->st);
	assert_said(c, false, "w1: certificate kubelet-client-current.pem expires on", NULL);
	buf_release(&own->pem);
	cert_release(&made);
	end(c);
}

static void the_hosts_report_the_certificates_and_snapshots_of_their_guests(void **state)
{
	struct fixture *c = healthy(3);
	struct strs *own = &c->steps[1].facts.own;
	struct remote session = { .name = NULL };

	(void)state;
	c->st.guests = json_pack("[{s:s, s:i, s:I}, {s:s, s:i, s:I}]", "name", "a", "ready", 3, "expiresSeconds", (json_int_t)NOW + 13 * 86400,
				 "name", "b", "ready", 3, "expiresSeconds", (json_int_t)NOW + 14 * 86400);
	c->steps[1].remote = &session;
	c->steps[1].facts.guests = (char *)"a b ";
	strs_add(own, RUNS);
	strs_add(own, "setting hosted /var/lib/hactl/hosted");
	strs_add(own, "setting tasks snapshots");
	strs_printf(own, "replica a %lld", (long long)time(NULL));
	strs_printf(own, "replica b %lld", (long long)time(NULL));
	strs_add(own, "result snapshots.b 0 1 no room");
	status_judge_guests(&c->st);
	assert_said(c, false, "a certificate of the hosted cluster a expires on", NULL);
	assert_said(c, true, "a certificate of the hosted cluster b expires on", "(snapshots) of the hosted cluster b on m2: no room", NULL);
	end(c);
}

static void copies_of_super_admin_conf_are_a_risk(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	for (int i = 0; i < 2; i++) {
		free(c->steps[i].facts.certs[1].name);
		c->steps[i].facts.certs[1].name = strdup("super-admin.conf");
	}
	status_judge(&c->st);
	assert_said(c, true, "m2: /etc/kubernetes/super-admin.conf is on m1 and here; delete it on all nodes but one", NULL);
	end(c);
}

static void a_control_plane_that_pods_can_starve_is_a_risk(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	strs_release(&c->steps[1].facts.own);
	strs_add(&c->steps[2].facts.own, "shared etcd ");
	c->steps[2].facts.has_etcd_data = true;
	status_judge(&c->st);
	assert_said(c, true, "m2: pods can take all memory", "m3: pods can fill the file system of etcd's data", NULL);
	end(c);
}

static bool snapshots_wait(int minutes, const char *waits, const char *risk)
{
	struct fixture *c = healthy(3);
	struct strs *own = &c->steps[0].facts.own;

	c->inv.maintenance.every_ms = 3600 * 1000;
	strs_add(own, "file /etc/hactl/maintenance 0");
	strs_printf(own, "result snapshots %lld 0", (long long)time(NULL) - minutes * 60);
	strs_add(own, waits);
	status_judge(&c->st);
	assert_said(c, true, risk, NULL);
	bool is_overdue = maintenance_is_overdue(&c->steps[0], MAINTENANCE_SAVE);

	end(c);
	return is_overdue;
}

static void a_lock_excuses_maintenance_for_an_hour(void **state)
{
	static const char lock[] = "waits snapshots a run of hactl (hactl lock -- a; b); end that run";

	(void)state;
	assert_false(snapshots_wait(60, "", NULL));
	assert_true(snapshots_wait(76, "", "; run 'hactl maintenance'"));
	assert_false(snapshots_wait(120, lock, NULL));
	assert_true(snapshots_wait(136, lock, "because it waits for a run of hactl (hactl lock -- a; b); end that run"));
}

static void single_points_of_failure_are_named(void **state)
{
	struct fixture *c = healthy(4);

	(void)state;
	for (int i = 0; i < 3; i++)
		c->st.nodes[i].hosts[1] = strdup("VMware-42 1d");
	c->st.nodes[3].hosts[1] = strdup("None");
	free(c->st.nodes[4].kubelet_server);
	c->st.nodes[4].kubelet_server = strdup("https://10.0.0.11:6443");
	c->inv.schedulable = false;
	status_judge(&c->st);
	assert_said(c, false, NULL);
	assert_said(c, true, "control plane: an even number", "w1: its kubelet uses "
		"https://10.0.0.11:6443 instead of the endpoint",
		    "hardware: m1, m2, m3 run on the same machine", "w1 is the only node", NULL);
	end(c);
}

static void nodes_that_an_upgrade_has_not_reached_are_named(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->steps[0].facts.control_plane = c->steps[1].facts.control_plane = (char *)"v1.34.3";
	c->listed[0].version = (char *)"v1.34.3";
	status_judge(&c->st);
	assert_said(c, false, NULL);
	assert_said(c, true, "the upgrade to v1.34.3 is not complete (control planes left: m3; kubelets left: m2, m3, w1); run 'hactl upgrade v1.34.3'", NULL);
	end(c);
	c = healthy(3);
	c->steps[1].facts.upgrading = (char *)"apply v1.34.3"; /* and rolled back */
	status_judge(&c->st);
	assert_said(c, true, "v1.34.3 is not complete (control planes left: m1, m2, m3; kubelets left: m1, m2, m3, w1)", NULL);
	end(c);
}

static void a_kubelet_that_uses_the_api_server_beside_it_is_no_risk(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	free(c->st.nodes[0].kubelet_server);
	c->st.nodes[0].kubelet_server = strdup("https://10.0.0.1:6443");
	status_judge(&c->st);
	assert_said(c, true, NULL);
	end(c);
}

static void serial_numbers_that_say_nothing_and_single_neighbours_are_no_risk(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	for (int i = 0; i < 3; i++)
		c->st.nodes[i].hosts[2] = strdup("To Be Filled By O.E.M.");
	status_judge(&c->st);
	assert_said(c, true, NULL);
	end(c);
}

static void a_control_plane_node_that_nobody_looks_after_is_named(void **state)
{
	struct fixture *c = healthy(3);
	struct kube_node all[] = { c->listed[0], { .name = (char *)"m9", .control_plane = true }, { .name = (char *)"w9" } };

	(void)state;
	c->now.members = (struct kube_nodes){ all, 3 };
	status_judge(&c->st);
	assert_said(c, false, NULL);
	assert_said(c, true, "m9 is a control-plane node of the cluster, but not in hactl.yaml",
		    NULL);
	end(c);
}

static void a_foreign_balancer_is_named_as_one_point_that_everything_goes_through(void **state)
{
	struct fixture *c = healthy(3);

	(void)state;
	c->inv.vip.provider = INV_VIP_NONE;
	c->inv.vip.address = NULL;
	c->st.holders = -1;
	status_judge(&c->st);
	assert_said(c, false, NULL);
	assert_said(c, true, "endpoint: all traffic goes through the load balancer at "
		"10.0.0.9:6443", NULL);
	end(c);
}

static void without_a_cluster_and_without_an_answer_that_is_all_that_is_said(void **state)
{
	struct fixture *no = healthy(3), *down = healthy(3);

	(void)state;
	no->st.has_cluster = false;
	status_judge(&no->st);
	assert_said(no, false, "there is no cluster yet; run 'hactl apply' to create it", NULL);
	no->st.nodes[0].node->facts.locked_by = strdup("");
	no->st.nodes[1].node->facts.locked_by = strdup("ann on laptop: hactl apply");
	problem_forget(no->st.run);
	status_judge(&no->st);
	assert_said(no, false, "there is no cluster yet; it is being created by ann on laptop: hactl apply", NULL);
	for (int i = 0; i < 2; i++)
		free(no->st.nodes[i].node->facts.locked_by);
	down->st.reached = 0;
	status_reply_set(&down->st.endpoint, STATUS_BAD, 0, "no route");
	for (int i = 0; i < 4; i++)
		status_reply_set(&down->st.nodes[i].ssh, STATUS_BAD, 0, "no route");
	down->st.listed_known = false;
	status_judge(&down->st);
	assert_said(down, false, "cannot reach any node", "m1: unreachable", "m2: unreachable",
		    "m3: unreachable", "w1: unreachable", NULL);
	end(no);
	end(down);
}

static void a_release_past_its_end_of_life_is_a_risk(void **state)
{
	const char *const wanted[] = { "1.33 reached its end of life on 2026-06-28, and gets no more security fixes; run 'hactl upgrade --install 1.34'",
				       "--install 1.37'", "install a newer hactl" };

	(void)state;
	for (int years = 1; years <= 3; years++) {
		struct fixture *c = healthy(3);

		c->st.now += (int64_t)years * YEAR;
		for (size_t i = 0; i < c->run.n; i++)
			c->steps[i].facts.certs[0].expires = c->steps[i].facts.certs[1].expires = c->st.now + (int64_t)YEAR;
		status_judge(&c->st);
		assert_said(c, false, NULL);
		assert_said(c, true, wanted[years - 1], NULL);
		end(c);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_release_past_its_end_of_life_is_a_risk),
		cmocka_unit_test(a_healthy_cluster_of_three_has_neither_problems_nor_risks),
		cmocka_unit_test(boots_and_failovers_are_mentioned_for_a_day),
		cmocka_unit_test(who_answers_for_the_vip_is_asked_on_the_network),
		cmocka_unit_test(what_a_restore_has_left_is_named_with_its_command),
		cmocka_unit_test(a_scheduler_and_a_controller_manager_must_work_somewhere),
		cmocka_unit_test(a_second_etcd_cluster_is_a_problem),
		cmocka_unit_test(a_member_that_is_far_behind_is_a_problem),
		cmocka_unit_test(a_database_near_its_quota_or_mostly_unused_is_a_risk),
		cmocka_unit_test(a_node_under_the_wrong_heading_is_a_problem_and_all_that_is_said_of_it),
		cmocka_unit_test(members_with_one_machine_id_are_a_problem_and_with_one_uuid_a_risk),
		cmocka_unit_test(a_node_behind_the_address_of_another_is_a_problem),
		cmocka_unit_test(two_holders_and_none_are_problems_of_their_own),
		cmocka_unit_test(a_vip_that_was_added_by_hand_is_named_after_the_others_gave_way),
		cmocka_unit_test(a_holder_that_is_giving_way_is_not_blamed),
		cmocka_unit_test(a_node_with_one_of_two_vips_is_a_problem),
		cmocka_unit_test(a_kubelet_without_resolv_conf_is_a_problem),
		cmocka_unit_test(a_cause_that_has_ended_is_not_named),
		cmocka_unit_test(a_check_that_misjudges_its_node_is_a_problem),
		cmocka_unit_test(a_check_without_effect_is_a_problem),
		cmocka_unit_test(a_check_with_a_weakness_is_a_risk),
		cmocka_unit_test(a_vip_that_the_load_follows_is_a_risk),
		cmocka_unit_test(each_program_that_the_check_lacks_is_a_risk),
		cmocka_unit_test(a_holder_behind_a_closed_port_is_named),
		cmocka_unit_test(api_servers_that_shut_down_without_a_delay_are_one_risk),
		cmocka_unit_test(an_haproxy_that_stopped_is_a_problem_and_one_that_does_not_start_a_risk),
		cmocka_unit_test(an_unreachable_node_gets_its_advice_once),
		cmocka_unit_test(a_holder_that_was_not_reached_may_be_the_one),
		cmocka_unit_test(a_cluster_without_a_plugin_is_told_the_field),
		cmocka_unit_test(a_node_that_is_down_is_named_and_so_is_what_is_left),
		cmocka_unit_test(a_member_that_is_cut_off_is_no_lost_quorum),
		cmocka_unit_test(lost_quorum_is_said_once_with_the_numbers),
		cmocka_unit_test(members_that_never_started_learners_and_strangers_are_problems),
		cmocka_unit_test(an_alarm_is_told_once_although_each_member_knows_it),
		cmocka_unit_test(services_that_stand_still_are_problems),
		cmocka_unit_test(a_keepalived_that_still_runs_behind_a_load_balancer_is_a_problem),
		cmocka_unit_test(certificates_that_expired_are_problems_and_those_that_will_are_risks),
		cmocka_unit_test(a_lock_excuses_maintenance_for_an_hour),
		cmocka_unit_test(snapshots_that_stay_on_the_nodes_are_a_risk),
		cmocka_unit_test(a_certificate_that_nothing_renews_is_a_problem_14_days_ahead),
		cmocka_unit_test(a_clock_is_blamed_only_if_it_differs_from_the_others),
		cmocka_unit_test(a_kubelet_renews_its_own_until_the_last_part_of_its_life),
		cmocka_unit_test(the_hosts_report_the_certificates_and_snapshots_of_their_guests),
		cmocka_unit_test(copies_of_super_admin_conf_are_a_risk),
		cmocka_unit_test(a_control_plane_that_pods_can_starve_is_a_risk),
		cmocka_unit_test(single_points_of_failure_are_named),
		cmocka_unit_test(a_control_plane_node_that_nobody_looks_after_is_named),
		cmocka_unit_test(nodes_that_an_upgrade_has_not_reached_are_named),
		cmocka_unit_test(a_kubelet_that_uses_the_api_server_beside_it_is_no_risk),
		cmocka_unit_test(serial_numbers_that_say_nothing_and_single_neighbours_are_no_risk),
		cmocka_unit_test(a_foreign_balancer_is_named_as_one_point_that_everything_goes_through),
		cmocka_unit_test(without_a_cluster_and_without_an_answer_that_is_all_that_is_said),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

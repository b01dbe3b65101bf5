/* In which order apply tests, pulls and joins, and what it does not wait for. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "pki/jws.h"
#include "apply/apply.h"

static struct sim s;
static struct told told;
static struct err why;
/* A letter for each script: Vip asked for, Disk, Pull, Network, keepalived (A), Kubeadm. */
static struct buf of_all, of_node[SIM_NODES];
static int reads, signatures; /* of cluster-info */
static const char *last_facts;

static void note(const struct sim_node *n, const char *letter, bool happens)
{
	buf_add(&of_all, letter, happens);
	buf_add(&of_node[n->number - 1], letter, happens);
}

static bool record(struct sim_node *n, const char *script)
{
	bool probes = strstr(script, tmpl_text("probe.sh"));

	note(n, "V", strstr(script, tmpl_text("facts.sh")) && strstr(script, "vip='" SIM_VIP) && !n->keepalived);
	note(n, "D", probes && !strstr(script, "\netcd=''"));
	note(n, "N", probes && !strstr(script, "\nword=''"));
	note(n, "P", strstr(script, tmpl_text("images-early.sh")));
	note(n, "A", strstr(script, tmpl_text("keepalived-switch.sh")));
	note(n, "K", strstr(script, "kubeadm init --config"));
	if (strstr(script, tmpl_text("machine-survey.sh")))
		n->facts = "vip_answers=\n"; /* nobody asks */
	if (strstr(script, tmpl_text("images-early.sh")))
		n->facts = last_facts;
	return false;
}

static void set_disks(const char *result)
{
	for (int i = 0; i < SIM_NODES; i++)
		remote_fake_answer(s.nodes[i].fake, "\nword=''", 0, result, "");
}

static void pulls_follow_all_disk_tests_and_precede_the_waits(void **state)
{
	(void)state;
	assert_applies(&s, true);
	assert_string_equal(buf_str(&of_node[0]), "VDPVNAK");
	assert_string_equal(buf_str(&of_node[2]), "VDPVNAPK");
	assert_null(strchr(strchr(buf_str(&of_all), 'P'), 'D'));
}

static void assert_refused(const char *problem)
{
	assert_int_equal(apply(&s, &told, &why), -1);
	assert_string_equal(told.problem, problem);
	assert_null(strpbrk(buf_str(&of_all), "AK"));
}

static void a_slow_disk_is_refused(void **state)
{
	(void)state;
	set_disks("disk=200 900 2000\n");
	assert_refused("etcd-disk-slow");
}

static void a_vip_in_use_is_refused_once_the_node_has_ping(void **state)
{
	(void)state;
	last_facts = "vip_answers=yes\n";
	assert_refused("vip-in-use");
}

static void a_dry_run_pulls_nothing(void **state)
{
	(void)state;
	s.dry_run = true;
	assert_int_equal(apply(&s, &told, &why), 0);
	assert_string_equal(buf_str(&of_node[0]), "VDN");
}

static int prepare_and_read(struct run *r, struct err *err)
{
	if (apply_prepare(r, err) < 0 || node_read_facts(r->nodes, false, 0, err) < 0)
		return -1;
	return node_read_facts(r->nodes + 1, true, 0, err);
}

static void after_the_checks_only_the_health_check_asks_for_the_vip(void **state)
{
	(void)state;
	assert_int_equal(run_recipe_on(&s, prepare_and_read, &told, &why), 0);
	assert_string_equal(buf_str(&of_node[0]), "VDPVN");
	assert_string_equal(buf_str(&of_node[1]), "VDPVNV");
}

static bool never_signs(struct sim *sim, const char *request, struct buf *body)
{
	(void)sim;
	if (!strstr(request, "/configmaps/cluster-info"))
		return false;
	reads += !strncmp(request, "GET ", 4);
	signatures += !strncmp(request, "PATCH ", 6) && strstr(request, "jws-kubeconfig-");
	buf_puts(body, "{\"data\":{\"kubeconfig\":\"k\"}}");
	return true;
}

static void joins_do_not_wait_for_a_new_controller_manager(void **state)
{
	auto_buf struct buf signature = BUF_INIT;

	(void)state;
	s.asked = never_signs;
	assert_applies(&s, true);
	assert_int_equal(reads, 1);
	assert_int_equal(signatures, 1);
	pki_sign_with_token("abcdef.0123456789abcdef",
			    "ab?ab> is content whose base64 has both special characters, some padding, and more than one line.", &signature);
	/* from Python's hmac and base64 */
	assert_string_equal(buf_str(&signature), "eyJhbGciOiJIUzI1NiIsImtpZCI6ImFiY2RlZiJ9..g0qju1ItjJj5qscKII32mO6boyQ1YZp4spKLlemzWi0");
}

static int start(void **state)
{
	(void)state;
	sim_start(&s);
	s.ran = record;
	last_facts = NULL;
	for (int i = 0; i < SIM_NODES; i++)
		s.nodes[i].forwarding_off = true; /* so the run has --install */
	set_disks("disk=200 1 2\n");
	return 0;
}

static int stop(void **state)
{
	(void)state;
	sim_stop(&s);
	err_clear(&why);
	buf_release(&of_all);
	for (int i = 0; i < SIM_NODES; i++)
		buf_release(&of_node[i]);
	return 0;
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
	const struct CMUnitTest tests[] = {
		TEST(pulls_follow_all_disk_tests_and_precede_the_waits),
		TEST(a_slow_disk_is_refused),
		TEST(a_vip_in_use_is_refused_once_the_node_has_ping),
		TEST(a_dry_run_pulls_nothing),
		TEST(after_the_checks_only_the_health_check_asks_for_the_vip),
		TEST(joins_do_not_wait_for_a_new_controller_manager),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}

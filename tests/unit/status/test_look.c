#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "../slow.h"
#include "kinds/kinds.h"
#include "../certs.h"
#include "pki/pki.h"
#include "../fake.h"
#include "run/connect.h"
#include "run/start.h"
#include "status/status.h"

static const char yaml[] =
	"apiVersion: hactl/v1\nkind: Cluster\nname: t\nendpoint: 127.0.0.9:6443\ncontrolPlane:\n"
	"  - {name: m1, address: 127.0.0.11}\n  - {name: m2, address: 127.0.0.12}\n"
	"  - {name: m3, address: 127.0.0.13}\n";

static bool away[3];    /* nodes that cannot be reached */
static bool holds[3];   /* nodes that carry the VIP */
static bool stopped[3]; /* their kubelet */
static bool serves[3];  /* nodes with an API server */
static int connections, slow_s;
static struct cert ca;

/* Control-plane nodes whose admin.conf was never copied: what their sessions tell is all there is. */
static void teach(struct remote *r, int i)
{
	auto_buf struct buf b = BUF_INIT;

	buf_printf(&b, "kubelet_active=%s\nstatus_server=https://127.0.0.9:6443\nstatus_host_serial=None\ncert=apiserver.crt ",
		   stopped[i] ? "inactive" : "active");
	pki_base64_encode(ca.cert_pem, strlen(ca.cert_pem), &b);
	buf_printf(&b, "\ncert=broken.crt AAAA\nhostname=m%d\nsystemd=yes\naddr=eth0 127.0.0.1%d/24\n%skeepalived=2.2.7\ncurl=yes\narping=yes\nnft=yes\n"
		   "admin_server=https://127.0.0.11:6443\nkeepalived_active=active\nhas=kubelet.conf\nclock_begin=%lld.0\nclock=%lld.9\n%send=1\n", i + 1, i + 1,
		   holds[i] ? "addr=eth0 127.0.0.9/32\n" : "", (long long)time(NULL) - slow_s, (long long)time(NULL) - slow_s,
		   serves[i] ? "status_admin.conf={}\nhas=admin.conf\nhas=manifests/kube-apiserver.yaml\n" : "");
	remote_fake_answer(r, "status_%s", 0, buf_str(&b), NULL);
	remote_fake_answer(r, "section kubelet", 0, "== disk\nfull /var/lib/kubelet (/, 0 KiB free)\n== end\n", NULL);
}

static struct remote *connect_fake(void *ctx, const struct inv_node *n, const char *address, _Atomic enum remote_contact *contact, struct err *err)
{
	int i = n->name[1] - '1';
	struct remote *r;

	(void)ctx, (void)address, (void)contact;
	__atomic_add_fetch(&connections, 1, __ATOMIC_RELAXED);
	assert_in_range(n->ssh.connect_timeout_ms, 1, 4000);
	if (away[i]) {
		err_set(err, ERR_CONNECT, "no route");
		return NULL;
	}
	r = remote_fake();
	teach(r, i);
	return r;
}

static enum run_part everyone(const void *ctx, const struct inv_node *n)
{
	(void)ctx, (void)n;
	return RUN_TARGET;
}

struct fixture {
	struct inventory inv;
	struct run run;
	struct status st;
};

static void begin(struct fixture *f)
{
	const struct run_options opt = { .connect = connect_fake };
	char path[] = "/tmp/status-XXXXXX";
	auto_err struct err err = ERR_INIT;
	int fd = mkstemp(path);

	assert_true(write(fd, yaml, strlen(yaml)) == (ssize_t)strlen(yaml));
	close(fd);
	assert_int_equal(inventory_load(path, &f->inv, &err), 0);
	unlink(path);
	assert_int_equal(run_init(&f->run, &f->inv, &opt, everyone, NULL, &err), 0);
	cluster_new(&f->run);
	f->run.now->ops = &kinds_machines;
	status_init(&f->st, &f->run);
	connections = 0;
}

static void finish(struct fixture *f)
{
	status_release(&f->st);
	cluster_free(&f->run);
	run_release(&f->run);
	inventory_release(&f->inv);
	memset(away, 0, sizeof(away));
	memset(holds, 0, sizeof(holds));
	memset(serves, 0, sizeof(serves));
	memset(stopped, 0, sizeof(stopped));
}

static bool says(const struct fixture *f, const char *text)
{
	for (size_t i = 0; i < f->run.now->nproblems; i++) {
		auto_free char *line = problem_line(&f->run.now->problems[i]);

		if (strstr(line, text))
			return true;
	}
	return false;
}

static void a_look_gathers_what_each_node_tells_and_names_those_that_do_not(void **state)
{
	struct fixture f = { .st = { 0 } };

	(void)state;
	away[1] = holds[0] = holds[2] = true;
	begin(&f);
	status_look(&f.st);
	assert_int_equal(f.st.reached, 2);
	assert_int_equal(f.st.holders, 2);
	assert_true(f.st.has_cluster && !f.st.listed_known && !f.st.etcd.members.n);
	assert_int_equal(f.st.nodes[1].ssh.answer, STATUS_BAD);
	assert_string_equal(f.st.nodes[1].ssh.why, "no route");
	assert_int_equal(f.run.nodes[0].facts.ncerts, 1); /* what is no certificate is left out */
	assert_string_equal(f.run.nodes[0].facts.certs[0].name, "apiserver.crt");
	assert_true(f.run.nodes[0].facts.certs[0].expires > time(NULL));
	assert_int_equal(f.st.endpoint.answer, STATUS_UNASKED); /* without an admin.conf, silence means nothing */
	assert_int_equal(f.st.nodes[0].keepalived_conf, STATUS_CONF_MISSING);
	assert_true(says(&f, "m2: unreachable: no route"));
	assert_true(says(&f, "is on 2 nodes at once: m1, m3"));
	assert_false(says(
		&f,
		"run on the same machine; if it fails, so does the cluster")); /* the serial number is none */
	finish(&f);
}

static void the_next_look_keeps_sessions_and_connects_to_those_that_are_back(void **state)
{
	struct fixture f = { .st = { 0 } };

	(void)state;
	away[2] = holds[0] = true;
	begin(&f);
	status_look(&f.st);
	assert_int_equal(connections, 3);
	away[2] = false;
	status_look(&f.st);
	assert_int_equal(connections, 4);
	assert_int_equal(f.st.reached, 3);
	assert_int_equal(f.st.holders, 1);
	assert_false(says(&f, "unreachable"));
	finish(&f);
}

static void facts_that_were_just_read_serve_one_look_unless_the_run_changed_something(void **state)
{
	auto_err struct err err = ERR_INIT;

	(void)state;
	for (int changed = 0; changed < 2; changed++) {
		struct fixture f = { .st = { 0 } };

		begin(&f);
		struct node *n = f.run.nodes;

		teach(n->remote = remote_fake(), 0);
		assert_int_equal(node_resolve(n, &err), 0);
		f.run.reads_health = true;
		assert_int_equal(node_facts(n, &err), 0);
		f.run.changed = changed;
		remote_fake_fail(n->remote, 1); /* the next question takes a new connection */
		status_look(&f.st);
		assert_int_equal(connections, 2 + changed);
		assert_string_equal(f.st.nodes[0].kubelet_server, "https://127.0.0.9:6443");
		assert_null(n->facts.health.data);
		status_look(&f.st);
		assert_int_equal(connections, 3);
		finish(&f);
	}
}

static void a_session_that_broke_is_opened_again(void **state)
{
	struct fixture f = { .st = { 0 } };

	(void)state;
	begin(&f);
	status_look(&f.st);
	remote_fake_fail(f.run.nodes[0].remote, 1);
	status_look(&f.st);
	assert_int_equal(f.st.reached, 3);
	assert_int_equal(connections, 4);
	finish(&f);
}

static void a_node_that_does_not_do_its_part_is_asked_why(void **state)
{
	struct fixture f = { .st = { 0 } };

	(void)state;
	stopped[1] = true;
	begin(&f);
	status_look(&f.st);
	assert_true(says(&f, "m2: the file system of /var/lib/kubelet is full; free some space"));
	assert_string_equal(problem_find(&f.run.nodes[1], "likely-cause")->cause->code, "disk-fault");
	assert_false(says(&f, "m1: likely cause"));
	finish(&f);
}

static void a_control_plane_node_that_hactl_yaml_calls_a_worker_is_asked_like_the_others(void **state)
{
	struct fixture f = { .st = { 0 } };

	(void)state;
	serves[2] = true;
	begin(&f);
	f.inv.nodes[2].control_plane = false;
	status_look(&f.st);
	assert_int_equal(f.st.nodes[2].api.answer, STATUS_BAD); /* its admin.conf is empty */
	finish(&f);
}

static void a_wrong_clock_of_this_machine_is_all_that_is_said(void **state)
{
	struct fixture f = { .st = { 0 } };

	(void)state;
	slow_s = 3 * 86400 + 3600;
	begin(&f);
	status_look(&f.st);
	slow_s = 0;
	assert_int_equal(f.run.now->nproblems, 1);
	assert_string_equal(f.run.now->problems->code, "own-clock-wrong");
	assert_string_equal(f.run.now->problems->text,
			    "this machine's clock is 3 days ahead of the nodes' clocks");
	assert_string_equal(f.run.now->problems->fix, "set it");
	assert_in_range(f.st.now, time(NULL) - 3 * 86400 - 3610, time(NULL) - 3 * 86400 - 3590); /* ends of certificates count from there */
	finish(&f);
}

static void with_one_node_either_clock_may_be_wrong(void **state)
{
	struct fixture f = { .st = { 0 } };

	(void)state;
	slow_s = 3 * 86400 + 3600;
	away[1] = away[2] = true;
	begin(&f);
	status_look(&f.st);
	slow_s = 0;
	assert_int_equal(f.run.now->nproblems, 1);
	assert_true(says(&f, "this machine's clock and that of m1 differ by 3 days; set the one that is wrong"));
	finish(&f);
}

static void a_run_that_is_to_end_ends_the_look(void **state)
{
	struct fixture f = { .st = { 0 } };
	const _Atomic int stop = 1;

	(void)state;
	begin(&f);
	f.run.stop = &stop;
	status_look(&f.st); /* returns */
	remote_interrupt(false);
	finish(&f);
}

static int make_certs(void **state)
{
	(void)state;
	ca = cert_make(&(struct cert_spec){ .cn = "ca" });
	return 0;
}

static int release_certs(void **state)
{
	(void)state;
	cert_release(&ca);
	return 0;
}

static void a_vip_that_the_cluster_lacks_is_not_its_endpoint(void **state)
{
	struct fixture f = { .st = { 0 } };

	(void)state;
	begin(&f);
	f.inv.former_endpoint = "127.0.0.11:6443";
	f.run.opt.file_is_optional = true;
	status_look(&f.st);
	assert_string_equal(f.st.inv->endpoint, "127.0.0.11:6443");
	assert_true(says(&f, "is the address of m1"));
	assert_false(says(&f, "load balancer"));
	finish(&f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_vip_that_the_cluster_lacks_is_not_its_endpoint),
		cmocka_unit_test(a_look_gathers_what_each_node_tells_and_names_those_that_do_not),
		cmocka_unit_test(the_next_look_keeps_sessions_and_connects_to_those_that_are_back),
		cmocka_unit_test(facts_that_were_just_read_serve_one_look_unless_the_run_changed_something),
		cmocka_unit_test(a_session_that_broke_is_opened_again),
		cmocka_unit_test(a_node_that_does_not_do_its_part_is_asked_why),
		cmocka_unit_test(a_control_plane_node_that_hactl_yaml_calls_a_worker_is_asked_like_the_others),
		cmocka_unit_test(a_wrong_clock_of_this_machine_is_all_that_is_said),
		cmocka_unit_test(with_one_node_either_clock_may_be_wrong),
		cmocka_unit_test(a_run_that_is_to_end_ends_the_look),
	};

	slow_on_pause = slow_pass;
	return cmocka_run_group_tests(tests, make_certs, release_certs);
}

/* An external etcd of three members, as two control-plane nodes reach it. */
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
#include "../fake.h"
#include "../kube/server.h"
#include "../snapshot/stream.h"
#include "run/connect.h"
#include "run/start.h"
#include "kinds/kinds.h"
#include "snapshot/snapshot.h"
#include "status/view.h"

#define MEMBERS 3
#define HOST "etcd.localhost" /* leads to loopback, but hactl takes it for another machine */
#define FILES "--etcd-cafile=/in/ca, --etcd-certfile=/in/cert, --etcd-keyfile=/in/key"

static const char yaml[] = "apiVersion: hactl/v1\nkind: Cluster\nendpoint: 127.0.0.9:6443\nvip: {provider: none}\ncontrolPlane:\n"
			   "  - {name: m1, address: 127.0.0.11}\n  - {name: m2, address: 127.0.0.12}\n";

static struct member {
	struct server server;
	char url[64];
	int cluster, leader, tunnels, snapshots;
	bool full, no_gateway, no_tunnel;
} members[MEMBERS];

static struct {
	char servers[200];
	const char *files;
	const char *silent[2]; /* the URL that does not answer m1, and m2 */
	char path[32];
	struct buf snapshot;
	struct inventory inv;
	struct run run;
	struct status st;
	struct err err;
} t;

static struct cert member_cert;

static void respond(void *ctx, const char *request, struct buf *answer)
{
	struct member *m = ctx;
	auto_buf struct buf body = BUF_INIT;

	if (strstr(request, "/maintenance/status "))
		buf_printf(&body, "{\"header\":{\"member_id\":\"%d\",\"cluster_id\":\"%d\"},\"leader\":\"%d\",\"errors\":[%s]}",
			   (int)(m - members) + 1, m->cluster, m->leader, m->full ? "\"NOSPACE\"" : "");
	else if (strstr(request, "/member/list "))
		buf_puts(&body, "{\"members\":[{\"ID\":\"1\",\"name\":\"e1\"},{\"ID\":\"2\",\"name\":\"e2\"},{\"ID\":\"3\",\"name\":\"e3\"}]}");
	else if (strstr(request, "/maintenance/alarm "))
		buf_puts(&body, "{\"alarms\":[{\"memberID\":\"1\",\"alarm\":\"NOSPACE\"}]}");
	else if (__atomic_add_fetch(&m->snapshots, 1, __ATOMIC_RELAXED))
		buf_add(&body, t.snapshot.data, t.snapshot.len);
	buf_printf(answer, "HTTP/1.1 %d X\r\nGrpc-Status: 0\r\nContent-Length: %zu\r\n\r\n", m->no_gateway ? 404 : 200, body.len);
	buf_add(answer, buf_str(&body), body.len);
}

static int tunnel(struct remote *r, const char *host, int port, int *fd, struct err *err)
{
	int pair[2];

	(void)r;
	for (struct member *m = members; m < members + MEMBERS; m++) {
		if (m->server.port != port || m->no_tunnel || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair))
			continue;
		__atomic_add_fetch(&m->tunnels, 1, __ATOMIC_RELAXED);
		server_take(&m->server, pair[1]);
		*fd = pair[0];
		return 0;
	}
	return err_set(err, ERR_CONNECT, "nothing listens at %s", host);
}

static struct remote_ops ops;

static struct remote *connect_fake(void *ctx, const struct inv_node *n, const char *address, _Atomic enum remote_contact *contact, struct err *err)
{
	struct remote *r = remote_fake();
	auto_free char *facts = buf_text(
		"hostname=%s\nkubelet_active=active\nstatus_server=https://127.0.0.9:6443\nclock_begin=%lld.0\nclock=%lld.9\n"
		"has=kubelet.conf\nhas=admin.conf\nhas=manifests/kube-apiserver.yaml\netcd_data=yes\n"
		"manifest=/etc/kubernetes/manifests/kube-apiserver.yaml\t{kind: Pod, metadata: {name: kube-apiserver, namespace: kube-system}, "
		"spec: {containers: [{command: ['--etcd-servers=%s', %s], volumeMounts: [{name: a, mountPath: /in}]}], "
		"volumes: [{name: a, hostPath: {path: /srv/etcd}}]}}\nend=1\n",
		n->name, (long long)time(NULL), (long long)time(NULL), t.servers, t.files);

	(void)ctx, (void)address, (void)contact, (void)err;
	r->ops = &ops;
	remote_fake_answer(r, "", 0, facts, NULL);
	remote_fake_answer(r, "$url/version", 0, t.silent[n->name[1] - '1'], NULL);
	remote_fake_file(r, "/srv/etcd/ca", test_ca.cert_pem, 0644);
	remote_fake_file(r, "/srv/etcd/cert", test_client.cert_pem, 0644);
	remote_fake_file(r, "/srv/etcd/key", test_client.key_pem, 0600);
	return r;
}

static enum run_part everyone(const void *ctx, const struct inv_node *n)
{
	(void)ctx, (void)n;
	return RUN_TARGET;
}

static int begin(void **state)
{
	const struct run_options opt = { .connect = connect_fake };
	int fd;

	(void)state;
	memset(&t, 0, sizeof(t));
	for (struct member *m = members; m < members + MEMBERS; m++) {
		*m = (struct member){ .cluster = 7, .leader = 1 };
		server_start_with(&m->server, &member_cert);
		m->server.respond = respond;
		m->server.ctx = m;
		snprintf(m->url, sizeof(m->url), "https://" HOST ":%d", m->server.port);
	}
	snprintf(t.servers, sizeof(t.servers), "%s,%s,%s/", members[0].url, members[1].url, members[2].url);
	t.files = FILES;
	snapshot_stream(&t.snapshot);
	snprintf(t.path, sizeof(t.path), "/tmp/external-XXXXXX");
	fd = mkstemp(t.path);
	assert_int_equal(write(fd, yaml, strlen(yaml)), strlen(yaml));
	close(fd);
	assert_int_equal(inventory_load(t.path, &t.inv, &t.err), 0);
	assert_int_equal(run_init(&t.run, &t.inv, &opt, everyone, NULL, &t.err), 0);
	cluster_new(&t.run);
	t.run.now->ops = &kinds_machines;
	status_init(&t.st, &t.run);
	return 0;
}

static int end(void **state)
{
	(void)state;
	status_release(&t.st);
	cluster_free(&t.run);
	run_release(&t.run);
	inventory_release(&t.inv);
	for (struct member *m = members; m < members + MEMBERS; m++)
		server_stop(&m->server);
	buf_release(&t.snapshot);
	err_clear(&t.err);
	return unlink(t.path);
}

/* findings: those about etcd, as "CODE NODE,". */
static void assert_status(const char *line, const char *findings)
{
	auto_buf struct buf found = BUF_INIT;
	auto_free char *printed = NULL;
	size_t len;
	FILE *out = open_memstream(&printed, &len);

	status_look(&t.st);
	status_print_etcd(&t.st, out);
	assert_int_equal(fclose(out), 0);
	printed[len - 1] = '\0';
	assert_string_equal(printed, line);
	for (const struct problem *p = t.run.now->problems; p < t.run.now->problems + t.run.now->nproblems; p++)
		if (!strncmp(p->code, "etcd-", 5))
			buf_printf(&found, "%s%s%s,", p->code + 5, p->node->name ? " " : "", p->node->name ? p->node->name : "");
	assert_string_equal(buf_str(&found), findings);
}

static enum err_kind save(void)
{
	struct node *n = cluster_choose_member(&t.run, &t.err);
	auto_snapshot struct snapshot s = { .size = 0 };

	if (n && snapshot_take(n, t.path, false, &s, &t.err) == 0)
		assert_int_equal(s.size, sizeof(database));
	return t.err.kind;
}

static void the_manifest_leads_to_all_members(void **state)
{
	json_t *o;

	(void)state;
	assert_status("external: 3 of 3 endpoints answer and have a leader; survives 1 more failure", "");
	o = status_etcd(&t.st);
	assert_true(json_is_true(json_object_get(o, "external")));
	assert_int_equal(json_array_size(json_object_get(o, "endpoints")), 3);
	assert_int_equal(json_integer_value(json_object_get(o, "survives")), 1);
	json_decref(o);
	assert_int_equal(save(), ERR_NONE);
	assert_int_equal(members[1].snapshots, 1); /* it does not lead */
	assert_non_null(strstr(problem_before_reset(t.run.nodes), "--skip-phases remove-etcd-member"));
}

static void no_tunnel_is_opened_to_a_machine_that_is_off(void **state)
{
	(void)state;
	t.silent[0] = t.silent[1] = members[1].url;
	assert_status("external: 2 of 3 endpoints answer and have a leader; survives 0 more failures", "endpoint-down,no-spare-member,");
	assert_int_equal(save(), ERR_NONE);
	assert_int_equal(members[2].snapshots, 1);
	assert_int_equal(members[1].tunnels, 0);
}

static void a_node_that_lacks_an_endpoint_is_named(void **state)
{
	(void)state;
	t.silent[0] = members[2].url;
	assert_status("external: 3 of 3 endpoints answer and have a leader; survives 1 more failure", "endpoint-cut-off m1,");
}

static void without_a_tunnel_this_machine_connects(void **state)
{
	(void)state;
	members[1].no_tunnel = true;
	assert_status("external: 3 of 3 endpoints answer and have a leader; survives 1 more failure", "");
	assert_int_equal(save(), ERR_NONE);
	assert_int_equal(members[1].snapshots, 1);
}

static void a_member_without_a_leader_and_an_alarm_are_problems(void **state)
{
	(void)state;
	members[0].full = members[2].full = true;
	members[1].leader = 0;
	assert_status("external: 2 of 3 endpoints answer and have a leader; survives 0 more failures",
		      "external-alarm,endpoint-no-leader,no-spare-member,");
}

static void no_snapshot_is_taken_of_two_clusters(void **state)
{
	(void)state;
	members[2].cluster = 8;
	assert_status("external: 3 of 3 endpoints answer and have a leader", "endpoints-differ,");
	assert_int_equal(save(), ERR_UNHEALTHY);
}

static void members_behind_one_endpoint_are_not_counted_as_down(void **state)
{
	(void)state;
	snprintf(t.servers, sizeof(t.servers), "%s", members[0].url);
	assert_status("external: 1 of 1 endpoints answer and have a leader", "");
}

static void each_node_has_its_own_loopback(void **state)
{
	(void)state;
	snprintf(t.servers, sizeof(t.servers), "https://127.0.0.1:%d", members[0].server.port);
	t.silent[1] = t.servers;
	assert_status("external: 1 of 2 endpoints answer and have a leader", "endpoint-down m2,");
}

static void assert_unchecked(const char *why)
{
	assert_status("external, not checked", "endpoint-not-checked,");
	assert_int_equal(save(), ERR_CONFIG);
	assert_non_null(strstr(t.err.msg, why));
}

static void an_etcd_without_tls_is_not_checked(void **state)
{
	(void)state;
	snprintf(t.servers, sizeof(t.servers), "http://" HOST ":%d", members[0].server.port);
	t.files = "--v=2";
	assert_unchecked("no --etcd-cafile");
}

static void nor_is_one_without_a_gateway(void **state)
{
	(void)state;
	snprintf(t.servers, sizeof(t.servers), "%s", members[0].url);
	members[0].no_gateway = true;
	assert_unchecked("no JSON gateway");
}

static void a_restore_is_refused(void **state)
{
	const struct snapshot_source source = { .member = "m1" };

	(void)state;
	t.run.dry_run = true;
	assert_int_equal(snapshot_restore(&t.run, &source, &t.err), -1);
	assert_non_null(strstr(t.err.msg, "does not restore an external etcd"));
}

static int make_certs(void **state)
{
	struct remote *fake = remote_fake();
	int rc = make_test_certs(state);

	ops = *fake->ops;
	ops.tunnel = tunnel;
	remote_close(fake);
	member_cert = cert_make(&(struct cert_spec){ .cn = "etcd", .by = &test_ca, .san = "IP:127.0.0.1,DNS:" HOST });
	return rc;
}

static int release_certs(void **state)
{
	cert_release(&member_cert);
	return release_test_certs(state);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_manifest_leads_to_all_members),
		TEST(no_tunnel_is_opened_to_a_machine_that_is_off),
		TEST(a_node_that_lacks_an_endpoint_is_named),
		TEST(without_a_tunnel_this_machine_connects),
		TEST(a_member_without_a_leader_and_an_alarm_are_problems),
		TEST(no_snapshot_is_taken_of_two_clusters),
		TEST(members_behind_one_endpoint_are_not_counted_as_down),
		TEST(each_node_has_its_own_loopback),
		TEST(an_etcd_without_tls_is_not_checked),
		TEST(nor_is_one_without_a_gateway),
		TEST(a_restore_is_refused),
	};

	slow_on_pause = slow_pass;
	return cmocka_run_group_tests(tests, make_certs, release_certs);
}

/* The second half of a restore: the other nodes join, and pods test all. */
#include "whole.h"

#include "../steps/apply.h"

static int start(void **)
{
	sim_start(&sim);
	assert_applies(&sim, true);
	whole_begin();
	return 0;
}

static void all_nodes_join_and_are_tested(void **)
{
	sim.dry_run = true;
	assert_restore(ERR_CHANGE, "join the control plane");
	sim.dry_run = false;
	assert_restore(ERR_NONE, "");
	assert_whole();
	assert_true(pods.made[0] && pods.made[1] && pods.made[2]);
	assert_applies(&sim, false);
}

/* m1 does not join, so apply alone would only warn of it. */
static void a_restore_fails_with_its_pods_unless_an_option_drops_them(void **)
{
	pods.no_local[0] = true;
	assert_restore(ERR_UNHEALTHY, "local-service-unreachable: m1");
	assert_heard("run 'hactl apply' again, or add --no-verify");
	assert_cluster(&sim);
	assert_non_null(m1->facts);
	pods_reset(&sim);
	whole.skips_verify = pods.no_local[0] = true;
	assert_restore(ERR_NONE, "");
	assert_whole();
	assert_false(pods.made[0] || pods.made[1] || pods.made[2]);
}

static struct buf kept, patches; /* of m3 */

static bool follow_marks(struct sim_node *n, const char *script)
{
	const char *lines = strstr(script, "kept='");

	if (n == m3 && strstr(script, "/etc/hactl/marks.new"))
		buf_clear(&kept);
	if (n == m3 && lines)
		buf_add(&kept, lines + 6, strcspn(lines + 6, "'"));
	return whole_follow(n, script);
}

static void tell_marks(const struct sim_node *n, struct buf *facts)
{
	for (const char *line = buf_str(&kept); n == m3 && *line; line = strchr(line, '\n') + 1)
		buf_printf(facts, "own=mark %.*s \n", (int)strcspn(line, "\n"), line);
}

static bool note_patches(struct sim *s, const char *request, struct buf *body)
{
	if (strstr(request, "PATCH /api/v1/nodes/m3"))
		buf_puts(&patches, request);
	return pods_answer(s, request, body);
}

static void a_node_joins_again_with_the_users_labels_and_taints(void **)
{
	m3->labels = ",\"disk\":\"ssd\",\"node-role.kubernetes.io/ingress\":\"\",\"hosted.hactl/a\":\"\",\"kubernetes.io/arch\":\"s390x\"";
	m3->taints = ",{\"key\":\"team\",\"value\":\"db\",\"effect\":\"NoSchedule\"},{\"key\":\"node.kubernetes.io/unreachable\",\"effect\":\"NoExecute\"}";
	m3->tainted = true;
	sim.ran = follow_marks;
	sim.tells = tell_marks;
	sim.asked = note_patches;
	assert_restore(ERR_NONE, "");
	auto_free char *sent = buf_detach(&patches);

	assert_true(strstr(sent, "\"disk\":\"ssd\"") && strstr(sent, "/ingress") && strstr(sent, "\"db\""));
	assert_false(strstr(sent, "hosted.hactl") || strstr(sent, "s390x") || strstr(sent, "unreachable"));
	assert_int_equal(kept.len, 0);
	buf_release(&kept);
}

static void a_node_that_is_off_is_named(void **)
{
	m3->gone = m3->off = true;
	assert_restore(ERR_NONE, "m3: does not answer; to join a new machine in its place, run 'hactl apply --install'");
	assert_int_equal(m2->member, SIM_STARTED);
	assert_true(pods.made[0] && pods.made[1]);
}

static void a_bare_node_is_named_and_left_alone(void **)
{
	sim_replace_node(m3);
	m3->bare = true;
	assert_restore(ERR_NONE, "m3: cannot join without Kubernetes' packages; run 'hactl apply --install'");
	assert_int_equal(m2->member, SIM_STARTED);
	assert_int_equal(m3->kubeadms, 0);
}

static void a_snapshot_from_before_the_encryption_postpones_the_joins(void **)
{
	auto_free char *settings = buf_text("apiVersion: kubeadm.k8s.io/%s\\nkind: ClusterConfiguration\\nkubernetesVersion: " SIM_RELEASE
					    "\\ncontrolPlaneEndpoint: " SIM_VIP ":%d\\n", sim_api_version(&sim), sim.api.port);

	sim.settings = settings;
	m1->api_options = "--encryption-provider-config=/etc/kubernetes/pki/" PLANE_SECRETS_FILE ", ";
	assert_restore(ERR_NONE, "the data is restored, but no node has joined or was tested: run 'hactl apply --reconfigure'");
	assert_heard("kubeadm-config is older than the encryption");
	assert_true(m1->apiserver && !m2->apiserver && !m3->apiserver);
	m3->ahead_ms = 3600000; /* which that command does not cure */
	assert_restore(ERR_FAILED, "clock");
}

/* ---- pods that would be out of date for minutes ---- */

#define POD(space, name, owner, more) \
	"{'metadata':{'namespace':'" space "','name':'" name "-on-m%1$d','ownerReferences':[{'kind':'" owner "','controller':true}]" more "}}"
#define DNS ",'labels':{'k8s-app':'kube-dns'}"

static char deleted[200];

static bool answer_with_addons(struct sim *s, const char *request, struct buf *body)
{
	char name[64];
	int node;

	if (sscanf(request, "DELETE /api/v1/namespaces/%63[a-z0-9/-]", name) == 1 && strstr(name, "-on-m"))
		snprintf(deleted + strlen(deleted), sizeof(deleted) - strlen(deleted), "%s ", name);
	if (sscanf(request, "GET /api/v1/pods?fieldSelector=spec.nodeName%%3Dm%d", &node) != 1)
		return pods_answer(s, request, body);
	auto_free char *list = buf_text("{'items':[" POD("kube-system", "kube-proxy", "DaemonSet", "") ","
					POD("kube-system", "kube-proxy-exporter", "DaemonSet", "") ","
					POD("shop", "kube-proxy", "DaemonSet", "") ","
					POD("kube-system", "coredns", "ReplicaSet", DNS) ","
					POD("kube-system", "ending-dns", "ReplicaSet", DNS ",'deletionTimestamp':'2027-01-01T00:00:00Z'") ","
					POD("kube-system", "local-dns", "DaemonSet", DNS) ","
					POD("shop", "web", "ReplicaSet", "") "]}", node);

	return put_json(body, list);
}

/* The pods of m2 end with its reset. */
static void kube_proxy_and_the_coredns_of_lost_nodes_are_replaced(void **)
{
	sim.asked = answer_with_addons;
	m3->gone = m3->off = true;
	assert_restore(ERR_NONE, "");
	assert_string_equal(deleted, "kube-system/pods/kube-proxy-on-m1 kube-system/pods/coredns-on-m3 ");
}

/* ---- interruptions ---- */

static bool continues_after(int calls)
{
	source = (struct snapshot_source){ .member = "m1", .unchecked = true };
	m2->off = m3->off = true;
	whole.starts = 0;
	whole.kill_after = calls;
	bool was_killed = whole_is_killed();

	if (m1->facts || m2->facts || m3->facts || m2->member != SIM_STARTED || m3->member != SIM_STARTED)
		assert_restore(ERR_NONE, "etcd has a quorum, so its data stays");
	assert_whole();
	assert_int_equal(whole.starts, 1);
	return was_killed;
}

static void from_member_continues_with_the_joins(void **)
{
	for (int at = 1 + sample_first(31); continues_after(at); at += kill_stride(31, 5))
		;
	assert_restore(ERR_FAILED, "there is nothing to restore");
	m1->facts = "untested=upgrade\n";
	assert_restore(ERR_FAILED, "there is nothing to restore");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, whole_stop)
	const struct CMUnitTest tests[] = {
		TEST(all_nodes_join_and_are_tested),
		TEST(a_restore_fails_with_its_pods_unless_an_option_drops_them),
		TEST(a_node_joins_again_with_the_users_labels_and_taints),
		TEST(a_node_that_is_off_is_named),
		TEST(a_bare_node_is_named_and_left_alone),
		TEST(a_snapshot_from_before_the_encryption_postpones_the_joins),
		TEST(kube_proxy_and_the_coredns_of_lost_nodes_are_replaced),
		TEST(from_member_continues_with_the_joins),
	};

	return cmocka_run_group_tests(tests, whole_enter, whole_leave);
}

/* What --dry-run, --yes, --rejoin and --no-verify do to a cluster. All are whole commands. */
#include "site.h"

#include "drill/client.h"
#include "drill/workloads.h"

/* A drill's probe opens no socket here, and its wait takes no time. The parts that write must not start. */
static int64_t drill_ms;
#define clock_ms() (drill_ms += 5000)
#define probe_open(...) ((void)sizeof(probe_open(__VA_ARGS__)), (struct probe *)&site)
#define probe_read(probe, from_ms, out) ((void)(from_ms))
#define probe_steady(...) true
#define probe_close(probe)
#define drill_client_open(...) (abort(), drill_client_open(__VA_ARGS__))
#define drill_workloads_open(...) (abort(), drill_workloads_open(__VA_ARGS__))
#pragma GCC diagnostic ignored "-Wshadow" /* the model has a global named now */
#include "../../../pkg/operations/drill/drill.c" // NOLINT(bugprone-suspicious-include): with the macros above
#include "../../../pkg/operations/drill/scenario.c" // NOLINT(bugprone-suspicious-include): the same

#define TAINT "node-role.kubernetes.io/control-plane:NoSchedule"

static _Atomic int resets;

static bool count_reset(struct machine *n, const struct remote_cmd *cmd, struct buf *out)
{
	(void)n;
	(void)out;
	resets += !strcmp(var(cmd, "how"), "reset");
	return !strcmp(cmd->name ?: "", "kubeadm-clean.sh");
}

static int start(void **state)
{
	site_start(state);
	site.ran = count_reset;
	resets = 0;
	write_local("hactl.yaml", HACTL_YAML "vip: {provider: none}\n");
	return 0;
}

static void assert_harmless(int status, const char *line, const char *text)
{
	hactl(status, line);
	assert_said(text);
	assert_int_equal(history.n, 1);
	assert_int_equal(resets, 0);
}

static void a_dry_reset_needs_no_name(void **state)
{
	(void)state;
	assert_harmless(6, "reset --dry-run", "would reset the machine");
	assert_harmless(2, "reset --dry-run --yes-destroy other", "not 'other'");
	site.off = "w1";
	assert_harmless(4, "reset --dry-run", "cannot be reset");
}

static void a_dry_taint_shows_the_result(void **state)
{
	(void)state;
	assert_harmless(6, "taint -n m2", "m2: none -> " TAINT "\n");
	assert_harmless(6, "taint -n m2 -o json", TAINT "\",\"changed\":false,\"wouldChange\":true");
	assert_harmless(0, "taint -n --remove", "m3: none (unchanged)");
	assert_harmless(1, "taint -n w1", "is a worker");
}

static void a_dry_drill_has_the_guards(void **state)
{
	(void)state;
	assert_harmless(6, "drill -n --workloads --node m2 --scenario all --power sysrq", "would run scenario 'power'");
	assert_harmless(6, "drill -n --workloads --node w1 -o json", "\"wouldChange\":true");
	set_file(&machine("m3")->disk, "/run/hactl-drill/undo", "yes");
	assert_harmless(7, "drill -n --workloads --node m2", "an earlier drill");
}

static void only_its_name_allows_the_reset_of_a_node(void **state)
{
	(void)state;
	set_file(&machine("m3")->disk, BEGUN, "reset");
	assert_harmless(1, "apply --yes", "use --rejoin m3");
	assert_harmless(1, "apply -y m3", "use --rejoin m3");
	assert_harmless(1, "apply --rejoin m2", "use --rejoin m3");
	hactl(COMMAND_ANY, "apply --rejoin m3");
	assert_int_equal(resets, 1);
}

static _Atomic int pod_scripts;

static bool count_pod_script(struct machine *n, const struct remote_cmd *cmd, struct buf *out)
{
	pod_scripts += !strcmp(cmd->name ?: "", "verify-pod.sh");
	return run_rejoin(n, cmd, out);
}

/* snapshot/test_complete.c has pods that fail. */
static void no_verify_drops_the_pods_of_a_restore(void **)
{
	site.ran = count_pod_script;
	write_local("hactl.yaml", APPLIED_YAML);
	hactl(0, "etcd snapshot old.db");
	hactl(0, "etcd restore old.db --yes-destroy t --no-verify");
	assert_int_equal(pod_scripts, 0);
	hactl(0, "etcd restore old.db --yes-destroy t");
	assert_true(pod_scripts > 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_dry_reset_needs_no_name, start, site_stop),
		cmocka_unit_test_setup_teardown(no_verify_drops_the_pods_of_a_restore, start, site_stop),
		cmocka_unit_test_setup_teardown(a_dry_taint_shows_the_result, start, site_stop),
		cmocka_unit_test_setup_teardown(a_dry_drill_has_the_guards, start, site_stop),
		cmocka_unit_test_setup_teardown(only_its_name_allows_the_reset_of_a_node, start, site_stop),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

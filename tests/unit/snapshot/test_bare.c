/* A restore after the loss of the whole control plane. Each run also asserts that no new, empty cluster was created. */
#include "whole.h"

#include "../steps/apply.h"
#include "kit/kit.h"
#include "remote/tar.h"
#include "steps/kubeadm.h"

#define CHOICES "maintenance: {renewCertificates: false, snapshots: none}\n"

static struct buf members, sums; /* of the .pki.tar, as a snapshot has them */
static char keys_path[80], tasks[80]; /* of the lost cluster's maintenance */

static const char *list_tasks(const struct sim_node *n)
{
	static char line[sizeof(tasks)];

	assert_int_equal(sscanf(strstr(sim_text(n, "/etc/hactl/maintenance.conf", NULL), "\ntasks="), " %79[^\n]", line), 1);
	return line;
}

static int pack(struct run *r, struct err *err)
{
	return cluster_open(r, err) < 0 ? -1 : snapshot_pack_node(r->nodes, &members, &sums, err);
}

/* list is SHA256SUMS without the line of the extra file, which may be NULL. */
static void save_keys(const char *list, const char *extra)
{
	auto_buf struct buf tar = BUF_INIT, all = BUF_INIT;
	auto_err struct err err = ERR_INIT;
	char sum[65];

	buf_add(&tar, members.data, members.len);
	buf_puts(&all, list);
	if (extra) {
		pki_sha256("x", 1, sum);
		buf_printf(&all, "%s  %s\n", sum, extra);
		tar_add(&tar, extra, 0600, "x", 1);
	}
	tar_add(&tar, "SHA256SUMS", 0600, buf_str(&all), all.len);
	tar_end(&tar);
	assert_int_equal(file_write(keys_path, tar.data, tar.len, 0600, &err), 0);
}

static void lose_control_plane(void)
{
	for (struct sim_node *n = m1; n <= m3 - sim.m3_is_worker; n++)
		sim_replace_node(n);
}

static void create_and_lose(bool has_worker)
{
	auto_err struct err err = ERR_INIT;

	sim_start(&sim);
	sim.m3_is_worker = has_worker;
	sim.fields = CHOICES;
	assert_int_equal(apply(&sim, &whole.told, &err), 0);
	assert_int_equal(run_recipe_on(&sim, pack, &whole.told, &err), 0);
	snprintf(keys_path, sizeof(keys_path), "%s" SNAPSHOT_PKI_SUFFIX, path);
	save_keys(sums.data, NULL);
	snprintf(tasks, sizeof(tasks), "%s", list_tasks(m1));
	lose_control_plane();
	whole_begin();
}

static void the_machines_get_the_keys_and_choices_of_the_tar(void **)
{
	auto_buf struct buf record = BUF_INIT;

	sim.fields = NULL;
	sim.dry_run = true;
	assert_restore(ERR_CHANGE, "start the control plane with the snapshot's data");
	sim.dry_run = false;
	assert_restore(ERR_NONE, "");
	assert_true(strs_has(remote_fake_puts(m1->fake), "/etc/kubernetes/pki/sa.key"));
	assert_whole();
	assert_int_equal(sim.unpacked, 1);
	tar_read(&members, "/" PLANE_CHOICES_FILE, &record);
	for (const struct sim_node *n = m1; n <= m3; n++) {
		assert_string_equal(sim_text(n, PLANE_CHOICES_FILE, NULL), buf_str(&record));
		assert_string_equal(list_tasks(n), tasks);
	}
	assert_applies(&sim, false);
}

static void assert_refused(const char *text)
{
	assert_restore(ERR_FAILED, text);
	assert_false(whole.told.changed);
	assert_null(sim_text(m1, "ca.key", NULL));
}

static void a_node_without_packages_needs_install(void **)
{
	m1->bare = true;
	assert_refused("m1 lacks Kubernetes' packages; add --install, or --from DIR");
}

/* ---- the keys ---- */

static void keys_that_are_missing_or_damaged_are_refused(void **)
{
	assert_int_equal(unlink(keys_path), 0);
	assert_refused("so the restore needs the cluster's keys");
	save_keys("", NULL);
	assert_refused(SNAPSHOT_PKI_SUFFIX ": is damaged: it has no SHA256SUMS");
	save_keys("", "etc/kubernetes/pki/ca.crt.old");
	assert_refused("has no ca.crt and sa.key in /etc/kubernetes/pki");
	members.data[512] ^= 1;
	save_keys(sums.data, NULL);
	assert_refused("is damaged: the SHA-256 of /etc/kubernetes/pki/");
}

static void a_path_must_be_plain(void **)
{
	static const char *const paths[] = { "etc/kubernetes/pki/../../x", "../x", "etc/..", "etc/./x", "/etc/x", "etc/" };

	for (size_t i = 0; i < sizeof(paths) / sizeof(*paths); i++) {
		save_keys(sums.data, paths[i]);
		assert_refused("is not a file of keys from hactl");
	}
}

static void the_keys_must_be_those_of_the_snapshot(void **)
{
	whole_save(sim.front.cert_pem, WHOLE_OF(SIM_RELEASE));
	assert_refused("does not have the snapshot's CA");
}

static void other_keys_on_the_node_are_not_overwritten(void **)
{
	sim_file(m1, "sa.key", sim.front.key_pem, 0600);
	assert_restore(ERR_FAILED, "'/etc/kubernetes/pki/sa.key' differs from that of the snapshot; move it away");
	assert_string_equal(sim_text(m1, "sa.key", NULL), sim.front.key_pem);
	assert_null(sim_text(m1, "ca.key", NULL));
	assert_int_equal(m1->kubeadms, 0);
}

/* ---- the release ---- */

#define PATCH "v" SIM_MINOR ".7"

static void the_release_is_the_snapshots_or_a_patch_of_it(void **)
{
	static const struct {
		const char *given, *offered, *chosen; /* in hactl.yaml; by --from */
		bool skips, is_ignored;
	} rows[] = {
		{ .chosen = SIM_RELEASE },
		{ .given = "stable", .chosen = SIM_RELEASE },
		{ .given = PATCH, .chosen = PATCH },
		{ .given = SIM_PREVIOUS, .chosen = SIM_RELEASE, .is_ignored = true },
		{ .given = SIM_PREVIOUS, .chosen = SIM_PREVIOUS, .skips = true },
		{ .offered = PATCH, .chosen = PATCH },
		{ .given = SIM_RELEASE, .offered = PATCH, .chosen = PATCH, .is_ignored = true },
		{ .offered = SIM_PREVIOUS, .chosen = SIM_RELEASE },
	};
	char none[] = "";

	sim.dry_run = true;
	for (auto row = rows; row < rows + sizeof(rows) / sizeof(*rows); row++) {
		auto_free char *line = row->given ? buf_text("kubernetesVersion: %s\n", row->given) : NULL;
		struct kit kit = { .dir = dir, .kubernetes = (char *)row->offered, .system = none, .arch = none, .image_settings = none };

		sim.fields = line;
		whole.kit = row->offered ? &kit : NULL;
		source.skips_release = row->skips;
		whole_run(); /* the nodes may not have that release */
		assert_string_equal(whole.version, row->chosen);
		assert_int_equal(strstr(buf_str(&heard), "kubernetesVersion is ignored") != NULL, row->is_ignored);
	}
}

static void assert_overrides_release(void)
{
	assert_restore(ERR_NONE, "the snapshot needs Kubernetes " SIM_RELEASE);
	assert_non_null(strstr(sim_text(m1, STEPS_INIT_CONFIG, NULL), "kubernetesVersion: " SIM_RELEASE "\n"));
}

static void kubeadm_gets_that_release_whatever_either_file_has(void **)
{
	auto_free char *file = buf_text("apiVersion: kubeadm.k8s.io/%1$s\nkind: InitConfiguration\nlocalAPIEndpoint: {bindPort: %2$d}\n---\n"
					"apiVersion: kubeadm.k8s.io/%1$s\nkind: ClusterConfiguration\nkubernetesVersion: " SIM_PREVIOUS "\n",
					sim_api_version(&sim), sim.api.port);

	sim.fields = "kubernetesVersion: " SIM_PREVIOUS "\n";
	assert_overrides_release();
	lose_control_plane();
	sim.fields = NULL;
	sim.kubeadm_file = file;
	assert_overrides_release();
}

static void an_unreadable_release_must_be_given(void **)
{
	whole_save(sim.ca.cert_pem, "other");
	sim.dry_run = true;
	assert_restore(ERR_CONFIG, "cannot read the snapshot's release of Kubernetes; set kubernetesVersion");
	sim.fields = "kubernetesVersion: " SIM_RELEASE "\n";
	assert_restore(ERR_CHANGE, "");
}

/* ---- interruptions, and nodes that are left ---- */

static bool continues_after(int calls)
{
	sim.fail_at = calls;
	sim.fail_late = calls % 2;
	bool was_killed = whole_is_killed();

	assert_restore(ERR_NONE, "");
	assert_whole();
	lose_control_plane();
	return was_killed;
}

static void the_same_command_continues_after_a_kill(void **)
{
	for (int at = 1 + sample_first(47); continues_after(at); at += kill_stride(47, 7))
		;
}

/* As after a power cut in kubeadm's phase 'etcd local'. */
static void interrupt_kubeadm(void)
{
	sim_init(m1);
	m1->apiserver = m1->etcd_data = false;
	m1->member = SIM_NONE;
	strcpy(m1->interrupted, "init");
}

static void an_interrupted_kubeadm_starts_over(void **)
{
	interrupt_kubeadm();
	assert_restore(ERR_NONE, "resetting the node to start over");
	assert_whole();
}

static void a_worker_that_is_left_stays(void **)
{
	assert_restore(ERR_NONE, "m3: restarted the kubelet");
	assert_true(m1->apiserver && m2->apiserver && pods.made[2]);
	assert_int_equal(m3->kubeadms, 1);
}

static void an_interrupted_kubeadm_starts_over_beside_a_worker(void **)
{
	interrupt_kubeadm();
	assert_restore(ERR_NONE, "resetting the node to start over");
}

static void members_beyond_ssh_get_no_second_cluster(void **)
{
	for (struct sim_node *n = m2; n <= m3; n++) {
		sim_init(n);
		n->gone = true;
	}
	assert_restore(ERR_CONNECT, "etcd still runs on m2, m3");
	assert_false(whole.told.changed);
	m2->off = m3->off = true;
	assert_restore(ERR_NONE, "m2: does not answer");
	assert_true(m1->apiserver);
}

static int start(void **)
{
	create_and_lose(false);
	return 0;
}

static int start_with_worker(void **)
{
	create_and_lose(true);
	return 0;
}

static int stop(void **state)
{
	buf_release(&members);
	buf_release(&sums);
	return whole_stop(state);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
	const struct CMUnitTest tests[] = {
		TEST(the_machines_get_the_keys_and_choices_of_the_tar),
		TEST(a_node_without_packages_needs_install),
		TEST(keys_that_are_missing_or_damaged_are_refused),
		TEST(a_path_must_be_plain),
		TEST(the_keys_must_be_those_of_the_snapshot),
		TEST(other_keys_on_the_node_are_not_overwritten),
		TEST(the_release_is_the_snapshots_or_a_patch_of_it),
		TEST(kubeadm_gets_that_release_whatever_either_file_has),
		TEST(an_unreadable_release_must_be_given),
		TEST(the_same_command_continues_after_a_kill),
		TEST(an_interrupted_kubeadm_starts_over),
		cmocka_unit_test_setup_teardown(a_worker_that_is_left_stays, start_with_worker, stop),
		cmocka_unit_test_setup_teardown(an_interrupted_kubeadm_starts_over_beside_a_worker, start_with_worker, stop),
		TEST(members_beyond_ssh_get_no_second_cluster),
	};

	return cmocka_run_group_tests(tests, whole_enter, whole_leave);
}

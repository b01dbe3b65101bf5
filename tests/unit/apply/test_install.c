/* What --install decides, on simulated nodes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "base/file.h"
#include "machine/parts.h"
#include "pki/pki.h"
#include "run/connect.h"

/* One key, made for this test: until 2020-01-02, and without an end. */
#define EXPIRED \
	"mDMEXgyJwBYJKwYBBAHaRw8BAQdAWm/9pgbwNh+/zptAaSAFL0iKvGMPSWFJpdZJWnv7r0m0BHRlc3SIlgQTFggAPhYhBD4LczNp" \
	"V8inm3Bynj9Qo1IFUNEDBQJeDInAAhsDBQkAAVGABQsJCAcCBhUKCQgLAgQWAgMBAh4BAheAAAoJED9Qo1IFUNEDQyQA/Rn518ZY" \
	"aSIlogSWK5UEBsRiCaRHSrR7WU8+f9FHwyoRAP0YdgaXyfJ+mqi84XdjJ6WzpFQbN5cqlcLFX9mgT6XmDg=="
#define EXTENDED \
	"mDMEXgyJwBYJKwYBBAHaRw8BAQdAWm/9pgbwNh+/zptAaSAFL0iKvGMPSWFJpdZJWnv7r0m0BHRlc3SIkAQTFggAOAIbAwULCQgH" \
	"AgYVCgkICwIEFgIDAQIeAQIXgBYhBD4LczNpV8inm3Bynj9Qo1IFUNEDBQJrN+1HAAoJED9Qo1IFUNEDxFIBAMFh9G7qqKqrGHYv" \
	"R7k0NMU6cVARVz2C8jo1PUISgfY+APwPbtasCBZoYAlgEFcxZVpAjeq90NCcKwcZVSc/8LtLBg=="
#define PI "manager=apt\nid=ubuntu\nmajor=22\narch=aarch64\nkernel=5.15.0-1-raspi\nprograms=ip openssl modprobe containerd \nhas_cas=yes\n"

static struct sim s;
static struct told told;
static struct err why;
static char key_file[64];
static const char *plugin, *version;

static void answer(const char *match, int status, const char *out)
{
	for (int i = 0; i < SIM_NODES; i++)
		remote_fake_answer(s.nodes[i].fake, match, status, out, status ? "403" : "");
}

static int prepare(struct run *r, struct err *err)
{
	struct inventory *inv = (struct inventory *)r->inv;

	inv->mirrors.kubernetes.key = key_file;
	inv->plugin.name = plugin;
	inv->kubernetes_version = version;
	r->opt.install = true;
	if (node_connect_all(r, err) < 0 || node_facts_all(r, err) < 0 || cluster_find(r, err) < 0)
		return -1;
	return machine_prepare(r, err);
}

static void assert_runs(run_recipe *recipe)
{
	if (run_recipe_on(&s, recipe, &told, &why) < 0)
		fail_msg("%s", why.msg);
}

static void assert_has(const char *text, const char *part)
{
	if (!strstr(text, part))
		fail_msg("not '%s': %s", part, text);
}

static bool takes_key(struct sim_node *n, const char *script)
{
	if (strstr(script, tmpl_text("machine-key.sh")))
		n->survey = PI "key=" EXTENDED "\n";
	return false;
}

static void a_node_that_lacks_no_package_gets_the_extended_key(void **state)
{
	(void)state;
	assert_applies(&s, true);
	s.nodes[1].survey = PI "key=" EXPIRED "\n";
	s.ran = takes_key;
	answer("how='key'", 44, "");
	assert_runs(prepare);
	assert_has(told.warned, "cannot renew the signing key");
	answer("stable:/v1.38'", 0, EXTENDED);
	s.dry_run = true;
	assert_runs(prepare);
	assert_true(told.would_change);
	s.dry_run = false;
	assert_runs(prepare);
	assert_has(s.nodes[1].survey, EXTENDED);
	assert_runs(prepare);
	assert_false(told.changed);
}

static void make_bare(void)
{
	s.bare = s.dry_run = true;
	for (int i = 0; i < SIM_NODES; i++)
		s.nodes[i].survey = PI "lacks_vxlan=yes\n";
	answer("how='key'", 0, EXTENDED);
	answer("how='offers'", 0, "kubeadm 1.37.2-1.1\n");
}

static void a_chosen_release_comes_with_the_line_that_pins_it(void **state)
{
	(void)state;
	make_bare();
	plugin = "flannel";
	answer("how='gone'", 0, "update it\n"); /* ends the run before other notes */
	assert_int_equal(run_recipe_on(&s, prepare, &told, &why), -1);
	assert_has(told.noted, "add 'kubernetesVersion: v1.37.2'");
	version = "stable";
	err_clear(&why);
	assert_int_equal(run_recipe_on(&s, prepare, &told, &why), -1);
	assert_has(told.noted, "add 'kubernetesVersion: v1.37.2'");
	version = "stable-1.37";
	err_clear(&why);
	assert_int_equal(run_recipe_on(&s, prepare, &told, &why), -1);
	assert_string_equal(told.noted, "");
}

static void modules_that_are_gone_stop_the_run_before_a_change(void **state)
{
	(void)state;
	make_bare();
	answer("how='gone'", 0, "update it\n");
	assert_runs(prepare); /* nothing needs vxlan */
	plugin = "flannel";
	assert_int_equal(run_recipe_on(&s, prepare, &told, &why), -1);
	assert_string_equal(told.step, "sources");
}

static void a_slow_disk_stops_the_run_before_a_change(void **state)
{
	(void)state;
	make_bare();
	s.dry_run = false;
	answer("probe_end", 0, "disk=200 900 2000\n");
	assert_int_equal(run_recipe_on(&s, prepare, &told, &why), -1);
	assert_string_equal(told.problem, "etcd-disk-slow");
	assert_false(told.changed);
}

static int install_tar(struct run *r, struct err *err)
{
	auto_machine struct machine m = { .node = r->nodes };

	if (node_connect_all(r, err) < 0 || node_facts_all(r, err) < 0 || machine_survey(&m, err) < 0)
		return -1;
	machine_plan(&m, NULL);
	return machine_install(&m, true, err);
}

static void ip_and_tar_are_installed_and_a_lock_is_named(void **state)
{
	(void)state;
	s.nodes[0].survey = "manager=apt\nlacks_tar=yes\n";
	answer("extras='openssl iproute2 tar'", 0, "Waiting for cache lock: Could not get lock /var/lib/dpkg/lock-frontend. It is held by process 7 (apt)...\n");
	assert_runs(install_tar);
	assert_string_equal(told.noted, "waiting for the package manager's lock, held by process 7 (apt)");
}

static int start(void **state)
{
	auto_buf struct buf key = BUF_INIT;

	(void)state;
	sim_start(&s);
	plugin = version = NULL;
	snprintf(key_file, sizeof(key_file), "%s/key", dir);
	assert_int_equal(pki_base64_decode(EXPIRED, strlen(EXPIRED), &key, &why), 0);
	return file_write(key_file, key.data, key.len, 0600, &why);
}

static int stop(void **state)
{
	(void)state;
	sim_stop(&s);
	err_clear(&why);
	return unlink(key_file);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
	const struct CMUnitTest tests[] = {
		TEST(a_node_that_lacks_no_package_gets_the_extended_key),
		TEST(a_chosen_release_comes_with_the_line_that_pins_it),
		TEST(modules_that_are_gone_stop_the_run_before_a_change),
		TEST(a_slow_disk_stops_the_run_before_a_change),
		TEST(ip_and_tar_are_installed_and_a_lock_is_named),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}

/* A hosted cluster that is left alone: the life of its certificates, and what its hosts save. */
#include "base/file.h"
#include "pki/sign.h"
#include "world.h"

#define DAY 86400L
#define RECORD SPACE "/configmaps/cluster"

static void assert_not_said(const char *text)
{
	if (strstr(buf_str(&world.said), text))
		fail_msg("'%s' is in: %s", text, buf_str(&world.said));
}

/* Of each certificate that is not a CA. */
static void assert_days_left(int days)
{
	hactl(0, "certs check --within 1 -o json");
	auto_json json_t *said = json_loads(strstr(buf_str(&world.said), "{\"cluster\"") ?: "", JSON_DISABLE_EOF_CHECK, nullptr);
	const json_t *all = json_object_get(json_array_get(json_object_get(said, "nodes"), 0), "certificates"), *cert;

	if (json_array_size(all) < 11)
		fail_msg("certificates are missing: %s", buf_str(&world.said));
	JSON_EACH(cert, all)
		if (!strstr(kube_text(cert, "name"), "ca.crt"))
			assert_in_range(json_integer_value(json_object_get(cert, "days")), days - 1, days);
}

static void new_certificates_last_as_long_as_the_ca(void **)
{
	hactl(0, "apply");
	assert_days_left(3650);
	hactl(0, "certs renew --dry-run");
	hactl(0, "diff");
	hactl(0, "status");
	assert_not_said("nothing renews");

	hactl(0, "etcd snapshot a.db");
	assert_int_equal(system("tar -xOf a.db.pki.tar kubeadm.yaml >saved && ! grep -q '^certificateValidityPeriod' saved"), 0);
}

static void they_end_with_a_ca_of_the_operator(void **)
{
	cert_release(&world.ca);
	world.ca = cert_make(&(struct cert_spec){ .cn = "kubernetes", .ca = 1, .to_s = 100 * DAY });
	assert_int_equal(system("mkdir files" ETC "pki"), 0);
	world_write("files" ETC "pki/ca.crt", world.ca.cert_pem);
	world_write("files" ETC "pki/ca.key", world.ca.key_pem);
	hactl(0, "apply");
	assert_days_left(100);
	hactl(0, "status");
	assert_said("move the workloads to a new hosted cluster");
	int pods = world.pods;

	hactl(ERR_UNHEALTHY, "certs renew --within 200");
	assert_said("hactl cannot extend it");
	assert_int_equal(world.pods, pods);
}

static void earlier_ones_are_named_and_extended(void **)
{
	world.days = 365;
	hactl(0, "apply");
	hactl(0, "status");
	assert_said("run 'hactl certs renew' once");
	world.days = 0;
	hactl(0, "certs renew");
	assert_days_left(3650);
	hactl(0, "status");
	assert_not_said("nothing renews");
}

static void their_last_days_are_a_problem_that_a_renewal_ends(void **)
{
	world.days = 13;
	hactl(ERR_UNHEALTHY, "apply");
	hactl(ERR_UNHEALTHY, "status -o json");
	assert_said("certificate-ends");
	world.days = 0;
	hactl(0, "certs renew");
	hactl(0, "status");
}

static void a_ca_that_is_not_valid_yet_is_signed_again(void **)
{
	auto_pair struct pki_pair ca = {}, early = {};
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf coded = BUF_INIT;
	const char *key;

	hactl(0, "apply");
	buf_puts(&ca.pub, world.ca.cert_pem);
	buf_puts(&ca.key, world.ca.key_pem);
	const struct pki_order order = { .earlier = &ca.pub, .keeps_key = true, .begins = time(nullptr) + DAY, .expires = time(nullptr) + 3650 * DAY };
	json_t *keys = json_object_get(json_object_get(world.hosts, SPACE "/secrets/keys"), "data");

	assert_int_equal(pki_reissue(&ca, &order, &early, &err), 0);
	pki_base64_encode(early.pub.data, early.pub.len, &coded);
	PLANE_EACH(key, keys)
		if (strstr(key, "ca.crt"))
			json_string_set(json_object_get(keys, key), coded.data);
	hactl(ERR_UNHEALTHY, "status");
	assert_said("ca.crt and 2 more are not valid until");
	hactl(ERR_UNHEALTHY, "certs check");
	hactl(ERR_CHANGE, "certs renew --dry-run");
	hactl(0, "certs renew");
	hactl(0, "status");
}

static void the_operators_period_holds(void **)
{
	world_write("kubeadm.yaml", KUBEADM_YAML "certificateValidityPeriod: 8760h\n");
	hactl(0, "apply");
	assert_days_left(365);
	hactl(0, "certs renew --dry-run");
	assert_int_equal(unlink("kubeadm.yaml"), 0);
	hactl(0, "certs renew --all");
	assert_days_left(365);
}

static void a_copy_of_admin_conf_lasts_a_year(void **)
{
	AUTO(kube_config_release) struct kube_config config = {};
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf text = BUF_INIT;
	struct pki_block cert;

	hactl(0, "apply");
	hactl(0, "kubeconfig --admin --out admin.conf");
	assert_int_equal(file_read("admin.conf", 1 << 20, &text, &err), 0);
	assert_int_equal(kube_config_read("admin.conf", text.data, text.len, &config, &err), 0);
	assert_int_equal(pki_describe(&config.cert, &cert, 1), 1);
	assert_in_range(cert.expires - time(nullptr), 364 * DAY, 365 * DAY);
}

#define OLD_TIMER "own=unit hactl-maintenance.timer active enabled\nown=setting tasks snapshots\nown=setting every 43200\nown=replica a 1\n"
#define TIMER OLD_TIMER "own=setting hosted /var/lib/hactl/hosted\n"

static void status_has_what_the_hosts_save(void **)
{
	auto_free char *saves = buf_text(TIMER "own=result snapshots.a %lld 0\n", (long long)time(nullptr));
	auto_free char *arrives = buf_text("own=replica a %lld\n" TIMER, (long long)time(nullptr));
	auto_free char *fails = buf_text(TIMER "own=result snapshots.a %lld 1 no room\n", (long long)time(nullptr));

	hactl(0, "apply");
	world.host[0].timer = OLD_TIMER;
	hactl(0, "status");
	assert_said("the hosts save no snapshots of this cluster");
	world.host[0].timer = saves;
	world.host[1].timer = arrives;
	hactl(0, "status");
	assert_said("last snapshot on the hosts: 2");
	assert_not_said("save no snapshots");
	assert_not_said("(snapshots)");

	world.host[1].timer = fails;
	world.host[2].timer = TIMER;
	hactl(0, "status");
	assert_said("(snapshots) of the hosted cluster a on m2: no room");
	assert_said("on m3: it is overdue");
	hactl(0, "status -o prometheus");
	assert_said("hactl_maintenance_failing{node=\"m1\",task=\"snapshots\"} 0");
	assert_said("hactl_maintenance_failing{node=\"m2\",task=\"snapshots\"} 1");
	assert_said("hactl_hosted_certificate_expiry_seconds{hosted=\"a\"}");
}

static void a_reset_deletes_the_snapshots_unless_they_are_all_that_is_left(void **)
{
	hactl(0, "apply");
	world.host[1].timer = "own=saved a 6\n";
	hactl(0, "reset --yes-destroy a");
	assert_said("m2 has 6 snapshots in /var/lib/hactl/snapshots/hosted/a; the reset deletes them");
	assert_null(world.host[1].timer);

	hactl(0, "apply");
	world.host[1].timer = "own=saved a 6\n";
	json_object_del(world.hosts, RECORD);
	hactl(0, "reset --yes-destroy a");
	assert_said("they stay for a restore");
	assert_non_null(world.host[1].timer);
}

static void an_earlier_record_gets_its_kubeadm_file_from_the_hosts(void **)
{
	hactl(0, "apply");
	json_t *data = json_object_get(json_object_get(world.hosts, RECORD), "data");
	auto_free char *file = strs_copy(kube_text(data, "kubeadmFile"));

	assert_true(*file);
	json_object_del(data, "kubeadmFile");
	hactl(0, "join --control-plane -c hosts.yaml");
	assert_string_equal(json_find_text(json_object_get(world.hosts, RECORD), "data.kubeadmFile"), file);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WORLD_TEST(new_certificates_last_as_long_as_the_ca),
		WORLD_TEST(they_end_with_a_ca_of_the_operator),
		WORLD_TEST(earlier_ones_are_named_and_extended),
		WORLD_TEST(a_ca_that_is_not_valid_yet_is_signed_again),
		WORLD_TEST(their_last_days_are_a_problem_that_a_renewal_ends),
		WORLD_TEST(the_operators_period_holds),
		WORLD_TEST(a_copy_of_admin_conf_lasts_a_year),
		WORLD_TEST(status_has_what_the_hosts_save),
		WORLD_TEST(a_reset_deletes_the_snapshots_unless_they_are_all_that_is_left),
		WORLD_TEST(an_earlier_record_gets_its_kubeadm_file_from_the_hosts),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

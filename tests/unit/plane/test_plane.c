/* What manifests say about a control plane, also after they were edited by hand. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "plane/manifests.h"

#define PKI "/etc/kubernetes/pki"
#define LOCAL "'--etcd-servers=https://127.0.0.1:2379', --etcd-certfile=" PKI "/apiserver-etcd-client.crt"
#define PROXIED "'--etcd-servers=" PLANE_ETCD_PROXY_URL "', --etcd-certfile=" PKI "/apiserver-etcd-client.crt"

struct node {
	struct plane_manifests manifests;
	struct plane usual, plane;
};

/* The pod mounts the node's directory outside as inside, and the PKI where it is. */
static void add(struct node *n, const char *file, const char *name, const char *options, const char *inside, const char *outside)
{
	auto_free char *path = buf_text("%s%s", *file == '/' ? "" : PLANE_MANIFESTS, file);
	auto_buf struct buf text = BUF_INIT;

	buf_printf(&text,
		   "kind: Pod\nmetadata: {name: %s, namespace: kube-system}\nspec:\n  containers:\n  - command: [%s, %s]\n"
		   "    volumeMounts: [{name: a, mountPath: " PKI "}, {name: b, mountPath: %s}]\n"
		   "  volumes: [{name: a, hostPath: {path: " PKI "}}, {name: b, %s%s}}]\n",
		   name, name, options, inside, outside ? "hostPath: {path: " : "emptyDir: {", outside ? outside : "");
	plane_add_manifest(&n->manifests, path, &text);
}

static void add_api(struct node *n, const char *options)
{
	add(n, "kube-apiserver.yaml", "kube-apiserver", options, "/enc", "/srv/keys");
}

static void add_etcd(struct node *n, const char *options, const char *data)
{
	add(n, "etcd.yaml", "etcd", options, "/var/lib/etcd", data);
}

static const struct plane *plane_of(struct node *n)
{
	plane_release(&n->plane);
	plane_from_pods(n->manifests.pods, &n->usual, &n->plane);
	return &n->plane;
}

static int setup(void **state)
{
	struct node *n = *state = MUST(calloc(1, sizeof(*n)));
	struct kubeadm_facts defaults;

	kubeadm_facts(NULL, &defaults);
	plane_from_kubeadm(&defaults, &n->usual);
	return 0;
}

static int teardown(void **state)
{
	struct node *n = *state;

	plane_manifests_release(&n->manifests);
	plane_release(&n->usual);
	plane_release(&n->plane);
	free(n);
	return 0;
}

static void every_path_follows_its_volume(void **state)
{
	struct node *n = *state;
	auto_plane struct plane newcomer = { .runs = false };

	add_etcd(n, "--data-dir, /var/lib/etcd/data", "/var/lib//etcd-restored/");
	add_api(n, "--encryption-provider-config=/enc/config.yaml, --tls-cert-file=/enc/api.pem, --oidc-ca-file=/in/the/image, "
		   "--client-ca-file=" PKI "/ca.crt, --secure-port=1, --secure-port=7443");
	assert_string_equal(plane_of(n)->etcd_dir, "/var/lib/etcd-restored/data");
	assert_string_equal(n->plane.encryption_config, "/srv/keys/config.yaml");
	assert_string_equal(n->plane.api_cert, "/srv/keys/api.pem");
	assert_string_equal(n->plane.pki_dir, PKI);
	assert_int_equal(n->plane.api_port, 7443);
	assert_int_equal(n->plane.certs.n, 2);
	assert_true(strs_has(&n->plane.certs, "/srv/keys/api.pem"));
	plane_for_newcomers(&n->plane, &n->usual, &newcomer);
	assert_string_equal(newcomer.etcd_dir, "/var/lib/etcd/data");
}

static void data_outside_the_nodes_directories_has_no_path(void **state)
{
	add_etcd(*state, "--data-dir=/var/lib/etcd", NULL);
	assert_string_equal(plane_of(*state)->etcd_dir, "");
	add_etcd(*state, "--data-dir=/var/lib/etcd2", "/var/lib/etcd");
	assert_string_equal(plane_of(*state)->etcd_dir, "");
}

static void etcd_is_external_only_if_the_node_shows_that(void **state)
{
	add_api(*state, LOCAL);
	assert_false(plane_of(*state)->external_etcd); /* its manifest is only missing */
	((struct node *)*state)->usual.external_etcd = true;
	assert_true(plane_of(*state)->external_etcd); /* a service on the node itself */
	((struct node *)*state)->usual.external_etcd = false;
	add_api(*state, "'--etcd-servers=https://10.0.0.1:2379,https://10.0.0.2:2379', --etcd-cafile=/enc/ca.pem");
	assert_true(plane_of(*state)->external_etcd);
	assert_true(strs_has(&plane_of(*state)->shared, "/srv/keys/ca.pem"));
	add_etcd(*state, "--name=m1", "/var/lib/etcd");
	assert_false(plane_of(*state)->external_etcd);
	assert_true(strs_has(&plane_of(*state)->shared, "etcd/ca.key"));
}

static void want_machines(struct node *n)
{
	struct kubeadm_facts facts;

	kubeadm_facts(NULL, &facts);
	facts.has_etcd_machines = true;
	plane_release(&n->usual);
	plane_from_kubeadm(&facts, &n->usual);
}

static void assert_machines(const struct plane *p)
{
	assert_true(p->external_etcd && p->has_etcd_machines);
	assert_true(strs_has(&p->shared, "etcd/ca.crt") && strs_has(&p->shared, "etcd/ca.key"));
	assert_true(strs_has(&p->shared, "apiserver-etcd-client.crt") && strs_has(&p->shared, "apiserver-etcd-client.key"));
}

/* Its loopback address and its certificate are those of a stacked etcd whose manifest is missing. */
static void the_proxy_leads_to_machines_whatever_the_file_has(void **state)
{
	auto_plane struct plane newcomer = {};
	struct node *n = *state;

	add_api(n, PROXIED);
	assert_machines(plane_of(n));
	plane_for_newcomers(&n->plane, &n->usual, &newcomer);
	assert_machines(&newcomer);
	want_machines(n);
	assert_machines(plane_of(n));
}

static void the_file_gives_no_machines_to_a_running_cluster(void **state)
{
	struct node *n = *state;

	want_machines(n);
	assert_machines(plane_of(n)); /* nothing runs yet */
	add_api(n, LOCAL);
	assert_false(plane_of(n)->external_etcd || n->plane.has_etcd_machines);
	assert_false(strs_has(&n->plane.shared, "apiserver-etcd-client.key"));
	add_api(n, "'--etcd-servers=https://10.0.0.1:2379'");
	assert_true(plane_of(n)->external_etcd && !n->plane.has_etcd_machines);
	assert_false(strs_has(&n->plane.shared, "etcd/ca.key"));
}

static void a_machine_has_its_own_member(void **state)
{
	struct node *n = *state;

	want_machines(n);
	add_etcd(n, "--data-dir=/var/lib/etcd", "/data/etcd");
	assert_true(plane_of(n)->has_etcd_machines && !n->plane.external_etcd);
	assert_string_equal(n->plane.etcd_dir, "/data/etcd");
}

static void etcd_is_asked_where_it_listens(void **state)
{
	static const struct {
		const char *options, *host;
		int port, gateway;
	} rows[] = {
		{ "'--listen-client-urls=https://[fd00::1]:2379,https://[::1]:2379'", "::1", 2379, 2379 },
		{ "'--listen-client-urls=https://0.0.0.0:12379'", "127.0.0.1", 12379, 12379 },
		{ "'--listen-client-urls=http://127.0.0.1:1,https://10.0.0.1:2'", "10.0.0.1", 2, 2 },
		{ "'--listen-client-urls=https://127.0.0.1:2379', '--listen-client-http-urls=https://127.0.0.1:2382'", "127.0.0.1", 2379, 2382 },
		{ "'--listen-client-urls=http://127.0.0.1:2379'", "127.0.0.1", 0, 0 },
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		add_etcd(*state, rows[i].options, "/var/lib/etcd");
		assert_string_equal(plane_of(*state)->etcd.host, rows[i].host);
		assert_int_equal(plane_of(*state)->etcd.port, rows[i].port);
		assert_int_equal(plane_of(*state)->etcd_gateway.port, rows[i].gateway);
	}
}

static void a_copy_is_found_whatever_its_name(void **state)
{
	struct node *n = *state;
	const struct buf junk = { (char *)"\t{[", 3, 0 };

	add(n, "backup.yml", "etcd", "--data-dir=/var/lib/etcd", "/var/lib/etcd", "/old");
	add_etcd(n, "--data-dir=/var/lib/etcd", "/new");
	add(n, "/var/lib/hactl/restore/manifests/etcd.yaml", "etcd", "--data-dir=/var/lib/etcd", "/var/lib/etcd", "/aside");
	add(n, "events.yaml", "etcd-events", "--name=events", "/var/lib/etcd", "/events");
	plane_add_manifest(&n->manifests, PLANE_MANIFESTS "notes", &junk);
	assert_int_equal(n->manifests.copies.n, 2);
	assert_string_equal(n->manifests.copies.v[0], PLANE_MANIFESTS "backup.yml");
	assert_string_equal(n->manifests.copies.v[1], PLANE_MANIFESTS "etcd.yaml");
	assert_string_equal(plane_of(n)->etcd_dir, "/new");
}

static void only_what_the_file_sets_can_contradict(void **state)
{
	struct node *n = *state;
	auto_strs struct strs lines = STRS_INIT;

	add_etcd(n, "--data-dir=/var/lib/etcd", "/data");
	add_api(n, LOCAL ", --secure-port=7443");
	plane_contradictions(&n->usual, plane_of(n), &lines);
	assert_int_equal(lines.n, 0);
	n->usual.external_etcd = true;
	n->usual.api_port = 8443;
	plane_contradictions(&n->usual, plane_of(n), &lines);
	assert_int_equal(lines.n, 2);
	assert_string_equal(lines.v[1], "localAPIEndpoint.bindPort is 8443, but the cluster uses 7443");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(every_path_follows_its_volume),
		TEST(data_outside_the_nodes_directories_has_no_path),
		TEST(etcd_is_external_only_if_the_node_shows_that),
		TEST(the_proxy_leads_to_machines_whatever_the_file_has),
		TEST(the_file_gives_no_machines_to_a_running_cluster),
		TEST(a_machine_has_its_own_member),
		TEST(etcd_is_asked_where_it_listens),
		TEST(a_copy_is_found_whatever_its_name),
		TEST(only_what_the_file_sets_can_contradict),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* What hactl signs for a kubelet, whatever that claims to be. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../slow.h"
#include "../certs.h"
#include "keys/keys.h"
#include "pki/sign.h"
#include "run/start.h"

static const char file[] = "apiVersion: hactl/v1\nkind: Cluster\nendpoint: 10.0.0.9:6443\nsecurity: {signKubeletCertificates: true}\n"
			   "controlPlane: [{name: m1, address: 10.0.0.11}, {name: m2, address: 10.0.0.12}]\n"
			   "workers: [{name: w1, address: 10.0.0.51}, {name: api, address: 10.0.0.52}]\n";
static struct inventory inv;
static struct run r;
static struct cert ca, own;
static struct facts_cert served = { .name = (char *)"kubelet.crt" };
static struct facts_addr claimed;
static struct kube_node listed;

static void serve(const char *pem)
{
	struct pki_block block;

	buf_clear(&served.pem);
	buf_puts(&served.pem, pem);
	assert_int_equal(pki_describe(&served.pem, &block, 1), 1);
	served.expires = block.expires;
}

typeof(remote_check) __wrap_remote_check;

int __wrap_remote_check(struct remote *remote, const struct remote_cmd *cmd, struct remote_result *res, struct err *err)
{
	(void)remote, (void)res, (void)err;
	serve(cmd->vars->value);
	return 0;
}

/* Returns a node that has signed its own certificate, and reports this address. */
static struct node *claim(int index, const char *address)
{
	static struct remote session;
	struct node *n = &r.nodes[index];

	serve(own.cert_pem);
	claimed.address = (char *)address;
	listed = (struct kube_node){ .name = (char *)n->name, .internal_ip = (char *)address };
	r.now->members = (struct kube_nodes){ &listed, 1 };
	n->facts = (struct facts){ .certs = &served, .ncerts = 1, .addrs = &claimed, .naddrs = 1, .kubelet_file = (char *)"" };
	n->remote = &session;
	return n;
}

static void assert_gets(struct node *n, const char *wanted)
{
	auto_strs struct strs names = STRS_INIT;
	auto_err struct err err = ERR_INIT;

	assert_non_null(keys_why_unsigned(n, 0));
	assert_int_equal(keys_sign_kubelet(n, false, &err), 0);
	assert_null(keys_why_unsigned(n, 90));
	pki_list_names(&served.pem, &names);
	auto_free char *text = strs_join(&names, " ");

	assert_string_equal(text, wanted);
	assert_true(keys_has_signed(n) && pki_signed_by(&served.pem, &r.now->signer.ca));
	assert_int_equal(pki_check_pair("", served.pem.data, served.pem.len, "", own.key_pem, strlen(own.key_pem), &err), 0);
}

static void a_node_gets_only_its_own_names(void **state)
{
	static const char *const others[] = { "10.0.0.9", "10.96.0.1", "10.0.0.12", "10.0.0.52", "127.0.0.1", NULL };

	(void)state;
	assert_gets(claim(2, "10.1.0.51"), "w1 10.0.0.51 10.1.0.51");
	assert_true(keys_will_verify(&r.nodes[2]));
	for (const char *const *address = others; *address; address++) {
		assert_gets(claim(2, *address), "w1 10.0.0.51");
		assert_false(keys_will_verify(&r.nodes[2]));
	}
	assert_gets(claim(0, "10.0.0.9"), "m1 10.0.0.11");
	assert_gets(claim(3, "10.0.0.52"), "10.0.0.52");
}

static void a_hosted_clusters_worker_gets_the_life_of_the_ca(void **state)
{
	struct node *n = claim(2, "10.0.0.51");
	struct facts_cert both[2];

	(void)state;
	inv.maintenance.renews = false;
	assert_gets(n, "w1 10.0.0.51");
	both[0] = served;
	both[1] = (struct facts_cert){ .name = (char *)"ca.crt", .expires = served.expires + 3000 * 86400L };
	n->facts.certs = both;
	n->facts.ncerts = 2;
	assert_false(keys_ends_early(n));
	r.hosts = &r;
	assert_true(keys_ends_early(n));
	r.hosts = NULL;
}

static void it_is_for_no_client_and_ends_with_the_ca(void **state)
{
	struct node *n = claim(2, "10.0.0.51");

	(void)state;
	assert_gets(n, "w1 10.0.0.51");
	BIO *bio = BIO_new_mem_buf(served.pem.data, -1);
	X509 *cert = PEM_read_bio_X509(bio, NULL, NULL, NULL);

	assert_int_equal(X509_get_extended_key_usage(cert), XKU_SSL_SERVER);
	assert_false(X509_check_ca(cert));
	assert_true(served.expires <= time(NULL) + 200 * 86400L);
	assert_null(keys_why_unsigned(n, 300));
	served.expires = time(NULL) + 86400;
	assert_non_null(keys_why_unsigned(n, 90));
	X509_free(cert);
	BIO_free(bio);
}

static void a_new_kubelet_is_signed_if_api_servers_verify_it(void **state)
{
	struct node *n = claim(2, "10.0.0.51");

	(void)state;
	n->is_new = true;
	inv.security.signs_kubelets = false;
	assert_null(keys_why_unsigned(n, 0));
	inv.security.verifies_kubelets = true;
	assert_gets(n, "w1 10.0.0.51");
	inv.security.signs_kubelets = true;
}

static void a_users_certificate_stays_and_so_do_all_without_the_key(void **state)
{
	struct node *n = claim(2, "10.0.0.51");

	(void)state;
	serve(ca.cert_pem);
	assert_null(keys_why_unsigned(n, 900));
	serve(own.cert_pem);
	buf_clear(&r.now->signer.key);
	assert_null(keys_why_unsigned(n, 900));
	assert_false(keys_will_verify(n));
}

static enum run_part all(const void *ctx, const struct inv_node *n)
{
	(void)ctx, (void)n;
	return RUN_TARGET;
}

static int begin(void **state)
{
	static struct cert api;
	auto_err struct err err = ERR_INIT;

	(void)state;
	if (inventory_parse("hactl.yaml", file, strlen(file), &inv, &err) < 0 || run_init(&r, &inv, &(struct run_options){ 0 }, all, NULL, &err) < 0)
		return -1;
	cluster_new(&r);
	for (size_t i = 0; i < r.n; i++)
		r.nodes[i].address = strs_copy(inv.nodes[i].address);
	ca = cert_make(&(struct cert_spec){ .cn = "kubernetes", .ca = 1, .to_s = 200 * 86400L });
	api = cert_make(&(struct cert_spec){ .cn = "kube-apiserver", .by = &ca, .san = "DNS:m1,DNS:api,IP:10.0.0.11,IP:10.96.0.1" });
	own = cert_make(&(struct cert_spec){ .cn = "w1-ca@1", .san = "DNS:kubernetes" });
	buf_puts(&r.now->signer.ca, ca.cert_pem);
	buf_puts(&r.now->signer.key, ca.key_pem);
	buf_puts(&r.now->signer.api, api.cert_pem);
	cert_release(&api);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_node_gets_only_its_own_names),
		cmocka_unit_test(a_hosted_clusters_worker_gets_the_life_of_the_ca),
		cmocka_unit_test(it_is_for_no_client_and_ends_with_the_ca),
		cmocka_unit_test(a_new_kubelet_is_signed_if_api_servers_verify_it),
		cmocka_unit_test(a_users_certificate_stays_and_so_do_all_without_the_key),
	};

	slow_on_pause = slow_pass;
	return cmocka_run_group_tests(tests, begin, NULL);
}

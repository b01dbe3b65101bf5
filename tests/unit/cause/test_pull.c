/* Each way in which a pull fails has its own cure. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cause/cause.h"

#define FAILS(image) \
	"== kubeadm\n[ERROR ImagePull]: failed to pull image " image ": failed to pull image " image \
	": failed to pull and unpack image \"" image "\": failed to resolve reference \"" image "\": "
#define ETCD FAILS("r.example/etcd:3")
#define HEAD ETCD "failed to do request: Head \"https://r.example/v2/etcd/manifests/3\": "

static void each_cause_names_its_field(void **state)
{
	static const char *const cases[][2] = {
		{ FAILS("r.example/coredns:v1") "r.example/coredns:v1: not found", "REGISTRY/coredns" },
		{ FAILS("r.example/coredns/coredns:v1") "not found", "correct dns.imageRepository" },
		{ ETCD "r.example/etcd:3: not found", "correct imageRepository" },
		{ ETCD "pull access denied: authorization failed: no basic auth credentials", "set loginFile for" },
		{ ETCD "unexpected status: 429 Too Many Requests", "another url" },
		{ ETCD "no match for platform in manifest: not found", "architectures" },
		{ HEAD "tls: failed to verify certificate: x509: certificate signed by unknown authority", "set ca " },
		{ HEAD "http: server gave HTTP response to HTTPS client", "http://" },
		{ HEAD "Forbidden", "proxy.except" },
		{ HEAD "proxyconnect tcp: dial tcp 10.0.0.1:3128: connect: connection refused", "proxy.except" },
		{ HEAD "dial tcp: lookup r.example on 127.0.0.1:53: no such host", "DNS, or set" },
		{ HEAD "dial tcp 10.0.0.2:443: i/o timeout", "firewall" },
		{ ETCD "something new", "load the image" },
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		auto_cause struct cause c = CAUSE_INIT;

		assert_true(cause_find(cases[i][0], strlen(cases[i][0]), &c));
		assert_string_equal(c.id, "image-missing");
		if (!strstr(c.remedy, cases[i][1]))
			fail_msg("%s\ngives: %s", cases[i][0], c.remedy);
	}
}

static void each_part_of_an_error_stands_once(void **state)
{
	auto_buf struct buf text = BUF_INIT;

	(void)state;
	cause_add_briefly(&text, strchr(ETCD "not found", '['));
	assert_string_equal(text.data, "[ERROR ImagePull]: failed to pull image r.example/etcd:3: not found");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_cause_names_its_field),
		cmocka_unit_test(each_part_of_an_error_stands_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

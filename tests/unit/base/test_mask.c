#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/mask.h"

#define KEY_LINE "MIIEpAIBAAKCAQEA0m59l2u9iDnMbrXHfqkOrn2dVQ3vfBJqcDuFUK03d+1PZGbV"
#define JWT "eyJhbGciOiJSUzI1NiIsImtpZCI6IjEifQ.eyJpc3MiOiJrdWJlcm5ldGVzIn0.c2lnbmF0dXJlLWlz_LW5vdC1hLW9uZQ"

/* What is masked is as long as before, and has none of what is secret in it. */
static void hides(const char *before, const char *secret)
{
	char text[2048];

	assert_true(strlen(before) < sizeof(text));
	assert_non_null(strstr(before, secret));
	strcpy(text, before);
	mask_secrets(text);
	if (strstr(text, secret))
		fail_msg("'%s' is still there: %s", secret, text);
	assert_int_equal(strlen(text), strlen(before));
}

static void leaves(const char *before)
{
	char text[2048];

	assert_true(strlen(before) < sizeof(text));
	strcpy(text, before);
	mask_secrets(text);
	assert_string_equal(text, before);
}

static void tokens_and_certificate_keys_are_hidden_wherever_they_stand(void **state)
{
	static const char hex[] = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

	(void)state;
	hides("abcdef.0123456789abcdef\n", "0123456789abcdef");
	hides("  kubeadm join 10.0.0.9:6443 --token abcdef.0123456789abcdef \\\n", "0123456789abcdef");
	hides("{\"token\":\"abcdef.0123456789abcdef\"}", "0123456789abcdef");
	hides("    --control-plane --certificate-key 0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef\n", hex);
	hides("[upload-certs] Using certificate key:\n0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef\n", hex);
	leaves("--discovery-token-ca-cert-hash sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef\n");
	leaves("--token-ttl 15m\n");
	leaves("  sha256: 0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef\n");
	leaves("{sha256: '0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef'}");
	hides("hmac-sha256: 0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef", hex);
	hides("sha256: \n0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef", hex);
}

static void web_tokens_are_hidden(void **state)
{
	(void)state;
	hides("Authorization: Bearer " JWT "\n", "c2lnbmF0dXJl");
	hides("using " JWT " here\n", "eyJpc3M");
	leaves("eyJ is how they begin, eyJhbGciOiJSUzI1NiIsImtpZCI6IjEifQ alone is none\n");
}

#define PAGES 64
#define OPEN_PAGES 4
#define MAX_PASSES 100 /* mask_secrets needs about 20 */

/* Measures work without a clock: only the last pages that were touched are accessible, so each pass
 * over the text costs one fault for each page. */
static struct {
	char *text, *open[OPEN_PAGES];
	size_t page_size, faults;
	sigjmp_buf too_many;
} meter;

static void open_page(int number, siginfo_t *info, void *context)
{
	size_t page = ((uintptr_t)info->si_addr - (uintptr_t)meter.text) / meter.page_size;
	char **oldest = &meter.open[meter.faults++ % OPEN_PAGES];

	(void)number;
	(void)context;
	if (page >= PAGES)
		abort();
	if (meter.faults > MAX_PASSES * PAGES)
		siglongjmp(meter.too_many, 1);
	if (*oldest)
		mprotect(*oldest, meter.page_size, PROT_NONE);
	*oldest = meter.text + page * meter.page_size;
	mprotect(*oldest, meter.page_size, PROT_READ | PROT_WRITE);
}

/* Masks meter.text, and returns how many passes that took. Stops after more than MAX_PASSES. */
static size_t count_passes(void)
{
	struct sigaction action = { .sa_sigaction = open_page, .sa_flags = SA_SIGINFO }, before;

	meter.faults = 0;
	memset(meter.open, 0, sizeof(meter.open));
	assert_int_equal(sigaction(SIGSEGV, &action, &before), 0);
	assert_int_equal(mprotect(meter.text, PAGES * meter.page_size, PROT_NONE), 0);
	if (!sigsetjmp(meter.too_many, 1))
		mask_secrets(meter.text);
	assert_int_equal(mprotect(meter.text, PAGES * meter.page_size, PROT_READ | PROT_WRITE), 0);
	assert_int_equal(sigaction(SIGSEGV, &before, NULL), 0);
	return (meter.faults + PAGES - 1) / PAGES;
}

/* The sanitizers' strstr reads the whole text in every call, which would count as a pass. */
const char *__asan_default_options(void);
const char *__asan_default_options(void)
{
	return "intercept_strstr=0";
}
const char *__tsan_default_options(void) __attribute__((alias("__asan_default_options")));

/* A time that grows with the square of the length would let one node stop the run for hours. */
static void long_lines_of_a_hostile_node_are_no_trouble(void **state)
{
	static const char *const parts[] = { "eyJ", "-----END PRIVATE KEY-----", "://", "passw", "value:", "name:", "--a \\",
					     /* these are masked */ "value:name:A_TOKEN:", "{A_TOKEN ", "Name:A,Value:", "\ntoken: |",
					     "Name:A,Value:a\n", "token='a'" };
	const size_t harmless = 7;

	(void)state;
	meter.page_size = (size_t)sysconf(_SC_PAGESIZE);
	meter.text = mmap(NULL, PAGES * meter.page_size, PROT_READ | PROT_WRITE,
			  MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	assert_true(meter.text != MAP_FAILED);
	for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++) {
		auto_buf struct buf line = BUF_INIT;

		while (line.len < PAGES * meter.page_size - 1024)
			buf_puts(&line, parts[i]);
		memcpy(meter.text, line.data, line.len);
		strcpy(meter.text + line.len, " abcdef.0123456789abcdef\n");
		assert_in_range(count_passes(), 1, MAX_PASSES);
		if (i >= harmless)
			continue;
		assert_true(!memcmp(meter.text, line.data, line.len));
		assert_string_equal(meter.text + line.len, " ***********************\n");
	}
	munmap(meter.text, PAGES * meter.page_size);
}

static void a_private_key_is_hidden_to_its_last_line(void **state)
{
	(void)state;
	hides("-----BEGIN RSA PRIVATE KEY-----\n" KEY_LINE "\nlast+Line=\n-----END RSA PRIVATE KEY-----\nafter\n", "last+Line");
	hides("-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-256-CBC,00\n\n" KEY_LINE
	      "\n-----END RSA PRIVATE KEY-----\n", KEY_LINE);
	hides("{\"a\":\"-----BEGIN PRIVATE KEY-----\\none1\\n-----END PRIVATE KEY-----\",\"b\":\"-----BEGIN PRIVATE KEY-----\\ntwo2\\n"
	      "-----END PRIVATE KEY-----\"}", "two2");
}

static void a_private_key_that_is_cut_off_is_hidden(void **state)
{
	(void)state;
	hides("-----BEGIN EC PRIVATE KEY-----\n" KEY_LINE "\n", KEY_LINE);
	hides(KEY_LINE "\n" KEY_LINE "\nlast+Line=\n-----END RSA PRIVATE KEY-----\n", KEY_LINE);
	hides("2026-11-23T08:00:00Z stderr F " KEY_LINE "\n2026-11-23T08:00:00Z stderr F -----END RSA PRIVATE KEY-----\n", KEY_LINE);
}

static void a_private_key_is_hidden_as_base64(void **state)
{
	/* of "-----BEGIN RSA PRIVATE KEY-----\nMIIE", behind nothing, 'x' and 'xy' */
	static const char *const keys[] = { "LS0tLS1CRUdJTiBSU0EgUFJJVkFURSBLRVktLS0tLQpNSUlF",
					    "eC0tLS0tQkVHSU4gUlNBIFBSSVZBVEUgS0VZLS0tLS0KTUlJRQ==",
					    "eHktLS0tLUJFR0lOIFJTQSBQUklWQVRFIEtFWS0tLS0tCk1JSUU=" };
	char text[512];

	(void)state;
	for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
		const char *last = keys[i] + strlen(keys[i]) - 6;

		strcpy(text, "\"client-key\": \"");
		strcat(strcat(text, keys[i]), "\"");
		hides(text, last);
		strcat(strcpy(text, keys[i]), "QUJDREVGR0hJSktMTU5PUFFSU1RVVldYWVphYmNkZWZnaGlqa2xtbm9wcXJz\nd3h5eg==\n");
		hides(text, "d3h5eg");
	}
	leaves("certificate-authority-data: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUM1ekNDQWMrZ0F3SUJBZ0lCQURBTkJna3Fo\n");
}

static void passwords_are_hidden_behind_their_word_and_in_urls(void **state)
{
	(void)state;
	hides("auth_pass s3cretpw\n", "s3cretpw");
	hides("VRRP_Password=s3cretpw,x\n", "s3cretpw");
	hides("{\"password\": \"s3cretpw\"}", "s3cretpw");
	hides("[WARNING HTTPProxy]: Connection to \"https://10.0.0.1\" uses proxy \"http://ann:s3cretpw@proxy:3128\"", "s3cretpw");
	hides("url 'https://ann:a/b ?@s3cretpw@m/x' is not valid", "s3cretpw");
	hides("https://m:5000/a https://ann:12s3cretpw@m", "s3cretpw");
	leaves("https://m:5000/a@b, https://m: ops@m1, https://[::1]:1 a@b, https://m:80, a@b, docker://a:v1@sha256:0 http://");
	leaves("/etc/passwd: No such file or directory\n");
	leaves("sudo: a password is required; set ssh.passwordFile: it names a file\n");
	leaves("Get \"https://10.0.0.1:6443/healthz\": dial tcp 10.0.0.1:6443: connect: connection refused\n");
}

static void the_value_of_a_secret_name_is_hidden(void **state)
{
	static const char *const texts[] = {
		"DB_PASSWORD=s3cret", "export PGPASSWORD='a s3cret'", "DB_PASSWORD = \"a\\\" s3cret\"", "MYSQL_PWD=a,s3cret",
		"db.pass=s3cret", "AWS_SECRET_ACCESS_KEY=/s3cret", "SECRET_KEY_BASE=s3cret", "STRIPE_KEY=s3cret", "GITHUB_TOKEN: s3cret",
		"TOKEN=s3cret", "Env:[A=b API_TOKEN=s3cret]", "{\"clientSecret\":\"a s3cret\"}", "{'apiKey': 's3cret'}",
		"msg=\"got {\\\"db_password\\\":\\\"a s3cret\\\"}\"", "  secret: s3cret\n", "  - Password: a long s3cret\n",
		"passphrase: |\n  a\n  s3cret\n", "--oidc-client-secret=s3cret", "--db-password s3cret", "[\"--password\",\"s3cret\"]",
		"https://m/a?x=1&access_token=s3cret", "auth = \"s3cret\"", "Authorization: Basic s3cret", "X-Api-Key: s3cret",
		"Authorization = \"Basic s3cret\"", "{User:me Password:s3cret}", "DB_PASSWORD=\"a s3cret", "PASSWORD2=s3cret",
		"DB_PASSWORD={s3cret", "credentials=s3cret", "db_password_prod=s3cret", "passwordbase64=s3cret", "password= s3cret",
		"password=null!s3cret", "password: true s3cret", "password: [s3cret]", "{\"passwords\":[\"s3cret\"]}", "password:{s3cret}",
		"\"password\" : \"s3cret\"", ":password => \"s3cret\"", "password := \"s3cret\"", "SSHPASS=s3cret", "dbPass=s3cret",
		"Uid=a;Pwd=s3cret;", "REDISCLI_AUTH=s3cret", "msg=\"a\\nSTRIPE_KEY=s3cret\"", "DB_PASSWORD='a'\\''s3cret'",
		"DB_PASSWORD='a'\"'\"'s3cret'", "authorization: bearer s3cret", "Authorization: token s3cret",
		"A_TOKEN= DB_PASSWORD=\"a s3cret\"",
	};

	(void)state;
	for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
		hides(texts[i], "s3cret");
}

static void values_in_lists_of_variables_are_hidden(void **state)
{
	static const char *const texts[] = {
		"Name:DB_PASSWORD,Value:s3cret",
		"Env:[]EnvVar{EnvVar{Name:A,Value:b,ValueFrom:nil,},EnvVar{Name:database,Value:a b,c:s3cret,ValueFrom:nil,},}",
		"Name:CONFIG,Value:{\"a\":\"s3cret\"},ValueFrom:nil,",
		"Name:CONFIG,Value:[s3cret],ValueFrom:nil,",
		"Name:CONFIG,Value:true s3cret,ValueFrom:nil,",
		"Name:CONFIG,Value: a s3cret,ValueFrom:nil,",
		"Name:CONFIG,Value:\"a\" s3cret,ValueFrom:nil,",
		"Name:CONFIG,Value:a\nb\ns3cret\n,ValueFrom:nil,",
		"{\"name\":\"DB_PASSWORD\",\"value\":\"true s3cret\"}",
		"- name: DB_PASSWORD\n  # of the shop\n\n  value: s3cret\n",
		"{Name:DB_PASSWORD Value:a s3cret ValueFrom:nil}",
		"v1.EnvVar{Name:\"DB_PASSWORD\", Value:\"a s3cret\", ValueFrom:(*v1.EnvVarSource)(nil)}",
		"[{A b nil} {DB_PASSWORD a s3cret nil}]",
		"&KeyValue{Key:DB_PASSWORD,Value:s3cret,}",
		"{\"name\":\"DATABASE\",\"value\":\"s3cret\"}",
		"{\"key\":\"db_password\",\"value\":\"s3cret\"}",
		"err=\"{\\\"name\\\":\\\"DB_PASSWORD\\\",\\\"value\\\":\\\"a s3cret\\\"}\"",
		"{\n  \"name\": \"DB_PASSWORD\",\n  \"value\": \"s3cret\"\n}",
		"{\"value\":\"s3cret\",\"name\":\"DB_PASSWORD\"}",
		"- name: DB_PASSWORD\n  value: a s3cret\n",
		"- name: db-password\r\n  value: 's3cret'\r\n",
		"- value: s3cret\n  name: DB_PASSWORD\n",
		"- {name: API_TOKEN, value: s3cret}",
		"- name: API_TOKEN\n  value: >-\n    a\n\n    s3cret\n",
		" - name: DB_PASSWORD\n-  value: old\n+  value: s3cret\n",
		"08:00:00Z stderr F - name: DB_PASSWORD\n08:00:00Z stderr F   value: s3cret\n",
	};

	(void)state;
	for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
		hides(texts[i], "s3cret");
}

static void ordinary_text_stays(void **state)
{
	static const char *const texts[] = {
		"Invalid value: \"a\": spec.name: Required value", "cannot read the secret: forbidden", "secret \"db\" not found",
		"secret=\"kube-system/db\"", "secretName: db\n", "SecretKeyRef:&SecretKeySelector{Key:password,}", "Secret:nil,",
		"Secret:&SecretVolumeSource{SecretName:db,}", "AutomountServiceAccountToken:*true,", "\"secret\":{\"a\":1}",
		"--enable-bootstrap-token-auth=true", "--tls-private-key-file=/a.key --kubelet-client-key=/etc/a.key", "--key=value",
		"DB_PASSWORD_FILE=/run/a TOKEN_TTL=15m", "PWD=/root", "bypass=yes compass: north", "PASS: 3 tests", "MONKEY=a",
		"Toleration{Key:a,Operator:Equal,Value:b,}", "- name: audit-log-maxage\n  value: \"30\"\n",
		"- name: DB_PASSWORD\n  valueFrom:\n    secretKeyRef:\n      name: db\n      key: password\n- name: A\n  value: b\n",
		"- name: A\n  value: b\n- name: DB_PASSWORD\n  valueFrom: {}\n", "--ask-password --verbose", "password:\nnext line",
		"[{\"name\":\"A_TOKEN\"},{\"value\":\"b\"}]", "- name: token-auth-file\n  value: /a\n", "invalid credentials: denied",
		"failed to list *v1.Secret: Get \"https://m\": EOF", "passwordFile: a.txt", "PasswordAuthentication=no", "token=true a",
		"{\"A_TOKEN\":false}", "secret:\n  secretName: a\n",
	};
	char text[] = "DB_PASSWORD=a USER=b {Name:A,Value:c,ValueFrom:nil,} \"A_TOKEN=d\",\"e\"\n- name: A_TOKEN\n  value: |\n    f\n- name: g";

	(void)state;
	for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
		leaves(texts[i]);
	mask_secrets(text);
	assert_string_equal(text, "DB_PASSWORD=* USER=b {Name:A,Value:*,ValueFrom:nil,} \"A_TOKEN=*\",\"e\"\n- name: A_TOKEN\n  value: *\n*****\n- name: g");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(tokens_and_certificate_keys_are_hidden_wherever_they_stand),
		cmocka_unit_test(web_tokens_are_hidden),
		cmocka_unit_test(long_lines_of_a_hostile_node_are_no_trouble),
		cmocka_unit_test(a_private_key_is_hidden_to_its_last_line),
		cmocka_unit_test(a_private_key_that_is_cut_off_is_hidden),
		cmocka_unit_test(a_private_key_is_hidden_as_base64),
		cmocka_unit_test(passwords_are_hidden_behind_their_word_and_in_urls),
		cmocka_unit_test(the_value_of_a_secret_name_is_hidden),
		cmocka_unit_test(values_in_lists_of_variables_are_hidden),
		cmocka_unit_test(ordinary_text_stays),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

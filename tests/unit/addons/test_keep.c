/* What a release keeps of the cluster's objects: generated values, and all that it takes over. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../certs.h"
#include "addons/chart.h"
#include "pki/pki.h"

#define SECRET "{apiVersion: v1, kind: Secret, metadata: {name: db}, "
#define LIVE "{apiVersion: v1, kind: Secret, metadata: {name: db, namespace: shop, uid: u}, "
#define APP "\n---\n{apiVersion: apps/v1, kind: Deployment, metadata: {name: app}, "
#define PEM(text) "-----BEGIN CERTIFICATE-----\nMIID" text "\n-----END CERTIFICATE-----\n"

static json_t *parse(const char *text)
{
	auto_err struct err err = ERR_INIT;
	json_t *objects = json_array();

	if (addon_parse_rendered(text, objects, &err) < 0)
		fail_msg("%s", err.msg);
	return objects;
}

static void assert_same(const json_t *has, const json_t *wanted)
{
	auto_free char *a = json_dumps(has, JSON_SORT_KEYS), *b = json_dumps(wanted, JSON_SORT_KEYS);

	assert_string_equal(a, b);
}

/* Returns the number of values that are kept as a whole. */
static size_t assert_kept(json_t *now, json_t *again, json_t *live, json_t *wanted)
{
	auto_json json_t *all = json_pack("[oooo]", now, again, live, wanted);
	auto_plan struct plan p = {};

	chart_keep_generated(now, again, live, "shop", &p.kept);
	assert_same(now, wanted);
	return all ? p.kept.whole.n : 0;
}

static json_t *secret_with(const char *start, const char *value)
{
	auto_buf struct buf coded = BUF_INIT;

	pki_base64_encode(value, strlen(value), &coded);
	auto_free char *text = buf_text("%sdata: {a: '%s'}}", start, buf_str(&coded));

	return parse(text);
}

static void a_text_keeps_only_its_generated_part(void **)
{
	static const struct {
		const char *now, *again, *live, *wanted;
		size_t whole;
	} rows[] = {
		{ "AAAA", "BBBB", "old", "old", 0 },
		{ "xAAAx", "xBBBx", "yLLLy", "yLLLy", 0 },
		{ "#AAA#", "#BBB#", "LL#LL", "LL#LL", 0 },
		{ "given", "given", "old", "given", 0 },
		{ "AAAA", "BBBB", "", "AAAA", 0 },
		{ "a,b", "b,a", "a", "a,b", 0 },
		{ "\xff\x01", "\xfe\x02", "\xfd\x03", "\xfd\x03", 0 },
		{ "db://u:AAAA@new", "db://u:BBBB@new", "db://u:LLLL@old", "db://u:LLLL@new", 0 },
		{ "port: 2\nkey: AA\nkey: CC\n", "port: 2\nkey: BB\nkey: DD\n", "key: LL\nkey: MM\n", "port: 2\nkey: LL\nkey: MM\n", 0 },
		{ "port: 2\nkey: AA\nkey: CC\n", "port: 2\nkey: BB\nkey: DD\n", "key: LL\n", "key: LL\n", 1 },
		{ "db://new:AAAA@h", "db://new:BBBB@h", "db://old:LLLL@h", "db://old:LLLL@h", 1 },
		{ "a:AAAA, port:2, b:CCCC", "a:BBBB, port:2, b:DDDD", "a:LLLL, port:2, b:MMMM", "a:LLLL, port:2, b:MMMM", 0 },
		{ "a:AAAA, port:2, b:CCCC", "a:BBBB, port:2, b:DDDD", "a:LLLL, port:1, b:MMMM", "a:LLLL, port:1, b:MMMM", 1 },
		{ PEM("AA"), PEM("BB"), PEM("L\nL="), PEM("L\nL="), 0 },
		{ "me:$2a$10$AAAA", "me:$2a$10$BBBB", "me:$2a$10$LLLL", "me:$2a$10$AAAA", 0 },
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
		assert_int_equal(assert_kept(secret_with(SECRET, rows[i].now), secret_with(SECRET, rows[i].again),
					     secret_with(LIVE, rows[i].live), secret_with(SECRET, rows[i].wanted)),
				 rows[i].whole);
}

#define SHOP(password, hash, coded, sum) \
	SECRET "stringData: {a: " password ", url: 'new:" password "@h', hash: $2a$10$" hash "}}" APP \
	       "spec: {ca: " coded ", template: {metadata: {annotations: {sum: " sum "}}, env: [{name: NEW, value: " password "}]," \
	       " mounts: [{name: m, path: a}, {name: m, path: b}]}}}"

static void other_places_get_the_same_value_and_pods_their_checksum(void **)
{
	json_t *live = parse(LIVE "stringData: {a: LLLLLLLLL, url: 'old:LLLLLLLLL@h', hash: $2a$10$l}}" APP
				  "spec: {template: {metadata: {annotations: {sum: l}}, env: [{name: OLD, value: x}], mounts: [{name: m, path: a}]}}}");

	assert_int_equal(assert_kept(parse(SHOP("AAAAAAAAA", "a", "QUFBQUFBQUFB", "a")), parse(SHOP("BBBBBBBBB", "b", "QkJCQkJCQkJC", "b")),
				     live, parse(SHOP("LLLLLLLLL", "l", "TExMTExMTExM", "a"))),
			 1);
}

#define BOTH(port, a, b) SECRET "stringData: {a: " a ", b: " b ", both: '{\"a\":\"" a "\",\"port\":" port ",\"b\":\"" b "\"}'}}"

static void a_setting_between_two_passwords_changes(void **)
{
	assert_int_equal(assert_kept(parse(BOTH("2", "AAAAAAAA", "CCCCCCCC")), parse(BOTH("2", "BBBBBBBB", "DDDDDDDD")),
				     parse(BOTH("1", "LLLLLLLL", "MMMMMMMM")), parse(BOTH("2", "LLLLLLLL", "MMMMMMMM"))),
			 0);
}

#define ARGS(start, a, b, c) APP "args: [" start "--key=" a ", --word, " b ", --port=1, " c "]}"

static void a_new_option_shifts_no_generated_one(void **)
{
	assert_kept(parse(ARGS("--new, --log=2, ", "AA", "CC", "EE")), parse(ARGS("--new, --log=2, ", "BB", "DD", "FF")),
		    parse(ARGS("", "LL", "MM", "NN")), parse(ARGS("--new, --log=2, ", "LL", "MM", "NN")));
}

/* A rendering has a CA, a server's pair, a key for tokens and a password, each in several forms. */
struct rendering {
	struct cert ca, web, tokens;
	const char *password;
};

static void release_rendering(struct rendering *r)
{
	cert_release(&r->ca);
	cert_release(&r->web);
	cert_release(&r->tokens);
}
#define auto_rendering AUTO(release_rendering)

static void generate(struct rendering *r, const char *password, const char *name, long age_s)
{
	r->ca = cert_make(&(struct cert_spec){ "ca", .ca = 1, .from_s = -age_s });
	r->web = cert_make(&(struct cert_spec){ name, .by = &r->ca });
	r->tokens = cert_make(&(struct cert_spec){ .cn = "unused" });
	r->password = password;
}

static json_t *encode(const char *text)
{
	auto_buf struct buf coded = BUF_INIT;

	pki_base64_encode(text, strlen(text), &coded);
	return json_string(coded.data);
}

static json_t *write_out(const struct rendering *r)
{
	auto_json json_t *bundle = encode(r->ca.cert_pem), *quoted = json_string(r->web.key_pem);
	auto_free char *key = json_dumps(quoted, JSON_ENCODE_ANY), *both = buf_text("%s%s", r->web.cert_pem, r->tokens.key_pem),
		       *file = buf_text("ca: %s\nword: %s\nkey: %s\n", json_string_value(bundle), r->password, key);

	return json_pack("[{s:s, s:{s:s}, s:{s:o, s:o, s:o, s:o, s:o}}, {s:s, s:{s:s}, s:O}]", "kind", "Secret", "metadata", "name", "tls", "data", "key",
			 encode(r->web.key_pem), "crt", encode(r->web.cert_pem), "tokens", encode(r->tokens.key_pem), "both", encode(both), "file", encode(file),
			 "kind", "Webhook", "metadata", "name", "trust", "caBundle", bundle);
}

/* reason is NULL if the certificates are to stay. */
static void assert_renewal(const struct rendering *old, json_t *live, const char *name, const char *other_name, const char *reason)
{
	auto_rendering struct rendering now, again;
	auto_plan struct plan p = { .live = live };

	generate(&now, "AAAAAAAA", name, 0);
	generate(&again, "BBBBBBBB", other_name, 0);
	const struct rendering mixed = { now.ca, now.web, old->tokens, old->password };
	auto_json json_t *objects = write_out(&now), *second = write_out(&again), *wanted = write_out(reason ? &mixed : old);

	chart_keep_generated(objects, second, live, "shop", &p.kept);
	assert_same(objects, wanted);
	assert_string_equal(p.kept.renewal ?: "", reason ?: "");
}

static void certificates_and_their_keys_change_together(void **)
{
	auto_rendering struct rendering old, other;

	generate(&old, "LLLLLLLL", "web", 0);
	generate(&other, "MMMMMMMM", "web", 0);
	assert_renewal(&old, write_out(&old), "web", "web", nullptr);
	assert_renewal(&old, write_out(&old), "random1", "random2", nullptr);
	assert_renewal(&old, write_out(&old), "shop", "shop", "the one in Secret tls (crt) lacks the name shop");

	json_t *live = write_out(&old);

	json_object_set_new(json_array_get(live, 1), "caBundle", encode(other.ca.cert_pem));
	assert_renewal(&old, live, "web", "web", "the one in Secret tls (crt) does not fit the one in Webhook trust (caBundle)");

	live = write_out(&old);
	json_array_remove(live, 1);
	assert_renewal(&old, live, "web", "web", nullptr);

	live = write_out(&old);
	json_object_del(json_find(json_array_get(live, 0), "data"), "crt");
	assert_renewal(&old, live, "web", "web", "the one in Secret tls (crt) is new");

	live = write_out(&old);
	json_object_del(json_find(json_array_get(live, 0), "data"), "key");
	assert_renewal(&old, live, "web", "web", "the key in Secret tls (key) is new");
}

static void a_renewal_never_costs_a_key_without_a_certificate(void **)
{
	auto_rendering struct rendering old, now, again;

	generate(&old, "LLLLLLLL", "web", 0);
	generate(&now, "AAAAAAAA", "shop", 0);
	generate(&again, "BBBBBBBB", "shop", 0);
	auto_plan struct plan p = { .live = write_out(&old) };
	auto_json json_t *objects = write_out(&now), *second = write_out(&again);
	auto_free char *swapped = buf_text("%s%s", old.tokens.key_pem, old.web.cert_pem);

	json_object_set_new(json_find(json_array_get(p.live, 0), "data"), "both", encode(swapped));
	chart_keep_generated(objects, second, p.live, "shop", &p.kept);
	assert_same(objects, p.live);
	assert_non_null(strstr(p.kept.obstacle ?: "", "Secret tls (both)"));
}

static void a_takeover_describes_what_runs(void **)
{
	auto_json json_t *all = parse(
		"{apiVersion: v1, kind: Secret, metadata: {name: db, uid: u, labels: {dropped: a, foreign: b}, managedFields: ["
		" {manager: hactl-db, fieldsV1: {'f:metadata': {'f:labels': {'f:dropped': {}}}, 'f:stringData': {'f:a': {}}, 'f:empty': {},"
		"  'f:ports': {'k:{\"port\":80,\"protocol\":\"TCP\"}': {'f:port': {}}}, 'f:env': {'k:{\"name\":\"A\"}': {'f:value': {}}}}},"
		" {manager: kubectl, fieldsV1: {'f:metadata': {'f:labels': {'f:foreign': {}}}}}]},"
		" data: {a: b2xk, b: b2xk}, empty: {foreign: 1}, args: [edited], default: 1, status: {}, ports: [{port: 80, protocol: TCP}],"
		" env: [{name: A, value: a, default: 1}, {name: B, value: edited}, {name: FOREIGN, value: c}]}\n---\n" SECRET
		"stringData: {a: new, c: new}, args: [new], more: 1, env: [{name: B, value: new}, {name: C, value: new}]}\n---\n"
		"{apiVersion: v1, kind: Secret, metadata: {name: db, labels: {dropped: a}}, stringData: {a: old}, args: [edited], ports: [{port: 80}],"
		" env: [{name: A, value: a}, {name: B, value: edited}]}");
	auto_json json_t *first = chart_describe_live(json_array_get(all, 0), json_array_get(all, 1));

	assert_same(first, json_array_get(all, 2));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_text_keeps_only_its_generated_part),
		cmocka_unit_test(other_places_get_the_same_value_and_pods_their_checksum),
		cmocka_unit_test(a_setting_between_two_passwords_changes),
		cmocka_unit_test(a_new_option_shifts_no_generated_one),
		cmocka_unit_test(certificates_and_their_keys_change_together),
		cmocka_unit_test(a_renewal_never_costs_a_key_without_a_certificate),
		cmocka_unit_test(a_takeover_describes_what_runs),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

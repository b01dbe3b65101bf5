/* What a release keeps of the cluster's objects: generated values, and all that it takes over. */
#define _GNU_SOURCE
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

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

static void a_takeover_describes_what_runs(void **)
{
	auto_json json_t *all = parse(
		"{apiVersion: v1, kind: Secret, metadata: {name: db, uid: u, labels: {dropped: a, foreign: b}, managedFields: ["
		" {manager: hactl-db, fieldsV1: {'f:metadata': {'f:labels': {'f:dropped': {}}}, 'f:stringData': {'f:a': {}}, 'f:empty': {},"
		"  'f:env': {'k:{\"name\":\"A\"}': {'f:value': {}}}}},"
		" {manager: kubectl, fieldsV1: {'f:metadata': {'f:labels': {'f:foreign': {}}}}}]},"
		" data: {a: b2xk, b: b2xk}, empty: {foreign: 1}, args: [edited], default: 1, status: {},"
		" env: [{name: A, value: a, default: 1}, {name: B, value: edited}, {name: FOREIGN, value: c}]}\n---\n" SECRET
		"stringData: {a: new, c: new}, args: [new], more: 1, env: [{name: B, value: new}, {name: C, value: new}]}\n---\n"
		"{apiVersion: v1, kind: Secret, metadata: {name: db, labels: {dropped: a}}, stringData: {a: old}, args: [edited],"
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
		cmocka_unit_test(a_takeover_describes_what_runs),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

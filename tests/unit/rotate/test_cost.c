/* What 'hactl etcd restore' prints before it changes anything. All are whole commands. */
#include "site.h"

#include <utime.h>

#include "../snapshot/database.h"

#define DRY "etcd restore old.db --dry-run"
#define HEAD "NAMESPACE  VANISH  RETURN  CHANGE\n"
#define SILENT "cannot count the objects that would be lost: no connection"
#define NEW 99 /* a revision after the snapshot */
#define SAVED(path) { .key = "/registry/" path, .value = "x" }

static json_t *present; /* revisions by key, as etcd has them now */
static int pages, last_page;

static int list_keys(const struct kube_request *q, struct buf *out)
{
	auto_json json_t *asked = json_loadb(q->body, q->len, 0, NULL), *pairs = json_array();
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf from = BUF_INIT, coded = BUF_INIT;
	const char *key;
	json_t *revision;

	if (++pages > last_page)
		return 0;
	assert_true(json_is_true(json_object_get(asked, "keys_only")) && json_is_true(json_object_get(asked, "serializable")));
	assert_int_equal(pki_base64_decode(kube_text(asked, "key"), strlen(kube_text(asked, "key")), &from, &err), 0);
	json_object_foreach(present, key, revision) {
		int order = strcmp(key, buf_str(&from));

		if (order < 0 || (!order && from.len > strlen(key)) || json_array_size(pairs) == (size_t)json_integer_value(json_object_get(asked, "limit")))
			continue;
		buf_clear(&coded);
		pki_base64_encode(key, strlen(key), &coded);
		json_array_append_new(pairs, json_pack("{s:s, s:O}", "key", coded.data, "mod_revision", revision));
	}
	return reply(q, out, json_pack("{s:O}", "kvs", pairs));
}

/* Beyond one page, they must come in etcd's order. */
static void put_key(const char *path, int revision)
{
	auto_free char *key = buf_text("/registry/%s", path);

	json_object_set_new(present, key, json_sprintf("%d", revision));
}

static void save(const struct db_change *changes)
{
	static unsigned char text[DB_SIZE + SHA256_DIGEST_LENGTH];
	auto_err struct err err = ERR_INIT;

	db_write(changes, text);
	assert_int_equal(file_write("old.db", text, sizeof(text), 0600, &err), 0);
}

/* Returns the event 'cost' of a dry run. The caller frees it. */
static json_t *read_cost(void)
{
	hactl(ERR_CHANGE, DRY " -o json");
	const char *at = strstr(site.said.data, "\"event\":\"cost\"");

	assert_non_null(at);
	while (at > site.said.data && at[-1] != '\n')
		at--;
	return json_loads(at, JSON_DISABLE_EOF_CHECK, NULL);
}

static void assert_counts(const char *text)
{
	auto_json json_t *cost = read_cost();
	auto_free char *counts = json_dumps(json_object_get(cost, "namespaces"), JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY);

	assert_string_equal(counts, text);
}

/* ---- the objects ---- */

static void objects_are_counted_by_namespace(void **)
{
	save((struct db_change[]){ SAVED("pods/same/web"),
				   SAVED("deployments/shop/web"),
				   SAVED("minions/m1"),
				   SAVED("services/specs/shop/web"),
				   SAVED("example.com/things/shop/a"),
				   SAVED("apiextensions.k8s.io/customresourcedefinitions/things.example.com"),
				   SAVED("namespaces/gone"),
				   SAVED("configmaps/gone/a.b"),
				   SAVED("configmaps/shop/deleted"),
				   { .key = "/registry/configmaps/shop/deleted" },
				   {} });
	put_key("pods/same/web", 1);
	put_key("deployments/shop/web", NEW);
	put_key("minions/m1", NEW);
	put_key("services/endpoints/shop/db", NEW);
	put_key("clusterroles/system:new", NEW);
	put_key("example.com/things/late/a", NEW);
	put_key("namespaces/late", NEW);
	assert_no_effect(ERR_CHANGE, DRY, HEAD "    late            2       0       0\n"
					       "    shop            1       2       1\n"
					       "    (cluster)       1       1       1\n"
					       "    gone            0       2       0\n"
					       "    (all)           4       5       2\n");
	assert_said("hactl etcd export ");
}

static void events_and_leases_are_left_out(void **)
{
	save((struct db_change[]){ SAVED("events/shop/old"), SAVED("leases/shop/lock"), SAVED("ranges/serviceips"), SAVED("pods/events/leases"),
				   { .key = "compact_rev_key", .value = "x" }, {} });
	put_key("events/shop/new", NEW);
	put_key("leases/shop/lock", NEW);
	put_key("masterleases/127.0.1.11", NEW);
	put_key("peerserverleases/a", NEW);
	assert_counts("{\"events\":{\"change\":0,\"return\":1,\"vanish\":0}}");
}

static void each_page_of_keys_counts_once(void **)
{
	save((struct db_change[]){ SAVED("pods/shop/p3999"), {} });
	for (int i = 0; i < 4000; i++) {
		auto_free char *path = buf_text("pods/shop/p%04d", i);

		put_key(path, NEW);
	}
	assert_counts("{\"shop\":{\"change\":1,\"return\":0,\"vanish\":3999}}");
	assert_int_equal(pages, 3);
	last_page = pages + 1;
	assert_counts("null"); /* a part would be too low */
}

static void the_table_has_the_twenty_largest_losses(void **)
{
	save((struct db_change[]){ SAVED("pods/a/web"), {} });
	for (int i = 1; i <= 21; i++) {
		auto_free char *path = buf_text("pods/team-%02d/web", i);

		put_key(path, NEW);
	}
	put_key("pods/team-21/db", NEW);
	hactl(ERR_CHANGE, DRY);
	assert_said(HEAD "    team-21         2       0       0\n"
			 "    team-01         1       0       0\n");
	assert_said("    team-19         1       0       0\n"
		    "    (others)        1       1       0\n"
		    "    (all)          22       1       0\n");
	auto_json json_t *cost = read_cost();

	assert_int_equal(json_object_size(json_object_get(cost, "namespaces")), 22);
}

static void without_a_member_only_the_age_is_known(void **)
{
	save((struct db_change[]){ SAVED("pods/shop/web"), {} });
	EACH_SERVER(n)
		n->is_down = true;
	assert_no_effect(COMMAND_ANY, DRY, SILENT);
	assert_null(strstr(site.said.data, "VANISH"));
}

static void an_unreadable_file_is_not_blamed_on_the_members(void **)
{
	hactl(0, "etcd snapshot old.db");
	hactl(ERR_CHANGE, DRY);
	assert_said("cannot read the objects in old.db");
	assert_said("would be lost: the snapshot is unreadable");
}

/* ---- the age ---- */

/* As the API server stores it, with a duration of 40 s before renewTime. */
static struct db_change lease(const char *key, time_t renewed, struct buf *value)
{
	auto_buf struct buf time = BUF_INIT, spec = BUF_INIT, object = BUF_INIT;

	buf_puts(&time, "\x08");
	for (; renewed; renewed >>= 7)
		buf_add(&time, (unsigned char[]){ (renewed & 0x7f) | (renewed > 0x7f) << 7 }, 1);
	buf_puts(&spec, "\x10\x28");
	db_field(&spec, 4, time.data, time.len);
	db_field(&object, 1, "metadata", 8);
	db_field(&object, 2, spec.data, spec.len);
	buf_add(value, "k8s", 4);
	db_field(value, 1, "Lease", 5);
	db_field(value, 2, object.data, object.len);
	return (struct db_change){ .key = key, .value = value->data, .len = value->len };
}

static void assert_age(time_t saved, bool is_file_time, const char *text)
{
	int64_t least = clock_wall_ms() / 1000 - saved;
	auto_json json_t *cost = read_cost();
	char date[CLOCK_TEXT];

	assert_in_range(json_integer_value(json_object_get(cost, "ageSeconds")), least, clock_wall_ms() / 1000 - saved);
	assert_ptr_equal(json_object_get(cost, "isFileTime"), json_boolean(is_file_time));
	assert_string_equal(kube_text(cost, "savedAt"), clock_date(saved, date));
	hactl(ERR_CHANGE, DRY);
	assert_said(text);
	assert_said(date);
}

static void the_age_is_that_of_the_last_lease_or_else_of_the_file(void **)
{
	auto_buf struct buf dead = BUF_INIT, live = BUF_INIT, other = BUF_INIT, manager = BUF_INIT;
	time_t hours = time(NULL) - 2 * 3600L, days = hours - 3 * DAY;

	save((struct db_change[]){ lease("/registry/leases/kube-node-lease/m1", hours, &live),
				   lease("/registry/leases/kube-node-lease/m2", days, &dead),
				   lease("/registry/leases/shop/with-a-wrong-clock", hours + DAY, &other), {} });
	assert_age(hours, false, "the snapshot is 2 h ");
	save((struct db_change[]){ lease("/registry/leases/kube-system/kube-controller-manager", days, &manager), {} });
	assert_age(days, false, "the snapshot is 3 days old");
	save((struct db_change[]){ SAVED("leases/kube-node-lease/m1"), {} });
	assert_int_equal(utime("old.db", &(struct utimbuf){ days, days }), 0);
	assert_age(days, true, "the snapshot's file is 3 days old");
}

static int start(void **state)
{
	site_start(state);
	site.range = list_keys;
	present = json_object();
	pages = 0;
	last_page = INT_MAX;
	return 0;
}

static int stop(void **state)
{
	json_decref(present);
	return site_stop(state);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
	const struct CMUnitTest tests[] = {
		TEST(objects_are_counted_by_namespace),
		TEST(events_and_leases_are_left_out),
		TEST(each_page_of_keys_counts_once),
		TEST(the_table_has_the_twenty_largest_losses),
		TEST(without_a_member_only_the_age_is_known),
		TEST(an_unreadable_file_is_not_blamed_on_the_members),
		TEST(the_age_is_that_of_the_last_lease_or_else_of_the_file),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

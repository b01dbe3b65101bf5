#include "kube/etcd.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "kube/client.h"
#include "kube/config.h"
#include "pki/pki.h"

#define MAX_MEMBERS 64
#define MAX_ALARMS 64
#define MAX_KEY (1 << 20)
#define KEYS_PAGE 2000 /* etcd loads their values, too */
#define PAGE 12 /* values of 1.5 MiB fit into an answer */

struct kube *etcd_open(const char *host, int port, const struct buf *ca, const struct buf *cert,
		       const struct buf *key, const struct kube_dial *dial, struct err *err)
{
	struct kube_config config;
	struct kube *k;

	if (kube_config_make("etcd's client certificate", host, port, ca, cert, key, &config, err) <
	    0)
		return NULL;
	k = kube_open_config(&config, dial);
	kube_tunnel_only(k);
	return k;
}

/* Returns true for a 404 that means gRPC's NOT_FOUND, and not an unknown path. */
static bool is_not_found(const struct kube_answer *a)
{
	auto_json json_t *o = json_loadb(buf_str(&a->body), a->body.len, 0, NULL);

	return a->status == 404 && json_integer_value(json_object_get(o, "code")) == 5;
}

/* Sets err unless the answer is a success. */
static int check_status(struct kube *k, const struct kube_request *q, const struct kube_answer *a,
			struct err *err)
{
	if (a->status == 404)
		return err_set(err, ERR_FAILED, "etcd has no JSON gateway (%s)", q->path);
	return a->status == 200 ? 0 : kube_refused(k, q, a, err);
}

/* Sends a request to the gateway, which etcd serves under /v3 since 3.4. If the object does not
 * exist, sets *absent and returns NULL. With absent NULL, that is an error. */
static json_t *ask(struct kube *k, const char *path, const char *body, int timeout_ms, bool *absent,
		   struct err *err)
{
	const struct kube_request q = {
		.method = "POST",
		.path = path,
		.body = body,
		.len = strlen(body),
		.timeout_ms = timeout_ms,
	};
	auto_answer struct kube_answer a = { 0 };

	if (kube_request(k, &q, &a, err) < 0)
		return NULL;
	if (absent && is_not_found(&a)) {
		*absent = true;
		return NULL;
	}
	return check_status(k, &q, &a, err) < 0 ? NULL : kube_parse(k, &q, &a, err);
}

static int order(struct kube *k, const char *path, const char *body, int timeout_ms,
		 struct err *err)
{
	auto_json json_t *o = ask(k, path, body, timeout_ms, NULL, err);

	return o ? 0 : -1;
}

/* Protobuf's JSON writes 64-bit numbers as strings and leaves out zeros. */
static uint64_t number(const json_t *o, const char *key)
{
	const json_t *v = json_object_get(o, key);

	if (json_is_string(v))
		return strtoull(json_string_value(v), NULL, 10);
	return (uint64_t)json_integer_value(v);
}

static char *text(const json_t *v)
{
	char *s = MUST(strdup(json_is_string(v) ? json_string_value(v) : ""));

	return s;
}

int etcd_state(struct kube *k, int timeout_ms, struct etcd_state *out, struct err *err)
{
	auto_json json_t *o = ask(k, "/v3/maintenance/status", "{}", timeout_ms, NULL, err);
	const char *version = json_string_value(json_object_get(o, "version"));

	if (!o)
		return -1;
	*out = (struct etcd_state){
		.id = number(json_object_get(o, "header"), "member_id"),
		.leader = number(o, "leader"),
		.cluster = number(json_object_get(o, "header"), "cluster_id"),
		.learner = json_is_true(json_object_get(o, "isLearner")),
		.has_errors = json_array_size(json_object_get(o, "errors")) > 0,
		.db_size = (int64_t)number(o, "dbSize"),
		.db_used = (int64_t)number(o, "dbSizeInUse"),
		.revision = number(json_object_get(o, "header"), "revision"),
		.raft_index = (int64_t)number(o, "raftIndex"),
	};
	snprintf(out->version, sizeof(out->version), "%s", version ? version : "");
	return 0;
}

int etcd_list_members(struct kube *k, int timeout_ms, struct etcd_members *out, struct err *err)
{
	/* by default, etcd 3.5 asks the leader */
	auto_json json_t *o = ask(k, "/v3/cluster/member/list", "{\"linearizable\":false}",
				  timeout_ms, NULL, err);
	const json_t *list = json_object_get(o, "members");
	size_t n = json_array_size(list);

	if (!o)
		return -1;
	n = n > MAX_MEMBERS ? MAX_MEMBERS : n;
	*out = (struct etcd_members){ .v = calloc(n + 1, sizeof(*out->v)), .n = n };
	if (!out->v)
		abort();
	for (size_t i = 0; i < n; i++) {
		const json_t *m = json_array_get(list, i);

		out->v[i] = (struct etcd_member){
			.id = number(m, "ID"),
			.name = text(json_object_get(m, "name")),
			.peer_url = text(json_array_get(json_object_get(m, "peerURLs"), 0)),
			.client_url = text(json_array_get(json_object_get(m, "clientURLs"), 0)),
			.learner = json_is_true(json_object_get(m, "isLearner")),
		};
	}
	return 0;
}

int etcd_remove_member(struct kube *k, int timeout_ms, uint64_t id, struct err *err)
{
	auto_json json_t *o = NULL;
	bool absent = false;
	char body[64];

	snprintf(body, sizeof(body), "{\"ID\":\"%" PRIu64 "\"}", id);
	o = ask(k, "/v3/cluster/member/remove", body, timeout_ms, &absent, err);
	return o || absent ? 0 : -1;
}

int etcd_add_learner(struct kube *k, int timeout_ms, const char *peer_url, struct err *err)
{
	auto_json json_t *o = json_pack("{s:[s], s:b}", "peerURLs", peer_url, "isLearner", 1);
	auto_free char *body = MUST(json_dumps(o, JSON_COMPACT));

	return order(k, "/v3/cluster/member/add", body, timeout_ms, err);
}

int etcd_promote(struct kube *k, int timeout_ms, uint64_t id, struct err *err)
{
	char body[64];

	snprintf(body, sizeof(body), "{\"ID\":\"%" PRIu64 "\"}", id);
	return order(k, "/v3/cluster/member/promote", body, timeout_ms, err);
}

int etcd_move_member(struct kube *k, int timeout_ms, uint64_t id, const char *peer_url,
		     struct err *err)
{
	auto_json json_t *o = json_pack("{s:o, s:[s]}", "ID", json_sprintf("%" PRIu64, id),
					"peerURLs", peer_url);
	auto_free char *body = json_dumps(o, JSON_COMPACT);

	return order(k, "/v3/cluster/member/update", body ?: "", timeout_ms, err);
}

int etcd_move_leader(struct kube *k, int timeout_ms, uint64_t to, struct err *err)
{
	char body[64];

	snprintf(body, sizeof(body), "{\"targetID\":\"%" PRIu64 "\"}", to);
	return order(k, "/v3/maintenance/transfer-leadership", body, timeout_ms, err);
}

int etcd_list_alarms(struct kube *k, int timeout_ms, struct strs *out, struct err *err)
{
	auto_json json_t *o = ask(k, "/v3/maintenance/alarm", "{\"action\":\"GET\"}", timeout_ms,
				  NULL, err);
	const json_t *list = json_object_get(o, "alarms");

	if (!o)
		return -1;
	for (size_t i = 0; i < json_array_size(list) && i < MAX_ALARMS; i++) {
		const json_t *a = json_array_get(list, i);
		const char *name = json_string_value(json_object_get(a, "alarm"));

		strs_printf(out, "%.32s %" PRIx64, name ? name : "alarm", number(a, "memberID"));
	}
	return 0;
}

/* The ID 0 stands for an unknown member. */
static bool may_be_among(uint64_t id, const struct etcd_members *l)
{
	for (size_t i = 0; i < l->n; i++)
		if (!id || l->v[i].id == id)
			return true;
	return false;
}

/* Each member has an alarm of its own. */
static int clear_alarms(struct kube *k, int timeout_ms, const char *kind,
			const struct etcd_members *except, struct err *err)
{
	auto_strs struct strs alarms = STRS_INIT;
	int rc = etcd_list_alarms(k, timeout_ms, &alarms, err);
	char name[16];
	uint64_t id;

	for (size_t i = 0; i < alarms.n && rc == 0; i++) {
		if (sscanf(alarms.v[i], "%15s %" SCNx64, name, &id) != 2 || strcmp(name, kind) ||
		    may_be_among(id, except))
			continue;
		auto_free char *body = buf_text(
			"{\"action\":\"DEACTIVATE\",\"alarm\":\"%s\",\"memberID\":\"%" PRIu64 "\"}",
			kind, id);

		rc = order(k, "/v3/maintenance/alarm", body, timeout_ms, err);
	}
	return rc;
}

int etcd_disarm(struct kube *k, int timeout_ms, struct err *err)
{
	return clear_alarms(k, timeout_ms, "NOSPACE", &(struct etcd_members){ 0 }, err);
}

int etcd_forget_alarms(struct kube *k, int timeout_ms, const struct etcd_members *present,
		       struct err *err)
{
	return clear_alarms(k, timeout_ms, "CORRUPT", present, err);
}

int etcd_key_revision(struct kube *k, int timeout_ms, const char *key, uint64_t *revision,
		      struct err *err)
{
	auto_buf struct buf body = BUF_INIT;

	buf_puts(&body, "{\"keys_only\":true,\"key\":\"");
	pki_base64_encode(key, strlen(key), &body);
	buf_puts(&body, "\"}");
	auto_json json_t *o = ask(k, "/v3/kv/range", buf_str(&body), timeout_ms, NULL, err);

	*revision = number(json_array_get(json_object_get(o, "kvs"), 0), "mod_revision");
	return o ? 0 : -1;
}

int etcd_has_newer(struct kube *k, int timeout_ms, uint64_t revision, struct err *err)
{
	/* from the key "\0" to the end */
	auto_free char *body =
		buf_text("{\"key\":\"AA==\",\"range_end\":\"AA==\",\"keys_only\":true,"
			 "\"limit\":1,\"min_mod_revision\":\"%" PRIu64 "\"}",
			 revision + 1);
	auto_json json_t *o = ask(k, "/v3/kv/range", body, timeout_ms, NULL, err);

	return o ? json_array_size(json_object_get(o, "kvs")) > 0 : -1;
}

/* Returns the next keys below dir, after the one in last. The caller frees them. */
static json_t *read_page(struct kube *k, int timeout_ms, const char *dir, const struct buf *last,
			 struct err *err)
{
	auto_free char *end = buf_text("%s%c", dir, '/' + 1);
	auto_buf struct buf body = BUF_INIT;

	buf_printf(&body, "{\"limit\":%d,\"key\":\"", PAGE);
	pki_base64_encode(buf_str(last), last->len + 1, &body); /* with the NUL */
	buf_puts(&body, "\",\"range_end\":\"");
	pki_base64_encode(end, strlen(end), &body);
	buf_puts(&body, "\"}");
	return ask(k, "/v3/kv/range", buf_str(&body), timeout_ms, NULL, err);
}

static int decode(const json_t *pair, const char *field, size_t max, struct buf *out,
		  struct err *err)
{
	buf_clear(out);
	return pki_base64_decode(kube_text(pair, field), strnlen(kube_text(pair, field), max), out,
				 err);
}

int etcd_each(struct kube *k, int timeout_ms, const char *dir, etcd_visit *visit, void *ctx,
	      struct err *err)
{
	auto_wipe struct buf key = BUF_INIT, start = BUF_INIT;
	size_t count = PAGE;
	int rc = 0;

	buf_printf(&key, "%s/", dir);
	while (!rc && count == PAGE) {
		auto_json json_t *page = read_page(k, timeout_ms, dir, &key, err);
		const json_t *pairs = json_object_get(page, "kvs");

		if (!page)
			return -1;
		count = json_array_size(pairs);
		for (size_t i = 0; !rc && i < count; i++) {
			const json_t *pair = json_array_get(pairs, i);

			if (decode(pair, "key", MAX_KEY, &key, err) < 0 ||
			    decode(pair, "value", 128, &start, err) < 0)
				return -1;
			rc = visit(ctx, buf_str(&key) + strnlen(buf_str(&key), strlen(dir) + 1),
				   buf_str(&start), err);
		}
	}
	return rc;
}

int etcd_each_key(struct kube *k, int timeout_ms,
		  void (*visit)(void *ctx, const char *key, uint64_t revision), void *ctx,
		  struct err *err)
{
	auto_buf struct buf key = BUF_INIT, body = BUF_INIT;
	size_t count = KEYS_PAGE;

	while (count == KEYS_PAGE) {
		buf_clear(&body);
		buf_printf(&body, "{\"limit\":%d,\"key\":\"", KEYS_PAGE);
		pki_base64_encode(buf_str(&key), key.len + 1, &body); /* with the NUL */
		buf_puts(&body,
			 "\",\"range_end\":\"AA==\",\"keys_only\":true,\"serializable\":true}");
		auto_json json_t *page = ask(k, "/v3/kv/range", buf_str(&body), timeout_ms, NULL,
					     err);
		const json_t *pairs = json_object_get(page, "kvs"), *pair;

		if (!page)
			return -1;
		count = json_array_size(pairs);
		JSON_EACH(pair, pairs) {
			if (decode(pair, "key", MAX_KEY, &key, err) < 0)
				return -1;
			visit(ctx, buf_str(&key), number(pair, "mod_revision"));
		}
	}
	return 0;
}

int etcd_compact(struct kube *k, int timeout_ms, uint64_t revision, struct err *err)
{
	char body[64];

	snprintf(body, sizeof(body), "{\"revision\":\"%" PRIu64 "\",\"physical\":true}", revision);
	if (order(k, "/v3/kv/compaction", body, timeout_ms, err) < 0 &&
	    !strstr(err->msg, "required revision has been compacted"))
		return -1;
	err_clear(err);
	return 0;
}

int etcd_defragment(struct kube *k, int timeout_ms, struct err *err)
{
	return order(k, "/v3/maintenance/defragment", "{}", timeout_ms, err);
}

void etcd_members_release(struct etcd_members *l)
{
	for (size_t i = 0; i < l->n; i++) {
		free(l->v[i].name);
		free(l->v[i].peer_url);
		free(l->v[i].client_url);
	}
	free(l->v);
	*l = (struct etcd_members){ NULL, 0 };
}

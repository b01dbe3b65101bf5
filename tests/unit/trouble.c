#include "trouble.h"

struct trouble trouble;

/* Counts a chance to see this fault, and returns true while it lasts. */
static bool trouble_shows(enum trouble_kind kind, int node)
{
	int chance = ++trouble.chances[kind][node];

	if (trouble.counted)
		trouble.counted(kind, node, chance);
	if (kind != trouble.kind || node != trouble.node)
		return false;
	if (chance == trouble.at)
		trouble.until_ms = clock_ms() + TROUBLE_MS;
	return clock_ms() < trouble.until_ms;
}

static int trouble_index(const char *name)
{
	int i = 0;

	while (i < TROUBLE_NODES && strcmp(trouble_nodes[i], name) != 0)
		i++;
	return i;
}

static bool trouble_is_etcd(const struct kube_request *q)
{
	return !strncmp(q->path, "/v3/", 4) || !strncmp(q->path, "/etcdserverpb.", 14);
}

/* A member answers these from its own state. */
static bool trouble_needs_no_leader(const struct kube_request *q)
{
	return strstr(q->path, "/member/list") || strstr(q->path, "/maintenance/status") || strstr(q->path, "/defragment") ||
	       strstr(q->path, "/hashkv") || strstr(q->path, "/Snapshot");
}

static int trouble_stall(const struct kube *k, const struct kube_request *q, struct kube_answer *a, struct err *err)
{
	int64_t left_ms = trouble.until_ms - clock_ms(), limit_ms = q->timeout_ms ?: 15000;

	clock_sleep(left_ms < limit_ms ? left_ms : limit_ms);
	a->may_return = k->answered;
	return left_ms < limit_ms ? 0 : err_set(err, ERR_CONNECT, "%s: no answer in time", k->where);
}

int trouble_request(const struct kube *k, const struct kube_request *q, struct kube_answer *a, struct err *err)
{
	if (!trouble.is_on)
		return 0;
	if (!trouble_is_etcd(q) && trouble_shows(TROUBLE_STALL, 0))
		return trouble_stall(k, q, a, err);
	if (!trouble_shows(TROUBLE_ELECTION, 0) || trouble_needs_no_leader(q))
		return 0;
	buf_clear(&a->body);
	a->status = trouble_is_etcd(q) ? 503 : 500;
	buf_puts(&a->body, strstr(q->path, "/readyz") ? "[-]etcd failed" : "{\"message\":\"etcdserver: no leader\"}");
	return 1;
}

/* Returns true if it has changed the object. */
static bool trouble_node(json_t *node)
{
	int i = trouble_index(json_find_text(node, "metadata.name"));
	json_t *ready = json_array_get(json_find(node, "status.conditions"), 0);

	if (i == TROUBLE_NODES || !ready || !trouble_shows(TROUBLE_UNREADY, i))
		return false;
	json_object_set_new(ready, "status", json_string("Unknown"));
	json_object_set_new(ready, "reason", json_string("NodeStatusUnknown"));
	return true;
}

void trouble_answer(const struct kube_request *q, struct kube_answer *a)
{
	bool elects = trouble.kind == TROUBLE_ELECTION && clock_ms() < trouble.until_ms && strstr(q->path, "/maintenance/status");

	if (!trouble.is_on || (!elects && strncmp(q->path, "/api/v1/nodes", 13) != 0))
		return;
	auto_json json_t *body = json_loads(buf_str(&a->body), 0, NULL);
	bool has_changed = elects ? json_object_del(body, "leader") == 0 : trouble_node(body);
	json_t *node;

	JSON_EACH(node, json_object_get(body, "items"))
		has_changed |= trouble_node(node);
	if (!has_changed)
		return;
	auto_free char *text = json_dumps(body, 0);

	buf_clear(&a->body);
	buf_puts(&a->body, text);
}

const char *trouble_kubelet(int node)
{
	return trouble.is_on && trouble_shows(TROUBLE_KUBELET, node) ? "activating" : "active";
}

/* Reads events from the nodes' journals, and writes them there. */
#include "history/history.h"

#include "base/mask.h"
#include "base/pattern.h"
#include "base/safe.h"
#include "tmpl/tmpl.h"

#define READ_MS 60000
#define COPY_MS 10000 /* for reading, at the end of a run */
#define WRITE_MS 8000
#define OUTPUT_MAX (24 << 20)
#define TEXT_MAX 400
#define COPIES_MAX 1000      /* of records, and of other events; history.sh reads twice as many */
#define LAST_S 253402300799. /* of the year 9999 */
#define RECORDS "@(run|kubeconfig)"
#define KINDS "@(" RECORDS "|boot|shutdown|power-cut|vip|election|start|maintenance)"
#define NUMBERS "@(ms|seconds|exitStatus)"
#define TEXTS "@(kind|node|text|user|machine|command|checksum|result|hosted)"

/* The work on one node. */
struct visit {
	struct node *node;
	int64_t back_ms, now_ms, begins_ms;
	bool copies, has_written;
	const char *state;
	json_t *events, *stored; /* by their keys; the latter are in hactl's own lines */
	const json_t *all;       /* sorted; it writes those that it lacks */
};

/* Keys sort by time. A run's beginning and its end have the same one. The caller frees it. */
static char *key_of(const json_t *e)
{
	return buf_text("%016lld %s %s %s %s %s", (long long)history_ms(e),
			history_field(e, "kind"), history_field(e, "node"),
			history_field(e, "text"), history_field(e, "machine"),
			history_field(e, "command"));
}

static bool is_news(const json_t *set, const json_t *event)
{
	auto_free char *key = key_of(event);
	const json_t *known = json_object_get(set, key);

	return !known || (*history_field(event, "result") && !*history_field(known, "result"));
}

static void add(json_t *set, json_t *event)
{
	auto_free char *key = key_of(event);

	if (is_news(set, event))
		json_object_set(set, key, event);
}

json_t *history_text(const char *text)
{
	auto_free char *masked = strs_copy(text);
	auto_buf struct buf safe = BUF_INIT;

	mask_secrets(masked);
	safe_add(&safe, masked, strnlen(masked, TEXT_MAX), "");
	return json_string(buf_str(&safe));
}

/* Keeps only known fields of known kinds. Takes raw, which may be NULL. */
static void take(struct visit *v, json_t *raw, bool is_stored)
{
	json_auto_t *event = json_object(), *owned = raw;
	const char *field;
	json_t *value;

	json_object_foreach(owned, field,
			    value) if (json_is_string(value) && pattern_matches(TEXTS, field, 0))
		json_object_set_new(event, field, history_text(json_string_value(value)));
	else if (json_is_integer(value) && pattern_matches(NUMBERS, field, 0))
		json_object_set(event, field, value);
	if (history_ms(event) <= 0 || (double)history_ms(event) > LAST_S * 1000 ||
	    !pattern_matches(KINDS, history_field(event, "kind"), 0))
		return;
	add(v->events, event);
	if (is_stored)
		add(v->stored, event);
}

static int64_t parse_time(const char *text)
{
	double seconds = strtod(text ?: "", nullptr);

	return seconds > 0 && seconds < LAST_S ? (int64_t)(seconds * 1000) : 0;
}

static void take_line(struct visit *v, char *rest)
{
	static const char *const states[] = { "missing", "volatile", "incomplete" };
	const char *word = strsep(&rest, " ");

	if (!rest)
		return;
	for (size_t i = 0; i < countof(states); i++)
		if (!strcmp(word, "journal") && !strcmp(rest, states[i]))
			v->state = states[i];
	if (!strcmp(word, "now"))
		v->now_ms = parse_time(rest);
	else if (!strcmp(word, "begins"))
		v->begins_ms = parse_time(rest);
	else if (!strcmp(word, "copy"))
		take(v, json_loads(rest, 0, nullptr), true);
	if (strcmp(word, "event") != 0)
		return;
	json_int_t ms = parse_time(strsep(&rest, " "));
	const char *kind = strsep(&rest, " ");

	take(v,
	     json_pack("{s:I, s:s, s:s, s:o}", "ms", ms, "kind", kind, "node", v->node->name,
		       "text", history_text(rest ?: "")),
	     false);
}

static void *read_node(void *visit)
{
	struct visit *v = visit;
	auto_free char *seconds = buf_text("%lld", (long long)(v->back_ms / 1000));
	const struct remote_var vars[] = {
		{ "seconds", seconds },
		{ "node", v->node->name },
		{ "plane", v->node->inv->control_plane ? "yes" : "" },
		{ "all_copies", v->copies ? "yes" : "" },
		{ nullptr, nullptr },
	};
	const struct remote_cmd cmd = { .script = tmpl_text("history.sh"),
					.vars = vars,
					.timeout_ms = v->copies ? COPY_MS : READ_MS,
					.max_output = OUTPUT_MAX,
					.private = true };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err why = ERR_INIT;

	v->state = "persistent";
	if (remote_check(v->node->remote, &cmd, &res, &why) < 0) {
		v->state = why.kind == ERR_CONNECT ? "unreachable" : "unreadable";
		return nullptr;
	}
	for (char *rest = res.out.data, *line; (line = strsep(&rest, "\n"));)
		take_line(v, line);
	return nullptr;
}

static void *write_node(void *visit)
{
	struct visit *v = visit;
	auto_buf struct buf records = BUF_INIT, seen = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;
	size_t counts[2] = {};

	for (size_t i = json_array_size(v->all); i--;) {
		const json_t *event = json_array_get(v->all, i);
		bool is_record = pattern_matches(RECORDS, history_field(event, "kind"), 0);
		auto_free char *line = json_dumps(event, JSON_COMPACT);

		if (counts[is_record]++ < COPIES_MAX && is_news(v->stored, event))
			buf_printf(is_record ? &records : &seen, "%s\n", line);
	}
	const struct remote_var vars[] = {
		{ "records", buf_str(&records) },
		{ "seen", buf_str(&seen) },
		{ nullptr, nullptr },
	};
	const struct remote_cmd cmd = { .script = tmpl_text("history-write.sh"),
					.vars = vars,
					.timeout_ms = WRITE_MS,
					.private = true };

	v->has_written = remote_check(v->node->remote, &cmd, nullptr, &ignored) == 0;
	return nullptr;
}

bool history_write(struct node *n, json_t *event)
{
	json_auto_t *one = json_pack("[O]", event);
	struct visit v = { .node = n, .all = one };

	write_node(&v);
	return v.has_written;
}

/* ---- all nodes ---- */

struct visits {
	struct visit *v;
	size_t n;
};

static void release_visits(struct visits *all)
{
	for (struct visit *v = all->v; v < all->v + all->n; v++) {
		json_decref(v->events);
		json_decref(v->stored);
	}
	free(all->v);
}

static struct visits plan_visits(struct run *r, int64_t back_ms, bool only_plane)
{
	size_t hosts = r->hosts ? r->hosts->n : 0;
	struct visits all = { .v = MUST(calloc(hosts + r->n + 1, sizeof(*all.v))) };

	for (size_t i = 0; i < hosts + r->n; i++) {
		struct node *n = i < hosts ? &r->hosts->nodes[i] : &r->nodes[i - hosts];

		if (n->inv->control_plane || !only_plane)
			all.v[all.n++] = (struct visit){
				.node = n,
				.back_ms = back_ms,
				.copies = only_plane,
				.state = n->remote && !n->lost ? "" : "unreachable",
				.events = json_object(),
				.stored = json_object(),
			};
	}
	return all;
}

/* Unlike run_each(), it includes nodes on which a step has failed. */
static void visit_all(const struct visits *all, void *(*work)(void *))
{
	for (size_t i = 0; i < all->n;) {
		pthread_t threads[32];
		size_t n = 0;

		for (; i < all->n && n < countof(threads); i++)
			if (!strcmp(all->v[i].state, "unreachable"))
				continue;
			else if (pthread_create(&threads[n], nullptr, work, &all->v[i]) == 0)
				n++;
			else
				work(&all->v[i]);
		while (n)
			pthread_join(threads[--n], nullptr);
	}
}

static int compare_keys(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Returns each event once, the oldest first. */
static json_t *merge(const struct visits *all)
{
	json_auto_t *set = json_object();
	json_t *list = json_array(), *event;
	auto_strs struct strs keys = STRS_INIT;
	const char *key;

	for (const struct visit *v = all->v; v < all->v + all->n; v++)
		json_object_foreach(v->events, key, event) add(set, event);
	json_object_foreach(set, key, event) strs_add(&keys, key);
	if (keys.n)
		qsort((void *)keys.v, keys.n, sizeof(*keys.v), compare_keys);
	for (size_t i = 0; i < keys.n; i++)
		json_array_append(list, json_object_get(set, keys.v[i]));
	return list;
}

bool history_spread(struct run *r, json_t *event, bool copies)
{
	AUTO(release_visits) struct visits all = plan_visits(r, HISTORY_USUAL_MS, true);
	bool is_taken = false;

	if (copies)
		visit_all(&all, read_node);
	json_auto_t *known = merge(&all), *one = json_pack("[O]", event);

	json_array_append(known, event);
	for (struct visit *v = all.v; v < all.v + all.n; v++)
		v->all = v->node->leaving || !strcmp(v->state, "unreadable") ? one : known;
	visit_all(&all, write_node);
	for (const struct visit *v = all.v; v < all.v + all.n; v++)
		is_taken |= v->has_written;
	return is_taken;
}

/* Hosts have the records of all their hosted clusters. */
static bool is_meant(const struct run *r, const json_t *event)
{
	const char *hosted = history_field(event, "hosted");

	return !r->hosts || !*hosted || !strcmp(hosted, r->inv->name);
}

void history_read(struct run *r, int64_t back_ms, struct history *out)
{
	AUTO(release_visits) struct visits all = plan_visits(r, back_ms, false);
	json_t *event;
	size_t i;

	*out = (struct history){ .events = json_array(), .journals = json_array() };
	visit_all(&all, read_node);
	for (const struct visit *v = all.v; v < all.v + all.n; v++) {
		if (v->now_ms && !out->from_ms)
			out->from_ms = v->now_ms > back_ms ? v->now_ms - back_ms : 1;
		json_array_append_new(out->journals,
				      json_pack("{s:s, s:s, s:I}", "node", v->node->name, "state",
						v->state, "ms", (json_int_t)v->begins_ms));
	}
	json_auto_t *known = merge(&all);

	json_array_foreach(known, i,
			   event) if (history_ms(event) >= out->from_ms && is_meant(r, event))
		json_array_append(out->events, event);
}

void history_release(struct history *h)
{
	json_decref(h->events);
	json_decref(h->journals);
}

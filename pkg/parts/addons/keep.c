/* Keeps the passwords, keys and certificates that a chart generates at each rendering. */
#include <ctype.h>
#include <string.h>

#include "addons/chart.h"
#include "pki/pki.h"

constexpr size_t UNIQUE_MIN = 8;  /* a shorter random text may also occur by chance */
constexpr size_t SETTING_MIN = 5; /* characters in a row that two random texts do not share */

struct keeping {
	json_t *olds;      /* the live text for each generated one */
	bool only_learns;  /* these, in a first pass */
	bool has_password; /* the chart generates one */
	bool surveys;      /* the certificates */
	const json_t *object;
	struct certs certs;
	struct chart_kept *kept;
};

/* One value, in both renderings and in the cluster. The last two may be NULL. */
struct versions {
	const char *now, *again, *live;
};

/* ---- texts ---- */

static bool is_in_word(char c)
{
	return isalnum((unsigned char)c) || c == '+';
}

/* Measures the whole words with which both renderings begin and end. */
static void measure_frame(const struct versions *v, size_t *head, size_t *tail)
{
	const char *end = strchr(v->now, '\0'), *other = strchr(v->again, '\0');
	size_t room = strnlen(v->again, strlen(v->now));

	for (*head = 0; *head < room && v->now[*head] == v->again[*head];)
		++*head;
	while (*head && is_in_word(v->now[*head - 1]))
		--*head;
	for (*tail = 0; *head + *tail < room && *(end - *tail - 1) == *(other - *tail - 1);)
		++*tail;
	while (*tail && (is_in_word(*(end - *tail)) || *(end - *tail) == '='))
		--*tail;
}

/* Returns true if the live text lacks a setting that stands between two generated parts. */
static bool has_new_setting(const struct versions *v)
{
	size_t head = 0, tail = 0;

	measure_frame(v, &head, &tail);
	size_t end = strnlen(v->again, strlen(v->now) - tail);

	for (size_t at = head, next = head; at < end; at = ++next) {
		while (next < end && v->now[next] == v->again[next])
			next++;
		size_t stop = next;

		while (at < stop && is_in_word(v->now[at]))
			at++;
		while (at < stop && is_in_word(v->now[stop - 1]))
			stop--;
		auto_free char *same = MUST(strndup(v->now + at, stop - at));

		if (stop - at >= SETTING_MIN && strpbrk(same, " ,;:&@") && !strstr(v->live, same))
			return true;
	}
	return false;
}

static void learn(struct keeping *k, const char *generated, size_t len, const char *old)
{
	auto_free char *text = MUST(strndup(generated, len));
	auto_wipe struct buf key = BUF_INIT, value = BUF_INIT;

	if (len < UNIQUE_MIN || json_object_get(k->olds, text))
		return;
	pki_base64_encode(text, len, &key);
	pki_base64_encode(old, strlen(old), &value);
	json_object_set_new(k->olds, text, json_string(old));
	json_object_set_new(k->olds, buf_str(&key), json_string(buf_str(&value)));
}

/* Appends the line with its live generated part. Returns false if that cannot be found. */
static bool merge_line(struct keeping *k, const struct versions *v, struct buf *out)
{
	size_t head = 0, tail = 0, live = strlen(v->live);

	measure_frame(v, &head, &tail);
	size_t len = strlen(v->now) - head - tail, other = strlen(v->again) - head - tail,
	       old = len;
	const char *end = v->now + head + len;

	if (strncmp(v->live, v->now, head) != 0 || has_new_setting(v))
		return false;
	if (live >= head + tail && !strcmp(v->live + live - tail, end))
		old = live - head - tail;
	else if (len != other || live < head + len || v->live[head + len] != *end)
		return false;
	auto_free char *kept = MUST(strndup(v->live + head, old));

	learn(k, v->now + head, len, kept);
	learn(k, v->again + head, other, kept);
	buf_printf(out, "%.*s%s%s", (int)head, v->now, kept, end);
	return true;
}

static void split(const char *text, struct strs *lines)
{
	auto_free char *copy = strs_copy(text);

	for (char *rest = copy, *line; (line = strsep(&rest, "\n"));)
		strs_add(lines, line);
}

/* Returns the live line that begins like line i, or NULL if that is not certain. */
static const char *find_line(const struct strs *now, size_t i, size_t head, const struct strs *live)
{
	size_t before = 0, count = 0, found = 0;
	const char *line = nullptr;

	for (size_t j = 0; j < now->n; j++)
		if (!strncmp(now->v[j], now->v[i], head)) {
			before += j < i;
			count++;
		}
	for (size_t j = 0; j < live->n; j++)
		if (!strncmp(live->v[j], now->v[i], head) && found++ == before)
			line = live->v[j];
	return found == count && strspn(now->v[i], " \t") < head ? line : nullptr;
}

/* Merges a file in which settings stand beside generated values. */
static bool merge_text(struct keeping *k, const struct versions *v, struct buf *out)
{
	auto_strs struct strs now = STRS_INIT, again = STRS_INIT, live = STRS_INIT;

	if (!strchr(v->now, '\n'))
		return merge_line(k, v, out);
	split(v->now, &now);
	split(v->again, &again);
	split(v->live, &live);
	for (size_t i = 0; now.n == again.n && i < now.n; i++) {
		struct versions line = { .now = now.v[i], .again = again.v[i] };
		size_t head = 0, tail = 0;

		buf_puts(out, i ? "\n" : "");
		measure_frame(&line, &head, &tail);
		if (!strcmp(line.now, line.again))
			buf_puts(out, line.now);
		else if (!(line.live = find_line(&now, i, head, &live)) ||
			 !merge_line(k, &line, out))
			return false;
	}
	return now.n == again.n;
}

/* Replaces the generated texts that are known. The caller frees it. */
static char *substitute(const struct keeping *k, const char *text)
{
	char *result = strs_copy(text);

	for (void *at = json_object_iter(k->olds); at; at = json_object_iter_next(k->olds, at)) {
		const char *from = json_object_iter_key(at), *rest = result;
		struct buf next = BUF_INIT;

		for (const char *found; (found = strstr(rest, from)); rest = found + strlen(from))
			buf_printf(&next, "%.*s%s", (int)(found - rest), rest,
				   json_string_value(json_object_iter_value(at)));
		buf_puts(&next, rest);
		free(result);
		result = buf_detach(&next);
	}
	return result;
}

/* A template that lists the keys of a map gives the same characters in another order. */
static bool is_generated(const struct versions *v)
{
	long counts[256] = {}, none[256] = {};

	for (const char *c = v->now; *c; c++)
		counts[(unsigned char)*c]++;
	for (const char *c = v->again; *c; c++)
		counts[(unsigned char)*c]--;
	return memcmp(counts, none, sizeof(none)) != 0;
}

/* Returns the text that the value is to have. Sets *is_whole if that may hold back a change. */
static char *choose(struct keeping *k, const struct versions *v, bool *is_whole)
{
	bool is_hash = strstr(v->now, "$2a$"), is_pem = !strncmp(v->now, "-----BEGIN ", 11);
	auto_free char *now = substitute(k, v->now), *again = substitute(k, v->again ?: v->now);
	auto_wipe struct buf merged = BUF_INIT;
	size_t head = 0, tail = 0;

	/* bcrypt's salt is random, also for a password from the values, which may have changed */
	if (!v->again || !v->live || (is_hash && !k->has_password))
		return TAKE(now);
	k->has_password |= !is_hash && !is_pem && addon_is(k->object, "Secret");
	*is_whole = is_hash;
	if (!is_pem && merge_text(k, v, &merged))
		return strs_copy(buf_str(&merged));
	if (!is_pem && !strcmp(now, again))
		return TAKE(now);
	measure_frame(v, &head, &tail);
	*is_whole = !is_pem && (head + tail >= UNIQUE_MIN || has_new_setting(v));
	if (!*is_whole) {
		learn(k, v->now, strlen(v->now), v->live);
		learn(k, v->again, strlen(v->again), v->live);
	}
	return strs_copy(v->live);
}

static char *name_value(const struct keeping *k, const char *key)
{
	return buf_text(ADDON_OBJECT " (%s)", ADDON_OBJECT_OF(k->object), key);
}

static void note(const struct keeping *k, const char *key, bool is_whole)
{
	auto_free char *name = name_value(k, key);

	if (!strs_has(&k->kept->values, name))
		strs_add(&k->kept->values, name);
	if (is_whole && !strs_has(&k->kept->whole, name))
		strs_add(&k->kept->whole, name);
}

bool chart_renews(const struct chart_kept *kept)
{
	return kept->renewal && !kept->obstacle && !kept->is_takeover;
}

/* Returns NULL if the value stays as it is rendered. The caller frees it. In a renewal, all
 * versions get the new certificates, so only what stands beside them counts as generated. */
static char *keep_text(struct keeping *k, const char *key, const struct versions *given)
{
	bool is_whole = false, renews = given->again && chart_renews(k->kept);
	auto_free char *again = renews ? certs_renew(&k->certs, given->again, given->now) : nullptr;
	auto_free char *live = renews && given->live ?
				       certs_renew(&k->certs, given->live, given->now) :
				       nullptr;
	const struct versions v = { given->now, again ?: given->again, live ?: given->live };
	auto_free char *text = !v.again || is_generated(&v) ? choose(k, &v, &is_whole) : nullptr;

	if (renews && given->live && !certs_is_renewal(&k->certs, given->live, text ?: v.now)) {
		auto_free char *name = name_value(k, key);

		k->kept->obstacle = buf_text(
			"%s has them among other generated parts; set it in the chart's values",
			name);
	}
	if (text && v.again && k->surveys) {
		auto_free char *name = name_value(k, key);

		certs_add(&k->certs, name, v.now, v.again, text);
	}
	if (!text || k->only_learns || !strcmp(text, v.now))
		return nullptr;
	note(k, key, is_whole);
	return TAKE(text);
}

/* ---- objects ---- */

bool chart_read_secret(const json_t *secret, const char *key, struct buf *out)
{
	const char *plain = json_string_value(
			   json_object_get(json_find(secret, "stringData"), key)),
		   *coded = json_string_value(json_object_get(json_find(secret, "data"), key));
	auto_err struct err ignored = ERR_INIT;

	buf_puts(out, plain ?: "");
	return plain || (coded && pki_base64_decode(coded, strlen(coded), out, &ignored) == 0);
}

static bool is_binary(const struct buf *b)
{
	auto_json json_t *text = json_stringn(buf_str(b), b->len);

	return !text || strlen(buf_str(b)) != b->len;
}

static void keep_secret(struct keeping *k, const char *field, const json_t *again,
			const json_t *live)
{
	json_t *map = json_object_get(k->object, field);

	for (void *at = json_object_iter(map); at; at = json_object_iter_next(map, at)) {
		auto_wipe struct buf now = BUF_INIT, other = BUF_INIT, old = BUF_INIT,
				     coded = BUF_INIT;
		const char *key = json_object_iter_key(at);
		bool has_other = chart_read_secret(again, key, &other),
		     has_old = chart_read_secret(live, key, &old) && old.len;
		auto_free char *text = nullptr;

		if (!chart_read_secret(k->object, key, &now))
			continue;
		const struct versions v = { buf_str(&now), has_other ? buf_str(&other) : nullptr,
					    has_old ? buf_str(&old) : nullptr };

		if (!is_binary(&now) && !is_binary(&other) && !is_binary(&old)) {
			text = keep_text(k, key, &v);
			if (text)
				pki_base64_encode(text, strlen(text), &coded);
		} else if (has_other && has_old && !k->only_learns &&
			   (now.len != other.len || memcmp(v.now, v.again, now.len) != 0)) {
			pki_base64_encode(old.data, old.len, &coded);
			note(k, key, false);
		}
		if (coded.len)
			json_string_set(json_object_iter_value(at),
					strcmp(field, "data") ? text ?: v.live : coded.data);
	}
}

/* Returns "--key=" for "--key=value", "--key" for itself, or NULL. The caller frees it. */
static char *name_option(const json_t *item)
{
	const char *text = json_string_value(item) ?: "";
	size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-._");

	if (*text != '-' || (text[len] && text[len] != '='))
		return nullptr;
	return MUST(strndup(text, len + (text[len] == '=')));
}

/* A program's argument has the name of its option, because a new one shifts the others. */
static char *name_item(const json_t *list, size_t place)
{
	const json_t *item = json_array_get(list, place);
	auto_free char *own = name_option(item),
		       *before = place ? name_option(json_array_get(list, place - 1)) : nullptr;

	if (own)
		return TAKE(own);
	return before && !strchr(before, '=') ? buf_text("%s ", before) :
						strs_copy(kube_text(item, "name"));
}

static bool has_name(const json_t *list, size_t place, const char *name)
{
	auto_free char *own = name_item(list, place);

	return !strcmp(own, name);
}

/* Returns the counterpart of an item in another list, or NULL. Several can have one name. */
static json_t *find_item(const json_t *own, size_t place, const json_t *list)
{
	const json_t *item = json_array_get(own, place);
	auto_free char *name = name_item(own, place);
	size_t before = 0;
	json_t *other;

	JSON_EACH(other, list)
		if (json_equal(item, other))
			return other;
	for (size_t i = 0; i < place; i++)
		before += has_name(own, i, name);
	JSON_EACH(other, list)
		if (has_name(list, other_at, name) && !before--)
			return other;
	return nullptr;
}

/* A pod's annotations and labels are random or a checksum in order to restart it. */
// NOLINTNEXTLINE(misc-no-recursion): YAML has a depth limit
static void walk(struct keeping *k, const char *key, json_t *now, const json_t *again,
		 const json_t *live)
{
	const struct versions v = { json_string_value(now), json_string_value(again),
				    json_string_value(live) };
	auto_free char *text = v.now ? keep_text(k, key, &v) : nullptr;
	json_t *item;

	if (text)
		json_string_set(now, text);
	if (!k->only_learns && json_is_integer(now) && json_is_integer(again) &&
	    json_is_integer(live) && !json_equal(now, again)) {
		json_integer_set(now, json_integer_value(live));
		note(k, key, false);
	}
	JSON_EACH(item, now)
		walk(k, key, item, find_item(now, item_at, again), find_item(now, item_at, live));
	for (void *at = json_object_iter(now); at; at = json_object_iter_next(now, at)) {
		const char *name = json_object_iter_key(at);

		if (strcmp(key, "template") != 0 || strcmp(name, "metadata") != 0)
			walk(k, name, json_object_iter_value(at), json_object_get(again, name),
			     json_object_get(live, name));
	}
}

/* A hook that stores no values, such as a Job, keeps nothing from its last run. */
static void keep_object(struct keeping *k, json_t *object, const json_t *again, const json_t *live)
{
	k->object = object;
	if (json_equal(object, again))
		return;
	if (addon_is(object, "Secret")) {
		keep_secret(k, "data", again, live);
		keep_secret(k, "stringData", again, live);
	} else {
		bool is_run = chart_is_hook(object, "-") && !addon_is(object, "ConfigMap");

		walk(k, "", object, again, is_run ? nullptr : live);
	}
}

static void keep_all(struct keeping *k, json_t *objects, const json_t *again, const json_t *live,
		     const char *space)
{
	json_t *object;

	JSON_EACH(object, objects)
		keep_object(k, object, addon_find(again, object, space),
			    addon_find(live, object, space));
}

void chart_keep_generated(json_t *objects, const json_t *again, const json_t *live,
			  const char *space, struct chart_kept *kept)
{
	auto_json json_t *olds = MUST(json_object());
	struct keeping k = { .olds = olds, .only_learns = true, .kept = kept };

	keep_all(&k, objects, again, live, space);
	k.surveys = true;
	keep_all(&k, objects, again, live, space);
	k.surveys = false;
	kept->renewal = certs_judge(&k.certs, &kept->is_due);
	/* the first pass can find an obstacle, which the second knows from its start */
	for (int pass = chart_renews(kept) ? 2 : 0; pass; pass--) {
		json_object_clear(olds);
		keep_all(&k, objects, again, live, space);
	}
	k.only_learns = false;
	keep_all(&k, objects, again, live, space);
	certs_release(&k.certs);
}

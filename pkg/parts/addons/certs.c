/* Finds the certificates and keys that a chart generates, and judges those that it would keep. */
#include <string.h>

#include "addons/chart.h"
#include "base/clock.h"
#include "pki/sign.h"

#define BEGIN "-----BEGIN "
#define CODED_BEGIN "LS0tLS1CRUdJTi"
#define BASE64 "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/="

/* ---- texts ---- */

/* Returns the next PEM block or base64 of PEM blocks, or NULL. */
static const char *find_span(const char *text, size_t *len)
{
	for (; *(text += strcspn(text, "-L")); text++) {
		if (!strncmp(text, CODED_BEGIN, strlen(CODED_BEGIN))) {
			*len = strspn(text, BASE64);
			return text;
		}
		if (strncmp(text, BEGIN, strlen(BEGIN)) != 0)
			continue;
		const char *last = strstr(text, "-----END "),
			   *end = last ? strstr(last + 5, "-----") : nullptr;

		*len = end ? (size_t)(end + 5 - text) : 0;
		return end ? text : nullptr;
	}
	return nullptr;
}

/* A file may have indented or quoted it. */
static void unwrap(const char *block, size_t len, struct buf *out)
{
	for (size_t i = 0; i < len; i++) {
		bool ends_line = block[i] == '\n' || !strncmp(block + i, "\\n", 2);

		buf_add(out, ends_line ? "\n" : block + i, 1);
		if (ends_line) {
			i += block[i] == '\\';
			i += strspn(block + i + 1, " \t");
		}
	}
	buf_puts(out, "\n");
}

// NOLINTNEXTLINE(misc-no-recursion): each decoding is shorter
static void list_blocks(const char *text, struct strs *out)
{
	for (size_t len = 0; (text = find_span(text, &len)); text += len) {
		auto_err struct err ignored = ERR_INIT;
		auto_wipe struct buf plain = BUF_INIT;

		if (*text == '-') {
			unwrap(text, len, &plain);
			strs_add(out, plain.data);
		} else if (pki_base64_decode(text, len, &plain, &ignored) == 0) {
			list_blocks(buf_str(&plain), out);
		}
	}
}

static bool is_certificate(const char *block)
{
	return !strncmp(block, BEGIN "CERTIFICATE-", strlen(BEGIN "CERTIFICATE-"));
}

/* Borrows the text. */
#define AS_BUF(text) (&(const struct buf){ .data = (char *)(text), .len = strlen(text) })

/* Returns 0 if it is not a certificate. */
static int64_t find_expiry(const char *block)
{
	struct pki_block dates = {};

	return pki_describe(AS_BUF(block), &dates, 1) ? dates.expires : 0;
}

bool certs_is_due(const char *certificate)
{
	int64_t expires = find_expiry(certificate);

	return expires && expires - clock_wall_ms() / 1000 <
				  (expires - pki_beginning(AS_BUF(certificate))) / 3;
}

/* ---- objects ---- */

// NOLINTNEXTLINE(misc-no-recursion): JSON has a depth limit
static void list_texts(json_t *value, struct strs *blocks)
{
	json_t *item;

	list_blocks(json_string_value(value) ?: "", blocks);
	JSON_EACH(item, value)
		list_texts(item, blocks);
	for (void *at = json_object_iter(value); at; at = json_object_iter_next(value, at))
		list_texts(json_object_iter_value(at), blocks);
}

void certs_list(const json_t *object, struct strs *out)
{
	json_t *data = addon_is(object, "Secret") ? json_find(object, "data") : nullptr;
	auto_strs struct strs blocks = STRS_INIT;

	list_texts(data ? json_find(object, "stringData") : (json_t *)object, &blocks);
	for (void *at = json_object_iter(data); at; at = json_object_iter_next(data, at)) {
		auto_wipe struct buf text = BUF_INIT;

		if (chart_read_secret(object, json_object_iter_key(at), &text))
			list_blocks(buf_str(&text), &blocks);
	}
	for (size_t i = 0; i < blocks.n; i++)
		if (is_certificate(blocks.v[i]))
			strs_add(out, blocks.v[i]);
}

/* ---- what a release would keep ---- */

void certs_release(struct certs *c)
{
	strs_release(&c->rendered);
	strs_release(&c->again);
	strs_release(&c->kept);
	strs_release(&c->places);
}

void certs_add(struct certs *c, const char *place, const char *now, const char *again,
	       const char *kept)
{
	auto_strs struct strs first = STRS_INIT, second = STRS_INIT, old = STRS_INIT;

	list_blocks(now, &first);
	list_blocks(again, &second);
	list_blocks(kept, &old);
	for (size_t i = 0; i < first.n && i < second.n; i++) {
		if (strs_has(&second, first.v[i]))
			continue;
		strs_add(&c->rendered, first.v[i]);
		strs_add(&c->again, second.v[i]);
		strs_add(&c->kept, i < old.n ? old.v[i] : "");
		strs_printf(&c->places, "the %s in %s", is_certificate(first.v[i]) ? "one" : "key",
			    place);
	}
}

static char *find_due(const struct certs *c)
{
	for (size_t i = 0; i < c->kept.n; i++) {
		int64_t expires = find_expiry(c->kept.v[i]);
		char date[CLOCK_TEXT];

		if (!certs_is_due(c->kept.v[i]) || certs_is_due(c->rendered.v[i]))
			continue;
		return expires < clock_wall_ms() / 1000 ?
			       buf_text("%s has expired", c->places.v[i]) :
			       buf_text("%s expires at %s", c->places.v[i],
					clock_date(expires, date));
	}
	return nullptr;
}

static void list_names(const char *certificate, struct strs *out)
{
	auto_err struct err ignored = ERR_INIT;
	struct pki_client client;

	pki_list_names(AS_BUF(certificate), out);
	if (pki_client("", certificate, strlen(certificate), &client, &ignored) == 0)
		strs_add(out, client.user);
}

/* A name that differs in a second rendering is generated itself. */
static char *find_new_name(const struct certs *c, size_t i)
{
	auto_strs struct strs wanted = STRS_INIT, again = STRS_INIT, has = STRS_INIT;

	list_names(c->rendered.v[i], &wanted);
	list_names(c->again.v[i], &again);
	list_names(c->kept.v[i], &has);
	for (size_t n = 0; n < wanted.n; n++)
		if (strs_has(&again, wanted.v[n]) && !strs_has(&has, wanted.v[n]))
			return buf_text("%s lacks the name %s", c->places.v[i], wanted.v[n]);
	return nullptr;
}

/* Returns true if the block is the certificate, its key, or signed by it. */
static bool belongs_to(const char *block, const char *certificate)
{
	if (!is_certificate(certificate))
		return false;
	if (!is_certificate(block))
		return pki_is_key_of(AS_BUF(block), AS_BUF(certificate));
	return !strcmp(block, certificate) || pki_signed_by(AS_BUF(block), AS_BUF(certificate));
}

static bool is_new(const struct certs *c, size_t i)
{
	return !*c->kept.v[i] || !strcmp(c->kept.v[i], c->rendered.v[i]);
}

static char *find_misfit(const struct certs *c, size_t i)
{
	for (size_t j = 0; j < c->kept.n; j++) {
		if (!belongs_to(c->rendered.v[i], c->rendered.v[j]) ||
		    belongs_to(c->kept.v[i], c->kept.v[j]))
			continue;
		if (is_new(c, i) || is_new(c, j))
			return buf_text("%s is new", c->places.v[is_new(c, i) ? i : j]);
		return buf_text("%s does not fit %s", c->places.v[i], c->places.v[j]);
	}
	return nullptr;
}

char *certs_judge(const struct certs *c, bool *is_due)
{
	char *why = find_due(c);

	*is_due = why;
	for (size_t i = 0; !why && i < c->kept.n; i++)
		why = find_misfit(c, i) ?: find_new_name(c, i);
	return why;
}

/* ---- a renewal ---- */

static bool is_renewed(const struct certs *c, const char *span, size_t len)
{
	auto_free char *text = MUST(strndup(span, len));
	auto_strs struct strs blocks = STRS_INIT;

	list_blocks(text, &blocks);
	for (size_t i = 0; i < blocks.n; i++)
		for (size_t j = 0; strs_has(&c->rendered, blocks.v[i]) && j < c->rendered.n; j++)
			if (belongs_to(blocks.v[i], c->rendered.v[j]))
				return true;
	return false;
}

static size_t count_spans(const char *text)
{
	size_t count = 0;

	for (size_t len = 0; (text = find_span(text, &len)); text += len)
		count++;
	return count;
}

char *certs_renew(const struct certs *c, const char *text, const char *now)
{
	bool is_alike = count_spans(text) == count_spans(now);
	struct buf out = BUF_INIT;
	size_t len = 0, new_len = 0;

	for (const char *old; is_alike && (old = find_span(text, &len)); text = old + len) {
		now = find_span(now + new_len, &new_len);
		buf_add(&out, text, (size_t)(old - text));
		if (is_renewed(c, now, new_len))
			buf_add(&out, now, new_len);
		else
			buf_add(&out, old, len);
	}
	buf_puts(&out, text);
	return buf_detach(&out);
}

static bool has_certificate(const struct certs *c, const char *key)
{
	for (size_t i = 0; i < c->kept.n; i++)
		if (belongs_to(key, c->kept.v[i]))
			return true;
	return false;
}

bool certs_is_renewal(const struct certs *c, const char *live, const char *text)
{
	auto_strs struct strs old = STRS_INIT, new = STRS_INIT;

	list_blocks(live, &old);
	list_blocks(text, &new);
	for (size_t i = 0; i < old.n; i++) {
		const char *block = old.v[i];
		bool stays = strs_has(&new, block), is_key = !is_certificate(block);

		if (!is_key && stays && strs_has(&c->kept, block) && !strs_has(&c->rendered, block))
			return false;
		if (is_key && !stays && old.n > 1 && !has_certificate(c, block))
			return false;
	}
	return true;
}

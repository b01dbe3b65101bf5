#include "snapshot/bolt.h"

#include <stdint.h>
#include <string.h>

#define MAGIC 0xED0CDAED
#define MAX_DEPTH 32

enum { HEADER = 16, ELEMENT = 16, BUCKET = 16, META = 64 }; /* sizes in bytes */
enum { BRANCH = 1, LEAF = 2 };                              /* flags of a page */

struct meta {
	uint64_t page_size, root, pages, transaction;
};

struct walk {
	struct bolt_bytes file;
	struct meta meta;
	uint64_t bytes_left; /* pages that form a loop, or share their values, use this up */
	bolt_visit *visit;
	void *ctx;
};

/* Little-endian, as on amd64 and arm64. */
static uint64_t number(const unsigned char *at, int size)
{
	uint64_t n = 0;

	while (size-- > 0)
		n = n << 8 | at[size];
	return n;
}

/* The result's at is NULL if that part does not exist. */
static struct bolt_bytes part(struct bolt_bytes all, uint64_t from, uint64_t len)
{
	if (!all.at || from > all.len || len > all.len - from)
		return (struct bolt_bytes){ NULL, 0 };
	return (struct bolt_bytes){ all.at + from, (size_t)len };
}

static struct bolt_bytes rest(struct bolt_bytes all, uint64_t from)
{
	return part(all, from, all.len - from);
}

static uint64_t fnv1a(const unsigned char *at, size_t len)
{
	uint64_t sum = 0xcbf29ce484222325;

	while (len--)
		sum = (sum ^ *at++) * 0x100000001b3;
	return sum;
}

/* The result's page_size is 0 if the page is not valid. */
static struct meta read_meta(struct bolt_bytes file, uint64_t offset)
{
	const unsigned char *m = part(file, offset + HEADER, META).at;

	if (!m || number(m, 4) != MAGIC || number(m + 56, 8) != fnv1a(m, 56))
		return (struct meta){ 0 };
	return (struct meta){ number(m + 8, 4), number(m + 16, 8), number(m + 40, 8),
			      number(m + 48, 8) };
}

/* The first two pages take turns. */
static struct meta newest_meta(struct bolt_bytes file)
{
	struct meta first = read_meta(file, 0),
		    second = read_meta(file, first.page_size ? first.page_size : 4096);

	return second.page_size && second.transaction >= first.transaction ? second : first;
}

bool bolt_is_whole(struct bolt_bytes file)
{
	struct meta m = newest_meta(file);

	return m.page_size && m.pages <= file.len / m.page_size;
}

static struct bolt_bytes page_at(const struct walk *w, uint64_t id)
{
	return id < w->meta.pages ? rest(w->file, id * w->meta.page_size) :
				    (struct bolt_bytes){ NULL, 0 };
}

static bool spend(struct walk *w, uint64_t bytes)
{
	if (bytes > w->bytes_left)
		return false;
	w->bytes_left -= bytes;
	return true;
}

/* The position of an element's key counts from the element. */
static bool visit_leaf(struct walk *w, struct bolt_bytes element)
{
	uint64_t at = number(element.at + 4, 4), key_len = number(element.at + 8, 4);
	struct bolt_bytes value = part(element, at + key_len, number(element.at + 12, 4));

	if (!value.at || !spend(w, key_len + value.len))
		return false;
	w->visit(w->ctx, part(element, at, key_len), value);
	return true;
}

static bool walk_page(struct walk *w, struct bolt_bytes page, int depth)
{
	if (page.len < HEADER || depth > MAX_DEPTH)
		return false;
	uint64_t flags = number(page.at + 8, 2), count = number(page.at + 10, 2);

	if (!(flags & (BRANCH | LEAF)) || !part(page, HEADER, count * ELEMENT).at)
		return false;
	for (uint64_t i = 0; i < count; i++) {
		struct bolt_bytes element = rest(page, HEADER + i * ELEMENT);

		if (!spend(w, ELEMENT) || element.len < ELEMENT)
			return false;
		if (flags & LEAF ? !visit_leaf(w, element) :
				   !walk_page(w, page_at(w, number(element.at + 8, 8)), depth + 1))
			return false;
	}
	return true;
}

struct search {
	const char *name;
	struct bolt_bytes bucket;
};

static void find_bucket(void *ctx, struct bolt_bytes key, struct bolt_bytes value)
{
	struct search *s = ctx;

	if (key.at && key.len == strlen(s->name) && !memcmp(key.at, s->name, key.len))
		s->bucket = value;
}

bool bolt_each(struct bolt_bytes file, const char *bucket, bolt_visit *visit, void *ctx)
{
	struct search s = { .name = bucket };
	struct walk w = { file, newest_meta(file), file.len, find_bucket, &s };

	if (!bolt_is_whole(file) || !walk_page(&w, page_at(&w, w.meta.root), 0) ||
	    s.bucket.len < BUCKET)
		return false;
	uint64_t root = number(s.bucket.at, 8);

	w.bytes_left = file.len;
	w.visit = visit;
	w.ctx = ctx;
	/* a small bucket has its page within its entry */
	return walk_page(&w, root ? page_at(&w, root) : rest(s.bucket, BUCKET), 0);
}

/* Writes small databases of etcd: two meta pages, the root bucket, and the bucket "key" on one leaf. */
#ifndef TESTS_SNAPSHOT_DATABASE_H
#define TESTS_SNAPSHOT_DATABASE_H

#include <stdint.h>
#include <string.h>

#include <openssl/sha.h>

#include "base/buf.h"

#define DB_PAGE 4096
#define DB_SIZE (4 * DB_PAGE)

/* A change of a key; its revision is its place in the list, from 1. */
struct db_change {
	const char *key;
	const char *value; /* NULL deletes it */
	size_t len;        /* 0 for a text */
	bool expires;
};

static inline void db_number(unsigned char *at, uint64_t n, int size)
{
	for (int i = 0; i < size; i++)
		at[i] = (unsigned char)(n >> 8 * i);
}

static inline void db_meta(unsigned char *page)
{
	uint64_t sum = 0xcbf29ce484222325;

	db_number(page + 16, 0xED0CDAED, 4);
	db_number(page + 24, DB_PAGE, 4);
	db_number(page + 32, 2, 8);
	db_number(page + 56, DB_SIZE / DB_PAGE, 8);
	for (int i = 0; i < 56; i++)
		sum = (sum ^ page[16 + i]) * 0x100000001b3;
	db_number(page + 72, sum, 8);
}

/* Sets element i of a leaf. Its key and value go to *end, an offset in the page. */
static inline void db_element(unsigned char *page, size_t i, size_t *end, const void *key, size_t key_len, const struct buf *value)
{
	unsigned char *element = page + 16 + 16 * i;

	db_number(page + 8, 2, 2);
	db_number(page + 10, i + 1, 2);
	db_number(element + 4, (uint64_t)(page + *end - element), 4);
	db_number(element + 8, key_len, 4);
	db_number(element + 12, value->len, 4);
	memcpy(page + *end, key, key_len);
	memcpy(page + *end + key_len, buf_str(value), value->len);
	*end += key_len + value->len;
}

static inline void db_field(struct buf *out, int number, const char *bytes, size_t len)
{
	buf_add(out, (unsigned char[]){ number << 3 | 2, (len & 0x7f) | 0x80, len >> 7 }, 3);
	buf_add(out, bytes, len);
}

/* changes ends with one without a key. file also gets the checksum of a snapshot. */
static inline void db_write(const struct db_change *changes, unsigned char file[DB_SIZE + SHA256_DIGEST_LENGTH])
{
	const struct buf bucket = { (char[16]){ 3 }, 16, 0 };
	size_t end = 32;

	memset(file, 0, DB_SIZE);
	db_meta(file);
	db_meta(file + DB_PAGE);
	db_element(file + 2 * DB_PAGE, 0, &end, "key", 3, &bucket);
	end = 512;
	for (size_t i = 0; changes[i].key; i++) {
		const struct db_change *c = &changes[i];
		const unsigned char revision[18] = { [7] = i + 1, '_', [17] = 't' };
		auto_buf struct buf message = BUF_INIT;

		db_field(&message, 1, c->key, strlen(c->key));
		if (c->value)
			db_field(&message, 5, c->value, c->len ? c->len : strlen(c->value));
		buf_puts(&message, c->expires ? "\x30\x07" : "");
		db_element(file + 3 * DB_PAGE, i, &end, revision, c->value ? 17 : 18, &message);
	}
	SHA256(file, DB_SIZE, file + DB_SIZE);
}

#endif

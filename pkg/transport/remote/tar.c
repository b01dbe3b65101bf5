#include "remote/tar.h"

#include <assert.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#define BLOCK 512

struct header {
	char name[100], mode[8], uid[8], gid[8], size[12], mtime[12], checksum[8], type, link[100];
	char magic[6], version[2], user[32], group[32], major[8], minor[8], prefix[155], pad[12];
};
_Static_assert(sizeof(struct header) == BLOCK, "a tar header is one block");

#define NAME_MAX_LEN (sizeof(((struct header *)0)->name) - 1)
#define LONG_NAME 'L' /* GNU tar: the data is the next member's name; busybox supports it */

static size_t padding(size_t len)
{
	return (BLOCK - len % BLOCK) % BLOCK;
}

static size_t member_size(size_t len)
{
	return BLOCK + len + padding(len);
}

size_t tar_size(size_t name_len, size_t len)
{
	return member_size(len) + (name_len > NAME_MAX_LEN ? member_size(name_len + 1) : 0);
}

/* Returns the sum of all bytes. The bytes of the checksum itself count as spaces. */
static unsigned int checksum_of(const struct header *h)
{
	const unsigned char *bytes = (const unsigned char *)h;
	unsigned int sum = 0;

	for (size_t i = 0; i < BLOCK; i++) {
		bool own = i >= offsetof(struct header, checksum) &&
			   i < offsetof(struct header, type);

		sum += own ? ' ' : bytes[i];
	}
	return sum;
}

static void add_member(struct buf *tar, char type, const char *name, mode_t mode, const void *data,
		       size_t len)
{
	static const char zeros[BLOCK];
	struct header h;

	assert(len <= 077777777777);
	memset(&h, 0, sizeof(h));
	memcpy(h.name, name, strnlen(name, NAME_MAX_LEN));
	snprintf(h.mode, sizeof(h.mode), "%07o", mode & 07777);
	memcpy(h.uid, "0000000", 8);
	memcpy(h.gid, "0000000", 8);
	snprintf(h.size, sizeof(h.size), "%011lo", (unsigned long)len);
	memcpy(h.mtime, "00000000000", 12);
	h.type = type;
	memcpy(h.magic, "ustar", 6);
	memcpy(h.version, "00", 2);
	snprintf(h.checksum, sizeof(h.checksum), "%06o", checksum_of(&h) & 0777777);
	h.checksum[7] = ' ';
	buf_add(tar, &h, sizeof(h));
	buf_add(tar, data, len);
	buf_add(tar, zeros, padding(len));
}

void tar_add(struct buf *tar, const char *name, mode_t mode, const void *data, size_t len)
{
	if (strlen(name) > NAME_MAX_LEN)
		add_member(tar, LONG_NAME, "././@LongLink", 0600, name, strlen(name) + 1);
	add_member(tar, '0', name, mode, data, len);
}

void tar_end(struct buf *tar)
{
	static const char zeros[TAR_SIZE_END];

	buf_add(tar, zeros, sizeof(zeros));
}

#define FIELD(text) (int)sizeof(text), text /* for %.*s */

void tar_read(const struct buf *tar, const char *ending, struct buf *out)
{
	auto_free char *long_name = nullptr;

	for (size_t at = 0, len; at + BLOCK <= tar->len; at += member_size(len)) {
		const struct header *h = (const struct header *)(tar->data + at);
		auto_free char *name = TAKE(long_name) ?:
					       buf_text("/%.*s%s%.*s", FIELD(h->prefix),
							*h->prefix ? "/" : "", FIELD(h->name));
		size_t name_len = strlen(name), n = strlen(ending);

		len = strtoul(h->size, NULL, 8);
		if (len > tar->len - at - BLOCK)
			return;
		if (h->type == LONG_NAME) {
			long_name = buf_text("/%.*s", (int)len, (const char *)(h + 1));
		} else if (name_len >= n && !strcmp(name + name_len - n, ending)) {
			buf_add(out, h + 1, len);
			return;
		}
	}
}

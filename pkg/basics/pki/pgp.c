#include "pki/pgp.h"

#include <stdint.h>
#include <stdio.h>

#include <openssl/evp.h>

#include "pki/pki.h"
#include <openssl/sha.h>

#define BEGIN "-----BEGIN PGP PUBLIC KEY BLOCK-----"
#define END "-----END PGP PUBLIC KEY BLOCK-----"

enum { SIGNATURE = 2, PUBLIC_KEY = 6, TRUST = 12, USER = 13, SUBKEY = 14, ATTRIBUTE = 17 };
enum { MADE = 2, KEY_LASTS = 9, ISSUER = 16 }; /* in a signature */

/* Leaves out each block's headers and checksum. */
static int remove_armor(const char *text, struct buf *out)
{
	auto_free char *copy = MUST(strdup(text));
	auto_buf struct buf block = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;
	bool is_inside = false;

	for (char *rest = copy, *line; (line = strsep(&rest, "\r\n"));)
		if (strstr(line, BEGIN)) {
			is_inside = true;
			buf_clear(&block);
		} else if (is_inside && strstr(line, END)) {
			is_inside = false;
			if (pki_base64_decode(buf_str(&block), block.len, out, &ignored) < 0)
				return -1;
		} else if (*line != '=' && !strchr(line, ':')) {
			line += strspn(line, " \t");
			buf_add(&block, line, strcspn(line, " \t"));
		}
	return 0;
}

static void add_armor(const unsigned char *data, size_t len, struct buf *out)
{
	uint32_t crc = 0xb704ce;

	buf_puts(out, BEGIN "\n");
	for (size_t at = 0; at < len; at += 48) {
		buf_puts(out, "\n");
		pki_base64_encode(data + at, len - at < 48 ? len - at : 48, out);
	}
	for (size_t i = 0; i < len; i++) {
		crc ^= (uint32_t)data[i] << 16;
		for (int bit = 0; bit < 8; bit++)
			crc = crc << 1 ^ (crc & 0x800000 ? 0x1864cfb : 0);
	}
	buf_puts(out, "\n=");
	pki_base64_encode((unsigned char[]){ (uint8_t)(crc >> 16), (uint8_t)(crc >> 8),
					     (uint8_t)crc },
			  3, out);
	buf_puts(out, "\n" END);
}

/* What is left to read. After the end, at is NULL, and numbers are 0. */
struct bytes {
	const unsigned char *at;
	size_t len;
};

static struct bytes take(struct bytes *b, size_t len)
{
	struct bytes part = { b->at, len };

	if (!b->at || len > b->len)
		return *b = (struct bytes){ NULL, 0 };
	*b = (struct bytes){ b->at + len, b->len - len };
	return part;
}

static uint32_t take_number(struct bytes *b, size_t size)
{
	struct bytes part = take(b, size);
	uint32_t n = 0;

	for (size_t i = 0; i < part.len; i++)
		n = n << 8 | part.at[i];
	return n;
}

static size_t take_length(struct bytes *b)
{
	uint32_t first = take_number(b, 1);

	if (first == 255)
		return take_number(b, 4);
	return first < 192 ? first : ((first - 192) << 8) + take_number(b, 1) + 192;
}

/* Returns the packet's type, or -1. Refuses lengths in pieces and without an end, which keys do not
 * have. */
static int take_packet(struct bytes *b, struct bytes *body)
{
	uint32_t head = take_number(b, 1);
	bool is_new = head & 0x40;

	if (!(head & 0x80) || (is_new ? b->len && *b->at >= 224 && *b->at < 255 : (head & 3) == 3))
		return -1;
	*body = take(b, is_new ? take_length(b) : take_number(b, 1u << (head & 3)));
	return !body->at ? -1 : (int)(is_new ? head & 0x3f : head >> 2 & 0xf);
}

/* A primary key, and the newest signature by which it sets its end. */
struct primary {
	unsigned char sum[SHA_DIGEST_LENGTH];
	uint32_t made, signed_at, lasts;
	bool is_version_4;
};

static struct primary read_primary(struct bytes body)
{
	auto_buf struct buf hashed = BUF_INIT;
	struct primary p = { 0 };

	buf_add(&hashed, (unsigned char[]){ 0x99, (uint8_t)(body.len >> 8), (uint8_t)body.len }, 3);
	buf_add(&hashed, body.at, body.len);
	SHA1((const unsigned char *)hashed.data, hashed.len, p.sum);
	p.is_version_4 = take_number(&body, 1) == 4 && body.len < 0xffff;
	p.made = take_number(&body, 4);
	return p;
}

static void read_signature(struct bytes body, struct primary *p)
{
	uint32_t version = take_number(&body, 1), type = take_number(&body, 1), made = 0, lasts = 0;
	bool is_own = true;

	take(&body, 2); /* algorithms */
	for (int area = 0; area < 2; area++)
		for (struct bytes all = take(&body, take_number(&body, 2)); all.len;) {
			struct bytes field = take(&all, take_length(&all));
			uint32_t kind = take_number(&field, 1) & 0x7f;

			made = kind == MADE ? take_number(&field, 4) : made;
			lasts = kind == KEY_LASTS ? take_number(&field, 4) : lasts;
			if (kind == ISSUER && field.len == 8)
				is_own = !memcmp(field.at, p->sum + sizeof(p->sum) - 8, 8);
		}
	if (version == 4 && is_own && ((type >= 0x10 && type <= 0x13) || type == 0x1f) &&
	    made >= p->signed_at)
		p->signed_at = made, p->lasts = lasts;
}

static void add_primary(const struct primary *p, struct pgp_key *key)
{
	time_t end = p->lasts ? (time_t)p->made + p->lasts : 0;

	for (size_t i = 0; !key->count && p->is_version_4 && i < sizeof(p->sum); i++)
		snprintf(key->fingerprint + 2 * i, 3, "%02X", p->sum[i]);
	if (!key->count++ || !end || (key->expires && end > key->expires))
		key->expires = end;
}

static int read_packets(struct bytes all, struct pgp_key *key)
{
	struct bytes body;
	struct primary p;

	if (take_packet(&all, &body) != PUBLIC_KEY)
		return -1;
	for (p = read_primary(body); all.len;)
		switch (take_packet(&all, &body)) {
		case PUBLIC_KEY:
			add_primary(&p, key);
			p = read_primary(body);
			break;
		case SIGNATURE: read_signature(body, &p); break;
		case SUBKEY: key->subkeys++; break;
		case TRUST:
		case USER:
		case ATTRIBUTE: break;
		default: return -1;
		}
	add_primary(&p, key);
	return 0;
}

int pgp_read(const struct buf *data, struct pgp_key *key, struct buf *armored)
{
	auto_buf struct buf plain = BUF_INIT;
	bool has_armor = strstr(buf_str(data), BEGIN);

	*key = (struct pgp_key){ 0 };
	if (has_armor && remove_armor(data->data, &plain) < 0)
		return -1;
	const struct buf *packets = has_armor ? &plain : data;
	const struct bytes all = { (const unsigned char *)buf_str(packets), packets->len };

	if (read_packets(all, key) < 0)
		return -1;
	add_armor(all.at, all.len, armored);
	return 0;
}

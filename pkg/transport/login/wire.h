/* Reads and writes the encoding of keys, signatures and agent messages (RFC 4251, section 5). */
#ifndef LOGIN_WIRE_H
#define LOGIN_WIRE_H

#include <stdint.h>

#include "base/buf.h"

/* A position in a message. Reading past the end sets bad; later reads return 0 or "". */
struct wire {
	const char *at;
	size_t left;
	bool bad;
};

struct wire_string {
	const char *data; /* points into the message */
	size_t len;
};

struct wire wire_from(const void *data, size_t len);
unsigned char wire_byte(struct wire *w);
uint32_t wire_u32(struct wire *w);
struct wire_string wire_string(struct wire *w);
bool wire_is(struct wire_string s, const char *text);

void wire_add_u32(struct buf *b, uint32_t n);
void wire_add_string(struct buf *b, const void *data, size_t len);
void wire_add_text(struct buf *b, const char *text);

#endif

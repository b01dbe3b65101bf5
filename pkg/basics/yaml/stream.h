/* Shared by the files of this module. */
#ifndef YAML_STREAM_H
#define YAML_STREAM_H

#include <stdarg.h>

#include "yaml/yaml.h"

struct arena {
	struct arena_block *blocks; /* newest first */
};

/* Returns zeroed memory, valid until arena_release, which wipes it. Objects are aligned only if the
 * arena holds nothing but objects of their type. */
void *arena_alloc(struct arena *a, size_t len);
bool arena_has(const struct arena *a, const void *object);
void arena_release(struct arena *a);

struct yaml_doc {
	struct yaml_node *root;
	size_t content;      /* byte after "---", or the document's first byte */
	size_t end;          /* byte of the next "---" or "...", or the text's length */
	bool explicit_start; /* has a "---" */
};

struct yaml_stream {
	char *name;
	char *text;
	size_t len;
	struct yaml_doc *docs;
	size_t ndocs;
	struct arena nodes, texts;
	struct yaml_stream *attached; /* the first of a list: yaml/overlay.h */
};

/* Appends the comments of a document that lies between two bytes, each with a line end. Reserves
 * all memory first. */
void comments_of_document(const struct yaml_stream *s, const struct yaml_doc *d, size_t start,
			  size_t end, struct buf *out);

/* Returns true if the text may end after this node without a line end. Not for a block scalar,
 * whose value would change. n may be NULL. */
bool yaml_may_end_text(const struct yaml_stream *s, const struct yaml_node *n);

/* A position in the text, for messages. line and column count from 1. */
struct place {
	const char *name, *text;
	size_t len;
	size_t byte;
	int line, column;
};

#define YAML_TEXT_MAX (64u << 20) /* keeps offsets and columns far below the limits of int */
#define YAML_NODES_MAX 500000u
#define YAML_DOCUMENTS_MAX 10000

/* Returns the line and column of a byte. Scans the text from its start. */
struct place text_place(const char *name, const char *text, size_t len, size_t byte);

/* Checks that the text is UTF-8 without control characters, and has few directives (libyaml's cost
 * is quadratic in %TAG lines). libyaml's reader accepts every text that passes. */
int text_check(const char *name, const char *text, size_t len, struct err *err) MUST_CHECK;

/* Appends a line of the text with its secrets masked. Sets *caret to where the byte at offset at
 * appears in out. */
void secret_mask_line(const char *text, size_t len, size_t line_start, size_t line_end, size_t at,
		      struct buf *out, size_t *caret);

#define NO_BREAK "\xc2\xa0"
#define NO_BREAK_MESSAGE "a no-break space (U+00A0), as web pages have; replace it with a space"

int yaml_place_error(const struct place *at, struct err *err, const char *fmt, ...) PRINTF(3, 4);

#endif

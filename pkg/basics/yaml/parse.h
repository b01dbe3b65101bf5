/* The state of the parser. */
#ifndef YAML_PARSE_H
#define YAML_PARSE_H

#include <yaml.h>

#include "yaml/stream.h"

#define TEMPLATE_MESSAGE "this is a template, not YAML; render it first"
#define EXPANDED_MAX 1000000u /* total number of values that aliases may expand to */

struct anchor {
	const char *name; /* in the stream's arena; NULL if the slot is free */
	struct yaml_node *node;
	unsigned document;
};

struct parse {
	struct yaml_stream *s;
	const struct yaml_limits *limits;
	struct err *err;
	yaml_parser_t lib;
	size_t characters;        /* in the text */
	size_t at_index, at_byte; /* one position, in characters and in bytes */
	struct yaml_doc *doc;
	struct yaml_node *open; /* innermost open collection */
	struct yaml_node *key;  /* waiting for its value */
	unsigned depth;         /* open collections */
	uint64_t nodes, expanded;
	struct anchor *anchors; /* hash table; its size is a power of two */
	size_t nanchors, anchors_size;
};

/* Sets an anchor. Later aliases refer to the node that was set last. */
void yaml_anchors_set(struct parse *p, const char *name, struct yaml_node *n);
struct yaml_node *yaml_anchors_get(const struct parse *p, const char *name);
void yaml_anchors_release(struct parse *p);

/* Returns the byte of a libyaml mark, which counts characters without the byte order mark. Walks
 * from the mark before it, because successive marks are close together. */
size_t yaml_byte_of(struct parse *p, size_t index);
struct place yaml_mark_place(struct parse *p, const yaml_mark_t *mark);

/* Describes libyaml's error in err, at the place that helps most. Returns -1. */
int yaml_syntax_error(struct parse *p);

/* Moves the end of a block scalar to its last line, before the line end. libyaml sets it behind the
 * blank lines that follow. They stay if "keep" (|+) makes them part of the value. */
void yaml_trim_block_scalar(struct parse *p, struct yaml_node *n);

/* Returns true if "?" introduces the key n. */
bool yaml_is_explicit_key(const struct parse *p, const struct yaml_node *n);

/* After a "? key" without a value, libyaml reports an empty value at the next token. Moves it to
 * the key. */
void yaml_place_missing_value(const struct parse *p, struct yaml_node *n);

/* Fails if a key appears twice in the map. */
int yaml_check_duplicate(struct parse *p, const struct yaml_node *map) MUST_CHECK;

#endif

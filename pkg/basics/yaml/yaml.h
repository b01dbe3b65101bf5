/*
 * A YAML stream: its text, and a tree of nodes that point into it.
 *
 * Every node knows its bytes in the text, so errors can show the line, and edits replace only what
 * changes. Duplicate keys, invalid UTF-8, and nesting or size beyond the limits are errors with
 * file:line:column, the line and a caret.
 */
#ifndef YAML_YAML_H
#define YAML_YAML_H

#include <stdint.h>

#include "base/buf.h"

enum yaml_type { YAML_SCALAR, YAML_MAP, YAML_SEQ };

/* An alias (*x) is a separate node with the type, value and items of the anchored node. The items'
 * parent is the anchored node, not the alias. */
struct yaml_node {
	enum yaml_type type : 8;
	bool plain : 1;          /* a scalar without quotes, whose text decides its type */
	bool flow : 1;           /* a map or list in { } or [ ] */
	bool anchored : 1;       /* has an &anchor */
	bool tagged : 1;         /* has a !tag */
	bool odd_tag : 1;        /* ... other than !!str, !!map, !!seq, !!null, !!bool, !!int,
				  * !!float */
	bool explicit_key : 1;   /* a key written as "? key"; such maps cannot be edited */
	bool merge : 1;          /* the value of a << key, whose entries also belong to the map */
	uint16_t height;         /* levels below it, following aliases */
	uint32_t weight;         /* nodes with itself, following aliases; see weigh() */
	int line, column;        /* of start, from 1; column in characters */
	uint32_t start, end;     /* its bytes, with quotes, brackets, anchor and tag; a block
				  * collection ends with its last leaf */
	uint32_t len;            /* of value */
	const char *value;       /* a scalar's decoded text, NUL-terminated; else NULL */
	struct yaml_node *key;   /* in a map: the key of this value */
	struct yaml_node *child; /* first item of a map or list */
	struct yaml_node *last;  /* last item */
	struct yaml_node *next;  /* next item */
	struct yaml_node *parent;
	struct yaml_node *alias; /* the anchored node if this is an alias, else NULL */
};

struct yaml_limits {
	size_t bytes;    /* of text */
	unsigned depth;  /* of nesting */
	unsigned nodes;  /* keys and values; 0 means 500,000, which need less than 64 MiB */
	bool plain_only; /* reject anchors, aliases, merge keys and tags; for hactl.yaml */
};

struct yaml_stream;

/* Parses a copy of the text, with at most 10,000 documents. name is for messages ("hactl.yaml").
 * yaml_stream_free frees the result. */
struct yaml_stream *yaml_parse(const char *name, const char *text, size_t len,
			       const struct yaml_limits *limits, struct err *err) MUST_CHECK;
/* Also wipes the text. Not named yaml_free, because libyaml exports that name. */
void yaml_stream_free(struct yaml_stream *s);
static inline void auto_yaml_(struct yaml_stream **s)
{
	yaml_stream_free(*s);
}
#define auto_yaml AUTO(auto_yaml_)

/* The documents in file order. The root of a document without content is NULL. */
size_t yaml_count(const struct yaml_stream *s);
struct yaml_node *yaml_root(const struct yaml_stream *s, size_t doc);

/* Returns the name given to yaml_parse. Borrowed. */
const char *yaml_name(const struct yaml_stream *s);

/* Returns the text with any byte order mark, and sets its length. Borrowed. */
const char *yaml_text(const struct yaml_stream *s, size_t *len);

/* Returns the value of a key, also from merged maps. NULL if there is none or map is not a map. */
struct yaml_node *yaml_get(const struct yaml_node *map, const char *key);

/* Returns the value at a path of keys ("networking.podSubnet") below a map, or NULL. */
struct yaml_node *yaml_find(const struct yaml_node *map, const char *path);

/* Returns true for NULL, an empty value, and a plain ~ or null. Inline, so that compilers and
 * analyzers know that a node is not NULL if this returns false. */
bool yaml_says_null(const struct yaml_node *n); /* n is not NULL */
static inline bool yaml_is_null(const struct yaml_node *n)
{
	return !n || yaml_says_null(n);
}

/* Read a plain scalar as kubeadm's parser (go-yaml) does, with the types of YAML 1.1. */
int yaml_bool(const struct yaml_node *n, bool *value); /* -1 if it is not a boolean */
int yaml_int(const struct yaml_node *n, long *value);
bool yaml_is_string(const struct yaml_node *n); /* a scalar of no other type */

/* Returns the type in words: "a map", "a list", "a string", "a number", "true or false", "null". */
const char *yaml_describe(const struct yaml_node *n);

/* Sets ERR_CONFIG to "name:line:column: message", the line, and a caret under the node's first
 * character. Cuts the line at 200 characters, masks secrets in it, and makes control characters
 * visible, also in the message. at may be NULL for the start of the text. Returns -1. */
int yaml_error(const struct yaml_stream *s, const struct yaml_node *at, struct err *err,
	       const char *fmt, ...) PRINTF(4, 5);

/* Appends the text with "***" for the values of secret keys, bootstrap tokens and certificate keys.
 * Works with any text, valid YAML or not. When in doubt, it masks too much. */
void yaml_mask_secrets(const char *text, size_t len, struct buf *out);

/* Appends "name:line:column: message" without the line, for warnings. */
void yaml_notice(const struct yaml_stream *s, const struct yaml_node *at, struct buf *out,
		 const char *fmt, ...) PRINTF(4, 5);

/* Returns "a: {b: ...}" for the path "a.b", or NULL if it has no dot or is long. The caller frees
 * it. */
char *yaml_nest(const char *path);
#define YAML_NOT_NESTED "unknown field '%s', which is a path; write '%s'"

#endif

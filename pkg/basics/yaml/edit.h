/*
 * Edits a stream as text: replaces parts of it, and keeps everything else byte for byte, including
 * comments, quotes, line ends, a byte order mark and a missing last newline.
 *
 * All edits in a struct yaml_edit refer to the stream as it was parsed, and are applied together.
 * An edit that depends on another one needs the result parsed again.
 */
#ifndef YAML_EDIT_H
#define YAML_EDIT_H

#include "yaml/yaml.h"

struct yaml_splice {
	size_t start, end; /* the bytes to replace */
	char *text;        /* the new text */
	size_t len, order;
};

struct yaml_edit {
	struct yaml_splice *splices;
	size_t n, cap;
	bool open_end; /* the end of the text was removed, and it had no line end */
};

#define YAML_EDIT_INIT { NULL, 0, 0, false }

/* Also wipes the texts. */
void yaml_edit_release(struct yaml_edit *e);
#define auto_yaml_edit AUTO(yaml_edit_release)

/* Replaces [start, end) with a copy of text. Splices may touch but must not overlap. Insertions at
 * the same byte keep their order. */
void yaml_edit_splice(struct yaml_edit *e, size_t start, size_t end, const char *text);

/* Appends the edited text to out. Reserves all memory first, to leave no copies of secrets. */
void yaml_edit_apply(const struct yaml_stream *s, struct yaml_edit *e, struct buf *out);

/* Removes an entry from a map. Its comments stay unless with_comment is set; a comment on the same
 * line moves to a separate line. A map that loses its only entry becomes {}. */
void yaml_edit_remove(struct yaml_edit *e, const struct yaml_stream *s,
		      const struct yaml_node *value, bool with_comment);

/* Returns the comment after a value on its line, with the "#". NULL if there is none. Not
 * NUL-terminated. */
const char *yaml_comment_behind(const struct yaml_stream *s, const struct yaml_node *n,
				size_t *len);

/* Returns the comment lines directly above an entry of a block-style map, with their line ends, as
 * far as they are indented like its key. NULL if there are none. Not NUL-terminated. */
const char *yaml_comment_above(const struct yaml_stream *s, const struct yaml_node *n, size_t *len);

/* Appends the comments between an entry's key and the end of its value, each followed by end. */
void yaml_comments_inside(const struct yaml_stream *s, const struct yaml_node *value,
			  const char *end, struct buf *out);

/* Does the same for text that replaces the entry: adds a line end and the key's indentation to
 * each. */
void yaml_keep_comments(const struct yaml_stream *s, const struct yaml_node *value,
			struct buf *out);

/* A value to write. Set exactly one field, and above if needed. */
struct yaml_new {
	const char *string;         /* quoted if needed */
	const char *raw;            /* one line of YAML, also valid in flow style; may have a
				     * comment only in a block-style map */
	const char *const *strings; /* a list; ends with NULL */
	const char *const *pairs;   /* a list with one map: key, string, key, string, NULL */
	const char *above;          /* comment lines to put above the key, each with "\n"; only for
				     * a new entry of a block-style map */
};

/* Sets the value at a path below a map. Replaces an existing value, or inserts what is missing with
 * the file's indentation and in the style of the map (block, flow or JSON). Fails if the path leads
 * through an alias, a merge key or a value that is not a map. */
int yaml_edit_set(struct yaml_edit *e, const struct yaml_stream *s, const struct yaml_node *map,
		  const char *path, const struct yaml_new *value, struct err *err) MUST_CHECK;

/* Appends value's strings or pairs to the list at a path. Creates a missing list. */
int yaml_edit_append(struct yaml_edit *e, const struct yaml_stream *s, const struct yaml_node *map,
		     const char *path, const struct yaml_new *value, struct err *err) MUST_CHECK;

/* Appends a document. text has "\n" line ends and no "---". */
void yaml_edit_append_document(struct yaml_edit *e, const struct yaml_stream *s, const char *text);

/* Removes a document and the "---" before it. With keep_comments its comments stay, and the same
 * edit must not remove another document. */
void yaml_edit_remove_document(struct yaml_edit *e, const struct yaml_stream *s, size_t doc,
			       bool keep_comments);

/* Puts every "---" on a separate line, and removes those of documents without content but keeps
 * their comments. kubeadm 1.20 does not see "--- # comment" as the end of a document, and rejects
 * documents that contain only comments. */
void yaml_edit_split_documents(struct yaml_edit *e, const struct yaml_stream *s);

/* Appends a scalar that reads back as string. json: always in double quotes. */
void yaml_quote(struct buf *out, const char *string, bool json);

/* Returns the start of a node's content, after its anchor and tag. */
size_t yaml_content_start(const struct yaml_stream *s, const struct yaml_node *n);

/* Returns the start of the line that contains a byte. */
size_t yaml_line_start(const struct yaml_stream *s, size_t at);

/* Returns the line end of the file: "\n" or "\r\n". */
const char *yaml_line_end(const struct yaml_stream *s);

#endif

/*
 * Reads known_hosts files as described in sshd(8): hashed names, ports, patterns, negation and
 * @revoked. libssh2's reader ignores @revoked and patterns, and stops at the first malformed line.
 * This one skips and reports such lines. OpenSSH checks host certificates.
 */
#ifndef LOGIN_KNOWN_HOSTS_H
#define LOGIN_KNOWN_HOSTS_H

#include "base/buf.h"
#include "base/strs.h"

/* Parsed when it is read. After that, any number of threads can search it. */
struct known_hosts {
	struct known_file {
		char *path;
		struct buf text, keys; /* keys: decoded */
	} **files;
	size_t n;
	struct known_line *lines;
	size_t nlines;
};
#define KNOWN_HOSTS_INIT { NULL, 0, NULL, 0 }

/* The names that known_hosts may list a host by. */
struct known_names {
	struct strs exact; /* "host" or "[host]:port" */
	struct strs plain; /* "host" if the port is not 22; only for revoked keys */
};
#define KNOWN_NAMES_INIT { STRS_INIT, STRS_INIT }

enum known_verdict {
	KNOWN_NOT_FOUND,  /* in ascending order: the highest verdict of all lines counts */
	KNOWN_OTHER_TYPE, /* only keys of other types are known */
	KNOWN_CHANGED,    /* another key of this type is known */
	KNOWN_MATCH,
	KNOWN_REVOKED,
};

struct known_result {
	enum known_verdict verdict;
	struct buf place;     /* "file:line" that decided; not set for KNOWN_NOT_FOUND */
	struct buf malformed; /* "file:line" of the first malformed line, or empty */
};

/* A missing file counts as empty. */
int known_hosts_read(struct known_hosts *k, const char *const *paths, struct err *err) MUST_CHECK;
void known_hosts_add_text(struct known_hosts *k, const char *path, const char *text);
void known_hosts_release(struct known_hosts *k);

/* names: a hash or a list of patterns. name: in lower case. */
bool known_name_matches(const char *names, size_t len, const char *name);
void known_names_add(struct known_names *names, const char *host, int port);
void known_names_release(struct known_names *names);

/* key: the public key in wire format, which starts with its type. */
void known_hosts_check(const struct known_hosts *k, const struct known_names *names,
		       const char *key, size_t len, struct known_result *res);
void known_result_release(struct known_result *res);

/* Adds the types of the host's known keys. Returns true if a @cert-authority may sign its key. */
bool known_hosts_types(const struct known_hosts *k, const struct known_names *names,
		       struct strs *types);

/* Appends the host's known keys, or only revoked ones, as known_hosts lines for a single name. */
void known_hosts_lines(const struct known_hosts *k, const struct known_names *names,
		       const char *name, bool revoked_only, struct buf *out);

/* Appends the line that adds a key to known_hosts, without a newline. */
void known_hosts_line(const struct known_names *names, const char *key, size_t len,
		      struct buf *out);

/* Appends a line in one write. Creates the file with mode 0600 and its directory with mode 0700. */
int known_hosts_append(const char *path, const char *line, struct err *err) MUST_CHECK;

#endif

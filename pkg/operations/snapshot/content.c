#include "snapshot/content.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "snapshot/bolt.h"

/* In the bucket "key", etcd has each change under its revision: 8 bytes, big-endian, '_', 8 more,
 * and 't' for a deletion. The value is a KeyValue of mvccpb/kv.proto. */
enum { REVISION = 8, DELETION = 18 };
enum { KEY = 1, VALUE = 5, LEASE = 6 };

#define MANAGERS_LEASE "/registry/leases/kube-system/kube-controller-manager"
#define AUTHORITIES "/registry/configmaps/kube-system/extension-apiserver-authentication"

struct change {
	struct bolt_bytes key, value;
	uint64_t revision;
	bool deletes, expires;
};

struct changes {
	struct change *v;
	size_t n;
};

static void unmap(struct bolt_bytes *file)
{
	if (file->at)
		munmap((void *)file->at, file->len);
}
#define auto_unmap AUTO(unmap)

static struct bolt_bytes map(int fd)
{
	struct stat st;
	void *at = fstat(fd, &st) < 0 ?
			   MAP_FAILED :
			   mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0);

	return at == MAP_FAILED ? (struct bolt_bytes){ NULL, 0 } :
				  (struct bolt_bytes){ at, (size_t)st.st_size };
}

bool snapshot_is_database(int fd)
{
	auto_unmap struct bolt_bytes file = map(fd);

	return bolt_is_whole(file);
}

static struct bolt_bytes take(struct bolt_bytes *from, uint64_t len)
{
	struct bolt_bytes first = { from->at, len < from->len ? (size_t)len : from->len };

	from->at += first.len;
	from->len -= first.len;
	return first;
}

static uint64_t take_varint(struct bolt_bytes *from)
{
	uint64_t n = 0;

	for (int shift = 0; from->len && shift < 64; shift += 7) {
		unsigned char byte = *take(from, 1).at;

		n |= (uint64_t)(byte & 0x7f) << shift;
		if (byte < 0x80)
			break;
	}
	return n;
}

/* Its fields are numbers (wire type 0) or bytes (2). */
static void read_fields(struct bolt_bytes message, struct change *c)
{
	while (message.len) {
		uint64_t tag = take_varint(&message), n = take_varint(&message);
		struct bolt_bytes bytes = take(&message, tag & 2 ? n : 0);

		if (tag >> 3 == KEY)
			c->key = bytes;
		else if (tag >> 3 == VALUE)
			c->value = bytes;
		else if (tag >> 3 == LEASE)
			c->expires = n;
	}
}

static void add_change(void *ctx, struct bolt_bytes revision, struct bolt_bytes message)
{
	struct changes *l = ctx;
	struct change c = { { message.at, 0 },
			    { message.at, 0 },
			    .deletes = revision.len == DELETION };

	for (size_t i = 0; i < REVISION && i < revision.len; i++)
		c.revision = c.revision << 8 | revision.at[i];
	read_fields(message, &c);
	if ((l->n & (l->n - 1)) == 0)
		l->v = MUST(reallocarray(l->v, l->n ? 2 * l->n : 1, sizeof(*l->v)));
	l->v[l->n++] = c;
}

static int compare_keys(struct bolt_bytes a, struct bolt_bytes b)
{
	return a.len != b.len ? (a.len < b.len ? -1 : 1) : memcmp(a.at, b.at, a.len);
}

static int by_key_and_revision(const void *a, const void *b)
{
	const struct change *x = a, *y = b;
	int order = compare_keys(x->key, y->key);

	return order ? order : (x->revision > y->revision) - (x->revision < y->revision);
}

static bool skip(struct bolt_bytes *from, const char *prefix)
{
	size_t len = strlen(prefix);

	return from->len >= len && !memcmp(from->at, prefix, len) && take(from, len).at;
}

/* Returns the text before the next of these characters, at most 253 bytes, and skips that
 * character. The caller frees it. */
static char *take_word(struct bolt_bytes *from, const char *ends)
{
	size_t len = 0;

	while (len < from->len && len < 253 && !strchr(ends, from->at[len]))
		len++;
	return MUST(strndup((const char *)take(from, len + 1).at, len));
}

/* data follows "k8s:enc:" in "k8s:enc:aescbc:v1:key1:...". */
static void note_encrypted(struct snapshot_content *out, struct bolt_bytes key,
			   struct bolt_bytes data)
{
	auto_free char *provider = take_word(&data, ":");

	free(take_word(&data, ":"));
	auto_free char *name = take_word(&data, ":");
	struct snapshot_sample *s = out->samples;

	for (; s < out->samples + out->nsamples; s++)
		if (!strcmp(s->provider, provider) && !strcmp(s->name, name))
			return;
	if (out->nsamples == SNAPSHOT_MAX_SAMPLES)
		return;
	out->nsamples++;
	*s = (struct snapshot_sample){ TAKE(provider), TAKE(name),
				       MUST(strndup((const char *)key.at, key.len)), BUF_INIT };
	buf_add(&s->data, data.at, data.len);
}

static char *find_version(struct bolt_bytes config_map)
{
	static const char field[] = "\nkubernetesVersion: ";
	const unsigned char *at = memmem(config_map.at, config_map.len, field, strlen(field));

	if (!at)
		return NULL;
	take(&config_map, (size_t)(at - config_map.at) + strlen(field));
	return take_word(&config_map, "\n");
}

/* A UID is the first text with this form, in protobuf as in JSON. */
static uint32_t find_id(struct bolt_bytes object)
{
	char uid[36 + 1] = "";

	for (; object.len >= sizeof(uid) - 1; take(&object, 1)) {
		memcpy(uid, object.at, sizeof(uid) - 1);
		if (strspn(uid, "0123456789abcdef-") == sizeof(uid) - 1 &&
		    strchr(uid, '-') == uid + 8)
			return (uint32_t)strtoul(uid, NULL, 16);
	}
	return 0;
}

/* Returns a field of a message of protobuf, or nothing. */
static struct bolt_bytes find_field(struct bolt_bytes message, uint64_t number)
{
	while (message.len) {
		uint64_t tag = take_varint(&message), n = take_varint(&message);
		struct bolt_bytes bytes = take(&message, tag & 2 ? n : 0);

		if (tag >> 3 == number)
			return bytes;
	}
	return message;
}

/* Kubelets and managers renew their Leases every few seconds. A file's own time changes with each
 * copy. */
static int64_t find_renewal(struct bolt_bytes lease)
{
	enum { RAW = 2, SPEC = 2, RENEW_TIME = 4 };

	if (!skip(&lease, "k8s") || !take(&lease, 1).len)
		return 0;
	struct bolt_bytes time = find_field(find_field(find_field(lease, RAW), SPEC), RENEW_TIME);

	return skip(&time, "\x08") ? (int64_t)(take_varint(&time) & UINT32_MAX) : 0;
}

static void note_object(void *ctx, const struct change *c)
{
	struct snapshot_content *out = ctx;
	struct bolt_bytes key = c->key, value = c->value;

	if (skip(&value, "k8s:enc:"))
		note_encrypted(out, c->key, value);
	else if (skip(&key, "/registry/secrets/"))
		out->plain_secrets = true;
	else if (skip(&key, "/registry/configmaps/kube-system/kubeadm-config") && !key.len)
		out->version = find_version(value);
	else if (skip(&key, "/registry/namespaces/kube-system") && !key.len)
		out->id = find_id(value);
	else if (skip(&key, "/registry/leases/kube-node-lease/") || skip(&key, MANAGERS_LEASE))
		out->time = MAX(out->time, find_renewal(value));
	else if (skip(&key, AUTHORITIES) && !key.len)
		buf_add(&out->authorities, value.at, value.len);
	if (c->expires || c->revision <= out->witness_revision)
		return;
	free(out->witness);
	out->witness = MUST(strndup((const char *)c->key.at, c->key.len));
	out->witness_revision = c->revision;
}

/* Returns the revision of the last change, or 0 if the file cannot be read. */
static uint64_t each_object(int fd, void (*visit)(void *ctx, const struct change *c), void *ctx)
{
	auto_unmap struct bolt_bytes file = map(fd);
	struct changes l = { NULL, 0 };
	bool whole = bolt_each(file, "key", add_change, &l) && l.n;
	uint64_t revision = whole ? l.v[l.n - 1].revision : 0;

	if (whole)
		qsort(l.v, l.n, sizeof(*l.v), by_key_and_revision);
	for (size_t i = 0; revision && i < l.n; i++)
		if (!l.v[i].deletes && (i + 1 == l.n || compare_keys(l.v[i].key, l.v[i + 1].key)))
			visit(ctx, &l.v[i]);
	free(l.v);
	return revision;
}

bool snapshot_read(int fd, struct snapshot_content *out)
{
	*out = (struct snapshot_content){};
	out->revision = each_object(fd, note_object, out);
	return out->revision;
}

struct key_walk {
	snapshot_visit *visit;
	void *ctx;
};

static void pass_key(void *ctx, const struct change *c)
{
	const struct key_walk *w = ctx;
	auto_free char *key = MUST(strndup((const char *)c->key.at, c->key.len));

	w->visit(w->ctx, key, c->revision);
}

bool snapshot_each_key(int fd, snapshot_visit *visit, void *ctx)
{
	return each_object(fd, pass_key, &(struct key_walk){ visit, ctx });
}

void snapshot_content_release(struct snapshot_content *c)
{
	for (size_t i = 0; i < c->nsamples; i++) {
		free(c->samples[i].provider);
		free(c->samples[i].name);
		free(c->samples[i].key);
		buf_release(&c->samples[i].data);
	}
	buf_release(&c->authorities);
	free(c->witness);
	free(c->version);
	*c = (struct snapshot_content){ .revision = 0 };
}

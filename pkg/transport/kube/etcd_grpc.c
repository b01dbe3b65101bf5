/* Calls over gRPC. For a snapshot, the gateway takes three times as long and four times the CPU. */
#include <endian.h>
#include <string.h>

#include "kube/client.h"
#include "kube/etcd.h"
#include "kube/transfer.h"

#define MAX_MESSAGE (1 << 20) /* of a snapshot; etcd sends 32 KiB in each */
#define SILENCE_MS 60000
#define GRPC_HEAD 5 /* of each message: whether it is compressed, and its length */
#define BLOB 3      /* in SnapshotResponse (etcd's rpc.proto) */
#define REVISION 1 /* in HashKVRequest */
#define HASH 2 /* in HashKVResponse */
#define COMPACTED 3

struct stream {
	const char *what; /* "snapshot" */
	struct buf message;
	etcd_write *write; /* may be NULL */
	void *ctx;
	bool has_message;
	uint64_t numbers[COMPACTED + 1]; /* by field */
};

/* Reads one of Protobuf's numbers, which is 0 after the end. */
static uint64_t read_number(const char **at, const char *end)
{
	uint64_t n = 0;

	for (int shift = 0; *at < end && shift < 64; shift += 7) {
		unsigned char c = (unsigned char)*(*at)++;

		n |= (uint64_t)(c & 0x7f) << shift;
		if (!(c & 0x80))
			break;
	}
	return n;
}

/* A field is a number, or has one as its length. */
static int take_message(struct stream *s, struct err *err)
{
	const char *at = s->message.data + GRPC_HEAD, *end = s->message.data + s->message.len;

	s->has_message = true;
	while (at < end) {
		uint64_t field = read_number(&at, end), n = read_number(&at, end);

		if ((field & 7) == 0 && field >> 3 <= COMPACTED)
			s->numbers[field >> 3] = n;
		if ((field & 7) == 0)
			continue;
		if ((field & 7) != 2 || n > (uint64_t)(end - at))
			return err_set(err, ERR_FAILED, "etcd's answer is not a %s", s->what);
		if (field >> 3 == BLOB && s->write && s->write(s->ctx, at, (size_t)n, err) < 0)
			return -1;
		at += n;
	}
	return 0;
}

/* Returns how long the message is as far as that is known. */
static size_t message_len(const struct buf *m)
{
	uint32_t len = 0;

	if (m->len < GRPC_HEAD)
		return GRPC_HEAD;
	memcpy(&len, m->data + 1, sizeof(len));
	return GRPC_HEAD + (size_t)be32toh(len);
}

static int take(void *ctx, const char *data, size_t len, struct err *err)
{
	struct stream *s = ctx;

	while (len) {
		size_t missing = message_len(&s->message) - s->message.len,
		       n = len < missing ? len : missing;

		buf_add(&s->message, data, n);
		data += n;
		len -= n;
		if (message_len(&s->message) > MAX_MESSAGE)
			return err_set(err, ERR_FAILED, "etcd's answer is not a %s", s->what);
		if (s->message.len < message_len(&s->message))
			continue;
		if (take_message(s, err) < 0)
			return -1;
		buf_clear(&s->message);
	}
	return 0;
}

static int call(struct kube *k, const char *path, const char *body, int timeout_ms,
		struct stream *s, struct err *err)
{
	const struct kube_request q = {
		.method = "POST",
		.path = path,
		.type = KUBE_GRPC,
		.body = body,
		.len = GRPC_HEAD + (size_t)body[GRPC_HEAD - 1], /* requests are short */
		.timeout_ms = timeout_ms,
		.take = take,
		.ctx = s,
	};
	auto_answer struct kube_answer a = { 0 };
	auto_buf struct buf why = BUF_INIT;
	int rc = kube_request(k, &q, &a, err);

	buf_release(&s->message);
	if (rc < 0 || (a.status == 200 && !strcmp(kube_header(k, "grpc-status"), "0")))
		return rc;
	if (a.status != 200)
		return kube_refused(k, &q, &a, err);
	transfer_quote(&why, kube_header(k, "grpc-message"), 1000);
	return err_set(err, ERR_FAILED, "etcd ended the %s: %s", s->what,
		       why.len ? buf_str(&why) : "unexpected answer");
}

int etcd_snapshot(struct kube *k, etcd_write *write, void *ctx, struct err *err)
{
	static const char empty[GRPC_HEAD];
	struct stream s = { .what = "snapshot", .message = BUF_INIT, .write = write, .ctx = ctx };

	return call(k, "/etcdserverpb.Maintenance/Snapshot", empty, SILENCE_MS, &s, err);
}

/* Returns its length, which is at most 10. */
static char write_number(char *to, uint64_t n)
{
	char len = 1;

	for (; n > 0x7f; n >>= 7, len++)
		*to++ = (char)(n | 0x80);
	*to = (char)n;
	return len;
}

int etcd_hash(struct kube *k, int timeout_ms, uint64_t revision, struct etcd_hash *out,
	      struct err *err)
{
	char body[GRPC_HEAD + 11] = { [GRPC_HEAD] = REVISION << 3 };
	struct stream s = { .what = "hash", .message = BUF_INIT };

	body[GRPC_HEAD - 1] = (char)(1 + write_number(body + GRPC_HEAD + 1, revision));
	if (call(k, "/etcdserverpb.Maintenance/HashKV", body, timeout_ms, &s, err) < 0)
		return -1;
	if (!s.has_message)
		return err_set(err, ERR_FAILED, "etcd's answer is not a hash");
	*out = (struct etcd_hash){ (uint32_t)s.numbers[HASH], (int64_t)s.numbers[COMPACTED] };
	return 0;
}

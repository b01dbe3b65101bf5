#include "keys/ring.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "pki/sign.h"

#define STATE "# state: "
#define IDENTITY "      - identity: {}\n"
#define NAME "%39[-0-9A-Za-z]"
#define SECRET "%44[+/0-9=A-Za-z]"

const char *const keys_changes[] = { "encrypt", "rotate", "decrypt", "restore", NULL };
const char *const keys_stages[] = { "none", "accept", "write", NULL };

void keys_wipe(struct keys_ring *ring)
{
	explicit_bzero(ring, sizeof(*ring));
}

/* ---- the file ---- */

/* Before Kubernetes 1.23, all keys of one type must be in one provider. */
void keys_write(const struct keys_ring *ring, struct buf *out)
{
	buf_reserve(out, 1024 + 128 * ring->n);
	buf_puts(out, "# Written by hactl. Do not edit, except to delete retired keys.\n");
	buf_printf(out, STATE "%lu %s %s\n", ring->serial, keys_changes[ring->change],
		   keys_stages[ring->stage]);
	buf_puts(out, "apiVersion: apiserver.config.k8s.io/v1\n"
		      "kind: EncryptionConfiguration\n"
		      "resources:\n"
		      "  - resources: [secrets]\n"
		      "    providers:\n");
	buf_puts(out, ring->plain == KEYS_WRITES_PLAIN ? IDENTITY : "");
	buf_puts(out, ring->active ? "      - secretbox:\n          keys:\n" : "");
	for (const struct keys_key *k = ring->v; k < ring->v + ring->active; k++)
		buf_printf(out, "            - {name: %s, secret: \"%s\"}\n", k->name, k->secret);
	buf_puts(out, ring->plain == KEYS_READS_PLAIN ? IDENTITY : "");
	for (const struct keys_key *k = ring->v + ring->active; k < ring->v + ring->n; k++)
		buf_printf(out, "# retired: {name: %s, secret: \"%s\"}\n", k->name, k->secret);
}

static int index_of(const char *const *words, const char *word)
{
	for (int i = 0; words[i]; i++)
		if (!strcmp(words[i], word))
			return i;
	return 0;
}

static void parse_line(const char *line, struct keys_ring *ring)
{
	struct keys_key *k = ring->v + ring->n;
	char serial[16], change[16], stage[16];

	if (sscanf(line, STATE "%15s %15s %15s", serial, change, stage) == 3) {
		ring->serial = strtoul(serial, NULL, 10);
		ring->change = index_of(keys_changes, change);
		ring->stage = index_of(keys_stages, stage);
	} else if (!strncmp(line, IDENTITY, strlen(IDENTITY))) {
		ring->plain = ring->n ? KEYS_READS_PLAIN : KEYS_WRITES_PLAIN;
	} else if (ring->n < KEYS_MAX && sscanf(line, "%*[^{\n]{name: " NAME ", secret: \"" SECRET,
						k->name, k->secret) == 2) {
		ring->active += *line != '#';
		ring->n++;
	}
}

bool keys_parse(const struct buf *text, struct keys_ring *out)
{
	const char *start = strchr(buf_str(text), '\n');
	auto_wipe struct buf again = BUF_INIT;

	keys_wipe(out);
	out->plain = KEYS_NO_PLAIN;
	for (const char *end = start; end; end = strchr(end + 1, '\n'))
		parse_line(end + 1, out);
	if (!out->active && (out->stage || out->plain != KEYS_WRITES_PLAIN))
		return false;
	if (out->change == KEYS_ROTATE && out->stage && out->active < 2)
		return false;
	keys_write(out, &again);
	return start && !strcmp(start, strchr(again.data, '\n'));
}

/* ---- the stages ---- */

static void move(struct keys_ring *ring, size_t from, size_t to)
{
	struct keys_key key = ring->v[from];

	memmove(&ring->v[to + 1], &ring->v[to], (from - to) * sizeof(key));
	ring->v[to] = key;
	explicit_bzero(&key, sizeof(key));
}

/* A name must never come back: etcd has it before each value. */
static int make_key(struct keys_ring *ring, size_t place, struct err *err)
{
	struct keys_key *key = ring->v + ring->n;
	char stamp[CLOCK_TEXT], chance[5];

	if (ring->n == KEYS_MAX)
		return err_set(err, ERR_FAILED,
			       "the cluster has %d keys for Secrets; delete the oldest retired "
			       "ones from the file that 'hactl keys status' names",
			       KEYS_MAX);
	if (pki_random_text(chance, 4, err) < 0 || pki_random_key(key->secret, err) < 0)
		return -1;
	snprintf(key->name, sizeof(key->name), "hactl-%.16s-%s", clock_stamp(time(NULL), stamp),
		 chance);
	move(ring, ring->n++, place);
	ring->active++;
	return 0;
}

int keys_begin(struct keys_ring *ring, enum keys_change change, struct err *err)
{
	if (change != KEYS_DECRYPT && make_key(ring, change == KEYS_ROTATE, err) < 0)
		return -1;
	if (change != KEYS_ROTATE)
		ring->plain = change == KEYS_ENCRYPT ? KEYS_WRITES_PLAIN : KEYS_READS_PLAIN;
	ring->change = change;
	ring->stage = KEYS_ACCEPT;
	ring->serial++;
	return 0;
}

void keys_advance(struct keys_ring *ring)
{
	ring->serial++;
	if (ring->stage == KEYS_WRITE) {
		ring->stage = KEYS_NONE;
		ring->active = ring->plain != KEYS_WRITES_PLAIN;
		ring->plain = ring->active ? KEYS_NO_PLAIN : KEYS_WRITES_PLAIN;
		return;
	}
	ring->stage = KEYS_WRITE;
	if (ring->change == KEYS_ROTATE)
		move(ring, 1, 0);
	else
		ring->plain = ring->change == KEYS_ENCRYPT ? KEYS_READS_PLAIN : KEYS_WRITES_PLAIN;
}

void keys_turn(struct keys_ring *ring, bool encrypts)
{
	if (!ring->stage || ring->change != (encrypts ? KEYS_DECRYPT : KEYS_ENCRYPT))
		return;
	ring->change = encrypts ? KEYS_ENCRYPT : KEYS_DECRYPT;
	ring->stage = ring->stage == KEYS_ACCEPT ? KEYS_WRITE : KEYS_ACCEPT;
}

int keys_start(struct keys_ring *ring, struct err *err)
{
	if (ring->active)
		return 0;
	if (keys_begin(ring, KEYS_ENCRYPT, err) < 0)
		return -1;
	while (ring->stage)
		keys_advance(ring);
	return 0;
}

static bool activate(struct keys_ring *ring, const struct keys_key *key)
{
	const struct keys_key *own = keys_find(ring, key->name);
	size_t at = own ? (size_t)(own - ring->v) : ring->n;

	if (at == KEYS_MAX || (own && at < ring->active))
		return false;
	if (!own)
		ring->v[ring->n++] = *key;
	move(ring, at, ring->active++);
	return true;
}

void keys_admit(struct keys_ring *ring, const struct keys_key *key)
{
	if (key ? !activate(ring, key) : ring->plain != KEYS_NO_PLAIN)
		return;
	if (!key)
		ring->plain = KEYS_READS_PLAIN;
	ring->serial++;
	if (ring->stage)
		return;
	ring->change = KEYS_RESTORE;
	ring->stage = KEYS_WRITE;
}

/* ---- questions ---- */

const struct keys_key *keys_find(const struct keys_ring *ring, const char *name)
{
	for (size_t i = 0; i < ring->n; i++)
		if (!strcmp(ring->v[i].name, name))
			return &ring->v[i];
	return NULL;
}

const struct keys_key *keys_writer(const struct keys_ring *ring)
{
	return ring->plain == KEYS_WRITES_PLAIN ? NULL : ring->v;
}

int64_t keys_made(const struct keys_key *key)
{
	struct tm tm = { 0 };

	return strptime(key->name, "hactl-%Y%m%dT%H%M%SZ", &tm) ? timegm(&tm) : 0;
}

const char *keys_explain(const struct keys_ring *ring)
{
	static const char *const texts[][3] = {
		[KEYS_ENCRYPT] = { "API servers accept only encrypted Secrets",
				   "API servers accept the new key",
				   "API servers encrypt with the new key" },
		[KEYS_ROTATE] = { "the earlier key retires", "API servers accept the new key",
				  "API servers encrypt with the new key" },
		[KEYS_DECRYPT] = { "the key retires",
				   "API servers accept Secrets without encryption",
				   "API servers no longer encrypt" },
		[KEYS_RESTORE] = { "API servers accept only the present key", "",
				   "API servers accept the Secrets of a snapshot" },
	};

	return texts[ring->active ? ring->change : KEYS_DECRYPT][ring->stage];
}

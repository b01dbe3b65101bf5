/*
 * hactl's keys for Secrets, and the stage of their change. One file has all of it: the API server
 * reads it as an EncryptionConfiguration, and the rest is in its comments.
 *
 * API servers of neighboring stages can read what the others write:
 *
 *	         none     accept       write        none
 *	encrypt  plain    plain, A     A, plain     A
 *	rotate   A        A, B         B, A         B
 *	decrypt  B        B, plain     plain, B     plain
 *
 * The first one writes. All Secrets are rewritten before the stage 'write' ends.
 */
#ifndef KEYS_RING_H
#define KEYS_RING_H

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

#define KEYS_MAX 500

enum keys_change { KEYS_ENCRYPT, KEYS_ROTATE, KEYS_DECRYPT, KEYS_RESTORE };
enum keys_stage { KEYS_NONE, KEYS_ACCEPT, KEYS_WRITE };
extern const char *const keys_changes[], *const keys_stages[];

struct keys_key {
	char name[40]; /* "hactl-20270131T235959Z-a1B2" */
	char secret[45];
};

/* All zero for a cluster that has never had a key. */
struct keys_ring {
	unsigned long serial;    /* grows with each stage */
	enum keys_change change; /* the last one */
	enum keys_stage stage;
	enum { KEYS_WRITES_PLAIN, KEYS_READS_PLAIN, KEYS_NO_PLAIN } plain;
	size_t n, active; /* API servers have the first keys; the others are retired */
	struct keys_key v[KEYS_MAX];
};
void keys_wipe(struct keys_ring *ring);
#define auto_ring AUTO(keys_wipe)

void keys_write(const struct keys_ring *ring, struct buf *out);
/* Returns false for a text that keys_write() has not made. Only retired keys may be missing. */
bool keys_parse(const struct buf *text, struct keys_ring *out);

/* Enters the stage 'accept'. */
int keys_begin(struct keys_ring *ring, enum keys_change change, struct err *err) MUST_CHECK;
void keys_advance(struct keys_ring *ring);
/* Turns an encryption or decryption back if it leads the other way. The providers stay. */
void keys_turn(struct keys_ring *ring, bool encrypts);
/* For a cluster that has no Secrets yet: makes a key, unless there is an active one. */
int keys_start(struct keys_ring *ring, struct err *err) MUST_CHECK;
/* Lets API servers read restored Secrets: those of this key, or plain ones if key is NULL. */
void keys_admit(struct keys_ring *ring, const struct keys_key *key);

/* These return NULL if there is none. */
const struct keys_key *keys_find(const struct keys_ring *ring, const char *name);
const struct keys_key *keys_writer(const struct keys_ring *ring);
/* Returns when a key was made, in seconds since 1970. */
int64_t keys_made(const struct keys_key *key);
/* Returns what the stage does: "API servers accept the new key". */
const char *keys_explain(const struct keys_ring *ring);

#endif

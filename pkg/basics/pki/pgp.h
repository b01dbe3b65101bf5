/* Reads public OpenPGP keys (RFC 4880), to name and pin them. Checks no signature: the package
 * managers do that. */
#ifndef PKI_PGP_H
#define PKI_PGP_H

#include <time.h>

#include "base/buf.h"

struct pgp_key {
	int count;            /* of primary keys */
	char fingerprint[41]; /* of the first; "" unless it has version 4 */
	time_t expires;       /* when the last of them does; 0 for never */
	int subkeys;
};

/* Takes keys with or without armor, and appends exactly these to armored. Returns -1 if there is
 * none, or anything else, such as a private key. */
int pgp_read(const struct buf *data, struct pgp_key *key, struct buf *armored) MUST_CHECK;

#endif

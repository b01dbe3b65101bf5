/* Finds nodes that were off, or were reverted, while the others finished a rotation of the keys. */
#include <string.h>

#include "pki/pki.h"
#include "pki/sign.h"
#include "run/run.h"

static bool has_joined(const struct node *n)
{
	return n->remote && n->facts.is_complete && n->facts.has_kubelet_conf &&
	       (!n->facts.interrupted || n->facts.interrupted == FACTS_RESTORE);
}

/* An extension retires a CA's certificate, and keeps its key. */
static bool still_trusts(const struct facts *f, const char *block)
{
	auto_buf struct buf old = BUF_INIT, ca = BUF_INIT;

	buf_puts(&old, block);
	buf_puts(&ca, f->trusted.v[0]);
	return strs_has(&f->trusted, block) || pki_signed_by(&old, &ca);
}

/* No rotation replaces a copy of sa.pub on a worker. */
static bool has_retired_key(const struct node *n, const struct facts *other)
{
	const struct facts *own = &n->facts;

	for (size_t i = 0; i < own->trusted.n; i++)
		if ((n->inv->control_plane || strstr(own->trusted.v[i], "CERTIFICATE-")) &&
		    strs_has(&other->retired, own->trusted.v[i]) &&
		    !still_trusts(other, own->trusted.v[i]))
			return true;
	return false;
}

/* For a server that got the record and no new key, in a rotation that was undone or an extension.
 * Each rotation puts what it retires at the top of the list. */
static bool has_outdated_record(const struct facts *own, const struct facts *other)
{
	return *own->rotation && !*other->rotation && still_trusts(other, own->trusted.v[0]) &&
	       !strs_has(&own->retired, other->retired.v[0]) &&
	       (!own->retired.n || strs_has(&other->retired, own->retired.v[0]));
}

/* One that has joined during the other's rotation lacks the record, and can still get the keys. */
static bool is_awaited(const struct facts *own, const struct facts *other)
{
	if (*own->rotation)
		return facts_share_rotation(own, other);
	return strstr(other->rotation, " drop keys") && other->trusted.n <= 2 &&
	       strs_has(&own->trusted, other->retired.v[0]);
}

static bool is_behind(const struct node *n, const struct facts *other)
{
	const struct facts *own = &n->facts;

	if (!own->trusted.n || !other->trusted.n || !other->retired.n || is_awaited(own, other))
		return false;
	return has_retired_key(n, other) ||
	       (n->inv->control_plane && has_outdated_record(own, other));
}

void run_find_missed(struct run *r)
{
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		n->facts.missed_rotation = false;
		for (const struct node *o = r->nodes; has_joined(n) && o < r->nodes + r->n; o++)
			if (o != n && o->inv->control_plane && has_joined(o))
				n->facts.missed_rotation |= is_behind(n, &o->facts);
	}
}

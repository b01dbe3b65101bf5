/* CAs that are not valid yet, because a clock was ahead when they were signed. An extension signs
 * them again. A node that has missed it, or belongs to a hosted cluster, gets the result later. */
#include "cluster/begun.h"
#include "cluster/certs.h"
#include "hosted/hosted.h"
#include "rotate/parts.h"
#include "run/connect.h"

bool rotate_is_early(const struct node *n, const struct buf *cert)
{
	return certs_is_early(n, &(struct facts_cert){ .begins = pki_beginning(cert) });
}

const struct facts_cert *rotate_find_ca(const struct run *r, enum rotate_pair pair)
{
	const struct facts_cert *first = nullptr;

	if (r->hosted)
		return facts_cert(&r->hosted->certs, rotate_names[pair].pub);
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		const struct facts_cert *c = facts_cert(&n->facts, rotate_names[pair].pub);

		if (c && n->inv->control_plane && rotate_takes_part(n) &&
		    (!first || c->begins < first->begins))
			first = c;
	}
	return first;
}

const struct facts_cert *rotate_find_early_ca(const struct run *r)
{
	for (int pair = 0; pair < ROTATE_ACCOUNTS; pair++)
		if (certs_is_early(r->hosted ? &r->all : r->nodes, rotate_find_ca(r, pair)))
			return rotate_find_ca(r, pair);
	return nullptr;
}

static bool has_early_copy(const struct node *n)
{
	const struct facts *f = &n->facts;

	for (const struct facts_cert *c = f->certs; c < f->certs + f->ncerts; c++)
		if (certs_is_ca(c) && certs_is_early(n, c))
			return n->target && rotate_takes_part(n);
	return false;
}

static int place_present_cas(struct run *r, struct err *err)
{
	static const struct rotate_wish wish = { .kind = ROTATE_EXTEND };
	AUTO(rotate_release) struct rotation x = { .wish = &wish, .is_catching_up = true };
	struct rotation *outer = r->now->rotation;
	int rc;

	r->now->rotation = &x;
	rc = rotate_make_keys(r, err);
	x.stage = ROTATE_DROP;
	rc = rc < 0 ? -1 : run_each(r, has_early_copy, 0, rotate_node, err);
	r->now->rotation = outer;
	return rc < 0 ? -1 : node_facts_all(r, err);
}

static int publish(struct run *r, struct err *err)
{
	return run_list(r, LIST(cluster_find, cluster_need, keys_publish), err);
}

int rotate_catch_up(struct run *r, struct err *err)
{
	const struct facts_cert *ca = rotate_find_early_ca(r);
	char date[CLOCK_TEXT];

	if ((r->now->rotation && r->now->rotation->stage) || (ca && r->would_change))
		return 0;
	if (ca)
		return err_set(err, ERR_UNHEALTHY, "the CA %s is not valid until %s; %s", ca->name,
			       clock_date(ca->begins, date),
			       r->hosts ? "wait until then" : "run 'hactl certs renew --ca'");
	if (run_any(r, has_early_copy) &&
	    (begun_admit(r, WORK_CERTS, err) < 0 || place_present_cas(r, err) < 0))
		return -1;
	return r->hosted && r->changed ? run_live(r, publish, err) : 0;
}

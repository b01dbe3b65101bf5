/* Ends what an interrupted round has left on its nodes. */
#include "round/round.h"
#include "vip/vip.h"

static bool is_member(const struct node *n)
{
	return n->target && n->remote && cluster_has(n) && !n->facts.interrupted;
}

static bool is_server(const struct node *n)
{
	return is_member(n) && n->inv->control_plane;
}

int round_resume(struct run *r, bool proves, struct err *err)
{
	if (run_any(r, is_server) &&
	    (run_each(r, is_server, 0, round_claim, err) < 0 || vip_balance(r, err) < 0))
		return -1;
	if (run_each(r, is_member, 0, round_uncordon, err) < 0)
		return -1;
	return proves ? run_live(r, proof_recheck, err) : 0;
}

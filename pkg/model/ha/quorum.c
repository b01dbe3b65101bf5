#include "ha/ha.h"

int ha_majority(int members)
{
	return members / 2 + 1;
}

int ha_survives(int members)
{
	return members > 0 ? members - ha_majority(members) : 0;
}

const char *ha_advice(int members)
{
	if (members <= 0)
		return "a cluster needs a control-plane node; use 3 to survive 1 failure";
	if (members == 1)
		return "a single control-plane node is not highly available: if it fails, the API "
		       "is unreachable; use 3 to survive 1 failure";
	if (members == 2)
		return "2 control-plane nodes are worse than 1: etcd needs both, so either failure "
		       "stops the cluster; use 3 to survive 1 failure";
	if (members % 2 == 0)
		return "an even number of control-plane nodes survives no more failures than one "
		       "node fewer; use an odd number: 3 survive 1 failure, 5 survive 2, 7 survive "
		       "3";
	if (members > 7)
		return "more than 7 control-plane nodes make etcd slower, not safer: a majority "
		       "must confirm every write; use 3, 5 or 7";
	return NULL;
}

int ha_survives_now(int members, int running)
{
	int spare = running - ha_majority(members);

	return members > 0 && spare >= 0 ? spare : -1;
}

static int lost(int members, int running, struct err *err)
{
	return err_set(err, ERR_QUORUM,
		       "etcd has no quorum: %d of %d members are running, %d are needed; start a "
		       "member first",
		       running, members, ha_majority(members));
}

/* A new member counts before it runs. etcd accepts the second one anyway (etcd 3.4 server.go,
 * isReadyToAddVotingMember). */
int ha_can_add_member(int members, int running, struct err *err)
{
	if (members > 0 && ha_survives_now(members, running) < 0)
		return lost(members, running, err);
	if (members <= 1 || running >= ha_majority(members + 1))
		return 0;
	return err_set(err, ERR_QUORUM,
		       "etcd would lose its quorum until the new member has started: %d of %d "
		       "members are running, and with %d members %d are needed; start or remove "
		       "the stopped members first",
		       running, members, members + 1, ha_majority(members + 1));
}

int ha_can_remove_member(int members, int running, bool runs, struct err *err)
{
	int left = running - runs;

	if (members > 0 && ha_survives_now(members, running) < 0)
		return lost(members, running, err);
	if (members <= 1)
		return err_set(err, ERR_QUORUM,
			       "this is the last etcd member; removing it destroys the cluster");
	if (ha_survives_now(members - 1, left) >= 0)
		return 0;
	return err_set(err, ERR_QUORUM,
		       "etcd would lose its quorum without this member: %d of %d members would be "
		       "running, %d are needed; start or remove the stopped members first",
		       left, members - 1, ha_majority(members - 1));
}

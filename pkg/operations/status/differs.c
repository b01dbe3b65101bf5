/*
 * An etcd member whose data differs from that of a peer. etcd takes no vote: a starting member ends
 * if any peer has another hash, and a leader raises its alarm against any follower that has. So the
 * member that is hit may be the intact one.
 */
#include <string.h>

#include "ha/ha.h"
#include "status/cures.h"

bool status_log_names(const struct status_node *n, const struct status_node *peer)
{
	const struct etcd_member *m = cluster_etcd_member(&n->all->etcd, peer->node);

	if (!m || !n->own.other_data || peer->etcd_reply.answer != STATUS_OK)
		return false;
	auto_free char *url = buf_text(" %s ", m->peer_url),
		       *urls = buf_text("%s ", n->own.other_data);

	return strstr(urls, url);
}

char *status_named_peers(const struct status_node *n)
{
	auto_strs struct strs names = STRS_INIT;

	for (const struct status_node *o = n->all->nodes; o < n->all->nodes + n->all->n; o++)
		if (status_log_names(n, o))
			strs_add(&names, o->inv->name);
	return names.n ? strs_join(&names, ", ") : NULL;
}

/* With its log but no database, etcd neither answers its peers nor starts a new cluster. */
char *status_discard_command(const struct node *n)
{
	return buf_text("hactl exec %s -- 'cd %s/member/snap && mv -n db db.differs && "
			"kill -9 $(grep -ls snap/db.differs /proc/*/maps | cut -d/ -f3)'",
			n->name, node_plane(n)->etcd_dir);
}

void status_judge_difference(struct status_node *n, const char *words, bool has_alarm)
{
	const char *found = strstr(words ?: "", STATUS_INCONSISTENT);

	if (!found && !has_alarm)
		return;
	n->own.other_data = found ? strchr(found, ':') : NULL;
	auto_free char *peers = status_named_peers(n);

	/* once these peers have stopped, it only needs another start */
	n->own.differs = has_alarm || peers || !n->own.other_data;
	if (n->own.differs)
		PROBLEM(n->node, "etcd-data-differs",
			"etcd's data differs from that of %s, and either may be the intact one\n"
			"keep this node's data, and start the machines of all other members",
			peers ?: "another member");
}

static bool is_outvoted(const struct status *st, const struct status_node *peer)
{
	int votes = 0;

	for (size_t i = 0; i < st->machines; i++)
		votes += status_log_names(&st->nodes[i], peer);
	return votes >= ha_majority((int)run_count_members(st->run));
}

char *status_advise_difference(const struct status *st, const struct status_node *n)
{
	for (const struct status_node *o = st->nodes; o < st->nodes + st->machines; o++) {
		if (!status_log_names(n, o) || !is_outvoted(st, o))
			continue;
		auto_free char *command = status_discard_command(o->node);

		return buf_text("most members differ from %s, so run: %s; hactl repair",
				o->inv->name, command);
	}
	return NULL;
}

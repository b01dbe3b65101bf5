/* Takes a machine out of etcd. */
#include "cluster/live.h"
#include "cluster/member.h"
#include "cluster/serve.h"
#include "members/members.h"
#include "run/script.h"

static int end_member(struct node *n, struct err *err)
{
	auto_free char *script = node_script(n, "systemctl stop kubelet && pod_end TERM etcd\n");

	if (remote_check(n->remote, &(struct remote_cmd){ .script = script, .name = "stop etcd" },
			 nullptr, err) < 0)
		return -1;
	live_note_stopped(n);
	return 0;
}

STEP(stop, .name = "etcd-stop", .doing = "stopping etcd", .action = "stop etcd",
     .apply = end_member);

static int start_kubelet(struct node *n, struct err *err)
{
	return remote_check(n->remote, &(struct remote_cmd){ .script = "systemctl start kubelet" },
			    nullptr, err);
}

STEP(start, .name = "etcd-start", .doing = "starting etcd", .action = "start etcd",
     .apply = start_kubelet, .cleanup = true);

static int look_off(struct node *n, struct err *err)
{
	if (!cluster_reaches(n->run->now->seed, n->inv->address, run_plane(n->run)->etcd.port))
		return 0;
	return err_set(err, ERR_FAILED,
		       "its etcd is still running; turn the machine off, or use 'hactl remove' or "
		       "'hactl replace OLD NEW' without --dead");
}

STEP(check_off, .name = "dead", .doing = "checking that the machine is off", .check = look_off);

static bool stays(const struct node *n)
{
	return members_has_pod(n) && !n->leaving && live_is_up(n, LIVE_MEMBER);
}

static bool uses_machines(const struct node *n)
{
	return n->facts.has_apiserver_manifest && n->plane.has_etcd_machines;
}

/* While etcd moves, the nodes' members keep the quorum, but no proxy leads to them. */
static int check_others(const struct node *n, struct err *err)
{
	if (n->dead || !members_has_pod(n) || !run_any(n->run, uses_machines) ||
	    run_any_machine(n->run, stays))
		return 0;
	return err_set(
		err, ERR_QUORUM,
		"the API servers would have no etcd machine left; add another first, or undo "
		"a move with 'etcd: none' and 'hactl apply --reconfigure'");
}

/* A member that stops answers its last requests, and one that is removed does not. */
int members_leave(struct node *n, struct err *err)
{
	auto_err struct err needed = ERR_INIT, later = ERR_INIT;
	bool stops = members_has_pod(n) && cluster_can_spare(n, &needed) == 0;

	if (check_others(n, err) < 0 || (n->dead && check_off(n, err) < 0) ||
	    (stops && stop(n, err) < 0))
		return -1;
	if (member_leave(n, err) == 0)
		return members_update_proxies(n->run, err);
	if (stops)
		(void)!start(n, &later);
	return -1;
}

#include "steps/timers.h"

const struct unit steps_timers_unit = { .paths = STEPS_TIMERS, .goes_last = true };

struct render_failover steps_failover(const struct inventory *inv)
{
	return (struct render_failover){ inv->failover.local_api,
					 inv->failover.node_timeout_ms / 1000,
					 inv->failover.evict_after_ms / 1000 };
}

/* Together, they take half of the grace period. */
char *steps_render_timers(const struct inventory *inv)
{
	int seconds = render_lease_s(steps_failover(inv).node_timeout_s) / 3;

	if (!seconds)
		return strs_copy("");
	return buf_text("# Written by hactl, for failover.nodeTimeout.\n[Service]\n"
			"Environment=HTTP2_READ_IDLE_TIMEOUT_SECONDS=%d "
			"HTTP2_PING_TIMEOUT_SECONDS=%d\n",
			seconds, seconds);
}

static int check_timers(struct node *n, struct err *err)
{
	return node_facts(n, err) < 0 ?
		       -1 :
		       run_done_if(n->facts.has_timers, STEPS_TIMERS " is missing");
}

/* kubeadm reloads systemd. */
static int write_timers(struct node *n, struct err *err)
{
	auto_free char *text = steps_render_timers(n->run->inv);
	auto_tree struct tree t = {};

	tree_add_file(&t, STEPS_TIMERS, text);
	return unit_write(n, &steps_timers_unit, &t, err);
}

STEP(set_timers, .name = "kubelet-timers", .doing = "setting the kubelet's timers",
     .action = "set the kubelet's timers", .check = check_timers, .apply = write_timers);

static bool joins(const struct node *n)
{
	return n->target && n->remote && !n->facts.has_kubelet_conf;
}

int steps_timers(struct run *r, struct err *err)
{
	return r->inv->failover.node_timeout_ms ? run_each(r, joins, 0, set_timers, err) : 0;
}

static bool has_timers(const struct node *n)
{
	return n->facts.has_timers;
}

void steps_want_lease(const struct run *r, json_t *wanted)
{
	if (render_has_kubelet(r->documents))
		return;
	json_object_del(wanted, "kubelet/apiVersion");
	json_object_del(wanted, "kubelet/kind");
	if (!r->inv->failover.node_timeout_ms && run_any(r, has_timers))
		json_object_set_new(wanted, STEPS_LEASE, json_integer(0)); /* the default */
}

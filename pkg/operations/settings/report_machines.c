/* Lists the differences of etcd machines. */
#include "members/members.h"
#include "settings/parts.h"
#include "steps/steps.h"

static int list_member(struct settings_report *out, struct node *n, struct err *err)
{
	auto_members struct members_settings s = {};

	if (members_read(n, &s, err) < 0)
		return err_wrap(err, "%s", n->name);
	for (size_t i = 0; i < s.lags.n; i++) {
		const char *why = members_why_fixed(s.lags.v[i]);

		settings_list_values(out, n, s.stored, s.wanted, s.lags.v[i],
				     why ? PLANE_FIXED : PLANE_ROLLING, why ?: STEPS_RECONFIGURE);
	}
	for (size_t i = 0; i < s.edits.n; i++)
		settings_list_values(out, n, s.runs, s.written, s.edits.v[i], PLANE_DRIFT,
				     SETTINGS_DISCARD);
	if (s.is_unfinished)
		settings_list_text(out, PLANE_ROLLING, "unfinished", "a change has not finished",
				   STEPS_RECONFIGURE, n->name);
	return 0;
}

int settings_list_machines(struct settings_report *out, struct run *r, struct err *err)
{
	if (run_plane(r)->moves_etcd || (r->netcd && run_has_stacked_etcd(r))) {
		settings_list_text(out, PLANE_ROLLING, "etcd",
				   "control-plane nodes have etcd members", STEPS_RECONFIGURE,
				   NULL);
		return 0;
	}
	for (struct node *n = r->nodes + r->n; n < run_end(r); n++)
		if (!node_is_seen(n))
			strs_printf(&out->uncompared, "the files of %s, which was not reached",
				    n->name);
		else if (!members_has_pod(n))
			settings_list_text(out, PLANE_COMMAND, "etcd", "the machine has no member",
					   SETTINGS_APPLY, n->name);
		else if (list_member(out, n, err) < 0)
			return -1;
	return 0;
}

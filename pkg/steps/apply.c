/* The whole way from machines to a cluster. */
#include "addons/addons.h"
#include "hosted/hosted.h"
#include "steps/steps.h"

int steps_endpoint(struct run *r, struct err *err)
{
	if (r->hosts)
		return steps_host(r, err) < 0 ? -1 : steps_settle(r, err);
	if ((!r->now->seed->target || !r->now->certain) && cluster_need(r, err) < 0)
		return -1;
	if (steps_settle(r, err) < 0 || steps_make_room(r, err) < 0)
		return -1;
	return steps_haproxy(r, err) < 0 ? -1 : steps_vip(r, err);
}

int steps_nodes(struct run *r, struct err *err)
{
	if (!r->hosts && (steps_files(r, err) < 0 || steps_init(r, err) < 0))
		return -1;
	if (addons_install_plugin(r, err) < 0 || steps_join(r, err) < 0)
		return -1;
	if (addons_start_plugin(r, err) < 0 || steps_ready(r, err) < 0)
		return -1;
	return !r->hosts && hosted_place(r, err) < 0 ? -1 : addons_install_others(r, err);
}

int steps_apply(struct run *r, struct err *err)
{
	if (steps_prepare(r, err) < 0 || steps_endpoint(r, err) < 0 || steps_nodes(r, err) < 0)
		return -1;
	return steps_settings(r, err) < 0 ? -1 : steps_check_absent(r, err);
}

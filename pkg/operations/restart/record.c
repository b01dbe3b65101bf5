#include "restart/record.h"

#include <stdlib.h>
#include <string.h>

#include "cluster/api.h"
#include "cluster/begun.h"
#include "kube/client.h"
#include "kube/object.h"
#include "run/connect.h"
#include "run/lock.h"

#define MAPS "/api/v1/namespaces/kube-system/configmaps"
#define NAME BEGUN_RESTART_MAP
#define PATH MAPS "/" NAME
/* The other keys are names of nodes, which have no underscore. */
#define COMMAND "_command"
#define TIME "_time"
#define RETURN_MS (5 * 60 * 1000)
#define REFUSALS 4 /* of a login; a machine that boots admits only root at first */

bool restart_skip_recorded(struct run *r, const char *command)
{
	auto_err struct err why = ERR_INIT;
	auto_json json_t *record = kube_get(r->now->api, PATH, &why);
	const json_t *data = json_object_get(record, "data");
	auto_strs struct strs done = STRS_INIT;

	if (!record)
		run_warn(&r->all, "cannot check for an interrupted restart: %s", why.msg);
	if (strcmp(begun_restart_command(record), command) != 0)
		return false;
	for (struct node *n = r->nodes; n < run_end(r); n++)
		if (n->target && json_object_get(data, n->name)) {
			n->target = false;
			strs_add(&done, n->name);
		}
	auto_free char *names = strs_join(&done, " ");

	if (done.n)
		run_warn(&r->all,
			 "skipping the nodes that an interrupted run of this command has "
			 "restarted; to restart them again, name them: %s",
			 names);
	return done.n > 0;
}

/* ---- a reboot that has outlasted its run ---- */

static bool is_away(const struct node *n)
{
	return n->may_be_away && !n->remote;
}

static bool is_any_away(const struct run *r)
{
	for (const struct node *n = r->nodes; n < run_end(r); n++)
		if (is_away(n))
			return true;
	return false;
}

static bool was_interrupted(const struct run *r, const char *command)
{
	auto_err struct err ignored = ERR_INIT;
	auto_json json_t *record = r->now->api ? kube_get(r->now->api, PATH, &ignored) : NULL;

	return !strcmp(begun_restart_command(record), command);
}

static int look_return(struct node *n, struct err *)
{
	struct clock_poll poll = run_poll(n->run, RETURN_MS, 5000);
	auto_err struct err ignored = ERR_INIT;
	int refusals = 0;

	run_note(n, "may still be rebooting; waiting for up to %d minutes", RETURN_MS / 60000);
	while (refusals < REFUSALS && run_pause(n->run, &poll) && node_renew(n, &ignored) < 0) {
		refusals += n->contact >= REMOTE_ANSWERS;
		err_clear(&ignored);
	}
	return 0;
}

STEP(await_return, .name = "reboot-wait", .doing = "waiting for the machine", .check = look_return,
     .live = true);

static bool has_majority(const struct run *r)
{
	size_t up = 0;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		up += n->inv->control_plane && n->remote;
	return !r->inv->ncontrol_plane || (r->netcd && up) || 2 * up > r->inv->ncontrol_plane;
}

static int await_reboots(struct run *r, const char *command, struct err *err)
{
	if (node_connect_all(r, err) < 0)
		return -1;
	if (!is_any_away(r) || !has_majority(r)) /* the record needs the API */
		return 0;
	if (run_lock(r, err) < 0 || node_facts_all(r, err) < 0 || cluster_find(r, err) < 0)
		return -1;
	if (was_interrupted(r, command) && run_each_machine(r, is_away, 0, await_return, err) < 0)
		return -1;
	cluster_end_direct(r);
	return 0;
}

int restart_await_reboots(struct run *r, const char *command, struct err *err)
{
	int rc;

	for (struct node *n = r->nodes; n < run_end(r); n++)
		n->may_be_away = n->target;
	rc = await_reboots(r, command, err);
	for (struct node *n = r->nodes; n < run_end(r); n++)
		n->may_be_away = false;
	return rc;
}

/* ---- writing it ---- */

static int remove_record(struct node *all, struct err *)
{
	auto_err struct err why = ERR_INIT;

	if (kube_delete(all->run->now->api, PATH, &why) < 0)
		run_warn(all, "cannot delete the ConfigMap " NAME ": %s", why.msg);
	return 0;
}

static int create_record(struct node *all, struct err *err)
{
	auto_free char *now = buf_text("%lld", (long long)clock_wall_ms() / 1000);
	auto_json json_t *empty = json_pack("{s:{s:s}, s:{s:s, s:s}}", "metadata", "name", NAME,
					    "data", COMMAND, (const char *)all->ctx, TIME, now);
	auto_err struct err why = ERR_INIT;

	remove_record(all, err);
	auto_json json_t *stored = kube_store(all->run->now->api, "POST", MAPS, empty, &why);

	if (!stored)
		run_warn(all, "cannot create the ConfigMap " NAME ": %s", why.msg);
	return 0;
}

static int add_node(struct node *n, struct err *)
{
	auto_free char *now = buf_text("%lld", (long long)clock_wall_ms() / 1000);
	json_t *patch = json_pack("{s:{s:s, s:s}}", "data", n->name, "done", TIME, now);
	auto_err struct err why = ERR_INIT;

	if (kube_patch(n->run->now->api, PATH, patch, &why) < 0)
		run_warn(n, "cannot record its restart: %s", why.msg);
	return 0;
}

#define RECORDING .name = "record", .doing = "recording the progress", .live = true

int restart_begin_record(struct run *r, const char *command, struct err *err)
{
	static const struct step step = { RECORDING, .check = create_record };

	return run_step_with(&r->all, &step, (void *)command, err);
}

int restart_record_node(struct node *n, struct err *err)
{
	static const struct step step = { RECORDING, .check = add_node, .cleanup = true };

	return run_step(n, &step, err);
}

int restart_end_record(struct run *r, struct err *err)
{
	static const struct step step = { RECORDING, .check = remove_record, .cleanup = true };

	return run_step(&r->all, &step, err);
}

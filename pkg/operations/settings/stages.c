/* Takes the keys for Secrets through the stages of keys/ring.h. Each is a change of settings. */
#include "round/round.h"
#include "settings/parts.h"
#include "steps/steps.h"
#include "units/maintenance.h"

const char *settings_describe_secrets(const struct settings *s)
{
	if (s->begins_ring)
		return "Secrets are not encrypted";
	if (s->ring.active && !s->encrypts)
		return "Secrets are encrypted, and should not be";
	if (s->ring.stage && s->ring.change == KEYS_RESTORE)
		return "restored Secrets may lack the present key";
	return s->ring.stage ? "a change of the key for Secrets has not finished" : NULL;
}

/* A change that has begun does not hold up a repair. */
int settings_check_stages(struct run *r, struct err *err)
{
	const struct settings *s = r->settings;
	bool ends = s->ring.active && !s->encrypts;

	if (ends && s->ring.stage && s->ring.change == KEYS_ROTATE)
		return keys_refuse(&s->ring, err);
	return s->begins_ring || (ends && !s->ring.stage) ? keys_try_change(r, err) : 0;
}

/* Asks the nodes, and not this run's memory: a server two stages behind could not read Secrets. */
static int check_reached(struct run *r, const struct keys_ring *ring, struct err *err)
{
	auto_ring struct keys_ring has = { 0 };
	int lags;

	if (keys_store(r)->check_servers(r, err) < 0)
		return -1;
	lags = keys_store(r)->read_ring(r, &has, err);
	if (lags < 0)
		return -1;
	if (!lags && has.serial == ring->serial)
		return 0;
	return err_set(err, ERR_UNHEALTHY,
		       "not all API servers use the present " PLANE_SECRETS_FILE
		       "; check 'hactl diff'");
}

static int end_stage(struct run *r, const struct keys_ring *ring, struct err *err)
{
	if (check_reached(r, ring, err) < 0)
		return -1;
	if (ring->stage != KEYS_WRITE)
		return 0;
	if (keys_rewrite(r, ring, err) < 0)
		return -1;
	return keys_writer(ring) ? run_list(r, r->now->ops->scrub, err) : 0;
}

/* A dry run can plan only the stage that comes next. */
static int enter(struct run *r, const struct keys_ring *ring, struct err *err)
{
	if (r->would_change && !ring->stage)
		run_note(&r->all, "then all Secrets are rewritten");
	run_note(&r->all, "%sstage %d of 3: %s", r->would_change ? "then " : "", ring->stage ?: 3,
		 keys_explain(ring));
	return r->would_change ? 0 : settings_roll_stage(r, ring, err);
}

static int finish(struct run *r, struct keys_ring *ring, bool encrypts, struct err *err)
{
	while (ring->stage || (ring->active > 0) != encrypts) {
		if (!r->would_change && end_stage(r, ring, err) < 0)
			return -1;
		if (ring->stage)
			keys_advance(ring);
		else if (keys_begin(ring, encrypts ? KEYS_ENCRYPT : KEYS_DECRYPT, err) < 0)
			return -1;
		if (enter(r, ring, err) < 0)
			return -1;
	}
	if (ring->active && !r->would_change)
		maintenance_note_snapshots(r, NULL,
					   "until newer ones replace them, they and their copies "
					   "have the Secrets in their earlier form");
	if (ring->active && !r->would_change)
		run_note(&r->all,
			 "all Secrets have the key %s; save it with 'hactl etcd snapshot FILE'",
			 ring->v->name);
	return 0;
}

int settings_finish_stages(struct run *r, struct err *err)
{
	auto_ring struct keys_ring ring = r->settings->ring;

	if (!settings_describe_secrets(r->settings) && (ring.active || !r->settings->encrypts))
		return 0;
	if (r->settings->begins_ring)
		run_note(&r->all, "that includes stage 1 of 3: %s", keys_explain(&ring));
	keys_turn(&ring, r->settings->encrypts);
	return finish(r, &ring, r->settings->encrypts, err);
}

/* ---- hactl keys rotate secrets ---- */

static int need_ring(struct run *r, struct err *err)
{
	auto_free char *path = keys_store(r)->option(r, PLANE_ENCRYPTION);

	if (keys_use(r) == KEYS_USERS)
		return err_set(err, ERR_CONFIG,
			       "%s is your own encryption file, which hactl never changes; %s",
			       path, plane_order_of(PLANE_ENCRYPTION));
	if (keys_use(r) == KEYS_UNUSED)
		return err_set(err, ERR_CONFIG,
			       "Secrets are not encrypted; set security.encryptSecrets to true in "
			       "%s, and " STEPS_RECONFIGURE,
			       r->inv->path);
	return keys_store(r)->check_servers(r, err);
}

/* A rotation also retires the keys that a restore has brought back. */
static int choose_stage(struct run *r, struct keys_ring *ring, struct err *err)
{
	int lags = keys_store(r)->read_ring(r, ring, err);

	if (lags < 0)
		return -1;
	if (ring->change == KEYS_ROTATE && (lags || ring->stage)) {
		run_note(&r->all, "continuing the rotation that is under way");
		return 0;
	}
	if (lags || !keys_writer(ring) || (ring->stage && ring->change != KEYS_RESTORE))
		return keys_refuse(ring, err);
	if (keys_try_change(r, err) < 0)
		return -1;
	return keys_begin(ring, KEYS_ROTATE, err);
}

static int rotate(struct run *r, struct err *err)
{
	auto_ring struct keys_ring ring = { 0 };

	if (choose_stage(r, &ring, err) < 0)
		return -1;
	if (round_resume(r, false, err) < 0 || enter(r, &ring, err) < 0)
		return -1;
	return finish(r, &ring, true, err);
}

int settings_rotate_secrets(struct run *r, struct err *err)
{
	static run_recipe *const all[] = { need_ring, rotate, NULL };
	int rc = run_list(r, all, err);

	settings_free(r);
	return rc;
}

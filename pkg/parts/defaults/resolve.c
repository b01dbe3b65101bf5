#include <string.h>
#include <unistd.h>

#include "defaults/fields.h"
#include "hosted/hosted.h"
#include "inventory/safe.h"
#include "kube/client.h"

#define SETTLED "settled" /* beside the fields in inventory.origins */

bool defaults_has_server(const struct node *n)
{
	return n->inv->control_plane && n->facts.has_apiserver_manifest &&
	       n->facts.interrupted != FACTS_INIT && n->facts.interrupted != FACTS_RESET;
}

bool defaults_has_plane(const struct run *r)
{
	return r->hosted ? hosted_exists(r->hosted) : run_any(r, defaults_has_server);
}

/* A CA alone is no cluster's: users bring their own. */
static bool has_keys(const struct node *n)
{
	return n->inv->control_plane && facts_pki(&n->facts, "sa.key");
}

static bool brings_keys(const struct run *r)
{
	auto_free char *key = plane_pki_path(run_plane(r), "sa.key"),
		       *copy = buf_text("%s%s", r->inv->kubeadm.files ?: "", key);

	return r->opt.saved_keys || (r->inv->kubeadm.files && access(copy, F_OK) == 0);
}

static bool was_asked(const struct node *n)
{
	return n->facts.asked_ms || n->failed;
}

static bool may_hide_cluster(const struct node *n)
{
	return n->inv->control_plane && !n->facts.is_complete;
}

bool defaults_has_cluster(const struct run *r)
{
	return defaults_has_plane(r) || run_any(r, has_keys) || brings_keys(r);
}

static bool is_running(const struct run *r)
{
	return defaults_has_cluster(r) || (run_any(r, was_asked) && run_any(r, may_hide_cluster));
}

bool defaults_is_off(const struct field *f, const char *value)
{
	return !strcmp(value, inventory_off_value(f->name) ?: "");
}

const char *defaults_origin(const struct inventory *inv, const char *field)
{
	return kube_text(json_object_get(inv->origins, field), "origin");
}

static void note(const struct run *r, const struct field *f, const char *origin, const char *why)
{
	json_object_set_new(r->inv->origins, f->name,
			    json_pack("{s:s, s:s}", "origin", origin, "why", why));
}

static bool set(const struct run *r, const struct field *f, const char *value)
{
	return value && inventory_set((struct inventory *)r->inv, f->name, value);
}

static bool is_ruled_out(struct run *r, const struct field *f)
{
	auto_free char *obstacle = f->rule_out ? f->rule_out(r) : nullptr;

	return obstacle;
}

static const char *find_kept(struct run *r, const struct field *f, const json_t *record)
{
	const char *recorded = json_string_value(json_object_get(record, f->name));
	bool is_off = recorded && defaults_is_off(f, recorded);

	if (!is_off && inventory_is_secret(f->name))
		recorded = nullptr; /* only its checksum */
	if (!defaults_has_plane(r))
		return is_off || !is_ruled_out(r, f) ? recorded : nullptr;
	if (f->restarts)
		return f->see(r) ?: is_off ? recorded : nullptr;
	return recorded ?: f->see(r);
}

static bool keep(struct run *r, const struct field *f, const json_t *record)
{
	const char *kept = find_kept(r, f, record);
	bool is_off = kept && defaults_is_off(f, kept);

	if ((is_off && f->parent && inventory_gives(r->inv, f->parent)) || !set(r, f, kept))
		return false;
	note(r, f, FROM_CLUSTER,
	     is_off ? "it was turned off in this cluster" : "the cluster has it");
	return true;
}

static void give_default(struct run *r, const struct field *f)
{
	auto_free char *obstacle = f->rule_out ? f->rule_out(r) : nullptr;

	set(r, f, obstacle ? inventory_off_value(f->name) : inventory_safe_value(f->name));
	note(r, f, obstacle ? LEFT_OUT : FROM_DEFAULT, obstacle ?: "the default");
}

static void go_without(struct run *r, const struct field *f)
{
	set(r, f, inventory_off_value(f->name));
	if (defaults_has_plane(r) || defaults_is_off(f, inventory_safe_value(f->name)))
		note(r, f, NEVER_CHOSEN, "the cluster runs without it");
	else if (is_ruled_out(r, f))
		give_default(r, f); /* for its reason */
	else
		note(r, f, LEFT_OUT,
		     "a cluster with existing keys gets only what hactl.yaml asks for");
}

/* record is NULL for a new cluster. What a cluster was seen to have stays, because the run's own
 * work may hide it for a while. */
static void resolve(struct run *r, const struct field *f, const json_t *record)
{
	if (inventory_gives(r->inv, f->name)) {
		note(r, f, FROM_FILE, "hactl.yaml has it");
	} else if (!strcmp(defaults_origin(r->inv, f->name), FROM_CLUSTER) ||
		   (record && keep(r, f, record))) {
		return;
	} else if (f->exempt && f->exempt(r)) {
		set(r, f, inventory_off_value(f->name));
		note(r, f, NEVER_CHOSEN, f->exempt(r));
	} else if (!record || (f->spreads && f->spreads(r))) {
		give_default(r, f);
	} else {
		go_without(r, f);
	}
}

int defaults_resolve(struct run *r, struct err *err)
{
	if (json_object_get(r->inv->origins, SETTLED))
		return 0;
	auto_json json_t *record = is_running(r) ? defaults_read_record(r) : nullptr;

	for (const struct field *f = defaults_fields; f->name; f++)
		if (f->needs_nodes && r->inv->hosted.config)
			set(r, f, inventory_off_value(f->name));
		else
			resolve(r, f, record);
	defaults_conclude(r);
	return defaults_find_name(r, err);
}

static void tell_left_out(const struct run *r)
{
	auto_json json_t *by_reason = json_object();
	const char *why;
	json_t *names;

	for (const struct field *f = defaults_fields; f->name; f++) {
		if (strcmp(defaults_origin(r->inv, f->name), LEFT_OUT) != 0)
			continue;
		why = kube_text(json_object_get(r->inv->origins, f->name), "why");
		const char *earlier = kube_text(by_reason, why);

		json_object_set_new(by_reason, why,
				    json_sprintf("%s%s%s", earlier, *earlier ? ", " : "",
						 f->parent ?: f->name));
	}
	json_object_foreach(by_reason, why, names)
		run_note(&r->all, "left out %s: %s", json_string_value(names), why);
}

static bool is_spared(const struct node *n)
{
	return n->inv->control_plane && !n->target;
}

static void tell_spread(const struct run *r)
{
	for (const struct field *f = defaults_fields; f->name && defaults_has_plane(r); f++) {
		const char *off = inventory_off_value(f->name);

		if (off && !strcmp(defaults_origin(r->inv, f->name), FROM_DEFAULT) &&
		    !(f->parent && inventory_gives(r->inv, f->parent)) && !f->restarts)
			run_note(&r->all,
				 "%s is on by default%s; to turn it off, set it to %s in %s",
				 f->parent ?: f->name,
				 run_any(r, is_spared) ? " from the next 'hactl apply'" : "", off,
				 r->inv->path);
	}
}

int defaults_leave_out(struct run *r, const char *field, const char *why, struct err *err)
{
	const struct field *f = defaults_fields;

	while (strcmp(f->name, field) != 0)
		f++;
	if (plane_matches(defaults_origin(r->inv, field), "@(" FROM_FILE "|" FROM_CLUSTER ")"))
		return err_set(err, ERR_CONFIG, "%s: %s", field, why);
	set(r, f, inventory_off_value(field));
	note(r, f, LEFT_OUT, why);
	defaults_conclude(r);
	run_note(&r->all, "left out %s: %s", field, why);
	return 0;
}

/* Only the nodes had it: they delete it with the snapshots' task, and no backup has it. */
static void warn_of_lost_copy(const struct run *r)
{
	auto_json json_t *record = defaults_read_record(r);

	if (r->inv->maintenance.every_ms &&
	    !strcmp(defaults_origin(r->inv, COPIES), NEVER_CHOSEN) &&
	    !plane_matches(kube_text(record, COPIES), "?(none)"))
		run_warn(&r->all,
			 "the snapshots no longer have their copyCommand, and stay on the nodes; "
			 "add it to %s again, or set it to none",
			 r->inv->path);
}

int defaults_settle(struct run *r, struct err *err)
{
	if (json_object_get(r->inv->origins, SETTLED))
		return 0;
	if (defaults_resolve(r, err) < 0)
		return -1;
	json_object_set_new(r->inv->origins, SETTLED, json_true());
	defaults_tell_name(r);
	tell_left_out(r);
	tell_spread(r);
	warn_of_lost_copy(r);
	return 0;
}

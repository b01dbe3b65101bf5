/*
 * A cluster's record of its choices: one line of JSON that maps fields to values. It lies beside
 * the keys, so a restore leaves it alone, and new nodes and backups get it. The highest serial
 * counts.
 */
#include <string.h>

#include "base/file.h"
#include "defaults/fields.h"
#include "hosted/hosted.h"
#include "inventory/safe.h"
#include "kube/client.h"
#include "pki/pki.h"
#include "remote/tar.h"

#define SERIAL "serial"
#define RECORD_MAX 4096

static const char *text_of(const struct node *n)
{
	return n->inv->control_plane ? facts_own(&n->facts, "record", "choices") ?: "" : "";
}

/* A machine that is about to join may still have the record of another cluster. */
static bool belongs(const struct node *n)
{
	const struct facts_file *own = facts_pki(&n->facts, "ca.crt");

	if (!n->inv->control_plane || !defaults_has_plane(n->run))
		return n->inv->control_plane && facts_pki(&n->facts, "sa.key");
	for (const struct node *o = n->run->nodes; o < n->run->nodes + n->run->n; o++) {
		const struct facts_file *ca = facts_pki(&o->facts, "ca.crt");

		if (defaults_has_server(o) &&
		    (o == n || (own && ca && !strcmp(own->sha256, ca->sha256))))
			return true;
	}
	return false;
}

static json_int_t serial_of(const json_t *record)
{
	return json_integer_value(json_object_get(record, SERIAL));
}

/* A damaged record counts as none, which turns nothing off. */
static void take_later(json_t **latest, const char *text)
{
	auto_json json_t *other = json_loads(text, 0, nullptr);

	if (serial_of(other) <= serial_of(*latest) || serial_of(other) > INT32_MAX)
		return;
	json_decref(*latest);
	*latest = TAKE(other);
}

/* From a .pki.tar: that of a restore, or one that was unpacked into kubeadm.files. */
static void take_copy(const struct run *r, json_t **latest)
{
	auto_free char *path = plane_pki_path(run_plane(r), PLANE_CHOICES_FILE),
		       *copy = buf_text("%s%s", r->inv->kubeadm.files ?: "", path);
	auto_err struct err absent = ERR_INIT;
	auto_buf struct buf text = BUF_INIT;

	if (r->opt.saved_keys)
		tar_read(r->opt.saved_keys, path, &text);
	else if (!r->inv->kubeadm.files || file_read(copy, RECORD_MAX, &text, &absent) < 0)
		return;
	take_later(latest, buf_str(&text));
}

json_t *defaults_read_record(const struct run *r)
{
	json_t *latest = json_object();

	if (r->hosted)
		take_later(&latest, hosted_text(r->hosted, HOSTED_CHOICES));
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (belongs(n))
			take_later(&latest, text_of(n));
	if (!defaults_has_plane(r))
		take_copy(r, &latest);
	return latest;
}

const char *defaults_read_protected_signing(const struct run *r)
{
	const char *text = r->hosted ? hosted_text(r->hosted, "protect") : "";

	for (const struct node *n = r->nodes; n < r->nodes + r->n && !*text; n++)
		text = belongs(n) ? facts_own(&n->facts, "record", "protect") ?: "" : "";
	return !*text ? nullptr : strstr(text, "Certificates: false") ? "false" : "true";
}

/* ---- what it should be ---- */

static void enter(struct run *r, const struct field *f, json_t *record)
{
	auto_free char *value = inventory_get(r->inv, f->name);
	const char *origin = defaults_origin(r->inv, f->name);
	bool is_off = defaults_is_off(f, value);
	char sum[65];

	if (!*origin || (is_off && !plane_matches(origin, "@(" FROM_FILE "|" FROM_CLUSTER ")"))) {
		/* an earlier attempt to create it may have had that */
		if (!defaults_has_plane(r) && !inventory_is_secret(f->name))
			json_object_del(record, f->name);
		return;
	}
	if (is_off && f->restarts && defaults_has_plane(r) && f->see(r))
		return; /* the wish has not been rolled out */
	pki_sha256(value, strlen(value), sum);
	if (!is_off && f->is_addon && defaults_has_plane(r) && !f->see(r))
		json_object_del(record, f->name);
	else
		json_object_set_new(record, f->name,
				    json_string(!is_off && inventory_is_secret(f->name) ? sum :
											  value));
}

char *defaults_wanted_record(struct run *r)
{
	auto_json json_t *had = defaults_read_record(r), *record = json_copy(had);

	for (const struct field *f = defaults_fields; f->name; f++)
		enter(r, f, record);
	defaults_enter_name(r, record);
	if (!serial_of(had) || !json_equal(had, record))
		json_object_set_new(record, SERIAL, json_integer(serial_of(had) + 1));
	return MUST(json_dumps(record, JSON_SORT_KEYS));
}

static bool keeps_record(const struct node *n)
{
	return n->remote && n->inv->control_plane && !n->failed &&
	       (n->facts.has_apiserver_manifest || n == n->run->now->seed);
}

static bool lags(const struct node *n, const char *wanted)
{
	return keeps_record(n) &&
	       (strcmp(text_of(n), wanted) != 0 || facts_own(&n->facts, "record", "protect"));
}

bool defaults_is_recorded(struct run *r)
{
	auto_free char *wanted = defaults_wanted_record(r);

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (lags(n, wanted))
			return false;
	return !r->hosted || !strcmp(hosted_text(r->hosted, HOSTED_CHOICES), wanted);
}

/* The units' files show only that something differs. */
void defaults_list_changes(struct run *r, struct strs *out)
{
	auto_free char *text = defaults_wanted_record(r);
	auto_json json_t *had = defaults_read_record(r), *wanted = json_loads(text, 0, nullptr);

	for (const struct field *f = defaults_fields; f->name; f++) {
		const char *old = kube_text(had, f->name), *new = kube_text(wanted, f->name);

		if (!*old || !strcmp(old, new) ||
		    !plane_matches(f->name, "@(maintenance.*|gracefulShutdown)"))
			continue;
		if (inventory_is_secret(f->name))
			strs_printf(out, "%s %s", f->name,
				    defaults_is_off(f, new) ? "becomes none" : "changes");
		else
			strs_printf(out, "%s: %s becomes %s", f->name, old, new);
	}
}

/* ---- writing it ---- */

static int put(struct node *n, const char *record, struct err *err)
{
	auto_free char *path = node_pki_path(n, PLANE_CHOICES_FILE),
		       *former = node_pki_path(n, PLANE_PROTECT_FILE),
		       *line = buf_text("%s\n", record);
	const struct remote_file file = { path, line, strlen(line), 0600 };
	const struct remote_var vars[] = { { "path", former }, { nullptr, nullptr } };
	const struct remote_cmd drop = { .script = "rm -f \"$path\"", .vars = vars };

	n->stale = true;
	if (remote_put(n->remote, &file, 1, nullptr, err) < 0 ||
	    (facts_own(&n->facts, "record", "protect") &&
	     remote_check(n->remote, &drop, nullptr, err) < 0))
		return -1;
	return node_facts(n, err);
}

static int check_record(struct node *all, struct err *)
{
	return run_done_if(defaults_is_recorded(all->run), "the cluster has not recorded them");
}

static int write_record(struct node *all, struct err *err)
{
	struct run *r = all->run;
	auto_free char *wanted = defaults_wanted_record(r);

	if (r->hosted)
		return hosted_put_text(r->hosted, HOSTED_CHOICES, wanted, err) < 0 ?
			       -1 :
			       hosted_put_text(r->hosted, "protect", "", err);
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (lags(n, wanted) && put(n, wanted, err) < 0)
			return err_wrap(err, "%s", n->name);
	return 0;
}

STEP(record, .name = "choices", .doing = "recording the cluster's choices",
     .action = "record the cluster's choices", .done = "recorded the cluster's choices",
     .check = check_record, .apply = write_record);

int defaults_record(struct run *r, struct err *err)
{
	auto_strs struct strs changes = STRS_INIT;

	defaults_list_changes(r, &changes);
	for (size_t i = 0; i < changes.n; i++)
		run_note(&r->all, "%s", changes.v[i]);
	return defaults_is_recorded(r) ? 0 : record(&r->all, err);
}

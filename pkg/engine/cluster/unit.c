#include "units/units.h"

#include <assert.h>
#include <string.h>

#include "base/pattern.h"
#include "pki/pki.h"
#include "tmpl/tmpl.h"
#include "units/maintenance.h"

const struct unit *const units_all[] = { &units_maintenance, &units_shutdown, NULL };

/* ---- files ---- */

struct buf *units_add_file(struct units_files *f, const char *path)
{
	assert(f->n < UNITS_FILES);
	f->paths[f->n] = path;
	return &f->texts[f->n++];
}

static void release_files(struct units_files *f)
{
	while (f->n)
		buf_wipe(&f->texts[--f->n]);
}

void units_put(struct buf *out, const char *name, const char *value)
{
	buf_printf(out, "%s=", name);
	remote_quote(out, value);
	buf_puts(out, "\n");
}

/* ---- what a node has ---- */

static size_t count_files(const struct node *n, const struct unit *u)
{
	auto_free char *pattern =
		buf_text("file /etc/@(hactl/|systemd/system/?(*.scope.d/)hactl-)%s*", u->name);
	size_t count = 0;

	for (size_t i = 0; i < n->facts.own.n; i++)
		count += pattern_matches(pattern, n->facts.own.v[i], 0);
	return count;
}

bool units_has(const struct node *n, const struct unit *u)
{
	return count_files(n, u);
}

static bool has_files(const struct node *n, const struct unit *u)
{
	AUTO(release_files) struct units_files f = { .n = 0 };
	auto_err struct err ignored = ERR_INIT;
	char sum[65];

	if (u->render(n, &f, &ignored) < 0)
		return false;
	for (size_t i = 0; i < f.n; i++) {
		pki_sha256(buf_str(&f.texts[i]), f.texts[i].len, sum);
		if (strcmp(facts_own(&n->facts, "file", f.paths[i]) ?: "", sum) != 0)
			return false;
	}
	return f.n == count_files(n, u);
}

const char *units_describe_lag(const struct node *n, const struct unit *u)
{
	if (!u->is_wanted(n))
		return units_has(n, u) ? "is installed, but is turned off" : NULL;
	if (!units_has(n, u))
		return "is not installed";
	if (strcmp(facts_own(&n->facts, "unit", u->started) ?: "", "active enabled") != 0)
		return "is stopped, or does not start at boot";
	return has_files(n, u) ? NULL : "has other settings, or is from another release of hactl";
}

/* ---- changing that ---- */

static int check(struct node *n, struct err *err)
{
	const struct unit *u = n->ctx;

	if (node_facts(n, err) < 0)
		return -1;
	const char *lag = units_describe_lag(n, u);

	return run_done_if(!lag, "%s %s", u->started, lag ?: "");
}

static int call(struct node *n, const char *how, const char *files, struct err *err)
{
	const struct unit *u = n->ctx;
	auto_free char *script = buf_text("%s%s \"$name\"\n", tmpl_text("units.sh"), how);
	const struct remote_var vars[] = {
		{ "name", u->name }, { "started", u->started }, { "files", files }, { NULL, NULL }
	};
	const struct remote_cmd cmd = { .script = script, .name = "units.sh", .vars = vars };

	n->stale = true;
	return remote_check(n->remote, &cmd, NULL, err);
}

static int install(struct node *n, struct err *err)
{
	AUTO(release_files) struct units_files f = { .n = 0 };
	struct remote_file files[UNITS_FILES];
	auto_buf struct buf paths = BUF_INIT;
	const struct unit *u = n->ctx;

	if (u->render(n, &f, err) < 0)
		return -1;
	for (size_t i = 0; i < f.n; i++) {
		files[i] = (struct remote_file){ f.paths[i], buf_str(&f.texts[i]), f.texts[i].len,
						 strstr(f.paths[i], "/systemd/") ? 0644 : 0600 };
		buf_printf(&paths, " %s ", f.paths[i]);
	}
	if (remote_put(n->remote, files, f.n, NULL, err) < 0)
		return -1;
	return call(n, "start_unit", buf_str(&paths), err);
}

static int remove_unit(struct node *n, struct err *err)
{
	return call(n, "remove_unit", "", err);
}

static int apply_all(struct node *n, struct err *err)
{
	for (const struct unit *const *u = units_all; *u; u++) {
		bool is_wanted = (*u)->is_wanted(n);
		struct step step = is_wanted ? (*u)->install : (*u)->remove;

		step.check = check;
		step.apply = is_wanted ? install : remove_unit;
		if ((is_wanted || units_has(n, *u)) && run_step_with(n, &step, (void *)*u, err) < 0)
			return -1;
	}
	return 0;
}

static bool is_member(const struct node *n)
{
	return n->target && n->remote && !n->skipped &&
	       (n->would_join || n->is_new || n->facts.has_kubelet_conf);
}

int units_apply(struct run *r, struct err *err)
{
	return run_each(r, is_member, 0, apply_all, err) < 0 ? -1 : maintenance_finish(r, err);
}

#include "cluster/unit.h"

#include <string.h>

#include "base/pattern.h"
#include "pki/pki.h"
#include "tmpl/tmpl.h"

void unit_put(struct buf *out, const char *name, const char *value)
{
	buf_printf(out, "%s=", name);
	remote_quote(out, value);
	buf_puts(out, "\n");
}

/* ---- what a node has ---- */

/* Lists the unit's files on the node, except those in t. */
static void list_others(const struct node *n, const struct unit *u, const struct tree *t,
			struct strs *out)
{
	auto_free char *any = buf_text("@(%s|%s)", u->paths, u->elsewhere ?: "");
	auto_strs struct strs all = STRS_INIT;

	for (char *space = any; (space = strchr(space, ' '));)
		*space = '|';
	facts_list_own(&n->facts, "file", &all);
	for (size_t i = 0; i < all.n; i++)
		if (pattern_matches(any, all.v[i], 0) && !(t && strs_has(&t->paths, all.v[i])))
			strs_add(out, all.v[i]);
}

static bool has_others(const struct node *n, const struct unit *u, const struct tree *t)
{
	auto_strs struct strs others = STRS_INIT;

	list_others(n, u, t, &others);
	return others.n;
}

bool unit_is_on(const struct node *n, const struct unit *u)
{
	return has_others(n, u, nullptr);
}

bool unit_has_file(const struct node *n, const struct tree *t, size_t i)
{
	char sum[65];

	pki_sha256(buf_str(&t->data[i]), t->data[i].len, sum);
	return !strcmp(facts_own(&n->facts, "file", t->paths.v[i]) ?: "", sum);
}

bool unit_has_only(const struct node *n, const struct unit *u, const struct tree *t)
{
	for (size_t i = 0; i < t->paths.n; i++)
		if (!unit_has_file(n, t, i))
			return false;
	return !has_others(n, u, t);
}

static const char *find_lag(const struct node *n, const struct unit *u)
{
	auto_tree struct tree t = {};
	auto_err struct err ignored = ERR_INIT;

	if (!u->is_wanted(n))
		return unit_is_on(n, u) ? "is installed, but is turned off" : nullptr;
	if (!unit_is_on(n, u))
		return "is not installed";
	if (u->started &&
	    strcmp(facts_own(&n->facts, "unit", u->started) ?: "", "active enabled") != 0)
		return "is stopped, or does not start at boot";
	if (u->render(n, &t, &ignored) < 0 || !unit_has_only(n, u, &t))
		return "has other settings, or is from another release of hactl";
	return nullptr;
}

char *unit_describe_lag(const struct node *n, const struct unit *u)
{
	const char *lag = find_lag(n, u);

	return lag ? buf_text("%s %s", u->started ?: u->paths, lag) : nullptr;
}

/* ---- changing that ---- */

static int call(struct node *n, const struct unit *u, struct buf *lines, struct err *err)
{
	if (u->field && !u->started && strstr(u->paths, "/systemd/"))
		buf_puts(lines, "systemctl daemon-reload\n");
	auto_free char *script = buf_text("%s%s%s", tmpl_text("units.sh"),
					  u->removal ? tmpl_text("node-reset.sh") : "",
					  buf_str(lines));
	const struct remote_cmd cmd = { .script = script,
					.name = "units.sh",
					.survives = u->removal };

	n->stale = true;
	return lines->len ? remote_check(n->remote, &cmd, nullptr, err) : 0;
}

int unit_write(struct node *n, const struct unit *u, const struct tree *t, struct err *err)
{
	auto_strs struct strs others = STRS_INIT;
	auto_buf struct buf lines = BUF_INIT;
	struct remote_file files[TREE_FILES];

	for (size_t i = 0; i < t->paths.n; i++)
		files[i] = (struct remote_file){ t->paths.v[i], buf_str(&t->data[i]),
						 t->data[i].len, t->modes[i] };
	list_others(n, u, t, &others);
	for (size_t i = 0; i < others.n; i++) {
		buf_puts(&lines, "rm -f ");
		remote_quote(&lines, others.v[i]);
		buf_puts(&lines, " || exit\n");
	}
	if (u->started)
		buf_printf(&lines, "start_unit %s %s\n", u->name, u->started);
	if (t->paths.n && remote_put(n->remote, files, t->paths.n, nullptr, err) < 0)
		return -1;
	return call(n, u, &lines, err);
}

void unit_add_removal(const struct unit *u, struct buf *out)
{
	if (u->started)
		buf_printf(out, "remove_unit %s %s", u->name, u->paths);
	else
		buf_printf(out, "%s %s", u->removal ?: "rm -f", u->paths);
}

int unit_remove(struct node *n, const struct unit *u, struct err *err)
{
	auto_buf struct buf lines = BUF_INIT;

	unit_add_removal(u, &lines);
	buf_puts(&lines, " || exit\n");
	return call(n, u, &lines, err);
}

static int check(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	auto_free char *lag = unit_describe_lag(n, n->ctx);

	return run_done_if(!lag, "%s", lag ?: "");
}

static int apply(struct node *n, struct err *err)
{
	const struct unit *u = n->ctx;
	auto_tree struct tree t = {};

	if (!u->is_wanted(n))
		return unit_remove(n, u, err);
	return u->render(n, &t, err) < 0 ? -1 : unit_write(n, u, &t, err);
}

int unit_apply(struct node *n, const struct unit *u, struct err *err)
{
	bool is_wanted = u->is_wanted(n);
	struct step step = is_wanted ? u->install : u->remove;

	step.check = check;
	step.apply = apply;
	return is_wanted || unit_is_on(n, u) ? run_step_with(n, &step, (void *)u, err) : 0;
}

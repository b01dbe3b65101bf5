/* Runs the scripts of templates/machine. */
#include <string.h>

#include "inventory/proxy.h"
#include "machine/parts.h"
#include "run/direct.h"
#include "run/job.h"
#include "tmpl/tmpl.h"

#define WARNING "hactl: "

static void add_variable(struct buf *script, const char *name, const char *value)
{
	buf_printf(script, "%s=", name);
	remote_quote(script, value);
	buf_puts(script, "\n");
}

static bool is_for_containerd(const struct machine_script *s)
{
	return !strncmp(s->name, "containerd-", strlen("containerd-"));
}

/* The proxy and the logins are in the script's text, because variables are logged. */
static int compose(const struct node *n, const struct machine_script *s, struct buf *script,
		   struct err *err)
{
	static const char *const managers[] = { "pm.sh", "pm-apt.sh", "pm-dnf.sh", "pm-zypper.sh" };
	const char *imagined = n->machine ? n->machine->imagined : NULL;
	const struct run *r = n->run;
	auto_free char *cluster = imagined ? strs_copy("") : run_no_proxy(r),
		       *more = strs_join(&r->inv->proxy.except, ","),
		       *direct = buf_text("localhost,127.0.0.1,%s%s%s", cluster, *more ? "," : "",
					  more);
	auto_wipe struct buf proxy = BUF_INIT, logins = BUF_INIT;

	if (machine_list_logins(n, s, &logins, err) < 0)
		return -1;
	if (!imagined && inventory_read_proxy(r->inv, &proxy, err) < 0)
		return -1;
	buf_reserve(script, 128 << 10);
	buf_puts(script, imagined ? imagined : "imagined=\n");
	add_variable(script, "how", s->how ? s->how : "");
	add_variable(script, "logins", buf_str(&logins));
	add_variable(script, "proxy", buf_str(&proxy));
	if (proxy.len)
		add_variable(script, "no_proxy", direct);
	buf_puts(script, tmpl_text("machine-lib.sh"));
	for (size_t i = 0; s->with_manager && i < countof(managers); i++)
		buf_puts(script, tmpl_text(managers[i]));
	if (is_for_containerd(s))
		buf_printf(script, "%s%s", tmpl_text("containerd-lib.sh"),
			   tmpl_text("containerd-settings.sh"));
	buf_puts(script, tmpl_text(s->name));
	return 0;
}

static struct remote_cmd command(const struct node *n, const struct machine_script *s,
				 const struct buf *script)
{
	return (struct remote_cmd){ .script = buf_str(script),
				    .vars = s->vars,
				    .name = s->name,
				    .timeout_ms = n->machine && n->machine->imagined ?
							  REMOTE_NO_TIMEOUT :
							  n->run->inv->timeouts.install_ms };
}

int machine_run(struct node *n, const struct machine_script *s, struct remote_result *res,
		struct err *err)
{
	auto_remote_result struct remote_result own = REMOTE_RESULT_INIT;
	auto_wipe struct buf script = BUF_INIT;

	res = res ? res : &own;
	if (compose(n, s, &script, err) < 0)
		return -1;
	struct remote_cmd cmd = command(n, s, &script);

	cmd.survives = s->how && !strcmp(s->how, "apply");
	return remote_check(n->remote, &cmd, res, err);
}

int machine_tell_plainly(const struct remote_result *res, struct err *err)
{
	const char *said = buf_str(&res->err), *end = said + res->err.len, *line;

	while (end > said && end[-1] == '\n')
		end--;
	if (err->kind != ERR_REMOTE || res->status <= 0 || end == said)
		return -1;
	line = memrchr(said, '\n', (size_t)(end - said));
	line = line ? line + 1 : said;
	err_clear(err);
	return err_set(err, ERR_FAILED, "%.*s", end - line < 600 ? (int)(end - line) : 600, line);
}

struct lock_wait {
	const struct node *node;
	bool is_told;
};

/* These lines are from apt, dnf 4, dnf 5 and zypper. apt repeats its line each second. */
static void tell_lock(void *ctx, const char *line)
{
	static const char *const signs[] = { "Could not get lock", "Waiting for process with pid",
					     "transaction lock", "System management is locked" };
	const char *holder = strstr(line, "held by process");
	struct lock_wait *w = ctx;

	for (size_t i = 0; !w->is_told && i < countof(signs); i++) {
		w->is_told = strstr(line, signs[i]);
		if (w->is_told && holder)
			run_note(w->node, "waiting for the package manager's lock, %.*s",
				 (int)strcspn(holder, "."), holder);
		else if (w->is_told)
			run_note(w->node, "waiting for the package manager's lock: %.200s", line);
	}
}

int machine_run_job(struct node *n, const struct machine_script *s, struct err *err)
{
	auto_wipe struct buf script = BUF_INIT;

	if (compose(n, s, &script, err) < 0)
		return -1;
	const struct node_job job = {
		.name = "packages",
		.what = is_for_containerd(s) ? "the upgrade of containerd" : "the package manager",
		.cmd = command(n, s, &script),
		.on_line = tell_lock,
		.ctx = &(struct lock_wait){ .node = n },
	};

	return node_job(n, &job, err);
}

int machine_check(struct node *n, const char *name, const struct remote_var *vars, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (machine_run(n, &(struct machine_script){ name, "check", vars, false }, &res, err) < 0)
		return -1;
	for (char *rest = res.out.data, *line; (line = strsep(&rest, "\n")) && *line;)
		run_todo(n, "would %s", line);
	return !res.out.len;
}

int machine_apply(struct node *n, const char *name, const struct remote_var *vars, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	n->stale = true;
	if (machine_run(n, &(struct machine_script){ name, "apply", vars, false }, &res, err) < 0)
		return -1;
	for (char *rest = res.out.data, *line; (line = strsep(&rest, "\n"));)
		if (!strncmp(line, WARNING, strlen(WARNING)))
			run_warn(n, "%s", line + strlen(WARNING));
	return 0;
}

/* Runs helm on this machine. */
#include <string.h>
#include <sys/param.h>

#include "addons/chart.h"
#include "base/file.h"
#include "base/mask.h"
#include "base/number.h"
#include "kit/fetch.h"
#include "kube/loan.h"
#include "remote/local.h"
#include "tmpl/tmpl.h"

constexpr int HELM_MS = 5 * 60 * 1000; /* also its own limit for a hook */
constexpr int HOOKS_MAX = 12;          /* that all take so long */
constexpr int NEEDS_CLUSTER = 10;      /* an exit status of helm-template.sh */
constexpr int OLDEST_OF_3 = 17;        /* it has --take-ownership */
constexpr size_t REASON_MAX = 700;
constexpr size_t QUOTE_MAX = 80;
constexpr size_t VALUE_MIN = 4; /* that is masked */

/* ---- errors ---- */

/* Masks each text of the values where helm quotes it. */
static void mask_values(char *said, json_t *value) // NOLINT(misc-no-recursion): YAML has a depth
						   // limit
{
	const char *text = json_string_value(value) ?: "";
	size_t len = strlen(text);
	json_t *item;

	for (char *at = said; len >= VALUE_MIN && (at = strstr(at, text)); at++)
		if (at > said && is_any_of(at[-1], "\"'") && is_any_of(at[len], "\"'\\"))
			memset(at, '*', len);
	JSON_EACH(item, value)
		mask_values(said, item);
	for (void *at = json_object_iter(value); at; at = json_object_iter_next(value, at))
		mask_values(said, json_object_iter_value(at));
}

static void mask_file(char *said, const char *path)
{
	const struct yaml_limits limits = { .bytes = CHART_VALUES_MAX, .depth = 200 };
	auto_err struct err ignored = ERR_INIT;
	auto_wipe struct buf text = BUF_INIT;

	if (!path || file_read(path, CHART_VALUES_MAX, &text, &ignored) < 0)
		return;
	auto_yaml struct yaml_stream *s = yaml_parse(path, buf_str(&text), text.len, &limits,
						     &ignored);

	for (size_t i = 0; s && i < yaml_count(s); i++) {
		auto_json json_t *values = yaml_to_json(yaml_root(s, i));

		mask_values(said, values);
	}
}

static size_t measure_quote(const char *quote)
{
	size_t len = 1;

	while (quote[len] && quote[len] != '"')
		len += quote[len] == '\\' && quote[len + 1] ? 2 : 1;
	return len + (quote[len] == '"');
}

/* Returns it as one line, without long quotes: the API repeats a whole object that it refuses. */
static char *shorten(const char *said)
{
	struct buf line = BUF_INIT;

	while (*said && line.len < REASON_MAX) {
		size_t spaces = strspn(said, " \t\r\n"), len = spaces ?:
								       *said == '"' ?
								       measure_quote(said) :
								       1;

		if (spaces)
			buf_puts(&line, said[len] ? " " : "");
		else if (len > QUOTE_MAX)
			buf_puts(&line, "\"...\"");
		else
			buf_add(&line, said, len);
		said += len;
	}
	return buf_detach(&line);
}

static int explain(const char *output, const char *values, struct err *err)
{
	const char *error = strstr(output, "Error: ");
	auto_free char *said = strs_copy(error ? error + strlen("Error: ") : output);
	char *advice = strstr(said, "Use --debug");

	if (advice)
		*advice = '\0';
	mask_file(said, values);
	auto_free char *line = shorten(said);

	mask_secrets(line);
	return err_set(err, ERR_CONFIG, "%s", line);
}

/* ---- scripts ---- */

struct call {
	const char *name;   /* of a template, or NULL */
	const char *script; /* follows it; may be NULL */
	const struct remote_var *vars;
	const char *values; /* a path, or NULL */
	int timeout_ms;
	struct buf *out; /* may be NULL */
};

/* Returns the exit status or -1, and sets err unless that is 0. */
static int run_here(const struct call *c, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_buf struct buf script = BUF_INIT;
	struct remote *here = remote_local();

	buf_puts(&script, "PATH=");
	remote_quote(&script, getenv("PATH") ?: "/usr/bin:/bin");
	buf_printf(&script, "\n%s%s", c->name ? tmpl_text("helm-lib.sh") : "",
		   c->script ?: tmpl_text(c->name));
	const struct remote_cmd cmd = { .script = script.data,
					.vars = c->vars,
					.timeout_ms = c->timeout_ms ?: HELM_MS,
					.max_output = 4UL * KIT_FILE_MAX,
					.name = c->name ?: "chart",
					.private = true };

	here->root = REMOTE_ROOT_NONE;
	int rc = remote_run(here, &cmd, &res, err);

	remote_close(here);
	if (rc < 0)
		return -1;
	if (res.status)
		(void)explain(buf_str(&res.err), c->values, err);
	if (c->out && (!res.status || res.status == NEEDS_CLUSTER))
		buf_add(c->out, buf_str(&res.out), res.out.len);
	return res.status;
}

int helm_check(const struct run *r, struct err *err)
{
	auto_buf struct buf out = BUF_INIT;
	const struct call c = { "helm version", "helm version --short", .out = &out };

	if (r->addons->helm)
		return 0;
	if (run_here(&c, err) != 0)
		return -1;
	const char *version = buf_str(&out) + strspn(buf_str(&out), "v");
	int major = number_at(version), second = number_at((strchr(version, '.') ?: ".") + 1);

	if (major < 3 || (major == 3 && second < OLDEST_OF_3))
		return err_set(err, ERR_CONFIG,
			       "this machine has Helm %d.%d; install Helm 4, or 3.%d or newer",
			       major, second, OLDEST_OF_3);
	r->addons->helm = major;
	return 0;
}

char *helm_pull(const struct run *r, const struct inv_addon *a, struct err *err)
{
	struct addons *all = r->addons;
	auto_wipe struct buf login = BUF_INIT;
	auto_buf struct buf path = BUF_INIT;

	if (inventory_read_login("loginFile", a->login_file, &login, err) < 0 ||
	    (!all->needs && !all->work && remote_temporary(&all->work, err) < 0))
		return nullptr;
	const struct remote_var vars[] = { { "work", all->needs ? all->needs->work : all->work },
					   { "chart", a->chart },
					   { "repository", a->repository ?: "" },
					   { "version", a->version ?: "" },
					   { "login", buf_str(&login) },
					   {} };

	if (run_here(&(struct call){ "helm-pull.sh", .vars = vars, .out = &path }, err) == 0)
		return strs_copy(buf_str(&path));
	(void)err_wrap(err, "cannot download its chart");
	(void)kit_advise_login("its loginFile", err);
	return nullptr;
}

void helm_clean_up(struct addons *all)
{
	auto_free char *work = TAKE(all->work);
	const struct remote_var vars[] = { { "work", work }, {} };
	auto_err struct err ignored = ERR_INIT;

	if (work)
		(void)run_here(&(struct call){ .script = "rm -rf \"$work\"", .vars = vars },
			       &ignored);
}

int helm_list_directory(const char *chart, struct buf *out, struct err *err)
{
	const struct remote_var vars[] = { { "chart", chart }, {} };
	const struct call c = {
		.script = "cd -- \"$chart\" && find -L . -name .git -prune -o -type f "
			  "-exec sha256sum {} + | sort",
		.vars = vars,
		.out = out
	};

	return run_here(&c, err) == 0 ? 0 : err_wrap(err, "cannot read its chart");
}

const char *helm_release_name(const struct addon *a)
{
	return a->inv->name ?: "network-plugin";
}

#define CHART_VARS(a) \
	{ "name", helm_release_name(a) }, { "space", (a)->inv->space }, \
	{ "chart", (a)->chart.path }, { "defaults", (a)->chart.defaults }, \
	{ "values", (a)->inv->values ?: "" }

int helm_template(const struct addon *a, const char *kubernetes, struct buf *out, struct err *err)
{
	const struct remote_var vars[] = { CHART_VARS(a), { "kubernetes", kubernetes }, {} };
	const struct call c = { "helm-template.sh", .vars = vars, .values = a->inv->values,
				.out = out };
	int status = run_here(&c, err);

	if (status == 0 || status == NEEDS_CLUSTER)
		return status != 0;
	return err_wrap(err, "cannot render its chart");
}

int helm_run(const struct run *r, const struct helm_order *order, struct err *err)
{
	const struct addon *a = r->addons->current;
	AUTO(kube_end_loan) struct kube_loan loan = {};
	int hook_ms = MAX(HELM_MS, r->inv->timeouts.ready_ms);

	if (kube_lend(r->now->api, &loan, err) < 0)
		return -1;
	auto_free char *major = buf_text("%d", r->addons->helm),
		       *seconds = buf_text("%d", hook_ms / 1000),
		       *revision = buf_text("%d", order->revision);
	const struct remote_var vars[] = { CHART_VARS(a),
					   { "how", order->how },
					   { "major", major },
					   { "seconds", seconds },
					   { "revision", revision },
					   { "option", order->option ?: "" },
					   { "prepared", order->prepared ?: "" },
					   { "kubeconfig", buf_str(&loan.kubeconfig) },
					   { "host", loan.host },
					   { "server_name", loan.server_name },
					   {} };
	const struct call c = { "helm-release.sh", .vars = vars, .values = a->inv->values,
				.timeout_ms = HOOKS_MAX * hook_ms, .out = order->out };
	int status = run_here(&c, err);

	if (status > 0)
		err->kind = ERR_REMOTE;
	return status ? -1 : 0;
}

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "cmd.h"
#include "config_findings.h"
#include "inventory/inventory.h"
#include "kubeadm/releases.h"
#include "plane/options.h"
#include "preflight/preflight.h"
#include "remote/local.h"
#include "session/identity.h"
#include "apply/judge.h"

#define MAX_FILE (4 << 20)

struct validate_opts {
	const char *config, *kubeadm;
	int output;
	bool strict;
};

static const struct cli_opt opts[] = {
	OPT_STR(struct validate_opts, config, 'c', "config", "FILE",
		"cluster description (default: ./hactl.yaml)"),
	OPT_STR(struct validate_opts, kubeadm, 0, "kubeadm", "PATH",
		"the kubeadm that judges its files, or 'none' (default: the one in PATH)"),
	OPT_FLAG(struct validate_opts, strict, 0, "strict", "fail on warnings, too"),
	OPT_CHOICE(struct validate_opts, output, 'o', "output", session_outputs, "output format"),
	OPT_END,
};

/* Finds "kind: ClusterConfiguration" and the like, even if the apiVersion is missing or wrong. */
static bool has_kind_of_kubeadm(const char *text)
{
	static const char ending[] = "Configuration";

	for (const char *at = text; (at = strstr(at, "kind")); at++)
		if (at[4 + strspn(at + 4, "\"' ")] == ':' &&
		    memmem(at, strcspn(at, "\r\n"), ending, sizeof(ending) - 1))
			return true;
	return false;
}

/* kubeadm's documents, and those that go with them, have an API group below k8s.io. Everything else
 * counts as hactl.yaml, so that its errors name what is missing. */
static bool is_ours(const struct buf *text)
{
	if (!strstr(buf_str(text), "kubeadm.k8s.io/") &&
	    !strstr(buf_str(text), ".config.k8s.io/") &&
	    inventory_name_other(buf_str(text), text->len))
		return true;
	return strstr(buf_str(text), "apiVersion: hactl/") ||
	       !(strstr(buf_str(text), "k8s.io/") || has_kind_of_kubeadm(buf_str(text)));
}

int config_check(const struct inventory *inv, struct err *err)
{
	auto_verdict struct verdict verdict = { 0 };

	apply_judge_alone(inv, &verdict);
	return verdict.errors.n ? err_set(err, ERR_CONFIG, "%s", verdict.errors.v[0]) : 0;
}

struct validation {
	const struct validate_opts *o;
	struct findings findings;
	struct strs named; /* files that were checked with their hactl.yaml */
	struct remote *here;
	char *program, *release; /* of kubeadm; NULL until a file needs it, or if there is none */
	const char *why_not;
};

/* ---- kubeadm ---- */

static char *find_in_path(const char *name)
{
	auto_free char *dirs = strs_copy(getenv("PATH") ?: "");

	for (char *rest = dirs, *dir; (dir = strsep(&rest, ":"));) {
		auto_free char *path = buf_text("%s/%s", dir, name);

		if (*dir == '/' && access(path, X_OK) == 0)
			return TAKE(path);
	}
	return NULL;
}

static char *ask_release(struct validation *v)
{
	const struct remote_var vars[] = { { "program", v->program }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = "\"$program\" version -o short", .vars = vars };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err ignored = ERR_INIT;

	v->here = remote_local();
	v->here->root = REMOTE_ROOT_NONE;
	if (remote_check(v->here, &cmd, &res, &ignored) < 0)
		return NULL;
	auto_free char *line = MUST(strndup(buf_str(&res.out), strcspn(buf_str(&res.out), "\n")));

	return releases_is_exact(line) ? TAKE(line) : NULL;
}

static int find_kubeadm(struct validation *v, struct err *err)
{
	const char *given = v->o->kubeadm;

	if (v->why_not || v->release)
		return 0;
	if (given && !strcmp(given, "none")) {
		v->why_not = "--kubeadm is 'none'";
		return 0;
	}
	v->program = !given             ? find_in_path("kubeadm") :
		     strchr(given, '/') ? strs_copy(given) :
					  find_in_path(given);
	v->release = v->program ? ask_release(v) : NULL;
	if (!v->release && given)
		return err_set(
			err, ERR_USAGE,
			"--kubeadm: '%s' does not run, or is no kubeadm; name one, or use 'none'",
			given);
	if (!v->release)
		v->why_not = v->program ? "the one in PATH does not print its version" :
					  "there is none in PATH; name one with --kubeadm";
	return 0;
}

/* ---- files ---- */

static const char *shown_name(const char *path)
{
	return strcmp(path, "-") ? path : "standard input";
}

/* kubeadm takes such a file, so that is an error only with a hactl.yaml. */
static void warn_of_etcd(struct validation *v, const char *name, const struct buf *text)
{
	auto_json json_t *settings = json_object();
	auto_err struct err ignored = ERR_INIT;

	if (!strstr(buf_str(text), "etcd") ||
	    plane_read_doc(settings, PLANE_CLUSTER, name, text, &ignored) < 0)
		return;
	auto_free char *why = plane_judge_settings(settings, false);

	if (why)
		findings_add(&v->findings, name, why, false);
}

/* The same for a setting whose places differ. */
static void warn_of_places(struct validation *v, const char *name, const struct buf *text)
{
	auto_err struct err ignored = ERR_INIT;
	auto_kubeadm struct kubeadm_config *c = kubeadm_load(name, buf_str(text), text->len,
							     &ignored);
	auto_strs struct strs found = STRS_INIT;

	apply_judge_places(c, &found);
	for (size_t i = 0; i < found.n; i++)
		findings_add(&v->findings, name, found.v[i], false);
}

/* inv is the hactl.yaml that names it, or NULL. Returns 1 if it is valid. */
static int check_kubeadm_file(struct validation *v, const char *name, const struct buf *text,
			      const struct inventory *inv, char **why_not, struct err *err)
{
	auto_kubeadm_report struct kubeadm_report report = {
		.is_completed = inv,
		.version = inv ? inv->kubernetes_version : NULL,
	};

	if (find_kubeadm(v, err) < 0)
		return -1;
	const struct preflight_judge judge = { v->here, v->program,    v->release,
					       inv,     v->o->kubeadm, false };

	kubeadm_validate(name, buf_str(text), text->len, &report);
	if (!v->release)
		*why_not = strs_copy(v->why_not);
	else if (preflight_judge(&judge, text, &report, why_not, err) < 0)
		return -1;
	for (const struct kubeadm_finding *f = report.v; f < report.v + report.n; f++)
		findings_add(&v->findings, name, f->text, f->weight != KUBEADM_ADVICE);
	if (report.errors >= KUBEADM_FINDINGS_MAX)
		findings_add(&v->findings, name, "too many errors; there may be more", true);
	return !report.errors;
}

static bool fits_together(struct validation *v, const char *name, const struct inventory *inv)
{
	auto_verdict struct verdict verdict = { 0 };

	apply_judge_alone(inv, &verdict);
	for (size_t i = 0; i < verdict.errors.n; i++)
		findings_add(&v->findings, name, verdict.errors.v[i], true);
	for (size_t i = 0; i < verdict.warnings.n; i++)
		findings_add(&v->findings, name, verdict.warnings.v[i], false);
	return !verdict.errors.n;
}

static int check_inventory(struct validation *v, const char *path, const struct buf *text,
			   struct err *err)
{
	const char *name = shown_name(path);
	auto_inventory struct inventory inv = { 0 };
	auto_wipe struct buf own = BUF_INIT;
	auto_err struct err why = ERR_INIT;
	auto_free char *why_not = NULL;
	int is_valid = 1;

	if (inventory_parse(path, buf_str(text), text->len, &inv, &why) < 0 ||
	    session_take_login(&(struct session_opts){}, &inv, false, &why) < 0) {
		findings_add(&v->findings, name, why.msg, true);
		findings_add_file(&v->findings, name, false, NULL, NULL);
		return 0;
	}
	for (size_t i = 0; i < inv.warnings.n; i++)
		findings_add(&v->findings, name, inv.warnings.v[i], false);
	bool has_own = inv.kubeadm.config &&
		       file_read(inv.kubeadm.config, MAX_FILE, &own, &why) == 0;

	if (has_own &&
	    (is_valid = check_kubeadm_file(v, inv.kubeadm.config, &own, &inv, &why_not, err)) < 0)
		return -1;
	if (has_own)
		strs_add(&v->named, inv.kubeadm.config);
	is_valid &= fits_together(v, name, &inv);
	findings_add_file(&v->findings, name, is_valid, has_own && !why_not ? v->release : NULL,
			  why_not);
	return 0;
}

static bool is_same_file(const char *path, const char *other)
{
	struct stat a, b;

	return stat(path, &a) == 0 && stat(other, &b) == 0 && a.st_dev == b.st_dev &&
	       a.st_ino == b.st_ino;
}

/* Returns the path under which a hactl.yaml names the file, or NULL. */
static const char *find_named(const struct validation *v, const char *path)
{
	for (size_t i = 0; i < v->named.n; i++)
		if (is_same_file(path, v->named.v[i]))
			return v->named.v[i];
	return NULL;
}

static void note_included(struct validation *v, const char *path)
{
	auto_inventory struct inventory inv = { 0 };
	auto_err struct err reported_later = ERR_INIT;
	struct stat st;

	if (strcmp(path, "-") && stat(path, &st) == 0 && S_ISREG(st.st_mode) &&
	    inventory_load(path, &inv, &reported_later) == 0)
		strs_add_all(&v->named, &inv.included);
}

/* A file that a hactl.yaml completes is not judged alone. */
static int check_alone(struct validation *v, const char *path, const struct buf *text,
		       struct err *err)
{
	const char *named = find_named(v, path);
	auto_free char *why_not = NULL;
	int is_valid;

	if (named) {
		findings_add_file(&v->findings, path, !findings_has_error(&v->findings, named),
				  NULL, NULL);
		return 0;
	}
	is_valid = check_kubeadm_file(v, shown_name(path), text, NULL, &why_not, err);
	if (is_valid > 0) {
		warn_of_etcd(v, shown_name(path), text);
		warn_of_places(v, shown_name(path), text);
	}
	if (is_valid >= 0)
		findings_add_file(&v->findings, shown_name(path), is_valid,
				  why_not ? NULL : v->release, why_not);
	return is_valid < 0 ? -1 : 0;
}

/* Checks kubeadm's files last. */
static int check_all(struct validation *v, const struct strs *paths, struct err *err)
{
	auto_free struct buf *texts = MUST(calloc(paths->n, sizeof(*texts)));
	int rc = 0;

	for (size_t i = 0; i < paths->n && paths->n > 1; i++)
		note_included(v, paths->v[i]);
	for (size_t i = 0; i < paths->n && rc == 0; i++) {
		auto_err struct err why = ERR_INIT;

		if (file_read(paths->v[i], MAX_FILE, &texts[i], &why) < 0) {
			(void)!inventory_unreadable(paths->v[i], &why);
			findings_add(&v->findings, shown_name(paths->v[i]), why.msg, true);
			findings_add_file(&v->findings, shown_name(paths->v[i]), false, NULL, NULL);
			buf_wipe(&texts[i]);
		} else if (is_ours(&texts[i]) && !find_named(v, paths->v[i])) {
			rc = check_inventory(v, paths->v[i], &texts[i], err);
			buf_wipe(&texts[i]);
		}
	}
	for (size_t i = 0; i < paths->n; i++) {
		if (rc == 0 && texts[i].len)
			rc = check_alone(v, paths->v[i], &texts[i], err);
		buf_wipe(&texts[i]);
	}
	return rc;
}

static int run(const void *data, char **operands, struct err *err)
{
	const struct validate_opts *o = data;
	struct validation v = {
		.o = o,
		.findings = { .list = json_array(), .files = json_array(), .is_strict = o->strict }
	};
	auto_strs struct strs paths = STRS_INIT;
	int rc;

	if (o->config || !*operands)
		strs_add(&paths, o->config ? o->config : "hactl.yaml");
	for (char **path = operands; *path; path++)
		strs_add(&paths, *path);
	if (o->strict && cli_has_warned())
		findings_add(&v.findings, paths.v[0],
			     "the command line has a warning; give each option once", false);
	rc = check_all(&v, &paths, err);
	if (rc == 0)
		findings_print(&v.findings, o->output == SESSION_JSON);
	if (rc == 0 && !findings_pass(&v.findings))
		err->kind = ERR_CONFIG;
	findings_release(&v.findings);
	strs_release(&v.named);
	remote_close(v.here);
	free(v.program);
	free(v.release);
	return rc;
}

const struct cli_cmd config_validate = {
	.name = "validate",
	.summary = "check hactl.yaml or kubeadm files for errors",
	.description =
		"Without a FILE, checks ./hactl.yaml together with every file that it names, as "
		"'hactl apply --install' does for bare machines. It needs no node and no network. "
		"A missing file with a secret is only a warning.\n\n"
		"A kubeadm file is valid if 'kubeadm config validate' takes it. hactl checks "
		"fields, "
		"values and the rules between them. If there is a kubeadm that reads the file, "
		"hactl also runs that one, without the network. It skips the one in PATH if the "
		"file is for a release that this does not install. The last line says who has "
		"checked.\n\n"
		"Exit status 3 means that a file has errors or, with --strict, warnings.",
	.operands = "[FILE...]",
	.max_operands = -1,
	.examples = "hactl config validate\nhactl config validate prod.yaml kubeadm.yaml\n"
		    "hactl config validate --kubeadm ./kubeadm -o json kubeadm.yaml",
	.opts = opts,
	.opts_size = sizeof(struct validate_opts),
	.run = run,
};

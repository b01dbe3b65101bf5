#define _GNU_SOURCE
#include <string.h>
#include <sys/stat.h>

#include "base/file.h"
#include "cmd.h"
#include "inventory/inventory.h"
#include "kubeadm/kubeadm.h"
#include "run/run.h"
#include "run/start.h"
#include "steps/files.h"

#define MAX_FILE (4 << 20)

struct validate_opts {
	const char *config;
};

static const struct cli_opt opts[] = {
	OPT_STR(struct validate_opts, config, 'c', "config", "FILE",
		"cluster description (default: ./hactl.yaml)"),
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
	return strstr(buf_str(text), "apiVersion: hactl/") ||
	       !(strstr(buf_str(text), "k8s.io/") || has_kind_of_kubeadm(buf_str(text)));
}

static enum run_part no_node(const void *ctx, const struct inv_node *n)
{
	(void)ctx;
	(void)n;
	return RUN_ABSENT;
}

int config_check(const struct inventory *inv, struct err *err)
{
	const struct run_options opt = { .who = NULL };
	auto_inventory struct inventory hosts = { 0 };
	struct run run;
	int rc = run_init(&run, inv, &opt, no_node, NULL, err);

	if (rc == 0)
		rc = run_check_site(&run, false, err);
	if (rc == 0 && inv->hosted.config)
		rc = inventory_load_hosts(inv, &hosts, err);
	run_release(&run);
	return rc;
}

struct verdicts {
	struct strs passed;  /* files without errors when checked alone */
	struct strs faulted; /* kubeadm files in which the check of a hactl.yaml found errors */
	struct strs errors;
};

static bool has_error_in(const struct err *err, const char *path)
{
	auto_free char *later = buf_text("\n%s:", path);

	return !strncmp(err->msg, later + 1, strlen(later + 1)) || strstr(err->msg, later);
}

static int validate_inventory(const char *path, const struct buf *text, struct verdicts *v,
			      struct err *err)
{
	auto_inventory struct inventory inv = { 0 };
	auto_tree struct steps_tree files = { .paths = STRS_INIT };

	if (inventory_parse(path, buf_str(text), text->len, &inv, err) < 0)
		return -1;
	for (size_t i = 0; i < inv.warnings.n; i++)
		fprintf(stderr, "warning: %s\n", inv.warnings.v[i]);
	if (config_check(&inv, err) < 0) {
		if (inv.kubeadm.config && has_error_in(err, inv.kubeadm.config))
			strs_add(&v->faulted, inv.kubeadm.config);
		return -1;
	}
	return inv.kubeadm.files ? steps_read_tree(inv.kubeadm.files, &files, err) : 0;
}

static const char *shown_name(const char *path)
{
	return strcmp(path, "-") ? path : "standard input";
}

static int validate_file(const char *path, struct verdicts *v, struct err *err)
{
	auto_wipe struct buf text = BUF_INIT;
	auto_kubeadm struct kubeadm_config *config = NULL;

	if (file_read(path, MAX_FILE, &text, err) < 0)
		return inventory_unreadable(path, err);
	if (is_ours(&text))
		return validate_inventory(path, &text, v, err);
	config = kubeadm_load(shown_name(path), buf_str(&text), text.len, err);
	return config ? 0 : -1;
}

/* Keeps the first error in err, and prints the others. */
static void check(const char *path, struct verdicts *v, struct err *err)
{
	auto_err struct err own = ERR_INIT;

	if (validate_file(path, v, &own) == 0) {
		strs_add(&v->passed, path);
		return;
	}
	if (strs_has(&v->errors, own.msg))
		return;
	strs_add(&v->errors, own.msg);
	if (err->msg) {
		cmd_print_error(&own);
	} else {
		*err = own;
		own = (struct err)ERR_INIT;
	}
}

static bool is_among(const char *path, const struct strs *files)
{
	struct stat a, b;

	for (size_t i = 0; i < files->n; i++)
		if (stat(path, &a) == 0 && stat(files->v[i], &b) == 0 && a.st_dev == b.st_dev &&
		    a.st_ino == b.st_ino)
			return true;
	return false;
}

static int run(const void *data, char **operands, struct err *err)
{
	const struct validate_opts *o = data;
	struct verdicts v = { STRS_INIT, STRS_INIT, STRS_INIT };

	if (o->config || !*operands)
		check(o->config ? o->config : "hactl.yaml", &v, err);
	for (char **path = operands; *path; path++)
		check(*path, &v, err);
	for (size_t i = 0; i < v.passed.n; i++)
		if (!is_among(v.passed.v[i], &v.faulted))
			fprintf(stderr, "%s: valid\n", shown_name(v.passed.v[i]));
	strs_release(&v.passed);
	strs_release(&v.faulted);
	strs_release(&v.errors);
	return err->msg ? -1 : 0;
}

const struct cli_cmd config_validate = {
	.name = "validate",
	.summary = "check hactl.yaml or kubeadm files for errors",
	.description =
		"Without a FILE, checks ./hactl.yaml together with the files that it names in "
		"kubeadm.config and kubeadm.files.",
	.operands = "[FILE...]",
	.max_operands = -1,
	.examples = "hactl config validate\nhactl config validate prod.yaml kubeadm.yaml",
	.opts = opts,
	.opts_size = sizeof(struct validate_opts),
	.run = run,
};

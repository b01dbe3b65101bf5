#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/diff.h"
#include "base/file.h"
#include "base/mask.h"
#include "cmd.h"
#include "config_migrate_json.h"
#include "kubeadm/releases.h"
#include "kubeadm/report.h"
#include "kubeadm/retarget.h"
#include "term/term.h"
#include "yaml/yaml.h"

#define MAX_FILE (4 << 20)

struct migrate_opts {
	const char *old_config, *new_config, *to, *kubernetes_version;
	bool in_place, diff, check, allows_experimental;
	int output;
};

static const struct cli_opt opts[] = {
	OPT_STR(struct migrate_opts, old_config, 0, "old-config", "FILE",
		"file to migrate; '-' reads stdin (default: the argument)"),
	OPT_STR(struct migrate_opts, new_config, 0, "new-config", "FILE",
		"write the result to FILE (default: stdout)"),
	OPT_STR(struct migrate_opts, to, 0, "to", "VERSION",
		"API version to write: v1beta2, v1beta3, v1beta4 (default) or v1 (experimental)"),
	OPT_STR(struct migrate_opts, kubernetes_version, 0, "kubernetes-version", "VERSION",
		"write the newest API version that this release reads, and raise kubernetesVersion "
		"to it"),
	OPT_FLAG(struct migrate_opts, in_place, 0, "in-place",
		 "replace the file; the old one is kept as FILE.bak"),
	OPT_FLAG(struct migrate_opts, diff, 0, "diff",
		 "print a unified diff instead of the result, with secrets masked"),
	OPT_FLAG(struct migrate_opts, check, 0, "check",
		 "write nothing; exit status 6 if the file needs another API version"),
	OPT_FLAG(struct migrate_opts, allows_experimental, 0, "allow-experimental-api",
		 "accept this flag of kubeadm; only --to v1 writes an experimental version"),
	OPT_CHOICE(struct migrate_opts, output, 'o', "output", session_outputs,
		   "output format; json lists changes and notices"),
	OPT_END,
};

static int check_usage(const struct migrate_opts *o, struct err *err)
{
	int targets = (o->new_config != NULL) + o->in_place + o->check + o->diff;

	if (!o->old_config)
		return err_set(err, ERR_USAGE, "config migrate: --old-config FILE is required");
	if (o->to && o->kubernetes_version)
		return err_set(err, ERR_USAGE,
			       "config migrate: use either --to or --kubernetes-version, not both");
	if (targets > 1 && !(targets == 2 && o->check && o->diff))
		return err_set(err, ERR_USAGE,
			       "config migrate: use only one of --new-config, --in-place, and "
			       "--diff or --check");
	if (o->in_place && !strcmp(o->old_config, "-"))
		return err_set(err, ERR_USAGE,
			       "config migrate: cannot replace stdin; use --new-config");
	return 0;
}

/* Accepts the name with its group, too, as it appears in files. */
static int api_named(const char *name, enum kubeadm_api *api, struct err *err)
{
	static const char group[] = "kubeadm.k8s.io/";

	if (!strncmp(name, group, sizeof(group) - 1))
		name += sizeof(group) - 1;
	for (*api = KUBEADM_V1BETA1; *api <= KUBEADM_V1; ++*api)
		if (!strcmp(kubeadm_api_name(*api), name))
			return 0;
	return err_set(err, ERR_USAGE,
		       "--to: unknown version '%s'; use v1beta1, v1beta2, v1beta3, v1beta4 or v1",
		       name);
}

static int choose_api(const struct migrate_opts *o, enum kubeadm_api *api, struct err *err)
{
	const struct release *release;

	*api = KUBEADM_V1BETA4;
	if (o->to)
		return api_named(o->to, api, err);
	if (!o->kubernetes_version)
		return 0;
	release = releases_find(o->kubernetes_version, err);
	if (!release) {
		err->kind = ERR_USAGE;
		return err_wrap(err, "--kubernetes-version");
	}
	*api = release->api;
	return 0;
}

/* Masks secrets in both texts. */
static int diff_of(const char *name, const struct buf *old_text, const struct buf *new_text,
		   int context, struct buf *out, struct err *err)
{
	auto_buf struct buf a = BUF_INIT, b = BUF_INIT;

	yaml_mask_secrets(buf_str(old_text), old_text->len, &a);
	yaml_mask_secrets(buf_str(new_text), new_text->len, &b);
	if (a.len)
		mask_secrets(a.data); /* also in URLs */
	if (b.len)
		mask_secrets(b.data);
	return diff_unified(name, &a, &b, context, out, err);
}

/* Removes the backup if the file was not replaced. */
static int write_in_place(const char *path, const struct buf *text, struct err *err)
{
	auto_free char *backup = NULL;
	struct stat before, now;

	if (file_backup(path, &backup, err) < 0)
		return -1;
	if (stat(path, &before) < 0)
		return err_errno(err, "%s", path);
	if (file_replace(path, NULL, text->data, text->len, err) < 0) {
		if (stat(path, &now) == 0 && now.st_ino == before.st_ino)
			unlink(backup);
		return -1;
	}
	fprintf(stderr, "hactl: old file saved as %s\n", backup);
	return 0;
}

static bool would_lose(const char *path, const struct buf *text)
{
	auto_err struct err unread = ERR_INIT;
	auto_wipe struct buf has = BUF_INIT;
	struct stat st;

	if (!strcmp(path, "-") || stat(path, &st) < 0 || !S_ISREG(st.st_mode) || !st.st_size)
		return false;
	return file_read(path, text->len, &has, &unread) < 0 ||
	       strcmp(buf_str(&has), buf_str(text)) != 0;
}

/* Writes the result where the options ask for it. Sets *shown to what belongs on stdout. */
static int deliver(const struct migrate_opts *o, bool changed, const struct buf *result,
		   const struct buf *diff, const struct buf **shown, struct err *err)
{
	static const struct buf nothing = BUF_INIT;

	*shown = &nothing;
	if (o->in_place)
		return changed ? write_in_place(o->old_config, result, err) : 0;
	if (o->new_config && would_lose(o->new_config, result))
		return write_in_place(o->new_config, result, err);
	if (o->new_config && strcmp(o->new_config, "-"))
		return file_replace(o->new_config, o->old_config, buf_str(result), result->len,
				    err);
	*shown = o->diff ? diff : o->check ? &nothing : result;
	return 0;
}

static const char *shown_name(const struct migrate_opts *o)
{
	return o->old_config && strcmp(o->old_config, "-") ? o->old_config : "stdin";
}

/* People also migrate templates, so these do not end the conversion. */
static void note_values(const char *name, const struct buf *text, struct strs *notices)
{
	auto_kubeadm_report struct kubeadm_report report = { .n = 0 };

	kubeadm_validate(name, buf_str(text), text->len, &report);
	for (const struct kubeadm_finding *f = report.v; f < report.v + report.n; f++) {
		size_t place = strlen(name) + strcspn(f->text + strlen(name), " ");
		bool is_new = f->weight != KUBEADM_ADVICE && !f->is_layout;

		for (size_t i = 0; i < notices->n && is_new; i++)
			is_new = strncmp(notices->v[i], f->text, place) != 0;
		if (is_new)
			strs_printf(notices, "%.*s", (int)strcspn(f->text, "\n"), f->text);
	}
}

static int convert(const struct migrate_opts *o, const struct buf *text, enum kubeadm_api api,
		   struct buf *result, struct strs *notices, struct err *err)
{
	const char *name = shown_name(o), *version = o->kubernetes_version;
	auto_kubeadm struct kubeadm_config *config = kubeadm_load(name, buf_str(text), text->len,
								  err);
	auto_wipe struct buf own = BUF_INIT;

	if (!config)
		return -1;
	/* --check asks whether that release reads the file, which may be for an earlier one */
	if (version && !(o->check && kubeadm_is_in(config, api)) &&
	    kubeadm_set_release(&config, version, &own, notices, err) < 0)
		return -1;
	if (kubeadm_migrate(config, api, version, result, notices, err) < 0)
		return -1;
	note_values(name, own.len ? &own : text, notices);
	return 0;
}

static int migrate_text(const struct migrate_opts *o, const struct buf *text, struct err *err)
{
	const char *name = shown_name(o);
	auto_wipe struct buf result = BUF_INIT;
	auto_buf struct buf diff = BUF_INIT;
	auto_free char *newer = releases_warning(o->kubernetes_version);
	auto_strs struct strs notices = STRS_INIT;
	const struct buf *shown;
	enum kubeadm_api api;
	bool changed;

	if (choose_api(o, &api, err) < 0)
		return -1;
	if (newer)
		strs_add(&notices, newer);
	if (convert(o, text, api, &result, &notices, err) < 0)
		return -1;
	changed = result.len != text->len || memcmp(buf_str(&result), buf_str(text), text->len);
	if (changed && (o->diff || o->output == SESSION_JSON) &&
	    diff_of(name, text, &result, o->output == SESSION_JSON ? 0 : 3, &diff, err) < 0)
		return -1;
	if (deliver(o, changed, &result, &diff, &shown, err) < 0)
		return -1;
	if (o->output == SESSION_JSON)
		migrate_print_json(name, api, changed, o->check && changed ? ERR_CHANGE : ERR_NONE,
				   buf_str(&diff), &notices);
	else if (!term_print_file(stdout, shown))
		return err_errno(err, "standard output");
	for (size_t i = 0; i < notices.n && o->output != SESSION_JSON; i++)
		fprintf(stderr, "%s\n", notices.v[i]);
	if (o->check && changed)
		err->kind = ERR_CHANGE;
	return 0;
}

static int migrate_file(const struct migrate_opts *o, struct err *err)
{
	auto_wipe struct buf text = BUF_INIT;

	if (check_usage(o, err) < 0)
		return -1;
	if (file_read(o->old_config, MAX_FILE, &text, err) < 0) {
		err->kind = ERR_CONFIG;
		return -1;
	}
	return migrate_text(o, &text, err);
}

static int run(const void *data, char **operands, struct err *err)
{
	struct migrate_opts o = *(const struct migrate_opts *)data;
	bool has_two = *operands && (o.old_config || operands[1]);

	o.old_config = o.old_config ?: *operands;
	int rc = has_two ? err_set(err, ERR_USAGE,
				   "config migrate: name one file to migrate; use --new-config "
				   "FILE for the result") :
			   migrate_file(&o, err);

	if (rc < 0 && o.output == SESSION_JSON)
		migrate_print_error(o.old_config ? shown_name(&o) : NULL, err);
	return rc;
}

const struct cli_cmd config_migrate = {
	.name = "migrate",
	.summary = "convert kubeadm files to a newer API version",
	.description = "Changes only what the API changed: comments, order, quoting, line endings "
		       "and documents of other API groups stay as they are. The result goes to "
		       "stdout. Fields that are dropped, or that will stop working later, are "
		       "reported on stderr with their line.",
	.examples =
		"hactl config migrate --old-config kubeadm.yaml --new-config new.yaml\n"
		"hactl config migrate kubeadm.yaml --diff\n"
		"# in CI: fail if the file needs migrating\n"
		"hactl config migrate --old-config kubeadm.yaml --kubernetes-version v1.36 --check",
	.operands = "[FILE]",
	.max_operands = -1,
	.opts = opts,
	.opts_size = sizeof(struct migrate_opts),
	.run = run,
};

/* hactl etcd export: objects of a snapshot. */
#include <string.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/pattern.h"
#include "cmd.h"
#include "session/session.h"
#include "snapshot/export.h"
#include "term/term.h"

struct export_opts {
	struct session_opts run;
	struct export_wish wish;
	const char *out;
	struct file_new file;
	json_int_t objects, secrets; /* exported; not printed */
};

static const struct cli_opt opts[] = {
	OPT_STR(struct export_opts, wish.space, 0, "namespace", "NAME",
		"export this namespace and its objects (default: those of all)"),
	OPT_STR(struct export_opts, wish.kind, 0, "kind", "KIND",
		"export only this kind, such as Deployment, pvc or shops.example.com"),
	OPT_STR(struct export_opts, wish.name, 0, "name", "NAME",
		"export only objects with this name"),
	OPT_STR(struct export_opts, out, 0, "out", "FILE",
		"write to a new FILE that only you can read, and include the Secrets"),
	SESSION_OPT_TIMEOUT,
	OPT_END,
};

static void tell(const struct export_opts *o, const char *event, const json_t *object,
		 const char *state, const char *text)
{
	const char *space = json_find_text(object, "metadata.namespace"),
		   *name = json_find_text(object, "metadata.name");

	if (session_is_json(&o->run))
		term_print_event(stdout, event,
				 json_pack("{s:s, s:s, s:s*, s:s}", "namespace", space, "name",
					   name, "state", state, "message", text));
	else
		term_printf(stderr, "%s %s/%s: %s\n", json_find_text(object, "kind"), space, name,
			    text);
}

static void warn(void *ctx, const json_t *claim, const char *state, const char *text)
{
	tell(ctx, "volume", claim, state, text);
}

/* Helm can store a release, with its Secrets, in a ConfigMap. */
static bool is_secret(const json_t *object)
{
	const char *kind = json_find_text(object, "kind"),
		   *owner = json_find_text(object, "metadata.labels.owner");

	return !strcmp(kind, "Secret") || (!strcmp(kind, "ConfigMap") && !strcmp(owner, "helm"));
}

static int take(void *ctx, json_t *object, struct err *err)
{
	struct export_opts *o = ctx;
	auto_wipe struct buf text = BUF_INIT;

	if (!o->out && is_secret(object)) {
		o->secrets++;
		tell(o, "secret", object, NULL, "not printed; use --out FILE to get it");
		return 0;
	}
	o->objects++;
	if (!o->out && session_is_json(&o->run)) {
		term_print_event(stdout, "object", json_pack("{s:O}", "object", object));
		return 0;
	}
	buf_puts(&text, "---\n");
	yaml_from_json(object, &text);
	if (o->out)
		return file_add(&o->file, text.data, text.len, err);
	return term_print_file(stdout, &text) ? 0 : err_errno(err, "standard output");
}

static void sum_up(const struct export_opts *o)
{
	auto_strs struct strs skipped = STRS_INIT;
	const char *key;
	json_t *value;

	if (session_is_json(&o->run)) {
		term_print_event(stdout, "export",
				 json_pack("{s:o, s:I, s:O, s:O}", "file", term_json_string(o->out),
					   "objects", o->objects, "skipped", o->wish.skipped,
					   "unread", o->wish.unread));
		return;
	}
	json_object_foreach(o->wish.skipped, key, value)
		strs_printf(&skipped, "%lld %s", json_integer_value(value), key);
	auto_free char *list = strs_join(&skipped, ", ");

	fflush(stdout);
	json_object_foreach(o->wish.unread, key, value)
		term_printf(stderr, "cannot read %s: %s\n", key, json_string_value(value));
	if (skipped.n)
		term_printf(stderr, "skipped what is finished or will be made again: %s\n", list);
	if (o->objects)
		term_printf(stderr, "exported %lld object%s%s%s\n", o->objects,
			    o->objects == 1 ? "" : "s", o->out ? " to " : "", o->out ?: "");
}

static int export(struct run *r, struct err *err)
{
	struct export_opts *o = r->data;

	if (export_objects(r, &o->wish, err) < 0 ||
	    (o->out && o->objects && file_finish(&o->file, err) < 0))
		return -1;
	run_flush(r);
	sum_up(o);
	if (json_object_size(o->wish.unread))
		return err_set(err, ERR_FAILED,
			       "the export is incomplete; if a key is missing, put a .pki.tar that "
			       "has it beside the snapshot");
	if (o->objects || o->secrets)
		return 0;
	if (json_object_size(o->wish.skipped))
		return err_set(err, ERR_FAILED,
			       "all that matches was skipped; use both --kind and --name to get "
			       "such an object");
	return err_set(err, ERR_FAILED,
		       "%s has no such objects; check the names, or use a snapshot from a time "
		       "when they existed",
		       o->wish.snapshot);
}

static int check_word(const char *option, const char *word, const char *pattern, struct err *err)
{
	if (!word || (strlen(word) <= 317 && pattern_matches(pattern, word, 0)))
		return 0;
	return err_set(err, ERR_USAGE,
		       "%s: '%.60s' is not valid; use one name, as kubectl shows it", option, word);
}

static int check(const struct export_opts *o, struct err *err)
{
	const struct export_wish *w = &o->wish;
	struct stat st;

	if (!w->space && !w->kind && !w->name)
		return err_set(err, ERR_USAGE, "etcd export: use --namespace, --kind or --name");
	if (o->out && (!*o->out || !strcmp(o->out, "-") ||
		       (lstat(o->out, &st) == 0 && (st.st_size || !S_ISREG(st.st_mode)))))
		return err_set(err, ERR_USAGE, "--out: '%s' is not a new file; use another name",
			       o->out);
	if (check_word("--namespace", w->space, "+([-a-z0-9])", err) < 0 ||
	    check_word("--kind", w->kind, "+([-.a-zA-Z0-9])", err) < 0)
		return -1;
	return check_word("--name", w->name, "+([!/%,=\\\\])", err);
}

static int run(const void *data, char **operands, struct err *err)
{
	struct export_opts o = *(const struct export_opts *)data;
	auto_json json_t *skipped = json_object(), *unread = json_object();
	const struct session s = { .command = "etcd export",
				   .part = session_ask_control_plane,
				   .recipe = export,
				   .data = &o,
				   .quiet = true,
				   .has_result = true,
				   .hasty = true };

	o.wish = (struct export_wish){ *operands, o.wish.space, o.wish.kind, o.wish.name, take,
				       warn,      &o,           skipped,     unread };
	if (check(&o, err) < 0 || (o.out && file_begin(&o.file, o.out, err) < 0))
		return -1;
	int rc = session(&o.run, &s, err);

	file_release(&o.file);
	return rc;
}

const struct cli_cmd cmd_etcd_export = {
	.name = "export",
	.summary = "print objects of a snapshot for kubectl apply",
	.description =
		"Brings back deleted objects without a restore. SNAPSHOT is a file or a name from "
		"'hactl etcd snapshots'. A control-plane node runs a temporary etcd and API server "
		"on a copy, without a network. The cluster does not change.\n\n"
		"Skips finished Jobs and what a controller makes again, unless you give both "
		"--kind "
		"and --name. Secrets go only to --out. Names each claim whose volume is gone or "
		"must be bound again. Exits with 1 if nothing matches, or if a kind cannot be "
		"read.\n\n"
		"With -o json, prints the events object, secret, volume, export and result.",
	.examples = "hactl etcd export m2:20270104T120031Z --namespace shop --out shop.yaml\n"
		    "hactl etcd export prod.db --namespace shop --kind deployment --name web",
	.operands = "SNAPSHOT",
	.min_operands = 1,
	.max_operands = 1,
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct export_opts),
	.run = run,
};

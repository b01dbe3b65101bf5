#include <string.h>

#include "cmd.h"
#include "keys/keys.h"
#include "kube/client.h"
#include "rotate/rotate.h"
#include "session/session.h"
#include "term/term.h"

#define ROW "%-7s  %-27s  %-8s  %6s  %-10.10s  %.16s\n"

static void print_key(const json_t *key)
{
	const json_t *days = json_object_get(key, "ageDays");
	auto_free char *age = buf_text("%lld d", (long long)json_integer_value(days));

	term_printf(stdout, ROW, kube_text(key, "kind"), kube_text(key, "name"),
		    kube_text(key, "state"), json_is_null(days) ? "-" : age,
		    *kube_text(key, "expires") ? kube_text(key, "expires") : "-",
		    kube_text(key, "fingerprint"));
}

static void print_users(const char *heading, const json_t *users)
{
	const json_t *user;

	if (json_array_size(users))
		term_printf(stdout, "\n%s:\n", heading);
	JSON_EACH(user, users)
		term_printf(stdout, "  %s\n", json_string_value(user));
}

static void print_text(const json_t *all)
{
	const json_t *key, *rotation = json_object_get(all, "rotation");
	const char *file = kube_text(all, "encryptionFile");

	term_printf(stdout, ROW, "KIND", "NAME", "STATE", "AGE", "EXPIRES", "FINGERPRINT");
	JSON_EACH(key, json_object_get(all, "keys"))
		print_key(key);
	if (!*file)
		term_printf(stdout, "\nSecrets are not encrypted\n");
	else
		term_printf(stdout, "\nthe keys for Secrets are in %s%s\n",
			    strcmp(kube_text(all, "encryption"), "user") ? "" : "your own file ",
			    file);
	if (json_is_object(rotation))
		term_printf(stdout, "stage %d of 3 is under way: %s; finish it with '%s'\n",
			    (int)json_integer_value(json_object_get(rotation, "number")),
			    kube_text(rotation, "text"), kube_text(rotation, "next"));
	print_users("these pods may trust an old CA until they restart",
		    json_object_get(all, "podsWithOldCA"));
	print_users("these have a token of an old key", json_object_get(all, "oldTokens"));
	print_users("these need a restart after the stage 'sign'", json_object_get(all, "mounts"));
}

static int list(struct run *r, struct err *err)
{
	auto_json json_t *all = NULL;

	if (node_connect_all(r, err) < 0 || node_facts_all(r, err) < 0 ||
	    keys_store(r)->open(r, err) < 0)
		return -1;
	all = keys_list(r, err);
	if (!all || rotate_describe(r, all, err) < 0)
		return -1;
	run_flush(r);
	if (session_is_json(r->data))
		term_print_json(stdout, TAKE(all));
	else
		print_text(all);
	return 0;
}

static int run(const void *data, char **, struct err *err)
{
	const struct session s = {
		.command = "keys status",
		.part = session_ask_all,
		.data = (void *)data,
		.recipe = list,
		.quiet = true,
	};

	return session(data, &s, err);
}

const struct cli_cmd cmd_keys_status = {
	.name = "status",
	.summary = "list the CAs and the keys for tokens and Secrets",
	.description = "Prints each key's age and the beginning of its SHA-256, and the stage of a "
		       "rotation. A key for tokens has the age of its file. Prints no secret.\n\n"
		       "After a rotation, also lists the pods that depend on an old CA or token. "
		       "Only that needs the API.",
	.examples = "hactl keys status\nhactl keys status -o json",
	.opts = session_timeout_opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct session_opts),
	.run = run,
};

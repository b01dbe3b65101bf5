#include "session/identity.h"

#include <string.h>

#include "base/file.h"
#include "connect/ask.h"
#include "defaults/defaults.h"
#include "inventory/keys.h"
#include "session/stop.h"

static const char *from_environment(const char *name)
{
	const char *value = getenv(name);

	return value && *value ? value : nullptr;
}

/* Another user's password could lock the account. */
static void set_user(struct inv_ssh *ssh, const char *user)
{
	if (ssh->user && strcmp(ssh->user, user) != 0)
		ssh->password_file = ssh->password_env = ssh->sudo_password_file = nullptr;
	ssh->user = user;
}

int session_take_login(const struct session_opts *o, struct inventory *inv, bool keeps_user,
		       struct err *err)
{
	const char *user = o->ssh_user ?: from_environment("HACTL_SSH_USER"),
		   *key = o->ssh_key ?: from_environment("HACTL_SSH_KEY");

	if (user && !inv_user_rule.ok(user))
		return err_set(err, ERR_USAGE, "%s is not valid; use %s",
			       o->ssh_user ? "--ssh-user" : "HACTL_SSH_USER",
			       inv_user_rule.allowed);
	/* messages show the path, and CI systems often have the key itself in a variable */
	if (key && (!inv_line_rule.ok(key) || strstr(key, "PRIVATE KEY")))
		return err_set(err, ERR_USAGE,
			       "%s is not a path; write the key into a file, and name that",
			       o->ssh_key ? "--ssh-key" : "HACTL_SSH_KEY");
	auto_free char *path = key && strcmp(key, "none") != 0 ? file_resolve(key, nullptr) :
								 nullptr;
	const char *kept = path ? inventory_keep(inv, path) : nullptr;

	for (struct inv_node *n = inv->nodes; n < inv->nodes + inventory_machines(inv); n++) {
		if (user && !(keeps_user && n->ssh.user))
			set_user(&n->ssh, user);
		if (key)
			n->ssh.identity_file = kept;
	}
	return 0;
}

static int read_nodes(struct run *r, struct err *err)
{
	auto_err struct err unreached = ERR_INIT;

	(void)!node_connect_all(r, &unreached);
	return node_facts_all(r, err);
}

/* A script that confirms with the usual name needs no answer, unless a file has another. */
static bool needs_name(const struct session *s, const struct inventory *inv)
{
	if (!s->destroys || !inv->is_unnamed)
		return false;
	return strcmp(inv->name, INV_USUAL_NAME) != 0 ||
	       (s->typed_name ? strcmp(s->typed_name, inv->name) != 0 : ask_is_possible());
}

void session_find_name(const struct session *s, const struct inventory *inv,
		       const struct run_options *opt)
{
	struct run_options reads = *opt;
	auto_err struct err ignored = ERR_INIT;
	struct run r;

	if (!needs_name(s, inv))
		return;
	reads.who = nullptr;
	reads.reconnects = false;
	if (run_init(&r, inv, &reads, session_ask_control_plane, nullptr, &ignored) == 0) {
		cluster_new(&r);
		r.resolve = defaults_find_name;
		r.stop = &stop_asked;
		(void)!run_start(&r, read_nodes, &ignored);
	}
	cluster_free(&r);
	run_release(&r);
}

#include "session/options.h"

const char *const session_outputs[] = { "text", "json", NULL };
static const char *const status_outputs[] = { "text", "json", "prometheus", NULL };

#define COMMON_OPTS(outputs) \
	OPT_STR(struct session_opts, config, 'c', "config", "FILE", \
		"cluster description (default: ./hactl.yaml)"), \
	OPT_CHOICE(struct session_opts, output, 'o', "output", outputs, "output format"), \
	OPT_STR(struct session_opts, ssh_user, 0, "ssh-user", "NAME", \
		"log in to all nodes as NAME (default: $HACTL_SSH_USER, or ssh.user)"), \
	OPT_STR(struct session_opts, ssh_key, 'i', "ssh-key", "FILE", \
		"log in with this private key; 'none' uses the agent and ~/.ssh (default: " \
		"$HACTL_SSH_KEY, or ssh.identityFile)"), \
	OPT_FLAG(struct session_opts, accept_new_host_keys, 0, "accept-new-host-keys", \
		 "add unknown host keys to known_hosts; changed keys are always refused"), \
	OPT_STR(struct session_opts, log_file, 0, "log-file", "FILE", \
		"append the log to FILE; '-' is stderr, 'none' is no log (default: a new file in " \
		"~/.local/state/hactl)"), \
	OPT_FLAG(struct session_opts, verbose, 'v', "verbose", \
		 "print more: progress, new files, and where the log is"), \
	OPT_INT(struct session_opts, parallel, 0, "parallel", "N", \
		"work on N nodes at a time (default: 32 or more, depending on cores and open " \
		"files)")

const struct cli_opt session_common_opts[] = { COMMON_OPTS(session_outputs), OPT_END };
const struct cli_opt session_status_opts[] = { COMMON_OPTS(status_outputs), OPT_END };
const struct cli_opt session_timeout_opts[] = { SESSION_OPT_TIMEOUT, OPT_END };

bool session_is_json(const struct session_opts *o)
{
	return o->output == SESSION_JSON;
}

bool session_is_confirmed(const struct session_opts *o)
{
	return o->yes || o->dry_run;
}

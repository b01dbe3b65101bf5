/* The options that commands which work on nodes have in common. */
#ifndef SESSION_OPTIONS_H
#define SESSION_OPTIONS_H

#include "cli/cli.h"

/* The first member of each command's options, because session_common_opts has offsets into it. */
struct session_opts {
	const char *config, *log_file, *from;
	int output; /* enum session_output */
	bool accept_new_host_keys, force, install, dry_run, wait, verbose;
	struct strs yes; /* nodes that may be reset; an entry can be a comma-separated list */
	struct strs skip_proof;
	struct strs skip; /* workers that take no part, as in yes */
	const char *max_unavailable;
	int parallel;
	int timeout_s; /* for the whole run; 0 for no limit */
};

enum session_output { SESSION_TEXT, SESSION_JSON, SESSION_PROMETHEUS };
extern const char *const session_outputs[];

extern const struct cli_opt session_common_opts[];
extern const struct cli_opt session_status_opts[]; /* the same, with -o prometheus */

#define SESSION_OPTS_CHANGE \
	OPT_FLAG(struct session_opts, dry_run, 'n', "dry-run", \
		"show what would change on each node, with diffs; exit status 6 if anything " \
		"would"), \
	OPT_FLAG(struct session_opts, force, 0, "force", \
		"replace configuration files that hactl did not write, keeping a copy"), \
	OPT_STRS(struct session_opts, yes, 'y', "yes", "NODE", \
		"reset NODE and join it again after an interrupted run, even if it is already" \
		" in the cluster"), \
	OPT_FLAG(struct session_opts, install, 0, "install", \
		"install and set up what the nodes lack: containerd, Kubernetes' packages," \
		" keepalived, kernel settings and firewall rules"), \
	SESSION_OPT_FROM, SESSION_OPTS_LOCK
#define SESSION_OPT_FROM \
	OPT_STR(struct session_opts, from, 0, "from", "DIR", \
		"like --install, but with the packages and images that 'hactl download' has put" \
		" into DIR")
#define SESSION_OPT_SKIP_PROOF \
	OPT_STRS(struct session_opts, skip_proof, 0, "skip-proof", "QUESTION", \
		"accept that this question of the proof fails after the change")

#define SESSION_OPT_WINDOW \
	OPT_STR(struct session_opts, max_unavailable, 0, "max-unavailable", "N|P%", \
		"work on up to N workers at a time, or on P% of them (default: 1)")
#define SESSION_OPT_SKIP \
	OPT_STRS(struct session_opts, skip, 0, "skip", "NODE", \
		"skip this worker, such as one that is off")

#define SESSION_OPT_DRY_RUN \
	OPT_FLAG(struct session_opts, dry_run, 'n', "dry-run", \
		"show what would change; exit status 6 if anything would")
/* For all commands that take the lock. */
#define SESSION_OPTS_LOCK \
	OPT_FLAG(struct session_opts, wait, 0, "wait", \
		"wait until other runs on this cluster have finished"), \
	OPT_INT(struct session_opts, timeout_s, 0, "timeout", "SECONDS", \
		"stop after this long, as Ctrl-C does (default: no limit)")

bool session_is_json(const struct session_opts *o);

#endif

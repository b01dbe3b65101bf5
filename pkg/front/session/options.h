/* The options that commands which work on nodes have in common. */
#ifndef SESSION_OPTIONS_H
#define SESSION_OPTIONS_H

#include "cli/cli.h"

enum session_output : int { SESSION_TEXT, SESSION_JSON, SESSION_PROMETHEUS };

/* The first member of each command's options, because session_common_opts has offsets into it. */
struct session_opts {
	const char *config, *log_file, *from, *ssh_user, *ssh_key;
	enum session_output output;
	bool accept_new_host_keys, force, install, dry_run, wait, verbose, skip_verify, yes;
	struct strs rejoin; /* nodes that may be reset; an entry can be a comma-separated list */
	struct strs skip_proof;
	struct strs skip; /* workers that take no part, as in rejoin */
	const char *max_unavailable;
	int parallel;
	int64_t timeout_ms; /* for the whole run; 0 for no limit */
};

extern const char *const session_outputs[];

extern const struct cli_opt session_common_opts[];
extern const struct cli_opt session_status_opts[];  /* the same, with -o prometheus */
extern const struct cli_opt session_timeout_opts[]; /* for a command without other options */

#define SESSION_OPTS_CHANGE \
	OPT_FLAG(struct session_opts, dry_run, 'n', "dry-run", \
		"show what would change on each node, with diffs; exit status 6 if anything " \
		"would"), \
	OPT_FLAG(struct session_opts, force, 0, "overwrite-files", \
		"replace configuration files that hactl did not write, keeping a copy"), \
	SESSION_OPT_REJOIN, \
	OPT_FLAG(struct session_opts, yes, 'y', "yes", \
		"do not ask for confirmation; a reset then needs --rejoin"), \
	OPT_FLAG(struct session_opts, install, 0, "install", \
		"install and set up what the nodes lack: containerd, Kubernetes' packages," \
		" keepalived, kernel settings and firewall rules"), \
	SESSION_OPT_FROM, SESSION_OPTS_LOCK
#define SESSION_OPT_REJOIN \
	OPT_STRS(struct session_opts, rejoin, 0, "rejoin", "NODE", \
		"reset NODE and join it again after an interrupted run, even if it is already" \
		" in the cluster")
#define SESSION_OPT_FROM \
	OPT_STR(struct session_opts, from, 0, "from", "DIR", \
		"like --install, but with the packages and images that 'hactl download' has put" \
		" into DIR")
#define SESSION_OPT_SKIP_PROOF \
	OPT_STRS(struct session_opts, skip_proof, 0, "skip-proof", "TEST", \
		"continue even if this smoke test fails, such as pod-token")
#define SESSION_OPT_SKIP_VERIFY \
	OPT_FLAG(struct session_opts, skip_verify, 0, "no-verify", \
		"do not test new nodes with pods, and drop such a test that has not passed")

#define SESSION_OPT_WINDOW \
	OPT_STR(struct session_opts, max_unavailable, 0, "max-unavailable", "N|P%", \
		"work on up to N workers at a time, or on P% of them " \
		"(default: maxUnavailable, or 1)")
#define SESSION_OPT_SKIP \
	OPT_STRS(struct session_opts, skip, 0, "skip", "NODE", \
		"skip this worker, such as one that is off")

#define SESSION_OPT_DRY_RUN \
	OPT_FLAG(struct session_opts, dry_run, 'n', "dry-run", \
		"show what would change; exit status 6 if anything would")
#define SESSION_OPT_YES \
	OPT_FLAG(struct session_opts, yes, 'y', "yes", \
		"do not ask for confirmation; required without a terminal")
/* For commands that need no confirmation, so that a script can pass it to all. */
#define SESSION_OPT_NEEDLESS_YES \
	OPT_FLAG(struct session_opts, yes, 'y', "yes", \
		"do not ask for confirmation; never required for this command")
/* s has a struct run_drain named drain. */
#define SESSION_OPTS_DRAIN(s) \
	OPT_FLAG(s, drain.force, 0, "allow-pod-loss", \
		"also evict pods that nothing will create again"), \
	OPT_FLAG(s, drain.delete_local_data, 0, "delete-emptydir-data", \
		"also evict pods with local data"), \
	OPT_FLAG(s, drain.wait_for_budgets, 0, "wait-for-budgets", \
		"cordon a node although a PodDisruptionBudget allows no eviction, and wait")
/* For all commands that take the lock. */
#define SESSION_OPTS_LOCK \
	OPT_FLAG(struct session_opts, wait, 0, "wait", \
		"wait until other runs on this cluster have finished"), \
	SESSION_OPT_TIMEOUT
#define SESSION_OPT_TIMEOUT \
	OPT_TIME(struct session_opts, timeout_ms, CLI_SECONDS, "timeout", \
		"stop as Ctrl-C does after this long, such as 90s or 30m (default: no limit)")

bool session_is_json(const struct session_opts *o);
bool session_is_confirmed(const struct session_opts *o); /* a dry run always is */

#endif

/* What every command that works on nodes does before and after its own work. */
#ifndef SESSION_SESSION_H
#define SESSION_SESSION_H

#include "cli/cli.h"
#include "run/event.h"

/* The first member of each command's options, because session_common_opts has offsets into it. */
struct session_opts {
	const char *config, *log_file;
	int output; /* enum session_output */
	bool accept_new_host_keys, force, install, dry_run, wait, verbose;
	struct strs yes; /* nodes that may be reset; an entry can be a comma-separated list */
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
		"install keepalived, kubeadm and kubelet if they are missing, and configure" \
		" containerd, its NO_PROXY, IP forwarding and SELinux"), \
	SESSION_OPTS_LOCK
#define SESSION_OPT_DRY_RUN \
	OPT_FLAG(struct session_opts, dry_run, 'n', "dry-run", \
		"show what would change; exit status 6 if anything would")
/* For all commands that take the lock. */
#define SESSION_OPTS_LOCK \
	OPT_FLAG(struct session_opts, wait, 0, "wait", \
		"wait until other runs on this cluster have finished"), \
	OPT_INT(struct session_opts, timeout_s, 0, "timeout", "SECONDS", \
		"stop after this long, as Ctrl-C does (default: no limit)")

struct session {
	const char *command;
	/* [NODE...] as typed: names, 'control-plane' or 'workers', up to a NULL. These nodes are
	 * the run's targets; an empty list means all nodes. */
	char **names;
	bool dead; /* their machines are gone for good: do not contact them */
	/* How the other nodes take part. NULL: not at all or, without a list, all as targets. */
	enum run_part (*part)(const void *data, const struct inv_node *n);
	/* Checks the command line against the inventory. May be NULL. */
	int (*accept)(const void *data, const struct inventory *inv, struct err *err);
	run_recipe *recipe;
	/* Replaces the display of the run. May be NULL. */
	void (*hear)(void *data, const struct run_event *e);
	void *data;     /* of the command; the recipe finds it in run.data */
	bool changes;   /* the recipe changes nodes: lock the cluster, restore lost connections */
	bool completes; /* the cluster is complete afterwards */
	bool removes;   /* nodes leave, so the number of nodes in hactl.yaml says nothing */
	bool quiet;     /* the recipe prints the result, as text or JSON; no closing line */
	bool hasty;     /* the first Ctrl-C interrupts running steps, too */
};

/* Runs a whole command: reads hactl.yaml, runs the recipe on its nodes and prints the result. */
int session(const struct session_opts *o, const struct session *s, struct err *err) MUST_CHECK;

/* Returns the login name of the person who runs hactl, also under sudo. */
const char *session_user(void);

bool session_is_json(const struct session_opts *o);

/* For session.part: control-plane nodes or all nodes, as far as they can be reached. */
enum run_part session_ask_control_plane(const void *data, const struct inv_node *n);
enum run_part session_ask_all(const void *data, const struct inv_node *n);

#endif

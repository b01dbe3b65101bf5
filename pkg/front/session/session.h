/* What every command that works on nodes does before and after its own work. */
#ifndef SESSION_SESSION_H
#define SESSION_SESSION_H

#include "run/connect.h"
#include "run/event.h"
#include "run/start.h"
#include "session/options.h"

struct session {
	const char *command;
	const char *row;       /* for kinds_use_machines(), if that is not the command */
	const char *inventory; /* a text in the place of hactl.yaml; may be NULL */
	/* [NODE...] as typed: names, 'control-plane' or 'workers', up to a NULL. These nodes are
	 * the run's targets; an empty list means all nodes. With dead or removes, only names. */
	char **names;
	bool takes_groups; /* and the names of groups */
	bool dead;         /* their machines are gone for good: do not contact them */
	/* How the other nodes take part. NULL: not at all or, without a list, all as targets. */
	enum run_part (*part)(const void *data, const struct inv_node *n);
	/* Checks the command line against the inventory. May be NULL. */
	int (*accept)(const void *data, const struct inventory *inv, struct err *err);
	bool destroys;          /* accept asks for the cluster's name */
	const char *typed_name; /* of --yes-destroy; may be NULL */
	run_recipe *recipe;
	/* Replaces the display of the run. May be NULL. */
	void (*hear)(void *data, const struct run_event *e);
	const char *summary; /* the closing line after a success; NULL for the usual one */
	void *data;          /* of the command; the recipe finds it in run.data */
	bool changes; /* the recipe changes nodes: lock the cluster, restore lost connections */
	bool needs_kubeadm_file; /* otherwise, one that cannot be read is only a warning */
	bool completes;          /* the cluster is complete afterwards */
	bool not_hosted;         /* it makes no sense for a hosted cluster */
	bool removes;    /* nodes leave, so the number of nodes in hactl.yaml says nothing */
	bool quiet;      /* the recipe prints the result, as text or JSON; no closing line */
	bool has_result; /* though quiet, its JSON ends with the event result */
	bool sums_up;    /* though quiet, it ends with the first error of a node */
	bool is_part;    /* of a quiet command, which prints a failure itself */
	bool hasty;      /* the first Ctrl-C interrupts running steps, too */
};

/* Runs a whole command: reads hactl.yaml, runs the recipe on its nodes and prints the result. */
int session(const struct session_opts *o, const struct session *s, struct err *err) MUST_CHECK;

/* Keeps the command line, for advice that repeats it. */
void session_note_typed(char **argv);
/* Returns it without the program, quoted for a shell; NULL if it is unknown. */
const char *session_typed(void);
/* Returns another command with those of the typed options that it needs. The caller frees it. */
char *session_carry_options(const struct session_opts *o, const char *command);

/* Returns the login name of the person who runs hactl, also under sudo. */
const char *session_user(void);

/* For session.part: control-plane nodes or all nodes, as far as they can be reached. */
enum run_part session_ask_control_plane(const void *data, const struct inv_node *n);
enum run_part session_ask_all(const void *data, const struct inv_node *n);

#endif

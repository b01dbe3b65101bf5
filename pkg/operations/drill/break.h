/* Breaks nodes, and restores them even if hactl cannot. Private to the drill. */
#ifndef DRILL_BREAK_H
#define DRILL_BREAK_H

#include "drill/drill.h"

/* Something that is broken, or about to be. */
#define DRILL_REBOOTS "/run/hactl-drill-reboot" /* exists until the machine has done that */

struct drill_damage {
	struct node *node;
	enum drill_kind kind;
	bool sysrq;
	int seconds; /* after which the node restores itself */
	int64_t armed_ms;
	char note[400];            /* what could not be broken; empty if everything was */
	struct drill_power *power; /* the guard of drill.powerCommand, or NULL */
};

/* After a failure, nothing is broken as far as hactl can know. drill_restore() does no harm. */
int drill_break(struct drill_damage *dm, struct err *err) MUST_CHECK;
/* Restores the node, over a new connection if necessary. Fine if the timer has already done so. */
int drill_restore(struct drill_damage *dm, struct err *err) MUST_CHECK;

/* Starts a process that switches the node on again when this process ends. */
struct drill_power *drill_power_guard(const char *command, const char *node, struct err *err)
	MUST_CHECK;
void drill_power_release(struct drill_power *p); /* ends it without switching; p may be NULL */
/* Runs the command. what is "on" or "off". */
int drill_power_run(const char *command, const char *what, const char *node, struct err *err)
	MUST_CHECK;

#endif

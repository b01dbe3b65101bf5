/* kubeadm's commands and flags, and their counterparts in hactl. */
#ifndef HABITS_H
#define HABITS_H

#include <stdio.h>

#include "base/err.h"

/* commands and words are lists, separated by '|'. */
struct habit {
	const char *commands; /* as far as hactl has them, too; NULL for any */
	const char *words;    /* what follows: flags, or the rest of kubeadm's command */
	const char *advice;
	bool is_shared; /* hactl has the same words, so only the page lists them */
	bool is_former; /* the words of an earlier hactl, which the page does not list */
};

/* Stands for any word with a colon, which no node's name has. */
#define HABIT_ENDPOINT "HOST:PORT"

/* Both end in a row without advice. The first command that matches counts. */
extern const struct habit habit_commands[], habit_flags[];

/* Fails with the counterparts if words, the arguments of hactl, are valid only for kubeadm. The
 * message quotes only the table, because the arguments may have a token. */
int habits_check(char **words, struct err *err) MUST_CHECK;

void habits_markdown(FILE *out);

#endif

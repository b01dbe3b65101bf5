/* JSON output of `hactl config migrate`. */
#ifndef CMD_CONFIG_MIGRATE_JSON_H
#define CMD_CONFIG_MIGRATE_JSON_H

#include "kubeadm/kubeadm.h"
#include "session/session.h"

/* Prints {ok, file, to, changed, changes, notices}. diff has no context lines. Each block of
 * changed lines in it becomes a change {line, removed, added}. Notices start with
 * "name:line:column: " or "name: ", and become {line, column, message}, without line and column if
 * they have none. */
void migrate_print_json(const char *name, enum kubeadm_api to, bool changed, enum err_kind status,
			const char *diff, const struct strs *notices);

/* Prints {ok, file, exitStatus, error}. error has the fields of a notice, and kind. name may be
 * NULL. */
void migrate_print_error(const char *name, const struct err *err);

#endif

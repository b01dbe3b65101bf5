/* What each command does with etcd machines. A command without a row does not run with them. */
#include <string.h>

#include "kinds/kinds.h"

static const struct {
	const char *command;
	enum kinds_use use;
} rows[] = {
	{ "adopt", KINDS_ABSENT },
	{ "apply", KINDS_NAMED },
	{ "bundle", KINDS_AS_NODES },
	{ "certs check", KINDS_ABSENT }, /* theirs end with etcd's CA */
	{ "certs push", KINDS_ABSENT },
	{ "certs renew", KINDS_ABSENT },
	{ "certs renew --ca", KINDS_TARGETS },
	{ "config init", KINDS_ABSENT },
	{ "config render", KINDS_ABSENT },
	{ "diff", KINDS_HELP },
	{ "download", KINDS_ABSENT },
	{ "drill", KINDS_HELP },
	{ "etcd defrag", KINDS_TARGETS },
	{ "etcd export", KINDS_ABSENT },
	{ "etcd restore", KINDS_HELP },
	{ "etcd snapshot", KINDS_HELP },
	{ "etcd snapshots", KINDS_ABSENT }, /* they are where the cluster's keys are */
	{ "etcd status", KINDS_TARGETS },
	{ "etcd verify", KINDS_ABSENT },
	{ "exec", KINDS_AS_NODES },
	{ "history", KINDS_AS_NODES },
	{ "init", KINDS_TARGETS },
	{ "join", KINDS_HELP },
	{ "keys rotate all", KINDS_TARGETS },
	{ "keys rotate ca", KINDS_TARGETS },
	{ "keys rotate secrets", KINDS_TARGETS },
	{ "keys rotate tokens", KINDS_HELP },
	{ "keys status", KINDS_HELP },
	{ "kubeconfig", KINDS_ABSENT },
	{ "lock", KINDS_HELP },
	{ "maintenance", KINDS_HELP },
	{ "preflight", KINDS_NAMED },
	{ "remove", KINDS_NAMED },
	{ "repair", KINDS_NAMED },
	{ "replace", KINDS_NAMED },
	{ "reset", KINDS_TARGETS },
	{ "restart", KINDS_NAMED },
	{ "ssh setup", KINDS_AS_NODES },
	{ "status", KINDS_TARGETS },
	{ "taint", KINDS_ABSENT },
	{ "upgrade", KINDS_TARGETS },
	{ "verify", KINDS_ABSENT },
};

enum kinds_use kinds_use_machines(const char *command)
{
	for (size_t i = 0; i < countof(rows); i++)
		if (!strcmp(rows[i].command, command))
			return rows[i].use;
	return KINDS_UNKNOWN;
}

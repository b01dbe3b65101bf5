/*
 * Reads the user's ssh_config as ssh does: `ssh -G` applies Include, Match and the order of lines.
 * It does not connect, but runs the commands of 'Match exec'.
 */
#ifndef OPENSSH_CONF_H
#define OPENSSH_CONF_H

#include "base/buf.h"
#include "base/strs.h"

/* The settings for one destination. Empty, NULL or 0 if not set. */
struct openssh_conf {
	char *hostname, *user;
	int port;
	struct strs identity_files, certificate_files; /* ~ and tokens are expanded */
	bool identities_only;
	char *identity_agent;
	struct strs known_hosts; /* the user's first; ssh's defaults if none are set */
	bool shared_known_hosts; /* none is the user's own */
	char *host_key_alias;
	char *proxy_jump;    /* hops, comma-separated */
	char *proxy_command; /* tokens are expanded */
	int connect_timeout_ms, alive_interval_ms, alive_count;
	/* Lines for hactl's own ssh, such as "ciphers aes256-ctr", without ssh's defaults. None of
	 * them can run a command, forward anything or make a host trusted. */
	struct strs lines;
};

struct openssh_ask {
	const char *config_file; /* NULL: the user's and the system's */
	const char *host;        /* as on ssh's command line */
	const char *user;        /* NULL: not set */
	int port;                /* 0: not set */
};

/* Caches the settings of a run. Thread-safe. */
struct openssh_confs;
struct openssh_confs *openssh_confs_new(void);
void openssh_confs_free(struct openssh_confs *confs); /* may be NULL */

/* Returns settings that belong to confs. If ssh is not installed, nothing is set. */
const struct openssh_conf *openssh_conf_get(struct openssh_confs *confs,
					    const struct openssh_ask *ask, struct err *err)
	MUST_CHECK;

/* ---- the configuration of hactl's own ssh ---- */

/* Adds a setting with a quoted value, in which ssh expands nothing. */
int openssh_conf_put(struct buf *conf, const char *keyword, const char *value, struct err *err)
	MUST_CHECK;
int openssh_conf_put_all(struct buf *conf, const char *keyword, const char *const *values,
			 struct err *err) MUST_CHECK;
void openssh_conf_put_proxy(struct buf *conf, const char *command);

#endif

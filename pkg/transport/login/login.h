/*
 * An SSH login, by libssh2 (pkg/transport/ssh) or OpenSSH's ssh (pkg/transport/openssh). This
 * module contains what both need: host keys (trust.h), the user's keys (key.h) and passwords
 * (secrets.h).
 */
#ifndef LOGIN_LOGIN_H
#define LOGIN_LOGIN_H

#include "base/buf.h"
#include "remote/remote.h"

struct login_known;
struct login_secrets;

/* Why a login was refused, if the caller can do something about it. Initialize to zero. */
struct login_refusal {
	bool login;             /* the host key is valid, but no key or password was accepted */
	struct buf fingerprint; /* "TYPE SHA256:..." of an unknown host key, or empty */
	struct buf line;        /* to add to known_hosts */
	char *file;             /* the file to add it to; may be NULL */
	char *bastion;          /* login_name() of the key's owner; NULL if that is the node */
};
void login_refusal_release(struct login_refusal *r);

/* All pointers are borrowed. Lists end in NULL. Fields may be zero unless they are required. */
struct login {
	const char *host, *user; /* required; host: a name or an IP address */
	int port;                /* 0: 22 */

	const char *const *identity_files;    /* NULL: the agent's keys, then those in ~/.ssh */
	const char *const *certificate_files; /* KEY-cert.pub is found without it */
	bool identities_only;                 /* use only agent keys that are in identity_files */
	const char *identity_agent; /* a socket, "$NAME" or "none"; NULL: $SSH_AUTH_SOCK */
	const char *password, *password_file; /* password wins; only the file's first line counts */
	bool keys_only, no_keys;              /* try no password; try no key */
	bool is_bastion;                      /* shares no typed password with other logins */
	struct login_secrets *secrets;        /* required */

	/* Required. known_hosts files; new host keys are added to the first one. */
	const char *const *known_hosts;
	struct login_known *known;  /* required: the files, read once for all logins */
	const char *host_key_alias; /* name in known_hosts, instead of host and port */
	const char *host_key;       /* "TYPE BASE64": the only valid key; the files only revoke */
	bool accept_new_host_key;
	_Atomic enum remote_contact *contact; /* written during the login; may be NULL */
	struct login_refusal *refusal;

	int connect_timeout_ms; /* 0: 10 s */
	/* After alive_interval_ms of silence, the server is probed. It counts as lost after
	 * alive_count intervals, at least 2. 0: after 9 s. */
	int alive_interval_ms, alive_count;

	const struct login *via;    /* the bastion to connect through */
	const char *stream;         /* shell command with the host at stdin and stdout; NULL: TCP */
	const char *const *openssh; /* ssh_config lines, such as "macs X" (see openssh_conf_get) */
};

/* Returns "user@host:port". The caller frees it. */
char *login_name(const struct login *l);
/* Returns "node" or "bastion". */
const char *login_role(const struct login *l);
/* Other threads may read l->contact. */
void login_set_contact(const struct login *l, enum remote_contact contact);
int login_timeout_ms(const struct login *l);
/* Appends advice for a host that cannot be reached. */
void login_advise(const struct login *l, struct buf *out);
/* Returns the value of a keyword in l->openssh, or NULL if there is none. */
const char *login_setting(const struct login *l, const char *keyword);

#endif

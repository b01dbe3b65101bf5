/* Checks host keys, and explains why one is refused. */
#ifndef LOGIN_TRUST_H
#define LOGIN_TRUST_H

#include "login/known_hosts.h"
#include "login/login.h"

/* Caches known_hosts files: each list of files is read once. Thread-safe. */
struct login_known *login_known_new(void);
void login_known_free(struct login_known *known); /* may be NULL */
/* Later logins read the files again. Those under way keep what they have. */
void login_known_expire(struct login_known *known);

/* Counts a key that was added to a file, or a host that was removed from it. */
void login_known_count(struct login_known *known, const char *path, bool is_removed);
/* Adds a sentence for each file that has changed. */
void login_known_list_changes(struct login_known *known, struct strs *out);

/* The keys that are valid for the host of one login. */
struct login_trust {
	const struct login *login;
	struct known_names names;
	struct known_file_list *files;
	struct known_hosts pinned; /* login->host_key; if set, the files only revoke keys */
	struct strs types;         /* of these keys */
	bool authority; /* a @cert-authority may sign its key; only OpenSSH can check that */
	bool unproven;  /* set it if the host has not signed with its key yet when the key is judged
			 */
	struct buf accepted; /* a new key that waits for login_trust_save() */
};

/* Call login_trust_release even after a failure. */
int login_trust_init(struct login_trust *t, const struct login *l, struct err *err) MUST_CHECK;
void login_trust_release(struct login_trust *t);

/* Returns 0 if the host's key is valid. Adds an unknown key to known_hosts if
 * l->accept_new_host_key is set. key: in wire format. */
int login_trust_judge(struct login_trust *t, const char *key, size_t len, struct err *err)
	MUST_CHECK;

/* Adds a key that was unproven to known_hosts. Call it once the host has proved that it has the
 * key. */
int login_trust_save(struct login_trust *t, struct err *err) MUST_CHECK;

/* Appends the same keys as known_hosts lines for OpenSSH, under a single name. */
void login_trust_lines(struct login_trust *t, const char *name, struct buf *out);

/* Sorts host key algorithms: those for the host's known keys come first. With another key, the host
 * would look unknown. names: comma-separated. The caller frees the result. */
char *login_trust_order(const struct login_trust *t, const char *names);

/* Returns true if the host's known keys can be checked with this algorithm, or none is known. */
bool login_trust_fits(const struct login_trust *t, const char *algorithm);

#endif

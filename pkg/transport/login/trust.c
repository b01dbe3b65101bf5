#include "login/trust.h"

#include <openssl/evp.h>
#include <pthread.h>
#include <string.h>

#include "login/wire.h"
#include "pki/pki.h"

/* hosts is searched under the read lock. Accepted keys are added under the write lock. */
struct known_file_list {
	struct known_file_list *next;
	char *key; /* the paths */
	bool expired;
	struct known_hosts hosts;
	pthread_rwlock_t lock;
};

struct login_known {
	pthread_mutex_t lock;
	struct known_file_list *lists;
	struct strs added, removed; /* a path for each change */
};

struct login_known *login_known_new(void)
{
	struct login_known *known = MUST(calloc(1, sizeof(*known)));

	pthread_mutex_init(&known->lock, NULL);
	return known;
}

static void list_free(struct known_file_list *l)
{
	known_hosts_release(&l->hosts);
	pthread_rwlock_destroy(&l->lock);
	free(l->key);
	free(l);
}

void login_known_free(struct login_known *known)
{
	if (!known)
		return;
	for (struct known_file_list *l; (l = known->lists);) {
		known->lists = l->next;
		list_free(l);
	}
	strs_release(&known->added);
	strs_release(&known->removed);
	pthread_mutex_destroy(&known->lock);
	free(known);
}

void login_known_expire(struct login_known *known)
{
	pthread_mutex_lock(&known->lock);
	for (struct known_file_list *l = known->lists; l; l = l->next)
		l->expired = true;
	pthread_mutex_unlock(&known->lock);
}

void login_known_count(struct login_known *known, const char *path, bool is_removed)
{
	pthread_mutex_lock(&known->lock);
	if (strcmp(path, "/dev/null") != 0)
		strs_add(is_removed ? &known->removed : &known->added, path);
	pthread_mutex_unlock(&known->lock);
}

static size_t count_of(const struct strs *list, const char *path)
{
	size_t n = 0;

	for (size_t i = 0; i < list->n; i++)
		n += !strcmp(list->v[i], path);
	return n;
}

static void describe_change(const struct login_known *known, const char *path, struct strs *out)
{
	size_t added = count_of(&known->added, path);
	bool has_removed = strs_has(&known->removed, path);
	auto_free char *adding = buf_text("%sadded %zu host key%s", has_removed ? ", and " : "",
					  added, added == 1 ? "" : "s");

	strs_printf(out, "changed %s: %s%s%s", path, has_removed ? "removed an old host key" : "",
		    added ? adding : "",
		    strstr(path, "/.ssh/") ? "" : "; commit the file if others use it");
}

void login_known_list_changes(struct login_known *known, struct strs *out)
{
	const struct strs *const lists[] = { &known->removed, &known->added };
	auto_strs struct strs told = STRS_INIT;

	pthread_mutex_lock(&known->lock);
	for (size_t l = 0; l < 2; l++)
		for (size_t i = 0; i < lists[l]->n; i++)
			if (!strs_has(&told, lists[l]->v[i])) {
				strs_add(&told, lists[l]->v[i]);
				describe_change(known, lists[l]->v[i], out);
			}
	pthread_mutex_unlock(&known->lock);
}

static struct known_file_list *list_new(const char *key, const char *const *paths, struct err *err)
{
	struct known_file_list *l = MUST(calloc(1, sizeof(*l)));

	l->key = MUST(strdup(key));
	pthread_rwlock_init(&l->lock, NULL);
	if (!known_hosts_read(&l->hosts, paths, err))
		return l;
	list_free(l);
	return NULL;
}

static struct known_file_list *find_list(struct login_known *known, const char *const *paths,
					 struct err *err)
{
	auto_buf struct buf key = BUF_INIT;
	struct known_file_list *l;

	for (size_t i = 0; paths[i]; i++)
		buf_printf(&key, "%s\n", paths[i]);
	pthread_mutex_lock(&known->lock);
	for (l = known->lists; l && (l->expired || strcmp(l->key, buf_str(&key))); l = l->next)
		;
	if (!l && (l = list_new(buf_str(&key), paths, err))) {
		l->next = known->lists;
		known->lists = l;
	}
	pthread_mutex_unlock(&known->lock);
	return l;
}

int login_trust_init(struct login_trust *t, const struct login *l, struct err *err)
{
	auto_buf struct buf line = BUF_INIT;

	*t = (struct login_trust){ .login = l };
	if (l->host_key_alias)
		known_names_add(&t->names, l->host_key_alias, 22);
	else
		known_names_add(&t->names, l->host, l->port ? l->port : 22);
	t->files = find_list(l->known, l->known_hosts, err);
	if (!t->files) {
		err->kind = ERR_CONNECT;
		return -1;
	}
	if (l->host_key) {
		buf_printf(&line, "* %s", l->host_key);
		known_hosts_add_text(&t->pinned, "sshHostKey", buf_str(&line));
		known_hosts_types(&t->pinned, &t->names, &t->types);
		return 0;
	}
	pthread_rwlock_rdlock(&t->files->lock);
	t->authority = known_hosts_types(&t->files->hosts, &t->names, &t->types);
	pthread_rwlock_unlock(&t->files->lock);
	return 0;
}

void login_trust_release(struct login_trust *t)
{
	known_names_release(&t->names);
	known_hosts_release(&t->pinned);
	strs_release(&t->types);
	buf_release(&t->accepted);
}

void login_trust_lines(struct login_trust *t, const char *name, struct buf *out)
{
	known_hosts_lines(&t->pinned, &t->names, name, false, out);
	pthread_rwlock_rdlock(&t->files->lock);
	known_hosts_lines(&t->files->hosts, &t->names, name, t->login->host_key, out);
	pthread_rwlock_unlock(&t->files->lock);
}

/* "rsa-sha2-512" and "ssh-rsa-cert-v01@openssh.com" belong to keys of type "ssh-rsa". */
static bool is_of_known_type(const struct login_trust *t, const char *algorithm)
{
	for (size_t i = 0; i < t->types.n; i++)
		if (!strncmp(algorithm, t->types.v[i], strlen(t->types.v[i])) ||
		    (!strncmp(algorithm, "rsa-sha2-", 9) && !strcmp(t->types.v[i], "ssh-rsa")))
			return true;
	return false;
}

bool login_trust_fits(const struct login_trust *t, const char *algorithm)
{
	return !t->types.n || is_of_known_type(t, algorithm);
}

char *login_trust_order(const struct login_trust *t, const char *names)
{
	auto_strs struct strs order = STRS_INIT;

	for (int known = 1; known >= 0; known--) {
		auto_free char *copy = MUST(strdup(names));
		char *place;

		for (char *name = strtok_r(copy, ",", &place); name;
		     name = strtok_r(NULL, ",", &place))
			if (is_of_known_type(t, name) == known)
				strs_add(&order, name);
	}
	return strs_join(&order, ",");
}

/* ---- checking a key ---- */

struct shown_key {
	const char *role;
	const char *host; /* user@host:port */
	const char *key;
	size_t len;
	struct buf print, line;
};

/* Appends "ssh-ed25519 SHA256:...", as printed by `ssh-keygen -l`. */
static void fingerprint(const char *key, size_t len, struct buf *out)
{
	unsigned char digest[EVP_MAX_MD_SIZE];
	struct wire w = wire_from(key, len);
	struct wire_string type = wire_string(&w);
	unsigned int n = 0;

	EVP_Digest(key, len, digest, &n, EVP_sha256(), NULL);
	buf_printf(out, "%.*s SHA256:", (int)type.len, type.data);
	pki_base64_encode(digest, n, out);
	while (out->len && out->data[out->len - 1] == '=')
		out->data[--out->len] = '\0';
}

static int refuse_unknown(const struct login_trust *t, const struct shown_key *shown,
			  const struct known_result *found, struct err *err)
{
	const struct login *l = t->login;
	auto_buf struct buf note = BUF_INIT;

	if (l->refusal && !t->authority) {
		l->refusal->bastion = l->is_bastion ? MUST(strdup(shown->host)) : NULL;
		buf_puts(&l->refusal->fingerprint, buf_str(&shown->print));
		buf_puts(&l->refusal->line, buf_str(&shown->line));
		l->refusal->file = l->known_hosts[0] ? strdup(l->known_hosts[0]) : NULL;
	}
	if (t->authority)
		buf_puts(&note, " without a certificate from the @cert-authority in known_hosts");
	if (found->malformed.len)
		buf_printf(&note, "; ignored malformed line %s", buf_str(&found->malformed));
	return err_set(
		err, ERR_CONNECT,
		"%s: unknown host key %s%s; compare it with 'ssh-keygen -lf "
		"/etc/ssh/ssh_host_ed25519_key.pub' on the %s, then add this line to '%s'%s: %s",
		shown->host, buf_str(&shown->print), buf_str(&note), shown->role,
		l->known_hosts[0] ? l->known_hosts[0] : "~/.ssh/known_hosts",
		t->authority ? "" : ", or use --accept-new-host-keys", buf_str(&shown->line));
}

static int refuse_changed(const struct shown_key *shown, const struct known_result *found,
			  struct err *err)
{
	if (found->verdict == KNOWN_REVOKED)
		return err_set(err, ERR_CONNECT,
			       "%s: host key %s is revoked (%s); do not trust this machine until "
			       "it has a new host key",
			       shown->host, buf_str(&shown->print), buf_str(&found->place));
	if (found->verdict == KNOWN_OTHER_TYPE)
		return err_set(err, ERR_CONNECT,
			       "%s: the %s has host key %s, but a key of another type is known "
			       "(%s); if this is expected, add this line to the file: %s",
			       shown->host, shown->role, buf_str(&shown->print),
			       buf_str(&found->place), buf_str(&shown->line));
	return err_set(err, ERR_CONNECT,
		       "%s: the host key has changed to %s and no longer matches %s; someone may "
		       "be intercepting the connection; only if you know that the %s was "
		       "reinstalled, remove that line and run hactl again",
		       shown->host, buf_str(&shown->print), buf_str(&found->place), shown->role);
}

static int refuse_pinned(const struct shown_key *shown, struct err *err)
{
	return err_set(err, ERR_CONNECT,
		       "%s: host key %s does not match the node's sshHostKey; someone may be "
		       "intercepting the connection; only if you know that the node was "
		       "reinstalled, set sshHostKey: %s",
		       shown->host, buf_str(&shown->print), strchr(buf_str(&shown->line), ' ') + 1);
}

/* Adds the key to known_hosts under one name. Reads the files again first, because another
 * connection or program may have added a line. */
static int accept(struct login_trust *t, const struct shown_key *shown, struct err *err)
{
	const struct login *l = t->login;
	struct known_hosts now = KNOWN_HOSTS_INIT;
	struct known_result found = { KNOWN_NOT_FOUND, BUF_INIT, BUF_INIT };
	int rc;

	pthread_rwlock_wrlock(&t->files->lock);
	rc = known_hosts_read(&now, l->known_hosts, err);
	if (!rc)
		known_hosts_check(&now, &t->names, shown->key, shown->len, &found);
	if (!rc && found.verdict == KNOWN_NOT_FOUND)
		rc = known_hosts_append(l->known_hosts[0], buf_str(&shown->line), err);
	if (rc) {
		err->kind = ERR_CONNECT;
		err_wrap(err, "%s: cannot add the host key", shown->host);
	} else if (found.verdict == KNOWN_NOT_FOUND) {
		known_hosts_add_text(&t->files->hosts, l->known_hosts[0], buf_str(&shown->line));
	} else if (found.verdict != KNOWN_MATCH) {
		rc = refuse_changed(shown, &found, err);
	}
	pthread_rwlock_unlock(&t->files->lock);
	if (!rc && found.verdict == KNOWN_NOT_FOUND)
		login_known_count(l->known, l->known_hosts[0], false);
	known_hosts_release(&now);
	known_result_release(&found);
	return rc;
}

/* Makes the key valid for this login only. */
static int remember(struct login_trust *t, const struct shown_key *shown)
{
	auto_buf struct buf line = BUF_INIT;

	buf_printf(&line, "* %s", strchr(buf_str(&shown->line), ' ') + 1);
	known_hosts_add_text(&t->pinned, "accepted", buf_str(&line));
	buf_clear(&t->accepted);
	buf_add(&t->accepted, shown->key, shown->len);
	return 0;
}

static int judge(struct login_trust *t, const struct shown_key *shown,
		 const struct known_result *found, struct err *err)
{
	const struct login *l = t->login;
	struct known_result pinned;

	if (found->verdict == KNOWN_REVOKED)
		return refuse_changed(shown, found, err);
	if (l->host_key) {
		known_hosts_check(&t->pinned, &t->names, shown->key, shown->len, &pinned);
		known_result_release(&pinned);
		return pinned.verdict == KNOWN_MATCH ? 0 : refuse_pinned(shown, err);
	}
	if (found->verdict == KNOWN_MATCH ||
	    (t->accepted.len == shown->len &&
	     !memcmp(buf_str(&t->accepted), shown->key, shown->len)))
		return 0;
	if (found->verdict != KNOWN_NOT_FOUND || t->accepted.len)
		return refuse_changed(shown, found, err);
	if (strpbrk(t->names.exact.v[0], "*?!,|#@ \t\r\n"))
		return err_set(err, ERR_CONNECT,
			       "%s: unknown host key %s; it cannot be added: '%s' is not the name "
			       "of one host",
			       shown->host, buf_str(&shown->print), t->names.exact.v[0]);
	/* a known authority would have signed it */
	if (!l->accept_new_host_key || l->refusal || !l->known_hosts[0] || t->authority)
		return refuse_unknown(t, shown, found, err);
	return t->unproven ? remember(t, shown) : accept(t, shown, err);
}

static struct shown_key show_key(const struct login_trust *t, const char *host, const char *key,
				 size_t len)
{
	struct shown_key shown = { login_role(t->login), host, key, len, BUF_INIT, BUF_INIT };

	fingerprint(key, len, &shown.print);
	known_hosts_line(&t->names, key, len, &shown.line);
	return shown;
}

int login_trust_save(struct login_trust *t, struct err *err)
{
	auto_free char *host = login_name(t->login);
	struct shown_key shown;
	int rc;

	if (!t->accepted.len)
		return 0;
	shown = show_key(t, host, t->accepted.data, t->accepted.len);
	rc = accept(t, &shown, err);
	buf_release(&shown.print);
	buf_release(&shown.line);
	return rc;
}

static bool is_stranger(const struct login_trust *t, const struct known_result *found)
{
	return found->verdict == KNOWN_NOT_FOUND && !t->login->host_key && !t->accepted.len &&
	       !t->authority;
}

int login_trust_judge(struct login_trust *t, const char *key, size_t len, struct err *err)
{
	auto_free char *host = login_name(t->login);
	struct shown_key shown = show_key(t, host, key, len);
	struct known_result found;
	int rc;

	pthread_rwlock_rdlock(&t->files->lock);
	known_hosts_check(&t->files->hosts, &t->names, key, len, &found);
	pthread_rwlock_unlock(&t->files->lock);
	rc = judge(t, &shown, &found, err);
	if (rc)
		login_set_contact(t->login,
				  is_stranger(t, &found) ? REMOTE_STRANGER : REMOTE_UNTRUSTED);
	known_result_release(&found);
	buf_release(&shown.print);
	buf_release(&shown.line);
	return rc;
}

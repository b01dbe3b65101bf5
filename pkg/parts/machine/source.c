/* The sources of packages that hactl adds: their addresses, their keys, and what they have. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/file.h"
#include "base/number.h"
#include "kit/kit.h"
#include "kubeadm/releases.h"
#include "machine/parts.h"
#include "pki/pgp.h"
#include "pki/pki.h"

#define CAS_MAX (1 << 20)

enum { NO_LOGIN = 41, FORBIDDEN = 43, NOT_FOUND = 44 }; /* from machine-source.sh */
#define MAX_FAILURES 5 /* while looking for a key; each may be a timeout */

static const struct {
	const char *name, *package, *url;
	const char *apt_key, *dnf_key; /* fingerprints */
} publishers[MACHINE_SOURCES] = {
	{ "kubernetes", "kubeadm", "https://pkgs.k8s.io",
	  "DE15B14486CD377B9E876E1A234654DA9A296436", "DE15B14486CD377B9E876E1A234654DA9A296436" },
	{ "containerd", "containerd.io", "https://download.docker.com",
	  "9DC858229FC7DD38854AE2D88D81803C0EBFCD88", "060A61C51B558A7F742B77AAC52FEB6B621E9F35" },
};

static const struct inv_mirror *mirror_of(const struct machine *m, enum machine_source s)
{
	const struct inventory *inv = m->node->run->inv;

	return s == MACHINE_KUBERNETES ? &inv->mirrors.kubernetes : &inv->mirrors.containerd;
}

static const char *base_of(const struct machine *m, enum machine_source s)
{
	return mirror_of(m, s)->url ? mirror_of(m, s)->url : publishers[s].url;
}

/* The caller frees it. */
static char *release_url(const char *base, const char *version)
{
	return buf_text("%s/core:/stable:/v1.%d", base, releases_minor(version));
}

/* A minimal Debian trusts no CA until it has ca-certificates. It borrows this machine's. */
static void read_cas(struct buf *out)
{
	auto_err struct err debian = ERR_INIT, rhel = ERR_INIT;

	if (file_read("/etc/ssl/certs/ca-certificates.crt", CAS_MAX, out, &debian) < 0)
		(void)!file_read("/etc/pki/tls/certs/ca-bundle.crt", CAS_MAX, out, &rhel);
}

static int ask(struct machine *m, enum machine_source s, const char *how, const char *url,
	       struct buf *out, struct err *err)
{
	auto_buf struct buf cas = BUF_INIT;

	if (!machine_is(m, "has_cas") && !m->imagined)
		read_cas(&cas);
	const struct remote_var vars[] = { { "name", publishers[s].name },
					   { "cas", buf_str(&cas) },
					   { "url", url },
					   { "key", buf_str(&m->sources[s].key) },
					   { NULL, NULL } };
	const struct machine_script script = { "machine-source.sh", how, vars, true };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (machine_run(m->node, &script, &res, err) == 0) {
		m->sources[s].answer = MACHINE_ANSWERED;
		buf_puts(out, buf_str(&res.out));
		return 0;
	}
	m->sources[s].answer = res.status == NOT_FOUND || res.status == FORBIDDEN ?
				       MACHINE_NOT_FOUND :
				       MACHINE_FAILED;
	if (err->kind != ERR_REMOTE || !res.err.len)
		return -1;
	err_clear(err);
	if (res.status == NO_LOGIN || (res.status == FORBIDDEN && mirror_of(m, s)->url))
		return err_set(err, ERR_FAILED,
			       "cannot read the packages at %s: %.*s; check mirrors.%s.loginFile, "
			       "its url and proxy in %s",
			       url, (int)strcspn(res.err.data, "\n"), res.err.data,
			       publishers[s].name, m->node->run->inv->path);
	return err_set(err, ERR_FAILED,
		       "cannot read the packages at %s: %.*s; check mirrors.%s and proxy in %s",
		       url, (int)strcspn(res.err.data, "\n"), res.err.data, publishers[s].name,
		       m->node->run->inv->path);
}

/* ---- keys ---- */

static bool has_expired(const struct pgp_key *key)
{
	return key->expires && key->expires <= time(NULL);
}

/* Also takes a key that has expired. from names it in messages. */
static int take_key(struct machine *m, enum machine_source s, const struct buf *data,
		    const char *from, struct pgp_key *key, struct err *err)
{
	buf_clear(&m->sources[s].key);
	if (pgp_read(data, key, &m->sources[s].key) == 0)
		return 0;
	return err_set(err, ERR_CONFIG,
		       "%s is not a public OpenPGP key; set mirrors.%s.key to a file with one",
		       from, publishers[s].name);
}

static int fetch_key(struct machine *m, enum machine_source s, const char *url, const char *pinned,
		     struct pgp_key *key, struct err *err)
{
	auto_buf struct buf text = BUF_INIT, data = BUF_INIT;
	auto_free char *from = buf_text("the key at %s", url);

	if (ask(m, s, "key", url, &text, err) < 0)
		return -1;
	if (pki_base64_decode(buf_str(&text), text.len, &data, err) < 0)
		return err_wrap(err, "%s", from);
	if (take_key(m, s, &data, from, key, err) < 0)
		return -1;
	if (key->count == 1 && *pinned && !strcmp(key->fingerprint, pinned))
		return 0;
	return err_set(err, ERR_FAILED,
		       "%s does not match the publisher's: its fingerprint is %s%s, not %s; if you "
		       "trust it, set mirrors.%s.key to a file with it",
		       from, key->fingerprint, key->count > 1 ? " and others" : "", pinned,
		       publishers[s].name);
}

/* Returns whether a minor release of Kubernetes has this key with a date that has not passed. NULL
 * is the newest that hactl supports. */
static bool fetch_current_key(struct machine *m, const char *release, const char *pinned,
			      struct err *why)
{
	auto_free char *url = release_url(base_of(m, MACHINE_KUBERNETES), release);
	struct pgp_key key = { 0 };

	return fetch_key(m, MACHINE_KUBERNETES, url, pinned, &key, why) == 0 && !has_expired(&key);
}

static int find_extended_key(struct machine *m, const char *pinned, struct err *err)
{
	const char *wanted = strrchr(m->sources[MACHINE_KUBERNETES].url, '/') + 1;
	auto_strs struct strs releases = STRS_INIT;
	int failures = 0;
	enum machine_answer *answer = &m->sources[MACHINE_KUBERNETES].answer;
	auto_err struct err refused = ERR_INIT;

	releases_list_for_key(wanted, &releases);
	for (size_t i = 0; i < releases.n && failures < MAX_FAILURES; i++) {
		auto_err struct err why = ERR_INIT;

		if (fetch_current_key(m, releases.v[i], pinned, &why))
			return 0;
		if (why.msg && *answer != MACHINE_NOT_FOUND && !refused.msg)
			err_set(&refused, why.kind, "%s", why.msg);
		failures += *answer == MACHINE_FAILED;
	}
	*answer = MACHINE_FAILED;
	if (refused.msg)
		return err_set(err, refused.kind, "%s", refused.msg);
	return err_set(err, ERR_FAILED,
		       "%s to %s at %s do not extend it; download "
		       "%s/core:/stable:/v1.NN/deb/Release.key of the newest release, and set "
		       "mirrors.kubernetes.key to that file",
		       releases.v[releases.n - 1], releases.v[0], base_of(m, MACHINE_KUBERNETES),
		       publishers[MACHINE_KUBERNETES].url);
}

static int replace_if_expired(struct machine *m, enum machine_source s, const struct pgp_key *key,
			      const char *from, struct err *err)
{
	char day[16];

	if (!has_expired(key))
		return 0;
	strftime(day, sizeof(day), "%F", gmtime_r(&key->expires, &(struct tm){ 0 }));
	if (s != MACHINE_KUBERNETES || key->count != 1)
		return err_set(err, ERR_FAILED,
			       "%s expired on %s; set mirrors.%s.key to a file with a current one",
			       from, day, publishers[s].name);
	if (find_extended_key(m, key->fingerprint, err) < 0)
		return err_wrap(err, "%s expired on %s", from, day);
	return 0;
}

static int read_key(struct machine *m, enum machine_source s, struct err *err)
{
	auto_free char *from = buf_text("the key in '%s'", mirror_of(m, s)->key);
	auto_buf struct buf data = BUF_INIT;
	struct pgp_key key;

	if (file_read(mirror_of(m, s)->key, MACHINE_KEY_MAX, &data, err) < 0)
		return err->kind = ERR_CONFIG, err_wrap(err, "mirrors.%s.key", publishers[s].name);
	if (take_key(m, s, &data, from, &key, err) < 0)
		return -1;
	return replace_if_expired(m, s, &key, from, err);
}

static bool has_apt(const struct machine *m)
{
	return !strcmp(machine_fact(m, "manager"), "apt");
}

/* Prefers the key of the newest release, which lasts longest. */
static int find_current_key(struct machine *m, enum machine_source s, struct err *err)
{
	const char *pinned = has_apt(m) ? publishers[s].apt_key : publishers[s].dnf_key;
	auto_free char *from = buf_text("the key at %s", m->sources[s].url);
	auto_err struct err ignored = ERR_INIT;
	struct pgp_key key = { 0 };

	if (mirror_of(m, s)->key)
		return read_key(m, s, err);
	if (s == MACHINE_KUBERNETES && fetch_current_key(m, NULL, pinned, &ignored))
		return 0;
	if (fetch_key(m, s, m->sources[s].url, pinned, &key, err) < 0)
		return -1;
	return replace_if_expired(m, s, &key, from, err);
}

/* Appends data to the current key, if it is the same key with an earlier end. */
static bool add_if_earlier(struct buf *current, const struct buf *data)
{
	auto_buf struct buf both = BUF_INIT;
	struct pgp_key now, then;

	if (pgp_read(current, &now, &both) < 0)
		return false;
	buf_puts(&both, "\n");
	if (pgp_read(data, &then, &both) < 0 || then.count != 1 || !*now.fingerprint ||
	    strcmp(then.fingerprint, now.fingerprint) != 0)
		return false;
	if (then.subkeys)
		return false; /* the present key may have dropped one on purpose */
	if (!then.expires || (now.expires && then.expires >= now.expires))
		return false;
	buf_clear(current);
	return pgp_read(&both, &now, current) == 0;
}

static bool add_encoded_if_earlier(struct buf *current, const char *base64)
{
	auto_buf struct buf data = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;

	return pki_base64_decode(base64, strlen(base64), &data, &ignored) == 0 &&
	       add_if_earlier(current, &data);
}

/* An extension replaces the key's self-signature. sqv, which apt uses from Debian 13 on, needs one
 * that is older than the repository's signature. gpgv reads only the first copy of a key. */
static void add_earlier_key(struct machine *m, enum machine_source s)
{
	struct buf *current = &m->sources[s].key;
	const char *path = mirror_of(m, s)->key;
	auto_buf struct buf published = BUF_INIT, given = BUF_INIT;
	auto_err struct err unpublished = ERR_INIT, unread = ERR_INIT;

	if (ask(m, s, "key", m->sources[s].url, &published, &unpublished) == 0 &&
	    add_encoded_if_earlier(current, buf_str(&published)))
		return;
	if (!path || file_read(path, MACHINE_KEY_MAX, &given, &unread) < 0 ||
	    !add_if_earlier(current, &given))
		add_encoded_if_earlier(current, machine_fact(m, "key"));
}

static int find_key(struct machine *m, enum machine_source s, struct err *err)
{
	if (find_current_key(m, s, err) < 0)
		return -1;
	if (s == MACHINE_KUBERNETES && has_apt(m))
		add_earlier_key(m, s);
	return 0;
}

/* ---- the key that a node has ---- */

static bool has_expired_key(const struct machine *m, struct pgp_key *key)
{
	const char *text = machine_fact(m, "key");
	auto_buf struct buf data = BUF_INIT, armored = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;

	return *text && pki_base64_decode(text, strlen(text), &data, &ignored) == 0 &&
	       pgp_read(&data, key, &armored) == 0 && has_expired(key);
}

static int check_node_key(struct node *n, struct err *)
{
	struct machine *m = n->machine;
	char **url = &m->sources[MACHINE_KUBERNETES].url;
	auto_err struct err why = ERR_INIT;
	struct pgp_key key;

	if (!has_expired_key(m, &key))
		return 1;
	if (!*url)
		*url = release_url(base_of(m, MACHINE_KUBERNETES), n->facts.kubeadm_text);
	if (find_key(m, MACHINE_KUBERNETES, &why) == 0)
		return run_done_if(false, "the key on the node has expired");
	run_warn(n, "cannot renew the signing key of Kubernetes' packages: %s", why.msg);
	return 1;
}

static int write_node_key(struct node *n, struct err *err)
{
	const struct remote_var vars[] = {
		{ "key", buf_str(&n->machine->sources[MACHINE_KUBERNETES].key) },
		{ NULL, NULL },
	};

	if (machine_run(n, &(struct machine_script){ "machine-key.sh", "apply", vars, true }, NULL,
			err) < 0)
		return -1;
	return machine_survey(n->machine, err);
}

STEP(renew_key, .name = "signing-key", .doing = "renewing the signing key of Kubernetes' packages",
     .action = "renew the signing key of Kubernetes' packages",
     .done = "renewed the signing key of Kubernetes' packages", .check = check_node_key,
     .apply = write_node_key);

int machine_renew_key(struct node *n, struct err *err)
{
	struct pgp_key key;

	if (n->run->kit || !has_expired_key(n->machine, &key))
		return 0;
	return renew_key(n, err);
}

/* ---- what a source has ---- */

static int by_newest(const void *a, const void *b)
{
	return strverscmp(*(char *const *)b, *(char *const *)a);
}

/* Takes lines of "PACKAGE VERSION". Leaves out a version's epoch and revision. */
static void list_versions(const struct buf *text, const char *package, struct strs *out)
{
	char name[64], version[32];
	int len;

	for (const char *at = buf_str(text); sscanf(at, "%63s %31s%n", name, version, &len) == 2;
	     at += len) {
		const char *from = strchr(version, ':') ? strchr(version, ':') + 1 : version;
		auto_free char *plain = buf_text("v%.*s", (int)strspn(from, "0123456789."), from);

		if (!strcmp(name, package) && !strs_has(out, plain))
			strs_add(out, plain);
	}
	if (out->n)
		qsort(out->v, out->n, sizeof(*out->v), by_newest);
}

/* Takes ownership of url. */
static int open_source(struct machine *m, enum machine_source s, char *url, struct strs *versions,
		       struct err *err)
{
	auto_buf struct buf text = BUF_INIT;

	free(m->sources[s].url);
	m->sources[s].url = url;
	if (find_key(m, s, err) < 0 || ask(m, s, "offers", url, &text, err) < 0)
		return -1;
	list_versions(&text, publishers[s].package, versions);
	if (versions->n)
		return 0;
	return err_set(err, ERR_FAILED, "%s has no %s for %s on %s; check mirrors.%s in %s", url,
		       publishers[s].package, m->node->facts.os, machine_fact(m, "arch"),
		       publishers[s].name, m->node->run->inv->path);
}

/* apt refuses the same address twice. */
bool machine_uses_own_source(const struct machine *m)
{
	const char *own = machine_fact(m, "own_source"),
		   *mirror = mirror_of(m, MACHINE_KUBERNETES)->url;

	if (m->node->run->kit)
		return false;
	if (!machine_is_known(m))
		return true;
	if (mirror)
		return !strncmp(own, mirror, strlen(mirror));
	return !machine_is(m, "has_source") &&
	       (*own || machine_is(m, "offered_kubeadm") || machine_has_joined(m->node));
}

static int list_own(struct machine *m, const char *version, struct strs *patches, struct err *err)
{
	const char *own = machine_fact(m, "own_source"), *end = strstr(own, "/core:/stable:/");
	auto_free char *base = MUST(strndup(own, end ? (size_t)(end - own) : 0)),
		       *url = release_url(base, version);
	auto_buf struct buf text = BUF_INIT;

	if (!end)
		return err_set(err, ERR_FAILED,
			       "the node has no package source of Kubernetes (...%s/); name the "
			       "number of a patch release",
			       url);
	if (ask(m, MACHINE_KUBERNETES, "own", url, &text, err) < 0)
		return -1;
	list_versions(&text, "kubeadm", patches);
	return patches->n ? 0 :
			    err_set(err, ERR_FAILED, "its package source has no kubeadm v1.%d",
				    releases_minor(version));
}

int machine_open_kubernetes(struct machine *m, const char *version, struct strs *patches,
			    struct err *err)
{
	const struct run *r = m->node->run;

	if (r->kit) {
		strs_add(patches, r->kit->kubernetes);
		return machine_check_kit_version(r, version, err);
	}
	if (machine_uses_own_source(m))
		return list_own(m, version, patches, err);
	return open_source(m, MACHINE_KUBERNETES,
			   release_url(base_of(m, MACHINE_KUBERNETES), version), patches, err);
}

int machine_open_containerd(struct machine *m, const char *version, struct err *err)
{
	const char *least = releases_containerd(version);
	auto_strs struct strs versions = STRS_INIT;

	if (open_source(m, MACHINE_CONTAINERD, buf_text("%s/linux", base_of(m, MACHINE_CONTAINERD)),
			&versions, err) < 0)
		return -1;
	/* An early containerd 2 is no reason to stop while 1.x would do. */
	if (releases_fits_containerd(version, versions.v[0]) ||
	    number_at(versions.v[0] + 1) > number_at(least))
		return 0;
	return err_set(err, ERR_FAILED,
		       "%s has containerd %s, but Kubernetes %s needs %s; update that mirror",
		       m->sources[MACHINE_CONTAINERD].url, versions.v[0] + 1, version, least);
}

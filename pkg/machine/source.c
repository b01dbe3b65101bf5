/* The sources of packages that hactl adds: their addresses, their keys, and what they have. */
#define _GNU_SOURCE
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/file.h"
#include "kit/kit.h"
#include "kubeadm/releases.h"
#include "machine/parts.h"
#include "pki/pgp.h"
#include "pki/pki.h"

#define CAS_MAX (1 << 20)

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
		buf_puts(out, buf_str(&res.out));
		return 0;
	}
	if (err->kind != ERR_REMOTE || !res.err.len)
		return -1;
	err_clear(err);
	return err_set(err, ERR_FAILED,
		       "cannot read the packages at %s: %.*s; check mirrors.%s and proxy in %s",
		       url, (int)strcspn(res.err.data, "\n"), res.err.data, publishers[s].name,
		       m->node->run->inv->path);
}

/* ---- keys ---- */

static int take_key(struct machine *m, enum machine_source s, const struct buf *data,
		    const char *from, struct err *err)
{
	bool is_apt = !strcmp(machine_fact(m, "manager"), "apt");
	const char *pinned = is_apt ? publishers[s].apt_key : publishers[s].dnf_key;
	const char *name = publishers[s].name;
	struct pgp_key key;
	char day[16];

	buf_clear(&m->sources[s].key);
	if (pgp_read(data, &key, &m->sources[s].key) < 0)
		return err_set(
			err, ERR_CONFIG,
			"%s is not a public OpenPGP key; set mirrors.%s.key to a file with one",
			from, name);
	if (!mirror_of(m, s)->key && (key.count != 1 || strcmp(key.fingerprint, pinned)))
		return err_set(err, ERR_FAILED,
			       "%s does not match the publisher's: its fingerprint is %s%s, not "
			       "%s; if you trust it, set mirrors.%s.key to a file with it",
			       from, key.fingerprint, key.count > 1 ? " and others" : "", pinned,
			       name);
	if (!key.expires || key.expires > time(NULL))
		return 0;
	strftime(day, sizeof(day), "%F", gmtime_r(&key.expires, &(struct tm){ 0 }));
	return err_set(err, ERR_FAILED,
		       "%s expired on %s; set mirrors.%s.key to a file with a current one", from,
		       day, name);
}

static int fetch_key(struct machine *m, enum machine_source s, const char *url, struct err *err)
{
	auto_buf struct buf text = BUF_INIT, data = BUF_INIT;
	auto_free char *from = buf_text("the key at %s", url);

	if (ask(m, s, "key", url, &text, err) < 0)
		return -1;
	if (pki_base64_decode(buf_str(&text), text.len, &data, err) < 0)
		return err_wrap(err, "%s", from);
	return take_key(m, s, &data, from, err);
}

static int read_key(struct machine *m, enum machine_source s, struct err *err)
{
	auto_free char *from = buf_text("the key in '%s'", mirror_of(m, s)->key);
	auto_buf struct buf data = BUF_INIT;

	if (file_read(mirror_of(m, s)->key, MACHINE_KEY_MAX, &data, err) < 0)
		return err->kind = ERR_CONFIG, err_wrap(err, "mirrors.%s.key", publishers[s].name);
	return take_key(m, s, &data, from, err);
}

/* A release that gets no more patches keeps a key that has expired. The newest has the same one
 * with a later date. */
static int find_key(struct machine *m, enum machine_source s, struct err *err)
{
	auto_err struct err ignored = ERR_INIT;

	if (mirror_of(m, s)->key)
		return read_key(m, s, err);
	if (s == MACHINE_KUBERNETES) {
		auto_free char *newest = buf_text("1.%d", releases_minor(NULL)),
			       *url = release_url(base_of(m, s), newest);

		if (fetch_key(m, s, url, &ignored) == 0)
			return 0;
	}
	return fetch_key(m, s, m->sources[s].url, err);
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
	if (strverscmp(versions.v[0] + 1, least) >= 0)
		return 0;
	return err_set(err, ERR_FAILED,
		       "%s has containerd %s, but Kubernetes %s needs %s; update that mirror",
		       m->sources[MACHINE_CONTAINERD].url, versions.v[0] + 1, version, least);
}

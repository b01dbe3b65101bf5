/* Brings back the keys with which hactl had encrypted the Secrets of a snapshot. */
#include <string.h>

#include "base/file.h"
#include "hosted/hosted.h"
#include "remote/tar.h"
#include "snapshot/restore.h"
#include "steps/repair.h"

#define MAX_MANIFEST (1 << 20)
#define MANIFEST "/etc/kubernetes/manifests/kube-apiserver.yaml"
#define STOPPED_MANIFEST "/var/lib/hactl/restore/manifests/kube-apiserver.yaml"

/* ---- an API server that runs without encryption ---- */

static bool lacks_option(const struct run *r)
{
	if (!r->now->restore->ring.active)
		return false;
	return r->hosted ? keys_use(r) == KEYS_UNUSED :
			   !*node_plane(r->now->seed)->encryption_config;
}

static bool insert_option(const char *manifest, const char *path, struct buf *out)
{
	static const char command[] = "- kube-apiserver\n";
	const char *at = strstr(manifest, command), *line = at;
	auto_json json_t *option = json_sprintf("--encryption-provider-config=%s", path);
	auto_free char *quoted = json_dumps(option, JSON_ENCODE_ANY);

	if (!at || !quoted)
		return false;
	while (line > manifest && line[-1] == ' ')
		line--;
	buf_printf(out, "%.*s%s", (int)(at - manifest), manifest, command);
	if (!strstr(manifest, quoted))
		buf_printf(out, "%*s- %s\n", (int)(at - line), "", quoted);
	buf_puts(out, at + strlen(command));
	return true;
}

static int make_manifest(const struct node *n, struct buf *out, struct err *err)
{
	static const char *const paths[] = { STOPPED_MANIFEST, MANIFEST };
	auto_free char *ring = keys_path(n->run);
	auto_wipe struct buf text = BUF_INIT;
	bool found = false;

	for (size_t i = 0; i < 2 && !found; i++)
		if (remote_get(n->remote, &paths[i], 1, &text, &found, MAX_MANIFEST, err) < 0)
			return err_wrap(err, "%s", n->name);
	if (insert_option(buf_str(&text), ring, out))
		return 0;
	return err_set(err, ERR_FAILED,
		       "%s: cannot give the API server the snapshot's keys: " MANIFEST
		       " lacks the line '- kube-apiserver'; write its command as kubeadm does",
		       n->name);
}

static int try_option(struct run *r, struct err *err)
{
	auto_wipe struct buf text = BUF_INIT;

	run_note(&r->all,
		 "the snapshot's Secrets are encrypted, so API servers get " PLANE_SECRETS_FILE);
	if (r->hosted)
		return hosted_check_release(r->hosted, hosted_text(r->hosted, "version"), err);
	return make_manifest(r->now->seed, &text, err);
}

/* Nodes that join again get it from the snapshot's kubeadm-config. */
static int add_option(struct run *r, struct err *err)
{
	auto_free char *path = keys_path(r);
	auto_wipe struct buf text = BUF_INIT;
	struct node *n = r->now->seed;

	if (r->hosted)
		return hosted_put_setting(r->hosted, PLANE_ENCRYPTION, path, err);
	if (steps_restore_part(n, "stop", NULL, err) < 0 || make_manifest(n, &text, err) < 0)
		return -1;
	const struct remote_file file = { STOPPED_MANIFEST, buf_str(&text), text.len, 0600 };

	return remote_put(n->remote, &file, 1, NULL, err);
}

/* ---- the keys ---- */

static void read_saved(const char *snapshot, struct keys_ring *out)
{
	auto_free char *path = buf_text("%s" SNAPSHOT_PKI_SUFFIX, snapshot);
	auto_wipe struct buf tar = BUF_INIT, text = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;

	if (file_read(path, SNAPSHOT_MAX_KEYS, &tar, &ignored) == 0)
		tar_read(&tar, "/" PLANE_SECRETS_FILE, &text);
	if (!keys_parse(&text, out))
		keys_wipe(out);
}

static int admit(struct run *r, const char *name, struct err *err)
{
	struct snapshot_work *w = r->now->restore;
	const struct keys_key *key = keys_find(&w->ring, name);
	auto_ring struct keys_ring saved = { 0 };

	if (!key) {
		read_saved(w->source->file, &saved);
		key = keys_find(&saved, name);
	}
	if (!key)
		return err_set(
			err, ERR_FAILED,
			"the snapshot's Secrets need the key %s, which the cluster does not have; "
			"copy a .pki.tar of that time or a later one to %s" SNAPSHOT_PKI_SUFFIX,
			name, w->source->file);
	keys_admit(&w->ring, key);
	return 0;
}

static bool is_ours(const struct snapshot_sample *s)
{
	return plane_matches(s->name, "hactl-*T*Z-????");
}

static bool needs_ring(const struct run *r, const struct snapshot_content *c)
{
	for (size_t i = 0; i < c->nsamples; i++)
		if (is_ours(&c->samples[i]))
			return keys_use(r) != KEYS_USERS;
	return c->revision && keys_use(r) == KEYS_OURS;
}

/* Encrypted Secrets stay so, unless that was turned off. A retired key may have leaked, so a new
 * one writes. */
static int choose_writer(const struct run *r, struct keys_ring *ring, struct err *err)
{
	if (keys_use(r) == KEYS_OURS || r->inv->security.refuses_encryption)
		return 0;
	return keys_start(ring, err);
}

int snapshot_find_keys(struct run *r, struct err *err)
{
	struct snapshot_work *w = r->now->restore;
	const struct snapshot_content *c = &w->content;

	if (!needs_ring(r, c))
		return 0;
	int lags = keys_store(r)->read_ring(r, &w->ring, err);
	unsigned long serial = w->ring.serial;

	if (lags < 0 || choose_writer(r, &w->ring, err) < 0)
		return -1;
	for (size_t i = 0; i < c->nsamples; i++)
		if (is_ours(&c->samples[i]) && admit(r, c->samples[i].name, err) < 0)
			return -1;
	if (c->plain_secrets)
		keys_admit(&w->ring, NULL);
	if (lacks_option(r))
		return try_option(r, err);
	if (w->ring.serial == serial && !lags)
		keys_wipe(&w->ring);
	return 0;
}

static int write_ring(struct node *all, struct err *err)
{
	const struct keys_ring *ring = &all->run->now->restore->ring;
	auto_wipe struct buf text = BUF_INIT;

	keys_write(ring, &text);
	if (keys_store(all->run)->write_ring(all->run, &text, err) < 0 ||
	    (lacks_option(all->run) && add_option(all->run, err) < 0))
		return -1;
	if (ring->stage)
		run_note(all, "the snapshot's Secrets %s; '%s' rewrites them afterwards",
			 keys_writer(ring) ? "lack the present key" : "are still encrypted",
			 keys_finisher(ring));
	return 0;
}

STEP(admit_all, .name = "snapshot-keys", .doing = "adding the snapshot's keys",
     .action = "add the snapshot's keys", .apply = write_ring);

int snapshot_admit_keys(struct run *r, struct err *err)
{
	return r->now->restore->ring.serial ? admit_all(&r->all, err) : 0;
}

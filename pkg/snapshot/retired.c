/* Brings back the keys with which hactl had encrypted the Secrets of a snapshot. */
#include "base/file.h"
#include "remote/tar.h"
#include "snapshot/restore.h"

#define MAX_TAR (80 << 20)

static void read_saved(const char *snapshot, struct keys_ring *out)
{
	auto_free char *path = buf_text("%s" SNAPSHOT_PKI_SUFFIX, snapshot);
	auto_wipe struct buf tar = BUF_INIT, text = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;

	if (file_read(path, MAX_TAR, &tar, &ignored) == 0)
		tar_read(&tar, "/" PLANE_SECRETS_FILE, &text);
	if (!keys_parse(&text, out))
		keys_wipe(out);
}

static int admit(struct run *r, const char *name, struct err *err)
{
	struct snapshot_work *w = r->now->restore;
	const struct keys_key *key = keys_find(&w->ring, name);
	auto_ring struct keys_ring saved = { 0 };

	if (keys_use(r) == KEYS_UNUSED)
		return err_set(err, ERR_FAILED,
			       "the snapshot's Secrets are encrypted, and the cluster's are not; "
			       "set security.encryptSecrets to true in %s, and run 'hactl apply "
			       "--reconfigure' first or, without an API, create the cluster again "
			       "from a .pki.tar",
			       r->inv->path);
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

int snapshot_find_keys(struct run *r, struct err *err)
{
	struct snapshot_work *w = r->now->restore;
	const struct snapshot_content *c = &w->content;
	enum keys_use use = keys_use(r);
	int lags = use == KEYS_OURS && c->revision ? keys_store(r)->read_ring(r, &w->ring, err) : 0;
	unsigned long serial = w->ring.serial;

	if (lags < 0)
		return -1;
	for (size_t i = 0; i < c->nsamples && use != KEYS_USERS; i++)
		if (plane_matches(c->samples[i].name, "hactl-*T*Z-????") &&
		    admit(r, c->samples[i].name, err) < 0)
			return -1;
	if (c->plain_secrets)
		keys_admit(&w->ring, NULL);
	if (w->ring.serial == serial && !lags)
		keys_wipe(&w->ring);
	return 0;
}

static int write_ring(struct node *all, struct err *err)
{
	const struct keys_ring *ring = &all->run->now->restore->ring;
	auto_wipe struct buf text = BUF_INIT;

	keys_write(ring, &text);
	if (keys_store(all->run)->write_ring(all->run, &text, err) < 0)
		return -1;
	if (ring->stage)
		run_note(all,
			 "the snapshot's Secrets lack the present key; '%s' rewrites them "
			 "afterwards",
			 keys_finisher(ring));
	return 0;
}

STEP(admit_all, .name = "snapshot-keys", .doing = "adding the snapshot's keys",
     .action = "add the snapshot's keys", .apply = write_ring);

int snapshot_admit_keys(struct run *r, struct err *err)
{
	return r->now->restore->ring.serial ? admit_all(&r->all, err) : 0;
}

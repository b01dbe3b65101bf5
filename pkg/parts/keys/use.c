/* Whose encryption file counts, and whether its keys are changing. */
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "keys/keys.h"
#include "kube/client.h"

char *keys_path(const struct run *r)
{
	return plane_pki_path(run_plane(r), PLANE_SECRETS_FILE);
}

static enum keys_use use_of(const struct run *r, const char *path)
{
	auto_free char *ours = keys_path(r);

	if (!*path)
		return KEYS_UNUSED;
	return strcmp(path, ours) ? KEYS_USERS : KEYS_OURS;
}

enum keys_use keys_use_in(const struct run *r, const json_t *settings)
{
	if (json_is_array(json_object_get(settings, PLANE_ENCRYPTION)))
		return KEYS_USERS;
	return use_of(r, kube_text(settings, PLANE_ENCRYPTION));
}

enum keys_use keys_use(const struct run *r)
{
	auto_free char *path = keys_store(r)->option(r, PLANE_ENCRYPTION);

	return use_of(r, path);
}

void keys_set_use(const struct run *r, json_t *settings, bool is_on)
{
	auto_free char *path = keys_path(r);

	if (keys_use_in(r, settings) == KEYS_USERS)
		return;
	if (is_on)
		json_object_set_new(settings, PLANE_ENCRYPTION, json_string(path));
	else
		json_object_del(settings, PLANE_ENCRYPTION);
}

int keys_take(const char *place, const struct buf *text, struct keys_ring *out, struct err *err)
{
	if (keys_parse(text, out))
		return 0;
	return err_set(err, ERR_FAILED,
		       "%s: " PLANE_SECRETS_FILE
		       " is damaged, or was edited by hand; put back an unchanged copy, or give it "
		       "another name and use that in the kubeadm file",
		       place);
}

int keys_read_copy(const struct run *r, struct keys_ring *out, struct err *err)
{
	const char *dir = r->inv->kubeadm.files;
	auto_free char *path = keys_path(r), *local = buf_text("%s%s", dir ?: "", path);
	auto_wipe struct buf text = BUF_INIT;

	keys_wipe(out);
	if (!dir || access(local, F_OK) < 0)
		return 0;
	if (file_read(local, 1 << 20, &text, err) < 0)
		return -1;
	return keys_take(dir, &text, out, err);
}

const char *keys_finisher(const struct keys_ring *ring)
{
	return ring->change == KEYS_ROTATE ? "hactl keys rotate secrets" :
					     "hactl apply --reconfigure";
}

int keys_refuse(const struct keys_ring *ring, struct err *err)
{
	return err_set(err, ERR_FAILED, "%s is under way; finish it with '%s'",
		       ring->change == KEYS_ROTATE ? "a rotation of the key for Secrets" :
						     "a change of the Secrets' encryption",
		       keys_finisher(ring));
}

/* The keys of a hosted cluster. Its record has them. */
#include <string.h>

#include "hosted/hosted.h"
#include "keys/keys.h"
#include "kube/client.h"
#include "pki/pki.h"

static int open_record(struct run *r, struct err *err)
{
	if (hosted_open(r, err) < 0)
		return -1;
	if (!hosted_exists(r->hosted))
		return err_set(
			err, ERR_FAILED,
			"the hosted cluster does not exist yet; create it with 'hactl apply'");
	return 0;
}

static char *option(const struct run *r, const char *key)
{
	auto_json json_t *settings = hosted_settings(r->hosted);

	return strs_copy(kube_text(settings, key));
}

static int read_file(struct run *r, const char *name, struct buf *out, int64_t *made, struct err *)
{
	const char *date = json_find_text(r->hosted->objects[HOSTED_KEYS],
					  "metadata.creationTimestamp");
	auto_free char *path = buf_text("pki/%s", name);
	struct tm tm = { 0 };

	hosted_read_key(r->hosted, path, out);
	if (made && strptime(date, "%Y-%m-%dT%TZ", &tm))
		*made = timegm(&tm);
	return 0;
}

static int read_ring(struct run *r, struct keys_ring *out, struct err *err)
{
	auto_json json_t *files = hosted_files(r->hosted);
	auto_free char *path = keys_path(r);
	const char *base64 = kube_text(files, path);
	auto_wipe struct buf text = BUF_INIT;

	keys_wipe(out);
	if (!*base64 && keys_use(r) != KEYS_OURS)
		return 0;
	buf_reserve(&text, strlen(base64) + 1);
	if (pki_base64_decode(base64, strlen(base64), &text, err) < 0)
		return -1;
	if (keys_parse(&text, out))
		return hosted_is_outdated(r->hosted, err);
	if (keys_read_copy(r, out, err) < 0)
		return -1;
	if (out->n)
		return 1;
	return err_set(err, ERR_FAILED,
		       "the record's %s is missing or damaged; unpack it from the latest .pki.tar "
		       "into the directory kubeadm.files, and run 'hactl apply --reconfigure'",
		       path);
}

static int write_ring(struct run *r, const struct buf *text, struct err *err)
{
	auto_free char *path = keys_path(r);

	return hosted_put_file(r->hosted, path, text, err);
}

static int check_servers(struct run *r, struct err *err)
{
	return hosted_check_hosts(r->hosted, err);
}

static struct kube *open_etcd(struct run *r, struct err *err)
{
	struct node *host = r->now->ops->choose_member(r, err);

	return host ? hosted_open_etcd(r->hosted, host, err) : NULL;
}

const struct keys_store keys_in_record = { open_record, option,        read_file, read_ring,
					   write_ring,  check_servers, open_etcd };

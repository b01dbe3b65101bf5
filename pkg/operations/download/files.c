/* Puts single files into the kit. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "download/parts.h"
#include "kit/fetch.h"
#include "pki/pki.h"
#include "run/send.h"

#define UNKNOWN_SIZE_MAX (1 << 30)

int download_run(struct download *d, const char *script, const struct remote_var *vars,
		 struct remote_result *res, struct err *err)
{
	const struct remote_cmd cmd = {
		.script = script, .vars = vars, .timeout_ms = REMOTE_NO_TIMEOUT, .private = true
	}; /* a kubeadm file may have secrets */
	auto_remote_result struct remote_result own = REMOTE_RESULT_INIT;

	res = res ? res : &own;
	return remote_check(d->here.remote, &cmd, res, err) < 0 ? machine_tell_plainly(res, err) :
								  0;
}

char *download_place(const struct download *d, const char *path, struct err *err)
{
	auto_free char *parent = buf_text("%s/%.*s", d->top, (int)strcspn(path, "/"), path);
	struct stat st;

	if (!kit_is_path(path))
		err_set(err, ERR_FAILED, "'%s' is not a name for a file in %s", path, d->kit->dir);
	else if ((mkdir(parent, 0755) < 0 && errno != EEXIST) || lstat(parent, &st) < 0)
		err_errno(err, "cannot create %s", parent);
	else if (!S_ISDIR(st.st_mode))
		err_set(err, ERR_USAGE, "%s is a link or a file; remove it", parent);
	else
		return buf_text("%s/%s", d->top, path);
	return NULL;
}

int download_file(struct download *d, const struct download_file *f, struct err *err)
{
	struct node_bar bar = {
		.node = &d->run->all, .step = "download", .name = f->name, .size = f->size
	};
	const struct kit_fetch fetch = {
		f->url,        f->sha256, f->size ? f->size : UNKNOWN_SIZE_MAX,
		node_show_bar, &bar,      f->login
	};
	auto_free char *place = download_place(d, f->path, err);

	if (!place)
		return -1;
	if (!kit_has_file(d->kit, f->path, f->sha256)) {
		if (kit_fetch(&fetch, place, err) < 0)
			return -1;
		d->fetched++;
	}
	return kit_add(d->kit, f->kind, f->name, f->path, f->sha256, err);
}

int download_copy(struct download *d, enum kit_kind kind, const char *name, const char *directory,
		  const char *from, struct err *err)
{
	auto_buf struct buf data = BUF_INIT;
	char sum[65];

	if (file_read(from, KIT_FILE_MAX, &data, err) < 0)
		return -1;
	pki_sha256(buf_str(&data), data.len, sum);
	auto_free char *path = buf_text("%s/%s", directory, sum),
		       *place = download_place(d, path, err);

	if (!place)
		return -1;
	if (!kit_has_file(d->kit, path, sum)) {
		unlink(place); /* it may be a link to a device */
		if (file_write(place, buf_str(&data), data.len, 0644, err) < 0)
			return -1;
	}
	return kit_add(d->kit, kind, name, path, sum, err);
}

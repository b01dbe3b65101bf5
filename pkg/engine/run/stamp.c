#include "run/stamp.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"

/* Clusters with the same name share the directory. */
static char *name_stamp(const struct run *r)
{
	return buf_text("%s/snapshot-%s-%d", r->opt.log_dir ?: "", r->inv->endpoint_host,
			r->inv->endpoint_port);
}

/* Until 0.4.0, the name lacked the endpoint. */
char *run_find_stamp(const struct run *r)
{
	auto_free char *path = name_stamp(r);

	return access(path, F_OK) == 0 ? TAKE(path) : buf_text("%s/snapshot", r->opt.log_dir ?: "");
}

void run_write_stamp(const struct run *r, const char *snapshot)
{
	auto_free char *whole = realpath(snapshot, nullptr), *path = name_stamp(r);
	auto_err struct err ignored = ERR_INIT;

	if (file_make_room(path, &ignored) == 0)
		(void)!file_write(path, whole ?: "", strlen(whole ?: ""), 0600, &ignored);
}

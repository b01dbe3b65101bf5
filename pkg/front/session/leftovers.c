#include "session/leftovers.h"

#include <dirent.h>
#include <string.h>

#include "base/file.h"
#include "base/pattern.h"

#define NAMES "@(etcd-@(v*|unknown)|before-@(repair|rotation)-*).db*"
#define MAX_LISTED (1 << 20)

static void find(const char *dir, const char *pattern, struct strs *out)
{
	struct dirent **list;
	int found = scandir(dir, &list, nullptr, alphasort);

	for (int i = 0; i < found; i++) {
		if (pattern_matches(pattern, list[i]->d_name, 0))
			strs_printf(out, "%s/%s", dir, list[i]->d_name);
		free(list[i]);
	}
	if (found >= 0)
		free(list);
}

void leftovers_list(const char *state, bool remembers, struct strs *out)
{
	auto_free char *record = buf_text("%s/.listed", state);
	auto_strs struct strs clusters = STRS_INIT, files = STRS_INIT;
	auto_buf struct buf listed = BUF_INIT, all = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;

	find(state, "[!.]*", &clusters);
	for (size_t i = 0; i < clusters.n; i++)
		find(clusters.v[i], NAMES, &files);
	if (files.n)
		(void)!file_read(record, MAX_LISTED, &listed, &ignored);
	for (size_t i = 0; i < files.n; i++) {
		auto_free char *line = buf_text("%s\n", files.v[i]);

		buf_puts(&all, line);
		if (!strstr(buf_str(&listed), line))
			strs_add(out, files.v[i]);
	}
	if (out->n && remembers)
		(void)!file_write(record, all.data, all.len, 0600, &ignored);
}

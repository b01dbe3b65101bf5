/* What a restore would lose and bring back, from the keys and revisions on both sides. */
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "base/pattern.h"
#include "snapshot/restore.h"

#define PAGE_MS 60000
/* These change every few seconds, and are of no use afterwards. */
#define FLEETING "@(events|leases|masterleases|peerserverleases|ranges)/*"

struct tally {
	json_t *saved; /* revisions by key; those that etcd has, too, are taken out */
	json_t *spaces;
};

static const char *after_slash(const char *text)
{
	return strchr(text, '/') ? strchr(text, '/') + 1 : "";
}

/* Takes what follows the prefix: [GROUP/]RESOURCE/[NAMESPACE/]NAME. A group has a dot, and
 * Services have two levels. A namespace counts as one of its own objects. The caller frees it. */
static char *find_space(const char *path)
{
	const char *rest = after_slash(path);

	if (path[strcspn(path, "./")] == '.' || pattern_matches("services/*", path, 0))
		rest = after_slash(rest);
	if (!strchr(rest, '/') && !pattern_matches("namespaces/*", path, 0))
		return strs_copy("");
	return MUST(strndup(rest, strspn(rest, "abcdefghijklmnopqrstuvwxyz0123456789-")));
}

static void count(struct tally *t, const char *key, const char *fate)
{
	const char *path = *key == '/' ? after_slash(key + 1) : "";

	if (!*path || pattern_matches(FLEETING, path, 0))
		return;
	auto_free char *name = find_space(path);

	if (!json_object_get(t->spaces, name))
		json_object_set_new(t->spaces, name,
				    json_pack("{s:i, s:i, s:i}", "vanish", 0, "return", 0, "change",
					      0));
	json_t *number = json_object_get(json_object_get(t->spaces, name), fate);

	json_integer_set(number, json_integer_value(number) + 1);
}

static void note_saved(void *ctx, const char *key, uint64_t revision)
{
	json_object_set_new_nocheck(((struct tally *)ctx)->saved, key,
				    json_integer((json_int_t)revision));
}

static void note_present(void *ctx, const char *key, uint64_t revision)
{
	struct tally *t = ctx;
	const json_t *saved = json_object_get(t->saved, key);

	if (!saved || (uint64_t)json_integer_value(saved) != revision)
		count(t, key, saved ? "change" : "vanish");
	json_object_del(t->saved, key);
}

static json_t *compare(struct run *r, int fd)
{
	auto_err struct err unknown = ERR_INIT;
	auto_kube struct kube *etcd = keys_store(r)->open_etcd(r, &unknown);
	auto_json json_t *saved = json_object(), *spaces = json_object();
	struct tally t = { saved, spaces };
	const char *key;
	json_t *revision;

	if (!etcd || !snapshot_each_key(fd, note_saved, &t) ||
	    etcd_each_key(etcd, PAGE_MS, note_present, &t, &unknown) < 0) {
		run_note(&r->all, "cannot count the objects that would be lost: %s",
			 unknown.msg ?: "the snapshot is unreadable");
		return json_null();
	}
	json_object_foreach(saved, key, revision) count(&t, key, "return");
	return TAKE(spaces);
}

json_t *snapshot_count_cost(struct run *r)
{
	const struct snapshot_work *w = r->now->restore;
	auto_close int fd = open(w->source->file, O_RDONLY | O_CLOEXEC);
	int64_t saved = w->content.time;
	char date[CLOCK_TEXT];
	struct stat st;

	if (!saved && stat(w->source->file, &st) == 0)
		saved = st.st_mtime;
	return json_pack("{s:s, s:I, s:b, s:o}", "savedAt", clock_date(saved, date), "ageSeconds",
			 (json_int_t)(clock_wall_ms() / 1000 - saved), "isFileTime",
			 !w->content.time, "namespaces",
			 snapshot_is_bare(r) ? json_null() : compare(r, fd));
}

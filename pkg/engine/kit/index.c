/* Reads and writes a kit's index.json. */
#include <jansson.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "kit/kit.h"
#include "kubeadm/releases.h"

#define FORMAT "hactl-download/v1"
#define INDEX_MAX (4 << 20)
#define NAMED_MAX 5 /* files in a message */

static const char *const kinds[] = {
	[KIT_PACKAGE] = "package", [KIT_PACKAGE_LIST] = "package-list",
	[KIT_IMAGE] = "image",     [KIT_ADDON] = "addon",
	[KIT_ETCD] = "etcd",
};

static bool is_word(const char *text)
{
	return *text && strlen(text) < 32 &&
	       !text[strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789.-")];
}

static bool is_name(enum kit_kind kind, const char *name)
{
	auto_free char *image = kind == KIT_IMAGE ? kit_image_name(name) : NULL;

	return kind != KIT_IMAGE || (image && !strcmp(image, name));
}

static bool take_file(json_t *entry, struct kit_file *f)
{
	const char *kind, *name, *path, *sum;
	json_int_t size;

	if (json_unpack(entry, "{s:s, s:s, s:s, s:I, s:s}", "kind", &kind, "name", &name, "path",
			&path, "size", &size, "sha256", &sum) < 0)
		return false;
	while (f->kind < KIT_PROGRAM && strcmp(kinds[f->kind], kind))
		f->kind++;
	if (f->kind == KIT_PROGRAM || !is_name(f->kind, name) || !kit_is_path(path) || size <= 0 ||
	    strlen(sum) != 64 || sum[strspn(sum, "0123456789abcdef")])
		return false;
	f->name = strs_copy(name);
	f->path = strs_copy(path);
	f->is_for_control_plane = json_is_true(json_object_get(entry, "controlPlane"));
	f->size = size;
	memcpy(f->sha256, sum, sizeof(f->sha256));
	return true;
}

static bool take_index(json_t *index, struct kit *k)
{
	const char *kubernetes, *system, *arch, *settings;
	auto_err struct err ignored = ERR_INIT;
	json_t *files;

	if (json_unpack(index, "{s:s, s:s, s:s, s:s, s:o}", "kubernetes", &kubernetes, "system",
			&system, "arch", &arch, "imageSettings", &settings, "files", &files) < 0 ||
	    !is_word(kubernetes) || releases_check(kubernetes, &ignored) < 0 || !is_word(system) ||
	    !is_word(arch) || !json_is_array(files))
		return false;
	k->kubernetes = strs_copy(kubernetes);
	k->system = strs_copy(system);
	k->arch = strs_copy(arch);
	k->image_settings = strs_copy(settings);
	k->v = MUST(calloc(json_array_size(files) + 1, sizeof(*k->v)));
	while (k->n < json_array_size(files) && take_file(json_array_get(files, k->n), &k->v[k->n]))
		k->n++;
	return k->n == json_array_size(files);
}

static int parse(const char *path, const struct buf *text, struct kit *k, struct err *err)
{
	json_t *index = json_loadb(buf_str(text), text->len, JSON_REJECT_DUPLICATES, NULL);
	const char *format = json_string_value(json_object_get(index, "format"));
	int rc = 0;

	if (format && strcmp(format, FORMAT) && !strncmp(format, FORMAT, strlen(FORMAT) - 1))
		rc = err_set(err, ERR_USAGE, "%s is from a newer hactl; use that one", path);
	else if (!format || strcmp(format, FORMAT) || !take_index(index, k))
		rc = err_set(err, ERR_USAGE,
			     "%s is damaged, or not from 'hactl download'; delete it, and run that "
			     "command again",
			     path);
	json_decref(index);
	return rc;
}

struct kit *kit_read_index(const char *dir, struct err *err)
{
	auto_free char *path = buf_text("%s/" KIT_INDEX, dir);
	auto_buf struct buf text = BUF_INIT;
	struct kit *k = kit_new(dir);

	if (access(path, F_OK) < 0)
		err_set(err, ERR_USAGE,
			"%s has no " KIT_INDEX "; run 'hactl download %s' to its end", dir, dir);
	else if (file_read(path, INDEX_MAX, &text, err) == 0 && parse(path, &text, k, err) == 0)
		return k;
	err->kind = ERR_USAGE;
	kit_free(k);
	return NULL;
}

static int check_sizes(const struct kit *k, struct err *err)
{
	auto_strs struct strs named = STRS_INIT;
	size_t wrong = 0;

	for (const struct kit_file *f = k->v; f < k->v + k->n; f++) {
		auto_err struct err ignored = ERR_INIT;
		auto_close int fd = kit_open_file(k, f->path, &ignored);

		if ((fd < 0 || lseek(fd, 0, SEEK_END) != f->size) && wrong++ < NAMED_MAX)
			strs_printf(&named, "%s %s", f->path,
				    fd < 0 ? "is missing, or not a plain file" :
					     "has another size");
	}
	auto_free char *names = strs_join(&named, ", ");

	return wrong ? err_set(err, ERR_USAGE,
			       "%zu of the %zu files in %s cannot be used: %s%s; copy the "
			       "directory "
			       "again, or run 'hactl download' on it",
			       wrong, k->n, k->dir, names, wrong > NAMED_MAX ? ", ..." : "") :
		       0;
}

struct kit *kit_open(const char *dir, struct err *err)
{
	struct kit *k = kit_read_index(dir, err);

	if (k && check_sizes(k, err) < 0)
		kit_free(TAKE(k));
	return k;
}

int kit_write_index(const struct kit *k, struct err *err)
{
	json_t *files = MUST(json_array()), *index;

	for (const struct kit_file *f = k->v; f < k->v + k->n; f++)
		json_array_append_new(files,
				      json_pack("{s:s, s:s, s:s, s:I, s:s, s:o*}", "kind",
						kinds[f->kind], "name", f->name, "path", f->path,
						"size", (json_int_t)f->size, "sha256", f->sha256,
						"controlPlane",
						f->is_for_control_plane ? json_true() : NULL));
	index = MUST(json_pack("{s:s, s:s, s:s, s:s, s:s, s:o}", "format", FORMAT, "kubernetes",
			       k->kubernetes, "system", k->system, "arch", k->arch, "imageSettings",
			       k->image_settings, "files", files));
	auto_free char *dump = MUST(json_dumps(index, JSON_INDENT(1))),
		       *text = buf_text("%s\n", dump), *path = buf_text("%s/" KIT_INDEX, k->dir);

	json_decref(index);
	return file_write(path, text, strlen(text), 0644, err);
}

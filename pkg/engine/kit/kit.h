/* A kit: files on this machine from which nodes get all that they need. 'hactl download' fills one,
 * and --from uses it. Its index.json describes it. */
#ifndef KIT_KIT_H
#define KIT_KIT_H

#include "run/run.h"

#define KIT_INDEX "index.json"
#define KIT_UNPACKED 4 /* the room that an image needs on a node, in sizes of its archive */

enum kit_kind {
	KIT_PACKAGE,
	KIT_PACKAGE_LIST, /* makes the packages a source for apt or dnf */
	KIT_IMAGE,
	KIT_ADDON,
	KIT_ETCD,    /* etcd's release, for etcdutl */
	KIT_PROGRAM, /* only of --binaries */
};

struct kit_file {
	enum kit_kind kind;
	char *name;                /* a package's, an image's, or where an addon is from */
	char *path;                /* in the kit's directory */
	bool is_for_control_plane; /* an image that workers do not need */
	int64_t size;
	char sha256[65]; /* of a loose file: empty until it is needed */
	int64_t mtime;   /* of a loose file */
};

struct kit {
	char *dir;
	char *kubernetes;     /* "v1.34.3" */
	char *system;         /* "debian-12" */
	char *arch;           /* "amd64" or "arm64" */
	char *image_settings; /* see kubeadm_image_settings() */
	struct kit_file *v;
	size_t n;
	bool is_loose; /* the user's own files, without an index */
	bool is_checked;
};

/* ---- kit.c ---- */

struct kit *kit_new(const char *dir);
void kit_free(struct kit *k); /* may be NULL */
static inline void kit_release(struct kit **k)
{
	kit_free(*k);
}
#define auto_kit AUTO(kit_release)
/* Returns whether this can be the path of a file. None of these leads out of the directory. */
bool kit_is_path(const char *path);
/* Adds a file that is in the directory. sha256 may be NULL. */
int kit_add(struct kit *k, enum kit_kind kind, const char *name, const char *path,
	    const char *sha256, struct err *err) MUST_CHECK;
/* name may be NULL for any. Returns NULL if there is none. */
struct kit_file *kit_find(const struct kit *k, enum kit_kind kind, const char *name);
/* Returns a descriptor. Follows no symbolic link, unless the kit is loose. */
int kit_open_file(const struct kit *k, const char *path, struct err *err) MUST_CHECK;
/* Returns whether the file is there, with this checksum. */
bool kit_has_file(const struct kit *k, const char *path, const char *sha256);
/* Compares all files with their checksums, once. */
int kit_check(struct kit *k, struct err *err) MUST_CHECK;
int kit_size_mb(const struct kit *k, enum kit_kind kind);
/* Sets err to say that the kit lacks something, and returns -1. */
int kit_lacks(const struct kit *k, const char *what, struct err *err);
/* Copies a file to a path on the node. Thread-safe. */
int kit_send(struct node *n, const char *step, const struct kit *k, struct kit_file *f,
	     const char *path, struct err *err) MUST_CHECK;

/* ---- index.c ---- */

/* Reads the index, but none of the files. */
struct kit *kit_read_index(const char *dir, struct err *err) MUST_CHECK;
/* The same, and checks that each file is there with its size. */
struct kit *kit_open(const char *dir, struct err *err) MUST_CHECK;
int kit_write_index(const struct kit *k, struct err *err) MUST_CHECK;

/* ---- images.c ---- */

/* Returns an image's name as a runtime has it: with its registry, and with a tag or else a digest.
 * NULL if it is not valid. The caller frees it. */
char *kit_image_name(const char *image);
/* Returns whether the cluster's control plane runs the image. name is from kit_image_name(). */
bool kit_is_of_control_plane(const struct inventory *inv, const char *name);
/* Returns 1 if the node has all images of the kit that it needs. Fails if it cannot import any. */
int kit_has_images(struct node *n, const struct kit *k, struct err *err) MUST_CHECK;
/* A step. k may be NULL. */
int kit_import_images(struct node *n, const struct kit *k, struct err *err);

#endif

/* The parts of a download. Private to this module. */
#ifndef DOWNLOAD_PARTS_H
#define DOWNLOAD_PARTS_H

#include "download/download.h"
#include "kit/fetch.h"
#include "kit/kit.h"
#include "machine/machine.h"

/* Until the index has its checksum, an image has it in a file with this suffix. */
#define DOWNLOAD_SUM ".sha256"

struct download {
	struct run *run;
	struct download_request *request;
	struct node here;           /* this machine, as a bare control-plane node */
	struct machine_order order; /* its top and work are these: */
	char *top, *work;           /* absolute; top is NULL if nothing is kept */
	struct kit *kit, *earlier;  /* NULL if nothing is kept; the latter also without an index */
	struct strs images;         /* as the cluster names them */
	struct strs of_control_plane; /* those of them that workers do not need */
	char *etcd_patch;             /* the one that only an upgrade needs; or NULL */
	int fetched;                  /* files */
};

/* ---- files.c ---- */

/* Runs a script on this machine. res may be NULL. */
int download_run(struct download *d, const char *script, const struct remote_var *vars,
		 struct remote_result *res, struct err *err) MUST_CHECK;
/* Returns the absolute path for a new file of the kit, and creates its directory. */
char *download_place(const struct download *d, const char *path, struct err *err) MUST_CHECK;

struct download_file {
	enum kit_kind kind;
	const char *name, *path, *url, *sha256;
	int64_t size; /* 0 if it is not known */
	struct kit_login login;
};
/* Adds it to the kit, and downloads it unless it is there. */
int download_file(struct download *d, const struct download_file *f, struct err *err) MUST_CHECK;
/* Adds a copy of a small file on this machine, as DIRECTORY/CHECKSUM. */
int download_copy(struct download *d, enum kit_kind kind, const char *name, const char *directory,
		  const char *from, struct err *err) MUST_CHECK;

/* ---- packages.c ---- */

/* Also puts a kubeadm for this machine into work. */
int download_packages(struct download *d, struct err *err) MUST_CHECK;

/* ---- images.c ---- */

/* Adds kubeadm's to images. */
int download_list_images(struct download *d, struct err *err) MUST_CHECK;
int download_images(struct download *d, struct err *err) MUST_CHECK;
/* The release that belongs to etcd's image. */
int download_etcd(struct download *d, struct err *err) MUST_CHECK;

#endif

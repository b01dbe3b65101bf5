/* Collects all that a cluster needs in a kit (kit/kit.h), on a machine with access. */
#ifndef DOWNLOAD_DOWNLOAD_H
#define DOWNLOAD_DOWNLOAD_H

#include "run/run.h"

struct download_request {
	const char *dir;                     /* NULL: only find what is needed */
	const char *system, *arch, *version; /* NULL: from hactl.yaml, or else the default */
	struct strs needed;                  /* result: "KIND ADDRESS" for each file */
	char summary[400];                   /* result */
};

/* Contacts no node. */
int download_all(struct run *r, struct download_request *q, struct err *err);

#endif

/* What is wrong with the files of a run. Each module judges its own, for apply/judge.h. */
#ifndef RUN_VERDICT_H
#define RUN_VERDICT_H

#include "run/run.h"

/* The caller describes the work. A fault that would not make this work fail is only a warning. */
struct verdict {
	bool is_imagined; /* no node will be contacted, so this machine needs no secrets */
	bool creates;     /* the cluster does not exist yet */
	bool is_bare;     /* a node gets its container runtime and Kubernetes from the sources */
	struct strs errors, warnings;
	const char *dns_doubt; /* why failover.localDNS would not work, or NULL */
};
void verdict_release(struct verdict *v);
#define auto_verdict AUTO(verdict_release)

/* Keeps each text once, and at most 100 errors and 100 warnings. */
void verdict_add(struct verdict *v, bool is_error, const char *fmt, ...) PRINTF(3, 4);
/* Moves why into the verdict. */
void verdict_take(struct verdict *v, bool is_error, struct err *why);

/* Returns true if the file can be read. Returns false without a finding for NULL, and for a pipe,
 * which can be read only once. field is for the message. */
bool verdict_can_read(struct verdict *v, bool is_needed, const char *field, const char *path);
/* Also appends the file, which can have up to max bytes. */
bool verdict_read(struct verdict *v, bool is_needed, const char *field, const char *path,
		  size_t max, struct buf *text);
/* Judges a loginFile. path may be NULL. */
void verdict_check_login(struct verdict *v, bool is_needed, const char *field, const char *path);
/* The same for a file with a password, whose faults are only warnings. */
void verdict_check_password(struct verdict *v, const char *field, const char *path);

#endif

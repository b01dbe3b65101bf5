/* Private to pkg/parts/audit. */
#ifndef AUDIT_PARTS_H
#define AUDIT_PARTS_H

#include "audit/audit.h"
#include "yaml/json.h"

enum audit_place { ON_ALL, ON_CONTROL_PLANE, ON_ETCD, WHERE_IT_RUNS };

/* A program, or a group of files. */
struct audit_subject {
	const char *name; /* in the output of templates/audit/audit.sh */
	const char *title;
	enum audit_place place;
	const char *section; /* of the kubeadm file, with a program's settings; NULL for files */
};

enum audit_test { SET, UNSET, IS, AT_LEAST, LOOPBACK, HAS, LACKS, ONLY, MODE, OWNER };

struct audit_check {
	const char *id;
	const struct audit_subject *subject;
	const char *title; /* follows the subject's; NULL for files */
	enum audit_test test;
	const char *expected;
	const char *settings; /* "OPTION" or "OPTION:FIELD"; several have spaces between them */
	const char *fallback; /* the program's default; may be NULL */
	const char *left_out; /* why the profile does not set it; or NULL */
	bool by_profile;      /* a default cluster needs the profile for it */
	bool unscored;
	bool (*has_fallback)(const char *version); /* NULL if all releases have that default */
};

extern const struct audit_check audit_checks[]; /* ends in a NULL id */

/* Over several nodes, the last one of these counts. */
enum audit_result { AUDIT_LEFT_OUT, AUDIT_PASSED, AUDIT_UNKNOWN, AUDIT_FAILED, AUDIT_RESULTS };

/* Reads the nodes that can be reached. Sets nodes[NODE][SUBJECT][KIND] to the lines of
 * templates/audit/audit.sh, and [SUBJECT]["documents"] to the configuration files.
 * nodes[NODE]["version"] is that of its control plane. */
int audit_gather(struct run *r, json_t *nodes, struct err *err) MUST_CHECK;

/* Judges one of those nodes, or NULL. Unless it passes, adds what was seen and the fix. */
enum audit_result audit_judge(const struct audit_check *c, const json_t *node, struct strs *seen,
			      struct strs *fix);

#endif

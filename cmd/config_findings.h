/* What `hactl config validate` has found, and how it prints that. */
#ifndef CMD_CONFIG_FINDINGS_H
#define CMD_CONFIG_FINDINGS_H

#include <jansson.h>

#include "base/strs.h"

struct findings {
	json_t *list, *files;
	struct strs texts;  /* of the list, as they are printed */
	struct strs checks; /* how kubeadm files were checked, each way once */
	size_t errors;
	bool is_strict; /* warnings fail, too */
};

/* text is one or more messages about the file, with the lines that they quote. */
void findings_add(struct findings *f, const char *file, const char *text, bool is_error);
bool findings_has_error(const struct findings *f, const char *file);
/* judge is the release of the kubeadm that has judged it; if NULL, why_not says why. For a
 * hactl.yaml, both are NULL. */
void findings_add_file(struct findings *f, const char *file, bool is_valid, const char *judge,
		       const char *why_not);
bool findings_pass(const struct findings *f);
void findings_print(const struct findings *f, bool as_json);
void findings_release(struct findings *f);

#endif

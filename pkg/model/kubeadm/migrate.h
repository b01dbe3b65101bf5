/* Conversion between API versions; only for this module and pkg/model/render. */
#ifndef KUBEADM_MIGRATE_H
#define KUBEADM_MIGRATE_H

#include "kubeadm/config.h"
#include "kubeadm/releases.h"

/* Returns the documents in another API version. A file without kubeadm documents stays as it is.
 * notices may be NULL. The result has been validated. The caller frees it. */
struct kubeadm_config *kubeadm_moved(const struct kubeadm_config *c, enum kubeadm_api to,
				     struct strs *notices, struct err *err) MUST_CHECK;

/* Reads the edited text as a config of the same name. The caller frees it. */
struct kubeadm_config *kubeadm_edited(const struct kubeadm_config *c, struct yaml_edit *e,
				      struct err *err) MUST_CHECK;

/* Sets one value of a document, and adds the document if it is missing. Replaces *c. */
int kubeadm_set(struct kubeadm_config **c, enum kubeadm_api api, enum kubeadm_kind kind,
		const char *path, const struct yaml_new *value, struct err *err) MUST_CHECK;

/* Refuses what cannot be converted, and adds notices about what is lost. c is the user's file. */
int kubeadm_migrate_check(const struct kubeadm_config *c, enum kubeadm_api to, struct strs *notices,
			  struct err *err) MUST_CHECK;

/* Adds notices about values that will fail later with the new version's kubeadm. */
void kubeadm_notices(const struct kubeadm_config *c, enum kubeadm_api to, const struct release *r,
		     struct strs *notices);

/* Adds notices about options in one document that the release's components no longer accept. */
struct release;
void kubeadm_notice_removed(const struct kubeadm_config *c, const struct yaml_node *root,
			    const struct release *to, struct strs *notices);

/* Returns true if dropping the value loses nothing: null, empty, or the change's harmless one. */
bool kubeadm_harmless(const struct kubeadm_change *change, const struct yaml_node *n);

void kubeadm_notice(const struct kubeadm_config *c, const struct yaml_node *at,
		    struct strs *notices, const char *fmt, ...) PRINTF(4, 5);

#endif

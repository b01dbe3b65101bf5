/* What differs between releases in the files that kubeadm accepts. A version may be NULL. */
#ifndef KUBEADM_RELEASES_RULES_H
#define KUBEADM_RELEASES_RULES_H

#include "kubeadm/releases.h"

/* What kubeadm does from some release on. */
enum releases_rule {
	RELEASES_NEEDS_ENDPOINTS, /* of an external etcd */
	RELEASES_READS_HTTP_ENDPOINTS,
	RELEASES_VALIDATES_UPGRADE, /* 'config validate' reads an UpgradeConfiguration */
	RELEASES_REFUSES_COLONS,    /* in the host of a URL, as Go 1.26 does */
};

/* Returns false for a text that names no release, such as "stable". */
bool releases_is_known(const char *version);
/* Returns false if the release is not known. */
bool releases_has_rule(const char *version, enum releases_rule rule);
int releases_first_with_rule(enum releases_rule rule); /* 35 for 1.35 */

/* Returns the minor release whose kubeadm dropped an API version, or 0 if this one is older. */
int releases_lacks_api(const char *version, enum kubeadm_api api);
/* Returns the minor release after 1.34 that added a field of the kubelet's table, or 0 if this one
 * is known to have the field. */
int releases_lacks_field(const char *version, const char *name);

/* Returns its minor release if that is between 1.34 and KUBEADM_CHECKED_MINOR, or else the latter.
 */
int releases_checked_as(const char *version);

#endif

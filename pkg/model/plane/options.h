/* What is special about single settings, by their keys. One without a trait is free. */
#ifndef PLANE_OPTIONS_H
#define PLANE_OPTIONS_H

#include "plane/settings.h"

#define PLANE_DATA_DIR "etcd/local/dataDir"
#define PLANE_ETCD_OPTION "etcd/local/extraArgs/"
#define PLANE_API_OPTION "apiServer/extraArgs/"
#define PLANE_ENCRYPTION PLANE_API_OPTION "encryption-provider-config"
#define PLANE_KUBELET_CA PLANE_API_OPTION "kubelet-certificate-authority"
#define PLANE_ISSUER PLANE_API_OPTION "service-account-issuer"
#define PLANE_SIGNING_KEY PLANE_API_OPTION "service-account-signing-key-file"
#define PLANE_ACCEPTED_KEYS PLANE_API_OPTION "service-account-key-file"

enum plane_trait {
	PLANE_PER_NODE = 1,   /* no value fits two nodes */
	PLANE_ONE_TIME = 2,   /* for one start; it does harm at the next */
	PLANE_VITAL = 4,      /* API servers that disagree read other data, or let other users in */
	PLANE_HOLDS_DATA = 8, /* an option that names a directory with etcd's data */
	PLANE_OF_DATA_DIR = 16, /* PLANE_DATA_DIR, and what kubeadm makes of it */
	PLANE_VARIES = 32,      /* with the node, or the day on which kubeadm ran: never an edit */
	PLANE_NO_FIELD = 64,    /* only a patch can set it */
};

/* Returns true if the setting has any of these traits. */
bool plane_is(const char *key, unsigned traits);
/* Returns the steps in which API servers must change a setting, or NULL if it needs none. */
const char *plane_order_of(const char *key);

/* ---- etcd.c ---- */

/* Returns the first option of etcd ("name=value") that names data outside the node's directories,
 * or NULL. Borrowed. */
const char *plane_find_lost_data(const struct plane_pod *etcd);
/* The same for a one-time option that is on. */
const char *plane_find_one_time(const struct plane_pod *etcd);
/* Returns why no node must get this manifest, and the fix after a semicolon; or NULL. The caller
 * frees it. */
char *plane_judge_etcd(const struct plane_pod *etcd);
/* The same for the manifest that kubeadm makes of these settings. Patches may add volumes. */
char *plane_judge_settings(const json_t *settings, bool has_patches);

#endif

/*
 * A cluster's settings as one flat JSON object, whether they come from a kubeadm file, from the
 * ConfigMaps or from the files of a node:
 *	"apiServer/extraArgs/v": "2", "apiServer/certSANs/api.example": true, "kubelet/maxPods": 250
 * Lists with names count as maps, so all API versions of kubeadm have the same keys.
 */
#ifndef PLANE_SETTINGS_H
#define PLANE_SETTINGS_H

#include "plane/plane.h"
#include "yaml/json.h"

enum plane_doc { PLANE_CLUSTER, PLANE_KUBELET, PLANE_PROXY, PLANE_DOCS };
const char *plane_doc_kind(enum plane_doc doc); /* "ClusterConfiguration" */
enum plane_doc plane_doc_of(const char *key);
bool plane_has_doc(const json_t *settings, enum plane_doc doc);
/* Returns what a component's keys begin with: "apiServer/". */
const char *plane_prefix(enum plane_part part);

/* Sets key to each one of an object, in their order. */
#define PLANE_EACH(key, settings) \
	for ((key) = json_object_iter_key(json_object_iter((json_t *)(settings))); (key); \
	     (key) = json_object_iter_key( \
		     json_object_iter_next((json_t *)(settings), json_object_key_to_iter(key))))
/* pattern is the shell's, with @(a|b). */
bool plane_matches(const char *key, const char *pattern);
#define PLANE_NAMES "*/@(cert|serverCert|peerCert)SANs/*"
#define PLANE_EXTRAS "*/extra@(Args|Volumes|Envs)/*"

/* Adds the fields of a map, with prefix before their keys. map may be NULL. */
void plane_flatten(json_t *settings, const char *prefix, const json_t *map);
/* Adds the document of this kind, if the text has one. name is for messages. */
int plane_read_doc(json_t *settings, enum plane_doc doc, const char *name, const struct buf *text,
		   struct err *err) MUST_CHECK;
/* The same for a ClusterConfiguration, which it converts if wanted has a newer API version. */
int plane_read_cluster(json_t *settings, const struct buf *text, const json_t *wanted,
		       struct err *err) MUST_CHECK;
/* Adds the manifest of a component. What a kubeadm file cannot express is below "container/" and
 * "pod/". Returns false if the text is not a pod. */
bool plane_read_pod(json_t *settings, enum plane_part part, const struct buf *text);
/* Adds a name of a certificate to a list such as "apiServer/certSANs". */
void plane_add_name(json_t *settings, const char *list, const char *name);
/* Copies a key's value, or removes the key if from lacks it. */
void plane_copy(json_t *settings, const json_t *from, const char *key);

void plane_write_doc(const json_t *settings, enum plane_doc doc, struct buf *out);

/* ---- differences ---- */

/* Returns a value, or NULL if it is missing or means the same as that. Borrowed. */
json_t *plane_value(const json_t *settings, const char *key);
bool plane_agree(const json_t *a, const json_t *b, const char *key);
/* Returns true for a value that kubeadm writes without being asked. */
bool plane_is_default(const json_t *settings, const char *key);
/* The same for one that hactl adds to the user's file. */
bool plane_is_added(const json_t *settings, const char *key);

/* Lists the keys in which the ConfigMaps differ from the wanted settings. What only they have
 * counts in lists that users fill and, if is_strict, in the documents of kubelet and kube-proxy. */
void plane_differ(const json_t *wanted, const json_t *has, bool is_strict, struct strs *keys);

enum plane_kind { PLANE_ROLLING, PLANE_COMMAND, PLANE_FIXED, PLANE_DRIFT, PLANE_KINDS };
/* Returns why a running cluster cannot get another value, or NULL if it can. */
const char *plane_why_fixed(const char *key);

/* These return "apiServer.extraArgs.v", a value with secrets masked or NULL, and a sentence such as
 * "kubelet.maxPods is '110', not '250'". The caller frees them. */
char *plane_show_key(const char *key);
char *plane_show_value(const json_t *settings, const char *key);
char *plane_describe(const json_t *has, const json_t *wanted, const char *key);

#endif

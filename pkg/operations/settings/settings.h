/* Compares a running cluster with its files, and changes it until it follows them. */
#ifndef SETTINGS_SETTINGS_H
#define SETTINGS_SETTINGS_H

#include "cluster/cluster.h"
#include "plane/settings.h"

struct settings_difference {
	enum plane_kind kind;
	char *path;
	char *has, *wants;   /* with secrets masked; NULL if it is not set */
	char *text, *advice; /* a sentence, and the next step or why there is none */
	struct strs nodes;   /* empty if it is about the whole cluster */
};

struct settings_report {
	struct settings_difference *v;
	size_t n;
	struct strs uncompared;
	struct strs unstored; /* settings that all nodes run, and the ConfigMaps lack */
};
void settings_release_report(struct settings_report *report);
#define auto_settings_report AUTO(settings_release_report)

/* Lists the differences of a cluster that has been found. Changes nothing. */
int settings_compare(struct run *r, struct settings_report *out, struct err *err) MUST_CHECK;

/* Returns the settings of the ConfigMaps, with the edits by hand that all nodes share and that a
 * kubeadm file can express. Adds what only some kubelets have to own, with keys such as
 * "kubelet/maxPods" below each node's name. Lists the rest in *left. The caller frees the result.
 */
json_t *settings_export(struct run *r, json_t *own, struct strs *left, struct err *err) MUST_CHECK;

/* Does all that apply_cluster() does, and rolls out changed settings. Connects to the nodes. */
int settings_apply(struct run *r, struct err *err);

/* Replaces the key that encrypts the Secrets, or continues that. Needs cluster_open(). */
int settings_rotate_secrets(struct run *r, struct err *err);

#endif

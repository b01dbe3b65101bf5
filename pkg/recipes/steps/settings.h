/* The settings that the operator's files ask for, and those that the ConfigMaps have. */
#ifndef STEPS_SETTINGS_H
#define STEPS_SETTINGS_H

#include "cluster/cluster.h"
#include "kube/client.h"
#include "plane/settings.h"

#define STEPS_RECONFIGURE "run 'hactl apply --reconfigure'"

struct steps_settings {
	json_t *wanted, *has;
	bool is_recorded; /* the ClusterConfiguration in has and maps is that of a hosted record */
	char *paths[PLANE_DOCS];  /* of the ConfigMaps in the API */
	json_t *maps[PLANE_DOCS]; /* these objects; empty if one does not exist */
};
/* Replaces the contents of s. Not while nodes run in parallel. */
int steps_read_settings(struct run *r, struct steps_settings *s, struct err *err) MUST_CHECK;
void steps_release_settings(struct steps_settings *s);
/* Returns the document's key in its ConfigMap. */
const char *steps_settings_key(enum plane_doc doc);

/* Sets *advice to the next step, or to why there is none. The caller frees it. */
enum plane_kind steps_judge_setting(const struct steps_settings *s, const char *key, char **advice);

/* A step: makes kubeadm-config agree with the nodes on whether etcd has machines of its own. */
int steps_store_layout(struct run *r, struct err *err);

#endif

/* Builds one tree from the nodes of several files. Each node keeps its place for messages. */
#ifndef YAML_OVERLAY_H
#define YAML_OVERLAY_H

#include "yaml/yaml.h"

/* Frees other with s, and lets messages about its nodes name its file. Do not edit s afterwards. */
void yaml_attach(struct yaml_stream *s, struct yaml_stream *other);
/* Returns the attached stream that has the node, or else s. */
const struct yaml_stream *yaml_source(const struct yaml_stream *s, const struct yaml_node *n);

/* Moves the entries that map lacks from base to it, also in the maps that both have. An empty value
 * counts as lacking, and a null removes base's entry. Neither map may have aliases. */
void yaml_overlay(struct yaml_node *map, struct yaml_node *base);
/* Moves an entry of another map, which is unusable then, to map. key must outlive it. */
void yaml_move_entry(struct yaml_node *map, const char *key, struct yaml_node *entry);

#endif

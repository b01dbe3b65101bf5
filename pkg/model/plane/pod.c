#include "plane/pod.h"

#include <string.h>

#include "yaml/yaml.h"

static const char *text_at(const struct yaml_node *map, const char *path)
{
	const struct yaml_node *n = map ? yaml_find(map, path) : NULL;

	return n && n->value && !yaml_is_null(n) ? n->value : "";
}

static const struct yaml_node *first_of(const struct yaml_node *map, const char *path)
{
	const struct yaml_node *list = map ? yaml_find(map, path) : NULL;

	return list && list->type == YAML_SEQ ? list->child : NULL;
}

char *plane_clean_path(const char *path)
{
	char *clean = strs_copy(path), *end = clean;

	for (const char *c = path; *c; c++)
		if (*c != '/' || (c[1] != '/' && (c[1] || end == clean)))
			*end++ = *c;
	*end = '\0';
	return clean;
}

/* Takes "--name=value", "--name" "value", and "--name" for "--name=true". */
static void read_options(const struct yaml_node *word, struct strs *out)
{
	for (; word; word = word->next) {
		const char *next = word->next ? word->next->value : NULL;

		if (!word->value || strncmp(word->value, "--", 2) != 0)
			continue;
		if (strchr(word->value, '='))
			strs_add(out, word->value + 2);
		else
			strs_printf(out, "%s=%s", word->value + 2,
				    next && *next != '-' ? next : "true");
	}
}

/* Returns "" unless the volume is a directory or a file of the node. */
static const char *host_path(const struct yaml_node *root, const char *name)
{
	for (const struct yaml_node *v = first_of(root, "spec.volumes"); v; v = v->next)
		if (!strcmp(text_at(v, "name"), name))
			return text_at(v, "hostPath.path");
	return "";
}

static void read_mount(const struct yaml_node *root, const struct yaml_node *mount,
		       struct strs *out)
{
	const char *host = host_path(root, text_at(mount, "name"));
	auto_free char *whole = buf_text("%s/%s", host, text_at(mount, "subPath"));
	auto_free char *inside = plane_clean_path(text_at(mount, "mountPath")),
		       *outside = plane_clean_path(*host ? whole : "");

	strs_add(out, inside);
	strs_add(out, outside);
}

static const char *endpoint_of(const struct yaml_node *root)
{
	const struct yaml_node *all = yaml_find(root, "metadata.annotations"),
			       *n = all ? yaml_get(all,
						   "kubeadm.kubernetes.io/"
						   "kube-apiserver.advertise-address.endpoint") :
					  NULL;

	return n && n->value ? n->value : "";
}

bool plane_pod_read(const char *file, const struct buf *text, struct plane_pod *out)
{
	const struct yaml_limits limits = { .bytes = 1 << 20, .depth = 64 };
	auto_err struct err ignored = ERR_INIT;
	auto_yaml struct yaml_stream *s = yaml_parse(file, buf_str(text), text->len, &limits,
						     &ignored);
	const struct yaml_node *root = s && yaml_count(s) ? yaml_root(s, 0) : NULL,
			       *container = first_of(root, "spec.containers");
	const char *space = text_at(root, "metadata.namespace");

	*out = (struct plane_pod){ .file = NULL };
	if (!container || strcmp(text_at(root, "kind"), "Pod") != 0)
		return false;
	out->file = strs_copy(file);
	out->name = buf_text("%s/%s", *space ? space : "default", text_at(root, "metadata.name"));
	out->image = strs_copy(text_at(container, "image"));
	out->endpoint = strs_copy(endpoint_of(root));
	read_options(first_of(container, "command"), &out->options);
	read_options(first_of(container, "args"), &out->options);
	for (const struct yaml_node *m = first_of(container, "volumeMounts"); m; m = m->next)
		read_mount(root, m, &out->mounts);
	return true;
}

void plane_pod_copy(const struct plane_pod *p, struct plane_pod *out)
{
	*out = (struct plane_pod){ .file = NULL };
	if (!p->file)
		return;
	out->file = strs_copy(p->file);
	out->name = strs_copy(p->name);
	out->image = strs_copy(p->image);
	out->endpoint = strs_copy(p->endpoint);
	strs_add_all(&out->options, &p->options);
	strs_add_all(&out->mounts, &p->mounts);
}

void plane_pod_release(struct plane_pod *p)
{
	free(p->file);
	free(p->name);
	free(p->image);
	free(p->endpoint);
	strs_release(&p->options);
	strs_release(&p->mounts);
	*p = (struct plane_pod){ .file = NULL };
}

const char *plane_option(const struct plane_pod *p, const char *name)
{
	size_t len = strlen(name);

	for (size_t i = p->options.n; i-- > 0;)
		if (!strncmp(p->options.v[i], name, len) && p->options.v[i][len] == '=')
			return p->options.v[i] + len + 1;
	return NULL;
}

/* The deepest mount hides the others. */
char *plane_on_node(const struct plane_pod *p, const char *path)
{
	auto_free char *clean = plane_clean_path(path ? path : "");
	const char *host = "";
	size_t longest = 0;

	for (size_t i = 0; i + 1 < p->mounts.n; i += 2) {
		size_t len = strlen(p->mounts.v[i]);

		if (len > longest && !strncmp(clean, p->mounts.v[i], len) &&
		    (!clean[len] || clean[len] == '/')) {
			longest = len;
			host = p->mounts.v[i + 1];
		}
	}
	return *host ? buf_text("%s%s", host, clean + longest) : NULL;
}

#include <string.h>

#include "kube/object.h"
#include "kube/volume.h"

struct visitor {
	void (*found)(void *ctx, const struct kube_volume *v);
	void *ctx;
};

/* Returns NULL if there is none. */
static const char *find_label(const struct strs *labels, const char *key)
{
	size_t len = strlen(key);

	for (size_t i = 0; i < labels->n; i++)
		if (!strncmp(labels->v[i], key, len) && labels->v[i][len] == '=')
			return labels->v[i] + len + 1;
	return NULL;
}

static bool is_among(const char *value, const json_t *values)
{
	for (size_t i = 0; value && i < json_array_size(values); i++) {
		const char *one = json_string_value(json_array_get(values, i));

		if (one && !strcmp(one, value))
			return true;
	}
	return false;
}

static bool read_number(const char *text, long long *number)
{
	char *end;

	if (!text || !*text)
		return false;
	*number = strtoll(text, &end, 10);
	return !*end;
}

/* value is NULL if the node lacks the label. */
static bool meets(const json_t *rule, const char *value)
{
	const char *op = kube_text(rule, "operator");
	const json_t *values = json_object_get(rule, "values");
	long long has, limit;

	if (!strcmp(op, "In") || !strcmp(op, "NotIn"))
		return is_among(value, values) == !strcmp(op, "In");
	if (!strcmp(op, "Exists") || !strcmp(op, "DoesNotExist"))
		return !value == !strcmp(op, "DoesNotExist");
	if (!read_number(value, &has) ||
	    !read_number(json_string_value(json_array_get(values, 0)), &limit))
		return false;
	return !strcmp(op, "Gt") ? has > limit : has < limit;
}

/* An empty term selects no node. The only field that a term can name is metadata.name. */
static bool selects(const json_t *term, const char *node, const struct strs *labels)
{
	const json_t *rules = json_object_get(term, "matchExpressions");
	const json_t *fields = json_object_get(term, "matchFields");

	for (size_t i = 0; i < json_array_size(rules); i++) {
		const json_t *rule = json_array_get(rules, i);

		if (!meets(rule, find_label(labels, kube_text(rule, "key"))))
			return false;
	}
	for (size_t i = 0; i < json_array_size(fields); i++)
		if (!meets(json_array_get(fields, i), node))
			return false;
	return json_array_size(rules) || json_array_size(fields);
}

bool kube_volume_fits(const struct kube_volume *v, const char *node, const struct strs *labels)
{
	for (size_t i = 0; i < json_array_size(v->terms); i++)
		if (selects(json_array_get(v->terms, i), node, labels))
			return true;
	return !v->tied;
}

static int pass_if_bound(void *ctx, const json_t *item, struct err *)
{
	const struct visitor *to = ctx;
	const json_t *spec = json_object_get(item, "spec");
	const json_t *ref = json_object_get(spec, "claimRef");
	const json_t *required = json_object_get(json_object_get(spec, "nodeAffinity"), "required");
	auto_free char *claim = buf_text("%s/%s", kube_text(ref, "namespace"),
					 kube_text(ref, "name"));
	const struct kube_volume v = {
		.name = kube_text(json_object_get(item, "metadata"), "name"),
		.claim = claim,
		.tied = required,
		.host_path = json_string_value(
			json_object_get(json_object_get(spec, "hostPath"), "path")),
		.terms = json_object_get(required, "nodeSelectorTerms"),
	};

	if (!strcmp(kube_text(json_object_get(item, "status"), "phase"), "Bound"))
		to->found(to->ctx, &v);
	return 0;
}

int kube_each_volume(struct kube *k, void (*found)(void *ctx, const struct kube_volume *v),
		     void *ctx, struct err *err)
{
	return kube_each(k, "/api/v1/persistentvolumes?limit=500", pass_if_bound,
			 &(struct visitor){ found, ctx }, err);
}

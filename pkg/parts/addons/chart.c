/* What a chart renders without the cluster: enough to check it, and to list its images. */
#include "addons/chart.h"

#include <string.h>

bool chart_is_hook(const json_t *object, const char *event)
{
	return strstr(addon_annotation(object, "helm.sh/hook"), event);
}

/* Returns where the files of crds/ end, which helm prints first. */
static char *find_templates(char *text)
{
	for (char *line = text; (line = strstr(line, "# Source: ")); line++)
		if (memmem(line, strcspn(line, "\n"), "/templates/", strlen("/templates/")))
			return line;
	return text + strlen(text);
}

static void add_rendered(struct addon *a, json_t *object)
{
	if (!*addon_annotation(object, "helm.sh/hook"))
		json_array_append(a->objects, object);
	else if (chart_is_hook(object, "install") || chart_is_hook(object, "upgrade") ||
		 chart_is_hook(object, "rollback"))
		json_array_append(a->chart.hooks, object);
}

/* kubectl applies the files of crds/, because Helm never upgrades them. */
static int sort_out(struct addon *a, struct buf *text, struct err *err)
{
	auto_json json_t *rendered = MUST(json_array());
	json_t *object;

	buf_puts(text, "\n");
	char *templates = find_templates(text->data);

	if (addon_parse_rendered(templates, rendered, err) < 0)
		return -1;
	*templates = '\0';
	if (addon_parse_rendered(text->data, a->objects, err) < 0)
		return -1;
	a->chart.start = json_array_size(a->objects);
	JSON_EACH(object, rendered)
		add_rendered(a, object);
	a->chart.end = json_array_size(a->objects);
	return 0;
}

int chart_render(const struct run *r, struct addon *a, const char *version, struct err *err)
{
	auto_wipe struct buf text = BUF_INIT;
	int rc = helm_template(a, version, &text, err);

	if (rc < 0)
		return -1;
	if (rc > 0) {
		run_warn(&r->all,
			 "cannot check %s or list its images in advance, because its chart reads "
			 "the "
			 "cluster: %s",
			 a->name, err->msg);
		err_clear(err);
	}
	a->objects = MUST(json_array());
	a->chart.hooks = MUST(json_array());
	return sort_out(a, &text, err);
}

static bool runs_anywhere(const json_t *pod)
{
	json_t *toleration;

	JSON_EACH(toleration, json_find(pod, "tolerations"))
		if (!strcmp(kube_text(toleration, "operator"), "Exists") &&
		    !*kube_text(toleration, "key"))
			return json_is_true(json_find(pod, "hostNetwork"));
	return false;
}

bool chart_needs_network(const struct addon *a)
{
	json_t *hook;

	JSON_EACH(hook, a->chart.hooks) {
		const json_t *pod = json_find(hook, addon_is(hook, "Pod") ? "spec" :
									    "spec.template.spec");

		if (chart_is_hook(hook, "install") && pod && !runs_anywhere(pod))
			return true;
	}
	return false;
}

/* Finds documents that kubeadm refuses as a whole: empty, foreign, outdated and second ones. */
#include <string.h>

#include "kubeadm/config.h"
#include "base/safe.h"
#include "kubeadm/releases_rules.h"

static bool is_blank(const char *text)
{
	text += safe_bom(text, strnlen(text, strlen(SAFE_BOM)));
	return strchr("#\r\n", text[strspn(text, " \t")]);
}

static void refuse_empty(const struct kubeadm_config *c, struct yaml_node mark, bool is_last)
{
	kubeadm_find(c, KUBEADM_REFUSED, &mark,
		     "kubeadm refuses the empty document %s this line; remove the line",
		     is_last ? "after" : "before");
}

/* kubeadm splits the text before it parses it. A '---' that follows another one, or begins the
 * file, ends nothing. Each other part needs content. */
static void check_parts(const struct kubeadm_config *c)
{
	struct yaml_node here = { .line = 1, .column = 1 }, mark = here;
	bool has_lines = false, has_content = false;
	size_t len;
	const char *text = yaml_text(c->stream, &len);

	for (; here.start < len; here.line++) {
		const char *line = text + here.start;
		bool is_mark = !strncmp(line, "---", 3) && is_blank(line + 3);

		if (is_mark && has_lines && !has_content)
			refuse_empty(c, here, false);
		mark = is_mark ? here : mark;
		has_content = !is_mark && (has_content || !is_blank(line));
		has_lines = !is_mark || !has_lines;
		here.start += (uint32_t)strcspn(line, "\n") + 1;
	}
	if (has_lines && !has_content)
		refuse_empty(c, mark, true);
}

static const struct kubeadm_component *find_component(const char *version, const char *kind)
{
	for (const struct kubeadm_component *k = kubeadm_components; k->kind; k++)
		if (!strcmp(kind, k->kind))
			return k;
	for (const struct kubeadm_component *k = kubeadm_components; k->kind; k++)
		if (!strcmp(version, k->api_version))
			return k;
	return NULL;
}

/* first has the earlier document of each component. */
static void check_document(struct kubeadm_config *c, const struct yaml_node *root,
			   const struct yaml_node **first)
{
	const struct yaml_node *version = yaml_get(root, "apiVersion"),
			       *kind = yaml_get(root, "kind");

	if (!yaml_is_string(version) || !yaml_is_string(kind) ||
	    kubeadm_is_meant(version->value, kind->value))
		return;
	const struct kubeadm_component *k = find_component(version->value, kind->value);

	if (!k)
		kubeadm_find(c, strchr(version->value, '/') ? KUBEADM_STRICT : KUBEADM_REFUSED,
			     kind, "kubeadm does not read a %.100s; move it to another file",
			     kind->value);
	else if (strcmp(kind->value, k->kind) != 0)
		kubeadm_find(c, KUBEADM_STRICT, kind, "unknown kind '%.100s'; use %s", kind->value,
			     k->kind);
	else if (strcmp(version->value, k->api_version) != 0)
		kubeadm_find(c, KUBEADM_STRICT, version, "this is not the API of a %s; use %s",
			     k->kind, k->api_version);
	else if (first[k - kubeadm_components])
		kubeadm_find(c, KUBEADM_REFUSED, kind,
			     "kind '%s' appears twice, first on line %d; merge the documents",
			     k->kind, yaml_get(first[k - kubeadm_components], "kind")->line);
	else
		first[k - kubeadm_components] = root;
}

static void check_api(const struct kubeadm_config *c, const struct kubeadm_doc *d)
{
	const char *version = kubeadm_checked_release(c);
	int gone = releases_lacks_api(version, d->api);

	if (gone)
		kubeadm_find(
			c, releases_is_known(version) ? KUBEADM_REFUSED : KUBEADM_ADVICE,
			yaml_get(d->root, "apiVersion"),
			"kubeadm dropped %s in 1.%d; convert the file with 'hactl config migrate'",
			kubeadm_api_name(d->api), gone);
}

void kubeadm_check_layout(struct kubeadm_config *c)
{
	const struct yaml_node *first[KUBEADM_COMPONENTS] = { NULL };

	if (!c->ndocs && c->report->errors) /* which says what the file is */
		return;
	c->phase = KUBEADM_LAYOUT;
	if (!c->report->is_completed)
		check_parts(c);
	for (size_t i = 0; i < c->ndocs && !c->report->is_completed; i++) /* or hactl converts it */
		check_api(c, &c->docs[i]);
	for (size_t i = 0; i < yaml_count(c->stream); i++) {
		const struct yaml_node *root = yaml_root(c->stream, i);

		if (root && yaml_is_null(root) && !c->report->is_completed)
			kubeadm_find(c, KUBEADM_REFUSED, root, "the document is null; remove it");
		check_document(c, root, first);
	}
	c->phase = KUBEADM_FIELDS;
	for (size_t i = 0; i < KUBEADM_COMPONENTS; i++)
		if (first[i])
			kubeadm_check_component(c, &kubeadm_components[i], first[i]);
}

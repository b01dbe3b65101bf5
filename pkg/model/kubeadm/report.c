#include "kubeadm/report.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "kubeadm/config.h"
#include "kubeadm/releases_rules.h"

static void read_place(const struct kubeadm_config *c, struct kubeadm_finding *f)
{
	size_t name = c->stream ? strlen(yaml_name(c->stream)) : 0;
	const char *at = f->text + strnlen(f->text, name);
	int used = 0;

	while ((at = strchr(at, ':')) &&
	       // NOLINTNEXTLINE(bugprone-unchecked-*): the widths prevent an overflow
	       (sscanf(at, ":%9d:%9d:%n", &f->line, &f->column, &used) != 2 || !used))
		at++;
	if (!at)
		f->line = f->column = 0;
}

int kubeadm_keep(const struct kubeadm_config *c, enum kubeadm_weight weight, struct err *err)
{
	struct kubeadm_report *r = c->report;
	struct kubeadm_finding f = { .weight = weight, .text = err->msg };
	size_t at;

	if (!r || r->errors == KUBEADM_FINDINGS_MAX)
		return -1;
	*err = (struct err)ERR_INIT;
	read_place(c, &f);
	f.is_layout = c->phase == KUBEADM_LAYOUT;
	f.is_example = c->phase == KUBEADM_EXAMPLES;
	f.is_confirmed = c->phase == KUBEADM_VERDICT;
	r->v = MUST(realloc(r->v, (r->n + 1) * sizeof(*r->v)));
	for (at = r->n++; at && r->v[at - 1].line > f.line; at--)
		r->v[at] = r->v[at - 1];
	r->v[at] = f;
	r->errors += weight != KUBEADM_ADVICE;
	return 0;
}

bool kubeadm_is_full(const struct kubeadm_report *r, enum kubeadm_weight weight)
{
	return (weight == KUBEADM_ADVICE ? r->n - r->errors : r->errors) >= KUBEADM_FINDINGS_MAX;
}

void kubeadm_find(const struct kubeadm_config *c, enum kubeadm_weight weight,
		  const struct yaml_node *at, const char *fmt, ...)
{
	auto_err struct err err = ERR_INIT;
	auto_free char *text = NULL;
	va_list ap;

	if (kubeadm_is_full(c->report, weight))
		return;
	va_start(ap, fmt);
	text = buf_vtext(fmt, ap);
	va_end(ap);
	yaml_error(c->stream, at, &err, "%s", text);
	(void)kubeadm_keep(c, weight, &err);
}

/* kubeadm reads a carriage return alone as the end of a line, but not before '---'. */
static bool end_lines(char *text, size_t len)
{
	bool has_changed = false;

	for (size_t i = 0; i < len; i++)
		if (text[i] == '\r' && text[i + 1] != '\n') {
			text[i] = '\n';
			has_changed = true;
		}
	return has_changed;
}

void kubeadm_validate(const char *name, const char *text, size_t len, struct kubeadm_report *out)
{
	struct kubeadm_config *c = MUST(calloc(1, sizeof(*c)));
	auto_wipe struct buf lines = BUF_INIT;
	auto_err struct err err = ERR_INIT;

	buf_reserve(&lines, len + 1);
	buf_add(&lines, text, len);
	bool has_old_ends = !out->is_completed && end_lines(lines.data, len);

	c->report = out;
	if (kubeadm_read_into(c, name, buf_str(&lines), len, KUBEADM_BYTES_MAX, &err) < 0) {
		err_quote_if(&err, text, len, "kind");
		(void)kubeadm_keep(c, KUBEADM_REFUSED, &err);
	}
	if (!c->stream) {
		kubeadm_free(c);
		return;
	}
	out->config = c;
	for (size_t i = 0; i < c->ndocs; i++)
		kubeadm_check_relations(c, &c->docs[i]);
	kubeadm_check_examples(c);
	kubeadm_check_layout(c);
	if (has_old_ends && c->ndocs)
		kubeadm_find(c, KUBEADM_ADVICE, NULL,
			     "lines end with a carriage return alone, so kubeadm reads only the "
			     "first document; end them with LF or CRLF");
}

void kubeadm_validate_kubelet(const struct yaml_stream *stream, const struct yaml_node *map,
			      struct kubeadm_report *out)
{
	struct kubeadm_config c = { .stream = (struct yaml_stream *)stream,
				    .version = kubeadm_find_version(stream),
				    .report = out };

	out->is_completed = true;
	kubeadm_check_component(&c, kubeadm_components, map);
}

void kubeadm_release_report(struct kubeadm_report *r)
{
	for (size_t i = 0; i < r->n; i++)
		free(r->v[i].text);
	free(r->v);
	kubeadm_free(r->config);
	*r = (struct kubeadm_report){ .n = 0 };
}

const char *kubeadm_checked_release(const struct kubeadm_config *c)
{
	const char *callers = c->report ? c->report->version : NULL;

	return releases_without_label(callers ?: c->version);
}

enum kubeadm_weight kubeadm_weigh_rule(const struct kubeadm_config *c, enum releases_rule rule)
{
	return releases_has_rule(kubeadm_checked_release(c), rule) ? KUBEADM_REFUSED :
								     KUBEADM_ADVICE;
}

/* An upgrade needs the kubeadm of its target. `kubeadm init` does not read the document. */
enum kubeadm_weight kubeadm_weigh_upgrade(const struct kubeadm_config *c,
					  const struct yaml_node *root)
{
	const struct yaml_node *to = yaml_find(root, "apply.kubernetesVersion");
	const char *version = to && releases_is_known(to->value) ? to->value :
								   kubeadm_checked_release(c);

	return releases_has_rule(version, RELEASES_VALIDATES_UPGRADE) ? KUBEADM_STRICT :
									KUBEADM_ADVICE;
}

const char *kubeadm_needs(const struct kubeadm_config *c, enum kubeadm_api *oldest,
			  enum kubeadm_api *newest)
{
	const struct kubeadm_doc *d = kubeadm_doc(c, CLUSTER);
	const struct yaml_node *version = d ? yaml_get(d->root, "kubernetesVersion") : NULL;

	*oldest = *newest = KUBEADM_NONE;
	for (d = c->docs; d < c->docs + c->ndocs; d++) {
		*oldest = *oldest && *oldest < d->api ? *oldest : d->api;
		*newest = *newest > d->api ? *newest : d->api;
	}
	return version && yaml_is_string(version) ? version->value : NULL;
}

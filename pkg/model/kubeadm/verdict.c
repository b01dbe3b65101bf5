/* Places the messages of `kubeadm config validate`, which name fields or values but no lines. */
#include <ctype.h>
#include <fnmatch.h>
#include <string.h>

#include "base/mask.h"
#include "base/pattern.h"
#include "kubeadm/config.h"

#define SAID_MAX 16384
#define PATH "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.[]"

/* Follows "a.b[0].c" or "a.b.0.c". A name without an index is looked up in all items. */
static const struct yaml_node *follow(const struct yaml_node *n, const char *path)
{
	const struct yaml_node *found = NULL;
	size_t len;

	path += strspn(path, ".[]");
	len = strcspn(path, ".[]");
	if (!n || !len)
		return n;
	if (n->type == YAML_MAP) {
		auto_free char *name = MUST(strndup(path, len));

		return follow(yaml_get(n, name), path + len);
	}
	long skip = isdigit((unsigned char)*path) ? strtol(path, NULL, 10) : -1;

	for (n = n->child; n && skip > 0; skip--)
		n = n->next;
	if (!skip)
		return follow(n, path + len);
	for (; n && !found; n = n->next)
		found = follow(n, path);
	return found;
}

/* Returns the longest value below n that the message quotes, or best. */
static const struct yaml_node *find_quoted(const struct yaml_node *n, const char *message,
					   const struct yaml_node *best)
{
	if (!n || n->alias)
		return best;
	for (const char *at = message;
	     n->value && n->len > (best ? best->len : 1) && (at = strstr(at, n->value)); at++)
		if (at > message && strchr("\"' ", at[-1]) && strchr("\"':", at[n->len]))
			best = n;
	for (n = n->child; n; n = n->next)
		best = find_quoted(n, message, best);
	return best;
}

/* The caller frees it. */
static char *path_in(const char *message)
{
	const char *at = strstr(message, "unknown field \"");

	if (at)
		return MUST(strndup(at + 15, strcspn(at + 15, "\"")));
	at = strstr(message, "Go struct field ");
	at = at ? at + 16 + strcspn(at + 16, ". ") : message;
	return MUST(
		strndup(at, at != message || at[strspn(at, PATH)] == ':' ? strspn(at, PATH) : 0));
}

static const struct yaml_node *place(const struct yaml_stream *s, const char *message)
{
	auto_free char *path = path_in(message);
	const struct yaml_node *field = NULL, *value = NULL;

	for (size_t i = 0; *path && !field && i < yaml_count(s); i++)
		field = follow(yaml_root(s, i), path);
	if (field && field->key && strstr(message, "unknown field"))
		return field->key;
	if (field && field->type != YAML_SCALAR)
		return find_quoted(field, message, NULL) ?: field->key ?: field;
	for (size_t i = 0; !field && i < yaml_count(s); i++)
		value = find_quoted(yaml_root(s, i), message, value);
	return field ?: value;
}

/* kubeadm prints a malformed token or key in full. */
static void mask(char *message)
{
	bool is_secret = pattern_matches("*@(bootstrap token|ertificateKey|://*@)*", message, 0),
	     is_inside = false;

	for (char *c = message; *c && is_secret; c++)
		if (*c == '"')
			is_inside = !is_inside;
		else if (is_inside)
			*c = '*';
	mask_secrets(message);
}

/* hactl's own finding has a fix, so it takes the place of kubeadm's, with kubeadm's weight. */
static bool confirms(struct kubeadm_report *r, const struct yaml_node *at, const char *message,
		     enum kubeadm_weight weight)
{
	const char *only = strstr(message, "already set") ? "merge key" : "";
	bool is_layout = strstr(message, "GroupVersionKind"), has = false;

	for (struct kubeadm_finding *f = r->v; f < r->v + r->n; f++) {
		bool is_like = f->weight == KUBEADM_REFUSED || (is_layout && f->is_layout) ||
			       *only || strstr(message, "unknown field");

		if (at ? f->line != at->line :
			 f->weight == KUBEADM_ADVICE || !is_like || !strstr(f->text, only))
			continue;
		if (f->is_example)
			continue;
		r->errors += f->weight == KUBEADM_ADVICE;
		f->weight = weight;
		has = f->is_confirmed = true;
	}
	return has;
}

static void add(struct kubeadm_report *r, const char *release, char *message,
		enum kubeadm_weight weight)
{
	static const char *const starts[] = { "error unmarshaling configuration *}: *",
					      "strict decoding error: *", "json: *" };
	const struct yaml_node *at = NULL;

	for (size_t i = 0; i < countof(starts); i++)
		if (!fnmatch(starts[i], message, 0))
			message = strstr(message, ": ") + 2;
	if (!pattern_matches("*@(GroupVersionKind|specified twice|already set)*", message, 0) ||
	    !r->errors)
		at = place(r->config->stream, message);
	if (confirms(r, at, message, weight))
		return;
	mask(message);
	kubeadm_find(r->config, weight, at, "kubeadm %s: %.400s; %s", release, message,
		     at ? "correct or remove it" : "correct the file");
}

/* Several messages are joined by ", ". Returns where the next one begins, or NULL. */
static char *split(char *text)
{
	for (char *at = text; (at = strstr(at, ", ")); at++) {
		const char *rest = at + 2 + strspn(at + 2, PATH);

		if (!strncmp(at + 2, "unknown field", 13) ||
		    !strncmp(rest, ": Invalid value", 15) ||
		    !strncmp(rest, ": Required value", 16)) {
			*at = '\0';
			return at + 2;
		}
	}
	return NULL;
}

/* Leaves out the log, and joins the other lines. */
static void read_error(const char *said, struct buf *out)
{
	auto_free char *copy = MUST(strndup(said, SAID_MAX));

	for (char *rest = copy, *line; (line = strsep(&rest, "\n"));)
		if (*line &&
		    !pattern_matches("@([IWE][0-9][0-9][0-9][0-9] |To see the stack trace)*", line,
				     0))
			buf_printf(out, "%s%s", out->len ? " " : "", line + strspn(line, " "));
	if (!out->len)
		buf_puts(out, "it refuses the file without a reason");
}

void kubeadm_add_verdict(struct kubeadm_report *r, const char *release, const char *said,
			 enum kubeadm_weight weight)
{
	auto_wipe struct buf text = BUF_INIT;
	char *message, *next;

	for (size_t i = 0; !said && i < r->n; i++)
		r->v[i].weight = KUBEADM_ADVICE;
	if (!said) {
		r->errors = 0;
		return;
	}
	r->config->phase = KUBEADM_VERDICT;
	read_error(said, &text);
	message = text.data + (strncmp(text.data, "error: ", 7) ? 0 : 7);
	if (*message == '[' && text.data[text.len - 1] == ']') {
		text.data[text.len - 1] = '\0';
		message++;
	}
	for (; message; message = next) {
		next = split(message);
		add(r, release, message, weight);
	}
}

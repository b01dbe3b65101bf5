/* Prints plain lines, with or without a table below them. */
#include <stdlib.h>

#include "term/view.h"

#define SHARE_MS 300       /* nodes that report the same within this time share a line */
#define HELD_MS 1000 /* at most, while more lines come */
#define PROGRESS_MS 10000 /* longer steps print how far they are */
#define REMINDER_MS 30000
#define LONG_FAILURE 300 /* characters */

static const struct {
	const char *kind, *label, *color;
} labels[] = {
	{ "problem", "problem: ", "\033[31m" },
	{ "warning", "warning: ", "\033[33m" },
	{ "note", "", "" },
	{ "diff", "", "" },
	{ "progress", "", "" },
	{ "step", "", "" },
};

static struct term_row *row_of(struct term *t, const char *node)
{
	for (size_t i = 0; i < t->n; i++)
		if (node && !strcmp(t->rows[i].node, node))
			return &t->rows[i];
	return &t->all;
}

void term_row_event(struct term *t, const struct term_event *e)
{
	struct term_row *r = row_of(t, e->node);
	bool step = !strcmp(e->kind, "step");

	if (!step && strcmp(e->kind, "progress"))
		return;
	free(r->text);
	r->text = step ? NULL : strdup(e->text);
	if (step) {
		r->doing = e->mark == TERM_RUNNING ? e->title : NULL;
		r->since_ms = r->told_ms = e->ms;
	}
}

/* A long error stands once. Each node has its own log. */
static char *failure_text(struct term *t, const struct term_event *e)
{
	const char *log = strstr(e->text, "; log");
	size_t len = log ? (size_t)(log - e->text) : strlen(e->text);
	struct term_row *own = row_of(t, e->node);

	if (len < LONG_FAILURE)
		return strdup(e->text);
	for (const struct term_row *r = t->rows; r < t->rows + t->n; r++)
		if (r != own && r->failure && strlen(r->failure) == len &&
		    !strncmp(r->failure, e->text, len))
			return buf_text("failed in the same way as %s%s", r->node, e->text + len);
	free(own->failure);
	own->failure = MUST(strndup(e->text, len));
	return strdup(e->text);
}

/* Returns the text of a step's line, or NULL if it prints none. */
static char *step_text(struct term *t, const struct term_event *e)
{
	bool first = !t->failed;

	switch (e->mark) {
	case TERM_CHANGED: return e->title ? strdup(e->title) : NULL;
	case TERM_WOULD: return buf_text("would %s", e->title);
	case TERM_FAILED:
		t->failed = true;
		/* the final message has the first failure that concerns all nodes */
		return e->node || !first ? failure_text(t, e) : NULL;
	default: return NULL;
	}
}

static char *text_of(struct term *t, const struct term_event *e)
{
	const char *doing = row_of(t, e->node)->doing;

	if (!strcmp(e->kind, "step"))
		return step_text(t, e);
	if (strcmp(e->kind, "progress"))
		return strdup(e->text);
	return buf_text("%s: %s", doing ? doing : e->step, e->text);
}

static bool same(const char *a, const char *b)
{
	return a && b ? !strcmp(a, b) : a == b;
}

/* Returns the first line that the node can share without changing the order of its steps. */
static size_t first_shared(const struct term *t, const char *node)
{
	for (size_t i = t->nlines; i--;) {
		const struct term_line *l = &t->lines[i];

		if (l->is_cluster_step || (!*l->label && strs_has(&l->nodes, node)))
			return i;
	}
	return 0;
}

static struct term_line *line_of(struct term *t, const char *label, char *text,
				 const struct term_event *e)
{
	size_t first = e->node && !*label ? first_shared(t, e->node) : 0;
	struct term_line *l;

	for (size_t i = first; i < t->nlines && e->node; i++) {
		l = &t->lines[i];
		if (l->nodes.n && !strcmp(l->label, label) && !strcmp(l->text, text) &&
		    same(l->more, e->more)) {
			free(text);
			return l;
		}
	}
	t->lines = MUST(realloc(t->lines, (t->nlines + 1) * sizeof(*t->lines)));
	l = &t->lines[t->nlines++];
	*l = (struct term_line){ .label = label,
				 .text = text,
				 .more = e->more ? strdup(e->more) : NULL,
				 .nodes = STRS_INIT,
				 .is_cluster_step = !e->node && !strcmp(e->kind, "step"),
				 .at_ms = t->now_ms };
	return l;
}

void term_lines_event(struct term *t, const struct term_event *e)
{
	size_t k = 0;
	struct term_line *l;
	char *text;

	while (k < countof(labels) && strcmp(labels[k].kind, e->kind))
		k++;
	if (k == countof(labels) || !(text = text_of(t, e)))
		return;
	l = line_of(t, labels[k].label, text, e);
	l->color = labels[k].color;
	l->step_ms = e->step_ms > l->step_ms ? e->step_ms : l->step_ms;
	if (e->node && strcmp(e->kind, "diff")) /* a diff has the node in its file names */
		strs_add(&l->nodes, e->node);
}

static bool is_due(const struct term *t)
{
	return t->nlines && (t->now_ms - t->lines[t->nlines - 1].at_ms >= SHARE_MS ||
			     t->now_ms - t->lines[0].at_ms >= HELD_MS);
}

/* Prints the names in the order of hactl.yaml. */
static void print_nodes(struct term *t, const struct strs *nodes)
{
	size_t printed = 0;

	for (size_t i = 0; i < t->n; i++)
		if (strs_has(nodes, t->rows[i].node))
			fprintf(stderr, "%s%s", printed++ ? ", " : "", t->rows[i].node);
	for (size_t i = 0; i < nodes->n; i++)
		if (row_of(t, nodes->v[i]) == &t->all)
			fprintf(stderr, "%s%s", printed++ ? ", " : "", nodes->v[i]);
	fputs(printed ? ": " : "", stderr);
}

/* Returns the start of "; check ...", if both lines end with the same one. */
static const char *shared_advice(const char *text, const char *other)
{
	const char *advice = other && !strchr(text, '\n') ? strstr(text, "; check ") : NULL;

	return advice && same(advice, strstr(other, "; check ")) ? advice : NULL;
}

void term_print_between(FILE *out, const char *before, const char *text, const char *after)
{
	const char *later = shared_advice(text, after);
	const char *advice = later ? later : shared_advice(text, before);
	auto_free char *reason = MUST(
		strndup(text, advice ? (size_t)(advice - text) : strlen(text)));

	term_print_safe(out, reason);
	if (advice && !later)
		term_printf(out, "\n    %s", advice + 2);
}

static void print_line(struct term *t, const struct term_line *l)
{
	bool color = t->color && *l->color;

	fprintf(stderr, "%s%s%s", color ? l->color : "", l->label, color ? "\033[0m" : "");
	print_nodes(t, &l->nodes);
	term_print_between(stderr, l > t->lines ? l[-1].text : NULL, l->text,
			   l + 1 < t->lines + t->nlines ? l[1].text : NULL);
	if (l->step_ms >= 1000)
		fprintf(stderr, " (%.1f s)", l->step_ms / 1000.0);
	if (l->more) {
		fputs("\n    ", stderr);
		term_print_safe(stderr, l->more);
	}
	if (!*l->text || l->text[strlen(l->text) - 1] != '\n')
		fputc('\n', stderr);
}

void term_lines_print(struct term *t)
{
	for (size_t i = 0; i < t->nlines; i++)
		print_line(t, &t->lines[i]);
	for (size_t i = 0; i < t->nlines; i++) {
		struct term_line *l = &t->lines[i];

		free(l->text);
		free(l->more);
		strs_release(&l->nodes);
	}
	free(t->lines);
	t->lines = NULL;
	t->nlines = 0;
}

/* A step that takes long is reported after PROGRESS_MS, and then less often. */
static void remind(struct term *t, struct term_row *r)
{
	int pause_ms = r->told_ms == r->since_ms ? PROGRESS_MS : REMINDER_MS;
	auto_free char *text = NULL;

	if (!r->doing || t->now_ms - r->told_ms < pause_ms)
		return;
	text = buf_text("still %s%s%s", r->doing, r->text ? ": " : "", r->text ? r->text : "");
	term_lines_event(t, &(struct term_event){ .kind = "note", .node = r->node, .text = text });
	r->told_ms = t->now_ms;
}

static void plain_tick(struct term *t)
{
	for (size_t i = 0; i < t->n; i++)
		remind(t, &t->rows[i]);
	remind(t, &t->all);
	if (is_due(t))
		term_lines_print(t);
}

static void plain_event(struct term *t, const struct term_event *e)
{
	struct term_row *r = row_of(t, e->node);
	bool progress = !strcmp(e->kind, "progress");

	if (progress && r->doing && same(r->text, e->text))
		return; /* remind() repeats it */
	term_row_event(t, e);
	if (!progress || t->verbose || e->ms - r->told_ms >= PROGRESS_MS) {
		term_lines_event(t, e);
		r->told_ms = e->ms;
	}
	plain_tick(t);
}

static void plain_result(struct term *t, const struct term_result *r)
{
	term_lines_print(t);
	if (!r->err || !r->err->msg)
		fprintf(stderr, "%s (%.1f s)\n%s%s", r->summary, r->seconds, r->next ? "\n" : "",
			r->next ? r->next : "");
}

const struct term_view term_plain = { plain_event, plain_tick, plain_result, term_lines_print };

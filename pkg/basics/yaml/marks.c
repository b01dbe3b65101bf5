/*
 * Where nodes stand in the text. libyaml counts characters, not bytes, and some of its marks are
 * behind the value: those of block scalars and of missing values.
 */
#include <stdio.h>
#include <string.h>

#include "yaml/parse.h"

size_t yaml_byte_of(struct parse *p, size_t index)
{
	const char *text = p->s->text;

	while (p->at_index < index && p->at_byte < p->s->len) {
		p->at_byte++;
		while (p->at_byte < p->s->len && ((unsigned char)text[p->at_byte] & 0xC0) == 0x80)
			p->at_byte++;
		p->at_index++;
	}
	while (p->at_index > index) {
		p->at_byte--;
		while (((unsigned char)text[p->at_byte] & 0xC0) == 0x80)
			p->at_byte--;
		p->at_index--;
	}
	return p->at_byte;
}

struct place yaml_mark_place(struct parse *p, const yaml_mark_t *mark)
{
	return (struct place){ p->s->name,          p->s->text,
			       p->s->len,           yaml_byte_of(p, mark->index),
			       (int)mark->line + 1, (int)mark->column + 1 };
}

/* Returns true if the line's indentation contains a tab, and moves *at to it. */
static bool indented_by_tab(struct place *at)
{
	size_t start = at->byte, i;

	while (start > 0 && at->text[start - 1] != '\n')
		start--;
	for (i = start; i < at->len && at->text[i] == ' '; i++)
		;
	if (i >= at->len || at->text[i] != '\t')
		return false;
	at->byte = i;
	at->column = (int)(i - start) + 1;
	return true;
}

/* Returns true if this line or the one before has a no-break space outside of a comment, and moves
 * *at to it. */
static bool has_no_break(struct place *at)
{
	size_t start = at->byte;
	bool is_comment = false;

	for (int ends = 0; start > 0 && (at->text[start - 1] != '\n' || ++ends < 2);)
		start--;
	for (size_t i = start; i < at->len && (i < at->byte || at->text[i] != '\n'); i++) {
		is_comment = at->text[i] == '#' || (is_comment && at->text[i] != '\n');
		if (!is_comment && !strncmp(at->text + i, NO_BREAK, 2)) {
			*at = text_place(at->name, at->text, at->len, i);
			return true;
		}
	}
	return false;
}

/* Returns true if text follows a quoted value on its line. Inside brackets, it lacks a comma. */
static bool follows_quote(const struct place *at, const char *context)
{
	size_t i = at->byte;

	if (i >= at->len || (context && (strstr(context, "flow") || strstr(context, "quoted"))))
		return false;
	while (i > 0 && is_any_of(at->text[i - 1], " \t"))
		i--;
	return i > 0 && is_any_of(at->text[i - 1], "\"'") && at->text[at->byte] != ':';
}

int yaml_syntax_error(struct parse *p)
{
	const yaml_parser_t *lib = &p->lib;
	const yaml_mark_t *mark = &lib->problem_mark;
	const char *problem = lib->problem ? lib->problem : "not readable";
	struct place at;

	if (lib->error == YAML_READER_ERROR) {
		at = text_place(p->s->name, p->s->text, p->s->len, lib->problem_offset);
		return yaml_place_error(&at, p->err, "%s", problem);
	}
	/* Show what is not closed where it starts. */
	if (lib->context && (lib->problem_mark.index >= p->characters ||
			     !strcmp(lib->context, "while scanning a simple key")))
		mark = &lib->context_mark;
	at = yaml_mark_place(p, mark);
	if (!strncmp(at.text + at.byte, "```", 3))
		return yaml_place_error(&at, p->err,
					"this is a fence of Markdown; remove the line");
	if (has_no_break(&at))
		return yaml_place_error(&at, p->err, "this is " NO_BREAK_MESSAGE);
	if (indented_by_tab(&at))
		return yaml_place_error(&at, p->err, "tabs cannot indent YAML; use spaces");
	if (at.byte < at.len && at.text[at.byte] == '\t')
		return yaml_place_error(&at, p->err, "a tab is not allowed here; use spaces");
	if (at.byte > 0 && at.byte < at.len && !memcmp(at.text + at.byte - 1, "{%", 2))
		return yaml_place_error(&at, p->err, TEMPLATE_MESSAGE);
	if (follows_quote(&at, lib->context))
		return yaml_place_error(
			&at, p->err,
			"text after the closing quote; remove it, or start it with ' #'");
	if (lib->context)
		return yaml_place_error(&at, p->err, "not valid YAML: %s %s", problem,
					lib->context);
	return yaml_place_error(&at, p->err, "not valid YAML: %s", problem);
}

/* Returns the indentation of a block scalar: the spaces that its first line with content has in the
 * text but not in the value. UINT32_MAX if no line has content. */
static size_t block_indent(const struct yaml_node *n, const char *line)
{
	const char *value = n->value;

	for (; *value == '\n' && line; value++)
		line = strchr(line, '\n') ? strchr(line, '\n') + 1 : NULL;
	return *value && line ? strspn(line, " ") - strspn(value, " ") : UINT32_MAX;
}

void yaml_trim_block_scalar(struct parse *p, struct yaml_node *n)
{
	const char *text = p->s->text;
	size_t header = n->start + strcspn(text + n->start, "|>"), line, indent;

	header += strspn(text + header, "|>-123456789");
	if (text[header] == '+')
		return;
	header += strcspn(text + header, "\n");
	indent = text[header] ? block_indent(n, text + header + 1) : 0;
	while (n->end > header) {
		if (text[n->end - 1] == '\n')
			n->end -= text[n->end - 2] == '\r' ? 2 : 1;
		for (line = n->end; text[line - 1] != '\n' && is_any_of(text[line - 1], " \t");
		     line--)
			;
		if (n->end <= header || text[line - 1] != '\n' || n->end - line > indent)
			return;
		n->end = (uint32_t)line;
	}
}

static bool behind_question_mark(const struct parse *p, const struct yaml_node *n)
{
	const char *text = p->s->text;
	size_t at = n->start;

	while (at > 0 && is_any_of(text[at - 1], " \t\r\n"))
		at--;
	return at > 0 && (at < n->start || n->end == n->start) && text[at - 1] == '?';
}

/* Comments may stand between the question mark and the key. Outside of { }, only the colon behind
 * it tells an ordinary key for sure. */
bool yaml_is_explicit_key(const struct parse *p, const struct yaml_node *n)
{
	const char *text = p->s->text;

	return behind_question_mark(p, n) ||
	       (!p->open->flow && text[n->end + strspn(text + n->end, " \t")] != ':');
}

void yaml_place_missing_value(const struct parse *p, struct yaml_node *n)
{
	const char *text = p->s->text;
	size_t at = n->key->end;

	if (!n->key->explicit_key || n->end > n->start)
		return;
	for (at += strspn(text + at, " \t\r\n"); text[at] == '#';
	     at += strspn(text + at, " \t\r\n"))
		at += strcspn(text + at, "\n");
	if (text[at] != ':' ||
	    (!n->parent->flow && text[at + 1] && !is_any_of(text[at + 1], " \t\r\n")))
		n->start = n->end = n->key->end;
}

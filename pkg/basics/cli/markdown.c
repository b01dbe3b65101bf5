#include "cli/markdown.h"

#include <ctype.h>

#include "cli/doc.h"

/* Returns the quote that closes the one at s, or NULL, as for an apostrophe. */
static const char *closing_quote(const char *text, const char *s)
{
	if (!is_any_of(*s, "'`") || (s > text && !is_any_of(s[-1], " (\n")))
		return NULL;
	for (const char *end = s + 1; *end && *end != '\n'; end++)
		if (*end == *s && !isalnum((unsigned char)end[1]))
			return end;
	return NULL;
}

static bool is_markup(const char *text, const char *s)
{
	if (*s == '_')
		return s == text || !isalnum((unsigned char)s[-1]);
	return is_any_of(*s, "*~<$`") || (*s == '\\' && s[1] != '|');
}

static void print_text(const char *text, bool is_cell, FILE *out)
{
	const char *code_end = NULL;

	for (const char *s = text; *s; s++) {
		bool is_quote = code_end ? s == code_end : closing_quote(text, s) != NULL;

		if (is_quote)
			code_end = code_end ? NULL : closing_quote(text, s);
		else if ((is_cell && *s == '|') || (!code_end && is_markup(text, s)))
			fputc('\\', out);
		fputc(is_quote ? '`' : is_cell && *s == '\n' ? ' ' : *s, out);
	}
}

void cli_markdown_text(const char *s, FILE *out)
{
	print_text(s, false, out);
}

void cli_markdown_row(const char *const *cells, FILE *out)
{
	for (; *cells; cells++) {
		fputs("| ", out);
		print_text(*cells, true, out);
		fputc(' ', out);
	}
	fputs("|\n", out);
}

static void print_paragraph(const char *text, FILE *out)
{
	fputc('\n', out);
	cli_markdown_text(text, out);
	fputc('\n', out);
}

static void print_options(const struct cli_opt *o, FILE *out)
{
	if (o && o->type)
		fputs("\n| option | meaning |\n|---|---|\n", out);
	for (; o && o->type; o++) {
		auto_free char *arg = cli_arg(o);
		auto_buf struct buf names = BUF_INIT;

		if (o->short_name)
			buf_printf(&names, "`-%c`, ", o->short_name);
		buf_printf(&names, "`--%s%s%s`", o->long_name, *arg ? "=" : "", arg);
		CLI_MARKDOWN_ROW(out, buf_str(&names), o->help);
	}
}

struct page {
	const struct cli_opt *common;
	FILE *out;
};

static void print_link(const struct cli_cmd *c, const char *path, const struct page *page)
{
	auto_free char *link = buf_text("[%s](#%s)", path, path);

	for (char *at = strchr(link, '#'); (at = strchr(at, ' '));)
		*at = '-';
	CLI_MARKDOWN_ROW(page->out, link, c->summary);
}

static void print_section(const struct cli_cmd *c, const char *path, const struct page *page)
{
	auto_free char *summary = cli_sentence(c->summary);
	FILE *out = page->out;

	fprintf(out, "\n## %s\n", path);
	print_paragraph(summary, out);
	fprintf(out, "\n```text\nUsage: %s [OPTION...]%s%s\n```\n", path, c->operands ? " " : "",
		c->operands ?: "");
	if (c->description)
		print_paragraph(c->description, out);
	print_options(c->opts, out);
	if (c->common && c->common == page->common)
		fputs("\nIt takes the [common options](#common-options).\n", out);
	else
		print_options(c->common, out);
	if (c->examples && *c->examples)
		fprintf(out, "\n```sh\n%s%s```\n", c->examples,
			c->examples[strlen(c->examples) - 1] == '\n' ? "" : "\n");
}

static void print_each(const struct cli_cmd *c, const char *path, const struct page *page,
		       void (*print)(const struct cli_cmd *, const char *, const struct page *))
{
	if (c->hidden)
		return;
	if (!c->subs)
		print(c, path, page);
	for (const struct cli_cmd *const *s = c->subs; s && *s; s++) {
		auto_free char *below = buf_text("%s %s", path, (*s)->name);

		print_each(*s, below, page, print);
	}
}

void cli_markdown(const struct cli_cmd *root, FILE *out)
{
	const struct page page = { root->common, out };

	fputs("| command | purpose |\n|---|---|\n", out);
	print_each(root, root->name, &page, print_link);
	fputs("\n## Common options\n\nThey can also stand before the command's name.\n", out);
	print_options(root->common, out);
	print_each(root, root->name, &page, print_section);
}

/* Shows what runs now: one row per node, redrawn in place below the plain lines. */
#include <stdlib.h>
#include <sys/ioctl.h>

#include "term/view.h"

static struct winsize size(void)
{
	struct winsize w;

	if (ioctl(2, TIOCGWINSZ, &w) < 0 || w.ws_col < 20 || w.ws_row < 4)
		w = (struct winsize){ .ws_row = 24, .ws_col = 80 };
	return w;
}

static void erase(struct term *t)
{
	if (t->drawn)
		fprintf(stderr, "\033[%dA\r\033[J", t->drawn);
	t->drawn = 0;
}

static void draw_row(struct term *t, const struct term_row *r, int name_width, int columns)
{
	long long seconds = (t->now_ms - r->since_ms) / 1000;
	auto_free char *line = NULL;
	char time[32] = "";

	if (seconds > 0)
		snprintf(time, sizeof(time), "  %lld s", seconds);
	line = buf_text("%c %-*s  %s%s%s%s", "|/-\\"[t->now_ms / 100 % 4], name_width,
			r->node ? r->node : "all", r->doing, r->text ? ": " : "",
			r->text ? r->text : "", time);
	if (strlen(line) >= (size_t)columns)
		line[columns - 1] = '\0';
	term_print_safe(stderr, line);
	fputc('\n', stderr);
	t->drawn++;
}

static void draw(struct term *t)
{
	struct winsize w = size();
	int name_width = 3;

	erase(t);
	if (t->nlines)
		term_lines_print(t);
	for (size_t i = 0; i < t->n; i++)
		name_width = (int)strlen(t->rows[i].node) > name_width ?
				     (int)strlen(t->rows[i].node) :
				     name_width;
	if (t->all.doing)
		draw_row(t, &t->all, name_width, w.ws_col);
	for (size_t i = 0; i < t->n && t->drawn < w.ws_row - 2; i++)
		if (t->rows[i].doing)
			draw_row(t, &t->rows[i], name_width, w.ws_col);
	fflush(stderr);
}

static void table_event(struct term *t, const struct term_event *e)
{
	term_row_event(t, e);
	if (strcmp(e->kind, "progress"))
		term_lines_event(t, e);
}

static void table_hide(struct term *t)
{
	erase(t);
	term_lines_print(t);
}

static void table_result(struct term *t, const struct term_result *r)
{
	table_hide(t);
	term_plain.result(t, r);
}

const struct term_view term_table = { table_event, draw, table_result, table_hide };

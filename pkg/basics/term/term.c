#include "term/term.h"

#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/mask.h"
#include "base/safe.h"
#include "term/view.h"

static bool can_redraw(void)
{
	const char *term = getenv("TERM");

	return isatty(2) && term && *term && strcmp(term, "dumb");
}

struct term *term_new(enum term_format format, const char *command, const char *const *nodes,
		      bool verbose)
{
	struct term *t = calloc(1, sizeof(*t));
	size_t n = 0;

	while (nodes[n])
		n++;
	t = t ? t : (abort(), NULL);
	t->view = format == TERM_JSON                 ? &term_json :
		  format == TERM_AUTO && can_redraw() ? &term_table :
							&term_plain;
	t->command = command;
	t->verbose = verbose;
	t->color = can_redraw() && !getenv("NO_COLOR");
	t->rows = MUST(calloc(n + 1, sizeof(*t->rows)));
	for (t->n = 0; t->n < n; t->n++)
		t->rows[t->n].node = nodes[t->n];
	return t;
}

void term_free(struct term *t)
{
	if (!t)
		return;
	term_hide(t);
	for (size_t i = 0; i < t->n; i++) {
		free(t->rows[i].text);
		free(t->rows[i].failure);
	}
	free(t->all.text);
	free(t->all.failure);
	free(t->rows);
	free(t);
}

void term_event(struct term *t, const struct term_event *e)
{
	t->now_ms = e->ms;
	t->view->event(t, e);
}

void term_tick(struct term *t)
{
	t->now_ms += 100;
	t->view->tick(t);
}

void term_hide(struct term *t)
{
	t->view->hide(t);
	fflush(stderr);
}

void term_result(struct term *t, const struct term_result *r)
{
	t->view->result(t, r);
}

void term_print_safe(FILE *out, const char *text)
{
	auto_buf struct buf safe = BUF_INIT;

	safe_add(&safe, text, strlen(text), "\n\t");
	if (safe.len)
		mask_in_urls(safe.data);
	fputs(buf_str(&safe), out);
}

void term_printf(FILE *out, const char *fmt, ...)
{
	auto_free char *text = NULL;
	va_list ap;

	va_start(ap, fmt);
	text = buf_vtext(fmt, ap);
	va_end(ap);
	term_print_safe(out, text);
}

bool term_print_file(FILE *out, const struct buf *text)
{
	auto_wipe struct buf safe = BUF_INIT;

	if (isatty(fileno(out)))
		safe_add(&safe, buf_str(text), text->len, "\n\t");
	else
		buf_add(&safe, buf_str(text), text->len);
	return fwrite(buf_str(&safe), 1, safe.len, out) == safe.len;
}

#include "base/strs.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/buf.h"

/* Takes ownership of s. */
static void push(struct strs *l, char *s)
{
	if ((l->n & (l->n + 1)) == 0) /* full at 0, 1, 3, 7, ..., including the final NULL */
		l->v = MUST(realloc(l->v, 2 * (l->n + 1) * sizeof(*l->v)));
	l->v[l->n++] = s;
	l->v[l->n] = NULL;
}

void strs_add(struct strs *l, const char *s)
{
	push(l, MUST(strdup(s)));
}

void strs_add_all(struct strs *l, const struct strs *more)
{
	for (size_t i = 0; i < more->n; i++)
		strs_add(l, more->v[i]);
}

void strs_printf(struct strs *l, const char *fmt, ...)
{
	va_list ap;
	char *s;

	va_start(ap, fmt);
	s = buf_vtext(fmt, ap);
	va_end(ap);
	push(l, s);
}

bool strs_has(const struct strs *l, const char *s)
{
	for (size_t i = 0; i < l->n; i++)
		if (!strcmp(l->v[i], s))
			return true;
	return false;
}

char *strs_join(const struct strs *l, const char *separator)
{
	struct buf b = BUF_INIT;

	for (size_t i = 0; i < l->n; i++) {
		buf_puts(&b, i ? separator : "");
		buf_puts(&b, l->v[i]);
	}
	return buf_detach(&b);
}

char *strs_choices(const struct strs *l)
{
	struct buf b = BUF_INIT;

	for (size_t i = 0; i < l->n; i++)
		buf_printf(&b, "%s%s", !i ? "" : i + 1 < l->n ? ", " : " or ", l->v[i]);
	return buf_detach(&b);
}

void strs_release(struct strs *l)
{
	for (size_t i = 0; i < l->n; i++)
		free(l->v[i]);
	free(l->v);
	*l = (struct strs)STRS_INIT;
}

char *strs_copy(const char *s)
{
	return MUST(strdup(s));
}

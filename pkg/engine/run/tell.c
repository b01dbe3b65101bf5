/* What steps say while they run. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/diff.h"
#include "base/mask.h"
#include "run/event.h"

static void tell_text(const struct node *n, enum run_event_type type, const char *fmt, va_list ap)
{
	auto_free char *text = NULL;
	size_t len;

	text = buf_vtext(fmt, ap);
	len = strlen(text);
	if (len && text[len - 1] == '\n') /* as a command's output has it */
		text[len - 1] = '\0';
	run_tell(n->run, &(struct run_event){ .type = type, .node = n->name, .text = text });
}

void run_phase(struct run *r, const char *name)
{
	r->engine.phase = name;
	run_tell(r, &(struct run_event){ .type = RUN_PHASE, .text = name });
}

void run_progress(const struct node *n, const char *step, const char *text)
{
	run_tell(n->run,
		 &(struct run_event){
			 .type = RUN_PROGRESS, .node = n->name, .step = step, .text = text });
}

void run_warn(const struct node *n, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	tell_text(n, RUN_WARNING, fmt, ap);
	va_end(ap);
}

void run_note(const struct node *n, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	tell_text(n, RUN_NOTE, fmt, ap);
	va_end(ap);
}

void run_todo(const struct node *n, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	run_vsaw(fmt, ap);
	va_end(ap);
	va_start(ap, fmt);
	if (n->run->dry_run && !n->rehearsing)
		tell_text(n, RUN_NOTE, fmt, ap);
	va_end(ap);
}

void run_show(struct node *n, void (*show)(struct node *n))
{
	if (n->run->dry_run && !n->rehearsing)
		show(n);
}

static void add_masked(struct buf *out, const struct buf *in)
{
	buf_add(out, in->data ? in->data : "", in->len);
	mask_secrets(out->data);
}

void run_todo_file(const struct node *n, const char *path, const struct buf *old,
		   const struct buf *new)
{
	auto_wipe struct buf a = BUF_INIT, b = BUF_INIT;
	auto_buf struct buf diff = BUF_INIT;
	auto_err struct err err = ERR_INIT;
	auto_free char *name = NULL;

	if (old->len == new->len && !memcmp(buf_str(old), buf_str(new), old->len))
		return;
	run_saw("%s differs", path);
	if (!n->run->dry_run)
		return;
	name = n->name ? buf_text("%s:%s", n->name, path) : strs_copy(path);
	add_masked(&a, old);
	add_masked(&b, new);
	if (diff_unified(name, &a, &b, 3, &diff, &err) < 0)
		run_warn(n, "%s: cannot show the difference: %s", path, err.msg);
	else if (diff.len)
		run_tell(n->run, &(struct run_event){ .type = RUN_DIFF,
						      .node = n->name,
						      .text = buf_str(&diff),
						      .more = old->len ? NULL : path });
	else
		run_note(n, "%s: only a secret differs", path);
}

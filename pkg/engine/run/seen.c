#include "run/seen.h"

#include <stdio.h>
#include <string.h>

#include "base/mask.h"
#include "run/run.h"

#define FIRST_MS 2000 /* most waits are over by then */
#define AGAIN_MS 10000

static thread_local struct {
	struct run_watched in;
	char text[600];
	int64_t show_ms; /* when a wait reports it next; 0 before the first pause */
} seen;

struct run_watched run_watch(struct run_watched now)
{
	struct run_watched before = seen.in;

	seen.in = now;
	*seen.text = '\0';
	seen.show_ms = 0;
	return before;
}

void run_vsaw(const char *fmt, va_list ap)
{
	auto_free char *whole = buf_vtext(fmt, ap);

	mask_secrets(whole); /* half a secret would not be recognized */
	snprintf(seen.text, sizeof(seen.text), "%.*s", (int)strcspn(whole, "\n"), whole);
}

void run_saw(const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	run_vsaw(fmt, ap);
	va_end(ap);
}

int run_done_if(bool is_done, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	if (!is_done)
		run_vsaw(fmt, ap);
	va_end(ap);
	return is_done;
}

void run_show_seen(const struct run *r)
{
	if (!seen.show_ms)
		seen.show_ms = clock_ms() + FIRST_MS;
	if (!*seen.text || clock_ms() < seen.show_ms)
		return;
	seen.show_ms = clock_ms() + AGAIN_MS;
	run_progress(seen.in.node ? seen.in.node : &r->all, seen.in.step ? seen.in.step : "waiting",
		     seen.text);
}

void run_add_seen(struct err *err)
{
	int reason = (int)strcspn(err->msg, ";");
	const char *label = strncmp(seen.text, "would ", 6) ? "last seen:" : "hactl still";
	char *msg;

	if (strstr(err->msg, seen.text))
		return;
	msg = buf_text("%.*s (%s %s)%s", reason, err->msg, label, seen.text, err->msg + reason);
	free(err->msg);
	err->msg = msg;
}

#include "run/verdict.h"

#include <errno.h>
#include <stdarg.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/secret_file.h"

#define FINDINGS_MAX 100

void verdict_release(struct verdict *v)
{
	strs_release(&v->errors);
	strs_release(&v->warnings);
}

void verdict_add(struct verdict *v, bool is_error, const char *fmt, ...)
{
	struct strs *list = is_error ? &v->errors : &v->warnings;
	auto_free char *text = NULL;
	va_list ap;

	if (list->n > FINDINGS_MAX)
		return;
	va_start(ap, fmt);
	text = buf_vtext(fmt, ap);
	va_end(ap);
	if (!is_error)
		text[strcspn(text, "\n")] = '\0'; /* only an error quotes its line */
	if (!strs_has(list, text))
		strs_add(list, text);
	if (list->n == FINDINGS_MAX)
		strs_printf(list, "too many %s; there may be more",
			    is_error ? "errors" : "warnings");
}

void verdict_take(struct verdict *v, bool is_error, struct err *why)
{
	verdict_add(v, is_error, "%s", why->msg);
	err_clear(why);
}

bool verdict_can_read(struct verdict *v, bool is_needed, const char *field, const char *path)
{
	struct stat st;

	if (!path || !strcmp(path, "-") || !strcmp(path, "/dev/stdin"))
		return false;
	if (stat(path, &st) == 0 && access(path, R_OK) == 0) {
		if (!S_ISDIR(st.st_mode))
			return !S_ISFIFO(st.st_mode);
		errno = EISDIR;
	}
	verdict_add(v, is_needed, "%s: cannot read '%s': %s; check the path", field, path,
		    strerror(errno));
	return false;
}

bool verdict_read(struct verdict *v, bool is_needed, const char *field, const char *path,
		  size_t max, struct buf *text)
{
	auto_err struct err why = ERR_INIT;

	if (!verdict_can_read(v, is_needed, field, path))
		return false;
	if (file_read(path, max, text, &why) == 0)
		return true;
	verdict_add(v, is_needed, "%s: %s", field, why.msg);
	return false;
}

static bool warn_of_stray(struct verdict *v, const char *field, const char *path, const char *part,
			  const char *text, size_t len)
{
	const char *stray = secret_file_find_stray(text, len);

	if (stray)
		verdict_add(v, false,
			    "%s: the %s in '%s' has %s, which counts as part of it; remove that "
			    "unless it is intended",
			    field, part, path, stray);
	return stray;
}

void verdict_check_login(struct verdict *v, bool is_needed, const char *field, const char *path)
{
	auto_wipe struct buf login = BUF_INIT;
	auto_err struct err why = ERR_INIT;

	if (!verdict_can_read(v, is_needed && !v->is_imagined, field, path))
		return;
	if (inventory_read_login(field, path, &login, &why) < 0) {
		verdict_take(v, is_needed, &why);
		return;
	}
	size_t user = strcspn(login.data, ":");

	if (!warn_of_stray(v, field, path, "user name", login.data, user) &&
	    !warn_of_stray(v, field, path, "password", login.data + user + 1, login.len - user - 1))
		warn_of_stray(v, field, path, "line", login.data, login.len);
}

void verdict_check_password(struct verdict *v, const char *field, const char *path)
{
	auto_secret_file struct secret_file f = { 0 };
	auto_err struct err why = ERR_INIT;
	struct stat st;

	/* Reading a terminal would wait for the user. */
	if (!verdict_can_read(v, false, field, path) || stat(path, &st) < 0 || !S_ISREG(st.st_mode))
		return;
	if (secret_file_read_password(path, &f, &why) < 0)
		verdict_add(v, false, "%s: %s", field, why.msg);
	else
		warn_of_stray(v, field, path, "password", f.line.data, f.line.len);
}

#include "remote/frame.h"

#include <ctype.h>
#include <string.h>

#include "base/safe.h"
#include "pki/pki.h"

/* Longer lines are passed on in pieces. */
#define MAX_LINE 65536

int frame_init(struct frame *f, struct err *err)
{
	return pki_random_text(f->nonce, sizeof(f->nonce) - 1, err);
}

void frame_last_lines(const struct buf *text, struct buf *out)
{
	const char *s = buf_str(text), *end = s + text->len, *at;
	int lines = 0;

	while (end > s && isspace((unsigned char)end[-1]))
		end--;
	for (at = end; at > s && end - at < 400; at--)
		if (at[-1] == '\n' && ++lines == 3)
			break;
	while (at < end && isspace((unsigned char)*at))
		at++;
	for (const char *line_end; at < end; at = line_end) {
		line_end = at + strcspn(at, "\r\n");
		line_end = line_end < end ? line_end : end;
		safe_add(out, at, (size_t)(line_end - at), "");
		if (line_end < end)
			buf_puts(out, *line_end == '\n' ? "; " : "");
		line_end += line_end < end;
	}
}

#define SUDO_REFUSED "the user may not use sudo; add the user to sudoers, or log in as root"
#define SUDO_WRONG "wrong sudo password; check that it is the user's password on this node"
#define SUDO_PASSWORD \
	"sudo needs a password; set ssh.sudoPasswordFile, allow the user NOPASSWD in sudoers, " \
	"or log in as root"
#define DOAS_PASSWORD \
	"doas can ask for a password only on a terminal; allow the user 'nopass' in doas.conf, " \
	"or log in as root"

/* Messages of sudo, doas, templates/remote/remote-root.sh and login shells. The first match counts.
 */
static const struct refusal {
	const char *said, *means;
} refusals[] = {
	{ "must have a tty", "sudo needs a terminal; remove 'requiretty' for the user from "
			     "sudoers, or log in as root" },
	{ "not in the sudoers", SUDO_REFUSED },
	{ "not allowed to execute",
	  "sudo does not allow the user to run 'sh'; change sudoers, or log in as root" },
	{ "may not run sudo", SUDO_REFUSED },
	{ "I'm afraid I can't do that", SUDO_REFUSED }, /* sudo-rs */
	{ "password is expired", "sudo refuses the user because the password or account has "
				 "expired; log in by hand and renew it" },
	{ "is your account locked",
	  "sudo refuses the user because the account is locked; unlock it, or log in as root" },
	{ "incorrect password attempt", SUDO_WRONG },
	{ "Authentication failed, try again", SUDO_WRONG }, /* sudo-rs */
	{ "incorrect authentication attempt", SUDO_WRONG }, /* sudo-rs */
	{ "a password is required", SUDO_PASSWORD },
	{ "interactive authentication is required", SUDO_PASSWORD }, /* sudo-rs */
	{ "sudo: not found", "sudo is not installed; install it, or log in as root" },
	{ "doas: not found", "doas is not installed; install it, or log in as root" },
	{ "neither sudo nor doas", "the user is not root, and neither sudo nor doas is installed; "
				   "install sudo, or log in as root" },
	{ "doas: Authorization required", DOAS_PASSWORD },
	{ "doas: Authentication required", DOAS_PASSWORD }, /* opendoas 6.8 */
	{ "doas: Operation not permitted", "doas does not allow the user to become root; add the "
					   "user to doas.conf, or log in as root" },
	{ "doas is not enabled", "doas has no configuration; create doas.conf, or log in as root" },
	{ "account is currently not available",
	  "the user may not log in (the shell is nologin); use another user, or change the shell" },
	{ "allows sftp connections only", "the user may only use SFTP; remove ForceCommand for the "
					  "user in sshd_config, or use another user" },
	{ "password has expired", "the user's password has expired; log in by hand and change it" },
};

bool frame_has_wrong_password(const struct remote_result *res)
{
	for (size_t i = 0; i < countof(refusals); i++)
		if (!strcmp(refusals[i].means, SUDO_WRONG) &&
		    strstr(buf_str(&res->err), refusals[i].said))
			return true;
	return false;
}

static int explain_no_start(const struct remote_result *res, struct err *err)
{
	auto_buf struct buf said = BUF_INIT;

	frame_last_lines(res->err.len ? &res->err : &res->out, &said);
	for (size_t i = 0; i < countof(refusals); i++)
		if (strstr(buf_str(&said), refusals[i].said))
			return err_set(err, ERR_CONNECT, "%s (node: '%s')", refusals[i].means,
				       buf_str(&said));
	if (!said.len)
		return err_set(err, ERR_CONNECT,
			       "cannot run commands: the login ended with status %d and no output; "
			       "check the user's shell, and ForceCommand in sshd_config",
			       res->status);
	return err_set(err, ERR_CONNECT,
		       "cannot run commands: status %d and '%s' instead of a shell; check the "
		       "user's shell, and ForceCommand in sshd_config",
		       res->status, buf_str(&said));
}

bool frame_contains(const struct frame *f, const struct remote_result *res, const char *word)
{
	auto_buf struct buf line = BUF_INIT;

	buf_printf(&line, "\n%s:%s\n", f->nonce, word);
	return memmem(buf_str(&res->out), res->out.len, line.data, line.len);
}

static int explain_no_end(const struct remote_result *res, struct err *err)
{
	auto_buf struct buf said = BUF_INIT;

	frame_last_lines(&res->err, &said);
	return err_set(err, ERR_REMOTE,
		       "the shell ended before its script, with status %d%s%s%s; it may have been "
		       "killed, or the node may be out of memory",
		       res->status, said.len ? " and '" : "", buf_str(&said), said.len ? "'" : "");
}

static void cut(struct buf *b, size_t from, size_t len)
{
	memmove(b->data, b->data + from, len);
	b->len = len;
	b->data[len] = '\0';
}

/* Removes everything up to the first nonce and from the last one on. Sets *trailer to the status
 * after the last nonce, or -1. Returns false if there is no nonce. */
static bool strip_stream(const struct frame *f, struct buf *b, int *trailer)
{
	auto_buf struct buf start = BUF_INIT, end = BUF_INIT;
	const char *at, *from, *last = NULL;

	*trailer = -1;
	buf_printf(&start, "\n%s\n", f->nonce);
	buf_printf(&end, "\n%s ", f->nonce);
	at = memmem(buf_str(b), b->len, start.data, start.len);
	if (!at)
		return false;
	from = at + start.len;
	for (at = from; (at = memmem(at, (size_t)(b->data + b->len - at), end.data, end.len)); at++)
		last = at;
	if (last)
		*trailer = atoi(last + end.len);
	cut(b, (size_t)(from - b->data), (size_t)((last ? last : b->data + b->len) - from));
	return true;
}

int frame_strip(const struct frame *f, struct remote_result *res, struct err *err)
{
	int trailer, ignored;

	if (!strip_stream(f, &res->out, &trailer))
		return explain_no_start(res, err);
	strip_stream(f, &res->err, &ignored);
	if (trailer < 0)
		return explain_no_end(res, err);
	res->status = trailer;
	return 0;
}

static void end_line(struct frame_lines *l, struct frame_stream *s, int fd)
{
	const char *line = buf_str(&s->line);
	size_t n = strlen(l->frame->nonce);
	bool is_nonce = !strncmp(line, l->frame->nonce, n);

	if (is_nonce) {
		s->begun = !line[n];
		s->blank = false;
	} else if (s->begun) {
		if (s->blank)
			l->on_line(l->ctx, fd, "", 0);
		s->blank = !s->line.len;
		if (!s->blank)
			l->on_line(l->ctx, fd, line, s->line.len);
	}
	buf_clear(&s->line);
}

void frame_output(void *ctx, int fd, const char *data, size_t len)
{
	struct frame_lines *l = ctx;
	struct frame_stream *s = &l->streams[fd == 2];
	const char *end = data + len, *newline;

	for (; data < end; data = newline + 1) {
		newline = memchr(data, '\n', (size_t)(end - data));
		buf_add(&s->line, data, (size_t)((newline ? newline : end) - data));
		if (newline || s->line.len > MAX_LINE)
			end_line(l, s, fd);
		if (!newline)
			break;
	}
}

void frame_lines_release(struct frame_lines *l)
{
	buf_wipe(&l->streams[0].line);
	buf_wipe(&l->streams[1].line);
}

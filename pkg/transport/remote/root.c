#include "remote/root.h"

#include <string.h>

#include "tmpl/tmpl.h"

/* sudo-rs 0.2.5 reads up to this many bytes at once, and drops what follows the password. */
#define READ_AHEAD 8192

static const struct {
	const char *word;   /* printed by templates/remote/remote-root.sh */
	const char *prefix; /* goes before the shell that must be root */
} ways[] = {
	[REMOTE_PLAIN] = { "root", "" },
	[REMOTE_SUDO] = { "sudo", "sudo -n " },
	/* -k: with a cached login, sudo would leave the password to the script */
	[REMOTE_SUDO_PASSWORD] = { "password", "sudo -k -S -p '' " },
	[REMOTE_DOAS] = { "doas", "doas -n " },
};

void remote_release(struct remote *r)
{
	buf_wipe(&r->taken);
}

/* A shell may read more of stdin than it runs, so data cannot follow a script for `sh -s`. dd reads
 * exactly the script. All login shells, including csh and fish, parse this command the same way.
 * Without fullblock support, dd fails before it reads anything. The fallback reads single bytes,
 * which costs as much as starting three processes. padded: a line comes before the script. */
static void add_eval(struct buf *command, size_t len, bool padded)
{
	buf_printf(command,
		   "sh -c '%shactl=$(dd bs=%zu count=1 iflag=fullblock 2>/dev/null) || hactl=$(dd "
		   "bs=1 count=%zu 2>/dev/null); eval \"$hactl\"'",
		   padded ? "read -r hactl; " : "", len, len);
}

/* Adds the line that sudo -S reads, as many times as needed, and then a line of spaces for it to
 * drop. password may be NULL. */
static void add_password(struct buf *input, const struct buf *password, int times)
{
	if (!password)
		return;
	while (times--) {
		buf_add(input, buf_str(password), password->len);
		buf_puts(input, "\n");
	}
	buf_printf(input, "%*s\n", READ_AHEAD, "");
}

/* password: the one to try, or NULL. */
static void compose_search(const struct remote *r, const struct frame *f,
			   const struct buf *password, size_t script_len, struct buf *command,
			   struct buf *input)
{
	static const char *const hows[] = {
		[REMOTE_ROOT_NONE] = "none",
		[REMOTE_ROOT_AUTO] = "auto",
		[REMOTE_ROOT_SUDO] = "sudo",
		[REMOTE_ROOT_DOAS] = "doas",
	};
	auto_buf struct buf search = BUF_INIT;

	buf_printf(&search, "hactl_nonce=%s hactl_how=%s hactl_password=%zu hactl_script=%zu\n%s",
		   f->nonce, hows[r->root], password ? password->len + 1 : 0, script_len,
		   tmpl_text("remote-root.sh"));
	buf_puts(command, "exec ");
	add_eval(command, search.len, false);
	buf_puts(input, buf_str(&search));
	add_password(input, password, 2);
}

static void compose_known(const struct remote *r, size_t script_len, struct buf *command,
			  struct buf *input)
{
	const struct buf *password = r->way == REMOTE_SUDO_PASSWORD ? &r->taken : NULL;

	buf_printf(command, "exec %s", ways[r->way].prefix);
	if (script_len)
		add_eval(command, script_len, password);
	else
		buf_puts(command, "sh -s");
	add_password(input, password, 1);
}

/* Returns 1 if sudo needs a password, or 0 if the command ran (frame_strip checks its output). */
static int attempt(struct remote *r, const struct frame *f, struct remote_exec *e,
		   const struct buf *body, size_t script_len, const struct buf *password,
		   struct remote_result *res, struct err *err)
{
	auto_buf struct buf command = BUF_INIT;
	auto_wipe struct buf input = BUF_INIT;

	buf_reserve(&input, body->len + strlen(tmpl_text("remote-root.sh")) + 256 + READ_AHEAD +
				    2 * (password ? password->len + 1 : 0) + r->taken.len + 1);
	if (r->way == REMOTE_UNKNOWN)
		compose_search(r, f, password, script_len, &command, &input);
	else
		compose_known(r, script_len, &command, &input);
	buf_add(&input, buf_str(body), body->len);
	e->command = buf_str(&command);
	e->input = input.data;
	e->input_len = input.len;
	remote_result_release(res);
	if (r->ops->exec(r, e, res, err) < 0)
		return -1;
	if (r->way != REMOTE_UNKNOWN)
		return 0;
	for (enum remote_way way = REMOTE_PLAIN; way <= REMOTE_DOAS; way++)
		if ((way == REMOTE_SUDO_PASSWORD) == !!password &&
		    frame_contains(f, res, ways[way].word))
			r->way = way;
	return r->way == REMOTE_UNKNOWN && frame_contains(f, res, "password");
}

/* Tries one password. Sets *again if it was refused and another one may be right. */
static int try_password(struct remote *r, const struct frame *f, struct remote_exec *e,
			const struct buf *body, size_t script_len, struct remote_result *res,
			bool *again, struct err *err)
{
	auto_wipe struct buf password = BUF_INIT;
	int rc;

	res->refused = true; /* until an attempt replaces it */
	if (r->password->get(r->password->ctx, &password, err) < 0)
		return err_wrap(err, "sudo needs a password");
	if (memchr(buf_str(&password), '\n', password.len))
		rc = err_set(err, ERR_FAILED, "the sudo password must be a single line");
	else
		rc = attempt(r, f, e, body, script_len, &password, res, err);
	if (rc >= 0 && r->way == REMOTE_SUDO_PASSWORD) {
		r->taken = password;
		password = (struct buf)BUF_INIT;
	}
	*again = rc >= 0 && r->way == REMOTE_UNKNOWN && frame_has_wrong_password(res);
	r->password->settle(r->password->ctx, r->way == REMOTE_SUDO_PASSWORD);
	return rc < 0 ? -1 : 0;
}

int root_exec(struct remote *r, const struct frame *f, struct remote_exec *e,
	      const struct buf *body, size_t script_len, struct remote_result *res, struct err *err)
{
	bool again;
	int rc;

	if (r->root == REMOTE_ROOT_NONE)
		r->way = REMOTE_PLAIN;
	rc = attempt(r, f, e, body, script_len, NULL, res, err);
	for (again = rc == 1 && r->password; again && rc >= 0;)
		rc = try_password(r, f, e, body, script_len, res, &again, err);
	if (rc >= 0) {
		rc = frame_strip(f, res, err);
		res->refused = rc < 0 && err->kind == ERR_CONNECT;
		return rc;
	}
	auto_err struct err ignored = ERR_INIT;
	(void)!frame_strip(f, res, &ignored); /* the caller may show what came in time */
	return -1;
}

int root_hold(struct remote *r, struct remote_exec *e, const struct buf *script,
	      struct remote_result *res, struct err *err)
{
	auto_buf struct buf command = BUF_INIT;
	auto_wipe struct buf input = BUF_INIT;

	buf_reserve(&input, script->len + r->taken.len + READ_AHEAD + 3);
	compose_known(r, script->len, &command, &input);
	buf_add(&input, buf_str(script), script->len);
	e->command = buf_str(&command);
	e->input = input.data;
	e->input_len = input.len;
	return r->ops->hold(r, e, res, err);
}

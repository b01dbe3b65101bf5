#include "remote/remote.h"

#include <ctype.h>
#include <string.h>

#include "base/clock.h"
#include "base/safe.h"
#include "remote/hold.h"
#include "remote/log.h"
#include "remote/root.h"
#include "tmpl/tmpl.h"

#define DEFAULT_TIMEOUT_MS 60000
#define DEFAULT_MAX_OUTPUT (1 << 20)
/* For the frame, and for what a login shell prints before it. */
#define NOISE 16384
/* hactl's own timeout must come first, because its error explains what happened. */
#define LIMIT_MARGIN_S 15

static _Atomic bool interrupted;

void remote_interrupt(bool on)
{
	interrupted = on;
}

bool remote_interrupted(void)
{
	return interrupted;
}

void remote_quote(struct buf *b, const char *s)
{
	buf_puts(b, "'");
	for (const char *quote; (quote = strchr(s, '\'')); s = quote + 1) {
		buf_add(b, s, (size_t)(quote - s));
		buf_puts(b, "'\\''");
	}
	buf_puts(b, s);
	buf_puts(b, "'");
}

/* Every distribution for Kubernetes has bash, but not nc or socat. The command ends when either
 * side has. */
char *remote_relay(const char *host, int port)
{
	struct buf b = BUF_INIT;

	buf_puts(&b, "exec bash -c 'exec 2>/dev/null 3<>\"/dev/tcp/$0/$1\" || exit; cat <&3 & cat "
		     "<&0 >&3 & wait -n; kill $(jobs -p)' ");
	remote_quote(&b, host);
	buf_printf(&b, " %d", port);
	return buf_detach(&b);
}

void remote_result_release(struct remote_result *res)
{
	buf_wipe(&res->out);
	buf_wipe(&res->err);
	res->status = -1;
	res->heard_ms = 0;
	res->late = REMOTE_IN_TIME;
	res->refused = false;
}

void remote_close(struct remote *r)
{
	if (r)
		r->ops->close(r);
}

static void grow_wiped(struct buf *b, size_t need)
{
	struct buf bigger = BUF_INIT;

	buf_reserve(&bigger, need > 2 * b->cap ? need : 2 * b->cap);
	buf_add(&bigger, buf_str(b), b->len);
	buf_wipe(b);
	*b = bigger;
}

/* Detects cloud-init's answer to root logins: "Please login as the user ...". Without this, hactl
 * would wait 10 s for the session to end. A frame never starts like that. */
static int check_redirection(const struct buf *said, struct err *err)
{
	const char *text = buf_str(said), *user;
	auto_buf struct buf name = BUF_INIT;

	if (strncmp(text, "Please log", 10) || said->len > 1000 ||
	    !strstr(text, "rather than the user"))
		return 0;
	user = text + strcspn(text, "\"");
	user += *user == '"';
	safe_add(&name, user, strcspn(user, "\"\r\n"), "");
	return err_set(err, ERR_CONNECT,
		       "the node accepts only another user; set ssh.user to '%s' in hactl.yaml",
		       buf_str(&name));
}

int remote_collect(const struct remote_exec *e, struct remote_result *res, int fd, const char *data,
		   size_t len, struct err *err)
{
	struct buf *b = fd == 1 ? &res->out : &res->err;

	res->heard_ms = clock_ms();
	if (len > e->max_output - b->len)
		return err_set(err, ERR_REMOTE, "more than %zu bytes on standard %s", e->max_output,
			       fd == 1 ? "output" : "error");
	if (b->len + len + 1 > b->cap)
		grow_wiped(b, b->len + len + 1);
	buf_add(b, data, len);
	if (e->on_output)
		e->on_output(e->ctx, fd, data, len);
	res->refused = check_redirection(b, err) < 0;
	return res->refused ? -1 : 0;
}

struct remote_input remote_input_of(const struct remote_exec *e)
{
	return (struct remote_input){ e->input, e->input_len, e->more };
}

void remote_advance(const struct remote_exec *e, struct remote_result *res, struct remote_input *in,
		    size_t sent)
{
	in->data += sent;
	in->left -= sent;
	if (in->left || !in->has_more)
		return;
	in->left = e->more(e->ctx, &in->data);
	in->has_more = in->left;
	res->heard_ms = clock_ms();
}

int64_t remote_deadline(const struct remote_exec *e, struct remote_result *res, int64_t deadline_ms)
{
	if (!e->silence_ms)
		return deadline_ms;
	if (!res->heard_ms)
		res->heard_ms = clock_ms();
	if (res->heard_ms + e->silence_ms < deadline_ms)
		return res->heard_ms + e->silence_ms;
	return deadline_ms;
}

int remote_timed_out(const struct remote_exec *e, struct remote_result *res, const char *name,
		     const char *fate, struct err *err)
{
	bool silent = e->silence_ms && res->heard_ms && clock_ms() - res->heard_ms >= e->silence_ms;

	res->late = silent ? REMOTE_TOO_SILENT : REMOTE_TOO_LONG;
	if (silent)
		return err_set(err, ERR_REMOTE, "%sa command printed nothing for %d s; it %s", name,
			       e->silence_ms / 1000, fate);
	return err_set(err, ERR_REMOTE,
		       "%sa command did not finish within %d s; it may be waiting for input, or a "
		       "background process may hold its output open; it %s",
		       name, e->timeout_ms / 1000, fate);
}

static size_t quoted_size(const char *s)
{
	size_t n = strlen(s) + 2;

	for (; (s = strchr(s, '\'')); s++)
		n += 3;
	return n;
}

static bool is_shell_name(const char *s)
{
	if (!isalpha((unsigned char)*s) && *s != '_')
		return false;
	while (isalnum((unsigned char)*s) || *s == '_')
		s++;
	return !*s;
}

/* Writes the variables and the script. Reserves the size first: variables may be secrets. */
static int add_variables(const struct remote_cmd *cmd, struct buf *script, struct err *err)
{
	size_t size = strlen(cmd->script) + 1;

	for (const struct remote_var *v = cmd->vars; v && v->name; v++)
		size += strlen(v->name) + quoted_size(v->value) + 2;
	buf_reserve(script, size);
	for (const struct remote_var *v = cmd->vars; v && v->name; v++) {
		if (!is_shell_name(v->name))
			return err_set(err, ERR_FAILED, "'%s' is not a valid shell variable name",
				       v->name);
		buf_printf(script, "%s=", v->name);
		remote_quote(script, v->value);
		buf_puts(script, "\n");
	}
	buf_puts(script, cmd->script);
	return 0;
}

/* Limits the script's time in seconds, in case hactl's own timeout does not reach the machine. */
static void add_limit(const struct remote_cmd *cmd, int timeout_ms, struct buf *input)
{
	buf_puts(input, "hactl_limit=");
	if (!cmd->survives)
		buf_printf(input, "%d", timeout_ms ? timeout_ms / 1000 + LIMIT_MARGIN_S : 0);
	buf_puts(input, "\n");
}

static void add_preamble(const struct remote *r, struct buf *out)
{
	if (!r->direct || !r->direct->len)
		return;
	buf_puts(out, "hactl_direct=");
	remote_quote(out, r->direct->data);
	buf_printf(out, "\n%s", tmpl_text("no-proxy.sh"));
}

static int compose(const struct remote *r, const struct frame *f, const struct remote_cmd *cmd,
		   int timeout_ms, struct buf *input, struct err *err)
{
	const char *runner = tmpl_text("remote-run.sh");
	auto_buf struct buf preamble = BUF_INIT;
	auto_wipe struct buf script = BUF_INIT;

	if (add_variables(cmd, &script, err) < 0)
		return -1;
	add_preamble(r, &preamble);
	buf_reserve(input, quoted_size(buf_str(&script)) + preamble.len + strlen(runner) + 200);
	buf_printf(input, "hactl_nonce=%s\nhactl_script=", f->nonce);
	remote_quote(input, buf_str(&script));
	buf_puts(input, remote_is_local(r) ? "\nhactl_nice=\n" : "\nhactl_nice=yes\n");
	add_limit(cmd, timeout_ms, input);
	buf_puts(input, buf_str(&preamble));
	buf_puts(input, runner);
	return 0;
}

static int timeout_of(const struct remote_cmd *cmd)
{
	if (cmd->timeout_ms == REMOTE_NO_TIMEOUT)
		return 0;
	return cmd->timeout_ms ? cmd->timeout_ms : DEFAULT_TIMEOUT_MS;
}

static int run(struct remote *r, const struct remote_cmd *cmd, struct remote_result *res,
	       struct err *err)
{
	struct frame frame;
	struct frame_lines lines = { &frame,
				     cmd->on_line,
				     cmd->ctx,
				     { { BUF_INIT, false, false }, { BUF_INIT, false, false } } };
	auto_wipe struct buf input = BUF_INIT;
	struct remote_exec e = {
		.timeout_ms = timeout_of(cmd),
		.silence_ms = cmd->silence_ms,
		.hold_input = !cmd->survives,
		.survives = cmd->survives,
		.max_output = (cmd->max_output ? cmd->max_output : DEFAULT_MAX_OUTPUT) + NOISE,
		.on_output = cmd->on_line ? frame_output : NULL,
		.ctx = &lines,
	};
	int rc;

	if (frame_init(&frame, err) < 0 || compose(r, &frame, cmd, e.timeout_ms, &input, err) < 0)
		return -1;
	rc = root_exec(r, &frame, &e, &input, 0, res, err);
	frame_lines_release(&lines);
	return rc;
}

int remote_run(struct remote *r, const struct remote_cmd *cmd, struct remote_result *res,
	       struct err *err)
{
	auto_buf struct buf name = BUF_INIT;
	struct log_call call;

	if (!r)
		return err_set(err, ERR_CONNECT, "the SSH connection is closed");
	log_name(cmd, &name);
	log_begin(&call, r, buf_str(&name), cmd);
	return log_end(&call, run(r, cmd, res, err), res, err);
}

/* The output shows how far a script came. */
static int add_last_output(const struct remote_cmd *cmd, const struct remote_result *res,
			   struct err *err)
{
	auto_buf struct buf last = BUF_INIT;

	if (res->late && !cmd->private)
		frame_last_lines(&res->err, &last);
	return last.len ? err_wrap(err, "after '%s'", last.data) : -1;
}

int remote_check(struct remote *r, const struct remote_cmd *cmd, struct remote_result *res,
		 struct err *err)
{
	auto_remote_result struct remote_result unread = REMOTE_RESULT_INIT;
	auto_buf struct buf said = BUF_INIT;

	res = res ? res : &unread;
	if (remote_run(r, cmd, res, err) < 0)
		return add_last_output(cmd, res, err);
	if (!res->status)
		return 0;
	frame_last_lines(res->err.len || cmd->private ? &res->err : &res->out, &said);
	return err_set(err, ERR_REMOTE, "a command failed with status %d%s%s", res->status,
		       said.len ? ": " : "", buf_str(&said));
}

/* The first script finds the way to become root, and this may be the first. */
static int find_way(struct remote *r, struct err *err)
{
	if (r->root == REMOTE_ROOT_NONE)
		r->way = REMOTE_PLAIN;
	if (r->way == REMOTE_UNKNOWN)
		return remote_check(r, &(struct remote_cmd){ .script = ":", .name = "become root" },
				    NULL, err);
	return 0;
}

static int hold(struct remote *r, const struct remote_cmd *cmd, struct remote_result *res,
		struct err *err)
{
	struct frame frame;
	auto_buf struct buf until = BUF_INIT;
	auto_wipe struct buf script = BUF_INIT, whole = BUF_INIT;
	struct remote_exec e = {
		.timeout_ms = timeout_of(cmd),
		.hold_input = true,
		.max_output = NOISE,
	};

	if (!r->ops->hold)
		return err_set(err, ERR_FAILED, "cannot hold a command open on this machine");
	if (frame_init(&frame, err) < 0 || find_way(r, err) < 0 ||
	    add_variables(cmd, &script, err) < 0)
		return -1;
	buf_printf(&until, "\n%s held\n", frame.nonce);
	buf_reserve(&whole, script.len + sizeof(frame.nonce) + 32);
	buf_printf(&whole, "hactl_nonce=%s\n", frame.nonce);
	buf_add(&whole, buf_str(&script), script.len);
	e.until = buf_str(&until);
	if (root_hold(r, &e, &whole, res, err) < 0)
		return -1;
	return strstr(buf_str(&res->out), buf_str(&until)) != NULL;
}

int remote_hold(struct remote *r, const struct remote_cmd *cmd, struct remote_result *res,
		struct err *err)
{
	auto_buf struct buf name = BUF_INIT;
	struct log_call call;

	log_name(cmd, &name);
	log_begin(&call, r, buf_str(&name), cmd);
	return log_end(&call, hold(r, cmd, res, err), res, err);
}

int remote_keep_alive(struct remote *r)
{
	return r->ops->beat ? r->ops->beat(r) : -1;
}

void remote_release_hold(struct remote *r)
{
	if (r && r->ops->unhold)
		r->ops->unhold(r);
}

/* Runs commands over an open connection. */
#include <stdio.h>
#include <string.h>

#include "login/login.h"
#include "openssh/way.h"
#include "remote/hold.h"
#include "remote/transport.h"

#define CHECK_MS 5000
#define SSH_FAILED 255 /* also if a signal ended the command */
#define KILLED 128

bool openssh_is_alive(struct remote *r)
{
	const struct way *w = (struct way *)r;
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err ignored = ERR_INIT;
	auto_buf struct buf command = BUF_INIT;
	struct remote_exec e = { .timeout_ms = CHECK_MS, .max_output = 4096 };

	buf_printf(&command, "exec ssh -F '%s/mux' -O check node", w->dir);
	e.command = buf_str(&command);
	return w->life->ops->exec(w->life, &e, &res, &ignored) == 0 && !res.status;
}

/* Returns a copy of e that runs its command over the connection. Borrows the text from command. */
static struct remote_exec over(const struct way *w, const struct remote_exec *e,
			       struct buf *command)
{
	struct remote_exec own = *e;

	buf_printf(command, "exec ssh -F '%s/mux' -T node ", w->dir);
	remote_quote(command, e->command);
	own.command = buf_str(command);
	return own;
}

static int judge_end(struct way *w, struct remote_result *res, int rc, struct err *err)
{
	if (rc < 0)
		return err_wrap(err, "%s", w->name);
	if (res->status != SSH_FAILED)
		return 0;
	res->status = KILLED;
	if (openssh_is_alive(&w->remote))
		return 0;
	return err_set(err, ERR_CONNECT,
		       "%s: lost the connection; check the node, then run hactl again", w->name);
}

static int way_exec(struct remote *r, const struct remote_exec *e, struct remote_result *res,
		    struct err *err)
{
	struct way *w = (struct way *)r;
	auto_buf struct buf command = BUF_INIT;
	const struct remote_exec own = over(w, e, &command);

	return judge_end(w, res, w->life->ops->exec(w->life, &own, res, err), err);
}

static int way_hold(struct remote *r, const struct remote_exec *e, struct remote_result *res,
		    struct err *err)
{
	struct way *w = (struct way *)r;
	auto_buf struct buf command = BUF_INIT;
	const struct remote_exec own = over(w, e, &command);

	return judge_end(w, res, w->held->ops->hold(w->held, &own, res, err), err);
}

static int way_beat(struct remote *r)
{
	return remote_keep_alive(((struct way *)r)->held);
}

static void way_unhold(struct remote *r)
{
	remote_release_hold(((struct way *)r)->held);
}

char *openssh_stream(const struct remote *r, const char *host, int port)
{
	auto_buf struct buf target = BUF_INIT;
	struct buf command = BUF_INIT;

	buf_printf(&target, "[%s]:%d", host, port);
	buf_printf(&command, "ssh -F '%s/mux' -W ", ((const struct way *)r)->dir);
	remote_quote(&command, buf_str(&target));
	buf_puts(&command, " node");
	return buf_detach(&command);
}

static int way_tunnel(struct remote *r, const char *host, int port, int *fd, struct err *err)
{
	auto_free char *forward = openssh_stream(r, host, port), *relay = remote_relay(host, port);
	auto_buf struct buf command = BUF_INIT;

	buf_printf(&command, "%s || ", forward); /* if sshd refuses, nothing was read */
	*fd = remote_stream(
		over((struct way *)r, &(struct remote_exec){ .command = relay }, &command).command,
		NULL, err);
	return *fd < 0 ? -1 : 0;
}

static void way_close(struct remote *r)
{
	struct way *w = (struct way *)r;

	remote_close(w->held);
	remote_close(w->life);
	remote_release(r);
	free(w->name);
	free(w->dir);
	free(w);
}

struct way *way_new(const struct login *l)
{
	static const struct remote_ops ops = { way_exec, way_tunnel, way_hold,
					       way_beat, way_unhold, way_close };
	struct way *w = MUST(calloc(1, sizeof(*w)));

	w->remote = (struct remote){ .ops = &ops,
				     .root = strcmp(l->user, "root") ? REMOTE_ROOT_AUTO :
								       REMOTE_ROOT_NONE };
	w->life = remote_local();
	w->held = remote_local();
	w->name = login_name(l);
	return w;
}

#include "login/public.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/file.h"
#include "pki/pki.h"
#include "remote/transport.h"
#include "login/agent.h"
#include "login/key.h"
#include "login/wire.h"

#define MAX_LINE 16384
#define AGENT_MS 5000

/* ---- finding a key ---- */

static void write_line(const struct buf *blob, const char *comment, struct buf *line)
{
	struct wire w = wire_from(buf_str(blob), blob->len);
	struct wire_string type = wire_string(&w);

	buf_add(line, type.data, type.len);
	buf_puts(line, " ");
	pki_base64_encode(blob->data, blob->len, line);
	if (!strpbrk(comment, "\r\n"))
		buf_printf(line, "%s%s", *comment ? " " : "", comment);
}

/* Copies the line as it is in the file, with the user's comment. */
static int read_pub(const char *path, struct buf *line, struct err *err)
{
	auto_buf struct buf blob = BUF_INIT, text = BUF_INIT;

	if (login_public_load(path, &blob, err) < 0 || file_read(path, MAX_LINE, &text, err) < 0)
		return -1;
	if (login_key_is_certificate(&blob))
		return err_set(err, ERR_FAILED,
			       "'%s' is a certificate; authorized_keys needs a key", path);
	buf_add(line, buf_str(&text), strcspn(buf_str(&text), "\r\n"));
	return 0;
}

static int read_private(const char *path, struct buf *line, struct err *err)
{
	struct login_key key = { 0 };
	int rc = login_key_load(path, &key, err);

	if (rc == 0 && !key.blob.len)
		rc = err_set(err, ERR_FAILED,
			     "'%s' is encrypted and has no .pub file; create it with 'ssh-keygen "
			     "-y -f '%s' >'%s.pub''",
			     path, path, path);
	else if (rc == 0)
		write_line(&key.blob, "", line);
	buf_release(&key.blob);
	return rc;
}

static int read_identity(const char *path, struct buf *line, struct err *err)
{
	auto_free char *file = file_resolve(path, NULL), *pub = NULL;

	pub = buf_text("%s.pub", file);
	if (access(pub, F_OK) == 0)
		return read_pub(pub, line, err);
	return access(file, F_OK) == 0 ? read_private(file, line, err) : 1;
}

static int read_agent(struct buf *line)
{
	auto_err struct err ignored = ERR_INIT;
	struct login_agent agent = LOGIN_AGENT_INIT;
	int rc = 1;

	if (login_agent_open(&agent, NULL, clock_ms() + AGENT_MS, &ignored) == 0)
		for (size_t i = 0; i < agent.n && rc; i++)
			if (!login_key_is_certificate(&agent.keys[i].blob)) {
				write_line(&agent.keys[i].blob, agent.keys[i].comment, line);
				rc = 0;
			}
	login_agent_close(&agent);
	return rc;
}

int login_public_find(const char *identity_file, struct buf *line, struct err *err)
{
	static const char *const usual[] = { "~/.ssh/id_ed25519", "~/.ssh/id_ecdsa",
					     "~/.ssh/id_rsa", NULL };
	int rc;

	if (identity_file)
		return read_identity(identity_file, line, err);
	rc = read_agent(line);
	for (const char *const *path = usual; rc == 1 && *path; path++)
		rc = read_identity(*path, line, err);
	return rc;
}

/* ---- creating a key ---- */

int login_public_generate(const char *path, const char *comment, struct err *err)
{
	auto_free char *file = file_resolve(path, NULL);
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	struct remote *here = remote_local();
	auto_buf struct buf command = BUF_INIT;
	struct remote_exec e = { .max_output = 65536, .timeout_ms = 60000 };
	int rc;

	buf_puts(&command, "exec ssh-keygen -q -t ed25519 -N '' -C ");
	remote_quote(&command, comment);
	buf_puts(&command, " -f ");
	remote_quote(&command, file);
	e.command = buf_str(&command);
	rc = file_make_room(file, err);
	if (!rc)
		rc = here->ops->exec(here, &e, &res, err);
	remote_close(here);
	if (rc || !res.status)
		return rc;
	return err_set(err, ERR_FAILED, "ssh-keygen cannot create '%s': %s%s", path,
		       buf_str(&res.out), buf_str(&res.err));
}

#include "login/login.h"

#include <string.h>

#define DEFAULT_TIMEOUT_MS 10000

char *login_name(const struct login *l)
{
	bool bare = !strchr(l->host, ':');
	struct buf b = BUF_INIT;

	buf_printf(&b, "%s@%s%s%s:%d", l->user, bare ? "" : "[", l->host, bare ? "" : "]",
		   l->port ? l->port : 22);
	return buf_detach(&b);
}

const char *login_role(const struct login *l)
{
	return l->is_bastion ? "bastion" : "node";
}

int login_timeout_ms(const struct login *l)
{
	return l->connect_timeout_ms ? l->connect_timeout_ms : DEFAULT_TIMEOUT_MS;
}

void login_advise(const struct login *l, struct buf *out)
{
	auto_free char *bastion = l->via ? login_name(l->via) : NULL;

	buf_printf(out, "; check that the %s is up, its address is right, and sshd is running",
		   login_role(l));
	if (bastion)
		buf_printf(out,
			   ", as seen from the bastion %s, which must allow forwarding "
			   "(AllowTcpForwarding)",
			   bastion);
}

void login_set_contact(const struct login *l, enum remote_contact contact)
{
	if (l->contact)
		*l->contact = contact;
}

const char *login_setting(const struct login *l, const char *keyword)
{
	size_t n = strlen(keyword);

	for (const char *const *line = l->openssh; line && *line; line++)
		if (!strncmp(*line, keyword, n) && (*line)[n] == ' ')
			return *line + n + 1;
	return NULL;
}

void login_refusal_release(struct login_refusal *r)
{
	buf_release(&r->fingerprint);
	buf_release(&r->line);
	free(r->file);
	free(r->bastion);
	*r = (struct login_refusal){ 0 };
}

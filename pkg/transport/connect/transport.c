#include "connect/transport.h"

#include "openssh/openssh.h"
#include "ssh/ssh.h"

/* Returns true if ssh_config has a setting that only OpenSSH supports. */
static bool needs_openssh(const struct login *l)
{
	static const char *const settings[] = { "addressfamily",   "bindaddress",
						"bindinterface",   "pubkeyacceptedalgorithms",
						"revokedhostkeys", NULL };

	for (const char *const *s = settings; *s; s++)
		if (login_setting(l, *s))
			return true;
	return false;
}

static struct remote *over_either(const struct login *l, struct err *err)
{
	auto_err struct err why = ERR_INIT;
	enum ssh_remedy remedy;
	struct login own = *l;
	struct remote *r = ssh_connect(l, &remedy, &why);

	if (r)
		return r;
	if (remedy == SSH_NONE) {
		err_set(err, why.kind, "%s", why.msg);
		return NULL;
	}
	own.no_keys = remedy == SSH_OPENSSH_PASSWORD;
	return openssh_connect(&own, err);
}

struct remote *transport_connect(struct openssh_bastions *bastions, const struct inv_node *n,
				 const struct login *l, struct err *err)
{
	auto_free char *stream = NULL;
	struct login own = *l;
	enum ssh_remedy ignored;

	if (l->via)
		login_set_contact(l, REMOTE_INDIRECT);
	if (l->via && !(stream = openssh_through(bastions, l, err)))
		return NULL;
	if (stream)
		own.stream = stream;
	if (n->ssh.transport == INV_TRANSPORT_LIBSSH2 && login_setting(&own, "revokedhostkeys")) {
		err_set(err, ERR_CONFIG,
			"only OpenSSH supports RevokedHostKeys in ssh_config; set ssh.transport to "
			"'auto'");
		return NULL;
	}
	if (n->ssh.transport == INV_TRANSPORT_LIBSSH2)
		return ssh_connect(&own, &ignored, err);
	if (n->ssh.transport == INV_TRANSPORT_OPENSSH || needs_openssh(&own))
		return openssh_connect(&own, err);
	return over_either(&own, err);
}

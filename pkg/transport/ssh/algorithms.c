/* Chooses the algorithms to offer. SHA-1 is not in the lists. Servers that support nothing else are
 * left to OpenSSH, which uses it if ssh_config allows it. */
#include <string.h>

#include "ssh/session.h"

/* The algorithms of all libssh2 versions. CTR with plain MACs comes first: the code for the others
 * has had vulnerabilities (CVE-2026-55200) that a server can use before its key is checked. */
static const struct list {
	const char *keyword; /* in ssh_config */
	int methods[2];
	const char *names;
} lists[] = {
	{ "kexalgorithms",
	  { LIBSSH2_METHOD_KEX, -1 },
	  "curve25519-sha256,curve25519-sha256@libssh.org,ecdh-sha2-nistp256,ecdh-sha2-nistp384,"
	  "ecdh-sha2-nistp521,"
	  "diffie-hellman-group-exchange-sha256,diffie-hellman-group16-sha512,"
	  "diffie-hellman-group18-sha512,diffie-hellman-group14-sha256" },
	{ "hostkeyalgorithms",
	  { LIBSSH2_METHOD_HOSTKEY, -1 },
	  "ssh-ed25519,ecdsa-sha2-nistp256,ecdsa-sha2-nistp384,ecdsa-sha2-nistp521,rsa-sha2-512,"
	  "rsa-sha2-256" },
	{ "ciphers",
	  { LIBSSH2_METHOD_CRYPT_CS, LIBSSH2_METHOD_CRYPT_SC },
	  "aes256-ctr,aes192-ctr,aes128-ctr,aes256-gcm@openssh.com,aes128-gcm@openssh.com,"
	  "chacha20-poly1305@openssh.com" },
	{ "macs",
	  { LIBSSH2_METHOD_MAC_CS, LIBSSH2_METHOD_MAC_SC },
	  "hmac-sha2-256,hmac-sha2-512,hmac-sha2-256-etm@openssh.com,"
	  "hmac-sha2-512-etm@openssh.com" },
};

static bool has(const char *list, const char *name)
{
	size_t n = strlen(name);

	for (; *list; list += strcspn(list, ","), list += *list == ',')
		if (strcspn(list, ",") == n && !memcmp(list, name, n))
			return true;
	return false;
}

/* Selects the names that this libssh2 supports. 1.10 could do this itself, but uses memcpy on
 * overlapping memory. */
static void choose(struct ssh_session *s, int method, const char *names, const char *allowed,
		   struct strs *chosen)
{
	auto_free char *copy = MUST(strdup(names));
	const char **known = NULL;
	int n = libssh2_session_supported_algs(s->lib, method, &known);
	char *place;

	for (char *name = strtok_r(copy, ",", &place); name; name = strtok_r(NULL, ",", &place))
		for (int i = 0; i < n; i++)
			if (!strcmp(known[i], name) && (!allowed || has(allowed, name)))
				strs_add(chosen, name);
	if (n > 0)
		libssh2_free(s->lib, known);
}

/* t: of host keys; otherwise NULL. libssh2 1.10 does not know RSA host keys without SHA-1. */
static int prefer(struct ssh_session *s, int method, const char *names, const char *allowed,
		  const struct login_trust *t)
{
	auto_strs struct strs chosen = STRS_INIT;
	auto_free char *text = NULL;

	choose(s, method, names, allowed, &chosen);
	if (!chosen.n || (t && !login_trust_fits(t, chosen.v[0])))
		return -1;
	text = strs_join(&chosen, ",");
	return libssh2_session_method_pref(s->lib, method, text) ? -1 : 0;
}

int ssh_prefer(struct ssh_session *s, const struct login *l, const struct login_trust *t,
	       struct err *err)
{
	for (size_t i = 0; i < countof(lists); i++) {
		const struct list *list = &lists[i];
		const struct login_trust *keys = list->methods[0] == LIBSSH2_METHOD_HOSTKEY ? t :
											      NULL;
		auto_free char *order = keys ? login_trust_order(t, list->names) : NULL;

		for (int j = 0; j < 2 && list->methods[j] >= 0; j++)
			if (prefer(s, list->methods[j], order ? order : list->names,
				   login_setting(l, list->keyword), keys) < 0)
				return err_set(err, ERR_CONNECT,
					       "%s: libssh2 %s has none of the %s that ssh_config "
					       "and known_hosts allow",
					       s->name, libssh2_version(0), list->keyword);
	}
	return 0;
}

#include "connect/connect.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "connect/ask.h"
#include "connect/sudo.h"
#include "connect/transport.h"
#include "connect/way.h"
#include "kube/kube.h"
#include "login/secrets.h"
#include "login/trust.h"
#include "openssh/openssh.h"
#include "ssh/ssh.h"

#define FORGET_MS 10000

int connect_start(struct err *err)
{
	return ssh_init(err) < 0 || kube_init(err) < 0 ? -1 : 0;
}

void connect_init(struct connect *c, bool accept_new_host_keys, bool asks)
{
	*c = (struct connect){ .accept_new_host_keys = accept_new_host_keys,
			       .known_hosts = file_resolve("~/.ssh/known_hosts", NULL),
			       .known = login_known_new(),
			       .confs = openssh_confs_new(),
			       .secrets = asks ? ask_secrets_new() : login_secrets_new(NULL),
			       .bastions = openssh_bastions_new() };
	if (getifaddrs(&c->own) < 0)
		c->own = NULL;
}

void connect_release(struct connect *c)
{
	if (c->own)
		freeifaddrs(c->own);
	free(c->known_hosts);
	openssh_bastions_free(c->bastions);
	login_known_free(c->known);
	openssh_confs_free(c->confs);
	sudo_free(&c->sudo);
	login_secrets_free(c->secrets);
	*c = (struct connect){ 0 };
}

static bool is_address(const struct sockaddr *sa, const char *address)
{
	unsigned char bytes[16];

	if (sa && sa->sa_family == AF_INET && inet_pton(AF_INET, address, bytes) == 1)
		return !memcmp(bytes, &((const struct sockaddr_in *)(const void *)sa)->sin_addr, 4);
	if (sa && sa->sa_family == AF_INET6 && inet_pton(AF_INET6, address, bytes) == 1)
		return !memcmp(bytes, &((const struct sockaddr_in6 *)(const void *)sa)->sin6_addr,
			       16);
	return false;
}

/* A loopback address may be a tunnel to another machine. */
static bool is_this_machine(const struct connect *c, const char *address)
{
	if (!strncmp(address, "127.", 4) || !strcmp(address, "::1"))
		return false;
	for (const struct ifaddrs *i = c->own; i; i = i->ifa_next)
		if (is_address(i->ifa_addr, address))
			return true;
	return false;
}

/* Returns false if SSH goes elsewhere: the node may have the same private address as this
 * machine. */
static bool is_direct(const struct connect *c, const struct inv_node *n, const struct login *l)
{
	return !l->via && !l->stream &&
	       (!strcmp(l->host, n->address) || is_this_machine(c, l->host));
}

struct remote *connect_node(void *ctx, const struct inv_node *n, const char *address,
			    _Atomic enum remote_contact *contact, struct err *err)
{
	return connect_node_as(ctx, n, address, &(struct connect_how){ 0 }, contact, err);
}

const char *connect_hostname(void *ctx, const struct inv_node *n)
{
	struct connect *c = ctx;

	return way_hostname(n, c->confs);
}

bool connect_is_proxied(struct connect *c, const struct inv_node *n)
{
	auto_err struct err ignored = ERR_INIT; /* connecting reports it */
	auto_way struct way way = { 0 };

	return way_init(&way, n, c->confs, &(struct login){ 0 }, &ignored) == 0 &&
	       (way.login.via || way.login.stream);
}

struct remote *connect_node_as(struct connect *c, const struct inv_node *n, const char *address,
			       const struct connect_how *how, _Atomic enum remote_contact *contact,
			       struct err *err)
{
	const char *const usual[] = { c->known_hosts, "/etc/ssh/ssh_known_hosts", NULL };
	const struct login base = {
		.user = how->user,
		.known_hosts = usual,
		.accept_new_host_key = c->accept_new_host_keys,
		.contact = contact,
		.keys_only = how->keys_only,
		.refusal = how->refusal,
		.password_file = n->ssh.password_file,
		.password = n->ssh.password_env ? ask_from_environment(n->ssh.password_env) : NULL,
		.secrets = c->secrets,
		.host_key = n->ssh_host_key,
		.known = c->known,
	};
	auto_way struct way way = { 0 };
	struct remote *r;
	bool here;

	if (way_init(&way, n, c->confs, &base, err) < 0)
		return NULL;
	here = is_direct(c, n, &way.login) && is_this_machine(c, address);
	r = here ? remote_local() : transport_connect(c->bastions, n, &way.login, err);
	if (!r)
		return NULL;
	r->name = n->name;
	r->log = c->log;
	sudo_prepare(r, n, !here && way.login.user ? way.login.user : "this user", c->secrets,
		     &c->sudo);
	return r;
}

static int forget_name(const char *name, const char *file, struct err *err)
{
	auto_buf struct buf script = BUF_INIT;
	struct remote *here = remote_local();
	int rc;

	buf_puts(&script, "ssh-keygen -R ");
	remote_quote(&script, name);
	buf_puts(&script, " -f ");
	remote_quote(&script, file);
	here->root = REMOTE_ROOT_NONE;
	rc = remote_check(here,
			  &(struct remote_cmd){ .script = buf_str(&script),
						.timeout_ms = FORGET_MS },
			  NULL, err);
	remote_close(here);
	return rc;
}

/* ssh-keygen leaves a copy beside the file, which may be in a repository. */
static int forget_in_file(struct connect *c, const char *name, const char *file, struct err *err)
{
	auto_free char *copy = buf_text("%s.old", file);
	bool had_copy = access(copy, F_OK) == 0;
	struct stat before, after;

	if (stat(file, &before) < 0)
		return 0;
	if (forget_name(name, file, err) < 0)
		return -1;
	if (!had_copy)
		unlink(copy);
	if (stat(file, &after) == 0 && after.st_size != before.st_size)
		login_known_count(c->known, file, true);
	return 0;
}

void connect_list_changes(const struct connect *c, struct strs *out)
{
	login_known_list_changes(c->known, out);
}

int connect_forget_key(struct connect *c, const struct inv_node *n, struct err *err)
{
	const char *const usual[] = { c->known_hosts, NULL };
	const struct login base = { .known_hosts = usual, .known = c->known };
	auto_way struct way way = { 0 };
	struct login_trust trust;
	const char *file;
	int rc;

	if (way_init(&way, n, c->confs, &base, err) < 0)
		return -1;
	rc = login_trust_init(&trust, &way.login, err);
	file = way.login.known_hosts[0];
	if (rc == 0 && file)
		rc = forget_in_file(c, trust.names.exact.v[0], file, err);
	login_trust_release(&trust);
	login_known_expire(c->known);
	return rc < 0 ? err_wrap(err, "%s: cannot forget the old host key", n->name) : 0;
}

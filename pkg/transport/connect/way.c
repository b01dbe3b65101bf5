#include "connect/way.h"

#include <arpa/inet.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { MAX_HOPS = 8 };

/* A machine on the way: a bastion or the node itself. ssh_config fills in what is not set. */
struct stop {
	const char *host, *user;
	int port;
	bool bastion;
};

static const char *const *list_of(const struct strs *l)
{
	return l->n ? (const char *const *)l->v : NULL;
}

/* Sets *conf to the ssh_config settings for s. Empty if ssh.config is 'none'. */
static int ask_config(const struct stop *s, const struct inv_ssh *given,
		      struct openssh_confs *confs, const struct openssh_conf **conf,
		      struct err *err)
{
	static const struct openssh_conf nothing;
	const struct openssh_ask ask = { given->config_file, s->host, s->user, s->port };

	*conf = &nothing;
	if (!confs || (given->config_file && !strcmp(given->config_file, "none")))
		return 0;
	*conf = openssh_conf_get(confs, &ask, err);
	return *conf ? 0 : -1;
}

/* Lists the key files. For a node, ssh.identityFile replaces those in ssh_config; for a bastion, it
 * is added to them. */
static const char *const *keys_of(struct way *w, const struct stop *s, const struct inv_ssh *given,
				  const struct openssh_conf *conf)
{
	size_t n = s->bastion || !given->identity_file ? conf->identity_files.n : 0;
	const char **list = MUST(calloc(n + 2, sizeof(*list)));

	w->lists[0] = list;
	for (size_t i = 0; i < n; i++)
		list[i] = conf->identity_files.v[i];
	if (given->identity_file)
		list[n++] = given->identity_file;
	return n ? list : NULL;
}

static const char *const *known_hosts_of(struct way *w, const struct inv_ssh *given,
					 const struct openssh_conf *conf, const struct login *base)
{
	if (!given->known_hosts_file)
		return conf->known_hosts.n ? list_of(&conf->known_hosts) : base->known_hosts;
	w->lists[1] = MUST(calloc(2, sizeof(*w->lists[1])));
	w->lists[1][0] = given->known_hosts_file;
	return w->lists[1];
}

/* Returns the default user on a bastion: as with ssh, the user who runs hactl. */
static const char *own_name(struct way *w)
{
	const char *name = getenv("USER") ? getenv("USER") : getenv("LOGNAME");
	struct passwd pw, *found = NULL;
	char space[4096];

	if (name && *name && *name != '-')
		return name;
	if (getpwuid_r(getuid(), &pw, space, sizeof(space), &found) || !found)
		return "root";
	strs_add(&w->names, pw.pw_name);
	return w->names.v[w->names.n - 1];
}

static void fill(struct way *w, const struct stop *s, const struct inv_ssh *given,
		 const struct openssh_conf *conf, const struct login *base)
{
	bool is_shared = conf->shared_known_hosts && !given->known_hosts_file;
	struct login *o = &w->login;

	*o = *base;
	o->host = conf->hostname ? conf->hostname : s->host;
	o->port = s->port ? s->port : conf->port;
	o->user = s->user ? s->user : conf->user ? conf->user : s->bastion ? own_name(w) : "root";
	o->identity_files = keys_of(w, s, given, conf);
	o->certificate_files = list_of(&conf->certificate_files);
	/* sshd counts each key */
	o->identities_only = conf->identities_only || given->identity_file;
	o->identity_agent = conf->identity_agent;
	o->known_hosts = known_hosts_of(w, given, conf, base);
	if (is_shared)
		o->accept_new_host_key = false; /* the file is not the user's own */
	o->host_key_alias = conf->host_key_alias;
	o->connect_timeout_ms = given->connect_timeout_ms ? given->connect_timeout_ms :
							    conf->connect_timeout_ms;
	o->alive_interval_ms = conf->alive_interval_ms;
	o->alive_count = conf->alive_count;
	o->openssh = list_of(&conf->lines);
	if (!s->bastion)
		return;
	/* The password and host key in hactl.yaml are for the nodes, not for bastions. */
	o->password = o->password_file = o->host_key = NULL;
	if (o->refusal && (is_shared || !strcmp(o->known_hosts[0], "/dev/null")))
		o->refusal = NULL; /* its key cannot be recorded */
	o->keys_only = false;
	o->is_bastion = true;
}

/* Parses [user@]host[:port]. s points into text, which is changed. */
static int split_hop(char *text, struct stop *s, struct err *err)
{
	char *at = strrchr(text, '@'), *host = at ? at + 1 : text, *end, *port;

	*s = (struct stop){ .bastion = true, .user = at ? text : NULL };
	if (at)
		*at = '\0';
	if (*host == '[' && (end = strchr(host, ']'))) {
		*end++ = '\0';
		host++;
		port = *end == ':' ? end + 1 : NULL;
	} else {
		port = strchr(host, ':') == strrchr(host, ':') ? strchr(host, ':') : NULL;
		if (port)
			*port++ = '\0';
	}
	s->host = host;
	s->port = port ? atoi(port) : 0;
	if (*host && *host != '-' && (!s->user || (*s->user && *s->user != '-')) && s->port >= 0 &&
	    s->port <= 65535)
		return 0;
	return err_set(err, ERR_CONNECT, "'%s' is not a bastion; use [USER@]HOST[:PORT]", host);
}

static int add_stop(struct way *w, const struct stop *s, const struct inv_ssh *given,
		    const char *hops, struct openssh_confs *confs, const struct login *base,
		    int depth, struct err *err);

/* Adds the last of hops, which is behind the others. ssh_config may add one before the first. */
static int add_via(struct way *w, const struct inv_ssh *given, const char *hops,
		   struct openssh_confs *confs, const struct login *base, int depth,
		   struct err *err)
{
	auto_free char *all = MUST(strdup(hops));
	char *comma = strrchr(all, ',');
	const char *last = comma ? comma + 1 : all;
	struct stop s;

	if (depth >= MAX_HOPS)
		return err_set(err, ERR_CONNECT,
			       "more than %d bastions in a row; if ssh_config sends a bastion "
			       "through itself, set 'ProxyJump none' for it",
			       MAX_HOPS);
	w->via = MUST(calloc(1, sizeof(*w->via)));
	strs_add(&w->via->names, last);
	if (comma)
		*comma = '\0';
	if (split_hop(w->via->names.v[0], &s, err) < 0)
		return -1;
	return add_stop(w->via, &s, given, comma ? all : NULL, confs, base, depth + 1, err);
}

/* Returns true if ProxyJump sends the bastion through itself, as a setting for all hosts does. */
static bool is_itself(const char *hops, const struct stop *s, const struct openssh_conf *conf)
{
	const char *at = strrchr(hops, '@'), *host = at ? at + 1 : hops;
	size_t n = strcspn(host, ":");

	return s->bastion && !strchr(hops, ',') &&
	       ((strlen(s->host) == n && !strncmp(host, s->host, n)) ||
		(conf->hostname && strlen(conf->hostname) == n &&
		 !strncmp(host, conf->hostname, n)));
}

static int add_stop(struct way *w, const struct stop *s, const struct inv_ssh *given,
		    const char *hops, struct openssh_confs *confs, const struct login *base,
		    int depth, struct err *err)
{
	const struct openssh_conf *conf;

	if (ask_config(s, given, confs, &conf, err) < 0)
		return -1;
	fill(w, s, given, conf, base);
	if (!hops && conf->proxy_jump && !is_itself(conf->proxy_jump, s, conf))
		hops = conf->proxy_jump;
	if (!hops || !strcmp(hops, "none")) {
		w->login.stream = hops ? NULL : conf->proxy_command;
		return 0;
	}
	if (add_via(w, given, hops, confs, base, depth, err) < 0)
		return -1;
	w->login.via = &w->via->login;
	return 0;
}

int way_init(struct way *w, const struct inv_node *n, struct openssh_confs *confs,
	     const struct login *base, struct err *err)
{
	const struct stop s = {
		.host = n->ssh_address ? n->ssh_address : n->address,
		.user = base->user ? base->user : n->ssh.user,
		.port = n->ssh.port,
	};

	*w = (struct way){ 0 };
	return add_stop(w, &s, &n->ssh, n->ssh.bastion, confs, base, 0, err);
}

const char *way_hostname(const struct inv_node *n, struct openssh_confs *confs)
{
	const struct stop s = { .host = n->address, .user = n->ssh.user, .port = n->ssh.port };
	auto_err struct err ignored = ERR_INIT; /* connecting reports it */
	const struct openssh_conf *conf;
	unsigned char bytes[16];

	if (n->ssh_address || inet_pton(AF_INET, n->address, bytes) == 1 ||
	    inet_pton(AF_INET6, n->address, bytes) == 1 ||
	    ask_config(&s, &n->ssh, confs, &conf, &ignored) < 0 || !conf->hostname)
		return n->address;
	return conf->hostname;
}

void way_release(struct way *w)
{
	if (w->via)
		way_release(w->via);
	free(w->via);
	for (size_t i = 0; i < countof(w->lists); i++)
		free(w->lists[i]);
	strs_release(&w->names);
	*w = (struct way){ 0 };
}

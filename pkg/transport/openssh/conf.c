#include "openssh/conf.h"

#include <fcntl.h>
#include <pthread.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "base/file.h"
#include "remote/frame.h"
#include "remote/transport.h"

#define TIMEOUT_MS 15000
#define MAX_OUTPUT (256 << 10)
/* Each ssh takes a few ms of CPU, so more at once would only delay each other. */
#define MAX_RUNNING 8
#define NOT_FOUND 127 /* the shell's exit status if a program does not exist */
/* The user in the last line of the configuration. It counts only if no other line sets one. */
#define NO_USER "hactl.no.user.set"

/* ---- the output of ssh -G: a keyword in lower case, a space, the value ---- */

static void set_string(void *field, const char *value)
{
	free(*(char **)field);
	*(char **)field = strcmp(value, "none") ? strdup(value) : NULL;
}

/* "none" is a value here: no agent, not even the one in $SSH_AUTH_SOCK. */
static void set_agent(void *field, const char *value)
{
	free(*(char **)field);
	*(char **)field = *value == '~' ? file_resolve(value, NULL) : strdup(value);
}

static void set_number(void *field, const char *value)
{
	long n = strtol(value, NULL, 10);

	*(int *)field = n > 0 && n <= 86400 ? (int)n : 0;
}

static void set_seconds(void *field, const char *value)
{
	set_number(field, value);
	*(int *)field *= 1000;
}

static void set_bool(void *field, const char *value)
{
	*(bool *)field = !strcmp(value, "yes") || !strcmp(value, "true");
}

static void add_one(void *field, const char *value)
{
	if (strcmp(value, "none"))
		strs_add(field, value);
}

/* Splits paths at spaces, but paths may also contain spaces. Each path starts with '/' or '~'. */
static void add_paths(void *field, const char *value)
{
	for (size_t n; *value; value += n + (value[n] == ' ')) {
		auto_free char *path = NULL;

		n = strcspn(value, " ");
		while (value[n] && !is_any_of(value[n + 1], "/~") && strcmp(value + n + 1, "none"))
			n += 1 + strcspn(value + n + 1, " ");
		path = MUST(strndup(value, n));
		add_one(field, path);
	}
}

#define FIELD(f) offsetof(struct openssh_conf, f)

static const struct keyword {
	const char *name;
	void (*set)(void *field, const char *value);
	size_t field;
} keywords[] = {
	{ "hostname", set_string, FIELD(hostname) },
	{ "user", set_string, FIELD(user) },
	{ "port", set_number, FIELD(port) },
	{ "identityfile", add_one, FIELD(identity_files) },
	{ "certificatefile", add_one, FIELD(certificate_files) },
	{ "identitiesonly", set_bool, FIELD(identities_only) },
	{ "identityagent", set_agent, FIELD(identity_agent) },
	{ "userknownhostsfile", add_paths, FIELD(known_hosts) },
	{ "hostkeyalias", set_string, FIELD(host_key_alias) },
	{ "proxyjump", set_string, FIELD(proxy_jump) },
	{ "proxycommand", set_string, FIELD(proxy_command) },
	{ "connecttimeout", set_seconds, FIELD(connect_timeout_ms) },
	{ "serveraliveinterval", set_seconds, FIELD(alive_interval_ms) },
	{ "serveralivecountmax", set_number, FIELD(alive_count) },
};

/* GSSAPIKeyExchange is not in the list, because it would skip the check of the host key. */
static const char *const passed_on[] = {
	"addressfamily",
	"bindaddress",
	"bindinterface",
	"casignaturealgorithms",
	"ciphers",
	"compression",
	"gssapiauthentication",
	"gssapiclientidentity",
	"gssapiserveridentity",
	"hostkeyalgorithms",
	"ipqos",
	"kexalgorithms",
	"macs",
	"pkcs11provider",
	"pubkeyacceptedalgorithms",
	"requiredrsasize",
	"revokedhostkeys",
	"securitykeyprovider",
};

static void take_line(struct openssh_conf *c, char *line)
{
	char *value = strchr(line, ' ');

	if (!value)
		return;
	*value++ = '\0';
	for (size_t i = 0; i < countof(keywords); i++)
		if (!strcmp(line, keywords[i].name))
			keywords[i].set((char *)c + keywords[i].field, value);
	for (size_t i = 0; i < countof(passed_on); i++)
		if (!strcmp(line, passed_on[i]))
			strs_printf(&c->lines, "%s %s", line, value);
}

/* ssh prints the system's known_hosts first, but they count last. */
static void parse(char *text, struct openssh_conf *c)
{
	static const char global[] = "globalknownhostsfile ";
	const char *last = NULL;
	char *place;

	for (char *line = strtok_r(text, "\n", &place); line; line = strtok_r(NULL, "\n", &place))
		if (strncmp(line, global, strlen(global)))
			take_line(c, line);
		else
			last = line + strlen(global);
	c->shared_known_hosts = !c->known_hosts.n;
	if (last)
		add_paths(&c->known_hosts, last);
}

static void conf_release(struct openssh_conf *c)
{
	char **strings[] = { &c->hostname,       &c->user,       &c->identity_agent,
			     &c->host_key_alias, &c->proxy_jump, &c->proxy_command };
	struct strs *lists[] = { &c->identity_files, &c->certificate_files, &c->known_hosts,
				 &c->lines };

	for (size_t i = 0; i < countof(strings); i++)
		free(TAKE(*strings[i]));
	for (size_t i = 0; i < countof(lists); i++)
		strs_release(lists[i]);
}

/* ---- one host ---- */

/* A file, because ssh reads it twice for 'Match final'. */
static int write_config(const char *config, struct file_new *f, struct err *err)
{
	const char *dir = getenv("TMPDIR");

	f->path = strs_copy(dir && *dir ? dir : "/tmp");
	f->tmp = buf_text("%s/hactl-ssh_config.XXXXXX", f->path);
	f->fd = mkostemp(f->tmp, O_CLOEXEC);
	if (f->fd < 0)
		return err_errno(err, "cannot create a temporary file in %s ($TMPDIR)", f->path);
	return file_add(f, config, strlen(config), err);
}

/* Returns ssh's exit status, or -1. config: text of an ssh_config, or "" for ssh's defaults. */
static int run_ssh(const struct openssh_ask *ask, const char *config, struct openssh_conf *c,
		   struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_file_new struct file_new file = { 0 };
	auto_buf struct buf command = BUF_INIT, said = BUF_INIT;
	struct remote_exec e = { .timeout_ms = TIMEOUT_MS, .max_output = MAX_OUTPUT };
	struct remote *here;
	int rc;

	if (*config && write_config(config, &file, err) < 0)
		return -1;
	buf_puts(&command, "exec ssh -G -T -F ");
	remote_quote(&command, *config ? file.tmp : "/dev/null");
	if (ask->port)
		buf_printf(&command, " -p %d", ask->port);
	if (ask->user) {
		buf_puts(&command, " -l ");
		remote_quote(&command, ask->user);
	}
	buf_puts(&command, " -- ");
	remote_quote(&command, ask->host);
	e.command = buf_str(&command);
	here = remote_local();
	rc = here->ops->exec(here, &e, &res, err);
	remote_close(here);
	if (rc < 0)
		return err_wrap(err,
				"cannot read ssh_config; check that no 'Match exec' in it hangs");
	if (!res.status && res.out.len)
		parse(res.out.data, c);
	frame_last_lines(&res.err, &said);
	if (res.status && res.status != NOT_FOUND)
		return err_set(err, ERR_CONNECT, "ssh cannot read its configuration: %s",
			       buf_str(&said));
	return res.status;
}

/* Expands the tokens that ssh -G does not expand. Unknown tokens stay. */
static void add_token(char token, const struct openssh_ask *ask, const struct openssh_conf *c,
		      const char *local_user, struct buf *out)
{
	const char *home = getenv("HOME");

	switch (token) {
	case '%': buf_puts(out, "%"); break;
	case 'd': buf_puts(out, home ? home : "~"); break;
	case 'h': buf_puts(out, c->hostname ? c->hostname : ask->host); break;
	case 'n': buf_puts(out, ask->host); break;
	case 'p': buf_printf(out, "%d", c->port ? c->port : 22); break;
	case 'r': buf_puts(out, ask->user ? ask->user : c->user ? c->user : "root"); break;
	case 'u': buf_puts(out, local_user); break;
	default: buf_printf(out, "%%%c", token);
	}
}

static void expand(const struct openssh_ask *ask, const struct openssh_conf *c,
		   const char *local_user, char **text)
{
	struct buf out = BUF_INIT;

	for (const char *at = *text; *at; at++)
		if (*at == '%' && at[1])
			add_token(*++at, ask, c, local_user, &out);
		else
			buf_add(&out, at, 1);
	free(*text);
	*text = buf_detach(&out);
}

/* Also expands ${NAME}, as ssh does in paths. */
static void expand_variables(char **text)
{
	struct buf out = BUF_INIT;

	for (const char *at = *text, *end; *at; at = end) {
		end = at[0] == '$' && at[1] == '{' ? strchr(at, '}') : NULL;
		auto_free char *name = end ? strndup(at + 2, (size_t)(end - at - 2)) : NULL;

		if (name && getenv(name))
			buf_puts(&out, getenv(name));
		else
			buf_add(&out, at, end ? (size_t)(end + 1 - at) : 1);
		end = end ? end + 1 : at + 1;
	}
	free(*text);
	*text = buf_detach(&out);
}

static void expand_paths(const struct openssh_ask *ask, const struct openssh_conf *c,
			 const char *local_user, struct strs *paths)
{
	for (size_t i = 0; i < paths->n; i++) {
		auto_free char *path = NULL;

		expand(ask, c, local_user, &paths->v[i]);
		expand_variables(&paths->v[i]);
		path = paths->v[i];
		paths->v[i] = file_resolve(path, NULL);
	}
}

static bool same(const struct strs *a, const struct strs *b)
{
	for (size_t i = 0; i < a->n && a->n == b->n; i++)
		if (strcmp(a->v[i], b->v[i]))
			return false;
	return a->n == b->n;
}

static void subtract(struct strs *lines, const struct strs *defaults)
{
	struct strs left = STRS_INIT;

	for (size_t i = 0; i < lines->n; i++)
		if (!strs_has(defaults, lines->v[i]))
			strs_add(&left, lines->v[i]);
	strs_release(lines);
	*lines = left;
}

/* Include takes patterns. */
static void add_include(struct buf *config, const char *path)
{
	buf_puts(config, "Include \"");
	for (; *path; path++)
		buf_printf(config, is_any_of(*path, "*?[]\\") ? "\\%c" : "%c", *path);
	buf_puts(config, "\"\n");
}

static int ask_one(const struct openssh_ask *ask, const struct openssh_conf *defaults,
		   struct openssh_conf *c, struct err *err)
{
	const char *me = defaults->user ? defaults->user : "root";
	auto_free char *path = ask->config_file ? realpath(ask->config_file, NULL) : NULL;
	auto_buf struct buf config = BUF_INIT;

	if (*ask->host == '-' || (ask->user && *ask->user == '-'))
		return err_set(err, ERR_CONNECT, "'%s' is not a host that ssh can reach",
			       ask->host);
	if (ask->config_file && !path)
		return err_errno(err, "%s", ask->config_file);
	if (path) /* ssh looks for relative paths in ~/.ssh */
		add_include(&config, path);
	else
		buf_puts(&config, "Include ~/.ssh/config\nInclude /etc/ssh/ssh_config\n");
	buf_puts(&config, "Host *\n\tUser " NO_USER "\n");
	if (run_ssh(ask, buf_str(&config), c, err) < 0)
		return -1;
	if (c->user && (ask->user || !strcmp(c->user, NO_USER)))
		free(TAKE(c->user));
	if (same(&c->identity_files, &defaults->identity_files))
		strs_release(&c->identity_files);
	subtract(&c->lines, &defaults->lines);
	expand_paths(ask, c, me, &c->identity_files);
	expand_paths(ask, c, me, &c->certificate_files);
	if (c->proxy_command)
		expand(ask, c, me, &c->proxy_command);
	return 0;
}

/* ---- all hosts of a run ---- */

struct answer {
	struct answer *next;
	char *key;
	bool ready;
	struct openssh_conf conf;
	struct err err;
};

struct openssh_confs {
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct answer *answers;
	int running;
	enum { UNKNOWN, PRESENT, ABSENT } ssh;
	struct openssh_conf defaults; /* ssh's settings without any configuration */
};

struct openssh_confs *openssh_confs_new(void)
{
	struct openssh_confs *confs = MUST(calloc(1, sizeof(*confs)));

	pthread_mutex_init(&confs->lock, NULL);
	pthread_cond_init(&confs->changed, NULL);
	return confs;
}

void openssh_confs_free(struct openssh_confs *confs)
{
	if (!confs)
		return;
	for (struct answer *a; (a = confs->answers);) {
		confs->answers = a->next;
		conf_release(&a->conf);
		err_clear(&a->err);
		free(a->key);
		free(a);
	}
	conf_release(&confs->defaults);
	pthread_mutex_destroy(&confs->lock);
	pthread_cond_destroy(&confs->changed);
	free(confs);
}

/* The caller holds the lock, which is released while ssh runs. */
static struct answer *ask_ssh(struct openssh_confs *confs, const char *key,
			      const struct openssh_ask *ask)
{
	struct answer *a = MUST(calloc(1, sizeof(*a)));

	a->key = MUST(strdup(key));
	a->next = confs->answers;
	confs->answers = a;
	while (confs->running >= MAX_RUNNING)
		pthread_cond_wait(&confs->changed, &confs->lock);
	confs->running++;
	pthread_mutex_unlock(&confs->lock);
	(void)!ask_one(ask, &confs->defaults, &a->conf, &a->err);
	pthread_mutex_lock(&confs->lock);
	confs->running--;
	a->ready = true;
	pthread_cond_broadcast(&confs->changed);
	return a;
}

/* The caller holds the lock. */
static int ask_defaults(struct openssh_confs *confs, struct err *err)
{
	int status = confs->ssh == UNKNOWN ? run_ssh(&(struct openssh_ask){ .host = "localhost" },
						     "", &confs->defaults, err) :
					     0;

	if (status >= 0 && confs->ssh == UNKNOWN)
		confs->ssh = status ? ABSENT : PRESENT;
	return status < 0 ? -1 : 0;
}

static struct answer *find(const struct openssh_confs *confs, const char *key)
{
	struct answer *a = confs->answers;

	while (a && strcmp(a->key, key))
		a = a->next;
	return a;
}

const struct openssh_conf *openssh_conf_get(struct openssh_confs *confs,
					    const struct openssh_ask *ask, struct err *err)
{
	static const struct openssh_conf nothing;
	const struct openssh_conf *conf = NULL;
	auto_buf struct buf key = BUF_INIT;
	struct answer *a;

	buf_printf(&key, "%s\n%s\n%s\n%d", ask->config_file ? ask->config_file : "", ask->host,
		   ask->user ? ask->user : "", ask->port);
	pthread_mutex_lock(&confs->lock);
	if (ask_defaults(confs, err) == 0 && confs->ssh == ABSENT) {
		conf = &nothing;
	} else if (confs->ssh == PRESENT) {
		a = find(confs, buf_str(&key));
		if (!a)
			a = ask_ssh(confs, buf_str(&key), ask);
		while (!a->ready)
			pthread_cond_wait(&confs->changed, &confs->lock);
		conf = a->err.kind ? NULL : &a->conf;
		if (!conf)
			err_set(err, a->err.kind, "%s", a->err.msg);
	}
	pthread_mutex_unlock(&confs->lock);
	return conf;
}

int openssh_conf_put(struct buf *conf, const char *keyword, const char *value, struct err *err)
{
	if (strpbrk(value, "\"\n\r") || strstr(value, "${"))
		return err_set(
			err, ERR_CONFIG,
			"'%s' cannot be passed to ssh; use a name without \", ${ and newlines",
			value);
	buf_printf(conf, "%s \"", keyword);
	for (; *value; value++)
		buf_add(conf, *value == '%' ? "%%" : value, *value == '%' ? 2 : 1);
	buf_puts(conf, "\"\n");
	return 0;
}

int openssh_conf_put_all(struct buf *conf, const char *keyword, const char *const *values,
			 struct err *err)
{
	for (; values && *values; values++)
		if (openssh_conf_put(conf, keyword, *values, err) < 0)
			return -1;
	return 0;
}

void openssh_conf_put_proxy(struct buf *conf, const char *command)
{
	buf_puts(conf, "ProxyCommand ");
	for (; *command; command++) /* not quoted: the rest of the line */
		buf_add(conf, *command == '%' ? "%%" : command, *command == '%' ? 2 : 1);
	buf_puts(conf, "\n");
}

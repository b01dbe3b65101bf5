#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/duration.h"
#include "base/file.h"
#include "base/pattern.h"
#include "cmd.h"
#include "history/record.h"
#include "hosted/hosted.h"
#include "kubeconfig.h"
#include "pki/sign.h"
#include "remote/frame.h"
#include "remote/transport.h"
#include "session/session.h"
#include "steps/kubeadm.h"
#include "term/term.h"
#include "yaml/edit.h"

struct kubeconfig_opts {
	struct session_opts run;
	const char *out, *context, *user, *group;
	int64_t valid_ms; /* -1 without the option */
	bool admin;
};

static const struct kubeconfig_opts defaults = { .valid_ms = -1 };

static const struct cli_opt opts[] = {
	OPT_STR(struct kubeconfig_opts, out, 0, "out", "FILE", "write to FILE instead of merging"),
	OPT_STR(struct kubeconfig_opts, context, 0, "context", "NAME",
		"context name (default: the name of the cluster)"),
	OPT_STR(struct kubeconfig_opts, user, 0, "user", "NAME",
		"for this user instead of you; needs --out"),
	OPT_JOINED(struct kubeconfig_opts, group, "group", "GROUP,...", ",",
		   "the user's groups (default: none with --user, and otherwise those of "
		   "admin.conf, with all rights)"),
	OPT_TIME(struct kubeconfig_opts, valid_ms, CLI_DAYS, "valid",
		 "let the certificate expire after this long, such as 8h or 30d; a bare number "
		 "counts days; needs --out "
		 "(default: a year)"),
	OPT_FLAG(struct kubeconfig_opts, admin, 0, "admin",
		 "use the certificate of admin.conf instead of a new one; in a hosted cluster, "
		 "a copy for a year"),
	SESSION_OPT_TIMEOUT,
	OPT_END,
};

/* What the new entries have. */
struct access {
	struct kube_config login; /* its server is the nodes' endpoint, and is not written */
	struct kubeconfig_servers servers;
};

static void release_access(struct access *a)
{
	kube_config_release(&a->login);
	kubeconfig_release_servers(&a->servers);
}

/* ---- the certificate ---- */

static int choose_client(const struct kubeconfig_opts *o, const struct kube_config *admin,
			 struct pki_client *who, struct err *err)
{
	if (pki_client(ADMIN_CONF, buf_str(&admin->cert), admin->cert.len, who, err) < 0)
		return -1;
	if (!o->admin)
		snprintf(who->user, sizeof(who->user), "%s", o->user ? o->user : session_user());
	if (o->user || o->group)
		snprintf(who->groups, sizeof(who->groups), "%s", o->group ?: "");
	return 0;
}

int kubeconfig_sign(const struct run *run, const struct pki_client *who, int minutes,
		    struct kube_config *out, struct err *err)
{
	AUTO(kube_config_release) struct kube_config new = { 0 };
	const char *host;
	int port;

	kube_server(run->now->api, &host, &port);
	if (steps_sign_client(run->now->seed, who, minutes, &new, err) < 0)
		return -1;
	record_kubeconfig(run->now->seed->run, who, &new.cert);
	return kube_config_make(new.name, host, port, kube_ca(run->now->api), &new.cert, &new.key,
				out, err);
}

/* A hosted cluster's admin.conf lasts as long as its CA, which is too long for a copy. */
static bool lasts_years(const struct run *run, const struct kube_config *admin)
{
	auto_wipe struct buf key = BUF_INIT;
	struct pki_block cert = { .expires = 0 };

	if (run->hosted)
		hosted_read_key(run->hosted, "pki/ca.key", &key);
	pki_describe(&admin->cert, &cert, 1);
	return key.len && cert.expires > time(NULL) + 366 * 86400LL;
}

static int make_config(struct run *run, struct kube_config *out, struct err *err)
{
	const struct kubeconfig_opts *o = run->data;
	const struct buf *admin_conf = &run->now->admin_conf;
	AUTO(kube_config_release) struct kube_config admin = { 0 };
	struct pki_client who;
	int minutes = o->valid_ms < 0 ? 0 : (int)(o->valid_ms / DURATION_MINUTE);

	if (kube_config_read(ADMIN_CONF, buf_str(admin_conf), admin_conf->len, &admin, err) < 0)
		return -1;
	if (o->admin && !lasts_years(run, &admin)) {
		*out = admin;
		admin = (struct kube_config){ 0 };
		return 0;
	}
	if (!run->hosts && !facts_pki(&run->now->seed->facts, "ca.key"))
		return err_set(err, ERR_FAILED,
			       "the cluster cannot sign a certificate, because ca.key is not on "
			       "%s; use --admin for the certificate of admin.conf",
			       run->now->seed->name);
	if (choose_client(o, &admin, &who, err) < 0 || cluster_read_documents(run, err) < 0)
		return -1;
	if (o->group && pattern_matches("?(*,)system:masters?(,*)", o->group, 0))
		run_warn(&run->all,
			 "RBAC cannot limit or end the rights of system:masters, and only a new CA "
			 "can; leave that group out, and bind the role cluster-admin to the user");
	return kubeconfig_sign(run, &who, minutes, out, err);
}

/* ---- names ---- */

/* Appends the name of this cluster's entries: that of the cluster, or else with a number. */
static void find_name(const struct run *run, const struct access *a, const struct yaml_node *root,
		      struct buf *name)
{
	buf_puts(name, run->inv->name);
	for (int i = 2; !kubeconfig_may_use(root, buf_str(name), &a->servers); i++) {
		buf_clear(name);
		buf_printf(name, "%s-%d", run->inv->name, i);
	}
}

/* Runs a command on this machine. */
static int run_here(const char *command, struct remote_result *res, struct err *err)
{
	const struct remote_exec e = {
		.command = command,
		.max_output = KUBECONFIG_MAX,
		.timeout_ms = 60000,
	};
	struct remote *here = remote_local();
	int rc = here->ops->exec(here, &e, res, err);

	remote_close(here);
	return rc;
}

/* Reads all files in $KUBECONFIG as kubectl sees them. The first entry of a name counts. */
static struct yaml_stream *read_all(struct err *err)
{
	auto_remote_result struct remote_result all = REMOTE_RESULT_INIT;

	if (run_here("kubectl config view --raw", &all, err) < 0)
		return NULL;
	if (all.status) {
		auto_buf struct buf said = BUF_INIT;

		frame_last_lines(&all.err, &said);
		err_set(err, ERR_FAILED, "kubectl cannot read the files in KUBECONFIG: %s",
			buf_str(&said));
		return NULL;
	}
	return yaml_parse("kubectl config view", buf_str(&all.out), all.out.len, &kubeconfig_limits,
			  err);
}

/* Chooses the name of the new entries, and writes them. Fails if a name from --context is taken. */
static int make_entries(const struct run *run, const struct access *a, const char *path,
			const char *context, struct buf *name, struct buf *out, struct err *err)
{
	auto_yaml struct yaml_stream *old = kubeconfig_read(path, err),
				     *all = old ? read_all(err) : NULL;
	const struct yaml_node *root = all && yaml_count(all) ? yaml_root(all, 0) : NULL;

	if (!all)
		return -1;
	if (yaml_count(old) > 1)
		return err_set(err, ERR_FAILED,
			       "%s: has several documents, of which kubectl reads only the first; "
			       "use --out FILE",
			       path);
	if (context && !kubeconfig_may_use(root, context, &a->servers))
		return err_set(
			err, ERR_FAILED,
			"%s: '%s' is the name of another cluster; choose a name with --context",
			path, context);
	if (context)
		buf_puts(name, context);
	else
		find_name(run, a, root, name);
	if (!context && strcmp(buf_str(name), run->inv->name))
		term_printf(stderr,
			    "%s: '%s' is the name of another cluster; this one is named '%s'\n",
			    path, run->inv->name, buf_str(name));
	kubeconfig_render(&a->servers, &a->login, buf_str(name), root, out);
	return 0;
}

/* ---- files ---- */

/* Prints both files as one. Entries of the first one win. */
static int run_kubectl(const char *first, const char *second, struct remote_result *res,
		       struct err *err)
{
	auto_buf struct buf command = BUF_INIT, said = BUF_INIT;

	buf_puts(&command, "KUBECONFIG=");
	remote_quote(&command, first);
	buf_puts(&command, ":");
	remote_quote(&command, second);
	buf_puts(&command, " kubectl config view --flatten --raw");
	if (run_here(buf_str(&command), res, err) < 0)
		return -1;
	frame_last_lines(&res->err, &said);
	if (res->status)
		return err_set(err, ERR_FAILED, "%s: kubectl cannot add to this file: %s", second,
			       buf_str(&said));
	return 0;
}

/* Prints how to switch between servers and, for scripts, which file and contexts have the cluster.
 */
static void report(const struct run *run, const struct access *a, const char *path,
		   const char *name)
{
	const struct kubeconfig_opts *o = run->data;
	auto_strs struct strs all = STRS_INIT;
	auto_free char *option = o->out ? buf_text(" --kubeconfig %s", path) : NULL;
	size_t current = a->servers.current;

	kubeconfig_list_contexts(&a->servers, name, &all);
	if (all.n > 1)
		term_printf(stderr,
			    "each of the %zu API servers has a context; if %s is down, run "
			    "'kubectl%s config use-context %s'\n",
			    all.n, a->servers.nodes.v[current], option ?: "",
			    all.v[(current + 1) % all.n]);
	if (session_is_json(&o->run))
		term_print_json(stdout, json_pack("{s:o, s:o, s:o}", "file", term_json_string(path),
						  "context", term_json_string(all.v[current]),
						  "contexts", term_json_list(&all)));
}

static int write_merged(const struct access *a, const char *path, const char *name,
			const struct buf *merged, struct err *err)
{
	static const char source[] = "kubectl's output";
	auto_yaml struct yaml_stream *file = yaml_parse(source, buf_str(merged), merged->len,
							&kubeconfig_limits, err);
	AUTO(kube_config_release) struct kube_config check = { 0 };
	auto_strs struct strs removed = STRS_INIT, contexts = STRS_INIT;
	auto_wipe struct buf text = BUF_INIT;

	if (!file)
		return -1;
	if (yaml_count(file))
		kubeconfig_remove_stale(file, name, &a->servers, &removed, &text);
	if (kube_config_read(source, buf_str(&text), text.len, &check, err) < 0 ||
	    kubeconfig_write(path, &text, err) < 0)
		return -1;
	for (size_t i = 0; i < removed.n; i++)
		term_printf(stderr, "%s: removed context '%s'\n", path, removed.v[i]);
	kubeconfig_list_contexts(&a->servers, name, &contexts);
	term_printf(stderr, "%s: switched to context '%s'\n", path, contexts.v[a->servers.current]);
	return 0;
}

static int merge(const struct run *run, const struct access *a, const char *path,
		 const char *context, struct err *err)
{
	auto_remote_result struct remote_result merged = REMOTE_RESULT_INIT;
	auto_wipe struct buf new = BUF_INIT;
	auto_buf struct buf name = BUF_INIT;
	auto_free char *tmp = NULL;
	int rc;

	if (strchr(path, ':'))
		return err_set(err, ERR_FAILED,
			       "%s: kubectl cannot read a path with ':'; use --out FILE", path);
	tmp = buf_text("%s.hactl-%d", path, (int)getpid());
	if (make_entries(run, a, path, context, &name, &new, err) < 0 ||
	    file_write(tmp, new.data, new.len, 0600, err) < 0)
		return -1;
	rc = run_kubectl(tmp, path, &merged, err);
	unlink(tmp);
	if (rc < 0 || write_merged(a, path, buf_str(&name), &merged.out, err) < 0)
		return -1;
	report(run, a, path, buf_str(&name));
	return 0;
}

/* Writes a file for this cluster alone. Does not replace one with other clusters. */
static int write_alone(const struct run *run, const struct access *a, const char *path,
		       const char *option, struct err *err)
{
	const struct kubeconfig_opts *o = run->data;
	auto_wipe struct buf new = BUF_INIT;
	auto_yaml struct yaml_stream *old = kubeconfig_read(path, err);

	if (!old)
		return -1;
	if (yaml_count(old) && !kubeconfig_is_alone(old, &a->servers))
		return err_set(err, ERR_FAILED,
			       "%s: exists, and is not a kubeconfig of this cluster; choose "
			       "another name with %s",
			       path, option);
	kubeconfig_render(&a->servers, &a->login, o->context ?: run->inv->name, NULL, &new);
	return kubeconfig_write(path, &new, err);
}

/* Without kubectl, the cluster gets a separate file beside the usual one. */
static int write_beside(const struct run *run, const struct access *a, const char *usual,
			const char *context, struct err *err)
{
	auto_free char *path = kubeconfig_beside(usual, context ? context : run->inv->name);

	if (write_alone(run, a, path, "--context", err) < 0)
		return -1;
	term_printf(stderr, "%s written; to use it, run 'export KUBECONFIG=%s'\n", path, path);
	report(run, a, path, context ? context : run->inv->name);
	return 0;
}

static int write_usual(const struct run *run, const struct access *a, const char *context,
		       struct err *err)
{
	auto_remote_result struct remote_result found = REMOTE_RESULT_INIT;
	auto_free char *path = kubeconfig_usual(), *dir = file_resolve(".", path);
	auto_close int lock = -1;

	if (file_make_room(path, err) < 0 || run_here("command -v kubectl", &found, err) < 0)
		return -1;
	lock = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (lock >= 0)
		flock(lock, LOCK_EX); /* other runs merge after this one */
	if (found.status)
		return write_beside(run, a, path, context, err);
	return merge(run, a, path, context, err);
}

/* ---- the command ---- */

static int write_out(const struct run *run, const struct access *a, struct err *err)
{
	const struct kubeconfig_opts *o = run->data;
	char date[CLOCK_TEXT];

	if (write_alone(run, a, o->out, "--out", err) < 0)
		return -1;
	term_printf(stderr, "%s written\n", o->out);
	term_printf(stderr, "its certificate expires on %s\n",
		    clock_date(a->login.cert_expires, date));
	report(run, a, o->out, o->context ? o->context : run->inv->name);
	return 0;
}

static int write_config(struct run *run, struct err *err)
{
	const struct kubeconfig_opts *o = run->data;
	AUTO(release_access) struct access a = { 0 };

	if (cluster_open(run, err) < 0 || make_config(run, &a.login, err) < 0)
		return -1;
	kubeconfig_list_servers(run, &a.servers);
	if (!a.servers.urls.n)
		return err_set(err, ERR_FAILED, "cannot find the address of any API server");
	if (a.servers.nodes.n && !kubeconfig_choose_server(&a.servers, &a.login))
		run_warn(&run->all,
			 "this machine cannot reach a healthy API server; check the route and the "
			 "firewall to %s",
			 a.servers.urls.v[a.servers.current]);
	run_flush(run);
	return o->out ? write_out(run, &a, err) : write_usual(run, &a, o->context, err);
}

static int run(const void *data, char **, struct err *err)
{
	const struct kubeconfig_opts *o = data;
	const struct session s = {
		.command = "kubeconfig",
		.part = session_ask_control_plane,
		.recipe = write_config,
		.data = (void *)data,
		.quiet = true,
	};
	bool has_valid = o->valid_ms >= 0;

	if (o->admin && (o->user || o->group || has_valid))
		return err_set(err, ERR_USAGE,
			       "--admin uses the certificate that admin.conf has; leave out "
			       "--user, --group and --valid");
	if ((o->user || has_valid) && !o->out)
		return err_set(err, ERR_USAGE,
			       "%s needs --out FILE; your own kubeconfig is for you, and 'hactl "
			       "certs renew' renews it for a year",
			       o->user ? "--user" : "--valid");
	if (o->user && !*o->user)
		return err_set(err, ERR_USAGE, "--user: give a name");
	if (o->context && (!*o->context || strchr(o->context, '/')))
		return err_set(err, ERR_USAGE, "--context: '%s' is not a name", o->context);
	if (o->group && strlen(o->group) >= sizeof(((struct pki_client *)0)->groups))
		return err_set(err, ERR_USAGE, "--group: too long");
	if (o->out && !strcmp(o->out, "-"))
		return err_set(err, ERR_USAGE,
			       "--out: a kubeconfig contains a private key and is never printed; "
			       "name a file");
	if (has_valid && o->valid_ms < DURATION_MINUTE)
		return err_set(err, ERR_USAGE, "--valid: use at least 1m");
	return session(&o->run, &s, err);
}

const struct cli_cmd cmd_kubeconfig = {
	.name = "kubeconfig",
	.summary = "create a kubeconfig and merge it into ~/.kube/config",
	.description =
		"A control-plane node signs a certificate with your name, which an "
		"audit log would show. admin.conf stays on the nodes. With --user, "
		"others get access; grant rights to the user with RBAC, and you can take them "
		"back. Only 'hactl keys rotate' ends a certificate, so give it a short life.\n\n"
		"The file gets mode 0600 and is never printed. kubectl merges it: all other "
		"clusters, users and contexts stay, but comments do not. The new context "
		"becomes the current one. If another cluster already has its name, the new "
		"name ends in '-2'. Without kubectl on this machine, the cluster gets a "
		"separate file: ~/.kube/NAME.yaml.\n\n"
		"If hactl.yaml has no endpoint, each API server gets a context, NAME-NODE, and a "
		"healthy one becomes the current one. Run the command again after control-plane "
		"nodes have joined or left.",
	.examples = "hactl kubeconfig\n"
		    "hactl kubeconfig --user jane --valid 8h --out jane.conf",
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct kubeconfig_opts),
	.defaults = &defaults,
	.run = run,
};

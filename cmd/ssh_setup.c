/* hactl ssh setup: installs the operator's SSH key on nodes that only accept a password. */
#include <pwd.h>
#include <stdio.h>
#include <string.h>

#include "base/file.h"
#include "cluster/problem.h"
#include "cmd.h"
#include "connect/connect.h"
#include "login/known_hosts.h"
#include "login/public.h"
#include "login/secrets.h"
#include "login/trust.h"
#include "openssh/openssh.h"
#include "session/session.h"
#include "tmpl/tmpl.h"

#define MAX_BASTIONS 8 /* in a row */
#define USUAL_KEY "~/.ssh/id_ed25519"
#define HOW_TO_COMPARE "ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub"

struct setup_opts {
	struct session_opts run;
	bool generate, root;
};

static const struct cli_opt opts[] = {
	OPT_FLAG(struct setup_opts, generate, 0, "generate",
		 "create an ed25519 key without a passphrase if you have no key"),
	OPT_FLAG(struct setup_opts, root, 0, "root", "also let the key log in as root, using sudo"),
	SESSION_OPT_TIMEOUT,
	OPT_END,
};

/* Accounts to log in to: the user in hactl.yaml and, with --root, root. */
enum who { LOGIN_USER, LOGIN_ROOT, NLOGINS };

struct logins {
	struct login_refusal refusal; /* from the first attempt; may have an unknown host key */
	bool works[NLOGINS], added;
	bool is_hidden; /* behind a bastion whose host key was unknown */
	struct buf key; /* the line for authorized_keys */
};

/* Global, because steps only get a node. A process runs only one command. */
static struct setup {
	const struct setup_opts *o;
	const struct inventory *inv;
	struct logins *nodes; /* parallel to inv->nodes */
	size_t n;
} setup;

static struct logins *node_of(const struct node *n)
{
	return &setup.nodes[n->inv - setup.inv->nodes];
}

static struct connect *connect_of(const struct run *run)
{
	return run->opt.ctx;
}

static const char *address_of(const struct node *n)
{
	return n->address ? n->address : n->inv->address;
}

/* ---- which logins work, and which host keys are unknown ---- */

/* Tests a login with keys only, and sets works. Returns -1 on errors other than a refused key or an
 * unknown host key. */
static int try_keys(struct node *n, enum who login, struct login_refusal *refusal, struct err *err)
{
	const struct connect_how how = {
		.user = login == LOGIN_ROOT ? "root" : NULL,
		.keys_only = true,
		.refusal = refusal,
	};
	struct logins *node = node_of(n);
	_Atomic enum remote_contact contact = REMOTE_SILENT;
	struct remote *r = connect_node_as(connect_of(n->run), n->inv, address_of(n), &how,
					   &contact, err);

	node->works[login] = r;
	if (r && r->root == REMOTE_ROOT_NONE)
		node->works[LOGIN_ROOT] = true;
	remote_close(r);
	return r || refusal->login || refusal->fingerprint.len ? 0 : -1;
}

static int look(struct node *n, struct err *err)
{
	auto_err struct err why = ERR_INIT;

	node_of(n)->is_hidden = false;
	if (try_keys(n, LOGIN_USER, &node_of(n)->refusal, &why) == 0)
		return 0;
	*err = why;
	why = (struct err)ERR_INIT;
	return -1;
}

/* ---- host keys ---- */

/* Returns true if node i found an unknown key. That of a bastion counts only for the first node. */
static bool has_new_key(const struct run *run, size_t i)
{
	const struct login_refusal *r = &node_of(&run->nodes[i])->refusal;

	for (size_t k = 0; r->bastion && k < i; k++)
		if (!strcmp(buf_str(&r->line), buf_str(&node_of(&run->nodes[k])->refusal.line)))
			return false;
	return r->fingerprint.len;
}

/* The caller frees it. */
static char *describe_key(const struct login_refusal *r)
{
	if (r->bastion)
		return buf_text("%s of the bastion %s", buf_str(&r->fingerprint), r->bastion);
	return strs_copy(buf_str(&r->fingerprint));
}

static size_t list_unknown(const struct run *run, struct buf *list)
{
	size_t n = 0;

	for (size_t i = 0; i < run->n; i++) {
		const struct login_refusal *r = &node_of(&run->nodes[i])->refusal;

		if (!has_new_key(run, i))
			continue;
		n++;
		if (r->bastion)
			buf_printf(list, "  bastion %s", r->bastion);
		else
			buf_printf(list, "  %s", run->nodes[i].name);
		if (!r->bastion && strcmp(run->nodes[i].name, run->nodes[i].inv->address))
			buf_printf(list, " (%s)", run->nodes[i].inv->address);
		buf_printf(list, "  %s\n", buf_str(&r->fingerprint));
	}
	return n;
}

static int check_host_keys(struct node *n, struct err *)
{
	auto_buf struct buf list = BUF_INIT;

	return run_done_if(!list_unknown(n->run, &list), "some host keys are not known");
}

static int refuse_unknown(struct run *run, size_t n, struct err *err)
{
	for (size_t i = 0; i < run->n; i++) {
		auto_free char *key = describe_key(&node_of(&run->nodes[i])->refusal);

		if (has_new_key(run, i))
			PROBLEM(&run->nodes[i], "host-key-unknown", "unknown host key %s", key);
	}
	problem_tell(run);
	return err_set(err, ERR_CONNECT,
		       "%zu host key%s unknown, and there is no terminal to ask on; compare with "
		       "'" HOW_TO_COMPARE "' on each machine, then use --accept-new-host-keys",
		       n, n == 1 ? " is" : "s are");
}

static int ask_for_host_keys(const struct run *run, const char *list, struct err *err)
{
	auto_buf struct buf prompt = BUF_INIT, answer = BUF_INIT;

	buf_printf(&prompt,
		   "Unknown host keys:\n%sCompare them with the output of '" HOW_TO_COMPARE
		   "' on each machine.\nTrust these keys? [y/N] ",
		   list);
	if (login_secrets_ask(connect_of(run)->secrets, buf_str(&prompt), true, &answer, err) < 0)
		return -1;
	if (strcasecmp(buf_str(&answer), "y") && strcasecmp(buf_str(&answer), "yes"))
		return err_set(err, ERR_CONNECT, "host keys not trusted%s",
			       run->changed ? "" : "; nothing was changed");
	return 0;
}

/* Adds exactly the keys that were shown. A different key later is refused. */
static int record(struct run *run, struct err *err)
{
	struct connect *c = connect_of(run);

	for (size_t i = 0; i < run->n; i++) {
		struct login_refusal *r = &node_of(&run->nodes[i])->refusal;
		auto_free char *key = describe_key(r);

		if (!has_new_key(run, i))
			continue;
		if (!r->file)
			return err_set(err, ERR_CONFIG,
				       "there is no known_hosts file to add '%s' to",
				       buf_str(&r->line));
		if (known_hosts_append(r->file, buf_str(&r->line), err) < 0)
			return -1;
		login_known_count(c->known, r->file, false);
		run_note(r->bastion ? &run->all : &run->nodes[i], "added host key %s to '%s'", key,
			 r->file);
	}
	for (size_t i = 0; i < run->n; i++) {
		struct logins *node = node_of(&run->nodes[i]);

		node->is_hidden = node->refusal.bastion;
		if (node->refusal.fingerprint.len)
			login_refusal_release(&node->refusal);
	}
	login_known_expire(c->known);
	return 0;
}

static int apply_host_keys(struct node *all, struct err *err)
{
	struct run *run = all->run;
	struct connect *c = connect_of(run);
	auto_buf struct buf list = BUF_INIT;
	size_t n = list_unknown(run, &list);

	if (!setup.o->run.accept_new_host_keys && !login_secrets_can_ask(c->secrets))
		return refuse_unknown(run, n, err);
	if (!setup.o->run.accept_new_host_keys && ask_for_host_keys(run, buf_str(&list), err) < 0)
		return -1;
	return record(run, err);
}

/* ---- the operator's key ---- */

static char *comment(void)
{
	const struct passwd *pw = getpwuid(getuid());
	char host[256] = "localhost";

	gethostname(host, sizeof(host) - 1);
	return buf_text("%s@%s", pw ? pw->pw_name : "hactl", host);
}

static int generate(const struct node *n, const char *path, struct buf *key, struct err *err)
{
	auto_free char *who = comment();
	int rc;

	if (!setup.o->generate)
		return err_set(
			err, ERR_FAILED,
			"no SSH key found: '%s' does not exist%s; use --generate to create it",
			path, strcmp(path, USUAL_KEY) ? "" : ", and the SSH agent has no keys");
	if (login_public_generate(path, who, err) < 0)
		return -1;
	run_note(n, "created key '%s'", path);
	rc = login_public_find(path, key, err);
	return rc == 1 ? err_set(err, ERR_FAILED, "cannot find '%s' after creating it", path) : rc;
}

static bool is_complete(const struct node *n)
{
	const struct logins *node = node_of(n);

	return node->works[LOGIN_USER] && (node->works[LOGIN_ROOT] || !setup.o->root);
}

/* Looks for a key only if a node needs it, so that no unused key is generated. */
static int find_keys(struct node *all, struct err *err)
{
	struct run *run = all->run;

	for (size_t i = 0; i < run->n; i++) {
		const struct node *n = &run->nodes[i];
		struct buf *key = &node_of(n)->key;
		int rc = is_complete(n) || key->len ?
				 0 :
				 login_public_find(n->inv->ssh.identity_file, key, err);

		if (rc == 1)
			rc = generate(all,
				      n->inv->ssh.identity_file ? n->inv->ssh.identity_file :
								  USUAL_KEY,
				      key, err);
		if (rc < 0)
			return -1;
	}
	return 0;
}

/* ---- authorized_keys ---- */

/* Tests the login, unless its result is known. After the key was added, a refusal is an error. */
static int check_login(struct node *n, enum who login, struct err *err)
{
	struct login_refusal refusal = { 0 };
	auto_err struct err why = ERR_INIT;
	const struct logins *node = node_of(n);
	int rc = 0;

	if (node->works[login] || (login == LOGIN_USER && node->refusal.login && !node->added))
		return 0;
	if (try_keys(n, login, &refusal, &why) < 0)
		rc = err_set(err, why.kind, "%s", why.msg);
	else if (!node->works[login] && node->added)
		rc = err_set(err, ERR_CONNECT,
			     "added the key to authorized_keys, but sshd does not accept it; check "
			     "AuthorizedKeysFile, PubkeyAuthentication and PermitRootLogin in "
			     "sshd_config, and sshd's log (%s)",
			     why.msg);
	login_refusal_release(&refusal);
	return rc;
}

static int check_keys(struct node *n, struct err *err)
{
	if (check_login(n, LOGIN_USER, err) < 0 ||
	    (setup.o->root && check_login(n, LOGIN_ROOT, err) < 0))
		return -1;
	return run_done_if(is_complete(n), "the node does not accept the key");
}

static int add_key(struct node *n, enum who login, struct err *err)
{
	const struct remote_var vars[] = { { "key", buf_str(&node_of(n)->key) },
					   { "home", "" },
					   { NULL, NULL } };
	const struct remote_cmd cmd = { .script = tmpl_text("authorized-keys.sh"), .vars = vars };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	struct remote *r = connect_node(connect_of(n->run), n->inv, address_of(n), NULL, err);
	int rc;

	if (!r)
		return -1;
	if (login == LOGIN_USER)
		r->root = REMOTE_ROOT_NONE; /* changes the user's own file */
	rc = remote_check(r, &cmd, &res, err);
	if (rc == 0 && strstr(buf_str(&res.out), "changed"))
		run_note(n, "added your key to authorized_keys of %s",
			 login == LOGIN_ROOT ? "root" :
			 n->inv->ssh.user    ? n->inv->ssh.user :
					       "the login user");
	remote_close(r);
	return rc;
}

static int apply_keys(struct node *n, struct err *err)
{
	struct logins *node = node_of(n);

	for (enum who login = LOGIN_USER; login <= (setup.o->root ? LOGIN_ROOT : LOGIN_USER);
	     login++)
		if (!node->works[login] && add_key(n, login, err) < 0)
			return -1;
	node->added = true;
	return 0;
}

/* ---- the recipe ---- */

STEP(test_login, .name = "key-login", .doing = "testing the login", .check = look);

STEP(install_key, .name = "authorized-keys", .doing = "installing your SSH key",
     .action = "install your SSH key", .check = check_keys, .apply = apply_keys);

STEP(record_host_keys, .name = "host-keys", .doing = "recording host keys",
     .action = "record host keys", .done = "recorded host keys", .check = check_host_keys,
     .apply = apply_host_keys);

static bool is_hidden(const struct node *n)
{
	return node_of(n)->is_hidden;
}

/* The keys behind a bastion can be read only after its own is trusted. */
static int trust_hosts(struct run *r, struct err *err)
{
	struct connect *c = connect_of(r);

	if (record_host_keys(&r->all, err) < 0)
		return -1;
	for (int hop = 0; hop < MAX_BASTIONS && run_any(r, is_hidden); hop++) {
		openssh_bastions_free(c->bastions); /* it caches the refusal */
		c->bastions = openssh_bastions_new();
		if (run_each(r, is_hidden, (int)r->n, test_login, err) < 0 ||
		    record_host_keys(&r->all, err) < 0)
			return -1;
	}
	return 0;
}

static int set_up(struct run *r, struct err *err)
{
	static const struct step own_key = {
		.name = "own-key",
		.doing = "looking for your SSH key",
		.check = find_keys,
	};

	run_phase(r, "look");
	if (run_each(r, NULL, (int)r->n, test_login, err) < 0)
		return -1;
	run_phase(r, "host-keys");
	if (trust_hosts(r, err) < 0 || run_step(&r->all, &own_key, err) < 0)
		return -1;
	run_phase(r, "keys");
	return run_each(r, NULL, (int)r->n, install_key, err);
}

static int begin(const void *ctx, const struct inventory *inv, struct err *)
{
	setup = (struct setup){ .o = ctx,
				.inv = inv,
				.n = inventory_machines(inv),
				.nodes = MUST(calloc(inventory_machines(inv) + 1,
						     sizeof(*setup.nodes))) };
	return 0;
}

static void release(void)
{
	for (size_t i = 0; i < setup.n; i++) {
		login_refusal_release(&setup.nodes[i].refusal);
		buf_release(&setup.nodes[i].key);
	}
	free(setup.nodes);
	setup = (struct setup){ 0 };
}

static int run(const void *data, char **operands, struct err *err)
{
	const struct setup_opts *o = data;
	const struct session s = {
		.command = "ssh setup",
		.names = operands,
		.accept = begin,
		.data = (void *)o,
		.recipe = set_up,
	};
	int rc = session(&o->run, &s, err);

	release();
	return rc;
}

const struct cli_cmd cmd_ssh_setup = {
	.name = "setup",
	.summary = "install your SSH key on the nodes",
	.description = "Use it where nodes only accept a password. Shows the fingerprints of "
		       "unknown host keys and records them if you confirm; without a terminal, use "
		       "--accept-new-host-keys. Asks for the password once, or reads it from "
		       "ssh.passwordFile or ssh.passwordEnv. Then adds your key to the user's "
		       "authorized_keys and tests the login. Nodes that already accept your key "
		       "are not changed.\n\n"
		       "Uses the key in ssh.identityFile, else the first key in the SSH agent, "
		       "else the first of ~/.ssh/id_ed25519, id_ecdsa and id_rsa.",
	.examples = "hactl ssh setup\nhactl ssh setup --generate m3\nhactl ssh setup --root",
	.operands = "[NODE...]",
	.max_operands = -1,
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct setup_opts),
	.run = run,
};

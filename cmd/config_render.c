#include "config_render.h"

#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mask.h"
#include "base/near.h"
#include "cluster/cluster.h"
#include "vip/vip.h"
#include "cmd.h"
#include "config_addresses.h"
#include "config_release.h"
#include "config_supplies.h"
#include "apply/apply.h"
#include "defaults/defaults.h"
#include "groups/groups.h"
#include "kit/tree.h"
#include "kubeadm/releases.h"
#include "proxy/proxy.h"
#include "run/start.h"
#include "session/session.h"
#include "steps/kubeadm.h"
#include "steps/steps.h"
#include "term/term.h"
#include "tmpl/tmpl.h"
#include "yaml/yaml.h"

struct render_opts {
	struct session_opts run;
	const char *out, *kubeadm_version;
	bool from_nodes;
};

static const struct cli_opt opts[] = {
	OPT_STR(struct render_opts, out, 0, "out", "DIR",
		"write the files to DIR/NODE/ with mode 0600, secrets included, instead of "
		"printing them"),
	OPT_STR(struct render_opts, kubeadm_version, 0, "kubeadm-version", "VERSION",
		"kubeadm version on the nodes (default: kubernetesVersion, or the newest)"),
	OPT_FLAG(struct render_opts, from_nodes, 0, "from-nodes",
		 "read what hactl.yaml leaves open from the nodes, without changing them"),
	OPT_END,
};

enum part {
	KEEPALIVED = 1,
	CHECK = 2,
	KUBEADM = 4,
	HAPROXY = 8,
	FILES = 16,
	PROXY = 32,
	GROUPS = 64,
	ALL = 127,
	SUPPLIES = 128,
	DEFAULTS = 256
};

/* In the order of their bits. */
static const char *const part_names[] = { "keepalived", "check",  "kubeadm",  "haproxy",  "files",
					  "proxy",      "groups", "supplies", "defaults", NULL };

struct render_request {
	const struct render_opts *opts;
	enum part parts;
	const char *node; /* NULL for all nodes */
	bool rehearsal;   /* renders, but neither prints nor writes */
	bool printed;
	bool has_file; /* in any form of output */
};

static int write_out(struct render_request *w, const struct node *n, const char *name,
		     const struct buf *text, struct err *err)
{
	auto_free char *dir = NULL, *path = NULL;

	if (asprintf(&path, "%s/%s/%s", w->opts->out, n->name, name) < 0 ||
	    !(dir = strndup(path, (size_t)(strrchr(path, '/') - path))))
		abort();
	if (file_mkdirs(dir, 0700, err) < 0)
		return -1;
	fprintf(stderr, "%s\n", path);
	if (file_write_scratch(path, text, err) < 0)
		return -1;
	if (session_is_json(&w->opts->run))
		term_print_json(stdout, json_pack("{s:s, s:s, s:o}", "node", n->name, "name", name,
						  "file", term_json_string(path)));
	return 0;
}

/* Writes the file to --out, or prints it below its node and name, with secrets masked. */
static int emit(struct render_request *w, const struct node *n, const char *name, struct buf *text,
		struct err *err)
{
	auto_buf struct buf safe = BUF_INIT;

	w->has_file = true;
	if (w->rehearsal)
		return 0;
	if (w->opts->out)
		return write_out(w, n, name, text, err);
	yaml_mask_secrets(buf_str(text), text->len, &safe); /* also multi-line ones */
	if (safe.len)
		mask_secrets(safe.data);
	if (session_is_json(&w->opts->run)) {
		term_print_json(stdout,
				json_pack("{s:s, s:s, s:o}", "node", n->name, "name", name, "text",
					  term_json_text(buf_str(&safe), safe.len)));
		return 0;
	}
	printf("%s# %s: %s\n", w->printed ? "\n" : "", n->name, name);
	w->printed = true;
	return term_print_file(stdout, &safe) ? 0 : err_errno(err, "standard output");
}

/* The check has hundreds of lines, which would push all other files off a terminal. */
static int emit_check(struct render_request *w, const struct node *n, struct buf *text,
		      struct err *err)
{
	auto_buf struct buf hint = BUF_INIT;
	bool is_read = !w->opts->out && !session_is_json(&w->opts->run) && isatty(STDOUT_FILENO);

	buf_printf(&hint, "# for this long script, run 'hactl config render check %s'\n", n->name);
	return emit(w, n, "check_apiserver.sh", is_read && w->parts == ALL ? &hint : text, err);
}

static int render_keepalived(struct render_request *w, const struct run *run, const struct node *n,
			     struct err *err)
{
	auto_buf struct buf conf = BUF_INIT, check = BUF_INIT;

	if (!n->inv->control_plane || !run_has_vip(run) || !(w->parts & (KEEPALIVED | CHECK)))
		return 0;
	if (vip_render_keepalived(run, n, &conf, &check, err) < 0)
		return -1;
	if (w->opts->out && strstr(buf_str(&conf), VIP_NO_INTERFACE))
		return err_set(err, ERR_USAGE,
			       "cannot tell which interface takes the VIP; set vip.interface in "
			       "hactl.yaml, or use --from-nodes");
	if (w->parts & KEEPALIVED && emit(w, n, "keepalived.conf", &conf, err) < 0)
		return -1;
	return w->parts & CHECK ? emit_check(w, n, &check, err) : 0;
}

static int render_haproxy(struct render_request *w, const struct run *run, const struct node *n,
			  struct err *err)
{
	auto_buf struct buf cfg = BUF_INIT;

	if (!n->inv->control_plane || !run_has_haproxy(run) || !(w->parts & HAPROXY))
		return 0;
	return vip_render_haproxy(n, &cfg, err) < 0 ? -1 : emit(w, n, "haproxy.cfg", &cfg, err);
}

/* n may be &run->all. */
static int render_proxy(struct render_request *w, const struct node *n, struct err *err)
{
	auto_proxy_files struct proxy_files f = { 0 };
	auto_proxy_servers struct proxy_servers s = { 0 };

	if (!run_has_proxies(n->run) || !(w->parts & PROXY))
		return 0;
	proxy_list_servers(n->run, PROXY_MEMBERS, &s);
	if (proxy_render(n, &s, &f, err) < 0)
		return -1;
	return emit(w, n->name ? n : &(struct node){ .name = "workers" }, "proxy.sh", &f.script,
		    err);
}

static int render_kubeadm(struct render_request *w, const struct run *run, struct node *n,
			  struct err *err)
{
	auto_free char *version = config_choose_version(run, w->opts->kubeadm_version);
	bool first = n->inv == &run->inv->nodes[0];
	auto_wipe struct buf text = BUF_INIT;

	if (!(w->parts & KUBEADM))
		return 0;
	if (config_lacks_kubeadm(n) || w->opts->kubeadm_version) {
		if (releases_check(version, err) < 0) {
			err->kind = w->opts->kubeadm_version ? ERR_USAGE : err->kind;
			return -1;
		}
		free(n->facts.kubeadm_text);
		n->facts.kubeadm_text = strdup(version);
	}
	if ((first ? steps_render_init(run, n, NULL, &text, err) :
		     apply_render_join(n, NULL, &text, err)) < 0)
		return -1;
	return emit(w, n, first ? "kubeadm-init.yaml" : "kubeadm-join.yaml", &text, err);
}

/* Prints where a file of kubeadm.files comes from, and no text: it may have secrets of any kind. */
static void print_source(struct render_request *w, const struct node *n, const char *dir,
			 const char *path)
{
	auto_free char *source = NULL;

	if (asprintf(&source, "%s%s", dir, path) < 0)
		abort();
	if (session_is_json(&w->opts->run))
		term_print_json(stdout, json_pack("{s:s, s:o, s:o}", "node", n->name, "name",
						  term_json_string(path), "file",
						  term_json_string(source)));
	else
		term_printf(stdout, "%s# %s: %s is a copy of %s\n", w->printed ? "\n" : "", n->name,
			    path, source);
	w->printed = true;
}

static int render_policy(struct render_request *w, const struct node *n, struct err *err)
{
	auto_buf struct buf text = BUF_INIT;

	buf_puts(&text, tmpl_text("audit-policy.yaml"));
	return emit(w, n, PLANE_AUDIT_FILE, &text, err);
}

static int render_files(struct render_request *w, const struct node *n, struct err *err)
{
	auto_tree struct tree t = { .paths = STRS_INIT };
	const char *dir = n->run->inv->kubeadm.files;

	if (!n->inv->control_plane || !(w->parts & FILES))
		return 0;
	if (n->run->inv->security.profile && render_policy(w, n, err) < 0)
		return -1;
	if (dir && tree_read(dir, &t, err) < 0)
		return -1;
	w->has_file |= t.paths.n > 0;
	for (size_t i = 0; i < t.paths.n && !w->rehearsal; i++)
		if (!w->opts->out)
			print_source(w, n, dir, t.paths.v[i]);
		else if (write_out(w, n, t.paths.v[i] + 1, &t.data[i], err) < 0)
			return -1;
	return 0;
}

static int render_marks(struct render_request *w, const struct node *n, struct err *err)
{
	const struct inv_node *own = n->inv;
	auto_buf struct buf text = BUF_INIT;

	for (size_t i = 0; i < own->labels.n; i++)
		buf_printf(&text, "label %s\n", own->labels.v[i]);
	for (const struct inv_taint *t = own->taints; t && t < own->taints + own->ntaints; t++)
		buf_printf(&text, "taint %s%s%s:%s\n", t->key, *t->value ? "=" : "", t->value,
			   t->effect);
	for (size_t i = 0; i < own->packages.n; i++)
		buf_printf(&text, "package %s\n", own->packages.v[i]);
	return own->managed.n || own->packages.n || (w->parts == GROUPS && text.len) ?
		       emit(w, n, "groups.txt", &text, err) :
		       0;
}

static int render_groups(struct render_request *w, const struct node *n, struct err *err)
{
	auto_tree struct tree t = { .paths = STRS_INIT };

	if (!(w->parts & GROUPS))
		return 0;
	if (render_marks(w, n, err) < 0 || groups_read_files(n->inv, &t, err) < 0)
		return -1;
	groups_add_kubelet_files(n, &t);
	groups_add_patches(n, &t);
	w->has_file |= t.paths.n > 0;
	for (size_t i = 0; i < t.paths.n && !w->rehearsal; i++)
		if (t.tops[i] && !w->opts->out)
			print_source(w, n, t.tops[i], t.paths.v[i]);
		else if (emit(w, n, t.paths.v[i] + !!w->opts->out, &t.data[i], err) < 0)
			return -1;
	return 0;
}

/* They are the same for all nodes. */
static int render_supplies(struct render_request *w, const struct run *run, struct err *err)
{
	auto_buf struct buf text = BUF_INIT;

	if (config_describe_supplies(run, &text, err) < 0)
		return -1;
	return emit(w, run->nodes, "supplies.txt", &text, err);
}

static int render_defaults(struct render_request *w, const struct run *run, struct err *err)
{
	auto_buf struct buf text = BUF_INIT;

	defaults_describe(run->inv, true, &text);
	return emit(w, run->nodes, "defaults.txt", &text, err);
}

static int render_nodes(struct render_request *w, struct run *run, struct err *err)
{
	for (size_t i = 0; i < run->n; i++) {
		struct node *n = &run->nodes[i];

		if (w->node && strcmp(w->node, n->name))
			continue;
		if (render_keepalived(w, run, n, err) < 0 || render_haproxy(w, run, n, err) < 0 ||
		    render_proxy(w, n, err) < 0 || render_kubeadm(w, run, n, err) < 0 ||
		    render_files(w, n, err) < 0 || render_groups(w, n, err) < 0)
			return err_wrap(err, "%s", n->name);
	}
	return 0;
}

/* The release decides about some defaults. */
static int resolve(const struct render_request *w, struct run *run, struct err *err)
{
	if (w->opts->kubeadm_version) {
		free(run->nodes->facts.kubeadm_text);
		run->nodes->facts.kubeadm_text = strs_copy(w->opts->kubeadm_version);
	}
	return defaults_resolve(run, err);
}

static int render(struct run *run, struct err *err)
{
	struct render_request *w = run->data;
	bool is_for_use = w->opts->out || w->opts->from_nodes || w->parts == PROXY;

	if (w->parts == SUPPLIES)
		return render_supplies(w, run, err);
	if (w->opts->from_nodes && (node_connect_all(run, err) < 0 || node_facts_all(run, err) < 0))
		return -1;
	run_flush(run);
	if (w->opts->from_nodes && w->parts & KUBEADM && !w->opts->kubeadm_version)
		config_note_bare_nodes(run, w->node);
	if (w->opts->from_nodes && w->parts & (KUBEADM | KEEPALIVED))
		config_note_blind_nodes(run, w->node);
	if (resolve(w, run, err) < 0)
		return -1;
	if (w->parts == DEFAULTS)
		return render_defaults(w, run, err);
	if (config_resolve_nodes(run, is_for_use, err) < 0 || run_check_port(run, err) < 0 ||
	    (w->parts & (KUBEADM | FILES) && run_check_site(run, false, err) < 0))
		return -1;
	config_fill_addresses(run);
	if (w->parts & KUBEADM && !w->opts->from_nodes)
		config_note_version(run, w->opts->kubeadm_version);
	if (w->parts & KEEPALIVED && !w->opts->from_nodes && !w->opts->out &&
	    !run->inv->vip.interface && run_has_vip(run))
		fprintf(stderr, "hactl: note: " VIP_NO_INTERFACE
				" and the VIP's prefix length are placeholders; use --from-nodes "
				"for the real values\n");
	if (w->parts == PROXY && !run_has_proxies(run))
		return err_set(err, ERR_CONFIG, "%s has no proxies; set loadBalancer: local",
			       run->inv->path);
	if (w->parts == PROXY && !w->node)
		return render_proxy(w, &run->all, err);
	w->rehearsal = true; /* to find errors before the first file is written */
	if (render_nodes(w, run, err) < 0)
		return -1;
	w->rehearsal = false;
	if (w->parts == GROUPS && run->inv->reserves && !w->opts->from_nodes)
		fputs("hactl: note: the reserve needs the node's size; add --from-nodes\n", stderr);
	else if (!w->has_file)
		term_printf(stderr, "hactl: note: %s gives %s no such file\n", run->inv->path,
			    w->node ?: "the nodes");
	if (w->parts == ALL && !w->node && !w->opts->out && render_defaults(w, run, err) < 0)
		return -1;
	return render_nodes(w, run, err);
}

static enum run_part every_node(const void *, const struct inv_node *)
{
	return RUN_TARGET;
}

int config_rehearse(const struct inventory *inv, struct err *err)
{
	const struct render_opts defaults = { .out = NULL };
	struct render_request w = { .opts = &defaults, .parts = KUBEADM, .rehearsal = true };
	struct run run;
	int rc = run_init(&run, inv, &(struct run_options){ .install = false }, every_node, NULL,
			  err);

	cluster_new(&run);
	config_fill_addresses(&run);
	if (rc == 0 && (rc = defaults_resolve(&run, err)) == 0)
		rc = render_nodes(&w, &run, err);
	cluster_free(&run);
	run_release(&run);
	return rc;
}

static int accept(const void *ctx, const struct inventory *inv, struct err *err)
{
	const struct render_request *w = ctx;

	if (!w->node || inventory_named(inv, w->node, err))
		return 0;
	const char *meant = w->parts == ALL ? near_match(w->node, part_names) : NULL;

	if (!meant || strchr(err->msg, ';')) /* it has a next step already */
		return -1;
	err_clear(err);
	return err_set(err, ERR_USAGE, "'%s' is not a node in %s; did you mean '%s'?", w->node,
		       inv->path, meant);
}

static enum part part_named(const char *word)
{
	for (int i = 0; part_names[i]; i++)
		if (!strcmp(word, part_names[i]))
			return 1 << i;
	return 0;
}

static int run(const void *data, char **operands, struct err *err)
{
	const struct render_opts *o = data;
	struct render_request wish = { .opts = o, .parts = ALL };
	const struct session s = {
		.command = "config render",
		.not_hosted = true,
		.needs_kubeadm_file = true,
		.accept = accept,
		.recipe = render,
		.data = &wish,
		.quiet = true,
	};

	if (*operands && part_named(*operands))
		wish.parts = part_named(*operands++);
	wish.node = *operands ? *operands++ : NULL;
	if (*operands)
		return err_set(err, ERR_USAGE,
			       "'%s' is not one of keepalived, check, haproxy, proxy, kubeadm, "
			       "files, groups, supplies, defaults",
			       wish.parts == ALL ? wish.node : *operands);
	return session(&o->run, &s, err);
}

const struct cli_cmd config_render = {
	.name = "render",
	.summary = "print the files that hactl would write to each node",
	.description =
		"Masks secrets, unless you write files with --out. Use --from-nodes for values "
		"that only a node has, such as its network interface or its kubeadm version.\n\n"
		"A host name that does not resolve gets a placeholder address, except with --out "
		"and for 'proxy'.\n\n"
		"'proxy' is the script that sets up a node's proxy of loadBalancer: local. Without "
		"NODE, it fits every worker.\n\n"
		"'groups' is what a node gets from its groups and, with --from-nodes, its "
		"reserve.\n\n"
		"'supplies' lists the mirrors, the proxy, and the sources of the addons and the "
		"network plugin, with the values that hactl gives its chart.\n\n"
		"'defaults' lists the fields that protect a cluster, with their values and the "
		"reasons: for a new cluster or, with --from-nodes, for the one that runs.",
	.examples = "hactl config render keepalived m1\nhactl config render --from-nodes --out "
		    "rendered",
	.operands =
		"[keepalived|check|haproxy|proxy|kubeadm|files|groups|supplies|defaults] [NODE]",
	.max_operands = 2,
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct render_opts),
	.run = run,
};

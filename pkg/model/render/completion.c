#include "render/completion.h"

#include <stdio.h>
#include <string.h>

#include "kubeadm/args.h"
#include "tmpl/tmpl.h"

static struct kubeadm_config *from_template(enum kubeadm_api api, struct err *err)
{
	char name[32];
	const char *text;

	snprintf(name, sizeof(name), "kubeadm-%s.yaml", kubeadm_api_name(api));
	text = tmpl_text(name);
	return kubeadm_load(name, text, strlen(text), err);
}

static int check_newer(const struct kubeadm_config *user, const char *kubeadm, enum kubeadm_api api,
		       struct err *err)
{
	for (size_t i = 0; i < user->ndocs; i++)
		if (user->docs[i].api > api)
			return yaml_error(
				user->stream, yaml_get(user->docs[i].root, "apiVersion"), err,
				"the document is %s, but kubeadm %s on the nodes reads %s at most; "
				"use a newer release, or convert the original file with 'hactl "
				"config migrate --kubernetes-version %s'",
				kubeadm_api_name(user->docs[i].api), kubeadm, kubeadm_api_name(api),
				kubeadm);
	return 0;
}

int completion_start(struct completion *c, const struct kubeadm_config *user, const char *kubeadm,
		     struct err *err)
{
	*c = (struct completion){ .kubeadm = kubeadm, .err = err };
	c->release = releases_find(kubeadm, err);
	if (!c->release)
		return -1;
	c->api = c->release->api;
	if (user && check_newer(user, kubeadm, c->api, err) < 0)
		return -1;
	c->config = user ? kubeadm_moved(user, c->api, NULL, err) : from_template(c->api, err);
	return c->config ? 0 : -1;
}

/* Returns a value, or NULL if it is missing or empty. */
static const struct yaml_node *given(const struct kubeadm_config *config, enum kubeadm_kind kind,
				     const char *path)
{
	const struct kubeadm_doc *d = kubeadm_doc(config, kind);
	const struct yaml_node *n = d ? yaml_find(d->root, path) : NULL;

	return yaml_is_null(n) || (n->type == YAML_SCALAR && !*n->value) ? NULL : n;
}

int completion_check(const struct kubeadm_config *user, enum kubeadm_kind kind, const char *path,
		     const char *ours, const char *what, bool (*same)(const char *, const char *),
		     struct err *err)
{
	const struct yaml_node *n = user && ours ? given(user, kind, path) : NULL;

	if (!n || same(n->value, ours))
		return 0;
	return yaml_error(user->stream, n, err,
			  "'%s' is '%s' here, but %s is '%s'; remove it here, or use the same "
			  "value in both places",
			  path, n->value, what, ours);
}

int completion_check_endpoint(const struct kubeadm_config *user, enum kubeadm_kind kind,
			      const char *path, const char *endpoint, const char *outside,
			      struct err *err)
{
	static const char what[] = "the endpoint in hactl.yaml";
	auto_err struct err other = ERR_INIT;

	if (completion_check(user, kind, path, endpoint, what, same_endpoint, &other) == 0)
		return 0;
	return completion_check(user, kind, path, outside ?: endpoint, what, same_endpoint, err);
}

int completion_check_node(const struct kubeadm_config *user, const struct completion_node *n,
			  struct err *err)
{
	auto_free char *address = NULL;

	if (completion_check(user, n->kind, "nodeRegistration.name", n->name, "the node's name",
			     same_name, err) < 0 ||
	    completion_check(user, n->kind, "nodeRegistration.criSocket", n->cri_socket,
			     "the node's CRI socket", same_socket, err) < 0)
		return -1;
	if (!n->endpoint_path)
		return 0;
	address = buf_text("%s.advertiseAddress", n->endpoint_path);
	return completion_check(user, n->kind, address, n->address, "the node's address",
				same_address, err);
}

int completion_set(struct completion *c, enum kubeadm_kind kind, const char *path,
		   const char *value)
{
	const struct yaml_new new = { .string = value };

	return kubeadm_set(&c->config, c->api, kind, path, &new, c->err);
}

int completion_default(struct completion *c, enum kubeadm_kind kind, const char *path,
		       const char *value)
{
	return !value || given(c->config, kind, path) ? 0 : completion_set(c, kind, path, value);
}

static int edited(struct completion *c, struct yaml_edit *e)
{
	struct kubeadm_config *next = kubeadm_edited(c->config, e, c->err);

	if (!next)
		return -1;
	kubeadm_free(c->config);
	c->config = next;
	return 0;
}

int completion_unset(struct completion *c, enum kubeadm_kind kind, const char *path)
{
	const struct kubeadm_doc *d = kubeadm_doc(c->config, kind);
	const struct yaml_node *n = d ? yaml_find(d->root, path) : NULL;
	auto_yaml_edit struct yaml_edit e = YAML_EDIT_INIT;

	if (!n)
		return 0;
	yaml_edit_remove(&e, c->config->stream, n, true);
	return edited(c, &e);
}

/* Visits every value, because an alias or a merge key can bring a token from anywhere. */
static void drop_tokens(struct yaml_edit *e, const struct yaml_stream *s, const struct yaml_node *n)
{
	if (n->alias)
		return;
	if (kubeadm_is_public_token(n))
		yaml_edit_splice(e, n->anchored ? yaml_content_start(s, n) : n->start, n->end,
				 "null");
	for (const struct yaml_node *item = n->child; item; item = item->next)
		drop_tokens(e, s, item);
}

int completion_drop_public_tokens(struct completion *c)
{
	const struct kubeadm_doc *d = kubeadm_doc(c->config, INIT);
	auto_yaml_edit struct yaml_edit e = YAML_EDIT_INIT;

	if (d)
		drop_tokens(&e, c->config->stream, d->root);
	return e.n ? edited(c, &e) : 0;
}

static bool has(const struct yaml_node *list, const char *value)
{
	for (const struct yaml_node *n = list ? list->child : NULL; n; n = n->next)
		if (n->value && !strcasecmp(n->value, value))
			return true;
	return false;
}

int completion_add(struct completion *c, enum kubeadm_kind kind, const char *path,
		   const char *const *values)
{
	const struct yaml_node *list = given(c->config, kind, path);
	auto_strs struct strs missing = STRS_INIT;

	for (; values && *values; values++)
		if (!has(list, *values) && !strs_has(&missing, *values))
			strs_add(&missing, *values);
	if (!missing.n)
		return 0;
	const struct yaml_new new = { .strings = (const char *const *)missing.v };

	return kubeadm_set(&c->config, c->api, kind, path, &new, c->err);
}

/* kubeadm refuses names beside 'all'. */
int completion_ignore(struct completion *c, enum kubeadm_kind kind, const char *const *checks)
{
	static const char path[] = "nodeRegistration.ignorePreflightErrors";
	static const char *const all[] = { "all", NULL };

	if (has(given(c->config, kind, path), "all"))
		return 0;
	for (const char *const *check = checks; check && *check; check++)
		if (!strcasecmp(*check, "all"))
			return completion_unset(c, kind, path) < 0 ?
				       -1 :
				       completion_add(c, kind, path, all);
	return completion_add(c, kind, path, checks);
}

int completion_append_argument(struct completion *c, enum kubeadm_kind kind, const char *path,
			       const char *name, const char *value)
{
	const char *const pairs[] = { "name", name, "value", value, NULL };
	const struct yaml_new item = { .pairs = pairs };
	auto_free char *key = buf_text("%s.%s", path, name);

	if (c->api >= KUBEADM_V1BETA4)
		return kubeadm_set(&c->config, c->api, kind, path, &item, c->err);
	return completion_set(c, kind, key, value);
}

bool completion_has_argument(const struct completion *c, enum kubeadm_kind kind, const char *path,
			     const char *name)
{
	return args_find(given(c->config, kind, path), name);
}

int completion_argument(struct completion *c, enum kubeadm_kind kind, const char *path,
			const char *name, const char *value)
{
	if (completion_has_argument(c, kind, path, name))
		return 0;
	return completion_append_argument(c, kind, path, name, value);
}

int completion_change_argument(struct completion *c, enum kubeadm_kind kind, const char *path,
			       const char *name, const char *value)
{
	const struct yaml_node *args = given(c->config, kind, path), *n = args_find(args, name);
	const struct yaml_new new = { .string = value };
	auto_yaml_edit struct yaml_edit e = YAML_EDIT_INIT;

	if (!n)
		return 0;
	return yaml_edit_set(&e, c->config->stream, n->key ? args : n, n->key ? name : "value",
			     &new, c->err) < 0 ?
		       -1 :
		       edited(c, &e);
}

/* By default, the kubelet takes the address of the default route. */
static int add_node_ip(struct completion *c, const struct completion_node *n)
{
	const struct yaml_node *args = given(c->config, n->kind,
					     "nodeRegistration.kubeletExtraArgs");
	/* with a cloud provider, older kubelets accept only one, and it tells them the others */
	const char *ip = n->node_ip && !args_find(args, "cloud-provider") ? n->node_ip : n->address;

	if (ip)
		return completion_argument(c, n->kind, "nodeRegistration.kubeletExtraArgs",
					   "node-ip", ip);
	return 0;
}

static int add_resolv_conf(struct completion *c, const struct completion_node *n)
{
	if (n->resolv_conf)
		return completion_argument(c, n->kind, "nodeRegistration.kubeletExtraArgs",
					   "resolv-conf", n->resolv_conf);
	return 0;
}

static int set_socket(struct completion *c, const struct completion_node *n)
{
	static const char scheme[] = "unix://";
	const char *plain = n->cri_socket;
	char url[256];

	if (!plain)
		return 0;
	plain += strncmp(plain, scheme, sizeof(scheme) - 1) ? 0 : sizeof(scheme) - 1;
	snprintf(url, sizeof(url), "%s%s", *plain == '/' ? scheme : "", plain);
	return completion_default(c, n->kind, "nodeRegistration.criSocket",
				  c->release->socket_url ? url : plain);
}

/* Sets an empty list. If the list is missing, kubeadm adds the control-plane taint. */
static int set_no_taints(struct completion *c, const struct completion_node *n)
{
	const struct yaml_new none = { .raw = "[]" };

	if (!n->untainted || given(c->config, n->kind, "nodeRegistration.taints"))
		return 0;
	return kubeadm_set(&c->config, c->api, n->kind, "nodeRegistration.taints", &none, c->err);
}

/* Appends to the kubelet's option, which starts with first unless the file has it. */
static int extend_option(struct completion *c, const struct completion_node *n, const char *name,
			 const char *first, const char *more)
{
	static const char args[] = "nodeRegistration.kubeletExtraArgs";
	const struct yaml_node *arg = args_find(given(c->config, n->kind, args), name),
			       *value = arg && !arg->key ? yaml_get(arg, "value") : arg;
	const char *has = value ? value->value : NULL, *start = has ?: first;
	auto_free char *all = buf_text("%s%s%s", start, *start ? "," : "", more ?: "");

	if (!more || !*more)
		return 0;
	return (has ? completion_change_argument : completion_argument)(c, n->kind, args, name,
									all);
}

static const char *text_of(const struct yaml_node *map, const char *key)
{
	const struct yaml_node *n = yaml_get(map, key);

	return n && n->value ? n->value : "";
}

/* So that the Node has them before a pod is scheduled. The option replaces kubeadm's taints. */
static int add_own(struct completion *c, const struct completion_node *n)
{
	const struct yaml_node *list = given(c->config, n->kind, "nodeRegistration.taints");
	const struct render_own *own = &n->own;
	auto_buf struct buf taints = BUF_INIT;

	for (const struct yaml_node *t = list ? list->child : NULL; t; t = t->next)
		buf_printf(&taints, "%s%s=%s:%s", taints.len ? "," : "", text_of(t, "key"),
			   text_of(t, "value"), text_of(t, "effect"));
	if (extend_option(c, n, "node-labels", "", own->labels) < 0 ||
	    extend_option(c, n, "register-with-taints", buf_str(&taints), own->taints) < 0)
		return -1;
	return c->api < KUBEADM_V1BETA3 ?
		       0 :
		       completion_default(c, n->kind, "patches.directory", own->patches);
}

int completion_node(struct completion *c, const struct completion_node *n)
{
	auto_free char *address = NULL;

	if (n->endpoint_path) {
		address = buf_text("%s.advertiseAddress", n->endpoint_path);
		if (completion_default(c, n->kind, address, n->address) < 0)
			return -1;
	}
	if (completion_default(c, n->kind, "nodeRegistration.name", n->name) < 0 ||
	    set_socket(c, n) < 0 || add_node_ip(c, n) < 0 || add_resolv_conf(c, n) < 0 ||
	    add_own(c, n) < 0 || set_no_taints(c, n) < 0)
		return -1;
	if (c->api < KUBEADM_V1BETA2)
		return 0;
	return completion_ignore(c, n->kind, n->ignore_preflight_errors);
}

int completion_keep(struct completion *c, unsigned kinds, bool foreign)
{
	auto_yaml_edit struct yaml_edit e = YAML_EDIT_INIT;

	for (size_t i = 0; i < yaml_count(c->config->stream); i++) {
		const struct kubeadm_doc *d = NULL;

		for (size_t k = 0; k < c->config->ndocs; k++)
			if (c->config->docs[k].index == i)
				d = &c->config->docs[k];
		if (d ? !(kinds & 1u << d->kind) : !foreign)
			yaml_edit_remove_document(&e, c->config->stream, i, false);
	}
	return e.n ? edited(c, &e) : 0;
}

int completion_finish(struct completion *c, struct buf *out)
{
	auto_yaml_edit struct yaml_edit e = YAML_EDIT_INIT;

	yaml_edit_split_documents(&e, c->config->stream);
	yaml_edit_apply(c->config->stream, &e, out);
	return 0;
}

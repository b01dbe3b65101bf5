/* Finds values that were copied from examples, and do harm in a cluster. */
#include <string.h>

#include "kubeadm/config.h"
#include "kubeadm/releases.h"

bool kubeadm_is_public_token(const struct yaml_node *n)
{
	static const char *const tokens[] = {
		"abcdef.0123456789abcdef", "abcdef.1234567890abcdef", "9a08jv.c0izixklcxtmnze7",
		"783bde.3f89s0fje9f38fhf", "07401b.f395accd246ae52d",
	};

	for (size_t i = 0; n && n->value && i < countof(tokens); i++)
		if (!strcmp(n->value, tokens[i]))
			return true;
	return false;
}

size_t kubeadm_list_frozen(const struct yaml_node *root,
			   const struct yaml_node *out[KUBEADM_REPOSITORIES])
{
	static const char *const paths[KUBEADM_REPOSITORIES] = {
		"imageRepository",
		"dns.imageRepository",
		"etcd.local.imageRepository",
	};
	size_t count = 0;

	for (size_t i = 0; i < KUBEADM_REPOSITORIES; i++) {
		const struct yaml_node *n = yaml_find(root, paths[i]);

		if (n && n->value && !strncmp(n->value, "k8s.gcr.io", 10))
			out[count++] = n;
	}
	return count;
}

/* Releases before v1beta3 have all their images there. */
static void check_registries(const struct kubeadm_config *c, const struct kubeadm_doc *d)
{
	const char *version = kubeadm_checked_release(c);
	enum kubeadm_api api = version || c->report->is_completed ? releases_get(version)->api :
								    d->api;
	const struct yaml_node *frozen[KUBEADM_REPOSITORIES];
	size_t n = api >= KUBEADM_V1BETA3 ? kubeadm_list_frozen(d->root, frozen) : 0;

	for (size_t i = 0; i < n; i++)
		kubeadm_find(c, KUBEADM_ADVICE, frozen[i], KUBEADM_FROZEN);
}

const struct yaml_node *kubeadm_find_master_taint(const struct yaml_node *root)
{
	const struct yaml_node *taints = yaml_find(root, "nodeRegistration.taints");

	for (const struct yaml_node *t = taints ? taints->child : NULL; t; t = t->next) {
		const struct yaml_node *key = yaml_find(t, "key");

		if (key && key->value && !strcmp(key->value, "node-role.kubernetes.io/master"))
			return key;
	}
	return NULL;
}

/* Without a version, hactl installs a recent release. */
static void check_registration(const struct kubeadm_config *c, const struct kubeadm_doc *d)
{
	const char *version = kubeadm_checked_release(c);
	const struct yaml_node *socket = yaml_find(d->root, "nodeRegistration.criSocket");
	const struct yaml_node *taint = kubeadm_find_master_taint(d->root);
	const struct release *release = releases_get(version);

	if (!version && !c->report->is_completed)
		return;
	if (release->socket_url && socket && strstr(socket->value ?: "", "dockershim"))
		kubeadm_find(c, KUBEADM_ADVICE, socket, KUBEADM_DOCKERSHIM);
	if (!release->master_taint && taint)
		kubeadm_find(c, KUBEADM_ADVICE, taint, KUBEADM_MASTER_TAINT);
}

static void check_tokens(const struct kubeadm_config *c, const struct yaml_node *list)
{
	const char *result = c->report->is_completed ? "hactl does not use it" :
						       "anyone can join a node with it";

	for (const struct yaml_node *n = list ? list->child : NULL; n; n = n->next)
		if (kubeadm_is_public_token(yaml_get(n, "token")))
			kubeadm_find(c, KUBEADM_ADVICE, yaml_get(n, "token"),
				     "this token is a public example, so %s; remove the field, and "
				     "kubeadm creates one",
				     result);
}

void kubeadm_check_examples(struct kubeadm_config *c)
{
	c->phase = KUBEADM_EXAMPLES;
	for (const struct kubeadm_doc *d = c->docs; d < c->docs + c->ndocs; d++) {
		if (d->kind == CLUSTER)
			check_registries(c, d);
		else if (d->kind == INIT)
			check_tokens(c, yaml_get(d->root, "bootstrapTokens"));
		if (d->kind == INIT || d->kind == JOIN)
			check_registration(c, d);
	}
	c->phase = KUBEADM_FIELDS;
}

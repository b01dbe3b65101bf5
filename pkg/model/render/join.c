/* Writes the file for `kubeadm join`. It has a token, so every buffer that held it is wiped. */
#include "render/render.h"

#include <stdio.h>
#include <string.h>

#include "render/completion.h"

static int check(const struct kubeadm_config *user, const struct render_join *in,
		 const struct completion_node *n, struct err *err)
{
	const struct kubeadm_doc *d = user ? kubeadm_doc(user, JOIN) : NULL;
	const struct yaml_node *file = d ? yaml_find(d->root, "discovery.file") : NULL;

	if (!yaml_is_null(file))
		return yaml_error(user->stream, file->key, err,
				  "hactl creates a token for each join and does not use "
				  "discovery.file; remove it");
	if (completion_check_endpoint(user, JOIN, "discovery.bootstrapToken.apiServerEndpoint",
				      in->endpoint, in->outside, err) < 0)
		return -1;
	return completion_check_node(user, n, err);
}

/* Removes the user's own credentials, which may be outdated. hactl creates the token, pins the CA,
 * and has already copied the control plane's keys. */
static int remove_credentials(struct completion *c, bool control_plane)
{
	static const char *const paths[] = {
		"discovery.bootstrapToken.caCertHashes",
		"discovery.bootstrapToken.unsafeSkipCAVerification",
		"discovery.tlsBootstrapToken",
	};

	for (size_t i = 0; i < countof(paths); i++)
		if (completion_unset(c, JOIN, paths[i]) < 0)
			return -1;
	return completion_unset(c, JOIN,
				control_plane ? "controlPlane.certificateKey" : "controlPlane");
}

static int set_discovery(struct completion *c, const struct render_join *in)
{
	const char *const hashes[] = { in->ca_hash, NULL };

	if (completion_set(c, JOIN, "discovery.bootstrapToken.apiServerEndpoint", in->endpoint) <
		    0 ||
	    completion_add(c, JOIN, "discovery.bootstrapToken.caCertHashes", hashes) < 0)
		return -1;
	return completion_set(c, JOIN, "discovery.bootstrapToken.token", in->token);
}

static int set_bind_port(struct completion *c, const struct render_join *in)
{
	static const char path[] = "controlPlane.localAPIEndpoint.bindPort";
	const struct kubeadm_doc *d = kubeadm_doc(c->config, JOIN);
	char port[16];
	const struct yaml_new new = { .raw = port };

	if (!in->control_plane || !in->bind_port || in->bind_port == 6443 ||
	    (d && !yaml_is_null(yaml_find(d->root, path))))
		return 0;
	snprintf(port, sizeof(port), "%d", in->bind_port);
	return kubeadm_set(&c->config, c->api, JOIN, path, &new, c->err);
}

/* ---- what users set for the first node and mean for all ---- */

#define ARGS "nodeRegistration.kubeletExtraArgs"

static const char *scalar(const struct yaml_node *map, const char *path)
{
	const struct yaml_node *n = map ? yaml_find(map, path) : NULL;

	return n ? n->value : NULL;
}

static int inherit_arguments(struct completion *c, const struct yaml_node *args)
{
	auto_strs struct strs inherited = STRS_INIT;

	for (const struct yaml_node *n = args ? args->child : NULL; n; n = n->next) {
		const char *name = n->key ? n->key->value : scalar(n, "name"),
			   *value = n->key ? n->value : scalar(n, "value");

		if (!name || !value || !strcmp(name, "node-ip") ||
		    !strcmp(name, "hostname-override") || !strcmp(name, "provider-id") ||
		    !strcmp(name, "register-with-taints"))
			continue;
		if (completion_has_argument(c, JOIN, ARGS, name) && !strs_has(&inherited, name))
			continue;
		if (completion_append_argument(c, JOIN, ARGS, name, value) < 0)
			return -1;
		strs_add(&inherited, name);
	}
	return 0;
}

static int inherit_ignored(struct completion *c, const struct yaml_node *list)
{
	auto_strs struct strs values = STRS_INIT;

	for (const struct yaml_node *n = list ? list->child : NULL; n; n = n->next)
		if (n->value)
			strs_add(&values, n->value);
	return completion_ignore(c, JOIN, (const char *const *)values.v);
}

/* Without the node's name, its taints, and phases to skip. */
static int inherit(struct completion *c, const struct kubeadm_config *user, bool control_plane)
{
	static const char *const strings[] = { "nodeRegistration.imagePullPolicy",
					       "nodeRegistration.criSocket", "patches.directory" };
	size_t n = control_plane ? 3 : 2; /* workers have nothing to patch */
	const struct yaml_node *first;
	struct completion init;
	int rc = 0;

	if (!user || !kubeadm_doc(user, INIT))
		return 0;
	if (completion_start(&init, user, c->kubeadm, c->err) < 0)
		return -1;
	first = kubeadm_doc(init.config, INIT)->root;
	for (size_t i = 0; i < n && rc == 0; i++)
		rc = completion_default(c, JOIN, strings[i], scalar(first, strings[i]));
	if (rc == 0)
		rc = inherit_ignored(c, yaml_find(first, "nodeRegistration.ignorePreflightErrors"));
	if (rc == 0)
		rc = inherit_arguments(c, yaml_find(first, ARGS));
	kubeadm_free(init.config);
	return rc;
}

/* kubeadm lets kubelets read the CA from certificatesDir, but writes a worker's to the usual place.
 */
static int set_ca_path(struct completion *c, const struct kubeadm_config *user)
{
	struct kubeadm_facts f;

	kubeadm_facts(user, &f);
	if (!user || !strcmp(f.certificates_dir, "/etc/kubernetes/pki"))
		return 0;
	for (size_t i = 0; i < yaml_count(user->stream); i++) {
		const struct yaml_node *root = yaml_root(user->stream, i);

		if (root && yaml_find(root, "authentication.x509.clientCAFile"))
			return 0;
	}
	auto_free char *path = buf_text("%s/ca.crt", f.certificates_dir);

	return completion_default(c, JOIN, "caCertPath", path);
}

static int complete(struct completion *c, const struct kubeadm_config *user,
		    const struct render_join *in, const struct completion_node *n)
{
	if (!kubeadm_doc(c->config, JOIN)) {
		kubeadm_free(c->config);
		if (completion_start(c, NULL, c->kubeadm, c->err) < 0)
			return -1;
	}
	if (completion_keep(c, 1u << JOIN, false) < 0 ||
	    remove_credentials(c, in->control_plane) < 0 || completion_node(c, n) < 0)
		return -1;
	if (!in->control_plane && set_ca_path(c, user) < 0)
		return -1;
	return inherit(c, user, in->control_plane) < 0 || set_bind_port(c, in) < 0 ?
		       -1 :
		       set_discovery(c, in);
}

int render_join(const struct kubeadm_config *user, const struct render_join *in, struct buf *out,
		struct err *err)
{
	const struct completion_node n = {
		.kind = JOIN,
		.endpoint_path = in->control_plane ? "controlPlane.localAPIEndpoint" : NULL,
		.name = in->node_name,
		.address = in->advertise_address,
		.node_ip = in->node_ip,
		.cri_socket = in->cri_socket,
		.resolv_conf = in->resolv_conf,
		.ignore_preflight_errors = in->ignore_preflight_errors,
		.untainted = in->control_plane && in->schedulable,
		.own = in->own,
	};
	struct completion c;
	int rc;

	if (check(user, in, &n, err) < 0 || completion_start(&c, user, in->kubeadm, err) < 0)
		return -1;
	rc = complete(&c, user, in, &n);
	if (rc == 0)
		rc = completion_finish(&c, out);
	kubeadm_free(c.config);
	return rc;
}

/* Takes the endpoint and the name from the kubeadm file, if hactl.yaml lacks them. */
#include <string.h>

#include "inventory/read.h"
#include "yaml/overlay.h"

static const struct yaml_limits limits = { .bytes = 4 << 20, .depth = 64 };

/* Reads only its YAML: other errors in it must not keep a command from repairing the cluster. */
static struct yaml_stream *parse_file(const char *path, struct err *err)
{
	auto_wipe struct buf text = BUF_INIT;

	if (inv_read_file(path, limits.bytes, &text, err) < 0)
		return nullptr;
	struct yaml_stream *s = yaml_parse(path, buf_str(&text), text.len, &limits, err);

	if (!s)
		err_quote_if(err, buf_str(&text), text.len, "kind");
	return s;
}

/* Returns NULL if it is missing or empty. */
static struct yaml_node *find(const struct yaml_stream *s, const char *kind, const char *path)
{
	for (size_t i = 0; i < yaml_count(s); i++) {
		const struct yaml_node *own = yaml_get(yaml_root(s, i), "kind");
		struct yaml_node *n = yaml_find(yaml_root(s, i), path);

		if (own && !strcmp(own->value ?: "", kind))
			return !yaml_is_null(n) && n->len ? n : nullptr;
	}
	return nullptr;
}

/* Without a port, kubeadm uses that of the API server. */
static void add_port(struct inv_reader *r, struct yaml_node *endpoint, const struct yaml_node *bind)
{
	char host[INV_HOST_MAX];
	int port = 0;
	long number;

	if (!bind || yaml_int(bind, &number) < 0 || number < 1 || number > UINT16_MAX ||
	    inv_split_host(endpoint->value, host, &port) < 0 || port)
		return;
	endpoint->value = inv_split_endpoint(r, endpoint->value, (int)number).text;
	endpoint->len = (uint32_t)strlen(endpoint->value);
}

static void take(struct inv_reader *r, struct yaml_node *root, const struct yaml_stream *s)
{
	struct yaml_node *name = find(s, "ClusterConfiguration", "clusterName"),
			 *endpoint = find(s, "ClusterConfiguration", "controlPlaneEndpoint");

	if (name && r->inv->is_unnamed && inv_name_rule.ok(name->value))
		r->inv->name = name->value;
	if (!endpoint || yaml_get(root, "endpoint") || inv_is_of_proxies(root, endpoint->value))
		return;
	add_port(r, endpoint, find(s, "InitConfiguration", "localAPIEndpoint.bindPort"));
	yaml_move_entry(root, "endpoint", endpoint);
}

int inv_take_from_kubeadm(struct inv_reader *r, struct yaml_node *root, struct err *err)
{
	const struct yaml_node *file = yaml_find(root, "kubeadm.config"),
			       *balancer = yaml_get(root, "loadBalancer");
	bool has_endpoint = yaml_get(root, "endpoint"),
	     is_local = balancer && !strcmp(balancer->value ?: "", "local");
	auto_err struct err why = ERR_INIT;

	r->inv->is_unnamed = yaml_is_null(yaml_get(root, "name"));
	/* what a shared file names is not one cluster's */
	if (yaml_is_null(file) || !file->value || yaml_source(r->stream, file) != r->stream ||
	    (has_endpoint && !r->inv->is_unnamed))
		return 0;
	struct yaml_stream *s = parse_file(inv_resolve(r, file, file->value), &why);

	if (!s && !has_endpoint && !is_local)
		return yaml_error(r->stream, file, err,
				  "field 'endpoint' is missing, and cannot be taken from %.*s; "
				  "correct that file, or set endpoint",
				  (int)strcspn(why.msg, "\n"), why.msg);
	if (!s)
		return 0;
	yaml_attach(r->stream, s);
	take(r, root, s);
	return 0;
}

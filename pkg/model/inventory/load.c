#include "inventory/inventory.h"

#include <stdio.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "base/file.h"
#include "ha/ha.h"
#include "inventory/read.h"
#include "yaml/json.h"

enum { BYTES_MAX = 1 << 20, DEPTH_MAX = 8, LABEL_MAX = 63, HOSTED_NAME_MAX = 40 };

const struct yaml_limits inv_limits = { .bytes = BYTES_MAX,
					.depth = DEPTH_MAX,
					.plain_only = true };

/* Checks the ssh map inside holder. */
static int check_password(const struct inv_reader *r, const struct yaml_node *holder,
			  const struct inv_ssh *ssh, struct err *err)
{
	if (!ssh->password_file || !ssh->password_env)
		return 0;
	return yaml_error(r->stream, yaml_find(yaml_find(holder, "ssh"), "passwordEnv"), err,
			  "use either passwordFile or passwordEnv, not both");
}

static int read_node(struct inv_reader *r, const struct yaml_node *y, const struct inv_ssh *ssh,
		     struct inv_node *node, struct err *err)
{
	node->ssh = *ssh;
	node->ssh.password_file = node->ssh.password_env = NULL;
	if ((y->value && !yaml_is_null(y) ? inv_read_short_node(r, y, node, err) :
					    inv_read_map(r, y, inv_node_keys, node, err)) < 0 ||
	    check_password(r, y, &node->ssh, err) < 0)
		return -1;
	if (!node->ssh.password_file && !node->ssh.password_env) {
		node->ssh.password_file = ssh->password_file;
		node->ssh.password_env = ssh->password_env;
	}
	if (!node->name && !inv_name_rule.ok(node->address))
		return yaml_error(r->stream, y, err,
				  "field 'name' is missing, and address '%s' cannot be the node's "
				  "name; use %s",
				  node->address, inv_name_rule.allowed);
	if (!node->name && !inv_is_dns_name(node->address))
		return yaml_error(r->stream, y, err,
				  "field 'name' is missing, for example name: m1");
	if (!node->name)
		node->name = node->address;
	if (strlen(node->name) > LABEL_MAX)
		return yaml_error(r->stream,
				  yaml_find(y, "name")            ?:
					  yaml_find(y, "address") ?:
								    y,
				  err,
				  "Kubernetes accepts node names of at most %d characters, not "
				  "%zu; set a shorter 'name'",
				  LABEL_MAX, strlen(node->name));
	return 0;
}

static int read_machine(struct inv_reader *r, const struct yaml_node *y, struct inventory *inv,
			struct err *err)
{
	struct inv_node *n = &inv->nodes[inv->nnodes + inv->netcd++];

	n->is_etcd = true;
	if (read_node(r, y, &inv->ssh, n, err) < 0)
		return -1;
	if (n->labels.n || n->ntaints || n->groups.n)
		return yaml_error(r->stream, y, err,
				  "an etcd machine is not a node of Kubernetes; remove its labels, "
				  "taints and groups");
	return 0;
}

static int count_machines(struct inv_reader *r, const struct yaml_node *list, struct inventory *inv,
			  size_t *n, struct err *err)
{
	inv->stacks_etcd = list && list->type == YAML_SCALAR && !strcmp(list->value, "none");
	if (inv->stacks_etcd)
		list = NULL;
	if (inv_count(r, list, "etcd", "machines, or none: - {name: e1, address: 192.0.2.31}", n,
		      err) < 0)
		return -1;
	if (*n && inv->hosted.config)
		return yaml_error(
			r->stream, list, err,
			"a hosted cluster runs its etcd on its hosts; remove etcd or hostedBy");
	if (*n > INVENTORY_ETCD_MAX)
		return yaml_error(r->stream, list, err,
				  "etcd has %zu machines; hactl supports at most %d", *n,
				  INVENTORY_ETCD_MAX);
	return 0;
}

/* Reads all lists, the control plane first. */
static int read_nodes(struct inv_reader *r, const struct yaml_node *root, struct inventory *inv,
		      struct err *err)
{
	const struct yaml_node *lists[] = { yaml_find(root, "controlPlane"),
					    yaml_find(root, "workers"), yaml_find(root, "etcd") };
	size_t n[3], before;

	if (inv_count(r, lists[0], "controlPlane", "nodes: - {name: m1, address: 192.0.2.11}",
		      &n[0], err) < 0 ||
	    inv_count(r, lists[1], "workers", "nodes: - {name: w1, address: 192.0.2.21}", &n[1],
		      err) < 0 ||
	    count_machines(r, lists[2], inv, &n[2], err) < 0)
		return -1;
	if (inv->hosted.config && !yaml_is_null(lists[0]))
		return yaml_error(
			r->stream, lists[0], err,
			"a hosted cluster has no control-plane nodes; remove controlPlane or "
			"hostedBy");
	if (!n[0] && !inv->hosted.config)
		return yaml_error(r->stream, lists[0], err, "controlPlane needs at least one node");
	if (n[0] > HA_PEERS_MAX)
		return yaml_error(r->stream, lists[0], err,
				  "controlPlane has %zu nodes; hactl supports at most %d", n[0],
				  HA_PEERS_MAX);
	inv->nodes = MUST(calloc(n[0] + n[1] + n[2] + 1, sizeof(*inv->nodes)));
	inv->ncontrol_plane = n[0];
	before = r->errors.n;
	for (int l = 0; l < 2; l++)
		for (const struct yaml_node *y = n[l] ? lists[l]->child : NULL;
		     y && r->errors.n < INV_ERRORS_MAX; y = y->next) {
			struct inv_node *node = &inv->nodes[inv->nnodes++];

			node->control_plane = l == 0;
			if (read_node(r, y, &inv->ssh, node, err) < 0)
				inv_keep_error(r, err);
		}
	for (const struct yaml_node *y = n[2] ? lists[2]->child : NULL;
	     y && r->errors.n < INV_ERRORS_MAX; y = y->next)
		if (read_machine(r, y, inv, err) < 0)
			inv_keep_error(r, err);
	return inv_errors_since(r, before, err);
}

/* Returns true if SSH reaches both nodes at the same place. */
static bool same_way(const struct inv_node *a, const struct inv_node *b)
{
	const char *one = a->ssh_address ? a->ssh_address : a->address,
		   *other = b->ssh_address ? b->ssh_address : b->address;

	return inv_same_host(one, other) && a->ssh.port == b->ssh.port &&
	       !strcmp(a->ssh.bastion ? a->ssh.bastion : "", b->ssh.bastion ? b->ssh.bastion : "");
}

/* Nodes with one address that SSH can tell apart are probably behind forwarded ports. */
static const char *advise_on_same_address(const struct inv_node *a, const struct inv_node *b)
{
	if (same_way(a, b) || (a->ssh_address && b->ssh_address))
		return "";
	return "; set address to each node's own address in the cluster's network, and sshAddress "
	       "to the one that SSH connects to";
}

static int check_unique(const struct inv_reader *r, const struct yaml_node *root,
			const struct inventory *inv, struct err *err)
{
	for (size_t i = 0; i < inventory_machines(inv); i++) {
		const struct inv_node *a = &inv->nodes[i];

		if (!strcmp(a->name, "control-plane") || !strcmp(a->name, "workers") ||
		    (inv->netcd && !strcmp(a->name, "etcd")))
			return yaml_error(
				r->stream, inv_node_at(root, inv, i, "name"), err,
				"in commands, '%s' means several nodes; choose another name",
				a->name);
		for (size_t j = 0; j < i; j++) {
			const struct inv_node *b = &inv->nodes[j];

			if (!strcmp(a->name, b->name))
				return yaml_error(r->stream, inv_node_at(root, inv, i, "name"), err,
						  "two nodes are named '%s'", a->name);
			if (inv_same_host(a->address, b->address))
				return yaml_error(r->stream, inv_node_at(root, inv, i, "address"),
						  err, "'%s' is already the address of node %s%s",
						  a->address, b->name,
						  advise_on_same_address(a, b));
			if (same_way(a, b))
				return yaml_error(
					r->stream, inv_node_at(root, inv, i, "sshAddress"), err,
					"SSH reaches node %s at the same address and port",
					b->name);
		}
	}
	return 0;
}

/* Adds a missing v, which is optional in kubeadm's documents. kubeadm takes v1.34 only as the label
 * stable-1.34. */
static void complete_version(struct inv_reader *r, struct inventory *inv)
{
	const char *v = inv->kubernetes_version;

	if (!v)
		return;
	v += *v == 'v';
	if (*v < '0' || *v > '9')
		return;
	strs_printf(&r->strings, "%s%s", strchr(v, '.') == strrchr(v, '.') ? "stable-" : "v", v);
	inv->kubernetes_version = r->strings.v[r->strings.n - 1];
}

/* Sets err to all errors, one per line. */
static int all_errors(const struct inv_reader *r, struct err *err)
{
	auto_buf struct buf text = BUF_INIT;

	for (size_t i = 0; i < r->errors.n; i++)
		buf_printf(&text, "%s%s", i ? "\n" : "", r->errors.v[i]);
	if (r->errors.n == INV_ERRORS_MAX)
		buf_puts(&text, "\ntoo many errors; there may be more");
	return err_set(err, ERR_CONFIG, "%s", buf_str(&text));
}

static int check_type(const struct inv_reader *r, const struct yaml_node *root, struct err *err)
{
	const struct yaml_node *version = yaml_find(root, "apiVersion"),
			       *kind = yaml_find(root, "kind");

	if (!version || !version->value || !kind || !kind->value ||
	    !strncmp(version->value, "hactl", 5) || !strcmp(kind->value, "Cluster"))
		return 0;
	return yaml_error(r->stream, kind, err,
			  "this is a %.40s, not a hactl.yaml; 'hactl config init' prints one",
			  kind->value);
}

/* Its name becomes part of a namespace and of a label. */
static int check_hosted(const struct inv_reader *r, const struct yaml_node *root,
			struct inventory *inv, struct err *err)
{
	static const char *const others[] = { "vip", "loadBalancer", "formerEndpoint" };
	const struct yaml_node *name = yaml_find(root, "name");

	for (size_t i = 0; i < countof(others); i++)
		if (yaml_find(root, others[i]))
			return yaml_error(r->stream, yaml_find(root, others[i]), err,
					  "a hosted cluster uses the VIP of its hosts; remove %s",
					  others[i]);
	if ((inv->is_unnamed && !strcmp(inv->name, INV_USUAL_NAME)) ||
	    strlen(inv->name) > HOSTED_NAME_MAX || strchr(inv->name, '.'))
		return yaml_error(r->stream, name ? name : root, err,
				  "a hosted cluster needs a name of at most %d characters without "
				  "dots, for example name: team-a",
				  HOSTED_NAME_MAX);
	if (inv->security.profile)
		return yaml_error(r->stream, yaml_find(root, "security.profile"), err,
				  "a profile needs control-plane nodes; for a hosted cluster, use "
				  "signKubeletCertificates and encryptSecrets");
	if (!yaml_is_null(yaml_find(root, "maintenance")))
		return yaml_error(r->stream, yaml_find(root, "maintenance"), err,
				  "the hosts maintain a hosted cluster by their own hactl.yaml; "
				  "remove maintenance here");
	inv->vip.provider = INV_VIP_NONE;
	inv->is_unnamed = false; /* its hosts find it by the name */
	return 0;
}

static void read_kube_vip(const struct inv_reader *r, const struct yaml_node *root,
			  struct inventory *inv)
{
	if (inv->vip.provider != INV_VIP_KUBE_VIP)
		return;
	inv->vip.kube_vip = true;
	inv->vip.provider = INV_VIP_NONE;
	inv_warn(r, yaml_find(root, "vip.provider"), inv,
		 "hactl does not manage kube-vip, and treats its VIP as an external load balancer; "
		 "copy its manifest to new control-plane nodes yourself");
}

const char *inventory_advice(const struct inventory *inv)
{
	return inv->netcd && inv->ncontrol_plane > 1 ? NULL : ha_advice((int)inv->ncontrol_plane);
}

static int read_cluster(struct inv_reader *r, struct inventory *inv, struct err *err)
{
	struct yaml_node *root = yaml_root(r->stream, 0);
	const char *advice;

	if (!root)
		return err_set(err, ERR_CONFIG,
			       "%s: the file is empty; 'hactl config init' prints an example",
			       yaml_name(r->stream));
	if (yaml_count(r->stream) > 1 && yaml_root(r->stream, 1))
		return yaml_error(r->stream, yaml_root(r->stream, 1), err,
				  "more than one document; the file describes one cluster");
	inv_defaults(inv_root_keys, inv);
	if (check_type(r, root, err) < 0 || inv_include(r, root, err) < 0 ||
	    inv_take_from_kubeadm(r, root, err) < 0 || inv_check_one_vip(r, root, err) < 0)
		return -1;
	if (inv_read_map(r, root, inv_root_keys, inv, err) < 0) {
		inv_keep_error(r, err);
		if (root->type == YAML_MAP && !yaml_is_null(yaml_find(root, "controlPlane")) &&
		    read_nodes(r, root, inv, err) < 0)
			inv_keep_error(r, err);
		return all_errors(r, err);
	}
	if (check_password(r, root, &inv->ssh, err) < 0)
		return -1;
	complete_version(r, inv);
	if (read_nodes(r, root, inv, err) < 0) {
		inv_keep_error(r, err);
		return all_errors(r, err);
	}
	if (check_unique(r, root, inv, err) < 0 || inv_read_groups(r, root, inv, err) < 0 ||
	    inv_read_supplies(r, root, inv, err) < 0)
		return -1;
	read_kube_vip(r, root, inv);
	inv_warn_of_retired(r, root);
	inv->offered_name = inv->is_unnamed ? inv->name : NULL;
	if (inv->hosted.config && check_hosted(r, root, inv, err) < 0)
		return -1;
	if (inv->netcd && (inv->netcd < 3 || inv->netcd % 2 == 0))
		inv_warn(r, yaml_find(root, "etcd"), inv,
			 "etcd needs more than half of its machines; use 3 to survive 1 failure, "
			 "or 5 to survive 2");
	if (!inv->hosted.config && (advice = inventory_advice(inv)))
		inv_warn(r, yaml_find(root, "controlPlane"), inv, advice);
	return inv_read_endpoint(r, root, inv, err);
}

static void free_reader(struct inv_reader *r)
{
	if (!r)
		return;
	inv_release_groups(r);
	yaml_stream_free(r->stream);
	strs_release(&r->strings);
	strs_release(&r->errors);
	free(r);
}

static int parse(const char *path, const char *text, size_t len, struct inventory *inv,
		 struct err *err)
{
	const char *name = strcmp(path, "-") ? path : "standard input";
	struct inv_reader *r = MUST(calloc(1, sizeof(*r)));

	*inv = (struct inventory){ .path = MUST(strdup(path)),
				   .origins = json_object(),
				   .owner = r };
	r->path = inv->path;
	r->inv = inv;
	r->stream = yaml_parse(name, text, len, &inv_limits, err);
	auto_free char *copy = MUST(strndup(text ?: "", r->stream ? len : 0));

	inv->text = inventory_keep(inv, copy);
	if (r->stream && !read_cluster(r, inv, err))
		return 0;
	err_quote_if(err, text, len, "kind");
	inventory_release(inv);
	return -1;
}

static int refuse_kubeadm_file(const char *path, struct err *err)
{
	const char *slash = strrchr(path, '/');
	bool is_stdin = !strcmp(path, "-");
	/* The shell would empty the file before hactl reads it. */
	bool has_our_name = !strcmp(slash ? slash + 1 : path, "hactl.yaml");

	err_clear(err);
	return err_set(err, ERR_CONFIG,
		       "%s: this is a kubeadm file, not a hactl.yaml; %srun 'hactl config init "
		       "--kubeadm-config %s HOST... >hactl.yaml', or set kubeadm.config in your "
		       "hactl.yaml to its path",
		       is_stdin ? "standard input" : path, has_our_name ? "rename it, then " : "",
		       is_stdin || has_our_name ? "FILE" : path);
}

/* A file is cleaned only if it has errors, so that no working one changes its meaning. */
int inventory_parse(const char *path, const char *text, size_t len, struct inventory *inv,
		    struct err *err)
{
	auto_wipe struct buf clean = BUF_INIT;
	const char *other;

	if (parse(path, text, len, inv, err) == 0)
		return 0;
	if (len > BYTES_MAX)
		return -1;
	if ((other = inventory_name_other(text, len))) {
		err_clear(err);
		return err_set(err, ERR_CONFIG,
			       "%s: this is %s, not a hactl.yaml; 'hactl config init' prints one",
			       strcmp(path, "-") ? path : "standard input", other);
	}
	if (inv_is_kubeadm_file(text, len))
		return refuse_kubeadm_file(path, err);
	if (!inv_clean(text, len, &clean))
		return -1;
	err_clear(err);
	return parse(path, buf_str(&clean), clean.len, inv, err);
}

int inv_read_file(const char *path, size_t max, struct buf *text, struct err *err)
{
	struct stat st;

	if (!strcmp(path, "-") || (stat(path, &st) == 0 && !S_ISREG(st.st_mode)))
		return err_set(err, ERR_CONFIG, "%s: not a regular file", path);
	return file_read(path, max, text, err);
}

int inventory_unreadable(const char *path, struct err *err)
{
	err->kind = ERR_CONFIG;
	if (!strcmp(path, "-") || access(path, F_OK) == 0 || errno != ENOENT)
		return -1;
	err_clear(err);
	return err_set(err, ERR_CONFIG,
		       "%s: no such file; create it with 'hactl config init ... >%s', or name "
		       "another with -c FILE",
		       path, path);
}

int inventory_load(const char *path, struct inventory *inv, struct err *err)
{
	auto_wipe struct buf text = BUF_INIT;

	*inv = (struct inventory){ 0 };
	if (file_read(path, BYTES_MAX, &text, err) < 0)
		return inventory_unreadable(path, err);
	return inventory_parse(path, buf_str(&text), text.len, inv, err);
}

void inventory_release(struct inventory *inv)
{
	for (size_t i = 0; i < inventory_machines(inv); i++)
		inv_release_node(&inv->nodes[i]);
	strs_release(&inv->groups);
	strs_release(&inv->included);
	free(inv->nodes);
	free(inv->addons);
	free(inv->plugin.manifests);
	strs_release(&inv->plugin.images);
	free(inv->mirrors.registries);
	strs_release(&inv->proxy.except);
	strs_release(&inv->kubeadm.ignore_preflight_errors);
	strs_release(&inv->warnings);
	json_decref(inv->origins);
	free_reader(inv->owner);
	free(inv->path);
	*inv = (struct inventory){ 0 };
}

int inventory_load_hosts(const struct inventory *guest, struct inventory *hosts, struct err *err)
{
	if (inventory_load(guest->hosted.config, hosts, err) < 0)
		return err_wrap(err, "hostedBy in %s", guest->path);
	if (hosts->hosted.config)
		return err_set(err, ERR_CONFIG,
			       "hostedBy in %s: %s is a hosted cluster, which has no machines for "
			       "control planes; name the cluster that hosts it",
			       guest->path, hosts->path);
	if (!inventory_has_outside(hosts))
		return err_set(err, ERR_CONFIG,
			       "hostedBy in %s: %s has no endpoint, and a hosted cluster needs "
			       "one; give that cluster a VIP or a load balancer",
			       guest->path, hosts->path);
	if (guest->endpoint_port == hosts->endpoint_port)
		return err_set(err, ERR_CONFIG,
			       "the endpoint in %s has the port of the management cluster; choose "
			       "another, such as 7443",
			       guest->path);
	if (hosts->netcd)
		return err_set(err, ERR_CONFIG,
			       "%s has etcd machines, and such a cluster cannot host others; "
			       "choose other hosts",
			       hosts->path);
	for (const struct inv_node *a = guest->nodes; a < guest->nodes + guest->nnodes; a++)
		for (const struct inv_node *b = hosts->nodes; b < hosts->nodes + hosts->nnodes; b++)
			if (inv_same_host(a->address, b->address))
				return err_set(
					err, ERR_CONFIG,
					"%s in %s is also the node %s in %s; a machine can be "
					"in only one cluster, so remove it from one file",
					a->name, guest->path, b->name, hosts->path);
	return 0;
}

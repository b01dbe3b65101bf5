/* Turns kubeadm's static pods into DaemonSets: other ports, files from Secrets, fewer rights. */
#include <string.h>

#include "hosted/parts.h"
#include "pki/pki.h"
#include "tmpl/tmpl.h"

#define USER 65532 /* as in Kubernetes' own images */
#define ETCD_DATA "/var/lib/etcd"

/* A pod while it is put together. */
struct draft {
	const struct hosted *g;
	json_t *containers, *volumes;
	json_t *keys, *files; /* all that the guest has */
	struct buf sums;      /* the contents of those that the pod reads only when it starts */
};

static bool uses_ipv6(const struct hosted *g)
{
	return strchr(hosted_address(g->hosts->now->seed), ':');
}

/* ---- options ---- */

/* An empty value removes the option. */
static void PRINTF(3, 4) set_option(json_t *container, const char *name, const char *format, ...)
{
	json_t *words = json_object_get(container, "command");
	auto_free char *start = buf_text("--%s=", name), *value = NULL;
	va_list ap;

	for (size_t i = json_array_size(words); i-- > 0;)
		if (!strncmp(json_string_value(json_array_get(words, i)), start, strlen(start)))
			json_array_remove(words, i);
	va_start(ap, format);
	value = buf_vtext(format, ap);
	va_end(ap);
	if (*value)
		json_array_append_new(words, json_sprintf("%s%s", start, value));
}

static bool mentions(const json_t *container, const char *text)
{
	const json_t *word;

	JSON_EACH(word, json_object_get(container, "command"))
		if (strstr(json_string_value(word), text))
			return true;
	return false;
}

static void add_variable(json_t *container, const char *name, json_t *source)
{
	if (!json_is_array(json_object_get(container, "env")))
		json_object_set_new(container, "env", json_array());
	json_array_append_new(json_object_get(container, "env"),
			      json_pack("{s:s, s:o}", "name", name, "valueFrom", source));
}

static void add_field(json_t *container, const char *name, const char *field)
{
	add_variable(container, name, json_pack("{s:{s:s}}", "fieldRef", "fieldPath", field));
}

/* The first members are in the record, so that a new host changes no other pod. */
static void place_etcd(const struct hosted *g, json_t *c)
{
	static const char *const variables[] = { "ETCD_INITIAL_CLUSTER",
						 "ETCD_INITIAL_CLUSTER_STATE" };
	const char *host = uses_ipv6(g) ? "[$(HOST_IP)]" : "$(HOST_IP)";
	int client = g->port + HOSTED_PORT_ETCD, peer = g->port + HOSTED_PORT_PEER;

	/* On a host that leaves, the API server ends at the same time, and answers for another 3 s.
	 */
	json_object_set_new(c, "lifecycle",
			    json_pack("{s:{s:{s:i}}}", "preStop", "sleep", "seconds", 4));
	add_field(c, "HOST_NAME", "spec.nodeName");
	for (size_t i = 0; i < 2; i++)
		add_variable(c, variables[i],
			     json_pack("{s:{s:s, s:s}}", "configMapKeyRef", "name",
				       hosted_object_name(HOSTED_RECORD), "key", variables[i]));
	set_option(c, "initial-cluster", "%s", "");
	set_option(c, "initial-cluster-state", "%s", "");
	set_option(c, "name", "$(HOST_NAME)");
	set_option(c, "data-dir", ETCD_DATA);
	set_option(c, "advertise-client-urls", "https://%s:%d", host, client);
	set_option(c, "listen-client-urls", "https://127.0.0.1:%d,https://%s:%d", client, host,
		   client);
	set_option(c, "initial-advertise-peer-urls", "https://%s:%d", host, peer);
	set_option(c, "listen-peer-urls", "https://%s:%d", host, peer);
	set_option(c, "listen-metrics-urls", "http://127.0.0.1:%d", g->port + HOSTED_PORT_METRICS);
}

/* No kube-proxy of the guest runs on a host, so its API servers call pods instead of Services. */
static void place_api(const struct hosted *g, json_t *c)
{
	set_option(c, "advertise-address", "$(HOST_IP)");
	set_option(c, "etcd-servers", "https://127.0.0.1:%d", g->port + HOSTED_PORT_ETCD);
	if (!mentions(c, "--enable-aggregator-routing="))
		set_option(c, "enable-aggregator-routing", "true");
}

/* kubeadm asks for the first time after 10 s. */
static void place_probes(json_t *c, int port)
{
	static const char *const names[] = { "startupProbe", "livenessProbe", "readinessProbe" };

	for (size_t i = 0; i < 3; i++)
		json_object_update_new(json_object_get(json_object_get(c, names[i]), "httpGet"),
				       json_pack("{s:s, s:i}", "host", "127.0.0.1", "port", port));
	json_object_update_new(json_object_get(c, "startupProbe"),
			       json_pack("{s:i, s:i, s:i}", "initialDelaySeconds", 0,
					 "periodSeconds", 1, "failureThreshold", 240));
	json_object_del(c, "ports");
}

/* ---- volumes ---- */

/* Returns what follows dir in path: "" for dir itself, NULL if it is elsewhere. */
static const char *below(const char *path, const char *dir)
{
	size_t len = strlen(dir);

	return strncmp(path, dir, len) || !strchr("/", path[len]) ? NULL : path + len + !!path[len];
}

/* A container gets only those keys that its options name. Returns true if dir is a file. */
static bool add_source(struct draft *d, const json_t *c, enum hosted_object which, const char *dir,
		       json_t *sources)
{
	const json_t *all = which == HOSTED_KEYS ? d->keys : d->files;
	auto_json json_t *items = json_array();
	bool is_file = false;
	const char *path;

	PLANE_EACH(path, all) {
		const char *rest = below(path, dir);

		if (!rest ||
		    (which == HOSTED_KEYS ? !mentions(c, path) : !!json_object_get(d->keys, path)))
			continue;
		auto_json json_t *one = json_pack("{s:s}", path, ""), *packed = hosted_pack(one);

		json_array_append_new(items, json_pack("{s:s, s:s}", "key",
						       json_object_iter_key(json_object_iter(
							       json_find(packed, "data"))),
						       "path", *rest ? rest : "file"));
		is_file |= !*rest;
		if (!plane_matches(path, "*/pki/etcd/@(server|peer).*")) /* etcd reads these again
									  */
			buf_printf(&d->sums, "%s\n", kube_text(all, path));
	}
	if (json_array_size(items))
		json_array_append_new(sources,
				      json_pack("{s:{s:s, s:O}}", "secret", "name",
						hosted_object_name(which), "items", items));
	return is_file;
}

static const char *host_path_of(const json_t *pod, const char *name)
{
	const json_t *volume;

	JSON_EACH(volume, json_find(pod, "spec.volumes"))
		if (!strcmp(kube_text(volume, "name"), name))
			return json_find_text(volume, "hostPath.path");
	return "";
}

/* Returns true if the volume is a directory of the host, which only root can write to. */
static bool place_mount(struct draft *d, const json_t *pod, const json_t *c, json_t *mount)
{
	bool is_data = !strcmp(kube_text(mount, "name"), "etcd-data");
	auto_free char *dir = plane_clean_path(host_path_of(pod, kube_text(mount, "name"))),
		       *name = buf_text("v%zu", json_array_size(d->volumes)),
		       *own = is_data ? buf_text("%s/etcd", d->g->dir) :
					buf_text("%s/root%s", d->g->dir, dir);
	auto_json json_t *sources = json_array();
	bool is_file = add_source(d, c, HOSTED_KEYS, dir, sources);

	is_file |= add_source(d, c, HOSTED_FILES, dir, sources);
	json_object_set_new(mount, "name", json_string(name));
	if (is_data)
		json_object_set_new(mount, "mountPath", json_string(ETCD_DATA));
	if (is_file)
		json_object_set_new(mount, "subPath", json_string("file"));
	if (json_array_size(sources) && !is_data) {
		json_array_append_new(d->volumes,
				      json_pack("{s:s, s:{s:O, s:i}}", "name", name, "projected",
						"sources", sources, "defaultMode", 0440));
		return false;
	}
	json_array_append_new(d->volumes, json_pack("{s:s, s:{s:s, s:s}}", "name", name, "hostPath",
						    "path", own, "type", "DirectoryOrCreate"));
	return true;
}

/* The images have their own CAs. Returns true if the container needs root. */
static bool place_mounts(struct draft *d, const json_t *pod, json_t *c)
{
	json_t *mounts = json_object_get(c, "volumeMounts");
	bool needs_root = false;

	for (size_t i = json_array_size(mounts); i-- > 0;)
		if (plane_matches(kube_text(json_array_get(mounts, i), "name"),
				  "@(ca-certs|etc-pki*|*-ca-certificates|flexvolume-dir)"))
			json_array_remove(mounts, i);
	for (size_t i = 0; i < json_array_size(mounts); i++)
		needs_root |= place_mount(d, pod, c, json_array_get(mounts, i));
	return needs_root;
}

/* ---- pods ---- */

/* The API server's program has that capability as an attribute, and does not start without. */
static void restrict_rights(json_t *c, bool needs_root)
{
	bool is_api = !strcmp(kube_text(c, "name"), plane_part_name(PLANE_API));

	json_object_set_new(c, "securityContext",
			    json_pack("{s:i, s:b, s:b, s:{s:[s], s:[s*]}}", "runAsUser",
				      needs_root ? 0 : USER, "allowPrivilegeEscalation", 0,
				      "readOnlyRootFilesystem", 1, "capabilities", "drop", "ALL",
				      "add", is_api ? "NET_BIND_SERVICE" : NULL));
}

static json_t *requests(const char *cpu, const char *memory)
{
	return json_pack("{s:{s:s, s:s}}", "requests", "cpu", cpu, "memory", memory);
}

static void add_container(struct draft *d, const json_t *pods, enum plane_part part)
{
	static const struct {
		enum hosted_port port; /* of its probes */
		const char *cpu, *memory;
	} parts[PLANE_PARTS] = {
		{ HOSTED_PORT_METRICS, "100m", "64Mi" },
		{ HOSTED_PORT_API, "100m", "256Mi" },
		{ HOSTED_PORT_MANAGER, "25m", "64Mi" },
		{ HOSTED_PORT_SCHEDULER, "25m", "32Mi" },
	};
	const json_t *pod = json_object_get(pods, plane_part_name(part));
	json_t *c = json_deep_copy(json_array_get(json_find(pod, "spec.containers"), 0));

	add_field(c, "HOST_IP", "status.hostIP");
	if (part == PLANE_ETCD)
		place_etcd(d->g, c);
	else
		set_option(c, "secure-port", "%d", d->g->port + (int)parts[part].port);
	if (part == PLANE_API)
		place_api(d->g, c);
	place_probes(c, d->g->port + (int)parts[part].port);
	restrict_rights(c, place_mounts(d, pod, c));
	if (!json_find(c, "resources.limits")) /* which a patch has set */
		json_object_set_new(c, "resources", requests(parts[part].cpu, parts[part].memory));
	json_array_append_new(d->containers, c);
}

static json_t *finish(struct draft *d, enum hosted_object set, const char *selector,
		      json_t *annotations, json_t *strategy)
{
	const char *name = hosted_object_name(set);
	json_t *spec = json_pack(
		"{s:b, s:b, s:b, s:s, s:i, s:{s:s}, s:[{s:s}], s:{s:i, s:{s:s}}, s:o, s:o}",
		"hostNetwork", 1, "automountServiceAccountToken", 0, "enableServiceLinks", 0,
		"priorityClassName", "system-cluster-critical", "terminationGracePeriodSeconds", 15,
		"nodeSelector", selector, "", "tolerations", "operator", "Exists",
		"securityContext", "fsGroup", USER, "seccompProfile", "type", "RuntimeDefault",
		"containers", d->containers, "volumes", d->volumes);
	auto_json json_t *both = json_pack("[OO]", spec, annotations);
	auto_free char *text = MUST(json_dumps(both, JSON_SORT_KEYS));
	char sum[65];

	buf_puts(&d->sums, text);
	pki_sha256(buf_str(&d->sums), d->sums.len, sum);
	buf_wipe(&d->sums);
	return json_pack("{s:{s:{s:{s:s}}, s:o, s:{s:{s:{s:s, s:s#}, s:o}, s:o}}}", "spec",
			 "selector", "matchLabels", "app", name, "updateStrategy", strategy,
			 "template", "metadata", "labels", "app", name, HOSTED_REVISION, sum, 16,
			 "annotations", annotations, "spec", spec);
}

/* With OnDelete, hactl chooses the order: a controller does not ask etcd for its quorum. */
json_t *hosted_describe(const struct hosted *g, enum hosted_object set, const json_t *pods)
{
	auto_json json_t *keys = hosted_unpack(g->objects[HOSTED_KEYS]), *files = hosted_files(g);
	struct draft d = { g, json_array(), json_array(), keys, files, BUF_INIT };

	for (enum plane_part part = 0; part < PLANE_PARTS; part++)
		if ((part == PLANE_ETCD) == (set == HOSTED_ETCD))
			add_container(&d, pods, part);
	return finish(&d, set, g->label, json_object(), json_pack("{s:s}", "type", "OnDelete"));
}

static void write_balancer(const struct hosted *g, struct buf *out)
{
	auto_free char *bind = buf_text(uses_ipv6(g) ? ":::%d v4v6" : ":%d", g->port),
		       *health = buf_text("%d", g->port + HOSTED_PORT_HEALTH);
	auto_buf struct buf servers = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;

	for (const struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (hosted_is_on(g, n))
			buf_printf(&servers, "\tserver %s %s:%d\n", n->name, hosted_address(n),
				   g->port + HOSTED_PORT_API);
	const struct tmpl_var vars[] = { { "bind", bind },
					 { "health", health },
					 { "servers", buf_str(&servers) },
					 { NULL, NULL } };

	(void)!tmpl_render("hosted-haproxy.cfg", vars, out, &ignored);
}

/* Its configuration is part of the pod. A new one shares the port until the old one has ended. */
json_t *hosted_describe_balancer(const struct hosted *g)
{
	json_t *probe = json_pack("{s:{s:s, s:i}, s:i}", "httpGet", "host", "127.0.0.1", "port",
				  g->port + HOSTED_PORT_HEALTH, "periodSeconds", 2);
	json_t *c = json_pack("{s:s, s:s, s:[sssss], s:O, s:o, s:o, s:[{s:s, s:s}]}", "name",
			      "haproxy", "image", hosted_text(g, "balancerImage"), "command",
			      "haproxy", "-W", "-db", "-f", "/conf/haproxy.cfg", "livenessProbe",
			      probe, "readinessProbe", probe, "resources", requests("100m", "32Mi"),
			      "volumeMounts", "name", "conf", "mountPath", "/conf");
	struct draft d = {
		.g = g,
		.containers = json_pack("[o]", c),
		.volumes = json_pack("[{s:s, s:{s:[{s:s, s:{s:s}}]}}]", "name", "conf",
				     "downwardAPI", "items", "path", "haproxy.cfg", "fieldRef",
				     "fieldPath", "metadata.annotations['haproxy.cfg']"),
	};
	auto_buf struct buf config = BUF_INIT;

	json_object_set_new(probe, "failureThreshold", json_integer(15));
	restrict_rights(c, false);
	write_balancer(g, &config);
	return finish(&d, HOSTED_BALANCER, "node-role.kubernetes.io/control-plane",
		      json_pack("{s:s}", "haproxy.cfg", buf_str(&config)),
		      json_pack("{s:{s:i, s:i}}", "rollingUpdate", "maxSurge", 1, "maxUnavailable",
				0));
}

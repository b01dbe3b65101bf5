/* The fields for what a cluster gets from outside: packages, images, its plugin and addons. */
#include <string.h>

#include "inventory/read.h"

#define ALNUM "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

static bool has_only(const char *s, const char *characters, size_t max)
{
	return *s && *s != '-' && !s[strspn(s, characters)] && strlen(s) <= max;
}

bool inventory_is_url(const char *place)
{
	return !strncmp(place, "https://", 8) || !strncmp(place, "http://", 7) ||
	       !strncmp(place, "oci://", 6);
}

/* These characters are plain text in the files of apt, dnf, containerd and systemd. */
static bool is_address(const char *s)
{
	return *s == 'h' && inventory_is_url(s) &&
	       has_only(strstr(s, "//") + 2, ALNUM ".-_~:/[]+", 1000);
}

static bool is_place(const char *s)
{
	return inventory_is_url(s) ? has_only(strstr(s, "//") + 2, ALNUM ".-_~:/[]+?=&%", 1000) :
				     inv_path_rule.ok(s);
}

static bool is_tag(const char *s)
{
	return has_only(s, ALNUM ".-+", 64);
}

static bool is_sum(const char *s)
{
	return has_only(s, "0123456789abcdef", 64) && strlen(s) == 64;
}

static bool is_label(const char *s)
{
	return inv_name_rule.ok(s) && !strchr(s, '.') && strlen(s) <= 50;
}

static bool is_exception(const char *s)
{
	return has_only(s, ALNUM ".-_:/", 253);
}

static bool is_registry(const char *s)
{
	return inv_endpoint_rule.ok(s);
}

const struct inv_rule inv_place_rule = { "a file path, or a URL without a password", "^.+$",
					 is_place };
static const struct inv_rule address_rule = {
	"an http:// or https:// URL without a password or a query",
	"^https?://",
	is_address,
};
static const struct inv_rule tag_rule = { "a version such as 1.2.3", NULL, is_tag };
static const struct inv_rule sum_rule = { "64 digits, as sha256sum prints them", "^[0-9a-f]{64}$",
					  is_sum };
static const struct inv_rule label_rule = {
	"up to 50 lower-case letters, digits and '-'",
	"^[a-z0-9-]{1,50}$",
	is_label,
};
static const struct inv_rule exception_rule = {
	"a host, a subnet, or a domain such as .example.com", NULL, is_exception
};
static const struct inv_rule registry_rule = { "a registry such as registry.k8s.io", NULL,
					       is_registry };

bool inv_is_url_rule(const struct inv_rule *rule)
{
	return rule == &inv_place_rule || rule == &address_rule;
}

#define LOGIN_KEY(field, place, server) \
	{ .name = (field), .type = INV_PATH, .offset = (place), \
	  .rule = &inv_path_rule, .example = "~/.config/hactl/login", .otherwise = "none", \
	  .help = "A file with the credentials for " server ": one line USER:PASSWORD." }

static const char *const plugins[] = { "flannel", "calico", "cilium", "none", NULL };

/* Offsets in struct inv_addon. */
static const struct inv_key manifest_keys[] = {
	{ .name = "manifest",
	  .type = INV_PATH,
	  .offset = offsetof(struct inv_addon, manifest),
	  .required = true,
	  .rule = &inv_place_rule,
	  .example = "operator.yaml",
	  .help = "The file, as a path or a URL. A path can stand for the whole map." },
	{ .name = "sha256",
	  .type = INV_STR,
	  .offset = offsetof(struct inv_addon, sha256),
	  .rule = &sum_rule,
	  .help = "The file's checksum. A URL needs it." },
	LOGIN_KEY("loginFile", offsetof(struct inv_addon, login_file), "the manifest's URL"),
	{ .type = INV_END },
};

const struct inv_key inv_plugin_keys[] = {
	{ .name = "name",
	  .type = INV_STR,
	  .offset = offsetof(struct inv_addon, name),
	  .choices = plugins,
	  .otherwise = "your manifest is applied as it is",
	  .help = "The CNI plugin. hactl sets its pod CIDR, and stops it from using the VIP as a "
		  "node's address." },
	{ .name = "version",
	  .type = INV_STR,
	  .offset = offsetof(struct inv_addon, version),
	  .rule = &tag_rule,
	  .otherwise = "0.28.9 for flannel, 3.32.1 for calico, 1.20.0 for cilium",
	  .help = "The plugin's release. Any other than the default needs sha256." },
	{ .name = "manifest",
	  .type = INV_PATH,
	  .offset = offsetof(struct inv_addon, manifest),
	  .rule = &inv_place_rule,
	  .otherwise = "the file that the plugin's project publishes",
	  .help = "Your own manifest, as a path or a URL. For cilium, use chart." },
	{ .name = "manifests",
	  .type = INV_LIST,
	  .offset = offsetof(struct inv_addon, manifests),
	  .keys = manifest_keys,
	  .size = sizeof(struct inv_addon),
	  .has_short_form = true,
	  .help = "Up to 16 files in place of manifest, or after a chart. hactl applies them in "
		  "this order." },
	{ .name = "chart",
	  .type = INV_PATH,
	  .offset = offsetof(struct inv_addon, chart),
	  .rule = &inv_place_rule,
	  .help = "Your own Helm chart, as a path or a URL." },
	{ .name = "sha256",
	  .type = INV_STR,
	  .offset = offsetof(struct inv_addon, sha256),
	  .rule = &sum_rule,
	  .help = "The checksum of the manifest or chart. A URL needs it." },
	{ .name = "values",
	  .type = INV_PATH,
	  .offset = offsetof(struct inv_addon, values),
	  .rule = &inv_path_rule,
	  .help = "A file with values for the chart. They override those that hactl sets." },
	{ .name = "images",
	  .type = INV_STRS,
	  .offset = offsetof(struct inv_addon, images),
	  .rule = &inv_image_rule,
	  .help = "The images that the plugin's operator starts, for 'hactl download'." },
	{ .name = "policies",
	  .type = INV_BOOL,
	  .offset = offsetof(struct inv_addon, policies),
	  .is_switch = true,
	  .safe = "true",
	  .help = "Whether the controller kube-network-policies enforces NetworkPolicies. Each "
		  "node "
		  "needs its image, and the kernel module nft_queue. Without the line, only "
		  "flannel gets it, and a running cluster only while it has no policy. calico and "
		  "cilium do not need it. With false, hactl also checks no policy." },
	LOGIN_KEY("loginFile", offsetof(struct inv_addon, login_file),
		  "the URL of your manifest or chart"),
	{ .type = INV_END },
};

const struct inv_key inv_addon_keys[] = {
	{ .name = "name",
	  .type = INV_STR,
	  .offset = offsetof(struct inv_addon, name),
	  .required = true,
	  .rule = &label_rule,
	  .example = "storage",
	  .help = "The addon's name, which is also the release name for Helm." },
	{ .name = "manifest",
	  .type = INV_PATH,
	  .offset = offsetof(struct inv_addon, manifest),
	  .rule = &inv_place_rule,
	  .help = "A file with Kubernetes objects, as a path or a URL." },
	{ .name = "chart",
	  .type = INV_STR,
	  .offset = offsetof(struct inv_addon, chart),
	  .rule = &inv_place_rule,
	  .help = "A Helm chart instead: a path, a URL, an oci:// reference, or a name in "
		  "repository. Helm on this machine installs it as a release." },
	{ .name = "repository",
	  .type = INV_STR,
	  .offset = offsetof(struct inv_addon, repository),
	  .rule = &address_rule,
	  .help = "The URL of the chart's repository." },
	{ .name = "version",
	  .type = INV_STR,
	  .offset = offsetof(struct inv_addon, version),
	  .rule = &tag_rule,
	  .help = "The chart's version. A repository or an oci:// reference needs it." },
	{ .name = "sha256",
	  .type = INV_STR,
	  .offset = offsetof(struct inv_addon, sha256),
	  .rule = &sum_rule,
	  .help = "The checksum of the manifest or of the chart's archive. An http:// or https:// "
		  "URL of such a file needs it." },
	{ .name = "namespace",
	  .type = INV_STR,
	  .offset = offsetof(struct inv_addon, space),
	  .rule = &label_rule,
	  .fallback = "default",
	  .help = "The namespace for objects that have none. hactl creates it." },
	{ .name = "values",
	  .type = INV_PATH,
	  .offset = offsetof(struct inv_addon, values),
	  .rule = &inv_path_rule,
	  .help = "A file with values for the chart." },
	LOGIN_KEY("loginFile", offsetof(struct inv_addon, login_file),
		  "the server of the manifest or chart"),
	{ .type = INV_END },
};

/* Offsets in struct inv_mirror. */
static const struct inv_key package_keys[] = {
	{ .name = "url",
	  .type = INV_STR,
	  .offset = offsetof(struct inv_mirror, url),
	  .rule = &address_rule,
	  .example = "https://mirror.example.com",
	  .otherwise = "the public address",
	  .help = "The base URL of the mirror, which has the same paths as the public "
		  "repository." },
	{ .name = "key",
	  .type = INV_PATH,
	  .offset = offsetof(struct inv_mirror, key),
	  .rule = &inv_path_rule,
	  .example = "mirror.asc",
	  .otherwise = "the key on the server, which must have the publisher's fingerprint",
	  .help = "A file with the OpenPGP key that signs the packages there." },
	LOGIN_KEY("loginFile", offsetof(struct inv_mirror, login_file), "the mirror"),
	{ .type = INV_END },
};

/* Offsets in struct inv_registry. */
static const struct inv_key registry_keys[] = {
	{ .name = "name",
	  .type = INV_STR,
	  .offset = offsetof(struct inv_registry, name),
	  .required = true,
	  .rule = &registry_rule,
	  .example = "registry.k8s.io",
	  .help = "The registry's host, as it appears in image names." },
	{ .name = "url",
	  .type = INV_STR,
	  .offset = offsetof(struct inv_registry, url),
	  .otherwise = "with loginFile, the registry itself",
	  .rule = &address_rule,
	  .example = "https://mirror.example.com:5000",
	  .help = "The mirror that containerd pulls from. A path in the URL replaces /v2." },
	{ .name = "ca",
	  .type = INV_PATH,
	  .offset = offsetof(struct inv_registry, ca),
	  .rule = &inv_path_rule,
	  .otherwise = "the node's own CAs",
	  .help = "A file with the mirror's CA certificate." },
	LOGIN_KEY("loginFile", offsetof(struct inv_registry, login_file), "the mirror"),
	{ .type = INV_END },
};

/* All other offsets are in struct inventory. */
const struct inv_key inv_mirror_keys[] = {
	{ .name = "kubernetes",
	  .type = INV_MAP,
	  .offset = offsetof(struct inventory, mirrors.kubernetes),
	  .keys = package_keys,
	  .help = "A mirror of Kubernetes' packages, with paths such as "
		  "/core:/stable:/v1.34/deb/." },
	{ .name = "containerd",
	  .type = INV_MAP,
	  .offset = offsetof(struct inventory, mirrors.containerd),
	  .keys = package_keys,
	  .like = "kubernetes",
	  .help = "A mirror of Docker's packages, for containerd.io, with paths such as "
		  "/linux/debian/. It has the same fields." },
	{ .name = "registries",
	  .type = INV_LIST,
	  .offset = offsetof(struct inventory, mirrors.registries),
	  .keys = registry_keys,
	  .size = sizeof(struct inv_registry),
	  .example = "[{name: registry.k8s.io, url: 'https://mirror.example.com:5000'}]",
	  .otherwise = "none",
	  .help = "Mirrors of container registries, for containerd." },
	{ .type = INV_END },
};

const struct inv_key inv_proxy_keys[] = {
	{ .name = "url",
	  .type = INV_STR,
	  .offset = offsetof(struct inventory, proxy.url),
	  .rule = &address_rule,
	  .secret = true,
	  .example = "http://proxy.example.com:3128",
	  .otherwise = "each node's own settings",
	  .help = "The proxy's URL, for HTTP_PROXY and HTTPS_PROXY. If it needs credentials, use "
		  "urlFile." },
	{ .name = "urlFile",
	  .type = INV_PATH,
	  .offset = offsetof(struct inventory, proxy.url_file),
	  .rule = &inv_path_rule,
	  .example = "~/.config/hactl/proxy",
	  .otherwise = "none",
	  .help = "A file with the proxy's URL, including credentials, in its first line, instead "
		  "of url. hactl percent-encodes special characters in the credentials, and keeps "
		  "existing %XX codes. Write a space as %20." },
	{ .name = "except",
	  .type = INV_STRS,
	  .offset = offsetof(struct inventory, proxy.except),
	  .rule = &exception_rule,
	  .example = "[.example.com]",
	  .otherwise = "none",
	  .help = "More entries for NO_PROXY: hosts, domains and CIDRs. hactl adds the cluster's "
		  "own addresses." },
	{ .type = INV_END },
};

const struct inv_key inv_containerd_keys[] = {
	{ .name = "config",
	  .type = INV_PATH,
	  .offset = offsetof(struct inventory, containerd_config),
	  .rule = &inv_path_rule,
	  .example = "containerd.toml",
	  .otherwise = "only hactl's settings",
	  .help = "A file with more lines for config.toml, in version 2 of its format. Lines "
		  "before "
		  "the first table belong to the plugin io.containerd.grpc.v1.cri. A file that "
		  "sets "
		  "version is used instead of hactl's settings." },
	{ .type = INV_END },
};

static const struct inv_rule system_rule = { "a system such as debian-13", NULL, is_tag };
static const char *const architectures[] = { "amd64", "arm64", NULL };

const struct inv_key inv_download_keys[] = {
	{ .name = "system",
	  .type = INV_STR,
	  .offset = offsetof(struct inventory, download.system),
	  .rule = &system_rule,
	  .example = "ubuntu-24.04",
	  .otherwise = "this machine's",
	  .help = "The nodes' Linux distribution and its release, such as debian-13 or rocky-9." },
	{ .name = "arch",
	  .type = INV_STR,
	  .offset = offsetof(struct inventory, download.arch),
	  .choices = architectures,
	  .example = "amd64",
	  .otherwise = "this machine's",
	  .help = "The nodes' architecture." },
	{ .name = "url",
	  .type = INV_STR,
	  .offset = offsetof(struct inventory, download.packages.url),
	  .rule = &address_rule,
	  .example = "https://mirror.example.com/ubuntu",
	  .otherwise = "the public address; for the RHEL family, this machine's sources",
	  .help = "A mirror of the distribution's packages, with paths such as /dists/ or "
		  "/9/BaseOS/." },
	{ .name = "key",
	  .type = INV_PATH,
	  .offset = offsetof(struct inventory, download.packages.key),
	  .rule = &inv_path_rule,
	  .example = "distribution.asc",
	  .otherwise = "the distribution's keys on this machine",
	  .help = "A file with the OpenPGP key that signs those packages." },
	LOGIN_KEY("loginFile", offsetof(struct inventory, download.packages.login_file),
		  "the distribution's mirror"),
	{ .name = "etcd",
	  .type = INV_STR,
	  .offset = offsetof(struct inventory, download.etcd),
	  .rule = &address_rule,
	  .example = "https://mirror.example.com/etcd",
	  .otherwise = "the public address",
	  .help = "A mirror of etcd's releases, with paths such as /v3.6.5/SHA256SUMS." },
	LOGIN_KEY("etcdLoginFile", offsetof(struct inventory, download.etcd_login_file),
		  "the etcd mirror"),
	{ .type = INV_END },
};

/* Reads a plane from the options and volumes of its pods. */
#include <string.h>

#include "base/address.h"
#include "plane/plane.h"
#include "plane/shared.h"

/* Returns the node's path for the one in an option, or NULL. The caller frees it. */
static char *path_of(const struct plane_pod *pod, const char *option)
{
	return plane_on_node(pod, plane_option(pod, option));
}

static char *copy_or(const char *text, const char *otherwise)
{
	return strs_copy(text ? text : otherwise);
}

/* Returns the directory of an option's file if that has kubeadm's name, or else NULL. The caller
 * frees it. */
static char *dir_of(const struct plane_pod *pod, const char *option, const char *name)
{
	auto_free char *path = path_of(pod, option);
	char *slash = path ? strrchr(path, '/') : NULL;

	if (!slash || strcmp(slash + 1, name) != 0)
		return NULL;
	*slash = '\0';
	return TAKE(path);
}

/* Users replace some of these files with their own. The first ones are the least likely. */
static void find_pki(struct plane *p, const struct plane *base)
{
	static const char *const files[][2] = {
		{ "kubelet-client-certificate", "apiserver-kubelet-client.crt" },
		{ "proxy-client-cert-file", "front-proxy-client.crt" },
		{ "service-account-key-file", "sa.pub" },
		{ "client-ca-file", "ca.crt" },
		{ "tls-cert-file", "apiserver.crt" },
	};

	for (size_t i = 0; i < countof(files) && !p->pki_dir; i++)
		p->pki_dir = dir_of(&p->pods[PLANE_API], files[i][0], files[i][1]);
	if (!p->pki_dir)
		p->pki_dir = strs_copy(base->pki_dir);
	p->etcd_pki_dir = dir_of(&p->pods[PLANE_ETCD], "trusted-ca-file", "ca.crt");
	if (!p->etcd_pki_dir)
		p->etcd_pki_dir = buf_text("%s/etcd", p->pki_dir);
}

static char *name_of(const struct plane *p, enum plane_part part, const char *option,
		     const char *otherwise)
{
	auto_free char *path = path_of(&p->pods[part], option);

	return path ? plane_pki_name(p, path) : strs_copy(otherwise);
}

/* "tls-sni-cert-key" has a certificate, a comma and more. */
static bool names_cert(const char *option)
{
	static const char *const ends[] = { "ca-file=",  "cafile=",      "cert-file=",
					    "certfile=", "certificate=", "certificate-authority=",
					    "cert-key=", "kubeconfig=" };
	size_t len = strcspn(option, "=") + 1;

	for (size_t i = 0; i < countof(ends); i++)
		if (len >= strlen(ends[i]) &&
		    !strncmp(option + len - strlen(ends[i]), ends[i], strlen(ends[i])))
			return true;
	return false;
}

static void list_certs(const struct plane_pod *pod, struct strs *out)
{
	for (size_t i = 0; i < pod->options.n; i++) {
		const char *value = strchr(pod->options.v[i], '=') + 1;
		auto_free char *first = MUST(strndup(value, strcspn(value, ",")));
		auto_free char *path = plane_on_node(pod, first);

		if (path && names_cert(pod->options.v[i]) && !strs_has(out, path))
			strs_add(out, path);
	}
}

static int number_or(const char *text, int otherwise)
{
	long n = text ? strtol(text, NULL, 10) : 0;

	return n > 0 && n <= 65535 ? (int)n : otherwise;
}

static int port_of(const char *url, int otherwise)
{
	const char *colon = strrchr(url, ':');

	return number_or(colon && !strchr(colon, ']') ? colon + 1 : NULL, otherwise);
}

/* Returns the loopback address that leads to a server on this host, or NULL if there is none. */
static const char *loopback_for(const char *host)
{
	if (!strcmp(host, "127.0.0.1") || !strcmp(host, "0.0.0.0") || !strcmp(host, "localhost"))
		return "127.0.0.1";
	return address_same(host, "::1") || address_same(host, "::") ? "::1" : NULL;
}

/* Prefers loopback, which no firewall is in front of. urls may be NULL. */
static struct plane_port choose_port(const char *urls, const struct plane_port *otherwise)
{
	auto_free char *list = copy_or(urls, "");
	struct plane_port best = { strs_copy(otherwise->host), urls ? 0 : otherwise->port };

	for (char *rest = list, *url; (url = strsep(&rest, ","));) {
		auto_free char *host = address_of_url(url);
		const char *own = loopback_for(host);

		if (strncmp(url, "https://", 8) != 0 || (best.port && !own))
			continue;
		free(best.host);
		best = (struct plane_port){ strs_copy(own ? own : host), port_of(url, 443) };
		if (own)
			break;
	}
	return best;
}

void plane_set_etcd_ports(struct plane *p, const char *clients, const char *gateway,
			  const char *peers)
{
	const struct plane_port usual = p->etcd;

	p->peer_port = peers ? port_of(peers, p->peer_port) : p->peer_port;
	p->etcd = choose_port(clients, &usual);
	p->etcd_gateway = choose_port(gateway, &p->etcd);
	free(usual.host);
}

/* Without etcd's manifest, an API server that is set up as kubeadm does it for its own etcd has
 * only lost that manifest, unless something else says that etcd is external. */
static bool uses_external_etcd(const struct plane_pod *api)
{
	const char *servers = plane_option(api, "etcd-servers"),
		   *own = plane_option(api, "advertise-address"),
		   *cert = plane_option(api, "etcd-certfile");
	auto_free char *host = address_of_url(servers ? servers : "");

	return !servers || strchr(servers, ',') || !cert ||
	       !strstr(cert, "/apiserver-etcd-client.crt") ||
	       !(loopback_for(host) || (own && address_same(host, own)));
}

static void find_etcd(struct plane *p, const struct plane *base)
{
	const struct plane_pod *etcd = &p->pods[PLANE_ETCD], *api = &p->pods[PLANE_API];
	const char *peers = plane_option(etcd, "listen-peer-urls"),
		   *gateway = plane_option(etcd, "listen-client-http-urls");
	auto_free char *data = path_of(etcd, "data-dir");
	auto_free char *ca = path_of(api, "etcd-cafile"), *cert = path_of(api, "etcd-certfile"),
		       *key = path_of(api, "etcd-keyfile");

	p->has_etcd_machines = api->file ? !strcmp(plane_option(api, "etcd-servers") ?: "",
						   PLANE_ETCD_PROXY_URL) :
					   base->has_etcd_machines;
	p->external_etcd = !etcd->file && (p->has_etcd_machines ||
					   (base->external_etcd && !base->has_etcd_machines) ||
					   (api->file && uses_external_etcd(api)));
	p->etcd_dir = copy_or(data, etcd->file ? "" : base->etcd_dir);
	p->peer_port = peers ? port_of(peers, base->peer_port) : base->peer_port;
	p->etcd = choose_port(plane_option(etcd, "listen-client-urls"), &base->etcd);
	p->etcd_gateway = choose_port(gateway, etcd->file ? &p->etcd : &base->etcd_gateway);
	if (api->file || !p->external_etcd)
		plane_list_shared(p, (const char *[]){ ca, cert, key });
	else
		strs_add_all(&p->shared, &base->shared);
}

/* Fills all fields from p->pods. */
static void derive(struct plane *p, const struct plane *base)
{
	const struct plane_pod *api = &p->pods[PLANE_API];
	auto_free char *keys = path_of(api, "encryption-provider-config");

	find_pki(p, base);
	find_etcd(p, base);
	p->api_port = number_or(plane_option(api, "secure-port"), base->api_port);
	p->kubelet_port = base->kubelet_port;
	p->encryption_config = copy_or(keys, "");
	p->api_cert = name_of(p, PLANE_API, "tls-cert-file", base->api_cert);
	p->etcd_cert = name_of(p, PLANE_ETCD, "cert-file", base->etcd_cert);
	p->service_subnet = copy_or(plane_option(api, "service-cluster-ip-range"),
				    base->service_subnet);
	p->pod_subnet = copy_or(plane_option(&p->pods[PLANE_MANAGER], "cluster-cidr"),
				base->pod_subnet);
	for (int i = 0; i < PLANE_PARTS; i++) {
		p->runs |= p->pods[i].file != NULL;
		list_certs(&p->pods[i], &p->certs);
	}
}

static void copy_pods(const struct plane_pod *pods, struct plane *out)
{
	*out = (struct plane){ .runs = false };
	for (int i = 0; i < PLANE_PARTS; i++)
		plane_pod_copy(&pods[i], &out->pods[i]);
}

void plane_from_pods(const struct plane_pod *pods, const struct plane *base, struct plane *out)
{
	copy_pods(pods, out);
	derive(out, base);
}

void plane_for_newcomers(const struct plane *running, const struct plane *base, struct plane *out)
{
	copy_pods(running->pods, out);
	for (struct plane_pod *pod = out->pods; pod < out->pods + PLANE_PARTS; pod++)
		for (size_t i = 0; i + 1 < pod->mounts.n; i += 2) {
			free(pod->mounts.v[i + 1]);
			pod->mounts.v[i + 1] = strs_copy(pod->mounts.v[i]);
		}
	derive(out, base);
	if (!*out->etcd_dir) { /* no newcomer gets such a manifest */
		free(out->etcd_dir);
		out->etcd_dir = strs_copy(base->etcd_dir);
	}
}

/* The wanted plane, and what both kinds have in common. */
#include "plane/plane.h"

#include <string.h>

#include "plane/shared.h"

const char *plane_part_name(enum plane_part part)
{
	static const char *const names[PLANE_PARTS] = {
		[PLANE_ETCD] = "etcd",
		[PLANE_API] = "kube-apiserver",
		[PLANE_MANAGER] = "kube-controller-manager",
		[PLANE_SCHEDULER] = "kube-scheduler",
	};

	return names[part];
}

/* As in kubeadm's documentation of certificates. */
void plane_list_shared(struct plane *p, const char *const external[3])
{
	static const char *const always[] = {
		"ca.crt", "ca.key", "sa.key", "sa.pub", "front-proxy-ca.crt", "front-proxy-ca.key",
	};
	static const char *const own[3] = { "etcd/ca.crt", "etcd/ca.key" };
	const char *const *etcd = p->external_etcd && !p->has_etcd_machines ? external : own;

	for (size_t i = 0; i < countof(always); i++)
		strs_add(&p->shared, always[i]);
	for (size_t i = 0; i < 3; i++)
		if (etcd[i])
			strs_add(&p->shared, etcd[i]);
	if (p->has_etcd_machines) {
		strs_add(&p->shared, "apiserver-etcd-client.crt");
		strs_add(&p->shared, "apiserver-etcd-client.key");
	}
	strs_add(&p->shared, PLANE_BRIDGE_FILE);
	strs_add(&p->shared, PLANE_RETIRED_FILE);
	strs_add(&p->shared, PLANE_CHOICES_FILE);
}

void plane_from_kubeadm(const struct kubeadm_facts *k, struct plane *out)
{
	*out = (struct plane){
		.external_etcd = k->external_etcd || k->has_etcd_machines,
		.has_etcd_machines = k->has_etcd_machines,
		.api_port = k->bind_port,
		.peer_port = 2380,
		.kubelet_port = k->kubelet_port,
		.etcd = { strs_copy("127.0.0.1"), 2379 },
		.pki_dir = plane_clean_path(k->certificates_dir),
		.etcd_dir = plane_clean_path(k->etcd_dir),
		.encryption_config = strs_copy(""),
		.api_cert = strs_copy("apiserver.crt"),
		.etcd_cert = strs_copy("etcd/server.crt"),
		.service_subnet = strs_copy(k->service_subnet),
		.pod_subnet = strs_copy(k->pod_subnet ? k->pod_subnet : ""),
	};
	plane_set_etcd_ports(out, k->etcd_clients, k->etcd_gateway, k->etcd_peers);
	out->etcd_pki_dir = buf_text("%s/etcd", out->pki_dir);
	plane_list_shared(out,
			  (const char *[]){ k->etcd_ca_file, k->etcd_cert_file, k->etcd_key_file });
}

void plane_release(struct plane *p)
{
	char *const texts[] = { p->etcd.host,         p->etcd_gateway.host, p->pki_dir,
				p->etcd_pki_dir,      p->etcd_dir,          p->api_cert,
				p->encryption_config, p->etcd_cert,         p->service_subnet,
				p->pod_subnet };

	for (size_t i = 0; i < countof(texts); i++)
		free(texts[i]);
	for (int i = 0; i < PLANE_PARTS; i++)
		plane_pod_release(&p->pods[i]);
	strs_release(&p->shared);
	strs_release(&p->certs);
	*p = (struct plane){ .runs = false };
}

/* Returns the rest of the path, or NULL if it is not in the directory. */
static const char *below(const char *dir, const char *path)
{
	size_t len = strlen(dir);

	return !strncmp(path, dir, len) && path[len] == '/' ? path + len + 1 : NULL;
}

char *plane_pki_path(const struct plane *p, const char *name)
{
	const char *of_etcd = below("etcd", name);

	if (*name == '/')
		return strs_copy(name);
	return buf_text("%s/%s", of_etcd ? p->etcd_pki_dir : p->pki_dir, of_etcd ? of_etcd : name);
}

char *plane_pki_name(const struct plane *p, const char *path)
{
	const char *of_etcd = below(p->etcd_pki_dir, path), *name = below(p->pki_dir, path);

	if (of_etcd)
		return buf_text("etcd/%s", of_etcd);
	return strs_copy(name && !below("etcd", name) ? name : path);
}

static void compare(const char *field, const char *wanted, const char *usual, const char *running,
		    struct strs *out)
{
	if (strcmp(wanted, usual) != 0 && strcmp(wanted, running) != 0)
		strs_printf(out, "%s is %s, but the cluster uses %s", field, wanted,
			    *running ? running : "none");
}

void plane_contradictions(const struct plane *wanted, const struct plane *running, struct strs *out)
{
	struct kubeadm_facts usual;

	kubeadm_facts(NULL, &usual);
	if (wanted->external_etcd && !wanted->has_etcd_machines && !running->external_etcd)
		strs_add(out, "etcd.external is set, but etcd runs on the control-plane nodes");
	if (wanted->api_port != usual.bind_port && wanted->api_port != running->api_port)
		strs_printf(out, "localAPIEndpoint.bindPort is %d, but the cluster uses %d",
			    wanted->api_port, running->api_port);
	compare("certificatesDir", wanted->pki_dir, usual.certificates_dir, running->pki_dir, out);
	compare("etcd.local.dataDir", wanted->etcd_dir, usual.etcd_dir,
		running->external_etcd && !running->has_etcd_machines ? "an external etcd" :
									running->etcd_dir,
		out);
	compare("networking.serviceSubnet", wanted->service_subnet, usual.service_subnet,
		running->service_subnet, out);
}

/* What templates/hosted/hosted-kubeadm.sh makes of its settings. */
#ifndef TESTS_HOSTED_KUBEADM_H
#define TESTS_HOSTED_KUBEADM_H

#include <ctype.h>

#include "../steps/sim.h"
#include "store.h"

#define ETC "/etc/kubernetes/"
#define MAPS "/api/v1/namespaces/kube-system/configmaps/"

static inline void made_print(const char *name, const char *suffix, const char *text, struct buf *out)
{
	buf_puts(out, "-");
	pki_base64_encode(text, strlen(text), out);
	buf_printf(out, " " ETC "%s%s\n", name, suffix);
}

/* Prints a file of the script's input again. Returns false if there is none. */
static inline bool made_keep(const char *files, const char *name, const char *suffix, struct buf *out)
{
	auto_free char *tail = buf_text(" " ETC "%s%s\n", name, suffix);
	const char *end = strstr(files, tail), *start = end ? memrchr(files, '-', (size_t)(end - files)) : NULL;

	if (start)
		buf_printf(out, "%.*s%s", (int)(end - start), start, tail);
	return start;
}

static inline void made_names(const json_t *settings, struct buf *out)
{
	const char *key;

	buf_puts(out, "IP:" SIM_VIP);
	PLANE_EACH(key, settings)
		if (strstr(key, "ertSANs/"))
			buf_printf(out, ",%s:%s", isdigit(strrchr(key, '/')[1]) ? "IP" : "DNS", strrchr(key, '/') + 1);
}

static inline void made_kubeconfig(const json_t *settings, const struct cert *ca, const char *name, long life_s, struct buf *out)
{
	struct cert c = cert_make(&(struct cert_spec){ .cn = name, .by = ca, .to_s = life_s });
	auto_free char *url = buf_text("https://%s", kube_text(settings, "controlPlaneEndpoint"));
	auto_buf struct buf text = BUF_INIT;

	kubeconfig_for(&text, url, ca, &c, "");
	made_print(name, ".conf", buf_str(&text), out);
	cert_release(&c);
}

/* Makes those that files lacks. One CA signs all. */
static inline void made_keys(const json_t *settings, const char *files, const struct cert *ca, long life_s, struct buf *out)
{
	static const char *const certs[] = { "pki/ca", "pki/etcd/ca", "pki/front-proxy-ca", "pki/sa", "pki/apiserver", "pki/etcd/server",
					     "pki/etcd/peer", "pki/etcd/healthcheck-client", "pki/apiserver-kubelet-client", NULL };
	static const char *const users[] = { "admin", "super-admin", "controller-manager", "scheduler", NULL };
	auto_buf struct buf names = BUF_INIT;

	made_names(settings, &names);
	/* kubeadm calls the API at the address of the host that it runs on */
	if (!strstr(files, "pki/apiserver.crt"))
		assert_non_null(json_object_get(settings, "apiServer/certSANs/127.0.1.12"));
	for (int i = 0; certs[i]; i++) {
		const char *suffix = i == 3 ? ".pub" : ".crt";

		if (made_keep(files, certs[i], suffix, out) && made_keep(files, certs[i], ".key", out))
			continue;
		struct cert made = cert_make(&(struct cert_spec){ .cn = certs[i], .by = ca, .san = names.data, .to_s = life_s });
		const struct cert *c = i < 3 ? ca : &made;

		made_print(certs[i], suffix, i == 3 ? c->pub_pem : c->cert_pem, out);
		made_print(certs[i], ".key", c->key_pem, out);
		cert_release(&made);
	}
	for (int i = 0; users[i]; i++)
		if (!made_keep(files, users[i], ".conf", out))
			made_kubeconfig(settings, ca, users[i], life_s, out);
}

static inline void made_volume(json_t *mounts, json_t *volumes, const char *name, const char *from, const char *to)
{
	json_array_append_new(mounts, json_pack("{s:s, s:s}", "name", name, "mountPath", to));
	json_array_append_new(volumes, json_pack("{s:s, s:{s:s}}", "name", name, "hostPath", "path", from));
}

/* config is the ClusterConfiguration. */
static inline void made_pod(const json_t *config, enum plane_part part, struct buf *out)
{
	static const char *const parts[][3] = {
		{ "etcd.local", "--cert-file=" ETC "pki/etcd/server.crt", ETC "pki/etcd" },
		{ "apiServer", "--tls-cert-file=" ETC "pki/apiserver.crt", ETC "pki" },
		{ "controllerManager", "--kubeconfig=" ETC "controller-manager.conf", ETC "controller-manager.conf" },
		{ "scheduler", "--kubeconfig=" ETC "scheduler.conf", ETC "scheduler.conf" },
	};
	const json_t *own = json_find(config, parts[part][0]), *item;
	const char *name = plane_part_name(part);
	json_t *command = json_pack("[ss]", name, parts[part][1]), *mounts = json_array(), *volumes = json_array();
	json_t *image = json_sprintf("%s/%s:%s", json_string_value(json_find(own, "imageRepository") ?: json_find(config, "imageRepository")) ?: "registry.test",
				     name, json_string_value(json_find(own, "imageTag") ?: json_find(config, "kubernetesVersion")));

	made_volume(mounts, volumes, "certs", parts[part][2], parts[part][2]);
	if (part == PLANE_ETCD) {
		made_volume(mounts, volumes, "etcd-data", ETC "data", ETC "data");
		json_array_append_new(command, json_string("--data-dir=" ETC "data"));
	}
	JSON_EACH(item, json_find(own, "extraArgs"))
		json_array_append_new(command, json_sprintf("--%s=%s", kube_text(item, "name"), kube_text(item, "value")));
	JSON_EACH(item, json_find(own, "extraVolumes"))
		made_volume(mounts, volumes, kube_text(item, "name"), kube_text(item, "hostPath"), kube_text(item, "mountPath"));
	auto_json json_t *pod = json_pack("{s:s, s:{s:s}, s:{s:[{s:s, s:o, s:o, s:O*, s:o}], s:o}}", "kind", "Pod", "metadata", "name", name,
					  "spec", "containers", "name", name, "image", image, "command", command,
					  "env", json_find(own, "extraEnvs"), "volumeMounts", mounts, "volumes", volumes);
	auto_free char *text = json_dumps(pod, 0), *path = buf_text("manifests/%s", name);

	made_print(path, ".yaml", text, out);
}

static inline void made_pods(const json_t *settings, struct buf *out)
{
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf text = BUF_INIT;

	plane_write_doc(settings, PLANE_CLUSTER, &text);
	auto_yaml struct yaml_stream *s = yaml_parse("config", text.data, text.len, &(struct yaml_limits){ .bytes = 1 << 20, .depth = 64 }, &err);
	auto_json json_t *config = yaml_to_json(yaml_root(s, 0));

	for (enum plane_part part = 0; part < PLANE_PARTS; part++)
		made_pod(config, part, out);
}

static inline void made_addon(const char *list, const char *name, const char *tag, json_t *store)
{
	auto_free char *path = buf_text("/apis/apps/v1/namespaces/kube-system/%s/%s", list, name);

	store_put(store, path, json_pack("{s:{s:{s:{s:[{s:s}, {s:s}], s:[{s:s, s:o, s:{s:i}, s:{s:b}, s:{s:{s:s}, s:{s:s, s:s}}}]}}}}",
		"spec", "template", "spec", "tolerations", "key", "CriticalAddonsOnly", "key", "node-role.kubernetes.io/control-plane",
		"containers", "name", name, "image", json_sprintf("registry.k8s.io/%s:%s", name, tag),
		"livenessProbe", "periodSeconds", 10, "securityContext", "allowPrivilegeEscalation", 0,
		"resources", "limits", "memory", "170Mi", "requests", "cpu", "100m", "memory", "70Mi"));
}

static inline void made_maps(const json_t *settings, json_t *store)
{
	static const char *const maps[PLANE_DOCS][3] = {
		{ MAPS "kubeadm-config", "ClusterConfiguration", "" },
		{ MAPS "kubelet-config", "kubelet", "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n" },
		{ MAPS "kube-proxy", "config.conf", "apiVersion: kubeproxy.config.k8s.io/v1alpha1\nkind: KubeProxyConfiguration\n" },
	};

	for (enum plane_doc doc = 0; doc < PLANE_DOCS; doc++) {
		auto_buf struct buf text = BUF_INIT;

		if (plane_has_doc(settings, doc))
			plane_write_doc(settings, doc, &text);
		store_put(store, maps[doc][0], json_pack("{s:{s:s}}", "data", maps[doc][1], text.len ? text.data : maps[doc][2]));
	}
	if (plane_is_default(settings, "dns/disabled")) {
		made_addon("deployments", "coredns", "v1.12.0", store);
		store_put(store, MAPS "coredns", json_pack("{s:{s:s}}", "data", "Corefile", ".:53 {\n}\n"));
	}
	if (plane_is_default(settings, "proxy/disabled"))
		made_addon("daemonsets", "kube-proxy", kube_text(settings, "kubernetesVersion"), store);
	else
		json_object_del(store, MAPS "kube-proxy");
	store_put(store, "/api/v1/namespaces/kube-system", json_pack("{s:{s:s}}", "metadata", "uid", "of-a"));
}

#endif

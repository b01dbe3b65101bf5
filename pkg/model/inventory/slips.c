/* Files as people bring them: copied from a page or a chat, or written for another installer. */
#include <string.h>

#include "base/near.h"
#include "inventory/read.h"

bool inv_clean(const char *text, size_t len, struct buf *out)
{
	buf_reserve(out, len + 1);
	for (size_t i = 0; i < len; i++) {
		const char *at = text + i;

		if ((!i || at[-1] == '\n' || at[-1] == '\r') && len - i >= 3 &&
		    !memcmp(at, "```", 3)) {
			while (i + 1 < len && text[i + 1] != '\n' && text[i + 1] != '\r')
				i++;
		} else if (len - i >= 2 && !memcmp(at, "\xc2\xa0", 2)) {
			buf_puts(out, " ");
			i++;
		} else if (len - i >= 3 && !memcmp(at, "\xe2\x80\x8b", 3)) { /* a space without
										width */
			i += 2;
		} else {
			buf_add(out, *at == '\r' && (i + 1 == len || at[1] != '\n') ? "\n" : at, 1);
		}
	}
	return out->len != len || memcmp(buf_str(out), text, len) != 0;
}

bool inv_may_be_secret(const char *field)
{
	static const char *const words[] = { "login", "pass",   "cred", "auth",
					     "token", "secret", NULL };

	for (const char *const *word = words; *word; word++)
		if (strcasestr(field, *word))
			return true;
	return false;
}

const char *inv_meant_field(const char *field, const struct strs *names)
{
	static const struct {
		const char *theirs, *ours;
	} words[] = {
		{ "noProxy", "except" },
		{ "no_proxy", "except" },
		{ "httpProxy", "url" },
		{ "http_proxy", "url" },
		{ "httpsProxy", "url" },
		{ "https_proxy", "url" },
		{ "repo", "repository" },
		{ "repoURL", "repository" },
		{ "valuesFile", "values" },
		{ "files", "manifests" },
		{ "url", "manifest" },
		{ "checksum", "sha256" },
		{ "cni", "networkPlugin" },
		{ "podCIDR", "podSubnet" },
		{ "serviceCIDR", "serviceSubnet" },
		{ "login", "loginFile" },
		{ "credentials", "loginFile" },
		{ "auth", "loginFile" },
		{ "username", "loginFile" },
		{ "password", "loginFile" },
		{ "password", "passwordFile" },
		{ "sudoPassword", "sudoPasswordFile" },
		{ "controlPlaneEndpoint", "endpoint" },
		{ "clusterName", "name" },
	};

	for (size_t i = 0; i < countof(words); i++)
		if (!strcasecmp(field, words[i].theirs) && strs_has(names, words[i].ours))
			return words[i].ours;
	return near_match(field, (const char *const *)names->v);
}

/* A word that begins with a line end also matches at the start of the text. */
static bool has(const char *text, size_t len, const char *word)
{
	size_t n = strlen(word);

	return memmem(text, len, word, n) ||
	       (*word == '\n' && len >= n - 1 && !memcmp(text, word + 1, n - 1));
}

bool inv_is_kubeadm_file(const char *text, size_t len)
{
	return has(text, len, "kubeadm.k8s.io/v") && !has(text, len, "hactl/v");
}

const char *inventory_name_other(const char *text, size_t len)
{
	static const struct {
		const char *name, *words[2];
	} others[] = {
		{ "a file of KubeKey", { "kubekey.kubesphere.io/", "" } },
		{ "a file of k0sctl", { "k0sctl.k0sproject.io/", "" } },
		{ "a file of k0s", { "k0s.k0sproject.io/", "" } },
		{ "a file of KubeOne", { "kind: KubeOneCluster", "" } },
		{ "a file of kind", { "kind.x-k8s.io/", "" } },
		{ "a file of Cluster API", { "cluster.x-k8s.io/", "" } },
		{ "a file of kOps", { "kops.k8s.io/", "" } },
		{ "a file of eksctl", { "eksctl.io/", "" } },
		{ "a file of Sealos", { "apps.sealos.io/", "" } },
		{ "a file of Talos", { "\nmachine:", "\nversion: v1alpha1" } },
		{ "a file of KubeMarine", { "\nnodes:", " roles:" } },
		{ "a file of RKE", { "\nnodes:", "controlplane" } },
		{ "an Ansible inventory", { "ansible_", "" } },
		{ "an Ansible inventory", { "\nall:", " hosts:" } },
	};
	bool has_group = has(text, len, "\n[") && (has(text, len, "]\n") || has(text, len, "]\r"));

	if (has(text, len, "hactl/v"))
		return NULL;
	for (size_t i = 0; i < countof(others); i++)
		if (has(text, len, others[i].words[0]) && has(text, len, others[i].words[1]))
			return others[i].name;
	return has_group && !has(text, len, ": ") && !has(text, len, " = ") ?
		       "an Ansible inventory" :
		       NULL;
}

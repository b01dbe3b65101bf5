/* The fields of a group. */
#include <string.h>

#include "base/pattern.h"
#include "inventory/read.h"

static bool is_package(const char *s)
{
	/* for apt, a final dash removes the package */
	return strlen(s) <= 128 && pattern_matches("[a-zA-Z0-9]*([-+._a-zA-Z0-9])", s, 0) &&
	       s[strlen(s) - 1] != '-';
}

static bool is_module(const char *s)
{
	return strlen(s) <= 55 && pattern_matches("[a-zA-Z0-9]*([-_a-zA-Z0-9])", s, 0);
}

static bool is_sysctl(const char *s)
{
	return strlen(s) <= 253 && pattern_matches("[a-z]*[-_a-zA-Z0-9]", s, 0) &&
	       s[strspn(s, "abcdefghijklmnopqrstuvwxyz")] == '.' &&
	       !pattern_matches("*@([!-_./a-zA-Z0-9]|[./][./])*", s, 0);
}

static const struct inv_rule package_rule = { "the name of a package, without a version",
					      "^[A-Za-z0-9][-+._A-Za-z0-9]*$", is_package };
static const struct inv_rule module_rule = { "the name of a kernel module, without options",
					     "^[A-Za-z0-9][-_A-Za-z0-9]*$", is_module };
static const struct inv_rule sysctl_rule = { "names with dots, such as net.core.somaxconn", NULL,
					     is_sysctl };

/* Offsets in struct inv_group. */
const struct inv_key inv_group_keys[] = {
	{ .name = "labels",
	  .type = INV_LABELS,
	  .offset = offsetof(struct inv_group, marks.labels),
	  .example = "{disk: ssd}",
	  .otherwise = "none",
	  .help = "Labels of its nodes. A node's own label with the same key takes precedence." },
	{ .name = "taints",
	  .type = INV_TAINTS,
	  .offset = offsetof(struct inv_group, marks),
	  .keys = inv_taint_keys,
	  .like = "taints",
	  .example = "[storage=true:NoSchedule]",
	  .otherwise = "none",
	  .help = "Taints, written as those of a node. A node's own taint with the same key and "
		  "effect takes precedence." },
	{ .name = "kubelet",
	  .type = INV_SETTINGS,
	  .offset = offsetof(struct inv_group, kubelet),
	  .example = "{maxPods: 60}",
	  .otherwise = "none",
	  .help = "Fields of KubeletConfiguration, which take precedence over those of the kubeadm "
		  "file. They need Kubernetes 1.30. "
		  "A running node gets them with 'hactl apply --reconfigure'." },
	{ .name = "packages",
	  .type = INV_STRS,
	  .offset = offsetof(struct inv_group, packages),
	  .rule = &package_rule,
	  .example = "[open-iscsi]",
	  .otherwise = "none",
	  .help = "Packages from the node's repositories. --install installs them, and 'hactl "
		  "download' collects them." },
	{ .name = "modules",
	  .type = INV_STRS,
	  .offset = offsetof(struct inv_group, modules),
	  .rule = &module_rule,
	  .example = "[iscsi_tcp]",
	  .otherwise = "none",
	  .help = "Kernel modules, which the node loads now and at each boot." },
	{ .name = "sysctls",
	  .type = INV_LABELS,
	  .offset = offsetof(struct inv_group, sysctls),
	  .rule = &sysctl_rule,
	  .example = "{net.core.somaxconn: 4096}",
	  .otherwise = "none",
	  .help = "Kernel parameters, which the node sets now and at each boot." },
	{ .name = "files",
	  .type = INV_PATH,
	  .offset = offsetof(struct inv_group, files),
	  .rule = &inv_path_rule,
	  .example = "./storage",
	  .otherwise = "nothing is copied",
	  .help = "A directory that stands for / of its nodes, as kubeadm.files does. hactl keeps "
		  "a file that it replaces, "
		  "and puts it back when yours leaves the directory." },
	{ .type = INV_END },
};

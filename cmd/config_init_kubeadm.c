#include "config_init_kubeadm.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/address.h"
#include "base/file.h"
#include "inventory/keys.h"
#include "kubeadm/addons.h"
#include "kubeadm/given.h"
#include "kubeadm/releases.h"

#define MAX_FILE (4 << 20)

static int read_file(const char *path, struct kubeadm_report *report, struct err *err)
{
	auto_wipe struct buf text = BUF_INIT;
	auto_strs struct strs errors = STRS_INIT;
	struct stat st;

	if (!strcmp(path, "-") || (stat(path, &st) == 0 && !S_ISREG(st.st_mode)))
		return err_set(err, ERR_USAGE,
			       "--kubeadm-config: '%s' is not a regular file; name one, because "
			       "later commands read it again",
			       path);
	if (file_read(path, MAX_FILE, &text, err) < 0) {
		err->kind = ERR_CONFIG;
		return err_wrap(err, "--kubeadm-config");
	}
	report->is_completed = true;
	kubeadm_validate(path, buf_str(&text), text.len, report);
	for (size_t i = 0; i < report->n; i++)
		if (report->v[i].weight != KUBEADM_ADVICE)
			strs_add(&errors, report->v[i].text);
	auto_free char *all = strs_join(&errors, "\n");

	return errors.n ? err_set(err, ERR_CONFIG, "%s", all) : 0;
}

/* Returns the host with this address, DNS name or first label, or NULL. wanted may be NULL. */
static char **find_host(const struct strs *hosts, const char *wanted)
{
	for (size_t i = 0; wanted && i < hosts->n; i++) {
		struct inventory_host h = { .port = 0 };
		auto_err struct err later = ERR_INIT;
		size_t len = strlen(wanted);

		if (inventory_parse_host(hosts->v[i], &h, &later) == 0 &&
		    (address_same(h.address, wanted) ||
		     (!strncasecmp(h.address, wanted, len) &&
		      (!h.address[len] || h.address[len] == '.'))))
			return &hosts->v[i];
	}
	return NULL;
}

static void move_to_front(struct strs *hosts, const struct kubeadm_given *given)
{
	char **at = find_host(hosts, given->node_address) ?: find_host(hosts, given->node_name);

	if (!at)
		return;
	char *first = *at;

	memmove(hosts->v + 1, hosts->v, (size_t)(at - hosts->v) * sizeof(*at));
	hosts->v[0] = first;
}

static void guess_provider(struct init_kubeadm *k, const struct strs *hosts,
			   struct inventory_init *in)
{
	if (find_host(hosts, k->host)) {
		in->load_balancer = k->host;
		k->note = buf_text("%s is a node; for a VIP, set controlPlaneEndpoint in %s to an "
				   "unused address, and run this again",
				   k->host, in->kubeadm_config);
	} else if (address_same(k->host, k->host)) {
		in->vip = k->host;
		k->note = buf_text("%s becomes the VIP; if a load balancer has that address, use "
				   "--load-balancer %s",
				   k->host, k->host);
	} else {
		in->load_balancer = k->host;
		k->note = buf_text("%s counts as an external load balancer; if the name stands for "
				   "a VIP, use --vip ADDRESS",
				   k->host);
	}
}

/* An option that contradicts the file wins here, so that the later check names the line. */
static int take_endpoint(struct init_kubeadm *k, const char *endpoint, const struct strs *hosts,
			 struct inventory_init *in, struct err *err)
{
	struct inventory_host file = { .port = 0 }, option = { .port = 0 };
	struct kubeadm_facts f;

	kubeadm_facts(k->report.config, &f);
	if (endpoint && inventory_parse_host(endpoint, &file, err) < 0)
		return err_wrap(err, "controlPlaneEndpoint in %s", in->kubeadm_config);
	if (endpoint && address_is_localhost(endpoint))
		return err_set(err, ERR_CONFIG,
			       "%s: controlPlaneEndpoint is a loopback address; remove that field, "
			       "and hactl sets up a proxy on every node",
			       in->kubeadm_config);
	k->host = strs_copy(file.address);
	if (endpoint && !in->vip && !in->load_balancer)
		guess_provider(k, hosts, in);
	if (in->load_balancer && inventory_parse_host(in->load_balancer, &option, err) < 0)
		return err_wrap(err, "--load-balancer");
	auto_free char *vip = in->vip ? MUST(strndup(in->vip, strcspn(in->vip, "/"))) : NULL;
	bool keeps_host = endpoint && vip &&
			  (!address_same(k->host, k->host) || address_same(k->host, vip));
	const char *host = keeps_host ? k->host : vip ?: option.address;
	int port = option.port ?: file.port ?: f.bind_port;

	if (*host)
		in->endpoint = k->endpoint = buf_text(strchr(host, ':') ? "[%s]:%d" : "%s:%d", host,
						      port);
	in->haproxy = vip && port != f.bind_port;
	return 0;
}

/* kubeadm allows more forms than hactl.yaml. Such a value stays in its file alone. */
static const char *if_allowed(const struct inv_rule *rule, const char *value)
{
	return value && rule->ok(value) ? value : NULL;
}

static const char *choose_version(const char *option, const char *file)
{
	bool is_narrower = option && file && !releases_is_exact(option) &&
			   releases_same_minor(releases_without_label(option), file);

	return !option || is_narrower ? file : option;
}

int init_kubeadm_take(struct init_kubeadm *k, struct strs *control_plane, struct inventory_init *in,
		      struct err *err)
{
	k->report.version = in->version;
	if (read_file(in->kubeadm_config, &k->report, err) < 0)
		return -1;
	if (!control_plane->n && !in->hosted_by)
		return err_set(err, ERR_USAGE,
			       "a kubeadm file does not list the nodes; add the control-plane "
			       "nodes to the command, such as root@10.0.0.11-13");
	if (strcmp(in->plugin, "none") != 0 && kubeadm_omits(k->report.config, "proxy"))
		return err_set(
			err, ERR_CONFIG,
			"%s turns kube-proxy off, which %s needs by default; use --network-plugin "
			"none with --pod-subnet, then add your plugin and its values to hactl.yaml",
			in->kubeadm_config, in->plugin);
	const struct kubeadm_given given = kubeadm_read_given(k->report.config);

	in->name = in->name ?: if_allowed(&inv_name_rule, given.cluster_name);
	if (given.cluster_name && !in->name)
		fputs("hactl: note: clusterName is not a valid name in hactl.yaml; choose one with "
		      "--name\n",
		      stderr);
	in->version = choose_version(in->version, if_allowed(&inv_version_rule, given.version));
	if (in->version && given.version && releases_is_exact(in->version) &&
	    releases_is_exact(given.version) &&
	    strcmp(in->version + (*in->version == 'v'), given.version + (*given.version == 'v')) !=
		    0)
		return err_set(err, ERR_CONFIG,
			       "--kubernetes-version is %s, but %s has %s; remove one of them",
			       in->version, in->kubeadm_config, given.version);
	in->has_version_elsewhere = in->version && in->version == given.version;
	in->pod_subnet = in->pod_subnet ?: given.pod_subnet;
	in->service_subnet = in->service_subnet ?: given.service_subnet;
	if (in->hosted_by)
		return 0;
	in->first_name = given.node_name;
	in->schedulable = given.has_no_taints;
	move_to_front(control_plane, &given);
	return take_endpoint(k, given.endpoint, control_plane, in, err);
}

void init_kubeadm_release(struct init_kubeadm *k)
{
	kubeadm_release_report(&k->report);
	free(k->host);
	free(k->endpoint);
	free(k->note);
}

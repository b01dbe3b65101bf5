/* Signs certificates with kubeadm and the cluster's CA. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/address.h"
#include "hosted/hosted.h"
#include "render/render.h"
#include "steps/kubeadm.h"
#include "groups/groups.h"
#include "tmpl/tmpl.h"
#include "yaml/json.h"

static int need_ca_key(const struct node *n, struct err *err)
{
	if (facts_pki(&n->facts, "ca.key"))
		return 0;
	return err_set(err, ERR_FAILED,
		       "%s/ca.key is missing; sign new certificates where you keep it",
		       node_plane(n)->pki_dir);
}

/* documents may be NULL. */
static int render_with(const struct node *n, const struct kubeadm_config *documents,
		       struct buf *out, struct err *err)
{
	struct render_init in = {
		.kubeadm = n->facts.kubeadm_text,
		.cluster_name = n->run->inv->name,
		.endpoint = inventory_inside(n->run->inv).text,
		.outside = n->run->inv->endpoint,
		.node_name = n->name,
		.advertise_address = n->address,
		.cri_socket = n->facts.cri_socket,
		.certificates_dir = node_plane(n)->pki_dir,
		.own.patches = groups_find_patches(n, false),
	};
	struct kubeadm_facts f;

	kubeadm_facts(documents, &f);
	in.kubernetes_version = f.kubernetes_version;
	if (!f.kubernetes_version ||
	    !isdigit((unsigned char)f.kubernetes_version[*f.kubernetes_version == 'v']))
		in.kubernetes_version = n->facts.kubeadm_text;
	return render_init(documents, &in, out, err);
}

int steps_render_stored(const struct node *n, struct buf *out, struct err *err)
{
	buf_reserve(out, 64 << 10);
	return render_with(n, n->run->now->documents, out, err);
}

const char *steps_advertised(const struct node *n)
{
	return plane_option(&node_plane(n)->pods[PLANE_API], "advertise-address") ?: n->address;
}

void steps_render_running(const struct node *n, const char *api_version, const char *patches,
			  struct buf *out)
{
	const char *socket = n->facts.cri_socket, *noted = node_plane(n)->pods[PLANE_API].endpoint;
	/* extraArgs can override the option, but etcd keeps this address */
	auto_free char *address = noted && *noted ? address_of_url(noted) :
						    strs_copy(steps_advertised(n));
	auto_free char *url = buf_text("unix://%s", socket ? socket : "/run/none.sock");
	auto_json json_t *init = json_pack("{s:s, s:s, s:{s:s, s:i}, s:{s:s, s:s}}", "apiVersion",
					   api_version, "kind", "InitConfiguration",
					   "localAPIEndpoint", "advertiseAddress", address,
					   "bindPort", node_plane(n)->api_port, "nodeRegistration",
					   "name", n->name, "criSocket",
					   socket && *socket != '/' ? socket : url);

	if (patches)
		json_object_set_new(init, "patches", json_pack("{s:s}", "directory", patches));
	yaml_from_json(init, out);
	buf_puts(out, "---\n");
}

/* Without an API, only the user's file has the certificates' lifetime. It counts if it fits. */
int steps_render_signer(const struct node *n, struct buf *out, struct err *err)
{
	const struct run *r = n->run;
	auto_strs struct strs contradictions = STRS_INIT;
	auto_err struct err unfit = ERR_INIT;

	if (need_ca_key(n, err) < 0)
		return -1;
	buf_reserve(out, 64 << 10); /* so that no copy of a secret stays behind */
	if (r->now->documents)
		return render_with(n, r->now->documents, out, err);
	run_list_contradictions(r, &contradictions);
	if (!contradictions.n && render_with(n, r->documents, out, &unfit) == 0)
		return 0;
	buf_clear(out);
	return render_with(n, NULL, out, err);
}

int steps_sign_client(const struct node *signer, const struct pki_client *who, int minutes,
		      struct kube_config *out, struct err *err)
{
	return run_owner(signer->run)->now->ops->sign_client(signer, who, minutes, out, err);
}

int steps_sign_on_host(const struct node *signer, const struct pki_client *who, int minutes,
		       struct kube_config *out, struct err *err)
{
	return hosted_sign_client(run_owner(signer->run), who->user, who->groups, minutes, out,
				  err);
}

int steps_sign_on_node(const struct node *signer, const struct pki_client *who, int minutes,
		       struct kube_config *out, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_wipe struct buf config = BUF_INIT;
	char period[16] = "";

	if (minutes)
		snprintf(period, sizeof(period), "%dm", minutes);
	if (steps_render_signer(signer, &config, err) < 0)
		return -1;
	const struct remote_var vars[] = {
		{ "config", buf_str(&config) }, { "user", who->user }, { "groups", who->groups },
		{ "period", period },           { NULL, NULL },
	};
	const struct remote_cmd cmd = {
		.script = tmpl_text("client-cert.sh"),
		.vars = vars,
		.private = true,
	};

	if (remote_check(signer->remote, &cmd, &res, err) < 0)
		return -1;
	return kube_config_read("the new certificate", buf_str(&res.out), res.out.len, out, err);
}

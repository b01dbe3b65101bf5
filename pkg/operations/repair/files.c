/* Cures that write a node's files again: from a healthy node, or with kubeadm. Nothing is reset, so
 * the node keeps its pods, their data and its Node object. */
#include <string.h>

#include "base/address.h"
#include "base/pattern.h"
#include "cluster/endpoint.h"
#include "kubeadm/releases.h"
#include "proxy/proxy.h"
#include "remote/files.h"
#include "repair/parts.h"
#include "round/round.h"
#include "steps/kubeadm.h"
#include "steps/repair.h"
#include "steps/steps.h"
#include "vip/vip.h"

#define MAX_FILE (1 << 20)

int repair_read(const struct node *n, const char *path, struct buf *out, struct err *err)
{
	bool found;

	buf_reserve(out, MAX_FILE);
	if (remote_get(n->remote, &path, 1, out, &found, MAX_FILE, err) < 0)
		return -1;
	return found && out->len ? 0 :
				   err_set(err, ERR_FAILED, "%s is missing on %s", path, n->name);
}

static const struct node *peer_of(const struct node *n)
{
	const struct status_node *peer = status_find_peer(n->status->all, n->status);

	return peer ? peer->node : NULL;
}

/* Renders the user's files for the release that the node runs. */
static int render_files(const struct node *n, struct buf *out, struct err *err)
{
	const char *all = n->facts.control_plane;
	auto_free char *version = buf_text("%.*s", (int)strcspn(all, " "), all);

	if (n->run->file_ignored)
		return err_set(err, ERR_CONFIG, "%s", n->run->file_ignored);
	buf_reserve(out, 64 << 10);
	return steps_render_init(n->run, n,
				 releases_is_exact(version) ? version : n->facts.kubeadm_text, out,
				 err);
}

static int call_with_files(struct node *n, const char *how, const char *with, struct err *err)
{
	auto_wipe struct buf config = BUF_INIT;

	if (render_files(n, &config, err) < 0)
		return -1;
	return repair_call(n, (struct repair_call){ .how = how, with, config.data }, err);
}

/* The same with the cluster's own configuration, if the API has given it. */
static int call_kubeadm(struct node *n, const char *how, const char *with, struct err *err)
{
	auto_wipe struct buf config = BUF_INIT;

	if (!n->run->now->documents)
		return call_with_files(n, how, with, err);
	if (steps_render_stored(n, &config, err) < 0)
		return -1;
	return repair_call(n, (struct repair_call){ .how = how, with, config.data }, err);
}

/* ---- certificates ---- */

static int sign(struct node *n, const char *phase, struct err *err)
{
	auto_free char *words = strs_copy(phase);

	words[strcspn(words, " ")] = '\n';
	return call_kubeadm(n, "sign", words, err);
}

static int copy_file(struct node *n, const struct node *peer, const char *name, struct err *err)
{
	auto_free char *from = node_pki_path(peer, name), *to = node_pki_path(n, name);
	auto_wipe struct buf text = BUF_INIT;

	if (repair_read(peer, from, &text, err) < 0)
		return -1;
	return repair_call(n, (struct repair_call){ .how = "write", to, text.data }, err);
}

/* No manifest names the keys of some CAs, but kubeadm needs them. */
static void list_copies(const struct node *n, const struct node *peer, struct strs *names)
{
	const struct strs *lost = &n->status->own.lost, *shared = &run_plane(n->run)->shared;

	for (size_t i = 0; i < lost->n; i++) {
		auto_free char *name = plane_pki_name(node_plane(n), lost->v[i]);

		if (status_is_shared(n, lost->v[i]) && !status_is_kubelets(n, lost->v[i]))
			strs_add(names, name);
	}
	for (size_t i = 0; n->inv->control_plane && i < shared->n; i++)
		if (facts_pki(&peer->facts, shared->v[i]) && !facts_pki(&n->facts, shared->v[i]) &&
		    !strs_has(names, shared->v[i]))
			strs_add(names, shared->v[i]);
}

static int sign_lost(struct node *n, struct err *err)
{
	const struct strs *lost = &n->status->own.lost;
	auto_strs struct strs done = STRS_INIT;

	for (size_t i = 0; i < lost->n; i++) {
		const char *phase = status_phase_of(n, lost->v[i]);

		if (!phase || strs_has(&done, phase))
			continue;
		if (sign(n, phase, err) < 0)
			return -1;
		strs_add(&done, phase);
	}
	return 0;
}

static bool has_stopped(const struct status_node *n)
{
	for (enum plane_part part = 0; part < PLANE_PARTS; part++)
		if (status_pod_is_down(n, part))
			return true;
	return n->last_words;
}

static int replace_files(struct node *n, struct err *err)
{
	const struct node *peer = peer_of(n);
	auto_strs struct strs names = STRS_INIT;

	if (peer)
		list_copies(n, peer, &names);
	for (size_t i = 0; i < names.n; i++)
		if (copy_file(n, peer, names.v[i], err) < 0)
			return -1;
	if (sign_lost(n, err) < 0)
		return -1;
	if (strs_has(&names, "sa.key") || strs_has(&names, "sa.pub"))
		run_note(n,
			 "if its control plane has started with another key for tokens, run 'hactl "
			 "restart %s'",
			 n->name);
	return has_stopped(n->status) ? repair_call(n, (struct repair_call){ .how = "wake" }, err) :
					0;
}

STEP(cure_files, .name = "files-replace", .doing = "replacing missing and damaged files",
     .action = "replace missing and damaged files", .done = "replaced missing and damaged files",
     .apply = replace_files);

static int guard_files(struct node *n, struct err *err)
{
	return has_stopped(n->status) ? repair_spare_kubelet(n, err) : 0;
}

static bool can_replace_files(const struct status *st, const struct status_node *n)
{
	for (size_t i = 0; i < n->own.lost.n; i++) {
		const char *path = n->own.lost.v[i];

		if (status_is_kubelets(n->node, path))
			continue;
		if (status_phase_of(n->node, path) ?
			    !(status_find_met(st, n) & NEEDS_CA) :
			    !status_is_shared(n->node, path) || !status_find_peer(st, n))
			return false;
	}
	return true;
}

const struct cure repair_files = {
	.text = "replace that",
	.problems = "@(file-damaged|certificate-misnamed)",
	.needs = NEEDS_SETTLED,
	.can = can_replace_files,
	.guard = guard_files,
	.each = cure_files,
};

/* ---- the kubelet ---- */

/* Its own API server is safe for any control-plane node. 'hactl apply' moves it to a proxy. */
static int write_login(struct node *n, struct err *err)
{
	auto_free char *own = n->inv->control_plane ? cluster_own_server(n) : NULL;

	return repair_call(n,
			   (struct repair_call){ .how = "write_login",
						 own ?: inventory_inside(n->run->inv).text },
			   err);
}

STEP(login, .name = "kubelet-conf", .doing = "writing kubelet.conf", .action = "write kubelet.conf",
     .done = "wrote kubelet.conf", .apply = write_login);

static int write_settings(struct node *n, struct err *err)
{
	if (!n->run->now->api)
		return call_with_files(n, "make_settings", NULL, err);
	return repair_call(n, (struct repair_call){ .how = "fetch_settings", steps_patches(n) },
			   err);
}

STEP(settings, .name = "kubelet-config", .doing = "writing the kubelet's config.yaml",
     .action = "write the kubelet's config.yaml", .done = "wrote the kubelet's config.yaml",
     .apply = write_settings);
STEP(restart, .name = "restart-kubelet", .doing = "restarting the kubelet",
     .action = "restart the kubelet", .apply = repair_wake);

/* kubeadm reads the settings with the kubelet's login. */
static int cure_kubelet_files(struct node *n, struct err *err)
{
	const struct strs *lost = &n->status->own.lost;
	bool lacks_settings = strs_has(lost, facts_kubelet_file(&n->facts));

	if ((strs_has(lost, STATUS_KUBELET_CONF) && login(n, err) < 0) ||
	    round_renew_kubelet(n, err) < 0 || (lacks_settings && settings(n, err) < 0))
		return -1;
	return restart(n, err);
}

static bool can_write_kubelet(const struct status *st, const struct status_node *n)
{
	const struct facts *f = &n->node->facts;

	if (strs_has(&n->own.lost, STATUS_KUBELET_CONF) && !(status_find_met(st, n) & NEEDS_CA))
		return false;
	return !strs_has(&n->own.lost, facts_kubelet_file(f)) ||
	       (!*f->kubelet_file && (st->listed_known || n->inv->control_plane));
}

const struct cure repair_kubelet_files = {
	.text = "write that again",
	.problems = "kubelet-file-damaged",
	.needs = NEEDS_SETTLED,
	.can = can_write_kubelet,
	.guard = repair_check_swap,
	.each = cure_kubelet_files,
	.stops = true,
};

/* ---- manifests ---- */

/* Unlike kubeadm's, the peer's has the edits that the cluster may depend on. */
static int copy_manifest(struct node *n, const struct node *peer, enum plane_part part,
			 struct err *err)
{
	auto_free char *path = buf_text(PLANE_MANIFESTS "%s.yaml", plane_part_name(part)),
		       *moved = NULL;
	auto_wipe struct buf text = BUF_INIT, member = BUF_INIT;

	if (repair_read(peer, peer->plane.pods[part].file, &text, err) < 0)
		return -1;
	if (part != PLANE_ETCD)
		moved = address_replace(text.data, peer->address, n->address);
	else if (steps_render_member(&n->status->all->etcd, peer, n, text.data, &member, err) < 0)
		return -1;
	return repair_call(n,
			   (struct repair_call){ .how = "write",
						 n->plane.pods[part].file ?: path,
						 moved ?: member.data },
			   err);
}

static int write_manifests(struct node *n, struct err *err)
{
	const struct node *peer = peer_of(n);

	for (enum plane_part part = 0; part < PLANE_PARTS; part++) {
		if (!n->status->own.has_odd_manifest[part])
			continue;
		if (peer && peer->plane.pods[part].file ?
			    copy_manifest(n, peer, part, err) < 0 :
			    call_kubeadm(n, "make_manifest", plane_part_name(part), err) < 0)
			return -1;
	}
	return repair_wake(n, err);
}

STEP(cure_manifests, .name = "manifests-replace", .doing = "replacing manifests",
     .action = "replace manifests", .done = "replaced manifests", .apply = write_manifests);

/* A copy gets only another name and address. */
static bool can_copy_etcd(const struct node *peer, const struct node *n)
{
	const char *url = plane_option(&peer->plane.pods[PLANE_ETCD],
				       "initial-advertise-peer-urls");

	return strstr(url ?: "", peer->address) &&
	       (!n->plane.pods[PLANE_ETCD].file ||
		!strcmp(node_plane(n)->etcd_dir, node_plane(peer)->etcd_dir));
}

/* The files can stand in for a peer only where no other member's state matters. */
static bool can_write_manifests(const struct status *st, const struct status_node *n)
{
	const struct status_node *peer = status_find_peer(st, n);

	if (begun_find(&st->unfinished, BEGUN_UPGRADE) ||
	    (peer && n->own.has_odd_manifest[PLANE_ETCD] && !can_copy_etcd(peer->node, n->node)))
		return false;
	if (n->own.has_odd_manifest[PLANE_ETCD] && status_member_runs(st, n) &&
	    st->etcd.voting > 2 && status_survives(st) < 1)
		return false; /* its restart would cost the quorum */
	if (peer)
		return !strcmp(peer->node->facts.kubeadm_text, n->node->facts.kubeadm_text);
	return !n->own.has_odd_manifest[PLANE_ETCD] || n->node->facts.has_etcd_data;
}

const struct cure repair_manifests = {
	.text = "replace the manifest",
	.problems = "@(manifest-damaged|etcd-quota-differs)",
	.fallback = "manifest-differs",
	.needs = NEEDS_SETTLED,
	.can = can_write_manifests,
	.guard = repair_spare_kubelet,
	.each = cure_manifests,
};

/* ---- another address ---- */

static int move_file(struct node *n, const char *path, struct err *err)
{
	auto_wipe struct buf text = BUF_INIT, moved = BUF_INIT;
	bool found;

	buf_reserve(&text, MAX_FILE);
	if (remote_get(n->remote, &path, 1, &text, &found, MAX_FILE, err) < 0)
		return -1;
	moved.data = address_replace(buf_str(&text), n->status->own.old_address, n->address);
	moved.len = moved.cap = strlen(moved.data);
	if (!strcmp(moved.data, buf_str(&text)))
		return 0;
	return repair_call(n, (struct repair_call){ .how = "write", path, moved.data }, err);
}

static int sign_servers(struct node *n, struct err *err)
{
	if (!n->inv->control_plane)
		return 0;
	if (run_has_stacked_etcd(n->run) &&
	    (sign(n, "certs etcd-server", err) < 0 || sign(n, "certs etcd-peer", err) < 0))
		return -1;
	return sign(n, "certs apiserver", err);
}

/* The last two files show an interrupted move. */
static int move_node(struct node *n, struct err *err)
{
	static const char *const files[] = {
		ADMIN_CONF,
		"/etc/kubernetes/super-admin.conf",
		"/etc/kubernetes/controller-manager.conf",
		"/etc/kubernetes/scheduler.conf",
		STATUS_KUBELET_CONF,
		FACTS_KUBELET_FILE,
		"/etc/default/kubelet",
		"/etc/sysconfig/kubelet",
		(PLANE_MANIFESTS "kube-apiserver.yaml"),
		(PLANE_MANIFESTS "etcd.yaml"),
		"/var/lib/kubelet/kubeadm-flags.env",
	};

	if (sign_servers(n, err) < 0)
		return -1;
	for (size_t i = 0; i < countof(files); i++)
		if (move_file(n, files[i], err) < 0)
			return -1;
	run_note(n, "after the repair, run 'hactl apply' and reboot the node, so that its pods get "
		    "the new address");
	return repair_call(
		n,
		(struct repair_call){
			.how = "wake",
			"kube-apiserver\netcd\nkube-controller-manager\nkube-scheduler" },
		err);
}

STEP(move, .name = "address-move", .doing = "moving to the new address",
     .action = "move to the new address", .done = "moved to the new address", .apply = move_node);

static bool is_moving_server(const struct node *n)
{
	return n->target && n->inv->control_plane;
}

static int cure_addresses(struct run *r, struct err *err)
{
	static run_recipe *const lists[] = { proxy_update, vip_apply_haproxy, vip_apply_keepalived,
					     NULL };

	if (run_each(r, run_target, 1, move, err) < 0)
		return -1;
	return run_any(r, is_moving_server) ? run_list(r, lists, err) : 0;
}

static bool can_move(const struct status *st, const struct status_node *n)
{
	const char *old = n->own.old_address, *new = n->node->address;

	return old && facts_addr(&n->node->facts, new) && !strchr(old, ':') == !strchr(new, ':') &&
	       !address_same(old, st->inv->endpoint_host) &&
	       !address_same(new, st->inv->endpoint_host) && !*n->node->facts.guests &&
	       (!n->inv->control_plane || status_find_met(st, n) & NEEDS_CA);
}

const struct cure repair_addresses = {
	.text = "move the node to its address in hactl.yaml",
	.problems = "address-changed",
	.needs = NEEDS_SETTLED,
	.can = can_move,
	.all = cure_addresses,
};

/* ---- addons ---- */

/* kubeadm would replace the ConfigMap by its defaults. */
static int make_proxy(struct node *n, struct err *err)
{
	auto_wipe struct buf config = BUF_INIT;
	int has_map;

	if (steps_render_stored(n, &config, err) < 0)
		return -1;
	buf_puts(&config, "\n---\n");
	has_map = kube_config_map(n->run->now->api, "kube-proxy", "config.conf", &config, err);
	if (has_map <= 0)
		return has_map ? -1 : call_with_files(n, "make_addon", "kube-proxy", err);
	return repair_call(n,
			   (struct repair_call){ .how = "make_addon", "kube-proxy", config.data },
			   err);
}

static int make_dns(struct node *n, struct err *err)
{
	return call_kubeadm(n, "make_addon", "coredns", err);
}

STEP(proxy, .name = "kube-proxy-create", .doing = "creating kube-proxy",
     .action = "create kube-proxy", .done = "created kube-proxy", .apply = make_proxy);
STEP(dns, .name = "coredns-create", .doing = "creating CoreDNS", .action = "create CoreDNS",
     .done = "created CoreDNS", .apply = make_dns);

static int cure_proxy(struct run *r, struct err *err)
{
	return proxy(r->now->seed, err);
}

const struct cure repair_proxy = {
	.text = "install it again with kubeadm's manifest",
	.problems = "kube-proxy-missing",
	.needs = NEEDS_API,
	.can = repair_has_server,
	.all = cure_proxy,
};

static int cure_dns(struct run *r, struct err *err)
{
	return dns(r->now->seed, err) < 0 ? -1 : run_live(r, addons_restore_dns, err);
}

const struct cure repair_dns = {
	.text = "install it again with kubeadm's manifest",
	.problems = "dns-missing",
	.needs = NEEDS_API,
	.can = repair_has_server,
	.all = cure_dns,
};

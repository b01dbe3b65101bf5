/* Lets kubeadm-config have etcd where the nodes have it: after a move, or a restore across one. */
#include <string.h>

#include "steps/settings.h"

/* An unreadable ConfigMap does not stop a run: settings.c reports it. */
static int check_layout(struct node *all, struct err *err)
{
	auto_buf struct buf text = BUF_INIT;
	auto_err struct err unread = ERR_INIT;
	const struct plane *p = run_plane(all->run);

	if (kube_config_map(all->run->now->api, "kubeadm-config", steps_settings_key(PLANE_CLUSTER),
			    &text, p->moves_etcd ? err : &unread) <= 0)
		return err->msg ? -1 : 1;
	return run_done_if(!!strstr(buf_str(&text), PLANE_ETCD_PROXY_URL) == p->has_etcd_machines,
			   "kubeadm-config has etcd elsewhere");
}

static void copy_etcd(json_t *to, const json_t *from, const json_t *keys)
{
	const char *key;

	PLANE_EACH(key, keys)
		if (plane_matches(key, "etcd?(/*)"))
			plane_copy(to, from, key);
}

static int store_layout(struct node *all, struct err *err)
{
	struct run *r = all->run;
	AUTO(steps_release_settings) struct steps_settings s = {};
	auto_buf struct buf old = BUF_INIT, new = BUF_INIT;
	const char *key = steps_settings_key(PLANE_CLUSTER);

	if (steps_read_settings(r, &s, err) < 0)
		return -1;
	auto_json json_t *target = json_deep_copy(s.has);

	copy_etcd(target, s.wanted, s.has);
	copy_etcd(target, s.wanted, s.wanted);
	buf_puts(&old, kube_text(json_object_get(s.maps[PLANE_CLUSTER], "data"), key));
	plane_write_doc(target, PLANE_CLUSTER, &new);
	if (kube_replace_config_map(r->now->api, "kubeadm-config", key, &old, &new, err) < 0)
		return -1;
	return cluster_read_documents(r, err);
}

int steps_store_layout(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "etcd-layout",
		.doing = "updating etcd's place in kubeadm-config",
		.action = "update etcd's place in kubeadm-config",
		.done = "updated etcd's place in kubeadm-config",
		.check = check_layout,
		.apply = store_layout,
	};

	return run_step(&r->all, &step, err);
}

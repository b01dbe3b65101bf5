/* Installs packages: those of a plan, or those of another release. */
#include <string.h>

#include "kubeadm/releases.h"
#include "machine/parts.h"

static const char *or_empty(const char *text)
{
	return text ? text : "";
}

int machine_install(const struct machine *m, bool holds, struct err *err)
{
	auto_free char *names = strs_join(&m->names, " "), *extras = strs_join(&m->extras, " ");
	auto_strs struct strs releases = STRS_INIT;

	releases_list_for_key(m->version, &releases);
	auto_free char *last = buf_text("%d", releases_minor(releases.v[0]));
	const struct remote_var vars[] = {
		{ "names", names },
		{ "extras", extras },
		{ "version", m->version && *names ? m->version + 1 : "" },
		{ "last_minor", last },
		{ "kit", m->node->run->kit ? MACHINE_KIT : "" },
		{ "idle", run_has_proxies(m->node->run) && strs_has(&m->extras, "haproxy") ?
				  "haproxy" :
				  "" },
		{ "holds", holds ? "yes" : "" },
		{ "kubernetes_url", or_empty(m->sources[MACHINE_KUBERNETES].url) },
		{ "kubernetes_key", buf_str(&m->sources[MACHINE_KUBERNETES].key) },
		{ "containerd_url", or_empty(m->sources[MACHINE_CONTAINERD].url) },
		{ "containerd_key", buf_str(&m->sources[MACHINE_CONTAINERD].key) },
		{ NULL, NULL },
	};
	const struct machine_script script = { "machine-install.sh", NULL, vars, true };

	if (m->node->run->kit && machine_send_packages(m, err) < 0)
		return -1;
	m->node->stale = true;
	return machine_run_job(m->node, &script, err);
}

int machine_list_patches(struct node *n, const char *version, struct strs *out, struct err *err)
{
	auto_machine struct machine m = { .node = n };
	auto_err struct err unread = ERR_INIT; /* the package manager may read what hactl cannot */

	if (machine_survey(&m, err) < 0)
		return -1;
	strs_add(&m.names, "kubeadm");
	strs_add(&m.names, "kubelet");
	if (n->run->kit && machine_check_kit(&m, err) < 0)
		return -1;
	if (!releases_is_exact(version) || !machine_uses_own_source(&m))
		return machine_open_kubernetes(&m, version, out, err);
	(void)!machine_open_kubernetes(&m, version, out, &unread);
	return 0;
}

int machine_install_release(struct node *n, const char *names, const char *version, struct err *err)
{
	auto_machine struct machine m = { .node = n, .version = strs_copy(version) };
	auto_strs struct strs patches = STRS_INIT;

	if (machine_survey(&m, err) < 0)
		return -1;
	if (!strcmp(machine_fact(&m, "manager"), "none"))
		return err_set(err, ERR_FAILED,
			       "hactl cannot install packages on this system; use --binaries");
	strs_add(&m.names, names);
	if (!machine_uses_own_source(&m)) {
		if (machine_open_kubernetes(&m, version, &patches, err) < 0)
			return -1;
		if (strstr(names, "kubelet"))
			strs_add(&m.names, "cri-tools");
	}
	if (machine_install(&m, false, err) < 0)
		return err_wrap(err, "cannot install %s %s", names, version);
	return 0;
}

static int check_finished(struct node *n, struct err *err)
{
	const struct remote_cmd cmd = { .script = "ls /var/lib/hactl/installing 2>/dev/null || :" };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_check(n->remote, &cmd, &res, err) < 0)
		return -1;
	return run_done_if(!res.out.len, "/var/lib/hactl/installing exists");
}

static int finish(struct node *n, struct err *err)
{
	return machine_install(&(struct machine){ .node = n }, false, err);
}

int machine_finish(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "install-finish",
		.doing = "completing an interrupted installation",
		.action = "complete an interrupted installation",
		.done = "completed an interrupted installation",
		.check = check_finished,
		.apply = finish,
	};

	return run_step(n, &step, err);
}

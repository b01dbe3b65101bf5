/* What works now, but fails when a kubelet or a machine starts again. */
#include <string.h>
#include <strings.h>
#include <time.h>

#include "preflight/preflight.h"
#include "tmpl/tmpl.h"

void preflight_check_copies(const struct node *n)
{
	const struct strs *l = &n->facts.static_pods.copies;

	for (size_t i = 0; i + 1 < l->n; i += 2)
		RISK(n, "manifest-copied",
		     "%s has the same pod as %s, and the kubelet runs only one of them\n"
		     "move the copy out of that directory",
		     l->v[i], l->v[i + 1]);
}

bool preflight_has_new_name(const struct node *n)
{
	const char *name = n->facts.kubelet_name;

	return name && *name && strcasecmp(name, n->name) != 0;
}

void preflight_check_name(const struct node *n)
{
	const char *name = n->facts.kubelet_name;

	if (preflight_has_new_name(n))
		RISK(n, "host-name-changed",
		     "the host name is '%s' now, and the API will refuse the kubelet under that "
		     "name when it starts again\n"
		     "run 'hostnamectl set-hostname %s' on the node, or add "
		     "--hostname-override=%s to /var/lib/kubelet/kubeadm-flags.env",
		     name, n->name, n->name);
}

void preflight_check_restored(const struct node *n)
{
	if (n->facts.interrupted == FACTS_REJOIN)
		PROBLEM(n, "left-behind",
			"is no longer a member of etcd, as after a restore\n"
			"run 'hactl apply' to join it again");
	else if (n->facts.interrupted == FACTS_RESTORE)
		PROBLEM(n, "restore-unfinished",
			"a restore of etcd has not finished\n"
			"run 'hactl etcd restore' again, unless it is still running");
}

/* line is from templates/preflight/restart-check.sh. */
static void judge(const struct node *n, const char *line)
{
	if (!strcmp(line, "swap"))
		PROBLEM(n, "swap-stops-kubelet",
			"the kubelet does not start while swap is on\n"
			"run 'swapoff -a', and remove the swap entry from /etc/fstab");
	else if (!strcmp(line, "expired"))
		PROBLEM(n, "kubelet-certificate-expired",
			"the kubelet's certificate has expired, so it does not start again\n"
			"run 'hactl certs renew %s'",
			n->name);
	else if (!strncmp(line, "missing ", 8))
		PROBLEM(n, "kubelet-file-missing",
			"the kubelet does not start without %s\n"
			"restore that file, or run 'hactl repair %s'",
			line + 8, n->name);
	else if (!strcmp(line, "disabled"))
		PROBLEM(n, "kubelet-disabled",
			"the kubelet does not start at boot\n"
			"run 'systemctl enable kubelet' on the node");
	else if (!strcmp(line, "containerd"))
		PROBLEM(n, "containerd-would-not-start",
			"containerd cannot load its configuration, and would not start again\n"
			"run 'containerd config dump' on the node, and correct what it names");
}

static int ask(struct node *n, const char *reboots, int timeout_ms, struct err *err)
{
	const struct remote_var vars[] = { { "reboots", reboots }, { NULL, NULL } };
	auto_free char *script = buf_text("%s%s", tmpl_text("processes.sh"),
					  tmpl_text("restart-check.sh"));
	const struct remote_cmd cmd = { .script = script, .vars = vars, .timeout_ms = timeout_ms };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_check(n->remote, &cmd, &res, err) < 0)
		return -1;
	pthread_mutex_lock(&n->run->lock);
	for (char *rest = res.out.len ? res.out.data : NULL, *line; (line = strsep(&rest, "\n"));)
		judge(n, line);
	pthread_mutex_unlock(&n->run->lock);
	return 0;
}

void preflight_foresee_restart(struct node *n, int timeout_ms)
{
	auto_err struct err ignored = ERR_INIT;

	(void)ask(n, "maybe", timeout_ms, &ignored);
}

static int look(struct node *n, bool reboots, struct err *err)
{
	pthread_mutex_lock(&n->run->lock);
	preflight_check_restored(n);
	if (cluster_has(n))
		preflight_check_name(n);
	pthread_mutex_unlock(&n->run->lock);
	if (!cluster_has(n))
		return 0;
	return ask(n, reboots ? "yes" : "", 0, err);
}

static int look_restart(struct node *n, struct err *err)
{
	return look(n, false, err);
}

static int look_reboot(struct node *n, struct err *err)
{
	return look(n, true, err);
}

STEP(check_restart, .name = "restart-check", .doing = "checking that the kubelet can start again",
     .check = look_restart);
STEP(check_reboot, .name = "restart-check", .doing = "checking that the node can start again",
     .check = look_reboot);

int preflight_check_restarts(struct run *r, run_pick *pick, bool reboots, struct err *err)
{
	return run_each(r, pick, 0, reboots ? check_reboot : check_restart, err);
}

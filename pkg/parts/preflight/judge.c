/* Asks a kubeadm whether it takes the user's file. */
#include <string.h>

#include "base/file.h"
#include "cluster/cluster.h"
#include "kubeadm/releases.h"
#include "preflight/preflight.h"
#include "render/render.h"
#include "tmpl/tmpl.h"

#define FILE_MAX (4 << 20)
#define ONLY_STRICT 10 /* exit statuses of the script */
#define REFUSED 11
#define NOT_INSTALLED 12

static const char *wanted_version(const struct preflight_judge *j, const char *in_file)
{
	const char *version = j->inv && j->inv->kubernetes_version ? j->inv->kubernetes_version :
								     in_file;

	return version && releases_is_exact(version) ? version : NULL;
}

/* Returns why this kubeadm is no judge of the file, or NULL. The caller frees it. */
static char *find_obstacle(const struct preflight_judge *j, const struct kubeadm_report *report)
{
	auto_err struct err other = ERR_INIT;
	enum kubeadm_api oldest, newest;

	if (!report->config)
		return strs_copy("hactl cannot read the file");
	const char *version = wanted_version(j, kubeadm_needs(report->config, &oldest, &newest));

	if (!releases_validates(j->release, KUBEADM_NONE))
		return buf_text("%s is older than 1.28", j->release);
	/* hactl converts the file that hactl.yaml names */
	if (j->inv ? newest > releases_get(j->release)->api :
		     !releases_validates(j->release, newest))
		return buf_text("%s does not read %s", j->release, kubeadm_api_name(newest));
	if (!j->inv && !releases_validates(j->release, oldest))
		return buf_text("%s does not read %s", j->release, kubeadm_api_name(oldest));
	if (version && !j->is_chosen && releases_check_install(j->release, version, &other) < 0)
		return buf_text("%s does not install %s", j->release, version);
	return NULL;
}

/* Writes what the first node would get, but for its own name and address. */
static int complete(const struct preflight_judge *j, const struct buf *text, struct buf *out,
		    struct err *err)
{
	auto_kubeadm struct kubeadm_config *c = kubeadm_load(j->inv->kubeadm.config, buf_str(text),
							     text->len, err);
	enum kubeadm_api unused;

	if (!c)
		return -1;
	const struct render_init in = {
		.kubeadm = j->release,
		.kubernetes_version = wanted_version(j, kubeadm_needs(c, &unused, &unused)) ?:
					      j->release,
		.endpoint = inventory_inside(j->inv).text,
		.pod_subnet = j->inv->pod_subnet,
		.service_subnet = j->inv->service_subnet,
		.node_name = "node",
		.advertise_address = "192.0.2.11", /* or kubeadm would look for a default route */
		.is_imagined = true,
	};

	buf_reserve(out, 2 * text->len + 4096);
	return render_init(c, &in, out, err);
}

/* Sets *why_not if kubeadm cannot judge on this machine. */
static int ask(const struct preflight_judge *j, const struct buf *text,
	       struct kubeadm_report *report, char **why_not, struct err *err)
{
	const struct remote_var vars[] = { { "program", j->program },
					   { "config", buf_str(text) },
					   { "for_init", j->is_for_init ? "yes" : "" },
					   { NULL, NULL } };
	const struct remote_cmd cmd = { .script = tmpl_text("kubeadm-judge.sh"),
					.vars = vars,
					.private = true };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_run(j->remote, &cmd, &res, err) < 0)
		return err_wrap(err, "%s", j->program);
	if (res.status == NOT_INSTALLED) { /* in a dry run of --install */
		*why_not = strs_copy("it is not installed");
		return 0;
	}
	if (res.status && res.status != ONLY_STRICT && res.status != REFUSED)
		return err_set(err, ERR_FAILED,
			       "'%s config validate' has crashed; check that program", j->program);
	if (strstr(buf_str(&res.err), "unable to select an IP from default routes")) {
		*why_not = strs_copy("it finds no address on this machine's default route");
		return 0;
	}
	/* it has not seen all of a completed file, so hactl's own errors stay */
	if (res.status || !j->inv)
		kubeadm_add_verdict(report, j->release, res.status ? buf_str(&res.err) : NULL,
				    res.status == REFUSED ? KUBEADM_REFUSED : KUBEADM_STRICT);
	return 0;
}

int preflight_judge(const struct preflight_judge *j, const struct buf *text,
		    struct kubeadm_report *report, char **why_not, struct err *err)
{
	auto_wipe struct buf completed = BUF_INIT;
	auto_err struct err unfit = ERR_INIT;

	*why_not = find_obstacle(j, report);
	if (!*why_not && j->inv && complete(j, text, &completed, &unfit) < 0)
		*why_not = strs_copy("hactl cannot complete the file");
	if (*why_not)
		return 0;
	return ask(j, j->inv ? &completed : text, report, why_not, err);
}

/* Only what this node's kubeadm refuses is a problem: hactl's own rules are those of one release.
 */
int preflight_judge_on(struct node *n, struct err *err)
{
	const char *path = n->run->inv->kubeadm.config;
	const struct preflight_judge j = { n->remote,   "kubeadm", n->facts.kubeadm_text,
					   n->run->inv, false,     true };
	auto_kubeadm_report struct kubeadm_report report = {
		.is_completed = true,
		.version = run_wanted_version(n->run, j.release),
	};
	auto_wipe struct buf text = BUF_INIT;
	auto_free char *why_not = NULL;

	if (!n->run->documents || !*j.release)
		return 0;
	if (file_read(path, FILE_MAX, &text, err) < 0)
		return -1;
	kubeadm_validate(path, buf_str(&text), text.len, &report);
	if (preflight_judge(&j, &text, &report, &why_not, err) < 0)
		return -1;
	for (const struct kubeadm_finding *f = report.v; f < report.v + report.n; f++) {
		int len = (int)strcspn(f->text, "\n");

		if (!f->is_confirmed || f->weight != KUBEADM_REFUSED) {
			run_warn(n, "%.*s", len, f->text);
			continue;
		}
		pthread_mutex_lock(&n->run->lock);
		PROBLEM(n, "kubeadm-file-refused",
			"kubeadm refuses its file: %.*s\n"
			"correct it; 'hactl config validate' shows the line",
			len, f->text);
		pthread_mutex_unlock(&n->run->lock);
	}
	return 0;
}

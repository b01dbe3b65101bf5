/* Reads the settings of the files and of the ConfigMaps, and reports where they differ. */
#include "steps/settings.h"

#include <string.h>

#include "cluster/begun.h"
#include "hosted/hosted.h"
#include "keys/keys.h"
#include "kubeadm/releases.h"
#include "members/members.h"
#include "steps/kubeadm.h"
#include "steps/steps.h"
#include "steps/timers.h"

#define MAPS "/api/v1/namespaces/kube-system/configmaps/"

const char *steps_settings_key(enum plane_doc doc)
{
	static const char *const keys[PLANE_DOCS] = {
		[PLANE_CLUSTER] = "ClusterConfiguration",
		[PLANE_KUBELET] = "kubelet",
		[PLANE_PROXY] = "config.conf",
	};

	return keys[doc];
}

void steps_release_settings(struct steps_settings *s)
{
	json_decref(s->wanted);
	json_decref(s->has);
	for (int i = 0; i < PLANE_DOCS; i++) {
		free(s->paths[i]);
		json_decref(s->maps[i]);
	}
	*s = (struct steps_settings){ .has = NULL };
}

/* Appends the document to text, if the ConfigMap exists. */
static int read_map(struct run *r, struct steps_settings *s, enum plane_doc doc, const char *name,
		    struct buf *text, struct err *err)
{
	free(s->paths[doc]);
	json_decref(s->maps[doc]);
	s->paths[doc] = kube_path(MAPS, name);
	s->maps[doc] = kube_get(r->now->api, s->paths[doc], err);
	buf_puts(text, kube_text(json_object_get(s->maps[doc], "data"), steps_settings_key(doc)));
	if (!s->maps[doc])
		return -1;
	return s->is_recorded && doc != PLANE_CLUSTER ? hosted_check_document(name, text, err) : 0;
}

/* A newer kubeadm on a node requests no other version. */
static int read_wanted(const struct run *r, struct steps_settings *s, const struct buf *cluster,
		       struct err *err)
{
	const char *asked = run_wanted_version(r, NULL);
	auto_json json_t *has = json_object();
	auto_wipe struct buf text = BUF_INIT;

	if (plane_read_doc(has, PLANE_CLUSTER, "kubeadm-config", cluster, err) < 0)
		return -1;
	if (!asked)
		asked = json_find_text(has, "kubernetesVersion");
	if (steps_render_init(r, r->now->seed, asked, &text, err) < 0)
		return -1;
	for (enum plane_doc doc = 0; doc < PLANE_DOCS; doc++)
		if (plane_read_doc(s->wanted, doc, "kubeadm's configuration", &text, err) < 0)
			return -1;
	steps_want_lease(r, s->wanted);
	return 0;
}

static int read_components(struct run *r, struct steps_settings *s, struct err *err)
{
	const char *version = json_find_text(s->has, "kubernetesVersion");
	auto_buf struct buf kubelet = BUF_INIT, proxy = BUF_INIT;

	if (read_map(r, s, PLANE_KUBELET, "kubelet-config", &kubelet, err) < 0 ||
	    (!kubelet.len && read_map(r, s, PLANE_KUBELET, releases_get(version)->kubelet_config,
				      &kubelet, err) < 0) ||
	    read_map(r, s, PLANE_PROXY, "kube-proxy", &proxy, err) < 0 ||
	    plane_read_doc(s->has, PLANE_KUBELET, "the ConfigMap kubelet-config", &kubelet, err) <
		    0)
		return -1;
	return plane_read_doc(s->has, PLANE_PROXY, "the ConfigMap kube-proxy", &proxy, err);
}

static void use_record(const struct run *r, struct steps_settings *s, struct buf *cluster)
{
	s->is_recorded = true;
	buf_clear(cluster);
	buf_puts(cluster, buf_str(&r->now->recorded));
	json_object_set_new(s->maps[PLANE_CLUSTER], "data",
			    json_pack("{s:s}", steps_settings_key(PLANE_CLUSTER),
				      buf_str(cluster)));
}

int steps_read_settings(struct run *r, struct steps_settings *s, struct err *err)
{
	auto_buf struct buf cluster = BUF_INIT;

	steps_release_settings(s);
	s->wanted = json_object();
	s->has = json_object();
	if (read_map(r, s, PLANE_CLUSTER, "kubeadm-config", &cluster, err) < 0)
		return -1;
	if (r->now->recorded.len)
		use_record(r, s, &cluster);
	if (!cluster.len)
		return err_set(err, ERR_FAILED, "the ConfigMap kubeadm-config does not exist");
	if (read_wanted(r, s, &cluster, err) < 0 ||
	    plane_read_cluster(s->has, &cluster, s->wanted, err) < 0)
		return -1;
	if (keys_use(r) == KEYS_USERS)
		keys_set_use(r, s->wanted, false);
	return read_components(r, s, err);
}

/* Returns how to get from the cluster's version to another one. The caller frees it. */
static char *upgrade_advice(const char *has, const char *wanted)
{
	auto_err struct err why = ERR_INIT;
	char next[32] = "", *text;
	bool older = releases_next(has, wanted, next, &why) < 0;

	text = buf_text(older ? "use %s or newer" :
			strcmp(next, wanted) ?
				"upgrade to a release of %s first, with 'hactl upgrade'" :
				"run 'hactl upgrade %s'",
			older ? has : next);
	return text;
}

static bool is_external(const json_t *settings)
{
	return plane_value(settings, "etcd/external/endpoints");
}

enum plane_kind steps_judge_setting(const struct steps_settings *s, const char *key, char **advice)
{
	const char *why = plane_why_fixed(key);

	if (!strcmp(key, "kubernetesVersion")) {
		*advice = upgrade_advice(json_find_text(s->has, key),
					 json_find_text(s->wanted, key));
		return PLANE_COMMAND;
	}
	if (plane_matches(key, "etcd/*") && is_external(s->has) != is_external(s->wanted))
		why = "hactl cannot move the data between a stacked and an external etcd";
	if (s->is_recorded && plane_matches(key, HOSTED_UPGRADED))
		why = "the next upgrade takes it from the kubeadm file";
	*advice = strs_copy(why ? why : STEPS_RECONFIGURE);
	return why ? PLANE_FIXED : PLANE_ROLLING;
}

static int compare_member(struct node *n, struct err *err)
{
	auto_members struct members_settings s = {};

	if (members_read(n, &s, err) < 0)
		return err_wrap(err, "%s", n->name);
	for (size_t i = 0; i < s.lags.n; i++) {
		auto_free char *text = plane_describe(s.stored, s.wanted, s.lags.v[i]);
		const char *why = members_why_fixed(s.lags.v[i]);

		if (!why && n->run->opt.reconfigures)
			continue;
		run_warn(n, "not applied: %s; %s", text, why ?: STEPS_RECONFIGURE);
		n->run->unapplied++;
	}
	return 0;
}

static int compare_all(struct run *r, struct err *err)
{
	AUTO(steps_release_settings) struct steps_settings s = { .has = NULL };
	auto_strs struct strs keys = STRS_INIT;

	if (steps_read_settings(r, &s, err) < 0)
		return -1;
	plane_differ(s.wanted, s.has, r->opt.reconfigures, &keys);
	for (size_t i = 0; i < keys.n; i++) {
		auto_free char *text = plane_describe(s.has, s.wanted, keys.v[i]), *advice = NULL;

		if (steps_judge_setting(&s, keys.v[i], &advice) == PLANE_ROLLING &&
		    r->opt.reconfigures)
			continue; /* a dry run has shown it */
		run_warn(&r->all, "not applied: the cluster's %s; %s", text, advice);
		r->unapplied++;
	}
	for (struct node *n = r->nodes + r->n; n < run_end(r); n++)
		if (members_has_pod(n) && compare_member(n, err) < 0)
			return -1;
	return 0;
}

static void warn_of_unfinished(struct run *r)
{
	auto_begun struct begun_list l = { 0 };

	begun_read(r, r->now->api, &l);
	for (size_t i = 0; i < l.n; i++) {
		auto_free char *line = begun_line(&l.v[i]);
		bool is_unapplied = l.v[i].mark == BEGUN_SETTINGS || l.v[i].mark == BEGUN_ETCD_MOVE;

		if (l.v[i].mark == BEGUN_UNTESTED && l.v[i].node->target)
			continue; /* this run ends with the test */
		if (!r->would_change || strcmp(l.v[i].command, "apply") != 0)
			run_warn(&r->all, "%s%s", is_unapplied ? "not applied: " : "", line);
		r->unapplied += is_unapplied;
	}
}

static int check_settings(struct node *all, struct err *)
{
	auto_err struct err why = ERR_INIT;

	if (!all->run->opt.reconfigures)
		warn_of_unfinished(all->run);
	if (!run_plane(all->run)->moves_etcd && compare_all(all->run, &why) < 0)
		run_warn(all, "cannot compare the cluster's settings with hactl.yaml: %s", why.msg);
	return 0;
}

int steps_settings(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "settings",
		.doing = "comparing the cluster's settings",
		.check = check_settings,
	};

	if (!r->now->api || !r->now->seed->listed)
		return 0;
	run_phase(r, "settings");
	return run_step(&r->all, &step, err);
}

/* What the pods in the API take from the keys: files of their node, tokens, and Secrets. */
#include "rotate/parts.h"

#define UID "0123456789abcdef" /* of a static pod: 32 of them */

struct survey {
	const struct run *run;
	struct rotate_pods *out;
};

void rotate_release_pods(struct rotate_pods *p)
{
	strs_release(&p->restarted);
	strs_release(&p->others);
	strs_release(&p->secrets);
	json_decref(TAKE(p->uids));
	json_decref(TAKE(p->with_token));
}

/* Exporters and storage drivers mount these for other reasons, on every node. */
static bool is_general(const struct node *n, const char *path)
{
	return plane_matches(path, "@(|/|/etc|/var|/var/lib|/var/lib/kubelet)") ||
	       !strcmp(path, facts_kubelet_root(&n->facts));
}

/* Returns a hostPath of the pod that has a file of the rotation, or NULL. Borrowed. */
static const char *find_mount(const struct node *n, const json_t *pod)
{
	const json_t *volume;

	JSON_EACH(volume, json_find(pod, "spec.volumes")) {
		const char *given = json_find_text(volume, "hostPath.path");
		auto_free char *path = *given ? plane_clean_path(given) : NULL;

		if (path && !is_general(n, path) && rotate_replaces_below(n, path))
			return given;
	}
	return NULL;
}

static bool is_kubeadms(const json_t *pod)
{
	for (enum plane_part part = 0; part < PLANE_PARTS; part++)
		if (!strcmp(json_find_text(pod, "metadata.labels.component"),
			    plane_part_name(part)))
			return true;
	return false;
}

static void add_mount(const struct node *n, const json_t *pod, const char *name,
		      struct rotate_pods *out)
{
	const char *uid = kube_text(json_find(pod, "metadata.annotations"),
				    "kubernetes.io/config.mirror"),
		   *path = find_mount(n, pod);
	bool is_static = strlen(uid) == 32 && strspn(uid, UID) == 32;

	if (!path || (*uid && is_kubeadms(pod)))
		return;
	strs_printf(is_static ? &out->restarted : &out->others, "the %spod %s mounts %s",
		    is_static ? "static " : "", name, path);
	if (is_static)
		json_object_set_new(out->uids, n->name,
				    json_sprintf("%s %s", kube_text(out->uids, n->name), uid));
}

static void add_secret(const json_t *pod, const char *name, struct strs *out)
{
	if (*name)
		strs_printf(out, "%s/%s", json_find_text(pod, "metadata.namespace"), name);
}

/* Returns true if the kubelet keeps a token for the pod. */
static bool add_volumes(const json_t *pod, struct strs *secrets)
{
	const json_t *volume, *source;
	bool has_token = false;

	JSON_EACH(volume, json_find(pod, "spec.volumes")) {
		add_secret(pod, json_find_text(volume, "secret.secretName"), secrets);
		has_token |= plane_matches(json_find_text(volume, "secret.secretName"),
					   "*-token-?????");
		JSON_EACH(source, json_find(volume, "projected.sources")) {
			add_secret(pod, json_find_text(source, "secret.name"), secrets);
			has_token |= json_object_get(source, "serviceAccountToken") != NULL;
		}
	}
	return has_token;
}

static int add_pod(void *ctx, const json_t *pod, struct err *)
{
	const struct survey *s = ctx;
	const struct node *n = run_node(s->run, json_find_text(pod, "spec.nodeName"));
	auto_free char *name = buf_text("%s/%s", json_find_text(pod, "metadata.namespace"),
					json_find_text(pod, "metadata.name"));

	if (!n || json_find(pod, "metadata.deletionTimestamp"))
		return 0;
	if (add_volumes(pod, &s->out->secrets))
		json_object_set_new(s->out->with_token, n->name, json_string(name));
	add_mount(n, pod, name, s->out);
	return 0;
}

int rotate_read_pods(struct run *r, struct err *err)
{
	struct survey s = { r, &r->now->rotation->pods };

	rotate_release_pods(s.out);
	s.out->uids = json_object();
	s.out->with_token = json_object();
	if (kube_each(r->now->api, ROTATE_PODS, add_pod, &s, err) < 0)
		return err_wrap(err, "cannot list the pods that use the keys");
	return 0;
}

int rotate_name_mounts(struct run *r, struct err *err)
{
	const struct rotation *x = r->now->rotation;

	if (rotate_read_pods(r, err) < 0)
		return -1;
	for (size_t i = 0; i < x->pods.others.n; i++)
		run_warn(&r->all, "%s, and needs a restart for the new files; %s",
			 x->pods.others.v[i],
			 x->stage == ROTATE_TRUST ?
				 "delete it during --pause-after sign" :
			 x->kind == ROTATE_EXTEND ?
				 "delete it afterwards" :
				 "delete it, unless it started after the stage 'sign'");
	return 0;
}

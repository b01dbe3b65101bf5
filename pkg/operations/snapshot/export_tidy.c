/* What an export skips and changes. */
#include <string.h>

#include "base/pattern.h"
#include "snapshot/export.h"

#define SYSTEM "@(kube-apiserver|kube-controller-manager|kubelet|api-priority-and-fairness-*)"
#define JOB_LABELS "?(batch.kubernetes.io/)controller-uid"
#define TOKEN "kubernetes.io/service-account-token"

static bool has(const json_t *object, const char *path, const char *pattern)
{
	return pattern_matches(pattern, json_find_text(object, path), 0);
}

/* A custom resource can have the same kind in a group of its own. */
static bool is(const json_t *object, const char *kinds)
{
	return has(object, "kind", kinds) && has(object, "apiVersion", "@(!(*.*)|*.k8s.io/*)");
}

static bool is_finished(const json_t *o)
{
	const json_t *c;

	JSON_EACH(c, json_find(o, "status.conditions"))
		if (is(o, "Job") && has(c, "type", "@(Complete|Failed)") &&
		    has(c, "status", "True"))
			return true;
	return is(o, "Pod") && has(o, "status.phase", "@(Succeeded|Failed)");
}

bool export_is_needless(const json_t *o)
{
	const json_t *writers = json_find(o, "metadata.managedFields"), *item;

	if (is(o, "@(Namespace|PersistentVolume?(Claim))")) /* new ones would be empty */
		return false;
	if (is(o, "@(Event|Lease|Node|CSINode|CSIStorageCapacity|VolumeAttachment|IPAddress|"
		  "CertificateSigningRequest)") ||
	    is_finished(o))
		return true;
	JSON_EACH(item, json_find(o, "metadata.ownerReferences"))
		if (json_is_true(json_find(item, "controller")))
			return !is(o, "Secret"); /* a new password would not fit the old volume */
	JSON_EACH(item, writers)
		if (!has(item, "manager", SYSTEM))
			return false;
	return is(o, "ServiceAccount") ? has(o, "metadata.name", "default") : writers != NULL;
}

static const struct {
	const char *kinds;
	const char *if_field, *matches; /* NULL: always */
	const char *map, *keys;
} deletions[] = {
	{ "*", NULL, NULL, NULL, "status" },
	{ "*", NULL, NULL, "metadata",
	  "@(uid|resourceVersion|generation|creationTimestamp|deletion*|managedFields|selfLink|"
	  "ownerReferences|finalizers)" },
	{ "*", NULL, NULL, "metadata.annotations",
	  "@(kubectl.kubernetes.io/last-applied-configuration|deployment.kubernetes.io/revision|"
	  "pv.kubernetes.io/b@(ind-completed|ound-by-controller)|"
	  "volume.kubernetes.io/selected-node|kubernetes.io/service-account.uid)" },
	{ "Pod", NULL, NULL, "spec", "ephemeralContainers" },
	{ "Job", NULL, NULL, "metadata.labels", JOB_LABELS },
	{ "PersistentVolume", NULL, NULL, "spec.claimRef", "@(uid|resourceVersion)" },
	{ "Secret", "type", TOKEN, NULL, "data" },
};

static void delete_keys(json_t *map, const char *pattern)
{
	const char *key;
	json_t *value;
	void *next;

	json_object_foreach_safe(map, next, key, value) if (pattern_matches(pattern, key, 0))
		json_object_del(map, key);
}

/* What the cluster assigns, such as an address, has no manager. */
static bool is_chosen(const json_t *o, const char *field)
{
	const json_t *writer;

	JSON_EACH(writer, json_find(o, "metadata.managedFields"))
		if (json_object_get(json_find(writer, "fieldsV1.f:spec"), field))
			return true;
	return false;
}

void export_tidy(json_t *o)
{
	if (is(o, "Service") && !has(o, "spec.clusterIP", "None") && !is_chosen(o, "f:clusterIP") &&
	    !is_chosen(o, "f:clusterIPs"))
		delete_keys(json_find(o, "spec"), "clusterIP?(s)");
	if (is(o, "Pod") && !is_chosen(o, "f:nodeName"))
		delete_keys(json_find(o, "spec"), "nodeName");
	for (auto d = deletions; d < deletions + countof(deletions); d++)
		if ((*d->kinds == '*' || is(o, d->kinds)) &&
		    (!d->if_field || has(o, d->if_field, d->matches)))
			delete_keys(d->map ? json_find(o, d->map) : o, d->keys);
	if (is(o, "Job") && !json_is_true(json_find(o, "spec.manualSelector"))) {
		delete_keys(json_find(o, "spec"), "selector");
		delete_keys(json_find(o, "spec.template.metadata.labels"), JOB_LABELS);
	}
}

static bool is_for(const json_t *volume, const json_t *claim, const char *field)
{
	return json_equal(json_object_get(json_find(volume, "spec.claimRef"), field),
			  json_object_get(json_find(claim, "metadata"), field));
}

const char *export_judge_claim(json_t *claim, const json_t *saved, const json_t *live,
			       struct buf *text)
{
	const char *volume = json_find_text(claim, "spec.volumeName");
	bool is_own = is_for(live, claim, "name") && is_for(live, claim, "namespace"),
	     deletes = has(live && json_object_size(live) ? live : saved,
			   "spec.persistentVolumeReclaimPolicy", "@(Delete|Recycle)");

	buf_printf(text, "its volume %s ", volume);
	if (!live) {
		buf_puts(text, "may be gone or released; check it when the API answers");
		return "unknown";
	}
	if (is_own && has(live, "status.phase", "@(Released|Failed)")) {
		buf_printf(text,
			   "%s; to bind it again, run: kubectl patch pv %s -p "
			   "'{\"spec\":{\"persistentVolumeReclaimPolicy\":\"Retain\","
			   "\"claimRef\":{\"uid\":null}}}'",
			   deletes ? "is about to lose its data" : "has kept its data", volume);
		return "released";
	}
	if (is_own || (json_object_size(live) && !json_find(live, "spec.claimRef")))
		return NULL;
	if (!json_object_size(live) && !deletes) {
		buf_printf(text,
			   "is deleted, but its storage may have the data; export that, too, "
			   "with --kind pv --name %s",
			   volume);
		return "unlisted";
	}
	buf_printf(text, "%s, so the claim will get an empty one; restore the data from a backup",
		   json_object_size(live) ? "belongs to another claim" : "is gone with its data");
	json_object_del(json_find(claim, "spec"), "volumeName");
	return json_object_size(live) ? "taken" : "gone";
}

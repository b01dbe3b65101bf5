#include "plane/manifests.h"

#include <string.h>

static bool is_active(const char *file)
{
	return !strncmp(file, PLANE_MANIFESTS, strlen(PLANE_MANIFESTS));
}

static bool has_usual_name(const char *file, const char *pod)
{
	auto_free char *usual = buf_text(PLANE_MANIFESTS "%s.yaml", strchr(pod, '/') + 1);

	return !strcmp(file, usual);
}

/* The file with kubeadm's name is the original, whichever comes first. */
static void note_file(struct plane_manifests *m, const struct plane_pod *pod)
{
	for (size_t i = 0; i < m->seen.n; i += 2) {
		bool is_original = has_usual_name(pod->file, pod->name);

		if (strcmp(m->seen.v[i], pod->name) != 0)
			continue;
		strs_add(&m->copies, is_original ? m->seen.v[i + 1] : pod->file);
		strs_add(&m->copies, is_original ? pod->file : m->seen.v[i + 1]);
		return;
	}
	strs_add(&m->seen, pod->name);
	strs_add(&m->seen, pod->file);
}

void plane_add_manifest(struct plane_manifests *m, const char *file, const struct buf *text)
{
	auto_plane_pod struct plane_pod pod = { .file = NULL };

	if (!plane_pod_read(file, text, &pod))
		return;
	if (is_active(file))
		note_file(m, &pod);
	for (int i = 0; i < PLANE_PARTS; i++) {
		auto_free char *name = buf_text("kube-system/%s", plane_part_name(i));

		if (strcmp(pod.name, name) != 0 || (m->pods[i].file && !has_usual_name(file, name)))
			continue;
		plane_pod_release(&m->pods[i]);
		plane_pod_copy(&pod, &m->pods[i]);
	}
}

void plane_manifests_release(struct plane_manifests *m)
{
	for (int i = 0; i < PLANE_PARTS; i++)
		plane_pod_release(&m->pods[i]);
	strs_release(&m->seen);
	strs_release(&m->copies);
}

/* Which releases of containerd fit those of Kubernetes. */
#include <stdio.h>
#include <string.h>

#include "kubeadm/releases.h"

/* Source: containerd's RELEASES.md. */
const char *releases_containerd(const char *version)
{
	static const struct {
		int since;
		const char *oldest;
	} table[] = {
		{ 37, "2.3.0" },
		{ 36, "2.2.0" },
		{ 35, "1.7.28 or 2.1.5" },
		{ 34, "1.6.39, 1.7.28, 2.0.6 or 2.1.3" },
		{ 33, "1.6.36, 1.7.24 or 2.0.4" },
		{ 32, "1.6.36, 1.7.24 or 2.0.1" },
		{ 31, "1.6.34 or 1.7.20" },
		{ 30, "1.6.28 or 1.7.13" },
	};

	for (size_t i = 0; i < sizeof(table) / sizeof(*table); i++)
		if (releases_minor(version) >= table[i].since)
			return table[i].oldest;
	return "1.6.0";
}

/* Returns 1007024 for "1.7.24~ds1", and 0 if that is not a version. */
static int containerd_number(const char *text)
{
	int major, minor, patch = 0;

	if (sscanf(text + (*text == 'v'), "%3d.%3d.%3d", &major, &minor, &patch) < 2)
		return 0;
	return (major * 1000 + minor) * 1000 + patch;
}

bool releases_fits_containerd(const char *version, const char *containerd)
{
	int has = containerd_number(containerd), oldest = 0;

	for (const char *at = releases_containerd(version); *at; at += strspn(at, " or")) {
		oldest = containerd_number(at);
		if (has / 1000 == oldest / 1000)
			break;
		at += strcspn(at, " ");
	}
	return has >= oldest;
}

int releases_rank_containerd(const char *from, const char *to)
{
	int has = containerd_number(from), next = containerd_number(to);

	if (next < has)
		return 0;
	if (next / 1000 == has / 1000)
		return RELEASES_PATCH;
	return next / 1000 == 2003 ? RELEASES_LONG_TERM : RELEASES_LATER;
}

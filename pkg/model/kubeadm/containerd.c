/* Compares versions of containerd. */
#include <stdio.h>
#include <string.h>

#include "kubeadm/releases.h"

/* Returns 1007024 for "1.7.24~ds1", and 0 if that is not a version. */
static int containerd_number(const char *text)
{
	int major, series, patch = 0;

	// NOLINTNEXTLINE(bugprone-unchecked-*): the widths prevent an overflow
	if (sscanf(text + (*text == 'v'), "%3d.%3d.%3d", &major, &series, &patch) < 2)
		return 0;
	return (major * 1000 + series) * 1000 + patch;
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

bool releases_is_next_containerd(const char *version, const char *from, const char *to)
{
	int has = containerd_number(from) / 1000, next = containerd_number(to) / 1000;
	bool recommends_2 = strstr(releases_containerd(version), "2.");

	return next == has + 1 || (has == 1007 && next == 2003 && recommends_2);
}

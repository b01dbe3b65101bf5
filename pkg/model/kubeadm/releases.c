/* Sources: the change logs and cmd/kubeadm of kubernetes/kubernetes. */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "kubeadm/releases.h"

/* The index is the minor release. The columns are in the order of struct release: api, etcd,
 * kubelet_config, master_taint, control_plane_taint, socket_url, learners,
 * needs_cgroup_v2, systemd_cgroups, ends_watches, stays_ready, asks_cgroups, kubelet_skew. */
static const struct release releases[] = {
#define OLDEST 13
	[13] = { KUBEADM_V1BETA1, "3.2", "kubelet-config-1.13", 1, 0, 0, 0, 0, 0, 0, 0, 0, 1 },
	[14] = { KUBEADM_V1BETA1, "3.3", "kubelet-config-1.14", 1, 0, 0, 0, 0, 0, 0, 0, 0, 1 },
	[15] = { KUBEADM_V1BETA2, "3.3", "kubelet-config-1.15", 1, 0, 0, 0, 0, 0, 0, 0, 0, 1 },
	[16] = { KUBEADM_V1BETA2, "3.3", "kubelet-config-1.16", 1, 0, 0, 0, 0, 0, 0, 0, 0, 1 },
	[17] = { KUBEADM_V1BETA2, "3.4", "kubelet-config-1.17", 1, 0, 0, 0, 0, 0, 0, 0, 0, 1 },
	[18] = { KUBEADM_V1BETA2, "3.4", "kubelet-config-1.18", 1, 0, 0, 0, 0, 0, 0, 0, 0, 1 },
	[19] = { KUBEADM_V1BETA2, "3.4", "kubelet-config-1.19", 1, 0, 0, 0, 0, 0, 0, 0, 0, 1 },
	[20] = { KUBEADM_V1BETA2, "3.4", "kubelet-config-1.20", 1, 0, 0, 0, 0, 0, 0, 0, 0, 1 },
	[21] = { KUBEADM_V1BETA2, "3.4", "kubelet-config-1.21", 1, 0, 0, 0, 0, 1, 0, 0, 0, 1 },
	[22] = { KUBEADM_V1BETA3, "3.5", "kubelet-config-1.22", 1, 0, 0, 0, 0, 1, 0, 0, 0, 1 },
	[23] = { KUBEADM_V1BETA3, "3.5", "kubelet-config-1.23", 1, 0, 0, 0, 0, 1, 0, 0, 0, 1 },
	[24] = { KUBEADM_V1BETA3, "3.5", "kubelet-config", 1, 1, 1, 0, 0, 1, 0, 0, 0, 1 },
	[25] = { KUBEADM_V1BETA3, "3.5", "kubelet-config", 0, 1, 1, 0, 0, 1, 0, 0, 0, 1 },
	[26] = { KUBEADM_V1BETA3, "3.5", "kubelet-config", 0, 1, 1, 0, 0, 1, 0, 0, 0, 1 },
	[27] = { KUBEADM_V1BETA3, "3.5", "kubelet-config", 0, 1, 1, 0, 0, 1, 1, 0, 0, 1 },
	[28] = { KUBEADM_V1BETA3, "3.5", "kubelet-config", 0, 1, 1, 0, 0, 1, 1, 0, 0, 1 },
	[29] = { KUBEADM_V1BETA3, "3.5", "kubelet-config", 0, 1, 1, 1, 0, 1, 1, 0, 0, 3 },
	[30] = { KUBEADM_V1BETA3, "3.5", "kubelet-config", 0, 1, 1, 1, 0, 1, 1, 0, 0, 3 },
	[31] = { KUBEADM_V1BETA4, "3.5", "kubelet-config", 0, 1, 1, 1, 0, 1, 1, 1, 1, 3 },
	[32] = { KUBEADM_V1BETA4, "3.5", "kubelet-config", 0, 1, 1, 1, 0, 1, 1, 1, 1, 3 },
	[33] = { KUBEADM_V1BETA4, "3.5", "kubelet-config", 0, 1, 1, 1, 0, 1, 1, 1, 1, 3 },
	[34] = { KUBEADM_V1BETA4, "3.6", "kubelet-config", 0, 1, 1, 1, 0, 1, 1, 1, 1, 3 },
	[35] = { KUBEADM_V1BETA4, "3.6", "kubelet-config", 0, 1, 1, 1, 1, 1, 1, 1, 1, 3 },
	[36] = { KUBEADM_V1BETA4, "3.6", "kubelet-config", 0, 1, 1, 1, 1, 1, 1, 1, 1, 3 },
	[37] = { KUBEADM_V1BETA4, "3.7", "kubelet-config", 0, 1, 1, 1, 1, 1, 1, 1, 1, 3 },
};
#define NEWEST ((int)(countof(releases)) - 1)

struct version {
	int minor, patch;
};

/* Reads a number of at most five digits. Returns the text after it, or NULL if there is none. */
static const char *number(const char *s, int *value)
{
	size_t n = strspn(s, "0123456789");

	if (!n || n > 5)
		return NULL;
	*value = atoi(s);
	return s + n;
}

static bool parse(const char *text, struct version *v)
{
	const char *s = text ? text + (*text == 'v') : "";

	v->patch = 0;
	s = strncmp(s, "1.", 2) ? NULL : number(s + 2, &v->minor);
	if (s && *s == '.')
		s = number(s + 1, &v->patch);
	return s && (!*s || strchr("-+", *s)) &&
	       !s[strspn(s, "-+.~0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ")];
}

static int read_version(const char *text, struct version *v, struct err *err)
{
	if (parse(text, v))
		return 0;
	return err_set(err, ERR_FAILED, "'%.40s' is not a Kubernetes version such as v1.31.0",
		       text ? text : "");
}

int releases_check(const char *version, struct err *err)
{
	struct version v;

	return read_version(version, &v, err);
}

const struct release *releases_get(const char *version)
{
	struct version v;

	if (!parse(version, &v) || v.minor > NEWEST)
		return &releases[NEWEST];
	return &releases[v.minor < OLDEST ? OLDEST : v.minor];
}

const struct release *releases_find(const char *version, struct err *err)
{
	struct version v;

	if (read_version(version, &v, err) < 0)
		return NULL;
	if (v.minor >= OLDEST)
		return releases_get(version);
	err_set(err, ERR_CONFIG, "kubeadm %s is too old; hactl needs v1.%d or newer", version,
		OLDEST);
	return NULL;
}

const struct release *releases_first(enum kubeadm_api api)
{
	int i = OLDEST;

	while (i < NEWEST && releases[i].api < api)
		i++;
	return &releases[i];
}

char *releases_warning(const char *version)
{
	struct version v;

	if (!parse(version, &v) || v.minor <= NEWEST)
		return NULL;
	return buf_text(
		"Kubernetes 1.%d is newer than this version of hactl supports; treating it as 1.%d",
		v.minor, NEWEST);
}

char *releases_doubt(const char *text)
{
	const char *version = releases_without_label(text);

	if (releases_minor(version) >= OLDEST)
		return releases_warning(version);
	return buf_text("hactl does not support Kubernetes 1.%d; use 1.%d to 1.%d",
			releases_minor(version), OLDEST, NEWEST);
}

int releases_check_install(const char *kubeadm, const char *version, struct err *err)
{
	struct version have, want;

	if (read_version(kubeadm, &have, err) < 0 || read_version(version, &want, err) < 0)
		return -1;
	if (want.minor == have.minor || want.minor == have.minor - 1)
		return 0;
	return err_set(err, ERR_CONFIG,
		       "kubernetesVersion is '%s', but kubeadm %s installs only v1.%d and v1.%d",
		       version, kubeadm, have.minor - 1, have.minor);
}

bool releases_validates(const char *kubeadm, enum kubeadm_api api)
{
	struct version v;

	return parse(kubeadm, &v) && v.minor >= 28 &&
	       (api == KUBEADM_NONE || api == releases_get(kubeadm)->api ||
		(api == KUBEADM_V1BETA3 && v.minor < 37));
}

int releases_first_minor(enum kubeadm_api api)
{
	return (int)(releases_first(api) - releases);
}

int releases_check_api(enum kubeadm_api api, const char *version, struct err *err)
{
	int first = releases_first_minor(api);
	struct version v;

	if (!parse(version, &v) || v.minor >= first - 1)
		return 0;
	return err_set(err, ERR_CONFIG,
		       "kubeadm 1.%d, the first that reads %s, does not install Kubernetes %s; it "
		       "needs at least 1.%d",
		       first, kubeadm_api_name(api), version, first - 1);
}

int releases_next(const char *from, const char *to, char next[32], struct err *err)
{
	struct version a, b;

	if (read_version(from, &a, err) < 0 || read_version(to, &b, err) < 0)
		return -1;
	if (b.minor < a.minor || (b.minor == a.minor && b.patch < a.patch))
		return err_set(err, ERR_CONFIG,
			       "cannot downgrade Kubernetes from %s to %s; use %s or newer", from,
			       to, from);
	if (b.minor == a.minor && b.patch == a.patch)
		return 0;
	if (b.minor > a.minor + 1)
		snprintf(next, 32, "v1.%d", a.minor + 1);
	else if (snprintf(next, 32, "%s", to) >= 32)
		return err_set(err, ERR_CONFIG, "the version '%s' is too long", to);
	return 1;
}

bool releases_same_minor(const char *a, const char *b)
{
	struct version x, y;

	return parse(a, &x) && parse(b, &y) && x.minor == y.minor;
}

bool releases_allows_kubelet(const char *version, const char *kubelet)
{
	struct version v, k;

	return !parse(version, &v) || !parse(kubelet, &k) ||
	       v.minor - k.minor <= releases_get(version)->kubelet_skew;
}

const char *releases_without_label(const char *text)
{
	return text && !strncmp(text, "stable-1.", 9) ? text + strlen("stable-") : text;
}

int releases_minor(const char *version)
{
	struct version v;

	return parse(version, &v) ? v.minor : NEWEST;
}

/* Sources: the projects' requirements. Flannel names no limit. */
static const struct plugin_range {
	const char *name, *before; /* for its versions before this one */
	int oldest, newest;        /* oldest is 0 if it differs among those versions */
	bool is_default;           /* has the version of addons/plugins.c */
} plugin_ranges[] = {
	{ "calico", "3.32", 0, 35, false },
	{ "calico", "3.33", 34, 36, true },
	{ "cilium", "1.20", 0, 36, false },
	{ "cilium", "1.21", 33, 36, true },
};

static const struct plugin_range *find_range(const char *name, const char *version)
{
	for (size_t i = 0; name && i < countof(plugin_ranges); i++) {
		const struct plugin_range *p = &plugin_ranges[i];

		if (!strcmp(name, p->name) &&
		    (version ? strverscmp(version + (*version == 'v'), p->before) < 0 :
			       p->is_default))
			return p;
	}
	return NULL;
}

int releases_newest_for_plugin(const char *name, const char *version)
{
	const struct plugin_range *p = find_range(name, version);

	return p ? p->newest : NEWEST;
}

char *releases_doubt_plugin(const char *kubernetes, const char *name, const char *version)
{
	const struct plugin_range *p = find_range(name, version);
	struct version v;

	if (!p || !parse(releases_without_label(kubernetes), &v) ||
	    (v.minor >= p->oldest && v.minor <= p->newest))
		return NULL;
	bool is_later = v.minor > p->newest;

	return buf_text("this version of %s is not tested with Kubernetes %s 1.%d; set "
			"networkPlugin.version to one that supports 1.%d",
			name, is_later ? "after" : "before", is_later ? p->newest : p->oldest,
			v.minor);
}

/* Source: data/releases of kubernetes/website. */
static const char *const last_days[] = {
	[13] = "2019-10-15", [14] = "2019-12-11", [15] = "2020-05-06", [16] = "2020-09-02",
	[17] = "2021-01-13", [18] = "2021-06-18", [19] = "2021-10-28", [20] = "2022-02-28",
	[21] = "2022-06-28", [22] = "2022-12-08", [23] = "2023-02-28", [24] = "2023-07-28",
	[25] = "2023-10-28", [26] = "2024-02-28", [27] = "2024-07-16", [28] = "2024-10-22",
	[29] = "2025-02-28", [30] = "2025-07-15", [31] = "2025-11-11", [32] = "2026-02-28",
	[33] = "2026-06-28", [34] = "2026-10-27", [35] = "2027-02-28", [36] = "2027-06-28",
	[37] = "2027-10-28",
};
_Static_assert(countof(last_days) == NEWEST + 1, "add the new release");

static bool has_ended(int minor, time_t now)
{
	char today[16];

	strftime(today, sizeof(today), "%F", gmtime_r(&now, &(struct tm){ 0 }));
	return minor >= OLDEST && minor <= NEWEST && strcmp(last_days[minor], today) < 0;
}

const char *releases_ended_on(const char *version, time_t now)
{
	struct version v;

	return parse(version, &v) && has_ended(v.minor, now) ? last_days[v.minor] : NULL;
}

int releases_oldest_maintained(time_t now)
{
	for (int minor = OLDEST; minor <= NEWEST; minor++)
		if (!has_ended(minor, now))
			return minor;
	return 0;
}

static bool is_at_least(const char *version, int minor)
{
	struct version v;

	return parse(releases_without_label(version), &v) && v.minor >= minor;
}

#define NEAR 4 /* minor releases */
#define MAX_LISTED 30

void releases_list_choices(int preferred, struct strs *out)
{
	for (int minor = preferred; minor >= preferred - NEAR; minor--)
		strs_printf(out, "v1.%d", minor);
	for (int minor = preferred + 1; minor <= NEWEST; minor++)
		strs_printf(out, "v1.%d", minor);
}

void releases_list_for_key(const char *version, struct strs *out)
{
	int wanted = releases_minor(version), first = MIN(wanted, NEWEST - NEAR);

	for (int minor = MAX(wanted, NEWEST) + NEAR; minor >= first && out->n < MAX_LISTED; minor--)
		strs_printf(out, "v1.%d", minor);
}

/* Source: containerd's RELEASES.md. */
const char *releases_containerd(const char *version)
{
	static const char *const oldest[] = {
		[29] = "1.6.0",
		[30] = "1.6.28 or 1.7.13",
		[31] = "1.6.34 or 1.7.20",
		[32] = "1.6.36, 1.7.24 or 2.0.1",
		[33] = "1.6.36, 1.7.24 or 2.0.4",
		[34] = "1.6.39, 1.7.28, 2.0.6 or 2.1.3",
		[35] = "1.7.28 or 2.1.5",
		[36] = "2.2.0",
		[37] = "2.3.0",
	};
	_Static_assert(countof(oldest) == NEWEST + 1, "add the new release");

	return oldest[MAX(29, MIN(releases_minor(version), NEWEST))];
}

/* Since 1.26, the kubelet needs version 1 of the CRI, which containerd 1.6 was the first to
 * have. Kubernetes has announced 1.38 as the end of containerd 1 (pull request 139121). */
const char *releases_needed_containerd(const char *version)
{
	if (is_at_least(version, 38))
		return "2.0";
	return is_at_least(version, 26) ? "1.6" : "1.0";
}

bool releases_allows_runtime(const char *version, const char *runtime)
{
	char has[16];

	return sscanf(runtime, "containerd://%15[0-9.]", has) != 1 ||
	       strverscmp(has, releases_needed_containerd(version)) >= 0;
}

/* Returns -1 if the text is not a version of etcd 3. */
static int etcd_minor(const char *text)
{
	int minor;

	text += *text == 'v';
	return !strncmp(text, "3.", 2) && number(text + 2, &minor) ? minor : -1;
}

int releases_etcd_steps(const char *from, const char *to)
{
	return etcd_minor(from) < 0 || etcd_minor(to) < 0 ? -1 : etcd_minor(to) - etcd_minor(from);
}

/* Returns whether an etcd of 3.minor is older than this patch release. */
static bool etcd_is_before(const char *etcd, int minor, int patch)
{
	const char *rest = strchr(etcd, '.') ? strchr(strchr(etcd, '.') + 1, '.') : NULL;
	int has = 0;

	return etcd_minor(etcd) == minor && (!rest || !number(rest + 1, &has) || has < patch);
}

const char *releases_etcd_patch(const char *etcd)
{
	return etcd_is_before(etcd, 5, 32) ? "3.5.32-0" :
	       etcd_is_before(etcd, 6, 11) ? "3.6.11-0" :
					     NULL;
}

bool releases_etcd_loses_voters(const char *etcd)
{
	return etcd_is_before(etcd, 5, 24);
}

bool releases_etcd_needs_new_log(const char *etcd)
{
	return etcd_is_before(etcd, 7, 4);
}

const char *releases_etcd_on_the_way(const char *version, const char *etcd)
{
	const struct release *to = releases_get(version), *from = to - (to > releases + OLDEST);

	return releases_etcd_steps(from->etcd, etcd) == 1 ? releases_etcd_patch(from->etcd) : NULL;
}

/* Since 1.36, these are --feature-gates and --watch-progress-notify-interval. */
bool releases_starts_etcd(const char *version, const char *etcd)
{
	return releases_get(version) - releases < 36 || releases_etcd_steps(etcd, "3.6") <= 0;
}

const struct release *releases_with_etcd(const char *etcd)
{
	for (int i = OLDEST; i <= NEWEST; i++)
		if (!releases_etcd_steps(etcd, releases[i].etcd))
			return &releases[i];
	return NULL;
}

bool releases_disables_addons(const char *version)
{
	return releases_get(version) - releases >= 32;
}

/* The tags are those up to 1.34. In a newer cluster, any later release of CoreDNS counts. */
bool releases_has_dns(const char *version, const char *tag)
{
	static const char *const tags[] = { "1.2.6",   "1.3.1",   "1.6.2",   "1.6.5",   "1.6.7",
					    "1.7.0",   "v1.8.0",  "v1.8.4",  "v1.8.6",  "v1.9.3",
					    "v1.10.1", "v1.11.1", "v1.11.3", "v1.12.0", "v1.12.1" };
	struct version dns;

	for (size_t i = 0; i < countof(tags); i++)
		if (!strcmp(tag, tags[i]))
			return true;
	return version && releases_get(version) - releases > 34 &&
	       !tag[strspn(tag, "v.0123456789")] && parse(tag, &dns) && dns.minor >= 12;
}

char *releases_text(const char *version, struct err *err)
{
	struct version v;

	if (read_version(version, &v, err) < 0)
		return NULL;
	return buf_text("v%s", version + (*version == 'v'));
}

bool releases_is_exact(const char *version)
{
	const char *minor = strchr(version, '.');

	return minor && minor[1 + strspn(minor + 1, "0123456789")] == '.';
}

bool releases_has_lost(const struct release *r, const struct releases_option *o)
{
	return r - releases >= o->gone;
}

bool releases_has_later_field(const char *version, const char *name)
{
	if (!strcmp(name, "memoryReservationPolicy") || !strcmp(name, "tlsCurvePreferences"))
		return is_at_least(version, 36);
	if (!strcmp(name, "defaultPodSysctls"))
		return is_at_least(version, 37);
	return !strcmp(name, "serverCertificateKeyAlgorithm") && is_at_least(version, 38);
}

bool releases_rotates_audit_logs(const char *version)
{
	return is_at_least(version, 36);
}

bool releases_drops_flex_mount(const char *from, const char *to)
{
	return !is_at_least(from, 36) && is_at_least(to, 36);
}

bool releases_begins_context_mounts(const char *from, const char *to)
{
	return !is_at_least(from, 37) && is_at_least(to, 37);
}

bool releases_predates_rules(const char *version)
{
	return releases_minor(releases_without_label(version)) < 34;
}

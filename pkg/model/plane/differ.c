/* Compares settings, and judges and describes their differences. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "base/address.h"
#include "base/mask.h"
#include "plane/masked.h"
#include "plane/settings.h"

#define MAX_VALUE 200 /* bytes shown of a value */

/* Only users fill these. */
static bool is_listed(const char *key)
{
	return plane_matches(key, "@(" PLANE_NAMES "|" PLANE_EXTRAS "|?(*/)featureGates/*)");
}

/* Go's zero value means the default, except in fields that are pointers. */
static bool has_zero(const char *key)
{
	return plane_matches(
		key,
		"@(kubelet/@(authentication/webhook/enabled|cgroupsPerQOS|cpuCFSQuota|"
		"enable@(ControllerAttachDetach|DebugFlagsHandler|DebuggingHandlers|"
		"ProfilingHandler|Server|SystemLogHandler)|@(eventRecord|kubeAPI|registryPull)QPS|"
		"fail@(CgroupV1|SwapOn)|healthzPort|imageGC*ThresholdPercent|"
		"localStorageCapacityIsolation|makeIPTablesUtilChains|oomScoreAdj|podPidsLimit|"
		"registerNode|serializeImagePulls|singleProcessOOMKill|eviction@(Hard|Soft)/*)|"
		"kubeProxy/@(conntrack/@(maxPerCore|min|tcp*Timeout)|iptables/localhostNodePorts|"
		"*/masqueradeBit|oomScoreAdj))");
}

static bool is_empty(const json_t *v)
{
	return !v || json_is_null(v) || (json_is_string(v) && !json_string_length(v)) ||
	       (json_is_object(v) && !json_object_size(v)) ||
	       (json_is_array(v) && !json_array_size(v));
}

static bool is_zero(const json_t *v)
{
	return json_is_false(v) || (json_is_integer(v) && !json_integer_value(v)) ||
	       (json_is_string(v) && plane_matches(json_string_value(v), "0?(s)"));
}

json_t *plane_value(const json_t *settings, const char *key)
{
	json_t *v = json_object_get(settings, key);

	/* kubeadm leaves it out for a server that listens at all addresses */
	if (plane_matches(key, "@(scheduler|controllerManager)/container/*Probe/httpGet/host") &&
	    !strcmp(json_string_value(v) ? json_string_value(v) : "", "127.0.0.1"))
		return NULL;
	if (!is_empty(v) && !is_zero(v))
		return v;
	return v && (is_listed(key) || (is_zero(v) && has_zero(key))) ? v : NULL;
}

/* The caller frees it. */
static char *text_of(const json_t *v)
{
	return json_is_string(v) ? strs_copy(json_string_value(v)) :
				   MUST(json_dumps(v, JSON_ENCODE_ANY | JSON_SORT_KEYS));
}

bool plane_agree(const json_t *a, const json_t *b, const char *key)
{
	const json_t *first = plane_value(a, key), *second = plane_value(b, key);
	long long first_ns, second_ns;

	if (!strcmp(key, "kubeProxy/mode") && plane_is_default(a, key))
		return plane_is_default(b, key);
	if (!first || !second || json_equal(first, second))
		return !first == !second;
	auto_free char *x = text_of(first), *y = text_of(second);

	if (!strcmp(key, "kubernetesVersion"))
		return !strcmp(x + (*x == 'v'), y + (*y == 'v'));
	if (kubeadm_duration(x, &first_ns) == 0 && kubeadm_duration(y, &second_ns) == 0)
		return first_ns == second_ns;
	return !strcmp(x, y);
}

/* patterns are for "KEY=VALUE", up to a NULL. */
static bool is_among(const json_t *settings, const char *key, const char *const *patterns)
{
	const json_t *v = json_object_get(settings, key);
	auto_free char *text = v ? text_of(v) : NULL, *line = buf_text("%s=%s", key, v ? text : "");

	for (; v && *patterns; patterns++)
		if (plane_matches(line, *patterns))
			return true;
	return false;
}

bool plane_is_default(const json_t *settings, const char *key)
{
	static const char *const defaults[] = {
		"apiServer/@(extraArgs/authorization-mode=Node,RBAC|timeoutForControlPlane=*)",
		"@(caCertificateValidityPeriod=87600h0m0s|certificateValidityPeriod=8760h0m0s)",
		"@(certificatesDir=/etc/kubernetes/pki|etcd/local/dataDir=/var/lib/etcd)",
		"@(dns/type=CoreDNS|encryptionAlgorithm=RSA-2048)",
		"imageRepository=@(registry.k8s.io|k8s.gcr.io)",
		"kubelet/authentication/@(webhook/enabled=true|x509/clientCAFile=*/ca.crt)",
		"kubelet/@(authorization/mode=Webhook|rotateCertificates=true)",
		"kubelet/@(cgroupDriver|cluster@(DNS|Domain))=*",
		"kubelet/@(containerRuntimeEndpoint|resolvConf)=*",
		"kubelet/@(healthzBindAddress=127.0.0.1|healthzPort=10248)",
		"kubelet/staticPodPath=/etc/kubernetes/manifests",
		"kubeProxy/bindAddress=@(0.0.0.0|::)",
		"kubeProxy/@(clusterCIDR|clientConnection/kubeconfig|hostnameOverride)=*",
		"kubeProxy/featureGates/IPv6DualStack=true",
		"kubeProxy/mode=iptables",
		NULL,
	};

	return !plane_value(settings, key) || is_among(settings, key, defaults);
}

/* See render_init() and render_keep_etcd(). */
bool plane_is_added(const json_t *settings, const char *key)
{
	static const char *const added[] = {
		"apiServer/extraArgs/shutdown-delay-duration=3s",
		"apiServer/extraArgs/shutdown-watch-termination-grace-period=5s",
		"etcd/local/extraArgs/@(pre-vote=true|initial-cluster-state=*)",
		NULL,
	};

	return is_among(settings, key, added);
}

/* kubeadm adds the endpoint's name to the certificate itself. */
static bool names_endpoint(const json_t *settings, const char *key)
{
	auto_free char *url = buf_text("https://%s",
				       json_find_text(settings, "controlPlaneEndpoint")),
		       *host = address_of_url(url);

	return plane_matches(key, "apiServer/certSANs/*") &&
	       !strcasecmp(strrchr(key, '/') + 1, host);
}

static bool is_compared(const json_t *wanted, const json_t *has, const char *key)
{
	return (json_object_get(wanted, key) || plane_has_doc(wanted, plane_doc_of(key))) &&
	       plane_has_doc(has, plane_doc_of(key)) &&
	       !plane_matches(key, "@(?(kubelet/|kubeProxy/)@(apiVersion|kind|metadata*)|"
				   "controlPlaneEndpoint|*/timeoutForControlPlane|"
				   "*/initial-cluster-state)") &&
	       !plane_agree(wanted, has, key);
}

static bool is_set(const json_t *settings, const char *key)
{
	return plane_value(settings, key) || is_zero(json_object_get(settings, key));
}

void plane_differ(const json_t *wanted, const json_t *has, bool is_strict, struct strs *keys)
{
	const char *key;

	PLANE_EACH(key, wanted)
		if (is_set(wanted, key) && is_compared(wanted, has, key) &&
		    (plane_value(has, key) ||
		     !(plane_is_added(wanted, key) || names_endpoint(wanted, key))))
			strs_add(keys, key);
	PLANE_EACH(key, has) {
		bool counts = is_strict ? is_listed(key) || plane_doc_of(key) != PLANE_CLUSTER :
					  is_listed(key) && !strstr(key, "/extraEnvs/");

		if (counts && !is_set(wanted, key) && is_compared(wanted, has, key) &&
		    !plane_is_default(has, key) && !plane_is_added(has, key))
			strs_add(keys, key);
	}
}

/* ---- words ---- */

char *plane_show_key(const char *key)
{
	char *text = strs_copy(key);

	for (char *c = text; *c && *c != ':'; c++) /* a path follows a colon */
		if (*c == '/')
			*c = '.';
	return text;
}

static bool is_secret(const char *key, const char *value)
{
	if (plane_matches(
		    key,
		    "*/@(extraEnvs/"
		    "*|staticPodURLHeader*|containers|initContainers|httpHeaders|command|args)"))
		return true;
	return strstr(key, "/extraArgs/") && plane_looks_secret(strrchr(key, '/') + 1, value);
}

char *plane_show_value(const json_t *settings, const char *key)
{
	auto_free char *text = is_set(settings, key) ? text_of(json_object_get(settings, key)) :
						       NULL;

	if (!text)
		return NULL;
	if (is_secret(key, text))
		return strs_copy("***");
	mask_secrets(text);
	return buf_text("%.*s%s", MAX_VALUE, text, strlen(text) > MAX_VALUE ? "..." : "");
}

char *plane_describe(const json_t *has, const json_t *wanted, const char *key)
{
	auto_free char *path = plane_show_key(key), *is = plane_show_value(has, key),
		       *should = plane_show_value(wanted, key);
	const char *name = strrchr(key, '/');
	int list = name ? (int)(name - key) : 0;

	if (plane_matches(key, PLANE_NAMES))
		return buf_text("%.*s %s '%s'", list, path, is ? "still has" : "lacks", name + 1);
	if (is && should && !strcmp(is, should))
		return buf_text("%s has another value", path);
	if (is && should)
		return buf_text("%s is '%s', not '%s'", path, is, should);
	if (should)
		return buf_text("%s is not set, and should be '%s'", path, should);
	return buf_text("%s is '%s', and should not be set", path, is ? is : "");
}

/* The table of settings that are not free. */
#include "plane/options.h"

#define ETCD PLANE_ETCD_OPTION
#define API PLANE_API_OPTION

#define IS_IDENTITY "the other nodes find this one by it; remove the node, and join it again"
#define LEAVES_DATA "the cluster's data would be left behind"

/* The first row that matches a key counts. */
static const struct row {
	const char *keys;
	unsigned traits;
	const char *fixed; /* why a running cluster cannot get another value */
	const char *order;
} rows[] = {
	{ ETCD "force-new-cluster?(-bump-amount)", .traits = PLANE_ONE_TIME },
	{ "etcd/local/extraEnvs/ETCD_FORCE_NEW_CLUSTER", .traits = PLANE_ONE_TIME },

	{ ETCD "data-dir", PLANE_HOLDS_DATA | PLANE_OF_DATA_DIR, .fixed = LEAVES_DATA },
	{ ETCD "wal-dir", PLANE_HOLDS_DATA, .fixed = LEAVES_DATA },
	{ PLANE_DATA_DIR, PLANE_OF_DATA_DIR, .fixed = LEAVES_DATA },
	{ "etcd/local/extraVolumes/etcd-data", PLANE_OF_DATA_DIR | PLANE_NO_FIELD,
	  .fixed = LEAVES_DATA },
	{ API "etcd-prefix", PLANE_VITAL, .fixed = LEAVES_DATA },

	{ API "advertise-address", PLANE_PER_NODE, .fixed = IS_IDENTITY },
	{ ETCD "@(name|initial-advertise-peer-urls)", PLANE_PER_NODE, .fixed = IS_IDENTITY },
	{ "@(" API "secure-port|" ETCD "listen-peer-urls)", .fixed = IS_IDENTITY },
	{ "@(" ETCD "advertise-client-urls|kubelet/providerID)", .traits = PLANE_PER_NODE },
	{ ETCD "initial-cluster", .traits = PLANE_PER_NODE | PLANE_VARIES },
	{ ETCD "initial-cluster-@(state|token)", .traits = PLANE_VARIES },
	{ "*/extraVolumes/@(ca-certs|etc-pki*|*-ca-certificates)", .traits = PLANE_VARIES },
	{ "kubelet/@(apiVersion|resolvConf)", .traits = PLANE_VARIES },

	{ PLANE_ENCRYPTION, PLANE_VITAL,
	  .order = "first add the new key or provider after the present one, which is 'identity' "
		   "without encryption, and roll that out; then move it to the first place, and "
		   "roll out again; remove the earlier one only after you have rewritten all "
		   "objects" },
	{ PLANE_ISSUER, PLANE_VITAL,
	  .order = "first repeat the option with the new value after the present one, and roll "
		   "that out; then move it to the first place, and roll out again; if kubeadm "
		   "sorts the values, as some releases do, set them with a patch" },
	{ PLANE_SIGNING_KEY,
	  .order = "first add the new public key to the file of service-account-key-file, and roll "
		   "that out; then change the key that signs; remove the earlier public key last" },
	{ API "@(api-audiences|authorization-*|authentication-*|oidc-*|token-auth-file)",
	  .traits = PLANE_VITAL },

	{ "@(networking/*|*/extraArgs/@(service-cluster-ip-range|cluster-cidr)|"
	  "kubeProxy/clusterCIDR|clusterName|certificatesDir)",
	  .fixed = "it cannot change after the cluster was created" },
	{ "kubelet/cluster@(DNS|Domain)", .fixed = "running pods would keep the earlier value" },
	{ "kubelet/containerRuntimeEndpoint", PLANE_VARIES,
	  .fixed = "a kubelet cannot change it while it has pods" },
	{ "kubelet/@(cgroupDriver|cgroupRoot|cgroupsPerQOS|@(cpu|memory)ManagerPolicy|podLogsDir|"
	  "staticPodPath)",
	  .fixed = "a kubelet cannot change it while it has pods" },
	{ "kubeProxy/mode", .fixed = "the rules of the earlier mode would stay until a reboot" },
	{ "?(dns/|etcd/local/)image@(Repository|Tag)",
	  .fixed = "only an upgrade changes images; set it in the ConfigMap kubeadm-config before "
		   "the next one" },

	{ "etcd/local/extraVolumes/*", .traits = PLANE_NO_FIELD },
	{ "@(" PLANE_NAMES "|" PLANE_EXTRAS "|kubelet/*|kubeProxy/*|etcd/external/endpoints|"
	  "certificateValidityPeriod)",
	  .traits = 0 },
	{ "*/@(pod|container)/*", .traits = PLANE_NO_FIELD },
};

static const struct row *row_of(const char *key)
{
	static const struct row other = {
		.fixed = "kubeadm uses it only when it creates or upgrades a cluster",
	};

	for (size_t i = 0; i < countof(rows); i++)
		if (plane_matches(key, rows[i].keys))
			return &rows[i];
	return &other;
}

bool plane_is(const char *key, unsigned traits)
{
	return row_of(key)->traits & traits;
}

const char *plane_why_fixed(const char *key)
{
	return row_of(key)->fixed;
}

const char *plane_order_of(const char *key)
{
	return row_of(key)->order;
}

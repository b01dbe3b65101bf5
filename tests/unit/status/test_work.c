/* status judges by what works for pods, and an application's own fault changes nothing. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../repair/faults.h"
#include "../steps/apply.h"
#include "status/view.h"

/* The answers have ' for ", @ for a time long ago, and ^ for now. */
#define LIST(items) "{'items':[" items "]}"
#define WAITS(spec) LIST("{'metadata':{'namespace':'shop','name':'a','uid':'1','creationTimestamp':'@'}," \
			 "'spec':{'nodeName':'m2'" spec "},'status':{'startTime':'@','podIP':'10.244.1.9'}}")
#define EVENT(type, reason, message, count) "{'type':'" type "','reason':'" reason "','message':'" message "','count':" #count ",'lastTimestamp':'@'}"
#define SANDBOX(count) EVENT("Warning", "FailedCreatePodSandBox", "no bridge", count)
#define SET(space, name, pod) "{'metadata':{'namespace':'" space "','name':'" name "'},'status':{'numberUnavailable':1}," \
			      "'spec':{'selector':{'matchLabels':{'app':'x'}},'template':{'spec':{" pod "}}}}"
#define PLUGIN SET("net", "plugin", "'hostNetwork':true,'volumes':[{'hostPath':{'path':'/etc/cni/net.d'}}]")
#define POD(since, status) LIST("{'metadata':{'namespace':'net','name':'p','creationTimestamp':'" since "'},'spec':{'nodeName':'m2'},'status':{" status "}}")
#define CRASHES POD("^", "'containerStatuses':[{'name':'c','restartCount':3,'state':{'waiting':{'reason':'CrashLoopBackOff'}}}]")
#define ENDS(due, status) LIST("{'metadata':{'namespace':'net','name':'p','deletionTimestamp':'" due "'},'spec':{'nodeName':'m2'},'status':{" status "}}")
#define SURGING_PROXY(surge) "{'metadata':{'namespace':'kube-system','name':'kube-proxy'}," \
			     "'spec':{'selector':{'matchLabels':{'app':'x'}},'updateStrategy':{'rollingUpdate':{'maxSurge':" surge "}}}," \
			     "'status':{'desiredNumberScheduled':3,'currentNumberScheduled':3,'updatedNumberScheduled':1}}"
#define ROLLING_PROXY SURGING_PROXY("0")
#define DNS_POD(n) "{'metadata':{'uid':'" #n "'},'spec':{'nodeName':'m" #n "'},'status':{'podIP':'10.244." #n ".2','conditions':[{'type':'Ready','status':'True'}]}}"
#define WITH_DNS { "kube-dns&", LIST(DNS_POD(1) "," DNS_POD(2) "," DNS_POD(3)) }, { "/daemonsets?", LIST(PLUGIN) }, \
	{ "/services/kubernetes ", "{'spec':{'clusterIP':'10.96.0.1'}}" }, \
	{ "/configz", "{'kubeletconfig':{'clusterDNS':['10.96.0.10'],'clusterDomain':'cluster.local'}}" }
#define RUNS(space, name, image) "{'metadata':{'namespace':'" space "','name':'" name "'},'spec':{'selector':{'matchLabels':{'app':'" name "'}}," \
				 "'template':{'spec':{'hostNetwork':true,'containers':[{'image':'" image "'}]}}}}"
#define FLANNEL RUNS("net", "ds", "ghcr.io/flannel-io/flannel:v0.28.9")
#define CONTROLLER { "/daemonsets?", LIST(FLANNEL "," RUNS("kube-system", "hactl-policies", "kube-network-policies:v1")) }
#define READY_ON(nodes) { "app%3Dhactl-policies", LIST(nodes) }
#define POLICY(labels) { "k8s.io/v1/networkpolicies", LIST("{'metadata':{'namespace':'shop','name':'db','labels':{" labels "}}}") }
#define API_DOWN { "/apiservices?", LIST("{'metadata':{'name':'v1.m'},'spec':{'service':{}},'status':{'conditions':[{'type':'Available','status':'False'}]}}") }
#define HOOK { "/validatingwebhookconfigurations?", LIST("{'webhooks':[{'rules':[{'apiGroups':[''],'resources':['pods'],'operations':['CREATE']}]}]}") }
#define LEADS(since) { "/leases/", "{'spec':{'holderIdentity':'m2_7c','acquireTime':'" since "','renewTime':'^'}}" }
#define UNPLACED(since, spec, status) { "nodeName%3D ", LIST("{'metadata':{'namespace':'shop','name':'cart','creationTimestamp':'" since "'}," \
					"'spec':{'schedulerName':'default-scheduler'" spec "},'status':{'phase':'Pending'" status "}}") }
#define SHOP(since, status) "{'metadata':{'namespace':'shop','name':'web','generation':2,'creationTimestamp':'@'," \
			    "'managedFields':[{'manager':'kubectl','time':'" since "'}]},'status':{'observedGeneration':1" status "}}"
#define UNSEEN(since, status) { "v1/deployments?", LIST(SHOP(since, status)) }, { "shop/deployments/web ", SHOP(since, status) }
#define PROXY(counts) "{'metadata':{'namespace':'kube-system','name':'kube-proxy'},'status':{'desiredNumberScheduled':3,'updatedNumberScheduled':3" counts "}," \
		      "'spec':{'selector':{'matchLabels':{'app':'x'}},'template':{'spec':{'serviceAccountName':'kube-proxy'}}}}"
#define HAS_PROXY(counts, pods) { "/daemonsets?", LIST(PROXY(counts)) }, { "daemonsets/kube-proxy ", PROXY(counts) }, { "app%3Dx", LIST(pods) }
#define ALL_THERE ",'currentNumberScheduled':3"
#define THREE DNS_POD(1) "," DNS_POD(2) "," DNS_POD(3)
#define ACCOUNT { "/serviceaccounts/", "{'kind':'ServiceAccount'}" }
#define FLAPS(ended, code) "{'metadata':{'namespace':'kube-system','name':'p'},'spec':{'nodeName':'m2'},'status':{'conditions':[{'type':'Ready','status':'True'}]," \
			   "'containerStatuses':[{'name':'c','restartCount':5,'state':{'running':{'startedAt':'^'}}," \
			   "'lastState':{'terminated':{'exitCode':" #code ",'startedAt':'" ended "','finishedAt':'" ended "'}}}]}}"
#define HEARS(n) "net_heard=127.0.1.1" #n "\n"
#define CUT_OFF(line) { "10.244.2.2 lost\ndns lost\n", "10.244.1.2 lost\n10.244.3.2 lost\n" line, "10.244.2.2 lost\n" }

static const struct row {
	const char *name;
	const char *found; /* "NODE CODE" of the one problem, with " risk" if there is none and this is a risk; or "" */
	const char *words; /* in its line; may be NULL */
	const char *answers[9][2]; /* to requests with these words */
	const char *packets[SIM_NODES], *facts, *admission, *spec; /* the last three are of m2 */
	bool is_unready, declines; /* the second: networkPlugin.policies is false */
	bool is_off, is_late;      /* m2; the second leaves its etcd no time to answer */
	const char *heard[SIM_NODES]; /* by the test of VRRP */
	const char *log;           /* of m2's kubelet */
} rows[] = {
	{ .name = "healthy", .found = "", .answers = { WITH_DNS } },

	{ "no rights", " admin-forbidden", "super-admin.conf", .answers = { { "/nodes?", SIM_FORBIDDEN } } },
	{ "no list of pods", " checks-incomplete", "pods that wait", .answers = { { "/api/v1/pods?", SIM_FORBIDDEN } } },
	{ "no list of leases", " checks-incomplete", "kube-scheduler", .answers = { { "/leases/", SIM_FORBIDDEN } } },

	{ "no sandbox", "m2 pods-do-not-start", "shop/a: no bridge", .answers = { { "Pending", WAITS("") }, { "/events?", LIST(SANDBOX(1) "," SANDBOX(1)) } } },
	{ "the runtime's words", "m2 pods-do-not-start", "shop/a: no bridge", .answers = { { "Pending", WAITS("") },
	  { "/events?", LIST(EVENT("Warning", "FailedCreatePodSandBox", "(combined from similar events): Failed to create pod sandbox: rpc error: "
				   "code = Unknown desc = failed to setup network for sandbox \\'3f\\': no bridge", 3)) } } },
	{ "one failed sandbox", "", .answers = { { "Pending", WAITS("") }, { "/events?", LIST(SANDBOX(1)) } } },
	{ "a pull after it", "", .answers = { { "Pending", WAITS("") }, { "/events?", LIST(SANDBOX(5) "," EVENT("Normal", "Pulling", "", 1)) } } },
	{ "an unknown runtime class", "", .answers = { { "Pending", WAITS(",'runtimeClassName':'x'") }, { "/events?", LIST(SANDBOX(5)) } } },
	{ "100m of memory", "", .answers = { { "Pending", WAITS(",'containers':[{'resources':{'limits':{'memory':'100m'}}}]") }, { "/events?", LIST(SANDBOX(5)) } } },
	{ "a wrong image", "", .answers = { { "Pending", WAITS("") }, { "/events?", LIST(EVENT("Warning", "Failed", "ErrImagePull", 9)) } } },
	{ "a missing Secret", "", .answers = { { "Pending", WAITS("") }, { "/events?", LIST(EVENT("Warning", "FailedMount", "no secret", 9)) } } },
	{ "a full disk", "m2 pods-do-not-start", .answers = { { "Pending", WAITS("") }, { "/events?", LIST(EVENT("Warning", "Failed", "No space left", 2)) } } },

	{ "a crashing plugin", "m2 plugin-fails", "come back: address in use",
	  .answers = { { "/daemonsets?", LIST(PLUGIN) }, { "app%3Dx", CRASHES }, { "/log?", "E0103 1 main.go:380] address in use\nI0103 1 main.go:516] Stopping\n" } } },
	{ "a plugin that is never ready", "m2 plugin-fails", "probe failed",
	  .answers = { { "/daemonsets?", LIST(PLUGIN) }, { "app%3Dx", POD("@", "") }, { "/events?", LIST(EVENT("Warning", "Unhealthy", "probe failed", 9)) } } },
	{ "a rollout of the plugin", "", .spec = "'taints':[{'key':'node.cilium.io/agent-not-ready'}]",
	  .answers = { { "/daemonsets?", LIST(PLUGIN) }, { "app%3Dx", POD("^", "") }, { "Pending", WAITS("") }, { "/events?", LIST(SANDBOX(5)) } } },
	{ "the plugin's taint", "m2 plugin-not-ready", .spec = "'taints':[{'key':'node.cilium.io/agent-not-ready'}]" },
	{ "an application's DaemonSet", "", .answers = { { "/daemonsets?", LIST(SET("shop", "x", "")) }, { "app%3Dx", CRASHES } } },
	{ "the same in kube-system", "m2 system-pod-fails risk", .answers = { { "/daemonsets?", LIST(SET("kube-system", "x", "")) }, { "app%3Dx", CRASHES } } },
	{ "a crashing kube-proxy", "m2 addon-crashes",
	  .answers = { { "/daemonsets?", LIST(SET("kube-system", "kube-proxy", "")) }, { "app%3Dx", CRASHES } } },
	{ "a plugin that does not end", "m2 network-pod-stuck", "-n net delete pod p --force",
	  .answers = { { "/daemonsets?", LIST(PLUGIN) }, { "app%3Dx", ENDS("@", "") } } },
	{ "a kube-proxy that does not end, and still counts as ready", "m2 network-pod-stuck", .packets = { NULL, "dns lost\n" },
	  .answers = { { "/daemonsets?", LIST(ROLLING_PROXY) }, WITH_DNS, { "app%3Dx", ENDS("@", "'conditions':[{'type':'Ready','status':'True'}]") } } },
	{ "one that is ending", "", .answers = { { "/daemonsets?", LIST(ROLLING_PROXY) }, { "app%3Dx", ENDS("^", "") } } },
	{ "one that has ended", "", .answers = { { "/daemonsets?", LIST(ROLLING_PROXY) }, { "app%3Dx", ENDS("@", "'phase':'Succeeded'") } } },
	{ "one beside its successor", "", .answers = { { "/daemonsets?", LIST(SURGING_PROXY("1") "," SURGING_PROXY("'10%'")) }, { "app%3Dx", ENDS("@", "") } } },
	{ "one with a surge of 0%", "m2 network-pod-stuck", .answers = { { "/daemonsets?", LIST(SURGING_PROXY("'0%'")) }, { "app%3Dx", ENDS("@", "") } } },
	{ "one on a node that has just booted", "", .facts = "booted_s=20\n", .answers = { { "/daemonsets?", LIST(ROLLING_PROXY) }, { "app%3Dx", ENDS("@", "") } } },
	{ "one beside a fault that it does not explain", "m2 network-pod-stuckm2 pod-network-down",
	  .answers = { { "/daemonsets?", LIST(ROLLING_PROXY) }, WITH_DNS, { "app%3Dx", ENDS("@", "") } },
	  .packets = { "10.244.2.2 lost\n", "10.244.1.2 lost\n10.244.3.2 lost\n", "10.244.2.2 lost\n" } },
	{ "one on a node that is not Ready", "m2 not-ready", .is_unready = true, .answers = { { "/daemonsets?", LIST(PLUGIN) }, { "app%3Dx", ENDS("@", "") } } },
	{ "an agent that does not end", "", .answers = { { "/daemonsets?", LIST(SET("kube-system", "x", "")) }, { "app%3Dx", ENDS("@", "") } } },
	{ "no cloud controller", "m2 node-uninitialized", .spec = "'taints':[{'key':'node.cloudprovider.kubernetes.io/uninitialized'}]" },
	{ "the runtime's CNI file", "m2 plugin-hidden", "10-containerd-net", .facts = "cni=10-flannel.conflist 10-containerd-net.conflist \n",
	  .answers = { { "/daemonsets?", LIST(PLUGIN) } } },
	{ "the same behind the plugin's", "", .facts = "cni=87-podman.conflist 10-flannel.conflist \n", .answers = { { "/daemonsets?", LIST(PLUGIN) } } },
	{ "an earlier plugin's file", "m2 plugin-file-left", "10-calico.conflist, whose", .facts = "cni=10-calico.conflist 10-plug-in.conflist \n",
	  .answers = { { "/daemonsets?", LIST(PLUGIN) }, { "Pending", WAITS("") }, { "/events?", LIST(SANDBOX(5)) } } },
	{ "one that does no harm", "m2 plugin-file-left risk", .facts = "cni=00-own.conf 10-plugin.conflist \n", .answers = { { "/daemonsets?", LIST(PLUGIN) } } },
	{ "pressure", "m2 node-pressure", "/var has used 95%", .spec = "'taints':[{'key':'node.kubernetes.io/disk-pressure'}]" },
	{ "an earlier subnet", "m2 pod-subnet-outdated", "10.244.3.1", .spec = "'podCIDRs':['10.244.1.0/24']",
	  .facts = "addr=cni0 10.244.3.1/24\ncni=10-flannel.conflist \n", .answers = { { "/daemonsets?", LIST(PLUGIN) } } },

	{ "an idle scheduler", " scheduler-idle", "kube-scheduler on m2", .answers = { LEADS("@"), UNPLACED("@", "", "") } },
	{ "a new scheduler", "", .answers = { LEADS("^"), UNPLACED("@", "", "") } },
	{ "a busy scheduler", "", .answers = { LEADS("@"), UNPLACED("@", "", ""), { "reason%3DScheduled", LIST("{'eventTime':'^'}") } } },
	{ "a new pod", "", .answers = { LEADS("@"), UNPLACED("^", "", "") } },
	{ "a pod that fits nowhere", "", .answers = { LEADS("@"), UNPLACED("@", "", ",'conditions':[{'type':'PodScheduled','status':'False'}]") } },
	{ "a pod that waits for its volume", "", .answers = { LEADS("@"), UNPLACED("@", ",'volumes':[{'persistentVolumeClaim':{}}]", "") } },
	{ "a pod of another scheduler", "", .answers = { LEADS("@"), UNPLACED("@", ",'schedulerName':'own'", "") } },
	{ "an idle controller manager", " controller-manager-idle", "Deployment shop/web", .answers = { LEADS("@"), UNSEEN("@", "") } },
	{ "a Deployment that has just changed", "", .answers = { LEADS("@"), UNSEEN("^", "") } },
	{ "one whose ReplicaSet is refused", "", .answers = { LEADS("@"), UNSEEN("@", ",'conditions':[{'type':'Progressing','reason':'ReplicaSetCreateError'}]") } },
	{ "one that is being deleted", "", .answers = { LEADS("@"), UNSEEN("@'}],'deletionTimestamp':'@','x':[{'y':'", "") } },
	{ "one whose pods are refused", "", .answers = { LEADS("@"), UNSEEN("@", ""), { "/events?", LIST(EVENT("Warning", "FailedCreate", "quota", 3)) } } },
	{ "all pods of kube-proxy", "", .answers = { LEADS("@"), ACCOUNT, HAS_PROXY(ALL_THERE, THREE) } },
	{ "pods that only its status has", " controller-manager-idle", "1 of its 3 pods; none is on m2, m3",
	  .answers = { LEADS("@"), ACCOUNT, HAS_PROXY(ALL_THERE, DNS_POD(1)) } },
	{ "pods that its status lacks, too", " network-pods-missing", .answers = { LEADS("@"), ACCOUNT, HAS_PROXY(",'currentNumberScheduled':1", DNS_POD(1)) } },
	{ "none on a node that is not Ready", "m2 not-ready", .is_unready = true, .answers = { ACCOUNT, HAS_PROXY(ALL_THERE, DNS_POD(1) "," DNS_POD(3)) } },
	{ "a Ready pod that does not end", "m2 network-pod-stuck",
	  .answers = { ACCOUNT, HAS_PROXY(ALL_THERE, DNS_POD(1) "," DNS_POD(3) ",{'metadata':{'deletionTimestamp':'@'},'spec':{'nodeName':'m2'}}") } },
	{ "kube-proxy between two crashes", "m2 addon-crashes", "no route",
	  .answers = { ACCOUNT, HAS_PROXY(ALL_THERE, DNS_POD(1) "," DNS_POD(3) "," FLAPS("@", 1)), { "previous=true", "no route\n" } } },
	{ "after a power cut", "", .answers = { ACCOUNT, HAS_PROXY(ALL_THERE, DNS_POD(1) "," DNS_POD(3) "," FLAPS("@", 255)) } },
	{ "after one crash", "", .answers = { ACCOUNT, HAS_PROXY(ALL_THERE, DNS_POD(1) "," DNS_POD(3) "," FLAPS("^", 1)) } },
	{ "a scheduler between two crashes", "m2 manager-crashes", "bad profile", .facts = "status_restarted=kube-system_kube-scheduler-m2 bad profile\n",
	  .answers = { { "pods/kube-scheduler-m2 ", FLAPS("@", 1) } } },
	{ "kube-proxy without its binding", " addon-forbidden", "hactl repair",
	  .answers = { ACCOUNT, HAS_PROXY(ALL_THERE, THREE), { "kube-system:kube-proxy", "{'status':{'allowed':false}}" } } },
	{ "or its account", " addon-forbidden", "is missing", .answers = { HAS_PROXY(ALL_THERE, THREE) } },
	{ "a webhook that refuses the question", "", .answers = { ACCOUNT, HAS_PROXY(ALL_THERE, THREE), { "kube-system:kube-proxy", "{'code':403,'message':'failed calling webhook'}" } } },
	{ "a plugin without rights", " plugin-forbidden risk", .answers = { ACCOUNT, { "net:own", "{'status':{'allowed':false}}" },
	  { "/daemonsets?", LIST(SET("net", "plugin", "'serviceAccountName':'own','hostNetwork':true,'volumes':[{'hostPath':{'path':'/etc/cni'}}]")) } } },

	{ "a cause that only the log has", "m2 not-ready", "cannot resolve api.example", .is_unready = true, .log = "dial tcp: lookup api.example: no such host" },
	{ "no restart cures it", "m2 pods-do-not-start", "cannot pull its sandbox", .log = "failed to get sandbox image",
	  .answers = { { "/daemonsets?", LIST(PLUGIN) }, { "Pending", WAITS("") }, { "/events?", LIST(SANDBOX(5)) } } },
	{ "the same words on a healthy node", "", .log = "failed to get sandbox image" },

	{ "no time for etcd", "m2 slow", .is_late = true },

	{ "a policy that drops", "m2 forwarding-dropped", "hactl exec m2 -- iptables -P FORWARD ACCEPT", .answers = { WITH_DNS },
	  .packets = CUT_OFF("drops iptables -P FORWARD DROP\n") },
	{ "a rule that rejects", "m2 forwarding-dropped", "m2 -- iptables-legacy -D FORWARD -j REJECT", .answers = { WITH_DNS },
	  .packets = CUT_OFF("drops iptables-legacy -A FORWARD -j REJECT\n") },
	{ "a rule that is no command", "m2 forwarding-dropped", "let that chain accept", .answers = { WITH_DNS },
	  .packets = CUT_OFF("drops iptables -A FORWARD -m comment --comment \"$(id)\" -j DROP\n") },
	{ "Services still lead to a dead node", "m2 unreachable", .is_off = true, .packets = { "service lost\ndns lost\n" },
	  .answers = { WITH_DNS, { "endpoints/kubernetes ", "{'subsets':[{'addresses':[{'ip':'127.0.1.12'}]}]}" } } },
	{ "they no longer do", "m2 unreachablem1 services-down", .is_off = true, .packets = { "service lost\n" }, .answers = { WITH_DNS } },

	{ "a node whose pods reach none", "m2 pod-network-down", .answers = { WITH_DNS },
	  .packets = { "10.244.2.2 lost\n", "10.244.1.2 lost\n10.244.3.2 lost\nservice lost\n", "10.244.2.2 lost\n" } },
	{ "large packets", "m2 pod-mtu-too-large", .answers = { WITH_DNS }, .packets = { NULL, "10.244.1.2 large lost\n" } },
	{ "no Services", "m2 services-down", .answers = { WITH_DNS }, .packets = { NULL, "service lost\ndns lost\n" } },
	{ "a wrong domain", "m2 dns-fails", "NXDOMAIN", .answers = { WITH_DNS }, .packets = { NULL, "dns error NXDOMAIN\n" } },
	{ "default deny", "m2 links-not-checked risk", "kube-system/deny", .packets = { NULL, "service lost\ndns lost\n" },
	  .answers = { WITH_DNS, { "kube-system/networkpolicies", LIST("{'metadata':{'namespace':'kube-system','name':'deny'}}") } } },
	{ "a policy for other pods", "m2 services-down", .packets = { NULL, "service lost\n" },
	  .answers = { WITH_DNS, { "k8s.io/v1/namespaces/kube-system/networkpolicies", LIST("{'spec':{'podSelector':{'matchLabels':{'app':'x'}}}}") } } },
	{ "a policy for another addon", "m2 dns-fails", .packets = { NULL, "dns lost\n" },
	  .answers = { WITH_DNS, { "k8s.io/v1/namespaces/kube-system/networkpolicies", LIST("{'spec':{'podSelector':{'matchLabels':{'k8s-app':'x'}}}}") } } },
	{ "a policy for incoming packets", "m2 services-down", .packets = { NULL, "service lost\ndns lost\n" },
	  .answers = { WITH_DNS, { "k8s.io/v1/namespaces/kube-system/networkpolicies", LIST("{'spec':{'policyTypes':['Ingress']}}") } } },
	{ "an application's full volume", "", .answers = { { "Pending", WAITS("") }, { "/events?", LIST(EVENT("Warning", "FailedMount", "No space left", 9)) } } },
	{ "a missing profile", "", .answers = { { "Pending", WAITS(",'securityContext':{'seccompProfile':{'localhostProfile':'x'}}") }, { "/events?", LIST(SANDBOX(5)) } } },
	{ "a node-critical agent", "m2 system-pod-fails risk",
	  .answers = { { "/daemonsets?", LIST(SET("kube-system", "x", "'priorityClassName':'system-node-critical'")) }, { "app%3Dx", CRASHES } } },
	{ "an unfiltered bridge", "m2 bridge-unfiltered", .facts = "status_bridge_off=used\n" },
	{ "a holder that hears no VRRP", "m1 vrrp-blocked", "from m2, m3", .facts = "status_vip_contested=yes\n", .heard = { "", HEARS(1) HEARS(3), HEARS(1) HEARS(2) } },
	{ "one that has tested too late", "", .facts = "status_vip_contested=yes\n", .heard = { "", HEARS(3), HEARS(2) } },
	{ "no test without a sign", "", .heard = { "", HEARS(1) HEARS(3), HEARS(1) HEARS(2) } },
	{ "a kubelet behind a firewall", "m2 kubelet-unreachable", "allow TCP port 10250",
	  .answers = { { "/m2/proxy/", "{'code':403,'message':'dial tcp 127.0.1.12:10250: connect: no route to host'}" } } },
	{ "a kubelet out of reach", "m2 kubelet-unreachable", .answers = { { "/m2/proxy/", SIM_FORBIDDEN } } },

	{ "a policy under Flannel", " policies-unenforced", "shop/db", .answers = { { "/daemonsets?", LIST(FLANNEL) }, POLICY("") } },
	{ "the same on purpose", "", .declines = true, .answers = { { "/daemonsets?", LIST(FLANNEL) }, POLICY("") } },
	{ "Flannel without a policy", "", .answers = { { "/daemonsets?", LIST(FLANNEL) } } },
	{ "a policy that verify has left", "", .answers = { { "/daemonsets?", LIST(FLANNEL) }, POLICY("'hactl-verify':'x'") } },
	{ "a policy under an unknown plugin", "", .answers = { { "/daemonsets?", LIST(RUNS("net", "ds", "own:1")) }, POLICY("") } },
	{ "the user's own controller", "", .answers = { { "/daemonsets?", LIST(FLANNEL "," RUNS("net", "own", "kube-router:2")) }, POLICY("") } },
	{ "hactl's controller", "", .answers = { CONTROLLER, POLICY(""), READY_ON(DNS_POD(1) "," DNS_POD(2) "," DNS_POD(3)) } },
	{ "a node without its pod", "m2 policy-controller-down", .answers = { CONTROLLER, POLICY(""), READY_ON(DNS_POD(1) "," DNS_POD(3)) } },
	{ "a node without the queue", "m2 policies-lack-queue", .facts = "lacks_queue=yes\n",
	  .answers = { CONTROLLER, POLICY(""), READY_ON(DNS_POD(1) "," DNS_POD(2) "," DNS_POD(3)) } },
	{ "the same without a policy", "", .facts = "lacks_queue=yes\n", .answers = { CONTROLLER } },

	{ "an API that is down", " apiservice-down risk", "delete apiservice v1.m", .answers = { API_DOWN } },
	{ "a namespace waits for it", " apiservice-down", "namespace old",
	  .answers = { API_DOWN, { "Terminating", LIST("{'metadata':{'name':'old'},'status':{'conditions':[{'type':'NamespaceDeletionDiscoveryFailure','status':'True'}]}}") } } },
	{ "a webhook fails", " webhook-fails", "x509", .answers = { HOOK }, .admission = "failed calling webhook: x509" },
	{ "a webhook denies", "", .answers = { HOOK }, .admission = "denied the request" },

	{ "a hostPort on the proxy's", "m2 proxy-does-not-answer", "exec m2 -- iptables -t nat -F CNI-DN-9f", .is_unready = true,
	  .facts = "proxy_endpoint=198.18.0.1:6445\nhactl-proxy_active=active\n" },

	{ "a damaged checkpoint", "m2 kubelet-checkpoint-damaged", "/allocated_pods_state",
	  .facts = "status_last_words=could not restore state from checkpoint: delete \"/var/lib/kubelet/allocated_pods_state\"\n" },
	{ "other CPUs", "m2 kubelet-checkpoint-damaged", "/cpu_manager_state", .facts = "status_last_words=\"0-1\" doesn't match with CPUs in state\n" },
};

static const struct row *row;
static char lines[6000], roots[200];
static bool has_risk, has_words;

static void expand(const char *text, struct buf *out)
{
	char date[CLOCK_TEXT];

	for (; *text; text++)
		if (*text == '@' || *text == '^')
			buf_puts(out, clock_date(time(NULL) - (*text == '@' ? 200 : 0), date));
		else
			buf_add(out, *text == '\'' ? "\"" : text, 1);
}

static bool answer(struct sim *s, const char *request, struct buf *body)
{
	for (const char *const(*a)[2] = row->answers; (*a)[0]; a++)
		if (strstr(request, (*a)[0]))
			return expand((*a)[1], body), true;
	if (!row->spec || !strstr(request, "GET /api/v1/nodes?"))
		return false;
	auto_buf struct buf second = BUF_INIT;

	sim_describe(s, 1, &second);
	buf_puts(body, "{\"items\":[");
	sim_describe(s, 0, body);
	buf_printf(body, ",%.*s", (int)(strstr(second.data, "\"spec\":{") + 8 - second.data), second.data);
	expand(row->spec, body);
	buf_printf(body, "%s,", strstr(second.data, "\"spec\":{") + 8);
	sim_describe(s, 2, body);
	buf_puts(body, "]}");
	return true;
}

static void tell_late(const struct sim_node *n, struct buf *out)
{
	tell_health(n, out);
	if (n == m2 && row->is_late) {
		clock_spend(STATUS_NODES_MS);
		m2->off = true;
	}
}

static int look(struct run *r, struct err *err)
{
	auto_status struct status st = { 0 };

	(void)err;
	status_init(&st, r);
	st.with_workloads = st.with_causes = true;
	status_look(&st);
	*lines = *roots = has_risk = has_words = 0;
	for (const struct problem *p = r->now->problems; p < r->now->problems + r->now->nproblems; p++) {
		auto_free char *line = problem_line(p), *risk = buf_text("%s %s risk", p->node->name ?: "", p->code);

		snprintf(lines + strlen(lines), sizeof(lines) - strlen(lines), "%s: %s\n", p->code, line);
		has_risk |= p->risk && !strcmp(risk, row->found);
		has_words |= row->words && strstr(line, row->words);
		if (!p->risk && !p->cause)
			snprintf(roots + strlen(roots), sizeof(roots) - strlen(roots), "%s %s", p->node->name ?: "", p->code);
	}
	return 0;
}

static void a_clone_is_named_before_it_is_taken_for_a_node(void **state)
{
	struct cert copied = cert_make(&(struct cert_spec){ .cn = "system:node:m1", .to_s = 365 * 86400 });
	auto_buf struct buf facts = BUF_INIT;
	auto_err struct err err = ERR_INIT;
	struct told told;

	heal(state);
	sim.asked = NULL;
	sim_tell_cert("kubelet-client-current.pem", &copied, &facts);
	cert_release(&copied);
	m3->facts = facts.data;
	m3->listed = false;
	assert_int_equal(apply(&sim, &told, &err), -1);
	assert_string_equal(told.problem, "node-is-clone");
	assert_false(told.changed);
}

static int chart_days;

static bool answer_secrets(struct sim *, const char *request, struct buf *body)
{
	if (!strstr(request, "/secrets?"))
		return false;
	struct cert c = cert_make(&(struct cert_spec){ .cn = "hook", .to_s = chart_days * 86400 });
	auto_buf struct buf text = BUF_INIT;

	pki_base64_encode(c.cert_pem, strlen(c.cert_pem), &text);
	cert_release(&c);
	for (int i = 0; i < 2; i++)
		buf_printf(body, "%s{\"metadata\":{\"namespace\":\"shop\",\"name\":\"tls\",\"annotations\":{\"meta.helm.sh/release-name\":\"%s\"}},"
			   "\"data\":{\"tls.crt\":\"%s\"}}%s", i ? "," : "{\"items\":[", i ? "shop" : "foreign", text.data, i ? "]}" : "");
	return true;
}

static void the_certificate_of_a_chart_is_reported_before_it_ends(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	row = rows;
	heal(state);
	sim.asked = answer_secrets;
	sim.fields = "addons: [{name: shop, chart: shop, repository: 'https://charts.invalid', version: 1.0.0}]\n";
	for (chart_days = 10; chart_days <= 20; chart_days += 10) {
		assert_int_equal(run_recipe_on(&sim, look, &told, &err), 0);
		assert_string_equal(roots, chart_days == 10 ? " certificate-ends" : "");
		assert_true(chart_days > 10 || strstr(lines, "Secret shop/tls expires"));
	}
	sim.fields = NULL;
}

static void judge_row(void **state)
{
	auto_err struct err err = ERR_INIT;
	size_t writes = sim.writes;
	struct told told;

	row = *state;
	heal(state);
	sim.asked = answer;
	sim.tells = tell_late;
	sim.admission = row->admission;
	sim.fields = row->declines ? "networkPlugin: {policies: false}\n" : NULL;
	m2->facts = row->facts;
	m2->unready = row->is_unready;
	m2->gone = row->is_off;
	sim.api.off = row->is_off ? "127.0.1.12" : NULL;
	remote_fake_answer(m2->fake, "dport $port", 0, "timed out\n-A CNI-DN-9f -p tcp --dport 6445 -j DNAT\n", "");
	for (int i = 0; i < SIM_NODES; i++) {
		auto_free char *said = buf_text("from dns\n%s", row->packets[i] ?: "");

		remote_fake_answer(sim.nodes[i].fake, "echo from nowhere", 0, said, "");
		auto_free char *heard = buf_text("%snet_end=1\n", row->heard[i] ?: "");

		remote_fake_answer(sim.nodes[i].fake, "echo probe_end=1", 0, heard, "");
		remote_fake_answer(sim.nodes[i].fake, "df -Pi", 0, "the file system /var has used 95% of its space\n", "");
	}
	auto_free char *report = buf_text("== kubelet\n%s\n", row->log ?: "");

	remote_fake_answer(m2->fake, "section kubelet", 0, report, "");
	assert_int_equal(run_recipe_on(&sim, look, &told, &err), 0);
	bool is_right = strstr(row->found, " risk") ? has_risk && !*roots : !strcmp(roots, row->found);

	if (!is_right || (row->words && !has_words) || ((row->log || row->is_late) && strstr(lines, "hactl repair")))
		fail_msg("found:\n%s", lines);
	assert_int_equal(sim.writes, writes);
}

int main(void)
{
	struct CMUnitTest tests[2 + sizeof(rows) / sizeof(*rows)] = { cmocka_unit_test(a_clone_is_named_before_it_is_taken_for_a_node),
		cmocka_unit_test(the_certificate_of_a_chart_is_reported_before_it_ends) };

	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
		tests[2 + i] = (struct CMUnitTest){ rows[i].name, judge_row, NULL, NULL, (void *)&rows[i] };
	return cmocka_run_group_tests(tests, start_cluster, stop_cluster);
}

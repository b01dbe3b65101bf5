#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "../slow.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/mask.h"
#include "../fake.h"
#include "cluster/cluster.h"
#include "preflight/preflight.h"
#include "kinds/kinds.h"
#include "run/connect.h"
#include "run/event.h"
#include "run/node.h"
#include "run/start.h"

/* What a good node's facts are, but for %s: its number twice. */
static const char good[] =
	"hostname=m%d\nmachine_id=id%d\nos=Debian GNU/Linux 12\nos_id=debian \nsystemd=yes\n"
	"addr=eth0 10.0.0.1%d/%d\nswap=0\nkeepalived=2.2.7\ncurl=yes\narping=yes\nnft=yes\nkubeadm=v1.20.2\nkubelet=v1.20.2\n"
	"cri_socket=/run/containerd/containerd.sock\nvip_answers=no\n";

static int prefix = 24;
static const char *vip = ""; /* in hactl.yaml */

static int port = 6443;

static const char yaml[] =
	"apiVersion: hactl/v1\nkind: Cluster\nname: t\nendpoint: 10.0.0.9:%d\ncontrolPlane:\n"
	"  - {name: m1, address: 10.0.0.11}\n  - {name: m2, address: 10.0.0.12}\n"
	"  - {name: m3, address: 10.0.0.13}\n";

static struct remote *fakes[3];
static int stranger; /* the number of the node whose host key is refused; 0: none */

static struct remote *connect_fake(void *ctx, const struct inv_node *n, const char *address, _Atomic enum remote_contact *contact,
				   struct err *err)
{
	(void)ctx;
	(void)address;
	*contact = stranger == n->name[1] - '0' ? REMOTE_UNTRUSTED : REMOTE_ANSWERS;
	if (!fakes[n->name[1] - '1'])
		err_set(err, ERR_CONNECT, "no route");
	return fakes[n->name[1] - '1'];
}

static enum run_part everyone(const void *ctx, const struct inv_node *n)
{
	(void)ctx;
	(void)n;
	return RUN_TARGET;
}

static int impatient; /* warnings of a timeout */
static int loops; /* warnings of a name server */
static int proxied; /* warnings of a proxy */
static int confined; /* warnings of curl that name a field */
static int newer; /* warnings of a release that hactl does not have yet */
static int single_stack; /* warnings of a node without an IPv6 address */

static void collect(void *ctx, const struct run_event *e)
{
	impatient += e->type == RUN_WARNING && strstr(e->text, "timeouts.kubeadm in ") && strstr(e->text, " is 300 s, but kubeadm may wait for 2400 s");
	loops += e->type == RUN_WARNING && strstr(e->text, "CoreDNS would ask itself");
	proxied += e->type == RUN_WARNING && strstr(e->text, "add 10.96.0.0/12 to its NO_PROXY");
	confined += e->type == RUN_WARNING && strstr(e->text, "confines curl") && (strstr(e->text, "maintenance") || strstr(e->text, "gracefulShutdown"));
	newer += e->type == RUN_WARNING && strstr(e->text, "Kubernetes 1.99 is newer");
	single_stack += e->type == RUN_WARNING && strstr(e->text, "has no IPv6 address beside 10.0.0.1");
	if (e->type == RUN_PROBLEM)
		strs_printf(ctx, "%s: %s (%s)", e->node, e->text, e->more);
}

static int look(struct run *r, struct err *err)
{
	int rc = node_connect_all(r, err);

	if (r->untrusted)
		return -1;
	rc |= node_facts_all(r, err);
	rc |= cluster_find(r, err);
	return preflight_check(r, false, err) | rc;
}

/* Runs the checks over three nodes; extra[i] is added to the facts of node i, NULL: unreachable. */
static int check(const char *const extra[3], struct strs *problems, struct err *err)
{
	char path[] = "/tmp/preflight-XXXXXX";
	struct inventory inv = { 0 };
	struct run run;
	const struct run_options opt = { .connect = connect_fake, .log_dir = "/nonexistent" };
	int fd = mkstemp(path), rc;

	assert_true(dprintf(fd, yaml, port) > 0);
	assert_true(dprintf(fd, "%s", vip) >= 0);
	close(fd);
	for (int i = 0; i < 3; i++) {
		auto_buf struct buf facts = BUF_INIT;
		int64_t now = clock_wall_ms();

		fakes[i] = extra[i] ? remote_fake() : NULL;
		if (!extra[i])
			continue;
		buf_printf(&facts, good, i + 1, i + 1, i + 1, prefix);
		if (strstr(extra[i], "without_ip="))
			*strstr(facts.data, "addr=") = 'x';
		buf_printf(&facts, "clock_begin=%lld.%03d000000\nclock=%lld.%03d000000\n%send=1\n", (long long)(now / 1000),
			   (int)(now % 1000), (long long)(now / 1000), (int)(now % 1000), extra[i]);
		remote_fake_answer(fakes[i], "put end 1", strcmp(extra[i], "SILENT") ? 0 : 1, buf_str(&facts), "no\n");
		remote_fake_answer(fakes[i], "options='kube", 0, "", "");
		remote_fake_answer(fakes[i], "options='kubelet --odd=1'", 0, "kubelet: unknown flag: --odd\n", "");
		remote_fake_answer(fakes[i], "paths='/srv/audit.yaml\n'", 0, i ? "/srv/audit.yaml\n" : "", "");
		remote_fake_answer(fakes[i], "paths='/etc/kubernetes/pki/oidc.crt\n'", 0, "/etc/kubernetes/pki/oidc.crt\n", "");
		remote_fake_answer(fakes[i], "paths='/srv/some\n/srv/none\n'", 0, i == 1 ? "/srv/some\n" : "", "");
	}
	assert_int_equal(inventory_load(path, &inv, err), 0);
	unlink(path);
	assert_int_equal(run_init(&run, &inv, &opt, everyone, NULL, err), 0);
	cluster_new(&run);
	run.now->ops = &kinds_machines;
	run.observer = (struct run_observer){ .event = collect, .ctx = problems };
	run.parallel = 1;
	rc = run_start(&run, look, err);
	cluster_free(&run);
	run_release(&run);
	inventory_release(&inv);
	return rc;
}

#define CHECK(a, b, c)                                            \
	auto_strs struct strs problems = STRS_INIT;               \
	auto_err struct err err = ERR_INIT;                       \
	const char *const extra[] = { a, b, c };                  \
	int rc = check(extra, &problems, &err)

static void a_timeout_that_is_shorter_than_kubeadms_is_warned_of(void **state)
{
	char file[] = "/tmp/kubeadm-XXXXXX";
	auto_free char *more = NULL;
	int fd = mkstemp(file);

	(void)state;
	assert_true(dprintf(fd, "apiVersion: kubeadm.k8s.io/v1beta3\nkind: ClusterConfiguration\napiServer: {timeoutForControlPlane: 40m}\n") > 0);
	close(fd);
	assert_true(asprintf(&more, "kubeadm: {config: %s}\ntimeouts: {kubeadm: 5m}\n", file) > 0);
	vip = more;
	{
		CHECK("", "", "");
		assert_int_equal(rc, 0);
		assert_int_equal(impatient, 1);
	}
	vip = "";
	unlink(file);
}

static void a_newer_kubernetes_is_warned_of_once(void **state)
{
	CHECK("kubeadm=v1.99.1\n", "kubeadm=v1.99.1\n", "");
	(void)state;

	assert_int_equal(rc, 0);
	assert_int_equal(problems.n, 0);
	assert_int_equal(newer, 1);
}

static void good_nodes_pass(void **state)
{
	CHECK("", "", "");
	(void)state;

	assert_int_equal(rc, 0);
	assert_int_equal(problems.n, 0);
}

static void every_problem_of_every_node_is_listed(void **state)
{
	CHECK("swap=1\n", "keepalived=\n", "listen=6443 nginx\nlisten=10250 other\n");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(err.kind, ERR_FAILED);
	assert_string_equal(err.msg, "found 4 problems; nothing was changed");
	assert_string_equal(problems.v[0], "m1: swap is on (run 'swapoff -a', and remove the "
		"swap entry from /etc/fstab)");
	assert_string_equal(problems.v[1],
			    "m2: keepalived is not installed (run hactl with --install, or install "
			    "it yourself: apt-get install -y keepalived iputils-arping nftables)");
	assert_string_equal(problems.v[2], "m3: port 10250 is in use by 'other' (stop that "
		"program, or let it use another port)");
	assert_string_equal(problems.v[3], "m3: port 6443 is in use by 'nginx' (stop that "
		"program, or let it use another port)");
}

static void packages_that_their_repository_excludes_are_installed_by_the_command(void **state)
{
	CHECK("kubeadm=\nos=Fedora Linux 41\nos_id=fedora \n", "kubelet=\nos=CentOS Linux 7\nos_id=centos rhel fedora\n",
	      "keepalived=\nos_id=fedora \n");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 3);
	assert_non_null(strstr(problems.v[0], "yourself: dnf install -y --setopt='disable_excludes=all,*' kubeadm)"));
	assert_non_null(strstr(problems.v[1], "yourself: yum install -y --disableexcludes=all kubelet)"));
	assert_non_null(strstr(problems.v[2], "yourself: dnf install -y keepalived nftables)"));
}

static void cgroup_v1_is_told_where_the_kubelet_needs_v2(void **state)
{
	CHECK("cgroup_v1=refused\nkubelet=v1.36.1\n", "cgroup_v1=refused\nkubelet=v1.34.3\n", "kubelet=v1.36.1\n");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 1);
	assert_non_null(strstr(problems.v[0], "m1: the node uses cgroup v1, and Kubernetes v1.36.1 needs cgroup v2"));
}

static void a_node_without_ip_has_no_wrong_address(void **state)
{
	CHECK("", "without_ip=yes\n", "");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 1);
	assert_string_equal(problems.v[0], "m2: ip is not installed (run hactl with --install, or install it yourself: apt-get install -y iproute2)");
}

static void missing_controllers_and_tar_are_problems(void **state)
{
	CHECK("cgroups_missing=memory\n", "cgroups_missing=cpuset, pids\n", "lacks_tar=yes\n");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 3);
	assert_non_null(strstr(problems.v[0], "cgroup_enable=memory"));
	assert_non_null(strstr(problems.v[1], "are off: cpuset, pids"));
	assert_non_null(strstr(problems.v[2], "apt-get install -y tar"));
}

static void a_loopback_name_server_is_a_warning_if_pods_get_it(void **state)
{
	CHECK("resolv_loops= /etc/resolv.conf \n", "resolv_loops= /etc/resolv.conf \nsystemd-resolved_active=active\n", "");
	(void)state;

	assert_int_equal(rc, 0);
	assert_int_equal(loops, 1);
}

static void a_plugin_needs_vxlan(void **state)
{
	vip = "networkPlugin: flannel\npodSubnet: 10.244.0.0/16\n";
	CHECK("plugin_needs= vxlan\n", "", "");
	(void)state;

	vip = "";
	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 1);
	assert_non_null(strstr(problems.v[0], "m1: flannel needs the kernel module vxlan"));
}

static void a_runtime_that_no_kubelet_can_use_is_told(void **state)
{
	CHECK("containerd=without-cri\n", "containerd=cgroupfs\nkubeadm=v1.34.3\n", "containerd=cgroupfs\n");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 2);
	assert_string_equal(problems.v[0], "m1: containerd does not work for Kubernetes: its plugin 'cri' is disabled (run hactl "
		"with --install, or remove 'cri' from disabled_plugins in /etc/containerd/config.toml, and restart containerd)");
	assert_non_null(strstr(problems.v[1], "m2: containerd does not use systemd's control groups, but the kubelet will"));
}

static void swap_is_no_problem_if_the_kubelets_start_with_it(void **state)
{
	char file[] = "/tmp/kubeadm-XXXXXX";
	auto_free char *more = NULL;
	int fd = mkstemp(file);

	(void)state;
	assert_true(dprintf(fd, "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nfailSwapOn: false\n") > 0);
	close(fd);
	assert_true(asprintf(&more, "kubeadm: {config: %s}\n", file) > 0);
	vip = more;
	{
		CHECK("swap=1\n", "", "");
		assert_int_equal(rc, 0);
		assert_int_equal(problems.n, 0);
	}
	vip = "";
	unlink(file);
}

static void forwarding_that_kubeadm_needs_is_told_unless_ignored(void **state)
{
	(void)state;
	{
		CHECK("forwarding_off=ipv4/ip_forward ipv6/conf/default/forwarding \n", "forwarding_off=ipv6/conf/default/forwarding \n", "");
		assert_int_equal(rc, -1);
		assert_int_equal(problems.n, 1);
		assert_string_equal(problems.v[0], "m1: IPv4 forwarding is off (run hactl with --install, or "
			"'sysctl -w net.ipv4.ip_forward=1', and add the setting to /etc/sysctl.d)");
	}
	vip = "kubeadm: {ignorePreflightErrors: [FileContent--proc-sys-net-ipv4-ip_forward]}\n";
	{
		CHECK("forwarding_off=ipv4/ip_forward \n", "", "");
		assert_int_equal(rc, 0);
	}
	vip = "";
}

static void the_check_needs_no_selinux_boolean(void **state)
{
	CHECK("selinux_denies=keepalived_connect_any haproxy_connect_any \n", "apparmor_denies=haproxy \n", "");
	(void)state;

	assert_int_equal(rc, 0);
}

static void haproxy_needs_a_rule_of_apparmor(void **state)
{
	vip = "loadBalancer: haproxy\n";
	port = 8443;
	CHECK("haproxy=2.6.12\n", "haproxy=2.6.12\napparmor_denies=curl haproxy \n", "haproxy=2.6.12\n");
	(void)state;

	vip = "";
	port = 6443;
	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 1);
	assert_non_null(strstr(problems.v[0], "m2: AppArmor does not let HAProxy create its sockets"));
}

static void a_confined_curl_is_warned_of_for_each_field_that_needs_it(void **state)
{
	static const char *const fields[] = { "maintenance: {etcd: false, renewCertificates: false, snapshots: none}\ngracefulShutdown: none\n",
					      "maintenance: {renewCertificates: false, snapshots: none}\ngracefulShutdown: none\n",
					      "maintenance: {etcd: false, snapshots: none}\ngracefulShutdown: none\n",
					      "maintenance: {etcd: false, renewCertificates: false}\ngracefulShutdown: none\n",
					      "maintenance: {etcd: false, renewCertificates: false, snapshots: none}\n" };

	(void)state;
	for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
		auto_free char *lines = buf_text("vip: {provider: none}\n%s", fields[i]);

		vip = lines;
		confined = 0;
		CHECK("", "apparmor_denies=curl \n", "");
		vip = "";
		assert_int_equal(rc, 0);
		assert_int_equal(confined, i > 0);
	}
}

static void haproxy_needs_its_own_selinux_boolean(void **state)
{
	vip = "loadBalancer: haproxy\n";
	port = 8443;
	CHECK("haproxy=2.6.12\n", "haproxy=2.6.12\nselinux_denies=haproxy_connect_any \n", "haproxy=2.6.12\n");
	(void)state;

	vip = "";
	port = 6443;
	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 1);
	assert_non_null(strstr(problems.v[0], "'setsebool -P haproxy_connect_any=1'"));
}

static void one_of_several_runtimes_must_be_chosen(void **state)
{
	CHECK("cri_others=/run/crio/crio.sock\n", "", "");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 1);
	assert_string_equal(problems.v[0], "m1: found several container runtimes: /run/containerd/containerd.sock "
		"/run/crio/crio.sock (choose one with nodeRegistration.criSocket in the kubeadm file)");
}

static void a_keepalived_that_still_runs_behind_a_load_balancer_is_told(void **state)
{
	vip = "vip: {provider: none}\n";
	CHECK("keepalived_active=active\nfile_keepalived.conf=IyBXcml0dGVuIGJ5IGhhY3RsOgo=\n",
	      "keepalived_active=active\nfile_keepalived.conf=Z2xvYmFsX2RlZnMge30K\n",
	      "file_keepalived.conf=IyBXcml0dGVuIGJ5IGhhY3RsOgo=\n");
	(void)state;

	vip = "";
	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 1);
	assert_string_equal(problems.v[0], "m1: keepalived is still running with hactl's "
		"configuration, but vip.provider is none (run 'systemctl disable --now "
		"keepalived' on the node)");
}

static void a_keepalived_that_is_too_old_is_told_with_its_version(void **state)
{
	CHECK("", "keepalived=1.3.5\n", "keepalived=2.0.10\n");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 1);
	assert_string_equal(problems.v[0], "m2: keepalived 1.3.5 is too old (install keepalived "
		"2.0 or newer, or use a load balancer as endpoint, with vip.provider: none)");
}

static void a_node_out_of_reach_does_not_hide_the_problems_of_the_others(void **state)
{
	CHECK("swap=1\n", NULL, "");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(err.kind, ERR_CONNECT);
	assert_string_equal(err.msg, "m2: no route");
	assert_int_equal(problems.n, 1);
	assert_non_null(strstr(problems.v[0], "m1: swap is on"));
}

static void no_script_runs_anywhere_once_a_host_key_is_refused(void **state)
{
	stranger = 2;
	CHECK("swap=1\n", NULL, "");
	stranger = 0;
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(err.kind, ERR_CONNECT);
	assert_string_equal(err.msg, "m2: no route");
	assert_int_equal(problems.n, 0);
}

static void a_node_that_tells_nothing_does_not_hide_the_problems_of_the_others(void **state)
{
	CHECK("swap=1\n", "SILENT", "");
	(void)state;

	assert_int_equal(rc, -1);
	assert_non_null(strstr(err.msg, "m2: "));
	assert_int_equal(problems.n, 1);
	assert_non_null(strstr(problems.v[0], "m1: swap is on"));
}

/* Returns the problems with this kubeadm file, one per line. The caller frees them. */
static char *check_documents(const char *text, const char *facts)
{
	char file[] = "/tmp/kubeadm-XXXXXX";
	auto_close int fd = mkstemp(file);
	auto_free char *more = buf_text("kubeadm: {config: %s}\n", file);

	assert_true(dprintf(fd, "apiVersion: kubeadm.k8s.io/v1beta3\n%s", text) > 0);
	vip = more;
	CHECK(facts, facts, facts);

	vip = "";
	unlink(file);
	assert_int_equal(rc, problems.n ? -1 : 0);
	return strs_join(&problems, "\n");
}

static void options_that_went_are_found_before_a_node_changes(void **state)
{
	auto_free char *by_table = check_documents("kind: ClusterConfiguration\nscheduler: {extraArgs: {port: '0'}}\n", "kubeadm=v1.34.3\n");
	auto_free char *by_program = check_documents("kind: InitConfiguration\nnodeRegistration: {kubeletExtraArgs: {odd: '1'}}\n", "");
	auto_free char *of_kubeadm = check_documents("kind: ClusterConfiguration\nfeatureGates: {CoreDNS: true}\n", "");

	(void)state;
	assert_non_null(strstr(of_kubeadm, "'CoreDNS'"));
	assert_non_null(strstr(by_table, "Kubernetes dropped 'port'"));
	assert_non_null(strstr(by_program, "m3: kubelet: unknown flag: --odd"));
}

static void a_file_that_only_the_first_node_has_is_a_problem(void **state)
{
	auto_free char *found = check_documents("kind: ClusterConfiguration\napiServer:\n  extraArgs: {audit-policy-file: /in/audit.yaml}\n"
		"  extraVolumes: [{name: a, hostPath: /srv, mountPath: /in}, {name: b, hostPath: /var/log/a, mountPath: /log}]\n", "");

	(void)state;
	assert_null(strstr(found, "m1:"));
	assert_non_null(strstr(found, "m2: the control plane needs /srv/audit.yaml"));
}

static void kubeadm_creates_only_its_own_certificates(void **state)
{
	auto_free char *found = check_documents("kind: ClusterConfiguration\napiServer:\n"
		"  extraVolumes:\n  - {name: a, hostPath: /etc/kubernetes/pki/oidc.crt, mountPath: /a, pathType: File}\n"
		"  - {name: b, hostPath: /etc/kubernetes/pki/etcd/ca.crt, mountPath: /b, pathType: File}\n"
		"  - {name: c, hostPath: /etc/kubernetes/admin.conf, mountPath: /c, pathType: File}\n", "");

	(void)state;
	assert_non_null(strstr(found, "m1: the control plane needs /etc/kubernetes/pki/oidc.crt"));
}

static void a_volume_that_only_some_nodes_have_is_a_problem(void **state)
{
	auto_free char *found = check_documents("kind: ClusterConfiguration\nscheduler:\n"
		"  extraVolumes:\n  - {name: a, hostPath: /srv/some, mountPath: /a, readOnly: true}\n"
		"  - {name: b, hostPath: /srv/none, mountPath: /b, readOnly: true, pathType: DirectoryOrCreate}\n"
		"  - {name: c, hostPath: /var/log/written, mountPath: /c}\n", "");

	(void)state;
	assert_non_null(strstr(found, "m1: the volume /srv/some is missing or empty, but not on m2"));
	assert_non_null(strstr(found, "m3: the volume /srv/some"));
	assert_null(strstr(found, "m2: "));
	assert_null(strstr(found, "/srv/none"));
}

#define IGNORES "kind: InitConfiguration\nnodeRegistration: {ignorePreflightErrors: [Swap, SystemVerification]}\n"
#define OLD_HOST "swap=1\ncgroup_v1=refused\nkubelet=v1.36.1\n"

static void checks_that_the_kubeadm_file_ignores_are_ignored(void **state)
{
	auto_free char *half = check_documents(IGNORES, OLD_HOST);
	auto_free char *none = check_documents(IGNORES "---\napiVersion: kubelet.config.k8s.io/v1beta1\n"
		"kind: KubeletConfiguration\nfailCgroupV1: false\n", OLD_HOST);

	(void)state;
	assert_null(strstr(half, "swap"));
	assert_non_null(strstr(half, "m1: the node uses cgroup v1"));
	assert_string_equal(none, "");
}

static void either_document_chooses_the_runtime(void **state)
{
	const char *two = "cri_others=/run/crio/crio.sock\n";
	auto_free char *all = check_documents("kind: InitConfiguration\nnodeRegistration: {criSocket: /run/crio/crio.sock}\n", two);
	auto_free char *joins = check_documents("kind: JoinConfiguration\nnodeRegistration: {criSocket: /run/crio/crio.sock}\n", two);

	(void)state;
	assert_string_equal(all, "");
	assert_string_equal(joins, "");
}

static void the_chosen_runtime_must_listen(void **state)
{
	auto_free char *told = check_documents("kind: InitConfiguration\nnodeRegistration: {criSocket: unix:///run/typo.sock}\n",
		"cri_missing=unix:///run/typo.sock \n");
	auto_free char *docker = check_documents("kind: InitConfiguration\nnodeRegistration: {criSocket: /var/run/dockershim.sock}\n",
		"cri_missing=/var/run/dockershim.sock \n");

	(void)state;
	assert_string_equal(docker, "");
	assert_non_null(strstr(told, "m1: no container runtime listens on /run/typo.sock"));
}

static void a_containerd_that_was_not_chosen_needs_no_repair(void **state)
{
	struct run run = { 0 };
	struct node n = { .run = &run };
	auto_err struct err err = ERR_INIT;

	(void)state;
	assert_int_equal(facts_parse("containerd=without-cri\ncri_socket=/run/containerd/containerd.sock\n"
		"cri_others=/run/crio/crio.sock\nkubeadm=v1.34.3\nend=1\n", &n.facts, &err), 0);
	assert_null(preflight_containerd_fault(&n));
	facts_choose_socket(&n.facts, "/run/containerd/containerd.sock");
	assert_string_equal(preflight_containerd_fault(&n), "without-cri");
	facts_release(&n.facts);
}

#define DUAL_STACK "kind: ClusterConfiguration\nnetworking: {serviceSubnet: '10.96.0.0/12,fd00:96::/112'}\n"

static void a_dual_stack_node_with_one_address_is_warned_of(void **state)
{
	(void)state;
	free(check_documents(DUAL_STACK, "addr=eth0 fd00::11/64\n"));
	assert_int_equal(single_stack, 0);
	free(check_documents(DUAL_STACK, "addr=eth0 fe80::11/64\naddr=eth1 fd00::11/64\n"));
	assert_int_equal(single_stack, 3);
}

static void only_a_recent_kubelet_asks_containerd_for_its_cgroup_driver(void **state)
{
	CHECK("containerd=tells-cgroupfs\nkubeadm=v1.31.0\n", "containerd=tells-cgroupfs\nkubeadm=v1.30.9\n", "");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 1);
	assert_non_null(strstr(problems.v[0], "m2: containerd does not use systemd's control groups"));
}

static void files_of_an_external_ca_are_saved_before_a_reset(void **state)
{
	CHECK("manifests=etcd.yaml\npki=ca.crt 1 644\npki=ca.key 2 600\n", "manifests=etcd.yaml\nexternal_ca=yes\n", "");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 2);
	assert_null(strstr(problems.v[0], "external CA"));
	assert_non_null(strstr(problems.v[1], "(first copy your external CA's files"));
}

static void data_that_kubeadm_reset_would_leave_must_be_moved(void **state)
{
	CHECK("", "etcd_data=yes\n", "");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 1);
	assert_non_null(strstr(problems.v[0], "move its directory 'member' elsewhere"));
}

static void a_proxy_of_the_runtime_must_leave_out_the_services(void **state)
{
	CHECK("runtime_no_proxy=,localhost,\n", "runtime_no_proxy=,.svc,10.0.0.0/8,\n", "runtime_no_proxy=,10.96.0.1,\n");
	(void)state;

	assert_int_equal(rc, 0);
	assert_int_equal(proxied, 1);
}

static void a_cloned_machine_is_found(void **state)
{
	CHECK("product_uuid=7\n", "hostname=m1\nmachine_id=id1\n", "product_uuid=7\n");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 3);
	assert_non_null(strstr(problems.v[2], "m3: has the same product_uuid as m1"));
	assert_non_null(strstr(problems.v[0], "m2: has the same host name as m1: 'm1'"));
	assert_non_null(strstr(problems.v[1], "m2: has the same machine ID as m1"));
}

static void a_clock_that_is_off_is_found_whichever_it_is(void **state)
{
	auto_free char *late = NULL;

	assert_true(asprintf(&late, "clock_begin=%lld.0\nclock=%lld.0\n", (long long)(clock_wall_ms() / 1000 + 60),
			     (long long)(clock_wall_ms() / 1000 + 60)) > 0);
	CHECK(late, "", "");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 1);
	assert_true(!strncmp(problems.v[0], "m1: the clock is 5", 18) || !strncmp(problems.v[0], "m1: the clock is 6", 18));
	assert_non_null(strstr(problems.v[0], "s ahead of the clock"));
}

static void a_vip_that_cannot_move_is_told(void **state)
{
	(void)state;
	prefix = 32;
	{
		CHECK("", "", "");
		assert_int_equal(rc, -1);
		assert_int_equal(problems.n, 3);
		assert_string_equal(problems.v[0], "m1: 10.0.0.11/32 is a network for one "
			"machine; a VIP cannot move between such nodes (set loadBalancer: local and remove the VIP, or use a load balancer as "
			"endpoint, with vip.provider: none)");
	}
	vip = "vip: {interface: eth0}\n";
	{
		CHECK("", "", "");
		assert_int_equal(rc, -1);
		assert_non_null(strstr(problems.v[0], "m1: 10.0.0.11/32 is a network for one machine"));
	}
	vip = "";
	prefix = 30; /* m1 is in 10.0.0.8/30, the others in 10.0.0.12/30 */
	{
		CHECK("", "", "");
		assert_int_equal(rc, -1);
		assert_non_null(strstr(problems.v[0], "m2: 10.0.0.12/30 and m1 are in different "
			"subnets; a VIP cannot move between them"));
	}
	prefix = 24;
}

static void the_clock_of_this_machine_is_told_from_the_nodes(void **state)
{
	CHECK("clock_begin=1000.0\nclock=1000.0\n", "clock_begin=1000.0\nclock=1000.0\n", "clock_begin=1000.0\nclock=1000.0\n");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(err.kind, ERR_CONNECT);
	assert_non_null(strstr(err.msg, "this machine's clock is "));
	assert_non_null(strstr(err.msg, " days ahead of the nodes' clocks; set it"));
}

static void a_vip_of_somebody_else_is_found(void **state)
{
	CHECK("vip_answers=yes\n", "", "");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 1);
	assert_string_equal(problems.v[0], "m1: the VIP 10.0.0.9 is already in use by another "
		"machine (choose an unused address)");
}

static void the_second_vip_is_looked_at_as_the_first_is(void **state)
{
	vip = "vip: {address: [10.0.0.9, 'fd00::9']}\n";
	CHECK("addr=eth0 fd00::11/64\n", "addr=eth0 fd00::12/64\nsecond_vip_answers=yes\n", "");
	(void)state;

	vip = "";
	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 2);
	assert_string_equal(problems.v[0], "m3: interface 'eth0' has no address in the subnet of "
		"the VIP fd00::9 (add such an address, or set the VIP's prefix length: "
		"vip.address: [..., ADDRESS/LEN])");
	assert_string_equal(problems.v[1], "m2: the VIP fd00::9 is already in use by another "
		"machine (choose an unused address)");
}

static void a_vip_from_an_earlier_attempt_is_ours(void **state)
{
	CHECK("vip_answers=yes\n", "addr=eth0 10.0.0.9/24\nkeepalived_active=active\n", "");
	(void)state;

	assert_int_equal(rc, 0);
	assert_int_equal(problems.n, 0);
}

static void a_vip_in_a_nodes_own_configuration_is_found(void **state)
{
	CHECK("vip_answers=yes\n", "addr=eth0 10.0.0.9/24\n", "addr=eth0 10.0.0.9/24\n");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 2);
	assert_string_equal(problems.v[0], "m2: has the VIP 10.0.0.9 already (remove the address "
		"from the node's network configuration, then run 'ip addr del')");
}

static void a_vip_can_move_between_addresses_from_dhcpv6(void **state)
{
	vip = "vip: {address: [10.0.0.9, 'fd00::9/64']}\n";
	CHECK("addr=eth0 fd00::11/128\n", "addr=eth0 fd00::12/128\n", "addr=eth0 fd00::13/128\n");
	(void)state;

	vip = "";
	assert_int_equal(rc, 0);
}

static void a_name_of_the_endpoint_must_be_the_vip_and_not_only_begin_like_it(void **state)
{
	CHECK("endpoint_addresses=10.0.0.9 \n", "endpoint_addresses=10.0.0.91 \n", "endpoint_addresses=10.0.0.8 10.0.0.9 \n");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 1);
	assert_non_null(strstr(problems.v[0], "m2: the endpoint's name"));
}

static void a_foreign_keepalived_conf_is_not_touched(void **state)
{
	CHECK("file_keepalived.conf=Z2xvYmFsX2RlZnMge30K\n", "", "file_keepalived.conf=Z2xvYmFsX2RlZnMge30K\nkeepalived_untouched=yes\n");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 1);
	assert_string_equal(problems.v[0], "m1: hactl did not write keepalived.conf in "
		"/etc/keepalived (use --overwrite-files to replace it and keep a copy)");
}

static void remains_of_another_cluster_are_found_but_not_our_own_half_done_work(void **state)
{
	CHECK("manifests=etcd.yaml \n", "manifests=etcd.yaml \nbegun=join\n", "etcd_data=yes\n");
	(void)state;

	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 2);
	assert_non_null(strstr(problems.v[0], "m1: /etc/kubernetes/manifests contains files of "
		"another cluster"));
	assert_non_null(strstr(problems.v[1], "m3: /var/lib/etcd contains files of another "
		"cluster"));
}

static void an_interrupted_upgrade_is_not_taken_for_another_cluster(void **state)
{
	CHECK("has=kubelet.conf\nmanifests=etcd.yaml\netcd_data=yes\nlisten=10250 kubelet\nupgrading=apply v1.21.3\n",
	      "has=kubelet.conf\nlisten=10250 kubelet\n", "upgrading=node v1.19.1\n");

	(void)state;
	assert_int_equal(rc, -1);
	assert_int_equal(problems.n, 1);
	assert_string_equal(problems.v[0], "m1: an upgrade was interrupted (run 'hactl upgrade v1.21.3' again)");
}

static void secrets_are_masked_in_what_people_see(void **state)
{
	char text[] = "auth_pass s3cret12\n--token abcdef.0123456789abcdef x\n"
		      "caCertHashes: sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef\n"
		      "key 0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef\n";

	(void)state;
	mask_secrets(text);
	assert_string_equal(text,
		"auth_pass ********\n--token *********************** x\n"
		"caCertHashes: sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef\n"
		"key ****************************************************************\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(good_nodes_pass),
		cmocka_unit_test(a_timeout_that_is_shorter_than_kubeadms_is_warned_of),
		cmocka_unit_test(a_newer_kubernetes_is_warned_of_once),
		cmocka_unit_test(every_problem_of_every_node_is_listed),
		cmocka_unit_test(packages_that_their_repository_excludes_are_installed_by_the_command),
		cmocka_unit_test(a_node_without_ip_has_no_wrong_address),
		cmocka_unit_test(missing_controllers_and_tar_are_problems),
		cmocka_unit_test(a_loopback_name_server_is_a_warning_if_pods_get_it),
		cmocka_unit_test(a_plugin_needs_vxlan),
		cmocka_unit_test(cgroup_v1_is_told_where_the_kubelet_needs_v2),
		cmocka_unit_test(a_runtime_that_no_kubelet_can_use_is_told),
		cmocka_unit_test(swap_is_no_problem_if_the_kubelets_start_with_it),
		cmocka_unit_test(forwarding_that_kubeadm_needs_is_told_unless_ignored),
		cmocka_unit_test(the_check_needs_no_selinux_boolean),
		cmocka_unit_test(haproxy_needs_a_rule_of_apparmor),
		cmocka_unit_test(a_confined_curl_is_warned_of_for_each_field_that_needs_it),
		cmocka_unit_test(haproxy_needs_its_own_selinux_boolean),
		cmocka_unit_test(one_of_several_runtimes_must_be_chosen),
		cmocka_unit_test(a_keepalived_that_still_runs_behind_a_load_balancer_is_told),
		cmocka_unit_test(a_keepalived_that_is_too_old_is_told_with_its_version),
		cmocka_unit_test(a_node_out_of_reach_does_not_hide_the_problems_of_the_others),
		cmocka_unit_test(no_script_runs_anywhere_once_a_host_key_is_refused),
		cmocka_unit_test(a_node_that_tells_nothing_does_not_hide_the_problems_of_the_others),
		cmocka_unit_test(options_that_went_are_found_before_a_node_changes),
		cmocka_unit_test(a_file_that_only_the_first_node_has_is_a_problem),
		cmocka_unit_test(kubeadm_creates_only_its_own_certificates),
		cmocka_unit_test(a_volume_that_only_some_nodes_have_is_a_problem),
		cmocka_unit_test(checks_that_the_kubeadm_file_ignores_are_ignored),
		cmocka_unit_test(either_document_chooses_the_runtime),
		cmocka_unit_test(the_chosen_runtime_must_listen),
		cmocka_unit_test(a_containerd_that_was_not_chosen_needs_no_repair),
		cmocka_unit_test(a_dual_stack_node_with_one_address_is_warned_of),
		cmocka_unit_test(only_a_recent_kubelet_asks_containerd_for_its_cgroup_driver),
		cmocka_unit_test(files_of_an_external_ca_are_saved_before_a_reset),
		cmocka_unit_test(data_that_kubeadm_reset_would_leave_must_be_moved),
		cmocka_unit_test(a_proxy_of_the_runtime_must_leave_out_the_services),
		cmocka_unit_test(a_cloned_machine_is_found),
		cmocka_unit_test(a_clock_that_is_off_is_found_whichever_it_is),
		cmocka_unit_test(a_vip_that_cannot_move_is_told),
		cmocka_unit_test(the_clock_of_this_machine_is_told_from_the_nodes),
		cmocka_unit_test(a_vip_of_somebody_else_is_found),
		cmocka_unit_test(the_second_vip_is_looked_at_as_the_first_is),
		cmocka_unit_test(a_vip_from_an_earlier_attempt_is_ours),
		cmocka_unit_test(a_vip_in_a_nodes_own_configuration_is_found),
		cmocka_unit_test(a_vip_can_move_between_addresses_from_dhcpv6),
		cmocka_unit_test(a_name_of_the_endpoint_must_be_the_vip_and_not_only_begin_like_it),
		cmocka_unit_test(a_foreign_keepalived_conf_is_not_touched),
		cmocka_unit_test(remains_of_another_cluster_are_found_but_not_our_own_half_done_work),
		cmocka_unit_test(an_interrupted_upgrade_is_not_taken_for_another_cluster),
		cmocka_unit_test(secrets_are_masked_in_what_people_see),
	};

	slow_on_pause = slow_pass;
	return cmocka_run_group_tests(tests, NULL, NULL);
}

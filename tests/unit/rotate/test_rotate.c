/* Rotations as whole commands. Each hactl() also asserts that no client was locked out at any moment. */
#include "site.h"

#include <glob.h>

#include "../untar.h"
#include "settings/settings.h"

#define ALL ROTATE("all")
#define UNDO "keys rotate all --undo"
#define EXTEND "certs renew --ca"
#define ROOTS "*@(ca.crt|ca.key|/sa.*|bridge.pem)"
#define UNDER_WAY "under way; finish it with 'hactl keys rotate all'"

/* One rotation with both pauses, for many tests. */
static struct state trusting, signing, done;
static struct history whole;

static void add_stage(const char *line, struct state *end)
{
	hactl(0, line);
	assert_int_equal(site.restarts[API], SERVERS);
	assert_true(whole.n + history.n < MAX_MOMENTS);
	for (int i = 1; i < history.n; i++)
		whole.v[whole.n++] = history.v[i];
	*end = now;
}

static int rotate_once(void **state)
{
	site_start(state);
	add_stage(ALL " --pause-after trust", &trusting);
	add_stage(ALL " --pause-after sign", &signing);
	add_stage(ALL, &done);
	return site_stop(state);
}

static void assert_subject(const char *cert, const char *subject)
{
	char text[200];

	assert_string_equal(X509_NAME_oneline(X509_get_subject_name(cert_of(cert)), text, sizeof(text)), subject);
}

/* ---- from start to end ---- */

static void the_old_keys_end_only_in_the_last_stage(void **state)
{
	(void)state;
	now = trusting;
	assert_kept("*.key");
	now = signing;
	now.kubeconfig = first.kubeconfig;
	assert_null(find_fault());
	assert_no_effect(0, ALL " --pause-after sign --dry-run", "sign");
	now = done;
	assert_settled();
	assert_dead(&first);
	assert_null(object_at(JOIN_TOKEN));
	assert_subject(field(now.kubeconfig, "client-certificate-data"), "/O=admins/CN=ann");
	assert_true(fits(field(now.kubeconfig, "client-certificate-data"), field(now.kubeconfig, "client-key-data")));
}

static void a_worker_gets_no_shared_key(void **state)
{
	(void)state;
	for (const struct state *s = whole.v; s < whole.v + whole.n; s++) {
		const struct files *has = &s->nodes[SERVERS].disk;

		for (int i = 0; paths[i]; i++)
			if (!first.nodes[SERVERS].disk.text[i])
				assert_in_range(strlen(has->text[i] ?: ""), 0, 60);
	}
}

static void assert_no_secret(const char *text)
{
	/* how keys begin in two formats, and the same in base64 */
	static const char *const marks[] = { "MHcCAQEE", "MIGHAgEA", "LS0tLS1CRUdJTiBFQyBQUklW", "LS0tLS1CRUdJTiBQUklW", "signature-of-a-token" };

	for (size_t i = 0; i < sizeof(marks) / sizeof(*marks); i++)
		assert_null(strstr(text, marks[i]));
}

static void a_second_rotation_keeps_the_first_pods_and_prints_no_key(void **state)
{
	glob_t saved;

	(void)state;
	now = done;
	put_object(SHOP "/secrets/deployer", json_pack("{s:{s:s}}", "data", "config", CODED(now.kubeconfig)));
	site.logs = true;
	hactl(0, ALL " -vv --log-file log");
	assert_settled();
	assert_dead(&first);
	assert_dead(&done);
	EACH_NODE(n) {
		assert_true(accepts(file(&first.nodes->disk, PKI "ca.crt"), file(&n->disk, KUBELET_CERT), SERVER));
		assert_true(accepts(file(&done.nodes->disk, PKI "ca.crt"), file(&n->disk, KUBELET_CERT), SERVER));
	}
	assert_said("the Secret shop/deployer has a copy of an old CA");
	assert_said("all nodes refuse the old keys");
	assert_null(strstr(site.said.data, "the proof skips"));
	assert_non_null(strstr(read_local("log"), "keys-place.sh"));
	assert_no_secret(read_local("log"));
	assert_no_secret(site.said.data);
	assert_said("saved a snapshot of etcd as m");
	assert_int_equal(glob("{.,*,*/*,*/*/*}/*.{db*,pki.tar}", GLOB_BRACE, NULL, &saved), GLOB_NOMATCH);
	globfree(&saved);
}

/* ---- interruptions ---- */

#define STRIDE 41 /* with FULL=1 */

static bool is_on_record(const char *text)
{
	EACH_SERVER(n)
		if (strstr(file(&n->disk, RECORD), text))
			return true;
	return false;
}

static void the_same_command_finishes_after_a_kill(void **state)
{
	(void)state;
	for (int i = whole.n - 2 - sample_first(131); i >= 0; i -= kill_stride(131, STRIDE)) {
		now = whole.v[i];
		bool has_keys = is_on_record(" ");

		hactl(0, ALL);
		assert_settled();
		assert_dead(&first);
		assert_null(object_at(JOIN_TOKEN));
		assert_int_equal(file(&now.nodes->disk, PKI "ca.key") == file(&done.nodes->disk, PKI "ca.key"), has_keys);
	}
}

static void a_node_that_has_its_files_still_restarts(void **state)
{
	struct machine *m1 = machine("m1");

	(void)state;
	now = trusting;
	memcpy(m1->loaded, first.nodes->loaded, sizeof(m1->loaded));
	set_file(&m1->disk, PENDING, "yes\n");
	hactl(0, ALL " --pause-after trust");
	assert_int_equal(site.restarts[API], 1);
	assert_ptr_equal(file(&m1->loaded[ETCD], PKI "etcd/ca.crt"), file(&m1->disk, PKI "etcd/ca.crt"));
}

/* Returns true if a node had a key without its certificate. Its processes then do not start. */
static bool cut_power(void)
{
	EACH_NODE(n)
		EACH_LINK(l) {
			if (!*file(&n->disk, l->cert) || fits(cert_in(&n->disk, l->cert), key_in(&n->disk, l->cert)))
				continue;
			n->is_down = true;
			n->yields = false;
			move_vip();
			return true;
		}
	return false;
}

static void the_same_command_repairs_a_node_with_half_of_its_files(void **state)
{
	int cuts = 0;

	(void)state;
	for (int i = 0; i < whole.n; i++) {
		now = whole.v[i];
		if (!cut_power() || cuts++ % kill_stride(MAX_MOMENTS, STRIDE))
			continue;
		hactl(0, ALL);
		assert_settled();
		assert_dead(&first);
	}
	assert_true(cuts);
}

static void undo(void)
{
	hactl(0, UNDO);
	assert_settled();
	assert_kept(ROOTS);
	assert_dead(&signing);
}

static void an_undo_works_from_each_pause_and_after_a_kill(void **state)
{
	static struct history back;

	(void)state;
	for (int has_signed = 0; has_signed < 2; has_signed++) {
		now = has_signed ? signing : trusting;
		undo();
		back = history;
		for (int i = back.n - 2 - sample_first(back.n - 2); i > 0; i -= kill_stride(MAX_MOMENTS, STRIDE)) {
			now = back.v[i];
			assert_no_effect(ERR_FAILED, ALL, "finish it with 'hactl " UNDO "'");
			undo();
		}
	}
}

static void an_undo_works_within_a_stage_until_the_last_one(void **state)
{
	(void)state;
	for (int i = sample_first(131); i < whole.n; i += kill_stride(131, STRIDE)) {
		now = whole.v[i];
		cut_power();
		if (!is_on_record(" "))
			assert_no_effect(ERR_FAILED, UNDO, "no rotation is under way");
		else if (is_on_record(" drop "))
			assert_no_effect(ERR_FAILED, UNDO, "have begun to drop the old keys");
		else
			undo();
	}
}

static void without_an_api_all_nodes_change_at_once(void **state)
{
	(void)state;
	now = trusting;
	EACH_SERVER(n) {
		n->is_down = true;
		set_file(&n->disk, PENDING, "yes\n");
	}
	const struct state down = now;

	assert_no_effect(-1, ALL, "");
	assert_no_effect(ERR_CHANGE, ALL " --allow-outage --dry-run", "would change the keys");
	hactl(0, ALL " --allow-outage --pause-after trust");
	EACH_SERVER(n)
		assert_false(n->is_down);
	now = down;
	hactl(0, UNDO " --allow-outage");
	assert_settled();
	assert_kept(ROOTS);
}

/* ---- the key for Secrets, whose own stages are in keys/test_secrets.c ---- */

static int secrets_rotations;
static enum err_kind secrets_failure;

static void new_secrets_key(void)
{
	auto_ring struct keys_ring ring = { 0 };
	auto_err struct err err = ERR_INIT;

	assert_int_equal(keys_start(&ring, &err), 0);
	EACH_SERVER(n)
		set_ring(n, &ring);
}

typeof(settings_rotate_secrets) __wrap_settings_rotate_secrets;

/* Fails first before its effect, then after it. */
int __wrap_settings_rotate_secrets(struct run *r, struct err *err)
{
	(void)r;
	assert_dead(&first);
	if (secrets_rotations++)
		new_secrets_key();
	return err_set(err, secrets_failure, "cut short");
}

static void the_key_for_secrets_comes_last_and_once(void **state)
{
	(void)state;
	new_secrets_key();
	first = now;
	secrets_failure = ERR_CONNECT;
	hactl(ERR_CONNECT, ALL);
	hactl(ERR_CONNECT, ALL);
	hactl(0, ALL);
	assert_int_equal(secrets_rotations, 2);
	assert_settled();
}

static void a_refused_key_for_secrets_holds_up_nothing_else(void **state)
{
	(void)state;
	new_secrets_key();
	first = now;
	secrets_failure = ERR_FAILED;
	hactl(ERR_FAILED, ALL);
	assert_said("all is done but 'hactl keys rotate secrets'");
	assert_settled();
}

/* ---- nodes that come and go ---- */

static void assert_missed(const struct state *cluster, int node, const struct state *its)
{
	now = *cluster;
	now.nodes[node] = its->nodes[node];
	now.nodes[node].was_removed = true;
	now.leader = now.holder = 1;
	assert_no_effect(COMMAND_ANY, "status", "has missed a rotation of the keys");
	assert_null(strstr(site.said.data, "keys rotate"));
	assert_no_effect(ERR_UNHEALTHY, ALL, "must join again; run 'hactl apply'");
	assert_no_effect(ERR_FAILED, UNDO, "no rotation is under way");
}

static void a_node_that_returns_does_not_reopen_a_rotation(void **state)
{
	static struct state undone, recorded;

	(void)state;
	assert_missed(&done, 0, &trusting);
	assert_missed(&done, 2, &signing);
	assert_missed(&done, 2, &first);
	assert_missed(&done, SERVERS, &trusting);
	now = trusting;
	undo();
	undone = now;
	recorded = first;
	set_file(&recorded.nodes[2].disk, RECORD, file(&trusting.nodes->disk, RECORD));
	assert_missed(&undone, 0, &trusting);
	assert_missed(&undone, 2, &recorded);

	now = done;
	set_file(&machine("w1")->disk, PKI "sa.pub", file(&first.nodes->disk, PKI "sa.pub"));
	assert_no_effect(ERR_CHANGE, ALL " --dry-run", "would change ca.crt");
	hactl(0, "etcd snapshot new.db");
	now.nodes[0] = trusting.nodes[0];
	now.nodes[0].was_removed = true;
	now.leader = now.holder = 1;
	EACH_SERVER(n)
		set_file(&n->disk, BEGUN, "restore");
	assert_no_effect(ERR_CHANGE, "etcd restore new.db --dry-run", "m2: would unpack");

	now = done; /* it died when it had the new keys, and the record */
	machine("m3")->was_removed = true;
	now.leader = now.holder = 1;
	set_file(&machine("m3")->disk, RECORD, file(&whole.v[whole.n - 2].nodes[2].disk, RECORD));
	assert_no_effect(ERR_UNHEALTHY, ALL, "m3: has a control plane, but is not in the cluster");
	assert_no_effect(COMMAND_ANY, "status", "not in the cluster");
	assert_null(strstr(site.said.data, "keys rotate"));
}

static void a_worker_that_joins_meanwhile_is_not_locked_out(void **state)
{
	(void)state;
	site.stranger = " sign ";
	hactl(ERR_CONFIG, ROTATE("ca"));
	assert_said("w2 is not in");
	assert_false(is_on_record(" drop "));
	hactl(0, "keys rotate ca --undo");
	assert_said("join it again after the undo");
	now = signing;
	site.stranger = " drop ";
	hactl(ERR_CONFIG, ALL);
	assert_null(strstr(site.said.data, "all nodes refuse"));
	now = first;
	site.stranger = "";
	hactl(0, EXTEND);
	assert_said("w2 is not in hactl.yaml, and keeps its files");
	now.nodes[SERVERS] = first.nodes[SERVERS];
	assert_no_effect(COMMAND_ANY, "status", "");
	assert_null(strstr(site.said.data, "has missed"));
}

/* ---- tokens ---- */

static void tokens_alone_wait_for_their_users(void **state)
{
	(void)state;
	site.cni_token = now.nodes->token;
	hactl(ERR_UNHEALTHY, ROTATE("tokens"));
	assert_said("/etc/cni/net.d/calico-kubeconfig on w1 has a token of the old key");
	assert_int_equal(site.restarts[ETCD], 0);
	assert_no_effect(0, "keys status", "calico-kubeconfig on w1");
	site.cni_token = NULL;
	site.stale_requests = 2;
	hactl(ERR_UNHEALTHY, ROTATE("tokens"));
	assert_said("reads its token only once");
	assert_false(is_on_record(" drop "));
	site.stale_requests = 0;
	hactl(0, ROTATE("tokens"));
	assert_settled();
	assert_kept("!(*/sa.*|*retired.pem)");
	assert_false(accepts_token(file(&now.nodes->disk, PKI "sa.pub"), first.nodes->token));
	assert_non_null(object_at(JOIN_TOKEN));
}

static void put_pod(const char *name, const char *node, const char *uid, const char *volume)
{
	auto_free char *path = buf_text(SHOP "/pods/%s", name);

	put_object(path, json_pack("{s:{s:{s:s*}}, s:{s:s, s:[o]}}", "metadata", "annotations", "kubernetes.io/config.mirror", uid,
				   "spec", "nodeName", node, "volumes", MUST(json_loads(volume, 0, NULL))));
}

static void a_stored_token_lasts_until_the_last_check(void **state)
{
	const char *token = keep(json_find_text(object_at(STORED_TOKEN), "data.token"));

	(void)state;
	site.cni_token = now.nodes->token;
	assert_no_effect(ERR_CHANGE, "keys rotate tokens --dry-run", "the Secret shop/ci has a token of the old key");
	assert_said("calico-kubeconfig on w1 has a token");
	hactl(0, ROTATE("tokens") " --pause-after trust");
	hactl(0, ROTATE("tokens") " --pause-after sign");
	assert_said("create a second Secret");
	assert_no_effect(0, "keys status", "the Secret shop/ci");
	hactl(ERR_UNHEALTHY, ROTATE("tokens"));
	assert_string_equal(json_find_text(object_at(STORED_TOKEN), "data.token"), token);
	put_pod("runner", "w1", NULL, "{\"secret\": {\"secretName\": \"ci\"}}");
	hactl(ERR_UNHEALTHY, ROTATE("tokens"));
	assert_string_not_equal(json_find_text(object_at(STORED_TOKEN), "data.token"), token);
}

static const char *root_fact;

static bool keep_pods_elsewhere(struct machine *n, const struct remote_cmd *cmd, struct buf *out)
{
	if (INDEX(n) == SERVERS && strstr(cmd->script, "put end 1"))
		buf_puts(out, root_fact);
	return INDEX(n) == SERVERS && !strcmp(cmd->name ?: "", "keys-users.sh") && !strstr(cmd->script, "kubelet_root='/data/kubelet'");
}

static void tokens_are_found_in_the_kubelets_directory(void **state)
{
	(void)state;
	put_pod("proxy", "w1", NULL, "{\"projected\": {\"sources\": [{\"serviceAccountToken\": {}}]}}");
	site.ran = keep_pods_elsewhere;
	root_fact = "";
	assert_no_effect(ERR_UNHEALTHY, ROTATE("tokens"), "w1: cannot find the token of the pod shop/proxy");
	root_fact = "kubelet_root=/data/kubelet\n";
	hactl(0, ROTATE("tokens"));
	assert_settled();
}

#define STANDBY "0123456789abcdef0123456789abcdef"
static int standby_restarts[NODES];

static bool count_standby(struct machine *n, const struct remote_cmd *cmd, struct buf *out)
{
	(void)out;
	standby_restarts[INDEX(n)] += !strcmp(var(cmd, "mounters"), " " STANDBY);
	return false;
}

static void pods_that_mount_a_login_restart_or_are_named(void **state)
{
	(void)state;
	put_pod("standby", "m2", STANDBY, "{\"hostPath\": {\"path\": \"" ETC "admin.conf\"}}");
	put_pod("backup", "m1", NULL, "{\"hostPath\": {\"path\": \"" PKI "etcd/\"}}");
	put_pod("exporter", "m1", NULL, "{\"hostPath\": {\"path\": \"/\"}}");
	put_pod("exporter2", "m1", NULL, "{\"hostPath\": {\"path\": \"" PKI "et\"}}");
	assert_no_effect(ERR_CHANGE, "keys rotate ca --dry-run", "the static pod shop/standby mounts");
	assert_said("the pod shop/backup mounts");
	assert_null(strstr(site.said.data, "exporter"));
	assert_no_effect(ERR_CHANGE, "keys rotate tokens --dry-run", "");
	assert_null(strstr(site.said.data, " mounts "));
	site.ran = count_standby;
	hactl(0, ROTATE("ca") " --pause-after sign");
	assert_no_effect(0, "keys status", "shop/backup");
	hactl(0, ROTATE("ca"));
	assert_said("the pod shop/backup mounts");
	assert_memory_equal(standby_restarts, ((int[]){ 0, 3, 0, 0 }), sizeof(standby_restarts));
}

static void kubelets_wait_for_the_pods_of_the_one_before(void **state)
{
	static const char *const lines[] = { ROTATE("tokens"), ROTATE("ca"), "restart w1" };

	(void)state;
	for (int i = 0; i < 3; i++) {
		site.probes = 3;
		site.most_unready = 0;
		hactl(0, lines[i]);
		assert_int_equal(site.most_unready, 1);
		assert_int_equal(site.unready[SERVERS], 0);
	}
	site.probes = 1000;
	hactl(ERR_UNHEALTHY, ROTATE("ca"));
	assert_said("the pod shop/web is no longer ready");
	assert_int_equal(site.restarts[API], 1);
	hactl(0, ROTATE("ca") " --now");
	assert_said("the pod shop/web is no longer ready");
	assert_settled();
}

static bool keep_connections(struct machine *n, const struct remote_cmd *cmd, struct buf *out)
{
	(void)n;
	buf_puts(out, strcmp(var(cmd, "source"), VIP) ? "" : "0 0 " VIP ":6443 127.0.1.14:40000\n");
	return false;
}

static void clients_get_time_if_a_former_holder_cannot_reset_them(void **state)
{
	(void)state;
	hactl(0, "restart m1");
	assert_null(strstr(site.said.data, "giving clients"));
	site.ran = keep_connections;
	hactl(0, "restart m2");
	assert_said("m2: has not reset its connections to the VIP; giving clients 32 s");
}

static void now_does_not_wait(void **state)
{
	(void)state;
	site.cni_token = now.nodes->token;
	site.tolerated = "a pod's token";
	hactl(0, ROTATE("tokens") " --now");
	assert_said("calico-kubeconfig on w1 has a token of the old key");
	assert_said("programs get status 401");
	assert_settled();
	EACH_NODE(n) {
		assert_false(accepts_token(file(&now.nodes->disk, PKI "sa.pub"), n->token));
		assert_true(accepts_token(file(&now.nodes->disk, PKI "sa.pub"), n->mounted));
	}
}

/* ---- an extension ---- */

static void extend(void)
{
	time_t later = time(NULL) + 3600 * DAY;

	hactl(0, EXTEND);
	assert_settled();
	assert_kept("*@(ca.key|/sa.*|bridge.pem)");
	EACH_LINK(l) {
		assert_null(find_broken(l));
		assert_true(accepts(cas_in(&now.nodes->disk, l->cas), cert_in(&first.nodes->disk, l->cert), l->role));
		assert_int_equal(X509_cmp_time(X509_get0_notAfter(cert_of(cas_in(&now.nodes->disk, l->cas))), &later), 1);
	}
}

static void extend_with_kills(void)
{
	static struct history moments;

	assert_no_effect(ERR_CHANGE, EXTEND " --dry-run", "would change ca.crt");
	extend();
	assert_int_equal(site.restarts[API], SERVERS);
	moments = history;
	for (int i = 1 + sample_first(moments.n - 2); i < moments.n - 1; i += kill_stride(MAX_MOMENTS, STRIDE)) {
		now = moments.v[i];
		extend();
	}
}

static void an_extension_revokes_nothing(void **state)
{
	(void)state;
	make_cluster(20);
	extend_with_kills();
}

static void expired_cas_can_be_extended(void **state)
{
	(void)state;
	make_cluster(-1);
	site.tolerated = "";
	extend_with_kills();
}

static void assert_valid_again(const char *line)
{
	hactl(0, line);
	assert_settled();
	assert_kept("*@(ca.key|/sa.*)");
	EACH_LINK(l)
		assert_null(find_broken(l));
	assert_true(accepts(file(&now.nodes->disk, PKI "ca.crt"), field(now.kubeconfig, "client-certificate-data"), CLIENT));
}

static void certificates_that_are_not_valid_yet_are_signed_again(void **)
{
	static struct state halfway;

	model_ahead_s = 10 * DAY;
	make_cluster(1000);
	model_ahead_s = 0;
	site.tolerated = "";
	assert_no_effect(ERR_UNHEALTHY, "certs check", "not yet    ca.crt; not valid until 20");
	assert_no_effect(ERR_UNHEALTHY, "status", "w1: certificate ca.crt and 2 more are not valid until 20");
	assert_said("run 'hactl repair' to sign the certificates again");
	assert_no_effect(ERR_CHANGE, "repair --dry-run", "would change ca.crt");
	assert_no_effect(ERR_UNHEALTHY, "certs renew", "run 'hactl certs renew --ca'");
	site.clock_s[2] = 600;
	assert_no_effect(ERR_FAILED, EXTEND, "the nodes would refuse each other's");
	site.clock_s[0] = site.clock_s[1] = 600;
	assert_no_effect(ERR_FAILED, EXTEND, "first synchronize the clocks of m1 and this machine, which differ by 10 min");
	assert_no_effect(ERR_UNHEALTHY, "repair --yes", "first synchronize the clocks of m1 and this machine");
	memset(site.clock_s, 0, sizeof(site.clock_s));
	assert_valid_again(EXTEND);
	halfway = history.v[history.n / 2];
	now = halfway;
	assert_valid_again(EXTEND);

	/* two nodes were off meanwhile, and only they restart */
	now.nodes[0] = first.nodes[0];
	now.nodes[SERVERS] = first.nodes[SERVERS];
	now.holder = 1;
	hactl(0, "certs renew");
	EACH_LINK(l)
		assert_null(find_broken(l));
	assert_string_equal(file(&now.nodes[0].disk, PKI "ca.crt"), file(&now.nodes[1].disk, PKI "ca.crt"));
	assert_int_equal(site.restarts[API], 1);
	assert_int_equal(site.restarts[KUBELET], 2);
}

static void assert_kubelets_last(const char *line)
{
	hactl(0, line);
	EACH_NODE(n)
		assert_int_equal(ASN1_TIME_compare(X509_get0_notAfter(cert_of(file(&n->disk, KUBELET_CERT))),
						   X509_get0_notAfter(cert_of(file(&n->disk, PKI "ca.crt")))), 0);
}

static void with_maintenance_a_kubelets_certificate_lasts_as_long_as_the_ca(void **state)
{
	(void)state;
	write_local("hactl.yaml", HACTL_YAML "maintenance: {renewCertificates: true}\n");
	assert_kubelets_last(EXTEND);
	now = first;
	assert_kubelets_last(ALL);
	now = signing;
	assert_kubelets_last(UNDO);
}

/* ---- refusals ---- */

static void dry_runs_have_no_effect(void **state)
{
	(void)state;
	assert_no_effect(ERR_CHANGE, "keys rotate all --dry-run", "would delete all bootstrap tokens");
	assert_said("then stage 'drop'");
	assert_no_effect(ERR_CHANGE, "keys rotate ca --dry-run", "would change ca.crt");
	assert_no_effect(ERR_CHANGE, "keys rotate tokens --dry-run", "would change sa.pub");
	for (int has_signed = 0; has_signed < 2; has_signed++) {
		now = has_signed ? signing : trusting;
		assert_no_effect(ERR_CHANGE, ALL " --dry-run", "drop the old keys");
		assert_no_effect(ERR_CHANGE, UNDO " --dry-run", "drop the rotation's keys");
	}
	assert_null(site.saved);
}

static void assert_refused(int status, const char *text)
{
	assert_no_effect(status, ALL, text);
	assert_no_effect(status, ALL " --dry-run", text);
	assert_null(site.saved);
	now = first;
}

static void bad_input_changes_nothing(void **state)
{
	(void)state;
	assert_no_effect(ERR_USAGE, "keys rotate all --yes-destroy other", "other");
	assert_no_effect(ERR_USAGE, ALL " --pause-after drop", "use trust or sign");
	assert_no_effect(ERR_USAGE, UNDO " --pause-after sign", "not both");
	assert_no_effect(ERR_USAGE, EXTEND " m1", "name none");
	for (int i = SERVERS - 1; i < NODES; i++) {
		site.off = node_names[i];
		assert_refused(ERR_CONNECT, site.off);
		assert_no_effect(ERR_CONNECT, EXTEND, site.off);
	}
	site.off = NULL;
	machine("m2")->is_down = true;
	assert_refused(ERR_QUORUM, "2 of 3 etcd members answer");
	set_file(&machine("m3")->disk, "/var/lib/hactl/settings/trying", "yes");
	assert_refused(ERR_UNHEALTHY, "m3: a change of its settings was interrupted");
	write_local("hactl.yaml", SERVERS_YAML);
	assert_refused(ERR_CONFIG, "w1 is not in");
	write_local("hosts.yaml", HACTL_YAML);
	write_local("hactl.yaml", "apiVersion: hactl/v1\nkind: Cluster\nname: a\nendpoint: " VIP ":7443\nhostedBy: hosts.yaml\n");
	assert_refused(ERR_USAGE, "hosted cluster");
	assert_no_effect(ERR_USAGE, EXTEND, "hosted");
}

static void keys_that_are_not_kubeadms_are_refused(void **state)
{
	auto_cert struct cert root = cert_make(&(struct cert_spec){ .cn = "company", .ca = 1 }),
			      below = cert_make(&(struct cert_spec){ .cn = "team", .ca = 1, .by = &root });

	(void)state;
	EACH_SERVER(n)
		set_file(&n->disk, PKI "ca.key", "");
	assert_no_effect(ERR_CONFIG, EXTEND, "no node has ca.key");
	assert_refused(ERR_CONFIG, "no node has ca.key");
	EACH_SERVER(n)
		set_pair(&n->disk, PKI "front-proxy-ca.crt", &below);
	assert_refused(ERR_CONFIG, "front-proxy-ca.crt is an intermediate CA");
	edit(machine("m3"), MANIFESTS "kube-apiserver.yaml", "pki/sa.pub", "other.pub");
	assert_refused(ERR_CONFIG, "--service-account-key-file=" ETC "other.pub");
	edit(machine("m2"), MANIFESTS "kube-controller-manager.yaml", "pki/ca.key", "other.key");
	assert_refused(ERR_CONFIG, "--cluster-signing-key-file=" ETC "other.key");
	edit(machine("m2"), ETC "scheduler.conf", "client-key-data", "client-key");
	assert_refused(ERR_CONFIG, "scheduler.conf names other files");
	set_file(&machine("m2")->disk, PKI "mine.crt", file(&now.nodes->disk, PKI "apiserver.crt"));
	edit(machine("m2"), MANIFESTS "kube-apiserver.yaml", "--", "--tls-cert-file=" PKI "mine.crt, --");
	assert_refused(ERR_CONFIG, "mine.crt depends on the old CA");
	set_file(&machine("w1")->disk, PKI "ca.crt", root.cert_pem);
	assert_refused(ERR_CONFIG, "w1");
	now = trusting;
	edit(machine("m2"), RECORD, " trust ", " drop ");
	assert_refused(ERR_FAILED, "is damaged");
}

static void other_commands_refuse_meanwhile(void **state)
{
	static const char *const lines[] = { "certs renew --all", EXTEND, "certs push", "upgrade v" SIM_MINOR ".2", "apply --reconfigure",
					     "keys rotate secrets", ROTATE("ca"), ROTATE("tokens") };

	(void)state;
	now = signing;
	for (size_t i = 0; i < sizeof(lines) / sizeof(*lines); i++)
		assert_no_effect(ERR_FAILED, lines[i], UNDER_WAY);
	assert_no_effect(0, "keys status", "stage 2 of 3");
	assert_no_effect(COMMAND_ANY, "status", "is at the stage 'sign'");
	assert_no_effect(ERR_FAILED, "replace m2 --dry-run", UNDER_WAY);
	machine("w1")->disk = (struct files){ 0 };
	assert_no_effect(ERR_FAILED, "join w1", UNDER_WAY);
	assert_no_effect(ERR_FAILED, "apply", UNDER_WAY);
}

static void new_certificates_alone_restart_no_api_server(void **state)
{
	(void)state;
	hactl(0, ROTATE("ca"));
	assert_int_equal(site.restarts[API], 2 * SERVERS);
	assert_int_equal(site.restarts[MANAGER], 3 * SERVERS);
	assert_settled();
}

static void a_pause_shows_what_is_left(void **state)
{
	(void)state;
	now = signing;
	put_object(SHOP "/secrets/deployer", json_pack("{s:{s:s}}", "data", "config", CODED(first.kubeconfig)));
	assert_no_effect(ERR_CHANGE, ALL " --dry-run", "restart what reads them");
	assert_no_effect(ERR_FAILED, ALL " --pause-after trust", "the stage 'trust' is over");
	assert_no_effect(0, "keys status -o json", "\"old\"");
	assert_said("\"new\"");
	hactl(0, ALL " --pause-after sign");
	assert_said("the Secret shop/deployer has a copy of an old CA");
}

/* ---- special clusters ---- */

static void an_external_etcd_keeps_its_ca(void **state)
{
	(void)state;
	EACH_SERVER(n) {
		set_file(&n->disk, MANIFESTS "etcd.yaml", "");
		edit(n, MANIFESTS "kube-apiserver.yaml", "127.0.0.1:2379", "127.0.1.11:2379,https://127.0.1.12:2379");
	}
	first = now;
	hactl(0, ROTATE("ca"));
	assert_said("the external etcd keeps its CA");
	assert_settled();
	assert_kept("*@(etcd|/sa.)*");
	assert_false(accepts(file(&now.nodes->disk, PKI "ca.crt"), cert_in(&first.nodes->disk, ETC "admin.conf"), CLIENT));
}

static void a_worker_gets_only_a_kubelets_certificates(void **state)
{
	const struct files *m1 = &first.nodes->disk;
	auto_free char *admin = buf_text("%s%s", cert_in(m1, ETC "admin.conf"), key_in(m1, ETC "admin.conf"));
	struct files *w1 = &machine("w1")->disk;

	(void)state;
	now = signing;
	set_file(w1, KUBELET_LOGIN, admin);
	set_file(w1, ETC "kubelet.conf", file(m1, ETC "admin.conf"));
	set_file(w1, ETC "admin.conf", file(m1, ETC "admin.conf"));
	set_pair(w1, KUBELET_CERT, &(struct cert){ .cert_pem = (char *)file(m1, PKI "apiserver.crt"), .key_pem = (char *)file(m1, PKI "apiserver.key") });
	hactl(0, ALL " --pause-after sign");
	assert_subject(file(w1, KUBELET_LOGIN), "/O=system:nodes/CN=system:node:w1");
	assert_subject(cert_in(w1, ETC "kubelet.conf"), "/O=system:nodes/CN=system:node:w1");
	assert_ptr_equal(file(w1, ETC "admin.conf"), file(m1, ETC "admin.conf"));
	assert_false(accepts(file(w1, PKI "ca.crt"), file(w1, KUBELET_CERT), CLIENT));
	assert_int_equal(X509_check_ip_asc(cert_of(file(w1, KUBELET_CERT)), VIP, 0), 0);
	assert_int_equal(X509_check_ip_asc(cert_of(file(w1, KUBELET_CERT)), "127.0.1.14", 0), 1);
}

static void a_server_that_keeps_an_old_key_fails_the_proof(void **state)
{
	(void)state;
	now = whole.v[whole.n - 2];
	site.stubborn = &machine("m2")->loaded[API];
	hactl(ERR_UNHEALTHY, ALL);
	assert_said("m2: the API server still accepts the old CA");
	site.stubborn = &machine("m3")->loaded[ETCD];
	hactl(ERR_UNHEALTHY, ALL);
	assert_said("m3: etcd still accepts the old CA");
	site.stubborn = &machine("w1")->loaded[KUBELET];
	hactl(ERR_UNHEALTHY, ALL);
	assert_said("w1: the kubelet still accepts the old CA");
	hactl(0, ALL " --skip-proof old-keys");
	assert_settled();
	now = first;
	site.stubborn = &machine("m2")->loaded[API];
	hactl(ERR_UNHEALTHY, ROTATE("tokens"));
	assert_said("m2: the API server still accepts the old key for tokens");
}

static void a_restore_does_not_bring_old_keys_back(void **state)
{
	(void)state;
	hactl(0, "etcd snapshot --with-pki old.db");
	now = done;
	site.tolerated = "an aggregated API";
	site.ran = run_rejoin;
	write_local("hactl.yaml", APPLIED_YAML);
	hactl(0, "etcd restore old.db --yes-destroy t");
	assert_said("the data is from before a rotation");
	assert_false(machine("m2")->has_left || machine("m3")->has_left);
	assert_null(find_fault());
	assert_settled();
	assert_dead(&first);
	assert_null(object_at(JOIN_TOKEN));
}

static bool is_between_nodes(void)
{
	EACH_NODE(n)
		if (n->yields || n->is_lent || *file(&n->disk, PENDING))
			return false;
	return true;
}

static void a_rotation_finishes_after_a_restore(void **state)
{
	(void)state;
	hactl(0, "etcd snapshot old.db");
	site.tolerated = "an aggregated API";
	for (int i = 0, tried = 0; i < whole.n; i++) {
		now = whole.v[i];
		if (!is_between_nodes() || !strstr(file(&now.nodes->disk, RECORD), kill_stride(2, 1) > 1 ? " drop " : " ") || tried++ % kill_stride(MAX_MOMENTS, STRIDE))
			continue;
		hactl(0, "etcd restore old.db --yes-destroy t");
		assert_said("no node has joined or was tested");
		hactl(0, ALL " --allow-outage");
		assert_settled();
		assert_dead(&first);
	}
}

static void a_snapshot_meanwhile_has_only_the_keys_that_sign(void **state)
{
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf tar = BUF_INIT;
	struct tar_member m;
	int roots = 0;

	(void)state;
	now = signing;
	hactl(0, "etcd snapshot --with-pki now.db");
	assert_int_equal(file_read("now.db.pki.tar", 1 << 20, &tar, &err), 0);
	size_t left = tar.len;

	for (const char *rest = tar.data; untar_next(&rest, &left, &m);) {
		auto_free char *path = buf_text("/%s", m.name), *text = strndup(m.data, m.len);

		if (!plane_matches(path, ROOTS))
			continue;
		assert_string_equal(text, file(&done.nodes->disk, path));
		roots++;
	}
	assert_int_equal(roots, 9);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		SITE_TEST(the_old_keys_end_only_in_the_last_stage),
		SITE_TEST(a_worker_gets_no_shared_key),
		SITE_TEST(a_second_rotation_keeps_the_first_pods_and_prints_no_key),
		SITE_TEST(the_same_command_finishes_after_a_kill),
		SITE_TEST(a_node_that_has_its_files_still_restarts),
		SITE_TEST(the_same_command_repairs_a_node_with_half_of_its_files),
		SITE_TEST(an_undo_works_from_each_pause_and_after_a_kill),
		SITE_TEST(an_undo_works_within_a_stage_until_the_last_one),
		SITE_TEST(without_an_api_all_nodes_change_at_once),
		SITE_TEST(the_key_for_secrets_comes_last_and_once),
		SITE_TEST(a_refused_key_for_secrets_holds_up_nothing_else),
		SITE_TEST(a_node_that_returns_does_not_reopen_a_rotation),
		SITE_TEST(a_worker_that_joins_meanwhile_is_not_locked_out),
		SITE_TEST(tokens_alone_wait_for_their_users),
		SITE_TEST(a_stored_token_lasts_until_the_last_check),
		SITE_TEST(tokens_are_found_in_the_kubelets_directory),
		SITE_TEST(pods_that_mount_a_login_restart_or_are_named),
		SITE_TEST(kubelets_wait_for_the_pods_of_the_one_before),
		SITE_TEST(clients_get_time_if_a_former_holder_cannot_reset_them),
		SITE_TEST(now_does_not_wait),
		SITE_TEST(an_extension_revokes_nothing),
		SITE_TEST(expired_cas_can_be_extended),
		SITE_TEST(certificates_that_are_not_valid_yet_are_signed_again),
		SITE_TEST(with_maintenance_a_kubelets_certificate_lasts_as_long_as_the_ca),
		SITE_TEST(dry_runs_have_no_effect),
		SITE_TEST(bad_input_changes_nothing),
		SITE_TEST(keys_that_are_not_kubeadms_are_refused),
		SITE_TEST(other_commands_refuse_meanwhile),
		SITE_TEST(new_certificates_alone_restart_no_api_server),
		SITE_TEST(a_pause_shows_what_is_left),
		SITE_TEST(an_external_etcd_keeps_its_ca),
		SITE_TEST(a_worker_gets_only_a_kubelets_certificates),
		SITE_TEST(a_server_that_keeps_an_old_key_fails_the_proof),
		SITE_TEST(a_restore_does_not_bring_old_keys_back),
		SITE_TEST(a_rotation_finishes_after_a_restore),
		SITE_TEST(a_snapshot_meanwhile_has_only_the_keys_that_sign),
	};

	return cmocka_run_group_tests(tests, rotate_once, NULL);
}

/* Runs whole commands on model.h, in a directory with hactl.yaml and a kubeconfig, and judges their results. */
#ifndef TESTS_ROTATE_SITE_H
#define TESTS_ROTATE_SITE_H

#include "calls.h"

#define SERVERS_YAML "apiVersion: hactl/v1\nkind: Cluster\nname: t\nendpoint: " VIP ":6443\ncontrolPlane:\n" \
		     "- {name: m1, address: 127.0.1.11}\n- {name: m2, address: 127.0.1.12}\n- {name: m3, address: 127.0.1.13}\n"
#define HACTL_YAML SERVERS_YAML "workers:\n- {name: w1, address: 127.0.1.14}\n"
/* The model takes no taints, services or keepalived.conf, so apply succeeds only with these. */
#define APPLIED_YAML HACTL_YAML "vip: {provider: none}\nschedulable: true\nmaintenance: {renewCertificates: false, snapshots: none}\n"
#define ROTATE(what) "keys rotate " what " --yes-destroy t"
#define SITE_TEST(name) cmocka_unit_test_setup_teardown(name, site_start, site_stop)

static inline int hactl(int status, const char *line)
{
	write_local("kubeconfig", now.kubeconfig);
	memset(site.restarts, 0, sizeof(site.restarts));
	history.v[0] = now;
	history.n = 1;
	status = command_run(status, line, &site.said);
	note_effect();
	if (site.fault)
		fail_msg("%s, during 'hactl %s':\n%s", site.fault, line, buf_str(&site.said));
	return status;
}

static inline void assert_said(const char *text)
{
	if (!strstr(buf_str(&site.said), text))
		fail_msg("'%s' is not in: %s", text, buf_str(&site.said));
}

static inline void assert_no_effect(int status, const char *line, const char *text)
{
	hactl(status, line);
	assert_said(text);
	assert_int_equal(history.n, 1);
	assert_int_equal(site.restarts[KUBELET], 0);
}

/* All nodes have the same single keys, and have loaded them. The API and the operator have them, too. */
static inline void assert_settled(void)
{
	const struct files *m1 = &now.nodes->disk;
	const char *ca = file(m1, PKI "ca.crt");

	EACH_NODE(n) {
		if (n->has_left)
			continue;
		assert_false(n->yields || n->is_lent || n->is_down);
		assert_false(*file(&n->disk, RECORD) || *file(&n->disk, PENDING) || *file(&n->disk, PKI "hactl-signer.pem"));
		for (int i = 0; paths[i]; i++) {
			if (plane_matches(paths[i], "*@(ca.crt|ca.key|/sa.*|/hactl-*)") && (n->disk.text[i] || INDEX(n) < SERVERS))
				assert_ptr_equal(n->disk.text[i], m1->text[i]);
			if (n->disk.text[i] && plane_matches(paths[i], "*@(ca.crt|.conf)"))
				assert_int_equal(sk_X509_num(certs_of(cas_in(&n->disk, paths[i]))), 1);
			if (strstr(paths[i], MANIFESTS))
				assert_ptr_equal(n->disk.text[i], first.nodes[INDEX(n)].disk.text[i]);
		}
	}
	EACH_LINK(l)
		EACH_VIEW(f, l->to)
			assert_string_equal(cas_in(f, l->cas), strstr(l->cas, ".conf") ? ca : file(m1, l->cas));
	EACH_VIEW(api, API)
		assert_int_equal(json_array_size(key_set(file(api, PKI "sa.pub"))), 1);
	assert_string_equal(field(now.kubeconfig, KEYS_CA_FIELD), ca);
	assert_string_equal(decode_field(json_find_text(object_at(CLUSTER_INFO), "data.kubeconfig"), KEYS_CA_FIELD), ca);
	assert_string_equal(json_find_text(object_at(AUTHENTICATION), "data.client-ca-file"), ca);
	assert_string_equal(json_find_text(object_at(AUTHENTICATION), "data.requestheader-client-ca-file"), file(m1, PKI "front-proxy-ca.crt"));
	assert_string_equal(json_find_text(object_at(STORED_TOKEN), "data.token"), CODED(token_of(file(m1, PKI "sa.key"))));
}

/* No process accepts a login of that state, even with a bridge, and no file has one of its private keys. */
static inline void assert_dead(const struct state *old)
{
	for (int i = 0; i < NODES; i++) {
		const struct files *had = &old->nodes[i].disk;

		if (now.nodes[i].has_left)
			continue;
		EACH_LINK(l) {
			auto_free char *chain = buf_text("%s%s%s", cert_in(had, l->cert), file(&old->nodes->disk, BRIDGE), file(&now.nodes->disk, BRIDGE));

			if (!*file(had, l->cert))
				continue;
			assert_false(fits(cert_in(had, l->cert), key_in(&now.nodes[i].disk, l->cert)));
			EACH_VIEW(f, l->to)
				assert_false(accepts(cas_in(f, l->cas), keep(chain), CLIENT));
		}
		for (int p = 0; paths[p]; p++)
			if (had->text[p] && strstr(paths[p], ".key"))
				assert_ptr_not_equal(had->text[p], now.nodes[i].disk.text[p]);
	}
	EACH_VIEW(api, API)
		assert_false(accepts_token(file(api, PKI "sa.pub"), token_of(file(&old->nodes->disk, PKI "sa.key"))));
}

/* These files are as at first. */
static inline void assert_kept(const char *pattern)
{
	EACH_NODE(n)
		for (int i = 0; paths[i]; i++)
			if (plane_matches(paths[i], pattern) && n->disk.text[i] != first.nodes[INDEX(n)].disk.text[i])
				fail_msg("%s of %s has changed", paths[i], node_names[INDEX(n)]);
}

static inline void edit(struct machine *n, const char *path, const char *old, const char *new)
{
	const char *text = file(&n->disk, path), *at = MUST((char *)strstr(text, old));
	auto_free char *changed = buf_text("%.*s%s%s", (int)(at - text), text, new, at + strlen(old));

	set_file(&n->disk, path, changed);
}

static inline void set_ring(struct machine *n, const struct keys_ring *ring)
{
	auto_buf struct buf text = BUF_INIT;

	keys_write(ring, &text);
	set_file(&n->disk, PKI PLANE_SECRETS_FILE, text.data);
	if (!strstr(file(&n->disk, MANIFESTS "kube-apiserver.yaml"), "--encryption"))
		edit(n, MANIFESTS "kube-apiserver.yaml", "--", "--encryption-provider-config=" PKI PLANE_SECRETS_FILE ", --");
}

static inline int site_start(void **state)
{
	static struct state usual;

	(void)state;
	site = (struct site){ .dir = "/tmp/rotate-XXXXXX" };
	assert_int_equal(chdir(MUST(mkdtemp(site.dir))), 0);
	setenv("HOME", site.dir, 1);
	setenv("XDG_STATE_HOME", site.dir, 1);
	setenv("KUBECONFIG", "kubeconfig", 1);
	write_local("hactl.yaml", HACTL_YAML);
	if (!usual.objects) {
		make_cluster(1000);
		usual = now;
	}
	now = first = usual;
	model_release = SIM_RELEASE;
	return 0;
}

static inline int site_stop(void **state)
{
	auto_free char *remove = buf_text("rm -r %s", site.dir);

	(void)state;
	command_print_to(-1);
	buf_release(&site.said);
	free(site.fault);
	return chdir("/") || system(remove);
}

#endif

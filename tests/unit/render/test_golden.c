/*
 * Every folder of tests/golden/render: what becomes of the file in.  The file args says how:
 * "init VERSION", "join VERSION" or "join-control-plane VERSION" of kubeadm. With etcd machines, it has
 * "init-machines VERSION", or "member VERSION ADDRESS [PEERS]".
 * Without a file in there are no documents of the user's.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#include "../golden.h"
#include "kubeadm/kubeadm.h"
#include "render/render.h"

static const char *const ignored[] = { "Swap", "NumCPU", NULL };
static const char *const sans[] = { "10.0.0.9", "m1", "m2", NULL };

static int init(const struct kubeadm_config *c, const char *version, bool has_machines,
		struct buf *out, struct err *err)
{
	const struct render_init in = {
		.kubeadm = version,
		.kubernetes_version = version,
		.cluster_name = "prod",
		.endpoint = "10.0.0.9:6443",
		.cert_sans = sans,
		.node_name = "m1",
		.advertise_address = "10.0.0.11",
		.cri_socket = "unix:///run/containerd/containerd.sock",
		.schedulable = true,
		.ignore_preflight_errors = ignored,
		.has_etcd_machines = has_machines,
		.pki_dir = has_machines ? "/srv/pki" : NULL,
	};

	return render_init(c, &in, out, err);
}

static int join(const struct kubeadm_config *c, const char *version, bool control_plane,
		struct buf *out, struct err *err)
{
	const struct render_join in = {
		.kubeadm = version,
		.endpoint = "10.0.0.9:6443",
		.token = "abcdef.0123456789abcdef",
		.ca_hash = "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef",
		.node_name = "m2",
		.advertise_address = "10.0.0.12",
		.cri_socket = "/run/containerd/containerd.sock",
		.control_plane = control_plane,
		.schedulable = true,
		.bind_port = 6443,
		.ignore_preflight_errors = ignored,
	};

	return render_join(c, &in, out, err);
}

static int member(const struct kubeadm_config *c, const char *version, const char *address,
		  const char *peers, struct buf *out, struct err *err)
{
	const struct render_member in = {
		.kubeadm = version,
		.kubelet = c,
		.name = *peers ? "e2" : "e1",
		.address = address,
		.cri_socket = "/run/containerd/containerd.sock",
		.pki_dir = "/srv/pki",
		.peers = *peers ? peers : NULL,
	};

	return render_member(c, &in, out, err);
}

static int run(const char *args, struct buf *out, struct err *err)
{
	auto_kubeadm struct kubeadm_config *c = NULL;
	auto_buf struct buf text = BUF_INIT;
	char how[32], version[32], address[32], peers[100] = "";
	int words = sscanf(args, "%31s %31s %31s %99s", how, version, address, peers);

	assert_true(words >= 2 && (words > 2) == !strcmp(how, "member"));
	if (access("in", F_OK) == 0) {
		assert_int_equal(file_read("in", 1 << 16, &text, err), 0);
		c = kubeadm_load("in", buf_str(&text), text.len, err);
		if (!c)
			return -1;
	}
	if (!strcmp(how, "member"))
		return member(c, version, address, peers, out, err);
	if (!strcmp(how, "init") || !strcmp(how, "init-machines"))
		return init(c, version, !strcmp(how, "init-machines"), out, err);
	return join(c, version, !strcmp(how, "join-control-plane"), out, err);
}

static void run_case(struct buf *got)
{
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf args = BUF_INIT;

	assert_int_equal(file_read("args", 200, &args, &err), 0);
	if (run(buf_str(&args), got, &err) < 0) {
		assert_int_equal(err.kind, ERR_CONFIG);
		assert_int_equal(got->len, 0);
		buf_printf(got, "%s\n", err.msg);
	}
}

static void every_case_becomes_what_is_written_down(void **state)
{
	(void)state;
	golden_run_all("tests/golden/render", run_case);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_case_becomes_what_is_written_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

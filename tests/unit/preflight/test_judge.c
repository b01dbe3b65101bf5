#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../slow.h"
#include "preflight/preflight.h"
#include "remote/local.h"

/* A dry run of --install has the release of a kubeadm that the node does not have yet. */
static void a_missing_kubeadm_is_no_judge(void **state)
{
	const struct preflight_judge j = { remote_local(), "no-such-kubeadm", "v1.34.0", NULL, false, true };
	auto_kubeadm_report struct kubeadm_report report = { 0 };
	auto_buf struct buf text = BUF_INIT;
	auto_err struct err err = ERR_INIT;
	auto_free char *why_not = NULL;

	(void)state;
	j.remote->root = REMOTE_ROOT_NONE;
	buf_puts(&text, "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n");
	kubeadm_validate("k.yaml", text.data, text.len, &report);
	assert_int_equal(preflight_judge(&j, &text, &report, &why_not, &err), 0);
	assert_string_equal(why_not, "it is not installed");
	assert_int_equal(report.errors, 0);
	remote_close(j.remote);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(a_missing_kubeadm_is_no_judge) };

	return cmocka_run_group_tests(tests, NULL, NULL);
}

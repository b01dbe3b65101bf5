/*
 * Every folder of tests/golden/kubeadm: what becomes of the file in.  The file args has
 * "migrate API".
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

static int migrate(const struct kubeadm_config *c, const char *to, struct buf *out, struct err *err)
{
	auto_strs struct strs notices = STRS_INIT;
	auto_buf struct buf text = BUF_INIT;
	enum kubeadm_api api = KUBEADM_V1BETA1;

	while (strcmp(kubeadm_api_name(api), to))
		api++;
	if (kubeadm_migrate(c, api, NULL, &text, &notices, err) < 0)
		return -1;
	for (size_t i = 0; i < notices.n; i++)
		buf_printf(out, "notice: %s\n", notices.v[i]);
	buf_puts(out, buf_str(&text));
	return 0;
}

static int run(const char *args, struct buf *out, struct err *err)
{
	auto_kubeadm struct kubeadm_config *c = NULL;
	auto_buf struct buf text = BUF_INIT;
	char api[32];

	assert_int_equal(sscanf(args, "migrate %31s", api), 1);
	assert_int_equal(file_read("in", 1 << 16, &text, err), 0);
	c = kubeadm_load("in", buf_str(&text), text.len, err);
	return c ? migrate(c, api, out, err) : -1;
}

static void run_case(struct buf *got)
{
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf args = BUF_INIT;

	assert_int_equal(file_read("args", 100, &args, &err), 0);
	if (run(buf_str(&args), got, &err) < 0) {
		assert_int_equal(err.kind, ERR_CONFIG);
		assert_int_equal(got->len, 0);
		buf_printf(got, "%s\n", err.msg);
	}
}

static void every_case_becomes_what_is_written_down(void **state)
{
	(void)state;
	golden_run_all("tests/golden/kubeadm", run_case);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_case_becomes_what_is_written_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

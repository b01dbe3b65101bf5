/* Passes any bytes to the parsers of 'hactl config validate'. They must accept them or return a
 * message that is safe to print. */
#include <assert.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "inventory/inventory.h"
#include "kubeadm/report.h"

#define MESSAGE_MAX 4000

static void check_message(const struct err *err)
{
	assert(err->kind == ERR_CONFIG && err->msg && *err->msg && strlen(err->msg) < MESSAGE_MAX);
	for (const char *s = err->msg; *s; s++)
		assert((unsigned char)*s >= 0x20 || *s == '\n');
}

static void as_kubeadm(const char *text, size_t len)
{
	auto_err struct err err = ERR_INIT;
	auto_kubeadm struct kubeadm_config *c = kubeadm_load("f", text, len, &err);

	auto_kubeadm_report struct kubeadm_report report = { .is_completed = len % 2 };
	auto_free char *said = strndup(text, len);

	if (!c)
		check_message(&err);
	kubeadm_validate("f", text, len, &report);
	assert(c || report.n);
	if (report.config)
		kubeadm_add_verdict(&report, "v1.34.3", said, KUBEADM_REFUSED);
	for (size_t i = 0; i < report.n; i++)
		check_message(&(struct err){ .kind = ERR_CONFIG, .msg = report.v[i].text });
}

static void as_inventory(const char *text, size_t len)
{
	auto_err struct err err = ERR_INIT;
	auto_inventory struct inventory inv = { 0 };
	auto_close int fd = memfd_create("validate", MFD_CLOEXEC);
	auto_free char *path = NULL;

	if (fd < 0 || write(fd, text, len) != (ssize_t)len || asprintf(&path, "/proc/self/fd/%d", fd) < 0)
		abort();
	if (inventory_load(path, &inv, &err) < 0)
		check_message(&err);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	as_kubeadm((const char *)data, len);
	as_inventory((const char *)data, len);
	return 0;
}

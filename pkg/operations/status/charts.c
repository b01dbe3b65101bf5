/* Finds the certificates of charts that end soon. Only 'hactl apply' renews them. */
#include <string.h>

#include "kube/object.h"
#include "pki/sign.h"
#include "status/work.h"

#define SECRETS "/api/v1/secrets?limit=100&labelSelector=app.kubernetes.io%2Fmanaged-by%3DHelm"

static bool is_of_chart(const struct inventory *inv, const json_t *secret)
{
	const char *release = kube_text(json_find(secret, "metadata.annotations"),
					"meta.helm.sh/release-name");

	for (const struct inv_addon *a = inv->addons; a < inv->addons + inv->naddons; a++)
		if (a->chart && !strcmp(a->name, release))
			return true;
	return false;
}

static int check_secret(void *status, const json_t *secret, struct err *)
{
	const struct status *st = status;
	const char *text = kube_text(json_find(secret, "data"), "tls.crt");
	auto_free char *what = buf_text("the certificate in the Secret %.63s/%.253s",
					json_find_text(secret, "metadata.namespace"),
					json_find_text(secret, "metadata.name"));
	auto_err struct err ignored = ERR_INIT;
	auto_buf struct buf pem = BUF_INIT;
	struct pki_block b;

	if (is_of_chart(st->inv, secret) &&
	    pki_base64_decode(text, strlen(text), &pem, &ignored) == 0 &&
	    pki_describe(&pem, &b, 1) && b.expires)
		status_report_ending(
			st, &st->run->all, what, b.expires,
			"run 'hactl apply'; if the chart's values have this certificate, "
			"replace it there first");
	return 0;
}

int status_check_charts(struct status_work *w, struct err *err)
{
	const struct inventory *inv = w->st->inv;

	for (const struct inv_addon *a = inv->addons; a < inv->addons + inv->naddons; a++)
		if (a->chart)
			return kube_each(w->api, SECRETS, check_secret, w->st, err);
	return 0;
}

/* How long a guest's certificates last. Their keys lie beside the CA's, so a short life protects
 * nothing. */
#include <inttypes.h>
#include <string.h>
#include <time.h>

#include "cluster/certs.h"
#include "hosted/parts.h"
#include "kubeadm/given.h"
#include "pki/sign.h"

#define PKI "/etc/kubernetes/pki/"
#define MARGIN_S 60  /* so that the CA is the first to end */
#define SLACK_S 3600 /* for clocks that differ */

bool hosted_has_own_period(const struct hosted *g)
{
	if (g->run == g->hosts || g->run->file_ignored)
		return *hosted_text(g, HOSTED_OWN_PERIOD);
	return kubeadm_read_given(g->run->documents).certificate_period;
}

/* Each record has kubeadm's default, also if the operator's file lacks it. */
static bool follows_ca(const struct hosted *g, const json_t *settings)
{
	return plane_is_default(settings, HOSTED_PERIOD) && !hosted_has_own_period(g);
}

/* Returns 0 if kubeadm has yet to make it. */
static int64_t find_end_of_ca(const struct hosted *g)
{
	const struct facts_cert *ca = facts_cert(&g->certs, "ca.crt");
	auto_json json_t *files = hosted_files(g);
	const char *given = kube_text(files, PKI "ca.crt");
	auto_err struct err ignored = ERR_INIT;
	auto_buf struct buf pem = BUF_INIT;
	int64_t end;

	if (ca)
		return ca->expires;
	if (pki_base64_decode(given, strlen(given), &pem, &ignored) < 0 ||
	    pki_expiry("ca.crt", buf_str(&pem), pem.len, &end, &ignored) < 0)
		return 0;
	return end;
}

void hosted_set_period(const struct hosted *g, json_t *settings)
{
	int64_t now = time(nullptr) + g->hosts->now->seed->facts.clock_early_ms / 1000;
	int64_t end = find_end_of_ca(g);
	auto_json json_t *all = hosted_complete(settings);

	if (!follows_ca(g, settings))
		return;
	if (!end)
		json_object_set(settings, HOSTED_PERIOD,
				json_object_get(all, "caCertificateValidityPeriod"));
	else if (end > now)
		json_object_set_new(settings, HOSTED_PERIOD,
				    json_sprintf("%" PRId64 "s", end - now + MARGIN_S));
}

bool hosted_ends_before_ca(const struct hosted *g, const struct facts_cert *c)
{
	return !certs_is_ca(c) && c->expires + SLACK_S < find_end_of_ca(g);
}

/* kubeadm keeps a certificate that the operator's files have. */
static bool can_extend(const struct hosted *g, const struct facts_cert *c)
{
	auto_json json_t *files = hosted_files(g), *keys = hosted_unpack(g->objects[HOSTED_KEYS]);
	auto_free char *path = buf_text(strstr(c->name, ".conf") ? "/etc/kubernetes/%s" : PKI "%s",
					c->name);

	return json_object_get(keys, PKI "ca.key") && !json_object_get(files, path);
}

static bool is_early(const struct hosted *g, const struct facts_cert *c)
{
	return certs_is_early(&g->run->all, c) && can_extend(g, c);
}

bool hosted_has_early(const struct hosted *g)
{
	for (const struct facts_cert *c = g->certs.certs; c < g->certs.certs + g->certs.ncerts; c++)
		if (is_early(g, c))
			return true;
	return false;
}

static int sign_ca(const struct hosted *g, const struct facts_cert *c, json_t *keys,
		   struct err *err)
{
	auto_free char *path = buf_text(PKI "%s", c->name),
		       *key = buf_text("pki/%.*skey", (int)strlen(c->name) - 3, c->name);
	const struct pki_order order = { .earlier = &c->pem,
					 .keeps_key = true,
					 .begins = time(nullptr) - SLACK_S,
					 .expires = c->expires };
	auto_pair struct pki_pair ca = {}, made = {};
	auto_buf struct buf coded = BUF_INIT;

	buf_puts(&ca.pub, buf_str(&c->pem));
	hosted_read_key(g, key, &ca.key);
	if (pki_reissue(&ca, &order, &made, err) < 0)
		return err_wrap(err, "%s", c->name);
	pki_base64_encode(made.pub.data, made.pub.len, &coded);
	return json_object_set_new(keys, path, json_string(coded.data));
}

int hosted_sign_early_cas(const struct hosted *g, json_t *keys, struct err *err)
{
	for (const struct facts_cert *c = g->certs.certs; c < g->certs.certs + g->certs.ncerts; c++)
		if (certs_is_ca(c) && is_early(g, c) && pki_signed_by(&c->pem, &c->pem) &&
		    sign_ca(g, c, keys, err) < 0)
			return -1;
	return 0;
}

const struct facts_cert *hosted_find_short_lived(const struct hosted *g)
{
	auto_json json_t *settings = hosted_settings(g);
	const struct facts_cert *first = nullptr;

	for (size_t i = 0; i < g->certs.ncerts && follows_ca(g, settings); i++) {
		const struct facts_cert *c = &g->certs.certs[i];

		if (hosted_ends_before_ca(g, c) && can_extend(g, c) &&
		    (!first || c->expires < first->expires))
			first = c;
	}
	return first;
}

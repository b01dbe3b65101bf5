/* Renews the certificates of a hosted control plane. */
#include <time.h>

#include "cluster/certs.h"
#include "cluster/clock.h"
#include "hosted/hosted.h"
#include "renew/renew.h"
#include "round/round.h"

#define DAY 86400

static bool ends_soon(const struct run *r, const struct facts_cert *c)
{
	return c->expires <= time(NULL) + (int64_t)r->opt.renew_days * DAY;
}

static bool is_due(const struct run *r)
{
	const struct facts *f = &r->hosted->certs;

	for (const struct facts_cert *c = f->certs; c < f->certs + f->ncerts; c++)
		if (hosted_ends_before_ca(r->hosted, c) && ends_soon(r, c))
			return true;
	return r->opt.renew_all || hosted_has_early(r->hosted) ||
	       hosted_find_short_lived(r->hosted);
}

void renew_check_hosted_cas(struct run *r)
{
	const struct facts *f = &r->hosted->certs;
	char date[CLOCK_TEXT];

	for (const struct facts_cert *c = f->certs; c < f->certs + f->ncerts; c++)
		if (certs_is_ca(c) && ends_soon(r, c))
			PROBLEM(&r->all, "hosted-ca-ends",
				"the CA %s expires on %.10s, and hactl cannot extend it\n"
				"move the workloads to a new hosted cluster",
				c->name, clock_date(c->expires, date));
}

static int change(struct run *r, bool renews, struct err *err)
{
	auto_json json_t *settings = hosted_settings(r->hosted);
	const struct hosted_wish wish = { .settings = settings, .renews = renews };
	bool is_broken = false, served = !hosted_is_down(r->hosted);

	/* a restart with the same settings harms less than a certificate that expires */
	r->opt.allows_outage |= r->hosts->n < 3;
	if (hosted_change(r->hosted, &wish, &is_broken, err) == 0)
		return 0;
	if (is_broken && served && renews)
		hosted_take_back(r->hosted);
	return -1;
}

static int renew(struct node *all, struct err *err)
{
	return change(all->run, true, err);
}

static int check_pods(struct node *all, struct err *err)
{
	int is_outdated = hosted_is_outdated(all->run->hosted, err);

	if (is_outdated < 0)
		return -1;
	return run_done_if(!is_outdated && !hosted_is_unproven(all->run->hosted),
			   "a replica runs with earlier certificates, or has not passed the proof");
}

static int finish(struct node *all, struct err *err)
{
	return change(all->run, false, err);
}

STEP(renew_all, .name = "renew-certs", .doing = "renewing the control plane's certificates",
     .action = "renew the control plane's certificates",
     .done = "renewed the control plane's certificates", .apply = renew);
STEP(finish_all, .name = "hosted-roll", .doing = "restarting the control plane",
     .action = "restart the control plane", .done = "restarted the control plane",
     .check = check_pods, .apply = finish);

int renew_hosted(struct run *r, struct err *err)
{
	if (hosted_open(r, err) < 0)
		return -1;
	if (!hosted_exists(r->hosted))
		return 0;
	if (hosted_has_early(r->hosted) && cluster_need_same_clocks(r, err) < 0)
		return -1;
	return is_due(r) ? renew_all(&r->all, err) : finish_all(&r->all, err);
}

#include "round/service.h"

#include "cluster/api.h"
#include "kube/object.h"

#define SERVICE "/api/v1/namespaces/default/services/kubernetes"
#define RETURN_MS 75000 /* client-go's longest pause is 60 s */

static bool reaches(const struct node *n, const char *address)
{
	auto_err struct err ignored = ERR_INIT;

	return n->remote && !n->lost && cluster_knock(n, address, 443, &ignored) > 0;
}

static bool restarts_server(const struct node *n)
{
	return n->target && n->inv->control_plane;
}

void round_note_service(struct run *r, struct round_service *s)
{
	auto_err struct err ignored = ERR_INIT;

	if (r->inv->ncontrol_plane > 2 || !run_any(r, restarts_server) || !r->now->api)
		return;
	auto_json json_t *service = kube_get(r->now->api, SERVICE, &ignored);
	const char *address = json_find_text(service, "spec.clusterIP");

	if (!*address)
		return;
	s->address = strs_copy(address);
	s->reached = MUST(calloc(r->n, sizeof(*s->reached)));
	for (size_t i = 0; i < r->n; i++)
		s->reached[i] = reaches(&r->nodes[i], address);
}

static int look(struct node *all, struct err *err)
{
	const struct round_service *s = all->ctx;
	struct run *r = all->run;
	struct clock_poll poll = run_poll(r, RETURN_MS, 1000);

	for (size_t i = 0; i < r->n; i++) {
		bool lacks;

		while ((lacks = s->reached[i] && !reaches(&r->nodes[i], s->address)) &&
		       run_pause(r, &poll))
			run_saw("%s cannot connect to %s", r->nodes[i].name, s->address);
		if (run_stopped(r))
			return err_set(err, ERR_INTERRUPTED, "interrupted");
		if (lacks)
			run_warn(&r->nodes[i], "cannot connect to the Service kubernetes yet; run "
					       "'hactl status'");
	}
	return 0;
}

int round_await_service(struct run *r, const struct round_service *s, struct err *err)
{
	static const struct step step = {
		.name = "service",
		.doing = "waiting for kube-proxy",
		.check = look,
	};

	return s->address ? run_step_with(&r->all, &step, (void *)s, err) : 0;
}

void round_service_release(struct round_service *s)
{
	free(s->address);
	free(s->reached);
}

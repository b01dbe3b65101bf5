/* The recipe of --install: surveys all nodes, checks their sources, and only then changes them. */
#include <string.h>

#include "kit/kit.h"
#include "machine/parts.h"
#include "machine/pull.h"
#include "preflight/preflight.h"
#include "run/connect.h"

static bool is_connected(const struct node *n)
{
	return n->remote;
}

static bool is_target(const struct node *n)
{
	return n->remote && n->target;
}

static bool lacks_packages(const struct node *n)
{
	return is_target(n) && (n->machine->names.n || n->machine->extras.n);
}

static int look_system(struct node *n, struct err *err)
{
	return node_facts(n, err) < 0 ? -1 : machine_survey(n->machine, err);
}

STEP(survey, .name = "survey", .doing = "checking what the node lacks", .check = look_system);

/* ---- the version ---- */

static int look_version(struct node *n, struct err *err)
{
	return machine_choose_version(n->machine, err);
}

STEP(choose_version, .name = "version", .doing = "choosing the version of Kubernetes",
     .check = look_version);

static void plan_all(struct run *r, const char *version)
{
	for (struct node *n = r->nodes; n < run_end(r); n++)
		if (is_target(n)) {
			bool is_pinned = machine_is_known(n->machine) ||
					 machine_is(n->machine, "own_source");

			free(n->machine->version);
			n->machine->version = version && is_pinned ? strs_copy(version) : NULL;
			machine_plan(n->machine, version);
		}
}

/* Without it, the same files may build another release later, also after the loss of all nodes. */
static void tell_pin(struct run *r, const char *version)
{
	if (version && !r->now->api && !r->hosts && !strchr(machine_given_version(r) ?: "", '.'))
		run_note(&r->all,
			 "chose Kubernetes %s; to pin it, add 'kubernetesVersion: %s' to %s",
			 version, version, r->inv->path);
}

/* The first node that needs Kubernetes' packages finds the version for all. */
static int plan(struct run *r, struct err *err)
{
	auto_free char *version = machine_wanted_version(r);

	if (r->kit && machine_check_kit_version(r, version, err) < 0)
		return -1;
	plan_all(r, version);
	for (struct node *n = r->nodes; n < run_end(r); n++)
		if (is_target(n))
			machine_add_problems(n->machine);
	if (problem_count(r))
		return problem_stop(r, err);
	for (struct node *n = r->nodes; n < run_end(r); n++)
		if (is_target(n) && n->machine->names.n && machine_is_known(n->machine)) {
			if (choose_version(n, err) < 0)
				return -1;
			free(version);
			version = TAKE(n->machine->version);
			plan_all(r, version);
			tell_pin(r, version);
			break;
		}
	return 0;
}

/* ---- the sources ---- */

static int look_sources(struct node *n, struct err *err)
{
	return n->run->kit ? machine_check_kit(n->machine, err) :
			     machine_check_sources(n->machine, err);
}

static bool needs_sources(const struct node *n)
{
	return n->run->kit ? is_target(n) : lacks_packages(n);
}

STEP(check_sources, .name = "sources", .doing = "checking the sources of packages",
     .check = look_sources);

/* ---- the changes ---- */

static int check_packages(struct node *n, struct err *err)
{
	struct machine *m = n->machine;

	if (n->stale && look_system(n, err) < 0)
		return -1;
	machine_plan(m, m->version);
	auto_free char *names = strs_join(&m->names, " "), *extras = strs_join(&m->extras, " ");

	for (int i = 0; i < MACHINE_SOURCES && (*names || *extras); i++)
		if (m->sources[i].url)
			run_todo(n, "would add the source %s", m->sources[i].url);
	if (*names)
		run_todo(n, "would install %s%s%s", names, m->version ? " of " : "",
			 m->version ? m->version : "");
	if (*extras)
		run_todo(n, "would install %s", extras);
	return !*names && !*extras;
}

static int apply_packages(struct node *n, struct err *err)
{
	return machine_install(n->machine, true, err) < 0 ?
		       err_wrap(err, "cannot install packages") :
		       0;
}

STEP(install, .name = "install", .doing = "installing packages", .action = "install packages",
     .done = "installed packages", .check = check_packages, .apply = apply_packages);

static int provide(struct node *n, struct err *err)
{
	if (n->target && machine_update_logins(n, err) < 0)
		return -1;
	if (n->target && (install(n, err) < 0 || machine_configure(n, err) < 0))
		return -1;
	if (machine_begin_pull(n, err) < 0)
		return -1;
	if (n->target && machine_renew_key(n, err) < 0)
		return -1;
	if (machine_open_firewall(n, err) < 0 || node_facts_again(n, err) < 0)
		return -1;
	return n->target ? kit_import_images(n, n->run->kit, err) : 0;
}

/* A new kubelet is configured by the cluster or, if there is none, by the kubeadm file. */
static bool allows_swap(struct run *r)
{
	auto_buf struct buf settings = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;

	return r->kubeadm.swap || preflight_ignores(r, "Swap") ||
	       (r->now->api && cluster_read_kubelets(r, NULL, &settings, &ignored) > 0 &&
		strstr(buf_str(&settings), "failSwapOn: false"));
}

static void predict_all(struct run *r)
{
	for (struct node *n = r->nodes; n < run_end(r); n++)
		if (is_target(n))
			machine_predict(n->machine);
}

/* Finds what would stop the run after the installation. */
static int check_early(struct run *r, struct err *err)
{
	bool installs = false;
	int rc;

	for (struct node *n = r->nodes; n < run_end(r); n++)
		installs |= lacks_packages(n);
	if (!installs)
		return 0;
	predict_all(r);
	rc = preflight_check_early(r, err);
	for (struct node *n = r->nodes; n < run_end(r); n++)
		n->stale |= is_target(n);
	return rc;
}

static int prepare(struct run *r, struct err *err)
{
	bool keeps_swap = allows_swap(r);

	if (run_each_machine(r, is_target, 0, survey, err) < 0)
		return -1;
	for (struct node *n = r->nodes; n < run_end(r); n++)
		n->machine->turns_swap_off = is_target(n) && !keeps_swap &&
					     !machine_has_joined(n) &&
					     !machine_is(n->machine, "container");
	if (plan(r, err) < 0 || run_each_machine(r, needs_sources, 0, check_sources, err) < 0)
		return -1;
	if (machine_test_disks(r, err) < 0 || run_live(r, check_early, err) < 0 ||
	    run_each_machine(r, is_connected, 0, provide, err) < 0)
		return -1;
	if (r->would_change)
		predict_all(r);
	return 0;
}

/* Facts that were read during the steps lack the VIP. */
static int ask_for_vip(struct run *r, struct err *err)
{
	bool lacks_answer = false;

	for (struct node *n = r->nodes; n < run_end(r); n++)
		if (run_has_vip(r) && node_is_seen(n) && !*n->facts.vip_answers)
			lacks_answer = n->stale = true;
	return lacks_answer ? node_facts_all(r, err) : 0;
}

int machine_prepare(struct run *r, struct err *err)
{
	auto_free struct machine *all = MUST(calloc(r->n + r->netcd + 1, sizeof(*all)));
	int rc;

	if (!r->opt.install)
		return 0;
	run_phase(r, "install");
	for (struct node *n = r->nodes; n < run_end(r); n++) {
		const char *second = node_is_seen(n) ? preflight_second_address(n, n->address) :
						       NULL;

		n->machine = &all[n - r->nodes];
		*n->machine = (struct machine){ .node = n,
						.second = second ? strs_copy(second) : NULL };
	}
	rc = prepare(r, err);
	for (size_t i = 0; i < r->n + r->netcd; i++)
		machine_release(TAKE(r->nodes[i].machine));
	if (rc < 0)
		return -1;
	return run_live(r, ask_for_vip, err);
}

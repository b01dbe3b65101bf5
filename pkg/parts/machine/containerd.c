#include "machine/containerd.h"

#include <stdio.h>
#include <string.h>

#include "kit/kit.h"
#include "kubeadm/releases.h"
#include "machine/parts.h"

#define DOCKERS "containerd.io" /* has runc, too */

struct offer {
	char name[16], version[80];
};

/* Adds to the survey. */
static int survey_with(struct machine *m, const struct machine_script *script, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (machine_run(m->node, script, &res, err) < 0)
		return -1;
	for (char *rest = res.out.data, *line; (line = strsep(&rest, "\n"));)
		strs_add(&m->survey, line);
	return 0;
}

static int ask(struct machine *m, const char *how, struct err *err)
{
	auto_buf struct buf files = BUF_INIT;

	if (m->node->run->kit)
		machine_list_kit(m->node->run->kit, &files);
	const struct remote_var vars[] = {
		{ "url", m->sources[MACHINE_CONTAINERD].url ?: "" },
		{ "key", buf_str(&m->sources[MACHINE_CONTAINERD].key) },
		{ "files", buf_str(&files) },
		{ NULL, NULL },
	};
	const struct machine_script script = { "containerd-survey.sh", how, vars, true };

	return survey_with(m, &script, err);
}

static bool read_offer(const char *line, struct offer *o)
{
	return sscanf(line, "newer=%15[a-z.] %79[0-9A-Za-z.:~+_^-]", o->name, o->version) == 2;
}

static const char *without_epoch(const char *version)
{
	return strchr(version, ':') ? strchr(version, ':') + 1 : version;
}

static bool fits(const struct machine *m)
{
	return releases_fits_containerd(m->version, machine_fact(m, "runtime"));
}

static bool has_package(const struct machine *m, const char *name)
{
	return !strcmp(name, machine_fact(m, "runtime_package"));
}

static bool is_dockers_next(const struct machine *m, const char *from, const struct offer *o)
{
	const char *to = without_epoch(o->version);

	return !strcmp(o->name, DOCKERS) && releases_fits_containerd(m->version, to) &&
	       releases_is_next_containerd(m->version, from, to);
}

/* Returns 0 for what the node must not get. One that fits gets only patch releases of its package,
 * unless it advances with Docker, or a kit leaves no choice. */
static int rank(const struct machine *m, const struct offer *o)
{
	const char *has = machine_fact(m, "runtime"), *next = without_epoch(o->version);
	int step = releases_rank_containerd(has, next);
	bool stays = fits(m) && !m->node->run->kit;

	if (machine_is(m, "advances"))
		return is_dockers_next(m, has, o);
	if (!step || !strcmp(o->name, "runc") || !releases_fits_containerd(m->version, next))
		return 0;
	if (has_package(m, o->name))
		return stays && step != RELEASES_PATCH ? 0 : RELEASES_PATCH + step;
	if (stays || releases_rank_containerd(next, has))
		return 0;
	return step == RELEASES_PATCH ? RELEASES_LATER : step;
}

/* Its name is empty if there is none. */
static struct offer best_containerd(const struct machine *m)
{
	struct offer best = { "", "" }, o;
	int most = 1;

	for (size_t i = 0; i < m->survey.n; i++)
		if (read_offer(m->survey.v[i], &o) && rank(m, &o) >= most) {
			most = rank(m, &o);
			best = o;
		}
	return best;
}

static struct offer newest_of(const struct machine *m, const char *package)
{
	struct offer newest = { "", "" }, o;

	for (size_t i = 0; i < m->survey.n; i++)
		if (read_offer(m->survey.v[i], &o) && !strcmp(o.name, package))
			newest = o;
	return newest;
}

static bool lacks_fit(const struct machine *m)
{
	return !fits(m) && !*best_containerd(m).name;
}

/* apt refuses a second source with the address of the user's own. */
static bool needs_dockers_source(const struct machine *m)
{
	if (!machine_is_known(m) || machine_is(m, "offers_" DOCKERS))
		return false;
	return has_package(m, DOCKERS) ? machine_is(m, "runtime_is_ours") : lacks_fit(m);
}

static int read_sources(struct machine *m, struct err *err)
{
	auto_free char *offers = buf_text("offers_%s", machine_fact(m, "runtime_package"));

	if (ask(m, "own", err) < 0)
		return -1;
	if (machine_is(m, "unread"))
		run_warn(m->node, "cannot read all sources of packages: %s",
			 machine_fact(m, "unread"));
	if (needs_dockers_source(m)) {
		if (machine_open_containerd(m, m->version, err) < 0)
			return -1;
		return ask(m, "docker", err);
	}
	if (!fits(m) || machine_is(m, offers))
		return 0;
	return err_set(err, ERR_FAILED,
		       "its package sources have no %s; repair them, or use --from",
		       machine_fact(m, "runtime_package"));
}

static void put_first(struct strs *lines, struct strs *survey)
{
	strs_add_all(lines, survey);
	strs_release(survey);
	*survey = *lines;
}

/* Sets extras, and adds the plan to the survey, where it hides an earlier one. */
static void choose(struct machine *m)
{
	const struct offer next = best_containerd(m), runc = newest_of(m, "runc");
	const char *has = machine_fact(m, "runtime"), *package = machine_fact(m, "runtime_package");
	const char *version = *next.name ? without_epoch(next.version) : has;
	bool is_apt = !strcmp(machine_fact(m, "manager"), "apt");
	bool switches = *next.name && !has_package(m, next.name);
	auto_buf struct buf text = BUF_INIT;
	struct strs plan = STRS_INIT;

	strs_release(&m->extras);
	if (*next.name) {
		strs_printf(&m->extras, "%s%c%s", next.name, is_apt ? '=' : '-', next.version);
		buf_printf(&text, "%s %s to %s %s", package, has, next.name, next.version);
	}
	if (switches && is_apt)
		strs_printf(&m->extras, "%s-%s", package, machine_is(m, "runc") ? " runc-" : "");
	if (!switches && *runc.name && machine_is(m, "runc")) {
		strs_printf(&m->extras, "runc%c%s", is_apt ? '=' : '-', runc.version);
		buf_printf(&text, "%srunc %s to %s", text.len ? ", and " : "",
			   machine_fact(m, "runc"), runc.version);
	}
	strs_printf(&plan, "next_package=%s", *next.name ? next.name : package);
	strs_printf(&plan, "next=%.*s", (int)strspn(version, "0123456789."), version);
	strs_printf(&plan, "plan=%s", buf_str(&text));
	put_first(&plan, &m->survey);
}

static int find_packages(struct machine *m, struct err *err)
{
	const struct kit *k = m->node->run->kit;

	if ((k ? ask(m, "kit", err) : read_sources(m, err)) < 0)
		return -1;
	if (lacks_fit(m))
		return err_set(err, ERR_FAILED, "found no containerd for Kubernetes %s in %s; %s",
			       m->version, k ? k->dir : "its package sources",
			       k ? "run 'hactl download' again" : "update them");
	choose(m);
	return k ? machine_check_kit_extras(m, err) : 0;
}

static void tell_left(const struct machine *m, const char *why)
{
	auto_free char *old = buf_text(", which is too old for Kubernetes %s", m->version);

	run_warn(m->node, "keeps containerd%s%s%s: %s", machine_is(m, "runtime") ? " " : "",
		 machine_fact(m, "runtime"), fits(m) || !machine_is(m, "runtime") ? "" : old, why);
}

/* Kubernetes still starts with an old containerd, so the lack of a new one does not stop its
 * upgrade. */
static int follow(struct machine *m, struct err *err)
{
	if (find_packages(m, err) == 0)
		return 0;
	if (err->kind != ERR_FAILED)
		return -1;
	tell_left(m, err->msg);
	err_clear(err);
	strs_release(&m->extras);
	return 0;
}

int machine_plan_containerd(struct node *n, const char *version, bool is_asked, struct err *err)
{
	struct machine *m = MUST(calloc(1, sizeof(*m)));

	machine_drop_plan(n);
	*m = (struct machine){ .node = n, .version = strs_copy(version) };
	n->machine = m;
	if (machine_survey(m, err) < 0 || ask(m, "installed", err) < 0)
		return -1;
	if (!is_asked && fits(m))
		return 0;
	if (!machine_is(m, "runtime_package"))
		tell_left(m, "it is not from the package containerd or " DOCKERS
			     " of apt or dnf; upgrade it yourself");
	else if (is_asked)
		return find_packages(m, err);
	else if (machine_is(m, "runtime_is_ours"))
		return follow(m, err);
	else
		tell_left(m, "hactl did not install it; use --runtime to upgrade it");
	return 0;
}

const char *machine_containerd_plan(const struct node *n)
{
	return n->machine && n->machine->extras.n ? machine_fact(n->machine, "plan") : NULL;
}

bool machine_containerd_fits(const struct node *n, const char *version)
{
	return releases_fits_containerd(version, machine_fact(n->machine, "runtime"));
}

bool machine_has_unread_source(const struct node *n)
{
	return n->machine && machine_is(n->machine, "unread");
}

void machine_drop_plan(struct node *n)
{
	if (n->machine)
		machine_release(n->machine);
	free(TAKE(n->machine));
}

/* ---- Docker, which publishes patches only for its newest minor release ---- */

static bool is_later_minor(const char *from, const char *to)
{
	int step = releases_rank_containerd(from, to);

	return step && step != RELEASES_PATCH;
}

static bool has_next_step(const struct machine *m, const char *from)
{
	struct offer o;

	for (size_t i = 0; i < m->survey.n; i++)
		if (read_offer(m->survey.v[i], &o) && is_dockers_next(m, from, &o))
			return true;
	return false;
}

static bool can_advance(const struct machine *m)
{
	return m && has_package(m, DOCKERS) && fits(m) &&
	       has_next_step(m, machine_fact(m, "runtime"));
}

/* So that a run that continues does not take the finished nodes a second step. */
static bool is_ahead(const struct machine *m)
{
	const struct run *r = m->node->run;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if ((can_advance(n->machine) || machine_gets_later_containerd(n)) &&
		    is_later_minor(machine_fact(n->machine, "runtime"), machine_fact(m, "runtime")))
			return true;
	return false;
}

static void warn_if_behind(const struct machine *m)
{
	const struct offer newest = newest_of(m, DOCKERS);
	const char *next = machine_fact(m, "next"), *last = without_epoch(newest.version);

	if (!strcmp(machine_fact(m, "next_package"), DOCKERS) && is_later_minor(next, last))
		run_warn(m->node,
			 DOCKERS
			 " %s gets no more patches, because its source has moved on to %.*s; %s",
			 next, (int)strspn(last, "0123456789."), last,
			 has_next_step(m, next) ?
				 "run 'hactl upgrade --runtime' after this upgrade" :
				 "use --from, or upgrade it yourself, as that source has no "
				 "supported next step");
}

void machine_follow_docker(struct run *r, bool advances)
{
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		if (advances && can_advance(n->machine) && !is_ahead(n->machine)) {
			strs_add(&n->machine->survey, "advances=yes");
			choose(n->machine);
		}
		if (n->machine)
			warn_if_behind(n->machine);
	}
}

/* ---- the settings ---- */

bool machine_gets_later_containerd(const struct node *n)
{
	return machine_containerd_plan(n) &&
	       releases_rank_containerd(machine_fact(n->machine, "runtime"),
					machine_fact(n->machine, "next")) != RELEASES_PATCH;
}

int machine_send_containerd(struct node *n, struct err *err)
{
	strs_add(&n->machine->survey, "sent=yes");
	return machine_send_packages(n->machine, err);
}

static const char *source_of_next(const struct machine *m)
{
	if (m->node->run->kit)
		return machine_is(m, "sent") ? "kit" : "unsent";
	if (m->sources[MACHINE_CONTAINERD].url && !strcmp(machine_fact(m, "next_package"), DOCKERS))
		return "docker";
	return "own";
}

static int judge_settings(const struct machine *m, struct err *err)
{
	const char *next = machine_fact(m, "next"), *config = machine_fact(m, "config"),
		   *lost = machine_fact(m, "lost");

	if (*lost)
		return err_set(err, ERR_FAILED,
			       "containerd %s would ignore these settings of %s: %s; %sdelete them "
			       "on the node, and run the same command again",
			       next, config, lost,
			       strstr(lost, ".tls.") ?
				       "put those for TLS into "
				       "/etc/containerd/certs.d/REGISTRY/hosts.toml, set "
				       "registry.config_path to /etc/containerd/certs.d, " :
				       "");
	if (machine_is(m, "unloadable"))
		return err_set(err, ERR_FAILED,
			       "containerd %s cannot load %s: %s; correct that on the node, and "
			       "run the same command again",
			       next, config, machine_fact(m, "unloadable"));
	if (machine_is(m, "untried"))
		run_note(m->node,
			 "cannot try containerd %s yet, so some of its settings are checked only "
			 "during the upgrade",
			 next);
	return 0;
}

int machine_try_containerd(struct node *n, struct err *err)
{
	struct machine *m = n->machine;
	const struct remote_var vars[] = {
		{ "spec", m->extras.v[0] },
		{ "version", machine_fact(m, "next") },
		{ "url", m->sources[MACHINE_CONTAINERD].url ?: "" },
		{ "key", buf_str(&m->sources[MACHINE_CONTAINERD].key) },
		{ "kit", MACHINE_KIT },
		{ NULL, NULL },
	};
	const struct machine_script script = { "containerd-try.sh", source_of_next(m), vars, true };

	return survey_with(m, &script, err) < 0 ? -1 : judge_settings(m, err);
}

/* ---- the change ---- */

static int run_job(const struct machine *m, const char *how, struct err *err)
{
	struct node *n = m->node;
	const char *socket = n->facts.cri_socket ?: "";
	auto_free char *specs = strs_join(&m->extras, " ");
	const struct remote_var vars[] = {
		{ "specs", specs },
		{ "package", machine_fact(m, "next_package") },
		{ "version", machine_fact(m, "next") },
		{ "url", m->sources[MACHINE_CONTAINERD].url ?: "" },
		{ "key", buf_str(&m->sources[MACHINE_CONTAINERD].key) },
		{ "kit", n->run->kit ? MACHINE_KIT : "" },
		{ "socket",
		  strstr(socket, "containerd") ? socket : "/run/containerd/containerd.sock" },
		{ NULL, NULL },
	};

	n->stale = true;
	return machine_run_job(n,
			       &(struct machine_script){ "containerd-upgrade.sh", how, vars, true },
			       err);
}

int machine_upgrade_containerd(struct node *n, struct err *err)
{
	if (n->run->kit && machine_send_packages(n->machine, err) < 0)
		return -1;
	run_progress(n, "upgrade-runtime", "installing and checking the packages");
	return run_job(n->machine, "upgrade", err);
}

int machine_read_containerd_stage(struct node *n, struct buf *started, struct err *err)
{
	/* See settle in containerd-upgrade.sh. runtime.tmp is from a job that has only begun. */
	const struct remote_cmd cmd = {
		.script = "cd /var/lib/hactl 2>/dev/null || exit 0\n"
			  "find runtime/started -mtime -1 2>/dev/null | grep -q . &&\n"
			  "runtime/program --version | grep -qFf runtime/started &&\n"
			  "cat runtime/started 2>/dev/null || [ ! -d runtime ] || echo\n"
			  "[ ! -d runtime.tmp ] || echo\n",
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_check(n->remote, &cmd, &res, err) < 0)
		return -1;
	buf_add(started, buf_str(&res.out), strspn(buf_str(&res.out), "0123456789."));
	return res.out.len > 0;
}

int machine_settle_containerd(struct node *n, struct err *err)
{
	return run_job(&(struct machine){ .node = n }, "settle", err);
}

int machine_end_containerd(struct node *n, bool keeps, struct err *err)
{
	return run_job(&(struct machine){ .node = n }, keeps ? "keep" : "undo", err);
}

/* The parts of the installer. Private to this module. */
#ifndef MACHINE_PARTS_H
#define MACHINE_PARTS_H

#include "machine/machine.h"

#define MACHINE_KEY_MAX 100000
#define MACHINE_KIT "/var/lib/hactl/packages" /* on a node */

enum machine_source { MACHINE_KUBERNETES, MACHINE_CONTAINERD, MACHINE_SOURCES };

enum machine_answer { MACHINE_ANSWERED, MACHINE_NOT_FOUND, MACHINE_FAILED };

/* A node as machine-survey.sh finds it, and what it gets. */
struct machine {
	struct node *node;
	struct strs survey; /* "key=value" */
	struct strs names;  /* packages of Kubernetes to install */
	struct strs extras; /* other packages */
	char *version;      /* of names: "v1.34.3", "v1.34", or NULL for any */
	struct {
		char *url; /* NULL if hactl does not add this source */
		struct buf key;
		enum machine_answer answer; /* to the last request */
	} sources[MACHINE_SOURCES];
	char *second;   /* its address of the other family, or NULL; other threads read it */
	char *imagined; /* variables for machine-lib.sh if the node does not exist; or NULL */
	bool turns_swap_off;
};
void machine_release(struct machine *m);
#define auto_machine AUTO(machine_release)

/* ---- script.c ---- */

struct machine_script {
	const char *name; /* of a template */
	const char *how;
	const struct remote_var *vars; /* may be NULL */
	bool with_manager; /* it comes after pm.sh; containerd-* also after their library */
};
/* res may be NULL. */
int machine_run(struct node *n, const struct machine_script *s, struct remote_result *res,
		struct err *err) MUST_CHECK;
int machine_run_job(struct node *n, const struct machine_script *s, struct err *err) MUST_CHECK;
/* The two halves of a step whose script has 'check' and 'apply'. */
typedef int machine_half(struct node *n, const char *name, const struct remote_var *vars,
			 struct err *err);
machine_half machine_check, machine_apply;

/* Defines the step set_up_FUNCTION. FUNCTION(n, half, err) passes its script and variables to half.
 */
#define MACHINE_STEP(function, ...) \
	static int check_##function(struct node *n, struct err *err) \
	{ \
		return function(n, machine_check, err); \
	} \
	static int apply_##function(struct node *n, struct err *err) \
	{ \
		return function(n, machine_apply, err); \
	} \
	STEP(set_up_##function, __VA_ARGS__, .check = check_##function, .apply = apply_##function)

/* ---- logins.c ---- */

/* Appends those that the script needs, as machine-lib.sh reads them. */
int machine_list_logins(const struct node *n, const struct machine_script *s, struct buf *out,
			struct err *err) MUST_CHECK;
/* A step. */
int machine_update_logins(struct node *n, struct err *err);

/* ---- survey.c ---- */

int machine_survey(struct machine *m, struct err *err) MUST_CHECK;
/* Returns "" if the survey has no such key. Borrowed. */
const char *machine_fact(const struct machine *m, const char *key);
bool machine_is(const struct machine *m, const char *key);
bool machine_has_program(const struct machine *m, const char *name);
/* Returns whether hactl knows the sources and packages of this system. */
bool machine_is_known(const struct machine *m);
bool machine_has_joined(const struct node *n);
/* Returns whether hactl may set it up: it has not joined, or its network plugin is yet to come. */
bool machine_is_unset(const struct node *n);

/* ---- source.c ---- */

/* Returns whether Kubernetes' packages come from a source that the user has set up. */
bool machine_uses_own_source(const struct machine *m);
/* Prepares m->sources[MACHINE_KUBERNETES] for a version's minor release, and lists its patch
 * releases like machine_list_patches(). */
int machine_open_kubernetes(struct machine *m, const char *version, struct strs *patches,
			    struct err *err) MUST_CHECK;
/* Prepares m->sources[MACHINE_CONTAINERD], and checks that it has a containerd for the version. */
int machine_open_containerd(struct machine *m, const char *version, struct err *err) MUST_CHECK;
/* Replaces the key of hactl's source of Kubernetes if it has expired. Warns if it finds none. */
int machine_renew_key(struct node *n, struct err *err);

/* ---- version.c ---- */

/* Makes m->version exact, as far as its source can be read. It may be NULL before. */
int machine_choose_version(struct machine *m, struct err *err) MUST_CHECK;
/* Prepares the sources of the plan, and checks that they have its version. */
int machine_check_sources(struct machine *m, struct err *err) MUST_CHECK;

/* ---- offline.c: with a kit ---- */

int machine_check_kit_version(const struct run *r, const char *version, struct err *err) MUST_CHECK;
/* Checks that the kit is for this node, and has the packages of its plan. */
int machine_check_kit(struct machine *m, struct err *err) MUST_CHECK;
/* The same without its release and images. extras are in the package manager's form. */
int machine_check_kit_extras(const struct machine *m, struct err *err) MUST_CHECK;
/* Appends the names of its packages' files, each with a space. */
void machine_list_kit(const struct kit *k, struct buf *files);
/* Copies those that the node lacks to MACHINE_KIT. */
int machine_send_packages(const struct machine *m, struct err *err) MUST_CHECK;

/* ---- collect.c ---- */

/* Returns "amd64" for "x86_64". Borrowed. */
const char *machine_arch(const char *uname);

/* ---- plan.c ---- */

/* Returns kubernetesVersion of the user's files, or NULL. Borrowed. */
const char *machine_given_version(const struct run *r);
/* Returns the version for new nodes, as far as the cluster, the files and the nodes tell it: exact,
 * a minor release, or NULL. The caller frees it. */
char *machine_wanted_version(const struct run *r);
/* Returns the package with the running kernel's further modules. The caller frees it. */
char *machine_modules_package(const struct machine *m);
/* Sets names and extras. version may be NULL. */
void machine_plan(struct machine *m, const char *version);
void machine_add_problems(const struct machine *m);
/* Changes the node's facts to what they will be. */
void machine_predict(const struct machine *m);

/* ---- packages.c ---- */

int machine_install(const struct machine *m, bool holds, struct err *err) MUST_CHECK;

/* ---- settings.c and runtime.c: steps after the packages ---- */

int machine_configure(struct node *n, struct err *err);
int machine_set_up_runtime(struct node *n, struct err *err);

/* ---- readers that judge.c shares ---- */

int machine_read_text(const char *field, const char *path, struct buf *out, struct err *err)
	MUST_CHECK;
int machine_read_ca(const struct inv_registry *m, struct buf *ca, struct err *err) MUST_CHECK;
void machine_list_systems(struct strs *names);

#endif

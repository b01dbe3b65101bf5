/* Both halves of 'hactl etcd restore', on a simulated cluster with pods. */
#ifndef TESTS_SNAPSHOT_WHOLE_H
#define TESTS_SNAPSHOT_WHOLE_H

#include "../verify/pods.h"

#include "../steps/heard.h" /* later, because pods.h has a variable of that name */
#include "base/file.h"
#include "database.h"
#include "snapshot/snapshot.h"

static struct sim sim;
static struct sim_node *const m1 = &sim.nodes[0], *const m2 = &sim.nodes[1], *const m3 = &sim.nodes[2];
static struct snapshot_source source;
static char path[64];
static struct whole {
	bool skips_verify;
	struct kit *kit;
	int kill_after;      /* so many calls after the control plane has started; 0: never */
	int starts, inits;   /* of etcd with other data; of a new, empty cluster */
	char version[32];    /* kubernetesVersion, after the last run */
	struct told told;
} whole;

/* etcd serves it once it is restored. ca is in PEM; config is kubeadm's ConfigMap. */
static inline void whole_save(const char *ca, const char *config)
{
	static unsigned char file[DB_SIZE + SHA256_DIGEST_LENGTH];
	auto_err struct err err = ERR_INIT;

	db_write((struct db_change[]){ { .key = "/registry/configmaps/kube-system/extension-apiserver-authentication", .value = ca },
				       { .key = "/registry/configmaps/kube-system/kubeadm-config", .value = config }, {} }, file);
	assert_int_equal(file_write(path, file, sizeof(file), 0600, &err), 0);
	sim.range = "{\"kvs\":[{\"mod_revision\":\"2\"}]}";
}
#define WHOLE_OF(release) "\nkubernetesVersion: " release "\n"

/* A node's facts have only its mark of the test with pods. */
static inline bool whole_follow(struct sim_node *n, const char *script)
{
	if (strstr(script, "mark=/var/lib/hactl/untested"))
		n->facts = strstr(script, "since=''") ? NULL : "untested=restore\n";
	if (strstr(script, "verb='join'") || strstr(script, "verb='init'"))
		n->facts = "untested=join\n";
	if (strstr(script, "how='finish'") && whole.kill_after)
		sim.fail_at = sim.calls + whole.kill_after;
	n->off &= !strstr(script, "how='leave'");
	whole.starts += strstr(script, "how='start'") && has_template(script, "etcd-restore.sh");
	whole.inits += strstr(script, "verb='init'") && !strstr(script, "part='files'");
	return false;
}

static inline void whole_hear(void *ctx, const struct run_event *e)
{
	hear(ctx, e);
	if (e->text)
		buf_printf(&heard, "%s: %s\n", e->node ?: "all", e->text);
}

static inline int whole_recipe(struct run *r, struct err *err)
{
	r->observer.event = whole_hear;
	r->opt.skips_verify = whole.skips_verify;
	r->opt.file_is_optional = true;
	r->kit = whole.kit;
	int rc = snapshot_restore(r, &source, err) < 0 ? -1 : snapshot_complete(r, err);

	snprintf(whole.version, sizeof(whole.version), "%s", r->inv->kubernetes_version ?: "");
	return heard_end(r, rc);
}

/* Returns the exit status. heard has the error, too. */
static inline enum err_kind whole_run(void)
{
	auto_err struct err err = ERR_INIT;

	buf_clear(&heard);
	pods_teach(&sim);
	sim.helpers = true;
	int rc = run_recipe_on(&sim, whole_recipe, &whole.told, &err);

	sim.helpers = false;
	buf_puts(&heard, err.msg ?: "");
	assert_int_equal(whole.inits, 0);
	if (rc < 0)
		return err.kind;
	return whole.told.would_change || whole.told.unapplied ? ERR_CHANGE : ERR_NONE;
}

static inline void assert_restore(enum err_kind status, const char *text)
{
	enum err_kind kind = whole_run();

	if (kind != status)
		fail_msg("status %d, not %d: %s", kind, status, heard_tail());
	assert_heard(text);
}

/* Returns false if the run has ended before the kill. */
static inline bool whole_is_killed(void)
{
	sim.fail_everywhere = true;
	whole_run();
	bool was_killed = sim.killed;

	sim.killed = false;
	sim.fail_at = whole.kill_after = 0;
	return was_killed;
}

/* All nodes are in the cluster, and have passed the test with pods. */
static inline void assert_whole(void)
{
	assert_cluster(&sim);
	assert_false(m1->facts || m2->facts || m3->facts);
}

/* Call it once the cluster exists. */
static inline void whole_begin(void)
{
	whole = (struct whole){};
	source = (struct snapshot_source){ .file = path };
	whole_save(sim.ca.cert_pem, WHOLE_OF(SIM_RELEASE));
	pods_reset(&sim);
	sim.asked = pods_answer;
	sim.ran = whole_follow;
}

static inline int whole_stop(void **)
{
	pods_reset(&sim);
	sim_stop(&sim);
	buf_release(&heard);
	return 0;
}

static inline int whole_enter(void **state)
{
	return setup(state) < 0 || snprintf(path, sizeof(path), "%s/snapshot.db", dir) < 0 ? -1 : 0;
}

static inline int whole_leave(void **)
{
	auto_free char *remove = buf_text("rm -r %s", dir);

	return system(remove);
}

#endif

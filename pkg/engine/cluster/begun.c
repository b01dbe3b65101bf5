/* What can run while other work is unfinished. */
#include "cluster/begun.h"

#include <string.h>

#include "run/connect.h"
#include "run/lock.h"

#define BIT(work) (1U << (work))
#define ANY (~0U)
#define OWN "/var/lib/hactl/"
#define ALL_TASKS "certificates etcd snapshots"
/* These replace the files or the release that a rollback would need. */
#define LASTING (BIT(WORK_RELEASE) | BIT(WORK_KEYS))

static const struct row {
	const char *name, *text;
	enum work ends_with;
	unsigned allows;
	enum err_kind refusal;
	const char *problem; /* that reports the same, or NULL */
	bool is_busy;        /* the node's files are between two states */
	/* The tasks of maintenance that wait while one of the files exists. Certificates that
	 * are about to expire wait only for work that replaces keys. */
	const char *tasks, *files;
	bool replaces_keys;
} rows[BEGUN_MARKS] = {
	[BEGUN_RESTORE] = { "restore", "'hactl etcd restore' was interrupted", WORK_OTHER, 0,
			    ERR_FAILED, "restore-unfinished", .is_busy = true, .tasks = ALL_TASKS,
			    .files = OWN "restore/manifests", .replaces_keys = true },
	/* kubeadm would make files that know only one of the two CAs */
	[BEGUN_ROTATION] = { "rotation", "a change of the cluster's keys is under way", WORK_KEYS,
			     BIT(WORK_REPAIR), ERR_FAILED, .tasks = "certificates",
			     .files = "\"$pki/hactl-rotation\"", .replaces_keys = true },
	[BEGUN_MISSED_ROTATION] = { "missed-rotation",
				    "has missed a rotation of the keys, and must join again",
				    WORK_JOIN, ~BIT(WORK_KEYS), ERR_UNHEALTHY, .is_busy = true },
	/* kubeadm would write manifests for one of the two layouts */
	[BEGUN_ETCD_MOVE] = { "etcd-move", "etcd is moving to its machines", WORK_SETTINGS,
			      BIT(WORK_REPAIR), ERR_FAILED, .tasks = "certificates etcd",
			      .files = PLANE_ETCD_MOVE },
	[BEGUN_JOIN] = { "join", "its join or reset has not finished", WORK_JOIN, ~BIT(WORK_KEYS),
			 ERR_UNHEALTHY, "left-behind", .is_busy = true, .tasks = ALL_TASKS,
			 .files = OWN "resetting /etc/kubernetes/pki/.hactl-begun",
			 .replaces_keys = true },
	/* a setting may be what stops it */
	[BEGUN_UPGRADE] = { "upgrade", "an upgrade was interrupted", WORK_UPGRADE, ~BIT(WORK_KEYS),
			    ERR_UNHEALTHY, "upgrade-incomplete", .is_busy = true,
			    .tasks = "certificates etcd", .files = OWN "upgrading" },
	[BEGUN_SECRETS_KEY] = { "secrets-key", "a rotation of the key for Secrets is under way",
				WORK_SECRETS, ~LASTING, ERR_FAILED },
	[BEGUN_ENCRYPTION] = { "encryption", "a change of the Secrets' encryption is under way",
			       WORK_SETTINGS, ~(LASTING | BIT(WORK_SECRETS)), ERR_FAILED },
	/* a new key for Secrets leaves this mark, too, and ends it */
	[BEGUN_NODE_SETTINGS] = { "node-settings", "a change of its settings was interrupted",
				  WORK_SETTINGS, ~LASTING, ERR_UNHEALTHY, .is_busy = true,
				  .tasks = ALL_TASKS, .files = OWN "settings/trying" },
	/* it also stays for a worker that is off, and after a trial on some workers */
	[BEGUN_SETTINGS] = { "settings", "a change of settings has not reached all nodes",
			     WORK_SETTINGS, ANY },
	[BEGUN_RESTORED_KEYS] = { "restored-keys", "restored Secrets may lack the present key",
				  WORK_SETTINGS, ANY },
	[BEGUN_PACKAGES] = { "packages", "an installation of packages was interrupted",
			     WORK_UPGRADE, ANY, .is_busy = true, .tasks = "certificates etcd",
			     .files = OWN "installing" },
	[BEGUN_RUNTIME] = { "runtime", "an upgrade of containerd was interrupted", WORK_UPGRADE,
			    ANY, .is_busy = true, .tasks = ALL_TASKS, .files = OWN "runtime" },
	[BEGUN_PROOF] = { "smoke-test", "a change has stopped at a failed smoke test", WORK_UPGRADE,
			  ANY },
	[BEGUN_RESTART] = { "restart", "a restart has not reached all of its nodes", WORK_OTHER,
			    ANY },
	[BEGUN_DRILL] = { "drill", "a drill has not restored the node yet", WORK_OTHER, ANY,
			  .is_busy = true, .tasks = ALL_TASKS, .files = "/run/hactl-drill/undo" },
	[BEGUN_UNTESTED] = { "untested", "has not passed the test with pods yet", WORK_OTHER, ANY },
};

const char *begun_name(enum begun_mark mark)
{
	return rows[mark].name;
}

const struct begun *begun_find(const struct begun_list *l, enum begun_mark mark)
{
	for (size_t i = 0; i < l->n; i++)
		if (l->v[i].mark == mark)
			return &l->v[i];
	return NULL;
}

bool begun_is_busy(const struct node *n, enum begun_mark except)
{
	for (enum begun_mark mark = 0; mark < BEGUN_MARKS; mark++)
		if (rows[mark].is_busy && mark != except && begun_is_in(&n->facts, mark))
			return true;
	return false;
}

char *begun_render_marks(void)
{
	struct buf lines = BUF_INIT;

	for (const struct row *row = rows; row < rows + BEGUN_MARKS; row++)
		if (row->files)
			buf_printf(&lines, "\n\tfind_mark '%s' %s %s", row->tasks,
				   row->replaces_keys ? "keys" : "other", row->files);
	return buf_detach(&lines);
}

/* The caller frees it. */
static char *advice(const struct begun *b)
{
	if (b->mark == BEGUN_RESTORE) /* no mark has its arguments */
		return strs_copy("run it again to continue");
	if (b->mark == BEGUN_MISSED_ROTATION)
		return buf_text("run 'hactl %s'%s", b->command,
				strcmp(b->command, "apply") ? ", then 'hactl apply'" : "");
	return buf_text("finish it with 'hactl %s'%s", b->command,
			b->mark == BEGUN_UNTESTED ? ", or add --no-verify to drop the test" : "");
}

char *begun_line(const struct begun *b)
{
	auto_free char *fix = advice(b);

	return problem_line(&(struct problem){
		.node = b->node, .text = (char *)rows[b->mark].text, .fix = fix });
}

/* Work that has a mark waits only for earlier ones. So the first mark's command always runs. */
int begun_admit(const struct run *r, enum work wanted, struct err *err)
{
	auto_begun struct begun_list l = { 0 };

	begun_read(r, NULL, &l);
	for (size_t i = 0; i < l.n && rows[l.v[i].mark].ends_with != wanted; i++) {
		const struct row *row = &rows[l.v[i].mark];
		auto_free char *line = row->allows & BIT(wanted) ? NULL : begun_line(&l.v[i]);

		if (line)
			return err_set(err, row->refusal, "%s", line);
	}
	return 0;
}

/* A restore leaves no API to wait for. The other marks count only on nodes that the API lists. */
int begun_open(struct run *r, enum work wanted, struct err *err)
{
	static run_recipe *const nodes[] = { node_connect_all, run_lock, node_facts_all, NULL };
	static run_recipe *const api[] = { cluster_find, cluster_need, NULL };

	if (run_list(r, nodes, err) < 0 || begun_admit(r, WORK_REPAIR, err) < 0 ||
	    run_list(r, api, err) < 0)
		return -1;
	return begun_admit(r, wanted, err);
}

int begun_set_untested(struct node *n, const char *since, struct err *err)
{
	const struct remote_var vars[] = { { "since", since }, { NULL, NULL } };
	const struct remote_cmd cmd = {
		.script = "mark=/var/lib/hactl/untested\n"
			  "[ \"$since\" ] || exec rm -f $mark\n"
			  "umask 077 && mkdir -p ${mark%/*} && echo \"$since\" >$mark && "
			  "sync -d $mark",
		.name = "untested",
		.vars = vars,
	};

	if (remote_check(n->remote, &cmd, NULL, err) < 0)
		return -1;
	free(n->facts.untested);
	n->facts.untested = strs_copy(since);
	return 0;
}

static bool is_reported(const struct begun *b)
{
	const struct cluster *c = b->node->run->now;

	for (size_t i = 0; rows[b->mark].problem && i < c->nproblems; i++)
		if (!strcmp(c->problems[i].code, rows[b->mark].problem) &&
		    (c->problems[i].node == b->node || !c->problems[i].node->name))
			return true;
	return false;
}

void begun_report(const struct begun_list *l)
{
	for (size_t i = 0; i < l->n; i++) {
		const struct begun *b = &l->v[i];
		auto_free char *fix = advice(b), *command = buf_text("hactl %s", b->command);

		if (is_reported(b))
			continue;
		if (b->mark == BEGUN_ROTATION)
			RISK(b->node, "rotation-under-way",
			     "a change of the cluster's keys is at the stage '%s', so old logins "
			     "may still work, and nodes cannot join, be upgraded, or get new "
			     "settings or certificates\n%s",
			     b->stage, fix);
		else
			RISK(b->node, "work-unfinished", "%s\n%s", rows[b->mark].text, fix);
		if (b->mark != BEGUN_RESTORE)
			problem_set_command(problem_last(b->node->run), command);
	}
}

#include "snapshot/stored.h"

#include <fcntl.h>
#include <inttypes.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "base/pattern.h"
#include "run/connect.h"
#include "run/send.h"
#include "snapshot/snapshot.h"
#include "units/maintenance.h"

#define STAMP "+([0-9])T+([0-9])Z"
#define MAX_KEYS (16 << 20)
#define LIST "run 'hactl etcd snapshots' to list them"

static int by_time(const void *a, const void *b)
{
	const struct snapshot_stored *x = a, *y = b;

	return (x->time > y->time) - (x->time < y->time) ?: strcmp(x->node->name, y->node->name);
}

int snapshot_list_stored(const struct node *n, struct snapshot_store *out, struct err *err)
{
	auto_free char *dir = maintenance_snapshots_of(n);
	const struct remote_var vars[] = { { "saved", dir }, { NULL, NULL } };
	const struct remote_cmd cmd = {
		.name = "list the snapshots",
		.vars = vars,
		.script = "for file in \"$saved\"/[0-9]*/*.db; do\n"
			  "\tread -r time revision _ <\"${file%/*}/about\" || continue\n"
			  "\t[ -e \"${file%/*}/copied\" ] && copied=1 || copied=0\n"
			  "\techo \"$time $revision $(stat -c %s \"$file\") $copied $file\"\n"
			  "done 2>/dev/null\n",
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_check(n->remote, &cmd, &res, err) < 0)
		return -1;
	for (char *rest = res.out.data, *line; (line = strsep(&rest, "\n"));) {
		struct snapshot_stored s = { .node = n };
		int copied;

		// NOLINTNEXTLINE(bugprone-unchecked-*): the widths prevent an overflow
		if (sscanf(line, "%18" SCNd64 " %18" SCNd64 " %18" SCNd64 " %1d %699s", &s.time,
			   &s.revision, &s.size, &copied, s.path) != 5)
			continue;
		s.is_copied = copied;
		clock_stamp(s.time, s.stamp);
		out->v = MUST(realloc(out->v, (out->n + 1) * sizeof(*out->v)));
		out->v[out->n++] = s;
	}
	if (out->n)
		qsort(out->v, out->n, sizeof(*out->v), by_time);
	return 0;
}

bool snapshot_is_stored(const char *name)
{
	return pattern_matches("+([!/:]):" STAMP, name, 0) && access(name, F_OK) < 0;
}

/* ---- fetching ---- */

static int fetch_file(const struct snapshot_stored *s, const char *suffix, const char *target,
		      struct err *err)
{
	auto_free char *from = buf_text("%s%s", s->path, suffix),
		       *to = buf_text("%s%s", target, suffix);
	struct node_bar bar = { s->node, "fetch-snapshot", "the snapshot", s->size, 0 };
	auto_file_new struct file_new f = { 0 };

	if (file_begin(&f, to, err) < 0 ||
	    node_receive(&bar, from, *suffix ? MAX_KEYS : s->size, &f, err) < 0)
		return -1;
	return file_finish(&f, err);
}

struct request {
	const char *name;
	struct snapshot_copy *copy;
};

/* It has a session of its own, so a signal to hactl's process group misses it. hactl works
 * without it. */
static void start_janitor(struct snapshot_copy *c)
{
	const char *const argv[] = { "sh", "-c", "trap '' TERM; read -r _; rm -rf -- \"$0\"",
				     c->dir, NULL };
	posix_spawn_file_actions_t files;
	posix_spawnattr_t attr;
	int ends[2];

	if (pipe2(ends, O_CLOEXEC) < 0)
		return;
	posix_spawn_file_actions_init(&files);
	posix_spawn_file_actions_adddup2(&files, ends[0], 0);
	posix_spawnattr_init(&attr);
	posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSID);
	if (posix_spawn(&c->janitor, "/bin/sh", &files, &attr, (char *const *)argv, environ))
		c->janitor = 0;
	posix_spawnattr_destroy(&attr);
	posix_spawn_file_actions_destroy(&files);
	close(ends[0]);
	c->pipe = ends[1];
}

static int fetch(const struct snapshot_stored *s, struct snapshot_copy *c, struct err *err)
{
	auto_free char *dir = buf_text("%s/hactl-snapshot.XXXXXX", getenv("TMPDIR") ?: "/tmp");
	int64_t size;

	snapshot_delete_copy(c);
	if (!mkdtemp(dir))
		return err_errno(err, "%s", dir);
	c->dir = TAKE(dir);
	c->path = buf_text("%s/%s:%s", c->dir, s->node->name, s->stamp);
	start_janitor(c);
	if (fetch_file(s, "", c->path, err) < 0 ||
	    fetch_file(s, SNAPSHOT_PKI_SUFFIX, c->path, err) < 0)
		return -1;
	auto_close int fd = snapshot_open(c->path, false, &size, err);

	return fd < 0 ? -1 : 0;
}

int snapshot_find_stored(const struct node *n, const char *name, struct snapshot_stored *out,
			 struct err *err)
{
	struct snapshot_store all = { 0 };
	int rc = snapshot_list_stored(n, &all, err);
	auto_free struct snapshot_stored *v = all.v;

	for (size_t i = 0; i < all.n; i++)
		if (!strcmp(v[i].stamp, strchr(name, ':') + 1)) {
			*out = v[i];
			return 0;
		}
	return rc < 0 ? -1 :
			err_set(err, ERR_FAILED, "'%s' is not among its snapshots; " LIST, name);
}

static int look_fetch(struct node *n, struct err *err)
{
	const struct request *q = n->ctx;
	struct snapshot_stored s;

	return snapshot_find_stored(n, q->name, &s, err) < 0 ? -1 : fetch(&s, q->copy, err);
}

struct node *snapshot_reach_holder(struct run *r, const char *name, struct err *err)
{
	auto_free char *node = MUST(strndup(name, strcspn(name, ":")));
	struct node *n = (struct node *)run_node(run_machines(r), node);

	if (!n || !n->inv->control_plane)
		err_set(err, ERR_USAGE, "'%s' is not a control-plane node in %s; " LIST, node,
			run_machines(r)->inv->path);
	else if (node_connect_all(r, err) < 0)
		return NULL;
	else if (!n->remote)
		err_set(err, ERR_CONNECT, "cannot reach %s; choose a snapshot of another node",
			node);
	else
		return n;
	return NULL;
}

int snapshot_fetch(struct run *r, const char *name, struct snapshot_copy *out, struct err *err)
{
	static const struct step step = { .name = "fetch-snapshot",
					  .doing = "fetching the snapshot",
					  .check = look_fetch };
	struct node *n = snapshot_reach_holder(r, name, err);

	return n ? run_step_with(n, &step, &(struct request){ name, out }, err) : -1;
}

void snapshot_delete_copy(struct snapshot_copy *c)
{
	if (c->dir) {
		file_keep_newest(c->dir, "*Z*", 0);
		rmdir(c->dir);
	}
	if (c->pipe)
		close(c->pipe);
	if (c->janitor)
		waitpid(c->janitor, NULL, 0);
	free(c->dir);
	free(c->path);
	*c = (struct snapshot_copy){ 0 };
}

#include "remove/copies.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/pattern.h"
#include "cluster/cluster.h"
#include "pki/pki.h"
#include "run/send.h"
#include "tmpl/tmpl.h"

#define DIR "/var/lib/hactl/removed"
#define STEP_NAME "move-copies"
#define OWN_CLUSTER "." /* in the facts; the other names are those of hosted ones */
#define SUFFIX ".tar.gz"
#define SUM_DIGITS 16 /* in an archive's name */
#define PACK_MS (60 * 60 * 1000)

struct archive {
	char name[256];
	int64_t size;
};

static bool stays(const struct node *n)
{
	return n->inv->control_plane && n->remote && !n->target && !n->failed && cluster_has(n);
}

static bool keeps(const struct run *r, const char *cluster)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (stays(n) && facts_own(&n->facts, "scheduled", cluster))
			return true;
	return false;
}

bool remove_keeps_a_snapshot(const struct run *r)
{
	auto_strs struct strs clusters = STRS_INIT;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		facts_list_own(&n->facts, "scheduled", &clusters);
	for (size_t i = 0; i < clusters.n; i++)
		if (!keeps(r, clusters.v[i]))
			return false;
	return keeps(r, OWN_CLUSTER);
}

/* The control plane of a hosted cluster is on its hosts. Returns NULL if there is none. */
static struct node *find_heir(const struct node *n)
{
	const struct run *r = n->run->hosts ?: n->run;

	for (struct node *heir = r->nodes; heir < r->nodes + r->n; heir++)
		if (stays(heir))
			return heir;
	return NULL;
}

/* a and res may be NULL. */
static int run_script(const struct node *n, const char *how, const struct archive *a,
		      struct remote_result *res, struct err *err)
{
	auto_free char *script = buf_text("%s%s", tmpl_text("state.sh"),
					  tmpl_text("node-copies.sh")),
		       *size = buf_text("%" PRId64, a ? a->size : 0);
	const struct remote_var vars[] = {
		{ "how", how },
		{ "node", n->name },
		{ "snapshots", remove_keeps_a_snapshot(n->run) ? "" : "yes" },
		{ "file", a ? a->name : "" },
		{ "size", size },
		{ NULL, NULL },
	};
	const struct remote_cmd cmd = {
		.script = script, .vars = vars, .name = "node-copies.sh", .timeout_ms = PACK_MS
	};

	return remote_check(n->remote, &cmd, res, err);
}

static bool read_archive(const char *line, struct archive *a)
{
	// NOLINTNEXTLINE(bugprone-unchecked-*): the widths prevent an overflow
	return sscanf(line, "archive %18" SCNd64 " %255s", &a->size, a->name) == 2 &&
	       a->size >= 0 && strlen(a->name) > SUM_DIGITS + strlen(SUFFIX) &&
	       pattern_matches("[a-zA-Z0-9]*([a-zA-Z0-9._-])" SUFFIX, a->name, 0);
}

static int check_copies(struct node *n, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	struct archive a;
	int is_done = 1;

	if (run_script(n, "check", NULL, &res, err) < 0)
		return -1;
	for (char *rest = res.out.data, *line; (line = strsep(&rest, "\n"));) {
		if (read_archive(line, &a))
			run_todo(n, "would move " DIR "/%s", a.name);
		else if (!strncmp(line, "copy ", 5))
			run_todo(n, "would move %.200s", line + 5);
		else
			continue;
		is_done = 0;
	}
	return is_done;
}

/* The file has no name on this machine, so nothing stays here after a crash. */
static int fetch(const struct node *n, const struct archive *a, const char *path,
		 struct file_new *f, char sum[65], struct err *err)
{
	auto_free char *here = buf_text("%s/hactl-copies", getenv("TMPDIR") ?: "/tmp");
	const char *named = a->name + strlen(a->name) - strlen(SUFFIX) - SUM_DIGITS;
	struct node_bar bar = { n, STEP_NAME, "its copies", a->size, 0 };

	if (file_begin(f, here, err) < 0)
		return -1;
	if (f->tmp)
		unlink(f->tmp);
	if (node_receive(&bar, path, a->size, f, err) < 0 ||
	    pki_sha256_file_hex(f->fd, lseek(f->fd, 0, SEEK_END), sum, err) < 0)
		return -1;
	if (strncmp(sum, named, SUM_DIGITS) != 0)
		return err_set(
			err, ERR_FAILED,
			"its checksum differs from its name; copy it by hand, and delete it");
	return 0;
}

static int move(struct node *n, const struct archive *a, struct err *err)
{
	auto_free char *path = buf_text(DIR "/%s", a->name);
	auto_file_new struct file_new f = { 0 };
	struct node *heir = find_heir(n);
	char sum[65];

	if (!heir)
		return err_set(err, ERR_CONNECT,
			       "no control-plane node that stays can take %s; check 'hactl status'",
			       path);
	if (run_script(heir, "room", a, NULL, err) < 0 || fetch(n, a, path, &f, sum, err) < 0 ||
	    node_send(heir, STEP_NAME, &(struct node_source){ a->name, f.fd, a->size, sum }, path,
		      err) < 0 ||
	    run_script(heir, "flush", a, NULL, err) < 0)
		return err_wrap(err, "cannot move %s to %s", path, heir->name);
	if (run_script(n, "delete", a, NULL, err) < 0)
		return -1;
	run_note(n, "moved its copies of earlier data to %s on %s", path, heir->name);
	return 0;
}

static int move_all(struct node *n, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	struct archive a;

	if (run_script(n, "pack", NULL, &res, err) < 0)
		return -1;
	for (char *rest = res.out.data, *line; (line = strsep(&rest, "\n"));)
		if (read_archive(line, &a) && move(n, &a, err) < 0)
			return -1;
	return 0;
}

int remove_move_copies(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = STEP_NAME,
		.doing = "moving its copies of earlier data",
		.action = "move its copies of earlier data to a control-plane node that stays",
		.check = check_copies,
		.apply = move_all,
	};

	return run_step(n, &step, err);
}

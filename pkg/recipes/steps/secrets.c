/* Deletes the secrets that a reset leaves on a machine. */
#include <string.h>

#include "pki/pki.h"
#include "kit/tree.h"
#include "steps/reset.h"
#include "tmpl/tmpl.h"

/* Appends a line with the checksum and the path of each. */
static int list_files(const struct node *n, struct buf *out, struct err *err)
{
	auto_tree struct tree t = { .paths = STRS_INIT };

	if (!n->inv->control_plane || !n->run->inv->kubeadm.files)
		return 0;
	if (tree_read(n->run->inv->kubeadm.files, &t, err) < 0)
		return -1;
	for (size_t i = 0; i < t.paths.n; i++) {
		auto_free char *source = buf_text("%s%s", n->run->inv->kubeadm.files, t.paths.v[i]),
			       *real = realpath(source, NULL);
		char sum[65];

		if (real && !strcmp(real, t.paths.v[i]))
			continue; /* hactl may run on this node, and then it is the only copy */
		pki_sha256(buf_str(&t.data[i]), t.data[i].len, sum);
		buf_printf(out, "%s %s\n", sum, t.paths.v[i]);
	}
	return 0;
}

static int run_script(struct node *n, const char *how, struct remote_result *res, struct err *err)
{
	auto_free char *script = buf_text("%s%s", tmpl_text("machine-lib.sh"),
					  tmpl_text("machine-leave.sh"));
	const struct remote_var vars[] = { { "how", how }, { "files", n->ctx }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = script,
					.vars = vars,
					.name = "machine-leave.sh",
					.survives = !strcmp(how, "apply") };

	return remote_check(n->remote, &cmd, res, err);
}

static int check_secrets(struct node *n, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (run_script(n, "check", &res, err) < 0)
		return -1;
	for (char *rest = res.out.data, *line; (line = strsep(&rest, "\n")) && *line;)
		run_todo(n, "would %.300s", line);
	return !res.out.len;
}

static int delete_secrets(struct node *n, struct err *err)
{
	return run_script(n, "apply", NULL, err);
}

int steps_delete_secrets(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "secrets",
		.doing = "deleting its credentials",
		.action = "delete its credentials",
		.done = "deleted its credentials; 'hactl apply --install' would write them again",
		.check = check_secrets,
		.apply = delete_secrets,
	};
	auto_buf struct buf files = BUF_INIT;
	auto_err struct err why = ERR_INIT;

	if (list_files(n, &files, &why) < 0)
		run_warn(n, "keeps the files of kubeadm.files: %s", why.msg);
	return run_step_with(n, &step, (void *)buf_str(&files), err);
}

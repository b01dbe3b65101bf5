/* Finds out whether nodes have an image or can pull it, by pulling it. */
#include <string.h>

#include "addons/parts.h"
#include "tmpl/tmpl.h"

#define PULL_S "120" /* as text, for timeout(1) */
#define SCRIPT_MS 150000
#define TIMED_OUT 124

struct pull {
	run_pick *pick;
	const char *image;
	char **why;
};

static void note_failure(struct node *n, const struct remote_result *res)
{
	const struct pull *p = n->run->all.ctx;
	auto_free char *said = buf_text("%.*s", (int)strcspn(buf_str(&res->err), "\n"),
					buf_str(&res->err));

	if (res->status == TIMED_OUT) {
		free(said);
		said = buf_text("cannot get the image %s within " PULL_S " s", p->image);
	}
	pthread_mutex_lock(&n->run->lock);
	if (!*p->why)
		*p->why = buf_text("%s: %.600s; add it to the registry, or use --from with a new "
				   "'hactl download', or set "
				   "networkPlugin.policies to false",
				   n->name, said);
	pthread_mutex_unlock(&n->run->lock);
}

static int pull_on(struct node *n, struct err *err)
{
	const struct pull *p = n->run->all.ctx;
	const char *socket = n->facts.cri_socket ?: "";
	auto_free char *url = buf_text("%s%s", *socket == '/' ? "unix://" : "", socket);
	const struct remote_var vars[] = { { "images", p->image },
					   { "socket", url },
					   { "puller", tmpl_text("hosted-images.sh") },
					   {} };
	const struct remote_cmd cmd = {
		.script = "export images socket; timeout " PULL_S " sh -c \"$puller\"",
		.vars = vars,
		.timeout_ms = SCRIPT_MS,
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_run(n->remote, &cmd, &res, err) < 0)
		return -1;
	if (res.status)
		note_failure(n, &res);
	return 0;
}

STEP(pull_image, .name = "network-policies-image",
     .doing = "pulling the controller for NetworkPolicies", .check = pull_on);

static int pull_all(struct run *r, struct err *err)
{
	const struct pull *p = r->all.ctx;

	return run_each(r, p->pick, 0, pull_image, err);
}

int addon_pull(struct run *r, run_pick *pick, const char *image, char **why, struct err *err)
{
	struct pull p = { pick, image, why };
	int rc;

	r->all.ctx = &p;
	rc = run_live(r, pull_all, err);
	r->all.ctx = nullptr;
	return rc;
}

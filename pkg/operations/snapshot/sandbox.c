#include "snapshot/sandbox.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "hosted/hosted.h"
#include "keys/keys.h"
#include "remote/hold.h"
#include "run/connect.h"
#include "run/script.h"
#include "run/send.h"
#include "snapshot/snapshot.h"
#include "snapshot/stored.h"
#include "tmpl/tmpl.h"

#define WORK "/var/lib/hactl/export"
#define LINK "/run/hactl-export"
#define CALL_MS (30 * 60 * 1000)
#define MAX_TAR (16 << 20)
#define MAX_ANSWER (8 << 20)

static struct node *choose(struct run *r, struct err *err)
{
	const struct run *machines = run_machines(r);

	for (struct node *n = machines->nodes + machines->n; n-- > machines->nodes;)
		if (n->remote && n->facts.has_apiserver_manifest &&
		    (!r->hosted || hosted_is_on(r->hosted, n)))
			return n;
	err_set(err, ERR_CONNECT, "cannot reach a node that has the control plane");
	return NULL;
}

static const char *image_of(const struct node *n, enum plane_part part)
{
	const struct hosted *g = run_owner(n->run)->hosted;
	const json_t *pods = g ? g->objects[part == PLANE_ETCD ? HOSTED_ETCD : HOSTED_PLANE] : NULL,
		     *container;

	JSON_EACH(container, json_find(pods, "spec.template.spec.containers"))
		if (!strcmp(json_find_text(container, "name"), plane_part_name(part)))
			return json_find_text(container, "image");
	return g ? "" : node_plane(n)->pods[part].image ?: "";
}

static void write_script(struct sandbox *s, const struct snapshot_stored *from, bool with_api)
{
	const struct run *r = run_owner(s->node->run);
	auto_free char *gates = keys_store(r)->option(r, PLANE_API_OPTION "feature-gates"),
		       *apis = keys_store(r)->option(r, PLANE_API_OPTION "runtime-config"),
		       *size = buf_text("%" PRId64, from->size),
		       *library = node_script(s->node, tmpl_text("eviction.sh"));
	const struct remote_var vars[] = {
		{ "work", WORK },
		{ "size", size },
		{ "stored", from->path },
		{ "etcd_image", image_of(s->node, PLANE_ETCD) },
		{ "api_image", image_of(s->node, PLANE_API) },
		{ "subnet", run_plane(r)->service_subnet },
		{ "gates", gates },
		{ "apis", apis },
		{ "has_machines", run_plane(r)->has_etcd_machines ? "yes" : "" },
		{ "with_api", with_api ? "yes" : "" },
	};

	for (size_t i = 0; i < countof(vars); i++) {
		buf_printf(&s->script, "%s=", vars[i].name);
		remote_quote(&s->script, vars[i].value);
		buf_puts(&s->script, "\n");
	}
	buf_printf(&s->script, "%s%s", library, tmpl_text("etcd-sandbox.sh"));
}

static int tell_failure(const struct remote_result *res, struct err *err)
{
	const char *said = res->err.len ? buf_str(&res->err) : "no reason given";

	said += strspn(said, "\n");
	return err_set(err, ERR_FAILED, "%.*s", (int)strcspn(said, "\n"), said);
}

/* Runs the script with these lines at its end, and with the variable 'with', which is not logged.
 */
static int call(const struct sandbox *s, const char *lines, const char *with,
		struct remote_result *res, struct err *err)
{
	auto_free char *script = buf_text("%smost=%d\n%s", s->script.data, MAX_ANSWER, lines),
		       *name = buf_text("etcd-sandbox.sh: %.*s", (int)strcspn(lines, "\n"), lines);
	const struct remote_var vars[] = { { "with", with }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = script,
					.name = name,
					.vars = vars,
					.private = true,
					.timeout_ms = CALL_MS,
					.max_output = MAX_ANSWER };

	if (remote_run(s->node->remote, &cmd, res, err) < 0)
		return -1;
	return res->status ? tell_failure(res, err) : 0;
}

/* The service ends with this script, and so with hactl's connection. */
static int hold(struct sandbox *s, struct err *err)
{
	const struct remote_var vars[] = { { "text", s->script.data }, { NULL, NULL } };
	const struct remote_cmd cmd = {
		.name = "etcd-sandbox.sh: begin",
		.vars = vars,
		.private = true,
		.script = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt/"
			  "bin\n"
			  "eval \"$text\" && begin \"$text\" </dev/null &&\n"
			  "printf '\\n%s held\\n' \"$hactl_nonce\" && cat >/dev/null\n",
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	int rc = remote_hold(s->node->remote, &cmd, &res, err);

	s->is_held = rc == 1;
	return rc ? rc : tell_failure(&res, err);
}

static int read_tar(const char *name, const struct snapshot_stored *from, struct buf *tar,
		    struct err *err)
{
	auto_free char *path = buf_text("%s" SNAPSHOT_PKI_SUFFIX, from->node ? from->path : name);
	bool found;

	if (from->node)
		return remote_get(from->node->remote, (const char *[]){ path }, 1, tar, &found,
				  MAX_TAR, err);
	return access(path, F_OK) < 0 ? 0 : file_read(path, MAX_TAR, tar, err);
}

static int start(struct sandbox *s, const char *name, int fd, struct snapshot_stored *from,
		 bool with_api, struct err *err)
{
	const struct node_source file = { "the snapshot", fd, from->size, NULL };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_wipe struct buf tar = BUF_INIT, keys = BUF_INIT;

	if ((fd < 0 && snapshot_find_stored(s->node, name, from, err) < 0) ||
	    (with_api && (read_tar(name, from, &tar, err) < 0 ||
			  sandbox_gather_keys(s->node, &tar, &keys, err) < 0)))
		return -1;
	write_script(s, from, with_api);
	if (hold(s, err) < 0 ||
	    (fd >= 0 && node_send(s->node, "send-snapshot", &file, LINK "/db", err) < 0))
		return -1;
	return call(s, "start", buf_str(&keys), &res, err);
}

int sandbox_open(struct run *r, const char *name, bool with_api, struct sandbox *out,
		 struct err *err)
{
	struct snapshot_stored from = { .node = NULL };
	auto_close int fd = -1;

	if (snapshot_is_stored(name) ? !(out->node = snapshot_reach_holder(r, name, err)) :
				       (fd = snapshot_open(name, false, &from.size, err)) < 0 ||
					       node_connect_all(r, err) < 0)
		return -1;
	if (node_facts_all(r, err) < 0 || keys_store(r)->open(r, err) < 0 ||
	    (!out->node && !(out->node = choose(r, err))))
		return -1;
	if (!out->node->remote)
		return err_set(err, ERR_CONNECT, "cannot reach %s", out->node->name);
	if (start(out, name, fd, &from, with_api, err) < 0)
		return err_wrap(err, "%s: cannot open %s", out->node->name, name);
	return 0;
}

void sandbox_close(struct sandbox *s)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err ignored = ERR_INIT;

	if (s->is_held) {
		call(s, "stop", "", &res, &ignored); /* only to wait for the end */
		remote_release_hold(s->node->remote);
	}
	buf_release(&s->script);
}

int sandbox_get(const struct sandbox *s, const char *path, json_t **answer, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (call(s, "get", path, &res, err) < 0)
		return err_wrap(err, "%s", s->node->name);
	if (res.out.len >= MAX_ANSWER)
		return SANDBOX_TOO_LARGE;
	if (res.out.len < 3 || res.err.len) {
		tell_failure(&res, err);
		return err_wrap(err,
				"%s: the temporary API server does not answer, perhaps for "
				"lack of memory",
				s->node->name);
	}
	*answer = json_loadb(res.out.data, res.out.len - 3, JSON_ALLOW_NUL, NULL);
	return (int)strtol(res.out.data + res.out.len - 3, NULL, 10);
}

int sandbox_count(struct run *r, const char *name, struct buf *counts, struct err *err)
{
	AUTO(sandbox_close) struct sandbox s = { .node = NULL };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_free char *lines = buf_text("cd " WORK " || exit\n%s", tmpl_text("etcd-count.sh"));

	if (sandbox_open(r, name, false, &s, err) < 0 || call(&s, lines, "", &res, err) < 0)
		return -1;
	buf_add(counts, buf_str(&res.out), res.out.len);
	return 0;
}

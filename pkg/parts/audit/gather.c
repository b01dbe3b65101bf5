/* Runs templates/audit/audit.sh on the nodes, and sorts its output. */
#include "audit/parts.h"
#include "run/connect.h"
#include "run/script.h"
#include "term/term.h"
#include "tmpl/tmpl.h"

static void append(json_t *subject, const char *kind, json_t *value)
{
	if (!json_object_get(subject, kind))
		json_object_set_new(subject, kind, json_array());
	json_array_append_new(json_object_get(subject, kind), value);
}

static void parse_config(json_t *subject)
{
	static const struct yaml_limits limits = { .bytes = 1 << 20, .depth = 32 };
	auto_err struct err why = ERR_INIT;
	auto_buf struct buf text = BUF_INIT;
	auto_yaml struct yaml_stream *s = NULL;
	json_t *line;

	JSON_EACH(line, json_object_get(subject, "config"))
		buf_printf(&text, "%s\n", json_string_value(line));
	s = yaml_parse("configuration", buf_str(&text), text.len, &limits, &why);
	if (!s)
		append(subject, "doubt", json_string("the configuration file is not valid YAML"));
	for (size_t i = 0; s && i < yaml_count(s); i++)
		if (yaml_root(s, i))
			append(subject, "documents", yaml_to_json(yaml_root(s, i)));
}

static json_t *parse(char *output)
{
	json_t *node = json_object(), *subject;
	const char *name, *kind;

	for (char *line; (line = strsep(&output, "\n"));) {
		name = strsep(&line, " ");
		kind = strsep(&line, " ");
		if (!line)
			continue;
		if (!json_object_get(node, name))
			json_object_set_new(node, name, json_object());
		append(json_object_get(node, name), kind, term_json_string(line));
	}
	json_object_foreach(node, name, subject) parse_config(subject);
	return node;
}

static char *kubeconfig_of(const struct plane_pod *pod)
{
	return plane_on_node(pod, plane_option(pod, "kubeconfig"));
}

static const char *or_empty(const char *path)
{
	return path ? path : "";
}

static int read_node(struct node *n, struct err *err)
{
	const struct plane_pod *pods = node_plane(n)->pods;
	auto_free char *script = node_script(n, tmpl_text("audit.sh"));
	auto_free char *manager = kubeconfig_of(&pods[PLANE_MANAGER]);
	auto_free char *scheduler = kubeconfig_of(&pods[PLANE_SCHEDULER]);
	const struct remote_var vars[] = {
		{ "control_plane", n->inv->control_plane ? "yes" : "" },
		{ "api_pod", or_empty(pods[PLANE_API].file) },
		{ "manager_pod", or_empty(pods[PLANE_MANAGER].file) },
		{ "scheduler_pod", or_empty(pods[PLANE_SCHEDULER].file) },
		{ "etcd_pod", or_empty(pods[PLANE_ETCD].file) },
		{ "manager_login", or_empty(manager) },
		{ "scheduler_login", or_empty(scheduler) },
		{ NULL, NULL },
	};
	/* Private, because users' options and files can have passwords. */
	const struct remote_cmd cmd = {
		.script = script, .vars = vars, .name = "audit.sh", .private = true
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_check(n->remote, &cmd, &res, err) < 0) {
		run_warn(n, "skipped: %s", err->msg);
		err_clear(err);
		return 0;
	}
	json_t *node = parse(res.out.data);

	json_object_set_new(node, "version", term_json_string(n->facts.control_plane));
	pthread_mutex_lock(&n->run->lock);
	json_object_set_new(n->run->all.ctx, n->name, node);
	pthread_mutex_unlock(&n->run->lock);
	return 0;
}

STEP(gather, .name = "audit", .doing = "reading the security settings", .check = read_node);

int audit_gather(struct run *r, json_t *nodes, struct err *err)
{
	int rc;

	if (node_connect_all(r, err) < 0 || node_facts_all(r, err) < 0)
		return -1;
	r->all.ctx = nodes;
	rc = run_each(r, node_is_seen, 0, gather, err);
	r->all.ctx = NULL;
	if (rc == 0 && run_stopped(r))
		return err_set(err, ERR_INTERRUPTED, "interrupted");
	return rc;
}

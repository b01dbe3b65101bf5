#include "run/script.h"

#include <stdio.h>
#include <string.h>

#include "tmpl/tmpl.h"

char *node_script(const struct node *n, const char *script)
{
	const struct plane *p = node_plane(n);
	const struct remote_var vars[] = {
		{ "node", n->name },
		{ "pki", p->pki_dir },
		{ "etcd_pki", p->etcd_pki_dir },
		{ "etcd_dir", p->etcd_dir },
		{ "kubelet_file", facts_kubelet_file(&n->facts) },
		{ "kubelet_root", facts_kubelet_root(&n->facts) },
		{ "kubelet_pki", facts_kubelet_pki(&n->facts) },
	};
	struct buf text = BUF_INIT;

	for (size_t i = 0; i < countof(vars); i++) {
		buf_printf(&text, "%s=", vars[i].name);
		remote_quote(&text, vars[i].value);
		buf_puts(&text, "\n");
	}
	buf_printf(&text, "%s%s%s%s%s%s", tmpl_text("processes.sh"), tmpl_text("pods.sh"),
		   tmpl_text("etcd-alone.sh"), tmpl_text("files.sh"), tmpl_text("bridge.sh"),
		   script);
	return buf_detach(&text);
}

int node_note_start(struct node *n, const char *script, struct err *err)
{
	const struct remote_cmd cmd = { .script = script, .name = "start the kubelet" };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	n->steady_ms = 0;
	if (remote_check(n->remote, &cmd, &res, err) < 0)
		return -1;
	snprintf(n->started, sizeof(n->started), "%.*s", (int)strcspn(buf_str(&res.out), "\n"),
		 buf_str(&res.out));
	return 0;
}

int node_restart_kubelet(struct node *n, struct err *err)
{
	auto_free char *script = node_script(n, "date -u +%Y-%m-%dT%H:%M:%SZ; restart_kubelet\n");

	return node_note_start(n, script, err);
}

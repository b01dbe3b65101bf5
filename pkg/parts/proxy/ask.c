/* Whether a node reaches the API through its proxy. */
#include <string.h>

#include "proxy/proxy.h"
#include "tmpl/tmpl.h"

#define ASK_MS 4000

/* The plugin portmap has a chain for each pod. */
static int explain(const struct node *n, const char *said, struct err *why)
{
	const char *rule = said + strcspn(said, "\n"),
		   *servers = n->facts.proxy.servers + strspn(n->facts.proxy.servers, " ");
	int error_len = (int)(rule - said);

	rule += *rule != '\0';
	int rule_len = (int)strcspn(rule, "\n");

	if (!strncmp(rule, "-A CNI-DN-", 10))
		return err_set(
			why, ERR_UNHEALTHY,
			"the hostPort of a pod redirects the port of its proxy: %.*s\n"
			"delete that pod or give it another hostPort, then run: hactl exec %s -- "
			"ip%stables -t nat -F CNI-DN-%.*s",
			rule_len, rule, n->name, *n->facts.proxy.endpoint == '[' ? "6" : "",
			(int)strspn(rule + 10, "0123456789abcdef"), rule + 10);
	if (rule_len)
		return err_set(why, ERR_UNHEALTHY,
			       "a rule redirects the port of its proxy: %.*s\n"
			       "remove that rule, and the hostPort or program that adds it",
			       rule_len, rule);
	return err_set(
		why, ERR_UNHEALTHY,
		"%.*s\ncheck that the node reaches port %d of the API servers (%.*s), also with "
		"packets of its full MTU",
		error_len, said, run_plane(n->run)->api_port,
		(int)strlen(servers) - (*servers != '\0'), servers);
}

int proxy_ask(const struct node *n, int64_t deadline_ms, struct err *why)
{
	const struct remote_var vars[] = { { "endpoint", n->facts.proxy.endpoint },
					   { NULL, NULL } };
	const struct remote_cmd cmd = { .script = tmpl_text("proxy-ask.sh"),
					.name = "proxy-ask.sh",
					.vars = vars,
					.timeout_ms = clock_timeout(deadline_ms, ASK_MS) };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_check(n->remote, &cmd, &res, why) < 0)
		return -1;
	return res.out.len ? (explain(n, buf_str(&res.out), why), 0) : 1;
}

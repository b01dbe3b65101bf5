/* A guest's ports in the firewalls of its hosts. hactl's rules already let the hosts reach each
 * other. */
#include <string.h>

#include "hosted/parts.h"
#include "tmpl/tmpl.h"

/* Returns 1 if hosted-firewall.sh has printed the word. */
static int says(const struct hosted *g, const struct node *host, const char *how, const char *word,
		struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_free char *ports = buf_text("%d %d", g->port, g->port + HOSTED_PORT_API);
	const struct remote_var vars[] = { { "how", how },
					   { "ports", ports },
					   { "address", hosted_address(host) },
					   { NULL, NULL } };
	const struct remote_cmd cmd = { .script = tmpl_text("hosted-firewall.sh"), .vars = vars };

	if (!host->remote || !host->inv->control_plane)
		return 0;
	if (remote_check(host->remote, &cmd, &res, err) < 0)
		return err_wrap(err, "the firewall of %s", host->name);
	return word && strstr(buf_str(&res.out), word);
}

int hosted_check_firewall(const struct hosted *g, const struct node *host, struct err *err)
{
	int is_foreign = says(g, host, "check", "foreign", err);

	if (is_foreign > 0)
		run_warn(&g->run->all,
			 "hactl does not maintain the firewall of the host %s; open TCP ports %d "
			 "and %d there for clients and workers, and %d and %d for the other hosts",
			 host->name, g->port, g->port + HOSTED_PORT_API, g->port + HOSTED_PORT_ETCD,
			 g->port + HOSTED_PORT_PEER);
	return is_foreign < 0 ? -1 : 0;
}

int hosted_close_ports(const struct hosted *g, const struct node *host, struct err *err)
{
	return says(g, host, "close", NULL, err);
}

/* Returns 1 if no host has printed 'closed'. */
static int on_all(const struct hosted *g, const char *how, struct err *err)
{
	for (const struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++) {
		int is_closed = hosted_is_host(n) ? says(g, n, how, "closed", err) : 0;

		if (is_closed)
			return is_closed < 0 ? -1 : 0;
	}
	return 1;
}

int hosted_has_open_ports(const struct hosted *g, struct err *err)
{
	return on_all(g, "check", err);
}

int hosted_open_ports(const struct hosted *g, struct err *err)
{
	return on_all(g, "open", err) < 0 ? -1 : 0;
}

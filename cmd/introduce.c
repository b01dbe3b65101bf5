/* hactl without arguments. */
#include <unistd.h>

#include "cmd.h"
#include "connect/connect.h"
#include "kube/kube.h"
#include "term/term.h"

#define ANSWER_MS 1000

/* Logs in nowhere: a bare command must not use keys for whichever hactl.yaml lies around. */
static const char *ask_endpoint(const struct inventory *inv)
{
	auto_err struct err why = ERR_INIT;
	auto_kube struct kube *k = NULL;

	if (connect_start(&why) == 0)
		k = kube_open_anonymous(inv->endpoint_host, inv->endpoint_port);
	if (k && kube_healthy(k, ANSWER_MS, &why) == 0)
		return "the API answers";
	return why.kind == ERR_UNHEALTHY ? "the API is not healthy" : "the API does not answer";
}

static void print_state(void)
{
	auto_inventory struct inventory inv = { 0 };
	auto_err struct err why = ERR_INIT;

	if (inventory_load("hactl.yaml", &inv, &why) < 0)
		puts("hactl.yaml has errors; run 'hactl config validate'");
	else if (!inventory_has_outside(&inv))
		term_printf(stdout, "%s, with a proxy on every node\n", inv.name);
	else
		term_printf(stdout, "%s at %s: %s\n", inv.name, inv.endpoint, ask_endpoint(&inv));
	puts("\n"
	     "  hactl status    show the details\n"
	     "  hactl apply     create or complete the cluster\n"
	     "  hactl help      list all commands");
}

int cmd_introduce(const void *, char **, struct err *)
{
	if (access("hactl.yaml", F_OK) == 0)
		print_state();
	else
		puts("hactl turns Linux machines into a highly available Kubernetes cluster.\n\n"
		     "To create a cluster:\n"
		     "  hactl config init --vip 10.0.0.9 root@m1 root@m2 root@m3 >hactl.yaml\n"
		     "  hactl apply --install --dry-run   # check the machines\n"
		     "  hactl apply --install             # create the cluster\n\n"
		     "Run 'hactl help' for all commands.");
	return 0;
}

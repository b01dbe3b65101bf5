/* The steps of --install that change a node's settings: kernel, swap, clock and firewall. */
#include <string.h>

#include "machine/machine.h"
#include "machine/parts.h"
#include "preflight/preflight.h"
#include "run/connect.h"

static const char *yes_if(bool is_so)
{
	return is_so ? "yes" : "";
}

static int kernel(struct node *n, machine_half *half, struct err *err)
{
	const struct plane *p = run_plane(n->run);
	const struct inventory *inv = n->run->inv;
	bool six = strchr(n->address, ':') || strchr(p->service_subnet, ':') ||
		   strchr(p->pod_subnet, ':') || (inv->pod_subnet && strchr(inv->pod_subnet, ':'));
	const struct remote_var vars[] = { { "six", yes_if(six) },
					   { "plugin", inv->plugin.name ? inv->plugin.name : "" },
					   { "joined", yes_if(n->machine && !machine_is_unset(n)) },
					   { NULL, NULL } };

	return half(n, "machine-kernel.sh", vars, err);
}

/* Scripts know this step as forwarding. */
MACHINE_STEP(kernel, .name = "forwarding", .doing = "configuring the kernel",
	     .action = "configure the kernel", .done = "configured the kernel for pods");

static int swap(struct node *n, machine_half *half, struct err *err)
{
	return half(n, "machine-swap.sh", NULL, err);
}

MACHINE_STEP(swap, .name = "swap", .doing = "turning swap off", .action = "turn swap off",
	     .done = "turned swap off");

int machine_restore_kernel(struct node *n, struct err *err)
{
	return set_up_kernel(n, err);
}

int machine_turn_swap_off(struct node *n, struct err *err)
{
	return set_up_swap(n, err);
}

static int timing(struct node *n, machine_half *half, struct err *err)
{
	return half(n, "machine-time.sh", NULL, err);
}

MACHINE_STEP(timing, .name = "time", .doing = "synchronizing the clock",
	     .action = "synchronize the clock", .done = "started time synchronization");

static void add_subnets(struct strs *l, const char *subnets)
{
	auto_free char *all = strs_copy(subnets ? subnets : "");

	for (char *rest = all, *one; (one = strsep(&rest, ","));)
		if (*one && !strs_has(l, one))
			strs_add(l, one);
}

/* Also lists the nodes that take no part in this run. Returns false if an address may be
 * missing. */
static bool list_addresses(const struct run *r, struct strs *out)
{
	bool is_dual = strchr(run_plane(r)->service_subnet, ',');
	bool is_whole = !is_dual || r->n == r->inv->nnodes;

	for (size_t i = 0; i < inventory_machines(r->inv); i++) {
		struct node n = { .inv = &r->inv->nodes[i], .run = (struct run *)r };
		auto_err struct err ignored = ERR_INIT;

		is_whole &= node_resolve(&n, &ignored) == 0;
		add_subnets(out, n.address);
		free(n.address);
	}
	for (const struct node *n = r->nodes; is_dual && n < r->nodes + r->n; n++) {
		is_whole &= n->remote != NULL;
		add_subnets(out, n->machine ? n->machine->second :
					      preflight_second_address(n, n->address));
	}
	add_subnets(out, r->inv->vip.address);
	add_subnets(out, r->inv->vip.second);
	return is_whole;
}

static int firewall(struct node *n, machine_half *half, struct err *err)
{
	const struct run *r = n->run;
	int api = run_plane(r)->api_port, balancer = run_has_haproxy(r) ? r->inv->endpoint_port : 0;
	auto_strs struct strs pods = STRS_INIT, all = STRS_INIT;

	add_subnets(&pods,
		    *run_plane(r)->pod_subnet ? run_plane(r)->pod_subnet : r->inv->pod_subnet);
	bool is_whole = list_addresses(r, &all);

	strs_add_all(&all, &pods);
	auto_free char *ports = buf_text(balancer ? "%d %d" : "%d", api, balancer),
		       *sources = strs_join(&all, " "), *subnets = strs_join(&pods, " ");
	const struct remote_var vars[] = { { "ports", n->inv->control_plane ? ports : "" },
					   { "sources", sources },
					   { "subnets", subnets },
					   { "address", n->address },
					   { "whole", yes_if(is_whole) },
					   { "joined", yes_if(machine_has_joined(n)) },
					   { NULL, NULL } };

	return half(n, "machine-firewall.sh", vars, err);
}

MACHINE_STEP(firewall, .name = "firewall", .doing = "adding rules to the firewall",
	     .action = "add rules to the firewall", .done = "added rules to the firewall");

int machine_open_firewall(struct node *n, struct err *err)
{
	return set_up_firewall(n, err);
}

static int check_selinux(struct node *n, struct err *err)
{
	if (!run_needs_haproxy(n))
		return 1;
	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(!preflight_selinux_denies(n), "SELinux lacks %s",
			   n->facts.selinux_denies);
}

static int allow_connections(struct node *n, struct err *err)
{
	auto_free char *script = buf_text("setsebool -P %s", preflight_selinux_denies(n));
	const struct remote_cmd cmd = {
		.script = script,
		.timeout_ms = n->run->inv->timeouts.install_ms,
	};

	n->stale = true;
	return remote_check(n->remote, &cmd, NULL, err);
}

STEP(set_up_selinux, .name = "selinux", .doing = "configuring SELinux",
     .action = "let HAProxy connect to API servers with SELinux",
     .done = "SELinux lets HAProxy connect to API servers", .check = check_selinux,
     .apply = allow_connections);

int machine_configure(struct node *n, struct err *err)
{
	bool has_own_clock = !machine_has_joined(n) && !machine_is(n->machine, "container");

	if (machine_set_up_runtime(n, err) < 0 || set_up_kernel(n, err) < 0)
		return -1;
	if (n->machine->turns_swap_off && set_up_swap(n, err) < 0)
		return -1;
	if (has_own_clock && machine_is_known(n->machine) && set_up_timing(n, err) < 0)
		return -1;
	return set_up_selinux(n, err);
}

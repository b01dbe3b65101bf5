/* hactl config explain reserve: what a node of a given size keeps from its pods. */
#include "config_reserve.h"

#include "base/pattern.h"
#include "kube/object.h"
#include "groups/groups.h"
#include "term/term.h"

static int read_size(const char *option, const char *text, int64_t *mib, struct err *err)
{
	if (!pattern_matches("+([0-9])?(.+([0-9]))[MGT]?(i)?(B)", text, 0) ||
	    kube_quantity(text) / 1000 > 1e16)
		return err_set(err, ERR_USAGE, "--%s '%s' is not valid; use a size such as 8Gi",
			       option, text);
	*mib = (int64_t)(kube_quantity(text) / 1000 / (1 << 20));
	return *mib < 512 || (*option == 'm' && *mib > 1 << 26) ?
		       err_set(err, ERR_USAGE, "--%s '%s' is not the size of a node", option,
			       text) :
		       0;
}

static void print_json(const struct facts_size *size, const struct groups_reserve *s)
{
	term_print_json(
		stdout,
		json_pack(
			"{s:i, s:I, s:{s:i, s:i, s:i, s:i}, s:i, s:i, s:{s:i, s:i}, s:{s:i, s:i}}",
			"cpus", size->cpus, "memoryMiB", (json_int_t)size->memory_mib, "reserved",
			"cpuMillis", s->cpu_m, "memoryMiB", s->memory_mib, "diskMiB", s->disk_mib,
			"pids", s->pids, "evictionMemoryMiB", s->evict_mib, "podPidsLimit",
			s->pod_pids, "etcd", "cpuMillis", s->etcd_cpu_m, "memoryMiB", s->etcd_mib,
			"apiServer", "cpuMillis", s->api_cpu_m, "memoryMiB", s->api_mib));
}

static void print_row(const char *what, int value, const char *unit, const char *why)
{
	printf("  %-20s %6d%-3s %s\n", what, value, unit, why);
}

static void print_text(const struct facts_size *size, const struct groups_reserve *s)
{
	int64_t left = size->memory_mib - s->memory_mib - s->evict_mib;

	printf("With 'reserve: auto', a node with %d CPU%s, %lld MiB of memory and %lld GiB of "
	       "disk keeps:\n\n"
	       "for the kubelet, the runtime and sshd (kubeReserved)\n",
	       size->cpus, size->cpus == 1 ? "" : "s", (long long)size->memory_mib,
	       (long long)size->disk_mib / 1024);
	print_row("memory", s->memory_mib, "Mi",
		  "20 % of the first 4 GiB, 10 % of the next 4, 6 % of 24, and 2 % of the rest");
	print_row("CPU", s->cpu_m, "m", "80m, and 10m for each CPU");
	print_row("disk", s->disk_mib, "Mi", "2 %, from 1 to 10 GiB");
	print_row("process IDs", s->pids, "", "one for each 4 MiB, from 1000 to 8000");
	puts("as a margin, so that the kubelet evicts pods before the node freezes (evictionHard)");
	print_row("memory", s->evict_mib, "Mi", "3 %, from 200 MiB to 1 GiB");
	print_row("disk", 10, "%", "15 % for images; 5 % of inodes, and of process IDs");
	puts("on a control-plane node, as requests, which are also their shares of a busy CPU");
	print_row("etcd's CPU", s->etcd_cpu_m, "m", "an eighth, from 250m to 2");
	print_row("etcd's memory", s->etcd_mib, "Mi", "a sixteenth, up to 2 GiB");
	print_row("API server's CPU", s->api_cpu_m, "m", "a fifth, up to 4");
	print_row("API server's memory", s->api_mib, "Mi", "an eighth, up to 8 GiB");
	printf("\nA worker's pods get %lld MiB (%lld %%) and %dm, and each pod up to %d "
	       "processes.\n"
	       "The shares are of the memory plus 3 %% for the kernel, rounded to 256 MiB or 1 "
	       "GiB.\n"
	       "Values in a group or in the kubeadm file take precedence.\n",
	       (long long)left, (long long)(100 * left / size->memory_mib),
	       1000 * size->cpus - s->cpu_m, s->pod_pids);
}

int config_explain_reserve(const struct config_size *given, bool is_json, struct err *err)
{
	struct facts_size size = { .cpus = given->cpus ?: 4 };

	if (size.cpus < 1 || size.cpus > 4096)
		return err_set(err, ERR_USAGE, "--cpus must be from 1 to 4096");
	if (read_size("memory", given->memory ?: "8Gi", &size.memory_mib, err) < 0 ||
	    read_size("disk", given->disk ?: "100Gi", &size.disk_mib, err) < 0)
		return -1;
	const struct groups_reserve s = groups_size_reserve(&size);

	(is_json ? print_json : print_text)(&size, &s);
	return 0;
}

/* What the installer knows about a node, beyond its facts. */
#include <string.h>

#include "base/number.h"
#include "machine/parts.h"

int machine_survey(struct machine *m, struct err *err)
{
	const struct machine_script script = { .name = "machine-survey.sh", .with_manager = true };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (machine_run(m->node, &script, &res, err) < 0)
		return -1;
	strs_release(&m->survey);
	for (char *rest = res.out.data, *line; (line = strsep(&rest, "\n"));)
		strs_add(&m->survey, line);
	return 0;
}

const char *machine_fact(const struct machine *m, const char *key)
{
	size_t len = strlen(key);

	for (size_t i = 0; i < m->survey.n; i++)
		if (!strncmp(m->survey.v[i], key, len) && m->survey.v[i][len] == '=')
			return m->survey.v[i] + len + 1;
	return "";
}

bool machine_is(const struct machine *m, const char *key)
{
	return *machine_fact(m, key);
}

bool machine_has_program(const struct machine *m, const char *name)
{
	auto_free char *all = buf_text(" %s", machine_fact(m, "programs")),
		       *word = buf_text(" %s ", name);

	return strstr(all, word);
}

bool machine_is_known(const struct machine *m)
{
	const char *id = machine_fact(m, "id"), *arch = machine_fact(m, "arch"),
		   *manager = machine_fact(m, "manager");
	int major = number_at(machine_fact(m, "major"));

	if (strcmp(arch, "x86_64") && strcmp(arch, "aarch64"))
		return false;
	if (!strcmp(manager, "apt"))
		return (!strcmp(id, "debian") && major >= 12) ||
		       (!strcmp(id, "ubuntu") && major >= 22);
	return !strcmp(manager, "dnf") && major >= 9 &&
	       (!strcmp(id, "rhel") || !strcmp(id, "ol") ||
		strstr(machine_fact(m, "like"), "rhel"));
}

bool machine_has_joined(const struct node *n)
{
	return n->inv->is_etcd ? n->facts.has_etcd_manifest : n->facts.has_kubelet_conf;
}

bool machine_is_unset(const struct node *n)
{
	const struct inventory *inv = n->run->inv;

	return !machine_has_joined(n) || (!n->inv->is_etcd && inventory_has_plugin(inv) &&
					  inv->plugin.name && !*n->facts.cni);
}

void machine_release(struct machine *m)
{
	strs_release(&m->survey);
	strs_release(&m->names);
	strs_release(&m->extras);
	free(TAKE(m->version));
	free(TAKE(m->second));
	free(TAKE(m->imagined));
	for (int i = 0; i < MACHINE_SOURCES; i++) {
		free(TAKE(m->sources[i].url));
		buf_release(&m->sources[i].key);
	}
}

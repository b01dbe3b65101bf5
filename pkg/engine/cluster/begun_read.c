/* Finds the marks of unfinished work, and the command that ends each. */
#include <stdio.h>
#include <string.h>

#include "cluster/begun.h"
#include "kube/client.h"

#define MAPS "/api/v1/namespaces/kube-system/configmaps/"
#define RESTART_S (4L * 60 * 60) /* how long its record is valid after its last node */
#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789 ./+-"

void begun_release(struct begun_list *l)
{
	for (size_t i = 0; i < l->n; i++)
		free(l->v[i].command);
	free(l->v);
	*l = (struct begun_list){ 0 };
}

struct begun *begun_add(struct begun_list *l, enum begun_mark mark, const struct node *n,
			const char *command, ...)
{
	size_t at = l->n++;
	va_list ap;

	l->v = MUST(realloc(l->v, l->n * sizeof(*l->v)));
	for (; at && l->v[at - 1].mark > mark; at--)
		l->v[at] = l->v[at - 1];
	va_start(ap, command);
	l->v[at] = (struct begun){ .mark = mark, .node = n, .command = buf_vtext(command, ap) };
	va_end(ap);
	/* people paste it, and a part comes from the mark */
	l->v[at].command[strspn(l->v[at].command, PLAIN)] = '\0';
	return &l->v[at];
}

static void set_stage(struct begun *b, const char *stage)
{
	snprintf(b->stage, sizeof(b->stage), "%s", stage);
}

/* ---- on nodes ---- */

static bool has_facts(const struct node *n)
{
	return n->remote && n->facts.is_complete;
}

/* The marks of a node that has left, or must join again, say nothing about the cluster. */
static bool is_member(const struct node *n)
{
	return has_facts(n) && n->facts.has_kubelet_conf && !n->facts.missed_rotation &&
	       (!n->facts.interrupted || n->facts.interrupted == FACTS_RESTORE) &&
	       (!n->run->now->members.n || cluster_member(n->run, n->name));
}

static bool is_server(const struct node *n)
{
	return is_member(n) && n->inv->control_plane;
}

/* Returns the newest release that a control plane or a kubelet runs. */
static const char *release_of(const struct run *r)
{
	const struct kube_nodes *all = &r->now->members;
	const char *newest = "";

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (is_server(n) && strverscmp(n->facts.control_plane, newest) > 0)
			newest = n->facts.control_plane;
	for (size_t i = 0; i < all->n; i++)
		if (strverscmp(all->v[i].version, newest) > 0)
			newest = all->v[i].version;
	return *newest == 'v' ? newest : "VERSION";
}

/* text begins with a version, unless the mark is damaged. */
static void add_upgrade(struct begun_list *l, enum begun_mark mark, const struct node *n,
			const char *text, const char *option)
{
	const char *version = strspn(text, "v0123456789") ? text : release_of(n->run);

	begun_add(l, mark, n, "upgrade %.*s%s", (int)strcspn(version, " "), version, option);
}

bool begun_is_in(const struct facts *f, enum begun_mark mark)
{
	const bool has[BEGUN_MARKS] = {
		[BEGUN_RESTORE] = f->interrupted == FACTS_RESTORE,
		[BEGUN_MISSED_ROTATION] = f->missed_rotation,
		[BEGUN_JOIN] = f->interrupted && f->interrupted != FACTS_RESTORE,
		[BEGUN_UPGRADE] = *f->upgrading,
		[BEGUN_NODE_SETTINGS] = f->tries_settings,
		[BEGUN_PACKAGES] = *f->installing,
		[BEGUN_RUNTIME] = f->upgrades_runtime,
		[BEGUN_DRILL] = f->drilled,
	};

	return has[mark];
}

static void read_member(const struct node *n, struct begun_list *l)
{
	const struct facts *f = &n->facts;

	if (begun_is_in(f, BEGUN_UPGRADE))
		add_upgrade(l, BEGUN_UPGRADE, n, facts_upgrading_to(f) ?: "", "");
	if (begun_is_in(f, BEGUN_NODE_SETTINGS))
		begun_add(l, BEGUN_NODE_SETTINGS, n, "apply --reconfigure");
	if (begun_is_in(f, BEGUN_PACKAGES))
		add_upgrade(l, BEGUN_PACKAGES, n, f->installing, " --install");
	if (begun_is_in(f, BEGUN_RUNTIME))
		begun_add(l, BEGUN_RUNTIME, n, "upgrade --runtime");
	if (*f->untested)
		begun_add(l, BEGUN_UNTESTED, n, "apply");
	if (begun_is_in(f, BEGUN_DRILL))
		begun_add(l, BEGUN_DRILL, n, "exec %s -- sh /run/hactl-drill/undo", n->name);
}

static void read_node(const struct node *n, struct begun_list *l)
{
	const struct facts *f = &n->facts;

	if (begun_is_in(f, BEGUN_RESTORE))
		begun_add(l, BEGUN_RESTORE, n, "etcd restore");
	else if (begun_is_in(f, BEGUN_JOIN))
		begun_add(l, BEGUN_JOIN, n, "apply");
	else if (f->missed_rotation && cluster_member(n->run, n->name))
		begun_add(l, BEGUN_MISSED_ROTATION, n, "remove %s", n->name);
	else if (f->missed_rotation)
		begun_add(l, BEGUN_MISSED_ROTATION, n, "apply");
	if (is_member(n))
		read_member(n, l);
	else if (*f->installing && !f->has_kubelet_conf)
		begun_add(l, BEGUN_PACKAGES, n, "apply --install");
}

/* An undo may have reached the record of only one node. */
static void read_rotation(const struct run *r, struct begun_list *l)
{
	const char *line = "";
	char stage[8], command[40];

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (is_server(n) && (!*line || strstr(n->facts.rotation, "--undo")))
			line = n->facts.rotation;
	if (sscanf(line, "%*s %7s %39[^\n]", stage, command) == 2)
		set_stage(begun_add(l, BEGUN_ROTATION, &r->all, "%s", command), stage);
}

void begun_add_ring(struct begun_list *l, const struct run *r, const char *change,
		    const char *stage)
{
	enum begun_mark mark = strcmp(change, "restore") ? BEGUN_ENCRYPTION : BEGUN_RESTORED_KEYS;
	struct begun *b = strcmp(change, "rotate") ?
				  begun_add(l, mark, &r->all, "apply --reconfigure") :
				  begun_add(l, BEGUN_SECRETS_KEY, &r->all, "keys rotate secrets");

	set_stage(b, strcmp(stage, "none") ? stage : "last");
}

/* The last stage has no name in the file. It lasts until all API servers have that file. */
static void read_ring(const struct run *r, struct begun_list *l)
{
	const char *latest = NULL;
	char change[16], stage[16];
	bool is_used = false, lags = false;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		if (!is_server(n) || n->facts.interrupted || !n->facts.has_apiserver_manifest)
			continue;
		auto_free char *path = node_pki_path(n, PLANE_SECRETS_FILE);

		is_used |= !strcmp(node_plane(n)->encryption_config, path);
		lags |= latest && strcmp(latest, n->facts.ring) != 0;
		if (!latest || strtol(n->facts.ring, NULL, 10) > strtol(latest, NULL, 10))
			latest = n->facts.ring;
	}
	if (is_used && sscanf(latest, "%*s %15s %15s", change, stage) == 2 &&
	    (lags || strcmp(stage, "none") != 0))
		begun_add_ring(l, r, change, stage);
}

/* ---- in the API ---- */

const char *begun_restart_command(const json_t *record)
{
	int64_t last = strtoll(json_find_text(record, "data._time"), NULL, 10),
		now = clock_wall_ms() / 1000;

	return last > now || last < now - RESTART_S ? "" : json_find_text(record, "data._command");
}

/* The writer of a ConfigMap must not choose options such as --check. */
static bool is_plain_restart(const char *command)
{
	for (const char *at = command; (at = strstr(at, " -")); at++)
		if (strcmp(at, " --all") != 0 && strncmp(at, " --reboot ", 10) != 0)
			return false;
	return !strncmp(command, "restart ", 8);
}

int begun_read_api(const struct run *r, struct kube *api, struct begun_list *l, struct err *err)
{
	auto_json json_t *config = kube_get(api, MAPS "kubeadm-config", err),
			 *record = config ? kube_get(api, MAPS BEGUN_RESTART_MAP, err) : NULL;
	const json_t *annotations = json_find(config, "metadata.annotations");
	const char *restart = begun_restart_command(record);

	if (*kube_text(annotations, BEGUN_PENDING) && !begun_find(l, BEGUN_SETTINGS))
		begun_add(l, BEGUN_SETTINGS, &r->all, "apply --reconfigure");
	if (*kube_text(annotations, BEGUN_UNPROVEN))
		add_upgrade(l, BEGUN_PROOF, &r->all, "", "");
	if (is_plain_restart(restart))
		begun_add(l, BEGUN_RESTART, &r->all, "%s", restart);
	return record ? 0 : -1;
}

void begun_read(const struct run *r, struct kube *api, struct begun_list *out)
{
	auto_err struct err ignored = ERR_INIT;

	begun_release(out);
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (has_facts(n))
			read_node(n, out);
	read_rotation(r, out);
	if (run_plane(r)->moves_etcd)
		begun_add(out, BEGUN_ETCD_MOVE, &r->all, "apply --reconfigure");
	read_ring(r, out);
	if (r->now->ops && r->now->ops->read_begun)
		r->now->ops->read_begun(r, out);
	if (api)
		(void)!begun_read_api(r, api, out, &ignored);
}

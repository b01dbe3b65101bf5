/* The status in Prometheus's text format. */
#define _GNU_SOURCE
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "kube/client.h"
#include "status/view.h"

static void describe(const char *name, const char *help)
{
	printf("# HELP %s %s\n# TYPE %s gauge\n", name, help, name);
}

/* Control characters cannot be in a label, so none are printed. */
static void put_label(const char *name, const char *value)
{
	printf("%s=\"", name);
	for (const char *c = value; *c; c++) {
		if (*c == '\\' || *c == '"')
			putchar('\\');
		putchar((unsigned char)*c < ' ' || *c == 0x7f ? '?' : *c);
	}
	putchar('"');
}

static void put_node(const char *metric, const struct status_node *n, int64_t value)
{
	printf("%s{", metric);
	put_label("node", n->inv->name);
	printf("} %" PRId64 "\n", value);
}

/* Prometheus refuses a second line with the same labels. */
static bool is_repeated(const struct problem *first, const struct problem *p)
{
	for (const struct problem *q = first; q < p; q++)
		if (q->node == p->node && q->risk == p->risk && !strcmp(q->code, p->code))
			return true;
	return false;
}

static void put_problems(const struct run *r)
{
	describe("hactl_problem",
		 "A problem (risk=\"0\") or a risk (risk=\"1\") that hactl status reports.");
	for (size_t i = 0; i < r->now->nproblems; i++) {
		const struct problem *p = &r->now->problems[i];

		if (is_repeated(r->now->problems, p))
			continue;
		printf("hactl_problem{");
		put_label("code", p->code);
		putchar(',');
		put_label("node", p->node->name ? p->node->name : "");
		printf(",risk=\"%d\"} 1\n", p->risk);
	}
}

static void put_nodes(const struct status *st)
{
	describe("hactl_node_ready", "Whether the API lists the node as Ready.");
	for (size_t i = 0; i < st->n; i++)
		put_node("hactl_node_ready", &st->nodes[i],
			 st->nodes[i].listed && st->nodes[i].listed->ready);
	describe("hactl_vip_held", "Whether the node has the virtual IP.");
	for (size_t i = 0; i < st->n; i++)
		if (st->nodes[i].inv->control_plane)
			put_node("hactl_vip_held", &st->nodes[i], st->nodes[i].holds_vip);
}

static void put_external(const struct status *st)
{
	if (!st->external.checked)
		return;
	describe("hactl_etcd_endpoints", "Number of endpoints of the external etcd.");
	printf("hactl_etcd_endpoints %zu\n", st->external.n);
	describe("hactl_etcd_endpoints_up", "Number of endpoints that answer and have a leader.");
	printf("hactl_etcd_endpoints_up %d\n", st->external.running);
}

static void put_etcd(const struct status *st)
{
	if (!st->etcd.voting && run_plane(st->run)->external_etcd)
		return;
	describe("hactl_etcd_members", "Number of voting members.");
	printf("hactl_etcd_members %d\n", st->etcd.voting);
	describe("hactl_etcd_members_up", "Number of voting members that answer.");
	printf("hactl_etcd_members_up %d\n", st->etcd.running);
	describe("hactl_etcd_survives",
		 "How many more etcd members may fail; -1 without a quorum.");
	printf("hactl_etcd_survives %d\n", status_survives(st));
	describe("hactl_etcd_size_bytes", "Size of the member's database.");
	for (size_t i = 0; i < st->n; i++)
		if (st->nodes[i].etcd_reply.answer == STATUS_OK)
			put_node("hactl_etcd_size_bytes", &st->nodes[i], st->nodes[i].etcd.db_size);
	describe("hactl_etcd_quota_bytes", "Size at which the member stops accepting writes.");
	for (size_t i = 0; i < st->n; i++)
		if (st->nodes[i].etcd_reply.answer == STATUS_OK)
			put_node("hactl_etcd_quota_bytes", &st->nodes[i],
				 cluster_etcd_quota(st->nodes[i].node));
}

/* Cron jobs that fail are seldom noticed. */
static void put_snapshot(const struct run *run)
{
	auto_free char *path = buf_text("%s/" RUN_SNAPSHOT_STAMP, run->opt.log_dir);
	struct stat st;

	if (stat(path, &st) < 0)
		return;
	describe("hactl_etcd_snapshot_seconds",
		 "When this user last ran hactl etcd snapshot, in seconds since 1970.");
	printf("hactl_etcd_snapshot_seconds %jd\n", (intmax_t)st.st_mtime);
}

static void put_certificates(const struct status *st)
{
	describe("hactl_certificate_expiry_seconds",
		 "When the node's first certificate expires, in seconds since 1970.");
	for (size_t i = 0; i < st->n; i++) {
		const struct facts_cert *c = status_first_cert(&st->nodes[i]);

		if (c)
			put_node("hactl_certificate_expiry_seconds", &st->nodes[i], c->expires);
	}
}

static void put_guests(const struct status *st)
{
	static const char metric[] = "hactl_hosted_certificate_expiry_seconds";
	const json_t *guest;

	if (st->guests)
		describe(metric, "When the hosted cluster's first certificate expires, in seconds "
				 "since 1970.");
	JSON_EACH(guest, st->guests) {
		int64_t expires = json_integer_value(json_object_get(guest, "expiresSeconds"));

		if (!expires)
			continue;
		printf("%s{", metric);
		put_label("hosted", kube_text(guest, "name"));
		printf("} %" PRId64 "\n", expires);
	}
}

void status_print_metrics(const struct status *st)
{
	describe("hactl_healthy", "Whether hactl status reports no problem.");
	printf("hactl_healthy %d\n", !problem_count(st->run));
	describe("hactl_endpoint_up", "Whether the API answers at the endpoint.");
	printf("hactl_endpoint_up %d\n", st->endpoint.answer == STATUS_OK);
	put_problems(st->run);
	put_nodes(st);
	put_etcd(st);
	put_external(st);
	put_snapshot(st->run);
	put_certificates(st);
	put_guests(st);
	fflush(stdout);
}

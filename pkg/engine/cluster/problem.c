#include "cluster/problem.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "cluster/cluster.h"
#include "run/event.h"

void problem_add(const struct node *n, const struct problem_kind *kind, const char *format, ...)
{
	struct cluster *c = n->run->now;
	struct problem p = { .code = kind->code, .node = n, .risk = kind->risk };
	char *end;
	va_list ap;

	va_start(ap, format);
	p.text = buf_vtext(format, ap);
	va_end(ap);
	/* a reason in the text may have several lines */
	end = strchr(format, '\n') ? strrchr(p.text, '\n') : NULL;
	if (end) {
		*end = '\0';
		p.fix = strdup(end + 1);
	}
	c->problems = realloc(c->problems, (c->nproblems + 1) * sizeof(*c->problems));
	if (!c->problems || (end && !p.fix))
		abort();
	c->problems[c->nproblems++] = p;
}

struct problem *problem_last(const struct run *r)
{
	return &r->now->problems[r->now->nproblems - 1];
}

const struct problem *problem_find(const struct node *n, const char *code)
{
	const struct cluster *c = n->run->now;

	for (size_t i = 0; i < c->nproblems; i++)
		if (c->problems[i].node == n && !strcmp(c->problems[i].code, code))
			return &c->problems[i];
	return NULL;
}

void problem_set_fix(struct problem *p, char *text)
{
	free(p->fix);
	p->fix = text;
}

void problem_set_command(struct problem *p, const char *words)
{
	auto_free char *copy = strs_copy(words);

	strs_release(&p->command);
	for (char *rest = copy, *word; (word = strsep(&rest, " "));)
		strs_add(&p->command, strcmp(word, "NODE") ? word : p->node->name);
}

size_t problem_count(const struct run *r)
{
	size_t n = 0;

	for (size_t i = 0; r->now && i < r->now->nproblems; i++)
		n += !r->now->problems[i].risk;
	return n;
}

static bool is_same_fault(const struct problem *a, const struct problem *b)
{
	return a->node->name && b->node->name && a->risk == b->risk && a->cause == b->cause &&
	       !strcmp(a->text, b->text) && !strcmp(a->fix ? a->fix : "", b->fix ? b->fix : "");
}

static bool is_repeated(const struct cluster *c, const struct problem *p)
{
	for (const struct problem *earlier = c->problems; earlier < p; earlier++)
		if (is_same_fault(earlier, p))
			return true;
	return false;
}

size_t problem_count_faults(const struct run *r)
{
	size_t n = 0;

	for (size_t i = 0; i < r->now->nproblems; i++)
		n += !r->now->problems[i].risk && !r->now->problems[i].cause &&
		     !is_repeated(r->now, &r->now->problems[i]);
	return n;
}

char *problem_shared_line(const struct problem *p)
{
	const struct cluster *c = p->node->run->now;
	const struct problem *last = p;
	auto_buf struct buf names = BUF_INIT;

	if (is_repeated(c, p))
		return NULL;
	for (const struct problem *later = p + 1; later < c->problems + c->nproblems; later++)
		if (is_same_fault(p, later)) {
			buf_printf(&names, "%s, ", last->node->name);
			last = later;
		}
	auto_free char *line = problem_line(last);

	return buf_text("%s%s", buf_str(&names), line);
}

char *problem_line(const struct problem *p)
{
	return buf_text("%s%s%s%s%s", p->node->name ? p->node->name : "", p->node->name ? ": " : "",
			p->text, p->fix ? "; " : "", p->fix ? p->fix : "");
}

void problem_tell_one(const struct problem *p)
{
	run_tell(p->node->run, &(struct run_event){ .type = RUN_PROBLEM,
						    .code = p->code,
						    .node = p->node->name,
						    .text = p->text,
						    .more = p->fix });
}

void problem_tell(struct run *r)
{
	for (size_t i = 0; i < r->now->nproblems; i++)
		if (!r->now->problems[i].risk)
			problem_tell_one(&r->now->problems[i]);
}

static void release(struct problem *p)
{
	free(p->text);
	free(p->fix);
	strs_release(&p->command);
}

void problem_raise_risks(struct run *r)
{
	for (size_t i = 0; i < r->now->nproblems; i++)
		r->now->problems[i].risk = false;
}

int problem_stop(struct run *r, struct err *err)
{
	size_t n;

	problem_raise_risks(r);
	n = problem_count_faults(r);
	problem_tell(r);
	if (!n)
		return 0;
	return err_set(err, ERR_FAILED, "found %zu problem%s; nothing %swas changed", n,
		       n == 1 ? "" : "s", r->changed ? "else " : "");
}

int problem_fail(struct run *r, enum err_kind kind, struct err *err)
{
	struct problem *last = &r->now->problems[--r->now->nproblems];
	auto_free char *line = problem_line(last);

	release(last);
	return err_set(err, kind, "%s", line);
}

void problem_skip_node(const struct problem *p)
{
	struct run *r = p->node->run;
	auto_free char *why = buf_text("%s%s%s", p->text, p->fix ? "; " : "", p->fix ? p->fix : "");

	node_skip(&r->nodes[p->node - r->nodes], why);
}

void problem_forget_from(struct run *r, size_t first)
{
	while (r->now->nproblems > first)
		release(&r->now->problems[--r->now->nproblems]);
}

void problem_forget(struct run *r)
{
	problem_forget_from(r, 0);
	free(TAKE(r->now->problems));
}

/* Gives a symptom the advice of its cause, which may be forgotten. */
static void detach(struct problem *p)
{
	if (!p->cause)
		return;
	if (!p->fix && p->cause->fix)
		p->fix = strs_copy(p->cause->fix);
	strs_add_all(&p->command, &p->cause->command);
	p->cause = NULL;
}

void problem_filter(struct run *r, bool (*keep)(const struct problem *p))
{
	struct cluster *c = r->now;
	size_t n = 0;

	for (size_t i = 0; i < c->nproblems; i++)
		detach(&c->problems[i]);

	for (size_t i = 0; i < c->nproblems; i++)
		if (keep(&c->problems[i]))
			c->problems[n++] = c->problems[i];
		else
			release(&c->problems[i]);
	c->nproblems = n;
}

/* Workers never have the CA's key. */
#define KEEP_CA "first copy your external CA's files from /etc/kubernetes; "
#define KEEP_ETCD "only '--skip-phases remove-etcd-member' keeps the external etcd's data; "

const char *problem_before_reset(const struct node *n)
{
	bool external = n->facts.external_ca ||
			(n->inv->control_plane && facts_pki(&n->facts, "ca.crt") &&
			 !facts_pki(&n->facts, "ca.key"));

	if (n->facts.has_etcd_data && n->plane.external_etcd)
		return external ? KEEP_CA KEEP_ETCD : KEEP_ETCD;
	return external ? KEEP_CA : "";
}

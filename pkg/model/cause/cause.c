#include "cause/cause.h"

#include <assert.h>
#include <ctype.h>
#include <regex.h>
#include <string.h>

#include "cause/table.h"

#define EVIDENCE_MAX 300
#define GROUP_MAX 80
#define GROUPS 4 /* including 0, the whole match */
#define LINE_MAX_LEN 4096 /* the rest of a longer line is ignored */

static char *copy(const char *s, size_t len)
{
	char *c = MUST(strndup(s, len));

	for (char *at = c; *at; at++)
		if (iscntrl((unsigned char)*at))
			*at = ' ';
	return c;
}

/* Returns the rule's text with the first group that matched in place of {1}. The caller frees
 * it. */
static char *fill(const char *text, const char *line, const regmatch_t groups[GROUPS])
{
	const char *at = strstr(text, "{1}");
	auto_buf struct buf out = BUF_INIT;
	int g = 1;

	if (!at)
		return copy(text, strlen(text));
	while (g < GROUPS - 1 && groups[g].rm_so < 0)
		g++;
	buf_add(&out, text, (size_t)(at - text));
	if (groups[g].rm_so >= 0) {
		size_t len = (size_t)(groups[g].rm_eo - groups[g].rm_so);

		buf_add(&out, line + groups[g].rm_so, len > GROUP_MAX ? GROUP_MAX : len);
	}
	buf_puts(&out, at + strlen("{1}"));
	return copy(buf_str(&out), out.len);
}

struct line {
	const char *section; /* its name; "" before the first one */
	size_t section_len;
	char text[LINE_MAX_LEN];
};

/* klog starts a line with its severity and the date: "I0131". Informational lines of healthy
 * components mention sockets and files that do not exist. */
static bool is_information(const char *line)
{
	return *line == 'I' && strspn(line + 1, "0123456789") == 4 && line[5] == ' ';
}

/* Reads the next line of *report. Returns false at the end. */
static bool next_line(const char **report, size_t *left, struct line *l)
{
	while (*left) {
		const char *start = *report, *nl = memchr(start, '\n', *left);
		size_t len = nl ? (size_t)(nl - start) : *left,
		       kept = len < LINE_MAX_LEN - 1 ? len : LINE_MAX_LEN - 1;

		*report += nl ? len + 1 : len;
		*left -= nl ? len + 1 : len;
		if (len > 3 && !strncmp(start, "== ", 3)) {
			l->section = start + 3;
			l->section_len = len - 3;
			continue;
		}
		memcpy(l->text, start, kept);
		l->text[kept] = '\0';
		if (!is_information(l->text))
			return true;
	}
	return false;
}

/* Without the CA's key, kubeadm can delete certificates, but not create them. */
static char *advise(const struct cause_rule *r, bool external_ca)
{
	bool signs = strstr(r->remedy, "'kubeadm ") || strstr(r->remedy, "'hactl certs renew");

	if (external_ca && signs && strstr(r->text, "certificate"))
		return buf_text("get a new one from your external CA, and keep the other files");
	if (external_ca && strstr(r->remedy, "kubeadm reset"))
		return buf_text("first copy your external CA's files from /etc/kubernetes; %s",
				r->remedy);
	return buf_text("%s", r->remedy);
}

static bool is_section(const struct cause_rule *r, const struct line *l)
{
	return !r->section || (strlen(r->section) == l->section_len &&
			       !strncmp(r->section, l->section, l->section_len));
}

static void refine_pull(struct cause *c, const char *line)
{
	const struct cause_pull *pull = strstr(c->id, "image") ? cause_of_pull(line) : NULL;
	char *text, *remedy;

	if (!pull)
		return;
	text = buf_text("%s: %s", c->text, pull->text);
	remedy = buf_text("%s%s", pull->remedy,
			  strcmp(c->id, "sandbox-image") ?
				  "" :
				  ", or set sandbox_image in containerd's config.toml");
	free(c->text);
	free(c->remedy);
	c->text = text;
	c->remedy = remedy;
}

static bool try_rule(const struct cause_rule *r, const char *report, size_t len, struct cause *c)
{
	struct line l = { .section = "", .section_len = 0 };
	regmatch_t groups[GROUPS];
	bool found = false, external_ca = memmem(report, len, "\nexternal CA\n", 13);
	regex_t re;

	if (!strcmp(r->id, "clock") &&
	    !memmem(report, len, CAUSE_CLOCK_IS_SLOW, strlen(CAUSE_CLOCK_IS_SLOW)))
		return false;
	int rc = regcomp(&re, r->pattern, REG_EXTENDED);

	assert(rc == 0);
	while (rc == 0 && !found && next_line(&report, &len, &l)) {
		found = is_section(r, &l) && regexec(&re, l.text, GROUPS, groups, 0) == 0;
		if (found)
			*c = (struct cause){ .id = r->id,
					     .text = fill(r->text, l.text, groups),
					     .remedy = advise(r, external_ca),
					     .section = copy(l.section, l.section_len),
					     .evidence = copy(l.text, EVIDENCE_MAX) };
	}
	if (found)
		refine_pull(c, l.text);
	regfree(&re);
	return found;
}

bool cause_find(const char *report, size_t len, struct cause *c)
{
	for (size_t i = 0; i < cause_nrules; i++)
		if (try_rule(&cause_rules[i], report, len, c))
			return true;
	return false;
}

bool cause_may_pass(const char *rule)
{
	for (const char *const *id = cause_passing; *id; id++)
		if (!strcmp(rule, *id))
			return true;
	return false;
}

bool cause_find_lasting(const char *report, size_t len, struct cause *c)
{
	for (size_t i = 0; i < cause_nrules; i++)
		if (!cause_may_pass(cause_rules[i].id) && try_rule(&cause_rules[i], report, len, c))
			return true;
	return false;
}

void cause_release(struct cause *c)
{
	free(c->text);
	free(c->remedy);
	free(c->section);
	free(c->evidence);
	*c = (struct cause)CAUSE_INIT;
}

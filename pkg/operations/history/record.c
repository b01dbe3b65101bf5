#include "history/record.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/survey.h"
#include "history/history.h"
#include "pki/sign.h"

#define FILE_MAX (16 << 20)

static struct buf command;
static char person[256];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* for a struct record */

/* A URL can have a secret in any of its parts. */
static void add_words(const struct strs *words)
{
	for (size_t i = 0; i < words->n; i++)
		buf_printf(&command, " %s", strstr(words->v[i], "://") ? "URL" : words->v[i]);
}

void record_note_command(const struct cli_cmd *root, char **words, const char *user)
{
	auto_survey struct cli_survey s;

	snprintf(person, sizeof(person), "%s", user);
	cli_survey(root, words, &s);
	buf_puts(&command, buf_str(&s.path));
	add_words(&s.operands);
	add_words(&s.harmless);
}

static void add_file(const char *path, struct buf *out)
{
	auto_wipe struct buf text = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;
	struct stat st;

	if (path && stat(path, &st) == 0 && S_ISREG(st.st_mode) &&
	    file_read(path, FILE_MAX, &text, &ignored) == 0)
		buf_add(out, buf_str(&text), text.len);
}

/* The time is by the clock of n, like that of the other events. */
static json_t *new_event(struct run *r, const struct node *n, const char *kind, int64_t ago_ms)
{
	const struct inventory *inv = run_owner(r)->inv;
	json_int_t ms = clock_wall_ms() - ago_ms +
			(n->facts.hostname ? n->facts.clock_early_ms : 0);
	auto_wipe struct buf files = BUF_INIT;
	char machine[256] = "?", sum[65];

	(void)!gethostname(machine, sizeof(machine) - 1);
	buf_puts(&files, inv->text);
	for (size_t i = 0; i < inv->included.n; i++)
		add_file(inv->included.v[i], &files);
	add_file(inv->kubeadm.config, &files);
	pki_sha256(buf_str(&files), files.len, sum);
	sum[16] = 0; /* in full, it would be masked like a key */
	return json_pack("{s:I, s:s, s:o, s:o, s:o*, s:s, s:s*}", "ms", ms, "kind", kind, "user",
			 history_text(person), "machine", history_text(machine), "command",
			 command.len ? history_text(command.data) : nullptr, "checksum", sum,
			 "hosted", inv->hosted.config ? inv->name : nullptr);
}

static void begin(struct record *rec, struct run *r, const struct node *n)
{
	rec->event = rec->event ?: new_event(r, n, "run", clock_ms() - rec->began_ms);
}

void record_change(void *record, struct node *n)
{
	struct record *rec = record;
	json_auto_t *copy = nullptr;

	pthread_mutex_lock(&lock);
	rec->began_ms = rec->began_ms ?: clock_ms();
	if (n->remote && !n->lost && !n->changed && (n->inv->control_plane || !rec->event)) {
		begin(rec, n->run, n);
		copy = json_deep_copy(rec->event);
	}
	pthread_mutex_unlock(&lock);
	if (copy)
		history_write(n, copy);
}

static const struct node *find_clock(const struct run *r)
{
	const struct run *machines = run_machines(r);

	for (const struct node *n = machines->nodes; n < machines->nodes + machines->n; n++)
		if (n->facts.hostname)
			return n;
	return &r->all;
}

bool record_end(struct record *rec, struct run *r, int rc, const struct err *err)
{
	int status = rc == 0 && r->unapplied ? ERR_CHANGE : (int)err->kind;
	const char *result = rc < 0 || status == ERR_UNHEALTHY ? "failed" : "succeeded";

	if (!rec->began_ms && !(r->opt.before_change && r->changed))
		return true;
	rec->began_ms = rec->began_ms ?: clock_ms();
	begin(rec, r, find_clock(r));
	json_auto_t *event = TAKE(rec->event);

	json_object_set_new(event, "result",
			    json_string(status == ERR_INTERRUPTED ? "interrupted" : result));
	json_object_set_new(event, "exitStatus", json_integer(status));
	json_object_set_new(event, "seconds", json_integer((clock_ms() - rec->began_ms) / 1000));
	return !r->untrusted && history_spread(r, event, true);
}

void record_kubeconfig(struct run *r, const struct pki_client *who, const struct buf *cert)
{
	json_auto_t *event = new_event(r, find_clock(r), "kubeconfig", 0);
	struct pki_block block = {};
	char date[CLOCK_TEXT];

	pki_describe(cert, &block, 1);
	auto_free char *text = buf_text("signed for '%s' (groups: %s), valid until %s", who->user,
					*who->groups ? who->groups : "none",
					clock_date(block.expires, date));

	json_object_set_new(event, "text", history_text(text));
	if (!history_spread(r, event, false))
		run_note(&r->all, RECORD_FAILED);
}

/*
 * Runs a command once for each moment at which a fault of trouble.h can begin, each time in a copy of this process. It takes a
 * sample of the moments, which SEED chooses. 'make check-sweep' sets SWEEP=all, and runs each test that includes this. A long
 * wait repeats the same requests, so its middle has only some moments.
 *
 * The linker sends the program's events here: see SWEPT in the Makefile.
 */
#ifndef TESTS_SWEEP_H
#define TESTS_SWEEP_H

#include <glob.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include <cmocka.h>

#include "base/strs.h"
#include "fake.h"
#include "run/event.h"
#include "trouble.h"

#define SWEEP_SAMPLE 2     /* moments for each kind of fault with FULL=1; without it, a command gets one */
#define SWEEP_SHOWN 4      /* different failures of one command */
#define SWEEP_MOST 20000   /* chances of a command */
#define SWEEP_EDGE_MS 1500 /* of a wait */
#define SWEEP_STRIDE 37    /* between its edges */

/* Returns true if it has ended as it should. */
typedef bool sweep_command(void);

/* What a copy leaves for its parent. */
static struct sweep_result {
	bool is_right;
	char steps[8192]; /* "m2:restart " for each one that has changed or guarded something, sorted */
	char failure[400];
} *sweep_result;
/* Of the run without a fault. */
static struct sweep_moments {
	int n;
	struct sweep_moment {
		enum trouble_kind kind;
		int node, at;
		int64_t ms;
		bool repeats; /* in the middle of a wait */
	} v[SWEEP_MOST];
} *sweep_moments;
static int64_t sweep_slept_ms; /* clock_slept_ms when a step last began or ended */
static struct strs sweep_steps = STRS_INIT, sweep_changed = STRS_INIT; /* the latter has names of nodes */
static pthread_mutex_t sweep_lock = PTHREAD_MUTEX_INITIALIZER;

typeof(run_tell) __real_run_tell, __wrap_run_tell;

static inline void sweep_count(enum trouble_kind kind, int node, int at)
{
	pthread_mutex_lock(&sweep_lock);
	assert_true(sweep_moments->n < SWEEP_MOST);
	sweep_moments->v[sweep_moments->n++] =
		(struct sweep_moment){ kind, node, at, clock_ms(), clock_slept_ms - sweep_slept_ms > SWEEP_EDGE_MS && at % SWEEP_STRIDE };
	pthread_mutex_unlock(&sweep_lock);
}

/* A step begins or ends, so the wait before it is over. */
static inline void sweep_end_wait(void)
{
	for (int i = sweep_moments->n - 1; trouble.counted && i >= 0 && sweep_moments->v[i].ms > clock_ms() - SWEEP_EDGE_MS; i--)
		sweep_moments->v[i].repeats = false;
	sweep_slept_ms = clock_slept_ms;
}

static inline void sweep_note(const struct run_event *e)
{
	bool is_step = e->type == RUN_STEP && (e->state == RUN_CHANGED || e->state == RUN_LOOKED);
	bool lowers = e->type == RUN_NOTE && strstr(e->text, "the proof skips");
	auto_free char *entry = buf_text("%s:%s", e->node ?: "", is_step ? e->step : e->text ?: "");

	if (e->type == RUN_STEP && strcmp(e->step, "health") != 0)
		sweep_end_wait();
	if (is_step && e->state == RUN_CHANGED && e->node)
		strs_add(&sweep_changed, e->node);
	/* these two protect nothing, and are repeated while hactl waits */
	if ((is_step && strcmp(e->step, "health") != 0 && strcmp(e->step, "facts") != 0) || lowers)
		strs_add(&sweep_steps, entry);
	if (e->type == RUN_STEP && e->state == RUN_FAILED)
		snprintf(sweep_result->failure, sizeof(sweep_result->failure), "%s: %s", e->step, e->text);
}

void __wrap_run_tell(struct run *r, const struct run_event *e)
{
	pthread_mutex_lock(&sweep_lock);
	if (trouble.is_on)
		sweep_note(e);
	pthread_mutex_unlock(&sweep_lock);
	__real_run_tell(r, e);
}

/* For a command to report its error. Returns is_right. */
static inline bool sweep_ends(bool is_right, const char *error)
{
	if (error && !*sweep_result->failure)
		snprintf(sweep_result->failure, sizeof(sweep_result->failure), "%s", error);
	return is_right;
}

/* Returns true if the command has changed no other node. */
static inline bool sweep_changed_only(const char *node)
{
	for (size_t i = 0; i < sweep_changed.n; i++)
		if (strcmp(sweep_changed.v[i], node) != 0)
			return false;
	return true;
}

static inline int sweep_by_name(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

static inline void sweep_in_copy(sweep_command *command)
{
	setenv("CMOCKA_TEST_ABORT", "1", 1);
	sweep_result->is_right = command();
	if (sweep_steps.n)
		qsort(sweep_steps.v, sweep_steps.n, sizeof(*sweep_steps.v), sweep_by_name);
	snprintf(sweep_result->steps, sizeof(sweep_result->steps), "%s", strs_join(&sweep_steps, "\n"));
	sweep_end_wait();
	_exit(0);
}

static inline int sweep_count_awake(void)
{
	glob_t found;
	int awake = 0;

	assert_int_equal(glob("/proc/self/task/*/stat", 0, NULL, &found), 0);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		FILE *f = fopen(found.gl_pathv[i], "re");
		char state;

		awake += !f || fscanf(f, "%*d (%*[^)]) %c", &state) != 1 || state != 'S';
		if (f)
			fclose(f);
	}
	globfree(&found);
	return awake;
}

/* A server's thread that is just starting can hold a lock of the sanitizer's allocator, which nobody would release in the copy. */
static inline pid_t sweep_fork(void)
{
	while (sweep_count_awake() > 1)
		usleep(200);
	fflush(NULL);
	pid_t pid = fork();

	if (!pid)
		prctl(PR_SET_PDEATHSIG, SIGKILL);
	return pid;
}

static inline void sweep_try(sweep_command *command, enum trouble_kind kind, int node, int at)
{
	int status;

	*sweep_result = (struct sweep_result){ .is_right = false };
	pid_t pid = sweep_fork();

	if (!pid) {
		trouble = (struct trouble){ .is_on = true, .kind = kind, .node = node, .at = at, .counted = at ? NULL : sweep_count };
		sweep_slept_ms = clock_slept_ms;
		sweep_in_copy(command);
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	sweep_result->is_right &= !status;
}

/* Appends each line that a has more often than b. Both are sorted. */
static inline void sweep_list_more(const char *sign, const char *a, const char *b, struct buf *out)
{
	auto_free char *these = strs_copy(a), *those = strs_copy(b);
	char *rest = those, *other = strsep(&rest, "\n");

	for (char *left = these, *line; (line = strsep(&left, "\n"));) {
		while (other && strcmp(other, line) < 0)
			other = strsep(&rest, "\n");
		if (other && !strcmp(other, line))
			other = strsep(&rest, "\n");
		else
			buf_printf(out, " %s%s", sign, line);
	}
}

struct sweep {
	const char *name;
	sweep_command *command;
	bool keeps_steps;
	struct sweep_result usual;
	struct strs shown;
	int moments, runs, failures;
};

static inline void sweep_judge(struct sweep *s, enum trouble_kind kind, int node, int at)
{
	static const char *const kinds[] = { "the API stalls", "etcd elects", "the kubelet restarts on ", "NotReady: " };
	auto_buf struct buf wrong = BUF_INIT;

	sweep_try(s->command, kind, node, at);
	if (!sweep_result->is_right) {
		buf_printf(&wrong, " it ends wrongly: %s", sweep_result->failure);
	} else if (s->keeps_steps) {
		sweep_list_more("-", s->usual.steps, sweep_result->steps, &wrong);
		sweep_list_more("+", sweep_result->steps, s->usual.steps, &wrong);
	}
	s->runs++;
	s->failures += wrong.len > 0;
	if (!wrong.len || strs_has(&s->shown, wrong.data) || s->shown.n >= SWEEP_SHOWN)
		return;
	strs_add(&s->shown, wrong.data);
	print_error("%s: %s%s at %d:%s\n", s->name, kinds[kind], kind >= TROUBLE_KUBELET ? trouble_nodes[node] : "", at, wrong.data);
}

/* kinds has a bit for each kind of fault. */
static inline void sweep_kinds(struct sweep *s, unsigned kinds, unsigned *seed)
{
	const struct sweep_moment *const end = sweep_moments->v + sweep_moments->n;
	const char *chosen = getenv("SWEEP");
	bool is_whole = chosen && (!strcmp(chosen, "all") || !strncmp(s->name, chosen, strlen(chosen)));
	int left = 0, wanted = sample(1, SWEEP_SAMPLE);

	for (const struct sweep_moment *m = sweep_moments->v; m < end; m++)
		left += (kinds >> m->kind & 1) && !m->repeats;
	s->moments += left;
	for (const struct sweep_moment *m = sweep_moments->v; m < end && left; m++)
		if ((kinds >> m->kind & 1) && !m->repeats && (rand_r(seed) % left-- < wanted || is_whole)) {
			wanted--;
			sweep_judge(s, m->kind, m->node, m->at);
		}
}

static inline void *sweep_share(size_t size)
{
	return mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
}

static inline void sweep_all(struct sweep *s)
{
	unsigned seed = sample_seed();

	sweep_result = sweep_result ?: sweep_share(sizeof(*sweep_result));
	sweep_moments = sweep_moments ?: sweep_share(sizeof(*sweep_moments));
	sweep_moments->n = 0;
	sweep_try(s->command, TROUBLE_STALL, 0, 0);
	s->usual = *sweep_result;
	if (!s->usual.is_right)
		fail_msg("%s ends wrongly without a fault: %s\n%s", s->name, s->usual.failure, s->usual.steps);
	for (const char *c = s->name; *c; c++)
		seed = 31 * seed + (unsigned char)*c;
	for (int i = 0; i < sample(1, TROUBLE_KINDS); i++)
		sweep_kinds(s, getenv("FULL") ? 1U << i : ~0U, &seed);
	strs_release(&s->shown);
	print_message("%s: tried %d of %d moments (SEED=%u); failures: %d\n", s->name, s->runs, s->moments, sample_seed(), s->failures);
	assert_true(s->runs > 0);
	assert_int_equal(s->failures, 0);
}

/* On a healthy cluster, each run must also have the steps of the one without a fault. */
static inline void sweep_healthy(const char *name, sweep_command *command)
{
	sweep_all(&(struct sweep){ .name = name, .command = command, .keeps_steps = true });
}

static inline void sweep_degraded(const char *name, sweep_command *command)
{
	sweep_all(&(struct sweep){ .name = name, .command = command });
}

#endif

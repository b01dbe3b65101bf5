/*
 * Rounds of many workers, with an API in memory that schedules pods and keeps their budgets.
 * With UNIT_MS=N, workers take 1 to 5 times N ms, and the first test prints its time against the ideal.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "../clock.h"
#include "../fake.h"
#include "kube/client.h"
#include "round/round.h"
#include "run/event.h"
#include "run/start.h"

enum { MOST = 200, PENDING = -1 };

static struct world {
	int workers, apps, unit_ms;
	struct worker {
		bool cordoned, ours, tainted, down, done;
	} nodes[MOST];
	struct pod {
		int app, node, life; /* each app allows one pod to be missing */
		int64_t ready_ms;
	} pods[2 * MOST];
	bool is_tight; /* a node has room for one pod of each app */
	int calls, killed_at, fails, pause_after;
	int done, most_down, most_before_first, broken_budgets, refusals, gave_way, landed_on_next;
	char progress[100];
	const char *check;
} w;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static int time_of(int node)
{
	return w.unit_ms * (1 + node * 7 % 5);
}

static bool fits(const struct pod *p, int node)
{
	for (int i = 0; w.is_tight && i < 2 * w.workers; i++)
		if (w.pods[i].node == node && w.pods[i].app == p->app)
			return false;
	return !w.nodes[node].cordoned && !w.nodes[node].down;
}

static void schedule(struct pod *p)
{
	for (int i = 0; i < 2 * w.workers && p->node == PENDING; i++) {
		int node = (int)((p - w.pods) * 37 + p->life * 11L + i) % w.workers;

		if (!fits(p, node) || (w.nodes[node].tainted && i < w.workers))
			continue;
		p->node = node;
		p->ready_ms = clock_ms() + w.unit_ms / 10;
		w.landed_on_next += node && w.nodes[node - 1].ours && !w.nodes[node].done;
	}
}

static int count_missing(int app)
{
	int64_t now = clock_ms();
	int missing = 0;

	for (const struct pod *p = w.pods; p < w.pods + 2L * w.workers; p++)
		missing += p->app == app && (p->node == PENDING || p->ready_ms > now || w.nodes[p->node].down);
	return missing;
}

static void observe(void)
{
	int down = 0;

	for (int i = 0; i < 2 * w.workers; i++)
		schedule(&w.pods[i]);
	for (int i = 0; i < w.workers; i++)
		down += w.nodes[i].down || w.nodes[i].cordoned;
	w.most_down = down > w.most_down ? down : w.most_down;
	w.most_before_first = w.done ? w.most_before_first : w.most_down;
}

static void describe(int i, struct buf *out)
{
	const struct worker *n = &w.nodes[i];

	buf_printf(out, "{\"metadata\":{\"name\":\"w%d\",\"resourceVersion\":\"1\"%s},\"spec\":{\"unschedulable\":%s%s},"
		   "\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"%s\"}]}}",
		   i, n->ours ? ",\"annotations\":{\"hactl-cordoned\":\"\"}" : "", n->cordoned ? "true" : "false",
		   n->tainted ? ",\"taints\":[{\"key\":\"hactl-next\",\"effect\":\"PreferNoSchedule\"}]" : "", n->down ? "Unknown" : "True");
}

static void list(int pods_of, struct buf *out)
{
	int count = 0;

	buf_puts(out, "{\"kind\":\"NodeList\",\"items\":[");
	for (int i = 0; pods_of < 0 && i < w.workers; i++) {
		buf_puts(out, i ? "," : "");
		describe(i, out);
	}
	for (int i = 0; pods_of >= 0 && i < 2 * w.workers; i++)
		if (w.pods[i].node == pods_of)
			buf_printf(out, "%s{\"metadata\":{\"namespace\":\"a\",\"name\":\"p%d\",\"uid\":\"%d\",\"ownerReferences\":"
				   "[{\"controller\":true,\"kind\":\"ReplicaSet\"}]}}", count++ ? "," : "", i, w.pods[i].life);
	buf_puts(out, "]}");
}

/* In a tight cluster, w1 and w2 each win the race for one budget. */
static int evict(struct pod *p)
{
	bool loses = w.is_tight && !w.gave_way && (p->node == 1 || p->node == 2) && p->app != p->node - 1;

	if (loses || count_missing(p->app)) {
		w.refusals++;
		return 429;
	}
	p->node = PENDING;
	p->life++;
	return 201;
}

static int number_after(const char *text, const char *start)
{
	return strstr(text, start) ? (int)strtol(strstr(text, start) + strlen(start), NULL, 10) : -1;
}

static int answer(const struct kube_request *q, struct buf *out)
{
	int node = number_after(q->path, "/nodes/w"), pod = number_after(q->path, "/pods/p");

	if (pod >= 0) {
		buf_puts(out, "{\"message\":\"The disruption budget a needs more pods\"}");
		return evict(&w.pods[pod]);
	}
	if (node < 0) {
		list(number_after(q->path, "nodeName%3Dw"), out);
		return 200;
	}
	if (q->body && strstr(q->body, "unschedulable")) {
		w.nodes[node].cordoned = w.nodes[node].ours = strstr(q->body, "\"unschedulable\":true");
		w.gave_way += !w.nodes[node].cordoned && !w.nodes[node].done;
	}
	if (q->body && strstr(q->body, "taints"))
		w.nodes[node].tainted = strstr(q->body, "hactl-next");
	describe(node, out);
	return 200;
}

typeof(kube_request) __wrap_kube_request; // NOLINT: the linker's name
int __wrap_kube_request(struct kube *k, const struct kube_request *q, struct kube_answer *a, struct err *err) // NOLINT
{
	bool is_killed;

	(void)k;
	buf_clear(&a->body);
	pthread_mutex_lock(&lock);
	is_killed = ++w.calls >= w.killed_at && w.killed_at;
	a->status = is_killed ? 0 : answer(q, &a->body);
	observe();
	pthread_mutex_unlock(&lock);
	return is_killed ? err_set(err, ERR_FAILED, "killed") : 0;
}

/* ---- the run ---- */

static int check_done(struct node *n, struct err *err)
{
	(void)err;
	return w.nodes[n - n->run->nodes].done;
}

static void set_down(int node, bool down)
{
	pthread_mutex_lock(&lock);
	w.nodes[node].down = down;
	w.nodes[node].done = !down;
	w.done += !down;
	for (int i = 0; down && i < 2 * w.workers; i++)
		w.broken_budgets += w.pods[i].node == node;
	observe();
	pthread_mutex_unlock(&lock);
}

static int reboot(struct node *n, struct err *err)
{
	int node = (int)(n - n->run->nodes);

	if (node && node == w.fails)
		return err_set(err, ERR_REMOTE, "does not boot");
	set_down(node, true);
	clock_sleep(time_of(node));
	set_down(node, false);
	return 0;
}

STEP(patch, .name = "patch", .doing = "patching", .action = "patch", .check = check_done, .apply = reboot);

static int paused;

/* As upgrade does. */
static int patch_all(struct run *r, struct err *err)
{
	if (cluster_read_members(r, err) < 0 || run_each(r, NULL, 1, round_uncordon, err) < 0)
		return -1;
	paused = round_each(r, &(struct round){ .work = patch, .drains = run_target }, err);
	return paused < 0 ? -1 : 0;
}

static enum run_part only_workers(const void *ctx, const struct inv_node *n)
{
	(void)ctx;
	return n->control_plane ? RUN_ABSENT : RUN_TARGET;
}

static void hear(void *ctx, const struct run_event *e)
{
	(void)ctx;
	if (e->type == RUN_PROGRESS && !e->node && !*w.progress)
		snprintf(w.progress, sizeof(w.progress), "%s", e->text);
}

static int run(const char *size)
{
	const struct run_options opt = { .upgrade.pause_after = w.pause_after, .check = w.check };
	auto_inventory struct inventory inv = { 0 };
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf file = BUF_INIT;
	struct run r;
	int rc;

	buf_printf(&file, "apiVersion: hactl/v1\nkind: Cluster\nendpoint: 127.0.0.1:1\nvip: {provider: none}\nmaxUnavailable: %s\n"
		   "timeouts: {drain: %ds}\ncontrolPlane: [{name: m1, address: 127.0.1.1}]\nworkers:\n", size, w.is_tight ? 20 : 300);
	for (int i = 0; i < w.workers; i++)
		buf_printf(&file, "- {name: w%d, address: 127.0.2.%d}\n", i, i + 1);
	if (inventory_parse("hactl.yaml", file.data, file.len, &inv, &err) < 0 || run_init(&r, &inv, &opt, only_workers, NULL, &err) < 0) {
		fail_msg("%s", err.msg);
		return -1;
	}
	cluster_new(&r);
	r.now->api = kube_open_anonymous("127.0.0.1", 1);
	r.observer.event = hear;
	for (size_t i = 0; i < r.n; i++) {
		r.nodes[i].remote = remote_fake();
		r.nodes[i].facts.is_complete = true;
	}
	rc = run_start(&r, patch_all, &err);
	if (rc < 0 && !w.killed_at && !w.fails)
		print_error("%s\n", err.msg);
	cluster_free(&r);
	run_release(&r);
	return rc;
}

static void begin(int workers, int apps)
{
	w = (struct world){ .workers = workers, .apps = apps, .unit_ms = 10 };
	for (int i = 0; i < 2 * workers; i++)
		w.pods[i] = (struct pod){ .app = i % apps, .node = i / 2 };
}

static void assert_left_clean(int done, int most_down)
{
	assert_int_equal(w.done, done);
	assert_in_range(w.most_down, 1, most_down);
	assert_int_equal(w.broken_budgets, 0);
	for (int i = 0; i < w.workers; i++)
		assert_false(w.nodes[i].ours || w.nodes[i].tainted);
}

static void two_hundred_workers_stay_within_the_window(void **state)
{
	const char *unit = getenv("UNIT_MS");
	int64_t since_ms = clock_ms();
	double ideal_ms = 0;

	(void)state;
	begin(MOST, 25);
	w.unit_ms = unit ? (int)strtol(unit, NULL, 10) : w.unit_ms;
	assert_int_equal(run("10%"), 0);
	assert_left_clean(MOST, 20);
	assert_true(w.most_down > 1);
	assert_int_equal(w.most_before_first, 1);
	assert_string_equal(w.progress, "0 done, 1 under way, 199 left");
	for (int i = 0; i < MOST; i++)
		ideal_ms += time_of(i) / (i ? 20.0 : 1);
	if (unit)
		print_message("%.2f times the ideal of %.1f s; at most %d down; budgets refused %d evictions\n",
			      (double)(clock_ms() - since_ms) / ideal_ms, ideal_ms / 1000, w.most_down, w.refusals);
}

static void evicted_pods_avoid_the_next_node(void **state)
{
	(void)state;
	begin(12, 24);
	assert_int_equal(run("1"), 0);
	assert_left_clean(12, 1);
	assert_int_equal(w.landed_on_next, 0);
}

static void cordons_of_others_count_and_stay(void **state)
{
	(void)state;
	for (int cordoned = 2; cordoned <= 4; cordoned += 2) {
		begin(12, 24);
		for (int i = 0; i < cordoned; i++)
			w.nodes[11 - i].cordoned = true;
		assert_int_equal(run("4"), 0);
		assert_left_clean(12, cordoned == 2 ? 4 : 5);
		assert_true(w.nodes[11].cordoned);
	}
}

static void nodes_that_wait_for_each_other_take_turns(void **state)
{
	(void)state;
	begin(3, 2);
	w.is_tight = true;
	assert_int_equal(run("2"), 0);
	assert_left_clean(3, 2);
	assert_int_equal(w.gave_way, 1);
}

static void a_failure_and_a_pause_let_no_node_begin(void **state)
{
	(void)state;
	begin(40, 80);
	w.pause_after = 3;
	assert_int_equal(run("5"), 0);
	assert_int_equal(paused, 1);
	assert_left_clean(3, 2);
	w.pause_after = 0;
	w.fails = 5;
	assert_int_equal(run("2"), -1);
	assert_true(w.nodes[4].done && !w.nodes[39].done);
	assert_left_clean(w.done, 2);
	w.fails = 0;
	assert_int_equal(run("5"), 0);
	assert_left_clean(40, 5);
}

/* The check runs before the first worker, and after each. */
static void a_check_that_fails_beside_other_workers_is_repeated(void **state)
{
	char path[] = "/tmp/window-XXXXXX";

	(void)state;
	close(mkstemp(path));
	auto_free char *check = buf_text("echo >>%s; [ $(wc -l <%s) != 3 ]", path, path);

	begin(3, 6);
	w.check = check;
	w.unit_ms = 300;
	assert_int_equal(run("2"), 0);
	unlink(path);
	assert_left_clean(3, 2);
}

static void the_same_command_finishes_after_a_kill(void **state)
{
	int calls;

	(void)state;
	begin(5, 10);
	assert_int_equal(run("3"), 0);
	calls = w.calls;
	for (int at = 1; at < calls; at += kill_stride(23, 1)) {
		begin(5, 10);
		w.killed_at = at;
		(void)run("3");
		w.killed_at = 0;
		assert_int_equal(run("3"), 0);
		assert_left_clean(5, 3);
	}
}

/* Each run continues the one before, so that all of them together take as long as one. */
static void many_workers_are_finished_after_several_kills(void **state)
{
	static const int calls[] = { 230, 611, 733 };
	const int part = sample(4, 1), workers = MOST / part;

	(void)state;
	begin(workers, 2 * workers);
	w.unit_ms = 1;
	for (size_t i = 0; i < sizeof(calls) / sizeof(*calls); i++) {
		w.killed_at = w.calls + calls[i] / part;
		assert_int_equal(run("10%"), -1);
	}
	assert_in_range(w.done, workers / 10, workers - 1);
	w.killed_at = 0;
	assert_int_equal(run("10%"), 0);
	assert_left_clean(workers, workers / 10);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(two_hundred_workers_stay_within_the_window),
		cmocka_unit_test(evicted_pods_avoid_the_next_node),
		cmocka_unit_test(cordons_of_others_count_and_stay),
		cmocka_unit_test(nodes_that_wait_for_each_other_take_turns),
		cmocka_unit_test(a_failure_and_a_pause_let_no_node_begin),
		cmocka_unit_test(a_check_that_fails_beside_other_workers_is_repeated),
		cmocka_unit_test(the_same_command_finishes_after_a_kill),
		cmocka_unit_test(many_workers_are_finished_after_several_kills),
	};
	auto_err struct err err = ERR_INIT;

	clock_is_real = getenv("UNIT_MS");
	return kube_init(&err) < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}

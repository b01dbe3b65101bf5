/*
 * The pool with 64 nodes, each a recording remote: every node gets its own calls in their order, whatever
 * the others do, and the observer is told of each step once.  Built with TSAN=1 it shows data races.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "../slow.h"
#include "base/strs.h"
#include "run/event.h"
#include "../fake.h"
#include "remote/log.h"
#include "run/start.h"

enum { NODES = 64 };

struct machine {
	char name[8];
	struct remote *remote;
	bool made; /* since it was looked at */
};

static struct machine machines[NODES];
static struct node nodes[NODES];
static struct run run;
static pthread_t main_thread;
static struct buf kept; /* what all remotes tell their log */
static pthread_mutex_t kept_lock = PTHREAD_MUTEX_INITIALIZER;
static size_t told[NODES], others;

static void keep(void *ctx, const struct remote_record *rec)
{
	(void)ctx;
	pthread_mutex_lock(&kept_lock);
	remote_record_text(rec, REMOTE_LOG_OUTPUT, &kept);
	pthread_mutex_unlock(&kept_lock);
}

static const struct remote_log logging = { .record = keep };

static int look(struct node *n, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	struct machine *m = &machines[n - nodes];
	bool made;

	if (remote_check(m->remote, &(struct remote_cmd){ .script = "look" }, &res, err) < 0)
		return -1;
	made = m->made;
	m->made = false;
	return made;
}

static int change(struct node *n, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	struct machine *m = &machines[n - nodes];
	const struct remote_file file = { "/etc/made", m->name, strlen(m->name), 0600 };

	run_progress(n, "change", "half way");
	if (remote_put(m->remote, &file, 1, NULL, err) < 0)
		return -1;
	run_note(n, "made by %s", m->name);
	m->made = true;
	return remote_check(m->remote, &(struct remote_cmd){ .script = "change" }, &res, err);
}

static int change_twice(struct node *n, struct err *err)
{
	static const struct step wide = { .name = "change", .doing = "changing it", .check = look, .apply = change };
	static const struct step narrow = { .name = "narrow", .doing = "changing it", .check = look, .apply = change, .at_once = 3 };

	return run_step(n, &wide, err) < 0 ? -1 : run_step(n, &narrow, err);
}

/* With a thread for each node, and then with fewer. */
static int recipe(struct run *r, struct err *err)
{
	run_phase(r, "wide");
	if (run_each(r, NULL, NODES, change_twice, err) < 0)
		return -1;
	run_phase(r, "pooled");
	return run_each(r, NULL, 16, change_twice, err);
}

static void hear(void *ctx, const struct run_event *e)
{
	(void)ctx;
	assert_true(pthread_equal(pthread_self(), main_thread));
	for (size_t i = 0; i < NODES; i++)
		if (e->node && !strcmp(e->node, machines[i].name)) {
			told[i]++;
			return;
		}
	others++;
}

static int setup(void **state)
{
	(void)state;
	main_thread = pthread_self();
	for (size_t i = 0; i < NODES; i++) {
		struct machine *m = &machines[i];

		snprintf(m->name, sizeof(m->name), "n%zu", i);
		m->remote = remote_fake();
		m->remote->name = m->name;
		m->remote->log = &logging;
		remote_fake_answer(m->remote, "look", 0, m->name, "");
		remote_fake_answer(m->remote, "change", 0, "", m->name);
		nodes[i] = (struct node){ .name = m->name, .run = &run };
	}
	return 0;
}

static int cleanup(void **state)
{
	(void)state;
	for (size_t i = 0; i < NODES; i++)
		remote_close(machines[i].remote);
	buf_release(&kept);
	return 0;
}

static void each_of_64_nodes_gets_its_own_calls_in_their_order(void **state)
{
	static const char *const wanted[] = { "look", "change", "look", "look", "change", "look" };
	auto_err struct err err = ERR_INIT;

	(void)state;
	run = (struct run){ .nodes = nodes, .n = NODES, .observer = { .event = hear } };
	if (run_start(&run, recipe, &err) < 0)
		fail_msg("%s", err.msg);
	assert_true(run.changed);
	assert_int_equal(others, 2); /* the phases */
	for (size_t i = 0; i < NODES; i++) {
		const struct strs *ran = remote_fake_scripts(machines[i].remote);

		assert_int_equal(ran->n, 12); /* two steps in two phases */
		for (size_t k = 0; k < ran->n; k++)
			assert_non_null(strstr(ran->v[k], wanted[k % 6]));
		assert_string_equal(remote_fake_text(machines[i].remote, "/etc/made", NULL), machines[i].name);
		assert_int_equal(told[i], 4 * 4); /* it begins, is half way, was made, has ended */
	}
}

static void what_they_tell_their_log_is_whole(void **state)
{
	size_t begun = 0, ended = 0;

	(void)state;
	for (const char *at = buf_str(&kept); (at = strstr(at, ": begins\n")); at++)
		begun++;
	for (const char *at = buf_str(&kept); (at = strstr(at, ": status 0 (")); at++)
		ended++;
	assert_int_equal(begun, NODES * 16); /* per step look, put, change, look */
	assert_int_equal(begun, ended);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_of_64_nodes_gets_its_own_calls_in_their_order),
		cmocka_unit_test(what_they_tell_their_log_is_whole),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}

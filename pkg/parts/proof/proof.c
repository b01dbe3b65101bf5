/* The list of questions, the baseline, and the verdict. */
#include "cluster/begun.h"
#include "cluster/live.h"
#include "proof/parts.h"

#define REFUSED_MS 15000 /* an API server that has just started does not know all roles yet */
#define SILENT_MS 90000
#define SILENT (1U << 31) /* beside the bits of questions: the API does not serve hactl */
#define CLUSTER "*" /* in the place of a node's name */
#define RECORD PROOF_SYSTEM "/configmaps/kubeadm-config"
#define UNPROVEN BEGUN_UNPROVEN /* its annotation: a node and a question, as in proof_save() */

enum scope { SERVER, KUBELET, CONTROLLERS };

static const struct question {
	const char *name; /* stable: for --skip-proof */
	enum scope scope;
	proof_question *ask;
	const char *failure;
} questions[] = {
	{ "administrator", SERVER, proof_administrator,
	  "the API server does not serve the administrator" },
	{ "same-data", SERVER, proof_same_data, "the API server has another cluster's data" },
	{ "kubelet-login", SERVER, proof_kubelet_login, "the API server refuses a kubelet" },
	{ "pod-token", SERVER, proof_pod_token,
	  "the API server refuses the token of a running pod" },
	{ "new-token", SERVER, proof_new_token, "the API server issues no token that it accepts" },
	{ "roles", SERVER, proof_roles, "the API server does not follow the cluster's roles" },
	{ "secrets", SERVER, proof_secrets, "the API server cannot read Secrets" },
	{ "apis", SERVER, proof_apis, "the API server lacks an API" },
	{ "aggregation", SERVER, proof_aggregation, "the API server cannot use an aggregated API" },
	{ "new-pod", SERVER, proof_new_pod,
	  "the API server would not admit a pod such as kube-proxy" },
	{ "ready", KUBELET, proof_ready, "the node does not take pods" },
	{ "logs", KUBELET, proof_logs, "the API server cannot read a pod's log" },
	{ "kubelet-settings", KUBELET, proof_kubelet_settings,
	  "the kubelet does not show its settings in /configz" },
	{ "room", KUBELET, proof_room, "the node has no room for its pods" },
	{ "pods", KUBELET, proof_pods, "the kubelet has ended a pod" },
	{ "nodes", SERVER, proof_nodes, "another node has failed" },
	{ "controllers", CONTROLLERS, proof_controllers, "a controller does not work" },
	{ NULL, SERVER, NULL, NULL },
};

static unsigned bit_of(const struct question *q)
{
	return 1U << (q - questions);
}

void proof_list_names(struct strs *names)
{
	for (const struct question *q = questions; q->name; q++)
		strs_add(names, q->name);
	strs_add(names, PROOF_OLD_KEYS);
}

int proof_check_names(const struct strs *names, struct err *err)
{
	auto_strs struct strs known = STRS_INIT;

	proof_list_names(&known);
	auto_free char *choices = strs_choices(&known);

	for (size_t i = 0; i < names->n; i++)
		if (!strs_has(&known, names->v[i]))
			return err_set(
				err, ERR_USAGE,
				"--skip-proof: '%s' is not a smoke test; use the option once "
				"for each of %s",
				names->v[i], choices);
	return 0;
}

/* ---- subjects ---- */

void proof_add_server(struct proof *p, struct node *host, int port)
{
	p->subjects = MUST(realloc(p->subjects, (p->n + 1) * sizeof(*p->subjects)));
	p->subjects[p->n++] = (struct proof_subject){ .node = host,
						      .port = port,
						      .notes = json_object() };
}

struct proof *proof_new(struct run *r)
{
	struct proof *p = MUST(calloc(1, sizeof(*p)));

	p->run = r;
	p->unproven = json_object();
	p->cluster.node = &r->all;
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		proof_add_server(p, n,
				 n->remote && n->facts.has_apiserver_manifest ?
					 node_plane(n)->api_port :
					 0);
	return p;
}

void proof_free(struct proof **proof)
{
	struct proof *p = TAKE(*proof);

	if (!p)
		return;
	for (size_t i = 0; i < p->n; i++)
		json_decref(p->subjects[i].notes);
	buf_wipe(&p->token);
	json_decref(p->unproven);
	free(p->subjects);
	free(p);
}

static struct proof_subject *subject_of(struct proof *p, const struct node *n)
{
	for (size_t i = 0; i < p->n; i++)
		if (p->subjects[i].node == n)
			return &p->subjects[i];
	return &p->cluster;
}

static bool applies(const struct proof_ask *a, const struct question *q)
{
	const struct run *r = a->proof->run;
	const struct node *n = a->subject->node;

	if (r->opt.skipped_proofs && strs_has(r->opt.skipped_proofs, q->name))
		return false;
	if (!n->name)
		return q->scope == CONTROLLERS;
	return q->scope == SERVER ? a->subject->port != 0 : q->scope == KUBELET && n->run == r;
}

/* A new client needs no lock, and has no connection from before the change. */
static int open_api(struct proof_ask *a, struct err *err)
{
	const struct run *r = a->proof->run;
	struct node *n = a->subject->node->name ? a->subject->node : r->now->seed;
	const struct kube_dial dial = cluster_dial(n);
	auto_wipe struct buf config = BUF_INIT;

	kube_write_config(r->now->api, NULL, &config);
	a->api = kube_open(ADMIN_CONF, buf_str(&config), config.len, &dial, err);
	if (!a->api)
		return -1;
	kube_set_patience(a->api, r->opt.patience_ms, r->stop);
	if (a->subject->port)
		kube_connect_to(a->api, n->address, a->subject->port);
	else if (r->now->direct)
		kube_connect_to(a->api, r->now->seed->address, node_plane(r->now->seed)->api_port);
	return 0;
}

static void end_pass(struct proof_ask *a)
{
	kube_close(a->api);
	json_decref(a->pods);
}

/* ---- before ---- */

/* Asks what the subject has not passed yet. Returns a bit for each question that fails. */
static unsigned ask_left(struct proof *p, struct proof_subject *s, unsigned left)
{
	AUTO(end_pass) struct proof_ask a = { .proof = p, .subject = s, .is_baseline = true };
	auto_err struct err why = ERR_INIT;
	bool answers = open_api(&a, &why) == 0 && questions->ask(&a, &why) == 0;
	unsigned failed = 0;

	if (answers && s->port && !p->token.len)
		proof_choose_token(&a);
	for (const struct question *q = questions; q->name; q++) {
		if (!(left & bit_of(q)) || !applies(&a, q))
			continue;
		err_clear(&why);
		if (answers && (q == questions || q->ask(&a, &why) == 0))
			s->had |= bit_of(q);
		else
			failed |= bit_of(q);
	}
	return answers ? failed : failed | SILENT;
}

static unsigned bits_of(enum scope scope)
{
	unsigned bits = 0;

	for (const struct question *q = questions; q->name; q++)
		bits |= q->scope == scope ? bit_of(q) : 0;
	return bits;
}

/* A question is skipped only if it keeps failing. One that has done so on two nodes that were Ready
 * and had an API costs no further wait, and only gets a second try. */
static unsigned ask_until_lasting(struct proof *p, struct proof_subject *s)
{
	unsigned failed = ask_left(p, s, ~0U);
	bool is_down = (failed & bits_of(KUBELET)) && !(failed & SILENT) &&
		       live_is_down(s->node, LIVE_READY);
	unsigned known = p->lasted_twice | (is_down ? bits_of(KUBELET) : 0);
	struct clock_poll poll = clock_poll_start(LIVE_LAST_MS, 1000);

	do
		failed = failed ? ask_left(p, s, failed) : 0;
	while ((failed & ~known) && run_pause(p->run, &poll));
	if (!(failed & SILENT) && !is_down) {
		p->lasted_twice |= p->lasted & failed;
		p->lasted |= failed;
	}
	return failed & ~SILENT;
}

static void take_baseline(struct proof *p, struct proof_subject *s)
{
	auto_strs struct strs left = STRS_INIT;

	if (s->has_baseline || !p->run->now->api)
		return;
	s->has_baseline = true;
	s->failed |= ask_until_lasting(p, s);
	for (const struct question *q = questions; q->name; q++)
		if (s->failed & ~s->had & bit_of(q))
			strs_add(&left, q->name);
	auto_free char *names = strs_join(&left, ", ");

	if (left.n)
		run_note(s->node, "the proof skips what fails before the change: %s", names);
}

static void begin(struct proof *p)
{
	if (p->has_begun)
		return;
	p->has_begun = true;
	for (size_t i = 0; i < p->n; i++)
		if (p->subjects[i].port)
			take_baseline(p, &p->subjects[i]);
}

static bool has_passed(const struct proof_subject *s, proof_question *ask)
{
	const struct question *q = questions;

	while (q->ask != ask)
		q++;
	return !(s->failed & bit_of(q));
}

bool proof_baseline(struct proof *p, struct node *n)
{
	struct proof_subject *s = subject_of(p, n);

	begin(p);
	take_baseline(p, s);
	return has_passed(s, s->port ? proof_administrator : proof_ready);
}

void proof_baseline_controllers(struct proof *p)
{
	proof_baseline(p, &p->run->all);
}

json_t *proof_save(const struct proof *p)
{
	json_t *saved = json_object();

	for (const struct proof_subject *s = p->subjects; s < p->subjects + p->n; s++) {
		auto_json json_t *names = json_object();

		for (const struct question *q = questions; q->name; q++)
			if (q->scope == SERVER && (s->had & bit_of(q)))
				json_object_set_new(names, q->name, json_true());
		if (json_object_size(names))
			json_object_set(saved, s->node->name, names);
	}
	if (p->cluster.had)
		json_object_set_new(saved, CLUSTER, json_true());
	return saved;
}

void proof_resume(struct proof *p, const json_t *saved)
{
	if (json_object_get(saved, CLUSTER))
		p->cluster.had = ~0U;
	for (struct proof_subject *s = p->subjects; s < p->subjects + p->n; s++)
		for (const struct question *q = questions; q->name; q++)
			if (json_object_get(json_object_get(saved, s->node->name), q->name))
				s->had |= bit_of(q);
}

/* ---- after ---- */

static int insist(struct proof_ask *a, const struct question *q, struct err *err)
{
	const struct run *r = a->proof->run;
	struct clock_poll poll = run_poll(r, SILENT_MS, 1000);
	int64_t refused_ms = clock_ms() + REFUSED_MS;
	auto_err struct err why = ERR_INIT;

	do {
		err_clear(&why);
		if (q->ask(a, &why) == 0)
			return 0;
		json_decref(TAKE(a->pods));
		run_saw("%s", q->failure);
	} while ((why.kind != ERR_UNHEALTHY || clock_ms() < refused_ms) && run_pause(r, &poll));
	if (run_stopped(r))
		return err_set(err, ERR_INTERRUPTED, "interrupted while proving the change");
	return err_set(err, ERR_UNHEALTHY,
		       "the proof '%s' fails: %s: %.400s; if you intend that, use --skip-proof %s",
		       q->name, q->failure, why.msg, q->name);
}

static int prove(struct proof *p, struct proof_subject *s, const json_t *kubelet, struct err *err)
{
	AUTO(end_pass) struct proof_ask a = { .proof = p, .subject = s, .kubelet = kubelet };

	if (s->had && open_api(&a, err) < 0)
		return -1;
	for (const struct question *q = questions; q->name; q++)
		if ((s->had & bit_of(q)) && applies(&a, q) && insist(&a, q, err) < 0) {
			s->failed = bit_of(q);
			return -1;
		}
	return 0;
}

static int annotate(struct run *r, const char *text, struct err *err)
{
	return kube_patch(r->now->api, RECORD,
			  json_pack("{s:{s:{s:s?}}}", "metadata", "annotations", UNPROVEN, text),
			  err);
}

/* The next run finds nothing to do on this node, and must not take that for success. */
static void remember_failure(struct proof *p, const struct proof_subject *s)
{
	auto_err struct err why = ERR_INIT;
	auto_free char *text = NULL;

	pthread_mutex_lock(&p->run->lock);
	json_object_set_new(p->unproven, s->node->name,
			    json_pack("{s:b}", questions[__builtin_ctz(s->failed)].name, 1));
	text = MUST(json_dumps(p->unproven, JSON_COMPACT));
	if (annotate(p->run, text, &why) < 0)
		run_warn(s->node, "cannot note the failure for the next run: %s", why.msg);
	pthread_mutex_unlock(&p->run->lock);
}

struct task {
	struct proof *proof;
	struct proof_change change;
};

static int look_node(struct node *n, struct err *err)
{
	const struct task *t = n->ctx;
	auto_err struct err why = ERR_INIT;

	if (prove(t->proof, subject_of(t->proof, n), t->change.kubelet, &why) == 0)
		return 0;
	if (t->change.take_back && why.kind == ERR_UNHEALTHY)
		return t->change.take_back(n, &why, err);
	if (why.kind == ERR_UNHEALTHY)
		remember_failure(t->proof, subject_of(t->proof, n));
	return err_set(err, why.kind, "%s", why.msg);
}

int proof_node(struct proof *p, struct node *n, const struct proof_change *change, struct err *err)
{
	static const struct step step = {
		.name = "proof", .doing = "proving the change", .check = look_node, .live = true
	};
	struct task t = { .proof = p };

	if (change)
		t.change = *change;
	return run_step_with(n, &step, &t, err);
}

int proof_server(struct proof *p, const struct node *host, struct err *err)
{
	if (prove(p, subject_of(p, host), NULL, err) < 0)
		return err_wrap(err, "%s", host->name);
	return 0;
}

static int look_cluster(struct node *all, struct err *err)
{
	struct proof *p = all->ctx;

	if (prove(p, &p->cluster, NULL, err) < 0)
		return -1;
	for (struct proof_subject *s = p->subjects; s < p->subjects + p->n; s++)
		if (!s->node->skipped && (s->port || !s->has_baseline) &&
		    prove(p, s, NULL, err) < 0)
			return err_wrap(err, "%s", s->node->name);
	return 0;
}

int proof_cluster(struct proof *p, struct err *err)
{
	static const struct step step = { .name = "proof-cluster",
					  .doing = "proving the change for the whole cluster",
					  .check = look_cluster,
					  .live = true };

	return run_step_with(&p->run->all, &step, p, err);
}

int proof_recheck(struct run *r, struct err *err)
{
	auto_json json_t *record = kube_get(r->now->api, RECORD, err),
			 *failed = json_loads(json_find_text(record,
							     "metadata.annotations." UNPROVEN),
					      0, NULL);
	auto_proof struct proof *p = proof_new(r);

	if (!failed)
		return record ? 0 : -1;
	proof_resume(p, failed);
	if (proof_cluster(p, err) < 0)
		return -1;
	return annotate(r, NULL, err);
}

/* Each mark of unfinished work against each command, and the way out of each mark and pair. All are whole commands. */
#include "site.h"

#include "cluster/begun.h"

#define STATE "/var/lib/hactl/"
#define CONFIG SYSTEM "/configmaps/kubeadm-config"
#define GOLDEN "tests/golden/unfinished.txt"
#define ROW_STRIDE 3
#define PAIR_STRIDE 13

static struct state clean, rotating;
static struct keys_ring ring;
static const char *golden;

/* ---- what scripts do to their marks ---- */

static void print_settings(const struct machine *n, struct buf *out)
{
	const char *keys = file(&n->disk, PKI PLANE_SECRETS_FILE);
	char sum[65];

	pki_sha256(keys, strlen(keys), sum);
	if (*keys)
		buf_printf(out, "file:" PKI PLANE_SECRETS_FILE "\t%s\n", sum);
	buf_puts(out, *file(&n->disk, STATE "settings/trying") ? "unfinished\t\n" : "");
}

static void change_settings(struct machine *n)
{
	for (int i = 0; paths[i]; i++) {
		if (!strstr(paths[i], STATE "settings/"))
			continue;
		if (strstr(file(&n->disk, paths[i]), "# state: "))
			set_file(&n->disk, PKI PLANE_SECRETS_FILE, n->disk.text[i]);
		n->disk.text[i] = NULL;
	}
}

static bool run_marked(struct machine *n, const struct remote_cmd *cmd, struct buf *out)
{
	const char *name = cmd->name ?: "", *how = var(cmd, "how");

	if (has_template(cmd->script, "settings-look.sh"))
		print_settings(n, out);
	else if (has_template(cmd->script, "settings-change.sh"))
		change_settings(n);
	else if (!strcmp(name, "etcd-move.sh") && plane_matches(how, "@(end|abandon)"))
		set_file(&n->disk, PLANE_ETCD_MOVE, "");
	else if (!strcmp(var(cmd, "verb"), "upgrade"))
		set_file(&n->disk, STATE "upgrading", "");
	else if (has_template(cmd->script, "machine-install.sh"))
		set_file(&n->disk, STATE "installing", "");
	else if (has_template(cmd->script, "containerd-upgrade.sh"))
		set_file(&n->disk, STATE "runtime", "");
	else if (!strcmp(name, "exec") && strstr(cmd->script, "/run/hactl-drill/undo"))
		set_file(&n->disk, "/run/hactl-drill/undo", "");
	else if (strstr(cmd->script, "ls " STATE "installing"))
		buf_puts(out, file(&n->disk, STATE "installing"));
	else if (strstr(cmd->script, "cat runtime/started"))
		buf_puts(out, file(&n->disk, STATE "runtime"));
	else if (plane_matches(how, "@(finish|finished)"))
		set_file(&n->disk, BEGUN, "");
	else
		return run_rejoin(n, cmd, out);
	return true;
}

/* ---- the marks, as earlier releases have stored them, too ---- */

static void annotate(const char *name, const char *value)
{
	json_t *config = json_deep_copy(object_at(CONFIG));
	auto_json json_t *patch = json_pack("{s:{s:{s:s}}}", "metadata", "annotations", name, value);

	store_merge(config, patch);
	put_object(CONFIG, config);
}

static void plant_ring(enum begun_mark mark)
{
	auto_ring struct keys_ring next = ring;
	auto_err struct err err = ERR_INIT;

	if (mark == BEGUN_SECRETS_KEY) {
		assert_int_equal(keys_begin(&next, KEYS_ROTATE, &err), 0);
	} else if (mark == BEGUN_RESTORED_KEYS) {
		keys_admit(&next, NULL);
	} else { /* only m1 has reached the last stage */
		next.serial--;
		next.stage = KEYS_WRITE;
		next.plain = KEYS_READS_PLAIN;
	}
	EACH_SERVER(n)
		if (INDEX(n) || mark != BEGUN_ENCRYPTION)
			set_ring(n, &next);
}

/* These share one line of a file, so no two occur together. */
static bool is_ring(int mark)
{
	return mark == BEGUN_SECRETS_KEY || mark == BEGUN_ENCRYPTION || mark == BEGUN_RESTORED_KEYS;
}

static void plant(enum begun_mark mark)
{
	static const char *const files[BEGUN_MARKS][3] = {
		[BEGUN_RESTORE] = { "m1", BEGUN, "restore" },
		[BEGUN_ETCD_MOVE] = { "m2", PLANE_ETCD_MOVE, "https://127.0.0.1:2379" },
		[BEGUN_JOIN] = { "m3", BEGUN, "join" },
		[BEGUN_UPGRADE] = { "m2", STATE "upgrading", "node " SIM_RELEASE },
		[BEGUN_NODE_SETTINGS] = { "m2", STATE "settings/trying", "yes" },
		[BEGUN_PACKAGES] = { "m2", STATE "installing", SIM_MINOR ".1 kubelet" },
		[BEGUN_RUNTIME] = { "m2", STATE "runtime", "yes" },
		[BEGUN_DRILL] = { "m2", "/run/hactl-drill/undo", "yes" },
		[BEGUN_UNTESTED] = { "m2", STATE "untested", "join" },
	};

	if (files[mark][0])
		set_file(&machine(files[mark][0])->disk, files[mark][1], files[mark][2]);
	if (is_ring(mark))
		plant_ring(mark);
	if (mark == BEGUN_SETTINGS)
		annotate("hactl-pending", "apiServer/extraArgs/v");
	if (mark == BEGUN_PROOF)
		annotate("hactl-unproven", "{\"m1\":{\"new-token\":true}}");
	if (mark == BEGUN_RESTART)
		put_object(SYSTEM "/configmaps/hactl-restart", json_pack("{s:{s:s, s:s, s:o}}", "data", "_command", "restart --all", "m1", "done",
									 "_time", json_sprintf("%lld", (long long)time(NULL))));
	if (mark == BEGUN_MISSED_ROTATION) {
		*machine("w1") = clean.nodes[SERVERS];
		machine("w1")->was_removed = true;
		set_file(&machine("w1")->disk, PKI "ca.crt", file(&clean.nodes->disk, PKI PLANE_RETIRED_FILE));
	}
}

static void plant_both(enum begun_mark one, enum begun_mark other)
{
	now = one == BEGUN_ROTATION || other == BEGUN_ROTATION ? rotating : clean;
	plant(one);
	if (other == BEGUN_JOIN && one <= BEGUN_ROTATION) /* the join that a restore leaves */
		machine("m3")->has_left = true;
	else
		plant(other);
}

static int start(void **state)
{
	auto_cert struct cert retired = cert_make(&(struct cert_spec){ .cn = "retired", .ca = 1 });
	auto_free char *top = getcwd(NULL, 0), *path = buf_text("%s/" GOLDEN, top);
	auto_err struct err err = ERR_INIT;

	golden = keep(path);
	site_start(state);
	site.ran = run_marked;
	site.tolerated = "";
	/* The model has no etcd machines, so a move ends by its undoing. */
	write_local("hactl.yaml", APPLIED_YAML "etcd: none\nsecurity: {encryptSecrets: true}\n");
	assert_int_equal(keys_start(&ring, &err), 0);
	EACH_SERVER(n) {
		set_ring(n, &ring);
		set_file(&n->disk, PKI PLANE_RETIRED_FILE, retired.cert_pem);
	}
	hactl(0, "apply --reconfigure");
	hactl(0, "etcd snapshot saved.db");
	clean = now;
	hactl(0, ROTATE("ca") " --pause-after sign");
	rotating = now;
	return 0;
}

/* ---- the table ---- */

/* Returns what 'status' lists. The caller frees it. */
static json_t *list_marks(void)
{
	hactl(COMMAND_ANY, "status -o json");
	auto_json json_t *all = json_loads(strchr(site.said.data, '{'), JSON_DISABLE_EOF_CHECK, NULL);

	assert_true(json_is_array(json_object_get(all, "unfinished")));
	return json_incref(json_object_get(all, "unfinished"));
}

static const char *first_command(const json_t *marks)
{
	auto_buf struct buf line = BUF_INIT;
	const json_t *word;

	JSON_EACH(word, json_object_get(json_array_get(marks, 0), "command"))
		buf_printf(&line, " %s", json_string_value(word));
	assert_memory_equal(buf_str(&line), " hactl ", 7);
	return keep(buf_str(&line) + 7);
}

static void print_row(enum begun_mark mark, struct buf *out)
{
	static const char *const lines[] = { "apply -n", "join --print", "replace --dead m3 -n", "apply --reconfigure -n", ("upgrade v" SIM_MINOR ".2 -n"),
					     "upgrade --runtime -n", "certs renew --all -n", "certs push -n", "certs renew --ca -n",
					     "keys rotate secrets -n", "keys rotate ca -n", "restart m2 -n", "remove w1 -n", "etcd defrag -n",
					     "etcd restore saved.db -n" };

	plant_both(mark, mark);
	auto_json json_t *marks = list_marks();
	auto_free char *advice = buf_text("'hactl %s'", first_command(marks));

	assert_int_equal(json_array_size(marks), 1);
	assert_string_equal(kube_text(json_array_get(marks, 0), "work"), begun_name(mark));
	assert_no_effect(COMMAND_ANY, "status", advice);
	buf_printf(out, "\n%s: %s\n", begun_name(mark), advice);
	for (size_t i = 0; i < sizeof(lines) / sizeof(*lines); i++) {
		plant_both(mark, mark);
		int status = hactl(COMMAND_ANY, lines[i]);
		const char *error = strstr(buf_str(&site.said), "hactl: ") ?: "";

		if (status && status != ERR_CHANGE && strstr(error, advice))
			buf_printf(out, "  %-34s refused with status %d\n", lines[i], status);
		else
			buf_printf(out, "  %-34s admitted\n", lines[i]);
	}
}

static void assert_row(enum begun_mark mark)
{
	auto_buf struct buf row = BUF_INIT;

	print_row(mark, &row);
	if (!strstr(read_local(golden), row.data))
		fail_msg(GOLDEN " lacks this:%s", row.data);
}

static void each_mark_admits_or_refuses_each_command(void **state)
{
	auto_buf struct buf table = BUF_INIT;

	(void)state;
	if (!getenv("FULL") && !getenv("GOLDEN_WRITE")) {
		for (int mark = sample_first(ROW_STRIDE); mark < BEGUN_MARKS; mark += ROW_STRIDE)
			assert_row(mark);
		return;
	}
	buf_puts(&table, "Each mark, the command that ends it, and what can run meanwhile. An admitted command still has its own guards.\n");
	for (int mark = 0; mark < BEGUN_MARKS; mark++)
		print_row(mark, &table);
	if (getenv("GOLDEN_WRITE"))
		write_local(golden, table.data);
	assert_string_equal(table.data, read_local(golden));
}

/* ---- the way out ---- */

/* What a user adds: consent, and the source of a restore. */
static const char *arguments_for(const char *command)
{
	if (!strcmp(command, "etcd restore"))
		return " saved.db --yes-destroy t";
	return strcmp(command, "keys rotate ca") ? "" : " --yes-destroy t --allow-outage";
}

static void follow_advice(int one, int other)
{
	auto_buf struct buf all = BUF_INIT;

	plant_both(one, other);
	for (int commands = 0; commands < 5; commands++) {
		auto_json json_t *marks = list_marks();

		if (commands && !json_array_size(marks))
			return;
		auto_free char *line = buf_text("%s%s", first_command(marks), arguments_for(first_command(marks)));

		hactl(COMMAND_ANY, line);
		buf_printf(&all, "$ hactl %s\n%s", line, buf_str(&site.said));
	}
	fputs(all.data, stderr);
	fail_msg("no way out of %s and %s", begun_name(one), begun_name(other));
}

/* A rotation and a move of etcd refuse each other. With both, the rotation would need the etcd machines, which the model lacks. */
static bool can_pair(int one, int other)
{
	return !(is_ring(one) && is_ring(other)) && !(one == BEGUN_ROTATION && other == BEGUN_ETCD_MOVE);
}

static void the_named_commands_end_each_mark_and_pair(void **state)
{
	int pairs = sample_first(PAIR_STRIDE);

	(void)state;
	for (int one = 0; one < BEGUN_MARKS; one++)
		for (int other = one; other < BEGUN_MARKS; other++)
			if (one == other || (can_pair(one, other) && pairs++ % sample(PAIR_STRIDE, 1) == 0))
				follow_advice(one, other);
}

static void a_mark_cannot_add_to_the_command(void **state)
{
	(void)state;
	now = clean;
	set_file(&machine("w1")->disk, STATE "upgrading", "node " SIM_RELEASE ";reboot --check id");
	put_object(SYSTEM "/configmaps/hactl-restart", json_pack("{s:{s:s, s:o}}", "data", "_command", "restart w1 --check id",
								 "_time", json_sprintf("%lld", (long long)time(NULL))));
	auto_json json_t *marks = list_marks();

	assert_int_equal(json_array_size(marks), 1);
	assert_string_equal(first_command(marks), "upgrade " SIM_RELEASE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_mark_admits_or_refuses_each_command),
		cmocka_unit_test(the_named_commands_end_each_mark_and_pair),
		cmocka_unit_test(a_mark_cannot_add_to_the_command),
	};

	return cmocka_run_group_tests(tests, start, site_stop);
}

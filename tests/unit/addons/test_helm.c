/* The scripts for helm, with a stand-in for it, and the lab's chart. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "addons/chart.h"
#include "base/file.h"
#include "kube/config.h"

static char dir[] = "/tmp/helm-XXXXXX";
static struct world {
	char helm[64], values[64];
	struct inventory inv;
	struct inv_addon given;
	struct addon addon;
	struct addons all;
	struct cluster now;
	struct run run;
	struct err err;
} w;

static void set_helm(const char *script)
{
	auto_free char *text = buf_text("#!/bin/sh\n%s\n", script);

	err_clear(&w.err);
	assert_int_equal(file_write(w.helm, text, strlen(text), 0700, &w.err), 0);
}

static void assert_part(const char *text, const char *part)
{
	if (!strstr(text ?: "", part))
		fail_msg("no '%s' in: %s", part, text ?: "");
}

static int begin(void **)
{
	static const char values[] = "db: {word: hunter22}\n";
	auto_free char *path = buf_text("%s:%s", mkdtemp(dir), getenv("PATH"));
	struct kube_config config;

	(void)snprintf(w.helm, sizeof(w.helm), "%s/helm", dir);
	(void)snprintf(w.values, sizeof(w.values), "%s/values", dir);
	setenv("PATH", path, 1);
	setenv("XDG_RUNTIME_DIR", dir, 1);
	kube_config_at("test", "api.test", 6443, &config);
	w.now.api = kube_open_config(&config, nullptr);
	w.given = (struct inv_addon){ .name = "shop", .chart = "tests/lab/chart", .space = "shop", .values = w.values };
	w.addon = (struct addon){ .inv = &w.given, .name = "shop" };
	w.all.current = &w.addon;
	w.run = (struct run){ .inv = &w.inv, .now = &w.now, .addons = &w.all, .all.run = &w.run };
	return file_write(w.values, values, strlen(values), 0600, &w.err);
}

/* The directory is empty only if the scripts have removed their files. */
static int end(void **)
{
	kube_close(w.now.api);
	addon_release(&w.addon);
	err_clear(&w.err);
	return unlink(w.helm) | unlink(w.values) | rmdir(dir);
}

static int load(const char *script)
{
	set_helm(script);
	addon_release(&w.addon);
	return addon_load(&w.run, &w.addon, "1.34.0", &w.err);
}

static void an_error_quotes_no_value(void **)
{
	assert_int_equal(load("printf 'Warning: a\\nError: schema:\\n- \"hunter22\" in \"%0100d\" is wrong\\n\\nUse --debug' >&2; exit 1"), -1);
	assert_string_equal(w.err.msg, "cannot render its chart: schema: - \"********\" in \"...\" is wrong");
}

static void only_a_template_that_reads_the_cluster_can_fail_without_it(void **)
{
	assert_int_equal(load("echo 'Error: template: shop/templates/secret.yaml:3: nil pointer' >&2; exit 1"), -1);
	assert_int_equal(load("echo 'Error: template: shop/templates/shop.yaml:3: nil pointer' >&2; exit 1"), 0);
}

static void such_a_chart_still_has_its_definitions(void **)
{
	assert_int_equal(load("for chart; do :; done\n"
			      "case $1 in package) tar -czf \"${2#*=}/shop.tgz\" -C \"$chart/..\" chart; exit ;; show) exit ;; esac\n"
			      "[ ! -e \"$chart/templates\" ] || { echo 'Error: template: shop/templates/shop.yaml:3: nil pointer' >&2; exit 1; }\n"
			      "echo '# Source: shop/crds/things.yaml'; cat \"$chart/crds/things.yaml\""),
			 0);
	assert_true(addon_is(json_array_get(w.addon.objects, 1), "CustomResourceDefinition"));
	assert_int_equal(w.addon.chart.start, 2);
}

static void definitions_objects_and_hooks_are_told_apart(void **)
{
	assert_int_equal(load("object() { echo \"---\n# Source: shop/$1/a\n{apiVersion: v1, kind: $2, metadata: {${3:-name: shop}}}\"; }\n"
			      "crds() { object templates CustomResourceDefinition; }; [ $1 != show ] || { crds; exit; }\n"
			      "object crds CustomResourceDefinition; crds; object templates Namespace; object templates Secret\n"
			      "for on in post-install pre-delete; do object templates Job \"generateName: a, annotations: {helm.sh/hook: $on}\"; done"),
			 0);
	assert_true(addon_is(json_array_get(w.addon.objects, 0), "Namespace"));
	assert_int_equal(w.addon.chart.start, 3);
	assert_int_equal(w.addon.chart.end, 5);
	assert_int_equal(json_array_size(w.addon.chart.hooks), 1);
}

static void an_old_helm_is_refused(void **)
{
	set_helm("echo v3.16.4+g1");
	assert_int_equal(helm_check(&w.run, &w.err), -1);
	assert_part(w.err.msg, "this machine has Helm 3.16; install");
	set_helm("echo v4.0.0+g1");
	assert_int_equal(helm_check(&w.run, &w.err), 0);
	assert_int_equal(w.all.helm, 4);
}

static void helm_gets_secrets_only_in_files(void **)
{
	assert_int_equal(load(":"), 0);
	set_helm("case $* in *hunter22* | *generated*) exit 1 ;; esac; echo \"$*\"; cat \"$KUBECONFIG\" /dev/fd/3\n"
		 "for word; do case $word in --post-renderer-args=*) cat \"${word#*=}\" ;; esac; done");
	for (w.all.helm = 3; w.all.helm <= 4; w.all.helm++) {
		auto_buf struct buf out = BUF_INIT;

		assert_int_equal(helm_run(&w.run, &(struct helm_order){ "upgrade", .prepared = "generated", .out = &out }, &w.err), 0);
		assert_part(out.data, "https://api.test:6443");
		assert_part(out.data, "hunter22}\ngenerated");
		assert_part(out.data, w.all.helm == 3 ? "--post-renderer=cat" : "--server-side=false --reset-values --post-renderer=hactl");
		assert_int_equal(helm_run(&w.run, &(struct helm_order){ "template", .out = &out }, &w.err), 0);
		assert_part(out.data, w.all.helm == 3 ? "--is-upgrade --validate --take-ownership --" : "false --is-upgrade --take-ownership --");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_error_quotes_no_value),
		cmocka_unit_test(only_a_template_that_reads_the_cluster_can_fail_without_it),
		cmocka_unit_test(such_a_chart_still_has_its_definitions),
		cmocka_unit_test(definitions_objects_and_hooks_are_told_apart),
		cmocka_unit_test(an_old_helm_is_refused),
		cmocka_unit_test(helm_gets_secrets_only_in_files),
	};

	return cmocka_run_group_tests(tests, begin, end);
}

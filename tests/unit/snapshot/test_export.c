/* What an export does with a claim. tests/cli/etcd-export.sh has the rest. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "snapshot/export.h"

static json_t *volume(const char *policy, const char *claim, const char *phase)
{
	return json_pack("{s:{s:s, s:{s:s, s:s}}, s:{s:s}}", "spec", "persistentVolumeReclaimPolicy",
			 policy, "claimRef", "namespace", "shop", "name", claim, "status", "phase",
			 phase);
}

static void assert_claim(const char *policy, json_t *live, const char *state, const char *keeps)
{
	auto_json json_t *saved = volume(policy, "data", "Bound"),
			 *claim = json_pack("{s:{s:s, s:s}, s:{s:s}}", "metadata", "namespace",
					    "shop", "name", "data", "spec", "volumeName", "pv");
	auto_buf struct buf text = BUF_INIT;

	assert_string_equal(export_judge_claim(claim, saved, live, &text) ?: "", state);
	assert_string_equal(json_find_text(claim, "spec.volumeName"), keeps);
	json_decref(live);
}

static void a_claim_keeps_its_volume_while_that_may_have_its_data(void **)
{
	assert_claim("Delete", volume("Delete", "data", "Bound"), "", "pv");
	assert_claim("Delete", volume("Retain", "data", "Released"), "released", "pv");
	assert_claim("Retain", json_object(), "unlisted", "pv");
	assert_claim("Delete", NULL, "unknown", "pv");
	assert_claim("Delete", json_object(), "gone", "");
	assert_claim("Retain", volume("Retain", "other", "Bound"), "taken", "");
}

static void a_claim_or_secret_of_a_controller_is_exported(void **)
{
	auto_json json_t *claim = json_pack("{s:s, s:s, s:{s:[{s:b}]}}", "apiVersion", "v1", "kind",
					    "PersistentVolumeClaim", "metadata", "ownerReferences",
					    "controller", true);

	assert_false(export_is_needless(claim));
	json_object_set_new(claim, "kind", json_string("Secret"));
	assert_false(export_is_needless(claim));
	json_object_set_new(claim, "kind", json_string("Pod"));
	assert_true(export_is_needless(claim));
}

int main()
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_claim_keeps_its_volume_while_that_may_have_its_data),
		cmocka_unit_test(a_claim_or_secret_of_a_controller_is_exported),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

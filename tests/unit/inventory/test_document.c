#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <jansson.h>
#include <string.h>

#include "inventory/inventory.h"

/* Caller frees. */
static char *document(void (*write)(FILE *))
{
	char *text = NULL;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	assert_non_null(out);
	write(out);
	fclose(out);
	return text;
}

static void the_schema_is_json_and_refuses_unknown_keys(void **state)
{
	auto_free char *text = document(inventory_schema);
	json_error_t error;
	json_t *schema = json_loads(text, JSON_REJECT_DUPLICATES, &error);
	json_t *node, *port;
	int min, max, more;

	(void)state;
	if (!schema)
		fail_msg("%d:%d: %s", error.line, error.column, error.text);
	assert_int_equal(json_unpack(schema, "{s:b, s:{s:{s:o}, s:{s:{s:o}}}}", "additionalProperties", &more,
				     "properties", "controlPlane", "items", &node, "ssh", "properties", "port",
				     &port), 0);
	assert_false(more);
	node = json_array_get(json_object_get(node, "anyOf"), 1);
	assert_non_null(json_object_get(json_object_get(node, "properties"), "address"));
	assert_int_equal(json_unpack(port, "{s:i, s:i}", "minimum", &min, "maximum", &max), 0);
	assert_int_equal(min, 1);
	assert_int_equal(max, 65535);
	json_decref(schema);
}

static void the_manual_leaves_no_dash_to_roff(void **state)
{
	auto_free char *text = document(inventory_man);

	(void)state;
	assert_non_null(strstr(text, ".TP\n\\fBvirtualRouterID\\fP (number)\n"));
	for (size_t i = 0; text[i]; i++)
		assert_true(text[i] != '-' || (i > 0 && text[i - 1] == '\\'));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_schema_is_json_and_refuses_unknown_keys),
		cmocka_unit_test(the_manual_leaves_no_dash_to_roff),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

#include "cmd.h"
#include "inventory/inventory.h"

extern const struct cli_cmd config_explain, config_init, config_migrate, config_render,
	config_validate;

static int print_schema(const void *, char **, struct err *)
{
	inventory_schema(stdout);
	return 0;
}

static const struct cli_cmd config_schema = {
	.name = "schema",
	.summary = "print the JSON schema of hactl.yaml, for editors",
	.description = "With the schema, an editor completes, explains and checks the fields. Save "
		       "it beside hactl.yaml. The comment in the example is for editors that use "
		       "yaml-language-server, such as VS Code with the YAML extension.",
	.examples = "hactl config schema >hactl.schema.json\n"
		    "sed -i '1i # yaml-language-server: $schema=hactl.schema.json' hactl.yaml",
	.run = print_schema,
};

static const struct cli_cmd *const subs[] = { &config_init,
					      &config_validate,
					      &config_migrate,
					      &config_render,
					      &config_explain,
					      &config_schema,
					      NULL };

const struct cli_cmd cmd_config = {
	.name = "config",
	.summary = "create, check and convert configuration files",
	.subs = subs,
};

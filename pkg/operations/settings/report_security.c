/* Lists the differences in security, and in the record of the cluster's choices. */
#include "defaults/defaults.h"
#include "settings/parts.h"
#include "steps/steps.h"

static int list_secured(struct settings_report *out, struct node *n, struct err *err)
{
	const char *why = keys_why_unsigned(n, 0);
	auto_strs struct strs files = STRS_INIT;

	if (why)
		settings_list_text(out, PLANE_ROLLING, "security.signKubeletCertificates", why,
				   STEPS_RECONFIGURE, n->name);
	if (steps_list_open_files(n, &files, err) < 0)
		return err_wrap(err, "%s", n->name);
	for (size_t i = 0; i < files.n; i++)
		settings_list_text(out, PLANE_ROLLING, "security.profile", files.v[i],
				   STEPS_RECONFIGURE, n->name);
	return 0;
}

static void list_choices(struct settings_report *out, struct run *r)
{
	auto_strs struct strs changes = STRS_INIT;

	defaults_list_changes(r, &changes);
	if (!changes.n && !defaults_is_recorded(r))
		strs_add(&changes, "the cluster's record of its choices is missing or outdated");
	for (size_t i = 0; i < changes.n; i++)
		settings_list_text(out, PLANE_COMMAND, "choices", changes.v[i], SETTINGS_APPLY,
				   NULL);
}

int settings_list_security(struct settings_report *out, struct run *r, struct err *err)
{
	const char *secrets = settings_describe_secrets(r->settings);

	list_choices(out, r);
	if (secrets)
		settings_list_text(out, PLANE_ROLLING, "security.encryptSecrets", secrets,
				   STEPS_RECONFIGURE, NULL);
	if (run_any(r, keys_should_sign) && keys_read_signer(r, err) < 0)
		return -1;
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (settings_is_known(n) && list_secured(out, n, err) < 0)
			return -1;
	return 0;
}

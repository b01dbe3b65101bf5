/* How a hosted cluster differs. cluster/ops.h explains the fields. */
#include "kinds/kinds.h"

#include "addons/addons.h"
#include "addons/dns.h"
#include "apply/apply.h"
#include "defaults/defaults.h"
#include "defrag/defrag.h"
#include "groups/groups.h"
#include "hosted/hosted.h"
#include "keys/keys.h"
#include "members/members.h"
#include "proxy/proxy.h"
#include "renew/renew.h"
#include "repair/repair.h"
#include "rotate/rotate.h"
#include "round/round.h"
#include "settings/parts.h"
#include "snapshot/restore.h"
#include "steps/kubeadm.h"
#include "steps/reset.h"
#include "steps/steps.h"
#include "steps/timers.h"
#include "upgrade/upgrade.h"
#include "vip/vip.h"

#define LIST(...) ((run_recipe *const[]){ __VA_ARGS__, NULL })

const struct cluster_ops kinds_machines = {
	.find = LIST(cluster_find_on_nodes),
	.resolve = defaults_resolve,
	.version = cluster_seed_version,
	.is_created = cluster_has_finished_init,
	.owns = apply_has_seeds_ca,
	.cures = repair_cures,

	.endpoint = LIST(apply_need_seed, proxy_apply, steps_settle, steps_timers, groups_apply,
			 members_apply, apply_make_room, vip_apply_haproxy, vip_apply_keepalived),
	.nodes = LIST(steps_files, apply_seed, addons_install_plugin, apply_join,
		      addons_start_plugin, steps_ready, round_aim_kubelets, hosted_place,
		      addons_apply_dns, addons_install_others),
	.read_pki = LIST(steps_read_seeds_pki),

	.revive = LIST(settings_revive_move, settings_revive),
	.add_names = LIST(settings_add_names),
	.move_seed = LIST(settings_move_seed),
	.check_settings = LIST(settings_check_policies),
	.change_settings = LIST(settings_change_nodes),
	.undo_settings = LIST(settings_undo_nodes),

	.renew = LIST(rotate_catch_up),
	.reopen = LIST(renew_use_admin_conf),
	.sign_client = steps_sign_on_node,

	.keys = &keys_on_nodes,
	.scrub = LIST(defrag_scrub),

	.is_upgraded = upgrade_has_only_nodes,
	.upgrade = LIST(upgrade_try_options),

	.choose_member = cluster_choose_member,
	.open_etcd = snapshot_open_node,
	.pack_pki = snapshot_pack_node,
	.restore = LIST(snapshot_restore_nodes),

	.reset = LIST(steps_reset_workers, steps_reset_control_plane),
};

const struct cluster_ops kinds_hosted = {
	.find = LIST(hosted_find, cluster_check_found),
	.resolve = defaults_resolve,
	.version = hosted_version,
	.is_created = cluster_has_api,
	.owns = apply_has_endpoint,
	.read_begun = apply_read_hosted_marks,
	.cures = repair_cures,

	.look_new = LIST(apply_look_at_hosts),
	.check_new = LIST(apply_check_hosts),
	.endpoint = LIST(apply_host, steps_settle, groups_apply),
	.nodes = LIST(addons_install_plugin, apply_join, addons_start_plugin, steps_ready,
		      addons_apply_dns, addons_install_others),
	.read_pki = LIST(steps_read_api_ca),

	.revive = LIST(apply_revive_hosted),
	.check_settings = LIST(settings_check_hosted),
	.change_settings = LIST(settings_change_hosted, settings_change_nodes),
	.undo_settings = LIST(settings_undo_hosted, settings_undo_nodes),

	.renew = LIST(renew_hosted, rotate_catch_up),
	.sign_client = steps_sign_on_host,

	.keys = &keys_in_record,
	.scrub = LIST(hosted_scrub),

	.is_upgraded = upgrade_has_hosted,
	.check_upgrade = LIST(upgrade_check_hosted),
	.upgrade = LIST(upgrade_hosted),

	.choose_member = snapshot_choose_host,
	.open_etcd = snapshot_open_hosted,
	.pack_pki = snapshot_pack_hosted,
	.restore = LIST(snapshot_restore_hosted),

	.reset = LIST(hosted_open, steps_reset_workers, hosted_remove),
};

/* The fields for what nodes do while hactl does not run. */
#include "inventory/inventory.h"
#include "inventory/keys.h"

#define MINUTE_MS (60L * 1000)
#define DAY_MS (24 * 60 * MINUTE_MS)

/* Offsets in struct inv_maintenance. */
static const struct inv_key snapshot_keys[] = {
	{ .name = "every",
	  .type = INV_DURATION,
	  .offset = offsetof(struct inv_maintenance, every_ms),
	  .min = MINUTE_MS,
	  .max = DAY_MS,
	  .safe = "12h",
	  .word = "none",
	  .help = "How often each node saves one. The nodes take turns within that time." },
	{ .name = "keep",
	  .type = INV_INT,
	  .offset = offsetof(struct inv_maintenance, keep),
	  .min = 1,
	  .max = 1000,
	  .safe = "6",
	  .help = "How many each node keeps at least, an interval apart. It keeps older ones "
		  "that are not copied yet, or are from before a recent restore." },
	{ .name = "copyCommand",
	  .type = INV_STR,
	  .offset = offsetof(struct inv_maintenance, copy_command),
	  .rule = &inv_command_rule,
	  .secret = true,
	  .example = "rclone copy \"$1\" backup:data && rclone copy \"$2\" vault:keys",
	  .safe = "none",
	  .word = "none",
	  .help = "A shell command that the node runs as root for each snapshot. $1 is the "
		  "snapshot, and $2 an archive "
		  "with the cluster's keys. A restore on new machines needs both. With none, the "
		  "snapshots are lost with the machines." },
	{ .name = "copyTimeout",
	  .type = INV_DURATION,
	  .offset = offsetof(struct inv_maintenance, copy_timeout_ms),
	  .min = 1000,
	  .max = DAY_MS,
	  .safe = "30m",
	  .help = "Time limit for copyCommand." },
	{ .type = INV_END },
};

const struct inv_key inv_maintenance_keys[] = {
	{ .name = "renewCertificates",
	  .type = INV_BOOL,
	  .offset = offsetof(struct inv_maintenance, renews),
	  .safe = "true",
	  .help = "Whether a node renews its certificates once a third of their period is left, "
		  "and at boot if they have expired. "
		  "hactl then signs the kubelets' serving certificates for as long as the CA "
		  "lasts." },
	{ .name = "etcd",
	  .type = INV_BOOL,
	  .offset = offsetof(struct inv_maintenance, etcd),
	  .safe = "true",
	  .help = "Whether a node defragments its etcd member, recovers from a full database, and "
		  "hands over the leadership "
		  "if its disk is slow. Not for an external etcd." },
	{ .name = "snapshots",
	  .type = INV_MAP,
	  .keys = snapshot_keys,
	  .word = "none",
	  .help = "Snapshots of each node's etcd member, in its /var/lib/hactl/snapshots. none "
		  "turns them off. Not for "
		  "an external etcd." },
	{ .type = INV_END },
};

bool inventory_maintains(const struct inventory *inv)
{
	return inv->maintenance.renews || inv->maintenance.etcd || inv->maintenance.every_ms;
}

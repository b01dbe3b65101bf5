/* The fields of timeouts. */
#include "inventory/inventory.h"
#include "inventory/keys.h"

#define ONE_DAY_MS (24 * 60 * 60 * 1000)

const struct inv_key inv_timeout_keys[] = {
	{ .name = "kubeadm",
	  .type = INV_DURATION,
	  .offset = offsetof(struct inventory, timeouts.kubeadm_ms),
	  .min = 1000,
	  .max = ONE_DAY_MS,
	  .fallback = "15m",
	  .help = "Time limit for kubeadm init or join on a node, including image downloads. When "
		  "it is reached, hactl reports the likely cause; kubeadm keeps running, and the "
		  "next run waits for it." },
	{ .name = "silence",
	  .type = INV_DURATION,
	  .offset = offsetof(struct inventory, timeouts.silence_ms),
	  .min = 1000,
	  .max = ONE_DAY_MS,
	  .fallback = "10m",
	  .help = "How long kubeadm can run without output. It prints nothing while it pulls "
		  "images, and for up to 4 minutes while it waits for the control plane." },
	{ .name = "install",
	  .type = INV_DURATION,
	  .offset = offsetof(struct inventory, timeouts.install_ms),
	  .min = 1000,
	  .max = ONE_DAY_MS,
	  .fallback = "15m",
	  .help = "Time limit for installing packages on a node." },
	{ .name = "ready",
	  .type = INV_DURATION,
	  .offset = offsetof(struct inventory, timeouts.ready_ms),
	  .min = 1000,
	  .max = ONE_DAY_MS,
	  .fallback = "3m",
	  .help = "Time limit for a node to become Ready after it has joined." },
	{ .name = "drain",
	  .type = INV_DURATION,
	  .offset = offsetof(struct inventory, timeouts.drain_ms),
	  .min = 1000,
	  .max = ONE_DAY_MS,
	  .fallback = "10m",
	  .help = "Time limit for draining a node. When it is reached, hactl uncordons the node." },
	{ .type = INV_END },
};

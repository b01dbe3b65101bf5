/*
 * A control plane as a value: the one that a kubeadm file asks for, or the one that the manifests
 * of a node start. The latter is known also while the API is down.
 */
#ifndef PLANE_PLANE_H
#define PLANE_PLANE_H

#include "kubeadm/kubeadm.h"
#include "plane/pod.h"

/* hactl's files for the API server are in the PKI directory, which that mounts read-only. */
#define PLANE_SECRETS_FILE "hactl-secrets.yaml"
#define PLANE_AUDIT_FILE "hactl-audit.yaml"
/* After a rotation, the control-plane nodes share two more. With the bridge, clients that know only
 * an earlier CA verify a server: it is the present CA, signed by the one before. */
#define PLANE_BRIDGE_FILE "hactl-bridge.pem"
#define PLANE_ETCD_PROXY "127.0.0.1:2389" /* leads to the etcd machines */
#define PLANE_ETCD_PROXY_URL "https://" PLANE_ETCD_PROXY
#define PLANE_ETCD_HEALTH_PORT 2381
#define PLANE_ETCD_MOVE "/var/lib/hactl/etcd-move" /* the mark, on control-plane nodes */
#define PLANE_CHOICES_FILE "hactl-choices.yaml" /* see defaults/record.c */
#define PLANE_PROTECT_FILE "hactl-protect.yaml" /* becomes part of that */
#define PLANE_RETIRED_FILE "hactl-retired.pem" /* each earlier ca.crt and sa.pub */

enum plane_part { PLANE_ETCD, PLANE_API, PLANE_MANAGER, PLANE_SCHEDULER, PLANE_PARTS };
const char *plane_part_name(enum plane_part part); /* "kube-apiserver" */

/* Where a node reaches a server of its own. */
struct plane_port {
	char *host;
	int port; /* 0 if it does not serve with TLS */
};

/* Paths are the node's, and have no final slash. */
struct plane {
	bool runs;              /* it is from manifests */
	bool external_etcd;     /* it does not run on the control-plane nodes */
	bool has_etcd_machines; /* that etcd is hactl's own */
	bool moves_etcd;        /* to them, so control-plane nodes may have members, too */
	int api_port, peer_port;
	int kubelet_port;                     /* always from the kubeadm file */
	struct plane_port etcd, etcd_gateway; /* gRPC, and the same calls as JSON */
	char *pki_dir, *etcd_pki_dir;
	char *etcd_dir;             /* "" if etcd's data is not in a directory of the node */
	char *encryption_config;    /* the API server's file with the keys for Secrets, or "" */
	char *api_cert, *etcd_cert; /* what these servers present, as plane_pki_name() has it */
	char *service_subnet, *pod_subnet; /* the latter may be "" */
	struct strs shared; /* PKI files that all control-plane nodes have, by their names */
	struct strs certs;  /* certificates and kubeconfigs that the pods use, by their paths */
	struct plane_pod pods[PLANE_PARTS];
};

void plane_from_kubeadm(const struct kubeadm_facts *k, struct plane *out);

/* What the pods do not show is as in base. pods has PLANE_PARTS entries. */
void plane_from_pods(const struct plane_pod *pods, const struct plane *base, struct plane *out);
/* Returns what kubeadm makes of the same settings on another node. It mounts each directory at its
 * own path, whatever was done to this node's volumes. */
void plane_for_newcomers(const struct plane *running, const struct plane *base, struct plane *out);

void plane_release(struct plane *p);
#define auto_plane AUTO(plane_release)

/* A PKI file's name is relative to pki_dir, as kubeadm has it ("etcd/ca.crt"), or absolute. The
 * caller frees the results. */
char *plane_pki_path(const struct plane *p, const char *name);
char *plane_pki_name(const struct plane *p, const char *path);

/* Lists what a kubeadm file sets, and the running plane contradicts: "certificatesDir is /pki, but
 * the cluster uses /srv/pki". kubeadm's defaults contradict nothing. */
void plane_contradictions(const struct plane *wanted, const struct plane *running,
			  struct strs *out);

#endif

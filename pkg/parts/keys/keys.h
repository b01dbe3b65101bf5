/* A cluster's keys: where they are kept, the Secrets that they encrypt, and what they sign. */
#ifndef KEYS_KEYS_H
#define KEYS_KEYS_H

#include "cluster/cluster.h"
#include "keys/ring.h"
#include "plane/options.h"

/* During a rotation, ca.crt has two CAs. The controller manager then signs with this file. */
#define KEYS_SIGNER_FILE "hactl-signer.pem"

/* ---- on_nodes.c, in_record.c ---- */

/* What depends on the kind of cluster. All need the facts, and only check_servers the API. */
struct keys_store {
	run_recipe *open; /* for a run that has not found the cluster */
	/* Returns a setting that API servers run with, or "". The caller frees it. */
	char *(*option)(const struct run *r, const char *key);
	/* Appends a file of the PKI directory, if it exists. made, in seconds since 1970, may be
	 * NULL. */
	int (*read_file)(struct run *r, const char *name, struct buf *out, int64_t *made,
			 struct err *err);
	/* Reads the latest ring, if there is one. Returns 1 if an API server lacks it. */
	int (*read_ring)(struct run *r, struct keys_ring *out, struct err *err);
	/* For the API server that a restore is about to start. */
	int (*write_ring)(struct run *r, const struct buf *text, struct err *err);
	run_recipe *check_servers; /* refuses if a change would not reach all API servers */
	struct kube *(*open_etcd)(struct run *r, struct err *err);
};
extern const struct keys_store keys_on_nodes, keys_in_record;

static inline const struct keys_store *keys_store(const struct run *r)
{
	return r->now->ops->keys;
}

/* ---- use.c ---- */

/* Returns the path of the ring's file. The caller frees it. */
char *keys_path(const struct run *r);
enum keys_use { KEYS_UNUSED, KEYS_OURS, KEYS_USERS };
/* Return whose encryption file these settings name, and whose the API servers run with. */
enum keys_use keys_use_in(const struct run *r, const json_t *settings);
enum keys_use keys_use(const struct run *r);
/* Sets or removes the option for the ring's file. Leaves that for a user's file. */
void keys_set_use(const struct run *r, json_t *settings, bool is_on);
/* Like keys_parse(). place names the owner of the file, for the error. */
int keys_take(const char *place, const struct buf *text, struct keys_ring *out, struct err *err)
	MUST_CHECK;
/* Reads the copy that a .pki.tar has left in kubeadm.files, if there is one. It counts only where
 * the cluster has none. */
int keys_read_copy(const struct run *r, struct keys_ring *out, struct err *err) MUST_CHECK;
/* Returns the command that finishes the ring's change: "hactl keys rotate secrets". */
const char *keys_finisher(const struct keys_ring *ring);
/* Sets an error that names the change under way. Returns -1. */
int keys_refuse(const struct keys_ring *ring, struct err *err);

/* ---- list.c ---- */

/* Returns what 'hactl keys status -o json' prints. The caller frees it. */
json_t *keys_list(struct run *r, struct err *err) MUST_CHECK;

/* ---- rewrite.c ---- */

/* Finds what would stop a change halfway, and changes nothing. */
int keys_try_change(struct run *r, struct err *err);
/* Stores each Secret as the ring's writer does, and proves that in etcd. */
int keys_rewrite(struct run *r, const struct keys_ring *ring, struct err *err) MUST_CHECK;

/* ---- publish.c: what the API stores of the CAs and the key for tokens ---- */

#define KEYS_CA_FIELD "certificate-authority-data"
/* Appends the decoded value of a field in a kubeconfig as kubeadm writes it. Returns false if
 * there is none. */
bool keys_get_field(const struct buf *config, const char *field, struct buf *out);
void keys_set_field(struct buf *config, const char *field, const struct buf *value);
/* Returns true if one of these public keys has signed the token, going by its header. */
bool keys_has_issued(const struct buf *keys, const char *token);
bool keys_has_id(const struct buf *keys, const char *kid);

/* Gives cluster-info and extension-apiserver-authentication the nodes' CAs, and no others. */
int keys_publish(struct run *r, struct err *err);
/* Makes the controller manager replace the tokens in Secrets that these keys have signed. only
 * lists "namespace/name", and is NULL for all. */
int keys_renew_stored_tokens(struct run *r, const struct buf *keys, const struct strs *only,
			     struct err *err) MUST_CHECK;
/* Adds "the Secret namespace/name" for each of them. */
int keys_list_stored_tokens(struct run *r, const struct buf *keys, struct strs *out,
			    struct err *err) MUST_CHECK;
int keys_delete_bootstrap_tokens(struct run *r, struct err *err);
/* After a restore: does all that, if the cluster has had a rotation. */
int keys_keep_retired(struct run *r, struct err *err);

/* ---- kubelet.c: these need facts with certificates ---- */

/* Sets now->signer, once. Returns 0 if the cluster lacks the CA's key, otherwise 1. */
int keys_read_signer(struct run *r, struct err *err) MUST_CHECK;
/* Returns true if hactl has signed the kubelet's serving certificate. */
bool keys_has_signed(const struct node *n);
bool keys_signs_itself(const struct node *n); /* as a kubelet does by default */
/* Returns true if hactl.yaml or the API servers demand that. */
bool keys_should_sign(const struct node *n);

/* The remaining functions need the signer. */

/* Lists the names and addresses that its certificate can have. */
void keys_list_hosts(const struct node *n, struct strs *out);
/* Returns true if an API server that verifies kubelets accepts it, or the one that hactl signs. */
bool keys_will_verify(const struct node *n);
/* Returns why hactl must sign one that lasts for so many days, or NULL. */
const char *keys_why_unsigned(const struct node *n, int days);
/* Without restarts, the caller restarts the kubelet next. Nodes can call it in parallel. */
int keys_sign_kubelet(struct node *n, bool restarts, struct err *err) MUST_CHECK;
/* Returns true if the cluster is to run unattended, so that these last as long as the CA. */
bool keys_sign_for_good(const struct run *r);
/* Returns true if it is, and hactl has signed this one for less. */
bool keys_ends_early(const struct node *n);

#endif

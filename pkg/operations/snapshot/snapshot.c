/* Copies etcd's data to this machine, and checks such copies. */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "base/file.h"
#include "cluster/external.h"
#include "hosted/hosted.h"
#include "kubeadm/releases.h"
#include "pki/sign.h"
#include "remote/tar.h"
#include "snapshot/content.h"
#include "snapshot/snapshot.h"
#include "steps/steps.h"
#include "tmpl/tmpl.h"

#define MAX_FILE (1 << 20)
#define PAGE 512          /* the database's size is a multiple of this */
#define HASH 32           /* bytes of a SHA-256, which etcd puts at the end */
#define ANSWER_MS 5000
#define VERIFY_MS (60 * 60 * 1000)

/* ---- what else a restore needs ---- */

/* path is absolute; the tar has it without the slash. */
static void pack(struct buf *tar, struct buf *sums, const char *path, const struct buf *data)
{
	char hex[65];

	pki_sha256(buf_str(data), data->len, hex);
	buf_printf(sums, "%s  %s\n", hex, path + 1);
	tar_add(tar, path + 1, 0600, buf_str(data), data->len);
}

static int pack_encryption(struct node *n, const char *path, struct buf *tar, struct buf *sums,
			   struct err *err)
{
	auto_wipe struct buf config = BUF_INIT;
	bool found;

	if (!*path)
		return 0;
	buf_reserve(&config, 64 << 10);
	if (remote_get(n->remote, &path, 1, &config, &found, MAX_FILE, err) < 0)
		return -1;
	if (found)
		pack(tar, sums, path, &config);
	else if (!strcmp(path, node_plane(n)->encryption_config))
		return err_set(err, ERR_FAILED, "'%s' does not exist", path);
	return 0;
}

int snapshot_pack_node(struct node *n, struct buf *tar, struct buf *sums, struct err *err)
{
	const struct cluster_file *files = n->run->now->pki;
	auto_free char *ring = node_pki_path(n, PLANE_SECRETS_FILE),
		       *used = strs_copy(node_plane(n)->encryption_config);
	struct node *seed = n->run->now->seed;
	int rc;

	n->run->now->seed = n;
	rc = steps_read_seeds_pki(n->run, err);
	n->run->now->seed = seed;
	for (size_t i = 0; i < CLUSTER_MAX_PKI && files[i].name; i++) {
		auto_free char *name = node_pki_path(n, files[i].name);
		auto_buf struct buf signer = BUF_INIT;

		/* a new cluster could not finish a rotation, so it gets only the keys that sign */
		if (*n->facts.rotation &&
		    plane_matches(files[i].name, "@(?(etcd/|front-proxy-)ca.crt|sa.pub)"))
			pki_add_blocks(&signer, &files[i].data, 1);
		if (files[i].found)
			pack(tar, sums, name, signer.len ? &signer : &files[i].data);
	}
	/* earlier snapshots need its retired keys, also if it is no longer in use */
	if (strcmp(ring, used) != 0 && pack_encryption(n, ring, tar, sums, err) < 0)
		return -1;
	return pack_encryption(n, used, tar, sums, err) < 0 ? -1 : rc;
}

/* The record may have the only copy of a file. */
int snapshot_pack_hosted(struct node *n, struct buf *tar, struct buf *sums, struct err *err)
{
	const struct run *r = run_owner(n->run);
	const struct strs *names = &run_plane(r)->shared;
	auto_json json_t *files = hosted_files(r->hosted);
	auto_wipe struct buf config = BUF_INIT;
	const char *file;

	for (size_t i = 0; i < names->n; i++) {
		auto_free char *name = buf_text("pki/%s", names->v[i]),
			       *path = buf_text("/etc/kubernetes/%s", name);
		auto_wipe struct buf data = BUF_INIT;

		hosted_read_key(r->hosted, name, &data);
		if (data.len)
			pack(tar, sums, path, &data);
		json_object_del(files, path);
	}
	PLANE_EACH(file, files) {
		const char *base64 = json_string_value(json_object_get(files, file)) ?: "";
		auto_wipe struct buf data = BUF_INIT;

		buf_reserve(&data, strlen(base64) + 1);
		if (pki_base64_decode(base64, strlen(base64), &data, err) < 0)
			return -1;
		pack(tar, sums, file, &data);
	}
	hosted_write_kubeadm_file(r->hosted, &config);
	pack(tar, sums, "/kubeadm.yaml", &config);
	return 0;
}

/* The data is worth more than a key that a broken node lacks. */
static int take_keys(struct node *n, struct snapshot *s, struct err *err)
{
	auto_buf struct buf sums = BUF_INIT;

	buf_reserve(&s->keys, 256 << 10);
	if (run_owner(n->run)->now->ops->pack_pki(n, &s->keys, &sums, &s->lack) < 0 &&
	    (s->lack.kind == ERR_CONNECT || s->lack.kind == ERR_INTERRUPTED))
		return err_set(err, s->lack.kind, "%s", s->lack.msg);
	tar_add(&s->keys, "SHA256SUMS", 0600, buf_str(&sums), sums.len);
	tar_end(&s->keys);
	return 0;
}

/* ---- the database ---- */

struct copy {
	struct file_new *file;
	/* a snapshot is as large as the database, and a little larger if that grows meanwhile */
	int64_t room;
};

static int add_piece(void *ctx, const void *data, size_t len, struct err *err)
{
	struct copy *c = ctx;

	c->room -= (int64_t)len;
	if (c->room < 0)
		return err_set(err, ERR_REMOTE, "the snapshot is much larger than the database");
	return file_add(c->file, data, len, err);
}

/* gRPC needs a connection of its own. */
struct kube *snapshot_open_hosted(struct node *n, struct etcd_state *state, struct err *err)
{
	const struct hosted *g = run_owner(n->run)->hosted;
	auto_kube struct kube *k = hosted_open_etcd(g, n, err);

	if (!k || etcd_state(k, ANSWER_MS, state, err) < 0)
		return NULL;
	return hosted_open_etcd(g, n, err);
}

struct kube *snapshot_open_node(struct node *n, struct etcd_state *state, struct err *err)
{
	if (node_plane(n)->external_etcd || node_plane(n)->has_etcd_machines)
		return external_open(n, state, err);
	return cluster_open_grpc(n, state, err);
}

struct node *snapshot_choose(struct run *r, struct err *err)
{
	return r->now->ops->choose_member(r, err);
}

static int copy(struct node *n, struct snapshot *s, struct err *err)
{
	auto_kube struct kube *k = run_owner(n->run)->now->ops->open_etcd(n, &s->state, err);
	struct copy c = { &s->data, 2 * s->state.db_size + (64 << 20) };

	return k ? etcd_snapshot(k, add_piece, &c, err) : -1;
}

/* Does what etcd's own tools do before a restore. */
static int check(int fd, int64_t *size, struct err *err)
{
	unsigned char sum[HASH], last[HASH];

	*size = lseek(fd, 0, SEEK_END);
	if (*size % PAGE != HASH)
		return err_set(err, ERR_FAILED, "not a complete snapshot of etcd");
	if (pki_sha256_file(fd, *size - HASH, sum, err) < 0)
		return -1;
	if (pread(fd, last, HASH, *size - HASH) != HASH || memcmp(sum, last, HASH))
		return err_set(err, ERR_FAILED, "damaged: the SHA-256 does not match");
	return 0;
}

int snapshot_take(struct node *n, const char *path, bool with_keys, struct snapshot *out,
		  struct err *err)
{
	if (file_begin(&out->data, path, err) < 0)
		return -1;
	if (copy(n, out, err) < 0 || check(out->data.fd, &out->size, err) < 0)
		return err_wrap(err, "copying from %s", n->name);
	return with_keys ? take_keys(n, out, err) : 0;
}

uint32_t snapshot_cluster_id(const struct snapshot *s)
{
	AUTO(snapshot_content_release) struct snapshot_content c = { .revision = 0 };

	return snapshot_read(s->data.fd, &c) && c.id ? c.id : (uint32_t)s->state.cluster;
}

void snapshot_release(struct snapshot *s)
{
	file_release(&s->data);
	buf_wipe(&s->keys);
	err_clear(&s->lack);
}

/* ---- verification ---- */

/* Runs on this machine, with the user's own PATH. path is absolute. */
static int restore(const char *path, struct remote_result *res, struct err *err)
{
	const char *programs = getenv("PATH");
	const struct remote_var vars[] = { { "file", path },
					   { "PATH", programs ? programs : "/usr/bin:/bin" },
					   { NULL, NULL } };
	auto_free char *script = buf_text("%s%s", tmpl_text("etcd-verify.sh"),
					  tmpl_text("etcd-count.sh"));
	const struct remote_cmd cmd = {
		.script = script,
		.name = "etcd-verify.sh",
		.vars = vars,
		.timeout_ms = VERIFY_MS,
	};
	struct remote *here = remote_local();
	int rc;

	here->root = REMOTE_ROOT_NONE;
	rc = remote_run(here, &cmd, res, err);
	remote_close(here);
	if (rc < 0 || !res->status)
		return rc;
	return err_set(err, ERR_FAILED, "%.*s", (int)strcspn(buf_str(&res->err), "\n"),
		       buf_str(&res->err));
}

/* Returns the program that has compressed the file, or NULL. */
static const char *find_compressor(int fd)
{
	static const struct {
		const char *program, *magic;
	} formats[] = {
		{ "gzip", "\x1f\x8b\x08" },
		{ "zstd", "\x28\xb5\x2f\xfd" },
		{ "xz", "\3757zXZ" },
		{ "bzip2", "BZh" },
	};
	char head[8];

	if (pread(fd, head, sizeof(head), 0) != sizeof(head))
		return NULL;
	for (size_t i = 0; i < countof(formats); i++)
		if (!memcmp(head, formats[i].magic, strlen(formats[i].magic)))
			return formats[i].program;
	return NULL;
}

static int check_file(int fd, bool unchecked, int64_t *size, struct err *err)
{
	const char *compressor = find_compressor(fd);

	if (compressor)
		return err_set(err, ERR_FAILED, "is compressed; unpack it with '%s -d' first",
			       compressor);
	*size = lseek(fd, 0, SEEK_END);
	if (*size % PAGE || !snapshot_is_database(fd))
		return check(fd, size, err);
	if (unchecked)
		return 0;
	return err_set(err, ERR_FAILED,
		       "has no checksum, like a copy of member/snap/db from etcd's data directory; "
		       "use 'hactl etcd restore --skip-hash-check' to take it as it is");
}

int snapshot_open(const char *path, bool unchecked, int64_t *size, struct err *err)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return err_errno(err, "%s", path);
	if (check_file(fd, unchecked, size, err) == 0)
		return fd;
	close(fd);
	return err_wrap(err, "%s", path);
}

char *snapshot_version(const char *path)
{
	AUTO(snapshot_content_release) struct snapshot_content c = { .revision = 0 };
	auto_err struct err ignored = ERR_INIT;
	int64_t size;
	auto_close int fd = snapshot_open(path, false, &size, &ignored);

	return fd >= 0 && snapshot_read(fd, &c) ? releases_text(c.version, &ignored) : NULL;
}

int snapshot_verify(const char *path, struct buf *counts, const char **reason, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	int64_t size;
	auto_close int fd = snapshot_open(path, false, &size, err);
	auto_free char *whole = realpath(path, NULL);

	*reason = "bad-file";
	if (fd < 0)
		return -1;
	if (!whole)
		return err_errno(err, "%s", path);
	if (restore(whole, &res, err) < 0) {
		if (res.status != EX_DATAERR)
			*reason = res.status == EX_UNAVAILABLE ? "etcd-missing" : "restore-failed";
		return err_wrap(err, "%s", path);
	}
	buf_add(counts, buf_str(&res.out), res.out.len);
	return 0;
}

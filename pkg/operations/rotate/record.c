/* The record of a rotation, on the nodes. After its first line come the texts, in base64. */
#include <stdio.h>

#include "members/members.h"
#include "rotate/parts.h"

#define RECORD "hactl-rotation" /* in the PKI directory, as facts.sh has it */
#define TEXTS (4 * ROTATE_PAIRS + 4)

const char *const rotate_commands[] = { "keys rotate ca", "keys rotate tokens", "keys rotate all",
					"certs renew --ca" };
const char *const rotate_stages[] = { "none", "trust", "sign", "drop" };
const struct rotate_names rotate_names[] = {
	{ "ca.crt", "ca.key" },
	{ "front-proxy-ca.crt", "front-proxy-ca.key" },
	{ "etcd/ca.crt", "etcd/ca.key" },
	{ "sa.pub", "sa.key" },
};

static struct buf *text_at(struct rotation *x, int i)
{
	struct rotate_side *side = i % 2 ? &x->new : &x->old;
	struct buf *const others[] = { &x->old.bridge, &x->new.bridge, &x->retired,
				       &x->secrets_key };

	if (i / 4 == ROTATE_PAIRS)
		return others[i % 4];
	return i % 4 < 2 ? &side->pairs[i / 4].pub : &side->pairs[i / 4].key;
}

void rotate_release(struct rotation *x)
{
	for (int i = 0; i < TEXTS; i++)
		buf_wipe(text_at(x, i));
	rotate_release_pods(&x->pods);
}

char *rotate_command(const struct rotation *x)
{
	return buf_text("%s%s", rotate_commands[x->kind], x->undoes ? " --undo" : "");
}

static void write_head(const struct rotation *x, struct buf *out)
{
	auto_free char *command = rotate_command(x);

	buf_printf(out, "%s %s %s\n", x->id, rotate_stages[x->stage], command);
}

static void write_record(struct rotation *x, struct buf *out)
{
	char sum[65];

	buf_reserve(out, ROTATE_MAX_FILE);
	write_head(x, out);
	for (int i = 0; i < TEXTS; i++) {
		pki_base64_encode(buf_str(text_at(x, i)), text_at(x, i)->len, out);
		buf_puts(out, "\n");
	}
	pki_sha256(out->data, out->len, sum);
	buf_printf(out, "%s\n", sum);
}

/* Returns false for a text that write_record() has not made. */
static bool parse(const struct buf *text, struct rotation *x)
{
	auto_err struct err ignored = ERR_INIT;
	auto_wipe struct buf again = BUF_INIT;
	const char *line = buf_str(text);
	char stage[8] = "", command[40] = "";

	if (sscanf(line, "%16s %7s %39[^\n]", x->id, stage, command) != 3)
		return false;
	for (int i = 0; i < ROTATE_STAGES; i++)
		if (!strcmp(stage, rotate_stages[i]))
			x->stage = i;
	for (int i = 0; i < ROTATE_KINDS; i++)
		if (strstr(command, rotate_commands[i]))
			x->kind = i;
	x->undoes = strstr(command, "--undo");
	for (int i = 0; i < TEXTS && (line = strchr(line, '\n')); i++) {
		line++;
		if (pki_base64_decode(line, strcspn(line, "\n"), text_at(x, i), &ignored) < 0)
			return false;
	}
	write_record(x, &again);
	return !strcmp(buf_str(&again), buf_str(text));
}

/* Grows with each record of a rotation. The bridge is added at the end of 'trust'. */
static int progress(const struct rotation *x)
{
	return 2 * (x->undoes * ROTATE_STAGES + (int)x->stage) + (x->new.bridge.len > 0);
}

/* ---- on the nodes ---- */

bool rotate_takes_part(const struct node *n)
{
	if (n->inv->is_etcd)
		return members_has_pod(n);
	return n->remote && n->facts.has_kubelet_conf && !n->facts.interrupted &&
	       !n->facts.missed_rotation;
}

static bool is_server(const struct node *n)
{
	return rotate_takes_part(n) && n->inv->control_plane;
}

static bool is_worker(const struct node *n)
{
	return rotate_takes_part(n) && !n->inv->control_plane;
}

int rotate_open_api(struct run *r, struct err *err)
{
	for (struct node *n = r->nodes; n < r->nodes + r->n && !r->now->seed; n++)
		if (is_server(n))
			r->now->seed = n;
	if (!r->now->seed)
		return err_set(err, ERR_CONNECT, "no control-plane node is in the cluster");
	return cluster_open_api(r, err);
}

static int get(const struct node *n, struct buf *out, struct err *err)
{
	auto_free char *path = node_pki_path(n, RECORD);
	bool found;

	buf_reserve(out, ROTATE_MAX_FILE);
	return remote_get(n->remote, (const char *[]){ path }, 1, out, &found, ROTATE_MAX_FILE,
			  err);
}

static int read_own(const struct node *n, struct rotation *latest, struct err *err)
{
	AUTO(rotate_release) struct rotation own = { .wish = latest->wish };
	const struct rotation earlier = *latest;
	auto_wipe struct buf text = BUF_INIT;

	if (get(n, &text, err) < 0)
		return -1;
	if (text.len && (!parse(&text, &own) || (*latest->id && strcmp(own.id, latest->id) != 0)))
		return err_set(err, ERR_FAILED,
			       "%s/" RECORD " is damaged, or from another rotation; copy it from "
			       "another control-plane node",
			       node_plane(n)->pki_dir);
	if (progress(&own) > progress(latest)) {
		*latest = own;
		own = earlier;
	}
	return 0;
}

int rotate_read(struct run *r, struct err *err)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (is_server(n) && *n->facts.rotation && read_own(n, r->now->rotation, err) < 0)
			return err_wrap(err, "%s", n->name);
	return 0;
}

static int put(struct node *n, struct err *err)
{
	auto_free char *path = node_pki_path(n, RECORD);
	auto_wipe struct buf text = BUF_INIT;

	if (n->inv->control_plane)
		write_record(n->run->now->rotation, &text);
	else
		write_head(n->run->now->rotation, &text);
	return remote_put(n->remote, &(struct remote_file){ path, text.data, text.len, 0600 }, 1,
			  NULL, err);
}

STEP(save, .name = "keys-record", .doing = "recording the stage", .action = "record the stage",
     .apply = put, .live = true);

int rotate_save(struct run *r, struct err *err)
{
	if (run_each(r, is_server, 0, save, err) < 0)
		return -1;
	return run_each_machine(r, is_worker, 0, save, err);
}

static int delete_record(struct node *n, struct err *err)
{
	auto_free char *path = node_pki_path(n, RECORD);
	const struct remote_var vars[] = { { "record", path }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = "rm -f \"$record\" && sync -d \"${record%/*}\"",
					.vars = vars };

	return remote_check(n->remote, &cmd, NULL, err);
}

STEP(end, .name = "keys-end", .doing = "deleting the old keys", .action = "delete the old keys",
     .apply = delete_record);

int rotate_end(struct run *r, struct err *err)
{
	if (run_each_machine(r, is_worker, 0, end, err) < 0)
		return -1;
	/* also those that have failed since their last stage */
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (is_server(n) && end(n, err) < 0)
			return -1;
	return 0;
}

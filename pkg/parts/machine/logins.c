/* The logins of mirrors, for the scripts of templates/machine. */
#include "machine/parts.h"

static int add_line(struct buf *out, const char *server, const char *path, const char *field,
		    const char *file, struct err *err)
{
	if (!file)
		return 0;
	buf_printf(out, "%s%s ", server, path);
	if (inventory_read_login(field, file, out, err) < 0)
		return -1;
	buf_puts(out, "\n");
	return 0;
}

static int list_mirrors(const struct node *n, struct buf *out, struct err *err)
{
	const struct inventory *inv = n->run->inv;
	const struct inv_mirror *k = &inv->mirrors.kubernetes, *c = &inv->mirrors.containerd,
				*d = &inv->download.packages;

	if (add_line(out, k->url, "/core", "mirrors.kubernetes.loginFile", k->login_file, err) <
		    0 ||
	    add_line(out, c->url, "/linux", "mirrors.containerd.loginFile", c->login_file, err) < 0)
		return -1;
	if (!n->machine || !n->machine->imagined)
		return 0;
	return add_line(out, d->url, "/", "download.loginFile", d->login_file, err);
}

static int list_registries(const struct inventory *inv, struct buf *out, struct err *err)
{
	for (size_t i = 0; i < inv->mirrors.nregistries; i++) {
		const struct inv_registry *m = &inv->mirrors.registries[i];

		if (add_line(out, m->name, "/", "mirrors.registries.loginFile", m->login_file,
			     err) < 0)
			return -1;
	}
	return 0;
}

int machine_list_logins(const struct node *n, const struct machine_script *s, struct buf *out,
			struct err *err)
{
	bool reads_packages = s->with_manager || !strcmp(s->name, "machine-logins.sh");

	buf_reserve(out, 32 << 10);
	if (!strcmp(s->name, "machine-registries.sh"))
		return list_registries(n->run->inv, out, err);
	return reads_packages && !n->run->kit ? list_mirrors(n, out, err) : 0;
}

static int logins(struct node *n, machine_half *half, struct err *err)
{
	return half(n, "machine-logins.sh", NULL, err);
}

MACHINE_STEP(logins, .name = "logins", .doing = "updating the mirrors' logins",
	     .action = "update the mirrors' logins", .done = "updated the mirrors' logins");

int machine_update_logins(struct node *n, struct err *err)
{
	return n->run->kit ? 0 : set_up_logins(n, err);
}

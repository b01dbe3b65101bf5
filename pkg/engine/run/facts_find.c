/* Looks things up in a node's facts. */
#include <stdio.h>
#include <string.h>

#include "base/pattern.h"
#include "run/facts.h"

#define USERS_KINDS "@(file|wrote|mark|package|module|sysctl|inactive)"

const char *facts_kubelet_root(const struct facts *f)
{
	return f->kubelet_root && *f->kubelet_root ? f->kubelet_root : "/var/lib/kubelet";
}

const char *facts_kubelet_pki(const struct facts *f)
{
	return f->kubelet_pki && *f->kubelet_pki ? f->kubelet_pki : "/var/lib/kubelet/pki";
}

bool facts_share_rotation(const struct facts *a, const struct facts *b)
{
	const char *id = a->rotation ?: "";

	return *id && !strncmp(id, b->rotation ?: "", strcspn(id, " "));
}

const char *facts_upgrading_to(const struct facts *f)
{
	const char *space = strchr(f->upgrading, ' ');

	return space ? space + 1 : NULL;
}

const struct facts_addr *facts_addr(const struct facts *f, const char *address)
{
	for (size_t i = 0; i < f->naddrs; i++)
		if (address_same(f->addrs[i].address, address))
			return &f->addrs[i];
	return NULL;
}

const struct facts_file *facts_pki(const struct facts *f, const char *name)
{
	for (size_t i = 0; i < f->npki; i++)
		if (!strcmp(f->pki[i].name, name))
			return &f->pki[i];
	return NULL;
}

const struct facts_cert *facts_cert(const struct facts *f, const char *name)
{
	for (size_t i = 0; i < f->ncerts; i++)
		if (!strcmp(f->certs[i].name, name))
			return &f->certs[i];
	return NULL;
}

const char *facts_listener(const struct facts *f, int port)
{
	for (size_t i = 0; i < f->listening.n; i++) {
		char *space;

		if (strtol(f->listening.v[i], &space, 10) == port && *space == ' ')
			return space + 1;
	}
	return NULL;
}

const char *facts_resolv_conf(const struct facts *f)
{
	return f->resolved ? "/run/systemd/resolve/resolv.conf" : "/etc/resolv.conf";
}

const char *facts_kubelet_file(const struct facts *f)
{
	return f->kubelet_file && *f->kubelet_file ? f->kubelet_file : FACTS_KUBELET_FILE;
}

const char *facts_own(const struct facts *f, const char *kind, const char *name)
{
	auto_free char *start = buf_text("%s %s%s", kind, name ?: "", name ? " " : "");
	/* A name from the user may have spaces, so it ends at the line's last one. */
	bool is_users = name && pattern_matches(USERS_KINDS, kind, 0);
	size_t len = strlen(start);

	for (size_t i = 0; i < f->own.n; i++)
		if (!strncmp(f->own.v[i], start, len) &&
		    !(is_users && strchr(f->own.v[i] + len, ' ')))
			return f->own.v[i] + len;
	return NULL;
}

void facts_list_saved_guests(const struct facts *f, struct strs *out)
{
	char name[64];

	for (size_t i = 0; i < f->own.n; i++)
		if (sscanf(f->own.v[i], "saved %63s", name) == 1)
			strs_add(out, name);
}

void facts_list_own(const struct facts *f, const char *kind, struct strs *out)
{
	size_t len = strlen(kind);

	for (size_t i = 0; i < f->own.n; i++)
		if (!strncmp(f->own.v[i], kind, len) && f->own.v[i][len] == ' ' &&
		    f->own.v[i][len + 1])
			strs_printf(out, "%.*s",
				    (int)(strrchr(f->own.v[i], ' ') - f->own.v[i] - len - 1),
				    f->own.v[i] + len + 1);
}

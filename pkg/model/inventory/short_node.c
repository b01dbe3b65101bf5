/* Nodes that have only an address. */
#include <arpa/inet.h>
#include <string.h>

#include "inventory/read.h"
#include "inventory/write.h"

/* Returns NULL for a DNS name. A number from its place in the list would pass to another node when
 * one leaves. */
static const char *name_after(struct inv_reader *r, const char *address)
{
	unsigned char bytes[16];
	char text[INET6_ADDRSTRLEN];
	int family = inv_address(address, bytes);

	if (!family || !inet_ntop(family, bytes, text, sizeof(text)))
		return nullptr;
	for (char *c = text; (c = strpbrk(c, ".:"));)
		*c = '-';
	auto_free char *name = buf_text("node-%s%s", text,
					text[strlen(text) - 1] == '-' ? "0" : "");

	return inventory_keep(r->inv, name);
}

int inv_read_short_node(struct inv_reader *r, const struct yaml_node *y, struct inv_node *node,
			struct err *err)
{
	struct inventory_host h = {};
	auto_err struct err why = ERR_INIT;

	if (inv_is_range(y->value))
		return yaml_error(r->stream, y, err,
				  "this is a range; list each node, as 'hactl config init' does");
	if (strlen(y->value) != y->len || inventory_parse_host(y->value, &h, &why) < 0)
		return yaml_error(r->stream, y, err,
				  "a node must be [USER@]ADDRESS[:PORT], or a map such as {name: "
				  "m1, address: 192.0.2.11}");
	node->address = inventory_keep(r->inv, h.address);
	node->name = name_after(r, h.address);
	node->ssh.user = *h.user ? inventory_keep(r->inv, h.user) : node->ssh.user;
	node->ssh.port = h.port ?: node->ssh.port;
	return 0;
}

/* Compares values that can be written in several ways. */
#include <arpa/inet.h>
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "render/completion.h"

static size_t host_len(const char *endpoint)
{
	const char *colon = strrchr(endpoint, ':');

	if (*endpoint == '[')
		return strcspn(endpoint, "]") + 1;
	/* More than one colon: an IPv6 address without a port. */
	if (colon && strchr(endpoint, ':') == colon)
		return (size_t)(colon - endpoint);
	return strlen(endpoint);
}

/* A missing port matches every port, because hactl adds its own. */
bool same_endpoint(const char *user, const char *ours)
{
	size_t a = host_len(user), b = host_len(ours);

	return a == b && !strncasecmp(user, ours, a) &&
	       (!user[a] || !strcmp(user + a, ours[b] ? ours + b : ":6443"));
}

/* A label ("stable-1") in the user's document matches every version. */
bool same_version(const char *user, const char *ours)
{
	user += *user == 'v';
	ours += *ours == 'v';
	return !isdigit((unsigned char)*user) || !strcmp(user, ours);
}

/* /var/run is a link to /run. */
static const char *socket_path(const char *socket)
{
	socket += strncmp(socket, "unix://", 7) ? 0 : 7;
	return socket + (strncmp(socket, "/var/run/", 9) ? 0 : 4);
}

bool same_socket(const char *user, const char *ours)
{
	return !strcmp(socket_path(user), socket_path(ours));
}

bool same_address(const char *user, const char *ours)
{
	unsigned char a[16] = { 0 }, b[16] = { 0 };

	for (int i = 0; i < 2; i++)
		if (inet_pton(i ? AF_INET6 : AF_INET, user, a) == 1 &&
		    inet_pton(i ? AF_INET6 : AF_INET, ours, b) == 1)
			return !memcmp(a, b, sizeof(a));
	return !strcmp(user, ours);
}

/* kubeadm converts node names to lower case. */
bool same_name(const char *user, const char *ours)
{
	return !strcasecmp(user, ours);
}

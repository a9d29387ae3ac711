/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See peers.h. */
#include "peers.h"

#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/sock_diag.h"

union address {
	struct sockaddr any;
	struct sockaddr_un local;
};

int peers_find(struct stream *x)
{
	x->peer = x->ino;
	if (x->type == CHANNEL_UNIX)
		return sock_diag_unix_peer(x->ino, &x->peer);
	return x->type == CHANNEL_TCP ? sock_diag_tcp_peer(x->own, x->ino, &x->peer) : 0;
}

void peers_name(const struct stream *x, char *ret, size_t cap)
{
	char host[INET6_ADDRSTRLEN + 16], port[8];
	union address peer = {0};
	socklen_t n = sizeof(peer);
	const char *path = peer.local.sun_path;
	int most = sizeof(peer.local.sun_path) - 1;

	ret[0] = '\0';
	if (x->type == CHANNEL_PIPE || getpeername(x->own, &peer.any, &n) < 0)
		return;
	if (x->type == CHANNEL_UNIX && (path[0] || path[1]))
		(void)snprintf(ret, cap, "%c%.*s", path[0] ?: '@', most, path + 1);
	if (x->type == CHANNEL_TCP &&
	    getnameinfo(&peer.any, n, host, sizeof(host), port, sizeof(port), NI_NUMERICHOST | NI_NUMERICSERV) == 0)
		(void)snprintf(ret, cap, peer.any.sa_family == AF_INET ? "%s:%s" : "[%s]:%s", host, port);
}

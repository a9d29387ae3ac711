/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See peers.h. The kernel names the other end's inode by sock_diag(7).
 * Promise: a peer on this machine is never taken for one elsewhere, unless address translation hides it.
 */
#include "peers.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <linux/unix_diag.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

union address {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
	struct sockaddr_un local;
};

struct question {
	struct nlmsghdr head;
	union {
		struct unix_diag_req local;
		struct inet_diag_req_v2 tcp;
	};
};

struct reply {
	struct nlmsghdr head;
	union {
		struct nlmsgerr failure;
		struct inet_diag_msg tcp;
		struct {
			struct unix_diag_msg socket;
			struct rtattr first;
			uint32_t peer;
		} local;
	};
};

/* The kernel answers before send() returns. */
static int ask_kernel(struct question *q, struct reply *ret)
{
	_cleanup_close_ int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);

	q->head = (struct nlmsghdr){sizeof(*q), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST};
	memset(ret, 0, sizeof(*ret));
	if (fd < 0 || send(fd, q, sizeof(*q), 0) < 0 || recv(fd, ret, sizeof(*ret), 0) < 0)
		return -errno;
	return ret->head.nlmsg_type == SOCK_DIAG_BY_FAMILY ? 0 : ret->failure.error ?: -EPROTO;
}

static int find_unix(struct stream *x)
{
	struct question q = {.local = {.sdiag_family = AF_UNIX,
				       .udiag_ino = (uint32_t)x->ino,
				       .udiag_show = UDIAG_SHOW_PEER,
				       .udiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}};
	struct reply a;
	int r = ask_kernel(&q, &a);

	x->peer = r == 0 && a.local.first.rta_type == UNIX_DIAG_PEER ? a.local.peer : 0;
	return r < 0 || x->peer ? r : -EAGAIN;
}

static void put_address(const union address *from, uint16_t *port, uint32_t to[4])
{
	*port = from->v4.sin_port;
	if (from->any.sa_family == AF_INET)
		to[0] = from->v4.sin_addr.s_addr;
	else
		memcpy(to, &from->v6.sin6_addr, sizeof(from->v6.sin6_addr));
}

/* The socket that has these two addresses. Where there is none, the kernel gives a listener of that port. */
static int find_by_addresses(const union address *own, const union address *other, ino_t *ret)
{
	struct question q = {.tcp = {.sdiag_family = (uint8_t)own->any.sa_family,
				     .sdiag_protocol = IPPROTO_TCP,
				     .id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}};
	struct reply a;
	int r;

	put_address(own, &q.tcp.id.idiag_sport, q.tcp.id.idiag_src);
	put_address(other, &q.tcp.id.idiag_dport, q.tcp.id.idiag_dst);
	r = ask_kernel(&q, &a);
	*ret = r < 0 ? 0 : a.tcp.idiag_inode;
	return r == 0 && a.tcp.idiag_state == TCP_LISTEN ? -ENOENT : r;
}

/* A kernel without tcp_diag finds no socket at all, so we look for our own first. */
static int find_tcp(struct stream *x)
{
	union address own = {0}, other = {0};
	ino_t found;
	int r;

	if (getsockname(x->own, &own.any, &(socklen_t){sizeof(own)}) < 0 ||
	    getpeername(x->own, &other.any, &(socklen_t){sizeof(other)}) < 0)
		return -EAGAIN;
	r = find_by_addresses(&own, &other, &found);
	if (r < 0 || found != x->ino)
		return r < 0 ? r : -ENOENT;
	r = find_by_addresses(&other, &own, &found);
	x->peer = r < 0 ? 0 : found;
	return r == -ENOENT ? 0 : r == 0 && !found ? -EAGAIN : r;
}

int peers_find(struct stream *x)
{
	x->peer = x->ino;
	return x->type == CHANNEL_PIPE ? 0 : x->type == CHANNEL_UNIX ? find_unix(x) : find_tcp(x);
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

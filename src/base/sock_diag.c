/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See sock_diag.h. */
#include "sock_diag.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <linux/unix_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "file.h"

union address {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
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

int sock_diag_unix_peer(ino_t own, ino_t *ret)
{
	struct question q = {.local = {.sdiag_family = AF_UNIX,
				       .udiag_ino = (uint32_t)own,
				       .udiag_show = UDIAG_SHOW_PEER,
				       .udiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}};
	struct reply a;
	int r = ask_kernel(&q, &a);

	*ret = r == 0 && a.local.first.rta_type == UNIX_DIAG_PEER ? a.local.peer : 0;
	return r < 0 || *ret ? r : -EAGAIN;
}

static void put_address(const union address *from, uint16_t *port, uint32_t to[4])
{
	*port = from->v4.sin_port;
	if (from->any.sa_family == AF_INET)
		to[0] = from->v4.sin_addr.s_addr;
	else
		memcpy(to, &from->v6.sin6_addr, sizeof(from->v6.sin6_addr));
}

/* The socket that has these two addresses. Where there is none, -ENOENT, and *ret is the port's listener or 0. */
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
int sock_diag_tcp_peer(int fd, ino_t ino, ino_t *ret)
{
	union address own = {0}, other = {0};
	ino_t found;
	int r;

	*ret = 0;
	if (getsockname(fd, &own.any, &(socklen_t){sizeof(own)}) < 0 ||
	    getpeername(fd, &other.any, &(socklen_t){sizeof(other)}) < 0)
		return -EAGAIN;
	r = find_by_addresses(&own, &other, &found);
	if (r < 0 || found != ino)
		return r < 0 ? r : -ENOENT;
	r = find_by_addresses(&other, &own, &found);
	*ret = r < 0 ? 0 : found;
	return r == -ENOENT ? 0 : r == 0 && !found ? -EAGAIN : r;
}

static bool is_ephemeral(uint16_t port)
{
	char range[32];

	return file_read_small("/proc/sys/net/ipv4/ip_local_port_range", range, sizeof(range)) > 0 &&
	       port >= strtol(range, nullptr, 10);
}

/* An accepted socket has the name or port of its listener, and neither end of a socket pair has a name. */
bool sock_diag_is_outgoing(int fd, ino_t ino)
{
	union address own = {}, other = {};
	socklen_t own_size = sizeof(own), other_size = sizeof(other);
	ino_t found;

	if (getsockname(fd, &own.any, &own_size) < 0 || getpeername(fd, &other.any, &other_size) < 0)
		return false;
	if (own.any.sa_family == AF_UNIX)
		return own_size == sizeof(sa_family_t) && other_size > sizeof(sa_family_t);
	if (!is_ephemeral(ntohs(own.v4.sin_port)) || find_by_addresses(&own, &other, &found) < 0 || found != ino)
		return false;
	other.v4.sin_port = 0;
	return find_by_addresses(&own, &other, &found) == -ENOENT && !found;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The part of sock.h that looks up names. It stands alone, as `godwit` is linked statically and must not do that. */
#include "sock.h"

#include <errno.h>
#include <linux/filter.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#ifndef IPV6_PREFER_SRC_PUBLIC
#define IPV6_PREFER_SRC_PUBLIC 2 /* linux/in6.h, which does not go together with the C library's */
#endif

static void tcp_options(int fd)
{
	int on = 1, idle = 10, interval = 5, count = 3;

	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	(void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
	(void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof(idle));
	(void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval, sizeof(interval));
	(void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &count, sizeof(count));
}

static int resolve(const char *host, uint16_t port, bool passive, struct addrinfo **ret, struct err *e)
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = passive ? AI_PASSIVE : 0};
	char service[8];
	int r;

	if (host && (!*host || strcmp(host, "*") == 0))
		host = nullptr;
	(void)snprintf(service, sizeof(service), "%u", port);
	r = getaddrinfo(host, service, &hints, ret);
	if (r != 0)
		return err_set(e, -EHOSTUNREACH, "address %s is not known: %s", host ? host : "*", gai_strerror(r));
	return 0;
}

static int listen_at(const struct sockaddr *sa, socklen_t len, bool both)
{
	int on = 1, off = 0, r, fd = socket(sa->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0)
		return -errno;
	(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	if ((!both || setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off)) == 0) && bind(fd, sa, len) == 0 &&
	    listen(fd, 128) == 0)
		return fd;
	r = -errno;
	(void)close(fd);
	return r;
}

int sock_listen_tcp(const char *host, uint16_t port, struct err *e)
{
	const struct sockaddr_in6 all = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
	struct addrinfo *list = nullptr;
	int fd = -EADDRNOTAVAIL;

	/* One socket for IPv6 and IPv4 (RFC 3493 5.3), whatever net.ipv6.bindv6only says; a kernel may have no IPv6. */
	if (!*host || !strcmp(host, "*"))
		fd = listen_at((const struct sockaddr *)&all, sizeof(all), true);
	if (fd < 0 && resolve(host, port, true, &list, e) < 0)
		return e->code;
	for (const struct addrinfo *a = list; a && fd < 0; a = a->ai_next)
		fd = listen_at(a->ai_addr, a->ai_addrlen, false);
	if (list)
		freeaddrinfo(list);
	if (fd < 0)
		return err_set(e, fd, "port %u%s%s cannot be opened: %s", port, *host ? " of " : "", host,
			       strerror(-fd));
	tcp_options(fd); /* accepted sockets inherit them */
	return fd;
}

void sock_prefer_lasting(int fd)
{
	static const int lasting = IPV6_PREFER_SRC_PUBLIC;

	(void)setsockopt(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES, &lasting, sizeof(lasting));
}

/* segment: the most bytes in a packet, in both directions; 0: as many as the route says. */
static int start_at(const struct addrinfo *a, int segment)
{
	_cleanup_close_ int fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0)
		return -errno;
	if (a->ai_family == AF_INET6)
		sock_prefer_lasting(fd);
	if (segment)
		(void)setsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &segment, sizeof(segment));
	if (connect(fd, a->ai_addr, a->ai_addrlen) < 0 && errno != EINPROGRESS)
		return -errno;
	tcp_options(fd);
	return take_fd(&fd);
}

static int start_at_first(const struct addrinfo *found, const char *host, uint16_t port, int segment, struct err *e)
{
	int fd = -EHOSTUNREACH;

	for (const struct addrinfo *a = found; a && fd < 0; a = a->ai_next)
		fd = start_at(a, segment);
	return fd < 0 ? err_set(e, fd, "%s port %u cannot be reached: %s", host, port, strerror(-fd)) : fd;
}

int sock_start_found(const struct addrinfo *found, const char *host, uint16_t port, struct err *e)
{
	return start_at_first(found, host, port, 0, e);
}

int sock_start_narrow(const char *host, uint16_t port, int segment, struct err *e)
{
	struct addrinfo *list = nullptr;
	int r = resolve(host, port, false, &list, e);

	if (r < 0)
		return r;
	r = start_at_first(list, host, port, segment, e);
	freeaddrinfo(list);
	return r;
}

int sock_start_tcp(const char *host, uint16_t port, struct err *e)
{
	return sock_start_narrow(host, port, 0, e);
}

int sock_connect_tcp(const char *host, uint16_t port, uint64_t deadline_ns, struct err *e)
{
	_cleanup_close_ int fd = sock_start_tcp(host, port, e);
	int error = 0, r;
	socklen_t len = sizeof(error);

	if (fd < 0)
		return fd;
	r = sock_wait(fd, POLLOUT, deadline_ns);
	if (r > 0 && getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) == 0)
		r = error ? -error : 0;
	if (r < 0)
		return err_set(e, r, "%s port %u cannot be reached: %s", host, port, strerror(-r));
	return take_fd(&fd);
}

/* Newer kernels want CAP_NET_ADMIN for a filter on TCP. Anybody may set a minimum TTL, which stops all but a
 * neighbour that sends with 255. */
void sock_take_nothing(int fd)
{
	static struct sock_filter nothing = BPF_STMT(BPF_RET | BPF_K, 0);
	static const struct sock_fprog filter = {.len = 1, .filter = &nothing};
	static const int hops = 255;

	if (setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) == 0)
		return;
	(void)setsockopt(fd, IPPROTO_IP, IP_MINTTL, &hops, sizeof(hops));
	(void)setsockopt(fd, IPPROTO_IPV6, IPV6_MINHOPCOUNT, &hops, sizeof(hops));
}

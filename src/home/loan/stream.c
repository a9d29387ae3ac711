/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See stream.h.
 * Promise: nothing here sleeps until the other end acts, and nothing takes an error that is meant for the guest without
 * noting it. Must not: change a socket's options, or a size that a program has chosen for its pipe.
 *
 * Each function that touches a pipe takes its lock, which the other end may hold while it sleeps in splice(2). So they
 * are called only where the guest reads or writes, and would have waited for that lock at home, too.
 *
 * Only a pipe that the guest writes is enlarged. Another writer may use vmsplice(2), and reuse its buffers as soon as
 * the pipe's size allows.
 */
#include "stream.h"
#include "home/core/timed_write.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sock_diag.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/sock.h"

#define ORDINARY_PAGES 16 /* pipe(7) */
#define STREAM_BYTES (1U << 20) /* a pipe that has carried so much is enlarged, to that size */
#define SPARE_PIPES 16 /* of that size: a quarter of what a user may have by default */
#define JOURNAL "/run/systemd/journal"

/* tee(2) always begins at a pipe's first byte. So a look goes through a pipe of our own, from which we drop what the
 * host has already. Only references to pages move for that. */
static int side[2] = {-1, -1}, null = -1;

void stream_forget(void)
{
	(void)close(take_fd(&side[0]));
	(void)close(take_fd(&side[1]));
	(void)close(take_fd(&null));
}

static bool has_side(void)
{
	if (null < 0)
		null = open("/dev/null", O_WRONLY | O_CLOEXEC);
	return null >= 0 && (side[0] >= 0 || pipe2(side, O_CLOEXEC | O_NONBLOCK) == 0);
}

/* ---- which suit ------------------------------------------------------------------------------------------------ */

static int option(int fd, int level, int name, int otherwise)
{
	int value;

	return getsockopt(fd, level, name, &value, &(socklen_t){sizeof(value)}) < 0 ? otherwise : value;
}

/* Kernel TLS reads and writes records. */
static bool tcp_suits(int fd)
{
	struct tcp_info info;
	char layer[16] = "";

	(void)getsockopt(fd, IPPROTO_TCP, TCP_ULP, layer, &(socklen_t){sizeof(layer)});
	return option(fd, SOL_SOCKET, SO_PROTOCOL, 0) == IPPROTO_TCP && !layer[0] &&
	       getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof(info)}) == 0 &&
	       (info.tcpi_state == TCP_ESTABLISHED || info.tcpi_state == TCP_CLOSE_WAIT);
}

/* The journal files each line under the process that has written it. An empty write fails after shutdown(2). */
static bool unix_suits(int fd)
{
	struct sockaddr_un peer = {0};

	return getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){sizeof(peer)}) == 0 &&
	       strncmp(peer.sun_path, JOURNAL, strlen(JOURNAL)) != 0 &&
	       send(fd, "", 0, MSG_DONTWAIT | MSG_NOSIGNAL) == 0;
}

static bool socket_suits(struct stream *x)
{
	int fd = x->own, domain = option(fd, SOL_SOCKET, SO_DOMAIN, 0);

	x->type = domain == AF_UNIX ? CHANNEL_UNIX : CHANNEL_TCP;
	if (option(fd, SOL_SOCKET, SO_TYPE, 0) != SOCK_STREAM || option(fd, SOL_SOCKET, SO_RCVLOWAT, 0) != 1 ||
	    option(fd, SOL_SOCKET, SO_PEEK_OFF, -1) >= 0 || sock_has_timeout(fd))
		return false;
	return domain == AF_UNIX ? unix_suits(fd) : (domain == AF_INET || domain == AF_INET6) && tcp_suits(fd);
}

/* With O_DIRECT each write to a pipe is a packet: pipe(2). A pipe whose writers have gone may still hold much. */
bool stream_suits(struct stream *x)
{
	struct pollfd p = {.fd = x->own, .events = POLLPRI};

	x->flags = fcntl(x->own, F_GETFL);
	if (x->flags < 0 || (x->flags & (O_ASYNC | O_DIRECT | O_PATH)) || poll(&p, 1, 0) < 0)
		return false;
	if (x->type == CHANNEL_PIPE)
		return (x->flags & O_ACCMODE) != O_RDWR && !(p.revents & POLLERR) && has_side();
	return !p.revents && socket_suits(x);
}

/* ---- reading --------------------------------------------------------------------------------------------------- */

static uint64_t ask_count(int fd, unsigned long request)
{
	int bytes;

	return ioctl(fd, request, &bytes) < 0 || bytes < 0 ? 0 : (uint64_t)bytes;
}

uint64_t stream_count(const struct stream *x)
{
	return ask_count(x->own, FIONREAD);
}

uint64_t stream_unsent(const struct stream *x)
{
	return x->type == CHANNEL_TCP ? ask_count(x->own, SIOCOUTQ) : 0;
}

static uint64_t pipe_pages(int fd)
{
	int bytes = fcntl(fd, F_GETPIPE_SZ);

	return bytes < 0 ? 0 : (uint64_t)bytes / PIPE_PAGE;
}

static uint64_t drop_from_pipe(int fd, uint64_t bytes)
{
	uint64_t done = 0;

	for (ssize_t n; done < bytes && (n = splice(fd, nullptr, null, nullptr, bytes - done, SPLICE_F_NONBLOCK)) > 0;)
		done += (uint64_t)n;
	return done;
}

/* A read stops at the end of a packet. If ours reaches a byte that we have added, there is none. Otherwise the last
 * page that it gives may be one. */
static uint64_t read_side(uint8_t *to, uint64_t bytes, bool *ret_odd)
{
	bool marked = write(side[1], "", 1) == 1;
	ssize_t got = read(side[0], to, bytes + 1);

	if (got > (ssize_t)bytes)
		return bytes;
	*ret_odd = marked || got < (ssize_t)bytes || got <= (ssize_t)PIPE_PAGE;
	return got > (ssize_t)PIPE_PAGE ? (uint64_t)got - PIPE_PAGE : 0;
}

static struct wire_bytes look_into_pipe(int fd, uint64_t skip, uint64_t until, uint8_t *room, bool *ret_odd)
{
	uint64_t pages = pipe_pages(fd), got = 0;
	ssize_t n;

	if (pipe_pages(side[0]) <= pages) /* if Linux refuses that, we see less far */
		(void)fcntl(side[0], F_SETPIPE_SZ, MIN(2 * pages * PIPE_PAGE, STREAM_BYTES));
	n = tee(fd, side[1], until, SPLICE_F_NONBLOCK);
	if (n > (ssize_t)skip && drop_from_pipe(side[0], skip) == skip)
		got = read_side(room, (uint64_t)n - skip, ret_odd);
	else
		*ret_odd = true;
	if (got < until - skip)
		(void)drop_from_pipe(side[0], 2 * (uint64_t)STREAM_BYTES);
	return (struct wire_bytes){room, (uint32_t)got};
}

/* A descriptor or credentials show only as MSG_CTRUNC, not where they are. A peek stops early before urgent data. */
static struct wire_bytes look_into_socket(int fd, uint64_t skip, uint64_t until, uint8_t *room, bool *ret_odd)
{
	struct msghdr m = {.msg_iov = &(struct iovec){room, until}, .msg_iovlen = 1};

	*ret_odd = recvmsg(fd, &m, MSG_PEEK | MSG_DONTWAIT) != (ssize_t)until || (m.msg_flags & MSG_CTRUNC);
	return (struct wire_bytes){room + skip, *ret_odd ? 0 : (uint32_t)(until - skip)};
}

struct wire_bytes stream_look(const struct stream *x, uint64_t skip, uint64_t until, uint8_t *room, bool *ret_odd)
{
	*ret_odd = false;
	return (x->type == CHANNEL_PIPE ? look_into_pipe : look_into_socket)(x->own, skip, until, room, ret_odd);
}

/* A read of an empty socket would take its error. */
uint64_t stream_drop(const struct stream *x, uint64_t bytes, uint8_t *room)
{
	int flags = MSG_DONTWAIT | (x->type == CHANNEL_TCP ? MSG_TRUNC : 0);
	uint64_t done = 0, count;

	if (x->type == CHANNEL_PIPE)
		return drop_from_pipe(x->own, bytes);
	count = stream_count(x);
	bytes = MIN(bytes, count);
	for (ssize_t n; done < bytes && (n = recv(x->own, room, MIN(bytes - done, CHANNEL_BYTES_MOST), flags)) > 0;)
		done += (uint64_t)n;
	return done;
}

/* ---- writing --------------------------------------------------------------------------------------------------- */

/* Pipes know RWF_NOWAIT since Linux 6.4, unless they were opened by a path or have been spliced. */
static ssize_t put_into_pipe(int fd, const void *p, size_t n)
{
	ssize_t wrote = pwritev2(fd, &(struct iovec){(void *)p, n}, 1, -1, RWF_NOWAIT);

	if (wrote >= 0 || errno != EOPNOTSUPP)
		return wrote < 0 ? -errno : wrote;
	wrote = timed_write(fd, p, n, NSEC_PER_MSEC);
	return wrote == -EINTR ? -EAGAIN : wrote;
}

/* Makes an error pending again after we have taken one, so that it survives the loan and any move. recvmmsg(2) leaves
 * the error of its second message in the socket: do_recvmmsg() in net/socket.c. The first message has no room, and so
 * takes no byte. Only the error's number cannot be chosen. */
static void restore_error(int fd)
{
	struct mmsghdr two[] = {{}, {.msg_hdr.msg_iovlen = UIO_MAXIOV + 1}};

	(void)recvmmsg(fd, two, ARRAY_SIZE(two), MSG_DONTWAIT | MSG_PEEK, nullptr);
}

/* POLLERR alone may announce a mere notice in the error queue, such as a timestamp. */
static ssize_t put_into_socket(struct stream *x, const void *p, size_t n)
{
	struct pollfd failed = {.fd = x->own};
	ssize_t wrote;

	if (poll(&failed, 1, 0) > 0 && (failed.revents & POLLHUP))
		return -EPIPE;
	wrote = send(x->own, p, n, MSG_DONTWAIT | MSG_NOSIGNAL);
	if (wrote >= 0)
		return wrote;
	if (errno == EAGAIN || errno == ENOBUFS || errno == ENOMEM)
		return -EAGAIN;
	if (errno != EPIPE) {
		x->history.error = -errno;
		restore_error(x->own);
	}
	return -EPIPE;
}

ssize_t stream_put(struct stream *x, const void *p, size_t n)
{
	ssize_t wrote = x->type == CHANNEL_PIPE ? put_into_pipe(x->own, p, n) : put_into_socket(x, p, n);

	x->history.written += (uint64_t)MAX(wrote, 0);
	x->history.plain += (uint64_t)MAX(wrote, 0);
	return wrote;
}

/* A user whose pipes are beyond /proc/sys/fs/pipe-user-pages-soft gets only tiny new ones. The kernel does not tell how
 * far that is, so we try. */
static bool user_has_spare_pages(void)
{
	int held[SPARE_PIPES], ends[2];
	size_t n = 0;
	bool has = true;

	while (has && n < ARRAY_SIZE(held) && (has = pipe2(ends, O_CLOEXEC) == 0)) {
		(void)close(ends[1]);
		held[n++] = ends[0];
		has = fcntl(ends[0], F_SETPIPE_SZ, STREAM_BYTES) > 0;
	}
	while (n)
		(void)close(held[--n]);
	return has;
}

/* Its pages count against the user who has made it. */
static bool may_hold_stream(int fd)
{
	struct stat st;

	return fstat(fd, &st) == 0 && st.st_uid == geteuid() && user_has_spare_pages();
}

/* Writes that come as one may leave a page half empty, where each by itself would have filled it. A parent that reads
 * only when its child has ended would then wait for ever. Any two pages in a row hold more than one full page does, so
 * twice the size makes up for that. And an ordinary pipe holds less than a stream brings during a trip. */
static uint64_t enlarge_pipe(struct stream *x)
{
	uint64_t pages = pipe_pages(x->own), wanted = pages == ORDINARY_PAGES ? 2 * pages : 0;

	if (x->history.written >= STREAM_BYTES && (pages == ORDINARY_PAGES || pages == 2 * ORDINARY_PAGES)) {
		x->history.written = 0;
		wanted = may_hold_stream(x->own) ? STREAM_BYTES / PIPE_PAGE : wanted;
	}
	if (!wanted || fcntl(x->own, F_SETPIPE_SZ, wanted * PIPE_PAGE) < 0)
		return pages;
	x->history.enlarged = true;
	return wanted;
}

/* The first page may be nearly read. A piece that was spliced takes a page, however small it is. So of a large pipe
 * that holds bytes of unknown origin nothing can be promised. */
static struct stream_room room_in_pipe(struct stream *x)
{
	uint64_t pages = enlarge_pipe(x), bytes = stream_count(x);
	uint64_t most = (MAX(pages, 1) - 1) * PIPE_PAGE, used = bytes ? (bytes / PIPE_PAGE * 2 + 2) * PIPE_PAGE : 0;

	if (bytes > x->history.plain && (x->history.spliced || pages > 2 * ORDINARY_PAGES))
		return (struct stream_room){0};
	return (struct stream_room){most - MIN(used, most), most};
}

/* TCP also stops a writer when so many bytes are unsent: tcp(7). */
static uint64_t unsent_most(int fd)
{
	static uint64_t of_machine;
	unsigned own = (unsigned)option(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, 0);
	char text[24];

	if (!of_machine && file_read_small("/proc/sys/net/ipv4/tcp_notsent_lowat", text, sizeof(text)) > 0)
		of_machine = strtoull(text, nullptr, 10);
	return own ? own : of_machine ? of_machine : UINT32_MAX;
}

/* TCP may shrink its buffer, so only half of what is free is promised. */
static struct stream_room room_in_socket(const struct stream *x)
{
	uint32_t m[SK_MEMINFO_VARS] = {0};
	uint64_t size, limit, unsent;

	(void)getsockopt(x->own, SOL_SOCKET, SO_MEMINFO, m, &(socklen_t){sizeof(m)});
	size = m[SK_MEMINFO_SNDBUF];
	if (x->type == CHANNEL_UNIX)
		return (struct stream_room){size - MIN(m[SK_MEMINFO_WMEM_ALLOC], size), size};
	limit = unsent_most(x->own);
	unsent = ask_count(x->own, SIOCOUTQNSD);
	return (struct stream_room){MIN((size - MIN(m[SK_MEMINFO_WMEM_QUEUED], size)) / 2, limit - MIN(unsent, limit)),
				    MIN(size / 2, limit)};
}

struct stream_room stream_room(struct stream *x)
{
	struct stream_room r = x->type == CHANNEL_PIPE ? room_in_pipe(x) : room_in_socket(x);

	return (struct stream_room){MIN(r.now, CHANNEL_BYTES_MOST), MIN(r.most, CHANNEL_BYTES_MOST)};
}

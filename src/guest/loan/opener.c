/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Has files opened with the rights of the guest's user. The agent itself opens none: it has root's user id.
 * godwitd and the launcher decide whether that user gets an opener, as they do for commands of other nodes.
 */
#include "opener.h"
#include "guest/core/daemon.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/sock.h"

#define OPEN_NS (3 * NSEC_PER_SEC) /* less than home waits for a sign of life */

int opener_start(struct agent *a, uint32_t uid)
{
	_cleanup_close_ int ours = -1, theirs = -1;
	_cleanup_(buf_release) struct buf b = {0};
	int pair[2], r;

	buf_init(&b, 0);
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	ours = pair[0];
	theirs = pair[1];
	r = wire_helper_opener_encode(&(struct wire_helper_opener){.uid = uid}, &b);
	if (r == 0)
		r = (int)sock_send_fd(daemon_socket(a), buf_head(&b), b.len, theirs);
	return r < 0 ? r : take_fd(&ours);
}

static int ask_opener(int opener, const struct wire_direct_open *m)
{
	_cleanup_(buf_release) struct buf b = {0};
	_cleanup_close_ int fd = -1;
	int32_t error;
	int r;

	buf_init(&b, 0);
	r = wire_direct_open_encode(m, &b);
	if (r < 0)
		return r;
	if (sock_send_fd(opener, buf_head(&b), b.len, -1) < 0)
		return -ECONNRESET;
	if (sock_wait(opener, POLLIN, clock_mono_ns() + OPEN_NS) <= 0)
		return -ETIMEDOUT;
	if (sock_recv_fd(opener, &error, sizeof(error), &fd) != sizeof(error))
		return -ECONNRESET;
	return fd >= 0 ? take_fd(&fd) : wire_errno(-(int64_t)error);
}

/* While the opener still has its own copy, the file cannot be executed or leased. It has closed that when it refuses
 * the next request. */
int opener_open(int opener, const struct wire_direct_open *m)
{
	_cleanup_close_ int fd = ask_opener(opener, m);
	int r = fd >= 0 && m->path.len ? ask_opener(opener, &(struct wire_direct_open){.path = wire_str("/")})
				       : -EPROTO;

	if (r != -EPROTO)
		return r == -ETIMEDOUT ? r : -ECONNRESET;
	return take_fd(&fd);
}

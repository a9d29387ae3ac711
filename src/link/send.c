/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Frames leave a link, as records of TLS; see link.h. */
#include "inner.h"
#include "tls.h"

#include <errno.h>
#include <poll.h>
#include <linux/sockios.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "../base/clock.h"
#include "../base/sock.h"

#define CUT_OUT_MAX ((size_t)1 << 20)

/* The other end has gone. What it sent before may decide everything (a whole image is a process), so that whoever reads
 * finds the end, behind that; this is no worse than what was sent and never read. */
static int discard_out(struct link *l)
{
	l->want_out = false;
	buf_clear(&l->first);
	buf_clear(&l->out);
	l->plain = 0;
	if (l->compression)
		l->compression->left = 0;
	return 0;
}

uint64_t link_unacknowledged(const struct link *l)
{
	int n;

	return ioctl(l->socket.fd, SIOCOUTQ, &n) < 0 || n < 0 ? l->socket.sent : (uint64_t)n;
}

static size_t unsent(const struct link *l)
{
	return l->first.len + l->out.len;
}

static bool can_send(const struct link *l)
{
	return l->state == LINK_OPEN && (!l->socket.cut || l->again);
}

/* Sends n bytes from the head of `from`, or fewer if the connection fails. */
static int send_records(struct link *l, struct buf *from, size_t n, struct err *e)
{
	while (n) {
		size_t done;
		int r;

		/* Never in the middle of a record: OpenSSL finishes that one first. */
		if (!l->writing && l->records >= l->rekey) {
			if (!SSL_key_update(l->ssl, SSL_KEY_UPDATE_NOT_REQUESTED))
				return link_ssl_result(l, 0, "sending", e);
			l->records = 0;
		}
		/* Given more, OpenSSL would finish a record that had to wait and begin the next in one call. Then we
		 * would know neither which record is the last, nor how much the other end may have. */
		if (!l->writing)
			l->writing = MIN(n, TLS_RECORD_BYTES);
		link_forget_errors();
		l->socket.more = n > l->writing;
		r = SSL_write_ex(l->ssl, buf_head(from), l->writing, &done);
		l->socket.more = false;
		if (r != 1) {
			r = can_send(l) ? link_ssl_result(l, r, "sending", e) : 0;
			return can_send(l) ? r : 0;
		}
		l->writing = 0;
		l->want_out = false;
		l->records++;
		l->sent += done;
		buf_consume(from, done);
		n -= done;
	}
	return 0;
}

static int send_and_keep(struct link *l, struct buf *from, size_t n, struct err *e)
{
	const uint8_t *head = buf_head(from); /* what is consumed stays in its place */
	uint64_t before = l->sent;
	int r = send_records(l, from, n, e);

	if (l->again && l->sent > before)
		again_keep(l, head, l->sent - before);
	return r;
}

static int send_next(struct link *l, struct err *e)
{
	size_t before = l->out.len;
	int r;

	if (l->first.len)
		return send_and_keep(l, &l->first, l->first.len, e);
	if (!l->compression)
		return send_and_keep(l, &l->out, l->out.len, e);
	if (!l->plain)
		return compress_next(l) < 0 ? link_fail(l, e) : 0;
	r = send_and_keep(l, &l->out, l->plain, e);
	l->plain -= before - l->out.len;
	return r;
}

int link_flush(struct link *l, struct err *e)
{
	if (l->failed || !l->ready)
		return link_not_ready(l, e);
	if (l->file)
		return file_flush(l, e);
	while (unsent(l)) {
		int r;

		if (l->state == LINK_CUT) /* as much may wait as a socket would take */
			return unsent(l) > CUT_OUT_MAX ? -EAGAIN : 0;
		if (!can_send(l))
			return discard_out(l);
		r = send_next(l, e);
		if (r < 0)
			return r;
	}
	l->resends = false;
	return 0;
}

int link_flush_wait(struct link *l, uint64_t deadline_ns, struct err *e)
{
	for (;;) {
		int r = link_flush(l, e);
		short events = POLLIN;

		if (r != -EAGAIN)
			return r;
		if (l->want_out) /* the other end may be waiting here, too */
			events = socket_bio_take_in(&l->socket, LINK_OUT_MAX) ? POLLIN | POLLOUT : POLLOUT;
		r = link_wait_ready(l, events, deadline_ns, "sending", e);
		if (r < 0)
			return r;
	}
}

bool link_is_backed_up(const struct link *l)
{
	int n = 0;

	return l->state == LINK_OPEN && (unsent(l) || (ioctl(l->socket.fd, SIOCOUTQNSD, &n) == 0 && n > 0));
}

/* False: the other end has closed or reset the connection. */
static bool discard_in(const struct link *l)
{
	ssize_t n = recv(l->socket.fd, nullptr, LINK_OUT_MAX, MSG_TRUNC | MSG_DONTWAIT);

	return n > 0 || (n < 0 && errno == EAGAIN);
}

void link_linger(struct link *l, uint64_t deadline_ns)
{
	while (l->state == LINK_OPEN && clock_mono_ns() < deadline_ns && discard_in(l)) {
		int r = link_flush(l, nullptr);

		if ((r < 0 && r != -EAGAIN) || sock_wait(l->socket.fd, r ? POLLIN | POLLOUT : POLLIN, deadline_ns) < 0)
			return;
	}
}

uint32_t link_events(const struct link *l)
{
	if (!l->ready)
		return l->want_out ? EPOLLOUT : EPOLLIN;
	return EPOLLIN | (l->want_out || unsent(l) ? EPOLLOUT : 0);
}

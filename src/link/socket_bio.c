/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The socket under TLS; see socket_bio.h. */
#include "socket_bio.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "../base/clock.h"

#define CALM_NS (200 * NSEC_PER_MSEC) /* new buffers cost a millisecond in page faults */
#define GATHER_MOST (256U << 10) /* stays in the CPU's caches */
#define TAKE_MOST (64U << 10)

static int failed(BIO *b, struct socket_bio *s, void (*set_retry)(BIO *))
{
	if (errno == EAGAIN || errno == EWOULDBLOCK)
		set_retry(b);
	else
		s->error = errno;
	return -1;
}

static void retry_read(BIO *b)
{
	BIO_set_retry_read(b);
}

static void retry_write(BIO *b)
{
	BIO_set_retry_write(b);
}

static int cut(BIO *b, struct socket_bio *s)
{
	s->cut = true;
	retry_write(b);
	return -1;
}

/* Sends of what is gathered, and behind that of these n bytes. Returns how many of these, or -1. */
static ssize_t send_some(BIO *b, struct socket_bio *s, const void *p, size_t n)
{
	struct buf *g = &s->gathered;
	int flags = MSG_NOSIGNAL | MSG_DONTWAIT | (s->more ? MSG_MORE : 0);
	struct iovec v[2] = {{buf_head(g), g->len}, {(void *)p, n}};
	const struct msghdr both = {.msg_iov = v, .msg_iovlen = 2};
	size_t gathered;
	ssize_t r;

	do {
		r = g->len ? sendmsg(s->fd, &both, flags) : send(s->fd, p, n, flags);
	} while (r < 0 && errno == EINTR);
	if (r < 0 && (errno == EPIPE || errno == ECONNRESET)) {
		s->reset |= errno == ECONNRESET; /* which is said once; then it looks like an end */
		return cut(b, s);
	}
	if (r < 0)
		return failed(b, s, retry_write);
	s->sent += (uint64_t)r;
	gathered = MIN((size_t)r, g->len);
	buf_consume(g, gathered);
	return r - (ssize_t)gathered;
}

bool socket_bio_is_calm(const struct socket_bio *s)
{
	return clock_mono_ns() - s->streamed_ns > CALM_NS;
}

/* A record is held back only if another follows, and that is not taken before all have gone. */
static int bio_write(BIO *b, const char *p, size_t n, size_t *ret)
{
	struct socket_bio *s = BIO_get_data(b);
	struct buf *g = &s->gathered;
	ssize_t sent;

	BIO_clear_retry_flags(b);
	if (s->cut)
		return cut(b, s);
	if (s->more && !g->off && g->len + n <= GATHER_MOST && buf_append(g, p, n) == 0) {
		*ret = n;
		return 1;
	}
	if (g->len || s->more)
		s->streamed_ns = clock_mono_ns();
	else if (g->cap && socket_bio_is_calm(s))
		buf_release(g);
	do {
		sent = send_some(b, s, p, n);
	} while (sent == 0 && n);
	if (sent < 0)
		return -1;
	*ret = (size_t)sent;
	return 1;
}

/* An end that speaks another version answers in clear. OpenSSL would take the half of it and call it nonsense. */
static bool is_preamble(const struct socket_bio *s)
{
	static const char magic[] = "GODWIT";
	char head[sizeof(magic) - 1];

	return recv(s->fd, head, sizeof(head), MSG_PEEK | MSG_DONTWAIT) == sizeof(head) &&
	       !memcmp(head, magic, sizeof(head));
}

bool socket_bio_take_in(struct socket_bio *s, size_t most)
{
	uint8_t *to;
	ssize_t r;

	if (s->early.len >= most || !(to = buf_reserve(&s->early, TAKE_MOST)))
		return false;
	r = recv(s->fd, to, TAKE_MOST, MSG_DONTWAIT);
	if (r > 0)
		buf_commit(&s->early, (size_t)r);
	else if (r < 0 && (errno == EAGAIN || errno == EINTR))
		r = 1;
	else if (r < 0 && errno == ECONNRESET) /* the kernel says each error once */
		s->reset = true;
	else if (r < 0)
		s->error = errno;
	if (!s->early.len)
		buf_release(&s->early);
	return r > 0;
}

static size_t read_early(struct socket_bio *s, char *p, size_t n)
{
	n = MIN(n, s->early.len);
	memcpy(p, buf_head(&s->early), n);
	buf_consume(&s->early, n);
	if (!s->early.len)
		buf_release(&s->early);
	return n;
}

static int bio_read(BIO *b, char *p, size_t n, size_t *ret)
{
	struct socket_bio *s = BIO_get_data(b);
	ssize_t r;

	BIO_clear_retry_flags(b);
	if (s->early.len) {
		*ret = read_early(s, p, n);
		return 1;
	}
	if (!s->begun && is_preamble(s)) {
		s->error = EPROTONOSUPPORT;
		return -1;
	}
	do {
		r = recv(s->fd, p, n, MSG_DONTWAIT);
	} while (r < 0 && errno == EINTR);
	if (r < 0)
		return failed(b, s, retry_read);
	s->ended = r == 0;
	s->begun = true;
	*ret = (size_t)r;
	return r > 0;
}

static long bio_ctrl(BIO *b, int cmd, long num, void *p)
{
	struct socket_bio *s = BIO_get_data(b);

	switch (cmd) {
	case BIO_CTRL_FLUSH:
		return 1;
	case BIO_CTRL_EOF: /* tells an end without goodbye from a failure of the socket */
		return s->ended;
	default:
		return 0;
	}
}

/* Made once and kept: a method must outlive all its BIOs. */
static BIO_METHOD *method(void)
{
	static BIO_METHOD *kept;
	BIO_METHOD *m;

	if (kept)
		return kept;
	m = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK | BIO_TYPE_DESCRIPTOR, "godwit link");
	if (!m)
		return nullptr;
	if (!BIO_meth_set_write_ex(m, bio_write) || !BIO_meth_set_read_ex(m, bio_read) ||
	    !BIO_meth_set_ctrl(m, bio_ctrl)) {
		BIO_meth_free(m);
		return nullptr;
	}
	kept = m;
	return m;
}

BIO *socket_bio_new(struct socket_bio *s)
{
	BIO_METHOD *m = method();
	BIO *b = m ? BIO_new(m) : nullptr;

	if (!b)
		return nullptr;
	BIO_set_data(b, s);
	BIO_set_init(b, 1);
	return b;
}

void socket_bio_release(struct socket_bio *s)
{
	buf_release(&s->gathered);
	buf_release(&s->early);
}

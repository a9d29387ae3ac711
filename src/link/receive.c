/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Frames come by a link, whole or in parts; see link.h. */
#include "inner.h"

#include <errno.h>
#include <poll.h>

#define READ_CHUNK (16U << 10) /* one TLS record: what one SSL_read() can give at most */
#define KEEP_BUFFER (4U << 20) /* a receive buffer that grew beyond is given back when it is empty */

static int read_header(struct link *l, const uint8_t *p, struct wire_header *ret, bool may_be_part, struct err *e)
{
	if (wire_header_decode(p, ret) < 0) {
		err_set(&l->error, -EPROTO, "receiving: what came is no message");
		return link_fail(l, e);
	}
	if (ret->type == WIRE_LINK_PART ? !may_be_part : !(wire_type_from(ret->type) & l->accept)) {
		err_set(&l->error, -EPROTO, "receiving: the other end may not send %s", wire_type_name(ret->type));
		return link_fail(l, e);
	}
	return 0;
}

/* Looks at the head of `in`: 1 a whole frame, 0 *ret_missing bytes are missing at least, or an error. */
static int look(struct link *l, size_t *ret_missing, struct err *e)
{
	size_t total;

	if (l->in.len < WIRE_HEADER_SIZE) {
		*ret_missing = WIRE_HEADER_SIZE - l->in.len;
		return 0;
	}
	if (!l->head_known && read_header(l, buf_head(&l->in), &l->head, l->compression, e) < 0)
		return l->error.code;
	l->head_known = true;
	total = WIRE_HEADER_SIZE + (size_t)l->head.length;
	if (l->in.len >= total)
		return 1;
	*ret_missing = total - l->in.len;
	return 0;
}

static bool awaits_part(const struct link *l)
{
	return l->compression && l->compression->frame.len;
}

static int misfit(struct link *l, struct err *e)
{
	err_set(&l->error, -EPROTO, "receiving: the parts of a message do not add up");
	return link_fail(l, e);
}

/* The frame at the head of `in` is whole. 1: it is a message, or the last part of one; 0: more parts are to come. */
static int take_frame(struct link *l, struct wire_header *h, const uint8_t **body, struct err *e)
{
	const uint8_t *p = buf_head(&l->in) + WIRE_HEADER_SIZE;
	struct buf *frame;

	l->given = WIRE_HEADER_SIZE + (size_t)l->head.length;
	if (l->head.type != WIRE_LINK_PART) {
		*h = l->head;
		*body = p;
		return awaits_part(l) ? misfit(l, e) : 1;
	}
	frame = &l->compression->frame;
	if (compress_take_part(l, p, l->head.length) < 0)
		return link_fail(l, e);
	if (frame->len < WIRE_HEADER_SIZE)
		return misfit(l, e);
	if (read_header(l, buf_head(frame), h, false, e) < 0)
		return l->error.code;
	if (frame->len - WIRE_HEADER_SIZE != h->length)
		return frame->len - WIRE_HEADER_SIZE < h->length ? 0 : misfit(l, e);
	*body = buf_head(frame) + WIRE_HEADER_SIZE;
	l->compression->given = true;
	return 1;
}

static void drop_given(struct link *l)
{
	if (!l->given)
		return;
	buf_consume(&l->in, l->given);
	l->given = 0;
	l->head_known = false;
	if (l->compression && l->compression->given) {
		buf_clear(&l->compression->frame);
		l->compression->given = false;
	}
}

/* Brings at least one byte into `in`: 1, -EAGAIN, or an error. Decrypts where the frame will be handed out. */
static int read_more(struct link *l, size_t missing, struct err *e)
{
	size_t want = missing > READ_CHUNK ? missing : READ_CHUNK, n;
	uint8_t *p = buf_reserve(&l->in, want);
	int r;

	if (!p) {
		err_set(&l->error, -ENOMEM, "receiving: out of memory");
		return link_fail(l, e);
	}
	if (l->file)
		return file_read(l, e);
	n = l->again ? again_late(l, p, want) : 0;
	if (n) {
		buf_commit(&l->in, n);
		return 1;
	}
	if (l->state != LINK_OPEN)
		return l->state == LINK_CUT ? -EAGAIN : link_fail(l, e);
	link_forget_errors();
	r = SSL_read_ex(l->ssl, p, want, &n);
	if (r == 1) {
		buf_commit(&l->in, n);
		l->received += n;
		if (l->again)
			again_heard(l);
		return 1;
	}
	r = link_ssl_result(l, r, "receiving", e);
	if (r == -EPIPE && (l->in.len || awaits_part(l))) {
		err_set(&l->error, -ECONNRESET, "receiving: the connection ended in the middle of a message");
		return link_fail(l, e);
	}
	return r;
}

int link_recv(struct link *l, struct wire_header *h, const uint8_t **body, struct err *e)
{
	if (l->failed || !l->ready)
		return link_not_ready(l, e);
	drop_given(l);
	l->drained = false;
	if (!l->in.len && l->in.cap > KEEP_BUFFER)
		buf_release(&l->in);
	for (;;) {
		size_t missing = 0;
		int r = look(l, &missing, e);

		if (r > 0) {
			r = take_frame(l, h, body, e);
			if (r)
				return r;
			drop_given(l);
			continue;
		}
		if (r == 0)
			r = read_more(l, missing, e);
		if (r < 0) {
			l->drained = true;
			return r == -EAGAIN ? 0 : r;
		}
	}
}

int link_recv_wait(struct link *l, uint64_t deadline_ns, struct wire_header *h, const uint8_t **body, struct err *e)
{
	for (;;) {
		/* The question may have been lost with the old connection. An error shows again below. */
		bool both = l->resends && link_flush(l, nullptr) == -EAGAIN && l->state == LINK_OPEN;
		int r = link_recv(l, h, body, e);

		if (r)
			return r;
		r = link_wait_ready(l,
				    (short)(both          ? POLLIN | POLLOUT
					    : l->want_out ? POLLOUT
							  : POLLIN),
				    deadline_ns, "receiving", e);
		if (r < 0)
			return r;
	}
}

bool link_pending(const struct link *l)
{
	if (l->again && (l->failed || l->state == LINK_OVER || again_is_late(l))) /* no event of the fd tells */
		return true;
	if (!l->ready || l->failed || l->file)
		return false;
	return l->socket.early.len || (!l->drained && (l->in.len > l->given || SSL_has_pending(l->ssl)));
}

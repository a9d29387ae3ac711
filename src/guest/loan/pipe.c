/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads of a pipe, from a copy that home has sent of what follows in it (src/home/loan/pipe_reads.c).
 * Promise: home has taken out of the pipe what the guest has read, before it makes another call of the guest. Must not:
 * answer a read that the copy does not fill. Only home knows whether that is short, waits, or finds the end.
 *
 * The loan ends with the guest's next call at home, or its next signal or reply. So whatever the guest does with the
 * pipe in another way, or has others do, needs no case of its own.
 */
#include "lent.h"
#include "guest/core/forward.h"
#include "guest/core/link.h"
#include "guest/core/stats.h"
#include "guest/core/affinity.h"

#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "syscalls/question.h"

#define STRIDE (128U << 10) /* home hears of about so many bytes at a time, */
#define TAKEN_NS (10 * NSEC_PER_MSEC) /* and after so long at most: the writer may wait for room */
#define STREAM (64U << 10) /* bytes of one loan; an ordinary pipe lends fewer at once */
#define OFTEN 8 /* reads, which are worth a window */

static struct window_view view_of(const struct pipe_loan *p)
{
	return (struct window_view){.ring = p->content.ring, .begin = p->position, .end = p->content.end, .pipe = true};
}

static void note_position(struct agent *a, struct pipe_loan *p, uint64_t position)
{
	stats_window(a, SYS_read, p->loan.fd, position - p->position, false);
	p->position = position;
}

static void close_window(struct agent *a, struct pipe_loan *p)
{
	if (p->window)
		note_position(a, p, window_position(a, p->loan.fd));
	p->window = false;
}

static void move_window(struct agent *a, struct pipe_loan *p)
{
	struct window_view v;
	uint64_t position;

	if (!p->window || !window_hold(a, p->loan.fd, &position)) {
		close_window(a, p);
		return;
	}
	note_position(a, p, position);
	v = view_of(p);
	window_show_next(a, p->loan.fd, &v);
}

/* A writer that gets room finds all that the guest wrote before it made that room. */
static int put_taken(struct agent *a, struct pipe_loan *p, bool last)
{
	struct wire_pipe_taken m = {.bytes = (uint32_t)(p->position - p->content.begin), .last = last};
	int r = writes_put(a);

	p->content.begin = p->position;
	p->asks += !last;
	return r < 0 ? r : wire_pipe_taken_encode(&m, link_out(a->link));
}

static int ask_for_more(struct agent *a, struct pipe_loan *p)
{
	int r = put_taken(a, p, false);

	return r < 0 ? r : agent_send(a);
}

int pipe_reads_give_back(struct agent *a, struct loan *l)
{
	struct pipe_loan *p = &a->loans->pipe;
	int r;

	close_window(a, p);
	r = put_taken(a, p, true);
	loop_remove(p->pace.timer);
	content_release(a, &p->content);
	loan_remove(&a->loans->table, l);
	*p = (struct pipe_loan){.reads = p->reads};
	a->loans_news = true; /* for a read that waits */
	return r;
}

/* The timer runs while the window is open, or home has yet to hear of a read. */
static void on_stride(void *arg)
{
	struct agent *a = arg;
	struct pipe_loan *p = &a->loans->pipe;
	uint64_t bytes;

	p->pace.timer = NULL;
	move_window(a, p);
	bytes = p->position - p->content.begin;
	affinity_note_speed(a, bytes, p->pace.every_ns);
	if ((!bytes && p->pace.every_ns == TAKEN_NS) ||
	    !pace_set(&p->pace, a->loop, pace_next(&p->pace, bytes, STRIDE, TAKEN_NS), on_stride, a))
		close_window(a, p);
	if (p->position > p->content.begin && ask_for_more(a, p) < 0)
		agent_end(a, 1, "out of memory");
}

static int answer_call(struct agent *a, const struct seccomp_notif *req, struct pipe_loan *p, int64_t ret)
{
	const struct window_view v = view_of(p);

	if (!p->pace.timer && !pace_set(&p->pace, a->loop, PACE_FASTEST_NS, on_stride, a))
		return -ENOMEM;
	p->window = window_show(a, req, &v, p->position);
	return answer_value(a, req->id, ret);
}

/* The writer of a stream is likely to have filled the pipe again. A new loan would begin small, and a trip would also
 * end the room of the pipes that the guest writes. */
static bool more_may_come(const struct pipe_loan *p)
{
	return p->asks || (p->position > p->content.begin && p->position >= STREAM);
}

/* To go home now would drop all that is on its way. Home has held a byte back, so the read will not sleep there. */
static int wait_for_content(struct guest_thread *g, const struct seccomp_notif *req, struct pipe_loan *p)
{
	int r = p->position > p->content.begin ? ask_for_more(g->a, p) : 0;

	return r < 0 ? r : answer_later(g, CALL_NEEDS_CONTENT, req, 0);
}

static int serve_read(struct guest_thread *g, const struct seccomp_notif *req, struct pipe_loan *p, bool vector)
{
	static struct places to;
	uint64_t bytes = iovecs_of(g->a, req->data.args, vector, &to) ? to.bytes : 0;
	int r;

	if (!bytes)
		return 0;
	if (bytes > p->content.end - p->position)
		return more_may_come(p) ? wait_for_content(g, req, p) : 0;
	r = ++p->reads >= OFTEN ? windows_prepare(g, req) : 0;
	if (r != 0)
		return r;
	for (uint64_t done = 0; done < bytes;) {
		struct iovec here = content_span(&p->content, p->position + done, p->position + bytes);

		if (answer_write(g->a, (struct answer_out){done, here.iov_base, here.iov_len, &to}) < 0)
			return 0; /* home knows what such a read gives */
		done += here.iov_len;
	}
	p->position += bytes;
	return answer_call(g->a, req, p, (int64_t)bytes);
}

int pipe_reads_serve(struct guest_thread *g, const struct seccomp_notif *req, struct loan *l)
{
	const struct sysc_transfer t = sysc_transfer((unsigned)req->data.nr);
	struct pipe_loan *p = &g->a->loans->pipe;

	close_window(g->a, p);
	epoch_note(g->a->epoch, EPOCH_EFFECT); /* its writer gets room */
	if (t.reads && !t.at)
		return serve_read(g, req, p, t.vector);
	/* bash asks both before each line. */
	if (call_is(req) == SYSC_IS_SEEK && req->data.args[2] <= SEEK_END)
		return answer_call(g->a, req, p, -ESPIPE);
	return call_is(req) == SYSC_IS_ISATTY ? answer_call(g->a, req, p, -ENOTTY) : CALL_PASSES;
}

static int begin_loan(struct agent *a, struct pipe_loan *p, uint64_t seq)
{
	const struct guest_thread *caller = threads_last_caller(a, seq);

	if (p->content.ring)
		return -EPROTO;
	p->loan = loan_of(LOAN_PIPE_IN, 0, caller ? (int)caller->call.args[0] : -1);
	if (caller && lent_look_soon(a) && loan_add(&a->loans->table, &p->loan) == 0 &&
	    !(p->content.ring = ring_take(a, RING_BYTES)))
		loan_remove(&a->loans->table, &p->loan);
	p->seq = seq;
	p->asks = 1;
	return p->content.ring ? 0 : wire_pipe_taken_encode(&(struct wire_pipe_taken){.last = true}, link_out(a->link));
}

int pipe_reads_content(struct agent *a, const uint8_t *body, size_t n)
{
	struct pipe_loan *p = &a->loans->pipe;
	struct wire_pipe_content m;
	int r = wire_pipe_content_decode(&m, body, n);

	if (r == 0 && !m.at)
		r = begin_loan(a, p, m.seq);
	if (r < 0 || !p->content.ring || m.seq != p->seq)
		return r;
	if (!p->asks || m.at != p->content.end || m.at + m.content.len > p->content.begin + RING_BYTES)
		return -EPROTO;
	p->asks--;
	p->content.asked += m.content.len;
	content_add(&p->content, m.at, m.content.data, m.content.len);
	move_window(a, p);
	a->loans_news = true;
	return 0;
}

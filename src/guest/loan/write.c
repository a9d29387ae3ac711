/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes are answered when they are on their way (FILE_WRITE). All that the guest can tell anybody goes the
 * same way behind them, so that nobody can see that they were not done yet.
 *
 * So are writes into a pipe, as far as home has said that it has room (PIPE_ROOM,
 * src/home/loan/pipe_writes.c). That holds until the guest's next call at home, or its next signal or reply, by which
 * it may learn that the reader has gone.
 *
 * Promise: writes go home in their order. Must not: let a window take more than a pipe has room for.
 */
#include "lent.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/core/forward.h"
#include "guest/core/link.h"
#include "guest/signal/signals.h"
#include "long_calls.h"
#include "guest/core/memory.h"
#include "guest/core/stats.h"
#include "guest/core/affinity.h"

#include <errno.h>
#include <limits.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "wire/direct.h"

#define TOGETHER (64U << 10) /* so much that was written goes at once; less waits for more, but not for long: */
#define TOGETHER_NS NSEC_PER_MSEC
#define WRITE_MOST WIRE_FILE_WRITE_CONTENT_MAX /* a write is one message, as others may write behind the same end */
#define ROOM_NS (25 * NSEC_PER_MSEC) /* so long it is believed that a pipe has a reader */
#define PIPE_SHARE 3 /* of its room a window gets: one more is on its way, and one is being read */
#define TURN_BYTES (16U << 10) /* so much may go elsewhere between two writes, for those to count as taking turns */
#define WRITTEN_NS (10 * NSEC_PER_MSEC) /* so long what was written may stay in one */
/* What writes at other places may take of home's disk, until a trip lets home catch up. A window may add as much
 * again. */
#define JUMPED_MOST (DIRECT_ROOM / 4)
#define BLOCK 4096U

static bool is_pipe(const struct guest_file *f)
{
	return f->loan.kind == LOAN_PIPE_OUT;
}

static void on_write_time(void *arg)
{
	struct agent *a = arg;

	a->loans->timer = NULL;
	(void)agent_send(a);
}

void writes_send_soon(struct agent *a)
{
	if (!link_out(a->link)->len)
		return;
	if (!a->loans->timer && link_out(a->link)->len < TOGETHER)
		a->loans->timer = loop_add_timer(a->loop, clock_mono_ns() + TOGETHER_NS, on_write_time, a);
	if (!a->loans->timer || link_out(a->link)->len >= TOGETHER)
		(void)agent_send(a);
}

void writes_note_effect(struct agent *a)
{
	a->loans->wrote_ns = clock_mono_ns();
	epoch_note(a->epoch, EPOCH_EFFECT);
}

void writes_note_jump(struct agent *a, struct guest_file *f, uint64_t to)
{
	a->loans->jumped += to > f->farthest ? DIRECT_JUMP : BLOCK;
	f->farthest = MAX(f->farthest, to);
}

static int put_written(struct agent *a, struct guest_file *f, const struct wire_file_write *m)
{
	int r = positions_before_write(a);

	if (r == 0 && !m->placed)
		r = positions_tell(a, f);
	f->written_at = a->loans->written += m->content.len;
	if (r < 0 || f->loan.kind == LOAN_DEVICE)
		return r;
	if (m->placed)
		writes_note_jump(a, f, m->at);
	cached_note_write(a, f, m);
	f->trial -= f->trial > 0;
	if (!m->placed && f->has_position)
		f->told = f->position += m->content.len;
	if (!is_pipe(f))
		return wire_file_write_encode(m, link_out(a->link));
	f->pipe.written += pipe_room_for(m->content.len);
	return wire_pipe_write_encode(&(struct wire_pipe_write){(uint32_t)f->loan.fd, m->content}, link_out(a->link));
}

/* What is left of a pipe's room, behind writes that take so much. */
static uint64_t room_behind(const struct guest_file *f, uint64_t taken)
{
	uint64_t written = f->pipe.written + taken;

	return f->pipe.until <= written || clock_mono_ns() - f->pipe.heard_ns > ROOM_NS ? 0 : f->pipe.until - written;
}

static uint64_t write_most(const struct guest_file *f)
{
	return is_pipe(f) ? MIN(pipe_write_within(room_behind(f, 0)), WRITE_MOST) : WRITE_MOST;
}

static uint64_t room_taken(const struct guest_file *f, struct window_writes all)
{
	struct window_write w;
	uint64_t room = 0;

	while (window_next_write(&all, &w))
		room += w.fd == f->loan.fd ? pipe_room_for(w.content.len) : 0;
	return room;
}

struct window_size {
	uint64_t now, most;
};

/* Behind those writes. All of it may go into any one of its pipes; if it has other descriptors, in small pieces. */
static struct window_size size_behind(const struct agent *a, struct window_writes all)
{
	uint64_t now = UINT64_MAX, most = UINT64_MAX;
	const struct guest_file *f;

	for (size_t i = 0; (f = lent_next(a, LOANS_OF(LOAN_PIPE_OUT), &i));) {
		if (!f->in_window)
			continue;
		now = MIN(now, room_behind(f, room_taken(f, all)));
		most = MIN(most, f->pipe.most / PIPE_SHARE);
	}
	now = a->loans->mixed ? now / 2 : pipe_write_within(now);
	most = MIN(a->loans->mixed ? most / 2 : most, WINDOW_BYTES);
	return (struct window_size){MIN(now, most), most};
}

static int put_window(struct agent *a, struct window_writes *all)
{
	struct window_write w;
	int r = 0;

	while (r == 0 && window_next_write(all, &w)) {
		struct guest_file *f = lent_by_fd(a, w.fd);

		if (w.seeks && f && f->in_window && positions_are_movable(f))
			r = positions_move(a, f, w.at);
		/* Only a guest that has scribbled on the window names another file or place. */
		if (!w.content.len || !f || !f->in_window || (is_pipe(f) && w.placed) || w.at > AT_MOST)
			continue;
		stats_window(a, w.placed ? SYS_pwrite64 : SYS_write, f->loan.fd, w.content.len, false);
		r = put_written(a, f,
				&(struct wire_file_write){
				    .file = f->loan.id, .placed = w.placed, .at = w.at, .content = w.content});
	}
	return r;
}

int writes_end(struct agent *a)
{
	struct window_writes all;

	if (!take_ptr(a->loans->writes))
		return 0;
	all = window_written(a);
	return put_window(a, &all);
}

int writes_flush(struct agent *a)
{
	int r;

	if (!a->loans->writes)
		return 0;
	r = writes_end(a);
	writes_send_soon(a);
	return r;
}

static void on_flush(void *arg);

static int64_t position_behind(const struct guest_file *f, struct window_writes all)
{
	uint64_t position = f->position;
	struct window_write w;

	if (!f->has_position)
		return WINDOW_UNPLACED;
	while (window_next_write(&all, &w)) {
		if (w.fd == f->loan.fd && !w.placed)
			position = w.seeks ? w.at : position + w.content.len;
	}
	return (int64_t)position;
}

/* What was written goes home. The window stays open while the guest writes on. */
static int move_window(struct agent *a, struct guest_file *f)
{
	struct pace *p = &a->loans->writing;
	struct window_writes all;
	struct window_size size;
	uint64_t filled;
	int r;

	if (!window_hold_writes(a, &all))
		return writes_end(a);
	size = size_behind(a, all);
	window_offer_next(a, size.now, position_behind(f, all));
	r = put_window(a, &all);
	if (r < 0)
		return r;
	filled = MAX(all.bytes, all.runs * size.most / WINDOW_RUNS);
	if (!size.now || a->loans->jumped >= JUMPED_MOST || (!filled && p->every_ns == WRITTEN_NS) ||
	    !pace_set(p, a->loop, pace_next(p, filled, size.most / 2 + 1, WRITTEN_NS), on_flush, a))
		return writes_end(a);
	return 0;
}

int writes_put(struct agent *a)
{
	return a->loans->writes ? move_window(a, a->loans->writes) : 0;
}

static void on_flush(void *arg)
{
	struct agent *a = arg;
	uint64_t before = a->loans->written, ns = a->loans->writing.every_ns;

	a->loans->writing.timer = NULL;
	if (!a->loans->writes)
		return;
	if (move_window(a, a->loans->writes) < 0)
		agent_end(a, 1, "out of memory");
	affinity_note_speed(a, a->loans->written - before, ns);
	(void)agent_send(a);
}

static bool takes_turns(const struct agent *a, const struct guest_file *f)
{
	return f->written_at && a->loans->written - f->written_at < TURN_BYTES;
}

/* A pipe makes the window small, and anything beside a pipe makes it smaller. So these share it only while the guest
 * writes them in turn. Only the agent would see that a trial has expired. */
static void choose_members(struct agent *a, const struct guest_file *opener, struct window_offer *o,
			   struct window_member *to)
{
	bool alone = is_pipe(opener);
	bool seeks = !a->loans->long_call; /* a seek may have to wait for that */
	struct guest_file *f;

	for (size_t i = 0; (f = lent_next(a, LOANS_FILES, &i));)
		alone &= f == opener || !takes_turns(a, f);
	for (size_t i = 0; (f = lent_next(a, LOANS_FILES, &i));) {
		bool suits = is_pipe(f) ? takes_turns(a, f) && write_most(f) : f->written_at && !f->trial;

		f->in_window = f == opener || (suits && !alone && f->loan.fd != long_call_written(a));
		o->pipe |= f->in_window && is_pipe(f);
		if (f->in_window)
			to[o->members_n++] = (struct window_member){f->loan.fd, seeks && positions_are_movable(f)};
	}
	a->loans->mixed = o->members_n > 1;
}

void writes_begin(struct agent *a, const struct seccomp_notif *req, struct guest_file *f)
{
	static struct window_member members[FILES_MOST];
	struct window_offer o = {.position = f->has_position ? (int64_t)f->position : WINDOW_UNPLACED,
				 .members = members};

	/* What it writes by a mapping is told at each call, to keep the order. */
	if (f->streak < 2 || a->loans->writes || !windows_table(a) || exclusive_shm_needs_order(a) ||
	    a->loans->jumped >= JUMPED_MOST)
		return;
	choose_members(a, f, &o, members);
	o.room = size_behind(a, (struct window_writes){0}).now;
	if (o.room && pace_set(&a->loans->writing, a->loop, PACE_FASTEST_NS, on_flush, a) && window_offer(a, req, &o)) {
		a->loans->writes = f;
		epoch_note(a->epoch, EPOCH_EFFECT); /* it is closed before any question */
	}
}

/* Unbuffered Python makes one for print(..., end=""). It changes nothing, not even a time. */
static int serve_empty(struct agent *a, const struct seccomp_notif *req, const struct guest_file *f)
{
	if (!write_most(f))
		return 0;
	return answer_value(a, req->id, 0);
}

int writes_serve(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		 const struct sysc_transfer *t)
{
	struct agent *a = g->a;
	struct wire_file_write m = {.file = f->loan.id, .placed = t->at, .at = t->at ? req->data.args[3] : 0};
	static struct places p;
	uint8_t *to;
	int r;

	if ((t->at && is_pipe(f)) || m.at > AT_MOST || !iovecs_of(a, req->data.args, t->vector, &p) ||
	    p.bytes > WRITE_MOST)
		return 0;
	if (!p.bytes)
		return serve_empty(a, req, f);
	if (a->loans->jumped >= JUMPED_MOST) {
		a->loans->jumped = 0;
		return 0;
	}
	buf_clear(&a->segments);
	to = buf_reserve(&a->segments, p.bytes);
	if (!to || iovecs_get(a, &p, 0, to, p.bytes) < 0)
		return 0; /* home knows how much of it is written */
	m.content = (struct wire_bytes){to, (uint32_t)p.bytes};
	r = writes_end(a);
	if (r < 0 || p.bytes > write_most(f) || (r = put_written(a, f, &m)) < 0)
		return r;
	writes_note_effect(a);
	writes_begin(a, req, f);
	r = answer_error(answer_value(a, req->id, (int64_t)p.bytes));
	if (is_pipe(f) && f->pipe.written * PIPE_SHARE >= f->pipe.most) /* more room comes only in return */
		(void)agent_send(a);
	else
		writes_send_soon(a);
	return r < 0 ? r : 1;
}

int writes_room(struct agent *a, const uint8_t *body, size_t n)
{
	const struct guest_thread *caller;
	struct wire_pipe_room m;
	struct guest_file *f;
	int r = wire_pipe_room_decode(&m, body, n);

	if (r < 0 || m.seq != a->seq)
		return r;
	f = lent_by_fd(a, (int)m.fd);
	caller = threads_last_caller(a, m.seq);
	/* The first one comes before the REPLY; a later one may meet a pipe that a signal has ended. */
	if (!f && caller && !signals_wait(caller)) {
		f = m.fd <= INT_MAX ? lent_new(a, loan_of(LOAN_PIPE_OUT, 0, (int)m.fd)) : NULL;
	} else if (f && !is_pipe(f)) {
		return -EPROTO;
	}
	if (!f)
		return 0;
	f->pipe.until = m.until;
	f->pipe.most = m.most;
	f->pipe.heard_ns = clock_mono_ns();
	return 0;
}

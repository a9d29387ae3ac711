/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes are answered when they are on their way (FILE_WRITE). All that the guest can tell anybody goes the
 * same way behind them, so that nobody can see that they were not done yet.
 *
 * One window takes the writes to all files, and to pipes that are lent as channels.
 *
 * Promise: writes go home in their order. Must not: let a window take more than a pipe has room for.
 */
#include "channel.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/core/link.h"
#include "long_calls.h"
#include "guest/memory/access.h"
#include "guest/core/stats.h"
#include "guest/core/affinity.h"

#include <errno.h>
#include <limits.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "base/clock.h"

#define TOGETHER (64U << 10) /* so much that was written goes at once; less waits for more, but not for long: */
#define TOGETHER_NS NSEC_PER_MSEC
#define WRITE_MOST WIRE_FILE_WRITE_CONTENT_MAX /* a write is one message, as others may write behind the same end */
#define PIPE_SHARE 3 /* of its room a window gets: one more is on its way, and one is being read */
#define TURN_BYTES (16U << 10) /* so much may go elsewhere between two writes, for those to count as taking turns */
#define WRITTEN_NS (10 * NSEC_PER_MSEC) /* so long what was written may stay in one */
#define WINDOW_JUMPS 256U /* so many seeks and pwrite() calls a window takes: image/x86_64/window.S */
#define WRITTEN_KINDS (LOANS_FILES | LOANS_OF(LOAN_CHANNEL))

static void on_write_time(void *arg)
{
	struct agent *a = arg;

	a->loans->timer = nullptr;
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

int writes_credited(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_file_credit m;
	int r = wire_file_credit_decode(&m, body, n);

	if (r < 0)
		return r;
	a->loans->credit.arrived = MAX(a->loans->credit.arrived, MIN(m.arrived, a->loans->credit.spent));
	a->loans->credit.bytes = m.credit;
	return 0;
}

void writes_note_grant(struct agent *a, uint64_t credit)
{
	if (credit < a->loans->credit.bytes)
		a->loans->credit.arrived = a->loans->credit.spent;
	a->loans->credit.bytes = credit;
}

/* Returns what is left of the credit if so much more is spent. */
static uint64_t credit_after(const struct agent *a, uint64_t cost)
{
	const struct credit *c = &a->loans->credit;

	return c->bytes - MIN(c->bytes, c->spent - c->arrived + cost);
}

static int put_written(struct agent *a, struct guest_file *f, struct wire_file_write *m)
{
	int r = positions_before_write(a);

	if (r == 0 && !m->placed)
		r = positions_tell(a, f);
	f->turn.written_at = a->loans->written += m->content.len;
	if (r < 0 || f->loan.kind == LOAN_DEVICE)
		return r;
	m->cost = a->loans->credit.spent += m->content.len + (m->placed || f->jumped ? FILE_JUMP_COST : 0);
	f->jumped &= m->placed;
	cached_note_write(a, f, m);
	f->trial -= f->trial > 0;
	if (!m->placed && f->has_position)
		f->told = f->position += m->content.len;
	r = channels_before_effect(a, nullptr);
	return r < 0 ? r : wire_file_write_encode(m, link_out(a->link));
}

/* What is left of a pipe's room behind those writes. */
static uint64_t room_behind(const struct channel *c, struct window_writes all)
{
	uint64_t room = channel_room_left(c);
	struct window_write w;

	while (window_next_write(&all, &w))
		room -= loan_has_fd(&c->loan, w.fd) ? MIN(channel_room_for(c->type, w.content.len), room) : 0;
	return room;
}

struct window_size {
	uint64_t now, most;
};

/* Behind those writes. All of it may go into any one of its pipes; if it has other descriptors, in small pieces. */
static struct window_size size_behind(const struct agent *a, struct window_writes all)
{
	uint64_t now = UINT64_MAX, most = UINT64_MAX;
	const struct channel *c;

	for (size_t i = 0; (c = channel_next(a, &i));) {
		if (!c->turn.in_window)
			continue;
		now = MIN(now, room_behind(c, all));
		most = MIN(most, c->out.most / PIPE_SHARE);
	}
	now = a->loans->mixed ? now / 2 : channel_write_within(CHANNEL_PIPE, now);
	if (a->loans->window_costs) {
		uint64_t jumps = MIN(all.runs, WINDOW_JUMPS) + WINDOW_JUMPS;

		now = MIN(now, credit_after(a, all.bytes + jumps * FILE_JUMP_COST));
	}
	most = MIN(a->loans->mixed ? most / 2 : most, WINDOW_BYTES);
	return (struct window_size){MIN(now, most), most};
}

static int put_window(struct agent *a, struct window_writes *all)
{
	struct window_write w;
	int r = 0;

	while (r == 0 && window_next_write(all, &w)) {
		struct guest_file *f = lent_by_fd(a, w.fd);
		struct channel *c = f ? nullptr : channel_by_fd(a, w.fd);

		if (c && c->turn.in_window && w.content.len) {
			stats_window(a, SYS_write, w.fd, w.content.len, false);
			r = channel_put(a, c, w.content);
		}
		if (w.seeks && f && f->turn.in_window && positions_are_movable(f))
			r = positions_move(a, f, w.at);
		/* Only a guest that has scribbled on the window names another file or place. */
		if (!w.content.len || !f || !f->turn.in_window || w.at > AT_MOST)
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

static int64_t position_behind(struct loan *l, struct window_writes all)
{
	const struct guest_file *f = l->kind == LOAN_CHANNEL ? nullptr : file_of(l);
	uint64_t position = f ? f->position : 0;
	struct window_write w;

	if (!f || !f->has_position)
		return WINDOW_UNPLACED;
	while (window_next_write(&all, &w)) {
		if (w.fd == f->loan.fd && !w.placed)
			position = w.seeks ? w.at : position + w.content.len;
	}
	return (int64_t)position;
}

/* What was written goes home. The window stays open while the guest writes on. */
static int move_window(struct agent *a, struct loan *opener)
{
	struct pace *p = &a->loans->writing;
	struct window_writes all;
	struct window_size size;
	uint64_t filled;
	int r;

	if (!window_hold_writes(a, &all))
		return writes_end(a);
	size = size_behind(a, all);
	window_offer_next(a, size.now, position_behind(opener, all));
	r = put_window(a, &all);
	if (r < 0)
		return r;
	filled = MAX(all.bytes, all.runs * size.most / WINDOW_RUNS);
	if (!size.now || (!filled && p->every_ns == WRITTEN_NS) ||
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

	a->loans->writing.timer = nullptr;
	if (!a->loans->writes)
		return;
	if (move_window(a, a->loans->writes) < 0)
		agent_end(a, 1, "out of memory");
	affinity_note_speed(a, a->loans->written - before, ns);
	(void)agent_send(a);
}

static struct turn *turn_of(struct loan *l)
{
	return l->kind == LOAN_CHANNEL ? &((struct channel *)l)->turn : &file_of(l)->turn;
}

static bool takes_turns(const struct agent *a, struct loan *l)
{
	return turn_of(l)->written_at && a->loans->written - turn_of(l)->written_at < TURN_BYTES;
}

/* Only the agent would see that a trial has expired. */
static bool suits_window(const struct agent *a, struct loan *l)
{
	const struct channel *c = (struct channel *)l;

	if (l->kind == LOAN_CHANNEL)
		return takes_turns(a, l) && c->out.joins && channel_room_left(c);
	return turn_of(l)->written_at && !file_of(l)->trial && l->fd != long_call_written(a);
}

/* A pipe makes the window small, and anything beside a pipe makes it smaller. So these share it only while the guest
 * writes them in turn. */
static void choose_members(struct agent *a, const struct loan *opener, struct window_offer *o, struct window_member *to)
{
	bool alone = opener->kind == LOAN_CHANNEL;
	bool seeks = !a->loans->long_call; /* a seek may have to wait for that */
	struct loan *l;

	a->loans->window_costs = false;
	for (size_t i = 0; (l = loan_next(&a->loans->table, WRITTEN_KINDS, &i));)
		alone &= l == opener || !takes_turns(a, l);
	for (size_t i = 0; (l = loan_next(&a->loans->table, WRITTEN_KINDS, &i));) {
		bool pipe = l->kind == LOAN_CHANNEL, joins = l == opener || (!alone && suits_window(a, l));

		turn_of(l)->in_window = joins;
		o->pipe |= joins && pipe;
		a->loans->window_costs |= joins && l->kind == LOAN_WRITE;
		for (unsigned k = 0; joins && k < l->fds_n; k++)
			to[o->members_n++] = (struct window_member){l->fds[k], seeks && !pipe &&
										   positions_are_movable(file_of(l))};
	}
	a->loans->mixed = o->members_n > 1;
}

void writes_begin(struct agent *a, const struct seccomp_notif *req, struct loan *l)
{
	static struct window_member members[FILES_MOST + CHANNELS_MOST * LOAN_FDS];
	struct window_offer o = {.position = position_behind(l, (struct window_writes){0}), .members = members};

	/* What it writes by a mapping is told at each call, to keep the order. */
	if (turn_of(l)->streak < 2 || a->loans->writes || !windows_table(a) || exclusive_shm_needs_order(a))
		return;
	choose_members(a, l, &o, members);
	o.room = size_behind(a, (struct window_writes){0}).now;
	if (o.room && pace_set(&a->loans->writing, a->loop, PACE_FASTEST_NS, on_flush, a) && window_offer(a, req, &o)) {
		a->loans->writes = l;
		epoch_note(a->epoch, EPOCH_EFFECT); /* it is closed before any question */
	}
}

int writes_serve(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		 const struct sysc_transfer *t)
{
	struct agent *a = g->a;
	struct wire_file_write m = {.file = f->loan.id, .placed = t->at, .at = t->at ? req->data.args[3] : 0};
	static struct places p;
	uint8_t *to;
	int r;

	if (m.at > AT_MOST || !iovecs_of(a, req->data.args, t->vector, &p) || p.bytes > WRITE_MOST)
		return 0;
	if (!p.bytes)
		return answer_value(&a->guest, req->id, 0); /* it changes nothing, not even a time */
	r = writes_end(a);
	if (r < 0 || (f->loan.kind == LOAN_WRITE && !credit_after(a, p.bytes + FILE_JUMP_COST)))
		return r;
	buf_clear(&a->guest.segments);
	to = buf_reserve(&a->guest.segments, p.bytes);
	if (!to || iovecs_get(a, &p, 0, to, p.bytes) < 0)
		return 0; /* home knows how much of it is written */
	m.content = (struct wire_bytes){to, (uint32_t)p.bytes};
	r = put_written(a, f, &m);
	if (r < 0)
		return r;
	writes_note_effect(a);
	writes_begin(a, req, &f->loan);
	r = answer_error(answer_value(&a->guest, req->id, (int64_t)p.bytes));
	writes_send_soon(a);
	return r < 0 ? r : 1;
}

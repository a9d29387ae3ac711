/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes to a channel are answered at once, as far as home has promised room. Their bytes go home, or by the short cut.
 * We keep those of the short cut until home says that they are safe, so it may break at any time.
 * Promise: before the guest does anything else that others may notice, they go home, too. And the first write after
 * that goes by way of home, behind it. Only writes to different TCP connections may overtake each other, as they do on
 * any network. Must not: let a write to a pipe be short or fail, for which it may still have room.
 */
#include "channel.h"
#include "guest/core/link.h"
#include "guest/time/clock.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/param.h>

#define WRITABLE_SHARE 3 /* a socket is writable with this part of its room, as TCP's is */
#define OFTEN 16 /* small writes, which are worth a window */
#define SMALL (128U << 10)
#define TWICE_MOST (1U << 20) /* bytes that may go both ways, besides half of all */

struct mark {
	uint64_t written, taken; /* behind the write */
};

uint64_t channel_room_left(const struct channel *c)
{
	return c->out.room - MIN(c->out.taken - c->out.freed, c->out.room);
}

/* ---- sending --------------------------------------------------------------------------------------------------- */

static int send_home(struct agent *a, struct channel *c, uint64_t at, struct wire_bytes content)
{
	c->out.sent_home = at + content.len;
	return wire_channel_bytes_encode(&(struct wire_channel_bytes){c->loan.id, at, .content = content},
					 link_out(a->link));
}

int channel_send_kept(struct agent *a, struct channel *c)
{
	const struct wire_bytes kept = {buf_head(&c->out.kept), (uint32_t)c->out.kept.len};
	int r = kept.len ? send_home(a, c, c->out.written - kept.len, kept) : 0;

	c->out.twice += kept.len;
	buf_clear(&c->out.kept);
	return r;
}

int channels_before_effect(struct agent *a, const struct channel *by)
{
	struct channel *c;
	int r = 0;

	for (size_t i = 0; r == 0 && a->loans->channels->cuts && (c = channel_next(a, &i));) {
		if (c == by || (by && by->type == CHANNEL_TCP && c->type == CHANNEL_TCP))
			continue;
		c->out.follows = true;
		r = channel_send_kept(a, c);
	}
	return r;
}

static bool send_directly(struct agent *a, struct channel *c, struct wire_bytes content)
{
	struct wire_channel_bytes m = {.at = c->out.written + c->out.shift, .content = content};
	uint8_t *copy;

	if (!c->out.direct || c->out.follows || c->out.twice > TWICE_MOST + c->out.cut_bytes / 2)
		return false;
	m.home_mono_ns = (uint64_t)MAX(agent_clock_now(a, CLOCK_MONOTONIC), 0);
	copy = buf_reserve(&c->out.kept, content.len);
	if (!copy || !short_cut_send(c, &m))
		return false;
	buf_copy(copy, content.data, content.len);
	buf_commit(&c->out.kept, content.len);
	c->out.cut_bytes += content.len;
	return true;
}

int channel_put(struct agent *a, struct channel *c, struct wire_bytes content)
{
	const struct mark mark = {c->out.written + content.len, c->out.taken + channel_room_for(c->type, content.len)};
	int r = positions_before_write(a);

	if (r == 0)
		r = channels_before_effect(a, c);
	if (r == 0 && !send_directly(a, c, content)) {
		r = channel_send_kept(a, c);
		if (r == 0)
			r = send_home(a, c, c->out.written, content);
	}
	c->out.written = mark.written;
	c->out.taken = mark.taken;
	c->out.state = ROOM_TOLD;
	c->out.follows = false;
	c->turn.written_at = a->loans->written += content.len;
	c->served++;
	a->loans->channels->spoke = true;
	return r < 0 ? r : buf_append(&c->out.marks, &mark, sizeof(mark));
}

/* ---- room ------------------------------------------------------------------------------------------------------ */

static void note_safe(struct channel *c, uint64_t safe)
{
	struct buf *marks = &c->out.marks;
	struct mark first;

	buf_consume(&c->out.kept, c->out.kept.len - MIN(c->out.written - safe, c->out.kept.len));
	for (; marks->len; buf_consume(marks, sizeof(first))) {
		memcpy(&first, buf_head(marks), sizeof(first));
		if (first.written > safe)
			return;
		c->out.freed = first.taken;
	}
}

int channel_room(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_channel_room m;
	int r = wire_channel_room_decode(&m, body, n);
	struct channel *c = r < 0 ? nullptr : channel_by_id(a, m.loan);

	if (!c)
		return r;
	if (!channel_writes(c) || m.safe > c->out.written || m.room > CHANNEL_BYTES_MOST)
		return -EPROTO;
	note_safe(c, m.safe);
	c->out.room = m.room;
	c->out.most = m.most;
	c->out.joins = m.joins;
	c->out.follows |= m.direct && !c->out.direct;
	c->out.direct = m.direct;
	c->out.shift = m.shift;
	if (c->out.state == ROOM_ASKED && m.safe >= c->out.sent_home) {
		c->out.state = ROOM_ANSWERED;
		c->out.full_ns = clock_mono_ns();
	}
	a->loans_due = true;
	return 0;
}

/* Home answers at once, and again when there is so much. */
static int ask_for_room(struct agent *a, struct channel *c, uint64_t room)
{
	int r;

	if (c->out.state >= ROOM_ASKED)
		return 0;
	c->out.state = ROOM_ASKED;
	r = channel_tell(a, c, 0, MIN(room, CHANNEL_BYTES_MOST + 1));
	return r < 0 ? r : agent_send(a);
}

static uint64_t room_to_be_writable(const struct channel *c)
{
	uint64_t least = channel_room_for(c->type, c->type == CHANNEL_PIPE ? PIPE_BUF : 1);

	return c->type == CHANNEL_PIPE ? least : MAX(c->out.most / WRITABLE_SHARE, least);
}

bool channel_is_writable(const struct channel *c)
{
	return channel_room_left(c) >= room_to_be_writable(c);
}

/* Our room is less than home's. A socket that stays full may still take more there, and a pipe must. */
static bool may_be_full(struct channel *c)
{
	if (c->type != CHANNEL_PIPE && clock_mono_ns() < c->out.full_ns + HOLD_NS)
		return true;
	c->served = 0; /* so that it is not lent again at once */
	return false;
}

int channel_judge_output(struct agent *a, struct channel *c, uint32_t *ret_events)
{
	int r = c->turn.in_window ? writes_flush(a) : 0;

	if (r == 0 && channel_is_writable(c)) {
		*ret_events |= POLLOUT | POLLWRNORM | (c->type == CHANNEL_UNIX ? POLLWRBAND : 0);
		return VERDICT_KNOWN;
	}
	if (r == 0)
		r = ask_for_room(a, c, room_to_be_writable(c));
	return r < 0 ? r : c->out.state == ROOM_ASKED ? VERDICT_ASKED : may_be_full(c) ? VERDICT_KNOWN : VERDICT_HOME;
}

/* ---- calls ----------------------------------------------------------------------------------------------------- */

static int write_now(struct guest_thread *g, const struct seccomp_notif *req, struct channel *c,
		     const struct exchange *x, uint64_t bytes)
{
	struct agent *a = g->a;
	uint8_t *copy;
	int r;

	buf_clear(&a->guest.segments);
	copy = buf_reserve(&a->guest.segments, bytes);
	if (!copy || iovecs_get(a, &x->places, 0, copy, bytes) < 0)
		return CALL_PASSES; /* home knows how much of it is written */
	r = channel_put(a, c, (struct wire_bytes){copy, (uint32_t)bytes});
	if (r == 0 && c->in.position > c->in.told && link_out(a->link)->len)
		r = channel_tell(a, c, 0, 0);
	if (r < 0)
		return r;
	if (bytes < x->places.bytes)
		entries_note_edge(c, POLLOUT);
	writes_note_effect(a);
	if (c->type == CHANNEL_PIPE)
		writes_begin(a, req, &c->loan);
	if (c->type == CHANNEL_PIPE && 2 * channel_room_left(c) > c->out.most)
		writes_send_soon(a);
	else if (link_out(a->link)->len)
		(void)agent_send(a);
	return held_answer(g, req, (int64_t)bytes, false);
}

static int write_without_room(struct guest_thread *g, const struct seccomp_notif *req, struct channel *c,
			      const struct exchange *x, uint64_t needs)
{
	bool parts = !x->blocks && c->type != CHANNEL_PIPE, known = c->out.most || c->out.state == ROOM_ANSWERED;
	bool never = known && needs > c->out.most, answered = c->out.state == ROOM_ANSWERED;
	int r;

	if (parts && (never || answered) && channel_is_writable(c))
		return write_now(g, req, c, x, channel_write_within(c->type, channel_room_left(c)));
	if (answered && parts && may_be_full(c)) {
		entries_note_edge(c, POLLOUT);
		return held_answer(g, req, -EAGAIN, false);
	}
	/* A signal counts as having come before the write, for which home may have room. */
	if (answered && (!x->blocks || never || held_is_overdue(g) || signals_wait(g))) {
		c->served = signals_wait(g) ? c->served : 0;
		return CALL_PASSES;
	}
	r = ask_for_room(g->a, c, parts ? room_to_be_writable(c) : needs);
	return r < 0 ? r : answered ? held_on(g, req, 0, FOR_EVER) : held_for_answer(g, req);
}

int channel_write(struct guest_thread *g, const struct seccomp_notif *req, struct channel *c, const struct exchange *x)
{
	uint64_t bytes = x->places.bytes, needs = channel_room_for(c->type, bytes);
	int r;

	if (!bytes) /* unbuffered Python makes one for print(..., end="") */
		return c->type == CHANNEL_PIPE ? answer_value(g->proc, req->id, 0) : CALL_PASSES;
	c->turn.streak = bytes <= SMALL && c->out.joins ? MIN(c->turn.streak + 1, OFTEN) : 0;
	r = c->turn.streak == OFTEN ? windows_prepare(g, req) : 0;
	if (r != 0)
		return r < 0 ? r : CALL_WAITS;
	r = writes_end(g->a);
	if (r < 0)
		return r;
	return needs <= channel_room_left(c) ? write_now(g, req, c, x, bytes) : write_without_room(g, req, c, x, needs);
}

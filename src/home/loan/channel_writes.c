/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The host answers writes to a channel as far as we have promised room for them, and we make them in their turn.
 * Promise: each byte reaches the kernel once, unless its reader has it already or has gone. Must not: drop one because
 * the room was taken after all; we then wait, as the guest would have.
 *
 * A reader that has gone might as well have gone without reading. The channel then comes back, and the deputy's next
 * write gets the error.
 */
#include "channel.h"
#include "late_errors.h"

#include <errno.h>
#include <poll.h>
#include <sys/param.h>

#include "base/clock.h"

#define TELL_SHARE 4 /* the host hears of its room when it has used this part */
#define PAUSE_LEAST_NS (100 * NSEC_PER_USEC) /* no event tells of room, unless there was none at all */
#define PAUSE_MOST_NS (10 * NSEC_PER_MSEC)
#define BACKLOG (64U << 10) /* so much in TCP's queue does not drain while the guest writes on */

/* Under the lock. Counts the bytes in the kernel, which needs all of them at the reader's end. */
static void try_pairing(struct shepherd *s, struct channel *c)
{
	struct stream other = {.own = -1};
	uint64_t unsent, tail;

	if (c->out.paired || !short_cut_is_met(c))
		return;
	unsent = stream_unsent(&c->stream);
	c->out.drains = unsent && (c->out.drains || unsent > BACKLOG);
	other.own = unsent ? -1 : short_cut_other_end(c);
	if (other.own < 0)
		return;
	tail = c->out.flow->head + stream_count(&other);
	(void)close(other.own);
	c->out.shift = tail - c->out.flow->tail;
	c->out.flow->tail = tail;
	c->out.flow->paired = c->out.paired = c->out.due = s->loans->channels->changed = true;
	short_cut_wake(c);
}

/* Under the lock. Its bytes would be taken for the guest's, whose places the reader knows. */
static bool has_other_writer(const struct channel *c)
{
	return c->stream.type == CHANNEL_PIPE && c->out.paired && short_cut_is_met(c) &&
	       stream_count(&c->stream) > c->out.flow->tail - c->out.flow->head;
}

/* Under the lock, which it gives up while it waits. Writes what the flow lacks of the bytes at `at`. */
static int put_into(struct shepherd *s, struct channel *c, struct stream *to, struct flow *flow, uint64_t at,
		    struct wire_bytes content)
{
	uint64_t since = clock_mono_ns();

	for (uint64_t done; (done = flow->tail - at) < content.len;) {
		ssize_t n = stream_put(to, content.data + done, content.len - done);
		bool goes_on;

		flow->tail += (uint64_t)MAX(n, 0);
		if (n != -EAGAIN && n < 0)
			return (int)n;
		if (n >= 0)
			continue;
		short_cut_unlock(c);
		goes_on = channels_stall(s, to->own, POLLOUT, since);
		short_cut_lock(s, c);
		if (!goes_on)
			return -EPIPE;
	}
	return (int64_t)(flow->tail - at) < 0 ? -EPROTO : 0;
}

static int put_room(struct shepherd *s, struct channel *c, struct stream_room room, uint64_t tail)
{
	const struct wire_channel_room m = {.loan = c->loan.id,
					    .safe = tail - c->out.shift,
					    .room = c->out.drains ? 0 : (uint32_t)room.now,
					    .most = (uint32_t)room.most,
					    .joins = c->stream.history.enlarged,
					    .direct = c->out.paired,
					    .shift = c->out.shift};

	c->out.most = room.most;
	c->out.untold = 0;
	c->out.due = false;
	if (m.room >= c->out.wants || m.most < c->out.wants)
		c->out.wants = 0;
	s->loans->channels->news = true;
	return wire_channel_room_encode(&m, link_out(s->link));
}

int channel_send_room(struct shepherd *s, struct channel *c)
{
	struct stream_room room;
	uint64_t tail;
	int r = 0;

	if (!channel_writes(c) || (!c->out.due && !c->out.wants))
		return 0;
	short_cut_lock(s, c);
	try_pairing(s, c);
	room = stream_room(&c->stream);
	tail = c->out.flow->tail;
	short_cut_unlock(c);
	if (c->out.due || (room.now >= c->out.wants && !c->out.drains))
		r = put_room(s, c, room, tail);
	c->out.pause_ns = c->out.wants ? MIN(MAX(2 * c->out.pause_ns, PAUSE_LEAST_NS), PAUSE_MOST_NS) : 0;
	if (c->out.wants)
		channels_come_back(s, c->out.pause_ns);
	return r;
}

/* The room is looked at first: once the reader has woken, it may sleep with a pipe's lock. */
static int put_written(struct shepherd *s, struct channel *c, const struct wire_channel_bytes *m)
{
	uint64_t takes = channel_room_for(c->stream.type, m->content.len), tail;
	bool tells = (c->out.untold += takes) >= c->out.most / TELL_SHARE;
	struct stream_room room = {0};
	int r;

	short_cut_lock(s, c);
	try_pairing(s, c);
	if (has_other_writer(c))
		short_cut_await_end(s, c);
	if (tells)
		room = stream_room(&c->stream);
	r = put_into(s, c, &c->stream, c->out.flow, m->at + c->out.shift, m->content);
	tail = c->out.flow->tail;
	short_cut_unlock(c);
	room.now -= MIN(room.now, takes);
	return r < 0 || !tells || c->loan.state != LOAN_HELD || c->out.wants ? r : put_room(s, c, room, tail);
}

int channel_written(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_channel_bytes m;
	struct channel *c = wire_channel_bytes_decode(&m, body, n) < 0 ? nullptr : channel_by_id(s, m.loan);
	int r;

	if (!c || !c->accepted || !channel_writes(c))
		return -EPROTO;
	loop_arrived(s->loop, 0);
	s->bytes_in += m.content.len;
	s->loans->channels->news = true;
	r = writes_close_first(s);
	if (r < 0 || c->out.broken)
		return r;
	r = put_written(s, c, &m);
	if (r == 0 || r == -EPROTO)
		return r < 0 ? r : short_cut_seek(s, c);
	c->out.broken = true;
	if (r != -EPIPE)
		late_errors_note(s, c->loan.fd, r);
	return loan_recall(s, &c->loan);
}

/* The guest may know that they are there, so they cannot wait for their writer to send them home. If that has ended
 * its loan, it has done so; if it was lost, so are they. */
int channel_unread(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_channel_unread m;
	struct channel *c = wire_channel_unread_decode(&m, body, n) < 0 ? nullptr : channel_by_id(s, m.loan);
	struct stream other;

	if (!c || !c->cut || !channel_reads(c))
		return -EPROTO;
	short_cut_lock(s, c);
	other = (struct stream){.own = c->in.flow->paired ? short_cut_other_end(c) : -1, .type = c->stream.type};
	if (other.own >= 0) {
		(void)put_into(s, c, &other, c->in.flow, m.at, m.content);
		(void)close(other.own);
	}
	short_cut_unlock(c);
	return 0;
}

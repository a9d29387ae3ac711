/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads of a channel, from bytes that home or a short cut has brought.
 * Promise: a read is short, or finds nothing, only if home has said that nothing more is there. Home learns within
 * TELL_NS how far the guest has read. Must not: answer a read at the end, which may be an error instead.
 */
#include "channel.h"
#include "guest/core/link.h"
#include "guest/core/stats.h"
#include "guest/time/clock.h"

#include <assert.h>
#include <errno.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#define TELL_NS (10 * NSEC_PER_MSEC) /* the writer may wait for room */
#define STRIDE_LEAST (16U << 10) /* home hears of about so many bytes at a time */
#define STRIDE_MOST (128U << 10)
#define STRIDE_READS 32 /* of a socket, whose writer pays for each message */
#define OFTEN 8 /* reads, which are worth a window */
#define SMALL (16U << 10)
#define WINDOW_READ 512U /* bytes that count as a call where nobody sees the calls */
#define HOME_NS (50 * NSEC_PER_USEC) /* that bytes take besides the network, if they go by way of home */

static_assert(RING_BYTES >= CHANNEL_BYTES_MOST, "a ring holds all that may come");

static struct iovec ring_span(const struct channel *c, uint64_t at, uint64_t until)
{
	uint64_t place = (at - c->in.origin) % RING_BYTES;

	return (struct iovec){c->in.ring + place, MIN(until - at, RING_BYTES - place)};
}

static uint64_t stride_of(const struct channel *c)
{
	return MIN(MAX(c->in.peak / 2, STRIDE_LEAST), STRIDE_MOST);
}

void channel_close_window(struct agent *a, struct channel *c)
{
	uint64_t position;

	if (c->in.window < 0)
		return;
	position = c->in.origin + window_position(a, c->in.window);
	stats_window(a, SYS_read, c->in.window, position - c->in.position, false);
	c->served += (position - c->in.position + WINDOW_READ - 1) / WINDOW_READ;
	c->in.position = position;
	c->in.window = -1;
}

/* A writer that gets room finds all that the guest wrote before it made that room. */
static int tell_now(struct agent *a, struct channel *c, uint64_t wants)
{
	int r = writes_put(a);

	c->in.wants = MAX(c->in.wants, wants);
	if (r == 0)
		r = channel_tell(a, c, wants, 0);
	return r < 0 ? r : agent_send(a);
}

static void on_tell(void *arg)
{
	struct agent *a = arg;
	struct channel *c;

	a->loans->channels->tell = nullptr;
	for (size_t i = 0; (c = channel_next(a, &i));) {
		channel_close_window(a, c);
		if (c->in.position > c->in.told && tell_now(a, c, 0) < 0)
			agent_end(a, 1, "out of memory");
	}
}

/* ---- bytes that come ------------------------------------------------------------------------------------------- */

/* The way of an answer delays a guest that has waited for it. That of a stream does not. */
static void note_wait(struct agent *a, struct channel *c, uint64_t way_ns)
{
	if (c->in.hungry_ns && a->loans->channels->spoke) {
		uint64_t waited_ns = clock_mono_ns() - c->in.hungry_ns, lost_ns = MIN(waited_ns, way_ns);
		uint64_t spun_ns = a->spins.cpu_ns - MIN(c->in.spun_ns, a->spins.cpu_ns);

		/* Home weighs the cost against the guest's CPU time, which has grown by its spinning. */
		stats_waited(a, lost_ns + (uint64_t)((double)MIN(spun_ns, waited_ns) * (double)lost_ns /
						     (double)(waited_ns ?: 1)));
		a->loans->channels->spoke = false;
	}
	c->in.hungry_ns = 0;
}

size_t channel_add(struct agent *a, struct channel *c, const struct wire_channel_bytes *m, uint64_t way_ns)
{
	uint64_t until = MIN(m->at + m->content.len, c->in.position + CHANNEL_BYTES_MOST);

	if (m->at > c->in.end)
		return 0;
	if (c->in.position == c->in.end && c->in.window < 0)
		c->in.origin = c->in.position;
	if (until > c->in.end) {
		if (m->home_mono_ns)
			agent_clock_heard(a, m->home_mono_ns);
		loop_arrived(a->loop, 0);
		note_wait(a, c, way_ns);
		entries_note_edge(c, POLLIN);
		a->loans_due = true;
	}
	while (c->in.end < until) {
		struct iovec to = ring_span(c, c->in.end, until);

		buf_copy(to.iov_base, m->content.data + (c->in.end - m->at), to.iov_len);
		c->in.end += to.iov_len;
	}
	c->in.peak = MAX(c->in.peak, c->in.end - c->in.told);
	return MIN(c->in.end - m->at, m->content.len);
}

int channel_bytes(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_channel_bytes m;
	struct channel *c;

	if (wire_channel_bytes_decode(&m, body, n) < 0 || m.behind >= BEHIND__MAX)
		return -EPROTO;
	c = channel_by_id(a, m.loan);
	if (!c) /* given back meanwhile */
		return 0;
	if (!channel_reads(c) || m.at > c->in.end ||
	    channel_add(a, c, &m, link_trip_ns(a->link) + HOME_NS) < m.content.len)
		return -EPROTO;
	if (m.content.len)
		c->in.wants = 0;
	else if (m.behind != BEHIND_NOTHING)
		entries_note_edge(c, POLLIN);
	c->in.from_home = m.at + m.content.len;
	c->in.behind = m.behind;
	a->loans_due = true;
	short_cut_go_on(c);
	return 0;
}

int channel_put_unread(struct agent *a, struct channel *c)
{
	int r = 0;

	for (uint64_t at = MAX(c->in.position, c->in.from_home); r == 0 && at < c->in.end;) {
		struct iovec part = ring_span(c, at, c->in.end);

		r = wire_channel_unread_encode(
		    &(struct wire_channel_unread){c->loan.id, at, {part.iov_base, (uint32_t)part.iov_len}},
		    link_out(a->link));
		at += part.iov_len;
	}
	return r;
}

/* ---- calls ----------------------------------------------------------------------------------------------------- */

/* Home sends what comes to a socket by itself, up to its limit. It looks into a pipe only for a call. */
static int ask_for(struct agent *a, struct channel *c, uint64_t bytes)
{
	bool asks = (c->type == CHANNEL_PIPE || c->in.behind == BEHIND_UNKNOWN) && bytes > c->in.wants;

	short_cut_go_on(c);
	return asks || c->in.position - c->in.told >= PIPE_PAGE ? tell_now(a, c, asks ? bytes : 0) : 0;
}

/* A thread that sleeps beside others keeps none of them from computing. */
static void note_hunger(const struct guest_thread *g, struct channel *c, bool sleeps)
{
	if (c->in.hungry_ns || (sleeps && g->proc->threads_n > 1))
		return;
	c->in.hungry_ns = clock_mono_ns();
	c->in.spun_ns = g->a->spins.cpu_ns;
}

static int await_bytes(struct guest_thread *g, const struct seccomp_notif *req, struct channel *c, uint64_t bytes)
{
	bool sure = c->in.behind == BEHIND_NOTHING;
	int r = ask_for(g->a, c, bytes);

	if (sure)
		note_hunger(g, c, true);
	return r < 0 ? r : sure ? held_on(g, req, -ERESTARTSYS_, FOR_EVER) : held_for_answer(g, req);
}

/* No control data, and no flags but the one that it has given. */
static int finish_message(struct agent *a, uint64_t at, unsigned flags)
{
	const struct msghdr m = {.msg_flags = (int)(flags & MSG_CMSG_CLOEXEC)};
	size_t from = offsetof(struct msghdr, msg_controllen), until = offsetof(struct msghdr, msg_flags) + sizeof(int);

	return answer_write(&a->guest, (struct answer_out){at + from, (const uint8_t *)&m + from, until - from});
}

static int copy_out(struct agent *a, const struct seccomp_notif *req, const struct channel *c, const struct exchange *x,
		    uint64_t bytes)
{
	int r = 0;

	for (uint64_t done = 0; r == 0 && done < bytes;) {
		struct iovec here = ring_span(c, c->in.position + done, c->in.position + bytes);

		r = answer_write(&a->guest, (struct answer_out){done, here.iov_base, here.iov_len, &x->places});
		done += here.iov_len;
	}
	return r < 0 || x->is.form != SYSC_MESSAGE ? r : finish_message(a, req->data.args[1], x->is.flags);
}

/* The window ends where home is to hear of the guest next. */
static void show_rest(struct agent *a, const struct seccomp_notif *req, struct channel *c)
{
	const struct window_view v = {.ring = c->in.ring,
				      .begin = c->in.position - c->in.origin,
				      .end = MIN(c->in.end, c->in.told + 2 * stride_of(c)) - c->in.origin,
				      .pipe = true};

	if (c->in.shows && v.end > v.begin && windows_table(a) && window_show(a, req, &v, v.begin))
		c->in.window = (int)req->data.args[0];
}

static int take_bytes(struct guest_thread *g, const struct seccomp_notif *req, struct channel *c,
		      const struct exchange *x, uint64_t bytes)
{
	struct channels *all = g->a->loans->channels;
	struct agent *a = g->a;
	bool tells;
	int r = c->in.shows && x->places.bytes <= SMALL && ++c->in.reads >= OFTEN ? windows_prepare(g, req) : 0;

	if (r != 0)
		return r < 0 ? r : CALL_WAITS;
	if (copy_out(a, req, c, x, bytes) < 0)
		return CALL_PASSES; /* home knows what such a read gives */
	if (x->is.flags & MSG_PEEK)
		return held_answer(g, req, (int64_t)bytes, false);
	c->in.position += bytes;
	tells = c->in.position - c->in.told >= stride_of(c) ||
		(c->type != CHANNEL_PIPE && ++c->in.untold >= STRIDE_READS);
	if (!all->tell && !(all->tell = loop_add_timer(a->loop, clock_mono_ns() + TELL_NS, on_tell, a)))
		return -ENOMEM;
	short_cut_go_on(c);
	r = tells ? tell_now(a, c, 0) : 0;
	if (x->places.bytes <= SMALL)
		show_rest(a, req, c);
	return r < 0 ? r : held_answer(g, req, (int64_t)bytes, !x->blocks);
}

int channel_read(struct guest_thread *g, const struct seccomp_notif *req, struct channel *c, const struct exchange *x)
{
	uint64_t want = x->places.bytes, most = MIN(want, channel_ahead_most(c->type)), have;
	bool all = x->blocks && (x->is.flags & MSG_WAITALL);

	channel_close_window(g->a, c);
	short_cut_go_on(c);
	epoch_note(g->a->epoch, EPOCH_EFFECT); /* its writer gets room */
	have = c->in.end - c->in.position;
	if (!want || (all && (most < want || (x->is.flags & MSG_PEEK))))
		return CALL_PASSES;
	if (have < most && c->in.behind == BEHIND_HOME && (!have || all || c->type == CHANNEL_PIPE))
		return CALL_PASSES;
	if (have < most && (c->in.behind == BEHIND_UNKNOWN || all || (!have && x->blocks)))
		return await_bytes(g, req, c, most);
	if (have)
		return take_bytes(g, req, c, x, MIN(have, want));
	note_hunger(g, c, false);
	return held_answer(g, req, -EAGAIN, true);
}

int channel_refuse(struct agent *a, const struct seccomp_notif *req, struct channel *c, int error)
{
	if (c->in.window >= 0 && c->type == CHANNEL_PIPE) { /* which then answers such calls, too */
		channel_close_window(a, c);
		show_rest(a, req, c);
	}
	return answer_value(&a->guest, req->id, error);
}

int channel_tell_unread(struct guest_thread *g, const struct seccomp_notif *req, struct channel *c)
{
	uint64_t most = channel_ahead_most(c->type);
	int have;

	channel_close_window(g->a, c);
	(void)held_begin(g, req);
	have = (int)(c->in.end - c->in.position);
	if (c->in.behind == BEHIND_UNKNOWN && (uint64_t)have < most)
		return await_bytes(g, req, c, most);
	if (c->in.behind != BEHIND_NOTHING)
		return CALL_PASSES;
	return answer_give(g->proc, req->id, &(struct answer){0, {req->data.args[2], &have, sizeof(have)}});
}

int channel_judge_input(struct guest_thread *g, struct channel *c, bool waits, uint32_t *ret_events)
{
	bool unknown = c->in.behind == BEHIND_UNKNOWN;
	int r;

	channel_close_window(g->a, c);
	short_cut_go_on(c);
	if (c->in.behind == BEHIND_HOME)
		return VERDICT_HOME;
	if (c->in.end > c->in.position) {
		*ret_events |= POLLIN | POLLRDNORM;
		return VERDICT_KNOWN;
	}
	note_hunger(g, c, waits);
	r = waits || unknown ? ask_for(g->a, c, 1) : 0;
	return r < 0 ? r : unknown ? VERDICT_ASKED : VERDICT_KNOWN;
}

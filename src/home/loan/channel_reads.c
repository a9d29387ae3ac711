/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The host gets a copy of what the guest can read from a channel. The bytes stay in the kernel until the host says that
 * the guest has read them.
 * Promise: when the loan has ended, the kernel holds exactly what the guest has not read. Must not: send bytes ahead of
 * anything that came before them (stirs.c), or look into a pipe that the guest is not reading.
 */
#include "channel.h"
#include "home/core/tty_notice.h"

#include <errno.h>
#include <poll.h>
#include <sys/param.h>

#include "base/clock.h"

#define AHEAD_LEAST (64U << 10) /* as much again as the guest has read may go ahead, too */
#define SIGNAL_NS (200 * NSEC_PER_USEC) /* between two looks whether one is still due */

/* Linux offers no way to keep a process from opening the pipe by way of /proc. */
static int note_other_reader(struct shepherd *s, struct channel *c)
{
	c->in.debt = 0;
	if (c->in.shared)
		return loan_recall(s, &c->loan);
	c->in.shared = true;
	tty_notice_owner(s->pid,
			 "another process has read from descriptor %d of %s (process %d); both may have got the "
			 "same bytes",
			 c->loan.fd, s->facts.comm, s->pid);
	return loan_recall(s, &c->loan);
}

/* Bytes that took the short cut as well may still be on their way through TCP. Under the lock. */
static bool pay_debt(struct shepherd *s, struct channel *c)
{
	if (c->in.debt)
		c->in.debt -= stream_drop(&c->stream, c->in.debt, s->page_buffer);
	return !c->in.debt || (c->stream.type == CHANNEL_TCP && c->in.flow->paired);
}

void channel_pay_debt(struct shepherd *s, struct channel *c)
{
	struct pollfd ended = {.fd = c->stream.own, .events = POLLRDHUP};
	uint64_t since = clock_mono_ns();

	for (bool last = false; c->in.debt && !last;) {
		last = !channels_stall(s, c->stream.own, POLLIN, since) ||
		       (poll(&ended, 1, 0) > 0 && (ended.revents & (POLLRDHUP | POLLHUP)));
		(void)pay_debt(s, c);
	}
}

int channel_take(struct shepherd *s, struct channel *c, uint64_t position)
{
	uint64_t reached; /* the kernel */
	bool paired, paid;

	if (position == c->in.taken)
		return 0;
	short_cut_lock(s, c);
	paired = c->in.flow->paired;
	reached = paired ? MAX(c->in.flow->tail, c->in.taken) : c->in.sent;
	if (position < c->in.taken || position > reached + (paired ? CHANNEL_BYTES_MOST : 0)) {
		short_cut_unlock(c);
		return -EPROTO;
	}
	c->in.debt += MIN(position, reached) - c->in.taken;
	c->in.flow->head = c->in.taken = position;
	if (position > reached)
		c->in.flow->tail = position;
	paid = pay_debt(s, c);
	short_cut_unlock(c);
	short_cut_wake(c);
	c->in.sent = MAX(c->in.sent, position);
	c->in.may_look = true;
	/* A writer that goes on in a pipe that is not empty, and fills it, wakes nobody: pipe_write() in fs/pipe.c. */
	c->in.stirred |= c->stream.type == CHANNEL_PIPE;
	return paid ? 0 : note_other_reader(s, c);
}

static int put_bytes(struct shepherd *s, struct channel *c, struct wire_bytes content, enum channel_behind behind)
{
	const struct wire_channel_bytes m = {c->loan.id, c->in.sent, behind, clock_mono_ns(), content};

	c->in.sent += content.len;
	c->in.told = behind;
	s->bytes_out += content.len;
	return wire_channel_bytes_encode(&m, link_out(s->link));
}

int channel_send_doubt(struct shepherd *s, struct channel *c)
{
	if (!c->in.stirred || c->in.told != BEHIND_NOTHING || !channel_reads(c) || c->loan.state != LOAN_HELD)
		return 0;
	return put_bytes(s, c, (struct wire_bytes){0}, BEHIND_UNKNOWN);
}

/* The bytes in the kernel that the guest has not read; -1: some are of a third process. */
static int64_t count_unread(struct shepherd *s, struct channel *c)
{
	uint64_t count, known;

	short_cut_lock(s, c);
	(void)pay_debt(s, c);
	count = c->in.debt ? 0 : stream_count(&c->stream);
	known = c->in.flow->paired ? c->in.flow->tail - c->in.taken : count;
	short_cut_unlock(c);
	return count > known ? -1 : (int64_t)count;
}

static bool is_due(const struct channel *c)
{
	bool may_look = c->stream.type != CHANNEL_PIPE || c->in.wants || c->in.may_look;

	return may_look && (c->in.stirred || (c->in.told == BEHIND_UNKNOWN && (c->in.wants || c->in.may_look)));
}

static int send_content(struct shepherd *s, struct channel *c, uint64_t count)
{
	uint64_t has = c->in.sent - c->in.taken, ahead = MAX(MAX(AHEAD_LEAST, c->in.taken), c->in.wants);
	uint64_t until = MIN(count, MIN(ahead, channel_ahead_most(c->stream.type)));
	enum channel_behind behind = c->in.hung_up ? BEHIND_HOME : BEHIND_NOTHING;
	struct wire_bytes content = {0};
	bool odd = false;
	int r;

	if (until > has)
		content = stream_look(&c->stream, has, until, s->page_buffer, &odd);
	if (odd || has + content.len < count)
		behind = odd ? BEHIND_HOME : BEHIND_UNKNOWN;
	if (!content.len && behind == c->in.told)
		return 0;
	if ((content.len || behind == BEHIND_HOME) && stirs_signal_is_due(s)) {
		c->in.stirred = c->in.may_look = true;
		channels_come_back(s, SIGNAL_NS);
		return 0;
	}
	c->in.told = BEHIND_UNKNOWN; /* what stirs in this one now comes after these bytes */
	r = stirs_tell(s);
	if (content.len)
		c->in.wants = 0;
	return r < 0 || c->loan.state != LOAN_HELD ? r : put_bytes(s, c, content, behind);
}

int channel_send_bytes(struct shepherd *s, struct channel *c)
{
	int64_t count;

	if (!channel_reads(c) || c->in.told == BEHIND_HOME)
		return 0;
	if (!is_due(c)) {
		c->in.may_look = false;
		return channel_send_doubt(s, c);
	}
	c->in.stirred = c->in.may_look = false;
	count = count_unread(s, c);
	if (count < 0)
		return loan_recall(s, &c->loan);
	return (uint64_t)count < c->in.sent - c->in.taken ? note_other_reader(s, c)
							  : send_content(s, c, (uint64_t)count);
}

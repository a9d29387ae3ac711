/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A read or a write of a whole array, as NumPy makes it. Its bytes travel in parts, and the shepherd reads or writes
 * the file (src/home/loan/long_calls.c). To the rest of the agent it is a call at home: signals and moves wait for it.
 * Promise: a call that home refuses has had no effect that making it again would repeat. Must not: have two under way,
 * or more than a few parts in memory.
 */
#include "long_calls.h"
#include "lent.h"
#include "guest/core/link.h"
#include "guest/core/bring_home.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include "wire/reasons.h"

#define LONG_LEAST (8U << 20) /* a shorter call that no CALL can carry has another reason */
#define AT_ONCE (4U << 20) /* is asked of a pipe or a socket, which seldom holds more */

struct long_call {
	uint64_t seq;
	int64_t tid;
	int fd;
	bool writes;
	bool failed; /* another thread has taken the buffer of a read away */
	uint64_t done, asked; /* bytes */
	struct places places;
};

/* The call is decided anew, as one that fits a CALL. 1. */
static int ask_for_less(struct guest_thread *g, struct seccomp_notif req)
{
	req.data.args[2] = AT_ONCE;
	g->a->loans_due = true;
	return answer_later(g, CALL_NEEDS_TURN, &req, 0);
}

static int ask_ahead(struct agent *a, struct long_call *c)
{
	int r = 0;

	for (; r == 0 && c->asked < MIN(c->places.bytes, c->done + LONG_AHEAD); c->asked += LONG_PART_BYTES)
		r = wire_long_ask_encode(&(struct wire_long_ask){c->seq}, link_out(a->link));
	return r < 0 ? r : agent_send(a);
}

int loans_send_long(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	struct long_call *c = a->loans->long_call;
	struct wire_long_call m = {.tid = g->image->tid, .nr = (uint16_t)req->data.nr, .bytes = c->places.bytes};
	int r;

	g->held = *req;
	c->seq = m.seq = g->call.seq;
	c->tid = m.tid;
	memcpy(m.args, g->call.args, sizeof(m.args));
	r = wire_long_call_encode(&m, link_out(a->link));
	if (r == 0)
		r = c->writes ? agent_send(a) : ask_ahead(a, c);
	return r;
}

int loans_accept_long(struct guest_thread *g, const struct seccomp_notif *req, bool *ret_accepted)
{
	const struct sysc_transfer t = sysc_transfer((unsigned)req->data.nr);
	_cleanup_free_ struct long_call *c = nullptr;
	struct agent *a = g->a;

	if (call_is(req) == SYSC_IS_RECEIVE && req->data.args[2] > LONG_LEAST &&
	    !(req->data.args[3] & (MSG_WAITALL | MSG_TRUNC)))
		return ask_for_less(g, *req);
	if (!(t.reads || t.writes) || t.flags)
		return 0;
	if (a->loans->long_call)
		return answer_later(g, CALL_NEEDS_TURN, req, 0);
	c = calloc(1, sizeof(*c));
	if (!c || !iovecs_of(a, req->data.args, t.vector, &c->places) || c->places.bytes <= LONG_LEAST ||
	    (t.reads && !iovecs_are_writable(a, &c->places)))
		return 0;
	c->fd = (int)req->data.args[0];
	c->writes = t.writes;
	a->loans->long_call = take_ptr(c);
	*ret_accepted = true;
	return CALL_WAITS;
}

int long_call_written(const struct agent *a)
{
	const struct long_call *c = a->loans->long_call;

	return c && c->writes ? c->fd : -1;
}

/* Linux holds locks on the position and on the file for a whole write, and reads the flags only once. We do not know
 * which descriptors are copies of `fd`. */
static bool disturbs_write(unsigned nr, const uint64_t args[6], int fd)
{
	if ((sysc_is(nr, args) == SYSC_IS_SEEK && (uint32_t)args[2] >= SEEK_END) ||
	    (sysc_is(nr, args) == SYSC_IS_SET_FLAGS && (args[2] & O_APPEND)))
		return true;
	return sysc_names(nr, args, fd) && (sysc_transfer(nr).writes || sysc_leaves(nr, args, fd) != SYSC_LEAVES_ALL);
}

int long_call_holds(struct guest_thread *g, const struct seccomp_notif *req)
{
	const struct long_call *c = g->a->loans->long_call;
	const uint64_t *args = (const uint64_t *)req->data.args;

	if (!c || !(c->writes ? disturbs_write((unsigned)req->data.nr, args, c->fd)
			      : call_is(req) == SYSC_IS_SEEK && (int)args[0] == c->fd))
		return 0;
	return answer_later(g, CALL_NEEDS_TURN, req, 0);
}

/* nullptr: it is over. */
static struct long_call *call_of(const struct agent *a, uint64_t seq)
{
	struct long_call *c = a->loans->long_call;

	return c && c->seq == seq ? c : nullptr;
}

static void end_call(struct agent *a)
{
	free(take_ptr(a->loans->long_call));
	a->loans_due = true; /* for the next one */
}

int64_t long_call_replied(struct guest_thread *g, int64_t ret)
{
	const struct long_call *c = call_of(g->a, g->call.seq);

	if (c && c->failed)
		ret = -EFAULT;
	if (c)
		end_call(g->a);
	return ret;
}

int long_refused(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_long_refused m;
	const struct long_call *c = wire_long_refused_decode(&m, body, n) < 0 ? nullptr : call_of(a, m.seq);
	struct guest_thread *g = c ? thread_of_tid(&a->guest, c->tid) : nullptr;
	int r;

	if (!g)
		return -EPROTO;
	end_call(a);
	if (m.stream && sysc_transfer(g->call.nr).reads && !sysc_transfer(g->call.nr).vector &&
	    !sysc_transfer(g->call.nr).at)
		return ask_for_less(g, g->held);
	g->call.phase = CALL_NONE;
	r = a->freeze ? 0 : agent_bring_home(a, g, REASON_CALL_HOME, g->call.nr, sysc_name(g->call.nr));
	return r < 0 ? r : agent_take_back(g, g->call.id);
}

int long_asked(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_long_part part = {0};
	struct wire_long_ask m;
	struct long_call *c = wire_long_ask_decode(&m, body, n) < 0 ? nullptr : call_of(a, m.seq);
	uint32_t bytes;
	uint8_t *to;
	int r;

	if (!c || !c->writes || c->done == c->places.bytes)
		return -EPROTO;
	/* Not straight into the link's buffer: a page that is missing is asked for by that. */
	bytes = (uint32_t)MIN(c->places.bytes - c->done, LONG_PART_BYTES);
	buf_clear(&a->guest.segments);
	to = buf_reserve(&a->guest.segments, bytes);
	part.seq = c->seq;
	if (to && iovecs_get(a, &c->places, c->done, to, bytes) == 0)
		part.content = (struct wire_bytes){to, bytes};
	c->done += bytes;
	r = wire_long_part_encode(&part, link_out(a->link));
	return r < 0 ? r : agent_send(a);
}

int long_part(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_long_part m;
	struct long_call *c = wire_long_part_decode(&m, body, n) < 0 ? nullptr : call_of(a, m.seq);
	int r;

	if (!c || c->writes || m.content.len > c->places.bytes - c->done)
		return -EPROTO;
	/* Writing may have to fetch pages first, and they overwrite the link's buffer. */
	buf_clear(&a->guest.segments);
	r = buf_append(&a->guest.segments, m.content.data, m.content.len);
	if (r < 0)
		return r;
	c->failed = c->failed || answer_write(&a->guest, (struct answer_out){c->done, buf_head(&a->guest.segments),
									     m.content.len, &c->places}) < 0;
	c->done += m.content.len;
	return ask_ahead(a, c);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest that goes through a file without a lease: one that somebody has open for writing, as a database or Fortran
 * does, or one on ZFS. What follows the bytes that it asks for serves only the calls that come at once.
 * Promise: it is as if the guest had made those calls at the moment when home read. Must not: use that content once the
 * guest may have learned or done anything else, or a clock could show it to be too old (core/epoch.h).
 *
 * While the guest is quick, the next part is on its way. That is of a later moment, so the guest never goes back from
 * it. A window shows a part until the agent hears anything: a message, a call, or a reading of a clock that
 * would show the part to be too old.
 */
#include "lent.h"
#include "guest/time/clock.h"
#include "guest/core/family.h"
#include "guest/core/link.h"
#include "guest/memory/access.h"
#include "guest/answer/iovec.h"
#include "guest/core/stats.h"
#include "guest/core/affinity.h"

#include <errno.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "base/clock.h"

#define PART_LEAST (32U << 10)
#define PART_MOST (256U << 10)
#define HOLDS_NS epoch_lifetime(EPOCH_FOR_READAHEAD, false) /* a later answer serves only the call that waited */
#define BLIND_NS epoch_lifetime(EPOCH_FOR_READAHEAD, true)
#define QUICK_AHEAD 2 /* parts that the guest has gone through quickly, which are worth asking for the next */
#define QUICK_MOST 8
#define TIMED_PARTS 32 /* the clock is not watched while a part holds, so a quick guest seems to read none */
#define SPARE 8 /* that part of the time is left for delays */

/* The call that is being served. */
struct reading {
	struct sysc_transfer is;
	uint64_t at;
	struct places to;
};

void scans_close_window(struct agent *a)
{
	struct scan *s = &a->loans->scan;
	uint64_t position;

	if (!s->timer)
		return;
	loop_remove(take_ptr(s->timer));
	position = window_position(a, s->shown->loan.fd);
	if (!s->with_position)
		return;
	stats_window(a, SYS_read, s->shown->loan.fd, position > s->shown->position ? position - s->shown->position : 0,
		     false);
	s->shown->position = position;
}

static void on_window_time(void *arg)
{
	scans_close_window(arg);
}

static void open_window(struct agent *a, const struct seccomp_notif *req, struct guest_file *f)
{
	struct scan *s = &a->loans->scan;
	const struct window_view v = {.ring = f->content.ring, .begin = s->now.at, .end = s->now.at + s->now.bytes};

	if (a->guest.threads_n > 1)
		return;
	agent_clock_watch_from(a, s->now.asked_ns + HOLDS_NS); /* Python reads it for each buffer */
	s->with_position = f->has_position && f->position >= v.begin && f->position <= v.end;
	if (!(s->with_position ? window_show(a, req, &v, f->position) : window_show_placed(a, req, &v)))
		return;
	s->shown = f;
	s->timer = loop_add_timer(a->loop, s->now.asked_ns + BLIND_NS, on_window_time, a);
	if (!s->timer)
		(void)window_position(a, f->loan.fd);
}

static bool has_bytes(const struct scan_part *p, uint64_t at, uint64_t want)
{
	return at >= p->at && at + want <= p->at + p->bytes;
}

static bool is_recent(const struct agent *a, const struct scan_part *p)
{
	return clock_mono_ns() - p->asked_ns <= epoch_lifetime(EPOCH_FOR_READAHEAD, agent_clock_is_unread(a));
}

/* Whole records, so that the next part begins with one. */
static int ask_for_part(struct agent *a, struct guest_file *f, struct scan_part *p, uint64_t at, uint64_t bytes,
			uint64_t record)
{
	const struct scan_part part = {
	    .at = at, .bytes = bytes - bytes % record, .asked_ns = clock_mono_ns(), .awaited = true};
	int r = cached_ask(a, f, at, (uint32_t)part.bytes);

	if (r < 0)
		return r;
	f->asks++;
	*p = part;
	(void)agent_send(a);
	return 0;
}

static uint64_t life_ns(const struct scan *s)
{
	return s->timed ? HOLDS_NS : BLIND_NS;
}

/* What a slow link brings too late, or a slow guest does not reach, only keeps the next part waiting. */
static void note_fit(struct agent *a, uint64_t used)
{
	struct scan *s = &a->loans->scan;
	uint64_t bytes = s->now.bytes, life, whole_ns, trip_ns;

	if (!agent_clock_is_unread(a))
		s->timed = TIMED_PARTS;
	else
		s->timed -= s->timed > 0;
	if (!used || s->now.last)
		return;
	whole_ns = s->entered_ns - s->now.asked_ns + (clock_mono_ns() - s->entered_ns) * bytes / MIN(used, bytes);
	trip_ns = MIN(link_trip_ns(a->link), MIN(life_ns(s), whole_ns)); /* which does not grow with the part */
	life = life_ns(s) - trip_ns;
	s->fits = MAX(bytes * (life - life / SPARE) / (whole_ns - trip_ns + 1), bytes / 2);
}

/* A part that is asked for ahead must last while the guest reads two, and have time to spare. */
static void note_speed(struct agent *a, uint64_t at)
{
	struct scan *s = &a->loans->scan;
	uint64_t took = clock_mono_ns() - s->entered_ns;

	if (!is_recent(a, &s->now) || 3 * took > life_ns(s))
		s->quick = 0;
	else if (at >= s->now.at + s->now.bytes && s->now.bytes > PART_MOST / 2)
		s->quick = MIN(s->quick + 1, QUICK_MOST);
	affinity_note_speed(a, s->quick ? s->now.bytes : 0, took);
}

static int wait_for_part(struct guest_thread *g, const struct seccomp_notif *req)
{
	loop_expect(g->a->loop, HOLDS_NS / 2);
	return answer_later(g, CALL_NEEDS_CONTENT, req, 0);
}

/* Twice as much as the guest has come through while the last answer held. A filter that has written right after its
 * last read will do so again. */
static uint64_t part_size(const struct scan *s, uint64_t used, uint64_t want, bool disturbed)
{
	uint64_t bytes = MIN(MAX(2 * MAX(used, want), PART_LEAST), PART_MOST);

	if (disturbed && used == want)
		return want;
	if (s->quick >= QUICK_AHEAD)
		return PART_MOST;
	return s->fits ? MAX(MIN(bytes, s->fits), want) : bytes;
}

static int begin_scan(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		      const struct reading *c)
{
	struct agent *a = g->a;
	struct scan *s = &a->loans->scan;
	uint64_t want = c->to.bytes, at = c->at;
	uint64_t used = s->file == f->loan.id && at > s->now.at ? at - s->now.at : 0;
	int r = writes_flush(a);
	bool disturbed = s->file != f->loan.id || !epoch_is_last(a->epoch, &s->stamp);

	if (!f->content.ring)
		f->content.ring = ring_take(a, RING_BYTES);
	if (r < 0 || !f->content.ring || !lent_look_soon(a))
		return r;
	if (disturbed) {
		s->quick /= 2;
	} else {
		note_fit(a, used);
		note_speed(a, at);
	}
	s->file = f->loan.id;
	s->call = req->id;
	s->next = (struct scan_part){0};
	s->stamp = epoch_begin(a->epoch, clock_mono_ns());
	agent_clock_watch_alone(a);
	r = ask_for_part(a, f, &s->now, at, part_size(s, used, want, disturbed), want);
	return r < 0 ? r : wait_for_part(g, req);
}

static int answer_from_part(struct agent *a, const struct seccomp_notif *req, struct guest_file *f,
			    const struct reading *c)
{
	struct scan *s = &a->loans->scan;
	uint64_t want = c->to.bytes, at = c->at;
	bool holds = epoch_is_last(a->epoch, &s->stamp) && is_recent(a, &s->now);
	int r;

	/* What the guest gets now is news to all else that home has said. Its next reading of a clock comes to us
	 * again, so what is too old for its last one must be dropped. */
	s->stamp.messages = holds ? s->stamp.messages : 0;
	epoch_renew(a->epoch, &s->stamp);
	agent_clock_watch_alone(a);
	f->read_to = at + want;
	for (uint64_t done = 0; done < want;) {
		struct iovec here = content_span(&f->content, at + done, at + want);

		if (answer_write(&a->guest, (struct answer_out){done, here.iov_base, here.iov_len, &c->to}) < 0)
			return 0; /* home knows what such a read gives */
		done += here.iov_len;
	}
	if (!c->is.at)
		f->position += want;
	holds = holds && epoch_is_last(a->epoch, &s->stamp); /* a page of the buffer may have been fetched */
	if (holds && !c->is.vector)
		open_window(a, req, f);
	r = answer_error(answer_value(&a->guest, req->id, (int64_t)want));
	if (r == 0 && holds && s->quick >= QUICK_AHEAD && !s->next.asked_ns && !s->now.last)
		r = ask_for_part(a, f, &s->next, s->now.at + s->now.bytes, PART_MOST, want);
	return r < 0 ? r : 1;
}

static bool another_waits(const struct agent *a, const struct seccomp_notif *req)
{
	uint64_t call = a->loans->scan.call;

	for (size_t i = 0; call && call != req->id && i < a->guest.threads_n; i++) {
		if (a->guest.threads[i]->call.phase == CALL_NEEDS_CONTENT && a->guest.threads[i]->held.id == call)
			return true;
	}
	return false;
}

/* The agent does not see the calls that a window answers. */
static bool reads_on(const struct scan *s, struct guest_file *f, uint64_t at, uint64_t want)
{
	bool follows = s->file == f->loan.id && at >= s->now.at && at <= s->now.at + s->now.bytes + NEAR;

	return lent_reads_on(f, at, want) || (follows && f->row >= 0);
}

int scans_serve(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		const struct sysc_transfer *t)
{
	struct agent *a = g->a;
	struct scan *s = &a->loans->scan;
	static struct reading c;
	uint64_t want, at;
	int r;

	if (!t->at && (r = writes_flush(a)) < 0) /* for the position */
		return r;
	if (!iovecs_of(a, req->data.args, t->vector, &c.to))
		return 0;
	c.is = *t;
	c.at = at = t->at ? req->data.args[3] : f->position;
	want = c.to.bytes;
	if (a->family->held || !want || want > PART_MOST || at > AT_MOST || another_waits(a, req))
		return 0;
	if (s->file == f->loan.id && s->call == req->id) {
		if (s->now.awaited)
			return wait_for_part(g, req);
		s->call = 0;
		s->entered_ns = clock_mono_ns();
		if (at != s->now.at) /* another thread has moved the position, and may have written there */
			return 0;
		if (has_bytes(&s->now, at, want))
			return answer_from_part(a, req, f, &c);
		f->row = -(int)(PART_MOST / 4096); /* the file ends before, is changing, or cannot be read */
		return 0;
	}
	if (s->file == f->loan.id && !s->now.awaited && epoch_is_last(a->epoch, &s->stamp)) {
		if (has_bytes(&s->next, at, want) && is_recent(a, &s->next)) {
			if (s->next.awaited)
				return wait_for_part(g, req);
			note_speed(a, at);
			s->now = s->next;
			s->next = (struct scan_part){0};
			s->entered_ns = clock_mono_ns();
		}
		if (has_bytes(&s->now, at, want) && is_recent(a, &s->now))
			return answer_from_part(a, req, f, &c);
	}
	return reads_on(s, f, at, want) ? begin_scan(g, req, f, &c) : 0;
}

int scans_content(struct agent *a, struct guest_file *f, struct wire_bytes content)
{
	struct scan *s = &a->loans->scan;
	struct scan_part *p = s->now.awaited ? &s->now : &s->next;
	bool held = epoch_is_last(a->epoch, &s->stamp);

	epoch_note(a->epoch, EPOCH_MESSAGE);
	if (signal_loan_end_now(a) < 0) /* such bytes may tell the guest that a signal was sent */
		return -ENOMEM;
	if (!f->asks)
		return -EPROTO;
	loop_arrived(a->loop, 0);
	a->loans_due = true;
	if (--f->asks || s->file != f->loan.id || !p->awaited) /* a later question counts */
		return 0;
	if (content.len > p->bytes)
		return -EPROTO;
	p->awaited = false;
	p->last = content.len < p->bytes;
	p->bytes = content.len;
	f->content.end = p->at;
	f->content.asked = p->at + p->bytes;
	if (content.data)
		content_add(&f->content, p->at, content.data, content.len);
	/* What home has said before the first part is older than that. */
	if (p == &s->now || held)
		epoch_renew(a->epoch, &s->stamp);
	return 0;
}

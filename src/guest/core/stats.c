/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The statistics tell `godwit why`, `godwit trace` and the balancer about calls that make no round trip.
 * Promise: each call of class `forward` that the agent answers or lets pass is counted once, whichever part does so.
 * Must not: change an answer, or read the guest's memory unless the guest is being traced.
 */
#include "stats.h"
#include "link.h"
#include "threads.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/say.h"

/* The switches to the agent and back take this long, and no clock of the agent sees them. */
#define SWITCHES_NS (12 * NSEC_PER_USEC)
#define TRIP_US 100 /* The policy counts at least this much for a forwarded call. */
#define STALL_NS (100 * NSEC_PER_MSEC) /* A longer wait may be a stall. */
#define STALL_AGAIN_NS (30 * NSEC_PER_SEC) /* A second stall within this time counts in full. */
/* Trace lines are sent once they fill LINES_BYTES, with the next message, or after LINES_NS. */
#define LINES_BYTES (16U << 10)
#define LINES_NS (20 * NSEC_PER_MSEC)

struct served {
	struct { /* This is the current call. */
		const struct seccomp_notif *req; /* This is null between calls. */
		bool answered, passed, spins;
		enum served_by by;
		int64_t ret;
		uint64_t waited_ns; /* The call has waited this long for content. */
	} call;
	/* During a trace, the current call's input is copied here, as the guest may change it after the answer. */
	struct buf input;
	struct {
		uint64_t id, since_ns; /* Both are 0 if no call is held. */
	} waits; /* This is the first call that is held for a file's content. */
	struct wire_served_count counts[SERVED_CALLS]; /* The counts start anew with each SERVED. */
	/* These are the total cost, the part that home knows, and the part that is in `as_calls`. */
	uint64_t cost_ns, told_ns, counted_ns;
	uint64_t as_calls;
	struct { /* These calls are not timed, and have lost at least a round trip. */
		/* These are all such calls, those that home knows, and those that stats_call_us() has seen. */
		uint64_t n, told, counted;
		uint64_t seq; /* stats_call_us() has seen this many calls, without spins. */
		uint64_t trip_ns; /* A round trip took this long at the last report. */
	} untimed;
	struct { /* The first and the last of a series of long waits ended then, or both are 0. */
		uint64_t first_ns, last_ns;
	} stalls;
	uint32_t crowding; /* HELPER_CROWDING sets this. It is 0 until then. */
	/* These are the guest's calls as far as they are counted, and its bytes at the last sample. */
	struct proc_io io;
	bool io_known, changed, traced;
	struct loop_watch *send; /* This timer sends the buffered trace lines. */
};

struct served *stats_new(void)
{
	return calloc(1, sizeof(struct served));
}

void stats_forget_maker(struct agent *a)
{
	buf_release(&a->served->input);
	a->spins = (struct spins){0};
	*a->served = (struct served){.crowding = a->served->crowding}; /* The timer goes with the maker's loop. */
}

static void keep_input(struct agent *a, const struct seccomp_notif *req, const struct sysc_memory *mem)
{
	const struct sysc_row *row = sysc_row((unsigned)req->data.nr);
	struct buf *in = &a->served->input;

	buf_release(in);
	if (a->served->traced && row && row->cls == SYSC_FORWARD &&
	    sysc_request((unsigned)req->data.nr, (const uint64_t *)req->data.args, mem, in) != SYSC_FORWARD)
		buf_clear(in);
}

void stats_begin(struct agent *a, const struct seccomp_notif *req, const struct sysc_memory *mem, bool has_direct)
{
	keep_input(a, req, mem);
	a->served->call = (typeof(a->served->call)){.req = req, .by = SERVED_KEPT};
	if (has_direct && !a->served->io_known)
		a->served->io_known = proc_read_io(main_tracee(a)->pid, &a->served->io) == 0;
}

void stats_directly(struct agent *a)
{
	a->served->call.by = SERVED_DIRECT;
}

void stats_spins(struct agent *a)
{
	a->served->call.spins = true;
}

void stats_answer(struct agent *a, uint64_t id, int64_t ret, enum answer_source from)
{
	struct served *s = a->served;

	if (!s->call.req || s->call.req->id != id || image_is_restart(ret))
		return;
	s->call.answered = true;
	s->call.passed = from == ANSWER_OF_KERNEL;
	s->call.ret = ret;
	if (from != ANSWER_OF_AGENT)
		stats_directly(a);
}

/* A single stall of a node or of the network says nothing about the next call. Several threads may have waited through
 * the same stall. */
static bool is_single_stall(struct served *s, uint64_t ns)
{
	uint64_t now;

	if (ns <= STALL_NS)
		return false;
	now = clock_mono_ns();
	if (!s->stalls.last_ns || now - ns > s->stalls.last_ns + STALL_AGAIN_NS)
		s->stalls.first_ns = now;
	s->stalls.last_ns = now;
	return now - ns < s->stalls.first_ns;
}

/* On a crowded node, each step of a round trip waits for a CPU, and so would the guest's computation. The cost is
 * compared with CPU time, so it must not include those waits. The network's part is never shortened. */
uint64_t stats_cost_ns(struct agent *a, uint64_t ns)
{
	uint64_t least = MIN(ns, TRIP_US * NSEC_PER_USEC + a->served->untimed.trip_ns);

	return is_single_stall(a->served, ns) ? least : least + (ns - least) / MAX(a->served->crowding, 1);
}

int stats_crowding_told(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_helper_crowding m;
	int r = wire_helper_crowding_decode(&m, body, n);

	if (r == 0)
		a->served->crowding = m.others;
	return r;
}

void stats_waited(struct agent *a, uint64_t ns)
{
	a->served->cost_ns += stats_cost_ns(a, ns);
	a->served->changed = true;
}

void stats_trip(struct agent *a, uint64_t ns, bool behind_pages)
{
	bool counts = ns > TRIP_US * NSEC_PER_USEC && !behind_pages;

	stats_waited(a, counts ? ns : TRIP_US * NSEC_PER_USEC);
}

/* A call that may sleep is not timed. It counts as TRIP_US plus the link's shortest round trip. A thread that sleeps
 * beside others, for example on a timer, keeps none of them from computing. */
void stats_untimed(const struct guest_thread *g)
{
	const struct agent_call *c = &g->call;
	struct served *s = g->a->served;
	bool quick = clock_mono_ns() - c->since_ns < 2 * s->untimed.trip_ns;
	bool did_not_sleep = quick && (!sysc_waits(c->nr) || sysc_transfer(c->nr).reads);

	if (g->proc->threads_n == 1 || sysc_polls(c->nr, c->args) || did_not_sleep)
		s->untimed.n++;
}

static void on_send(void *arg)
{
	struct agent *a = arg;

	a->served->send = nullptr;
	(void)agent_send(a);
}

static int say_line(struct agent *a, enum served_by by, const char *line)
{
	struct wire_served_call m = {.by = by, .line = wire_str(line)};
	int r = wire_served_call_encode(&m, link_out(a->link));

	if (!a->served->send)
		a->served->send = loop_add_timer(a->loop, clock_mono_ns() + LINES_NS, on_send, a);
	return r;
}

/* The trace line leaves out what the call has written into the guest's memory. */
static int say_call(struct agent *a, const struct seccomp_notif *req)
{
	const uint64_t *args = (const uint64_t *)req->data.args;
	const struct buf *in = &a->served->input;
	char line[1000], *result;
	int r;

	sysc_decode((unsigned)req->data.nr, args, in->len ? buf_head(in) : nullptr, in->len, a->served->call.ret,
		    nullptr, 0, line, sizeof(line));
	result = strrchr(line, '=');
	if (a->served->call.passed && result && result[1]) /* Only the kernel and the guest know the result. */
		(void)snprintf(result, sizeof(line) - (size_t)(result - line), "= ?");
	if (a->served->call.waited_ns)
		(void)snprintf(line + strlen(line), sizeof(line) - strlen(line), " (waited %s for content)",
			       say_us(a->served->call.waited_ns / NSEC_PER_USEC).s);
	r = say_line(a, a->served->call.by, line);
	if (r == 0 && link_out(a->link)->len >= LINES_BYTES)
		(void)agent_send(a);
	return r;
}

static void count_wait(struct guest_thread *g, uint64_t id)
{
	struct served *s = g->a->served;
	bool held = g->call.phase == CALL_NEEDS_CONTENT;

	if (held && !s->waits.since_ns) {
		s->waits.id = id;
		s->waits.since_ns = clock_mono_ns();
	} else if (!held && s->waits.since_ns && s->waits.id == id) {
		s->call.waited_ns = clock_mono_ns() - s->waits.since_ns;
		stats_waited(g->a, s->call.waited_ns);
		s->waits.since_ns = 0;
	}
}

int stats_end(struct guest_thread *g)
{
	struct served *s = g->a->served;
	const struct seccomp_notif *req = take_ptr(s->call.req);
	unsigned nr = (unsigned)req->data.nr;
	const struct sysc_row *row = s->call.answered && nr < SERVED_CALLS ? sysc_row(nr) : nullptr;

	count_wait(g, req->id);
	if (!row || row->cls != SYSC_FORWARD || s->call.spins)
		return 0;
	s->counts[nr].kept += s->call.by == SERVED_KEPT;
	s->counts[nr].direct += s->call.by == SERVED_DIRECT;
	if (s->call.passed) { /* The host's kernel counts these calls too. */
		s->io.reads += sysc_transfer(nr).reads;
		s->io.writes += sysc_transfer(nr).writes;
	}
	stats_waited(g->a, SWITCHES_NS);
	return s->traced ? say_call(g->a, req) : 0;
}

void stats_window(struct agent *a, unsigned nr, int fd, uint64_t bytes, bool direct)
{
	char line[100];

	if (!bytes || nr >= SERVED_CALLS)
		return;
	a->served->counts[nr].bytes += bytes;
	a->served->changed = true;
	if (!a->served->traced)
		return;
	(void)snprintf(line, sizeof(line), "%s(%d, ...) = %" PRIu64 " in several calls", sysc_name(nr), fd, bytes);
	/* After an error here, the next message fails as well. */
	(void)!say_line(a, direct ? SERVED_DIRECT : SERVED_KEPT, line);
}

/* Counts the calls `nr` that the kernel has counted, and the agent has not. */
static void count_unseen(struct agent *a, unsigned nr, uint64_t *counted, uint64_t calls, uint64_t bytes)
{
	char line[100];

	if (calls <= *counted)
		return;
	(void)snprintf(line, sizeof(line), "%s(...) = %" PRIu64 " in %" PRIu64 " calls", sysc_name(nr), bytes,
		       calls - *counted);
	a->served->counts[nr].direct += calls - *counted;
	a->served->changed = true;
	*counted = calls;
	if (a->served->traced)
		(void)!say_line(a, SERVED_DIRECT, line);
}

/* Direct files are all that the guest reads and writes without the agent. */
static void count_direct(struct agent *a)
{
	struct proc_io *was = &a->served->io, now;

	if (!a->served->io_known || proc_read_io(main_tracee(a)->pid, &now) < 0)
		return;
	count_unseen(a, SYS_read, &was->reads, now.reads, now.read_bytes - was->read_bytes);
	count_unseen(a, SYS_write, &was->writes, now.writes, now.written_bytes - was->written_bytes);
	was->read_bytes = now.read_bytes;
	was->written_bytes = now.written_bytes;
}

static int send_counts(struct agent *a, uint64_t cost_ns)
{
	struct served *s = a->served;
	struct wire_served m = {.cost_us = cost_ns / NSEC_PER_USEC, .counts = {.items = s->counts}};
	int r;

	for (uint16_t nr = 0; nr < SERVED_CALLS; nr++) {
		struct wire_served_count c = s->counts[nr];

		c.nr = nr;
		if (c.kept || c.direct || c.bytes)
			s->counts[m.counts.count++] = c;
	}
	r = wire_served_encode(&m, link_out(a->link));
	memset(s->counts, 0, sizeof(s->counts));
	return r;
}

int stats_tell(struct agent *a)
{
	struct served *s = a->served;
	uint64_t cost_ns = s->cost_ns - s->told_ns + a->answered_ns;

	s->untimed.trip_ns = link_trip_ns(a->link);
	cost_ns += (s->untimed.n - s->untimed.told) * s->untimed.trip_ns;
	s->untimed.told = s->untimed.n;
	count_direct(a);
	if (!s->changed && !cost_ns)
		return 0;
	s->told_ns = s->cost_ns;
	s->changed = false;
	return send_counts(a, cost_ns);
}

int stats_tell_counts(struct agent *a)
{
	count_direct(a);
	return a->served->changed ? send_counts(a, 0) : 0;
}

uint64_t stats_call_us(struct agent *a, uint64_t timed_us)
{
	struct served *s = a->served;
	uint64_t each = MAX(timed_us, TRIP_US), trip = TRIP_US + s->untimed.trip_ns / NSEC_PER_USEC;
	uint64_t n = s->untimed.n - s->untimed.counted, all = a->guest.seq - a->spins.calls - s->untimed.seq;

	s->untimed.counted = s->untimed.n;
	s->untimed.seq = a->guest.seq - a->spins.calls;
	return n && trip > each ? each + (trip - each) * n / MAX(all, n) : timed_us;
}

uint64_t stats_as_calls(struct agent *a, uint64_t call_us)
{
	struct served *s = a->served;
	uint64_t each = MAX(call_us, TRIP_US) * NSEC_PER_USEC;
	uint64_t n = (s->cost_ns - s->counted_ns) / each;

	s->counted_ns += n * each;
	return s->as_calls += n;
}

bool stats_is_traced(const struct agent *a)
{
	return a->served->traced;
}

int stats_trace(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_served_trace m;
	int r = wire_served_trace_decode(&m, body, n);

	if (r == 0)
		a->served->traced = m.on;
	return r;
}

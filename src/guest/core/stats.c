/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What `godwit why`, `godwit trace` and the balancer learn of calls that make no trip.
 * Promise: each call of class `forward` that the agent answers or lets pass is counted once, whichever part does so.
 * Must not: change an answer; look at the guest's memory unless somebody traces it.
 */
#include "stats.h"
#include "guest/loan/loans.h"
#include "link.h"
#include "memory.h"
#include "guest/move/postcopy.h"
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

#define SWITCHES_NS (12 * NSEC_PER_USEC) /* to the agent and back, which no clock of ours sees */
#define TRIP_US 100 /* as which the policy counts a forwarded call at least */
#define STALL_NS (100 * NSEC_PER_MSEC) /* a longer wait may be a stall */
#define STALL_AGAIN_NS (30 * NSEC_PER_SEC) /* another within this time counts in full */
#define LINES_BYTES (16U << 10) /* go at once; fewer with what is sent next, or after: */
#define LINES_NS (20 * NSEC_PER_MSEC)

struct served {
	struct { /* the one at hand */
		const struct seccomp_notif *req; /* NULL: none */
		bool answered, passed, spins;
		enum served_by by;
		int64_t ret;
		uint64_t waited_ns; /* for content */
	} call;
	struct buf
	    input; /* what that call points to, while somebody traces; after the answer the guest may change it */
	struct {
		uint64_t id, since_ns; /* 0: none */
	} waits; /* the first call that is held for a file's content */
	struct wire_served_count counts[SERVED_CALLS]; /* since home was told */
	uint64_t cost_ns, told_ns, counted_ns; /* in all; of it, what home knows, and what is in `as_calls` */
	uint64_t as_calls;
	struct { /* calls that have lost a round trip at least */
		uint64_t n, told, counted; /* in all; of them, what home knows, and what stats_call_us() has had */
		uint64_t seq; /* calls by then, without spins */
		uint64_t trip_ns; /* as of the last report */
	} untimed;
	struct { /* the ends of the first and the last of a series of long waits; 0: none */
		uint64_t first_ns, last_ns;
	} stalls;
	uint32_t crowding; /* HELPER_CROWDING; 0: not told */
	struct proc_io io; /* the guest's, as far as it is counted; its bytes as they were last time */
	bool io_known, news, traced;
	struct loop_watch *send; /* lines that wait */
};

struct served *stats_new(void)
{
	return calloc(1, sizeof(struct served));
}

void stats_forget_maker(struct agent *a)
{
	buf_release(&a->served->input);
	a->spins = (struct spins){0};
	*a->served = (struct served){.crowding = a->served->crowding}; /* the timer is gone with the loop */
}

static void keep_input(struct agent *a, const struct seccomp_notif *req)
{
	const struct sysc_memory mem = {agent_mem_read, NULL, a};
	const struct sysc_row *row = sysc_row((unsigned)req->data.nr);
	struct buf *in = &a->served->input;

	buf_release(in);
	if (a->served->traced && row && row->cls == SYSC_FORWARD &&
	    sysc_request((unsigned)req->data.nr, (const uint64_t *)req->data.args, &mem, in) != SYSC_FORWARD)
		buf_clear(in);
}

void stats_begin(struct agent *a, const struct seccomp_notif *req)
{
	keep_input(a, req);
	a->served->call = (typeof(a->served->call)){.req = req, .by = SERVED_KEPT};
	if (loans_have_direct(a) && !a->served->io_known)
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

void stats_answer(struct agent *a, uint64_t id, const struct answer *x)
{
	struct served *s = a->served;

	if (!s->call.req || s->call.req->id != id || image_is_restart(x->ret))
		return;
	s->call.answered = true;
	s->call.passed = x->from == ANSWER_OF_KERNEL;
	s->call.ret = x->ret;
	if (x->from != ANSWER_OF_AGENT)
		stats_directly(a);
}

/* One stall of a node or of the network says nothing of the next call. Several threads may have waited through it. */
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

/* On a crowded node each step of a trip waits for its turn at a CPU, and so would the guest's computing. The cost is
 * compared with CPU time, so it must not contain those turns. The network's part is never shortened. */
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
	a->served->news = true;
}

void stats_trip(struct agent *a, uint64_t ns)
{
	bool counts = ns > TRIP_US * NSEC_PER_USEC && !a->postcopy->watch; /* else it has waited behind memory */

	stats_waited(a, counts ? ns : TRIP_US * NSEC_PER_USEC);
}

/* A call that may sleep is not timed: it counts for TRIP_US and the link's shortest round trip. A thread that sleeps
 * beside others, as for a timer, keeps none of them from computing. */
void stats_untimed(const struct guest_thread *g)
{
	const struct agent_call *c = &g->call;
	struct served *s = g->a->served;
	bool quick = clock_mono_ns() - c->since_ns < 2 * s->untimed.trip_ns;

	s->untimed.n += g->a->threads_n == 1 || sysc_polls(c->nr, c->args) ||
			(quick && (!sysc_waits(c->nr) || sysc_transfer(c->nr).reads));
}

static void on_send(void *arg)
{
	struct agent *a = arg;

	a->served->send = NULL;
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

/* What the call has written into the guest's memory is left out. */
static int say_call(struct agent *a, const struct seccomp_notif *req)
{
	const uint64_t *args = (const uint64_t *)req->data.args;
	const struct buf *in = &a->served->input;
	char line[1000], *result;
	int r;

	sysc_decode((unsigned)req->data.nr, args, in->len ? buf_head(in) : NULL, in->len, a->served->call.ret, NULL, 0,
		    line, sizeof(line));
	result = strrchr(line, '=');
	if (a->served->call.passed && result && result[1]) /* only the kernel and the guest know it */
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
	const struct sysc_row *row = s->call.answered && nr < SERVED_CALLS ? sysc_row(nr) : NULL;

	count_wait(g, req->id);
	if (!row || row->cls != SYSC_FORWARD || s->call.spins)
		return 0;
	s->counts[nr].kept += s->call.by == SERVED_KEPT;
	s->counts[nr].direct += s->call.by == SERVED_DIRECT;
	if (s->call.passed) { /* this node's kernel counts them, too */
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
	a->served->news = true;
	if (!a->served->traced)
		return;
	(void)snprintf(line, sizeof(line), "%s(%d, ...) = %" PRIu64 " in several calls", sysc_name(nr), fd, bytes);
	(void)!say_line(a, direct ? SERVED_DIRECT : SERVED_KEPT, line); /* what is sent next fails as well */
}

/* Such calls that the kernel has counted, and we have not. */
static void count_unseen(struct agent *a, unsigned nr, uint64_t *counted, uint64_t calls, uint64_t bytes)
{
	char line[100];

	if (calls <= *counted)
		return;
	(void)snprintf(line, sizeof(line), "%s(...) = %" PRIu64 " in %" PRIu64 " calls", sysc_name(nr), bytes,
		       calls - *counted);
	a->served->counts[nr].direct += calls - *counted;
	a->served->news = true;
	*counted = calls;
	if (a->served->traced)
		(void)!say_line(a, SERVED_DIRECT, line);
}

/* The guest reads and writes direct files without us, and nothing else. */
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
	if (!s->news && !cost_ns)
		return 0;
	s->told_ns = s->cost_ns;
	s->news = false;
	return send_counts(a, cost_ns);
}

int stats_tell_counts(struct agent *a)
{
	count_direct(a);
	return a->served->news ? send_counts(a, 0) : 0;
}

uint64_t stats_call_us(struct agent *a, uint64_t timed_us)
{
	struct served *s = a->served;
	uint64_t each = MAX(timed_us, TRIP_US), trip = TRIP_US + s->untimed.trip_ns / NSEC_PER_USEC;
	uint64_t n = s->untimed.n - s->untimed.counted, all = a->seq - a->spins.calls - s->untimed.seq;

	s->untimed.counted = s->untimed.n;
	s->untimed.seq = a->seq - a->spins.calls;
	return n && trip > each ? each + (trip - each) * n / MAX(all, n) : timed_us;
}

uint64_t stats_as_calls(struct agent *a, uint64_t call_us)
{
	struct served *s = a->served;
	uint64_t each = (call_us > TRIP_US ? call_us : TRIP_US) * NSEC_PER_USEC,
		 n = (s->cost_ns - s->counted_ns) / each;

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

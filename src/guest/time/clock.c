/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Home's clocks, without a round trip.
 * Promise: never ahead of home's true time, and CLOCK_MONOTONIC never steps back, also across moves,
 * whether the guest reads it by the vdso or by the call. Only a home that has slept sets it back. If home's clocks have
 * lost time otherwise, as those of a paused virtual machine do, ours crawl until they are caught up with.
 * Must not: answer clocks that only home knows (CPU time of the process; the raw, TAI and coarse clocks, which
 * differ from the others by what only home's kernel knows). time(2) reads a coarse clock, so home has to say once for
 * each second that it has begun. It also says how to compute the coarse monotonic clock (src/home/time/coarse_clock.c).
 *
 * Where this host's kernel trusts the processor's counter, so do we: the guest computes the time from it by the numbers
 * in its stub (src/image/x86_64/clock.S), and a call is answered from the same numbers, so that the two can be mixed.
 * Elsewhere the numbers stay invalid, the stub makes the call, and the ticks are ns of our own monotonic clock.
 *
 * The host's own vdso with an offset would need a mapping of another size, and a guest could be frozen in the middle
 * of a function of another kernel.
 *
 * While the clocks crawl, each reading goes to the agent, and a sleep until a point in time ends late by their lead.
 * Other traffic that delays home's messages by LEAD_NS makes them crawl, too.
 */
#include "clock.h"
#include "guest/answer/answer.h"
#include "guest/memory/access.h"

#include <errno.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>

#include "base/clock.h"
#include "base/log.h"
#include "image/cpu.h"

/* We go slower than home by this part of the time, so that a late sample need not set us back: 122 us in a second, more
 * than clocks drift apart, less than the way varies. A sample is due each second, or every four. */
#define SLOWER 8192
#define LATEST (1ULL << 62) /* ns */
#define SET_NS (100 * (int64_t)NSEC_PER_MSEC) /* a wall clock that is set back by less only goes slower */
#define SLEPT_NS ((int64_t)NSEC_PER_SEC)
#define LEAD_NS (50 * (int64_t)NSEC_PER_MSEC) /* two samples in a row are seldom so late */
#define QUEUE_BYTES (64 << 10) /* behind so many a sample is that late at 10 Mbit/s */
#define CRAWL 64 /* no time must seem to take no time */
#define TRIES 5 /* the best of them was not interrupted */
#define EXACT (2 * SLOWER) /* the counter's speed must be known this well */
#define RECENT_NS (500 * NSEC_PER_MSEC) /* as long as that, the last sample says better what the speed is now */
#define ASTRAY 2048 /* the counter is of no use when it differs from the kernel's clock by this part of the time */

/* ns << 32 in `ticks` at speed mult is what the stub computes. */
static int64_t ticks_to_ns(uint64_t ticks, uint64_t mult)
{
	return (int64_t)(((unsigned __int128)ticks * mult) >> 32);
}

static uint64_t now_tick(const struct agent_clock *c)
{
	return c->counter ? cpu_counter() : clock_mono_ns();
}

static struct agent_moment take_moment(void)
{
	struct agent_moment best = {.width = UINT64_MAX};

	for (int i = 0; i < TRIES; i++) {
		uint64_t before = clock_mono_ns(), tick = cpu_counter(), after = clock_mono_ns();

		if (after - before < best.width)
			best = (struct agent_moment){.tick = tick, .ns = before, .width = after - before};
	}
	return best;
}

/* ns << 32 in a tick, between two moments. */
static uint64_t counter_speed(const struct agent_moment *from, const struct agent_moment *to)
{
	return (uint64_t)(((unsigned __int128)(to->ns - from->ns) << 32) / (to->tick - from->tick));
}

void agent_clock_init(struct agent *a)
{
	struct agent_clock *c = a->clock;
	uint8_t *p = mmap(nullptr, VDSO_STUB_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, a->memfd, 0);

	c->why_not = p == MAP_FAILED ? "the page of the clocks cannot be mapped" : cpu_counter_bad();
	if (p == MAP_FAILED)
		return;
	memcpy(p, vdso_stub, vdso_stub_size);
	c->page = (struct vdso_clock *)(p + VDSO_STUB_SIZE / 2);
	c->seq = 1;
	atomic_store_explicit(&c->page->seq, c->seq, memory_order_release);
	if (!c->why_not)
		c->first = c->last = take_moment();
}

/* The guest's numbers are in force, or it has to ask us. Nothing but these two functions writes the page. */
static void guest_asks(struct agent_clock *c)
{
	if (!c->page || (c->seq & 1))
		return;
	atomic_store_explicit(&c->page->seq, ++c->seq, memory_order_relaxed);
	atomic_thread_fence(memory_order_seq_cst); /* also: the ticks that follow are later than those it has used */
}

static void guest_reads(struct agent_clock *c)
{
	const int64_t at[8] = {[CLOCK_REALTIME] = c->real,
			       [CLOCK_MONOTONIC] = c->mono,
			       [VDSO_COARSE_LEAST] = c->coarse_least,
			       [CLOCK_MONOTONIC_COARSE] = MAX(c->mono - c->coarse_lag, 0),
			       [CLOCK_BOOTTIME] = c->boot};

	if (!c->counter || !c->page || c->lead || (c->unread && !c->watch_tick))
		return;
	atomic_store_explicit(&c->page->tick, c->tick, memory_order_relaxed);
	atomic_store_explicit(&c->page->mult, c->mult, memory_order_relaxed);
	for (size_t i = 0; i < ARRAY_SIZE(at); i++) {
		atomic_store_explicit(&c->page->at[i].sec, (uint64_t)at[i] / NSEC_PER_SEC, memory_order_relaxed);
		atomic_store_explicit(&c->page->at[i].nsec, (uint64_t)at[i] % NSEC_PER_SEC, memory_order_relaxed);
	}
	atomic_store_explicit(&c->page->at[CLOCK_REALTIME_COARSE].sec, (uint64_t)c->second, memory_order_relaxed);
	atomic_store_explicit(&c->page->at[VDSO_UNTIL].sec, c->unread ? c->watch_tick : 0, memory_order_relaxed);
	atomic_store_explicit(&c->page->seq, ++c->seq, memory_order_release);
}

/* How far the clocks have gone by that tick. */
static int64_t gone_by(const struct agent_clock *c, uint64_t tick, int64_t *ret_lead)
{
	int64_t ns = tick > c->tick ? ticks_to_ns(tick - c->tick, c->mult) : 0, held = MIN(c->lead, ns - ns / CRAWL);

	*ret_lead = c->lead - held;
	return ns - held;
}

/* Brings the three clocks to what a reading gives now. What rounding loses is left to the next sample: a ns added for
 * it each time would be more than SLOWER takes off when messages come microseconds apart. */
static void advance_clocks(struct agent_clock *c)
{
	uint64_t tick = now_tick(c);
	int64_t ns = gone_by(c, tick, &c->lead);

	c->tick = tick;
	c->real += ns;
	c->mono += ns;
	c->boot += ns;
}

/* Why the counter is not to be used any more, or nullptr: the counter of a machine that was moved to another one or put
 * to sleep may have jumped, and a kernel may find out late that its processors disagree. */
static const char *why_counter_fails(const struct agent_clock *c, const struct agent_moment *now)
{
	uint64_t since = now->ns - c->last.ns, by;
	const char *bad = cpu_counter_bad();
	int64_t off;

	if (bad)
		return bad;
	if (now->tick <= c->last.tick)
		return "the processor's counter went back";
	if (!c->counter)
		return nullptr;
	off = ticks_to_ns(now->tick - c->last.tick, c->mult) - (int64_t)since;
	by = (uint64_t)(off < 0 ? -off : off);
	if (by > since / ASTRAY + now->width + c->last.width)
		return "the processor's counter does not agree with the kernel's clock";
	return nullptr;
}

/* Learns the counter's speed. The kernel's clock, and with it the speed, is corrected all the time, but slightly. */
static void calibrate_counter(struct agent_clock *c)
{
	struct agent_moment m;
	const struct agent_moment *from;

	if (c->why_not)
		return;
	m = take_moment();
	c->why_not = why_counter_fails(c, &m);
	if (c->why_not) {
		log_warn("the guest asks for the time from now on: %s", c->why_not);
		c->counter = false;
		return;
	}
	from = m.ns - c->last.ns < RECENT_NS ? &c->first : &c->last;
	if ((m.width + from->width) * EXACT < m.ns - from->ns) {
		uint64_t mult = counter_speed(from, &m);

		c->mult = mult - mult / SLOWER;
		c->counter = true;
	}
	c->last = m;
}

/* Whatever home says, nothing overflows. */
static int64_t clamp_ns(uint64_t ns)
{
	return ns < LATEST ? (int64_t)ns : (int64_t)LATEST;
}

static void take_if_later(int64_t *at, int64_t home, bool known)
{
	if (!known || home > *at)
		*at = home;
}

/* A sample that is late has the same distances between its clocks. To set the wall clock changes one, and to sleep the
 * other: the monotonic clock stands still meanwhile, and each deadline that we gave home would be late by that time. */
static void take_clocks(struct agent_clock *c, int64_t mono, int64_t real, int64_t boot)
{
	bool set = real - mono < c->real - c->mono - SET_NS;
	bool slept = boot - mono > c->boot - c->mono + SLEPT_NS && mono < c->mono - SLEPT_NS;

	take_if_later(&c->mono, mono, c->known && !slept);
	take_if_later(&c->boot, boot, c->known);
	take_if_later(&c->real, real, c->known && !set && !slept);
}

/* Two late samples on a quiet link say that our clocks lead. Each deadline that the guest gives home would be late by
 * that much. If the samples were only long on their way, the clocks come to lag until the next quick message. */
static void note_lead(struct agent_clock *c, int64_t mono, uint64_t bytes)
{
	int64_t late = c->mono - mono, both = MIN(late, c->was_late);
	uint64_t now = clock_mono_ns();
	bool apart = now - c->sampled_ns > RECENT_NS; /* else they may have waited in one queue */

	c->lead = apart && bytes - c->sampled_bytes < QUEUE_BYTES && both > LEAD_NS ? both : MIN(c->lead, late);
	c->was_late = late;
	c->sampled_ns = now;
	c->sampled_bytes = bytes;
}

void agent_clock_sample(struct agent *a, uint64_t mono, uint64_t real, uint64_t boot)
{
	struct agent_clock *c = a->clock;
	bool counter = c->counter;

	guest_asks(c);
	if (c->known)
		advance_clocks(c);
	calibrate_counter(c);
	if (!c->counter)
		c->mult = (1ULL << 32) - (1ULL << 32) / SLOWER;
	if (!c->known || c->counter != counter)
		c->tick = now_tick(c);
	take_clocks(c, clamp_ns(mono), clamp_ns(real), clamp_ns(boot));
	note_lead(c, clamp_ns(mono), a->link_heard_bytes);
	if (!c->known && (c->why_not || !a->b.copy.stub))
		log_info("guest %d asks for the time at each reading: %s", a->guest.home_pid,
			 c->why_not ? c->why_not : "home's vdso leaves no place for the stub");
	c->known = true;
	guest_reads(c);
}

static int read_clock(const struct agent *a, uint64_t id, int64_t *ret)
{
	const struct agent_clock *c = a->clock;
	int64_t lead, ns = gone_by(c, now_tick(c), &lead);

	switch (id) {
	case CLOCK_REALTIME:
		*ret = c->real + ns;
		return 0;
	case CLOCK_MONOTONIC:
		*ret = c->mono + ns;
		return 0;
	case CLOCK_MONOTONIC_COARSE:
		*ret = MAX(c->mono + ns - c->coarse_lag, c->coarse_least);
		return c->coarse_least ? 0 : -ENOSYS;
	case CLOCK_BOOTTIME:
		*ret = c->boot + ns;
		return 0;
	default:
		return -ENOSYS;
	}
}

int64_t agent_clock_now(const struct agent *a, clockid_t id)
{
	int64_t v;

	return a->clock->known && read_clock(a, (uint64_t)id, &v) == 0 ? v : -1;
}

void agent_clock_watch(struct agent *a)
{
	a->clock->unread = true;
	a->clock->watch_tick = 0;
	guest_asks(a->clock);
}

void agent_clock_watch_from(struct agent *a, uint64_t ns)
{
	struct agent_clock *c = a->clock;
	uint64_t tick = now_tick(c), now = clock_mono_ns();

	agent_clock_watch(a);
	if (!c->counter || ns <= now)
		return;
	c->watch_tick = tick + (uint64_t)(((unsigned __int128)(ns - now) << 32) / c->mult);
	guest_reads(c);
}

void agent_clock_note_read(struct agent *a)
{
	struct agent_clock *c = a->clock;

	if (!c->unread)
		return;
	guest_asks(c);
	c->unread = false;
	guest_reads(c);
}

int agent_clock_call(struct agent *a, unsigned nr, const uint64_t args[6], int64_t *ret)
{
	uint64_t id = nr == SYS_clock_gettime ? args[0] & 0xffffffff : CLOCK_REALTIME;
	uint64_t at = nr == SYS_clock_gettime ? args[1] : args[0];
	int64_t v, pair[2], zone[1] = {0};
	int r = read_clock(a, id, &v);

	if (r < 0)
		return r;
	agent_clock_note_read(a);
	pair[0] = v / (int64_t)NSEC_PER_SEC;
	pair[1] = v % (int64_t)NSEC_PER_SEC;
	*ret = 0;
	switch (nr) {
	case SYS_clock_gettime:
		if (answer_write(&a->guest, (struct answer_out){at, pair, sizeof(pair)}) < 0)
			*ret = -EFAULT;
		return 0;
	case SYS_gettimeofday:
		pair[1] /= 1000;
		if ((at && answer_write(&a->guest, (struct answer_out){at, pair, sizeof(pair)}) < 0) ||
		    (args[1] && answer_write(&a->guest, (struct answer_out){args[1], zone, sizeof(zone)}) < 0))
			*ret = -EFAULT;
		return 0;
	default:
		return -ENOSYS;
	}
}

int agent_clock_time(struct agent *a, uint64_t at, int64_t *ret)
{
	int64_t now = agent_clock_now(a, CLOCK_REALTIME);

	*ret = now / (int64_t)NSEC_PER_SEC;
	if (now < 0 || *ret != a->clock->second ||
	    (at && answer_write(&a->guest, (struct answer_out){at, ret, sizeof(*ret)}) < 0))
		return -ENOSYS;
	agent_clock_note_read(a);
	return 0;
}

void agent_clock_told_second(struct agent *a, int64_t second)
{
	struct agent_clock *c = a->clock;

	if (!c->known || second == c->second)
		return;
	guest_asks(c);
	c->second = second;
	guest_reads(c);
}

int agent_clock_coarse(struct agent *a, const uint8_t *body, size_t n)
{
	struct agent_clock *c = a->clock;
	struct wire_coarse_clock m;
	int r = wire_coarse_clock_decode(&m, body, n);

	if (r < 0 || !c->known)
		return r;
	agent_clock_heard(a, m.ns); /* the fine clock is never the earlier one */
	guest_asks(c);
	c->coarse_least = clamp_ns(m.ns);
	c->coarse_lag = clamp_ns(m.lag_ns);
	guest_reads(c);
	return 0;
}

void agent_clock_heard(struct agent *a, uint64_t mono)
{
	struct agent_clock *c = a->clock;
	int64_t now, by;

	if (!c->known || read_clock(a, CLOCK_MONOTONIC, &now) < 0)
		return;
	c->was_late = MIN(c->was_late, MAX(now - clamp_ns(mono), 0));
	if (clamp_ns(mono) <= now && !c->lead)
		return;
	guest_asks(c);
	advance_clocks(c);
	by = clamp_ns(mono) - c->mono;
	if (by > 0) {
		c->mono += by;
		c->real += by;
		c->boot += by;
	}
	c->lead = MIN(c->lead, MAX(-by, 0));
	guest_reads(c);
}

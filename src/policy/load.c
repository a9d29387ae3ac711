/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The two views of the node's own load, and what it says of itself.
 * Promise: the local view rises slowly and falls at once, the exported one the other way round; that pair keeps
 * nodes from sending too early and from being flooded. Must not: look at other nodes.
 *
 * The load of a process leaves the exported view at once if it ends when old enough to move, or if it is a guest that
 * its home has ordered away. While the local view lags behind the last sample, a sender's load is the demand of its
 * steady processes. If free memory fell in both of the last two samples, the node extrapolates over usher_ahead_ms plus
 * the time of the move. Once it is short of memory, half the stall time or fault rate keeps it so, until
 * reserve_percent would be free.
 */
#include "internal.h"

#define AHEAD_PART 3 /* of the memory is believed to be taken before a process has left, at most */
#define LITTLE 4 /* times the reserve: with more memory free no waiting for memory is for want of it */

/* A pinned process works as hard as any other; so does one whose place is at home. */
#define STEADY_SKIP                                                                                               \
	(PLACE_IS_HOME | 1ULL << POLICY_WHY_CONFINED | 1ULL << POLICY_WHY_PINNED | 1ULL << POLICY_WHY_RESIDENCE | \
	 1ULL << POLICY_WHY_FAILED_LATELY)

/* Little memory is free, and processes wait for it: the node pages, or is about to. */
static bool pressed(const struct policy *p, const struct policy_sample *s)
{
	uint64_t little = p->self.mem_total / 100 * p->par.reserve_percent * LITTLE;
	/* half of it is enough to go on */
	uint32_t stall = p->par.usher_stall_percent * (p->mem_pressed ? 5 : 10);
	uint32_t faults = p->mem_pressed ? p->par.usher_faults / 2 : p->par.usher_faults;

	return p->mem_now < little && ((p->par.usher_stall_percent && s->stalled_milli >= stall) ||
				       (p->par.usher_faults && s->faults >= faults));
}

static void memory_sample(struct policy *p, const struct policy_sample *s)
{
	uint64_t now = s->mem_free < p->self.mem_total ? s->mem_free : p->self.mem_total;
	uint64_t before = p->mem_now + p->mem_held + moves_freed(p), after = now + p->mem_held_next;
	uint64_t fallen = p->sampled && after < before ? before - after : 0, ms = s->dt_ns / MS;

	/* A guest that has just come took what it was promised, once. */
	fallen = fallen > admit_arrived(p) ? fallen - admit_arrived(p) : 0;
	fallen = !ms ? 0 : fallen < BYTES_MAX / 1000 ? fallen * 1000 / ms : BYTES_MAX;
	/* of the last two samples the slower one: who takes much at once may need no more */
	p->mem_fall = fallen < p->mem_fell ? fallen : p->mem_fell;
	p->mem_fell = fallen;
	p->mem_now = now;
	p->mem_held = p->mem_held_next;
	p->mem_held_next = 0;
	p->mem_pressed = pressed(p, s);
}

/* Bytes that will be taken until a process of that size could have left. */
static uint64_t memory_soon(const struct policy *p, uint64_t rss)
{
	uint64_t ms = p->par.usher_ahead_ms + p->par.move_fixed_ms + (rss >> 20) * 1000 / p->par.bandwidth_mib;
	uint64_t soon = p->par.usher_ahead_ms ? p->mem_fall / 1000 * ms : 0, most = p->self.mem_total / AHEAD_PART;

	return soon < most ? soon : most;
}

/* What is on its way out counts as gone. */
static uint64_t memory_going(const struct policy *p)
{
	return p->here_bytes + p->mem_held;
}

uint64_t memory_missing(const struct policy *p, uint64_t rss)
{
	uint32_t percent = p->par.reserve_percent > p->par.usher_percent ? p->par.reserve_percent
									 : p->par.usher_percent;
	uint64_t want = p->self.mem_total / 100 * percent + memory_soon(p, rss);
	uint64_t mem_free = p->mem_now + memory_going(p);

	return want > mem_free ? want - mem_free : 0;
}

bool memory_short(struct policy *p, uint64_t rss)
{
	uint64_t low = p->self.mem_total / 100 * p->par.usher_percent + memory_soon(p, rss);
	uint64_t missing = memory_missing(p, rss);

	if (!p->par.usher_percent)
		return false;
	if (p->mem_now + memory_going(p) < low || p->mem_pressed)
		p->mem_short = true;
	else if (!missing)
		p->mem_short = false;
	/* what those on their way will give back may be enough against paging, too */
	return p->mem_short && (missing || !memory_going(p));
}

/* The exported view falls slowly, so that a short lull attracts nothing. By that alone a node that has become free
 * would seem busy for 20 s after a load of 6 and for 40 s after one of 60, and its neighbours would keep what it could
 * take. What has moved away counts on, lest it be sent straight back, but not while that would hide a free CPU. */
static void export_limit(struct policy *p)
{
	uint64_t most = 0, stayed = 0;

	for (const struct recent *r = p->recent; r < p->recent + LULL; r++) {
		most = r->q > most ? r->q : most;
		stayed = r->q > r->left_q + stayed ? r->q - r->left_q : stayed;
	}
	if (load_leaves_room(p, stayed / SCALE))
		most = stayed;
	if (p->export_q > most)
		p->export_q = most;
}

static void export_sample(struct policy *p, uint64_t raw_q)
{
	p->recent[p->samples++ % LULL] = (struct recent){raw_q, moves_left_in_sample(p) * SCALE};
	p->export_q = policy_decay_export(p->export_q, raw_q);
	export_limit(p);
}

static uint64_t demand_q(const struct proc *pr)
{
	return (uint64_t)(pr->demand_sampled > pr->last.demand_milli ? pr->demand_sampled : pr->last.demand_milli) *
	       SCALE;
}

/* A young process of this node may be one of many, of which the next is about to begin. Guests are announced. */
void load_ended(struct policy *p, const struct proc *pr)
{
	uint64_t q = demand_q(pr);

	if (!pr->home_hash && pr->last.cpu_age_us / 1000 < p->age_needed_ms)
		return;
	for (struct recent *r = p->recent; r < p->recent + LULL; r++)
		r->q -= r->q < q ? r->q : q;
	p->export_q -= p->export_q < q ? p->export_q : q;
	export_limit(p);
}

void load_left(struct policy *p, const struct proc *pr)
{
	for (struct recent *r = p->recent; r < p->recent + LULL; r++)
		r->left_q += demand_q(pr);
	export_limit(p);
}

bool load_leaves_room(const struct policy *p, uint64_t raw_milli)
{
	return raw_milli + (p->self.cpus_milli < 1000 ? p->self.cpus_milli / 2 : 500) <= p->self.cpus_milli;
}

void load_sample(struct policy *p, const struct policy_sample *s)
{
	uint64_t raw = s->runnable_milli < RAW_MAX ? s->runnable_milli : RAW_MAX;
	uint64_t began = p->now > s->dt_ns ? p->now - s->dt_ns : 0;

	launch_note_sample(p);
	p->local_q = policy_decay_local(p->local_q, raw * SCALE);
	memory_sample(p, s);
	p->raw_last = raw;
	p->gone_milli = 0;
	proc_ages(p);
	p->sampled = true;
	moves_sampled(p, began);
	export_sample(p, raw * SCALE);
	admit_sampled(p, began);
	load_publish(p);
}

/* Tasks that have started since the last sample count, too. */
uint64_t load_promised(const struct policy *p)
{
	uint64_t sum = admit_expected_milli(p) + launch_load(p) - MIN(launch_load(p), p->raw_last);

	for (const struct out *o = p->out; o < p->out + p->out_high; o++)
		if (o->kind == OUT_PLACED && o->slot == NONE)
			sum += o->demand_milli;
	return sum;
}

void load_publish(struct policy *p)
{
	uint64_t promised = admit_promised(p) + p->plan.granted_bytes + p->plan.reserved_bytes;

	p->self.age_us = 0;
	p->self.mem_free = p->mem_now > promised ? p->mem_now - promised : 0; /* others must not count on it as well */
	p->self.load_milli = policy_load(p->local_q / SCALE, p->self.cpus_milli, p->self.speed);
	p->self.export_milli = policy_load(p->export_q / SCALE + load_promised(p), p->self.cpus_milli, p->self.speed);
}

/* Others are told of a lull only after some seconds; a program that begins here finds it. While some of a burst stay
 * here, the last sample may have all of it, also what leaves as soon as it is under way: then the one before counts. */
uint64_t load_for_new(const struct policy *p)
{
	uint64_t gone = moves_in_sample(p) + p->gone_milli;
	uint64_t raw = p->raw_last > gone ? p->raw_last - gone : 0, promised = load_promised(p);
	uint64_t before = p->samples > 1 ? p->recent[(p->samples - 2) % LULL].q / SCALE : 0;

	if (promised && before < raw)
		raw = before;
	return raw + promised;
}

/* Demand of the processes that are no short peak: those old enough to be moved, as far as none is under way. */
static uint64_t load_steady(const struct policy *p)
{
	uint64_t sum = 0;
	uint32_t i;

	for (i = 0; i < p->procs.high; i++)
		if (p->proc[i].used && !p->proc[i].moving &&
		    proc_check(p, &p->proc[i], STEADY_SKIP, nullptr, nullptr) == 0)
			sum += demand_q(&p->proc[i]) / SCALE;
	return sum;
}

struct here load_here(const struct policy *p)
{
	uint64_t raw = p->local_q / SCALE, last = p->raw_last > p->here_milli ? p->raw_last - p->here_milli : 0;
	struct here here = {.one = p->own_one};

	raw = raw > p->here_milli ? raw - p->here_milli : 0;
	if (raw < last) {
		uint64_t steady = load_steady(p);

		raw = steady > last ? last : steady > raw ? steady : raw;
	}
	here.raw = (uint32_t)raw;
	here.load = policy_load(raw, p->self.cpus_milli, p->self.speed);
	here.load_last = policy_load(last, p->self.cpus_milli, p->self.speed);
	here.slow = (uint32_t)policy_slowdown(raw, p->self.cpus_milli, p->self.speed);
	return here;
}

/* 1.5 processes on one CPU; on more CPUs the others have one process each, so that nothing leaves a free CPU. */
uint32_t load_threshold(const struct policy *p, uint32_t cpus_milli)
{
	uint32_t others = cpus_milli > 1000 ? cpus_milli - 1000 : 0;

	return others + p->par.act_percent * 10;
}

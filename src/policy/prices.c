/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What calls, bytes and moves cost on the link to a node.
 * Promise: what has been measured of a link counts, and the parameters stand in for the rest. Must not: know loads.
 */
#include <errno.h>
#include "internal.h"

#define EARLY_US 1000000
#define SETUP_MOVES 100 /* A program has set itself up when it has computed for as long as so many moves take. */
#define MOVE_TRIPS 10 /* round trips of a move: offer, handshake, image and first pages */

static uint64_t trip_us(const struct policy *p, const struct hot *h)
{
	return h ? p->cold[h - p->hot].trip_us : 0;
}

/* With call_us 0, the administrator says that calls cost nothing. */
uint64_t call_price_us(const struct policy *p, const struct hot *h)
{
	return p->par.call_us ? p->par.call_us + trip_us(p, h) : 0;
}

uint64_t policy_call_us(const struct policy *p, const char *node)
{
	uint32_t slot = node_find(p, node);

	return call_price_us(p, slot == NONE ? nullptr : &p->hot[slot]);
}

uint32_t policy_calls_counted(const struct policy_params *par, uint32_t calls, uint32_t took_us)
{
	uint64_t n = calls;

	if (par->call_us && took_us > par->call_us)
		n = n * took_us / par->call_us;
	return n < UINT32_MAX ? (uint32_t)n : UINT32_MAX;
}

uint64_t clock_time(uint64_t processor_time, uint32_t cpus_milli)
{
	return processor_time * 1000 / MIN(MAX(cpus_milli, 1), 1000);
}

/* A helper that wakes up overtakes one process, but no quota. */
static uint64_t wait_factor(const struct policy_node *n)
{
	uint64_t per_cpu = policy_programs(n->export_milli, n->cpus_milli, n->speed) / MAX(n->cpus_milli, 1000);

	return clock_time(MAX(per_cpu, 2) - 1, n->cpus_milli);
}

uint32_t policy_wait_factor(const struct policy *p, const char *home)
{
	uint32_t slot = node_find(p, home);
	uint64_t at_home = slot == NONE ? 1 : wait_factor(&p->node[slot]);

	return (uint32_t)MIN(MAX(wait_factor(&p->self), at_home), UINT32_MAX);
}

/* A guest's calls have been timed on its link to home, and counted by that. */
uint64_t calls_slow(const struct policy *p, const struct proc *pr, const struct hot *host)
{
	uint32_t cpu = pr->last.cpu_milli ? pr->last.cpu_milli : 1;
	uint64_t v;

	if (!pr->last.calls || pr->last.flags & POLICY_PROC_CPU)
		return 0;
	v = pr->last.calls * call_price_us(p, pr->home_hash ? nullptr : host) / cpu;
	return v < SLOW_MAX ? v : SLOW_MAX;
}

uint64_t travel_us(const struct policy *p, const struct hot *h, uint64_t bytes)
{
	bool measured = h && p->now / (1000 * MS) < h->link_until_s;

	return (bytes >> 10) * 1000 / (measured ? h->link_mib : p->par.bandwidth_mib) * 1000 / 1024;
}

/* Bytes travel while it computes, so the slower of the two decides. */
uint64_t slow_away(const struct policy *p, const struct proc *pr, const struct hot *host, uint64_t demand_milli)
{
	uint64_t computes = slow_there(host, demand_milli) + clock_time(calls_slow(p, pr, host), p->self.cpus_milli);
	uint64_t flows = pr->last.flags & POLICY_PROC_CPU ? 0 : travel_us(p, host, (uint64_t)pr->flow_kib << 10) / 1000;

	return MAX(computes, MIN(clock_time(flows, p->self.cpus_milli), SLOW_MAX));
}

uint64_t carry_price_us(const struct policy *p, uint64_t bytes)
{
	return (bytes >> 10) * p->par.carry_us >> 10;
}

static uint64_t fixed_us(const struct policy *p)
{
	return p->plan.move_us ? p->plan.move_us : p->par.move_fixed_ms * 1000ULL;
}

uint64_t move_price_us(const struct policy *p)
{
	return MAX(fixed_us(p), 1000);
}

uint64_t move_time_ns(const struct policy *p)
{
	return clock_time(move_price_us(p) * 1000, p->self.cpus_milli);
}

uint64_t setup_us(const struct policy *p)
{
	return SETUP_MOVES * move_price_us(p);
}

/* Busy nodes make a move take longer without making it dearer, so the price falls quickly and rises slowly. */
int price_note_move(struct policy *p, const char *to, uint64_t us, uint64_t bytes)
{
	uint32_t slot = node_find(p, to);
	uint64_t price_us = move_price_us(p), way_us;

	if (slot == NONE)
		return -ENOENT;
	way_us = MOVE_TRIPS * trip_us(p, &p->hot[slot]) + carry_price_us(p, MIN(bytes, BYTES_MAX));
	us = MIN(MAX(us - MIN(us, way_us), us / 2), 2 * price_us);
	p->plan.move_us = MIN(us < price_us ? (price_us + us) / 2 : price_us + (us - price_us) / 16, 60'000'000);
	return 0;
}

/* The process runs on while its memory travels, and waits only for the pages that it needs before they have come. But
 * it does not get far without the rest. */
uint64_t move_cost_us(const struct policy *p, uint64_t rss, const struct hot *to)
{
	uint64_t travel = travel_us(p, to, rss), early = travel < EARLY_US ? travel : EARLY_US;

	return fixed_us(p) + MOVE_TRIPS * trip_us(p, to) + (rss >> 20) * p->par.carry_us +
	       early * p->par.wait_percent / 100 + travel - early;
}

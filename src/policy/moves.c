/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Processes on their way from here.
 * Promise: a moving process is expected at its target from the order on, and until the target's own entry is
 * fresher than the end of the move; it counts as gone here until the samples show that. So no node is given more
 * because what it was given does not show yet. Must not: decide.
 */
#include <errno.h>
#include <string.h>
#include "internal.h"

#define WAITING_MILLI \
	1500 /* waiting processes for each move under way: when half of them go, one for each that stays */

static void out_unhere(struct policy *p, struct out *o)
{
	if (o->here_memory)
		p->here_bytes -= o->bytes;
	if (o->here)
		p->here_milli -= o->demand_milli;
	o->here = o->here_memory = false;
}

uint64_t moves_freed(struct policy *p)
{
	uint64_t sum = 0;
	struct out *o;

	for (o = p->out; o < p->out + p->out_high; o++) {
		if (o->kind != OUT_DONE || !o->here_memory)
			continue;
		o->here_memory = false;
		p->here_bytes -= o->bytes;
		sum += o->bytes;
	}
	return sum;
}

static void out_unthere(struct policy *p, struct out *o)
{
	struct hot *h;

	if (o->slot == NONE)
		return;
	h = &p->hot[o->slot];
	h->out_milli -= o->there_milli;
	h->out_bytes -= o->bytes;
	h->n_out--;
	o->slot = NONE;
}

/* It does not load its target after all. */
static void out_withdraw(struct policy *p, struct out *o)
{
	if (o->in_entry && o->slot != NONE)
		node_one_less(p, o->slot);
	out_unthere(p, o);
}

static void out_end(struct policy *p, struct out *o)
{
	struct proc *pr = o->kind == OUT_MOVE ? proc_find(p, &o->id) : nullptr;

	if (pr)
		pr->moving = false;
	if (o->kind == OUT_MOVE)
		p->n_moves--;
	out_unhere(p, o);
	out_unthere(p, o);
	o->kind = OUT_FREE;
}

static struct out *out_add(struct policy *p, enum out_kind kind, uint32_t slot, uint32_t demand, uint64_t bytes)
{
	struct out *o;

	for (o = p->out; o < p->out + p->out_high; o++)
		if (o->kind == OUT_FREE)
			break;
	if (o == p->out + p->out_max)
		return nullptr;
	p->out_high += o == p->out + p->out_high;
	*o = (struct out){.kind = kind,
			  .slot = slot,
			  .demand_milli = demand,
			  .there_milli = demand,
			  .bytes = bytes,
			  .since_ns = p->now};
	if (slot != NONE) {
		p->hot[slot].out_milli += demand;
		p->hot[slot].out_bytes += bytes;
		p->hot[slot].n_out++;
	}
	return o;
}

bool moves_have_room(const struct policy *p)
{
	unsigned used = 0;

	for (const struct out *o = p->out; o < p->out + p->out_high; o++)
		used += o->kind != OUT_FREE;
	return used < p->out_max * 2 / 3;
}

static void out_settle(struct policy *p, struct out *o)
{
	if (o->slot == NONE && !o->here)
		out_end(p, o);
}

void move_place(struct policy *p, uint64_t token, uint32_t slot, uint64_t bytes)
{
	struct out *o = out_add(p, OUT_PLACED, slot, 1000, bytes);

	if (o) /* one more placement than can be remembered is still a good placement */
		o->token = token;
}

/* Short programs follow each other faster than samples and gossip tell. */
void move_guest_gone(struct policy *p, int64_t pid, uint32_t slot)
{
	struct out *found = nullptr;

	for (struct out *o = p->out; o < p->out + p->out_high; o++) {
		if (o->kind != OUT_DONE || o->token != (uint64_t)pid)
			continue;
		o->ended = true;
		found = o->slot == slot ? o : found;
	}
	if (found) {
		out_withdraw(p, found);
		out_settle(p, found);
	} else if (p->pulse[slot].used) { /* The host's entry includes it by now. */
		node_one_less(p, slot);
	}
}

int move_launch(struct policy *p, const struct policy_id *id, uint32_t slot, uint32_t demand_milli,
		uint32_t sampled_milli, uint64_t bytes)
{
	struct out *o = out_add(p, OUT_MOVE, slot, demand_milli ? demand_milli : 1000, bytes);
	struct proc *pr = proc_find(p, id);

	if (!o)
		return -ENOBUFS;
	o->id = *id;
	o->is_launch = true;
	o->here = demand_milli && sampled_milli;
	o->demand_milli = o->sampled_milli = o->here ? sampled_milli : 0;
	p->here_milli += o->demand_milli;
	p->n_moves++;
	if (pr)
		pr->moving = true;
	return 0;
}

/* Of a process of this node. slot NONE: its home is not known. */
int move_order(struct policy *p, const struct policy_id *id, uint32_t slot)
{
	struct proc *pr = proc_find(p, id);
	struct out *o;

	if (!pr)
		return -ENOENT;
	o = out_add(p, OUT_MOVE, slot, pr->last.demand_milli, pr->last.rss);
	if (!o)
		return -ENOBUFS;
	o->id = pr->last.id;
	o->here = o->here_memory = true;
	o->sampled_milli = o->demand_milli;
	p->here_milli += o->demand_milli;
	p->here_bytes += o->bytes;
	pr->moving = true;
	p->n_moves++;
	p->last_move = p->now;
	return 0;
}

static struct out *move_find(struct policy *p, const struct policy_id *id)
{
	const struct proc *pr = proc_find(p, id);
	const struct policy_id *known = pr ? &pr->last.id : id;
	struct out *o;

	for (o = p->out; o < p->out + p->out_high; o++)
		if (o->kind == OUT_MOVE && o->id.pid == known->pid && o->id.start_time == known->start_time &&
		    strcmp(o->id.home, node_is_self(p, known->home) ? "" : known->home) == 0)
			return o;
	return nullptr;
}

bool move_under_way(struct policy *p, const struct policy_id *id)
{
	return move_find(p, id) != nullptr;
}

int move_started(struct policy *p, const struct policy_move *m)
{
	if (id_ok(&m->id) < 0 || !text_ok(m->to, sizeof(m->to)))
		return -EINVAL;
	if (move_find(p, &m->id) || node_is_self(p, m->to))
		return 0; /* known; or it comes here, which is not a move from here */
	if (!m->id.home[0] && !proc_find(p, &m->id) && task_find(p, m->id.pid)) /* The balancer has not measured it. */
		return move_launch(p, &m->id, node_find(p, m->to), 0, 0, 0);
	return move_order(p, &m->id, node_find(p, m->to));
}

int move_done(struct policy *p, const struct policy_move *m)
{
	struct proc *pr;
	struct out *o;
	uint32_t slot;

	if (id_ok(&m->id) < 0 || !text_ok(m->to, sizeof(m->to)))
		return -EINVAL;
	o = move_find(p, &m->id);
	if (!o)
		return -ENOENT;
	slot = o->slot;
	pr = proc_find(p, &m->id);
	if (m->ok) {
		p->n_moves--;
		o->kind = OUT_DONE;
		o->since_ns = p->now;
		o->token = o->id.home[0] ? 0 : (uint64_t)o->id.pid; /* its end is told as that of one that was placed */
		if (slot != NONE)
			p->hot[slot].backoff_level = 0;
		proc_left(p, &m->id);
		if (!pr)
			return 0;
		load_left(p, pr);
		return proc_gone(p, &m->id);
	}
	/* A host that refuses a new program counts as having it until its next entry, so the next try goes elsewhere.
	 */
	if (o->is_launch && m->target_fault && slot != NONE) {
		p->n_moves--;
		out_unhere(p, o);
		p->hot[slot].out_milli += o->there_milli ? 0 : 1000;
		*o = (struct out){.kind = OUT_DONE,
				  .slot = slot,
				  .there_milli = o->there_milli ? o->there_milli : 1000,
				  .bytes = o->bytes,
				  .since_ns = p->now};
		if (pr)
			pr->moving = false;
		return 0;
	}
	if (!m->target_fault) /* else it may never have promised one */
		out_withdraw(p, o);
	out_end(p, o);
	if (m->target_fault && slot != NONE) {
		node_backoff(p, slot);
	} else if (pr) {
		pr->failed_until = p->now + p->par.backoff_ms * MS;
		pr->failed_reason = m->reason;
	}
	return 0;
}

void moves_expire(struct policy *p)
{
	struct out *o;

	for (o = p->out; o < p->out + p->out_high; o++) {
		uint64_t limit = o->kind == OUT_PLACED ? PLACE_NS : p->par.move_timeout_ms * MS;

		if (o->kind != OUT_FREE && p->now - o->since_ns >= limit)
			out_end(p, o);
	}
	while (p->out_high && p->out[p->out_high - 1].kind == OUT_FREE)
		p->out_high--;
}

void moves_seen_fresh(struct policy *p, uint32_t slot)
{
	struct out *o;

	if (!p->hot[slot].n_out)
		return;
	for (o = p->out; o < p->out + p->out_high; o++) {
		if (o->kind == OUT_FREE || o->slot != slot || p->pulse[slot].born_ns <= (int64_t)o->since_ns)
			continue;
		o->in_entry = o->kind == OUT_MOVE;
		if (o->in_entry && o->is_launch) {
			p->hot[slot].out_milli -= o->there_milli;
			o->there_milli = 0;
		}
		if (o->kind != OUT_DONE)
			continue;
		out_unthere(p, o);
		out_settle(p, o);
	}
}

/* Of one that left while the sample was taken. */
static uint32_t out_in_sample(const struct out *o, uint64_t from_ns, uint64_t to_ns)
{
	uint64_t here_ms = (o->since_ns - from_ns) / MS, all_ms = (to_ns - from_ns) / MS;

	if (o->ended)
		return 0;
	return here_ms < all_ms ? (uint32_t)(o->demand_milli * here_ms / all_ms) : o->demand_milli;
}

uint64_t moves_in_sample(const struct policy *p)
{
	uint64_t sum = 0;

	for (const struct out *o = p->out; o < p->out + p->out_high; o++)
		sum += o->here ? o->sampled_milli : 0;
	return sum;
}

uint64_t moves_left_in_sample(const struct policy *p)
{
	uint64_t sum = 0;

	for (const struct out *o = p->out; o < p->out + p->out_high; o++)
		sum += o->kind == OUT_DONE && o->here && !o->id.home[0] ? o->sampled_milli : 0;
	return sum;
}

void moves_sampled(struct policy *p, uint64_t from_ns)
{
	struct out *o;

	for (o = p->out; o < p->out + p->out_high; o++) {
		if (o->kind == OUT_PLACED && o->slot == NONE && from_ns >= o->since_ns)
			out_end(p, o); /* what was begun here is in the sample */
		if (o->kind != OUT_DONE || !o->here)
			continue;
		if (from_ns < o->since_ns) {
			o->sampled_milli = out_in_sample(o, from_ns, p->now);
			continue;
		}
		out_unhere(p, o);
		out_settle(p, o);
	}
}

/* One move at a time; a node with several waiting processes may have more under way. Each is counted at both ends from
 * its order on, so that the next decision sees what this one changes. */
uint32_t moves_allowed(const struct policy *p, const struct here *here)
{
	uint32_t n = here->raw > p->self.cpus_milli ? (here->raw - p->self.cpus_milli) / WAITING_MILLI : 0;

	if (n < 1)
		n = 1;
	return n < p->par.max_moves ? n : p->par.max_moves;
}

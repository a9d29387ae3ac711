/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds memory for the tasks that lack it: those that have to leave a host, those that are frozen on disk, and those
 * that no longer fit at home.
 * Promise: what is let home fits together, into the machine and into its control group. A frozen task thaws as soon as
 * a node has room, unless its user has frozen it. Must not: freeze the only large job at home, for whose end nothing
 * would make room.
 */
#include <errno.h>
#include <string.h>
#include "internal.h"

constexpr unsigned LARGE_PERCENT = 5; /* of home's memory; a smaller task relieves nothing */
constexpr uint64_t KEEPER_PART = 3; /* A keeper of spilled pages grows by this part of its host's room at a time. */
constexpr uint64_t AWAITED_NS = 3000 * MS; /* A task that waits for room asks more often than this. */
constexpr uint64_t AWAITED_MOST_NS = 600'000 * MS; /* It waits so long for memory that no job is expected to free. */
constexpr uint64_t RETURN_NS = 90'000 * MS; /* A reservation for a return lasts so long beside the transfer, */
constexpr uint64_t SLOWEST_BYTES_PER_MS = 10'000; /* at this speed. */

/* ---- returns --------------------------------------------------------------------------------------------------- */

static int64_t room_in_group(const struct policy *p, const struct task *t, const struct policy_return *r)
{
	int64_t room = (int64_t)MIN(r->group_room, BYTES_MAX);

	FOR_EACH_TASK (p, other)
		if (other != t && other->return_group == r->group)
			room -= (int64_t)task_return_bytes(p, other);
	return room;
}

/* What the task's own job has reserved at home is the task's to use. */
static int64_t room_at_home(const struct policy *p, const struct task *t)
{
	const struct job *j = task_job(p, t);

	return ledger_room_for_return(p, task_return_bytes(p, t) +
					     (j && j->has_memory_at_home ? job_unused_bytes(p, j) : 0));
}

/* A task that is expected to grow needs room for that, too. */
static uint64_t bytes_to_return(const struct policy *p, const struct task *t, uint64_t bytes)
{
	uint64_t expected = policy_task_bytes(p, t->last.pid);

	bytes = MIN(bytes, BYTES_MAX) + (expected - MIN(expected, t->last.own_bytes));
	return bytes - MIN(bytes, t->last.deputy_bytes);
}

static void reserve_return(struct policy *p, struct task *t, uint64_t bytes, uint64_t group)
{
	ledger_row(p, NONE)->room += (int64_t)task_return_bytes(p, t) - (int64_t)bytes;
	t->return_bytes = bytes + MIN(t->last.deputy_bytes, BYTES_MAX);
	t->return_group = group;
	t->return_until_ns = p->now + RETURN_NS + bytes / SLOWEST_BYTES_PER_MS * MS;
}

/* Returns the memory at home that other jobs will give back without the task's help. */
static int64_t returnable_bytes(const struct policy *p, const struct task *t)
{
	int64_t sum = 0;

	FOR_EACH_JOB (p, j)
		if (j != task_job(p, t) && job_will_end(p, j))
			sum += (int64_t)(j->home_bytes + (j->has_memory_at_home ? job_unused_bytes(p, j) : 0));
	return sum;
}

/* Any other process may end and free its memory. But it may as well be waiting for the task, so that hope is limited.
 */
static bool waiting_may_help(const struct policy *p, const struct task *t, int64_t room, uint64_t bytes)
{
	const struct job *j = task_job(p, t);
	bool job_will_make_room = room + returnable_bytes(p, t) >= (int64_t)bytes;
	bool fits_without_others = bytes + (j ? j->home_bytes : 0) < p->plan.memory.total;

	return job_will_make_room || (fits_without_others && p->now < t->awaited_since_ns + AWAITED_MOST_NS);
}

static void judge_return(struct policy *p, struct task *t, const struct policy_return *r, struct policy_action *a)
{
	uint64_t bytes = bytes_to_return(p, t, r->bytes);
	bool group_counts = r->group && !r->outgrew_group;

	/* The group's limit must stop the task before the node is full. */
	if (r->outgrew_group)
		bytes = MIN(bytes, r->group_room);
	a->admit.threshold = (int64_t)bytes;
	a->admit.value = room_at_home(p, t);
	if (a->admit.value < a->admit.threshold) {
		a->admit.why = POLICY_WHY_NODE_MEMORY;
	} else if (group_counts && room_in_group(p, t, r) < a->admit.threshold) {
		a->admit.why = POLICY_WHY_GROUP_MEMORY;
		a->admit.value = room_in_group(p, t, r);
	}
	if (!t->awaited_bytes)
		t->awaited_since_ns = p->now;
	if (r->is_needed && (a->admit.why != POLICY_WHY_NODE_MEMORY || !waiting_may_help(p, t, a->admit.value, bytes)))
		a->admit.why = POLICY_WHY_NONE;
	/* A wait that has timed out must not start again before the task has taken its room. */
	if (a->admit.why != POLICY_WHY_NONE || r->op == POLICY_RETURN_RESERVE || !r->is_needed)
		t->awaited_bytes = r->is_needed && a->admit.why != POLICY_WHY_NONE ? bytes : 0;
	t->awaited_until_ns = p->now + AWAITED_NS;
	a->admit.value = MAX(a->admit.value, 0);
	a->admit.accept = a->admit.why == POLICY_WHY_NONE;
	if (a->admit.accept && r->op == POLICY_RETURN_RESERVE)
		reserve_return(p, t, bytes, r->group);
}

static void choose_fallback(struct policy *p, struct task *t, const struct policy_return *r, struct policy_action *a)
{
	uint32_t slot;

	if (r->op == POLICY_RETURN_ELSEWHERE)
		t->refused = (struct shunned){0};
	slot = ledger_roomiest(p, MIN(r->bytes, BYTES_MAX), shunned_now(p, &t->refused), t->host);
	if (slot == NONE)
		return;
	task_shun(p, t, slot, RETURN_NS);
	memcpy(a->place.to, p->node[slot].name, sizeof(a->place.to));
	move_place(p, 0, slot, MIN(r->bytes, BYTES_MAX));
}

int relief_return(struct policy *p, const struct policy_return *r, struct policy_actions *ret)
{
	struct task *t = task_find(p, r->pid);

	if (r->op >= POLICY_RETURN__MAX)
		return -EINVAL;
	if (!t)
		return -ENOENT;
	if (r->op == POLICY_RETURN_CANCEL)
		t->return_until_ns = 0;
	jobs_tally(p);
	ledger_build(p);
	if (r->op == POLICY_RETURN_CHECK || r->op == POLICY_RETURN_RESERVE)
		judge_return(p, t, r, action_add(ret, POLICY_DO_ADMIT));
	else if (r->op != POLICY_RETURN_CANCEL)
		choose_fallback(p, t, r, action_add(ret, POLICY_DO_PLACE));
	return 0;
}

bool policy_small_guests_fit(const struct policy *p, uint64_t below_bytes)
{
	uint64_t bytes = 0;

	FOR_EACH_TASK (p, t)
		if (t->last.host[0] && t->last.rss < below_bytes && !task_return_bytes(p, t))
			bytes += bytes_to_return(p, t, t->last.rss);
	return !bytes || ledger_room_for_return(p, 0) >= (int64_t)bytes;
}

/* ---- freezing and thawing -------------------------------------------------------------------------------------- */

/* The large tasks at home. */
struct crowd {
	struct task *largest; /* that may be frozen */
	uint32_t job;
	bool has_several_jobs, computes, is_leaving;
};

static bool is_large(const struct policy *p, const struct task *t)
{
	return t->job != NONE && task_is_home(t) && t->last.rss >= p->plan.memory.total / 100 * LARGE_PERCENT;
}

static struct crowd survey_home(const struct policy *p)
{
	struct crowd c = {.job = NONE};

	FOR_EACH_TASK (p, t) {
		bool may_be_frozen = task_is_free(p, t) && (!t->is_needed || p->mem_fall) && !t->is_paused;

		if (!is_large(p, t))
			continue;
		c.is_leaving |= t->order || t->last.flags & POLICY_TASK_LEAVING;
		c.has_several_jobs |= c.job != NONE && c.job != t->job;
		c.computes |= job_activity(p, task_job(p, t)) == ACTIVITY_COMPUTES;
		c.job = t->job;
		if (may_be_frozen && (!c.largest || t->last.rss > c.largest->last.rss))
			c.largest = t;
	}
	return c;
}

static bool waits_for_thaw(const struct policy *p, const struct task *t)
{
	uint32_t flags = t->last.flags & (POLICY_TASK_ON_DISK | POLICY_TASK_KEPT_ON_DISK | POLICY_TASK_LEAVING);

	return flags == POLICY_TASK_ON_DISK && !t->order && p->now >= MAX(t->return_until_ns, t->not_before_ns);
}

/* A task that was crowded out would be frozen again unless home has its reserve. But if the other large jobs no longer
 * compute, they may be waiting for it. Returns false if the task has to wait. */
static bool thaw(struct policy *p, struct task *t, const struct crowd *c, struct policy_actions *ret)
{
	int64_t reserve = (int64_t)(p->plan.memory.total / 100 * p->par.reserve_percent);
	int64_t spare = room_at_home(p, t) - (int64_t)bytes_to_return(p, t, t->last.rss);
	bool home_refuses = t->refusals && t->order_slot == NONE;
	uint32_t slot = ledger_roomiest(p, t->last.rss, shunned_now(p, &t->refused), NONE);

	if (spare >= (t->was_crowded_out && c->computes ? reserve : 0) && !(home_refuses && slot != NONE)) {
		t->is_needed = t->was_crowded_out && spare < reserve;
		if (task_order(p, t, NONE, POLICY_THAW, ret))
			reserve_return(p, t, bytes_to_return(p, t, t->last.rss), t->return_group);
		return true;
	}
	return slot != NONE && task_order(p, t, slot, POLICY_THAW, ret);
}

uint64_t policy_spill_host(const struct policy *p, const char *but, char ret[POLICY_NAME_MAX + 1])
{
	uint32_t slot = ledger_roomiest(p, KEEPER_PART * POLICY_KEEPER_LEAST, 0, node_find(p, but));

	ret[0] = '\0';
	if (slot == NONE)
		return 0;
	memcpy(ret, p->node[slot].name, sizeof(p->node[slot].name));
	return (uint64_t)p->hot[slot].room - p->hot[slot].out_bytes;
}

/* Home keeps as many spilled pages as fit beside its reserve. */
uint64_t policy_keeper_share(const struct policy *p, uint64_t stored, uint64_t placed, const char *but,
			     char ret[POLICY_NAME_MAX + 1])
{
	int64_t reserve = (int64_t)(p->plan.memory.total / 100 * p->par.reserve_percent);
	uint64_t room = policy_spill_host(p, but, ret);

	placed += (uint64_t)MAX(ledger_room_for_return(p, 0) - reserve, 0);
	return placed + POLICY_KEEPER_LEAST > stored ? 0 : MIN(stored - placed, room / KEEPER_PART);
}

/* Only a guest can spill, so such a task leaves while a host still has room for it. */
static void send_to_spill(struct policy *p, struct task *t, struct policy_actions *ret)
{
	uint32_t slot = ledger_roomiest(p, t->last.rss, shunned_now(p, &t->refused), NONE);

	if (slot != NONE && !t->order && !(t->last.flags & POLICY_TASK_LEAVING) && p->now >= t->not_before_ns)
		(void)task_order(p, t, slot, POLICY_ROOM, ret);
}

void relief_plan(struct policy *p, struct policy_actions *ret)
{
	bool is_short = p->plan.memory.free < p->plan.memory.total / 100 * p->par.usher_percent, has_kept_room = false;
	struct crowd c = survey_home(p);

	FOR_EACH_TASK (p, t) {
		if (waits_for_thaw(p, t) && !thaw(p, t, &c, ret) && p->plan.waiting && !has_kept_room)
			has_kept_room = queue_keep_room(p, t->last.rss);
		if (t->last.flags & POLICY_TASK_SPILLS && is_large(p, t))
			send_to_spill(p, t, ret);
	}
	if (!is_short || !c.largest || !c.has_several_jobs || c.is_leaving || c.largest->order)
		return;
	if (p->self.state & POLICY_STAY ||
	    ledger_roomiest(p, c.largest->last.rss, shunned_now(p, &c.largest->refused), NONE) == NONE)
		(void)task_order(p, c.largest, NONE, POLICY_FREEZE, ret);
}

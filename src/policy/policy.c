/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state as a whole: making it, one step, and looking at it.
 * Promise: each event is checked before it changes anything. Must not: hold a rule.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "internal.h"

#define LIMIT_MAX 100000
#define PROGRAMS_MAX 4096U

static uint32_t power_of_two(uint32_t n)
{
	uint32_t v = 1;

	while (v < n)
		v *= 2;
	return v;
}

static bool config_ok(const struct policy_config *c)
{
	const struct policy_param_info *info;
	uint32_t v;
	size_t i;

	if (!name_ok(c->name, sizeof(c->name)) || !text_ok(c->address, sizeof(c->address)) ||
	    !text_ok(c->version, sizeof(c->version)) || !c->cpus_milli || !c->speed)
		return false;
	for (i = 0; (info = policy_param_at(i)); i++) {
		memcpy(&v, (const char *)&c->params + info->offset, sizeof(v));
		if (v < info->min || v > info->max)
			return false;
	}
	return true;
}

static int configure(struct policy *p, const struct policy_config *c)
{
	uint32_t i;

	if (!config_ok(c) || strcmp(c->name, p->self.name) != 0)
		return -EINVAL;
	p->par = c->params;
	memcpy(p->self.address, c->address, sizeof(p->self.address));
	memcpy(p->self.version, c->version, sizeof(p->self.version));
	p->self.port = c->port;
	p->self.cpus_milli = c->cpus_milli;
	p->self.logical_milli = c->logical_milli;
	p->self.speed = c->speed;
	p->self.mem_total = c->mem_total < BYTES_MAX ? c->mem_total : BYTES_MAX;
	if (p->self.mem_free > p->self.mem_total)
		p->self.mem_free = p->self.mem_total;
	if (p->mem_now > p->self.mem_total)
		p->mem_now = p->self.mem_total;
	p->own_one = policy_load(1000, c->cpus_milli, c->speed);
	if (!p->own_one)
		p->own_one = 1;
	for (i = 0; i < p->nodes.high; i++)
		if (p->pulse[i].used)
			node_facts(p, i); /* the reserve may have changed */
	if (p->next_gossip > p->now + p->par.gossip_ms * MS)
		p->next_gossip = p->now + p->par.gossip_ms * MS;
	proc_ages(p);
	p->window_for = 0;
	gossip_limits(p);
	load_publish(p);
	return 0;
}

/* Cuts n objects of a size out of the arena; with base nullptr only measures. */
static void *cut(char *base, size_t *off, size_t n, size_t size)
{
	size_t at = (*off + 63) / 64 * 64;

	*off = at + n * size;
	return base ? base + at : nullptr;
}

static void cut_table(struct table *t, char *base, size_t *off, uint32_t max)
{
	uint32_t *bucket = cut(base, off, power_of_two(max), sizeof(*bucket)),
		 *next = cut(base, off, max, sizeof(*next));

	if (base)
		table_init(t, bucket, power_of_two(max), next, max);
}

static void arrange_planner(struct planner *plan, char *base, size_t *off, const struct policy_limits *lim)
{
	plan->task = cut(base, off, lim->processes, sizeof(*plan->task));
	plan->job = cut(base, off, lim->processes, sizeof(*plan->job));
	plan->grant = cut(base, off, lim->processes, sizeof(*plan->grant));
	plan->row = cut(base, off, lim->nodes + 1, sizeof(*plan->row));
	plan->program_mask = MIN(power_of_two(4 * lim->processes), PROGRAMS_MAX) - 1;
	plan->program = cut(base, off, plan->program_mask + 1, sizeof(*plan->program));
	cut_table(&plan->tasks, base, off, lim->processes);
	cut_table(&plan->jobs, base, off, lim->processes);
	cut_table(&plan->grants, base, off, lim->processes);
	plan->first_waiting = plan->last_waiting = NONE;
}

static size_t arrange(struct policy *p, char *base, const struct policy_limits *lim)
{
	size_t off = sizeof(*p);

	p->pulse = cut(base, &off, lim->nodes, sizeof(*p->pulse));
	p->hot = cut(base, &off, lim->nodes, sizeof(*p->hot));
	p->cold = cut(base, &off, lim->nodes, sizeof(*p->cold));
	p->node = cut(base, &off, lim->nodes, sizeof(*p->node));
	p->alive = cut(base, &off, lim->nodes, sizeof(*p->alive));
	p->proc = cut(base, &off, lim->processes, sizeof(*p->proc));
	p->movable = cut(base, &off, lim->processes, sizeof(*p->movable));
	p->out_max = MIN(MAX(lim->processes, OUT_LEAST), OUT_MOST);
	p->out = cut(base, &off, p->out_max, sizeof(*p->out));
	cut_table(&p->nodes, base, &off, lim->nodes);
	cut_table(&p->procs, base, &off, lim->processes);
	arrange_planner(&p->plan, base, &off, lim);
	return off;
}

int policy_new(const struct policy_limits *limits, const struct policy_config *config, uint64_t now_ns,
	       struct policy **ret)
{
	struct policy measure = {0}, *p;
	char *arena;

	if (!limits->nodes || limits->nodes > LIMIT_MAX || !limits->processes || limits->processes > LIMIT_MAX ||
	    !config_ok(config) || now_ns > INT64_MAX)
		return -EINVAL;
	arena = calloc(1, arrange(&measure, nullptr, limits) + 64); /* Pages that stay unused take no memory. */
	if (!arena)
		return -ENOMEM;
	p = (struct policy *)(arena + -(uintptr_t)arena % 64);
	p->arena = arena;
	(void)arrange(p, (char *)p, limits);
	p->lim = *limits;
	p->now = now_ns;
	p->rng = config->seed;
	p->hash_seed = draw(p);
	p->doubtful = DOUBTFUL;
	p->next_gossip = now_ns;
	p->self.incarnation = p->first_incarnation = config->incarnation;
	p->start_ns = now_ns;
	p->self.mem_free = p->mem_now = config->mem_free; /* configure() bounds it */
	p->self.state = POLICY_UP;
	memcpy(p->self.name, config->name, sizeof(p->self.name));
	(void)configure(p, config); /* was checked above */
	p->plan.memory = (struct policy_memory){p->self.mem_total, p->mem_now};
	*ret = p;
	return 0;
}

void policy_free(struct policy *p)
{
	if (p)
		free(p->arena);
}

static int admin(struct policy *p, enum policy_admin_op op, const struct policy_id *id)
{
	struct proc *pr;

	switch (op) {
	case POLICY_ADMIN_STAY:
		p->self.state |= POLICY_STAY;
		return 0;
	case POLICY_ADMIN_NOSTAY:
		p->self.state &= ~(uint32_t)POLICY_STAY;
		return 0;
	case POLICY_ADMIN_BLOCK:
		p->self.state |= POLICY_BLOCK;
		return 0;
	case POLICY_ADMIN_UNBLOCK:
		p->self.state &= ~(uint32_t)POLICY_BLOCK;
		p->expelling = false; /* what has not gone may stay */
		return 0;
	case POLICY_ADMIN_EXPEL:
		p->expelling = true;
		return 0;
	case POLICY_ADMIN_PIN:
	case POLICY_ADMIN_UNPIN:
		if (id_ok(id) < 0)
			return -EINVAL;
		pr = proc_find(p, id);
		if (!pr)
			return -ENOENT;
		pr->pinned = op == POLICY_ADMIN_PIN;
		return 0;
	default:
		return -EINVAL;
	}
}

static int tick(struct policy *p, struct policy_actions *ret)
{
	moves_expire(p);
	admit_expire(p);
	grants_expire(p);
	nodes_sweep(p, ret);
	decide(p, ret);
	gossip_send(p, ret);
	return 0;
}

static int leave(struct policy *p)
{
	p->self.state |= POLICY_LEAVING;
	p->expelling = true;
	p->next_gossip = p->now; /* the others should know soon */
	return 0;
}

static int process_ended(struct policy *p, const struct policy_id *id, struct policy_actions *ret)
{
	const struct proc *pr = id_ok(id) == 0 ? proc_find(p, id) : nullptr;
	bool was_task = id_ok(id) == 0 && node_is_self(p, id->home) && task_gone(p, id);

	if (pr) {
		load_ended(p, pr);
		gossip_freed(p, ret);
	}
	return was_task && !pr ? 0 : proc_gone(p, id);
}

static int heard(struct policy *p, const struct policy_node *e, bool direct, struct policy_actions *ret)
{
	int r = node_entry(p, e, direct);

	if (r == 0 && direct && e->state & POLICY_FREED)
		decide_freed(p, ret);
	if (r == 0 && direct && (p->plan.waiting || e->state & POLICY_FREED))
		plan_soon(p);
	return r;
}

/* Who waits for a node to be empty need not wait for its next tick as well. That it is empty, the tick tells. */
static void go_on_expelling(struct policy *p, struct policy_actions *ret)
{
	if (p->expelling && p->self.guests)
		decide(p, ret);
}

static int move_ended(struct policy *p, const struct policy_move *m, struct policy_actions *ret)
{
	int r = move_done(p, m);

	if (r == 0 && m->ok) {
		go_on_expelling(p, ret);
		decide_moved(p, ret);
	}
	return r != -EINVAL && task_move_done(p, m) == 0 ? 0 : r;
}

static int dispatch_home(struct policy *p, const struct policy_event *ev, struct policy_actions *ret)
{
	int r;

	switch (ev->type) {
	case POLICY_EV_TASK:
		r = task_update(p, &ev->task);
		if (r == 0 && ev->task.flags & POLICY_TASK_COUNTED)
			locality_counted(p, &ev->task, ret);
		return r;
	case POLICY_EV_JOB:
		return job_register(p, &ev->job);
	case POLICY_EV_MEMORY:
		p->plan.memory.total = MIN(ev->memory.total, BYTES_MAX);
		p->plan.memory.free = MIN(ev->memory.free, p->plan.memory.total);
		return 0;
	case POLICY_EV_PLAN:
		p->plan.has_missing_nodes = ev->plan.has_missing_nodes;
		plan(p, MIN(ev->plan.polling_ns, BYTES_MAX), ret);
		return 0;
	case POLICY_EV_RESERVE:
		return grant_request(p, &ev->reservation, ret);
	case POLICY_EV_RESERVED:
		return queue_answered(p, &ev->reservation, ret);
	case POLICY_EV_RETURN:
		return relief_return(p, &ev->ret, ret);
	case POLICY_EV_GROUP:
		return recalls_note_group(p, &ev->group, ret);
	case POLICY_EV_READS:
		return locality_note(p, &ev->reads);
	case POLICY_EV_PROGRAM:
		return program_load(p, &ev->program);
	case POLICY_EV_MOVE_TIME:
		if (!name_ok(ev->move_time.name, sizeof(ev->move_time.name)))
			return -EINVAL;
		return price_note_move(p, ev->move_time.name, ev->move_time.us, ev->move_time.bytes);
	case POLICY_EV_CHECKPOINT:
		return checkpoints_note(p, ev->checkpoint.pid, ev->checkpoint.is_wanted);
	default:
		return -EINVAL;
	}
}

static int dispatch(struct policy *p, const struct policy_event *ev, struct policy_actions *ret)
{
	int r;

	switch (ev->type) {
	case POLICY_EV_CONFIG:
		return configure(p, &ev->config);
	case POLICY_EV_SAMPLE:
		load_sample(p, &ev->sample);
		return 0;
	case POLICY_EV_PROCESS:
		return proc_update(p, &ev->process);
	case POLICY_EV_PROCESS_GONE:
		return process_ended(p, &ev->id, ret);
	case POLICY_EV_ENTRY:
		return heard(p, &ev->entry, ev->direct, ret);
	case POLICY_EV_TICK:
		return tick(p, ret);
	case POLICY_EV_MOVE_STARTED:
		return move_started(p, &ev->move);
	case POLICY_EV_MOVE_DONE:
		return move_ended(p, &ev->move, ret);
	case POLICY_EV_GUEST_OFFER:
		return admit_offer(p, &ev->offer, ret);
	case POLICY_EV_GUEST_DONE:
		return admit_done(p, ev->guest.mig, ev->guest.ok, ret);
	case POLICY_EV_ADMIN:
		r = admin(p, ev->admin.op, &ev->admin.id);
		if (r == 0 && ev->admin.op == POLICY_ADMIN_EXPEL)
			go_on_expelling(p, ret);
		return r;
	case POLICY_EV_PEER_FAILED:
	case POLICY_EV_PEER_LEFT:
		if (!name_ok(ev->peer.name, sizeof(ev->peer.name)))
			return -EINVAL;
		return node_failed(p, ev->peer.name, ev->type == POLICY_EV_PEER_LEFT, ret);
	case POLICY_EV_PLACE:
		place(p, ev, ret);
		return 0;
	case POLICY_EV_HELD:
		p->mem_held_next = ev->held < p->self.mem_total ? ev->held : p->self.mem_total;
		return 0;
	case POLICY_EV_SPEED:
		if (!name_ok(ev->speed.name, sizeof(ev->speed.name)) || !ev->speed.mib)
			return -EINVAL;
		return node_speed(p, ev->speed.name, ev->speed.mib);
	case POLICY_EV_TRIP:
		return name_ok(ev->trip.name, sizeof(ev->trip.name)) ? node_trip(p, ev->trip.name, ev->trip.us)
								     : -EINVAL;
	case POLICY_EV_FLOW:
		return proc_flow(p, &ev->flow.id, ev->flow.kib);
	case POLICY_EV_MISFIT:
	case POLICY_EV_BARRED:
		if (id_ok(&ev->misfit.id) < 0 || !name_ok(ev->misfit.name, sizeof(ev->misfit.name)))
			return -EINVAL;
		return proc_note_misfit(p, &ev->misfit.id, node_find(p, ev->misfit.name), ev->type == POLICY_EV_BARRED);
	case POLICY_EV_LEAVE:
		return leave(p);
	case POLICY_EV_GUEST:
		return host_note_guest(p, &ev->resident);
	case POLICY_EV_SHORTAGE:
		host_relieve(p, &ev->host, ret);
		return 0;
	default:
		return dispatch_home(p, ev, ret);
	}
}

int policy_step(struct policy *p, const struct policy_event *ev, struct policy_actions *ret)
{
	int r;

	ret->n = 0;
	ret->n_window = 0;
	ret->n_asked = 0;
	if (ev->now_ns > p->now && ev->now_ns <= INT64_MAX)
		p->now = ev->now_ns;
	r = dispatch(p, ev, ret);
	if (r < 0)
		ret->n = 0;
	return r;
}

uint64_t policy_deadline(const struct policy *p)
{
	return p->next_gossip;
}

const struct policy_node *policy_self(const struct policy *p)
{
	return &p->self;
}

const struct policy_params *policy_params(const struct policy *p)
{
	return &p->par;
}

uint64_t policy_tick_ns(const struct policy *p)
{
	uint64_t gap = p->par.gossip_ms * MS, second = 1000 * MS;

	return gap + gap / 2 < second ? gap : second;
}

static void view_slot(const struct policy *p, uint32_t i, struct policy_node_view *ret)
{
	const struct pulse *is = &p->pulse[i];
	const struct hot *h = &p->hot[i];
	uint64_t expected;

	*ret = (struct policy_node_view){.node = &p->node[i], .health = node_health(p, is), .left = is->left};
	ret->age_us = (uint64_t)((int64_t)p->now - is->born_ns) / 1000;
	ret->said_ns = is->born_ns;
	expected = h->export_milli + (uint64_t)h->one_milli * h->out_milli / 1000;
	ret->expected_milli = expected < UINT32_MAX ? (uint32_t)expected : UINT32_MAX;
}

static void view_self(const struct policy *p, struct policy_node_view *ret)
{
	*ret = (struct policy_node_view){.node = &p->self, .health = POLICY_SELF};
	ret->expected_milli = p->self.export_milli;
}

bool policy_node_next(const struct policy *p, unsigned *cursor, struct policy_node_view *ret)
{
	if (*cursor == 0) {
		view_self(p, ret);
		*cursor = 1;
		return true;
	}
	while (*cursor - 1 < p->nodes.high) {
		uint32_t i = (*cursor)++ - 1;

		if (!p->pulse[i].used)
			continue;
		view_slot(p, i, ret);
		return true;
	}
	return false;
}

bool policy_node_find(const struct policy *p, const char *name, struct policy_node_view *ret)
{
	uint32_t slot;

	if (node_is_self(p, name)) {
		view_self(p, ret);
		return true;
	}
	slot = node_find(p, name);
	if (slot == NONE)
		return false;
	view_slot(p, slot, ret);
	return true;
}

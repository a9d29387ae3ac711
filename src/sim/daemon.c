/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node's daemon, around its policy: what it measures once a second, and what it does of what the policy orders.
 * As src/node does: a process counts from its second sample on; SAMPLE, a PROCESS for each, TICK, in this order; the
 * end of a process of the node itself is noticed by the next sample, that of a guest at once. Promise: each node sees
 * its own jobs and what others have sent it, nothing else. Must not: decide.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "internal.h"

#define DAEMON_NODES 1024 /* as src/node/balance/policy.c has them */
#define DAEMON_PROCESSES 32768
#define NODE_BYTES 450 /* of a policy, for each known node; see policy.h */
#define PROCESS_BYTES 260
#define NODES_ROOM (2ULL << 30)
#define PROCESSES_ROOM (1ULL << 30)

/* A daemon knows the round trip of each node that it has a connection to. */
static void tell_trip(struct sim *s, uint32_t node, const char *of)
{
	struct policy_event ev = {
	    .type = POLICY_EV_TRIP, .now_ns = s->now, .trip.us = (uint32_t)number(&s->sc.model.trip_us)};
	struct policy_actions none;

	memcpy(ev.trip.name, of, sizeof(ev.trip.name));
	(void)!policy_step(s->nodes[node].policy, &ev, &none);
}

void step(struct sim *s, uint32_t node, struct policy_event *ev, struct policy_actions *act)
{
	ev->now_ns = s->nodes[node].stepped_ns = s->now;
	/* What the policy refuses (a table that is full, a process it has forgotten) the daemon passes over, too. */
	if (policy_step(s->nodes[node].policy, ev, act) < 0)
		act->n = 0;
	else if (ev->type == POLICY_EV_ENTRY && ev->direct && number(&s->sc.model.trip_us) > 0)
		tell_trip(s, node, ev->entry.name);
	home_schedule(s, node);
}

static uint32_t limit(uint64_t want, uint64_t daemon, uint64_t room, uint32_t bytes, uint32_t n)
{
	uint64_t fits = room / bytes / n, v = want ? want : daemon < fits ? daemon : fits;

	return v < 16 ? 16 : v > 100000 ? 100000 : (uint32_t)v;
}

int daemon_start(struct sim *s, uint32_t node)
{
	struct node *n = &s->nodes[node];
	struct policy_limits lim;
	struct policy_config c = {.params = s->sc.params,
				  .port = n->entry.port,
				  .incarnation = ++n->run,
				  .cpus_milli = n->cpus_milli,
				  .speed = n->speed,
				  .mem_total = n->mem_total,
				  .mem_free = n->mem_total > n->mem_used ? n->mem_total - n->mem_used : 0};
	struct luck l = luck_of(s->seed, 1000000ULL * n->run + node);
	int r;

	s->known = limit((uint64_t)number(&s->sc.model.known), DAEMON_NODES, NODES_ROOM, NODE_BYTES, s->n);
	if (s->known > s->n - 1)
		s->known = s->n - 1;
	s->n_processes = limit((uint64_t)number(&s->sc.model.processes), DAEMON_PROCESSES, PROCESSES_ROOM,
			       PROCESS_BYTES, s->n);
	if (!number(&s->sc.model.processes) && s->n_processes > s->n_jobs + 16)
		s->n_processes = s->n_jobs + 16;
	lim = (struct policy_limits){.nodes = s->known + 2, .processes = s->n_processes};
	c.seed = luck_next(&l);
	memcpy(c.name, n->entry.name, sizeof(c.name));
	memcpy(c.address, n->entry.address, sizeof(c.address));
	memcpy(c.version, n->entry.version, sizeof(c.version));
	r = policy_new(&lim, &c, s->now, &n->policy);
	if (r < 0)
		return r;
	n->round_ns = 0;
	n->sampled_ns = n->last_ns = s->now;
	put(s, s->now + n->phase_ns, (struct event){.type = EV_SECOND, .a = node, .b = n->run});
	return 0;
}

static void introduce(struct sim *s, uint32_t to, uint32_t whom)
{
	struct policy_event ev = {.type = POLICY_EV_ENTRY, .direct = true};

	if (!knows(s, to, whom))
		return;
	ev.entry = *policy_self(s->nodes[whom].policy);
	step(s, to, &ev, &s->spare);
}

void daemons_meet(struct sim *s)
{
	uint32_t i, k, half = s->known / 2 + 1;

	for (i = 0; i < s->n; i++)
		for (k = 1; s->nodes[i].up && k <= half && 2 * k <= s->n; k++) {
			uint32_t after = (i + k) % s->n;

			if (!s->nodes[after].up)
				continue;
			introduce(s, i, after);
			if (2 * k != s->n || i < after)
				introduce(s, after, i);
		}
}

/* As godwit join: one node lets it in, gives it its window, and tells the others by gossip. */
void daemon_join(struct sim *s, uint32_t node)
{
	const struct policy_node *window[POLICY_WINDOW_MAX];
	uint32_t k, host = node;
	unsigned n, i;

	for (k = 1; k < s->n; k++) {
		host = (node + k) % s->n;
		if (s->nodes[host].up && s->nodes[host].policy && knows(s, node, host))
			break;
	}
	if (k == s->n)
		return;
	introduce(s, host, node);
	introduce(s, node, host);
	n = policy_window(s->nodes[host].policy, s->now, window, POLICY_WINDOW_MAX);
	for (i = 0; i < n; i++) {
		struct policy_event ev = {.type = POLICY_EV_ENTRY};
		uint32_t whom = node_of(s, window[i]->name);

		if (whom == NOBODY || !knows(s, node, whom))
			continue;
		ev.entry = *window[i];
		step(s, node, &ev, &s->spare);
	}
}

/* The state directory has the addresses of the other nodes. */
void daemon_restart(struct sim *s, uint32_t node)
{
	struct node *n = &s->nodes[node];

	if (!n->policy)
		return;
	node_advance(s, node);
	policy_free(take_ptr(n->policy));
	if (daemon_start(s, node) < 0) {
		s->error = -ENOMEM;
		return;
	}
	for (uint32_t other = 0; other < s->n; other++) {
		if (other != node && s->nodes[other].policy) {
			introduce(s, node, other);
			introduce(s, other, node);
		}
	}
	home_restart(s, node);
	host_look_at(s, node, s->now);
}

/* ---- once a second ------------------------------------------------------------------------------------------- */

void daemon_guest_gone(struct sim *s, uint32_t node, uint32_t job, uint64_t mig)
{
	step_and_act(s, node, &(struct policy_event){.type = POLICY_EV_PROCESS_GONE, .id = id_of(s, job, node)});
	step_and_act(s, node, &(struct policy_event){.type = POLICY_EV_GUEST_DONE, .guest.mig = mig});
}

void daemon_gone(struct sim *s, uint32_t node, uint32_t job)
{
	struct node *n = &s->nodes[node];

	if (s->jobs[job].home != node && n->policy)
		daemon_guest_gone(s, node, job, s->jobs[job].mig);
	if (s->jobs[job].home != node && s->nodes[s->jobs[job].home].policy)
		home_ended_away(s, job);
	if (s->jobs[job].home != node || !n->policy)
		return;
	if (n->n_gone == n->cap_gone) {
		uint64_t cap = n->cap_gone ? 2 * n->cap_gone : 8, *more = realloc(n->gone, cap * sizeof(*more));

		if (!more) {
			s->error = -ENOMEM;
			return;
		}
		n->gone = more;
		n->cap_gone = cap;
	}
	n->gone[n->n_gone++] = job;
}

void daemon_tell_gone(struct sim *s, uint32_t node)
{
	struct node *n = &s->nodes[node];

	for (uint64_t i = 0; i < n->n_gone; i++) {
		struct policy_event ev = {.type = POLICY_EV_PROCESS_GONE};

		ev.id = id_of(s, (uint32_t)n->gone[i], node);
		step_and_act(s, node, &ev);
	}
	n->n_gone = 0;
}

static void sample(struct sim *s, uint32_t node, double dt)
{
	struct policy_event ev = {.type = POLICY_EV_SAMPLE};
	struct node *n = &s->nodes[node];
	double runnable = 0;
	uint32_t i;

	for (i = 0; i < n->n_jobs; i++)
		if (s->jobs[n->jobs[i]].measured)
			runnable += s->jobs[n->jobs[i]].run_area;
	ev.sample.dt_ns = s->now - n->sampled_ns;
	ev.sample.runnable_milli = (uint32_t)(runnable / dt * 1000 + 0.5);
	ev.sample.mem_free = n->mem_total > n->mem_used ? n->mem_total - n->mem_used : 0;
	step(s, node, &ev, &s->spare);
}

/* As the daemon counts them: of what a job does with files there is a guess by the policy's own formula. */
static uint32_t calls_of(const struct sim *s, const struct job *j, double dt)
{
	const struct policy_io io = {.reads = (uint64_t)(j->files * j->work_area + 0.5)};

	return (uint32_t)((j->calls * j->work_area + (double)policy_trips(&s->sc.params, &io)) / dt + 0.5);
}

static void measure(struct sim *s, uint32_t node, uint32_t job, double dt)
{
	struct policy_event ev = {.type = POLICY_EV_PROCESS};
	struct job *j = &s->jobs[job];
	struct policy_process *p = &ev.process;

	if (j->state == JOB_RUNS && j->home != node) {
		p->id = id_of(s, job, node);
		p->flags = POLICY_PROC_FAMILY | POLICY_PROC_CHOSEN | (j->asking ? POLICY_PROC_BUSY : 0) |
			   (s->how->moves ? 0 : POLICY_PROC_PINNED);
		p->cpu_milli = (uint32_t)(j->cpu_area / dt * 1000 + 0.5);
		p->demand_milli = (uint32_t)(j->run_area / dt * 1000 + 0.5);
		p->cpu_age_us = (uint64_t)(j->cpu_s * 1e6);
		p->rss = j->rss;
		p->arrived_ns = j->came_ns;
		p->calls = calls_of(s, j, dt);
		step(s, node, &ev, &s->spare);
	}
	j->measured = true;
	j->run_area = j->cpu_area = j->work_area = 0;
}

static void moved_not(struct sim *s, uint32_t node, const struct policy_action *a)
{
	struct policy_event ev = {.type = POLICY_EV_MOVE_DONE};

	ev.move.id = a->move.id;
	memcpy(ev.move.to, a->move.to, sizeof(ev.move.to));
	s->tally.failed++;
	step(s, node, &ev, &s->spare);
}

static void do_move(struct sim *s, uint32_t node, const struct policy_action *a)
{
	uint32_t job = (uint32_t)a->move.id.pid - 1, to = a->move.home ? s->jobs[job].home : node_of(s, a->move.to);
	struct job *j = &s->jobs[job];
	bool is_thawed = j->state == JOB_ON_DISK && a->move.motive == POLICY_THAW;
	bool may_move = (j->state == JOB_RUNS || is_thawed) && !j->asking && (j->node == node || j->home == node);

	if (may_move && home_uses_disk(s, job, a))
		return;
	if (may_move && a->move.home && a->move.motive == POLICY_MEMORY)
		to = home_find_place(s, job, POLICY_RETURN_ELSEWHERE);
	j->is_known_confined |= j->is_confined && to == NOBODY;
	if (may_move && to != NOBODY && (to != j->node || is_thawed))
		order_move(s, job, node, to, a);
	else
		moved_not(s, node, a);
}

static void tell_or_ask(struct sim *s, uint32_t node, uint32_t to, const struct policy_actions *act, unsigned ask)
{
	const struct policy_node *question[2] = {act->window[0], ask ? act->asked[ask - 1] : nullptr};

	if (ask)
		gossip_to(s, node, to, question, 2, true);
	else
		gossip_to(s, node, to, act->window, act->n_window, false);
}

void step_and_act(struct sim *s, uint32_t node, struct policy_event *ev)
{
	/* The compiler would clear these 12 kB for each event. */
	struct policy_actions act __attribute__((uninitialized));
	uint32_t to;
	unsigned i;

	step(s, node, ev, &act);
	if (ev->type == POLICY_EV_TICK)
		notices_take(s, node, &act);
	/* the window belongs to the policy until its next step: gossip first, as the daemon does */
	for (i = 0; i < act.n; i++)
		if (act.a[i].type == POLICY_DO_GOSSIP && (to = node_of(s, act.a[i].node.name)) != NOBODY)
			tell_or_ask(s, node, to, &act, act.a[i].node.ask);
	for (i = 0; i < act.n; i++) {
		if (act.a[i].type == POLICY_DO_MOVE)
			do_move(s, node, &act.a[i]);
		else
			home_act(s, node, &act.a[i]);
	}
}

/* Those that the policy wants before the next second's. */
static void ticks_between(struct sim *s, uint32_t node, uint32_t run)
{
	uint64_t gap = policy_tick_ns(s->nodes[node].policy), t;

	for (t = gap; t + gap / 2 < SECOND; t += gap)
		put(s, s->now + t, (struct event){.type = EV_TICK, .a = node, .b = run});
}

void on_second(struct sim *s, uint32_t node, uint32_t run)
{
	struct policy_event ev = {.type = POLICY_EV_TICK};
	struct node *n = &s->nodes[node];
	double dt = (double)(s->now - n->sampled_ns) * 1e-9;
	uint32_t i;

	if (!n->up || n->run != run)
		return;
	n->awake_ns = s->now + SECOND + stall(s, node);
	put(s, n->awake_ns, (struct event){.type = EV_SECOND, .a = node, .b = run});
	if (dt <= 0)
		return;
	node_advance(s, node);
	daemon_tell_gone(s, node);
	sample(s, node, dt);
	home_second(s, node, dt);
	host_second(s, node);
	for (i = 0; i < n->n_jobs; i++)
		measure(s, node, n->jobs[i], dt);
	n->sampled_ns = s->now;
	step_and_act(s, node, &ev);
	ticks_between(s, node, run);
}

void on_tick(struct sim *s, uint32_t node, uint32_t run)
{
	struct policy_event ev = {.type = POLICY_EV_TICK};
	struct node *n = &s->nodes[node];

	if (!n->up || n->run != run)
		return;
	step_and_act(s, node, &ev);
}

void on_silent(struct sim *s, uint32_t from, uint32_t about)
{
	struct policy_event ev = {.type = POLICY_EV_PEER_FAILED};

	if (!s->nodes[from].up || s->nodes[about].up)
		return;
	memcpy(ev.peer.name, s->nodes[about].entry.name, sizeof(ev.peer.name));
	step(s, from, &ev, &s->spare);
	notices_take(s, from, &s->spare);
}

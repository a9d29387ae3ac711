/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See policy.h.
 * Promise: every action is carried out by the loop, once the handler that reported the event has returned, or its
 * failure is reported as an event. Must not: decide.
 */
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "base/log.h"
#include "node/cluster/absent.h"
#include "node/host/admission.h"
#include "node/core/config.h"
#include "node/host/guest_memory.h"
#include "node/process/helpers.h"
#include "node/host/move_requests.h"
#include "node/move/moves.h"
#include "node/core/node.h"
#include "node/cluster/peers.h"
#include "policy.h"
#include "node/process/processes.h"
#include "node/cluster/reach.h"
#include "node/core/record.h"
#include "node/move/safety.h"
#include "orders.h"
#include "programs.h"
#include "reservations.h"
#include "rounds.h"
#include "start_queue.h"
#include "node/cluster/state.h"
#include "node/core/planner.h"
#include "node/process/sample.h"

#define POLICY_NODES 1024 /* The planner knows so many at a time, and takes its memory at the start. */
#define POLICY_PROCESSES 32768
#define ON_TRIAL_NS (2 * NSEC_PER_SEC) /* For so long, the figures of a new guest do not wait for the next sample. */

static void run_actions(void *arg);

int policy_open(struct node *n, struct err *e)
{
	struct policy_limits limits = {.nodes = POLICY_NODES, .processes = POLICY_PROCESSES};
	uint64_t now = clock_mono_ns();
	struct policy_config c;
	int r;

	programs_save(n);
	policy_free(take_ptr(n->policy));
	buf_clear(&n->actions);
	loop_after_each(n->loop, run_actions, n);
	measure_config(n, &c);
	r = policy_new(&limits, &c, now, &n->policy);
	if (r < 0)
		return err_set(e, r, "the policy could not be set up");
	record_start(n, &limits, &c, now);
	n->closed = n->kept = false;
	admission_tell(n);
	programs_load(n);
	families_tell_planner(n);
	return 0;
}

/* ---- actions --------------------------------------------------------------------------------------------- */

static void do_move(struct node *n, const struct policy_action *a)
{
	bool pays = a->move.motive == POLICY_BALANCE || a->move.motive == POLICY_GO_HOME;
	struct policy_move failed = {.id = a->move.id, .reason = REASON_NO_SUCH_PROCESS};
	unsigned reason = a->move.motive == POLICY_EXPEL ? REASON_LEAVING : REASON_EVICTED;
	struct helper *h;

	if (!a->move.id.home[0] || !strcmp(a->move.id.home, n->name)) {
		orders_move(n, a);
		return;
	}
	h = helper_find_agent(n, a->move.id.home, a->move.id.pid);
	if (!h) {
		(void)snprintf(failed.to, sizeof(failed.to), "%s", a->move.to);
		policy_move_done(n, &failed);
		return;
	}
	if (a->move.motive == POLICY_MEMORY)
		log_info("guest %lld (%s) of %s is sent %s: this node soon has too little memory", (long long)h->pid,
			 h->comm, h->home, a->move.home ? "home" : a->move.to);
	move_request_home(n, h, a->move.home ? "home" : a->move.to, pays ? REASON_BALANCED : reason);
}

static void do_action(struct node *n, const struct policy_action *a)
{
	struct peer *p;

	switch (a->type) {
	case POLICY_DO_MOVE:
		do_move(n, a);
		break;
	case POLICY_DO_START:
		start_queue_start(n, (pid_t)a->job.pid);
		break;
	case POLICY_DO_REFUSE:
		start_queue_refuse(n, a);
		break;
	case POLICY_DO_RESERVE:
		reservations_send(n, &a->reservation);
		break;
	case POLICY_DO_PAUSE:
		orders_pause(n, a);
		break;
	case POLICY_DO_RELEASE:
		orders_release(n, a);
		break;
	case POLICY_DO_EVICT:
		guest_memory_evict(n, a);
		break;
	case POLICY_DO_CHECKPOINT:
		safety_give_turn(n, (pid_t)a->job.pid);
		break;
	case POLICY_DO_NODE_ALIVE:
		p = peer_get(n, a->node.name, a->node.address, a->node.port);
		log_line(p && reach_none(p) ? LOG_DEBUG_ : LOG_INFO_, "node %s is there", a->node.name);
		if (p)
			p->not_before_ns = 0; /* Other nodes hear of it, so it is worth trying. */
		state_save_peers(n);
		break;
	case POLICY_DO_NODE_SUSPECT:
		log_debug("node %s has not been heard of for a while", a->node.name);
		break;
	case POLICY_DO_NODE_DEAD:
		p = peer_find(n, a->node.name);
		log_line(p && p->failures > 1 ? LOG_DEBUG_ : LOG_INFO_, "node %s is not heard of any more",
			 a->node.name);
		break;
	case POLICY_DO_NODE_FORGOTTEN:
		p = peer_find(n, a->node.name);
		absent_note(n, a->node.name, a->node.address, a->node.port);
		if (p)
			peer_drop(p);
		state_save_peers(n);
		break;
	case POLICY_DO_EXPELLED:
		n->expelling = false;
		n->hooks->guests_expelled(n);
		break;
	default:
		break;
	}
}

/* The loop calls this after each event. Carrying out an action may queue further ones. */
static void run_actions(void *arg)
{
	struct node *n = arg;
	struct policy_action a;

	while (n->actions.len) {
		assert(n->actions.len >= sizeof(a));
		memcpy(&a, buf_head(&n->actions), sizeof(a));
		buf_consume(&n->actions, sizeof(a));
		do_action(n, &a);
	}
	rounds_schedule(n);
}

/* ---- once a second ------------------------------------------------------------------------------------------- */

static void guest_event(struct node *n, struct helper *h)
{
	struct policy_event ev = {.type = POLICY_EV_PROCESS, .now_ns = clock_mono_ns()};

	(void)snprintf(ev.process.id.home, sizeof(ev.process.id.home), "%s", h->home);
	ev.process.id.pid = h->pid;
	ev.process.flags = POLICY_PROC_FAMILY | policy_treat_flag(h->treat) | (h->chosen ? POLICY_PROC_CHOSEN : 0) |
			   (h->evicting || guest_memory_relieves(h) ? POLICY_PROC_BUSY : 0);
	ev.process.cpu_milli = h->cpu_milli;
	ev.process.demand_milli = h->demand_milli > h->cpu_milli ? h->demand_milli : h->cpu_milli;
	ev.process.cpu_age_us = h->cpu_us;
	ev.process.rss = h->rss;
	ev.process.arrived_ns = h->arrived_ns;
	ev.process.calls = policy_calls_counted(policy_params(n->policy), h->calls_per_s, h->call_us);
	(void)policy_event(n, &ev, nullptr);
}

/* Works out each guest's demand. An agent reports the CPU time that its guest has got, but only /proc shows its wait
 * for a CPU. A guest that spins would be runnable at home meanwhile, and will be here once its message has come.
 * Returns the load of that spinning. */
static uint32_t guest_demands(struct node *n)
{
	const struct sample_proc *p;
	uint32_t spinning = 0;
	struct helper *h;
	size_t i;

	for (h = n->helpers; h; h = h->next) {
		h->demand_milli = h->left_ns ? 0 : h->spin_milli;
		spinning += h->demand_milli;
	}
	for (i = 0; i < n->sampler->n_procs; i++) {
		p = &n->sampler->procs[i];
		h = p->load_milli && !p->godwit && !p->kernel ? helper_find_guest(n, p->pid, p->ppid) : nullptr;
		if (h)
			h->demand_milli += p->load_milli;
	}
	return spinning;
}

void policy_tell_crowding(struct helper *h)
{
	struct node *n = h->node;
	struct wire_helper_crowding m = {.others = policy_wait_factor(n->policy, h->home)};

	if (m.others != h->crowding && helper_send(h, NODE_FRAME(n, helper_crowding, &m), -1) == 0)
		h->crowding = m.others;
}

/* Ticks the planner: each second, and between two seconds if it wants that. */
static void on_tick(void *arg)
{
	struct node *n = arg;
	struct policy_event ev = {.type = POLICY_EV_TICK, .now_ns = clock_mono_ns()};
	uint64_t gap = policy_tick_ns(n->policy);

	loop_remove(take_ptr(n->tick));
	if (gap < NSEC_PER_SEC)
		n->tick = loop_add_timer(n->loop, ev.now_ns + gap, on_tick, n);
	(void)policy_event(n, &ev, nullptr);
	run_actions(n); /* The planner's orders come before anything else in this second starts a move. */
}

void policy_guest_figures(struct helper *h)
{
	struct node *n = h->node;
	struct policy_event ev = {.type = POLICY_EV_TICK, .now_ns = clock_mono_ns()};
	bool is_on_trial = h->chosen && !h->left_ns && !h->evicting && ev.now_ns <= h->arrived_ns + ON_TRIAL_NS;
	uint64_t calls_us;

	if (!n->policy || !is_on_trial)
		return;
	calls_us = (uint64_t)h->calls_per_s * MAX(h->call_us, policy_params(n->policy)->call_us);
	if (calls_us < h->cpu_milli * 1000ULL)
		return;
	guest_event(n, h);
	(void)policy_event(n, &ev, nullptr);
}

/* Reports TCP's shortest round trip to each peer, which no busy processor has lengthened. */
static void trip_events(struct node *n)
{
	uint64_t own_us = policy_params(n->policy)->call_us;

	for (const struct peer *p = n->peers; p && own_us; p = p->next) {
		struct policy_event ev = {.type = POLICY_EV_TRIP, .now_ns = clock_mono_ns()};

		ev.trip.us = (uint32_t)MIN(peer_trip_ns(p) / NSEC_PER_USEC, UINT32_MAX);
		(void)snprintf(ev.trip.name, sizeof(ev.trip.name), "%s", p->name);
		if (ev.trip.us && own_us + ev.trip.us != policy_call_us(n->policy, p->name))
			(void)policy_event(n, &ev, nullptr);
	}
}

/* The memory that a process has left behind follows it by post-copy. What takes longer than on the slowest line will
 * stay. */
static uint64_t still_held(uint64_t bytes, uint64_t left_ns)
{
	return bytes > (clock_mono_ns() - left_ns) / NSEC_PER_MSEC * MOVE_LEAST_BYTES_PER_MS ? bytes : 0;
}

static void add_deputy(struct node *n, struct tracked *t, void *sum)
{
	const struct sample_proc *p = t->host[0] && !t->move ? sampler_find(n->sampler, t->pid) : nullptr;

	/* A deputy also keeps pages of mapped files, which will not be freed. */
	if (p && still_held(p->rss, t->arrived_ns))
		*(uint64_t *)sum += still_held(sample_status_bytes(t->pid, "RssAnon"), t->arrived_ns);
}

static void held_event(struct node *n)
{
	struct policy_event ev = {.type = POLICY_EV_HELD, .now_ns = clock_mono_ns()};

	tracked_each(n, add_deputy, &ev.held);
	for (const struct helper *h = n->helpers; h; h = h->next)
		ev.held += h->left_ns ? still_held(h->rss, h->left_ns) : 0;
	if (ev.held)
		(void)policy_event(n, &ev, nullptr);
}

void policy_second(struct node *n, uint64_t dt_ns)
{
	struct policy_event ev = {.type = POLICY_EV_SAMPLE, .now_ns = clock_mono_ns()};
	struct helper *h;

	ev.sample.runnable_milli = n->sampler->load_milli + guest_demands(n);
	move_requests_expire(n);
	held_event(n);
	trip_events(n);

	ev.sample.dt_ns = dt_ns;
	ev.sample.mem_free = helpers_free_memory(n, UINT64_MAX);
	ev.sample.stalled_milli = n->sampler->stalled_milli;
	ev.sample.faults = n->sampler->faults;
	(void)policy_event(n, &ev, nullptr);
	measure_second(n);
	for (h = n->helpers; h; h = h->next) {
		if (helper_has_guest(h) && !h->left_ns) {
			guest_event(n, h);
			policy_tell_crowding(h);
		}
	}
	rounds_plan(n, 0);
	on_tick(n);
}

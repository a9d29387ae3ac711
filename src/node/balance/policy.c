/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's side of src/policy: what is measured goes in as events, what is decided comes out as actions.
 * Promise: every action is carried out, by the loop when the handler that has told of the event has returned, or its
 * failure given back as an event. Must not: decide.
 */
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
#include "node/move/helpers.h"
#include "node/cluster/members.h"
#include "node/api/methods.h"
#include "node/move/move_requests.h"
#include "node/move/moves.h"
#include "node/core/node.h"
#include "node/cluster/peers.h"
#include "policy.h"
#include "node/process/processes.h"
#include "node/core/random.h"
#include "node/cluster/reach.h"
#include "record.h"
#include "node/move/safety.h"
#include "orders.h"
#include "programs.h"
#include "reservations.h"
#include "rounds.h"
#include "start_queue.h"
#include "node/core/state.h"

#define POLICY_NODES 1024 /* known at a time; the policy takes its memory at the start */
#define POLICY_PROCESSES 32768
#define ON_TRIAL_NS (2 * NSEC_PER_SEC) /* so long, the figures of a new guest do not wait for the next sample */

static void text_copy(char *dst, size_t cap, const char *src)
{
	(void)snprintf(dst, cap, "%s", src);
}

static uint32_t own_speed(const struct node *n)
{
	return n->settings.node_speed ? n->settings.node_speed : n->speed ? n->speed : POLICY_SPEED_STANDARD;
}

static void config_fill(const struct node *n, struct policy_config *c)
{
	*c = (struct policy_config){.port = n->port,
				    .incarnation = n->incarnation,
				    .seed = random_id(),
				    .cpus_milli = n->sampler.capacity_milli ? n->sampler.capacity_milli : 1000,
				    .logical_milli = n->sampler.cpus_milli,
				    .speed = own_speed(n),
				    .mem_total = n->sampler.mem_total,
				    .mem_free = n->sampler.mem_free};
	c->params = n->settings.policy;
	text_copy(c->name, sizeof(c->name), n->name);
	text_copy(c->address, sizeof(c->address), n->address);
	text_copy(c->version, sizeof(c->version), GODWIT_VERSION);
}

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
	config_fill(n, &c);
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

void policy_reconfigure(struct node *n)
{
	struct policy_event ev = {.type = POLICY_EV_CONFIG, .now_ns = clock_mono_ns()};

	config_fill(n, &ev.config);
	(void)policy_event(n, &ev, nullptr);
}

enum machine_kind policy_kind_of(const struct policy_node *node)
{
	return node->state & POLICY_FOREIGN ? WIRE_STATE_KIND(node->state) : MACHINE_KIND;
}

void policy_to_wire(const struct policy_node *from, struct wire_node_entry *to)
{
	*to = (struct wire_node_entry){.port = from->port,
				       .incarnation = from->incarnation,
				       .seq = from->seq,
				       .age_us = from->age_us,
				       .state = (from->state & ~(uint32_t)(POLICY_CUT | POLICY_FOREIGN)) |
						policy_kind_of(from) << WIRE_STATE_KIND_SHIFT,
				       .cpus_milli = from->cpus_milli,
				       .logical_milli = from->logical_milli,
				       .speed = from->speed,
				       .load_milli = from->load_milli,
				       .export_milli = from->export_milli,
				       .mem_total = from->mem_total,
				       .mem_free = from->mem_free,
				       .guests = from->guests,
				       .name = wire_str(from->name),
				       .address = wire_str(from->address),
				       .version = wire_str(from->version)};
}

void policy_entry(struct node *n, const struct wire_node_entry *e, const char *from)
{
	struct policy_event ev = {.type = POLICY_EV_ENTRY, .now_ns = clock_mono_ns()};
	struct policy_node_view v;
	const struct peer *p;

	ev.entry = (struct policy_node){.port = e->port,
					.incarnation = e->incarnation,
					.seq = e->seq,
					.age_us = e->age_us,
					.state = e->state & ~(uint32_t)(POLICY_CUT | POLICY_FOREIGN),
					.cpus_milli = e->cpus_milli,
					.logical_milli = e->logical_milli,
					.speed = e->speed,
					.load_milli = e->load_milli,
					.export_milli = e->export_milli,
					.mem_total = e->mem_total,
					.mem_free = e->mem_free,
					.guests = e->guests};
	wire_str_copy(ev.entry.name, sizeof(ev.entry.name), e->name);
	wire_str_copy(ev.entry.address, sizeof(ev.entry.address), e->address);
	wire_str_copy(ev.entry.version, sizeof(ev.entry.version), e->version);
	ev.direct = from && !strcmp(ev.entry.name, from);
	p = peer_find(n, ev.entry.name);
	if (p && reach_none(p))
		ev.entry.state |= POLICY_CUT;
	if (WIRE_STATE_KIND(e->state) != MACHINE_KIND)
		ev.entry.state |= POLICY_FOREIGN;
	if (config_name_ok(ev.entry.name) && !members_removed(n, ev.entry.name))
		(void)policy_event(n, &ev, nullptr);
	/* Its connection may lead to where it was. */
	if (peer_find(n, ev.entry.name) && policy_node_find(n->policy, ev.entry.name, &v))
		(void)peer_get(n, ev.entry.name, v.node->address, v.node->port);
}

void policy_process_id(const struct node *n, const struct tracked *t, struct policy_id *ret)
{
	*ret = (struct policy_id){.pid = t->pid, .start_time = t->start_time};
}

void policy_process_gone(struct tracked *t)
{
	struct policy_event ev = {.type = POLICY_EV_PROCESS_GONE, .now_ns = clock_mono_ns()};

	policy_process_id(t->node, t, &ev.id);
	(void)policy_event(t->node, &ev, nullptr);
}

int policy_register(struct tracked *t, enum policy_wait wait)
{
	struct policy_event ev = {.type = POLICY_EV_JOB, .now_ns = clock_mono_ns(), .job = t->request};

	ev.job.pid = t->pid;
	ev.job.start_time = t->start_time;
	ev.job.uid = t->ruid;
	ev.job.wait = wait;
	return policy_event(t->node, &ev, nullptr);
}

unsigned policy_reason_number(unsigned why)
{
	const struct policy_why_info *info = policy_why_info(why);
	unsigned i;

	for (i = 0; info && i < 256; i++) /* the table is short and the question rare */
		if (reason_exists(i) && !strcmp(reason_name(i), info->reason))
			return i;
	return REASON_NONE;
}

/* ---- actions --------------------------------------------------------------------------------------------- */

static void do_gossip(struct node *n, const struct policy_action *a, const struct policy_actions *all)
{
	struct peer *p = peer_get(n, a->node.name, a->node.address, a->node.port);
	struct wire_peer_gossip m = {.reply = a->node.ask > 0};
	unsigned k = m.reply ? 1 : all->n_window, i;
	struct wire_node_entry *entries;

	if (!p || !n->keys)
		return;
	entries = calloc(k + 1, sizeof(*entries));
	if (!entries)
		return;
	for (i = 0; i < k; i++)
		policy_to_wire(all->window[i], &entries[i]);
	if (m.reply)
		policy_to_wire(all->asked[a->node.ask - 1], &entries[k++]);
	m.entries = (struct wire_list){.items = entries, .count = k};
	(void)!peer_send(p, NODE_FRAME(n, peer_gossip, &m),
			 nullptr); /* a node that cannot be reached becomes known by its connection's failure */
	free(entries);
}

bool policy_means_misfit(unsigned reason)
{
	return reason == REASON_NODE_NO_KERNEL || reason == REASON_NODE_VERSION || reason == REASON_NODE_CPU;
}

/* A target that cannot prepare any guest gives the same reasons, perhaps only for a moment. */
void policy_move_done(struct node *n, const struct policy_move *m)
{
	struct policy_event ev = {.type = POLICY_EV_MOVE_DONE, .now_ns = clock_mono_ns(), .move = *m};
	bool barred = m->reason == REASON_NODE_BLOCKED;

	(void)policy_event(n, &ev, nullptr);
	if (m->ok || m->target_fault || !(barred || policy_means_misfit(m->reason)))
		return;
	ev = (struct policy_event){
	    .type = barred ? POLICY_EV_BARRED : POLICY_EV_MISFIT, .now_ns = ev.now_ns, .misfit.id = m->id};
	text_copy(ev.misfit.name, sizeof(ev.misfit.name), m->to);
	(void)policy_event(n, &ev, nullptr);
}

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
		text_copy(failed.to, sizeof(failed.to), a->move.to);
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
			p->not_before_ns = 0; /* others hear of it: it is worth trying */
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
		leave_check(n);
		break;
	default:
		break;
	}
}

/* The loop: after each event. What an action leads to may add others. */
static void run_actions(void *arg)
{
	struct node *n = arg;
	struct policy_action a;

	while (n->actions.len) {
		memcpy(&a, buf_head(&n->actions), sizeof(a));
		buf_consume(&n->actions, sizeof(a));
		do_action(n, &a);
	}
	rounds_schedule(n);
}

/* What cannot wait: the answer to whoever asks, and gossip, as the window is the policy's until its next step. */
static bool take_at_once(struct node *n, const struct policy_action *a, const struct policy_actions *all,
			 struct policy_verdict *ret)
{
	switch (a->type) {
	case POLICY_DO_GOSSIP:
		do_gossip(n, a, all);
		return true;
	case POLICY_DO_ADMIT:
		if (ret) {
			ret->accept = a->admit.accept;
			ret->why = a->admit.why;
			ret->value = a->admit.value;
			ret->threshold = a->admit.threshold;
		}
		return true;
	case POLICY_DO_PLACE:
		if (ret) {
			text_copy(ret->to, sizeof(ret->to), a->place.to);
			ret->offer_milli = a->place.offer_milli;
		}
		return true;
	default:
		return false;
	}
}

int policy_event(struct node *n, struct policy_event *ev, struct policy_verdict *ret)
{
	struct policy_actions all;
	unsigned i;
	int r;

	if (!n->policy)
		return -ENOENT;
	if (!buf_reserve(&n->actions, sizeof(all.a))) /* none of them may be lost */
		return -ENOMEM;
	r = policy_step(n->policy, ev, &all);
	record_step(n, ev, r, &all);
	for (i = 0; r == 0 && i < all.n; i++)
		if (!take_at_once(n, &all.a[i], &all, ret))
			(void)!buf_append(&n->actions, &all.a[i], sizeof(all.a[i]));
	return r;
}

/* ---- once a second ------------------------------------------------------------------------------------------- */

uint32_t policy_treat_flag(unsigned treat)
{
	return treat == TREAT_CPU     ? POLICY_PROC_CPU
	       : treat == TREAT_IO    ? POLICY_PROC_IO
	       : treat == TREAT_ALONE ? POLICY_PROC_PINNED
				      : 0;
}

static void guest_event(struct node *n, struct helper *h)
{
	struct policy_event ev = {.type = POLICY_EV_PROCESS, .now_ns = clock_mono_ns()};

	text_copy(ev.process.id.home, sizeof(ev.process.id.home), h->home);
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

/* What guests want: an agent reports what its guest has got, but that it waited for a CPU only /proc tells.
 * One that spins would be runnable meanwhile at home, and will be here when its message has come. Returns that load. */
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
	for (i = 0; i < n->sampler.n_procs; i++) {
		p = &n->sampler.procs[i];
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

/* The one of each second, and those that the policy wants between. */
static void on_tick(void *arg)
{
	struct node *n = arg;
	struct policy_event ev = {.type = POLICY_EV_TICK, .now_ns = clock_mono_ns()};
	uint64_t gap = policy_tick_ns(n->policy);

	loop_remove(take_ptr(n->tick));
	if (gap < NSEC_PER_SEC)
		n->tick = loop_add_timer(n->loop, ev.now_ns + gap, on_tick, n);
	(void)policy_event(n, &ev, nullptr);
	run_actions(n); /* before anything else of this second starts a move */
}

void policy_guest_figures(struct helper *h)
{
	struct node *n = h->node;
	struct policy_event ev = {.type = POLICY_EV_TICK, .now_ns = clock_mono_ns()};

	if (!n->policy || !h->chosen || h->left_ns || h->evicting || ev.now_ns > h->arrived_ns + ON_TRIAL_NS ||
	    (uint64_t)h->calls_per_s * MAX(h->call_us, policy_params(n->policy)->call_us) < h->cpu_milli * 1000ULL)
		return;
	guest_event(n, h);
	(void)policy_event(n, &ev, nullptr);
}

/* TCP's shortest round trip, which no busy processor has lengthened. */
static void trip_events(struct node *n)
{
	uint64_t own_us = policy_params(n->policy)->call_us;

	for (const struct peer *p = n->peers; p && own_us; p = p->next) {
		struct policy_event ev = {.type = POLICY_EV_TRIP, .now_ns = clock_mono_ns()};

		ev.trip.us = (uint32_t)MIN(peer_trip_ns(p) / NSEC_PER_USEC, UINT32_MAX);
		text_copy(ev.trip.name, sizeof(ev.trip.name), p->name);
		if (ev.trip.us && own_us + ev.trip.us != policy_call_us(n->policy, p->name))
			(void)policy_event(n, &ev, nullptr);
	}
}

/* What a process has left behind follows it by post-copy. What takes longer than on the slowest line will stay. */
static uint64_t still_held(uint64_t bytes, uint64_t left_ns)
{
	return bytes > (clock_mono_ns() - left_ns) / NSEC_PER_MSEC * MOVE_LEAST_BYTES_PER_MS ? bytes : 0;
}

static void add_deputy(struct node *n, struct tracked *t, void *sum)
{
	const struct sample_proc *p = t->host[0] && !t->move ? sampler_find(&n->sampler, t->pid) : nullptr;

	/* It keeps pages of mapped files, too, which nobody waits for. */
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

	ev.sample.runnable_milli = n->sampler.load_milli + guest_demands(n);
	move_requests_expire(n);
	held_event(n);
	trip_events(n);

	ev.sample.dt_ns = dt_ns;
	ev.sample.mem_free = guest_memory_left(n);
	ev.sample.stalled_milli = n->sampler.stalled_milli;
	ev.sample.faults = n->sampler.faults;
	(void)policy_event(n, &ev, nullptr);
	measure_second(n);
	for (h = n->helpers; h; h = h->next) {
		if (h->greeted && h->kind == HELPER_AGENT && h->arrived_ns && !h->left_ns) {
			guest_event(n, h);
			policy_tell_crowding(h);
		}
	}
	rounds_plan(n, 0);
	on_tick(n);
}

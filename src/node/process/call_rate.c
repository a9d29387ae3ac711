/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How many calls a process of this node would forward if it were away.
 * Promise: guessed a second after it has begun to compute, by the kernel's count of what it reads and writes; measured
 * when it has been away, which then counts for it, and for its program when that is begun again. Must not: wait for the
 * launcher, who alone may read those counts.
 *
 * A second with at most 50 calls, in which calls and computing fill less than idle_percent, does not count. Home
 * subtracts the time in which it has read from a disk for the guest. A process with both files and sockets is judged by
 * the size of its calls, as many programs inherit a socket that they never use.
 */
#include <sys/param.h>
#include "base/clock.h"
#include "call_rate.h"
#include "estimates.h"
#include "node/move/helpers.h"
#include "node/core/launcher.h"
#include "node/core/node.h"
#include "node/balance/placement.h"
#include "processes.h"
#include "start.h"

#define ASKED_MAX 32 /* processes in one question, as LAUNCH_CALLS has it */
#define LEAST_US 10000 /* of CPU time, for a rate */
#define SECOND_LEAST_NS (900 * NSEC_PER_MSEC) /* a host reports about once a second */
#define LAST_LEAST_NS (200 * NSEC_PER_MSEC) /* of the rest of a stay */
#define POLLS_MOST 50 /* calls in a second */
#define SPIN_POLLS 4 /* for each other call; further ones are a spin, unless the host says that they have cost time */
#define TALKS_PART 4 /* who polls in this part of its calls talks to others, and looks up no files */
#define FORGET_MINUTES 6
#define FEW 8 /* calls that make up less than this part of a cost are not its cause: the network or a busy home is */
#define WAITS_NS (120 * NSEC_PER_SEC) /* so long such a cost counts for later runs */
#define RETRY_LEAST_US 6000000 /* of CPU time */

struct question {
	struct wire_process_id of[ASKED_MAX];
	uint32_t n;
};

/* Of a trip from its present or its last host. */
static uint64_t price_us(const struct tracked *t)
{
	return t->call_us ? t->call_us : policy_params(t->node->policy)->call_us;
}

/* Trips in a second of CPU time that take as long again. */
static uint64_t break_even(const struct tracked *t)
{
	return 1000000 / MAX(price_us(t), 1);
}

void away_sums_add(struct away_sums *sums, const struct away_sums *more)
{
	sums->trips += more->trips;
	sums->calls += more->calls;
	sums->bytes += more->bytes;
	sums->cpu_us += more->cpu_us;
	sums->seconds += more->seconds;
}

static uint64_t rate_of(uint64_t trips, uint64_t cpu_us)
{
	return trips * 1000000 / MAX(cpu_us, 1000);
}

static uint64_t growth(uint64_t before, uint64_t now)
{
	return now > before ? now - before : 0;
}

/* The whole stay counts: a burst of calls that has brought it home is over in a moment there. If it is not, the next
 * stay has nothing else. */
static void note_work(struct tracked *t, const struct away_sums *second)
{
	struct away_sums *stay = &t->shepherd->stay;

	away_sums_add(stay, second);
	t->calls_away = rate_of(stay->trips, stay->cpu_us);
	t->bytes_per_s = MIN(rate_of(stay->bytes, stay->cpu_us), rate_of(second->bytes, second->cpu_us));
	t->calls_away_ns = clock_mono_ns();
	t->calls_away_age_us = tracked_age_us(t);
}

/* One that does hardly anything but calls computes little. But one that waits for work, and looks for it now and then,
 * shows nothing of what that work will cost. The host does not time calls that may block, so only their number tells
 * such a one from one that waits for a slow network. */
static bool tells_nothing(const struct tracked *t, const struct away_sums *second, uint64_t calls, uint64_t wall_us)
{
	const struct policy_params *par = policy_params(t->node->policy);
	uint64_t busy_us = second->cpu_us + second->trips * price_us(t);

	return calls * 1000000 <= POLLS_MOST * wall_us && busy_us * 100 < wall_us * par->idle_percent;
}

/* What has children may have their name, and says nothing of them. */
static bool is_placed_task(const struct tracked *t)
{
	return t->balanced && t->placement.last_move && t->family != t->pid && !children_exist(t);
}

static uint64_t calls_without_spins(const struct away_totals *was, const struct away_totals *now)
{
	uint64_t calls = growth(was->calls, now->calls), polls = MIN(growth(was->polls, now->polls), calls);

	return calls - polls + MIN(polls, SPIN_POLLS * (calls - polls));
}

static void note_second(struct tracked *t)
{
	struct helper *h = t->shepherd;
	struct away_totals was = h->noted;
	uint64_t forwarded = calls_without_spins(&was, &h->told);
	/* Kept calls on files are among the forwarded ones already, at that rate. */
	struct away_sums second = {.calls = MAX(forwarded, growth(was.kept, h->told.kept) / SERVED_PER_TRIP),
				   .bytes = growth(was.bytes, h->told.bytes),
				   .cpu_us = growth(was.cpu_us, h->told.cpu_us),
				   .seconds = 1};
	uint64_t lost = price_us(t) ? growth(was.cost_us, h->told.cost_us) / price_us(t) : 0, rate;
	bool talks = growth(was.polls, h->told.polls) * TALKS_PART > growth(was.calls, h->told.calls);
	bool may_be_start = !talks && rate_of(second.calls, second.cpu_us) * FEW > break_even(t);

	h->noted = h->told;
	second.trips = MAX(forwarded, lost);
	if (tells_nothing(t, &second, forwarded, (h->told.ns - was.ns) / NSEC_PER_USEC))
		return;
	rate = rate_of(second.trips, second.cpu_us);
	if (is_placed_task(t))
		estimates_note_sibling(t->node->habits, t->family, t->comm, rate > break_even(t), clock_mono_ns());
	if (rate <= break_even(t))
		start_note_cheap(t, &second);
	if (rate <= break_even(t) || !may_be_start || !start_note_costly(t, &second)) {
		note_work(t, &second);
		if (t->balanced)
			estimates_note_like(t->node->habits, t->family, &t->program, rate > break_even(t),
					    clock_mono_ns());
	}
	away_sums_add(&t->stays, &second);
}

void call_rate_note_away(struct tracked *t, const struct away_totals *now)
{
	struct helper *h = t->shepherd;

	/* Between two reports of its host, the shepherd knows of further calls but of no further CPU time. */
	if (h->told.ns && now->cpu_us == h->told.cpu_us)
		return;
	h->told = *now;
	t->call_us = policy_call_us(t->node->policy, t->host);
	if (!h->noted.ns)
		h->noted = *now;
	if (now->ns - h->noted.ns >= SECOND_LEAST_NS)
		note_second(t);
}

void call_rate_note_end(struct tracked *t)
{
	if (t->shepherd->told.ns - t->shepherd->noted.ns >= LAST_LEAST_NS)
		note_second(t);
}

bool call_rate_of_stays(const struct tracked *t, uint64_t *ret)
{
	struct away_sums start = start_apart(t);

	*ret = rate_of(t->stays.trips - start.trips, t->stays.cpu_us - start.cpu_us);
	return t->stays.seconds > start.seconds;
}

void call_rate_remember(const struct tracked *t)
{
	struct away_sums start = start_apart(t);
	uint64_t trips;
	bool was_away = call_rate_of_stays(t, &trips);

	estimates_note(t->node->habits, &t->program, tracked_age_us(t), was_away ? &trips : NULL);
	if ((t->stays.calls - start.calls) * FEW < t->stays.trips - start.trips)
		estimates_limit_trips(t->node->habits, &t->program, clock_mono_ns() + WAITS_NS);
	start_remember(t);
	if (t->family != t->pid && tracked_age_us(t))
		estimates_note_sibling_end(t->node->habits, t->family, t->comm, tracked_age_us(t));
}

/* A try costs about half a second of CPU time, which is little beside what it has computed since the last one. */
static bool deserves_a_try(const struct tracked *t)
{
	uint64_t then = t->calls_away_age_us;

	return t->calls_away > break_even(t) && tracked_age_us(t) > then + MAX(2 * then, RETRY_LEAST_US);
}

/* It may have changed its ways: half as many are believed for each minute, so that it is tried again in the end. */
uint32_t tracked_calls(const struct tracked *t, uint32_t cpu_milli)
{
	uint64_t minutes = (clock_mono_ns() - t->calls_away_ns) / (60 * NSEC_PER_SEC), calls = t->calls_home, known;

	if (t->calls_away_ns && minutes < FORGET_MINUTES && !deserves_a_try(t))
		calls = t->calls_away >> minutes;
	else if (estimates_trips(t->node->habits, &t->program, tracked_age_us(t), &known))
		calls = known;
	calls = calls * cpu_milli / 1000;
	return calls < UINT32_MAX ? (uint32_t)calls : UINT32_MAX;
}

bool call_rate_cost_more(const struct tracked *t)
{
	uint64_t trips;

	return start_is_remembered(t) ||
	       (estimates_trips(t->node->habits, &t->program, tracked_age_us(t), &trips) && trips > break_even(t));
}

uint64_t call_rate_bytes(const struct policy_io *before, const struct policy_io *now, uint64_t cpu_us)
{
	return rate_of(growth(before->read_bytes, now->read_bytes) + growth(before->written_bytes, now->written_bytes),
		       cpu_us);
}

uint64_t call_rate_since(const struct node *n, const struct policy_io *before, const struct policy_io *now)
{
	struct policy_io io = *now;

	io.reads -= before->reads < now->reads ? before->reads : now->reads;
	io.writes -= before->writes < now->writes ? before->writes : now->writes;
	io.read_bytes -= before->read_bytes < now->read_bytes ? before->read_bytes : now->read_bytes;
	io.written_bytes -= before->written_bytes < now->written_bytes ? before->written_bytes : now->written_bytes;
	return policy_trips(policy_params(n->policy), &io);
}

static uint64_t programs_per_cpu(const struct policy_node *node)
{
	return policy_programs(node->export_milli, node->cpus_milli, node->speed) / MAX(node->cpus_milli, 1000);
}

void call_rate_tell_crowding(struct helper *h)
{
	struct node *n = h->node;
	uint64_t most = programs_per_cpu(policy_self(n->policy));
	struct wire_helper_crowding m;
	struct policy_node_view home;

	if (policy_node_find(n->policy, h->home, &home))
		most = MAX(most, programs_per_cpu(home.node));
	m.others = most > 1 ? (uint32_t)MIN(most - 1, UINT32_MAX) : 1;
	if (m.others != h->crowding && helper_send(h, NODE_FRAME(n, helper_crowding, &m), -1) == 0)
		h->crowding = m.others;
}

static void ask_launcher(struct node *n, struct question *q)
{
	struct wire_launch_calls m = {.processes = {.items = q->of, .count = q->n}};

	if (q->n)
		launcher_tell(n, NODE_FRAME(n, launch_calls, &m));
	q->n = 0;
}

static void gather_process(struct node *n, struct tracked *t, void *arg)
{
	const struct sample_proc *p = sampler_find(&n->sampler, t->pid);
	struct question *q = arg;

	if (t->host[0]) /* what its deputy makes are no calls of its own */
		t->io_cpu_us = t->calls_home = 0;
	if (!p || !p->measured || !t->family || t->host[0] ||
	    p->load_milli < policy_params(n->policy)->idle_percent * 10)
		return;
	t->io_asked_us = p->cpu_us;
	q->of[q->n++] = (struct wire_process_id){.pid = t->pid};
	if (q->n == ASKED_MAX)
		ask_launcher(n, q);
}

void call_rate_ask(struct node *n)
{
	struct question q = {.n = 0};

	tracked_each(n, gather_process, &q);
	ask_launcher(n, &q);
}

void call_rate_ask_one(struct tracked *t)
{
	struct question q = {.of = {{.pid = t->pid}}, .n = 1};

	ask_launcher(t->node, &q);
}

static void note_io(struct node *n, int64_t pid, const struct policy_io *io)
{
	struct tracked *t = tracked_find(n, (pid_t)pid);
	uint64_t cpu_us;

	if (t)
		placement_counted(t, io);
	if (t)
		locality_counted(t, io);
	if (!t || t->host[0] || t->io_asked_us < t->io_cpu_us + LEAST_US)
		return;
	cpu_us = t->io_asked_us - t->io_cpu_us;
	/* One that was away begins anew; of a new one all is known. */
	if (t->io_cpu_us || !t->moves) {
		t->calls_home = call_rate_since(n, &t->io, io) * 1000000 / cpu_us;
		t->bytes_per_s = call_rate_bytes(&t->io, io, cpu_us);
	}
	t->io = *io;
	t->io_cpu_us = t->io_asked_us;
}

void call_rate_told(struct node *n, struct wire_list processes)
{
	struct wire_process_io one;

	while (wire_process_io_next(&processes, &one)) {
		const struct policy_io io = {.reads = one.reads,
					     .writes = one.writes,
					     .read_bytes = one.read_bytes,
					     .written_bytes = one.written_bytes,
					     .reads_others = one.others & 1,
					     .writes_others = one.others & 2,
					     .reads_files = one.others & 4,
					     .writes_files = one.others & 8};

		note_io(n, one.pid, &io);
	}
}

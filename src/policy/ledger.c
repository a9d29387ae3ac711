/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The ledger: the memory and the processors of each node, less what is reserved there. It is the only place where this
 * home works out whether something fits.
 * Promise: each job's reservation is on the node where its largest process runs, or is to run. A host hears of it by a
 * lease, which is renewed while the job lasts. Must not: trust gossip for more than the choice of whom to ask.
 *
 * Every program starts at home. A job whose memory is reserved on a host therefore needs a little at home as well,
 * until it has left.
 */
#include <string.h>
#include "internal.h"

constexpr unsigned MARGIN_PERCENT = 5; /* stays free beyond reserve_percent, so that ushering does not follow a start */
constexpr uint64_t MARGIN_MOST = 1024 * MIB;
constexpr uint64_t TAKEOFF_BYTES = 64 * MIB; /* that a program may get before it has left */
constexpr uint64_t SPARE_LEAST = 16 * MIB; /* A return leaves 1 % free for page tables and the move, */
constexpr uint64_t SPARE_MOST = 256 * MIB; /* within these limits. */
constexpr uint64_t LINGERS_NS = 3000 * MS; /* For so long a node's load may include a job that has ended. */

struct row *ledger_row(const struct policy *p, uint32_t slot)
{
	return &p->plan.row[slot == NONE ? p->lim.nodes : slot];
}

uint64_t ledger_takeoff_bytes(uint64_t bytes)
{
	return MIN(bytes, TAKEOFF_BYTES);
}

/* A job that asks for all hardware threads of a node gets all of its cores. */
int64_t ledger_cpus_of(const struct job *j, const struct row *r)
{
	return j->asked.cpus_milli <= r->threads ? MIN(j->asked.cpus_milli, r->slots) : j->asked.cpus_milli;
}

int64_t ledger_free_cpus(const struct row *r)
{
	return MAX(r->slots - r->foreign, 0) - r->cpus[ACTIVITY_COMPUTES] - r->cpus[ACTIVITY_RESTS] -
	       r->cpus[ACTIVITY_BLOCKED] - r->kept_cpus;
}

/* ---- building it ----------------------------------------------------------------------------------------------- */

static bool takes_guests(const struct policy *p, uint32_t slot)
{
	return p->pulse[slot].used && node_health(p, &p->pulse[slot]) == POLICY_ALIVE &&
	       !(p->hot[slot].state & POLICY_TAKES_NONE);
}

bool ledger_may_send(const struct policy *p, uint32_t slot)
{
	return !(p->self.state & (POLICY_STAY | POLICY_LEAVING)) && takes_guests(p, slot);
}

/* Only the queue reads the rows of hosts. */
static uint32_t host_rows(const struct policy *p)
{
	return p->plan.waiting ? p->nodes.high : 0;
}

static void open_row(const struct policy *p, struct row *r, const struct policy_node *node, uint64_t total,
		     int64_t free)
{
	*r = (struct row){.reserved_lately = r->reserved_lately,
			  .reserved_until_ns = r->reserved_until_ns,
			  .refused_ns = r->refused_ns};
	r->margin = (int64_t)(total / 100 * p->par.reserve_percent + MIN(total / 100 * MARGIN_PERCENT, MARGIN_MOST));
	r->most = (int64_t)total - r->margin;
	r->room = free - r->margin;
	r->slots = MAX((node->cpus_milli + 500LL) / 1000, 1) * 1000;
	r->threads = MAX((node->logical_milli + 500LL) / 1000 * 1000, r->slots);
}

static void open_rows(struct policy *p)
{
	struct planner *plan = &p->plan;

	open_row(p, ledger_row(p, NONE), &p->self, plan->memory.total,
		 (int64_t)plan->memory.free - (int64_t)(admit_promised(p) + plan->granted_bytes));
	ledger_row(p, NONE)->takes = true;
	for (uint32_t i = 0; i < host_rows(p); i++) {
		const struct policy_node *node = &p->node[i];
		bool is_member = p->pulse[i].used && !p->pulse[i].left && !(node->state & POLICY_FOREIGN);

		open_row(p, &plan->row[i], node, is_member ? node->mem_total : 0,
			 (int64_t)node->mem_free - (int64_t)p->hot[i].out_bytes);
		plan->row[i].takes = ledger_may_send(p, i);
	}
}

/* The host's entry includes a reservation that is older than the entry. */
static bool is_in_entry(const struct policy *p, const struct job *j)
{
	return j->lease.host == j->host && j->state != JOB_ASKING &&
	       (int64_t)j->lease.first_ns < p->pulse[j->host].born_ns;
}

void ledger_add(struct policy *p, const struct job *j)
{
	struct row *home = ledger_row(p, NONE), *r = ledger_row(p, j->host);
	enum activity activity = job_activity(p, j);
	struct need need = job_need(p, j);
	int64_t unused = (int64_t)(need.likely - j->bytes), doubt = (int64_t)(need.bytes - need.likely);
	bool is_at_home = j->largest == NONE || task_is_home(&p->plan.task[j->largest]);
	bool lends = activity != ACTIVITY_BLOCKED || j->lends_memory;

	assert(job_has_reservation(j));
	if (r == home || host_rows(p))
		r->cpus[activity] += ledger_cpus_of(j, r);
	if (r != home && host_rows(p)) {
		r->room -= (is_in_entry(p, j) ? 0 : unused) + doubt;
		r->doubt += doubt;
		r->held[activity] += unused;
		r->unused[activity] += lends ? unused : 0;
	}
	if (!j->has_memory_at_home) {
		unused = is_at_home ? (int64_t)ledger_takeoff_bytes(need.likely) - (int64_t)j->home_bytes : 0;
		unused = MAX(unused, 0);
		doubt = 0;
	}
	home->room -= unused + doubt;
	home->doubt += doubt;
	home->held[activity] += unused;
	home->unused[activity] += lends ? unused : 0;
	p->plan.reserved_bytes += (uint64_t)unused;
}

static void add_task(struct policy *p, const struct task *t)
{
	const struct job *j = task_job(p, t);

	if (j && (task_is_home(t) || t->host < host_rows(p)))
		ledger_row(p, t->host)->held[job_activity(p, j)] += (int64_t)t->last.own_bytes;
	if (t->host < host_rows(p))
		ledger_row(p, t->host)->own_guests++;
	ledger_row(p, NONE)->room -= (int64_t)task_return_bytes(p, t);
	p->plan.reserved_bytes += task_return_bytes(p, t);
	if (t->last.host[0] && p->now < t->awaited_until_ns)
		ledger_row(p, NONE)->kept_bytes += (int64_t)t->awaited_bytes;
}

/* The load that reservations do not explain counts in whole processors. */
static void add_foreign_load(const struct policy *p, struct row *r, uint64_t load_milli, int64_t granted_milli)
{
	int64_t reserved = granted_milli;

	for (enum activity a = 0; a < ACTIVITY_STOPPED; a++)
		reserved += r->cpus[a];
	if (reserved >= r->reserved_lately || p->now >= r->reserved_until_ns) {
		r->reserved_lately = reserved;
		r->reserved_until_ns = p->now + LINGERS_NS;
	}
	r->foreign = (MAX((int64_t)load_milli - r->reserved_lately, 0) + 500) / 1000 * 1000 + granted_milli;
}

void ledger_build(struct policy *p)
{
	p->plan.reserved_bytes = 0;
	open_rows(p);
	FOR_EACH_JOB (p, j)
		if (job_has_reservation(j))
			ledger_add(p, j);
	FOR_EACH_TASK (p, t)
		add_task(p, t);
	add_foreign_load(p, ledger_row(p, NONE), p->local_q / SCALE, (int64_t)p->plan.granted_milli);
	for (uint32_t i = 0; i < host_rows(p); i++) {
		const struct policy_node *node = &p->node[i];

		add_foreign_load(p, &p->plan.row[i], policy_programs(node->load_milli, node->cpus_milli, node->speed),
				 0);
	}
	load_publish(p);
}

/* ---- questions ------------------------------------------------------------------------------------------------- */

/* A task that has to come home may use the margins, since the alternative may be its loss. */
int64_t ledger_room_for_return(const struct policy *p, uint64_t own_bytes)
{
	const struct row *home = ledger_row(p, NONE);
	uint64_t spare = MIN(MAX(p->plan.memory.total / 100, SPARE_LEAST), SPARE_MOST);

	return home->room + home->margin + home->doubt + (int64_t)own_bytes - (int64_t)spare;
}

/* The other half of the free memory is for growth. */
uint64_t policy_room_for_copies(uint64_t free_bytes, uint64_t copies)
{
	return free_bytes / 2 - MIN(free_bytes / 2, copies);
}

uint32_t ledger_roomiest(const struct policy *p, uint64_t bytes, uint64_t shunned, uint32_t but)
{
	int64_t most = (int64_t)bytes;
	uint32_t best = NONE;

	for (uint32_t i = 0; i < p->nodes.high && !(p->self.state & POLICY_LEAVING); i++) {
		const struct hot *h = &p->hot[i];
		int64_t room = h->room - (int64_t)h->out_bytes;

		if (takes_guests(p, i) && i != but && !(shunned & slot_bit(i)) && room > most) {
			most = room;
			best = i;
		}
	}
	return best;
}

bool ledger_drives_out(const struct policy *p, const struct job *j)
{
	bool has_started = j->state == JOB_GROWING || j->state == JOB_RUNNING;

	return has_started && j->host != NONE && !j->has_memory_at_home && j->is_short_at_home;
}

/* ---- reservations follow their jobs ---------------------------------------------------------------------------- */

/* A job at home takes over a reservation there as soon as it can. */
static void follow_job(struct policy *p, struct job *j)
{
	const struct task *largest = j->largest == NONE ? nullptr : &p->plan.task[j->largest];
	struct row *home = ledger_row(p, NONE);
	struct need need = job_need(p, j);
	int64_t unused = (int64_t)(need.likely - j->bytes);
	int64_t takeoff = MAX((int64_t)ledger_takeoff_bytes(need.likely) - (int64_t)j->home_bytes, 0);
	bool is_home = !largest || task_is_home(largest);
	bool has_processors = !j->asked.cpus_milli || ledger_free_cpus(home) >= ledger_cpus_of(j, home);

	if (largest && largest->host != NONE) {
		j->host = largest->host;
		j->has_memory_at_home = false;
	}
	if (j->host == NONE)
		return;
	j->is_short_at_home = unused > (int64_t)SMALL_BYTES &&
			      home->room + home->doubt + (is_home ? takeoff : 0) < unused;
	if (!is_home || (largest && (largest->order || largest->last.flags & POLICY_TASK_LEAVING)))
		return;
	if (!j->has_memory_at_home && !j->is_short_at_home) {
		j->has_memory_at_home = true;
		home->room -= unused - takeoff;
	}
	if (j->has_memory_at_home && has_processors) {
		j->host = NONE;
		home->cpus[job_activity(p, j)] += ledger_cpus_of(j, home);
	} else if (j->is_confined && j->state == JOB_GROWING) {
		job_requeue(p, j);
	}
}

/* A job that grows again after it has lent its memory waits until the borrower has given that back. */
static void follow_loan(struct policy *p, struct job *j)
{
	bool is_overbooked = ledger_room_for_return(p, 0) < 0;
	bool has_grown = j->bytes > j->lent_at_bytes + SMALL_BYTES;

	if (is_overbooked && !has_grown)
		return;
	j->lent_at_bytes = 0;
	if (is_overbooked && j->host == NONE && job_unused_bytes(p, j) > SMALL_BYTES)
		job_requeue(p, j);
}

static bool tell_host(struct policy *p, struct job *j, uint32_t slot, uint64_t bytes, uint32_t cpus_milli,
		      struct policy_actions *ret)
{
	struct policy_action *a = p->pulse[slot].used ? action_add(ret, POLICY_DO_RESERVE) : nullptr;

	if (!a)
		return !p->pulse[slot].used;
	a->reservation = (struct policy_reservation){.job = j->asked.pid, .bytes = bytes, .cpus_milli = cpus_milli};
	memcpy(a->reservation.node, p->node[slot].name, sizeof(a->reservation.node));
	return true;
}

/* Stopped jobs give up their processors. Jobs that wait for the queue lend theirs, which queue.c arranges. */
static void renew_lease(struct policy *p, struct job *j, struct policy_actions *ret)
{
	bool is_reserved = job_has_reservation(j) && j->host != NONE, lends = job_activity(p, j) >= ACTIVITY_BLOCKED;
	uint64_t bytes = is_reserved ? job_unused_bytes(p, j) + (j->is_short_at_home ? j->home_bytes : 0) : 0;
	uint32_t cpus_milli = is_reserved && !lends ? j->asked.cpus_milli : 0;
	uint32_t slot = cpus_milli || bytes > SMALL_BYTES ? j->host : NONE;
	bool has_changed, is_stale;

	if (j->lease.host != NONE && j->lease.host != slot && tell_host(p, j, j->lease.host, 0, 0, ret))
		j->lease.host = NONE;
	if (slot == NONE || (j->lease.host != NONE && j->lease.host != slot))
		return;
	has_changed = MAX(bytes, j->lease.bytes) - MIN(bytes, j->lease.bytes) > MAX(bytes / 16, SMALL_BYTES / 2) ||
		      cpus_milli != j->lease.cpus_milli;
	is_stale = p->now >= j->lease.ns + p->par.offer_ms * MS / 3 ||
		   j->lease.incarnation != p->node[slot].incarnation;
	if ((j->lease.host == slot && !has_changed && !is_stale) || !tell_host(p, j, slot, bytes, cpus_milli, ret))
		return;
	j->lease = (struct lease){.host = slot,
				  .bytes = bytes,
				  .cpus_milli = cpus_milli,
				  .first_ns = j->lease.host == slot ? j->lease.first_ns : p->now,
				  .ns = p->now,
				  .incarnation = p->node[slot].incarnation};
}

void ledger_follow_jobs(struct policy *p, struct policy_actions *ret)
{
	FOR_EACH_JOB (p, j) {
		if (j->state == JOB_GROWING || j->state == JOB_RUNNING)
			follow_job(p, j);
		if (j->lent_at_bytes && job_has_reservation(j))
			follow_loan(p, j);
		if (j->state != JOB_ASKING && (j->host != NONE || j->lease.host != NONE))
			renew_lease(p, j, ret);
	}
}

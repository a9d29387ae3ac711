/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides when a job starts, and where its memory and processors are reserved.
 * Promise: users take turns, and each one's jobs start in their order. A job overtakes only if it takes nothing from
 * the first one that waits. No job waits for something that cannot happen. Must not: start a job for a host before that
 * has granted the reservation.
 *
 * A job is hopeless if the end of all jobs that can end would not make room for it. It then borrows the unused
 * reservations of the jobs that cannot. If that is not enough, a job of estimated size starts with what there is, and
 * one of declared size is refused once the cluster is idle.
 */
#include <errno.h>
#include <string.h>
#include "internal.h"

constexpr uint64_t TURN_NS = 60'000 * MS; /* A job waits at most this long for others to leave. */
constexpr uint64_t ANSWER_NS = 5000 * MS; /* of a host that is asked for a reservation */
constexpr uint64_t BARRED_NS = 20'000 * MS; /* Then a host whose settings have excluded a job is asked again. */
constexpr uint64_t HOPELESS_NS = 30'000 * MS;
constexpr uint64_t CLOSED_NS = 300'000 * MS;
constexpr uint64_t HEARD_NS = 10'000 * MS; /* A new daemon has heard of all nodes by then. */

struct pass {
	struct policy_actions *actions;
	bool has_kept_room; /* for the first job that waits */
	unsigned passed;
	const struct job *last_failed; /* A job with the same needs would fail, too. */
	struct need last_need;
};

/* Iterates over home, and then over the hosts that may count for a job. */
#define FOR_EACH_PLACE(p, stays, slot) \
	for (uint32_t slot = NONE; slot == NONE || (!(stays) && slot < (p)->nodes.high); slot++)

static bool may_use(const struct policy *p, const struct job *j, uint32_t slot)
{
	return slot == NONE || (ledger_row(p, slot)->takes && !(shunned_now(p, &j->barred) & slot_bit(slot)));
}

/* ---- what a node has for a job --------------------------------------------------------------------------------- */

static int64_t free_cpus(const struct job *j, const struct row *r)
{
	return ledger_free_cpus(r) + (j->is_awaited ? r->cpus[ACTIVITY_BLOCKED] : 0);
}

static bool has_processors(const struct job *j, const struct row *r)
{
	return !j->asked.cpus_milli || free_cpus(j, r) >= ledger_cpus_of(j, r);
}

/* Returns the bytes that jobs will give back without this job's help. A guess is not worth a wait for one that rests.
 */
static int64_t returnable_bytes(const struct job *j, struct need need, const struct row *r)
{
	return r->held[ACTIVITY_COMPUTES] + (need.source == POLICY_SIZE_GUESSED ? 0 : r->held[ACTIVITY_RESTS]) +
	       (j->is_awaited ? 0 : r->held[ACTIVITY_BLOCKED]);
}

static int64_t lendable_bytes(const struct job *j, const struct row *r)
{
	return r->unused[ACTIVITY_STOPPED] + (j->is_awaited ? r->unused[ACTIVITY_BLOCKED] : 0);
}

static int64_t eventual_bytes(const struct job *j, struct need need, const struct row *r)
{
	return r->room + r->doubt + returnable_bytes(j, need, r);
}

/* Returns the node that would have the most memory after the end of other jobs. Home wins if it is nearly as good. */
static uint32_t most_promising(const struct policy *p, const struct job *j, struct need need, bool stays)
{
	const struct row *home = ledger_row(p, NONE);
	int64_t most = eventual_bytes(j, need, home) + home->margin / 2;
	uint32_t best = NONE;

	FOR_EACH_PLACE (p, stays, slot) {
		const struct row *r = ledger_row(p, slot);

		if (may_use(p, j, slot) && eventual_bytes(j, need, r) > most) {
			most = eventual_bytes(j, need, r);
			best = slot;
		}
	}
	return best;
}

/* ---- starting and refusing ------------------------------------------------------------------------------------- */

static struct user *user_of(struct policy *p, uint32_t uid)
{
	struct planner *plan = &p->plan;
	unsigned i = 0;

	while (i < plan->users && plan->user[i].uid != uid)
		i++;
	if (i == plan->users && i < USERS_MAX)
		plan->user[plan->users++] = (struct user){.uid = uid, .first = NONE};
	return &plan->user[MIN(i, USERS_MAX - 1)];
}

static void start(struct policy *p, struct job *j, struct policy_actions *ret)
{
	if (!j->is_paused)
		action_add(ret, POLICY_DO_START)->job.pid = j->asked.pid;
	job_start(p, j);
	user_of(p, j->asked.uid)->served_ns = p->plan.started_ns = p->now;
	p->plan.about_to_leave += !j->asked.stays;
	plan_soon(p);
}

static void refuse(struct policy *p, struct job *j, enum policy_why why, int64_t has, struct policy_actions *ret)
{
	struct policy_action *a = action_add(ret, POLICY_DO_REFUSE);

	a->job.pid = j->asked.pid;
	a->job.why = why;
	a->job.value = MAX(has, 0);
	job_root_gone(p, j);
}

static void reserve(struct policy *p, struct job *j, struct need need, uint32_t slot, struct policy_actions *ret)
{
	const struct row *home = ledger_row(p, NONE);
	struct policy_action *a;

	j->host = slot;
	j->has_memory_at_home = slot == NONE || home->room - home->kept_bytes >= (int64_t)need.bytes;
	j->is_short_at_home = !j->has_memory_at_home;
	if (slot == NONE) {
		start(p, j, ret);
	} else {
		j->state = JOB_ASKING;
		j->lease = (struct lease){slot,   j->asked.cpus_milli,      need.likely, p->now,
					  p->now, p->node[slot].incarnation};
		p->plan.has_growing_job = true;
		a = action_add(ret, POLICY_DO_RESERVE);
		a->reservation = (struct policy_reservation){
		    .job = j->asked.pid, .bytes = need.likely, .cpus_milli = j->asked.cpus_milli, .asks = true};
		memcpy(a->reservation.node, p->node[slot].name, sizeof(a->reservation.node));
	}
	if (job_has_reservation(j))
		ledger_add(p, j);
}

/* The host would refuse the user's other jobs of at least that size as well. */
static void bar_host(struct policy *p, const struct job *j, uint32_t slot)
{
	for (uint32_t i = p->plan.first_waiting; i != NONE; i = p->plan.job[i].later) {
		struct job *other = &p->plan.job[i];

		if (other->asked.uid == j->asked.uid && (other == j || job_need(p, other).likely >= j->lease.bytes))
			other->barred = (struct shunned){shunned_now(p, &other->barred) | slot_bit(slot),
							 p->now + BARRED_NS};
	}
}

static void withdraw(struct policy *p, struct job *j)
{
	ledger_row(p, j->host)->refused_ns = p->now;
	j->state = JOB_WAITING;
	j->host = NONE;
	plan_soon(p);
}

int queue_answered(struct policy *p, const struct policy_reservation *r, struct policy_actions *ret)
{
	struct job *j = job_by_pid(p, r->job);

	if (!name_ok(r->node, sizeof(r->node)))
		return -EINVAL;
	if (!j || j->state != JOB_ASKING || j->host != node_find(p, r->node))
		return -ENOENT;
	if (r->granted) {
		j->lease.first_ns = p->now;
		start(p, j, ret);
		return 0;
	}
	if (r->barred)
		bar_host(p, j, j->host);
	j->lease.host = NONE;
	withdraw(p, j);
	return 0;
}

/* ---- one job --------------------------------------------------------------------------------------------------- */

/* A node that is only absent for now may be large enough, as during an upgrade. */
static bool awaits_gossip(const struct policy *p, const struct job *j)
{
	return p->plan.has_missing_nodes && (p->now < p->start_ns + HEARD_NS || j->asked.since_ns < p->start_ns);
}

static bool refuse_if_too_large(struct policy *p, struct job *j, struct policy_actions *ret)
{
	int64_t most_bytes = 0, most_cpus = 0;

	if (j->is_paused || (!j->asked.stays && awaits_gossip(p, j)))
		return false;
	FOR_EACH_PLACE (p, j->asked.stays, slot) {
		const struct row *r = ledger_row(p, slot);

		most_bytes = MAX(most_bytes, r->most);
		if (r->most >= MAX((int64_t)j->asked.bytes, 1))
			most_cpus = MAX(most_cpus, r->threads);
	}
	if ((int64_t)j->asked.bytes > most_bytes)
		refuse(p, j, POLICY_WHY_TOO_LARGE, most_bytes, ret);
	else if (j->asked.cpus_milli > most_cpus)
		refuse(p, j, POLICY_WHY_TOO_WIDE, most_cpus, ret);
	return !job_is_queued(j);
}

/* Others' work may end. A node that is out of service gets some time to come back. */
static bool may_change(const struct policy *p, const struct job *j, bool stays)
{
	FOR_EACH_PLACE (p, stays, slot) {
		const struct row *r = ledger_row(p, slot);
		const struct policy_node *node = slot == NONE ? &p->self : &p->node[slot];
		bool is_busy = policy_programs(node->load_milli, node->cpus_milli, node->speed) >= 500 ||
			       node->guests > r->own_guests;
		bool may_open = !r->takes && p->now < j->hopeless_ns + CLOSED_NS;

		if (r->most >= (int64_t)j->asked.bytes && (r->takes ? is_busy || r->held[ACTIVITY_STOPPED] : may_open))
			return true;
	}
	return awaits_gossip(p, j);
}

/* ledger.c pauses these jobs if they grow into what they have lent. */
static void note_lenders(struct policy *p, const struct job *borrower)
{
	FOR_EACH_JOB (p, j) {
		bool lends = job_activity(p, j) == ACTIVITY_STOPPED || (borrower->is_awaited && j->lends_memory);

		if (lends && job_unused_bytes(p, j) && !j->lent_at_bytes)
			j->lent_at_bytes = MAX(j->bytes, 1);
	}
}

/* Returns true if the job has been started or refused. */
static bool settle_hopeless(struct policy *p, struct job *j, struct need need, bool stays, struct policy_actions *ret)
{
	uint32_t slot = most_promising(p, j, need, stays);
	const struct row *r = ledger_row(p, slot), *home = ledger_row(p, NONE);
	bool is_drained = returnable_bytes(j, need, r) <= r->margin / 2 && !r->doubt && !r->kept_bytes;
	int64_t borrowed = lendable_bytes(j, home) - home->kept_bytes;
	bool fits_without_margin = ledger_room_for_return(p, 0) + borrowed >= (int64_t)(need.likely - j->bytes);
	bool may_be_tried = need.source != POLICY_SIZE_DECLARED || j->is_paused;
	bool is_free_to_ask = slot == NONE || (int64_t)r->refused_ns < p->pulse[slot].born_ns;

	j->hopeless_ns = j->hopeless_ns ? j->hopeless_ns : p->now;
	if (fits_without_margin && !home->doubt && has_processors(j, home)) {
		note_lenders(p, j);
		reserve(p, j, need, NONE, ret);
	} else if (may_be_tried && is_drained && is_free_to_ask && has_processors(j, r)) {
		j->most_bytes = slot == NONE ? 0 : (uint64_t)MAX(r->room - r->margin / 2, 1);
		reserve(p, j, job_need(p, j), slot, ret);
	} else if (!may_be_tried && p->now >= j->hopeless_ns + HOPELESS_NS && !may_change(p, j, stays)) {
		refuse(p, j, POLICY_WHY_NO_ROOM, r->room, ret);
	}
	return j->state != JOB_WAITING;
}

/* A job leaves at its start only if home lacks what it is likely to need. While home is only in doubt, the job waits.
 */
static bool may_go_to(const struct policy *p, const struct job *j, struct need need, uint32_t slot)
{
	const struct row *home = ledger_row(p, NONE), *r = ledger_row(p, slot);
	int64_t room = home->room - home->kept_bytes;
	bool can_take_off = home->room + home->margin * 3 / 4 >= (int64_t)ledger_takeoff_bytes(need.bytes);
	bool has_refused = (int64_t)r->refused_ns >= p->pulse[slot].born_ns;

	if (has_refused || r->room - r->kept_bytes < (int64_t)need.bytes)
		return false;
	return j->is_paused || room >= (int64_t)need.bytes ||
	       (can_take_off && room + home->doubt < (int64_t)need.likely);
}

/* Every program starts at home, which may never have the memory even for that. */
static bool can_ever_leave(const struct policy *p, const struct job *j, struct need need)
{
	const struct row *home = ledger_row(p, NONE);

	return eventual_bytes(j, need, home) + home->margin * 3 / 4 >= (int64_t)ledger_takeoff_bytes(need.likely);
}

/* A program that could not move before reserves only at home, unless it could never start there. */
static bool reserves_only_at_home(const struct policy *p, const struct job *j, struct need need)
{
	const struct row *home = ledger_row(p, NONE);
	bool could_fit = eventual_bytes(j, need, home) >= (int64_t)need.likely && home->threads >= j->asked.cpus_milli;

	return j->asked.stays || (j->is_paused && j->is_confined) || (job_was_confined(p, j) && could_fit);
}

/* Reserves at home, or else on the host with the most memory. Returns what the job has to wait for, if anything. */
static enum policy_why try_to_start(struct policy *p, struct job *j, struct need need, struct policy_actions *ret)
{
	const struct row *home = ledger_row(p, NONE), *promising;
	bool stays = reserves_only_at_home(p, j, need);
	enum policy_why why = POLICY_WHY_WAITS_CPU;
	uint32_t best = NONE;

	if (j->is_paused && stays)
		j->asked.cpus_milli = (uint32_t)MIN(j->asked.cpus_milli, home->threads);
	if (has_processors(j, home) && home->room - home->kept_bytes >= (int64_t)(need.bytes - j->bytes)) {
		reserve(p, j, need, NONE, ret);
		return POLICY_WHY_NONE;
	}
	FOR_EACH_PLACE (p, stays, slot) {
		const struct row *r = ledger_row(p, slot);

		if (!may_use(p, j, slot) || !has_processors(j, r))
			continue;
		why = POLICY_WHY_WAITS_MEMORY;
		if (slot != NONE && may_go_to(p, j, need, slot) &&
		    (best == NONE || r->room > ledger_row(p, best)->room))
			best = slot;
	}
	if (best != NONE) {
		reserve(p, j, need, best, ret);
		return POLICY_WHY_NONE;
	}
	promising = ledger_row(p, most_promising(p, j, need, stays));
	if (eventual_bytes(j, need, promising) < (int64_t)(need.likely - j->bytes) || !can_ever_leave(p, j, need))
		return settle_hopeless(p, j, need, stays || !can_ever_leave(p, j, need), ret) ? POLICY_WHY_NONE : why;
	if (!j->barred.until)
		j->hopeless_ns = 0;
	return why;
}

static bool keep_room(struct policy *p, const struct job *j, struct need need, bool stays)
{
	struct row *best = nullptr;

	FOR_EACH_PLACE (p, stays, slot) {
		struct row *r = ledger_row(p, slot);
		int64_t all_cpus = ledger_free_cpus(r) + r->cpus[ACTIVITY_COMPUTES] + r->cpus[ACTIVITY_RESTS] +
				   r->cpus[ACTIVITY_BLOCKED];
		bool would_fit = eventual_bytes(j, need, r) >= (int64_t)need.likely && all_cpus >= ledger_cpus_of(j, r);

		if (may_use(p, j, slot) && would_fit && (!best || r->room > best->room))
			best = r;
	}
	if (best) {
		best->kept_bytes += (int64_t)(need.bytes - j->bytes);
		best->kept_cpus += ledger_cpus_of(j, best);
	}
	return best;
}

bool queue_keep_room(struct policy *p, uint64_t bytes)
{
	return keep_room(p, &(struct job){0}, (struct need){POLICY_SIZE_LEARNT, bytes, bytes}, false);
}

/* If all jobs of a burst started at once, they would take the CPU time that the first ones need to get away. */
static bool waits_for_departures(const struct policy *p, const struct job *j)
{
	uint64_t since_ns = j->asked.wait == POLICY_WAIT_ROOM ? MAX(j->asked.since_ns, p->plan.started_ns)
							      : j->asked.since_ns;

	if (j->asked.wait == POLICY_WAIT_NEVER || j->asked.stays || j->is_paused || p->now >= since_ns + TURN_NS)
		return false;
	return launch_is_congested(p) &&
	       (j->asked.target[0] ||
		policy_better_elsewhere(p, (p->plan.about_to_leave + 1) * 1000, 1000, SMALL_BYTES));
}

static bool is_like_last(const struct pass *pass, const struct job *j, struct need need)
{
	const struct job *last = pass->last_failed;

	if (!last || last->hopeless_ns || last->is_paused || j->is_paused)
		return false;
	return last->asked.uid == j->asked.uid && last->asked.wait == j->asked.wait &&
	       last->asked.cpus_milli == j->asked.cpus_milli && last->asked.stays == j->asked.stays &&
	       last->asked.keys[POLICY_KEYS - 1] == j->asked.keys[POLICY_KEYS - 1] &&
	       !strcmp(last->asked.target, j->asked.target) && pass->last_need.source == need.source &&
	       pass->last_need.likely == need.likely && pass->last_need.bytes == need.bytes;
}

static void attend(struct policy *p, struct pass *pass, struct job *j)
{
	bool needs_room = j->asked.wait >= POLICY_WAIT_ROOM || j->is_paused;
	struct need need = job_need(p, j);

	if (j->state == JOB_ASKING && p->now >= j->lease.ns + ANSWER_NS)
		withdraw(p, j);
	if (j->state == JOB_ASKING || j->is_stopped || j->lease.host != NONE)
		return;
	if (pass->actions->n == POLICY_ACTIONS_MAX) {
		plan_soon(p);
	} else if (is_like_last(pass, j, need)) {
		j->why = pass->last_failed->why;
	} else if (needs_room && refuse_if_too_large(p, j, pass->actions)) {
		return;
	} else if (waits_for_departures(p, j)) {
		j->why = POLICY_WHY_WAITS_TURN;
	} else if (!needs_room) {
		reserve(p, j, need, NONE, pass->actions);
	} else {
		j->why = try_to_start(p, j, need, pass->actions);
		if (j->state == JOB_WAITING && !pass->has_kept_room)
			pass->has_kept_room = keep_room(p, j, need, reserves_only_at_home(p, j, need));
	}
	pass->last_failed = j->state == JOB_WAITING ? j : nullptr;
	pass->last_need = need;
}

/* ---- all jobs, in their order ---------------------------------------------------------------------------------- */

static bool comes_before(const struct policy *p, const struct user *a, const struct user *b)
{
	if (a->served_ns != b->served_ns)
		return a->served_ns < b->served_ns;
	return p->plan.job[a->first].asked.since_ns < p->plan.job[b->first].asked.since_ns;
}

/* Chains each user's jobs, and returns the users in the order of their turns. */
static unsigned list_users(struct policy *p, bool urgent, struct user *ret[static USERS_MAX])
{
	struct user *u = nullptr;
	unsigned n = 0;

	for (uint32_t i = p->plan.first_waiting; i != NONE; i = p->plan.job[i].later) {
		struct job *j = &p->plan.job[i];

		if ((j->is_awaited || j->is_paused) != urgent)
			continue;
		u = u && u->uid == j->asked.uid ? u : user_of(p, j->asked.uid);
		j->next_of_user = NONE;
		*(u->first == NONE ? &u->first : &p->plan.job[u->last].next_of_user) = i;
		u->last = i;
		u->passed = 0;
	}
	for (u = p->plan.user; u < p->plan.user + p->plan.users; u++) {
		unsigned at = n;

		if (u->first == NONE)
			continue;
		for (n++; at && comes_before(p, u, ret[at - 1]); at--)
			ret[at] = ret[at - 1];
		ret[at] = u;
	}
	return n;
}

/* Each user's first job is considered, then each one's second, and so on. */
void queue_admit(struct policy *p, bool urgent, struct policy_actions *ret)
{
	struct user *users[USERS_MAX];
	struct pass pass = {.actions = ret};

	for (unsigned n = list_users(p, urgent, users), left; n; n = left) {
		left = 0;
		for (unsigned i = 0; i < n; i++) {
			struct user *u = users[i];
			struct job *j = &p->plan.job[u->first];

			u->first = j->next_of_user;
			j->ahead = pass.passed;
			j->own_ahead = u->passed;
			attend(p, &pass, j);
			pass.passed += j->state == JOB_WAITING;
			u->passed += j->state == JOB_WAITING;
			if (u->first != NONE)
				users[left++] = u;
		}
	}
}

bool policy_job_waits(const struct policy *p, int64_t pid, struct policy_job_status *ret)
{
	const struct job *j = job_by_pid(p, pid);
	struct need need;

	if (!j || !job_is_queued(j) || j->why == POLICY_WHY_NONE)
		return false;
	need = job_need(p, j);
	*ret = (struct policy_job_status){j->why,   need.source,  need.likely,  need.bytes,         j->asked.cpus_milli,
					  j->ahead, j->own_ahead, j->is_paused, j->hopeless_ns != 0};
	return true;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decisions of a tick: send guests away when told to, relieve memory, balance, let guests go home; and placement.
 * Promise: one target is looked for by load first, then the process that gains most there; luck decides among equal
 * targets, so that nodes with the same view do not all choose the same one. Must not: know a rule (judge.c).
 *
 * A host judges a guest that the balancer has sent every 0.3 s of its first second. On busy nodes about 70 % of a
 * forwarded call is home's CPU time, so home does not send away a process that its calls would swamp. A shepherd polls
 * for calls that come less than 200 us apart; the CPU that this keeps busy does not count as free for the guest's
 * return. A node that is short of memory counts the swapped pages of a process at home, and a process is in transit
 * until its last page has followed it.
 */
#include <string.h>
#include "internal.h"

#define JUDGED_US 500000 /* of a stay, after which its calls show whether it loses */
/* What the user of a process wants. */
#define WANTED (PLACE_IS_HOME | 1ULL << POLICY_WHY_PINNED)

static bool order(struct policy *p, struct proc *pr, uint32_t slot, bool home, enum policy_motive motive,
		  const struct verdict *v, struct policy_actions *ret)
{
	const char *to = home ? pr->last.id.home : p->node[slot].name;
	struct task *t = pr->home_hash ? nullptr : task_find(p, pr->last.id.pid);
	struct policy_action *a;

	if (ret->n == POLICY_ACTIONS_MAX || (t && t->order) || move_order(p, &pr->last.id, slot) < 0)
		return false;
	if (t)
		task_note_order(p, t, slot, motive);
	a = action_add(ret, POLICY_DO_MOVE);
	a->move.id = pr->last.id;
	memcpy(a->move.to, to, strlen(to) + 1);
	a->move.home = home;
	a->move.motive = motive;
	if (v->slow_there && v->slow_here > v->slow_there)
		a->move.gain_percent = (uint32_t)((v->slow_here * 100 / v->slow_there) - 100);
	a->move.saved_us = v->saved_us;
	return true;
}

/* The least loaded of the survey that will do. */
static struct look *least_of(struct policy *p)
{
	struct look *l, *least = nullptr;

	for (l = p->look; l < p->look + p->n_look; l++)
		if ((!least || l->cost < least->cost) && survey_usable(p, l))
			least = l;
	return least;
}

/* One of the least loaded of the survey, below `limit`; it is then taken out of the survey. NONE: there is none. */
static uint32_t choose(struct policy *p, uint64_t limit)
{
	struct look *ties[LOOK_MAX], *l, *least = least_of(p);
	uint64_t reach, top;
	uint32_t n = 0;

	if (!least || least->cost >= limit)
		return NONE;
	reach = p->par.algorithm ? least->cost : p->hot[least->slot].one_milli;
	top = least->cost + reach * p->par.tie_percent / 100;
	top = top < limit ? top : limit - 1;
	for (l = p->look; l < p->look + p->n_look; l++)
		if (l->cost <= top && survey_usable(p, l))
			ties[n++] = l;
	l = ties[draw_below(p, n)];
	l->cost = NONE;
	return l->slot;
}

/* For these processes: without the nodes that suit none of them. */
static void survey_for(struct policy *p, uint64_t bytes, const uint32_t *procs, uint32_t n)
{
	uint64_t misfits = UINT64_MAX;

	survey(p, bytes);
	for (uint32_t i = 0; misfits && i < n; i++)
		misfits &= shunned_now(p, &p->proc[procs[i]].misfits) | shunned_now(p, &p->proc[procs[i]].barred);
	for (struct look *l = p->look; misfits && l < p->look + p->n_look; l++)
		l->cost = misfits & slot_bit(l->slot) ? NONE : l->cost;
}

/* Collects the processes that may be moved; returns the least memory one of them has. What their users want is no
 * reason against moving guests when skip_guests leaves it out. */
static uint64_t collect(struct policy *p, uint64_t skip, uint64_t skip_guests, bool guests_only)
{
	uint64_t least = BYTES_MAX;
	uint32_t i;

	p->n_movable = 0;
	for (i = 0; i < p->procs.high; i++) {
		const struct proc *pr = &p->proc[i];

		if (!pr->used || (guests_only && !pr->home_hash) ||
		    proc_check(p, pr, skip | (pr->home_hash ? skip_guests : 0), nullptr, nullptr) != POLICY_WHY_NONE)
			continue;
		p->movable[p->n_movable++] = i;
		if (pr->last.rss < least)
			least = pr->last.rss;
	}
	return least;
}

/* Costs are more work than loads: of very many processes some are looked at, others the next time. */
static void keep_some(struct policy *p)
{
	uint32_t from;

	if (!p->par.algorithm || p->n_movable <= LOOK_MAX)
		return;
	from = draw_below(p, p->n_movable - LOOK_MAX + 1);
	memmove(p->movable, p->movable + from, LOOK_MAX * sizeof(*p->movable));
	p->n_movable = LOOK_MAX;
}

/* What a move of the process to the slot would bring, or to its home, which is the other choice of a guest. */
static void judge_both(struct policy *p, const struct here *here, const struct proc *pr, uint32_t slot,
		       uint32_t *ret_slot, struct verdict *ret)
{
	uint32_t home = proc_home_slot(p, pr);
	struct verdict vh;

	*ret_slot = slot;
	ret->why = POLICY_WHY_NO_GAIN;
	if (slot != NONE)
		judge(p, here, pr, &p->hot[slot], slot == home, ret);
	if (home == NONE || home == slot)
		return;
	judge(p, here, pr, &p->hot[home], true, &vh);
	if (vh.why != POLICY_WHY_NONE ||
	    (ret->why == POLICY_WHY_NONE && vh.slow_there * 100 > ret->slow_there * (100 + p->par.home_percent)))
		return;
	*ret_slot = home;
	*ret = vh;
}

/* The process of movable[] that gains most by going to the slot (NONE: home only), where for guests of another home
 * that home is the other choice. *ret_slot is where it should go. nullptr: none gains. Of equals the first. The one
 * that could gain most is judged first, since then hardly another one needs to be. */
static struct proc *best_process(struct policy *p, const struct here *here, uint32_t slot, uint32_t *ret_slot,
				 struct verdict *ret)
{
	uint32_t i, k, to, likely = 0, at = 0;
	int64_t most = INT64_MIN, could;
	struct proc *best = nullptr;
	struct verdict v;

	for (i = 0; i < p->n_movable && slot != NONE && !p->par.algorithm; i++) {
		could = judge_most(p, here, &p->proc[p->movable[i]]);
		if (could > most) {
			most = could;
			likely = i;
		}
	}
	for (k = 0; k < p->n_movable; k++) {
		struct proc *pr;

		i = k == 0 ? likely : k <= likely ? k - 1 : k;
		pr = &p->proc[p->movable[i]];
		if (best && judge_most(p, here, pr) < ret->score)
			continue;
		judge_both(p, here, pr, slot, &to, &v);
		if (v.why != POLICY_WHY_NONE || (best && (v.score < ret->score || (v.score == ret->score && i > at))))
			continue;
		best = pr;
		at = i;
		*ret = v;
		*ret_slot = to;
	}
	return best;
}

static bool balance_one(struct policy *p, const struct here *here, struct policy_actions *ret)
{
	uint64_t least, limit, margin = (uint64_t)here->one * p->par.hysteresis_percent / 100;
	struct verdict v = {0};
	struct proc *pr;
	uint32_t to = NONE;
	unsigned tries;

	if (here->raw < load_threshold(p, p->self.cpus_milli))
		return false;
	least = collect(p, 0, 0, false);
	if (!p->n_movable)
		return false;
	keep_some(p);
	limit = p->par.algorithm ? NONE : here->load > margin ? here->load - margin : 0;
	survey_for(p, least, p->movable, p->n_movable);
	/* the node of the least cost is that for nearly all processes */
	for (tries = p->par.algorithm ? TRIES - 1 : 0; tries < TRIES; tries++) {
		uint32_t slot = choose(p, limit);

		pr = best_process(p, here, slot, &to, &v);
		if (pr) {
			bool home = pr->home_hash && to == proc_home_slot(p, pr);

			return order(p, pr, to, home, home ? POLICY_GO_HOME : POLICY_BALANCE, &v, ret);
		}
		if (slot == NONE)
			break;
	}
	return false;
}

/* Above its threshold a node may give several orders in one tick, each seeing what the ones before have changed.
 * A crowd would keep all moves busy. So between ticks one stays free, for what the next tick finds more urgent. */
static void balance(struct policy *p, bool at_tick, struct policy_actions *ret)
{
	struct here here = load_here(p);
	uint32_t allowed = moves_allowed(p, &here) - (!at_tick && gate_is_pressed(p, &here));
	int64_t v, t;

	if (gate_check(p, &here, &v, &t) != POLICY_WHY_NONE)
		return;
	while (p->n_moves < allowed && balance_one(p, &here, ret))
		if (p->n_moves < allowed)
			here = load_here(p);
}

/* Where a guest goes when it must: home, unless another node is faster by more than home_percent or home is out of
 * reach. Home is always a place it can go to, and the only one once a move of it has failed. */
static void expel_one(struct policy *p, struct proc *pr, struct policy_actions *ret)
{
	uint32_t home = proc_home_slot(p, pr), slot;
	struct here here = load_here(p);
	struct verdict v = {0};
	uint64_t there, at_home = SLOW_MAX * 2, demand = pr->last.demand_milli;

	survey(p, pr->last.rss);
	slot = choose(p, NONE);
	if (slot != NONE && slot != home && !pr->failed_reason) {
		there = slow_away(p, pr, &p->hot[slot], demand);
		if (home != NONE && node_health(p, &p->pulse[home]) != POLICY_DEAD)
			at_home = slow_there(&p->hot[home], demand);
		if (there * (100 + p->par.home_percent) < at_home * 100) {
			(void)order(p, pr, slot, false, POLICY_EXPEL, &v, ret);
			return;
		}
	}
	v.slow_here = v.slow_there = here.slow;
	(void)order(p, pr, home, true, POLICY_EXPEL, &v, ret);
}

/* What its user says needs no reason; time that is lost by calls must be worth the move. */
static bool recall_pays(const struct policy *p, const struct proc *pr, const struct hot *home)
{
	if (pr->last.flags & POLICY_PROC_IO)
		return true;
	return proc_call_bound(p, pr, nullptr, nullptr) &&
	       pr->last.cpu_age_us * calls_slow(p, pr, nullptr) / 1000 > move_cost_us(p, pr->last.rss, home);
}

/* One that loses goes back as soon as that is clear, however often it has been here. A swamped one gets hardly anything
 * done, and others may wait for it, as for tar in a pipeline. While its memory still follows, its calls are slow for
 * that reason. */
static bool is_urgent(const struct policy *p, const struct proc *pr, const struct hot *home)
{
	uint64_t stay_us = p->par.move_fixed_ms * 2000ULL + travel_us(p, home, pr->last.rss);
	uint64_t most_us = (uint64_t)p->par.residence_ms * 1000;

	if (!pr->swamped && stay_us < JUDGED_US)
		stay_us = JUDGED_US;
	stay_us = clock_time(stay_us, MIN(p->self.cpus_milli, home->cpus_milli));
	return pr->last.flags & POLICY_PROC_CHOSEN &&
	       p->now >= pr->last.arrived_ns + (stay_us < most_us ? stay_us : most_us) * 1000;
}

/* Guests whose place is at home go there, whatever the loads, when there is room. */
static void recall(struct policy *p, struct policy_actions *ret)
{
	const uint64_t skip = PLACE_IS_HOME | 1ULL << POLICY_WHY_YOUNG | 1ULL << POLICY_WHY_IDLE;
	struct verdict v = {0};
	uint32_t i;

	if (!p->self.guests)
		return;
	for (i = 0; i < p->procs.high && p->n_moves < p->par.max_moves; i++) {
		struct proc *pr = &p->proc[i];
		uint32_t home = pr->used ? proc_home_slot(p, pr) : NONE;
		uint64_t early;
		int64_t value, threshold;

		if (home == NONE || !recall_pays(p, pr, &p->hot[home]))
			continue;
		early = is_urgent(p, pr, &p->hot[home]) ? 1ULL << POLICY_WHY_RESIDENCE : 0;
		if (proc_check(p, pr, skip | early, nullptr, nullptr) == POLICY_WHY_NONE &&
		    node_check(p, &p->hot[home], pr->last.rss, &value, &threshold) == POLICY_WHY_NONE)
			(void)order(p, pr, home, true, POLICY_GO_HOME, &v, ret);
	}
}

static void expel(struct policy *p, struct policy_actions *ret)
{
	const uint64_t skip = 1ULL << POLICY_WHY_CONFINED | WANTED | 1ULL << POLICY_WHY_NOT_FAMILY |
			      1ULL << POLICY_WHY_RESIDENCE | 1ULL << POLICY_WHY_YOUNG | 1ULL << POLICY_WHY_IDLE |
			      1ULL << POLICY_WHY_UNSEEN;
	uint32_t i;

	if (!p->self.guests) {
		if (p->expelling && action_add(ret, POLICY_DO_EXPELLED))
			p->expelling = false;
		return;
	}
	(void)collect(p, skip, 0, true);
	for (i = 0; i < p->n_movable && p->n_moves < p->par.max_moves; i++)
		expel_one(p, &p->proc[p->movable[i]], ret);
}

/* The smallest of movable[] that is enough, guests first, else the biggest one there is. */
static uint32_t leaver(const struct policy *p)
{
	const struct proc *best = nullptr;
	uint32_t i, at = NONE;

	for (i = 0; i < p->n_movable; i++) {
		const struct proc *pr = &p->proc[p->movable[i]];
		bool enough = pr->last.rss >= memory_missing(p, pr->last.rss);
		bool best_enough = best && best->last.rss >= memory_missing(p, best->last.rss);

		if (best && enough <= best_enough && (enough != best_enough || !pr->home_hash >= !best->home_hash) &&
		    (enough != best_enough || !pr->home_hash != !best->home_hash ||
		     (enough ? pr->last.rss >= best->last.rss : pr->last.rss <= best->last.rss)))
			continue;
		best = pr;
		at = i;
	}
	return at;
}

/* Memory is short, which goes before what the users of guests want, and those of its own want of their speed: a process
 * goes to the least loaded node that has the room. Reference: Barak and Braverman 1998: overrides balancing. */
static bool usher(struct policy *p, struct policy_actions *ret)
{
	const uint64_t skip = PLACE_IS_HOME | 1ULL << POLICY_WHY_YOUNG | 1ULL << POLICY_WHY_IDLE;
	struct verdict v = {0};
	unsigned tries;

	if (!p->par.usher_percent || p->self.state & POLICY_STAY || p->n_moves >= p->par.max_moves)
		return false;
	if (!p->mem_fall && !p->mem_pressed && !p->mem_short && !memory_missing(p, 0))
		return false;
	(void)collect(p, skip, WANTED, false);
	/* for the one that would be best there may be room nowhere */
	for (tries = 0; tries < TRIES && p->n_movable; tries++) {
		uint32_t at = leaver(p), slot;
		struct proc *pr = &p->proc[p->movable[at]];

		if (!memory_short(p, pr->last.rss))
			return false;
		survey_for(p, pr->last.rss, &p->movable[at], 1);
		slot = choose(p, NONE);
		if (slot != NONE)
			return order(p, pr, slot, slot == proc_home_slot(p, pr), POLICY_MEMORY, &v, ret);
		p->movable[at] = p->movable[--p->n_movable];
	}
	return false;
}

void decide(struct policy *p, struct policy_actions *ret)
{
	if (!p->sampled)
		return;
	if (p->expelling || p->self.state & POLICY_LEAVING) {
		expel(p, ret);
		return;
	}
	recall(p, ret);
	if (!usher(p, ret))
		balance(p, true, ret);
}

void decide_freed(struct policy *p, struct policy_actions *ret)
{
	if (p->sampled && !p->expelling && !(p->self.state & POLICY_LEAVING))
		balance(p, false, ret);
}

void decide_moved(struct policy *p, struct policy_actions *ret)
{
	struct here here = load_here(p);

	if (gate_is_pressed(p, &here))
		decide_freed(p, ret);
}

/* For policy_why(): which of the movable processes would be chosen for the slot, as a slot of processes. */
uint32_t best_for_node(struct policy *p, const struct here *here, uint32_t slot, struct verdict *ret)
{
	uint32_t to = NONE;
	struct proc *pr;

	(void)collect(p, 0, 0, false);
	pr = best_process(p, here, slot, &to, ret);
	return pr ? (uint32_t)(pr - p->proc) : NONE;
}

/* Somebody waits for an answer: a node of which nothing was heard for a while is better than none. */
static uint32_t choose_suspect(struct policy *p, uint64_t bytes)
{
	uint64_t limit = p->suspect_ns;
	uint32_t slot;

	p->suspect_ns = p->dead_ns;
	p->doubtful = HOPELESS;
	survey(p, bytes);
	slot = choose(p, NONE);
	p->suspect_ns = limit;
	p->doubtful = DOUBTFUL;
	return slot;
}

/* What is known of the chosen node is a second old or more. If by now it has more than the next best one, this one
 * included, it is to say so: to ask again costs less than a bad place. */
static uint32_t placement_offer(struct policy *p, uint32_t slot, uint64_t most)
{
	const struct look *next = least_of(p);
	uint64_t load;

	if (next) {
		/* the other algorithm's survey has costs */
		load = p->par.algorithm ? p->hot[next->slot].stable_milli : next->cost;
		load += (uint64_t)p->hot[slot].one_milli * p->par.tie_percent / 100;
		most = load < most ? load : most;
	}
	return most < POLICY_LOAD_MAX ? (uint32_t)most : POLICY_LOAD_MAX;
}

/* Reference: MOSIX's choice of the best node with reservations: random among the least loaded, and what was chosen
 * lately counts as a whole process. A host must be better than this node by more than a tie, as the way is not free. */
uint32_t place_choose(struct policy *p, const struct placement *ask, uint32_t *ret_offer_milli)
{
	uint64_t stable = policy_load(ask->others_milli, p->self.cpus_milli, p->self.speed) +
			  (uint64_t)p->own_one * p->par.stable_percent / 100;
	uint64_t own = stable, bytes = MIN(ask->bytes, BYTES_MAX);
	uint32_t slot;

	survey(p, bytes);
	for (struct look *l = p->look; ask->shunned && l < p->look + p->n_look; l++)
		l->cost = ask->shunned & slot_bit(l->slot) ? NONE : l->cost;
	if (p->par.algorithm)
		own = economic_cost_new(p, ask->others_milli, bytes);
	slot = choose(p, ask->may_stay ? own - (p->par.algorithm ? own : p->own_one) * p->par.tie_percent / 100 : NONE);
	if (slot == NONE && !ask->may_stay)
		slot = choose_suspect(p, bytes);
	*ret_offer_milli = slot == NONE ? 0 : placement_offer(p, slot, stable);
	return slot;
}

void place(struct policy *p, const struct policy_event *ev, struct policy_actions *ret)
{
	struct policy_action *a = action_add(ret, POLICY_DO_PLACE);
	int64_t room = (int64_t)p->self.mem_free - (int64_t)(p->self.mem_total / 100 * p->par.reserve_percent);
	struct placement ask = {.others_milli = load_for_new(p), .bytes = MIN(ev->place.bytes, BYTES_MAX)};
	uint32_t slot;

	ask.may_stay = !ev->place.not_here && !(p->self.state & POLICY_LEAVING) && room >= (int64_t)ask.bytes;
	load_publish(p);
	slot = place_choose(p, &ask, &a->place.offer_milli);
	a->place.token = ev->place.token;
	if (slot == NONE && !ask.may_stay)
		return;
	memcpy(a->place.to, slot == NONE ? p->self.name : p->node[slot].name, sizeof(a->place.to));
	move_place(p, ev->place.token, slot, 0);
	load_publish(p);
}

/* Time that a process takes on a node, as policy_slowdown(); it is part of the load where it is already. */
static uint64_t slow_on(const struct policy *p, const struct hot *h, bool is_there, uint32_t demand)
{
	uint64_t raw = p->export_q / SCALE + load_promised(p);

	if (h)
		return slow_there(h, is_there ? 0 : demand);
	return policy_slowdown(raw + (is_there ? 0 : demand), p->self.cpus_milli, p->self.speed);
}

/* The node, but `not`, on which it would take less than *least, and the least; *least becomes that. */
static const char *fastest(const struct policy *p, uint32_t not, uint32_t demand_milli, uint64_t bytes, uint64_t *least)
{
	const char *best = nullptr;
	uint32_t i;
	int64_t v, t;

	for (i = 0; i < p->nodes.high; i++) {
		const struct hot *h = &p->hot[i];

		if (!p->pulse[i].used || i == not || node_check(p, h, bytes, &v, &t) != POLICY_WHY_NONE ||
		    slow_on(p, h, false, demand_milli) >= *least)
			continue;
		*least = slow_on(p, h, false, demand_milli);
		best = p->node[i].name;
	}
	return best;
}

bool policy_best(const struct policy *p, const char *at, uint32_t demand_milli, uint64_t bytes,
		 char ret[POLICY_NAME_MAX + 1])
{
	bool self_there = node_is_self(p, at);
	uint32_t here = self_there ? NONE : node_find(p, at);
	int64_t room = (int64_t)p->self.mem_free - (int64_t)(p->self.mem_total / 100 * p->par.reserve_percent);
	uint64_t least = here == NONE && !self_there ? SLOW_MAX
						     : slow_on(p, self_there ? nullptr : &p->hot[here], true, 0);
	const char *best = nullptr, *other;

	least = least * 100 / (100 + p->par.min_gain_percent);
	if (!self_there && room >= (int64_t)bytes && slow_on(p, nullptr, false, demand_milli) < least) {
		least = slow_on(p, nullptr, false, demand_milli);
		best = p->self.name;
	}
	other = fastest(p, here, demand_milli, bytes, &least);
	best = other ? other : best;
	if (best)
		memcpy(ret, best, strlen(best) + 1);
	return best;
}

bool policy_better_elsewhere(const struct policy *p, uint32_t here_milli, uint32_t demand_milli, uint64_t bytes)
{
	uint64_t least = slow_on(p, nullptr, false, here_milli) * 100 / (100 + p->par.min_gain_percent);

	return fastest(p, NONE, demand_milli, bytes, &least) != nullptr;
}

uint32_t policy_moves_from(const struct policy *p)
{
	return load_threshold(p, p->self.cpus_milli);
}

uint32_t policy_gain(const struct policy *p, const char *at, const char *to, uint32_t demand_milli, uint32_t cpu_milli,
		     uint32_t calls)
{
	const char *const names[] = {at, to};
	uint64_t slow[2];

	for (unsigned i = 0; i < 2; i++) {
		bool self = node_is_self(p, names[i]);
		uint32_t slot = self ? NONE : node_find(p, names[i]);

		if (!self && slot == NONE)
			return 0;
		slow[i] = slow_on(p, self ? nullptr : &p->hot[slot], i == 0, demand_milli) +
			  (self ? 0 : calls * policy_call_us(p, names[i]) / (cpu_milli ? cpu_milli : 1));
	}
	return slow[1] ? (uint32_t)(slow[0] * 1000 / slow[1]) : 0;
}

bool policy_drawn(const struct policy *p, const char *at, const char *to, const struct policy_reads *r)
{
	bool home = node_is_self(p, at);
	uint32_t from = home ? NONE : node_find(p, at), slot = node_find(p, to);
	uint64_t trips_us = r->trips * policy_call_us(p, to), here_us, there_us;
	const struct hot *link = home && slot != NONE ? &p->hot[slot] : nullptr;
	int64_t v, t;

	if (slot == NONE || (!home && from == NONE) || (p->self.state & (POLICY_STAY | POLICY_LEAVING)) ||
	    node_check(p, &p->hot[slot], r->rss, &v, &t) != POLICY_WHY_NONE)
		return false;
	here_us = r->cpu_us * slow_on(p, home ? nullptr : &p->hot[from], true, 0) / 1000 +
		  travel_us(p, link, r->bytes) + (home ? 0 : trips_us);
	there_us = r->cpu_us * slow_on(p, &p->hot[slot], false, 1000) / 1000 + travel_us(p, link, r->other_bytes) +
		   trips_us;
	/* Its memory takes the link that its data would have had. */
	return there_us * (100 + p->par.min_gain_percent) / 100 + p->par.move_fixed_ms * 1000ULL +
		   travel_us(p, link, r->rss) <
	       here_us;
}

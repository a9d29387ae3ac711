/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where a program begins that `godwit run` is about to execute, or that one of its family has begun.
 * Promise: it goes to its node as soon as it has been executed and is under way; one that does nothing but calls stays,
 * unless its user has named the node. What is a script at first, or `env`, soon executes the program that is meant,
 * and that begins at home: it is sent after its user's wish as well. So is one that a call has brought home while it
 * was setting itself up, as runtimes do. Must not: keep a program from running while it looks.
 *
 * Where nobody has named a node, one that sleeps stays, and its children are looked at: a compiler's driver has others
 * compute for it. What is known to end soon, or to execute another program, stays, too. Once the sampler has measured a
 * process, its place is the policy's to decide, which waits until it has loaded its modules and set itself up.
 *
 * Home and host stop counting a placed program as soon as it ends, even if no sample has seen it, so that one burst can
 * follow another at once.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>
#include "base/file.h"
#include "base/log.h"
#include "base/threads.h"
#include "node/host/admission.h"
#include "node/process/call_rate.h"
#include "node/process/children.h"
#include "node/core/config.h"
#include "node/move/helpers.h"
#include "node/report/lifecycle.h"
#include "node/move/moves.h"
#include "node/core/node.h"
#include "placement.h"
#include "policy.h"
#include "node/process/processes.h"
#include "node/process/tty_notice.h"
#include "node/process/start.h"
#include "node/move/vacancies.h"

#define EXEC_EVERY_NS (20 * NSEC_PER_MSEC)
#define FLEES_EVERY_NS (2 * NSEC_PER_MSEC) /* the same for one that must leave before it grows, at first */
#define EXEC_TRIES 250 /* 5 s for a program to come to its execve */
#define UNDER_WAY_NS (2 * NSEC_PER_MSEC) /* of CPU time between two looks at its memory */
#define UNDER_WAY_MOST_NS (30 * NSEC_PER_MSEC) /* one that has computed for so long may grow for ever */
#define LOADING_LOOK_NS (100 * NSEC_PER_MSEC) /* of CPU time between two looks at one that loads modules, at most */
#define UNDER_WAY_TRIES 100 /* 2 s; then it goes as it is */
#define WORTH_US 100000 /* CPU time that a program must be expected to need yet */
#define MOVE_US 30000 /* what a move takes both nodes */
#define PARENT_TRIES 25 /* half a second, for one that has others work for it to execute what is meant */
#define LOOKS 8 /* for each time as long as it has lived, once a look every 20 ms is not worth it */
#define CALLS_COST 4 /* away, its calls would take so many times as long as all that it has done here */
#define SLEEPING_MOST 3 /* threads beside workers: the first one, a reader and a writer */
#define THREADS_MOST 128 /* that are looked at for that */
#define AGAIN_MAX 4 /* times that one is sent again; then the policy has to */
#define EXPECTED_NS NSEC_PER_SEC /* after a move, the host counts a process whatever it does, at least so long */
#define WATCHED_NS (NSEC_PER_SEC / 2) /* at twice that age it has been in a sample */

static void begin_try(void *arg);

/* Has nobody named a node? */
static bool goes_anywhere(const struct tracked *t)
{
	return !strcmp(t->placement.wish, "best");
}

/* Home has no room for what it will grow to. */
static bool flees(const struct tracked *t)
{
	const char *refuge = claims_refuge(t);

	return refuge && !strcmp(t->placement.wish, refuge);
}

static void wish_end(struct tracked *t)
{
	t->placement.wish[0] = '\0';
	start_uncounted(t);
}

/* Instead of any look that was due. Without memory for that, the program stays. */
static void look_after(struct tracked *t, uint64_t ns)
{
	loop_remove(t->placement.timer);
	t->placement.timer = loop_add_timer(t->node->loop, clock_mono_ns() + ns, begin_try, t);
	if (!t->placement.timer)
		wish_end(t);
}

/* Who has named the node wants to know that it cannot be had. */
static void begin_here(struct tracked *t, const struct err *why)
{
	log_some(LOG_INFO_, "%d (%s) starts at home: %s", t->pid, t->comm, why->text);
	if (!goes_anywhere(t) && !t->placement.warned)
		tty_notice_line(t, "%s runs here, not on %s: %s", t->comm, t->placement.wish, why->text);
}

/* gone_milli: of this node's last sample, what is here no longer. */
static void count_at(struct tracked *t, const char *at, bool ended, uint32_t gone_milli)
{
	struct policy_event ev = {.type = POLICY_EV_PLACED, .now_ns = clock_mono_ns()};

	ev.placed.token = (uint64_t)t->pid;
	ev.placed.ended = ended;
	ev.placed.sampled_milli = gone_milli;
	(void)snprintf(ev.placed.at, sizeof(ev.placed.at), "%s", at);
	(void)snprintf(t->placement.counted_at, sizeof(t->placement.counted_at), "%s", ended ? "" : at);
	(void)policy_event(t->node, &ev, NULL);
}

static void tell_placed(struct tracked *t, const char *at, bool ended)
{
	const struct sample_proc *p = sampler_find(&t->node->sampler, t->pid);
	bool told = !ended && t->placement.chosen_in_ns == t->node->sampler.last_ns;

	count_at(t, at, ended, p && !told && !(ended && t->host[0]) ? p->load_milli : 0);
}

/* That node's load includes it from now on. If we counted it as well, the next program would find the node full. */
void placement_accepted(struct tracked *t, const char *at)
{
	count_at(t, at, false, 0);
}

/* A node that has failed stays counted, so that the next try goes to another. */
static void uncount_stayer(struct tracked *t, bool target_fault)
{
	char *at = t->placement.counted_at;

	if (!at[0] || !strcmp(at, t->node->name))
		return;
	if (!target_fault)
		count_at(t, at, true, 0);
	at[0] = '\0';
}

/* The next sample would tell that too late for dozens of its siblings. */
static void note_short_task(struct tracked *t)
{
	struct habits *h = t->node->habits;

	if (!t->balanced || t->family == t->pid || t->shepherd->fate != HELPER_END_DONE ||
	    tracked_age_us(t) >= WORTH_US)
		return;
	estimates_note_sibling_end(h, t->family, t->comm, tracked_age_us(t));
	if (estimates_siblings_took(h, t->family, t->comm) < WORTH_US)
		children_expect_none(t);
}

void placement_ends_away(struct tracked *t)
{
	bool computed = t->shepherd->cpu_milli >= policy_params(t->node->policy)->idle_percent * 10;
	bool expected = clock_mono_ns() < t->arrived_ns + EXPECTED_NS;

	if (t->host[0] && (computed || expected || !strcmp(t->placement.counted_at, t->host)))
		tell_placed(t, t->host, true);
	note_short_task(t);
}

void placement_leaves(struct tracked *t)
{
	if (t->host[0] && !strcmp(t->placement.counted_at, t->host))
		tell_placed(t, t->host, true);
}

void placement_ends_here(struct tracked *t)
{
	if (!t->host[0] && !strcmp(t->placement.counted_at, t->node->name))
		tell_placed(t, t->node->name, true);
}

/* Nobody tells when one ends at home. */
static void look_for_end(struct node *n, struct tracked *t, void *arg)
{
	if (!strcmp(t->placement.counted_at, n->name) && kill(t->pid, 0) < 0 && errno == ESRCH)
		placement_ends_here(t);
}

/* Its refuge has not taken it. True: it tries another. */
static bool flee_elsewhere(struct tracked *t)
{
	if (!flees(t) || !vacancies_refused(t))
		return false;
	memcpy(t->placement.wish, tracked_find(t->node, t->family)->claim.to, sizeof(t->placement.wish));
	look_after(t, 0);
	return true;
}

static void begin_done(struct node *n, void *arg, const struct move_result *r)
{
	struct tracked *t = tracked_find(n, (pid_t)(intptr_t)arg);

	if (t && r->err.code && !t->host[0])
		uncount_stayer(t, r->target_fault);
	/* Others have chosen that node at the same time, or it is gone: the policy knows more now. */
	if (t && r->err.code && r->target_fault && goes_anywhere(t) && ++t->placement.look.refused < POLICY_PLACES) {
		look_after(t, 0);
		return;
	}
	if (t && r->err.code && (r->target_fault || reason_kind(r->err.reason) == REASON_KIND_node) &&
	    flee_elsewhere(t))
		return;
	if (t && !r->err.code && goes_anywhere(t)) {
		tell_placed(t, r->where, false);
		children_expect_more(t);
	}
	if (t && r->err.code && t->placement.wish[0])
		begin_here(t, &r->err);
	if (t)
		wish_end(t);
}

static uint64_t size_at_look(const struct tracked *t)
{
	return (uint64_t)t->placement.look.pages * (uint64_t)sysconf(_SC_PAGESIZE);
}

/* 0: there is nothing to go by. */
static uint64_t work_left_us(const struct tracked *t)
{
	uint64_t took = estimates_siblings_took(t->node->habits, t->family, t->comm), age = tracked_age_us(t);

	if (tracked_known(t) || start_was_long(t))
		return tracked_expected_us(t);
	return took > age ? took - age : 0;
}

/* The node that the wish means; "" when it is this one. */
static void begin_resolve(struct node *n, struct tracked *t, char to[static NODE_NAME_MAX + 1])
{
	const struct sample_proc *p = sampler_find(&n->sampler, t->pid);
	struct policy_event ev = {.type = POLICY_EV_BEGIN};
	struct policy_verdict v = {0};

	(void)snprintf(to, NODE_NAME_MAX + 1, "%s", t->placement.wish);
	if (strcmp(to, "best") != 0)
		return;
	tracked_each(n, look_for_end, NULL);
	ev.now_ns = clock_mono_ns();
	ev.place.token = (uint64_t)t->pid;
	ev.place.rss = size_at_look(t);
	ev.place.bytes = MAX(MAX(NODE_BEGUN_BYTES, ev.place.rss), claims_bytes(t));
	ev.place.sampled_milli = p ? p->load_milli : 0;
	ev.place.work_us = work_left_us(t);
	to[0] = '\0';
	if (policy_event(n, &ev, &v) == 0)
		(void)snprintf(strcmp(v.to, n->name) ? to : t->placement.counted_at, NODE_NAME_MAX + 1, "%s", v.to);
	t->placement.offer_milli = v.offer_milli;
	t->placement.chosen_in_ns = n->sampler.last_ns;
}

/* CPU time of all its threads; 0: it has ended. */
static uint64_t run_time(pid_t pid)
{
	struct timespec ts;
	clockid_t clock;

	if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &ts) < 0)
		return 0;
	return (uint64_t)ts.tv_sec * NSEC_PER_SEC + (uint64_t)ts.tv_nsec;
}

/* The first thread of xz or rustc waits while others compute. Many threads of a runtime sleep while it sets itself up,
 * by many calls that home cannot count; but at first it has few. */
static bool has_workers(const struct proc_stat *of)
{
	_cleanup_thread_walk_ struct thread_walk threads = {.pid = of->pid};
	struct proc_stat st;
	unsigned running = 0, sleeping = 0;

	if (of->num_threads < 2 || of->num_threads > THREADS_MOST || run_time(of->pid) < UNDER_WAY_MOST_NS)
		return false;
	for (pid_t tid; sleeping <= SLEEPING_MOST && (tid = thread_walk_next(&threads));) {
		if (proc_read_thread_stat(of->pid, tid, &st) < 0)
			continue;
		running += st.state == 'R';
		sleeping += st.state != 'R';
	}
	return running && sleeping <= SLEEPING_MOST;
}

/* Does it live yet? One that has ended wishes for nothing. ret->state is R also if it has workers and no children. */
static bool begin_lives(struct tracked *t, struct proc_stat *ret)
{
	if (proc_read_stat(t->pid, ret) < 0 || ret->start_time != t->start_time ||
	    proc_has_ended(ret->state, ret->num_threads)) {
		wish_end(t);
		return false;
	}
	if (ret->state == 'S' && !t->placement.look.parent && has_workers(ret) && !children_exist(t))
		ret->state = 'R';
	return true;
}

/* Does it stay, because nobody has named a node and its calls would all come home? */
static bool begin_stays(const struct tracked *t)
{
	return t->placement.look.calls_bound && goes_anywhere(t) && t->treat != TREAT_CPU;
}

/* CPU time from one look to the next. One that loads makes pauses, which grow with the modules that it has. */
static uint64_t look_span(const struct tracked *t)
{
	return t->start.loads ? MAX(MIN(t->placement.look.run_ns / 4, LOADING_LOOK_NS), UNDER_WAY_NS) : UNDER_WAY_NS;
}

/* While it is being linked and sets itself up, a program grows and makes calls, each of which would go home; and one
 * that is about to end is not worth a move. It is under way when it has computed for a while without growing, or for
 * long; see also placement_counted(). Where it goes by luck, its calls in that while have to be counted, too: those
 * since it began say little, as until then it was mostly being linked. */
static bool begin_is_under_way(struct tracked *t, const struct proc_stat *st)
{
	struct placement_look *look = &t->placement.look;
	uint64_t run = run_time(t->pid);
	bool steady;

	if ((st->state != 'R' && !begin_stays(t)) || !run)
		return true;
	if (look->steady && look->counted_ns == look->run_ns && !begin_stays(t))
		return true;
	if (look->run_ns && run < look->run_ns + look_span(t))
		return false;
	steady = run >= UNDER_WAY_MOST_NS || (look->run_ns && st->rss_pages == look->pages);
	if (steady && !goes_anywhere(t))
		return true;
	look->steady = steady && look->run_ns;
	look->run_ns = run;
	look->pages = st->rss_pages;
	call_rate_ask_one(t);
	return false;
}

/* Is it expected to compute for long enough? Of a program that is not known, it is enough that its user has begun it,
 * or that it has computed for as long as a move takes; but not of one that starts others, as wrappers do, or whose
 * siblings have ended soon. */
static bool begin_is_worth_it(const struct tracked *t)
{
	uint64_t expected = tracked_expected_us(t), took = estimates_siblings_took(t->node->habits, t->family, t->comm);

	if (expected >= WORTH_US)
		return true;
	if (tracked_known(t) || t->placement.look.parent)
		return false;
	return t->family == t->pid || (expected >= MOVE_US && (!took || took >= WORTH_US));
}

void placement_counted(struct tracked *t, const struct policy_io *io)
{
	struct placement_look *look = &t->placement.look;
	uint64_t us = policy_params(t->node->policy)->call_us, ns = look->run_ns - look->counted_ns, trips;

	if (!t->placement.wish[0] || !ns)
		return;
	trips = call_rate_since(t->node, &look->io, io);
	look->calls_bound = trips * us * 1000 > CALLS_COST * ns;
	/* The policy judges it at its first sample, before the launcher has answered the question of that second. */
	if (!t->io_cpu_us) {
		t->calls_home = look->calls_bound ? trips * NSEC_PER_SEC / ns : 0;
		t->bytes_per_s = call_rate_bytes(&look->io, io, ns / NSEC_PER_USEC);
	}
	/* A compiler never stops growing. Of a program that is known to last, it is enough that it reads no more,
	 * unless that is likely to be a pause between two modules. */
	if (look->counted_ns && io->reads == look->io.reads && tracked_known(t) && begin_is_worth_it(t) &&
	    !estimates_loads(t->node->habits, &t->program))
		look->steady = true;
	if (look->counted_ns && goes_anywhere(t))
		start_note_reads(t, &look->io, io, ns, size_at_look(t));
	look->steady &= !start_is_loading(t);
	look->io = *io;
	/* A late count includes the calls up to now. The next one would lack them, but not their time. */
	look->counted_ns = look->run_ns = MAX(look->run_ns, run_time(t->pid));
	if (look->steady && t->placement.timer && !begin_stays(t)) /* this was all that it waited for */
		look_after(t, 0);
}

/* Nothing of it has been seen yet. */
static void begin_afresh(struct tracked *t)
{
	t->placement.look = (struct placement_look){.since_ns = clock_mono_ns()};
	start_uncounted(t);
}

enum stage { BEGIN_GOES, BEGIN_STAYS, BEGIN_LATER /* look again soon */, BEGIN_RARELY /* or a little later */ };

/* Samples of a `godwit run` that waited for its turn say nothing of its program. */
static bool is_measured(const struct tracked *t)
{
	const struct sample_proc *p = sampler_find(&t->node->sampler, t->pid);

	return p && p->measured && t->node->sampler.last_ns >= t->placement.begun_ns + NSEC_PER_SEC;
}

/* The policy would keep one that has just come home for its residence time, however little it has computed. */
static bool is_left_to_policy(const struct tracked *t, const struct proc_stat *st)
{
	bool starts = start_is_loading(t) || start_was_long(t) || start_was_interrupted(t);

	return is_measured(t) && (!starts || st->state == 'S');
}

/* How far is a program for which nobody has named a node? */
static enum stage stage_of_any(struct tracked *t, const struct proc_stat *st)
{
	if (is_left_to_policy(t, st) || t->treat == TREAT_IO || t->treat == TREAT_ALONE || t->node->kept ||
	    admission_keeps(t->node, st->comm))
		return BEGIN_STAYS;
	if (tracked_look(t, run_time(t->pid) / 1000 + t->away_cpu_us))
		begin_afresh(t);
	if (t->treat != TREAT_CPU && call_rate_cost_more(t)) /* it may execute another */
		return BEGIN_RARELY;
	t->placement.look.asleep = st->state != 'R';
	if (t->placement.look.asleep) {
		t->placement.look.parent |= children_exist(t);
		children_place(t);
		return BEGIN_RARELY;
	}
	(void)snprintf(t->comm, sizeof(t->comm), "%.15s", st->comm); /* it may end before a sample tells */
	if (!begin_is_under_way(t, st))
		return BEGIN_LATER;
	if (!begin_is_worth_it(t) || estimates_siblings_lose(t->node->habits, t->family, st->comm, clock_mono_ns()))
		return BEGIN_RARELY;
	return moves_leaving(t->node) < policy_params(t->node->policy)->max_moves ? BEGIN_GOES : BEGIN_LATER;
}

/* How far is one that is to go to a node that its user has named? A wrapper would make its children there, which takes
 * far longer, and come back for its execve. */
static enum stage stage_of_named(struct tracked *t, const struct proc_stat *st)
{
	struct placement_look *look = &t->placement.look;
	unsigned tries = look->tries + 1; /* also of one that gives itself another command line all the time */

	if (tracked_look(t, run_time(t->pid) / 1000 + t->away_cpu_us))
		begin_afresh(t);
	look->parent |= children_exist(t);
	look->tries = tries;
	if (look->tries >= UNDER_WAY_TRIES)
		return BEGIN_GOES;
	if ((look->parent && look->tries < PARENT_TRIES) || (st->state == 'R' && start_is_remembered(t)))
		return BEGIN_LATER;
	return begin_is_under_way(t, st) ? BEGIN_GOES : BEGIN_LATER;
}

static enum stage stage_of(struct tracked *t, const struct proc_stat *st)
{
	/* execve gives a process another name; before it a move would be undone by it. */
	if (!strcmp(st->comm, t->placement.old_comm))
		return ++t->placement.look.tries < EXEC_TRIES ? BEGIN_LATER : BEGIN_STAYS;
	if (flees(t))
		return BEGIN_GOES;
	return goes_anywhere(t) ? stage_of_any(t, st) : stage_of_named(t, st);
}

static uint64_t look_pause(const struct tracked *t)
{
	return flees(t) && t->placement.look.tries < EXEC_TRIES / 2 ? FLEES_EVERY_NS : EXEC_EVERY_NS;
}

static void begin_look_again(struct tracked *t, bool rarely)
{
	uint64_t pause = rarely ? (clock_mono_ns() - t->placement.look.since_ns) / LOOKS : 0;

	look_after(t, MAX(pause, look_pause(t)));
}

/* One that ends before a sample would be remembered as short, and not be placed the next time. So its CPU time is noted
 * whenever its age has doubled. */
static void watch_age(void *arg)
{
	struct tracked *t = arg;
	struct placement *p = &t->placement;
	uint64_t now = clock_mono_ns(), age = MAX(now - p->look.since_ns, EXEC_EVERY_NS), run = run_time(t->pid);

	t->looked_us = MAX(t->looked_us, run / 1000 + t->away_cpu_us);
	p->age_timer = run && !t->host[0] && age < WATCHED_NS ? loop_add_timer(t->node->loop, now + age, watch_age, t)
							      : NULL;
}

static void begin_try(void *arg)
{
	struct tracked *t = arg;
	struct node *n = t->node;
	char to[NODE_NAME_MAX + 1];
	enum move_cause cause;
	struct proc_stat st;
	struct err e = {0};
	enum stage stage;

	t->placement.timer = NULL;
	if (!begin_lives(t, &st))
		return;
	stage = move_is_dry_run(t) ? BEGIN_LATER : stage_of(t, &st);
	if (stage == BEGIN_LATER || stage == BEGIN_RARELY) {
		begin_look_again(t, stage == BEGIN_RARELY);
		return;
	}
	if (stage == BEGIN_STAYS || t->host[0] || (t->move && flees(t))) { /* a later order goes first */
		wish_end(t);
		return;
	}
	(void)snprintf(t->comm, sizeof(t->comm), "%.15s", st.comm);
	if (!t->placement.age_timer)
		watch_age(t);
	begin_resolve(n, t, to);
	if (!to[0] || !strcmp(to, n->name)) {
		wish_end(t);
		return;
	}
	cause = goes_anywhere(t) ? MOVE_PLACED : flees(t) ? MOVE_TO_ROOM : MOVE_WISHED;
	if (!move_start(n, t, to, false, cause, begin_done, (void *)(intptr_t)t->pid, &e)) {
		if (reason_kind(e.reason) == REASON_KIND_node && flee_elsewhere(t))
			return;
		uncount_stayer(t, false);
		lifecycle_refused(t, to, &e);
		begin_here(t, &e);
		wish_end(t);
	}
}

/* Sends a program after the wish: at once, or when it no longer has the name old_comm. */
static void begin_wish(struct tracked *t, const char *wish, const char *old_comm)
{
	struct placement *p = &t->placement;

	(void)snprintf(p->old_comm, sizeof(p->old_comm), "%s", old_comm);
	begin_afresh(t);
	(void)snprintf(p->wish, sizeof(p->wish), "%s", claims_refuge(t) ? claims_refuge(t) : wish);
	if (p->wish[0])
		look_after(t, *old_comm ? look_pause(t) : 0);
}

void placement_begin(struct tracked *t, const char *wish, bool warned)
{
	struct placement *p = &t->placement;

	begin_wish(t, wish, t->comm);
	(void)snprintf(p->begun, sizeof(p->begun), "%s", flees(t) ? "best" : wish);
	p->begun_ns = clock_mono_ns();
	p->again = 0;
	p->warned = warned;
	if (p->wish[0])
		call_rate_ask_one(t); /* the launcher hears that a shepherd may be wanted */
}

bool placement_is_due(struct tracked *t)
{
	struct proc_stat st;

	return t->placement.wish[0] && !t->move && !t->placement.look.asleep && !begin_stays(t) && begin_lives(t, &st);
}

void placement_again(struct tracked *t)
{
	if (t->placement.again++ >= AGAIN_MAX || (t->move && !move_is_dry_run(t)) || t->placement.wish[0])
		return;
	if (t->placement.begun[0])
		free(take_ptr(t->say)); /* that it has stayed here is not the last word */
	if (t->placement.begun[0] || (t->family && !t->automatic.is))
		begin_wish(t, t->placement.begun[0] ? t->placement.begun : "best", "");
}

void placement_after_call(struct tracked *t)
{
	(void)tracked_look(t, run_time(t->pid) / 1000 + t->away_cpu_us);
	if (t->placement.last_move && start_note_call(t))
		placement_again(t);
}

void placement_child(struct tracked *t)
{
	if (t->node->keys && !t->node->stay)
		begin_wish(t, "best", "");
}

void placement_forget(struct tracked *t)
{
	loop_remove(take_ptr(t->placement.timer));
	loop_remove(take_ptr(t->placement.age_timer));
	wish_end(t);
}

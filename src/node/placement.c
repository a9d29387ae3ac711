/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where a program begins that `godwit run` is about to execute, or that one of its family has begun.
 * Promise: it goes to its node as soon as it has been executed and is under way; one that does nothing but calls stays,
 * unless its user has named the node. While max_moves leave already, who would be better off elsewhere waits for its
 * turn before it executes: if it ran meanwhile it would take the CPU time that those need to get away. It waits for a
 * minute at most. What is a script at first, or `env`, soon executes the program that is meant, and that begins at
 * home: it is sent after its user's wish as well. So is one that a call has brought home while it was setting itself
 * up, as runtimes do. Must not: make anybody wait who is as well off here.
 *
 * Where nobody has named a node, one that sleeps stays, and its children are looked at: a compiler's driver has others
 * compute for it. What is known to end soon, or to execute another program, stays, too. Once the sampler has measured a
 * process, its place is the policy's to decide, which waits until it has loaded its modules.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "base/file.h"
#include "base/log.h"
#include "admission.h"
#include "call_rate.h"
#include "config.h"
#include "helpers.h"
#include "json.h"
#include "lives.h"
#include "moves.h"
#include "node.h"
#include "peers.h"
#include "placement.h"
#include "policy.h"
#include "processes.h"
#include "say.h"

#define EXEC_EVERY_NS (20 * NSEC_PER_MSEC)
#define EXEC_TRIES 250 /* 5 s for a program to come to its execve */
#define UNDER_WAY_NS (2 * NSEC_PER_MSEC) /* of CPU time between two looks at its memory */
#define UNDER_WAY_MOST_NS (30 * NSEC_PER_MSEC) /* one that has computed for so long may grow for ever */
#define LOADING_READ_NS NSEC_PER_MSEC /* of CPU time for a read; Python's imports make three, and seven trips */
#define LOADING_LULL_NS (10 * NSEC_PER_MSEC) /* the same once it has begun: large libraries take their time */
#define LOADING_LOOK_NS (100 * NSEC_PER_MSEC) /* of CPU time between two looks at such a one, at most */
#define UNDER_WAY_TRIES 100 /* 2 s; then it goes as it is */
#define WORTH_US 100000 /* CPU time that a program must be expected to need yet */
#define MOVE_US 30000 /* what a move takes both nodes */
#define PARENT_TRIES 25 /* half a second, for one that has others work for it to execute what is meant */
#define LOOKS 8 /* for each time as long as it has lived, once a look every 20 ms is not worth it */
#define CALLS_COST 4 /* away, its calls would take so many times as long as all that it has done here */
#define AGAIN_MAX 4 /* times that one is sent again; then the policy has to */
#define EXPECTED_NS NSEC_PER_SEC /* after a move, the host counts a process whatever it does, at least so long */
#define WATCHED_NS (NSEC_PER_SEC / 2) /* at twice that age it has been in a sample */
#define CHILDREN_TEXT 512 /* of more children the sampler tells */
#define TURN_EVERY_NS (20 * NSEC_PER_MSEC)
#define TURN_ANSWER_NS (2 * NSEC_PER_SEC) /* then it asks again, and need not trust a silent daemon for long */
#define TURN_MAX_NS (60 * NSEC_PER_SEC)

struct turn {
	struct turn *next;
	struct request *req;
	struct tracked *t; /* outlives us, see placement_forget() */
	uint64_t asked_ns;
	char wish[NODE_NAME_MAX + 1];
};

/* ---- once it has been executed ---------------------------------------------------------------------------------- */

static void begin_try(void *arg);
static void begin_children(struct tracked *t);

/* Who has named the node wants to know that it cannot be had. */
static void begin_here(struct tracked *t, const struct err *why)
{
	log_some(LOG_INFO_, "%d (%s) starts at home: %s", t->pid, t->comm, why->text);
	if (strcmp(t->wish, "best") != 0 && !t->wish_warned)
		say_line(t, "%s runs here, not on %s: %s", t->comm, t->wish, why->text);
}

static void tell_placed(struct tracked *t, const char *at, bool ended)
{
	const struct sample_proc *p = sampler_find(&t->node->sampler, t->pid);
	struct policy_event ev = {.type = POLICY_EV_PLACED, .now_ns = clock_mono_ns()};

	ev.placed.token = (uint64_t)t->pid;
	ev.placed.ended = ended;
	ev.placed.sampled_milli = p && !(ended && t->host[0]) ? p->load_milli : 0;
	(void)snprintf(ev.placed.at, sizeof(ev.placed.at), "%s", at);
	(void)snprintf(t->placed, sizeof(t->placed), "%s", ended ? "" : at);
	(void)policy_event(t->node, &ev, NULL);
}

void placement_ends_away(struct tracked *t)
{
	bool computed = t->shepherd->cpu_milli >= policy_params(t->node->policy)->idle_percent * 10;
	bool expected = clock_mono_ns() < t->arrived_ns + EXPECTED_NS;

	if (t->host[0] && (computed || expected || !strcmp(t->placed, t->host)))
		tell_placed(t, t->host, true);
}

void placement_leaves(struct tracked *t)
{
	if (t->host[0] && !strcmp(t->placed, t->host))
		tell_placed(t, t->host, true);
}

void placement_ends_here(struct tracked *t)
{
	if (!t->host[0] && !strcmp(t->placed, t->node->name))
		tell_placed(t, t->node->name, true);
}

/* Nobody tells when one ends at home. */
static void look_for_end(struct node *n, struct tracked *t, void *arg)
{
	if (!strcmp(t->placed, n->name) && kill(t->pid, 0) < 0 && errno == ESRCH)
		placement_ends_here(t);
}

static void begin_done(struct node *n, void *arg, const struct move_result *r)
{
	struct tracked *t = tracked_find(n, (pid_t)(intptr_t)arg);

	/* Others have chosen that node at the same time, or it is gone: the policy knows more now. */
	if (t && r->err.code && r->target_fault && !strcmp(t->wish, "best") && ++t->wish_refused < POLICY_PLACES) {
		t->wish_timer = loop_add_timer(n->loop, clock_mono_ns(), begin_try, t);
		return;
	}
	if (t && !r->err.code && !strcmp(t->wish, "best"))
		tell_placed(t, r->where, false);
	if (t && r->err.code && t->wish[0])
		begin_here(t, &r->err);
	if (t)
		t->wish[0] = '\0';
}

/* The node that the wish means; "" when it is this one. */
static void begin_resolve(struct node *n, struct tracked *t, char to[static NODE_NAME_MAX + 1])
{
	struct policy_event ev = {.type = POLICY_EV_PLACE};
	struct policy_verdict v = {0};

	(void)snprintf(to, NODE_NAME_MAX + 1, "%s", t->wish);
	if (strcmp(to, "best") != 0)
		return;
	tracked_each(n, look_for_end, NULL);
	ev.now_ns = clock_mono_ns();
	ev.place.token = (uint64_t)t->pid;
	ev.place.bytes = NODE_BEGUN_BYTES;
	to[0] = '\0';
	if (policy_event(n, &ev, &v) == 0)
		(void)snprintf(strcmp(v.to, n->name) ? to : t->placed, NODE_NAME_MAX + 1, "%s", v.to);
	t->offer_milli = v.offer_milli;
}

/* Does it live yet? One that has ended wishes for nothing. */
static bool begin_lives(struct tracked *t, struct proc_stat *ret)
{
	if (proc_read_stat(t->pid, ret) == 0 && ret->start_time == t->start_time && ret->state != 'Z')
		return true;
	t->wish[0] = '\0';
	return false;
}

/* Does it stay, because nobody has named a node and its calls would all come home? */
static bool begin_stays(const struct tracked *t)
{
	return t->wish_calls_bound && !strcmp(t->wish, "best");
}

/* CPU time of its first thread, which is the only one of most that begin; 0: it has ended, or the kernel does not say.
 */
static uint64_t run_time(pid_t pid)
{
	uint64_t run, wait;
	char path[40], text[80];

	(void)snprintf(path, sizeof(path), "/proc/%d/schedstat", pid);
	return file_read_small(path, text, sizeof(text)) > 0 && sample_parse_schedstat(text, &run, &wait) == 0 ? run
													       : 0;
}

bool placement_is_loading(const struct tracked *t)
{
	return t->wish[0] && t->wish_loads && tracked_age_us(t) < START_MOST_US;
}

static bool has_input(const struct policy_io *io)
{
	return io->reads_files || io->reads_others;
}

/* Many reads although no file is open mean many files. One look may catch one open, but hardly two in a row. */
static bool loads_files(const struct tracked *t, const struct policy_io *io, uint64_t ns)
{
	uint64_t least = MAX(ns / (t->wish_loads ? LOADING_LULL_NS : LOADING_READ_NS), 1);

	if (io->reads < t->wish_io.reads + least)
		return false;
	return !has_input(io) || (t->wish_loads && !has_input(&t->wish_io));
}

/* CPU time from one look to the next. One that loads makes pauses, which grow with the modules that it has. */
static uint64_t look_span(const struct tracked *t)
{
	return t->wish_loads ? MAX(MIN(t->wish_run_ns / 4, LOADING_LOOK_NS), UNDER_WAY_NS) : UNDER_WAY_NS;
}

/* While it is being linked and sets itself up, a program grows and makes calls, each of which would go home; and one
 * that is about to end is not worth a move. It is under way when it has computed for a while without growing, or for
 * long; see also placement_counted(). Where it goes by luck, its calls in that while have to be counted, too: those
 * since it began say little, as until then it was mostly being linked. */
static bool begin_is_under_way(struct tracked *t, const struct proc_stat *st)
{
	uint64_t run = run_time(t->pid);
	bool steady;

	if ((st->state != 'R' && !begin_stays(t)) || !run)
		return true;
	if (t->wish_steady && t->wish_calls_ns == t->wish_run_ns && !begin_stays(t))
		return true;
	if (t->wish_run_ns && run < t->wish_run_ns + look_span(t))
		return false;
	steady = run >= UNDER_WAY_MOST_NS || (t->wish_run_ns && st->rss_pages == t->wish_pages);
	if (steady && strcmp(t->wish, "best") != 0)
		return true;
	t->wish_steady = steady && t->wish_run_ns;
	t->wish_run_ns = run;
	t->wish_pages = st->rss_pages;
	call_rate_ask_one(t);
	return false;
}

/* Is it expected to compute for long enough? Of a program that is not known, it is enough that its user has begun it,
 * or that it has computed for as long as a move takes; but not of one that starts others, as wrappers do. */
static bool begin_is_worth_it(const struct tracked *t)
{
	uint64_t expected = tracked_expected_us(t);

	return expected >= WORTH_US ||
	       (!tracked_known(t) && !t->wish_parent && (t->family == t->pid || expected >= MOVE_US));
}

void placement_counted(struct tracked *t, const struct policy_io *io)
{
	uint64_t us = policy_params(t->node->policy)->call_us, ns = t->wish_run_ns - t->wish_calls_ns, trips;

	if (!t->wish[0] || !ns)
		return;
	trips = call_rate_since(t->node, &t->wish_io, io);
	t->wish_calls_bound = trips * us * 1000 > CALLS_COST * ns;
	/* The policy judges it at its first sample, before the launcher has answered the question of that second. */
	if (!t->io_cpu_us)
		t->calls_home = t->wish_calls_bound ? trips * NSEC_PER_SEC / ns : 0;
	/* A compiler never stops growing. Of a program that is known to last, it is enough that it reads no more,
	 * unless that is likely to be a pause between two modules. */
	if (t->wish_calls_ns && io->reads == t->wish_io.reads && tracked_known(t) && begin_is_worth_it(t) &&
	    !habits_loads(t->node->habits, &t->program))
		t->wish_steady = true;
	t->wish_loads = t->wish_calls_ns && !strcmp(t->wish, "best") && loads_files(t, io, ns);
	t->wish_steady &= !placement_is_loading(t);
	t->loaded_long |= t->wish_loads && tracked_age_us(t) > WORTH_US;
	t->wish_io = *io;
	t->wish_calls_ns = t->wish_run_ns;
	if (t->wish_steady && t->wish_timer && !begin_stays(t)) { /* this was all that it waited for */
		struct loop_watch *at_once = loop_add_timer(t->node->loop, clock_mono_ns(), begin_try, t);

		if (at_once) {
			loop_remove(t->wish_timer);
			t->wish_timer = at_once;
		}
	}
}

/* Nothing of it has been seen yet. */
static void begin_afresh(struct tracked *t)
{
	t->wish_ns = clock_mono_ns();
	t->wish_asleep = t->wish_parent = false;
	t->wish_tries = t->wish_refused = 0;
	t->wish_run_ns = t->wish_calls_ns = 0;
	t->wish_io = (struct policy_io){.reads = 0};
	t->wish_calls_bound = t->wish_loads = t->wish_steady = false;
}

/* Their numbers, each with a space behind it. False: it has none. */
static bool read_children(struct tracked *t, char text[static CHILDREN_TEXT])
{
	char path[48];
	bool any;

	(void)snprintf(path, sizeof(path), "/proc/%d/task/%d/children", t->pid, t->pid);
	any = file_read_small(path, text, CHILDREN_TEXT) > 0;
	t->wish_parent |= any;
	return any;
}

enum stage { BEGIN_GOES, BEGIN_STAYS, BEGIN_LATER /* look again soon */, BEGIN_RARELY /* or a little later */ };

/* How far is a program for which nobody has named a node? */
static enum stage stage_of_any(struct tracked *t, const struct proc_stat *st)
{
	const struct sample_proc *p = sampler_find(&t->node->sampler, t->pid);

	if ((p && p->measured && (!placement_is_loading(t) || st->state == 'S')) || t->treat != TREAT_AUTO ||
	    admission_keeps(t->node, st->comm))
		return BEGIN_STAYS;
	if (tracked_look(t, run_time(t->pid) / 1000 + t->away_cpu_us))
		begin_afresh(t);
	if (call_rate_cost_more(t)) /* it may execute another */
		return BEGIN_RARELY;
	t->wish_asleep = st->state != 'R';
	if (t->wish_asleep) {
		begin_children(t);
		return BEGIN_RARELY;
	}
	if (!begin_is_under_way(t, st))
		return BEGIN_LATER;
	if (!begin_is_worth_it(t))
		return BEGIN_RARELY;
	return moves_leaving(t->node) < policy_params(t->node->policy)->max_moves ? BEGIN_GOES : BEGIN_LATER;
}

/* How far is one that is to go to a node that its user has named? A wrapper would make its children there, which takes
 * far longer, and come back for its execve. */
static enum stage stage_of_named(struct tracked *t, const struct proc_stat *st)
{
	unsigned tries = t->wish_tries + 1; /* also of one that gives itself another command line all the time */
	char text[CHILDREN_TEXT];

	if (tracked_look(t, run_time(t->pid) / 1000 + t->away_cpu_us))
		begin_afresh(t);
	(void)read_children(t, text);
	t->wish_tries = tries;
	if (t->wish_tries >= UNDER_WAY_TRIES)
		return BEGIN_GOES;
	if ((t->wish_parent && t->wish_tries < PARENT_TRIES) || (st->state == 'R' && call_rate_is_starting(t)))
		return BEGIN_LATER;
	return begin_is_under_way(t, st) ? BEGIN_GOES : BEGIN_LATER;
}

static enum stage stage_of(struct tracked *t, const struct proc_stat *st)
{
	/* execve gives a process another name; before it a move would be undone by it. */
	if (!strcmp(st->comm, t->wish_comm))
		return ++t->wish_tries < EXEC_TRIES ? BEGIN_LATER : BEGIN_STAYS;
	return strcmp(t->wish, "best") ? stage_of_named(t, st) : stage_of_any(t, st);
}

static void begin_look_again(struct tracked *t, bool rarely)
{
	uint64_t now = clock_mono_ns(), pause = rarely ? (now - t->wish_ns) / LOOKS : 0;

	t->wish_timer = loop_add_timer(t->node->loop, now + MAX(pause, EXEC_EVERY_NS), begin_try, t);
	if (!t->wish_timer)
		t->wish[0] = '\0';
}

/* One that ends before a sample would be remembered as short, and not be placed the next time. So its CPU time is noted
 * whenever its age has doubled. */
static void watch_age(void *arg)
{
	struct tracked *t = arg;
	uint64_t now = clock_mono_ns(), age = MAX(now - t->wish_ns, EXEC_EVERY_NS), run = run_time(t->pid);

	t->looked_us = MAX(t->looked_us, run / 1000 + t->away_cpu_us);
	t->age_timer = run && !t->host[0] && age < WATCHED_NS ? loop_add_timer(t->node->loop, now + age, watch_age, t)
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

	t->wish_timer = NULL;
	if (!begin_lives(t, &st))
		return;
	stage = stage_of(t, &st);
	if (stage == BEGIN_LATER || stage == BEGIN_RARELY) {
		begin_look_again(t, stage == BEGIN_RARELY);
		return;
	}
	if (stage == BEGIN_STAYS || t->host[0]) { /* a later order goes first */
		t->wish[0] = '\0';
		return;
	}
	(void)snprintf(t->comm, sizeof(t->comm), "%.15s", st.comm);
	if (!t->age_timer)
		watch_age(t);
	begin_resolve(n, t, to);
	if (!to[0] || !strcmp(to, n->name)) {
		t->wish[0] = '\0';
		return;
	}
	cause = !strcmp(t->wish, "best") ? MOVE_PLACED : MOVE_WISHED;
	if (!move_start(n, t, to, false, cause, begin_done, (void *)(intptr_t)t->pid, &e)) {
		lives_refused(t, to, &e);
		begin_here(t, &e);
		t->wish[0] = '\0';
	}
}

/* Sends a program that has just begun, or is about to, after the wish. */
static void begin_wish(struct tracked *t, const char *wish)
{
	(void)snprintf(t->wish, sizeof(t->wish), "%s", wish);
	t->wish_comm[0] = '\0';
	begin_afresh(t);
	t->wish_timer = loop_add_timer(t->node->loop, clock_mono_ns(), begin_try, t);
	if (!t->wish_timer)
		t->wish[0] = '\0';
}

void placement_again(struct tracked *t)
{
	if (t->begun_again++ >= AGAIN_MAX || t->move || t->wish[0])
		return;
	if (t->begun[0])
		free(take_ptr(t->say)); /* that it has stayed here is not the last word */
	if (t->begun[0] || t->family)
		begin_wish(t, t->begun[0] ? t->begun : "best");
}

void placement_after_call(struct tracked *t)
{
	(void)tracked_look(t, run_time(t->pid) / 1000 + t->away_cpu_us);
	if (t->begun_there && call_rate_note_call(t))
		placement_again(t);
}

void placement_child(struct tracked *t)
{
	if (t->node->keys && !t->node->stay)
		begin_wish(t, "best");
}

/* What it has begun, and waits for. */
static void begin_children(struct tracked *t)
{
	char text[CHILDREN_TEXT], *at = text, *end;
	struct tracked *child;
	pid_t pid;

	if (!read_children(t, text))
		return;
	for (; (pid = (pid_t)strtol(at, &end, 10)) > 0 && *end == ' '; at = end) {
		child = tracked_find(t->node, pid) ? NULL : family_child(t, pid);
		if (child)
			placement_child(child);
	}
}

/* ---- before it executes ---------------------------------------------------------------------------------------- */

/* What is known already is said at once: the program may be short, or have no terminal. The move is tried all the same.
 */
static json_t *turn_warning(const struct node *n, const struct turn *q)
{
	const struct peer *p = q->wish[0] ? peer_find(n, q->wish) : NULL;

	q->t->wish_warned = p && reach_none(p);
	return q->t->wish_warned ? json_sprintf("%s cannot be reached (see godwit nodes)", p->name) : NULL;
}

/* Answers, and takes it off the list. again: its turn has not come yet. */
static void turn_end(struct node *n, struct turn *q, bool again)
{
	struct tracked *t = q->t;
	struct request *req = q->req;
	struct turn **p;

	for (p = &n->turns; *p != q; p = &(*p)->next)
		;
	*p = q->next;
	req->gone = NULL;
	if (!again) {
		t->turn_ns = 0;
		begin_afresh(t);
		(void)snprintf(t->wish_comm, sizeof(t->wish_comm), "%s", t->comm);
		if (q->wish[0])
			t->wish_timer = loop_add_timer(n->loop, clock_mono_ns() + EXEC_EVERY_NS, begin_try, t);
		(void)snprintf(t->wish, sizeof(t->wish), "%s", t->wish_timer ? q->wish : "");
		memcpy(t->begun, t->wish, sizeof(t->begun));
		t->begun_again = 0;
		if (t->wish[0])
			call_rate_ask_one(t); /* the launcher hears that a shepherd may be wanted */
	}
	req_reply(req, json_pack("{s:i, s:s, s:b, s:o*}", "pid", t->pid, "node", q->wish[0] ? q->wish : n->name,
				 "again", again, "warning", turn_warning(n, q)));
	free(q);
}

static void count_begun(struct node *n, struct tracked *t, void *arg)
{
	struct proc_stat st;

	*(unsigned *)arg += t->wish[0] && !t->move && !t->wish_asleep && !begin_stays(t) && begin_lives(t, &st);
}

/* Answers one that need not wait any more, or has waited for as long as an answer may take. False: there is none. Its
 * program begins then, so that the next one may have to wait. */
static bool turns_answer(struct node *n)
{
	uint64_t now = clock_mono_ns();
	unsigned begun = 0;
	bool full, crowded;
	struct turn *q;

	tracked_each(n, count_begun, &begun);
	full = moves_leaving(n) + begun >= policy_params(n->policy)->max_moves;
	crowded = full && policy_better_elsewhere(n->policy, (begun + 1) * 1000, 1000, NODE_BEGUN_BYTES);
	for (q = n->turns; q; q = q->next) {
		bool waits = q->wish[0] && now < q->t->turn_ns + TURN_MAX_NS &&
			     (strcmp(q->wish, "best") ? full : crowded);

		if (waits && now < q->asked_ns + TURN_ANSWER_NS)
			continue;
		turn_end(n, q, waits);
		return true;
	}
	return false;
}

static void turns_next(void *arg)
{
	struct node *n = arg;

	loop_remove(take_ptr(n->turns_timer));
	while (turns_answer(n))
		;
	if (n->turns && !n->turns_timer)
		n->turns_timer = loop_add_timer(n->loop, clock_mono_ns() + TURN_EVERY_NS, turns_next, n);
}

static void client_gone(struct request *req, void *arg)
{
	struct turn *q = arg;

	q->wish[0] = '\0';
	turn_end(q->t->node, q, false);
}

void placement_register(struct request *req, struct tracked *t, const char *wish)
{
	struct node *n = t->node;
	struct turn *q = calloc(1, sizeof(*q)), **p;

	if (!q) {
		req_refuse(req, REASON_INTERNAL, "out of memory");
		return;
	}
	placement_forget(t);
	*q = (struct turn){.req = req, .t = t, .asked_ns = clock_mono_ns()};
	(void)snprintf(q->wish, sizeof(q->wish), "%s", wish);
	if (!t->turn_ns)
		t->turn_ns = q->asked_ns;
	for (p = &n->turns; *p && (*p)->t->turn_ns <= t->turn_ns; p = &(*p)->next)
		;
	q->next = *p;
	*p = q;
	req->gone = client_gone;
	req->gone_arg = q;
	turns_next(n);
}

void placement_forget(struct tracked *t)
{
	struct turn *q, *next;

	for (q = t->node->turns; q; q = next) {
		next = q->next;
		if (q->t == t)
			turn_end(t->node, q, true);
	}
	loop_remove(take_ptr(t->wish_timer));
	loop_remove(take_ptr(t->age_timer));
	t->wish[0] = '\0';
}

void placement_free(struct node *n)
{
	loop_remove(take_ptr(n->turns_timer));
	while (n->turns) {
		n->turns->wish[0] = '\0';
		turn_end(n, n->turns, false);
	}
}

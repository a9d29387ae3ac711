/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A move, seen from the process's home, whose daemon drives it wherever the process is now and goes.
 * Promise: a move ends exactly once, in time, with where the process is; one that fails before the shepherd was ordered
 * has changed nothing, and the target is told to forget it. Must not: touch the process; that is the shepherd's.
 *
 *   MEASURE   waits for HELPER_MEASURED, to see again whether it fits  (home, if only Godwit wants that)
 *   MEMORY    what a guest has left elsewhere follows it to its host; waits for its shepherd to say that all is there
 *             (to another host)
 *   OFFER     PEER_OFFER is on its way; waits for PEER_ACCEPT or PEER_REFUSE     (to a host)
 *   LAUNCH    the launcher starts a shepherd; waits for its HELPER_HELLO         (unless there is one)
 *   ORDERED   HELPER_MOVE is given; waits for HELPER_MOVED, which is the truth about where the process is
 *   DONE      the requester has been told
 *
 * A shepherd that was ordered is not cancelled. When it does not answer in time the move is called failed, and the
 * process stays marked as moving until the shepherd speaks or is lost.
 */
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "base/fault.h"
#include "base/file.h"
#include "base/freezer.h"
#include "base/log.h"
#include "base/say.h"
#include "node/core/config.h"
#include "node/process/helpers.h"
#include "node/core/json.h"
#include "node/core/launcher.h"
#include "node/cluster/members.h"
#include "move.h"
#include "node/core/node.h"
#include "node/cluster/peers.h"
#include "node/process/processes.h"
#include "shared_pages.h"
#include "node/core/random.h"
#include "node/cluster/reach.h"
#include "node/core/planner.h"
#include "node/process/tty_notice.h"
#include "node/core/users.h"
#include "homecoming.h"
#include "relink.h"
#include "node/process/sample.h"

#define MEASURE_NS NSEC_PER_SEC /* then the last figures count */
#define OFFER_NS (8 * NSEC_PER_SEC) /* an agent is started meanwhile */
#define LAUNCH_NS (5 * NSEC_PER_SEC)
#define ORDER_MS 30000 /* for what does not depend on the process's size */
#define ORDER_MORE_NS (5 * NSEC_PER_SEC) /* the shepherd is to give up first, as it knows why */
#define SILENT_NS (3 * NSEC_PER_SEC)

static const char *const state_names[] = {"measure", "memory", "offer", "launch", "ordered", "done"};

static_assert(ARRAY_SIZE(state_names) == MOVE__MAX, "each state has a name");

/* How long a move may stay in each state. */
static const uint64_t state_ns[] = {MEASURE_NS, ORDER_MORE_NS, OFFER_NS, LAUNCH_NS, ORDER_MORE_NS, 0};

static_assert(ARRAY_SIZE(state_ns) == MOVE__MAX, "each state has a deadline");

const char *move_state_name(unsigned state)
{
	return state < MOVE__MAX ? state_names[state] : "?";
}

static struct move *find_move(const struct node *n, uint64_t mig)
{
	struct move *m;

	for (m = n->moves; m && m->mig != mig; m = m->next)
		;
	return m;
}

static void move_free(struct move *m)
{
	struct move **p;

	for (p = &m->node->moves; *p != m; p = &(*p)->next)
		;
	*p = m->next;
	if (m->t && m->t->move == m)
		m->t->move = nullptr;
	launch_forget(m->launch);
	loop_remove(m->deadline);
	json_decref(m->refusals);
	explicit_bzero(m->psk, sizeof(m->psk));
	free(m);
}

unsigned moves_leaving(const struct node *n)
{
	const struct move *m;
	unsigned count = 0;

	for (m = n->moves; m; m = m->next)
		count += !m->home && !m->disk && !m->dry_run && !strcmp(m->from, n->name);
	return count;
}

/* host: "" for home. */
static void set_place(struct tracked *t, const char *host)
{
	homecoming_moved(t);
	(void)snprintf(t->host, sizeof(t->host), "%s", host);
	t->arrived_ns = clock_mono_ns();
	if (!tracked_on_disk(t))
		t->frozen_until = UNTIL_ROOM;
	t->node->families_dirty = true;
}

static enum policy_arrival arrival_for(unsigned reason)
{
	if (reason == REASON_BALANCED)
		return POLICY_ARRIVED_FOR_SPEED;
	if (reason == REASON_EXEC)
		return POLICY_ARRIVED_FOR_EXEC;
	if (reason_kind(reason) == REASON_KIND_call || reason_kind(reason) == REASON_KIND_confine)
		return POLICY_ARRIVED_FOR_CALL;
	return POLICY_ARRIVED_OTHERWISE;
}

/* Notes where the process is, whoever said so. True: it was elsewhere before. */
static bool note_place(struct tracked *t, struct wire_bytes host, unsigned reason, const char *why, uint64_t freeze_us)
{
	char name[NODE_NAME_MAX + 1];

	wire_str_copy(name, sizeof(name), host);
	if (!strcmp(name, t->node->name))
		name[0] = '\0';
	if (!strcmp(t->host, name))
		return false;
	t->node->hooks->process_relocating(t); /* a child that was born on a host has no record until it moves */
	set_place(t, name);
	t->moves++;
	if (!name[0])
		t->last_home_reason = reason;
	t->node->hooks->process_placed(t, reason, why, freeze_us);
	t->measured.arrival = arrival_for(reason);
	measure_report(t);
	return true;
}

void moves_place(struct tracked *t, struct wire_bytes host, unsigned reason)
{
	(void)note_place(t, host, reason, nullptr, 0);
}

/* Why it was to move, as its owner reads it. */
static const struct {
	unsigned reason;
	const char *why;
} causes[] = {
    [MOVE_BY_HAND] = {REASON_REQUESTED, "it was moved by hand"},
    [MOVE_WISHED] = {REASON_REQUESTED, "its user has named that node"},
    [MOVE_PLACED] = {REASON_BALANCED, "the best node for a new program"},
    [MOVE_TO_ROOM] = {REASON_NO_ROOM, "its home had too little memory for it"},
    [MOVE_BALANCE] = {REASON_BALANCED, "it is faster there"},
    [MOVE_MUST] = {REASON_EVICTED, "a node was drained or needed the room"},
    [MOVE_LET_GO] = {REASON_REQUESTED, "it has stopped computing, or godwit auto is off"},
    [MOVE_DATA] = {REASON_DATA, "most of what it reads lies there"},
    [MOVE_STAND_IN] = {REASON_BALANCED, "it changes places with a process that reads or writes much"},
    [MOVE_STREAMS] = {REASON_BALANCED, "it reads or writes much, and another process has taken its place"},
    [MOVE_GREW] = {REASON_JOB_MEMORY, "its job has more memory than it may have"},
    [MOVE_FREEZE] = {REASON_ON_DISK, "it had to leave, and no node has room for it"},
    [MOVE_KEEPER] = {REASON_NO_ROOM, "it holds spilled pages of another process"},
    [MOVE_THAW] = {REASON_THAWED, "there is room for it again"},
};

static void log_move(const struct move *m, const struct move_result *r)
{
	if (m->dry_run)
		return;
	if (!r->err.code)
		log_info("moved %d (%s) %s -> %s: freeze %.1f ms, total %.0f ms, %.1f MB", m->pid, m->comm, m->from,
			 r->where, (double)r->freeze_us / 1000, (double)r->total_us / 1000, (double)r->bytes / 1e6);
	else
		log_some(LOG_INFO_, "not moved %d (%s) %s -> %s: %s (%s, in step %s)", m->pid, m->comm, m->from, m->to,
			 r->err.text, reason_word(r->err.reason), state_names[m->state]);
}

/* ---- the end -------------------------------------------------------------------------------------------------- */

/* 0: the process itself has nothing against a move, as far as this one has shown. */
static unsigned confining_reason(const struct move_result *r)
{
	const json_t *one;
	size_t i;

	json_array_foreach(r->refusals, i, one)
	{
		unsigned reason = (unsigned)json_get_int(one, "number", 0);

		if (reason_kind(reason) == REASON_KIND_confine)
			return reason;
	}
	return reason_kind(r->err.reason) == REASON_KIND_confine ? r->err.reason : 0;
}

/* Ends the move and tells the requester. r->where is filled in here. */
static void finish_move(struct move *m, struct move_result *r)
{
	struct node *n = m->node;
	struct tracked *t = m->t;
	move_fn fn = m->fn;
	void *arg = m->arg;

	if (r->err.code && !r->err.reason)
		r->err.reason = REASON_INTERNAL;
	if (!r->where[0])
		(void)snprintf(r->where, sizeof(r->where), "%s", m->t ? tracked_place(n, m->t) : m->from);
	r->refusals = m->refusals ? json_incref(m->refusals) : nullptr;
	log_move(m, r);
	if (m->t && (!m->dry_run || confining_reason(r))) /* a dry run misses what only a frozen process shows */
		tracked_note_confined(m->t, confining_reason(r));
	move_count_end(m, !r->err.code, r->target_fault, r->err.reason);
	if (r->err.code && !m->settled && !m->dry_run && !m->disk)
		move_cancel_offer(m);
	if (!m->dry_run) {
		n->n_moves += !r->err.code;
		n->n_failed_moves += !!r->err.code;
		if (!r->err.code)
			n->hooks->move_succeeded(n, r);
		if (m->t && r->err.code && strcmp(m->to, tracked_place(n, m->t)) != 0)
			n->hooks->move_refused(m->t, m->to, &r->err);
	}
	if (m->at_once) {
		*m->at_once = r->err;
		*m->ended_at_once = true;
	}
	if (m->t && m->home && !m->dry_run && r->err.code)
		homecoming_cancel(m->t);
	move_free(m);
	if (t)
		measure_report(t);
	if (fn)
		fn(n, arg, r);
	json_decref(r->refusals);
}

static void fail_move(struct move *m, bool target_fault, const struct err *e)
{
	struct move_result r = {.err = *e, .target_fault = target_fault};

	finish_move(m, &r);
}

static void note_refusal(struct move *m, unsigned reason, const char *sentence)
{
	if (!m->refusals)
		m->refusals = json_array();
	(void)json_array_append_new(m->refusals, json_refusal(reason, sentence));
}

static uint32_t order_ms(const struct move *m)
{
	uint64_t more = m->t && (m->t->host[0] || m->disk) ? measure_size_now(m->t) / MOVE_LEAST_BYTES_PER_MS : 0;

	return ORDER_MS + (uint32_t)(more < UINT32_MAX / 2 ? more : UINT32_MAX / 2);
}

/* Does it wait for HELPER_MOVED? */
static bool is_ordered(const struct move *m)
{
	return m->state == MOVE_MEMORY || m->state == MOVE_ORDERED;
}

static void order_if_it_fits(struct move *m);

static void on_timeout(void *arg)
{
	struct move *m = arg;
	char text[ERR_TEXT_MAX - 80];
	struct err e = {0};

	m->deadline = nullptr;
	if (m->state == MOVE_MEASURE) {
		order_if_it_fits(m);
		return;
	}
	m->settled = is_ordered(m); /* what the shepherd has come to is not known */
	if (m->settled && m->t && reach_host(m->node, m->t, text, sizeof(text)) == HOST_SILENT)
		(void)err_reason(&e, REASON_NODE_UNREACHABLE, -EHOSTUNREACH,
				 "%s; if it answers before, the order is obeyed", text);
	else if (m->state == MOVE_MEMORY)
		(void)err_reason(
		    &e, REASON_TIMEOUT, -ETIMEDOUT,
		    "the memory of process %d is still on its way to %s, where it computes: order it again "
		    "when that is there",
		    m->pid, m->from);
	else if (m->state == MOVE_ORDERED && m->t && m->t->host[0])
		(void)err_reason(
		    &e, REASON_TIMEOUT, -ETIMEDOUT,
		    "process %d is still on %s after %u s: its memory travels first, or it waits for a disk "
		    "there. The order stands",
		    m->pid, m->from, order_ms(m) / 1000);
	else
		(void)err_reason(&e, REASON_TIMEOUT, -ETIMEDOUT, "%s did not answer in time (step %s)",
				 m->state == MOVE_OFFER    ? m->to
				 : m->state == MOVE_LAUNCH ? "the launcher"
							   : "the shepherd",
				 state_names[m->state]);
	fail_move(m, m->state == MOVE_OFFER, &e);
}

static void enter_state(struct move *m, enum move_state state)
{
	uint64_t ns = state_ns[state];
	char text[ERR_TEXT_MAX];

	m->state = state;
	if (is_ordered(m)) /* who asks is not kept waiting for a host of which nothing is heard */
		ns = reach_host(m->node, m->t, text, sizeof(text)) == HOST_SILENT ? SILENT_NS
										  : ns + order_ms(m) * NSEC_PER_MSEC;
	loop_remove(m->deadline);
	m->deadline = loop_add_timer(m->node->loop, clock_mono_ns() + ns, on_timeout, m);
}

/* ---- OFFER ----------------------------------------------------------------------------------------------------- */

static void make_offer(struct move *m);

static void offer_again(void *arg)
{
	struct move *m = arg;

	m->deadline = nullptr;
	make_offer(m);
}

static void make_offer(struct move *m)
{
	struct err e = {0};
	struct peer *p = move_connect(m->node, m->to, &e);

	enter_state(m, MOVE_OFFER);
	if (p && user_is_awaited(m->t->ruid)) { /* the offer names the user */
		loop_remove(m->deadline);
		m->deadline = loop_add_timer(m->node->loop, clock_mono_ns() + USER_AGAIN_NS, offer_again, m);
		return;
	}
	if (!p || move_send_offer(m, p, &e) < 0)
		fail_move(m, true, &e);
}

/* ---- ORDERED -------------------------------------------------------------------------------------------------- */

static bool is_automatic(enum move_cause cause)
{
	return cause != MOVE_BY_HAND && cause != MOVE_WISHED && cause != MOVE_KEEPER;
}

/* MOVE_MEMORY: an order to be where the process is. The shepherd says so when all of its memory is there, too. */
static void order_shepherd(struct move *m, enum move_state state)
{
	struct node *n = m->node;
	bool stays = state == MOVE_MEMORY;
	const struct peer *p = m->home || m->disk || m->look || stays ? nullptr : peer_find(n, m->to);
	struct wire_helper_move o = {.mig = m->mig,
				     .home = wire_str(n->name),
				     .host = wire_str(stays          ? m->t->host
						      : p || m->disk ? m->to
								     : ""),
				     .address = wire_str(p ? p->address : ""),
				     .port = p ? p->port : 0,
				     .link_id = m->link_id,
				     .psk = {m->psk, m->psk_len},
				     .deadline_ms = order_ms(m),
				     .dry_run = m->dry_run,
				     .automatic = is_automatic(m->cause),
				     .cpu_us = m->t->away_cpu_us,
				     .cpu_sys_us = m->t->away_cpu_sys_us};
	struct err e = {0};
	int r;

	enter_state(m, state);
	relink_ordered(&m->t->shepherd->links, m->link_id);
	r = fault_point(FAULT_SHEPHERD_ORDER);
	if (r == 0)
		r = helper_send(m->t->shepherd, NODE_FRAME(n, helper_move, &o), -1);
	if (r == 0 && fault_point(FAULT_SHEPHERD_ORDERED) < 0)
		return; /* as if its answer were lost: the deadline ends it */
	if (r == 0 || r == -EPIPE || r == -ECONNRESET) /* it has ended, and its last words tell how */
		return;
	(void)err_reason(&e, r == -EIO ? REASON_FAULT : REASON_INTERNAL, r, "the shepherd of process %d takes no order",
			 m->pid);
	fail_move(m, false, &e);
}

/* Of what a shepherd reports. A target that has accepted the offer can only be unfit for this very process, and
 * others may well go there. */
static bool is_targets_fault(unsigned reason)
{
	if (policy_means_misfit(reason))
		return false;
	return reason_kind(reason) == REASON_KIND_node || reason == REASON_LINK_LOST;
}

static bool fail_moved(struct move *m, const struct wire_helper_moved *w, struct move_result *r)
{
	if (!w->error)
		return false;
	(void)err_reason(&r->err, w->reason ? w->reason : REASON_INTERNAL, wire_errno(w->error), "it failed");
	if (w->sentence.len)
		wire_str_copy(r->err.text, sizeof(r->err.text), w->sentence);
	r->target_fault = is_targets_fault(r->err.reason);
	return true;
}

/* The owner hears of each process that Godwit freezes by its own decision. */
static void note_frozen(struct tracked *t, const struct move *m)
{
	bool was_home = !strcmp(m->from, t->node->name);

	t->frozen_until = m->cause == MOVE_BY_HAND ? UNTIL_MOVED : UNTIL_ROOM;
	t->not_before_ns = 0;
	measure_report(t);
	families_save_soon(t->node);
	families_save_now(t->node);
	if (m->cause != MOVE_BY_HAND)
		tty_notice_line(t,
				"%s (process %d) %s %s, and no node has room for it. It is frozen on disk, and goes on "
				"when one has %s free.",
				t->comm, t->pid, was_home ? "does not fit beside the other jobs on" : "had to leave",
				m->from, say_bytes(measure_size_now(t)).s);
}

/* Notes where it is now, also when nobody waits for it any more. */
static void note_moved(struct tracked *t, const struct wire_helper_moved *w, const struct move *m)
{
	bool ordered = m && !w->error;
	unsigned reason = ordered ? causes[m->cause].reason : t->shepherd->home_reason ?: w->reason;

	(void)note_place(t, w->host, reason, ordered ? causes[m->cause].why : nullptr, w->freeze_us);
	if (ordered && m->disk)
		note_frozen(t, m);
	members_check_process(t);
}

void moves_helper_went_back(struct helper *h, const struct wire_helper_went_back *w)
{
	struct tracked *t = tracked_find(h->node, (pid_t)h->pid);
	char why[ERR_TEXT_MAX], text[2 * ERR_TEXT_MAX];

	if (!t || t->shepherd != h)
		return;
	h->links = (struct relink_links){.known = true}; /* the old guest must not find it again */
	wire_str_copy(why, sizeof(why), w->sentence);
	(void)snprintf(text, sizeof(text), "%s is lost: %s; it repeats %s of work", t->host, why,
		       say_us(w->repeated_us).s);
	t->repeated_us = w->repeated_us;
	(void)note_place(t, wire_str(HOST_DISK), REASON_WENT_BACK, text, 0);
}

void moves_helper_moved(struct helper *h, const struct wire_helper_moved *w)
{
	struct node *n = h->node;
	struct tracked *t = tracked_find(n, (pid_t)h->pid);
	struct move *m = find_move(n, w->mig);
	struct move_result r = {.freeze_us = w->freeze_us, .total_us = w->total_us, .bytes = w->bytes};
	struct wire_list list = w->refusals;
	struct wire_refusal one;
	char sentence[ERR_TEXT_MAX];

	if (fault_point(FAULT_MOVED_REPORTED) < 0) {
		log_warn("a fault point drops the report of a move");
		return;
	}
	if (t && t->shepherd == h && !(m && m->dry_run))
		note_moved(t, w, m);
	if (!m || !is_ordered(m) || m->t != t) {
		h->links.known &= !w->host.len; /* by an order that was given up, or that an earlier daemon gave */
		return;
	}
	relink_answered(&h->links, m->link_id && wire_str_equal(w->host, m->to));
	if (m->state == MOVE_MEMORY && w->reason == REASON_ALREADY_THERE) {
		make_offer(m);
		return;
	}
	if (m->dry_run) {
		while (wire_refusal_next(&list, &one)) {
			wire_str_copy(sentence, sizeof(sentence), one.sentence);
			note_refusal(m, one.reason, sentence);
		}
	}
	/* A dry run's error only repeats its refusals. */
	if (fail_moved(m, w, &r) && m->dry_run && m->refusals)
		r.err.code = 0;
	if (m->dry_run)
		(void)snprintf(r.where, sizeof(r.where), "%s", m->to);
	if (r.err.reason == REASON_NODE_UNREACHABLE && !m->home && peer_find(n, m->to))
		reach_probe(peer_find(n, m->to));
	m->state = r.err.code ? m->state : MOVE_DONE;
	finish_move(m, &r);
}

/* ---- LAUNCH --------------------------------------------------------------------------------------------------- */

static void on_launched(struct node *n, void *arg, pid_t pid, const struct err *e)
{
	struct move *m = arg;

	m->launch = nullptr;
	if (e->code)
		fail_move(m, false, e);
	/* else its HELPER_HELLO goes on */
}

/* The shepherd is ordered, or first started. */
static void need_shepherd(struct move *m)
{
	struct err e = {0};

	if (m->t->shepherd) {
		order_shepherd(m, MOVE_ORDERED);
		return;
	}
	enter_state(m, MOVE_LAUNCH);
	if (fault_point(FAULT_SHEPHERD_LAUNCH) < 0)
		(void)err_reason(&e, REASON_FAULT, -EIO, "fault point shepherd-launch");
	else
		m->launch = launch_shepherd(m->node, m->pid, on_launched, m, &e);
	if (!m->launch)
		fail_move(m, false, &e);
}

void moves_helper_hello(struct helper *h)
{
	struct tracked *t = tracked_find(h->node, (pid_t)h->pid);

	if (t)
		tty_notice_now(t);
	if (!t || !t->move || t->move->state != MOVE_LAUNCH)
		return;
	launch_keep(take_ptr(t->move->launch));
	order_shepherd(t->move, MOVE_ORDERED);
}

/* ---- MEASURE -------------------------------------------------------------------------------------------------- */

/* The figures of a guest may be seconds old, in which it can have grown by gigabytes. */
static void measure(struct move *m)
{
	enter_state(m, MOVE_MEASURE);
	(void)!helper_send(m->t->shepherd, NODE_FRAME(m->node, helper_measure, &(struct wire_helper_measure){0}), -1);
}

static void order_if_it_fits(struct move *m)
{
	struct err e = {0};

	if (homecoming_reserve(m->t, m->cause, &e) < 0)
		fail_move(m, false, &e);
	else
		order_shepherd(m, MOVE_ORDERED);
}

void moves_helper_measured(struct helper *h, const struct wire_helper_measured *w)
{
	struct tracked *t = tracked_find(h->node, (pid_t)h->pid);

	if (!t || t->shepherd != h)
		return;
	h->rss = w->bytes;
	if (t->move && t->move->state == MOVE_MEASURE)
		order_if_it_fits(t->move);
}

/* ---- OFFER ---------------------------------------------------------------------------------------------------- */

void moves_accept(struct node *n, struct peer *p, const struct wire_peer_accept *a)
{
	struct move *m = find_move(n, a->mig);
	struct wire_peer_cancel c = {.mig = a->mig};

	if (fault_point(FAULT_ACCEPT_RECEIVED) < 0)
		return;
	if (!m || m->state != MOVE_OFFER || strcmp(m->to, p->name) != 0) {
		(void)!peer_send(p, NODE_FRAME(n, peer_cancel, &c), nullptr); /* too late: nobody will come */
		return;
	}
	if (a->psk.len > sizeof(m->psk) || (!m->dry_run && a->psk.len < LINK_PSK_MIN)) {
		struct err e = {0};

		(void)err_reason(&e, REASON_PROTOCOL, -EPROTO, "%s accepted without a key", m->to);
		fail_move(m, true, &e);
		return;
	}
	m->link_id = a->link_id;
	m->psk_len = a->psk.len;
	if (a->psk.len)
		memcpy(m->psk, a->psk.data, a->psk.len);
	need_shepherd(m);
}

/* Returns true if the host has refused this user only. */
static bool bars_user(const struct err *refusal)
{
	return refusal->reason == REASON_NODE_BLOCKED && strstr(refusal->text, BARS_USER);
}

void moves_refuse(struct node *n, struct peer *p, const struct wire_peer_refuse *w)
{
	struct move *m = find_move(n, w->mig);
	struct err e = {0};

	if (!m || m->state != MOVE_OFFER || strcmp(m->to, p->name) != 0)
		return;
	(void)err_reason(&e, w->reason ? w->reason : REASON_INTERNAL, -ECONNREFUSED, "%s refuses it", m->to);
	if (w->sentence.len)
		wire_str_copy(e.text, sizeof(e.text), w->sentence);
	if (m->dry_run) { /* what the process itself has against it is wanted too */
		note_refusal(m, e.reason, e.text);
		m->look = true;
		need_shepherd(m);
		return;
	}
	m->settled = true;
	fail_move(m, e.reason != REASON_EVICTED && !bars_user(&e), &e); /* others may well go there */
}

void moves_peer_lost(struct node *n, struct peer *p, const struct err *e)
{
	struct move *m, *next;
	struct err why = *e;

	if (!why.reason)
		why.reason = REASON_NODE_UNREACHABLE;
	for (m = n->moves; m; m = next) {
		next = m->next;
		if (m->state == MOVE_OFFER && !strcmp(m->to, p->name)) {
			fail_move(m, true, &why);
			next = n->moves; /* the requester may have ended others */
		}
	}
}

/* ---- from outside --------------------------------------------------------------------------------------------- */

/* What can be said before anything is done. */
static int refuse_at_once(struct node *n, const struct tracked *t, const char *to, bool look, bool dry_run,
			  struct err *e)
{
	const struct sample_proc *s = sampler_find(n->sampler, t->pid);
	struct policy_node_view v;
	struct proc_stat st;

	if (t->pid == 1 || (!t->host[0] && sample_is_unmovable(t->comm)))
		return err_reason(e, REASON_INIT, -EPERM, "process %d is init or a part of Godwit", t->pid);
	if (!t->shepherd && proc_read_stat(t->pid, &st) == 0 && st.state == 'Z')
		return st.num_threads > 1
			   ? err_reason(e, REASON_THREADS, -EBUSY,
					"the main thread of process %d has ended, but others go on", t->pid)
			   : err_reason(e, REASON_ZOMBIE, -ESRCH, "process %d has already ended", t->pid);
	if (s && s->kernel)
		return err_reason(e, REASON_KERNEL_THREAD, -EPERM, "process %d is a kernel thread", t->pid);
	if (t->move)
		return err_reason(e, REASON_BUSY, -EBUSY, "process %d is being moved", t->pid);
	if (look && dry_run)
		return 0;
	if (tracked_on_disk(t) && !strcmp(to, HOST_DISK))
		return err_reason(e, REASON_ALREADY_THERE, -EALREADY, "process %d is frozen on disk already", t->pid);
	if (!strcmp(tracked_place(n, t), to))
		return err_reason(e, REASON_ALREADY_THERE, -EALREADY, "process %d is on %s already", t->pid, to);
	if (t->host[0] && freezer_holds(t->pid)) /* its shepherd may be waiting for the thaw */
		return err_reason(e, REASON_FROZEN, -EBUSY, "process %d cannot move: " FREEZER_WORDS, t->pid);
	if (!strcmp(to, n->name))
		return t->shepherd ? 0 : err_reason(e, REASON_INTERNAL, -ESRCH, "process %d has no shepherd", t->pid);
	if (!strcmp(to, HOST_DISK))
		return t->host[0] && !t->shepherd
			   ? err_reason(e, REASON_INTERNAL, -ESRCH, "process %d has no shepherd", t->pid)
			   : 0;
	if (!n->keys)
		return err_reason(e, REASON_NO_CLUSTER, -ENOTCONN, "this node belongs to no cluster");
	if (policy_node_find(n->policy, to, &v) ? v.left : !peer_find(n, to))
		return err_reason(e, REASON_NO_SUCH_NODE, -ENOENT, "no node named %s is known", to);
	if (n->leaving)
		return err_reason(e, REASON_LEAVING, -EBUSY, "this node leaves the cluster");
	if (n->drained)
		return err_reason(e, REASON_NODE_STAY, -EBUSY,
				  "this node is out of service: `godwit node undrain` ends that");
	return 0;
}

bool move_is_to_disk(const struct tracked *t)
{
	return t->move && t->move->disk;
}

bool move_is_dry_run(const struct tracked *t)
{
	return t->move && t->move->dry_run;
}

struct move *move_start(struct node *n, struct tracked *t, const char *to, bool dry_run, enum move_cause cause,
			move_fn fn, void *arg, struct err *e)
{
	bool home = !*to || !strcmp(to, n->name), look = dry_run && home && !t->host[0];
	bool disk = !strcmp(to, HOST_DISK);
	struct err unused;
	struct peer *p = nullptr;
	bool ended = false;
	struct move *m;

	e = e ? e : &unused;
	to = home ? n->name : to;
	tracked_read_user(t); /* the host may refuse that one */
	if (refuse_at_once(n, t, to, look, dry_run, e) < 0)
		return nullptr;
	if (home && !dry_run && homecoming_check(t, cause, e) < 0)
		return nullptr;
	if (!home && !disk && !t->host[0] && is_automatic(cause) && shared_pages_allow(t, cause == MOVE_MUST, e) < 0)
		return nullptr;
	if (!home && !disk) {
		p = move_connect(n, to, e);
		if (!p)
			return nullptr;
		/* A person's order does not wait for the pause after a failed connection: the node may be back. */
		if (cause == MOVE_BY_HAND)
			p->not_before_ns = 0;
	}
	m = calloc(1, sizeof(*m));
	if (!m) {
		(void)err_set(e, -ENOMEM, "out of memory");
		return nullptr;
	}
	*m = (struct move){.next = n->moves,
			   .node = n,
			   .t = t,
			   .pid = t->pid,
			   .start_time = t->start_time,
			   .mig = random_id(),
			   .home = home,
			   .disk = disk,
			   .look = look,
			   .dry_run = dry_run,
			   .cause = cause};
	tracked_comm(t, m->comm);
	(void)snprintf(m->from, sizeof(m->from), "%s", tracked_place(n, t));
	(void)snprintf(m->to, sizeof(m->to), "%s", to);
	n->moves = m;
	t->move = m;
	m->at_once = e;
	m->ended_at_once = &ended;
	if (move_count_begin(m, e) < 0)
		fail_move(m, false, e);
	else if (home && !dry_run && homecoming_judges(t, cause))
		measure(m);
	else if (!p)
		need_shepherd(m);
	else if (t->host[0] && t->shepherd && !dry_run)
		order_shepherd(m, MOVE_MEMORY);
	else
		make_offer(m);
	if (ended)
		return nullptr;
	measure_report(t);
	m->at_once = nullptr;
	m->fn = fn;
	m->arg = arg;
	return m;
}

void move_forget(struct move *m)
{
	m->fn = nullptr;
}

/* Its shepherd has let the process go before it began with the order, as a call or a signal brought that home. */
static void meet_at_home(struct move *m)
{
	struct err e = {0};

	if (m->home && !m->look)
		(void)err_reason(&e, REASON_ALREADY_THERE, -EALREADY, "process %d is on %s already", m->pid, m->to);
	else if (m->cause != MOVE_BY_HAND) /* what spoke for the move may hold no longer */
		(void)err_reason(&e, REASON_BUSY, -EAGAIN, "process %d had to come home first", m->pid);
	if (e.code) {
		fail_move(m, false, &e);
		return;
	}
	m->met = true;
	(void)snprintf(m->from, sizeof(m->from), "%s", m->node->name);
	if (m->state == MOVE_MEMORY)
		make_offer(m);
	else
		need_shepherd(m);
}

void moves_helper_lost(struct helper *h)
{
	struct tracked *t = tracked_find(h->node, (pid_t)h->pid);
	struct err e = {0};
	bool let_go = h->fate == HELPER_END_HOME, away;

	if (!t || t->shepherd != h)
		return;
	away = t->host[0] && !let_go;
	if (away)
		measure_ended(t);
	call_counts_keep(t);
	t->shepherd = nullptr;
	if (let_go)
		moves_place(t, wire_str(""), h->home_reason);
	if (t->host[0])
		set_place(t, "");
	measure_report(t);
	tty_notice_ask(t);
	if (!t->move || (!is_ordered(t->move) && t->move->state != MOVE_MEASURE))
		return;
	if (let_go && !t->move->met) {
		meet_at_home(t->move);
		return;
	}
	if (h->fate == HELPER_END_DONE)
		(void)err_reason(&e, REASON_NO_SUCH_PROCESS, -ESRCH, "process %d has ended", t->pid);
	else /* the kernel ends the deputy with its tracer */
		(void)err_reason(&e, away ? REASON_LINK_LOST : REASON_INTERNAL, -ECONNRESET,
				 "the shepherd of process %d has ended%s", t->pid,
				 away ? ", and the process with it" : "");
	fail_move(t->move, false, &e);
}

void moves_process_gone(struct tracked *t)
{
	struct move *m = t->move;
	struct err e = {0};

	if (!m)
		return;
	m->t = nullptr;
	t->move = nullptr;
	(void)err_reason(&e, REASON_NO_SUCH_PROCESS, -ESRCH, "process %d has ended", t->pid);
	fail_move(m, false, &e);
}

void moves_free(struct node *n)
{
	while (n->moves) {
		struct move_result r = {0};
		struct move *m = n->moves;
		move_fn fn = m->fn;
		void *arg = m->arg;

		(void)err_reason(&r.err, REASON_LEAVING, -ECANCELED, "the daemon ends, or its node leaves the cluster");
		(void)snprintf(r.where, sizeof(r.where), "%s", m->from);
		move_count_end(m, false, false, REASON_NONE);
		move_free(m);
		if (fn)
			fn(n, arg, &r);
	}
}
